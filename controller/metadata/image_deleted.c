/* Deleted topics in an image, and the replay of their records. See image_deleted.h and image_edit.h. */
#include "controller/metadata/image_deleted.h"

#include "common/checked.h"
#include "common/hidden_name.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/metadata/deleted_records.h"
#include "controller/metadata/image_edit.h"
#include "controller/metadata/image_losses.h"
#include "proto/pb.h"

#define AMONG_DELETED (UINT32_C(1) << 31) /* in the position of image_next_topic_or_deleted() */

/* ---- looking ---- */

struct image_deleted_topic *image_deleted_get(const struct image *image, struct uuid id)
{
    return map_count(&image->deleted) > 0 ? map_get(&image->deleted, MAP_KEY(&id)) : NULL;
}

struct image_deleted_topic *image_deleted_by_hidden_name(const struct image *image, struct slice name)
{
    struct uuid id;
    return hidden_name_parse(name, &id) ? image_deleted_get(image, id) : NULL;
}

struct image_topic *image_topic_or_deleted(const struct image *image, struct uuid id)
{
    const struct image_deleted_topic *deleted = image_deleted_get(image, id);
    return deleted ? deleted->topic : image_topic_by_id(image, id);
}

struct image_topic *image_next_topic_or_deleted(const struct image *image, uint32_t *at)
{
    struct image_topic *topic = *at & AMONG_DELETED ? NULL : image_next_topic(image, at);
    if (topic) return topic;
    uint32_t position = *at & AMONG_DELETED ? *at & ~AMONG_DELETED : 0;
    const struct image_deleted_topic *deleted = map_next(&image->deleted, &position);
    *at = position | AMONG_DELETED;
    return deleted ? deleted->topic : NULL;
}

const struct image_marker *image_marker_get(const struct image *image, const struct image_marker_key *key)
{
    return map_get(&image->markers, MAP_KEY(key));
}

/* ---- memory ---- */

/* Adds the partitions and configs of `from` to `to`, which has none. */
static void copy_topic_content(struct image *image, struct image_topic *to, const struct image_topic *from)
{
    for (int32_t i = 0; i < from->partition_count; i++) {
        const struct image_partition *source = &from->partitions[i];
        struct image_partition *copy = image_add_partition(image, to);
        image_partition_set_replicas(copy, image_replicas(source));
        image_partition_set_isr(copy, image_isr(source), image_elr(source));
        copy->leader = source->leader;
        copy->leader_epoch = source->leader_epoch;
        copy->partition_epoch = source->partition_epoch;
        copy->last_known_leader = source->last_known_leader;
        copy->unclean_epoch = source->unclean_epoch;
        copy->elr_epoch = source->elr_epoch;
        copy->recovering = source->recovering;
        copy->flush_rule = source->flush_rule;
        copy->has_crashed_elr = source->has_crashed_elr;
    }
    image_losses_copy(to, from);
    for (uint32_t i = 0; i < from->configs.count; i++)
        (void)image_configs_set(&to->configs, from->configs.items[i].name, from->configs.items[i].value);
}

/* The delta gets the original, for brokers that must find what they had under its name. */
static struct image_topic *copy_under_hidden_name(struct image *image, const struct image_topic *topic, struct slice name)
{
    char hidden[HIDDEN_NAME_SIZE];
    struct image_topic *copy = mem_alloc(sizeof *copy);
    copy->id = topic->id;
    copy->name_size = (uint32_t)hidden_name_write(name, topic->id, hidden).n;
    copy->name = mem_strdup(hidden);
    copy_topic_content(image, copy, topic);
    image->partition_count -= copy->partition_count;
    return copy;
}

static void forget_deleted_topic(struct image *image, struct image_deleted_topic *deleted)
{
    map_remove(&image->deleted, MAP_KEY(&deleted->topic->id));
    if (map_get(&image->deleted_names, slice_str(deleted->name)) == deleted) map_remove(&image->deleted_names, slice_str(deleted->name));
    image_topic_destroy(deleted->topic);
    mem_free(deleted->name);
    mem_free(deleted->dropped_by);
    mem_free(deleted);
}

void image_drop_markers(struct image *image, struct uuid topic_id)
{
    MAP_FOR_EACH (&image->markers, struct image_marker, marker)
        if (uuid_equal(marker->key.topic_id, topic_id)) mem_free(map_remove(&image->markers, MAP_KEY(&marker->key)));
}

void image_deinit_deleted(struct image *image)
{
    MAP_FOR_EACH (&image->deleted, struct image_deleted_topic, deleted) forget_deleted_topic(image, deleted);
    MAP_FOR_EACH (&image->markers, struct image_marker, marker) mem_free(marker);
    map_deinit(&image->deleted);
    map_deinit(&image->deleted_names);
    map_deinit(&image->markers);
}

/* ---- partitions ---- */

/* Empties the ISR. The ELR gets the replicas that were in either, and that are not dropped. */
static void keep_complete_replicas(struct image_partition *partition, struct node_ids dropped_by)
{
    int32_t complete[REPLICAS_MAX] = {0};
    uint32_t count = 0;
    struct node_ids replicas = image_replicas(partition);
    for (uint32_t i = 0; i < replicas.count; i++) {
        int32_t id = replicas.ids[i];
        bool is_complete = node_ids_contain(image_isr(partition), id) || node_ids_contain(image_elr(partition), id);
        if ((is_complete || MUTANT("deletion_trusts_lagging_replica")) &&
            (!node_ids_contain(dropped_by, id) || MUTANT("dropped_replica_stays_eligible")))
            complete[count++] = id;
    }
    image_partition_set_isr(partition, (struct node_ids){complete, 0}, (struct node_ids){complete, count});
    if (node_ids_contain(dropped_by, partition->last_known_leader)) partition->last_known_leader = NO_BROKER;
}

