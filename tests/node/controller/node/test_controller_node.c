/* Whole controllers in the simulator, with model brokers (fixture/controllers.h): birth, registration, admin requests, failover by
 * evidence. */
#include "common/metrics.h"
#include "controller/quorum/raft_wire.h"
#include "tests/node/fixture/controllers.h"
#include "tests/support/suite.h"

/* ---- tests ----------------------------------------------------------------------------------------------------------- */

START_TEST(one_node_is_born_registers_and_creates_topics)
{
    struct controllers cluster;
    controllers_start(&cluster, 1, 1);
    ck_assert_msg(sim_wait(cluster.sim, controllers_are_settled, &cluster, 10 * SIM_MS), "a start takes a few flushes");
    controllers_create_topic(&cluster, "t", 3, 1, KAFKA_NONE);
    ck_assert_msg(image_topic_by_name(&cluster.brokers[0].image, SLICE_LITERAL("t")), "the answer waits for the broker");
    controllers_create_topic(&cluster, "t", 3, 1, KAFKA_TOPIC_ALREADY_EXISTS);
    controllers_create_topic(&cluster, "u", 1, 2, KAFKA_INVALID_REPLICATION_FACTOR);
    ck_assert(image_hash(&cluster.brokers[0].image) == image_hash(controller_node_image(cluster.brokers[0].controller)));
    controllers_end(&cluster);
}
END_TEST

static int16_t delete_topic(struct controllers *cluster, int16_t version, const char *name)
{
    struct slice names[] = {slice_str(name)};
    struct delete_topics_request_topics topic = {.name = names[0]};
    struct delete_topics_request request = {.timeout_ms = 1000};
    struct delete_topics_response response;
    if (version < 6)
        request.topic_names = names, request.topic_names_count = 1;
    else
        request.topics = &topic, request.topics_count = 1;
    controllers_forward(cluster, controllers_leader(cluster), API_DELETE_TOPICS, version, &request, &response);
    ck_assert_int_eq(response.responses_count, 1);
    ck_assert(slice_equal_str(response.responses[0].name, name));
    int16_t error = response.responses[0].error_code;
    return error;
}

/* The first answer was lost; before the request came again, somebody created another topic of that name. */
START_TEST(a_repeated_deletion_does_not_hit_the_next_topic_of_that_name)
{
    struct controllers cluster;
    int16_t version = _i ? 6 : 5;
    controllers_start(&cluster, 1, 2);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, SIM_SECOND));
    controllers_create_topic(&cluster, "t", 1, 1, KAFKA_NONE);
    struct uuid meant = image_topic_by_name(&cluster.brokers[0].image, SLICE_LITERAL("t"))->id;
    Skiff__ResolvedTopic resolved;
    skiff__resolved_topic__init(&resolved);
    resolved.name = pb_lend_bytes(SLICE_LITERAL("t")), resolved.topic_id = pb_uuid_data(&meant);
    cluster.resolved = &resolved;
    ck_assert_int_eq(delete_topic(&cluster, version, "t"), KAFKA_NONE);
    controllers_create_topic(&cluster, "t", 1, 1, KAFKA_NONE);
    ck_assert_int_eq(delete_topic(&cluster, version, "t"), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    ck_assert_ptr_nonnull(image_topic_by_name(&cluster.brokers[0].image, SLICE_LITERAL("t")));
    cluster.resolved = NULL; /* a broker that does not say */
    ck_assert_int_eq(delete_topic(&cluster, version, "t"), KAFKA_NONE);
    controllers_end(&cluster);
}
END_TEST

START_TEST(idle_controllers_leave_their_disks_alone)
{
    struct controllers cluster;
    controllers_begin(&cluster, 3, 20);
    sim_run_for(cluster.sim, SIM_SECOND);
    uint64_t operations[3];
    for (int32_t i = 0; i < 3; i++) operations[i] = sim_disk_operations(cluster.brokers[i].host.node);
    sim_run_for(cluster.sim, 10 * SIM_SECOND);
    for (int32_t i = 0; i < 3; i++) ck_assert_uint_eq(sim_disk_operations(cluster.brokers[i].host.node), operations[i]);
    controllers_end(&cluster);
}
END_TEST

START_TEST(three_nodes_all_apply_before_create_topics_answers)
{
    struct controllers cluster;
    controllers_begin(&cluster, 3, (uint64_t)_i + 10);
    int64_t begin = sim_now_us(cluster.sim);
    controllers_create_topic(&cluster, "t", 30, 3, KAFKA_NONE);
    ck_assert_msg(sim_now_us(cluster.sim) - begin < 100 * SIM_MS, "took %lld us", (long long)(sim_now_us(cluster.sim) - begin));
    for (int32_t i = 0; i < 3; i++) ck_assert_ptr_nonnull(image_topic_by_name(&cluster.brokers[i].image, SLICE_LITERAL("t")));
    controllers_end(&cluster);
}
END_TEST

static int locks_built, decided;

static void count_locks(struct operation *operation)
{
    static const uint8_t topic[200] = "a topic with a long name";
    locks_built++;
    operation_lock_topic(operation, slice_make(topic, sizeof topic));
}

static void count_decision(struct operation *) { decided++; }

/* Every commit, and every newcomer, lets the queue try again. */
START_TEST(operation_that_waits_builds_its_locks_once_an_image)
{
    static const struct operation_kind KIND = {"counted", count_locks, count_decision, NULL, false};
    struct controllers cluster;
    controllers_begin(&cluster, 1, 1);
    struct controller_node *node = cluster.brokers[0].controller;
    struct operation *holder = operation_create(node, &KIND, NULL, SIZE_MAX), *waiter = operation_create(node, &KIND, NULL, SIZE_MAX);
    count_locks(holder);
    ck_assert(locks_try(&node->locks, &holder->locks));
    operation_submit(waiter);
    size_t used = waiter->arena.used;
    for (int i = 0; i < 100; i++) operation_submit(operation_create(node, &KIND, NULL, SIZE_MAX));
    ck_assert_int_eq(locks_built, 2);
    for (int i = 0; i < 100; i++) {
        node->image.index++; /* as if something else was committed */
        operation_submit(operation_create(node, &KIND, NULL, SIZE_MAX));
    }
    ck_assert_int_eq(locks_built, 102);
    ck_assert_msg(waiter->arena.used == used, "however often, in the same memory");
    ck_assert_int_eq(decided, 0);
    locks_release(&node->locks, &holder->locks);
    operation_forget(holder);
    operation_submit(operation_create(node, &KIND, NULL, SIZE_MAX));
    ck_assert_int_eq(decided, 202);
    node->image.index -= 100;
    controllers_end(&cluster);
}
END_TEST

