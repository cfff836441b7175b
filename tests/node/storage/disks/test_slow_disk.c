/* A whole node on a disk whose flushes take 5 ms. */
#include "tests/node/fixture/one_partition.h"

#include <stdio.h>

#define FLUSH_US  5000
#define PRODUCERS 5

static void begin_on_slow_disk(void)
{
    f = fixture_create("log.journal.bytes=1048576");
    sim_node_crash(host_of(0), SIM_CRASH_PROCESS);
    sim_disk_wipe(host_of(0));
    sim_disk_keep_reservations(host_of(0));
    sim_disk_set_commit_latency(host_of(0), FLUSH_US, 1);
    sim_node_start(host_of(0));
    AWAIT(fixture_is_active(f));
    fixture_connect(f);
    fixture_create_topic_on(f, TOPIC, (int32_t[]){0}, 1);
    topic_id = fixture_topic(f, 0, TOPIC)->id;
}

START_TEST(j_reuse_the_zeros_of_a_new_journal_replace_no_frame)
{
    begin_on_slow_disk();
    fixture_fill(f, TOPIC, -1, 10, fixture_batch("journaled"));
    ck_assert_uint_ge(sim_mark_count(f->sim, "blocks of a journal were prepared"), 2);
    sim_disk_set_outcome(host_of(0), SIM_DISK_DROP_ALL);
    sim_node_crash(host_of(0), SIM_CRASH_POWER);
    sim_node_start(host_of(0));
    AWAIT(fixture_is_active(f));
    ck_assert_uint_eq(sim_mark_count(f->sim, "recovery found a damaged journal"), 0);
    ck_assert_int_eq(replica_on(0).log_end, 10);
    fixture_end(f);
}
END_TEST

static bool has_segment(const char *topic, int32_t partition)
{
    char path[PATH_BYTES_MAX];
    size_t size = 0;
    (void)snprintf(path, sizeof path, "/data/%s-%d/00000000000000000000.log", topic, partition);
    return sim_disk_read(host_of(0), path, NULL, 0, &size);
}

/* Returns how long the node takes to answer. The requests leave 200 microseconds apart. */
static int64_t time_records(struct caller *callers, const char *topic, int32_t count)
{
    int64_t began_us = sim_now_us(f->sim);
    for (int32_t i = 0; i < count; i++) {
        fixture_send_record(&callers[i], topic, i);
        sim_run_for(f->sim, 200);
    }
    for (int32_t i = 0; i < count; i++) ck_assert(caller_wait(&callers[i], SIM_SECOND));
    return sim_now_us(f->sim) - began_us;
}

START_TEST(the_first_record_of_a_new_topic_goes_through_the_journal)
{
    begin_on_slow_disk();
    ck_assert(has_segment(TOPIC, 0));
    (void)time_records(&f->caller, TOPIC, 1);
    sim_disk_set_outcome(host_of(0), SIM_DISK_DROP_ALL);
    sim_node_crash(host_of(0), SIM_CRASH_POWER);
    sim_node_start(host_of(0));
    AWAIT(fixture_is_active(f));
    ck_assert_uint_eq(sim_mark_count(f->sim, "log: the journal had records that a file lacked"), 1);
    ck_assert_int_eq(replica_on(0).log_end, 1);
    fixture_end(f);
}
END_TEST

START_TEST(no_files_are_made_ahead_on_a_fast_disk_or_for_very_many_logs)
{
    if (_i == 0)
        f = fixture_create("");
    else
        begin_on_slow_disk();
    CHECK_EQ(fixture_create_topic(f, "wide", 1100), KAFKA_NONE);
    sim_run_for(f->sim, SIM_SECOND);
    ck_assert(has_segment("wide", 0) == (_i == 1) && has_segment("wide", 900) == (_i == 1) && !has_segment("wide", 1099));
    fixture_end(f);
}
END_TEST

/* As in a transaction, a batch that comes alone takes turns with the burst. */
START_TEST(a_burst_shares_one_flush_and_a_single_batch_does_not_wait)
{
    static struct caller callers[3];
    int slow_bursts = 0, slow_singles = 0;
    begin_on_slow_disk();
    CHECK_EQ(fixture_create_topic(f, "burst", 3), KAFKA_NONE);
    sim_run_for(f->sim, SIM_SECOND);
    for (size_t i = 0; i < COUNT_OF(callers); i++) caller_connect(&callers[i], &f->client, &f->nodes[0].host, BROKER_PORT);
    for (int i = 0; i < 100; i++) {
        slow_bursts += time_records(callers, "burst", 3) > FLUSH_US * 3 / 2;
        slow_singles += time_records(&f->caller, TOPIC, 1) > FLUSH_US * 5 / 4;
    }
    ck_assert_int_lt(slow_bursts, 25);
    ck_assert_int_lt(slow_singles, 25);
    for (size_t i = 0; i < COUNT_OF(callers); i++) caller_end(&callers[i]);
    fixture_end(f);
}
END_TEST

/* Without the wait they form two groups that take turns, and each batch takes two flushes. */
START_TEST(producers_that_wait_for_their_answers_share_one_flush)
{
    static struct caller callers[PRODUCERS];
    begin_on_slow_disk();
    for (size_t i = 0; i < PRODUCERS; i++) {
        caller_connect(&callers[i], &f->client, &f->nodes[0].host, BROKER_PORT);
        fixture_send_record(&callers[i], TOPIC, 0);
        sim_run_for(f->sim, SIM_MS);
    }
    for (int64_t end_us = sim_now_us(f->sim) + SIM_SECOND; sim_now_us(f->sim) < end_us; sim_run_for(f->sim, 100))
        for (size_t i = 0; i < PRODUCERS; i++)
            if (callers[i].is_answered) fixture_send_record(&callers[i], TOPIC, 0);
    ck_assert_int_gt(replica_on(0).log_end, PRODUCERS * (SIM_SECOND / FLUSH_US) * 7 / 10);
    for (size_t i = 0; i < PRODUCERS; i++) caller_end(&callers[i]);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(j_reuse_the_zeros_of_a_new_journal_replace_no_frame),
        TEST(the_first_record_of_a_new_topic_goes_through_the_journal),
        TEST_LOOP(no_files_are_made_ahead_on_a_fast_disk_or_for_very_many_logs, 0, 2),
        TEST(a_burst_shares_one_flush_and_a_single_batch_does_not_wait),
        TEST(producers_that_wait_for_their_answers_share_one_flush),
    };
    return check_main("slow_disk", tests, COUNT_OF(tests), NULL, NULL);
}
