/* See log_aside.h. */
#include "broker/storage/log/log_aside.h"

#include "broker/storage/log/log_direct_internal.h"
#include "broker/storage/log/log_internal.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/mem.h"

#include <stdio.h>

#define ASIDE_PIECE_BYTES ((int64_t)256 * 1024)

/* The part of one segment that is copied. */
struct aside_range {
    int64_t base_offset, first_offset, position, end;
    uint64_t edition; /* of the segment when the positions were found */
};

struct plog_aside {
    struct env *env;
    plog_aside_done_fn *done; /* NULL: cancelled */
    void *user;
    const struct plog *log; /* may be gone once the copy is cancelled */
    char *log_dir;
    char *unfinished_name, *name;
    char path[PATH_BYTES_MAX]; /* of the directory, under the name that it has now */
    struct aside_range *ranges;
    uint32_t count, at;
    struct env_file *from, *to;
    int64_t copied; /* of ranges[at] */
    struct buf *piece;
    struct env_op op;
    enum err err; /* of the beginning */
};

static void close_aside_files(struct plog_aside *aside)
{
    env_file_unref(aside->from);
    env_file_unref(aside->to);
    aside->from = aside->to = NULL;
}

static void free_aside(struct plog_aside *aside)
{
    close_aside_files(aside);
    buf_unref(aside->piece);
    mem_free(aside->ranges);
    mem_free(aside->log_dir);
    mem_free(aside->unfinished_name);
    mem_free(aside->name);
    mem_free(aside);
}

static void on_aside_dropped(struct env_op *op)
{
    struct plog_aside *aside = CONTAINER_OF(op, struct plog_aside, op);
    op->done = NULL;
    if (!aside->done) free_aside(aside);
}

void plog_aside_cancel(struct plog_aside *aside)
{
    aside->done = NULL;
    if (!aside->op.done) free_aside(aside);
}

static void end_aside(struct env_op *op, enum err err, int64_t)
{
    struct plog_aside *aside = CONTAINER_OF(op, struct plog_aside, op);
    close_aside_files(aside);
    if (err && plog_remove_directory(removal_without_loss(aside->env), aside->log_dir, aside->unfinished_name) == ERR_IO) err = ERR_IO;
    if (aside->done) aside->done(aside->user, err, aside->path);
    free_aside(aside);
}

static enum err name_aside(struct plog_aside *aside)
{
    char before[PATH_BYTES_MAX];
    const char *log_dir = aside->log_dir;
    memcpy(before, aside->path, sizeof before);
    (void)snprintf(aside->path, sizeof aside->path, "%s/%s", log_dir, aside->name);
    enum err err = removal_rename_other(aside->env, before, aside->path);
    aside->op.done = end_aside;
    if (!err) env_commit(aside->env, &aside->op, NULL, 0, &log_dir, 1);
    return err;
}

/* Compaction and repairs put other batches at the same positions of a file with the same name, and retention removes the file. */
static bool is_aside_range_stale(const struct plog_aside *aside)
{
    const struct aside_range *range = &aside->ranges[aside->at];
    return aside->log->segments[plog_segment_at(aside->log, range->base_offset)]->edition != range->edition;
}

static enum err open_aside_range(struct plog_aside *aside)
{
    const struct aside_range *range = &aside->ranges[aside->at];
    if (is_aside_range_stale(aside)) return ERR_STALE;
    char *from = segment_path(aside->log->directory, range->base_offset, ".log");
    char *to = segment_path(aside->path, range->first_offset, ".log");
    enum err err = env_open(aside->env, from, ENV_OPEN_READ, &aside->from);
    if (!err) err = env_open(aside->env, to, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &aside->to);
    aside->copied = 0;
    mem_free(from);
    mem_free(to);
    return err;
}

static void on_aside_file_durable(struct env_op *op, enum err err, int64_t now_us);

static void commit_aside_file(struct plog_aside *aside)
{
    const char *path = aside->path;
    aside->op.done = on_aside_file_durable;
    env_commit(aside->env, &aside->op, &aside->to, aside->to ? 1 : 0, &path, 1);
}

static int64_t next_piece_bytes(const struct plog_aside *aside)
{
    const struct aside_range *range = &aside->ranges[aside->at];
    return min_i64(range->end - range->position - aside->copied, ASIDE_PIECE_BYTES);
}

static void on_aside_piece(struct env_op *op, enum err err, int64_t now_us);

