/* The clean shutdown of a single log. */
#ifndef SKIFF_TESTS_SUPPORT_CLOSE_LOG_H
#define SKIFF_TESTS_SUPPORT_CLOSE_LOG_H

#include "broker/storage/log/log.h"

static inline enum err plog_close_clean(struct plog *log) { return plog_may_close(log) ? plog_close_together(&log, 1) : ERR_AGAIN; }

#endif
