/* Streams groups, scenario by scenario. After each one another coordinator loads the log, and must know the same. */
#include "tests/support/suite.h"
#include "tests/unit/coordinators/groups/streams_fixture.h"

static struct fixture f;

#define PULSE(id, ...) pulse(&f, (struct streamer){.member = (id), .epoch = __VA_ARGS__})
#define REFUSED(call, error, text)                                                                                                         \
    do {                                                                                                                                   \
        struct ask *got = (call);                                                                                                          \
        ck_assert_int_eq(reply_of(got)->error_code, error);                                                                                \
        ck_assert_msg(strstr(text_of(got, reply_of(got)->error_message), text), "%s", text_of(got, reply_of(got)->error_message));         \
    } while (0)
#define GETS(call, epoch, mask)                                                                                                            \
    do {                                                                                                                                   \
        const struct ask *got = (call);                                                                                                    \
        ck_assert_int_eq(reply_of(got)->error_code, KAFKA_NONE);                                                                           \
        ck_assert_int_eq(reply_of(got)->member_epoch, epoch);                                                                              \
        ck_assert_uint_eq(tasks_told(got), mask);                                                                                          \
    } while (0)

static void setup(void)
{
    fixture_init(&f);
    world_init(&f.config);
    set_topic(0, 4);
}

static void teardown(void)
{
    commit_all(&f);
    check_consumer_replay(&f);
    fixture_deinit(&f);
}

static const char *listed_as(void)
{
    static char text[64];
    struct list_groups_response_groups entry;
    if (!find_group(&f, "g")) return "none";
    group_list_entry(find_group(&f, "g"), &entry);
    (void)snprintf(text, sizeof text, "%.*s %.*s", SLICE_ARG(entry.group_type), SLICE_ARG(entry.group_state));
    return text;
}

/* Each status as "code: detail|". */
static const char *statuses_of(struct ask *ask)
{
    struct slice text = SLICE_LITERAL("");
    ck_assert_int_eq(reply_of(ask)->error_code, KAFKA_NONE);
    for (int32_t i = 0; i < reply_of(ask)->status_count; i++)
        text = arena_printf(&ask->request.arena, "%.*s%d: %.*s|", SLICE_ARG(text), reply_of(ask)->status[i].status_code,
                            SLICE_ARG(reply_of(ask)->status[i].status_detail));
    return text_of(ask, text);
}

/* Each as "name=partitions ". */
static const char *topics_to_create(struct ask *ask)
{
    struct slice text = SLICE_LITERAL("");
    for (int32_t i = 0; i < ask->request.missing.topics_count; i++)
        text = arena_printf(&ask->request.arena, "%.*s%.*s=%d ", SLICE_ARG(text), SLICE_ARG(ask->request.missing.topics[i].name),
                            ask->request.missing.topics[i].num_partitions);
    return text_of(ask, text);
}

static int16_t commit_task_as(const char *member, int32_t epoch, const char *topic, int32_t partition, int64_t producer_id)
{
    return commit_error(commit(&f, (struct committer){.member = member,
                                                      .is_member = true,
                                                      .generation = epoch,
                                                      .topic = topic,
                                                      .partition = partition,
                                                      .offset = 7,
                                                      .producer_id = producer_id}));
}

/* "a" is in epoch 2 and was told to give up 0xc, for which "b" waits in epoch 3. */
static void begin_task_handover(void)
{
    GETS(PULSE("a", 0), 2, 0xf);
    GETS(PULSE("b", 0), 3, 0);
    GETS(PULSE("a", 2, OWNS(0xf)), 2, 0x3);
}

/* ---- topologies ---- */

static const struct {
    const char *topology, *flaw;
} FLAWED[] = {
    {"s0;c1", "No source topics found for subtopology 1"},
    {"s0;s0", "t0 is named twice"},
    {"s0 w1;r1;r1", "t1 is named twice"},
    {"s0 c1=2", "Changelog topic t1 must have an undefined partition count, but it is set to 2."},
    {"s0 r1", "is never used as a sink topic"},
    {"r1 w2;r2 w1", "loops"},
    {"s0 s1 j2", "points to a topic that it does not have"},
};

