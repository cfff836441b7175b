/* Snapshot files.
 *
 *     magic "SKRS" | version u16 | membership bytes u16 | index i64 | term i64 | size i64 | membership | crc u32 of all this |
 *     size bytes | crc u32 of those
 *
 * A snapshot is written under a temporary name and committed. Then it is renamed to INDEX-TERM.snapshot, and the directory is committed.
 * Only then does it exist, and the one before is removed. */
#ifndef SKIFF_CONTROLLER_QUORUM_RAFT_STORE_SNAPSHOT_H
#define SKIFF_CONTROLLER_QUORUM_RAFT_STORE_SNAPSHOT_H

#include "controller/quorum/raft_store.h"

struct store_snapshot {
    struct env *env;
    const char *directory;
    struct raft_snapshot current;
    struct env_file *file; /* NULL: there is none */
    int64_t data_position;
};

/* Finds and checks the newest snapshot; *bytes has one reference, or is NULL without a snapshot. Removes unfinished ones. */
enum err store_snapshot_open(struct store_snapshot *snapshot, struct env *env, const char *directory, struct buf **bytes);
void store_snapshot_close(struct store_snapshot *snapshot);
enum err store_snapshot_load(struct store_snapshot *snapshot, struct buf **bytes);

/* A snapshot that is being written: our own, or the leader's. Both may be under way at once. */
struct store_snapshot_writer {
    struct store_snapshot *snapshot;
    const char *name; /* of the temporary file */
    struct raft_snapshot description;
    struct env_file *file; /* NULL: none */
    int64_t data_position, offset;
    uint32_t crc;
};
/* Starts a snapshot. Gives up any that was begun. */
enum err store_snapshot_begin(struct store_snapshot_writer *writer, const struct raft_snapshot *description);
enum err store_snapshot_append(struct store_snapshot_writer *writer, struct slice bytes);
/* All bytes are there. After this, commit `file`. */
enum err store_snapshot_end(struct store_snapshot_writer *writer);
/* The file is durable. Gives it its name; after this, commit the directory. */
enum err store_snapshot_rename(struct store_snapshot_writer *writer);
/* The name is durable. The newer of the two snapshots becomes the current one, the other is removed. */
void store_snapshot_switch(struct store_snapshot_writer *writer);
void store_snapshot_abandon(struct store_snapshot_writer *writer);
/* The same, and removes the temporary file, whose space others need. */
void store_snapshot_give_up(struct store_snapshot_writer *writer);

#endif
