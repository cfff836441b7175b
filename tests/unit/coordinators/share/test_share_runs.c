/* How a share group reads record batches: which offsets have something to deliver, and when.
 *
 * A run is "FIRST-LAST", and then "." if it is passed over, or else "bN" for its batch and "@MS" if it is due that much later. */
#include "broker/coordinators/share/core/share_runs.h"
#include "common/mem.h"
#include "proto/records/record_batch.h"
#include "tests/support/suite.h"

#include <stdio.h>

#define NOW_MS  500
#define WALL_MS 1000000

static struct writer batches;
static size_t positions[16], batch_count;
static struct share_reading reading;
static struct record_batch_builder builder;

static void setup(void)
{
    writer_init(&batches, 1024);
    batch_count = 0;
    reading = (struct share_reading){.now_ms = NOW_MS, .wall_ms = WALL_MS};
}

static void teardown(void) { writer_deinit(&batches); }

static void put_batch(int64_t offset, struct buf *batch)
{
    record_batch_stamp(batch->data, offset, 0);
    positions[batch_count++] = writer_size(&batches);
    writer_bytes(&batches, buf_slice(batch));
    buf_unref(batch);
}

/* With a producer it is a part of a transaction. */
static void begin_batch(int64_t producer_id, enum compression compression)
{
    struct record_batch_spec spec;
    record_batch_spec_init(&spec);
    spec.is_transactional = producer_id != NO_PRODUCER_ID;
    spec.producer_id = producer_id;
    spec.compression = compression;
    record_batch_builder_init(&builder, &spec);
}

/* The texts are the names and values of headers, up to a NULL. */
static void add_record(int64_t age_ms, const char *const *texts)
{
    struct record_header headers[2];
    int32_t count = 0;
    for (; texts[0]; texts += 2) headers[count++] = (struct record_header){slice_str(texts[0]), slice_str(texts[1])};
    record_batch_builder_add(&builder, WALL_MS - age_ms, SLICE_NULL, SLICE_LITERAL("job"), headers, count);
}
#define RECORD(age_ms, ...) add_record(age_ms, (const char *const[]){__VA_ARGS__, NULL})

static void put_records(int64_t offset, int count, int64_t producer_id)
{
    begin_batch(producer_id, COMPRESSION_NONE);
    for (int i = 0; i < count; i++) RECORD(0, NULL);
    put_batch(offset, record_batch_builder_finish(&builder));
}

static void put_marker(int64_t offset, int64_t producer_id, bool is_abort)
{
    put_batch(offset, record_batch_make_marker(producer_id, 0, (struct txn_marker){is_abort, 0}, WALL_MS));
}

static const char *runs_from(int64_t from)
{
    static char text[256];
    uint32_t count = 0;
    reading.batches = writer_slice(&batches);
    reading.from = from;
    struct share_run *runs = share_runs_make(&reading, &count);
    text[0] = 0;
    FILE *out = fmemopen(text, sizeof text, "w");
    for (const struct share_run *run = runs; count > 0 && run < runs + count; run++) {
        size_t batch = 0;
        while (run->size > 0 && positions[batch] != run->at) batch++;
        fprintf(out, "%s%lld-%lld", run > runs ? " " : "", (long long)run->first, (long long)run->last);
        if (run->size == 0) fputc('.', out);
        if (run->size > 0) fprintf(out, "b%zu", batch);
        if (run->due_ms > 0) fprintf(out, "@%lld", (long long)(run->due_ms - NOW_MS));
    }
    fclose(out);
    mem_free(runs);
    return text;
}

START_TEST(runs_begin_at_the_offset_and_leave_no_gap)
{
    put_records(10, 5, NO_PRODUCER_ID);
    put_records(20, 2, NO_PRODUCER_ID);
    ck_assert_str_eq(runs_from(3), "3-9. 10-14b0 15-19. 20-21b1");
    ck_assert_str_eq(runs_from(12), "12-14b0 15-19. 20-21b1");
}
END_TEST

START_TEST(runs_end_before_a_damaged_batch)
{
    put_records(0, 5, NO_PRODUCER_ID);
    writer_bytes(&batches, SLICE_LITERAL("no batch, but as long as the header of one, or even a little longer"));
    ck_assert_str_eq(runs_from(0), "0-4b0");
}
END_TEST

