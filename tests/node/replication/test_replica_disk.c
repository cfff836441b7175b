/* Disks that fail, fill up or stall under a replica manager: who is told, and what goes on. */
#include "broker/replication/replica_internal.h"
#include "tests/node/fixture/partitions.h"
#include "tests/support/suite.h"

/* ---- reads that fail ---- */

#define IDLE_PARTITIONS 100

/* An incremental session that has heard all there is of partitions 0 to `count` - 1. */
static int32_t begin_session(struct world *w, const char *topic, int32_t count)
{
    struct fetch_position *positions = mem_calloc((size_t)count, sizeof *positions);
    struct fetching f;
    for (int32_t i = 0; i < count; i++) {
        world_fetch(w, &f, topic, i, world_info(w, topic, i).log_end);
        positions[i] = f.position;
    }
    f.request.partitions = positions;
    f.request.partition_count = (size_t)count;
    f.request.session_epoch = FETCH_EPOCH_INITIAL;
    f.request.max_wait_ms = 0;
    world_send(w, &f);
    world_fetched(w, &f);
    int32_t id = f.request.answer_session_id;
    ck_assert_int_ne(id, FETCH_SESSION_NONE);
    replica_manager_release_fetch(&f.request);
    mem_free(positions);
    return id;
}

static void fetch_in_session(struct fetching *f, int32_t session_id, int32_t epoch, const struct fetch_position *positions, size_t count)
{
    f->request.session_id = session_id;
    f->request.session_epoch = epoch;
    f->request.partitions = positions;
    f->request.partition_count = count;
}

static bool is_log_failed(void *log) { return plog_is_failed(log); }

/* Retention's commit fails: the log is unusable, and nobody has noticed yet. */
static void fail_log_silently(struct world *w, const char *topic, int32_t partition)
{
    int64_t end = world_info(w, topic, partition).log_end;
    sim_disk_fail_commits(w->host.node, 1);
    ck_assert_int_eq(replica_manager_advance_start(w->manager, world_topic_id(w, topic), partition, end - 1), KAFKA_NONE);
    ck_assert(sim_wait(w->sim, is_log_failed, replica_use_log(replica_find(w->manager, world_topic_id(w, topic), partition)), SIM_SECOND));
    ck_assert(!w->has_failed);
}

static void fill_segments(struct world *w, const char *topic, int32_t partitions)
{
    struct producing p;
    for (int32_t i = 0; i < 20 * partitions; i++) {
        world_produce(w, &p, topic, i % partitions, -1, 3);
        ck_assert_int_eq(world_produced(w, &p), KAFKA_NONE);
    }
}

/* All partitions of the directory have news then, also those that the fetch was not about. */
START_TEST(a_fetch_that_finds_a_dead_directory_answers_what_it_was_asked_and_tells_the_rest_next)
{
    struct world w;
    world_begin_with(&w, 1, 1, (struct world_options){.segment_bytes = 1024});
    world_create_topic(&w, "t", IDLE_PARTITIONS, 1, 1);
    fill_segments(&w, "t", 2);
    int32_t session = begin_session(&w, "t", IDLE_PARTITIONS);
    fail_log_silently(&w, "t", 0);
    struct fetch_position positions[2];
    struct fetching f;
    for (int32_t i = 0; i < 2; i++) {
        world_fetch(&w, &f, "t", i, world_info(&w, "t", i).log_end - 1);
        positions[i] = f.position;
    }
    fetch_in_session(&f, session, 1, positions, 2);
    world_send(&w, &f);
    world_fetched(&w, &f);
    ck_assert_uint_eq(f.request.result_count, 2);
    ck_assert_int_eq(f.request.results[0].error, KAFKA_KAFKA_STORAGE_ERROR);
    ck_assert_int_eq(f.request.results[1].error, KAFKA_NONE);
    replica_manager_release_fetch(&f.request);
    ck_assert(w.has_failed);

    fetch_in_session(&f, session, 2, NULL, 0);
    world_send(&w, &f);
    world_fetched(&w, &f);
    ck_assert_uint_eq(f.request.result_count, IDLE_PARTITIONS);
    for (size_t i = 0; i < IDLE_PARTITIONS; i++) ck_assert_int_eq(f.request.results[i].error, KAFKA_KAFKA_STORAGE_ERROR);
    replica_manager_release_fetch(&f.request);
    world_end(&w);
}
END_TEST

