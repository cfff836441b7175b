/* Whole nodes with a tiered topic: when a replica may go by the store's checksum, and when it must download a segment to drop its own. */
#include "tests/node/storage/tier/tier_client.h"

#include "common/crc32c.h"

#define RECORD_BYTES 200

static void begin_with_checksums(enum sim_checksums checksums, int32_t node_count, const char *more_settings)
{
    static char text[1024];
    (void)snprintf(text, sizeof text, "%s\n%s", settings, more_settings);
    f = fixture_create_nodes(text, node_count);
    sim_store_faults(f->sim)->checksums = checksums;
    create_tiered((int32_t[]){0, 1, 2}, node_count);
}

/* The object that has `offset`. */
static struct sim_object *stored_batches(int64_t offset)
{
    struct arena arena;
    const Skiff__TierManifest *manifest = tier_decode_manifest(sim_object_bytes(stored_object(committed_manifest_object())), &arena);
    struct sim_object *object = stored_object(tier_object_of(manifest->segments[tier_segment_at(manifest, offset)], TIER_LOG));
    arena_deinit(&arena);
    return object;
}

static size_t downloads_of(int64_t offset) { return stored_batches(offset)->sent_bytes / stored_batches(offset)->size; }

static bool has_sent_batches(int64_t offset) { return stored_batches(offset)->sent_bytes >= RECORD_BYTES; }

static void produce_and_keep(int count)
{
    set_topic("local.retention.bytes", "-2");
    produce_more(count);
    AWAIT(tier_state().end == awaited);
}

static void drop_everywhere(void)
{
    set_topic("local.retention.bytes", "0");
    for (int32_t node = 0; node < f->node_count; node++) AWAIT(replica_on(node).local_start == awaited);
}

START_TEST(o_seen_only_a_store_that_verifies_checksums_saves_the_downloads)
{
    bool verifies = _i == SIM_CHECKSUMS_VERIFIED;
    begin_with_checksums((enum sim_checksums)_i, 3, "");
    produce_and_keep(30);
    drop_everywhere();
    ck_assert(verifies ? !has_sent_batches(0) : downloads_of(0) == 3);
    ck_assert_int_eq(replica_manager_activity(replicas_with(f->nodes[0].broker, topic_id, 0)).store_traits,
                     verifies ? 0 : STORE_LACKS_CHECKSUMS);
    read_all_from(0);
    fixture_end(f);
}
END_TEST

START_TEST(a_store_without_redundancy_can_be_read_back_all_the_same)
{
    begin_with_checksums(SIM_CHECKSUMS_VERIFIED, 3, "remote.log.storage.verify=download");
    produce_and_keep(30);
    drop_everywhere();
    ck_assert_uint_eq(downloads_of(0), 3);
    fixture_end(f);
}
END_TEST

/* Segments have seven batches, and chunks three. Only the leader closes its first segment early. Between two deletions the follower
 * forgets what it has found. */
START_TEST(a_follower_whose_segments_end_inside_chunks_downloads_nothing)
{
    begin_with_checksums(SIM_CHECKSUMS_VERIFIED, 2, "");
    sim_store_faults(f->sim)->refused = 2;
    set_topic("segment.ms", "3600000");
    set_topic("retention.ms", "-1");
    set_topic("local.retention.ms", "1");
    set_topic("internal.segment.bytes", "2000");
    produce_and_offload(5);
    set_topic("local.retention.ms", "-2");
    set_topic("local.retention.bytes", "1");
    sim_store_faults(f->sim)->refused = 0;
    while (awaited < 33) {
        produce_more(7);
        sim_run_for(f->sim, 15L * SIM_SECOND);
    }
    ck_assert(replica_on(0).local_start == 26 && replica_on(1).local_start == 21);
    for (int64_t offset = 0; offset < 26; offset++) ck_assert(!has_sent_batches(offset));
    fixture_end(f);
}
END_TEST

START_TEST(o_seen_a_replica_with_other_bytes_than_the_store_downloads_them)
{
    begin_with_checksums(SIM_CHECKSUMS_VERIFIED, 1, "");
    produce_and_keep(10);
    struct sim_object *batches = stored_batches(0);
    struct arena arena;
    struct tier_object name;
    /* The last byte of the first batch's leader epoch, which the batch's own CRC does not cover. */
    batches->bytes[15] ^= 1;
    ck_assert(tier_parse_key(slice_str(batches->key), &name));
    name.kind = TIER_INDEX;
    struct sim_object *stored_index = stored_object(name);
    const Skiff__TierIndex *index = tier_decode_index(sim_object_bytes(stored_index), TIER_ANY_SIZE, &arena);
    index->chunks[0]->crc = crc32c(slice_make(batches->bytes, (size_t)index->chunks[0]->bytes));
    struct buf *changed = tier_encode(&index->base);
    ck_assert_uint_eq(changed->size, stored_index->size);
    memcpy(stored_index->bytes, changed->data, changed->size);
    buf_unref(changed);
    arena_deinit(&arena);
    drop_everywhere();
    ck_assert(has_sent_batches(0));
    fixture_end(f);
}
END_TEST

/* An upload is a probe, the batches and, if the first was refused, another probe. */
static const struct {
    enum sim_checksums first, next;
    uint32_t uploads_until_next;
} CHANGES[] = {
    {SIM_CHECKSUMS_VERIFIED, SIM_CHECKSUMS_VERIFIED, 0},
    {SIM_CHECKSUMS_REPEATED, SIM_CHECKSUMS_REPEATED, 0},
    {SIM_CHECKSUMS_VERIFIED, SIM_CHECKSUMS_REPEATED, 1},
    {SIM_CHECKSUMS_REPEATED, SIM_CHECKSUMS_VERIFIED, 2},
};

START_TEST(o_seen_a_damaged_segment_is_copied_again_whatever_the_store_does_with_checksums)
{
    begin_with_checksums(CHANGES[_i].first, 3, "");
    sim_store_faults(f->sim)->next_checksums = CHANGES[_i].next;
    sim_store_faults(f->sim)->uploads_until_next = CHANGES[_i].uploads_until_next;
    produce_and_keep(10);
    stored_batches(0)->bytes[100] ^= 1;
    drop_everywhere();
    read_all_from(0);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(o_seen_only_a_store_that_verifies_checksums_saves_the_downloads, 0, SIM_CHECKSUMS_KINDS),
        TEST(a_store_without_redundancy_can_be_read_back_all_the_same),
        TEST(a_follower_whose_segments_end_inside_chunks_downloads_nothing),
        TEST(o_seen_a_replica_with_other_bytes_than_the_store_downloads_them),
        TEST_LOOP(o_seen_a_damaged_segment_is_copied_again_whatever_the_store_does_with_checksums, 0, (int)COUNT_OF(CHANGES)),
    };
    return check_main("tier_checksums", tests, COUNT_OF(tests), NULL, NULL);
}
