#include "controller/metadata/demotion.h"

#include "controller/metadata/notes.h"

#include <stdio.h>
#include <stdlib.h>

#define TIMEOUT_PER_PARTITION_US 4

struct demotion demotion_of(const struct image *image, int32_t broker_id)
{
    const char *text = note_of_broker(image, broker_id, NOTE_DEMOTION);
    const struct image_broker *broker = text ? image_broker_get(image, broker_id) : NULL;
    char *rest = NULL;
    if (!broker || strtoll(text, &rest, 10) != broker->epoch) return (struct demotion){0};
    unsigned long level = strtoul(rest, &rest, 10);
    if (level > DEMOTION_STALLED) return (struct demotion){0};
    return (struct demotion){(enum demotion_level)level, (uint32_t)strtoul(rest, NULL, 10)};
}

const char *demotion_text(struct demotion demotion, int64_t broker_epoch, char text[static DEMOTION_TEXT_MAX])
{
    (void)snprintf(text, DEMOTION_TEXT_MAX, "%lld %d %u", (long long)broker_epoch, (int)demotion.level, demotion.count);
    return demotion.count > 0 ? text : NULL;
}

int64_t demotion_configured_ms(const struct config *config)
{
    return config_flag(config, CONFIG_BROKER_DEMOTION_ENABLE) ? config_number(config, CONFIG_BROKER_DEMOTION_TIMEOUT_MS) : 0;
}

int64_t demotion_timeout_us(const struct image *image, int64_t configured_ms)
{
    if (configured_ms == 0) return 0;
    return configured_ms * 1000 + image->partition_count * TIMEOUT_PER_PARTITION_US;
}

/* The nearest active broker in one direction that is not `taken`. Unsigned distances wrap around, which closes the ring. */
static int32_t nearest_in_ring(const struct image *image, int32_t from, bool is_upwards, struct node_ids taken)
{
    int32_t nearest = NO_BROKER;
    uint32_t least = UINT32_MAX;
    const struct image_broker *broker = NULL;
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));) {
        uint32_t distance = (uint32_t)(is_upwards ? broker->id - from : from - broker->id);
        if (distance == 0 || distance > least || !image_broker_is_active(broker) || node_ids_contain(taken, broker->id)) continue;
        least = distance;
        nearest = broker->id;
    }
    return nearest;
}

uint32_t demotion_neighbours(const struct image *image, int32_t broker_id, int32_t out[static NEIGHBOURS_MAX])
{
    uint32_t count = 0;
    if (map_count(&image->brokers) < 3 || !image_is_active(image, broker_id)) return 0;
    for (; count < NEIGHBOURS_MAX; count++) {
        out[count] = nearest_in_ring(image, broker_id, count % 2 == 0, (struct node_ids){out, count});
        if (out[count] == NO_BROKER) break;
    }
    return count;
}
