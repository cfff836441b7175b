#include "broker/coordinators/groups/overdue_groups.h"

#include "common/array.h"
#include "common/checked.h"

#include <stdlib.h>

/* *since_ms is when the group was last used. An offset that the shard would not let expire yet, because it does not trust the clock,
 * spares its group. */
static bool is_group_overdue(const struct group_shard *shard, const struct group *group, int64_t wall_ms, int64_t *since_ms)
{
    *since_ms = INT64_MIN;
    if (group_size(group) > 0 || group->offsets.count == 0 || group->batch_count > 0) return false;
    MAP_FOR_EACH (&group->offsets.topics, const struct group_topic, topic)
        for (uint32_t i = 0; i < group_topic_count(topic); i++) {
            struct committed_offset offset = group_topic_at(topic, i);
            int64_t unused_ms = 0;
            if (!group_offset_is_overdue(shard, group, topic, &offset, wall_ms) || !group_offset_unused_since(group, &offset, &unused_ms))
                return false;
            *since_ms = max_i64(*since_ms, unused_ms);
        }
    return stamp_age_ms(&shard->clock, *since_ms) >= shard->config->offsets_retention_ms;
}

void overdue_groups_add(struct overdue_groups *overdue, const struct group_shard *shard, void *user)
{
    uint32_t at = 0;
    int64_t since_ms = 0;
    for (const struct group *group; (group = group_shard_next(shard, &at));) {
        if (!is_group_overdue(shard, group, overdue->wall_ms, &since_ms)) continue;
        ARRAY_GROW_BY_COUNT(overdue->items, overdue->count);
        overdue->items[overdue->count++] = (struct overdue_group){group, user, since_ms};
    }
}

static int compare_overdue_groups(const void *left, const void *right)
{
    const struct overdue_group *a = left, *b = right;
    return a->since_ms != b->since_ms ? COMPARE_VALUES(a->since_ms, b->since_ms) : slice_compare(a->group->id, b->group->id);
}

void overdue_groups_keep_oldest(struct overdue_groups *overdue, size_t bytes)
{
    size_t kept = 0;
    if (overdue->count > 0) qsort(overdue->items, overdue->count, sizeof *overdue->items, compare_overdue_groups);
    for (size_t freed = 0; kept < overdue->count && freed < bytes; kept++) freed += overdue->items[kept].group->accounted.used;
    overdue->count = kept;
}
