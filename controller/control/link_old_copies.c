#include "controller/control/link_old_copies.h"

#include "controller/metadata/image_deleted.h"
#include "controller/metadata/links.h"
#include "controller/metadata/notes.h"

void link_old_copies_on_cut(struct control *control, const struct image_topic *topic)
{
    if (!image_configs_get(&topic->configs, NOTE_WAS_CUT))
        records_add_config(control->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, topic->name, NOTE_WAS_CUT, NOTE_SET);
}

/* The replicas of a deleted topic that were in sync are in its ELRs. */
static bool has_replica_in_topic(const struct image_topic *topic, int32_t broker_id, bool counts_in_sync)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *partition = &topic->partitions[i];
        bool is_in_sync = node_ids_contain(image_isr(partition), broker_id) || node_ids_contain(image_elr(partition), broker_id);
        if ((counts_in_sync || !is_in_sync) && node_ids_contain(image_replicas(partition), broker_id)) return true;
    }
    return false;
}

/* A note outlives restarts until the broker's logs of its topic are in sync. It must go then, or each later restart would copy them
 * anew. */
static void update_old_copy_notes(struct control *control, int32_t broker_id, bool is_old_copy)
{
    char name[NOTE_NAME_MAX];
    const struct image_topic *topic = NULL;
    old_copy_note_name(broker_id, name);
    for (uint32_t at = 0; (topic = image_next_topic_or_deleted(control->image, &at));) {
        bool is_noted = image_configs_get(&topic->configs, name) != NULL;
        bool may_be_old = is_noted || (is_old_copy && image_configs_get(&topic->configs, NOTE_WAS_CUT));
        bool needs_note = may_be_old && has_replica_in_topic(topic, broker_id, is_old_copy);
        if (needs_note == is_noted) continue;
        records_add_config(control->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, topic->name, name,
                           needs_note ? NOTE_SET : NULL);
        records_cut(control->records);
    }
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
    update_old_copy_notes(control, request->broker_id, has_old_directory(before, request));
}

void link_old_copies_on_leaving(struct control *control, int32_t broker_id) { update_old_copy_notes(control, broker_id, false); }
