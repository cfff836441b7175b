/* Guards, markers and read_committed at one replica manager. The test plays the coordinator and the follower. */
#include "broker/replication/replica_txn.h"
#include "tests/node/fixture/partitions.h"
#include "tests/support/suite.h"

#include <stdlib.h>

#define PRODUCER 7

static struct world w;
static int32_t led;
static int8_t txn_version;

static void begin_txn_world(int16_t replicas, int8_t version, struct world_options options)
{
    world_begin_with(&w, 1, replicas, options);
    world_create_topic(&w, "t", replicas, replicas, 1);
    led = world_led_here(&w, "t");
    txn_version = version;
}

static struct txn_guard guard_of_epoch(int16_t epoch)
{
    struct txn_guard guard;
    CHECK_EQ(replica_manager_guard(w.manager, world_topic_id(&w, "t"), led, PRODUCER, epoch, &guard), KAFKA_NONE);
    return guard;
}

static void on_guarded_produce(struct replica_produce *request, int64_t)
{
    CONTAINER_OF(request, struct producing, request)->is_done = true;
}

static enum kafka_error produce_verified(int16_t epoch, int32_t sequence, struct txn_guard guard, enum kafka_error refusal)
{
    struct batch_wish wish = {
        .records = 1, .producer_id = PRODUCER, .producer_epoch = epoch, .sequence = sequence, .is_transactional = true};
    wish.timestamp_ms = env_wall_ms(w.host.env);
    struct buf *batch = batch_make(&wish);
    struct producing p = {
        .part = {.topic_id = world_topic_id(&w, "t"), .partition = led, .records = buf_slice(batch), .guard = guard, .refusal = refusal}};
    p.request = (struct replica_produce){.buf = batch,
                                         .acks = 1,
                                         .api_version = 11,
                                         .has_transactional_id = true,
                                         .transaction_version = txn_version,
                                         .partitions = &p.part,
                                         .partition_count = 1,
                                         .done = on_guarded_produce};
    replica_manager_produce(w.manager, &p.request);
    buf_unref(batch);
    return world_produced(&w, &p);
}

static enum kafka_error produce_guarded(int16_t epoch, int32_t sequence)
{
    return produce_verified(epoch, sequence, guard_of_epoch(epoch), KAFKA_NONE);
}

static void on_played_marker(struct replica_marker *marker, int64_t) { *(bool *)marker->user = true; }

static enum kafka_error abort_with(int16_t epoch, int32_t coordinator_epoch)
{
    bool is_done = false;
    struct replica_marker marker = {.topic_id = world_topic_id(&w, "t"),
                                    .partition = led,
                                    .producer_id = PRODUCER,
                                    .producer_epoch = epoch,
                                    .coordinator_epoch = coordinator_epoch,
                                    .is_abort = true,
                                    .transaction_version = txn_version,
                                    .timeout_ms = 500,
                                    .done = on_played_marker,
                                    .user = &is_done};
    replica_manager_write_marker(w.manager, &marker);
    CHECK(sim_wait(w.sim, is_true, &is_done, SIM_SECOND));
    return marker.error;
}

static void idle_txn_world(int64_t us) { (void)sim_wait(w.sim, is_true, &(bool){false}, us); }

