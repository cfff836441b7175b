/* What a node with zookeeper.connect looks at before it starts. Both functions wait. If they return true, `found` has a sentence. */
#ifndef SKIFF_BROKER_PROCESS_LEGACY_SURVEY_H
#define SKIFF_BROKER_PROCESS_LEGACY_SURVEY_H

#include "broker/process/zookeeper_connect.h"
#include "common/env.h"
#include "common/uuid.h"

struct legacy_identity {
    const struct config *config;
    const struct listeners *listeners;
    int32_t node_id;
    struct uuid cluster_id; /* zero: none yet */
    bool is_new;            /* it has no metadata */
    bool has_seen_cluster;  /* set by legacy_survey_conflict() */
};

/* Whether one of the addresses has a ZooKeeper, another cluster, or a cluster in which another node runs under this id. */
bool legacy_survey_conflict(const struct zookeeper_connect *connect, struct legacy_identity *self, char found[static CONFIG_LINE_MAX]);
/* Whether a config beside `file` has the same zookeeper.connect, another node id, and the data of a cluster. */
bool legacy_survey_sibling(struct env *env, const char *file, const struct config *config, char found[static CONFIG_LINE_MAX]);

#endif
