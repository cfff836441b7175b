/* Three whole nodes, one of which gets a stale DNS answer for another. test_raft_voters.c tests the quorum's part. */
#include "tests/node/fixture/nodes.h"

#include "broker/replication/replica_peers_internal.h"
#include "proto/errors.h"
#include "tests/support/suite.h"

static struct fixture *f;

static void teardown(void) { fixture_end(f); }

/* The topic `t` has one partition, which node 0 leads. */
static void begin(void)
{
    f = fixture_create_nodes("", 3);
    fixture_create_topic_on(f, "t", (int32_t[]){0, 1, 2}, 3);
    sim_run_for(f->sim, 2 * SIM_SECOND);
}

static void misdirect(int32_t client, int32_t named, int32_t reached)
{
    sim_net_misdirect(f->nodes[client].host.node, f->nodes[named].host.node, f->nodes[reached].host.node);
}

static bool is_whole(void *context)
{
    return fixture_is_active(context) && fixture_topic(context, 2, "t")->partitions[0].isr_count == 3;
}

static bool has_lost_a_replica(void *context) { return fixture_topic(context, 2, "t")->partitions[0].isr_count < 3; }

/* In one of the two cases the follower reaches itself. */
START_TEST(all_replicas_are_back_in_sync_when_a_stale_name_has_expired)
{
    begin();
    misdirect(1, 0, _i);
    sim_net_cut(f->sim, f->nodes[0].host.node, f->nodes[1].host.node);
    fixture_send_record(&f->caller, "t", 0);
    ck_assert(sim_wait(f->sim, has_lost_a_replica, f, 60 * SIM_SECOND));
    sim_net_heal(f->sim);
    ck_assert(sim_wait(f->sim, is_whole, f, 10 * SIM_SECOND));
}
END_TEST

static const struct replica *leaders_replica(void)
{
    struct uuid id = fixture_topic(f, 0, "t")->id;
    return replica_find(replicas_with(f->nodes[0].broker, id, 0), id, 0);
}

static struct peer_call question;
static bool has_cleaner_answered;

static void on_cleaner_answer(struct peer_call *call, const void *response, int64_t now_us)
{
    (void)call, (void)now_us;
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

static int16_t listed_error;

static void on_offsets_listed(struct peer_call *call, const void *response, int64_t now_us)
{
    (void)call, (void)now_us;
    ck_assert_ptr_nonnull(response);
    listed_error = ((const struct list_offsets_response *)response)->topics->partitions->error_code;
}

static int16_t list_offsets_at_leader(struct peers *pool)
{
    struct list_offsets_request_partitions partition = {.current_leader_epoch = -1, .timestamp = -1};
    struct list_offsets_request_topics topic = {.name = SLICE_LITERAL("t"), .partitions = &partition, .partitions_count = 1};
    question = (struct peer_call){.api_key = API_LIST_OFFSETS, .api_version = 4, .timeout_ms = 500, .done = on_offsets_listed};
    ck_assert(peer_send(pool, &question, 0, &(struct list_offsets_request){.replica_id = -1, .topics = &topic, .topics_count = 1}));
    sim_run_for(f->sim, SIM_SECOND);
    return listed_error;
}

START_TEST(a_pool_renews_a_connection_to_the_wrong_broker)
{
    begin();
    struct peers *pool =
        peers_create(replica_manager_network(first_replicas(f->nodes[1].broker)), (struct peer_options){.purpose = "test"});
    misdirect(1, 0, 2);
    ck_assert_int_eq(list_offsets_at_leader(pool), KAFKA_NOT_LEADER_OR_FOLLOWER);
    sim_net_heal(f->sim);
    sim_run_for(f->sim, 60 * SIM_SECOND);
    ck_assert_int_eq(list_offsets_at_leader(pool), KAFKA_NONE);
    peers_destroy(pool);
}
END_TEST

/* A follower that learns late of a move is refused by the old leader. Its idle partitions there must keep their fetch session. */
START_TEST(a_refusal_by_the_right_broker_closes_no_connection)
{
    begin();
    fixture_create_topic_on(f, "idle", (int32_t[]){0, 1, 2}, 3);
    sim_run_for(f->sim, 2 * SIM_SECOND);
    sim_env_hold_up(f->nodes[_i].controller_loop, 200 * SIM_MS);
    ck_assert_int_eq(fixture_reassign(f, "t", (int32_t[]){1, 2}, 2), KAFKA_NONE);
    sim_run_for(f->sim, 10 * SIM_SECOND);
    ck_assert_int_eq(fixture_topic(f, 0, "t")->partitions[0].leader, 1);
    ck_assert_uint_eq(sim_mark_count(f->sim, "a connection to a doubtful peer was closed"), 0);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(all_replicas_are_back_in_sync_when_a_stale_name_has_expired, 1, 3),
        TEST(c_agree_no_replica_answers_for_another),
        TEST(a_pool_renews_a_connection_to_the_wrong_broker),
        TEST_LOOP(a_refusal_by_the_right_broker_closes_no_connection, 1, 3),
    };
    return check_main("stale names", tests, COUNT_OF(tests), NULL, teardown);
}
