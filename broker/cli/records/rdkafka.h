/* librdkafka, loaded only by the commands that produce or consume: a broker never maps it. The library stays in the process. */
#ifndef SKIFF_BROKER_CLI_RECORDS_RDKAFKA_H
#define SKIFF_BROKER_CLI_RECORDS_RDKAFKA_H

#include "common/slice.h"

#include <librdkafka/rdkafka.h>

struct rdkafka {
#define RDKAFKA(name) __typeof__(rd_kafka_##name) *(name);
#include "broker/cli/records/rdkafka.def"
#undef RDKAFKA
    int32_t (*message_leader_epoch)(const rd_kafka_message_t *message); /* NULL before librdkafka 2.1 */
};

/* Returns NULL, or what the loader says is missing. */
const char *rdkafka_load(struct rdkafka *rd);

static inline struct slice key_of_message(const rd_kafka_message_t *message) { return slice_make(message->key, message->key_len); }
static inline struct slice value_of_message(const rd_kafka_message_t *message) { return slice_make(message->payload, message->len); }
/* Returns the header's key; NULL behind the last one. */
const char *header_of_message(const struct rdkafka *rd, const rd_kafka_message_t *message, size_t index, struct slice *value);
/* Returns the name of its type; NULL if the record has no timestamp. */
const char *timestamp_of_message(const struct rdkafka *rd, const rd_kafka_message_t *message, int64_t *timestamp);

#endif
