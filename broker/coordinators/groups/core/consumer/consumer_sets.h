/* The sets of a consumer group: of partitions, of names, and of keys that are counted. A zeroed set is empty. One owner thread. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_CONSUMER_CONSUMER_SETS_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_CONSUMER_CONSUMER_SETS_H

#include "common/arena.h"
#include "common/map.h"
#include "common/uuid.h"

struct held_partition {
    struct uuid topic_id;
    int32_t partition;
    int32_t since_epoch; /* the member epoch in which the member got it (KIP-1251); 0 in a target */
};
static inline struct slice held_partition_key(const struct held_partition *held)
{
    return slice_make(held, offsetof(struct held_partition, since_epoch));
}

/* Sorted by topic id and partition. */
struct held_set {
    struct held_partition *items;
    uint32_t count, capacity;
};
void held_set_deinit(struct held_set *set);
/* Adds at the end. If that breaks the order, held_set_sort() must follow. */
void held_set_add(struct held_set *set, struct uuid topic_id, int32_t partition, int32_t since_epoch);
/* Adds the partitions of `from` at the end, with epoch 0. */
void held_set_add_all(struct held_set *to, const struct held_set *from);
/* Keeps one of equal partitions. */
void held_set_sort(struct held_set *set);
/* NULL: not in the set. */
const struct held_partition *held_set_find(const struct held_set *set, struct uuid topic_id, int32_t partition);
/* Epochs do not count. */
bool held_set_equal(const struct held_set *a, const struct held_set *b);
/* An empty set may have no array, and C allows no sum with NULL. */
static inline const struct held_partition *held_set_end(const struct held_set *set)
{
    return set->count ? set->items + set->count : set->items;
}
static inline size_t held_set_bytes(const struct held_set *set) { return set->capacity * sizeof *set->items; }

/* The partitions of one topic, as messages list them. */
struct held_topic {
    struct uuid id;
    int32_t *partitions, *epochs;
    int32_t count;
};
struct held_topic *held_set_by_topic(const struct held_set *set, struct arena *arena, int32_t *count);

/* Sorted. The array is owned, the bytes of the names are borrowed. */
struct name_set {
    struct slice *items;
    int32_t count;
};
/* Takes each name once. */
struct name_set name_set_make(const struct slice *names, int32_t count);
void name_set_deinit(struct name_set *set);
bool name_set_has(const struct name_set *set, struct slice name);
bool name_set_equal(const struct name_set *a, const struct name_set *b);

/* A key is in the set until it was removed as often as it was added. */
struct counted_key {
    uint32_t count, size;
    uint8_t bytes[];
};
struct counted_set {
    struct map keys; /* -> struct counted_key */
    size_t bytes;    /* heap, estimated */
    bool is_changed; /* a key has come or gone since the owner cleared this */
};
void counted_set_add(struct counted_set *set, struct slice key);
void counted_set_remove(struct counted_set *set, struct slice key);
static inline bool counted_set_has(const struct counted_set *set, struct slice key) { return map_get(&set->keys, key) != NULL; }
static inline struct slice counted_key_text(const struct counted_key *key) { return slice_make(key->bytes, key->size); }

#endif
