/* O-SEEN. A replica drops local records only after it has itself seen them in its store. The metadata only says that one leader was once
 * told so by its own store, which may be another place, or may have lost or damaged them since.
 *
 * If the store has verified a segment's checksum and still has the right one, a chunk counts when the local batches have the chunk's
 * checksum. Every other chunk is downloaded, and with remote.log.storage.verify=download every chunk is. */
#include "broker/replication/replica_fetcher_internal.h"
#include "broker/replication/tier_internal.h"
#include "broker/storage/tier/tier_sum.h"
#include "common/checked.h"
#include "common/crc32c.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdio.h>

#define FOUND_LASTS_US 10000000
/* The leader deletes a segment that retention or compaction has replaced, and this node's metadata may not show that yet. */
#define QUIET_MISSES 2

struct tier_check {
    struct replica_tier *tier;
    int64_t found_end, found_us; /* the store had the local records below this offset at this time */
    int64_t wanted_end;
    Skiff__TierSegment segment;    /* that `call` is about */
    const Skiff__TierIndex *index; /* of that segment, in `arena`, while its chunks are read */
    struct arena arena;
    size_t chunk;
    bool has_right_checksum; /* the store, of that segment */
    struct tier_sum sum;     /* of the local batches of that chunk */
    /* The last chunk that the local batches have matched. Its first ones may be deleted when the others are due. */
    uint64_t matched_token;
    int64_t matched_end;
    struct store_call call;
    uint32_t failures, misses; /* in a row */
    struct env_timer again;
};

static struct env *check_env(const struct tier_check *check) { return check->tier->tiers->manager->env; }

static void forget_checked_index(struct tier_check *check)
{
    if (check->index) arena_deinit(&check->arena);
    check->index = NULL;
}

void tier_check_destroy(struct replica_tier *tier)
{
    struct tier_check *check = tier->check;
    if (!check) return;
    store_cancel(tier->tiers->store, &check->call);
    tier_sum_cancel(&check->sum);
    env_timer_clear(check_env(check), &check->again);
    forget_checked_index(check);
    mem_free(check);
    tier->check = NULL;
}

static void tell_check_result(const struct tier_check *check)
{
    replica_retain_soon(check->tier->replica);
    tier_seed_wake(check->tier);
}

static void on_check_failed(struct tier_check *check, enum err err, int64_t now_us)
{
    struct replica_tier *tier = check->tier;
    char reason[STORE_REASON_MAX + 128];
    forget_checked_index(check);
    check->misses = err == ERR_NOT_FOUND || err == ERR_CORRUPT ? check->misses + 1 : 0;
    env_timer_set(check_env(check), &check->again, now_us + tier_backoff_us(check->failures++));
    if (check->misses > 0 && check->misses <= QUIET_MISSES) return;
    (void)snprintf(reason, sizeof reason, "offsets %lld to %lld stay on this broker, which cannot read them from the object store: %s",
                   (long long)check->segment.from, (long long)check->segment.end - 1, check->call.reason);
    tiers_report(tier->tiers, REPLICA_NAME(tier->replica), reason);
    if (check->misses == 0) return;
    env_mark(check_env(check), "a replica kept a segment that the store lacks");
    if (tier->keeper && check->segment.bytes > 0) tier_keeper_on_missing(tier->keeper, &check->segment);
}

static void go_on_checking(struct tier_check *check);

static void read_for_check(struct tier_check *check, enum tier_kind kind, struct store_call call)
{
    check->call = call;
    check->call.verb = STORE_GET;
    tier_object_key(tier_place_of(check->tier), tier_object_of(&check->segment, kind), check->call.key);
    store_begin(check->tier->tiers->store, &check->call);
}

static enum err fail_as_damaged(struct store_call *call)
{
    (void)snprintf(call->reason, sizeof call->reason, "%s is damaged", call->key);
    return ERR_CORRUPT;
}

/* What was found before a long run of failures is read again. */
static void note_found_end(struct tier_check *check, int64_t end, int64_t now_us)
{
    bool is_stale = check->failures > 0 && now_us - check->found_us >= FOUND_LASTS_US;
    check->failures = check->misses = 0;
    check->found_end = is_stale ? 0 : end;
    check->found_us = now_us;
}

static void check_next_chunk(struct tier_check *check);

