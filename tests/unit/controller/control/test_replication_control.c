/* ISR, ELR and leaders: the rules of partition_edit.h and KIP-497/841/903/966. */
#include "common/config/config.h"
#include "controller/control/told_replicas.h"
#include "controller/metadata/features.h"
#include "tests/support/suite.h"
#include "tests/unit/controller/control/metadata_fixture.h"

static struct meta meta;

static void setup(void) { meta_init(&meta, 11); }
static void teardown(void) { meta_deinit(&meta); }

static bool has(struct node_ids nodes, int32_t id) { return node_ids_contain(nodes, id); }

/* A topic "t" with one partition on brokers 0, 1, 2; returns it with its leader in *leader. */
static const struct image_partition *one_partition(int32_t min_isr, int32_t *leader)
{
    meta_start_brokers(&meta, 3);
    ck_assert_int_eq(meta_create_topic(&meta, "t", 1, 3, min_isr), 0);
    const struct image_partition *p = meta_partition(&meta, "t", 0);
    *leader = p->leader;
    ck_assert_uint_eq(p->isr_count, 3);
    return p;
}

START_TEST(p_isr_fenced_broker_leaves_the_isr_and_another_leads)
{
    int32_t leader = 0;
    const struct image_partition *p = one_partition(2, &leader);
    meta_fence(&meta, leader);
    ck_assert_int_ne(p->leader, leader);
    ck_assert(has(image_isr(p), p->leader));
    ck_assert(!has(image_isr(p), leader));
    ck_assert_msg(p->elr_count == 0, "two are in sync: nobody needs to be eligible besides");
    ck_assert_int_eq(p->leader_epoch, 1);
}
END_TEST

static enum kafka_error propose_rule(const struct image_partition *p, enum flush_rule rule)
{
    struct alter alter = {.broker_id = p->leader, .leader_epoch = -1, .partition_epoch = -1, .isr_count = p->isr_count, .flush_rule = rule};
    memcpy(alter.isr, image_isr(p).ids, p->isr_count * sizeof *alter.isr);
    return meta_alter(&meta, "t", 0, &alter);
}

START_TEST(q_policy_the_rule_os_ends_only_through_pending_and_without_an_elr)
{
    int32_t leader = 0;
    const struct image_partition *p = one_partition(3, &leader);
    ck_assert_int_eq(propose_rule(p, FLUSH_PENDING), KAFKA_NONE);
    ck_assert_msg(p->flush_rule == FLUSH_FSYNC && p->leader_epoch == 0, "these nodes have flushed everything");
    ck_assert(propose_rule(p, FLUSH_OS) == KAFKA_NONE && p->leader_epoch == 1);
    ck_assert(propose_rule(p, FLUSH_FSYNC) == KAFKA_INVALID_REQUEST && propose_rule(p, FLUSH_BY_NODE) == KAFKA_INVALID_REQUEST);
    ck_assert(propose_rule(p, FLUSH_PENDING) == KAFKA_NONE && p->leader_epoch == 2);
    if (_i) meta_fence(&meta, image_replicas(p).ids[2]);
    int32_t partition_epoch = p->partition_epoch;
    ck_assert(propose_rule(p, FLUSH_FSYNC) == KAFKA_NONE && p->partition_epoch > partition_epoch && p->leader_epoch == 2);
    ck_assert_int_eq(p->flush_rule, _i ? FLUSH_PENDING : FLUSH_FSYNC);
}
END_TEST

START_TEST(p_isr_below_min_isr_those_who_leave_stay_eligible)
{
    int32_t leader = 0;
    const struct image_partition *p = one_partition(2, &leader);
    int32_t second = image_replicas(p).ids[1], third = image_replicas(p).ids[2];
    meta_fence(&meta, third);
    ck_assert(!has(image_elr(p), third));
    meta_fence(&meta, second);
    ck_assert_uint_eq(p->isr_count, 1);
    ck_assert_msg(has(image_elr(p), second) && !has(image_elr(p), third), "the high watermark moved on without the third");
    meta_fence(&meta, leader);
    ck_assert_int_eq(p->leader, NO_LEADER);
    ck_assert_int_eq(p->last_known_leader, leader);
    ck_assert(has(image_elr(p), leader) && has(image_elr(p), second));
    /* The third comes back first: it must not lead. */
    meta_heartbeat(&meta, third, false, false);
    ck_assert_int_eq(p->leader, NO_LEADER);
    meta_heartbeat(&meta, second, false, false);
    meta_report_log(&meta, "t", second, 10);
    ck_assert_int_eq(p->leader, second);
    ck_assert_uint_eq(p->isr_count, 1);
    ck_assert(has(image_elr(p), leader));
    ck_assert(!p->recovering);
}
END_TEST

