#include "controller/control/link_old_copies.h"

#include "controller/control/note_control.h"
#include "controller/metadata/features.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/links.h"

void link_old_copies_on_cut(struct control *control, const struct image_topic *topic)
{
    if (image_feature_level(control->image, FEATURE_SKIFF) >= SKIFF_LEVEL_STANDBY && !image_configs_get(&topic->configs, NOTE_WAS_CUT))
        records_add_config(control->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, topic->name, NOTE_WAS_CUT, NOTE_SET);
}

static bool has_replica_of_cut_topic(const struct image *image, int32_t broker_id, bool counts_in_sync)
{
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic_or_deleted(image, &at));) {
        if (!image_configs_get(&topic->configs, NOTE_WAS_CUT)) continue;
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
    if (has_old_directory(before, request) && has_replica_of_cut_topic(control->image, request->broker_id, true))
        note_put_broker(control, request->broker_id, NOTE_OLD_COPY, NOTE_SET);
    else
        link_old_copies_on_leaving(control, request->broker_id);
}

/* The note outlives restarts until all those logs are in sync. It must go then, or each later restart would copy them anew. */
void link_old_copies_on_leaving(struct control *control, int32_t broker_id)
{
    if (note_of_broker(control->image, broker_id, NOTE_OLD_COPY) && !has_replica_of_cut_topic(control->image, broker_id, false))
        note_put_broker(control, broker_id, NOTE_OLD_COPY, NULL);
}
