/* The object store of tiered storage as the source of a restore: a *bucket*, also if it is a directory. It is presented as the manifest of
 * a backup, and batches to go with that, as archive.h does for a backup's files. Main thread.
 *
 * A function that returns false or NULL has set the job's reason. */
#ifndef SKIFF_BROKER_CLI_BACKUP_BUCKET_H
#define SKIFF_BROKER_CLI_BACKUP_BUCKET_H

#include "broker/cli/backup/archive.h"
#include "broker/cli/backup/store_reader.h"
#include "broker/storage/tier/tier_manifest.h"

#define CHUNK_BYTES_MAX (2 * (int64_t)ARCHIVE_BATCH_BYTES_MAX)

struct bucket_partition {
    struct tier_name newest; /* of the manifests that the store had; token 0: it had none */
    struct slice manifest;   /* the encoded one that counts; empty: none */
    bool was_copied;         /* the topic's description says that it had a manifest */
};
/* Each topic in the manifest of a bucket is one of these. */
struct bucket_topic {
    Skiff__BackupTopic saved;
    const char *cluster_id;
    struct uuid id;
    int64_t metadata_index;
    struct bucket_partition *partitions; /* as many as saved.partitions */
};
static inline const struct bucket_topic *bucket_topic_of(const Skiff__BackupTopic *saved) { return (const struct bucket_topic *)saved; }

/* bucket_catalog.c */
/* Opens job->store, and reads the topics that the options choose, with their offsets. began_ms is when their newest segment was stored. */
Skiff__Backup *bucket_read_catalog(struct job *job);
/* Fails if a partition has got another manifest since then. */
bool bucket_check_unchanged(struct job *job, const Skiff__Backup *backup);

/* bucket_rebuild.c */
/* An encoded manifest of the segments among `objects`, which starts no lower than `least_start`. Returns one reference. */
struct buf *bucket_rebuild_manifest(struct job *job, const struct bucket_topic *topic, int32_t partition, struct tier_objects *objects,
                                    int64_t least_start);

/* bucket_records.c */
/* Hands the batches with the committed records of a partition to `take`, which may be NULL. Completes the partition's numbers in the
 * manifest, which only its records can tell. */
bool bucket_read(struct job *job, const Skiff__BackupTopic *topic, int32_t partition, archive_take_fn *take, void *context);

#endif
