/* See batch_walk.h. */
#include "broker/storage/log/batch_walk.h"

#include "common/checked.h"
#include "common/crc32c.h"

/* A flipped bit can make a batch seem a gigabyte long. One above this size is read only if a header or the end of the file follows it. */
#define BELIEVED_BYTES_MAX ((int64_t)16 << 20)

void batch_walk_deinit(struct batch_walk *walk)
{
    buf_unref(walk->chunk);
    walk->chunk = NULL;
}

static void read_walk_chunk(struct batch_walk *walk, int64_t position, int64_t size)
{
    int64_t end = min_i64(position + max_i64(size + RECORD_BATCH_HEADER, (int64_t)walk->chunk_bytes), walk->size);
    walk->chunk_at = position - position % (int64_t)ENV_BLOCK;
    walk->chunk_wanted = ((size_t)(end - walk->chunk_at) + ENV_BLOCK - 1) / ENV_BLOCK * ENV_BLOCK;
    if (!walk->chunk || walk->chunk->capacity < walk->chunk_wanted + ENV_BLOCK) {
        buf_unref(walk->chunk);
        walk->chunk = buf_create(walk->chunk_wanted + 2 * ENV_BLOCK);
    }
    walk->err = (walk->may_wait ? env_pread_wait : env_pread_now)(walk->env, walk->file, env_first_block(walk->chunk), walk->chunk_wanted,
                                                                  walk->chunk_at, &walk->chunk->size);
    /* A file system may refuse to go on with a direct read at the end of the file, because that is not at a block. */
    if (walk->err == ERR_INVALID && walk->chunk->size % ENV_BLOCK != 0) walk->err = ERR_OK;
    walk->read_bytes += (int64_t)walk->chunk->size;
}

static bool is_in_walk_chunk(const struct batch_walk *walk, int64_t position, int64_t size)
{
    return walk->chunk && position >= walk->chunk_at && position + size <= walk->chunk_at + (int64_t)walk->chunk->size;
}

const uint8_t *batch_walk_bytes(struct batch_walk *walk, int64_t position, int64_t size)
{
    if (walk->err || position + size > walk->size) return NULL;
    if (!is_in_walk_chunk(walk, position, size)) read_walk_chunk(walk, position, size);
    if (walk->err == ERR_AGAIN && walk->waits_when_cold) {
        walk->may_wait = true;
        read_walk_chunk(walk, position, size);
    }
    if (walk->err == ERR_IO && walk->may_wait && walk->chunk_bytes > 0) { /* the bad sector may lie behind these bytes */
        walk->chunk_bytes = 0;
        read_walk_chunk(walk, position, size);
    }
    return walk->err || !is_in_walk_chunk(walk, position, size) ? NULL : env_first_block(walk->chunk) + (position - walk->chunk_at);
}

bool batch_walk_head(struct batch_walk *walk, int64_t position, struct record_batch *head, int64_t *size)
{
    size_t stated = 0;
    const uint8_t *bytes = batch_walk_bytes(walk, position, RECORD_BATCH_HEADER);
    if (!bytes || record_batch_parse_header(slice_make(bytes, RECORD_BATCH_HEADER), head, &stated)) return false;
    head->bytes = SLICE_NULL;
    *size = (int64_t)stated;
    if (*size > walk->size - position || head->partition_leader_epoch < 0 || head->last_offset_delta < 0) return false;
    return head->base_offset >= walk->base_offset && head->base_offset < walk->next_offset - head->last_offset_delta &&
           record_batch_last_offset(head) - walk->base_offset <= INT32_MAX;
}

bool batch_walk_has_crc(struct batch_walk *walk, int64_t position, int64_t size)
{
    struct record_batch next;
    int64_t next_size = 0;
    if (size > BELIEVED_BYTES_MAX && position + size != walk->size && !batch_walk_head(walk, position + size, &next, &next_size))
        return false;
    const uint8_t *bytes = batch_walk_bytes(walk, position, size);
    if (!bytes) return false;
    struct reader crc = reader_make(slice_make(bytes + RECORD_BATCH_CRC_FROM - sizeof(uint32_t), sizeof(uint32_t)));
    return reader_u32(&crc) == crc32c(slice_make(bytes + RECORD_BATCH_CRC_FROM, (size_t)size - RECORD_BATCH_CRC_FROM));
}

bool batch_has_epoch(const struct record_batch *head, const struct epoch_cache *epochs)
{
    int32_t epoch = epochs ? epoch_cache_at(epochs, record_batch_last_offset(head)) : -1;
    return epoch < 0 || epoch == head->partition_leader_epoch;
}

static bool reaches_into_next(struct batch_walk *walk)
{
    struct record_batch next;
    int64_t size = 0;
    if (!batch_walk_head(walk, walk->position + walk->batch_size, &next, &size)) return false;
    return next.base_offset > walk->offset && next.base_offset < record_batch_next_offset(&walk->head);
}

enum batch_verdict batch_walk_judge(struct batch_walk *walk, int64_t wanted_offset)
{
    const struct record_batch *head = &walk->head;
    if (!batch_walk_head(walk, walk->position, &walk->head, &walk->batch_size)) return BATCH_NO_HEADER;
    bool follows_gap = head->base_offset > walk->offset;
    if (head->base_offset < walk->offset || (follows_gap && head->base_offset > walk->gaps_end)) return BATCH_WRONG_OFFSET;
    if (record_batch_next_offset(head) <= wanted_offset && walk->offset >= walk->gaps_end) return BATCH_GOOD;
    if (!batch_walk_has_crc(walk, walk->position, walk->batch_size)) return BATCH_WRONG_CRC;
    if (follows_gap && reaches_into_next(walk)) return BATCH_OVERLAPS;
    return batch_has_epoch(head, walk->epochs) ? BATCH_GOOD : BATCH_WRONG_EPOCH;
}

bool batch_walk_step(struct batch_walk *walk)
{
    const struct segment_index *index = walk->index;
    int64_t position = walk->position;
    bool agrees = true;
    walk->position += walk->batch_size;
    walk->offset = record_batch_next_offset(&walk->head);
    for (; walk->entry < index->offset_count && index->offsets[walk->entry].position < walk->position; walk->entry++) {
        const struct offset_entry *entry = &index->offsets[walk->entry];
        int64_t ahead = walk->base_offset + entry->relative - (walk->offset - 1);
        agrees &= entry->position == position && (ahead == 0 || (ahead > 0 && walk->has_loose_index));
    }
    return agrees;
}

void batch_walk_jump(struct batch_walk *walk, int64_t position, int64_t offset)
{
    walk->position = position;
    walk->offset = offset;
    walk->entry = 0;
    for (uint32_t high = walk->index->offset_count; walk->entry < high;) {
        uint32_t middle = walk->entry + (high - walk->entry) / 2;
        if (walk->index->offsets[middle].position < position)
            walk->entry = middle + 1;
        else
            high = middle;
    }
}
