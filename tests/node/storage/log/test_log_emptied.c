/* A log whose records were all deleted, and such a replica that comes back to a leader that an unclean election chose. */
#include "tests/node/fixture/log.h"
#include "tests/node/fixture/nodes.h"

#include "broker/replication/replica_manager.h"
#include "broker/storage/log/checkpoint.h"
#include "broker/storage/log/log_internal.h"
#include "common/mem.h"
#include "tests/support/suite.h"

static void produce(struct fixture *f, const char *topic, int records) { fixture_fill(f, topic, -1, records, fixture_batch("value")); }

static void elect_uncleanly(struct fixture *f, const char *name)
{
    int32_t partition = 0;
    struct elect_leaders_request_topic_partitions topic = {.topic = slice_str(name), .partitions = &partition, .partitions_count = 1};
    struct elect_leaders_request request = {
        .election_type = 1, .topic_partitions = &topic, .topic_partitions_count = 1, .timeout_ms = 10000};
    const struct elect_leaders_response *response = fixture_ask(f, API_ELECT_LEADERS, 2, &request);
    ck_assert_int_eq(response->replica_election_results[0].partition_result[0].error_code, 0);
}

static const struct image_partition *seen_by_the_third(const struct fixture *f) { return &fixture_topic(f, 2, "events")->partitions[0]; }
static bool has_lost_one(void *context) { return seen_by_the_third(context)->isr_count < 2; }
static bool has_no_leader(void *context) { return seen_by_the_third(context)->leader < 0; }
static bool has_both(void *context) { return !has_lost_one(context); }

/* ---- one log ------------------------------------------------------------------------------------------------------- */

static void append(struct bench *bench, int32_t epoch)
{
    for (int i = 0; i < 20; i++) {
        struct batch_wish wish = {.epoch = epoch, .records = 10, .value_bytes = 50, .timestamp_ms = env_wall_ms(bench->host.env)};
        CHECK(bench_append(bench, &wish) == PLOG_APPENDED);
    }
}

static void empty(struct bench *bench)
{
    int64_t end = plog_end(bench->log);
    CHECK(bench_flush(bench));
    CHECK(plog_advance_start(bench->log, end));
    CHECK(plog_delete_old_segments(bench->log, -1, -1, env_wall_ms(bench->host.env), end) > 0);
    CHECK(plog_size(bench->log) == 0);
}

enum restart { STAYS, STOPS, DIES, LOSES_POWER };
static void restart(struct bench *bench, enum restart how)
{
    struct plog_recovery report;
    if (how == STAYS) return;
    if (how == STOPS) CHECK(plog_close_clean(bench->log) == ERR_OK);
    struct plog_claims claims = {
        .recovery_point = plog_recovery_point(bench->log), .log_start = plog_start(bench->log), .is_clean = how == STOPS};
    sim_disk_set_outcome(bench->host.node, SIM_DISK_DROP_ALL);
    sim_node_crash(bench->host.node, how == LOSES_POWER ? SIM_CRASH_POWER : SIM_CRASH_PROCESS);
    bench_start(bench);
    CHECK(bench_open(bench, &claims, &report) == ERR_OK);
}

/* Tiered storage deletes records soon after they came. 0: no flush follows the segment's end. 1: the disk is full at its end. */
START_TEST(i_dup_a_log_knows_the_producers_of_deleted_segments_after_a_power_cut)
{
    struct bench bench;
    struct batch_wish wish = {.records = 10, .value_bytes = 50, .producer_id = 7};
    bench_begin(&bench, 1);
    bench_start_with_log(&bench);
    for (; wish.sequence < 50; wish.sequence += 10) CHECK(bench_append(&bench, &wish) == PLOG_APPENDED);
    CHECK(bench_flush(&bench));
    if (_i == 1) sim_disk_set_capacity(bench.host.node, sim_disk_used(bench.host.node));
    for (int check = 0; check <= _i; check++) {
        CHECK_EQ(plog_delete_old_segments(bench.log, -1, 0, env_wall_ms(bench.host.env), 50), check == 0);
        sim_run_for(bench.sim, SIM_SECOND);
    }
    restart(&bench, LOSES_POWER);
    ck_assert(plog_start(bench.log) == 50 && plog_size(bench.log) == 0);
    wish.sequence = 40;
    ck_assert_int_eq(bench_append(&bench, &wish), PLOG_DUPLICATE);
    bench_end(&bench);
}
END_TEST

