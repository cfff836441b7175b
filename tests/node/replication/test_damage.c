/* Whole nodes whose segments rot: who finds it, what clients get meanwhile, and how the replicas heal. */
#include "tests/node/fixture/nodes.h"

#include "broker/replication/replica_damage_internal.h"
#include "common/metrics.h"
#include "tests/node/fixture/await.h"
#include "tests/support/suite.h"

#include <stdlib.h>

#define SEGMENT_FILE "/data/events-0/00000000000000000000.log"
#define SMALL        "log.roll.ms=100\nreplica.high.watermark.checkpoint.interval.ms=200\nauto.leader.rebalance.enable=false\n"
#define SCRUBBED     SMALL "log.scrub.interval.ms=1000\n"
#define SEGMENTS     5
#define BATCHES      10 /* in each, of one record */
#define BATCH_BYTES  76
#define IN_RECORD    70

#define IN_PRODUCER_ID 50
#define RESOURCE_TOPIC 2

static void produce_segments(struct fixture *f)
{
    for (int i = 0; i < SEGMENTS; i++) fixture_fill(f, "events", -1, BATCHES, batch_of_value(1, 1000 + 1000 * i, "value"));
    sim_run_for(f->sim, 2 * SIM_SECOND);
}

/* Node 0 leads. No page leaves the cache, so reads trust what their process has written. */
static struct fixture *start_with_segments(const char *settings, int32_t nodes, int32_t replicas)
{
    struct fixture *f = fixture_create_nodes(settings, nodes);
    for (int32_t i = 0; i < nodes; i++) sim_disk_set_cold_rate(f->nodes[i].host.node, 0);
    fixture_create_topic_on(f, "events", (int32_t[]){0, 1, 2}, replicas);
    produce_segments(f);
    return f;
}

static void rot_batch(struct fixture *f, int32_t node, int batch, int at)
{
    CHECK(sim_disk_flip_bit(f->nodes[node].host.node, SEGMENT_FILE, batch * BATCH_BYTES + at, 0));
}

static void restart_rotten_node(struct fixture *f, int32_t node)
{
    sim_node_crash(f->nodes[node].host.node, SIM_CRASH_PROCESS);
    sim_node_start(f->nodes[node].host.node);
    CHECK(sim_wait(f->sim, fixture_is_active, f, 30 * SIM_SECOND));
    fixture_connect(f);
}

static int64_t damage_metric(struct fixture *f, int32_t node, const char *name)
{
    struct metrics page;
    struct writer text;
    char line[64];
    metrics_init(&page, 10);
    writer_init(&text, 4096);
    replica_manager_measure(first_replicas(f->nodes[node].broker), &page);
    metrics_write((const struct metrics *[]){&page}, 1, &text);
    writer_u8(&text, 0);
    (void)snprintf(line, sizeof line, "\nskiff_%s ", name);
    const char *found = strstr((const char *)writer_slice(&text).p, line);
    CHECK(found);
    int64_t value = strtoll(found + strlen(line), NULL, 10);
    writer_deinit(&text);
    metrics_deinit(&page);
    return value;
}

static bool are_files_whole(void *fixture)
{
    struct fixture *f = fixture;
    uint8_t expected[BATCHES * BATCH_BYTES], found[sizeof expected];
    struct buf *batch = fixture_batch("value");
    size_t size = 0;
    CHECK(batch->size == BATCH_BYTES);
    for (int i = 0; i < BATCHES; i++) record_batch_stamp(memcpy(expected + i * BATCH_BYTES, batch->data, BATCH_BYTES), i, 0);
    buf_unref(batch);
    for (int32_t i = 0; i < f->node_count; i++) {
        if (!sim_disk_read(f->nodes[i].host.node, SEGMENT_FILE, found, sizeof found, &size)) return false;
        if (size != sizeof expected || memcmp(found, expected, size) != 0) return false;
    }
    return true;
}

