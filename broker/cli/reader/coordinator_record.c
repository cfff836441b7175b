#include "broker/cli/reader/coordinator_record.h"

#include "common/array.h"
#include "proto/codec_visit.h"

#include <ctype.h>

#define FIELD_NAME_MAX 64

static const struct stored_type {
    enum coordinator_topic topic;
    int16_t type;
    enum kmsg key, value;
} STORED_TYPES[] = {
    {TOPIC_OF_GROUPS, 0, KMSG_LEGACY_OFFSET_COMMIT_KEY, KMSG_LEGACY_OFFSET_COMMIT_VALUE},
    {TOPIC_OF_GROUPS, 1, KMSG_OFFSET_COMMIT_KEY, KMSG_OFFSET_COMMIT_VALUE},
    {TOPIC_OF_GROUPS, 2, KMSG_GROUP_METADATA_KEY, KMSG_GROUP_METADATA_VALUE},
    {TOPIC_OF_GROUPS, 3, KMSG_CONSUMER_GROUP_METADATA_KEY, KMSG_CONSUMER_GROUP_METADATA_VALUE},
    {TOPIC_OF_GROUPS, 4, KMSG_CONSUMER_GROUP_PARTITION_METADATA_KEY, KMSG_CONSUMER_GROUP_PARTITION_METADATA_VALUE},
    {TOPIC_OF_GROUPS, 5, KMSG_CONSUMER_GROUP_MEMBER_METADATA_KEY, KMSG_CONSUMER_GROUP_MEMBER_METADATA_VALUE},
    {TOPIC_OF_GROUPS, 6, KMSG_CONSUMER_GROUP_TARGET_ASSIGNMENT_METADATA_KEY, KMSG_CONSUMER_GROUP_TARGET_ASSIGNMENT_METADATA_VALUE},
    {TOPIC_OF_GROUPS, 7, KMSG_CONSUMER_GROUP_TARGET_ASSIGNMENT_MEMBER_KEY, KMSG_CONSUMER_GROUP_TARGET_ASSIGNMENT_MEMBER_VALUE},
    {TOPIC_OF_GROUPS, 8, KMSG_CONSUMER_GROUP_CURRENT_MEMBER_ASSIGNMENT_KEY, KMSG_CONSUMER_GROUP_CURRENT_MEMBER_ASSIGNMENT_VALUE},
    {TOPIC_OF_GROUPS, 10, KMSG_SHARE_GROUP_MEMBER_METADATA_KEY, KMSG_SHARE_GROUP_MEMBER_METADATA_VALUE},
    {TOPIC_OF_GROUPS, 11, KMSG_SHARE_GROUP_METADATA_KEY, KMSG_SHARE_GROUP_METADATA_VALUE},
    {TOPIC_OF_GROUPS, 12, KMSG_SHARE_GROUP_TARGET_ASSIGNMENT_METADATA_KEY, KMSG_SHARE_GROUP_TARGET_ASSIGNMENT_METADATA_VALUE},
    {TOPIC_OF_GROUPS, 13, KMSG_SHARE_GROUP_TARGET_ASSIGNMENT_MEMBER_KEY, KMSG_SHARE_GROUP_TARGET_ASSIGNMENT_MEMBER_VALUE},
    {TOPIC_OF_GROUPS, 14, KMSG_SHARE_GROUP_CURRENT_MEMBER_ASSIGNMENT_KEY, KMSG_SHARE_GROUP_CURRENT_MEMBER_ASSIGNMENT_VALUE},
    {TOPIC_OF_GROUPS, 15, KMSG_SHARE_GROUP_STATE_PARTITION_METADATA_KEY, KMSG_SHARE_GROUP_STATE_PARTITION_METADATA_VALUE},
    {TOPIC_OF_GROUPS, 16, KMSG_CONSUMER_GROUP_REGULAR_EXPRESSION_KEY, KMSG_CONSUMER_GROUP_REGULAR_EXPRESSION_VALUE},
    {TOPIC_OF_GROUPS, 17, KMSG_STREAMS_GROUP_METADATA_KEY, KMSG_STREAMS_GROUP_METADATA_VALUE},
    {TOPIC_OF_GROUPS, 19, KMSG_STREAMS_GROUP_MEMBER_METADATA_KEY, KMSG_STREAMS_GROUP_MEMBER_METADATA_VALUE},
    {TOPIC_OF_GROUPS, 20, KMSG_STREAMS_GROUP_TARGET_ASSIGNMENT_METADATA_KEY, KMSG_STREAMS_GROUP_TARGET_ASSIGNMENT_METADATA_VALUE},
    {TOPIC_OF_GROUPS, 21, KMSG_STREAMS_GROUP_TARGET_ASSIGNMENT_MEMBER_KEY, KMSG_STREAMS_GROUP_TARGET_ASSIGNMENT_MEMBER_VALUE},
    {TOPIC_OF_GROUPS, 22, KMSG_STREAMS_GROUP_CURRENT_MEMBER_ASSIGNMENT_KEY, KMSG_STREAMS_GROUP_CURRENT_MEMBER_ASSIGNMENT_VALUE},
    {TOPIC_OF_GROUPS, 23, KMSG_STREAMS_GROUP_TOPOLOGY_KEY, KMSG_STREAMS_GROUP_TOPOLOGY_VALUE},
    {TOPIC_OF_TRANSACTIONS, 0, KMSG_TRANSACTION_LOG_KEY, KMSG_TRANSACTION_LOG_VALUE},
    {TOPIC_OF_SHARE_STATES, 0, KMSG_SHARE_SNAPSHOT_KEY, KMSG_SHARE_SNAPSHOT_VALUE},
    {TOPIC_OF_SHARE_STATES, 1, KMSG_SHARE_UPDATE_KEY, KMSG_SHARE_UPDATE_VALUE},
};

