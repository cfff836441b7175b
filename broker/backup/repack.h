/* Makes one batch from the records of consecutive batches. Offsets, timestamps and their type, keys, values and headers stay. A zeroed
 * struct is empty. One owner thread. */
#ifndef SKIFF_BROKER_BACKUP_REPACK_H
#define SKIFF_BROKER_BACKUP_REPACK_H

#include "proto/records/record_batch.h"

struct repack {
    struct record_batch_builder builder; /* in use while its count is above 0 */
};

/* Adds the records of a batch from offset `from` on. Returns false, and adds nothing, if the result would have more than about
 * `bytes_max` before compression, if the batch has another log append time than those before, or if it cannot be opened. */
bool repack_add(struct repack *repack, const struct record_batch *batch, int64_t from, size_t bytes_max);
/* Returns the batch (one reference), or NULL if nothing was added. The struct is empty afterwards. */
struct buf *repack_take(struct repack *repack);

#endif
