/* Whole nodes with a tiered topic, when the store is not what the metadata says: it has lost objects, forbids calls, or is ahead. */
#include "tests/node/storage/tier/tier_client.h"

#include "broker/replication/replica_internal.h"

static size_t count_objects(const char *ending, bool deletes)
{
    char prefix[STORE_KEY_MAX];
    size_t count = 0, found = 0;
    tier_partition_prefix(topic_place(), prefix);
    const struct sim_object *objects = sim_store_list(f->sim, prefix, &count);
    for (size_t i = count; i-- > 0;) {
        if (!strstr(objects[i].key, ending)) continue;
        found++;
        if (deletes) sim_store_delete(f->sim, objects[i].key);
    }
    return found;
}
static size_t stored_segments(void) { return count_objects(".log", false); }
static void lose_objects(const char *ending) { ck_assert_uint_gt(count_objects(ending, true), 0); }

/* So many segments of ten records, which stay on the brokers, too. */
static void produce_and_copy(int segments)
{
    set_topic("local.retention.bytes", "-2");
    for (int i = 0; i < segments; i++) {
        produce_more(10);
        AWAIT(tier_state().end == awaited);
    }
}

/* ---- lost objects ---- */

/* With `_i` the store forbids lists, so no sweep finds the loss. */
START_TEST(o_seen_segments_that_the_store_has_lost_are_copied_again_before_they_go)
{
    begin_tiered(3, (int32_t[]){0, 1, 2}, 3);
    sim_store_faults(f->sim)->forbidden = (uint32_t)_i << STORE_LIST;
    produce_and_copy(3);
    lose_objects(".log");
    set_topic("local.retention.bytes", "0");
    AWAIT(replica_on(0).local_start == 30 && replica_on(1).local_start == 30 && replica_on(2).local_start == 30);
    read_all_from(0);
    fixture_end(f);
}
END_TEST

/* Only a leader closes a segment that nobody writes to. */
START_TEST(o_whole_a_new_leader_closes_its_open_segment_to_copy_it_again)
{
    begin_tiered(3, (int32_t[]){0, 1}, 2);
    produce_and_copy(1);
    set_topic("segment.ms", "3600000");
    set_topic("retention.ms", "-1");
    move_to_node(1);
    size_t stored = stored_segments();
    lose_objects(".log");
    AWAIT(stored_segments() == stored);
    fixture_end(f);
}
END_TEST

/* ---- segments that the leader loses before it has copied them ---- */

static bool is_below_offset_20(void *, const char *path)
{
    return strstr(path, "/" TOPIC "-0/0000000000000000000") || strstr(path, "/" TOPIC "-0/0000000000000000001");
}

/* The store has offsets 0 to 9, the leader 20 to 29, and the follower, which is down, has all. */
static void let_leader_lose_uncopied_segment(void)
{
    begin_tiered(3, (int32_t[]){0, 1}, 2);
    produce_and_copy(1);
    sim_store_faults(f->sim)->forbidden = 1U << STORE_PUT;
    for (int i = 0; i < 2; i++) {
        produce_more(10);
        sim_run_for(f->sim, SIM_SECOND);
    }
    sim_node_crash(f->nodes[1].host.node, SIM_CRASH_PROCESS);
    AWAIT(replica_on(0).isr_count == 1);
    sim_run_for(f->sim, 6L * SIM_SECOND);
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    sim_disk_remove_files(f->nodes[0].host.node, is_below_offset_20, NULL);
    sim_store_faults(f->sim)->forbidden = 0;
    sim_node_start(f->nodes[0].host.node);
    AWAIT(replica_on(0).role == PARTITION_LEADER);
    ck_assert(replica_on(0).local_start == 20 && tier_state().end == 10);
}

START_TEST(q_missing_a_follower_takes_over_and_copies_what_the_leader_has_lost)
{
    let_leader_lose_uncopied_segment();
    sim_run_for(f->sim, 30L * SIM_SECOND);
    sim_node_start(f->nodes[1].host.node);
    AWAIT(replica_on(1).role == PARTITION_LEADER && replica_on(1).isr_count == 2);
    ask_node(1);
    set_topic("local.retention.bytes", "0");
    AWAIT(replica_on(1).local_start == 30);
    read_all_from(0);
    fixture_end(f);
}
END_TEST

