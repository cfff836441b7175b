/* Produce. Batches are checked when they come, appended together at the end of the loop turn, and answered when the condition of their
 * `acks` holds. If a check takes long, another thread does it (batch_check_internal.h). Later batches for the same partition wait
 * meanwhile, so that the batches of a producer keep their order. */
#include "broker/replication/batch_check_internal.h"
#include "broker/replication/core/producer_gaps.h"
#include "broker/replication/replica_damage_internal.h"
#include "broker/replication/replica_deleted.h"
#include "broker/replication/replica_doubt_internal.h"
#include "broker/replication/replica_group_commit_internal.h"
#include "broker/replication/replica_internal.h"
#include "broker/replication/replica_link_internal.h"
#include "broker/replication/replica_tier_internal.h"
#include "broker/replication/replica_unflushed_internal.h"
#include "common/arena.h"
#include "common/checked.h"
#include "common/log_limit.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "proto/records/record_batch.h"

#include <stdio.h>

#define ACKS_ONE_TIMEOUT_MIN_MS 10000                       /* in Kafka acks=1 never waits, so a producer may send any timeout with it */
#define APPEND_BATCHES_MAX   64                          /* of one partition in one append call */
#define APPENDS_NS           (4 * (int64_t)TURN_TIME_NS) /* then the loop reads its sockets; a first append makes a directory and files */
#define DESCRIPTORS_AGAIN_US 1000
#define TIMEOUT_AGAIN_US     1000

static struct produce_part *produce_part(const struct replica *replica) { return REPLICA_PART(replica, produce); }

struct produce_queue {
    struct batch_checker *checker;
    struct schema_cache *schemas; /* NULL until a topic with schema.check gets a batch */
    struct log_limit schema_refusals;
    size_t grown_bytes;    /* that waiting batches have gained by their conversion */
    struct list to_append; /* replicas that have batches in `produced` */
    struct list waiting;   /* requests */
    struct list answered;  /* requests: done() is due */
    bool is_appending;     /* the turn is ending, and its answers are still to come */
    struct producer_gaps gaps;
    struct doubts doubts;
    struct env_timer resume;         /* while it is set, nothing is appended */
    struct replica_manager *manager; /* for the timer */
};

static void refuse_replica_produce(struct produce_partition *part, enum kafka_error error)
{
    struct replica_manager *m = part->request->manager;
    part->error = error;
    part->base_offset = -1;
    replica_leader_hint(m, part->topic_id, part->partition, error, &part->leader_id, &part->leader_epoch);
}

/* To be called when one partition of the request has its answer. */
static void settle_produce(struct produce_partition *part)
{
    struct replica_produce *request = part->request;
    struct replica_manager *m = request->manager;
    part->replica = NULL;
    ASSERT(request->pending > 0);
    if (--request->pending > 0) return;
    env_timer_clear(m->env, &request->timer);
    list_remove(&request->node);
    list_push_back(&m->produces->answered, &request->node);
    if (!m->produces->is_appending) replica_manager_schedule(m);
}

/* Copies the reason, because it may change before the answer is written. Adjacent partitions with the same reason share one copy. */
static void explain_produce(struct produce_partition *part, const char *reason)
{
    struct replica_produce *request = part->request;
    const char *previous = part > request->partitions ? part[-1].error_message : NULL;
    if (!request->arena) return;
    part->error_message = previous && strcmp(previous, reason) == 0 ? previous : (const char *)arena_printf(request->arena, "%s", reason).p;
}

static void settle_refused(struct produce_partition *part, enum kafka_error error)
{
    part->request->manager->counters.produce_failed++;
    refuse_replica_produce(part, error);
    settle_produce(part);
}

void replica_produce_expire_gaps(const struct replica_manager *m)
{
    int64_t life_ms = min_i64(PRODUCER_GAP_LIFE_MS, m->options.topic_defaults.log.producer_id_expiration_ms);
    producer_gaps_expire(&m->produces->gaps, env_now_us(m->env) - life_ms * 1000);
}

static struct producer_attempt attempt_of(const struct produce_partition *part)
{
    const struct replica *replica = replica_find(part->request->manager, part->topic_id, part->partition);
    struct producer_attempt attempt = {.epoch = part->producer_epoch, .sequence = part->sequence, .led_epoch = -1};
    if (!replica) return attempt;
    if (replica->partition.role == PARTITION_LEADER) attempt.led_epoch = replica->partition.leader_epoch;
    attempt.log_start = replica->partition.log_start;
    return attempt;
}

