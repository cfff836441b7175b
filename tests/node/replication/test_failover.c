/* Three whole nodes in the simulator: what clients are told while a leader is lost, and what they cannot bring about. */
#include "tests/node/fixture/nodes.h"

#include "broker/handlers/leader_hold.h"
#include "broker/replication/replica_manager.h"
#include "common/metrics.h"
#include "proto/errors.h"
#include "tests/support/suite.h"

static const struct image_partition *seen_by(const struct fixture *f, int32_t node)
{
    const struct image_topic *topic = fixture_topic(f, node, "events");
    ck_assert_ptr_nonnull(topic);
    return &topic->partitions[0];
}

static bool is_in_sync(void *context)
{
    const struct fixture *f = context;
    for (int32_t i = 0; i < f->node_count; i++) {
        const struct image_topic *topic = fixture_topic(f, i, "events");
        if (!topic || topic->partitions[0].isr_count != f->node_count) return false;
    }
    return true;
}

/* The leader of partition 0 is `leader`; its followers have a connection to it. */
static struct fixture *start(int32_t *leader)
{
    struct fixture *f = fixture_create_nodes("", 3);
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    ck_assert(sim_wait(f->sim, is_in_sync, f, 10 * SIM_SECOND));
    sim_run_for(f->sim, SIM_SECOND);
    *leader = seen_by(f, 0)->leader;
    return f;
}

static void send_metadata(struct caller *caller, bool is_for_all)
{
    struct metadata_request_topics topic = {.name = SLICE_LITERAL("events")};
    struct metadata_request request = {.topics = &topic, .topics_count = is_for_all ? -1 : 1};
    caller_send(caller, API_METADATA, 12, &request);
}

/* The leader that the answer names. */
static int32_t answered_leader(struct caller *caller)
{
    const struct metadata_response *response = caller_answer(caller);
    ck_assert_int_eq(response->topics_count, 1);
    return response->topics[0].partitions[0].leader_id;
}

static bool has_seen_break(void *context)
{
    struct fixture *f = context;
    return f->caller.is_closed;
}

/* The client has been told who leads, a while ago: when it asks again, there is a reason. */
static void use(struct fixture *f, int32_t node)
{
    fixture_connect_to(f, node);
    send_metadata(&f->caller, false);
    ck_assert(caller_wait(&f->caller, SIM_SECOND));
    sim_run_for(f->sim, 2 * LEADER_CALM_US);
}

/* A client that learns of the death by its own connection asks a follower at that moment. */
static void kill_leader(struct fixture *f, int32_t leader)
{
    fixture_connect_to(f, leader);
    send_metadata(&f->caller, false);
    ck_assert(caller_wait(&f->caller, SIM_SECOND));
    sim_node_crash(f->nodes[leader].host.node, SIM_CRASH_PROCESS);
    ck_assert(sim_wait(f->sim, has_seen_break, f, SIM_SECOND));
    sim_run_for(f->sim, SIM_MS); /* the follower's own connection breaks as fast as the network allows */
}

START_TEST(metadata_never_names_a_leader_whose_connection_just_broke)
{
    for (int32_t k = 1; k <= 2; k++) {
        int32_t leader = 0;
        struct fixture *f = start(&leader);
        int32_t asked = (leader + k) % 3;
        kill_leader(f, leader);
        fixture_connect_to(f, asked);
        send_metadata(&f->caller, false);
        ck_assert(caller_wait(&f->caller, LEADER_HOLD_US));
        ck_assert_int_ne(answered_leader(&f->caller), leader);
        ck_assert_int_ne(answered_leader(&f->caller), NO_LEADER);
        fixture_end(f);
    }
}
END_TEST

START_TEST(a_held_call_request_is_answered_in_time_when_nobody_can_decide)
{
    int32_t leader = 0;
    struct fixture *f = start(&leader);
    int32_t other = (leader + 1) % 3, asked = (leader + 2) % 3;
    sim_node_crash(f->nodes[other].host.node, SIM_CRASH_PROCESS);
    kill_leader(f, leader);
    int64_t broken_us = sim_now_us(f->sim);
    fixture_connect_to(f, asked);
    send_metadata(&f->caller, false);
    ck_assert(caller_wait(&f->caller, SIM_SECOND));
    ck_assert_int_eq(answered_leader(&f->caller), leader); /* the last that was decided */
    ck_assert_int_gt(sim_now_us(f->sim) - broken_us, LEADER_HOLD_US / 2);
    ck_assert_int_lt(sim_now_us(f->sim) - broken_us, LEADER_HOLD_US + 10 * SIM_MS);
    int64_t asked_us = sim_now_us(f->sim);
    send_metadata(&f->caller, false); /* once */
    ck_assert(caller_wait(&f->caller, SIM_SECOND));
    ck_assert_int_lt(sim_now_us(f->sim) - asked_us, 10 * SIM_MS);
    fixture_end(f);
}
END_TEST

