/* Dumps the files that are derived from a segment: its two indexes, which are compared with it, the snapshot of the producers, the aborted
 * transactions and the leader epochs. */
#include "broker/cli/offline/dump_internal.h"
#include "broker/storage/log/epoch_cache.h"
#include "broker/storage/log/segment_index.h"
#include "common/checked.h"
#include "common/crc32c.h"

#include <limits.h>

#define PRODUCER_ENTRY_BYTES 46
#define SNAPSHOT_VERSION     1

struct dumped_index {
    bool is_of_times;
    struct slice bytes;
    size_t entry_bytes, count;
    struct dump_file segment;
};

struct dumped_entry {
    int64_t offset, position, timestamp;
};

static struct dumped_entry dumped_entry_at(const struct dump *dump, const struct dumped_index *index, size_t i)
{
    struct reader r = reader_make(slice_make(index->bytes.p + i * index->entry_bytes, index->entry_bytes));
    struct dumped_entry entry = {.timestamp = index->is_of_times ? reader_i64(&r) : 0};
    entry.offset = saturating_add_i64(dump->base_offset, reader_i32(&r));
    entry.position = index->is_of_times ? 0 : reader_u32(&r);
    return entry;
}

/* Returns false at the end, and at the zeros that fill the index of an active segment. */
static bool next_dumped_entry(const struct dump *dump, const struct dumped_index *index, size_t i, struct dumped_entry *entry)
{
    if (i == index->count) return false;
    progress_update(dump->progress, (int64_t)i, (int64_t)index->count);
    *entry = dumped_entry_at(dump, index, i);
    return i == 0 || entry->offset != dump->base_offset;
}

/* Kafka fills a new index with zeros, and its tool prints the first of them as an entry. That one describes no batch. */
static bool is_dumped_padding(const struct dump *dump, const struct dumped_index *index, struct dumped_entry entry)
{
    return index->count > 1 && entry.offset == dump->base_offset && entry.position == 0 && entry.timestamp == 0;
}

static bool check_index_sanity(struct dump *dump, const struct dumped_index *index)
{
    const char *fault = index->bytes.n % index->entry_bytes ? "it ends in the middle of an entry" : NULL;
    if (index->count) {
        struct dumped_entry first = dumped_entry_at(dump, index, 0), last = dumped_entry_at(dump, index, index->count - 1);
        if (last.offset < dump->base_offset || last.timestamp < first.timestamp) fault = "its last entry lies before the first";
    }
    if (fault)
        cli_note(dump->command, "%s (%zu bytes) is damaged: %s", dump->path, index->bytes.n, fault);
    else
        dump_remark(dump, "%s passed sanity check.", dump->path);
    return !fault;
}

static bool verify_offset_entry(const struct dump *dump, struct dump_file *segment, struct dumped_entry entry)
{
    struct record_batch batch;
    enum err err = dump_file_batch(dump, segment, entry.position, &batch);
    if (err == ERR_AGAIN)
        cli_note(dump->command, "%s points to position %lld, where the segment of %lld bytes has no whole batch", dump->path,
                 (long long)entry.position, (long long)segment->size);
    if (err) return false;
    int64_t last_offset = saturating_add_i64(batch.base_offset, batch.last_offset_delta);
    if (last_offset != entry.offset)
        cli_note(dump->command, "Mismatch in %s: Index offset: %lld, log offset: %lld", dump->path, (long long)entry.offset,
                 (long long)last_offset);
    return true;
}

static bool dump_offset_entries(struct dump *dump, struct dumped_index *index)
{
    struct dumped_entry entry;
    for (size_t i = 0; next_dumped_entry(dump, index, i, &entry); i++) {
        if (!is_dumped_padding(dump, index, entry) && !verify_offset_entry(dump, &index->segment, entry)) return false;
        if (dump->only_verifies) continue;
        dump_begin_row(dump, "index", "");
        dump_number(dump, "offset", entry.offset);
        dump_number(dump, "position", entry.position);
        dump_end_row(dump);
    }
    return true;
}

/* Moves *position forward to the batch that holds the entry's offset. */
static bool verify_time_entry(const struct dump *dump, struct dump_file *segment, struct dumped_entry entry, int64_t *position)
{
    struct record_batch batch;
    int64_t last_offset = -1;
    enum err err;
    while ((err = dump_file_batch(dump, segment, *position, &batch)) == ERR_OK) {
        last_offset = saturating_add_i64(batch.base_offset, batch.last_offset_delta);
        if (last_offset >= entry.offset) break;
        *position += (int64_t)record_batch_size(&batch);
    }
    if (err && err != ERR_AGAIN) return false;
    if (err || last_offset != entry.offset)
        cli_note(dump->command, "Mismatch in %s: Indexed offset: %lld, found log offset: %lld", dump->path, (long long)entry.offset,
                 (long long)last_offset);
    else if (batch.max_timestamp != entry.timestamp)
        cli_note(dump->command, "Mismatch in %s: Index timestamp: %lld, log timestamp: %lld", dump->path, (long long)entry.timestamp,
                 (long long)batch.max_timestamp);
    return true;
}

static bool dump_time_entries(struct dump *dump, struct dumped_index *index)
{
    struct dumped_entry entry;
    int64_t position = 0, previous = NO_TIMESTAMP;
    for (size_t i = 0; next_dumped_entry(dump, index, i, &entry); i++) {
        if (!is_dumped_padding(dump, index, entry) && !verify_time_entry(dump, &index->segment, entry, &position)) return false;
        if (entry.timestamp <= previous)
            cli_note(dump->command, "Out of order in %s: timestamp %lld follows %lld", dump->path, (long long)entry.timestamp,
                     (long long)previous);
        previous = entry.timestamp;
        if (dump->only_verifies) continue;
        dump_begin_row(dump, "timeindex", "");
        dump_number(dump, "timestamp", entry.timestamp);
        dump_number(dump, "offset", entry.offset);
        dump_end_row(dump);
    }
    return true;
}

