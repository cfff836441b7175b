/* The verdict about one group and one topic of two partitions, whose logs hold the offsets 10 to 99. */
#include "broker/link/core/verdict.h"
#include "proto/pb_build.h"
#include "tests/support/suite.h"

static struct arena arena;
static struct verdict verdict;
static struct verdict_topic *topic;
static struct verdict_group *group;
static struct verdict_offset *offsets;

static void open_arena(void) { arena_init(&arena, SIZE_MAX); }

static void close_arena(void)
{
    verdict_deinit(&verdict);
    arena_deinit(&arena);
}

static void begin_step(enum verdict_step step)
{
    Skiff__Link *link = PB_NEW(&arena, link);
    PB_ADD(&arena, link, topics, pb_lend("*"));
    PB_ADD(&arena, link, groups, pb_lend("*"));
    verdict_deinit(&verdict);
    verdict_init(&verdict, &arena, step, link, 0);
    verdict.is_source_known = step <= STEP_PROMOTION || step == STEP_FOLLOW;
    topic = verdict_add_topic(&verdict, "in", 2);
    topic->is_selected = topic->is_in_step = true;
    topic->linked = PB_NEW(&arena, linked_topic);
    for (struct verdict_log *log = topic->logs; log < topic->logs + 2; log++) {
        log->start = log->log_start = 10;
        log->end = log->log_end = 100;
        if (verdict.is_source_known) log->source_start = 10, log->source_end = 100;
    }
    group = verdict_open_group(&verdict, SLICE_LITERAL("g"));
    offsets = verdict_open_reader(&verdict, group, topic)->offsets;
}

static Skiff__LinkMoment *moment_at(int64_t end, int64_t offset)
{
    Skiff__LinkMoment *moment = PB_NEW(&arena, link_moment);
    Skiff__LinkMomentTopic *listed = PB_NEW(&arena, link_moment_topic);
    Skiff__LinkMomentGroup *reader = PB_NEW(&arena, link_moment_group);
    Skiff__LinkMomentOffset *stored = PB_NEW(&arena, link_moment_offset);
    listed->name = pb_lend("in");
    listed->id = pb_lend_bytes(MAP_KEY(&topic->id));
    listed->ends = arena_calloc(&arena, 2, sizeof *listed->ends);
    listed->n_ends = 2;
    listed->ends[0] = listed->ends[1] = end;
    reader->name = pb_lend("g");
    stored->offset = offset;
    PB_ADD(&arena, reader, offsets, stored);
    PB_ADD(&arena, moment, topics, listed);
    PB_ADD(&arena, moment, groups, reader);
    return moment;
}

static const struct {
    enum verdict_step step;
    bool is_copied;
    int64_t before, source, cut;
    int64_t after, repeats, skips;
    size_t losses;
} OFFSET_CASES[] = {
    {STEP_PROMOTION_PLANNED, true, 20, 50, -1, 50, 0, 0, 0},
    {STEP_PROMOTION_PLANNED, true, 70, 50, -1, 50, 0, 0, 0},
    {STEP_PROMOTION_PLANNED, false, 70, 50, -1, 70, 0, 0, 0},
    {STEP_PROMOTION, true, 20, 50, -1, 20, 30, 0, 1},
    {STEP_PROMOTION, true, 70, 50, -1, 70, 0, 20, 1},
    {STEP_PROMOTION, false, -1, 50, -1, -1, 0, 50, 1},
    {STEP_PROMOTION, true, 5, 5, -1, 5, 0, 0, 0},
    {STEP_FAILOVER, true, 50, -1, -1, 50, 0, 0, 0},
    {STEP_FAILOVER, true, 5, -1, -1, 10, 0, 5, 0},
    {STEP_FAILOVER, true, 120, -1, -1, 100, 0, 0, 0},
    {STEP_RESYNC, false, 70, -1, 60, 60, 10, 0, 0},
    {STEP_FOLLOW, false, 70, 30, 60, 30, 40, 0, 0},
    {STEP_FOLLOW, false, 70, -1, 60, 10, 60, 0, 0},
};

START_TEST(each_step_puts_a_group_in_its_place)
{
    begin_step(OFFSET_CASES[_i].step);
    offsets->before = OFFSET_CASES[_i].before;
    offsets->source = OFFSET_CASES[_i].source;
    offsets->is_copied = OFFSET_CASES[_i].is_copied;
    if (OFFSET_CASES[_i].cut >= 0) verdict_cut(topic->logs, OFFSET_CASES[_i].cut);
    verdict_judge(&verdict);
    ck_assert_int_eq(offsets->after, OFFSET_CASES[_i].after);
    ck_assert_int_eq(offsets->repeats, OFFSET_CASES[_i].repeats);
    ck_assert_int_eq(offsets->skips, OFFSET_CASES[_i].skips);
    ck_assert_int_eq(verdict.outcome, OFFSET_CASES[_i].losses ? OUTCOME_LOSS : OUTCOME_WHOLE);
    ck_assert_int_eq(offsets[1].after, verdict.step == STEP_FAILOVER ? 10 : -1);
}
END_TEST

