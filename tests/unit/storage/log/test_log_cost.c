/* What large logs and many logs cost, counted in bytes and file operations on the real file system. */
#include "broker/storage/disks/disks_internal.h"
#include "broker/storage/disks/recovery_progress.h"
#include "broker/storage/log/checkpoint.h"
#include "broker/storage/log/segment.h"
#include "common/assert.h"
#include "common/io/io.h"
#include "common/mem.h"
#include "tests/support/close_log.h"
#include "tests/support/suite.h"

#include <ftw.h>
#include <pthread.h>
#include <stdio.h>

/* Each batch has one record and gets an index entry. Its time is FIRST_MS plus its offset. */
#define VALUE_BYTES 4096
#define BATCH_BYTES INT64_C(4166)
#define FIRST_MS    INT64_C(1700000000000)
#define KB          INT64_C(1000)
#define BATCHES(mb) ((mb)*KB * KB / BATCH_BYTES)
#define ENTRY_BYTES (OFFSET_INDEX_ENTRY_BYTES + TIME_INDEX_ENTRY_BYTES)
#define TOPIC_ID    ((struct uuid){{7}})

/* ---- an env that counts ---- */

struct cost {
    _Atomic int64_t opens, read_bytes, writes, commits, flushed;
};

static struct {
    char root[128], directory[160];
    struct logger logger;
    struct io *io;
    struct env *env;
    const struct env_ops *real;
    struct env_ops counting;
    struct cost cost;
    struct plog_shared shared;
    struct plog *log;
    pthread_barrier_t meeting;
    _Atomic int awaited; /* so many openings of logs wait for each other */
} lab;

static enum err counted_open(struct env *env, const char *path, unsigned flags, struct env_file **out)
{
    lab.cost.opens++;
    if (strstr(path, "/leader-epoch-checkpoint") && lab.awaited-- > 0) (void)pthread_barrier_wait(&lab.meeting);
    return lab.real->open(env, path, flags, out);
}

/* Also in place of env_pread_now(), so that the counts do not depend on the page cache. */
static enum err counted_read(struct env *env, struct env_file *file, void *into, size_t size, int64_t position, size_t *got)
{
    enum err err = lab.real->pread_wait(env, file, into, size, position, got);
    lab.cost.read_bytes += (int64_t)*got;
    return err;
}

static void counted_later_read(struct env *env, struct env_op *op, struct env_file *file, void *into, size_t size, int64_t position,
                               size_t *got)
{
    lab.cost.read_bytes += (int64_t)size;
    lab.real->pread(env, op, file, into, size, position, got);
}

static enum err counted_write(struct env *env, struct env_file *file, const struct slice *slices, size_t count, int64_t position)
{
    lab.cost.writes++;
    return lab.real->pwritev(env, file, slices, count, position);
}

static enum err counted_commit(struct env *env, struct env_file *const *files, size_t count, const char *const *paths, size_t path_count)
{
    lab.cost.commits++;
    lab.cost.flushed += (int64_t)(count + path_count);
    return lab.real->commit_wait(env, files, count, paths, path_count);
}

/* Since the last call. */
static struct cost take_cost(void)
{
    struct cost cost = lab.cost;
    lab.cost = (struct cost){0};
    return cost;
}

static void start_lab_process(void)
{
    lab.io = io_create(&lab.logger);
    lab.env = io_env(lab.io);
    lab.real = lab.env->ops;
    lab.counting = *lab.real;
    lab.counting.open = counted_open;
    lab.counting.pread_now = lab.counting.pread_wait = counted_read;
    lab.counting.pread = counted_later_read;
    lab.counting.pwritev = counted_write;
    lab.counting.commit_wait = counted_commit;
    lab.env->ops = &lab.counting;
}

static void open_lab(void)
{
    const char *base = getenv("TMPDIR");
    (void)snprintf(lab.root, sizeof lab.root, "%s/skiff-test-cost-XXXXXX", base ? base : "/tmp");
    ck_assert_ptr_nonnull(mkdtemp(lab.root));
    lab.logger = io_stderr_logger(LOG_ERROR);
    start_lab_process();
    plog_shared_init(&lab.shared, lab.env, 100, 0);
}

static int remove_lab_entry(const char *path, const struct stat *, int, struct FTW *) { return remove(path); }

static void close_lab(void)
{
    plog_shared_deinit(&lab.shared);
    io_destroy(lab.io);
    (void)nftw(lab.root, remove_lab_entry, 8, FTW_DEPTH | FTW_PHYS);
}

