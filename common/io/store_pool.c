/* struct store on a real system: two queues of calls, and threads that hand them to a backend.
 *
 * These threads are no lane, because nobody ever waits for them: one may hang in a file system for good. They start when there is work and
 * end when they have been idle for a while. The pool is freed by whoever leaves it last, its owner or a thread.
 *
 * A thread touches the loop only to hand back a job that is not cancelled, and it holds the mutex from that check to the handing back. So
 * the loop may go away once all jobs are cancelled. */
#include "common/io/io_internal.h"
#include "common/os/os.h"
#include "common/store/backend.h"

#include <pthread.h>
#include <signal.h>

#define IDLE_NS (15 * UINT64_C(1000000000)) /* S3 closes a connection that is idle for a little longer */

#define WATCH_EVERY_US  5000000
#define STILL_LOOKS_MAX 12 /* a minute. Looks are counted, not time, so that a process that was stopped fails no call */

struct store_queue {
    struct store_pool *pool;
    uv_cond_t wake;
    struct list jobs;
    uint32_t waiting, idle, threads, threads_max;
    bool has_moved; /* the loop's: some call has, since the last look */
};

struct store_pool {
    struct store store;
    struct store_backend *backend;
    struct io *io;
    struct list_node io_link; /* the loop's */
    struct list under_way;    /* the loop's: the jobs that have a caller */
    struct env_timer watch;   /* set only while there are some */

    uv_mutex_t mutex; /* guards what follows, and the `stage` of the jobs */
    struct store_queue awaited, background;
    bool is_closed;
};

struct store_job {
    struct lane_job job;
    struct store_queue *queue;
    enum { STORE_JOB_WAITS, STORE_JOB_RUNS, STORE_JOB_IS_BACK, STORE_JOB_IS_REFUSED } stage;
    struct store_task task;
    enum err err;
    struct list_node pool_link; /* the loop's */
    struct store_call *caller;  /* the loop's; NULL: cancelled */
    unsigned still_looks;       /* the loop's */
};

static struct store_pool *store_pool_of(struct store *store) { return CONTAINER_OF(store, struct store_pool, store); }

static void free_store_job(struct store_job *job)
{
    buf_unref(job->task.call.body.buf);
    env_file_unref(job->task.call.body.file);
    buf_unref(job->task.call.bytes);
    mem_free(job);
}

/* Releases the mutex, and frees the pool if nobody else is left. */
static void leave_store_pool(struct store_pool *pool)
{
    bool is_last = pool->is_closed && pool->awaited.threads + pool->background.threads == 0;
    uv_mutex_unlock(&pool->mutex);
    if (!is_last) return;
    pool->backend->destroy(pool->backend);
    uv_cond_destroy(&pool->awaited.wake);
    uv_cond_destroy(&pool->background.wake);
    uv_mutex_destroy(&pool->mutex);
    mem_free(pool);
}

/* ---- the threads --------------------------------------------------------------------------------------------------- */

/* With the mutex. NULL: the thread is not needed any more. */
static struct store_job *await_store_job(struct store_queue *queue)
{
    for (bool is_late = false; list_is_empty(&queue->jobs);) {
        if (is_late || queue->pool->is_closed) return NULL;
        queue->idle++;
        is_late = uv_cond_timedwait(&queue->wake, &queue->pool->mutex, IDLE_NS) != 0;
        queue->idle--;
    }
    struct store_job *job = CONTAINER_OF(queue->jobs.head.next, struct store_job, job.node);
    list_remove(&job->job.node);
    queue->waiting--;
    job->stage = STORE_JOB_RUNS;
    return job;
}

static void run_store_job(struct store_backend *backend, struct store_job *job, void **session)
{
    struct store_call *call = &job->task.call;
    job->err = store_check_call(call);
    if (!job->err) job->err = backend->run(backend, &job->task, session);
    /* Here, because closing a segment that was deleted meanwhile can take long. */
    env_file_unref(call->body.file);
    call->body.file = NULL;
}

/* With the mutex. */
static void hand_back_store_job(struct store_pool *pool, struct store_job *job)
{
    job->stage = STORE_JOB_IS_BACK;
    if (atomic_load(&job->task.is_cancelled))
        free_store_job(job);
    else
        io_finish_job(pool->io, &job->job);
}

