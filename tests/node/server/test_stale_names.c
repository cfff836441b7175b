/* Three whole nodes, one of which gets a stale DNS answer for another. test_raft_voters.c tests the quorum's part. */
#include "tests/node/fixture/nodes.h"

#include "broker/replication/replica_peers_internal.h"
#include "common/mem.h"
#include "proto/errors.h"
#include "tests/support/suite.h"

static struct fixture *f;

static void teardown(void) { fixture_end(f); }

/* The topic `t` has one partition, which node 0 leads. */
static void begin(void)
{
    f = fixture_create_nodes("", 3);
    fixture_create_topic_on(f, "t", (int32_t[]){0, 1, 2}, 3);
    sim_run_for(f->sim, 2L * SIM_SECOND);
}

static void misdirect(int32_t client, int32_t named, int32_t reached)
{
    sim_net_misdirect(f->nodes[client].host.node, f->nodes[named].host.node, f->nodes[reached].host.node);
}

static const struct image_partition *newest_partition(void)
{
    for (int32_t i = 0; i < 3; i++)
        if (controller_node_is_leader(f->nodes[i].controller)) return &fixture_topic(f, i, "t")->partitions[0];
    return &fixture_topic(f, 0, "t")->partitions[0];
}

static bool is_whole(void *context) { return fixture_is_active(context) && newest_partition()->isr_count == 3; }

static int32_t controller_id(void)
{
    int32_t id = 0;
    while (!controller_node_is_leader(f->nodes[id].controller)) ck_assert_int_lt(++id, 3);
    return id;
}

/* Neither of the two is the controller, so only the fetcher is misled. In one case it reaches its own broker. */
START_TEST(a_follower_is_back_in_sync_when_a_stale_name_has_expired)
{
    f = fixture_create_nodes("replica.lag.time.max.ms=5000\nbroker.demotion.enable=false\n", 3);
    int32_t controller = controller_id(), leader = (controller + 1) % 3, follower = (controller + 2) % 3;
    fixture_create_topic_on(f, "t", (int32_t[]){leader, follower, controller}, 3);
    misdirect(follower, leader, _i ? follower : controller);
    sim_net_cut(f->sim, f->nodes[leader].host.node, f->nodes[follower].host.node);
    fixture_send_record(&f->caller, "t", 0);
    sim_run_for(f->sim, 15L * SIM_SECOND);
    ck_assert(newest_partition()->leader == leader && !node_ids_contain(image_isr(newest_partition()), follower));
    sim_net_heal(f->sim);
    ck_assert(sim_wait(f->sim, is_whole, f, 10L * SIM_SECOND));
}
END_TEST

static bool has_two_in_sync(void *) { return newest_partition()->isr_count == 2; }

/* 0: the name leads to a node of the same cluster; 1: to the controller of another cluster. */
START_TEST(a_broker_is_active_again_when_its_controllers_name_is_right)
{
    begin();
    struct fixture *other = fixture_add_nodes(f->sim, "other", "", 1);
    sim_node_start(other->nodes[0].host.node);
    ck_assert(sim_wait(f->sim, fixture_is_active, other, 10L * SIM_SECOND));
    int32_t controller = controller_id(), misled = (controller + 1) % 3;
    const struct fixture_node *reached = _i ? &other->nodes[0] : &f->nodes[(controller + 2) % 3];
    sim_net_misdirect(f->nodes[misled].host.node, f->nodes[controller].host.node, reached->host.node);
    sim_net_cut(f->sim, f->nodes[misled].host.node, f->nodes[controller].host.node);
    ck_assert(sim_wait(f->sim, has_two_in_sync, NULL, 30L * SIM_SECOND));
    sim_net_heal(f->sim);
    ck_assert(sim_wait(f->sim, is_whole, f, 30L * SIM_SECOND));
    sim_node_crash(other->nodes[0].host.node, SIM_CRASH_PROCESS);
    sim_node_crash(other->client.node, SIM_CRASH_PROCESS);
    mem_free(other);
}
END_TEST

static const struct replica *leaders_replica(void)
{
    struct uuid id = fixture_topic(f, 0, "t")->id;
    return replica_find(replicas_with(f->nodes[0].broker, id, 0), id, 0);
}

static struct peer_call question;
static bool has_cleaner_answered;

static void on_cleaner_answer(struct peer_call *, const void *response, int64_t)
{
    has_cleaner_answered = replica_cleaner_response(response) != NULL;
}

