/* A leader that commits alone answers acks=1 before its flush, and lets readers wait for that flush instead (Q-READ1). */
#include "tests/node/fixture/one_partition.h"

#include "common/mem.h"
#include "proto/codec.h"

#define STALL_US (500L * SIM_MS)
#define GROUP    SLICE_LITERAL("workers")

static int64_t stall_end_us;

static void begin_flushed(const char *settings)
{
    f = fixture_create(settings);
    fixture_create_topic_on(f, TOPIC, (int32_t[]){0}, 1);
    topic_id = fixture_topic(f, 0, TOPIC)->id;
    fixture_fill(f, TOPIC, -1, 1, fixture_batch("flushed"));
}

static void stall(void)
{
    stall_end_us = sim_now_us(f->sim) + STALL_US;
    sim_disk_stall_commits(host_of(0), stall_end_us);
}

static void begin_stalled(const char *settings)
{
    begin_flushed(settings);
    stall();
}

static bool is_stalled(void) { return sim_now_us(f->sim) < stall_end_us; }

static int64_t list_offset(int64_t timestamp)
{
    struct list_offsets_request_partitions partition = {.current_leader_epoch = -1, .timestamp = timestamp};
    struct list_offsets_request_topics topic = {.name = SLICE_LITERAL(TOPIC), .partitions = &partition, .partitions_count = 1};
    struct list_offsets_request request = {.replica_id = -1, .topics = &topic, .topics_count = 1};
    return ((const struct list_offsets_response *)fixture_ask(f, API_LIST_OFFSETS, 5, &request))->topics->partitions->offset;
}

START_TEST(q_read1_each_reader_finds_what_was_acknowledged)
{
    begin_stalled("");
    fixture_fill(f, TOPIC, 1, 3, fixture_batch("unflushed"));
    ck_assert(is_stalled() && replica_on(0).high_watermark == 1);
    ck_assert(list_offset(LIST_OFFSETS_EARLIEST) == 0 && is_stalled());
    if (_i < 2) ck_assert_int_eq(fixture_fetch(f, 11, TOPIC, _i, 0, "")->responses->partitions->high_watermark, 4);
    if (_i == 2) ck_assert_int_eq(list_offset(LIST_OFFSETS_LATEST), 4);
    if (_i > 2) {
        fixture_delete_records(f, TOPIC, _i == 3 ? 4 : -1);
        ck_assert_int_eq(replica_on(0).log_start, 4);
    }
    fixture_end(f);
}
END_TEST

static bool start_share_group_at_zero(void)
{
    struct alter_share_group_offsets_request_partitions partition = {0};
    struct alter_share_group_offsets_request_topics topic = {SLICE_LITERAL(TOPIC), &partition, 1};
    const struct alter_share_group_offsets_response *response =
        fixture_ask(f, API_ALTER_SHARE_GROUP_OFFSETS, 0, &(struct alter_share_group_offsets_request){GROUP, &topic, 1});
    return response->error_code == KAFKA_NONE && response->responses->partitions->error_code == KAFKA_NONE;
}

static int64_t share_lag(void)
{
    struct describe_share_group_offsets_request_groups group = {GROUP, NULL, -1};
    const struct describe_share_group_offsets_response *response =
        fixture_ask(f, API_DESCRIBE_SHARE_GROUP_OFFSETS, 1, &(struct describe_share_group_offsets_request){&group, 1});
    return response->groups->topics->partitions->lag;
}

START_TEST(q_read1_the_lag_of_a_share_group_counts_what_was_acknowledged)
{
    begin_flushed("num.shards=1\noffsets.topic.replication.factor=1\nshare.coordinator.state.topic.replication.factor=1\n");
    (void)fixture_ask(f, API_FIND_COORDINATOR, 3, &(struct find_coordinator_request){.key = GROUP});
    AWAIT(start_share_group_at_zero());
    ck_assert_int_eq(share_lag(), 1);
    stall();
    fixture_fill(f, TOPIC, 1, 3, fixture_batch("unflushed"));
    ck_assert(is_stalled());
    ck_assert_int_eq(share_lag(), 4);
    fixture_end(f);
}
END_TEST

START_TEST(the_last_stable_offset_stays_before_a_transaction_that_is_not_flushed)
{
    begin_stalled("log.flush.stall.ms=200\ntransaction.partition.verification.enable=false\n");
    fixture_fill(f, TOPIC, 1, 2, fixture_batch("unflushed"));
    struct buf *batch = batch_make(&(struct batch_wish){.records = 1, .producer_id = 1, .is_transactional = true});
    struct produce_request_partition_data data = {.records = buf_slice(batch)};
    struct produce_request_topic_data topic = {.name = SLICE_LITERAL(TOPIC), .partition_data = &data, .partition_data_count = 1};
    struct produce_request request = {
        .transactional_id = SLICE_LITERAL("writer"), .acks = 1, .timeout_ms = 5000, .topic_data = &topic, .topic_data_count = 1};
    const struct produce_response *produced = fixture_ask(f, API_PRODUCE, 11, &request);
    ck_assert_int_eq(produced->responses->partition_responses->base_offset, 3);
    buf_unref(batch);
    const struct fetch_response_partitions *fetched = fixture_fetch(f, 11, TOPIC, 0, 0, "")->responses->partitions;
    ck_assert(is_stalled());
    ck_assert_int_eq(fetched->high_watermark, 4);
    ck_assert_int_eq(fetched->last_stable_offset, 3);
    fixture_end(f);
}
END_TEST

