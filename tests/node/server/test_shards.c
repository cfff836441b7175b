/* Whole nodes with several shards (docs/operate/production.md): what spans them, and the change of their number. tests/unit/unit.mk also
 * runs other programs of this folder on such nodes. */
#include "tests/node/fixture/nodes.h"

#include "broker/storage/log/checkpoint.h"
#include "common/metrics.h"
#include "tests/support/suite.h"

#include <stdio.h>

#define PARTITIONS 9
#define TOPIC      "events"

static struct fixture *create_sharded(const char *settings, int32_t nodes)
{
    struct fixture *f = fixture_create_nodes(settings, nodes);
    CHECK_EQ(fixture_create_topic(f, TOPIC, PARTITIONS), KAFKA_NONE);
    return f;
}

static uint32_t shard_count_of(const struct fixture *f)
{
    uint32_t count = 0;
    while (broker_node_shard(f->broker, count)) count++;
    return count;
}

static uint32_t shard_of(const struct fixture *f, int32_t partition)
{
    return replica_share_of(fixture_topic(f, 0, TOPIC)->id, partition, shard_count_of(f));
}

static int32_t partition_in(const struct fixture *f, uint32_t shard)
{
    int32_t partition = 0;
    while (shard_of(f, partition) != shard) CHECK(++partition < PARTITIONS);
    return partition;
}

/* The same batch for `count` partitions. Each gets a copy, since it lies in the frame. */
static const struct produce_response_partition_responses *produce_on(struct caller *caller, const char *name, int32_t first, int32_t count,
                                                                     struct buf *batch)
{
    struct produce_request_partition_data data[PARTITIONS];
    for (int32_t i = 0; i < count; i++) data[i] = (struct produce_request_partition_data){.index = first + i, .records = buf_slice(batch)};
    struct produce_request_topic_data topic = {.name = slice_str(name), .partition_data = data, .partition_data_count = count};
    struct produce_request request = {.acks = -1, .timeout_ms = 5000, .topic_data = &topic, .topic_data_count = 1};
    const struct produce_response *response = caller_ask(caller, API_PRODUCE, 11, &request);
    buf_unref(batch);
    CHECK(response && response->responses_count == 1 && response->responses->partition_responses_count == count);
    return response->responses->partition_responses;
}

static struct buf *batch_now(const struct fixture *f, size_t bytes)
{
    return batch_make(&(struct batch_wish){.records = 1, .value_bytes = bytes, .timestamp_ms = env_wall_ms(f->client.env)});
}

/* Partition N gets N records. */
static void fill_unevenly(struct fixture *f)
{
    for (int32_t first = 1; first < PARTITIONS; first++) {
        const struct produce_response_partition_responses *answers =
            produce_on(&f->caller, TOPIC, first, PARTITIONS - first, batch_now(f, 10));
        for (int32_t i = 0; i < PARTITIONS - first; i++)
            CHECK(answers[i].index == first + i && !answers[i].error_code && answers[i].base_offset == first - 1);
    }
}

struct fetch_wish {
    const int32_t *partitions; /* NULL: all */
    int32_t count, wait_ms, min_bytes, max_bytes, session_id, session_epoch;
    int64_t offset;
};

static void send_fetch_of(struct fixture *f, struct fetch_wish wish)
{
    struct fetch_request_partitions partitions[PARTITIONS];
    struct fetch_request_topics topic = {
        .topic_id = fixture_topic(f, 0, TOPIC)->id, .partitions = partitions, .partitions_count = wish.count};
    struct fetch_request request;
    for (int32_t i = 0; i < wish.count; i++) {
        CODEC_INIT(fetch_request_partitions, &partitions[i]);
        partitions[i].partition = wish.partitions ? wish.partitions[i] : i;
        partitions[i].fetch_offset = wish.offset;
        partitions[i].partition_max_bytes = 1 << 20;
    }
    CODEC_INIT(fetch_request, &request);
    request.max_wait_ms = wish.wait_ms;
    request.min_bytes = wish.min_bytes;
    request.max_bytes = wish.max_bytes ? wish.max_bytes : 1 << 20;
    request.session_id = wish.session_id;
    request.session_epoch = wish.session_epoch;
    request.topics = &topic;
    request.topics_count = wish.count > 0;
    caller_send(&f->caller, API_FETCH, 16, &request);
}

