/* Offsets that a link copies, beside those that consumers commit (X-ORIGIN, proto/offset_origin.h). */
#include "proto/offset_origin.h"
#include "tests/support/suite.h"
#include "tests/unit/coordinators/groups/group_fixture.h"

static struct fixture f;

static bool find_no_topic(const struct group_cluster *, struct slice, struct known_topic *) { return false; }

static bool is_not_promoted(const struct group_cluster *, struct slice name) { return !slice_equal_str(name, "promoted"); }

static void setup(void)
{
    static const struct group_cluster cluster = {.topic_by_name = find_no_topic, .is_linked = is_not_promoted};
    fixture_init(&f);
    f.config.cluster = &cluster;
}

static void teardown(void) { fixture_deinit(&f); }

static struct ask *offer(enum offset_origin origin, int64_t offset)
{
    return commit(&f, (struct committer){.origin = (int8_t)origin, .offset = offset});
}

static void check_stored(int64_t offset, bool is_copied)
{
    struct committed_offset stored;
    ck_assert(group_offsets_find(group_offsets_topic(&find_group(&f, "g")->offsets, T("t")), 0, &stored));
    ck_assert_int_eq(stored.offset, offset);
    ck_assert_int_eq(stored.is_copied, is_copied);
}

START_TEST(a_link_lowers_only_what_it_has_copied)
{
    static const struct {
        enum offset_origin origin;
        int32_t offset, stored;
        bool is_copied;
    } steps[] = {
        {OFFSET_FROM_LINK, 100, 100, true},  {OFFSET_FROM_LINK, 50, 50, true},    {OFFSET_FROM_CONSUMER, 70, 70, false},
        {OFFSET_FROM_LINK, 69, 70, false},   {OFFSET_FROM_LINK, 70, 70, false},   {OFFSET_FROM_LINK, 71, 71, true},
        {OFFSET_FROM_CONSUMER, 9, 9, false}, {OFFSET_FOR_LINK, 5, 5, true},       {OFFSET_FROM_LINK, 4, 4, true},
        {OFFSET_FROM_CONSUMER, 9, 9, false}, {OFFSET_FROM_OLD_LINK, 8, 9, false}, {OFFSET_FROM_OLD_LINK, 9, 9, true},
    };
    for (size_t i = 0; i < COUNT_OF(steps); i++) {
        ck_assert_int_eq(commit_error(offer(steps[i].origin, steps[i].offset)), KAFKA_NONE);
        check_stored(steps[i].stored, steps[i].is_copied);
        check_replay(&f);
    }
}
END_TEST

START_TEST(a_commit_that_is_under_way_is_not_lowered)
{
    (void)offer(OFFSET_FROM_LINK, 10);
    f.is_auto = false;
    (void)offer(OFFSET_FROM_CONSUMER, 70);
    (void)offer(OFFSET_FROM_LINK, _i ? 71 : 70);
    commit_all(&f);
    check_stored(_i ? 71 : 70, _i);
}
END_TEST

START_TEST(a_staged_offset_is_not_overtaken_by_a_lower_one)
{
    (void)offer(OFFSET_FROM_LINK, 10);
    ck_assert_int_eq(commit_error(commit(&f, (struct committer){.version = 4, .producer_id = 1, .offset = 70})), KAFKA_NONE);
    ck_assert_int_eq(commit_error(offer(OFFSET_FROM_LINK, _i ? 71 : 70)), KAFKA_NONE);
    step(&f, (struct group_event){.type = GROUP_EVENT_MARKER, .producer_id = 1});
    check_stored(_i ? 71 : 70, _i);
}
END_TEST

START_TEST(an_offset_of_a_deleted_topic_holds_nothing_back)
{
    (void)commit(&f, (struct committer){.offset = 70, .topic_id = {{1}}});
    (void)commit(&f, (struct committer){.origin = OFFSET_FROM_LINK, .offset = 5, .topic_id = {{2}}});
    check_stored(5, true);
}
END_TEST

