/* What Raft keeps on disk: one directory with
 *
 *     quorum-state                      who this is (node id, directory id) and Raft's hard state: two slots, written in turn
 *     INDEX-GENERATION.log              segments of the log: append-only; truncation and restart begin a new generation
 *     INDEX-TERM.snapshot               the state machine up to INDEX; one, after a moment with two
 *     own|leader.snapshot.tmp           a snapshot that is being written
 *
 * raft_store_log.h has the layout of the log, and why recovery can tell a torn tail from damage.
 *
 * raft_store_write() queues writes, and raft_store_flush() makes them durable together. One commit is under way at a time; writes that are
 * queued meanwhile go with the next. Completions come in the order of the write numbers. Any error but a full volume is final: the store
 * calls `failed` once, and nothing after that.
 *
 * On a full volume the log goes on in space that was reserved for it. When that is used up, too, the store calls `full`, keeps what is
 * queued, and tries again by itself, at growing intervals. Nothing becomes durable meanwhile, and snapshots wait.
 *
 * One owner thread. */
#ifndef SKIFF_CONTROLLER_QUORUM_RAFT_STORE_H
#define SKIFF_CONTROLLER_QUORUM_RAFT_STORE_H

#include "common/env.h"
#include "controller/raft/raft.h"

struct raft_store;

struct raft_store_callbacks {
    void *user;
    void (*durable)(void *user, uint64_t write, int64_t now_us);
    void (*snapshot_taken)(void *user, int64_t index, int64_t size, int64_t now_us);
    void (*snapshot_installed)(void *user, int64_t index, int64_t now_us);
    /* There was no space for the leader's snapshot, so it must be sent again. */
    void (*snapshot_refused)(void *user, int64_t index, int64_t now_us);
    /* `is_full`: no write becomes durable from now on. Otherwise writes become durable again. */
    void (*full)(void *user, bool is_full, int64_t now_us);
    void (*failed)(void *user, enum err err, const char *what, int64_t now_us);
};

struct raft_store_identity {
    int32_t node_id;
    struct uuid directory_id;
    struct uuid proposed_cluster_id;
    bool is_new; /* drawn now: it is durable with the first flush, and no other node may learn it before */
};

struct raft_store_recovered {
    struct raft_store_identity identity;
    struct raft_recovered raft; /* raft.entries: free the array with mem_free(); the references go to raft_create() */
    struct buf *snapshot_bytes; /* NULL without a snapshot; one reference */
};

/* Creates the directory if it is missing, and recovers what is there (waits for the disk). Errors are logged with file and place. */
enum err raft_store_open(struct env *env, const char *directory, int32_t node_id, struct uuid proposed_cluster_id,
                         const struct raft_store_callbacks *callbacks, struct raft_store **out, struct raft_store_recovered *recovered);
/* Makes a new identity durable, and waits for that, before another node learns it. A node that stays alone need not wait. */
enum err raft_store_settle(struct raft_store *store);
/* Frees what raft_store_open() found. */
void raft_store_forget(struct raft_store_recovered *recovered);
/* No callback follows. Operations under way finish on their own. */
void raft_store_close(struct raft_store *store);

/* Queues the writes that a step asks for. A snapshot chunk is not among them: see raft_store_chunk(). */
void raft_store_write(struct raft_store *store, const struct raft *raft, const struct raft_actions *actions);
/* Starts a commit of what is queued, unless one is under way. */
void raft_store_flush(struct raft_store *store);
/* Writes the history if it has grown. It may be lost in a power cut, until a later snapshot is durable. */
void raft_store_note_committed(struct raft_store *store, const struct term_history *history);
/* Entries up to `index` are no longer needed. */
void raft_store_compact(struct raft_store *store, int64_t index);
const char *raft_store_directory(const struct raft_store *store);

/* Writes a snapshot of this node's own state; snapshot_taken() follows. False: another one is being written, or the volume is full. Takes
 * its own reference. */
bool raft_store_take_snapshot(struct raft_store *store, const struct raft_snapshot *snapshot, struct buf *bytes);
/* Writes a chunk of the leader's snapshot. After the last one snapshot_installed() or snapshot_refused() follows. */
void raft_store_chunk(struct raft_store *store, const struct raft_snapshot_chunk *chunk);
/* Reads the bytes of the installed or taken snapshot, for loading: waits for the disk. */
enum err raft_store_load_snapshot(struct raft_store *store, struct buf **bytes);

/* A part of the current snapshot, for sending. */
struct raft_store_read {
    /* bytes: one reference for the callee, or NULL with an error. Comes also after the store is closed. */
    void (*done)(struct raft_store_read *read, enum err err, struct buf *bytes, int64_t now_us);
    void (*dropped)(struct raft_store_read *read); /* the env ended first: frees the read */
    /* the store's: */
    struct env_op op;
    struct buf *bytes;
    size_t wanted, got;
};
/* False: that snapshot no longer exists. */
bool raft_store_read_snapshot(struct raft_store *store, struct raft_store_read *read, int64_t index, int64_t offset, int64_t length);

#endif
