#include "controller/control/deletion_control.h"

#include "common/checked.h"
#include "common/config/topic_config.h"
#include "common/str.h"
#include "controller/control/note_control.h"
#include "controller/control/partition_edit.h"
#include "controller/control/topic_defaults.h"
#include "controller/metadata/deleted_records.h"
#include "controller/metadata/safe_defaults.h"
#include "proto/pb.h"

#define NEW_CLUSTER_DELAY_MS INT64_C(3600000)
#define SCHEMA_ID_STEP       1000000

/* ---- deleting ---- */

void deletion_bootstrap(struct control *control) { note_put_broker(control, NO_BROKER, NOTE_KEEPS_DELETED, NOTE_SET); }

bool deletion_is_enabled(const struct control *control)
{
    return control->settings->is_topic_deletion_enabled && setting_number_in_force(control->image, NULL, CONFIG_DELETE_TOPIC_ENABLE);
}

static int64_t deletion_delay_ms(const struct control *control, const struct image_topic *topic)
{
    const char *own = image_configs_get(&topic->configs, topic_config_table[TOPIC_CONFIG_FILE_DELETE_DELAY_MS].name);
    struct topic_default set = topic_default_find(control, TOPIC_CONFIG_FILE_DELETE_DELAY_MS);
    int64_t delay_ms = 0;
    if (own && str_parse_i64(str_trim(slice_str(own)), &delay_ms)) return delay_ms;
    if (set.source != CONFIG_SOURCE_DEFAULT && str_parse_i64(str_trim(set.text), &delay_ms)) return delay_ms;
    return note_of_broker(control->image, NO_BROKER, NOTE_KEEPS_DELETED) ? NEW_CLUSTER_DELAY_MS : 0;
}

/* If too few complete replicas would be left without the added ones, these stay in place of others. */
static void cancel_reassignments(struct control *control, const struct image_topic *topic)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        struct partition_edit edit;
        if (!image_reassignment_get(control->image, topic->id, i)) continue;
        partition_edit_begin(&edit, control, topic, i);
        if (!partition_edit_revert(&edit)) {
            partition_edit_begin(&edit, control, topic, i);
            partition_edit_cut_short(&edit);
        }
        partition_edit_commit(&edit, control->records);
        records_cut(control->records);
    }
    for (uint32_t i = 0; i < topic->configs.count; i++) {
        int32_t moved = note_moved_partition(topic->configs.items[i].name);
        if (moved >= 0) note_put_move(control, topic, moved, NULL);
    }
}

static void note_reuse_of_name(struct control *control, const char *name)
{
    const struct image_deleted_topic *earlier = map_get(&control->image->deleted_names, slice_str(name));
    if (!earlier || earlier->was_name_reused) return;
    struct image_deleted_topic next = *earlier;
    next.name = NULL;
    next.was_name_reused = true;
    records_add_deleted_topic(control->records, SKIFF__DELETION_STEP__DELETION_STEP_UPDATE, earlier->topic->id, &next);
}

/* Records still name the ids of the deleted topic. The registry gives them out in order, so a wide step leaves them behind. */
static void pass_old_schema_ids(struct control *control)
{
    int64_t floor = 0;
    (void)str_parse_i64(slice_str(note_of_broker(control->image, NO_BROKER, NOTE_SCHEMA_IDS)), &floor);
    note_put_broker(control, NO_BROKER, NOTE_SCHEMA_IDS, ARENA_TEXT(control->arena, "%lld", (long long)floor + SCHEMA_ID_STEP));
}

const char *deletion_why_final(const struct control *control, const struct image_topic *topic)
{
    /* The state in the coordinators' topics must not come back after clients have gone on without it. */
    if (topic_is_of_coordinators(slice_str(topic->name))) return "the coordinators' topics are never kept";
    return deletion_delay_ms(control, topic) > 0 ? NULL : "no file.delete.delay.ms or log.segment.delete.delay.ms above 0 is set for it";
}

void deletion_begin(struct control *control, const struct image_topic *topic)
{
    int64_t delay_ms = deletion_delay_ms(control, topic);
    note_reuse_of_name(control, topic->name);
    if (strcmp(topic->name, SCHEMAS_TOPIC) == 0 && safe_defaults_apply(control->image)) pass_old_schema_ids(control);
    if (deletion_why_final(control, topic)) {
        records_add_remove_topic(control->records, topic->id);
        records_cut(control->records);
        return;
    }
    struct image_deleted_topic deleted = {.deleted_ms = control->wall_ms,
                                          .delay_ms = delay_ms,
                                          .left_ms = saturating_add_i64(delay_ms, control->uncounted_ms),
                                          .next_producer_id = control->image->next_producer_id};
    cancel_reassignments(control, topic);
    records_add_deleted_topic(control->records, SKIFF__DELETION_STEP__DELETION_STEP_KEEP, topic->id, &deleted);
}

void deletion_count_time(struct control *control)
{
    if (map_count(&control->image->deleted) == 0) return;
    records_add_deletion_clock(control->records, control->uncounted_ms);
    MAP_FOR_EACH (&control->image->deleted, const struct image_deleted_topic, deleted)
        if (deleted->left_ms <= control->uncounted_ms)
            records_add_deleted_topic(control->records, SKIFF__DELETION_STEP__DELETION_STEP_PURGE, deleted->topic->id, NULL);
}

/* ---- reports of brokers ---- */

static void take_topic_report(struct control *control, int32_t broker_id, const Skiff__DeletedTopicReport *report)
{
    struct uuid id;
    const struct image_deleted_topic *now = pb_uuid(report->topic_id, &id) ? image_deleted_get(control->image, id) : NULL;
    if (!now) return;
    bool is_dropped = report->wants_drop && !node_ids_contain(image_dropped_by(now), broker_id) && now->dropped_count < BROKERS_MAX;
    if (!is_dropped && report->delay_ms <= now->delay_ms) return;
    struct image_deleted_topic next = *now;
    next.name = NULL;
    next.delay_ms = max_i64(now->delay_ms, report->delay_ms);
    next.left_ms = saturating_add_i64(now->left_ms, next.delay_ms - now->delay_ms);
    next.dropped_by = arena_calloc(control->arena, now->dropped_count + 1, sizeof *next.dropped_by);
    memcpy(next.dropped_by, now->dropped_by, now->dropped_count * sizeof *next.dropped_by);
    if (is_dropped) next.dropped_by[next.dropped_count++] = broker_id;
    records_add_deleted_topic(control->records, SKIFF__DELETION_STEP__DELETION_STEP_UPDATE, id, &next);
}

static bool is_marker_of_this_deletion(const struct image *image, const struct image_marker_key *key)
{
    const struct image_deleted_topic *deleted = image_deleted_get(image, key->topic_id);
    return deleted && key->partition < deleted->topic->partition_count &&
           deleted->topic->partitions[key->partition].leader_epoch == key->leader_epoch;
}

static void take_marker_report(struct control *control, const Skiff__PendingMarkerRecord *report)
{
    struct image_marker marker;
    if (!marker_from_record(report, &marker)) return;
    bool is_pending = image_marker_get(control->image, &marker.key) != NULL;
    if (report->removed ? is_pending : !is_pending && is_marker_of_this_deletion(control->image, &marker.key))
        records_add_pending_marker(control->records, marker, report->removed);
}

void deletion_take_report(struct control *control, const Skiff__ReportDeletedRequest *request)
{
    for (size_t i = 0; i < request->n_topics; i++) take_topic_report(control, request->broker_id, request->topics[i]);
    for (size_t i = 0; i < request->n_markers; i++) take_marker_report(control, request->markers[i]);
}
