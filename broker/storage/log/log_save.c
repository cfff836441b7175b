/* Saves the indexes of the open segment and the producers now and then, so that recovery need not read that segment from its beginning.
 *
 * A save appends the new entries to .index and .timeindex, writes a producer snapshot, and writes two notes to SAVED_INDEX_FILE: its own
 * and that of the save before it. A note says how many entries of both indexes are right, and has their checksum.
 *
 * No record depends on a save (D-SAVE):
 *
 *   1. A note covers only batches below the recovery point, and recovery skips only those below the recovery point that it is told.
 *
 *   2. A power cut may leave any part of a save. Then a checksum is wrong, and recovery takes the older note or reads the whole segment.
 *
 *   3. Whoever cuts or replaces a segment also changes its index files: this release, earlier ones and Kafka. So an outdated note has a
 *      wrong checksum, too.
 *
 *   4. The batch of a note's last entry must have the note's leader epoch. Logs that agree in offset and epoch agree in all before it. */
#include "broker/storage/log/recovery_internal.h"

#include "common/checked.h"
#include "common/mem.h"

#include <stdio.h>

#define SAVE_AFTER_BYTES      ((int64_t)SEGMENT_CHUNK_SCAN) /* less than this costs recovery one read, as a note does */
#define SAVE_BYTES_A_PRODUCER 2048                          /* so that snapshots add about a tenth to what is written, at most */
#define NOTE_COUNT            2
#define NOTE_FILE_BYTES_MAX   512

struct save_note {
    int64_t base_offset;
    uint32_t offset_count, time_count, crc;
    int32_t epoch; /* -1: that batch is below the log start */
};

/* ---- saving ---- */

static uint32_t savable_count(const struct plog *log)
{
    const struct segment *active = plog_active(log);
    int64_t last = plog_recoverable_end(log) - 1 - active->base_offset;
    return last < 0 ? 0 : segment_index_count_up_to(&active->index, (uint32_t)last);
}

static int64_t position_of_count(const struct segment_index *index, uint32_t count)
{
    return count ? index->offsets[count - 1].position : 0;
}

bool plog_wants_save(const struct plog *log)
{
    if (log->is_failed || log->is_deleted || plog_is_busy(log)) return false;
    const struct segment *active = plog_active(log);
    if (active->index.offset_count == active->saved_count || active->health.is_suspect || active->health.flaw_count > 0) return false;
    int64_t least = min_i64(SAVE_AFTER_BYTES, log->config.segment_bytes / 8);
    least = max_i64(least, (int64_t)map_count(&log->producers.producers) * SAVE_BYTES_A_PRODUCER - SAVE_AFTER_BYTES);
    return position_of_count(&active->index, savable_count(log)) - position_of_count(&active->index, active->saved_count) > least;
}

/* Makes `bytes` the end of the file, from `position` on. ERR_NOT_FOUND: the file ends before that. Frees the path. */
static enum err write_file_end(struct env *env, char *path, int64_t position, struct slice bytes, struct file_set *set)
{
    struct env_file *file = NULL;
    int64_t size = 0, end = position + (int64_t)bytes.n;
    enum err err = env_open(env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file);
    mem_free(path);
    if (!err) err = env_file_size(file, &size);
    if (!err && size < position) err = ERR_NOT_FOUND;
    if (!err && bytes.n > 0) err = env_pwritev(env, file, &bytes, 1, position);
    if (!err && size > end) err = env_truncate(env, file, end);
    if (!err) file_set_add_file(set, file);
    env_file_unref(file);
    return err;
}

