/* The indexes and chunks that consumers read from the store, in memory, with a limit. One owner thread: the env's.
 *
 * A reader asks for an item. If that is not here, it is loaded, and the reader asks again after on_change(). An item is dropped for another
 * only when it was read to its end, or not for a while. So if there are more readers than fit, some wait, and nothing is loaded in vain.
 * The exception is a chunk that stays in use for many seconds: consumers that fetch one offset again and again must not starve all others.
 */
#ifndef SKIFF_BROKER_STORAGE_TIER_TIER_CACHE_H
#define SKIFF_BROKER_STORAGE_TIER_TIER_CACHE_H

#include "broker/storage/tier/tier_format.h"

#define TIER_CHUNK_BYTES ((int64_t)4 << 20) /* large enough that the store's latency and its price for a request do not count */

struct tier_cache;

struct tier_cache_options {
    struct store *store;
    int64_t bytes_max;
    uint32_t loads_max;
    /* An item of this partition has come, or should be asked for again. */
    void (*on_change)(void *user, struct uuid topic_id, int32_t partition);
    void (*on_error)(void *user, const char *key, const char *reason);
    void *user;
};
struct tier_cache *tier_cache_create(struct env *env, const struct tier_cache_options *options);
/* Takes NULL. */
void tier_cache_destroy(struct tier_cache *cache);
/* Bytes a second; 0: no limit. */
void tier_cache_set_rate(struct tier_cache *cache, double rate);

struct tier_wish {
    struct tier_place place;
    const Skiff__TierSegment *segment;
    const Skiff__TierChunk *chunk; /* NULL: the segment's index */
    bool is_ahead;                 /* nobody waits for it yet: it is loaded only if there is plenty of room */
};
struct tier_item {
    const Skiff__TierIndex *index;
    struct buf *batches; /* of a chunk; their checksum is right */
    /* For readers: all batches before this position end at or below this offset. */
    size_t read_position;
    int64_t read_offset;
};
/* NULL: not here yet. The item lives until the turn ends. */
struct tier_item *tier_cache_get(struct tier_cache *cache, const struct tier_wish *wish);
/* A reader has got the last batch of the chunk, or of the index's segment. */
void tier_cache_note_spent(struct tier_cache *cache, struct tier_item *item);

int64_t tier_cache_bytes(const struct tier_cache *cache);
uint64_t tier_cache_loaded_bytes(const struct tier_cache *cache);

#endif
