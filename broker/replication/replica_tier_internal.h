/* Tiered storage of the replicas of a node. broker/storage/tier/DESIGN.md has the design, and why it loses nothing.
 *
 *   replica_tier.c        what every replica knows of the store, and reads from it
 *   replica_tier_seed.c   a replica that begins where the store ends
 *   replica_tier_check.c  a replica finds its records in the store before it drops them
 *   replica_tier_keep.c   the leader: what to copy, and what to delete
 *   replica_tier_job.c    how it does that
 *   replica_tier_resume.c what it does when store and metadata disagree
 *   replica_tier_reap.c   the objects of deleted topics
 *   replica_tier_fence.c  writes and deletions wait until the store is known to be this cluster's (tier_owner_internal.h)
 *
 * partition.log_start is where the log on this node's disk starts. Clients see replica_first_offset(). A replica of a topic that was never
 * tiered has nothing of all this but a null pointer. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_TIER_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_REPLICA_TIER_INTERNAL_H

#include "broker/replication/replica_internal.h"

static inline struct tier_part *tier_part(const struct replica *replica) { return REPLICA_PART(replica, tier); }

/* ---- life ---- */

struct tiers *tiers_create(struct replica_manager *manager);
/* Opens the store, if the options name one. */
enum err tiers_open(struct tiers *tiers, char reason[static REPLICA_REASON_MAX]);
/* To be called when settings of brokers have changed. */
void tiers_configure(struct tiers *tiers);
/* To be called when the metadata has changed. */
void tiers_on_metadata(struct tiers *tiers);
/* Only the first shard tells. */
enum store_access tiers_store_access(const struct tiers *tiers);
int32_t tiers_store_traits(const struct tiers *tiers);
void tiers_measure(const struct tiers *tiers, struct metrics *metrics);
/* For how many seconds errors have followed each other without a long pause; 0: there was none lately. */
int32_t tiers_failing_s(const struct tiers *tiers);
void tiers_stop(struct tiers *tiers);
/* After replica_tier_forget() for all replicas. */
void tiers_destroy(struct tiers *tiers);

/* To be called when the replica's settings, its role or its tier in the image may have changed. */
void replica_tier_update(const struct replica *replica);
void replica_tier_forget(const struct replica *replica);

/* ---- offsets ---- */

int64_t replica_tiered_first_offset(const struct replica *replica);
static inline int64_t replica_first_offset(const struct replica *replica)
{
    return tier_part(replica)->tier ? replica_tiered_first_offset(replica) : replica->partition.log_start;
}
/* Never NULL. */
const struct image_tier *replica_tier_state(const struct replica *replica);
/* The size of the segments that follow the one with this offset, in the store and on the disk together. */
int64_t replica_bytes_after_segment(const struct replica *replica, int64_t offset);
/* Whether some records are in the store, but not on this node's disk. */
static inline bool replica_is_offloaded(const struct replica *replica)
{
    return replica_first_offset(replica) < replica->partition.log_start;
}
/* For DeleteRecords and retention at the leader. True: the start is raised in the metadata, and the log follows then. False: the caller
 * moves the log's start itself. */
bool replica_tier_raise_start(const struct replica *replica, int64_t offset);
/* How far a follower may move its log's start when its leader's is at `leader_start`. What only the store would have goes by the
 * follower's own retention. */
int64_t replica_tier_followed_start(const struct replica *replica, int64_t leader_start);
/* The log start that a follower tells its leader, which lets it join the ISR only if that is not below its own. Records that the leader
 * has only in the store are not deleted, so the follower may keep them. */
int64_t replica_tier_told_start(const struct replica *replica, int64_t leader_start);

/* ---- replica_tier_check.c ---- */

/* The offset below which local records are deleted by the metadata, or were just found in the store. INT64_MAX without tiering. */
int64_t replica_tier_found_end(const struct replica *replica);
enum tier_finding { TIER_FOUND, TIER_LOOKING, TIER_MISSING };
/* Looks for the local records below `end` in the store. Retention runs again when there is news. */
enum tier_finding replica_tier_look_for(const struct replica *replica, int64_t end);

/* ---- reading below partition.log_start. ERR_AGAIN: the replica's fetches and look-ups are woken when it is worth trying again ---- */

/* Whether replica_tier_read() would have to wait. */
bool replica_tier_must_wait(const struct replica *replica, int64_t offset);
/* As tier_read(). ERR_NOT_FOUND: the next record is in the local log. */
enum err replica_tier_read(const struct replica *replica, struct plog_read *read, bool wants_every_batch, struct plog_aborted *aborted);
/* ERR_NOT_FOUND: the local log has the answer, if there is one. */
enum err replica_tier_find_timestamp(const struct replica *replica, int64_t timestamp_ms, struct plog_found_offset *out);
enum err replica_tier_max_timestamp(const struct replica *replica, int64_t *timestamp_ms);
/* These two do not wait: they know only what is in memory. -1, false: unknown. */
int32_t replica_tier_epoch_at(const struct replica *replica, int64_t offset);
bool replica_tier_epoch_end(const struct replica *replica, int32_t epoch, int32_t *found_epoch, int64_t *end_offset);

/* ---- replica_tier_seed.c ---- */

enum tier_restart {
    TIER_RESTART_PLAIN, /* the store has nothing to add: the caller empties the log */
    TIER_RESTART_LATER, /* ask again */
    TIER_RESTART_DONE,  /* the log is empty, and starts at or above the offset */
};
/* For a follower that must empty its log and go on at `offset`, because its leader's starts at `leader_start`. */
enum tier_restart replica_tier_restart(const struct replica *replica, int64_t offset, int64_t leader_start);
/* For a replica that the metadata has made the leader. False: not yet, because its log does not continue what the store has.
 * replica_apply_assignment() is called later. */
bool replica_tier_may_lead(const struct replica *replica, const struct image_partition *now);

#endif
