/* The assignors. Small random groups are compared with the best of all possible assignments; large ones show that little moves. */
#include "broker/coordinators/groups/core/assignors/assignor.h"
#include "common/checked.h"
#include "common/prng.h"
#include "tests/support/suite.h"

#define MEMBERS    1001
#define TOPICS     2000
#define PARTITIONS 10000
#define SEEDS      2000

/* Check's own assertions write to a file each time, which is too slow for these loops. */
#define EXPECT(condition) ((condition) ? (void)0 : ck_abort_msg("seed %d: %s", seed, #condition))

static int seed;
static struct prng prng;
static struct assignor_topic topics[TOPICS];
static struct assignor_member members[MEMBERS];
static struct assignor_spec spec;
static uint32_t subscriptions[MEMBERS][TOPICS];
static bool subscribes[MEMBERS][TOPICS];
static int32_t loads[MEMBERS];
/* The partitions of all topics, in a row. */
static int32_t partition_count, owners[PARTITIONS], before[PARTITIONS];
static uint32_t topic_of[PARTITIONS];
static uint64_t racks[PARTITIONS];

static void begin_group(void)
{
    prng_init(&prng, (uint64_t)seed);
    spec = (struct assignor_spec){.topics = topics, .members = members};
    partition_count = 0;
}

static uint64_t random_rack(void) { return UINT64_C(1) << 21 * prng_below(&prng, 4); }

static void add_topic(int32_t count, bool has_racks)
{
    topics[spec.topic_count] = (struct assignor_topic){count, has_racks ? racks + partition_count : NULL, owners + partition_count};
    for (; count > 0; count--, partition_count++) {
        topic_of[partition_count] = spec.topic_count;
        owners[partition_count] = ASSIGNOR_NOBODY;
        racks[partition_count] = 0;
        for (int i = 0; has_racks && i < 2; i++) racks[partition_count] |= random_rack();
    }
    spec.topic_count++;
}

static void add_member(uint64_t percent_of_topics, uint64_t rack)
{
    uint32_t m = spec.member_count++;
    members[m] = (struct assignor_member){.topics = subscriptions[m], .rack = rack};
    for (uint32_t i = 0; i < spec.topic_count; i++) {
        uint32_t t = (i + m / 2) % spec.topic_count;
        subscribes[m][t] = prng_chance(&prng, percent_of_topics, 100);
        if (subscribes[m][t]) subscriptions[m][members[m].topic_count++] = t;
    }
}

static void make_small_group(uint64_t percent_of_topics, bool has_racks)
{
    begin_group();
    for (int64_t n = prng_range(&prng, 1, 5); n > 0; n--) add_topic(min_i32((int32_t)prng_below(&prng, 4), 6 - partition_count), has_racks);
    for (int64_t n = prng_range(&prng, 0, 4); n > 0; n--) add_member(percent_of_topics, prng_chance(&prng, 1, 5) ? 0 : random_rack());
    for (int32_t i = 0; i < partition_count; i++) owners[i] = (int32_t)prng_below(&prng, spec.member_count + 1) - 1;
}

/* Less is better. The sum of the squares of the loads is least for the most even ones. */
struct score {
    int64_t squares, remote, moves;
};

static struct score score_owners(void)
{
    struct score score = {0};
    memset(loads, 0, spec.member_count * sizeof *loads);
    for (int32_t i = 0; i < partition_count; i++) {
        if (owners[i] == ASSIGNOR_NOBODY) continue;
        score.squares += 2 * loads[owners[i]]++ + 1;
        score.remote += !(racks[i] & members[owners[i]].rack);
        score.moves += owners[i] != before[i];
    }
    return score;
}

static struct score assign(enum assignor assignor)
{
    memcpy(before, owners, (size_t)partition_count * sizeof *owners);
    assignor_assign(assignor, &spec);
    for (int32_t i = 0; i < partition_count; i++) {
        EXPECT(owners[i] == ASSIGNOR_NOBODY || ((uint32_t)owners[i] < spec.member_count && subscribes[owners[i]][topic_of[i]]));
        for (uint32_t m = 0; owners[i] == ASSIGNOR_NOBODY && m < spec.member_count; m++) EXPECT(!subscribes[m][topic_of[i]]);
    }
    return score_owners();
}

/* Tries all owners for the partitions from `at` on. */
static bool has_better(int32_t at, struct score ours, bool (*is_better)(struct score other, struct score ours))
{
    if (at == partition_count) return is_better(score_owners(), ours);
    int32_t owner = owners[at];
    bool found = owner == ASSIGNOR_NOBODY && has_better(at + 1, ours, is_better);
    for (owners[at] = 0; !found && (uint32_t)owners[at] < spec.member_count; owners[at]++)
        found = subscribes[owners[at]][topic_of[at]] && has_better(at + 1, ours, is_better);
    owners[at] = owner;
    return found;
}

static int32_t our_loads[MEMBERS];
static bool is_more_even(struct score other, struct score ours) { return other.squares < ours.squares; }
static bool moves_less(struct score other, struct score ours) { return other.squares <= ours.squares && other.moves < ours.moves; }
static bool is_more_local(struct score other, struct score ours)
{
    return other.remote < ours.remote && memcmp(loads, our_loads, spec.member_count * sizeof *loads) == 0;
}

static void expect_best(uint64_t percent_of_topics, bool has_racks, bool (*is_better)(struct score other, struct score ours))
{
    for (seed = 0; seed < SEEDS; seed++) {
        make_small_group(percent_of_topics, has_racks);
        struct score ours = assign(ASSIGNOR_UNIFORM);
        memcpy(our_loads, loads, sizeof loads);
        EXPECT(!has_better(0, ours, is_better));
        EXPECT(assign(ASSIGNOR_UNIFORM).moves == 0);
    }
}

