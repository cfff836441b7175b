/* The cluster's metadata as of one index of the metadata log. The controller decides from it, and the broker answers from it.
 *
 * Only replay.h, snapshot.h and salvage.h change an image; all other code reads it. The controller and the broker of a process each own an
 * image on their own thread, without a lock. Both apply the same batches in the same order, so two images at the same index are equal
 * (image_hash()).
 *
 * Lookups are O(1). Replay and snapshots keep the order in which one iterates, so a run can be repeated bit for bit.
 * Pointers into an image are valid until the next replay or snapshot load. Removed topics stay valid in the delta until it is cleared.
 *
 * Memory: a partition with up to three replicas takes 48 bytes and no allocation of its own. */
#ifndef SKIFF_CONTROLLER_METADATA_IMAGE_H
#define SKIFF_CONTROLLER_METADATA_IMAGE_H

#include "common/map.h"
#include "common/uuid.h"
#include "controller/metadata/acl.h"
#include "proto/partition_ids.h"

#define SCHEMAS_TOPIC     "_schemas"         /* of the schema registry */
#define DEAD_LETTER_TOPIC "dlq.share-groups" /* for the share groups that have none of their own */

#define NO_LEADER    (-1)
#define NO_BROKER    (-1)
#define INLINE_NODES 6 /* replicas + ISR + ELR of three replicas */

/* Broker ids, in an order that means something (replicas: the first is the preferred leader). Borrowed. */
struct node_ids {
    const int32_t *ids;
    uint32_t count;
};
bool node_ids_contain(struct node_ids nodes, int32_t id);
bool node_ids_equal(struct node_ids a, struct node_ids b);

struct image_partition {
    int32_t leader; /* NO_LEADER */
    int32_t leader_epoch;
    int32_t partition_epoch;   /* +1 with every change */
    int32_t last_known_leader; /* while there is no leader: the one before; otherwise NO_BROKER */
    int32_t unclean_epoch;     /* leader epoch of the last unclean election; 0: none */
    int32_t elr_epoch;         /* the same for the last election from the ELR */
    uint32_t touched;          /* serial of the last delta (delta.h) with a row for this partition */
    uint8_t replica_count, isr_count, elr_count;
    bool recovering : 1;      /* the leader was elected uncleanly, and has not confirmed that yet */
    unsigned leader_acks : 2; /* enum leader_acks. These are bits, because a further byte would cost each partition eight */
    unsigned flush_rule : 2;  /* enum flush_rule */
    bool has_crashed_elr : 1; /* rule E11 in controller/control/partition_edit.h */
    union {
        int32_t near[INLINE_NODES];
        int32_t *far; /* more than three replicas; room for 2 * replica_count ids: ISR and ELR are disjoint subsets of the replicas */
    } nodes;
};
static inline const int32_t *image_partition_nodes(const struct image_partition *p)
{
    return p->replica_count > INLINE_NODES / 2 ? p->nodes.far : p->nodes.near;
}
static inline struct node_ids image_replicas(const struct image_partition *p)
{
    return (struct node_ids){image_partition_nodes(p), p->replica_count};
}
static inline struct node_ids image_isr(const struct image_partition *p)
{
    return (struct node_ids){image_partition_nodes(p) + p->replica_count, p->isr_count};
}
/* Eligible leader replicas (KIP-966): they are not in the ISR, but certainly hold every committed record. */
static inline struct node_ids image_elr(const struct image_partition *p)
{
    return (struct node_ids){image_partition_nodes(p) + p->replica_count + p->isr_count, p->elr_count};
}

/* A reassignment under way. Meanwhile the partition's replicas are the target, followed by those that are to be removed. `Adding` are the
 * replicas that the partition did not have when the reassignment began. Rule E6 of partition_edit.h says when it ends. */
struct image_reassignment {
    struct image_partition_key {
        struct uuid topic_id;
        int32_t partition;
    } key;
    uint32_t adding_count, removing_count;
    int32_t ids[]; /* adding, then removing */
};
static inline struct node_ids image_adding(const struct image_reassignment *r)
{
    return (struct node_ids){r ? r->ids : NULL, r ? r->adding_count : 0};
}
static inline struct node_ids image_removing(const struct image_reassignment *r)
{
    return (struct node_ids){r ? r->ids + r->adding_count : NULL, r ? r->removing_count : 0};
}

