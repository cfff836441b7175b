/* One note, NOTE_OFFLINE "BROKER.GROUP", covers a group of partitions. Its value has a field for each, and a comma after it. The field is
 * empty, or the state's letter and the epoch: "a17,,a17,". */
#include "controller/metadata/offline_notes.h"

#include "common/str.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/notes.h"

#include <stdio.h>

#define NOTE_PARTITIONS   128
#define NOTE_FIELD_MAX    24
#define OFFLINE_NAME_SIZE 64

static const char *offline_note_name(int32_t partition, int32_t broker_id, char name[static OFFLINE_NAME_SIZE])
{
    (void)snprintf(name, OFFLINE_NAME_SIZE, NOTE_OFFLINE "%d.%d", broker_id, partition / NOTE_PARTITIONS);
    return name;
}

/* Elections ask for each replica, so the name is made only for a topic that has such notes. */
static struct slice offline_fields(const struct image_topic *topic, int32_t partition, int32_t broker_id)
{
    char name[OFFLINE_NAME_SIZE];
    for (uint32_t i = 0; i < topic->configs.count; i++)
        if (strncmp(topic->configs.items[i].name, NOTE_OFFLINE, strlen(NOTE_OFFLINE)) == 0)
            return slice_str(image_configs_get(&topic->configs, offline_note_name(partition, broker_id, name)));
    return SLICE_NULL;
}

static struct offline_note take_offline_field(struct slice *fields)
{
    struct offline_note note = {OFFLINE_NOT, 0};
    struct slice field;
    if (str_split(fields, ',', &field) && field.n > 1 && str_parse_i64(slice_make(field.p + 1, field.n - 1), &note.served_epoch))
        note.state = field.p[0] == OFFLINE_BACK ? OFFLINE_BACK : OFFLINE_AWAY;
    return note;
}

struct offline_note offline_note_get(const struct image_topic *topic, int32_t partition, int32_t broker_id)
{
    struct slice fields = offline_fields(topic, partition, broker_id), skipped;
    for (int32_t i = 0; i < partition % NOTE_PARTITIONS && str_split(&fields, ',', &skipped); i++) continue;
    return take_offline_field(&fields);
}

static void edit_offline_group(struct records *records, const struct image_topic *topic, int32_t first, int32_t broker_id,
                               offline_edit_fn *edit, void *context)
{
    char name[OFFLINE_NAME_SIZE], text[NOTE_PARTITIONS * NOTE_FIELD_MAX];
    struct slice before = offline_fields(topic, first, broker_id), fields = before;
    const char *value = NULL;
    size_t used = 0;
    for (int32_t i = first; i < first + NOTE_PARTITIONS && i < topic->partition_count; i++) {
        struct offline_note note = take_offline_field(&fields);
        edit(context, topic, i, &note);
        if (note.state != OFFLINE_NOT) {
            used += (size_t)snprintf(text + used, NOTE_FIELD_MAX, "%c%lld", (char)note.state, (long long)note.served_epoch);
            value = text;
        }
        text[used++] = ',';
    }
    text[used] = '\0';
    if (slice_equal_str(before, value)) return;
    records_add_config(records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, topic->name, offline_note_name(first, broker_id, name),
                       value);
    records_cut(records);
}

void offline_notes_edit(const struct image *image, struct records *records, int32_t broker_id, offline_edit_fn *edit, void *context)
{
    const struct image_topic *topic;
    for (uint32_t at = 0; (topic = image_next_topic_or_deleted(image, &at));)
        for (int32_t first = 0; first < topic->partition_count; first += NOTE_PARTITIONS)
            edit_offline_group(records, topic, first, broker_id, edit, context);
}