START_TEST(metadata_of_all_topics_or_of_a_client_that_leaves_is_not_kept)
{
    int32_t leader = 0;
    struct fixture *f = start(&leader);
    int32_t other = (leader + 1) % 3, asked = (leader + 2) % 3;
    sim_node_crash(f->nodes[other].host.node, SIM_CRASH_PROCESS);
    kill_leader(f, leader);
    fixture_connect_to(f, asked);
    int64_t asked_us = sim_now_us(f->sim);
    send_metadata(&f->caller, true);
    ck_assert(caller_wait(&f->caller, SIM_SECOND));
    ck_assert_int_lt(sim_now_us(f->sim) - asked_us, 10 * SIM_MS);
    send_metadata(&f->caller, false);
    sim_run_for(f->sim, 10 * SIM_MS);
    ck_assert(!f->caller.is_answered);
    fixture_connect_to(f, asked); /* the sanitizer sees what is left of the other one */
    fixture_end(f);
}
END_TEST

static void await_successor(struct caller *caller, int32_t leader)
{
    ck_assert(caller_wait(caller, LEADER_HOLD_US));
    ck_assert_int_ne(answered_leader(caller), leader);
    ck_assert_int_ne(answered_leader(caller), NO_LEADER);
}

/* The leader's process dies connection by connection: the client's is broken, those of the nodes are not yet. */
START_TEST(metadata_never_names_a_dead_leader_when_the_question_overtakes_the_evidence)
{
    static const int64_t late_us[] = {1, 300, SIM_MS, 5 * SIM_MS};
    int32_t leader = 0;
    struct fixture *f = start(&leader);
    use(f, (leader + 1 + _i % 2) % 3);
    sim_node_pause(f->nodes[leader].host.node);
    send_metadata(&f->caller, false);
    sim_run_for(f->sim, late_us[_i / 2]);
    sim_node_crash(f->nodes[leader].host.node, SIM_CRASH_PROCESS);
    await_successor(&f->caller, leader);
    fixture_end(f);
}
END_TEST

START_TEST(metadata_asked_twice_names_a_dead_leader_in_neither_answer)
{
    int32_t leader = 0;
    struct fixture *f = start(&leader);
    use(f, (leader + 1) % 3);
    sim_node_pause(f->nodes[leader].host.node);
    struct caller first = {.sim = f->sim, .channel = f->caller.channel};
    send_metadata(&first, false);
    send_metadata(&f->caller, false); /* behind it, on the same connection */
    sim_run_for(f->sim, SIM_MS);
    sim_node_crash(f->nodes[leader].host.node, SIM_CRASH_PROCESS);
    await_successor(&first, leader);
    await_successor(&f->caller, leader);
    first.channel = NULL; /* the fixture closes it */
    caller_end(&first);
    fixture_end(f);
}
END_TEST

/* "events" has no replica on *stranger. */
static struct fixture *start_with_stranger(int32_t *leader, int32_t *stranger)
{
    struct fixture *f = fixture_create_nodes("", 3);
    struct create_topics_request_topics topic = {.name = SLICE_LITERAL("events"), .num_partitions = 1, .replication_factor = 2};
    struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 10000};
    const struct create_topics_response *response = fixture_ask(f, API_CREATE_TOPICS, 7, &request);
    ck_assert_int_eq(response->topics[0].error_code, 0);
    sim_run_for(f->sim, 2 * SIM_SECOND);
    *leader = seen_by(f, 0)->leader;
    for (int32_t id = 0; id < 3; id++)
        if (!node_ids_contain(image_replicas(seen_by(f, 0)), id)) *stranger = id;
    return f;
}

