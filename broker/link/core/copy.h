/* The copy of one partition: decides whether the source still has its history, which batches continue it, and how far it is behind.
 * The caller does the reading and appending. */
#ifndef SKIFF_BROKER_LINK_CORE_COPY_H
#define SKIFF_BROKER_LINK_CORE_COPY_H

#include "controller/metadata/links.h"
#include "proto/records/record_batch.h"

struct copy {
    /* The caller sets these from the log. */
    int64_t end;
    int32_t last_epoch; /* -1: the log has never had a batch */
    int32_t leader_epoch;
    bool has_newer_epoch; /* last_epoch is above the epoch of the source's leader */
    bool has_last;
    struct record_batch last; /* only the header's fields */
    int64_t delete_retention_ms;
    int64_t caught_up_us; /* the copy has all tombstones that the source had at this time, for the keys that it has */
    bool doubts_time;     /* that was guessed from a time in the future, so it may have been long ago */
    /* And these with copy_take_stored(). */
    int64_t gap_start, gap_end, unsure_end;

    bool is_verified; /* on this connection, with this leader of the source */
    int64_t epoch_end;
    int64_t overtaken_at;          /* the source's start if it is above `end`, until its first batch has come; otherwise 0 */
    int64_t source_end;            /* -1: unknown */
    int64_t marked_end, marked_us; /* a source_end that is not reached yet, and its time */
    int64_t complete_us;           /* the copy has all that the source had at this time; -1: this leader knows no such time */

    /* With one of these, nothing more is copied. */
    int64_t fault_offset;
    enum link_fault fault;
    int32_t outgrown_by;                       /* an epoch of the source that leader_epoch must be raised above; otherwise -1 */
    int64_t wanted_gap_end, wanted_unsure_end; /* the controller must store them first; otherwise 0 */
    bool doubts_history;                       /* wanted_unsure_end is for the last batch, and not for missed tombstones */
};

static inline bool copy_is_halted(const struct copy *copy)
{
    return copy->fault || copy->outgrown_by >= 0 || copy->wanted_gap_end > 0 || copy->wanted_unsure_end > 0;
}
/* X-GAP. Such a copy fetches nothing until the gap is filled, whatever the source has by now. So all leaders write the same batches there.
 */
static inline bool copy_is_in_gap(const struct copy *copy) { return copy->gap_start <= copy->end && copy->end < copy->gap_end; }
/* Takes what the controller has stored, which may be NULL. */
void copy_take_stored(struct copy *copy, const Skiff__LinkedPartition *stored);
/* Each open transaction needs an offset of the wanted gap for its abort marker. Without that room the copy is stuck. */
void copy_check_gap_room(struct copy *copy, int64_t open_transactions);
/* The offsets that the next empty batch in the gap takes. */
int32_t copy_gap_span(const struct copy *copy);

/* What the source's leader says. */
struct source_range {
    int64_t start, log_end;
    int64_t epoch_end; /* of the copy's last epoch; -1: unknown */
};

/* X-EPOCH. Returns false if the leader's epoch must be raised first. */
bool copy_allows_epoch(struct copy *copy, int32_t source_epoch);
/* Begins to verify the history. A copy that has never had a batch must be at the source's start, or above. */
void copy_take_range(struct copy *copy, struct source_range range);
/* Until the history is verified, the last batch is fetched again. */
static inline int64_t copy_fetch_offset(const struct copy *copy)
{
    if (copy->overtaken_at > 0) return copy->overtaken_at;
    return copy->is_verified ? copy->end : copy->end - 1;
}

/* At most one of `size`, `gap` and `is_corrupt` is set. */
struct copy_step {
    size_t skip; /* bytes that the copy has already */
    size_t size; /* of the batches after those, which are to be appended */
    int32_t gap; /* so many offsets need an empty batch: a segment cannot span what compaction has removed here */
    bool is_corrupt;
};
/* Takes the records of a fetch. Gives a batch whose epoch goes back that of the one before. */
struct copy_step copy_plan(struct copy *copy, uint8_t *records, size_t size, int64_t now_us);
void copy_on_appended(struct copy *copy, struct slice batches, int64_t now_us);
/* source_end was the source's end at this time, or later. */
void copy_note_progress(struct copy *copy, int64_t at_us);

enum batch_match {
    BATCHES_EQUAL,
    BATCHES_COMPACTED, /* they may have been equal before one of them was compacted */
    BATCHES_DIFFER,
};
/* Compares the headers of two batches that share an offset. */
enum batch_match copy_match_batches(const struct record_batch *ours, const struct record_batch *theirs);
/* For the operator: what has happened, and the ways on. */
const char *link_fault_text(struct arena *arena, const char *link, const char *topic, enum link_fault fault, int64_t end,
                            int64_t fault_offset);

#endif
