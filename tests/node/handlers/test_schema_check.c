/* REG-CHECK. Topics with schema.check: what is refused and how it is explained, and that a batch that waits for a schema keeps its place.
 * No node has the registry's listener; the tests write `_schemas` themselves. */
#include "tests/node/fixture/nodes.h"

#include "broker/registry/check/schema_cache.h"
#include "broker/registry/check/schema_finder.h"
#include "broker/registry/formats/value.h"
#include "broker/registry/topic/schemas_topic.h"
#include "proto/errors.h"
#include "tests/support/suite.h"

#define TOPIC_RESOURCE 2
#define ORDER          "{'type':'record','name':'shop.Order','fields':[{'name':'id','type':'int'},{'name':'note','type':'string'}]}"
#define GOOD           SLICE_LITERAL("\0\0\0\0\1\x02\x02x")
#define BAD_NOTE       SLICE_LITERAL("\0\0\0\0\1\x02\x02\xff")
#define GOOD_OF_2      SLICE_LITERAL("\0\0\0\0\2\x02\x02x")
#define STRATEGY(name) "io.confluent.kafka.serializers.subject." name "Strategy"

static void set_config(struct fixture *f, const char *name, const char *value)
{
    ck_assert_int_eq(fixture_alter_config(f, 1, TOPIC_RESOURCE, "orders", name, 0, value), KAFKA_NONE);
    sim_run_for(f->sim, 100L * SIM_MS);
}

struct sent_batch {
    struct slice key, value, last_value; /* of all records; of the last one instead, unless it is null */
    struct record_header header;
    int32_t count; /* 0: one */
    enum compression compression;
    int64_t producer_id; /* 0: none */
    int32_t sequence;
    bool is_restore;
};

static void send_to(struct fixture *f, struct caller *caller, const char *topic, struct sent_batch sent)
{
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    record_batch_spec_init(&spec);
    spec.compression = sent.compression;
    if (sent.producer_id) spec = (struct record_batch_spec){.producer_id = sent.producer_id, .base_sequence = sent.sequence};
    record_batch_builder_init(&builder, &spec);
    for (int32_t left = sent.count ? sent.count : 1; left > 0; left--) {
        record_batch_builder_add(&builder, 1000, sent.key, left == 1 && sent.last_value.p ? sent.last_value : sent.value, &sent.header,
                                 sent.header.key.p != NULL);
    }
    struct buf *batch = record_batch_builder_finish(&builder);
    struct produce_request_partition_data data = {.records = buf_slice(batch)};
    struct produce_request_topic_data topic_data = {
        .topic_id = fixture_topic(f, 0, topic)->id, .partition_data = &data, .partition_data_count = 1};
    struct produce_request request = {
        .acks = -1, .timeout_ms = 10000, .topic_data = &topic_data, .topic_data_count = 1, .is_restore = sent.is_restore};
    caller_send(caller, API_PRODUCE, 13, &request);
    buf_unref(batch);
}

static const struct produce_response_partition_responses *answer_of(struct caller *caller)
{
    return ((const struct produce_response *)caller_answer(caller))->responses->partition_responses;
}

static int64_t expect_accepted(struct fixture *f, struct sent_batch sent)
{
    send_to(f, &f->caller, "orders", sent);
    const struct produce_response_partition_responses *answer = answer_of(&f->caller);
    ck_assert_msg(answer->error_code == KAFKA_NONE, "%d: %.*s", answer->error_code, SLICE_ARG(answer->error_message));
    return answer->base_offset;
}

static const struct produce_response_partition_responses *expect_error(struct caller *caller, enum kafka_error error, const char *words)
{
    const struct produce_response_partition_responses *answer = answer_of(caller);
    char message[1024];
    (void)snprintf(message, sizeof message, "%.*s", SLICE_ARG(answer->error_message));
    ck_assert_msg(answer->error_code == error && strstr(message, words), "%s: %d: %s", words, answer->error_code, message);
    return answer;
}

static const struct produce_response_partition_responses *expect_refused(struct fixture *f, struct sent_batch sent, const char *words)
{
    send_to(f, &f->caller, "orders", sent);
    return expect_error(&f->caller, KAFKA_INVALID_RECORD, words);
}