/* It has no connection for fetches that could break. */
START_TEST(metadata_of_a_node_that_follows_nothing_of_the_dead_leader_does_not_name_it)
{
    bool is_new_client = _i == 1;
    int32_t leader = 0, stranger = 0;
    struct fixture *f = start_with_stranger(&leader, &stranger);
    use(f, stranger);
    sim_node_crash(f->nodes[leader].host.node, SIM_CRASH_PROCESS);
    if (is_new_client) sim_run_for(f->sim, SIM_MS);
    if (is_new_client) fixture_connect_to(f, stranger);
    send_metadata(&f->caller, false);
    await_successor(&f->caller, leader);
    fixture_end(f);
}
END_TEST

static int64_t time_of_answer(struct fixture *f)
{
    int64_t asked_us = sim_now_us(f->sim);
    send_metadata(&f->caller, false);
    ck_assert(caller_wait(&f->caller, SIM_SECOND));
    return sim_now_us(f->sim) - asked_us;
}

START_TEST(metadata_waits_neither_for_a_leader_that_lives_nor_long_for_one_that_is_silent)
{
    int32_t leader = 0;
    struct fixture *f = start(&leader);
    use(f, (leader + 1) % 3);
    for (int i = 0; i < 3; i++) {
        ck_assert_int_lt(time_of_answer(f), 5 * SIM_MS);
        ck_assert_int_eq(answered_leader(&f->caller), leader);
        sim_run_for(f->sim, 2 * LEADER_CALM_US);
    }
    sim_node_pause(f->nodes[leader].host.node);
    int64_t waited_us = time_of_answer(f);
    ck_assert_int_gt(waited_us, LEADER_DOUBT_US / 2);
    ck_assert_int_lt(waited_us, LEADER_DOUBT_US + 5 * SIM_MS);
    ck_assert_int_eq(answered_leader(&f->caller), leader);
    for (int i = 0; i < 3; i++) {
        sim_run_for(f->sim, 2 * LEADER_CALM_US);
        ck_assert_int_lt(time_of_answer(f), 5 * SIM_MS); /* once */
    }
    sim_node_resume(f->nodes[leader].host.node);
    fixture_end(f);
}
END_TEST

/* Whoever asks while the first connect is under way wants a second one. */
START_TEST(metadata_waits_no_longer_for_a_leader_that_cannot_be_reached)
{
    int32_t leader = 0;
    struct fixture *f = start(&leader);
    int32_t asked = (leader + 1) % 3;
    sim_net_block(f->sim, f->nodes[asked].host.node, f->nodes[leader].host.node);
    fixture_connect_to(f, asked);
    sim_run_for(f->sim, 2 * LEADER_CALM_US);
    struct caller first = {.sim = f->sim, .channel = f->caller.channel};
    int64_t asked_us = sim_now_us(f->sim);
    send_metadata(&first, false);
    sim_run_for(f->sim, SIM_MS);
    send_metadata(&f->caller, false); /* behind it, on the same connection */
    ck_assert(caller_wait(&f->caller, SIM_SECOND));
    ck_assert_int_lt(sim_now_us(f->sim) - asked_us, LEADER_DOUBT_US + 5 * SIM_MS);
    sim_run_for(f->sim, SIM_SECOND);
    first.channel = NULL; /* the fixture closes it */
    caller_end(&first);
    sim_net_heal(f->sim);
    fixture_end(f);
}
END_TEST

/* A client that begins, or asks again and again, costs the leader no question and waits for none. */
START_TEST(ordinary_metadata_does_not_wait_for_a_leader)
{
    int32_t leader = 0;
    struct fixture *f = start(&leader);
    sim_node_pause(f->nodes[leader].host.node);
    fixture_connect_to(f, (leader + 1) % 3);
    for (int i = 0; i < 3; i++) {
        ck_assert_int_lt(time_of_answer(f), 5 * SIM_MS);
        ck_assert_int_eq(answered_leader(&f->caller), leader);
    }
    sim_node_resume(f->nodes[leader].host.node);
    fixture_end(f);
}
END_TEST

START_TEST(a_leader_that_answers_is_not_lost_though_its_connection_broke)
{
    int32_t leader = 0;
    struct fixture *f = start(&leader);
    int32_t asked = (leader + 1) % 3;
    use(f, asked);
    sim_net_cut(f->sim, f->nodes[leader].host.node, f->nodes[asked].host.node);
    sim_run_for(f->sim, SIM_MS);
    ck_assert_int_lt(time_of_answer(f), 5 * SIM_MS);
    ck_assert_int_eq(answered_leader(&f->caller), leader);
    fixture_end(f);
}
END_TEST

