/* Reads the records of one partition from a bucket, as a consumer with read_committed would see them. See bucket.h.
 *
 * Two rings keep the store busy while the batches are handled: the indexes of the next segments, and the next chunks of those. */
#include "broker/cli/backup/bucket.h"
#include "broker/cli/backup/repack.h"
#include "broker/storage/tier/tier_manifest.h"
#include "common/checked.h"
#include "common/map.h"
#include "common/mem.h"

#define SEGMENTS_AHEAD  4
#define CHUNKS_AHEAD    (STORE_READS_MAX - SEGMENTS_AHEAD)
#define BYTES_AHEAD     ((int64_t)32 << 20) /* no further chunk is asked for beyond this */

struct segment_ahead {
    const Skiff__TierSegment *segment;
    int64_t from; /* the first offset that counts */
    struct store_read index_read;
    struct arena arena;
    const Skiff__TierIndex *index; /* in the arena. NULL: not read yet */
    size_t asked, taken;           /* the next chunks */
};

struct bucket_stream {
    struct job *job;
    struct tier_place place;
    const Skiff__TierManifest *manifest;
    Skiff__BackupPartition *saved;
    archive_take_fn *take;
    void *context;
    struct segment_ahead segments[SEGMENTS_AHEAD]; /* those of the manifest from segment_at up to segment_end */
    size_t segment_at, segment_end;
    struct store_read chunks[CHUNKS_AHEAD];
    size_t chunk_at, chunk_end;
    int64_t bytes_ahead;
    /* Of the segment that is being handled. */
    int64_t next_offset;
    size_t aborted_at;  /* the first of its aborted transactions that has not begun */
    struct map aborted; /* producer id -> the last one that has */
};

/* ---- reading ahead ------------------------------------------------------------------------------------------------- */

static void ask_for_indexes(struct bucket_stream *s)
{
    for (; s->segment_end < s->manifest->n_segments && s->segment_end - s->segment_at < SEGMENTS_AHEAD; s->segment_end++) {
        struct segment_ahead *ahead = &s->segments[s->segment_end % SEGMENTS_AHEAD];
        char key[STORE_KEY_MAX];
        ahead->segment = s->manifest->segments[s->segment_end];
        ahead->from = max_i64(ahead->segment->from, s->manifest->start);
        tier_object_key(s->place, tier_object_of(ahead->segment, TIER_INDEX), key);
        store_read_sealed(s->job->store, &ahead->index_read, key, ahead->segment->index_bytes);
    }
}

static bool await_segment_index(struct bucket_stream *s, struct segment_ahead *ahead)
{
    if (ahead->index) return true;
    struct slice bytes = store_read_await(&ahead->index_read);
    if (slice_is_null(bytes)) return false;
    ahead->index = tier_decode_index(bytes, ahead->segment->bytes, &ahead->arena);
    if (!ahead->index) return job_fail(s->job, "%s does not fit its manifest, or has a newer format", ahead->index_read.call.key);
    store_read_end(&ahead->index_read);
    while (ahead->asked < ahead->index->n_chunks && ahead->index->chunks[ahead->asked]->end <= ahead->from) ahead->asked++;
    ahead->taken = ahead->asked;
    return true;
}

static bool has_room_ahead(const struct bucket_stream *s)
{
    return s->chunk_end - s->chunk_at < CHUNKS_AHEAD && s->bytes_ahead < BYTES_AHEAD;
}

static bool ask_for_chunks(struct bucket_stream *s)
{
    for (size_t i = s->segment_at; i < s->segment_end && has_room_ahead(s); i++) {
        struct segment_ahead *ahead = &s->segments[i % SEGMENTS_AHEAD];
        char key[STORE_KEY_MAX];
        if (!await_segment_index(s, ahead)) return false;
        tier_object_key(s->place, tier_object_of(ahead->segment, TIER_LOG), key);
        for (; ahead->asked < ahead->index->n_chunks && has_room_ahead(s); ahead->asked++) {
            const Skiff__TierChunk *chunk = ahead->index->chunks[ahead->asked];
            if (chunk->bytes > CHUNK_BYTES_MAX) return job_fail(s->job, "%s has a batch that is too large for a restore", key);
            store_read_range(s->job->store, &s->chunks[s->chunk_end++ % CHUNKS_AHEAD], key, chunk->position, chunk->bytes, chunk->crc);
            s->bytes_ahead += chunk->bytes;
        }
    }
    return true;
}

static void end_segment_ahead(struct segment_ahead *ahead)
{
    store_read_end(&ahead->index_read);
    arena_deinit(&ahead->arena);
    *ahead = (struct segment_ahead){0};
}

/* ---- batches ------------------------------------------------------------------------------------------------------- */

/* Goes by offsets, not by markers: a marker may lie in a chunk that is not read, or compaction may have removed it. */
static bool is_stored_batch_aborted(struct bucket_stream *s, const Skiff__TierIndex *index, const struct record_batch *batch)
{
    for (; s->aborted_at < index->n_aborted && index->aborted[s->aborted_at]->first_offset <= record_batch_last_offset(batch);
         s->aborted_at++) {
        Skiff__TierAborted *begun = index->aborted[s->aborted_at];
        (void)map_remove(&s->aborted, MAP_KEY(&begun->producer_id));
        map_put(&s->aborted, MAP_KEY(&begun->producer_id), begun);
    }
    const Skiff__TierAborted *last = map_get(&s->aborted, MAP_KEY(&batch->producer_id));
    return last && batch->base_offset < last->marker_offset;
}

