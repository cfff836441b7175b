/* The number of shards of a broker whose config has no num.shards. broker/server/DESIGN.md has the reasons. */
#ifndef SKIFF_BROKER_PROCESS_DEFAULT_SHARDS_H
#define SKIFF_BROKER_PROCESS_DEFAULT_SHARDS_H

#include "common/config/config.h"
#include "common/env.h"

struct node_resources {
    int64_t cores;
    int64_t memory_bytes, disk_bytes; /* the limit, and the size of the smallest file system; 0: unknown */
    size_t dir_count;
};
/* For a node whose log directories are new. */
uint32_t default_shards_for(struct node_resources resources);

/* The cores that the affinity and the control group allow, or $SKIFF_CORES. 0: that variable is wrong, and stderr says why. */
int64_t usable_cores(void);
/* Puts the number into the config unless it has one. Call it when the directories exist, and before another thread reads the number. */
void default_shards_apply(struct config *config, struct env *env, int64_t cores);

#endif