START_TEST(a_topology_that_cannot_run_is_refused)
{
    REFUSED(PULSE("a", 0, .topology = FLAWED[_i].topology), KAFKA_STREAMS_INVALID_TOPOLOGY, FLAWED[_i].flaw);
    ck_assert_str_eq(listed_as(), "none");
}
END_TEST

/* t0 has four partitions, t1 two, and t2 four. */
static const struct {
    const char *topology, *missing, *status;
} FITS[] = {
    {"", "", ""},
    {"s0 s1", "", ""},
    {"s0 s2 j", "", ""},
    {"s0 c0", "", ""},
    {"s1 s0 c5", "t5=4 ", "3: Internal topics are missing: t5|"},
    {"r6 c7;r5 w6;s1 w5", "t6=2 t5=2 t7=2 ", "3: Internal topics are missing: t5, t6, t7|"},
    {"s0 w5;r5=3 w6 c7;r6 c8", "t5=3 t6=3 t7=3 t8=3 ", "3: Internal topics are missing: t5, t6, t7 and 1 additional topics|"},
    {"s0 w5;s1 r5 j c6", "t5=2 t6=2 ", "3: Internal topics are missing: t5, t6|"},
    {"s0 w5;s1 w6;r5 r6 j", "t5=4 t6=4 ", "3: Internal topics are missing: t5, t6|"},
    {"s0 w5 w6;r5 r6=3 j", "t5=3 t6=3 ", "3: Internal topics are missing: t5, t6|"},
    {"s9 s0 c5;s8", "", "1: Source topics t8, t9 are missing.|"},
    {"s0 s1 j", "", "2: Following topics do not have the same number of partitions: [{t0=4, t1=2}]|"},
    {"s0 w5 w6;r5=2 r6=3 j", "", "2: Following topics do not have the same number of partitions: [{t5=2, t6=3}]|"},
    {"s0 w5;s1 r5=3 j", "",
     "2: Number of partitions [3] of repartition topic [t5] doesn't match number of partitions [2] of the source topic.|"},
    {"s0 c5 c1", "", "2: Existing topic t1 has different number of partitions: expected 4, found 2|"},
};

START_TEST(internal_topics_get_the_partitions_that_their_tasks_need)
{
    set_topic(1, 2);
    set_topic(2, 4);
    struct ask *ask = PULSE("a", 0, .topology = FITS[_i].topology);
    ck_assert_str_eq(statuses_of(ask), FITS[_i].status);
    ck_assert_str_eq(topics_to_create(ask), FITS[_i].missing);
    ck_assert_str_eq(listed_as(), FITS[_i].status[0] ? "streams NotReady" : "streams Stable");
    if (FITS[_i].status[0]) GETS(ask, 2, 0);
}
END_TEST

START_TEST(tasks_come_and_go_with_the_topics)
{
    struct ask *ask = PULSE("a", 0, .topology = "s0 w1;r1=2 c2");
    const struct create_topics_request_topics *topics = ask->request.missing.topics;
    ck_assert(topics[0].replication_factor == -1 && topics[1].replication_factor == 3 && topics[1].configs_count == 1);
    ck_assert(slice_equal_str(topics[1].configs[0].name, "cleanup.policy") && slice_equal_str(topics[1].configs[0].value, "compact"));
    ck_assert(group_matches_filters(find_group(&f, "g"), (struct slice[]){T("not_ready")}, 1, (struct slice[]){T("Streams")}, 1));
    set_topic(1, 2);
    ck_assert_str_eq(topics_to_create(PULSE("a", 2)), "t2=2 ");
    set_topic(2, 2);
    GETS(PULSE("a", 3), 4, 0x30f);
    set_topic(0, 6);
    GETS(PULSE("a", 4, OWNS(0x30f)), 5, 0x33f);
    set_topic(0, 0);
    GETS(PULSE("a", 5, OWNS(0x33f)), 5, 0);
    set_topic(0, 1);
    GETS(PULSE("a", 5, OWNS(0x020)), 5, NOT_TOLD); /* no longer a task, but it still holds it */
    GETS(PULSE("a", 5, OWNS(0)), 7, 0x301);
}
END_TEST