/* The number of batches, or minus the error code. */
static int fetched_batches(struct fixture *f, int64_t offset)
{
    const struct fetch_response_partitions *answer = fixture_fetch(f, 12, "events", offset, 0, "")->responses[0].partitions;
    return answer->error_code ? -answer->error_code : (int)(answer->records.n / BATCH_BYTES);
}

static const struct image_partition *events_partition(struct fixture *f) { return &fixture_topic(f, 0, "events")->partitions[0]; }

START_TEST(three_replicas_with_different_flips_heal_each_other_and_stay_in_sync)
{
    struct fixture *f = start_with_segments(SCRUBBED, 3, 3);
    int32_t epoch = events_partition(f)->partition_epoch;
    rot_batch(f, 0, 3, IN_RECORD);
    rot_batch(f, 1, 3, 7);
    rot_batch(f, 1, 4, 10);
    rot_batch(f, 2, 4, 15);
    CHECK(sim_wait(f->sim, are_files_whole, f, 10 * SIM_SECOND));
    sim_run_for(f->sim, 2 * SIM_SECOND);
    for (int32_t i = 0; i < 3; i++) {
        CHECK_EQ(damage_metric(f, i, "damage_found_total"), 1);
        CHECK_EQ(damage_metric(f, i, "damage_repaired_total"), 1);
        CHECK_EQ(damage_metric(f, i, "damaged_replicas"), 0);
    }
    CHECK_EQ(events_partition(f)->partition_epoch, epoch);
    fixture_end(f);
}
END_TEST

START_TEST(a_follower_that_finds_a_batch_wrong_makes_its_leader_repair_it)
{
    struct fixture *f = start_with_segments(SMALL, 3, 2);
    /* A leader serves its own small appends from memory, so another one must lead. */
    restart_rotten_node(f, 0);
    CHECK_EQ(events_partition(f)->leader, 1);
    rot_batch(f, 1, 3, IN_RECORD);
    CHECK_EQ(fixture_reassign(f, "events", (int32_t[]){1, 0, 2}, 3), 0);
    CHECK(sim_wait(f->sim, are_files_whole, f, 10 * SIM_SECOND));
    fixture_end(f);
}
END_TEST

START_TEST(without_a_good_copy_all_other_records_are_served_and_nobody_resigns)
{
    int32_t count = _i == 0 ? 1 : 3;
    struct fixture *f = start_with_segments(SMALL, count, count);
    for (int32_t i = 0; i < count; i++) {
        rot_batch(f, i, 3, 11);
        restart_rotten_node(f, i);
        sim_run_for(f->sim, SIM_SECOND);
    }
    int32_t leader = events_partition(f)->leader, epoch = events_partition(f)->partition_epoch;
    fixture_connect_to(f, leader);
    CHECK_EQ(fetched_batches(f, 0), 3);
    CHECK_EQ(fetched_batches(f, 3), -KAFKA_KAFKA_STORAGE_ERROR);
    sim_run_for(f->sim, 5 * SIM_SECOND);
    CHECK_EQ(fetched_batches(f, 3), -KAFKA_CORRUPT_MESSAGE);
    CHECK_EQ(fetched_batches(f, 4), BATCHES - 4);
    fixture_fill(f, "events", -1, 1, fixture_batch("value"));
    CHECK_EQ(events_partition(f)->partition_epoch, epoch);
    CHECK_EQ(damage_metric(f, leader, "damaged_replicas"), 1);
    fixture_delete_records(f, "events", 4);
    sim_run_for(f->sim, 10 * SIM_SECOND);
    CHECK_EQ(damage_metric(f, leader, "damaged_replicas"), 0);
    CHECK_EQ(fetched_batches(f, 4), BATCHES - 4);
    fixture_end(f);
}
END_TEST

static void lead_after_restart(struct fixture *f)
{
    restart_rotten_node(f, 0);
    sim_run_for(f->sim, 2 * SIM_SECOND);
    CHECK(fixture_ask(f, API_ELECT_LEADERS, 2, &(struct elect_leaders_request){.topic_partitions_count = -1, .timeout_ms = 5000}));
    sim_run_for(f->sim, SIM_SECOND);
    CHECK_EQ(events_partition(f)->leader, 0);
}

