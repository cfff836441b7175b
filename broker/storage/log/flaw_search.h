/* The part of an inspection (damage.h) that runs in chores. It has its own copies of what it needs from the log. */
#ifndef SKIFF_BROKER_STORAGE_LOG_FLAW_SEARCH_H
#define SKIFF_BROKER_STORAGE_LOG_FLAW_SEARCH_H

#include "broker/storage/log/batch_walk.h"
#include "broker/storage/log/damage.h"
#include "broker/storage/log/segment.h"

struct found_flaw {
    struct plog_flaw flaw;
    const char *reason;
};

#define FOLLOWED_TXNS 64 /* producers share these places, by their ids */

struct followed_txn {
    int64_t producer_id;
    int64_t end; /* of its last batch; 0 once its marker may have come */
};

struct flaw_search {
    /* In. */
    struct batch_walk walk;
    int64_t index_interval_bytes;
    struct plog_flaw *known; /* these are taken over without a look */
    uint32_t known_count;
    bool believes_offsets; /* where only the index contradicts the offset of a batch, the index is wrong */
    /* Out. */
    bool is_done;
    struct found_flaw *found;
    uint32_t found_count;
    bool is_index_wrong;
    int64_t aborted_end; /* the end of the last batch that is known to be aborted within the segment; 0: none */
    struct segment good; /* only the index and the timestamps of the good batches */
    /* Between two steps. */
    uint32_t next_known, next_time;
    const char *reason;        /* NULL, or why the batch at walk.position is bad */
    int64_t probe;             /* then: where the search for the next good batch goes on */
    enum plog_dispute dispute; /* and these two for its flaw */
    int32_t bad_epoch;
    int32_t good_epoch; /* of the last good batch */
    struct followed_txn txns[FOLLOWED_TXNS];
};

/* Reads about CARE_STEP_BYTES, and waits for the disk. Sets walk.epochs to NULL if these turn out wrong. */
void flaw_search_step(struct flaw_search *search);
/* Appends to `found`. */
void flaw_search_add(struct flaw_search *search, struct plog_flaw flaw);

#endif
