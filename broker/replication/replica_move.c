/* AlterReplicaLogDirs: moves of replicas between the log directories of this node. disk_move.c does the work. See replica_manager.h. */
#include "broker/replication/replica_internal.h"

#include <stdio.h>

enum kafka_error replica_manager_move(struct replica_manager *m, struct slice topic_name, int32_t partition, struct slice path)
{
    char name[MOVABLE_NAME_MAX + 1];
    if (snprintf(name, sizeof name, "%.*s-%d", SLICE_ARG(topic_name), partition) > MOVABLE_NAME_MAX) return KAFKA_INVALID_TOPIC_EXCEPTION;
    struct log_dir *dir = disks_find_dir(m->disks, path);
    if (!dir) return KAFKA_LOG_DIR_NOT_FOUND;
    if (!log_dir_is_online(dir)) return KAFKA_KAFKA_STORAGE_ERROR;
    const struct image_topic *topic = image_topic_by_name(m->image, topic_name);
    const struct replica *replica = topic ? replica_find(m, topic->id, partition) : NULL;
    /* Naming the replica's own directory cancels a move. Kafka refuses that in a cordoned one, which is where most moves begin. */
    if (log_dir_is_cordoned(dir) && !(replica && replica->dir == dir)) return KAFKA_INVALID_REPLICA_ASSIGNMENT;
    if (replica) (void)replica_use_log(replica);
    if (replica) return disk_log_move(replica->disk, dir) == ERR_OK ? KAFKA_NONE : KAFKA_KAFKA_STORAGE_ERROR;
    if (partition < 0) return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    log_dir_wish(dir, slice_str(name));
    return topic && partition < topic->partition_count ? KAFKA_REPLICA_NOT_AVAILABLE : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

bool replica_manager_stored(const struct replica_manager *m, struct uuid topic_id, int32_t partition, size_t dir_index,
                            struct replica_stored *stored)
{
    const struct replica *replica = replica_find(m, topic_id, partition);
    const struct log_dir *dir = disks_dir(m->disks, dir_index);
    if (!replica) return false;
    *stored = (struct replica_stored){.bytes = plog_size(replica->log)};
    if (replica->dir == dir) return true;
    struct disk_future future = disk_log_future(replica->disk);
    *stored = (struct replica_stored){.bytes = future.bytes, .offset_lag = future.offset_lag, .is_future = true};
    return future.dir == dir;
}
