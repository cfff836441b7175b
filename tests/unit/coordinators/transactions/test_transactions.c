/* The transaction coordinator by itself. tests/node/coordinators/transactions/test_txn_coordinator.c has it on whole nodes. */
#include "tests/unit/coordinators/transactions/txn_fixture.h"

enum { V1, V2 };
#define LAST_EPOCH (INT16_MAX - 1)

static void expect_producer(struct txn_producer found, int64_t id, int epoch)
{
    ck_assert_msg(found.id == id && found.epoch == epoch, "producer %lld, epoch %d; expected %lld, %d", (long long)found.id, found.epoch,
                  (long long)id, epoch);
}

static void expect_answer(const struct txn_request *request, enum kafka_error error)
{
    ck_assert(is_answered(request));
    ck_assert_int_eq(request->error, error);
}

static struct txn_producer start(void) { return must(TXN_INIT, TXN_NO_PRODUCER, V1); }
static struct txn_producer open_txn(bool is_v2) { return must(TXN_ADD, start(), is_v2); }

static void start_epochs_at(int16_t epoch)
{
    t.config.first_epoch = epoch;
    fail_over();
}

/* ---- every request in every state ---- */

enum { OK = KAFKA_NONE, FENCED = KAFKA_PRODUCER_FENCED, STATE = KAFKA_INVALID_TXN_STATE, STAYS = TXN_STATE_COUNT };
enum { EMPTY = TXN_EMPTY, OPEN = TXN_ONGOING, DONE = TXN_COMPLETE_COMMIT, UNDONE = TXN_COMPLETE_ABORT };
enum sender { CURRENT, BEHIND, ZOMBIE, AHEAD, STRANGER, NEWCOMER };
struct outcome {
    int error, state, raise;
};
#define NO(error)                                                                                                                          \
    {                                                                                                                                      \
        error, STAYS, 0                                                                                                                    \
    }
#define SAME NO(OK)
#define NEVER(error)                                                                                                                       \
    {                                                                                                                                      \
        NO(error), NO(error), NO(error), NO(error)                                                                                         \
    }

/* The outcomes are for Empty, Ongoing, CompleteCommit and CompleteAbort. A prepared state gives what its completion gives. */
static const struct {
    enum txn_request_type type;
    bool is_v2;
    enum sender sender;
    struct outcome in[4];
} RULES[] = {
    {TXN_INIT, V1, NEWCOMER, {{OK, EMPTY, 1}, {OK, EMPTY, 2}, {OK, EMPTY, 1}, {OK, EMPTY, 1}}},
    {TXN_INIT, V1, CURRENT, {{OK, EMPTY, 1}, {OK, EMPTY, 1}, {OK, EMPTY, 1}, {OK, EMPTY, 1}}},
    {TXN_INIT, V1, BEHIND, {SAME, NO(FENCED), {OK, EMPTY, 0}, {OK, EMPTY, 0}}},
    {TXN_INIT, V1, ZOMBIE, NEVER(FENCED)},
    {TXN_INIT, V1, STRANGER, NEVER(FENCED)},
    {TXN_ADD, V1, CURRENT, {{OK, OPEN, 0}, SAME, {OK, OPEN, 0}, {OK, OPEN, 0}}},
    {TXN_ADD, V2, BEHIND, NEVER(FENCED)},
    {TXN_ADD, V2, AHEAD, NEVER(FENCED)},
    {TXN_ADD, V2, STRANGER, NEVER(KAFKA_INVALID_PRODUCER_ID_MAPPING)},
    {TXN_ADD, V2, NEWCOMER, NEVER(KAFKA_INVALID_PRODUCER_ID_MAPPING)},
    {TXN_VERIFY, V1, CURRENT, {SAME, SAME, SAME, SAME}},
    {TXN_VERIFY, V1, BEHIND, NEVER(FENCED)},
    {TXN_COMMIT, V1, CURRENT, {NO(STATE), {OK, DONE, 0}, SAME, NO(STATE)}},
    {TXN_ABORT, V1, CURRENT, {NO(STATE), {OK, UNDONE, 0}, NO(STATE), SAME}},
    {TXN_COMMIT, V1, BEHIND, NEVER(FENCED)},
    {TXN_ABORT, V1, AHEAD, NEVER(FENCED)},
    {TXN_COMMIT, V2, CURRENT, {NO(STATE), {OK, DONE, 1}, NO(STATE), NO(STATE)}},
    {TXN_ABORT, V2, CURRENT, {{OK, UNDONE, 1}, {OK, UNDONE, 1}, {OK, UNDONE, 1}, {OK, UNDONE, 1}}},
    {TXN_COMMIT, V2, BEHIND, {NO(FENCED), NO(FENCED), SAME, NO(FENCED)}},
    {TXN_ABORT, V2, BEHIND, {NO(FENCED), NO(FENCED), NO(STATE), SAME}},
    {TXN_ABORT, V2, ZOMBIE, NEVER(FENCED)},
    {TXN_COMMIT, V2, STRANGER, NEVER(KAFKA_INVALID_PRODUCER_ID_MAPPING)},
};

