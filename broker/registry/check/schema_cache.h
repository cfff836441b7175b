/* The schemas that the records of a shard's topics have used lately, so that a check need not wait for the finder. It asks the finder about
 * all of them in the background, and drops those that were deleted. While the finder does not know, they stay.
 *
 * Refusals are never kept: the schema may be registered a moment later. One owner thread: the shard's. */
#ifndef SKIFF_BROKER_REGISTRY_CHECK_SCHEMA_CACHE_H
#define SKIFF_BROKER_REGISTRY_CHECK_SCHEMA_CACHE_H

#include "common/env.h"

#define SCHEMA_REFRESH_US 5000000 /* about the longest time for which a deleted schema still passes */

struct schema_finder;
struct schema_cache;
/* `codec_bytes_max` limits what the checks on the loop keep prepared for these schemas. */
struct schema_cache *schema_cache_create(struct env *env, struct schema_finder *finder, size_t codec_bytes_max);
/* For the end of the process. `cache` may be NULL. */
void schema_cache_destroy(struct schema_cache *cache);

#endif
