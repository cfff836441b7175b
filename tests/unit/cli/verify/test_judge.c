/* Each anomaly is planted and must be found under its own name. What a sound cluster may do must raise no alarm. */
#include "broker/cli/verify/core/judge.h"
#include "tests/support/suite.h"

#define KEPT_MS 1000
/* Reads these sequences at consecutive offsets. */
#define READ(offset, ...) read_sequences(offset, (const int64_t[]){__VA_ARGS__, -1})
#define EXPECT(...)       expect_anomalies((const int64_t[ANOMALY_COUNT]){__VA_ARGS__})

static struct judge judge;
static struct stamp stamp;
static struct judge_record next;

static void set_up(void)
{
    judge_init(&judge, 1, KEPT_MS);
    stamp = (struct stamp){0};
    next = (struct judge_record){.stamp = &stamp};
}

static void tear_down(void) { judge_deinit(&judge); }
static void write_at(int64_t offset) { judge_acked(&judge, 0, judge_send(&judge, 0).sequence, offset); }

static void write_acked(int64_t count)
{
    for (int64_t i = 0; i < count; i++) write_at(i);
}

static void read_sequences(int64_t offset, const int64_t *sequences)
{
    for (next.place.offset = offset; *sequences >= 0; next.place.offset++) {
        stamp.sequence = *sequences++;
        judge_read(&judge, &next);
    }
}

static void expect_anomalies(const int64_t *counts)
{
    judge_settle(&judge);
    for (size_t i = 0; i < ANOMALY_COUNT; i++)
        ck_assert_msg(judge.totals.anomalies[i] == counts[i], "%s: %lld", ANOMALY_NAMES[i], (long long)judge.totals.anomalies[i]);
}

START_TEST(redelivery_is_no_anomaly)
{
    write_acked(4);
    READ(0, 0, 1, 2);
    READ(1, 1, 2, 3);
    EXPECT(0);
    ck_assert_int_eq(judge.totals.read[JUDGE_TAIL][JUDGE_INPUT], 4);
}
END_TEST

START_TEST(a_loss_counts_once_in_all_passes)
{
    write_acked(4);
    for (next.pass = 0; next.pass < JUDGE_PASSES; next.pass++) {
        READ(0, 0);
        READ(3, 3);
        EXPECT([ANOMALY_LOST] = 2);
    }
    ck_assert_int_eq(judge.totals.findings[0].place.offset, 3);
}
END_TEST

START_TEST(a_record_that_was_read_can_be_lost_later)
{
    write_acked(2);
    next.pass = JUDGE_HISTORY;
    READ(0, 0, 1);
    judge_restart(&judge, JUDGE_HISTORY);
    READ(1, 1);
    EXPECT([ANOMALY_LOST] = 1);
}
END_TEST

START_TEST(many_gaps_are_all_counted)
{
    write_acked(1000);
    for (int64_t i = 1; i < 1000; i += 2) READ(i, i);
    EXPECT([ANOMALY_LOST] = 500);
}
END_TEST

START_TEST(duplicates_near_and_far)
{
    write_acked(3);
    READ(0, 0, 1, 2, 2, 0);
    EXPECT([ANOMALY_DUPLICATED] = 2);
}
END_TEST

START_TEST(reordered_records_are_not_lost)
{
    write_acked(4);
    next.place.topic = JUDGE_OUTPUT;
    READ(0, 3, 1, 0, 2);
    EXPECT([ANOMALY_REORDERED] = 3);
}
END_TEST

START_TEST(records_that_were_not_sent_are_corrupt)
{
    write_acked(1);
    READ(0, 1);
    stamp.partition = 1;
    READ(1, 0);
    next.stamp = NULL;
    READ(2, 0);
    EXPECT([ANOMALY_CORRUPT] = 3);
}
END_TEST

START_TEST(an_aborted_read_is_no_duplicate)
{
    write_acked(1);
    next.place.topic = JUDGE_OUTPUT;
    stamp.is_aborted = true;
    READ(0, 0);
    stamp.is_aborted = false;
    READ(2, 0);
    EXPECT([ANOMALY_ABORTED_READ] = 1);
}
END_TEST