static enum err append_index_entries(const struct segment *segment, uint32_t count, struct file_set *set)
{
    struct env *env = segment->shared->env;
    struct segment_index old = segment_index_front(&segment->index, segment->saved_count);
    struct segment_index fresh = segment_index_front(&segment->index, count);
    struct writer offsets, times;
    fresh.offsets += old.offset_count;
    fresh.offset_count -= old.offset_count;
    if (old.time_count > 0) fresh.times += old.time_count;
    fresh.time_count -= old.time_count;
    writer_init(&offsets, (size_t)fresh.offset_count * OFFSET_INDEX_ENTRY_BYTES);
    writer_init(&times, (size_t)fresh.time_count * TIME_INDEX_ENTRY_BYTES);
    segment_index_write_offsets(&fresh, &offsets);
    segment_index_write_times(&fresh, &times);
    enum err err = write_file_end(env, segment_path(segment->directory, segment->base_offset, ".index"),
                                  (int64_t)old.offset_count * OFFSET_INDEX_ENTRY_BYTES, writer_slice(&offsets), set);
    if (!err)
        err = write_file_end(env, segment_path(segment->directory, segment->base_offset, ".timeindex"),
                             (int64_t)old.time_count * TIME_INDEX_ENTRY_BYTES, writer_slice(&times), set);
    writer_deinit(&offsets);
    writer_deinit(&times);
    return err;
}

static void put_save_note(struct writer *w, const struct plog *log, uint32_t count)
{
    const struct segment *active = plog_active(log);
    struct segment_index front = segment_index_front(&active->index, count);
    writer_i64(w, active->base_offset);
    writer_u32(w, front.offset_count);
    writer_u32(w, front.time_count);
    writer_u32(w, segment_index_crc(&front));
    writer_i32(w, count ? plog_epoch_at(log, active->base_offset + front.offsets[count - 1].relative) : -1);
}

static enum err write_save_notes(const struct plog *log, uint32_t count, struct file_set *set)
{
    char *path = mem_alloc(PATH_BYTES_MAX);
    (void)snprintf(path, PATH_BYTES_MAX, "%s/" SAVED_INDEX_FILE, log->directory);
    LOCAL_WRITER(w, NOTE_FILE_BYTES_MAX);
    put_save_note(&w, log, count);
    put_save_note(&w, log, plog_active(log)->saved_count);
    return write_file_end(log->shared->env, path, 0, writer_slice(&w), set);
}

/* If space or descriptors are missing, a later save makes up for this one. */
enum err plog_save(struct plog *log, struct file_set *set)
{
    if (!plog_wants_save(log)) return ERR_OK;
    struct segment *active = plog_active(log);
    uint32_t count = savable_count(log);
    active->is_index_written = false;
    enum err err = append_index_entries(active, count, set);
    if (err == ERR_NOT_FOUND) segment_forget_index_files(active);
    if (!err) err = plog_write_snapshot_to(log, set);
    if (!err) err = write_save_notes(log, count, set);
    if (!err) active->saved_count = count;
    if (!err) err = plog_thin_snapshots(log);
    file_set_add_directory(set, log->directory);
    return err == ERR_IO ? plog_check(log, err) : ERR_OK;
}

/* ---- recovery ---- */

/* A note that is missing or of another segment has no entries. */
static enum err read_save_notes(const struct recovery *recovery, const struct segment *segment, struct save_note notes[static NOTE_COUNT])
{
    struct buf *bytes = NULL;
    if (!recovery->has_notes) return ERR_OK;
    enum err err = file_read_wait(segment->shared->env, segment->directory, SAVED_INDEX_FILE, NOTE_FILE_BYTES_MAX, &bytes);
    if (err) return err == ERR_IO ? err : ERR_OK;
    struct reader r = reader_make(buf_slice(bytes));
    for (size_t i = 0; i < NOTE_COUNT; i++) {
        struct save_note note = {.base_offset = reader_i64(&r)};
        note.offset_count = reader_u32(&r);
        note.time_count = reader_u32(&r);
        note.crc = reader_u32(&r);
        note.epoch = reader_i32(&r);
        if (reader_ok(&r) && note.base_offset == segment->base_offset) notes[i] = note;
    }
    buf_unref(bytes);
    return ERR_OK;
}

static bool is_note_of_index(const struct save_note *note, const struct segment_index *index)
{
    if (note->offset_count == 0 || note->offset_count > index->offset_count) return false;
    struct segment_index front = segment_index_front(index, note->offset_count);
    return front.time_count == note->time_count && segment_index_crc(&front) == note->crc;
}

enum err recovery_count_saved(const struct recovery *recovery, struct segment *segment)
{
    struct save_note notes[NOTE_COUNT] = {0};
    enum err err = read_save_notes(recovery, segment, notes);
    if (is_note_of_index(&notes[0], &segment->index)) segment->saved_count = notes[0].offset_count;
    return err;
}

