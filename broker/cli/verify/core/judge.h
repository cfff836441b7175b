/* Judges a history of writes, reads and commits while it happens, in fixed memory. README.md has the rules. The caller locks, and sets
 * `now_ms` before each call. */
#ifndef SKIFF_BROKER_CLI_VERIFY_CORE_JUDGE_H
#define SKIFF_BROKER_CLI_VERIFY_CORE_JUDGE_H

#include "broker/cli/verify/core/ranges.h"
#include "broker/cli/verify/core/stamp.h"

#define JUDGE_FINDINGS_MAX 20
#define JUDGE_GAPS_MAX     8
#define JUDGE_EXTENTS_MAX  32

enum anomaly {
    ANOMALY_LOST,
    ANOMALY_DUPLICATED,
    ANOMALY_REORDERED,
    ANOMALY_CORRUPT,
    ANOMALY_ABORTED_READ,
    ANOMALY_WRONG_OFFSET,
    ANOMALY_LOG_REWIND,
    ANOMALY_COMMIT_REWIND,
    ANOMALY_COUNT
};
extern const char *const ANOMALY_NAMES[ANOMALY_COUNT];

/* Producers write the input topic. The pipeline copies it to the output topic. */
enum judge_topic { JUDGE_INPUT, JUDGE_OUTPUT, JUDGE_TOPICS };
/* Each topic is read at its tail, over and over from its start, and once more at the end. */
enum judge_pass { JUDGE_TAIL, JUDGE_HISTORY, JUDGE_FINAL, JUDGE_PASSES };
/* What a record waits for: its acknowledgement, the tail reader of the input, that of the output. */
enum judge_stage { JUDGE_PRODUCE, JUDGE_CONSUME, JUDGE_PIPELINE, JUDGE_STAGES };

struct judge_place {
    enum judge_topic topic;
    int32_t partition;
    int64_t offset;
};

struct judge_finding {
    enum anomaly anomaly;
    struct judge_place place; /* of lost records: where the next one was read */
    int64_t count, at_ms;
};

struct judge_cursor {
    int64_t sequence, offset; /* after the highest that were read */
    int64_t goal;             /* the pass is complete when `sequence` is here */
    struct judge_gap {
        int64_t first, end, offset;
    } gaps[JUDGE_GAPS_MAX]; /* sequences that were passed over since judge_settle(), or still have no outcome */
    size_t gap_count;
};

struct judge_partition {
    int64_t sent, in_flight;
    int64_t batch_first, batch_ms;                 /* the first record since nothing was in flight */
    int64_t acked_end, acked_offset_end, acked_ms; /* of the last acknowledged record */
    int64_t committed;                             /* the group's last acknowledged commit */
    int64_t uncopied_end;                          /* retention was faster than the pipeline up to this sequence */
    struct ranges unknown, unknown_commits;        /* sequences and offsets whose request failed */
    struct ranges reported[ANOMALY_COUNT];         /* so that each pass does not count an anomaly again */
    struct judge_extent {
        int64_t first, end, shift;
    } extents[JUDGE_EXTENTS_MAX]; /* acknowledged at sequence + shift; the newest first */
    struct judge_cursor cursors[JUDGE_PASSES][JUDGE_TOPICS];
    int64_t waiting_since_ms[JUDGE_STAGES]; /* 0: nothing waits */
};

struct judge_totals {
    int64_t sent, acked, unknown, commits, read[JUDGE_PASSES][JUDGE_TOPICS];
    int64_t expired; /* deleted by retention before a tail reader came */
    int64_t anomalies[ANOMALY_COUNT];
    struct judge_finding findings[JUDGE_FINDINGS_MAX]; /* the first ones */
    size_t finding_count;
    struct judge_pause {
        int64_t current_ms, longest_ms, began_ms;
        int32_t partition;
    } pauses[JUDGE_STAGES];
};

struct judge {
    int64_t now_ms;  /* above 0 */
    int64_t kept_ms; /* retention cannot explain the absence of a younger record */
    int32_t partition_count;
    struct judge_partition *partitions;
    struct judge_totals totals;
};

struct judge_record {
    enum judge_pass pass;
    struct judge_place place;
    const struct stamp *stamp; /* NULL: it does not decode */
    int64_t log_start;         /* queried after the read, if judge_needs_log_start() */
};

void judge_init(struct judge *judge, int32_t partition_count, int64_t kept_ms);
void judge_deinit(struct judge *judge);

/* Returns the stamp of the partition's next record. Either judge_acked() or judge_failed() follows. */
struct stamp judge_send(struct judge *judge, int32_t partition);
/* `offset` is negative if the client does not know it. */
void judge_acked(struct judge *judge, int32_t partition, int64_t sequence, int64_t offset);
/* The record may be in the log, arrive there later, or never. */
void judge_failed(struct judge *judge, int32_t partition, int64_t sequence);

bool judge_needs_log_start(const struct judge *judge, const struct judge_record *record);
void judge_read(struct judge *judge, const struct judge_record *record);
/* Retention has deleted the input before this record, and the pipeline had not copied all of it. */
void judge_uncopied(struct judge *judge, const struct stamp *stamp);

/* The group has fetched its committed offset, and then tried to commit `offset`. */
void judge_commit(struct judge *judge, int32_t partition, int64_t fetched, int64_t offset, bool is_acked);
/* A group's committed offset is below the acknowledged `offset`. */
void judge_commit_rewound(struct judge *judge, int32_t partition, int64_t offset);

/* Counts the gaps as lost, and updates the pauses. Call it now and then, and before using the totals. */
void judge_settle(struct judge *judge);
/* Pauses count from now on. */
void judge_reset_pauses(struct judge *judge);
/* The pass will read from the log start again. */
void judge_restart(struct judge *judge, enum judge_pass pass);
/* The pass must read a record that is sent after this call. Only that proves that it has seen all earlier ones: an end offset may come
 * from a stale leader. */
void judge_set_goal(struct judge *judge, enum judge_pass pass);
/* How many records are between the pass and its goal. */
int64_t judge_remaining(const struct judge *judge, enum judge_pass pass, enum judge_topic topic);
/* The acknowledged records of both topics that the pass has not read: all of them, and those below its goal. */
struct judge_backlog {
    int64_t all, below_goal;
};
struct judge_backlog judge_backlog(const struct judge *judge, enum judge_pass pass);
int64_t judge_anomaly_count(const struct judge_totals *totals);

#endif