static const struct fetch_response *fetch_of(struct fixture *f, struct fetch_wish wish)
{
    send_fetch_of(f, wish);
    return caller_answer(&f->caller);
}

/* A bit for each partition that has records in the answer. */
static uint32_t partitions_with_records(const struct fetch_response *response)
{
    uint32_t found = 0;
    CHECK_EQ(response->error_code, KAFKA_NONE);
    for (int32_t t = 0; t < response->responses_count; t++)
        for (int32_t i = 0; i < response->responses[t].partitions_count; i++)
            if (response->responses[t].partitions[i].records.n > 0) found |= 1u << response->responses[t].partitions[i].partition_index;
    return found;
}

/* Timestamp -1 gives the ends, -2 the starts. */
static const struct list_offsets_response_partitions *list_all_offsets(struct fixture *f, int64_t timestamp)
{
    struct list_offsets_request_partitions partitions[PARTITIONS];
    for (int32_t i = 0; i < PARTITIONS; i++)
        partitions[i] = (struct list_offsets_request_partitions){.partition_index = i, .current_leader_epoch = -1, .timestamp = timestamp};
    struct list_offsets_request_topics topic = {SLICE_LITERAL(TOPIC), partitions, PARTITIONS};
    struct list_offsets_request request = {.replica_id = -1, .topics = &topic, .topics_count = 1};
    const struct list_offsets_response *response = fixture_ask(f, API_LIST_OFFSETS, 7, &request);
    for (int32_t i = 0; i < PARTITIONS; i++)
        CHECK(response->topics->partitions[i].partition_index == i && !response->topics->partitions[i].error_code);
    return response->topics->partitions;
}

/* ---- requests ---- */

/* Where logs lie on disks depends on these numbers. */
START_TEST(the_shard_of_a_partition_never_changes)
{
    const struct uuid id = {{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 0x40, 0, 0, 0}};
    const uint32_t of_4[] = {1, 3, 1, 0, 2, 1, 3, 2}, of_16[] = {4, 13, 7, 1, 11, 5, 15, 9};
    for (int32_t i = 0; i < 8; i++) CHECK(replica_share_of(id, i, 4) == of_4[i] && replica_share_of(id, i, 16) == of_16[i]);
    CHECK_EQ(replica_share_of(id, -1, 16), 10);
}
END_TEST

START_TEST(an_answer_for_all_shards_has_the_order_of_the_request)
{
    struct fixture *f = create_sharded("num.shards=3", 1);
    fill_unevenly(f);
    const struct list_offsets_response_partitions *ends = list_all_offsets(f, -1);
    for (int32_t i = 0; i < PARTITIONS; i++) CHECK_EQ(ends[i].offset, i);
    const struct fetch_response *response = fetch_of(f, (struct fetch_wish){.count = PARTITIONS, .session_epoch = -1});
    CHECK(response->responses_count == 1 && response->responses->partitions_count == PARTITIONS);
    for (int32_t i = 0; i < PARTITIONS; i++)
        CHECK(response->responses->partitions[i].partition_index == i && response->responses->partitions[i].high_watermark == i);
    fixture_end(f);
}
END_TEST

START_TEST(a_fetch_waits_for_the_bytes_of_all_shards_together)
{
    struct fixture *f = create_sharded("num.shards=3", 1);
    struct caller producer = {0};
    caller_connect(&producer, &f->client, &f->nodes[0].host, BROKER_PORT);
    send_fetch_of(f, (struct fetch_wish){.count = PARTITIONS, .wait_ms = 10000, .min_bytes = 1500, .session_epoch = -1});
    CHECK_EQ(produce_on(&producer, TOPIC, partition_in(f, 1), 1, batch_now(f, 1000))->error_code, KAFKA_NONE);
    CHECK(!caller_wait(&f->caller, SIM_SECOND));
    CHECK_EQ(produce_on(&producer, TOPIC, partition_in(f, 2), 1, batch_now(f, 1000))->error_code, KAFKA_NONE);
    CHECK(caller_wait(&f->caller, 20 * SIM_MS));
    CHECK_EQ(partitions_with_records(caller_answer(&f->caller)), 1u << partition_in(f, 1) | 1u << partition_in(f, 2));
    caller_end(&producer);
    fixture_end(f);
}
END_TEST

