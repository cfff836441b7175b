/* Dumps a .log file: its batches, and their records. */
#include "broker/cli/offline/dump_internal.h"
#include "broker/cli/reader/coordinator_record.h"
#include "common/checked.h"

#define CONTROL_ABORT  0
#define CONTROL_COMMIT 1
#define GAPS_TOLD_MAX  10 /* in one file: a compacted one may have millions */

static const char *timestamp_type_of(const struct record_batch *batch)
{
    return record_batch_is_log_append_time(batch) ? "LogAppendTime" : "CreateTime";
}

static void dump_batch_header(struct dump *dump, const struct record_batch *batch, int64_t position)
{
    dump_begin_row(dump, "batch", "");
    dump_number(dump, "baseOffset", batch->base_offset);
    dump_number(dump, "lastOffset", saturating_add_i64(batch->base_offset, batch->last_offset_delta));
    dump_number(dump, "count", batch->count);
    dump_number(dump, "baseSequence", batch->base_sequence);
    dump_number(dump, "lastSequence", record_batch_last_sequence(batch));
    dump_number(dump, "producerId", batch->producer_id);
    dump_number(dump, "producerEpoch", batch->producer_epoch);
    dump_number(dump, "partitionLeaderEpoch", batch->partition_leader_epoch);
    dump_flag(dump, "isTransactional", record_batch_is_transactional(batch));
    dump_flag(dump, "isControl", record_batch_is_control(batch));
    dump_optional(dump, "deleteHorizonMs", batch->attributes & RECORD_BATCH_DELETE_HORIZON, batch->base_timestamp);
    dump_number(dump, "position", position);
    dump_number(dump, timestamp_type_of(batch), batch->max_timestamp);
    dump_number(dump, "size", (int64_t)record_batch_size(batch));
    dump_number(dump, "magic", RECORD_BATCH_MAGIC);
    dump_text(dump, "compresscodec", compression_name(record_batch_compression(batch)));
    dump_number(dump, "crc", batch->crc);
    dump_flag(dump, "isvalid", record_batch_is_crc_valid(batch));
    dump_end_row(dump);
}

static void dump_header_keys(struct dump *dump, struct record record)
{
    struct record_header header;
    if (dump->is_json) {
        json_begin_array(&dump->json, "headerKeys");
        while (record_next_header(&record, &header)) json_put_text(&dump->json, NULL, header.key);
        json_end(&dump->json);
        return;
    }
    dump_text(dump, "headerKeys", "[");
    for (const char *comma = ""; record_next_header(&record, &header); comma = ",") (void)printf("%s%.*s", comma, SLICE_ARG(header.key));
    (void)putchar(']');
}

static void dump_control_record(struct dump *dump, const struct record *record)
{
    struct reader key = reader_make(record->key), value = reader_make(record->value);
    (void)reader_i16(&key); /* both begin with a version */
    (void)reader_i16(&value);
    int16_t type = reader_i16(&key);
    int32_t coordinator_epoch = reader_i32(&value);
    if (reader_ok(&key) && reader_ok(&value) && (type == CONTROL_ABORT || type == CONTROL_COMMIT)) {
        dump_text(dump, "endTxnMarker", type == CONTROL_COMMIT ? "COMMIT" : "ABORT");
        dump_number(dump, "coordinatorEpoch", coordinator_epoch);
    } else {
        dump_number(dump, "controlType", reader_ok(&key) ? type : -1);
    }
}

static void dump_record_metadata(struct dump *dump, const struct record_batch *batch, const struct record *record)
{
    int64_t sequence = ((int64_t)batch->base_sequence + record->offset_delta) & INT32_MAX;
    dump_number(dump, "offset", record->offset);
    dump_number(dump, timestamp_type_of(batch), record->timestamp);
    dump_number(dump, "keySize", slice_is_null(record->key) ? -1 : (int64_t)record->key.n);
    dump_number(dump, "valueSize", slice_is_null(record->value) ? -1 : (int64_t)record->value.n);
    dump_number(dump, "sequence", batch->base_sequence < 0 ? NO_SEQUENCE : sequence);
    dump_header_keys(dump, *record);
    if (record_batch_is_control(batch)) dump_control_record(dump, record);
}

/* Kafka prints the type of the key and the version of the value as strings. */
static void begin_decoded_part(struct dump *dump, const char *name, const char *label, int16_t number)
{
    char text[8];
    (void)snprintf(text, sizeof text, "%d", number);
    dump_name(dump, name);
    json_begin_object(&dump->json, dump->is_json ? name : NULL);
    json_put_text(&dump->json, label, slice_str(text));
}

