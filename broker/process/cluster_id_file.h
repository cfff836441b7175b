/* cluster.id.file: a note outside the data of the cluster that this node belongs to. A volume that is not mounted looks like the empty
 * directory of a new node, and only this note tells the two apart. */
#ifndef SKIFF_BROKER_PROCESS_CLUSTER_ID_FILE_H
#define SKIFF_BROKER_PROCESS_CLUSTER_ID_FILE_H

#include "common/config/config.h"
#include "common/env.h"
#include "common/uuid.h"

#define CLUSTER_ID_REASON_MAX 1024

/* Gives zero if the node has had no cluster, or the setting is empty. False: the file cannot be used, and stderr says why. */
NODISCARD bool cluster_id_file_read(const struct config *config, struct uuid *id);
/* Waits for the disk. A failure is only logged, because the node's data is sound without the note. */
void cluster_id_file_write(struct env *env, const struct config *config, struct uuid id);
/* Why the node does not go on with the metadata that is in `directory`, or that it would found there. */
void cluster_id_file_explain(const struct config *config, struct uuid noted, const char *directory,
                             char reason[static CLUSTER_ID_REASON_MAX]);

#endif
