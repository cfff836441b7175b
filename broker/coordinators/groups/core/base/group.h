/* One group of any type: its offsets, its records on their way to the log, and its type (group_type.h).
 *
 * The group is a part of its shard (group_shard.h), which has the clock, the timers and the log. Code outside the core only reads it.
 *
 * Every group begins as a classic one, and may become one again, so it always has the classic fields (classic_group.h). In a group of
 * another type they say EMPTY, and the members are in `consumer` (consumer_group.h). */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_GROUP_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_GROUP_H

#include "broker/coordinators/groups/core/base/group_offsets.h"
#include "broker/coordinators/groups/core/base/group_reasons.h"

#include "common/heap.h"
#include "common/list.h"
#include "common/pool.h"

struct group_request;
struct group_shard;
struct group_type;
struct consumer_group;

enum group_state {
    GROUP_EMPTY, /* no members; offsets may be committed by anyone */
    GROUP_PREPARING_REBALANCE,
    GROUP_COMPLETING_REBALANCE,
    GROUP_STABLE,
    GROUP_DEAD,
};

struct group_timer {
    struct heap_node node;
    void (*on_timeout)(struct group_shard *shard, struct group_timer *timer);
};

struct group {
    const struct group_type *type;
    struct slice id;   /* owned */
    enum group_state state, previous_state;
    bool is_committed; /* a record of the group is committed: only then it exists for clients and tools */
    int32_t generation;
    int64_t state_ms;            /* wall clock of the last transition; -1: not known (old records) */
    struct slice protocol_type;  /* SLICE_NULL: a simple group, which only stores offsets */
    struct slice protocol_name;  /* SLICE_NULL: none selected */
    struct group_member *leader; /* NULL: no members */
    struct map members;          /* id -> struct group_member, in the order of joining */
    struct map instances;        /* group instance id -> struct group_member */
    struct map pending;          /* id -> struct group_pending */
    struct map votes;            /* protocol name -> struct protocol_votes: how many members support it */
    uint32_t joining_count;      /* members whose JoinGroup is parked */
    uint32_t pending_sync_count;
    bool must_rebalance; /* the record that was loaded has members but no leader: a downgrade wrote it */
    /* The initial delay (group.initial.rebalance.delay.ms): the first rebalance of an empty group waits for more members. */
    bool is_delaying, is_member_added;
    int32_t delay_ms, delay_left_ms; /* the delay that is running, and how much may still be added to it */
    struct group_timer join_timer, sync_timer;
    struct consumer_group *consumer; /* NULL: a classic group */

    struct slice logged;          /* the value of its newest committed metadata record; SLICE_NULL: none */
    struct list_node in_snapshot; /* in shard->snapshot.groups until the snapshot has this group */
    struct group_offsets offsets;
    struct map staged;     /* struct staged_key: the offsets of open transactions (group_staged.h) */
    uint32_t snapshot_serial; /* of the last snapshot that has the group's metadata record */
    uint32_t staged_count; /* of those offsets */
    uint32_t batch_count;  /* batches on their way to the log */
    bool is_deleting;      /* the group's tombstone is on its way: requests that would change the group wait for the outcome ... */
    struct list waiting;   /* ... here: struct group_request */
    struct group_reasons reasons;
    size_t bytes;                  /* heap of members, pending ids and staged offsets, estimated */
    struct pool_holding accounted; /* what the shard has counted for this group */
};

static inline uint32_t group_member_count(const struct group *group) { return map_count(&group->members); }
/* Protocol type "consumer". */
static inline bool group_is_consumer(const struct group *group) { return slice_equal_str(group->protocol_type, "consumer"); }

#endif
