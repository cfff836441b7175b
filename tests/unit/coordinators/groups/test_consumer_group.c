/* Groups of the consumer protocol, scenario by scenario. After each one another coordinator loads the log, and must know the same. */
#include "tests/support/suite.h"
#include "tests/unit/coordinators/groups/consumer_fixture.h"

static struct fixture f;

#define BEAT(id, ...)       beat(&f, (struct beater){.member = (id), .epoch = __VA_ARGS__})
#define REFUSED(ask, error) ck_assert_int_eq(answer_of(ask)->error_code, error)
#define GETS(call, epoch, mask)                                                                                                            \
    do {                                                                                                                                   \
        const struct ask *got = (call);                                                                                                    \
        ck_assert_int_eq(answer_of(got)->error_code, KAFKA_NONE);                                                                          \
        ck_assert_int_eq(answer_of(got)->member_epoch, epoch);                                                                             \
        ck_assert_uint_eq(told(got), mask);                                                                                                \
    } while (0)

/* With the range assignor the targets are easy to tell: t0 has four partitions, and the first member by id gets the first ones. */
static void setup(void)
{
    fixture_init(&f);
    world_init(&f.config);
    f.config.assignor_count = assignor_list(T("range,uniform"), f.config.assignors);
    set_topic(0, 4);
}

static void teardown(void)
{
    commit_all(&f);
    check_consumer_replay(&f);
    fixture_deinit(&f);
}

static const char *listed(void)
{
    static char text[64];
    struct list_groups_response_groups entry;
    if (!find_group(&f, "g")) return "none";
    group_list_entry(find_group(&f, "g"), &entry);
    (void)snprintf(text, sizeof text, "%.*s %.*s", SLICE_ARG(entry.group_type), SLICE_ARG(entry.group_state));
    return text;
}

static int16_t commit_as(const char *member, int32_t epoch, int32_t partition)
{
    return commit_error(commit(
        &f,
        (struct committer){.member = member, .is_member = true, .generation = epoch, .topic = "t0", .partition = partition, .offset = 7}));
}

static const struct offset_fetch_response_groups *fetch_as(const char *member, int32_t epoch)
{
    struct ask *ask = new_ask(&f, GROUP_OFFSET_FETCH, 9, "g");
    ask->fetch = (struct offset_fetch_request_groups){.member_id = T(member), .member_epoch = epoch, .topics_count = -1};
    ask->request.in.fetch = &ask->fetch;
    send(&f, ask);
    return &ask->request.out.fetch;
}

/* "a" is in epoch 2 and was told to give up 0xc, for which "b" waits in epoch 3. */
static void begin_handover(void)
{
    GETS(BEAT("a", 0), 2, 0xf);
    GETS(BEAT("b", 0), 3, 0);
    GETS(BEAT("a", 2), 2, 0x3);
}

static void share_by_two(void)
{
    begin_handover();
    GETS(BEAT("a", 2, OWNS(0x3)), 3, NOT_TOLD);
    GETS(BEAT("b", 3), 3, 0xc);
}

/* ---- reconciliation ---- */

START_TEST(a_partition_moves_after_its_owner_gave_it_up)
{
    begin_handover();
    ck_assert_str_eq(listed(), "consumer Reconciling");
    GETS(BEAT("a", 2, OWNS(0x7)), 2, NOT_TOLD);
    fail_over(&f);
    GETS(BEAT("b", 3, .is_full = true), 3, 0);
    GETS(BEAT("a", 2, OWNS(0x3)), 3, NOT_TOLD);
    GETS(BEAT("b", 3), 3, 0xc);
    ck_assert_str_eq(listed(), "consumer Stable");
    size_t records = f.log_count;
    GETS(BEAT("b", 3, .is_full = true, .owned = 0xc), 3, 0xc);
    GETS(BEAT("b", 3), 3, NOT_TOLD);
    ck_assert_uint_eq(f.log_count, records);
}
END_TEST

