/* The way of a consumer group's records to the log. See consumer_steps.h.
 *
 * A record takes effect when it is queued, so the next heartbeat need not wait for the log. A unit is a run of records that only make
 * sense together. No member acts on a state that the next coordinator will not know:
 *
 *  1. Each answer stands in the queue behind all records that were written before it, and leaves when they are committed.
 *
 *  2. One batch of a group is on its way at a time. So the log cannot refuse a batch and take a later one that builds on it.
 *
 *  3. A batch ends where a unit does. So the log always has a state in which the group has been.
 *
 *  4. If the log refuses a batch, each key in the queue gets its committed value back, and each answer there becomes an error. */
#include "broker/coordinators/groups/core/consumer/consumer_steps.h"

#include "common/assert.h"
#include "common/mem.h"
#include "common/mutant.h"

#define CONSUMER_BATCH_BYTES     ((size_t)128 << 10) /* only a single unit makes a larger batch */
#define CONSUMER_QUEUE_BYTES_MAX ((size_t)16 << 20)  /* then requests are turned away until the log has caught up */

/* A record or an answer. */
struct queued {
    struct list_node node;
    struct group_record record; /* owned */
    struct group_request *request;
    bool ends_unit;
};

static struct queued *queued_of(struct list_node *node) { return CONTAINER_OF(node, struct queued, node); }
static size_t queued_heap_bytes(const struct queued *item) { return sizeof *item + item->record.key.n + item->record.value.n; }

static void push_queued(struct consumer_group *consumer, struct queued content)
{
    struct queued *item = mem_alloc(sizeof *item);
    *item = content;
    consumer->queue_bytes += queued_heap_bytes(item);
    list_push_back(&consumer->queue, &item->node);
}

static void destroy_queued(struct consumer_group *consumer, struct queued *item)
{
    list_remove(&item->node);
    consumer->queue_bytes -= queued_heap_bytes(item);
    text_free(item->record.key);
    text_free(item->record.value);
    mem_free(item);
}

static struct group_record_key parse_own_key(struct slice bytes)
{
    struct group_record_key key;
    enum err err = group_record_parse_key(bytes, &key);
    ASSERT(err == ERR_OK);
    return key;
}

static void apply_own_record(struct group_shard *shard, struct group *group, struct slice key_bytes, struct slice value)
{
    struct group_record_key key = parse_own_key(key_bytes);
    bool is_sound = key.type != GROUP_RECORD_CONSUMER || consumer_apply(shard, group, &key, value);
    ASSERT(is_sound);
}

/* ---- what is committed ---- */

static size_t logged_heap_bytes(const struct logged_record *logged)
{
    return sizeof *logged + sizeof(struct map_entry) + logged->key.n + logged->value.n;
}

static void forget_logged_record(struct consumer_group *consumer, struct logged_record *logged)
{
    map_remove(&consumer->logged, logged->key);
    consumer->bytes -= logged_heap_bytes(logged);
    text_free(logged->key);
    text_free(logged->value);
    mem_free(logged);
}

/* The record lies behind the beginning of a snapshot that runs, so that need not repeat it. */
static void keep_logged_record(const struct group_shard *shard, struct consumer_group *consumer, const struct group_record *record)
{
    struct logged_record *logged = map_get(&consumer->logged, record->key);
    if (logged) forget_logged_record(consumer, logged);
    if (slice_is_null(record->value)) return;
    logged = mem_alloc(sizeof *logged);
    *logged = (struct logged_record){text_copy(record->key), text_copy(record->value), shard->snapshot.serial};
    consumer->bytes += logged_heap_bytes(logged);
    map_put(&consumer->logged, logged->key, logged);
}

