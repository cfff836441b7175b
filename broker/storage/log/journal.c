#include "broker/storage/log/journal.h"

#include "broker/storage/log/removal.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdio.h>

#define PREPARE_BYTES ((int64_t)4 << 20) /* frames wait for such a write */
#define FRAME_SHARE 8 /* a frame takes at most this part of the file */

struct journal {
    struct env *env;
    struct env_file *file;
    struct buf *buf;            /* the bytes of `frame` */
    struct journal_frame frame; /* being filled, or being written */
    size_t frame_max;           /* the file is so much longer than the ring */
    bool is_writing;
    size_t sealed_size; /* of the frame that is being written */
    int64_t released;
    int64_t reusable; /* `released` as the last durable frame has it */
    int64_t prepared_end, file_bytes; /* the blocks below the first have been written, or are being written */
    bool is_preparing;
};

/* ---- the file ---- */

static bool journal_path(const char *directory, char path[static PATH_BYTES_MAX])
{
    int n = snprintf(path, PATH_BYTES_MAX, "%s/" JOURNAL_FILE, directory);
    return n > 0 && n < PATH_BYTES_MAX;
}

static enum err open_journal_file(struct env *env, const char *directory, unsigned flags, struct env_file **file, int64_t *size)
{
    char path[PATH_BYTES_MAX];
    enum err err = journal_path(directory, path) ? env_open(env, path, ENV_OPEN_DIRECT | flags, file) : ERR_LIMIT;
    return err ? err : env_file_size(*file, size);
}