static void on_chunk_found(struct tier_check *check, int64_t now_us)
{
    const Skiff__TierChunk *chunk = check->index->chunks[check->chunk];
    bool is_last = ++check->chunk == check->index->n_chunks || chunk->end >= check->segment.end;
    int64_t end = is_last ? check->segment.end : max_i64(chunk->end, check->found_end);
    note_found_end(check, end, now_us);
    if (!is_last && check->found_end == end && end < check->wanted_end) {
        check_next_chunk(check);
        return;
    }
    forget_checked_index(check);
    go_on_checking(check);
    tell_check_result(check);
}

static void on_checked_chunk(struct store_call *call, enum err err, int64_t now_us)
{
    struct tier_check *check = CONTAINER_OF(call, struct tier_check, call);
    buf_unref(call->bytes);
    call->bytes = NULL;
    if (!err && call->crc != check->index->chunks[check->chunk]->crc && !MUTANT("tier_drops_for_damaged_copy")) err = fail_as_damaged(call);
    if (err)
        on_check_failed(check, err, now_us);
    else
        on_chunk_found(check, now_us);
}

static void download_chunk(struct tier_check *check)
{
    const Skiff__TierChunk *chunk = check->index->chunks[check->chunk];
    read_for_check(check, TIER_LOG, (struct store_call){.position = chunk->position, .size = chunk->bytes, .done = on_checked_chunk});
}

/* If the disk fails, the check may be gone afterwards. */
static void sum_local_batches(struct tier_check *check)
{
    const struct replica *replica = check->tier->replica;
    struct plog *log = replica->partition.role == PARTITION_OFFLINE ? NULL : replica_used_log(replica);
    if (log && tier_sum_step(&check->sum, check_env(check), log, replica->partition.high_watermark)) return;
    download_chunk(check);
    if (log && plog_is_failed(log)) disk_log_on_error(replica->disk, "reading a segment", ERR_IO);
}

static void on_local_sum(struct tier_sum *sum, enum err err, int64_t now_us)
{
    struct tier_check *check = CONTAINER_OF(sum, struct tier_check, sum);
    const Skiff__TierChunk *chunk = check->index->chunks[check->chunk];
    if (!err && sum->offset < sum->end) {
        sum_local_batches(check);
    } else if (err || sum->bytes != chunk->bytes || sum->crc != chunk->crc) {
        download_chunk(check);
    } else {
        env_mark(check_env(check), "a chunk was found without a download");
        check->matched_token = check->segment.token;
        check->matched_end = chunk->end;
        on_chunk_found(check, now_us);
    }
}

static void check_next_chunk(struct tier_check *check)
{
    Skiff__TierChunk *const *chunk = &check->index->chunks[check->chunk];
    if (!check->has_right_checksum) {
        download_chunk(check);
    } else if (check->matched_token == check->segment.token && check->matched_end == chunk[0]->end) {
        on_chunk_found(check, env_now_us(check_env(check)));
    } else {
        int64_t from = check->chunk > 0 ? chunk[-1]->end : check->segment.base_offset;
        check->sum = (struct tier_sum){.offset = from, .end = chunk[0]->end, .done = on_local_sum};
        sum_local_batches(check);
    }
}

static void on_stored_checksum(struct store_call *call, enum err err, int64_t now_us)
{
    struct tier_check *check = CONTAINER_OF(call, struct tier_check, call);
    uint32_t crc = 0;
    buf_unref(call->bytes);
    call->bytes = NULL;
    if (err) {
        on_check_failed(check, err, now_us);
        return;
    }
    for (size_t i = 0; i < check->index->n_chunks; i++)
        crc = crc32c_combine(crc, check->index->chunks[i]->crc, (size_t)check->index->chunks[i]->bytes);
    check->has_right_checksum = call->facts.has_checksum && (call->facts.checksum == crc || MUTANT("tier_ignores_stored_checksum"));
    check_next_chunk(check);
}

/* The last byte shows that the object can be read, which an archived one cannot. */
static void read_stored_checksum(struct tier_check *check)
{
    struct store_call call = {.position = check->segment.bytes - 1, .size = 1, .wants_checksum = true, .done = on_stored_checksum};
    read_for_check(check, TIER_LOG, call);
}

