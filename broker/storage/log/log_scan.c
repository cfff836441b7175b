/* Reads the segment files. Trusts the names and the indexes where that is allowed, and otherwise reads batch by batch. */
#include "broker/storage/log/recovery_internal.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/crc32c.h"
#include "common/mem.h"

/* If so many places after the damage look like the header of a batch, that cannot be chance: one of them counts as a good batch. */
#define CANDIDATES_MAX 10000

/* ---- scan: one batch ----------------------------------------------------------------------------------------------- */

enum err recovery_compute_crc(struct segment_cursor *cursor, int64_t position, size_t size, uint32_t *crc)
{
    *crc = 0;
    for (size_t at = RECORD_BATCH_CRC_FROM; at < size;) {
        struct slice bytes = SLICE_NULL;
        size_t n = min_size(size - at, segment_cursor_reach(cursor, position + (int64_t)at));
        enum err err = segment_cursor_bytes(cursor, position + (int64_t)at, n, &bytes);
        if (err) return err;
        *crc = crc32c_extend(*crc, bytes);
        at += n;
    }
    return ERR_OK;
}

enum err recovery_check_crc(struct segment_cursor *cursor, int64_t position, size_t size, uint32_t expected, bool *is_good)
{
    uint32_t crc = 0;
    enum err err = recovery_compute_crc(cursor, position, size, &crc);
    if (!err) *is_good = crc == expected;
    return err;
}

