/* Compaction of one log. tests/node/fixture/keyed.h explains the letters. */
#include "broker/storage/log/damage.h"
#include "tests/node/fixture/keyed.h"
#include "tests/support/suite.h"

#include <stdlib.h>

#define LOG_PATH      BENCH_DIR "/" BENCH_NAME
#define FIRST_SEGMENT LOG_PATH "/00000000000000000000.log"

/* Batches with blanks between them. A digit before one is its producer, '/' closes the segment, '^' begins a leader epoch. */
static void write_script(struct keyed *k, const char *script)
{
    char word[32];
    for (int size = 0; sscanf(script, "%31s%n", word, &size) == 1; script += size) {
        bool has_producer = word[0] >= '1' && word[0] <= '9';
        if (word[0] == '/')
            keyed_settle(k);
        else if (word[0] == '^')
            k->epoch++;
        else
            keyed_append(k, has_producer ? word[0] - '0' : 0, word + has_producer);
    }
}

static struct keyed *log_of(const char *script)
{
    struct keyed *k = keyed_create(1);
    write_script(k, script);
    return k;
}

static const char *cleaned(struct keyed *k)
{
    if (keyed_begin_cleaning(k)) CHECK_EQ(keyed_end_cleaning(k), ERR_OK);
    return keyed_check(k);
}

static const char *cleaned_after(struct keyed *k, int64_t ms)
{
    bench_pass(&k->bench, ms * SIM_MS);
    return cleaned(k);
}

struct file_search {
    struct env *env; /* set: the files are removed */
    const char *part;
    int count;
};
static void on_log_file(void *context, const char *name, bool is_directory)
{
    struct file_search *search = context;
    char path[256];
    if (is_directory || !strstr(name, search->part)) return;
    search->count++;
    (void)snprintf(path, sizeof path, LOG_PATH "/%s", name);
    if (search->env) CHECK(env_unlink(search->env, path) == ERR_OK);
}
static int files_with(struct keyed *k, const char *part, bool removes)
{
    struct file_search search = {.env = removes ? k->bench.host.env : NULL, .part = part};
    CHECK(env_list(k->bench.host.env, LOG_PATH, on_log_file, &search) == ERR_OK);
    return search.count;
}

/* ---- what stays ---- */

static const struct {
    const char *script, *first, *after_horizon;
} cases[] = {
    {"abc a ab / a", "c ab a", "c ab a"},                             /* the active segment replaces nothing */
    {"x ab A c /", "x b A c", "x b c"},                               /* a tombstone */
    {"x a aBA /", "x BA", "x ."},                                     /* the last batch keeps its header */
    {"a a ^ a a ^ a a /", ". . . a", ". . . a"},                      /* and so does the first of an epoch */
    {"x 1a 1a 1a 1a 1a 1a 1a a /", "x . . . . . a", "x . . . . . a"}, /* and the last five of a producer */
    {"x _ _a /", "x a", "x a"},                                       /* no key */
    {"a 3ab 3- c /", "a . - c", "a . - c"},                           /* an aborted record replaces nothing */
    {"x a 3a 4A 3+ 4- /", "x a . + -", "x a . + -"},
    {"x a a 3a a a / 3+", "x a a a a +", "x a a a a +"},                         /* the cleaning ends at a transaction without a marker */
    {"x 3a 3- 3b 3+ 3b 3c 3d 3e 3f 3+ /", "x - + b c d e f +", "x b c d e f +"}, /* C-TXN: markers go after their records */
    {"x 3- y /", "x - y", "x - y"},                                              /* but not one that alone tells a producer's epoch */
};

