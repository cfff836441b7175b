/* Picks the oldest or the newest records of several partitions, with the memory of one fetch and one answer.
 *
 * The partitions are read side by side, in rounds: each gets the same number of bytes, and those of one leader share a fetch. A scan for
 * the newest records goes backward, batch by batch. So a scan can end at any time, and has then covered all partitions alike. */
#ifndef SKIFF_BROKER_CLI_CONSOLE_RECORD_SCAN_H
#define SKIFF_BROKER_CLI_CONSOLE_RECORD_SCAN_H

#include "broker/cli/console/record_picks.h"

struct record_scan {
    struct client *client;
    struct scan_range *ranges; /* of one topic, by partition */
    size_t range_count;
    bool (*matches)(void *user, const struct scan_pick *candidate); /* NULL: all do */
    void *user;
    size_t memory_bytes; /* of the process */
    bool wants_markers;
    struct record_picks picks; /* the caller sets the limit and the direction, and frees them */
    /* Results: */
    int64_t scanned_records; /* also those that lie outside the ranges in the end */
    bool is_denied;          /* the user may not read the topic */
    bool is_exhausted;       /* its time or its bytes have ended before the ranges */
    /* Only for the scan: */
    size_t scanned_bytes;
    int64_t until_ns;
};

void record_scan_run(struct record_scan *scan, int64_t time_ms);

#endif
