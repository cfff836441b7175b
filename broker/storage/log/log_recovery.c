/* Opening a log after a stop or a crash, in five steps:
 *
 *   LOOK    Lists the files and reads the small ones.
 *
 *   REDO    Writes into the segment files what the journal has and they lack.
 *
 *   SCAN    Reads and checks every batch from the recovery point on, and indexes it in memory. After a clean stop there is nothing to read.
 *
 *   JUDGE   Decides whether damage comes from a power cut.
 *
 *   APPLY   Cuts the torn tail, and makes what is derived from the batches: indexes, epochs, producers.
 *
 * Nothing is removed before APPLY, so that a damaged log is kept for the operator.
 *
 * Below the recovery point, indexes and epochs are trusted: they were durable before the recovery point passed them. For the
 * segment that contains it, see log_save.c. */
#include "broker/storage/log/log_aside.h"
#include "broker/storage/log/recovery_internal.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"

#include <stdio.h>

#define SMALL_FILE_MAX ((size_t)16 * 1024 * 1024) /* enough for a leader-epoch-checkpoint with a million entries */
#define OFFSET_DIGITS  20
#define UNSYNCED_MAX   16

/* ---- look ---------------------------------------------------------------------------------------------------------- */

static void add_junk(struct recovery *recovery, const char *name)
{
    ARRAY_GROW_BY_COUNT(recovery->junk, recovery->junk_count);
    recovery->junk[recovery->junk_count++] = mem_strdup(name);
}

/* "%020d.suffix" */
static bool parse_file_name(const char *name, int64_t *offset, const char **suffix)
{
    if (strlen(name) <= OFFSET_DIGITS || name[OFFSET_DIGITS] != '.') return false;
    for (size_t i = 0; i < OFFSET_DIGITS; i++)
        if (name[i] < '0' || name[i] > '9') return false;
    *suffix = name + OFFSET_DIGITS;
    return str_parse_i64(slice_make(name, OFFSET_DIGITS), offset);
}

/* env_list() gives the names in byte order, so the segments come by their offsets. */
static void on_file(void *context, const char *name, bool is_directory)
{
    static const char *const leftovers[] = {".deleted", ".cleaned", ".truncated", ".tmp"};
    struct recovery *recovery = context;
    struct plog *log = recovery->log;
    const char *suffix = NULL;
    int64_t offset = 0;
    if (is_directory) return;
    if (strcmp(name, RECOVERY_LIMIT_FILE) == 0) log->has_limit = true;
    if (strcmp(name, SAVED_INDEX_FILE) == 0) recovery->has_notes = true;
    if (strcmp(name, ABORT_LIST_FILE) == 0) recovery->has_abort_list = true;
    plog_note_generation(log, name);
    plog_note_marks(log, name);
    plog_note_arrival_file(log, name);
    if (str_ends_with(name, ".deleted") && parse_file_name(name, &offset, &suffix)) {
        recovery->has_deleted = true;
        recovery->last_deleted_base = max_i64(recovery->last_deleted_base, offset);
    }
    for (size_t i = 0; i < ARRAY_COUNT(leftovers); i++)
        if (str_ends_with(name, leftovers[i])) {
            add_junk(recovery, name);
            return;
        }
    if (!parse_file_name(name, &offset, &suffix)) return;
    if (strcmp(suffix, SWAP_SUFFIX) == 0) {
        recovery->has_swap = true;
        recovery->swap_base = offset;
    }
    if (strcmp(suffix, ".log") == 0)
        (void)plog_push_segment(log, offset);
    else if (strcmp(suffix, ".snapshot") == 0)
        plog_note_snapshot(log, offset);
    else if (strcmp(suffix, SKIPPED_SUFFIX) == 0)
        log->skipped_from = min_i64(log->skipped_from, offset);
    else if (!recovery_note_aborts(recovery, offset, suffix))
        add_junk(recovery, name);
}

static enum err read_small(struct recovery *recovery, const char *name, struct buf **out)
{
    *out = NULL;
    enum err err = file_read_wait(recovery->log->shared->env, recovery->log->directory, name, SMALL_FILE_MAX, out);
    return err == ERR_NOT_FOUND || err == ERR_CORRUPT ? ERR_OK : err;
}

