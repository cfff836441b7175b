/* common/io over system calls that answer what they may, and rarely do. The linker puts these in their place (unit.mk). */
#include "common/io/io.h"
#include "tests/support/suite.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define SECOND_US 1000000

/* ---- system calls -------------------------------------------------------------------------------------------------- */

static struct {
    int64_t slept_s;         /* of the machine: CLOCK_MONOTONIC does not count it */
    int interruptions;       /* the next calls end with EINTR */
    bool ends_early;         /* preadv2(RWF_NOWAIT) says 0 for a page that is not in memory, as Linux 5.9 and 5.10 do */
    bool refuses_nowait;     /* as overlayfs does */
    bool hides_cache;        /* mincore() finds nothing, as on ZFS */
    bool has_large_sectors;  /* direct reads and writes get EINVAL */
    unsigned flushes_wanted; /* fdatasync() waits until so many are under way; 0: it does not */
    unsigned flushes, flushes_most;
    pthread_mutex_t mutex;
    pthread_cond_t wake;
} kernel = {.mutex = PTHREAD_MUTEX_INITIALIZER, .wake = PTHREAD_COND_INITIALIZER};

int __real_clock_gettime(clockid_t clock, struct timespec *now);
int __real_fallocate(int fd, int mode, off_t position, off_t size);
int __real_ftruncate(int fd, off_t size);
ssize_t __real_preadv2(int fd, const struct iovec *parts, int count, off_t position, int flags);
int __real_fdatasync(int fd);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_fallocate(int fd, int mode, off_t position, off_t size);
int __wrap_ftruncate(int fd, off_t size);
ssize_t __wrap_preadv2(int fd, const struct iovec *parts, int count, off_t position, int flags);
int __wrap_fdatasync(int fd);
ssize_t __real_pwritev(int fd, const struct iovec *parts, int count, off_t position);
ssize_t __wrap_pwritev(int fd, const struct iovec *parts, int count, off_t position);
int __real_mincore(void *start, size_t size, unsigned char *states);
int __wrap_mincore(void *start, size_t size, unsigned char *states);
int __wrap_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints, struct addrinfo **found);

static bool is_interrupted(void)
{
    if (kernel.interruptions == 0) return false;
    kernel.interruptions--;
    errno = EINTR;
    return true;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    int result = __real_clock_gettime(clock, now);
    if (clock == CLOCK_BOOTTIME) now->tv_sec += __atomic_load_n(&kernel.slept_s, __ATOMIC_RELAXED);
    return result;
}

int __wrap_fallocate(int fd, int mode, off_t position, off_t size)
{
    return is_interrupted() ? -1 : __real_fallocate(fd, mode, position, size);
}

int __wrap_ftruncate(int fd, off_t size) { return is_interrupted() ? -1 : __real_ftruncate(fd, size); }

int __wrap_mincore(void *start, size_t size, unsigned char *states)
{
    int result = __real_mincore(start, size, states);
    if (kernel.hides_cache) states[0] = 0;
    return result;
}

static bool is_below_sector(int fd) { return kernel.has_large_sectors && (fcntl(fd, F_GETFL) & O_DIRECT); }

ssize_t __wrap_pwritev(int fd, const struct iovec *parts, int count, off_t position)
{
    if (is_below_sector(fd)) return errno = EINVAL, -1;
    if (kernel.has_large_sectors) ck_assert(fcntl(fd, F_GETFL) & O_DSYNC);
    return __real_pwritev(fd, parts, count, position);
}

ssize_t __wrap_preadv2(int fd, const struct iovec *parts, int count, off_t position, int flags)
{
    if (is_below_sector(fd)) return errno = EINVAL, -1;
    if (kernel.refuses_nowait && (flags & RWF_NOWAIT)) return errno = EOPNOTSUPP, -1;
    return kernel.ends_early && (flags & RWF_NOWAIT) ? 0 : __real_preadv2(fd, parts, count, position, flags);
}

