#include "broker/coordinators/runtime/snapshot_policy.h"

#include "common/assert.h"
#include "common/checked.h"

#define STATES_PER_LOG 4 /* a snapshot begins when the log is this many times larger than the state */
/* The cleaner may be throttled, or busy with other logs for hours. A log may grow so many times more before failovers get too slow. */
#define CLEANER_ALLOWANCE 4

void snapshot_policy_grown(struct snapshot_policy *policy, int64_t bytes, int64_t end)
{
    ASSERT(bytes > 0 && (end == -1 || end > policy->applied_end));
    policy->grown_bytes += bytes;
    if (end != -1) policy->applied_end = end;
}

void snapshot_policy_measured(struct snapshot_policy *policy, bool is_cleanable, int64_t bytes)
{
    policy->is_cleanable = is_cleanable;
    if (is_cleanable) policy->grown_bytes = min_i64(policy->grown_bytes, bytes);
}

bool snapshot_policy_is_due(const struct snapshot_policy *policy, uint64_t memory_bytes, uint64_t snapshot_bytes)
{
    int64_t enough = max_i64(policy->bytes_min, STATES_PER_LOG * max_i64((int64_t)memory_bytes, (int64_t)snapshot_bytes));
    return !policy->is_running && policy->grown_bytes / (policy->is_cleanable ? CLEANER_ALLOWANCE : 1) > enough;
}

void snapshot_policy_begin(struct snapshot_policy *policy)
{
    ASSERT(!policy->is_running);
    policy->is_running = true;
    policy->next_start = policy->applied_end;
    policy->begun_bytes = policy->grown_bytes;
    policy->grown_bytes = 0;
}

int64_t snapshot_policy_end(struct snapshot_policy *policy, bool is_committed)
{
    if (!policy->is_running) return -1;
    policy->is_running = false;
    if (!is_committed) policy->grown_bytes += policy->begun_bytes;
    return is_committed ? policy->next_start : -1;
}