/* Reads RECOVERY_LIMIT_FILE. If that is unreadable the limit is 0, so that nothing is trusted. */
static int64_t parse_limit(struct slice text)
{
    struct slice line = SLICE_NULL;
    int64_t limit = 0;
    bool is_good = checkpoint_next_line(&text, &line) && str_parse_i64(line, &limit) && limit >= 0;
    return is_good ? limit : 0;
}

static enum err look_at_limit(struct recovery *recovery)
{
    struct buf *text = NULL;
    recovery->recovery_point = recovery->claims->recovery_point;
    recovery->durable_end = max_i64(recovery->claims->recovery_point, recovery->claims->high_watermark);
    if (!recovery->log->has_limit || MUTANT("recovery_without_limit")) return ERR_OK;
    enum err err = read_small(recovery, RECOVERY_LIMIT_FILE, &text);
    if (err) return err;
    int64_t limit = text ? parse_limit(buf_slice(text)) : 0;
    recovery->recovery_point = min_i64(recovery->recovery_point, limit);
    recovery->durable_end = min_i64(recovery->durable_end, limit);
    buf_unref(text);
    return ERR_OK;
}

static enum err look_at_small_files(struct recovery *recovery)
{
    struct plog *log = recovery->log;
    struct buf *text = NULL;
    enum err err = read_small(recovery, CHECKPOINT_PARTITION, &text);
    if (err) return err;
    if (!text || !partition_metadata_parse(buf_slice(text), &log->topic_id)) log->topic_id = UUID_ZERO;
    buf_unref(text);
    err = read_small(recovery, LEADER_EPOCH_FILE, &text);
    if (err) return err;
    recovery->are_epochs_known = text && epoch_cache_parse(&log->epochs, buf_slice(text));
    buf_unref(text);
    return look_at_limit(recovery);
}

static enum err look_at_segments(struct plog *log)
{
    for (uint32_t i = 0; i < log->segment_count; i++) {
        struct env_file *file = NULL;
        bool is_created = false;
        enum err err = segment_open(log->segments[i], false, &is_created, &file);
        if (!err) err = env_file_size(file, &log->segments[i]->size);
        if (!err) err = env_file_changed_ms(file, &log->segments[i]->file_ms);
        if (err) return err;
    }
    return ERR_OK;
}

static void look_for_missing_segments(const struct recovery *recovery)
{
    struct plog *log = recovery->log;
    int64_t start = recovery->claims->log_start;
    if (recovery->claims->is_from_kafka && log->epochs.count > 0) start = max_i64(start, log->epochs.entries[0].start);
    if (log->segment_count > 0 && log->segments[0]->base_offset > start && !recovery_finds_expired(recovery)) log->missing_from = start;
}

/* ---- judge --------------------------------------------------------------------------------------------------------- */

static int64_t cut_bytes_of(const struct plog *log, const struct damage *damage)
{
    int64_t bytes = damage->file_size - (damage->is_gap ? 0 : log->segments[damage->segment]->size);
    for (uint32_t i = damage->segment + 1; i < log->segment_count; i++) bytes += log->segments[i]->size;
    return bytes;
}

static void explain_damage(struct recovery *recovery, const struct damage *damage, const char *verdict)
{
    struct plog_recovery *report = recovery->report;
    const struct segment *segment = recovery->log->segments[damage->segment];
    (void)snprintf(report->reason, sizeof report->reason, "%s at offset %lld in %020lld.log, %lld bytes from there on: %s",
                   damage->is_gap ? "a gap" : "no good batch", (long long)damage->offset, (long long)segment->base_offset,
                   (long long)report->cut_bytes, verdict);
}

static enum err judge_damage(struct recovery *recovery, const struct damage *damage)
{
    struct plog_recovery *report = recovery->report;
    bool is_torn = false;
    report->found = PLOG_DAMAGED;
    report->cut_bytes = cut_bytes_of(recovery->log, damage);
    /* A log that starts over counts as flushed up to its start. The first batch that it then fetches may begin below that. */
    bool is_first_batch = damage->segment == 0 && !damage->is_gap && recovery->log->segments[0]->size == 0;
    if (is_first_batch && !recovery->claims->is_clean && recovery->durable_end == recovery->claims->log_start)
        recovery->durable_end = min_i64(recovery->durable_end, damage->offset);
    if (recovery->claims->is_clean || damage->offset < recovery->durable_end) {
        explain_damage(recovery, damage, "this had been flushed");
        return ERR_OK;
    }
    enum err err = recovery_is_torn(recovery, damage, &is_torn);
    if (!err && is_torn) err = recovery_is_padding(recovery, damage, &report->is_padding);
    if (err) return err;
    if (is_torn) report->found = PLOG_CUT;
    explain_damage(recovery, damage, is_torn ? "a torn write that no flush had covered" : "a power failure cannot cause this");
    return ERR_OK;
}