/* The follower does not scrub and trusts its bytes, so it keeps sending a copy that the leader cannot use. */
START_TEST(a_leader_that_cannot_repair_itself_resigns_and_no_log_is_cut)
{
    struct fixture *f = start_with_segments(SMALL, 2, 2);
    f->settings = SCRUBBED;
    lead_after_restart(f);
    rot_batch(f, 0, 3, IN_RECORD);
    rot_batch(f, 1, 3, IN_RECORD);
    sim_run_for(f->sim, 15 * SIM_SECOND);
    CHECK_EQ(events_partition(f)->leader, 1);
    CHECK_EQ(events_partition(f)->isr_count, 2);
    rot_batch(f, 1, 3, IN_RECORD);
    CHECK(sim_wait(f->sim, are_files_whole, f, 30 * SIM_SECOND));
    CHECK(sim_mark_count(f->sim, "a follower truncated") == 0);
    fixture_end(f);
}
END_TEST

START_TEST(a_repair_that_a_crash_has_ended_goes_on_without_a_reader)
{
    struct fixture *f = start_with_segments(SMALL, 3, 3);
    rot_batch(f, 0, 3, IN_RECORD);
    restart_rotten_node(f, 0);
    CHECK_EQ(fetched_batches(f, 0), 3);
    while (sim_mark_count(f->sim, "log: an inspection found a flaw") == 0) CHECK(sim_step(f->sim));
    CHECK(!are_files_whole(f));
    restart_rotten_node(f, 0);
    CHECK(sim_wait(f->sim, are_files_whole, f, 10 * SIM_SECOND));
    fixture_end(f);
}
END_TEST

/* A small segment costs 64 KiB of the budget, so 16 s here. No process lives long enough for a whole pass. */
START_TEST(a_start_that_finds_batches_skipped_repairs_them_and_ends_the_doubt)
{
    struct fixture *f = start_with_segments(SMALL, 3, 3);
    const char *note = "/data/events-0/00000000000000000000.skipped";
    rot_batch(f, 1, 3, 16);
    sim_disk_write(f->nodes[1].host.node, note, "", 0);
    restart_rotten_node(f, 1);
    CHECK(sim_wait(f->sim, are_files_whole, f, 10 * SIM_SECOND));
    sim_run_for(f->sim, 5 * SIM_SECOND);
    CHECK_EQ(damage_metric(f, 1, "damaged_replicas"), 0);
    CHECK(!sim_disk_read(f->nodes[1].host.node, note, (uint8_t[1]){0}, 1, &(size_t){0}));
    fixture_end(f);
}
END_TEST

START_TEST(the_scrubber_keeps_its_budget_and_its_place_across_restarts)
{
    struct fixture *f = start_with_segments(SMALL "log.scrub.interval.ms=1000\nlog.scrub.bytes.per.second=4096\n", 1, 1);
    restart_rotten_node(f, 0);
    CHECK(sim_disk_flip_bit(f->nodes[0].host.node, "/data/events-0/00000000000000000030.log", IN_RECORD, 0));
    sim_run_for(f->sim, 40 * SIM_SECOND);
    CHECK_EQ(damage_metric(f, 0, "damage_found_total"), 0);
    restart_rotten_node(f, 0);
    sim_run_for(f->sim, 40 * SIM_SECOND);
    CHECK_EQ(damage_metric(f, 0, "damage_found_total"), 1);
    CHECK_EQ(damage_metric(f, 0, "scrub_passes_total"), 1);
    fixture_end(f);
}
END_TEST

START_TEST(the_scrubber_rests_for_its_interval_which_restarts_do_not_prolong)
{
    struct fixture *f = start_with_segments(SMALL "log.scrub.interval.ms=200000\n", 1, 1);
    for (int life = 0; life < 4; life++) {
        sim_run_for(f->sim, 80 * SIM_SECOND);
        CHECK_EQ(damage_metric(f, 0, "scrub_passes_total"), life == 2);
        CHECK_EQ(damage_metric(f, 0, "scrub_read_bytes_total") > 0, life == 2);
        restart_rotten_node(f, 0);
    }
    fixture_end(f);
}
END_TEST

