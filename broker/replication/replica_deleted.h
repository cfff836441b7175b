/* What a broker does for deleted topics that are kept (controller/metadata/image_deleted.h). One owner thread: the manager's. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_DELETED_H
#define SKIFF_BROKER_REPLICATION_REPLICA_DELETED_H

#include "broker/replication/replica_internal.h"

/* ---- replica_deleted.c: their logs ---- */

/* Whether this node is to keep the log that it has under this topic name, because the topic is deleted or is back under another name. */
bool deleted_log_is_kept(void *manager, struct slice name, struct topic_id_partition target);
/* To be called when deleted topics or the settings of this node have changed, before replicas are created. */
void deleted_logs_apply(struct replica_manager *manager);
/* For struct disk_events. */
int64_t deleted_logs_drop(void *manager, const struct log_dir *dir, int64_t wanted_bytes);
struct deleted_logs *deleted_logs_create(struct replica_manager *manager);
void deleted_logs_destroy(struct deleted_logs *deleted);

/* ---- replica_markers.c: transactions that ended while their partition was deleted ---- */

/* Whether the leader must append such a marker before anything else. */
bool replica_owes_marker(const struct replica *replica);
/* To be called when a replica has become the leader. */
void pending_markers_look(struct pending_markers *markers);
struct pending_markers *pending_markers_create(struct replica_manager *manager);
void pending_markers_destroy(struct pending_markers *markers);

#endif
