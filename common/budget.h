/* The limits of budgets.def: their sizes, and the log line and metric for a client that reaches one. */
#ifndef SKIFF_COMMON_BUDGET_H
#define SKIFF_COMMON_BUDGET_H

#include "common/log_limit.h"

enum budget {
#define BUDGET(id, label, kind, most, memory_per_unit, least, doc) BUDGET_##id,
#include "common/budgets.def"
#undef BUDGET
    BUDGET_COUNT
};

/* `memory_bytes` is the node's memory limit; 0: it has none. */
size_t budget_size(enum budget budget, int64_t memory_bytes, int64_t shard_count);
const char *budget_label(enum budget budget);

/* Each loop has one, in its env. */
struct budget_watch {
    const struct logger *logger;
    const int64_t *now_us;
    uint64_t counts[BUDGET_COUNT];
    struct log_limit lines[BUDGET_COUNT];
    struct pool *pools[BUDGET_COUNT]; /* of this loop's coordinators, while they exist; otherwise NULL */
};
/* Counts, and logs a warning. `watch` may be NULL. */
void budget_reached(struct budget_watch *watch, enum budget budget, const char *format, ...) PRINTF_LIKE(3, 4);

#endif