/* Refuses a batch that was not appended, and that the client will send again. */
static void settle_postponed(struct produce_partition *part, enum kafka_error error)
{
    struct replica_manager *m = part->request->manager;
    struct producer_gap_key key = {part->topic_id, part->partition, part->producer_id};
    replica_produce_expire_gaps(m);
    if (part->producer_id >= 0) producer_gaps_note(&m->produces->gaps, &key, attempt_of(part), env_now_us(m->env));
    settle_refused(part, error);
}

/* Whether an earlier batch of this producer was refused and has not come again. The topic may have been only a name then. */
static bool follows_refused_batch(const struct produce_partition *part)
{
    struct replica_manager *m = part->request->manager;
    struct producer_gap_key key = {part->topic_id, part->partition, part->producer_id};
    replica_produce_expire_gaps(m);
    if (!producer_gaps_admit(&m->produces->gaps, &key, attempt_of(part))) return true;
    const struct image_topic *topic = image_topic_by_id(m->image, part->topic_id);
    if (!topic) return false;
    key.topic_id = producer_gaps_id_of_name(slice_make(topic->name, topic->name_size));
    return !producer_gaps_admit(&m->produces->gaps, &key, attempt_of(part));
}

/* A batch that was appended, but not committed, may be truncated. If it was the producer's first, the log then forgets the producer, and
 * the next batch must not be taken for a beginning. */
static void settle_uncommitted(struct produce_partition *part, enum kafka_error error)
{
    struct replica_manager *m = part->request->manager;
    struct producer_gap_key key = {part->topic_id, part->partition, part->producer_id};
    struct producer_attempt attempt = attempt_of(part);
    attempt.led_epoch = -1; /* it may also be committed, and deleted */
    if (part->producer_id >= 0 && attempt.sequence == 0) producer_gaps_note(&m->produces->gaps, &key, attempt, env_now_us(m->env));
    settle_refused(part, error);
}

static void settle_waiter(struct produce_partition *part, bool is_committed)
{
    if (is_committed)
        settle_produce(part);
    else
        settle_uncommitted(part, part->waiter.error);
}

void replica_produce_complete(struct produce_waiter *waiter)
{
    struct produce_partition *part = CONTAINER_OF(waiter, struct produce_partition, waiter);
    bool is_committed = waiter->error == KAFKA_NONE;
    if (is_committed || !doubts_add(&part->request->manager->produces->doubts, part)) settle_waiter(part, is_committed);
}

void replica_produce_confirm(const struct replica *replica, int32_t leader_epoch, int64_t end)
{
    doubts_confirm(&replica->manager->produces->doubts, replica->target, leader_epoch, end);
}

void replica_produce_stop(struct replica_manager *m) { doubts_check(&m->produces->doubts); }

/* ---- before the append ---- */

static struct batch_check describe_check(const struct replica *replica, const struct produce_partition *part)
{
    const struct topic_settings *settings = replica->settings;
    bool is_create_time = !settings->log.is_log_append_time;
    bool limits_delays =
        settings->heeds_delay_headers && settings->is_deleted_by_age && settings->retention_ms >= 0 && !part->request->is_restore;
    int64_t wall_ms = env_wall_ms(replica->manager->env);
    return (struct batch_check){
        .buf = part->buf,
        .sender_id = part->request->sender,
        .records = part->records,
        .is_timed_by_log = settings->log.is_log_append_time,
        .api_version = part->request->api_version,
        .is_recompressed = settings->is_recompressed,
        .compression = settings->compression,
        .level = topic_settings_compression_level(settings),
        .due_max_ms = limits_delays ? saturating_add_i64(wall_ms, settings->retention_ms) : 0,
        .rules =
            {
                .is_from_client = true,
                .is_restore = part->request->is_restore,
                .allows_transactional = part->request->has_transactional_id || part->request->is_from_coordinator,
                .needs_keys = settings->log.is_compacted,
                .trusts_compressed = replica->manager->options.trusts_producers,
                .bytes_max = (size_t)settings->max_message_bytes,
                /* The cleaner holds the records of a batch in memory, so a compacted topic gets the least limit. */
                .decompressed_max = batch_check_decompressed_max(settings->log.is_compacted ? 0 : settings->max_message_bytes),
                .timestamp_min = is_create_time ? saturating_add_i64(wall_ms, -settings->timestamp_before_max_ms) : INT64_MIN,
                .timestamp_max = is_create_time ? saturating_add_i64(wall_ms, settings->timestamp_after_max_ms) : INT64_MAX,
            },
    };
}

