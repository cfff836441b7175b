/* A group of the consumer protocol (KIP-848): the coordinator assigns the partitions, and each member moves to its share by heartbeats.
 *
 * A share group (KIP-932) extends it (share_group.h). Its members may have the same partitions, and revoke nothing.
 *
 * So does a streams group (KIP-1071, streams_group.h). Its members hold tasks where others hold partitions (streams_topology.h).
 *
 * It hangs at a struct group (group.h), which keeps the offsets and has no classic members meanwhile. Code outside the core only reads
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
 *   classic member    One that speaks JoinGroup, SyncGroup and Heartbeat while the group migrates. Its generation is its member epoch.
 *
 * Limits, and the error beyond each
 *
 *   900 KiB for a subscription                                                        INVALID_REQUEST
 *   a regex: 40,000 parts with x{n} written out, 100 levels, 900 KiB of names         INVALID_REGULAR_EXPRESSION
 *   group.consumer.max.size; 8 million pairs of member and subscribed topic           GROUP_MAX_SIZE_REACHED; by a regex as above
 *   max.message.bytes for a member's partitions (8 bytes each); in an upgrade, all    UNKNOWN_SERVER_ERROR
 *   max.message.bytes for a downgrade                                                 none: the group keeps its type
 *
 * Memory is ahead of the log: a change is a record that takes effect at once, and answers wait until it is committed (consumer_log.c). */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_CONSUMER_CONSUMER_GROUP_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_CONSUMER_CONSUMER_GROUP_H

#include "broker/coordinators/groups/core/classic/classic_group.h"
#include "broker/coordinators/groups/core/consumer/consumer_sets.h"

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

struct consumer_group {
    const struct consumer_type *type;
    /* What the records say. */
    enum group_kind kind;
    int32_t epoch, assignment_epoch;
    int64_t topics_hash;      /* of the subscribed topics as they were when the epoch began */
    int64_t assigned_wall_ms; /* when the targets were made, or the last member went */
    struct map members;       /* id -> struct consumer_member */
    struct map regexes;       /* text -> struct consumer_regex */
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
    /* The way to the log. */
    struct map logged;         /* key -> struct logged_record */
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

/* What differs between consumer, share and streams groups. This folder reaches the latter two only through the table. */
struct consumer_type {
    struct group_type group; /* first: consumer_replay() casts a pointer to it */
    enum group_kind kind;
    size_t group_bytes, member_bytes; /* of the type's structs, which begin with a consumer_group and a consumer_member */
    /* Optional. Gives the type's own fields the values of a group without records, after its creation and before its end. */
    void (*reset)(struct group *group);
    /* Applies a parsed record; `value` is NULL for a tombstone. A profile or regex keeps `bytes`. False: the value is invalid. */
    bool (*apply)(struct group_shard *shard, struct group *group, const struct group_record_key *key, const union consumer_value *value,
                  struct slice bytes);
    /* These three write a record with consumer_write_value(). */
    void (*write_epoch)(struct group_shard *shard, struct group *group, int32_t epoch, int64_t topics_hash);
    void (*write_target)(struct group_shard *shard, struct group *group, struct slice member_id, const struct held_set *target);
    void (*write_holding)(struct group_shard *shard, struct group *group, struct slice member_id, const struct consumer_holding *holding);
    /* Optional. The log has refused a record that the request's answer waited for. */
    void (*on_answer_lost)(struct group *group, const struct group_request *request);

    /* Covers all that the assignor is told about topics. */
    int64_t (*hash_topics)(const struct group_cluster *cluster, const struct group *group);
    /* Returns a target for each of `members`. The array is in the arena; the caller frees each set. */
    struct held_set *(*compute_targets)(const struct group_shard *shard, const struct group *group, struct consumer_member *const *members,
                                        struct arena *arena);
    /* Optional. The assignor's work besides the pairs of member and topic, counted in such pairs. */
    int64_t (*extra_pairs)(const struct group *group);
    bool (*wants_topic)(const struct group_cluster *cluster, const struct consumer_member *member, struct uuid id);
    /* Returns the part of `wanted` that other members must release first. Only consumer_reconcile() calls it. */
    struct held_set (*unreleased)(const struct consumer_member *member, const struct held_set *wanted);
    /* Optional. Finds the key under which the topic's partitions are held, in place of its id. False: there is none. */
    bool (*key_of_topic)(const struct group *group, struct slice topic, struct uuid *key);
    /* The state of a group that has members. */
    enum consumer_group_state (*state)(const struct consumer_group *consumer);
};
extern const struct consumer_type consumer_group_type;

/* Fills one group of a ConsumerGroupDescribe answer. The shard must be ACTIVE. Encode before the next step. */
void group_shard_describe_consumer(const struct group_shard *shard, struct slice group_id, struct arena *arena,
                                   struct consumer_group_describe_response_groups *out);
/* Checks a GROUP_CONSUMER_HEARTBEAT by itself, and gives a bad one its error message. Only a good one may go to a shard. */
enum kafka_error group_check_consumer_heartbeat(const struct group_config *config, struct group_request *request);
/* For the step function. */
void on_consumer_heartbeat(struct group_shard *shard, struct group_request *request);
void on_regex_timer(struct group_shard *shard, struct group_timer *timer);

#endif