START_TEST(an_emptied_log_keeps_its_last_epoch)
{
    struct bench bench;
    int32_t found = 0;
    int64_t end = 0;
    bench_begin(&bench, 1);
    bench_start_with_log(&bench);
    append(&bench, 3);
    if (_i & 4) {
        CHECK(bench_flush(&bench)); /* the file knows epoch 3 only */
        plog_write_epochs(bench.log);
        sim_run_for(bench.sim, SIM_SECOND);
    }
    append(&bench, 5);
    empty(&bench);
    ck_assert_int_eq(plog_last_epoch(bench.log), 5);
    sim_run_for(bench.sim, SIM_SECOND);
    for (int again = 0; again < 3; again++) {
        restart(&bench, (enum restart)(_i & 3));
        ck_assert_int_eq(plog_start(bench.log), 400);
        ck_assert_int_eq(plog_end(bench.log), 400);
        ck_assert_int_eq(plog_last_epoch(bench.log), 5);
        plog_epoch_end(bench.log, 5, &found, &end);
        ck_assert(found == 5 && end == 400);
    }
    append(&bench, 5 + _i % 2); /* goes on in the same epoch, or in the next */
    ck_assert_int_eq(plog_last_epoch(bench.log), 5 + _i % 2);
    plog_epoch_end(bench.log, 5, &found, &end);
    ck_assert(found == 5 && end == (_i % 2 ? 400 : 600));
    bench_end(&bench);
}
END_TEST

/* A follower that takes over another log's start knows nothing of what came before. */
START_TEST(a_log_that_begins_elsewhere_has_no_epoch)
{
    struct bench bench;
    struct bench_op wait = bench_op_make();
    bench_begin(&bench, 2);
    bench_start_with_log(&bench);
    append(&bench, 3);
    CHECK(bench_flush(&bench));
    plog_write_epochs(bench.log);
    sim_run_for(bench.sim, SIM_SECOND);
    plog_truncate_fully(bench.log, 1000, &wait.op);
    ck_assert(bench_wait(&bench, &wait) && wait.err == ERR_OK);
    ck_assert_int_eq(plog_last_epoch(bench.log), -1);
    restart(&bench, (enum restart)_i);
    ck_assert_int_eq(plog_end(bench.log), 1000);
    ck_assert_int_eq(plog_last_epoch(bench.log), -1);
    bench_end(&bench);
}
END_TEST

/* The file still has an epoch that was cut off, and the segments that would have corrected it are deleted. */
START_TEST(l_torn_an_outdated_epoch_below_the_first_segment_is_no_damage)
{
    struct bench bench;
    struct bench_op wait = bench_op_make();
    bench_begin(&bench, 2);
    bench_start_with_log(&bench);
    append(&bench, 1);
    append(&bench, 5);
    CHECK(bench_flush(&bench));
    plog_write_epochs(bench.log);
    sim_run_for(bench.sim, SIM_SECOND);
    plog_truncate_to(bench.log, 200, &wait.op);
    ck_assert(bench_wait(&bench, &wait) && wait.err == ERR_OK);
    model_truncate(&bench.model, 200);
    append(&bench, 2);
    CHECK(plog_roll(bench.log) == ERR_OK);
    append(&bench, 2);
    CHECK(bench_flush(&bench));
    CHECK(plog_advance_start(bench.log, 400));
    CHECK(plog_delete_old_segments(bench.log, -1, -1, env_wall_ms(bench.host.env), 600) > 0);
    sim_run_for(bench.sim, SIM_SECOND);
    for (int again = 0; again < 2; again++) {
        restart(&bench, (enum restart)_i);
        ck_assert_int_eq(plog_end(bench.log), 600);
        ck_assert_int_eq(plog_epoch_at(bench.log, 400), 2);
    }
    bench_end(&bench);
}
END_TEST