START_TEST(c_latest_what_a_cleaning_keeps_in_every_codec)
{
    for (enum compression codec = COMPRESSION_NONE; codec <= COMPRESSION_ZSTD; codec++) {
        struct keyed *k = keyed_create(1);
        k->compression = codec;
        write_script(k, cases[_i].script);
        ck_assert_str_eq(cleaned(k), cases[_i].first);
        ck_assert_str_eq(cleaned_after(k, 500), cases[_i].first);
        CHECK(bench_flush(&k->bench));
        keyed_restart(k, SIM_CRASH_POWER);
        (void)keyed_begin_cleaning(k); /* closes the cleaned segment again */
        CHECK(keyed_end_cleaning(k) == ERR_OK && bench_flush(&k->bench));
        ck_assert_str_eq(cleaned_after(k, 1000), cases[_i].after_horizon);
        keyed_check_copy(k);
        keyed_destroy(k);
    }
}
END_TEST

START_TEST(c_agree_a_tombstone_waits_for_the_other_replicas)
{
    struct keyed *k = log_of("x A B y /");
    k->wish.agreed_end = 2;
    ck_assert_str_eq(cleaned(k), "x A B y");
    ck_assert_str_eq(cleaned_after(k, 2000), "x B y");
    ck_assert(k->cleaning.awaited_end == 3 && k->cleaning.coming_horizon_ms == INT64_MAX && plog_purged_end(k->bench.log) == 2);
    k->wish.agreed_end = 3;
    ck_assert_str_eq(cleaned(k), "x y");
    ck_assert(!keyed_begin_cleaning(k));
    keyed_destroy(k);
}
END_TEST

START_TEST(c_agree_the_active_segment_is_closed_when_another_replica_waits_for_it)
{
    struct keyed *k = log_of("x a A");
    k->watermark = k->policy.wanted_end = k->end;
    ck_assert(!keyed_begin_cleaning(k) && bench_flush(&k->bench));
    ck_assert_str_eq(cleaned(k), "x A");
    keyed_destroy(k);
}
END_TEST

START_TEST(c_tomb_neither_a_cleaning_nor_a_jump_of_the_clock_shortens_the_horizon)
{
    struct keyed *k = log_of("x a A y /");
    ck_assert_str_eq(cleaned_after(k, 5000), "x A y");
    write_script(k, "y /");
    ck_assert_str_eq(cleaned(k), "x A y");
    sim_node_shift_wall_clock(k->bench.host.node, 86400000);
    ck_assert_str_eq(cleaned(k), "x A y");
    ck_assert_str_eq(cleaned_after(k, 1100), "x y");
    keyed_destroy(k);
}
END_TEST

START_TEST(c_head_the_watermark_and_both_lags)
{
    struct keyed *k = log_of("x a a / a a / a");
    k->policy.min_lag_ms = 1000;
    k->watermark = 4;
    ck_assert_str_eq(cleaned_after(k, 500), "x a a a a a");
    ck_assert_str_eq(cleaned_after(k, 600), "x a a a a");
    k->watermark = k->end;
    struct plog_dirt dirt = plog_look_for_dirt(k->bench.log, &k->policy, k->watermark);
    ck_assert(dirt.dirty_end == 5 && dirt.ratio > 0.49 && dirt.ratio < 0.51 && dirt.overdue_ms == 0 && !dirt.needs_flush);
    k->policy.max_lag_ms = 1000;
    dirt = plog_look_for_dirt(k->bench.log, &k->policy, k->watermark);
    ck_assert(dirt.overdue_ms > 0 && dirt.needs_flush && bench_flush(&k->bench));
    ck_assert_str_eq(cleaned(k), "x a");
    ck_assert_int_eq(files_with(k, ".log", false), 1);
    ck_assert_int_eq(files_with(k, ".snapshot", false), 1);
    keyed_destroy(k);
}
END_TEST

START_TEST(a_batch_with_more_keys_than_the_memory_holds_is_cleaned_in_several_rounds)
{
    struct keyed *k = log_of("abcdefghijklmnopqrstuvwxyz abcdefghijklmnopqrstuvwxy /");
    int rounds = 0;
    for (k->wish.memory_bytes = 128; plog_cleaned_end(k->bench.log) < k->end; rounds++) CHECK(cleaned(k) && rounds < 60);
    ck_assert_int_gt(rounds, 5);
    ck_assert_str_eq(k->text, "z abcdefghijklmnopqrstuvwxy");
    keyed_destroy(k);
}
END_TEST

