/* The topic and its schemas, and how a writer sees them. See lake.h. */
#include "tests/sim/table_scenario/lake.h"

#include "common/array.h"
#include "common/checked.h"
#include "proto/records/record_batch.h"

#include <stdio.h>

#define FETCH_BATCHES_MAX 8

static struct lake_writer *writer_of_world(struct table_world *world) { return CONTAINER_OF(world, struct lake_writer, world); }
static int64_t stable_end_of(const struct lake_partition *log) { return log->transaction >= 0 ? log->transaction : (int64_t)log->end; }

/* ---- schemas ---- */

/* Version N has the fields n and fN. */
void lake_add_schema(struct lake *lake)
{
    int32_t version = ++lake->schema_count;
    struct slice error;
    struct slice text = arena_printf(
        &lake->arena,
        "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"n\",\"type\":\"long\"},{\"name\":\"f%d\",\"type\":\"long\"}]}",
        version);
    struct schema *schema = schema_parse(&(struct schema_source){.type = SCHEMA_AVRO, .text = text}, &lake->arena, &error);
    ASSERT(schema);
    lake->schemas[version - 1] = schema;
    lake->versions[version - 1] =
        (struct record_schema){value_codec_create(schema), SCHEMA_AVRO, (const char *)text.p, version, version, LAKE_TOPIC "-value"};
}

static struct schema_match answer_for_registry(struct lake_writer *writer, const char *subject, int32_t id)
{
    struct lake *lake = writer->lake;
    if (writer->has_crashed || lake->now_ms < lake->registry_down_until_ms ||
        (lake->kinds & UINT32_C(1) << LAKE_OUTAGE && prng_chance(&lake->prng, 1, 500)))
        return (struct schema_match){.relation = RELATION_UNKNOWN, .reason = "it is down"};
    if (id < 1 || id > lake->schema_count || strcmp(subject, LAKE_TOPIC "-value") != 0)
        return (struct schema_match){.relation = RELATION_MISSING, .reason = "there is no such schema"};
    return (struct schema_match){.relation = RELATION_OWN, .schema = &lake->versions[id - 1]};
}

static struct schema_match find_lake_schema(void *writer, const char *subject, const struct value_frame *frame)
{
    return answer_for_registry(writer, subject, frame->id);
}

static struct schema_match find_latest_lake_schema(void *writer, const char *subject, bool)
{
    return answer_for_registry(writer, subject, ((struct lake_writer *)writer)->lake->schema_count);
}

/* ---- producing ---- */

static bool may_lose_records(const struct lake *lake)
{
    return lake->kinds & (UINT32_C(1) << LAKE_DIVERGE | UINT32_C(1) << LAKE_RECREATE) || lake->histories > 0;
}

/* Timestamps differ, so that a row shows which of two records at one offset it is from. Only a log that never loses records has some
 * without a timestamp. */
static int64_t draw_timestamp(struct lake *lake)
{
    lake->last_timestamp = max_i64(lake->last_timestamp + 1, lake->now_ms);
    if (!lake->has_odd_records || prng_chance(&lake->prng, 15, 16)) return lake->last_timestamp;
    return !may_lose_records(lake) && prng_chance(&lake->prng, 1, 3) ? -1
                                                                     : lake->last_timestamp - (prng_range(&lake->prng, 1, 3) * LAKE_DAY_MS);
}

static struct lake_record *append_lake_record(struct lake *lake, int32_t partition, int64_t batch, int64_t transaction)
{
    struct lake_partition *log = &lake->partitions[partition];
    struct lake_record *record = arena_alloc(&lake->arena, sizeof *record);
    *record = (struct lake_record){.name = {partition, (int64_t)log->end, draw_timestamp(lake)},
                                   .serial = lake->record_count,
                                   .topic = lake->topic,
                                   .epoch = log->epoch,
                                   .batch = batch,
                                   .transaction = transaction,
                                   .key = (int32_t)prng_below(&lake->prng, LAKE_KEYS),
                                   .schema = lake->schema_count ? (int32_t)prng_range(&lake->prng, 1, lake->schema_count) : 0,
                                   .is_open = transaction >= 0};
    ARRAY_GROW_IN(&lake->arena, log->at, log->end, log->capacity, 64);
    ARRAY_GROW_IN(&lake->arena, lake->records, lake->record_count, lake->record_capacity, 64);
    log->at[log->end++] = lake->records[lake->record_count++] = record;
    map_put(&lake->records_by_name, MAP_KEY(&record->name), record);
    return record;
}

