/* What tiered storage needs of a log: its closed segments, checked and described, and a start in the middle of a history.
 * Owner: the log's thread. */
#ifndef SKIFF_BROKER_STORAGE_LOG_LOG_EXPORT_H
#define SKIFF_BROKER_STORAGE_LOG_LOG_EXPORT_H

#include "broker/storage/log/epoch_cache.h"
#include "broker/storage/log/log.h"
#include "proto/records/record_batch.h"

struct plog_closed_segment {
    int64_t base_offset, end, bytes; /* `end` is where the next one begins */
};
/* The segment whose range has `offset`, which must not be below the log start. False: that is the open one. */
bool plog_closed_segment_at(const struct plog *log, int64_t offset, struct plog_closed_segment *segment);
/* The size of the closed segments that end above `offset`. */
int64_t plog_closed_bytes_above(const struct plog *log, int64_t offset);
/* The size of the segments that begin at or above `offset`. */
int64_t plog_bytes_from(const struct plog *log, int64_t offset);
/* Where the newest segments begin that have at least `bytes` together; 0 if all of them have less. */
int64_t plog_start_of_newest(const struct plog *log, int64_t bytes);
/* Where the log would start after plog_delete_old_segments() with these limits. To be called right after that function. */
int64_t plog_expired_end(struct plog *log, int64_t retention_ms, int64_t retention_bytes, int64_t limit);
/* Closes the open segment after segment.ms even if nobody writes, or when its newest record is older than `idle_ms` (0: now, -1: never). */
void plog_close_when_due(struct plog *log, int64_t idle_ms);

/* ---- an export ---- */

/* Whole batches that follow each other. */
struct plog_export_chunk {
    int64_t bytes, end, max_timestamp_ms;
    uint32_t crc;
};
/* The batches of a closed segment from one offset on. It does not depend on the log, which may change or go meanwhile. */
struct plog_export {
    /* Set when it begins. */
    int64_t from, end;
    struct epoch_cache epochs;
    struct ended_txn *aborted; /* all with records in the range, by first offset */
    size_t aborted_count;
    /* Set with done(ERR_OK). */
    struct env_piece batches; /* empty if compaction has left none */
    uint32_t crc;
    struct plog_export_chunk *chunks;
    size_t chunk_count;
    struct buf *snapshot; /* of the producers at `end`; NULL: the log has none that can be trusted */
};
/* ERR_AGAIN: begin again. ERR_CORRUPT: a batch is damaged. */
typedef void plog_export_done_fn(void *user, enum err err, int64_t now_us);
/* Reads and checks every batch, on another thread. A chunk has at most `chunk_bytes`, or one batch. The segment of `from` must be closed,
 * and end at or below the last stable offset. done() never comes from inside the call. */
struct plog_export *plog_export_begin(struct plog *log, int64_t from, int64_t chunk_bytes, plog_export_done_fn *done, void *user);
/* Frees it, also before done(), which then does not come. Takes NULL. */
void plog_export_end(struct plog_export *export);

/* For an export without a snapshot: what the log still knows of the producers' batches below `end`. Those are all that can be retried. */
struct buf *plog_snapshot_below(const struct plog *log, int64_t end);

/* ---- the other way ---- */

bool plog_is_snapshot_whole(struct slice snapshot);
/* To be called right after plog_truncate_fully(): the producers are as this snapshot says, durably before the log starts there. */
void plog_seed_producers(struct plog *log, struct slice snapshot);
/* Finds the first record of the batch that is not below offset `start` and has a timestamp of at least `timestamp_ms`. ERR_NOT_FOUND is
 * possible though the header has such a timestamp: the header may be wrong, or its record may lie below `start`. ERR_NO_SNAPPY. */
enum err plog_find_in_batch(const struct record_batch *batch, int64_t start, int64_t timestamp_ms, struct plog_found_offset *out);

#endif
