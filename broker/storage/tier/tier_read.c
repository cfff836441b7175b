/* See tier_read.h. */
#include "broker/storage/tier/tier_read.h"

#include "broker/storage/log/log_export.h"
#include "broker/storage/tier/tier_manifest.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define ITEMS_AHEAD 4
/* A smaller answer is copied. Otherwise each slow connection could keep a whole chunk in memory that the cache has dropped. */
#define SHARED_BYTES_MIN ((size_t)256 * 1024)

/* ---- finding a chunk ---- */

struct chunk_spot {
    size_t segment, chunk;
    int64_t offset; /* the first one that counts there */
    const Skiff__TierIndex *index;
    struct tier_item *of_index, *item;
};

static struct tier_item *wish_for(const struct tier_source *source, size_t segment, const Skiff__TierChunk *chunk, bool is_ahead)
{
    struct tier_wish wish = {source->place, source->manifest->segments[segment], chunk, is_ahead};
    return tier_cache_get(source->cache, &wish);
}

static size_t chunk_at_offset(const Skiff__TierIndex *index, int64_t offset)
{
    size_t i = 0;
    while (i < index->n_chunks && index->chunks[i]->end <= offset) i++;
    return i;
}

/* Finds the first chunk that has a batch at or above `offset`, and a timestamp of at least `timestamp_ms`. */
static enum err find_chunk(const struct tier_source *source, int64_t offset, int64_t timestamp_ms, struct chunk_spot *spot)
{
    const Skiff__TierManifest *manifest = source->manifest;
    for (spot->segment = tier_segment_at(manifest, offset); spot->segment < manifest->n_segments; spot->segment++) {
        if (manifest->segments[spot->segment]->max_timestamp_ms < timestamp_ms) continue;
        spot->of_index = wish_for(source, spot->segment, NULL, false);
        if (!spot->of_index) return ERR_AGAIN;
        const Skiff__TierIndex *index = spot->index = spot->of_index->index;
        spot->offset = MUTANT("tier_serves_replaced_batches") ? offset : max_i64(offset, manifest->segments[spot->segment]->from);
        spot->chunk = chunk_at_offset(index, spot->offset);
        while (spot->chunk < index->n_chunks && index->chunks[spot->chunk]->max_timestamp_ms < timestamp_ms) spot->chunk++;
        if (spot->chunk == index->n_chunks) continue;
        spot->item = wish_for(source, spot->segment, index->chunks[spot->chunk], false);
        return spot->item ? ERR_OK : ERR_AGAIN;
    }
    return ERR_NOT_FOUND;
}

enum err tier_prepare_read(const struct tier_source *source, int64_t offset)
{
    struct chunk_spot spot;
    return find_chunk(source, offset, INT64_MIN, &spot);
}

static void read_ahead_of(const struct tier_source *source, const struct chunk_spot *spot)
{
    size_t left = ITEMS_AHEAD, chunk = spot->chunk + 1;
    for (size_t segment = spot->segment; left > 0 && segment < source->manifest->n_segments; segment++, chunk = 0) {
        const struct tier_item *of_index = wish_for(source, segment, NULL, true);
        if (!of_index) left--;
        for (; of_index && left > 0 && chunk < of_index->index->n_chunks; chunk++, left--)
            (void)wish_for(source, segment, of_index->index->chunks[chunk], true);
    }
}

/* ---- by offset ---- */

static enum err head_in_chunk(const struct buf *batches, size_t position, struct record_batch *head, size_t *size)
{
    struct slice rest = slice_make(batches->data + position, batches->size - position);
    return record_batch_parse_header(rest, head, size) != ERR_OK || *size > rest.n ? ERR_CORRUPT : ERR_OK;
}

/* For consumers it also passes empty batches, unless they end the chunk: kafkajs does not get past an answer of only these. */
static enum err seek_in_chunk(const struct chunk_spot *spot, bool wants_every_batch, size_t *position)
{
    const struct tier_item *item = spot->item;
    struct record_batch head;
    size_t size = 0;
    for (*position = spot->offset >= item->read_offset ? item->read_position : 0; *position < item->batches->size; *position += size) {
        enum err err = head_in_chunk(item->batches, *position, &head, &size);
        bool is_last = *position + size == item->batches->size;
        if (err || (record_batch_next_offset(&head) > spot->offset && (head.count > 0 || is_last || wants_every_batch))) return err;
    }
    return ERR_CORRUPT;
}

/* Counts the batches from `from` on in read->bytes, as far as its limits allow. */
static enum err measure_chunk_read(const struct buf *batches, size_t from, struct plog_read *read)
{
    struct record_batch head;
    size_t size = 0;
    for (size_t at = from; at < batches->size; at += size) {
        enum err err = head_in_chunk(batches, at, &head, &size);
        if (err) return err;
        bool fits = read->bytes + (int64_t)size <= read->bytes_max || (at == from && read->is_first_whole);
        if (!fits || record_batch_next_offset(&head) > read->limit) break;
        read->is_before_zstd = read->refuses_zstd && record_batch_compression(&head) == COMPRESSION_ZSTD;
        if (read->is_before_zstd) break;
        read->bytes += (int64_t)size;
        read->next_offset = record_batch_next_offset(&head);
    }
    return ERR_OK;
}

