/* The loop: turns, timers, messages, signals, life and death. */
#include "common/array.h"
#include "common/io/direct_write_internal.h"
#include "common/io/io_internal.h"
#include "common/io/kerberos.h"
#include "common/mem_cache.h"
#include "common/os/os.h"

#include <signal.h>
#include <stdio.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

/* Rounds of turn ends before the sockets have their turn again, even if there is more to do. */
#define TURN_ROUNDS_MAX 4

/* After so long, the remaining messages wait for the next turn. A large failover posts seconds of work at once. */
#define MESSAGES_TURN_US 2000

#define SENDS_BEFORE_WRITE_MAX 4

/* libuv's timers run on CLOCK_MONOTONIC, which stands still while the machine is suspended. No timer of libuv runs for longer than this, so
 * after a suspension a deadline is noticed at most so much later. */
#define LOOK_AT_CLOCK_US 1000000

/* libuv's timers count whole milliseconds. A flush that waits for more batches would often wait longer than it takes. */
#define FINE_TIMER_US_MAX 5000

#define MEM_FLUSH_US 1000000 /* cached blocks of a past load would keep their pages, and the room in the cache */

#define LOAD_INTERVAL_US 10000000

#define JOURNAL_THREADS   4
#define HANDSHAKE_THREADS 2
#define CHORE_THREADS     4
#define RESOLVE_THREADS   4 /* a name whose look-up hangs must not hold up the others */
#define READ_THREADS      2

/* ---- turns --------------------------------------------------------------------------------------------------------- */