static bool take_stored_records(struct job *job, void *context, const struct record_batch *batch)
{
    struct bucket_stream *s = context;
    s->saved->removed -= batch->count;
    s->saved->bytes += (int64_t)batch->bytes.n;
    s->saved->has_log_append_time |= record_batch_is_log_append_time(batch);
    manifest_note_time(s->saved, batch->max_timestamp);
    return !s->take || s->take(job, s->context, batch);
}

/* The records below `from` are deleted, or a newer segment has their offsets. */
static bool take_stored_batch(struct bucket_stream *s, const struct segment_ahead *ahead, const struct record_batch *batch)
{
    if (batch->count == 0 || record_batch_is_control(batch) || record_batch_next_offset(batch) <= ahead->from) return true;
    if (record_batch_is_transactional(batch) && is_stored_batch_aborted(s, ahead->index, batch)) return true;
    if (batch->base_offset < ahead->from) return repack_split(s->job, batch, ahead->from, take_stored_records, s);
    return record_batch_is_transactional(batch) ? repack_without_txn(s->job, batch, take_stored_records, s)
                                                : take_stored_records(s->job, s, batch);
}

static bool is_stored_batch_sound(const struct record_batch *batch, int64_t from, int64_t end)
{
    return record_batch_is_crc_valid(batch) && batch->count >= 0 && batch->last_offset_delta >= max_i64(batch->count - 1, 0) &&
           batch->base_offset >= from && batch->base_offset < end - batch->last_offset_delta;
}

static bool take_stored_chunk(struct bucket_stream *s, const struct segment_ahead *ahead, struct store_read *read)
{
    struct slice bytes = store_read_await(read);
    if (slice_is_null(bytes)) return false;
    for (struct record_batch batch; bytes.n > 0; bytes = slice_make(bytes.p + batch.bytes.n, bytes.n - batch.bytes.n)) {
        if (record_batch_parse(bytes, &batch) != ERR_OK || !is_stored_batch_sound(&batch, s->next_offset, ahead->segment->end))
            return job_fail(s->job, "%s is damaged in the batch at byte %lld", read->call.key,
                            (long long)(read->call.position + read->call.size - (int64_t)bytes.n));
        s->next_offset = record_batch_next_offset(&batch);
        if (!take_stored_batch(s, ahead, &batch)) return false;
    }
    return true;
}

static bool take_stored_segment(struct bucket_stream *s, struct segment_ahead *ahead)
{
    bool ok = await_segment_index(s, ahead);
    s->next_offset = 0;
    s->aborted_at = 0;
    map_init(&s->aborted, 0);
    for (; ok && ahead->taken < ahead->index->n_chunks; ahead->taken++) {
        struct store_read *read = &s->chunks[s->chunk_at % CHUNKS_AHEAD];
        ok = ask_for_chunks(s) && take_stored_chunk(s, ahead, read);
        s->bytes_ahead -= read->call.size;
        s->chunk_at++;
        store_read_end(read);
    }
    map_deinit(&s->aborted);
    return ok;
}

static bool take_stored_segments(struct bucket_stream *s)
{
    bool ok = true;
    s->segment_at = s->segment_end = tier_segment_at(s->manifest, s->manifest->start);
    for (; ok && s->segment_at < s->manifest->n_segments; s->segment_at++) {
        struct segment_ahead *ahead = &s->segments[s->segment_at % SEGMENTS_AHEAD];
        ask_for_indexes(s);
        ok = take_stored_segment(s, ahead);
        end_segment_ahead(ahead);
    }
    for (size_t i = 0; i < SEGMENTS_AHEAD; i++) end_segment_ahead(&s->segments[i]);
    for (size_t i = 0; i < CHUNKS_AHEAD; i++) store_read_end(&s->chunks[i]);
    return ok;
}

bool bucket_read(struct job *job, const Skiff__BackupTopic *topic, int32_t partition, archive_take_fn *take, void *context)
{
    const struct bucket_topic *stored = bucket_topic_of(topic);
    struct arena arena;
    if (stored->partitions[partition].manifest.n == 0) return true;
    struct bucket_stream *s = mem_alloc(sizeof *s);
    s->job = job;
    s->place = (struct tier_place){stored->cluster_id, stored->id, partition};
    s->manifest = tier_decode_manifest(stored->partitions[partition].manifest, &arena);
    ASSERT(s->manifest != NULL); /* it was decoded before */
    s->take = take;
    s->context = context;
    s->saved = topic->partitions[partition];
    s->saved->removed = s->saved->end_offset - s->saved->start_offset;
    s->saved->bytes = s->saved->oldest_ms = 0;
    bool ok = take_stored_segments(s);
    arena_deinit(&arena);
    mem_free(s);
    return ok;
}