/* Gives up after a while, so that a lane with too few threads fails the test and does not hang it. */
static void wait_for_others(void)
{
    struct timespec until;
    __real_clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += 10;
    pthread_mutex_lock(&kernel.mutex);
    if (++kernel.flushes > kernel.flushes_most) kernel.flushes_most = kernel.flushes;
    pthread_cond_broadcast(&kernel.wake);
    int err = 0;
    while (kernel.flushes_most < kernel.flushes_wanted && err == 0) err = pthread_cond_timedwait(&kernel.wake, &kernel.mutex, &until);
    kernel.flushes--;
    pthread_mutex_unlock(&kernel.mutex);
}

int __wrap_fdatasync(int fd)
{
    if (is_interrupted()) return -1;
    if (kernel.flushes_wanted > 0) wait_for_others();
    return __real_fdatasync(fd);
}

/* No name is known, and that of "hangs" waits for the mutex. */
int __wrap_getaddrinfo(const char *host, const char *, const struct addrinfo *, struct addrinfo **)
{
    if (strcmp(host, "hangs") == 0 && pthread_mutex_lock(&kernel.mutex) == 0) pthread_mutex_unlock(&kernel.mutex);
    return EAI_NONAME;
}

/* ---- a file -------------------------------------------------------------------------------------------------------- */

struct world {
    struct io *io;
    struct env *env;
    struct env_file *file;
    char path[64];
    struct env_timer timer;
    struct env_op op;
    unsigned commits_left;
};

static void world_init(struct world *world)
{
    *world = (struct world){.io = io_create(NULL), .path = "/tmp/skiff-test-io-XXXXXX"};
    world->env = io_env(world->io);
    int fd = mkstemp(world->path);
    ck_assert_int_ge(fd, 0);
    close(fd);
    ck_assert_int_eq(env_open(world->env, world->path, ENV_OPEN_READ | ENV_OPEN_WRITE, &world->file), ERR_OK);
    struct slice slice = SLICE_LITERAL("0123456789");
    ck_assert_int_eq(env_pwritev(world->env, world->file, &slice, 1, 0), ERR_OK);
}

static void world_deinit(struct world *world)
{
    (void)unlink(world->path);
    env_file_unref(world->file);
    io_destroy(world->io);
}

START_TEST(file_calls_go_on_after_a_signal)
{
    struct world world;
    int64_t size = 0;
    world_init(&world);
    kernel.interruptions = 3;
    ck_assert_int_eq(env_allocate(world.env, world.file, 0, 1 << 16), ERR_OK);
    kernel.interruptions = 3;
    ck_assert_int_eq(env_truncate(world.env, world.file, 5), ERR_OK);
    ck_assert_int_eq(env_file_size(world.file, &size), ERR_OK);
    ck_assert_int_eq(size, 5);
    kernel.interruptions = 3;
    ck_assert_int_eq(env_commit_wait(world.env, &world.file, 1, NULL, 0), ERR_OK);
    ck_assert_int_eq(kernel.interruptions, 0);
    world_deinit(&world);
}
END_TEST

/* Freeing reserved blocks waits for the disk, which would slow the end of each test that uses such a node. */
START_TEST(file_gets_no_reserved_space_once_flushes_are_skipped)
{
    struct world world;
    struct stat status;
    const int64_t size = 1 << 20;
    world_init(&world);
    io_skip_flushes();
    ck_assert_int_eq(env_allocate(world.env, world.file, 0, size), ERR_OK);
    ck_assert_int_eq(stat(world.path, &status), 0);
    ck_assert_int_lt(status.st_blocks * 512, size);
    world_deinit(&world);
}
END_TEST

