/* Offsets in transactions (T-OFF), in one shard. The test keeps its own log, with producers and markers. What that log means is worked out
 * here without the coordinator's code, and compared with the shard and with successors that load the log whole, compacted or cut. */
#include "tests/support/suite.h"
#include "tests/unit/coordinators/groups/group_fixture.h"

#include <stdlib.h>

#define ENTRIES_MAX 4096
#define PLAIN       0 /* instead of a producer id */
#define UNSTABLE    (-2)
#define DAY_MS      86400000LL

enum outcome { OPEN, COMMIT, ABORT };

/* A record or a marker. */
static struct entry {
    int64_t producer_id;
    bool is_marker;
    enum outcome outcome;
    struct group_record record; /* the fixture owns the bytes */
} entries[ENTRIES_MAX];
static size_t entry_count;
static struct fixture f;

static void setup(void)
{
    fixture_init(&f);
    f.is_auto = false;
    f.config.offsets_retention_check_interval_ms = DAY_MS;
    entry_count = 0;
}
static void teardown(void) { fixture_deinit(&f); }

/* ---- the log ---- */

static void add_entry(struct entry entry)
{
    ASSERT(entry_count < ENTRIES_MAX);
    entries[entry_count++] = entry;
}

static void store_one(void)
{
    int64_t id = f.flight[0]->transactional ? f.flight[0]->transactional->producer_id : PLAIN;
    size_t from = f.log_count;
    commit_one(&f);
    for (size_t i = from; i < f.log_count; i++)
        add_entry((struct entry){.producer_id = id, .outcome = id == PLAIN ? COMMIT : OPEN, .record = f.log[i]});
}

static void store_all(void)
{
    while (f.flight_count > 0) store_one();
}

static void feed_entry(struct fixture *to, const struct entry *entry)
{
    struct group_event event = {.type = entry->producer_id == PLAIN ? GROUP_EVENT_RECORD : GROUP_EVENT_TXN_RECORD, .record = entry->record};
    if (entry->is_marker) event = (struct group_event){.type = GROUP_EVENT_MARKER, .is_abort = entry->outcome == ABORT};
    event.producer_id = entry->producer_id;
    step(to, event);
}

static void mark(int64_t producer_id, enum outcome outcome)
{
    for (size_t i = 0; i < entry_count; i++)
        if (entries[i].producer_id == producer_id && entries[i].outcome == OPEN) entries[i].outcome = outcome;
    add_entry((struct entry){.producer_id = producer_id, .is_marker = true, .outcome = outcome});
    feed_entry(&f, &entries[entry_count - 1]);
}

/* ---- requests ---- */

static struct ask *offer(int64_t producer_id, int32_t partition, int64_t offset)
{
    return commit(&f,
                  (struct committer){.version = 4, .producer_id = producer_id, .partition = partition, .offset = offset, .metadata = "m"});
}

static void put(int64_t producer_id, int32_t partition, int64_t offset)
{
    const struct ask *ask = offer(producer_id, partition, offset);
    store_all();
    ck_assert_int_eq(commit_error(ask), KAFKA_NONE);
}

static int64_t offset_in(const struct ask *ask)
{
    ASSERT(ask->is_done);
    const struct offset_fetch_response_groups_topics_partitions *out = ask->request.out.fetch.topics[0].partitions;
    ASSERT_IMPLIES(out->error_code, out->error_code == KAFKA_UNSTABLE_OFFSET_COMMIT && out->committed_offset == -1);
    return out->error_code ? UNSTABLE : out->committed_offset;
}

static int64_t stable(int32_t partition) { return offset_in(fetch(&f, "g", "t", partition, true)); }
static void delete_topic_t(struct uuid id) { step(&f, (struct group_event){.type = GROUP_EVENT_TOPIC_DELETED, .topic = {T("t"), id}}); }

/* ---- what the log means ---- */