START_TEST(q_missing_a_follower_that_comes_too_late_sets_aside_what_the_store_lacks)
{
    let_leader_lose_uncopied_segment();
    ask_node(0);
    set_topic("local.retention.bytes", "0");
    sim_run_for(f->sim, 600L * SIM_SECOND);
    AWAIT(tier_state().end == 30);
    sim_node_start(f->nodes[1].host.node);
    AWAIT(replica_on(0).isr_count == 2 && replica_on(1).local_start == 30);
    ck_assert_int_eq(replica_manager_activity(replicas_with(f->nodes[1].broker, topic_id, 0)).set_aside_logs, 1);
    fixture_end(f);
}
END_TEST

/* ---- damaged objects ---- */

/* A bit flips in the middle of each segment, or with `_i` of each index. Sizes stay, so no list shows it. */
START_TEST(o_seen_segments_that_the_store_has_damaged_are_copied_again_before_they_go)
{
    char prefix[STORE_KEY_MAX];
    size_t count = 0;
    begin_tiered(3, (int32_t[]){0, 1, 2}, 3);
    produce_and_copy(3);
    tier_partition_prefix(topic_place(), prefix);
    struct sim_object *objects = sim_store_list(f->sim, prefix, &count);
    for (size_t i = 0; i < count; i++)
        if (strstr(objects[i].key, _i ? ".index" : ".log")) objects[i].bytes[objects[i].size / 2] ^= 1;
    set_topic("local.retention.bytes", "0");
    AWAIT(replica_on(0).local_start == 30 && replica_on(1).local_start == 30 && replica_on(2).local_start == 30);
    read_all_from(0);
    fixture_end(f);
}
END_TEST

START_TEST(o_seen_a_follower_that_does_not_see_the_store_keeps_its_records_and_joins)
{
    begin_tiered(3, (int32_t[]){0, 1}, 2);
    sim_store_faults(f->sim)->refused = 2;
    produce_and_offload(10);
    produce_and_offload(10);
    sim_run_for(f->sim, 6L * SIM_SECOND); /* until a checkpoint has its high watermark */
    sim_node_crash(f->nodes[1].host.node, SIM_CRASH_PROCESS);
    AWAIT(replica_on(0).isr_count == 1);
    sim_node_start(f->nodes[1].host.node);
    AWAIT(replica_on(0).isr_count == 2);
    sim_run_for(f->sim, 20L * SIM_SECOND);
    ck_assert_int_eq(replica_on(1).local_start, 0);
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    ask_node(1);
    read_all_from(0);
    fixture_end(f);
}
END_TEST

/* With `_i` a segment is lost, too, which the broker still has. */
START_TEST(o_whole_a_lost_manifest_is_made_again_from_the_segments)
{
    begin_tiered(1, (int32_t[]){0}, 1);
    for (int segment = 0; segment < 3; segment++) produce_and_offload(10);
    produce_and_copy(1);
    sim_store_faults(f->sim)->refused = SIM_STORE_EVERYBODY;
    restart_asked_node();
    lose_objects(".manifest");
    if (_i) lose_objects("00000030-");
    sim_store_faults(f->sim)->refused = 0;
    read_all_from(0);
    set_topic("local.retention.bytes", "0");
    produce_and_offload(10);
    AWAIT(has_only_needed_objects());
    read_all_from(0);
    fixture_end(f);
}
END_TEST

/* The segment has a second copy that is damaged, and whose name comes before or with `_i` behind that of the whole one. */
START_TEST(o_whole_a_manifest_is_not_made_again_from_a_damaged_copy)
{
    char key[STORE_KEY_MAX];
    struct arena arena;
    begin_tiered(1, (int32_t[]){0}, 1);
    produce_and_offload(10);
    sim_store_faults(f->sim)->refused = SIM_STORE_EVERYBODY;
    restart_asked_node();
    const Skiff__TierManifest *manifest = tier_decode_manifest(sim_object_bytes(stored_object(committed_manifest_object())), &arena);
    for (int is_log = 0; is_log < 2; is_log++) {
        struct tier_object object = tier_object_of(manifest->segments[0], is_log ? TIER_LOG : TIER_INDEX);
        struct slice bytes = arena_copy(&arena, sim_object_bytes(stored_object(object)));
        object.name.token = _i ? UINT64_MAX : 1;
        tier_object_key(topic_place(), object, key);
        sim_store_put(f->sim, key, bytes);
        if (is_log) stored_object(object)->bytes[bytes.n / 2] ^= 1;
    }
    arena_deinit(&arena);
    lose_objects(".manifest");
    sim_store_faults(f->sim)->refused = 0;
    read_all_from(0);
    AWAIT(has_only_needed_objects());
    fixture_end(f);
}
END_TEST

