/* The sticky assignor of streams groups. Members, processes and tasks are numbers. No state: any thread.
 *
 * What it promises, the earlier before the later:
 *
 *  1. Each task is active on one member. A stateful task also has `standby_count` standbys, or as many as there are other processes. No
 *     process has a task twice: its threads share the task's files.
 *
 *  2. The numbers of active tasks of any two members differ by one at most.
 *
 *  3. An active task stays where it is, or else goes to a member that was its standby.
 *
 *  4. A standby stays with a member that had the task, unless that has more than its share of all tasks.
 *
 *  5. The other tasks go to the member with the fewest, and among those to the process with the fewest for each of its members. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_ASSIGNORS_STREAMS_ASSIGNOR_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_ASSIGNORS_STREAMS_ASSIGNOR_H

#include "common/arena.h"

/* A member that had the task in its last target. */
struct former_holder {
    struct former_holder *next;
    uint32_t member;
    bool was_active;
};

struct sticky_task {
    int32_t partition;
    bool is_stateful;
    struct former_holder *formers;
    /* The result: the active member, then the standbys. */
    uint32_t *holders, holder_count;
};

struct sticky_spec {
    struct sticky_task *tasks;  /* by subtopology, then by partition */
    const uint32_t *process_of; /* for each member; each process has one */
    uint32_t task_count, member_count, process_count;
    uint32_t standby_count;
};

/* The results are in the arena. */
void sticky_assign(const struct sticky_spec *spec, struct arena *arena);

#endif
