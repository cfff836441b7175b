/* What differs between classic, consumer, share and streams groups. Code that serves all of them calls only this table.
 * A function that is marked optional may be NULL. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_GROUP_TYPE_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_GROUP_TYPE_H

#include "broker/coordinators/groups/core/base/group.h"
#include "broker/coordinators/groups/core/base/group_records.h"
#include "broker/coordinators/groups/core/base/group_request.h"

struct group_batch;

/* A committed record. */
struct logged_record {
    struct slice key, value;  /* owned */
    uint32_t snapshot_serial; /* of the last snapshot that has it */
};

struct group_type {
    const char *name; /* as ListGroups has it */
    bool has_offsets; /* false: commits and deletions of offsets do not find the group, and it never expires */

    /* Applies a committed record of this type. May create the group, destroy it or change its type. False: the record is malformed. */
    bool (*replay)(const struct group_type *type, struct group_shard *shard, const struct group_record_key *key,
                   const struct group_record *record);
    /* Starts the sessions of a group that was loaded, and the rebalance that it may need. */
    void (*resume)(struct group_shard *shard, struct group *group);
    /* Optional. What a snapshot repeats besides the offsets and group->logged: key -> struct logged_record. */
    const struct map *(*snapshot_records)(const struct group *group);
    /* Adds a tombstone for each record of the batch's group, except for its offsets. */
    void (*add_tombstones)(struct group_batch *batch);
    /* The outcome of a batch with the group's metadata. A batch that has timed out is still committed or refused later. */
    void (*on_committed)(struct group_shard *shard, struct group_batch *batch);
    void (*on_refused)(struct group_shard *shard, struct group_batch *batch, enum kafka_error error);
    void (*on_timeout)(struct group_shard *shard, struct group_batch *batch, enum kafka_error error);

    /* Serves JoinGroup, SyncGroup, Heartbeat and LeaveGroup. The classic type also gets those for a group that does not exist (NULL). */
    void (*on_classic_request)(struct group_shard *shard, struct group *group, struct group_request *request);
    /* Serves GROUP_REBALANCE and GROUP_EVICT. The group has members. */
    void (*on_forced_change)(struct group_shard *shard, struct group *group, struct group_request *request);
    /* Decides whether the sender may commit offsets. May renew its session. */
    enum kafka_error (*admit_commit)(struct group_shard *shard, const struct group *group, const struct group_request *request);
    /* Optional. Decides whether the sender may fetch offsets. */
    enum kafka_error (*check_fetch)(const struct group *group, const struct offset_fetch_request_groups *in);
    /* Optional. Returns true if the empty group cannot be deleted yet. Then the request has been answered, or waits. */
    bool (*defers_delete)(struct group_shard *shard, struct group *group, struct group_request *request);
    /* Sets those of `topics` (name -> bool, false at first) to which a member subscribes; all, if a subscription cannot be read. */
    void (*mark_subscribed)(const struct group *group, const struct map *topics);
    /* Moves *since_ms from the time of an offset's commit to when its age begins. Returns false if no offset can expire now. */
    bool (*unused_since)(const struct group *group, int64_t *since_ms);

    uint32_t (*member_count)(const struct group *group);
    /* Fills in the state and the protocol type. */
    void (*describe)(const struct group *group, struct list_groups_response_groups *out);
    /* Optional. The heap that group->bytes does not count, estimated. */
    size_t (*heap_bytes)(const struct group *group);
    void (*invariants)(const struct group *group);

    /* Answers the members' requests that wait. */
    void (*fail_requests)(struct group_shard *shard, struct group *group, enum kafka_error error);
    /* Frees the members and the type's own state, which leaves a classic group. No request may wait. */
    void (*clear)(struct group_shard *shard, struct group *group);
};

static inline uint32_t group_size(const struct group *group) { return group->type->member_count(group); }

#endif
