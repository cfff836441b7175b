/* Batches that only old or broken sources have, gaps, and missed tombstones. The simulator's preset `link` has the others. */
#include "broker/link/core/copy.h"
#include "tests/support/suite.h"

static uint8_t fetched[1024];
static size_t fetched_size;
static struct copy copy;

/* Returns the batch, which has one record. */
static uint8_t *add_batch(int64_t offset, int32_t epoch, const char *value)
{
    struct record_batch_builder builder;
    record_batch_builder_init(&builder,
                              &(struct record_batch_spec){offset, epoch, .producer_id = -1, .producer_epoch = -1, .base_sequence = -1});
    record_batch_builder_add(&builder, 1, SLICE_NULL, slice_str(value), NULL, 0);
    struct buf *batch = record_batch_builder_finish(&builder);
    uint8_t *place = memcpy(fetched + fetched_size, batch->data, batch->size);
    fetched_size += batch->size;
    buf_unref(batch);
    return place;
}

static struct copy_step take_fetch(void)
{
    struct copy_step step = copy_plan(&copy, fetched, fetched_size, 0);
    copy_on_appended(&copy, slice_make(fetched + step.skip, step.size), 0);
    fetched_size = 0;
    return step;
}

static void copy_first_batch(void)
{
    copy = (struct copy){.last_epoch = -1, .leader_epoch = LINK_EPOCH_JUMP, .outgrown_by = -1, .is_verified = true};
    (void)add_batch(0, 5, "first");
    ck_assert(take_fetch().size > 0);
}

START_TEST(an_epoch_that_goes_back_is_replaced)
{
    (void)add_batch(1, -1, "x");
    (void)add_batch(2, 3, "y");
    (void)take_fetch();
    ck_assert(copy.end == 3 && copy.last_epoch == 5);
    copy_take_range(&copy, (struct source_range){.log_end = 3, .epoch_end = 1});
    (void)add_batch(2, 3, "y");
    ck_assert(take_fetch().size == 0 && copy.is_verified && !copy.fault);
}
END_TEST

START_TEST(a_high_epoch_waits_for_ours)
{
    (void)add_batch(1, LINK_EPOCH_JUMP, "x");
    ck_assert(take_fetch().size == 0 && copy.outgrown_by == LINK_EPOCH_JUMP);
}
END_TEST

START_TEST(an_old_format_is_refused_with_its_offset)
{
    add_batch(1, 5, "x")[RECORD_BATCH_MAGIC_AT] = 1;
    ck_assert(take_fetch().size == 0 && copy.fault == LINK_OLD_FORMAT && copy.fault_offset == 1);
}
END_TEST

START_TEST(other_records_in_the_same_epoch_are_found)
{
    copy_take_range(&copy, (struct source_range){.log_end = 2, .epoch_end = 2});
    (void)add_batch(0, 5, "other");
    (void)add_batch(1, 5, "x");
    ck_assert(take_fetch().size == 0 && copy.fault == LINK_DIVERGED);
}
END_TEST

START_TEST(the_epoch_decides_if_the_last_batch_is_compacted)
{
    for (int64_t epoch_end = 0; epoch_end < 2; epoch_end++) {
        copy_first_batch();
        copy_take_range(&copy, (struct source_range){.log_end = 9, .epoch_end = epoch_end});
        (void)add_batch(8, 6, "x");
        (void)take_fetch();
        ck_assert(epoch_end ? copy.end == 9 && !copy.fault : copy.end == 1 && copy.fault == LINK_DIVERGED);
    }
}
END_TEST

START_TEST(a_gap_that_no_segment_can_span_is_filled)
{
    (void)add_batch(INT64_C(1) << 33, 5, "x");
    struct copy_step step = take_fetch();
    ck_assert(step.size == 0 && step.gap > 0 && !copy.fault);
}
END_TEST

START_TEST(a_cut_batch_waits_and_an_impossible_offset_is_corrupt)
{
    (void)add_batch(1, 5, "x");
    fetched_size--;
    ck_assert(!take_fetch().is_corrupt && copy.end == 1);
    (void)add_batch(INT64_MAX - 9, 5, "x");
    ck_assert(take_fetch().is_corrupt && copy.end == 1);
}
END_TEST

static void store(int64_t gap_start, int64_t gap_end, int64_t unsure_end)
{
    copy_take_stored(&copy, &(Skiff__LinkedPartition){.gap_start = gap_start, .gap_end = gap_end, .unsure_end = unsure_end});
}

START_TEST(a_gap_ends_at_the_first_batch_or_at_the_start)
{
    static const struct {
        int64_t first_batch, gap_end;
    } cases[] = {{1, 0}, {4, 4}, {5, 5}, {7, 5}};
    store(0, 0, 0);
    copy_take_range(&copy, (struct source_range){.start = 5, .log_end = 9, .epoch_end = -1});
    ck_assert(copy_fetch_offset(&copy) == 5 && !copy_is_halted(&copy));
    (void)add_batch(cases[_i].first_batch, 5, "x");
    ck_assert((take_fetch().size > 0) == (cases[_i].gap_end == 0));
    ck_assert_int_eq(copy.wanted_gap_end, cases[_i].gap_end);
}
END_TEST

