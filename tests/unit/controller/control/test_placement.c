/* Where replicas go, in many shapes of clusters: how far apart the brokers with the most and the least are. */
#include "controller/control/placement.h"
#include "tests/support/suite.h"
#include "tests/unit/controller/control/metadata_fixture.h"

#define BROKERS 28

static struct meta meta;

static void setup(void)
{
    meta_init(&meta, 5);
    meta_start_brokers(&meta, BROKERS);
}
static void teardown(void) { meta_deinit(&meta); }

/* Brokers 0, 1, ... in racks of these sizes; the others go away. */
static void shape(const uint32_t *sizes, uint32_t racks)
{
    int32_t id = 0;
    meta_deinit(&meta);
    meta_init(&meta, 5);
    uint32_t total = 0;
    for (uint32_t r = 0; r < racks; r++) total += sizes[r];
    meta_start_brokers(&meta, (int32_t)total);
    for (uint32_t r = 0; r < racks; r++) {
        for (uint32_t i = 0; i < sizes[r]; i++, id++) {
            struct image_broker *broker = image_broker_get(&meta.image, id);
            mem_free(broker->rack);
            broker->rack = mem_alloc(2);
            broker->rack[0] = (char)('a' + r);
        }
    }
}

struct tally {
    uint32_t leads[BROKERS], holds[BROKERS];
};

static uint32_t spread(const uint32_t *counts, uint32_t from, uint32_t to)
{
    uint32_t least = UINT32_MAX, most = 0;
    for (uint32_t i = from; i < to; i++) {
        if (counts[i] < least) least = counts[i];
        if (counts[i] > most) most = counts[i];
    }
    return to > from ? most - least : 0;
}

static void check_set(const int32_t *set, uint32_t count, uint32_t racks)
{
    uint32_t seen = 0;
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t k = 0; k < i; k++) ck_assert_int_ne(set[i], set[k]);
        seen |= 1u << (image_broker_get(&meta.image, set[i])->rack[0] - 'a');
    }
    ck_assert_int_eq(__builtin_popcount(seen), count < racks ? count : racks);
}

static void place(uint32_t partitions, uint32_t replicas, uint32_t racks, uint64_t seed, struct tally *tally)
{
    struct placement placement;
    struct prng prng;
    int32_t *ids = mem_calloc((size_t)partitions * replicas, sizeof *ids);
    prng_init(&prng, seed);
    *tally = (struct tally){.leads = {0}};
    placement_init(&placement, &meta.image, &prng);
    placement_assign(&placement, partitions, replicas, ids);
    for (uint32_t p = 0; p < partitions; p++) {
        const int32_t *set = ids + (size_t)p * replicas;
        check_set(set, replicas, racks);
        tally->leads[set[0]]++;
        for (uint32_t i = 0; i < replicas; i++) tally->holds[set[i]]++;
    }
    placement_deinit(&placement);
    mem_free(ids);
}

START_TEST(six_brokers_in_three_racks_have_nine_each)
{
    struct tally tally;
    shape((uint32_t[]){2, 2, 2}, 3);
    for (uint64_t seed = 0; seed < 50; seed++) {
        place(18, 3, 3, seed, &tally);
        for (int i = 0; i < 6; i++) {
            ck_assert_uint_eq(tally.holds[i], 9);
            ck_assert_uint_eq(tally.leads[i], 3);
        }
    }
}
END_TEST

/* Racks of one size: nobody has more than one above anybody else, and all have the same where the numbers allow it. */
START_TEST(equal_racks_are_even_in_every_shape)
{
    struct tally tally;
    uint32_t racks = (uint32_t)_i;
    for (uint32_t size = 1; size <= 4; size++) {
        uint32_t brokers = racks * size;
        shape((uint32_t[]){size, size, size, size, size, size, size}, racks);
        const uint32_t partitions[] = {1, 5, 7, 30, brokers, 3 * brokers};
        for (uint32_t replicas = 1; replicas <= 6 && replicas <= brokers; replicas++) {
            for (size_t i = 0; i < sizeof partitions / sizeof *partitions; i++) {
                place(partitions[i], replicas, racks, i, &tally);
                uint32_t allowed = partitions[i] % brokers != 0;
                ck_assert_uint_le(spread(tally.leads, 0, brokers), allowed);
                ck_assert_uint_le(spread(tally.holds, 0, brokers), allowed);
            }
        }
    }
}
END_TEST

/* Racks of different sizes share the replicas, so that brokers of small ones have more; within a rack they are even, and so are leaders. */
START_TEST(unequal_racks_are_even_within)
{
    struct tally tally;
    for (uint32_t code = 0; code < 64; code++) {
        uint32_t sizes[] = {1 + code % 4, 1 + code / 4 % 4, 1 + code / 16}, brokers = sizes[0] + sizes[1] + sizes[2];
        shape(sizes, 3);
        for (uint32_t replicas = 1; replicas <= 4 && replicas <= brokers; replicas++) {
            for (uint32_t partitions = 3; partitions <= 60; partitions = 2 * partitions + 1) {
                place(partitions, replicas, 3, code, &tally);
                ck_assert_uint_le(spread(tally.leads, 0, brokers), 1);
                for (uint32_t rack = 0, from = 0; rack < 3; from += sizes[rack++])
                    ck_assert_uint_le(spread(tally.holds, from, from + sizes[rack]), 1);
            }
        }
    }
}
END_TEST

/* Many small topics in one request, and a topic that grows. */
START_TEST(requests_are_even_as_a_whole)
{
    shape((uint32_t[]){2, 2, 2}, 3);
    struct create_topics_request_topics topics[12];
    static const char *const names[] = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"};
    for (size_t i = 0; i < 12; i++)
        topics[i] = (struct create_topics_request_topics){.name = slice_str(names[i]), .num_partitions = 1, .replication_factor = 3};
    struct create_topics_request request = {.topics = topics, .topics_count = 12};
    struct create_topics_response response = {0};
    struct tally tally = {.leads = {0}};
    topic_create(&meta.control, &request, &response);
    meta_commit(&meta);
    for (size_t i = 0; i < 12; i++) tally.leads[meta_partition(&meta, names[i], 0)->leader]++;
    ck_assert_msg(spread(tally.leads, 0, 6) <= 2, "a topic of one partition has no choice but among its replicas");

    ck_assert_int_eq(meta_create_topic(&meta, "grows", 4, 3, 1), 0);
    struct create_partitions_request_topics more = {.name = SLICE_LITERAL("grows"), .count = 18, .assignments_count = -1};
    struct create_partitions_request growth = {.topics = &more, .topics_count = 1};
    struct create_partitions_response grown = {0};
    topic_create_partitions(&meta.control, &growth, &grown);
    ck_assert_int_eq(grown.results[0].error_code, 0);
    meta_commit(&meta);
    tally = (struct tally){.leads = {0}};
    for (int32_t p = 0; p < 18; p++) tally.leads[meta_partition(&meta, "grows", p)->leader]++;
    ck_assert_uint_eq(spread(tally.leads, 0, 6), 0);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(six_brokers_in_three_racks_have_nine_each),
        TEST_LOOP(equal_racks_are_even_in_every_shape, 1, 8),
        TEST(unequal_racks_are_even_within),
        TEST(requests_are_even_as_a_whole),
    };
    return check_main("placement", tests, COUNT_OF(tests), setup, teardown);
}
