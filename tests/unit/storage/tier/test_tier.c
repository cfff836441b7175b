/* The pure parts of tiered storage: keys, manifests, and what the controller lets a leader commit. */
#include "broker/storage/tier/tier_manifest.h"
#include "common/checked.h"
#include "controller/control/deletion_control.h"
#include "controller/control/feature_control.h"
#include "controller/control/tier_control.h"
#include "controller/metadata/image_edit.h"
#include "controller/metadata/salvage.h"
#include "tests/support/suite.h"
#include "tests/unit/controller/control/metadata_fixture.h"

/* ---- keys ---- */

START_TEST(a_key_is_read_back_and_a_strangers_is_not)
{
    static const char *const strangers[] = {"",
                                            "c/topics/t/0/",
                                            "00000000000000000005-1-00000000000000ab.log.tmp",
                                            "5-1-00000000000000ab.log",
                                            "00000000000000000005-01-00000000000000ab.log",
                                            "00000000000000000005-1-00000000000000AB.log",
                                            "00000000000000000005-1-0000000000000000.log",
                                            "00000000000000000005-4294967297-00000000000000ab.log"};
    struct tier_object found;
    for (enum tier_kind kind = 0; kind < TIER_KINDS; kind++) {
        char key[STORE_KEY_MAX];
        struct tier_place place = {"a-cluster-id-that-is-as-long-as-one-can-be", meta_uuid(1), INT32_MAX};
        tier_object_key(place, (struct tier_object){{INT64_MAX, INT32_MAX, UINT64_MAX}, kind}, key);
        ck_assert(tier_parse_key(slice_str(key), &found) && found.kind == kind);
        ck_assert(found.name.number == INT64_MAX && found.name.epoch == INT32_MAX && found.name.token == UINT64_MAX);
    }
    for (size_t i = 0; i < COUNT_OF(strangers); i++) ck_assert_msg(!tier_parse_key(slice_str(strangers[i]), &found), "%s", strangers[i]);
}
END_TEST

/* ---- manifests ---- */

#define EDITS   60
#define OFFSETS (EDITS * 10 + 1)

static Skiff__TierSegment segment_of_range(int64_t from, int64_t end, uint64_t token)
{
    Skiff__TierSegment segment = SKIFF__TIER_SEGMENT__INIT;
    segment.base_offset = segment.from = from, segment.end = end, segment.token = token;
    segment.bytes = segment.index_bytes = 1;
    return segment;
}

static const Skiff__TierManifest *edited(const Skiff__TierManifest *manifest, struct tier_edit edit, struct arena *arena)
{
    struct buf *bytes = tier_edit_manifest(manifest, &edit);
    const Skiff__TierManifest *next = tier_decode_manifest(buf_slice(bytes), arena);
    buf_unref(bytes);
    ASSERT(next != NULL);
    return next;
}

static uint64_t token_at(const Skiff__TierManifest *manifest, int64_t offset)
{
    size_t i = tier_segment_at(manifest, offset);
    return i < manifest->n_segments && manifest->segments[i]->from <= offset ? manifest->segments[i]->token : 0;
}

static bool names_token(const Skiff__TierManifest *manifest, uint64_t token)
{
    for (size_t i = 0; i < manifest->n_segments; i++)
        if (manifest->segments[i]->token == token) return true;
    return false;
}

static void check_dropped(const Skiff__TierManifest *old, const Skiff__TierManifest *next)
{
    struct tier_objects dropped = {0};
    size_t gone = 0;
    tier_objects_add_dropped(&dropped, old, next);
    for (size_t i = 0; i < old->n_segments; i++) gone += !names_token(next, old->segments[i]->token);
    ASSERT(dropped.count == 2 * gone);
    for (size_t i = 0; i < dropped.count; i++) ASSERT(!names_token(next, dropped.items[i].name.token));
    tier_objects_deinit(&dropped);
}

