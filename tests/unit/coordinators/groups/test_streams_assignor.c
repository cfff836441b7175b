/* The promises of broker/coordinators/groups/core/assignors/streams_assignor.h, for groups that change at random. */
#include "broker/coordinators/groups/core/assignors/streams_assignor.h"
#include "common/prng.h"
#include "tests/support/suite.h"

#define MEMBERS_MAX 1000

static struct arena arena;
static uint32_t process_of[MEMBERS_MAX];
static struct sticky_spec spec;

static void setup(void) { arena_init(&arena, SIZE_MAX); }
static void teardown(void) { arena_deinit(&arena); }

/* The first subtopology is stateless. */
static void make_tasks(uint32_t subtopologies, uint32_t partitions, uint32_t standbys)
{
    spec = (struct sticky_spec){.task_count = subtopologies * partitions, .process_of = process_of, .standby_count = standbys};
    spec.tasks = arena_calloc(&arena, spec.task_count, sizeof *spec.tasks);
    for (uint32_t t = 0; t < spec.task_count; t++)
        spec.tasks[t] = (struct sticky_task){.partition = (int32_t)(t % partitions), .is_stateful = t >= partitions};
}

static void add_process(uint32_t threads)
{
    for (uint32_t i = 0; i < threads; i++) process_of[spec.member_count++] = spec.process_count;
    spec.process_count++;
}

static void remove_last_process(void)
{
    spec.process_count--;
    while (process_of[spec.member_count - 1] == spec.process_count) spec.member_count--;
}

static void check_holders(const struct sticky_task *task)
{
    uint32_t copies = spec.standby_count + 1 < spec.process_count ? spec.standby_count + 1 : spec.process_count;
    ck_assert_uint_eq(task->holder_count, task->is_stateful ? copies : 1);
    for (uint32_t i = 0; i < task->holder_count; i++)
        for (uint32_t k = 0; k < i; k++) ck_assert_uint_ne(process_of[task->holders[i]], process_of[task->holders[k]]);
}

/* Returns how many active tasks have left a member that is still there, beyond those that had to. */
static uint32_t assign_again(void)
{
    uint32_t had[MEMBERS_MAX] = {0}, has[MEMBERS_MAX] = {0}, kept = 0, could_keep = 0;
    uint32_t share = spec.task_count / spec.member_count, extra = spec.task_count % spec.member_count;
    for (struct sticky_task *task = spec.tasks; task < spec.tasks + spec.task_count; task++) {
        task->formers = NULL;
        for (uint32_t i = task->holder_count; i-- > 0;) {
            if (task->holders[i] >= spec.member_count) continue;
            struct former_holder *former = arena_alloc(&arena, sizeof *former);
            *former = (struct former_holder){task->formers, task->holders[i], i == 0};
            task->formers = former;
            had[task->holders[i]] += i == 0;
        }
    }
    sticky_assign(&spec, &arena);
    for (const struct sticky_task *task = spec.tasks; task < spec.tasks + spec.task_count; task++) {
        check_holders(task);
        has[task->holders[0]]++;
        kept += task->formers && task->formers->was_active && task->formers->member == task->holders[0];
    }
    for (uint32_t m = 0; m < spec.member_count; m++) {
        ck_assert(has[m] == share || has[m] == share + 1);
        bool gets_extra = had[m] > share && extra > 0;
        extra -= gets_extra;
        could_keep += (had[m] < share ? had[m] : share) + gets_extra;
    }
    return could_keep - kept;
}

START_TEST(tasks_are_even_and_no_more_move_than_must)
{
    struct prng prng;
    prng_init(&prng, (uint64_t)_i);
    make_tasks((uint32_t)prng_range(&prng, 1, 4), (uint32_t)prng_range(&prng, 1, 12), (uint32_t)prng_range(&prng, 0, 2));
    for (int round = 0; round < 20; round++) {
        if (spec.process_count > 1 && prng_below(&prng, 3) == 0)
            remove_last_process();
        else
            add_process((uint32_t)prng_range(&prng, 1, 4));
        ck_assert_uint_eq(assign_again(), 0);
    }
}
END_TEST

START_TEST(few_tasks_spread_over_the_processes)
{
    uint32_t loads[3] = {0};
    make_tasks(1, 6, 0);
    for (int i = 0; i < 3; i++) add_process(8);
    assign_again();
    for (uint32_t t = 0; t < 6; t++) loads[process_of[spec.tasks[t].holders[0]]]++;
    ck_assert(loads[0] == 2 && loads[1] == 2 && loads[2] == 2);
}
END_TEST

START_TEST(each_member_gets_a_part_of_each_subtopology)
{
    uint32_t counts[3][2] = {{0}};
    make_tasks(3, 4, 0);
    add_process(1);
    if (_i) assign_again();
    add_process(1);
    assign_again();
    for (uint32_t t = 0; t < 12; t++) counts[t / 4][spec.tasks[t].holders[0]]++;
    for (uint32_t s = 0; s < 3; s++) ck_assert(counts[s][0] == 2 && counts[s][1] == 2);
}
END_TEST

START_TEST(standbys_stay_and_inherit)
{
    uint32_t before[24][3];
    make_tasks(2, 12, 2);
    for (int i = 0; i < 4; i++) add_process(1);
    assign_again();
    for (uint32_t t = 12; t < 24; t++) memcpy(before[t], spec.tasks[t].holders, sizeof before[t]);
    assign_again();
    for (uint32_t t = 12; t < 24; t++)
        for (uint32_t i = 1; i < 3; i++) ck_assert(spec.tasks[t].holders[i] == before[t][1] || spec.tasks[t].holders[i] == before[t][2]);
    remove_last_process();
    assign_again();
    for (uint32_t t = 12; t < 24; t++)
        ck_assert(before[t][0] != 3 || spec.tasks[t].holders[0] == before[t][1] || spec.tasks[t].holders[0] == before[t][2]);
}
END_TEST

START_TEST(a_thousand_members_share_twenty_thousand_tasks)
{
    make_tasks(20, 1000, 2);
    while (spec.member_count < MEMBERS_MAX) add_process(4);
    assign_again();
    remove_last_process();
    ck_assert_uint_eq(assign_again(), 0);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(tasks_are_even_and_no_more_move_than_must, 0, 50),  TEST(few_tasks_spread_over_the_processes),
        TEST_LOOP(each_member_gets_a_part_of_each_subtopology, 0, 2), TEST(standbys_stay_and_inherit),
        TEST(a_thousand_members_share_twenty_thousand_tasks),
    };
    return check_main("streams_assignor", tests, COUNT_OF(tests), setup, teardown);
}
