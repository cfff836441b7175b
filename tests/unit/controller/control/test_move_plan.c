/* The planner of drains and of the balancer: examples, and its rules M1 to M4 on random clusters. */
#include "controller/control/move_plan.h"

#include "common/prng.h"
#include "tests/support/suite.h"

#define BROKERS    12
#define PARTITIONS 240
#define FACTOR_MAX 4
#define SEEDS      300
#define MIB        (INT64_C(1) << 20)

/* Brokers are at their ids, the rows of `replicas` and `before` at the index of their partition. */
static struct plan_broker brokers[BROKERS], brokers_before[BROKERS];
static struct plan_partition partitions[PARTITIONS];
static int32_t replicas[PARTITIONS][FACTOR_MAX], before[PARTITIONS][FACTOR_MAX];
static struct plan plan;
static struct prng prng;

/* One broker for each letter, which is its rack. */
static void make_brokers(const char *racks)
{
    plan = (struct plan){.brokers = brokers, .broker_count = strlen(racks), .partitions = partitions};
    for (int32_t id = 0; racks[id]; id++)
        brokers[id] = (struct plan_broker){
            .id = id, .rack = slice_make(&racks[id], 1), .is_active = true, .successor = NO_BROKER, .free_bytes = INT64_MAX};
}

/* Replicas on neighbouring brokers among the first `spread`; each partition begins one broker further. */
static struct plan_partition *add_partition(uint32_t factor, uint32_t spread, int64_t bytes)
{
    size_t index = plan.partition_count++;
    for (uint32_t i = 0; i < factor; i++) replicas[index][i] = (int32_t)((index + i) % spread);
    partitions[index] = (struct plan_partition){.topic = SLICE_LITERAL("t"),
                                                .index = (int32_t)index,
                                                .replicas = replicas[index],
                                                .replica_count = factor,
                                                .min_isr = 1,
                                                .bytes = bytes,
                                                .has_leader = true,
                                                .is_in_sync = true};
    return &partitions[index];
}

static void begin(void)
{
    plan_begin(&plan);
    memcpy(before, replicas, sizeof before);
    memcpy(brokers_before, brokers, sizeof brokers);
}

static void drain(int32_t id) { brokers[id].is_drained = brokers[id].is_closed = true; }

/* Returns the number of changes. */
static int balance(void)
{
    int changes = 0;
    for (struct plan_broker *due; (due = plan_next_due(&plan));) {
        due->is_due = plan_share(&plan, due) != NULL;
        changes += due->is_due;
        ck_assert_int_le(changes, 2 * PARTITIONS * FACTOR_MAX);
    }
    return changes;
}

/* ---- examples -------------------------------------------------------------------------------------------------------- */

START_TEST(a_fourth_broker_gets_a_quarter)
{
    make_brokers("aaaa");
    for (int i = 0; i < 12; i++) add_partition(3, 3, _i * 100 * MIB); /* empty, then full */
    brokers[3].is_due = true;
    begin();
    balance();
    for (int id = 0; id < 4; id++) {
        ck_assert_int_eq(brokers[id].load.replicas, 9);
        ck_assert_int_eq(brokers[id].load.leaders, 3);
        brokers[id].is_due = true;
    }
    ck_assert_int_eq(balance(), 0);
}
END_TEST

START_TEST(bytes_count_more_than_replicas)
{
    make_brokers("aa");
    for (int i = 0; i < 40; i++) add_partition(1, 1, i < 4 ? 1000 * MIB : 0);
    brokers[1].is_due = true;
    begin();
    balance();
    ck_assert_int_eq(brokers[1].load.bytes, 2000 * MIB);
    ck_assert_int_eq(brokers[1].load.replicas, 20);
}
END_TEST

START_TEST(a_drain_spreads_replicas_and_leaders)
{
    make_brokers("aaaaa");
    for (int i = 0; i < 60; i++) add_partition(2, 5, MIB);
    drain(4);
    begin();
    for (int i = 0; i < 60; i++) ck_assert_int_eq(plan_drain(&plan, &partitions[i]), PLAN_NO_OBSTACLE);
    for (int id = 0; id < 4; id++) {
        ck_assert_int_le(llabs(brokers[id].load.replicas - 30), 1);
        ck_assert_int_le(llabs(brokers[id].load.leaders - 15), 3);
    }
}
END_TEST

