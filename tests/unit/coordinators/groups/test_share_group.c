/* The coordinator of a share group: its members, and its ledger of partitions that have a state. After each test another coordinator loads
 * the log, and must know the same. consumer_fixture.h explains the masks. */
#include "tests/support/suite.h"
#include "tests/unit/coordinators/groups/consumer_fixture.h"

static struct fixture f;

static void setup(void)
{
    fixture_init(&f);
    world_init(&f.config);
    f.config.group_share_max_size = 6;
    set_topic(0, 3);
}

static void teardown(void)
{
    struct fixture successor;
    commit_all(&f);
    check_consumer_replay(&f);
    load_into(&successor, &f);
    if (group_is_of_kind(find_group(&f, "g"), GROUP_KIND_SHARE)) {
        const struct share_ledger *ledger = &share_of(find_group(&f, "g"))->ledger;
        const struct share_ledger *loaded = &share_of(find_group(&successor, "g"))->ledger;
        ck_assert_uint_eq(ledger->count, loaded->count);
        if (ledger->count > 0) ck_assert_mem_eq(ledger->items, loaded->items, ledger->count * sizeof *ledger->items);
    }
    fixture_deinit(&successor);
    fixture_deinit(&f);
}

/* ---- requests ---- */

/* `topics` 0: the subscription stays. */
static struct ask *share_beat(const char *member, int32_t epoch, uint32_t topics)
{
    struct ask *ask = new_ask(&f, GROUP_SHARE_HEARTBEAT, 1, "g");
    struct share_group_heartbeat_request *in = CODEC_NEW(&ask->request.arena, share_group_heartbeat_request, 1);
    *in = (struct share_group_heartbeat_request){T("g"), T(member), epoch, SLICE_NULL, NULL, -1};
    if (topics) in->subscribed_topic_names = names_of(&ask->request.arena, topics, &in->subscribed_topic_names_count);
    ask->request.client_id = T("client");
    ask->request.client_host = T("/127.0.0.1");
    ask->request.in.share_heartbeat = in;
    enum kafka_error error = group_check_share_heartbeat(&ask->request);
    ask->is_done = error != KAFKA_NONE;
    if (error)
        group_request_fail(&ask->request, error);
    else
        send(&f, ask);
    return ask;
}
#define BEAT_GETS(error, ...) ck_assert_int_eq(share_beat(__VA_ARGS__)->request.out.share_heartbeat.error_code, KAFKA_##error)

static int32_t epoch_of(const char *id)
{
    const struct consumer_member *member = map_get(&consumer_of(&f)->members, T(id));
    return member->holding.epoch;
}

/* Sends a heartbeat that is told the whole assignment. */
static uint32_t assigned_to(const char *member, uint32_t topics)
{
    const struct share_group_heartbeat_response *out = &share_beat(member, epoch_of(member), topics)->request.out.share_heartbeat;
    uint32_t mask = 0;
    ck_assert(out->error_code == KAFKA_NONE && out->assignment);
    for (int32_t i = 0; i < out->assignment->topic_partitions_count; i++) {
        const struct share_group_heartbeat_response_topic_partitions *topic = &out->assignment->topic_partitions[i];
        mask |= mask_of(topic_number(topic->topic_id), topic->partitions, topic->partitions_count);
    }
    return mask;
}

/* The partitions of the request's order that are to begin at `start`, or to be erased. */
static uint32_t ordered(const struct ask *ask, int64_t start)
{
    uint32_t mask = 0;
    ck_assert(ask->is_done);
    for (uint32_t i = 0; i < ask->request.order.count; i++) {
        const struct order_partition *part = &ask->request.order.partitions[i];
        if (part->start_offset == start) mask |= mask_of(topic_number(part->topic_id), &part->partition, 1);
    }
    return mask;
}

static enum kafka_error report(struct ask *with_order, uint32_t failed)
{
    struct share_order *order = &with_order->request.order;
    struct ask *ask = new_ask(&f, GROUP_SHARE_REPORT, 0, "g");
    ck_assert_uint_gt(order->count, 0);
    for (struct order_partition *part = order->partitions; part < order->partitions + order->count; part++)
        part->error = failed & mask_of(topic_number(part->topic_id), &part->partition, 1) ? KAFKA_COORDINATOR_NOT_AVAILABLE : KAFKA_NONE;
    ask->request.in.share_report = order;
    send(&f, ask);
    return ask->request.out.share_report;
}