START_TEST(a_late_double_releases_nothing)
{
    share_by_two();
    GETS(BEAT("b", -1), -1, NOT_TOLD);
    GETS(BEAT("a", 3, OWNS(0x3)), 4, 0xf);
    GETS(BEAT("c", 0), 5, 0);
    GETS(BEAT("a", 3, OWNS(0x3)), 4, 0xf);
    GETS(BEAT("a", 3), 4, 0xf);
    GETS(BEAT("c", 5), 5, NOT_TOLD);
}
END_TEST

START_TEST(an_assignment_is_told_again_until_the_member_reports_it)
{
    GETS(BEAT("b", 0, .assignor = "uniform"), 2, 0xf);
    GETS(BEAT("b", 2), 2, NOT_TOLD);
    GETS(BEAT("a", 0), 3, 0);
    GETS(BEAT("b", 2), 2, 0x3);
    pass_ms(&f, 5000);
    GETS(BEAT("b", 2), 2, 0x3);
    GETS(BEAT("b", 2, OWNS(0x3)), 3, NOT_TOLD);
    pass_ms(&f, 5000);
    GETS(BEAT("b", 3), 3, NOT_TOLD);
}
END_TEST

START_TEST(bad_requests_leave_nothing_behind)
{
    REFUSED(BEAT("", 0), KAFKA_INVALID_REQUEST);
    REFUSED(BEAT("a", 0, OWNS(1)), KAFKA_INVALID_REQUEST);
    REFUSED(BEAT("a", -2), KAFKA_INVALID_REQUEST);
    REFUSED(BEAT("a", -3), KAFKA_INVALID_REQUEST);
    REFUSED(BEAT("a", 0, .assignor = "sticky"), KAFKA_UNSUPPORTED_ASSIGNOR);
    REFUSED(BEAT("a", 0, .regex = "["), KAFKA_INVALID_REGULAR_EXPRESSION);
    REFUSED(BEAT("a", 1), KAFKA_GROUP_ID_NOT_FOUND);
    struct consumer_group_heartbeat_request *in = NULL;
    struct ask *huge = prepare_beat(&f, (struct beater){.member = "a"}, &in);
    in->subscribed_topic_names = arena_calloc(&huge->request.arena, 5000, sizeof(struct slice));
    in->subscribed_topic_names_count = 5000;
    for (int i = 0; i < 5000; i++) in->subscribed_topic_names[i] = arena_printf(&huge->request.arena, "%0200d", i);
    send(&f, huge);
    REFUSED(huge, KAFKA_INVALID_REQUEST);
    ck_assert_uint_eq(group_shard_bytes(&f.shard), 0);
    share_by_two();
    REFUSED(BEAT("c", 3), KAFKA_UNKNOWN_MEMBER_ID);
    REFUSED(BEAT("a", 4), KAFKA_FENCED_MEMBER_EPOCH);
    REFUSED(BEAT("a", 1), KAFKA_FENCED_MEMBER_EPOCH);
    REFUSED(BEAT("a", 2, OWNS(0xf)), KAFKA_FENCED_MEMBER_EPOCH);
    f.pool.size = 2 * f.pool.used;
    REFUSED(BEAT("c", 0), KAFKA_COORDINATOR_NOT_AVAILABLE);
    f.config.group_consumer_max_size = 2;
    REFUSED(BEAT("c", 0), KAFKA_GROUP_MAX_SIZE_REACHED);
    GETS(BEAT("a", 0), 3, 0x3);
}
END_TEST

START_TEST(members_that_are_silent_or_do_not_revoke_are_removed)
{
    begin_handover();
    fail_over(&f);
    pass_ms(&f, 29999);
    GETS(BEAT("a", 2, OWNS(0xf)), 2, 0x3);
    pass_ms(&f, 1);
    REFUSED(BEAT("a", 2), KAFKA_UNKNOWN_MEMBER_ID);
    GETS(BEAT("b", 3), 4, 0xf);
    pass_ms(&f, 44999);
    REFUSED(BEAT("b", 4, .is_unsure = true), KAFKA_NOT_COORDINATOR);
    pass_ms(&f, 44999);
    ck_assert_str_eq(listed(), "consumer Stable");
    pass_ms(&f, 1);
    ck_assert_str_eq(listed(), "consumer Empty");
}
END_TEST

