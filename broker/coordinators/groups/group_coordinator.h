/* The group coordinators of this broker: one struct group_shard (broker/coordinators/groups/core/base/group_shard.h) for each partition of
 * __consumer_offsets that it leads, bound to the shell (coordinator_shell.h). One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_GROUP_COORDINATOR_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_GROUP_COORDINATOR_H

#include "broker/coordinators/groups/core/group_step.h"
#include "broker/coordinators/runtime/coordinator_shell.h"
#include "broker/replication/replica_txn.h"
#include "common/config/config.h"

#define OFFSETS_TOPIC "__consumer_offsets"

struct group_coordinator;

/* A request with the function that gets its answer. The caller owns it. done() is called exactly once, perhaps from inside
 * group_coordinator_send(). */
struct group_call {
    struct group_request request;
    struct office_txn txn; /* if the request is transactional */
    void (*done)(struct group_call *call, int64_t now_us);
    void *user;
};

/* The config, the image and the replicas must outlive it; the channel, until it is stopped. */
struct group_coordinator *group_coordinator_create(struct env *env, const struct config *config, const struct image *image,
                                                   struct replica_manager *replicas, struct controller_channel *controller,
                                                   int32_t node_id);
/* To be called when the image has changed by `delta`, after the replica manager has applied that. */
void group_coordinator_apply(struct group_coordinator *coordinator, const struct image_delta *delta, int64_t now_us);
/* The node stops: all waiting requests get NOT_COORDINATOR, and this broker coordinates nothing any more. To be called before
 * replica_manager_stop() or replica_manager_destroy(). */
void group_coordinator_stop(struct group_coordinator *coordinator, int64_t now_us);
/* To be called after group_coordinator_stop(), when the replica manager is gone. */
void group_coordinator_destroy(struct group_coordinator *coordinator);

/* Finds the partition of __consumer_offsets that has this group, by Kafka's hash of its name. COORDINATOR_NOT_AVAILABLE if the topic does
 * not exist. */
enum kafka_error group_coordinator_partition(const struct group_coordinator *coordinator, struct slice group_id, int32_t *partition);
/* Sends the request to the group's shard. Errors such as NOT_COORDINATOR and COORDINATOR_LOAD_IN_PROGRESS come as answers, too. */
void group_coordinator_send(struct group_coordinator *coordinator, struct group_call *call, int64_t now_us);
/* Takes txn->guard for the partition that has the group (replica_txn.h). The errors are those that a client of the coordinator expects. */
enum kafka_error group_coordinator_guard(const struct group_coordinator *coordinator, struct slice group_id, struct office_txn *txn,
                                         int32_t *partition);
/* replica_manager_write_marker() for any partition. A marker for __consumer_offsets also ends the transaction's offsets, so no marker may
 * bypass this function. Returns NONE if done() will come. Otherwise nothing was written: NOT_LEADER_OR_FOLLOWER while that partition has
 * no coordinator here that serves. done() may also come from inside group_coordinator_apply() and group_coordinator_stop(). */
enum kafka_error group_coordinator_write_marker(struct group_coordinator *coordinator, struct replica_marker *marker);
/* The shard that has the group, or NULL if this broker must not answer for it; then *error says why. */
const struct group_shard *group_coordinator_shard(const struct group_coordinator *coordinator, struct slice group_id,
                                                  enum kafka_error *error);
/* The shard of a partition of __consumer_offsets; NULL if it does not serve here. The caller checks the lease. */
const struct group_shard *group_coordinator_shard_at(const struct group_coordinator *coordinator, int32_t partition);
/* The shards that serve, one after the other: start with *position = 0; NULL at the end. */
const struct group_shard *group_coordinator_next(const struct group_coordinator *coordinator, uint32_t *position);
/* Whether group.version and group.coordinator.rebalance.protocols allow the consumer protocol. */
bool group_coordinator_serves_consumers(const struct group_coordinator *coordinator);
bool group_coordinator_serves_streams(const struct group_coordinator *coordinator);
/* How often consumer groups have raised their epochs on this broker. */
uint64_t group_coordinator_epochs(const struct group_coordinator *coordinator, enum group_kind kind);
/* NONE if all partitions of __consumer_offsets that this broker leads are loaded, and no other broker can have taken them over. */
enum kafka_error group_coordinator_check_all(const struct group_coordinator *coordinator);

/* Decides which topics a regular expression may find. */
struct authorizer;
void group_coordinator_set_authorizer(struct group_coordinator *coordinator, struct authorizer *authorizer);

#endif
