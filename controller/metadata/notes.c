#include "controller/metadata/notes.h"

#include "common/str.h"

#include <stdio.h>

#define NOTE_NAME_MAX 48

bool note_is_name(const char *name) { return strncmp(name, NOTE_PREFIX, strlen(NOTE_PREFIX)) == 0; }

const char *note_of_broker(const struct image *image, int32_t broker_id, const char *name)
{
    return image_configs_get(image_broker_configs(image, broker_id), name);
}

static const char *move_note_name(int32_t partition, char name[static NOTE_NAME_MAX])
{
    (void)snprintf(name, NOTE_NAME_MAX, NOTE_MOVE "%d", partition);
    return name;
}

const char *note_of_move(const struct image_topic *topic, int32_t partition)
{
    char name[NOTE_NAME_MAX];
    return image_configs_get(&topic->configs, move_note_name(partition, name));
}

int32_t note_moved_partition(const char *name)
{
    int64_t partition = 0;
    bool is_move = strncmp(name, NOTE_MOVE, strlen(NOTE_MOVE)) == 0 && str_parse_i64(slice_str(name + strlen(NOTE_MOVE)), &partition);
    return is_move ? (int32_t)partition : -1;
}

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

void note_pin_topic(struct control *control, struct slice topic_name)
{
    const struct image_topic *topic = image_topic_by_name(control->image, topic_name);
    if (topic && image_configs_get(&topic->configs, NOTE_PINNED)) return;
    const char *resource = (const char *)arena_printf(control->arena, "%.*s", SLICE_ARG(topic_name)).p;
    records_add_config(control->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, resource, NOTE_PINNED, NOTE_SET);
}