START_TEST(a_static_member_keeps_its_partitions_over_a_restart)
{
    GETS(BEAT("a", 0, .instance = "one"), 2, 0xf);
    GETS(BEAT("a", 0, .instance = "one"), 2, 0xf);
    REFUSED(BEAT("b", 0, .instance = "one"), KAFKA_UNRELEASED_INSTANCE_ID);
    GETS(BEAT("a", -2, .instance = "one"), -2, NOT_TOLD);
    fail_over(&f);
    GETS(BEAT("b", 0, .instance = "one"), 2, 0xf);
    REFUSED(BEAT("a", 2, .instance = "one"), KAFKA_FENCED_INSTANCE_ID);
    ck_assert_int_eq(leave_error(leave(&f, "", "one")), KAFKA_NONE);
    ck_assert_str_eq(listed(), "consumer Empty");
}
END_TEST

START_TEST(changes_within_the_interval_share_one_assignment)
{
    world.settings[CONSUMER_ASSIGNMENT_INTERVAL_MS] = 1000;
    GETS(BEAT("a", 0), 2, 0xf);
    GETS(BEAT("b", 0), 2, 0);
    GETS(BEAT("a", 2, .topics = T1), 2, 0);
    GETS(BEAT("a", 2, OWNS(0)), 2, NOT_TOLD);
    ck_assert_str_eq(listed(), "consumer Assigning");
    pass_ms(&f, 1000);
    GETS(BEAT("b", 2), 4, 0xf);
}
END_TEST

START_TEST(members_get_the_partitions_of_their_racks)
{
    GETS(BEAT("a", 0, .rack = "b", .assignor = "uniform"), 2, 0xf);
    GETS(BEAT("b", 0, .rack = "a"), 3, 0);
    GETS(BEAT("a", 2), 2, 0xa);
}
END_TEST

/* ---- topics ---- */

START_TEST(topics_come_grow_and_go)
{
    GETS(_i ? BEAT("a", 0, .regex = "t[01]") : BEAT("a", 0, .topics = T0 | T1), 2, 0xf);
    set_topic(2, 1);
    fail_over(&f);
    GETS(BEAT("a", 2), 2, 0xf);
    set_topic(1, 1);
    GETS(BEAT("a", 2), 3, 0x1000f);
    set_topic(1, 2);
    fail_over(&f);
    GETS(BEAT("a", 3), 4, 0x3000f);
    set_topic(0, 0);
    GETS(BEAT("a", 4), 4, 0x30000);
    GETS(BEAT("a", 4, OWNS(0x30000)), 5, NOT_TOLD);
    BEAT("a", -1);
    ck_assert_uint_eq(map_count(&consumer_of(&f)->logged), 2);
}
END_TEST

START_TEST(a_long_scan_takes_many_steps)
{
    for (uint32_t t = 2; t < 5000; t++) set_wide_topic(t, 1, 200);
    GETS(BEAT("a", 0, .regex = "t0|.*x"), 1, 0);
    GETS(BEAT("wide", 0, .regex = ".*"), 1, 0);
    pass_ms(&f, 10);
    GETS(BEAT("a", 1), 1, NOT_TOLD);
    pass_ms(&f, 2000);
    GETS(BEAT("a", 1), 2, 0xf);
    REFUSED(BEAT("wide", 1), KAFKA_INVALID_REGULAR_EXPRESSION);
    BEAT("gone", 0, .regex = ".*y");
    BEAT("gone", -1);
    ck_assert_ptr_null(f.shard.scans.running);
}
END_TEST

static struct ask *join_with_names(const char *member, int32_t count)
{
    struct consumer_group_heartbeat_request *in = NULL;
    struct ask *ask = prepare_beat(&f, (struct beater){.member = member}, &in);
    in->subscribed_topic_names = arena_calloc(&ask->request.arena, (size_t)count, sizeof(struct slice));
    in->subscribed_topic_names_count = count;
    for (int32_t i = 0; i < count; i++) in->subscribed_topic_names[i] = arena_printf(&ask->request.arena, "%d", i);
    send(&f, ask);
    return ask;
}

