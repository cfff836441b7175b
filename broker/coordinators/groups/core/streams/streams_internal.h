/* What the files of this folder know about streams groups (streams_group.h, streams_topology.h). Only they include it. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_STREAMS_STREAMS_INTERNAL_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_STREAMS_STREAMS_INTERNAL_H

#include "broker/coordinators/groups/core/consumer/consumer_steps.h"
#include "broker/coordinators/groups/core/streams/streams_group.h"
#include "broker/coordinators/groups/core/streams/streams_topology.h"

struct streams_group {
    struct consumer_group consumer;
    /* What the records say. */
    struct topology *topology; /* owned; NULL: none */
    int32_t validated_epoch;   /* that of the topology if it was ready when the group epoch began; else -1 */
    int32_t standby_count;     /* streams.num.standby.replicas at that time; -1: not known */
    /* In memory only. */
    int64_t delayed_until_ms; /* streams.initial.rebalance.delay.ms */
    uint64_t endpoints_hash;  /* the sum over the members */
    bool is_endpoints_hash_known;
    char shutdown_by[GROUP_REASON_MEMBER_BYTES]; /* the member that has asked all to stop, cut; empty: none */
};

struct streams_member {
    struct consumer_member member;
    /* What its profile says; the slices point into member.profile_bytes. */
    struct slice process_id;
    struct slice endpoint_host; /* SLICE_NULL: none */
    uint16_t endpoint_port;
    int32_t topology_epoch;
    uint64_t endpoint_hash; /* streams_endpoint_hash() */
};

/* These two take only a streams group and its members. */
static inline struct streams_group *streams_of(const struct group *group) { return (struct streams_group *)group->consumer; }
static inline const struct streams_member *streams_member_of(const struct consumer_member *member)
{
    return (const struct streams_member *)member;
}

/* ---- tasks (streams_tasks.c) ---- */

/* The tasks of one subtopology in one role. */
struct task_list {
    const struct subtopology *part;
    int32_t *partitions, *epochs;
    int32_t count;
};
/* In the order of the topology, which may be NULL. Leaves out what that does not have. */
struct task_list *streams_task_lists(const struct topology *topology, const struct held_set *set, enum task_role role, struct arena *arena,
                                     int32_t *count);

/* Fills `field` and its count. Each message has a struct of its own for such a list, with the same names. */
#define STREAMS_FILL_TASKS(field, topology, set, role, arena)                                                                              \
    do {                                                                                                                                   \
        const struct task_list *lists_ = streams_task_lists(topology, set, role, arena, &field##_count);                                   \
        (field) = arena_calloc(arena, (size_t)field##_count, sizeof *(field));                                                             \
        for (int32_t i_ = 0; i_ < field##_count; i_++) {                                                                                   \
            (field)[i_].subtopology_id = lists_[i_].part->told->subtopology_id;                                                            \
            (field)[i_].partitions = lists_[i_].partitions;                                                                                \
            (field)[i_].partitions_count = lists_[i_].count;                                                                               \
        }                                                                                                                                  \
    } while (0)

/* Fits the topology, and returns the hash of its topics. */
int64_t streams_topics_hash(const struct group_cluster *cluster, const struct group *group);
/* Whether topics or settings have changed since the group epoch began. */
bool streams_is_outdated(const struct group_shard *shard, const struct group *group);
/* The members' sets are in the arena; the caller frees each. Without a ready topology they are empty. */
struct held_set *streams_make_targets(const struct group_shard *shard, const struct group *group, struct consumer_member *const *members,
                                      struct arena *arena);

/* ---- records (streams_records.c) ---- */

/* For struct consumer_type. */
void streams_reset(struct group *group);
bool streams_apply(struct group_shard *shard, struct group *group, const struct group_record_key *key, const union consumer_value *value,
                   struct slice bytes);
/* All of a member's record. Its slices point into the member. */
struct streams_group_member_metadata_value streams_read_profile(const struct consumer_member *member, struct arena *arena);
/* -1 unless the topology was ready at its last fit. */
int32_t streams_ready_epoch(const struct group *group);
void streams_write_epoch(struct group_shard *shard, struct group *group, int32_t epoch, int64_t topics_hash);
void streams_write_target(struct group_shard *shard, struct group *group, struct slice member_id, const struct held_set *target);
void streams_write_holding(struct group_shard *shard, struct group *group, struct slice member_id, const struct consumer_holding *holding);

/* ---- answers (streams_query.c) ---- */

/* Covers what other members learn about this one; 0 if it has no endpoint. */
uint64_t streams_endpoint_hash(const struct consumer_member *member);
/* Tells which endpoint has which partitions, unless the member knows. */
void streams_tell_endpoints(struct group *group, struct group_request *request);
/* Gives the request the internal topics that are to be created. */
void streams_tell_missing_topics(const struct topology *topology, struct group_request *request);

#endif
