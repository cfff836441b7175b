/* The keys of the catalog's objects (proto/catalog.proto). Unlike those of tier_key.h, these objects are replaced. Pure.
 *
 *   CLUSTER/topics/TOPIC-ID/topic
 *   CLUSTER/topics/TOPIC-ID/alive    empty: the sign of life (broker/server/catalog.h)
 *   CLUSTER/offsets/N */
#ifndef SKIFF_BROKER_STORAGE_TIER_CATALOG_KEY_H
#define SKIFF_BROKER_STORAGE_TIER_CATALOG_KEY_H

#include "broker/storage/tier/tier_key.h"

#include <stdio.h>

#define CATALOG_CLUSTER_ID_MAX 40
#define CATALOG_SIGN_OF_LIFE   "alive"

static inline void catalog_topic_key(const char *cluster_id, struct uuid topic_id, char key[static STORE_KEY_MAX])
{
    tier_topic_prefix(cluster_id, topic_id, key);
    memcpy(key + strlen(key), "topic", sizeof "topic");
}

static inline void catalog_sign_key(const char *cluster_id, struct uuid topic_id, char key[static STORE_KEY_MAX])
{
    tier_topic_prefix(cluster_id, topic_id, key);
    memcpy(key + strlen(key), CATALOG_SIGN_OF_LIFE, sizeof CATALOG_SIGN_OF_LIFE);
}

static inline void catalog_offsets_key(const char *cluster_id, int32_t partition, char key[static STORE_KEY_MAX])
{
    (void)snprintf(key, STORE_KEY_MAX, "%s/offsets/%d", tier_cluster_folder(cluster_id).name, partition);
}

#endif
