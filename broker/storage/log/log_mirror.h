/* Copies the files of a log to another directory while the log is in use, and lets the log go on there.
 *
 * Terms
 *
 *   pass     One walk over the log's files. It copies what is new, removes what the log no longer has, and ends with a commit.
 *
 *   frozen   The log is busy (plog_is_busy()): nobody may append to it or change its files. It can be read and flushed.
 *
 * After a pass over a log that is frozen and at rest, the copy is a whole log. One owner thread: the env's. */
#ifndef SKIFF_BROKER_STORAGE_LOG_LOG_MIRROR_H
#define SKIFF_BROKER_STORAGE_LOG_LOG_MIRROR_H

#include "broker/storage/log/log.h"

/* An empty file that the last pass adds to the copy. plog_open() removes it, as it does all files with that ending. */
#define PLOG_MIRROR_MARK "moved.tmp"

struct plog_mirror;

/* `directory` is an empty one in `log_dir`. */
struct plog_mirror *plog_mirror_create(struct plog *log, const char *log_dir, const char *directory);
/* Leaves the files. The log may be gone, but no step may be under way. Takes NULL. */
void plog_mirror_destroy(struct plog_mirror *mirror);

/* Takes the next step of a pass, with at most `bytes_max` bytes. No truncation or cleaning may be under way. ERR_AGAIN: op->done() will
 * come, and the pass goes on if it brings no error. ERR_OK: the pass is over, and the next call begins another one. ERR_CORRUPT: the log's
 * own files cannot be read. All other errors are those of the copy's disk. */
enum err plog_mirror_step(struct plog_mirror *mirror, int64_t bytes_max, struct env_op *op, int64_t *bytes);

/* What the copy lacks. The offsets within a segment are estimated from its bytes. */
struct plog_mirror_lag {
    int64_t bytes, offsets;
};
struct plog_mirror_lag plog_mirror_lag(const struct plog_mirror *mirror);

/* To be called after the last pass, when the copy has been renamed to the log's name. The log uses these files from now on. */
void plog_mirror_switch(struct plog_mirror *mirror);

void plog_freeze(struct plog *log, bool is_frozen);
/* Whether all of the log is durable in its own files, and nothing works on them. */
bool plog_is_at_rest(const struct plog *log);

#endif
