/* See streams_assignor.h. */
#include "broker/coordinators/groups/core/assignors/streams_assignor.h"

#include "common/assert.h"
#include "common/heap.h"
#include "common/list.h"
#include "common/mutant.h"

#include <stdlib.h>

#define NO_MEMBER UINT32_MAX

struct process_load {
    struct heap_node node; /* in sticky_run.processes */
    struct heap members;   /* struct member_load, by their tasks */
    uint32_t tasks;
};

struct member_load {
    struct heap_node node;
    uint32_t tasks;
};

struct sticky_run {
    const struct sticky_spec *spec;
    struct arena *arena;
    struct member_load *members;
    struct process_load *loads;
    struct heap processes;
    struct sticky_task **mixed; /* by partition, so that a member which must give up tasks keeps some of each subtopology */
    uint32_t copies;            /* of a stateful task, with the active one */
};

/* ---- loads ---- */

static void rank_process(struct sticky_run *run, struct process_load *process)
{
    const struct heap_node *idlest = heap_first(&process->members);
    ASSERT(idlest != NULL);
    if (heap_is_linked(&process->node)) heap_remove(&run->processes, &process->node);
    heap_insert(&run->processes, &process->node, (idlest->key << 32) + ((int64_t)process->tasks << 10) / process->members.count);
}

static void give_task(struct sticky_run *run, struct sticky_task *task, uint32_t m)
{
    struct process_load *process = &run->loads[run->spec->process_of[m]];
    task->holders[task->holder_count++] = m;
    process->tasks++;
    heap_remove(&process->members, &run->members[m].node);
    heap_insert(&process->members, &run->members[m].node, ++run->members[m].tasks);
    rank_process(run, process);
}

static bool process_has_task(const struct sticky_run *run, const struct sticky_task *task, uint32_t m)
{
    for (uint32_t i = 0; i < task->holder_count && !MUTANT("streams_standby_beside_active"); i++)
        if (run->spec->process_of[task->holders[i]] == run->spec->process_of[m]) return true;
    return false;
}

/* The member with the fewest tasks in the processes that lack the task. */
static uint32_t idlest_member(struct sticky_run *run, const struct sticky_task *task)
{
    for (uint32_t i = 0; i < task->holder_count && !MUTANT("streams_standby_beside_active"); i++)
        heap_remove(&run->processes, &run->loads[run->spec->process_of[task->holders[i]]].node);
    struct heap_node *first = heap_first(&run->processes);
    ASSERT(first != NULL);
    struct heap_node *idlest = heap_first(&CONTAINER_OF(first, struct process_load, node)->members);
    ASSERT(idlest != NULL);
    for (uint32_t i = 0; i < task->holder_count; i++) rank_process(run, &run->loads[run->spec->process_of[task->holders[i]]]);
    return (uint32_t)(CONTAINER_OF(idlest, struct member_load, node) - run->members);
}

/* The same among the task's former holders with less than `limit` tasks; NO_MEMBER if there is none. */
static uint32_t idlest_former(const struct sticky_run *run, const struct sticky_task *task, bool must_be_active, uint32_t limit)
{
    uint32_t best = NO_MEMBER;
    for (const struct former_holder *former = task->formers; former; former = former->next) {
        if ((must_be_active && !former->was_active) || run->members[former->member].tasks >= limit) continue;
        if (process_has_task(run, task, former->member)) continue;
        best = former->member;
        limit = run->members[best].tasks;
    }
    return best;
}

/* ---- active tasks ---- */

/* Each member gets `share` tasks, and *extra of them one more. */
static void keep_active_tasks(struct sticky_run *run, bool must_be_active, uint32_t share, uint32_t *extra)
{
    for (uint32_t t = 0; t < run->spec->task_count; t++) {
        struct sticky_task *task = run->mixed[t];
        uint32_t m = task->holder_count > 0 ? NO_MEMBER : idlest_former(run, task, must_be_active, share + (*extra > 0));
        if (m == NO_MEMBER) continue;
        *extra -= run->members[m].tasks == share;
        give_task(run, task, m);
    }
}

