/* A cluster some of whose disks are full: who leads, who is in sync, what producers are told, and how it ends. */
#include "common/array.h"
#include "tests/node/fixture/nodes.h"
#include "tests/support/suite.h"

#define VOLUME ((int64_t)16 << 20)

static const struct image_partition *seen_by(const struct fixture *f, int32_t node)
{
    return &fixture_topic(f, node, "events")->partitions[0];
}

static char reason[1024]; /* of the last refusal */

static int16_t produce(struct fixture *f, int16_t acks)
{
    struct buf *batch = fixture_batch("value");
    fixture_connect_to(f, seen_by(f, 0)->leader);
    const struct produce_response *response = fixture_produce(f, 12, "events", acks, batch);
    buf_unref(batch);
    const struct produce_response_partition_responses *answer = &response->responses[0].partition_responses[0];
    (void)snprintf(reason, sizeof reason, "%.*s", SLICE_ARG(answer->error_message));
    return answer->error_code;
}

static void set_space(struct fixture *f, int32_t node, bool has_space)
{
    sim_disk_set_capacity(f->nodes[node].host.node, has_space ? VOLUME : sim_disk_used(f->nodes[node].host.node) * 21 / 20);
}

static struct fixture *begin(void)
{
    struct fixture *f = fixture_create_nodes("", 3);
    for (int32_t i = 0; i < 3; i++) set_space(f, i, true);
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    sim_run_for(f->sim, SIM_SECOND);
    ck_assert_int_eq(produce(f, -1), KAFKA_NONE);
    return f;
}

static bool are_all_in_sync(void *context) { return seen_by(context, 0)->isr_count == 3; }

/* Without the full disk being told, acknowledgements would wait for replica.lag.time.max.ms: 30 seconds. */
START_TEST(a_full_follower_holds_nobody_back)
{
    struct fixture *f = begin();
    int32_t leader = seen_by(f, 0)->leader, full = (leader + 1) % 3;
    set_space(f, full, false);
    sim_run_for(f->sim, _i * 2 * SIM_SECOND); /* before anybody noticed, and after */
    int64_t began_us = sim_now_us(f->sim);
    ck_assert_int_eq(produce(f, -1), KAFKA_NONE);
    ck_assert_int_lt(sim_now_us(f->sim) - began_us, 2 * SIM_SECOND);
    ck_assert_int_eq(seen_by(f, 0)->leader, leader);
    set_space(f, full, true);
    ck_assert(sim_wait(f->sim, are_all_in_sync, f, 10 * SIM_SECOND));
    fixture_end(f);
}
END_TEST

START_TEST(a_full_leader_gives_its_leadership_away)
{
    struct fixture *f = begin();
    int32_t leader = seen_by(f, 0)->leader;
    set_space(f, leader, false);
    sim_run_for(f->sim, SIM_SECOND); /* somebody looks each second */
    int64_t began_us = sim_now_us(f->sim);
    while (produce(f, -1) != KAFKA_NONE) sim_run_for(f->sim, 10 * SIM_MS);
    ck_assert_int_lt(sim_now_us(f->sim) - began_us, 2 * SIM_SECOND);
    ck_assert_int_ne(seen_by(f, 0)->leader, leader);
    set_space(f, leader, true);
    ck_assert(sim_wait(f->sim, are_all_in_sync, f, 10 * SIM_SECOND));
    fixture_end(f);
}
END_TEST

START_TEST(a_leader_names_the_full_disks_of_others)
{
    struct fixture *f = begin();
    int32_t leader = seen_by(f, 0)->leader;
    ck_assert_int_eq(fixture_alter_config(f, 1, 2, "events", "min.insync.replicas", 0, "2"), 0);
    for (int32_t i = 0; i < 3; i++)
        if (i != leader) set_space(f, i, false);
    sim_run_for(f->sim, 3 * SIM_SECOND);
    ck_assert_int_eq(produce(f, -1), KAFKA_NOT_ENOUGH_REPLICAS);
    ck_assert_msg(strstr(reason, "1 of 3 replicas are in sync") && strstr(reason, "are full: "), "%s", reason);
    fixture_end(f);
}
END_TEST

