/* Compares the two index files of a segment with its batches, and makes them again. An index may be as sparse as it likes, because the
 * files do not tell index.interval.bytes. */
#include "broker/cli/offline/audit_internal.h"
#include "common/checked.h"

#include <errno.h>

/* Kafka makes the indexes of an open segment at their full size, and cuts the zeros off when it closes the segment. */
static size_t size_without_padding(struct slice bytes, size_t entry_bytes)
{
    size_t size = bytes.n;
    if (size == entry_bytes) return size;
    while (size > 0 && bytes.p[size - 1] == 0) size--;
    return (size + entry_bytes - 1) / entry_bytes * entry_bytes;
}

static struct audit_index_file load_audited_index(struct audit_indexes *indexes, const char *suffix, size_t entry_bytes)
{
    struct slice path = arena_printf(&indexes->arena, "%s/%020lld%s", indexes->partition->path, (long long)indexes->base_offset, suffix);
    struct audit_index_file file = {.place = audit_whole((const char *)path.p)};
    int error = audit_read(&indexes->arena, file.place.path, &file.bytes);
    if (error) {
        file.fault = error == ENOENT ? "it is missing" : strerror(error);
    } else if (file.bytes.n % entry_bytes != 0) {
        file.place.position = (int64_t)(file.bytes.n - file.bytes.n % entry_bytes);
        file.fault = "it ends in the middle of an entry";
    } else {
        file.place.position = 0;
        if (!indexes->is_closed) file.bytes.n = size_without_padding(file.bytes, entry_bytes);
    }
    return file;
}

void audit_indexes_init(struct audit_indexes *indexes, struct audit_partition *partition, int64_t base_offset, bool is_closed)
{
    *indexes = (struct audit_indexes){.partition = partition, .base_offset = base_offset, .is_closed = is_closed};
    indexes->max_timestamp = indexes->kafka_timestamp = indexes->indexed_timestamp = indexes->owed_timestamp = NO_TIMESTAMP;
    indexes->max_timestamp_last = indexes->kafka_timestamp_last = -1;
    arena_init(&indexes->arena, SIZE_MAX);
    segment_index_init(&indexes->rebuilt);
    indexes->offsets = load_audited_index(indexes, ".index", OFFSET_INDEX_ENTRY_BYTES);
    indexes->times = load_audited_index(indexes, ".timeindex", TIME_INDEX_ENTRY_BYTES);
}

void audit_indexes_deinit(struct audit_indexes *indexes)
{
    segment_index_deinit(&indexes->rebuilt);
    arena_deinit(&indexes->arena);
}

/* ---- comparing ---- */

/* Sets file->place.offset to the offset of the next entry, and *value to its position or timestamp. False: there is none to compare. */
static bool peek_audited_entry(const struct audit_indexes *indexes, struct audit_index_file *file, int64_t *value)
{
    size_t at = (size_t)file->place.position;
    if (file->fault || at == file->bytes.n) return false;
    struct reader r = reader_make(slice_make(file->bytes.p + at, file->bytes.n - at));
    if (file == &indexes->times) *value = reader_i64(&r);
    file->place.offset = saturating_add_i64(indexes->base_offset, reader_i32(&r));
    if (file == &indexes->offsets) *value = reader_i32(&r);
    return true;
}

/* When older versions of Kafka append several batches at once, the entry has the position of the first and the offset of the last. */
static void compare_offset_entry(struct audit_indexes *indexes, int64_t last_offset, int64_t position)
{
    struct audit_index_file *file = &indexes->offsets;
    int64_t told_position = 0;
    if (!peek_audited_entry(indexes, file, &told_position)) return;
    indexes->is_position_seen |= told_position == position;
    if (file->place.offset > last_offset) return;
    if (file->place.offset < last_offset || !indexes->is_position_seen) {
        file->fault = "the entry does not lead to a batch that ends with this offset";
        return;
    }
    file->place.position += OFFSET_INDEX_ENTRY_BYTES;
    indexes->is_position_seen = false;
    indexes->owed_timestamp = indexes->max_timestamp;
}