START_TEST(members_times_topics_is_bounded_when_the_topics_come_last)
{
    char id[16];
    for (int i = 0; i < 500; i++) {
        (void)snprintf(id, sizeof id, "%d", i);
        BEAT(id, 0);
    }
    REFUSED(join_with_names("0", 16000), KAFKA_GROUP_MAX_SIZE_REACHED);
    ck_assert_int_eq(answer_of(join_with_names("0", 15999))->error_code, KAFKA_NONE);
    set_topic(1, 1);
    REFUSED(BEAT("1", 0, .regex = "t."), KAFKA_INVALID_REGULAR_EXPRESSION);
}
END_TEST

START_TEST(a_group_with_many_topics_pauses_between_assignments)
{
    ck_assert_int_eq(answer_of(join_with_names("a", 20000))->error_code, KAFKA_NONE);
    GETS(BEAT("b", 0), 2, 0);
    pass_ms(&f, 39);
    GETS(BEAT("b", 2), 2, NOT_TOLD);
    pass_ms(&f, 1);
    GETS(BEAT("b", 2), 3, 0xf);
}
END_TEST

START_TEST(a_costly_name_uses_up_later_periods)
{
    for (uint32_t t = 2; t < 4; t++) set_wide_topic(t, 1, 200);
    GETS(BEAT("a", 0, .regex = "t0|(.*.*.*.*){1000}x"), 1, 0);
    pass_ms(&f, 40);
    GETS(BEAT("a", 1), 1, NOT_TOLD);
    pass_ms(&f, 200);
    GETS(BEAT("a", 1), 2, 0xf);
}
END_TEST

/* ---- the log ---- */

START_TEST(a_refused_batch_is_taken_back_with_all_behind_it)
{
    begin_handover();
    f.is_auto = false;
    struct ask *left = BEAT("a", -1), *heir = BEAT("b", 3);
    ck_assert(!left->is_done && !heir->is_done);
    ck_assert_uint_eq(f.flight_count, 1);
    refuse_one(&f, KAFKA_NOT_ENOUGH_REPLICAS);
    REFUSED(left, KAFKA_COORDINATOR_NOT_AVAILABLE);
    REFUSED(heir, KAFKA_COORDINATOR_NOT_AVAILABLE);
    ck_assert_uint_eq(told(heir), NOT_TOLD);
    GETS(BEAT("b", 3, .is_full = true), 3, 0);
}
END_TEST

START_TEST(a_batch_in_doubt_stops_the_group_until_it_is_committed)
{
    begin_handover();
    f.is_auto = false;
    struct ask *ack = BEAT("a", 2, OWNS(0x3));
    pass_ms(&f, 5000);
    REFUSED(ack, KAFKA_COORDINATOR_NOT_AVAILABLE);
    REFUSED(BEAT("b", 3), KAFKA_COORDINATOR_NOT_AVAILABLE);
    commit_all(&f);
    GETS(BEAT("a", 2, .is_full = true, .owned = 0x3), 3, 0x3);
}
END_TEST

static size_t commit_small_batches(void)
{
    size_t count = 0;
    for (; f.flight_count > 0; count++) {
        ck_assert_uint_le(f.flight[0]->bytes, 300 << 10);
        commit_one(&f);
    }
    return count;
}

/* The next heartbeat of a member that has taken what the last one told. */
static struct ask *beat_after(struct ask *last)
{
    struct consumer_group_heartbeat_request *in = NULL;
    const struct consumer_group_heartbeat_response *from = answer_of(last);
    ASSERT(from->error_code == KAFKA_NONE);
    struct ask *ask =
        prepare_beat(&f, (struct beater){.member = text_of(last, from->member_id), .epoch = from->member_epoch, .is_full = true}, &in);
    in->topic_partitions_count = from->assignment->topic_partitions_count;
    if (in->topic_partitions_count) {
        in->topic_partitions->partitions = from->assignment->topic_partitions->partitions;
        in->topic_partitions->partitions_count = from->assignment->topic_partitions->partitions_count;
    }
    send(&f, ask);
    return ask;
}