static int64_t offset_by_log(const char *group, int32_t partition, bool require_stable)
{
    struct offset_commit_value value = {.offset = -1};
    bool is_open = false;
    for (const struct entry *e = entries; e < entries + entry_count; e++) {
        struct group_record_key key;
        if (e->is_marker || group_record_parse_key(e->record.key, &key) != ERR_OK || key.type != GROUP_RECORD_OFFSET) continue;
        if (!slice_equal_str(key.group, group) || key.partition != partition) continue;
        is_open = !slice_is_null(e->record.value) && (is_open || e->outcome == OPEN);
        if (slice_is_null(e->record.value))
            value.offset = -1;
        else if (e->outcome == COMMIT)
            ASSERT(group_record_parse_offset(e->record.value, &value) == ERR_OK);
    }
    return is_open && require_stable ? UNSTABLE : value.offset;
}

static void compare_with_log(struct fixture *with)
{
    for (int32_t i = 0; i < 12; i++) {
        const char *group = i & 1 ? "g" : "h";
        if ((i & 2) && with->flight_count > 0) continue;
        ck_assert_int_eq(offset_in(fetch(with, group, "t", i / 4, i & 2)), offset_by_log(group, i / 4, i & 2));
    }
}

/* Whether a cleaning up to `end` removes the entry, when all delete horizons have passed. */
static bool is_cleaned(size_t at, size_t end)
{
    const struct entry *e = &entries[at];
    if (at >= end || e->is_marker) return false;
    for (size_t i = at + 1; i < end; i++)
        if (entries[i].outcome == COMMIT && slice_equal(entries[i].record.key, e->record.key)) return true;
    return e->outcome == ABORT || slice_is_null(e->record.value);
}

static void check_successor(size_t start, size_t cleaned_end)
{
    struct fixture successor;
    fixture_init_loading(&successor);
    for (size_t i = start; i < entry_count; i++)
        if (!is_cleaned(i, cleaned_end)) feed_entry(&successor, &entries[i]);
    step(&successor, (struct group_event){.type = GROUP_EVENT_LOADED});
    compare_with_log(&successor);
    fixture_deinit(&successor);
}

static void check_all(size_t start)
{
    size_t stable_end = 0;
    while (stable_end < entry_count && entries[stable_end].outcome != OPEN) stable_end++;
    compare_with_log(&f);
    check_successor(start, 0);
    check_successor(start, stable_end);
}

/* ---- tests ---- */

START_TEST(t_off_offsets_count_from_their_commit_marker)
{
    put(PLAIN, 0, 1);
    size_t bytes = find_group(&f, "g")->bytes;
    put(7, 0, 9);
    put(7, 0, 10);
    put(7, 1, 11);
    mark(8, COMMIT);
    ck_assert_int_eq(fetched(&f, "t", 0), 1);
    ck_assert_int_eq(stable(1), UNSTABLE);
    ck_assert_int_eq(stable(2), -1);
    ck_assert_int_eq(offset_in(fetch(&f, "g", NULL, 0, true)), UNSTABLE);
    check_all(0);
    mark(7, _i ? ABORT : COMMIT);
    mark(7, COMMIT);
    ck_assert_int_eq(stable(0), _i ? 1 : 10);
    ck_assert_int_eq(stable(1), _i ? -1 : 11);
    ck_assert_uint_eq(find_group(&f, "g")->bytes, bytes);
    check_all(0);
}
END_TEST

START_TEST(t_off_the_later_record_wins_wherever_the_markers_are)
{
    for (int32_t p = 0; p < 3; p++) put(7, p, 10);
    put(PLAIN, 0, 20);
    put(8, 1, 20);
    put(9, 2, 20);
    mark(8, COMMIT);
    mark(9, ABORT);
    ck_assert_int_eq(stable(0), UNSTABLE);
    mark(7, COMMIT);
    for (int32_t p = 0; p < 3; p++) ck_assert_int_eq(stable(p), p == 2 ? 10 : 20);
    check_all(0);
}
END_TEST

START_TEST(t_off_a_stable_fetch_waits_for_a_commit_before_a_refused_one)
{
    (void)offer(7, 0, 10);
    const struct ask *zombie = offer(8, 1, 10), *reader = fetch(&f, "g", "t", 0, true);
    refuse_one(&f, KAFKA_INVALID_PRODUCER_EPOCH);
    ck_assert_int_eq(commit_error(zombie), KAFKA_INVALID_PRODUCER_EPOCH);
    store_all();
    ck_assert_int_eq(offset_in(reader), UNSTABLE);
    ck_assert_int_eq(stable(1), -1);
}
END_TEST