static struct ask *set_offset_in(const char *topic, int32_t partition, int64_t offset)
{
    struct ask *ask = new_ask(&f, GROUP_SHARE_ALTER, 0, "g");
    struct alter_share_group_offsets_request *in = CODEC_NEW(&ask->request.arena, alter_share_group_offsets_request, 1);
    *in =
        (struct alter_share_group_offsets_request){T("g"), CODEC_NEW(&ask->request.arena, alter_share_group_offsets_request_topics, 1), 1};
    *in->topics = (struct alter_share_group_offsets_request_topics){
        T(topic), CODEC_NEW(&ask->request.arena, alter_share_group_offsets_request_partitions, 1), 1};
    *in->topics->partitions = (struct alter_share_group_offsets_request_partitions){partition, offset};
    ask->request.in.share_alter = in;
    send(&f, ask);
    return ask;
}

static struct ask *set_offset(int32_t partition, int64_t offset) { return set_offset_in("t0", partition, offset); }

static struct ask *erase_t0(void)
{
    static struct delete_share_group_offsets_request_topics topic;
    static const struct delete_share_group_offsets_request in = {.topics = &topic, .topics_count = 1};
    struct ask *ask = new_ask(&f, GROUP_SHARE_ERASE, 0, "g");
    topic.topic_name = T("t0");
    ask->request.in.share_erase = &in;
    send(&f, ask);
    return ask;
}

static void join_and_make_states(const char *member, uint32_t topics)
{
    ck_assert_int_eq(report(share_beat(member, 0, topics), 0), KAFKA_NONE);
}

/* ---- members ---- */

START_TEST(s_hang_every_partition_and_every_member_is_served)
{
    const char *const members[] = {"a", "b", "c", "d", "e", "f"};
    uint32_t all = 0, places = 0;
    join_and_make_states("a", T0);
    for (int i = 1; i < _i; i++) BEAT_GETS(NONE, members[i], 0, T0);
    for (int i = 0; i < _i; i++) {
        uint32_t own = assigned_to(members[i], T0);
        ck_assert_uint_ne(own, 0);
        all |= own;
        places += (uint32_t)__builtin_popcount(own);
    }
    ck_assert_uint_eq(all, 0x7);
    if (_i <= 3) ck_assert_uint_eq(places, 3);
}
END_TEST

START_TEST(a_member_that_is_silent_or_leaves_gives_up_its_partitions)
{
    join_and_make_states("a", T0);
    BEAT_GETS(NONE, "b", 0, T0);
    BEAT_GETS(NONE, "c", 0, T0);
    BEAT_GETS(NONE, "c", -1, 0);
    pass_ms(&f, 44000);
    ck_assert_uint_ne(assigned_to("a", T0), 0x7);
    pass_ms(&f, 1001);
    ck_assert_uint_eq(assigned_to("a", T0), 0x7);
    BEAT_GETS(UNKNOWN_MEMBER_ID, "b", 3, 0);
}
END_TEST

START_TEST(a_member_that_missed_an_answer_is_told_again)
{
    join_and_make_states("a", T0);
    int32_t before = epoch_of("a");
    ck_assert_uint_eq(assigned_to("a", T0), 0x7);
    fail_over(&f);
    ck_assert_ptr_nonnull(share_beat("a", before, 0)->request.out.share_heartbeat.assignment);
    ck_assert_ptr_null(share_beat("a", epoch_of("a"), 0)->request.out.share_heartbeat.assignment);
    BEAT_GETS(FENCED_MEMBER_EPOCH, "a", epoch_of("a") + 1, 0);
}
END_TEST

START_TEST(refused_heartbeats_leave_nothing_behind)
{
    BEAT_GETS(INVALID_REQUEST, "", 0, T0);
    BEAT_GETS(INVALID_REQUEST, "a", 0, 0);
    BEAT_GETS(INVALID_REQUEST, "a", -2, T0);
    BEAT_GETS(GROUP_ID_NOT_FOUND, "a", 1, T0);
    ck_assert_uint_eq(f.log_count, 0);
    f.config.group_share_max_size = 1;
    BEAT_GETS(NONE, "a", 0, T0);
    BEAT_GETS(GROUP_MAX_SIZE_REACHED, "b", 0, T0);
    ck_assert_int_eq(answer_of(beat(&f, (struct beater){.member = "c"}))->error_code, KAFKA_GROUP_ID_NOT_FOUND);
    ck_assert_uint_eq(map_count(&consumer_of(&f)->members), 1);
}
END_TEST

/* ---- the ledger ---- */

START_TEST(s_hang_ready_partitions_are_assigned_after_a_refused_append)
{
    ck_assert_int_eq(report(share_beat("a", 0, T0), 0), KAFKA_NONE);
    f.is_auto = false;
    (void)share_beat("a", epoch_of("a"), 0);
    refuse_one(&f, KAFKA_NOT_ENOUGH_REPLICAS);
    f.is_auto = true;
    ck_assert_uint_eq(assigned_to("a", T0), 0x7);
}
END_TEST

