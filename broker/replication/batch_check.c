#include "broker/replication/batch_check_internal.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "proto/records/delay_header.h"
#include "proto/records/record_walk.h"

#define EXPANSION_MAX      64
#define DECOMPRESSED_LEAST ((int64_t)64 << 20)
#define CONVERTED_MAX ((size_t)64 << 20) /* the limit for a batch that is compressed again or has schemas, because it is held in memory */
#define ZSTD_FROM_VERSION    7
#define FAULTS_MAX           1000
#define COMPRESSION_OF(head) ((enum compression)((head)[RECORD_BATCH_CRC_FROM + 1] & RECORD_BATCH_COMPRESSION))

size_t batch_check_decompressed_max(int64_t message_bytes_max)
{
    return (size_t)max_i64(message_bytes_max * EXPANSION_MAX, DECOMPRESSED_LEAST);
}

static struct record_batch_verdict refuse_checked(enum kafka_error error, const char *message)
{
    return (struct record_batch_verdict){.error = error, .record_index = -1, .message = message};
}

static size_t opened_within_allowance(const struct batch_check *check, size_t limit)
{
    return check->allowance.steps ? min_size(limit, check->allowance.opened_max) : limit;
}

/* Lists all invalid records. If the timestamp of one is out of range, that is the error of the whole batch, as in Kafka. */
static void list_faults(struct batch_check *check, struct record_walker *walker, const struct record_batch *batch)
{
    struct record_fault *faults = mem_calloc(FAULTS_MAX, sizeof *faults);
    struct record_batch_rules rules = check->rules;
    rules.decompressed_max = opened_within_allowance(check, rules.decompressed_max);
    int32_t count = record_batch_list_faults(walker, batch, &rules, faults, FAULTS_MAX);
    check->faults = faults;
    check->fault_count = count;
    for (int32_t i = 0; i < count && check->verdict.error != KAFKA_INVALID_TIMESTAMP; i++) {
        if (faults[i].error != KAFKA_INVALID_TIMESTAMP) continue;
        check->verdict.error = faults[i].error;
        check->verdict.message = faults[i].message;
    }
}

/* Makes a new batch from the records, with another codec or corrected offsets. Timestamps, producer and sequence number stay, so that the
 * log checks them as the producer sent them. */
static void rewrite(struct batch_check *check, const struct record_batch *batch, struct slice records, enum compression codec,
                    int32_t level)
{
    struct record_batch head = *batch;
    LOCAL_WRITER(renumbered, 0);
    if (check->verdict.is_misnumbered) {
        record_batch_renumber(records, batch->count, &renumbered);
        records = writer_slice(&renumbered);
    }
    head.max_timestamp = check->verdict.max_timestamp;
    enum err err = record_batch_convert(&head, records, codec, level, &check->converted);
    if (err == ERR_NO_SNAPPY) {
        check->verdict = refuse_checked(KAFKA_UNSUPPORTED_COMPRESSION_TYPE,
                                        "This broker cannot apply the topic's compression.type, because " SNAPPY_MISSING ".");
    } else if (err || check->converted->size > check->rules.bytes_max) {
        buf_unref(check->converted);
        check->converted = NULL;
        check->verdict = refuse_checked(KAFKA_MESSAGE_TOO_LARGE,
                                        "In the topic's compression.type the record batch is larger than the topic's max.message.bytes.");
    }
}

static void exceed_allowance(struct batch_check *check)
{
    check->needs_more = check->allowance.steps > 0;
    check->lacks_memory = !check->needs_more;
}

/* Validates the batch without keeping its records. */
static void validate_checked(struct batch_check *check, struct record_walker *walker, const struct record_batch *batch)
{
    struct record_batch_rules rules = check->rules;
    rules.decompressed_max = opened_within_allowance(check, rules.decompressed_max);
    check->verdict = record_batch_validate(walker, batch, &rules);
    if (check->verdict.is_beyond_cap && (rules.decompressed_max < check->rules.decompressed_max || record_walker_lacks_memory(walker)))
        exceed_allowance(check);
}

/* Validates the batch. Returns its decompressed records, or NULL if it is invalid or not compressed. */
static struct buf *open_checked(struct batch_check *check, struct record_walker *walker, const struct record_batch *batch)
{
    struct record_batch_rules rules = check->rules;
    struct buf *opened = NULL;
    size_t limit = min_size(rules.decompressed_max, CONVERTED_MAX);
    /* The other half is for the copy that a codec makes, or for the values of a record. */
    rules.decompressed_max = min_size(opened_within_allowance(check, limit), check->allowance.memory_bytes / 2);
    check->verdict = record_batch_validate_and_open(walker, batch, &rules, &opened);
    if (check->verdict.is_beyond_cap && rules.decompressed_max < limit) exceed_allowance(check);
    return opened;
}

static void convert(struct batch_check *check, struct record_walker *walker, const struct record_batch *batch, enum compression codec,
                    int32_t level)
{
    struct buf *opened = open_checked(check, walker, batch);
    if (check->verdict.error == KAFKA_NONE) rewrite(check, batch, opened ? buf_slice(opened) : record_batch_payload(batch), codec, level);
    buf_unref(opened);
}

/* Corrects the largest timestamp in the header, on which look-ups by time and retention rely. Some clients write -1 there, or the time of
 * the last record. */