START_TEST(a_segment_that_loses_nothing_is_not_written)
{
    struct keyed *k = log_of("abc def ghi jkl mno /");
    sim_disk_set_capacity(k->bench.host.node, sim_disk_used(k->bench.host.node));
    ck_assert_str_eq(cleaned(k), "abc def ghi jkl mno");
    ck_assert(plog_cleaned_end(k->bench.log) == k->end && plog_gaps_end(k->bench.log) == 0);
    keyed_destroy(k);
}
END_TEST

/* ---- trouble ---- */

START_TEST(a_full_disk_leaves_the_log_as_it_was)
{
    struct keyed *k = log_of("abc def ghi jkl a /");
    sim_disk_set_capacity(k->bench.host.node, sim_disk_used(k->bench.host.node) + 1000);
    ck_assert(keyed_begin_cleaning(k) && keyed_end_cleaning(k) == ERR_NO_SPACE && files_with(k, ".cleaned", false) == 0);
    ck_assert_str_eq(keyed_check(k), "abc def ghi jkl a");
    sim_disk_set_capacity(k->bench.host.node, 1 << 20);
    ck_assert_str_eq(cleaned(k), "bc def ghi jkl a");
    keyed_destroy(k);
}
END_TEST

START_TEST(a_flipped_bit_stops_the_cleaning_before_it_removes_anything)
{
    for (int64_t at = 0, size = 1; at < size; at++) {
        struct keyed *k = log_of("a b a /");
        size = plog_size(k->bench.log);
        bool is_epoch = at % (size / 3) >= RECORD_BATCH_PREFIX && at % (size / 3) < RECORD_BATCH_MAGIC_AT; /* it decides nothing here */
        CHECK(sim_disk_flip_bit(k->bench.host.node, FIRST_SEGMENT, at, (unsigned)at % 8) && keyed_begin_cleaning(k));
        CHECK(is_epoch ||
              (keyed_end_cleaning(k) == ERR_CORRUPT && k->cleaning.bad_offset == at / (size / 3) && plog_size(k->bench.log) == size));
        keyed_destroy(k);
    }
}
END_TEST

START_TEST(a_compacted_log_opens_from_its_segment_files_alone)
{
    static const char *const parts[] = {"index", "snapshot", "checkpoint", "compacted-"};
    struct keyed *k = log_of("x a a b ^ b c c / d");
    ck_assert_str_eq(cleaned(k), "x a b c d");
    for (size_t last = 0; last < COUNT_OF(parts); last++) {
        for (size_t i = 0; i <= last; i++) CHECK(files_with(k, parts[i], true) > 0 || i < last);
        keyed_restart(k, SIM_CRASH_PROCESS);
        ck_assert_str_eq(keyed_check(k), "x a b c d");
    }
    keyed_check_copy(k);
    keyed_destroy(k);
}
END_TEST

START_TEST(a_follower_reads_past_a_high_watermark_that_lies_in_a_gap)
{
    struct keyed *k = log_of("x a a a a /");
    ck_assert_str_eq(cleaned(k), "x a");
    k->watermark = 2;
    keyed_check_copy(k);
    keyed_destroy(k);
}
END_TEST

/* Only an unclean election does that. */
START_TEST(a_truncation_into_a_gap_ends_at_the_batch_before_it)
{
    struct keyed *k = log_of("x a a a a /");
    ck_assert_str_eq(cleaned(k), "x a");
    keyed_truncate(k, 3);
    ck_assert_int_eq(k->end, 1);
    write_script(k, "^ b b b b b /");
    keyed_restart(k, SIM_CRASH_POWER);
    keyed_settle(k);
    ck_assert_str_eq(cleaned(k), "x . b");
    keyed_destroy(k);
}
END_TEST

