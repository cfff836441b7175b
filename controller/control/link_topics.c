#include "controller/control/link_topics.h"

#include "common/checked.h"
#include "controller/control/config_control.h"
#include "controller/control/topic_control.h"
#include "controller/metadata/config_resource.h"
#include "controller/metadata/safe_defaults.h"
#include "proto/codec_build.h"
#include "proto/pb_build.h"

enum { OPERATION_SET, OPERATION_DELETE };

struct topic_sync {
    struct control *control;
    const Skiff__Link *link;
    struct create_topics_request creation;
    const char **notes; /* of the topics in `creation` */
    struct create_partitions_request growth;
    struct refusal refusal;
};

void linked_topic_write(struct control *control, const struct image_topic *topic, const Skiff__LinkedTopic *linked)
{
    const char *text = linked ? link_note_text(&linked->base, control->arena) : NULL;
    if (!slice_equal_str(slice_str(image_configs_get(&topic->configs, NOTE_LINKED)), text))
        records_add_config(control->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, topic->name, NOTE_LINKED, text);
    records_cut(control->records);
}

Skiff__LinkedTopic *linked_topic_new(struct control *control, const char *link, const Skiff__LinkTopicChange *change)
{
    Skiff__LinkedTopic *linked = PB_NEW(control->arena, linked_topic);
    linked->link = pb_lend(link);
    linked->source_id = change->source_id;
    linked->settings = change->settings;
    linked->n_settings = change->n_settings;
    linked->source_settings = change->source_settings;
    linked->n_source_settings = change->n_source_settings;
    linked->began_ms = control->wall_ms;
    return linked;
}

static void note_sync_error(struct topic_sync *sync, struct slice topic, enum kafka_error error, struct slice message)
{
    if (!error) return;
    sync->refusal.error = (enum kafka_error)error;
    sync->refusal.message = arena_explain(sync->control->arena, "topic %.*s: %.*s", QUOTE_ARG(topic), QUOTE_ARG(message));
}

static int16_t replicas_of_link(const struct control *control, const Skiff__Link *link)
{
    if (link->replication_factor > 0) return (int16_t)min_i32(link->replication_factor, INT16_MAX);
    if (control->settings->default_replication_factor > 1) return control->settings->default_replication_factor;
    if (control->settings->default_replication_factor == 0 && safe_defaults_apply(control->image)) return -1; /* then it grows, too */
    return (int16_t)min_i64(map_count(&control->image->brokers), SAFE_REPLICAS);
}

static void plan_linked_topic(struct topic_sync *sync, const Skiff__LinkTopicChange *change)
{
    struct arena *arena = sync->control->arena;
    sync->notes[sync->creation.topics_count] = link_note_text(&linked_topic_new(sync->control, sync->link->name, change)->base, arena);
    struct create_topics_request_topics *topic = CODEC_ADD(arena, &sync->creation, topics, create_topics_request_topics);
    topic->name = slice_str(change->name);
    topic->num_partitions = change->partition_count;
    topic->replication_factor = replicas_of_link(sync->control, sync->link);
    for (size_t i = 0; i < change->n_settings; i++)
        *CODEC_ADD(arena, topic, configs, create_topics_request_configs) =
            (struct create_topics_request_configs){slice_str(change->settings[i]->name), slice_str(change->settings[i]->value)};
}

static void follow_settings(struct topic_sync *sync, const struct image_topic *topic, Skiff__LinkedTopic *linked,
                            const Skiff__LinkTopicChange *change)
{
    struct incremental_alter_configs_request_resources edits = {.resource_type = CONFIG_RESOURCE_TOPIC,
                                                                .resource_name = slice_str(topic->name)};
    struct incremental_alter_configs_response response = {0};
    for (size_t i = 0; i < TOPIC_CONFIG_COUNT; i++) {
        const char *name = topic_config_table[i].name, *here = image_configs_get(&topic->configs, name);
        struct slice wanted = slice_str(link_setting_find(change->settings, change->n_settings, name));
        bool is_overridden = here && !slice_equal_str(slice_str(here), link_setting_find(linked->settings, linked->n_settings, name));
        if (is_overridden || slice_equal_str(wanted, here)) continue;
        *CODEC_ADD(sync->control->arena, &edits, configs, incremental_alter_configs_request_configs) =
            (struct incremental_alter_configs_request_configs){
                .name = slice_str(name), .config_operation = slice_is_null(wanted) ? OPERATION_DELETE : OPERATION_SET, .value = wanted};
    }
    if (edits.configs_count > 0) {
        config_incremental_alter(sync->control, &(struct incremental_alter_configs_request){.resources = &edits, .resources_count = 1},
                                 &response);
        note_sync_error(sync, edits.resource_name, response.responses[0].error_code, response.responses[0].error_message);
        if (response.responses[0].error_code) return;
    }
    linked->settings = change->settings;
    linked->n_settings = change->n_settings;
    linked->source_settings = change->source_settings;
    linked->n_source_settings = change->n_source_settings;
    linked_topic_write(sync->control, topic, linked);
}

