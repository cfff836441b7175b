/* Why a group rebalanced: the last few reasons, for a person who asks why consumption paused. One owner thread. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_GROUP_REASONS_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_GROUP_REASONS_H

#include "common/limits.h"
#include "common/slice.h"
#include "proto/rebalance_cause.h"

#include <stdint.h>

struct rebalance_reason {
    enum rebalance_cause cause;
    int32_t generation; /* in which it happened */
    int64_t wall_ms;
    int64_t gap_ms;                         /* since the member was last heard of; -1: never, or does not apply */
    char member[GROUP_REASON_MEMBER_BYTES]; /* NUL-terminated, cut */
    char told[GROUP_REASON_TEXT_BYTES];     /* what the client said (KIP-800); often empty */
};

struct group_reasons {
    struct rebalance_reason *ring; /* NULL before the first one */
    uint32_t capacity;             /* grows up to GROUP_REASONS_KEPT */
    uint64_t total;                /* ever added; the newest stands at (total - 1) % capacity */
};
void group_reasons_deinit(struct group_reasons *reasons);
void group_reasons_add(struct group_reasons *reasons, const struct rebalance_reason *reason, struct slice member, struct slice told);
uint32_t group_reasons_count(const struct group_reasons *reasons);
/* 0 is the newest. */
const struct rebalance_reason *group_reasons_at(const struct group_reasons *reasons, uint32_t i);

#endif
