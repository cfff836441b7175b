#include "controller/metadata/notes.h"

#include "common/str.h"

#include <stdio.h>

bool note_is_name(const char *name) { return strncmp(name, NOTE_PREFIX, strlen(NOTE_PREFIX)) == 0; }

const char *note_of_broker(const struct image *image, int32_t broker_id, const char *name)
{
    return image_configs_get(image_broker_configs(image, broker_id), name);
}

const char *move_note_name(int32_t partition, char name[static NOTE_NAME_MAX])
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

const char *old_copy_note_name(int32_t broker_id, char name[static NOTE_NAME_MAX])
{
    (void)snprintf(name, NOTE_NAME_MAX, NOTE_OLD_COPY "%d", broker_id);
    return name;
}