/* ---- logs ---- */

static struct buf *batch_at(int64_t offset)
{
    static const uint8_t value[VALUE_BYTES];
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    record_batch_spec_init(&spec);
    record_batch_builder_init(&builder, &spec);
    record_batch_builder_add(&builder, FIRST_MS + offset, SLICE_NULL, slice_make(value, sizeof value), NULL, 0);
    struct buf *batch = record_batch_builder_finish(&builder);
    record_batch_stamp(batch->data, offset, 0);
    ASSERT(batch->size == BATCH_BYTES);
    return batch;
}

static void append_batches(struct plog *log, int64_t count)
{
    for (int64_t i = 0; i < count; i++) {
        struct plog_batch batch = {.buf = batch_at(plog_end(log)), .size = BATCH_BYTES};
        enum err err = plog_append_leader(log, &batch, 1, 0);
        ASSERT(err == ERR_OK);
        buf_unref(batch.buf);
    }
}

static void append_and_flush(int64_t count)
{
    struct file_set set;
    struct plog_flush flush;
    append_batches(lab.log, count);
    file_set_init(&set);
    ck_assert(plog_flush_begin(lab.log, &set, &flush));
    ck_assert(plog_flush_done(lab.log, &flush, file_set_commit_wait(&set, lab.env)));
    file_set_deinit(&set);
}

static void append_and_save(int64_t count)
{
    struct file_set set;
    append_and_flush(count);
    file_set_init(&set);
    ck_assert_int_eq(plog_save(lab.log, &set), ERR_OK);
    file_set_deinit(&set);
}

static void put_in_file(int64_t base, const char *suffix, struct slice bytes, int64_t position)
{
    struct env_file *file = NULL;
    char *path = segment_path(lab.directory, base, suffix);
    enum err err = env_open(lab.env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file);
    if (!err) err = env_pwritev(lab.env, file, &bytes, 1, position);
    ASSERT(err == ERR_OK);
    env_file_unref(file);
    mem_free(path);
}

static void forge_batch(int64_t base, int64_t relative)
{
    struct buf *batch = batch_at(base + relative);
    put_in_file(base, ".log", buf_slice(batch), relative * BATCH_BYTES);
    buf_unref(batch);
}

/* Writes the last batch of a closed segment, and the index entries from batch `first` on. All else is a hole that nobody may read. */
static void forge_segment(int64_t base, int64_t first, int64_t count)
{
    struct writer offsets, times;
    writer_init(&offsets, 64);
    writer_init(&times, 64);
    for (int64_t i = first; i < count; i++) {
        writer_i64(&offsets, i << 32 | i * BATCH_BYTES);
        writer_i64(&times, FIRST_MS + base + i);
        writer_i32(&times, (int32_t)i);
    }
    forge_batch(base, count - 1);
    put_in_file(base, ".index", writer_slice(&offsets), (first - 1) * OFFSET_INDEX_ENTRY_BYTES);
    put_in_file(base, ".timeindex", writer_slice(&times), (first - 1) * TIME_INDEX_ENTRY_BYTES);
    writer_deinit(&offsets);
    writer_deinit(&times);
}

static struct plog_recovery open_lab_log(struct plog_claims claims)
{
    struct plog_recovery report;
    const char *name = strrchr(lab.directory, '/') + 1;
    ck_assert_int_eq(plog_open(&lab.shared, lab.root, name, &plog_config_default, &claims, &lab.log, &report), ERR_OK);
    return report;
}

/* Opens a log with so many closed segments and an empty open one. */
static void forge_log(int64_t segments, int64_t batches)
{
    (void)snprintf(lab.directory, sizeof lab.directory, "%s/log-%d", lab.root, (int)segments);
    ck_assert_int_eq(env_mkdir(lab.env, lab.directory), ERR_OK);
    for (int64_t i = 0; i < segments; i++) forge_segment(i * batches, batches - 1, batches);
    put_in_file(segments * batches, ".log", SLICE_LITERAL(""), 0);
    put_in_file(segments * batches, ".snapshot", SLICE_LITERAL("\0\1\x48\x67\x4b\xc7\0\0\0\0"), 0); /* no producers */
    ck_assert_int_eq(file_replace_wait(lab.env, lab.directory, "leader-epoch-checkpoint", SLICE_LITERAL("0\n1\n0 0\n")), ERR_OK);
    (void)open_lab_log((struct plog_claims){.is_clean = true});
}