START_TEST(a_group_keeps_its_topology)
{
    GETS(PULSE("a", 0, .topology_epoch = 2), 2, 0xf);
    REFUSED(PULSE("b", 0, .topology_epoch = 2, .topology = "s0 c1"), KAFKA_INVALID_REQUEST, "Topology updates");
    REFUSED(PULSE("b", 0, .topology_epoch = 3), KAFKA_INVALID_REQUEST, "Topology updates");
    ck_assert_str_eq(statuses_of(PULSE("b", 0, .topology_epoch = 1, .topology = "s0 c1")),
                     "0: The member's topology epoch 1 is behind the group's topology epoch 2.|");
}
END_TEST

START_TEST(what_a_member_sends_is_bounded)
{
    struct streams_group_heartbeat_request *in = NULL;
    char text[3 * SUBTOPOLOGIES_MAX] = {0};
    memset(text, ';', SUBTOPOLOGIES_MAX);
    REFUSED(PULSE("a", 0, .topology = text), KAFKA_STREAMS_INVALID_TOPOLOGY, "2001 subtopologies");
    memset(text, 'h', sizeof text - 1);
    REFUSED(PULSE("a", 0, .host = text), KAFKA_INVALID_REQUEST, "more than 4096 bytes");
    struct ask *ask = prepare_pulse(&f, (struct streamer){.member = "a"}, &in);
    struct streams_group_heartbeat_request_subtopologies *part = in->topology->subtopologies;
    part->repartition_sink_topics = arena_calloc(&ask->request.arena, 200, sizeof(struct slice));
    while (part->repartition_sink_topics_count < 200) part->repartition_sink_topics[part->repartition_sink_topics_count++] = T(text);
    REFUSED(send_pulse(&f, ask), KAFKA_STREAMS_INVALID_TOPOLOGY, "more than 921600 bytes");
    set_topic(1, TOPOLOGY_TASKS_MAX);
    ck_assert(strstr(statuses_of(PULSE("a", 0, .topology = "s0;s1")), "2: The topology has 100004 tasks"));
    f.config.group_streams_max_size = 1;
    REFUSED(PULSE("b", 0, .topology = "s0;s1"), KAFKA_GROUP_MAX_SIZE_REACHED, "capacity of 1 members");
    GETS(PULSE("a", 0, .topology = "s0;s1"), 2, 0);
}
END_TEST

/* ---- members ---- */

START_TEST(g_own_a_task_moves_after_its_owner_gave_it_up)
{
    begin_task_handover();
    ck_assert_str_eq(listed_as(), "streams Reconciling");
    GETS(PULSE("a", 2, OWNS(0x7)), 2, NOT_TOLD);
    fail_over(&f);
    GETS(PULSE("b", 3, OWNS(0)), 3, NOT_TOLD);
    GETS(PULSE("a", 2, OWNS(0x3)), 3, NOT_TOLD);
    GETS(PULSE("b", 3), 3, 0xc);
    ck_assert_str_eq(listed_as(), "streams Stable");
}
END_TEST

START_TEST(g_own_a_late_double_releases_no_task)
{
    GETS(PULSE("b", 0), 2, 0xf);
    GETS(PULSE("a", 0), 3, 0);
    PULSE("b", -1);
    GETS(PULSE("a", 3, OWNS(0)), 4, 0xf);
    GETS(PULSE("c", 0), 5, 0);
    GETS(PULSE("a", 3, OWNS(0)), 4, 0xf);
    GETS(PULSE("c", 5, OWNS(0)), 5, NOT_TOLD);
    REFUSED(PULSE("a", 3), KAFKA_FENCED_MEMBER_EPOCH, "smaller member epoch (3)");
    REFUSED(PULSE("a", 9), KAFKA_FENCED_MEMBER_EPOCH, "greater member epoch (9)");
}
END_TEST