START_TEST(limits_of_clients_do_not_hold_up_replication)
{
    struct controllers cluster;
    controllers_begin(&cluster, 3, 30);
    controllers_create_topic(&cluster, "t", 1000, 3, KAFKA_NONE); /* one entry of many times CLIENT_FRAME_BYTES_MAX */
    ck_assert(controllers_are_settled(&cluster));
    for (int32_t i = 0; i < 3; i++) ck_assert_ptr_nonnull(image_topic_by_name(&cluster.brokers[i].image, SLICE_LITERAL("t")));
    controllers_end(&cluster);
}
END_TEST

static int32_t victim;
static bool has_moved(void *context)
{
    const struct controllers *cluster = context;
    int32_t witness = (victim + 1) % cluster->count;
    const struct image_topic *topic = image_topic_by_name(&cluster->brokers[witness].image, SLICE_LITERAL("t"));
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *p = &topic->partitions[i];
        if (p->leader == victim || p->leader == NO_LEADER || node_ids_contain(image_isr(p), victim)) return false;
    }
    return true;
}

static void wait_for_failover(struct controllers *cluster, int32_t id, int64_t at_most_us)
{
    victim = id;
    int64_t begin = sim_now_us(cluster->sim);
    sim_node_crash(cluster->brokers[id].host.node, SIM_CRASH_PROCESS);
    ck_assert_msg(sim_wait(cluster->sim, has_moved, cluster, at_most_us), "no failover of node %d", id);
    ck_assert_msg(sim_now_us(cluster->sim) - begin < at_most_us, "took %lld us", (long long)(sim_now_us(cluster->sim) - begin));
}

START_TEST(q_leader_killed_broker_is_replaced_on_evidence)
{
    struct controllers cluster;
    controllers_begin(&cluster, 3, (uint64_t)_i + 100);
    controllers_create_topic(&cluster, "t", 9, 3, KAFKA_NONE);
    int32_t controller = controllers_leader(&cluster), other = (controller + 1) % 3;
    wait_for_failover(&cluster, other, 100 * SIM_MS);
    sim_node_start(cluster.brokers[other].host.node);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 5 * SIM_SECOND));
    /* Now the one that is the active controller too. */
    wait_for_failover(&cluster, controllers_leader(&cluster), SIM_SECOND);
    sim_node_start(cluster.brokers[victim].host.node);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 15 * SIM_SECOND));
    for (int32_t i = 0; i < 3; i++) image_check(&cluster.brokers[i].image);
    controllers_end(&cluster);
}
END_TEST

START_TEST(b_epoch_quick_restart_replaces_the_dead_incarnation)
{
    struct controllers cluster;
    controllers_begin(&cluster, 3, (uint64_t)_i + 200);
    int32_t other = (controllers_leader(&cluster) + 1) % 3;
    int64_t epoch = cluster.brokers[other].epoch;
    sim_node_crash(cluster.brokers[other].host.node, SIM_CRASH_PROCESS);
    sim_run_for(cluster.sim, 5 * SIM_MS);
    sim_node_start(cluster.brokers[other].host.node);
    ck_assert_msg(sim_wait(cluster.sim, controllers_are_settled, &cluster, 5 * SIM_SECOND), "not before its session times out");
    ck_assert(cluster.brokers[other].epoch > epoch);
    controllers_end(&cluster);
}
END_TEST

START_TEST(b_epoch_restart_of_all_nodes_needs_no_timeout)
{
    struct controllers cluster;
    controllers_begin(&cluster, 3, (uint64_t)_i + 250);
    controllers_create_topic(&cluster, "t", 9, 3, KAFKA_NONE);
    for (int32_t i = 0; i < 3; i++) sim_node_crash(cluster.brokers[i].host.node, _i % 2 ? SIM_CRASH_PROCESS : SIM_CRASH_POWER);
    for (int32_t i = 0; i < 3; i++) sim_node_start(cluster.brokers[i].host.node);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 4 * SIM_SECOND));
    const struct image_topic *topic = image_topic_by_name(&cluster.brokers[0].image, SLICE_LITERAL("t"));
    /* These brokers report no logs, for which an election from the ELR waits (tests/node/replication/test_longest_log.c). */
    for (int32_t i = 0; i < 9; i++) ck_assert(topic->partitions[i].leader != NO_LEADER || topic->partitions[i].elr_count > 0);
    controllers_end(&cluster);
}
END_TEST

static bool are_images_equal(void *context)
{
    const struct controllers *cluster = context;
    uint64_t hash = image_hash(&cluster->brokers[0].image);
    for (int32_t i = 1; i < cluster->count; i++)
        if (cluster->brokers[i].image.index != cluster->brokers[0].image.index || image_hash(&cluster->brokers[i].image) != hash)
            return false;
    return true;
}

