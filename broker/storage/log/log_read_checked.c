/* Reads of bytes that this process has not seen, or that have come from the disk since. Their batches are checked before they are sent. */
#include "broker/storage/log/damage_internal.h"

#include "common/checked.h"

#define CHECK_CHUNK_BYTES ((int64_t)256 * 1024) /* stays in the processor's cache between the copy and the CRC */

static int64_t indexed_position(const struct segment *segment, int64_t offset)
{
    return segment_index_floor(&segment->index, (uint32_t)max_i64(0, min_i64(offset - segment->base_offset, SEGMENT_POSITION_MAX)));
}

int64_t segment_trusted_end(const struct segment *segment, int64_t offset)
{
    const struct segment_health *health = &segment->health;
    if (health->added_bytes == segment->size) return segment->size;
    int64_t position = indexed_position(segment, offset);
    if (position >= segment->size - health->added_bytes) return segment->size;
    return position >= health->checked_from && position < health->checked_to ? health->checked_to : 0;
}

void segment_remember_checked(struct segment *segment, const struct batch_range *range)
{
    struct segment_health *health = &segment->health;
    bool touches = range->from <= health->checked_to && range->to >= health->checked_from;
    health->checked_from = (int32_t)(touches ? min_i64(range->from, health->checked_from) : range->from);
    health->checked_to = (int32_t)(touches ? max_i64(range->to, health->checked_to) : range->to);
}

/* Puts the walk where the index says, but behind the flaws below `offset`. Returns the next flaw, or NULL. */
static const struct plog_flaw *place_walk(struct batch_walk *walk, const struct segment *segment, int64_t offset)
{
    const struct segment_health *health = &segment->health;
    uint32_t i = 0;
    /* A power cut can leave an index of one entry with zeros. An entry for the first batch misleads no read. */
    if (segment->index.offset_count > 0 && segment->index.offsets[0].position == 0) walk->entry = 1;
    for (; i < health->flaw_count && health->flaws[i].next_offset <= offset; i++)
        batch_walk_jump(walk, health->flaws[i].position + health->flaws[i].size, health->flaws[i].next_offset);
    int64_t position = indexed_position(segment, offset);
    /* batch_walk_step() will compare the offset in this header with the index. */
    if (position > walk->position)
        batch_walk_jump(walk, position, batch_walk_head(walk, position, &walk->head, &walk->batch_size) ? walk->head.base_offset : offset);
    return i < health->flaw_count ? &health->flaws[i] : NULL;
}

/* Fills the range with batches that begin before position `end`. False: it ends because something is wrong. */
static bool collect_checked(struct batch_walk *walk, int64_t end, const struct plog_read *read, int64_t limit, struct batch_range *range)
{
    while (walk->position < end) {
        if (batch_walk_judge(walk, read->offset) != BATCH_GOOD || walk->err || !batch_walk_step(walk)) return false;
        if (walk->offset <= read->offset) {
            range->from = range->to = walk->position;
            continue;
        }
        bool fits = walk->position - range->from <= read->bytes_max || (read->is_first_whole && range->to == range->from);
        if (!fits || walk->offset > limit) return true;
        range->to = walk->position;
        range->next_offset = walk->offset;
        if (range->to - range->from >= read->bytes_max) return true;
    }
    return end < walk->size ? range->to > range->from : !batch_walk_ends_early(walk);
}

static const struct plog_flaw *begin_checked_range(struct batch_walk *walk, const struct segment *segment, const struct plog_read *read,
                                                   struct batch_range *range)
{
    walk->chunk_bytes = (size_t)min_i64((int64_t)read->bytes_max + SEGMENT_CHUNK_LOOKUP, CHECK_CHUNK_BYTES);
    const struct plog_flaw *flaw = place_walk(walk, segment, read->offset);
    *range = (struct batch_range){.from = walk->position, .to = walk->position, .next_offset = read->offset};
    return flaw;
}

bool segment_check_range(const struct segment *segment, struct batch_walk *walk, const struct plog_read *read, int64_t limit,
                         struct batch_range *range)
{
    return !begin_checked_range(walk, segment, read, range) && collect_checked(walk, walk->size, read, limit, range) && !walk->err;
}

enum err plog_find_checked_range(struct plog *log, struct segment *segment, struct plog_read *read, int64_t limit,
                                 struct batch_range *range)
{
    struct env_file *file = NULL;
    bool is_created = false;
    if (segment->size == 0) return ERR_NOT_FOUND;
    enum err err = segment_open(segment, false, &is_created, &file);
    if (err == ERR_NOT_FOUND) plog_suspect(log, segment->base_offset);
    if (err) return err == ERR_NOT_FOUND ? ERR_CORRUPT : err;
    struct batch_walk walk = plog_walk_of(log, segment, file);
    const struct plog_flaw *flaw = begin_checked_range(&walk, segment, read, range);
    bool is_in_flaw = flaw && flaw->offset <= read->offset;
    bool is_good = !is_in_flaw && collect_checked(&walk, flaw ? flaw->position : walk.size, read, limit, range);
    batch_walk_deinit(&walk);
    if (is_in_flaw) return ERR_CORRUPT;
    if (walk.err == ERR_AGAIN) segment_health_distrust(&segment->health);
    if (walk.err == ERR_AGAIN && range->to - range->from >= CHECK_CHUNK_BYTES) return ERR_OK;
    if (walk.err == ERR_AGAIN)
        read->want = (struct plog_want){.file = env_file_ref(file),
                                        .position = walk.chunk_at,
                                        .size = walk.chunk_wanted + (size_t)min_i64(read->bytes_max, walk.size - walk.chunk_at)};
    if (walk.err) return walk.err;
    bool is_known = flaw && walk.position == flaw->position && walk.offset == flaw->offset;
    if (!is_good && !is_known) plog_suspect(log, segment->base_offset);
    if (range->to == range->from) return !is_good ? ERR_CORRUPT : range->from == segment->size ? ERR_NOT_FOUND : ERR_OK;
    segment_remember_checked(segment, range);
    return ERR_OK;
}