/* In the second round the log has forgotten the producer, too. */
START_TEST(t_order_a_marker_between_guard_and_append_refuses_the_batch)
{
    begin_txn_world(1, 1, (struct world_options){.producer_ms = 1000});
    struct txn_guard early = guard_of_epoch(0);
    CHECK(early.needs_verification);
    CHECK_EQ(abort_with(0, 1), KAFKA_NONE);
    idle_txn_world(_i * 3 * SIM_SECOND);
    CHECK_EQ(produce_verified(0, 0, early, KAFKA_NONE), KAFKA_INVALID_TXN_STATE);
    CHECK_EQ(produce_guarded(0, 0), KAFKA_NONE);
    struct txn_guard open = guard_of_epoch(0);
    CHECK(!open.needs_verification && guard_of_epoch(1).needs_verification);
    CHECK_EQ(abort_with(0, 1), KAFKA_NONE);
    CHECK_EQ(produce_verified(0, 1, open, KAFKA_NONE), KAFKA_INVALID_TXN_STATE);
    CHECK_EQ(produce_verified(0, 0, open, KAFKA_NONE), KAFKA_NONE); /* a duplicate */
    open.leader_epoch--;
    CHECK_EQ(produce_verified(0, 1, open, KAFKA_NONE), KAFKA_NOT_LEADER_OR_FOLLOWER);
    CHECK(world_info(&w, "t", led).log_end == 3 && world_info(&w, "t", led).last_stable_offset == 3);
    world_end(&w);
}
END_TEST

/* This broker has no lease. After a pause, its own coordinator repeats the marker that a newer leader has long had, and the producer is in
 * its next transaction. */
START_TEST(t_self_a_leader_that_may_be_replaced_gives_no_fatal_error)
{
    begin_txn_world(2, 1, (struct world_options){0});
    CHECK_EQ(produce_guarded(0, 0), KAFKA_NONE);
    CHECK_EQ(produce_guarded(0, 5), KAFKA_NOT_LEADER_OR_FOLLOWER);
    struct txn_guard open = guard_of_epoch(0);
    CHECK_EQ(abort_with(0, 1), KAFKA_REQUEST_TIMED_OUT);
    CHECK_EQ(produce_verified(0, 1, open, KAFKA_NONE), KAFKA_NOT_LEADER_OR_FOLLOWER);
    CHECK_EQ(world_info(&w, "t", led).log_end, 2);
    world_end(&w);
}
END_TEST

