/* Tells a torn write from rot: whether a power cut can have damaged a batch in this way, if no flush had covered it.
 *
 * This relies on three facts:
 *
 *   1. Segment files are only appended to, and never recycled.
 *
 *   2. A disk writes whole sectors.
 *
 *   3. A file system returns zeros for bytes that never reached the medium.
 *
 * So a lost sector is zero from the end of an earlier append on, mostly from its beginning. And a file whose new size was not journaled
 * ends early. The first bad batch above the known durable end is
 *
 *     torn      if it lies on such a sector, or the file ends inside it;
 *
 *     rotten    if all its bytes are there but wrong, or if only its length or its offset is wrong. Batches after it may have been
 *               flushed, so they must not be cut off.
 *
 * Good batches after a torn one prove nothing, because pages reach the medium in any order. */
#include "broker/storage/log/recovery_internal.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/crc32c.h"

#define SECTOR       ((int64_t)512)
#define OFFSET_BYTES 8

/* The first bad batch. */
struct suspect {
    struct segment_cursor cursor;
    int64_t at, file_size;
    int64_t expected;  /* the base offset that it should have */
    int64_t end;       /* valid if `fits` */
    bool fits;         /* it has a valid length, and the file has so many bytes */
    bool has_header;   /* the file contains its whole header: the fields below are valid */
    bool looks_right;  /* its base offset and magic are possible */
    bool is_crc_right; /* valid if `fits` */
    uint32_t crc;
};

/* ---- holes --------------------------------------------------------------------------------------------------------- */

static enum err is_zero(struct suspect *suspect, int64_t from, int64_t to, bool *zero)
{
    struct slice bytes = SLICE_NULL;
    ASSERT(from < to && to - from <= SECTOR);
    enum err err = segment_cursor_bytes(&suspect->cursor, from, (size_t)(to - from), &bytes);
    *zero = !err;
    for (size_t i = 0; *zero && i < bytes.n; i++) *zero = bytes.p[i] == 0;
    return err;
}

/* Whether nothing but the padding of a direct write follows `position`. */
static enum err is_last_position(struct suspect *suspect, int64_t position, bool *is_last)
{
    struct slice rest = SLICE_NULL;
    size_t size = (size_t)(suspect->file_size - position);
    *is_last = size == 0;
    if (size == 0 || size >= ENV_BLOCK) return ERR_OK;
    enum err err = segment_cursor_bytes(&suspect->cursor, position, size, &rest);
    *is_last = !err && plog_is_padding(position, rest);
    return err;
}

/* Whether no good batch can begin with `count` zeros, because its length or its base offset would then be wrong. */
static bool cannot_begin_with_zeros(const struct suspect *suspect, int64_t count)
{
    if (count >= RECORD_BATCH_PREFIX) return true;
    int64_t missing = OFFSET_BYTES - min_i64(count, OFFSET_BYTES);
    return (uint64_t)suspect->expected >> (8 * missing) != 0;
}

/* Looks for a sector in [at, to) that never reached the medium: all its bytes from `at` on are zero. */
static enum err find_hole(struct suspect *suspect, int64_t to, bool *is_found)
{
    enum err err = ERR_OK;
    *is_found = false;
    for (int64_t sector = suspect->at / SECTOR * SECTOR; !err && !*is_found && sector < to; sector += SECTOR) {
        int64_t from = max_i64(sector, suspect->at), end = min_i64(sector + SECTOR, suspect->file_size);
        err = is_zero(suspect, from, end, is_found);
        if (from == suspect->at && !cannot_begin_with_zeros(suspect, end - from)) *is_found = false;
    }
    return err;
}

/* ---- the header ---------------------------------------------------------------------------------------------------- */

static enum err look_at_crc(struct suspect *suspect)
{
    bool is_good = false;
    enum err err = recovery_check_crc(&suspect->cursor, suspect->at, (size_t)(suspect->end - suspect->at), suspect->crc, &is_good);
    suspect->is_crc_right = is_good;
    return err;
}

static enum err look_at_header(struct suspect *suspect)
{
    struct slice bytes = SLICE_NULL;
    int64_t left = suspect->file_size - suspect->at;
    if (left < RECORD_BATCH_HEADER) return ERR_OK;
    enum err err = segment_cursor_bytes(&suspect->cursor, suspect->at, RECORD_BATCH_HEADER, &bytes);
    if (err) return err;
    size_t size = 0;
    suspect->fits = record_batch_peek_size(bytes, &size) == ERR_OK && (int64_t)size <= left;
    suspect->end = suspect->fits ? suspect->at + (int64_t)size : 0;
    struct reader r = reader_make(bytes);
    int64_t base_offset = reader_i64(&r);
    (void)reader_bytes(&r, RECORD_BATCH_MAGIC_AT - OFFSET_BYTES);
    suspect->has_header = true;
    suspect->looks_right = reader_i8(&r) == RECORD_BATCH_MAGIC && base_offset >= suspect->expected;
    suspect->crc = reader_u32(&r);
    return suspect->fits ? look_at_crc(suspect) : ERR_OK;
}

/* ---- a length that is wrong ---------------------------------------------------------------------------------------- */

static enum err can_end_at(struct suspect *suspect, int64_t end, bool *can)
{
    struct slice bytes = SLICE_NULL;
    struct record_batch head;
    size_t size = 0;
    enum err err = is_last_position(suspect, end, can);
    if (err || *can || suspect->file_size - end < RECORD_BATCH_HEADER) return err;
    err = segment_cursor_bytes(&suspect->cursor, end, RECORD_BATCH_HEADER, &bytes);
    *can = !err && record_batch_parse_header(bytes, &head, &size) == ERR_OK && head.base_offset > suspect->expected;
    return err;
}