static struct txn_producer reach(enum txn_state state)
{
    struct txn_producer producer = must(TXN_INIT, must(TXN_INIT, start(), V1), V1);
    if (state >= TXN_ONGOING) must(TXN_ADD, producer, V2);
    if (state > TXN_ONGOING) {
        begin(state == TXN_PREPARE_COMMIT || state == TXN_COMPLETE_COMMIT ? TXN_COMMIT : TXN_ABORT, producer, V2);
        end_append(true);
    }
    if (!txn_is_prepared(state)) settle();
    ck_assert_int_eq(stored().state, state);
    return stored().producer;
}

START_TEST(t_890_each_request_in_each_state)
{
    static const int columns[] = {0, 1, 2, 3, 2, 3}, settled[] = {EMPTY, OPEN, DONE, UNDONE};
    static const int shifts[] = {[BEHIND] = -1, [ZOMBIE] = -2, [AHEAD] = 1, [NEWCOMER] = 0};
    const int rule = _i / TXN_DEAD, state = _i % TXN_DEAD;
    const struct outcome wanted = RULES[rule].in[columns[state]];
    const struct txn_producer current = reach((enum txn_state)state);
    struct txn_producer sender = {current.id + (RULES[rule].sender == STRANGER), (int16_t)(current.epoch + shifts[RULES[rule].sender])};
    const struct txn_request *request = ask(RULES[rule].type, RULES[rule].sender == NEWCOMER ? TXN_NO_PRODUCER : sender, RULES[rule].is_v2);
    ck_assert_int_eq(request->error, wanted.error);
    ck_assert_int_eq(stored().state, wanted.state == STAYS ? settled[columns[state]] : wanted.state);
    expect_producer(stored().producer, current.id, current.epoch + wanted.raise);
    if (request->error)
        expect_producer(request->granted, -1, -1);
    else if (request->type == TXN_VERIFY)
        ck_assert_int_eq(request->partitions->is_missing, state != TXN_ONGOING);
    else
        expect_producer(request->granted, current.id, current.epoch + wanted.raise);
}
END_TEST

START_TEST(an_unknown_id_leaves_nothing_behind)
{
    for (enum txn_request_type type = TXN_ADD; type <= TXN_ABORT; type++) {
        expect_answer(ask(type, (struct txn_producer){FIRST_ID, 0}, V2), KAFKA_INVALID_PRODUCER_ID_MAPPING);
        expect_answer(ask(type, TXN_NO_PRODUCER, V2), KAFKA_INVALID_PRODUCER_ID_MAPPING);
    }
    for (int32_t timeout_ms = 0; timeout_ms <= 900001; timeout_ms += 900001)
        expect_answer(send_request((struct txn_request){.type = TXN_INIT, .producer = TXN_NO_PRODUCER, .timeout_ms = timeout_ms}),
                      KAFKA_INVALID_TRANSACTION_TIMEOUT);
    ck_assert_uint_eq(t.pool.used + t.record_count, 0);
    ck_assert_int_eq(t.deadline_ms, INT64_MAX);
}
END_TEST

/* ---- the order of effects ---- */

START_TEST(t_sm_the_decision_is_committed_before_the_answer_and_the_markers)
{
    const struct txn_request *commit = begin(TXN_COMMIT, open_txn(_i), _i);
    ck_assert(!is_answered(commit) && !t.decided);
    end_append(true);
    expect_answer(commit, KAFKA_NONE);
    expect_producer(t.marked.producer, FIRST_ID, _i);
    ck_assert(t.marked.state == TXN_PREPARE_COMMIT && t.marked.version == 2 * _i && t.marked.partition_count == 1);
    ck_assert_ptr_null(t.append);
}
END_TEST