START_TEST(q_leader_never_out_of_isr_and_elr_unless_allowed)
{
    int32_t leader = 0;
    const struct image_partition *p = one_partition(1, &leader);
    int32_t second = image_replicas(p).ids[1];
    struct alter shrink = {.broker_id = leader, .leader_epoch = -1, .partition_epoch = -1, .isr = {leader}, .isr_count = 1};
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &shrink), KAFKA_NONE);
    meta_fence(&meta, leader);
    ck_assert_int_eq(p->leader, NO_LEADER);
    ck_assert(has(image_elr(p), leader));
    meta_report_log(&meta, "t", second, 10);
    meta_report_log(&meta, "t", image_replicas(p).ids[2], 5);
    ck_assert_int_eq(p->leader, NO_LEADER);
    replication_balance(&meta.control, true, 100);
    ck_assert_uint_eq(meta_commit(&meta), 0);
    records_add_config(&meta.records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, "t", "unclean.leader.election.enable", "true");
    meta_commit(&meta);
    replication_balance(&meta.control, true, 100);
    meta_commit(&meta);
    ck_assert_int_eq(p->leader, second);
    ck_assert(p->recovering);
    ck_assert_uint_eq(p->elr_count, 0);
    /* It recovers when it says so. */
    struct alter recovered = {.broker_id = second, .leader_epoch = -1, .partition_epoch = -1, .isr = {second}, .isr_count = 1};
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &recovered), KAFKA_NONE);
    ck_assert(!p->recovering);
}
END_TEST

static void set_unclean(const char *topic, const char *value)
{
    records_add_config(&meta.records,
                       topic[0] ? SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC : SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_BROKER, topic,
                       "unclean.leader.election.enable", value);
    meta_commit(&meta);
}

/* The topic, then the default of all brokers, then the controller's file, at each election: also when the file has changed. */
START_TEST(q_leader_unclean_elections_follow_the_file_unless_metadata_says_otherwise)
{
    static const struct {
        const char *file, *brokers, *topic;
        bool is_allowed;
    } CASES[] = {{"true", NULL, NULL, true},     {"false", NULL, NULL, false},     {"false", "true", NULL, true},
                 {"true", "false", NULL, false}, {"true", "true", "false", false}, {"false", "false", "true", true}};
    static struct config file;
    char text[100];
    int32_t leader = 0;
    const struct image_partition *p = one_partition(1, &leader);
    int32_t second = image_replicas(p).ids[1];
    struct alter shrink = {.broker_id = leader, .leader_epoch = -1, .partition_epoch = -1, .isr = {leader}, .isr_count = 1};
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &shrink), KAFKA_NONE);
    meta_fence(&meta, leader);
    meta_report_log(&meta, "t", second, 10);
    meta_report_log(&meta, "t", image_replicas(p).ids[2], 5);
    snprintf(text, sizeof text, "unclean.leader.election.enable=%s\n", CASES[_i].file);
    config_init(&file, NULL, NULL);
    ck_assert_int_eq(config_load(&file, "test", slice_str(text)), ERR_OK);
    ck_assert_int_eq(config_finish(&file), ERR_OK);
    meta.settings.file = &file;
    if (CASES[_i].brokers) set_unclean("", CASES[_i].brokers);
    if (CASES[_i].topic) set_unclean("t", CASES[_i].topic);
    replication_balance(&meta.control, true, 100);
    meta_commit(&meta);
    ck_assert_int_eq(p->leader, CASES[_i].is_allowed ? second : NO_LEADER);
    meta.settings.file = NULL;
    config_deinit(&file);
}
END_TEST

