/* Which records of its input `skiff produce --records` has written, so that a second run can skip exactly those.
 *
 * When one partition refuses a batch, others have taken later records. And a second `consume` may mix its partitions in another order. So a
 * record is known by its topic, partition and offset, and only without those by its position in the input. Main thread. */
#ifndef SKIFF_BROKER_CLI_RECORDS_COPY_PROGRESS_H
#define SKIFF_BROKER_CLI_RECORDS_COPY_PROGRESS_H

#include "broker/cli/command/options.h"

/* Of a record in the input. */
struct copy_place {
    struct copy_source *source;
    int64_t offset;
    int64_t ordinal, line; /* from 1 */
};

enum copy_outcome { COPY_WRITTEN, COPY_FAILED, COPY_UNANSWERED };

/* `path` is the file of an earlier run, or NULL. Returns NULL, and says why, if that is not one for this target topic. */
struct copy_progress *copy_progress_open(const struct cli_command *command, const char *target, const char *path);
/* Moves on to the input's next record. `topic` may be NULL, and the numbers -1. False if an earlier run has written it. */
NODISCARD bool copy_progress_next(struct copy_progress *progress, const char *topic, int32_t partition, int64_t offset, int64_t line);
/* That record is being sent. Its outcome must follow. */
struct copy_place copy_progress_send(struct copy_progress *progress);
void copy_progress_settle(struct copy_progress *progress, struct copy_place place, enum copy_outcome outcome);
/* Unless the copy `is_whole`, says what is written and how to go on. Frees the progress, which may be NULL. */
void copy_progress_close(struct copy_progress *progress, bool is_whole);

#endif
