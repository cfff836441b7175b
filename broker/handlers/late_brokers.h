/* Brokers that were fenced a moment ago, and that Metadata still lists for one kind of client.
 *
 * A transactional producer of librdkafka (seen in 2.16) waits for ever if the coordinator that it remembers for a group has left the list
 * of brokers. While that broker is listed, the producer finds it dead and looks for the new one. Kafka lists a dead broker until its
 * session ends; Skiff fences it in milliseconds. So these clients see it for as long as they would on Kafka. It leads nothing. */
#ifndef SKIFF_BROKER_HANDLERS_LATE_BROKERS_H
#define SKIFF_BROKER_HANDLERS_LATE_BROKERS_H

#include "controller/metadata/delta.h"

#define LATE_BROKERS_MAX 8 /* with more, the oldest is forgotten */

struct late_brokers {
    struct late_broker {
        int32_t id;
        int64_t until_us;
    } ring[LATE_BROKERS_MAX];
    size_t count;
};

/* Notes the brokers that `delta` has fenced. They count until `until_us`. */
void late_brokers_apply(struct late_brokers *late, const struct image *image, const struct image_delta *delta, int64_t until_us);
bool late_brokers_has(const struct late_brokers *late, int32_t broker_id, int64_t now_us);
/* Whether a client that gives this name in ApiVersions is librdkafka, or one of its bindings. */
bool late_brokers_are_needed_by(struct slice software_name);

#endif