/* Consumers are spared such batches, but they hold the beginnings of epochs and the sequences of producers. */
START_TEST(a_batch_without_records_is_repaired_too)
{
    struct fixture *f = start_with_segments(SCRUBBED, 2, 2);
    struct writer empty;
    writer_init(&empty, RECORD_BATCH_HEADER);
    const struct record_batch head = {.last_offset_delta = BATCHES - 1, .max_timestamp = 1000, .producer_id = NO_PRODUCER_ID};
    CHECK_EQ(record_batch_write(&head, SLICE_LITERAL(""), &empty), ERR_OK);
    for (int32_t i = 0; i < 2; i++) {
        sim_disk_write(f->nodes[i].host.node, SEGMENT_FILE, writer_slice(&empty).p, writer_size(&empty));
        restart_rotten_node(f, i);
    }
    rot_batch(f, 0, 0, 30);
    sim_run_for(f->sim, 5 * SIM_SECOND);
    CHECK_EQ(damage_metric(f, 0, "damage_repaired_total"), 1);
    writer_deinit(&empty);
    fixture_end(f);
}
END_TEST

START_TEST(a_replica_that_may_have_deleted_keys_gives_no_copy_and_gets_no_leadership)
{
    const char *marks = "/data/events-0/compacted-20-0-20-20-0";
    struct fixture *f = start_with_segments(SCRUBBED, 2, 2);
    sim_disk_write(f->nodes[0].host.node, marks, "", 0);
    lead_after_restart(f);
    rot_batch(f, 0, 3, IN_RECORD);
    CHECK(!sim_wait(f->sim, are_files_whole, f, 10 * SIM_SECOND));
    CHECK(damage_metric(f, 0, "damaged_replicas") == 1 && sim_mark_count(f->sim, "a damaged leader resigned") == 0);
    sim_disk_write(f->nodes[1].host.node, marks, "", 0);
    restart_rotten_node(f, 1);
    CHECK(sim_wait(f->sim, are_files_whole, f, 60 * SIM_SECOND));
    fixture_end(f);
}
END_TEST

struct flapping_name {
    struct fixture *f;
    struct prng prng;
};

static void flap_name(void *context)
{
    struct flapping_name *name = context;
    struct fixture_node *nodes = name->f->nodes;
    sim_net_misdirect(nodes[0].host.node, nodes[1].host.node, prng_chance(&name->prng, 1, 2) ? nodes[2].host.node : NULL);
    sim_at(name->f->sim, sim_now_us(name->f->sim) + 200, flap_name, name);
}

/* Node 1 passes the check, but has no good copy. Node 2 has one, and may have deleted keys. Half of the lookups of node 1 lead to it. */
START_TEST(a_stale_name_gets_no_copy_from_a_replica_that_was_not_checked)
{
    const char *marks = "/data/events-0/compacted-20-0-20-20-0";
    struct fixture *f = start_with_segments(SCRUBBED, 3, 3);
    struct flapping_name name = {f, sim_prng(f->sim, "name")};
    for (int32_t i = 0; i < 2; i++) sim_disk_write(f->nodes[i].host.node, marks, "", 0);
    restart_rotten_node(f, 1);
    lead_after_restart(f);
    for (int32_t i = 0; i < 2; i++) rot_batch(f, i, 3, IN_RECORD);
    flap_name(&name);
    sim_run_for(f->sim, 120 * SIM_SECOND);
    ck_assert_int_eq(damage_metric(f, 0, "damaged_replicas"), 1);
    fixture_end(f);
}
END_TEST