/* "a" and "a2" are threads of one process. */
START_TEST(g_own_a_process_never_has_a_task_twice)
{
    set_topic(1, 4);
    world.settings[STREAMS_NUM_STANDBY_REPLICAS] = 1;
    GETS(PULSE("a", 0, .topology = "s0 c1"), 2, 0xf);
    GETS(PULSE("b", 0, .topology = "s0 c1"), 3, STANDBY(0x3));
    GETS(PULSE("a", 2, OWNS(0xf)), 2, 0x3);
    GETS(PULSE("a", 2, OWNS(0x3)), 3, 0x3 | STANDBY(0xc));
    PULSE("b", -1);
    GETS(PULSE("a2", 0, .topology = "s0 c1", .process = "a"), 5, 0);
    GETS(PULSE("a", 3, OWNS(0x3 | STANDBY(0xc))), 3, 0x3);
    GETS(PULSE("a2", 5, OWNS(0)), 5, NOT_TOLD);
    GETS(PULSE("a", 3, OWNS(0x3)), 5, NOT_TOLD);
    GETS(PULSE("a2", 5), 5, 0xc);
}
END_TEST

START_TEST(a_standby_takes_over_when_the_owner_is_silent)
{
    set_topic(0, 3);
    set_topic(1, 3);
    world.settings[STREAMS_INITIAL_REBALANCE_DELAY_MS] = 3000;
    ck_assert_str_eq(statuses_of(PULSE("a", 0, .topology = "s0 c1")),
                     "5: Assignment delayed due to the configured initial rebalance delay.|");
    pass_ms(&f, 2999);
    GETS(PULSE("b", 0, .topology = "s0 c1"), 1, 0);
    GETS(PULSE("c", 0, .topology = "s0 c1"), 1, 0);
    pass_ms(&f, 1);
    GETS(PULSE("a", 1), 4, 0x1);
    world.settings[STREAMS_NUM_STANDBY_REPLICAS] = 1;
    uint32_t of_b = tasks_told(PULSE("b", 1)), of_c = tasks_told(PULSE("c", 1));
    ck_assert(__builtin_popcount(of_b) == 2 && __builtin_popcount(of_c) == 2 && ((of_b | of_c) & STANDBY(0x1)));
    pass_ms(&f, 40000);
    PULSE("b", 5, OWNS(of_b));
    PULSE("c", 5, OWNS(of_c));
    pass_ms(&f, 5000);
    REFUSED(PULSE("a", 4), KAFKA_UNKNOWN_MEMBER_ID, "Member a is not a member of group g.");
    const char *heir = of_b & STANDBY(0x1) ? "b" : "c";
    uint32_t own = (of_b & STANDBY(0x1) ? of_b : of_c) & 0xffff;
    GETS(PULSE(heir, 5), 5, own); /* first it closes the standby */
    ck_assert_uint_eq(tasks_told(PULSE(heir, 5, OWNS(own))) & 0xffff, own | 0x1);
}
END_TEST

START_TEST(a_member_that_does_not_revoke_is_removed)
{
    begin_task_handover();
    pass_ms(&f, 30000);
    REFUSED(PULSE("a", 2), KAFKA_UNKNOWN_MEMBER_ID, "");
    GETS(PULSE("b", 3), 4, 0xf);
}
END_TEST

START_TEST(joins_within_the_interval_share_one_assignment)
{
    world.settings[CONSUMER_ASSIGNMENT_INTERVAL_MS] = 1000;
    GETS(PULSE("a", 0), 2, 0xf);
    ck_assert_str_eq(statuses_of(PULSE("b", 0)), "5: Assignment delayed due to the configured assignment interval.|");
    ck_assert_str_eq(listed_as(), "streams Assigning");
    pass_ms(&f, 1000);
    ck_assert_str_eq(statuses_of(PULSE("b", 2)), "");
}
END_TEST

