/* The records of __consumer_offsets, as bytes: Kafka's own keys and values.
 *
 *   key     int16 type, then the message of that type at version 0; 0 and 1 are offsets, 2 is a classic group's metadata
 *   value   int16 version, then the message at that version; a null value is a tombstone
 *
 * Each kind of group has types of its own for enum consumer_record. A type that is not known is GROUP_RECORD_OTHER: a replay counts and
 * skips it, and it stays in the log. Parsed slices point into the input. No state: any thread. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_GROUP_RECORDS_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_GROUP_RECORDS_H

#include "broker/coordinators/groups/core/base/group_cluster.h"
#include "proto/codec.h"

enum group_record_type {
    GROUP_RECORD_OFFSET,
    GROUP_RECORD_METADATA,
    GROUP_RECORD_CONSUMER,
    GROUP_RECORD_OTHER,
};

/* What a record is about, in the terms of consumer_group.h. */
enum consumer_record {
    CONSUMER_RECORD_EPOCH,
    CONSUMER_RECORD_OLD_TOPICS, /* written by Kafka before 4.1; it has no effect, and is deleted with its group */
    CONSUMER_RECORD_PROFILE,
    CONSUMER_RECORD_ASSIGNMENT_EPOCH,
    CONSUMER_RECORD_TARGET,
    CONSUMER_RECORD_HOLDING,
    CONSUMER_RECORD_REGEX,
    CONSUMER_RECORD_LEDGER,
    CONSUMER_RECORD_TOPOLOGY,
    CONSUMER_RECORDS
};
/* A share group's values have a part of the fields of a consumer group's, and are given as those. A streams group has its own. */
union consumer_value {
    struct consumer_group_metadata_value epoch;
    struct consumer_group_partition_metadata_value old_topics;
    struct consumer_group_member_metadata_value profile;
    struct consumer_group_target_assignment_metadata_value assignment_epoch;
    struct consumer_group_target_assignment_member_value target;
    struct consumer_group_current_member_assignment_value holding;
    struct consumer_group_regular_expression_value regex;
    struct share_group_state_partition_metadata_value ledger;
    struct streams_group_metadata_value streams_epoch;
    struct streams_group_member_metadata_value streams_profile;
    struct streams_group_target_assignment_member_value streams_target;
    struct streams_group_current_member_assignment_value streams_holding;
    struct streams_group_topology_value topology;
};

struct group_record_key {
    enum group_record_type type;
    struct slice group;
    struct slice topic;         /* OFFSET */
    int32_t partition;          /* OFFSET */
    enum group_kind group_kind; /* CONSUMER */
    enum consumer_record kind;  /* CONSUMER */
    struct slice name;          /* CONSUMER: a member's id, a regex, or SLICE_NULL */
};

/* One record of a batch to append. `value` is SLICE_NULL for a tombstone. */
struct group_record {
    struct slice key, value;
};

bool group_kind_has_record(enum group_kind group_kind, enum consumer_record kind);
/* ERR_CORRUPT: not a key. */
enum err group_record_parse_key(struct slice key, struct group_record_key *out);
/* A value that is no tombstone. ERR_CORRUPT: malformed; ERR_INVALID: a version that is not known. */
enum err group_record_parse_offset(struct slice value, struct offset_commit_value *out);
/* The members come from the arena, whose cap the caller sets with codec_decode_budget(). */
enum err group_record_parse_metadata(struct slice value, struct arena *arena, struct group_metadata_value *out);
enum err group_record_parse_consumer(enum group_kind group_kind, enum consumer_record kind, struct slice value, struct arena *arena,
                                     union consumer_value *out);

void group_record_write_offset_key(struct writer *w, struct slice group, struct slice topic, int32_t partition);
void group_record_write_metadata_key(struct writer *w, struct slice group);
/* Version 4, as Kafka 4.3 writes (the topic id is a tagged field, left out when zero); version 1 when the commit carries an expiry
 * of its own (OffsetCommit v2-4). */
void group_record_write_offset(struct writer *w, const struct offset_commit_value *value);
/* Version 3. */
void group_record_write_metadata(struct writer *w, const struct group_metadata_value *value);
void group_record_write_consumer_key(struct writer *w, enum group_kind group_kind, enum consumer_record kind, struct slice group,
                                     struct slice name);
/* ERR_LIMIT: a string or the whole is too long. */
enum err group_record_write_consumer(struct writer *w, enum group_kind group_kind, enum consumer_record kind,
                                     const union consumer_value *value);

#endif
