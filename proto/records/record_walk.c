#include "proto/records/record_walk.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "proto/records/decompression.h"

#define WINDOW   ((size_t)128 << 10) /* small enough to stay in the processor's L2 cache */
#define WORD     8                   /* bytes that are read at a time */
#define NEAR_END 40                  /* more bytes than the numbers before a record's key can take */
#define BEYOND   32                  /* next_here() may read so many bytes behind a damaged record before it notices */

struct record_walker {
    struct decompressor *decompressor;
    uint8_t *window; /* WINDOW bytes; NULL before the first compressed batch, so that an idle shard does not hold them */
};

struct record_walker *record_walker_create(void)
{
    struct record_walker *walker = mem_alloc(sizeof *walker);
    walker->decompressor = decompressor_create();
    return walker;
}

void record_walker_limit_memory(struct record_walker *walker, size_t bytes) { decompressor_limit_memory(walker->decompressor, bytes); }
bool record_walker_lacks_memory(const struct record_walker *walker) { return decompressor_lacks_memory(walker->decompressor); }

void record_walker_destroy(struct record_walker *walker)
{
    if (!walker) return;
    decompressor_destroy(walker->decompressor);
    mem_free(walker->window);
    mem_free(walker);
}

/* ---- the bytes ----------------------------------------------------------------------------------------------------- */

struct stream {
    const uint8_t *p, *end;
    uint64_t behind;              /* the position of `end` in the payload */
    struct record_walker *walker; /* NULL: the payload ends at `end` */
    enum err err;
    bool is_bad; /* a number was invalid, or the payload ended inside a record */
};

/* The position of `p` in the payload. */
static inline uint64_t position(const struct stream *s) { return s->behind - (uint64_t)(s->end - s->p); }
static inline size_t left_here(const struct stream *s) { return (size_t)(s->end - s->p); }

/* Moves the unread bytes to the front of the window, and decompresses more behind them. */
static void refill(struct stream *s)
{
    struct record_walker *walker = s->walker;
    size_t kept = left_here(s), got = 1;
    if (!walker) return;
    memmove(walker->window, s->p, kept);
    size_t size = kept;
    while (size < NEAR_END && got > 0 && !s->err) {
        s->err = decompressor_read(walker->decompressor, walker->window + size, WINDOW - size, &got);
        size += got;
    }
    s->p = walker->window;
    s->end = s->p + size;
    s->behind += size - kept;
    if (got == 0 || s->err) s->walker = NULL;
}

static void skip_far(struct stream *s, size_t n)
{
    while (n > left_here(s)) {
        n -= left_here(s);
        s->p = s->end;
        refill(s);
        if (left_here(s) > 0) continue;
        s->is_bad = true;
        return;
    }
    s->p += n;
}

static void skip(struct stream *s, size_t n)
{
    if (n <= left_here(s))
        s->p += n;
    else
        skip_far(s, n);
}

/* `bits` is 32 or 64. A longer number is invalid, as it is for consumers. */
static NOINLINE uint64_t uvarint_slow(struct stream *s, unsigned bits)
{
    uint64_t value = 0;
    for (unsigned shift = 0; shift < bits; shift += 7) {
        if (s->p == s->end) refill(s);
        if (s->p == s->end) break;
        uint64_t byte = *s->p++;
        if (shift + 7 > bits && (byte & 0x7f) >> (bits - shift)) break;
        value |= (byte & 0x7f) << shift;
        if (byte < 0x80) return value;
    }
    s->is_bad = true;
    return 0;
}

static uint64_t uvarint(struct stream *s, unsigned bits)
{
    if (s->p != s->end && *s->p < 0x80) return *s->p++;
    if (left_here(s) < 2 || s->p[1] >= 0x80) return uvarint_slow(s, bits);
    s->p += 2;
    return (s->p[-2] & 0x7fu) | (uint64_t)s->p[-1] << 7;
}

static int64_t varint64(struct stream *s)
{
    uint64_t raw = uvarint(s, 64);
    return (int64_t)(raw >> 1 ^ (0u - (raw & 1)));
}

