/* Finds the newest record of each key in a range of offsets, within a limit of memory. Pure. One thread at a time.
 *
 * A key is known by 96 bits of a seeded hash, so it takes 16 bytes whatever its length, and clients cannot choose keys that collide. With
 * 5 million keys in the map and a billion others looked up, the chance of one collision is below 1 in 10^13. Each offset of the range has
 * a bit, which is set while its record is the newest of its key. So records of the range need not be hashed a second time. */
#ifndef SKIFF_BROKER_STORAGE_COMPACTION_KEY_MAP_H
#define SKIFF_BROKER_STORAGE_COMPACTION_KEY_MAP_H

#include "common/attr.h"
#include "common/slice.h"

struct key_slot {
    uint64_t high;
    uint32_t low;
    uint32_t place; /* offset - first_offset + 1; 0: the slot is free */
};

struct key_map {
    struct key_slot *slots;
    uint32_t slot_count, slots_max;
    uint32_t count, count_max;
    uint64_t *newest; /* the bits; NULL before the first key */
    int64_t first_offset;
    uint32_t span; /* the number of bits */
    uint64_t seeds[2];
};

/* The range has at most `span` offsets. The map begins small, and never takes more than `bytes_max`, not even while it grows. */
void key_map_init(struct key_map *map, size_t bytes_max, double load_factor, int64_t span, const uint64_t seeds[static 2]);
void key_map_deinit(struct key_map *map);
/* Also begins to load the key's slot. Hash several keys before using them, and the cache misses overlap. */
struct key_slot key_map_hash(const struct key_map *map, struct slice key);
/* Offsets must increase. False: the map is full and has not changed. The first key always fits. */
NODISCARD bool key_map_put(struct key_map *map, struct key_slot hash, int64_t offset);
bool key_map_has(const struct key_map *map, struct key_slot hash);
/* How many records in [from, to) are the newest of their key. */
uint32_t key_map_count_newest(const struct key_map *map, int64_t from, int64_t to);

#endif