START_TEST(file_cold_bytes_are_found_without_nowait_and_reads_come_to_an_end)
{
    struct world world;
    struct statfs status;
    char text[16];
    size_t got = 0;
    world_init(&world);
    ck_assert_int_eq(statfs(world.path, &status), 0);
    enum err when_cold = status.f_type == TMPFS_MAGIC ? ERR_OK : ERR_AGAIN;
    kernel.refuses_nowait = true;
    for (int is_hidden = 0; is_hidden < 2; is_hidden++) {
        kernel.hides_cache = true;
        ck_assert_int_eq(env_pread_now(world.env, world.file, text, sizeof text, 3, &got), when_cold);
        ck_assert_int_eq(env_pread_now(world.env, world.file, text, sizeof text, 10, &got), ERR_OK);
        kernel.hides_cache = is_hidden;
        ck_assert_int_eq(env_pread_wait(world.env, world.file, text, sizeof text, 3, &got), ERR_OK);
        ck_assert_int_eq(env_pread_now(world.env, world.file, text, sizeof text, 3, &got), ERR_OK);
        ck_assert_uint_eq(got, 7);
    }
    kernel.refuses_nowait = kernel.hides_cache = false;
    world_deinit(&world);
}
END_TEST

START_TEST(file_blocks_are_written_and_read_on_larger_sectors)
{
    struct world world;
    struct env_file *written = NULL, *read = NULL;
    struct buf *buf = buf_create(3 * ENV_BLOCK);
    struct slice block = slice_make(memset(env_first_block(buf), 'x', ENV_BLOCK), ENV_BLOCK);
    world_init(&world);
    kernel.has_large_sectors = true;
    ck_assert_int_eq(env_open(world.env, world.path, ENV_OPEN_WRITE | ENV_OPEN_DIRECT, &written), ERR_OK);
    ck_assert_int_eq(env_open(world.env, world.path, ENV_OPEN_READ | ENV_OPEN_DIRECT, &read), ERR_OK);
    ck_assert_int_eq(env_pwritev(world.env, written, &block, 1, ENV_BLOCK), ERR_OK);
    ck_assert_int_eq(env_pread_wait(world.env, read, env_first_block(buf) + ENV_BLOCK, ENV_BLOCK, ENV_BLOCK, &buf->size), ERR_OK);
    ck_assert(slice_equal(block, slice_make(block.p + ENV_BLOCK, buf->size)));
    kernel.has_large_sectors = false;
    env_file_unref(written);
    env_file_unref(read);
    buf_unref(buf);
    world_deinit(&world);
}
END_TEST

START_TEST(file_a_read_of_nothing_before_the_end_is_told_as_not_in_memory)
{
    struct world world;
    char text[16];
    size_t got = 0;
    world_init(&world);
    kernel.ends_early = true;
    ck_assert_int_eq(env_pread_now(world.env, world.file, text, sizeof text, 3, &got), ERR_AGAIN);
    ck_assert_int_eq(env_pread_now(world.env, world.file, text, sizeof text, 10, &got), ERR_OK);
    ck_assert_uint_eq(got, 0);
    ck_assert_int_eq(env_pread_wait(world.env, world.file, text, sizeof text, 3, &got), ERR_OK);
    ck_assert_uint_eq(got, 7);
    world_deinit(&world);
}
END_TEST

/* ---- lanes --------------------------------------------------------------------------------------------------------- */

static void on_commit(struct env_op *op, enum err err, int64_t)
{
    struct world *world = CONTAINER_OF(op, struct world, op);
    ck_assert_int_eq(err, ERR_OK);
    io_stop(world->io);
}

START_TEST(lane_flushes_of_one_round_run_at_the_same_time)
{
    struct world world;
    world_init(&world);
    world.op.done = on_commit;
    env_commit(world.env, &world.op, &world.file, 1, NULL, 0);
    io_run(world.io);
    usleep(50000); /* its thread goes to sleep; were that too short, the test would only be easier to pass */
    struct env_file *files[] = {world.file, world.file, world.file, world.file};
    kernel.flushes_wanted = 4;
    env_commit(world.env, &world.op, files, 4, NULL, 0);
    io_run(world.io);
    ck_assert_uint_eq(kernel.flushes_most, 4);
    kernel.flushes_wanted = 0;
    world_deinit(&world);
}
END_TEST

