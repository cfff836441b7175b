/* A whole node on a disk whose flushes take 5 ms. */
#include "tests/node/fixture/one_partition.h"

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
        TEST(producers_that_wait_for_their_answers_share_one_flush),
    };
    return check_main("slow_disk", tests, COUNT_OF(tests), NULL, NULL);
}