static bool ask_cleaner_of(int32_t broker_id)
{
    question = (struct peer_call){.done = on_cleaner_answer};
    ck_assert(replica_send_cleaner_request(&question, leaders_replica(), broker_id, 0));
    sim_run_for(f->sim, SIM_SECOND);
    ck_assert(!peer_call_is_pending(&question));
    return has_cleaner_answered;
}

/* If the leader took the answer of node 1 for that of node 2, it could remove a tombstone that node 2 still needs. */
START_TEST(c_agree_no_replica_answers_for_another)
{
    begin();
    misdirect(0, 2, 1);
    ck_assert(ask_cleaner_of(1));
    ck_assert(!ask_cleaner_of(2));
    sim_net_heal(f->sim);
    ck_assert(ask_cleaner_of(2));
}
END_TEST

enum { NO_RESPONSE = -100 };
static int listed_error;

static void on_offsets_listed(struct peer_call *, const void *response, int64_t)
{
    listed_error = response ? ((const struct list_offsets_response *)response)->topics->partitions->error_code : NO_RESPONSE;
}

static int list_offsets_at_leader(struct peers *pool)
{
    struct list_offsets_request_partitions partition = {.current_leader_epoch = -1, .timestamp = -1};
    struct list_offsets_request_topics topic = {.name = SLICE_LITERAL("t"), .partitions = &partition, .partitions_count = 1};
    question = (struct peer_call){.api_key = API_LIST_OFFSETS, .api_version = 4, .timeout_ms = 500, .done = on_offsets_listed};
    ck_assert(peer_send(pool, &question, 0, &(struct list_offsets_request){.replica_id = -1, .topics = &topic, .topics_count = 1}));
    sim_run_for(f->sim, SIM_SECOND);
    return listed_error;
}

static struct peers *create_pool(void)
{
    return peers_create(replica_manager_network(first_replicas(f->nodes[1].broker)), (struct peer_options){.purpose = "test"});
}

START_TEST(a_pool_passes_on_no_response_of_the_wrong_broker)
{
    begin();
    struct peers *pool = create_pool();
    misdirect(1, 0, 2);
    ck_assert_int_eq(list_offsets_at_leader(pool), NO_RESPONSE);
    sim_net_heal(f->sim);
    ck_assert_int_eq(list_offsets_at_leader(pool), KAFKA_NONE);
    peers_destroy(pool);
}
END_TEST

static void ignore_response(struct peer_call *, const void *, int64_t) {}

START_TEST(the_wrong_broker_carries_out_no_request)
{
    begin();
    fixture_fill(f, "t", -1, 3, fixture_batch("a"));
    struct peers *pool = create_pool();
    struct delete_records_request_partitions partition = {.offset = 2};
    struct delete_records_request_topics topic = {.name = SLICE_LITERAL("t"), .partitions = &partition, .partitions_count = 1};
    misdirect(1, 2, 0);
    question = (struct peer_call){.api_key = API_DELETE_RECORDS, .api_version = 1, .timeout_ms = 500, .done = ignore_response};
    ck_assert(peer_send(pool, &question, 2, &(struct delete_records_request){.topics = &topic, .topics_count = 1, .timeout_ms = 400}));
    sim_run_for(f->sim, SIM_SECOND);
    ck_assert_int_eq(fixture_fetch(f, 11, "t", 0, 0, "")->responses->partitions->log_start_offset, 0);
    peers_destroy(pool);
}
END_TEST

/* The name now leads to a host where no broker listens, so a new connection would fail as it does without DNS. */
START_TEST(a_pool_keeps_a_good_connection_while_its_name_is_useless)
{
    begin();
    struct peers *pool = create_pool();
    ck_assert_int_eq(list_offsets_at_leader(pool), KAFKA_NONE);
    sim_net_misdirect(f->nodes[1].host.node, f->nodes[0].host.node, f->client.node);
    for (int i = 0; i < 300; i++) ck_assert_int_eq(list_offsets_at_leader(pool), KAFKA_NONE);
    peers_destroy(pool);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(a_follower_is_back_in_sync_when_a_stale_name_has_expired, 0, 2),
        TEST_LOOP(a_broker_is_active_again_when_its_controllers_name_is_right, 0, 2),
        TEST(c_agree_no_replica_answers_for_another),
        TEST(a_pool_passes_on_no_response_of_the_wrong_broker),
        TEST(the_wrong_broker_carries_out_no_request),
        TEST(a_pool_keeps_a_good_connection_while_its_name_is_useless),
    };
    return check_main("stale names", tests, COUNT_OF(tests), NULL, teardown);
}
