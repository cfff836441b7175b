/* librdkafka, loaded only by the commands that produce or consume: a broker never maps it. The library stays in the process. */
#ifndef SKIFF_BROKER_CLI_CONSOLE_RDKAFKA_H
#define SKIFF_BROKER_CLI_CONSOLE_RDKAFKA_H

#include <librdkafka/rdkafka.h>

struct rdkafka {
#define RDKAFKA(name) __typeof__(rd_kafka_##name) *(name);
#include "broker/cli/console/rdkafka.def"
#undef RDKAFKA
    int32_t (*message_leader_epoch)(const rd_kafka_message_t *message); /* NULL before librdkafka 2.1 */
};

/* Returns NULL, or what the loader says is missing. */
const char *rdkafka_load(struct rdkafka *rd);

#endif