/* Decides between PLOG_WHOLE, PLOG_CUT and PLOG_DAMAGED. A log that ends below the known durable end is damaged even if all its batches are
 * good. A log without segments ends at its log start. */
static enum err judge_recovery(struct recovery *recovery, const struct damage *damage)
{
    struct plog *log = recovery->log;
    struct plog_recovery *report = recovery->report;
    int64_t log_start = recovery->claims->log_start;
    report->end = damage->is_found ? damage->offset : log->segment_count ? plog_active(log)->next_offset : log_start;
    enum err err = damage->is_found ? judge_damage(recovery, damage) : ERR_OK;
    if (recovery->is_older_than_journal && report->found != PLOG_DAMAGED) {
        report->found = PLOG_DAMAGED;
        (void)snprintf(report->reason, sizeof report->reason,
                       "it ends at offset %lld, and the journal has later records that do not follow there: it may be an older copy",
                       (long long)report->end);
    }
    /* Retention leaves an empty segment. Checkpoints from before the log start cannot show that nothing was in it. */
    if (log->segment_count == 0 && !log->has_limit && recovery->claims->aside_seed && recovery->durable_end < log_start) {
        report->found = PLOG_DAMAGED;
        (void)snprintf(report->reason, sizeof report->reason, "it starts at offset %lld, and has no segment file", (long long)log_start);
    }
    if (err || report->found == PLOG_DAMAGED || report->end >= recovery->durable_end) return err;
    report->found = PLOG_DAMAGED;
    (void)snprintf(report->reason, sizeof report->reason, "it ends at offset %lld, and everything below %lld had been flushed",
                   (long long)report->end, (long long)recovery->durable_end);
    return ERR_OK;
}

/* ---- apply --------------------------------------------------------------------------------------------------------- */