static void compare_time_entry(struct audit_indexes *indexes, const struct record_batch *head)
{
    struct audit_index_file *file = &indexes->times;
    int64_t timestamp = 0, last_offset = record_batch_last_offset(head);
    if (!peek_audited_entry(indexes, file, &timestamp) || file->place.offset > last_offset) return;
    bool is_ours = timestamp == indexes->max_timestamp && last_offset == indexes->max_timestamp_last;
    bool is_kafkas = timestamp == indexes->kafka_timestamp && last_offset == indexes->kafka_timestamp_last;
    if (file->place.offset < head->base_offset || (!is_ours && !is_kafkas)) {
        file->fault = "the entry's timestamp is not first reached at this offset";
        return;
    }
    file->place.position += TIME_INDEX_ENTRY_BYTES;
    indexes->indexed_timestamp = timestamp;
}

static void add_rebuilt_time(struct audit_indexes *indexes)
{
    if (indexes->max_timestamp >= 0)
        segment_index_add_time(&indexes->rebuilt, indexes->max_timestamp, (uint32_t)(indexes->max_timestamp_last - indexes->base_offset));
}

void audit_indexes_add(struct audit_indexes *indexes, const struct record_batch *head, int64_t position)
{
    int64_t last_offset = record_batch_last_offset(head);
    if (head->max_timestamp > indexes->kafka_timestamp) {
        indexes->kafka_timestamp = head->max_timestamp;
        indexes->kafka_timestamp_last = last_offset;
    }
    if (head->count != 0 && head->max_timestamp > indexes->max_timestamp) {
        indexes->max_timestamp = head->max_timestamp;
        indexes->max_timestamp_last = last_offset;
    }
    compare_offset_entry(indexes, last_offset, position);
    compare_time_entry(indexes, head);
    if (position - indexes->rebuilt_position <= indexes->partition->audit->index_interval_bytes) return;
    segment_index_add_offset(&indexes->rebuilt, (uint32_t)(last_offset - indexes->base_offset), (uint32_t)position);
    add_rebuilt_time(indexes);
    indexes->rebuilt_position = position;
}

/* ---- the verdict ---- */

static bool write_rebuilt_index(struct audit_indexes *indexes, const char *path, const char *segment_path,
                                void (*encode)(const struct segment_index *, struct writer *))
{
    LOCAL_WRITER(w, segment_index_bytes(&indexes->rebuilt));
    encode(&indexes->rebuilt, &w);
    int error = audit_replace(&indexes->arena, indexes->partition->path, path, segment_path, writer_slice(&w));
    if (error) cli_note(indexes->partition->audit->command, "cannot write %s: %s", path, strerror(error));
    return !error;
}

/* Both files are written, because a node expects the time index to reach as far as the other one. So it comes first. */
static bool rebuild_audited_indexes(struct audit_indexes *indexes, const char *segment_path)
{
    add_rebuilt_time(indexes);
    return write_rebuilt_index(indexes, indexes->times.place.path, segment_path, segment_index_write_times) &&
           write_rebuilt_index(indexes, indexes->offsets.place.path, segment_path, segment_index_write_offsets);
}

void audit_indexes_judge(struct audit_indexes *indexes, const char *segment_path)
{
    struct audit *audit = indexes->partition->audit;
    struct audit_index_file *files[] = {&indexes->offsets, &indexes->times};
    int64_t value = 0;
    for (size_t i = 0; i < 2; i++)
        if (peek_audited_entry(indexes, files[i], &value)) files[i]->fault = "the segment has no batch for this entry";
    /* Retention takes the age of a closed segment from the last entry. */
    if (!indexes->times.fault && indexes->indexed_timestamp < (indexes->is_closed ? indexes->max_timestamp : indexes->owed_timestamp)) {
        indexes->times.fault = "it ends before the largest timestamp";
        indexes->times.place.offset = indexes->max_timestamp_last;
    }
    if (!indexes->offsets.fault && !indexes->times.fault) return;
    bool is_rebuilt = audit->wants_rebuild && rebuild_audited_indexes(indexes, segment_path);
    for (size_t i = 0; i < 2; i++)
        if (files[i]->fault) audit_report(audit, is_rebuilt ? AUDIT_REBUILT : AUDIT_INDEX, files[i]->place, "%s", files[i]->fault);
}