static void read_producer(struct produce_partition *part)
{
    struct record_batch batch;
    if (record_batch_parse(part->records, &batch) != ERR_OK) return;
    part->last_offset_delta = batch.last_offset_delta;
    part->is_marker = part->request->is_from_coordinator && record_batch_is_control(&batch);
    if (batch.base_sequence < 0 || part->request->is_from_coordinator) return;
    part->producer_id = batch.producer_id;
    part->producer_epoch = batch.producer_epoch;
    part->sequence = batch.base_sequence;
}

static void want_append(const struct replica *replica)
{
    if (!list_is_linked(&produce_part(replica)->to_append))
        list_push_back(&replica->manager->produces->to_append, &produce_part(replica)->to_append);
    replica_manager_schedule(replica->manager);
}

void replica_produce_resume(const struct replica *replica)
{
    if (!list_is_empty(&produce_part(replica)->produced)) want_append(replica);
}

void replica_produce_on_flush(const struct replica *replica)
{
    replica_group_commit_on_flush(replica, produce_part(replica)->produced_count);
    replica_produce_resume(replica);
}

static void enqueue(const struct replica *replica, struct produce_partition *part)
{
    part->buf = buf_ref(part->request->buf);
    list_push_back(&produce_part(replica)->produced, &part->node);
    produce_part(replica)->produced_count++;
    part->replica = replica;
    part->request->queued++;
}

static void count_dequeued(struct replica_produce *request)
{
    if (--request->queued == 0 && request->on_dequeued && !request->manager->is_closing) request->on_dequeued(request);
}

static void dequeue(struct produce_partition *part)
{
    list_remove(&part->node);
    produce_part(part->replica)->produced_count--;
    part->request->manager->produces->grown_bytes -= part->grown_bytes;
    buf_unref(part->buf);
    part->buf = NULL;
    if (part->check) part->check->part = NULL;
    part->check = NULL;
    if (part->failed_schemas) record_check_destroy(part->failed_schemas);
    part->failed_schemas = NULL;
    count_dequeued(part->request);
}

/* Takes the batch that the check made, if it made a new one. A small request can grow a thousandfold that way. So beyond a budget the copy
 * is dropped, and made again when the batch is next in its partition. A refusal could change the order of a producer's batches. */
static void take_checked(struct produce_partition *part, struct batch_check *check)
{
    part->last_offset_delta = check->last_offset_delta;
    if (check->schemas && check->schemas->state != RECORD_CHECK_PASSED) {
        part->failed_schemas = check->schemas;
        check->schemas = NULL;
    }
    if (!check->converted) return;
    struct replica_manager *m = part->request->manager;
    size_t growth = check->converted->size - min_size(check->converted->size, part->records.n);
    if (growth > 0 && part->conversion == CONVERSION_EARLY &&
        m->produces->grown_bytes + growth > replica_budget(m, BUDGET_CONVERTED_BYTES)) {
        part->conversion = CONVERSION_PUT_OFF;
        buf_unref(check->converted);
        return;
    }
    part->grown_bytes = growth;
    m->produces->grown_bytes += growth;
    buf_unref(part->buf);
    part->buf = check->converted;
    part->records = buf_slice(part->buf);
}

static void take_faults(struct produce_partition *part, const struct batch_check *check)
{
    part->error_message = check->verdict.message;
    if (check->lacks_memory) {
        char reason[REPLICA_REASON_MAX];
        (void)snprintf(reason, sizeof reason, BATCH_CHECK_LACKS_MEMORY, check->allowance.memory_bytes >> 20);
        explain_produce(part, reason);
    }
    if (!part->request->arena) return;
    struct record_fault *faults = arena_calloc(part->request->arena, (size_t)check->fault_count, sizeof *faults);
    for (int32_t i = 0; i < check->fault_count; i++) faults[i] = check->faults[i];
    part->faults = faults;
    part->fault_count = check->fault_count;
}

static void end_check(struct produce_partition *part, struct batch_check *check)
{
    const struct replica *replica = part->replica;
    part->check = NULL;
    if (check->verdict.error == KAFKA_NONE) {
        take_checked(part, check);
    } else {
        take_faults(part, check);
        dequeue(part);
        settle_refused(part, check->verdict.error);
    }
    want_append(replica);
}

static void on_checked(struct batch_check *check)
{
    if (check->part)
        end_check(check->part, check);
    else
        buf_unref(check->converted);
}