START_TEST(t_mark_a_marker_of_v2_ends_only_the_epoch_before_it)
{
    struct replica_open_txn txn;
    begin_txn_world(1, 2, (struct world_options){0});
    CHECK_EQ(produce_guarded(0, 5), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    CHECK_EQ(produce_guarded(0, 0), KAFKA_NONE);
    struct txn_guard old = guard_of_epoch(0), next = guard_of_epoch(1);
    CHECK_EQ(abort_with(1, 5), KAFKA_NONE);
    CHECK_EQ(abort_with(1, 5), KAFKA_NONE);
    CHECK_EQ(produce_verified(0, 1, old, KAFKA_NONE), KAFKA_INVALID_PRODUCER_EPOCH);
    CHECK_EQ(produce_verified(1, 0, next, KAFKA_NONE), KAFKA_NONE);
    CHECK_EQ(abort_with(1, 5), KAFKA_INVALID_PRODUCER_EPOCH);
    CHECK_EQ(abort_with(-1, 5), KAFKA_INVALID_PRODUCER_EPOCH);
    CHECK_EQ(abort_with(2, 4), KAFKA_TRANSACTION_COORDINATOR_FENCED);
    CHECK(replica_manager_open_txn(w.manager, world_topic_id(&w, "t"), led, PRODUCER, &txn));
    CHECK(txn.first_offset == 3 && txn.producer_epoch == 1 && txn.coordinator_epoch == 5);
    world_end(&w);
}
END_TEST

START_TEST(i_nostate_no_batch_overtakes_one_whose_verification_failed)
{
    begin_txn_world(1, 1, (struct world_options){0});
    CHECK_EQ(produce_verified(0, 0, guard_of_epoch(0), KAFKA_NOT_ENOUGH_REPLICAS), KAFKA_NOT_ENOUGH_REPLICAS);
    CHECK_EQ(produce_guarded(0, 1), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    CHECK_EQ(produce_guarded(0, 0), KAFKA_NONE);
    world_end(&w);
}
END_TEST

static void follow_txn_world(int64_t offset)
{
    struct fetching f;
    world_fetch_as_follower(&w, &f, "t", led, offset, world_info(&w, "t", led).leader_epoch);
    f.request.max_wait_ms = 0;
    world_send(&w, &f);
    (void)world_fetched(&w, &f);
    replica_manager_release_fetch(&f.request);
}

static void send_committed_fetch(struct fetching *f)
{
    world_fetch(&w, f, "t", led, 0);
    f->request.is_read_committed = true;
    f->request.min_bytes = 1;
    f->request.max_wait_ms = 60000;
    world_send(&w, f);
}

static enum kafka_error await_aborted_fetch(struct fetching *f)
{
    const struct fetch_result *result = world_fetched(&w, f);
    enum kafka_error error = result->error;
    CHECK(error ? result->bytes == 0
                : result->aborted.count > 0 && result->aborted.txns->producer_id == PRODUCER && result->aborted.txns->first_offset == 0);
    replica_manager_release_fetch(&f->request);
    return error;
}

START_TEST(t_lso_a_consumer_waits_until_the_marker_is_committed)
{
    struct fetching f;
    begin_txn_world(2, 2, (struct world_options){0});
    CHECK_EQ(produce_guarded(0, 0), KAFKA_NONE);
    send_committed_fetch(&f);
    follow_txn_world(1);
    CHECK_EQ(abort_with(1, 0), KAFKA_REQUEST_TIMED_OUT);
    CHECK(!f.is_done && world_info(&w, "t", led).high_watermark == 1);
    follow_txn_world(2);
    CHECK(sim_wait(w.sim, is_true, &f.is_done, SIM_MS));
    CHECK_EQ(await_aborted_fetch(&f), KAFKA_NONE);
    world_end(&w);
}
END_TEST

START_TEST(t_g1a_the_journal_a_move_and_a_rotten_index)
{
    struct fetching f;
    begin_txn_world(1, 2, (struct world_options){.segment_bytes = 1000, .compression = "gzip"});
    w.dirs[1] = "/other";
    for (int16_t epoch = 0; epoch < 20; epoch++) {
        CHECK(produce_guarded(epoch, 0) == KAFKA_NONE && abort_with((int16_t)(epoch + 1), 0) == KAFKA_NONE);
        if (epoch != 2) continue;
        sim_disk_set_outcome(w.host.node, SIM_DISK_DROP_ALL);
        world_restart(&w, SIM_CRASH_POWER);
    }
    CHECK_EQ(replica_manager_move(w.manager, SLICE_LITERAL("t"), 0, SLICE_LITERAL("/other")), KAFKA_NONE);
    idle_txn_world(20 * SIM_SECOND);
    world_restart(&w, SIM_CRASH_POWER);
    send_committed_fetch(&f);
    CHECK_EQ(await_aborted_fetch(&f), KAFKA_NONE);
    CHECK(sim_disk_flip_bit(w.host.node, "/other/t-0/00000000000000000000.txnindex", 9, 0));
    world_restart(&w, SIM_CRASH_POWER);
    send_committed_fetch(&f);
    CHECK_EQ(await_aborted_fetch(&f), KAFKA_KAFKA_STORAGE_ERROR);
    idle_txn_world(SIM_SECOND);
    send_committed_fetch(&f);
    CHECK_EQ(await_aborted_fetch(&f), KAFKA_NONE);
    world_end(&w);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(t_order_a_marker_between_guard_and_append_refuses_the_batch, 0, 2),
        TEST(t_self_a_leader_that_may_be_replaced_gives_no_fatal_error),
        TEST(t_mark_a_marker_of_v2_ends_only_the_epoch_before_it),
        TEST(i_nostate_no_batch_overtakes_one_whose_verification_failed),
        TEST(t_lso_a_consumer_waits_until_the_marker_is_committed),
        TEST(t_g1a_the_journal_a_move_and_a_rotten_index),
    };
    return check_main("partition_txn", tests, COUNT_OF(tests), NULL, NULL);
}
