/* Finds and parses the schemas that records name, for all shards of a broker. It reads `_schemas` itself, so the broker needs no registry
 * listener. It has a catalog only while somebody uses it.
 *
 * A lookup waits for a round (schemas_topic.h) that begins after it has come. So "not registered" is certain: it holds for everything that
 * any registry had acknowledged by then. If the round takes too long, the lookup gets what the catalog has, and no refusals.
 *
 * Owned by the first shard's thread. */
#ifndef SKIFF_BROKER_REGISTRY_CHECK_SCHEMA_FINDER_H
#define SKIFF_BROKER_REGISTRY_CHECK_SCHEMA_FINDER_H

#include "common/config/config.h"
#include "common/env.h"
#include "controller/metadata/image.h"

#define SCHEMA_LOOKUP_US 3000000 /* the longest wait for a round */

struct dialer;
struct schema_finder_options {
    struct env *env;
    const struct config *config; /* these four outlive the finder */
    const struct image *image;
    struct dialer *dialer;
    const char *own_host; /* of the listener for brokers */
    uint16_t own_port;
};

struct schema_finder;
struct schema_finder *schema_finder_create(const struct schema_finder_options *options);
/* For the end of the process: lookups under way never come back. `finder` may be NULL. */
void schema_finder_destroy(struct schema_finder *finder);
/* To be called after each change of the image. */
void schema_finder_on_image(struct schema_finder *finder);

#endif