static void correct_time(const struct batch_check *check, const struct record_batch *batch)
{
    if (check->is_timed_by_log || check->verdict.max_timestamp == batch->max_timestamp) return;
    uint8_t *bytes = check->buf->data + (check->records.p - check->buf->data);
    record_batch_set_max_timestamp(bytes, check->records.n, check->verdict.max_timestamp);
}

static NOINLINE void check_with_schemas(struct batch_check *check, struct record_walker *walker, const struct record_batch *batch)
{
    struct buf *opened = open_checked(check, walker, batch);
    struct slice records = opened ? buf_slice(opened) : record_batch_payload(batch);
    enum compression own = record_batch_compression(batch), codec = check->is_recompressed ? check->compression : own;
    if (check->verdict.error == KAFKA_NONE) {
        struct check_allowance rest = check->allowance;
        rest.memory_bytes -= opened ? opened->size : 0;
        record_check_run(check->schemas, batch, records, &rest);
        if (check->schemas->state == RECORD_CHECK_NEEDS_MORE) exceed_allowance(check);
    }
    if (check->schemas->state == RECORD_CHECK_PASSED && (codec != own || check->verdict.is_misnumbered))
        rewrite(check, batch, records, codec, check->is_recompressed ? check->level : compression_default_level(codec));
    else if (check->schemas->state == RECORD_CHECK_PASSED)
        correct_time(check, batch);
    buf_unref(opened);
}

bool batch_check_needs_schemas(const struct batch_check *check)
{
    return check->schemas && check->schemas->state == RECORD_CHECK_NEEDS_SCHEMAS;
}

bool batch_check_is_open(const struct batch_check *check)
{
    if (check->needs_more || batch_check_needs_schemas(check)) return true;
    return check->schemas && check->schemas->state == RECORD_CHECK_NEEDS_MORE && check->verdict.error == KAFKA_NONE;
}

enum batch_check_work batch_check_work(const struct batch_check *check)
{
    if (check->records.n < RECORD_BATCH_HEADER || check->records.n > check->rules.bytes_max) return BATCH_CHECK_PLAIN;
    enum compression codec = COMPRESSION_OF(check->records.p);
    if (check->is_recompressed && codec != check->compression) return BATCH_CHECK_CONVERTS;
    bool is_opened = codec != COMPRESSION_NONE && (!check->rules.trusts_compressed || check->rules.needs_keys);
    return is_opened || check->schemas || check->due_max_ms ? BATCH_CHECK_OPENS : BATCH_CHECK_PLAIN;
}

/* Retention would delete such a record before a share group gets it. They ignore the headers of a batch that is too large to open. */
static void check_delays(struct batch_check *check, const struct record_batch *batch)
{
    struct record_iterator records;
    struct record record;
    bool is_open = record_iterator_init(&records, batch, SHARE_OPENED_BYTES_MAX) == ERR_OK;
    while (is_open && !check->verdict.error && record_iterator_next(&records, &record)) {
        struct delay_header delay = record_delay_header(&record);
        if (delay.is_present && (delay.is_time ? delay.ms : saturating_add_i64(record.timestamp, delay.ms)) > check->due_max_ms)
            check->verdict = refuse_checked(KAFKA_INVALID_RECORD, "A record's delay is longer than the topic's retention.ms: raise that.");
    }
    record_iterator_deinit(&records);
}

void batch_check_run(struct batch_check *check, struct record_walker *walker)
{
    struct record_batch batch;
    check->converted = NULL;
    check->faults = NULL;
    check->fault_count = 0;
    check->needs_more = false;
    record_walker_limit_memory(walker, check->allowance.memory_bytes);
    check->verdict = record_batch_parse_produced(check->records, &batch);
    if (check->verdict.error != KAFKA_NONE) return;
    check->last_offset_delta = batch.last_offset_delta;
    enum compression codec = record_batch_compression(&batch);
    if (check->api_version < ZSTD_FROM_VERSION && codec == COMPRESSION_ZSTD) {
        check->verdict = refuse_checked(KAFKA_UNSUPPORTED_COMPRESSION_TYPE, "zstd requires Produce version 7 or later.");
        return;
    }
    if (check->schemas) {
        check_with_schemas(check, walker, &batch);
    } else if (check->is_recompressed && codec != check->compression) {
        convert(check, walker, &batch, check->compression, check->level);
    } else {
        validate_checked(check, walker, &batch);
        if (check->verdict.is_misnumbered)
            convert(check, walker, &batch, codec, check->is_recompressed ? check->level : compression_default_level(codec));
        else if (check->verdict.error == KAFKA_NONE)
            correct_time(check, &batch);
    }
    if (check->lacks_memory) check->verdict = refuse_checked(KAFKA_INVALID_RECORD, NULL);
    if (check->verdict.record_index >= 0) list_faults(check, walker, &batch);
    if (check->due_max_ms && !check->verdict.error && !batch_check_is_open(check)) check_delays(check, &batch);
    if (check->verdict.error && check->converted) buf_unref(check->converted), check->converted = NULL;
}

void batch_check_deinit(struct batch_check *check)
{
    mem_free(check->faults);
    check->faults = NULL;
    if (check->schemas) record_check_destroy(check->schemas);
    check->schemas = NULL;
}
