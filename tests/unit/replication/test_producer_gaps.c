/* broker/replication/core/producer_gaps: a producer's beginning that was refused is waited for. */
#include "broker/replication/core/producer_gaps.h"
#include "tests/support/suite.h"

#define PRODUCER(id)           (&(struct producer_gap_key){.producer_id = (id)})
#define BATCH(epoch, sequence) ((struct producer_attempt){epoch, sequence, 0, 0})

static struct producer_gaps gaps;

static void setup(void) { producer_gaps_init(&gaps, 3); }
static void teardown(void) { producer_gaps_deinit(&gaps); }

START_TEST(i_gap_nothing_passes_what_was_refused)
{
    ck_assert(producer_gaps_admit(&gaps, PRODUCER(7), BATCH(0, 5))); /* retention may have dropped its state */
    producer_gaps_note(&gaps, PRODUCER(7), BATCH(0, 0), 1);
    ck_assert(!producer_gaps_admit(&gaps, PRODUCER(7), BATCH(0, 3)));
    producer_gaps_note(&gaps, PRODUCER(7), BATCH(0, 3), 1); /* refused because of the first */
    ck_assert(!producer_gaps_admit(&gaps, PRODUCER(7), BATCH(0, 3)));
    ck_assert(producer_gaps_admit(&gaps, PRODUCER(7), BATCH(0, 0)));
    ck_assert(producer_gaps_admit(&gaps, PRODUCER(7), BATCH(0, 3)));
}
END_TEST

START_TEST(a_new_epoch_begins_anew)
{
    producer_gaps_note(&gaps, PRODUCER(7), BATCH(0, 0), 1);
    ck_assert(producer_gaps_admit(&gaps, PRODUCER(7), BATCH(1, 9)));
    producer_gaps_note(&gaps, PRODUCER(7), BATCH(0, 4), 1);
    producer_gaps_note(&gaps, PRODUCER(7), BATCH(2, 6), 1);
    ck_assert(!producer_gaps_admit(&gaps, PRODUCER(7), BATCH(2, 8)));
    ck_assert(producer_gaps_admit(&gaps, PRODUCER(8), BATCH(2, 8)));
}
END_TEST

START_TEST(memory_is_bounded_and_the_oldest_goes_first)
{
    for (int64_t id = 0; id <= PRODUCER_GAPS_MAX; id++) producer_gaps_note(&gaps, PRODUCER(id), BATCH(0, 0), 1);
    ck_assert_uint_eq(map_count(&gaps.by_key), PRODUCER_GAPS_MAX);
    ck_assert(producer_gaps_admit(&gaps, PRODUCER(0), BATCH(0, 1)));
    ck_assert(!producer_gaps_admit(&gaps, PRODUCER(1), BATCH(0, 1)));
}
END_TEST

START_TEST(a_batch_that_never_comes_again_is_forgotten)
{
    producer_gaps_note(&gaps, PRODUCER(7), BATCH(0, 5), 1000);
    producer_gaps_note(&gaps, PRODUCER(8), BATCH(0, 5), 1001);
    producer_gaps_note(&gaps, PRODUCER(7), BATCH(0, 5), 2000); /* the same batch again */
    producer_gaps_note(&gaps, PRODUCER(8), BATCH(0, 6), 2000); /* refused because of the first */
    producer_gaps_expire(&gaps, 1000);
    ck_assert_uint_eq(map_count(&gaps.by_key), 2);
    producer_gaps_expire(&gaps, 1999);
    ck_assert(producer_gaps_admit(&gaps, PRODUCER(8), BATCH(0, 6)));
    ck_assert(!producer_gaps_admit(&gaps, PRODUCER(7), BATCH(0, 6)));
    producer_gaps_expire(&gaps, 2000);
    ck_assert(producer_gaps_admit(&gaps, PRODUCER(7), BATCH(0, 6)));
}
END_TEST

START_TEST(a_batch_that_another_leader_may_have_taken_and_deleted_is_not_waited_for)
{
    const struct {
        int32_t led_then, led_now;
        int64_t log_start_now;
        bool is_admitted;
    } cases[] = {{-1, 4, 10, false}, {-1, 4, 11, true}, {4, 4, 11, false}, {2, 4, 11, true}};
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        producer_gaps_note(&gaps, PRODUCER(7), (struct producer_attempt){0, 5, cases[i].led_then, 10}, 1);
        struct producer_attempt later = {0, 9, cases[i].led_now, cases[i].log_start_now};
        ck_assert(producer_gaps_admit(&gaps, PRODUCER(7), later) == cases[i].is_admitted);
    }
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(i_gap_nothing_passes_what_was_refused),
        TEST(a_batch_that_another_leader_may_have_taken_and_deleted_is_not_waited_for),
        TEST(a_new_epoch_begins_anew),
        TEST(memory_is_bounded_and_the_oldest_goes_first),
        TEST(a_batch_that_never_comes_again_is_forgotten),
    };
    return check_main("producer_gaps", tests, COUNT_OF(tests), setup, teardown);
}
