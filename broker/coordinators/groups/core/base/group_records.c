/* See group_records.h. */
#include "broker/coordinators/groups/core/base/group_records.h"

#include "broker/coordinators/groups/core/base/share_values.h"
#include "common/assert.h"

enum {
    TYPE_LEGACY_OFFSET = 0, /* written by brokers of 0.8; the same fields */
    TYPE_OFFSET = 1,
    TYPE_METADATA = 2,
};
#define OFFSET_VERSION             4
#define OFFSET_VERSION_WITH_EXPIRY 1
#define METADATA_VERSION           3

/* Their keys have one of two layouts: a group, or a group and a name. Type 0: this kind of group has no such record. */
static const struct consumer_format {
    int16_t type;
    bool has_name;
    enum kmsg value;
} consumer_formats[GROUP_KINDS][CONSUMER_RECORDS] = {
    [GROUP_KIND_CONSUMER][CONSUMER_RECORD_EPOCH] = {3, false, KMSG_CONSUMER_GROUP_METADATA_VALUE},
    [GROUP_KIND_CONSUMER][CONSUMER_RECORD_OLD_TOPICS] = {4, false, KMSG_CONSUMER_GROUP_PARTITION_METADATA_VALUE},
    [GROUP_KIND_CONSUMER][CONSUMER_RECORD_PROFILE] = {5, true, KMSG_CONSUMER_GROUP_MEMBER_METADATA_VALUE},
    [GROUP_KIND_CONSUMER][CONSUMER_RECORD_ASSIGNMENT_EPOCH] = {6, false, KMSG_CONSUMER_GROUP_TARGET_ASSIGNMENT_METADATA_VALUE},
    [GROUP_KIND_CONSUMER][CONSUMER_RECORD_TARGET] = {7, true, KMSG_CONSUMER_GROUP_TARGET_ASSIGNMENT_MEMBER_VALUE},
    [GROUP_KIND_CONSUMER][CONSUMER_RECORD_HOLDING] = {8, true, KMSG_CONSUMER_GROUP_CURRENT_MEMBER_ASSIGNMENT_VALUE},
    [GROUP_KIND_CONSUMER][CONSUMER_RECORD_REGEX] = {16, true, KMSG_CONSUMER_GROUP_REGULAR_EXPRESSION_VALUE},
    [GROUP_KIND_SHARE][CONSUMER_RECORD_PROFILE] = {10, true, KMSG_SHARE_GROUP_MEMBER_METADATA_VALUE},
    [GROUP_KIND_SHARE][CONSUMER_RECORD_EPOCH] = {11, false, KMSG_SHARE_GROUP_METADATA_VALUE},
    /* These two have the same bytes in both kinds. */
    [GROUP_KIND_SHARE][CONSUMER_RECORD_ASSIGNMENT_EPOCH] = {12, false, KMSG_CONSUMER_GROUP_TARGET_ASSIGNMENT_METADATA_VALUE},
    [GROUP_KIND_SHARE][CONSUMER_RECORD_TARGET] = {13, true, KMSG_CONSUMER_GROUP_TARGET_ASSIGNMENT_MEMBER_VALUE},
    [GROUP_KIND_SHARE][CONSUMER_RECORD_HOLDING] = {14, true, KMSG_SHARE_GROUP_CURRENT_MEMBER_ASSIGNMENT_VALUE},
    [GROUP_KIND_SHARE][CONSUMER_RECORD_LEDGER] = {15, false, KMSG_SHARE_GROUP_STATE_PARTITION_METADATA_VALUE},
    [GROUP_KIND_STREAMS][CONSUMER_RECORD_EPOCH] = {17, false, KMSG_STREAMS_GROUP_METADATA_VALUE},
    [GROUP_KIND_STREAMS][CONSUMER_RECORD_PROFILE] = {19, true, KMSG_STREAMS_GROUP_MEMBER_METADATA_VALUE},
    [GROUP_KIND_STREAMS][CONSUMER_RECORD_ASSIGNMENT_EPOCH] = {20, false, KMSG_CONSUMER_GROUP_TARGET_ASSIGNMENT_METADATA_VALUE},
    [GROUP_KIND_STREAMS][CONSUMER_RECORD_TARGET] = {21, true, KMSG_STREAMS_GROUP_TARGET_ASSIGNMENT_MEMBER_VALUE},
    [GROUP_KIND_STREAMS][CONSUMER_RECORD_HOLDING] = {22, true, KMSG_STREAMS_GROUP_CURRENT_MEMBER_ASSIGNMENT_VALUE},
    [GROUP_KIND_STREAMS][CONSUMER_RECORD_TOPOLOGY] = {23, false, KMSG_STREAMS_GROUP_TOPOLOGY_VALUE},
};

bool group_kind_has_record(enum group_kind group_kind, enum consumer_record kind) { return consumer_formats[group_kind][kind].type != 0; }

static enum err decode_key(enum kmsg kmsg, struct reader *r, void *out)
{
    struct arena none;
    arena_init(&none, 0); /* empty: keys have no arrays */
    if (codec_decode(kmsg, 0, r, &none, out) != ERR_OK || !reader_done(r)) return ERR_CORRUPT;
    return ERR_OK;
}

static enum err parse_consumer_key(enum group_kind group_kind, enum consumer_record kind, struct reader *r, struct group_record_key *out)
{
    struct consumer_group_member_metadata_key named = {0};
    struct consumer_group_metadata_key plain = {0};
    bool has_name = consumer_formats[group_kind][kind].has_name;
    enum err err =
        has_name ? decode_key(KMSG_CONSUMER_GROUP_MEMBER_METADATA_KEY, r, &named) : decode_key(KMSG_CONSUMER_GROUP_METADATA_KEY, r, &plain);
    *out = (struct group_record_key){.type = GROUP_RECORD_CONSUMER,
                                     .group = has_name ? named.group_id : plain.group_id,
                                     .group_kind = group_kind,
                                     .kind = kind,
                                     .name = named.member_id};
    return err;
}

