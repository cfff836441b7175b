#include "broker/cli/verify/workloads.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/prng.h"

#define PRODUCE_PERIOD_MS   100
#define BATCH_BYTES_MAX     500000
#define RECORD_OVERHEAD_MAX 64

/* No record times out, and any other failure is fatal. Otherwise librdkafka would bump its epoch and send records again that may be in the
 * log: duplicates that are not the cluster's fault. */
static const char *const IDEMPOTENT_SETTINGS[] = {
    "enable.idempotence", "true", "enable.gapless.guarantee", "true", "message.timeout.ms", "0", "linger.ms", "10", NULL};
/* Without idempotence a retry could duplicate or reorder. */
static const char *const ACKS_ONE_SETTINGS[] = {"acks", "1", "retries", "0", "max.in.flight", "1", "linger.ms", "10", NULL};

struct input_producer {
    struct verifier *v;
    rd_kafka_t *handle;
    struct prng prng;
    uint64_t *value;
    int64_t scheduled[VERIFY_PARTITIONS_MAX]; /* records that were due so far */
};

static void on_input_delivery(rd_kafka_t *, const rd_kafka_message_t *message, void *console)
{
    struct verifier *v = ((struct console *)console)->owner;
    int64_t sequence = (int64_t)(uintptr_t)message->_private;
    if (verifier_check(v, "produce", message->err, NULL))
        judge_acked(verifier_lock(v), message->partition, sequence, message->offset);
    else
        judge_failed(verifier_lock(v), message->partition, sequence);
    verifier_unlock(v);
}

/* A partition has one batch in flight. With a second one, librdkafka before 2.3 spins, and may give up after a disconnection. What was
 * due during a pause is made up for by at most a second's worth. */
static int64_t take_due_records(struct input_producer *producer, int32_t partition)
{
    struct verifier *v = producer->v;
    const struct verify_options *options = &v->options;
    const struct judge_partition *state = &verifier_lock(v)->partitions[partition];
    bool is_busy = state->in_flight > 0, is_awaited = state->acked_end < state->cursors[JUDGE_FINAL][JUDGE_INPUT].goal;
    verifier_unlock(v);
    if (is_busy) return 0;
    if (is_awaited) return 1;
    int64_t total = (verifier_now_ms() - v->began_ms) * options->rate / 1000 / options->partitions + 1;
    int64_t due = min_i64(total - producer->scheduled[partition], options->rate / options->partitions + 1);
    producer->scheduled[partition] = total;
    if (v->phase != VERIFY_RUNNING) return min_i64(due, 1); /* the awaited record may still be lost */
    return min_i64(due, max_i64(1, BATCH_BYTES_MAX / (options->record_size + RECORD_OVERHEAD_MAX)));
}

static void send_due_records(struct input_producer *producer, int32_t partition)
{
    struct verifier *v = producer->v;
    size_t size = (size_t)v->options.record_size;
    for (int64_t due = take_due_records(producer, partition); due > 0; due--) {
        for (size_t i = 0; i * sizeof(uint64_t) < size; i++) producer->value[i] = prng_next(&producer->prng);
        struct stamp stamp = judge_send(verifier_lock(v), partition);
        verifier_unlock(v);
        if (verifier_produce(v, producer->handle, JUDGE_INPUT, &stamp, slice_make(producer->value, size))) continue;
        judge_failed(verifier_lock(v), partition, stamp.sequence);
        verifier_unlock(v);
        return;
    }
}

void workload_produce(struct verifier *v, int32_t index)
{
    struct input_producer producer = {.v = v};
    char why[CONSOLE_ERROR_MAX];
    producer.handle = verifier_open_producer(v, v->options.is_acks_one ? ACKS_ONE_SETTINGS : IDEMPOTENT_SETTINGS, on_input_delivery);
    if (!producer.handle) return;
    producer.value = mem_alloc((size_t)v->options.record_size + sizeof(uint64_t));
    prng_init(&producer.prng, console_random());
    while (v->phase != VERIFY_ENDED && verifier_check(v, "produce", v->rd->fatal_error(producer.handle, why, sizeof why), why)) {
        for (int32_t i = index; i < v->options.partitions; i += VERIFY_PRODUCERS_MAX) send_due_records(&producer, i);
        /* All producers keep the same beat, so that readers wake less often. */
        int64_t now_ms = verifier_now_ms(), next_ms = (now_ms / PRODUCE_PERIOD_MS + 1) * PRODUCE_PERIOD_MS;
        for (; now_ms < next_ms; now_ms = verifier_now_ms()) (void)v->rd->poll(producer.handle, (int)(next_ms - now_ms));
    }
    if (v->options.move_to) (void)v->rd->flush(producer.handle, 5 * VERIFY_POLL_MS);
    do { /* each record needs its outcome before the next producer starts */
        (void)v->rd->purge(producer.handle, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    } while (v->rd->flush(producer.handle, VERIFY_POLL_MS) && v->phase != VERIFY_ENDED);
    v->rd->destroy(producer.handle);
    mem_free(producer.value);
}