/* The log still says that it may have gaps below offset 5, which is now in the middle of a batch that is not committed. */
START_TEST(a_follower_reads_a_new_batch_where_the_truncated_log_had_gaps)
{
    struct keyed *k = log_of("x a a a a /");
    ck_assert_str_eq(cleaned(k), "x a");
    keyed_truncate(k, 3);
    write_script(k, "^ bcdefg");
    ck_assert_int_eq(k->watermark, 1);
    keyed_check_copy(k);
    keyed_destroy(k);
}
END_TEST

/* Several runs of segments, of which some are merged, with a tombstone that goes and one that gets its horizon. */
static struct keyed *log_before_second_cleaning(uint64_t seed)
{
    struct keyed *k = keyed_create(seed);
    write_script(k, "abcdefgh ijkl Z / 1mnop 3ab 3- /");
    CHECK(cleaned(k) != NULL);
    write_script(k, "aB qrstuvwx / ^ qrstuvwx 4cd / 1ef 4+ / qrst ijkl / abc / y");
    bench_pass(&k->bench, 2 * SIM_SECOND);
    return k;
}

/* Returns false if the cleaning had ended before that operation. The power also fails during the start that follows. */
static bool cut_power_in_cleaning(enum sim_disk_outcome outcome, uint64_t operation, const char *expected)
{
    struct keyed *k = log_before_second_cleaning(operation);
    struct sim_node *node = k->bench.host.node;
    CHECK(bench_flush(&k->bench));
    sim_disk_set_outcome(node, outcome);
    sim_disk_crash_at(node, sim_disk_operations(node) + operation);
    CHECK(keyed_begin_cleaning(k));
    (void)keyed_end_cleaning(k);
    bool has_died = !keyed_is_alive(k);
    for (uint64_t next = 1; !keyed_is_alive(k); next++) {
        sim_disk_crash_at(node, sim_disk_operations(node) + next);
        keyed_restart(k, SIM_CRASH_POWER);
    }
    sim_disk_crash_at(node, 0);
    CHECK(keyed_check(k) && files_with(k, ".cleaned", false) + files_with(k, ".swap", false) == 0 && bench_flush(&k->bench));
    (void)cleaned(k);
    char *to = k->text; /* which headers stay depends on which segments were merged */
    for (const char *from = cleaned_after(k, 2000); (*to = *from) != '\0'; from++) to += *from != '.' && *from != ' ';
    CHECK_THAT(strcmp(k->text, expected) == 0, "C-SWAP: %s", k->text);
    keyed_destroy(k);
    return has_died;
}

START_TEST(c_swap_the_power_fails_at_every_operation)
{
    uint64_t operation = 1;
    while (cut_power_in_cleaning((enum sim_disk_outcome)_i, operation, "ghmnop-uvwxdef+qrstijklabcy")) operation++;
    ck_assert_uint_gt(operation, 40);
}
END_TEST

START_TEST(a_truncation_retention_or_deletion_comes_at_every_step)
{
    for (int steps = 0, is_cleaning = true; is_cleaning; steps++) {
        struct keyed *k = log_before_second_cleaning(1);
        struct bench_op deletion = bench_op_make();
        CHECK(keyed_begin_cleaning(k));
        for (int i = 0; i < steps; i++) (void)sim_step(k->bench.sim);
        is_cleaning = plog_is_cleaning(k->bench.log);
        if (_i == 0) keyed_truncate(k, k->watermark);
        if (_i == 1) CHECK(plog_delete_old_segments(k->bench.log, -1, 100, env_wall_ms(k->bench.host.env), k->watermark) > 0);
        if (_i == 2) plog_delete(k->bench.log, &deletion.op), k->bench.log = NULL;
        CHECK(keyed_end_cleaning(k) == ERR_AGAIN || k->result == ERR_OK);
        if (_i == 2) CHECK(bench_wait(&k->bench, &deletion) && deletion.err == ERR_OK);
        if (_i != 2) CHECK(keyed_check(k) && files_with(k, ".cleaned", false) + files_with(k, ".swap", false) == 0);
        keyed_destroy(k);
    }
}
END_TEST