static void on_check_dropped(struct batch_check *check)
{
    if (check->part) check->part->check = NULL; /* the process ends, and appends nothing any more */
}

static void check_elsewhere(struct produce_partition *part, const struct batch_check *described)
{
    struct batch_check *check = mem_alloc(sizeof *check);
    *check = *described;
    check->part = part;
    check->done = on_checked;
    check->dropped = on_check_dropped;
    part->check = check;
    batch_checker_submit(part->request->manager->produces->checker, check);
}

/* A read-only topic still takes markers, because the promotion of its copy waits for them. */
static enum kafka_error check_link_notes(const struct replica *replica, struct produce_partition *part)
{
    const struct topic_settings *settings = replica->settings;
    char reason[REPLICA_REASON_MAX];
    if (replica_link_state(replica) == LINK_ENDING) return KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (replica_is_linked(replica))
        (void)snprintf(reason, sizeof reason, "This topic is read-only while link %s copies it. Write to the source, or promote the link.",
                       settings->linked->link);
    else if (settings->read_only_for && !part->is_marker)
        (void)snprintf(reason, sizeof reason, "This topic is read-only: link %s moves it to another cluster.", settings->read_only_for);
    else
        return KAFKA_NONE;
    explain_produce(part, reason);
    return KAFKA_POLICY_VIOLATION;
}

/* Whether this replica may take the batch, as far as that is known before the append. If the disks of this broker and of others are full,
 * the reason names only our own, because we know its numbers. */
static enum kafka_error check_place(const struct replica *replica, struct produce_partition *part)
{
    enum kafka_error error = partition_check_produce(&replica->partition, part->request->acks);
    if (error != KAFKA_NONE && error != KAFKA_NOT_ENOUGH_REPLICAS) return error;
    enum kafka_error by_link = replica->settings->linked || replica->settings->read_only_for ? check_link_notes(replica, part) : KAFKA_NONE;
    if (by_link != KAFKA_NONE) return by_link;
    /* Another leader may have appended a marker since the guard was taken. */
    if (part->guard.is_taken && part->guard.leader_epoch != replica->partition.leader_epoch) return KAFKA_NOT_LEADER_OR_FOLLOWER;
    /* A separate registry server must wait, too, or schema.check would refuse the ids that it has just given out. */
    if (replica->settings->is_of_schemas && replica_awaits_schemas_handover(replica->manager)) return KAFKA_NOT_LEADER_OR_FOLLOWER;
    /* The end of a transaction may use the reserved space, because consumers and the cleaner wait for it. */
    if (replica_lacks_space(replica) && !part->is_marker && !part->request->may_use_reserve) {
        explain_produce(part, log_dir_produce_refusal(replica->dir));
        return KAFKA_NOT_ENOUGH_REPLICAS;
    }
    if (error == KAFKA_NONE) return error;
    char reason[REPLICA_REASON_MAX];
    if (replica_explain_full_followers(replica, reason)) explain_produce(part, reason);
    return error;
}

static NOINLINE struct record_check *create_record_check(const struct replica *replica, uint64_t user)
{
    struct replica_manager *m = replica->manager;
    if (!m->produces->schemas)
        m->produces->schemas = schema_cache_create(m->env, m->options.schema_finder, replica_budget(m, BUDGET_SCHEMA_CACHE_BYTES));
    return record_check_create(m->produces->schemas, replica->settings->schema_rules, user);
}

static void begin_check(const struct replica *replica, struct produce_partition *part)
{
    struct batch_check check = describe_check(replica, part);
    /* A restore brings back what was accepted once, maybe before the schemas. */
    if (replica->settings->schema_rules && !part->request->is_restore) check.schemas = create_record_check(replica, part->request->user_id);
    if (!batch_checker_try(replica->manager->produces->checker, &check)) {
        check_elsewhere(part, &check);
        return;
    }
    end_check(part, &check);
    batch_check_deinit(&check);
}

static void admit(const struct replica *replica, struct produce_partition *part)
{
    enqueue(replica, part);
    if (part->is_marker) /* no setting of the topic may refuse or compress it */
        want_append(replica);
    else
        begin_check(replica, part);
}

