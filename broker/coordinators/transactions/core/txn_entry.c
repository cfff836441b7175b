/* One transactional id: whose turn it is, what is written, and what follows when that is committed. See txn_internal.h. */
#include "broker/coordinators/transactions/core/txn_internal.h"

#include "common/array.h"
#include "common/mem.h"
#include "common/mutant.h"

#define REFUSED_PAUSE_MS 100
#define DRAFT_BYTES_MAX  (1 << 20) /* each further request of a draft copies the partitions */
/* Records in one millisecond. A single replica without flushes commits within the turn, so a long queue would never let the loop go on. */
#define BURST_MAX 64

/* ---- life ---- */

static size_t txn_entry_bytes(const struct txn_entry *entry)
{
    return sizeof *entry + sizeof(struct map_entry) + entry->id.n + (entry->record ? entry->record->size : 0) +
           entry->value.partition_count * sizeof *entry->value.partitions;
}

static void set_txn_value(struct txn_shard *shard, struct txn_entry *entry, struct txn_value value, struct buf *record)
{
    entry->value = value;
    entry->record = value.partition_count > 0 ? buf_ref(record) : NULL;
    pool_set(shard->config.pool, &entry->memory, txn_entry_bytes(entry));
    shard->counts[value.state]++;
}

static void drop_txn_value(struct txn_shard *shard, struct txn_entry *entry)
{
    shard->counts[entry->value.state]--;
    mem_free(entry->value.partitions);
    buf_unref(entry->record);
}

struct txn_entry *txn_entry_obtain(struct txn_shard *shard, struct slice id)
{
    struct txn_entry *entry = map_get(&shard->entries, id);
    if (entry) return entry;
    entry = mem_alloc(sizeof *entry + id.n);
    memcpy(entry->id_bytes, id.p, id.n);
    entry->id = slice_make(entry->id_bytes, id.n);
    entry->resume_ms = INT64_MIN;
    list_init(&entry->requests);
    set_txn_value(shard, entry, TXN_NO_VALUE, NULL);
    map_put(&shard->entries, entry->id, entry);
    return entry;
}

static void drop_txn_append(struct txn_shard *shard, struct txn_entry *entry)
{
    struct txn_append *append = entry->append;
    map_remove(&shard->appends, MAP_KEY(&append->token));
    buf_unref(append->key);
    for (size_t i = 0; i < append->count; i++) buf_unref(append->values[i]);
    mem_free(append);
    entry->append = NULL;
}

static void unschedule_txn_entry(struct txn_shard *shard, struct txn_entry *entry)
{
    if (heap_is_linked(&entry->timer)) heap_remove(&shard->timers, &entry->timer);
    if (list_is_linked(&entry->starved)) list_remove(&entry->starved);
}

void txn_entry_destroy(struct txn_shard *shard, struct txn_entry *entry)
{
    ASSERT(list_is_empty(&entry->requests));
    if (entry->append) drop_txn_append(shard, entry);
    unschedule_txn_entry(shard, entry);
    drop_txn_value(shard, entry);
    pool_release(shard->config.pool, &entry->memory);
    map_remove(&shard->entries, entry->id);
    mem_free(entry);
}

bool txn_entry_replay(struct txn_shard *shard, struct txn_entry *entry, struct buf *record)
{
    struct txn_value value;
    if (!txn_record_parse_value(record ? buf_slice(record) : SLICE_NULL, &value)) return false;
    drop_txn_value(shard, entry);
    set_txn_value(shard, entry, value, record);
    return true;
}

void txn_request_finish(struct txn_shard *shard, struct txn_request *request, enum kafka_error error)
{
    if (request->entry) {
        list_remove(&request->node);
        list_remove(&request->by_age);
        shard->request_count--;
        request->entry = NULL;
    }
    request->error = error;
    if (error) request->granted = TXN_NO_PRODUCER;
    list_push_back(&shard->actions->completed, &request->node);
}

/* ---- the next append ---- */

/* The states that the next append will hold. */
struct txn_draft {
    struct txn_entry *entry;
    struct txn_value values[2];
    size_t count;
    enum txn_cause cause;
    struct arena arena;
};