/* In `schema`, ' stands for a double quote. */
static void store_schema(struct fixture *f, const char *subject, int32_t id, const char *schema, bool is_deleted)
{
    char key[200], value[600], escaped[400], *to = escaped;
    for (const char *c = schema; *c; c++) to += snprintf(to, 3, *c == '\'' ? "\\\"" : "%c", *c);
    (void)snprintf(key, sizeof key, "{\"keytype\":\"SCHEMA\",\"subject\":\"%s\",\"version\":%d,\"magic\":1}", subject, id);
    (void)snprintf(value, sizeof value, "{\"subject\":\"%s\",\"version\":%d,\"id\":%d,\"schema\":\"%s\",\"deleted\":%s}", subject, id, id,
                   escaped, is_deleted ? "true" : "false");
    struct caller caller = {0};
    caller_connect(&caller, &f->client, &f->nodes[fixture_topic(f, 0, SCHEMAS_TOPIC)->partitions[0].leader].host, BROKER_PORT);
    send_to(f, &caller, SCHEMAS_TOPIC, (struct sent_batch){.key = slice_str(key), .value = slice_str(value)});
    ck_assert_int_eq(answer_of(&caller)->error_code, KAFKA_NONE);
    caller_end(&caller);
}

/* `_schemas` is on the last node, and `orders` on the first. */
static struct fixture *create_checking_nodes(const char *settings, int32_t count)
{
    struct fixture *f = fixture_create_nodes(settings, count);
    fixture_create_topic_on(f, SCHEMAS_TOPIC, (int32_t[]){count - 1}, 1);
    fixture_create_topic_on(f, "orders", (int32_t[]){0}, 1);
    store_schema(f, "orders-value", 1, ORDER, false);
    set_config(f, "schema.check", "content");
    return f;
}

START_TEST(reg_check_a_bad_record_is_named_with_its_field)
{
    struct fixture *f = create_checking_nodes("", 1);
    /* On the loop, beyond its steps, beyond its size, and beyond what it decompresses. */
    static const struct sent_batch shapes[] = {{.count = 3},
                                               {.count = 3, .compression = COMPRESSION_GZIP},
                                               {.count = 10000, .compression = COMPRESSION_ZSTD},
                                               {.count = 2000},
                                               {.count = 30000, .compression = COMPRESSION_ZSTD}};
    int64_t end = 0;
    for (size_t i = 0; i < COUNT_OF(shapes); i++) {
        struct sent_batch sent = shapes[i];
        sent.value = GOOD;
        ck_assert_int_eq(expect_accepted(f, sent), end);
        end += sent.count;
        sent.last_value = BAD_NOTE;
        const struct produce_response_partition_responses *answer =
            expect_refused(f, sent, "schema 1: field note: this string is not valid UTF-8");
        ck_assert(answer->record_errors_count == 1 && answer->record_errors->batch_index == sent.count - 1);
        ck_assert(slice_equal(answer->record_errors->batch_index_error_message, answer->error_message));
    }
    ck_assert_int_eq(expect_refused(f, (struct sent_batch){.value = BAD_NOTE, .count = 500}, "record 0 ")->record_errors_count, 100);
    set_config(f, "compression.type", "zstd");
    ck_assert_int_eq(expect_accepted(f, (struct sent_batch){.value = GOOD}), end);
    const struct fetch_response *fetched = fixture_fetch(f, 12, "orders", end, 0, "");
    struct record_batch stored;
    ck_assert(record_batch_parse(fetched->responses->partitions->records, &stored) == ERR_OK &&
              record_batch_compression(&stored) == COMPRESSION_ZSTD);
    fixture_end(f);
}
END_TEST

