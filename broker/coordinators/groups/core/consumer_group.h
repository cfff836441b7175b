/* A group of the consumer protocol (KIP-848): the coordinator assigns the partitions, and each member moves to its share by heartbeats.
 *
 * A share group (KIP-932) is one of these, too, of another kind. Its members may have the same partitions, and revoke nothing.
 *
 * So is a streams group (KIP-1071). Its members hold tasks where others hold partitions (streams_topology.h).
 *
 * It hangs at a struct group (group.h), which keeps the offsets and has no classic members meanwhile. Code outside this folder only reads
 * it. One owner thread: the shard's.
 *
 * Terms
 *
 *   group epoch       Rises when members, subscriptions or subscribed topics change.
 *
 *   target            The partitions that a member shall have. The assignment epoch is the group epoch for which the targets were made.
 *
 *   member epoch      The assignment epoch that a member has reached. It gets there when it has given up all that is not in its target.
 *
 *   to hold           A member holds the partitions that are assigned to it, and those that it was told to revoke and may still read.
 *
 *   profile           What a member has said about itself: subscription, rack, timeouts. Kafka's ConsumerGroupMemberMetadataValue.
 *
 *   ledger            The partitions of a share group that have a state in __share_group_state (share_ledger.c).
 *
 *   classic member    One that speaks JoinGroup, SyncGroup and Heartbeat while the group migrates. Its generation is its member epoch.
 *
 * Memory is ahead of the log: a change is a record that takes effect at once, and answers wait until it is committed (consumer_log.c). */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_CONSUMER_GROUP_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_CONSUMER_GROUP_H

#include "broker/coordinators/groups/core/consumer_sets.h"
#include "broker/coordinators/groups/core/group.h"
#include "broker/coordinators/groups/core/group_cluster.h"

#include "proto/codec.h"

/* Member epochs with a meaning of their own. */
#define CONSUMER_EPOCH_JOIN  0
#define CONSUMER_EPOCH_LEAVE (-1)
#define CONSUMER_EPOCH_AWAY  (-2) /* a static member has stopped, and keeps its partitions for its next process */

/* The numbers are Kafka's, and stand in the log. */
enum consumer_progress {
    CONSUMER_SETTLED,  /* it has its whole target of its epoch */
    CONSUMER_REVOKING, /* it must give up partitions before its epoch rises */
    CONSUMER_AWAITING, /* other members still hold a part of its target */
};

/* Kafka's ConsumerGroupCurrentMemberAssignmentValue. */
struct consumer_holding {
    int32_t epoch, previous_epoch;
    enum consumer_progress progress;
    struct held_set assigned, revoking;
};

struct consumer_profile {
    struct slice instance_id, rack, assignor; /* SLICE_NULL: none */
    struct slice client_id, client_host;
    struct name_set topics;
    struct slice regex; /* empty: none */
    int32_t rebalance_timeout_ms;
    /* Of a classic member, which has at least one protocol. */
    int32_t session_timeout_ms;
    struct member_protocol *protocols;
    uint32_t protocol_count;
    /* Of a member of a streams group. */
    struct slice process_id;
    struct slice endpoint_host; /* SLICE_NULL: none */
    uint16_t endpoint_port;
    int32_t topology_epoch;
};

/* It exists while one of its three records does. */
struct consumer_member {
    struct group *group;
    struct slice id;            /* owned */
    struct slice profile_bytes; /* owned: the record into which `profile` points; SLICE_NULL: none */
    struct consumer_profile profile;
    struct held_set target;
    struct consumer_holding holding;
    bool has_target, has_holding;
    uint64_t endpoint_hash; /* streams_endpoint_hash() */
    /* In memory only. */
    bool knows_assignment; /* it has reported exactly the assigned partitions as its own */
    int64_t tell_again_ms; /* until it has, answers from this time on have them again */
    int64_t heard_ms;
    struct group_timer session;
    struct group_timer deadline; /* its rebalance timeout: for a revocation, or for a classic member's JoinGroup or SyncGroup */
};
static inline bool consumer_member_is_classic(const struct consumer_member *member) { return member->profile.protocol_count > 0; }