static struct cost cost_of_produce(void)
{
    append_and_flush(1);
    (void)take_cost();
    for (int i = 0; i < 10; i++) append_and_flush(3);
    return take_cost();
}

static void check_cost_of_produce(void)
{
    struct cost cost = cost_of_produce();
    ck_assert(cost.opens == 0 && cost.read_bytes == 0);
    ck_assert(cost.writes == 30 && cost.flushed == 10);
}

START_TEST(thousands_of_segments_cost_an_append_and_a_flush_nothing)
{
    forge_log(2000, 2);
    check_cost_of_produce();
    plog_destroy(lab.log);
}
END_TEST

/* ---- 50 MB and 50 GB ---- */

static void check_cost_of_fetches(int64_t offset)
{
    struct plog_read read = {.offset = offset, .limit = INT64_MAX, .file_limit = INT64_MAX, .bytes_max = 1000 * KB};
    struct plog_found_offset found;
    (void)take_cost();
    ck_assert_int_eq(plog_find_timestamp(lab.log, FIRST_MS + offset, INT64_MAX, &found), ERR_OK);
    ck_assert_int_eq(found.offset, offset);
    ck_assert_int_le(lab.cost.opens, 3);
    struct cost first_cost = take_cost();
    ck_assert_int_le(first_cost.read_bytes, 24 * KB);
    ck_assert_int_eq(plog_read(lab.log, &read), ERR_OK);
    ck_assert_int_eq(read.next_offset, offset + BATCHES(1));
    ck_assert_int_le(lab.cost.opens, 1);
    struct cost second_cost = take_cost();
    ck_assert_int_le(second_cost.read_bytes, 1100 * KB); /* the batches are checked */
    plog_read_release(&read);
}

/* Besides the batches above the recovery point, a start reads the indexes of the open segment and the last entries of the others. */
static void check_cost_of_start(struct plog_claims claims, int64_t closed_count, int64_t unsaved_batches)
{
    int64_t end = plog_end(lab.log);
    plog_destroy(lab.log);
    (void)take_cost();
    ck_assert_int_eq(open_lab_log(claims).scanned_bytes, unsaved_batches * BATCH_BYTES);
    ck_assert_int_eq(plog_end(lab.log), end);
    int64_t chunk = unsaved_batches > 0 ? (int64_t)SEGMENT_CHUNK_SCAN : 0; /* is read from the page cache, and then from the medium */
    ck_assert_int_le(lab.cost.read_bytes, (BATCHES(55) + closed_count) * ENTRY_BYTES + unsaved_batches * BATCH_BYTES + chunk);
    ck_assert_int_le(lab.cost.opens, 7 + 3 * closed_count);
}

static void on_lab_cut(struct plog_op *, enum err err, int64_t)
{
    ck_assert_int_eq(err, ERR_OK);
    io_stop(lab.io);
}

static void check_cost_of_truncation(int64_t megabytes)
{
    struct plog_op op = {.done = on_lab_cut, .cause.reason = REMOVE_UNCOMMITTED};
    (void)take_cost();
    plog_truncate_to(lab.log, plog_end(lab.log) - BATCHES(megabytes), &op);
    io_run(lab.io);
    ck_assert_int_le(lab.cost.read_bytes, 2 * megabytes * KB * KB);
    ck_assert(lab.cost.opens <= 3 && lab.cost.writes <= 1);
}

static void count_snapshot(void *count, const char *name, bool is_directory)
{
    *(int *)count += !is_directory && strstr(name, ".snapshot");
}