/* ---- who coordinates a group ----------------------------------------------------------------------------------------- */

#define FIND_COORDINATOR_VERSION 4

static void send_find_coordinator(struct fixture *f)
{
    struct slice group = SLICE_LITERAL("group");
    struct find_coordinator_request request = {.key = SLICE_LITERAL(""), .coordinator_keys = &group, .coordinator_keys_count = 1};
    caller_send(&f->caller, API_FIND_COORDINATOR, FIND_COORDINATOR_VERSION, &request);
}

/* -1: none was named. */
static int32_t answered_coordinator(struct fixture *f)
{
    const struct find_coordinator_response *response = caller_answer(&f->caller);
    ck_assert_int_eq(response->coordinators_count, 1);
    return response->coordinators[0].node_id;
}

static int32_t find_coordinator(struct fixture *f)
{
    send_find_coordinator(f);
    ck_assert(caller_wait(&f->caller, SIM_SECOND));
    return answered_coordinator(f);
}

static bool are_offsets_in_sync(void *context)
{
    const struct fixture *f = context;
    for (int32_t i = 0; i < f->node_count; i++) {
        const struct image_topic *topic = fixture_topic(f, i, "__consumer_offsets");
        if (!topic) return false;
        for (int32_t p = 0; p < topic->partition_count; p++)
            if (topic->partitions[p].isr_count != f->node_count) return false;
    }
    return true;
}

/* The group has a coordinator, which the client, connected to another node, was told a while ago. */
static struct fixture *start_group(int32_t *coordinator)
{
    struct fixture *f = fixture_create_nodes("offsets.topic.num.partitions=6\n", 3);
    (void)find_coordinator(f); /* creates the topic */
    ck_assert(sim_wait(f->sim, are_offsets_in_sync, f, 10 * SIM_SECOND));
    *coordinator = find_coordinator(f);
    ck_assert_int_ge(*coordinator, 0);
    fixture_connect_to(f, (*coordinator + 1) % 3);
    ck_assert_int_eq(find_coordinator(f), *coordinator);
    sim_run_for(f->sim, 2 * LEADER_CALM_US);
    return f;
}

/* The evidence comes first, with the question, or after it. */
START_TEST(find_coordinator_never_names_one_that_just_died)
{
    static const int64_t late_us[] = {-SIM_MS, 1, 300, SIM_MS, 5 * SIM_MS};
    int32_t coordinator = 0;
    struct fixture *f = start_group(&coordinator);
    struct sim_node *dying = f->nodes[coordinator].host.node;
    if (late_us[_i] < 0) {
        sim_node_crash(dying, SIM_CRASH_PROCESS);
        sim_run_for(f->sim, -late_us[_i]);
        send_find_coordinator(f);
    } else {
        sim_node_pause(dying);
        send_find_coordinator(f);
        sim_run_for(f->sim, late_us[_i]);
        sim_node_crash(dying, SIM_CRASH_PROCESS);
    }
    ck_assert(caller_wait(&f->caller, LEADER_HOLD_US));
    ck_assert_int_ne(answered_coordinator(f), coordinator);
    ck_assert_int_ge(answered_coordinator(f), 0);
    fixture_end(f);
}
END_TEST

START_TEST(find_coordinator_waits_for_nobody_who_lives_nor_for_long)
{
    int32_t coordinator = 0;
    struct fixture *f = start_group(&coordinator);
    int64_t asked_us = sim_now_us(f->sim);
    ck_assert_int_eq(find_coordinator(f), coordinator);
    ck_assert_int_lt(sim_now_us(f->sim) - asked_us, 5 * SIM_MS);
    /* Nobody can decide: the last word counts. */
    sim_node_crash(f->nodes[(coordinator + 2) % 3].host.node, SIM_CRASH_PROCESS);
    sim_node_crash(f->nodes[coordinator].host.node, SIM_CRASH_PROCESS);
    sim_run_for(f->sim, SIM_MS);
    asked_us = sim_now_us(f->sim);
    ck_assert_int_eq(find_coordinator(f), coordinator);
    ck_assert_int_gt(sim_now_us(f->sim) - asked_us, LEADER_HOLD_US / 2);
    ck_assert_int_lt(sim_now_us(f->sim) - asked_us, LEADER_HOLD_US + 10 * SIM_MS);
    fixture_end(f);
}
END_TEST