START_TEST(a_replay_voter_that_was_away_catches_up_from_a_snapshot)
{
    struct controllers cluster;
    controllers_start(&cluster, 3, (uint64_t)_i + 500);
    cluster.snapshot_log_bytes = 4000;
    for (int32_t i = 0; i < 3; i++) {
        sim_node_crash(cluster.brokers[i].host.node, SIM_CRASH_PROCESS);
        sim_node_start(cluster.brokers[i].host.node);
    }
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 10 * SIM_SECOND));
    int32_t away = (controllers_leader(&cluster) + 1) % 3;
    sim_node_crash(cluster.brokers[away].host.node, SIM_CRASH_PROCESS);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, SIM_SECOND));
    for (int i = 0; i < 30; i++) {
        char name[16];
        snprintf(name, sizeof name, "t%d", i);
        controllers_create_topic(&cluster, name, 10, 2, KAFKA_NONE);
    }
    struct raft_status status;
    raft_node_status(controller_node_raft(cluster.brokers[controllers_leader(&cluster)].controller), &status);
    ck_assert_msg(status.snapshot.index > 10, "the log before it is gone");
    sim_node_start(cluster.brokers[away].host.node);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 10 * SIM_SECOND));
    ck_assert(sim_wait(cluster.sim, are_images_equal, &cluster, SIM_SECOND));
    ck_assert_uint_eq(map_count(&cluster.brokers[away].image.topics), 30);
    controllers_end(&cluster);
}
END_TEST

/* ---- nodes that are only brokers ------------------------------------------------------------------------------------- */

static enum raft_role role_of(const struct controllers *cluster, int32_t id)
{
    struct raft_status status;
    raft_node_status(controller_node_raft(cluster->brokers[id].controller), &status);
    return status.role;
}

START_TEST(brokers_without_a_vote_follow_their_controllers)
{
    struct controllers cluster;
    int32_t voters = _i % 2 ? 3 : 1;
    controllers_start_mixed(&cluster, voters, voters + 2, (uint64_t)_i + 600);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 10 * SIM_SECOND));
    controllers_create_topic(&cluster, "t", 9, 3, KAFKA_NONE);
    ck_assert_msg(are_images_equal(&cluster), "the answer waits for them");
    for (int32_t i = 0; i < cluster.count; i++) ck_assert_int_eq(role_of(&cluster, i) == RAFT_LEARNER, i >= voters);
    wait_for_failover(&cluster, voters, 100 * SIM_MS);
    sim_node_start(cluster.brokers[voters].host.node);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 5 * SIM_SECOND));
    /* The active controller; one that is alone takes the metadata with it, and nobody else takes its place. */
    victim = controllers_leader(&cluster);
    if (voters > 1)
        wait_for_failover(&cluster, victim, SIM_SECOND);
    else
        sim_node_crash(cluster.brokers[victim].host.node, SIM_CRASH_POWER);
    sim_run_for(cluster.sim, 5 * SIM_SECOND);
    for (int32_t i = voters; i < cluster.count; i++) ck_assert_int_eq(role_of(&cluster, i), RAFT_LEARNER);
    sim_node_start(cluster.brokers[victim].host.node);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 5 * SIM_SECOND));
    ck_assert(sim_wait(cluster.sim, are_images_equal, &cluster, SIM_SECOND));
    controllers_end(&cluster);
}
END_TEST

START_TEST(a_replay_broker_that_was_away_catches_up_from_a_snapshot)
{
    struct controllers cluster;
    controllers_start_mixed(&cluster, 1, 3, (uint64_t)_i + 620);
    cluster.snapshot_log_bytes = 4000;
    sim_node_crash(cluster.brokers[0].host.node, SIM_CRASH_PROCESS);
    sim_node_start(cluster.brokers[0].host.node);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 10 * SIM_SECOND));
    sim_node_crash(cluster.brokers[2].host.node, SIM_CRASH_PROCESS);
    if (_i % 2) sim_disk_wipe(cluster.brokers[2].host.node);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, SIM_SECOND));
    for (int i = 0; i < 30; i++) {
        char name[16];
        snprintf(name, sizeof name, "t%d", i);
        controllers_create_topic(&cluster, name, 10, 2, KAFKA_NONE);
    }
    sim_node_start(cluster.brokers[2].host.node);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 10 * SIM_SECOND));
    ck_assert(sim_wait(cluster.sim, are_images_equal, &cluster, SIM_SECOND));
    ck_assert_int_eq(role_of(&cluster, 2), RAFT_LEARNER);
    ck_assert_uint_eq(map_count(&cluster.brokers[2].image.topics), 30);
    controllers_end(&cluster);
}
END_TEST

/* What `kafka-metadata-quorum describe --replication` shows. */
START_TEST(the_quorum_is_described_with_its_observers)
{
    struct controllers cluster;
    struct describe_quorum_request_partitions partition = {.partition_index = 0};
    struct describe_quorum_request_topics topic = {
        .topic_name = SLICE_LITERAL("__cluster_metadata"), .partitions = &partition, .partitions_count = 1};
    struct describe_quorum_request request = {.topics = &topic, .topics_count = 1};
    struct describe_quorum_response response;
    controllers_start_mixed(&cluster, 1, 3, 640);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 10 * SIM_SECOND));
    sim_run_for(cluster.sim, SIM_SECOND);
    controllers_forward(&cluster, 2, API_DESCRIBE_QUORUM, 2, &request, &response);
    const struct describe_quorum_response_partitions *described = &response.topics[0].partitions[0];
    ck_assert(!slice_is_null(response.error_message) && !slice_is_null(described->error_message));
    ck_assert_int_eq(described->current_voters_count, 1);
    ck_assert_int_eq(described->observers_count, 2);
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(described->observers[i].replica_id, i + 1);
        ck_assert_int_eq(described->observers[i].log_end_offset, described->high_watermark);
        ck_assert_int_gt(described->observers[i].last_caught_up_timestamp, 0);
        ck_assert(!uuid_is_zero(described->observers[i].replica_directory_id));
    }
    controllers_end(&cluster);
}
END_TEST