START_TEST(bad_heartbeats_leave_nothing_behind)
{
    struct streams_group_heartbeat_request *in = NULL;
    REFUSED(PULSE("a", 1), KAFKA_GROUP_ID_NOT_FOUND, "Streams group g not found.");
    REFUSED(PULSE(" ", 0), KAFKA_INVALID_REQUEST, "MemberId");
    REFUSED(PULSE("a", -2), KAFKA_INVALID_REQUEST, "InstanceId");
    REFUSED(PULSE("a", -3), KAFKA_INVALID_REQUEST, "MemberEpoch is -3");
    REFUSED(PULSE("a", 0, OWNS(1)), KAFKA_INVALID_REQUEST, "ActiveTasks must be empty");
    struct ask *ask = prepare_pulse(&f, (struct streamer){.member = "a"}, &in);
    in->instance_id = T("one");
    REFUSED(send_pulse(&f, ask), KAFKA_INVALID_REQUEST, "Static membership");
    ck_assert_uint_eq(f.log_count, 0);
    GETS(PULSE("a", 0), 2, 0xf);
    size_t logged = f.log_count;
    REFUSED(PULSE("a", 2, OWNS(0x10)), KAFKA_INVALID_REQUEST, "Task 4 for subtopology 0 is invalid");
    REFUSED(PULSE("a", 2, OWNS(STANDBY(0x100))), KAFKA_INVALID_REQUEST, "Subtopology 1 does not exist");
    ask = prepare_pulse(&f, (struct streamer){.member = "a", .epoch = 2, OWNS(0xf)}, &in);
    in->standby_tasks_count = -1;
    REFUSED(send_pulse(&f, ask), KAFKA_INVALID_REQUEST, "all must be non-null");
    GETS(PULSE("a", 2, OWNS(0xf)), 2, NOT_TOLD);
    ck_assert_uint_eq(f.log_count, logged);
}
END_TEST

START_TEST(a_wish_to_shut_down_holds_until_the_group_is_empty)
{
    begin_task_handover();
    PULSE("a", -1, .wants_shutdown = true);
    ck_assert(strstr(statuses_of(PULSE("b", 3, .wants_shutdown = true)), "4: Streams group member a encountered"));
    ck_assert(strstr(statuses_of(PULSE("c", 0)), "4: Streams group member a encountered"));
    PULSE("b", -1, .wants_shutdown = true);
    PULSE("c", -1, .wants_shutdown = true);
    PULSE("c", -1, .wants_shutdown = true);
    ck_assert_str_eq(statuses_of(PULSE("d", 0)), "");
}
END_TEST

/* Each as "host: active masks by topic / standby masks". */
static const char *endpoints_told(struct ask *ask)
{
    struct slice text = SLICE_LITERAL("");
    for (int32_t i = 0; i < reply_of(ask)->partitions_by_user_endpoint_count; i++) {
        const struct streams_group_heartbeat_response_partitions_by_user_endpoint *at = &reply_of(ask)->partitions_by_user_endpoint[i];
        text = arena_printf(&ask->request.arena, "%.*s%.*s:", SLICE_ARG(text), SLICE_ARG(at->user_endpoint.host));
        for (int32_t k = 0; k < at->active_partitions_count + at->standby_partitions_count; k++) {
            bool is_active = k < at->active_partitions_count;
            const struct streams_group_heartbeat_response_topic_partition *topic =
                is_active ? &at->active_partitions[k] : &at->standby_partitions[k - at->active_partitions_count];
            text = arena_printf(&ask->request.arena, "%.*s %s%.*s=%x", SLICE_ARG(text), is_active ? "" : "standby ",
                                SLICE_ARG(topic->topic), mask_of(0, topic->partitions, topic->partitions_count));
        }
        text = arena_printf(&ask->request.arena, "%.*s|", SLICE_ARG(text));
    }
    return text_of(ask, text);
}

START_TEST(members_learn_which_endpoint_has_which_partitions)
{
    const char *topology = "s0 s1 c2";
    set_topic(1, 2);
    set_topic(2, 4);
    world.settings[STREAMS_NUM_STANDBY_REPLICAS] = 1;
    ck_assert_str_eq(endpoints_told(PULSE("a", 0, .topology = topology, .host = "x")), "x: t0=f t1=3|");
    ck_assert_str_eq(endpoints_told(PULSE("a2", 0, .topology = topology, .process = "a", .host = "x")), "x: t0=f t1=3|");
    PULSE("a2", -1);
    struct ask *ask = PULSE("b", 0, .topology = topology, .host = "y");
    ck_assert_str_eq(endpoints_told(ask), "x: t0=f t1=3|y: standby t0=3 standby t1=3|");
    int32_t known = reply_of(ask)->endpoint_information_epoch;
    fail_over(&f);
    ck_assert_int_eq(reply_of(PULSE("b", 5, .endpoints_epoch = known))->partitions_by_user_endpoint_count, -1);
    PULSE("a", -1);
    ck_assert_str_eq(endpoints_told(PULSE("b", 5, .endpoints_epoch = known)), "y:|");
}
END_TEST

