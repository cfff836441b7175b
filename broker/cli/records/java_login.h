/* Gives librdkafka the credentials of this process, and makes it judge brokers' certificates as the other tools do. */
#ifndef SKIFF_BROKER_CLI_RECORDS_JAVA_LOGIN_H
#define SKIFF_BROKER_CLI_RECORDS_JAVA_LOGIN_H

#include "broker/cli/records/console.h"
#include "broker/client/credentials.h"

/* Returns false after it has printed why, without a secret. */
NODISCARD bool java_login_apply(struct console *console, rd_kafka_conf_t *conf, const struct credentials *credentials);
/* librdkafka's callback for OAUTHBEARER; `user` is the console. A new client needs one call, since it connects before it is polled. */
void java_login_give_token(rd_kafka_t *handle, const char *config, void *user);
/* Fails if the brokers refuse an old librdkafka's SCRAM login. `client` has logged in, so the password is not the cause. */
NODISCARD bool java_login_check_scram(struct console *console, struct client *client);

#endif