START_TEST(a_thousand_members_settle_in_three_heartbeats)
{
    static struct ask *members[1000];
    char id[256];
    set_topic(0, 5000);
    f.is_auto = false;
    for (int i = 0; i < 1000; i++) {
        (void)snprintf(id, sizeof id, "%0200d", i);
        members[i] = BEAT(id, 0, .assignor = "uniform");
    }
    ck_assert_uint_lt(commit_small_batches(), 20);
    pass_ms(&f, 5000);
    (void)beat_after(members[999]);
    commit_one(&f);
    fail_over(&f); /* between two batches of targets */
    ck_assert_str_eq(listed(), "consumer Assigning");
    for (int round = 0; round < 3; round++) {
        for (int i = 999; i >= 0; i--) members[i] = beat_after(members[i]);
        commit_small_batches();
    }
    ck_assert_str_eq(listed(), "consumer Stable");
    MAP_FOR_EACH (&consumer_of(&f)->members, const struct consumer_member, member) ck_assert_uint_eq(member->holding.assigned.count, 5);
    ck_assert_uint_lt(f.log_count, 7000);
    ck_assert_uint_lt(group_shard_bytes(&f.shard), 3 << 20);
    size_t start = f.log_count;
    step(&f, (struct group_event){.type = GROUP_EVENT_SNAPSHOT});
    BEAT(id, -1);
    commit_small_batches();
    ck_assert_int_eq(f.shard.snapshot.state, GROUP_SNAPSHOT_DONE);
    clean_log(&f, start);
}
END_TEST

/* ---- offsets ---- */

START_TEST(commits_and_fetches_go_by_member_epoch)
{
    share_by_two();
    ck_assert_int_eq(commit_as("a", 3, 0), KAFKA_NONE);
    ck_assert_int_eq(commit_as("a", 4, 0), KAFKA_STALE_MEMBER_EPOCH);
    ck_assert_int_eq(commit_as("a", 2, 3), KAFKA_STALE_MEMBER_EPOCH);
    ck_assert_int_eq(commit_as("", -1, 0), KAFKA_UNKNOWN_MEMBER_ID);
    ck_assert_int_eq(commit_error(commit(&f, (struct committer){.version = 8, .member = "a"})), KAFKA_UNSUPPORTED_VERSION);
    ck_assert_int_eq(commit_error(commit(&f, (struct committer){.version = 3, .member = "a", .producer_id = 1})), KAFKA_ILLEGAL_GENERATION);
    BEAT("b", -1);
    GETS(BEAT("a", 3), 4, 0xf);
    fail_over(&f);
    ck_assert_int_eq(commit_as("a", 2, 0), KAFKA_NONE);
    ck_assert_int_eq(commit_as("a", 2, 3), KAFKA_STALE_MEMBER_EPOCH); /* "b" has had it since */
    ck_assert_int_eq(fetch_as("a", 3)->error_code, KAFKA_STALE_MEMBER_EPOCH);
    ck_assert_int_eq(fetch_as("b", 3)->error_code, KAFKA_UNKNOWN_MEMBER_ID);
    ck_assert_int_eq(fetch_as("a", 4)->topics_count, 1);
    ck_assert_int_eq(fetch_as(NULL, -1)->topics_count, 1);
}
END_TEST

START_TEST(only_an_empty_group_is_deleted)
{
    BEAT("a", 0, .regex = "t.");
    commit_as("a", 2, 0);
    ck_assert_int_eq(delete_group(&f, "g")->request.out.deleted, KAFKA_NON_EMPTY_GROUP);
    ck_assert_int_eq(delete_offset(&f, "g", "t0", 0)->request.out.offset_delete.topics->partitions->error_code,
                     KAFKA_GROUP_SUBSCRIBED_TO_TOPIC);
    f.is_auto = false;
    BEAT("a", -1);
    struct ask *deleted = delete_group(&f, "g");
    commit_one(&f);
    struct ask *next = BEAT("b", 0);
    commit_one(&f);
    ck_assert(deleted->is_done && deleted->request.out.deleted == KAFKA_NONE);
    clean_log(&f, 0);
    ck_assert_uint_eq(f.log_count, 0);
    commit_all(&f);
    GETS(next, 2, 0xf);
}
END_TEST

