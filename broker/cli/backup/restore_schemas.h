/* A record names its schema by an id. In a cluster that has a registry already, that id may be free, or mean another schema. So a restore
 * compares the two registries, and adds the schemas that the cluster lacks under their old ids. It reads and writes SCHEMAS_TOPIC itself,
 * which needs no login at the registry. A function that returns false has set the job's reason. */
#ifndef SKIFF_BROKER_CLI_BACKUP_RESTORE_SCHEMAS_H
#define SKIFF_BROKER_CLI_BACKUP_RESTORE_SCHEMAS_H

#include "broker/cli/backup/manifest.h"

/* Whether the cluster has SCHEMAS_TOPIC. Without it, the saved one is restored like any topic. */
bool restore_schemas_find_topic(struct job *job, bool *is_there);
/* Writes nothing if an id conflicts. */
bool restore_schemas_merge(struct job *job, const Skiff__Backup *backup);

#endif
