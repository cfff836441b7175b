/* A share group (KIP-932): a consumer group whose members may have the same partitions. It has no offsets. Its *ledger*, Kafka's
 * ShareGroupStatePartitionMetadata, lists the partitions that have a state in __share_group_state. One owner thread: the shard's. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_SHARE_SHARE_GROUP_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_SHARE_SHARE_GROUP_H

#include "broker/coordinators/groups/core/consumer/consumer_group.h"

enum ledger_status {
    LEDGER_INITIALIZING, /* the partition's state may exist */
    LEDGER_INITIALIZED,  /* the state exists, and members may get the partition */
    LEDGER_DELETING,     /* the states of the whole topic are being deleted */
};

struct ledger_entry {
    struct uuid topic_id;
    int32_t partition; /* DELETING: -1 */
    enum ledger_status status;
};

/* Sorted by topic id and partition. A zeroed ledger is empty. */
struct share_ledger {
    struct ledger_entry *items;
    uint32_t count, capacity;
};

struct share_group {
    struct consumer_group consumer;
    struct share_ledger ledger;
    /* In memory only. */
    bool has_new_ledger;    /* its targets were not yet compared with it */
    int32_t ledger_epoch;   /* the targets of this group epoch have all that is ready */
    uint64_t order_token;   /* of the share group's last order */
    int64_t order_until_ms; /* no other one leaves before its report, or this time */
};
extern const struct consumer_type share_group_type;

/* The group must be a share group. */
static inline struct share_group *share_of(const struct group *group) { return (struct share_group *)group->consumer; }

/* ShareGroupDescribe and the check of a heartbeat by itself, as in consumer_group.h. */
void group_shard_describe_share(const struct group_shard *shard, struct slice group_id, struct arena *arena,
                                struct share_group_describe_response_groups *out);
enum kafka_error group_check_share_heartbeat(struct group_request *request);
/* Gives the question all partitions of its share group that have a state; none if there is no such group. */
void group_shard_share_topics(const struct group_shard *shard, struct arena *arena,
                              struct describe_share_group_offsets_request_groups *question);
/* For the step function. */
void on_share_heartbeat(struct group_shard *shard, struct group_request *request);
void on_share_alter(struct group_shard *shard, struct group_request *request);
void on_share_erase(struct group_shard *shard, struct group_request *request);
void on_share_report(struct group_shard *shard, struct group_request *request);

#endif