START_TEST(offsets_expire_when_the_group_has_been_empty_for_long)
{
    const int64_t day_ms = 86400000;
    world.settings[CONSUMER_SESSION_TIMEOUT_MS] = (int32_t)(10 * day_ms);
    BEAT("a", 0);
    commit_as("a", 2, 0);
    commit(&f, (struct committer){.member = "a", .is_member = true, .generation = 2, .topic = "other"});
    pass_ms(&f, 12 * day_ms);
    fail_over(&f);
    pass_ms(&f, 4 * day_ms);
    ck_assert_uint_eq(f.shard.offset_count, 1);
    pass_ms(&f, 2 * day_ms);
    ck_assert_str_eq(listed(), "none");
}
END_TEST

/* ---- migration ---- */

#define CLASSIC(id) ((struct joiner){.version = 3, .member = (id)})

/* A classic group of one member in generation 1, which said that it has `owned`, and was assigned `assigned`. */
static const char *classic_alone(uint32_t owned, uint32_t assigned)
{
    struct ask *joined = join_owning(&f, CLASSIC(""), owned);
    pass_ms(&f, 3000);
    ck_assert_uint_eq(synced(sync_after(&f, joined, &assigned)), assigned);
    return member_of(joined);
}

START_TEST(a_group_goes_up_and_down_with_its_offsets)
{
    const char *old = classic_alone(0, 0xf);
    commit_as(old, 1, 0);
    GETS(BEAT("new", 0), 2, 0);
    fail_over(&f);
    ck_assert_int_eq(heartbeat(&f, old, 1, NULL), KAFKA_REBALANCE_IN_PROGRESS);
    ck_assert_uint_eq(synced(sync_after(&f, join_owning(&f, CLASSIC(old), 0xf), NULL)), 0x3);
    GETS(BEAT("new", 2), 2, 0);
    ck_assert_uint_eq(synced(sync_after(&f, join_owning(&f, CLASSIC(old), 0x3), NULL)), 0x3);
    GETS(BEAT("new", 2), 2, 0xc);
    ck_assert_int_eq(heartbeat(&f, old, 2, NULL), KAFKA_NONE);
    BEAT("new", -1);
    fail_over(&f);
    ck_assert_str_eq(listed(), "classic PreparingRebalance");
    ck_assert_int_eq(generation_of(join_owning(&f, CLASSIC(old), 0x3)), 3);
    ck_assert_int_eq(fetched(&f, "t0", 0), 7);
    clean_log(&f, 0);
    ck_assert_uint_eq(f.log_count, 2);
}
END_TEST

START_TEST(an_upgrade_waits_for_a_cooperative_revocation)
{
    const char *old = classic_alone(0xf, 0x3);
    GETS(BEAT("new", 0), 2, 0);
    join_owning(&f, CLASSIC(old), 0x3);
    GETS(BEAT("new", 2), 2, 0xc);
}
END_TEST

static bool kept_by_name(const struct group_cluster *, struct slice name, struct known_topic *out)
{
    *out = (struct known_topic){T("t0"), topic_id(0), 4, NULL, false};
    return world.topics[0].partitions == 0 && slice_equal(name, out->name);
}

static bool kept_by_id(const struct group_cluster *cluster, struct uuid id, struct known_topic *out)
{
    return uuid_equal(id, topic_id(0)) && kept_by_name(cluster, T("t0"), out);
}

