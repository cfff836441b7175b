/* Deleted topics and segments that are kept for file.delete.delay.ms, on whole nodes (D-UNDELETE). */
#include "tests/node/fixture/txn_offsets_client.h"

#include "broker/replication/replica_internal.h"
#include "broker/server/server_internal.h"
#include "broker/storage/tier/catalog_key.h"
#include "broker/storage/tier/tier_key.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/notes.h"
#include "proto/deleted_action.h"
#include "tests/sim/kernel/sim_internal.h"
#include "tests/sim/kernel/sim_store.h"

#define RESOURCE_TOPIC  2
#define RESOURCE_BROKER 4
#define DELAY           "file.delete.delay.ms"
#define BROKER_DELAY    "log.segment.delete.delay.ms"
#define HOUR_MS         3600000
#define ONE_COPY        SETTINGS "offsets.topic.replication.factor=1\n"
#define THREE_NODES     SETTINGS "min.insync.replicas=1\nbroker.session.timeout.ms=2000\nbroker.heartbeat.interval.ms=500\n"

static struct fixture *f;
static struct uuid topic_id;

/* ---- requests ---- */

static const struct delete_topics_response *act(enum deleted_action action, struct uuid id)
{
    struct delete_topics_request request = {.timeout_ms = 10000, .skiff_action = (int8_t)action, .skiff_topic_id = id};
    const struct delete_topics_response *response = answer_to(f, API_DELETE_TOPICS, 6, &request);
    CHECK_EQ(response->skiff_action, action);
    return response;
}

static int32_t kept_count(void) { return act(DELETED_LIST, UUID_ZERO)->skiff_topics_count; }

static struct delete_topics_response_skiff_topics oldest_kept(void)
{
    const struct delete_topics_response *list = act(DELETED_LIST, UUID_ZERO);
    CHECK(list->skiff_topics_count > 0);
    return list->skiff_topics[0];
}

static void undelete(void) { CHECK_EQ(act(DELETED_UNDELETE, topic_id)->skiff_error_code, KAFKA_NONE); }

static void check_refused(int16_t error, const char *words)
{
    const struct delete_topics_response *response = act(DELETED_UNDELETE, topic_id);
    struct slice message = response->skiff_error_message;
    CHECK_EQ(response->skiff_error_code, error);
    CHECK_THAT(memmem(message.p, message.n, words, strlen(words)), "%.*s", SLICE_ARG(message));
}

static void delete_events(void)
{
    struct delete_topics_request request = {.topic_names = &SLICE_LITERAL(TOPIC), .topic_names_count = 1, .timeout_ms = 10000};
    const struct delete_topics_response *response = answer_to(f, API_DELETE_TOPICS, 5, &request);
    CHECK_EQ(response->responses[0].error_code, KAFKA_NONE);
}

static void set_on_topic(const char *name, const char *value)
{
    CHECK_EQ(fixture_alter_config(f, 1, RESOURCE_TOPIC, TOPIC, name, 0, value), KAFKA_NONE);
}

static int16_t try_produce(const struct buf *batch)
{
    return fixture_produce(f, 9, TOPIC, -1, batch)->responses[0].partition_responses[0].error_code;
}

static void produce(int count)
{
    struct buf *batch = batch_make(&(struct batch_wish){.records = 1, .value_bytes = 500, .timestamp_ms = 1000});
    (void)go_to_leader(f, TOPIC);
    for (int i = 0; i < count; i++) EVENTUALLY(f, try_produce(batch) == KAFKA_NONE);
    buf_unref(batch);
}