static void take_produce(struct replica_manager *m, struct produce_partition *part)
{
    const struct replica *replica = replica_find(m, part->topic_id, part->partition);
    m->counters.produce_batches++;
    read_producer(part);
    enum kafka_error error = replica ? check_place(replica, part) : replica_absent_error(m, part->topic_id, part->partition);
    if (error == KAFKA_NONE && part->refusal == KAFKA_NOT_ENOUGH_REPLICAS && part->guard.needs_verification)
        explain_produce(part, "No coordinator could confirm that the partition belongs to the transaction. Send the batch again.");
    if (error == KAFKA_NONE) error = part->refusal;
    if (error == KAFKA_NONE && part->request->postponement) {
        explain_produce(part, part->request->postponement);
        error = KAFKA_NOT_ENOUGH_REPLICAS;
    }
    if (replica && error == KAFKA_NONE)
        admit(replica, part);
    else
        settle_postponed(part, error);
}

static void on_produce_timeout(struct env_timer *timer, int64_t now_us)
{
    struct replica_produce *request = CONTAINER_OF(timer, struct replica_produce, timer);
    for (size_t i = 0; i < request->partition_count; i++) {
        struct produce_partition *part = &request->partitions[i];
        if (!part->replica) continue;
        if (list_is_linked(&part->node)) { /* the batch is still in the queue for the append */
            env_timer_set(request->manager->env, timer, now_us + TIMEOUT_AGAIN_US);
            return;
        }
        purgatory_cancel(&part->waiter);
        settle_uncommitted(part, KAFKA_REQUEST_TIMED_OUT);
    }
}

/* As in Kafka, the timeout limits the wait for the ISR, which begins after the append. */
static void start_produce_timeout(struct replica_produce *request, int64_t now_us)
{
    if (heap_is_linked(&request->timer.node)) return;
    int64_t timeout_ms = max_i64(request->timeout_ms, request->acks == 1 ? ACKS_ONE_TIMEOUT_MIN_MS : 0);
    env_timer_set(request->manager->env, &request->timer, saturating_add_i64(now_us, timeout_ms * 1000 + 1));
}

static void begin_produce(struct replica_manager *m, struct replica_produce *request)
{
    request->manager = m;
    env_timer_init(&request->timer, on_produce_timeout);
    list_node_init(&request->node);
    list_push_back(&m->produces->waiting, &request->node);
    request->pending = request->partition_count + 1; /* + 1 for this call, so that the request cannot end before it */
    request->queued = 1;
    for (size_t i = 0; i < request->partition_count; i++) {
        struct produce_partition *part = &request->partitions[i];
        part->request = request;
        part->replica = NULL;
        part->error = KAFKA_NONE;
        part->error_message = NULL;
        part->faults = NULL;
        part->fault_count = 0;
        part->base_offset = part->append_time_ms = part->log_start_offset = -1;
        part->leader_id = part->leader_epoch = -1;
        part->producer_id = -1;
        part->is_marker = false;
        part->buf = NULL;
        part->check = NULL;
        part->failed_schemas = NULL;
        part->conversion = CONVERSION_EARLY;
        part->grown_bytes = 0;
        list_node_init(&part->node);
        list_node_init(&part->waiter.node);
    }
}

void replica_manager_produce(struct replica_manager *m, struct replica_produce *request)
{
    ASSERT(request->acks >= -1 && request->acks <= 1);
    ASSERT(!m->is_closing);
    begin_produce(m, request);
    for (size_t i = 0; i < request->partition_count; i++) take_produce(m, &request->partitions[i]);
    count_dequeued(request);
    struct produce_partition none = {.request = request};
    settle_produce(&none);
}

/* ---- the append ---- */

static enum kafka_error error_of(enum plog_verdict verdict, enum err err)
{
    switch (verdict) {
    case PLOG_APPENDED:
    case PLOG_DUPLICATE: return KAFKA_NONE;
    case PLOG_OUT_OF_ORDER: return KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER;
    case PLOG_OLD_PRODUCER_EPOCH: return KAFKA_INVALID_PRODUCER_EPOCH;
    case PLOG_OLD_COORDINATOR: return KAFKA_TRANSACTION_COORDINATOR_FENCED;
    case PLOG_BAD_TXN_STATE: return KAFKA_INVALID_TXN_STATE;
    case PLOG_TOO_LARGE: return KAFKA_RECORD_LIST_TOO_LARGE;
    case PLOG_MISPLACED: return KAFKA_OFFSET_OUT_OF_RANGE;
    case PLOG_FAILED:
        if (err == ERR_OK) return KAFKA_UNKNOWN_SERVER_ERROR;
        return err == ERR_NO_SPACE ? KAFKA_NOT_ENOUGH_REPLICAS : KAFKA_KAFKA_STORAGE_ERROR;
    }
    UNREACHABLE();
}

