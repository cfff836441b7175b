/* The checks of a broker before it appends a batch. The rules and error codes are those of Kafka's validator. */
#include "proto/records/record_walk.h"

static struct record_batch_verdict refuse_header(enum kafka_error error, const char *message)
{
    return (struct record_batch_verdict){.error = error, .record_index = -1, .message = message};
}

static struct record_batch_verdict refuse_record(enum kafka_error error, int32_t index, const char *message)
{
    return (struct record_batch_verdict){.error = error, .record_index = index, .message = message};
}

static struct record_batch_verdict accept(int64_t max_timestamp)
{
    return (struct record_batch_verdict){.error = KAFKA_NONE, .record_index = -1, .max_timestamp = max_timestamp};
}

struct record_batch_verdict record_batch_parse_produced(struct slice records, struct record_batch *out)
{
    if (slice_is_null(records) || records.n == 0)
        return refuse_header(KAFKA_INVALID_RECORD, "A partition needs exactly one record batch, and has none.");
    bool is_old = records.n > RECORD_BATCH_MAGIC_AT && records.p[RECORD_BATCH_MAGIC_AT] < RECORD_BATCH_MAGIC;
    if (is_old) return refuse_header(KAFKA_INVALID_RECORD, "Record batches must have format 2 (Kafka 0.11 or newer).");
    enum err err = record_batch_parse(records, out);
    /* As in Kafka, a batch that is cut short gets an error that clients do not retry: sending it again would not help. */
    if (err == ERR_AGAIN)
        return refuse_header(KAFKA_INVALID_RECORD, "A partition needs exactly one record batch, and this one is cut short.");
    if (err != ERR_OK) return refuse_header(KAFKA_CORRUPT_MESSAGE, "The header of the record batch is damaged.");
    if (record_batch_size(out) != records.n)
        return refuse_header(KAFKA_INVALID_RECORD, "A partition needs exactly one record batch, and has more.");
    return accept(out->max_timestamp);
}

static bool is_gap(const struct record_batch *b)
{
    return b->count == 0 && b->attributes == 0 && record_batch_size(b) == RECORD_BATCH_HEADER && b->last_offset_delta >= 0 &&
           b->last_offset_delta < INT32_MAX && !record_batch_forgets_producers(b);
}

/* Refuses what a client may not send. */
static struct record_batch_verdict check_client_header(const struct record_batch *b, const struct record_batch_rules *rules)
{
    bool needs_records = !rules->is_restore || !is_gap(b);
    if (b->base_offset != 0) return refuse_header(KAFKA_INVALID_RECORD, "The base offset of a client's batch must be 0.");
    if (needs_records && b->count < 1) return refuse_header(KAFKA_INVALID_RECORD, "The record batch has no records.");
    if (needs_records && b->last_offset_delta != b->count - 1)
        return refuse_header(KAFKA_INVALID_RECORD, "The batch's last offset does not match its number of records.");
    if (record_batch_is_control(b)) return refuse_header(KAFKA_INVALID_RECORD, "Clients may not write control batches.");
    if (b->attributes & RECORD_BATCH_DELETE_HORIZON) return refuse_header(KAFKA_INVALID_RECORD, "Clients may not set a delete horizon.");
    if (b->producer_id < NO_PRODUCER_ID) return refuse_header(KAFKA_INVALID_RECORD, "The producer id is negative.");
    if (record_batch_has_producer(b) && (b->base_sequence < 0 || b->producer_epoch < 0)) {
        return refuse_header(KAFKA_INVALID_RECORD, "The batch has a producer id, but no valid epoch and sequence.");
    }
    if (record_batch_is_transactional(b) && !record_batch_has_producer(b)) {
        return refuse_header(KAFKA_INVALID_RECORD, "The batch is transactional, but has no producer id.");
    }
    /* No marker would follow this batch, so read_committed and compaction would stop. */
    if (record_batch_is_transactional(b) && !rules->allows_transactional)
        return refuse_header(KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
                             "The batch is transactional, but the request has no transactional id.");
    if (record_batch_is_log_append_time(b) && !rules->is_restore)
        return refuse_header(KAFKA_INVALID_TIMESTAMP, "Clients may not set the timestamp type to log append time.");
    return accept(b->max_timestamp);
}