START_TEST(a_partition_is_assigned_when_it_has_a_state)
{
    struct ask *joined = share_beat("a", 0, T0);
    ck_assert_uint_eq(ordered(joined, -1), 0x7);
    ck_assert_int_lt(joined->request.out.share_heartbeat.heartbeat_interval_ms, 1000);
    ck_assert_uint_eq(share_beat("a", epoch_of("a"), 0)->request.order.count, 0);
    ck_assert_uint_eq(assigned_to("a", T0), 0);
    ck_assert_int_eq(report(joined, 0), KAFKA_NONE);
    ck_assert_uint_eq(assigned_to("a", T0), 0x7);
}
END_TEST

START_TEST(an_order_leaves_only_when_the_ledger_has_it)
{
    f.is_auto = false;
    struct ask *joined = share_beat("a", 0, T0);
    ck_assert(!joined->is_done);
    while (f.flight_count > 0) refuse_one(&f, KAFKA_NOT_ENOUGH_REPLICAS);
    ck_assert_uint_eq(ordered(joined, -1), 0);
    f.is_auto = true;
    ck_assert_uint_eq(ordered(share_beat("a", 0, T0), -1), 0x7);
}
END_TEST

START_TEST(an_order_without_a_report_is_given_again)
{
    struct ask *first = share_beat("a", 0, T0);
    if (_i)
        fail_over(&f);
    else
        pass_ms(&f, SHARE_ORDER_MS);
    struct ask *second = share_beat("b", 0, T0);
    ck_assert_uint_eq(ordered(second, -1), 0x7);
    /* The second order has a higher epoch, and would undo what members did after the first report. */
    ck_assert_int_gt(second->request.order.state_epoch, first->request.order.state_epoch);
    ck_assert_int_ne(report(first, 0), KAFKA_NONE);
    ck_assert_uint_eq(assigned_to("a", T0) | assigned_to("b", T0), 0);
    ck_assert_int_eq(report(second, 0), KAFKA_NONE);
    ck_assert_uint_eq(assigned_to("a", T0) | assigned_to("b", T0), 0x7);
}
END_TEST

START_TEST(s_start_of_a_new_topic_follows_the_setting_also_after_a_failure)
{
    set_topic(1, 1);
    ck_assert_int_eq(report(share_beat("a", 0, T0 | T1), 0x2), KAFKA_NONE);
    struct ask *again = share_beat("a", epoch_of("a"), 0);
    ck_assert_uint_eq(ordered(again, 0), 0);
    ck_assert_uint_eq(assigned_to("a", T0 | T1), 0x10000);
    ck_assert_int_eq(report(again, 0), KAFKA_NONE);
    ck_assert_uint_eq(assigned_to("a", T0 | T1), 0x10007);
}
END_TEST

/* The first order fills the ledger. Then its report is lost, or its topic is replaced. */
START_TEST(s_hang_a_full_ledger_has_room_for_the_next_order)
{
    const int32_t most = 100000;
    set_topic(0, most + 1);
    ck_assert_uint_eq(share_beat("a", 0, T0 | T1)->request.order.count, (size_t)most);
    pass_ms(&f, SHARE_ORDER_MS);
    if (_i) {
        set_topic(0, 0);
        set_topic(1, most);
    }
    ck_assert_uint_eq(share_beat("a", epoch_of("a"), 0)->request.order.count, (size_t)most);
}
END_TEST

START_TEST(s_start_of_an_added_partition_is_0)
{
    join_and_make_states("a", T0);
    set_topic(0, 5);
    struct ask *grown = share_beat("a", epoch_of("a"), 0);
    ck_assert_uint_eq(ordered(grown, 0), 0x18);
    ck_assert_uint_eq(assigned_to("a", T0), 0x7);
    ck_assert_int_eq(report(grown, 0x8), KAFKA_NONE);
    struct ask *again = share_beat("a", epoch_of("a"), 0);
    ck_assert_uint_eq(ordered(again, 0), 0x8);
    ck_assert_int_eq(report(again, 0), KAFKA_NONE);
    ck_assert_uint_eq(assigned_to("a", T0), 0x1f);
}
END_TEST