/* The batch is not in the log. The error is NOT_ENOUGH_REPLICAS, because producers then send the batch again with the same sequence number.
 * After KAFKA_STORAGE_ERROR, librdkafka takes a new epoch and also repeats batches that other leaders have acknowledged. */
static void explain_full_disk(const struct replica *replica, struct produce_partition *part)
{
    char reason[REPLICA_REASON_MAX];
    (void)snprintf(reason, sizeof reason,
                   "Node %d has not taken these records: the file system of its log directory %s is full. Free space there, or lower "
                   "retention (retention.bytes, retention.ms).",
                   replica->manager->options.node_id, log_dir_entry_name(replica->dir));
    explain_produce(part, reason);
}

static void acknowledge(const struct replica *replica, struct produce_partition *part, const struct plog_batch *batch, enum err err,
                        int64_t now_us)
{
    enum kafka_error error = error_of(batch->verdict, err);
    /* Producers take these for fatal, and a newer leader may judge otherwise: it may have the missing batches, or have had the marker
     * before the producer's next transaction began. */
    bool depends_on_history = batch->verdict == PLOG_OUT_OF_ORDER || batch->verdict == PLOG_BAD_TXN_STATE;
    if (depends_on_history && replica_may_be_replaced(replica)) error = KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (batch->verdict == PLOG_FAILED) {
        if (err == ERR_NO_SPACE) explain_full_disk(replica, part);
        settle_postponed(part, error);
        return;
    }
    if (error != KAFKA_NONE) {
        settle_refused(part, error);
        return;
    }
    bool has_records = batch->size > RECORD_BATCH_HEADER;
    if (batch->verdict == PLOG_APPENDED && has_records) replica_count_appended(replica, part->last_offset_delta + 1, (int64_t)batch->size);
    part->base_offset = batch->base_offset;
    part->append_time_ms = batch->append_time_ms;
    part->log_start_offset = replica_first_offset(replica);
    part->waiter.required_offset = batch->base_offset + part->last_offset_delta + 1;
    part->waiter.is_local = part->request->acks == 1;
    int64_t ack_end = part->waiter.is_local ? partition_local_ack_end(&replica->partition) : replica->partition.high_watermark;
    part->waiter.precedes_flush =
        part->waiter.is_local && replica_unflushed_admit(replica, part->waiter.required_offset, (int64_t)batch->size);
    bool is_done = part->waiter.required_offset <= ack_end || part->waiter.precedes_flush;
    bool needs_leader_acks =
        part->waiter.is_local && replica->partition.replica_count > 1; /* the partition must see that they are in use */
    if (part->request->acks == 0 || (is_done && !needs_leader_acks)) {
        settle_produce(part);
        return;
    }
    if (!is_done && (!part->waiter.is_local || needs_leader_acks)) start_produce_timeout(part->request, now_us);
    part->waiter.leader_epoch = replica->partition.leader_epoch;
    struct partition_event event = {.type = PARTITION_WAITING, .now_us = now_us, .waiting = &part->waiter};
    replica_feed(replica, &event);
}

static enum kafka_error check_append(const struct replica *replica, struct produce_partition *part)
{
    enum kafka_error error = check_place(replica, part);
    if (error != KAFKA_NONE) return error;
    /* This replica was a follower before, and its truncation has not ended. */
    if (plog_is_busy(replica->log)) return KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (replica_owes_marker(replica)) return KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (part->producer_id >= 0 && replica_awaits_producers(replica)) {
        explain_produce(part, "The leader is repairing a corrupt segment, and cannot recognize retries until then. Send the batch again.");
        return KAFKA_NOT_ENOUGH_REPLICAS;
    }
    bool is_beginning = part->producer_id >= 0 && !plog_knows_producer(replica->log, part->producer_id);
    if (!is_beginning) return KAFKA_NONE;
    if (follows_refused_batch(part)) return KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER;
    if (replica_producers_admit(replica->manager, part->request->user_id)) return KAFKA_NONE;
    explain_produce(part, NO_ROOM_FOR_PRODUCERS);
    return KAFKA_NOT_ENOUGH_REPLICAS;
}

/* The first batch in the queue, or NULL if its check has not ended. */
static struct produce_partition *next_checked(const struct replica *replica)
{
    LIST_FOR_EACH (&produce_part(replica)->produced, node) {
        struct produce_partition *part = CONTAINER_OF(node, struct produce_partition, node);
        return part->check || part->conversion == CONVERSION_PUT_OFF ? NULL : part;
    }
    return NULL;
}

