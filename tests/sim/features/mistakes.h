/* Faults beyond the promise of one lost disk: the cluster is stopped or loses power, and a broker comes back with fewer records than it
 * had. Acknowledged records may be gone then, but never by Skiff's doing.
 *
 *   K-KEPT  An acknowledged record of which some disk still had a copy after each fault is in the log in the end, or is set aside.
 *   K-LOG   It is in the log if all replicas were in sync and knew the high watermark, and nobody wrote until they were back.
 *
 * A journal counts as a copy of the records that no segment had before the fault. */
#ifndef SKIFF_TESTS_SIM_FEATURES_MISTAKES_H
#define SKIFF_TESTS_SIM_FEATURES_MISTAKES_H

#include "tests/sim/workloads/workload.h"

#define MISTAKE_RECORDS_MAX 512 /* of one producer in one partition */
#define MISTAKE_SCRUB_MS    3000
#define METADATA_DIRECTORY  "/data/controller"

struct cluster;
struct cluster_node;
struct image;
struct node_ids;
struct raft_node_config;
struct raft_recovery;

enum mistake {
    MISTAKE_REMOVED_FILES, /* any of the files in a broker's log directories */
    MISTAKE_OLD_COPY,      /* its log directories are put back as they were some seconds ago */
    MISTAKE_OS_POWER,      /* with log.flush.policy=os, processes are killed and hosts lose power in any mix */
    MISTAKE_ROLLBACK,      /* several nodes return from old copies, of their volumes or only of their metadata */
    MISTAKE_COUNT
};

struct mistake_counts {
    uint64_t made[MISTAKE_COUNT];
    uint64_t operator_elections, replaced_disks;
    uint64_t recovered_originals, recovered_old_copies; /* after rollbacks: whose metadata was kept */
    uint64_t lost;                                      /* acknowledged records of which a fault took the last copy */
    uint64_t saved;                                     /* those that are only in a directory that was set aside */
};

/* Flags for each record that a producer can make. */
struct record_flags {
    uint8_t of[WORKLOAD_PARTITIONS_MAX][WORKLOAD_CLIENTS_MAX][MISTAKE_RECORDS_MAX];
};

struct cluster_rollback {
    uint32_t copied;                     /* the nodes, as bits */
    int64_t applied[WORKLOAD_NODES_MAX]; /* each node's last entry before the mistake */
    int64_t witnessed;                   /* the highest of them that has outlasted it for sure */
    bool has_begun;
    bool has_forked;               /* up to `witnessed` */
    struct cluster_node *recovers; /* at its next start */
    struct cluster_node *source;   /* for --from, or NULL */
};

struct cluster_mistakes {
    struct prng prng;
    bool is_calm; /* the conditions of K-LOG hold, and there are no other faults */
    struct mistake_counts counts;
    uint64_t acked_count;
    struct cluster_rollback rollback;
    struct record_flags fates, before, after;
};

/* ---- mistakes_rollback.c, in the order of the calls ---- */

void rollback_keep_copies(struct cluster *cluster);
void rollback_note_witnesses(struct cluster *cluster);
/* Puts the copies back. Some nodes may still be held down afterwards. */
void rollback_begin(struct cluster *cluster);
/* From then on, in place of the checker. */
void rollback_look(struct cluster *cluster, const struct image *image);
/* Waits for the cluster to halt or to go on, and does what a halted one asks for. */
void rollback_attend(struct cluster *cluster);
void rollback_recover_if_due(const struct cluster_node *node, struct raft_node_config *raft);
/* What `skiff recover` writes, also for a lost majority. */
enum err recover_write_generation(struct raft_recovery *recovery, const struct raft_recovery *source, struct node_ids lost);
/* When the cluster is whole. */
void rollback_end(struct cluster *cluster);

/* ---- checker_copies.c ---- */

void copies_on_acked(void *cluster, uint64_t value);
/* These two stand around a fault, and excuse the records whose last copy it takes. */
void copies_before_fault(struct cluster *cluster);
void copies_after_fault(struct cluster *cluster);
/* Checks K-LOG or K-KEPT, and counts. */
void copies_check(struct cluster *cluster, bool must_be_in_log);

#endif
