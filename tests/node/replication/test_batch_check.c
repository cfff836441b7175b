/* broker/replication/batch_check: batches are validated, and converted to the topic's codec. */
#include "broker/replication/batch_check_internal.h"
#include "common/limits.h"
#include "common/mem.h"
#include "proto/records/record_walk.h"
#include "tests/node/fixture/host.h"
#include "tests/support/suite.h"

#define RECORDS 200

static struct buf *make_batch(enum compression compression, size_t value_bytes)
{
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    uint8_t *value = mem_calloc(value_bytes + 1, 1);
    record_batch_spec_init(&spec);
    spec.compression = compression;
    spec.producer_id = 4000;
    spec.producer_epoch = 3;
    spec.base_sequence = 77;
    record_batch_builder_init(&builder, &spec);
    for (int i = 0; i < RECORDS; i++) {
        struct record_header header = {SLICE_LITERAL("h"), SLICE_NULL};
        memset(value, 'a' + i % 26, value_bytes);
        struct slice key = i % 3 == 0 ? SLICE_NULL : slice_make((uint8_t *)&i, sizeof i);
        record_batch_builder_add(&builder, 1700000000000 + i * 7, key, slice_make(value, value_bytes), &header, i % 2);
    }
    mem_free(value);
    return record_batch_builder_finish(&builder);
}

static struct batch_check check_of(struct buf *batch, enum compression target)
{
    return (struct batch_check){
        .buf = batch,
        .records = buf_slice(batch),
        .api_version = 11,
        .allowance = {.memory_bytes = 1 << 28},
        .is_recompressed = true,
        .compression = target,
        .level = compression_default_level(target),
        .rules = {.is_from_client = true,
                  .bytes_max = 1 << 20,
                  .decompressed_max = 1 << 24,
                  .timestamp_min = INT64_MIN,
                  .timestamp_max = INT64_MAX},
    };
}

static void run(struct batch_check *check)
{
    struct record_walker *walker = record_walker_create();
    batch_check_run(check, walker);
    record_walker_destroy(walker);
}

static void same_records(const struct record_batch *a, const struct record_batch *b)
{
    struct record_iterator x, y;
    struct record left, right;
    ck_assert_int_eq(record_iterator_init(&x, a, 1 << 24), ERR_OK);
    ck_assert_int_eq(record_iterator_init(&y, b, 1 << 24), ERR_OK);
    int count = 0;
    for (; record_iterator_next(&x, &left); count++) {
        ck_assert(record_iterator_next(&y, &right));
        ck_assert_int_eq(left.offset, right.offset);
        ck_assert_int_eq(left.timestamp, right.timestamp);
        ck_assert(slice_equal(left.key, right.key) && slice_is_null(left.key) == slice_is_null(right.key));
        ck_assert(slice_equal(left.value, right.value));
        ck_assert(slice_equal(left.headers, right.headers));
    }
    ck_assert_int_eq(count, RECORDS);
    ck_assert(record_iterator_is_whole(&y));
    record_iterator_deinit(&x);
    record_iterator_deinit(&y);
}

/* _i: which codec becomes which. */
START_TEST(a_batch_in_another_codec_says_the_same)
{
    enum compression from = (enum compression)(_i / 5), to = (enum compression)(_i % 5);
    struct buf *batch = make_batch(from, 60);
    struct batch_check check = check_of(batch, to);
    struct record_batch before, after;
    run(&check);
    ck_assert_int_eq(check.verdict.error, KAFKA_NONE);
    ck_assert_int_eq(check.last_offset_delta, RECORDS - 1);
    ck_assert(from == to ? check.converted == NULL : check.converted != NULL);
    if (check.converted) {
        ck_assert_int_eq(record_batch_parse(buf_slice(batch), &before), ERR_OK);
        ck_assert_int_eq(record_batch_parse(buf_slice(check.converted), &after), ERR_OK);
        ck_assert(record_batch_is_crc_valid(&after));
        ck_assert_int_eq(record_batch_compression(&after), to);
        ck_assert_uint_eq(record_batch_size(&after), check.converted->size);
        ck_assert_int_eq(after.producer_id, 4000);
        ck_assert_int_eq(after.producer_epoch, 3);
        ck_assert_int_eq(after.base_sequence, 77);
        ck_assert_int_eq(after.base_timestamp, before.base_timestamp);
        ck_assert_int_eq(after.max_timestamp, before.max_timestamp);
        same_records(&before, &after);
    }
    buf_unref(check.converted);
    buf_unref(batch);
}
END_TEST

