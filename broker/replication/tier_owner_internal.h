/* O-OWNER. Only one cluster writes and deletes in an object store. broker/storage/tier/DESIGN.md says why this holds.
 *
 * Owner object: CLUSTER/owner in the store. It has an owner id, a generation and a random token. The metadata has what it should say.
 *
 * Period: the time after which the owner raises the generation.
 *
 *   replica_tier_fence.c  holds every PUT and DELETE back until the owner object has been read
 *   replica_tier_owner.c  reads and writes that object, and proposes changes to the controller
 *   replica_tier_claim.c  decides what follows from a read. Pure
 *
 * Each shard has all of this. The first one also reads once in a period, and tells the operator. */
#ifndef SKIFF_BROKER_REPLICATION_TIER_OWNER_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_TIER_OWNER_INTERNAL_H

#include "common/list.h"
#include "common/store.h"
#include "controller/metadata/image.h"
#include "proto/store_access.h"

/* ---- replica_tier_claim.c ---- */

/* A living owner raises the generation at least every two periods. */
#define CLAIM_QUIET_PERIODS 3

struct owner_object {
    uint64_t owner_id;
    int64_t generation;
    uint64_t token;
};
static inline bool owner_object_equal(struct owner_object a, struct owner_object b)
{
    return a.owner_id == b.owner_id && a.generation == b.generation && a.token == b.token;
}

enum owner_read { OWNER_ABSENT, OWNER_DAMAGED, OWNER_PRESENT };
/* The topics that the store has objects of: none, one that the metadata knows, or only others. */
enum stored_topics { STORED_TOPICS_UNLISTED, STORED_TOPICS_NONE, STORED_TOPICS_KNOWN, STORED_TOPICS_FOREIGN };

struct claim_facts {
    /* The metadata. */
    struct image_store_owner own;
    int64_t own_age_us; /* since `own` changed, or the broker started */
    bool has_manifests; /* only set before the first generation, or without an owner object */
    bool is_ordered;    /* by `skiff store take-over` */
    /* The store. */
    enum owner_read read;
    struct owner_object seen, seen_before; /* the last two different ones that were whole; zeros: none */
    int64_t seen_age_us;                   /* since `seen` was first read */
    uint64_t seen_changes;                 /* how often another one has followed */
    enum stored_topics topics;
    /* This shard. */
    int64_t period_us;
    int64_t first_generation;   /* the first one whose token was drawn after the broker started */
    bool has_calls;             /* behind the fence */
    uint64_t new_id, new_token; /* random, and not 0. new_token is in `own` if this shard's proposal was committed */
};

enum claim_action { CLAIM_WAIT, CLAIM_PROPOSE, CLAIM_WRITE };
struct claim_step {
    enum store_access access;
    bool may_write;
    enum claim_action action;          /* CLAIM_WRITE: the next generation of the metadata, if the object is still as it was read */
    struct image_store_owner proposal; /* for CLAIM_PROPOSE */
};
/* Whether the decision needs `topics`. */
bool claim_needs_topics(const struct claim_facts *facts);
struct claim_step claim_decide(const struct claim_facts *facts);

/* ---- replica_tier_fence.c ---- */

/* A store in front of another. Reads pass at once. */
struct store_fence {
    struct store store;
    struct store *inner;
    struct env *env;
    void (*on_held)(struct store_fence *fence);
    struct list held;    /* the oldest first */
    uint64_t held_count; /* ever */
    int64_t open_until_us;
};
/* Takes over `inner`: store_close() closes both. */
void store_fence_init(struct store_fence *fence, struct env *env, struct store *inner, void (*on_held)(struct store_fence *fence));
static inline bool store_fence_has_calls(const struct store_fence *fence) { return !list_is_empty(&fence->held); }
/* A read that began at `read_us` has shown that the store is ours. Lets the calls pass that come until a moment after that time. */
void store_fence_open(struct store_fence *fence, int64_t read_us);
static inline void store_fence_shut(struct store_fence *fence) { fence->open_until_us = INT64_MIN; }
/* Fails the calls that have waited since `since_us` or longer. */
void store_fence_refuse(struct store_fence *fence, int64_t since_us, const char *reason);

/* ---- replica_tier_owner.c ---- */

struct tiers;
/* Takes over `store`. */
struct tier_owner *tier_owner_create(struct tiers *tiers, struct store *store);
/* The store behind the fence: the only one that other code gets. */
struct store *tier_owner_store(struct tier_owner *owner);
/* Nothing happens before the first call, when the metadata has this broker's registration. */
void tier_owner_on_metadata(struct tier_owner *owner);
enum store_access tier_owner_access(const struct tier_owner *owner);
void tier_owner_stop(struct tier_owner *owner);
/* Takes NULL. */
void tier_owner_destroy(struct tier_owner *owner);

#endif