START_TEST(the_next_transaction_shares_an_append_with_the_completion)
{
    struct txn_producer producer = reach(TXN_PREPARE_COMMIT);
    const struct txn_request *first = send_for(TXN_ADD, producer, V2, "c", 1), *second = send_for(TXN_ADD, producer, V2, "b", 2);
    ck_assert_ptr_null(t.append);
    end_markers();
    ck_assert(!is_answered(first));
    end_append(true);
    expect_answer(first, KAFKA_NONE);
    expect_answer(second, KAFKA_NONE);
    ck_assert_uint_eq(stored().partition_count, 2);
    ck_assert(ask(TXN_VERIFY, producer, V1)->partitions->is_missing);
}
END_TEST

START_TEST(a_verification_does_not_wait_for_other_partitions)
{
    struct txn_producer producer = open_txn(V1);
    send_for(TXN_ADD, producer, V1, "b", 0);
    expect_answer(begin(TXN_VERIFY, producer, V1), KAFKA_NONE);
    ck_assert(!is_answered(send_for(TXN_VERIFY, producer, V1, "b", 0)));
}
END_TEST

START_TEST(waiting_is_bounded)
{
    struct txn_producer producer = reach(TXN_PREPARE_COMMIT);
    const struct txn_request *request = begin(TXN_ADD, producer, V2);
    pass_time(TXN_WAIT_MS - 1);
    ck_assert(!is_answered(request));
    for (int i = 1; i < TXN_REQUESTS_MAX; i++) begin(TXN_ADD, producer, V2);
    expect_answer(begin(TXN_ADD, producer, V2), KAFKA_CONCURRENT_TRANSACTIONS);
    pass_time(1);
    expect_answer(request, KAFKA_CONCURRENT_TRANSACTIONS);
    pass_time(TXN_WAIT_MS);
    settle();
    ck_assert_int_eq(stored().state, TXN_COMPLETE_COMMIT);
}
END_TEST

START_TEST(a_long_queue_lets_time_pass)
{
    const struct txn_request *last = NULL;
    for (int i = 0; i < 100; i++) last = begin(TXN_INIT, TXN_NO_PRODUCER, V1);
    settle();
    ck_assert(!is_answered(last));
    pass_time(1);
    settle();
    expect_producer(last->granted, FIRST_ID, 99);
}
END_TEST

/* ---- failures ---- */

START_TEST(a_refused_append_changes_nothing)
{
    struct txn_producer producer = open_txn(V2);
    const struct txn_request *commit = begin(TXN_COMMIT, producer, V2);
    end_append(false);
    expect_answer(commit, KAFKA_COORDINATOR_NOT_AVAILABLE);
    ck_assert_ptr_null(t.decided);
    /* The coordinator repeats a fence and a completion by itself, and raises the epoch only once for them. */
    const struct txn_request *init = begin(TXN_INIT, TXN_NO_PRODUCER, V1);
    pass_time(100);
    end_append(false);
    pass_time(100);
    end_append(true);
    end_markers();
    end_append(false);
    expect_answer(init, KAFKA_COORDINATOR_NOT_AVAILABLE);
    pass_time(100);
    settle();
    ck_assert_int_eq(stored().state, TXN_COMPLETE_ABORT);
    expect_producer(stored().producer, FIRST_ID, 1);
}
END_TEST

START_TEST(a_commit_in_doubt_is_not_overtaken_by_the_timeout)
{
    struct txn_producer producer = open_txn(V2);
    const struct txn_request *commit = begin(TXN_COMMIT, producer, V2);
    pass_time(2 * TIMEOUT_MS);
    expect_answer(commit, KAFKA_COORDINATOR_NOT_AVAILABLE);
    expect_producer(must(TXN_COMMIT, producer, V2), FIRST_ID, 1);
}
END_TEST