static void *store_thread(void *arg)
{
    struct store_queue *queue = arg;
    struct store_pool *pool = queue->pool;
    void (*end_session)(void *session) = pool->backend->end_session;
    void *session = NULL;
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    os_name_thread(queue == &pool->awaited ? "store-read" : "store-copy");
    uv_mutex_lock(&pool->mutex);
    for (struct store_job *job; (job = await_store_job(queue));) {
        uv_mutex_unlock(&pool->mutex);
        run_store_job(pool->backend, job, &session);
        uv_mutex_lock(&pool->mutex);
        hand_back_store_job(pool, job);
    }
    queue->threads--;
    leave_store_pool(pool);
    if (session) end_session(session);
    return NULL;
}

/* With the mutex. Returns false if no thread will take the job. */
static bool find_store_thread(struct store_queue *queue)
{
    pthread_t thread;
    /* A thread that was woken counts as idle until it runs, and will take one job. */
    if (queue->waiting < queue->idle) {
        uv_cond_signal(&queue->wake);
    } else if (queue->threads < queue->threads_max && pthread_create(&thread, NULL, store_thread, queue) == 0) {
        pthread_detach(thread);
        queue->threads++;
    }
    return queue->threads > 0;
}

/* ---- the loop's side ----------------------------------------------------------------------------------------------- */

static void part_from_caller(struct store_job *job)
{
    job->caller->internal = NULL;
    job->caller = NULL;
    list_remove(&job->pool_link);
    struct store_pool *pool = job->queue->pool;
    if (list_is_empty(&pool->under_way)) env_timer_clear(&pool->io->env, &pool->watch);
}

static void finish_store_job(struct lane_job *base, bool tells)
{
    struct store_job *job = CONTAINER_OF(base, struct store_job, job);
    struct store_call *call = job->caller, *result = &job->task.call;
    if (!call) { /* the pool may be gone */
        free_store_job(job);
        return;
    }
    ASSERT(tells); /* io_cancel_store_calls() comes first */
    enum err err = job->err;
    int64_t now_us = job->queue->pool->io->env.now_us;
    part_from_caller(job);
    if (job->stage == STORE_JOB_IS_BACK) job->queue->has_moved = true;
    if (!err) call->crc = result->crc;
    if (!err) memcpy(call->version, result->version, sizeof call->version);
    call->facts = result->facts;
    call->has_more = !err && result->has_more;
    if (err) {
        memcpy(call->reason, result->reason, sizeof call->reason);
    } else {
        call->bytes = result->bytes;
        result->bytes = NULL;
    }
    free_store_job(job);
    call->done(call, err, now_us);
}

static struct store_job *create_store_job(struct store_pool *pool, struct store_call *call)
{
    struct store_job *job = mem_alloc(sizeof *job);
    job->job.finish = finish_store_job;
    job->queue = call->is_awaited ? &pool->awaited : &pool->background;
    job->caller = call;
    job->task.read_file = io_file_pread_wait;
    call->internal = job;
    if (pool->backend->hang_reason && list_is_empty(&pool->under_way))
        env_timer_set(&pool->io->env, &pool->watch, pool->io->env.now_us + WATCH_EVERY_US);
    list_push_back(&pool->under_way, &job->pool_link);
    return job;
}

/* For a job that no thread knows of. */
static void refuse_store_job(struct store_job *job, enum err err, const char *reason)
{
    job->err = store_fail(job->task.call.reason, err, "%s", reason);
    job->stage = STORE_JOB_IS_REFUSED;
    io_finish_job(job->queue->pool->io, &job->job);
}

static void copy_store_call(struct store_call *copy, struct store_call *call)
{
    call->has_more = false;
    call->reason[0] = 0;
    call->facts = (struct store_facts){0};
    *copy = *call;
    call->bytes = NULL;
    if (call->verb != STORE_GET) copy->bytes = NULL;
    if (call->verb != STORE_PUT) copy->body = (struct env_piece){0};
    if (copy->body.buf) buf_ref(copy->body.buf);
    if (copy->body.file) env_file_ref(copy->body.file);
}

static void begin_pool_call(struct store *store, struct store_call *call)
{
    struct store_pool *pool = store_pool_of(store);
    ASSERT(!call->internal);
    struct store_job *job = create_store_job(pool, call);
    copy_store_call(&job->task.call, call);
    uv_mutex_lock(&pool->mutex);
    if (find_store_thread(job->queue)) {
        list_push_back(&job->queue->jobs, &job->job.node);
        job->queue->waiting++;
    } else {
        refuse_store_job(job, ERR_IO, "the system refuses another thread: raise the limit (TasksMax, ulimit -u)");
    }
    uv_mutex_unlock(&pool->mutex);
}