/* What the object store has of a partition (broker/storage/tier/DESIGN.md). */
struct image_tier {
    struct image_partition_key key;
    bool is_on;
    int64_t start;      /* the partition's first offset */
    int64_t end;        /* the store has the records from `start` up to here */
    int32_t last_epoch; /* of the record before `end`; -1: unknown */
    /* The name of the manifest. Token 0: there is none. */
    int64_t sequence;
    int32_t manifest_epoch;
    uint64_t manifest_token;
};

/* What the owner object of the object store should say (broker/replication/tier_owner_internal.h). Zeros: no store was claimed yet. */
struct image_store_owner {
    int64_t sequence;  /* counts the changes */
    uint64_t owner_id; /* random; unlike the cluster id, nobody can paste it */
    /* The last ones that were read back from the store. Generation 0: none. */
    int64_t generation;
    uint64_t token;
    /* Those that a broker is about to write. Generation 0: none. */
    int64_t next_generation;
    uint64_t next_token;
    bool is_recovered; /* by `skiff recover`: the store may have a later generation of this cluster */
};

/* Settings of one resource that differ from the defaults, in order of their first setting. */
struct image_config {
    char *name, *value; /* in one allocation */
};
struct image_configs {
    struct image_config *items;
    uint32_t count, capacity;
};
/* NULL when not set. */
const char *image_configs_get(const struct image_configs *configs, const char *name);

struct image_topic {
    struct uuid id;
    char *name;
    uint32_t name_size;
    uint32_t configured; /* serial of the last delta that lists this topic in topics_configured */
    int32_t partition_count;
    int32_t partition_capacity;
    struct image_partition *partitions; /* [partition_count] */
    struct image_configs configs;
    struct topic_losses *losses; /* image_losses.h; NULL: none */
};

struct image_listener {
    char *name, *host;
    uint16_t port;
    int16_t security_protocol; /* Kafka's number */
};
struct image_feature {
    char *name;
    uint32_t level_min, level_max;
};
struct image_broker {
    int32_t id;
    bool fenced;
    bool in_controlled_shutdown;
    bool is_flushing;                 /* this incarnation runs log.flush.policy=fsync */
    int64_t epoch;                    /* of this registration */
    int64_t unfenced_epoch;           /* the last epoch in which it was unfenced; -1: never */
    int64_t registered_index;         /* of the batch that registered it */
    struct uuid incarnation;          /* id of the process that registered: each start of the broker has a new one */
    char *rack;                       /* "" : none */
    struct image_listener *listeners; /* the first one is for brokers */
    uint32_t listener_count;
    uint32_t directory_count;
    struct uuid *directories;
    struct image_feature *features; /* the ranges it supports */
    uint32_t feature_count;
};
/* Clients see the broker as alive: it may lead, be in an ISR, and get new replicas. */
static inline bool image_broker_is_active(const struct image_broker *broker)
{
    return broker && !broker->fenced && !broker->in_controlled_shutdown;
}
/* NULL when the broker has no listener of that name. */
const struct image_listener *image_broker_listener(const struct image_broker *broker, struct slice name);

/* Dynamic configs of one broker, or of all of them (id NO_BROKER: the cluster-wide default). */
struct image_broker_configs {
    int32_t id;
    struct image_configs configs;
};

/* Configs of a group, or of a subscription to client metrics. The metadata knows nothing else of either. */
enum named_kind { NAMED_GROUP, NAMED_CLIENT_METRICS, NAMED_KINDS };
struct image_named_configs {
    char *name;
    struct image_configs configs; /* never empty */
};

/* What a quota is set for: a user, a client id, both, or an address. */
enum quota_entity_type { QUOTA_USER, QUOTA_CLIENT_ID, QUOTA_IP, QUOTA_ENTITY_TYPES };
struct quota_entity {
    bool has[QUOTA_ENTITY_TYPES];
    char *names[QUOTA_ENTITY_TYPES]; /* NULL where has[] is true: the default for all users, client ids or addresses */
};
struct image_quota_value {
    char *key;
    double value;
};
struct image_quota {
    char *key; /* in image.quotas; bytes, not text */
    uint32_t key_size, count;
    struct quota_entity entity;
    struct image_quota_value *values; /* in order of their first setting */
};