void lake_produce_batch(struct lake *lake, int32_t partition, int64_t count)
{
    const struct lake_partition *log = &lake->partitions[partition];
    int64_t batch = (int64_t)log->end;
    int64_t transaction = log->transaction == batch || prng_chance(&lake->prng, 2, 3) ? log->transaction : -1;
    for (int64_t i = 0; i < count; i++) {
        struct lake_record *record = append_lake_record(lake, partition, batch, transaction);
        uint64_t oddity = lake->has_odd_records ? prng_below(&lake->prng, 16) : UINT64_MAX;
        if (oddity < 2) record->kind = RECORD_TOMBSTONE;
        if (oddity == 2 && record->schema) record->kind = RECORD_BAD;
        if (oddity == 3 && count == 1) record->kind = RECORD_UNREADABLE;
    }
}

static void end_lake_transaction(struct lake *lake, int32_t partition)
{
    struct lake_partition *log = &lake->partitions[partition];
    bool is_aborted = prng_chance(&lake->prng, 1, 2);
    append_lake_record(lake, partition, (int64_t)log->end, log->transaction)->kind = RECORD_MARKER;
    for (size_t at = (size_t)log->transaction; at < log->end; at++) {
        log->at[at]->is_aborted = log->at[at]->is_open && is_aborted;
        log->at[at]->is_open = false;
    }
    log->transaction = -1;
}

void lake_end_transactions(struct lake *lake)
{
    for (int32_t p = 0; p < lake->partition_count; p++)
        if (lake->partitions[p].transaction >= 0) end_lake_transaction(lake, p);
}

void lake_produce(struct lake *lake)
{
    for (int64_t batches = prng_range(&lake->prng, 1, 4); batches > 0; batches--) {
        int32_t partition = (int32_t)prng_below(&lake->prng, (uint64_t)lake->partition_count);
        struct lake_partition *log = &lake->partitions[partition];
        if (log->transaction < 0 && prng_chance(&lake->prng, 1, 6)) log->transaction = (int64_t)log->end;
        lake_produce_batch(lake, partition, prng_range(&lake->prng, 1, 4));
        if (log->transaction >= 0 && prng_chance(&lake->prng, 1, 2)) end_lake_transaction(lake, partition);
    }
}

/* ---- what removes records ---- */

void lake_topic_create(struct lake *lake)
{
    for (size_t i = 0; i < lake->record_count; i++) lake->records[i]->is_lost = true;
    lake->histories += lake->topic > 0;
    lake->topic++;
    lake->partition_count = (int32_t)prng_range(&lake->prng, 1, LAKE_PARTITIONS_MAX - 1);
    for (size_t p = 0; p < LAKE_PARTITIONS_MAX; p++) lake->partitions[p] = (struct lake_partition){.transaction = -1};
}

void lake_trim_passed_records(struct lake *lake)
{
    for (int32_t p = 0; lake->current && p < min_i32(lake->partition_count, lake->current->state.partition_count); p++) {
        struct lake_partition *log = &lake->partitions[p];
        int64_t start = min_i64(stable_end_of(log), lake->current->state.partitions[p].next);
        while (log->start < start) log->at[log->start++]->is_trimmed = true;
        lake->has_removed_records = true;
    }
}

/* As in Kafka, a tombstone goes only in a later cleaning than the values before it. */
static void clean_lake_log(struct lake_partition *log)
{
    bool is_replaced[LAKE_KEYS] = {0};
    for (int64_t offset = stable_end_of(log) - 1; offset >= log->start; offset--) {
        struct lake_record *record = log->at[offset];
        if (record->kind == RECORD_MARKER || record->kind == RECORD_UNREADABLE) continue;
        record->is_cleaned |=
            record->is_aborted || is_replaced[record->key] || (record->kind == RECORD_TOMBSTONE && offset < log->cleaned_end);
        is_replaced[record->key] |= !record->is_aborted;
    }
    log->cleaned_end = stable_end_of(log);
}

/* The log is cut between two batches that are outside of transactions. */
static bool diverge_lake_log(struct lake *lake)
{
    if (lake->diverged_partition >= lake->partition_count || prng_chance(&lake->prng, 1, 4))
        lake->diverged_partition = (int32_t)prng_below(&lake->prng, (uint64_t)lake->partition_count);
    struct lake_partition *log = &lake->partitions[lake->diverged_partition];
    int64_t cut = (int64_t)log->end - prng_range(&lake->prng, 1, 12);
    if (cut < 0) return false;
    cut = log->at[cut]->batch;
    for (int64_t offset = (int64_t)log->end - 1; offset >= cut; offset--)
        if (log->at[offset]->transaction >= 0) cut = min_i64(cut, log->at[offset]->transaction);
    cut = min_i64(cut, stable_end_of(log));
    if (cut < max_i64(log->start, log->cleaned_end)) return false;
    while ((int64_t)log->end > cut) log->at[--log->end]->is_lost = true;
    log->transaction = -1;
    log->epoch++;
    lake->histories++;
    lake_trace(lake, "partition %td is cut at %lld", log - lake->partitions, (long long)cut);
    if (prng_chance(&lake->prng, 1, 2)) lake_produce_batch(lake, lake->diverged_partition, prng_range(&lake->prng, 1, 16));
    return true;
}

