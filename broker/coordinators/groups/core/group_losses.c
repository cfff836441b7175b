/* Offsets beyond the end of a log that an unclean election has shortened (G-LOSS). New records get those offsets again, and the group would
 * skip them. So an offset that was committed before the loss is lowered to where the log went on. See group_internal.h.
 *
 * Many clients commit no leader epoch, or a wrong one, so the time of the commit says whether it came before. A later commit gets a time
 * after the loss, also if this node's clock is behind. OffsetFetch lowers what it returns. A pass stores that, too, for everything else
 * that reads offsets, and because the metadata keeps only the last losses. */
#include "broker/coordinators/groups/core/group_internal.h"

#include "common/checked.h"
#include "common/mutant.h"

#define LOWER_AGAIN_MS           100
#define FETCH_VERSION_WITH_EPOCH 5

bool find_topic_with_losses(const struct group_shard *shard, struct slice name, struct known_topic *topic)
{
    const struct group_cluster *cluster = shard->config->cluster;
    return cluster && cluster->losses && cluster->topic_by_name(cluster, name, topic) && topic->has_losses;
}

bool lower_to_losses(const struct group_shard *shard, const struct known_topic *topic, struct committed_offset *offset)
{
    const struct log_losses *losses = shard->config->cluster->losses(topic, offset->partition);
    bool is_of_other = !uuid_is_zero(offset->topic_id) && !uuid_equal(offset->topic_id, topic->id);
    for (uint32_t i = 0; losses && !is_of_other && i < losses->count && !MUTANT("group_ignores_loss"); i++) {
        if (offset->commit_ms > losses->items[i].wall_ms || offset->offset <= losses->items[i].end_offset) continue;
        offset->offset = losses->items[i].end_offset;
        offset->leader_epoch = -1;
        return true;
    }
    return false;
}

/* The consumer may get its offset before the election that shortens the log. With a leader epoch it finds that out by itself (KIP-320). */
bool guard_against_loss(const struct group_shard *shard, const struct known_topic *topic, int16_t version, struct committed_offset *offset)
{
    bool has_crashed = false;
    if (topic->has_losses) (void)lower_to_losses(shard, topic, offset);
    int32_t epoch = shard->config->cluster->epoch_at_risk(topic, offset->partition, &has_crashed);
    if (epoch < 0 || MUTANT("offset_precedes_election")) return true;
    if (offset->leader_epoch < 0) offset->leader_epoch = epoch;
    return version >= FETCH_VERSION_WITH_EPOCH || !has_crashed;
}

int64_t commit_time_after_losses(const struct group_shard *shard, const struct known_topic *topic, int32_t partition)
{
    const struct log_losses *losses = shard->config->cluster->losses(topic, partition);
    return losses ? max_i64(shard->wall_ms, losses->items[losses->count - 1].wall_ms + 1) : shard->wall_ms;
}

/* The new record would overtake a commit that is under way or staged, so such a key waits. Returns whether any offset is too high. */
static bool lower_lost_offsets_of_group(struct group_shard *shard, struct group *group)
{
    struct group_batch *batch = NULL;
    struct map under_way;
    MAP_FOR_EACH (&group->offsets.topics, const struct group_topic, own) {
        struct known_topic topic;
        if (!find_topic_with_losses(shard, group_topic_name(own), &topic)) continue;
        for (uint32_t i = 0; i < group_topic_count(own); i++) {
            struct committed_offset offset = group_topic_at(own, i);
            if (!lower_to_losses(shard, &topic, &offset)) continue;
            if (!batch) {
                batch = batch_create(group, BATCH_OFFSETS);
                map_init(&under_way, shard->seed);
                batch_note_offsets_under_way(shard, group, &under_way);
            }
            batch = batch_with_room(shard, batch);
            if (!staged_has(group, topic.name, offset.partition) && !offset_key_find(&under_way, group->id, topic.name, offset.partition))
                batch_copy_offset(batch, topic.name, offset.topic_id, &offset);
        }
    }
    if (!batch) return false;
    map_deinit(&under_way);
    batch_submit_or_destroy(shard, batch);
    return true;
}

void lower_lost_offsets(struct group_shard *shard)
{
    struct list_node *first = list_first(&shard->batches);
    bool must_repeat = first && CONTAINER_OF(first, struct group_batch, node)->append.token <= shard->losses.last_token;
    MAP_FOR_EACH (&shard->groups, struct group, group)
        must_repeat |= group->is_deleting || group_awaits_offsets(shard, group) || lower_lost_offsets_of_group(shard, group);
    if (must_repeat) timer_set(shard, &shard->losses.timer, LOWER_AGAIN_MS);
}

void lower_lost_offsets_soon(struct group_shard *shard)
{
    shard->losses.last_token = shard->last_token;
    if (map_count(&shard->groups) > 0) timer_set(shard, &shard->losses.timer, 0);
}