struct image {
    int64_t index;                 /* of the last applied batch; 0: none */
    int32_t controller_id;         /* the active controller as the image's owner knows it; not replicated */
    char *cluster_id;              /* "" until the first batch */
    struct map topics;             /* name -> struct image_topic, in order of creation */
    struct map topics_by_id;       /* id -> the same */
    struct map brokers;            /* id -> struct image_broker */
    struct map broker_configs;     /* id -> struct image_broker_configs */
    struct map named[NAMED_KINDS]; /* name -> struct image_named_configs */
    struct map reassignments;      /* key -> struct image_reassignment */
    struct map tiers;              /* key -> struct image_tier */
    struct map leftovers;          /* id -> struct uuid: deleted topics that the object store may still have */
    struct map deleted;            /* id -> struct image_deleted_topic (image_deleted.h), in order of deletion */
    struct map deleted_names;      /* name -> the last one of these that had it */
    struct map markers;            /* key -> struct image_marker (image_deleted.h) */
    struct map quotas;             /* entity -> struct image_quota */
    struct map scram_users[2];     /* for each mechanism: name -> Skiff__ScramRecord */
    struct map tokens;             /* id -> Skiff__TokenRecord */
    struct acl_set acls;
    struct image_store_owner store_owner;
    struct image_feature *features; /* finalized: level_min == level_max */
    uint32_t feature_count;
    int64_t last_broker_epoch; /* greatest ever given */
    int64_t next_producer_id;
    int64_t partition_count; /* over all topics */
    uint32_t delta_serial;   /* numbers deltas, for image_partition.touched */
};

/* `seed` is for the hash tables only. It influences neither the order of iteration nor image_hash(). */
void image_init(struct image *image, uint64_t seed);
/* Seed for other hash tables whose keys clients choose. */
static inline uint64_t image_seed(const struct image *image) { return image->topics.seed; }
void image_deinit(struct image *image);

struct image_topic *image_topic_by_name(const struct image *image, struct slice name);
struct image_topic *image_topic_by_id(const struct image *image, struct uuid id);
/* NULL when there is no such topic or partition. */
const struct image_partition *image_partition_get(const struct image *image, struct uuid topic_id, int32_t partition);
/* NULL: no reassignment is under way. */
const struct image_reassignment *image_reassignment_get(const struct image *image, struct uuid topic_id, int32_t partition);
/* Never NULL: all zeros for a partition that was never tiered. */
const struct image_tier *image_tier_get(const struct image *image, struct uuid topic_id, int32_t partition);
struct image_broker *image_broker_get(const struct image *image, int32_t id);
bool image_is_active(const struct image *image, int32_t broker_id);
/* Iterate: `for (uint32_t at = 0; (topic = image_next_topic(image, &at));)`. */
struct image_topic *image_next_topic(const struct image *image, uint32_t *at);
struct image_broker *image_next_broker(const struct image *image, uint32_t *at);
/* Dynamic configs of one broker; NO_BROKER: of all brokers. Never NULL. */
const struct image_configs *image_broker_configs(const struct image *image, int32_t id);
/* Never NULL. */
const struct image_configs *image_named_configs(const struct image *image, enum named_kind kind, struct slice name);
/* NULL: the user has no credential for this mechanism, which is 1 or 2. */
const struct Skiff__ScramRecord *image_scram_user(const struct image *image, int mechanism, struct slice name);
/* NULL: the entity has no quota. */
const struct image_quota *image_quota_get(const struct image *image, const struct quota_entity *entity);
/* The dynamic value that holds for the topic: its own, otherwise the one set for all brokers under `broker_name` (may be NULL). NULL if
 * neither is set: then the static configuration decides. */
const char *image_topic_config(const struct image *image, const struct image_topic *topic, const char *name, const char *broker_name);
/* The finalized level; 0: not finalized. */
uint32_t image_feature_level(const struct image *image, const char *name);
/* min.insync.replicas of the topic, at most the number of the partition's replicas. It depends on the image alone, so that every
 * controller decides alike. */
int32_t image_min_isr(const struct image *image, const struct image_topic *topic, const struct image_partition *partition);
/* min.insync.replicas of the topic, even if a partition has fewer replicas. */
int32_t image_min_isr_configured(const struct image *image, const struct image_topic *topic);
/* The same if neither the topic nor the cluster has the setting. */
int32_t image_min_isr_unset(const struct image_topic *topic);
/* Hash of the whole replicated state: equal images have equal hashes. O(size). */
uint64_t image_hash(const struct image *image);
/* Asserts the invariant P-ISR (tests/INVARIANTS.md) and that the whole image is consistent. O(size). */
void image_check(const struct image *image);

#endif