START_TEST(a_log_that_fails_in_the_background_takes_its_directory_offline_though_nobody_reads_it)
{
    struct world w;
    world_begin_with(&w, 3, 1, (struct world_options){.segment_bytes = 1024});
    world_create_topic(&w, "t", 1, 1, 1);
    fill_segments(&w, "t", 1);
    fail_log_silently(&w, "t", 0);
    ck_assert(sim_wait(w.sim, is_true, &w.has_failed, 5 * SIM_SECOND));
    world_end(&w);
}
END_TEST

static void on_listed(struct replica_list_offset *, int64_t) {}

static void begin_with_cold_records(struct world *w)
{
    world_begin(w, 2, 1);
    world_create_topic(w, "t", 1, 1, 1);
    struct producing p;
    world_produce(w, &p, "t", 0, -1, 3);
    ck_assert_int_eq(world_produced(w, &p), KAFKA_NONE);
    sim_run_for(w->sim, 3 * SIM_SECOND); /* the checkpoint knows the high watermark */
    world_restart(w, SIM_CRASH_PROCESS);
    sim_disk_set_cold_rate(w->host.node, 1000000);
    sim_disk_fail_reads(w->host.node, 1);
}

START_TEST(a_record_that_the_disk_cannot_read_is_an_error_and_not_an_empty_answer)
{
    struct world w;
    struct fetching f;
    begin_with_cold_records(&w);
    world_fetch(&w, &f, "t", 0, 0);
    world_send(&w, &f);
    const struct fetch_result *result = world_fetched(&w, &f);
    ck_assert_int_eq(result->error, KAFKA_KAFKA_STORAGE_ERROR);
    ck_assert(w.has_failed);
    ck_assert_ptr_nonnull(strstr(w.failure, "a read"));
    replica_manager_release_fetch(&f.request);
    world_end(&w);
}
END_TEST

START_TEST(a_time_that_the_disk_cannot_look_up_takes_the_directory_offline)
{
    struct world w;
    begin_with_cold_records(&w);
    struct replica_list_offset request = {
        .topic_id = world_topic_id(&w, "t"), .current_leader_epoch = -1, .timestamp = 1, .done = on_listed, .user = &w};
    replica_manager_list_offset(w.manager, &request);
    ck_assert(sim_wait(w.sim, is_true, &w.has_failed, SIM_SECOND));
    ck_assert_ptr_nonnull(strstr(w.failure, "a read"));
    ck_assert_int_eq(request.error, KAFKA_KAFKA_STORAGE_ERROR);
    world_end(&w);
}
END_TEST

/* ---- full directories ---- */

#define VOLUME ((int64_t)8 << 20)

/* Of a volume of that size so much is free. */
static void leave_free(struct world *w, int64_t size, int64_t free_bytes)
{
    size_t used = (size_t)(size - free_bytes - sim_disk_used(w->host.node));
    uint8_t *bytes = mem_calloc(used, 1);
    sim_disk_write(w->host.node, "somebody-elses", bytes, used);
    sim_disk_set_capacity(w->host.node, size);
    mem_free(bytes);
}

static enum kafka_error produce_one(struct world *w, const char *topic)
{
    struct producing p;
    world_produce(w, &p, topic, 0, -1, 1);
    return world_produced(w, &p);
}

