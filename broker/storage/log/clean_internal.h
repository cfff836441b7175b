/* Shared by the files that compact a log:
 *
 *   log_marks.c      remembers how far the log is compacted
 *   log_dirt.c       finds what may be cleaned
 *   log_clean.c      the steps of a cleaning, on the loop
 *   segment_pass.c   reads old segments and writes a new one, in a chore
 *   log_swap.c       puts the new segment in their place, also after a crash */
#ifndef SKIFF_BROKER_STORAGE_LOG_CLEAN_INTERNAL_H
#define SKIFF_BROKER_STORAGE_LOG_CLEAN_INTERNAL_H

#include "broker/storage/compaction/compaction.h"
#include "broker/storage/log/log_internal.h"

/* ---- log_marks.c ---- */

struct compaction_marks {
    int64_t gaps_end;      /* plog_gaps_end() */
    int64_t rewritten_end; /* plog_rewritten_end() */
    int64_t cleaned_end;   /* plog_cleaned_end() */
    int64_t purged_end;    /* plog_purged_end() */
    int64_t horizon_ms;    /* the earliest delete horizon below cleaned_end; 0: none */
};
struct compaction_marks plog_marks(const struct plog *log);
/* Durable with the next commit of the log's directory. */
enum err plog_set_marks(struct plog *log, struct compaction_marks marks);

/* ---- segment_pass.c ---- */

#define PASS_SOURCES_MAX 16 /* each takes a descriptor. More segments than that are merged by several cleanings */

/* One walk over adjacent segments. While segment_pass_step() runs, nobody else touches the struct, the compaction or the target. */
struct segment_pass {
    struct env *env;
    struct compaction *compaction; /* NULL: the batches that reach `kept_from` are kept as they are */
    int64_t kept_from;
    int64_t gaps_end, index_interval_bytes;
    size_t piece_bytes;
    struct pass_source {
        struct env_file *file; /* counted */
        int64_t size, next_offset;
        bool may_end_early; /* plog_may_end_early() */
    } sources[PASS_SOURCES_MAX];
    uint32_t source_count, source_at;
    int64_t position; /* in that source */
    int64_t offset;   /* after the last batch that was taken */
    struct buf *piece;
    /* Only for COMPACTION_FILTER. */
    struct segment *target;
    struct producer_state *kept_txns; /* follows the kept batches from the first segment on, for the index of aborted transactions */
    struct env_file *file;            /* counted */
    int64_t bytes_max;
    int32_t last_epoch; /* at the last offset of the last source */
    struct writer out;
    bool is_changed;      /* the target differs from the first source */
    int64_t same, copied; /* so many of its first bytes do not, and so many of those have been written */
    /* Of the last step. */
    enum err err;
    bool is_over, has_learned_all;
    int64_t read_bytes, written_bytes;
};
void segment_pass_step(void *pass);
/* Closing the last descriptor of a large deleted file takes long, so this is a chore, too. */
void segment_pass_close(void *pass);

/* ---- log_swap.c ---- */

/* The steps, each followed by a commit of the caller. `target` begins and ends where segments of the log do. */
enum err plog_swap_open(struct plog *log, const struct segment *target, struct env_file **file);
enum err plog_swap_prepare(struct plog *log, struct segment *target, struct file_set *set);
enum err plog_swap_decide(struct plog *log, const struct segment *target);
/* With ERR_OK the log has taken the target. */
enum err plog_swap_finish(struct plog *log, struct removal_permit permit, struct segment *target);
/* In place of any step. Removes the new files. */
void plog_swap_cancel(struct plog *log, int64_t base_offset);

#endif