static void place_active_tasks(struct sticky_run *run)
{
    const struct sticky_spec *spec = run->spec;
    uint32_t share = spec->task_count / spec->member_count, extra = spec->task_count % spec->member_count;
    keep_active_tasks(run, true, share, &extra);
    keep_active_tasks(run, false, share, &extra);
    for (struct sticky_task *task = spec->tasks; task < spec->tasks + spec->task_count; task++)
        if (task->holder_count == 0) give_task(run, task, idlest_member(run, task));
}

/* ---- standbys ---- */

static bool lacks_standby(const struct sticky_run *run, const struct sticky_task *task)
{
    return task->is_stateful && task->holder_count < run->copies;
}

/* Where processes differ in size, some members must have more than their share. Then a former holder wins a tie. */
static void place_standby_tasks(struct sticky_run *run)
{
    const struct sticky_spec *spec = run->spec;
    uint64_t total = 0;
    for (uint32_t t = 0; t < spec->task_count; t++) total += spec->tasks[t].is_stateful ? run->copies : 1;
    uint32_t share = (uint32_t)((total + spec->member_count - 1) / spec->member_count);
    for (uint32_t t = spec->task_count; t-- > 0;)
        for (uint32_t m = 0; lacks_standby(run, run->mixed[t]) && (m = idlest_former(run, run->mixed[t], false, share)) != NO_MEMBER;)
            give_task(run, run->mixed[t], m);
    for (struct sticky_task *task = spec->tasks; task < spec->tasks + spec->task_count; task++)
        while (lacks_standby(run, task)) {
            uint32_t idlest = idlest_member(run, task), former = idlest_former(run, task, false, run->members[idlest].tasks + 1);
            give_task(run, task, former != NO_MEMBER ? former : idlest);
        }
}

/* ---- a run ---- */

static int compare_mixed_tasks(const void *left, const void *right)
{
    const struct sticky_task *a = *(struct sticky_task *const *)left, *b = *(struct sticky_task *const *)right;
    if (a->partition != b->partition) return a->partition < b->partition ? -1 : 1;
    return (a > b) - (a < b);
}

static void begin_sticky_run(struct sticky_run *run)
{
    const struct sticky_spec *spec = run->spec;
    run->copies = spec->standby_count < spec->process_count ? spec->standby_count + 1 : spec->process_count;
    run->members = arena_calloc(run->arena, spec->member_count, sizeof *run->members);
    run->loads = arena_calloc(run->arena, spec->process_count, sizeof *run->loads);
    run->mixed = arena_calloc(run->arena, spec->task_count, sizeof(struct sticky_task *));
    heap_init(&run->processes);
    for (uint32_t p = 0; p < spec->process_count; p++) heap_init(&run->loads[p].members);
    for (uint32_t m = 0; m < spec->member_count; m++) heap_insert(&run->loads[spec->process_of[m]].members, &run->members[m].node, 0);
    for (uint32_t p = 0; p < spec->process_count; p++) rank_process(run, &run->loads[p]);
    for (uint32_t t = 0; t < spec->task_count; t++) {
        run->mixed[t] = &spec->tasks[t];
        spec->tasks[t].holders = arena_calloc(run->arena, spec->tasks[t].is_stateful ? run->copies : 1, sizeof(uint32_t));
        spec->tasks[t].holder_count = 0;
    }
    qsort(run->mixed, spec->task_count, sizeof(struct sticky_task *), compare_mixed_tasks);
}

void sticky_assign(const struct sticky_spec *spec, struct arena *arena)
{
    struct sticky_run run = {.spec = spec, .arena = arena};
    ASSERT(spec->member_count > 0);
    begin_sticky_run(&run);
    place_active_tasks(&run);
    place_standby_tasks(&run);
    for (uint32_t p = 0; p < spec->process_count; p++) heap_deinit(&run.loads[p].members);
    heap_deinit(&run.processes);
}