START_TEST(reg_check_the_settings_say_what_is_checked)
{
    struct fixture *f = create_checking_nodes("", 1);
    const struct record_header header = {SLICE_LITERAL(VALUE_VALUE_HEADER), SLICE_LITERAL("\0\0\0\0\1")};
    const struct sent_batch plain = {.value = SLICE_LITERAL("{}")}, keyed = {.key = GOOD, .value = GOOD};
    expect_accepted(f, (struct sent_batch){.key = SLICE_LITERAL("a tombstone")});
    expect_accepted(f, (struct sent_batch){.value = SLICE_LITERAL("\x02\x02x"), .header = header});
    expect_refused(f, (struct sent_batch){.value = SLICE_LITERAL("\x02"), .header = header}, "field note");
    expect_refused(f, plain, "begins with the byte 0x7b");
    expect_accepted(f, (struct sent_batch){.value = plain.value, .is_restore = true});
    set_config(f, "schema.check", "none");
    expect_accepted(f, plain);
    set_config(f, "confluent.value.schema.validation", "TRUE");
    expect_refused(f, plain, "magic byte");
    expect_accepted(f, (struct sent_batch){.value = BAD_NOTE});
    set_config(f, "confluent.key.schema.validation", "true");
    expect_refused(
        f, keyed,
        "The key of record 0 in the batch fails the schema check of topic orders: schema 1 is not registered under subject orders-key.");
    set_config(f, "confluent.key.subject.name.strategy", STRATEGY("RecordName"));
    expect_refused(f, keyed, "under subject shop.Order");
    store_schema(f, "shop.Order", 1, ORDER, false);
    expect_accepted(f, keyed);
    set_config(f, "confluent.key.subject.name.strategy", STRATEGY("TopicRecordName"));
    expect_refused(f, keyed, "under subject orders-shop.Order");
    store_schema(f, "orders-shop.Order", 1, ORDER, false);
    set_config(f, "schema.check.keys", "content");
    expect_accepted(f, keyed);
    expect_refused(f, (struct sent_batch){.key = BAD_NOTE}, "field note");
    ck_assert_int_eq(fixture_alter_config(f, 1, TOPIC_RESOURCE, SCHEMAS_TOPIC, "schema.check", 0, "id"), KAFKA_INVALID_CONFIG);
    fixture_end(f);
}
END_TEST

START_TEST(reg_check_follows_the_registry)
{
    struct fixture *f = create_checking_nodes("num.shards=3", 1);
    const struct sent_batch second = {.value = GOOD_OF_2, .producer_id = 7};
    expect_refused(f, second, "schema 2 is not in the registry");
    store_schema(f, ":.other:orders-value", 2, ORDER, false);
    ck_assert_int_eq(expect_accepted(f, second), 0);
    store_schema(f, ":.other:orders-value", 2, ORDER, true);
    sim_run_for(f->sim, SCHEMA_REFRESH_US + SIM_SECOND);
    expect_refused(f, (struct sent_batch){.value = GOOD_OF_2}, "schema 2 is deleted");
    /* The producer has lost the response. */
    ck_assert_int_eq(expect_accepted(f, second), 0);
    store_schema(f, "orders-value", 2, "no schema", false);
    expect_refused(f, (struct sent_batch){.value = GOOD_OF_2}, "schema 2 cannot be read");
    sim_run_for(f->sim, 500L * SIM_SECOND); /* the caches and the catalog go */
    fixture_connect(f);
    sim_run_for(f->sim, SIM_SECOND);
    ck_assert_int_eq(expect_accepted(f, (struct sent_batch){.value = GOOD}), 1);
    fixture_end(f);
}
END_TEST

START_TEST(reg_check_a_batch_that_waits_is_not_overtaken)
{
    struct fixture *f = create_checking_nodes("broker.session.timeout.ms=60000", 4);
    const struct sent_batch first = {.value = GOOD_OF_2, .producer_id = 7}, next = {.value = GOOD, .producer_id = 7, .sequence = 1};
    struct caller other = {0};
    caller_connect(&other, &f->client, &f->nodes[0].host, BROKER_PORT);
    expect_accepted(f, (struct sent_batch){.value = GOOD});
    store_schema(f, "orders-value", 2, ORDER, false);
    sim_node_pause(f->nodes[3].host.node);
    for (int is_late = 1; is_late >= 0; is_late--) {
        send_to(f, &f->caller, "orders", first);
        sim_run_for(f->sim, 100L * SIM_MS);
        send_to(f, &other, "orders", next);
        ck_assert(!caller_wait(&other, SCHEMA_LOOKUP_US / 2));
        if (!is_late) break;
        expect_error(&f->caller, KAFKA_NOT_ENOUGH_REPLICAS, "Schema 2 for topic orders cannot be looked up now");
        expect_error(&other, KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER, "");
        sim_run_for(f->sim, 3L * SCHEMA_REFRESH_US);
        ck_assert_int_eq(expect_accepted(f, (struct sent_batch){.value = GOOD}), 1); /* a known schema needs no registry */
    }
    sim_node_resume(f->nodes[3].host.node);
    ck_assert_int_eq(answer_of(&f->caller)->base_offset, 2);
    ck_assert_int_eq(answer_of(&other)->base_offset, 3);
    caller_end(&other);
    fixture_end(f);
}
END_TEST