enum err journal_remove(struct env *env, const char *directory)
{
    char path[PATH_BYTES_MAX];
    enum err err = journal_path(directory, path) ? removal_unlink_other(env, path) : ERR_LIMIT;
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err journal_copy_init(struct journal_copy *copy, struct env *env, const char *directory)
{
    int64_t size = 0;
    *copy = (struct journal_copy){0};
    enum err err = open_journal_file(env, directory, ENV_OPEN_READ, &copy->file, &size);
    if (err) return err;
    copy->size = (size_t)min_i64(size, JOURNAL_BYTES_MAX) / ENV_BLOCK * ENV_BLOCK;
    copy->buf = buf_create(copy->size + ENV_BLOCK);
    copy->bytes = env_first_block(copy->buf);
    return ERR_OK;
}

void journal_copy_deinit(struct journal_copy *copy)
{
    env_file_unref(copy->file);
    buf_unref(copy->buf);
    *copy = (struct journal_copy){0};
}

/* ---- frames ---- */

enum journal_room journal_room(const struct journal *journal, size_t batch_bytes)
{
    const struct journal_frame *frame = &journal->frame;
    int64_t reusable = MUTANT("journal_reuses_before_release_is_durable") ? journal->released : journal->reusable;
    int64_t free_bytes = reusable + frame->ring_bytes - frame->position - (int64_t)ENV_BLOCK;
    size_t size = frame->size + JOURNAL_ENTRY_HEAD + batch_bytes;
    if ((int64_t)size > free_bytes) return JOURNAL_ROOM_NONE;
    if (size <= journal->frame_max) return JOURNAL_ROOM_NOW;
    return frame->size > JOURNAL_FRAME_HEAD ? JOURNAL_ROOM_NEXT : JOURNAL_ROOM_NONE;
}

void journal_add(struct journal *journal, const struct journal_entry *entry)
{
    ASSERT(!journal->is_writing && !journal->is_preparing && journal_room(journal, entry->batches.n) == JOURNAL_ROOM_NOW);
    journal->frame.size += journal_entry_put(env_first_block(journal->buf) + journal->frame.size, entry);
}

bool journal_has_news(const struct journal *journal)
{
    return journal->frame.size > JOURNAL_FRAME_HEAD || journal->released > journal->reusable;
}

static size_t seal_next_frame(struct journal *journal)
{
    ASSERT(!journal->is_writing);
    journal->is_writing = true;
    journal->frame.released = journal->released;
    return journal_frame_seal(env_first_block(journal->buf), &journal->frame);
}

size_t journal_write(struct journal *journal, struct env_op *op)
{
    ASSERT(journal->is_writing || journal_has_news(journal));
    if (!journal->is_writing) journal->sealed_size = seal_next_frame(journal);
    int64_t at = journal->frame.position % journal->frame.ring_bytes;
    env_write_durable(journal->env, op, journal->file, journal->buf, journal->sealed_size, at);
    return journal->sealed_size;
}

void journal_written(struct journal *journal)
{
    ASSERT(journal->is_writing);
    journal->is_writing = false;
    journal->reusable = journal->frame.released;
    journal->frame.position = journal_frame_next(&journal->frame);
    journal->frame.size = JOURNAL_FRAME_HEAD;
}

int64_t journal_end(const struct journal *journal)
{
    return journal->is_writing ? journal_frame_next(&journal->frame) : journal->frame.position;
}

void journal_release(struct journal *journal, int64_t position)
{
    ASSERT(journal->released <= position && position <= journal_end(journal));
    journal->released = position;
}

int64_t journal_used_bytes(const struct journal *journal) { return journal_end(journal) - journal->released; }
int64_t journal_ring_bytes(const struct journal *journal) { return journal->frame.ring_bytes; }

size_t journal_entry_max(const struct journal *journal) { return journal->frame_max - JOURNAL_FRAME_HEAD - JOURNAL_ENTRY_HEAD; }

/* ---- preparing blocks ---- */

bool journal_is_unprepared(const struct journal *journal)
{
    return journal->prepared_end < journal->file_bytes && journal_end(journal) < journal->frame.ring_bytes;
}

/* Memory that nobody has written to takes no pages. */
static struct buf *create_zeros(size_t size)
{
    struct buf *zeros = mem_alloc(sizeof *zeros + size + ENV_BLOCK);
    atomic_init(&zeros->references, 1);
    zeros->capacity = size + ENV_BLOCK;
    return zeros;
}

/* In the first lap no frame lies above the position. */
size_t journal_prepare(struct journal *journal, struct env_op *op)
{
    ASSERT(journal_is_unprepared(journal) && !journal->is_writing && journal->frame.size == JOURNAL_FRAME_HEAD);
    int64_t from = MUTANT("journal_prepares_over_frames") ? journal->prepared_end : max_i64(journal->prepared_end, journal->frame.position);
    size_t size = (size_t)min_i64(min_i64(PREPARE_BYTES, (int64_t)journal->frame_max * 4), journal->file_bytes - from);
    struct buf *zeros = create_zeros(size);
    journal->is_preparing = true;
    journal->prepared_end = from + (int64_t)size;
    env_write_durable(journal->env, op, journal->file, zeros, size, from);
    buf_unref(zeros);
    return size;
}

void journal_prepared(struct journal *journal, enum err err)
{
    journal->is_preparing = false;
    if (err) journal->prepared_end = journal->file_bytes;
}

/* ---- life ---- */

/* Keeps the blocks of an old file: a write to a block that was written before changes no metadata, and takes half the time. A new file is
 * not filled here, because that would take longer than all the rest of a start. Where each write needs new blocks, it is never filled. */
static enum err reserve_journal_file(struct journal *journal, const char *directory, int64_t bytes)
{
    int64_t size = 0;
    enum err err = open_journal_file(journal->env, directory, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &journal->file, &size);
    if (!err) err = env_allocate(journal->env, journal->file, 0, bytes);
    journal->file_bytes = bytes / (int64_t)ENV_BLOCK * (int64_t)ENV_BLOCK;
    journal->prepared_end = !err && size < bytes && env_can_write_direct(journal->file) ? 0 : journal->file_bytes;
    /* No frame may make the file longer: before Linux 6.7 ext4 could end a durable direct write before the new size was durable. */
    return err || size == bytes ? err : env_truncate(journal->env, journal->file, bytes);
}

enum err journal_repeat_first_frame(struct journal *journal)
{
    struct slice bytes = slice_make(env_first_block(journal->buf), ENV_BLOCK);
    ASSERT(journal->frame.position <= (int64_t)ENV_BLOCK && journal->frame.size == JOURNAL_FRAME_HEAD);
    enum err err = env_pwritev(journal->env, journal->file, &bytes, 1, 0);
    return err ? err : env_commit_wait(journal->env, &journal->file, 1, NULL, 0);
}

/* From now on the file always has a frame of this journal. Recovery knows by that when it was lost or replaced. */
static enum err write_first_frame(struct journal *journal)
{
    (void)seal_next_frame(journal);
    enum err err = journal_repeat_first_frame(journal);
    if (!err) journal_written(journal);
    return err;
}

enum err journal_create(struct env *env, const char *directory, struct journal_identity identity, int64_t bytes, struct journal **out)
{
    ASSERT(JOURNAL_BYTES_MIN <= bytes && bytes <= JOURNAL_BYTES_MAX);
    struct journal *journal = mem_alloc(sizeof *journal);
    size_t blocks = (size_t)bytes / ENV_BLOCK;
    journal->env = env;
    journal->frame_max = min_size(JOURNAL_FRAME_MAX, blocks / FRAME_SHARE * ENV_BLOCK);
    journal->buf = buf_create(journal->frame_max + ENV_BLOCK);
    journal->frame = (struct journal_frame){
        .identity = identity, .ring_bytes = (int64_t)(blocks * ENV_BLOCK - journal->frame_max), .size = JOURNAL_FRAME_HEAD};
    enum err err = reserve_journal_file(journal, directory, bytes);
    if (!err) err = write_first_frame(journal);
    if (err) journal_destroy(journal);
    *out = err ? NULL : journal;
    return err;
}

void journal_destroy(struct journal *journal)
{
    if (!journal) return;
    env_file_unref(journal->file);
    buf_unref(journal->buf);
    mem_free(journal);
}
