#include "controller/metadata/image_losses.h"

#include "common/assert.h"
#include "common/mem.h"

#include <string.h>

struct topic_losses {
    int32_t count;
    struct log_losses partitions[];
};

const struct log_losses *image_losses_get(const struct image_topic *topic, int32_t partition)
{
    if (!topic || !topic->losses || partition < 0 || partition >= topic->losses->count) return NULL;
    return topic->losses->partitions[partition].count > 0 ? &topic->losses->partitions[partition] : NULL;
}

static void grow_topic_losses(struct image_topic *topic, const struct topic_losses *from)
{
    struct topic_losses *grown = mem_alloc(sizeof *grown + (size_t)topic->partition_count * sizeof *grown->partitions);
    grown->count = topic->partition_count;
    if (from) memcpy(grown->partitions, from->partitions, (size_t)from->count * sizeof *from->partitions);
    mem_free(topic->losses);
    topic->losses = grown;
}

void image_losses_add(struct image_topic *topic, int32_t partition, struct log_loss loss)
{
    ASSERT(partition >= 0 && partition < topic->partition_count);
    if (!topic->losses || partition >= topic->losses->count) grow_topic_losses(topic, topic->losses);
    struct log_losses *losses = &topic->losses->partitions[partition];
    while (losses->count > 0 && losses->items[losses->count - 1].end_offset >= loss.end_offset) losses->count--;
    if (losses->count == LOG_LOSSES_MAX) memmove(losses->items, losses->items + 1, --losses->count * sizeof *losses->items);
    losses->items[losses->count++] = loss;
}

void image_losses_copy(struct image_topic *to, const struct image_topic *from)
{
    ASSERT(!to->losses && to->partition_count == from->partition_count);
    if (from->losses) grow_topic_losses(to, from->losses);
}

bool image_delta_has_loss(const struct image_delta *delta)
{
    for (uint32_t i = 0; i < delta->partition_count; i++) {
        const struct partition_change *change = &delta->partitions[i];
        const struct log_losses *losses = image_losses_get(change->topic, change->partition);
        if (losses && losses->items[losses->count - 1].leader_epoch > change->old_leader_epoch) return true;
    }
    return false;
}