START_TEST(offsets_that_are_ahead_go_to_the_newest_moment_that_the_logs_reach)
{
    static const int64_t ends[][2] = {{80, 90}, {80, 101}, {101, 102}}, expected[] = {40, 30, 10};
    begin_step(STEP_FAILOVER);
    verdict.is_ahead = _i == 0; /* a log that is shorter than a moment shows that by itself */
    verdict.exact_moment = moment_at(ends[_i][0], 30);
    verdict.later_moment = moment_at(ends[_i][1], 40);
    offsets[0].before = offsets[1].before = 60;
    offsets[0].is_copied = true;
    verdict_judge(&verdict);
    ck_assert_int_eq(offsets[0].after, expected[_i]);
    ck_assert_int_eq(offsets[1].after, 60);
}
END_TEST

START_TEST(a_topic_that_was_deleted_here_sets_the_groups_back)
{
    begin_step(STEP_FAILOVER);
    verdict.exact_moment = moment_at(80, 30);
    verdict.exact_moment->topics[0]->id = pb_lend_bytes(SLICE_LITERAL("another topic id"));
    offsets->before = 60;
    offsets->is_copied = true;
    verdict_judge(&verdict);
    ck_assert_int_eq(offsets->after, 10);
}
END_TEST

START_TEST(an_exact_cut_stops_at_compaction)
{
    begin_step(STEP_FAILOVER);
    verdict.is_exact = true;
    verdict.exact_moment = moment_at(80, 30);
    topic->logs[1].lowest_cut = 80 + _i;
    ck_assert_int_eq(verdict_cut_at_moment(&verdict) != NULL, _i);
    ck_assert_int_eq(topic->logs[1].end, _i ? 100 : 80);
}
END_TEST

START_TEST(an_exact_cut_empties_a_log_that_has_expired_beyond_it)
{
    begin_step(STEP_FAILOVER);
    verdict.is_exact = true;
    verdict.exact_moment = moment_at(80, 80);
    topic->logs->start = topic->logs->log_start = 80 + _i;
    topic->logs->source_end = 110;
    ck_assert_ptr_null(verdict_cut_at_moment(&verdict));
    verdict_judge(&verdict);
    ck_assert_int_eq(offsets->after, 0);
    const struct difference *last = &verdict.differences[verdict.difference_count - 1];
    ck_assert(last->kind == DIFFERENCE_NEW_RECORDS && last->first == 80 && last->end == 110);
}
END_TEST

START_TEST(a_gap_is_a_loss_for_a_group_before_its_end)
{
    begin_step(STEP_PROMOTION);
    topic->logs->gaps = (struct link_gaps){1, {{40, 50}}};
    offsets->before = offsets->source = 50 - _i;
    verdict_judge(&verdict);
    ck_assert_uint_eq(verdict.difference_count, 1);
    ck_assert_int_eq(verdict.outcome, _i ? OUTCOME_LOSS : OUTCOME_LACKS_OLD_RECORDS);
}
END_TEST

START_TEST(a_gap_is_a_loss_for_keys_from_before_it)
{
    begin_step(STEP_PROMOTION);
    topic->is_compacted = true;
    topic->logs->gaps = (struct link_gaps){1, {{10 + _i, 50}}};
    verdict_judge(&verdict);
    ck_assert_int_eq(verdict.outcome, _i ? OUTCOME_LOSS : OUTCOME_LACKS_OLD_RECORDS);
}
END_TEST

START_TEST(a_failover_counts_each_gap)
{
    begin_step(STEP_FAILOVER);
    topic->logs->gaps = (struct link_gaps){3, {{12, 15}, {20, 30}, {40, 60}}};
    offsets->before = 15;
    verdict_judge(&verdict);
    ck_assert_int_eq(offsets->skips, 30);
    ck_assert_uint_eq(verdict.difference_count, 3);
    ck_assert(!verdict.differences[0].is_loss && verdict.differences[1].is_loss);
}
END_TEST

START_TEST(a_source_that_has_shrunk_since_the_end_of_its_link_may_have_other_records)
{
    begin_step(STEP_PROMOTION);
    topic->was_own = true;
    topic->is_in_step = false;
    topic->logs->source_end = 100 - _i;
    verdict_judge(&verdict);
    ck_assert_int_eq(verdict.outcome, _i ? OUTCOME_LOSS : OUTCOME_WHOLE);
}
END_TEST

