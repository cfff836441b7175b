/* See log_mirror.h. A segment's file only grows for as long as the segment keeps its `edition`, so its copy is continued from pass to pass.
 * The other files of a closed segment are copied once. All the rest is small and may change, and is left to the last pass. */
#include "broker/storage/log/log_mirror.h"

#include "broker/storage/log/damage_internal.h"
#include "broker/storage/log/log_direct_internal.h"
#include "common/checked.h"
#include "common/map.h"
#include "common/mem.h"
#include "common/str.h"

#include <stdio.h>

#define BASE_DIGITS        20
#define UNSYNCED_BYTES_MAX ((int64_t)16 << 20) /* a larger commit would hold up the flushes of other logs on that disk */
#define UNSYNCED_FILES_MAX 16

struct mirror_file {
    uint64_t pass;    /* the last one that found it in the log's directory */
    uint64_t edition; /* of its segment when the copy was begun; 0: it has no segment, or no copy */
    int64_t copied;
    char name[];
};

/* The part of a file that a chore copies. */
struct mirror_piece {
    struct env *env;
    struct env_file *from, *to;
    int64_t at, size;
    bool is_read;
    enum err write_err;
};

struct plog_mirror {
    struct plog *log;
    char *log_dir, *directory;
    struct map files; /* by name */
    uint64_t pass;
    bool is_in_pass;
    uint32_t position;        /* of the pass, in `files` */
    struct mirror_file *file; /* open in `piece`, or NULL */
    int64_t until;            /* so much of `file` is copied in this pass */
    struct mirror_piece piece;
    struct file_set unsynced;
    int64_t unsynced_bytes;
    int64_t journal_generation; /* of the copy */
};

static const char *mirror_path(const char *directory, const char *name, char path[static PATH_BYTES_MAX])
{
    (void)snprintf(path, PATH_BYTES_MAX, "%s/%s", directory, name);
    return path;
}

/* NULL: the name does not begin with the base offset of a segment. */
static struct segment *segment_named(const struct plog *log, const char *name)
{
    int64_t base = 0;
    if (strlen(name) <= BASE_DIGITS || !str_parse_i64(slice_make(name, BASE_DIGITS), &base)) return NULL;
    struct segment *segment = log->segments[plog_segment_at(log, base)];
    return segment->base_offset == base ? segment : NULL;
}

static bool is_of_edition(const struct mirror_file *file, const struct segment *segment)
{
    return segment && file->edition != 0 && file->edition == segment->edition;
}

/* ---- the beginning of a pass ---- */

static void note_mirror_file(void *context, const char *name, bool is_directory)
{
    struct plog_mirror *mirror = context;
    if (is_directory || strstr(name, ".tmp") || strstr(name, ".deleted") ||
        strncmp(name, GENERATION_PREFIX, strlen(GENERATION_PREFIX)) == 0)
        return;
    size_t size = strlen(name);
    struct mirror_file *file = map_get(&mirror->files, slice_make(name, size));
    if (!file) {
        file = mem_alloc(sizeof *file + size + 1);
        memcpy(file->name, name, size + 1);
        map_put(&mirror->files, slice_str(file->name), file);
    }
    file->pass = mirror->pass;
}

static enum err add_empty_file(struct plog_mirror *mirror, const char *name)
{
    char path[PATH_BYTES_MAX];
    struct env_file *file = NULL;
    enum err err = env_open(mirror->piece.env, mirror_path(mirror->directory, name, path), ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file);
    if (!err) file_set_add_file(&mirror->unsynced, file);
    env_file_unref(file);
    return err;
}

/* The copy gets a new generation, because the journal beside it may have entries from an earlier stay of this log (J-LIFE). */
static enum err add_own_files(struct plog_mirror *mirror)
{
    char name[64];
    mirror->journal_generation = ++mirror->log->shared->last_generation;
    (void)snprintf(name, sizeof name, GENERATION_PREFIX "%lld", (long long)mirror->journal_generation);
    enum err err = add_empty_file(mirror, name);
    return err ? err : add_empty_file(mirror, PLOG_MIRROR_MARK);
}

static enum err begin_mirror_pass(struct plog_mirror *mirror)
{
    struct plog *log = mirror->log;
    mirror->pass++;
    mirror->position = 0;
    mirror->is_in_pass = true;
    if (plog_ensure_directory(log) || env_list(mirror->piece.env, log->directory, note_mirror_file, mirror)) return ERR_CORRUPT;
    return log->is_frozen ? add_own_files(mirror) : ERR_OK;
}

/* ---- one file ---- */