/* Node 1 has removed tombstones. Only with `_i` has node 0 applied them, as it would unless its disk is an old copy. */
START_TEST(a_repair_warns_if_the_copy_lacks_tombstones_that_were_not_applied_here)
{
    struct fixture *f = start_with_segments(SCRUBBED "log.cleaner.backoff.ms=3600000\n", 2, 2);
    CHECK_EQ(fixture_alter_config(f, 1, RESOURCE_TOPIC, "events", "cleanup.policy", 0, "compact"), KAFKA_NONE);
    sim_disk_write(f->nodes[1].host.node, "/data/events-0/compacted-20-0-20-20-0", "", 0);
    restart_rotten_node(f, 1);
    if (_i) sim_disk_write(f->nodes[0].host.node, "/data/events-0/compacted-20-0-20-0-0", "", 0);
    lead_after_restart(f);
    rot_batch(f, 0, 3, IN_RECORD);
    AWAIT(damage_metric(f, 0, "damage_repaired_total") == 1);
    CHECK(sim_mark_count(f->sim, "a repair may have lost a tombstone") == (_i ? 0 : 1));
    fixture_end(f);
}
END_TEST

/* The offset, or minus the error code. */
static int64_t send_as_producer(struct fixture *f)
{
    struct buf *batch = batch_of_producer(1, 7, 0);
    const struct produce_response_partition_responses *answer = fixture_produce(f, 9, "events", -1, batch)->responses->partition_responses;
    buf_unref(batch);
    return answer->error_code ? -answer->error_code : answer->base_offset;
}

enum { COPY_COMES, COPY_NEVER_COMES, NO_OTHER_REPLICA, REPAIR_CASES };

/* The leader reads a wrong producer id at its start. Its marks of compaction keep it from using the follower's copy. */
START_TEST(i_dup_a_retry_waits_for_the_repair_of_its_batch_while_that_can_succeed)
{
    const char *marks = "/data/events-0/compacted-51-0-51-51-0";
    int32_t count = _i == NO_OTHER_REPLICA ? 1 : 2;
    struct fixture *f = start_with_segments(SMALL, count, count);
    struct sim_node *leader = f->nodes[0].host.node;
    CHECK_EQ(send_as_producer(f), 50);
    fixture_fill(f, "events", -1, 1, batch_of_value(1, 1700000001000, "value"));
    sim_run_for(f->sim, 2 * SIM_SECOND);
    CHECK(sim_disk_flip_bit(leader, "/data/events-0/00000000000000000050.log", IN_PRODUCER_ID, 4));
    sim_disk_write(leader, "/data/events-0/00000000000000000051.snapshot", "", 0);
    sim_disk_write(leader, "/data/events-0/00000000000000000050.skipped", "", 0);
    sim_disk_write(leader, marks, "", 0);
    lead_after_restart(f);
    if (_i != NO_OTHER_REPLICA) CHECK_EQ(send_as_producer(f), -KAFKA_NOT_ENOUGH_REPLICAS);
    fixture_fill(f, "events", -1, 1, fixture_batch("value"));
    if (_i == COPY_COMES) {
        sim_disk_write(f->nodes[1].host.node, marks, "", 0);
        restart_rotten_node(f, 1);
        AWAIT(damage_metric(f, 0, "damaged_replicas") == 0);
    }
    for (int waited_s = 0; _i == COPY_NEVER_COMES && waited_s < 330; waited_s += 55) {
        CHECK_EQ(send_as_producer(f), -KAFKA_NOT_ENOUGH_REPLICAS);
        sim_run_for(f->sim, 55 * SIM_SECOND);
    }
    CHECK_EQ(send_as_producer(f), _i == COPY_COMES ? 50 : 53);
    fixture_end(f);
}
END_TEST

