/* Records on their way to the log. See group_effects.h, group_shard.h. */
#include "broker/coordinators/groups/core/base/group_effects.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/mem.h"

/* ---- building ---- */

struct group_batch *batch_create(struct group *group, enum batch_kind kind)
{
    struct group_batch *batch = mem_alloc(sizeof *batch);
    *batch = (struct group_batch){.kind = kind, .group = group, .generation = group->generation};
    batch->producer_id = -1;
    list_init(&batch->readers);
    writer_init(&batch->bytes, 256);
    return batch;
}

static const struct group_record *batch_records(const struct group_batch *batch) { return batch->append.records; }

void static_swap_deinit(struct static_swap *swap)
{
    text_free(swap->old_id);
    text_free(swap->new_id);
    text_free(swap->leader_id);
    mem_free(swap->protocols);
}

void batch_destroy(struct group_batch *batch)
{
    ASSERT(!heap_is_linked(&batch->timer.node));
    ASSERT(list_is_empty(&batch->readers));
    uintptr_t records = (uintptr_t)batch_records(batch); /* allocated here, though the append shows it as read-only */
    mem_free((void *)records);
    mem_free(batch->spans);
    writer_deinit(&batch->bytes);
    if (batch->kind == BATCH_STATIC) static_swap_deinit(&batch->swap);
    mem_free(batch);
}

static struct record_span *new_span(struct group_batch *batch)
{
    ARRAY_GROW(batch->spans, batch->append.count, batch->capacity, 4);
    struct record_span *span = &batch->spans[batch->append.count++];
    *span = (struct record_span){.key_at = writer_size(&batch->bytes)};
    return span;
}

static void end_span(struct group_batch *batch, struct record_span *span, bool is_tombstone)
{
    span->end = writer_size(&batch->bytes);
    span->is_tombstone = is_tombstone;
    ASSERT(span->key_at < span->value_at && span->value_at <= span->end);
}

void batch_add_offset(struct group_batch *batch, struct slice topic, int32_t partition, const struct offset_commit_value *value)
{
    struct record_span *span = new_span(batch);
    group_record_write_offset_key(&batch->bytes, batch->group->id, topic, partition);
    span->value_at = writer_size(&batch->bytes);
    group_record_write_offset(&batch->bytes, value);
    end_span(batch, span, false);
}

void batch_copy_offset(struct group_batch *batch, struct slice topic, struct uuid id, const struct committed_offset *offset)
{
    struct offset_commit_value value = {.offset = offset->offset,
                                        .leader_epoch = offset->leader_epoch,
                                        .metadata = offset->metadata,
                                        .commit_timestamp = offset->commit_ms,
                                        .expire_timestamp = offset->expire_ms,
                                        .topic_id = id,
                                        .skiff_is_copied = offset->is_copied};
    batch_add_offset(batch, topic, offset->partition, &value);
}

void batch_add_offset_tombstone(struct group_batch *batch, struct slice topic, int32_t partition)
{
    struct record_span *span = new_span(batch);
    group_record_write_offset_key(&batch->bytes, batch->group->id, topic, partition);
    span->value_at = writer_size(&batch->bytes);
    end_span(batch, span, true);
}

void batch_add_record(struct group_batch *batch, struct slice key, struct slice value)
{
    struct record_span *span = new_span(batch);
    writer_bytes(&batch->bytes, key);
    span->value_at = writer_size(&batch->bytes);
    if (value.n > 0) writer_bytes(&batch->bytes, value);
    end_span(batch, span, slice_is_null(value));
}

void batch_add_classic_record(struct group_batch *batch, struct slice value)
{
    struct record_span *span = new_span(batch);
    group_record_write_metadata_key(&batch->bytes, batch->group->id);
    span->value_at = writer_size(&batch->bytes);
    if (value.n > 0) writer_bytes(&batch->bytes, value);
    end_span(batch, span, slice_is_null(value));
}

/* ---- under way ---- */

