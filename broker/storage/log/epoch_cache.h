/* Maps each leader epoch of a log to its first offset (KIP-101, KIP-279). The batch headers contain the same epochs: the file
 * leader-epoch-checkpoint only saves reading all of them. Pure. Owner: the log.
 *
 * Epochs and offsets strictly increase. A log whose records were all deleted keeps the epoch of the last one, in an entry that starts at
 * the log end. The next record replaces that entry. */
#ifndef SKIFF_BROKER_STORAGE_LOG_EPOCH_CACHE_H
#define SKIFF_BROKER_STORAGE_LOG_EPOCH_CACHE_H

#include "common/attr.h"
#include "common/slice.h"
#include "common/writer.h"

struct epoch_entry {
    int32_t epoch;
    int64_t start;
};
struct epoch_cache {
    struct epoch_entry *entries;
    uint32_t count, capacity;
};

void epoch_cache_init(struct epoch_cache *cache);
void epoch_cache_deinit(struct epoch_cache *cache);
/* To be called when a batch of `epoch` is appended at `start`. Returns whether this made a new entry. Neither value may decrease. */
bool epoch_cache_assign(struct epoch_cache *cache, int32_t epoch, int64_t start);
/* The log now ends at `end`: drops entries that start there or later. Returns whether something changed. */
bool epoch_cache_cut_end(struct epoch_cache *cache, int64_t end);
/* The log now starts at `start`: drops older epochs, and lets the one that contains `start` begin there. Returns whether it changed. */
bool epoch_cache_cut_start(struct epoch_cache *cache, int64_t start);
/* These two return -1 if there is no such epoch. */
int32_t epoch_cache_last(const struct epoch_cache *cache);
int32_t epoch_cache_at(const struct epoch_cache *cache, int64_t offset);
/* See plog_epoch_end(). */
void epoch_cache_end(const struct epoch_cache *cache, int32_t epoch, int64_t log_end, int32_t *found_epoch, int64_t *end_offset);

/* The text of leader-epoch-checkpoint. */
void epoch_cache_write(const struct epoch_cache *cache, struct writer *w);
/* Returns false if the text is incomplete, or its entries do not increase. The cache is then empty. */
NODISCARD bool epoch_cache_parse(struct epoch_cache *cache, struct slice text);

#endif