START_TEST(p_pe_alter_partition_is_compare_and_set)
{
    int32_t leader = 0;
    const struct image_partition *p = one_partition(1, &leader);
    int32_t second = image_replicas(p).ids[1];
    struct alter shrink = {.broker_id = leader, .leader_epoch = -1, .partition_epoch = -1, .isr = {leader, second}, .isr_count = 2};
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &shrink), KAFKA_NONE);
    ck_assert_int_eq(p->partition_epoch, 1);
    ck_assert_int_eq(p->leader_epoch, 0);
    struct alter stale = shrink;
    stale.partition_epoch = 0;
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &stale), KAFKA_INVALID_UPDATE_VERSION);
    stale.partition_epoch = 9;
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &stale), KAFKA_NOT_CONTROLLER);
    stale.partition_epoch = -1;
    stale.leader_epoch = 3;
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &stale), KAFKA_NOT_CONTROLLER);
    meta_fence(&meta, leader);
    stale.leader_epoch = 0;
    ck_assert_msg(meta_alter(&meta, "t", 0, &stale) == KAFKA_FENCED_LEADER_EPOCH, "a deposed leader changes nothing");
    ck_assert(!has(image_isr(p), leader));
}
END_TEST

static void keep_last_line(void *line, enum log_level, const char *, const char *text) { snprintf(line, LOG_LINE_MAX, "%s", text); }

START_TEST(p_isr_only_live_incarnations_join)
{
    char line[LOG_LINE_MAX] = "";
    struct logger logger = {.sink = keep_last_line, .context = line};
    meta.control.refusals = (struct refusal_log){.history = refusal_history_create(), .logger = &logger};
    int32_t leader = 0;
    const struct image_partition *p = one_partition(1, &leader);
    int32_t second = image_replicas(p).ids[1], third = image_replicas(p).ids[2];
    struct alter isr = {.broker_id = leader, .leader_epoch = -1, .partition_epoch = -1, .isr = {leader, second}, .isr_count = 2};
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &isr), KAFKA_NONE);
    meta_fence(&meta, third);
    isr = (struct alter){.broker_id = leader, .leader_epoch = -1, .partition_epoch = -1, .isr = {leader, second, third}, .isr_count = 3};
    ck_assert_msg(meta_alter(&meta, "t", 0, &isr) == KAFKA_INELIGIBLE_REPLICA, "fenced");
    ck_assert(strstr(line, "t-0 does not get the ISR") && strstr(line, "is fenced"));
    meta_heartbeat(&meta, third, false, false);
    isr.member_epoch = 1;
    ck_assert_msg(meta_alter(&meta, "t", 0, &isr) == KAFKA_INELIGIBLE_REPLICA, "an older incarnation");
    ck_assert_ptr_nonnull(strstr(line, "has registered again"));
    refusal_history_destroy(meta.control.refusals.history);
    meta.control.refusals = (struct refusal_log){0};
    isr.member_epoch = 0;
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &isr), KAFKA_NONE);
    ck_assert_uint_eq(p->isr_count, 3);
    isr = (struct alter){.broker_id = leader, .leader_epoch = -1, .partition_epoch = -1, .isr = {second}, .isr_count = 1};
    ck_assert_msg(meta_alter(&meta, "t", 0, &isr) == KAFKA_INVALID_REQUEST, "without its leader");
    isr = (struct alter){.broker_id = leader, .leader_epoch = -1, .partition_epoch = -1, .isr = {leader, 77}, .isr_count = 2};
    ck_assert_msg(meta_alter(&meta, "t", 0, &isr) == KAFKA_INVALID_REQUEST, "not a replica");
    isr.broker_id = second;
    ck_assert_msg(meta_alter(&meta, "t", 0, &isr) == KAFKA_INVALID_REQUEST, "not the leader");
}
END_TEST

