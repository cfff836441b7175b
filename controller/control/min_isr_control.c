#include "controller/control/min_isr_control.h"

#include "common/mutant.h"
#include "controller/control/note_control.h"
#include "controller/control/replication_control.h"
#include "controller/metadata/safe_defaults.h"

/* During a reassignment a partition has more replicas than it will keep, or has not yet got those that it will have. */
static bool is_replicated(const struct image *image, const struct image_topic *topic, bool was_replicated)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *partition = &topic->partitions[i];
        uint32_t removing = image_removing(image_reassignment_get(image, topic->id, i)).count;
        if (was_replicated ? partition->replica_count < SAFE_REPLICAS : partition->isr_count < SAFE_REPLICAS + removing) return false;
    }
    return !MUTANT("min_isr_stays_one");
}

uint32_t min_isr_follow_replicas(struct control *control, uint32_t count_max)
{
    const struct image *image = control->image;
    const struct image_topic *topic = NULL;
    uint32_t count = 0;
    if (!safe_defaults_apply(image)) return 0;
    for (uint32_t at = 0; count < count_max && (topic = image_next_topic(image, &at));) {
        bool was_replicated = image_configs_get(&topic->configs, NOTE_REPLICATED) != NULL;
        if (image_topic_config(image, topic, "min.insync.replicas", "min.insync.replicas") && !was_replicated) continue;
        if (is_replicated(image, topic, was_replicated) == was_replicated) continue;
        note_put_topic(control, slice_str(topic->name), NOTE_REPLICATED, was_replicated ? NULL : NOTE_SET);
        if (!image_topic_config(image, topic, "min.insync.replicas", "min.insync.replicas"))
            replication_min_isr_changes(control, topic, was_replicated ? 1 : SAFE_MIN_ISR);
        records_cut(control->records);
        count++;
    }
    return count;
}
