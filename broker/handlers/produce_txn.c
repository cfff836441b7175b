/* See produce_txn.h. */
#include "broker/handlers/produce_txn.h"

#include "broker/cluster/dynamic_config.h"
#include "broker/replication/replica_txn.h"
#include "common/mutant.h"
#include "proto/records/record_batch.h"

#define ADDS_PARTITIONS_FROM 12 /* KIP-890 */

/* Clients of every version send the batch again after NOT_ENOUGH_REPLICAS, without looking for another leader. */
static enum kafka_error produce_error_of_verdict(const struct txn_verify *verify, enum kafka_error error)
{
    bool is_passing = error == KAFKA_COORDINATOR_NOT_AVAILABLE || (error == KAFKA_CONCURRENT_TRANSACTIONS && !verify->is_adding);
    return is_passing ? KAFKA_NOT_ENOUGH_REPLICAS : error;
}

static void on_produce_verified(struct txn_verify *verify, int64_t now_us)
{
    struct produce_txn *t = CONTAINER_OF(verify, struct produce_txn, verify);
    const struct txn_verify_partition *verdict = verify->partitions;
    for (size_t i = 0; i < t->produce->partition_count; i++) {
        struct produce_partition *part = &t->produce->partitions[i];
        if (part->guard.needs_verification) part->refusal = produce_error_of_verdict(verify, verdict++->error);
        if (t->dispatch->is_stopping) part->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    if (t->dispatch->is_stopping)
        t->produce->done(t->produce, now_us);
    else
        replica_manager_produce(t->dispatch->replicas, t->produce);
}

bool produce_txn_cancel(struct produce_txn *t)
{
    bool is_waiting = t->verify.question != NULL;
    txn_verify_cancel(&t->verify);
    return is_waiting;
}

/* False also for a header that the check of the batch will refuse. */
static bool read_transactional_header(const struct produce_partition *part, struct record_batch *batch)
{
    return record_batch_parse(part->records, batch) == ERR_OK && record_batch_is_transactional(batch) && !record_batch_is_control(batch) &&
           batch->producer_id >= 0 && batch->producer_epoch >= 0;
}

/* False: the transactional batches are of several producers or epochs. */
static bool find_txn_producer(struct produce_txn *t)
{
    struct record_batch batch;
    for (size_t i = 0; i < t->produce->partition_count; i++) {
        if (!read_transactional_header(&t->produce->partitions[i], &batch)) continue;
        if (t->verify.producer_id >= 0 && (batch.producer_id != t->verify.producer_id || batch.producer_epoch != t->verify.producer_epoch))
            return false;
        t->verify.producer_id = batch.producer_id;
        t->verify.producer_epoch = batch.producer_epoch;
    }
    return true;
}

static void guard_produced_batch(struct produce_txn *t, struct produce_partition *part)
{
    const struct image_topic *topic = image_topic_by_id(t->dispatch->image, part->topic_id);
    struct record_batch batch;
    if (part->refusal || !read_transactional_header(part, &batch)) return;
    part->refusal = topic ? replica_manager_guard(t->dispatch->replicas, part->topic_id, part->partition, batch.producer_id,
                                                  batch.producer_epoch, &part->guard)
                          : KAFKA_UNKNOWN_TOPIC_ID;
    if (!topic || !part->guard.needs_verification) return;
    t->verify.partitions[t->verify.partition_count++] =
        (struct txn_verify_partition){.topic = slice_make(topic->name, topic->name_size), .partition = part->partition};
}

static bool verifies_produce(const struct produce_txn *t)
{
    if (t->verify.is_adding) return true;
    return dynamic_config_number(t->dispatch->image, t->dispatch->config, CONFIG_TRANSACTION_PARTITION_VERIFICATION_ENABLE) &&
           !MUTANT("produce_skips_verification");
}

bool produce_in_txn(struct produce_txn *t, struct dispatch *dispatch, struct slice transactional_id, struct replica_produce *produce)
{
    *t = (struct produce_txn){.dispatch = dispatch, .produce = produce};
    t->verify = (struct txn_verify){.transactional_id = transactional_id,
                                    .producer_id = NO_PRODUCER_ID,
                                    .is_adding = produce->api_version >= ADDS_PARTITIONS_FROM,
                                    .partitions = arena_calloc(produce->arena, produce->partition_count, sizeof *t->verify.partitions),
                                    .done = on_produce_verified};
    produce->transaction_version = t->verify.is_adding ? 2 : 1;
    if (!find_txn_producer(t))
        for (size_t i = 0; i < produce->partition_count; i++) produce->partitions[i].refusal = KAFKA_INVALID_PRODUCER_ID_MAPPING;
    else if (verifies_produce(t))
        for (size_t i = 0; i < produce->partition_count; i++) guard_produced_batch(t, &produce->partitions[i]);
    bool waits = t->verify.partition_count > 0;
    if (waits)
        txn_verify_start(dispatch->transactions, &t->verify);
    else
        replica_manager_produce(dispatch->replicas, produce);
    return waits;
}