START_TEST(a_level_makes_a_difference)
{
    static const struct {
        enum compression codec;
        int32_t fast, thorough;
    } levels[] = {{COMPRESSION_GZIP, 1, 9}, {COMPRESSION_LZ4, 9, 12}, {COMPRESSION_ZSTD, -5, 19}};
    struct buf *batch = make_batch(COMPRESSION_NONE, 300);
    for (size_t i = 0; i < sizeof levels / sizeof *levels; i++) {
        struct batch_check fast = check_of(batch, levels[i].codec), thorough = fast;
        fast.level = levels[i].fast;
        thorough.level = levels[i].thorough;
        run(&fast);
        run(&thorough);
        ck_assert_uint_lt(thorough.converted->size, fast.converted->size);
        buf_unref(fast.converted);
        buf_unref(thorough.converted);
    }
    buf_unref(batch);
}
END_TEST

START_TEST(what_grows_beyond_max_message_bytes_is_refused)
{
    struct buf *batch = make_batch(COMPRESSION_ZSTD, 1000);
    struct batch_check check = check_of(batch, COMPRESSION_NONE);
    check.rules.bytes_max = 100000;
    run(&check);
    ck_assert_int_eq(check.verdict.error, KAFKA_MESSAGE_TOO_LARGE);
    ck_assert_ptr_null(check.converted);
    buf_unref(batch);
}
END_TEST

START_TEST(a_bomb_is_refused_before_it_has_grown)
{
    struct buf *batch = make_batch(COMPRESSION_ZSTD, 100000);
    struct batch_check converted = check_of(batch, COMPRESSION_LZ4), kept = check_of(batch, COMPRESSION_ZSTD);
    ck_assert_uint_lt(batch->size, 1 << 20);
    converted.rules.decompressed_max = kept.rules.decompressed_max = 1 << 20;
    run(&converted);
    ck_assert_int_eq(converted.verdict.error, KAFKA_INVALID_RECORD);
    ck_assert_ptr_null(converted.converted);
    run(&kept);
    ck_assert_int_eq(kept.verdict.error, KAFKA_INVALID_RECORD);
    buf_unref(batch);
}
END_TEST

START_TEST(a_large_topic_takes_large_batches)
{
    ck_assert_uint_eq(batch_check_decompressed_max(10000), 64 << 20);
    ck_assert_uint_eq(batch_check_decompressed_max(100 << 20), (size_t)6400 << 20);
}
END_TEST

/* The CRC is right, so the producer made it like that: it must not be told to send the batch again. */
START_TEST(damage_inside_a_compressed_batch_is_the_producers)
{
    for (int codec = COMPRESSION_GZIP; codec <= COMPRESSION_ZSTD; codec++) {
        struct buf *batch = make_batch((enum compression)codec, 100);
        struct batch_check kept = check_of(batch, (enum compression)codec), converted = check_of(batch, COMPRESSION_NONE), trusted = kept;
        memset(batch->data + RECORD_BATCH_HEADER, 'x', batch->size - RECORD_BATCH_HEADER);
        record_batch_set_crc(batch->data, batch->size);
        run(&kept);
        ck_assert_int_eq(kept.verdict.error, KAFKA_INVALID_RECORD);
        run(&converted);
        ck_assert_int_eq(converted.verdict.error, KAFKA_INVALID_RECORD);
        trusted.rules.trusts_compressed = true;
        run(&trusted);
        ck_assert_int_eq(trusted.verdict.error, KAFKA_NONE);
        buf_unref(batch);
    }
}
END_TEST