/* The coordinator fails after each number of steps, in the first epoch and in the last. The client hears nothing, and asks again. */
START_TEST(t_dupend_a_repeated_request_succeeds_after_any_failover)
{
    static const enum txn_request_type types[] = {TXN_COMMIT, TXN_ABORT, TXN_INIT};
    const bool is_v2 = _i & 1, is_last = _i & 2;
    const enum txn_request_type type = types[_i / 4 % 3];
    t.is_flexible = is_v2;
    start_epochs_at(is_last ? LAST_EPOCH : 0);
    struct txn_producer before = open_txn(is_v2);
    const struct txn_request *first = begin(type, before, is_v2);
    for (int steps = _i / 12; steps > 0; steps--) serve_once();
    fail_over();
    ck_assert_int_eq(t.decided != NULL, txn_is_prepared(stored().state));
    struct txn_producer after = must(type, before, is_v2);
    int raise = is_v2 || type == TXN_INIT;
    if (first->error != KAFKA_NOT_COORDINATOR) expect_producer(first->granted, after.id, after.epoch);
    expect_producer(after, is_last && raise ? t.next_id - 1 : FIRST_ID, is_last && raise ? 0 : before.epoch + raise);
    expect_producer(t.marked.producer, FIRST_ID, before.epoch + raise);
    ck_assert_int_eq(t.marked.state, type == TXN_COMMIT ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT);
    must(TXN_ADD, after, is_v2);
}
END_TEST

/* Also if its successor has given up before it got an epoch. */
START_TEST(t_epoch_a_fenced_producer_cannot_come_back)
{
    start_epochs_at(_i ? LAST_EPOCH : 0);
    struct txn_producer zombie = open_txn(V2);
    begin(TXN_INIT, TXN_NO_PRODUCER, V1);
    while (!t.decided) ck_assert(serve_once());
    fail_over();
    for (int round = 0; round < 2; round++) {
        for (enum txn_request_type type = TXN_INIT; type <= TXN_ABORT; type++) expect_answer(ask(type, zombie, V2), KAFKA_PRODUCER_FENCED);
        open_txn(V2);
    }
}
END_TEST

START_TEST(a_new_producer_id_follows_the_last_epoch)
{
    start_epochs_at(LAST_EPOCH);
    struct txn_producer producer = start();
    expect_producer(must(TXN_INIT, producer, V1), FIRST_ID + 1, 0);
    fail_over();
    expect_producer(must(TXN_INIT, producer, V1), FIRST_ID + 1, 0);
}
END_TEST

START_TEST(without_producer_ids_a_new_id_waits)
{
    t.has_ids = false;
    const struct txn_request *request = begin(TXN_INIT, TXN_NO_PRODUCER, V1);
    pass_time(TXN_WAIT_MS);
    expect_answer(request, KAFKA_COORDINATOR_NOT_AVAILABLE);
    ck_assert_uint_eq(t.pool.used, 0);
    t.has_ids = true;
    expect_producer(start(), FIRST_ID, 0);
}
END_TEST

START_TEST(without_a_lease_only_the_log_answers)
{
    struct txn_producer producer = open_txn(V1);
    t.is_sure = false;
    expect_answer(ask(TXN_VERIFY, producer, V1), KAFKA_NOT_COORDINATOR);
    expect_answer(ask(TXN_ADD, producer, V1), KAFKA_NOT_COORDINATOR);
    expect_answer(ask(TXN_COMMIT, (struct txn_producer){FIRST_ID, 1}, V1), KAFKA_NOT_COORDINATOR);
    must(TXN_COMMIT, producer, V1);
}
END_TEST

/* ---- time ---- */

static void expect_timeout_in(int64_t ms)
{
    pass_time(ms - 1);
    ck_assert(!t.append && !t.wants_id);
    pass_time(1);
    settle();
    ck_assert_int_eq(stored().state, TXN_COMPLETE_ABORT);
}

START_TEST(a_transaction_times_out_from_its_first_partition)
{
    start_epochs_at(_i ? LAST_EPOCH : 0);
    struct txn_producer producer = open_txn(V2);
    pass_time(1000);
    send_for(TXN_ADD, producer, V2, "b", 0);
    settle();
    t.wall_ms += 1000 * HOUR_MS;
    expect_timeout_in(TIMEOUT_MS - 1000);
    expect_answer(ask(TXN_COMMIT, producer, V2), KAFKA_PRODUCER_FENCED);
    expect_producer(must(TXN_ABORT, producer, V2), FIRST_ID + _i, !_i);
}
END_TEST