/* The name of its only file says where the log ends. The checkpoint may be older. */
START_TEST(an_emptied_log_that_forgets_its_epoch_keeps_its_end_in_a_power_cut)
{
    bool is_over = false;
    for (uint64_t operation = 1; !is_over; operation++) {
        struct bench bench;
        struct bench_op wait = bench_op_make();
        struct plog_recovery report;
        bench_begin(&bench, operation);
        bench_start_with_log(&bench);
        append(&bench, 3);
        empty(&bench);
        sim_run_for(bench.sim, SIM_SECOND);
        sim_disk_set_outcome(bench.host.node, (enum sim_disk_outcome)_i);
        sim_disk_crash_at(bench.host.node, sim_disk_operations(bench.host.node) + operation);
        plog_truncate_fully(bench.log, 200, &wait.op);
        is_over = bench_wait(&bench, &wait);
        sim_disk_crash_at(bench.host.node, 0);
        if (sim_node_is_running(bench.host.node)) sim_node_crash(bench.host.node, SIM_CRASH_POWER);
        bench_start(&bench);
        CHECK(bench_open(&bench, &(struct plog_claims){0}, &report) == ERR_OK);
        ck_assert_int_eq(plog_end(bench.log), 200);
        if (is_over) ck_assert_int_eq(plog_last_epoch(bench.log), -1);
        bench_end(&bench);
    }
}
END_TEST

/* Checkpoints are written while the old segments still lie there. 0: the truncation is under way. 1: it has failed. */
START_TEST(l_torn_a_log_that_could_not_start_over_is_not_called_damaged)
{
    struct bench bench;
    struct bench_op wait = bench_op_make();
    struct plog_recovery report;
    bench_begin(&bench, 1);
    bench_start_with_log(&bench);
    append(&bench, 3);
    CHECK(bench_flush(&bench));
    if (_i == 1) {
        sim_disk_fail_writes(bench.host.node, 1);
        (void)bench_append(&bench, &(struct batch_wish){.epoch = 3, .records = 1, .value_bytes = 50});
        ck_assert(plog_is_failed(bench.log));
    }
    plog_truncate_fully(bench.log, 1000, &wait.op);
    if (_i == 1) ck_assert(bench_wait(&bench, &wait) && wait.err == ERR_IO);
    struct plog_claims claims = bench_claims(&bench);
    sim_node_crash(bench.host.node, SIM_CRASH_PROCESS);
    bench_start(&bench);
    CHECK_THAT(bench_open(&bench, &claims, &report) == ERR_OK, "%s", report.reason);
    ck_assert(plog_start(bench.log) == 0 && plog_end(bench.log) == 200);

    wait = bench_op_make();
    plog_truncate_fully(bench.log, 1000, &wait.op);
    ck_assert(bench_wait(&bench, &wait) && wait.err == ERR_OK);
    claims = bench_claims(&bench);
    ck_assert(claims.log_start == 1000 && claims.high_watermark == 1000);
    bench_end(&bench);
}
END_TEST

/* No checkpoint is written between the two truncations. One that is written during the second has the first start, and no end. */
START_TEST(l_torn_a_log_that_starts_over_twice_is_not_called_damaged)
{
    bool is_over = false;
    for (uint64_t operation = 1; !is_over; operation++) {
        struct bench bench;
        struct bench_op wait = bench_op_make();
        struct plog_recovery report;
        bench_begin(&bench, operation);
        bench_start_with_log(&bench);
        plog_truncate_fully(bench.log, 4, &wait.op);
        ck_assert(bench_wait(&bench, &wait) && wait.err == ERR_OK);
        wait = bench_op_make();
        plog_truncate_fully(bench.log, 7, &wait.op);
        struct plog_claims claims = bench_claims(&bench);
        claims.aside_seed = 1;
        sim_disk_crash_at(bench.host.node, sim_disk_operations(bench.host.node) + operation);
        is_over = bench_wait(&bench, &wait);
        sim_disk_crash_at(bench.host.node, 0);
        if (sim_node_is_running(bench.host.node)) sim_node_crash(bench.host.node, SIM_CRASH_POWER);
        bench_start(&bench);
        CHECK_THAT(bench_open(&bench, &claims, &report) == ERR_OK, "%s", report.reason);
        bench_end(&bench);
    }
}
END_TEST

/* The first batch begins below the log start, so the segment's file changes its name. Bit 0: the write fails. Bit 1: the disk is full.
 * Bit 2: the checkpoints of the log's end are as new as that of its start. */