/* As leaders do: a copy begins at the end, or where a stored segment does, and ends anywhere. Some copies have no batches. */
START_TEST(o_whole_each_offset_belongs_to_its_newest_copy)
{
    static const Skiff__TierManifest none = SKIFF__TIER_MANIFEST__INIT;
    const Skiff__TierManifest *manifest = &none;
    struct arena arenas[EDITS];
    uint64_t owners[OFFSETS] = {0};
    struct prng prng;
    prng_init(&prng, (uint64_t)_i);
    for (uint64_t i = 0; i < EDITS; i++) {
        size_t replaced = prng_below(&prng, 3 * manifest->n_segments + 1);
        int64_t from = replaced < manifest->n_segments ? max_i64(manifest->segments[replaced]->from, manifest->start) : manifest->end;
        Skiff__TierSegment segment = segment_of_range(from, from + prng_range(&prng, 1, 10), i + 1);
        int64_t start = prng_chance(&prng, 1, 8) ? prng_range(&prng, 0, manifest->end) : 0;
        segment.bytes = prng_chance(&prng, 7, 8);
        const Skiff__TierManifest *next = edited(manifest, (struct tier_edit){start, segment.end, &segment, NULL}, &arenas[i]);
        for (int64_t offset = from; offset < segment.end; offset++) owners[offset] = segment.bytes ? segment.token : 0;
        ASSERT(next->start == max_i64(manifest->start, start) && next->end == max_i64(manifest->end, segment.end));
        for (int64_t offset = next->start; offset < OFFSETS; offset++) ASSERT(token_at(next, offset) == owners[offset]);
        check_dropped(manifest, next);
        manifest = next;
    }
    for (size_t i = 0; i < EDITS; i++) arena_deinit(&arenas[i]);
}
END_TEST

START_TEST(a_manifest_keeps_the_epochs_from_its_start_on)
{
    static const Skiff__TierManifest none = SKIFF__TIER_MANIFEST__INIT;
    struct epoch_cache epochs = {0};
    struct arena first, second;
    Skiff__TierSegment segment = segment_of_range(0, 30, 1);
    int32_t epoch = 0;
    int64_t end = 0;
    for (int32_t i = 0; i < 3; i++) (void)epoch_cache_assign(&epochs, 2 * i + 1, 10 * i);
    const Skiff__TierManifest *manifest = edited(&none, (struct tier_edit){0, 30, &segment, &epochs}, &first);
    ck_assert(tier_epoch_at(manifest, 9) == 1 && tier_epoch_at(manifest, 10) == 3 && tier_epoch_at(manifest, 30) == -1);
    ck_assert(tier_epoch_end(manifest, 4, &epoch, &end) && epoch == 3 && end == 20);
    ck_assert(tier_epoch_end(manifest, 0, &epoch, &end) && epoch == 0 && end == 0);
    ck_assert(!tier_epoch_end(manifest, 5, &epoch, &end));
    manifest = edited(manifest, (struct tier_edit){.start = 15}, &second);
    ck_assert(manifest->n_epochs == 2 && tier_epoch_at(manifest, 15) == 3);
    epoch_cache_deinit(&epochs);
    arena_deinit(&first);
    arena_deinit(&second);
}
END_TEST

/* A leader that finds another epoch at the store's end than in its log gives that log up. */
START_TEST(a_rebuilt_manifest_takes_no_epoch_from_a_segment_that_is_copied_again)
{
    Skiff__TierSegment early = segment_of_range(0, 10, 1), late = segment_of_range(10, 20, 2), *segments[] = {&early, &late};
    Skiff__TierSegment again = segment_of_range(0, 10, 3);
    Skiff__TierManifest rebuilt = SKIFF__TIER_MANIFEST__INIT;
    struct epoch_cache epochs = {0};
    struct arena arena;
    rebuilt.end = 20, rebuilt.segments = segments, rebuilt.n_segments = 2;
    (void)epoch_cache_assign(&epochs, 6, 0);
    ck_assert_int_eq(tier_epoch_at(edited(&rebuilt, (struct tier_edit){0, 10, &again, &epochs}, &arena), 19), -1);
    epoch_cache_deinit(&epochs);
    arena_deinit(&arena);
}
END_TEST

START_TEST(o_whole_a_sweep_spares_what_is_named_and_what_later_leaders_wrote)
{
    static const struct tier_object others[] = {{{0, 4, 8}, TIER_LOG},      {{7, 4, 9}, TIER_MANIFEST}, {{6, 4, 2}, TIER_MANIFEST},
                                                {{9, 3, 3}, TIER_MANIFEST}, {{10, 5, 4}, TIER_LOG},     {{8, 5, 5}, TIER_MANIFEST}};
    Skiff__TierSegment segment = segment_of_range(0, 10, 1), *segments = &segment;
    Skiff__TierManifest manifest = SKIFF__TIER_MANIFEST__INIT;
    struct tier_objects listed = {0};
    struct tier_name newest;
    manifest.segments = &segments, manifest.n_segments = 1;
    for (size_t i = 0; i < COUNT_OF(others); i++) tier_objects_add(&listed, others[i]);
    ck_assert(!tier_objects_cover(&listed, &manifest));
    tier_objects_add_segments(&listed, &manifest);
    ck_assert(tier_objects_cover(&listed, &manifest));
    tier_objects_keep_garbage(&listed, &manifest, others[1].name, (struct tier_epochs){0, 4});
    ck_assert_uint_eq(listed.count, 3);
    ck_assert(listed.items[0].name.token == 3 && listed.items[1].name.token == 2 && listed.items[2].name.token == 8);
    ck_assert(tier_objects_take_newest(&listed, &newest) && newest.token == 2); /* the epoch counts before the sequence */
    ck_assert(tier_objects_take_newest(&listed, &newest) && newest.token == 3);
    ck_assert(!tier_objects_take_newest(&listed, &newest));
    tier_objects_deinit(&listed);
}
END_TEST

