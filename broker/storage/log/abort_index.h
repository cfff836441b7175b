/* The aborted transactions whose markers lie in one segment: Kafka's BASE.txnindex. Owner: the segment.
 *
 *   seal      BASE.seal: the offset up to which the index is complete, and a checksum. Kafka's file has neither, and a consumer that
 *             misses an entry reads aborted records. A segment without aborted transactions has neither file.
 *
 *   doubted   One of the two files is missing, or they do not fit. The index is not used until it is made again from the batches. */
#ifndef SKIFF_BROKER_STORAGE_LOG_ABORT_INDEX_H
#define SKIFF_BROKER_STORAGE_LOG_ABORT_INDEX_H

#include "broker/storage/log/segment.h"

#define ABORTS_SUFFIX        ".txnindex"
#define SEAL_SUFFIX          ".seal"
#define CLEANED_ABORTS       ABORTS_SUFFIX ".cleaned"
#define CLEANED_SEAL         SEAL_SUFFIX ".cleaned"
#define ABORT_ENTRY_BYTES    34
#define ABORTS_A_SEGMENT_MAX 65536 /* then the segment is closed, because its index is loaded whole */

struct abort_index {
    struct writer entries; /* as in the file. If it is doubted, only those that were added since */
    int64_t sealed_end;    /* of the seal on the disk; -1: both files must be written anew */
    size_t sealed_bytes;
    bool is_loaded; /* always true for an open segment, and if it is doubted */
    bool is_doubted, is_doubt_written;
};

/* ---- entries ---- */

static inline size_t abort_entries_count(struct slice entries) { return entries.n / ABORT_ENTRY_BYTES; }
struct ended_txn abort_entries_get(struct slice entries, size_t i);
/* How many of the markers lie below `offset`. */
size_t abort_entries_below(struct slice entries, int64_t offset);
/* Does nothing unless a transaction was aborted. */
void abort_entries_add(struct writer *entries, struct ended_txn ended);
/* The offset up to which the seal vouches for these entries; -1: it does not. */
int64_t abort_seal_end(struct slice seal, struct slice entries, int64_t base_offset);

/* ---- in memory ---- */

static inline struct slice segment_aborts(const struct segment *s)
{
    return s->aborts ? writer_slice(&s->aborts->entries) : SLICE_LITERAL("");
}
static inline bool segment_doubts_aborts(const struct segment *s) { return s->aborts && s->aborts->is_doubted; }
/* Does nothing unless a transaction was aborted. */
void segment_add_abort(struct segment *segment, struct ended_txn ended);
/* Drops the entries whose markers lie at or above `offset`. */
void segment_cut_aborts(struct segment *segment, int64_t offset);
void segment_doubt_aborts(struct segment *segment);
/* Ends the doubt. Takes over `entries`, which are all those below `end`. */
void segment_replace_aborts(struct segment *segment, struct writer *entries, int64_t end);
/* For a start that has found both files. */
void segment_expect_aborts(struct segment *segment);
/* Frees the entries of a closed segment, if its files have them. */
void segment_unload_aborts(struct segment *segment);
void segment_free_aborts(struct segment *segment);

/* ---- files ---- */

/* Afterwards the index is doubted, or complete up to `end` at least. `want` is as in segment_read_file(). */
enum err segment_load_aborts(struct segment *segment, int64_t end, struct plog_want *want);
/* Makes the files say what the memory does, a doubt included. The caller commits `set`. */
enum err segment_write_aborts(struct segment *segment, struct file_set *set);
/* The same under the names for the new segment of a cleaning. */
enum err segment_write_cleaned_aborts(struct segment *segment, struct file_set *set);

#endif