START_TEST(a_link_that_has_ended_writes_nothing)
{
    ck_assert_int_eq(commit_error(commit(&f, (struct committer){.origin = OFFSET_FROM_LINK, .topic = "promoted", .offset = 5})),
                     KAFKA_NONE);
    ck_assert_ptr_null(find_group(&f, "g"));
    (void)commit(&f, (struct committer){.origin = OFFSET_FOR_LINK, .topic = "promoted", .offset = 5});
    ck_assert_int_eq(fetched(&f, "promoted", 0), 5);
}
END_TEST

START_TEST(members_keep_a_link_only_from_their_topics)
{
    static const uint8_t subscription[] = {0, 0, 0, 0, 0, 1, 0, 1, 't', 255, 255, 255, 255};
    struct ask *member = prepare_join(&f, (struct joiner){.type = _i ? "connect" : NULL});
    member->protocols[0].metadata = slice_make(subscription, sizeof subscription);
    send(&f, member);
    pass_ms(&f, f.config.group_initial_rebalance_delay_ms);
    ck_assert_int_eq(commit_error(offer(OFFSET_FROM_LINK, 5)), KAFKA_GROUP_SUBSCRIBED_TO_TOPIC);
    ck_assert_int_eq(commit_error(offer(OFFSET_FOR_LINK, 5)), KAFKA_UNKNOWN_MEMBER_ID);
    ck_assert_int_eq(fetched(&f, "t", 0), -1);
    const struct ask *other = commit(&f, (struct committer){.origin = OFFSET_FROM_LINK, .topic = "other", .offset = 5});
    ck_assert_int_eq(commit_error(other), _i ? KAFKA_GROUP_SUBSCRIBED_TO_TOPIC : KAFKA_NONE);
    ck_assert_int_eq(fetched(&f, "other", 0), _i ? -1 : 5);
}
END_TEST

START_TEST(a_snapshot_keeps_the_origin)
{
    (void)offer(OFFSET_FROM_LINK, 10);
    step(&f, (struct group_event){.type = GROUP_EVENT_SNAPSHOT});
    ck_assert_uint_eq(f.log_count, 2);
    check_replay(&f);
}
END_TEST

START_TEST(a_fetch_has_the_origin_only_if_it_asks)
{
    (void)offer(OFFSET_FROM_LINK, 10);
    struct ask *ask = new_ask(&f, GROUP_OFFSET_FETCH, 9, "g");
    ask->fetch = (struct offset_fetch_request_groups){.group_id = T("g"), .member_id = SLICE_NULL, .member_epoch = -1, .topics_count = -1};
    ask->request.in.fetch = &ask->fetch;
    ask->request.wants_origin = _i;
    send(&f, ask);
    ck_assert_int_eq(ask->request.out.fetch.topics[0].partitions[0].skiff_is_copied, _i);
}
END_TEST

START_TEST(g_exp_a_copied_offset_outlives_the_members_of_a_drill)
{
    const int64_t day_ms = 86400000;
    const char *member = stable_alone(&f, (struct joiner){.version = 3});
    commit(&f, (struct committer){.member = member, .is_member = true, .generation = 1, .offset = 1});
    leave(&f, member, NULL);
    pass_ms(&f, 6 * day_ms);
    ck_assert_int_eq(commit_error(offer(OFFSET_FROM_LINK, 2)), KAFKA_NONE);
    pass_ms(&f, 6 * day_ms);
    ck_assert_int_eq(fetched(&f, "t", 0), 2);
    pass_ms(&f, 2 * day_ms);
    ck_assert_ptr_null(find_group(&f, "g"));
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_link_lowers_only_what_it_has_copied),
        TEST_LOOP(a_commit_that_is_under_way_is_not_lowered, 0, 2),
        TEST_LOOP(a_staged_offset_is_not_overtaken_by_a_lower_one, 0, 2),
        TEST(an_offset_of_a_deleted_topic_holds_nothing_back),
        TEST(a_link_that_has_ended_writes_nothing),
        TEST_LOOP(members_keep_a_link_only_from_their_topics, 0, 2),
        TEST(g_exp_a_copied_offset_outlives_the_members_of_a_drill),
        TEST(a_snapshot_keeps_the_origin),
        TEST_LOOP(a_fetch_has_the_origin_only_if_it_asks, 0, 2),
    };
    return check_main("group_origin", tests, COUNT_OF(tests), setup, teardown);
}
