/* Growable arrays in an arena, for the lists that commands collect. */
#ifndef SKIFF_BROKER_CLIENT_ARENA_ARRAY_H
#define SKIFF_BROKER_CLIENT_ARENA_ARRAY_H

#include "common/arena.h"

/* Like ARRAY_GROW() for an array in an arena. The new room is zeroed, and the old array stays in the arena. */
#define ARRAY_GROW_IN(arena, items, count, capacity, first)                                                                                \
    ((items) = (__typeof__(items))array_grow_in(arena, (void *)(items), count, &(capacity), first, sizeof(__typeof__((items)[0]))))
static inline void *array_grow_in(struct arena *arena, void *items, size_t count, size_t *capacity, size_t first, size_t size)
{
    if (count < *capacity) return items;
    *capacity = count ? 2 * count : first;
    void *larger = arena_calloc(arena, *capacity, size);
    return count ? memcpy(larger, items, count * size) : larger;
}

#endif