static void make_records(struct group_batch *batch)
{
    struct group_record *records = mem_calloc(batch->append.count, sizeof *records);
    struct slice bytes = writer_slice(&batch->bytes);
    for (size_t i = 0; i < batch->append.count; i++) {
        const struct record_span *span = &batch->spans[i];
        records[i].key = slice_make(bytes.p + span->key_at, span->value_at - span->key_at);
        records[i].value = span->is_tombstone ? SLICE_NULL : slice_make(bytes.p + span->value_at, span->end - span->value_at);
    }
    mem_free(batch->spans);
    batch->spans = NULL;
    batch->append.records = records;
    batch->append.bytes = bytes.n;
}

void batch_answer(struct group_shard *shard, struct group_batch *batch, enum kafka_error error)
{
    struct group_request *request = batch->request;
    if (!request) return;
    batch->request = NULL;
    if (error == KAFKA_NONE)
        request_complete(shard, request);
    else
        request_fail(shard, request, error);
}

/* The batch is neither committed nor refused yet. Its clients get an error now, and its records take effect if they are committed later. */
static void on_batch_timeout(struct group_shard *shard, struct group_timer *timer)
{
    struct group_batch *batch = CONTAINER_OF(timer, struct group_batch, timer);
    enum kafka_error error = append_error_to_client(KAFKA_REQUEST_TIMED_OUT);
    if (batch_has_metadata(batch)) batch->group->type->on_timeout(shard, batch, error);
    batch->is_given_up = true;
    batch_answer(shard, batch, error);
    request_fail_all(shard, &batch->readers, error);
    shard->waiting_count -= request_fail_all(shard, &batch->group->waiting, error);
}

void batch_submit(struct group_shard *shard, struct group_batch *batch, struct group_request *request)
{
    ASSERT(batch->append.count > 0);
    ASSERT(shard->state == GROUP_SHARD_ACTIVE);
    make_records(batch);
    batch->append.token = ++shard->last_token;
    batch->request = request;
    batch->group->batch_count++;
    if (batch->kind == BATCH_DELETE) {
        ASSERT(!batch->group->is_deleting);
        batch->group->is_deleting = true;
    }
    list_push_back(&shard->batches, &batch->node);
    list_push_back(&shard->actions->appends, &batch->append.node);
    batch->timer.on_timeout = on_batch_timeout;
    timer_set(shard, &batch->timer, shard->config->offsets_commit_timeout_ms);
}

void batch_submit_or_destroy(struct group_shard *shard, struct group_batch *batch)
{
    if (batch->append.count > 0)
        batch_submit(shard, batch, NULL);
    else
        batch_destroy(batch);
}

bool batch_is_too_large(const struct group_batch *batch) { return writer_size(&batch->bytes) > GROUP_BATCH_BYTES_MAX; }

bool batch_is_full(const struct group_batch *batch)
{
    return batch->append.count >= GROUP_BATCH_RECORDS_MAX || writer_size(&batch->bytes) >= GROUP_BATCH_BYTES_ENOUGH;
}

struct group_batch *batch_with_room(struct group_shard *shard, struct group_batch *batch)
{
    struct group *group = batch->group;
    ASSERT(batch->kind == BATCH_OFFSETS);
    if (!batch_is_full(batch)) return batch;
    batch_submit(shard, batch, NULL);
    return batch_create(group, BATCH_OFFSETS);
}

struct group_batch *batch_newest(struct group_shard *shard, const struct group *group)
{
    for (struct list_node *node = list_last(&shard->batches); node && node != &shard->batches.head; node = node->prev) {
        struct group_batch *batch = CONTAINER_OF(node, struct group_batch, node);
        if (batch->group == group && batch->kind != BATCH_SNAPSHOT) return batch;
    }
    return NULL;
}

struct group_batch *batch_with_classic_record(const struct group_shard *shard, const struct group *group)
{
    if (group->batch_count == 0) return NULL;
    LIST_FOR_EACH (&shard->batches, node) {
        struct group_batch *batch = CONTAINER_OF(node, struct group_batch, node);
        if (batch->group == group && batch->kind != BATCH_SNAPSHOT && batch->kind != BATCH_OFFSETS) return batch;
    }
    return NULL;
}