/* One log, described once: whatever a request repeats or misnames gets an error, as small as what was asked. */
START_TEST(a_quorum_request_that_repeats_itself_is_refused)
{
    struct controllers cluster;
    struct describe_quorum_request_partitions partitions[1000] = {{.partition_index = 0}};
    struct describe_quorum_request_topics topics[2] = {
        {.topic_name = SLICE_LITERAL("__cluster_metadata"), .partitions = partitions, .partitions_count = 1000},
        {.topic_name = SLICE_LITERAL("__cluster_metadata"), .partitions = partitions, .partitions_count = 1},
    };
    struct describe_quorum_request many = {.topics = topics, .topics_count = 1}, twice = {.topics = topics, .topics_count = 2};
    struct describe_quorum_response response;
    controllers_begin(&cluster, 3, 641);
    for (int i = 0; i < 2; i++) {
        controllers_forward(&cluster, 2, API_DESCRIBE_QUORUM, 2, i ? &twice : &many, &response);
        ck_assert_int_eq(response.topics_count, i ? 2 : 1);
        for (int p = 0; p < 1000; p++) {
            const struct describe_quorum_response_partitions *refused = &response.topics[0].partitions[p];
            ck_assert_int_eq(refused->error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
            ck_assert_int_eq(refused->current_voters_count, 0);
        }
        ck_assert_int_eq(response.nodes_count, 0);
    }
    controllers_end(&cluster);
}
END_TEST

/* ---- Kafka's tools on this port -------------------------------------------------------------------------------------- */

/* Asks the controller of node `to`; a NULL message is an empty body. Returns false if the controller closed the connection. */
static bool tool_request(struct controllers *cluster, int32_t to, int16_t key, int16_t version, int16_t answer_version, const void *message,
                         void *response)
{
    struct caller *caller = &cluster->caller;
    caller_connect(caller, &cluster->brokers[to].host, &cluster->brokers[to].host, CONTROLLER_PORT);
    if (message)
        caller_send(caller, key, version, message);
    else
        caller_send_raw(caller, key, version, version >= api_flexible_min(key), buf_create(0));
    ck_assert(caller_wait(caller, 5 * SIM_SECOND));
    if (caller->err) return false;
    memcpy(response, caller_answer_as(caller, answer_version), codec_struct_size(api_response(key)));
    caller_disconnect(caller);
    return true;
}

/* What `kafka-metadata-quorum --bootstrap-controller` does: any controller says who leads, and that one describes the quorum. */
START_TEST(tools_find_the_active_controller_from_any)
{
    struct controllers cluster;
    struct describe_cluster_request cluster_request = {.endpoint_type = 2};
    struct describe_cluster_response described;
    struct describe_quorum_request_partitions partition = {.partition_index = 0};
    struct describe_quorum_request_topics topic = {
        .topic_name = SLICE_LITERAL("__cluster_metadata"), .partitions = &partition, .partitions_count = 1};
    struct describe_quorum_request request = {.topics = &topic, .topics_count = 1};
    struct describe_quorum_response response;
    controllers_begin(&cluster, 3, 650);
    sim_run_for(cluster.sim, SIM_SECOND);
    int32_t leader = controllers_leader(&cluster);
    for (int32_t id = 0; id < 3; id++) {
        ck_assert(tool_request(&cluster, id, API_DESCRIBE_CLUSTER, 2, 2, &cluster_request, &described));
        ck_assert_int_eq(described.error_code, KAFKA_NONE);
        ck_assert_int_eq(described.controller_id, leader);
        ck_assert(slice_equal_str(described.cluster_id, controller_node_image(cluster.brokers[0].controller)->cluster_id));
        ck_assert_int_eq(described.brokers_count, 3);
        for (int i = 0; i < 3; i++) {
            ck_assert_int_eq(described.brokers[i].broker_id, i);
            ck_assert_int_eq(described.brokers[i].port, CONTROLLER_PORT);
            ck_assert(slice_equal_str(described.brokers[i].host, sim_node_host(cluster.brokers[i].host.node)));
        }
        ck_assert(tool_request(&cluster, id, API_DESCRIBE_QUORUM, 2, 2, &request, &response));
        const struct describe_quorum_response_partitions *found = &response.topics[0].partitions[0];
        ck_assert_int_eq(found->error_code, id == leader ? KAFKA_NONE : KAFKA_NOT_LEADER_OR_FOLLOWER);
        ck_assert_int_eq(found->current_voters_count, id == leader ? 3 : 0);
    }
    cluster_request.endpoint_type = 1;
    ck_assert(tool_request(&cluster, 0, API_DESCRIBE_CLUSTER, 2, 2, &cluster_request, &described));
    ck_assert_int_eq(described.error_code, KAFKA_MISMATCHED_ENDPOINT_TYPE);
    ck_assert(slice_equal_str(described.error_message, /* word for word as Kafka, whose tools print it */
                              "The request was sent to an endpoint of type CONTROLLER, but we wanted an endpoint of type BROKER"));
    cluster_request.endpoint_type = 3;
    ck_assert(tool_request(&cluster, 0, API_DESCRIBE_CLUSTER, 2, 2, &cluster_request, &described));
    ck_assert_int_eq(described.error_code, KAFKA_UNSUPPORTED_ENDPOINT_TYPE);
    controllers_end(&cluster);
}
END_TEST

static bool knows_no_leader(void *controller) { return ((struct controller_node *)controller)->leader.id == RAFT_NOBODY; }

START_TEST(a_tool_that_asks_during_an_election_waits_a_second_for_the_winner)
{
    struct controllers cluster;
    struct describe_cluster_request request = {.endpoint_type = 2};
    struct describe_cluster_response described;
    bool is_in_time = _i == 0;
    controllers_begin(&cluster, 3, 650);
    int32_t old = controllers_leader(&cluster);
    sim_net_set_delay(cluster.sim, 5 * SIM_MS, 0);
    ck_assert(controller_node_resign(cluster.brokers[old].controller));
    ck_assert(sim_wait(cluster.sim, knows_no_leader, cluster.brokers[old].controller, SIM_SECOND));
    for (int32_t id = 0; id < 3; id++) {
        sim_disk_stall_commits(cluster.brokers[id].host.node, sim_now_us(cluster.sim) + 100 * SIM_MS);
        if (!is_in_time && id != old) sim_node_crash(cluster.brokers[id].host.node, SIM_CRASH_POWER);
    }
    sim_net_set_delay(cluster.sim, 50, 100);
    ck_assert(tool_request(&cluster, old, API_DESCRIBE_CLUSTER, 2, 2, &request, &described));
    ck_assert((described.controller_id >= 0) == is_in_time);
    controllers_end(&cluster);
}
END_TEST

START_TEST(tools_are_told_what_is_served)
{
    struct controllers cluster;
    struct api_versions_request request = {.client_software_name = SLICE_LITERAL("t"), .client_software_version = SLICE_LITERAL("1")};
    struct api_versions_response response;
    controllers_begin(&cluster, 1, 651);
    for (int16_t version = 0; version <= 5; version++) {
        bool is_served = version <= 4;
        ck_assert(tool_request(&cluster, 0, API_API_VERSIONS, version, is_served ? version : 0, &request, &response));
        ck_assert_int_eq(response.error_code, is_served ? KAFKA_NONE : KAFKA_UNSUPPORTED_VERSION);
        ck_assert_int_eq(response.api_keys_count, is_served ? 23 : 1);
        ck_assert_int_eq(response.finalized_features_count, version >= 3 && is_served ? 7 : 0);
    }
    ck_assert_msg(!tool_request(&cluster, 0, API_METADATA, 1, 1, NULL, NULL), "a broker's API ends the connection");
    ck_assert_msg(!tool_request(&cluster, 0, API_DESCRIBE_CLUSTER, 1, 1, NULL, NULL), "so does a request without a body");
    controllers_end(&cluster);
}
END_TEST

/* What `kafka-features --bootstrap-controller upgrade` does. It is refused for a feature that nobody has: that needs no broker. */
START_TEST(tools_change_the_cluster_through_the_active_controller)
{
    struct controllers cluster;
    struct update_features_request_feature_updates features[] = {
        {.feature = SLICE_LITERAL("eligible.leader.replicas.version"), .max_version_level = 0, .upgrade_type = 2},
        {.feature = SLICE_LITERAL("no.such.feature"), .max_version_level = 1, .upgrade_type = 1},
    };
    struct update_features_request request = {.feature_updates = features, .feature_updates_count = 1, .timeout_ms = 1000};
    struct update_features_response response;
    controllers_begin(&cluster, 3, 652);
    int32_t leader = controllers_leader(&cluster);
    const struct image *image = controller_node_image(cluster.brokers[leader].controller);
    for (int32_t id = 0; id < 3; id++) {
        if (id == leader) continue;
        ck_assert(tool_request(&cluster, id, API_UPDATE_FEATURES, 1, 1, &request, &response));
        ck_assert_int_eq(response.error_code, KAFKA_NOT_CONTROLLER);
    }
    ck_assert_int_eq(image_feature_level(image, "eligible.leader.replicas.version"), 1);
    ck_assert(tool_request(&cluster, leader, API_UPDATE_FEATURES, 1, 1, &request, &response));
    ck_assert_int_eq(response.error_code, KAFKA_NONE);
    ck_assert_int_eq(image_feature_level(image, "eligible.leader.replicas.version"), 0);
    request.feature_updates_count = 2;
    ck_assert(tool_request(&cluster, leader, API_UPDATE_FEATURES, 1, 1, &request, &response));
    ck_assert_int_eq(response.error_code, KAFKA_INVALID_UPDATE_VERSION);
    ck_assert_msg(!tool_request(&cluster, leader, API_UPDATE_FEATURES, 1, 1, NULL, NULL), "a request without a body ends the connection");
    controllers_end(&cluster);
}
END_TEST

/* The voter is removed and added again. controller.quorum.voters has its address, so UpdateRaftVoter can only confirm that. */
START_TEST(tools_change_the_voters)
{
    struct controllers cluster;
    struct remove_raft_voter_response removed;
    struct add_raft_voter_response added;
    struct update_raft_voter_response updated;
    controllers_begin(&cluster, 3, 653);
    int32_t leader = controllers_leader(&cluster), id = (leader + 1) % 3;
    const struct raft_node *node = controller_node_raft(cluster.brokers[leader].controller);
    const struct raft *raft = raft_node_raft(node);
    const struct raft_node_voter *address = raft_node_address(node, id);
    struct uuid directory = raft_membership_now(raft)->current.voters[id].directory_id;
    struct remove_raft_voter_request removal = {.voter_id = id, .voter_directory_id = directory};
    struct add_raft_voter_request_listeners at = {
        .name = SLICE_LITERAL("CONTROLLER"), .host = slice_str(address->host), .port = address->port};
    struct add_raft_voter_request add = {.timeout_ms = 3000,
                                         .voter_id = id,
                                         .voter_directory_id = directory,
                                         .listeners = &at,
                                         .listeners_count = 1,
                                         .ack_when_committed = true};
    struct update_raft_voter_request_listeners moved = {.name = at.name, .host = at.host, .port = at.port};
    struct update_raft_voter_request update = {.voter_id = id, .voter_directory_id = directory, .listeners = &moved, .listeners_count = 1};
    for (int again = 0; again < 2; again++) {
        ck_assert(tool_request(&cluster, leader, API_REMOVE_RAFT_VOTER, 0, 0, &removal, &removed));
        ck_assert_int_eq(removed.error_code, again ? KAFKA_VOTER_NOT_FOUND : KAFKA_NONE);
    }
    ck_assert(raft_membership_is_settled(raft) && raft_membership_now(raft)->current.count == 2);
    for (int again = 0; again < 2; again++) {
        ck_assert(tool_request(&cluster, leader, API_ADD_RAFT_VOTER, 1, 1, &add, &added));
        ck_assert_int_eq(added.error_code, again ? KAFKA_DUPLICATE_VOTER : KAFKA_NONE);
    }
    ck_assert(raft_membership_is_settled(raft) && raft_membership_now(raft)->current.count == 3);
    ck_assert(tool_request(&cluster, leader, API_UPDATE_RAFT_VOTER, 0, 0, &update, &updated));
    ck_assert_int_eq(updated.error_code, KAFKA_FENCED_LEADER_EPOCH);
    update.current_leader_epoch = updated.current_leader.leader_epoch;
    for (int elsewhere = 0; elsewhere < 2; elsewhere++, moved.port++) {
        ck_assert(tool_request(&cluster, leader, API_UPDATE_RAFT_VOTER, 0, 0, &update, &updated));
        ck_assert_int_eq(updated.error_code, elsewhere ? KAFKA_INVALID_REQUEST : KAFKA_NONE);
    }
    controllers_end(&cluster);
}
END_TEST

/* What `kafka-reassign-partitions --bootstrap-controller` does with --list and --cancel. */
START_TEST(tools_ask_the_active_controller_about_reassignments)
{
    struct controllers cluster;
    struct list_partition_reassignments_request list = {.topics_count = -1, .timeout_ms = 1000};
    struct list_partition_reassignments_response listed;
    struct alter_partition_reassignments_request_partitions partition = {.replicas_count = -1};
    struct alter_partition_reassignments_request_topics topic = {
        .name = SLICE_LITERAL("nothing"), .partitions = &partition, .partitions_count = 1};
    struct alter_partition_reassignments_request cancel = {.topics = &topic, .topics_count = 1, .timeout_ms = 1000};
    struct alter_partition_reassignments_response cancelled;
    controllers_begin(&cluster, 3, 653);
    int32_t leader = controllers_leader(&cluster);
    for (int32_t id = 0; id < 3; id++) {
        int16_t expected = id == leader ? KAFKA_NONE : KAFKA_NOT_CONTROLLER;
        ck_assert(tool_request(&cluster, id, API_LIST_PARTITION_REASSIGNMENTS, 0, 0, &list, &listed));
        ck_assert_int_eq(listed.error_code, expected);
        ck_assert_int_eq(listed.topics_count, 0);
        ck_assert(slice_is_null(listed.error_message)); /* as Kafka */
        ck_assert(tool_request(&cluster, id, API_ALTER_PARTITION_REASSIGNMENTS, 1, 1, &cancel, &cancelled));
        ck_assert_int_eq(cancelled.error_code, expected);
        if (id == leader) ck_assert_int_eq(cancelled.responses[0].partitions[0].error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    }
    controllers_end(&cluster);
}
END_TEST

/* ---- faults from a seed ---------------------------------------------------------------------------------------------- */

/* A client that asks whoever it thinks leads, and forgets. */
struct chaos_client {
    struct channel_call call;
    struct channel *channel;
    struct controllers *cluster;
};

static void on_chaos_closed(void *user, struct channel *, enum err, int64_t)
{
    struct chaos_client *client = user;
    client->channel = NULL;
}

static void on_chaos_answer(struct channel_call *, enum err, struct buf *, struct slice, int64_t) {}

static void destroy_client(void *user)
{
    struct chaos_client *client = user;
    if (client->channel) channel_close(client->channel);
    client->channel = NULL;
}

static void chaos_request(struct chaos_client *client, struct env *env, struct prng *prng, uint32_t n)
{
    char name[16], host[16];
    snprintf(name, sizeof name, "t%u", n % 15);
    struct writer body;
    writer_init(&body, 256);
    bool is_delete = prng_chance(prng, 1, 3);
    struct slice topic_name = slice_str(name);
    struct create_topics_request_topics topic = {.name = topic_name, .num_partitions = 7, .replication_factor = 3};
    struct create_topics_request create = {.topics = &topic, .topics_count = 1, .timeout_ms = 1000};
    struct delete_topics_request delete = {.topic_names = &topic_name, .topic_names_count = 1, .timeout_ms = 1000};
    int16_t key = is_delete ? API_DELETE_TOPICS : API_CREATE_TOPICS;
    ck_assert_int_eq(codec_encode(api_request(key), 5, is_delete ? (void *)&delete : (void *)&create, &body), ERR_OK);
    Skiff__Sender sender;
    Skiff__ForwardRequest request;
    skiff__sender__init(&sender);
    skiff__forward_request__init(&request);
    request.sender = &sender, request.api_key = key, request.api_version = 5, request.body = pb_lend_bytes(writer_slice(&body));
    if (client->channel) channel_close(client->channel);
    struct channel_handler handler = {.on_closed = on_chaos_closed, .user = client};
    int32_t leader = controllers_leader(client->cluster);
    snprintf(host, sizeof host, "node%d", leader >= 0 && prng_chance(prng, 3, 4) ? leader : (int32_t)prng_below(prng, 3));
    client->channel = channel_open(env, NULL, host, CONTROLLER_PORT, "chaos", SIM_SECOND, 64 << 20, &handler);
    client->call = (struct channel_call){.api_key = PRIVATE_API_FORWARD, .done = on_chaos_answer};
    struct env_piece piece = env_piece_buf(pb_pack(&request.base));
    channel_send(client->channel, &client->call, &piece, 1, 2 * SIM_SECOND);
    writer_deinit(&body);
}

static void inject_fault(struct controllers *cluster, struct prng *prng)
{
    struct sim_node *node = cluster->brokers[prng_below(prng, 3)].host.node;
    switch (prng_below(prng, 8)) {
    case 0: sim_net_partition(cluster->sim, 1u << prng_below(prng, 3), 7); break;
    case 1: sim_net_block(cluster->sim, node, cluster->brokers[prng_below(prng, 3)].host.node); break;
    case 2: sim_net_heal(cluster->sim); break;
    case 3: sim_net_cut(cluster->sim, node, NULL); break;
    case 4:
        if (sim_node_is_running(node)) sim_node_crash(node, prng_chance(prng, 1, 2) ? SIM_CRASH_PROCESS : SIM_CRASH_POWER);
        break;
    case 5:
        if (sim_node_is_running(node)) sim_node_pause(node);
        break;
    case 6:
        if (sim_node_is_running(node)) sim_node_resume(node);
        break;
    default:
        sim_net_heal(cluster->sim);
        for (int32_t i = 0; i < 3; i++)
            if (!controllers_is_running(cluster, i)) sim_node_start(cluster->brokers[i].host.node);
    }
}

static bool is_settled_and_equal(void *context) { return controllers_are_settled(context) && are_images_equal(context); }

START_TEST(a_replay_faults_from_a_seed_leave_equal_images)
{
    struct controllers cluster;
    controllers_start(&cluster, 3, (uint64_t)_i + 1000);
    cluster.snapshot_log_bytes = 8000;
    struct chaos_client client = {.cluster = &cluster};
    struct host host;
    host_add(&host, cluster.sim, "client", (struct host_program){.destroy = destroy_client, .user = &client});
    sim_node_start(host.node);
    struct prng prng = sim_prng(cluster.sim, "chaos");
    for (uint32_t step = 0; step < 300; step++) {
        chaos_request(&client, host.env, &prng, step);
        if (prng_chance(&prng, 1, 8)) inject_fault(&cluster, &prng);
        sim_run_for(cluster.sim, prng_range(&prng, 1, 150) * SIM_MS);
    }
    sim_net_heal(cluster.sim);
    for (int32_t i = 0; i < 3; i++) {
        if (!controllers_is_running(&cluster, i))
            sim_node_start(cluster.brokers[i].host.node);
        else
            sim_node_resume(cluster.brokers[i].host.node);
    }
    ck_assert_msg(sim_wait(cluster.sim, is_settled_and_equal, &cluster, 30 * SIM_SECOND), "seed %d", _i);
    controllers_end(&cluster);
}
END_TEST

START_TEST(silent_broker_is_fenced_after_its_session)
{
    struct controllers cluster;
    controllers_begin(&cluster, 3, 300);
    controllers_create_topic(&cluster, "t", 9, 3, KAFKA_NONE);
    victim = (controllers_leader(&cluster) + 1) % 3;
    sim_node_pause(cluster.brokers[victim].host.node);
    sim_run_for(cluster.sim, 8 * SIM_SECOND);
    ck_assert_msg(!has_moved(&cluster), "a paused process refuses no connect: silence is no evidence");
    ck_assert(sim_wait(cluster.sim, has_moved, &cluster, 3 * SIM_SECOND));
    sim_node_resume(cluster.brokers[victim].host.node);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, 5 * SIM_SECOND));
    controllers_end(&cluster);
}
END_TEST

