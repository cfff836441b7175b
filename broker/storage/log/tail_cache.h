/* Keeps the newest batches of a node's logs in memory, in the buffers of the requests that brought them. Followers, and consumers near the
 * log end, read them without touching a file. Each log has a list of its own, in offset order. All logs share one limit; above it the
 * oldest batch is dropped. One owner thread. */
#ifndef SKIFF_BROKER_STORAGE_LOG_TAIL_CACHE_H
#define SKIFF_BROKER_STORAGE_LOG_TAIL_CACHE_H

#include "common/buf.h"
#include "common/list.h"

struct tail_cache {
    struct list entries; /* of all logs, oldest first */
    size_t bytes, bytes_max;
};
/* The newest batches of one log. */
struct tail {
    struct tail_cache *cache;
    struct list entries; /* offset order, without gaps */
};
/* One batch. */
struct tail_entry {
    struct list_node in_cache, in_tail;
    struct tail *tail;
    struct buf *buf; /* a reference */
    size_t at, size;
    int64_t base_offset, end_offset; /* end_offset: the first offset after the batch */
    int64_t segment_base, position;  /* where the batch is on the disk */
    size_t charge;                   /* the bytes that it counts for in the cache */
};

void tail_cache_init(struct tail_cache *cache, size_t bytes_max);
void tail_cache_deinit(struct tail_cache *cache);
void tail_init(struct tail *tail, struct tail_cache *cache);
void tail_deinit(struct tail *tail);
void tail_push(struct tail *tail, struct buf *buf, size_t at, size_t size, int64_t base_offset, int64_t end_offset, int64_t segment_base,
               int64_t position);
/* The entry that contains `offset`, or NULL. */
struct tail_entry *tail_find(const struct tail *tail, int64_t offset);
struct tail_entry *tail_next(const struct tail *tail, const struct tail_entry *entry);
/* Drops batches that end above `offset`. */
void tail_truncate(struct tail *tail, int64_t offset);

#endif
