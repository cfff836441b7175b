/* Deletes offsets that have expired, and those of deleted topics. See group_internal.h.
 *
 * An offset is forgotten after its tombstone is committed (G-EXP). A group with commits on their way to the log is left for the next round:
 * a tombstone behind a new commit would delete the new offset. For the same reason a key with a staged offset does not expire. */
#include "broker/coordinators/groups/core/group_internal.h"

#include "common/checked.h"
#include "common/hidden_name.h"
#include "common/mem.h"
#include "common/mutant.h"

#define EXPIRY_RECORDS_PER_STEP 20000 /* bounds the memory of one round; the rest follows soon */
#define EXPIRY_GO_ON_MS         100

/* Whether the offset is one of this topic. An offset that was committed without a topic id may be. */
static bool is_of(const struct committed_offset *offset, struct uuid id)
{
    return uuid_is_zero(offset->topic_id) || uuid_equal(offset->topic_id, id);
}

static bool is_past_retention(const struct group_shard *shard, const struct group *group, const struct group_topic *topic, uint32_t i)
{
    struct committed_offset offset = group_topic_at(topic, i);
    int64_t since_ms = 0;
    if (!group_offset_unused_since(group, &offset, &since_ms) || hidden_name_is(group_topic_name(topic))) return false;
    if (staged_has(group, group_topic_name(topic), offset.partition) && !MUTANT("staged_offset_expires")) return false;
    if (offset.expire_ms >= 0) { /* the client chose how long the offset lives: the difference to its commit */
        int64_t lasts_ms = saturating_add_i64(offset.expire_ms, -max_i64(offset.commit_ms, -INT64_MAX));
        return stamp_age_ms(&shard->clock, offset.commit_ms) >= lasts_ms;
    }
    return stamp_age_ms(&shard->clock, since_ms) >= shard->config->offsets_retention_ms;
}

/* G-UNREAD. Without the offset, a consumer that returns would begin at the end, and skip these records. */
static bool has_unread_record(const struct group_shard *shard, const struct group_topic *topic, uint32_t i)
{
    const struct group_config *config = shard->config;
    struct committed_offset offset = group_topic_at(topic, i);
    struct known_topic known;
    if (!config->may_have_record || offset.expire_ms >= 0 || MUTANT("unread_offset_expires")) return false;
    return config->cluster->topic_by_name(config->cluster, group_topic_name(topic), &known) && is_of(&offset, known.id) &&
           offset.partition < known.partition_count && config->may_have_record(config->user, &known, offset.partition, offset.offset);
}

/* The topics of a group that have offsets past their retention. */
struct expired_topic {
    struct group_topic *topic;
    bool is_subscribed;
};
struct expired {
    struct expired_topic *items;
    size_t count;
    uint64_t offsets; /* expired ones of topics without a subscriber */
    bool takes_unread;
};

static bool is_expired(const struct group_shard *shard, const struct group *group, const struct expired *expired,
                       const struct group_topic *topic, uint32_t i)
{
    return is_past_retention(shard, group, topic, i) && (expired->takes_unread || !has_unread_record(shard, topic, i));
}

/* The subscriptions are read last, and once for all expired topics, because that takes longest. */
static void mark_subscribed(const struct group_shard *shard, const struct group *group, struct expired *expired)
{
    LOCAL_MAP(topics, shard->seed);
    for (size_t i = 0; i < expired->count; i++)
        map_put(&topics, group_topic_name(expired->items[i].topic), &expired->items[i].is_subscribed);
    group->type->mark_subscribed(group, &topics);
}

static void find_expired(const struct group_shard *shard, const struct group *group, struct expired *expired)
{
    expired->items = mem_calloc(map_count(&group->offsets.topics), sizeof *expired->items);
    MAP_FOR_EACH (&group->offsets.topics, struct group_topic, topic) {
        uint32_t i = 0;
        while (i < group_topic_count(topic) && !is_past_retention(shard, group, topic, i)) i++;
        if (i < group_topic_count(topic)) expired->items[expired->count++].topic = topic;
        topic->is_abandoned = false;
    }
    mark_subscribed(shard, group, expired);
    for (const struct expired_topic *item = expired->items; item < expired->items + expired->count; item++) {
        item->topic->is_abandoned = !item->is_subscribed;
        for (uint32_t i = 0; !item->is_subscribed && i < group_topic_count(item->topic); i++)
            expired->offsets += is_expired(shard, group, expired, item->topic, i);
    }
}