/* *is_good: there is a batch at `position`, its CRC is right, and its offset is `expected` or above. */
static enum err check_batch(struct segment_cursor *cursor, int64_t position, int64_t end, int64_t expected, struct record_batch *head,
                            size_t *size, bool *is_good)
{
    *is_good = false;
    enum err err = segment_cursor_head_within(cursor, position, end, head, size);
    if (!err && head->base_offset >= expected) err = recovery_check_crc(cursor, position, *size, head->crc, is_good);
    return err == ERR_CORRUPT || err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Whether there is a good batch anywhere in [from, end). It may begin at any byte, because the lengths of the batches before it may be
 * damaged. */
static enum err find_batch_behind(struct segment_cursor *cursor, int64_t from, int64_t end, int64_t expected, bool *is_found)
{
    struct record_batch head;
    size_t size = 0;
    *is_found = false;
    for (uint32_t candidates = 0; !*is_found && from + RECORD_BATCH_HEADER <= end;) {
        struct slice window = SLICE_NULL;
        size_t n = (size_t)min_i64(end - from, (int64_t)cursor->chunk_capacity);
        enum err err = segment_cursor_bytes(cursor, from, n, &window);
        if (err) return err == ERR_NOT_FOUND ? ERR_OK : err;
        const uint8_t *magic = memchr(window.p + RECORD_BATCH_MAGIC_AT, RECORD_BATCH_MAGIC, n - RECORD_BATCH_MAGIC_AT);
        if (!magic) {
            from += (int64_t)(n - RECORD_BATCH_MAGIC_AT);
            continue;
        }
        from += magic - window.p - RECORD_BATCH_MAGIC_AT;
        if (from + RECORD_BATCH_HEADER > end) break;
        err = check_batch(cursor, from, end, expected, &head, &size, is_found);
        if (err) return err;
        if (size > 0 && ++candidates > CANDIDATES_MAX) *is_found = true;
        from++;
    }
    return ERR_OK;
}

/* ---- scan: segments ------------------------------------------------------------------------------------------------ */

/* Whether the batch after a gap ends before the next batch or segment begins. In a log without gaps, one whose offset has rotted does not.
 * This lets a compacted log open although somebody has removed its marks. */
static bool is_gap_confirmed(const struct plog *log, struct segment_cursor *cursor, const struct record_batch *head, size_t size,
                             int64_t file_size)
{
    struct record_batch next;
    int64_t position = cursor->segment->size + (int64_t)size;
    uint32_t after = plog_segment_at(log, cursor->segment->base_offset) + 1;
    if (position == file_size) return after < log->segment_count && log->segments[after]->base_offset == record_batch_next_offset(head);
    return segment_cursor_head_within(cursor, position, file_size, &next, &size) == ERR_OK &&
           next.base_offset >= record_batch_next_offset(head);
}

static bool has_order(struct recovery *recovery, struct segment_cursor *cursor, const struct record_batch *head, size_t size,
                      int64_t file_size)
{
    if (record_batch_is_thinned(head) && head->base_offset == cursor->segment->next_offset)
        recovery->gaps_end = record_batch_next_offset(head);
    if (head->base_offset == cursor->segment->next_offset || head->base_offset <= plog_gaps_end(recovery->log)) return true;
    if (!is_gap_confirmed(recovery->log, cursor, head, size, file_size)) return false;
    recovery->gaps_end = record_batch_next_offset(head);
    return true;
}

/* From here on reads from the medium, not from the page cache. After a failed flush the page cache may contain bytes that the medium does
 * not have, and no later flush would report that. So recovery does this for everything that may not have been flushed. */
static enum err turn_to_medium(struct segment_cursor *cursor)
{
    struct segment *segment = cursor->segment;
    struct env_file *file = NULL;
    bool is_created = false;
    segment_cursor_deinit(cursor);
    segment_cursor_init(cursor, segment, SEGMENT_CHUNK_SCAN, true);
    enum err err = segment_open(segment, false, &is_created, &file);
    return err ? err : env_drop_cache_from(segment->shared->env, file, segment->size);
}

/* Counts the bytes from *told to `position`, if they are at least `least`. */
static void tell_scanned(const struct recovery *recovery, int64_t *told, int64_t position, int64_t least)
{
    if (position - *told < least) return;
    recovery->report->scanned_bytes += position - *told;
    if (recovery->claims->on_scanned) recovery->claims->on_scanned(recovery->claims->user, position - *told);
    *told = position;
}

/* Reads the file from segment->size on, and moves that to the end of its good batches. */
static enum err scan_batches(struct recovery *recovery, struct segment *segment, int64_t file_size, bool follows_epochs,
                             struct damage *damage)
{
    struct plog *log = recovery->log;
    struct segment_cursor cursor;
    int64_t told = segment->size;
    bool is_medium = recovery->claims->is_clean;
    enum err err = ERR_OK;
    segment_cursor_init(&cursor, segment, SEGMENT_CHUNK_SCAN, true);
    while (!err && segment->size < file_size) {
        struct record_batch head;
        size_t size = 0;
        bool is_good = false;
        err = check_batch(&cursor, segment->size, file_size, segment->next_offset, &head, &size, &is_good);
        if (!err && !is_medium && (!is_good || record_batch_next_offset(&head) > recovery->durable_end)) {
            is_medium = true;
            err = turn_to_medium(&cursor);
            continue;
        }
        if (err || !is_good || !has_order(recovery, &cursor, &head, size, file_size)) break;
        if (follows_epochs && head.partition_leader_epoch < epoch_cache_last(&log->epochs)) break;
        err = plog_replay_scanned(log, &cursor, segment->size, head, size);
        /* Whatever has taken the other indexes of this trusted segment may have taken that of its aborted transactions, too. */
        if (!follows_epochs && record_batch_is_control(&head) && !segment->aborts) plog_doubt_aborts(log, segment);
        segment_add(segment, &head, size, log->config.index_interval_bytes);
        if (follows_epochs) (void)epoch_cache_assign(&log->epochs, head.partition_leader_epoch, head.base_offset);
        tell_scanned(recovery, &told, segment->size, SEGMENT_CHUNK_SCAN);
    }
    segment_cursor_deinit(&cursor);
    tell_scanned(recovery, &told, segment->size, 1);
    if (!err && segment->size < file_size)
        *damage = (struct damage){.is_found = true, .offset = segment->next_offset, .behind = segment->size + 1, .file_size = file_size};
    return err;
}

/* If the segment that had the recovery point is deleted, the file may still have an epoch that a truncation has cut off since. No scan
 * would correct it, and the batches of lower epochs behind it would count as damage. */
static int64_t trusted_epochs_end(const struct recovery *recovery, const struct segment *segment)
{
    return segment == recovery->log->segments[0] && recovery->recovery_point <= segment->base_offset ? 0 : segment->base_offset;
}

/* Reads a segment. The first one that is not trusted is read only from its last save on. */
static enum err scan_segment(struct recovery *recovery, struct segment *segment, bool follows_epochs, struct damage *damage)
{
    struct plog *log = recovery->log;
    int64_t file_size = segment->size;
    bool is_first = follows_epochs && segment == log->segments[recovery->first_scanned], is_resumed = false;
    enum err err = is_first ? recovery_resume(recovery, segment, &is_resumed) : ERR_OK;
    if (!is_resumed) {
        segment->size = 0;
        segment_index_deinit(&segment->index);
        /* The scan finds the epochs of this segment again, so those from the file are dropped. But not if the segment is empty: then the
         * file may have the epoch of the last deleted record. */
        if (follows_epochs && file_size > 0) (void)epoch_cache_cut_end(&log->epochs, trusted_epochs_end(recovery, segment));
    }
    if (!err && is_first) err = plog_replay_with_scan(log, segment->next_offset);
    return err ? err : scan_batches(recovery, segment, file_size, follows_epochs, damage);
}

/* A recovery point at the very end of a segment is not enough. It may be from the time before the segment was closed, and then the index
 * files were written after it and may be lost. */
static bool is_trusted(const struct recovery *recovery, uint32_t i)
{
    const struct plog *log = recovery->log;
    if (recovery->claims->is_clean) return true;
    return i + 1 < log->segment_count && log->segments[i + 1]->base_offset < recovery->recovery_point;
}

/* Takes a closed segment below the recovery point without reading its batches: the name of the next segment tells its end, and the last
 * index entry its largest timestamp. */
static enum err take_closed(struct recovery *recovery, uint32_t i, bool *needs_scan)
{
    struct plog *log = recovery->log;
    struct segment *segment = log->segments[i];
    bool is_good = false;
    enum err err = segment->size > 0 ? segment_check_index_wait(segment, &is_good) : ERR_OK;
    *needs_scan = !is_good;
    if (err || !is_good) return err;
    segment->next_offset = log->segments[i + 1]->base_offset;
    segment->is_closed = true;
    segment->is_index_loaded = false;
    segment->is_time_unconfirmed = true;
    return ERR_OK;
}

/* Takes the open segment after a clean stop, from its index files. */
static enum err take_open(const struct recovery *recovery, struct segment *segment, bool *needs_scan)
{
    struct segment_cursor cursor;
    struct record_batch head = {0};
    size_t size = 0;
    bool is_good = true;
    *needs_scan = false;
    if (segment->size == 0) return ERR_OK;
    enum err err = segment_read_index_wait(segment, &is_good);
    *needs_scan = !is_good;
    if (err || !is_good) return err;
    err = segment_read_rest_wait(segment, &segment->next_offset);
    segment_cursor_init(&cursor, segment, RECORD_BATCH_HEADER, true);
    if (!err) err = segment_cursor_head(&cursor, 0, &head, &size);
    segment_cursor_deinit(&cursor);
    if (!err) segment->first_timestamp_ms = head.max_timestamp;
    if (!err) err = recovery_count_saved(recovery, segment);
    segment->is_index_written = segment->is_time_unconfirmed = !err;
    *needs_scan = err == ERR_CORRUPT;
    return err == ERR_CORRUPT ? ERR_OK : err;
}

static void reset_segment(struct segment *segment)
{
    segment->next_offset = segment->base_offset;
    segment->first_timestamp_ms = segment->max_timestamp_ms = segment->max_timestamp_last = -1;
    segment->bytes_since_index = segment->plain_end = 0;
    segment->is_closed = false;
    segment->is_index_loaded = true;
}

/* A closed segment below the recovery point was scanned only for its index. If batches are bad or missing in it, a cut would also throw
 * away all later segments. So it stays as a suspect, and is repaired like one whose index was there (damage.h). */
static void keep_as_suspect(struct plog *log, uint32_t i, struct damage *damage)
{
    int64_t next_offset = log->segments[i + 1]->base_offset;
    /* An empty file is removed, and its records are then missing at the end of the segment before it. */
    while (!damage->is_found && i > 0 && log->segments[i]->size == 0) i--;
    struct segment *segment = log->segments[i];
    if (!damage->is_found && (segment->size == 0 || segment->next_offset >= next_offset)) return;
    if (damage->is_found) segment->size = damage->file_size;
    segment->next_offset = next_offset;
    segment->max_timestamp_ms = segment->max_timestamp_last = -1; /* retention goes by the time of the file until the inspection */
    segment->is_closed = true;
    segment->health = (struct segment_health){.is_suspect = true};
    *damage = (struct damage){0};
}

/* An emptied first file has no segment before it that could lack its records. It gets some zeros, which are a flaw like any other. */
static enum err pad_emptied_first(const struct recovery *recovery)
{
    const struct plog *log = recovery->log;
    struct env_file *file = NULL;
    bool is_created = false;
    if (log->segment_count < 2 || log->segments[0]->size > 0) return ERR_OK;
    if (log->segments[1]->base_offset <= max_i64(recovery->claims->log_start, log->kafka_cleaned_end)) return ERR_OK;
    log->segments[0]->size = RECORD_BATCH_HEADER;
    log->segments[0]->health.is_suspect = true;
    enum err err = segment_open(log->segments[0], false, &is_created, &file);
    return err ? err : env_truncate(log->shared->env, file, RECORD_BATCH_HEADER);
}

/* Scans a segment that is not trusted. If it is closed and ends at the recovery point, only its index files were in doubt, and damage
 * makes it a suspect, too. That is how plog_close_damaged() leaves an idle log. */
static enum err scan_untrusted(struct recovery *recovery, uint32_t i, struct damage *damage)
{
    struct plog *log = recovery->log;
    struct epoch_cache known = {0};
    int64_t point = recovery->recovery_point;
    bool may_stay = i + 1 < log->segment_count && log->segments[i + 1]->base_offset == point && recovery_trusts_point(recovery);
    for (uint32_t e = 0; may_stay && e < log->epochs.count && log->epochs.entries[e].start < point; e++)
        (void)epoch_cache_assign(&known, log->epochs.entries[e].epoch, log->epochs.entries[e].start);
    enum err err = scan_segment(recovery, log->segments[i], true, damage);
    bool stays = !err && may_stay && damage->is_found && damage->offset < point;
    epoch_cache_deinit(stays ? &log->epochs : &known);
    if (!stays) return err;
    log->epochs = known;
    plog_abandon_replay(log);
    keep_as_suspect(log, i, damage);
    return ERR_OK;
}

enum err recovery_look_behind(struct recovery *recovery, const struct damage *damage, uint32_t until, bool *is_found)
{
    struct plog *log = recovery->log;
    enum err err = ERR_OK;
    *is_found = false;
    for (uint32_t i = damage->segment; !err && !*is_found && i < until; i++) {
        struct segment_cursor cursor;
        struct segment *segment = log->segments[i];
        int64_t from = i == damage->segment ? damage->behind : 0;
        int64_t end = i == damage->segment ? damage->file_size : segment->size;
        segment_cursor_init(&cursor, segment, SEGMENT_CHUNK_SCAN, true);
        err = find_batch_behind(&cursor, from, end, min_i64(damage->offset, segment->base_offset), is_found);
        segment_cursor_deinit(&cursor);
    }
    return err;
}

static void stretch_kafkas_segment(struct plog *log, uint32_t i)
{
    struct segment *segment = log->segments[i];
    int64_t next_offset = log->segments[i + 1]->base_offset;
    if (segment->size > 0 && plog_may_end_early(log, segment->base_offset, next_offset))
        segment->next_offset = max_i64(segment->next_offset, next_offset);
}

/* Whether a trusted segment, in which no batch is bad, lacks its last records above the high watermark. That is how it looks when the next
 * file was removed. No other replica need have those records, and then no repair would ever let a follower pass the place. So it counts as
 * a gap, if what follows can be set aside. */
static bool lacks_uncommitted_end(const struct recovery *recovery, uint32_t i)
{
    struct plog *log = recovery->log;
    struct segment *segment = log->segments[i];
    int64_t next_offset = log->segments[i + 1]->base_offset, position = 0, end = 0;
    if (!recovery->claims->aside_seed || next_offset <= recovery->claims->high_watermark) return false;
    if (segment->size == 0 || plog_may_end_early(log, segment->base_offset, next_offset)) return false;
    if (!segment->is_closed) return segment->next_offset < next_offset;
    return segment_find_cut_wait(segment, next_offset - 1, &position, &end) == ERR_OK && position == segment->size;
}

enum err recovery_scan(struct recovery *recovery, struct damage *damage)
{
    struct plog *log = recovery->log;
    int64_t expected = log->segment_count ? log->segments[0]->base_offset : 0;
    bool is_below = true; /* all segments so far were trusted */
    recovery->first_scanned = log->segment_count;
    for (uint32_t i = 0; i < log->segment_count && !damage->is_found; i++) {
        struct segment *segment = log->segments[i];
        bool is_last = i + 1 == log->segment_count, needs_scan = false;
        bool trusts = is_below && is_trusted(recovery, i) && recovery->are_epochs_known;
        enum err err = trusts && i == 0 ? pad_emptied_first(recovery) : ERR_OK;
        if (!err && trusts) err = is_last ? take_open(recovery, segment, &needs_scan) : take_closed(recovery, i, &needs_scan);
        if (err) return err;
        if (trusts && !is_last && !needs_scan) needs_scan = lacks_uncommitted_end(recovery, i);
        if (!trusts) {
            is_below = false;
            recovery->first_scanned = (uint32_t)min_i64(recovery->first_scanned, i);
        }
        if (!trusts && segment->base_offset != expected)
            *damage = (struct damage){.is_found = true, .is_gap = true, .offset = expected, .file_size = segment->size};
        else if (!trusts || needs_scan) {
            reset_segment(segment);
            err = trusts ? scan_segment(recovery, segment, false, damage) : scan_untrusted(recovery, i, damage);
            if (!err && !is_last && !damage->is_found) stretch_kafkas_segment(log, i);
            if (!err && trusts && !is_last && !damage->is_found && lacks_uncommitted_end(recovery, i))
                is_below = false;
            else if (!err && trusts && !is_last)
                keep_as_suspect(log, i, damage);
        }
        if (err) return err;
        damage->segment = i;
        expected = segment->next_offset;
    }
    return ERR_OK;
}

/* ---- deleted segments ---- */

static bool file_reaches_offset(struct env *env, struct env_file *file, int64_t offset)
{
    uint8_t bytes[RECORD_BATCH_HEADER];
    struct record_batch head;
    size_t got = 0, size = 0;
    for (int64_t at = 0; env_pread_wait(env, file, bytes, sizeof bytes, at, &got) == ERR_OK; at += (int64_t)size) {
        if (record_batch_parse_header(slice_make(bytes, got), &head, &size) != ERR_OK) return false;
        if (saturating_add_i64(head.base_offset, head.last_offset_delta) >= offset) return true;
    }
    return false;
}

/* The start may lie within a segment, so the name alone does not tell. In doubt segments count as missing, which loses nothing. */
bool recovery_finds_expired(const struct recovery *recovery)
{
    struct env *env = recovery->log->shared->env;
    struct env_file *file = NULL;
    if (!recovery->has_deleted || recovery->last_deleted_base >= recovery->claims->log_start) return recovery->has_deleted;
    char *path = segment_path(recovery->log->directory, recovery->last_deleted_base, ".log.deleted");
    bool is_found = env_open(env, path, ENV_OPEN_READ, &file) == ERR_OK && file_reaches_offset(env, file, recovery->claims->log_start);
    env_file_unref(file);
    mem_free(path);
    return is_found;
}