static void cancel_pool_call(struct store *store, struct store_call *call)
{
    struct store_pool *pool = store_pool_of(store);
    struct store_job *job = call->internal;
    part_from_caller(job);
    uv_mutex_lock(&pool->mutex);
    atomic_store(&job->task.is_cancelled, true);
    bool was_waiting = job->stage == STORE_JOB_WAITS;
    if (was_waiting) {
        list_remove(&job->job.node);
        job->queue->waiting--;
    }
    uv_mutex_unlock(&pool->mutex);
    if (was_waiting) free_store_job(job);
}

/* A call that waits its turn moves as long as any other of its queue does. */
static void count_still_looks(struct store_pool *pool)
{
    uv_mutex_lock(&pool->mutex);
    LIST_FOR_EACH (&pool->under_way, node) { /* the oldest first: those that run come before those that wait */
        struct store_job *job = CONTAINER_OF(node, struct store_job, pool_link);
        bool has_moved = atomic_exchange(&job->task.has_moved, false) || job->stage == STORE_JOB_IS_BACK;
        job->queue->has_moved |= has_moved;
        if (job->stage == STORE_JOB_WAITS) has_moved = job->queue->has_moved;
        job->still_looks = has_moved ? 0 : job->still_looks + 1;
    }
    uv_mutex_unlock(&pool->mutex);
    pool->awaited.has_moved = pool->background.has_moved = false;
}

/* The thread stays where it hangs, but the caller and the operator hear of it. */
static void watch_store_calls(struct env_timer *timer, int64_t now_us)
{
    struct store_pool *pool = CONTAINER_OF(timer, struct store_pool, watch);
    env_timer_set(&pool->io->env, timer, now_us + WATCH_EVERY_US);
    count_still_looks(pool);
    LIST_FOR_EACH (&pool->under_way, node) {
        struct store_job *job = CONTAINER_OF(node, struct store_job, pool_link);
        struct store_call *call = job->caller;
        if (job->still_looks < STILL_LOOKS_MAX) continue;
        cancel_pool_call(&pool->store, call);
        refuse_store_job(create_store_job(pool, call), ERR_TIMEOUT, pool->backend->hang_reason);
    }
}

static void close_store_pool(struct store *store)
{
    struct store_pool *pool = store_pool_of(store);
    ASSERT(list_is_empty(&pool->under_way));
    if (list_is_linked(&pool->io_link)) list_remove(&pool->io_link);
    uv_mutex_lock(&pool->mutex);
    pool->is_closed = true;
    uv_cond_broadcast(&pool->awaited.wake);
    uv_cond_broadcast(&pool->background.wake);
    leave_store_pool(pool);
}

void io_cancel_store_calls(struct io *io)
{
    LIST_FOR_EACH (&io->stores, link) {
        struct store_pool *pool = CONTAINER_OF(link, struct store_pool, io_link);
        LIST_FOR_EACH (&pool->under_way, node) cancel_pool_call(&pool->store, CONTAINER_OF(node, struct store_job, pool_link)->caller);
    }
}

static struct store_backend *create_store_backend(const struct store_options *options, char *reason)
{
    const char *url = options->url ? options->url : "";
    if (strncmp(url, "s3://", strlen("s3://")) == 0) return store_s3_create(options, reason);
    if (strncmp(url, "file://", strlen("file://")) == 0) return store_directory_create(url + strlen("file://"), reason);
    (void)store_fail(reason, ERR_INVALID, "the URL of a store is s3://BUCKET/PREFIX or file:///DIRECTORY");
    return NULL;
}

static void init_store_queue(struct store_queue *queue, struct store_pool *pool, uint32_t threads_max)
{
    *queue = (struct store_queue){.pool = pool, .threads_max = threads_max ? threads_max : 1};
    list_init(&queue->jobs);
    int failed = uv_cond_init(&queue->wake);
    ASSERT(!failed);
}

struct store *io_store_open(struct env *env, const struct store_options *options, char *reason)
{
    static const struct store_ops POOL_OPS = {.begin = begin_pool_call, .cancel = cancel_pool_call, .close = close_store_pool};
    struct store_backend *backend = create_store_backend(options, reason);
    if (!backend) return NULL;
    struct store_pool *pool = mem_alloc(sizeof *pool);
    *pool = (struct store_pool){.store.ops = &POOL_OPS, .backend = backend, .io = io_of(env)};
    list_init(&pool->under_way);
    env_timer_init(&pool->watch, watch_store_calls);
    list_push_back(&pool->io->stores, &pool->io_link);
    int failed = uv_mutex_init(&pool->mutex);
    ASSERT(!failed);
    init_store_queue(&pool->awaited, pool, options->awaited_max);
    init_store_queue(&pool->background, pool, options->background_max);
    return &pool->store;
}
