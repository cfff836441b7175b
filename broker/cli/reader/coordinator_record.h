/* The records of the coordinators' topics as the JSON that Kafka's tools print. */
#ifndef SKIFF_BROKER_CLI_READER_COORDINATOR_RECORD_H
#define SKIFF_BROKER_CLI_READER_COORDINATOR_RECORD_H

#include "common/json.h"
#include "proto/codec.h"

enum coordinator_topic { TOPIC_OF_GROUPS, TOPIC_OF_TRANSACTIONS, TOPIC_OF_SHARE_STATES };
const char *coordinator_topic_name(enum coordinator_topic topic);

struct stored_message {
    enum kmsg kmsg;
    int16_t version;
    void *fields; /* NULL: a tombstone */
};

struct coordinator_record {
    int16_t type;
    struct stored_message key, value;
    struct arena arena;
};

/* ERR_NOT_FOUND: a type that Skiff's coordinators do not write. Call coordinator_record_deinit() also after an error. */
enum err coordinator_record_init(struct coordinator_record *record, enum coordinator_topic topic, struct slice key, struct slice value);
void coordinator_record_deinit(struct coordinator_record *record);
/* Both add the member "data". `opens_members`: the subscriptions and assignments of consumers are objects, not base64. */
void coordinator_record_put_key(const struct coordinator_record *record, struct json *json);
void coordinator_record_put_value(struct coordinator_record *record, struct json *json, bool opens_members);

#endif
