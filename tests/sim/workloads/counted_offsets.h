/* Several clients commit a counter as their offset, so that each commit can be told from the others. Such an offset is often beyond the
 * log's end, and an unclean election rightly lowers it (G-LOSS). Where that can happen, the commit's metadata has the counter, too. */
#ifndef SKIFF_TESTS_SIM_WORKLOADS_COUNTED_OFFSETS_H
#define SKIFF_TESTS_SIM_WORKLOADS_COUNTED_OFFSETS_H

#include "common/str.h"
#include "tests/sim/workloads/workload.h"

#include <stdio.h>

#define COUNTER_TEXT_SIZE 24

static inline struct slice counter_metadata(const struct workload *workload, int64_t counter, char text[static COUNTER_TEXT_SIZE],
                                            struct slice otherwise)
{
    (void)snprintf(text, COUNTER_TEXT_SIZE, "%lld", (long long)counter);
    return workload->may_lower_counters ? slice_str(text) : otherwise;
}

/* The metadata counts only once the controller has recorded such an election, and only for an offset that has become lower. */
static inline int64_t counter_of_offset(const struct workload *workload, int64_t offset, struct slice metadata)
{
    int64_t counter = 0;
    return workload->has_lowered_counters && offset >= 0 && str_parse_i64(metadata, &counter) && offset < counter ? counter : offset;
}

#endif
