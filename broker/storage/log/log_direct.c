/* See log_direct_internal.h (L-DIRECT). */
#include "broker/storage/log/log_direct_internal.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

/* Leaving direct appends costs a flush, so a few large or small flushes change nothing. */
#define LARGE_FLUSHES_MIN 8
#define DIRECT_IDLE_US    1000000
/* The pause after a lagging read grows each time that it was too short: 1, 4, 16, 64 and 256 s. */
#define DIRECT_PAUSE_US    INT64_C(1000000)
#define DIRECT_PAUSE_STEPS 5
#define DIRECT_STALL_US    100000
#define HELD_FILES_SHARE   4 /* of those that the file cache may have */
#define HELD_FACTOR_MAX    4 /* batches in a buffer that is so many times larger are copied out of it */

struct direct_append {
    struct plog *log;
    /* The segment's bytes from `position`, the start of a block. The first piece is what the file already has of that block. */
    int64_t position;
    struct env_piece *pieces;
    size_t count, capacity;
    size_t held_bytes;
    struct env_file *writing; /* counted; NULL: no flush is writing the pieces */
    int64_t writing_since_us;
    struct list readers; /* that wait for that flush */
};

static const uint8_t padding_zeros[ENV_BLOCK];

static int64_t padding_after(int64_t size) { return (int64_t)((0 - (size_t)size) % ENV_BLOCK); }

bool plog_is_padding(int64_t position, struct slice rest)
{
    return (int64_t)rest.n == padding_after(position) && slice_equal(rest, slice_make(padding_zeros, rest.n));
}

static void add_direct_piece(struct direct_append *direct, struct env_piece piece)
{
    ARRAY_GROW(direct->pieces, direct->count, direct->capacity, 8);
    direct->pieces[direct->count++] = piece;
    direct->held_bytes += piece.buf->capacity;
    direct->log->shared->direct.held_bytes += piece.buf->capacity;
}

static void drop_direct_pieces(struct direct_append *direct)
{
    while (direct->count > 0) buf_unref(direct->pieces[--direct->count].buf);
    direct->log->shared->direct.held_bytes -= direct->held_bytes;
    direct->held_bytes = 0;
}

/* ---- appending ---- */

static bool wants_direct(const struct plog *log, const struct segment *active, int64_t bytes)
{
    const struct plog_shared *shared = log->shared;
    if (log->direct.large_flushes < (active->direct ? 1 : LARGE_FLUSHES_MIN)) return false;
    if (env_now_us(shared->env) < log->direct.paused_until_us || active->health.job || plog_is_writing(log)) return false;
    if (!log->direct.holds_file && shared->direct.held_files > shared->files.files_max / HELD_FILES_SHARE) return false;
    return shared->direct.held_bytes + (size_t)bytes <= shared->direct.held_bytes_max;
}

static bool begin_direct(struct plog *log, struct segment *active)
{
    size_t size = (size_t)active->size % ENV_BLOCK;
    int64_t position = active->size - (int64_t)size;
    struct buf *block = buf_create(size);
    if (env_pread_now(log->shared->env, active->file, block->data, size, position, &block->size) != ERR_OK || block->size < size) {
        buf_unref(block);
        return false;
    }
    active->direct = mem_alloc(sizeof *active->direct);
    *active->direct = (struct direct_append){.log = log, .position = position};
    list_init(&active->direct->readers);
    add_direct_piece(active->direct, env_piece_buf(block));
    plog_drop_fresh(log);
    log->shared->direct.held_files += !log->direct.holds_file;
    log->direct.holds_file = true;
    return true;
}

/* The space is reserved first, because an append cannot be taken back when its flush finds the disk full. */
static bool prepare_direct(struct plog *log, struct segment *active, int64_t bytes)
{
    int64_t end = active->size + bytes + padding_after(active->size + bytes);
    if (!active->direct && (active->file->is_from_reserve || !env_can_write_direct(active->file))) return false;
    if (!MUTANT("direct_without_reservation") && segment_reserve_to(active, end, log->config.segment_bytes) != ERR_OK) return false;
    return active->direct || begin_direct(log, active);
}