static const struct txn_value *drafted_value(const struct txn_draft *draft)
{
    return draft->count > 0 ? &draft->values[draft->count - 1] : &draft->entry->value;
}

/* Returns false if the state has to wait for the next append. Anything may follow a completion, and more partitions may follow partitions:
 * both save a client one round of replication. */
static bool draft_txn_value(struct txn_shard *shard, struct txn_draft *draft, struct txn_value value)
{
    const struct txn_value *before = drafted_value(draft);
    txn_check_transition(before, &value);
    if (draft->count > 0 && before->state != TXN_COMPLETE_COMMIT && before->state != TXN_COMPLETE_ABORT) {
        if (before->state != TXN_ONGOING || value.state != TXN_ONGOING) return false;
        draft->count--;
    }
    if (value.producer.id == shard->spare_producer_id || value.next_producer_id == shard->spare_producer_id) shard->spare_producer_id = -1;
    value.updated_ms = shard->event->wall_ms;
    ASSERT(draft->count < ARRAY_COUNT(draft->values));
    draft->values[draft->count++] = value;
    return true;
}

static bool is_txn_ending(const struct txn_draft *draft)
{
    const struct txn_value *now = &draft->entry->value;
    return draft->count == 1 && (txn_is_prepared(now->state) || (now->state == TXN_ONGOING && txn_is_prepared(draft->values[0].state)));
}

static void append_txn_draft(struct txn_shard *shard, const struct txn_draft *draft)
{
    struct txn_append *append = mem_alloc(sizeof *append);
    *append = (struct txn_append){.token = ++shard->last_token,
                                  .entry = draft->entry,
                                  .key = txn_record_key(draft->entry->id),
                                  .count = draft->count,
                                  .cause = draft->cause,
                                  .is_ending = is_txn_ending(draft)};
    for (size_t i = 0; i < draft->count; i++) append->values[i] = txn_record_value(&draft->values[i], shard->event->is_flexible);
    draft->entry->append = append;
    map_put(&shard->appends, MAP_KEY(&append->token), append);
    list_push_back(&shard->actions->appends, &append->node);
}

static int64_t txn_times_out_at(const struct txn_entry *entry)
{
    return entry->value.state == TXN_ONGOING && !MUTANT("txn_no_timeout") ? entry->opened_ms + entry->value.timeout_ms : INT64_MAX;
}

/* What the coordinator does of its own accord. Returns false if that needs a producer id first. */
static bool draft_txn_duty(struct txn_shard *shard, struct txn_draft *draft)
{
    struct txn_value value = draft->entry->value;
    if (draft->entry->is_marked) {
        txn_complete(&value);
        return draft_txn_value(shard, draft, value);
    }
    if (shard->event->now_ms < txn_times_out_at(draft->entry)) return true;
    draft->cause = TXN_BY_TIMEOUT;
    return txn_force_abort(shard, &value) == TXN_WRITE && draft_txn_value(shard, draft, value);
}

/* The same for the requests. */
static bool draft_txn_requests(struct txn_shard *shard, struct txn_draft *draft)
{
    LIST_FOR_EACH (&draft->entry->requests, node) {
        struct txn_request *request = CONTAINER_OF(node, struct txn_request, node);
        struct txn_value value = *drafted_value(draft);
        if (txn_is_prepared(value.state) || draft->arena.used > DRAFT_BYTES_MAX) break;
        struct arena_mark mark = arena_mark(&draft->arena);
        enum txn_verdict verdict = txn_judge(shard, request, &value, &draft->arena);
        if (verdict == TXN_NEEDS_ID) return false;
        if (verdict == TXN_ANSWER)
            arena_rewind(&draft->arena, mark);
        else if (!draft_txn_value(shard, draft, value))
            break;
        draft->cause = request->type == TXN_INIT ? TXN_BY_FENCE : request->type == TXN_COMMIT ? TXN_BY_COMMIT : TXN_BY_ABORT;
        /* An answer that waits for an append needs no lease: the append of a replaced coordinator is never committed. */
        if (draft->count > 0)
            request->is_written = verdict != TXN_WRITE_FIRST;
        else
            txn_request_finish(shard, request, shard->event->is_sure || MUTANT("txn_no_lease") ? request->error : KAFKA_NOT_COORDINATOR);
        if (request->is_written && MUTANT("txn_answer_before_commit")) txn_request_finish(shard, request, request->error);
    }
    return true;
}