/* After a failover the table trusts the operator that the offsets are the same, so it comes only with a log that loses nothing. */
bool lake_change_topic(struct lake *lake, enum lake_event event)
{
    struct lake_partition *log = &lake->partitions[prng_below(&lake->prng, (uint64_t)lake->partition_count)];
    if (event == LAKE_DIVERGE) return diverge_lake_log(lake);
    if (event == LAKE_RECREATE) {
        lake_topic_create(lake);
    } else if (event == LAKE_FAILOVER && !may_lose_records(lake)) {
        lake->cluster++;
    } else if (event == LAKE_SCHEMA && lake->schema_count > 0 && lake->schema_count < LAKE_SCHEMAS_MAX) {
        lake_add_schema(lake);
    } else if (event == LAKE_PARTITION && lake->partition_count < LAKE_PARTITIONS_MAX) {
        lake->partition_count++;
    } else if (event == LAKE_LEADER) {
        log->epoch++;
        log->leaderless_until_ms = lake->now_ms + prng_range(&lake->prng, 0, 5 * LAKE_MINUTE_MS);
    } else if (event == LAKE_TRIM) {
        for (int64_t start = stable_end_of(log) - prng_range(&lake->prng, 0, 20); log->start < start;)
            log->at[log->start++]->is_trimmed = true;
        lake_trace(lake, "partition %td starts at %lld", log - lake->partitions, (long long)log->start);
    } else if (event == LAKE_CLEAN && lake->options.is_compacted) {
        clean_lake_log(log);
    } else {
        return false;
    }
    lake->has_removed_records |= event == LAKE_TRIM || event == LAKE_CLEAN;
    return true;
}

/* ---- fetching ---- */

static void encode_lake_value(const struct lake_record *record, struct writer *out)
{
    if (!record->schema) {
        writer_bytes(out, SLICE_LITERAL("plain"));
        return;
    }
    writer_u8(out, 0);
    writer_i32(out, record->schema);
    for (int field = 0; field < (record->kind == RECORD_BAD ? 1 : 2); field++) writer_varint64(out, (int64_t)record->serial);
}

static void encode_lake_record(const struct lake_record *record, const struct record_batch *head, struct writer *out)
{
    struct writer value = {0}, body = {0};
    const char key[] = {'k', (char)('a' + record->key)};
    if (record->kind != RECORD_TOMBSTONE) encode_lake_value(record, &value);
    writer_u8(&body, 0);
    writer_varint64(&body, record->name.timestamp - head->base_timestamp);
    writer_varint64(&body, record->name.offset - head->base_offset);
    avro_put_bytes(&body, slice_make(key, sizeof key));
    if (record->kind == RECORD_TOMBSTONE)
        writer_varint64(&body, -1);
    else
        avro_put_bytes(&body, writer_slice(&value));
    writer_varint64(&body, record->kind == RECORD_UNREADABLE); /* a header that is not there */
    avro_put_bytes(out, writer_slice(&body));
    writer_deinit(&body);
    writer_deinit(&value);
}

/* A batch that the cleaner has emptied is left out, except for some, and for the last one. Returns the offset behind it. */
static int64_t encode_lake_batch(const struct lake_partition *log, int64_t base, struct writer *out)
{
    const struct lake_record *first = log->at[base];
    int64_t producer = first->transaction, end = base;
    struct writer records = {0};
    if (first->kind == RECORD_MARKER) {
        struct buf *marker = record_batch_make_marker(producer, 0, (struct txn_marker){first->is_aborted, 0}, 1);
        record_batch_stamp(marker->data, base, first->epoch);
        writer_bytes(out, buf_slice(marker));
        buf_unref(marker);
        return base + 1;
    }
    struct record_batch head = {.base_offset = base,
                                .partition_leader_epoch = first->epoch,
                                .attributes = producer >= 0 ? RECORD_BATCH_TRANSACTIONAL : 0,
                                .max_timestamp = first->kind == RECORD_UNREADABLE ? first->name.timestamp : 1,
                                .producer_id = producer};
    for (; end < (int64_t)log->end && log->at[end]->batch == base; end++) {
        if (!log->at[end]->is_cleaned) encode_lake_record(log->at[end], &head, &records);
        head.count += !log->at[end]->is_cleaned;
    }
    head.last_offset_delta = (int32_t)(end - base - 1);
    if (head.count > 0 || base % 3 == 0 || end >= log->cleaned_end) {
        enum err err = record_batch_write(&head, writer_slice(&records), out);
        ASSERT(err == ERR_OK);
    }
    writer_deinit(&records);
    return end;
}

