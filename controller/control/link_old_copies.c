#include "controller/control/link_old_copies.h"

#include "controller/control/note_control.h"
#include "controller/metadata/features.h"
#include "controller/metadata/links.h"

static bool has_linked_replica(const struct image *image, int32_t broker_id, bool counts_in_sync)
{
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic(image, &at));) {
        if (!image_configs_get(&topic->configs, NOTE_LINKED)) continue;
        for (int32_t i = 0; i < topic->partition_count; i++) {
            const struct image_partition *partition = &topic->partitions[i];
            bool counts = counts_in_sync || !node_ids_contain(image_isr(partition), broker_id);
            if (counts && node_ids_contain(image_replicas(partition), broker_id)) return true;
        }
    }
    return false;
}

static bool has_old_directory(const struct image_broker *before, const Skiff__RegisterBrokerRequest *request)
{
    for (size_t i = 0; i < request->n_directories; i++) {
        int64_t epoch = request->directories[i]->written_epoch;
        if (epoch > 0 && (!before || epoch < before->unfenced_epoch)) return true;
    }
    return false;
}

void link_old_copies_on_registration(struct control *control, const struct image_broker *before,
                                     const Skiff__RegisterBrokerRequest *request)
{
    const struct image *image = control->image;
    if (image_feature_level(image, FEATURE_SKIFF) < SKIFF_LEVEL_STANDBY) return;
    if (has_old_directory(before, request) && has_linked_replica(image, request->broker_id, true))
        note_put_broker(control, request->broker_id, NOTE_OLD_COPY, NOTE_SET);
    else
        link_old_copies_on_leaving(control, request->broker_id);
}

/* The note outlives restarts until all those logs have been compared. It must go then, because a compacted log often differs from its
 * leader's after an ordinary outage, and would be copied anew. */
void link_old_copies_on_leaving(struct control *control, int32_t broker_id)
{
    if (note_of_broker(control->image, broker_id, NOTE_OLD_COPY) && !has_linked_replica(control->image, broker_id, false))
        note_put_broker(control, broker_id, NOTE_OLD_COPY, NULL);
}
