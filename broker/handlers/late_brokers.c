#include "broker/handlers/late_brokers.h"

#include <string.h>

void late_brokers_apply(struct late_brokers *late, const struct image *image, const struct image_delta *delta, int64_t until_us)
{
    for (uint32_t i = 0; i < delta->brokers.count; i++) {
        const struct image_broker *broker = image_broker_get(image, delta->brokers.ids[i]);
        /* A broker that has only registered is fenced, too, but has never been listed. */
        if (broker && broker->fenced && broker->unfenced_epoch == broker->epoch)
            late->ring[late->count++ % LATE_BROKERS_MAX] = (struct late_broker){.id = broker->id, .until_us = until_us};
    }
}

bool late_brokers_has(const struct late_brokers *late, int32_t broker_id, int64_t now_us)
{
    for (size_t i = 0; i < LATE_BROKERS_MAX && i < late->count; i++)
        if (late->ring[i].id == broker_id && now_us < late->ring[i].until_us) return true;
    return false;
}

static bool has_part(struct slice text, struct slice part)
{
    for (size_t at = 0; at + part.n <= text.n; at++)
        if (memcmp(text.p + at, part.p, part.n) == 0) return true;
    return false;
}

bool late_brokers_are_needed_by(struct slice software_name)
{
    return has_part(software_name, SLICE_LITERAL("rdkafka")) || has_part(software_name, SLICE_LITERAL("confluent-kafka"));
}