/* Reads the header of the last batch that the first `count` entries name. */
static enum err read_indexed_head(struct segment_cursor *cursor, uint32_t count, struct record_batch *head, size_t *size)
{
    const struct segment *segment = cursor->segment;
    const struct offset_entry *entry = &segment->index.offsets[count - 1];
    enum err err = segment_cursor_head(cursor, entry->position, head, size);
    return !err && record_batch_last_offset(head) - segment->base_offset != entry->relative ? ERR_CORRUPT : err;
}

/* Makes the segment end with the batch of entry number `count`, as it did when that was appended. */
static void end_at_entry(struct segment *segment, uint32_t count, const struct record_batch *head, size_t size)
{
    segment->index = segment_index_front(&segment->index, count);
    segment_take_last_time(segment);
    segment->size = position_of_count(&segment->index, count) + (int64_t)size;
    segment->bytes_since_index = (int64_t)size;
    segment->next_offset = record_batch_next_offset(head);
    segment->saved_count = count;
}

/* ERR_CORRUPT: the note is of no use. */
static enum err resume_at_note(struct recovery *recovery, struct segment_cursor *cursor, const struct save_note *note)
{
    struct segment *segment = cursor->segment;
    struct epoch_cache *epochs = &recovery->log->epochs;
    struct record_batch first = {0}, head = {0};
    size_t size = 0;
    enum err err = note->offset_count ? segment_read_index_front_wait(segment, note->offset_count, note->time_count) : ERR_CORRUPT;
    if (err) return err;
    int64_t last_trusted = min_i64(recovery->recovery_point - 1 - segment->base_offset, SEGMENT_POSITION_MAX);
    uint32_t count = segment_index_count_up_to(&segment->index, (uint32_t)last_trusted);
    if (count == 0 || !is_note_of_index(note, &segment->index)) return ERR_CORRUPT;
    err = segment_cursor_head(cursor, 0, &first, &size);
    if (!err) err = read_indexed_head(cursor, note->offset_count, &head, &size);
    if (!err && note->epoch >= 0 && head.partition_leader_epoch != note->epoch) err = ERR_CORRUPT;
    if (!err) err = read_indexed_head(cursor, count, &head, &size);
    if (err) return err;
    int32_t known_epoch = epoch_cache_at(epochs, record_batch_last_offset(&head));
    if (known_epoch >= 0 && known_epoch != head.partition_leader_epoch) return ERR_CORRUPT;
    end_at_entry(segment, count, &head, size);
    segment->first_timestamp_ms = first.max_timestamp;
    (void)epoch_cache_cut_end(epochs, segment->next_offset);
    (void)epoch_cache_assign(epochs, head.partition_leader_epoch, head.base_offset);
    env_mark(segment->shared->env, "log: recovery began in the middle of a segment");
    return ERR_OK;
}

/* Records below the recovery point may have been durable in the journal alone. If it is lost, only the batches show what is missing. */
bool recovery_trusts_point(const struct recovery *recovery)
{
    const struct journal_contents *journal = recovery->claims->journal;
    if (recovery->is_older_than_journal || (journal && journal->is_damaged)) return false;
    return recovery->are_epochs_known;
}

enum err recovery_resume(struct recovery *recovery, struct segment *segment, bool *is_resumed)
{
    struct save_note notes[NOTE_COUNT] = {0};
    struct segment_cursor cursor;
    *is_resumed = false;
    bool may_resume = recovery_trusts_point(recovery) && recovery->recovery_point > segment->base_offset;
    enum err err = may_resume ? read_save_notes(recovery, segment, notes) : ERR_OK;
    segment_cursor_init(&cursor, segment, RECORD_BATCH_HEADER, true);
    for (size_t i = 0; !err && !*is_resumed && i < NOTE_COUNT; i++) {
        err = resume_at_note(recovery, &cursor, &notes[i]);
        *is_resumed = !err;
        if (err == ERR_CORRUPT) err = ERR_OK;
    }
    segment_cursor_deinit(&cursor);
    return err;
}
