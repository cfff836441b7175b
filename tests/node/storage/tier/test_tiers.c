/* Whole nodes with a tiered topic and the simulator's store: the stories that `sim tiers` does not tell, or too rarely.
 */
#include "tests/node/storage/tier/tier_client.h"

/* ---- a store that is down ---- */

START_TEST(o_apart_producers_and_recent_records_do_not_need_the_store)
{
    begin_tiered(3, (int32_t[]){0, 1, 2}, 3);
    produce_and_offload(20);
    struct sim_store_faults *faults = sim_store_faults(f->sim);
    *(_i ? &faults->unanswered : &faults->refused) = SIM_STORE_EVERYBODY;
    for (int round = 0; round < 20; round++) {
        ck_assert_int_eq(fetch_once(0), 0);
        int64_t began_us = sim_now_us(f->sim);
        produce_more(1);
        ck_assert_int_eq(fetch_once(20), awaited);
        ck_assert_int_lt(sim_now_us(f->sim) - began_us, 50 * SIM_MS);
    }
    ck_assert_int_eq(look_up(1000).error_code, KAFKA_REQUEST_TIMED_OUT);
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    sim_node_start(f->nodes[0].host.node);
    AWAIT(replica_on(1).role == PARTITION_LEADER && replica_on(1).isr_count == 3);
    ask_node(1);
    produce_more(1);
    read_all_from(20);
    faults->unanswered = faults->refused = 0;
    produce_and_offload(1);
    read_all_from(0);
    fixture_end(f);
}
END_TEST

/* The first segment is on its way to the store while it expires, and the next one with it. */
START_TEST(o_local_records_that_expire_before_their_copy_stay_deleted)
{
    begin_tiered(3, (int32_t[]){0, 1, 2}, 3);
    sim_store_faults(f->sim)->least_us = SIM_SECOND;
    for (int segment = 0; segment < 3; segment++) {
        produce_more(10);
        sim_run_for(f->sim, segment < 2 ? 1200 * SIM_MS : 0);
    }
    set_topic("retention.bytes", "2000");
    AWAIT(replica_on(0).log_start == 20);
    ck_assert_int_eq(tier_state().start, 20);
    set_topic("retention.bytes", "-1");
    AWAIT((CHECK_EQ(replica_on(0).log_start, 20), replica_on(0).local_start == 30));
    read_all_from(20);
    AWAIT(has_only_needed_objects());
    fixture_end(f);
}
END_TEST

/* The follower hears its leader, but not the controller. For all that it knows, a record that it deletes is gone. */
START_TEST(o_local_a_follower_with_old_metadata_keeps_its_records)
{
    int32_t controller = 0;
    begin_tiered(3, (int32_t[]){0}, 1);
    while (!controller_node_is_leader(f->nodes[controller].controller)) controller++;
    int32_t leader = (controller + 1) % 3, follower = (controller + 2) % 3;
    move_to_node(leader);
    CHECK_EQ(fixture_reassign(f, TOPIC, (int32_t[]){leader, follower}, 2), KAFKA_NONE);
    AWAIT(replica_on(leader).isr_count == 2);
    produce_and_offload(10);
    sim_net_partition(f->sim, 1u << follower, 1u << controller);
    produce_and_offload(10);
    produce_more(1);
    AWAIT(replica_on(follower).high_watermark == awaited);
    ck_assert_int_le(replica_on(follower).local_start, 10);
    ask_node(follower);
    read_all_from(10);
    fixture_end(f);
}
END_TEST

/* ---- by time ---- */

static int64_t first_offset_from_time(int64_t start, int64_t timestamp_ms)
{
    while (start < awaited && timestamp_at(start) < timestamp_ms) start++;
    return start < awaited ? start : -1;
}

static void check_look_ups(int64_t start)
{
    int64_t greatest_ms = 0;
    for (int64_t offset = start; offset < awaited; offset++)
        if (timestamp_at(offset) > greatest_ms) greatest_ms = timestamp_at(offset);
    for (int64_t timestamp_ms = 990; timestamp_ms <= greatest_ms + 3; timestamp_ms += 3) {
        struct list_offsets_response_partitions found = look_up(timestamp_ms);
        ck_assert_int_eq(found.error_code, KAFKA_NONE);
        ck_assert_int_eq(found.offset, first_offset_from_time(start, timestamp_ms));
        if (found.offset >= 0) ck_assert_int_eq(found.timestamp, timestamp_at(found.offset));
    }
    ck_assert_int_eq(look_up(LIST_OFFSETS_MAX_TIMESTAMP).offset, first_offset_from_time(start, greatest_ms));
    ck_assert_int_eq(look_up(LIST_OFFSETS_EARLIEST).offset, start);
}

