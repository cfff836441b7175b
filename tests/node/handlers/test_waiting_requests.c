/* What a request holds while it waits, and how much it may ask for. */
#include "tests/node/fixture/nodes.h"

#include "proto/errors.h"
#include "tests/support/suite.h"

/* ---- requests that wait for another broker ----------------------------------------------------------------------------- */

#define PARTITIONS 28000 /* more than half of the memory for requests, as wire bytes */

/* Partition 0 and tens of thousands that are not there. */
static void begin_deletion(struct caller *caller)
{
    struct delete_records_request_partitions *partitions = mem_calloc(PARTITIONS, sizeof *partitions);
    for (int32_t i = 0; i < PARTITIONS; i++)
        partitions[i] = (struct delete_records_request_partitions){.partition_index = i ? i + 1000 : 0, .offset = -1};
    struct delete_records_request_topics topic = {
        .name = SLICE_LITERAL("events"), .partitions = partitions, .partitions_count = PARTITIONS};
    caller_send(caller, API_DELETE_RECORDS, 1, &(struct delete_records_request){.topics = &topic, .topics_count = 1, .timeout_ms = 600000});
    mem_free(partitions);
}

/* Answered at once, when it has been read. */
static void begin_listing(struct caller *caller)
{
    struct list_offsets_request_partitions *partitions = mem_calloc(PARTITIONS, sizeof *partitions);
    for (int32_t i = 0; i < PARTITIONS; i++)
        partitions[i] = (struct list_offsets_request_partitions){.partition_index = i, .timestamp = -1};
    struct list_offsets_request_topics topic = {.name = SLICE_LITERAL("absent"), .partitions = partitions, .partitions_count = PARTITIONS};
    caller_send(caller, API_LIST_OFFSETS, 1, &(struct list_offsets_request){.replica_id = -1, .topics = &topic, .topics_count = 1});
    mem_free(partitions);
}

/* A deletion waits for a broker that stands still. Its frame would be most of the memory for requests. */
START_TEST(a_request_that_waits_leaves_room_for_others)
{
    struct fixture *f = fixture_create_nodes("socket.request.max.bytes=600000\nqueued.max.request.bytes=600000\n", 2);
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    const struct image_topic *topic = fixture_topic(f, 0, "events");
    int32_t leader = topic->partitions[0].leader;
    struct caller first = {0}, second = {0};
    fixture_connect_to(f, leader);
    fixture_fill(f, "events", -1, 1, fixture_batch("value"));
    sim_node_pause(f->nodes[1 - leader].host.node);
    caller_connect(&first, &f->client, &f->nodes[leader].host, BROKER_PORT);
    begin_deletion(&first);
    sim_run_for(f->sim, SIM_SECOND / 2);
    ck_assert(!first.is_answered);
    caller_connect(&second, &f->client, &f->nodes[leader].host, BROKER_PORT);
    begin_listing(&second);
    ck_assert(caller_wait(&second, SIM_SECOND / 2) && second.err == ERR_OK);
    ck_assert(!first.is_answered);
    sim_node_resume(f->nodes[1 - leader].host.node);
    ck_assert(caller_wait(&first, 60 * SIM_SECOND) && first.err == ERR_OK);
    caller_end(&first);
    caller_end(&second);
    fixture_end(f);
}
END_TEST

/* ---- requests that would take too much --------------------------------------------------------------------------------- */

/* Each takes 200 bytes while it is looked up, for 12 on the wire. */
START_TEST(a_million_partitions_are_too_much_at_once)
{
    struct fixture *f = fixture_create("");
    static struct list_offsets_request_partitions partitions[ARRAY_COUNT_MAX];
    struct list_offsets_request_topics topic = {.name = SLICE_LITERAL("events"), .partitions = partitions};
    struct list_offsets_request request = {.replica_id = -1, .topics = &topic, .topics_count = 1};
    ck_assert_int_eq(fixture_create_topic(f, "events", 1), 0);
    for (int32_t i = 0; i < ARRAY_COUNT_MAX; i++) partitions[i].partition_index = i;
    topic.partitions_count = PARTITIONS;
    const struct list_offsets_response *answer = fixture_ask(f, API_LIST_OFFSETS, 1, &request);
    ck_assert_int_eq(answer->topics->partitions_count, PARTITIONS);
    topic.partitions_count = ARRAY_COUNT_MAX;
    answer = fixture_ask(f, API_LIST_OFFSETS, 1, &request);
    ck_assert_int_eq(answer->topics->partitions->error_code, KAFKA_INVALID_REQUEST);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_request_that_waits_leaves_room_for_others),
        TEST(a_million_partitions_are_too_much_at_once),
    };
    return check_main("waiting requests", tests, COUNT_OF(tests), NULL, NULL);
}