START_TEST(uniform_is_as_even_as_the_subscriptions_allow) { expect_best(50, true, is_more_even); }
END_TEST

START_TEST(uniform_moves_the_least_among_equal_subscriptions) { expect_best(100, false, moves_less); }
END_TEST

START_TEST(uniform_gives_as_many_local_partitions_as_possible) { expect_best(100, true, is_more_local); }
END_TEST

START_TEST(uniform_stays_even_while_members_come_and_go)
{
    for (seed = 0; seed < SEEDS / 10; seed++) {
        begin_group();
        for (int i = 0; i < 20; i++) add_topic((int32_t)prng_range(&prng, 1, 20), seed % 2);
        for (int step = 0; step < 30; step++) {
            if (step % 4 == 3)
                spec.member_count--;
            else
                add_member(15, random_rack());
            assign(ASSIGNOR_UNIFORM);
        }
        struct score grown = assign(ASSIGNOR_UNIFORM);
        for (int32_t i = 0; i < partition_count; i++) owners[i] = ASSIGNOR_NOBODY;
        EXPECT(grown.moves == 0 && assign(ASSIGNOR_UNIFORM).squares == grown.squares);
    }
}
END_TEST

START_TEST(one_member_more_or_less_in_a_thousand_moves_little)
{
    for (seed = 0; seed < 4; seed++) {
        uint64_t percent = seed & 1 ? 30 : 100;
        int64_t moves_max = seed == 0 ? 10 : 40;
        begin_group();
        for (int i = 0; i < 100; i++) add_topic(PARTITIONS / 100, seed & 2);
        add_member(100, random_rack());
        assign(ASSIGNOR_UNIFORM);
        while (spec.member_count < 1000) add_member(percent, random_rack());
        struct score all = assign(ASSIGNOR_UNIFORM);
        EXPECT(all.squares == 100000 && (seed != 2 || all.remote == 0));
        add_member(percent, random_rack());
        EXPECT(assign(ASSIGNOR_UNIFORM).moves <= moves_max && loads[1000] == 9);
        spec.member_count--;
        EXPECT(assign(ASSIGNOR_UNIFORM).moves <= moves_max);
    }
}
END_TEST

START_TEST(hasty_choices_among_thousands_of_pools_end_even)
{
    begin_group();
    for (int i = 0; i < TOPICS; i++) add_topic(PARTITIONS / TOPICS, false);
    add_member(100, 0);
    assign(ASSIGNOR_UNIFORM);
    while (spec.member_count < 20) add_member(50, 0);
    struct score score = assign(ASSIGNOR_UNIFORM);
    EXPECT(score.squares == 5000000 && score.moves == 9500);
}
END_TEST

START_TEST(range_cuts_each_topic_in_the_order_of_its_subscribers)
{
    for (seed = 0; seed < SEEDS; seed++) {
        make_small_group(60, false);
        assign(ASSIGNOR_RANGE);
        for (uint32_t t = 0; t < spec.topic_count; t++) {
            int32_t left = 0, at = 0;
            for (uint32_t m = 0; m < spec.member_count; m++) left += subscribes[m][t];
            for (int32_t m = 0; left > 0; left -= subscribes[m++][t])
                for (int32_t n = (topics[t].partition_count - at + left - 1) / left; subscribes[m][t] && n > 0; n--)
                    EXPECT(topics[t].owners[at++] == m);
        }
    }
}
END_TEST

START_TEST(range_with_racks_keeps_equal_topics_together)
{
    begin_group();
    for (int i = 0; i < 2; i++) add_topic(80, true);
    for (int i = 0; i < 80; i++) racks[i] |= UINT64_C(1) << i % 4 * 21, racks[80 + i] |= UINT64_C(1) << i % 4 * 21;
    for (int m = 0; m < 8; m++) add_member(100, UINT64_C(1) << m % 4 * 21);
    struct score score = assign(ASSIGNOR_RANGE);
    EXPECT(score.remote == 0 && score.squares == 3200);
    ck_assert_mem_eq(owners, owners + 80, 80 * sizeof *owners);
}
END_TEST

START_TEST(assignors_are_found_by_name_and_by_class)
{
    enum assignor list[ASSIGNOR_COUNT];
    ck_assert_int_eq(assignor_find(slice_str(assignor_name(ASSIGNOR_RANGE))), ASSIGNOR_RANGE);
    ck_assert_int_eq(assignor_find(slice_str("sticky")), ASSIGNOR_COUNT);
    ck_assert_uint_eq(assignor_list(slice_str("a.B,org.apache.kafka.coordinator.group.assignor.RangeAssignor,uniform,range"), list), 2);
    ck_assert_int_eq(list[0], ASSIGNOR_RANGE);
    ck_assert_uint_eq(assignor_list(slice_str("range"), list), 1);
    ck_assert_uint_eq(assignor_list(slice_str("a.B"), list), 2);
    ck_assert_int_eq(list[0], ASSIGNOR_UNIFORM);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(uniform_is_as_even_as_the_subscriptions_allow),      TEST(uniform_moves_the_least_among_equal_subscriptions),
        TEST(uniform_gives_as_many_local_partitions_as_possible), TEST(uniform_stays_even_while_members_come_and_go),
        TEST(one_member_more_or_less_in_a_thousand_moves_little), TEST(range_cuts_each_topic_in_the_order_of_its_subscribers),
        TEST(range_with_racks_keeps_equal_topics_together),       TEST(assignors_are_found_by_name_and_by_class),
        TEST(hasty_choices_among_thousands_of_pools_end_even),
    };
    return check_main("assignor", tests, COUNT_OF(tests), NULL, NULL);
}
