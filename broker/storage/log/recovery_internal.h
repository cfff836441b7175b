/* The state of a recovery. log_recovery.c opens the log and repairs it, log_scan.c reads the files, and log_torn.c decides whether damage
 * comes from a power cut. */
#ifndef SKIFF_BROKER_STORAGE_LOG_RECOVERY_INTERNAL_H
#define SKIFF_BROKER_STORAGE_LOG_RECOVERY_INTERNAL_H

#include "broker/storage/log/log_internal.h"

struct recovery {
    struct plog *log;
    const struct plog_claims *claims;
    struct plog_recovery *report;
    /* From the claims, lowered by RECOVERY_LIMIT_FILE if the log has one. */
    int64_t recovery_point;
    int64_t durable_end; /* everything below it was durable once: damage there cannot come from a power cut */
    bool are_epochs_known;
    bool is_older_than_journal;
    bool has_abort_list;
    bool has_deleted; /* files of deleted segments are left */
    int64_t last_deleted_base;
    bool has_swap;
    int64_t swap_base;      /* of the file BASE.log.swap */
    int64_t gaps_end;       /* the scan has accepted a gap up to here that the marks of the log do not allow */
    bool has_notes;         /* SAVED_INDEX_FILE exists */
    uint32_t first_scanned; /* index of the first segment that is not trusted as a whole */
    char **junk;            /* names of files to remove */
    size_t junk_count;
};

struct damage {
    bool is_found;
    bool is_gap;       /* true: the segment does not continue the one before it; false: a batch in it is bad */
    uint32_t segment;  /* index */
    int64_t offset;    /* where the good batches end */
    int64_t behind;    /* position in the segment where the search for further batches begins */
    int64_t file_size; /* of the segment */
};

/* log_redo.c. Raises durable_end and the sizes of the segments. */
enum err recovery_redo(struct recovery *recovery);
/* Fills the segments in memory. Of a segment that can be trusted only the name and the indexes are read, of the others every batch. Stops
 * at the first damage. */
enum err recovery_scan(struct recovery *recovery, struct damage *damage);
/* log_save.c. Fills the segment up to the recovery point from its last save. If *is_resumed is false, only its index has changed. */
enum err recovery_resume(struct recovery *recovery, struct segment *segment, bool *is_resumed);
/* Whether the files should have all records and epochs below the recovery point. */
bool recovery_trusts_point(const struct recovery *recovery);
/* Sets saved_count of an open segment whose index is loaded. */
enum err recovery_count_saved(const struct recovery *recovery, struct segment *segment);
/* Whether there is a good batch after the damage, in the same segment or in a later one with an index below `until`. */
enum err recovery_look_behind(struct recovery *recovery, const struct damage *damage, uint32_t until, bool *is_found);
/* Whether retention has left the file of a segment with records at or above the start of the claims. */
bool recovery_finds_expired(const struct recovery *recovery);
/* Compares the CRC of the batch at `position`, which has `size` bytes. */
enum err recovery_check_crc(struct segment_cursor *cursor, int64_t position, size_t size, uint32_t expected, bool *is_good);
enum err recovery_compute_crc(struct segment_cursor *cursor, int64_t position, size_t size, uint32_t *crc);
/* Whether a power cut can have caused the damage, if no flush had covered these bytes. The caller must know whether one had. */
enum err recovery_is_torn(struct recovery *recovery, const struct damage *damage, bool *is_torn);
/* Whether the damage is only the zeros with which a direct write has filled the last block of the log. */
enum err recovery_is_padding(struct recovery *recovery, const struct damage *damage, bool *is_padding);

/* log_txn_recovery.c. For each file whose name begins with an offset. False: it is the index or the seal of a segment that is gone. */
bool recovery_note_aborts(struct recovery *recovery, int64_t base_offset, const char *suffix);
/* To be called before any file is removed that was a reason to doubt an index. */
enum err recovery_write_doubts(struct recovery *recovery);
enum err recovery_apply_txns(struct recovery *recovery, const struct replayed_txns *replayed);
/* log_abort_list.c. Doubts the index of each listed segment that has neither file. */
void recovery_check_abort_list(const struct recovery *recovery);

#endif
