/* Shared by the files of the metadata store. No other file includes it.
 *
 *   raft_store.c           opening, queueing, committing, and a full volume
 *   raft_store_transfer.c  snapshots: the own ones, the leader's, and parts that are read for a peer
 *   raft_recovery.c        the first snapshot and hard state of a new generation */
#ifndef SKIFF_CONTROLLER_QUORUM_RAFT_STORE_INTERNAL_H
#define SKIFF_CONTROLLER_QUORUM_RAFT_STORE_INTERNAL_H

#include "controller/quorum/raft_store.h"
#include "controller/quorum/raft_store_log.h"
#include "controller/quorum/raft_store_snapshot.h"
#include "controller/quorum/raft_store_state.h"

/* Writes that wait for the next commit, already combined: a truncation only of entries that are in the files, then new entries. */
struct pending {
    uint64_t write; /* the last one in here; 0: nothing is pending */
    bool has_hard_state;
    struct raft_hard_state hard_state;
    int64_t restart_after, truncate_from; /* 0: no */
    struct log_entry *entries;
    size_t count, capacity;
};

/* An operation of the env, which may end after the store is closed. */
struct operation {
    struct env_op op;
    struct raft_store *store; /* NULL: closed meanwhile */
    bool is_under_way;
};

/* A snapshot on its way to the disk. */
struct snapshot_job {
    struct store_snapshot_writer writer;
    struct operation *commit; /* when all is written: makes first the file, then its name durable */
    bool has_told_space;      /* a log line has said that there is no space; false again when a snapshot is written */
    bool has_no_space;        /* for the leader's snapshot: its further chunks are dropped */
    struct env_timer again;   /* then the leader is asked to send it again */
    int64_t again_us;         /* interval of that timer */
};

struct raft_store {
    struct env *env;
    struct raft_store_callbacks callbacks;
    char directory[PATH_BYTES_MAX];
    struct store_state state;
    struct store_log log;
    struct store_snapshot snapshot;

    struct pending pending;
    uint64_t last_write;      /* the last one that was asked for */
    uint64_t write_under_way; /* 0: no commit is under way */
    bool has_state_under_way;
    struct operation *commit;
    int64_t noted_index; /* the end of the history in quorum-state */

    struct snapshot_job own, leaders;

    bool is_full;
    bool has_told_full; /* a log line has said that the volume is full, or that the log lives on its reserve */
    bool is_waiting;    /* for the next attempt */
    struct env_timer retry;
    int64_t retry_us;   /* the interval */
    int64_t reserve_us; /* try to reserve space again not before this */

    bool has_failed;
};

/* There is one operation at a time. */
struct operation *store_operation_create(struct raft_store *store);
void store_operation_begin(struct operation *operation, void (*done)(struct env_op *op, enum err err, int64_t now_us));
/* Call it first in done(). NULL: the store was closed meanwhile. */
struct raft_store *store_operation_end(struct env_op *op);
void store_operation_forget(struct operation *operation);

/* Calls `failed`. No callback follows. */
void raft_store_fail(struct raft_store *store, enum err err, const char *what, int64_t now_us);
/* Free space of the volume; -1: unknown. */
int64_t store_free_bytes(const struct raft_store *store);

void store_transfers_init(struct raft_store *store);
void store_transfers_close(struct raft_store *store);

#endif
