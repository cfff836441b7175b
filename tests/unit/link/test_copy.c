/* Batches that only old or broken sources have. The simulator's preset `link` has the others. */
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

int main(void)
{
    const struct test tests[] = {TEST(an_epoch_that_goes_back_is_replaced),
                                 TEST(a_high_epoch_waits_for_ours),
                                 TEST(an_old_format_is_refused_with_its_offset),
                                 TEST(other_records_in_the_same_epoch_are_found),
                                 TEST(the_epoch_decides_if_the_last_batch_is_compacted),
                                 TEST(a_gap_that_no_segment_can_span_is_filled),
                                 TEST(a_cut_batch_waits_and_an_impossible_offset_is_corrupt)};
    return check_main("copy", tests, COUNT_OF(tests), copy_first_batch, NULL);
}
