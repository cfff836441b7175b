/* The best records that a scan has met so far: the oldest, or the newest. They take the memory of one answer.
 *
 * Each record has a rank, which is about its timestamp. Ranks never fall within a partition, whatever the clocks of producers do. So
 * dropping the picks with the worst rank leaves a run without holes of each partition, and one offset for each says where the next request
 * goes on. */
#ifndef SKIFF_BROKER_CLI_CONSOLE_RECORD_PICKS_H
#define SKIFF_BROKER_CLI_CONSOLE_RECORD_PICKS_H

#include "broker/client/group_questions.h"
#include "proto/records/record_batch.h"

struct scan_range {
    const struct group_row *row;
    int64_t from, to;  /* before the scan: the offsets to read; afterwards: those that the picks cover */
    int64_t records;   /* afterwards: how many lie between them, without markers */
    char trouble[160]; /* why it was not read; empty: it was */
    bool is_unread;    /* the trouble may pass, and the next request tries the same offsets again */
    /* Only for the scan: */
    int64_t at; /* the border between the offsets that are read and the others */
    int64_t rank, rank_max;
    int64_t step;                    /* backward: how many offsets the next fetch begins before `at` */
    int64_t unused_end, unused_rank; /* backward: the end and the greatest timestamp of the last fetch that fell short */
};

struct scan_pick {
    struct scan_range *range;
    int64_t rank;
    int64_t records_before; /* of its range, in the direction of the scan */
    struct record record;
    struct batch_transaction transaction;
    enum compression compression;
    bool is_log_append_time;
    uint8_t *bytes; /* owns what the record points to */
};

struct record_picks {
    size_t limit;
    bool wants_newest;
    struct scan_pick *at; /* by rank, partition and offset */
    size_t count, bytes;
    struct scan_pick dropped; /* the best of those that were dropped, without its bytes; its range is NULL before the first */
};

/* Keeps a copy of the record, unless it is too bad. Each pick that is dropped cuts its range. */
void record_picks_offer(struct record_picks *picks, struct scan_pick pick);
/* Whether a record with this range, rank and offset would be dropped at once. */
bool record_picks_refuse(const struct record_picks *picks, const struct scan_pick *pick);
/* There must be a pick. This cuts its range, too. */
void record_picks_drop_worst(struct record_picks *picks);
void record_picks_deinit(struct record_picks *picks);

/* Whether its transaction is aborted, or not known to be over. */
bool scan_pick_is_uncommitted(const struct scan_pick *pick);
/* Tells a record from another at the same place, as in a topic that was deleted and created again. */
uint32_t scan_pick_checksum(const struct scan_pick *pick);

#endif
