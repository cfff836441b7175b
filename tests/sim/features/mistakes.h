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

struct cluster;
struct cluster_node;

enum mistake {
    MISTAKE_REMOVED_FILES, /* any of the files in a broker's log directories */
    MISTAKE_OLD_COPY,      /* its log directories are put back as they were some seconds ago */
    MISTAKE_OS_POWER,      /* with log.flush.policy=os, processes are killed and hosts lose power in any mix */
    MISTAKE_COUNT
};

struct mistake_counts {
    uint64_t made[MISTAKE_COUNT];
    uint64_t operator_elections, replaced_disks;
    uint64_t lost;  /* acknowledged records of which a fault took the last copy */
    uint64_t saved; /* those that are only in a directory that was set aside */
};

/* Flags for each record that a producer can make. */
struct record_flags {
    uint8_t of[WORKLOAD_PARTITIONS_MAX][WORKLOAD_CLIENTS_MAX][MISTAKE_RECORDS_MAX];
};

struct cluster_mistakes {
    struct prng prng;
    bool is_calm; /* the conditions of K-LOG hold, and there are no other faults */
    struct mistake_counts counts;
    struct record_flags fates, before, after;
};

/* ---- checker_copies.c ---- */

void copies_on_acked(void *cluster, uint64_t value);
/* These two stand around a fault, and excuse the records whose last copy it takes. */
void copies_before_fault(struct cluster *cluster);
void copies_after_fault(struct cluster *cluster);
/* Checks K-LOG or K-KEPT, and counts. */
void copies_check(struct cluster *cluster, bool must_be_in_log);

#endif