static int32_t varint32(struct stream *s)
{
    uint64_t raw = uvarint(s, 32);
    if (raw > UINT32_MAX) s->is_bad = true;
    return (int32_t)((uint32_t)raw >> 1 ^ (0u - ((uint32_t)raw & 1)));
}

/* Skips a length and that many bytes. Returns false if the length is -1, which means null. */
static bool skip_field(struct stream *s)
{
    int32_t length = varint32(s);
    if (length < -1) s->is_bad = true;
    if (length > 0) skip(s, (size_t)length);
    return length >= 0;
}

static void skip_headers(struct stream *s, int32_t count)
{
    if (count < 0) s->is_bad = true;
    for (int32_t i = 0; i < count && !s->is_bad; i++) {
        if (!skip_field(s)) s->is_bad = true;
        (void)skip_field(s);
    }
}

/* ---- the records --------------------------------------------------------------------------------------------------- */

struct seen_record {
    int64_t timestamp_delta;
    int32_t offset_delta;
    bool has_key;
};

/* Reads the next record, wherever it lies. Returns false if it is malformed or there is none. */
static bool next_anywhere(struct stream *s, struct seen_record *record)
{
    int32_t length = varint32(s);
    uint64_t end = position(s) + (uint32_t)length;
    if (length <= 0 || s->is_bad) return false;
    skip(s, 1); /* attributes: none are defined */
    record->timestamp_delta = varint64(s);
    record->offset_delta = varint32(s);
    record->has_key = skip_field(s);
    (void)skip_field(s);
    skip_headers(s, varint32(s));
    return !s->is_bad && position(s) == end;
}

/* ---- the fast path: the whole record lies in the window --------------------------------------------------------------
 * Nearly all records do. A processor can work on several records at once if the place of the next one depends only on a length, and not on
 * all the numbers inside the record. Unusual records (is_odd) are left to next_anywhere(). */

/* Reads a varint of at most eight bytes without a branch for each byte. The lengths of timestamps differ from record to record, so the
 * processor would often predict such branches wrongly. Sets *is_odd if the number is longer. */
static inline const uint8_t *read_word(const uint8_t *p, uint64_t *value, bool *is_odd)
{
    uint64_t word = 0;
    memcpy(&word, p, WORD);
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
    word = __builtin_bswap64(word);
#endif
    uint64_t ends = ~word & 0x8080808080808080; /* marks the bytes that end a number */
    *is_odd |= ends == 0;
    word &= ends ^ (ends - 1); /* clears all bytes behind the first end */
    word = (word & 0x7f007f007f007f00) >> 1 | (word & 0x007f007f007f007f);
    word = (word & 0x3fff00003fff0000) >> 2 | (word & 0x00003fff00003fff);
    *value = (word & 0x0fffffff00000000) >> 4 | (word & 0x000000000fffffff);
    return p + ((unsigned)__builtin_ctzll(ends | UINT64_C(1) << 63) + 1) / 8;
}

/* Reads a varint that is a length. Most lengths take as many bytes as in the record before, so the processor predicts these branches
 * well. */
static inline const uint8_t *read_length(const uint8_t *p, int64_t *length, bool *is_odd)
{
    uint64_t raw = *p;
    if (raw < 0x80)
        p++;
    else if (p[1] < 0x80) {
        raw = (raw & 0x7f) | (uint64_t)p[1] << 7;
        p += 2;
    } else {
        p = read_word(p, &raw, is_odd);
        *is_odd |= raw > UINT32_MAX;
    }
    *length = (int64_t)(raw >> 1 ^ (0u - (raw & 1)));
    return p;
}

/* Skips a length and that many bytes. `end` is the end of the record. */
static inline const uint8_t *skip_here(const uint8_t *p, const uint8_t *end, bool *is_null, bool *is_odd)
{
    int64_t length = 0;
    p = read_length(p, &length, is_odd);
    *is_null = length < 0;
    if (length < -1 || length > end - p) {
        *is_odd = true;
        return end;
    }
    return length > 0 ? p + length : p;
}

