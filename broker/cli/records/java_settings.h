/* Gives librdkafka the settings of Kafka's Java client. Most have the same name; librdkafka's own names work, too. */
#ifndef SKIFF_BROKER_CLI_RECORDS_JAVA_SETTINGS_H
#define SKIFF_BROKER_CLI_RECORDS_JAVA_SETTINGS_H

#include "broker/cli/records/console.h"

/* Returns false, and prints why, for a value that cannot be honoured. A setting without effect costs a line on stderr, once. */
NODISCARD bool java_settings_apply(struct console *console, rd_kafka_conf_t *conf);

#define RESET_BY_DURATION "by_duration:" /* a value of auto.offset.reset that librdkafka lacks; receiver.c obeys it */

#endif
