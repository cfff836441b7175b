#include "tests/bench/receipts.h"

#include "common/mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { RECEIPT_NONE = 0, RECEIPT_IN_DOUBT = -1, RECEIPTS_MAX = 1 << 27 };

static bool report_broken_promise(const struct receipts *receipts, int64_t offset, const char *what)
{
    (void)fprintf(stderr, "load: offset %" PRId64 " of partition %d %s\n", offset, receipts->partition, what);
    return false;
}

void receipts_deinit(struct receipts *receipts) { mem_free(receipts->of_offset); }

bool receipts_note_delivery(struct receipts *receipts, int64_t offset, int16_t deliveries, int64_t confirmed_before)
{
    if (offset < 0 || offset >= RECEIPTS_MAX) return report_broken_promise(receipts, offset, "was delivered, but never written");
    if (offset >= receipts->capacity) {
        int64_t capacity = 2 * offset + 1024;
        receipts->of_offset = mem_realloc(receipts->of_offset, (size_t)capacity, sizeof *receipts->of_offset);
        memset(receipts->of_offset + receipts->capacity, 0, (size_t)(capacity - receipts->capacity) * sizeof *receipts->of_offset);
        receipts->capacity = capacity;
    }
    if (offset >= receipts->delivered_end) receipts->delivered_end = offset + 1;
    if (deliveries > receipts->deliveries_most) receipts->deliveries_most = deliveries;
    int64_t receipt = receipts->of_offset[offset];
    return receipt <= 0 || receipt > confirmed_before || report_broken_promise(receipts, offset, "was delivered after its confirmation");
}

void receipts_note_acceptance(struct receipts *receipts, int64_t offset)
{
    if (receipts->of_offset[offset] == RECEIPT_NONE) receipts->of_offset[offset] = RECEIPT_IN_DOUBT;
}

bool receipts_note_confirmation(struct receipts *receipts, int64_t offset)
{
    if (receipts->of_offset[offset] > 0) return report_broken_promise(receipts, offset, "was confirmed twice");
    receipts->of_offset[offset] = ++receipts->confirmed;
    return true;
}

bool receipts_are_complete(const struct receipts *receipts, int64_t end)
{
    for (int64_t offset = 0; offset < end; offset++)
        if (offset >= receipts->capacity || receipts->of_offset[offset] == RECEIPT_NONE)
            return report_broken_promise(receipts, offset, "was passed over: no member has accepted it");
    return true;
}
