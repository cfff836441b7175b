/* The keys of the objects in the store. Pure.
 *
 *   CLUSTER/topics/TOPIC-ID/PARTITION/NUMBER-EPOCH-TOKEN.manifest, .log, .index, .snapshot
 *
 * No such key is used twice. So an object never changes, and a write that arrives late harms nothing. */
#ifndef SKIFF_BROKER_STORAGE_TIER_TIER_KEY_H
#define SKIFF_BROKER_STORAGE_TIER_TIER_KEY_H

#include "common/store.h"
#include "common/uuid.h"

enum tier_kind { TIER_MANIFEST, TIER_LOG, TIER_INDEX, TIER_SNAPSHOT, TIER_KINDS };

struct tier_name {
    int64_t number; /* a segment's first offset, or a manifest's sequence */
    int32_t epoch;  /* of the leader that wrote it */
    uint64_t token; /* random; never 0 */
};
struct tier_object {
    struct tier_name name;
    enum tier_kind kind;
};

/* One partition of one cluster. */
struct tier_place {
    const char *cluster_id; /* borrowed */
    struct uuid topic_id;
    int32_t partition;
};

struct tier_folder {
    char name[41];
};
/* The first 40 characters of the cluster's id, or a hash of it if no key can begin with them. */
struct tier_folder tier_cluster_folder(const char *cluster_id);

/* CLUSTER/owner. Unlike the others, this object is replaced. */
void tier_owner_key(const char *cluster_id, char key[static STORE_KEY_MAX]);
/* CLUSTER/probe, which is written with a wrong checksum and never read. */
void tier_probe_key(const char *cluster_id, char key[static STORE_KEY_MAX]);
/* CLUSTER/topics/ */
void tier_topics_prefix(const char *cluster_id, char key[static STORE_KEY_MAX]);
/* Both end with '/'. */
void tier_topic_prefix(const char *cluster_id, struct uuid topic_id, char key[static STORE_KEY_MAX]);
void tier_partition_prefix(struct tier_place place, char key[static STORE_KEY_MAX]);
void tier_object_key(struct tier_place place, struct tier_object object, char key[static STORE_KEY_MAX]);
/* Looks only at what follows the last '/'. False: tier_object_key() has not made that. */
NODISCARD bool tier_parse_key(struct slice key, struct tier_object *object);

#endif
