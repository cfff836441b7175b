/* One transaction coordinator with its log in memory. After every step another one loads that log, and must have the same state. */
#ifndef SKIFF_TESTS_UNIT_COORDINATORS_TRANSACTIONS_TXN_FIXTURE_H
#define SKIFF_TESTS_UNIT_COORDINATORS_TRANSACTIONS_TXN_FIXTURE_H

#include "broker/coordinators/transactions/core/txn_shard.h"
#include "tests/support/suite.h"

#define ID            SLICE_LITERAL("shop")
#define FIRST_ID      100
#define TIMEOUT_MS    60000
#define HOUR_MS       INT64_C(3600000)
#define EXPIRATION_MS (24 * HOUR_MS)
#define RECORDS_MAX   256

static struct {
    struct txn_config config;
    struct pool pool;
    struct txn_shard shard;
    struct clock_trust trust;
    int64_t now_ms, wall_ms, deadline_ms, next_id;
    bool is_sure, is_flexible, has_ids, wants_id;
    struct buf *keys[RECORDS_MAX], *values[RECORDS_MAX];
    size_t record_count;
    struct txn_append *append; /* under way */
    struct txn_entry *decided; /* its markers are under way */
    struct txn_value marked;   /* the last decision, without its partitions */
    struct arena arena;        /* requests */
} t;

static void load_log(struct txn_shard *shard)
{
    struct txn_actions none;
    txn_shard_init(shard, &t.config, 1);
    for (size_t i = 0; i < t.record_count; i++) {
        const struct txn_event event = {.type = TXN_EVENT_RECORD,
                                        .record = {buf_slice(t.keys[i]), t.values[i] ? buf_slice(t.values[i]) : SLICE_NULL}};
        txn_shard_step(shard, &event, &none);
    }
}

static bool is_same_value(const struct txn_value *a, const struct txn_value *b)
{
    if (!a || !b) return a == b;
    struct buf *left = txn_record_value(a, true), *right = txn_record_value(b, true);
    bool is_same = slice_equal(buf_slice(left), buf_slice(right));
    buf_unref(left);
    buf_unref(right);
    return is_same;
}

static void compare_with_reload(void)
{
    struct txn_shard other;
    load_log(&other);
    ck_assert_msg(is_same_value(txn_shard_find(&t.shard, ID), txn_shard_find(&other, ID)), "the log gives another state");
    txn_shard_deinit(&other);
}

static void step(struct txn_event event)
{
    struct txn_actions actions;
    event.now_ms = t.now_ms;
    event.wall_ms = t.wall_ms;
    event.trust = &t.trust;
    event.is_sure = t.is_sure;
    event.is_flexible = t.is_flexible;
    clock_trust_look(&t.trust, t.wall_ms, t.now_ms * 1000);
    txn_shard_step(&t.shard, &event, &actions);
    for (struct list_node *node; (node = list_pop_front(&actions.appends));) {
        ck_assert_ptr_null(t.append);
        t.append = CONTAINER_OF(node, struct txn_append, node);
    }
    for (struct list_node *node; (node = list_pop_front(&actions.decided));) {
        ck_assert_ptr_null(t.decided);
        t.decided = CONTAINER_OF(node, struct txn_entry, decided);
        t.marked = t.decided->value;
        t.marked.partitions = NULL;
    }
    while (list_pop_front(&actions.completed)) continue;
    t.deadline_ms = actions.deadline_ms;
    t.wants_id |= actions.wants_producer_id;
    compare_with_reload();
}

/* Takes over both buffers. */
static void add_record(struct buf *key, struct buf *value)
{
    ck_assert_uint_lt(t.record_count, RECORDS_MAX);
    t.keys[t.record_count] = key;
    t.values[t.record_count++] = value;
}

static void end_append(bool is_committed)
{
    struct txn_append *append = t.append;
    ASSERT(append != NULL);
    t.append = NULL;
    for (size_t i = 0; is_committed && i < append->count; i++)
        add_record(buf_ref(append->key), append->values[i] ? buf_ref(append->values[i]) : NULL);
    step((struct txn_event){.type = TXN_EVENT_APPENDED, .appended = {append->token, is_committed}});
}