struct message_printer {
    struct json *json;
    struct arena *members; /* for subscriptions and assignments; NULL if they stay bytes */
};

static enum err decode_stored_message(struct stored_message *message, struct reader *r, struct arena *arena)
{
    if (!reader_ok(r) || !codec_has_version(message->kmsg, message->version)) return ERR_CORRUPT;
    message->fields = arena_try_alloc(arena, codec_struct_size(message->kmsg));
    return message->fields ? codec_decode(message->kmsg, message->version, r, arena, message->fields) : ERR_LIMIT;
}

static enum err decode_versioned_message(struct stored_message *message, enum kmsg kmsg, struct slice bytes, struct arena *arena)
{
    struct reader r = reader_make(bytes);
    *message = (struct stored_message){.kmsg = kmsg, .version = reader_i16(&r)};
    return decode_stored_message(message, &r, arena);
}

const char *coordinator_topic_name(enum coordinator_topic topic)
{
    static const char *const names[] = {"__consumer_offsets", "__transaction_state", "__share_group_state"};
    return names[topic];
}

enum err coordinator_record_init(struct coordinator_record *record, enum coordinator_topic topic, struct slice key, struct slice value)
{
    struct reader r = reader_make(key);
    *record = (struct coordinator_record){.type = reader_i16(&r)};
    arena_init(&record->arena, codec_decode_budget(key.n + value.n));
    for (size_t i = 0; i < ARRAY_COUNT(STORED_TYPES); i++) {
        const struct stored_type *known = &STORED_TYPES[i];
        if (known->topic != topic || known->type != record->type) continue;
        record->key.kmsg = known->key;
        enum err err = decode_stored_message(&record->key, &r, &record->arena);
        return err || slice_is_null(value) ? err : decode_versioned_message(&record->value, known->value, value, &record->arena);
    }
    return ERR_NOT_FOUND;
}

void coordinator_record_deinit(struct coordinator_record *record) { arena_deinit(&record->arena); }