/* ---- who is a follower --------------------------------------------------------------------------------------------- */

static void send_produce(struct fixture *f, struct slice records)
{
    struct produce_request_partition_data data = {.records = records};
    struct produce_request_topic_data topic = {.name = SLICE_LITERAL("events"), .partition_data = &data, .partition_data_count = 1};
    struct produce_request request = {.acks = -1, .timeout_ms = 60000, .topic_data = &topic, .topic_data_count = 1};
    caller_send(&f->caller, API_PRODUCE, 9, &request);
}

/* A second client's Fetch, as broker `id` that holds everything below `offset`; the partition's error code. */
static int16_t fetch_as(struct caller *stranger, int16_t version, int32_t id, int64_t epoch, int64_t offset, struct uuid topic_id)
{
    struct fetch_request_partitions partition = {
        .current_leader_epoch = -1, .fetch_offset = offset, .last_fetched_epoch = -1, .partition_max_bytes = 1 << 20};
    struct fetch_request_topics topics = {
        .topic = SLICE_LITERAL("events"), .topic_id = topic_id, .partitions = &partition, .partitions_count = 1};
    struct fetch_request request = {.replica_id = version < 15 ? id : -1,
                                    .replica_state = {.replica_id = version < 15 ? -1 : id, .replica_epoch = version < 15 ? -1 : epoch},
                                    .max_bytes = 1 << 20,
                                    .session_epoch = -1,
                                    .topics = &topics,
                                    .topics_count = 1,
                                    .rack_id = SLICE_LITERAL("")};
    const struct fetch_response *response = caller_ask(stranger, API_FETCH, version, &request);
    ck_assert_int_eq(response->responses_count, 1);
    ck_assert_int_eq(response->responses[0].partitions_count, 1);
    return response->responses[0].partitions[0].error_code;
}

static bool is_appended(void *context)
{
    struct fixture *f = context;
    const struct image_topic *topic = fixture_topic(f, 0, "events");
    struct replica_info info;
    return broker_node_replica_info(f->nodes[topic->partitions[0].leader].broker, topic->id, 0, &info) && info.log_end == 1;
}

/* Q-ACK: the followers are stopped; nobody else's word acknowledges a record. */
START_TEST(q_ack_a_stranger_who_claims_to_be_a_follower_moves_nothing)
{
    int32_t leader = 0;
    struct fixture *f = start(&leader);
    struct uuid topic_id = fixture_topic(f, 0, "events")->id;
    struct buf *batch = fixture_batch("value");
    for (int32_t k = 1; k <= 2; k++) sim_node_pause(f->nodes[(leader + k) % 3].host.node);
    fixture_connect_to(f, leader);
    send_produce(f, buf_slice(batch));
    ck_assert(sim_wait(f->sim, is_appended, f, SIM_SECOND));
    struct caller stranger = {0};
    caller_connect(&stranger, &f->client, &f->nodes[leader].host, BROKER_PORT);
    for (int32_t k = 1; k <= 2; k++) {
        int32_t id = (leader + k) % 3;
        int64_t epoch = image_broker_get(broker_node_image(f->nodes[leader].broker), id)->epoch;
        const int64_t wrong[] = {-1, 0, epoch - 1, epoch + 1, INT64_MAX};
        for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
            ck_assert_int_eq(fetch_as(&stranger, 17, id, wrong[i], 1, topic_id), KAFKA_NOT_LEADER_OR_FOLLOWER);
        ck_assert_int_eq(fetch_as(&stranger, 14, id, -1, 1, topic_id), KAFKA_NOT_LEADER_OR_FOLLOWER);
        ck_assert_int_eq(fetch_as(&stranger, 4, id, -1, 1, topic_id), KAFKA_NOT_LEADER_OR_FOLLOWER);
    }
    ck_assert_int_eq(fetch_as(&stranger, 17, leader, 1, 1, topic_id), KAFKA_NOT_LEADER_OR_FOLLOWER);
    ck_assert_int_eq(fetch_as(&stranger, 17, 77, 1, 1, topic_id), KAFKA_NOT_LEADER_OR_FOLLOWER);
    struct replica_info info;
    ck_assert(broker_node_replica_info(f->nodes[leader].broker, topic_id, 0, &info));
    ck_assert_int_eq(info.high_watermark, 0);
    ck_assert(!f->caller.is_answered);
    /* Nor did it lock the real ones out. */
    for (int32_t k = 1; k <= 2; k++) sim_node_resume(f->nodes[(leader + k) % 3].host.node);
    ck_assert(caller_wait(&f->caller, 10 * SIM_SECOND));
    ck_assert_int_eq(f->caller.err, ERR_OK);
    caller_end(&stranger);
    buf_unref(batch);
    fixture_end(f);
}
END_TEST