static void add_expired(const struct group_shard *shard, const struct expired *expired, struct group_batch *batch)
{
    for (size_t t = 0; t < expired->count && !batch_is_full(batch); t++) {
        const struct group_topic *topic = expired->items[t].topic;
        if (expired->items[t].is_subscribed) continue;
        for (uint32_t i = 0; i < group_topic_count(topic) && !batch_is_full(batch); i++)
            if (is_expired(shard, batch->group, expired, topic, i))
                batch_add_offset_tombstone(batch, group_topic_name(topic), group_topic_at(topic, i).partition);
    }
}

/* Returns the number of records written. A large group takes several rounds; the last one writes the group's own tombstone. */
static size_t expire_offsets(struct group_shard *shard, struct group *group, const struct expired *expired, bool is_over)
{
    struct group_batch *batch = batch_create(group, BATCH_OFFSETS);
    add_expired(shard, expired, batch);
    shard->counters.offsets_expired += batch->append.count;
    bool has_more = batch->append.count < expired->offsets;
    if (is_over && !has_more) {
        batch->kind = BATCH_DELETE;
        batch->group->type->add_tombstones(batch);
    }
    size_t count = batch->append.count;
    batch_submit(shard, batch, NULL);
    return has_more ? EXPIRY_RECORDS_PER_STEP : count;
}

static size_t expire_group(struct group_shard *shard, struct group *group, bool takes_unread)
{
    size_t count = 0;
    if (group->batch_count > 0 || group->is_deleting || !group->type->has_offsets) return 0;
    struct expired expired = {.takes_unread = takes_unread};
    find_expired(shard, group, &expired);
    bool is_over = group->state == GROUP_EMPTY && group_size(group) == 0 && map_count(&group->pending) == 0 &&
                   expired.offsets == group->offsets.count && group->staged_count == 0;
    if (is_over && !group->is_committed)
        group_destroy(shard, group);
    else if (expired.offsets > 0 || is_over)
        count = expire_offsets(shard, group, &expired, is_over);
    mem_free(expired.items);
    return count;
}

void on_expiry(struct group_shard *shard, struct group_timer *timer)
{
    size_t count = 0;
    MAP_FOR_EACH (&shard->groups, struct group, group) {
        count += expire_group(shard, group, false);
        if (count >= EXPIRY_RECORDS_PER_STEP) break;
    }
    timer_set(shard, timer, count >= EXPIRY_RECORDS_PER_STEP ? EXPIRY_GO_ON_MS : shard->config->offsets_retention_check_interval_ms);
}

void on_evict(struct group_shard *shard, struct slice group_id)
{
    struct group *group = group_get(shard, group_id);
    if (group) (void)expire_group(shard, group, true);
}

/* ---- deleted topics ---- */

static void drop_topic(struct group_shard *shard, struct group *group, struct slice name, struct uuid id)
{
    struct group_batch *batch = batch_create(group, BATCH_OFFSETS);
    batch_add_tombstones_under_way(shard, batch, name);
    const struct group_topic *topic = group_offsets_topic(&group->offsets, name);
    for (uint32_t i = 0; topic && i < group_topic_count(topic); i++) {
        struct committed_offset offset = group_topic_at(topic, i);
        if (!is_of(&offset, id)) continue;
        batch = batch_with_room(shard, batch);
        batch_add_offset_tombstone(batch, name, offset.partition);
    }
    MAP_FOR_EACH (&group->staged, const struct staged_key, key) {
        if (!slice_equal(key->topic, name) || !staged_is_of_topic(key, id)) continue;
        batch = batch_with_room(shard, batch);
        batch_add_offset_tombstone(batch, name, key->partition);
    }
    batch_submit_or_destroy(shard, batch);
}

void on_topic_deleted(struct group_shard *shard, struct slice topic, struct uuid id)
{
    struct known_topic kept;
    if (cluster_has_deleted(shard->config->cluster, id, &kept)) {
        move_deleted_offsets(shard, &kept);
        return;
    }
    MAP_FOR_EACH (&shard->groups, struct group, group) {
        if (group->is_deleting) continue;
        if (group->batch_count > 0 || group->staged_count > 0 || group_offsets_topic(&group->offsets, topic))
            drop_topic(shard, group, topic, id);
    }
}