START_TEST(l_torn_a_log_whose_first_batch_begins_below_its_start_is_not_called_damaged)
{
    struct buf *batch = batch_make(&(struct batch_wish){.base_offset = 16, .records = 10, .value_bytes = 500});
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct bench bench;
        struct bench_op wait = bench_op_make();
        struct plog_follower_append out;
        struct plog_recovery report;
        bench_begin(&bench, seed);
        bench_start_with_log(&bench);
        plog_truncate_fully(bench.log, 19, &wait.op);
        ck_assert(bench_wait(&bench, &wait) && wait.err == ERR_OK);
        struct plog_claims claims = _i & 4 ? bench_claims(&bench) : (struct plog_claims){.log_start = 19};
        claims.aside_seed = 1;
        if (_i & 1) sim_disk_fail_writes(bench.host.node, 1);
        if (_i & 2) sim_disk_set_capacity(bench.host.node, sim_disk_used(bench.host.node));
        ck_assert((plog_append_follower(bench.log, batch, 0, batch->size, 0, &out) == ERR_OK) == !(_i & 3));
        sim_disk_set_capacity(bench.host.node, INT32_MAX);
        for (int crash = 0; crash < 2; crash++) {
            sim_node_crash(bench.host.node, seed % 4 ? SIM_CRASH_POWER : SIM_CRASH_PROCESS);
            bench_start(&bench);
            CHECK_THAT(bench_open(&bench, &claims, &report) == ERR_OK, "seed %d, crash %d: %s", (int)seed, crash, report.reason);
            ck_assert(plog_start(bench.log) == 19 && (plog_end(bench.log) == 19 || plog_end(bench.log) == 26));
        }
        bench_end(&bench);
    }
    buf_unref(batch);
}
END_TEST

/* A checkpoint has claimed the log's start, and the first flush comes before the epochs are written. */
START_TEST(a_quiet_log_does_not_keep_its_recovery_limit)
{
    struct bench bench;
    struct bench_op wait = bench_op_make();
    struct plog_follower_append out;
    struct buf *batch = batch_make(&(struct batch_wish){.base_offset = 16, .records = 10, .value_bytes = 5});
    bench_begin(&bench, 1);
    bench_start_with_log(&bench);
    plog_truncate_fully(bench.log, 19, &wait.op);
    ck_assert(bench_wait(&bench, &wait) && bench_claims(&bench).recovery_point == 19);
    ck_assert_int_eq(plog_append_follower(bench.log, batch, 0, batch->size, 0, &out), ERR_OK);
    ck_assert(bench_flush(&bench) && bench.log->has_limit);
    plog_write_epochs(bench.log);
    sim_run_for(bench.sim, SIM_SECOND);
    ck_assert(!bench.log->has_limit);
    buf_unref(batch);
    bench_end(&bench);
}
END_TEST

/* ---- three nodes --------------------------------------------------------------------------------------------------- */

/* Nodes 0 and 1 have two records. Then node 1 dies, and node 0 leads alone. */
static struct fixture *begin_with_follower_behind(void)
{
    struct fixture *f = fixture_create_nodes("", 3);
    fixture_create_topic_on(f, "events", (int32_t[]){0, 1}, 2);
    produce(f, "events", 2);
    sim_node_crash(f->nodes[1].host.node, SIM_CRASH_PROCESS);
    ck_assert(sim_wait(f->sim, has_lost_one, f, 30 * SIM_SECOND));
    return f;
}

/* Node 0 dies. Node 1 comes back without the newest records, and is elected. */
static void fail_over_uncleanly(struct fixture *f, enum sim_crash how)
{
    sim_node_crash(f->nodes[0].host.node, how);
    sim_node_start(f->nodes[1].host.node);
    ck_assert(sim_wait(f->sim, has_no_leader, f, 30 * SIM_SECOND));
    sim_run_for(f->sim, 5 * SIM_SECOND);
    fixture_connect_to(f, 1);
    elect_uncleanly(f, "events");
    sim_run_for(f->sim, SIM_SECOND);
}

/* Node 0 gets back into the ISR, with this range of offsets. */
static void check_rejoined(struct fixture *f, int64_t start, int64_t end)
{
    struct replica_info info;
    ck_assert(sim_wait(f->sim, has_both, f, 30 * SIM_SECOND));
    ck_assert(broker_node_replica_info(f->nodes[0].broker, fixture_topic(f, 2, "events")->id, 0, &info));
    ck_assert_int_eq(info.log_start, start);
    ck_assert_int_eq(info.log_end, end);
}

