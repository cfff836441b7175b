/* What an image knows of the object store. See image.h and image_edit.h. */
#include "common/mem.h"
#include "controller/metadata/image_edit.h"

const struct image_tier *image_tier_get(const struct image *image, struct uuid topic_id, int32_t partition)
{
    static const struct image_tier none;
    struct image_partition_key key = {topic_id, partition};
    const struct image_tier *tier = map_count(&image->tiers) > 0 ? map_get(&image->tiers, MAP_KEY(&key)) : NULL;
    return tier ? tier : &none;
}

void image_set_tier(struct image *image, const struct image_tier *tier)
{
    struct image_tier *known = map_get(&image->tiers, MAP_KEY(&tier->key));
    struct image_tier *kept = known ? known : mem_alloc(sizeof *kept);
    *kept = *tier;
    if (!known) map_put(&image->tiers, MAP_KEY(&kept->key), kept);
}

void image_set_leftovers(struct image *image, struct uuid topic_id, bool has_some)
{
    mem_free(map_remove(&image->leftovers, MAP_KEY(&topic_id)));
    if (!has_some) return;
    struct uuid *kept = mem_alloc(sizeof *kept);
    *kept = topic_id;
    map_put(&image->leftovers, MAP_KEY(kept), kept);
}

void image_drop_tiers(struct image *image, const struct image_topic *topic)
{
    uint32_t count = map_count(&image->tiers);
    for (int32_t i = 0; i < topic->partition_count && map_count(&image->tiers) > 0; i++) {
        struct image_partition_key key = {topic->id, i};
        mem_free(map_remove(&image->tiers, MAP_KEY(&key)));
    }
    if (map_count(&image->tiers) < count) image_set_leftovers(image, topic->id, true);
}
