/* What the files of this folder know about streams groups (consumer_group.h, streams_topology.h). Only they include it. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_STREAMS_INTERNAL_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_STREAMS_INTERNAL_H

#include "broker/coordinators/groups/core/consumer_steps.h"
#include "broker/coordinators/groups/core/streams_topology.h"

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

/* The tasks that the other members of its process hold, all with the key of an active one. */
struct held_set streams_tasks_beside(const struct consumer_member *member);
/* The key of the active tasks that read the topic. Returns false if none do. */
bool streams_key_of_input(const struct consumer_group *consumer, struct slice topic, struct uuid *key);
/* Fits the topology, and returns the hash of its topics. */
int64_t streams_topics_hash(const struct group_cluster *cluster, const struct consumer_group *consumer);
/* Whether topics or settings have changed since the group epoch began. */
bool streams_is_outdated(const struct group_shard *shard, const struct group *group);
/* The members' sets are in the arena; the caller frees each. Without a ready topology they are empty. */
struct held_set *streams_make_targets(const struct group_shard *shard, const struct group *group, struct consumer_member *const *members,
                                      struct arena *arena);

/* ---- records (streams_records.c) ---- */

/* What a streams group's value has in common with a consumer group's. */
union consumer_value streams_widen(enum consumer_record kind, const union consumer_value *value, struct arena *arena);
/* Lets the rest take effect, afterwards. `value` is NULL for a tombstone. Returns false for a topology that is not sound. */
bool streams_apply(const struct group_shard *shard, struct group *group, const struct group_record_key *key,
                   const union consumer_value *value);
void streams_forget_topology(struct consumer_group *consumer);
/* All of a member's record. Its slices point into the member. */
struct streams_group_member_metadata_value streams_read_profile(const struct consumer_member *member, struct arena *arena);
/* -1 unless the topology was ready at its last fit. */
int32_t streams_ready_epoch(const struct consumer_group *consumer);
void streams_write_epoch(struct group_shard *shard, struct group *group, int32_t epoch, int64_t topics_hash);
void streams_write_target(struct group_shard *shard, struct group *group, struct slice member_id, const struct held_set *target);
void streams_write_holding(struct group_shard *shard, struct group *group, struct slice member_id, const struct consumer_holding *holding);

/* ---- answers (streams_query.c) ---- */

/* Covers what other members learn about this one; 0 if it has no endpoint. */
uint64_t streams_endpoint_hash(const struct consumer_member *member);
/* Tells which endpoint has which partitions, unless the member knows. */
void streams_tell_endpoints(struct consumer_group *consumer, struct group_request *request);
/* Gives the request the internal topics that are to be created. */
void streams_tell_missing_topics(const struct topology *topology, struct group_request *request);

/* ---- StreamsGroupHeartbeat (streams_heartbeat.c) ---- */

void on_streams_heartbeat(struct group_shard *shard, struct group_request *request);

#endif