/* The consumer never moves on, so all partitions have a batch that is too large all the time. */
START_TEST(an_answer_has_one_batch_above_max_bytes_and_no_partition_starves)
{
    struct fixture *f = create_sharded("num.shards=3", 1);
    (void)produce_on(&f->caller, TOPIC, 0, PARTITIONS, batch_now(f, 1000));
    const struct fetch_response *response = fetch_of(f, (struct fetch_wish){.count = PARTITIONS, .max_bytes = 500});
    int32_t session_id = response->session_id;
    uint32_t served = partitions_with_records(response);
    CHECK(served == 1 && session_id != 0);
    for (int32_t epoch = 1; epoch <= 20 * PARTITIONS; epoch++) {
        uint32_t one =
            partitions_with_records(fetch_of(f, (struct fetch_wish){.max_bytes = 500, .session_id = session_id, .session_epoch = epoch}));
        CHECK_EQ(__builtin_popcount(one), 1);
        served |= one;
    }
    CHECK_EQ(served, (1u << PARTITIONS) - 1);
    fixture_end(f);
}
END_TEST

START_TEST(a_session_goes_on_at_another_shard_and_grows_at_most_once_for_each)
{
    struct fixture *f = create_sharded("num.shards=3", 1);
    struct caller other = {0};
    const int32_t first = partition_in(f, 1), second = partition_in(f, 2);
    int32_t id = fetch_of(f, (struct fetch_wish){.partitions = &first, .count = 1})->session_id;
    caller_connect(&other, &f->client, &f->nodes[0].host, BROKER_PORT);
    (void)produce_on(&other, TOPIC, 0, PARTITIONS, batch_now(f, 10));
    fixture_connect(f);
    CHECK_EQ(partitions_with_records(fetch_of(f, (struct fetch_wish){.session_id = id, .session_epoch = 1})), 1u << first);
    CHECK_EQ(fetch_of(f, (struct fetch_wish){.partitions = &second, .count = 1, .session_id = id, .session_epoch = 2})->error_code,
             KAFKA_FETCH_SESSION_ID_NOT_FOUND);
    CHECK_EQ(fetch_of(f, (struct fetch_wish){.session_id = id, .session_epoch = 2})->error_code, KAFKA_FETCH_SESSION_ID_NOT_FOUND);
    id = fetch_of(f, (struct fetch_wish){.partitions = &first, .count = 1})->session_id;
    const struct fetch_response *response =
        fetch_of(f, (struct fetch_wish){.partitions = &second, .count = 1, .session_id = id, .session_epoch = 1});
    CHECK(response->session_id == id && partitions_with_records(response) == (1u << first | 1u << second));
    caller_end(&other);
    fixture_end(f);
}
END_TEST

static bool are_followers_level(void *context)
{
    const struct fixture *f = context;
    const struct image_topic *topic = fixture_topic(f, 0, TOPIC);
    for (int32_t i = 0; i < 2 * PARTITIONS; i++) {
        struct replica_info info;
        if (!broker_node_replica_info(f->nodes[i % 2].broker, topic->id, i / 2, &info)) return false;
        if (topic->partitions[i / 2].leader == 0 && info.log_end != 1) return false;
    }
    return true;
}

static void restart_with(struct fixture *f, int32_t node, const char *settings);

