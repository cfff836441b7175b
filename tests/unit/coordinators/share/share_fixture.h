/* Texts for the ranges of share groups, for tests of broker/coordinators/share/core.
 *
 * A range is "FIRST-LAST", a letter for its state, and its count of deliveries: "3-5a1". The letters are a for available, h for held
 * (acquired), y for accepted, d for on its way to the dead letters, and x for archived. */
#ifndef SKIFF_TESTS_UNIT_COORDINATORS_SHARE_SHARE_FIXTURE_H
#define SKIFF_TESTS_UNIT_COORDINATORS_SHARE_SHARE_FIXTURE_H

#include "broker/coordinators/share/core/share_progress.h"
#include "common/assert.h"

#include <inttypes.h>
#include <stdio.h>

static const char state_letters[] = "ahydx";

static inline struct share_progress progress_from(int64_t start, const char *text)
{
    struct share_progress progress = {.start = start};
    struct share_range range;
    char letter = 0;
    for (int used = 0; *text; text += used) {
        int found = sscanf(text, "%" SCNd64 "-%" SCNd64 "%c%" SCNd16 "%n", &range.first_offset, &range.last_offset, &letter,
                           &range.delivery_count, &used);
        ASSERT(found == 4);
        range.delivery_state = (int8_t)(strchr(state_letters, letter) - state_letters);
        share_progress_add(&progress, range);
    }
    return progress;
}

/* Valid until the next call. */
static inline const char *ranges_text(const struct share_progress *progress)
{
    static char text[512];
    int used = 0;
    text[0] = 0;
    for (uint32_t i = 0; i < progress->count && used < (int)sizeof text; i++) {
        const struct share_range *range = &progress->ranges[i];
        used += snprintf(text + used, sizeof text - (size_t)used, "%s%" PRId64 "-%" PRId64 "%c%d", i ? " " : "", range->first_offset,
                         range->last_offset, state_letters[range->delivery_state], range->delivery_count);
    }
    return text;
}

#define PROGRESS_IS(progress, start_, text)                                                                                                \
    do {                                                                                                                                   \
        ck_assert_int_eq((progress)->start, start_);                                                                                       \
        ck_assert_str_eq(ranges_text(progress), text);                                                                                     \
    } while (0)

#endif
