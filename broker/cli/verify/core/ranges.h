/* A set of numbers in fixed memory. When it is full, its two lowest ranges are joined: it may gain members, but never loses one. */
#ifndef SKIFF_BROKER_CLI_VERIFY_CORE_RANGES_H
#define SKIFF_BROKER_CLI_VERIFY_CORE_RANGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RANGES_MAX 128

/* Zero is the empty set. Everywhere, `end` is the first number after a range. */
struct ranges {
    struct {
        int64_t first, end;
    } at[RANGES_MAX + 1]; /* ascending */
    size_t count;
};

void ranges_add(struct ranges *set, int64_t first, int64_t end);
/* How many numbers of the range are members. */
int64_t ranges_overlap(const struct ranges *set, int64_t first, int64_t end);
static inline bool ranges_has(const struct ranges *set, int64_t number) { return ranges_overlap(set, number, number + 1) > 0; }

#endif
