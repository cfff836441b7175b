/* Reads through the cache from segments that the test puts into the simulator's store, and a log that begins in the middle of a history.
 */
#include "broker/storage/log/log_export.h"
#include "broker/storage/log/producer_state.h"
#include "broker/storage/tier/tier_manifest.h"
#include "broker/storage/tier/tier_read.h"
#include "common/crc32c.h"
#include "tests/node/fixture/log.h"
#include "tests/sim/kernel/sim_store.h"
#include "tests/support/suite.h"

#define CHUNK_BATCHES  4
#define CHUNKS         25 /* of a segment */
#define SEGMENT_LENGTH (CHUNK_BATCHES * CHUNKS)
#define SEGMENTS       8
#define CACHE_BYTES    32768
#define READERS        100

/* Each batch has one record. Its producer id is the token of its segment. */
static struct shelf {
    struct sim *sim;
    struct host host;
    struct store *store;
    struct tier_source source;
    Skiff__TierManifest manifest;
    Skiff__TierSegment segments[SEGMENTS], *pointers[SEGMENTS];
    int64_t stored_bytes;
    int errors;
    bool begins_chunks_with_gaps;
} shelf;

static void shelve_object(const Skiff__TierSegment *segment, enum tier_kind kind, struct buf *bytes)
{
    char key[STORE_KEY_MAX];
    tier_object_key(shelf.source.place, tier_object_of(segment, kind), key);
    sim_store_put(shelf.sim, key, buf_slice(bytes));
    buf_unref(bytes);
}

static struct buf *empty_shelved_batch(struct buf *batch)
{
    struct record_batch head;
    struct writer w = {0};
    CHECK_EQ(record_batch_parse(buf_slice(batch), &head), ERR_OK);
    head.count = 0;
    CHECK_EQ(record_batch_write(&head, SLICE_LITERAL(""), &w), ERR_OK);
    buf_unref(batch);
    return writer_take(&w);
}

static void shelve_segment(int64_t base_offset, Skiff__TierAborted **aborted, size_t aborted_count)
{
    Skiff__TierSegment *segment = shelf.pointers[shelf.manifest.n_segments] = &shelf.segments[shelf.manifest.n_segments];
    Skiff__TierChunk chunks[CHUNKS], *pointers[CHUNKS];
    Skiff__TierIndex index = SKIFF__TIER_INDEX__INIT;
    struct writer w;
    writer_init(&w, 1024);
    skiff__tier_segment__init(segment);
    segment->token = ++shelf.manifest.n_segments;
    segment->base_offset = segment->from = segment->end = base_offset;
    for (size_t i = 0; i < CHUNKS; i++) {
        Skiff__TierChunk *chunk = pointers[i] = &chunks[i];
        skiff__tier_chunk__init(chunk);
        chunk->position = segment->bytes;
        for (int b = 0; b < CHUNK_BATCHES; b++) {
            struct buf *batch = batch_make(&(struct batch_wish){
                .base_offset = segment->end++, .records = 1, .value_bytes = 200, .producer_id = (int64_t)segment->token});
            if (b == 0 && shelf.begins_chunks_with_gaps) batch = empty_shelved_batch(batch);
            writer_bytes(&w, buf_slice(batch));
            chunk->crc = crc32c_extend(chunk->crc, buf_slice(batch));
            chunk->bytes += (int64_t)batch->size;
            buf_unref(batch);
        }
        chunk->end = segment->end;
        segment->bytes += chunk->bytes;
    }
    index.chunks = pointers, index.n_chunks = CHUNKS, index.aborted = aborted, index.n_aborted = aborted_count;
    struct buf *encoded = tier_encode(&index.base);
    segment->index_bytes = (int64_t)encoded->size;
    shelve_object(segment, TIER_INDEX, encoded);
    shelve_object(segment, TIER_LOG, writer_take(&w));
    shelf.manifest.end = segment->end;
    shelf.stored_bytes += segment->bytes + segment->index_bytes;
}

static void on_shelf_change(void *, struct uuid, int32_t) {}

static void on_shelf_error(void *, const char *, const char *) { shelf.errors++; }