/* The leader repeats a proposal when its connection breaks, and the copies may come in any order. */
START_TEST(p_pe_a_copy_of_a_refused_proposal_is_stale)
{
    int32_t leader = 0;
    const struct image_partition *p = one_partition(1, &leader);
    int32_t second = image_replicas(p).ids[1], third = image_replicas(p).ids[2];
    meta_fence(&meta, third);
    int32_t epoch = p->partition_epoch, leader_epoch = p->leader_epoch;
    struct alter isr = {.broker_id = leader, .leader_epoch = -1, .partition_epoch = epoch, .isr = {leader, second, third}, .isr_count = 3};
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &isr), KAFKA_INELIGIBLE_REPLICA);
    ck_assert_int_eq(p->partition_epoch, epoch + 1);
    ck_assert_int_eq(p->leader_epoch, leader_epoch);
    ck_assert_int_eq(p->leader, leader);
    ck_assert_uint_eq(p->isr_count, 2);
    meta_heartbeat(&meta, third, false, false);
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &isr), KAFKA_INVALID_UPDATE_VERSION);
    isr.partition_epoch = -1;
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &isr), KAFKA_NONE);
    ck_assert_uint_eq(p->isr_count, 3);
}
END_TEST

START_TEST(q_leader_preferred_replica_gets_its_leadership_back)
{
    int32_t leader = 0;
    const struct image_partition *p = one_partition(1, &leader);
    ck_assert_int_eq(leader, image_replicas(p).ids[0]);
    meta_fence(&meta, leader);
    int32_t other = p->leader;
    meta_heartbeat(&meta, leader, false, false);
    replication_balance(&meta.control, true, 100);
    ck_assert_msg(meta_commit(&meta) == 0, "not in sync yet");
    struct alter join = {.broker_id = other, .leader_epoch = -1, .partition_epoch = -1, .isr_count = 3};
    memcpy(join.isr, image_replicas(p).ids, sizeof(int32_t) * 3);
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &join), KAFKA_NONE);
    ck_assert_uint_eq(replication_balance(&meta.control, true, 100), 1);
    meta_commit(&meta);
    ck_assert_int_eq(p->leader, leader);
    ck_assert_int_eq(p->leader_epoch, 2);
    ck_assert_uint_eq(p->isr_count, 3);
}
END_TEST

/* What a heartbeat of this broker says: partition 0 of "t" has space, or none. */
static bool tell_full(struct told_replicas *full, int32_t broker_id, bool is_full)
{
    int32_t partition = 0;
    Skiff__PartitionList list, *lists = &list;
    skiff__partition_list__init(&list);
    list.topic_id = pb_uuid_data(&image_topic_by_name(&meta.image, SLICE_LITERAL("t"))->id);
    list.n_partitions = 1, list.partitions = &partition;
    return told_replicas_tell(full, broker_id, &lists, is_full ? 1 : 0);
}

static void set_aside(void)
{
    replication_set_aside(&meta.control, NULL);
    meta_commit(&meta);
}

START_TEST(p_isr_replicas_without_space_leave_while_another_has_some)
{
    struct told_replicas full;
    int32_t leader = 0;
    const struct image_partition *p = one_partition(2, &leader);
    int32_t second = image_replicas(p).ids[1], third = image_replicas(p).ids[2];
    told_replicas_init(&full);
    meta.control.full = &full;
    ck_assert(tell_full(&full, leader, true));
    ck_assert_msg(!tell_full(&full, leader, true), "said again, it is no news");
    set_aside();
    ck_assert_int_eq(p->leader, second);
    ck_assert_uint_eq(p->isr_count, 2);
    /* It holds everything, and has no space: neither does it join nor lead. */
    struct alter join = {.broker_id = second, .leader_epoch = -1, .partition_epoch = -1, .isr = {leader, second, third}, .isr_count = 3};
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &join), KAFKA_INELIGIBLE_REPLICA);
    tell_full(&full, third, true);
    set_aside();
    ck_assert_int_eq(p->leader, second);
    ck_assert_uint_eq(p->isr_count, 1);
    ck_assert_msg(has(image_elr(p), third) && !has(image_elr(p), leader), "the second and the third went on without the first");
    /* The last one stays: it can be read. */
    tell_full(&full, second, true);
    set_aside();
    ck_assert_int_eq(p->leader, second);
    /* There is space again: all is as before. */
    for (int32_t id = 0; id < 3; id++) ck_assert(tell_full(&full, id, false));
    ck_assert(told_replicas_is_empty(&full));
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &join), KAFKA_NONE);
    replication_balance(&meta.control, true, 100);
    meta_commit(&meta);
    ck_assert_int_eq(p->leader, leader);
    told_replicas_deinit(&full);
}
END_TEST

