#include "broker/cli/migrate/kraft_log.h"

#include "broker/cli/migrate/folder.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/str.h"
#include "proto/schema.h"

#include <inttypes.h>

#define KRAFT_FRAME_VERSION   1
#define KRAFT_BATCH_BYTES_MAX ((size_t)8 << 20)
#define WRITTEN_BATCH_BYTES   ((size_t)512 << 10)
#define WRITTEN_EPOCH         1
#define SNAPSHOT_SUFFIX       ".checkpoint"
#define OFFSET_DIGITS         20
#define EPOCH_DIGITS          10

enum kraft_control { CONTROL_HEADER = 3, CONTROL_FOOTER = 4, CONTROL_KRAFT_VERSION = 5, CONTROL_VOTERS = 6 };

void kraft_log_init(struct kraft_log *log)
{
    *log = (struct kraft_log){0};
    arena_init(&log->arena, SIZE_MAX);
}

void kraft_log_deinit(struct kraft_log *log)
{
    mem_free(log->records);
    arena_deinit(&log->arena);
}

/* ---- records: each function says what is wrong, or NULL ---- */

static void *decode_kraft_message(struct kraft_log *log, enum kmsg kmsg, int16_t version, struct slice bytes)
{
    if (!codec_has_version(kmsg, version)) return NULL;
    void *fields = arena_calloc(&log->arena, 1, codec_struct_size(kmsg));
    return codec_decode_exact(kmsg, version, arena_copy(&log->arena, bytes), &log->arena, fields) == ERR_OK ? fields : NULL;
}

static const char *take_control_record(struct kraft_log *log, const struct record *record)
{
    struct reader key = reader_make(record->key), value = reader_make(record->value);
    (void)reader_i16(&key);
    int16_t type = reader_i16(&key);
    log->has_footer = type == CONTROL_FOOTER;
    if (type != CONTROL_VOTERS) return NULL;
    log->voters = decode_kraft_message(log, KMSG_VOTERS_RECORD, reader_i16(&value), record->value);
    return log->voters ? NULL : "a list of voters that cannot be read";
}

/* KMSG_COUNT: unknown. */
static enum kmsg find_kraft_type(uint32_t type)
{
    int kmsg = 0;
    while (kmsg < KMSG_COUNT && (schema_messages[kmsg].kind != SCHEMA_METADATA || (uint32_t)schema_messages[kmsg].key != type)) kmsg++;
    return (enum kmsg)kmsg;
}

static void keep_kraft_record(struct kraft_log *log, struct kraft_record record)
{
    if (record.kmsg == KMSG_BEGIN_TRANSACTION_RECORD) {
        log->is_in_transaction = true;
    } else if (record.kmsg == KMSG_END_TRANSACTION_RECORD) {
        log->is_in_transaction = false;
    } else if (record.kmsg == KMSG_ABORT_TRANSACTION_RECORD) {
        log->is_in_transaction = false;
        log->read_count = log->count;
    } else {
        ARRAY_GROW(log->records, log->read_count, log->capacity, 64);
        log->records[log->read_count++] = record;
    }
    if (!log->is_in_transaction) log->count = log->read_count;
}

static const char *take_metadata_record(struct kraft_log *log, const struct record *record)
{
    struct reader r = reader_make(record->value);
    uint32_t frame = reader_uvarint32(&r), type = reader_uvarint32(&r), version = reader_uvarint32(&r);
    enum kmsg kmsg = find_kraft_type(type);
    log->has_footer = false;
    if (kmsg == KMSG_NO_OP_RECORD) return NULL;
    bool is_known = reader_ok(&r) && frame == KRAFT_FRAME_VERSION && kmsg != KMSG_COUNT && version <= INT16_MAX;
    void *fields = is_known ? decode_kraft_message(log, kmsg, (int16_t)version, reader_bytes(&r, r.left)) : NULL;
    if (!fields)
        return (const char *)arena_printf(&log->arena, "a record of type %u, version %u, which this version of Skiff cannot read", type,
                                          version)
            .p;
    keep_kraft_record(log, (struct kraft_record){kmsg, fields});
    return NULL;
}