static void end_leadership(struct image_partition *partition)
{
    if (partition->leader != NO_LEADER) partition->last_known_leader = partition->leader;
    partition->leader = NO_LEADER;
    partition->leader_epoch++;
    partition->partition_epoch++;
}

/* ---- records ---- */

static void update_deleted_topic(struct image_deleted_topic *deleted, const Skiff__DeletedTopicRecord *record)
{
    deleted->was_name_reused = record->was_name_reused;
    deleted->delay_ms = record->delay_ms;
    deleted->left_ms = record->left_ms;
    deleted->dropped_count = (uint32_t)record->n_dropped_by;
    deleted->dropped_by = mem_realloc(deleted->dropped_by, record->n_dropped_by + 1, sizeof *deleted->dropped_by);
    for (size_t i = 0; i < record->n_dropped_by; i++) deleted->dropped_by[i] = record->dropped_by[i];
    for (int32_t i = 0; i < deleted->topic->partition_count; i++)
        keep_complete_replicas(&deleted->topic->partitions[i], image_dropped_by(deleted));
}

static const char *keep_deleted_topic(struct image *image, struct image_delta *delta, struct image_topic *topic,
                                      const Skiff__DeletedTopicRecord *record)
{
    if (!topic) return "a deletion of an unknown topic";
    if (strlen(record->name) > TOPIC_NAME_MAX) return "a deleted topic without a valid name";
    bool is_from_snapshot = record->name[0] != '\0';
    struct image_deleted_topic *deleted = mem_alloc(sizeof *deleted);
    deleted->name = mem_strdup(is_from_snapshot ? record->name : topic->name);
    deleted->topic = copy_under_hidden_name(image, topic, slice_str(deleted->name));
    deleted->deleted_ms = record->deleted_ms;
    deleted->next_producer_id = record->next_producer_id;
    for (int32_t i = 0; !is_from_snapshot && i < topic->partition_count; i++) end_leadership(&deleted->topic->partitions[i]);
    update_deleted_topic(deleted, record);
    image_take_topic(image, topic);
    image_delta_topic_removed(delta, topic);
    map_put(&image->deleted, MAP_KEY(&deleted->topic->id), deleted);
    map_remove(&image->deleted_names, slice_str(deleted->name));
    map_put(&image->deleted_names, slice_str(deleted->name), deleted);
    return NULL;
}

static const char *undelete_in_image(struct image *image, struct image_delta *delta, struct image_deleted_topic *deleted,
                                     const char *new_name)
{
    struct slice name = slice_str(*new_name ? new_name : deleted->name);
    if (name.n > TOPIC_NAME_MAX || image_topic_by_name(image, name)) return "an undelete of a topic whose name is taken or too long";
    struct image_topic *topic = image_add_topic(image, deleted->topic->id, name);
    copy_topic_content(image, topic, deleted->topic);
    forget_deleted_topic(image, deleted);
    topic_list_add(&delta->topics_created, topic);
    if (topic->configs.count > 0) image_delta_configured(delta, topic);
    for (int32_t i = 0; i < topic->partition_count; i++) image_delta_touch(delta, topic, i, true);
    return NULL;
}

const char *replay_deleted_topic(struct image *image, struct image_delta *delta, const Skiff__DeletedTopicRecord *record)
{
    struct uuid id;
    if (!pb_uuid(record->topic_id, &id) || record->delay_ms < 0 || record->left_ms < 0 || record->n_dropped_by > BROKERS_MAX)
        return "a deleted topic without valid values";
    struct image_deleted_topic *deleted = image_deleted_get(image, id);
    delta->deleted_changed = true;
    if (record->step == SKIFF__DELETION_STEP__DELETION_STEP_KEEP)
        return keep_deleted_topic(image, delta, image_topic_by_id(image, id), record);
    if (!deleted) return "a change of an unknown deleted topic";
    if (record->step == SKIFF__DELETION_STEP__DELETION_STEP_UNDELETE) return undelete_in_image(image, delta, deleted, record->name);
    if (record->step == SKIFF__DELETION_STEP__DELETION_STEP_UPDATE) {
        update_deleted_topic(deleted, record);
        return NULL;
    }
    if (record->step != SKIFF__DELETION_STEP__DELETION_STEP_PURGE) return "an unknown step of a deletion";
    image_drop_tiers(image, deleted->topic);
    image_drop_markers(image, id);
    forget_deleted_topic(image, deleted);
    return NULL;
}

const char *replay_deletion_clock(struct image *image, struct image_delta *delta, const Skiff__DeletionClockRecord *record)
{
    if (record->elapsed_ms < 0) return "a clock that goes back";
    MAP_FOR_EACH (&image->deleted, struct image_deleted_topic, deleted)
        deleted->left_ms = max_i64(deleted->left_ms - record->elapsed_ms, 0);
    delta->deleted_changed = true;
    return NULL;
}

const char *replay_pending_marker(struct image *image, const Skiff__PendingMarkerRecord *record)
{
    struct image_marker marker;
    if (!marker_from_record(record, &marker)) return "a marker without valid values";
    const struct image_topic *topic = image_topic_or_deleted(image, marker.key.topic_id);
    if (!topic || marker.key.partition >= topic->partition_count) return "a marker of an unknown partition";
    mem_free(map_remove(&image->markers, MAP_KEY(&marker.key)));
    if (record->removed) return NULL;
    struct image_marker *kept = mem_alloc(sizeof *kept);
    *kept = marker;
    map_put(&image->markers, MAP_KEY(&kept->key), kept);
    return NULL;
}
