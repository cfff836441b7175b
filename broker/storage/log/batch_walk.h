/* Walks through the batches of a segment file and checks each. It uses nothing of the log, so it may run in a chore.
 *
 * The CRC covers neither the base offset nor the leader epoch. The neighbours and the index tell whether the first is right, and the log's
 * list of epochs whether the second is. */
#ifndef SKIFF_BROKER_STORAGE_LOG_BATCH_WALK_H
#define SKIFF_BROKER_STORAGE_LOG_BATCH_WALK_H

#include "broker/storage/log/epoch_cache.h"
#include "broker/storage/log/segment_index.h"
#include "common/env.h"
#include "proto/records/record_batch.h"

enum batch_verdict {
    BATCH_GOOD,
    BATCH_NO_HEADER,
    BATCH_WRONG_CRC,
    BATCH_WRONG_OFFSET,
    BATCH_OVERLAPS, /* it follows a gap and reaches into the next batch: one of the two has a wrong offset */
    BATCH_WRONG_EPOCH,
};

struct batch_walk {
    /* The caller sets these, and owns what they point to. */
    struct env *env;
    struct env_file *file; /* may have ENV_OPEN_DIRECT */
    bool may_wait;
    bool waits_when_cold; /* in place of ERR_AGAIN, sets may_wait and goes on */
    size_t chunk_bytes;
    int64_t base_offset, next_offset, size; /* of the segment */
    int64_t gaps_end;
    bool may_end_early;               /* as a segment does that Apache Kafka has compacted */
    bool has_loose_index;             /* Kafka 3 may give the position of a batch with the offset of a later one */
    const struct epoch_cache *epochs; /* NULL: any epoch is right */
    const struct segment_index *index;

    int64_t position, offset; /* of the next batch */
    uint32_t entry;           /* the next one of the offset index */
    struct record_batch head; /* of the batch that was judged last, without its bytes */
    int64_t batch_size;
    enum err err; /* of the first read that failed; verdicts mean nothing from then on */
    int64_t read_bytes;

    struct buf *chunk;
    int64_t chunk_at; /* of the last read, also if it failed */
    size_t chunk_wanted;
};

void batch_walk_deinit(struct batch_walk *walk);
/* Valid until the next call on the walk. NULL: the file ends before, or see `err`. */
const uint8_t *batch_walk_bytes(struct batch_walk *walk, int64_t position, int64_t size);
/* False: no batch of this segment can begin at `position`. */
NODISCARD bool batch_walk_head(struct batch_walk *walk, int64_t position, struct record_batch *head, int64_t *size);
bool batch_walk_has_crc(struct batch_walk *walk, int64_t position, int64_t size);
bool batch_has_epoch(const struct record_batch *head, const struct epoch_cache *epochs);
/* Judges the next batch. The CRC of a batch that ends at or below `wanted_offset` is left out if a wrong header would show without it. */
enum batch_verdict batch_walk_judge(struct batch_walk *walk, int64_t wanted_offset);
/* Steps over the good batch. False: the offset index says something else about its bytes. */
NODISCARD bool batch_walk_step(struct batch_walk *walk);
/* Goes on at another batch. */
void batch_walk_jump(struct batch_walk *walk, int64_t position, int64_t offset);
/* At the end of the file: whether batches are missing. */
static inline bool batch_walk_ends_early(const struct batch_walk *walk) { return walk->offset < walk->next_offset && !walk->may_end_early; }

#endif
