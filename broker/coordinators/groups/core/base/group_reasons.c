/* See group_reasons.h. */
#include "broker/coordinators/groups/core/base/group_reasons.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"

void group_reasons_deinit(struct group_reasons *reasons)
{
    mem_free(reasons->ring);
    *reasons = (struct group_reasons){0};
}

uint32_t group_reasons_count(const struct group_reasons *reasons)
{
    return reasons->total < reasons->capacity ? (uint32_t)reasons->total : reasons->capacity;
}

/* Copies only printable ASCII: a client chose this text, and tools print it on a terminal. */
static void copy_reason_text(char *to, size_t size, struct slice from)
{
    size_t n = min_size(from.n, size - 1);
    for (size_t i = 0; i < n; i++) to[i] = (char)(from.p[i] >= 0x20 && from.p[i] < 0x7f ? from.p[i] : '?');
    to[n] = 0;
}

static void grow_reason(struct group_reasons *reasons)
{
    if (reasons->total < reasons->capacity || reasons->capacity == GROUP_REASONS_KEPT) return;
    /* The ring grows only while it has never wrapped, so its order stays right. */
    reasons->capacity = reasons->capacity ? reasons->capacity * 2 : 2;
    reasons->ring = mem_realloc(reasons->ring, reasons->capacity, sizeof *reasons->ring);
}
_Static_assert((GROUP_REASONS_KEPT & (GROUP_REASONS_KEPT - 1)) == 0, "doubling reaches it");

void group_reasons_add(struct group_reasons *reasons, const struct rebalance_reason *reason, struct slice member, struct slice told)
{
    grow_reason(reasons);
    struct rebalance_reason *entry = &reasons->ring[reasons->total++ % reasons->capacity];
    *entry = *reason;
    copy_reason_text(entry->member, sizeof entry->member, member);
    copy_reason_text(entry->told, sizeof entry->told, told);
}

const struct rebalance_reason *group_reasons_at(const struct group_reasons *reasons, uint32_t i)
{
    ASSERT(i < group_reasons_count(reasons));
    return &reasons->ring[(reasons->total - 1 - i) % reasons->capacity];
}
