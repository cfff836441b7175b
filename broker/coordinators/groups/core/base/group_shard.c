/* The effects that all groups of a shard share: timers, answers and the count of memory. */
#include "broker/coordinators/groups/core/base/group_effects.h"

#include "common/checked.h"

#define POOL_PERCENT_SHORT 90
#define MODEST_GROUP_PARTS 16 /* of the pool: a group with less is not the one that fills it */

void timer_set(struct group_shard *shard, struct group_timer *timer, int64_t delay_ms)
{
    timer_cancel(shard, timer);
    heap_insert(&shard->timers, &timer->node, saturating_add_i64(shard->now_ms, max_i64(delay_ms, 1)));
}

void timer_cancel(struct group_shard *shard, struct group_timer *timer)
{
    if (heap_is_linked(&timer->node)) heap_remove(&shard->timers, &timer->node);
}

/* Before version 7 a JoinGroup answer has no null protocol name. */
void request_complete(struct group_shard *shard, struct group_request *request)
{
    if (request->type == GROUP_JOIN && request->version < 7 && slice_is_null(request->out.join.protocol_name))
        request->out.join.protocol_name = SLICE_LITERAL("");
    list_push_back(&shard->actions->completed, &request->node);
}

void request_fail(struct group_shard *shard, struct group_request *request, enum kafka_error error)
{
    group_request_fail(request, request->is_unsure ? KAFKA_NOT_COORDINATOR : error);
    request_complete(shard, request);
}

uint32_t request_fail_all(struct group_shard *shard, struct list *requests, enum kafka_error error)
{
    uint32_t count = 0;
    for (struct list_node *node; (node = list_pop_front(requests)); count++)
        request_fail(shard, CONTAINER_OF(node, struct group_request, node), error);
    return count;
}

/* Other requests add at most one batch of the log, but these two may add megabytes. */
static size_t opaque_bytes_of(const struct group_request *request)
{
    size_t bytes = 0;
    for (int32_t i = 0; request->type == GROUP_JOIN && i < request->in.join->protocols_count; i++)
        bytes += request->in.join->protocols[i].name.n + request->in.join->protocols[i].metadata.n;
    for (int32_t i = 0; request->type == GROUP_SYNC && i < request->in.sync->assignments_count; i++)
        bytes += request->in.sync->assignments[i].assignment.n;
    return bytes;
}

/* For the group and the user of the request that is being served. */
static bool is_pool_used_up(const struct group_shard *shard, size_t percent)
{
    const struct pool *pool = shard->config->pool;
    const struct group_request *request = shard->request;
    size_t more = request ? opaque_bytes_of(request) : 0;
    if (pool->used + (pool->partner ? pool->partner->used : 0) + more < pool->size / 2) return false;
    const struct group *group = request ? map_get(&shard->groups, request->group_id) : NULL;
    shard->actions->wants_memory |= pool_percent_used(pool, NULL, POOL_NO_USER, more) >= POOL_PERCENT_SHORT;
    if (pool_percent_used(pool, group ? &group->accounted : NULL, request ? request->user : POOL_NO_USER, more) < percent) return false;
    shard->actions->lacks_memory = true;
    return true;
}

bool shard_is_full(const struct group_shard *shard)
{
    const struct group *group = shard->request ? map_get(&shard->groups, shard->request->group_id) : NULL;
    bool is_modest = group && group->accounted.used < shard->config->pool->size / MODEST_GROUP_PARTS;
    return is_pool_used_up(shard, is_modest ? 112 : 100);
}

bool shard_is_exhausted(const struct group_shard *shard) { return is_pool_used_up(shard, 125); }

void group_account(struct group_shard *shard, struct group *group)
{
    size_t bytes = group_bytes(group);
    shard->bytes += bytes;
    shard->bytes -= group->accounted.used;
    pool_set(shard->config->pool, &group->accounted, bytes);
}

bool request_waits(struct group_shard *shard, struct group *group, struct group_request *request)
{
    if (!group->is_deleting) return false;
    if (shard->waiting_count >= GROUP_WAITING_REQUESTS_MAX) {
        request_fail(shard, request, KAFKA_COORDINATOR_NOT_AVAILABLE);
        return true;
    }
    shard->waiting_count++;
    list_push_back(&group->waiting, &request->node);
    return true;
}

bool offset_metadata_is_too_large(const struct group_shard *shard, struct slice metadata)
{
    int64_t units = 0;
    for (size_t i = 0; i < metadata.n; i++) units += (metadata.p[i] & 0xc0) == 0x80 ? 0 : metadata.p[i] >= 0xf0 ? 2 : 1;
    return units > 0 && units > shard->config->offset_metadata_max_bytes;
}

bool cluster_has_deleted(const struct group_cluster *cluster, struct uuid id, struct known_topic *out)
{
    return cluster && cluster->deleted_by_id && cluster->deleted_by_id(cluster, id, out);
}