START_TEST(a_directory_is_full_before_its_file_system_is)
{
    struct world w;
    world_begin(&w, 5, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    ck_assert_int_eq(produce_one(&w, "t"), KAFKA_NONE);
    leave_free(&w, VOLUME, VOLUME / 20); /* a tenth is reserved */
    sim_run_for(w.sim, 2 * SIM_SECOND);
    ck_assert_int_eq(produce_one(&w, "t"), KAFKA_NOT_ENOUGH_REPLICAS);
    ck_assert_int_eq(world_info(&w, "t", 0).log_end, 1);
    struct fetching f;
    world_fetch(&w, &f, "t", 0, 0);
    world_send(&w, &f);
    ck_assert_int_gt(world_fetched(&w, &f)->bytes, 0);
    replica_manager_release_fetch(&f.request);
    sim_disk_set_capacity(w.host.node, 2 * VOLUME);
    sim_run_for(w.sim, SIM_SECOND);
    ck_assert_int_eq(produce_one(&w, "t"), KAFKA_NONE);
    ck_assert(!w.has_failed);
    world_end(&w);
}
END_TEST

/* The broker cannot register without meta.properties, and without a broker nobody can delete a topic. */
START_TEST(a_start_without_any_space_uses_what_was_kept_for_it)
{
    struct world w;
    world_begin(&w, 8, 1);
    sim_disk_keep_reservations(w.host.node);
    world_restart(&w, SIM_CRASH_PROCESS);
    world_create_topic(&w, "t", 1, 1, 1);
    ck_assert_int_eq(produce_one(&w, "t"), KAFKA_NONE);
    for (int i = 0; i < 2; i++) {
        bool is_written = false;
        sim_node_crash(w.host.node, SIM_CRASH_PROCESS);
        sim_disk_set_capacity(w.host.node, sim_disk_used(w.host.node));
        sim_node_start(w.host.node);
        int64_t epoch = image_broker_get(&w.meta.image, NODE)->epoch;
        replica_manager_write_epoch(w.manager, epoch, "the-cluster", on_epoch_written, &is_written);
        ck_assert(sim_wait(w.sim, is_true, &is_written, SIM_SECOND));
        replica_manager_start(w.manager, epoch);
        sim_disk_set_capacity(w.host.node, INT64_MAX); /* there is space again, and some is kept again */
        sim_run_for(w.sim, 2 * SIM_SECOND);
        ck_assert_int_eq(produce_one(&w, "t"), KAFKA_NONE);
    }
    ck_assert(!w.has_failed);
    world_end(&w);
}
END_TEST

/* What retention lets go makes room then, or somebody who frees space. */
START_TEST(a_start_without_any_space_waits_for_some)
{
    struct world w;
    world_begin_with(&w, 6, 1, (struct world_options){.segment_bytes = 1024, .retention_bytes = _i == 0 ? 1024 : 0});
    world_create_topic(&w, "t", 1, 1, 1);
    for (int i = 0; i < 4; i++) fill_segments(&w, "t", 1);
    sim_run_for(w.sim, 3 * SIM_SECOND); /* the checkpoint knows the high watermark */
    sim_node_crash(w.host.node, SIM_CRASH_PROCESS);
    sim_disk_set_capacity(w.host.node, _i == 0 ? sim_disk_used(w.host.node) : 1);
    sim_node_start(w.host.node);
    int64_t epoch = image_broker_get(&w.meta.image, NODE)->epoch;
    bool is_written = false;
    replica_manager_write_epoch(w.manager, epoch, "the-cluster", on_epoch_written, &is_written);
    if (_i == 1) {
        sim_run_for(w.sim, 30 * SIM_SECOND);
        ck_assert(!is_written);
        sim_disk_set_capacity(w.host.node, VOLUME);
    }
    ck_assert(sim_wait(w.sim, is_true, &is_written, 15 * SIM_SECOND));
    ck_assert(!w.has_failed);
    replica_manager_start(w.manager, epoch);
    ck_assert_int_eq(world_info(&w, "t", 0).log_end, 240);
    ck_assert_int_eq(world_info(&w, "t", 0).log_start > 0, _i == 0);
    world_end(&w);
}
END_TEST

START_TEST(a_broker_joins_with_the_directories_that_work)
{
    struct world w;
    world_begin(&w, 7, 1);
    w.dirs[1] = "second";
    world_restart(&w, SIM_CRASH_PROCESS);
    bool is_written = false;
    sim_disk_fail_commits(w.host.node, 1);
    replica_manager_write_epoch(w.manager, 2, "the-cluster", on_epoch_written, &is_written);
    ck_assert(sim_wait(w.sim, is_true, &is_written, 5 * SIM_SECOND));
    ck_assert_uint_eq(replica_manager_claims(w.manager).directory_count, 1);
    world_end(&w);
}
END_TEST

/* ---- records that are not durable yet ---- */

static void on_deleted(struct replica_delete_records *, int64_t) {}

/* An unclean election may make a leader of a follower whose high watermark is ahead of its disk. */
START_TEST(records_are_not_deleted_before_they_are_durable)
{
    struct world w;
    struct producing p;
    world_begin(&w, 9, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    struct replica *replica = (struct replica *)(uintptr_t)replica_find(w.manager, world_topic_id(&w, "t"), 0);
    sim_disk_stall_commits(w.host.node, sim_now_us(w.sim) + SIM_SECOND);
    world_produce(&w, &p, "t", 0, 0, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    replica->partition.high_watermark = 3;
    ck_assert_int_eq(replica_manager_advance_start(w.manager, replica->target.topic_id, 0, 3), KAFKA_NOT_LEADER_OR_FOLLOWER);
    struct replica_delete_records requests[2];
    for (int i = 0; i < 2; i++) {
        requests[i] = (struct replica_delete_records){
            .topic_id = replica->target.topic_id, .offset = i ? DELETE_RECORDS_TO_WATERMARK : 3, .timeout_ms = 1000, .done = on_deleted};
        replica_manager_delete_records(w.manager, &requests[i]);
    }
    sim_run_for(w.sim, SIM_SECOND / 2);
    ck_assert_int_eq(requests[0].error, KAFKA_NOT_LEADER_OR_FOLLOWER); /* asked again soon */
    ck_assert_int_eq(requests[1].error, KAFKA_NONE);
    ck_assert_int_eq(requests[1].low_watermark, 0);
    sim_run_for(w.sim, SIM_SECOND);
    replica_manager_delete_records(w.manager, &requests[0]);
    sim_run_for(w.sim, SIM_SECOND);
    ck_assert_int_eq(requests[0].error, KAFKA_NONE);
    ck_assert_int_eq(world_info(&w, "t", 0).log_start, 3);
    world_end(&w);
}
END_TEST

static bool has_durable_start(void *replica) { return ((const struct replica *)replica)->durable_start > 0; }

/* A follower reports this start to its leader, where a DeleteRecords waits for it. The fixture's regular checkpoints are a second apart. */
START_TEST(a_follower_that_starts_over_reports_its_start_as_soon_as_the_disk_has_it)
{
    struct world w;
    world_begin_with(&w, 31, 2, (struct world_options){.segment_bytes = 300});
    meta_fence(&w.meta, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    fill_segments(&w, "t", 1);
    meta_fence(&w.meta, NODE);
    replica_manager_apply(w.manager, &w.meta.delta);
    struct replica *replica = (struct replica *)(uintptr_t)replica_find(w.manager, world_topic_id(&w, "t"), 0);
    sim_run_for(w.sim, _i * SIM_SECOND / 3);

    ck_assert(replica_may_drop(replica, 100));
    replica_restart_log(replica, 100);
    disk_log_want_durable_start(replica->disk);
    ck_assert(sim_wait(w.sim, has_durable_start, replica, SIM_SECOND / 2));
    ck_assert(!disk_log_is_truncating(replica->disk));
    ck_assert_int_eq(replica->durable_start, 100);
    world_end(&w);
}
END_TEST

/* Retention looks every five minutes. */
START_TEST(producers_expire_by_a_clock_of_their_own)
{
    struct world w;
    struct producing p;
    world_begin_with(&w, 10, 1, (struct world_options){.producer_ms = 1000});
    world_create_topic(&w, "t", 1, 1, 1);
    world_produce_batch(&w, &p, "t", 0, -1, batch_of_producer(1, 7, 0));
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    const struct plog *log = replica_find(w.manager, world_topic_id(&w, "t"), 0)->log;
    ck_assert(plog_knows_producer(log, 7));
    sim_run_for(w.sim, 3 * SIM_SECOND);
    ck_assert(!plog_knows_producer(log, 7));
    world_end(&w);
}
END_TEST

/* ---- pauses ---- */

/* SIGSTOP, a virtual machine that stands still: all deadlines are over when it goes on, and the disk has answered long ago. */
START_TEST(a_paused_process_does_not_blame_its_disk)
{
    struct world w;
    world_begin(&w, 100 + (uint64_t)_i, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    struct producing p;
    sim_disk_stall_commits(w.host.node, sim_now_us(w.sim) + SIM_SECOND);
    world_produce(&w, &p, "t", 0, -1, 1);
    sim_run_for(w.sim, SIM_SECOND / 2);
    sim_node_pause(w.host.node);
    sim_run_for(w.sim, 15 * SIM_SECOND);
    sim_node_resume(w.host.node);
    sim_run_for(w.sim, SIM_SECOND);
    ck_assert(!w.has_failed);
    ck_assert_int_eq(world_info(&w, "t", 0).durable_end, 1);
    world_end(&w);
}
END_TEST

START_TEST(a_paused_leader_does_not_blame_its_followers)
{
    struct world w;
    struct producing p;
    struct fetching f;
    world_begin(&w, 200 + (uint64_t)_i, 2);
    world_create_topic(&w, "t", 2, 2, 1);
    int32_t partition = world_led_here(&w, "t");
    world_produce(&w, &p, "t", partition, 1, 1);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    sim_run_for(w.sim, SIM_SECOND);
    sim_node_pause(w.host.node);
    sim_run_for(w.sim, 100 * SIM_SECOND);
    world_fetch_as_follower(&w, &f, "t", partition, 1, meta_partition(&w.meta, "t", partition)->leader_epoch);
    world_send(&w, &f);
    sim_node_resume(w.host.node);
    sim_run_for(w.sim, SIM_SECOND);
    world_fetched(&w, &f);
    replica_manager_release_fetch(&f.request);
    ck_assert_int_eq(replica_find(w.manager, world_topic_id(&w, "t"), partition)->partition.proposal_state, PROPOSAL_NONE);
    ck_assert_int_eq(world_info(&w, "t", partition).high_watermark, 1);
    /* One that is silent from here on goes. */
    world_produce(&w, &p, "t", partition, 1, 1);
    sim_run_for(w.sim, 60 * SIM_SECOND);
    ck_assert_int_eq(replica_find(w.manager, world_topic_id(&w, "t"), partition)->partition.proposal_state, PROPOSAL_SENT);
    world_end(&w);
}
END_TEST

START_TEST(a_replica_gets_a_log_of_its_own_with_its_first_record)
{
    struct world w;
    struct producing p;
    struct fetching f;
    world_begin(&w, 1, 1);
    world_create_topic(&w, "t", 2, 1, 1);
    world_fetch(&w, &f, "t", 1, 0);
    world_send(&w, &f);
    world_fetched(&w, &f);
    replica_manager_release_fetch(&f.request);
    world_produce(&w, &p, "t", 0, -1, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    sim_run_for(w.sim, 700 * SIM_SECOND); /* checkpoints, retention, the expiry of producers */
    ck_assert_ptr_nonnull(replica_used_log(replica_find(w.manager, world_topic_id(&w, "t"), 0)));
    ck_assert_ptr_null(replica_used_log(replica_find(w.manager, world_topic_id(&w, "t"), 1)));
    ck_assert_int_eq(world_info(&w, "t", 1).log_end, 0);
    world_delete_topic(&w, "t");
    world_end(&w);
}
END_TEST

static void count_listed(struct replica_list_offset *request, int64_t) { ++*(int *)request->user; }

/* A time waits for the disk, and the log start for the end of the turn. */
START_TEST(an_abandoned_offset_lookup_is_not_answered)
{
    struct world w;
    int answers = 0;
    begin_with_cold_records(&w);
    sim_disk_fail_reads(w.host.node, 0);
    struct replica_list_offset kept = {.topic_id = world_topic_id(&w, "t"),
                                       .current_leader_epoch = -1,
                                       .timestamp = _i ? 1 : LIST_OFFSETS_EARLIEST,
                                       .done = count_listed,
                                       .user = &answers};
    struct replica_list_offset abandoned = kept;
    replica_manager_list_offset(w.manager, &abandoned);
    replica_manager_list_offset(w.manager, &kept);
    CHECK_EQ(abandoned.cold != NULL, _i);
    replica_manager_abandon_list_offset(&abandoned);
    sim_disk_set_cold_rate(w.host.node, 0);
    sim_run_for(w.sim, SIM_SECOND);
    CHECK(answers == 1 && kept.error == KAFKA_NONE && kept.offset == 0);
    world_end(&w);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_fetch_that_finds_a_dead_directory_answers_what_it_was_asked_and_tells_the_rest_next),
        TEST(a_record_that_the_disk_cannot_read_is_an_error_and_not_an_empty_answer),
        TEST(a_time_that_the_disk_cannot_look_up_takes_the_directory_offline),
        TEST(a_log_that_fails_in_the_background_takes_its_directory_offline_though_nobody_reads_it),
        TEST(a_directory_is_full_before_its_file_system_is),
        TEST(a_start_without_any_space_uses_what_was_kept_for_it),
        TEST_LOOP(a_start_without_any_space_waits_for_some, 0, 2),
        TEST(a_broker_joins_with_the_directories_that_work),
        TEST_LOOP(a_paused_process_does_not_blame_its_disk, 0, 8),
        TEST_LOOP(a_paused_leader_does_not_blame_its_followers, 0, 8),
        TEST(records_are_not_deleted_before_they_are_durable),
        TEST_LOOP(a_follower_that_starts_over_reports_its_start_as_soon_as_the_disk_has_it, 0, 3),
        TEST(producers_expire_by_a_clock_of_their_own),
        TEST(a_replica_gets_a_log_of_its_own_with_its_first_record),
        TEST_LOOP(an_abandoned_offset_lookup_is_not_answered, 0, 2),
    };
    return check_main("replica_disk", tests, COUNT_OF(tests), NULL, NULL);
}
