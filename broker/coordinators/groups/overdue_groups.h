/* Chooses the groups that are evicted when memory is short: those without members whose offsets are all overdue, the oldest first. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_OVERDUE_GROUPS_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_OVERDUE_GROUPS_H

#include "broker/coordinators/groups/core/group_step.h"

struct overdue_groups {
    int64_t wall_ms;
    struct overdue_group {
        const struct group *group; /* valid until an event about that group */
        void *user;
        int64_t since_ms;
    } *items; /* the caller frees them */
    size_t count;
};

void overdue_groups_add(struct overdue_groups *overdue, const struct group_shard *shard, void *user);
/* Sorts them, and keeps as few as take `bytes` of memory together. */
void overdue_groups_keep_oldest(struct overdue_groups *overdue, size_t bytes);

#endif