/* ---- clocks -------------------------------------------------------------------------------------------------------- */

static void on_timer(struct env_timer *timer, int64_t)
{
    struct world *world = CONTAINER_OF(timer, struct world, timer);
    io_stop(world->io);
}

static void *sleep_an_hour(void *)
{
    usleep(100000);
    __atomic_store_n(&kernel.slept_s, 3600, __ATOMIC_RELAXED);
    return NULL;
}

/* A lease that ends while the machine is suspended has ended when it wakes up. */
START_TEST(timer_that_became_due_while_the_machine_slept_fires_soon_after)
{
    struct world world;
    struct timespec begun, ended;
    pthread_t sleeper;
    world_init(&world);
    int64_t start_us = env_now_us(world.env);
    env_timer_init(&world.timer, on_timer);
    env_timer_set(world.env, &world.timer, start_us + (int64_t)1800 * SECOND_US);
    __real_clock_gettime(CLOCK_MONOTONIC, &begun);
    ck_assert_int_eq(pthread_create(&sleeper, NULL, sleep_an_hour, NULL), 0);
    io_run(world.io);
    __real_clock_gettime(CLOCK_MONOTONIC, &ended);
    ck_assert_int_le(ended.tv_sec - begun.tv_sec, 15);
    ck_assert_int_ge(env_now_us(world.env), start_us + (int64_t)3600 * SECOND_US);
    pthread_join(sleeper, NULL);
    world_deinit(&world);
}
END_TEST

START_TEST(timer_is_on_time_where_the_machine_has_slept_before)
{
    struct world world;
    kernel.slept_s = 100000;
    world_init(&world);
    int64_t due_us = env_now_us(world.env) + SECOND_US / 20;
    env_timer_init(&world.timer, on_timer);
    env_timer_set(world.env, &world.timer, due_us);
    io_run(world.io);
    ck_assert_int_ge(env_now_us(world.env), due_us);
    ck_assert_int_lt(env_now_us(world.env), due_us + 10 * SECOND_US);
    world_deinit(&world);
}
END_TEST

static void on_unresolved(void *io, struct env_stream *stream, const struct env_stream_event *event)
{
    ck_assert_int_eq(event->err, ERR_UNRESOLVED);
    env_stream_close(io_env(io), stream);
    io_stop(io);
}

START_TEST(stream_retries_for_a_name_that_hangs_do_not_delay_other_names)
{
    struct io *io = io_create(NULL);
    pthread_mutex_lock(&kernel.mutex);
    for (uint16_t port = 1; port < 20; port++) env_stream_close(io_env(io), env_connect(io_env(io), "hangs", port, 1, on_unresolved, io));
    (void)env_connect(io_env(io), "other", 1, 20 * SECOND_US, on_unresolved, io);
    io_run(io);
    pthread_mutex_unlock(&kernel.mutex);
    io_destroy(io);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(file_calls_go_on_after_a_signal),
        TEST(file_cold_bytes_are_found_without_nowait_and_reads_come_to_an_end),
        TEST(file_blocks_are_written_and_read_on_larger_sectors),
        TEST(file_a_read_of_nothing_before_the_end_is_told_as_not_in_memory),
        TEST(stream_retries_for_a_name_that_hangs_do_not_delay_other_names),
        TEST(lane_flushes_of_one_round_run_at_the_same_time),
        TEST(timer_that_became_due_while_the_machine_slept_fires_soon_after),
        TEST(timer_is_on_time_where_the_machine_has_slept_before),
        TEST(file_gets_no_reserved_space_once_flushes_are_skipped), /* It is last, because flushes cannot be turned on again. */
    };
    return check_main("io_system", tests, COUNT_OF(tests), NULL, NULL);
}