static struct producer_origin origin_of_produced(const struct produce_partition *part)
{
    return (struct producer_origin){.is_coordinator = part->request->is_from_coordinator,
                                    .is_v2 = part->request->transaction_version >= 2,
                                    .is_guarded = part->guard.is_taken,
                                    .guarded_end = part->guard.log_end};
}

static bool is_in_log_already(const struct replica *replica, const struct produce_partition *part)
{
    const struct producer_batch *original = NULL;
    struct producer_event event = {.producer_id = part->producer_id,
                                   .producer_epoch = part->producer_epoch,
                                   .first_sequence = part->sequence,
                                   .offset_delta = part->last_offset_delta};
    return part->producer_id >= 0 && producer_state_check(plog_producers(replica->log), &event, &original) == PRODUCER_DUPLICATE &&
           !MUTANT("schema_check_refuses_retry");
}

static void explain_failed_schemas(struct produce_partition *part)
{
    const struct record_check *check = part->failed_schemas;
    struct replica_manager *m = part->request->manager;
    struct arena *arena = part->request->arena;
    log_line_limited(env_logger(m->env), &m->produces->schema_refusals, env_now_us(m->env), "batches that schema checks refused", "schemas",
                     "%s%s%s", check->message, check->hidden_reason ? " The reason: " : "",
                     check->hidden_reason ? check->hidden_reason : "");
    if (!arena) return;
    struct record_fault *faults = arena_calloc(arena, (size_t)check->fault_count, sizeof *faults);
    for (int32_t i = 0; i < check->fault_count; i++) {
        faults[i] = check->faults[i];
        faults[i].message = arena_text(arena, slice_str(faults[i].message));
    }
    part->error_message = arena_text(arena, slice_str(check->message));
    part->faults = faults;
    part->fault_count = check->fault_count;
}

/* broker/registry/check/DESIGN.md says why this waits until the batch is the first in the queue. */
static NOINLINE void refuse_by_schemas(struct produce_partition *part)
{
    struct replica_counters *counters = &part->request->manager->counters;
    bool is_final = part->failed_schemas->state == RECORD_CHECK_REFUSED;
    counters->schema_refused_records += is_final ? (uint64_t)part->last_offset_delta + 1 : 0;
    counters->schema_postponed_batches += !is_final;
    explain_failed_schemas(part);
    dequeue(part);
    if (is_final)
        settle_refused(part, KAFKA_INVALID_RECORD);
    else
        (MUTANT("schema_wait_leaves_no_gap") ? settle_refused : settle_postponed)(part, KAFKA_NOT_ENOUGH_REPLICAS);
}

/* Takes up to APPEND_BATCHES_MAX batches from the queue. Refuses those that may no longer be appended. */
static size_t collect_produce(const struct replica *replica, struct produce_partition **parts, struct plog_batch *batches)
{
    struct produce_partition *part = NULL;
    size_t count = 0;
    while (count < APPEND_BATCHES_MAX && (part = next_checked(replica)) != NULL) {
        if (part->failed_schemas && count > 0) break; /* the log must have the earlier ones first */
        enum kafka_error error = check_append(replica, part);
        if (error != KAFKA_NONE) {
            dequeue(part);
            settle_postponed(part, error);
            continue;
        }
        if (part->failed_schemas && !is_in_log_already(replica, part)) {
            refuse_by_schemas(part);
            continue;
        }
        parts[count] = part;
        batches[count++] = (struct plog_batch){.buf = buf_ref(part->buf),
                                               .at = (size_t)(part->records.p - part->buf->data),
                                               .size = part->records.n,
                                               .origin = origin_of_produced(part),
                                               .condition = part->request->condition,
                                               .skips_flush = part->request->acks != -1,
                                               .is_restored = part->request->is_restore};
        dequeue(part);
    }
    return count;
}

static void append_some(const struct replica *replica, int64_t now_us)
{
    struct produce_partition *parts[APPEND_BATCHES_MAX] NOT_ZEROED;
    struct plog_batch batches[APPEND_BATCHES_MAX] NOT_ZEROED;
    size_t count = collect_produce(replica, parts, batches);
    if (count == 0) return;
    enum err err = plog_append_leader(replica_use_log(replica), batches, count, replica->partition.leader_epoch);
    replica_group_commit_on_append(replica, (uint32_t)count);
    if (plog_end(replica->log) > replica->partition.log_end) replica_feed_log(replica, PARTITION_APPENDED, plog_end(replica->log));
    for (size_t i = 0; i < count; i++) {
        buf_unref(batches[i].buf);
        acknowledge(replica, parts[i], &batches[i], err, now_us);
    }
    if (err != ERR_OK) disk_log_on_error(replica->disk, "an append", err);
}