static void put_stored_message(struct message_printer printer, const char *name, const struct stored_message *message);

static void put_message_bytes(const struct message_printer *printer, const char *name, struct slice bytes)
{
    bool is_assignment = slice_equal_str(slice_str(name), "assignment");
    enum kmsg kmsg = is_assignment ? KMSG_CONSUMER_PROTOCOL_ASSIGNMENT : KMSG_CONSUMER_PROTOCOL_SUBSCRIPTION;
    struct stored_message inner;
    if (printer->members && decode_versioned_message(&inner, kmsg, bytes, printer->members) == ERR_OK)
        put_stored_message((struct message_printer){.json = printer->json}, name, &inner);
    else
        json_put_base64(printer->json, name, bytes);
}

static void put_message_value(const struct message_printer *printer, const char *name, enum schema_type type, const void *at)
{
    struct json *json = printer->json;
    char uuid[UUID_TEXT_SIZE];
    switch (type) {
    case SCHEMA_BOOL: json_put_flag(json, name, *(const bool *)at); break;
    case SCHEMA_INT8: json_put_number(json, name, *(const int8_t *)at); break;
    case SCHEMA_INT16: json_put_number(json, name, *(const int16_t *)at); break;
    case SCHEMA_UINT16: json_put_number(json, name, *(const uint16_t *)at); break;
    case SCHEMA_INT32: json_put_number(json, name, *(const int32_t *)at); break;
    case SCHEMA_INT64: json_put_number(json, name, *(const int64_t *)at); break;
    case SCHEMA_FLOAT64: json_put_real(json, name, *(const double *)at); break;
    case SCHEMA_STRING: json_put_text(json, name, *(const struct slice *)at); break;
    case SCHEMA_BYTES:
    case SCHEMA_RECORDS: put_message_bytes(printer, name, *(const struct slice *)at); break;
    case SCHEMA_UUID:
        uuid_text(*(const struct uuid *)at, uuid);
        json_put_text(json, name, slice_str(uuid));
        break;
    case SCHEMA_STRUCT: break; /* comes as CODEC_STRUCT */
    }
}

static void on_message_step(void *user, enum codec_step step, const char *snake, enum schema_type type, const void *at)
{
    const struct message_printer *printer = user;
    char camel[FIELD_NAME_MAX] = "";
    const char *name = snake ? camel : NULL;
    for (size_t from = 0, to = 0; snake && snake[from] && to + 1 < sizeof camel; from++)
        if (snake[from] != '_') camel[to++] = (char)(from && snake[from - 1] == '_' ? toupper((uint8_t)snake[from]) : snake[from]);
    switch (step) {
    case CODEC_VALUE: put_message_value(printer, name, type, at); break;
    case CODEC_NULL: json_put_text(printer->json, name, SLICE_NULL); break;
    case CODEC_STRUCT: json_begin_object(printer->json, name); break;
    case CODEC_ARRAY: json_begin_array(printer->json, name); break;
    case CODEC_END: json_end(printer->json); break;
    }
}

static void put_stored_message(struct message_printer printer, const char *name, const struct stored_message *message)
{
    codec_visit(message->kmsg, message->version, message->fields, name, &(struct codec_visitor){on_message_step, &printer});
}

void coordinator_record_put_key(const struct coordinator_record *record, struct json *json)
{
    put_stored_message((struct message_printer){.json = json}, "data", &record->key);
}

void coordinator_record_put_value(struct coordinator_record *record, struct json *json, bool opens_members)
{
    const struct group_metadata_value *group = record->value.kmsg == KMSG_GROUP_METADATA_VALUE ? record->value.fields : NULL;
    bool has_consumers = group && slice_equal_str(group->protocol_type, "consumer");
    put_stored_message((struct message_printer){json, opens_members && has_consumers ? &record->arena : NULL}, "data", &record->value);
}