/* The leader has all records, but other replicas may count on the segments that it cannot see. */
START_TEST(o_whole_a_forbidden_list_is_not_taken_for_an_empty_store)
{
    begin_tiered(1, (int32_t[]){0}, 1);
    produce_and_copy(3);
    sim_store_faults(f->sim)->refused = SIM_STORE_EVERYBODY;
    restart_asked_node();
    int64_t sequence = tier_state().sequence;
    lose_objects(".manifest");
    sim_store_faults(f->sim)->forbidden = 1U << STORE_LIST;
    sim_store_faults(f->sim)->refused = 0;
    sim_run_for(f->sim, 30L * SIM_SECOND);
    ck_assert_int_eq(tier_state().sequence, sequence);
    sim_store_faults(f->sim)->forbidden = 0;
    AWAIT(tier_state().sequence > sequence && has_only_needed_objects());
    fixture_end(f);
}
END_TEST

/* Its log must begin where the store ends, which takes the manifest. */
START_TEST(o_whole_the_winner_of_an_unclean_election_makes_the_lost_manifest_before_it_leads)
{
    begin_tiered(5, (int32_t[]){0, 1}, 2);
    set_topic("min.insync.replicas", "1");
    set_topic("unclean.leader.election.enable", "true");
    sim_node_crash(f->nodes[1].host.node, SIM_CRASH_PROCESS);
    AWAIT(replica_on(0).isr_count == 1);
    produce_and_offload(10);
    lose_objects(".manifest");
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    sim_node_start(f->nodes[1].host.node);
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    ask_node(1);
    read_all_from(0);
    fixture_end(f);
}
END_TEST

/* Node 0 has offsets 10 to 14 of the old history. The winner has others there, and only in the store. */
START_TEST(q_match_a_log_that_ends_where_the_leaders_begins_is_compared_with_the_store)
{
    begin_tiered(5, (int32_t[]){0, 1}, 2);
    set_topic("unclean.leader.election.enable", "true");
    produce_and_offload(10);
    sim_node_crash(f->nodes[1].host.node, SIM_CRASH_PROCESS);
    sim_store_faults(f->sim)->forbidden = 1U << STORE_PUT;
    produce_more(5);
    sim_run_for(f->sim, 6L * SIM_SECOND); /* for the checkpoint of the high watermark */
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    sim_store_faults(f->sim)->forbidden = 0;
    sim_node_start(f->nodes[1].host.node);
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    ask_node(1);
    awaited = 10;
    produce_and_offload(5);
    set_topic("local.retention.bytes", "-2");
    sim_node_start(f->nodes[0].host.node);
    AWAIT(replica_on(1).isr_count == 2);
    ck_assert_int_eq(replica_on(0).local_start, 15);
    fixture_end(f);
}
END_TEST

/* The winner's log is empty. A manifest that counted on it would name objects that never come, in place of those that are put back. */
START_TEST(o_whole_a_winner_without_the_records_of_a_lost_segment_waits_until_that_is_put_back)
{
    struct arena arena;
    begin_tiered(5, (int32_t[]){0, 1}, 2);
    set_topic("min.insync.replicas", "1");
    set_topic("unclean.leader.election.enable", "true");
    sim_node_crash(f->nodes[1].host.node, SIM_CRASH_PROCESS);
    AWAIT(replica_on(0).isr_count == 1);
    for (int segment = 0; segment < 2; segment++) produce_and_offload(10);
    const Skiff__TierManifest *manifest = tier_decode_manifest(sim_object_bytes(stored_object(committed_manifest_object())), &arena);
    struct sim_object lost = *stored_object(tier_object_of(manifest->segments[0], TIER_LOG));
    struct buf *bytes = buf_copy(sim_object_bytes(&lost));
    arena_deinit(&arena);
    lose_objects(".manifest");
    sim_store_delete(f->sim, lost.key);
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    sim_node_start(f->nodes[1].host.node);
    sim_run_for(f->sim, 15L * SIM_SECOND);
    sim_store_put(f->sim, lost.key, buf_slice(bytes));
    buf_unref(bytes);
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    ask_node(1);
    read_all_from(0);
    fixture_end(f);
}
END_TEST