START_TEST(a_batch_is_served_when_only_the_list_of_epochs_contradicts_it)
{
    const char *path = "/data/events-0/leader-epoch-checkpoint";
    char text[64] = {0};
    size_t size = 0;
    struct fixture *f = start_with_segments(SMALL, 1 + _i, 1 + _i);
    lead_after_restart(f);
    for (int i = 0; i < 3; i++) fixture_fill(f, "events", -1, BATCHES, batch_of_value(1, 9000 + 1000 * i, "value"));
    sim_run_for(f->sim, 2 * SIM_SECOND);
    CHECK(sim_disk_read(f->nodes[0].host.node, path, text, sizeof text - 1, &size) && strstr(text, " 50\n"));
    CHECK(sim_disk_flip_bit(f->nodes[0].host.node, path, (int64_t)size - 2, 0));
    lead_after_restart(f);
    CHECK_EQ(fetched_batches(f, 50), -KAFKA_KAFKA_STORAGE_ERROR);
    sim_run_for(f->sim, SIM_SECOND);
    CHECK_EQ(fetched_batches(f, 50), BATCHES);
    CHECK_EQ(damage_metric(f, 0, "damaged_replicas"), 0);
    fixture_end(f);
}
END_TEST

START_TEST(an_inspection_that_cannot_read_leaves_the_directory_online)
{
    struct fixture *f = start_with_segments(SMALL, 1, 1);
    rot_batch(f, 0, 3, IN_RECORD);
    lead_after_restart(f);
    plog_suspect(replica_use_log(replica_find(first_replicas(f->nodes[0].broker), fixture_topic(f, 0, "events")->id, 0)), 0);
    sim_disk_fail_reads(f->nodes[0].host.node, 4);
    sim_run_for(f->sim, SIM_SECOND);
    CHECK(damage_metric(f, 0, "scrub_errors_total") > 0);
    CHECK_EQ(fetched_batches(f, 4), BATCHES - 4);
    fixture_end(f);
}
END_TEST

START_TEST(one_check_of_retention_reads_the_ages_of_all_old_segments_from_the_disk)
{
    struct fixture *f = start_with_segments(SMALL "log.retention.check.interval.ms=30000\n", 1, 1);
    lead_after_restart(f);
    CHECK_EQ(fixture_alter_config(f, 1, 2, "events", "retention.ms", 0, "86400000"), 0);
    sim_disk_set_cold_rate(f->nodes[0].host.node, 400000);
    sim_run_for(f->sim, 35 * SIM_SECOND);
    CHECK_EQ(fetched_batches(f, SEGMENTS * BATCHES - 1), -KAFKA_OFFSET_OUT_OF_RANGE);
    fixture_end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(three_replicas_with_different_flips_heal_each_other_and_stay_in_sync),
        TEST(a_follower_that_finds_a_batch_wrong_makes_its_leader_repair_it),
        TEST_LOOP(without_a_good_copy_all_other_records_are_served_and_nobody_resigns, 0, 2),
        TEST(a_leader_that_cannot_repair_itself_resigns_and_no_log_is_cut),
        TEST(a_repair_that_a_crash_has_ended_goes_on_without_a_reader),
        TEST(a_start_that_finds_batches_skipped_repairs_them_and_ends_the_doubt),
        TEST(the_scrubber_keeps_its_budget_and_its_place_across_restarts),
        TEST(the_scrubber_rests_for_its_interval_which_restarts_do_not_prolong),
        TEST(a_batch_without_records_is_repaired_too),
        TEST(a_replica_that_may_have_deleted_keys_gives_no_copy_and_gets_no_leadership),
        TEST(a_stale_name_gets_no_copy_from_a_replica_that_was_not_checked),
        TEST_LOOP(a_repair_warns_if_the_copy_lacks_tombstones_that_were_not_applied_here, 0, 2),
        TEST_LOOP(i_dup_a_retry_waits_for_the_repair_of_its_batch_while_that_can_succeed, 0, REPAIR_CASES),
        TEST_LOOP(a_batch_is_served_when_only_the_list_of_epochs_contradicts_it, 0, 2),
        TEST(an_inspection_that_cannot_read_leaves_the_directory_online),
        TEST(one_check_of_retention_reads_the_ages_of_all_old_segments_from_the_disk),
    };
    return check_main("damage", tests, COUNT_OF(tests), NULL, NULL);
}
