/* See term_history.h. */
#include "common/term_history.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/crc32c.h"
#include "common/reader.h"

#define HISTORY_VERSION 1
#define RANDOM_BITS     20
#define WALL_MS_MAX     (INT64_MAX >> RANDOM_BITS)
#define NUMBER_MAX      (INT64_MAX / 4) /* as in Raft's messages, so that sums do not overflow */

int64_t term_id_make(int64_t wall_ms, uint64_t random)
{
    return min_i64(max_i64(wall_ms, 1), WALL_MS_MAX) << RANDOM_BITS | (int64_t)(random >> (64 - RANDOM_BITS));
}

bool term_range_is_same(const struct term_range *a, const struct term_range *b)
{
    return a->term == b->term && (a->id == b->id || a->id == 0 || b->id == 0);
}

struct term_range term_history_last(const struct term_history *history)
{
    return history->count > 0 ? history->ranges[history->count - 1] : (struct term_range){0};
}

const struct term_range *term_history_find(const struct term_history *history, int64_t index)
{
    for (uint32_t i = 0; i < history->count; i++)
        if (history->ranges[i].first <= index && index <= history->ranges[i].last) return &history->ranges[i];
    return NULL;
}

void term_history_add(struct term_history *history, struct term_range range)
{
    struct term_range last = term_history_last(history);
    if (range.last <= last.last || range.last < range.first) return;
    if (history->count > 0 && term_range_is_same(&last, &range)) {
        history->ranges[history->count - 1] = (struct term_range){last.first, range.last, last.term, last.id ? last.id : range.id};
        return;
    }
    if (history->count == TERM_HISTORY_MAX) memmove(history->ranges, history->ranges + 1, --history->count * sizeof range);
    range.first = max_i64(range.first, last.last + 1);
    history->ranges[history->count++] = range;
}

void term_history_add_all(struct term_history *history, const struct term_history *other, int64_t last)
{
    for (uint32_t i = 0; i < other->count; i++) {
        struct term_range range = other->ranges[i];
        range.last = min_i64(range.last, last);
        term_history_add(history, range);
    }
}

int64_t term_history_find_fork(const struct term_history *a, const struct term_history *b)
{
    for (uint32_t i = 0, j = 0; i < a->count && j < b->count;) {
        const struct term_range *left = &a->ranges[i], *right = &b->ranges[j];
        int64_t first = max_i64(left->first, right->first);
        if (first <= min_i64(left->last, right->last) && !term_range_is_same(left, right)) return first;
        if (left->last < right->last)
            i++;
        else
            j++;
    }
    return 0;
}

bool term_history_has_term_twice(const struct term_history *a, const struct term_history *b)
{
    for (const struct term_range *left = a->ranges; left < a->ranges + a->count; left++)
        for (const struct term_range *right = b->ranges; right < b->ranges + b->count; right++)
            if (left->term == right->term && !term_range_is_same(left, right)) return true;
    return false;
}

/* A quorum that starts from an old copy begins a new term. So a term that goes on across the fork is the earlier one, whatever the clocks
 * say. But if a history has a gap before the fork, the two may have parted anywhere in that gap, and their terms tell nothing. Without ids
 * the witness is then believed, because it is the leader that lacks committed entries. */
const struct term_range *term_history_find_original(const struct term_history *witness, const struct term_history *leader,
                                                    int64_t fork_index)
{
    const struct term_range *a = term_history_find(witness, fork_index), *b = term_history_find(leader, fork_index);
    ASSERT(a && b);
    bool is_fork_exact = term_history_find(witness, fork_index - 1) && term_history_find(leader, fork_index - 1);
    if (is_fork_exact && (a->first < fork_index) != (b->first < fork_index)) return a->first < fork_index ? a : b;
    if (a->id != 0 && b->id != 0) return a->id < b->id ? a : b;
    return !is_fork_exact || a->term < b->term ? a : b;
}

/* The newest range comes first. A history is overwritten in place, and then only its first sector changes while a term lasts. */
void term_history_write(const struct term_history *history, struct writer *w)
{
    size_t begin = writer_size(w);
    writer_u32(w, 0);
    writer_u16(w, HISTORY_VERSION);
    writer_u16(w, (uint16_t)history->count);
    writer_bytes(w, slice_make(history->cluster_id.bytes, sizeof history->cluster_id.bytes));
    writer_u32(w, history->founding);
    for (uint32_t i = history->count; i-- > 0;) {
        writer_i64(w, history->ranges[i].first);
        writer_i64(w, history->ranges[i].last);
        writer_i64(w, history->ranges[i].term);
        writer_i64(w, history->ranges[i].id);
    }
    size_t from = begin + sizeof(uint32_t);
    writer_patch_i32(w, begin, (int32_t)crc32c(slice_make(writer_slice(w).p + from, writer_size(w) - from)));
}

static bool read_term_ranges(struct term_history *history, struct reader *r)
{
    for (uint32_t i = history->count; i-- > 0;) {
        struct term_range *range = &history->ranges[i];
        range->first = reader_i64(r);
        range->last = reader_i64(r);
        range->term = reader_i64(r);
        range->id = reader_i64(r);
        bool is_newest = i + 1 == history->count;
        if (range->first < 1 || range->first > range->last || range->term < 1 || range->term > NUMBER_MAX) return false;
        if (is_newest ? range->first > NUMBER_MAX : range->last >= range[1].first) return false;
    }
    return reader_ok(r);
}

bool term_history_parse(struct term_history *history, struct slice bytes)
{
    struct reader r = reader_make(bytes);
    uint32_t crc = reader_u32(&r);
    const struct reader checked = r;
    uint16_t version = reader_u16(&r);
    history->count = reader_u16(&r);
    struct slice id = reader_bytes(&r, sizeof history->cluster_id.bytes);
    history->founding = reader_u32(&r);
    bool is_whole = reader_ok(&r) && version == HISTORY_VERSION && history->count <= TERM_HISTORY_MAX && read_term_ranges(history, &r) &&
                    crc == crc32c(slice_make(checked.p, checked.left - r.left));
    if (is_whole)
        memcpy(history->cluster_id.bytes, id.p, id.n);
    else
        *history = (struct term_history){0};
    return is_whole;
}
