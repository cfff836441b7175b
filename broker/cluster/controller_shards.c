/* The channels of a node's shards among each other. Only the first one registers and sends heartbeats. The others *follow* it:
 *
 *   first     -- standing -->   the broker epoch, whether the broker is active, what the controller promised of a lease
 *   follower  --   news   -->   what it would say in a heartbeat
 *
 * A heartbeat names the least index that a shard has applied. So what the controller concludes from it holds for all of them. Each shard
 * has a lease of its own, which begins when that shard has applied the index of the promise (lease.h). */
#include "broker/cluster/controller_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

struct standing {
    struct env_message message;
    struct controller_channel *to;
    bool is_registered, is_active;
    int64_t broker_epoch;
    char cluster_id[sizeof((struct controller_channel *)NULL)->cluster_id];
    struct lease_change lease;
};

struct shard_news {
    struct env_message message;
    struct controller_channel *to;
    struct follower_view *from;
    int64_t applied_index, started_epoch;
    bool wants_heartbeat, wants_lease;
    size_t offline_count, full_count;
    struct topic_id_partition targets[]; /* first the offline ones */
};

void controller_channel_add_follower(struct controller_channel *first, struct controller_channel *follower)
{
    ASSERT(!first->first && first->follower_count < SHARDS_MAX - 1);
    follower->first = first;
    follower->view = &first->followers[first->follower_count++];
    *follower->view = (struct follower_view){.channel = follower, .started_epoch = -1};
}

/* ---- from the first to its followers ---- */

static void drop_standing(struct env_message *message) { mem_free(CONTAINER_OF(message, struct standing, message)); }

static void on_standing(struct env_message *message, int64_t now_us)
{
    struct standing *standing = CONTAINER_OF(message, struct standing, message);
    struct controller_channel *cc = standing->to;
    if (!standing->is_registered) {
        cc->phase = PHASE_UNREGISTERED;
    } else if (standing->broker_epoch != cc->broker_epoch) {
        cc->broker_epoch = standing->broker_epoch;
        memcpy(cc->cluster_id, standing->cluster_id, sizeof cc->cluster_id);
        cc->phase = PHASE_REGISTERED;
        controller_channel_on_applied(cc, false);
    }
    if (standing->lease.is_dropped) lease_drop(&cc->lease);
    if (!cc->is_leaving) lease_on_promise(&cc->lease, &standing->lease.promise, standing->lease.sent, cc->image->index);
    controller_set_active(cc, standing->is_active, now_us);
    controller_schedule(cc);
    mem_free(standing);
}

void controller_tell_followers(const struct controller_channel *cc, struct lease_change lease)
{
    for (size_t i = 0; i < cc->follower_count; i++) {
        struct standing *standing = mem_alloc(sizeof *standing);
        *standing = (struct standing){.message = {.deliver = on_standing, .dropped = drop_standing},
                                      .to = cc->followers[i].channel,
                                      .is_registered = controller_is_registered(cc),
                                      .is_active = cc->is_active,
                                      .broker_epoch = cc->broker_epoch,
                                      .lease = lease};
        memcpy(standing->cluster_id, cc->cluster_id, sizeof cc->cluster_id);
        env_post(standing->to->env, &standing->message);
    }
}

/* ---- from a follower to the first ---- */

static void drop_shard_news(struct env_message *message) { mem_free(CONTAINER_OF(message, struct shard_news, message)); }

static void on_shard_news(struct env_message *message, int64_t)
{
    struct shard_news *news = CONTAINER_OF(message, struct shard_news, message);
    struct follower_view *view = news->from;
    view->applied_index = news->applied_index;
    view->started_epoch = news->started_epoch;
    view->full = mem_realloc(view->full, news->full_count + 1, sizeof *view->full);
    view->full_count = news->full_count;
    memcpy(view->full, news->targets + news->offline_count, news->full_count * sizeof *view->full);
    if (news->offline_count > 0) controller_channel_on_offline(news->to, news->targets, news->offline_count);
    if (news->wants_heartbeat) controller_channel_ask(news->to);
    if (news->wants_lease) controller_channel_renew_lease(news->to);
    mem_free(news);
}

void controller_tell_first(struct controller_channel *cc)
{
    if (!cc->is_heartbeat_due && !cc->wants_lease && cc->told_index == cc->image->index) return;
    struct shard_news *news = mem_alloc(sizeof *news + (cc->offline_count + cc->full_count) * sizeof *news->targets);
    *news = (struct shard_news){.message = {.deliver = on_shard_news, .dropped = drop_shard_news},
                                .to = cc->first,
                                .from = cc->view,
                                .applied_index = cc->image->index,
                                .started_epoch = cc->phase == PHASE_STARTED ? cc->broker_epoch : -1,
                                .wants_heartbeat = cc->is_heartbeat_due,
                                .wants_lease = cc->wants_lease,
                                .offline_count = cc->offline_count,
                                .full_count = cc->full_count};
    if (cc->offline_count) memcpy(news->targets, cc->offline, cc->offline_count * sizeof *news->targets);
    if (cc->full_count) memcpy(news->targets + cc->offline_count, cc->full, cc->full_count * sizeof *news->targets);
    cc->offline_count = 0;
    cc->is_heartbeat_due = cc->wants_lease = false;
    cc->told_index = cc->image->index;
    env_post(cc->first->env, &news->message);
}

/* ---- the heartbeat of all ---- */

void controller_speak_for_followers(const struct controller_channel *cc, struct arena *arena, Skiff__BrokerHeartbeatRequest *request)
{
    size_t count = cc->full_count;
    for (const struct follower_view *view = cc->followers; view < cc->followers + cc->follower_count; view++) {
        if (!MUTANT("heartbeat_ignores_shards")) request->applied_index = min_i64(request->applied_index, view->applied_index);
        request->want_fence |= view->started_epoch != cc->broker_epoch;
        count += view->full_count;
    }
    if (count == cc->full_count) return;
    struct topic_id_partition *full = arena_calloc(arena, count, sizeof *full), *at = full;
    for (size_t i = 0; i < cc->full_count; i++) *at++ = cc->full[i];
    for (const struct follower_view *view = cc->followers; view < cc->followers + cc->follower_count; view++)
        for (size_t i = 0; i < view->full_count; i++) *at++ = view->full[i];
    request->full = controller_partition_lists(arena, full, count, &request->n_full);
}
