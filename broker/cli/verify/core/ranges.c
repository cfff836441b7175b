#include "broker/cli/verify/core/ranges.h"

#include "common/checked.h"

#include <string.h>

void ranges_add(struct ranges *set, int64_t first, int64_t end)
{
    size_t from = 0;
    while (from < set->count && set->at[from].end < first) from++;
    size_t to = from;
    for (; to < set->count && set->at[to].first <= end; to++) {
        first = min_i64(first, set->at[to].first);
        end = max_i64(end, set->at[to].end);
    }
    memmove(set->at + from + 1, set->at + to, (set->count - to) * sizeof *set->at);
    set->count = set->count + 1 - (to - from);
    set->at[from].first = first;
    set->at[from].end = end;
    if (set->count <= RANGES_MAX) return;
    set->at[1].first = set->at[0].first;
    memmove(set->at, set->at + 1, --set->count * sizeof *set->at);
}

int64_t ranges_overlap(const struct ranges *set, int64_t first, int64_t end)
{
    int64_t count = 0;
    for (size_t i = 0; i < set->count; i++) count += max_i64(0, min_i64(end, set->at[i].end) - max_i64(first, set->at[i].first));
    return count;
}
