/* Log lines that say why the active controller does not elect a replica, or does not register, fence or unfence a broker.
 *
 * Such decisions are taken again and again, with each heartbeat and for each partition. So the same line is written once a minute, and
 * each kind of line has a limit of its own (common/log_limit.h). Lines are compared by their text, which must not contain a number that
 * changes all the time. No decision depends on this log. One owner thread: the controller's. */
#ifndef SKIFF_CONTROLLER_CONTROL_REFUSAL_LOG_H
#define SKIFF_CONTROLLER_CONTROL_REFUSAL_LOG_H

#include "common/logger.h"

enum refusal_kind {
    REFUSAL_ELECTION,
    REFUSAL_ISR,
    REFUSAL_REGISTRATION,
    REFUSAL_FENCING, /* normal for a moment when a broker starts or stops, so written only if it lasts for two seconds */
    REFUSAL_KINDS
};

struct refusal_history;

/* Where the refusals of one decision go. All zeros: nowhere. */
struct refusal_log {
    struct refusal_history *history;
    const struct logger *logger;
    int64_t now_us;
};

struct refusal_history *refusal_history_create(void);
void refusal_history_destroy(struct refusal_history *history);

void refusal_log_write(const struct refusal_log *log, enum refusal_kind kind, const char *format, ...) PRINTF_LIKE(3, 4);
/* To be called periodically. Says how many lines the limits have left out. */
void refusal_log_tick(const struct refusal_log *log);

#endif