START_TEST(s_reset_needs_an_empty_group_and_has_a_new_epoch)
{
    join_and_make_states("a", T0);
    ck_assert_int_eq(set_offset(1, 40)->request.out.share_alter.error_code, KAFKA_NON_EMPTY_GROUP);
    BEAT_GETS(NONE, "a", -1, 0);
    ck_assert_uint_eq(set_offset(3, 40)->request.order.count + set_offset(1, -2)->request.order.count, 0);
    struct ask *first = set_offset(1, 40);
    ck_assert_uint_eq(ordered(first, 40), 0x2);
    ck_assert_int_eq(set_offset(1, 50)->request.out.share_alter.error_code, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    ck_assert_int_eq(report(first, 0), KAFKA_NONE);
    struct ask *second = set_offset(1, 50);
    ck_assert_int_gt(second->request.order.state_epoch, first->request.order.state_epoch);
    ck_assert_int_eq(report(second, 0), KAFKA_NONE);
    ck_assert_uint_eq(share_beat("a", 0, T0)->request.order.count, 0);
}
END_TEST

START_TEST(an_offset_that_was_set_first_is_kept)
{
    ck_assert_int_eq(report(set_offset(1, 40), 0), KAFKA_NONE);
    ck_assert_uint_eq(ordered(share_beat("a", 0, T0), -1), 0x5);
}
END_TEST

START_TEST(s_hang_the_state_of_another_topic_does_not_count)
{
    set_topic(0, 2);
    set_topic(1, 2);
    ck_assert_int_eq(report(set_offset_in("t0", 0, 40), 0), KAFKA_NONE);
    ck_assert_int_eq(report(set_offset_in("t1", 1, 40), 0), KAFKA_NONE);
    struct ask *joined = share_beat("a", 0, T0);
    ck_assert_uint_eq(ordered(joined, 0) | ordered(joined, -1), 0x2);
    ck_assert_uint_eq(assigned_to("a", T0), 0x1);
}
END_TEST

START_TEST(a_topic_whose_erasure_was_broken_off_is_made_anew)
{
    join_and_make_states("a", T0);
    ck_assert_int_eq(erase_t0()->request.out.share_erase.error_code, KAFKA_NON_EMPTY_GROUP);
    BEAT_GETS(NONE, "a", -1, 0);
    struct ask *erasure = erase_t0();
    ck_assert(erasure->request.order.is_erasing && ordered(erasure, -1) == 0x7);
    ck_assert_int_eq(report(erasure, 0x4), KAFKA_NONE);
    struct ask *joined = share_beat("a", 0, T0);
    ck_assert(ordered(joined, -1) == 0x7 && joined->request.order.state_epoch > erasure->request.order.state_epoch);
    ck_assert_uint_eq(assigned_to("a", T0), 0);
}
END_TEST

START_TEST(g_delete_offsets_are_shown_until_their_deletion_is_committed)
{
    struct describe_share_group_offsets_request_groups shown = {.group_id = T("g")};
    join_and_make_states("a", T0);
    BEAT_GETS(NONE, "a", -1, 0);
    f.is_auto = false;
    struct arena *arena = &erase_t0()->request.arena;
    group_shard_share_topics(&f.shard, arena, &shown);
    ck_assert_int_eq(shown.topics_count, 1);
    commit_all(&f);
    group_shard_share_topics(&f.shard, arena, &shown);
    ck_assert_int_eq(shown.topics_count, 0);
}
END_TEST

START_TEST(a_group_goes_after_all_states_that_it_may_have)
{
    BEAT_GETS(NONE, "a", 0, T0);
    BEAT_GETS(NONE, "a", -1, 0);
    fail_over(&f);
    for (uint32_t failed = 2; failed-- > 0;) {
        struct ask *deletion = delete_group(&f, "g");
        ck_assert(deletion->request.order.is_erasing && ordered(deletion, -1) == 0x7);
        ck_assert_int_eq(report(deletion, failed), KAFKA_NONE);
    }
    ck_assert_uint_eq(delete_group(&f, "g")->request.order.count, 0);
    ck_assert_ptr_null(find_group(&f, "g"));
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(s_hang_every_partition_and_every_member_is_served, 1, 7),
        TEST(a_member_that_is_silent_or_leaves_gives_up_its_partitions),
        TEST(a_member_that_missed_an_answer_is_told_again),
        TEST(refused_heartbeats_leave_nothing_behind),
        TEST(s_hang_ready_partitions_are_assigned_after_a_refused_append),
        TEST(a_partition_is_assigned_when_it_has_a_state),
        TEST(an_order_leaves_only_when_the_ledger_has_it),
        TEST_LOOP(an_order_without_a_report_is_given_again, 0, 2),
        TEST(s_start_of_a_new_topic_follows_the_setting_also_after_a_failure),
        TEST_LOOP(s_hang_a_full_ledger_has_room_for_the_next_order, 0, 2),
        TEST(s_start_of_an_added_partition_is_0),
        TEST(s_reset_needs_an_empty_group_and_has_a_new_epoch),
        TEST(an_offset_that_was_set_first_is_kept),
        TEST(s_hang_the_state_of_another_topic_does_not_count),
        TEST(a_topic_whose_erasure_was_broken_off_is_made_anew),
        TEST(g_delete_offsets_are_shown_until_their_deletion_is_committed),
        TEST(a_group_goes_after_all_states_that_it_may_have),
    };
    return check_main("share_group", tests, COUNT_OF(tests), setup, teardown);
}
