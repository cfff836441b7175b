/* Makes a new quorum from the disk of one stopped node, when a majority of the voters is lost for good (`skiff recover`).
 *
 * The new quorum has this node as its only voter, the next generation, and a log that begins with a snapshot. Index and term of that
 * snapshot are far beyond any that the old generation can reach. So every other node takes it like any snapshot that is ahead of its log,
 * whatever it had committed.
 *
 * The generation is stored first. After a crash before the snapshot is stored, too, the node has no quorum, as before, and the recovery
 * can be repeated. All calls wait for the disk. One owner thread. */
#ifndef SKIFF_CONTROLLER_QUORUM_RAFT_RECOVERY_H
#define SKIFF_CONTROLLER_QUORUM_RAFT_RECOVERY_H

#include "common/config/config.h"
#include "controller/metadata/replay.h"
#include "controller/quorum/raft_addresses.h"
#include "controller/quorum/raft_store.h"

struct raft_recovery {
    struct raft *raft; /* what is on the disk, for reading; it never takes a step */
    struct raft_addresses *addresses;
    struct slice state; /* the owner's part of the snapshot; null without one */
    /* Private. */
    struct raft_store *store;
    struct raft_store_recovered found;
};

/* `config` must stay. Errors are logged. ERR_NOT_FOUND: the directory has no log. After an error there is nothing to close. */
enum err raft_recovery_open(struct raft_recovery *recovery, struct env *env, const struct raft_node_config *config);
struct uuid raft_recovery_directory_id(const struct raft_recovery *recovery);
/* Fills the empty image. Also with entries that may not have been committed: this node cannot know that they were not. */
enum err raft_recovery_replay(const struct raft_recovery *recovery, struct image *image, char why[static REPLAY_ERROR_MAX]);
/* After a rollback it also lies beyond the generations that a witness has seen. */
uint32_t raft_recovery_next_generation(const struct raft_recovery *recovery);
/* Turns the image, which was replayed from `source`, into the first of the next generation of `recovery` (controller/metadata/salvage.h).
 * The two differ only if the node with the best metadata is no controller. */
void raft_recovery_salvage(const struct raft_recovery *recovery, const struct raft_recovery *source, struct image *image,
                           struct node_ids lost, const struct config *file);
/* `state` is the owner's state at the beginning of the new log. ERR_LIMIT: too many generations. */
enum err raft_recovery_commit(struct raft_recovery *recovery, struct slice state);
void raft_recovery_close(struct raft_recovery *recovery);

/* For `skiff adopt`: all nodes begin with the same snapshot. Nodes that were given different ones take each other for strangers. */
struct raft_planting {
    struct raft_member self;
    struct uuid cluster_id;
    struct raft_voters voters;
    struct raft_node_voter addresses[VOTERS_MAX]; /* of the voters; port 0: unknown */
    struct slice state;
};
/* The directory must be empty or missing. After a crash the caller empties it again. */
enum err raft_recovery_plant(struct env *env, const char *directory, const struct raft_planting *planting);

#endif