static void shelf_begin(void)
{
    char reason[STORE_REASON_MAX];
    shelf = (struct shelf){.sim = sim_create(1), .manifest = SKIFF__TIER_MANIFEST__INIT};
    shelf.manifest.segments = shelf.pointers;
    host_start_idle(&shelf.host, shelf.sim, "reader");
    shelf.store = store_open(shelf.host.env, &(struct store_options){.url = "s3://simulated"}, reason);
    struct tier_cache_options options = {shelf.store, CACHE_BYTES, 4, on_shelf_change, on_shelf_error, NULL};
    shelf.source =
        (struct tier_source){tier_cache_create(shelf.host.env, &options), {"cluster", BENCH_TOPIC_ID, 0}, &shelf.manifest, false};
}

static void shelf_end(void)
{
    tier_cache_destroy(shelf.source.cache);
    store_close(shelf.store);
    sim_destroy(shelf.sim);
}

/* Reads one batch if it is in the cache. Returns its offset, or -1. */
static int64_t try_one_batch(int64_t offset, struct plog_aborted *aborted)
{
    struct plog_read read = {.offset = offset, .limit = INT64_MAX, .bytes_max = 1, .is_first_whole = true};
    struct record_batch batch;
    enum err err = tier_read(&shelf.source, &read, aborted);
    if (err == ERR_AGAIN) return -1;
    CHECK_EQ(err, ERR_OK);
    CHECK(record_batch_parse(buf_slice(read.pieces[0].buf), &batch) == ERR_OK && record_batch_is_crc_valid(&batch));
    CHECK_EQ(batch.producer_id, (int64_t)shelf.segments[tier_segment_at(&shelf.manifest, batch.base_offset)].token);
    plog_read_release(&read);
    return batch.base_offset;
}

static int64_t read_one_batch(int64_t offset, struct plog_aborted *aborted)
{
    for (int tries = 0; tries < 10000; tries++, sim_run_for(shelf.sim, 10 * SIM_MS)) {
        int64_t found = try_one_batch(offset, aborted);
        if (found >= 0) return found;
    }
    FAIL("offset %lld does not come", (long long)offset);
}

START_TEST(only_consumers_are_spared_an_empty_batch)
{
    shelf_begin();
    shelf.begins_chunks_with_gaps = true;
    shelve_segment(0, NULL, 0);
    ck_assert_int_eq(read_one_batch(0, NULL), 1);
    shelf.source.wants_every_batch = true;
    ck_assert_int_eq(read_one_batch(0, NULL), 0);
    shelf_end();
}
END_TEST

/* The readers' chunks are three times the cache. Each takes a batch at a time, from a range of its own. */
START_TEST(more_readers_than_fit_all_get_on_and_little_is_loaded_twice)
{
    const int64_t each = SEGMENTS * SEGMENT_LENGTH / READERS;
    int64_t done[READERS] = {0}, left = each * READERS;
    shelf_begin();
    for (int64_t i = 0; i < SEGMENTS; i++) shelve_segment(i * SEGMENT_LENGTH, NULL, 0);
    for (int64_t until_us = sim_now_us(shelf.sim) + 60 * SIM_SECOND; left > 0; sim_run_for(shelf.sim, 5 * SIM_MS)) {
        CHECK_THAT(sim_now_us(shelf.sim) < until_us, "%lld batches are left", (long long)left);
        CHECK(tier_cache_bytes(shelf.source.cache) <= CACHE_BYTES + 2048);
        for (int64_t r = 0; r < READERS; r++)
            if (done[r] < each && try_one_batch(r * each + done[r], NULL) == r * each + done[r]) done[r]++, left--;
    }
    ck_assert_int_le((int64_t)tier_cache_loaded_bytes(shelf.source.cache), shelf.stored_bytes * 3 / 2);
    sim_run_for(shelf.sim, 45 * SIM_SECOND);
    ck_assert_int_eq(tier_cache_bytes(shelf.source.cache), 0);
    shelf_end();
}
END_TEST