static struct record_batch_verdict refuse_opening(enum err err)
{
    if (err == ERR_NO_SNAPPY)
        return refuse_header(KAFKA_UNSUPPORTED_COMPRESSION_TYPE, "This broker cannot check the batch, because " SNAPPY_MISSING ".");
    if (err == ERR_LIMIT) {
        struct record_batch_verdict v = refuse_header(KAFKA_INVALID_RECORD, "The batch expands beyond what the broker accepts.");
        v.is_beyond_cap = true;
        return v;
    }
    /* The checksum is right, so the producer itself made the damaged data. Not CORRUPT_MESSAGE: clients would send the batch again. */
    return refuse_header(KAFKA_INVALID_RECORD, "The batch's compressed data is damaged, although its checksum is right.");
}

static struct record_batch_verdict check_records(struct record_walker *walker, const struct record_batch *batch, struct slice records,
                                                 bool is_open, const struct record_batch_rules *rules)
{
    struct record_fault fault;
    struct record_walk seen = record_walk(walker, batch, records, is_open, rules, &fault, 1);
    if (seen.err) return refuse_opening(seen.err);
    if (seen.fault_count > 0) return refuse_record(fault.error, fault.index, fault.message);
    if (!seen.is_whole) return refuse_record(KAFKA_INVALID_RECORD, seen.index, "The record is malformed.");
    struct record_batch_verdict v = accept(record_batch_is_log_append_time(batch) ? batch->max_timestamp : seen.max_timestamp);
    v.is_misnumbered = seen.is_misnumbered;
    return v;
}

int32_t record_batch_list_faults(struct record_walker *walker, const struct record_batch *batch, const struct record_batch_rules *rules,
                                 struct record_fault *faults, int32_t max)
{
    return record_walk(walker, batch, record_batch_payload(batch), false, rules, faults, max).fault_count;
}

static struct record_batch_verdict check_header(const struct record_batch *batch, const struct record_batch_rules *rules)
{
    if (record_batch_size(batch) > rules->bytes_max) {
        return refuse_header(KAFKA_MESSAGE_TOO_LARGE, "The record batch is larger than the topic's max.message.bytes.");
    }
    if (!record_batch_is_crc_valid(batch))
        return refuse_header(KAFKA_CORRUPT_MESSAGE, "The record batch's checksum does not match its content.");
    if (!compression_is_known(record_batch_compression(batch))) {
        return refuse_header(KAFKA_UNSUPPORTED_COMPRESSION_TYPE, "The batch's compression is unknown.");
    }
    return rules->is_from_client ? check_client_header(batch, rules) : accept(batch->max_timestamp);
}

static bool is_timestamp_allowed(int64_t timestamp, const struct record_batch_rules *rules)
{
    return timestamp == NO_TIMESTAMP || (rules->timestamp_min <= timestamp && timestamp <= rules->timestamp_max);
}

/* Checks the timestamps in the header instead of those of the records. If the producer is honest, the records' timestamps lie between
 * them. */
static struct record_batch_verdict trust_header(const struct record_batch *batch, const struct record_batch_rules *rules)
{
    if (!is_timestamp_allowed(batch->base_timestamp, rules) || !is_timestamp_allowed(batch->max_timestamp, rules))
        return refuse_header(KAFKA_INVALID_TIMESTAMP, "The batch's timestamps are outside the range that the topic accepts.");
    return accept(batch->max_timestamp);
}

struct record_batch_verdict record_batch_validate(struct record_walker *walker, const struct record_batch *batch,
                                                  const struct record_batch_rules *rules)
{
    struct record_batch_verdict v = check_header(batch, rules);
    if (v.error) return v;
    bool is_compressed = record_batch_compression(batch) != COMPRESSION_NONE;
    if (is_compressed && rules->trusts_compressed && !rules->needs_keys) return trust_header(batch, rules);
    return check_records(walker, batch, record_batch_payload(batch), false, rules);
}

struct record_batch_verdict record_batch_validate_and_open(struct record_walker *walker, const struct record_batch *batch,
                                                           const struct record_batch_rules *rules, struct buf **opened)
{
    struct record_batch_verdict v = check_header(batch, rules);
    struct writer out;
    *opened = NULL;
    if (v.error || record_batch_compression(batch) == COMPRESSION_NONE)
        return v.error ? v : check_records(walker, batch, record_batch_payload(batch), true, rules);
    writer_init(&out, 0);
    enum err err = compression_decompress(record_batch_compression(batch), record_batch_payload(batch), rules->decompressed_max, &out);
    v = err ? refuse_opening(err) : check_records(walker, batch, writer_slice(&out), true, rules);
    if (v.error)
        writer_deinit(&out);
    else
        *opened = writer_take(&out);
    return v;
}