static const char *take_kraft_batch(struct kraft_log *log, const struct record_batch *batch)
{
    struct record_iterator records;
    struct record record;
    if (!record_batch_is_crc_valid(batch)) return "a batch with a wrong checksum";
    const char *damaged = "a batch whose records cannot be read";
    const char *wrong = record_iterator_init(&records, batch, KRAFT_BATCH_BYTES_MAX) ? damaged : NULL;
    while (!wrong && record_iterator_next(&records, &record))
        wrong = record_batch_is_control(batch) ? take_control_record(log, &record) : take_metadata_record(log, &record);
    if (!wrong && !record_iterator_is_whole(&records)) wrong = damaged;
    record_iterator_deinit(&records);
    return wrong;
}

/* ---- files ---- */

/* Segments begin before the snapshot. */
static const char *take_segment_batch(struct kraft_log *log, const struct record_batch *batch)
{
    if (batch->base_offset < 0 || batch->last_offset_delta < 0 || batch->base_offset > INT64_MAX / 2)
        return "a batch without valid offsets";
    if (record_batch_next_offset(batch) <= log->end_offset) return NULL;
    if (batch->base_offset != log->end_offset)
        return (const char *)arena_printf(&log->arena, "offset %" PRId64 " where %" PRId64 " is due", batch->base_offset, log->end_offset)
            .p;
    log->end_offset = record_batch_next_offset(batch);
    log->epoch = batch->partition_leader_epoch;
    return take_kraft_batch(log, batch);
}

static bool take_kraft_file(struct kraft_log *log, const char *path, struct slice bytes,
                            const char *(*take)(struct kraft_log *log, const struct record_batch *batch), struct findings *findings)
{
    struct record_batch batch;
    for (size_t at = 0; at < bytes.n; at += record_batch_size(&batch)) {
        const char *wrong = record_batch_parse(slice_make(bytes.p + at, bytes.n - at), &batch) ? "no whole batch" : take(log, &batch);
        if (wrong) return findings_refuse(findings, "%s has %s at byte %zu", path, wrong, at);
    }
    return true;
}

static bool parse_snapshot_name(const char *name, int64_t *offset, int32_t *epoch)
{
    int64_t number = 0;
    return strlen(name) == OFFSET_DIGITS + 1 + EPOCH_DIGITS + strlen(SNAPSHOT_SUFFIX) && str_ends_with(name, SNAPSHOT_SUFFIX) &&
           str_parse_i64(slice_make(name, OFFSET_DIGITS), offset) &&
           str_parse_i64(slice_make(name + OFFSET_DIGITS + 1, EPOCH_DIGITS), &number) && checked_narrow_i32(number, epoch);
}

bool kraft_log_add_snapshot(struct kraft_log *log, const char *path, struct slice bytes, struct findings *findings)
{
    const char *slash = strrchr(path, '/');
    if (!parse_snapshot_name(slash ? slash + 1 : path, &log->end_offset, &log->epoch))
        return findings_refuse(findings, "%s has not the name of a snapshot", path);
    if (!take_kraft_file(log, path, bytes, take_kraft_batch, findings)) return false;
    return log->has_footer || findings_refuse(findings, "%s is cut short", path);
}

bool kraft_log_add_segment(struct kraft_log *log, const char *path, struct slice bytes, struct findings *findings)
{
    return take_kraft_file(log, path, bytes, take_segment_batch, findings);
}

static bool read_kraft_file(struct kraft_log *log, const char *path, struct findings *findings)
{
    struct slice bytes;
    enum err err = file_map(path, &bytes);
    if (err) return findings_refuse(findings, "%s cannot be read: %s", path, err_text(err));
    bool is_read = (str_ends_with(path, SNAPSHOT_SUFFIX) ? kraft_log_add_snapshot : kraft_log_add_segment)(log, path, bytes, findings);
    file_unmap(bytes);
    return is_read;
}

bool kraft_log_read_folder(struct kraft_log *log, struct env *env, const char *path, struct findings *findings)
{
    struct folder folder;
    const char *snapshot = NULL;
    enum err err = folder_list(env, &log->arena, path, &folder);
    if (err) return findings_refuse(findings, "%s cannot be read: %s", path, err_text(err));
    for (size_t i = 0; i < folder.count; i++)
        if (str_ends_with(folder.entries[i].name, SNAPSHOT_SUFFIX)) snapshot = folder.entries[i].name;
    bool is_read = !snapshot || read_kraft_file(log, folder_join(&log->arena, path, snapshot), findings);
    for (size_t i = 0; is_read && i < folder.count; i++)
        if (str_ends_with(folder.entries[i].name, ".log"))
            is_read = read_kraft_file(log, folder_join(&log->arena, path, folder.entries[i].name), findings);
    return is_read;
}

