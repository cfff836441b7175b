#include "controller/control/refusal_log.h"

#include "common/crc32c.h"
#include "common/limits.h"
#include "common/log_limit.h"
#include "common/mem.h"

#include <stdarg.h>
#include <stdio.h>

#define REPEAT_US      60000000
#define LASTING_US     2000000
#define ENDED_US       10000000 /* a refusal that was not repeated for so long has ended */
#define REMEMBERED_MAX 32       /* lines of each kind; more than its limit admits in one interval */

static const char *const CAUSES[REFUSAL_KINDS] = {
    [REFUSAL_ELECTION] = "refused elections of partition leaders",
    [REFUSAL_ISR] = "refused changes of an ISR",
    [REFUSAL_REGISTRATION] = "refusals of brokers",
    [REFUSAL_FENCING] = "brokers that wait to be fenced or unfenced",
};

struct remembered_line {
    uint32_t crc;
    int64_t due_us;     /* the line is not written before this time */
    int64_t expires_us; /* the entry is free from this time on */
};

struct refusal_history {
    struct remembered_line lines[REFUSAL_KINDS][REMEMBERED_MAX];
    struct log_limit limits[REFUSAL_KINDS];
};

struct refusal_history *refusal_history_create(void) { return mem_alloc(sizeof(struct refusal_history)); }

void refusal_history_destroy(struct refusal_history *history) { mem_free(history); }

/* Finds the entry of the line, or makes one. NULL: all entries are in use. */
static struct remembered_line *remember_refusal(const struct refusal_log *log, enum refusal_kind kind, uint32_t crc)
{
    struct remembered_line *lines = log->history->lines[kind], *unused = NULL;
    for (size_t i = 0; i < REMEMBERED_MAX; i++) {
        if (lines[i].expires_us <= log->now_us)
            unused = &lines[i];
        else if (lines[i].crc == crc)
            return &lines[i];
    }
    if (unused) *unused = (struct remembered_line){.crc = crc, .due_us = log->now_us + (kind == REFUSAL_FENCING ? LASTING_US : 0)};
    return unused;
}

void refusal_log_write(const struct refusal_log *log, enum refusal_kind kind, const char *format, ...)
{
    if (!log->history) return;
    char text[LOG_LINE_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    struct remembered_line *line = remember_refusal(log, kind, crc32c(slice_str(text)));
    if (line) {
        line->expires_us = log->now_us + ENDED_US;
        if (log->now_us < line->due_us) return;
        line->due_us = log->now_us + REPEAT_US;
    }
    if (log_limit_admits(log->logger, &log->history->limits[kind], log->now_us, CAUSES[kind], "controller"))
        log_line(log->logger, LOG_INFO, "controller", "%s", text);
}

void refusal_log_tick(const struct refusal_log *log)
{
    for (size_t kind = 0; kind < REFUSAL_KINDS; kind++)
        log_limit_tell(log->logger, &log->history->limits[kind], log->now_us, CAUSES[kind], "controller", false);
}