static const struct {
    int64_t start;    /* of the old leader's log, which ends at 5 */
    int64_t lives_us; /* from the deletion to the crash */
    enum sim_crash crash;
    int early, late; /* records that the new leader takes before and after the old one is back */
} HISTORIES[] = {
    {5, SIM_SECOND, SIM_CRASH_PROCESS, 5, 0}, {5, SIM_SECOND, SIM_CRASH_POWER, 5, 0},
    {4, 0, SIM_CRASH_PROCESS, 1, 3},                                           /* the new leader ends below the old one's start */
    {5, 0, SIM_CRASH_PROCESS, 1, 3},          {4, 0, SIM_CRASH_PROCESS, 6, 3}, /* the new leader has passed that start */
    {5, 0, SIM_CRASH_PROCESS, 6, 3},
};

/* The old leader has deleted offsets that the new leader uses again. These new records must not be missing from its log. */
START_TEST(a_log_that_starts_above_another_history_begins_anew)
{
    struct fixture *f = begin_with_follower_behind();
    produce(f, "events", 3);
    fixture_delete_records(f, "events", HISTORIES[_i].start);
    sim_run_for(f->sim, HISTORIES[_i].lives_us);
    fail_over_uncleanly(f, HISTORIES[_i].crash);
    produce(f, "events", HISTORIES[_i].early);
    sim_node_start(f->nodes[0].host.node);
    if (HISTORIES[_i].late) sim_run_for(f->sim, 10 * SIM_SECOND);
    produce(f, "events", HISTORIES[_i].late);
    check_rejoined(f, 0, 2 + HISTORIES[_i].early + HISTORIES[_i].late);
    fixture_end(f);
}
END_TEST

static bool third_sees_leader_0(void *context) { return seen_by_the_third(context)->leader == 0; }

/* A full disk leaves such a checkpoint. A replica in the ELR that began anew could be elected with an end of 0. */
START_TEST(q_lost_an_empty_candidate_with_an_old_epoch_checkpoint_keeps_its_end)
{
    struct fixture *f = fixture_create_nodes("", 3);
    fixture_create_topic_on(f, "events", (int32_t[]){1, 0}, 2);
    ck_assert_int_eq(fixture_alter_config(f, 1, 2, "events", "min.insync.replicas", 0, "2"), 0);
    fixture_connect_to(f, 1);
    produce(f, "events", 2);
    sim_node_crash(f->nodes[1].host.node, SIM_CRASH_PROCESS);
    ck_assert(sim_wait(f->sim, third_sees_leader_0, f, 30 * SIM_SECOND));
    sim_node_start(f->nodes[1].host.node);
    ck_assert(sim_wait(f->sim, has_both, f, 30 * SIM_SECOND));
    fixture_connect_to(f, 0);
    produce(f, "events", 3);
    sim_node_pause(f->nodes[1].host.node); /* it keeps the records */
    sim_run_for(f->sim, SIM_SECOND);       /* its last fetch is answered */
    struct delete_records_request_partitions all = {.offset = 5};
    struct delete_records_request_topics topic = {.name = SLICE_LITERAL("events"), .partitions = &all, .partitions_count = 1};
    (void)fixture_ask(f, API_DELETE_RECORDS, 2, &(struct delete_records_request){.topics = &topic, .topics_count = 1, .timeout_ms = 1});
    sim_run_for(f->sim, SIM_SECOND);
    CHECK(file_replace_wait(f->nodes[0].host.env, "/data/events-0", LEADER_EPOCH_FILE, SLICE_LITERAL("0\n1\n0 0\n")) == ERR_OK);
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    sim_node_resume(f->nodes[1].host.node);
    sim_run_for(f->sim, 15 * SIM_SECOND);
    ck_assert_int_eq(seen_by_the_third(f)->leader, 1);
    sim_node_start(f->nodes[0].host.node);
    sim_run_for(f->sim, 5 * SIM_SECOND);
    ck_assert_uint_eq(sim_mark_count(f->sim, "a follower began anew"), 0);
    check_rejoined(f, 5, 5);
    fixture_end(f);
}
END_TEST