static void list_stored_aborts(const Skiff__TierIndex *index, int64_t from, int64_t end, struct plog_aborted *found)
{
    size_t begun = 0;
    while (begun < index->n_aborted && index->aborted[begun]->first_offset < end) begun++;
    for (size_t i = 0; i < begun; i++) {
        const Skiff__TierAborted *txn = index->aborted[i];
        if (txn->marker_offset < from) continue;
        if (!found->txns) found->txns = mem_calloc(begun - i, sizeof *found->txns);
        found->txns[found->count++] = (struct plog_aborted_txn){txn->producer_id, txn->first_offset};
    }
}

static struct env_piece piece_of_chunk(struct buf *batches, size_t position, size_t size)
{
    if (size < SHARED_BYTES_MIN) return env_piece_buf(buf_copy(slice_make(batches->data + position, size)));
    return (struct env_piece){.buf = buf_ref(batches), .position = (int64_t)position, .length = (int64_t)size};
}

enum err tier_read(const struct tier_source *source, struct plog_read *read, struct plog_aborted *aborted)
{
    struct chunk_spot spot;
    size_t from = 0;
    read->piece_count = 0;
    read->bytes = 0;
    read->next_offset = read->offset;
    enum err err = find_chunk(source, read->offset, INT64_MIN, &spot);
    if (!err) err = seek_in_chunk(&spot, source->wants_every_batch, &from);
    if (!err) err = measure_chunk_read(spot.item->batches, from, read);
    if (err || read->bytes == 0) return err;
    struct tier_item *item = spot.item;
    read->pieces[read->piece_count++] = piece_of_chunk(item->batches, from, (size_t)read->bytes);
    if (aborted && !MUTANT("tier_forgets_aborts")) list_stored_aborts(spot.index, spot.offset, read->next_offset, aborted);
    /* A client that only looks at a record costs no more than its chunk. */
    bool has_gone_on = item->read_position > 0 && read->offset == item->read_offset;
    item->read_position = from + (size_t)read->bytes;
    item->read_offset = read->next_offset;
    bool is_spent = item->read_position == item->batches->size;
    if (is_spent) tier_cache_note_spent(source->cache, item);
    if (is_spent && spot.chunk + 1 == spot.index->n_chunks) tier_cache_note_spent(source->cache, spot.of_index);
    if (is_spent || has_gone_on) read_ahead_of(source, &spot);
    return ERR_OK;
}

/* ---- by time ---- */

static enum err search_chunk(const struct chunk_spot *spot, int64_t timestamp_ms, struct plog_found_offset *out)
{
    const struct buf *batches = spot->item->batches;
    struct record_batch batch;
    size_t size = 0;
    for (size_t at = 0; at < batches->size; at += size) {
        if (head_in_chunk(batches, at, &batch, &size) != ERR_OK) return ERR_CORRUPT;
        if (batch.max_timestamp < timestamp_ms || record_batch_next_offset(&batch) <= spot->offset) continue;
        if (record_batch_parse(slice_make(batches->data + at, size), &batch) != ERR_OK) return ERR_CORRUPT;
        enum err err = plog_find_in_batch(&batch, spot->offset, timestamp_ms, out);
        if (err != ERR_NOT_FOUND) return err;
    }
    return ERR_NOT_FOUND;
}

enum err tier_find_timestamp(const struct tier_source *source, int64_t start, int64_t limit, int64_t timestamp_ms,
                             struct plog_found_offset *out)
{
    /* Without this check a look-up of a recent time would load what the local log has, too. */
    while (tier_max_timestamp(source->manifest, start, limit) >= timestamp_ms) {
        struct chunk_spot spot;
        enum err err = find_chunk(source, start, timestamp_ms, &spot);
        if (err) return err;
        err = search_chunk(&spot, timestamp_ms, out);
        if (err != ERR_NOT_FOUND) return !err && out->offset >= limit ? ERR_NOT_FOUND : err;
        start = spot.index->chunks[spot.chunk]->end;
    }
    return ERR_NOT_FOUND;
}

int64_t tier_max_timestamp(const Skiff__TierManifest *manifest, int64_t start, int64_t limit)
{
    int64_t greatest = -1;
    for (size_t i = tier_segment_at(manifest, start); start < limit && i < manifest->n_segments && manifest->segments[i]->from < limit; i++)
        greatest = max_i64(greatest, manifest->segments[i]->max_timestamp_ms);
    return greatest;
}