START_TEST(paused_lone_node_does_not_fence_itself)
{
    struct controllers cluster;
    controllers_start(&cluster, 1, 600);
    ck_assert(sim_wait(cluster.sim, controllers_are_settled, &cluster, SIM_SECOND));
    controllers_create_topic(&cluster, "t", 1, 1, KAFKA_NONE);
    sim_run_for(cluster.sim, 3 * SIM_SECOND);
    for (int i = 0; i < 5; i++) {
        sim_node_pause(cluster.brokers[0].host.node);
        sim_run_for(cluster.sim, (5 + 7 * i) * SIM_SECOND);
        sim_node_resume(cluster.brokers[0].host.node);
        sim_run_for(cluster.sim, 2 * SIM_SECOND);
        ck_assert_int_eq(image_topic_by_name(&cluster.brokers[0].image, SLICE_LITERAL("t"))->partitions[0].leader_epoch, 0);
    }
    controllers_end(&cluster);
}
END_TEST

static bool has_left(void *context) { return ((struct controllers *)context)->brokers[victim].has_left; }

START_TEST(controlled_shutdown_is_quick_and_moves_all)
{
    struct controllers cluster;
    controllers_begin(&cluster, 3, (uint64_t)_i + 400);
    controllers_create_topic(&cluster, "t", 9, 3, KAFKA_NONE);
    victim = 1;
    int64_t begin = sim_now_us(cluster.sim);
    cluster.brokers[1].wants_shutdown = true;
    env_timer_set(cluster.brokers[1].host.env, &cluster.brokers[1].timer, begin);
    ck_assert(sim_wait(cluster.sim, has_left, &cluster, 5 * SIM_SECOND));
    ck_assert_msg(sim_now_us(cluster.sim) - begin < 200 * SIM_MS, "took %lld us", (long long)(sim_now_us(cluster.sim) - begin));
    ck_assert(has_moved(&cluster));
    controllers_end(&cluster);
}
END_TEST