static const struct image_partition *partition_of(const struct fixture *f, int32_t index)
{
    return &fixture_topic(f, 0, "events")->partitions[index];
}

struct disk_loss {
    struct fixture *fixture;
    int32_t broker_id;
    int32_t past_epoch; /* partition epoch that has been seen */
};

static bool is_out(void *context)
{
    const struct disk_loss *loss = context;
    const struct image_partition *p = partition_of(loss->fixture, 0);
    return p->partition_epoch > loss->past_epoch && !node_ids_contain(image_isr(p), loss->broker_id);
}

/* A broker loses one of two log directories: it stays out with the replicas there, and in with the others. */
START_TEST(p_isr_a_replica_whose_disk_failed_does_not_come_back)
{
    struct fixture *f = fixture_create_nodes("log.dirs=/data,/more\n", 3);
    ck_assert_int_eq(fixture_create_topic(f, "events", 2), 0);
    ck_assert(sim_wait(f->sim, is_in_sync, f, 10 * SIM_SECOND));
    sim_run_for(f->sim, SIM_SECOND);
    int32_t leader = partition_of(f, 0)->leader;
    struct disk_loss loss = {.fixture = f, .broker_id = (leader + 1) % 3, .past_epoch = -1};
    struct uuid topic_id = fixture_topic(f, 0, "events")->id;
    struct buf *batch = fixture_batch("value");
    fixture_connect_to(f, leader);
    send_produce(f, buf_slice(batch));
    sim_disk_fail_commits(f->nodes[loss.broker_id].host.node, 1);
    ck_assert(sim_wait(f->sim, is_out, &loss, 5 * SIM_SECOND));
    ck_assert(caller_wait(&f->caller, SIM_SECOND));
    loss.past_epoch = partition_of(f, 0)->partition_epoch;
    sim_run_for(f->sim, 5 * SIM_SECOND);
    ck_assert_int_eq(partition_of(f, 0)->partition_epoch, loss.past_epoch);
    ck_assert_uint_eq(partition_of(f, 1)->isr_count, 3);
    /* A fetch that was under way when the disk failed brings it in, once, and the broker says again that it is not there. */
    int64_t epoch = image_broker_get(broker_node_image(f->broker), loss.broker_id)->epoch;
    ck_assert_int_eq(fetch_as(&f->caller, 17, loss.broker_id, epoch, 1, topic_id), KAFKA_NONE);
    ck_assert(sim_wait(f->sim, is_out, &loss, SIM_SECOND));
    ck_assert_int_eq(partition_of(f, 0)->partition_epoch, loss.past_epoch + 2);
    sim_run_for(f->sim, 5 * SIM_SECOND);
    ck_assert_int_eq(partition_of(f, 0)->partition_epoch, loss.past_epoch + 2);
    buf_unref(batch);
    fixture_end(f);
}
END_TEST

static const char *const wide_topics[] = {"a", "b", "c"};
enum { WIDE_PARTITIONS = 7000 };

static bool have_wide_topics_isrs_of(const struct fixture *f, int32_t count)
{
    for (size_t t = COUNT_OF(wide_topics); t-- > 0;) {
        const struct image_topic *topic = fixture_topic(f, 0, wide_topics[t]);
        for (int32_t i = WIDE_PARTITIONS; i-- > 0;)
            if (!topic || topic->partitions[i].isr_count != count) return false;
    }
    return true;
}

/* Each of the two leaders has 10,500 partitions then, and a follower names 10,000 in one request. */
START_TEST(a_follower_rejoins_more_partitions_than_one_fetch_names)
{
    struct fixture *f = fixture_create_nodes("auto.leader.rebalance.enable=false\n", 3);
    for (size_t t = 0; t < COUNT_OF(wide_topics); t++) ck_assert_int_eq(fixture_create_topic(f, wide_topics[t], WIDE_PARTITIONS), 0);
    sim_node_crash(f->nodes[2].host.node, SIM_CRASH_PROCESS);
    sim_run_for(f->sim, 3 * SIM_SECOND);
    ck_assert(have_wide_topics_isrs_of(f, 2));
    sim_node_start(f->nodes[2].host.node);
    sim_run_for(f->sim, 3 * SIM_SECOND);
    ck_assert(have_wide_topics_isrs_of(f, 3));
    fixture_end(f);
}
END_TEST

