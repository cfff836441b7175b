#include "controller/control/note_control.h"

#include "controller/control/told_replicas.h"
#include "controller/metadata/offline_notes.h"

#include <stdio.h>

void note_put_broker(struct control *control, int32_t broker_id, const char *name, const char *value)
{
    char resource[16] = "";
    if (slice_equal_str(slice_str(note_of_broker(control->image, broker_id, name)), value)) return;
    if (broker_id != NO_BROKER) (void)snprintf(resource, sizeof resource, "%d", broker_id);
    records_add_config(control->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_BROKER, resource, name, value);
}

void note_put_move(struct control *control, const struct image_topic *topic, int32_t partition, const char *value)
{
    char name[NOTE_NAME_MAX];
    if (slice_equal_str(slice_str(note_of_move(topic, partition)), value)) return;
    records_add_config(control->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, topic->name, move_note_name(partition, name),
                       value);
}

void note_put_topic(struct control *control, struct slice topic_name, const char *name, const char *value)
{
    const struct image_topic *topic = image_topic_by_name(control->image, topic_name);
    if (slice_equal_str(slice_str(topic ? image_configs_get(&topic->configs, name) : NULL), value)) return;
    records_add_config(control->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, arena_text(control->arena, topic_name), name,
                       value);
}

void note_pin_topic(struct control *control, struct slice topic_name) { note_put_topic(control, topic_name, NOTE_PINNED, NOTE_SET); }

struct told_failure {
    const struct told_replicas *offline;
    const struct image_broker *broker;
};

static void note_told_failure(void *context, const struct image_topic *topic, int32_t partition, struct offline_note *note)
{
    const struct told_failure *failure = context;
    if (!told_replicas_has(failure->offline, failure->broker->id, topic->id, partition)) return;
    if (note->state == OFFLINE_NOT) note->served_epoch = failure->broker->unfenced_epoch;
    note->state = OFFLINE_AWAY;
}

void offline_notes_on_failed(struct control *control, const struct image_broker *broker)
{
    offline_notes_edit(control->image, control->records, broker->id, note_told_failure, &(struct told_failure){control->offline, broker});
}

static void clear_offline_note(void *keeps_away, const struct image_topic *, int32_t, struct offline_note *note)
{
    if (note->state == OFFLINE_BACK || !*(bool *)keeps_away) note->state = OFFLINE_NOT;
}

void offline_notes_on_unfenced(struct control *control, int32_t broker_id)
{
    offline_notes_edit(control->image, control->records, broker_id, clear_offline_note, &(bool){true});
}

void offline_notes_on_removed(struct control *control, int32_t broker_id)
{
    offline_notes_edit(control->image, control->records, broker_id, clear_offline_note, &(bool){false});
}
