/* Patterns in which * stands for any text, and nothing else has a special meaning. */
#ifndef SKIFF_COMMON_WILDCARD_H
#define SKIFF_COMMON_WILDCARD_H

#include "common/slice.h"

static inline bool wildcard_matches(const char *pattern, struct slice name)
{
    const char *after_star = NULL;
    for (size_t at = 0, star_end = 0; at < name.n;) {
        if (*pattern == '*') {
            after_star = ++pattern;
            star_end = at;
        } else if (*pattern && (uint8_t)*pattern == name.p[at]) {
            pattern++;
            at++;
        } else if (after_star) {
            pattern = after_star;
            at = ++star_end;
        } else {
            return false;
        }
    }
    while (*pattern == '*') pattern++;
    return !*pattern;
}

#endif
