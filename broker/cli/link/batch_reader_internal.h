/* Reads the batches of a partition of either cluster one by one, in constant memory. */
#ifndef SKIFF_BROKER_CLI_LINK_BATCH_READER_INTERNAL_H
#define SKIFF_BROKER_CLI_LINK_BATCH_READER_INTERNAL_H

#include "broker/client/views/link_cluster.h"
#include "proto/records/record_batch.h"

#define OPENED_BYTES_MAX (1 << 30) /* of a compressed batch */

struct batch_reader {
    /* The caller sets these, and leaves the rest zero. */
    struct link_cluster *cluster;
    struct log_place place;
    int64_t end;        /* it also stops at the high watermark */
    bool skips_deleted; /* if retention overtakes the reader, it goes on at the log's new start and does not fail */

    struct record_batch batch; /* valid until the next call */
    bool has_failed;           /* client_reason() says why */
    int64_t new_start;         /* of the log, if retention has overtaken the reader; else 0 */
    int64_t high_watermark;
    struct buf *bytes;
    struct slice rest;
};

/* False at the end, and after a failure. */
bool batch_reader_next(struct batch_reader *reader);
void batch_reader_deinit(struct batch_reader *reader);

#endif