/* So that the leader can get records that nobody else has, from the first one on. */
static void allow_leader_acks(struct fixture *f)
{
    const struct image_topic *topic = fixture_topic(f, 0, "events");
    struct records records;
    struct partition_state state;
    partition_state_of(broker_node_image(f->nodes[0].broker), topic, 0, &state);
    state.leader_acks = LEADER_ACKS_ON;
    state.partition_epoch++;
    records_init(&records);
    records_add_partition_change(&records, topic->id, 0, &state);
    fixture_commit_records(f, &records);
    sim_run_for(f->sim, SIM_SECOND);
}

/* The other history has records at our offset, but of an epoch before ours: no part of it is ours. The same where some of our records are
 * left, all of which must go. */
START_TEST(a_log_begins_anew_behind_a_longer_history_of_an_older_epoch)
{
    struct fixture *f = fixture_create_nodes("broker.demotion.enable=false", 3);
    fixture_create_topic_on(f, "events", (int32_t[]){1, 0}, 2);
    allow_leader_acks(f);
    sim_node_pause(f->nodes[0].host.node);
    fixture_fill(f, "events", 1, 7, fixture_batch("value")); /* nobody else has them */
    sim_node_crash(f->nodes[1].host.node, SIM_CRASH_PROCESS);
    sim_node_resume(f->nodes[0].host.node);
    ck_assert(sim_wait(f->sim, third_sees_leader_0, f, 30 * SIM_SECOND));
    fixture_connect_to(f, 0);
    produce(f, "events", 5);
    fixture_delete_records(f, "events", _i ? 3 : 5);
    sim_run_for(f->sim, _i == 2 ? 10 * SIM_SECOND : SIM_SECOND); /* then a checkpoint knows the high watermark */
    fail_over_uncleanly(f, SIM_CRASH_PROCESS);
    produce(f, "events", 1);
    sim_node_start(f->nodes[0].host.node);
    check_rejoined(f, 0, 8);
    fixture_end(f);
}
END_TEST

/* The leader's log starts at 5, within its batch from 2 to 8; ours, of another history, goes to 7 or to 5. */
START_TEST(a_log_of_another_history_follows_one_that_starts_within_a_batch)
{
    struct fixture *f = begin_with_follower_behind();
    produce(f, "events", _i ? 3 : 5); /* at its own start, the leader cannot see that the two differ */
    fail_over_uncleanly(f, SIM_CRASH_PROCESS);
    fixture_fill(f, "events", -1, 1, batch_of_value(7, 0, "value"));
    fixture_delete_records(f, "events", 5);
    sim_node_start(f->nodes[0].host.node);
    check_rejoined(f, 5, 9);
    fixture_end(f);
}
END_TEST

/* Recovery cuts behind the first or second batch, whose epoch is too high. The leader has such an epoch, so it sees no divergence. */
START_TEST(a_follower_cuts_a_last_epoch_that_a_flipped_bit_has_raised)
{
    struct fixture *f = fixture_create_nodes("", 3);
    fixture_create_topic_on(f, "events", (int32_t[]){0, 1}, 2);
    produce(f, "events", 3);
    sim_run_for(f->sim, 40 * SIM_SECOND); /* until the journal has released them: it would write them again */
    sim_node_crash(f->nodes[1].host.node, SIM_CRASH_POWER);
    ck_assert(sim_wait(f->sim, has_lost_one, f, 30 * SIM_SECOND));
    produce(f, "events", 3);
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    sim_node_start(f->nodes[0].host.node);
    sim_run_for(f->sim, 15 * SIM_SECOND);
    fixture_connect_to(f, 0);
    produce(f, "events", 1);
    struct buf *batch = fixture_batch("value");
    int64_t epoch_at = _i * (int64_t)batch->size + 15;
    buf_unref(batch);
    for (unsigned bit = 0; bit < 8; bit++)
        if (seen_by_the_third(f)->leader_epoch >> bit & 1)
            ck_assert(sim_disk_flip_bit(f->nodes[1].host.node, "/data/events-0/00000000000000000000.log", epoch_at, bit));
    sim_node_start(f->nodes[1].host.node);
    check_rejoined(f, 0, 7);
    ck_assert_uint_eq(sim_mark_count(f->sim, "a follower cut an epoch that was too high"), 1);
    fixture_end(f);
}
END_TEST