START_TEST(a_look_up_by_time_finds_the_first_record_in_either_tier)
{
    begin_tiered(1, (int32_t[]){0}, 1);
    for (int segment = 0; segment < 3; segment++) produce_and_offload(30);
    check_look_ups(0);
    sim_store_faults(f->sim)->wrong_percent = 20;
    set_topic("local.retention.bytes", "-2");
    produce_more(30);
    AWAIT(tier_state().end == 120);
    check_look_ups(0);
    ck_assert_int_eq(look_up(LIST_OFFSETS_EARLIEST_LOCAL).offset, 90);
    ck_assert_int_eq(look_up(LIST_OFFSETS_LATEST_TIERED).offset, 119);
    sim_store_faults(f->sim)->wrong_percent = 0;
    fixture_delete_records(f, TOPIC, 41);
    restart_asked_node();
    check_look_ups(41);
    fixture_end(f);
}
END_TEST

/* ---- metadata that is older than the store ---- */

static void forge_manifest(int64_t sequence, const Skiff__TierManifest *manifest, const struct tier_edit *edit)
{
    char key[STORE_KEY_MAX];
    struct buf *bytes = tier_edit_manifest(manifest, edit);
    tier_object_key(topic_place(), (struct tier_object){{sequence, tier_state().manifest_epoch, 1}, TIER_MANIFEST}, key);
    sim_store_put(f->sim, key, buf_slice(bytes));
    buf_unref(bytes);
}

/* The store is as `skiff recover` finds it: the manifest that the metadata names is gone. The next ones lack the first segments, are whole,
 * and name a segment whose upload had not ended. With `_i` the whole one is damaged when it is first read. */
START_TEST(o_whole_a_leader_adopts_the_newest_manifest_that_has_its_objects)
{
    struct arena arena;
    begin_tiered(1, (int32_t[]){0}, 1);
    for (int segment = 0; segment < 3; segment++) produce_and_offload(10);
    struct tier_object gone = committed_manifest_object(), whole = {{gone.name.number + 3, gone.name.epoch, 1}, TIER_MANIFEST};
    const Skiff__TierManifest *manifest = tier_decode_manifest(sim_object_bytes(stored_object(gone)), &arena);
    Skiff__TierSegment missing = *manifest->segments[0];
    missing.token = 1;
    sim_store_faults(f->sim)->refused = SIM_STORE_EVERYBODY;
    restart_asked_node();
    forge_manifest(gone.name.number + 2, manifest, &(struct tier_edit){.start = 20});
    forge_manifest(gone.name.number + 3, manifest, &(struct tier_edit){0});
    forge_manifest(gone.name.number + 4, manifest, &(struct tier_edit){.segment = &missing});
    sim_store_delete(f->sim, stored_object(gone)->key);
    arena_deinit(&arena);
    stored_object(whole)->bytes[3] ^= (uint8_t)_i;
    uint64_t gets = sim_store_call_count(f->sim, STORE_GET);
    sim_store_faults(f->sim)->refused = 0;
    AWAIT(sim_store_call_count(f->sim, STORE_GET) >= gets + 3);
    sim_run_for(f->sim, 50 * SIM_MS);
    stored_object(whole)->bytes[3] ^= (uint8_t)_i;
    AWAIT(tier_state().sequence > gone.name.number);
    ck_assert_int_eq(tier_state().sequence, whole.name.number);
    produce_and_offload(10);
    AWAIT(has_only_needed_objects());
    read_all_from(0);
    fixture_end(f);
}
END_TEST

