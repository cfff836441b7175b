#include "broker/process/leaderships.h"

#include "common/mem.h"

struct leaderships *leaderships_note(const struct image *image, int32_t broker_id)
{
    struct leaderships *led = mem_alloc(sizeof *led + (size_t)image->partition_count * sizeof *led->keys);
    const struct image_topic *topic = NULL;
    led->broker_id = broker_id;
    for (uint32_t at = 0; (topic = image_next_topic(image, &at));)
        for (int32_t i = 0; i < topic->partition_count; i++)
            if (topic->partitions[i].leader == broker_id) led->keys[led->count++] = (struct image_partition_key){topic->id, i};
    return led;
}

uint32_t leaderships_count_moved(const struct leaderships *led, const struct image *image)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < led->count; i++) {
        const struct image_partition *partition = image_partition_get(image, led->keys[i].topic_id, led->keys[i].partition);
        count += partition && partition->leader != NO_LEADER && partition->leader != led->broker_id;
    }
    return count;
}