START_TEST(u_deny_a_restarted_controller_decides_only_after_catching_up)
{
    struct controllers cluster;
    controllers_begin(&cluster, 3, (uint64_t)_i + 1);
    const int32_t leader = controllers_leader(&cluster), other = (leader + 1) % 3;
    const struct model_broker *follower = &cluster.brokers[other];
    controllers_create_topic(&cluster, "t", 3, 3, KAFKA_NONE);
    wait_for_failover(&cluster, other, 100 * SIM_MS);
    const int64_t missed_index = cluster.brokers[leader].controller->image.index, deadline_us = sim_now_us(cluster.sim) + 5 * SIM_SECOND;
    sim_node_start(follower->host.node);
    while (!follower->controller->authorizer->is_loaded) ck_assert(sim_step(cluster.sim) && sim_now_us(cluster.sim) < deadline_us);
    ck_assert_int_ge(follower->controller->image.index, missed_index);
    controllers_end(&cluster);
}
END_TEST

/* Plays the leader `from` in `term`, whose log is that of the receiver. */
static void play_heartbeat(struct controllers *cluster, int32_t from, int32_t to, int64_t term, int64_t commit)
{
    const struct raft *raft = raft_node_raft(cluster->brokers[to].controller->raft);
    const struct raft_voters *voters = &raft_membership_now(raft)->current;
    struct raft_message message = {.type = RAFT_HEARTBEAT,
                                   .from = voters->voters[from],
                                   .to = voters->voters[to],
                                   .cluster_id = raft_cluster_id(raft),
                                   .generation = raft_generation(raft),
                                   .term = term,
                                   .heartbeat = {.commit = commit, .leader_commit = commit}};
    caller_connect(&cluster->caller, &cluster->brokers[to].host, &cluster->brokers[to].host, CONTROLLER_PORT);
    caller_send_raw(&cluster->caller, raft_wire_key(RAFT_HEARTBEAT), 0, false, raft_wire_encode(&message, SLICE_NULL));
    ck_assert(caller_wait(&cluster->caller, SIM_SECOND));
    ck_assert_int_eq(cluster->brokers[to].controller->leader.id, from);
    caller_disconnect(&cluster->caller);
}

