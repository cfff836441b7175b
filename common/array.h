/* Arrays: their count, growth and order. A growable array is a pointer, a count and a capacity, which all begin as zero. */
#ifndef SKIFF_COMMON_ARRAY_H
#define SKIFF_COMMON_ARRAY_H

#include "common/arena.h"
#include "common/assert.h"
#include "common/mem.h"

#define ARRAY_COUNT(array) (sizeof(array) / sizeof(__typeof__((array)[0])))

/* Makes room for items[count], which is not zeroed. The capacity begins at `first` and doubles. Arguments are evaluated more than once. */
#define ARRAY_GROW(items, count, capacity, first)                                                                                          \
    do {                                                                                                                                   \
        if ((size_t)(count) < (size_t)(capacity)) break;                                                                                   \
        (capacity) = (capacity) ? 2 * (capacity) : (first);                                                                                \
        ASSERT((size_t)(count) < (size_t)(capacity));                                                                                      \
        (items) = (__typeof__(items))mem_realloc((void *)(items), (size_t)(capacity), sizeof(__typeof__((items)[0])));                     \
    } while (0)

/* Like ARRAY_GROW() for an array that stores no capacity: it doubles whenever its count is a power of two. */
#define ARRAY_GROW_BY_COUNT(items, count)                                                                                                  \
    ((items) = (__typeof__(items))array_grow_by_count((void *)(items), count, sizeof(__typeof__((items)[0]))))
static inline void *array_grow_by_count(void *items, size_t count, size_t size)
{
    return count & (count - 1) ? items : mem_realloc(items, count ? 2 * count : 1, size);
}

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

/* For qsort() and bsearch(). */
static inline int compare_i32(const void *a, const void *b)
{
    int32_t x = *(const int32_t *)a, y = *(const int32_t *)b;
    return (x > y) - (x < y);
}
static inline int compare_strings(const void *a, const void *b) { return strcmp(*(const char *const *)a, *(const char *const *)b); }
static inline int compare_slices(const void *a, const void *b) { return slice_compare(*(const struct slice *)a, *(const struct slice *)b); }

static inline int compare_i64_values(int64_t a, int64_t b) { return (a > b) - (a < b); }

#define COMPARE_VALUES(a, b) _Generic(a, struct slice: slice_compare, const char *: strcmp, default: compare_i64_values)(a, b)

/* These define the comparison `name` for structs of that tag. A field is a signed number, a slice or a string. */
#define ORDER_BY(name, tag, field) ORDER_BY_TWO(name, tag, field, field)
#define ORDER_BY_TWO(name, tag, first, second)                                                                                             \
    static int name(const void *left, const void *right)                                                                                   \
    {                                                                                                                                      \
        const struct tag *a = left, *b = right;                                                                                            \
        int order = COMPARE_VALUES(a->first, b->first);                                                                                    \
        return order ? order : COMPARE_VALUES(a->second, b->second);                                                                       \
    }

#endif