static void dump_decoded_parts(struct dump *dump, struct coordinator_record *decoded)
{
    begin_decoded_part(dump, "key", "type", decoded->type);
    coordinator_record_put_key(decoded, &dump->json);
    json_end(&dump->json);
    if (!decoded->value.fields) {
        dump_text(dump, "payload", "<DELETE>");
        return;
    }
    begin_decoded_part(dump, "payload", "version", decoded->value.version);
    coordinator_record_put_value(decoded, &dump->json, true);
    json_end(&dump->json);
}

static bool dump_coordinator_record(struct dump *dump, const struct record *record)
{
    struct coordinator_record decoded;
    enum coordinator_topic topic = dump->decodes_offsets        ? TOPIC_OF_GROUPS
                                   : dump->decodes_transactions ? TOPIC_OF_TRANSACTIONS
                                                                : TOPIC_OF_SHARE_STATES;
    char why[128];
    long long offset = record->offset;
    if (slice_is_null(record->key)) {
        cli_note(dump->command, "the record at offset %lld has no key: this decoder is for the files of %s", offset,
                 coordinator_topic_name(topic));
        return false;
    }
    enum err err = coordinator_record_init(&decoded, topic, record->key, record->value);
    if (err == ERR_NOT_FOUND)
        (void)snprintf(why, sizeof why, "Unknown record type %d at offset %lld, skipping.", decoded.type, offset);
    else if (err)
        (void)snprintf(why, sizeof why, "Error at offset %lld, skipping. %s", offset, err_text(err));
    else
        dump_decoded_parts(dump, &decoded);
    if (err) dump_text(dump, "key", why);
    coordinator_record_deinit(&decoded);
    return true;
}

static void dump_value(struct dump *dump, const char *name, const struct value_type *type, struct slice bytes)
{
    if (dump->is_json) {
        value_put_json(type, &dump->json, name, bytes);
    } else if (!slice_is_null(bytes)) {
        dump_name(dump, name);
        value_print(type, bytes);
    }
}

static bool dump_record_data(struct dump *dump, const struct record *record)
{
    if (dump->decodes_offsets || dump->decodes_transactions || dump->decodes_share_states) return dump_coordinator_record(dump, record);
    if (!value_fits(dump->command, dump->key_type, record->key, "key", record->offset)) return false;
    if (!value_fits(dump->command, dump->value_type, record->value, "value", record->offset)) return false;
    dump_value(dump, "key", dump->key_type, record->key);
    dump_value(dump, "payload", dump->value_type, record->value);
    return true;
}

/* *last_offset is that of the record before, or -1. */
static bool dump_batch_records(struct dump *dump, const struct record_batch *batch, int64_t *last_offset)
{
    struct record_iterator records;
    enum err err = record_iterator_init(&records, batch, DUMP_BYTES_MAX);
    bool is_shown = true;
    for (struct record record; !err && is_shown && record_iterator_next(&records, &record); *last_offset = record.offset) {
        if (*last_offset >= 0 && record.offset != saturating_add_i64(*last_offset, 1) && ++dump->gap_count <= GAPS_TOLD_MAX)
            cli_note(dump->command, "Non-consecutive offsets in %s: %lld is followed by %lld", dump->path, (long long)*last_offset,
                     (long long)record.offset);
        dump_begin_row(dump, "record", "| ");
        if (!dump->skips_metadata) dump_record_metadata(dump, batch, &record);
        if (dump->shows_data && !record_batch_is_control(batch)) is_shown = dump_record_data(dump, &record);
        dump_end_row(dump);
    }
    if (!err && is_shown && !record_iterator_is_whole(&records)) err = ERR_CORRUPT;
    if (err)
        cli_note(dump->command, "cannot read the records of the batch at offset %lld of %s: %s; --files alone lists the batches after it",
                 (long long)batch->base_offset, dump->path, err_text(err));
    record_iterator_deinit(&records);
    return is_shown && !err;
}

bool dump_segment(struct dump *dump, struct dump_file *file)
{
    struct record_batch batch;
    int64_t position = 0, last_offset = -1;
    enum err err;
    file->size = min_i64(file->size, dump->bytes_max);
    dump->gap_count = 0;
    while ((err = dump_file_batch(dump, file, position, &batch)) == ERR_OK && !ferror(stdout)) {
        dump_batch_header(dump, &batch, position);
        if (dump->shows_records && !dump_batch_records(dump, &batch, &last_offset)) return false;
        position += (int64_t)record_batch_size(&batch);
        progress_update(dump->progress, position, file->size);
    }
    if (err == ERR_AGAIN && position < file->size && dump->bytes_max == INT32_MAX)
        dump_remark(dump, "Found %lld invalid bytes at the end of %s", (long long)(file->size - position), dump->name);
    if (dump->gap_count > GAPS_TOLD_MAX)
        cli_note(dump->command, "Non-consecutive offsets in %s: %lld places in all, as compaction leaves them", dump->path,
                 (long long)dump->gap_count);
    return err == ERR_AGAIN;
}