START_TEST(each_obstacle_is_named)
{
    make_brokers("abca");
    struct plan_partition *partition = add_partition(2, 2, 100 * MIB);
    drain(1);
    brokers[2].is_closed = brokers[3].is_closed = true;
    begin();
    ck_assert_int_eq(plan_drain(&plan, partition), PLAN_TOO_FEW_BROKERS);
    brokers[2].is_closed = brokers[3].is_closed = brokers[2].is_active = false;
    ck_assert_int_eq(plan_drain(&plan, partition), PLAN_BROKER_DOWN); /* broker 3 runs, but in the rack of broker 0 */
    brokers[2].is_active = true, brokers[2].free_bytes = 99 * MIB;
    ck_assert_int_eq(plan_drain(&plan, partition), PLAN_NO_SPACE);
    brokers[2].is_closed = true, partition->has_leader = false;
    ck_assert_int_eq(plan_drain(&plan, partition), PLAN_NO_LEADER);
    partition->has_leader = true, partition->min_isr = 3;
    ck_assert_int_eq(plan_drain(&plan, partition), PLAN_LONG_PAUSE);
    ck_assert(!partition->is_changed);
    partition->min_isr = 2;
    ck_assert_int_eq(plan_drain(&plan, partition), PLAN_NO_OBSTACLE);
    ck_assert(partition->loses_rack && replicas[0][1] == 3);
}
END_TEST

START_TEST(a_successor_takes_the_places_that_its_rack_allows)
{
    make_brokers("abcb");
    for (int i = 0; i < 3; i++) add_partition(2, 3, MIB); /* 0,1  1,2  2,0 */
    drain(0);
    brokers[0].successor = 3;
    begin();
    for (int i = 0; i < 3; i++) ck_assert_int_eq(plan_drain(&plan, &partitions[i]), PLAN_NO_OBSTACLE);
    ck_assert(node_ids_contain(plan_replicas(&partitions[0]), 2));
    ck_assert(!partitions[1].is_changed);
    ck_assert(replicas[2][0] == 2 && replicas[2][1] == 3);
}
END_TEST

/* ---- random clusters ------------------------------------------------------------------------------------------------- */

static uint32_t draw(size_t below) { return (uint32_t)prng_below(&prng, below); }

static void draw_cluster(uint64_t seed)
{
    static char racks[BROKERS + 1];
    prng_init(&prng, seed);
    uint32_t count = 2 + draw(BROKERS - 1), rack_count = 1 + draw(4), spread = 1 + draw(count);
    memset(racks, 0, sizeof racks);
    for (uint32_t id = 0; id < count; id++) racks[id] = (char)('a' + draw(rack_count));
    make_brokers(racks);
    for (uint32_t id = 0; id < count; id++) {
        brokers[id].is_active = draw(8) > 0;
        brokers[id].is_closed = draw(10) == 0;
        brokers[id].is_due = id >= spread || draw(4) == 0;
        if (draw(4) == 0) brokers[id].free_bytes = draw(2000) * MIB;
    }
    for (uint32_t left = draw(80); left > 0; left--) {
        uint32_t factor = 1 + draw(spread < FACTOR_MAX ? spread : FACTOR_MAX);
        struct plan_partition *partition = add_partition(factor, spread, draw((size_t)1 << draw(31)));
        partition->min_isr = 1 + (int32_t)draw(2);
        partition->has_leader = draw(20) > 0;
        partition->is_in_sync = draw(10) > 0;
        partition->is_moving = draw(20) == 0;
        partition->is_pinned = draw(10) == 0;
    }
}

/* Sets of brokers and of racks, a bit for each. */
static unsigned brokers_of(const int32_t *ids, uint32_t count)
{
    unsigned set = 0;
    for (uint32_t i = 0; i < count; i++) set |= 1u << ids[i];
    return set;
}

static int count_racks(unsigned set)
{
    unsigned racks = 0;
    for (size_t id = 0; id < plan.broker_count; id++)
        if (set >> id & 1) racks |= 1u << (brokers[id].rack.p[0] - 'a');
    return __builtin_popcount(racks);
}

static bool is_as_before(const struct plan_partition *p) { return memcmp(p->replicas, before[p->index], sizeof *before) == 0; }