START_TEST(a_setting_is_new_until_the_link_has_seen_it)
{
    begin_step(STEP_PROMOTION_PLANNED);
    Skiff__LinkSetting here = {.name = pb_lend("retention.ms"), .value = pb_lend("1000")};
    Skiff__LinkSetting theirs = {.name = here.name, .value = pb_lend("-1")};
    PB_ADD(&arena, topic, settings, &here);
    PB_ADD(&arena, topic, source_settings, &theirs);
    Skiff__LinkedTopic *linked = PB_NEW(&arena, linked_topic);
    if (_i > 0) PB_ADD(&arena, linked, settings, &here);
    if (_i > 1) PB_ADD(&arena, linked, source_settings, &theirs);
    topic->linked = linked;
    verdict_judge(&verdict);
    ck_assert(verdict_may_have_new_settings(&verdict) == (_i < 2));
}
END_TEST

START_TEST(a_dry_run_foresees_a_gap)
{
    begin_step(STEP_PROMOTION_PLANNED);
    topic->logs->source_start = 100 + _i;
    topic->logs->source_end = 200;
    verdict_judge(&verdict);
    ck_assert_int_eq(topic->logs->end, 200);
    ck_assert_int_eq(verdict.outcome, _i ? OUTCOME_LACKS_OLD_RECORDS : OUTCOME_WHOLE);
}
END_TEST

START_TEST(a_share_group_that_is_ahead_may_be_stale)
{
    begin_step(STEP_PROMOTION);
    group->is_share = _i;
    offsets->before = 70;
    offsets->source = 20;
    verdict_judge(&verdict);
    ck_assert(verdict.difference_count == 1 && verdict.differences->kind == DIFFERENCE_GROUP_AHEAD);
    ck_assert_int_eq(verdict.outcome, _i ? OUTCOME_LOSS : OUTCOME_WHOLE);
}
END_TEST

START_TEST(unknown_offsets_may_hide_a_loss)
{
    begin_step(STEP_PROMOTION);
    verdict_add_difference(&verdict, (struct difference){.kind = _i ? DIFFERENCE_UNKNOWN_OFFSETS : DIFFERENCE_UNKNOWN});
    verdict_judge(&verdict);
    ck_assert_int_eq(verdict.outcome, _i ? OUTCOME_UNKNOWN : OUTCOME_WHOLE);
}
END_TEST

START_TEST(acls_differ_in_both_directions)
{
    struct acl acls[3] = {0};
    for (int i = 0; i < 3; i++) acls[i].operation = (int8_t)(ACL_READ + i);
    begin_step(STEP_PROMOTION);
    verdict.source_acls = acls;
    verdict.acls = acls + 1;
    verdict.acl_count = verdict.source_acl_count = 2;
    verdict_judge(&verdict);
    ck_assert(verdict.difference_count == 2 && verdict.outcome == OUTCOME_WHOLE);
    ck_assert(verdict.differences[0].acl == acls && !verdict.differences[0].is_only_here);
    ck_assert(verdict.differences[1].acl == acls + 2 && verdict.differences[1].is_only_here);
}
END_TEST

START_TEST(only_regular_pauses_are_a_rhythm)
{
    ck_assert_int_eq(verdict_rhythm_ms((int64_t[]){0, 5000, 10000, 10010, 15100}, 5), 5090);
    ck_assert_int_eq(verdict_rhythm_ms((int64_t[]){0, 5000, 10000}, 3), 0);
    ck_assert_int_eq(verdict_rhythm_ms((int64_t[]){0, 2000, 10000, 15000}, 4), 0);
    ck_assert_int_eq(verdict_rhythm_ms((int64_t[]){0, 100, 200, 300}, 4), 0);
    ck_assert_int_eq(verdict_rhythm_ms((int64_t[]){0, 70000, 140000, 210000}, 4), 0);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST_LOOP(each_step_puts_a_group_in_its_place, 0, COUNT_OF(OFFSET_CASES)),
                                 TEST_LOOP(offsets_that_are_ahead_go_to_the_newest_moment_that_the_logs_reach, 0, 3),
                                 TEST(a_topic_that_was_deleted_here_sets_the_groups_back),
                                 TEST_LOOP(an_exact_cut_stops_at_compaction, 0, 2),
                                 TEST_LOOP(an_exact_cut_empties_a_log_that_has_expired_beyond_it, 0, 2),
                                 TEST_LOOP(a_gap_is_a_loss_for_a_group_before_its_end, 0, 2),
                                 TEST_LOOP(a_gap_is_a_loss_for_keys_from_before_it, 0, 2),
                                 TEST_LOOP(a_source_that_has_shrunk_since_the_end_of_its_link_may_have_other_records, 0, 2),
                                 TEST_LOOP(a_setting_is_new_until_the_link_has_seen_it, 0, 3),
                                 TEST_LOOP(a_dry_run_foresees_a_gap, 0, 2),
                                 TEST(a_failover_counts_each_gap),
                                 TEST_LOOP(a_share_group_that_is_ahead_may_be_stale, 0, 2),
                                 TEST_LOOP(unknown_offsets_may_hide_a_loss, 0, 2),
                                 TEST(acls_differ_in_both_directions),
                                 TEST(only_regular_pauses_are_a_rhythm)};
    return check_main("verdict", tests, COUNT_OF(tests), open_arena, close_arena);
}