bool consumer_replay(const struct group_type *type, struct group_shard *shard, const struct group_record_key *key,
                     const struct group_record *record)
{
    struct group *group = group_get_or_create(shard, key->group);
    if (group->consumer && group->type != type) { /* a group that had this name before, or has it now */
        if (slice_is_null(record->value)) return true;
        consumer_destroy(shard, group);
    }
    if (!group->consumer) consumer_create(shard, group, (const struct consumer_type *)type);
    bool is_sound = consumer_apply(shard, group, key, record->value);
    if (is_sound) keep_logged_record(shard, group->consumer, record);
    if (map_count(&group->consumer->logged) > 0) {
        group->is_committed = true;
        classic_forget_record(shard, group);
    } else
        consumer_destroy(shard, group);
    group_drop_if_void(shard, group);
    return is_sound;
}

const struct map *consumer_snapshot_records(const struct group *group) { return &group->consumer->logged; }

void consumer_forget_log(struct consumer_group *consumer)
{
    MAP_FOR_EACH (&consumer->logged, struct logged_record, logged) forget_logged_record(consumer, logged);
    LIST_FOR_EACH (&consumer->queue, node) {
        ASSERT(!queued_of(node)->request);
        destroy_queued(consumer, queued_of(node));
    }
}

/* ---- writing ---- */

void consumer_queue_record(struct group *group, struct slice key, struct slice value)
{
    ASSERT(!group->is_deleting && !group->consumer->is_downgrading);
    push_queued(group->consumer, (struct queued){.record = {text_copy(key), text_copy(value)}});
}

void consumer_write(struct group_shard *shard, struct group *group, enum consumer_record kind, struct slice name, struct slice value)
{
    LOCAL_WRITER(key, 128);
    group_record_write_consumer_key(&key, group->consumer->kind, kind, group->id, name);
    consumer_queue_record(group, writer_slice(&key), value);
    apply_own_record(shard, group, writer_slice(&key), value);
}

void consumer_end_unit(struct group *group)
{
    struct list_node *last = list_last(&group->consumer->queue);
    if (last) queued_of(last)->ends_unit = true;
}

/* The number of records in the whole units that fit into a batch; at least one unit. */
static size_t count_batch_records(const struct consumer_group *consumer)
{
    size_t count = 0, whole = 0, bytes = 0;
    LIST_FOR_EACH (&consumer->queue, node) {
        const struct queued *item = queued_of(node);
        count += !item->request;
        bytes += item->record.key.n + item->record.value.n;
        if (whole > 0 && bytes > CONSUMER_BATCH_BYTES) break;
        if (item->ends_unit) whole = count;
    }
    return whole;
}

void consumer_flush(struct group_shard *shard, struct group *group)
{
    struct consumer_group *consumer = group->consumer;
    consumer_end_unit(group);
    group_account(shard, group);
    if (consumer->batch || list_is_empty(&consumer->queue)) return;
    size_t count = count_batch_records(consumer);
    consumer->batch = batch_create(group, BATCH_CONSUMER);
    LIST_FOR_EACH (&consumer->queue, node) {
        const struct queued *item = queued_of(node);
        if (consumer->batch->append.count == count) break;
        if (!item->request) batch_add_record(consumer->batch, item->record.key, item->record.value);
    }
    batch_submit(shard, consumer->batch, NULL);
}

/* ---- answers ---- */

void consumer_answer(struct group_shard *shard, struct group *group, struct group_request *request, enum kafka_error error)
{
    if (error != KAFKA_NONE) group_request_fail(request, error);
    consumer_end_unit(group);
    if (list_is_empty(&group->consumer->queue) || MUTANT("consumer_answers_early"))
        request_complete(shard, request);
    else
        push_queued(group->consumer, (struct queued){.request = request});
    consumer_flush(shard, group);
}

static void fail_queued_answer(struct group_shard *shard, struct consumer_group *consumer, struct queued *item, enum kafka_error error)
{
    group_request_clear_answer(item->request);
    request_fail(shard, item->request, error);
    destroy_queued(consumer, item);
}

void consumer_fail_answers(struct group_shard *shard, struct group *group, enum kafka_error error)
{
    LIST_FOR_EACH (&group->consumer->queue, node)
        if (queued_of(node)->request) fail_queued_answer(shard, group->consumer, queued_of(node), error);
    group_account(shard, group);
}

