/* broker/replication/replica_manager on a virtual host: the answers to requests, and what is durable when they are given. */
#include "broker/replication/replica_internal.h"
#include "tests/node/fixture/partitions.h"
#include "tests/support/suite.h"

/* ---- produce ---- */

/* Two brokers share the topic "t". Returns a partition that this broker leads. */
static int32_t begin_as_leader(struct world *w, uint64_t seed, int32_t min_isr)
{
    world_begin(w, seed, 2);
    world_create_topic(w, "t", 4, 2, min_isr);
    return world_led_here(w, "t");
}

START_TEST(acks_1_waits_for_no_flush_while_a_follower_is_in_sync)
{
    struct world w;
    struct producing one;
    world_begin(&w, 1, 2);
    world_create_topic(&w, "t", 4, 2, 1);
    int32_t partition = world_led_here(&w, "t");
    sim_disk_stall_commits(w.host.node, sim_now_us(w.sim) + SIM_SECOND / 2);
    world_produce(&w, &one, "t", partition, 1, 3);
    ck_assert_int_eq(world_produced(&w, &one), KAFKA_NONE);
    ck_assert_int_eq(world_info(&w, "t", partition).durable_end, 0);
    world_end(&w);
}
END_TEST

START_TEST(q_ack_a_lone_leader_appends_at_once_and_answers_acks_all_after_its_flush)
{
    struct world w;
    world_begin(&w, 1, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    sim_disk_stall_commits(w.host.node, sim_now_us(w.sim) + SIM_SECOND / 2);
    struct producing one, all;
    world_produce(&w, &one, "t", 0, 1, 3);
    world_produce(&w, &all, "t", 0, -1, 2);
    sim_run_for(w.sim, SIM_SECOND / 4);
    ck_assert(one.is_done && !all.is_done);
    ck_assert_int_eq(world_info(&w, "t", 0).high_watermark, 0);
    ck_assert_int_eq(world_info(&w, "t", 0).log_end, 5);
    ck_assert_int_eq(world_produced(&w, &one), KAFKA_NONE);
    ck_assert_int_eq(one.part.base_offset, 0);
    ck_assert_int_eq(world_produced(&w, &all), KAFKA_NONE);
    ck_assert_int_eq(all.part.base_offset, 3);
    ck_assert_int_eq(world_info(&w, "t", 0).high_watermark, 5);
    world_end(&w);
}
END_TEST

START_TEST(with_policy_os_the_page_cache_is_enough)
{
    struct world w;
    world_begin_with(&w, 2, 1, (struct world_options){.counts_unflushed = true});
    world_create_topic(&w, "t", 1, 1, 1);
    sim_disk_stall_commits(w.host.node, INT64_MAX / 2);
    struct producing p;
    world_produce(&w, &p, "t", 0, -1, 1);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    world_end(&w);
}
END_TEST

START_TEST(batches_of_a_turn_share_one_commit_round)
{
    struct world w;
    world_begin(&w, 3, 1);
    world_create_topic(&w, "t", 40, 1, 1);
    struct producing *p = mem_calloc(40, sizeof *p);
    for (int32_t i = 0; i < 40; i++) world_produce(&w, &p[i], "t", i, -1, 1);
    ck_assert_int_eq(world_produced(&w, &p[7]), KAFKA_NONE);
    for (int i = 0; i < 40; i++) ck_assert(p[i].is_done);
    mem_free(p);
    world_end(&w);
}
END_TEST

START_TEST(bad_requests_get_kafkas_errors_and_leave_no_trace)
{
    struct world w;
    world_begin(&w, 4, 2);
    world_create_topic(&w, "t", 4, 1, 1);
    int32_t here = world_led_here(&w, "t"), elsewhere = 0;
    while (meta_partition(&w.meta, "t", elsewhere)->leader == NODE) elsewhere++;
    struct producing p;
    world_produce(&w, &p, "t", elsewhere, 1, 1);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NOT_LEADER_OR_FOLLOWER);
    ck_assert_int_eq(p.part.leader_id, 1);
    world_produce(&w, &p, "t", 9, 1, 1);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    struct buf *batch = batch_of_producer(2, -1, -1);
    batch->data[70] ^= 1;
    world_produce_batch(&w, &p, "t", here, 1, batch);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_CORRUPT_MESSAGE);
    ck_assert_int_eq(p.part.base_offset, -1);
    ck_assert_int_eq(world_info(&w, "t", here).log_end, 0);
    world_end(&w);
}
END_TEST

/* The large one is compressed by another thread; the small one behind it would be out of order without it. */
START_TEST(i_seq_a_batch_waits_for_the_larger_one_before_it)
{
    struct world w;
    world_begin_with(&w, 31, 1, (struct world_options){.compression = "zstd"});
    world_create_topic(&w, "t", 1, 1, 1);
    struct producing large, small;
    world_produce_batch(&w, &large, "t", 0, -1, batch_of_producer(3000, 7, 0));
    world_produce_batch(&w, &small, "t", 0, -1, batch_of_producer(1, 7, 3000));
    ck_assert_int_eq(world_produced(&w, &small), KAFKA_NONE);
    ck_assert_int_eq(world_produced(&w, &large), KAFKA_NONE);
    ck_assert_int_eq(large.part.base_offset, 0);
    ck_assert_int_eq(small.part.base_offset, 3000);
    ck_assert_int_lt(world_info(&w, "t", 0).size_bytes, 4000); /* of 50,000 */
    world_produce_batch(&w, &large, "t", 0, -1, batch_of_producer(3000, 7, 0));
    ck_assert_int_eq(world_produced(&w, &large), KAFKA_NONE); /* a retry */
    ck_assert_int_eq(large.part.base_offset, 0);
    ck_assert_int_eq(world_info(&w, "t", 0).log_end, 3001);
    world_end(&w);
}
END_TEST

