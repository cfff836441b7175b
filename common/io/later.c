/* Calls whose answer comes later: they run on the lanes. */
#include "common/checked.h"
#include "common/io/direct_write_internal.h"
#include "common/io/io_internal.h"
#include "common/os/os.h"

#include <errno.h>

/* ---- cold reads ---------------------------------------------------------------------------------------------------- */

#define CACHING_PIECE_BYTES ((size_t)64 << 10)

struct read_job {
    struct lane_job job;
    struct io *io;
    struct env_op *op;
    struct env_file *file; /* counted */
    void *into;
    size_t size, got;
    size_t *got_out;
    int64_t position;
    enum err err;
};

/* Through a small buffer: one of the whole size would be mapped anew each time, and cost more than the read. */
static void read_into_cache(struct read_job *read)
{
    uint8_t *scratch = mem_alloc(min_size(read->size, CACHING_PIECE_BYTES) + 1);
    for (size_t got = 1; !read->err && got > 0 && read->got < read->size; read->got += got)
        read->err = io_file_pread_wait(&read->io->env, read->file, scratch, min_size(read->size - read->got, CACHING_PIECE_BYTES),
                                       read->position + (int64_t)read->got, &got);
    mem_free(scratch);
}

static void run_read(struct lane_job *job)
{
    struct read_job *read = CONTAINER_OF(job, struct read_job, job);
    if (!read->into)
        read_into_cache(read);
    else
        read->err = io_file_pread_wait(&read->io->env, read->file, read->into, read->size, read->position, &read->got);
}

static void finish_read(struct lane_job *job, bool tells)
{
    struct read_job *read = CONTAINER_OF(job, struct read_job, job);
    struct env_op *op = read->op;
    enum err err = read->err;
    int64_t now_us = read->io->env.now_us;
    if (tells) *read->got_out = read->got;
    env_file_unref(read->file);
    mem_free(read);
    if (tells)
        op->done(op, err, now_us);
    else
        env_op_drop(op);
}

void io_later_pread(struct env *env, struct env_op *op, struct env_file *file, void *into, size_t size, int64_t position, size_t *got)
{
    struct read_job *read = mem_alloc(sizeof *read);
    *read = (struct read_job){.job = {.run = run_read, .finish = finish_read}, .io = io_of(env), .op = op, .file = env_file_ref(file)};
    read->into = into, read->size = size, read->position = position, read->got_out = got;
    lane_submit(&read->io->read_lane, &read->job);
}

/* ---- commit: a job for every file and directory, so that their flushes overlap -------------------------------------- */

struct commit {
    struct io *io;
    struct env_op *op;
    size_t unfinished; /* jobs; touched on the loop's thread only */
    bool is_writing;     /* the files' bytes go first, so that one commit of the file system then has all their sizes and blocks */
    struct list written; /* jobs that wait for the end of that */
    enum err err;
};
struct commit_job {
    struct lane_job job;
    struct commit *commit;
    struct env_file *file; /* counted, or NULL: the directory */
    struct direct_write *write; /* to run first, or NULL */
    struct env_file **files;    /* counted; in place of `file`, if the job is for all files without such a write */
    size_t file_count;
    char **directories; /* in place of `directory`, if the job is for all of them */
    size_t directory_count;
    bool is_written;
    enum err err;
    char directory[];
};

/* The second call waits for what the first has begun. Either may take the file's error away from the flush that follows. */
static enum err write_back_wait(struct env_file *const *files, size_t count)
{
    enum err err = ERR_OK;
    for (int call = 0; call < 2; call++)
        for (size_t i = 0; i < count; i++)
            if (os_write_back(io_fd(files[i])) != 0 && errno != ENOSYS && errno != EOPNOTSUPP) err = ERR_IO;
    return err;
}

static void run_commit_write(struct lane_job *job)
{
    struct commit_job *part = CONTAINER_OF(job, struct commit_job, job);
    if (part->file) part->err = part->write ? direct_write_run(part->write) : write_back_wait(&part->file, 1);
    if (part->files) part->err = write_back_wait(part->files, part->file_count);
    part->is_written = true;
}

static void run_commit(struct lane_job *job)
{
    struct commit_job *part = CONTAINER_OF(job, struct commit_job, job);
    if (part->write && !part->is_written) part->err = direct_write_run(part->write);
    if (part->err) return;
    if (part->files)
        part->err = io_sync_files_at_once(part->files, part->file_count);
    else if (part->directories)
        part->err = io_sync_directories_at_once((const char *const *)part->directories, part->directory_count);
    else
        part->err = part->file ? io_sync_file(io_fd(part->file)) : io_sync_directory(part->directory);
}

