/* One group of the classic protocol: its members, and where it stands in a rebalance.
 *
 * The group is a part of its shard (group_shard.h), which has the clock, the timers and the log. Code outside this folder only reads it.
 * Invariants, states and the table of transitions stand at the top of classic_group.c.
 *
 * A group of the consumer protocol is an EMPTY one of these, which keeps its offsets, with a struct consumer_group (consumer_group.h).
 *
 * Terms
 *
 *   protocol       A way to assign partitions that a member supports (Kafka's name for it), with metadata. Both are opaque bytes here.
 *
 *   generation     The members that have joined one rebalance, numbered. A request of another generation is refused.
 *
 *   to park        To keep a JoinGroup or SyncGroup without an answer until the others have come.
 *
 *   pending        A member id that was given to a client which has not joined with it yet (KIP-394).
 *
 *   static member  A member with an instance id: another process may take its place without a rebalance (KIP-345).
 *
 *   batch          Records of this group that are on their way to the log. Their effect comes when they are committed.
 *
 * Which fields may be trusted, by state
 *
 *   every state            members, votes, pending and generation, as this coordinator knows them. `offsets` and `logged` hold only what is
 *                          committed, so the next coordinator will know it, too.
 *
 *   EMPTY                  There are no members, no leader and no protocol_name.
 *
 *   PREPARING_REBALANCE    protocol_name, assignments and the leader are left over from the generation before, and some members may not
 *                          join again.
 *
 *   COMPLETING_REBALANCE   generation, protocol_name, leader and members are the new ones. The log does not have them yet, and a new
 *                          coordinator would not know them. The assignments are not stored yet: those of the members mean nothing.
 *
 *   STABLE                 Everything. All of it is committed, except for a static member whose replacement is on its way to the log.
 *
 *   DEAD                   No group in memory has this state. Clients are told it of groups that do not exist. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_GROUP_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_GROUP_H

#include "broker/coordinators/groups/core/group_offsets.h"
#include "broker/coordinators/groups/core/group_reasons.h"

#include "common/heap.h"
#include "common/list.h"
#include "common/pool.h"

struct group_request;
struct group_batch;
struct consumer_group;

enum group_state {
    GROUP_EMPTY, /* no members; offsets may be committed by anyone */
    GROUP_PREPARING_REBALANCE,
    GROUP_COMPLETING_REBALANCE,
    GROUP_STABLE,
    GROUP_DEAD,
};
/* As DescribeGroups names it. */
const char *group_state_name(enum group_state state);

enum group_timer_kind {
    GROUP_TIMER_SESSION,           /* of a member: its session timeout */
    GROUP_TIMER_PENDING,           /* of a pending member id */
    GROUP_TIMER_JOIN,              /* of a group: initial delay, or rebalance timeout */
    GROUP_TIMER_SYNC,              /* of a group: members that joined must sync by then */
    GROUP_TIMER_COMMIT,            /* of a batch: offsets.commit.timeout.ms */
    GROUP_TIMER_EXPIRY,            /* of the shard: offsets.retention.check.interval.ms */
    GROUP_TIMER_CONSUMER_SESSION,  /* of a member of a consumer group */
    GROUP_TIMER_CONSUMER_DEADLINE, /* of the same: its rebalance timeout */
    GROUP_TIMER_REGEX,             /* of the shard: the next share of its scans */
    GROUP_TIMER_MOVES,             /* of the shard: the next pass over the offsets of deleted topics */
};
struct group_timer {
    struct heap_node node;
    enum group_timer_kind kind;
};

/* How many members support a protocol. */
struct protocol_votes {
    uint32_t members;
    uint32_t cast; /* votes for it, while a protocol is selected */
    uint32_t size;
    uint8_t name[];
};

struct member_protocol {
    struct slice name, metadata;
};

struct group_member {
    struct group *group;
    struct slice id;          /* owned, like all slices here */
    struct slice instance_id; /* SLICE_NULL: dynamic */
    struct slice client_id, client_host;
    int32_t session_timeout_ms, rebalance_timeout_ms;
    struct member_protocol *protocols; /* in the order of the member's preference; one block of memory */
    uint32_t protocol_count;
    struct slice assignment;
    struct group_request *join, *sync; /* parked */
    bool is_new;                       /* its first JoinGroup has no answer yet: its session may expire while it waits */
    bool is_pending_sync;              /* it was told the current generation and has not synced */
    int64_t heard_ms;                  /* last heartbeat, join, sync or commit */
    struct group_timer session;
};

/* A member id that a client got with MEMBER_ID_REQUIRED (KIP-394). */
struct group_pending {
    struct group *group;
    struct slice id;
    struct group_timer timer;
};

struct group {
    struct slice id;   /* owned */
    bool is_committed; /* a record of the group is committed: only then it exists for clients and tools */
    enum group_state state, previous_state;
    int64_t state_ms; /* wall clock of the last transition; -1: not known (old records) */
    int32_t generation;
    struct slice protocol_type;  /* SLICE_NULL: a simple group, which only stores offsets */
    struct slice protocol_name;  /* SLICE_NULL: none selected */
    struct group_member *leader; /* NULL: no members */
    struct map members;          /* id -> struct group_member, in the order of joining */
    struct map instances;        /* group instance id -> struct group_member */
    struct map pending;          /* id -> struct group_pending */
    struct map votes;            /* protocol name -> struct protocol_votes: how many members support it */
    uint32_t joining_count;      /* members whose JoinGroup is parked */
    uint32_t pending_sync_count;
    /* The initial delay (group.initial.rebalance.delay.ms): the first rebalance of an empty group waits for more members. */
    bool is_delaying, is_member_added;
    int32_t delay_ms, delay_left_ms; /* the delay that is running, and how much may still be added to it */
    struct group_timer join_timer, sync_timer;
    bool must_rebalance;             /* the record that was loaded has members but no leader: a downgrade wrote it */
    struct consumer_group *consumer; /* NULL: a classic group */

    struct slice logged;          /* the value of its newest committed metadata record; SLICE_NULL: none */
    struct list_node in_snapshot; /* in shard->snapshot.groups until the snapshot has this group */
    uint32_t snapshot_serial;     /* of the last snapshot that has the group's metadata record */
    struct group_offsets offsets;
    struct map staged;     /* struct staged_key: the offsets of open transactions (group_staged.h) */
    uint32_t staged_count; /* of those offsets */
    uint32_t batch_count;  /* batches on their way to the log */
    bool is_deleting;      /* the group's tombstone is on its way: requests that would change the group wait for the outcome ... */
    struct list waiting;   /* ... here: struct group_request */
    struct group_reasons reasons;
    size_t bytes;     /* heap of members, pending ids and staged offsets, estimated */
    struct pool_holding accounted; /* what the shard has counted for this group */
};

static inline uint32_t group_member_count(const struct group *group) { return map_count(&group->members); }
/* Protocol type "consumer". */
bool group_is_consumer(const struct group *group);
/* Sets those of `topics` (name -> bool, false at first) to which a member subscribes. If a subscription cannot be read, sets all of them.
 */
void group_mark_subscribed(const struct group *group, const struct map *topics);
/* The member's metadata for a protocol; SLICE_NULL if it does not support that. */
struct slice group_member_metadata(const struct group_member *member, struct slice protocol);
void group_invariants(const struct group *group);

#endif
