/* Makes one batch from the records of consecutive batches, or several from a compacted one. Offsets, timestamps and their type, keys,
 * values and headers stay. A zeroed struct is empty. One owner thread. */
#ifndef SKIFF_BROKER_CLI_BACKUP_REPACK_H
#define SKIFF_BROKER_CLI_BACKUP_REPACK_H

#include "broker/cli/backup/archive.h"

struct repack {
    struct record_batch_builder builder; /* in use while its count is above 0 */
};

/* Adds the records of a batch without gaps. Returns false, and adds nothing, if the result would have more than about
 * `bytes_max` before compression, if the batch has another log append time than those before, or if it cannot be opened. */
bool repack_add(struct repack *repack, const struct record_batch *batch, size_t bytes_max);
/* Returns the batch (one reference), or NULL if nothing was added. The struct is empty afterwards. */
struct buf *repack_take(struct repack *repack);
/* Hands the records from offset `from` on to `take`, in batches as a producer makes them: without gaps and without a delete horizon. */
bool repack_split(struct job *job, const struct record_batch *batch, int64_t from, archive_take_fn *take, void *context);
/* Hands a batch of a committed transaction to `take` as a plain one. */
bool repack_without_txn(struct job *job, const struct record_batch *batch, archive_take_fn *take, void *context);

#endif