enum err group_record_parse_key(struct slice key, struct group_record_key *out)
{
    *out = (struct group_record_key){.type = GROUP_RECORD_OTHER};
    struct reader r = reader_make(key);
    int16_t type = reader_i16(&r);
    if (!reader_ok(&r)) return ERR_CORRUPT;
    for (enum group_kind group_kind = 0; type > TYPE_METADATA && group_kind < GROUP_KINDS; group_kind++)
        for (enum consumer_record kind = 0; kind < CONSUMER_RECORDS; kind++)
            if (consumer_formats[group_kind][kind].type == type) return parse_consumer_key(group_kind, kind, &r, out);
    if (type == TYPE_OFFSET || type == TYPE_LEGACY_OFFSET) {
        struct offset_commit_key offset;
        if (decode_key(KMSG_OFFSET_COMMIT_KEY, &r, &offset) != ERR_OK) return ERR_CORRUPT;
        *out = (struct group_record_key){
            .type = GROUP_RECORD_OFFSET, .group = offset.group, .topic = offset.topic, .partition = offset.partition};
    } else if (type == TYPE_METADATA) {
        struct group_metadata_key metadata;
        if (decode_key(KMSG_GROUP_METADATA_KEY, &r, &metadata) != ERR_OK) return ERR_CORRUPT;
        *out = (struct group_record_key){.type = GROUP_RECORD_METADATA, .group = metadata.group};
    }
    return ERR_OK;
}

static enum err parse_value(enum kmsg kmsg, struct slice value, struct arena *arena, void *out)
{
    struct reader r = reader_make(value);
    int16_t version = reader_i16(&r);
    if (!reader_ok(&r)) return ERR_CORRUPT;
    if (!codec_has_version(kmsg, version)) return ERR_INVALID;
    if (codec_decode(kmsg, version, &r, arena, out) != ERR_OK || !reader_done(&r)) return ERR_CORRUPT;
    return ERR_OK;
}

enum err group_record_parse_offset(struct slice value, struct offset_commit_value *out)
{
    struct arena none;
    arena_init(&none, 0);
    return parse_value(KMSG_OFFSET_COMMIT_VALUE, value, &none, out);
}

enum err group_record_parse_metadata(struct slice value, struct arena *arena, struct group_metadata_value *out)
{
    return parse_value(KMSG_GROUP_METADATA_VALUE, value, arena, out);
}

enum err group_record_parse_consumer(enum group_kind group_kind, enum consumer_record kind, struct slice value, struct arena *arena,
                                     union consumer_value *out)
{
    enum kmsg kmsg = consumer_formats[group_kind][kind].value;
    if (!share_value_differs(kmsg)) return parse_value(kmsg, value, arena, out);
    union share_value share;
    enum err err = parse_value(kmsg, value, arena, &share);
    if (err == ERR_OK) share_value_widen(kmsg, &share, arena, out);
    return err;
}

static void write_message(enum kmsg kmsg, int16_t prefix, int16_t version, const void *message, struct writer *w)
{
    writer_i16(w, prefix);
    enum err err = codec_encode(kmsg, version, message, w);
    ASSERT(err == ERR_OK); /* no string is too long: each came from a request with the same limit, or from such a record */
}

void group_record_write_offset_key(struct writer *w, struct slice group, struct slice topic, int32_t partition)
{
    struct offset_commit_key key = {.group = group, .topic = topic, .partition = partition};
    write_message(KMSG_OFFSET_COMMIT_KEY, TYPE_OFFSET, 0, &key, w);
}

void group_record_write_metadata_key(struct writer *w, struct slice group)
{
    struct group_metadata_key key = {.group = group};
    write_message(KMSG_GROUP_METADATA_KEY, TYPE_METADATA, 0, &key, w);
}

void group_record_write_offset(struct writer *w, const struct offset_commit_value *value)
{
    int16_t version = value->expire_timestamp >= 0 ? OFFSET_VERSION_WITH_EXPIRY : OFFSET_VERSION;
    write_message(KMSG_OFFSET_COMMIT_VALUE, version, version, value, w);
}

void group_record_write_metadata(struct writer *w, const struct group_metadata_value *value)
{
    write_message(KMSG_GROUP_METADATA_VALUE, METADATA_VERSION, METADATA_VERSION, value, w);
}

void group_record_write_consumer_key(struct writer *w, enum group_kind group_kind, enum consumer_record kind, struct slice group,
                                     struct slice name)
{
    const struct consumer_format *format = &consumer_formats[group_kind][kind];
    ASSERT(format->type != 0);
    if (format->has_name)
        write_message(KMSG_CONSUMER_GROUP_MEMBER_METADATA_KEY, format->type, 0, &(struct consumer_group_member_metadata_key){group, name},
                      w);
    else
        write_message(KMSG_CONSUMER_GROUP_METADATA_KEY, format->type, 0, &(struct consumer_group_metadata_key){group}, w);
}

enum err group_record_write_consumer(struct writer *w, enum group_kind group_kind, enum consumer_record kind,
                                     const union consumer_value *value)
{
    enum kmsg kmsg = consumer_formats[group_kind][kind].value;
    writer_i16(w, 0);
    if (!share_value_differs(kmsg)) return codec_encode(kmsg, 0, value, w);
    union share_value share;
    LOCAL_ARENA(arena, SIZE_MAX);
    share_value_narrow(kmsg, value, &arena, &share);
    return codec_encode(kmsg, 0, &share, w);
}
