/* The transaction coordinators of this broker: one struct txn_shard (broker/coordinators/transactions/core/txn_shard.h) for each partition
 * of
 * __transaction_state that it leads, bound to the shell (coordinator_shell.h). One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_TRANSACTIONS_TXN_COORDINATOR_H
#define SKIFF_BROKER_COORDINATORS_TRANSACTIONS_TXN_COORDINATOR_H

#include "broker/coordinators/groups/group_coordinator.h"
#include "broker/coordinators/transactions/core/txn_shard.h"

#define TRANSACTIONS_TOPIC "__transaction_state"

struct txn_coordinator;
struct metrics;

/* A request with the function that gets its answer. The caller owns it. done() is called exactly once, within TXN_WAIT_MS, perhaps from
 * inside txn_coordinator_send(). */
struct txn_call {
    struct txn_request request;
    void (*done)(struct txn_call *call);
    void *user;
};

/* The image, the replicas, the channel and the groups must live until it is stopped. */
struct txn_coordinator *txn_coordinator_create(struct env *env, const struct config *config, const struct image *image,
                                               struct replica_manager *replicas, struct controller_channel *controller,
                                               struct group_coordinator *groups, int16_t first_producer_epoch);
/* To be called when the image has changed by `delta`, after the replica manager has applied that. */
void txn_coordinator_apply(struct txn_coordinator *coordinator, const struct image_delta *delta, int64_t now_us);
/* Ends all waiting requests and verifications, and coordinates nothing any more. May be called again. */
void txn_coordinator_stop(struct txn_coordinator *coordinator, int64_t now_us);
/* To be called after txn_coordinator_stop(), when the replica manager and the groups are gone. */
void txn_coordinator_destroy(struct txn_coordinator *coordinator);

/* Sends the request to the id's shard. Errors such as NOT_COORDINATOR come as answers, too. UNKNOWN_TOPIC_OR_PARTITION: the partitions
 * with is_missing do not exist, and nothing was done. */
void txn_coordinator_send(struct txn_coordinator *coordinator, struct txn_call *call);
/* What AddPartitionsToTxn tells about one partition of an answered request. */
enum kafka_error txn_call_error_at(const struct txn_call *call, size_t partition);
/* The committed state of the id. NULL: *error says why there is none. */
const struct txn_value *txn_coordinator_find(const struct txn_coordinator *coordinator, struct slice transactional_id,
                                             enum kafka_error *error);
/* NONE if all partitions of __transaction_state that this broker leads are loaded, and no other broker can have taken them over. */
enum kafka_error txn_coordinator_check_all(const struct txn_coordinator *coordinator);
/* The shards that serve, one after the other: start with *position = 0; NULL at the end. */
const struct txn_shard *txn_coordinator_next(const struct txn_coordinator *coordinator, uint32_t *position);
const struct coordinator_shell *txn_coordinator_shell(const struct txn_coordinator *coordinator);
/* False: the sender has given this request up, and none of its markers may be written (txn_markers.h). */
bool txn_coordinator_admit_markers(struct txn_coordinator *coordinator, const struct write_txn_markers_request *request);
void txn_coordinator_measure(const struct txn_coordinator *coordinator, struct metrics *metrics);

#endif