static int16_t commit_at_coordinator(struct fixture *f)
{
    struct offset_commit_request_partitions partition = {.committed_offset = 1, .committed_leader_epoch = -1};
    struct offset_commit_request_topics topic = {.name = SLICE_LITERAL("events"), .partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request = {.group_id = SLICE_LITERAL("readers"),
                                            .generation_id_or_member_epoch = -1,
                                            .member_id = SLICE_LITERAL(""),
                                            .topics = &topic,
                                            .topics_count = 1};
    fixture_connect_to(f, fixture_topic(f, 0, "__consumer_offsets")->partitions[0].leader);
    const struct offset_commit_response *response = fixture_ask(f, API_OFFSET_COMMIT, 8, &request);
    return response->topics[0].partitions[0].error_code;
}

START_TEST(groups_may_use_half_of_the_reserve)
{
    static const int FREE_PERCENT[] = {9, 4, 9}; /* the reserve is 10 */
    struct fixture *f = fixture_create_nodes("offsets.topic.num.partitions=1\nmin.insync.replicas=2\n", 3);
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    (void)fixture_ask(f, API_FIND_COORDINATOR, 3, &(struct find_coordinator_request){.key = SLICE_LITERAL("readers")});
    sim_run_for(f->sim, 2 * SIM_SECOND);
    for (size_t step = 0; step < ARRAY_COUNT(FREE_PERCENT); step++) {
        for (int32_t i = 0; i < 3; i++)
            sim_disk_set_capacity(f->nodes[i].host.node, sim_disk_used(f->nodes[i].host.node) * 100 / (100 - FREE_PERCENT[step]));
        sim_run_for(f->sim, 5 * SIM_SECOND);
        ck_assert_int_eq(produce(f, -1), KAFKA_NOT_ENOUGH_REPLICAS);
        ck_assert_int_eq(commit_at_coordinator(f), FREE_PERCENT[step] > 5 ? KAFKA_NONE : KAFKA_COORDINATOR_NOT_AVAILABLE);
    }
    fixture_end(f);
}
END_TEST

static int64_t end_of(const struct fixture *f, int32_t node)
{
    struct replica_info info;
    struct uuid id = fixture_topic(f, node, "events")->id;
    ck_assert(broker_node_replica_info(f->nodes[node].broker, id, 0, &info));
    return info.log_end;
}

START_TEST(full_everywhere_means_refused_and_nothing_else)
{
    struct fixture *f = begin();
    for (int32_t i = 0; i < 3; i++) set_space(f, i, false);
    sim_run_for(f->sim, 5 * SIM_SECOND);
    for (int i = 0; i < 10; i++) {
        ck_assert_int_eq(produce(f, i % 2 ? -1 : 1), KAFKA_NOT_ENOUGH_REPLICAS);
        sim_run_for(f->sim, SIM_SECOND);
    }
    for (int32_t i = 0; i < 3; i++) ck_assert_int_eq(end_of(f, i), 1);
    ck_assert_int_ge(seen_by(f, 0)->leader, 0);
    for (int32_t i = 0; i < 3; i++) set_space(f, i, true);
    sim_run_for(f->sim, 2 * SIM_SECOND);
    ck_assert_int_eq(produce(f, -1), KAFKA_NONE);
    ck_assert(sim_wait(f->sim, are_all_in_sync, f, 10 * SIM_SECOND));
    fixture_end(f);
}
END_TEST

static void create_on(struct fixture *f, int32_t *replicas)
{
    struct create_topics_request_assignments assignment = {.broker_ids = replicas, .broker_ids_count = 3};
    struct create_topics_request_topics topic = {.name = SLICE_LITERAL("events"),
                                                 .num_partitions = -1,
                                                 .replication_factor = -1,
                                                 .assignments = &assignment,
                                                 .assignments_count = 1};
    struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 10000};
    const struct create_topics_response *response = fixture_ask(f, API_CREATE_TOPICS, 7, &request);
    ck_assert_int_eq(response->topics[0].error_code, 0);
}