/* The objects may still be put back, so the leader does not give them up by itself. */
START_TEST(o_whole_a_lost_store_is_given_up_only_by_switching_tiering_off_and_on)
{
    begin_tiered(1, (int32_t[]){0}, 1);
    produce_and_offload(10);
    sim_run_for(f->sim, SIM_SECOND); /* or the power cut may bring back a local segment */
    sim_store_faults(f->sim)->refused = SIM_STORE_EVERYBODY;
    restart_asked_node();
    lose_objects(".");
    sim_store_faults(f->sim)->refused = 0;
    produce_more(10);
    sim_run_for(f->sim, 30L * SIM_SECOND);
    ck_assert(object_count() == 0 && tier_state().end == 10 && replica_on(0).local_start == 10);
    set_topic("remote.log.delete.on.disable", "true");
    set_topic("remote.storage.enable", "false");
    sim_run_for(f->sim, 100L * SIM_MS);
    set_topic("remote.storage.enable", "true");
    produce_and_offload(1);
    ck_assert_int_eq(look_up(LIST_OFFSETS_EARLIEST).offset, 10);
    read_all_from(10);
    fixture_end(f);
}
END_TEST

START_TEST(a_store_that_forbids_deletions_or_lists_gets_its_copies)
{
    f = fixture_create(settings);
    sim_store_faults(f->sim)->forbidden = 1U << (_i ? STORE_LIST : STORE_DELETE);
    create_tiered((int32_t[]){0}, 1);
    int64_t began_us = sim_now_us(f->sim);
    for (int segment = 0; segment < 10; segment++) produce_and_offload(5);
    ck_assert_int_lt(sim_now_us(f->sim) - began_us, 10L * SIM_SECOND);
    read_all_from(0);
    fixture_end(f);
}
END_TEST

START_TEST(a_restart_does_not_postpone_the_copy_of_a_quiet_partition)
{
    begin_tiered(1, (int32_t[]){0}, 1);
    set_topic("local.retention.bytes", "-2");
    set_topic("segment.ms", "20000");
    produce_more(1);
    for (int i = 0; i < 3; i++) {
        sim_run_for(f->sim, 8L * SIM_SECOND);
        restart_asked_node();
    }
    ck_assert_int_eq(tier_state().end, 1);
    fixture_end(f);
}
END_TEST

/* ---- a store that is ahead ---- */

enum { COPY_BEFORE_FIRST_SEGMENT, COPY_WITH_MANIFEST, COPY_OFFLOADED, COPY_KINDS };

/* The node's disk is copied at offset 10, the store goes on to 50, and the copy is put back. */
static void go_back_to_old_copy(int kind)
{
    struct sim_node *node = NULL;
    begin_tiered(1, (int32_t[]){0}, 1);
    node = f->nodes[0].host.node;
    if (kind == COPY_BEFORE_FIRST_SEGMENT) set_topic("segment.ms", "3600000");
    if (kind == COPY_BEFORE_FIRST_SEGMENT) set_topic("local.retention.bytes", "-2");
    if (kind == COPY_BEFORE_FIRST_SEGMENT) produce_more(10);
    if (kind == COPY_WITH_MANIFEST) produce_and_copy(1);
    if (kind == COPY_OFFLOADED) produce_and_offload(10);
    sim_disk_keep_copy(node);
    set_topic("segment.ms", "100");
    produce_and_copy(4);
    AWAIT(has_only_needed_objects());
    sim_node_crash(node, SIM_CRASH_POWER);
    sim_disk_put_back(node);
}

static void start_old_copy(bool is_recovered)
{
    f->nodes[0].before_start = is_recovered ? fixture_recover_node : NULL;
    sim_node_start(f->nodes[0].host.node);
    AWAIT(fixture_is_active(f) && replica_on(0).role == PARTITION_LEADER);
    /* While the leader empties its log to begin at the store's end, producers get a retriable error. */
    AWAIT(!plog_is_busy(replica_find(replicas_with(f->nodes[0].broker, topic_id, 0), topic_id, 0)->log));
    ask_node(0);
}

