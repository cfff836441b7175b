/* Shared by the files behind damage.h, and by log_read.c. */
#ifndef SKIFF_BROKER_STORAGE_LOG_DAMAGE_INTERNAL_H
#define SKIFF_BROKER_STORAGE_LOG_DAMAGE_INTERNAL_H

#include "broker/storage/log/batch_walk.h"
#include "broker/storage/log/damage.h"
#include "broker/storage/log/log_internal.h"

#define SEGMENT_FLAWS_MAX 1024 /* further ones are listed when these are repaired */
#define CARE_STEP_BYTES   ((int64_t)1 << 20)

/* ---- log_damage.c -------------------------------------------------------------------------------------------------- */

/* A batch may follow a gap if its base offset is at most this. */
int64_t plog_tolerated_gaps_end(const struct plog *log);
/* A walk from the start of the segment. It borrows the segment's index and the log's epochs. */
struct batch_walk plog_walk_of(const struct plog *log, const struct segment *segment, struct env_file *file);
void plog_tell_damage(const struct plog *log);
/* From now on batches are not checked against the log's epochs. Tells the operator once. */
void plog_doubt_epochs(struct plog *log);
/* To be called when the active segment is damaged. Recovery cuts that one at its first bad batch, but keeps a closed one. */
enum err plog_close_damaged(struct plog *log);
/* For a truncation that has met a bad header. Bad bytes below `offset` stay, because their records may be committed. Waits for the disk. */
enum err plog_find_cut_in_damage(const struct plog *log, struct segment *segment, int64_t offset, int64_t *position, int64_t *end);

/* The first member of an inspection or a patch. A job is a chain of steps, and waits for one operation or timer between two of them. It
 * ends early when its segment changes, so each step may use `log` and `segment`. A chore may not. */
struct care_job {
    struct env *env;
    struct plog_care *care; /* NULL: cancelled */
    struct plog *log;
    struct segment *segment; /* NULL: it was cut or destroyed, and `log` may be gone */
    struct env_file *file;   /* the job's own descriptor, so that its commit takes no write error away from the log's flushes */
    struct env_op op;
    struct env_timer pause;
    bool is_paused;
    void (*step)(struct care_job *job);
    void (*destroy)(struct care_job *job);
};
/* The caller has set `destroy`. Ends another job of the segment. After an error the job is destroyed. */
enum err care_job_begin(struct care_job *job, struct plog *log, struct segment *segment, unsigned open_flags, struct plog_care *care);
/* Goes on at another segment, which is opened for direct reads. Ends another job of that segment. */
enum err care_job_move(struct care_job *job, struct segment *segment);
/* Returns the operation to start. `step` follows if it succeeds. */
struct env_op *care_job_then(struct care_job *job, void (*step)(struct care_job *job));
void care_job_pause(struct care_job *job, int64_t duration_us, void (*step)(struct care_job *job));
void care_job_end(struct care_job *job, enum err err);
/* The same without done(). */
void care_job_free(struct care_job *job);
/* For the segment's files with these suffixes. */
enum err care_job_open(const struct care_job *job, const char *suffix, unsigned flags, struct env_file **file);
enum err care_job_rename(const struct care_job *job, const char *from, const char *to);

/* ---- log_read_checked.c -------------------------------------------------------------------------------------------- */

struct batch_range {
    int64_t from, to; /* positions */
    int64_t next_offset;
};
/* The position up to which a read from `offset` needs no check; 0: it needs one from its start. The index must be loaded. */
int64_t segment_trusted_end(const struct segment *segment, int64_t offset);
/* Finds the batches for a read, and checks each. The range ends before a bad batch; ERR_CORRUPT: that is the first one. */
enum err plog_find_checked_range(struct plog *log, struct segment *segment, struct plog_read *read, int64_t limit,
                                 struct batch_range *range);
/* The same with the caller's walk, on any thread. The segment has no flaws. False: a batch is bad, or see walk->err. */
NODISCARD bool segment_check_range(const struct segment *segment, struct batch_walk *walk, const struct plog_read *read, int64_t limit,
                                   struct batch_range *range);
void segment_remember_checked(struct segment *segment, const struct batch_range *range);

/* ---- log_read_async.c ---------------------------------------------------------------------------------------------- */

struct read_check {
    struct read_check *next;
    int64_t offset;
    int32_t bytes_max;
    uint64_t edition;
    struct check_job *job; /* NULL: it has ended */
    struct plog_shared *shared;
    int64_t ended_us;
    struct batch_range range; /* empty: no result */
    bool is_used;
    bool is_dropped; /* by its segment, so the job frees it */
};
/* As plog_find_checked_range(), but leaves a large range to another thread. */
enum err plog_check_range_async(struct plog *log, struct segment *segment, struct plog_read *read, int64_t limit,
                                struct batch_range *range);

#endif