START_TEST(random_steps_against_the_full_history)
{
    for (uint64_t seed = 1; seed <= 30; seed++) {
        struct keyed *k = keyed_create(seed);
        struct prng prng = sim_prng(k->bench.sim, "steps");
        for (int i = 0; i < 500; i++) {
            uint64_t drawn = prng_below(&prng, 1 << 16);
            keyed_step(k, (uint8_t)drawn, (uint8_t)(drawn >> 8));
            if (i % 20 == 19) (void)keyed_check(k);
        }
        CHECK(plog_gaps_end(k->bench.log) > 0);
        keyed_destroy(k);
    }
}
END_TEST

/* Leaves only the first of the segment's three batches, which have one size. */
static void cut_as_kafka_does(struct keyed *k, int base_offset)
{
    char path[256], bytes[1024];
    size_t size = 0;
    (void)snprintf(path, sizeof path, LOG_PATH "/%020d.log", base_offset);
    CHECK(sim_disk_read(k->bench.host.node, path, bytes, sizeof bytes, &size));
    sim_disk_write(k->bench.host.node, path, bytes, size / 3);
}

/* With each recovery point, and in one pass or one for each segment. */
START_TEST(segments_that_kafka_has_compacted_survive_a_crash_and_are_cleaned)
{
    struct keyed *k = log_of("a x x / b x x / c x x / x /");
    for (int base = 0; base < 9; base += 3) cut_as_kafka_does(k, base);
    CHECK_EQ(plog_mark_as_kafkas(k->bench.host.env, LOG_PATH, 10, true, NULL), ERR_OK);
    k->claims.recovery_point = 3 * (_i % 4);
    if (_i >= 4) k->bench.config.segment_bytes = 150;
    keyed_restart(k, SIM_CRASH_PROCESS);
    CHECK_EQ(plog_next_damaged(k->bench.log, 0), -1);
    write_script(k, "^ c /");
    CHECK(keyed_begin_cleaning(k));
    CHECK_EQ(keyed_end_cleaning(k), ERR_OK);
    CHECK_EQ(plog_cleaned_end(k->bench.log), 11);
    ck_assert_str_eq(keyed_check(k), _i >= 4 ? "a . b . . x c" : "a b x c");
    keyed_check_copy(k);
    k->claims.recovery_point = 0;
    keyed_restart(k, SIM_CRASH_POWER);
    CHECK_EQ(plog_next_damaged(k->bench.log, 0), -1);
    keyed_destroy(k);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(segments_that_kafka_has_compacted_survive_a_crash_and_are_cleaned, 0, 8),
        TEST_LOOP(c_latest_what_a_cleaning_keeps_in_every_codec, 0, COUNT_OF(cases)),
        TEST(c_agree_a_tombstone_waits_for_the_other_replicas),
        TEST(c_agree_the_active_segment_is_closed_when_another_replica_waits_for_it),
        TEST(c_tomb_neither_a_cleaning_nor_a_jump_of_the_clock_shortens_the_horizon),
        TEST(c_head_the_watermark_and_both_lags),
        TEST(a_batch_with_more_keys_than_the_memory_holds_is_cleaned_in_several_rounds),
        TEST(a_segment_that_loses_nothing_is_not_written),
        TEST(a_full_disk_leaves_the_log_as_it_was),
        TEST(a_flipped_bit_stops_the_cleaning_before_it_removes_anything),
        TEST(a_compacted_log_opens_from_its_segment_files_alone),
        TEST(a_follower_reads_past_a_high_watermark_that_lies_in_a_gap),
        TEST(a_truncation_into_a_gap_ends_at_the_batch_before_it),
        TEST(a_follower_reads_a_new_batch_where_the_truncated_log_had_gaps),
        TEST_LOOP(c_swap_the_power_fails_at_every_operation, 0, SIM_DISK_OUTCOME_COUNT),
        TEST_LOOP(a_truncation_retention_or_deletion_comes_at_every_step, 0, 3),
        TEST(random_steps_against_the_full_history),
    };
    return check_main("log_clean", tests, COUNT_OF(tests), NULL, NULL);
}
