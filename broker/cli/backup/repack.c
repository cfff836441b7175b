#include "broker/cli/backup/repack.h"

#include "common/mem.h"

/* In another batch the varints of a record's length, timestamp and offset can be longer by this much. */
#define RECORD_GROWTH_MAX    14
#define SPLIT_BYTES_MAX      ((size_t)256 << 20)
#define COMPRESSED_BYTES_MIN 256 /* a smaller batch would only grow */

/* A log append time is in the header, and holds for all records of the batch. */
static bool has_fitting_time(const struct record_batch_builder *builder, const struct record_batch *batch)
{
    if (builder->spec.is_log_append_time != record_batch_is_log_append_time(batch)) return false;
    return !builder->spec.is_log_append_time || builder->max_timestamp == batch->max_timestamp;
}

/* Reads a copy of the iterator. A broker may have stored a compressed batch without looking into it. */
static bool are_records_sound(struct record_iterator records)
{
    struct record record;
    for (int32_t last = -1; record_iterator_next(&records, &record); last = record.offset_delta)
        if (record.offset_delta <= last || record.offset_delta > records.batch->last_offset_delta) return false;
    return record_iterator_is_whole(&records);
}

static void repack_record(struct record_batch_builder *builder, const struct record_batch *batch, struct record *record)
{
    if (builder->count == 0) {
        struct record_batch_spec spec;
        record_batch_spec_init(&spec);
        spec.base_offset = record->offset;
        spec.is_log_append_time = record_batch_is_log_append_time(batch);
        record_batch_builder_init(builder, &spec);
    }
    /* Producers leave a batch uncompressed if it is too small to gain. Such a batch does not decide the codec. */
    if (record_batch_compression(batch) != COMPRESSION_NONE) builder->spec.compression = record_batch_compression(batch);
    int32_t count = record->header_count;
    struct record_header *headers = mem_calloc((size_t)count, sizeof *headers);
    for (int32_t i = 0; i < count; i++) (void)record_next_header(record, &headers[i]);
    record_batch_builder_add(builder, record->timestamp, record->key, record->value, headers, count);
    mem_free(headers);
}

bool repack_add(struct repack *repack, const struct record_batch *batch, size_t bytes_max)
{
    struct record_batch_builder *builder = &repack->builder;
    struct record_iterator records;
    struct record record;
    if (builder->count > 0 && !has_fitting_time(builder, batch)) return false;
    bool fits = record_iterator_init(&records, batch, bytes_max) == ERR_OK &&
                record_batch_builder_size(builder) + records.r.left + (size_t)batch->count * RECORD_GROWTH_MAX <= bytes_max &&
                are_records_sound(records);
    while (fits && record_iterator_next(&records, &record)) repack_record(builder, batch, &record);
    record_iterator_deinit(&records);
    return fits;
}

struct buf *repack_take(struct repack *repack)
{
    if (record_batch_builder_size(&repack->builder) < COMPRESSED_BYTES_MIN) repack->builder.spec.compression = COMPRESSION_NONE;
    struct buf *batch = repack->builder.count > 0 ? record_batch_builder_finish(&repack->builder) : NULL;
    *repack = (struct repack){0};
    return batch;
}

static bool hand_over_run(struct job *job, struct repack *run, archive_take_fn *take, void *context)
{
    struct record_batch batch;
    struct buf *bytes = repack_take(run);
    bool ok = !bytes || (record_batch_parse(buf_slice(bytes), &batch) == ERR_OK && take(job, context, &batch));
    buf_unref(bytes);
    return ok;
}

bool repack_split(struct job *job, const struct record_batch *batch, int64_t from, archive_take_fn *take, void *context)
{
    struct repack run = {0};
    struct record_iterator records;
    struct record record;
    enum err err = record_iterator_init(&records, batch, SPLIT_BYTES_MAX);
    bool ok = !err && are_records_sound(records);
    if (err == ERR_NO_SNAPPY)
        job_fail(job, "cannot open the batch at offset %lld: " SNAPPY_MISSING, (long long)batch->base_offset);
    else if (!ok)
        job_fail(job, "cannot open the batch at offset %lld: it is malformed, or expands beyond %zu MiB", (long long)batch->base_offset,
                 SPLIT_BYTES_MAX >> 20);
    while (ok && record_iterator_next(&records, &record)) {
        if (record.offset != run.builder.spec.base_offset + run.builder.count) ok = hand_over_run(job, &run, take, context);
        if (ok && record.offset >= from) repack_record(&run.builder, batch, &record);
    }
    record_iterator_deinit(&records);
    return ok && hand_over_run(job, &run, take, context);
}

bool repack_without_txn(struct job *job, const struct record_batch *batch, archive_take_fn *take, void *context)
{
    struct record_batch plain;
    struct buf *bytes = buf_copy(batch->bytes);
    job->has_transactions = true;
    record_batch_clear_transactional(bytes->data, bytes->size);
    bool ok = record_batch_parse(buf_slice(bytes), &plain) == ERR_OK && take(job, context, &plain);
    buf_unref(bytes);
    return ok;
}