/* The answers of a connection leave in order. If brokers waited for the markers of a partition that is down, a few of its producers would
 * hold up the verifications of all other producers. */
static void limit_wait_for_markers(struct txn_shard *shard, struct txn_entry *entry)
{
    int64_t slow_ms = entry->touched_ms + TXN_MARKERS_SLOW_MS;
    if (shard->event->now_ms < slow_ms) {
        heap_insert(&shard->timers, &entry->timer, slow_ms);
        return;
    }
    LIST_FOR_EACH (&entry->requests, node) {
        struct txn_request *request = CONTAINER_OF(node, struct txn_request, node);
        if (request->is_of_broker) txn_request_finish(shard, request, KAFKA_CONCURRENT_TRANSACTIONS);
    }
}

void txn_entry_advance(struct txn_shard *shard, struct txn_entry *entry)
{
    unschedule_txn_entry(shard, entry);
    if (entry->append) return;
    if (shard->event->now_ms < entry->resume_ms) {
        heap_insert(&shard->timers, &entry->timer, entry->resume_ms);
        return;
    }
    struct txn_draft draft = {.entry = entry};
    arena_init(&draft.arena, SIZE_MAX);
    bool is_starved = !draft_txn_duty(shard, &draft) || !draft_txn_requests(shard, &draft);
    if (draft.count > 0)
        append_txn_draft(shard, &draft);
    else if (is_starved)
        list_push_back(&shard->starved, &entry->starved);
    else if (entry->value.state == TXN_ONGOING)
        heap_insert(&shard->timers, &entry->timer, txn_times_out_at(entry));
    else if (txn_is_prepared(entry->value.state))
        limit_wait_for_markers(shard, entry);
    else if (entry->value.state == TXN_DEAD)
        txn_entry_destroy(shard, entry);
    arena_deinit(&draft.arena);
}

void txn_entry_expire(struct txn_shard *shard, struct txn_entry *entry)
{
    const struct txn_draft draft = {.entry = entry, .values = {TXN_NO_VALUE}, .count = 1};
    txn_check_transition(&entry->value, &draft.values[0]);
    append_txn_draft(shard, &draft);
}

/* ---- its outcome ---- */

static void commit_txn_append(struct txn_shard *shard, struct txn_entry *entry)
{
    const struct txn_append *append = entry->append;
    int64_t now_ms = shard->event->now_ms;
    if (entry->value.state != TXN_ONGOING) entry->opened_ms = now_ms;
    for (size_t i = 0; i < append->count; i++) {
        bool is_sound = txn_entry_replay(shard, entry, append->values[i]);
        ASSERT(is_sound);
    }
    if (entry->touched_ms != now_ms) entry->burst = 0;
    if (++entry->burst >= BURST_MAX) entry->resume_ms = now_ms + 1;
    entry->touched_ms = now_ms;
    entry->is_loaded = entry->is_marked = false;
    entry->cause = append->cause;
    if (txn_is_prepared(entry->value.state) && entry->ended_count < 2) entry->ended_count++;
    /* Only now may markers leave: every later coordinator will find the same decision (T-SM). */
    if (txn_is_prepared(entry->value.state)) list_push_back(&shard->actions->decided, &entry->decided);
}

void txn_entry_appended(struct txn_shard *shard, struct txn_entry *entry, bool is_committed)
{
    if (is_committed || MUTANT("txn_markers_before_decision"))
        commit_txn_append(shard, entry);
    else
        entry->resume_ms = shard->event->now_ms + REFUSED_PAUSE_MS;
    drop_txn_append(shard, entry);
    LIST_FOR_EACH (&entry->requests, node) {
        struct txn_request *request = CONTAINER_OF(node, struct txn_request, node);
        if (!request->is_written) break;
        txn_request_finish(shard, request, is_committed ? request->error : KAFKA_COORDINATOR_NOT_AVAILABLE);
    }
    txn_entry_advance(shard, entry);
}