START_TEST(q_leader_preferred_replica_without_space_is_not_given_the_leadership)
{
    struct told_replicas full;
    int32_t leader = 0;
    const struct image_partition *p = one_partition(1, &leader);
    meta_fence(&meta, leader);
    int32_t second = p->leader;
    meta_heartbeat(&meta, leader, false, false);
    struct alter join = {.broker_id = second, .leader_epoch = -1, .partition_epoch = -1, .isr = {leader, second}, .isr_count = 2};
    ck_assert_int_eq(meta_alter(&meta, "t", 0, &join), KAFKA_NONE);
    told_replicas_init(&full);
    meta.control.full = &full;
    tell_full(&full, leader, true);
    replication_balance(&meta.control, true, 100);
    meta_commit(&meta);
    ck_assert_int_eq(p->leader, second);
    told_replicas_deinit(&full);
}
END_TEST

START_TEST(p_isr_lower_min_isr_clears_the_elr)
{
    int32_t leader = 0;
    const struct image_partition *p = one_partition(2, &leader);
    meta_fence(&meta, image_replicas(p).ids[2]);
    meta_fence(&meta, image_replicas(p).ids[1]);
    ck_assert_uint_eq(p->elr_count, 1);
    records_add_config(&meta.records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, "t", "min.insync.replicas", "1");
    replication_min_isr_changes(&meta.control, image_topic_by_name(&meta.image, SLICE_LITERAL("t")), 1);
    meta_commit(&meta);
    ck_assert_uint_eq(p->elr_count, 0);
}
END_TEST

START_TEST(fencing_a_broker_of_many_partitions_takes_several_batches)
{
    meta_start_brokers(&meta, 3);
    ck_assert_int_eq(meta_create_topic(&meta, "a", 9000, 3, 1), 0);
    ck_assert_int_eq(meta_create_topic(&meta, "b", 9000, 3, 1), 0);
    cluster_fence_broker(&meta.control, 1);
    ck_assert_uint_ge(meta_commit(&meta), 2);
    ck_assert(image_broker_get(&meta.image, 1)->fenced);
    for (int32_t i = 0; i < 9000; i++) ck_assert(!has(image_isr(meta_partition(&meta, "b", i)), 1));
}
END_TEST

START_TEST(what_a_fenced_broker_leads_moves_with_the_first_batch)
{
    meta_start_brokers(&meta, 3);
    ck_assert_int_eq(meta_create_topic(&meta, "a", 9000, 3, 1), 0);
    ck_assert_int_eq(meta_create_topic(&meta, "b", 9000, 3, 1), 0);
    cluster_fence_broker(&meta.control, 1);
    uint32_t count = 0;
    struct buf **batches = records_take(&meta.records, &count);
    ck_assert_uint_eq(count, 2);
    meta_append(&meta, batches[0]);
    for (int32_t i = 0; i < 9000; i++) ck_assert_int_ne(meta_partition(&meta, "b", i)->leader, 1);
    meta_append(&meta, batches[1]);
    mem_free(batches);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(p_isr_fenced_broker_leaves_the_isr_and_another_leads),
        TEST(p_isr_below_min_isr_those_who_leave_stay_eligible),
        TEST(q_leader_never_out_of_isr_and_elr_unless_allowed),
        TEST_LOOP(q_leader_unclean_elections_follow_the_file_unless_metadata_says_otherwise, 0, 6),
        TEST_LOOP(q_policy_the_rule_os_ends_only_through_pending_and_without_an_elr, 0, 2),
        TEST(p_pe_alter_partition_is_compare_and_set),
        TEST(p_isr_only_live_incarnations_join),
        TEST(p_pe_a_copy_of_a_refused_proposal_is_stale),
        TEST(q_leader_preferred_replica_gets_its_leadership_back),
        TEST(p_isr_replicas_without_space_leave_while_another_has_some),
        TEST(q_leader_preferred_replica_without_space_is_not_given_the_leadership),
        TEST(p_isr_lower_min_isr_clears_the_elr),
        TEST(fencing_a_broker_of_many_partitions_takes_several_batches),
        TEST(what_a_fenced_broker_leads_moves_with_the_first_batch),
    };
    return check_main("replication_control", tests, COUNT_OF(tests), setup, teardown);
}