struct view {
    const struct fixture *f;
    int32_t node;
    int32_t isr_count;
};
static bool sees(void *context)
{
    const struct view *view = context;
    return seen_by(view->f, view->node)->isr_count == view->isr_count;
}

/* The leader stands still meanwhile. It hears that the replica has space again before it hears that the controller took it out for having
 * none; and of an idle partition it hears nothing more by itself. */
START_TEST(a_replica_comes_back_though_its_leader_heard_things_in_the_wrong_order)
{
    struct fixture *f = fixture_create_nodes("replica.lag.time.max.ms=8000\n", 3);
    for (int32_t i = 0; i < 3; i++) set_space(f, i, true);
    int32_t controller = broker_node_image(f->broker)->controller_id, leader = (controller + 1) % 3, full = (controller + 2) % 3;
    create_on(f, (int32_t[]){leader, full, controller});
    sim_run_for(f->sim, SIM_SECOND);
    ck_assert_int_eq(produce(f, -1), KAFKA_NONE);
    sim_run_for(f->sim, SIM_SECOND);
    sim_node_pause(f->nodes[leader].host.node);
    set_space(f, full, false);
    ck_assert(sim_wait(f->sim, sees, &(struct view){f, full, 2}, 3 * SIM_SECOND));
    set_space(f, full, true);
    sim_run_for(f->sim, 1500 * SIM_MS);
    sim_node_resume(f->nodes[leader].host.node);
    ck_assert(sim_wait(f->sim, sees, &(struct view){f, leader, 2}, SIM_SECOND));
    ck_assert(sim_wait(f->sim, sees, &(struct view){f, leader, 3}, 10 * SIM_SECOND));
    fixture_end(f);
}
END_TEST

static bool is_trimmed(void *context)
{
    const struct fixture *f = context;
    struct replica_info info;
    struct uuid id = fixture_topic(f, 0, "events")->id;
    for (int32_t i = 0; i < 3; i++)
        if (!broker_node_replica_info(f->nodes[i].broker, id, 0, &info) || info.log_start != 1) return false;
    return true;
}

/* The way out must not need space. */
START_TEST(records_can_be_deleted_where_all_is_full)
{
    struct fixture *f = begin();
    for (int32_t i = 0; i < 3; i++) set_space(f, i, false);
    sim_run_for(f->sim, 5 * SIM_SECOND);
    fixture_connect_to(f, seen_by(f, 0)->leader);
    fixture_delete_records(f, "events", 1);
    ck_assert(is_trimmed(f));
    fixture_end(f);
}
END_TEST

#define KEPT_BYTES 100000

static struct replica_info replica_of(const struct fixture *f, int32_t node)
{
    struct replica_info info = {0};
    (void)broker_node_replica_info(f->nodes[node].broker, fixture_topic(f, node, "events")->id, 0, &info);
    return info;
}

static bool is_cut(void *context)
{
    const struct fixture *f = context;
    return !sim_node_is_running(f->nodes[0].host.node) || replica_of(f, 0).size_bytes < 2 * KEPT_BYTES;
}

/* One node whose disk is full of one segment, and whose topic is to keep only a little of it. */
static struct fixture *begin_with_one_segment(const char *settings)
{
    struct fixture *f = fixture_create(settings);
    fixture_create_topic_on(f, "idle", (int32_t[]){0}, 1);
    fixture_fill(f, "idle", -1, 1, fixture_batch("value"));
    fixture_create_topic_on(f, "events", (int32_t[]){0}, 1);
    fixture_fill(f, "events", -1, 100, batch_make(&(struct batch_wish){.records = 4, .value_bytes = 4000, .timestamp_ms = 1000}));
    sim_disk_set_capacity(f->nodes[0].host.node, sim_disk_used(f->nodes[0].host.node) + 3 * KEPT_BYTES);
    return f;
}