static void finish_commit(struct lane_job *job, bool tells)
{
    struct commit_job *part = CONTAINER_OF(job, struct commit_job, job);
    struct commit *commit = part->commit;
    ASSERT(commit);
    if (part->err != ERR_OK) commit->err = part->err;
    if (part->write) direct_write_destroy(part->write);
    env_file_unref(part->file);
    for (size_t i = 0; i < part->file_count; i++) env_file_unref(part->files[i]);
    mem_free(part->files);
    for (size_t i = 0; i < part->directory_count; i++) mem_free(part->directories[i]);
    mem_free(part->directories);
    mem_free(part);
    if (--commit->unfinished > 0) return;
    struct env_op *op = commit->op;
    enum err err = commit->err;
    int64_t now_us = commit->io->env.now_us;
    mem_free(commit);
    if (tells)
        op->done(op, err, now_us);
    else
        env_op_drop(op);
}

static void finish_commit_write(struct lane_job *job, bool tells)
{
    struct commit *commit = CONTAINER_OF(job, struct commit_job, job)->commit;
    struct lane *lane = &commit->io->commit_lane;
    struct list written;
    list_push_back(&commit->written, &job->node);
    if (--commit->unfinished > 0) return;
    list_init(&written);
    for (struct list_node *node; (node = list_pop_front(&commit->written)); commit->unfinished++) list_push_back(&written, node);
    for (struct list_node *node; (node = list_pop_front(&written));) {
        struct lane_job *next = CONTAINER_OF(node, struct lane_job, node);
        *next = (struct lane_job){.run = run_commit, .finish = finish_commit};
        if (tells)
            lane_submit(lane, next);
        else
            finish_commit(next, false);
    }
}

static struct commit_job *create_commit_job(struct commit *commit, struct env_file *file, const char *directory)
{
    size_t size = directory ? strlen(directory) + 1 : 0;
    struct commit_job *part = mem_alloc(sizeof *part + size);
    part->job = commit->is_writing ? (struct lane_job){.run = run_commit_write, .finish = finish_commit_write}
                                   : (struct lane_job){.run = run_commit, .finish = finish_commit};
    part->commit = commit;
    if (file) part->file = env_file_ref(file);
    if (file) part->write = direct_write_take(file);
    if (size) memcpy(part->directory, directory, size);
    commit->unfinished++;
    return part;
}

static void add_commit_job(struct commit *commit, struct env_file *file, const char *directory)
{
    lane_submit(&commit->io->commit_lane, &create_commit_job(commit, file, directory)->job);
}

/* The lane would take the files in several waves, and each wave would cost flushes of the device. */
static void add_job_for_many_files(struct commit *commit, struct env_file *const *files, size_t count)
{
    struct commit_job *part = create_commit_job(commit, NULL, NULL);
    part->files = mem_calloc(count, sizeof(struct env_file *));
    for (size_t i = 0; i < count; i++) {
        if (direct_write_is_due(files[i]))
            add_commit_job(commit, files[i], NULL);
        else
            part->files[part->file_count++] = env_file_ref(files[i]);
    }
    lane_submit(&commit->io->commit_lane, &part->job);
}

/* Each takes a descriptor, so this is only for a process whose limit has allowed the lane all its threads. */
static void add_job_for_many_directories(struct commit *commit, const char *const *directories, size_t count)
{
    struct commit_job *part = create_commit_job(commit, NULL, NULL);
    part->directories = mem_calloc(count, sizeof(char *));
    for (size_t i = 0; i < count; i++) part->directories[part->directory_count++] = mem_strdup(directories[i]);
    lane_submit(&commit->io->commit_lane, &part->job);
}

static void run_nothing(void *) {}

void io_later_commit(struct env *env, struct env_op *op, struct env_file *const *files, size_t file_count, const char *const *directories,
                     size_t directory_count)
{
    if (file_count + directory_count == 0) {
        io_later_work(env, op, run_nothing, NULL);
        return;
    }
    struct commit *commit = mem_alloc(sizeof *commit);
    *commit = (struct commit){.io = io_of(env), .op = op, .err = ERR_OK};
    commit->is_writing = file_count > 1 && env->has_slow_disk && !io_skips_flushes();
    list_init(&commit->written);
    bool has_many = commit->is_writing && file_count > commit->io->commit_lane.thread_max;
    if (has_many) add_job_for_many_files(commit, files, file_count);
    for (size_t i = 0; !has_many && i < file_count; i++) add_commit_job(commit, files[i], NULL);
    has_many = env->has_slow_disk && commit->io->commit_lane.thread_max == LANE_THREADS_MAX && directory_count > LANE_THREADS_MAX;
    if (has_many) add_job_for_many_directories(commit, directories, directory_count);
    for (size_t i = 0; !has_many && i < directory_count; i++) add_commit_job(commit, NULL, directories[i]);
}

