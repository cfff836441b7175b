/* The manifest of a backup in memory (proto/backup.proto), in the arena of a job. Main thread. */
#ifndef SKIFF_BROKER_CLI_BACKUP_MANIFEST_H
#define SKIFF_BROKER_CLI_BACKUP_MANIFEST_H

#include "broker/cli/backup/job.h"
#include "gen/backup.pb-c.h"
#include "proto/pb.h"

#define MANIFEST_BYTES_MAX ((size_t)256 << 20)

/* A new message: MANIFEST_NEW(job, backup_topic). */
#define MANIFEST_NEW(job, name) manifest_new(job, &skiff__##name##__descriptor)
void *manifest_new(struct job *job, const ProtobufCMessageDescriptor *descriptor);
/* An array for `count` messages. */
void *manifest_list(struct job *job, size_t count);
/* Fails when the job's memory has passed MANIFEST_BYTES_MAX. */
bool manifest_has_room(struct job *job);

/* The file: a line that names the format, the message, and the CRC-32C of both. Returns one reference. */
struct buf *manifest_encode(const Skiff__Backup *backup);
/* NULL: the job has the reason. The names of topics are safe in paths, and all numbers are in their ranges. */
Skiff__Backup *manifest_decode(struct job *job, struct slice bytes);
bool manifest_is_topic_name(const char *name);
bool manifest_is_topic_sound(const Skiff__BackupTopic *topic);
bool manifest_is_group_sound(const Skiff__BackupGroup *group, size_t partition_count);

/* Sorts the topics, and keeps only what the options choose, and the schemas. Fails if a pattern matches no topic of `place`, which the
 * message names. */
bool manifest_choose(struct job *job, Skiff__Backup *backup, const char *place);
/* NULL: the topic is not there. */
Skiff__BackupTopic *manifest_find(const Skiff__Backup *backup, struct slice name);
/* The index of SCHEMAS_TOPIC, or the number of topics if it is not there. */
size_t manifest_find_schemas(const Skiff__Backup *backup);
void manifest_add_group(struct job *job, Skiff__BackupTopic *topic, Skiff__BackupGroup *group);
/* Keeps oldest_ms up to date with the newest timestamp of a batch. */
void manifest_note_time(Skiff__BackupPartition *saved, int64_t max_timestamp);
/* Prints one line with the numbers of the topic, after `verb`. */
void manifest_print_topic(const struct job *job, const char *verb, const Skiff__BackupTopic *topic);

/* Shows on stderr how far the work on topic number `index` is: "saving". Its partitions are gone through in their order. */
void manifest_begin_progress(struct job *job, const char *doing, const Skiff__Backup *backup, size_t index);
/* `offset` is the next one to do. */
void manifest_show_progress(struct job *job, const Skiff__BackupPartition *partition, int64_t offset);
void manifest_count_partition(struct job *job, const Skiff__BackupPartition *partition);
void manifest_end_progress(struct job *job);

#endif