/* The follower has one shard, so its fetches span those of the leader. With four, no topic id puts all its partitions on one. */
START_TEST(a_follower_gets_large_batches_of_several_shards)
{
    struct fixture *f = fixture_create_nodes("num.shards=4\nreplica.fetch.response.max.bytes=500", 3);
    restart_with(f, 1, "num.shards=1\nreplica.fetch.response.max.bytes=500");
    CHECK(!broker_node_shard(f->nodes[1].broker, 1));
    CHECK_EQ(fixture_create_topic(f, TOPIC, PARTITIONS), KAFKA_NONE);
    int64_t began_us = sim_now_us(f->sim);
    (void)produce_on(&f->caller, TOPIC, 0, PARTITIONS, batch_now(f, 1000));
    CHECK(sim_wait(f->sim, are_followers_level, f, SIM_SECOND) && sim_now_us(f->sim) - began_us < SIM_SECOND);
    fixture_end(f);
}
END_TEST

START_TEST(i_nostate_every_shard_remembers_a_batch_for_an_unknown_topic)
{
    struct fixture *f = fixture_create("num.shards=3");
    (void)produce_on(&f->caller, TOPIC, 0, PARTITIONS, batch_of_producer(1, 7, 0));
    CHECK_EQ(fixture_create_topic(f, TOPIC, PARTITIONS), KAFKA_NONE);
    const struct produce_response_partition_responses *answers = produce_on(&f->caller, TOPIC, 0, PARTITIONS, batch_of_producer(1, 7, 1));
    for (int32_t i = 0; i < PARTITIONS; i++) CHECK_EQ(answers[i].error_code, KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    fixture_end(f);
}
END_TEST

/* A shard stands still, as if its disk held it up. The controller answers when all brokers have applied the topic. */
START_TEST(a_created_topic_is_known_to_all_shards)
{
    struct fixture *f = fixture_create("num.shards=3");
    struct create_topics_request_topics topic = {.name = SLICE_LITERAL(TOPIC), .num_partitions = 1, .replication_factor = 1};
    sim_env_hold_up(f->nodes[0].last_loop, SIM_SECOND);
    caller_send(&f->caller, API_CREATE_TOPICS, 5, &(struct create_topics_request){.topics = &topic, .topics_count = 1, .timeout_ms = 5000});
    CHECK(!caller_wait(&f->caller, 500 * SIM_MS) && fixture_topic(f, 0, TOPIC));
    CHECK(caller_wait(&f->caller, SIM_SECOND));
    fixture_end(f);
}
END_TEST

/* ---- limits of the node ---- */

START_TEST(a_quota_counts_the_connections_of_all_shards)
{
    struct fixture *f = create_sharded("num.shards=3", 1);
    struct caller callers[3] = {0};
    fixture_set_quota(f, NULL, "producer_byte_rate", 2000);
    for (int i = 0; i < 3; i++) caller_connect(&callers[i], &f->client, &f->nodes[0].host, BROKER_PORT);
    int64_t began_us = sim_now_us(f->sim);
    for (int i = 0; i < 30; i++) CHECK_EQ(produce_on(&callers[i % 3], TOPIC, 0, 1, batch_now(f, 1000))->error_code, KAFKA_NONE);
    ck_assert_int_gt(sim_now_us(f->sim) - began_us, 11 * (int64_t)SIM_SECOND);
    for (int i = 0; i < 3; i++) caller_end(&callers[i]);
    fixture_end(f);
}
END_TEST

static bool is_let_in(struct fixture *f, struct caller *caller)
{
    caller_connect(caller, &f->client, &f->nodes[0].host, BROKER_PORT);
    return caller_ask(caller, API_METADATA, 8, &(struct metadata_request){0}) != NULL;
}

START_TEST(max_connections_counts_those_of_all_shards)
{
    struct fixture *f = fixture_create("num.shards=3\nmax.connections=4");
    struct caller callers[4] = {0};
    sim_run_for(f->sim, SIM_SECOND);
    for (int i = 0; i < 4; i++) CHECK_EQ(is_let_in(f, &callers[i]), i < 3);
    for (int i = 0; i < 3; i++) {
        caller_end(&callers[i]);
        sim_run_for(f->sim, 100 * SIM_MS);
        CHECK(is_let_in(f, &callers[i]) && !is_let_in(f, &callers[3]));
    }
    for (int i = 0; i < 4; i++) caller_end(&callers[i]);
    fixture_end(f);
}
END_TEST

START_TEST(the_pages_of_all_shards_make_one)
{
    struct fixture *f = create_sharded("num.shards=3", 1);
    struct metrics page;
    fill_unevenly(f);
    sim_run_for(f->sim, 2 * SIM_SECOND);
    metrics_init(&page, 100);
    measure_all_shards(f->broker, &page);
    CHECK(page.series[METRIC_PARTITIONS].count == 1 && page.series[METRIC_HIGH_WATERMARK].count == PARTITIONS);
    CHECK_EQ((int)page.series[METRIC_PARTITIONS].first->value, PARTITIONS);
    CHECK_EQ((int)page.series[METRIC_TOPIC_MESSAGES_IN].first->value, PARTITIONS * (PARTITIONS - 1) / 2);
    CHECK_EQ((int64_t)page.series[METRIC_METADATA_INDEX].first->value, broker_node_image(f->broker)->index);
    CHECK(page.series[METRIC_DIR_SIZE_BYTES].count == 1 && slice_equal_str(page.series[METRIC_DIR_SIZE_BYTES].first->labels[0], "/data"));
    CHECK_EQ((int64_t)page.series[METRIC_DIR_SIZE_BYTES].first->value, INT64_C(1) << 40);
    metrics_deinit(&page);
    fixture_end(f);
}
END_TEST

/* ---- the number of shards ---- */

static void note_stopped(void *is_stopped, bool is_clean) { *(bool *)is_stopped = is_clean; }

static void stop_cleanly(struct fixture *f, int32_t node)
{
    bool is_stopped = false;
    broker_node_stop(f->nodes[node].broker, 1000, note_stopped, &is_stopped);
    CHECK(sim_wait(f->sim, is_true, &is_stopped, 10 * SIM_SECOND));
    sim_node_exit(f->nodes[node].host.node);
}

static void start_with(struct fixture *f, int32_t node, const char *settings)
{
    f->settings = settings;
    sim_node_start(f->nodes[node].host.node);
    CHECK(sim_wait(f->sim, fixture_is_active, f, 30 * SIM_SECOND));
    fixture_connect(f);
}

static void restart_with(struct fixture *f, int32_t node, const char *settings)
{
    stop_cleanly(f, node);
    start_with(f, node, settings);
}

/* Only the checkpoints know the starts. Partition 0 has no files, so only the inventory knows it. */
static struct fixture *create_with_history(const char *settings)
{
    struct fixture *f = create_sharded(settings, 1);
    struct delete_records_request_partitions partitions[PARTITIONS];
    fill_unevenly(f);
    for (int32_t i = 0; i < PARTITIONS; i++) partitions[i] = (struct delete_records_request_partitions){i, i / 2};
    struct delete_records_request_topics topic = {SLICE_LITERAL(TOPIC), partitions, PARTITIONS};
    (void)fixture_ask(f, API_DELETE_RECORDS, 2, &(struct delete_records_request){.topics = &topic, .topics_count = 1, .timeout_ms = 5000});
    return f;
}

static void check_history(struct fixture *f, uint32_t shards)
{
    CHECK_EQ(shard_count_of(f), shards);
    const struct list_offsets_response_partitions *offsets = list_all_offsets(f, -1);
    for (int32_t i = 0; i < PARTITIONS; i++) CHECK_EQ(offsets[i].offset, i);
    offsets = list_all_offsets(f, -2);
    for (int32_t i = 0; i < PARTITIONS; i++) CHECK_EQ(offsets[i].offset, i / 2);
    for (uint32_t i = 0; i < shards; i++) {
        struct disk_claims claims = replica_manager_claims(broker_shard_replicas(broker_node_shard(f->broker, i)));
        CHECK(claims.lost_count == 0 && claims.damaged_count == 0 && !claims.has_offline);
    }
}

static bool has_file(const struct fixture *f, const char *path)
{
    char bytes[4096];
    size_t size = 0;
    return sim_disk_read(f->nodes[0].host.node, path, bytes, sizeof bytes, &size);
}

START_TEST(d_shards_the_number_changes_at_a_clean_restart)
{
    struct fixture *f = create_with_history("num.shards=1\nlog.dirs=/data,/other");
    restart_with(f, 0, "num.shards=3\nlog.dirs=/data,/other");
    check_history(f, 3);
    CHECK(has_file(f, "/other/shard2/" CHECKPOINT_META));
    restart_with(f, 0, "num.shards=2\nlog.dirs=/data,/other");
    check_history(f, 2);
    restart_with(f, 0, "num.shards=1\nlog.dirs=/data,/other");
    check_history(f, 1);
    CHECK(!has_file(f, "/data/shard1/" CHECKPOINT_META) && !has_file(f, "/other/shard2/" CHECKPOINT_META));
    CHECK(sim_mark_count(f->sim, "a stray log was set aside") == 0);
    fixture_end(f);
}
END_TEST

START_TEST(d_shards_the_number_stays_while_two_logs_differ_only_in_case)
{
    struct fixture *f = fixture_create("num.shards=2");
    char lower[] = "twin-a", upper[] = "TWIN-a";
    for (;; upper[5] = ++lower[5]) {
        fixture_create_topic_on(f, lower, (int32_t[]){0}, 1);
        fixture_create_topic_on(f, upper, (int32_t[]){0}, 1);
        if (replica_share_of(fixture_topic(f, 0, lower)->id, 0, 2) != replica_share_of(fixture_topic(f, 0, upper)->id, 0, 2)) break;
    }
    fixture_fill(f, lower, -1, 3, fixture_batch("lower"));
    fixture_fill(f, upper, -1, 5, fixture_batch("upper"));
    sim_disk_ignore_case(f->nodes[0].host.node);
    restart_with(f, 0, "num.shards=1");
    ck_assert_uint_eq(shard_count_of(f), 2);
    ck_assert_int_eq(fixture_fetch(f, 11, lower, 0, 0, "")->responses->partitions->high_watermark, 3);
    ck_assert_int_eq(fixture_fetch(f, 11, upper, 0, 0, "")->responses->partitions->high_watermark, 5);
    fixture_end(f);
}
END_TEST

START_TEST(d_shards_the_number_stays_after_a_crash)
{
    struct fixture *f = create_with_history("num.shards=3");
    sim_run_for(f->sim, 6 * SIM_SECOND); /* for whole checkpoints */
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_POWER);
    start_with(f, 0, "num.shards=2");
    check_history(f, 3);
    restart_with(f, 0, "num.shards=2");
    check_history(f, 2);
    fixture_end(f);
}
END_TEST

