/* D-REMOVAL. All code of the broker that unlinks, truncates or overwrites a file with records, or deletes them in the object store, does it
 * here. tests/lint/removal.sh checks that.
 *
 *   record file   BASE.log, BASE.log.swap, BASE.log.deleted or BASE.damaged.
 *
 *   cause         A reason of removal.def, and the offset that is its evidence. It comes from the code that decides.
 *
 *   permit        What removal_permit() gives for a cause. One permit covers all files of a removal, which may take many loop turns.
 *
 * Owner: the thread of the logs. */
#ifndef SKIFF_BROKER_STORAGE_LOG_REMOVAL_H
#define SKIFF_BROKER_STORAGE_LOG_REMOVAL_H

#include "common/env.h"

struct metrics;
struct store_call;

enum removal_reason {
    REMOVE_NO_REASON,
#define REMOVAL_REASON(id, label, covers, text) REMOVE_##id,
#include "broker/storage/log/removal.def"
#undef REMOVAL_REASON
    REMOVE_REASONS
};

struct removal_cause {
    enum removal_reason reason;
    int64_t offset;
    bool has_own_line; /* the caller logs this removal itself */
};
struct removal_range {
    int64_t first, end;
    int64_t bytes;
};
/* Record files and objects that were removed, cut or replaced. */
struct removal_counts {
    uint64_t files[REMOVE_REASONS];
};
struct removal_permit {
    struct env *env;
    uint64_t *count; /* NULL: no record is lost */
};

/* Whether the cause holds for all of the range. `range` is NULL if the offsets are unknown, as for a directory that is not open. */
bool removal_is_covered(struct removal_cause cause, const struct removal_range *range);
/* Asserts that, and logs the removal. An empty range needs no cause. `counts` must outlive the permit. */
struct removal_permit removal_permit(struct env *env, struct removal_counts *counts, struct removal_cause cause, const char *what,
                                     const struct removal_range *range);
/* For a record file that is empty, that only gets another name, or that is an unfinished copy whose original is still in its place. */
static inline struct removal_permit removal_without_loss(struct env *env) { return (struct removal_permit){.env = env}; }

/* These take any file, and count the record files. */
enum err removal_unlink(struct removal_permit permit, const char *path);
enum err removal_rename(struct removal_permit permit, const char *from, const char *to);
/* Of a record file. */
enum err removal_truncate(struct removal_permit permit, struct env_file *file, int64_t size);
/* Makes `call` a DELETE. The caller begins it, and calls removal_count() when it has succeeded. */
void removal_prepare_delete(struct removal_permit permit, struct store_call *call);
void removal_count(struct removal_permit permit);

/* For directories that are renamed, and for indexes, snapshots, checkpoints and temporary files. ERR_INVALID: that is a record file. */
enum err removal_unlink_other(struct env *env, const char *path);
enum err removal_rename_other(struct env *env, const char *from, const char *to);
bool removal_is_record_file(const char *path);

void removal_add_counts(struct removal_counts *sum, const struct removal_counts *counts);
void removal_measure(const struct removal_counts *counts, struct metrics *metrics);

#endif
