/* `skiff backup` saves the clients' topics while they write. `skiff restore` brings one of them back under another name, and a second
 * backup shows what that copy holds. Failed and killed commands are repeated as docs/operate/backup.md says.
 *
 *   A-WHOLE     a finished backup has each record that was acknowledged before it began, unless that was deleted or compacted, and
 *               nothing else than committed records at their offsets; no other backup passes --verify
 *   A-OFFSETS   it has the offsets that were committed before it began, and the records that were written before those
 *   A-RESTORED  a finished restore has the same records at the same offsets, and the same committed offsets */
#ifndef SKIFF_TESTS_SIM_FEATURES_OPERATOR_BACKUPS_H
#define SKIFF_TESTS_SIM_FEATURES_OPERATOR_BACKUPS_H

#include "broker/cli/backup/archive.h"
#include "tests/sim/cluster/cluster.h"

struct saved_partition {
    int64_t owed_end;   /* when the backup began */
    int64_t start, end; /* in the backup */
    uint64_t *values;   /* by offset: record_identity(), or 1 for the record of a transaction; 0: none. NULL: it was not saved */
};

struct backups {
    char folder[128];
    int64_t began_us;
    struct saved_partition partitions[WORKLOAD_PARTITIONS_MAX];
    uint64_t saved_records, saved_offsets, restores, failed_backups, failed_restores;
};
static inline struct backups *backups_of(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_BACKUP); }

/* backups_check.c */
void backups_note_beginning(struct cluster *cluster);
void backups_check_archive(struct cluster *cluster, struct job *job, const Skiff__Backup *manifest);
/* When the history knows every record and the outcome of every transaction. */
void backups_check_gaps(struct cluster *cluster);
/* Checksums of what a restore must keep. */
struct topic_digest {
    uint32_t records, offsets;
};
struct topic_digest backups_digest(struct cluster *cluster, struct job *job, const Skiff__BackupTopic *topic);

#endif
