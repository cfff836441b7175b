/* See replica_txn.h. */
#include "broker/replication/replica_txn.h"

#include "broker/replication/replica_internal.h"
#include "broker/replication/replica_link_internal.h"
#include "proto/records/record_batch.h"

/* NULL: the replica does not lead, or the truncation from its time as a follower has not ended. */
static const struct producer_state *producers_of_leader(const struct replica *replica)
{
    if (!replica || !partition_is_leader(&replica->partition)) return NULL;
    return plog_is_busy(replica->log) && !plog_is_frozen(replica->log) ? NULL : plog_producers(replica->log);
}

enum kafka_error replica_manager_guard(const struct replica_manager *m, struct uuid topic_id, int32_t partition, int64_t producer_id,
                                       int16_t producer_epoch, struct txn_guard *guard)
{
    const struct replica *replica = replica_find(m, topic_id, partition);
    const struct producer_state *producers = producers_of_leader(replica);
    *guard = (struct txn_guard){0};
    if (!producers) return replica_absent_error(m, topic_id, partition);
    const struct producer *producer = producer_state_get(producers, producer_id);
    if (producer && producer->epoch > producer_epoch) return KAFKA_INVALID_PRODUCER_EPOCH;
    *guard = (struct txn_guard){.is_taken = true,
                                .needs_verification = !producer || producer->epoch != producer_epoch || producer->txn_first_offset < 0,
                                .leader_epoch = replica->partition.leader_epoch,
                                .log_end = plog_end(replica->log)};
    return KAFKA_NONE;
}

/* ---- markers ---- */

static void on_replica_marker_produced(struct replica_produce *produce, int64_t now_us)
{
    struct replica_marker *marker = CONTAINER_OF(produce, struct replica_marker, produce);
    /* A linked partition gets its markers from the source. A coordinator here must still be able to end its transaction. */
    marker->error = marker->part.error == KAFKA_POLICY_VIOLATION ? KAFKA_NONE : marker->part.error;
    marker->offset = marker->part.base_offset;
    marker->done(marker, now_us);
}

void replica_manager_write_marker(struct replica_manager *m, struct replica_marker *marker)
{
    struct txn_marker content = {.is_abort = marker->is_abort, .coordinator_epoch = marker->coordinator_epoch};
    struct buf *batch = record_batch_make_marker(marker->producer_id, marker->producer_epoch, content, env_wall_ms(m->env));
    marker->part = (struct produce_partition){.topic_id = marker->topic_id, .partition = marker->partition, .records = buf_slice(batch)};
    /* Consumers would take such a marker for the end of a transaction, and the log would not. */
    if (marker->producer_id < 0 || marker->producer_epoch < 0) marker->part.refusal = KAFKA_INVALID_PRODUCER_EPOCH;
    marker->produce = (struct replica_produce){.buf = batch,
                                               .acks = -1,
                                               .is_from_coordinator = true,
                                               .transaction_version = marker->transaction_version,
                                               .timeout_ms = marker->timeout_ms,
                                               .partitions = &marker->part,
                                               .partition_count = 1,
                                               .done = on_replica_marker_produced};
    replica_manager_produce(m, &marker->produce);
    buf_unref(batch);
}

/* ---- open transactions ---- */

static struct replica_open_txn open_txn_of_producer(const struct replica *replica, const struct producer *producer)
{
    return (struct replica_open_txn){.topic_id = replica->target.topic_id,
                                     .partition = replica->target.partition,
                                     .leader_epoch = replica->partition.leader_epoch,
                                     .producer_id = producer->id,
                                     .producer_epoch = producer->epoch,
                                     .coordinator_epoch = producer->coordinator_epoch,
                                     .first_offset = producer->txn_first_offset,
                                     .age_ms = clock_age_ms(producer->txn_opened_us, env_now_us(replica->manager->env))};
}

void replica_manager_each_open_txn(const struct replica_manager *m, void (*each)(void *context, const struct replica_open_txn *txn),
                                   void *context)
{
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;) {
        const struct producer_state *producers = replica_is_linked(replica) ? NULL : producers_of_leader(replica);
        for (uint32_t i = 0; producers && i < producers->open_transactions; i++) {
            struct replica_open_txn txn = open_txn_of_producer(replica, producers->open[i]);
            each(context, &txn);
        }
    }
}

bool replica_manager_open_txn(const struct replica_manager *m, struct uuid topic_id, int32_t partition, int64_t producer_id,
                              struct replica_open_txn *txn)
{
    const struct replica *replica = replica_find(m, topic_id, partition);
    const struct producer_state *producers = producers_of_leader(replica);
    const struct producer *producer = producers ? producer_state_get(producers, producer_id) : NULL;
    if (!producer || producer->txn_first_offset < 0) return false;
    *txn = open_txn_of_producer(replica, producer);
    return true;
}