static inline bool next_here(struct stream *s, struct seen_record *record)
{
    int64_t length = 0, offset_delta = 0, header_count = 0;
    uint64_t time = 0;
    bool is_odd = false, is_null = false;
    if (left_here(s) < NEAR_END) return false;
    const uint8_t *p = read_length(s->p, &length, &is_odd);
    if (length <= 0 || length > s->end - p - BEYOND) return false;
    const uint8_t *end = p + length;
    p = read_word(p + 1, &time, &is_odd);
    p = read_length(p, &offset_delta, &is_odd);
    p = skip_here(p, end, &is_null, &is_odd);
    record->timestamp_delta = (int64_t)(time >> 1 ^ (0u - (time & 1)));
    record->offset_delta = (int32_t)offset_delta;
    record->has_key = !is_null;
    p = skip_here(p, end, &is_null, &is_odd);
    p = read_length(p, &header_count, &is_odd);
    for (; header_count > 0 && !is_odd; header_count--) {
        p = skip_here(p, end, &is_null, &is_odd);
        is_odd |= is_null;
        p = skip_here(p, end, &is_null, &is_odd);
    }
    if (is_odd || header_count != 0 || p != end) return false;
    s->p = end;
    return true;
}

static inline bool next(struct stream *s, struct seen_record *record)
{
    if (next_here(s, record)) return true;
    if (left_here(s) < NEAR_END) {
        refill(s);
        if (next_here(s, record)) return true;
    }
    return next_anywhere(s, record);
}

static struct record_fault check_record(const struct seen_record *record, int64_t timestamp, int32_t index,
                                        const struct record_batch_rules *rules)
{
    if (rules->needs_keys && !record->has_key)
        return (struct record_fault){index, KAFKA_INVALID_RECORD, "A compacted topic accepts no record without a key."};
    if (timestamp != NO_TIMESTAMP && (timestamp < rules->timestamp_min || timestamp > rules->timestamp_max))
        return (struct record_fault){index, KAFKA_INVALID_TIMESTAMP, "The record's timestamp is outside the range that the topic accepts."};
    return (struct record_fault){.error = KAFKA_NONE};
}

static void walk(struct stream *s, const struct record_batch *batch, const struct record_batch_rules *rules, struct record_fault *faults,
                 int32_t fault_max, struct record_walk *out)
{
    struct seen_record record;
    for (; out->index < batch->count && next(s, &record); out->index++) {
        /* The numbers come from the producer, and may have any value. So the sum must wrap: an overflow would be undefined. */
        int64_t timestamp = (int64_t)((uint64_t)batch->base_timestamp + (uint64_t)record.timestamp_delta);
        out->max_timestamp = max_i64(out->max_timestamp, timestamp);
        out->is_misnumbered |= record.offset_delta != out->index;
        struct record_fault fault = check_record(&record, timestamp, out->index, rules);
        if (fault.error == KAFKA_NONE) continue;
        if (out->fault_count < fault_max) faults[out->fault_count] = fault;
        if (++out->fault_count >= fault_max) return;
    }
    if (left_here(s) == 0) refill(s);
    out->is_whole = out->index == batch->count && !s->is_bad && !s->err && left_here(s) == 0;
}

struct record_walk record_walk(struct record_walker *walker, const struct record_batch *batch, struct slice records, bool is_open,
                               const struct record_batch_rules *rules, struct record_fault *faults, int32_t fault_max)
{
    ASSERT(fault_max > 0);
    struct record_walk out = {.max_timestamp = NO_TIMESTAMP};
    struct stream s = {.p = records.p, .end = records.p + records.n, .behind = records.n};
    if (!is_open && record_batch_compression(batch) != COMPRESSION_NONE) {
        if (!walker->window) walker->window = mem_alloc(WINDOW);
        s = (struct stream){.p = walker->window, .end = walker->window, .walker = walker};
        s.err = decompressor_begin(walker->decompressor, record_batch_compression(batch), records, rules->decompressed_max);
    }
    if (!s.err) walk(&s, batch, rules, faults, fault_max, &out);
    out.err = s.err;
    return out;
}
