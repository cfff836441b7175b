/* Copies the part of a cut segment that stays to a new file. The old file must not change, because readers may still be sending ranges
 * above the cut from it. Other threads read it piece by piece, because the segment may be large. */
#include "broker/storage/log/log_internal.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"

#define COPY_SUFFIX ".truncated"
#define PIECE_BYTES ((int64_t)256 * 1024)

struct segment_copy {
    struct plog *log;
    struct env_file *from, *to;
    struct buf *piece;
    int64_t at, end;
    struct env_op op;
};

static void copy_on(struct segment_copy *copy, enum err err, int64_t now_us)
{
    struct plog *log = copy->log;
    if (err || log->is_deleted || copy->at == copy->end) {
        plog_continue_truncation(log, err, now_us);
        return;
    }
    size_t size = (size_t)min_i64(copy->end - copy->at, PIECE_BYTES);
    env_pread(log->shared->env, &copy->op, copy->from, copy->piece->data, size, copy->at, &copy->piece->size);
}

static void on_copied_piece(struct env_op *op, enum err err, int64_t now_us)
{
    struct segment_copy *copy = CONTAINER_OF(op, struct segment_copy, op);
    struct slice bytes = buf_slice(copy->piece);
    if (!err && bytes.n < (size_t)min_i64(copy->end - copy->at, PIECE_BYTES)) err = ERR_IO;
    if (!err) err = env_pwritev(copy->log->shared->env, copy->to, &bytes, 1, copy->at);
    copy->at += (int64_t)bytes.n;
    copy_on(copy, err, now_us);
}

void plog_copy_segment(struct plog *log, int64_t now_us)
{
    struct segment *segment = plog_active(log);
    struct env_file *from = NULL;
    bool is_created = false;
    ASSERT(!log->copy);
    struct segment_copy *copy = log->copy = mem_alloc(sizeof *copy);
    *copy = (struct segment_copy){.log = log, .end = segment->size, .piece = buf_create((size_t)PIECE_BYTES)};
    copy->op.done = on_copied_piece;
    char *path = segment_path(log->directory, segment->base_offset, COPY_SUFFIX);
    enum err err = env_open(log->shared->env, path, ENV_OPEN_READ | ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &copy->to);
    mem_free(path);
    if (!err) err = segment_open(segment, false, &is_created, &from);
    if (!err) copy->from = env_file_ref(from);
    copy_on(copy, err, now_us);
}

struct env_file *plog_copy_file(const struct plog *log) { return log->copy->to; }

enum err plog_take_copy(struct plog *log)
{
    struct segment *segment = plog_active(log);
    char *from = segment_path(log->directory, segment->base_offset, COPY_SUFFIX);
    char *to = segment_path(log->directory, segment->base_offset, ".log");
    enum err err = removal_rename(log->truncation_done->permit, from, to);
    mem_free(from);
    mem_free(to);
    if (!err) segment_replace_file(segment, env_file_ref(log->copy->to));
    plog_abandon_copy(log);
    return err;
}

void plog_empty_copy(struct plog *log)
{
    if (!log->copy || !log->copy->to) return;
    enum err err = env_truncate(log->shared->env, log->copy->to, 0);
    if (err) plog_fail(log, err);
}

void plog_abandon_copy(struct plog *log)
{
    if (!log->copy) return;
    env_file_unref(log->copy->from);
    env_file_unref(log->copy->to);
    buf_unref(log->copy->piece);
    mem_free(log->copy);
    log->copy = NULL;
}