START_TEST(retention_bytes_frees_a_full_disk_that_has_only_one_segment)
{
    struct fixture *f = begin_with_one_segment("");
    struct sim_node *host = f->nodes[0].host.node;
    f->settings = "log.dir.reserved.bytes=500000";
    sim_node_crash(host, SIM_CRASH_PROCESS);
    sim_node_start(host);
    ck_assert(sim_wait(f->sim, fixture_is_active, f, 20 * SIM_SECOND));
    sim_run_for(f->sim, 2 * SIM_SECOND);
    ck_assert_int_eq(produce(f, -1), KAFKA_NOT_ENOUGH_REPLICAS);
    ck_assert_int_eq(fixture_alter_config(f, 1, 2, "events", "retention.bytes", 0, "100000"), 0);
    while (_i && replica_of(f, 0).log_start == 0) sim_run_for(f->sim, SIM_MS);
    if (_i) sim_disk_crash_at(host, sim_disk_operations(host) + (uint64_t)_i * 3);
    ck_assert(sim_wait(f->sim, is_cut, f, 15 * SIM_SECOND));
    sim_disk_crash_at(host, 0);
    if (sim_node_is_running(host)) sim_node_crash(host, SIM_CRASH_POWER);
    sim_node_start(host);
    ck_assert(sim_wait(f->sim, fixture_is_active, f, 20 * SIM_SECOND) && sim_wait(f->sim, is_cut, f, 15 * SIM_SECOND));
    sim_run_for(f->sim, 2 * SIM_SECOND);
    ck_assert_int_eq(produce(f, -1), KAFKA_NONE);
    int64_t start = replica_of(f, 0).log_start;
    const struct fetch_response_partitions *answer = fixture_fetch(f, 11, "events", start, 0, "")->responses->partitions;
    struct record_batch batch;
    ck_assert_int_eq(record_batch_parse(answer->records, &batch), ERR_OK);
    ck_assert(batch.base_offset == start && answer->records.n >= KEPT_BYTES && answer->high_watermark == 401);
    fixture_end(f);
}
END_TEST

/* One directory has only the idle topic, and comes first in one of the two orders. */
START_TEST(a_full_directory_with_nothing_to_free_holds_no_other_back)
{
    struct fixture *f = begin_with_one_segment("log.dirs=/data,/more");
    f->settings = _i ? "log.dirs=/data,/more\nlog.dir.reserved.bytes=500000" : "log.dirs=/more,/data\nlog.dir.reserved.bytes=500000";
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    sim_node_start(f->nodes[0].host.node);
    ck_assert(sim_wait(f->sim, fixture_is_active, f, 20 * SIM_SECOND));
    fixture_connect(f);
    ck_assert_int_eq(fixture_alter_config(f, 1, 2, "events", "retention.bytes", 0, "100000"), 0);
    ck_assert(sim_wait(f->sim, is_cut, f, 15 * SIM_SECOND) && sim_node_is_running(f->nodes[0].host.node));
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(a_full_follower_holds_nobody_back, 0, 2),
        TEST(a_full_leader_gives_its_leadership_away),
        TEST(full_everywhere_means_refused_and_nothing_else),
        TEST(groups_may_use_half_of_the_reserve),
        TEST(records_can_be_deleted_where_all_is_full),
        TEST_LOOP(retention_bytes_frees_a_full_disk_that_has_only_one_segment, 0, 16),
        TEST_LOOP(a_full_directory_with_nothing_to_free_holds_no_other_back, 0, 2),
        TEST(a_replica_comes_back_though_its_leader_heard_things_in_the_wrong_order),
        TEST(a_leader_names_the_full_disks_of_others),
    };
    return check_main("full disk", tests, COUNT_OF(tests), NULL, NULL);
}
