/* See consumer_sets.h. */
#include "broker/coordinators/groups/core/consumer/consumer_sets.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/mem.h"

#include <stdlib.h>

#define COUNTED_KEY_OVERHEAD 80 /* its header, its entry in the map, and the allocator's share */

/* ---- partitions ---- */

static int compare_held_partitions(const void *left, const void *right)
{
    const struct held_partition *a = left, *b = right;
    int order = memcmp(a->topic_id.bytes, b->topic_id.bytes, sizeof a->topic_id.bytes);
    return order ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

void held_set_deinit(struct held_set *set)
{
    mem_free(set->items);
    *set = (struct held_set){0};
}

void held_set_add(struct held_set *set, struct uuid topic_id, int32_t partition, int32_t since_epoch)
{
    if (set->count == set->capacity) {
        set->capacity += set->capacity / 2 + 2;
        set->items = mem_realloc(set->items, set->capacity, sizeof *set->items);
    }
    set->items[set->count++] = (struct held_partition){topic_id, partition, since_epoch};
}

void held_set_add_all(struct held_set *to, const struct held_set *from)
{
    for (uint32_t i = 0; i < from->count; i++) held_set_add(to, from->items[i].topic_id, from->items[i].partition, 0);
}

void held_set_sort(struct held_set *set)
{
    if (set->count < 2) return;
    qsort(set->items, set->count, sizeof *set->items, compare_held_partitions);
    uint32_t kept = 1;
    for (uint32_t i = 1; i < set->count; i++)
        if (compare_held_partitions(&set->items[kept - 1], &set->items[i]) != 0) set->items[kept++] = set->items[i];
    set->count = kept;
}

const struct held_partition *held_set_find(const struct held_set *set, struct uuid topic_id, int32_t partition)
{
    struct held_partition key = {topic_id, partition, 0};
    return set->count ? bsearch(&key, set->items, set->count, sizeof key, compare_held_partitions) : NULL;
}

bool held_set_equal(const struct held_set *a, const struct held_set *b)
{
    if (a->count != b->count) return false;
    for (uint32_t i = 0; i < a->count; i++)
        if (compare_held_partitions(&a->items[i], &b->items[i]) != 0) return false;
    return true;
}

static bool begins_held_topic(const struct held_set *set, uint32_t i)
{
    return i == 0 || !uuid_equal(set->items[i - 1].topic_id, set->items[i].topic_id);
}

struct held_topic *held_set_by_topic(const struct held_set *set, struct arena *arena, int32_t *count)
{
    size_t topic_count = 0;
    for (uint32_t i = 0; i < set->count; i++) topic_count += begins_held_topic(set, i);
    struct held_topic *topics = arena_calloc(arena, topic_count, sizeof *topics);
    int32_t *partitions = arena_calloc(arena, set->count, sizeof *partitions), *epochs = arena_calloc(arena, set->count, sizeof *epochs);
    *count = 0;
    for (uint32_t i = 0; i < set->count; i++) {
        if (begins_held_topic(set, i)) topics[(*count)++] = (struct held_topic){set->items[i].topic_id, &partitions[i], &epochs[i], 0};
        partitions[i] = set->items[i].partition;
        epochs[i] = set->items[i].since_epoch;
        topics[*count - 1].count++;
    }
    return topics;
}

/* ---- names ---- */

struct name_set name_set_make(const struct slice *names, int32_t count)
{
    if (count <= 0) return (struct name_set){0};
    struct name_set set = {mem_calloc((size_t)count, sizeof *names), 1};
    memcpy(set.items, names, (size_t)count * sizeof *names);
    qsort(set.items, (size_t)count, sizeof *names, compare_slices);
    for (int32_t i = 1; i < count; i++)
        if (!slice_equal(set.items[set.count - 1], set.items[i])) set.items[set.count++] = set.items[i];
    return set;
}

void name_set_deinit(struct name_set *set)
{
    mem_free(set->items);
    *set = (struct name_set){0};
}

bool name_set_has(const struct name_set *set, struct slice name)
{
    return set->count > 0 && bsearch(&name, set->items, (size_t)set->count, sizeof name, compare_slices) != NULL;
}

bool name_set_equal(const struct name_set *a, const struct name_set *b)
{
    if (a->count != b->count) return false;
    for (int32_t i = 0; i < a->count; i++)
        if (!slice_equal(a->items[i], b->items[i])) return false;
    return true;
}

/* ---- counted keys ---- */

void counted_set_add(struct counted_set *set, struct slice key)
{
    struct counted_key *entry = map_get(&set->keys, key);
    if (!entry) {
        entry = mem_alloc(sizeof *entry + key.n);
        entry->size = (uint32_t)key.n;
        if (key.n) memcpy(entry->bytes, key.p, key.n);
        map_put(&set->keys, counted_key_text(entry), entry);
        set->bytes += COUNTED_KEY_OVERHEAD + key.n;
        set->is_changed = true;
    }
    entry->count++;
}

void counted_set_remove(struct counted_set *set, struct slice key)
{
    struct counted_key *entry = map_get(&set->keys, key);
    ASSERT(entry != NULL);
    if (--entry->count > 0) return;
    map_remove(&set->keys, key);
    mem_free(entry);
    set->bytes -= COUNTED_KEY_OVERHEAD + key.n;
    set->is_changed = true;
}