/* Both logs have a batch that ends at 5. Ours must not stay: what it says of producers and their transactions is of another history. */
START_TEST(a_log_of_another_history_that_ends_at_the_leaders_start_is_not_kept)
{
    struct fixture *f = begin_with_follower_behind();
    produce(f, "events", 3);
    fail_over_uncleanly(f, SIM_CRASH_PROCESS);
    produce(f, "events", 4);
    fixture_delete_records(f, "events", 5);
    sim_node_start(f->nodes[0].host.node);
    check_rejoined(f, 5, 6);
    struct replica_info info;
    struct buf *batch = fixture_batch("value");
    ck_assert(broker_node_replica_info(f->nodes[0].broker, fixture_topic(f, 0, "events")->id, 0, &info));
    ck_assert_int_eq(info.size_bytes, (int64_t)batch->size);
    buf_unref(batch);
    fixture_end(f);
}
END_TEST

/* The deleted segment has offsets 0 to 9, and the log begins at 20. The checkpoint's start is `_i`. */
START_TEST(q_missing_a_deleted_segment_around_the_checkpoints_start_has_expired)
{
    struct bench bench;
    struct plog_recovery report;
    bench_begin(&bench, 1);
    bench_start_with_log(&bench);
    char *first = segment_path(bench.log->directory, 0, ".log"), *next = segment_path(bench.log->directory, 20, ".log");
    char *deleted = segment_path(bench.log->directory, 0, ".log.deleted");
    ck_assert_int_eq(bench_append(&bench, &(struct batch_wish){.records = 10, .value_bytes = 5}), PLOG_APPENDED);
    plog_destroy(bench.log);
    bench.log = NULL;
    ck_assert_int_eq(env_rename(bench.shared.env, first, deleted), ERR_OK);
    sim_disk_write(bench.host.node, next, "", 0);
    ck_assert_int_eq(bench_open(&bench, &(struct plog_claims){.log_start = _i}, &report), ERR_OK);
    ck_assert_int_eq(plog_recorded_start(bench.log), _i < 10 ? 20 : _i);
    mem_free(first);
    mem_free(next);
    mem_free(deleted);
    bench_end(&bench);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(q_missing_a_deleted_segment_around_the_checkpoints_start_has_expired, 9, 11),
        TEST_LOOP(an_emptied_log_keeps_its_last_epoch, 0, 8),
        TEST_LOOP(a_log_that_begins_elsewhere_has_no_epoch, 0, 4),
        TEST_LOOP(l_torn_an_outdated_epoch_below_the_first_segment_is_no_damage, STOPS, LOSES_POWER + 1),
        TEST_LOOP(an_emptied_log_that_forgets_its_epoch_keeps_its_end_in_a_power_cut, 0, SIM_DISK_OUTCOME_COUNT),
        TEST_LOOP(l_torn_a_log_that_could_not_start_over_is_not_called_damaged, 0, 2),
        TEST(l_torn_a_log_that_starts_over_twice_is_not_called_damaged),
        TEST_LOOP(l_torn_a_log_whose_first_batch_begins_below_its_start_is_not_called_damaged, 0, 8),
        TEST(a_quiet_log_does_not_keep_its_recovery_limit),
        TEST_LOOP(a_log_that_starts_above_another_history_begins_anew, 0, COUNT_OF(HISTORIES)),
        TEST_LOOP(a_log_begins_anew_behind_a_longer_history_of_an_older_epoch, 0, 3),
        TEST_LOOP(a_follower_cuts_a_last_epoch_that_a_flipped_bit_has_raised, 0, 2),
        TEST_LOOP(i_dup_a_log_knows_the_producers_of_deleted_segments_after_a_power_cut, 0, 2),
        TEST(q_lost_an_empty_candidate_with_an_old_epoch_checkpoint_keeps_its_end),
        TEST_LOOP(a_log_of_another_history_follows_one_that_starts_within_a_batch, 0, 2),
        TEST(a_log_of_another_history_that_ends_at_the_leaders_start_is_not_kept),
    };
    return check_main("log_emptied", tests, COUNT_OF(tests), NULL, NULL);
}