void request_waits_for_batch(struct group_shard *shard, struct group_batch *batch, struct group_request *request)
{
    if (batch->is_given_up)
        request_fail(shard, request, KAFKA_COORDINATOR_NOT_AVAILABLE);
    else
        list_push_back(&batch->readers, &request->node);
}

static void note_offsets_of(const struct group_batch *batch, struct map *keys)
{
    for (size_t i = 0; i < batch->append.count; i++) {
        const struct group_record *record = &batch->append.records[i];
        struct group_record_key key;
        if (slice_is_null(record->value) || group_record_parse_key(record->key, &key) != ERR_OK) continue;
        if (key.type == GROUP_RECORD_OFFSET && !map_get(keys, record->key)) map_put(keys, record->key, keys);
    }
}

void batch_note_offsets_under_way(const struct group_shard *shard, const struct group *group, struct map *keys)
{
    if (group->batch_count == 0) return;
    LIST_FOR_EACH (&shard->batches, node) {
        const struct group_batch *batch = CONTAINER_OF(node, struct group_batch, node);
        if (batch->group == group && batch->kind == BATCH_OFFSETS) note_offsets_of(batch, keys);
    }
}

static void add_tombstones_of(struct group_batch *batch, const struct group_batch *under_way, struct slice topic)
{
    for (size_t i = 0; i < under_way->append.count; i++) {
        const struct group_record *record = &under_way->append.records[i];
        struct group_record_key key;
        if (slice_is_null(record->value) || group_record_parse_key(record->key, &key) != ERR_OK) continue;
        if (key.type != GROUP_RECORD_OFFSET || (!slice_is_null(topic) && !slice_equal(key.topic, topic))) continue;
        batch_add_offset_tombstone(batch, key.topic, key.partition);
    }
}

void batch_add_tombstones_under_way(struct group_shard *shard, struct group_batch *batch, struct slice topic)
{
    LIST_FOR_EACH (&shard->batches, node) {
        const struct group_batch *under_way = CONTAINER_OF(node, struct group_batch, node);
        if (under_way->group == batch->group && under_way->kind == BATCH_OFFSETS) add_tombstones_of(batch, under_way, topic);
    }
}

const void *offset_key_find(const struct map *keys, struct slice group, struct slice topic, int32_t partition)
{
    if (map_count(keys) == 0) return NULL;
    LOCAL_WRITER(w, 128);
    group_record_write_offset_key(&w, group, topic, partition);
    return map_get(keys, writer_slice(&w));
}

/* ---- errors ---- */

enum kafka_error append_error_to_client(enum kafka_error error)
{
    /* Clients of a coordinator do not expect errors about a partition's log. */
    static const struct {
        int16_t from, to;
    } table[] = {
        {KAFKA_UNKNOWN_TOPIC_OR_PARTITION, KAFKA_COORDINATOR_NOT_AVAILABLE},
        {KAFKA_NOT_ENOUGH_REPLICAS, KAFKA_COORDINATOR_NOT_AVAILABLE},
        {KAFKA_REQUEST_TIMED_OUT, KAFKA_COORDINATOR_NOT_AVAILABLE},
        {KAFKA_NOT_LEADER_OR_FOLLOWER, KAFKA_NOT_COORDINATOR},
        {KAFKA_KAFKA_STORAGE_ERROR, KAFKA_NOT_COORDINATOR},
        {KAFKA_MESSAGE_TOO_LARGE, KAFKA_UNKNOWN_SERVER_ERROR},
        {KAFKA_RECORD_LIST_TOO_LARGE, KAFKA_UNKNOWN_SERVER_ERROR},
        {KAFKA_INVALID_FETCH_SIZE, KAFKA_UNKNOWN_SERVER_ERROR},
    };
    for (size_t i = 0; i < ARRAY_COUNT(table); i++)
        if (error == table[i].from) return (enum kafka_error)table[i].to;
    return error;
}