/* The new leader does not know yet that the last change is committed. That change could have revoked an ACL. */
START_TEST(u_deny_a_restarted_controller_does_not_trust_the_first_commit_index_of_a_new_leader)
{
    struct controllers cluster;
    controllers_begin(&cluster, 3, 1);
    const int32_t leader = controllers_leader(&cluster), heir = (leader + 1) % 3, other = (leader + 2) % 3;
    const struct model_broker *follower = &cluster.brokers[other];
    const int64_t old_index = follower->controller->image.index, term = follower->controller->leader.term;
    controllers_create_topic(&cluster, "t", 3, 3, KAFKA_NONE);
    for (int32_t i = 0; i < 3; i++) sim_node_crash(cluster.brokers[i].host.node, SIM_CRASH_PROCESS);
    sim_node_start(follower->host.node);
    play_heartbeat(&cluster, leader, other, term, 0);
    play_heartbeat(&cluster, heir, other, term + 1, old_index);
    ck_assert_int_eq(follower->controller->image.index, old_index);
    ck_assert(!follower->controller->authorizer->is_loaded);
    sim_node_start(cluster.brokers[heir].host.node);
    ck_assert(sim_wait(cluster.sim, is_true, &follower->controller->authorizer->is_loaded, 10L * SIM_SECOND));
    ck_assert(image_topic_by_name(&follower->controller->image, SLICE_LITERAL("t")));
    controllers_end(&cluster);
}
END_TEST

