/* Copies the end of a log to a directory beside it, TOPIC-PARTITION.UNIQUE-stray, before it is cut off. The directory has segment files
 * without indexes, and a note for the operator. Until it is complete its name ends in -delete, so the next start removes what a crash has
 * left. The log may change meanwhile, but the copy must be cancelled before the log goes. Owner: the log's thread. */
#ifndef SKIFF_BROKER_STORAGE_LOG_LOG_ASIDE_H
#define SKIFF_BROKER_STORAGE_LOG_LOG_ASIDE_H

#include "broker/storage/log/log.h"

#define PLOG_ASIDE_NOTE    "skiff.set-aside"
#define PLOG_ASIDE_REFILL  "skiff.until-refilled" /* the fields of struct aside_refill in one line, with spaces between them */
#define PLOG_ASIDE_DAMAGED ".damaged"             /* in place of .log: the bytes of a segment from a bad batch on */
/* Begins the second line of the note of a tail that was probably never committed. The fields of struct aside_refill follow. */
#define PLOG_ASIDE_UNCONFIRMED "\nunconfirmed "

struct plog_aside;
/* With ERR_OK the copy is durable at `path`, which lives during the call. After an error nothing of it is left. The copy frees itself.
 * ERR_STALE: the log has replaced or removed a segment that was still to be copied, so a new copy must be begun. */
typedef void plog_aside_done_fn(void *user, enum err err, const char *path);
/* Of the batches from the one that contains `from` to the last one below `end`. Waits for the disk to find these two. done() never comes
 * from inside the call. NULL: that is more than `bytes_max`. Sets *bytes in any case. */
struct plog_aside *plog_aside_begin(struct plog *log, int64_t from, int64_t end, const char *note, int64_t bytes_max, int64_t *bytes,
                                    plog_aside_done_fn *done, void *user);
/* Before done(), which then does not come. */
void plog_aside_cancel(struct plog_aside *aside);

/* What a replica must have again before a directory that recovery has made may go. */
struct aside_refill {
    struct uuid topic_id;
    int32_t partition;
    int32_t last_epoch;    /* an unclean election after this epoch keeps the directory */
    int64_t committed_end; /* INT64_MAX: it is not known */
    int64_t end;           /* of the last batch in the directory; 0: none can be read */
    int32_t end_epoch;     /* of that batch. A log that has this epoch there has all batches before it, too */
};

/* Where recovery cuts a damaged log. */
struct plog_damage_cut {
    uint32_t kept_count;   /* segments */
    bool is_in_segment;    /* the last of them may have bytes behind its size that are worth keeping */
    int64_t end;           /* of the good batches */
    int32_t last_epoch;    /* theirs; -1: there are none */
    int64_t committed_end; /* the high watermark of the checkpoint; INT64_MAX: it is not known */
};
/* The directory in which recovery sets records of this log aside. The caller frees it. */
char *plog_aside_name(const char *log_name, uint64_t seed);
/* Moves the later segments to that directory, and copies the rest of the damaged one there. Makes no directory if there is neither. Waits
 * for the disk: for recovery only. */
enum err plog_aside_behind_damage(struct plog *log, const struct plog_damage_cut *cut, uint64_t seed);
/* Whether the log has the last batch of the log in that directory, or starts behind it. Waits for the disk: for recovery only. */
bool plog_continues_directory(const struct plog *log, const char *directory);
/* Writes journal entries of one log to the new directory `name`, before the start overwrites the journal. Waits for the disk. */
enum err plog_aside_entries(struct env *env, const char *log_dir, const char *name, const char *log_name,
                            const struct journal_entry *entries, size_t count);

#endif