START_TEST(deletions_take_offsets_that_are_staged_or_on_their_way)
{
    (void)offer(7, 0, 10);
    if (_i % 2) store_all();
    if (_i / 2 == 0) (void)delete_offset(&f, "g", "t", 0);
    if (_i / 2 == 1) (void)delete_group(&f, "g");
    if (_i / 2 == 2) delete_topic_t((struct uuid){0});
    put(7, 1, 11);
    ck_assert_int_eq(stable(0), -1);
    mark(7, COMMIT);
    ck_assert_int_eq(stable(0), -1);
    ck_assert_int_eq(stable(1), 11);
    check_all(0);
}
END_TEST

START_TEST(g_exp_a_transaction_keeps_its_keys_and_its_group)
{
    if (_i) put(PLAIN, 0, 1);
    put(PLAIN, 1, 1);
    put(7, 0, 10);
    pass_ms(&f, 9 * DAY_MS);
    store_all();
    ck_assert_int_eq(stable(1), -1);
    mark(7, COMMIT);
    ck_assert_int_eq(stable(0), 10);
    pass_ms(&f, DAY_MS);
    store_all();
    ck_assert_ptr_null(find_group(&f, "g"));
}
END_TEST

static int16_t commit_as(const char *member, int32_t generation)
{
    return commit_error(
        commit(&f, (struct committer){.version = 4, .producer_id = 7, .is_member = true, .member = member, .generation = generation}));
}

START_TEST(g_gen_a_member_that_is_named_must_be_of_this_generation)
{
    f.is_auto = true;
    ck_assert_int_eq(commit_as("a", 1), KAFKA_ILLEGAL_GENERATION);
    const char *member = stable_alone(&f, (struct joiner){.version = 3});
    ck_assert_int_eq(commit_as("", -1), KAFKA_NONE);
    ck_assert_int_eq(commit_as("a", 1), KAFKA_UNKNOWN_MEMBER_ID);
    ck_assert_int_eq(commit_as(member, 1), KAFKA_NONE);
    (void)join(&f, (struct joiner){.version = 3, .member = member});
    ck_assert_int_eq(find_group(&f, "g")->state, GROUP_COMPLETING_REBALANCE);
    pass_ms(&f, 9000);
    ck_assert_int_eq(commit_as(member, 1), KAFKA_ILLEGAL_GENERATION);
    ck_assert_int_eq(commit_as(member, 2), KAFKA_NONE);
    pass_ms(&f, 2000); /* the producer's commit was no heartbeat of the consumer */
    ck_assert_int_eq(commit_as(member, 2), KAFKA_UNKNOWN_MEMBER_ID);
}
END_TEST

START_TEST(staged_offsets_count_against_the_memory_of_the_shard)
{
    int64_t id = 1;
    put(PLAIN, 0, 1);
    f.is_auto = true;
    f.pool.size = 20000;
    while (commit_error(offer(id, 0, 5)) == KAFKA_NONE) ck_assert_int_lt(++id, 200);
    ck_assert_int_eq(commit_error(offer(id, 0, 5)), KAFKA_COORDINATOR_NOT_AVAILABLE);
    mark(1, ABORT);
    ck_assert_int_eq(commit_error(offer(id, 0, 5)), KAFKA_NONE);
}
END_TEST

START_TEST(g_offdur_a_snapshot_waits_for_the_keys_of_a_transaction)
{
    put(PLAIN, 0, 1);
    put(PLAIN, 1, 1);
    put(7, 0, 10);
    put(7, 2, 10);
    (void)offer(7, 1, 10);
    size_t start = entry_count;
    step(&f, (struct group_event){.type = GROUP_EVENT_SNAPSHOT});
    store_all();
    put(8, 3, 10); /* a later transaction on another key holds nothing up */
    ck_assert_int_eq(f.shard.snapshot.state, GROUP_SNAPSHOT_RUNNING);
    mark(7, _i ? ABORT : COMMIT);
    store_all();
    ck_assert_int_eq(f.shard.snapshot.state, GROUP_SNAPSHOT_DONE);
    for (int32_t p = 0; p < 2; p++) ck_assert_int_eq(stable(p), _i ? 1 : 10);
    for (size_t from = 0; from <= start; from++) check_all(from);
}
END_TEST

