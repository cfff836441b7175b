/* Limits the open descriptors and loaded indexes of a node's segments. Above a limit, the segment that was not used for the longest time
 * gives back both. One owner thread. */
#ifndef SKIFF_BROKER_STORAGE_LOG_FILE_CACHE_H
#define SKIFF_BROKER_STORAGE_LOG_FILE_CACHE_H

#include "common/env.h"

struct file_cache {
    struct list entries; /* least recently used first */
    uint32_t files_open, files_max;
    size_t index_bytes, index_bytes_max;
};

/* A part of the segment. `evict` must close the file, free the index and call file_cache_remove(). */
struct file_cache_entry {
    struct list_node node;
    size_t index_bytes; /* of a loaded index that can be read again from disk */
    bool has_file;
    void (*evict)(struct file_cache_entry *entry);
};

void file_cache_init(struct file_cache *cache, uint32_t files_max, size_t index_bytes_max);
void file_cache_deinit(struct file_cache *cache);
/* To be called when the entry is used, with what it holds now. Evicts other entries if a limit is exceeded, but never this one. */
void file_cache_use(struct file_cache *cache, struct file_cache_entry *entry, bool has_file, size_t index_bytes);
void file_cache_evict_all(struct file_cache *cache);
/* Does nothing if the entry is not in the cache. */
void file_cache_remove(struct file_cache *cache, struct file_cache_entry *entry);

#endif
