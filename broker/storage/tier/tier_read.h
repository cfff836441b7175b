/* Reads a partition's records from the store, through the cache. Never waits.
 *
 * ERR_AGAIN: something is being loaded (tier_cache.h). ERR_NOT_FOUND: the store has no such record. Owner: the cache's thread. */
#ifndef SKIFF_BROKER_STORAGE_TIER_TIER_READ_H
#define SKIFF_BROKER_STORAGE_TIER_TIER_READ_H

#include "broker/storage/log/log.h"
#include "broker/storage/tier/tier_cache.h"

struct tier_source {
    struct tier_cache *cache;
    struct tier_place place;
    const Skiff__TierManifest *manifest;
    bool wants_every_batch; /* also the empty ones, as a link or a repair does */
};

/* What tier_read() at this offset would return, without reading. */
enum err tier_prepare_read(const struct tier_source *source, int64_t offset);
/* As plog_read_records(), and as plog_find_aborted() unless `aborted` is NULL. The batches are from one chunk. */
enum err tier_read(const struct tier_source *source, struct plog_read *read, struct plog_aborted *aborted);
/* The first record from `start` up to, but without, `limit` that has at least this timestamp. */
enum err tier_find_timestamp(const struct tier_source *source, int64_t start, int64_t limit, int64_t timestamp_ms,
                             struct plog_found_offset *out);
/* The greatest timestamp of the segments with such offsets; -1: none. */
int64_t tier_max_timestamp(const Skiff__TierManifest *manifest, int64_t start, int64_t limit);

#endif