static enum err remove_mirror_file(struct plog_mirror *mirror, struct mirror_file *file)
{
    char path[PATH_BYTES_MAX];
    enum err err = removal_unlink(removal_without_loss(mirror->piece.env), mirror_path(mirror->directory, file->name, path));
    file_set_add_directory(&mirror->unsynced, mirror->directory);
    map_remove(&mirror->files, slice_str(file->name));
    mem_free(file);
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err open_mirror_file(struct plog_mirror *mirror, struct mirror_file *file)
{
    char path[PATH_BYTES_MAX];
    struct mirror_piece *piece = &mirror->piece;
    enum err err = env_open(piece->env, mirror_path(mirror->log->directory, file->name, path), ENV_OPEN_READ, &piece->from);
    if (err == ERR_NOT_FOUND) return remove_mirror_file(mirror, file);
    if (err || env_file_size(piece->from, &mirror->until)) return ERR_CORRUPT;
    mirror->file = file;
    unsigned flags = file->copied == 0 ? ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE : 0;
    return env_open(piece->env, mirror_path(mirror->directory, file->name, path), ENV_OPEN_WRITE | flags, &piece->to);
}

/* Opens the file if this pass has something of it to copy. */
static enum err visit_mirror_file(struct plog_mirror *mirror, struct mirror_file *file)
{
    if (file->pass != mirror->pass) return remove_mirror_file(mirror, file);
    struct segment *segment = segment_named(mirror->log, file->name);
    bool has_batches = segment && strcmp(file->name + BASE_DIGITS, ".log") == 0;
    if (!has_batches && !(segment && segment->is_closed) && !mirror->log->is_frozen) return ERR_OK;
    uint64_t edition = segment ? segment_edition(segment) : 0;
    if (!is_of_edition(file, segment))
        file->copied = 0;
    else if (!has_batches || file->copied == segment->size)
        return ERR_OK;
    file->edition = edition;
    if (has_batches) segment_end_direct(segment);
    enum err err = open_mirror_file(mirror, file);
    if (has_batches) mirror->until = segment->size;
    return err;
}

static void close_mirror_file(struct plog_mirror *mirror)
{
    if (mirror->piece.to) file_set_add_file(&mirror->unsynced, mirror->piece.to);
    env_file_unref(mirror->piece.from);
    env_file_unref(mirror->piece.to);
    mirror->piece.from = mirror->piece.to = NULL;
    mirror->file = NULL;
}

/* Runs on the chore's thread. */
static void copy_mirror_piece(void *arg)
{
    struct mirror_piece *piece = arg;
    struct buf *buf = buf_create((size_t)piece->size);
    enum err err = env_pread_wait(piece->env, piece->from, buf->data, (size_t)piece->size, piece->at, &buf->size);
    struct slice bytes = buf_slice(buf);
    piece->is_read = !err && bytes.n == (size_t)piece->size;
    piece->write_err = piece->is_read ? env_pwritev(piece->env, piece->to, &bytes, 1, piece->at) : ERR_OK;
    buf_unref(buf);
}

/* Before and after a piece is read, which may bring unchecked bytes into the page cache. */
static void distrust_mirrored_segment(const struct plog_mirror *mirror)
{
    struct segment *segment = segment_named(mirror->log, mirror->file->name);
    if (segment) segment_health_distrust(&segment->health);
}

/* If the segment was cut or removed meanwhile, the piece is worthless, and the next pass sees to the file. */
static enum err count_mirror_piece(struct plog_mirror *mirror)
{
    struct mirror_file *file = mirror->file;
    bool is_outdated = file->edition != 0 && !is_of_edition(file, segment_named(mirror->log, file->name));
    distrust_mirrored_segment(mirror);
    file->copied += mirror->piece.size;
    mirror->unsynced_bytes += mirror->piece.size;
    mirror->piece.size = 0;
    if (is_outdated) close_mirror_file(mirror);
    return is_outdated || mirror->piece.is_read ? mirror->piece.write_err : ERR_CORRUPT;
}

/* ---- steps ---- */

static bool is_mirror_commit_due(const struct plog_mirror *mirror)
{
    return mirror->unsynced_bytes >= UNSYNCED_BYTES_MAX || mirror->unsynced.file_count >= UNSYNCED_FILES_MAX;
}

/* Goes on until there are bytes to copy, a commit is due, or no file is left. */
static enum err find_mirror_work(struct plog_mirror *mirror)
{
    enum err err = ERR_OK;
    while (!err && !is_mirror_commit_due(mirror) && !(mirror->file && mirror->file->copied < mirror->until)) {
        close_mirror_file(mirror);
        struct mirror_file *next = map_next(&mirror->files, &mirror->position);
        if (!next) break;
        err = visit_mirror_file(mirror, next);
    }
    return err;
}

static void commit_mirror(struct plog_mirror *mirror, struct env_op *op)
{
    if (mirror->file) file_set_add_file(&mirror->unsynced, mirror->piece.to);
    file_set_add_directory(&mirror->unsynced, mirror->directory);
    file_set_commit(&mirror->unsynced, mirror->piece.env, op);
    file_set_clear(&mirror->unsynced);
    mirror->unsynced_bytes = 0;
}

enum err plog_mirror_step(struct plog_mirror *mirror, int64_t bytes_max, struct env_op *op, int64_t *bytes)
{
    struct mirror_piece *piece = &mirror->piece;
    *bytes = 0;
    enum err err = mirror->is_in_pass ? ERR_OK : begin_mirror_pass(mirror);
    if (!err && piece->size > 0) err = count_mirror_piece(mirror);
    if (!err) err = find_mirror_work(mirror);
    if (err) return err == ERR_AGAIN ? ERR_IO : err;
    if (mirror->file && !is_mirror_commit_due(mirror)) {
        piece->at = mirror->file->copied;
        *bytes = piece->size = min_i64(mirror->until - piece->at, bytes_max);
        distrust_mirrored_segment(mirror);
        env_chore(piece->env, op, copy_mirror_piece, piece);
        return ERR_AGAIN;
    }
    if (mirror->file || !file_set_is_empty(&mirror->unsynced)) {
        commit_mirror(mirror, op);
        return ERR_AGAIN;
    }
    mirror->is_in_pass = false;
    return mirror->log->is_frozen && plog_mirror_lag(mirror).bytes > 0 ? ERR_CORRUPT : ERR_OK;
}

struct plog_mirror_lag plog_mirror_lag(const struct plog_mirror *mirror)
{
    struct plog_mirror_lag lag = {0};
    for (uint32_t i = 0; i < mirror->log->segment_count; i++) {
        const struct segment *segment = mirror->log->segments[i];
        char name[64];
        (void)snprintf(name, sizeof name, "%020lld.log", (long long)segment->base_offset);
        const struct mirror_file *file = map_get(&mirror->files, slice_str(name));
        int64_t bytes = segment->size - (file && is_of_edition(file, segment) ? file->copied : 0);
        if (bytes == 0) continue;
        lag.bytes += bytes;
        lag.offsets += max_i64(1, (int64_t)((double)bytes / (double)segment->size * (double)(segment->next_offset - segment->base_offset)));
    }
    return lag;
}

/* ---- life ---- */

struct plog_mirror *plog_mirror_create(struct plog *log, const char *log_dir, const char *directory)
{
    struct plog_mirror *mirror = mem_alloc(sizeof *mirror);
    mirror->log = log;
    mirror->log_dir = mem_strdup(log_dir);
    mirror->directory = mem_strdup(directory);
    mirror->piece.env = log->shared->env;
    map_init(&mirror->files, 0);
    file_set_init(&mirror->unsynced);
    return mirror;
}

void plog_mirror_destroy(struct plog_mirror *mirror)
{
    if (!mirror) return;
    close_mirror_file(mirror);
    file_set_deinit(&mirror->unsynced);
    MAP_FOR_EACH (&mirror->files, struct mirror_file, file) mem_free(file);
    map_deinit(&mirror->files);
    mem_free(mirror->directory);
    mem_free(mirror->log_dir);
    mem_free(mirror);
}

/* Readers keep the old file open for as long as they send from it. An inspection or a patch has it open, too, and must end. */
static void switch_segment(struct segment *segment, const char *directory)
{
    segment->directory = directory;
    segment_replace_file(segment, NULL);
    segment_health_distrust(&segment->health);
    if (segment->health.job) segment->health.job->segment = NULL;
    segment->health.job = NULL;
}

void plog_mirror_switch(struct plog_mirror *mirror)
{
    struct plog *log = mirror->log;
    char path[PATH_BYTES_MAX];
    ASSERT(log->is_frozen && plog_is_at_rest(log));
    mem_free(log->log_dir);
    mem_free(log->directory);
    log->log_dir = mem_strdup(mirror->log_dir);
    log->directory = mem_strdup(mirror_path(log->log_dir, log->name, path));
    log->journal_generation = mirror->journal_generation;
    for (uint32_t i = 0; i < log->segment_count; i++) switch_segment(log->segments[i], log->directory);
}

void plog_freeze(struct plog *log, bool is_frozen)
{
    segment_end_direct(plog_active(log));
    log->is_frozen = is_frozen;
}

bool plog_is_frozen(const struct plog *log) { return log->is_frozen; }

bool plog_is_at_rest(const struct plog *log)
{
    bool is_at_work = log->is_flushing || log->epochs_write || !list_is_empty(&log->removals) || plog_is_journaled(log);
    return !is_at_work && log->flushed_end == plog_end(log) && file_set_is_empty(&log->unsynced);
}
