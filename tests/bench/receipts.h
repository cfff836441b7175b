/* What the members of a share group have been told about each record of one partition. A record is *confirmed* when its acceptance was
 * answered with success. An acceptance with an error or without an answer is *in doubt*: it may count or not. */
#ifndef SKIFF_TESTS_BENCH_RECEIPTS_H
#define SKIFF_TESTS_BENCH_RECEIPTS_H

#include <stdbool.h>
#include <stdint.h>

struct receipts {
    int32_t partition;
    int64_t *of_offset; /* RECEIPT_NONE, RECEIPT_IN_DOUBT, or the value of `confirmed` that the record's confirmation made */
    int64_t capacity;
    int64_t confirmed;
    int64_t delivered_end;
    int16_t deliveries_most;
};

void receipts_deinit(struct receipts *receipts);
/* These three return false, and say why on stderr, if the servers have broken their promise.
 *
 * `confirmed_before` is `confirmed` at the time when the fetch was sent. A record that was confirmed later may be in its answer. */
bool receipts_note_delivery(struct receipts *receipts, int64_t offset, int16_t deliveries, int64_t confirmed_before);
bool receipts_note_confirmation(struct receipts *receipts, int64_t offset);
/* Whether a member has sent an acceptance for each record below `end`. */
bool receipts_are_complete(const struct receipts *receipts, int64_t end);

void receipts_note_acceptance(struct receipts *receipts, int64_t offset);

#endif
