#include "common/budget.h"

#include "common/checked.h"
#include "common/limits.h"

#include <stdarg.h>
#include <stdio.h>

enum budget_kind { BUDGET_KIND_EACH, BUDGET_KIND_POOL };

static const struct budget_rule {
    const char *label;
    enum budget_kind kind;
    int64_t most, memory_per_unit, least;
} RULES[BUDGET_COUNT] = {
#define BUDGET(id, label, kind, most, memory_per_unit, least, doc) {(label), BUDGET_KIND_##kind, (most), (memory_per_unit), (least)},
#include "common/budgets.def"
#undef BUDGET
};

size_t budget_size(enum budget budget, int64_t memory_bytes, int64_t shard_count)
{
    const struct budget_rule *rule = &RULES[budget];
    if (memory_bytes == 0 || rule->memory_per_unit == 0) return (size_t)rule->most;
    if (rule->kind == BUDGET_KIND_POOL) memory_bytes /= shard_count;
    return (size_t)min_i64(rule->most, max_i64(rule->least, memory_bytes / rule->memory_per_unit));
}

const char *budget_label(enum budget budget) { return RULES[budget].label; }

void budget_reached(struct budget_watch *watch, enum budget budget, const char *format, ...)
{
    char text[LOG_LINE_MAX];
    va_list arguments;
    if (!watch) return;
    watch->counts[budget]++;
    if (!log_limit_admits(watch->logger, &watch->lines[budget], *watch->now_us, RULES[budget].label, "limits")) return;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    log_line(watch->logger, LOG_WARN, "limits", "%s: %s", RULES[budget].label, text);
}
