/* Verdicts on unhealthy brokers, and the moves that follow. */
#include "controller/control/demotion_control.h"
#include "controller/control/note_control.h"
#include "controller/metadata/features.h"
#include "controller/metadata/notes.h"
#include "tests/support/suite.h"
#include "tests/unit/controller/control/metadata_fixture.h"

#define SECOND 1000000L /* also the timeout */

static struct meta meta;
static struct demotions demotions;
static int64_t now_us;

static void setup(void)
{
    meta_init(&meta, 11);
    demotions_init(&demotions, 1000, now_us);
}

static void teardown(void)
{
    demotions_deinit(&demotions);
    meta_deinit(&meta);
}

static void report(int32_t witness, int32_t id, enum health health)
{
    demotions_on_reports(&demotions, witness, &(struct health_reports){{{id, image_broker_get(&meta.image, id)->epoch, health}}, 1},
                         now_us);
}

static enum demotion_level judge(int32_t id)
{
    char text[DEMOTION_TEXT_MAX];
    const struct image_broker *broker = image_broker_get(&meta.image, id);
    struct demotion after = demotions_judge(&demotions, &meta.image, broker, now_us).after;
    note_put_broker(&meta.control, id, NOTE_DEMOTION, demotion_text(after, broker->epoch, text));
    meta_commit(&meta);
    demotion_move_partitions(&meta.control);
    meta_commit(&meta);
    return demotion_of(&meta.image, id).level;
}

/* Among three brokers. */
static void demote(int32_t id, enum health health)
{
    report((id + 1) % 3, id, health);
    report((id + 2) % 3, id, health);
    ck_assert_int_gt(judge(id), DEMOTION_RECOVERING);
}

static int64_t seconds_until(int32_t id, enum demotion_level level)
{
    const int64_t began_us = now_us;
    while (judge(id) > level) now_us += SECOND;
    return (now_us - began_us) / SECOND;
}

START_TEST(it_takes_a_majority)
{
    static const int32_t needed[] = {[2] = 2, [3] = 2, [4] = 3, [5] = 3};
    meta_start_brokers(&meta, _i);
    for (int32_t witness = 0; witness < _i; witness++) {
        report(witness, 0, HEALTH_UNRESPONSIVE);
        ck_assert_int_eq(judge(0), witness >= needed[_i] ? DEMOTION_STALLED : DEMOTION_NONE);
    }
}
END_TEST

START_TEST(old_reports_do_not_count)
{
    meta_start_brokers(&meta, 3);
    report(1, 0, HEALTH_DISK_HANGS);
    now_us += DEMOTION_REPORT_US;
    report(2, 0, HEALTH_DISK_HANGS);
    ck_assert_int_eq(judge(0), DEMOTION_NONE);
    demotions_on_reports(&demotions, 1, &(struct health_reports){{{0, -1, HEALTH_DISK_HANGS}}, 1}, now_us);
    ck_assert_msg(judge(0) == DEMOTION_NONE, "that was about another registration");
}
END_TEST

START_TEST(the_delay_grows_across_controllers_and_is_forgotten)
{
    static const int64_t delays[] = {4, 8, 16, 32, 64, 128, 256, 256};
    meta_start_brokers(&meta, 3);
    for (size_t i = 0; i < COUNT_OF(delays); i++) {
        demote(0, HEALTH_UNRESPONSIVE);
        demotions_deinit(&demotions);
        demotions_init(&demotions, 1000, now_us);
        const int64_t stalled = seconds_until(0, DEMOTION_RECOVERING);
        ck_assert_int_eq(stalled, 1); /* the new controller waits for reports */
        ck_assert_int_eq(stalled + seconds_until(0, DEMOTION_NONE), delays[i]);
    }
    now_us += 1024 * SECOND;
    judge(0);
    ck_assert_ptr_null(note_of_broker(&meta.image, 0, NOTE_DEMOTION));
}
END_TEST

START_TEST(the_loss_of_a_witness_ends_no_demotion_but_the_setting_does)
{
    meta_start_brokers(&meta, 3);
    demote(0, HEALTH_CLOCK_BEHIND);
    meta_fence(&meta, 1);
    now_us += 100 * SECOND;
    report(2, 0, HEALTH_CLOCK_BEHIND);
    ck_assert_int_eq(judge(0), DEMOTION_CLOCK);
    demotions.configured_ms = 0;
    ck_assert_int_eq(judge(0), DEMOTION_NONE);
}
END_TEST

START_TEST(a_healthy_broker_rejoins_at_once_however_often_it_was_demoted)
{
    meta_start_brokers(&meta, 3);
    now_us += SECOND;
    for (int i = 0; i < 6; i++) {
        demote(0, HEALTH_UNRESPONSIVE);
        for (int32_t witness = 1; witness < 3; witness++) demotions_on_reports(&demotions, witness, &(struct health_reports){0}, now_us);
        ck_assert_int_eq(judge(0), DEMOTION_RECOVERING);
    }
}
END_TEST

START_TEST(no_isr_shrinks_below_its_minimum_and_no_partition_loses_its_leader)
{
    meta_start_brokers(&meta, 3);
    ck_assert_int_eq(meta_create_topic(&meta, "two", 3, 3, 2), 0);
    ck_assert_int_eq(meta_create_topic(&meta, "three", 3, 3, 3), 0);
    ck_assert_int_eq(meta_create_topic(&meta, "sole", 3, 1, 1), 0);
    ck_assert_int_eq(meta_create_topic(&meta, "pair", 3, 2, 1), 0);
    demote(0, HEALTH_DISK_HANGS);
    ck_assert_uint_eq(replication_balance(&meta.control, true, 100), 0);
    for (int32_t i = 0; i < 3; i++) {
        ck_assert(!node_ids_contain(image_isr(meta_partition(&meta, "two", i)), 0));
        ck_assert_int_eq(meta_partition(&meta, "three", i)->isr_count, 3);
        ck_assert_int_gt(meta_partition(&meta, "three", i)->leader, 0);
        ck_assert_int_eq(meta_partition(&meta, "pair", i)->isr_count, 2);
        ck_assert_int_eq(meta_partition(&meta, "sole", i)->partition_epoch, 0);
    }
}
END_TEST

START_TEST(a_demoted_broker_is_elected_last)
{
    meta_start_brokers(&meta, 3);
    ck_assert_int_eq(meta_create_topic(&meta, "t", 6, 3, 1), 0);
    demote(0, HEALTH_CLOCK_BEHIND);
    for (int32_t fenced = 1; fenced < 3; fenced++) {
        meta_fence(&meta, fenced);
        for (int32_t i = 0; i < 6; i++) ck_assert_int_eq(meta_partition(&meta, "t", i)->leader, (fenced + 1) % 3);
    }
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(it_takes_a_majority, 2, 6),
        TEST(old_reports_do_not_count),
        TEST(the_delay_grows_across_controllers_and_is_forgotten),
        TEST(the_loss_of_a_witness_ends_no_demotion_but_the_setting_does),
        TEST(a_healthy_broker_rejoins_at_once_however_often_it_was_demoted),
        TEST(no_isr_shrinks_below_its_minimum_and_no_partition_loses_its_leader),
        TEST(a_demoted_broker_is_elected_last),
    };
    return check_main("demotion_control", tests, COUNT_OF(tests), setup, teardown);
}
