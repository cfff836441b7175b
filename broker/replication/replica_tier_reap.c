/* Deletes the objects of deleted topics. The active broker with the lowest id does that; two at once would do no harm.
 *
 * Only topics that the metadata names as deleted are touched. One that it merely does not know may be new, or lost by `skiff recover`. */
#include "broker/replication/tier_internal.h"
#include "broker/storage/tier/catalog_key.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"

#include <stdio.h>

/* A broker that is not active may not know of the deletion, and still write. But it may be gone for good: then so many looks must do. */
#define EMPTY_LOOKS_MAX 144 /* a day, with the default task interval */

/* A deleted topic, as long as the image has it among its leftovers. */
struct reaped_topic {
    struct alter_tier cleared; /* its key has the topic's id */
    int64_t look_at_us;
    uint32_t empty_looks; /* in a row */
    bool was_final;       /* the last look found nothing, and all brokers active. A write that was under way has arrived by the next one */
};

struct tier_reaper {
    struct tiers *tiers;
    struct map topics;
    struct env_timer timer;
    struct reaped_topic *current; /* NULL: no call is under way */
    struct store_call call;
    struct buf *page;  /* the keys of the last LIST */
    struct slice rest; /* those that are not deleted yet */
    struct removal_permit permit; /* for them */
};

static void pause_reaper(struct tier_reaper *reaper, int64_t pause_us)
{
    struct env *env = reaper->tiers->manager->env;
    buf_unref(reaper->page);
    reaper->page = NULL;
    reaper->current = NULL;
    env_timer_set(env, &reaper->timer, env_now_us(env) + pause_us);
}

static bool are_all_brokers_active(const struct image *image)
{
    MAP_FOR_EACH (&image->brokers, const struct image_broker, broker)
        if (!image_broker_is_active(broker) && !MUTANT("tier_reaps_before_all_know")) return false;
    return true;
}

static void on_topic_found_empty(struct tier_reaper *reaper, int64_t now_us)
{
    struct reaped_topic *topic = reaper->current;
    bool is_final = are_all_brokers_active(reaper->tiers->manager->image);
    if (++topic->empty_looks >= EMPTY_LOOKS_MAX || (is_final && topic->was_final))
        controller_channel_alter_tier(reaper->tiers->manager->channel, &topic->cleared);
    topic->was_final = is_final;
    topic->look_at_us = now_us + TIER_GRACE_INTERVALS * tier_interval_us(reaper->tiers);
}

static void permit_reaping(struct tier_reaper *reaper, const char *prefix)
{
    char what[STORE_KEY_MAX + 32];
    (void)snprintf(what, sizeof what, "the objects below %s in the store", prefix);
    reaper->permit = disks_permit(reaper->tiers->manager->disks, (struct removal_cause){.reason = REMOVE_TOPIC_DELETED}, what);
}

/* The description of the topic goes first. Otherwise a restore could find the topic, but not all of its objects. */
static void on_reaper_call(struct store_call *call, enum err err, int64_t now_us)
{
    struct tier_reaper *reaper = CONTAINER_OF(call, struct tier_reaper, call);
    struct slice key = SLICE_NULL;
    if (err) {
        tiers_report(reaper->tiers, call->key, call->reason);
        pause_reaper(reaper, tier_backoff_us(2));
        return;
    }
    bool is_new_page = call->verb == STORE_LIST;
    if (is_new_page) {
        reaper->page = call->bytes;
        reaper->rest = buf_slice(call->bytes);
        if (reaper->rest.n == 0) on_topic_found_empty(reaper, now_us);
        if (reaper->rest.n > 0) permit_reaping(reaper, call->key);
    } else {
        removal_count(reaper->permit);
    }
    if (reaper->rest.n == 0 || (!is_new_page && !str_split(&reaper->rest, '\n', &key))) {
        pause_reaper(reaper, 0);
        return;
    }
    reaper->current->empty_looks = 0;
    reaper->current->was_final = false;
    *call = (struct store_call){.done = on_reaper_call};
    removal_prepare_delete(reaper->permit, call);
    if (is_new_page)
        catalog_topic_key(reaper->tiers->manager->image->cluster_id, reaper->current->cleared.wanted.key.topic_id, call->key);
    else
        (void)snprintf(call->key, sizeof call->key, "%.*s", SLICE_ARG(key));
    store_begin(reaper->tiers->store, call);
}

static bool is_first_active_broker(const struct replica_manager *m)
{
    MAP_FOR_EACH (&m->image->brokers, const struct image_broker, broker)
        if (broker->id < m->options.node_id && image_broker_is_active(broker)) return false;
    return m->broker_epoch >= 0 && image_is_active(m->image, m->options.node_id);
}

static void forget_reaped(struct tier_reaper *reaper, struct reaped_topic *topic)
{
    controller_channel_cancel_tier(&topic->cleared);
    mem_free(map_remove(&reaper->topics, MAP_KEY(&topic->cleared.wanted.key.topic_id)));
}

/* NULL: none is due. */
static struct reaped_topic *next_reaped(struct tier_reaper *reaper, int64_t now_us)
{
    const struct map *leftovers = &reaper->tiers->manager->image->leftovers;
    MAP_FOR_EACH (&reaper->topics, struct reaped_topic, topic)
        if (!map_get(leftovers, MAP_KEY(&topic->cleared.wanted.key.topic_id))) forget_reaped(reaper, topic);
    if (map_count(leftovers) == 0 || !is_first_active_broker(reaper->tiers->manager)) return NULL;
    MAP_FOR_EACH (leftovers, const struct uuid, id) {
        struct reaped_topic *topic = map_get(&reaper->topics, MAP_KEY(id));
        if (!topic) {
            topic = mem_alloc(sizeof *topic);
            topic->cleared = (struct alter_tier){.wanted.key.topic_id = *id, .is_topic_cleared = true};
            map_put(&reaper->topics, MAP_KEY(&topic->cleared.wanted.key.topic_id), topic);
        }
        if (topic->look_at_us <= now_us) return topic;
    }
    return NULL;
}

static void on_reaper_timer(struct env_timer *timer, int64_t now_us)
{
    struct tier_reaper *reaper = CONTAINER_OF(timer, struct tier_reaper, timer);
    reaper->current = next_reaped(reaper, now_us);
    if (!reaper->current) {
        pause_reaper(reaper, tier_interval_us(reaper->tiers));
        return;
    }
    reaper->call = (struct store_call){.verb = STORE_LIST, .done = on_reaper_call};
    tier_topic_prefix(reaper->tiers->manager->image->cluster_id, reaper->current->cleared.wanted.key.topic_id, reaper->call.key);
    store_begin(reaper->tiers->store, &reaper->call);
}

struct tier_reaper *tier_reaper_create(struct tiers *tiers)
{
    struct tier_reaper *reaper = mem_alloc(sizeof *reaper);
    reaper->tiers = tiers;
    map_init(&reaper->topics, image_seed(tiers->manager->image));
    env_timer_init(&reaper->timer, on_reaper_timer);
    pause_reaper(reaper, tier_interval_us(tiers));
    return reaper;
}

void tier_reaper_destroy(struct tier_reaper *reaper)
{
    if (!reaper) return;
    store_cancel(reaper->tiers->store, &reaper->call);
    env_timer_clear(reaper->tiers->manager->env, &reaper->timer);
    MAP_FOR_EACH (&reaper->topics, struct reaped_topic, topic) forget_reaped(reaper, topic);
    map_deinit(&reaper->topics);
    buf_unref(reaper->page);
    mem_free(reaper);
}