/* Whatever the store says about epochs, the winner of a clean election has every acknowledged record. */
START_TEST(o_history_a_clean_election_empties_no_log)
{
    struct arena arena;
    begin_tiered(1, (int32_t[]){0}, 1);
    set_topic("local.retention.bytes", "-2");
    produce_more(10);
    AWAIT(tier_state().end == awaited);
    set_topic("remote.log.copy.disable", "true");
    produce_more(3);
    const struct sim_object *object = stored_object(committed_manifest_object());
    const Skiff__TierManifest *manifest = tier_decode_manifest(sim_object_bytes(object), &arena);
    manifest->epochs[manifest->n_epochs - 1]->epoch = 50;
    struct buf *bytes = tier_encode(&manifest->base);
    sim_store_put(f->sim, object->key, buf_slice(bytes));
    buf_unref(bytes);
    arena_deinit(&arena);
    restart_asked_node();
    fixture_delete_records(f, TOPIC, 1);
    AWAIT(tier_state().last_epoch == 50);
    restart_asked_node();
    ck_assert_int_eq(replica_on(0).log_end, awaited);
    read_all_from(1);
    fixture_end(f);
}
END_TEST

/* ---- replicas that begin where the store ends ---- */

static void flip_stored_snapshots(void)
{
    char prefix[STORE_KEY_MAX];
    size_t count = 0;
    tier_partition_prefix(topic_place(), prefix);
    struct sim_object *objects = sim_store_list(f->sim, prefix, &count);
    for (size_t i = 0; i < count; i++)
        if (strstr(objects[i].key, ".snapshot")) objects[i].bytes[20] ^= 1;
}

static void lose_last_snapshot(void)
{
    struct arena arena;
    const Skiff__TierManifest *manifest = tier_decode_manifest(sim_object_bytes(stored_object(committed_manifest_object())), &arena);
    sim_store_delete(f->sim, stored_object(tier_object_of(manifest->segments[manifest->n_segments - 1], TIER_SNAPSHOT))->key);
    arena_deinit(&arena);
}

/* 1: the snapshot is damaged for the first reads. 2: for all, and 3: it is lost; then the replica must go on without it. */
START_TEST(o_seed_a_new_replica_knows_a_retry_of_a_stored_batch)
{
    begin_tiered(3, (int32_t[]){0}, 1);
    produce_and_offload(20);
    if (_i > 0) flip_stored_snapshots();
    if (_i == 3) lose_last_snapshot();
    CHECK_EQ(fixture_reassign(f, TOPIC, (int32_t[]){1}, 1), KAFKA_NONE);
    sim_run_for(f->sim, 2 * SIM_SECOND);
    if (_i == 1) flip_stored_snapshots();
    sim_run_for(f->sim, _i >= 2 ? 30 * SIM_SECOND : 0);
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    ask_node(1);
    ck_assert_int_eq(replica_on(1).local_start, 20);
    restart_asked_node();
    if (_i < 2) ck_assert_int_eq(produce_as(PRODUCER, 18, -1), 18);
    produce_more(1);
    read_all_from(0);
    fixture_end(f);
}
END_TEST

/* A full disk or a power cut can leave a segment without a snapshot. The producer retries its last five batches. */
START_TEST(o_seed_a_segment_without_a_snapshot_gets_one)
{
    begin_tiered(3, (int32_t[]){0}, 1);
    set_topic("local.retention.bytes", "-2");
    set_topic("remote.log.copy.disable", "true");
    produce_more(9); /* by their timestamps the last one begins a new segment */
    set_topic("segment.ms", "3600000");
    char folder[PATH_BYTES_MAX], path[100];
    uint32_t shard = replica_manager_share(replicas_with(f->nodes[0].broker, topic_id, 0)).index;
    (void)snprintf(path, sizeof path, "%.40s/" TOPIC "-0/00000000000000000008.snapshot", shard_folder("/data", shard, folder));
    ck_assert_int_eq(env_unlink(f->nodes[0].host.env, path), ERR_OK);
    set_topic("remote.log.copy.disable", "false");
    set_topic("local.retention.bytes", "0");
    AWAIT(replica_on(0).local_start == 8);
    move_to_node(1);
    ck_assert_int_eq(replica_on(1).local_start, 8);
    for (int32_t sequence = 4; sequence < 9; sequence++) ck_assert_int_eq(produce_as(PRODUCER, sequence, -1), sequence);
    read_all_from(0);
    fixture_end(f);
}
END_TEST

