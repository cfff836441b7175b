/* Prepares a node's directories before anything starts: makes them, checks that they are this node's, and finds out their cluster's id. */
#ifndef SKIFF_BROKER_PROCESS_NODE_DIRS_H
#define SKIFF_BROKER_PROCESS_NODE_DIRS_H

#include "broker/storage/log/checkpoint.h"
#include "common/config/config.h"
#include "common/env.h"
#include "common/limits.h"
#include "common/uuid.h"

/* While one of these folders is there, a directory is partly Kafka's and partly Skiff's (broker/cli/migrate/migration_internal.h). */
#define NODE_DIRS_ADOPTING  "adopting-from-kafka"
#define NODE_DIRS_EXPORTING "exporting-to-kafka"

struct node_dirs {
    char controller[PATH_BYTES_MAX]; /* the directory of the metadata log; locked */
    /* The id that `kafka-storage.sh format` wrote into directories that no node has used since: founds the cluster with it. Zero: none. */
    struct uuid given_cluster_id;
    char given_cluster_name[64];
    /* The directory.id in the meta.properties beside `controller`, by which `kafka-metadata-quorum add-controller` names this node. Zero:
     * the broker has yet to write that file. */
    struct uuid formatted_id;
};

/* False: one of them cannot be used, and stderr says why. */
NODISCARD bool node_dirs_prepare(struct node_dirs *dirs, struct env *env, const struct config *config);
/* The same checks, but nothing is made or locked. */
NODISCARD bool node_dirs_check(struct node_dirs *dirs, struct env *env, const struct config *config);
/* False: the directory has no meta.properties that can be read. */
NODISCARD bool node_dirs_read_meta(struct env *env, const char *path, struct log_dir_meta *meta);

#endif
