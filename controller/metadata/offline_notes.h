/* Replicas whose log directory is offline (KIP-858), as notes of their topics. All brokers show them to clients, no controller elects them,
 * and their own broker makes no new log for them. No state. */
#ifndef SKIFF_CONTROLLER_METADATA_OFFLINE_NOTES_H
#define SKIFF_CONTROLLER_METADATA_OFFLINE_NOTES_H

#include "controller/metadata/records.h"

struct offline_note {
    enum offline_state {
        OFFLINE_NOT = 0,
        OFFLINE_AWAY = 'a',
        OFFLINE_BACK = 'b' /* its directory is registered again, but may not have the new broker epoch yet */
    } state;
    int64_t served_epoch; /* the last broker epoch in which the replica can have taken records */
};

struct offline_note offline_note_get(const struct image_topic *topic, int32_t partition, int32_t broker_id);
static inline bool offline_note_is_away(const struct image_topic *topic, int32_t partition, int32_t broker_id)
{
    return topic->configs.count > 0 && offline_note_get(topic, partition, broker_id).state == OFFLINE_AWAY;
}

/* Calls `edit` for each partition of the cluster, and writes the changed notes after any records that `edit` writes. */
typedef void offline_edit_fn(void *context, const struct image_topic *topic, int32_t partition, struct offline_note *note);
void offline_notes_edit(const struct image *image, struct records *records, int32_t broker_id, offline_edit_fn *edit, void *context);

#endif