START_TEST(g_own_a_deleted_topic_stays_held_through_migrations)
{
    world.cluster.deleted_by_id = kept_by_id;
    world.cluster.deleted_by_name = kept_by_name;
    classic_alone(0, 0xf);
    set_topic(0, 0);
    BEAT("first", 0);
    BEAT("first", -1);
    const int32_t epoch = answer_of(BEAT("second", 0))->member_epoch;
    set_topic(0, 4);
    GETS(BEAT("second", epoch, .is_full = true), epoch + 1, 0);
}
END_TEST

START_TEST(a_topic_that_sync_left_out_is_assigned_after_an_undelete)
{
    world.cluster.deleted_by_id = kept_by_id;
    world.cluster.deleted_by_name = kept_by_name;
    const char *old = classic_alone(0, 0xf);
    BEAT("new", 0);
    struct ask *joined = join_owning(&f, CLASSIC(old), 0);
    set_topic(0, 0);
    ck_assert_uint_eq(synced(sync_after(&f, joined, NULL)), 0);
    set_topic(0, 4);
    fail_over(&f);
    ck_assert_int_eq(heartbeat(&f, old, generation_of(joined), NULL), KAFKA_REBALANCE_IN_PROGRESS);
    ck_assert_uint_eq(synced(sync_after(&f, join_owning(&f, CLASSIC(old), 0), NULL)), 0x3);
}
END_TEST

START_TEST(user_data_stops_the_upgrade_only_with_a_custom_assignor)
{
    struct ask *joined = prepare_join(&f, CLASSIC(""));
    struct arena *arena = &joined->request.arena;
    joined->protocols[0].name = T(_i ? "custom" : "cooperative-sticky");
    joined->protocols[0].metadata = embed(arena, KMSG_CONSUMER_PROTOCOL_SUBSCRIPTION, &(struct consumer_protocol_subscription){0});
    send(&f, joined);
    pass_ms(&f, 3000);
    struct ask *ask = new_ask(&f, GROUP_SYNC, 3, "g");
    struct sync_group_request_assignments own = {
        T(member_of(joined)),
        embed(arena, KMSG_CONSUMER_PROTOCOL_ASSIGNMENT, &(struct consumer_protocol_assignment){.user_data = T("state")})};
    ask->sync = (struct sync_group_request){.generation_id = 1, .member_id = own.member_id, .assignments = &own, .assignments_count = 1};
    ask->request.in.sync = &ask->sync;
    send(&f, ask);
    ck_assert_int_eq(answer_of(BEAT("new", 0))->error_code, _i ? KAFKA_GROUP_ID_NOT_FOUND : KAFKA_NONE);
}
END_TEST

START_TEST(a_refused_migration_leaves_the_group_as_it_was)
{
    const char *old = classic_alone(0, 0xf);
    f.is_auto = false;
    BEAT("new", 0);
    refuse_one(&f, KAFKA_NOT_ENOUGH_REPLICAS);
    ck_assert_str_eq(listed(), "classic Stable");
    ck_assert_int_eq(heartbeat(&f, old, 1, NULL), KAFKA_NONE);
    BEAT("new", 0);
    commit_all(&f);
    struct ask *left = BEAT("new", -1);
    refuse_one(&f, KAFKA_MESSAGE_TOO_LARGE);
    REFUSED(left, KAFKA_COORDINATOR_NOT_AVAILABLE);
    f.is_auto = true;
    GETS(BEAT("new", -1), -1, NOT_TOLD);
    ck_assert_str_eq(listed(), "consumer Assigning");
    ck_assert_int_eq(heartbeat(&f, old, 1, NULL), KAFKA_REBALANCE_IN_PROGRESS);
    ck_assert_uint_eq(synced(sync_after(&f, join_owning(&f, CLASSIC(old), 0), NULL)), 0xf);
}
END_TEST

