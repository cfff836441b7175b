/* See txn_record.h. */
#include "broker/coordinators/transactions/core/txn_record.h"

#include "common/assert.h"
#include "common/mem.h"
#include "proto/codec.h"

#include <stdlib.h>

#define TXN_KEY_TYPE 0

const char *txn_state_name(enum txn_state state)
{
    static const char *const names[TXN_STATE_COUNT] = {"Empty",          "Ongoing",       "PrepareCommit", "PrepareAbort",
                                                       "CompleteCommit", "CompleteAbort", "Dead",          "PrepareEpochFence"};
    return names[state];
}

/* ---- partitions ---- */

static int compare_txn_partitions(const void *left, const void *right)
{
    const struct txn_partition *a = left, *b = right;
    int order = slice_compare(a->topic, b->topic);
    return order ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

void txn_value_sort(struct txn_value *value)
{
    struct txn_partition *all = value->partitions;
    size_t kept = 1;
    if (value->partition_count == 0) return;
    qsort(all, value->partition_count, sizeof *all, compare_txn_partitions);
    for (size_t i = 1; i < value->partition_count; i++)
        if (compare_txn_partitions(&all[kept - 1], &all[i]) != 0) all[kept++] = all[i];
    value->partition_count = kept;
}

bool txn_value_has(const struct txn_value *value, const struct txn_partition *partition)
{
    return value->partition_count > 0 &&
           bsearch(partition, value->partitions, value->partition_count, sizeof *partition, compare_txn_partitions);
}

size_t txn_value_run(const struct txn_value *value, size_t first)
{
    size_t end = first + 1;
    while (end < value->partition_count && slice_equal(value->partitions[end].topic, value->partitions[first].topic)) end++;
    return end - first;
}

int32_t *txn_value_numbers(const struct txn_value *value, size_t first, size_t count, struct arena *arena)
{
    int32_t *numbers = arena_calloc(arena, count, sizeof *numbers);
    for (size_t i = 0; i < count; i++) numbers[i] = value->partitions[first + i].partition;
    return numbers;
}

/* ---- writing ---- */

static struct buf *encode_txn_message(enum kmsg kmsg, int16_t prefix, int16_t version, const void *message)
{
    struct writer w;
    writer_init(&w, 128);
    writer_i16(&w, prefix);
    enum err err = codec_encode(kmsg, version, message, &w);
    ASSERT(err == ERR_OK); /* no string is too long: each came from a request with the same limit, or from such a record */
    return writer_take(&w);
}

struct buf *txn_record_key(struct slice transactional_id)
{
    return encode_txn_message(KMSG_TRANSACTION_LOG_KEY, TXN_KEY_TYPE, 0, &(struct transaction_log_key){transactional_id});
}

static void nest_txn_partitions(const struct txn_value *value, struct arena *arena, struct transaction_log_value *to)
{
    to->transaction_partitions_count = value->state == TXN_EMPTY ? -1 : 0;
    to->transaction_partitions = arena_calloc(arena, value->partition_count, sizeof *to->transaction_partitions);
    for (size_t at = 0; at < value->partition_count;) {
        size_t count = txn_value_run(value, at);
        to->transaction_partitions[to->transaction_partitions_count++] = (struct transaction_log_value_transaction_partitions){
            value->partitions[at].topic, txn_value_numbers(value, at, count, arena), (int32_t)count};
        at += count;
    }
}

struct buf *txn_record_value(const struct txn_value *value, bool is_flexible)
{
    if (value->state == TXN_DEAD) return NULL;
    int16_t version = (int16_t)(is_flexible || value->last.epoch >= 0 || value->next_producer_id >= 0 || value->version != 0);
    struct transaction_log_value record = {.producer_id = value->producer.id,
                                           .producer_epoch = value->producer.epoch,
                                           .previous_producer_id = version > 0 ? value->last.id : -1,
                                           .last_producer_epoch = value->last.epoch,
                                           .next_producer_id = value->next_producer_id,
                                           .next_producer_epoch = -1,
                                           .transaction_timeout_ms = value->timeout_ms,
                                           .transaction_status = (int8_t)value->state,
                                           .transaction_last_update_timestamp_ms = value->updated_ms,
                                           .transaction_start_timestamp_ms = value->started_ms,
                                           .client_transaction_version = value->version};
    LOCAL_ARENA(arena, SIZE_MAX);
    nest_txn_partitions(value, &arena, &record);
    return encode_txn_message(KMSG_TRANSACTION_LOG_VALUE, version, version, &record);
}

/* ---- reading ---- */

bool txn_record_parse_key(struct slice key, struct slice *transactional_id)
{
    struct reader r = reader_make(key);
    struct transaction_log_key parsed;
    struct arena none;
    arena_init(&none, 0);
    if (reader_i16(&r) != TXN_KEY_TYPE || !reader_ok(&r)) return false;
    if (codec_decode(KMSG_TRANSACTION_LOG_KEY, 0, &r, &none, &parsed) != ERR_OK || !reader_done(&r)) return false;
    *transactional_id = parsed.transactional_id;
    return true;
}

static void flatten_txn_partitions(const struct transaction_log_value *record, struct txn_value *value)
{
    size_t count = 0;
    for (int32_t t = 0; t < record->transaction_partitions_count; t++)
        count += (size_t)record->transaction_partitions[t].partition_ids_count;
    value->partitions = mem_calloc(count, sizeof *value->partitions);
    for (int32_t t = 0; t < record->transaction_partitions_count; t++) {
        const struct transaction_log_value_transaction_partitions *topic = &record->transaction_partitions[t];
        for (int32_t p = 0; p < topic->partition_ids_count; p++)
            value->partitions[value->partition_count++] =
                (struct txn_partition){.topic = topic->topic, .partition = topic->partition_ids[p]};
    }
    txn_value_sort(value);
}

static bool take_txn_value(const struct transaction_log_value *record, struct txn_value *value)
{
    if (record->transaction_status == TXN_DEAD) return true;
    if (record->transaction_status < 0 || record->transaction_status > TXN_DEAD) return false;
    if (record->producer_id < 0 || record->producer_epoch < 0) return false;
    *value = (struct txn_value){.state = (enum txn_state)record->transaction_status,
                                .producer = {record->producer_id, record->producer_epoch},
                                .last = {record->previous_producer_id, record->last_producer_epoch},
                                .next_producer_id = record->next_producer_id < 0 ? -1 : record->next_producer_id,
                                .version = record->client_transaction_version >= 2 ? 2 : 0,
                                .timeout_ms = record->transaction_timeout_ms,
                                .started_ms = record->transaction_start_timestamp_ms,
                                .updated_ms = record->transaction_last_update_timestamp_ms};
    if (value->last.epoch < 0) value->last.epoch = -1;
    if (txn_is_open(value->state)) flatten_txn_partitions(record, value);
    return true;
}

bool txn_record_parse_value(struct slice bytes, struct txn_value *value)
{
    *value = TXN_NO_VALUE;
    if (slice_is_null(bytes)) return true;
    struct reader r = reader_make(bytes);
    int16_t version = reader_i16(&r);
    if (!reader_ok(&r) || !codec_has_version(KMSG_TRANSACTION_LOG_VALUE, version)) return false;
    struct transaction_log_value record;
    LOCAL_ARENA(arena, codec_decode_budget(bytes.n));
    return codec_decode(KMSG_TRANSACTION_LOG_VALUE, version, &r, &arena, &record) == ERR_OK && reader_done(&r) &&
           take_txn_value(&record, value);
}