static void follow_linked_topic(struct topic_sync *sync, const struct image_topic *topic, const Skiff__LinkTopicChange *change)
{
    struct arena *arena = sync->control->arena;
    Skiff__LinkedTopic *linked = linked_topic_read(topic, arena);
    if (!linked || linked->has_ended || linked->is_paused || strcmp(linked->link, sync->link->name) != 0) return;
    follow_settings(sync, topic, linked, change);
    if (change->partition_count > topic->partition_count)
        *CODEC_ADD(arena, &sync->growth, topics, create_partitions_request_topics) = (struct create_partitions_request_topics){
            .name = slice_str(topic->name), .count = change->partition_count, .assignments_count = -1};
}

/* Nothing is cut. If a record has arrived since the broker found the topic empty, it stays, and the partition gets stuck. */
static void adopt_empty_topic(const struct topic_sync *sync, const struct image_topic *topic, const Skiff__LinkTopicChange *change)
{
    if (!slice_equal(pb_slice(change->topic_id), MAP_KEY(&topic->id))) return;
    Skiff__LinkedTopic *linked = linked_topic_new(sync->control, sync->link->name, change);
    linked->n_settings = 0; /* the next round applies them */
    linked_topic_write(sync->control, topic, linked);
}

struct refusal link_topics_sync(struct control *control, const Skiff__Link *link, const Skiff__LinkChange *change)
{
    struct topic_sync sync = {control, link, .notes = arena_calloc(control->arena, change->n_topics, sizeof(char *))};
    struct create_topics_response created = {0};
    struct create_partitions_response grown = {0};
    for (size_t i = 0; i < change->n_topics && !link->is_paused; i++) {
        struct slice name = slice_str(change->topics[i]->name);
        const struct image_topic *topic = image_topic_by_name(control->image, name);
        if (topic && link_may_adopt(link, topic))
            adopt_empty_topic(&sync, topic, change->topics[i]);
        else if (topic)
            follow_linked_topic(&sync, topic, change->topics[i]);
        else if (link_wants_topic(link, name))
            plan_linked_topic(&sync, change->topics[i]);
    }
    if (sync.creation.topics_count > 0) topic_create_linked(control, &sync.creation, sync.notes, &created);
    if (sync.growth.topics_count > 0) topic_create_partitions(control, &sync.growth, &grown);
    CODEC_EACH (result, &created, topics) note_sync_error(&sync, result->name, result->error_code, result->error_message);
    CODEC_EACH (result, &grown, results) note_sync_error(&sync, result->name, result->error_code, result->error_message);
    return sync.refusal;
}

/* The link's settings in place of the copied ones. A replaced value was the source's, unless the source's settings say otherwise. */
static Skiff__LinkTopicChange *with_link_settings(const struct topic_sync *sync, const Skiff__LinkedTopic *linked)
{
    struct arena *arena = sync->control->arena;
    const Skiff__Link *link = sync->link;
    Skiff__LinkTopicChange *change = PB_NEW(arena, link_topic_change);
    for (size_t i = 0; i < linked->n_source_settings; i++) PB_ADD(arena, change, source_settings, linked->source_settings[i]);
    for (size_t i = 0; i < linked->n_settings; i++)
        if (!link_setting_find(link->settings, link->n_settings, linked->settings[i]->name))
            PB_ADD(arena, change, settings, linked->settings[i]);
    for (size_t i = 0; i < link->n_settings; i++) {
        const struct setting *known = setting_find(topic_config_table, TOPIC_CONFIG_COUNT, slice_str(link->settings[i]->name));
        if (!known || link_setting_find(change->settings, change->n_settings, known->name)) continue;
        PB_ADD(arena, change, settings, link->settings[i]);
        if (link_setting_find(change->source_settings, change->n_source_settings, known->name)) continue;
        const char *replaced = link_setting_find(linked->settings, linked->n_settings, known->name);
        Skiff__LinkSetting *theirs = PB_NEW(arena, link_setting);
        theirs->name = pb_lend(known->name);
        theirs->value = pb_lend(replaced ? replaced : known->default_text);
        PB_ADD(arena, change, source_settings, theirs);
    }
    return change;
}

void link_topics_configure(struct control *control, const Skiff__Link *link)
{
    struct topic_sync sync = {control, link, .notes = NULL};
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic(control->image, &at));) {
        Skiff__LinkedTopic *linked = linked_topic_read(topic, control->arena);
        if (!linked || linked->has_ended || linked->n_settings == 0 || strcmp(linked->link, link->name) != 0) continue;
        follow_settings(&sync, topic, linked, with_link_settings(&sync, linked));
    }
}