/* ---- writing ---- */

static void end_kraft_batch(struct kraft_snapshot *snapshot)
{
    if (!snapshot->has_batch) return;
    struct buf *batch = record_batch_builder_finish(&snapshot->batch);
    writer_bytes(&snapshot->bytes, buf_slice(batch));
    buf_unref(batch);
    snapshot->has_batch = false;
}

/* Control records have a key, and batches of their own. */
static void add_kraft_record(struct kraft_snapshot *snapshot, struct slice key, struct writer *value, enum kmsg kmsg, int16_t version,
                             const void *fields)
{
    bool is_control = !slice_is_null(key);
    enum err err = codec_encode(kmsg, version, fields, value);
    if (!snapshot->err) snapshot->err = err;
    if (snapshot->has_batch &&
        (snapshot->batch.spec.is_control != is_control || record_batch_builder_size(&snapshot->batch) > WRITTEN_BATCH_BYTES))
        end_kraft_batch(snapshot);
    if (!snapshot->has_batch) {
        struct record_batch_spec spec;
        record_batch_spec_init(&spec);
        spec.base_offset = snapshot->next_offset, spec.partition_leader_epoch = WRITTEN_EPOCH, spec.is_control = is_control;
        record_batch_builder_init(&snapshot->batch, &spec);
        snapshot->has_batch = true;
    }
    record_batch_builder_add(&snapshot->batch, snapshot->timestamp, key, writer_slice(value), NULL, 0);
    snapshot->next_offset++;
    writer_deinit(value);
}

static void add_kraft_control(struct kraft_snapshot *snapshot, enum kraft_control type, enum kmsg kmsg, const void *fields)
{
    const uint8_t key[4] = {0, 0, 0, (uint8_t)type};
    struct writer value;
    writer_init(&value, 64);
    add_kraft_record(snapshot, slice_make(key, sizeof key), &value, kmsg, 0, fields);
}

void kraft_snapshot_begin(struct kraft_snapshot *snapshot, int64_t end_offset, int64_t timestamp, const struct voters_record *voters)
{
    *snapshot = (struct kraft_snapshot){.end_offset = end_offset, .timestamp = timestamp};
    writer_init(&snapshot->bytes, 4096);
    add_kraft_control(snapshot, CONTROL_HEADER, KMSG_SNAPSHOT_HEADER_RECORD,
                      &(struct snapshot_header_record){.last_contained_log_timestamp = timestamp});
    if (!voters) return;
    add_kraft_control(snapshot, CONTROL_KRAFT_VERSION, KMSG_K_RAFT_VERSION_RECORD, &(struct k_raft_version_record){.k_raft_version = 1});
    add_kraft_control(snapshot, CONTROL_VOTERS, KMSG_VOTERS_RECORD, voters);
}

void kraft_snapshot_add(struct kraft_snapshot *snapshot, enum kmsg kmsg, int16_t version, const void *fields)
{
    struct writer value;
    writer_init(&value, 128);
    writer_uvarint(&value, KRAFT_FRAME_VERSION);
    writer_uvarint(&value, (uint16_t)schema_messages[kmsg].key);
    writer_uvarint(&value, (uint16_t)version);
    add_kraft_record(snapshot, SLICE_NULL, &value, kmsg, version, fields);
}

const char *kraft_snapshot_end(struct kraft_snapshot *snapshot, struct arena *arena)
{
    end_kraft_batch(snapshot);
    add_kraft_control(snapshot, CONTROL_FOOTER, KMSG_SNAPSHOT_FOOTER_RECORD, &(struct snapshot_footer_record){0});
    end_kraft_batch(snapshot);
    return (const char *)arena_printf(arena, "%0*" PRId64 "-%0*d" SNAPSHOT_SUFFIX, OFFSET_DIGITS, snapshot->end_offset, EPOCH_DIGITS,
                                      WRITTEN_EPOCH)
        .p;
}