static void on_checked_index(struct store_call *call, enum err err, int64_t now_us)
{
    struct tier_check *check = CONTAINER_OF(call, struct tier_check, call);
    if (!err) check->index = tier_decode_index(buf_slice(call->bytes), check->segment.bytes, &check->arena);
    if (!err && !check->index) {
        arena_deinit(&check->arena);
        err = fail_as_damaged(call);
    }
    buf_unref(call->bytes);
    call->bytes = NULL;
    if (err) {
        on_check_failed(check, err, now_us);
        return;
    }
    check->chunk = 0;
    while (check->chunk + 1 < check->index->n_chunks && check->index->chunks[check->chunk]->end <= check->found_end) check->chunk++;
    check->has_right_checksum = false;
    if (check->index->is_verified && !check->tier->tiers->manager->options.tier.always_downloads)
        read_stored_checksum(check);
    else
        download_chunk(check);
}

/* Whether the manifest skips local records that compaction cannot have removed: a leader had lost them before it copied them. `next` is the
 * manifest's segment behind them, or NULL. */
static bool is_skipped_by_manifest(const struct tier_check *check, const Skiff__TierSegment *next, int64_t end)
{
    const struct replica *replica = check->tier->replica;
    bool is_compacted =
        replica->settings->log.is_compacted || plog_cleaned_end(replica->log) > check->found_end || (next && next->cleaned_end > end);
    return check->found_end < end && !is_compacted && !MUTANT("tier_drops_skipped_segments");
}

static void go_on_checking(struct tier_check *check)
{
    struct replica_tier *tier = check->tier;
    int64_t now_us = env_now_us(check_env(check));
    check->found_end = max_i64(check->found_end, max_i64(tier->state.start, tier->replica->partition.log_start));
    if (check->found_end >= check->wanted_end) return;
    const Skiff__TierManifest *manifest = tier_manifest_beyond(tier, check->found_end);
    size_t at = manifest ? tier_segment_at(manifest, check->found_end) : 0;
    const Skiff__TierSegment *next = manifest && at < manifest->n_segments ? manifest->segments[at] : NULL;
    int64_t gap_end = next ? next->from : manifest ? manifest->end : 0;
    if (is_skipped_by_manifest(check, next, gap_end)) {
        check->segment = (Skiff__TierSegment){.from = check->found_end, .end = gap_end};
        (void)snprintf(check->call.reason, sizeof check->call.reason, "a leader has lost them before it copied them");
        on_check_failed(check, ERR_NOT_FOUND, now_us);
        return;
    }
    if (next) {
        check->segment = *next;
        read_for_check(check, TIER_INDEX, (struct store_call){.size = check->segment.index_bytes, .done = on_checked_index});
        return;
    }
    if (manifest) { /* compaction has left no batch there */
        note_found_end(check, manifest->end, now_us);
    }
    env_timer_set(check_env(check), &check->again, now_us + (manifest ? 0 : tier_backoff_us(tier->load_failures)));
}

/* Those who wait ask again, so a check ends when nobody needs it any more. */
static void on_check_again(struct env_timer *timer, int64_t) { tell_check_result(CONTAINER_OF(timer, struct tier_check, again)); }

int64_t replica_tier_found_end(const struct replica *replica)
{
    const struct replica_tier *tier = tier_part(replica)->tier;
    if (!tier || !tier->state.is_on || MUTANT("tier_drops_unseen")) return INT64_MAX;
    bool is_fresh = tier->check && env_now_us(replica->manager->env) - tier->check->found_us < FOUND_LASTS_US;
    return max_i64(tier->state.start, is_fresh ? tier->check->found_end : 0);
}

enum tier_finding replica_tier_look_for(const struct replica *replica, int64_t end)
{
    struct replica_tier *tier = tier_part(replica)->tier;
    int64_t found_end = replica_tier_found_end(replica);
    if (end <= max_i64(found_end, replica->partition.log_start)) return TIER_FOUND;
    if (!tier->check) {
        tier->check = mem_alloc(sizeof *tier->check);
        tier->check->tier = tier;
        env_timer_init(&tier->check->again, on_check_again);
    }
    struct tier_check *check = tier->check;
    check->wanted_end = end;
    if (!check->call.internal && !check->sum.step && !heap_is_linked(&check->again.node)) {
        if (check->failures == 0) check->found_end = found_end; /* otherwise only the chunk that failed is tried again */
        go_on_checking(check);
    }
    return check->misses > QUIET_MISSES ? TIER_MISSING : TIER_LOOKING;
}
