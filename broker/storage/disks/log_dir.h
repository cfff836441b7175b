/* Tells which node a log directory belongs to. A log directory has these small files (broker/storage/log/checkpoint.h):
 *
 *   meta.properties                    version, node.id, cluster.id, directory.id (Kafka's) and skiff.broker.epoch: the broker epoch
 *                                      that was synced here before the node asked to be unfenced
 *   replication-offset-checkpoint      high watermarks
 *   recovery-point-offset-checkpoint   the offset below which each log is flushed
 *   log-start-offset-checkpoint
 *   .kafka_cleanshutdown               everything was flushed; removed at the start
 *   reserved-space                     ours: space for a start on a full file system (disk_space.c)
 *   skiff.journal                      ours: the newest small appends of all logs (broker/storage/log/journal.h)
 *   skiff.inventory                    ours: the replicas that live here (disk_inventory.c)
 *   skiff.history                      ours: the metadata that the broker has applied (disk_history.c)
 *   .lock                              locked by the process that uses the directory
 *
 * One owner thread: the env's. */
#ifndef SKIFF_BROKER_STORAGE_DISKS_LOG_DIR_H
#define SKIFF_BROKER_STORAGE_DISKS_LOG_DIR_H

#include "common/env.h"
#include "common/term_history.h"
#include "common/uuid.h"

/* Checks, before anything is started, that the directory belongs to this node. If not, returns an error with its reason. Everything else
 * that may be wrong is found when the directories are opened. */
enum err log_dir_check(struct env *env, const char *path, int32_t node_id, char *reason, size_t reason_size);
/* A node starts without a directory that has such an error, if it has served from another one before. */
bool log_dir_is_disk_error(enum err err);
bool log_dir_has_served(struct env *env, const char *path, int32_t node_id);
/* The cluster that meta.properties names. Zero: there is none yet, or the file cannot be read, which the start will report. */
struct uuid log_dir_cluster_id(struct env *env, const char *path);
/* Replaces *newest if the directory has a history that reaches further. Waits for the disk. */
void log_dir_read_history(struct env *env, const char *path, struct term_history *newest);

#endif