/* It exists while a member uses it, or its record exists. */
struct consumer_regex {
    struct group *group;
    struct slice text;  /* owned */
    struct slice bytes; /* owned: the record into which `topics` points; SLICE_NULL: not resolved yet */
    struct name_set topics;
    uint32_t member_count;
    /* In memory only. */
    int64_t names_version;    /* of the cluster when the last scan began; -1: none has */
    struct slice subscriber;  /* owned: whose heartbeat asked for that scan. As in Kafka, its rights count for all members. */
    bool is_too_wide;         /* the topics that match do not fit into a record, or into the group */
    struct list_node in_line; /* in shard->scans.line */
};

/* A committed record. */
struct consumer_logged {
    struct slice key, value;  /* owned */
    uint32_t snapshot_serial; /* of the last snapshot that has it */
};

/* Stands in the since_epoch of a partition of the ledger. */
enum ledger_status {
    LEDGER_MAKING,  /* its state may exist */
    LEDGER_READY,   /* its state exists, and members may get it */
    LEDGER_ERASING, /* the states of its topic are being deleted; the partition is -1 */
};

/* What only a streams group has. */
struct streams_state {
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

struct consumer_group {
    /* What the records say. */
    enum group_kind kind;
    int32_t epoch, assignment_epoch;
    int64_t topics_hash;      /* of the subscribed topics as they were when the epoch began */
    int64_t assigned_wall_ms; /* when the targets were made, or the last member went */
    struct map members;       /* id -> struct consumer_member */
    struct map regexes;       /* text -> struct consumer_regex */
    struct held_set ledger;
    struct streams_state streams;
    /* What follows from that. */
    struct map instances;               /* instance id -> struct consumer_member */
    struct counted_set held;            /* partitions that a member holds */
    struct counted_set topics;          /* names to which a member subscribes, also by a regex; the inputs of a topology */
    uint32_t classic_count, rack_count; /* of members */
    /* In memory only. */
    int64_t hashed_version; /* of the cluster when topics_hash was last compared; -1: never */
    int64_t assigned_ms;    /* when this coordinator made the targets; -1: it has not, and they may be a mixture of two epochs */
    int64_t resume_ms;      /* after a refused batch requests are turned away until then */
    bool is_downgrading;    /* the records that make it a classic group are on their way; nothing else is written meanwhile */
    bool is_too_large_to_downgrade;
    bool has_new_ledger;    /* its targets were not yet compared with it */
    uint64_t order_token;   /* of the share group's last order */
    int64_t order_until_ms; /* no other one leaves before its report, or this time */
    /* The way to the log. */
    struct map logged;         /* key -> struct consumer_logged */
    struct list queue;         /* records that are not committed, and the answers behind them */
    struct group_batch *batch; /* the first records of the queue; NULL between two steps only if the queue is empty */
    size_t queue_bytes;
    size_t bytes; /* heap of members, regexes and `logged`, estimated */
};

enum consumer_group_state {
    CONSUMER_GROUP_EMPTY,
    CONSUMER_GROUP_ASSIGNING, /* the targets are of an older group epoch */
    CONSUMER_GROUP_RECONCILING,
    CONSUMER_GROUP_STABLE,
    CONSUMER_GROUP_NOT_READY, /* only a streams group: its topology does not fit the topics */
    CONSUMER_GROUP_STATES
};
/* Looks at every member. */
enum consumer_group_state consumer_group_state(const struct consumer_group *consumer);
/* As ConsumerGroupDescribe names it. */
const char *consumer_group_state_name(enum consumer_group_state state);

/* `group` may be NULL. */
static inline bool group_is_of_kind(const struct group *group, enum group_kind kind)
{
    return group && group->consumer && group->consumer->kind == kind;
}

/* The members of a group of any kind. */
static inline uint32_t group_size(const struct group *group)
{
    return group->consumer ? map_count(&group->consumer->members) : group_member_count(group);
}

#endif