static int64_t count_fetches(const struct fixture *f)
{
    struct metrics metrics;
    int64_t count = 0;
    metrics_init(&metrics, 100);
    measure_all_shards(f->broker, &metrics);
    for (const struct metric_sample *api = metrics.series[METRIC_REQUESTS].first; api; api = api->next)
        if (slice_equal_str(api->labels[0], "FetchFollower")) count += (int64_t)api->value;
    metrics_deinit(&metrics);
    return count;
}

START_TEST(a_follower_that_gets_no_session_waits_for_records)
{
    struct fixture *f = fixture_create_nodes("max.incremental.fetch.session.cache.slots=0\n", 2);
    fixture_create_topic_on(f, "events", (int32_t[]){0, 1}, 2);
    int64_t began_us = sim_now_us(f->sim);
    fixture_fill(f, "events", -1, 20, fixture_batch("soon"));
    ck_assert_int_lt(sim_now_us(f->sim) - began_us, SIM_SECOND);
    int64_t before = count_fetches(f);
    sim_run_for(f->sim, 5 * SIM_SECOND);
    ck_assert_int_gt(count_fetches(f), before);
    ck_assert_int_le(count_fetches(f), before + 1000); /* the leader cannot know what is news, and sends news after 5 ms */
    fixture_end(f);
}
END_TEST

/* Node 1 sends heartbeats, and is elected when node 3 dies. But it never learns of that. */
START_TEST(n_live_a_leader_whose_metadata_log_hangs_is_replaced)
{
    struct fixture *f = fixture_create_nodes("", 5);
    fixture_create_topic_on(f, "alone", (int32_t[]){1}, 1);
    fixture_create_topic_on(f, "events", (int32_t[]){3, 1, 2}, 3);
    sim_run_for(f->sim, 30L * SIM_SECOND);
    ck_assert_int_eq(seen_by(f, 2)->leader_epoch, 0); /* nobody is stuck who has nothing to apply */
    sim_env_hold_up(f->nodes[1].controller_loop, 3600L * SIM_SECOND);
    sim_node_crash(f->nodes[3].host.node, SIM_CRASH_PROCESS);
    sim_run_for(f->sim, 15L * SIM_SECOND);
    ck_assert_int_eq(seen_by(f, 2)->leader, 1);
    sim_run_for(f->sim, 15L * SIM_SECOND);
    ck_assert_int_eq(seen_by(f, 2)->leader, 2);
    ck_assert_int_eq(fixture_topic(f, 2, "alone")->partitions[0].leader, 1);
    fixture_connect_to(f, 2);
    fixture_fill(f, "events", -1, 1, fixture_batch("goes on"));
    sim_run_for(f->sim, 60L * SIM_SECOND);
    ck_assert_uint_eq(sim_mark_count(f->sim, "the leaderships of a stuck broker were scanned"), 2); /* the second found nothing */
    fixture_end(f);
}

static bool is_fenced_at_next_node(void *context)
{
    const struct fixture_node *node = context;
    return image_broker_get(broker_node_image(node->fixture->nodes[(node->id + 1) % 3].broker), node->id)->fenced;
}

/* With more partitions than one batch takes, a fence has several steps. */
START_TEST(a_large_fence_changes_each_partition_once)
{
    const char *const names[] = {"first", "second"};
    struct fixture *f = fixture_create_nodes("", 3);
    for (size_t t = 0; t < COUNT_OF(names); t++)
        ck_assert_int_eq(fixture_create_topic(f, names[t], METADATA_RECORDS_PER_OPERATION_MAX / 2 + 1), KAFKA_NONE);
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    ck_assert(sim_wait(f->sim, is_fenced_at_next_node, &f->nodes[0], 2L * SIM_SECOND));
    for (size_t t = 0; t < COUNT_OF(names); t++) {
        const struct image_topic *topic = fixture_topic(f, 1, names[t]);
        for (const struct image_partition *p = topic->partitions; p < topic->partitions + topic->partition_count; p++)
            CHECK(p->leader > 0 && p->partition_epoch == 1 && p->isr_count == 2 && !node_ids_contain(image_isr(p), 0));
    }
    fixture_end(f);
}
END_TEST

