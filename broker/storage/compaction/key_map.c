#include "broker/storage/compaction/key_map.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/map.h"
#include "common/mem.h"

#define BITS_SHARE  16 /* the bits take at most this part of the memory */
#define GROWTH      4
#define FIRST_SLOTS 256
#define WORD_BITS   64

void key_map_init(struct key_map *map, size_t bytes_max, double load_factor, int64_t span, const uint64_t seeds[static 2])
{
    size_t bit_bytes = max_size(bytes_max / BITS_SHARE, 1);
    /* While the table grows for the last time, the one before it exists, too. */
    size_t slots = (bytes_max - min_size(bit_bytes, bytes_max)) / (GROWTH + 1) * GROWTH / sizeof(struct key_slot);
    *map = (struct key_map){.slots_max = (uint32_t)max_size(min_size(slots, INT32_MAX), 2), .seeds = {seeds[0], seeds[1]}};
    map->span = (uint32_t)min_i64(max_i64(span, 1), (int64_t)min_size(bit_bytes, INT32_MAX / 8) * 8);
    /* In a table that is still fuller, a search takes hundreds of steps. */
    double load = load_factor > 0.95 ? 0.95 : load_factor > 0.01 ? load_factor : 0.01;
    map->count_max = (uint32_t)max_i64((int64_t)(map->slots_max * load), 1);
    for (map->slot_count = map->slots_max; map->slot_count / GROWTH >= FIRST_SLOTS;) map->slot_count /= GROWTH;
    map->slots = mem_calloc(map->slot_count, sizeof *map->slots);
}

void key_map_deinit(struct key_map *map)
{
    mem_free(map->slots);
    mem_free(map->newest);
}

static uint32_t home_of_key(const struct key_map *map, struct key_slot hash)
{
    return (uint32_t)((uint64_t)hash.low * map->slot_count >> 32);
}

/* The key's slot, or the free one where it belongs. */
static struct key_slot *find_key_slot(const struct key_map *map, struct key_slot hash)
{
    for (uint32_t at = home_of_key(map, hash);; at = at + 1 < map->slot_count ? at + 1 : 0) {
        struct key_slot *slot = &map->slots[at];
        if (slot->place == 0 || (slot->high == hash.high && slot->low == hash.low)) return slot;
    }
}

static void grow_key_map(struct key_map *map)
{
    struct key_slot *old = map->slots;
    uint32_t old_count = map->slot_count;
    for (map->slot_count = map->slots_max; map->slot_count / GROWTH > old_count;) map->slot_count /= GROWTH;
    map->slots = mem_calloc(map->slot_count, sizeof *map->slots);
    for (uint32_t i = 0; i < old_count; i++)
        if (old[i].place) *find_key_slot(map, old[i]) = old[i];
    mem_free(old);
}

struct key_slot key_map_hash(const struct key_map *map, struct slice key)
{
    struct key_slot hash = {.low = (uint32_t)map_hash(map->seeds[0], key)};
    __builtin_prefetch(&map->slots[home_of_key(map, hash)]);
    hash.high = map_hash(map->seeds[1], key);
    return hash;
}

static void flip_newest(struct key_map *map, uint32_t place)
{
    map->newest[(place - 1) / WORD_BITS] ^= UINT64_C(1) << (place - 1) % WORD_BITS;
}

bool key_map_put(struct key_map *map, struct key_slot hash, int64_t offset)
{
    if (!map->newest) {
        map->newest = mem_calloc((map->span - 1) / WORD_BITS + 1, sizeof *map->newest);
        map->first_offset = offset;
    }
    ASSERT(offset >= map->first_offset);
    if (offset - map->first_offset >= map->span) return false;
    if (map->slot_count < map->slots_max && map->count > map->slot_count / 4 * 3) grow_key_map(map);
    struct key_slot *slot = find_key_slot(map, hash);
    if (slot->place)
        flip_newest(map, slot->place);
    else if (map->count == map->count_max)
        return false;
    else
        map->count++;
    *slot = hash;
    slot->place = (uint32_t)(offset - map->first_offset) + 1;
    flip_newest(map, slot->place);
    return true;
}

bool key_map_has(const struct key_map *map, struct key_slot hash) { return find_key_slot(map, hash)->place != 0; }

uint32_t key_map_count_newest(const struct key_map *map, int64_t from, int64_t to)
{
    uint32_t count = 0;
    if (!map->newest) return 0;
    int64_t end = min_i64(to - map->first_offset, map->span);
    for (int64_t at = max_i64(from - map->first_offset, 0); at < end; at += WORD_BITS - at % WORD_BITS) {
        uint64_t word = map->newest[at / WORD_BITS] >> at % WORD_BITS;
        if (end - at < WORD_BITS) word &= (UINT64_C(1) << (end - at)) - 1;
        count += word <= 1 ? (uint32_t)word : (uint32_t)__builtin_popcountll(word);
    }
    return count;
}
