/* The records of __consumer_offsets as the JSON that Kafka's tools print. */
#ifndef SKIFF_BROKER_DUMP_OFFSETS_RECORD_H
#define SKIFF_BROKER_DUMP_OFFSETS_RECORD_H

#include "broker/command/json.h"
#include "proto/codec.h"

struct stored_message {
    enum kmsg kmsg;
    int16_t version;
    void *fields; /* NULL: a tombstone */
};

struct offsets_record {
    int16_t type;
    struct stored_message key, value;
    struct arena arena;
};

/* ERR_NOT_FOUND: a type that Skiff's groups do not write. Call offsets_record_deinit() also after an error. */
NODISCARD enum err offsets_record_init(struct offsets_record *record, struct slice key, struct slice value);
void offsets_record_deinit(struct offsets_record *record);
/* Both add the member "data". `opens_members`: the subscriptions and assignments of consumers are objects, not base64. */
void offsets_record_put_key(const struct offsets_record *record, struct json *json);
void offsets_record_put_value(struct offsets_record *record, struct json *json, bool opens_members);

#endif