/* Not CLOCK_MONOTONIC, which stands still while the machine is suspended: a lease would still hold when the machine wakes up. */
static int64_t clock_us(void)
{
    struct timespec now;
    clock_gettime(OS_CLOCK_WITH_SUSPEND, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

void io_enter(struct io *io)
{
    if (io->is_now_fresh) return;
    io->is_now_fresh = true;
    io->env.now_us = clock_us();
    if (io->load.poll_began_us) io->load.idle_us += io->env.now_us - io->load.poll_began_us;
    io->load.poll_began_us = 0;
}

/* libuv can measure idle time, too, but needs a second system call for each poll. */
static void begin_idle_time(struct io *io)
{
    if (io->load.poll_began_us) return; /* the last poll brought no work */
    int64_t now_us = clock_us(), interval_us = now_us - io->load.began_us;
    io->load.poll_began_us = now_us;
    if (io->load.began_us && interval_us < LOAD_INTERVAL_US) return;
    if (io->load.began_us) io->load.busy_percent = (int32_t)(100 * (interval_us - io->load.idle_us) / interval_us);
    io->load.began_us = now_us;
    io->load.idle_us = 0;
}

int32_t io_busy_percent(struct env *env) { return io_of(env)->load.busy_percent; }

static void on_idle(uv_idle_t *) {}

static bool has_turn_work(const struct io *io)
{
    return !list_is_empty(&io->env.turn_ends) || !list_is_empty(&io->unsent) || !list_is_empty(&io->durable_writes);
}

static void submit_durable_writes(struct io *io)
{
    for (struct list_node *node; (node = list_pop_front(&io->durable_writes));)
        lane_submit(&io->durable_lane, CONTAINER_OF(node, struct lane_job, node));
}

/* A leader sends to its followers before it writes, because their writes end last. But many sends take longer than a write, which then
 * runs beside them. */
static void send_and_write(struct io *io)
{
    struct list_node *unsent = list_first(&io->unsent);
    for (int i = 0; unsent && i < SENDS_BEFORE_WRITE_MAX; i++) unsent = list_next(&io->unsent, unsent);
    if (unsent) submit_durable_writes(io);
    io_flush(io);
    submit_durable_writes(io);
}

static void end_turn(struct io *io)
{
    for (int round = 0; round < TURN_ROUNDS_MAX && has_turn_work(io); round++) {
        io_enter(io);
        env_run_turn_ends(&io->env);
        send_and_write(io);
    }
    io_free_dead_streams(io);
    /* If there is work left, the next poll must not wait. */
    if (has_turn_work(io))
        uv_idle_start(&io->idle, on_idle);
    else
        uv_idle_stop(&io->idle);
}

static void on_io_timer(uv_timer_t *timer)
{
    struct io *io = CONTAINER_OF(timer, struct io, timer);
    io_enter(io);
    io->armed_us = INT64_MAX;
    env_run_timers(&io->env);
    if (io->env.now_us < io->mem_flush_us) return;
    io->mem_flush_us = io->env.now_us + MEM_FLUSH_US;
    mem_cache_flush();
}

static void on_fine_timer(uv_poll_t *poll, int, int)
{
    struct io *io = CONTAINER_OF(poll, struct io, fine_timer);
    uint64_t expirations = 0;
    if (read(io->fine_timer_fd, &expirations, sizeof expirations) > 0) on_io_timer(&io->timer);
}

/* The timer of libuv runs beside this one, so a failure only makes the deadline less exact. */
static void arm_fine_timer(struct io *io, int64_t left_us)
{
    if (io->fine_timer_fd < 0) {
        int fd = os_create_timer();
        if (fd < 0) return;
        if (io_is_reserved_descriptor(fd) || uv_poll_init(&io->loop, &io->fine_timer, fd) != 0) {
            close(fd);
            return;
        }
        io->fine_timer_fd = fd;
        (void)uv_poll_start(&io->fine_timer, UV_READABLE, on_fine_timer);
    }
    (void)os_set_timer(io->fine_timer_fd, left_us);
}

/* Most deadlines are those of requests, and are cleared long before they are due. So the timer is left to fire too early, which is cheaper
 * than to move it for each request. */
static void arm_timer(struct io *io)
{
    if (io->deadline_us >= io->armed_us) return;
    io->armed_us = io->deadline_us;
    int64_t left_us = io->deadline_us - clock_us();
    if (io->env.has_slow_disk && left_us > 0 && left_us <= FINE_TIMER_US_MAX) arm_fine_timer(io, left_us);
    if (left_us > LOOK_AT_CLOCK_US) left_us = LOOK_AT_CLOCK_US;
    uint64_t at_ms = left_us > 0 ? (uv_hrtime() / 1000 + (uint64_t)left_us + 999) / 1000 : 0;
    uv_update_time(&io->loop);
    uint64_t now_ms = uv_now(&io->loop);
    uv_timer_start(&io->timer, on_io_timer, at_ms > now_ms ? at_ms - now_ms : 0, 0);
}

/* Runs before the poll: ends the turn for timers, and for calls from outside the loop. */
static void on_prepare(uv_prepare_t *prepare)
{
    struct io *io = CONTAINER_OF(prepare, struct io, prepare);
    end_turn(io);
    arm_timer(io);
    begin_idle_time(io);
    io->is_now_fresh = false;
}

static void on_check(uv_check_t *check)
{
    struct io *io = CONTAINER_OF(check, struct io, check);
    end_turn(io);
    io->is_now_fresh = false;
}

static void io_deadline_changed(struct env *env, int64_t at_us) { io_of(env)->deadline_us = at_us; }

/* ---- mailbox ------------------------------------------------------------------------------------------------------- */

static void take_all(struct list *from, struct list *to)
{
    for (struct list_node *node; (node = list_pop_front(from));) list_push_back(to, node);
}

static void deliver_messages(struct io *io)
{
    if (list_is_empty(&io->undelivered)) return;
    int64_t until_us = clock_us() + MESSAGES_TURN_US;
    for (struct list_node *node; (node = list_pop_front(&io->undelivered));) {
        struct env_message *message = CONTAINER_OF(node, struct env_message, node);
        message->deliver(message, io->env.now_us);
        if (!list_is_empty(&io->undelivered) && clock_us() >= until_us && !atomic_load(&io->is_stopping)) return;
    }
}

static void on_async(uv_async_t *async)
{
    struct io *io = CONTAINER_OF(async, struct io, async);
    struct list jobs;
    list_init(&jobs);
    uv_mutex_lock(&io->mailbox);
    take_all(&io->messages, &io->undelivered);
    take_all(&io->finished_jobs, &jobs);
    uv_mutex_unlock(&io->mailbox);
    io_enter(io);
    deliver_messages(io);
    for (struct list_node *node; (node = list_pop_front(&jobs));) {
        struct lane_job *job = CONTAINER_OF(node, struct lane_job, node);
        job->finish(job, true);
    }
    if (!list_is_empty(&io->undelivered))
        uv_async_send(async);
    else if (atomic_load(&io->is_stopping))
        uv_stop(&io->loop);
}

static void push_to_mailbox(struct io *io, struct list *list, struct list_node *node)
{
    uv_mutex_lock(&io->mailbox);
    bool was_empty = list_is_empty(&io->messages) && list_is_empty(&io->finished_jobs);
    list_push_back(list, node);
    uv_mutex_unlock(&io->mailbox);
    if (was_empty) uv_async_send(&io->async);
}

static void post(struct env *target, struct env_message *message)
{
    struct io *io = io_of(target);
    push_to_mailbox(io, &io->messages, &message->node);
}

void io_finish_job(struct io *io, struct lane_job *job) { push_to_mailbox(io, &io->finished_jobs, &job->node); }

/* ---- clock and randomness ------------------------------------------------------------------------------------------ */

static int64_t wall_ms(struct env *)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int64_t clock_ns(struct env *)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

static uint64_t random64(struct env *)
{
    static _Thread_local uint64_t words[32];
    static _Thread_local size_t left;
    if (left == 0) {
        int failed = getentropy(words, sizeof words);
        ASSERT(!failed);
        left = ARRAY_COUNT(words);
    }
    return words[--left];
}

/* Does nothing: only the simulator counts rare states. */
static void mark(struct env *, const char *) {}

static const struct env_ops ops = {
    .wall_ms = wall_ms,
    .clock_ns = clock_ns,
    .random64 = random64,
    .open = io_file_open,
    .file_close = io_file_close,
    .file_size = io_file_size,
    .file_changed_ms = io_file_changed_ms,
    .pwritev = io_file_pwritev,
    .truncate = io_file_truncate,
    .allocate = io_file_allocate,
    .pread_now = io_file_pread_now,
    .pread_wait = io_file_pread_wait,
    .drop_cache = io_file_drop_cache,
    .rename = io_file_rename,
    .link = io_file_link,
    .unlink = io_file_unlink,
    .mkdir = io_file_mkdir,
    .rmdir = io_file_rmdir,
    .list = io_file_list,
    .space = io_file_space,
    .lock_file = io_file_lock,
    .pread = io_later_pread,
    .commit = io_later_commit,
    .commit_wait = io_commit_wait,
    .write_durable = io_later_write_durable,
    .can_write_direct = io_file_can_write_direct,
    .write_at_commit = direct_write_prepare,
    .cancel_write = direct_write_cancel,
    .rewrite = io_later_rewrite,
    .listen = io_listen,
    .listener_port = io_listener_port,
    .listener_close = io_listener_close,
    .listener_pause = io_listener_pause,
    .address = io_address,
    .connect = io_connect,
    .write = io_stream_write,
    .queued = io_stream_queued,
    .pause = io_stream_pause,
    .stream_close = io_stream_close,
    .hand_over = io_hand_over,
    .peer = io_stream_peer,
    .kerberos = &IO_KERBEROS_OPS,
    .tls = &IO_TLS_OPS,
    .store_open = io_store_open,
    .work = io_later_work,
    .chore = io_later_chore,
    .network_work = io_later_network_work,
    .read_work = io_later_read_work,
    .post = post,
    .parallel = io_parallel,
    .mark = mark,
    .deadline_changed = io_deadline_changed,
};
const struct env_ops *io_ops(void) { return &ops; }

/* ---- signals ------------------------------------------------------------------------------------------------------- */

static void on_io_signal(uv_signal_t *handle, int signal_number)
{
    struct io_signal *signal = CONTAINER_OF(handle, struct io_signal, handle);
    io_enter(CONTAINER_OF(handle->loop, struct io, loop));
    signal->fn(signal->user, signal_number);
}

void io_on_signal(struct io *io, int signal_number, void (*fn)(void *user, int signal_number), void *user)
{
    ASSERT(io->signal_count < IO_SIGNALS_MAX);
    struct io_signal *signal = &io->signals[io->signal_count++];
    signal->fn = fn;
    signal->user = user;
    int failed = uv_signal_init(&io->loop, &signal->handle) || uv_signal_start(&signal->handle, on_io_signal, signal_number);
    ASSERT(!failed);
}

/* ---- life ---------------------------------------------------------------------------------------------------------- */

static bool init_loop(struct io *io)
{
    if (uv_loop_init(&io->loop)) return false;
    int failed = uv_async_init(&io->loop, &io->async, on_async) || uv_mutex_init(&io->mailbox);
    ASSERT(!failed);
    uv_prepare_init(&io->loop, &io->prepare);
    uv_prepare_start(&io->prepare, on_prepare);
    uv_check_init(&io->loop, &io->check);
    uv_check_start(&io->check, on_check);
    uv_idle_init(&io->loop, &io->idle);
    uv_timer_init(&io->loop, &io->timer);
    return true;
}

/* Flushes that wait together share those of the device, so many threads pay. But each needs a descriptor while it flushes a directory, and
 * under a low limit those are not to spare. The hard limit counts, because a node raises its own limit to that. */
static unsigned count_commit_threads(void)
{
    enum { THREADS_MIN = 4, DESCRIPTORS_A_THREAD = 256 };
    struct rlimit limit;
    rlim_t count = getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_max / DESCRIPTORS_A_THREAD : 0;
    return count < THREADS_MIN ? THREADS_MIN : count > LANE_THREADS_MAX ? LANE_THREADS_MAX : (unsigned)count;
}

struct io *io_create(const struct logger *logger)
{
    struct io *io = io_try_create(logger);
    ASSERT(io != NULL);
    return io;
}

struct io *io_try_create(const struct logger *logger)
{
    /* The read buffer is not zeroed, so its pages take no memory until a connection needs them. */
    struct io *io = memset(mem_realloc(NULL, 1, sizeof *io), 0, offsetof(struct io, read_buffer));
    /* Writing to a connection that the peer has closed shall return an error, not end the process. */
    (void)signal(SIGPIPE, SIG_IGN);
    if (!init_loop(io)) {
        mem_free(io);
        return NULL;
    }
    env_init(&io->env, &ops, logger, clock_us());
    io->deadline_us = io->armed_us = INT64_MAX;
    struct list *lists[] = {&io->messages, &io->finished_jobs, &io->streams,        &io->listeners, &io->unsent,
                            &io->dead,     &io->locks,         &io->durable_writes, &io->stores,    &io->undelivered};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) list_init(lists[i]);
    lane_init(&io->commit_lane, io, "commit", count_commit_threads());
    lane_init(&io->durable_lane, io, "journal", JOURNAL_THREADS);
    lane_init(&io->read_lane, io, "read", READ_THREADS);
    lane_init(&io->work_lane, io, "work", ENV_WORK_THREADS);
    lane_init(&io->chore_lane, io, "chore", CHORE_THREADS);
    list_init(&io->resolves);
    lane_init(&io->resolve_lane, io, "resolve", RESOLVE_THREADS);
    lane_init(&io->handshake_lane, io, "handshake", HANDSHAKE_THREADS);
    lane_init(&io->download_lane, io, "download", 2);
    io->spare_fd = io->fine_timer_fd = -1;
    return io;
}

struct env *io_env(struct io *io) { return &io->env; }

void io_run(struct io *io)
{
    mem_cache_switch(MEM_CACHE_IS_USED);
    uv_run(&io->loop, UV_RUN_DEFAULT);
    mem_cache_switch(false);
    atomic_store(&io->is_stopping, false);
}

void io_catch_up(struct io *io)
{
    io->is_now_fresh = false;
    io_enter(io);
    uv_run(&io->loop, UV_RUN_NOWAIT);
}

void io_stop(struct io *io)
{
    atomic_store(&io->is_stopping, true);
    uv_async_send(&io->async);
}

static void thread_main(void *arg)
{
    struct io *io = arg;
    os_name_thread(io->thread_name);
    io_run(io);
}

void io_start_thread(struct io *io, const char *name)
{
    (void)snprintf(io->thread_name, sizeof io->thread_name, "%s", name);
    int failed = uv_thread_create(&io->thread, thread_main, io);
    ASSERT(!failed);
}

void io_join_thread(struct io *io) { uv_thread_join(&io->thread); }

static void close_handle(uv_handle_t *handle, void *)
{
    if (!uv_is_closing(handle)) uv_close(handle, NULL);
}

static void each_lane(struct io *io, void (*fn)(struct lane *lane))
{
    struct lane *lanes[] = {&io->commit_lane, &io->durable_lane, &io->read_lane,      &io->work_lane,
                            &io->chore_lane,  &io->resolve_lane, &io->handshake_lane, &io->download_lane};
    for (size_t i = 0; i < ARRAY_COUNT(lanes); i++) fn(lanes[i]);
}

void io_drop_operations(struct io *io)
{
    io_cancel_store_calls(io);
    each_lane(io, lane_drain);
    take_all(&io->durable_writes, &io->finished_jobs);
    for (struct list_node *node; (node = list_pop_front(&io->finished_jobs));) {
        struct lane_job *job = CONTAINER_OF(node, struct lane_job, node);
        job->finish(job, false);
    }
}

void io_destroy(struct io *io)
{
    io_drop_operations(io);
    each_lane(io, lane_deinit);
    direct_buffers_destroy(io);
    LIST_FOR_EACH (&io->stores, node) list_remove(node); /* their owners may close them later */
    env_drop_messages(&io->undelivered);
    env_drop_messages(&io->messages);
    io_listeners_close_all(io);
    LIST_FOR_EACH (&io->streams, node) io_stream_release(CONTAINER_OF(node, struct io_stream, io_link));
    io_free_dead_streams(io);
    uv_walk(&io->loop, close_handle, NULL);
    while (uv_run(&io->loop, UV_RUN_DEFAULT)) {
    }
    int failed = uv_loop_close(&io->loop);
    ASSERT(!failed);
    uv_mutex_destroy(&io->mailbox);
    io_file_release_locks(io);
    if (io->spare_fd >= 0) close(io->spare_fd);
    if (io->fine_timer_fd >= 0) close(io->fine_timer_fd);
    env_deinit(&io->env);
    mem_free(io);
}