/* Both logs have 50 MB in their open segment, and must keep the same limits. */
START_TEST(fifty_gigabytes_cost_what_fifty_megabytes_cost)
{
    int64_t closed_count = 50 * (int64_t)_i, base = closed_count / 2 * BATCHES(1000), relative = _i ? BATCHES(600) : BATCHES(30);
    int snapshots = 0;
    forge_log(closed_count, BATCHES(1000));
    if (_i) forge_segment(base, 1, BATCHES(1000));
    for (int64_t i = 0; _i && i < BATCHES(2); i++) forge_batch(base, relative + i);
    append_batches(lab.log, 1);
    ck_assert_int_eq(plog_close_clean(lab.log), ERR_OK); /* writes the first epoch */
    check_cost_of_start((struct plog_claims){.is_clean = true}, closed_count, 0);
    for (int i = 0; i < 50; i++) append_and_save(BATCHES(1));
    ck_assert_int_ge(plog_size(lab.log), 49 * KB * KB + _i * 49 * KB * KB * KB);
    ck_assert_int_eq(env_list(lab.env, lab.directory, count_snapshot, &snapshots), ERR_OK);
    ck_assert_int_le(snapshots, 10);

    append_batches(lab.log, BATCHES(2));
    check_cost_of_start((struct plog_claims){.recovery_point = plog_recovery_point(lab.log)}, closed_count, BATCHES(2));
    check_cost_of_produce();
    ck_assert_int_eq(plog_close_clean(lab.log), ERR_OK);
    check_cost_of_start((struct plog_claims){.is_clean = true}, closed_count, 0);
    check_cost_of_fetches(base + relative);
    check_cost_of_truncation(5);
    plog_destroy(lab.log);
}
END_TEST

/* ---- many logs ---- */

#define MANY_LOGS 100
#define THREADS   3 /* for each of two directories */

static int64_t no_watermark(const void *) { return 0; }

static struct disks *start_lab_disks(struct recovery_progress *progress)
{
    static const struct disk_events events = {.high_watermark = no_watermark};
    char first[160], second[160], reason[512];
    (void)snprintf(first, sizeof first, "%s/first", lab.root);
    (void)snprintf(second, sizeof second, "%s/second", lab.root);
    struct disks_options options = {.paths = (const char *[]){first, second},
                                    .path_count = 2,
                                    .log_defaults = &plog_config_default,
                                    .open_files_max = 1000,
                                    .recovery_threads = THREADS,
                                    .recovery_progress = progress,
                                    .events = &events};
    struct disks *disks = disks_create(lab.env, &options);
    (void)take_cost();
    ck_assert_msg(disks_recover(disks, reason, sizeof reason) == ERR_OK, "%s", reason);
    return disks;
}

static struct plog *attach_lab_log(struct disks *disks, int32_t partition)
{
    return disk_log_use(disks_attach(disks, "many", partition, TOPIC_ID, &plog_config_default, &lab), "many", &plog_config_default);
}

static void end_lab_process(struct disks *disks)
{
    disks_destroy(disks);
    io_destroy(lab.io);
    start_lab_process();
}

static struct cost cost_of_stop(struct disks *disks)
{
    (void)take_cost();
    disks_stop(disks);
    ck_assert_int_eq(disks_close(disks), ERR_OK);
    struct cost cost = take_cost();
    disks->has_registered = true; /* otherwise a start after a crash leaves no mark */
    ck_assert(disks_mark_clean(disks));
    end_lab_process(disks);
    return cost;
}

START_TEST(many_logs_open_in_parallel_and_stop_together)
{
    struct recovery_progress progress = {0};
    struct disks *disks = start_lab_disks(NULL);
    for (int32_t i = 0; i < MANY_LOGS; i++) append_batches(attach_lab_log(disks, i), 5);
    end_lab_process(disks);

    ck_assert_int_eq(pthread_barrier_init(&lab.meeting, NULL, 2 * THREADS), 0);
    lab.awaited = 2 * THREADS;
    disks = start_lab_disks(&progress);
    ck_assert(lab.awaited <= 0 && progress.remaining_logs == 0);
    ck_assert_int_eq(progress.read_bytes, BATCH_BYTES * 5 * MANY_LOGS);
    struct cost stop_cost = cost_of_stop(disks);
    ck_assert_int_eq(stop_cost.commits, 4);

    disks = start_lab_disks(NULL);
    ck_assert_int_le(lab.cost.opens, 6 * MANY_LOGS + 30);
    ck_assert_int_le(lab.cost.read_bytes, 5 * KB * MANY_LOGS);
    for (int32_t i = 0; i < MANY_LOGS; i++) ck_assert_int_eq(plog_end(attach_lab_log(disks, i)), 5);
    struct cost unchanged = cost_of_stop(disks);
    ck_assert(unchanged.opens == 0 && unchanged.commits == 0);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(thousands_of_segments_cost_an_append_and_a_flush_nothing),
        TEST_LOOP(fifty_gigabytes_cost_what_fifty_megabytes_cost, 0, 2),
        TEST(many_logs_open_in_parallel_and_stop_together),
    };
    return check_main("log_cost", tests, COUNT_OF(tests), open_lab, close_lab);
}