START_TEST(a_moved_record_has_a_wrong_offset)
{
    write_acked(1);
    READ(1, 0);
    EXPECT([ANOMALY_WRONG_OFFSET] = 1);
}
END_TEST

START_TEST(an_ack_without_offset_must_still_be_read)
{
    write_at(-1);
    write_at(-1);
    READ(7, 1);
    EXPECT([ANOMALY_LOST] = 1);
}
END_TEST

START_TEST(a_producer_sees_the_log_go_back)
{
    write_acked(3);
    write_at(1);
    READ(0, 0, 3);
    EXPECT([ANOMALY_LOST] = 2, [ANOMALY_LOG_REWIND] = 1);
}
END_TEST

START_TEST(a_reader_sees_the_log_go_back)
{
    write_acked(3);
    next.place.topic = JUDGE_OUTPUT;
    READ(0, 0, 1);
    READ(1, 2);
    EXPECT([ANOMALY_LOG_REWIND] = 1);
}
END_TEST

START_TEST(failed_records_may_be_present_absent_or_late)
{
    for (int i = 0; i < 3; i++) judge_failed(&judge, 0, judge_send(&judge, 0).sequence);
    write_at(1);
    READ(0, 0, 3, 2);
    EXPECT(0);
}
END_TEST

START_TEST(countless_failures_raise_no_alarm)
{
    for (int i = 0; i < 1000; i++) {
        judge_failed(&judge, 0, judge_send(&judge, 0).sequence);
        write_at(i);
    }
    for (int64_t i = 0; i < 1000; i++) READ(i, 2 * i + 1);
    EXPECT(0);
}
END_TEST

START_TEST(a_gap_waits_for_the_outcome)
{
    for (int i = 0; i < 3; i++) (void)judge_send(&judge, 0);
    READ(1, 2);
    EXPECT(0);
    judge_failed(&judge, 0, 0);
    judge_acked(&judge, 0, 1, 0);
    judge_acked(&judge, 0, 2, 1);
    EXPECT([ANOMALY_LOST] = 1);
}
END_TEST

START_TEST(retention_explains_only_old_records_below_the_log_start)
{
    write_acked(8);
    judge.now_ms = KEPT_MS;
    READ(1, 1);
    next.log_start = 3;
    READ(3, 3);
    EXPECT(0);
    ck_assert_int_eq(judge.totals.expired, 2);
    READ(5, 5);
    EXPECT([ANOMALY_LOST] = 1);
    next.log_start = 7;
    stamp.previous_ms = 1;
    READ(7, 7);
    EXPECT([ANOMALY_LOST] = 2);
}
END_TEST

START_TEST(input_that_expired_is_not_lost_in_the_output)
{
    write_acked(4);
    judge_uncopied(&judge, &(struct stamp){.sequence = 2});
    next.place.topic = JUDGE_OUTPUT;
    READ(0, 3);
    EXPECT([ANOMALY_LOST] = 1);
    ck_assert_int_eq(judge.totals.expired, 2);
}
END_TEST

START_TEST(a_commit_goes_back_or_vanishes)
{
    judge_commit(&judge, 0, -1, 5, true);
    judge_commit(&judge, 0, 5, 6, true);
    EXPECT(0);
    judge_commit(&judge, 0, 5, 7, true);
    judge_commit(&judge, 0, -1, 8, true);
    EXPECT([ANOMALY_COMMIT_REWIND] = 2);
}
END_TEST

START_TEST(a_failed_commit_may_arrive_late)
{
    judge_commit(&judge, 0, -1, 5, true);
    judge_commit(&judge, 0, 1, 6, false);
    judge_commit(&judge, 0, 5, 7, true);
    judge_commit(&judge, 0, 6, 8, true);
    EXPECT(0);
}
END_TEST

