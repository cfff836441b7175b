/* Whole nodes: flush.messages, flush.ms and the brokers' defaults for them. */
#include "tests/node/fixture/one_partition.h"

static const char *const policies[] = {"log.flush.policy=fsync", "log.flush.policy=os"};

START_TEST(q_dur_with_flush_messages_an_answer_waits_for_the_flush)
{
    begin(policies[_i]);
    set_topic("flush.messages", "1");
    for (int acks = -1; acks <= 1; acks += 2) {
        sim_disk_stall_commits(host_of(0), sim_now_us(f->sim) + SIM_SECOND);
        fixture_fill(f, TOPIC, (int16_t)acks, 1, fixture_batch("flushed"));
        ck_assert_int_eq(replica_on(0).durable_end, replica_on(0).log_end);
    }
    sim_disk_stall_commits(host_of(1), sim_now_us(f->sim) + SIM_SECOND);
    fixture_fill(f, TOPIC, -1, 1, fixture_batch("flushed"));
    ck_assert_int_eq(replica_on(1).durable_end, 3);
    fixture_end(f);
}
END_TEST

START_TEST(q_dur_with_the_policy_os_a_flush_comes_after_so_many_records_or_so_long)
{
    begin(policies[1]);
    set_topic("flush.messages", "5");
    fixture_fill(f, TOPIC, 1, 9, fixture_batch("counted"));
    sim_run_for(f->sim, 2L * SIM_SECOND);
    ck_assert_int_eq(replica_on(0).durable_end, 5);
    set_topic("flush.ms", "500");
    sim_run_for(f->sim, SIM_SECOND);
    fixture_fill(f, TOPIC, 1, 1, fixture_batch("timed"));
    sim_run_for(f->sim, 400L * SIM_MS);
    ck_assert_int_eq(replica_on(0).durable_end, 9);
    sim_run_for(f->sim, 200L * SIM_MS);
    ck_assert(replica_on(0).durable_end == 10 && replica_on(1).durable_end == 10);
    fixture_end(f);
}
END_TEST

START_TEST(q_dur_the_brokers_have_defaults_for_both)
{
    begin("log.flush.policy=os\nlog.flush.interval.messages=5\nlog.flush.interval.ms=3000");
    fixture_fill(f, TOPIC, 1, 9, fixture_batch("counted"));
    sim_run_for(f->sim, 2L * SIM_SECOND);
    ck_assert_int_eq(replica_on(0).durable_end, 5);
    sim_run_for(f->sim, 2L * SIM_SECOND);
    ck_assert_int_eq(replica_on(0).durable_end, 9);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(q_dur_with_flush_messages_an_answer_waits_for_the_flush, 0, 2),
        TEST(q_dur_with_the_policy_os_a_flush_comes_after_so_many_records_or_so_long),
        TEST(q_dur_the_brokers_have_defaults_for_both),
    };
    return check_main("flush_settings", tests, COUNT_OF(tests), NULL, NULL);
}