/* `permit` is for a record file only. */
static enum err unlink_named(struct plog *log, const struct removal_permit *permit, const char *name)
{
    size_t size = strlen(log->directory) + strlen(name) + 2;
    char *path = mem_alloc(size);
    (void)snprintf(path, size, "%s/%s", log->directory, name);
    enum err err = permit ? removal_unlink(*permit, path) : removal_unlink_other(log->shared->env, path);
    mem_free(path);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err unlink_junk(const struct recovery *recovery)
{
    struct removal_permit permit = {0};
    enum err err = ERR_OK;
    for (size_t i = 0; !err && i < recovery->junk_count; i++) {
        bool has_records = removal_is_record_file(recovery->junk[i]);
        if (has_records && !permit.env) permit = plog_permit_resumed(recovery->log, "deleted");
        err = unlink_named(recovery->log, has_records ? &permit : NULL, recovery->junk[i]);
    }
    return err;
}

/* Removes segment number `at`: first its files, then from the log. */
static enum err drop_segment(struct plog *log, struct removal_permit permit, uint32_t at)
{
    struct segment *segment = log->segments[at];
    enum err err = plog_unlink_segment(log, permit, segment->base_offset);
    segment_destroy(segment);
    log->segment_count--;
    memmove(log->segments + at, log->segments + at + 1, (log->segment_count - at) * sizeof(struct segment *));
    return err;
}

static enum err truncate_file(struct removal_permit permit, struct segment *segment)
{
    struct env_file *file = NULL;
    bool is_created = false;
    enum err err = segment_open(segment, false, &is_created, &file);
    return err ? err : removal_truncate(permit, file, segment->size);
}

static enum err cut_segment(struct plog *log, struct removal_permit permit, struct segment *segment)
{
    segment_forget_index_files(segment);
    enum err err = truncate_file(permit, segment);
    return err ? err : plog_unlink_indexes(log, segment->base_offset);
}

/* Behind a torn write, too, whole segments may have been acknowledged: with log.flush.policy=os. A full disk must not keep a node from
 * starting after an ordinary power cut. */
static enum err save_what_is_cut(struct recovery *recovery, uint32_t kept, bool is_in_segment)
{
    const struct plog_claims *claims = recovery->claims;
    bool is_damaged = recovery->report->found == PLOG_DAMAGED;
    if (recovery->report->found == PLOG_WHOLE) return ERR_OK;
    const struct plog_damage_cut where = {.kept_count = kept,
                                          .is_in_segment = is_in_segment && is_damaged,
                                          .end = recovery->report->end,
                                          .last_epoch = plog_epoch_at(recovery->log, recovery->report->end - 1),
                                          .committed_end = claims->are_offsets_lost && !is_damaged ? INT64_MAX : claims->high_watermark};
    enum err err = plog_aside_behind_damage(recovery->log, &where, claims->aside_seed);
    return err == ERR_NO_SPACE && !is_damaged ? ERR_OK : err;
}

/* The caller of plog_open() logs the cut. */
static struct removal_permit permit_recovery_cut(const struct recovery *recovery)
{
    const struct plog_recovery *report = recovery->report;
    bool is_torn = report->found == PLOG_CUT;
    struct removal_cause cause = {is_torn ? REMOVE_TORN : REMOVE_SET_ASIDE, is_torn ? recovery->durable_end : report->end,
                                  .has_own_line = true};
    return plog_permit(recovery->log, cause, (struct removal_range){.first = report->end, .bytes = report->cut_bytes});
}

static enum err drop_all_below_start(const struct recovery *recovery)
{
    struct plog *log = recovery->log;
    struct removal_range range = plog_range_of(log, 0, log->segment_count);
    range.end = recovery->report->end;
    struct removal_cause cause = {.reason = REMOVE_LOG_START, .offset = recovery->claims->log_start};
    struct removal_permit permit = plog_permit(log, cause, range);
    enum err err = ERR_OK;
    while (!err && log->segment_count > 0) err = drop_segment(log, permit, log->segment_count - 1);
    return err;
}

/* Removes everything after the damage, the last segments first: a crash in between then leaves a shorter log without gaps. */
static enum err apply_cut(struct recovery *recovery, const struct damage *damage)
{
    struct plog *log = recovery->log;
    enum err err = ERR_OK;
    uint32_t kept = damage->is_found ? damage->segment + !damage->is_gap : log->segment_count;
    struct segment *cut = damage->is_found && !damage->is_gap ? log->segments[damage->segment] : NULL;
    if (recovery->claims->aside_seed && !MUTANT("damage_takes_later_segments")) err = save_what_is_cut(recovery, kept, cut != NULL);
    struct removal_permit permit = permit_recovery_cut(recovery);
    while (!err && log->segment_count > kept) err = drop_segment(log, permit, log->segment_count - 1);
    /* A save lies below the recovery point, and a torn tail above it. */
    bool keeps_save = cut && cut->saved_count > 0 && recovery->report->found == PLOG_CUT;
    if (!err && cut) err = keeps_save ? truncate_file(permit, cut) : cut_segment(log, permit, cut);
    for (uint32_t i = log->segment_count; !err && i > 0; i--)
        if (log->segments[i - 1]->size == 0 && i != log->segment_count) err = drop_segment(log, removal_without_loss(permit.env), i - 1);
    /* The log ends below its start: its records should have been deleted before, or the cut was below the start. So nothing in it is
     * needed. */
    if (!err && recovery->claims->log_start > recovery->report->end) err = drop_all_below_start(recovery);
    if (recovery->has_notes && recovery->report->found == PLOG_DAMAGED) add_junk(recovery, SAVED_INDEX_FILE);
    return err ? err : unlink_junk(recovery);
}

/* Each file that recovery has written holds a descriptor until it is committed, and the first flush comes only when all logs are open. */
static enum err commit_written_files(struct plog *log)
{
    if (log->unsynced.file_count == 0) return ERR_OK;
    enum err err = file_set_commit_wait(&log->unsynced, log->shared->env);
    file_set_clear(&log->unsynced);
    file_set_add_directory(&log->unsynced, log->directory); /* so that a flush comes, and counts the indexes as durable */
    return err;
}

/* Closes all segments but the last. Marks those that were scanned as dirty, because their bytes may not be on the medium. */
static enum err apply_segments(struct recovery *recovery)
{
    struct plog *log = recovery->log;
    for (uint32_t i = 0; i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        bool is_last = i + 1 == log->segment_count;
        enum err err = !is_last && !segment->is_closed ? segment_close(segment, &log->unsynced) : ERR_OK;
        if (!err && log->unsynced.file_count >= UNSYNCED_MAX) err = commit_written_files(log);
        if (err) return err;
        if (i >= recovery->first_scanned && segment->size > 0) segment->is_dirty = segment->is_only_scanned = true;
        segment_close_file(segment);
    }
    if (log->segment_count == 0 || plog_active(log)->is_closed)
        (void)plog_push_segment(log, max_i64(recovery->report->end, recovery->claims->log_start));
    plog_count_segments(log);
    return ERR_OK;
}

/* Drops epochs that start at or above the log end. A log whose records were all deleted keeps the epoch of the last one, but only if the
 * log end is above 0 and recovery has not moved it. */
static void cut_epochs(struct recovery *recovery, int64_t end)
{
    struct plog *log = recovery->log;
    bool has_records = log->segments[0]->base_offset < end;
    bool has_emptied = !has_records && end > 0 && recovery->report->end == end;
    (void)epoch_cache_cut_end(&log->epochs, has_records ? end : has_emptied ? end + 1 : 0);
}

static enum err apply_derived(struct recovery *recovery)
{
    struct plog *log = recovery->log;
    const struct plog_claims *claims = recovery->claims;
    int64_t end = plog_end(log);
    log->start = max_i64(claims->log_start, log->segments[0]->base_offset);
    log->flushed_end = claims->is_clean ? end : max_i64(log->segments[0]->base_offset, min_i64(recovery->durable_end, end));
    log->recovery_claimed = max_i64(claims->recovery_point, claims->high_watermark);
    /* The recovery point must not fall back here, or a second crash would make the next start read more. */
    int64_t epochs_end = recovery->are_epochs_known ? min_i64(recovery->recovery_point, end) : 0;
    if (recovery->first_scanned < log->segment_count)
        log->epochs_missing = max_i64(log->segments[recovery->first_scanned]->base_offset, epochs_end);
    cut_epochs(recovery, end);
    (void)epoch_cache_cut_start(&log->epochs, log->start);
    if (!claims->is_clean) {
        /* The files may exist only in the page cache, which outlives a killed process. The next flush makes them durable. */
        file_set_add_directory(&log->unsynced, log->log_dir);
        file_set_add_directory(&log->unsynced, log->directory);
        log->is_metadata_dirty = true;
    }
    while (log->snapshot_count > 0 && log->snapshots[log->snapshot_count - 1] > end) {
        char name[64];
        (void)snprintf(name, sizeof name, "%020lld.snapshot", (long long)log->snapshots[--log->snapshot_count]);
        enum err err = unlink_named(log, NULL, name);
        if (err) return err;
    }
    struct replayed_txns txns = {0};
    enum err err = plog_rebuild_producers_wait(log, &txns);
    if (!err) err = recovery_apply_txns(recovery, &txns);
    mem_free(txns.ended);
    return err;
}

/* Makes the cut durable before anything is appended. Otherwise another power cut could mix the bytes that were cut off with new ones.
 * `needs_file`: no segment is left, and the next start would take a log with a start and no file for damaged. */
static enum err commit_cut(struct plog *log, bool needs_file)
{
    struct file_set set;
    struct env_file *file = NULL;
    bool is_created = false;
    enum err err = segment_open(plog_active(log), needs_file, &is_created, &file);
    if (err && err != ERR_NOT_FOUND && err != ERR_NO_SPACE) return err;
    file_set_init(&set);
    if (file) file_set_add_file(&set, file);
    file_set_add_directory(&set, log->directory);
    err = file_set_commit_wait(&set, log->shared->env);
    file_set_deinit(&set);
    segment_close_file(plog_active(log));
    return err;
}

static enum err apply_damage(struct recovery *recovery, const struct damage *damage)
{
    if (!MUTANT("recovery_ignores_abort_list")) recovery_check_abort_list(recovery);
    enum err err = recovery_write_doubts(recovery);
    if (!err) err = apply_cut(recovery, damage);
    bool needs_file = recovery->log->segment_count == 0 && recovery->claims->log_start > 0 && recovery->report->found != PLOG_DAMAGED;
    if (!err) err = apply_segments(recovery);
    /* A snapshot above the log end must not come back either, when the log has grown again. */
    uint32_t snapshot_count = recovery->log->snapshot_count;
    if (!err) err = apply_derived(recovery);
    bool is_cut = damage->is_found || recovery->log->snapshot_count < snapshot_count || needs_file;
    if (!err && is_cut && !MUTANT("recovery_without_commit_of_cut")) err = commit_cut(recovery->log, needs_file);
    if (!err) err = plog_recover_marks(recovery->log, recovery->gaps_end);
    if (!err) err = plog_replace_lost_snapshot(recovery->log);
    if (!err) plog_find_ending_wait(recovery->log);
    return err ? err : commit_written_files(recovery->log);
}

/* ---- open ---------------------------------------------------------------------------------------------------------- */

static enum err run_recovery(struct recovery *recovery)
{
    struct plog *log = recovery->log;
    struct damage damage = {0};
    enum err err = env_list(log->shared->env, log->directory, on_file, recovery);
    if (!err) err = look_at_small_files(recovery);
    if (!err && recovery->has_swap) err = plog_recover_swap(log, recovery->swap_base);
    if (!err) err = look_at_segments(log);
    if (!err) look_for_missing_segments(recovery);
    if (!err) err = recovery_redo(recovery);
    if (!err) err = recovery_scan(recovery, &damage);
    if (!err) err = judge_recovery(recovery, &damage);
    if (err) return err;
    if (recovery->report->found == PLOG_DAMAGED && !recovery->claims->cut_damage) return ERR_CORRUPT;
    return apply_damage(recovery, &damage);
}

static enum err open_once(struct plog_shared *shared, const char *log_dir, const char *name, const struct plog_config *config,
                          const struct plog_claims *claims, struct plog **log, struct plog_recovery *report)
{
    *report = (struct plog_recovery){.found = PLOG_WHOLE};
    struct recovery recovery = {.log = plog_alloc(shared, log_dir, name, config), .claims = claims, .report = report};
    recovery.log->has_directory = true;
    recovery.log->kafka_cleaned_end = claims->kafka_cleaned_end;
    enum err err = run_recovery(&recovery);
    for (size_t i = 0; i < recovery.junk_count; i++) mem_free(recovery.junk[i]);
    mem_free(recovery.junk);
    plog_abandon_replay(recovery.log);
    if (err) {
        plog_unref(recovery.log);
        return err;
    }
    plog_invariants(recovery.log);
    *log = recovery.log;
    return ERR_OK;
}

enum err plog_open(struct plog_shared *shared, const char *log_dir, const char *name, const struct plog_config *config,
                   const struct plog_claims *claims, struct plog **log, struct plog_recovery *report)
{
    struct slice topic = SLICE_NULL;
    int32_t partition = 0;
    *log = NULL;
    if (!plog_parse_name(slice_str(name), &topic, &partition)) return ERR_INVALID;
    enum err err = open_once(shared, log_dir, name, config, claims, log, report);
    if (err != ERR_CORRUPT || report->found == PLOG_DAMAGED) return err;
    /* The scan found no damage, but the state of the producers could not be made: a batch header in a trusted segment is damaged. */
    report->found = PLOG_DAMAGED;
    (void)snprintf(report->reason, sizeof report->reason, "a batch that had been flushed is damaged");
    if (!claims->cut_damage) return err;
    struct plog_claims nothing = {.log_start = claims->log_start, .cut_damage = true, .aside_seed = claims->aside_seed};
    return open_once(shared, log_dir, name, config, &nothing, log, report);
}

/* The log is opened with a copy of `shared` that has caches of its own. A small file cache is enough, and many threads may have one. */
enum err plog_open_apart(struct plog_shared *shared, const char *log_dir, const char *name, const struct plog_config *config,
                         const struct plog_claims *claims, struct plog **log, struct plog_recovery *report)
{
    struct plog_shared own = *shared;
    file_cache_init(&own.files, 2, shared->files.index_bytes_max);
    tail_cache_init(&own.tails, 0);
    own.removed = (struct removal_counts){0};
    enum err err = plog_open(&own, log_dir, name, config, claims, log, report);
    report->removed = own.removed;
    if (!err) {
        for (uint32_t i = 0; i < (*log)->segment_count; i++) segment_hand_over((*log)->segments[i], shared);
        (*log)->shared = shared;
        tail_init(&(*log)->tail, &shared->tails);
    }
    file_cache_deinit(&own.files);
    tail_cache_deinit(&own.tails);
    return err;
}

void plog_take_over(struct plog *log) { log->shared->last_generation = max_i64(log->shared->last_generation, log->journal_generation); }
