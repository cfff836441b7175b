/* Offsets of deleted topics that are kept. They move to the topic's hidden name, where no request sees them and a new topic cannot
 * overwrite them. An undelete moves them back, and a purge deletes them. See group_internal.h.
 *
 * A move is a copy and a tombstone in one batch. It waits for a key that has a commit under way or staged, which the move would overtake.
 * Each pass compares the offsets with the metadata, so it also makes up for a refused batch, or for a time without a coordinator. */
#include "broker/coordinators/groups/core/group_internal.h"

#include "common/hidden_name.h"
#include "common/mutant.h"

#define PASS_AGAIN_MS 100

struct offset_pass {
    struct group_shard *shard;
    const struct known_topic *just_deleted; /* or NULL */
    struct group *group;
    struct group_batch *batch; /* NULL until the group needs one */
    struct map under_way;      /* keys; filled with the batch */
    bool must_repeat;
};

/* ---- records ---- */

static void need_move_batch(struct offset_pass *pass)
{
    pass->must_repeat = true;
    if (!pass->batch) {
        pass->batch = batch_create(pass->group, BATCH_OFFSETS);
        map_init(&pass->under_way, pass->shard->seed);
        batch_note_offsets_under_way(pass->shard, pass->group, &pass->under_way);
    }
    pass->batch = batch_with_room(pass->shard, pass->batch);
}

static bool is_key_under_way(const struct offset_pass *pass, struct slice topic, int32_t partition)
{
    return offset_key_find(&pass->under_way, pass->group->id, topic, partition) != NULL;
}

static bool is_key_busy(const struct offset_pass *pass, struct slice topic, int32_t partition)
{
    return staged_has(pass->group, topic, partition) || is_key_under_way(pass, topic, partition);
}

/* ---- away ---- */

/* An offset without a topic id belongs to the topic that has its name, or else to the one that had it last. One whose topic has come back
 * under another name gets there by way of the hidden one. */
static bool find_deleted_owner(const struct offset_pass *pass, struct slice name, struct uuid id, struct known_topic *owner)
{
    const struct group_cluster *cluster = pass->shard->config->cluster;
    if (!uuid_is_zero(id)) {
        bool has_left =
            cluster->topic_by_id(cluster, id, owner) ? !slice_equal(owner->name, name) : cluster_has_deleted(cluster, id, owner);
        owner->name = name;
        return has_left;
    }
    if (pass->just_deleted && slice_equal(pass->just_deleted->name, name)) {
        *owner = *pass->just_deleted;
        return true;
    }
    return !cluster->topic_by_name(cluster, name, owner) && cluster->deleted_by_name(cluster, name, owner);
}

/* The copy is made at once also for a busy key, whose commit may be one for a new topic of this name. */
static void hide_offset(struct offset_pass *pass, const struct known_topic *owner, const struct committed_offset *offset)
{
    char text[HIDDEN_NAME_SIZE];
    struct slice hidden = hidden_name_write(owner->name, owner->id, text);
    struct committed_offset copy;
    need_move_batch(pass);
    if (is_key_under_way(pass, hidden, offset->partition)) return;
    bool is_busy = is_key_busy(pass, owner->name, offset->partition);
    bool is_copied = group_offsets_find(group_offsets_topic(&pass->group->offsets, hidden), offset->partition, &copy) &&
                     copy.offset == offset->offset && copy.commit_ms == offset->commit_ms;
    if (!is_busy || !is_copied) batch_copy_offset(pass->batch, hidden, owner->id, offset);
    if (!is_busy) batch_add_offset_tombstone(pass->batch, owner->name, offset->partition);
}

static void hide_offsets_of_deleted(struct offset_pass *pass, const struct group_topic *topic)
{
    bool has_one_id = topic->rows.widths[COLUMN_ID_HIGH] == 0 && topic->rows.widths[COLUMN_ID_LOW] == 0;
    for (uint32_t i = 0; i < group_topic_count(topic); i++) {
        struct committed_offset offset = group_topic_at(topic, i);
        struct known_topic owner;
        if (find_deleted_owner(pass, group_topic_name(topic), offset.topic_id, &owner))
            hide_offset(pass, &owner, &offset);
        else if (has_one_id)
            return;
    }
}