static void end_markers(void)
{
    struct txn_entry *entry = t.decided;
    ASSERT(entry != NULL);
    t.decided = NULL;
    step((struct txn_event){.type = TXN_EVENT_MARKED, .marked = entry});
}

/* Does the next thing that the coordinator waits for. False: there is none. */
static bool serve_once(void)
{
    if (t.wants_id && t.has_ids) {
        t.wants_id = false;
        step((struct txn_event){.type = TXN_EVENT_PRODUCER_ID, .producer_id = t.next_id++});
    } else if (t.append) {
        end_append(true);
    } else if (t.decided) {
        end_markers();
    } else {
        return false;
    }
    return true;
}

static void settle(void)
{
    while (serve_once()) continue;
}

static void pass_time(int64_t ms)
{
    t.now_ms += ms;
    t.wall_ms += ms;
    if (t.deadline_ms <= t.now_ms) step((struct txn_event){.type = TXN_EVENT_TICK});
}

static void unload(void)
{
    step((struct txn_event){.type = TXN_EVENT_UNLOADED});
    txn_shard_deinit(&t.shard);
    t.append = NULL;
    t.decided = NULL;
    t.wants_id = false;
}

static void load(void)
{
    load_log(&t.shard);
    step((struct txn_event){.type = TXN_EVENT_LOADED});
}

static void fail_over(void)
{
    unload();
    load();
}

static struct txn_request *send_request(struct txn_request wish)
{
    struct txn_request *request = arena_alloc(&t.arena, sizeof *request);
    *request = wish;
    if (slice_is_null(wish.transactional_id)) request->transactional_id = ID;
    step((struct txn_event){.type = TXN_EVENT_REQUEST, .request = request});
    return request;
}

static struct txn_request *send_for(enum txn_request_type type, struct txn_producer producer, bool is_v2, const char *topic, int32_t number)
{
    struct txn_partition *partition = arena_alloc(&t.arena, sizeof *partition);
    *partition = (struct txn_partition){.topic = slice_str(topic), .partition = number};
    return send_request((struct txn_request){
        .type = type, .producer = producer, .is_v2 = is_v2, .timeout_ms = TIMEOUT_MS, .partitions = partition, .partition_count = 1});
}

static struct txn_request *begin(enum txn_request_type type, struct txn_producer producer, bool is_v2)
{
    return send_for(type, producer, is_v2, "a", 0);
}

static bool is_answered(const struct txn_request *request) { return !list_is_linked(&request->node); }

static const struct txn_request *ask(enum txn_request_type type, struct txn_producer producer, bool is_v2)
{
    const struct txn_request *request = begin(type, producer, is_v2);
    settle();
    ck_assert(is_answered(request));
    return request;
}

static struct txn_producer must(enum txn_request_type type, struct txn_producer producer, bool is_v2)
{
    const struct txn_request *request = ask(type, producer, is_v2);
    ck_assert_int_eq(request->error, KAFKA_NONE);
    return request->granted;
}

static struct txn_value stored(void)
{
    const struct txn_value *value = txn_shard_find(&t.shard, ID);
    return value ? *value : TXN_NO_VALUE;
}

static void setup(void)
{
    memset(&t, 0, sizeof t);
    t.config =
        (struct txn_config){.timeout_max_ms = 900000, .expiration_ms = EXPIRATION_MS, .expiration_interval_ms = 600000, .pool = &t.pool};
    t.pool.size = 64u << 20;
    t.wall_ms = INT64_C(0x1a000000000);
    t.next_id = FIRST_ID;
    t.is_sure = t.is_flexible = t.has_ids = true;
    clock_trust_init(&t.trust, t.wall_ms, 0);
    arena_init(&t.arena, SIZE_MAX);
    load();
}

static void teardown(void)
{
    unload();
    for (size_t i = 0; i < t.record_count; i++) {
        buf_unref(t.keys[i]);
        buf_unref(t.values[i]);
    }
    arena_deinit(&t.arena);
}

#endif