static void read_aside_piece(struct plog_aside *aside)
{
    aside->op.done = on_aside_piece;
    env_pread(aside->env, &aside->op, aside->from, aside->piece->data, (size_t)next_piece_bytes(aside),
              aside->ranges[aside->at].position + aside->copied, &aside->piece->size);
}

static void on_aside_piece(struct env_op *op, enum err err, int64_t now_us)
{
    struct plog_aside *aside = CONTAINER_OF(op, struct plog_aside, op);
    struct slice bytes = buf_slice(aside->piece);
    if (!err && !aside->done) err = ERR_AGAIN;
    if (!err && (int64_t)bytes.n < next_piece_bytes(aside)) err = is_aside_range_stale(aside) ? ERR_STALE : ERR_CORRUPT;
    if (!err) err = env_pwritev(aside->env, aside->to, &bytes, 1, aside->copied);
    if (err) {
        end_aside(op, err, now_us);
        return;
    }
    aside->copied += (int64_t)bytes.n;
    if (next_piece_bytes(aside) > 0) {
        read_aside_piece(aside);
        return;
    }
    aside->at++;
    commit_aside_file(aside);
}

static void on_aside_file_durable(struct env_op *op, enum err err, int64_t now_us)
{
    struct plog_aside *aside = CONTAINER_OF(op, struct plog_aside, op);
    close_aside_files(aside);
    if (!err) err = aside->done ? aside->err : ERR_AGAIN;
    if (!err) err = aside->at < aside->count ? open_aside_range(aside) : name_aside(aside);
    if (err)
        end_aside(op, err, now_us);
    else if (aside->from)
        read_aside_piece(aside);
}

/* Returns the bytes. If the batch cannot be found, as in a damaged segment, all of that segment is copied. */
static int64_t list_aside_ranges(struct plog *log, int64_t from, int64_t end, struct plog_aside *aside)
{
    int64_t bytes = 0;
    aside->ranges = mem_calloc(log->segment_count, sizeof *aside->ranges);
    for (uint32_t i = plog_segment_at(log, from); i < log->segment_count && log->segments[i]->base_offset < end; i++) {
        struct segment *segment = log->segments[i];
        const struct aside_range whole = {segment->base_offset, segment->base_offset, 0, segment->size, segment_edition(segment)};
        struct aside_range range = whole;
        if (from > segment->base_offset && segment_find_cut_wait(segment, from, &range.position, &range.first_offset) != ERR_OK)
            range = whole;
        int64_t position = 0, last_end = 0;
        bool is_border =
            end < segment->next_offset && segment_find_cut_wait(segment, end, &position, &last_end) == ERR_OK && last_end == end;
        if (is_border) range.end = position;
        bytes += range.end - range.position;
        if (range.end > range.position) aside->ranges[aside->count++] = range;
    }
    return bytes;
}

static enum err write_aside_note(struct plog_aside *aside, const char *note)
{
    char path[PATH_BYTES_MAX + sizeof PLOG_ASIDE_NOTE];
    const struct slice lines[] = {slice_str(note), SLICE_LITERAL("\n")};
    (void)snprintf(path, sizeof path, "%s/" PLOG_ASIDE_NOTE, aside->path);
    enum err err = env_mkdir(aside->env, aside->path);
    if (!err) err = env_open(aside->env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &aside->to);
    return err ? err : env_pwritev(aside->env, aside->to, lines, ARRAY_COUNT(lines), 0);
}

struct plog_aside *plog_aside_begin(struct plog *log, int64_t from, int64_t end, const char *note, int64_t bytes_max, int64_t *bytes,
                                    plog_aside_done_fn *done, void *user)
{
    ASSERT(from >= log->start && !plog_is_busy(log));
    struct plog_aside *aside = mem_alloc(sizeof *aside);
    *aside = (struct plog_aside){.env = log->shared->env, .done = done, .user = user, .log = log, .op.dropped = on_aside_dropped};
    segment_end_direct(plog_active(log));
    *bytes = list_aside_ranges(log, from, end, aside);
    if (*bytes > bytes_max) {
        free_aside(aside);
        return NULL;
    }
    aside->log_dir = mem_strdup(log->log_dir);
    aside->unfinished_name = plog_unique_name(aside->env, log->name, "delete");
    aside->name = plog_unique_name(aside->env, log->name, "stray");
    aside->piece = buf_create((size_t)ASIDE_PIECE_BYTES);
    (void)snprintf(aside->path, sizeof aside->path, "%s/%s", aside->log_dir, aside->unfinished_name);
    aside->err = write_aside_note(aside, note);
    commit_aside_file(aside);
    return aside;
}
