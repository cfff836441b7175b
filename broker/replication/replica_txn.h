/* The partition's side of transactions.
 *
 * A *marker* is the control batch that ends a transaction in one partition. A transaction is *open* there from its first batch until its
 * marker. A batch may open one only if the coordinator knows the partition, or no marker would ever come (KIP-890):
 *
 *   1. The caller takes a *guard*, which notes where the log ends.
 *
 *   2. If the guard says so, the caller asks the coordinator.
 *
 *   3. The batch goes to replica_manager_produce() with the guard. If a marker of its producer was appended since step 1, the answer of
 *      step 2 is about a transaction that has ended, and the batch is refused with INVALID_TXN_STATE.
 *
 * A marker of v2 ends only epochs below its own, so a batch may wait in step 2 for the marker of the transaction before it.
 *
 * A guard is a plain value: nothing is kept for it. One owner thread: the manager's. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_TXN_H
#define SKIFF_BROKER_REPLICATION_REPLICA_TXN_H

#include "broker/replication/replica_manager.h"

/* Step 1. Fails if this node does not lead the partition, and with INVALID_PRODUCER_EPOCH if the log has a later epoch of the producer. */
enum kafka_error replica_manager_guard(const struct replica_manager *manager, struct uuid topic_id, int32_t partition, int64_t producer_id,
                                       int16_t producer_epoch, struct txn_guard *guard);

/* Appends one marker, with acks=all. It keeps its place among the batches of replica_manager_produce(). */
struct replica_marker {
    /* In. */
    struct uuid topic_id;
    int32_t partition;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t coordinator_epoch;
    bool is_abort;
    int8_t transaction_version; /* from 2 on, a marker must raise the epoch to end an open transaction (T-MARK) */
    int64_t timeout_ms;
    void (*done)(struct replica_marker *marker, int64_t now_us);
    void *user;
    /* Out. With INVALID_PRODUCER_EPOCH and TRANSACTION_COORDINATOR_FENCED nothing was appended. Other errors are those of a produce. */
    enum kafka_error error;
    int64_t offset; /* -1 with an error */
    /* For the manager. */
    struct replica_produce produce;
    struct produce_partition part;
};
void replica_manager_write_marker(struct replica_manager *manager, struct replica_marker *marker);

struct replica_open_txn {
    struct uuid topic_id;
    int32_t partition, leader_epoch;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t coordinator_epoch; /* of the producer's last marker in this partition; -1: none */
    int64_t first_offset;
    int64_t age_ms; /* by the monotonic clock, since this process appended its first batch or found it in the log */
};
/* Visits the open transactions of all partitions that this node leads. Takes O(partitions + open transactions). */
void replica_manager_each_open_txn(const struct replica_manager *manager, void (*each)(void *context, const struct replica_open_txn *txn),
                                   void *context);
/* False: this node does not lead the partition, or the producer has no open transaction there. */
bool replica_manager_open_txn(const struct replica_manager *manager, struct uuid topic_id, int32_t partition, int64_t producer_id,
                              struct replica_open_txn *txn);

#endif