START_TEST(only_a_later_record_completes_a_pass)
{
    write_acked(2);
    judge_set_goal(&judge, JUDGE_TAIL);
    READ(0, 0, 1);
    ck_assert_int_eq(judge_remaining(&judge, JUDGE_TAIL, JUDGE_INPUT), 1);
    write_at(2);
    READ(2, 2);
    ck_assert_int_eq(judge_remaining(&judge, JUDGE_TAIL, JUDGE_INPUT), 0);
}
END_TEST

START_TEST(the_backlog_of_a_pass_has_only_acknowledged_records)
{
    write_acked(2);
    judge_set_goal(&judge, JUDGE_TAIL);
    READ(0, 0, 1);
    ck_assert_int_eq(judge_backlog(&judge, JUDGE_TAIL).below_goal, 2); /* of the output */
    for (int64_t offset = 2; offset < 5; offset++) write_at(offset);
    ck_assert_int_eq(judge_backlog(&judge, JUDGE_TAIL).below_goal, 1 + 3);
    ck_assert_int_eq(judge_backlog(&judge, JUDGE_TAIL).all, 3 + 5);
}
END_TEST

START_TEST(a_pause_spans_failures_but_no_idle_time)
{
    judge.now_ms = 100;
    judge_failed(&judge, 0, judge_send(&judge, 0).sequence);
    judge.now_ms = 400;
    write_at(0);
    judge.now_ms = 450;
    READ(0, 1);
    judge.now_ms = 900;
    EXPECT(0);
    ck_assert_int_eq(judge.totals.pauses[JUDGE_PRODUCE].longest_ms, 300);
    ck_assert_int_eq(judge.totals.pauses[JUDGE_CONSUME].longest_ms, 50);
    ck_assert_int_eq(judge.totals.pauses[JUDGE_PIPELINE].current_ms, 500);
}
END_TEST

START_TEST(a_stamp_notices_each_changed_bit)
{
    uint8_t bytes[STAMP_SIZE + 4] = {0};
    struct slice key = slice_make(bytes, STAMP_SIZE), value = slice_make(bytes + STAMP_SIZE, 4);
    stamp_encode(&(struct stamp){1, INT64_MAX, 3, true}, 7, value, bytes);
    ck_assert(stamp_decode(key, 7, value, &stamp));
    ck_assert(stamp.partition == 1 && stamp.sequence == INT64_MAX && stamp.previous_ms == 3 && stamp.is_aborted);
    ck_assert(!stamp_decode(key, 8, value, &stamp) && !stamp_decode(value, 7, value, &stamp));
    for (size_t bit = 0; bit < 8 * sizeof bytes; bit++) {
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        ck_assert(!stamp_decode(key, 7, value, &stamp));
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(redelivery_is_no_anomaly),
        TEST(a_loss_counts_once_in_all_passes),
        TEST(a_record_that_was_read_can_be_lost_later),
        TEST(many_gaps_are_all_counted),
        TEST(duplicates_near_and_far),
        TEST(reordered_records_are_not_lost),
        TEST(records_that_were_not_sent_are_corrupt),
        TEST(an_aborted_read_is_no_duplicate),
        TEST(a_moved_record_has_a_wrong_offset),
        TEST(an_ack_without_offset_must_still_be_read),
        TEST(a_producer_sees_the_log_go_back),
        TEST(a_reader_sees_the_log_go_back),
        TEST(failed_records_may_be_present_absent_or_late),
        TEST(countless_failures_raise_no_alarm),
        TEST(a_gap_waits_for_the_outcome),
        TEST(retention_explains_only_old_records_below_the_log_start),
        TEST(input_that_expired_is_not_lost_in_the_output),
        TEST(a_commit_goes_back_or_vanishes),
        TEST(a_failed_commit_may_arrive_late),
        TEST(only_a_later_record_completes_a_pass),
        TEST(the_backlog_of_a_pass_has_only_acknowledged_records),
        TEST(a_pause_spans_failures_but_no_idle_time),
        TEST(a_stamp_notices_each_changed_bit),
    };
    return check_main("judge", tests, COUNT_OF(tests), set_up, tear_down);
}