static struct env_piece hold_batches(struct buf *buf, struct slice bytes)
{
    if (buf->capacity / HELD_FACTOR_MAX > bytes.n) return env_piece_buf(buf_copy(bytes));
    return (struct env_piece){.buf = buf_ref(buf), .position = bytes.p - buf->data, .length = (int64_t)bytes.n};
}

bool plog_append_direct(struct plog *log, const struct slice *batches, struct buf *const *bufs, size_t count, int64_t bytes)
{
    struct segment *active = plog_active(log);
    log->direct.unflushed_bytes += bytes;
    if (log->direct.large_flushes == 0 && !active->direct) return false;
    bool is_wanted = wants_direct(log, active, bytes);
    if (!is_wanted || !prepare_direct(log, active, bytes)) {
        if (is_wanted || active->direct) plog_use_page_cache(log);
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        struct slice run = batches[i];
        while (i + 1 < count && bufs[i + 1] == bufs[i] && batches[i + 1].p == run.p + run.n) run.n += batches[++i].n;
        add_direct_piece(active->direct, hold_batches(bufs[i], run));
    }
    return true;
}

/* ---- flushing ---- */

bool plog_is_direct(const struct plog *log) { return plog_active(log)->direct != NULL; }
bool plog_is_writing(const struct plog *log) { return plog_active(log)->direct && plog_active(log)->direct->writing; }

bool plog_is_write_stalled(const struct plog *log)
{
    return plog_is_writing(log) && env_now_us(log->shared->env) - plog_active(log)->direct->writing_since_us > DIRECT_STALL_US;
}

void plog_release_direct_file(struct plog *log)
{
    log->shared->direct.held_files -= log->direct.holds_file;
    log->direct.holds_file = false;
}

void plog_count_flush_size(struct plog *log)
{
    struct direct_history *history = &log->direct;
    int64_t bytes_min = log->shared->direct.flush_bytes_min;
    bool is_large = bytes_min > 0 && history->unflushed_bytes >= bytes_min;
    if (is_large && history->large_flushes < LARGE_FLUSHES_MIN) history->large_flushes++;
    if (!is_large && history->large_flushes > 0) history->large_flushes--;
    history->unflushed_bytes = 0;
}

void plog_begin_direct_write(struct plog *log)
{
    struct direct_append *direct = plog_active(log)->direct;
    if (!direct || direct->count == 1) return;
    direct->writing = env_file_ref(plog_active(log)->file);
    direct->writing_since_us = env_now_us(log->shared->env);
    env_write_at_commit(log->shared->env, direct->writing, direct->pieces, direct->count, direct->position);
    log->direct.end = plog_end(log);
}

static struct buf *copy_last_bytes(const struct direct_append *direct, size_t size)
{
    struct buf *copy = buf_create(size);
    copy->size = size;
    for (size_t i = direct->count; size > 0; i--) {
        const struct env_piece *piece = &direct->pieces[i - 1];
        size_t taken = min_size((size_t)piece->length, size);
        size -= taken;
        memcpy(copy->data + size, piece->buf->data + piece->position + piece->length - taken, taken);
    }
    return copy;
}

static void leave_direct_write(struct segment *segment)
{
    env_file_unref(segment->direct->writing);
    segment->direct->writing = NULL;
    segment_health_distrust(&segment->health); /* readers will get these bytes from the disk */
    plog_resume_disk_reads(segment->shared->env, &segment->direct->readers);
}

