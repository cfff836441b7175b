/* What the parts of `skiff check-log` share.
 *
 * Terms
 *
 *   audit      One run of the command.
 *
 *   settled    The files are final. After a clean stop that is true of a whole log. While its node runs, and after a crash, it is true only
 *              below the recovery point: above it a batch may be torn, the journal may have what a file lacks, and indexes may be missing.
 *
 *   finding    One line of the report. */
#ifndef SKIFF_BROKER_CLI_OFFLINE_AUDIT_INTERNAL_H
#define SKIFF_BROKER_CLI_OFFLINE_AUDIT_INTERNAL_H

#include "broker/cli/command/options.h"
#include "broker/cli/command/progress.h"
#include "broker/storage/log/checkpoint.h"
#include "broker/storage/log/epoch_cache.h"
#include "broker/storage/log/segment_index.h"
#include "common/arena.h"
#include "proto/records/record_batch.h"

enum audit_finding {
    AUDIT_DAMAGE,    /* records are wrong, missing or unreadable, or a file that describes them is */
    AUDIT_INDEX,     /* an index does not fit its segment */
    AUDIT_REBUILT,   /* the same, and it has been made again */
    AUDIT_UNSETTLED, /* only a start and a clean stop of the node can tell */
    AUDIT_FINDINGS,
};

struct audit {
    const struct cli_command *command;
    bool is_json, wants_rebuild;
    int64_t index_interval_bytes;
    struct progress *progress;
    int64_t bytes, total_bytes;
    int64_t partitions, segments, batches;
    int64_t findings[AUDIT_FINDINGS];
    bool has_failed; /* something that was asked for could not be done */
};

/* Where a finding is; -1: no such number. */
struct audit_place {
    const char *path;
    int64_t position, offset;
};

struct audit_partition {
    struct audit *audit;
    const char *path;
    bool is_clean, is_in_use, is_skiffs;               /* of its log directory */
    int64_t recovery_point, high_watermark, log_start; /* from its checkpoints, or 0 */
    /* Set by audit_partition(). */
    struct arena arena;
    int64_t settled_end;
    int64_t gaps_end; /* a batch may follow a gap if its base offset is at most this */
    struct epoch_cache epochs;
    int64_t next_offset; /* after the last good batch */
    bool is_after_fault; /* so the next batch is not expected at next_offset: one fault gives one finding */
    int32_t epoch;
    bool is_epoch_wrong;
};

struct audit_index_file {
    struct audit_place place; /* of the next entry, or of the fault */
    struct slice bytes;
    const char *fault; /* NULL: none so far */
};

/* The index files of one segment, which are compared with its batches as those are read. */
struct audit_indexes {
    struct audit_partition *partition;
    struct arena arena;
    int64_t base_offset;
    bool is_closed;
    struct audit_index_file offsets, times;
    bool is_position_seen;                         /* a batch begins where the next entry of `offsets` says */
    int64_t max_timestamp, max_timestamp_last;     /* of the batches so far, and the last offset of the batch that brought it */
    int64_t kafka_timestamp, kafka_timestamp_last; /* the same with the empty batches, which only Kafka counts */
    int64_t indexed_timestamp, owed_timestamp;     /* the largest one that `times` has, and that it must have */
    struct segment_index rebuilt;
    int64_t rebuilt_position; /* of its last entry */
};

/* audit_files.c */
void audit_report(struct audit *audit, enum audit_finding finding, struct audit_place place, const char *format, ...) PRINTF_LIKE(4, 5);
void audit_summarize(const struct audit *audit);
void audit_count_bytes(struct audit *audit, int64_t bytes);
static inline struct audit_place audit_whole(const char *path) { return (struct audit_place){path, -1, -1}; }
const char *audit_join(struct arena *arena, const char *directory, const char *name);
/* These return 0 or an errno. */
NODISCARD int audit_open(const char *path, int *fd, int64_t *size);
NODISCARD int audit_read(struct arena *arena, const char *path, struct slice *bytes);
/* The names are sorted, and end with NULL, also after an error. */
NODISCARD int audit_list(struct arena *arena, const char *directory, const char ***names);
/* A crash leaves the old file or the new one, which has the owner and the mode of `model`. */
NODISCARD int audit_replace(struct arena *arena, const char *directory, const char *path, const char *model, struct slice bytes);

/* audit_partition.c */
/* The size of the segments in a directory; -1: it is not that of a partition. */
int64_t audit_partition_bytes(const char *path);
void audit_partition(struct audit_partition *partition);

/* audit_segment.c. `next_base` is that of the next segment, or -1. */
void audit_segment(struct audit_partition *partition, const char *path, int64_t base_offset, int64_t next_base);

/* audit_indexes.c */
void audit_indexes_init(struct audit_indexes *indexes, struct audit_partition *partition, int64_t base_offset, bool is_closed);
/* The offsets of the batches must rise. */
void audit_indexes_add(struct audit_indexes *indexes, const struct record_batch *head, int64_t position);
/* After the last batch: reports, and rebuilds if that is wanted. */
void audit_indexes_judge(struct audit_indexes *indexes, const char *segment_path);
void audit_indexes_deinit(struct audit_indexes *indexes);

#endif