START_TEST(half_an_upgrade_gives_no_partition_away)
{
    static uint32_t masks[800] = {[799] = 0xf};
    struct ask *leader = join_owning(&f, CLASSIC(""), 0);
    for (size_t i = 1; i < COUNT_OF(masks); i++) join_owning(&f, CLASSIC(""), 0);
    pass_ms(&f, 6000);
    sync_after(&f, leader, masks);
    f.is_auto = false;
    BEAT("a", 0);
    commit_one(&f);
    ck_assert_uint_eq(f.flight_count, 1);
    fail_over(&f);
    f.is_auto = true;
    GETS(BEAT("a", 0), 2, 0);
    pass_ms(&f, 40000);
    struct ask *waiting = BEAT("a", 2, .is_full = true);
    ck_assert_uint_eq(told(waiting), 0);
    pass_ms(&f, 5000);
    ck_assert_uint_eq(told(beat_after(waiting)), 0xf);
}
END_TEST

START_TEST(the_policy_binds_only_groups_with_members)
{
    f.config.may_upgrade = f.config.may_downgrade = false;
    const char *old = classic_alone(0, 0xf);
    REFUSED(BEAT("new", 0), KAFKA_GROUP_ID_NOT_FOUND);
    leave(&f, old, NULL);
    GETS(BEAT("new", 0), 3, 0xf);
    ck_assert_int_eq(join_owning(&f, CLASSIC(""), 0)->request.out.join.error_code, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
    BEAT("new", -1);
    stable_alone(&f, CLASSIC(""));
    f.config.may_upgrade = true;
    REFUSED(BEAT("new", 0), KAFKA_GROUP_ID_NOT_FOUND); /* that member's bytes are not a consumer's */
    ck_assert_str_eq(listed(), "classic Stable");
}
END_TEST

START_TEST(a_static_member_changes_its_protocol)
{
    GETS(BEAT("new", 0, .instance = "one", .topics = T0 | T1), 2, 0xf);
    struct ask *joined = join_owning(&f, (struct joiner){.version = 5, .instance = "one"}, 0);
    ck_assert_str_eq(listed(), "classic Stable");
    ck_assert_uint_eq(synced(sync_after(&f, joined, NULL)), 0xf);
    GETS(BEAT("newer", 0, .instance = "one"), 3, 0xf);
    ck_assert_int_eq(heartbeat(&f, member_of(joined), 2, "one"), KAFKA_FENCED_INSTANCE_ID);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_partition_moves_after_its_owner_gave_it_up),
        TEST(a_late_double_releases_nothing),
        TEST(an_assignment_is_told_again_until_the_member_reports_it),
        TEST(bad_requests_leave_nothing_behind),
        TEST(members_that_are_silent_or_do_not_revoke_are_removed),
        TEST(a_static_member_keeps_its_partitions_over_a_restart),
        TEST(changes_within_the_interval_share_one_assignment),
        TEST(members_get_the_partitions_of_their_racks),
        TEST_LOOP(topics_come_grow_and_go, 0, 2),
        TEST(a_long_scan_takes_many_steps),
        TEST(members_times_topics_is_bounded_when_the_topics_come_last),
        TEST(a_group_with_many_topics_pauses_between_assignments),
        TEST(a_costly_name_uses_up_later_periods),
        TEST(a_refused_batch_is_taken_back_with_all_behind_it),
        TEST(a_batch_in_doubt_stops_the_group_until_it_is_committed),
        TEST(a_thousand_members_settle_in_three_heartbeats),
        TEST(commits_and_fetches_go_by_member_epoch),
        TEST(only_an_empty_group_is_deleted),
        TEST(offsets_expire_when_the_group_has_been_empty_for_long),
        TEST(a_group_goes_up_and_down_with_its_offsets),
        TEST(an_upgrade_waits_for_a_cooperative_revocation),
        TEST_LOOP(user_data_stops_the_upgrade_only_with_a_custom_assignor, 0, 2),
        TEST(a_refused_migration_leaves_the_group_as_it_was),
        TEST(g_own_a_deleted_topic_stays_held_through_migrations),
        TEST(a_topic_that_sync_left_out_is_assigned_after_an_undelete),
        TEST(half_an_upgrade_gives_no_partition_away),
        TEST(the_policy_binds_only_groups_with_members),
        TEST(a_static_member_changes_its_protocol),
    };
    return check_main("consumer_group", tests, COUNT_OF(tests), setup, teardown);
}