/* _i: the codec. */
START_TEST(the_largest_time_is_that_of_the_records)
{
    static const int64_t claims[] = {-1, 5, 1700000000000, INT64_MAX};
    const int64_t largest = 1700000000000 + (RECORDS - 1) * 7;
    for (size_t i = 0; i < sizeof claims / sizeof *claims; i++) {
        struct buf *batch = make_batch((enum compression)_i, 20);
        struct batch_check check = check_of(batch, (enum compression)_i);
        struct record_batch after;
        record_batch_set_max_timestamp(batch->data, batch->size, claims[i]);
        run(&check);
        ck_assert_int_eq(check.verdict.error, KAFKA_NONE);
        ck_assert_int_eq(record_batch_parse(buf_slice(batch), &after), ERR_OK);
        ck_assert_int_eq(after.max_timestamp, largest);
        ck_assert(record_batch_is_crc_valid(&after));
        buf_unref(batch);
    }
}
END_TEST

/* Takes the offsets away: every record says that it is the first. */
static struct buf *misnumbered(enum compression codec)
{
    struct buf *plain = make_batch(COMPRESSION_NONE, 20), *batch = NULL;
    struct record_batch head;
    struct writer records;
    writer_init(&records, 0);
    ck_assert_int_eq(record_batch_parse(buf_slice(plain), &head), ERR_OK);
    struct reader r = reader_make(record_batch_payload(&head));
    for (int i = 0; i < RECORDS; i++) {
        struct slice body = reader_bytes(&r, (size_t)reader_varint32(&r));
        struct reader inner = reader_make(slice_make(body.p + 1, body.n - 1));
        (void)reader_varint64(&inner);
        struct slice before = slice_make(body.p, (size_t)(inner.p - body.p));
        (void)reader_varint32(&inner);
        writer_varint32(&records, (int32_t)(before.n + 1 + inner.left));
        writer_bytes(&records, before);
        writer_varint32(&records, 0);
        writer_bytes(&records, slice_make(inner.p, inner.left));
    }
    ck_assert_int_eq(record_batch_convert(&head, writer_slice(&records), codec, compression_default_level(codec), &batch), ERR_OK);
    writer_deinit(&records);
    buf_unref(plain);
    return batch;
}

/* As Kafka does with compressed batches. _i: the codec. */
START_TEST(wrong_offsets_are_put_right)
{
    struct buf *good = make_batch((enum compression)_i, 20), *bad = misnumbered((enum compression)_i);
    struct batch_check check = check_of(bad, (enum compression)_i);
    struct record_batch expected, corrected;
    run(&check);
    ck_assert_int_eq(check.verdict.error, KAFKA_NONE);
    ck_assert_ptr_nonnull(check.converted);
    ck_assert_int_eq(record_batch_parse(buf_slice(good), &expected), ERR_OK);
    ck_assert_int_eq(record_batch_parse(buf_slice(check.converted), &corrected), ERR_OK);
    ck_assert(record_batch_is_crc_valid(&corrected));
    ck_assert_int_eq(record_batch_compression(&corrected), _i);
    same_records(&expected, &corrected);
    buf_unref(check.converted);
    buf_unref(good);
    buf_unref(bad);
}
END_TEST

/* ---- who checks ------------------------------------------------------------------------------------------------------ */

struct stage {
    struct sim *sim;
    struct host host;
    struct batch_checker *checker;
    int done_count, dropped_count;
    int checked[8]; /* how often */
    int done_before[8]; /* `done_count` when the last check with that number ended */
    enum kafka_error expected;
    struct shared_bytes long_jobs;
};
static struct stage stage;

static void stage_begin(void)
{
    stage = (struct stage){.sim = sim_create(1)};
    host_start_idle(&stage.host, stage.sim, "node");
    stage.checker = batch_checker_create(stage.host.env, (struct check_memory){24 << 20, 2, &stage.long_jobs});
}