/* The start after the cut asks for yet another number. */
START_TEST(d_shards_a_power_cut_at_each_step_of_the_change_loses_nothing)
{
    struct fixture *f = create_with_history("num.shards=3");
    struct sim_node *node = f->nodes[0].host.node;
    stop_cleanly(f, 0);
    sim_disk_keep_copy(node);
    for (uint64_t step = 1;; step++) {
        uint64_t changes = sim_mark_count(f->sim, "the number of shards has changed");
        sim_disk_put_back(node);
        sim_disk_crash_at(node, sim_disk_operations(node) + step);
        f->settings = "num.shards=2";
        sim_node_start(node);
        sim_run_for(f->sim, SIM_MS);
        CHECK(!sim_node_is_running(node));
        bool is_over = sim_mark_count(f->sim, "the number of shards has changed") > changes;
        start_with(f, 0, "num.shards=4");
        check_history(f, shard_count_of(f));
        sim_node_crash(node, SIM_CRASH_PROCESS);
        if (!is_over) continue;
        ck_assert_uint_gt(step, 50);
        break;
    }
    fixture_end(f);
}
END_TEST

START_TEST(d_shards_a_directory_with_another_number_is_offline_in_all_shards)
{
    struct fixture *f = create_with_history("num.shards=1\nlog.dirs=/data,/other");
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    start_with(f, 0, "num.shards=1");
    restart_with(f, 0, "num.shards=3");
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    start_with(f, 0, "num.shards=3\nlog.dirs=/data,/other");
    CHECK_EQ(shard_count_of(f), 3);
    for (uint32_t i = 0; i < 3; i++) CHECK(replica_manager_claims(broker_shard_replicas(broker_node_shard(f->broker, i))).has_offline);
    fixture_end(f);
}
END_TEST