/* As consumers do that fail on a record, and seek back to it. */
START_TEST(readers_that_stay_at_their_offsets_starve_nobody)
{
    shelf_begin();
    for (int64_t i = 0; i < 2; i++) shelve_segment(i * SEGMENT_LENGTH, NULL, 0);
    for (int round = 0; round < 10 || try_one_batch(2 * SEGMENT_LENGTH - 1, NULL) < 0; round++) {
        ck_assert_int_lt(round, 300);
        for (int64_t chunk = 0; chunk < CHUNKS + 5; chunk++) (void)try_one_batch(chunk * CHUNK_BATCHES, NULL);
        sim_run_for(shelf.sim, 100 * SIM_MS);
    }
    shelf_end();
}
END_TEST

START_TEST(readers_that_have_left_hold_no_room_for_long)
{
    shelf_begin();
    for (int64_t i = 0; i < 2; i++) shelve_segment(i * SEGMENT_LENGTH, NULL, 0);
    for (int64_t i = 0; i < 2; i++) (void)read_one_batch(i * SEGMENT_LENGTH + CHUNK_BATCHES - 1, NULL); /* loads the indexes */
    for (int64_t chunk = 1; chunk < CHUNKS + 5; chunk++) (void)try_one_batch(chunk * CHUNK_BATCHES + CHUNK_BATCHES - 1, NULL);
    for (int round = 0; try_one_batch(2 * SEGMENT_LENGTH - 1, NULL) < 0; round++) {
        ck_assert_int_lt(round, 18);
        sim_run_for(shelf.sim, 100 * SIM_MS);
    }
    shelf_end();
}
END_TEST

START_TEST(wrong_bytes_from_the_store_are_read_again)
{
    shelf_begin();
    shelve_segment(0, NULL, 0);
    sim_store_faults(shelf.sim)->wrong_percent = sim_store_faults(shelf.sim)->failing_percent = 30;
    for (int64_t offset = 0; offset < SEGMENT_LENGTH; offset++) ck_assert_int_eq(read_one_batch(offset, NULL), offset);
    ck_assert_int_gt(shelf.errors, 5);
    shelf_end();
}
END_TEST

/* Compaction has removed offsets 100 to 149. The second segment is an older copy, and still has them. */
START_TEST(o_map_replaced_batches_are_not_served)
{
    shelf_begin();
    shelve_segment(0, NULL, 0);
    shelve_segment(100, NULL, 0);
    shelf.segments[1].from = 150;
    ck_assert_int_eq(read_one_batch(100, NULL), 150);
    shelf_end();
}
END_TEST

START_TEST(a_read_lists_the_aborted_transactions_that_overlap_it)
{
    static const int64_t ranges[][2] = {{50, 110}, {105, 107}, {120, 250}};
    Skiff__TierAborted txns[COUNT_OF(ranges)], *pointers[COUNT_OF(ranges)];
    for (size_t i = 0; i < COUNT_OF(ranges); i++) {
        skiff__tier_aborted__init(pointers[i] = &txns[i]);
        txns[i].producer_id = (int64_t)i, txns[i].first_offset = ranges[i][0], txns[i].marker_offset = ranges[i][1];
    }
    shelf_begin();
    shelve_segment(100, pointers, COUNT_OF(ranges));
    for (int64_t offset = 100; offset < 200; offset++) {
        struct plog_aborted found = {0};
        size_t at = 0;
        ck_assert_int_eq(read_one_batch(offset, &found), offset);
        for (size_t i = 0; i < COUNT_OF(ranges); i++) {
            if (offset < ranges[i][0] || offset > ranges[i][1]) continue;
            CHECK(at < found.count && found.txns[at].producer_id == (int64_t)i && found.txns[at].first_offset == ranges[i][0]);
            at++;
        }
        ck_assert_uint_eq(found.count, at);
        mem_free(found.txns);
    }
    shelf_end();
}
END_TEST

/* ---- a log that begins where the store ends ---- */

#define SEED_OFFSET 10

static struct batch_wish batch_in_sequence(int64_t producer_id, int32_t sequence)
{
    return (struct batch_wish){.records = 1, .value_bytes = 200, .producer_id = producer_id, .sequence = sequence};
}

static void begin_log_of_producer(struct bench *bench, uint64_t seed, int64_t producer_id, int32_t count)
{
    bench_begin(bench, seed);
    bench->config.segment_bytes = 600;
    bench_start_with_log(bench);
    for (int32_t i = 0; i < count; i++) {
        struct batch_wish wish = batch_in_sequence(producer_id, i);
        CHECK_EQ(bench_append(bench, &wish), PLOG_APPENDED);
    }
    CHECK(bench_flush(bench));
}