/* ---- back ---- */

/* An offset of this topic under its own name is the newer one. One of another deleted topic must be hidden first. */
static void restore_offset(struct offset_pass *pass, struct slice hidden, const struct known_topic *topic,
                           const struct committed_offset *offset)
{
    struct committed_offset there;
    struct known_topic other;
    bool is_taken = group_offsets_find(group_offsets_topic(&pass->group->offsets, topic->name), offset->partition, &there);
    if (is_key_under_way(pass, hidden, offset->partition)) return;
    if (!is_taken || !(uuid_is_zero(there.topic_id) || uuid_equal(there.topic_id, topic->id))) {
        if (is_key_busy(pass, topic->name, offset->partition)) return;
        if (is_taken && cluster_has_deleted(pass->shard->config->cluster, there.topic_id, &other)) return;
        batch_copy_offset(pass->batch, topic->name, topic->id, offset);
    }
    batch_add_offset_tombstone(pass->batch, hidden, offset->partition);
}

static void settle_hidden_offsets(struct offset_pass *pass, const struct group_topic *hidden, struct uuid id)
{
    const struct group_cluster *cluster = pass->shard->config->cluster;
    struct known_topic topic;
    if (cluster_has_deleted(cluster, id, &topic)) return;
    bool is_back = cluster->topic_by_id(cluster, id, &topic) && !MUTANT("undelete_forgets_offsets");
    for (uint32_t i = 0; i < group_topic_count(hidden); i++) {
        struct committed_offset offset = group_topic_at(hidden, i);
        need_move_batch(pass);
        if (is_back)
            restore_offset(pass, group_topic_name(hidden), &topic, &offset);
        else
            batch_add_offset_tombstone(pass->batch, group_topic_name(hidden), offset.partition);
    }
}

bool group_awaits_offsets(const struct group_shard *shard, const struct group *group)
{
    const struct group_cluster *cluster = shard->config->cluster;
    MAP_FOR_EACH (&group->offsets.topics, const struct group_topic, hidden) {
        struct uuid id;
        struct known_topic topic;
        if (cluster && hidden_name_parse(group_topic_name(hidden), &id) && cluster->topic_by_id(cluster, id, &topic)) return true;
    }
    return false;
}

/* ---- a pass ---- */

static void move_offsets_of_group(struct offset_pass *pass)
{
    MAP_FOR_EACH (&pass->group->offsets.topics, const struct group_topic, topic) {
        struct uuid id;
        if (hidden_name_parse(group_topic_name(topic), &id))
            settle_hidden_offsets(pass, topic, id);
        else
            hide_offsets_of_deleted(pass, topic);
    }
    MAP_FOR_EACH (&pass->group->staged, const struct staged_key, key) {
        struct known_topic owner;
        pass->must_repeat |= !list_is_empty(&key->offsets) && find_deleted_owner(pass, key->topic, staged_oldest_topic_id(key), &owner);
    }
    if (!pass->batch) return;
    map_deinit(&pass->under_way);
    batch_submit_or_destroy(pass->shard, pass->batch);
    pass->batch = NULL;
}

void move_deleted_offsets(struct group_shard *shard, const struct known_topic *just_deleted)
{
    struct offset_pass pass = {.shard = shard, .just_deleted = just_deleted};
    if (!shard->config->cluster || !shard->config->cluster->deleted_by_id) return;
    MAP_FOR_EACH (&shard->groups, struct group, group) {
        pass.group = group;
        pass.must_repeat |= group->is_deleting;
        if (!group->is_deleting) move_offsets_of_group(&pass);
    }
    /* A batch that is under way may bring offsets that must move. */
    if (pass.must_repeat || just_deleted) shard->moves.last_token = shard->last_token;
    struct list_node *first = list_first(&shard->batches);
    if (pass.must_repeat || (first && CONTAINER_OF(first, struct group_batch, node)->append.token <= shard->moves.last_token))
        timer_set(shard, &shard->moves.timer, PASS_AGAIN_MS);
}