static bool is_identity_outside_other_shards(void *, const char *path)
{
    return strstr(path, "/" CHECKPOINT_META) && !strstr(path, "/other/shard") && !strstr(path, "/controller/");
}

START_TEST(d_shards_the_directory_that_still_knows_its_number_decides)
{
    struct fixture *f = create_with_history("num.shards=3\nlog.dirs=/data,/other");
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    sim_disk_remove_files(f->nodes[0].host.node, is_identity_outside_other_shards, NULL);
    start_with(f, 0, "num.shards=3\nlog.dirs=/data,/other");
    CHECK_EQ(shard_count_of(f), 3);
    fixture_end(f);
}
END_TEST

/* The controller takes a missing replica for one in the offline directory, and leaves it its claim. */
START_TEST(d_claim_a_shard_makes_no_empty_log_while_another_has_an_offline_directory)
{
    const char *settings = "num.shards=3\nlog.dirs=/data,/other", *broken = "/other/shard2/" CHECKPOINT_META;
    const char foreign[] = "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAg\n";
    struct fixture *f = create_with_history(settings);
    struct sim_node *node = f->nodes[0].host.node;
    char meta[512], path[100];
    size_t meta_size = 0;
    int32_t lost = 1;
    while (shard_of(f, lost) != 1) lost++;
    stop_cleanly(f, 0);
    for (int i = 0; i < 2; i++) {
        (void)snprintf(path, sizeof path, "%s/shard1/" TOPIC "-%d/" CHECKPOINT_PARTITION, i ? "/other" : "/data", lost);
        if (has_file(f, path)) sim_disk_write(node, path, foreign, sizeof foreign - 1);
    }
    CHECK(sim_disk_read(node, broken, meta, sizeof meta, &meta_size));
    sim_disk_write(node, broken, "rot", 3);
    start_with(f, 0, settings);
    sim_run_for(f->sim, 6 * SIM_SECOND); /* for the inventory */
    sim_node_crash(node, SIM_CRASH_PROCESS);
    sim_disk_write(node, broken, meta, meta_size);
    start_with(f, 0, settings);
    sim_run_for(f->sim, SIM_SECOND);
    const struct image_topic *topic = fixture_topic(f, 0, TOPIC);
    struct replica_info info;
    for (int32_t i = 0; i < PARTITIONS; i++) CHECK_EQ(topic->partitions[i].leader, i == lost ? NO_LEADER : 0);
    CHECK(replica_manager_info(broker_shard_replicas(broker_node_shard(f->broker, 1)), topic->id, lost, &info));
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(the_shard_of_a_partition_never_changes),
        TEST(an_answer_for_all_shards_has_the_order_of_the_request),
        TEST(a_fetch_waits_for_the_bytes_of_all_shards_together),
        TEST(an_answer_has_one_batch_above_max_bytes_and_no_partition_starves),
        TEST(a_session_goes_on_at_another_shard_and_grows_at_most_once_for_each),
        TEST(a_follower_gets_large_batches_of_several_shards),
        TEST(i_nostate_every_shard_remembers_a_batch_for_an_unknown_topic),
        TEST(a_created_topic_is_known_to_all_shards),
        TEST(a_quota_counts_the_connections_of_all_shards),
        TEST(max_connections_counts_those_of_all_shards),
        TEST(the_pages_of_all_shards_make_one),
        TEST(d_shards_the_number_changes_at_a_clean_restart),
        TEST(d_shards_the_number_stays_while_two_logs_differ_only_in_case),
        TEST(d_shards_the_number_stays_after_a_crash),
        TEST(d_shards_a_power_cut_at_each_step_of_the_change_loses_nothing),
        TEST(d_shards_the_directory_that_still_knows_its_number_decides),
        TEST(d_shards_a_directory_with_another_number_is_offline_in_all_shards),
        TEST(d_claim_a_shard_makes_no_empty_log_while_another_has_an_offline_directory),
    };
    return check_main("shards", tests, COUNT_OF(tests), NULL, NULL);
}