/* ---- the controller ---- */

static struct meta meta;
static struct uuid topic_id;

static const struct image_partition *tiered_partition(void) { return meta_partition(&meta, "cold", 0); }
static const struct image_tier *committed_tier(void) { return image_tier_get(&meta.image, topic_id, 0); }

/* Returns whether anything was committed. */
static bool ask_as(int32_t broker_id, int32_t leader_epoch, int64_t prior_sequence, struct image_tier wanted)
{
    wanted.key.topic_id = topic_id;
    Skiff__TierRecord record = tier_to_record(&wanted);
    Skiff__TierChange change = SKIFF__TIER_CHANGE__INIT, *changes = &change;
    Skiff__AlterTierRequest request = SKIFF__ALTER_TIER_REQUEST__INIT;
    change.leader_epoch = leader_epoch, change.prior_sequence = prior_sequence, change.wanted = &record;
    request.broker_id = broker_id, request.changes = &changes, request.n_changes = 1;
    tier_alter(&meta.control, &request);
    return meta_commit(&meta) > 0;
}

static struct image_tier tier_with(int64_t sequence, int64_t start, int64_t end)
{
    return (struct image_tier){.is_on = true, .start = start, .end = end, .sequence = sequence, .manifest_token = (uint64_t)sequence};
}

static bool ask_as_leader(int64_t prior_sequence, struct image_tier wanted)
{
    return ask_as(tiered_partition()->leader, tiered_partition()->leader_epoch, prior_sequence, wanted);
}

static void begin_with_tier(void)
{
    meta_init(&meta, 1);
    feature_bootstrap(&meta.control);
    meta_commit(&meta);
    meta_start_brokers(&meta, 3);
    ck_assert_int_eq(meta_create_topic(&meta, "cold", 1, 3, 1), KAFKA_NONE);
    topic_id = image_topic_by_name(&meta.image, SLICE_LITERAL("cold"))->id;
    ck_assert(ask_as_leader(0, tier_with(1, 0, 100)));
}

START_TEST(o_whole_only_the_leader_of_the_current_epoch_commits)
{
    begin_with_tier();
    int32_t old = tiered_partition()->leader, epoch = tiered_partition()->leader_epoch;
    meta_fence(&meta, old);
    ck_assert(!ask_as(old, epoch, 1, tier_with(2, 50, 200)));
    ck_assert(!ask_as(old, tiered_partition()->leader_epoch, 1, tier_with(2, 50, 200)));
    ck_assert(!ask_as(tiered_partition()->leader, epoch, 1, tier_with(2, 50, 200)));
    ck_assert(ask_as_leader(1, tier_with(2, 50, 200)));
    meta_deinit(&meta);
}
END_TEST

START_TEST(a_late_or_senseless_request_takes_nothing_back)
{
    struct image_tier of_nobody = tier_with(9, 0, 300);
    of_nobody.key.partition = 1;
    begin_with_tier();
    ck_assert(ask_as_leader(1, tier_with(1, 40, 100)));
    ck_assert(ask_as_leader(1, tier_with(2, 10, 200)));
    ck_assert(committed_tier()->start == 40 && committed_tier()->end == 200);
    ck_assert(!ask_as_leader(0, tier_with(1, 0, 100)) && !ask_as_leader(1, tier_with(3, 0, 300)));
    ck_assert(!ask_as_leader(1, (struct image_tier){.sequence = 2}));
    ck_assert(!ask_as_leader(2, tier_with(3, 400, 300)) && !ask_as_leader(2, tier_with(3, -1, 300)) && !ask_as_leader(2, of_nobody));
    ck_assert(ask_as_leader(2, tier_with(3, 0, 150)) && committed_tier()->end == 200);
    ck_assert(ask_as_leader(3, tier_with(3, 250, 250)));
    ck_assert(committed_tier()->end == 250 && committed_tier()->last_epoch == -1 && committed_tier()->manifest_token == 3);
    ck_assert(ask_as_leader(3, (struct image_tier){.sequence = 4}));
    ck_assert(!ask_as_leader(3, tier_with(3, 260, 260)) && !committed_tier()->is_on);
    meta_deinit(&meta);
}
END_TEST