static void commit_offset_of_group(int64_t offset)
{
    struct offset_commit_request_partitions partition = {.committed_offset = offset, .committed_leader_epoch = -1};
    struct offset_commit_request_topics topic = {.name = SLICE_LITERAL(TOPIC), .partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request = {.group_id = SLICE_LITERAL(GROUP),
                                            .generation_id_or_member_epoch = -1,
                                            .member_id = SLICE_LITERAL(""),
                                            .retention_time_ms = -1,
                                            .topics = &topic,
                                            .topics_count = 1};
    (void)go_to_leader(f, OFFSETS_TOPIC);
    const struct offset_commit_response *response = answer_to(f, API_OFFSET_COMMIT, 8, &request);
    CHECK_EQ(response->topics[0].partitions[0].error_code, KAFKA_NONE);
}

/* Reads the topic from `start` to its high watermark, which must be `end`. */
static void check_records(int64_t start, int64_t end)
{
    const struct fetch_response_partitions *answer = NULL;
    struct record_batch batch;
    (void)go_to_leader(f, TOPIC);
    for (int64_t offset = start; offset < end;) {
        EVENTUALLY(f, (answer = fixture_fetch(f, 11, TOPIC, offset, 100, "")->responses->partitions)->records.n > 0);
        CHECK_EQ(answer->log_start_offset, start);
        for (size_t at = 0; at < answer->records.n; at += record_batch_size(&batch), offset++) {
            CHECK_EQ(record_batch_parse(slice_make(answer->records.p + at, answer->records.n - at), &batch), ERR_OK);
            CHECK(record_batch_is_crc_valid(&batch) && batch.base_offset == offset);
        }
    }
    CHECK(answer && answer->high_watermark == end);
}

/* ---- nodes and their files ---- */

static struct sim_node *host_of(int32_t node) { return f->nodes[node].host.node; }

/* The entries of a directory that have `part` in their names. */
static int count_entries(int32_t node, const char *path, const char *part)
{
    const struct inode *directory = disk_find(&host_of(node)->disk, path);
    int count = 0;
    for (uint32_t i = 0; directory && i < directory->live_entries.count; i++)
        count += strstr(directory->live_entries.at[i].name, part) != NULL;
    return count;
}

static int count_logs(int32_t node) { return count_entries(node, "/data", TOPIC); }
static int count_hidden_logs(int32_t node) { return count_entries(node, "/data", TOPIC "~deleted~"); }
static int count_delayed_segments(void) { return count_entries(0, "/data/" TOPIC "-0", ".log.deleted"); }

static uint64_t count_stored_offsets(void)
{
    uint32_t at = 0;
    const struct group_shard *shard = group_coordinator_next(broker_node_shard(f->nodes[0].broker, 0)->groups, &at);
    CHECK(shard);
    return shard->offset_count;
}

static bool is_all_running(void)
{
    for (int32_t i = 0; i < f->node_count; i++)
        if (!sim_node_is_running(host_of(i))) return false;
    return fixture_is_active(f);
}

static void start_again(int32_t node)
{
    sim_node_start(host_of(node));
    EVENTUALLY(f, sim_node_is_running(host_of(node)) && broker_node_is_active(f->nodes[node].broker));
    fixture_connect_to(f, node);
}

static void cut_power_and_start(int32_t node)
{
    sim_node_crash(host_of(node), SIM_CRASH_POWER);
    start_again(node);
}

/* Less than a tenth is free, but the directory is not full. */
static void nearly_fill(int32_t node) { sim_disk_set_capacity(host_of(node), sim_disk_used(host_of(node)) * 20 / 17); }
static void give_room(int32_t node) { sim_disk_set_capacity(host_of(node), INT64_C(1) << 40); }

static void begin(const char *settings, int32_t nodes, int records)
{
    f = begin_with_group(settings, nodes);
    topic_id = fixture_topic(f, 0, TOPIC)->id;
    set_on_topic("retention.ms", "-1");
    produce(records);
}

/* ---- what comes back ---- */

static void check_no_api_shows_it(void)
{
    struct metadata_request all_topics = {.topics_count = -1};
    struct offset_fetch_request all_offsets = {.group_id = SLICE_LITERAL(GROUP), .topics_count = -1};
    struct describe_log_dirs_request all_logs = {.topics_count = -1};
    const struct metadata_response *metadata = answer_to(f, API_METADATA, 9, &all_topics);
    CHECK(metadata->topics_count == 1 && slice_equal_str(metadata->topics->name, OFFSETS_TOPIC));
    const struct describe_log_dirs_response *logs = answer_to(f, API_DESCRIBE_LOG_DIRS, 2, &all_logs);
    CHECK(logs->results->topics_count == 1 && slice_equal_str(logs->results->topics->name, OFFSETS_TOPIC));
    EVENTUALLY(f, group_offset(f, true) == -1);
    CHECK_EQ(((const struct offset_fetch_response *)answer_to(f, API_OFFSET_FETCH, 7, &all_offsets))->topics_count, 0);
}

START_TEST(d_undelete_records_offsets_and_settings_come_back)
{
    begin(ONE_COPY "offsets.retention.minutes=1\noffsets.retention.check.interval.ms=20000", 1, 10);
    fixture_delete_records(f, TOPIC, 3);
    commit_offset_of_group(7);
    delete_events();
    check_no_api_shows_it();
    CHECK(oldest_kept().left_ms > HOUR_MS - 5000 && oldest_kept().left_ms <= HOUR_MS);
    for (int i = 0; i < 2; i++) { /* the offset does not expire meanwhile */
        sim_run_for(f->sim, 45L * SIM_SECOND);
        CHECK_EQ(kept_count(), 1);
    }
    if (_i) cut_power_and_start(0);
    CHECK_EQ(count_hidden_logs(0), 1);
    undelete();
    CHECK_EQ(group_offset(f, false), 7);
    check_records(3, 10);
    CHECK(uuid_equal(fixture_topic(f, 0, TOPIC)->id, topic_id));
    ck_assert_str_eq(image_configs_get(&fixture_topic(f, 0, TOPIC)->configs, "retention.ms"), "-1");
    CHECK(kept_count() == 0 && count_hidden_logs(0) == 0);
    produce(1);
    cut_power_and_start(0);
    check_records(3, 11);
    fixture_end(f);
}
END_TEST

START_TEST(d_undelete_the_name_is_free_and_a_newer_topic_is_never_replaced)
{
    begin(ONE_COPY, 1, 10);
    commit_offset_of_group(7);
    delete_events();
    CHECK_EQ(fixture_create_topic(f, TOPIC, 1), KAFKA_NONE);
    struct uuid newer_id = fixture_topic(f, 0, TOPIC)->id;
    CHECK_EQ(group_offset(f, true), -1);
    produce(2);
    commit_offset_of_group(1);
    check_refused(KAFKA_TOPIC_ALREADY_EXISTS, "--as NAME");
    check_records(0, 2);
    delete_events();
    undelete();
    check_records(0, 10);
    CHECK_EQ(group_offset(f, false), 7);
    delete_events();
    topic_id = newer_id;
    undelete();
    check_records(0, 2);
    CHECK_EQ(group_offset(f, false), 1);
    fixture_end(f);
}
END_TEST

static int64_t end_of_topic_on(int32_t node, const char *name)
{
    const struct image_topic *topic = fixture_topic(f, node, name);
    struct replica_info info;
    return topic && broker_node_replica_info(f->nodes[node].broker, topic->id, 0, &info) ? info.log_end : -1;
}

static int64_t offset_in_older_topic(void)
{
    struct offset_fetch_request_topics topic = {
        .name = SLICE_LITERAL("older"), .partition_indexes = &(int32_t){0}, .partition_indexes_count = 1};
    struct offset_fetch_request request = {.group_id = SLICE_LITERAL(GROUP), .topics = &topic, .topics_count = 1};
    (void)go_to_leader(f, OFFSETS_TOPIC);
    const struct offset_fetch_response *response = answer_to(f, API_OFFSET_FETCH, 7, &request);
    return response->error_code ? -1 : response->topics->partitions->committed_offset;
}

/* Node 2 sees it all, is down, or hangs. In the last two cases it still has the older topic's log under the name of the newer one. */
START_TEST(d_undelete_under_another_name_both_topics_keep_their_records)
{
    begin(THREE_NODES, 3, 10);
    commit_offset_of_group(7);
    if (_i == 1) sim_node_crash(host_of(2), SIM_CRASH_POWER);
    if (_i == 2) sim_node_pause(host_of(2));
    sim_run_for(f->sim, 5L * SIM_SECOND);
    fixture_connect_to(f, 0);
    delete_events();
    struct create_topics_request_topics wanted = {.name = SLICE_LITERAL(TOPIC), .num_partitions = 1, .replication_factor = 3};
    struct create_topics_request creation = {.topics = &wanted, .topics_count = 1, .timeout_ms = 1000};
    (void)answer_to(f, API_CREATE_TOPICS, 7, &creation);
    struct delete_topics_request request = {
        .timeout_ms = 1000, .skiff_action = DELETED_UNDELETE, .skiff_topic_id = topic_id, .skiff_new_name = SLICE_LITERAL("older")};
    CHECK_EQ(((const struct delete_topics_response *)answer_to(f, API_DELETE_TOPICS, 6, &request))->skiff_error_code, KAFKA_NONE);
    if (_i == 1) start_again(2);
    if (_i == 2) sim_node_resume(host_of(2));
    produce(2);
    for (int32_t node = 0; node < 3; node++) EVENTUALLY(f, end_of_topic_on(node, "older") == 10 && end_of_topic_on(node, TOPIC) == 2);
    check_records(0, 2);
    EVENTUALLY(f, offset_in_older_topic() == 7);
    CHECK_EQ(group_offset(f, true), -1);
    CHECK(count_entries(2, "/data", "older-0") == 1 && sim_mark_count(f->sim, "a stray log was set aside") == 0);
    cut_power_and_start(2);
    EVENTUALLY(f, end_of_topic_on(2, "older") == 10 && end_of_topic_on(2, TOPIC) == 2);
    fixture_end(f);
}
END_TEST

static int64_t stable_offset(void) { return fixture_fetch(f, 11, TOPIC, 0, 0, "")->responses->partitions->last_stable_offset; }

static void produce_in_txn(struct txn_writer writer)
{
    struct buf *batch = batch_make(&(struct batch_wish){
        .records = 1, .value_bytes = 9, .producer_id = writer.id, .producer_epoch = writer.epoch, .is_transactional = true});
    struct produce_request_partition_data data = {.records = buf_slice(batch)};
    struct produce_request_topic_data topic = {.name = SLICE_LITERAL(TOPIC), .partition_data = &data, .partition_data_count = 1};
    struct produce_request request = {
        .transactional_id = SLICE_LITERAL(TXN_ID), .acks = -1, .timeout_ms = 10000, .topic_data = &topic, .topic_data_count = 1};
    EVENTUALLY(f, !((const struct produce_response *)answer_to(f, API_PRODUCE, 12, &request))->responses->partition_responses->error_code);
    buf_unref(batch);
}

/* batch_make() takes the id 0 for none. */
static void use_up_first_producer_id(void)
{
    struct init_producer_id_request first_id = {.transactional_id = SLICE_NULL, .producer_id = -1, .producer_epoch = -1};
    EVENTUALLY(f, ((const struct init_producer_id_response *)answer_to(f, API_INIT_PRODUCER_ID, 4, &first_id))->error_code == KAFKA_NONE);
}

START_TEST(d_undelete_a_transaction_that_ended_meanwhile_keeps_its_outcome)
{
    bool is_commit = _i;
    begin(ONE_COPY "transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1", 1, 0);
    use_up_first_producer_id();
    struct txn_writer writer = init_writer(f);
    commit_offset_of_group(1);
    produce_in_txn(writer);
    CHECK_EQ(commit_in_txn(f, 5, writer, 2), KAFKA_NONE);
    delete_events();
    end_txn(f, 5, &writer, is_commit);
    EVENTUALLY(f, commit_in_txn(f, 5, writer, 3) == KAFKA_UNKNOWN_TOPIC_OR_PARTITION && group_offset(f, true) == -1);
    (void)init_writer(f); /* succeeds only when all markers are done */
    cut_power_and_start(0);
    undelete();
    EVENTUALLY(f, stable_offset() == 2);
    const struct replica *replica = replica_find(first_replicas(f->nodes[0].broker), topic_id, 0);
    struct plog_read read = {.bytes = 1, .next_offset = 2};
    struct plog_aborted aborted = {0};
    CHECK_EQ(plog_find_aborted(replica_use_log(replica), &read, &aborted), ERR_OK);
    CHECK(aborted.count == (is_commit ? 0 : 1));
    mem_free(aborted.txns);
    CHECK_EQ(group_offset(f, true), is_commit ? 2 : 1);
    EVENTUALLY(f, map_count(&broker_node_image(f->nodes[0].broker)->markers) == 0);
    fixture_end(f);
}
END_TEST

/* The leader hears of the deletion and the undelete only after the producer has sent its next transaction there. */
START_TEST(d_undelete_a_leader_that_missed_the_deletion_merges_no_transactions)
{
    f = fixture_create_nodes(SETTINGS "min.insync.replicas=1\n", 5);
    use_up_first_producer_id();
    struct txn_writer writer = init_writer(f);
    int32_t leader = go_to_leader(f, TRANSACTIONS_TOPIC) == 4 ? 3 : 4;
    fixture_create_topic_on(f, TOPIC, &leader, 1);
    topic_id = fixture_topic(f, leader, TOPIC)->id;
    produce_in_txn(writer);
    sim_env_hold_up(f->nodes[leader].controller_loop, 5L * SIM_SECOND);
    (void)go_to_leader(f, TRANSACTIONS_TOPIC);
    delete_events();
    end_txn(f, 5, &writer, false);
    writer = init_writer(f);
    undelete();
    CHECK_EQ(fixture_topic(f, leader, TOPIC)->partitions[0].leader_epoch, 0);
    fixture_connect_to(f, leader);
    produce_in_txn(writer);
    EVENTUALLY(f, stable_offset() > 0);
    CHECK_EQ(stable_offset(), 2); /* the first record and its marker */
    fixture_end(f);
}
END_TEST

/* The coordinator still means the deleted topic, and must not take an answer of the newer one for it. */
START_TEST(a_marker_for_a_deleted_topic_is_refused_by_a_newer_one)
{
    begin(ONE_COPY, 1, 0);
    struct write_txn_markers_request_topics topic = {
        .name = SLICE_LITERAL(TOPIC), .partition_indexes = &(int32_t){0}, .partition_indexes_count = 1};
    struct write_txn_markers_request_markers marker = {
        .topics = &topic, .topics_count = 1, .skiff_topic_ids = &topic_id, .skiff_topic_ids_count = 1};
    struct write_txn_markers_request request = {.markers = &marker,
                                                .markers_count = 1,
                                                .skiff_broker_epoch = image_broker_get(broker_node_image(f->broker), 0)->epoch,
                                                .skiff_round = 1};
    for (int is_newer = 0; is_newer < 2; is_newer++) {
        produce(1);
        const struct write_txn_markers_response *response = answer_to(f, API_WRITE_TXN_MARKERS, 1, &request);
        CHECK_EQ(response->markers->topics->partitions->error_code != KAFKA_NONE, is_newer);
        delete_events();
        CHECK_EQ(fixture_create_topic(f, TOPIC, 1), KAFKA_NONE);
    }
    fixture_end(f);
}
END_TEST

/* Of the topic, with those that a restore needs besides the records. */
static size_t count_objects(void)
{
    char prefix[STORE_KEY_MAX];
    size_t count = 0;
    tier_topic_prefix(broker_node_image(f->nodes[0].broker)->cluster_id, topic_id, prefix);
    (void)sim_store_list(f->sim, prefix, &count);
    return count;
}

static bool has_stored_description(void)
{
    char key[STORE_KEY_MAX];
    catalog_topic_key(broker_node_image(f->nodes[0].broker)->cluster_id, topic_id, key);
    return sim_store_find(f->sim, key) != NULL;
}

START_TEST(d_undelete_a_tiered_topic_keeps_its_objects_until_it_is_purged)
{
    begin(ONE_COPY "remote.log.storage.system.enable=true\nremote.log.storage.url=s3://simulated\n"
                   "remote.log.manager.task.interval.ms=100\nlog.retention.check.interval.ms=100",
          1, 0);
    set_on_topic("segment.ms", "100");
    set_on_topic("local.retention.bytes", "0");
    set_on_topic("remote.storage.enable", "true");
    produce(10);
    EVENTUALLY(f, replica_at(f, 0, TOPIC).local_start == 10 && has_stored_description());
    delete_events();
    sim_run_for(f->sim, 5L * SIM_SECOND);
    CHECK(has_stored_description());
    cut_power_and_start(0);
    undelete();
    check_records(0, 10);
    CHECK(count_objects() > 0);
    delete_events();
    CHECK_EQ(act(DELETED_PURGE, topic_id)->skiff_error_code, KAFKA_NONE);
    EVENTUALLY(f, count_objects() == 0 && count_logs(0) == 0);
    fixture_end(f);
}
END_TEST

/* ---- for how long ---- */

START_TEST(d_undelete_the_delay_begins_anew_after_recover)
{
    begin(ONE_COPY, 1, 3);
    set_on_topic(DELAY, "90000");
    delete_events();
    sim_run_for(f->sim, 70L * SIM_SECOND);
    f->nodes[0].before_start = fixture_recover_node;
    cut_power_and_start(0);
    sim_run_for(f->sim, 40L * SIM_SECOND);
    undelete();
    check_records(0, 3);
    fixture_end(f);
}
END_TEST

START_TEST(d_undelete_the_delay_passes_by_no_wall_clock_and_outlasts_a_restart)
{
    begin(ONE_COPY, 1, 3);
    commit_offset_of_group(2);
    set_on_topic(DELAY, "100000");
    delete_events();
    sim_node_shift_wall_clock(host_of(0), 1000L * HOUR_MS);
    sim_run_for(f->sim, 61L * SIM_SECOND);
    sim_node_shift_wall_clock(host_of(0), -2000L * HOUR_MS);
    cut_power_and_start(0);
    sim_run_for(f->sim, 35L * SIM_SECOND);
    CHECK(kept_count() == 1 && count_logs(0) == 1 && count_stored_offsets() == 1);
    sim_run_for(f->sim, 6L * SIM_SECOND);
    CHECK(kept_count() == 0 && count_logs(0) == 0 && count_stored_offsets() == 0);
    check_refused(KAFKA_UNKNOWN_TOPIC_ID, "No deleted topic");
    fixture_end(f);
}
END_TEST

START_TEST(a_delay_of_0_deletes_at_once)
{
    begin(_i == 0 ? ONE_COPY BROKER_DELAY "=0" : ONE_COPY, 1, 3);
    if (_i == 1) set_on_topic(DELAY, "0");
    if (_i == 2) CHECK_EQ(fixture_alter_config(f, 1, RESOURCE_BROKER, "", BROKER_DELAY, 0, "0"), KAFKA_NONE);
    delete_events();
    CHECK_EQ(kept_count(), 0);
    EVENTUALLY(f, count_logs(0) == 0);
    fixture_end(f);
}
END_TEST

START_TEST(an_upgraded_cluster_keeps_topics_only_if_a_delay_is_set)
{
    struct records records;
    begin(ONE_COPY, 1, 3);
    records_init(&records);
    records_add_config(&records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_BROKER, "", NOTE_KEEPS_DELETED, NULL);
    fixture_commit_records(f, &records);
    delete_events();
    for (int32_t is_set = 0; is_set < 2; is_set++) {
        if (is_set) CHECK_EQ(fixture_alter_config(f, 1, RESOURCE_BROKER, "", BROKER_DELAY, 0, "60000"), KAFKA_NONE);
        CHECK_EQ(fixture_create_topic(f, TOPIC, 1), KAFKA_NONE);
        delete_events();
        CHECK_EQ(kept_count(), is_set);
    }
    fixture_end(f);
}
END_TEST

START_TEST(the_delay_of_each_broker_counts_for_its_logs)
{
    begin(THREE_NODES, 3, 3);
    CHECK_EQ(fixture_alter_config(f, 1, RESOURCE_BROKER, "", BROKER_DELAY, 0, "50000"), KAFKA_NONE);
    /* The value of the active controller's own broker would count for the topic. */
    int32_t at_once = controller_node_is_leader(f->nodes[1].controller) ? 0 : 1;
    fixture_connect_to(f, at_once);
    CHECK_EQ(fixture_alter_config(f, 1, RESOURCE_BROKER, at_once ? "1" : "0", BROKER_DELAY, 0, "0"), KAFKA_NONE);
    fixture_connect_to(f, 2);
    CHECK_EQ(fixture_alter_config(f, 1, RESOURCE_BROKER, "2", BROKER_DELAY, 0, "900000"), KAFKA_NONE);
    delete_events();
    EVENTUALLY(f, count_logs(at_once) == 0 && oldest_kept().left_ms > 800000);
    CHECK(count_logs(1 - at_once) == 1 && count_logs(2) == 1);
    fixture_end(f);
}
END_TEST

START_TEST(deleted_segments_wait_for_the_delay_unless_the_disk_fills)
{
    begin(ONE_COPY, 1, 0);
    set_on_topic(DELAY, "20000");
    set_on_topic("segment.ms", "1");
    for (int64_t round = 1; round <= 3; round++) {
        produce(2);
        sim_run_for(f->sim, 10L * SIM_MS);
        fixture_delete_records(f, TOPIC, 2 * round);
        sim_run_for(f->sim, (round == 1 ? 19L : 1L) * SIM_SECOND);
        CHECK(count_delayed_segments() > 0);
        if (round == 2) set_on_topic(DELAY, "0");
        if (round == 3) nearly_fill(0);
        sim_run_for(f->sim, 1500L * SIM_MS);
        CHECK_EQ(count_delayed_segments(), 0);
        set_on_topic(DELAY, "20000");
    }
    fixture_end(f);
}
END_TEST

/* ---- faults ---- */

/* Whether the power has failed within so many operations of the disk. */
static bool cut_power_during(const struct delete_topics_request *request, uint64_t operations)
{
    sim_disk_crash_at(host_of(0), sim_disk_operations(host_of(0)) + operations);
    caller_send(&f->caller, API_DELETE_TOPICS, 6, request);
    sim_run_for(f->sim, 300L * SIM_MS);
    bool has_failed = !sim_node_is_running(host_of(0));
    if (!has_failed) sim_node_crash(host_of(0), SIM_CRASH_POWER);
    sim_disk_crash_at(host_of(0), 0);
    start_again(0);
    return has_failed;
}

START_TEST(d_undelete_the_power_fails_at_every_operation)
{
    begin(ONE_COPY, 1, 4);
    fixture_delete_records(f, TOPIC, 1);
    commit_offset_of_group(3);
    struct delete_topics_request_topics named = {.name = SLICE_NULL, .topic_id = topic_id};
    struct delete_topics_request deletion = {.topics = &named, .topics_count = 1, .timeout_ms = 10000};
    struct delete_topics_request return_of_it = {.timeout_ms = 10000, .skiff_action = DELETED_UNDELETE, .skiff_topic_id = topic_id};
    int64_t end = 4;
    for (bool has_failed = true; has_failed; end++) {
        produce(1);
        has_failed = cut_power_during(&deletion, (uint64_t)end - 3);
        if (fixture_topic(f, 0, TOPIC)) delete_events();
        EVENTUALLY(f, count_hidden_logs(0) == 1);
        has_failed |= cut_power_during(&return_of_it, (uint64_t)end - 3);
        undelete();
        check_records(1, end + 1);
        CHECK_EQ(group_offset(f, false), 3);
        CHECK_EQ(count_logs(0), 1);
    }
    CHECK(end > 20);
    fixture_end(f);
}
END_TEST

/* In the end the node that was away has the only replica. */
START_TEST(d_undelete_a_node_that_was_away_keeps_its_log)
{
    bool misses_deletion = _i & 1, misses_undelete = _i & 2;
    begin(THREE_NODES, 3, 5);
    fixture_connect_to(f, 0);
    if (misses_deletion) sim_node_crash(host_of(2), SIM_CRASH_POWER);
    delete_events();
    if (misses_deletion && !misses_undelete) start_again(2);
    if (sim_node_is_running(host_of(2))) EVENTUALLY(f, count_hidden_logs(2) == 1);
    if (misses_undelete && !misses_deletion) sim_node_crash(host_of(2), SIM_CRASH_POWER);
    undelete();
    if (misses_undelete) start_again(2);
    EVENTUALLY(f, is_all_running() && agreed_leader(f, TOPIC) >= 0 && fixture_topic(f, 0, TOPIC)->partitions->isr_count == 3);
    move_to(f, TOPIC, 2);
    check_records(0, 5);
    CHECK_EQ(count_logs(2), 1);
    CHECK(sim_mark_count(f->sim, "a stray log was set aside") == 0);
    fixture_end(f);
}
END_TEST

START_TEST(d_undelete_a_replica_that_was_dropped_does_not_lead)
{
    begin(THREE_NODES, 3, 5);
    if (_i) set_on_topic("unclean.leader.election.enable", "true");
    fixture_connect_to(f, 0);
    delete_events();
    nearly_fill(0);
    nearly_fill(1);
    EVENTUALLY(f, count_logs(0) + count_logs(1) == 0);
    give_room(0);
    give_room(1);
    sim_node_crash(host_of(2), SIM_CRASH_POWER);
    EVENTUALLY(f, !image_is_active(broker_node_image(f->nodes[0].broker), 2));
    CHECK_EQ(oldest_kept().offline_partitions, 1);
    if (_i) {
        check_refused(KAFKA_ELIGIBLE_LEADERS_NOT_AVAILABLE, "Start broker 2");
    } else {
        undelete();
        sim_run_for(f->sim, 5L * SIM_SECOND);
        CHECK_EQ(fixture_topic(f, 0, TOPIC)->partitions->leader, NO_LEADER);
    }
    start_again(2);
    undelete();
    check_records(0, 5);
    EVENTUALLY(f, fixture_topic(f, 0, TOPIC)->partitions->isr_count == 3);
    fixture_end(f);
}
END_TEST

/* Node 2 has a log, but lacks the last records. */
START_TEST(d_undelete_says_so_when_no_complete_replica_is_left)
{
    begin(THREE_NODES, 3, 5);
    sim_node_crash(host_of(2), SIM_CRASH_POWER);
    EVENTUALLY(f, fixture_topic(f, 0, TOPIC)->partitions->isr_count == 2);
    produce(2);
    delete_events();
    start_again(2);
    nearly_fill(0);
    nearly_fill(1);
    EVENTUALLY(f, count_logs(0) + count_logs(1) == 0);
    CHECK_EQ(oldest_kept().incomplete_partitions, 1);
    check_refused(KAFKA_POLICY_VIOLATION, "No complete replica");
    CHECK_EQ(act(DELETED_UNDELETE_UNCLEAN, topic_id)->skiff_error_code, KAFKA_NONE);
    check_records(0, 5);
    /* Q-REFUSE. A follower that returns later must still learn of the unclean election. */
    int32_t unclean_epoch = fixture_topic(f, 2, TOPIC)->partitions->unclean_epoch;
    give_room(0);
    give_room(1);
    delete_events();
    undelete();
    check_records(0, 5);
    CHECK(unclean_epoch > 0 && fixture_topic(f, 2, TOPIC)->partitions->unclean_epoch == unclean_epoch);
    fixture_end(f);
}
END_TEST

/* The replica on node 1 is dead, so the move cannot be cancelled without that on node 2. It cannot end either, as node 3 is paused. */
START_TEST(a_move_that_cannot_be_cancelled_comes_back_with_its_replication_factor)
{
    f = fixture_create_nodes(THREE_NODES, 5);
    fixture_create_topic_on(f, TOPIC, (int32_t[]){0, 1}, 2);
    topic_id = fixture_topic(f, 0, TOPIC)->id;
    set_on_topic("min.insync.replicas", "2");
    produce(5);
    sim_node_pause(host_of(3));
    CHECK_EQ(fixture_reassign(f, TOPIC, (int32_t[]){2, 3}, 2), KAFKA_NONE);
    EVENTUALLY(f, fixture_topic(f, 0, TOPIC)->partitions->isr_count == 3);
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    EVENTUALLY(f, fixture_topic(f, 0, TOPIC)->partitions->isr_count == 2);
    delete_events();
    undelete();
    EVENTUALLY(f, fixture_topic(f, 0, TOPIC) && fixture_topic(f, 0, TOPIC)->partitions->isr_count == 2);
    CHECK(node_ids_equal(image_replicas(fixture_topic(f, 0, TOPIC)->partitions), (struct node_ids){(int32_t[]){2, 0}, 2}));
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(d_undelete_records_offsets_and_settings_come_back, 0, 2),
        TEST(d_undelete_the_name_is_free_and_a_newer_topic_is_never_replaced),
        TEST_LOOP(d_undelete_a_transaction_that_ended_meanwhile_keeps_its_outcome, 0, 2),
        TEST(d_undelete_a_leader_that_missed_the_deletion_merges_no_transactions),
        TEST(a_marker_for_a_deleted_topic_is_refused_by_a_newer_one),
        TEST(d_undelete_a_tiered_topic_keeps_its_objects_until_it_is_purged),
        TEST(d_undelete_the_delay_begins_anew_after_recover),
        TEST(d_undelete_the_delay_passes_by_no_wall_clock_and_outlasts_a_restart),
        TEST_LOOP(a_delay_of_0_deletes_at_once, 0, 3),
        TEST(an_upgraded_cluster_keeps_topics_only_if_a_delay_is_set),
        TEST(the_delay_of_each_broker_counts_for_its_logs),
        TEST(deleted_segments_wait_for_the_delay_unless_the_disk_fills),
        TEST(d_undelete_the_power_fails_at_every_operation),
        TEST_LOOP(d_undelete_under_another_name_both_topics_keep_their_records, 0, 3),
        TEST_LOOP(d_undelete_a_node_that_was_away_keeps_its_log, 1, 4),
        TEST_LOOP(d_undelete_a_replica_that_was_dropped_does_not_lead, 0, 2),
        TEST(d_undelete_says_so_when_no_complete_replica_is_left),
        TEST(a_move_that_cannot_be_cancelled_comes_back_with_its_replication_factor),
    };
    return check_main("undelete", tests, COUNT_OF(tests), NULL, NULL);
}