static void on_appends_resumed(struct env_timer *timer, int64_t)
{
    replica_manager_schedule(CONTAINER_OF(timer, struct produce_queue, resume)->manager);
}

/* replica_produce_resume() is called when this ends. */
static bool must_hold_appends(const struct replica *replica)
{
    return plog_is_frozen(replica->log) || plog_is_writing(replica->log) ||
           replica_group_commit_waits(replica, produce_part(replica)->produced_count, replica_produce_resume);
}

static void convert_put_off(const struct replica *replica)
{
    struct list_node *first = list_first(&produce_part(replica)->produced);
    struct produce_partition *part = first ? CONTAINER_OF(first, struct produce_partition, node) : NULL;
    if (!part || part->conversion != CONVERSION_PUT_OFF || must_hold_appends(replica)) return;
    part->conversion = CONVERSION_DUE;
    begin_check(replica, part);
}

void replica_produce_append(struct replica_manager *m, int64_t now_us)
{
    struct produce_queue *queue = m->produces;
    if (list_is_empty(&queue->to_append) || heap_is_linked(&queue->resume.node)) return;
    int64_t end_ns = env_clock_ns(m->env) + APPENDS_NS;
    bool is_first = true;
    for (struct list_node *node; (node = list_first(&queue->to_append)); is_first = false) {
        bool has_time = is_first || env_clock_ns(m->env) < end_ns;
        if (!has_time || !disks_may_append(m->disks)) {
            queue->manager = m;
            env_timer_set(m->env, &queue->resume, now_us + (has_time ? DESCRIPTORS_AGAIN_US : 1));
            return;
        }
        const struct replica *replica = CONTAINER_OF(node, struct replica, parts.produce.to_append);
        list_remove(node);
        queue->is_appending = true;
        if (!must_hold_appends(replica)) append_some(replica, now_us);
        convert_put_off(replica);
        queue->is_appending = false;
        if (next_checked(replica) && !must_hold_appends(replica) && !list_is_linked(node)) list_push_front(&queue->to_append, node);
    }
}

void replica_refuse_queued(const struct replica *replica, enum kafka_error error)
{
    LIST_FOR_EACH (&produce_part(replica)->produced, node) {
        struct produce_partition *part = CONTAINER_OF(node, struct produce_partition, node);
        dequeue(part);
        settle_postponed(part, error);
    }
    if (list_is_linked(&produce_part(replica)->to_append)) list_remove(&produce_part(replica)->to_append);
    replica_group_commit_forget(replica);
}

/* ---- all of them ---- */

void replica_produce_answer(struct replica_manager *m, int64_t now_us)
{
    struct list_node *node = NULL;
    while ((node = list_pop_front(&m->produces->answered)) != NULL) {
        struct replica_produce *request = CONTAINER_OF(node, struct replica_produce, node);
        request->done(request, now_us);
    }
}

struct produce_queue *produce_queue_create(const struct replica_manager *m)
{
    struct env *env = m->env;
    struct produce_queue *queue = mem_alloc(sizeof *queue);
    queue->checker = batch_checker_create(env, (struct check_memory){replica_budget(m, BUDGET_BATCH_CHECK_BYTES),
                                                                     (uint32_t)max_i64(m->options.share.count, 1), m->options.long_checks});
    env_timer_init(&queue->resume, on_appends_resumed);
    list_init(&queue->to_append);
    list_init(&queue->waiting);
    list_init(&queue->answered);
    doubts_init(&queue->doubts, settle_waiter);
    producer_gaps_init(&queue->gaps, env_random64(env));
    return queue;
}

void produce_queue_destroy(struct produce_queue *queue, struct env *env)
{
    struct list_node *node = NULL;
    while ((node = list_pop_front(&queue->waiting)) != NULL) env_timer_clear(env, &CONTAINER_OF(node, struct replica_produce, node)->timer);
    while (list_pop_front(&queue->answered) != NULL) continue;
    env_timer_clear(env, &queue->resume);
    doubts_deinit(&queue->doubts, env);
    batch_checker_destroy(queue->checker);
    schema_cache_destroy(queue->schemas);
    producer_gaps_deinit(&queue->gaps);
    mem_free(queue);
}

void replica_produce_init(const struct replica *replica) { list_init(&produce_part(replica)->produced); }
