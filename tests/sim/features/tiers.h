/* Runs whose topics are tiered. The store has faults of its own, beside those of the nodes. Clients must notice no difference, so all
 * other invariants hold as they are. These come on top:
 *
 *   O-COMMITTED  no object has a record at or above the high watermark
 *   O-WHOLE      the committed manifest exists with all its objects, at every moment, and leaves no offset out. What the store
 *                itself has lost is there again in the end
 *   O-HISTORY    its segments have the records that clients were told, also after an unclean election
 *   O-LOCAL      no replica has deleted a record that is neither in the store nor below the partition's committed start
 *   O-MAP        the store of a compacted partition gives the same map as the full history, and in the end has no value that the
 *                leader has removed
 *   O-TIDY       in the end every closed segment is copied, no other object is left, and nothing of a deleted topic */
#ifndef SKIFF_TESTS_SIM_FEATURES_TIERS_H
#define SKIFF_TESTS_SIM_FEATURES_TIERS_H

#include "tests/sim/checkers/checker.h"
#include "tests/sim/kernel/sim_store.h"

struct cluster;

struct cluster_tiers {
    struct prng prng;
    int64_t interval_ms, cache_bytes, copiers; /* settings of the nodes */
    int64_t fault_mean_us, next_fault_at, undo_at;
    uint64_t fault_count, loss_count;
    /* Committed metadata. */
    int64_t index;
    char cluster_id[64];
    struct image_tier states[WORKLOAD_PARTITIONS_MAX];
    int32_t since_epochs[WORKLOAD_PARTITIONS_MAX]; /* of the history, when it was last told what the store has */
    int64_t told_ends[WORKLOAD_PARTITIONS_MAX];    /* ... and up to where */
};

/* checker_tiers.c */
void tiers_watch_store(struct cluster *cluster);
/* The store loses an object that the cluster can make again: the committed manifest, or a segment of a topic that stays whole on the
 * brokers. */
void tiers_lose_object(struct cluster *cluster);
/* After an event of that node. `newest`: the newest image of any node that runs. */
void tiers_look(struct cluster *cluster, const struct checker_view *view, const struct image *newest);
/* Waits until the store is tidy, and checks it. Drives the simulation. */
void tiers_finish(struct cluster *cluster);
/* Each record of the committed segments, markers too. */
void tiers_read_store(struct cluster *cluster, uint32_t partition, workload_record_fn *each, void *context);

#endif
