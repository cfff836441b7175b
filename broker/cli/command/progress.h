/* Says on stderr what a command is busy with, once that has taken a second. A terminal gets one line that is redrawn and erased at the
 * end; a file or pipe gets a line every ten seconds. A thread draws it, so the command may block. End it before printing to a terminal. */
#ifndef SKIFF_BROKER_CLI_COMMAND_PROGRESS_H
#define SKIFF_BROKER_CLI_COMMAND_PROGRESS_H

#include "common/attr.h"

#include <stdint.h>

struct progress;

/* The text says what is going on: "waiting for localhost:9092". */
struct progress *progress_begin(const char *format, ...) PRINTF_LIKE(1, 2);
/* Replaces the text. Takes NULL. */
void progress_say(struct progress *progress, const char *format, ...) PRINTF_LIKE(2, 3);
/* Adds "DONE of TOTAL" to the line; only DONE if `total` is 0. Cheap enough for each record. Takes NULL. */
void progress_update(struct progress *progress, int64_t done, int64_t total);
/* Adds the time that is left at the speed so far, for work whose steps are alike. Takes NULL. */
void progress_show_time_left(struct progress *progress);
/* Frees it. Takes NULL. */
void progress_end(struct progress *progress);

#endif