static bool dump_index(struct dump *dump, struct dump_file *file, bool is_of_times)
{
    struct dumped_index index = {.is_of_times = is_of_times,
                                 .entry_bytes = is_of_times ? TIME_INDEX_ENTRY_BYTES : OFFSET_INDEX_ENTRY_BYTES};
    char segment_path[PATH_MAX];
    bool is_read = true;
    (void)snprintf(segment_path, sizeof segment_path, "%.*s.log", (int)(dump->name + strcspn(dump->name, ".") - dump->path), dump->path);
    if (!dump_file_read(dump, file, 0, file->size, &index.bytes) || !dump_file_open(dump, &index.segment, segment_path)) return false;
    index.count = index.bytes.n / index.entry_bytes;
    if (!is_of_times && index.count == 0)
        dump_remark(dump, "%s is empty.", dump->path);
    else if (dump->only_checks_sanity)
        is_read = check_index_sanity(dump, &index);
    else
        is_read = is_of_times ? dump_time_entries(dump, &index) : dump_offset_entries(dump, &index);
    dump_file_close(&index.segment);
    return is_read;
}

bool dump_offset_index(struct dump *dump, struct dump_file *file) { return dump_index(dump, file, false); }
bool dump_time_index(struct dump *dump, struct dump_file *file) { return dump_index(dump, file, true); }

static void dump_producer_entry(struct dump *dump, struct reader *r)
{
    dump_begin_row(dump, "producer", "");
    dump_number(dump, "producerId", reader_i64(r));
    dump_number(dump, "producerEpoch", reader_i16(r));
    int64_t last_sequence = reader_i32(r), last_offset = reader_i64(r), offset_delta = reader_i32(r), timestamp = reader_i64(r);
    dump_number(dump, "coordinatorEpoch", reader_i32(r));
    int64_t transaction_offset = reader_i64(r);
    dump_optional(dump, "currentTxnFirstOffset", transaction_offset >= 0, transaction_offset);
    dump_number(dump, "lastTimestamp", timestamp);
    if (last_offset >= 0) {
        dump_number(dump, "firstSequence", (last_sequence - offset_delta) & INT32_MAX);
        dump_number(dump, "lastSequence", last_sequence);
        dump_number(dump, "lastOffset", last_offset);
        dump_number(dump, "offsetDelta", offset_delta);
        dump_number(dump, "timestamp", timestamp);
    }
    dump_end_row(dump);
}

/* broker/storage/log/producer_snapshot.c has the format. Its reader merges the entries of a producer, while this shows each. */
bool dump_producer_snapshot(struct dump *dump, struct dump_file *file)
{
    struct slice bytes;
    if (!dump_file_read(dump, file, 0, file->size, &bytes)) return false;
    struct reader r = reader_make(bytes);
    int16_t version = reader_i16(&r);
    uint32_t stored = reader_u32(&r), computed = crc32c(slice_make(r.p, r.left));
    size_t count = reader_u32(&r);
    if (!reader_ok(&r) || version != SNAPSHOT_VERSION || stored != computed || count != r.left / PRODUCER_ENTRY_BYTES) {
        cli_note(dump->command, "%s is damaged: version %d, %zu entries in %zu bytes, stored CRC %u, computed CRC %u", dump->path, version,
                 count, bytes.n, stored, computed);
        return true;
    }
    for (size_t i = 0; i < count; i++) dump_producer_entry(dump, &r);
    return true;
}

bool dump_aborted_transactions(struct dump *dump, struct dump_file *file)
{
    struct slice bytes;
    if (!dump_file_read(dump, file, 0, file->size, &bytes)) return false;
    struct reader r = reader_make(bytes);
    while (r.left >= DUMP_ABORTED_ENTRY_BYTES) {
        dump_begin_row(dump, "aborted", "");
        dump_number(dump, "version", reader_i16(&r));
        dump_number(dump, "producerId", reader_i64(&r));
        dump_number(dump, "firstOffset", reader_i64(&r));
        dump_number(dump, "lastOffset", reader_i64(&r));
        dump_number(dump, "lastStableOffset", reader_i64(&r));
        dump_end_row(dump);
    }
    if (r.left) cli_note(dump->command, "%s (%zu bytes) is damaged: it ends in the middle of an entry", dump->path, bytes.n);
    return true;
}

bool dump_leader_epochs(struct dump *dump, struct dump_file *file)
{
    struct slice text;
    struct epoch_cache epochs;
    if (!dump_file_read(dump, file, 0, file->size, &text)) return false;
    epoch_cache_init(&epochs);
    bool is_good = text.n == 0 || epoch_cache_parse(&epochs, text);
    if (!is_good) cli_note(dump->command, "%s is damaged: it is not a whole list of rising epochs and offsets", dump->path);
    for (uint32_t i = 0; i < epochs.count; i++) {
        dump_begin_row(dump, "epoch", "");
        dump_number(dump, "leaderEpoch", epochs.entries[i].epoch);
        dump_number(dump, "startOffset", epochs.entries[i].start);
        dump_end_row(dump);
    }
    epoch_cache_deinit(&epochs);
    return is_good;
}