/* As a leader compares the epoch that a fetch names with its own log. */
static bool has_lake_log_diverged(const struct lake_partition *log, struct log_position position,
                                  struct fetch_response_diverging_epoch *out)
{
    size_t end = log->end;
    while (end > 0 && log->at[end - 1]->epoch > position.epoch) end--;
    if (position.epoch < 0 || (int64_t)end >= position.offset) return false;
    out->epoch = end > 0 ? log->at[end - 1]->epoch : position.epoch;
    out->end_offset = (int64_t)end;
    return true;
}

static void fetch_lake_partition(struct lake_writer *writer, struct log_position position, table_fetch_fn *take, void *user)
{
    struct lake *lake = writer->lake;
    const struct lake_partition *log = &lake->partitions[position.partition];
    struct fetch_response_aborted_transactions aborted[FETCH_BATCHES_MAX];
    struct fetch_response_partitions response = {.partition_index = position.partition,
                                                 .high_watermark = (int64_t)log->end,
                                                 .last_stable_offset = stable_end_of(log),
                                                 .log_start_offset = log->start,
                                                 .diverging_epoch = {-1, -1},
                                                 .aborted_transactions = aborted};
    struct writer records = {0};
    int64_t batches = prng_range(&lake->prng, 1, FETCH_BATCHES_MAX);
    if (writer->described_topic != lake->topic)
        response.error_code = KAFKA_UNKNOWN_TOPIC_ID;
    else if (lake->now_ms < log->leaderless_until_ms)
        response.error_code = KAFKA_NOT_LEADER_OR_FOLLOWER;
    else if (position.offset >= log->start && has_lake_log_diverged(log, position, &response.diverging_epoch))
        batches = 0;
    else if (position.offset < log->start || position.offset > (int64_t)log->end)
        response.error_code = KAFKA_OFFSET_OUT_OF_RANGE;
    for (int64_t offset = position.offset; !response.error_code && batches > 0 && offset < stable_end_of(log);) {
        const struct lake_record *record = log->at[offset];
        int32_t *count = &response.aborted_transactions_count;
        size_t size_before = writer_size(&records);
        offset = encode_lake_batch(log, record->batch, &records);
        if (writer_size(&records) == size_before) continue;
        batches--;
        if (record->is_aborted && (*count == 0 || aborted[*count - 1].producer_id != record->transaction))
            aborted[(*count)++] = (struct fetch_response_aborted_transactions){record->transaction, record->transaction};
    }
    response.records = writer_slice(&records);
    take(user, &response);
    writer_deinit(&records);
}

static void fetch_lake_topic(struct table_world *world, const struct log_position *positions, size_t count, table_fetch_fn *take,
                             void *user)
{
    struct lake_writer *writer = writer_of_world(world);
    if (lake_before_call(writer, false) != LAKE_EVENT_KINDS) return;
    for (size_t i = 0; i < count; i++) fetch_lake_partition(writer, positions[i], take, user);
}

static bool describe_lake_topic(struct table_world *world, const char *topic, struct arena *arena, struct topic_facts *out)
{
    struct lake_writer *writer = writer_of_world(world);
    const struct lake *lake = writer->lake;
    if (lake_before_call(writer, false) != LAKE_EVENT_KINDS) return world_fail(world, "%s cannot be described", topic);
    writer->described_topic = lake->topic;
    *out = (struct topic_facts){ARENA_TEXT(arena, "cluster%d", lake->cluster), ARENA_TEXT(arena, "%d", lake->topic), lake->partition_count,
                                arena_calloc(arena, (size_t)lake->partition_count, sizeof *out->partitions)};
    for (int32_t p = 0; p < lake->partition_count; p++) {
        const struct lake_partition *log = &lake->partitions[p];
        bool has_leader = lake->now_ms >= log->leaderless_until_ms || world_fail(world, "partition %d has no leader", p);
        out->partitions[p] = has_leader ? (struct offset_range){log->start, stable_end_of(log)} : (struct offset_range){-1, -1};
    }
    return true;
}

void lake_topic_attach(struct lake_writer *writer)
{
    writer->world.describe = describe_lake_topic;
    writer->world.fetch = fetch_lake_topic;
    writer->world.schemas = (struct schema_supplier){find_lake_schema, find_latest_lake_schema, writer};
}