START_TEST(a_reader_waits_for_a_hung_disk_only_until_it_counts_as_stalled)
{
    begin_stalled("log.flush.stall.ms=200");
    fixture_fill(f, TOPIC, 1, 1, fixture_batch("unflushed"));
    for (int round = 0; round < 3; round++) {
        if (_i) ck_assert_int_eq(list_offset(LIST_OFFSETS_LATEST), -1);
        if (!_i) ck_assert_int_eq(fixture_fetch(f, 11, TOPIC, 1, 0, "")->responses->partitions->high_watermark, 2);
    }
    ck_assert(is_stalled());
    fixture_fill(f, TOPIC, 1, 1, fixture_batch("waits"));
    ck_assert(!is_stalled());
    fixture_end(f);
}
END_TEST

START_TEST(no_reader_waits_for_a_high_watermark_that_waits_for_followers)
{
    begin_with("num.shards=1", 2);
    set_topic("min.insync.replicas", "1");
    sim_node_crash(host_of(1), SIM_CRASH_PROCESS);
    AWAIT(replica_on(0).isr_count == 1);
    fixture_fill(f, TOPIC, 1, 1, fixture_batch("alone"));
    AWAIT(fixture_topic(f, 0, TOPIC)->partitions[0].leader_acks == LEADER_ACKS_ON);
    stall_end_us = sim_now_us(f->sim) + STALL_US;
    sim_env_stall_commits(f->nodes[0].host.env, stall_end_us);
    fixture_fill(f, TOPIC, 1, 1, fixture_batch("unflushed"));
    ck_assert(is_stalled());
    set_topic("min.insync.replicas", "2");
    AWAIT(replica_on(0).durable_end == 2);
    int64_t before_us = sim_now_us(f->sim);
    ck_assert_int_eq(list_offset(LIST_OFFSETS_LATEST), replica_on(0).high_watermark);
    ck_assert_int_lt(sim_now_us(f->sim) - before_us, 50L * SIM_MS);
    fixture_end(f);
}
END_TEST

START_TEST(records_of_another_partition_wait_briefly_and_a_backlog_not_at_all)
{
    const bool has_backlog = _i % 2;
    char *value = memset(mem_alloc(FETCH_BACKLOG_BYTES + 1), 'v', has_backlog ? FETCH_BACKLOG_BYTES : 10);
    f = fixture_create(_i < 2 ? "num.shards=1" : "num.shards=4");
    fixture_create_topic_on(f, "other", (int32_t[]){0}, 1);
    fixture_fill(f, "other", -1, 1, fixture_batch(value));
    fixture_create_topic_on(f, TOPIC, (int32_t[]){0}, 1);
    sim_disk_stall_commits(host_of(0), sim_now_us(f->sim) + STALL_US);
    fixture_fill(f, TOPIC, 1, 1, fixture_batch("unflushed"));
    struct fetch_request_partitions partition = {.current_leader_epoch = -1, .last_fetched_epoch = -1, .partition_max_bytes = 1 << 20};
    struct fetch_request_topics topics[] = {{.topic = SLICE_LITERAL(TOPIC), .partitions = &partition, .partitions_count = 1},
                                            {.topic = SLICE_LITERAL("other"), .partitions = &partition, .partitions_count = 1}};
    struct fetch_request request;
    codec_set_defaults(KMSG_FETCH_REQUEST, &request);
    request.topics = topics;
    request.topics_count = 2;
    request.min_bytes = 1;
    request.max_wait_ms = 500;
    int64_t before_us = sim_now_us(f->sim);
    const struct fetch_response *response = fixture_ask(f, API_FETCH, 11, &request);
    int64_t waited_us = sim_now_us(f->sim) - before_us;
    ck_assert_msg(has_backlog ? waited_us < 50L * SIM_MS : waited_us > 50L * SIM_MS && waited_us < 150L * SIM_MS, "%lld",
                  (long long)waited_us);
    ck_assert(response->responses[0].partitions->records.n == 0 && response->responses[0].partitions->high_watermark == 1);
    ck_assert(response->responses[1].partitions->records.n > 0);
    mem_free(value);
    fixture_end(f);
}
END_TEST

START_TEST(flush_messages_makes_acks_one_wait)
{
    begin_stalled("log.flush.interval.messages=2");
    fixture_fill(f, TOPIC, 1, 1, fixture_batch("first"));
    ck_assert(is_stalled());
    fixture_fill(f, TOPIC, 1, 1, fixture_batch("second"));
    ck_assert(!is_stalled());
    fixture_end(f);
}
END_TEST

START_TEST(acks_one_waits_beyond_32_mib_that_are_not_flushed)
{
    enum { VALUE_BYTES = 1000000 };
    char *value = memset(mem_alloc(VALUE_BYTES + 1), 'v', VALUE_BYTES);
    begin_stalled("");
    stall_end_us += 4L * SIM_SECOND;
    sim_disk_stall_commits(host_of(0), stall_end_us);
    fixture_fill(f, TOPIC, 1, 33, fixture_batch(value));
    ck_assert(is_stalled());
    fixture_fill(f, TOPIC, 1, 1, fixture_batch(value));
    ck_assert(!is_stalled());
    mem_free(value);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(q_read1_each_reader_finds_what_was_acknowledged, 0, 5),
        TEST(q_read1_the_lag_of_a_share_group_counts_what_was_acknowledged),
        TEST(the_last_stable_offset_stays_before_a_transaction_that_is_not_flushed),
        TEST_LOOP(a_reader_waits_for_a_hung_disk_only_until_it_counts_as_stalled, 0, 2),
        TEST(no_reader_waits_for_a_high_watermark_that_waits_for_followers),
        TEST_LOOP(records_of_another_partition_wait_briefly_and_a_backlog_not_at_all, 0, 4),
        TEST(flush_messages_makes_acks_one_wait),
        TEST(acks_one_waits_beyond_32_mib_that_are_not_flushed),
    };
    return check_main("unflushed_acks", tests, COUNT_OF(tests), NULL, NULL);
}
