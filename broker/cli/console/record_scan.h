/* Picks the oldest or the newest records of several partitions, with the memory of one fetch and one answer.
 *
 * The partitions are read one after the other. Each record has a rank: the greatest timestamp so far in its partition. Ranks never fall
 * within a partition, whatever the clocks of producers do. So dropping the picks with the worst rank leaves a run without holes of each
 * partition, and one offset for each says where the next request goes on. */
#ifndef SKIFF_BROKER_CLI_CONSOLE_RECORD_SCAN_H
#define SKIFF_BROKER_CLI_CONSOLE_RECORD_SCAN_H

#include "broker/client/group_questions.h"
#include "proto/records/record_batch.h"

struct scan_range {
    const struct group_row *row;
    int64_t from, to; /* before the scan: the offsets to read; afterwards: those that the picks cover */
    int64_t rank;
    char trouble[160]; /* why it was not read; empty: it was */
};
struct scan_pick {
    struct scan_range *range;
    int64_t rank;
    struct record record;
    struct batch_transaction transaction;
    uint8_t *bytes; /* owns what the record points to */
};
struct record_scan {
    struct client *client;
    struct scan_range *ranges;
    size_t range_count;
    bool (*matches)(void *user, const struct record *record); /* NULL: all do */
    void *user;
    size_t limit;
    size_t batch_bytes_max; /* decompressed */
    bool wants_newest, wants_markers;
    /* Results: */
    struct scan_pick *picks; /* by rank */
    size_t pick_count;
    int64_t scanned_records;
    bool is_denied; /* the user may not read the topic */
    /* Only for the scan: */
    size_t picked_bytes, scanned_bytes;
    int64_t until_ns;
    int64_t counted_max; /* above 0: records are only counted, until there are more */
    bool has_dropped;
    int64_t dropped_rank;
};

void record_scan_run(struct record_scan *scan, int64_t time_ms);
void record_scan_deinit(struct record_scan *scan);

#endif