/* Only a replica whose log starts no lower than its leader's may join the ISR. */
START_TEST(p_isr_a_follower_with_more_local_records_than_its_leader_joins)
{
    begin_tiered(3, (int32_t[]){0}, 1);
    set_topic("local.retention.bytes", "-2");
    produce_more(10);
    AWAIT(tier_state().end == awaited);
    CHECK_EQ(fixture_reassign(f, TOPIC, (int32_t[]){0, 1}, 2), KAFKA_NONE);
    AWAIT(replica_on(0).isr_count == 2);
    ck_assert_int_eq(replica_on(1).local_start, 0);
    set_topic("local.retention.bytes", "0");
    produce_and_offload(10);
    set_topic("local.retention.bytes", "-2");
    produce_more(10);
    AWAIT(tier_state().end == awaited);
    CHECK_EQ(fixture_reassign(f, TOPIC, (int32_t[]){2, 1}, 2), KAFKA_NONE);
    AWAIT(replica_on(2).role == PARTITION_LEADER);
    ck_assert_int_eq(replica_on(2).local_start, 30);
    sim_node_crash(f->nodes[1].host.node, SIM_CRASH_PROCESS);
    AWAIT(replica_on(2).isr_count == 1);
    sim_node_start(f->nodes[1].host.node);
    AWAIT(replica_on(2).isr_count == 2);
    fixture_end(f);
}
END_TEST

/* The last record has acks=1, so that the leader may acknowledge alone afterwards. */
static void produce_and_get_leader_acks(int count)
{
    produce_more(count - 1);
    ck_assert_int_eq(produce_as(PRODUCER, (int32_t)awaited, 1), awaited);
    awaited++;
    sim_run_for(f->sim, 100 * SIM_MS);
}

/* The old leader's log ends exactly where the new one's starts, so no epoch of the logs shows that their last records differ. */
START_TEST(o_history_a_follower_does_not_keep_other_records_below_its_leaders_start)
{
    begin_tiered(3, (int32_t[]){0, 1}, 2);
    produce_and_get_leader_acks(5);
    sim_net_partition(f->sim, 1, 6);
    for (int32_t i = 0; i < 5; i++) ck_assert_int_eq(produce_as(PRODUCER + 1, i, 1), 5 + i);
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    ask_node(1);
    produce_and_offload(5);
    set_topic("local.retention.bytes", "-2"); /* an empty log would still know its last epoch */
    produce_more(1);
    sim_store_faults(f->sim)->refused = 1;
    sim_net_heal(f->sim);
    sim_run_for(f->sim, 5 * SIM_SECOND);
    ck_assert_uint_eq(replica_on(1).isr_count, 1);
    sim_store_faults(f->sim)->refused = 0;
    AWAIT(replica_on(1).isr_count == 2);
    move_to_node(0);
    ck_assert_int_eq(produce_as(PRODUCER, 9, -1), 9);
    read_all_from(0);
    fixture_end(f);
}
END_TEST

/* The store has had records of epoch 1, which are deleted. At the offsets that follow them the unclean winner has records of epoch 0. */
START_TEST(o_history_the_epochs_of_deleted_records_do_not_empty_a_later_leaders_log)
{
    begin_tiered(3, (int32_t[]){0, 1}, 2);
    set_topic("local.retention.bytes", "-2");
    set_topic("unclean.leader.election.enable", "true");
    produce_and_get_leader_acks(5);
    sim_net_partition(f->sim, 1, 6);
    for (; awaited < 20; awaited++) ck_assert_int_eq(produce_as(PRODUCER, (int32_t)awaited, 1), awaited);
    AWAIT(replica_on(1).role == PARTITION_LEADER);
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    sim_net_heal(f->sim);
    ask_node(1);
    for (int32_t i = 0; i < 5; i++) ck_assert_int_eq(produce_as(PRODUCER + 1, i, -1), 5 + i);
    AWAIT(tier_state().end == 10);
    fixture_delete_records(f, TOPIC, 10);
    AWAIT(object_count() == 1);
    sim_node_crash(f->nodes[1].host.node, SIM_CRASH_PROCESS);
    sim_node_start(f->nodes[0].host.node);
    asked = 2;
    AWAIT(tier_state().end == 20);
    ask_node(0);
    set_topic("remote.log.copy.disable", "true");
    produce_more(3);
    sim_node_start(f->nodes[1].host.node);
    move_to_node(0);
    restart_asked_node();
    ck_assert_int_eq(replica_on(0).log_end, awaited);
    read_all_from(10);
    fixture_end(f);
}
END_TEST

/* ---- the end of tiering, and of the topic ---- */