/* The batch's length reaches over the end of the file. Whether only the length is wrong: then the checksum is right for a shorter batch. */
static enum err is_whole_but_for_length(struct suspect *suspect, bool *is_whole)
{
    uint32_t crc = 0;
    enum err err = ERR_OK;
    *is_whole = false;
    for (int64_t at = suspect->at + RECORD_BATCH_CRC_FROM; !err && !*is_whole && at < suspect->file_size;) {
        struct slice bytes = SLICE_NULL;
        size_t n = (size_t)min_i64(suspect->file_size - at, SEGMENT_CHUNK_LOOKUP);
        err = segment_cursor_bytes(&suspect->cursor, at, n, &bytes);
        uint8_t chunk[SEGMENT_CHUNK_LOOKUP];
        if (!err) memcpy(chunk, bytes.p, n); /* can_end_at() may change the cursor's buffer */
        for (size_t i = 0; !err && !*is_whole && i < n; i++) {
            crc = crc32c_extend(crc, slice_make(chunk + i, 1));
            if (crc == suspect->crc) err = can_end_at(suspect, at + (int64_t)i + 1, is_whole);
        }
        at += (int64_t)n;
    }
    return err;
}

/* ---- the verdict --------------------------------------------------------------------------------------------------- */

/* Whether another last byte would make the checksum right. */
static enum err lacks_only_last_byte(struct suspect *suspect, bool *lacks)
{
    uint32_t crc = 0;
    enum err err = recovery_compute_crc(&suspect->cursor, suspect->at, (size_t)(suspect->end - suspect->at) - 1, &crc);
    *lacks = false;
    for (uint8_t byte = UINT8_MAX; !err && byte > 0; byte--) *lacks |= crc32c_extend(crc, slice_make(&byte, 1)) == suspect->crc;
    return err;
}

/* For a batch that the file contains up to its end. */
static enum err judge_whole(struct suspect *suspect, bool *is_torn)
{
    /* If the checksum is right, only fields outside it can be wrong. Of these, only the offset can be lost with a sector. */
    if (suspect->is_crc_right) return find_hole(suspect, suspect->at + RECORD_BATCH_PREFIX, is_torn);
    enum err err = find_hole(suspect, suspect->end, is_torn);
    bool is_last = false, is_rotten = false;
    if (!err && *is_torn) err = is_last_position(suspect, suspect->end, &is_last);
    /* A length that has grown may end in the padding, which looks like a hole. */
    if (!err && is_last && suspect->file_size % (int64_t)ENV_BLOCK == 0) err = is_whole_but_for_length(suspect, &is_rotten);
    *is_torn &= !is_rotten;
    if (err || !*is_torn || !is_last || suspect->end % SECTOR != 1) return err;
    /* Most batches end with a zero, the number of headers. Alone in the file's last sector, it looks like a hole. */
    err = find_hole(suspect, suspect->end - 1, is_torn);
    return err || *is_torn ? err : lacks_only_last_byte(suspect, is_torn);
}

/* For a batch whose length is invalid, or reaches over the end of the file. */
static enum err judge_short(struct recovery *recovery, struct suspect *suspect, const struct damage *damage, bool *is_torn)
{
    bool is_rotten = false;
    enum err err = find_hole(suspect, min_i64(suspect->at + RECORD_BATCH_HEADER, suspect->file_size), is_torn);
    if (err || *is_torn) return err;
    if (suspect->looks_right)
        err = is_whole_but_for_length(suspect, &is_rotten);
    else if (suspect->has_header)
        err = recovery_look_behind(recovery, damage, damage->segment + 1, &is_rotten);
    *is_torn = !is_rotten;
    return err;
}

/* For a segment that does not continue the one before it. If it begins too late, the file before it ended early, which a power cut can
 * cause. If it begins too early, it is torn only if no good batch follows. */
static enum err judge_gap(struct recovery *recovery, const struct damage *damage, bool *is_torn)
{
    const struct plog *log = recovery->log;
    bool is_rotten = false;
    enum err err = ERR_OK;
    if (log->segments[damage->segment]->base_offset < damage->offset)
        err = recovery_look_behind(recovery, damage, log->segment_count, &is_rotten);
    *is_torn = !is_rotten;
    return err;
}

enum err recovery_is_torn(struct recovery *recovery, const struct damage *damage, bool *is_torn)
{
    ASSERT(damage->is_found);
    if (damage->is_gap) return judge_gap(recovery, damage, is_torn);
    struct segment *segment = recovery->log->segments[damage->segment];
    struct suspect suspect = {.at = segment->size, .file_size = damage->file_size, .expected = damage->offset};
    ASSERT(suspect.at < suspect.file_size);
    segment_cursor_init(&suspect.cursor, segment, SEGMENT_CHUNK_SCAN, true);
    enum err err = look_at_header(&suspect);
    if (!err) err = suspect.fits ? judge_whole(&suspect, is_torn) : judge_short(recovery, &suspect, damage, is_torn);
    segment_cursor_deinit(&suspect.cursor);
    return err;
}

enum err recovery_is_padding(struct recovery *recovery, const struct damage *damage, bool *is_padding)
{
    *is_padding = false;
    if (damage->is_gap || damage->segment + 1 < recovery->log->segment_count) return ERR_OK;
    struct segment *segment = recovery->log->segments[damage->segment];
    struct suspect suspect = {.file_size = damage->file_size};
    segment_cursor_init(&suspect.cursor, segment, ENV_BLOCK, true);
    enum err err = is_last_position(&suspect, segment->size, is_padding);
    segment_cursor_deinit(&suspect.cursor);
    return err;
}
