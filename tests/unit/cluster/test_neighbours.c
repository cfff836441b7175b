/* What broker 0 concludes from the pings of brokers 1 and 2. Their monotonic clocks are AHEAD_US ahead of its own. */
#include "broker/cluster/neighbours.h"
#include "tests/support/suite.h"
#include "tests/unit/controller/control/metadata_fixture.h"

#define TIMEOUT_US 1000000L
#define STEP_US    250000L
#define AHEAD_US   77000000L

static struct meta meta;
static struct neighbours neighbours;
static struct neighbour *one, *two;
static int64_t now_us;

static void setup(void) { meta_init(&meta, 11); }
static void teardown(void) { meta_deinit(&meta); }

static void ping(struct neighbour *from, int64_t flush_wait_us, int64_t wall_ms)
{
    neighbour_on_ping(from, &(struct ping){now_us + AHEAD_US, wall_ms, flush_wait_us, now_us + TIMEOUT_US}, 0, now_us);
}

static void hear(struct neighbour *from)
{
    ping(from, 0, 0);
    neighbour_on_answer(from, TIMEOUT_US, now_us);
}

static void begin(void)
{
    meta_start_brokers(&meta, 3);
    neighbours_init(&neighbours);
    now_us = 0;
    neighbours_update(&neighbours, &meta.image, 0, TIMEOUT_US, now_us);
    one = neighbours_find(&neighbours, 1);
    two = neighbours_find(&neighbours, 2);
    hear(one);
    hear(two);
}

static enum health health_of_one(void)
{
    hear(two);
    return neighbours_reports(&neighbours, now_us).items[0].health;
}

START_TEST(neighbours_are_mutual)
{
    meta_start_brokers(&meta, _i);
    meta_fence(&meta, 1);
    for (int32_t id = 0; id < _i; id++) {
        int32_t own[NEIGHBOURS_MAX], theirs[NEIGHBOURS_MAX];
        const uint32_t count = demotion_neighbours(&meta.image, id, own);
        ck_assert_int_eq(count, id == 1 ? 0 : _i < 6 ? _i - 2 : NEIGHBOURS_MAX);
        for (uint32_t i = 0; i < count; i++)
            ck_assert(node_ids_contain((struct node_ids){theirs, demotion_neighbours(&meta.image, own[i], theirs)}, id));
    }
}
END_TEST

START_TEST(each_stall_is_reported_at_the_timeout_and_after_the_promise)
{
    enum { NO_PINGS, NO_ANSWERS, FLUSH_WAITS };
    begin();
    while (now_us < TIMEOUT_US) {
        ck_assert_int_eq(health_of_one(), HEALTH_GOOD);
        ck_assert_int_eq(neighbours_deadline_us(&neighbours, now_us), TIMEOUT_US);
        ck_assert_int_eq(neighbours_promise_us(&neighbours, one), AHEAD_US + TIMEOUT_US / 10 * 9);
        now_us += STEP_US;
        if (_i != NO_PINGS) ping(one, _i == FLUSH_WAITS ? now_us : 0, 0);
        if (_i != NO_ANSWERS) neighbour_on_answer(one, TIMEOUT_US, now_us);
    }
    ck_assert_int_eq(health_of_one(), _i == FLUSH_WAITS ? HEALTH_DISK_HANGS : HEALTH_UNRESPONSIVE);
    hear(one);
    ck_assert_int_eq(health_of_one(), HEALTH_GOOD);
}
END_TEST

START_TEST(own_trouble_counts_against_nobody)
{
    begin();
    now_us += 5 * TIMEOUT_US;
    ck_assert_uint_eq(neighbours_reports(&neighbours, now_us).count, 0);
    ck_assert_int_eq(health_of_one(), HEALTH_UNRESPONSIVE);
    neighbours_forgive(&neighbours, now_us - STEP_US, now_us);
    ck_assert_int_eq(health_of_one(), HEALTH_GOOD);
}
END_TEST

START_TEST(one_old_ping_is_no_wrong_clock)
{
    begin();
    ping(one, 0, -1);
    ck_assert_int_eq(health_of_one(), HEALTH_GOOD);
    ping(one, 0, -1);
    ck_assert_int_eq(health_of_one(), HEALTH_CLOCK_BEHIND);
}
END_TEST

START_TEST(the_settings_of_a_neighbour_count)
{
    begin();
    neighbour_on_answer(one, _i ? 3 * TIMEOUT_US : 0, now_us);
    now_us += 2 * TIMEOUT_US;
    ck_assert_int_eq(health_of_one(), HEALTH_GOOD);
    now_us += TIMEOUT_US;
    ck_assert_int_eq(health_of_one(), _i ? HEALTH_UNRESPONSIVE : HEALTH_GOOD);
}
END_TEST

START_TEST(trust_lasts_while_no_majority_is_possible)
{
    begin();
    now_us += 2 * TIMEOUT_US;
    ck_assert_int_eq(neighbours_trusted_until_us(&neighbours), TIMEOUT_US);
    hear(one);
    ck_assert_int_eq(neighbours_trusted_until_us(&neighbours), 3 * TIMEOUT_US);
    now_us += TIMEOUT_US;
    neighbour_on_refused(two, now_us);
    ck_assert_int_eq(neighbours_trusted_until_us(&neighbours), 4 * TIMEOUT_US);
    meta_fence(&meta, 2);
    ck_assert_uint_ne(neighbours_update(&neighbours, &meta.image, 0, TIMEOUT_US, now_us), 0);
    ck_assert_int_eq(neighbours_trusted_until_us(&neighbours), INT64_MAX);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(neighbours_are_mutual, 3, 9),
        TEST_LOOP(each_stall_is_reported_at_the_timeout_and_after_the_promise, 0, 3),
        TEST(own_trouble_counts_against_nobody),
        TEST(one_old_ping_is_no_wrong_clock),
        TEST_LOOP(the_settings_of_a_neighbour_count, 0, 2),
        TEST(trust_lasts_while_no_majority_is_possible),
    };
    return check_main("neighbours", tests, COUNT_OF(tests), setup, teardown);
}
