/* How a request reaches the shards that have its partitions, groups or transactional ids (docs/operate/production.md). Its *home* is the
 * shard with its connection, which also answers.
 *
 *   shard_produce.c, shard_fetch.c   Home handles the request, and sends each shard its part of the replica manager's struct.
 *   shard_relay.c, shard_routes.c    Other requests go whole to each shard that has a part. Its handler answers as a broker would that
 *                                    lacks the rest, and home merges the answers.
 *
 * Nothing here is called on a node with one shard. */
#ifndef SKIFF_BROKER_HANDLERS_SHARDS_H
#define SKIFF_BROKER_HANDLERS_SHARDS_H

#include "broker/handlers/handler.h"
#include "common/errand.h"

/* A bit for each shard. */
typedef uint32_t shard_set;

static inline shard_set shard_set_of_home(const struct dispatch *dispatch) { return 1u << dispatch->shard; }
static inline shard_set shard_set_of_all(const struct dispatch *dispatch) { return (1u << dispatch->shard_count) - 1; }
static inline shard_set shard_set_of_owner(const struct dispatch *dispatch, struct uuid topic_id, int32_t partition)
{
    return 1u << replica_share_of(topic_id, partition, dispatch->shard_count);
}
static inline size_t shard_set_count(shard_set set) { return (size_t)__builtin_popcount(set); }
/* Takes the lowest shard out of a set that is not empty. */
static inline struct dispatch *shard_set_pop(const struct dispatch *dispatch, shard_set *set)
{
    struct dispatch *shard = dispatch->shards[__builtin_ctz(*set)];
    *set &= *set - 1;
    return shard;
}

/* ---- shard_produce.c ---- */

/* Like replica_manager_produce(), or produce_in_txn() with a transactional id. Returns false, and does nothing, if home has all partitions.
 */
bool shard_produce(struct call *call, struct slice transactional_id, struct replica_produce *produce);

/* ---- shard_fetch.c ---- */

struct shard_fetch;
/* Like replica_manager_fetch(). Returns NULL if home's own manager has got the request. */
struct shard_fetch *shard_fetch(struct call *call, struct replica_fetch *fetch);
/* In place of replica_manager_abandon_fetch(). */
void shard_fetch_abandon(struct shard_fetch *fetch);

/* ---- shard_routes.c ---- */

/* The shards that must see the request. Never empty. */
shard_set shard_route(const struct call *call, const void *request);
/* Adds one shard's decoded answer to that of the others. */
void shard_merge(struct call *call, void *into, const void *from);

/* ---- shard_relay.c ---- */

/* `call` is NULL for a request that is not Kafka's, which must go to one shard. The connection's next requests wait until all shards would
 * let them start. So the result is always REQUEST_BLOCKED. */
enum request_progress shard_relay(struct dispatch *dispatch, struct request *request, struct call *call, shard_set shards);
/* For a stand-in: the rule whose errors its handler is to return, or NULL. Home applies all other faults itself. */
struct fault_rule *shard_relay_fault(const struct request *request);

#endif
