/* Lets all batches that producers keep in flight share one flush.
 *
 * Left alone they form two groups that take turns: one is flushed while the other waits. So after a flush the next appends wait for the
 * acknowledged producers to send again. That halves the flushes, and delays nobody if it takes less time than a flush. If it takes longer,
 * as with distant producers or those with a fixed rate, it is tried ever more rarely, down to once in 1,024 flushes. */
#ifndef SKIFF_BROKER_STORAGE_DISKS_GROUP_COMMIT_H
#define SKIFF_BROKER_STORAGE_DISKS_GROUP_COMMIT_H

#include <stdbool.h>
#include <stdint.h>

/* Begins as zeros. */
struct commit_group {
    uint32_t appended; /* batches since the last flush */
    uint32_t expected; /* batches to wait for; 0: none */
    int64_t appended_us, deadline_us;
    bool has_waited;
    uint8_t failures, successes;
    uint16_t skipped_flushes; /* before the next try */
};

void group_commit_on_append(struct commit_group *commit, uint32_t batches, int64_t now_us);
void group_commit_on_flush(struct commit_group *commit, uint32_t queued, int64_t now_us);
/* Whether the queued batches should wait. Ask again when another one comes, and at deadline_us. */
bool group_commit_waits(struct commit_group *commit, uint32_t queued, int64_t now_us);

#endif
