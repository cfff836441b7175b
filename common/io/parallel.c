/* Work whose threads end with it. The loop waits for such work only at the start and the end of a process. */
#include "common/io/io_internal.h"

#include "common/checked.h"
#include "common/os/os.h"

#include <unistd.h>

#define MANY_FLUSHES  64 /* a commit of fewer files and directories takes them one after the other */
#define FLUSH_THREADS 16
/* For all loops together, because the system limits the threads of a service. A commit that finds none left still gets a few. */
#define AT_ONCE_MAX 192
#define AT_ONCE_MIN 8

struct helper_thread {
    uv_thread_t thread;
    bool is_running;
    void (*fn)(void *arg, size_t number);
    void *arg;
    size_t number;
};

static void run_helper_thread(void *arg)
{
    const struct helper_thread *helper = arg;
    helper->fn(helper->arg, helper->number);
}

/* This thread takes the first call, and those for which the system refuses a thread. */
void io_parallel(size_t count, void (*fn)(void *arg, size_t number), void *arg)
{
    struct helper_thread *helpers = mem_calloc(count, sizeof *helpers);
    for (size_t i = 1; i < count; i++) {
        helpers[i] = (struct helper_thread){.fn = fn, .arg = arg, .number = i};
        helpers[i].is_running = uv_thread_create(&helpers[i].thread, run_helper_thread, &helpers[i]) == 0;
    }
    for (size_t i = 0; i < count; i++) {
        if (helpers[i].is_running)
            uv_thread_join(&helpers[i].thread);
        else
            fn(arg, i);
    }
    mem_free(helpers);
}

struct waited_commit {
    struct env_file *const *files;
    const char *const *directories;
    size_t file_count, count;
    bool tries_all;
    _Atomic size_t next;
    _Atomic enum err err;
};

static void flush_next_parts(void *arg, size_t)
{
    struct waited_commit *commit = arg;
    for (size_t i = commit->next++; i < commit->count && (commit->tries_all || commit->err == ERR_OK); i = commit->next++) {
        enum err err =
            i < commit->file_count ? io_sync_file(io_fd(commit->files[i])) : io_sync_directory(commit->directories[i - commit->file_count]);
        if (err != ERR_OK) commit->err = err;
    }
}

static enum err flush_at_once(struct waited_commit *commit)
{
    static _Atomic int64_t threads_in_use;
    int64_t wanted = min_i64((int64_t)commit->count, AT_ONCE_MAX), others = atomic_fetch_add(&threads_in_use, wanted);
    int64_t granted = min_i64(wanted, max_i64(AT_ONCE_MAX - others, AT_ONCE_MIN));
    threads_in_use -= wanted - granted;
    if (granted > 0) io_parallel((size_t)granted, flush_next_parts, commit);
    threads_in_use -= granted;
    return commit->err;
}

enum err io_sync_files_at_once(struct env_file *const *files, size_t count)
{
    return flush_at_once(&(struct waited_commit){.files = files, .file_count = count, .count = count, .tries_all = true});
}

enum err io_sync_directories_at_once(const char *const *directories, size_t count)
{
    return flush_at_once(&(struct waited_commit){.directories = directories, .count = count});
}

/* syncfs() writes many small files in a few large requests. It only saves time: older kernels report no errors from it, and some file
 * systems ignore it. The flushes that follow make the promise, and the kernel merges those that wait at the same time. */
enum err io_commit_wait(struct env *, struct env_file *const *files, size_t file_count, const char *const *directories,
                        size_t directory_count)
{
    struct waited_commit commit = {
        .files = files, .directories = directories, .file_count = file_count, .count = file_count + directory_count};
    if (io_skips_flushes()) return ERR_OK;
    if (file_count >= MANY_FLUSHES) (void)os_sync_file_system(io_fd(files[0]));
    io_parallel(commit.count >= MANY_FLUSHES ? FLUSH_THREADS : 1, flush_next_parts, &commit);
    return commit.err;
}