/* ---- writes that are durable when they end ------------------------------------------------------------------------- */

struct write_job {
    struct lane_job job;
    struct io *io;
    struct env_op *op;
    struct env_file *file; /* counted */
    struct buf *buf;       /* counted; contains `bytes` */
    struct slice bytes;
    int64_t position;
    enum err err;
};

static void run_write(struct lane_job *job)
{
    struct write_job *write = CONTAINER_OF(job, struct write_job, job);
    write->err = io_file_pwritev(NULL, write->file, &write->bytes, 1, write->position);
    if (!OS_DSYNC_IS_DURABLE && write->err == ERR_OK) write->err = io_sync_file(io_fd(write->file));
}

static void run_rewrite(struct lane_job *job)
{
    struct write_job *write = CONTAINER_OF(job, struct write_job, job);
    run_write(job);
    if (write->err == ERR_OK) write->err = io_sync_file(io_fd(write->file));
    if (write->err == ERR_OK && !io_medium_has(io_fd(write->file), write->bytes, write->position)) write->err = ERR_IO;
}

static void finish_write(struct lane_job *job, bool tells)
{
    struct write_job *write = CONTAINER_OF(job, struct write_job, job);
    env_file_unref(write->file);
    buf_unref(write->buf);
    if (tells)
        write->op->done(write->op, write->err, write->io->env.now_us);
    else
        env_op_drop(write->op);
    mem_free(write);
}

static struct write_job *create_write_job(struct env *env, struct env_op *op, struct env_file *file, struct buf *buf, int64_t position)
{
    struct write_job *write = mem_alloc(sizeof *write);
    *write = (struct write_job){.job.finish = finish_write, .io = io_of(env), .op = op, .position = position};
    write->file = env_file_ref(file);
    write->buf = buf_ref(buf);
    return write;
}

void io_later_write_durable(struct env *env, struct env_op *op, struct env_file *file, struct buf *buf, size_t size, int64_t position)
{
    struct write_job *write = create_write_job(env, op, file, buf, position);
    write->job.run = run_write;
    write->bytes = slice_make(env_first_block(buf), size);
    list_push_back(&write->io->durable_writes, &write->job.node);
}

void io_later_rewrite(struct env *env, struct env_op *op, struct env_file *file, struct buf *buf, int64_t position)
{
    struct write_job *write = create_write_job(env, op, file, buf, position);
    write->job.run = run_rewrite;
    write->bytes = buf_slice(buf);
    lane_submit(&write->io->commit_lane, &write->job);
}

/* ---- work ---------------------------------------------------------------------------------------------------------- */

struct work_job {
    struct lane_job job;
    struct io *io;
    struct env_op *op;
    void (*fn)(void *arg);
    void *arg;
};

static void run_work(struct lane_job *job)
{
    struct work_job *work = CONTAINER_OF(job, struct work_job, job);
    work->fn(work->arg);
}

static void finish_work(struct lane_job *job, bool tells)
{
    struct work_job *work = CONTAINER_OF(job, struct work_job, job);
    struct env_op *op = work->op;
    int64_t now_us = work->io->env.now_us;
    mem_free(work);
    if (tells)
        op->done(op, ERR_OK, now_us);
    else
        env_op_drop(op);
}

static void submit_work(struct lane *lane, struct env_op *op, void (*fn)(void *arg), void *arg)
{
    struct work_job *work = mem_alloc(sizeof *work);
    *work = (struct work_job){.job = {.run = run_work, .finish = finish_work}, .io = lane->io, .op = op, .fn = fn, .arg = arg};
    lane_submit(lane, &work->job);
}

void io_later_work(struct env *env, struct env_op *op, void (*fn)(void *arg), void *arg)
{
    submit_work(&io_of(env)->work_lane, op, fn, arg);
}

void io_later_chore(struct env *env, struct env_op *op, void (*fn)(void *arg), void *arg)
{
    submit_work(&io_of(env)->chore_lane, op, fn, arg);
}

void io_later_read_work(struct env *env, struct env_op *op, void (*fn)(void *arg), void *arg)
{
    submit_work(&io_of(env)->read_lane, op, fn, arg);
}

void io_later_network_work(struct env *env, struct env_op *op, void (*fn)(void *arg), void *arg)
{
    submit_work(&io_of(env)->download_lane, op, fn, arg);
}