static struct buf *snapshot_of_producer(int64_t producer_id)
{
    struct bench bench;
    struct writer w;
    begin_log_of_producer(&bench, 1, producer_id, SEED_OFFSET);
    writer_init(&w, 64);
    producer_snapshot_write_below(plog_producers(bench.log), INT64_MAX, &w);
    bench_end(&bench);
    return writer_take(&w);
}

/* The log had `old_end` records of producer 1, and the seed has producer 2. Returns false if the power failed only after the last step. */
static bool seed_with_power_cut(struct slice snapshot, int32_t old_end, enum sim_disk_outcome outcome, uint64_t step)
{
    struct bench bench;
    struct bench_op op = bench_op_make();
    struct plog_recovery report;
    begin_log_of_producer(&bench, step, 1, old_end);
    sim_disk_set_outcome(bench.host.node, outcome);
    sim_disk_crash_at(bench.host.node, sim_disk_operations(bench.host.node) + step);
    plog_truncate_fully(bench.log, SEED_OFFSET, &op.op);
    plog_seed_producers(bench.log, snapshot);
    struct plog_claims claims = bench_claims(&bench); /* checkpoints that are written just now */
    bool is_done = bench_wait(&bench, &op) && op.err == ERR_OK;
    sim_disk_crash_at(bench.host.node, 0);
    sim_node_crash(bench.host.node, SIM_CRASH_POWER);
    bench_start(&bench);
    enum err err = bench_open(&bench, &claims, &report);
    if (err == ERR_NOT_FOUND && old_end == 0 && !is_done) { /* it had no directory yet */
        bench_end(&bench);
        return true;
    }
    CHECK_THAT(err == ERR_OK, "step %d: %s", (int)step, report.reason);
    bool has_begun = plog_start(bench.log) == SEED_OFFSET;
    CHECK_THAT(has_begun ? plog_end(bench.log) == SEED_OFFSET : !is_done, "step %d", (int)step);
    const struct producer *first = plog_next_producer(bench.log, &(uint32_t){0});
    bool is_seeded = first && first->id == 2;
    /* An old log that reaches the seed's offset may keep it. If its history there is another, it will be emptied again. */
    CHECK_THAT(is_seeded == has_begun || (is_seeded && old_end >= SEED_OFFSET),
               "step %d: the log has offsets %lld to %lld, and %s the seed", (int)step, (long long)plog_start(bench.log),
               (long long)plog_end(bench.log), is_seeded ? "has" : "lacks");
    struct batch_wish retry = batch_in_sequence(2, SEED_OFFSET - 1);
    if (has_begun) CHECK_EQ(bench_append(&bench, &retry), PLOG_DUPLICATE);
    bench_end(&bench);
    return !is_done;
}

START_TEST(o_seed_a_log_that_starts_at_the_seed_has_it_after_any_power_cut)
{
    static const int32_t old_ends[] = {0, 5, SEED_OFFSET, 15};
    struct buf *snapshot = snapshot_of_producer(2);
    for (enum sim_disk_outcome outcome = 0; outcome < SIM_DISK_OUTCOME_COUNT; outcome++) {
        uint64_t step = 1;
        while (seed_with_power_cut(buf_slice(snapshot), old_ends[_i], outcome, step)) step++;
        ck_assert_uint_gt(step, 4);
    }
    buf_unref(snapshot);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(only_consumers_are_spared_an_empty_batch),
        TEST(more_readers_than_fit_all_get_on_and_little_is_loaded_twice),
        TEST(readers_that_stay_at_their_offsets_starve_nobody),
        TEST(readers_that_have_left_hold_no_room_for_long),
        TEST(wrong_bytes_from_the_store_are_read_again),
        TEST(o_map_replaced_batches_are_not_served),
        TEST(a_read_lists_the_aborted_transactions_that_overlap_it),
        TEST_LOOP(o_seed_a_log_that_starts_at_the_seed_has_it_after_any_power_cut, 0, 4),
    };
    return check_main("tier_read", tests, COUNT_OF(tests), NULL, NULL);
}