static void on_done(struct batch_check *check)
{
    ck_assert_int_eq(check->verdict.error, stage.expected);
    ck_assert(check->lacks_memory == (stage.expected != KAFKA_NONE));
    buf_unref(check->converted);
    stage.done_before[check->level] = stage.done_count;
    stage.checked[check->level]++;
    stage.done_count++;
}
static void on_dropped(struct batch_check *) { stage.dropped_count++; }

static bool has_checked_some(void *) { return stage.done_count > 0; }

static void submit(struct buf *batch, int32_t number)
{
    struct batch_check *check = mem_alloc(sizeof *check);
    *check = check_of(batch, COMPRESSION_LZ4);
    check->level = number;
    check->sender_id = (uint64_t)number;
    check->part = (struct produce_partition *)&stage; /* somebody waits */
    check->done = on_done;
    check->dropped = on_dropped;
    batch_checker_submit(stage.checker, check);
}

START_TEST(what_takes_long_is_not_for_the_loop)
{
    struct buf *plain = make_batch(COMPRESSION_NONE, 300), *packed = make_batch(COMPRESSION_LZ4, 300),
               *bomb = make_batch(COMPRESSION_ZSTD, 5000), *small = make_batch(COMPRESSION_NONE, 10);
    stage_begin();
    struct batch_check check = check_of(plain, COMPRESSION_NONE);
    ck_assert(batch_checker_try(stage.checker, &check));
    check = check_of(plain, COMPRESSION_ZSTD);
    ck_assert(!batch_checker_try(stage.checker, &check));
    check.rules.bytes_max = 1000; /* refused by its size */
    ck_assert(batch_checker_try(stage.checker, &check));
    check = check_of(packed, COMPRESSION_LZ4);
    ck_assert(batch_checker_try(stage.checker, &check));
    ck_assert_uint_lt(bomb->size, 16000);
    check = check_of(bomb, COMPRESSION_ZSTD);
    ck_assert(!batch_checker_try(stage.checker, &check));
    ck_assert_uint_eq(check.rules.decompressed_max, 1 << 24);
    check = check_of(small, COMPRESSION_ZSTD);
    ck_assert(batch_checker_try(stage.checker, &check));
    ck_assert_ptr_nonnull(check.converted);
    buf_unref(check.converted);
    batch_checker_destroy(stage.checker);
    sim_destroy(stage.sim);
    buf_unref(plain);
    buf_unref(packed);
    buf_unref(bomb);
    buf_unref(small);
}
END_TEST

START_TEST(all_that_is_submitted_is_checked_once)
{
    struct buf *batch = make_batch(COMPRESSION_LZ4, 100);
    stage_begin();
    for (int32_t i = 0; i < 8; i++) submit(batch, i);
    ck_assert_int_eq(stage.done_count, 0);
    sim_run_for(stage.sim, SIM_SECOND);
    ck_assert_int_eq(stage.done_count, 8);
    for (int32_t i = 0; i < 8; i++) ck_assert_int_eq(stage.checked[i], 1);
    batch_checker_destroy(stage.checker);
    sim_destroy(stage.sim);
    buf_unref(batch);
}
END_TEST

START_TEST(a_turn_pays_for_its_compressed_batches)
{
    struct buf *packed = make_batch(COMPRESSION_LZ4, 100), *plain = make_batch(COMPRESSION_NONE, 100);
    stage_begin();
    sim_set_work(stage.sim, TURN_TIME_NS / 10);
    for (int turn = 0; turn < 2; turn++) {
        int count = 0;
        for (struct batch_check check;
             count < 100 && (check = check_of(packed, COMPRESSION_LZ4), batch_checker_try(stage.checker, &check));)
            count++;
        ck_assert_int_eq(count, 10);
        struct batch_check check = check_of(plain, COMPRESSION_NONE);
        ck_assert(batch_checker_try(stage.checker, &check));
        sim_run_for(stage.sim, SIM_SECOND);
    }
    batch_checker_destroy(stage.checker);
    sim_destroy(stage.sim);
    buf_unref(packed);
    buf_unref(plain);
}
END_TEST