START_TEST(an_aborted_transaction_is_passed_over_up_to_its_marker)
{
    put_records(0, 2, 7);
    put_marker(2, 7, false);
    put_records(3, 2, 7);
    put_records(5, 1, 8);
    put_records(6, 1, 7);
    put_marker(7, 7, true);
    put_records(8, 2, 7);
    reading.aborted = &(struct share_aborted){7, 3};
    reading.aborted_count = 1;
    ck_assert_str_eq(runs_from(0), "0-1b0 2-2b1 3-4. 5-5b3 6-6. 7-7b5 8-9b6");
}
END_TEST

START_TEST(s_letter_is_never_written_for_a_marker)
{
    put_records(0, 2, 7);
    put_marker(2, 7, false);
    reading.delay_ms = 50;
    ck_assert_str_eq(runs_from(0), "0-1b0@50 2-2b1");
    reading.skips_markers = true;
    ck_assert_str_eq(runs_from(0), "0-1b0@50 2-2.");
}
END_TEST

START_TEST(s_due_by_the_newest_timestamp_of_the_batch)
{
    begin_batch(NO_PRODUCER_ID, COMPRESSION_NONE);
    RECORD(300, "delay-ms", "9000");
    RECORD(100, NULL);
    put_batch(0, record_batch_builder_finish(&builder));
    reading.delay_ms = 100;
    ck_assert_str_eq(runs_from(0), "0-1b0");
    reading.delay_ms = 101;
    ck_assert_str_eq(runs_from(0), "0-1b0@1");
    reading.delay_ms = INT64_MAX;
    ck_assert_str_eq(runs_from(0), "0-1b0@9223372036853775807");
}
END_TEST

START_TEST(s_due_by_the_last_header_that_is_a_number)
{
    begin_batch(NO_PRODUCER_ID, _i ? COMPRESSION_ZSTD : COMPRESSION_NONE);
    RECORD(10, NULL);
    RECORD(10, "delay-ms", " 30 ");
    RECORD(10, "deliver-at", "1000020");
    RECORD(10, "deliver-at", "1000500", "delay-ms", "50");
    RECORD(10, "delay-ms", "70", "deliver-at", "soon");
    RECORD(10, "delay-ms", "0");
    RECORD(10, "deliver-at", "-9223372036854775807");
    RECORD(10, "delay-ms", NULL);
    put_batch(0, record_batch_builder_finish(&builder));
    reading.heeds_headers = true;
    reading.delay_ms = 100;
    ck_assert_str_eq(runs_from(0), "0-0b0@90 1-2b0@20 3-3b0@40 4-4b0@60 5-6b0 7-7b0@90");
}
END_TEST

START_TEST(a_batch_with_too_many_times_is_read_in_parts)
{
    uint32_t count = 0;
    begin_batch(NO_PRODUCER_ID, COMPRESSION_NONE);
    for (int i = 0; i < SHARE_RANGES_MAX + 2; i++) RECORD(0, "delay-ms", i % 2 ? "5" : "6");
    put_batch(0, record_batch_builder_finish(&builder));
    reading.heeds_headers = true;
    ck_assert_str_eq(runs_from(SHARE_RANGES_MAX), "30000-30000b0@6 30001-30001b0@5");
    reading.from = 0;
    struct share_run *runs = share_runs_make(&reading, &count);
    ck_assert(count == SHARE_RANGES_MAX && runs[count - 1].last == SHARE_RANGES_MAX - 1);
    mem_free(runs);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(runs_begin_at_the_offset_and_leave_no_gap),
        TEST(runs_end_before_a_damaged_batch),
        TEST(an_aborted_transaction_is_passed_over_up_to_its_marker),
        TEST(s_letter_is_never_written_for_a_marker),
        TEST(s_due_by_the_newest_timestamp_of_the_batch),
        TEST_LOOP(s_due_by_the_last_header_that_is_a_number, 0, 2),
        TEST(a_batch_with_too_many_times_is_read_in_parts),
    };
    return check_main("share_runs", tests, COUNT_OF(tests), setup, teardown);
}