bool consumer_defers(struct group_shard *shard, struct group *group, struct group_request *request)
{
    const struct consumer_group *consumer = group->consumer;
    bool is_stuck = (consumer->batch && consumer->batch->is_given_up) || consumer->queue_bytes > CONSUMER_QUEUE_BYTES_MAX;
    if (request->is_unsure || is_stuck || shard->now_ms < consumer->resume_ms)
        request_fail(shard, request, KAFKA_COORDINATOR_NOT_AVAILABLE);
    else if (consumer->is_downgrading)
        request_waits_for_batch(shard, consumer->batch, request);
    else
        return request_waits(shard, group, request);
    return true;
}

/* The log may still refuse that the last member has gone. */
bool consumer_defers_delete(struct group_shard *shard, struct group *group, struct group_request *request)
{
    if (group->consumer->batch) request_waits_for_batch(shard, group->consumer->batch, request);
    return group->consumer->batch != NULL;
}

/* ---- the outcome ---- */

void consumer_on_timeout(struct group_shard *shard, struct group_batch *batch, enum kafka_error error)
{
    consumer_fail_answers(shard, batch->group, error);
}

/* A group without any committed record of this kind is what its classic record says: it was downgraded, or never upgraded. */
static void go_on_after_batch(struct group_shard *shard, struct group *group)
{
    group->consumer->batch = NULL;
    if (map_count(&group->consumer->logged) > 0) {
        consumer_flush(shard, group);
        return;
    }
    consumer_destroy(shard, group);
    group_reload_classic(shard, group);
}

void consumer_on_committed(struct group_shard *shard, struct group_batch *batch)
{
    struct group *group = batch->group;
    size_t left = batch->append.count;
    group->is_committed = true;
    LIST_FOR_EACH (&group->consumer->queue, node) {
        struct queued *item = queued_of(node);
        if (!item->request && left-- == 0) break;
        if (item->request)
            request_complete(shard, item->request);
        else if (parse_own_key(item->record.key).type == GROUP_RECORD_METADATA)
            group_note_logged(group, item->record.value);
        else
            keep_logged_record(shard, group->consumer, &item->record);
        destroy_queued(group->consumer, item);
    }
    go_on_after_batch(shard, group);
}

static void take_back_record(struct group_shard *shard, struct group *group, struct queued *item)
{
    const struct logged_record *logged = map_get(&group->consumer->logged, item->record.key);
    if (!MUTANT("consumer_keeps_refused")) apply_own_record(shard, group, item->record.key, logged ? logged->value : SLICE_NULL);
    destroy_queued(group->consumer, item);
}

/* UNKNOWN_SERVER_ERROR says that the batch is too large, and ends a client. So only the first request gets it, which is the cause. */
void consumer_on_refused(struct group_shard *shard, struct group_batch *batch, enum kafka_error error)
{
    struct group *group = batch->group;
    struct consumer_group *consumer = group->consumer;
    enum kafka_error error_of_others = error == KAFKA_UNKNOWN_SERVER_ERROR ? KAFKA_COORDINATOR_NOT_AVAILABLE : error;
    if (consumer->is_downgrading && error == KAFKA_UNKNOWN_SERVER_ERROR) {
        consumer->is_too_large_to_downgrade = true;
        error = error_of_others;
    }
    LIST_FOR_EACH (&consumer->queue, node) {
        if (queued_of(node)->request) {
            if (consumer->type->on_answer_lost) consumer->type->on_answer_lost(group, queued_of(node)->request);
            fail_queued_answer(shard, consumer, queued_of(node), error);
            error = error_of_others;
        } else
            take_back_record(shard, group, queued_of(node));
    }
    consumer->is_downgrading = false;
    consumer->assigned_ms = -1;
    consumer->resume_ms = shard->now_ms + map_count(&consumer->members) / CONSUMER_MEMBERS_PER_MS;
    consumer_start_timers(shard, group);
    go_on_after_batch(shard, group);
}