START_TEST(o_tidy_tiering_is_turned_off_and_on_again)
{
    begin_tiered(3, (int32_t[]){0, 1, 2}, 3);
    produce_and_offload(10);
    set_topic("remote.log.delete.on.disable", "true");
    set_topic("remote.storage.enable", "false");
    produce_more(10);
    AWAIT(object_count() == 0);
    ck_assert_int_eq(look_up(LIST_OFFSETS_EARLIEST).offset, 10);
    read_all_from(10);
    set_topic("remote.storage.enable", "true");
    produce_and_offload(10);
    ck_assert_int_eq(look_up(LIST_OFFSETS_EARLIEST).offset, 10);
    read_all_from(10);
    fixture_end(f);
}
END_TEST

/* The leader is cut off with a segment to copy, and reaches the store again long after the topic was deleted. The others cannot raise the
 * generation meanwhile, which would keep it out. */
START_TEST(o_tidy_a_leader_that_missed_the_deletion_leaves_nothing)
{
    struct slice name = SLICE_LITERAL(TOPIC);
    begin_tiered(3, (int32_t[]){2}, 1);
    produce_and_offload(10);
    sim_store_faults(f->sim)->forbidden = 1U << STORE_PUT;
    sim_store_faults(f->sim)->refused = 4;
    produce_more(10);
    AWAIT(asked_image()->store_owner.next_generation > 0 && !sim_store_is_changing(f->sim));
    sim_net_partition(f->sim, 3, 4);
    ask_node(0);
    AWAIT(!image_is_active(asked_image(), 2));
    struct delete_topics_request request = {.topic_names = &name, .topic_names_count = 1, .timeout_ms = 10000};
    const struct delete_topics_response *response = fixture_ask(f, API_DELETE_TOPICS, 5, &request);
    ck_assert_int_eq(response->responses[0].error_code, KAFKA_NONE);
    AWAIT(object_count() == 0);
    sim_run_for(f->sim, 10 * SIM_SECOND);
    sim_store_faults(f->sim)->refused = 3;
    sim_store_faults(f->sim)->forbidden = 0;
    AWAIT(object_count() > 0);
    sim_store_faults(f->sim)->refused = 0;
    sim_net_heal(f->sim);
    AWAIT(map_count(&asked_image()->leftovers) == 0);
    ck_assert_uint_eq(object_count(), 0);
    fixture_end(f);
}
END_TEST

/* The timestamps of these records are in 1970. */
START_TEST(l_arrival_an_upload_neither_ends_nor_renews_the_retention)
{
    begin_tiered(1, (int32_t[]){0}, 1);
    set_topic("retention.by.arrival", "true");
    set_topic("retention.ms", "60000");
    produce_and_offload(5);
    sim_run_for(f->sim, 55L * SIM_SECOND);
    CHECK_EQ(replica_on(0).log_start, 0);
    sim_run_for(f->sim, 10L * SIM_SECOND);
    CHECK_EQ(replica_on(0).log_start, 5);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(o_apart_producers_and_recent_records_do_not_need_the_store, 0, 2),
        TEST(o_local_records_that_expire_before_their_copy_stay_deleted),
        TEST(o_local_a_follower_with_old_metadata_keeps_its_records),
        TEST(a_look_up_by_time_finds_the_first_record_in_either_tier),
        TEST_LOOP(o_whole_a_leader_adopts_the_newest_manifest_that_has_its_objects, 0, 2),
        TEST(o_history_a_clean_election_empties_no_log),
        TEST_LOOP(o_seed_a_new_replica_knows_a_retry_of_a_stored_batch, 0, 4),
        TEST(o_seed_a_segment_without_a_snapshot_gets_one),
        TEST(p_isr_a_follower_with_more_local_records_than_its_leader_joins),
        TEST(o_history_a_follower_does_not_keep_other_records_below_its_leaders_start),
        TEST(o_history_the_epochs_of_deleted_records_do_not_empty_a_later_leaders_log),
        TEST(o_tidy_tiering_is_turned_off_and_on_again),
        TEST(o_tidy_a_leader_that_missed_the_deletion_leaves_nothing),
        TEST(l_arrival_an_upload_neither_ends_nor_renews_the_retention),
    };
    return check_main("tiers", tests, COUNT_OF(tests), NULL, NULL);
}