START_TEST(reg_check_a_leader_may_change_or_end_during_a_lookup)
{
    struct fixture *f = create_checking_nodes("broker.session.timeout.ms=60000", 4);
    sim_node_pause(f->nodes[3].host.node);
    struct caller waiting = {0};
    caller_connect(&waiting, &f->client, &f->nodes[0].host, BROKER_PORT);
    send_to(f, &waiting, "orders", (struct sent_batch){.value = GOOD});
    ck_assert_int_eq(fixture_reassign(f, "orders", (int32_t[]){1}, 1), KAFKA_NONE);
    expect_error(&waiting, KAFKA_NOT_LEADER_OR_FOLLOWER, "");
    sim_run_for(f->sim, SCHEMA_LOOKUP_US);
    fixture_connect_to(f, 1);
    send_to(f, &f->caller, "orders", (struct sent_batch){.value = GOOD});
    ck_assert(!caller_wait(&f->caller, SIM_SECOND));
    sim_node_resume(f->nodes[3].host.node);
    caller_end(&waiting);
    fixture_end(f);
}
END_TEST

static bool is_round_begun, is_round_over;

static void note_round_begun(struct schemas_topic *) { is_round_begun = true; }

static void note_round_over(struct schemas_topic *) { is_round_over = true; }

static void begin_round(struct fixture *f, struct schemas_topic *topic)
{
    is_round_begun = is_round_over = false;
    schemas_topic_sync(topic);
    ck_assert(sim_wait(f->sim, is_true, &is_round_begun, SIM_SECOND));
}

static bool asks_the_follower(void *topic) { return ((struct schemas_topic *)topic)->reader.broker_id == 1; }

/* Without a quorum the leader of `_schemas` refuses lookups, so the reader tries all replicas. That must end when the leader answers. */
START_TEST(a_lookup_stays_with_a_leader_that_has_answered_after_many_refusals)
{
    struct fixture *f = fixture_create_nodes("broker.demotion.enable=false", 5);
    fixture_create_topic_on(f, SCHEMAS_TOPIC, (int32_t[]){0, 1}, 2);
    struct schemas_topic topic = {.env = f->client.env,
                                  .config = &f->nodes[4].config,
                                  .image = broker_node_image(f->nodes[4].broker),
                                  .on_round_begun = note_round_begun,
                                  .on_round_over = note_round_over};
    schemas_topic_init(&topic);
    for (int32_t node = 2; node < 5; node++) sim_node_pause(f->nodes[node].host.node);
    sim_run_for(f->sim, 15L * SIM_SECOND);
    begin_round(f, &topic);
    ck_assert(sim_wait(f->sim, asks_the_follower, &topic, 10L * SIM_SECOND));
    for (int32_t node = 2; node < 5; node++) sim_node_resume(f->nodes[node].host.node);
    ck_assert(sim_wait(f->sim, is_true, &is_round_over, 30L * SIM_SECOND));

    begin_round(f, &topic);
    sim_net_cut(f->sim, f->client.node, f->nodes[0].host.node);
    ck_assert(!sim_wait(f->sim, asks_the_follower, &topic, SIM_SECOND));
    ck_assert(is_round_over);
    ck_assert_int_eq(fixture_topic(f, 4, SCHEMAS_TOPIC)->partitions->leader_epoch, 0); /* a new epoch would end it, too */
    schemas_topic_deinit(&topic);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(reg_check_a_bad_record_is_named_with_its_field),
        TEST(reg_check_the_settings_say_what_is_checked),
        TEST(reg_check_follows_the_registry),
        TEST(reg_check_a_batch_that_waits_is_not_overtaken),
        TEST(reg_check_a_leader_may_change_or_end_during_a_lookup),
        TEST(a_lookup_stays_with_a_leader_that_has_answered_after_many_refusals),
    };
    return check_main("schema_check", tests, COUNT_OF(tests), NULL, NULL);
}