/* The first sender's batches are 0: quick, 1: slow, 2: too large for a short job. */
START_TEST(a_sender_does_not_wait_for_the_many_batches_of_another)
{
    struct buf *many = make_batch(COMPRESSION_LZ4, _i == 2 ? 20000 : 100), *one = make_batch(COMPRESSION_LZ4, 100);
    int count = _i == 2 ? 40 : 2000;
    stage_begin();
    sim_set_work(stage.sim, _i == 1 ? 2 * TURN_TIME_NS : 0);
    for (int i = 0; i < count; i++) submit(many, 0);
    ck_assert(_i == 0 || sim_wait(stage.sim, has_checked_some, NULL, SIM_SECOND));
    submit(one, 1);
    sim_run_for(stage.sim, 60 * SIM_SECOND);
    ck_assert_int_eq(stage.done_count, count + 1);
    ck_assert_int_lt(stage.done_before[1], count / 2);
    batch_checker_destroy(stage.checker);
    sim_destroy(stage.sim);
    buf_unref(many);
    buf_unref(one);
}
END_TEST

/* A long job has 16 MiB here, half of which is for the records. _i: they take more. */
START_TEST(a_conversion_has_the_memory_of_a_long_job)
{
    struct buf *batch = make_batch(COMPRESSION_ZSTD, _i ? 45000 : 35000);
    stage_begin();
    stage.expected = _i ? KAFKA_INVALID_RECORD : KAFKA_NONE;
    stage.long_jobs.used = 16 << 20; /* another shard's */
    submit(batch, 1);
    sim_run_for(stage.sim, SIM_SECOND);
    ck_assert_int_eq(stage.done_count, 0);
    struct buf *smaller = make_batch(COMPRESSION_ZSTD, 6000);
    enum kafka_error expected = stage.expected;
    stage.expected = KAFKA_NONE;
    submit(smaller, 2);
    sim_run_for(stage.sim, SIM_SECOND);
    ck_assert_int_eq(stage.checked[2], 1); /* it is too large for a short job, but fits beside the other shard's */
    buf_unref(smaller);
    stage.expected = expected;
    stage.long_jobs.used = 0;
    sim_run_for(stage.sim, SIM_SECOND);
    ck_assert(stage.checked[1] == 1 && stage.long_jobs.used == 0 && stage.long_jobs.waiting_count == 0);
    batch_checker_destroy(stage.checker);
    sim_destroy(stage.sim);
    buf_unref(batch);
}
END_TEST

/* The process ends while one check runs and others wait: all memory comes back. */
START_TEST(what_is_under_way_when_the_process_ends_is_dropped)
{
    struct buf *batch = make_batch(COMPRESSION_LZ4, 100);
    stage_begin();
    for (int32_t i = 0; i < 4; i++) submit(batch, i);
    batch_checker_destroy(stage.checker);
    sim_destroy(stage.sim);
    ck_assert_int_eq(stage.done_count, 0);
    ck_assert_int_eq(stage.dropped_count, 4);
    buf_unref(batch);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(a_batch_in_another_codec_says_the_same, 0, 25),
        TEST(a_level_makes_a_difference),
        TEST(what_grows_beyond_max_message_bytes_is_refused),
        TEST(a_bomb_is_refused_before_it_has_grown),
        TEST(a_large_topic_takes_large_batches),
        TEST(damage_inside_a_compressed_batch_is_the_producers),
        TEST_LOOP(the_largest_time_is_that_of_the_records, 0, 5),
        TEST_LOOP(wrong_offsets_are_put_right, 0, 5),
        TEST(what_takes_long_is_not_for_the_loop),
        TEST(all_that_is_submitted_is_checked_once),
        TEST(a_turn_pays_for_its_compressed_batches),
        TEST_LOOP(a_sender_does_not_wait_for_the_many_batches_of_another, 0, 3),
        TEST_LOOP(a_conversion_has_the_memory_of_a_long_job, 0, 2),
        TEST(what_is_under_way_when_the_process_ends_is_dropped),
    };
    return check_main("batch_check", tests, COUNT_OF(tests), NULL, NULL);
}