static void replace_image_by_its_snapshot(void)
{
    char why[REPLAY_ERROR_MAX] = "";
    struct writer w;
    int64_t index = meta.image.index;
    writer_init(&w, 1024);
    snapshot_write(&meta.image, &w);
    image_delta_deinit(&meta.delta);
    image_deinit(&meta.image);
    image_init(&meta.image, 2);
    image_delta_init(&meta.delta, &meta.image);
    ck_assert_msg(snapshot_load(&meta.image, writer_slice(&w), index, &meta.delta, why) == ERR_OK, "%s", why);
    writer_deinit(&w);
}

START_TEST(o_tidy_the_metadata_names_a_deleted_topic_until_it_is_cleared)
{
    struct delete_topics_request_topics named = {.name = SLICE_LITERAL("cold")};
    struct delete_topics_response response = {0};
    Skiff__AlterTierRequest request = SKIFF__ALTER_TIER_REQUEST__INIT;
    ProtobufCBinaryData cleared = pb_uuid_data(&topic_id);
    request.cleared_topics = &cleared, request.n_cleared_topics = 1;
    begin_with_tier();
    tier_alter(&meta.control, &request);
    ck_assert_uint_eq(meta_commit(&meta), 0);
    replace_image_by_its_snapshot();
    ck_assert(committed_tier()->is_on && committed_tier()->end == 100 && committed_tier()->manifest_token == 1);
    topic_delete(&meta.control, 6, &(struct delete_topics_request){.topics = &named, .topics_count = 1}, &response);
    meta_commit(&meta);
    replace_image_by_its_snapshot();
    ck_assert(committed_tier()->end == 100 && map_count(&meta.image.leftovers) == 0); /* while the topic is kept */
    meta.control.uncounted_ms = INT32_MAX;
    deletion_count_time(&meta.control);
    meta_commit(&meta);
    replace_image_by_its_snapshot();
    ck_assert(!committed_tier()->is_on && map_get(&meta.image.leftovers, MAP_KEY(&topic_id)));
    tier_alter(&meta.control, &request);
    meta_commit(&meta);
    ck_assert_uint_eq(map_count(&meta.image.leftovers), 0);
    meta_deinit(&meta);
}
END_TEST

static bool propose_owner(struct image_store_owner wanted)
{
    Skiff__StoreOwnerRecord record = store_owner_to_record(&wanted);
    Skiff__AlterTierRequest request = SKIFF__ALTER_TIER_REQUEST__INIT;
    request.store_owner = &record;
    tier_alter(&meta.control, &request);
    return meta_commit(&meta) > 0;
}

START_TEST(o_owner_only_the_next_proposal_counts)
{
    struct image_store_owner first = {.sequence = 1, .owner_id = 7, .generation = 4, .token = 9};
    begin_with_tier();
    ck_assert(propose_owner(first) && !propose_owner(first));
    ck_assert(!propose_owner((struct image_store_owner){.sequence = 2, .owner_id = 8, .generation = 5}));
    ck_assert(!propose_owner((struct image_store_owner){.sequence = 2, .owner_id = 7, .generation = 3}));
    ck_assert(!propose_owner((struct image_store_owner){.sequence = 2, .owner_id = 7, .generation = 4, .next_generation = 4}));
    replace_image_by_its_snapshot();
    ck_assert(meta.image.store_owner.generation == 4 && meta.image.store_owner.token == 9 && meta.image.store_owner.owner_id == 7);
    meta_deinit(&meta);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_key_is_read_back_and_a_strangers_is_not),
        TEST_LOOP(o_whole_each_offset_belongs_to_its_newest_copy, 0, 30),
        TEST(a_manifest_keeps_the_epochs_from_its_start_on),
        TEST(a_rebuilt_manifest_takes_no_epoch_from_a_segment_that_is_copied_again),
        TEST(o_whole_a_sweep_spares_what_is_named_and_what_later_leaders_wrote),
        TEST(o_whole_only_the_leader_of_the_current_epoch_commits),
        TEST(a_late_or_senseless_request_takes_nothing_back),
        TEST(o_tidy_the_metadata_names_a_deleted_topic_until_it_is_cleared),
        TEST(o_owner_only_the_next_proposal_counts),
    };
    return check_main("tier", tests, COUNT_OF(tests), NULL, NULL);
}