START_TEST(a_successor_trusts_only_a_steady_clock)
{
    static const int64_t jumps_ms[] = {0, 1000 * HOUR_MS, -1000 * HOUR_MS};
    pass_time(2 * HOUR_MS);
    open_txn(V1);
    pass_time(1000);
    t.wall_ms += jumps_ms[_i];
    fail_over();
    expect_timeout_in(_i == 0 ? TIMEOUT_MS - 1000 : TIMEOUT_MS);
}
END_TEST

START_TEST(an_idle_id_expires)
{
    struct txn_producer producer = start();
    pass_time(EXPIRATION_MS - HOUR_MS);
    if (_i) fail_over();
    ck_assert_ptr_null(t.append);
    pass_time(HOUR_MS);
    expect_answer(ask(TXN_ADD, producer, V1), KAFKA_INVALID_PRODUCER_ID_MAPPING);
    ck_assert(t.pool.used == 0 && !t.values[t.record_count - 1]);
    for (int i = 0; i < 2; i++) expect_producer(must(TXN_INIT, producer, V1), FIRST_ID + 1, 0);
}
END_TEST

START_TEST(no_id_expires_by_a_jump_of_the_clock_or_before_its_markers)
{
    start();
    t.wall_ms += 1000 * HOUR_MS;
    fail_over();
    pass_time(HOUR_MS / 2);
    ck_assert_ptr_null(t.append);
    reach(TXN_PREPARE_ABORT);
    pass_time(2 * EXPIRATION_MS);
    ck_assert_ptr_null(t.append);
}
END_TEST

/* ---- limits and records ---- */

START_TEST(a_full_shard_serves_the_ids_that_it_has)
{
    struct txn_producer producer = open_txn(V1);
    struct pool_holding others = {0};
    pool_set(&t.pool, &others, t.pool.size);
    expect_answer(send_request((struct txn_request){
                      .type = TXN_INIT, .transactional_id = SLICE_LITERAL("new"), .producer = TXN_NO_PRODUCER, .timeout_ms = 1}),
                  KAFKA_COORDINATOR_NOT_AVAILABLE);
    send_for(TXN_ADD, producer, V1, "b", 0);
    settle();
    pool_set(&t.pool, &others, t.pool.size / 4 * 5);
    expect_answer(send_for(TXN_ADD, producer, V1, "c", 0), KAFKA_COORDINATOR_NOT_AVAILABLE);
    must(TXN_COMMIT, producer, V1);
    ck_assert_uint_eq(t.marked.partition_count, 2);
}
END_TEST

static struct txn_request *start_id(const char *id, uint64_t user)
{
    struct txn_request *request = send_request((struct txn_request){
        .type = TXN_INIT, .transactional_id = slice_str(id), .producer = TXN_NO_PRODUCER, .timeout_ms = TIMEOUT_MS, .user = user});
    settle();
    return request;
}

static bool has_id(const char *id) { return txn_shard_find(&t.shard, slice_str(id)) != NULL; }

/* The fixture takes one append at a time, so the ages lie far apart. _i: a new coordinator has loaded the ids, without their users. */
START_TEST(the_oldest_ids_of_the_largest_user_make_room)
{
    enum { FLINK = 1, SHOP = 3 };
    static const char *const ids[] = {"sink-0", "sink-1", "sink-2", "sink-3"};
    if (!_i) start_id("billing", SHOP);
    for (int i = 0; i < 4; i++) start_id("nightly", FLINK);
    for (size_t i = 0; i < COUNT_OF(ids); i++) {
        pass_time(i == 3 ? HOUR_MS / 4 : 4 * HOUR_MS);
        start_id(ids[i], FLINK);
    }
    if (_i) fail_over();
    pass_time(HOUR_MS / 4);
    struct pool_holding rest = {0};
    pool_assign(&t.pool, &rest, _i ? POOL_NO_USER : FLINK);
    pool_set(&t.pool, &rest, t.pool.size / 100 * (_i ? 95 : 70));
    for (size_t round = 0; round < COUNT_OF(ids); round++) {
        expect_answer(start_id(ARENA_TEXT(&t.arena, "sink-%zu", 4 + round), FLINK), KAFKA_NONE);
        pass_time(1000);
        settle();
        for (size_t i = 0; i < COUNT_OF(ids); i++) ck_assert(has_id(ids[i]) == (i > round || i >= 2)); /* two were used within the hour */
    }
    ck_assert((_i || has_id("billing")) && has_id("nightly"));
    pool_release(&t.pool, &rest);
}
END_TEST

