#include "broker/storage/disks/group_commit.h"

#include "common/checked.h"

#define GROUP_WAIT_US_MAX     5000
#define GROUP_FAILURES_MAX    10
#define SUCCESSES_PER_FAILURE 4 /* so many in a row make up for one */

void group_commit_on_append(struct commit_group *commit, uint32_t batches, int64_t now_us)
{
    if (commit->appended == 0) commit->appended_us = now_us;
    commit->appended += batches;
}

void group_commit_on_flush(struct commit_group *commit, uint32_t queued, int64_t now_us)
{
    commit->expected = commit->skipped_flushes == 0 ? commit->appended + queued : 0;
    commit->deadline_us = now_us + min_i64(now_us - commit->appended_us, GROUP_WAIT_US_MAX);
    commit->appended = 0;
    commit->has_waited = false;
    if (commit->skipped_flushes > 0) commit->skipped_flushes--;
}

static void count_group_wait(struct commit_group *commit, bool is_late)
{
    if (is_late) {
        commit->skipped_flushes = (uint16_t)((1U << commit->failures) - 1);
        commit->successes = 0;
        if (commit->failures < GROUP_FAILURES_MAX) commit->failures++;
    } else if (commit->failures > 0 && ++commit->successes == SUCCESSES_PER_FAILURE) {
        commit->successes = 0;
        commit->failures--;
    }
}

bool group_commit_waits(struct commit_group *commit, uint32_t queued, int64_t now_us)
{
    bool is_late = now_us >= commit->deadline_us, waits = queued < commit->expected && !is_late;
    if (!waits && commit->has_waited) count_group_wait(commit, is_late);
    if (!waits) commit->expected = 0;
    commit->has_waited = waits;
    return waits;
}