static void check_rules(void)
{
    int64_t received[BROKERS] = {0};
    unsigned receivers = 0, open = 0;
    for (size_t id = 0; id < plan.broker_count; id++) {
        open |= (unsigned)!brokers[id].is_closed << id;
        receivers |= (unsigned)(brokers[id].is_active && !brokers[id].is_closed) << id;
    }
    for (const struct plan_partition *p = partitions; p < partitions + plan.partition_count; p++) {
        unsigned was = brokers_of(before[p->index], p->replica_count), is = brokers_of(p->replicas, p->replica_count);
        if (is_as_before(p)) continue;
        ck_assert(p->is_changed && p->has_leader && !p->is_moving);
        ck_assert_int_eq(__builtin_popcount(is), (int)p->replica_count);
        ck_assert_uint_eq(is & ~was & ~receivers, 0);
        ck_assert(p->loses_rack == (count_racks(is) < count_racks(was)));
        if (p->loses_rack) ck_assert_int_eq(count_racks(is | open), count_racks(is));
        for (size_t id = 0; id < plan.broker_count; id++) received[id] += ((is & ~was) >> id & 1) * p->bytes;
    }
    for (size_t id = 0; id < plan.broker_count; id++) ck_assert_int_le(received[id], brokers_before[id].free_bytes);
    memcpy(brokers_before, brokers, sizeof brokers);
    plan_begin(&plan); /* counts the loads anew */
    for (size_t id = 0; id < plan.broker_count; id++) ck_assert_mem_eq(&brokers[id].load, &brokers_before[id].load, sizeof brokers->load);
}

START_TEST(drains_keep_the_rules)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        unsigned drained = 0;
        draw_cluster(seed);
        for (uint32_t left = 1 + draw(3); left > 0; left--) {
            int32_t id = (int32_t)draw(plan.broker_count);
            drain(id);
            drained |= 1u << id;
            if (draw(3) == 0) brokers[id].successor = (int32_t)draw(BROKERS);
        }
        begin();
        for (struct plan_partition *p = partitions; p < partitions + plan.partition_count; p++) {
            unsigned was = brokers_of(p->replicas, p->replica_count);
            bool stays = plan_drain(&plan, p) != PLAN_NO_OBSTACLE || p->is_moving || !(was & drained);
            ck_assert_msg(stays ? is_as_before(p) : (brokers_of(p->replicas, p->replica_count) & (was | drained)) == (was & ~drained),
                          "seed %d", (int)seed);
        }
        check_rules();
    }
}
END_TEST

START_TEST(the_balancer_keeps_the_rules_and_ends)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        unsigned due = 0;
        draw_cluster(seed);
        for (size_t id = 0; id < plan.broker_count; id++) due |= (unsigned)brokers[id].is_due << id;
        begin();
        balance();
        for (const struct plan_partition *p = partitions; p < partitions + plan.partition_count; p++) {
            unsigned added = brokers_of(p->replicas, p->replica_count) & ~brokers_of(before[p->index], p->replica_count);
            if (is_as_before(p)) continue;
            ck_assert_msg(!p->is_pinned && p->is_in_sync && !p->loses_rack && !(added & ~due), "seed %d", (int)seed);
            ck_assert_msg(!added || !plan_pauses_writes(p), "seed %d", (int)seed);
        }
        check_rules();
    }
}
END_TEST

START_TEST(new_brokers_come_close_to_the_mean)
{
    prng_init(&prng, (uint64_t)_i);
    uint32_t old = 3 + draw(4), count = old + 1 + draw(3), factor = 1 + draw(3);
    int64_t total = 0;
    make_brokers(&"aaaaaaaaaaaa"[BROKERS - count]);
    for (int i = 0; i < PARTITIONS; i++) total += factor * add_partition(factor, old, draw((size_t)1 << (6 + draw(5))) * MIB)->bytes;
    for (uint32_t id = old; id < count; id++) brokers[id].is_due = true;
    begin();
    balance();
    for (uint32_t id = old; id < count; id++) {
        ck_assert_int_le(llabs(brokers[id].load.bytes * count - total), total * 15 / 100);
        ck_assert_int_le(llabs(brokers[id].load.leaders * count - PARTITIONS), PARTITIONS * 20 / 100);
        ck_assert_int_le(INT64_MAX - brokers[id].free_bytes, brokers[id].load.bytes * 11 / 10); /* little is copied twice */
    }
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(a_fourth_broker_gets_a_quarter, 0, 2),
        TEST(bytes_count_more_than_replicas),
        TEST(a_drain_spreads_replicas_and_leaders),
        TEST(each_obstacle_is_named),
        TEST(a_successor_takes_the_places_that_its_rack_allows),
        TEST(drains_keep_the_rules),
        TEST(the_balancer_keeps_the_rules_and_ends),
        TEST_LOOP(new_brokers_come_close_to_the_mean, 0, 20),
    };
    return check_main("move_plan", tests, COUNT_OF(tests), NULL, NULL);
}