static void do_something(uint64_t *random, int64_t offset)
{
    uint64_t dice = prng_splitmix(random) % 100;
    const char *group = prng_splitmix(random) % 2 ? "g" : "h";
    int32_t partition = (int32_t)(prng_splitmix(random) % 3);
    int64_t id = (int64_t)(prng_splitmix(random) % 4);
    if (dice < 30)
        (void)commit(&f, (struct committer){.group = group, .producer_id = id, .partition = partition, .offset = offset});
    else if (dice < 50 && id != PLAIN)
        mark(id, dice % 2 ? COMMIT : ABORT);
    else if (dice == 50 || dice == 51)
        (void)delete_offset(&f, group, "t", partition);
    else if (dice == 52)
        (void)delete_group(&f, group);
    else if (dice == 53)
        delete_topic_t((struct uuid){0});
    else if (dice == 54)
        pass_ms(&f, 4 * DAY_MS);
    else if (f.flight_count > 0 && dice == 55)
        refuse_one(&f, KAFKA_NOT_ENOUGH_REPLICAS);
    else if (f.flight_count > 0)
        store_one();
}

/* Clients commit ever higher offsets. So a lower one behind a higher one that is not aborted is a snapshot's, and has overtaken that. */
static void check_nothing_overtaken(void)
{
    for (size_t i = 0; i < entry_count; i++) {
        struct offset_commit_value earlier, later;
        if (entries[i].outcome == ABORT || !entries[i].record.value.p) continue;
        ASSERT(group_record_parse_offset(entries[i].record.value, &earlier) == ERR_OK);
        for (size_t k = i + 1; k < entry_count; k++)
            if (entries[k].record.value.p && slice_equal(entries[k].record.key, entries[i].record.key))
                ASSERT(group_record_parse_offset(entries[k].record.value, &later) == ERR_OK && later.offset >= earlier.offset);
    }
}

START_TEST(a_replay_at_random)
{
    uint64_t random = (uint64_t)_i;
    size_t start = 0, next_start = 0;
    for (int64_t i = 0; i < 400; i++) {
        do_something(&random, i);
        bool has_moved = f.shard.snapshot.state == GROUP_SNAPSHOT_DONE && start != next_start;
        if (has_moved) start = next_start;
        if (has_moved || i % 40 == 0) check_all(start);
        if (i % 25 != 0 || !group_shard_can_snapshot(&f.shard)) continue;
        next_start = entry_count;
        step(&f, (struct group_event){.type = GROUP_EVENT_SNAPSHOT});
    }
    store_all();
    for (int64_t id = 1; id < 4; id++) mark(id, COMMIT);
    store_all();
    ck_assert_int_ne(f.shard.snapshot.state, GROUP_SNAPSHOT_RUNNING);
    ck_assert_uint_gt(start, 0);
    check_all(start);
    check_all(0);
    check_nothing_overtaken();
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(t_off_offsets_count_from_their_commit_marker, 0, 2),
        TEST(t_off_the_later_record_wins_wherever_the_markers_are),
        TEST(t_off_a_stable_fetch_waits_for_a_commit_before_a_refused_one),
        TEST_LOOP(deletions_take_offsets_that_are_staged_or_on_their_way, 0, 6),
        TEST_LOOP(g_exp_a_transaction_keeps_its_keys_and_its_group, 0, 2),
        TEST(g_gen_a_member_that_is_named_must_be_of_this_generation),
        TEST(staged_offsets_count_against_the_memory_of_the_shard),
        TEST_LOOP(g_offdur_a_snapshot_waits_for_the_keys_of_a_transaction, 0, 2),
        TEST_LOOP(a_replay_at_random, 0, 50),
    };
    return check_main("group_staged", tests, COUNT_OF(tests), setup, teardown);
}