START_TEST(no_gap_joins_the_copy_to_a_restored_source)
{
    store(0, 0, 0);
    copy.has_newer_epoch = true;
    copy_take_range(&copy, (struct source_range){.start = 9, .log_end = 9, .epoch_end = -1});
    ck_assert(copy.fault == LINK_DIVERGED && !copy.wanted_gap_end);
}
END_TEST

START_TEST(a_gap_is_filled_once_it_is_stored)
{
    store(0, 0, 0);
    copy_take_range(&copy, (struct source_range){.start = 9, .log_end = 9, .epoch_end = -1});
    ck_assert(copy.wanted_gap_end == 9 && !copy_is_in_gap(&copy));
    store(1, 9, 0);
    ck_assert(!copy_is_halted(&copy) && copy_gap_span(&copy) == 8);
    copy.end = 9;
    copy_take_range(&copy, (struct source_range){.start = 9, .log_end = 12, .epoch_end = 3}); /* the epoch ended inside the gap */
    ck_assert(copy.is_verified && copy_fetch_offset(&copy) == 9);
}
END_TEST

START_TEST(a_gap_needs_the_same_history_and_room_for_markers)
{
    store(0, 0, 0);
    copy_take_range(&copy, (struct source_range){.start = 3, .log_end = 3, .epoch_end = _i});
    if (_i == 0) {
        ck_assert(copy.fault == LINK_DIVERGED && !copy.wanted_gap_end);
        return;
    }
    copy_check_gap_room(&copy, 2);
    ck_assert(!copy.fault);
    copy_check_gap_room(&copy, 3);
    ck_assert(copy.fault == LINK_OVERTAKEN && !copy.wanted_gap_end);
    LOCAL_ARENA(arena, SIZE_MAX);
    const char *advice = "`skiff link failover dr --topic orders` keeps";
    ck_assert(strstr(link_fault_text(&arena, "dr", "orders", copy.fault, copy.end, copy.fault_offset), advice));
}
END_TEST

START_TEST(missed_tombstones_are_stored_before_the_copy_goes_on)
{
    copy_take_stored(&copy, NULL);
    copy.caught_up_us = -2000;
    copy.source_end = 20;
    (void)add_batch(8, 5, "x");
    ck_assert(take_fetch().size == 0 && copy_is_halted(&copy));
    ck_assert_int_eq(copy.fault, LINK_NO_FAULT);
    ck_assert_int_eq(copy.wanted_unsure_end, 20);
    store(0, 0, 20);
    (void)add_batch(8, 5, "x");
    (void)add_batch(25, 5, "y");
    ck_assert(take_fetch().size > 0 && copy.end == 9);
    (void)add_batch(25, 5, "y");
    ck_assert(take_fetch().size == 0 && copy.wanted_unsure_end == 26);
}
END_TEST

START_TEST(a_last_batch_that_is_compacted_away_asks_for_a_comparison)
{
    for (int64_t stored = 0; stored < 2; stored++) {
        store(0, 0, 2 * stored);
        copy.source_end = 9;
        copy_take_range(&copy, (struct source_range){.log_end = 9, .epoch_end = 9});
        (void)add_batch(8, 5, "x");
        ck_assert_int_eq(take_fetch().size > 0, stored);
        ck_assert_int_eq(copy.wanted_unsure_end, stored ? 0 : 2);
    }
}
END_TEST

START_TEST(a_time_in_the_future_does_not_hide_missed_tombstones)
{
    copy_take_stored(&copy, NULL);
    copy.doubts_time = true;
    copy.source_end = _i ? copy.end : 20;
    copy_note_progress(&copy, 0);
    (void)add_batch(8, 5, "x");
    ck_assert_int_eq(take_fetch().size > 0, _i);
    ck_assert_int_eq(copy.wanted_unsure_end, _i ? 0 : 20);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST(an_epoch_that_goes_back_is_replaced),
                                 TEST(a_high_epoch_waits_for_ours),
                                 TEST(an_old_format_is_refused_with_its_offset),
                                 TEST(other_records_in_the_same_epoch_are_found),
                                 TEST(the_epoch_decides_if_the_last_batch_is_compacted),
                                 TEST(a_gap_that_no_segment_can_span_is_filled),
                                 TEST(a_cut_batch_waits_and_an_impossible_offset_is_corrupt),
                                 TEST_LOOP(a_gap_ends_at_the_first_batch_or_at_the_start, 0, 4),
                                 TEST(no_gap_joins_the_copy_to_a_restored_source),
                                 TEST(a_gap_is_filled_once_it_is_stored),
                                 TEST_LOOP(a_gap_needs_the_same_history_and_room_for_markers, 0, 2),
                                 TEST(missed_tombstones_are_stored_before_the_copy_goes_on),
                                 TEST(a_last_batch_that_is_compacted_away_asks_for_a_comparison),
                                 TEST_LOOP(a_time_in_the_future_does_not_hide_missed_tombstones, 0, 2)};
    return check_main("copy", tests, COUNT_OF(tests), copy_first_batch, NULL);
}
