/* Whole nodes on file systems that ignore case, or that cannot rename some directories. */
#include "tests/node/fixture/await.h"
#include "tests/node/fixture/nodes.h"

#include "proto/deleted_action.h"
#include "proto/errors.h"
#include "tests/support/suite.h"

#define RECORDS 20

static struct fixture *f;

static struct sim_node *only_host(void) { return f->nodes[0].host.node; }

static void start_again(void)
{
    sim_node_start(only_host());
    ck_assert(sim_wait(f->sim, fixture_is_active, f, 30L * SIM_SECOND));
    fixture_connect(f);
}

static void begin_with_orders(const char *settings)
{
    f = fixture_create(settings);
    fixture_create_topic_on(f, "orders", (int32_t[]){0}, 1);
    fixture_fill(f, "orders", -1, RECORDS, fixture_batch("order"));
}

static void check_orders(void)
{
    const struct fetch_response_partitions *read = &fixture_fetch(f, 11, "orders", 0, 0, "")->responses[0].partitions[0];
    ck_assert_int_eq(read->error_code, KAFKA_NONE);
    ck_assert_int_eq(read->log_start_offset, 0);
    ck_assert_int_eq(read->high_watermark, RECORDS);
}

static int16_t produce_to(const char *topic)
{
    struct buf *batch = fixture_batch("another");
    int16_t error = fixture_produce(f, 9, topic, -1, batch)->responses[0].partition_responses[0].error_code;
    buf_unref(batch);
    return error;
}

static void send_deletion(void)
{
    caller_send(&f->caller, API_DELETE_TOPICS, 5,
                &(struct delete_topics_request){.topic_names = &SLICE_LITERAL("orders"), .topic_names_count = 1, .timeout_ms = 10000});
}

START_TEST(d_own_a_name_that_differs_only_in_case_is_refused)
{
    begin_with_orders(_i ? "num.shards=2" : "num.shards=1");
    sim_node_crash(only_host(), SIM_CRASH_PROCESS);
    sim_disk_ignore_case(only_host());
    start_again();
    ck_assert_int_eq(fixture_create_topic(f, "Orders", 1), KAFKA_INVALID_TOPIC_EXCEPTION);
    send_deletion();
    ck_assert_ptr_nonnull(caller_answer(&f->caller));
    ck_assert_int_eq(fixture_create_topic(f, "Orders", 1), KAFKA_NONE);
    AWAIT(produce_to("Orders") == KAFKA_NONE);
    ck_assert_uint_eq(sim_mark_count(f->sim, "a new log found its directory taken"), 0);
    fixture_end(f);
}
END_TEST

/* The controller has not been told, as in a cluster whose other brokers tell the two apart. */
START_TEST(d_own_a_new_log_stays_out_of_the_directory_of_another)
{
    begin_with_orders("num.shards=1");
    sim_disk_ignore_case(only_host());
    fixture_create_topic_on(f, "Orders", (int32_t[]){0}, 1);
    for (int start = 0; start < 2; start++) {
        ck_assert_int_eq(produce_to("Orders"), KAFKA_KAFKA_STORAGE_ERROR);
        sim_run_for(f->sim, 6L * SIM_SECOND);
        check_orders();
        sim_node_crash(only_host(), SIM_CRASH_POWER);
        start_again();
    }
    check_orders();
    fixture_end(f);
}
END_TEST

/* Returns whether the power failed. */
static bool delete_from_image(uint64_t operations)
{
    begin_with_orders("num.shards=1");
    struct uuid id = fixture_topic(f, 0, "orders")->id;
    sim_node_crash(only_host(), SIM_CRASH_PROCESS);
    sim_disk_make_image(only_host());
    start_again();
    sim_disk_crash_at(only_host(), sim_disk_operations(only_host()) + operations);
    send_deletion();
    sim_run_for(f->sim, 200L * SIM_MS);
    bool has_failed = !sim_node_is_running(only_host());
    sim_disk_crash_at(only_host(), 0);
    if (has_failed) start_again();
    if (!has_failed) ck_assert_uint_eq(sim_mark_count(f->sim, "a directory was renamed by links"), 1);
    fixture_connect(f);
    if (!fixture_topic(f, 0, "orders")) {
        struct delete_topics_request undelete = {.timeout_ms = 10000, .skiff_action = DELETED_UNDELETE, .skiff_topic_id = id};
        AWAIT(((const struct delete_topics_response *)fixture_ask(f, API_DELETE_TOPICS, 6, &undelete))->skiff_error_code == KAFKA_NONE);
    }
    sim_run_for(f->sim, SIM_SECOND);
    check_orders();
    fixture_end(f);
    return has_failed;
}

START_TEST(a_topic_in_an_image_is_deleted_and_comes_back_whenever_the_power_fails)
{
    uint64_t operations = 1;
    while (delete_from_image(operations)) operations++;
    ck_assert_uint_gt(operations, 10);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(d_own_a_name_that_differs_only_in_case_is_refused, 0, 2),
        TEST(d_own_a_new_log_stays_out_of_the_directory_of_another),
        TEST(a_topic_in_an_image_is_deleted_and_comes_back_whenever_the_power_fails),
    };
    return check_main("directory_names", tests, COUNT_OF(tests), NULL, NULL);
}
