#include "broker/cli/console/record_picks.h"

#include "common/crc32c.h"
#include "common/mem.h"

#define PICKED_BYTES_MAX  ((size_t)1 << 20) /* but always one record */
#define HEADER_JSON_BYTES 32

static size_t pick_weight(const struct record *record)
{
    return record->key.n + record->value.n + record->headers.n + ((size_t)record->header_count * HEADER_JSON_BYTES);
}

static bool is_pick_before(const struct scan_pick *a, const struct scan_pick *b)
{
    if (a->rank != b->rank) return a->rank < b->rank;
    return a->range != b->range ? a->range < b->range : a->record.offset < b->record.offset;
}

static uint8_t *move_into_pick(uint8_t *at, struct slice *bytes)
{
    if (slice_is_null(*bytes)) return at;
    bytes->p = memcpy(at, bytes->p, bytes->n);
    return at + bytes->n;
}

static void cut_range_at_pick(const struct record_picks *picks, const struct scan_pick *pick)
{
    if (picks->wants_newest)
        pick->range->from = pick->record.offset + 1;
    else
        pick->range->to = pick->record.offset;
    pick->range->records = pick->records_before;
}

void record_picks_drop_worst(struct record_picks *picks)
{
    picks->count--;
    picks->dropped = picks->at[picks->wants_newest ? 0 : picks->count];
    if (picks->wants_newest) memmove(picks->at, picks->at + 1, picks->count * sizeof *picks->at);
    cut_range_at_pick(picks, &picks->dropped);
    picks->bytes -= pick_weight(&picks->dropped.record);
    mem_free(picks->dropped.bytes);
}

/* A small record must not take the place of a larger one with a better rank that did not fit. */
bool record_picks_refuse(const struct record_picks *picks, const struct scan_pick *pick)
{
    if (!picks->dropped.range) return false;
    return picks->wants_newest ? is_pick_before(pick, &picks->dropped) : is_pick_before(&picks->dropped, pick);
}

void record_picks_offer(struct record_picks *picks, struct scan_pick pick)
{
    if (record_picks_refuse(picks, &pick)) {
        cut_range_at_pick(picks, &pick);
        return;
    }
    if (!picks->at) picks->at = mem_calloc(picks->limit + 1, sizeof *picks->at);
    pick.bytes = mem_alloc(pick.record.key.n + pick.record.value.n + pick.record.headers.n);
    move_into_pick(move_into_pick(move_into_pick(pick.bytes, &pick.record.key), &pick.record.value), &pick.record.headers);
    size_t at = picks->count++;
    for (; at > 0 && is_pick_before(&pick, &picks->at[at - 1]); at--) picks->at[at] = picks->at[at - 1];
    picks->at[at] = pick;
    picks->bytes += pick_weight(&pick.record);
    while (picks->count > picks->limit || (picks->count > 1 && picks->bytes > PICKED_BYTES_MAX)) record_picks_drop_worst(picks);
}

bool scan_pick_is_uncommitted(const struct scan_pick *pick)
{
    return pick->transaction.state && strcmp(pick->transaction.state, "committed") != 0;
}

uint32_t scan_pick_checksum(const struct scan_pick *pick)
{
    const struct record *record = &pick->record;
    uint32_t sum = (uint32_t)record->timestamp;
    const struct slice parts[] = {record->key, record->value, record->headers};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) sum = (sum * 31) + (parts[i].p ? crc32c(parts[i]) : 1);
    return sum;
}

void record_picks_deinit(struct record_picks *picks)
{
    for (size_t i = 0; i < picks->count; i++) mem_free(picks->at[i].bytes);
    mem_free(picks->at);
}