START_TEST(a_transaction_fits_into_a_record)
{
    struct txn_request wish = {.type = TXN_ADD, .producer = open_txn(V1), .partition_count = TXN_PARTITIONS_BYTES_MAX / 4};
    wish.partitions = arena_calloc(&t.arena, wish.partition_count, sizeof *wish.partitions);
    for (size_t i = 0; i < wish.partition_count; i++)
        wish.partitions[i] = (struct txn_partition){.topic = SLICE_LITERAL("a"), .partition = (int32_t)i};
    expect_answer(send_request(wish), KAFKA_INVALID_REQUEST);
    ck_assert(!t.append && stored().partition_count == 1);
}
END_TEST

#define PRODUCER_BYTES                                                                                                                     \
    "\0\0\0\0\0\0\0\x64"                                                                                                                   \
    "\0\0"                                                                                                                                 \
    "\0\0\xea\x60"
#define TIME_BYTES "\0\0\x01\xa0\0\0\0\0"

START_TEST(records_have_kafkas_format)
{
    t.is_flexible = false;
    struct txn_producer producer = start();
    t.is_flexible = true;
    must(TXN_ADD, producer, V2);
    ck_assert(slice_equal(buf_slice(t.keys[0]), SLICE_LITERAL("\0\0\0\4shop")));
    ck_assert(slice_equal(buf_slice(t.values[0]),
                          SLICE_LITERAL("\0\0" PRODUCER_BYTES "\0\xff\xff\xff\xff" TIME_BYTES "\xff\xff\xff\xff\xff\xff\xff\xff")));
    ck_assert(
        slice_equal(buf_slice(t.values[1]), SLICE_LITERAL("\0\1" PRODUCER_BYTES "\1\2\2a\2\0\0\0\0\0" TIME_BYTES TIME_BYTES "\1\2\2\0\2")));
}
END_TEST

START_TEST(unreadable_records_are_skipped)
{
    open_txn(V2);
    struct slice whole = buf_slice(t.values[1]);
    struct buf *unknown_state = buf_copy(whole);
    unknown_state->data[16] = 9;
    add_record(txn_record_key(ID), unknown_state);
    add_record(buf_copy(SLICE_LITERAL("\0\7\0\4shop")), NULL);
    for (size_t size = 0; size < whole.n; size++) add_record(txn_record_key(ID), buf_copy(slice_make(whole.p, size)));
    fail_over();
    ck_assert_uint_eq(t.shard.records_skipped, whole.n + 2);
    ck_assert_int_eq(stored().state, TXN_ONGOING);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(t_890_each_request_in_each_state, 0, (int)COUNT_OF(RULES) * TXN_DEAD),
        TEST(an_unknown_id_leaves_nothing_behind),
        TEST_LOOP(t_sm_the_decision_is_committed_before_the_answer_and_the_markers, 0, 2),
        TEST(the_next_transaction_shares_an_append_with_the_completion),
        TEST(a_verification_does_not_wait_for_other_partitions),
        TEST(waiting_is_bounded),
        TEST(a_long_queue_lets_time_pass),
        TEST(a_refused_append_changes_nothing),
        TEST(a_commit_in_doubt_is_not_overtaken_by_the_timeout),
        TEST_LOOP(t_dupend_a_repeated_request_succeeds_after_any_failover, 0, 12 * 5),
        TEST_LOOP(t_epoch_a_fenced_producer_cannot_come_back, 0, 2),
        TEST(a_new_producer_id_follows_the_last_epoch),
        TEST(without_producer_ids_a_new_id_waits),
        TEST(without_a_lease_only_the_log_answers),
        TEST_LOOP(a_transaction_times_out_from_its_first_partition, 0, 2),
        TEST_LOOP(a_successor_trusts_only_a_steady_clock, 0, 3),
        TEST_LOOP(an_idle_id_expires, 0, 2),
        TEST(no_id_expires_by_a_jump_of_the_clock_or_before_its_markers),
        TEST(a_full_shard_serves_the_ids_that_it_has),
        TEST_LOOP(the_oldest_ids_of_the_largest_user_make_room, 0, 2),
        TEST(a_transaction_fits_into_a_record),
        TEST(records_have_kafkas_format),
        TEST(unreadable_records_are_skipped),
    };
    return check_main("transactions", tests, COUNT_OF(tests), setup, teardown);
}
