#include "broker/cli/records/rdkafka.h"

#include "common/library.h"

#define RDKAFKA_FILE "librdkafka.so.1"

const char *rdkafka_load(struct rdkafka *rd)
{
#ifdef SKIFF_STATIC
#define RDKAFKA(name) rd->name = rd_kafka_##name;
#include "broker/cli/records/rdkafka.def"
    RDKAFKA(message_leader_epoch)
#undef RDKAFKA
    return NULL;
#else
    static const char *const required[] = {
#define RDKAFKA(name) "rd_kafka_" #name,
#include "broker/cli/records/rdkafka.def"
#undef RDKAFKA
        NULL};
    static const char *const optional[] = {"rd_kafka_message_leader_epoch", NULL};
    (void)library_open(RDKAFKA_FILE, optional, &rd->message_leader_epoch);
    return library_open(RDKAFKA_FILE, required, rd);
#endif
}

const char *header_of_message(const struct rdkafka *rd, const rd_kafka_message_t *message, size_t index, struct slice *value)
{
    rd_kafka_headers_t *headers = NULL;
    const char *key = NULL;
    const void *bytes = NULL;
    size_t size = 0;
    if (rd->message_headers(message, &headers) || rd->header_get_all(headers, index, &key, &bytes, &size)) return NULL;
    *value = slice_make(bytes, size);
    return key;
}

const char *timestamp_of_message(const struct rdkafka *rd, const rd_kafka_message_t *message, int64_t *timestamp)
{
    rd_kafka_timestamp_type_t type = RD_KAFKA_TIMESTAMP_NOT_AVAILABLE;
    *timestamp = rd->message_timestamp(message, &type);
    return type == RD_KAFKA_TIMESTAMP_CREATE_TIME ? "CreateTime" : type == RD_KAFKA_TIMESTAMP_LOG_APPEND_TIME ? "LogAppendTime" : NULL;
}