void plog_finish_direct_write(struct plog *log, enum err err)
{
    if (!log->direct.holds_file || log->segment_count == 0) return;
    if (!plog_is_direct(log) && log->unsynced.file_count == 0) plog_release_direct_file(log);
    if (!plog_is_writing(log)) return;
    struct segment *active = plog_active(log);
    struct direct_append *direct = active->direct;
    struct buf *block = copy_last_bytes(direct, (size_t)active->size % ENV_BLOCK);
    if (MUTANT("direct_forgets_last_block")) memset(block->data, 0, block->size);
    if (!err) log->shared->direct.written_bytes += active->size - direct->position - direct->pieces[0].length;
    env_mark(log->shared->env, "log: a flush wrote past the page cache");
    drop_direct_pieces(direct);
    direct->position = active->size - (int64_t)block->size;
    add_direct_piece(direct, env_piece_buf(block));
    leave_direct_write(active);
}

/* ---- ending ---- */

void segment_free_direct(struct segment *segment)
{
    struct direct_append *direct = segment->direct;
    if (!direct) return;
    drop_direct_pieces(direct);
    env_file_unref(direct->writing);
    mem_free(direct->pieces);
    mem_free(direct);
    segment->direct = NULL;
}

/* Writes whole blocks in one call. For a part of one, the kernel would first read it from the disk. */
static enum err write_to_page_cache(const struct segment *segment, struct env_file *file)
{
    struct env *env = segment->shared->env;
    struct buf *rest = copy_last_bytes(segment->direct, (size_t)(segment->size - segment->direct->position));
    const struct slice blocks[] = {buf_slice(rest), slice_make(padding_zeros, (size_t)padding_after(segment->size))};
    enum err err = env_pwritev(env, file, blocks, ARRAY_COUNT(blocks), segment->direct->position);
    buf_unref(rest);
    return err ? err : removal_truncate(removal_without_loss(env), file, segment->size);
}

void segment_end_direct(struct segment *segment)
{
    if (!segment->direct) return;
    struct plog *log = segment->direct->log;
    struct env_file *file = log->is_failed || log->is_deleted ? NULL : segment->file;
    if (segment->direct->writing) {
        env_mark(log->shared->env, "log: a direct write was cancelled");
        if (file) env_cancel_write(segment->direct->writing);
        if (!MUTANT("cancelled_write_counts")) log->generation++; /* so that its flush does not count */
        leave_direct_write(segment);
    }
    enum err err = file ? write_to_page_cache(segment, file) : ERR_OK;
    /* Recovery stops at padding, so its removal must be durable before any record in a later segment is. */
    if (file && !MUTANT("padding_cut_is_not_flushed")) file_set_add_file(&log->unsynced, file);
    segment->allocated = 0;
    segment_free_direct(segment);
    segment_update_cache(segment);
    if (err) plog_fail(log, err);
}

void plog_use_page_cache(struct plog *log)
{
    log->direct.large_flushes = 0;
    segment_end_direct(plog_active(log));
}

bool plog_end_idle_direct(struct plog *log)
{
    struct segment *active = plog_active(log);
    if (log->is_flushing || env_now_us(log->shared->env) - active->appended_us < DIRECT_IDLE_US) return false;
    plog_use_page_cache(log);
    return log->direct.holds_file;
}

/* ---- reading ---- */

enum err plog_prepare_file_read(struct plog *log, struct segment *segment, struct plog_want *want)
{
    struct direct_append *direct = segment->direct;
    if (!direct) return ERR_OK;
    log->direct.large_flushes = 0;
    if (direct->writing) {
        *want = (struct plog_want){.file = env_file_ref(direct->writing), .waiters = &direct->readers};
        return ERR_AGAIN;
    }
    segment_end_direct(segment);
    return log->is_failed ? ERR_IO : ERR_OK;
}

void plog_note_lagging_read(struct plog *log)
{
    struct direct_history *history = &log->direct;
    int64_t now_us = env_now_us(log->shared->env);
    bool was_too_short = plog_active(log)->direct && now_us >= history->paused_until_us;
    if (was_too_short && history->paused_until_us > 0 && history->pause_step + 1 < DIRECT_PAUSE_STEPS) history->pause_step++;
    history->paused_until_us = now_us + (DIRECT_PAUSE_US << (2 * history->pause_step));
}