static bool knows_both_disks(void *raft) { return raft_node_peers_status(raft, NULL, 0) == 4; }

START_TEST(n_metric_a_node_with_a_new_disk_has_one_lag)
{
    struct controllers cluster;
    struct metrics page;
    controllers_begin(&cluster, 3, 1);
    const int32_t leader = controllers_leader(&cluster);
    struct sim_node *wiped = cluster.brokers[(leader + 1) % 3].host.node;
    sim_node_crash(wiped, SIM_CRASH_PROCESS);
    sim_disk_wipe(wiped);
    sim_node_start(wiped);
    ck_assert(sim_wait(cluster.sim, knows_both_disks, cluster.brokers[leader].controller->raft, 5 * SIM_SECOND));
    metrics_init(&page, 10);
    controller_node_measure(cluster.brokers[leader].controller, &page);
    ck_assert_uint_eq(page.series[METRIC_RAFT_PEER_LAG].count, 2);
    metrics_deinit(&page);
    controllers_end(&cluster);
}
END_TEST

START_TEST(a_malformed_raft_request_closes_only_its_connection)
{
    struct controllers cluster;
    controllers_begin(&cluster, 3, 1);
    int32_t leader = controllers_leader(&cluster);
    caller_connect(&cluster.caller, &cluster.brokers[leader].host, &cluster.brokers[leader].host, CONTROLLER_PORT);
    caller_send_raw(&cluster.caller, PRIVATE_API_VOTE, PRIVATE_API_VERSION, false, buf_copy(SLICE_LITERAL("\xff")));
    CHECK(caller_wait(&cluster.caller, SIM_SECOND) && cluster.caller.err != ERR_OK);
    sim_run_for(cluster.sim, 10 * SIM_SECOND);
    CHECK_EQ(controllers_leader(&cluster), leader);
    controllers_create_topic(&cluster, "t", 1, 3, KAFKA_NONE);
    controllers_end(&cluster);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(one_node_is_born_registers_and_creates_topics),
        TEST_LOOP(a_repeated_deletion_does_not_hit_the_next_topic_of_that_name, 0, 2),
        TEST(idle_controllers_leave_their_disks_alone),
        TEST_LOOP(three_nodes_all_apply_before_create_topics_answers, 0, 5),
        TEST(operation_that_waits_builds_its_locks_once_an_image),
        TEST(limits_of_clients_do_not_hold_up_replication),
        TEST_LOOP(q_leader_killed_broker_is_replaced_on_evidence, 0, 10),
        TEST_LOOP(b_epoch_quick_restart_replaces_the_dead_incarnation, 0, 10),
        TEST_LOOP(b_epoch_restart_of_all_nodes_needs_no_timeout, 0, 10),
        TEST_LOOP(a_replay_voter_that_was_away_catches_up_from_a_snapshot, 0, 5),
        TEST_LOOP(brokers_without_a_vote_follow_their_controllers, 0, 6),
        TEST_LOOP(a_replay_broker_that_was_away_catches_up_from_a_snapshot, 0, 4),
        TEST(the_quorum_is_described_with_its_observers),
        TEST(a_quorum_request_that_repeats_itself_is_refused),
        TEST(tools_find_the_active_controller_from_any),
        TEST_LOOP(a_tool_that_asks_during_an_election_waits_a_second_for_the_winner, 0, 2),
        TEST(tools_are_told_what_is_served),
        TEST(tools_change_the_voters),
        TEST(tools_change_the_cluster_through_the_active_controller),
        TEST(tools_ask_the_active_controller_about_reassignments),
        TEST_LOOP(a_replay_faults_from_a_seed_leave_equal_images, 0, 30),
        TEST(silent_broker_is_fenced_after_its_session),
        TEST(paused_lone_node_does_not_fence_itself),
        TEST_LOOP(controlled_shutdown_is_quick_and_moves_all, 0, 5),
        TEST_LOOP(u_deny_a_restarted_controller_decides_only_after_catching_up, 0, 5),
        TEST(u_deny_a_restarted_controller_does_not_trust_the_first_commit_index_of_a_new_leader),
        TEST(n_metric_a_node_with_a_new_disk_has_one_lag),
        TEST(a_malformed_raft_request_closes_only_its_connection),
    };
    return check_main("controller_node", tests, COUNT_OF(tests), NULL, NULL);
}
