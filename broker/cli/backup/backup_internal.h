/* The parts that save.c and restore.c put in order. A function that returns false has set the job's reason. */
#ifndef SKIFF_BROKER_CLI_BACKUP_BACKUP_INTERNAL_H
#define SKIFF_BROKER_CLI_BACKUP_BACKUP_INTERNAL_H

#include "broker/cli/backup/bucket.h"

/* Reads a partition from where the job restores. */
static inline bool source_read(struct job *job, const Skiff__BackupTopic *topic, int32_t partition, archive_take_fn *take, void *context)
{
    return (job->store ? bucket_read : archive_read)(job, topic, partition, take, context);
}

/* committed.c */
/* Adds what every group has committed for the topics of the manifest. `routes` has an item for each topic. */
bool committed_save(struct job *job, Skiff__Backup *backup, struct topic_route *routes);
/* With an offset beyond the end a consumer would be reset, or would skip new records. Groups are usually ahead of a store, which lacks the
 * open segments. They are ahead of a backup after an unclean election. */
void committed_lower_to_ends(struct job *job, const Skiff__BackupTopic *topic);
/* Fails if a group of the topic has members, or has committed an offset for a topic of that name. */
bool committed_check_free(struct job *job, const Skiff__BackupTopic *topic);
/* Goes on after a group that fails, and prints the offsets of that group. */
bool committed_restore(struct job *job, const Skiff__BackupTopic *topic);

/* save_records.c */
/* Notes in the manifest where each partition starts and ends now. */
bool save_ranges(struct job *job, const Skiff__BackupTopic *topic, struct topic_route *route);
bool save_records(struct job *job, const Skiff__BackupTopic *topic, struct topic_route *route);
/* Whether all partitions are known to end still where the manifest says. */
bool save_has_current_ends(struct job *job, const Skiff__BackupTopic *topic, struct topic_route *route);

/* restore_records.c */
/* Fills the empty partitions of a new topic. */
bool restore_records(struct job *job, const Skiff__BackupTopic *topic, struct topic_route *route);

#endif
