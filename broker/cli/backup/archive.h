/* The files of a backup, in the directory of the job's options. Main thread.
 *
 *   records/TOPIC/PARTITION    record batches as in a log, but no empty ones
 *   partial-transactions       empty; exists if the backup may have only a part of a transaction
 *   manifest                   everything else, and the size and checksum of each file (manifest.h)
 *
 * The manifest gets its name last, when every other byte and name is durable. So a backup that has a manifest was finished.
 * A function that returns false or NULL has set the job's reason. */
#ifndef SKIFF_BROKER_CLI_BACKUP_ARCHIVE_H
#define SKIFF_BROKER_CLI_BACKUP_ARCHIVE_H

#include "broker/cli/backup/manifest.h"
#include "proto/records/record_batch.h"

#include <stdio.h>

#define ARCHIVE_BATCH_BYTES_MAX ((size_t)100 << 20)

/* Creates the directory, or takes one that is empty. */
bool archive_begin(struct job *job);
bool archive_finish(struct job *job, const Skiff__Backup *backup);

/* The file of one partition while it is written. Keeps the size, checksum and times in `saved` up to date. */
struct archive_file {
    FILE *file;
    char *path;
    Skiff__BackupPartition *saved;
    int64_t records;
};
/* Begins the file anew if it exists. Call archive_file_deinit() also after a failure. */
bool archive_file_init(struct job *job, struct archive_file *out, const Skiff__BackupTopic *topic, int32_t partition);
bool archive_file_add(struct job *job, struct archive_file *out, const struct record_batch *batch);
bool archive_file_sync(struct job *job, struct archive_file *out);
void archive_file_deinit(struct archive_file *out);

Skiff__Backup *archive_read_manifest(struct job *job);
/* Checks the file of a partition against the manifest, and hands each checked batch to `take`, which may be NULL. */
typedef bool archive_take_fn(struct job *job, void *context, const struct record_batch *batch);
bool archive_read(struct job *job, const Skiff__BackupTopic *topic, int32_t partition, archive_take_fn *take, void *context);

#endif