static int16_t ask_as_registry(struct fixture *f, int32_t node)
{
    struct list_offsets_request_partitions partition = {.current_leader_epoch = -1, .timestamp = -1};
    struct list_offsets_request_topics topic = {SLICE_LITERAL(SCHEMAS_TOPIC), &partition, 1};
    struct list_offsets_request request = {.replica_id = -1, .topics = &topic, .topics_count = 1, .needs_sure_leader = true};
    fixture_connect_to(f, node);
    return ((const struct list_offsets_response *)fixture_ask(f, API_LIST_OFFSETS, 10, &request))->topics->partitions->error_code;
}

/* Such a server sends ordinary batches, without the condition that Skiff's own registry sets. */
static int16_t write_as_separate_registry(struct fixture *f, int32_t node)
{
    struct buf *batch = fixture_batch("schema");
    fixture_connect_to(f, node);
    const struct produce_response *response = fixture_produce(f, 9, SCHEMAS_TOPIC, -1, batch);
    buf_unref(batch);
    return response->responses->partition_responses->error_code;
}

START_TEST(reg_fresh_two_leaders_never_answer_registries_at_once)
{
    struct fixture *f = fixture_create_nodes("", 5);
    fixture_create_topic_on(f, SCHEMAS_TOPIC, (int32_t[]){3, 4}, 2);
    sim_env_hold_up(f->nodes[3].controller_loop, 3600L * SIM_SECOND);
    fixture_connect_to(f, 4);
    ck_assert_int_eq(fixture_reassign(f, SCHEMAS_TOPIC, (int32_t[]){4}, 1), KAFKA_NONE);
    sim_run_for(f->sim, SIM_SECOND);
    ck_assert_int_eq(ask_as_registry(f, 4), KAFKA_OFFSET_NOT_AVAILABLE);
    ck_assert_int_eq(write_as_separate_registry(f, 4), KAFKA_NOT_LEADER_OR_FOLLOWER);
    ck_assert_int_eq(ask_as_registry(f, 3), KAFKA_NONE);
    sim_run_for(f->sim, 9L * SIM_SECOND);
    ck_assert_int_eq(ask_as_registry(f, 3), KAFKA_NOT_LEADER_OR_FOLLOWER);
    ck_assert_int_eq(ask_as_registry(f, 4), KAFKA_NONE);
    ck_assert_int_eq(write_as_separate_registry(f, 4), KAFKA_NONE);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(reg_fresh_two_leaders_never_answer_registries_at_once),
        TEST(metadata_never_names_a_leader_whose_connection_just_broke),
        TEST(a_held_call_request_is_answered_in_time_when_nobody_can_decide),
        TEST(metadata_of_all_topics_or_of_a_client_that_leaves_is_not_kept),
        TEST_LOOP(metadata_never_names_a_dead_leader_when_the_question_overtakes_the_evidence, 0, 8),
        TEST(metadata_asked_twice_names_a_dead_leader_in_neither_answer),
        TEST_LOOP(metadata_of_a_node_that_follows_nothing_of_the_dead_leader_does_not_name_it, 0, 2),
        TEST(metadata_waits_neither_for_a_leader_that_lives_nor_long_for_one_that_is_silent),
        TEST(metadata_waits_no_longer_for_a_leader_that_cannot_be_reached),
        TEST(ordinary_metadata_does_not_wait_for_a_leader),
        TEST(a_leader_that_answers_is_not_lost_though_its_connection_broke),
        TEST(q_ack_a_stranger_who_claims_to_be_a_follower_moves_nothing),
        TEST_LOOP(find_coordinator_never_names_one_that_just_died, 0, 5),
        TEST(find_coordinator_waits_for_nobody_who_lives_nor_for_long),
        TEST(p_isr_a_replica_whose_disk_failed_does_not_come_back),
        TEST(n_live_a_leader_whose_metadata_log_hangs_is_replaced),
        TEST(a_follower_that_gets_no_session_waits_for_records),
        TEST(a_large_fence_changes_each_partition_once),
        TEST(a_follower_rejoins_more_partitions_than_one_fetch_names),
    };
    return check_main("failover", tests, COUNT_OF(tests), NULL, NULL);
}
