/* How the log directories of a node are divided among its shards, and how that changes (docs/operate/production.md, D-SHARDS).
 *
 * The first shard uses an entry of log.dirs itself, and shard N the folder shardN in it. Each of these is a whole log directory (log_dir.h)
 * with an id of its own, and holds the logs of its share. Their meta.properties have the number of shards, if it is more than one.
 *
 * The number changes at a start, in each entry of log.dirs by itself. All of its folders must have been stopped cleanly.
 *
 *   1. meta.properties gets skiff.resharding, with which no shard opens the directory.
 *   2. *Fold*: checkpoints, inventories and logs of all folders go to the entry itself, and the folders are removed.
 *   3. *Split*: the new folders are made, and get their part of these.
 *   4. meta.properties gets the new number in place of skiff.resharding.
 *
 * A start that finds skiff.resharding begins again with step 2, which loses nothing wherever the last one ended. No record is copied.
 *
 * This is the only place that renames a log from one directory to another, which ext4, XFS, Btrfs and ZFS do in one step even if the power
 * fails. Should a file system lose the log, the inventory tells, and the replica gives up its claim.
 *
 * For start-up only: all of this waits for the disk. */
#ifndef SKIFF_BROKER_STORAGE_DISKS_SHARD_LAYOUT_H
#define SKIFF_BROKER_STORAGE_DISKS_SHARD_LAYOUT_H

#include "common/env.h"
#include "common/limits.h"
#include "common/uuid.h"

struct shard_layout {
    uint32_t count;
    uint64_t locked_dirs; /* a bit for each entry of log.dirs that is locked already */
};

/* The number of shards that the directories have; the newest decides. 0: all are new. Changes nothing. */
uint32_t shard_layout_find_count(struct env *env, const char *const *log_dirs, size_t dir_count, int32_t node_id);
/* Brings the directories to `wanted` shards if that is safe. Otherwise logs why not, and returns the number that they have. A directory
 * that cannot be brought to the number is left to its opening, which refuses it. */
struct shard_layout shard_layout_settle(struct env *env, const char *const *log_dirs, size_t dir_count, int32_t node_id, uint32_t wanted);

/* Each shard of a node has a replica manager, with a share of the partitions and its own folders for their logs. */
struct replica_share {
    uint32_t index, count;
};
/* The shard that has the partition, if there are `count` shards. Where logs lie depends on this function, so it must never change. */
uint32_t replica_share_of(struct uuid topic_id, int32_t partition, uint32_t count);
static inline bool replica_share_has(struct replica_share share, struct uuid topic_id, int32_t partition)
{
    return share.count == 1 || replica_share_of(topic_id, partition, share.count) == share.index;
}

#endif