START_TEST(a_description_has_topology_members_and_tasks)
{
    struct streams_group_heartbeat_request *in = NULL;
    struct streams_group_describe_response_groups out;
    struct ask *ask = prepare_pulse(&f, (struct streamer){.member = "a", .process = "p", .host = "x", .topology = "s0 c1"}, &in);
    in->client_tags = &(struct streams_group_heartbeat_request_key_value){T("zone"), T("z")};
    in->client_tags_count = 1;
    set_topic(1, 4);
    GETS(send_pulse(&f, ask), 2, 0xf);
    PULSE("b", 0, .topology = "s0 c1");
    PULSE("a", 2, .host = "y"); /* keeps the rest of its profile */
    group_shard_describe_streams(&f.shard, T("g"), &ask->request.arena, &out);
    ck_assert(slice_equal_str(out.group_state, "Reconciling") && out.group_epoch == 4 && out.members_count == 2);
    ck_assert_int_eq(out.topology->subtopologies[0].state_changelog_topics[0].partitions, 4);
    const struct streams_group_describe_response_members *a = &out.members[0], *b = &out.members[1];
    ck_assert(slice_equal_str(a->process_id, "p") && slice_equal_str(a->user_endpoint->host, "y") && !b->user_endpoint);
    ck_assert(a->client_tags_count == 1 && slice_equal_str(a->client_tags[0].value, "z"));
    ck_assert(b->assignment.active_tasks_count == 0 && b->target_assignment.active_tasks[0].partitions_count == 2);
    group_shard_describe_streams(&f.shard, T("h"), &ask->request.arena, &out);
    ck_assert_int_eq(out.error_code, KAFKA_GROUP_ID_NOT_FOUND);
}
END_TEST

/* ---- the log, offsets, other kinds ---- */

START_TEST(a_refused_join_is_taken_back_with_its_topology)
{
    f.is_auto = false;
    struct ask *ask = PULSE("a", 0, .topology = "s0 c1");
    ck_assert(!ask->is_done);
    refuse_one(&f, KAFKA_NOT_ENOUGH_REPLICAS);
    REFUSED(ask, KAFKA_COORDINATOR_NOT_AVAILABLE, "");
    ck_assert_str_eq(topics_to_create(ask), "");
    f.is_auto = true;
    GETS(PULSE("a", 0), 2, 0xf);
}
END_TEST

START_TEST(g_own_an_old_epoch_commits_only_for_tasks_held_since)
{
    set_topic(1, 4);
    begin_task_handover();
    GETS(PULSE("a", 2, OWNS(0x3)), 3, NOT_TOLD);
    PULSE("b", -1);
    GETS(PULSE("a", 3), 4, 0xf);
    fail_over(&f);
    ck_assert_int_eq(commit_task_as("a", 4, "t0", 3, 0), KAFKA_NONE);
    ck_assert_int_eq(commit_task_as("a", 2, "t0", 1, 0), KAFKA_NONE);
    ck_assert_int_eq(commit_task_as("a", 2, "t0", 3, 0), KAFKA_STALE_MEMBER_EPOCH);
    ck_assert_int_eq(commit_task_as("a", 2, "t1", 1, 0), KAFKA_STALE_MEMBER_EPOCH);
    ck_assert_int_eq(commit_task_as("a", 5, "t0", 1, 0), KAFKA_STALE_MEMBER_EPOCH);
    ck_assert_int_eq(commit_task_as("b", 3, "t0", 3, 9), KAFKA_UNKNOWN_MEMBER_ID);
    ck_assert_int_eq(commit_task_as("a", 2, "t0", 3, 9), KAFKA_ILLEGAL_GENERATION);
    ck_assert_int_eq(commit_task_as("a", 2, "t0", 0, 9), KAFKA_NONE);
    ck_assert_int_eq(commit_error(commit(&f, (struct committer){.topic = "t0"})), KAFKA_UNKNOWN_MEMBER_ID);
    step(&f, (struct group_event){.type = GROUP_EVENT_MARKER, .producer_id = 9});
    ck_assert_int_eq(fetched(&f, "t0", 0), 7);
    PULSE("a", -1);
    delete_group(&f, "g");
}
END_TEST