START_TEST(a_batch_that_is_being_compressed_may_lose_its_replica_or_its_process)
{
    struct world w;
    world_begin_with(&w, 32, 1, (struct world_options){.compression = "gzip"});
    world_create_topic(&w, "t", 1, 1, 1);
    struct producing large, small;
    world_produce_batch(&w, &large, "t", 0, -1, batch_of_producer(3000, -1, -1));
    world_produce_batch(&w, &small, "t", 0, -1, batch_of_producer(1, -1, -1));
    world_delete_topic(&w, "t");
    replica_manager_apply(w.manager, &w.meta.delta);
    ck_assert_int_eq(world_produced(&w, &large), KAFKA_NOT_LEADER_OR_FOLLOWER);
    ck_assert_int_eq(world_produced(&w, &small), KAFKA_NOT_LEADER_OR_FOLLOWER);
    sim_run_for(w.sim, SIM_SECOND);
    world_create_topic(&w, "u", 1, 1, 1);
    world_produce_batch(&w, &large, "u", 0, -1, batch_of_producer(3000, -1, -1));
    world_restart(&w, SIM_CRASH_PROCESS);
    sim_run_for(w.sim, SIM_SECOND);
    world_end(&w);
}
END_TEST

START_TEST(i_dup_a_retry_gets_the_original_offset_when_that_is_committed)
{
    struct world w;
    world_begin(&w, 5, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    struct producing p, other, again;
    world_produce_batch(&w, &p, "t", 0, -1, batch_of_producer(3, 7, 0));
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    sim_disk_stall_commits(w.host.node, sim_now_us(w.sim) + SIM_SECOND / 2);
    world_produce(&w, &other, "t", 0, -1, 2);
    world_produce_batch(&w, &again, "t", 0, -1, batch_of_producer(3, 7, 0));
    ck_assert_int_eq(world_produced(&w, &again), KAFKA_NONE);
    ck_assert_int_eq(again.part.base_offset, 0);
    ck_assert(!other.is_done);
    ck_assert_int_eq(world_produced(&w, &other), KAFKA_NONE);
    world_produce_batch(&w, &again, "t", 0, -1, batch_of_producer(1, 7, 9));
    ck_assert_int_eq(world_produced(&w, &again), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    world_end(&w);
}
END_TEST

START_TEST(a_follower_that_stays_away_costs_the_produce_its_timeout)
{
    struct world w;
    int32_t here = begin_as_leader(&w, 6, 1);
    struct producing p;
    int64_t before = sim_now_us(w.sim);
    world_produce(&w, &p, "t", here, -1, 1);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_REQUEST_TIMED_OUT);
    ck_assert_int_ge(sim_now_us(w.sim) - before, SIM_SECOND);
    ck_assert_int_eq(world_info(&w, "t", here).high_watermark, 0);
    world_end(&w);
}
END_TEST

START_TEST(q_ack_refuses_before_the_append_below_min_insync_replicas)
{
    struct world w;
    int32_t here = begin_as_leader(&w, 7, 2);
    struct producing waits, refused;
    world_produce(&w, &waits, "t", here, -1, 1);
    sim_run_for(w.sim, 50 * SIM_MS);
    meta_fence(&w.meta, 1);
    replica_manager_apply(w.manager, &w.meta.delta);
    ck_assert_int_eq(world_produced(&w, &waits), KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND);
    world_produce(&w, &refused, "t", here, -1, 1);
    ck_assert_int_eq(world_produced(&w, &refused), KAFKA_NOT_ENOUGH_REPLICAS);
    ck_assert_int_eq(world_info(&w, "t", here).log_end, 1);
    world_end(&w);
}
END_TEST

/* ---- fetch ---- */

START_TEST(q_repeat_a_consumer_sees_nothing_above_the_watermark)
{
    struct world w;
    world_begin(&w, 8, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    int64_t flushed_at = sim_now_us(w.sim) + SIM_SECOND / 2;
    sim_disk_stall_commits(w.host.node, flushed_at);
    struct producing p;
    world_produce(&w, &p, "t", 0, 1, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    struct fetching f;
    world_fetch(&w, &f, "t", 0, 0);
    f.request.max_wait_ms = 2000;
    world_send(&w, &f);
    const struct fetch_result *result = world_fetched(&w, &f);
    ck_assert_int_ge(sim_now_us(w.sim), flushed_at);
    ck_assert_int_lt(sim_now_us(w.sim), flushed_at + 20 * SIM_MS);
    ck_assert_int_gt(result->bytes, 0);
    ck_assert_int_eq(result->high_watermark, 3);
    replica_manager_release_fetch(&f.request);
    world_end(&w);
}
END_TEST

START_TEST(an_empty_long_poll_ends_in_time_and_one_for_more_bytes_with_what_there_is)
{
    struct world w;
    world_begin(&w, 9, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    struct fetching f;
    world_fetch(&w, &f, "t", 0, 0);
    int64_t before = sim_now_us(w.sim);
    world_send(&w, &f);
    const struct fetch_result *result = world_fetched(&w, &f);
    ck_assert_int_ge(sim_now_us(w.sim) - before, 100 * SIM_MS);
    ck_assert_int_eq(result->bytes, 0);
    ck_assert_int_eq(result->error, KAFKA_NONE);
    replica_manager_release_fetch(&f.request);
    struct producing p;
    world_produce(&w, &p, "t", 0, -1, 1);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    world_fetch(&w, &f, "t", 0, 0);
    f.request.min_bytes = 1 << 20;
    before = sim_now_us(w.sim);
    world_send(&w, &f);
    result = world_fetched(&w, &f);
    ck_assert_int_ge(sim_now_us(w.sim) - before, 100 * SIM_MS);
    ck_assert_int_gt(result->bytes, 0);
    replica_manager_release_fetch(&f.request);
    world_end(&w);
}
END_TEST

START_TEST(a_fetch_is_answered_as_soon_as_its_min_bytes_are_there)
{
    struct world w;
    struct producing p;
    struct fetching f;
    world_begin(&w, 9, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    world_produce(&w, &p, "t", 0, -1, 1);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    world_fetch(&w, &f, "t", 0, 0);
    f.request.min_bytes = 2 * (int32_t)world_info(&w, "t", 0).size_bytes;
    f.request.max_wait_ms = 60000;
    world_send(&w, &f);
    ck_assert(!sim_wait(w.sim, is_true, &f.is_done, SIM_SECOND));
    world_produce(&w, &p, "t", 0, -1, 1);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    ck_assert(sim_wait(w.sim, is_true, &f.is_done, SIM_SECOND));
    ck_assert_int_eq(world_fetched(&w, &f)->bytes, f.request.min_bytes);
    replica_manager_release_fetch(&f.request);
    world_end(&w);
}
END_TEST

START_TEST(offsets_outside_the_log_are_out_of_range_and_its_end_is_not)
{
    struct world w;
    world_begin(&w, 10, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    struct producing p;
    world_produce(&w, &p, "t", 0, -1, 5);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    struct fetching f;
    for (int64_t offset = 4; offset <= 6; offset++) {
        world_fetch(&w, &f, "t", 0, offset);
        f.request.max_wait_ms = 0;
        world_send(&w, &f);
        const struct fetch_result *result = world_fetched(&w, &f);
        ck_assert_int_eq(result->error, offset <= 5 ? KAFKA_NONE : KAFKA_OFFSET_OUT_OF_RANGE);
        ck_assert_int_eq(result->bytes > 0, offset < 5);
        replica_manager_release_fetch(&f.request);
    }
    world_end(&w);
}
END_TEST

START_TEST(a_negative_limit_of_bytes_is_none_at_all)
{
    struct world w;
    world_begin(&w, 10, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    struct producing p;
    world_produce(&w, &p, "t", 0, -1, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    struct fetching f;
    world_fetch(&w, &f, "t", 0, 0);
    f.position.bytes_max = -1;
    f.request.min_bytes = 10; /* so that it is measured */
    world_send(&w, &f);
    ck_assert_int_gt(world_fetched(&w, &f)->bytes, 0); /* KIP-74: the first batch */
    replica_manager_release_fetch(&f.request);
    world_end(&w);
}
END_TEST

START_TEST(a_session_answers_only_what_changed)
{
    struct world w;
    world_begin(&w, 11, 1);
    world_create_topic(&w, "t", 3, 1, 1);
    struct fetch_position positions[3];
    struct fetching f;
    for (int32_t i = 0; i < 3; i++) {
        world_fetch(&w, &f, "t", i, 0);
        positions[i] = f.position;
    }
    f.request.partitions = positions;
    f.request.partition_count = 3;
    f.request.session_epoch = FETCH_EPOCH_INITIAL;
    f.request.max_wait_ms = 0;
    world_send(&w, &f);
    world_fetched(&w, &f);
    ck_assert_uint_eq(f.request.result_count, 3);
    int32_t id = f.request.answer_session_id;
    ck_assert_int_ne(id, FETCH_SESSION_NONE);
    replica_manager_release_fetch(&f.request);
    f.request.partition_count = 0;
    f.request.session_id = id;
    f.request.session_epoch = 1;
    f.request.max_wait_ms = 500;
    world_send(&w, &f);
    sim_run_for(w.sim, 10 * SIM_MS);
    ck_assert(!f.is_done);
    struct producing p;
    world_produce(&w, &p, "t", 2, -1, 1);
    world_fetched(&w, &f);
    ck_assert_uint_eq(f.request.result_count, 1);
    ck_assert_int_eq(f.request.results[0].partition, 2);
    ck_assert_int_gt(f.request.results[0].bytes, 0);
    replica_manager_release_fetch(&f.request);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    world_end(&w);
}
END_TEST

/* ---- followers of this leader ---- */

START_TEST(q_hw_a_follower_reads_the_unreplicated_tail_and_its_next_fetch_commits_it)
{
    struct world w;
    int32_t here = begin_as_leader(&w, 12, 2);
    struct producing p;
    world_produce(&w, &p, "t", here, -1, 4);
    sim_run_for(w.sim, 50 * SIM_MS);
    ck_assert(!p.is_done);
    struct fetching f;
    world_fetch_as_follower(&w, &f, "t", here, 0, -1);
    world_send(&w, &f);
    const struct fetch_result *result = world_fetched(&w, &f);
    ck_assert_int_gt(result->bytes, 0);
    ck_assert_int_eq(result->high_watermark, 0);
    ck_assert_ptr_null(result->pieces[0].file); /* above the watermark: never a file range */
    replica_manager_release_fetch(&f.request);
    world_fetch_as_follower(&w, &f, "t", here, 4, meta_partition(&w.meta, "t", here)->leader_epoch);
    world_send(&w, &f);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    ck_assert_int_eq(world_info(&w, "t", here).high_watermark, 4);
    world_fetched(&w, &f);
    replica_manager_release_fetch(&f.request);
    world_end(&w);
}
END_TEST

START_TEST(q_match_a_diverging_follower_is_answered_and_not_counted)
{
    struct world w;
    int32_t here = begin_as_leader(&w, 13, 1);
    struct producing p;
    world_produce(&w, &p, "t", here, 1, 4);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    sim_run_for(w.sim, 50 * SIM_MS);
    struct fetching f;
    int32_t epoch = meta_partition(&w.meta, "t", here)->leader_epoch;
    world_fetch_as_follower(&w, &f, "t", here, 9, epoch);
    world_send(&w, &f);
    const struct fetch_result *result = world_fetched(&w, &f);
    ck_assert_int_eq(result->error, KAFKA_NONE);
    ck_assert(result->is_diverging);
    ck_assert_int_eq(result->diverging_epoch, epoch);
    ck_assert_int_eq(result->diverging_end_offset, 4);
    ck_assert_int_eq(world_info(&w, "t", here).high_watermark, 0);
    replica_manager_release_fetch(&f.request);
    world_end(&w);
}
END_TEST

START_TEST(q_fence_a_fetch_of_another_leader_epoch_has_no_effect)
{
    struct world w;
    int32_t here = begin_as_leader(&w, 14, 1);
    struct fetching f;
    static const enum kafka_error errors[] = {KAFKA_FENCED_LEADER_EPOCH, KAFKA_NONE, KAFKA_UNKNOWN_LEADER_EPOCH};
    meta_fence(&w.meta, 1); /* moves the epoch of what it led; not of ours */
    replica_manager_apply(w.manager, &w.meta.delta);
    int32_t epoch = meta_partition(&w.meta, "t", here)->leader_epoch;
    for (int32_t i = epoch > 0 ? 0 : 1; i < 3; i++) {
        world_fetch(&w, &f, "t", here, 0);
        f.request.max_wait_ms = 0;
        f.position.current_leader_epoch = epoch - 1 + i;
        world_send(&w, &f);
        ck_assert_int_eq(world_fetched(&w, &f)->error, errors[i]);
        replica_manager_release_fetch(&f.request);
    }
    world_end(&w);
}
END_TEST

START_TEST(an_overtaken_long_poll_of_a_session_is_answered_at_once)
{
    struct world w;
    int32_t here = begin_as_leader(&w, 15, 1);
    struct fetching first, poll, next;
    world_fetch_as_follower(&w, &first, "t", here, 0, -1);
    first.request.session_epoch = FETCH_EPOCH_INITIAL;
    first.request.max_wait_ms = 0;
    world_send(&w, &first);
    world_fetched(&w, &first);
    int32_t id = first.request.answer_session_id;
    replica_manager_release_fetch(&first.request);
    world_fetch_as_follower(&w, &poll, "t", here, 0, -1);
    poll.request.session_id = id;
    poll.request.session_epoch = 1;
    poll.request.partition_count = 0;
    poll.request.max_wait_ms = 5000;
    world_send(&w, &poll);
    sim_run_for(w.sim, 10 * SIM_MS);
    ck_assert(!poll.is_done);
    next = poll;
    next.request.user = &next;
    next.request.partitions = &next.position;
    next.request.session_epoch = 2;
    world_send(&w, &next);
    world_fetched(&w, &poll);
    ck_assert_uint_eq(poll.request.result_count, 0);
    replica_manager_abandon_fetch(&next.request);
    replica_manager_release_fetch(&poll.request);
    world_end(&w);
}
END_TEST

/* ---- offsets ---- */

static void on_listed(struct replica_list_offset *request, int64_t) { *(bool *)request->user = true; }

static struct replica_list_offset list_offset(struct world *w, const char *topic, int32_t partition, int64_t timestamp)
{
    bool is_done = false;
    struct replica_list_offset request = {.topic_id = world_topic_id(w, topic),
                                          .partition = partition,
                                          .current_leader_epoch = -1,
                                          .timestamp = timestamp,
                                          .done = on_listed,
                                          .user = &is_done};
    struct replica_list_offset *asked = mem_alloc(sizeof *asked);
    *asked = request;
    replica_manager_list_offset(w->manager, asked);
    ck_assert(sim_wait(w->sim, is_true, &is_done, 5 * SIM_SECOND));
    request = *asked;
    mem_free(asked);
    return request;
}

START_TEST(offsets_are_listed_with_the_epoch_they_have)
{
    struct world w;
    world_begin(&w, 16, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    struct producing p;
    world_produce(&w, &p, "t", 0, -1, 5);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    struct replica_list_offset latest = list_offset(&w, "t", 0, LIST_OFFSETS_LATEST);
    ck_assert_int_eq(latest.error, KAFKA_NONE);
    ck_assert_int_eq(latest.offset, 5);
    ck_assert_int_eq(list_offset(&w, "t", 0, LIST_OFFSETS_EARLIEST).offset, 0);
    ck_assert_int_eq(list_offset(&w, "t", 0, LIST_OFFSETS_LATEST_TIERED).offset, -1);
    struct replica_list_offset by_time = list_offset(&w, "t", 0, 1600000000000);
    ck_assert_int_eq(by_time.offset, 0);
    ck_assert_int_eq(by_time.found_timestamp, 1700000000000);
    ck_assert_int_eq(list_offset(&w, "t", 0, 1800000000000).offset, -1);
    world_end(&w);
}
END_TEST

START_TEST(q_hw_a_new_leader_does_not_tell_the_end_before_it_knows_it)
{
    struct world w;
    int32_t here = begin_as_leader(&w, 17, 1);
    struct producing p;
    world_produce(&w, &p, "t", here, 1, 5);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    sim_run_for(w.sim, 50 * SIM_MS);
    ck_assert_int_eq(list_offset(&w, "t", here, LIST_OFFSETS_LATEST).offset, 0);
    world_restart(&w, SIM_CRASH_PROCESS); /* as if elected anew with unreplicated records */
    ck_assert_int_eq(list_offset(&w, "t", here, LIST_OFFSETS_LATEST).error, KAFKA_OFFSET_NOT_AVAILABLE);
    ck_assert_int_eq(list_offset(&w, "t", here, LIST_OFFSETS_EARLIEST).error, KAFKA_NONE);
    /* What it finds below the watermark of which it knows is true in any case. */
    ck_assert_int_eq(list_offset(&w, "t", here, 1).error, KAFKA_OFFSET_NOT_AVAILABLE);
    struct replica *tampered = (struct replica *)(uintptr_t)replica_find(w.manager, world_topic_id(&w, "t"), here);
    tampered->partition.high_watermark = 3;
    ck_assert_int_eq(list_offset(&w, "t", here, 1).error, KAFKA_NONE);
    ck_assert_int_eq(list_offset(&w, "t", here, 1).offset, 0);
    ck_assert_int_eq(list_offset(&w, "t", here, 1800000000000).error, KAFKA_OFFSET_NOT_AVAILABLE);
    world_end(&w);
}
END_TEST

/* ---- disks, restarts, deletion ---- */

START_TEST(acknowledged_records_survive_a_power_cut)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct world w;
        world_begin(&w, seed, 1);
        world_create_topic(&w, "t", 2, 1, 1);
        struct producing p;
        int64_t acked = 0;
        for (int i = 0; i < 10; i++) {
            world_produce(&w, &p, "t", 1, -1, 3);
            ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
            acked = p.part.base_offset + 3;
        }
        world_produce(&w, &p, "t", 1, 1, 3);
        world_restart(&w, SIM_CRASH_POWER);
        ck_assert_int_ge(world_info(&w, "t", 1).log_end, acked);
        /* What recovery found is flushed before it counts. */
        for (int ms = 0; ms < 1000 && world_info(&w, "t", 1).durable_end < acked; ms++) sim_run_for(w.sim, SIM_MS);
        ck_assert_int_ge(world_info(&w, "t", 1).durable_end, acked);
        world_end(&w);
    }
}
END_TEST

struct stopping {
    bool is_done, is_clean;
};

static void on_stopped(void *user, bool is_clean)
{
    struct stopping *stopping = user;
    stopping->is_done = true;
    stopping->is_clean = is_clean;
}

START_TEST(a_clean_end_leaves_the_mark_and_nothing_to_recover)
{
    struct world w;
    world_begin(&w, 21, 1);
    bool is_written = false;
    replica_manager_write_epoch(w.manager, 1, "the-cluster", on_epoch_written, &is_written);
    ck_assert(sim_wait(w.sim, is_true, &is_written, 5 * SIM_SECOND));
    world_create_topic(&w, "t", 1, 1, 1);
    struct producing p;
    world_produce(&w, &p, "t", 0, -1, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    ck_assert(!replica_manager_claims(w.manager).was_clean);
    struct producing last;
    world_produce(&w, &last, "t", 0, 1, 2); /* its flush is under way when the end comes */
    ck_assert_int_eq(world_produced(&w, &last), KAFKA_NONE);
    struct stopping stopping = {0};
    replica_manager_stop(w.manager, on_stopped, &stopping);
    ck_assert(sim_wait(w.sim, is_true, &stopping.is_done, 5 * SIM_SECOND));
    ck_assert(stopping.is_clean);
    world_restart(&w, SIM_CRASH_POWER);
    ck_assert(replica_manager_claims(w.manager).was_clean);
    ck_assert_int_ge(world_info(&w, "t", 0).high_watermark, 3);
    ck_assert_int_eq(world_info(&w, "t", 0).durable_end, 5);
    world_restart(&w, SIM_CRASH_PROCESS);
    ck_assert(!replica_manager_claims(w.manager).was_clean);
    world_end(&w);
}
END_TEST

START_TEST(a_stop_is_clean_behind_a_long_queue_of_truncations)
{
    const int32_t count = 200;
    struct world w;
    struct stopping stopping = {0};
    bool is_written = false;
    world_begin(&w, 21, 1);
    replica_manager_write_epoch(w.manager, 1, "the-cluster", on_epoch_written, &is_written);
    ck_assert(sim_wait(w.sim, is_true, &is_written, 5 * SIM_SECOND));
    world_create_topic(&w, "t", count, 1, 1);
    sim_run_for(w.sim, SIM_SECOND);
    sim_disk_set_commit_latency(w.host.node, 200 * SIM_MS, SIM_MS);
    for (int32_t i = 0; i < count; i++) replica_restart_log(replica_find(w.manager, world_topic_id(&w, "t"), i), 7);
    replica_manager_stop(w.manager, on_stopped, &stopping);
    ck_assert(sim_wait(w.sim, is_true, &stopping.is_done, 600 * SIM_SECOND));
    ck_assert(stopping.is_clean);
    world_restart(&w, SIM_CRASH_POWER);
    for (int32_t i = 0; i < count; i++) ck_assert_int_eq(world_info(&w, "t", i).log_end, 7);
    world_end(&w);
}
END_TEST

/* The registration of a node that was told to end while it started may still come through. */
START_TEST(a_start_after_the_end_sets_nothing_aside)
{
    struct world w;
    world_begin(&w, 26, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    struct producing p;
    world_produce(&w, &p, "t", 0, -1, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    sim_node_crash(w.host.node, SIM_CRASH_PROCESS);
    sim_node_start(w.host.node);
    struct stopping stopping = {0};
    replica_manager_stop(w.manager, on_stopped, &stopping);
    replica_manager_start(w.manager, 2);
    ck_assert(sim_wait(w.sim, is_true, &stopping.is_done, 5 * SIM_SECOND));
    world_restart(&w, SIM_CRASH_PROCESS);
    ck_assert_uint_eq(sim_mark_count(w.sim, "a stray log was set aside"), 0);
    ck_assert_int_eq(world_info(&w, "t", 0).log_end, 3);
    world_end(&w);
}
END_TEST

START_TEST(the_broker_epoch_is_on_the_disk_when_it_says_so)
{
    struct world w;
    world_begin(&w, 22, 1);
    bool is_written = false;
    replica_manager_write_epoch(w.manager, 42, "the-cluster", on_epoch_written, &is_written);
    ck_assert(sim_wait(w.sim, is_true, &is_written, 5 * SIM_SECOND));
    world_restart(&w, SIM_CRASH_POWER);
    const struct disk_claims claims = replica_manager_claims(w.manager);
    ck_assert_uint_eq(claims.directory_count, 1);
    ck_assert_int_eq(claims.directories[0].written_epoch, 42);
    ck_assert_str_eq(claims.cluster_id, "the-cluster");
    world_end(&w);
}
END_TEST

static bool is_attached(void *context)
{
    struct world *w = context;
    struct replica_info unused;
    return replica_manager_info(w->manager, world_topic_id(w, "t"), 0, &unused);
}

/* Run 1: the topic is deleted and made again while the node is down. It finds the old log when it starts, and sets it aside (D-STRAY). */
START_TEST(d_resurrect_a_topic_of_the_same_name_begins_empty)
{
    struct world w;
    world_begin(&w, 23, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    struct producing p;
    world_produce(&w, &p, "t", 0, -1, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    struct uuid old = world_topic_id(&w, "t");
    world_delete_topic(&w, "t");
    if (_i == 0) replica_manager_apply(w.manager, &w.meta.delta); /* else the node is down meanwhile */
    world_create_topic(&w, "t", 1, 1, 1);
    if (_i == 1) world_restart(&w, SIM_CRASH_PROCESS);
    ck_assert(sim_wait(w.sim, is_attached, &w, 5 * SIM_SECOND));
    ck_assert_int_eq(world_info(&w, "t", 0).log_end, 0);
    struct replica_info unused;
    ck_assert(!replica_manager_info(w.manager, old, 0, &unused));
    world_produce(&w, &p, "t", 0, -1, 1);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    ck_assert_int_eq(p.part.base_offset, 0);
    ck_assert_uint_eq(sim_mark_count(w.sim, "a stray log was set aside"), (uint64_t)_i);
    world_end(&w);
}
END_TEST

/* The checkpoints know the old log by the same name, with offsets that the new one does not have. */
START_TEST(d_resurrect_a_new_log_inherits_no_claims)
{
    struct world w;
    world_begin(&w, 27, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    struct producing p;
    world_produce(&w, &p, "t", 0, -1, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    sim_run_for(w.sim, 3 * SIM_SECOND); /* the checkpoints know of three records */
    struct delete_topics_request_topics named = {.name = slice_str("t")};
    struct delete_topics_request request = {.topics = &named, .topics_count = 1};
    struct delete_topics_response response = {0};
    topic_delete(&w.meta.control, 6, &request, &response);
    meta_commit(&w.meta);
    if (_i == 0) replica_manager_apply(w.manager, &w.meta.delta); /* else the node is down meanwhile */
    world_create_topic(&w, "t", 1, 1, 1);
    if (_i == 1) world_restart(&w, SIM_CRASH_PROCESS);
    ck_assert(sim_wait(w.sim, is_attached, &w, 5 * SIM_SECOND));
    world_produce(&w, &p, "t", 0, 1, 1);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    world_restart(&w, SIM_CRASH_PROCESS);
    ck_assert_uint_eq(replica_manager_claims(w.manager).damaged_count, 0);
    ck_assert_int_eq(world_info(&w, "t", 0).log_end, 1);
    ck_assert_int_eq(world_info(&w, "t", 0).high_watermark, 0);
    world_end(&w);
}
END_TEST

static void write_epoch(struct world *w, int64_t epoch)
{
    bool is_written = false;
    replica_manager_write_epoch(w->manager, epoch, "the-cluster", on_epoch_written, &is_written);
    ck_assert(sim_wait(w->sim, is_true, &is_written, 5 * SIM_SECOND));
}

/* A disk is taken away, what it held is filled again on another one, and then it is back. */
START_TEST(d_resurrect_a_directory_that_comes_back_does_not_replace_what_was_filled_again)
{
    struct world w;
    struct producing p;
    world_begin(&w, 30, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    write_epoch(&w, 1);
    world_produce(&w, &p, "t", 0, -1, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    w.dirs[0] = "spare";
    world_restart(&w, SIM_CRASH_POWER);
    write_epoch(&w, _i == 0 ? 2 : 1);
    world_produce(&w, &p, "t", 0, -1, 5);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    w.dirs[0] = "data";
    w.dirs[1] = "spare";
    world_restart(&w, SIM_CRASH_POWER);
    const struct disk_claims claims = replica_manager_claims(w.manager);
    ck_assert_uint_eq(claims.damaged_count, (size_t)_i); /* one that it cannot tell from the other it does not vouch for */
    if (_i == 0) ck_assert_int_eq(world_info(&w, "t", 0).log_end, 5);
    if (_i == 1) ck_assert(uuid_equal(claims.damaged[0].topic_id, world_topic_id(&w, "t")));
    world_end(&w);
}
END_TEST

/* ---- a controller that knows the broker no more, once ---- */

struct forgetful_controller {
    struct scripted_controller scripted;
    size_t duplicates; /* so many registrations are refused first: an earlier life of the broker may still be there */
    size_t registrations;
    size_t damaged[2]; /* lists that came with each */
};

static struct buf *answer_registration(struct forgetful_controller *c, struct slice body)
{
    struct arena arena;
    Skiff__Outcome outcome;
    Skiff__RegisterBrokerResponse response;
    skiff__outcome__init(&outcome);
    skiff__register_broker_response__init(&response);
    arena_init(&arena, pb_unpack_budget(body.n));
    const Skiff__RegisterBrokerRequest *request = pb_unpack(&skiff__register_broker_request__descriptor, body, &arena);
    ck_assert_ptr_nonnull(request);
    ck_assert_uint_lt(c->registrations, 2);
    if (c->duplicates > 0) {
        c->duplicates--;
        outcome.error_code = KAFKA_DUPLICATE_BROKER_REGISTRATION;
    } else {
        c->damaged[c->registrations++] = request->n_damaged;
    }
    arena_deinit(&arena);
    response.outcome = &outcome;
    response.broker_epoch = (int64_t)c->registrations + 1;
    response.cluster_id = pb_lend("the-cluster");
    return pb_pack(&response.base);
}

static struct buf *answer_heartbeat(const struct forgetful_controller *c)
{
    Skiff__Outcome outcome;
    Skiff__BrokerHeartbeatResponse response;
    skiff__outcome__init(&outcome);
    skiff__broker_heartbeat_response__init(&response);
    outcome.error_code = c->registrations == 1 ? KAFKA_STALE_BROKER_EPOCH : KAFKA_NONE;
    response.outcome = &outcome;
    response.is_fenced = true;
    return pb_pack(&response.base);
}

static enum request_progress on_controller_request(void *user, struct request *request)
{
    struct forgetful_controller *c = user;
    bool is_registration = request->api_key == PRIVATE_API_REGISTER_BROKER;
    request_respond_buf(request, is_registration ? answer_registration(c, request->body) : answer_heartbeat(c));
    return REQUEST_DONE;
}

static bool is_registered_again(void *context) { return ((struct forgetful_controller *)context)->registrations == 2; }

/* What was damaged may be filled and in sync by then. */
START_TEST(a_broker_that_registers_anew_does_not_report_damage_again)
{
    struct world w;
    struct producing p;
    struct forgetful_controller controller = {0};
    world_begin(&w, 31, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    write_epoch(&w, 1);
    world_produce(&w, &p, "t", 0, -1, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    w.dirs[0] = "spare";
    world_restart(&w, SIM_CRASH_POWER);
    write_epoch(&w, 1);
    world_produce(&w, &p, "t", 0, -1, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    w.dirs[0] = "data";
    w.dirs[1] = "spare";
    world_restart(&w, SIM_CRASH_POWER);
    scripted_controller_start(&controller.scripted, w.sim,
                              (struct server_handler){.on_request = on_controller_request, .user = &controller});
    controller_channel_on_leader(w.channel, 7, "controller", 9093, 1);
    ck_assert(sim_wait(w.sim, is_registered_again, &controller, 5 * SIM_SECOND));
    ck_assert_uint_eq(controller.damaged[0], 1);
    ck_assert_uint_eq(controller.damaged[1], 0);
    world_end(&w);
}
END_TEST

/* The first minutes went by without a quorum: that the old registration still holds is news then. */
START_TEST(a_broker_that_found_its_controllers_late_waits_for_its_old_registration_to_end)
{
    struct world w;
    struct forgetful_controller controller = {.duplicates = 3};
    world_begin(&w, 32, 1);
    scripted_controller_start(&controller.scripted, w.sim,
                              (struct server_handler){.on_request = on_controller_request, .user = &controller});
    sim_run_for(w.sim, 300 * SIM_SECOND);
    controller_channel_on_leader(w.channel, 7, "controller", 9093, 1);
    ck_assert(sim_wait(w.sim, is_registered_again, &controller, 10 * SIM_SECOND));
    world_end(&w);
}
END_TEST

static bool may_cut_at_1(void *context)
{
    struct world *w = context;
    return replica_may_drop(replica_find(w->manager, world_topic_id(w, "t"), 0), 1);
}

/* The replica is taken away in the middle of a truncation that takes longer than the next log of that name needs to begin. */
START_TEST(d_resurrect_a_truncation_ends_before_the_next_log_of_that_name_begins)
{
    struct world w;
    struct producing p;
    world_begin_with(&w, 29, 2, (struct world_options){.segment_bytes = 300});
    meta_fence(&w.meta, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    for (int i = 0; i < 30; i++) {
        world_produce(&w, &p, "t", 0, -1, 3);
        ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    }
    meta_fence(&w.meta, NODE);
    replica_manager_apply(w.manager, &w.meta.delta);
    ck_assert(sim_wait(w.sim, may_cut_at_1, &w, SIM_SECOND));
    replica_truncate(replica_find(w.manager, world_topic_id(&w, "t"), 0), 1);
    world_delete_topic(&w, "t");
    replica_manager_apply(w.manager, &w.meta.delta);
    (void)meta_heartbeat(&w.meta, NODE, false, false);
    replica_manager_apply(w.manager, &w.meta.delta);
    world_create_topic(&w, "t", 1, 1, 1);
    ck_assert(sim_wait(w.sim, is_attached, &w, 5 * SIM_SECOND));
    world_produce(&w, &p, "t", 0, -1, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    sim_run_for(w.sim, 5 * SIM_SECOND);
    world_restart(&w, SIM_CRASH_POWER);
    ck_assert_int_eq(world_info(&w, "t", 0).log_end, 3);
    ck_assert(!w.has_failed);
    world_end(&w);
}
END_TEST

START_TEST(a_full_disk_refuses_and_recovers)
{
    struct world w;
    world_begin(&w, 24, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    struct producing p;
    world_produce(&w, &p, "t", 0, -1, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    sim_disk_set_capacity(w.host.node, sim_disk_used(w.host.node));
    world_produce(&w, &p, "t", 0, -1, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NOT_ENOUGH_REPLICAS);
    ck_assert(!w.has_failed);
    sim_disk_set_capacity(w.host.node, INT64_MAX);
    sim_run_for(w.sim, SIM_SECOND);
    world_produce(&w, &p, "t", 0, -1, 3);
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_NONE);
    ck_assert_int_eq(p.part.base_offset, 3);
    world_end(&w);
}
END_TEST

START_TEST(a_failed_flush_takes_the_directory_offline)
{
    struct world w;
    world_begin(&w, 25, 1);
    world_create_topic(&w, "t", 1, 1, 1);
    sim_disk_fail_commits(w.host.node, 1);
    struct producing p;
    world_produce(&w, &p, "t", 0, -1, 3);
    ck_assert(sim_wait(w.sim, is_true, &w.has_failed, 20 * SIM_SECOND));
    ck_assert_ptr_nonnull(strstr(w.failure, "offline"));
    ck_assert_int_eq(world_produced(&w, &p), KAFKA_KAFKA_STORAGE_ERROR);
    struct producing later;
    world_produce(&w, &later, "t", 0, 1, 1);
    ck_assert_int_eq(world_produced(&w, &later), KAFKA_KAFKA_STORAGE_ERROR);
    world_end(&w);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(acks_1_waits_for_no_flush_while_a_follower_is_in_sync),
        TEST(q_ack_a_lone_leader_appends_at_once_and_answers_acks_all_after_its_flush),
        TEST(with_policy_os_the_page_cache_is_enough),
        TEST(batches_of_a_turn_share_one_commit_round),
        TEST(bad_requests_get_kafkas_errors_and_leave_no_trace),
        TEST(i_seq_a_batch_waits_for_the_larger_one_before_it),
        TEST(a_batch_that_is_being_compressed_may_lose_its_replica_or_its_process),
        TEST(i_dup_a_retry_gets_the_original_offset_when_that_is_committed),
        TEST(a_follower_that_stays_away_costs_the_produce_its_timeout),
        TEST(q_ack_refuses_before_the_append_below_min_insync_replicas),
        TEST(q_repeat_a_consumer_sees_nothing_above_the_watermark),
        TEST(an_empty_long_poll_ends_in_time_and_one_for_more_bytes_with_what_there_is),
        TEST(a_fetch_is_answered_as_soon_as_its_min_bytes_are_there),
        TEST(offsets_outside_the_log_are_out_of_range_and_its_end_is_not),
        TEST(a_negative_limit_of_bytes_is_none_at_all),
        TEST(a_session_answers_only_what_changed),
        TEST(q_hw_a_follower_reads_the_unreplicated_tail_and_its_next_fetch_commits_it),
        TEST(q_match_a_diverging_follower_is_answered_and_not_counted),
        TEST(q_fence_a_fetch_of_another_leader_epoch_has_no_effect),
        TEST(an_overtaken_long_poll_of_a_session_is_answered_at_once),
        TEST(offsets_are_listed_with_the_epoch_they_have),
        TEST(q_hw_a_new_leader_does_not_tell_the_end_before_it_knows_it),
        TEST(acknowledged_records_survive_a_power_cut),
        TEST(a_clean_end_leaves_the_mark_and_nothing_to_recover),
        TEST(a_stop_is_clean_behind_a_long_queue_of_truncations),
        TEST(a_start_after_the_end_sets_nothing_aside),
        TEST(the_broker_epoch_is_on_the_disk_when_it_says_so),
        TEST_LOOP(d_resurrect_a_topic_of_the_same_name_begins_empty, 0, 2),
        TEST_LOOP(d_resurrect_a_new_log_inherits_no_claims, 0, 2),
        TEST_LOOP(d_resurrect_a_directory_that_comes_back_does_not_replace_what_was_filled_again, 0, 2),
        TEST(a_broker_that_registers_anew_does_not_report_damage_again),
        TEST(a_broker_that_found_its_controllers_late_waits_for_its_old_registration_to_end),
        TEST(d_resurrect_a_truncation_ends_before_the_next_log_of_that_name_begins),
        TEST(a_full_disk_refuses_and_recovers),
        TEST(a_failed_flush_takes_the_directory_offline),
    };
    return check_main("replica_manager", tests, COUNT_OF(tests), NULL, NULL);
}