START_TEST(o_ahead_after_recover_the_leader_begins_where_the_store_ends)
{
    go_back_to_old_copy(_i);
    start_old_copy(true);
    ck_assert_int_eq(replica_on(0).log_end, 50);
    set_topic("segment.ms", "100");
    set_topic("local.retention.bytes", "0");
    produce_and_offload(10);
    sim_run_for(f->sim, 20L * SIM_SECOND);
    read_all_from(0);
    ck_assert_int_eq(replica_manager_activity(replicas_with(f->nodes[0].broker, topic_id, 0)).set_aside_logs, 0);
    fixture_end(f);
}
END_TEST

/* The copy takes other records at the store's offsets, and even owns the store. After `skiff recover` the store's records count, and the
 * others are set aside. */
START_TEST(o_ahead_an_old_copy_of_a_node_changes_nothing_in_the_store)
{
    go_back_to_old_copy(_i);
    start_old_copy(false);
    take_store_over();
    size_t count = object_count();
    set_topic("segment.ms", "100");
    set_topic("local.retention.bytes", "0");
    for (int32_t i = 0; i < 60; i++) ck_assert_int_eq(produce_as(PRODUCER + 1, i, -1), 10 + i);
    sim_run_for(f->sim, 60L * SIM_SECOND);
    ck_assert(object_count() == count && tier_state().end <= 10 && replica_on(0).local_start <= 10);
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    start_old_copy(true);
    read_all_from(0);
    ck_assert_int_eq(replica_manager_activity(replicas_with(f->nodes[0].broker, topic_id, 0)).set_aside_logs, 1);
    fixture_end(f);
}
END_TEST

/* The newest manifest is not whole, so the recovered partition goes on without it. */
START_TEST(o_ahead_what_recover_has_forgotten_is_not_swept)
{
    go_back_to_old_copy(COPY_BEFORE_FIRST_SEGMENT);
    sim_store_faults(f->sim)->refused = SIM_STORE_EVERYBODY;
    f->nodes[0].before_start = fixture_recover_node;
    sim_node_start(f->nodes[0].host.node);
    AWAIT(fixture_is_active(f));
    lose_objects("00000040-");
    size_t count = stored_segments();
    sim_store_faults(f->sim)->refused = 0;
    AWAIT(replica_on(0).role == PARTITION_LEADER);
    sim_run_for(f->sim, 60L * SIM_SECOND);
    ck_assert_int_eq(replica_on(0).log_end, 10);
    ck_assert_uint_ge(stored_segments(), count);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(o_seen_segments_that_the_store_has_lost_are_copied_again_before_they_go, 0, 2),
        TEST_LOOP(o_seen_segments_that_the_store_has_damaged_are_copied_again_before_they_go, 0, 2),
        TEST(q_missing_a_follower_takes_over_and_copies_what_the_leader_has_lost),
        TEST(q_missing_a_follower_that_comes_too_late_sets_aside_what_the_store_lacks),
        TEST(o_seen_a_follower_that_does_not_see_the_store_keeps_its_records_and_joins),
        TEST(o_whole_a_new_leader_closes_its_open_segment_to_copy_it_again),
        TEST(q_match_a_log_that_ends_where_the_leaders_begins_is_compared_with_the_store),
        TEST_LOOP(o_whole_a_lost_manifest_is_made_again_from_the_segments, 0, 2),
        TEST_LOOP(o_whole_a_manifest_is_not_made_again_from_a_damaged_copy, 0, 2),
        TEST(o_whole_a_forbidden_list_is_not_taken_for_an_empty_store),
        TEST(o_whole_the_winner_of_an_unclean_election_makes_the_lost_manifest_before_it_leads),
        TEST(o_whole_a_winner_without_the_records_of_a_lost_segment_waits_until_that_is_put_back),
        TEST(o_whole_a_lost_store_is_given_up_only_by_switching_tiering_off_and_on),
        TEST_LOOP(a_store_that_forbids_deletions_or_lists_gets_its_copies, 0, 2),
        TEST(a_restart_does_not_postpone_the_copy_of_a_quiet_partition),
        TEST_LOOP(o_ahead_after_recover_the_leader_begins_where_the_store_ends, 0, COPY_KINDS),
        TEST_LOOP(o_ahead_an_old_copy_of_a_node_changes_nothing_in_the_store, 0, COPY_KINDS),
        TEST(o_ahead_what_recover_has_forgotten_is_not_swept),
    };
    return check_main("tier_losses", tests, COUNT_OF(tests), NULL, NULL);
}