START_TEST(only_an_empty_streams_group_loses_offsets_or_is_deleted)
{
    GETS(PULSE("a", 0), 2, 0xf);
    commit_task_as("a", 2, "t0", 0, 0);
    commit_task_as("a", 2, "t0", 1, 0);
    ck_assert_int_eq(delete_offset(&f, "g", "t0", 0)->request.out.offset_delete.topics[0].partitions[0].error_code,
                     KAFKA_GROUP_SUBSCRIBED_TO_TOPIC);
    ck_assert_int_eq(delete_group(&f, "g")->request.out.deleted, KAFKA_NON_EMPTY_GROUP);
    PULSE("a", -1);
    ck_assert_int_eq(delete_offset(&f, "g", "t0", 0)->request.out.offset_delete.topics[0].partitions[0].error_code, KAFKA_NONE);
    if (_i) pass_ms(&f, f.config.offsets_retention_ms + 2 * f.config.offsets_retention_check_interval_ms);
    ck_assert_int_eq(delete_group(&f, "g")->request.out.deleted, _i ? KAFKA_GROUP_ID_NOT_FOUND : KAFKA_NONE);
    clean_log(&f, 0);
    ck_assert_uint_eq(f.log_count, 0);
}
END_TEST

START_TEST(an_application_changes_its_protocol_while_it_is_stopped)
{
    const char *classic = stable_alone(&f, (struct joiner){.version = 3});
    commit_task_as(classic, 1, "t0", 0, 0);
    REFUSED(PULSE("a", 0), KAFKA_GROUP_ID_NOT_FOUND, "Group g is not a streams group.");
    leave(&f, classic, NULL);
    GETS(PULSE("a", 0), 3, 0xf);
    ck_assert_int_eq(join(&f, (struct joiner){.version = 3})->request.out.join.error_code, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
    ck_assert_int_eq(heartbeat(&f, "a", 3, NULL), KAFKA_UNKNOWN_MEMBER_ID);
    ck_assert_int_eq(answer_of(beat(&f, (struct beater){.member = "c"}))->error_code, KAFKA_GROUP_ID_NOT_FOUND);
    PULSE("a", -1);
    stable_alone(&f, (struct joiner){.version = 3});
    fail_over(&f);
    ck_assert_str_eq(listed_as(), "classic Stable");
    ck_assert_int_eq(fetched(&f, "t0", 0), 7);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(a_topology_that_cannot_run_is_refused, 0, COUNT_OF(FLAWED)),
        TEST_LOOP(internal_topics_get_the_partitions_that_their_tasks_need, 0, COUNT_OF(FITS)),
        TEST(tasks_come_and_go_with_the_topics),
        TEST(a_group_keeps_its_topology),
        TEST(what_a_member_sends_is_bounded),
        TEST(g_own_a_task_moves_after_its_owner_gave_it_up),
        TEST(g_own_a_late_double_releases_no_task),
        TEST(g_own_a_process_never_has_a_task_twice),
        TEST(a_standby_takes_over_when_the_owner_is_silent),
        TEST(a_member_that_does_not_revoke_is_removed),
        TEST(joins_within_the_interval_share_one_assignment),
        TEST(bad_heartbeats_leave_nothing_behind),
        TEST(a_wish_to_shut_down_holds_until_the_group_is_empty),
        TEST(members_learn_which_endpoint_has_which_partitions),
        TEST(a_description_has_topology_members_and_tasks),
        TEST(a_refused_join_is_taken_back_with_its_topology),
        TEST(g_own_an_old_epoch_commits_only_for_tasks_held_since),
        TEST_LOOP(only_an_empty_streams_group_loses_offsets_or_is_deleted, 0, 2),
        TEST(an_application_changes_its_protocol_while_it_is_stopped),
    };
    return check_main("streams_group", tests, COUNT_OF(tests), setup, teardown);
}
