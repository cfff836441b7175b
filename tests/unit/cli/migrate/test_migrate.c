/* Kafka's metadata log as Skiff's image and back, and the choice among the files of controllers. */
#include "broker/cli/migrate/handover.h"
#include "broker/cli/migrate/translate.h"
#include "common/prng.h"
#include "controller/control/config_control.h"
#include "controller/control/feature_control.h"
#include "controller/metadata/image_edit.h"
#include "proto/pb.h"
#include "proto/schema.h"
#include "tests/support/suite.h"

#define S          SLICE_LITERAL
#define TOPIC_ID   ((struct uuid){{7}})
#define IDS(...)   ((int32_t[]){__VA_ARGS__})
#define NODES(...) ((struct node_ids){IDS(__VA_ARGS__), COUNT_OF(IDS(__VA_ARGS__))})
/* Adds a record in its newest version to Kafka's log. */
#define ADD(KMSG, name, ...)                                                                                                               \
    kraft_snapshot_add(&written, KMSG_##KMSG##_RECORD, schema_messages[KMSG_##KMSG##_RECORD].version_max,                                  \
                       &(struct name##_record){__VA_ARGS__})

static struct kraft_snapshot written;
static struct findings findings;
static struct image image;
static struct arena arena;

static void add_broker(int32_t id, int32_t directory_count)
{
    struct register_broker_record_end_points point = {S("PLAINTEXT"), S("host"), 9092, 0};
    struct uuid directory = {{(uint8_t)(id + 1)}};
    ADD(REGISTER_BROKER, register_broker, .broker_id = id, .broker_epoch = 10 + id, .end_points = &point, .end_points_count = 1,
        .log_dirs = &directory, .log_dirs_count = directory_count);
}

static void add_topic(void)
{
    struct uuid directories[3] = {0};
    ADD(TOPIC, topic, S("t"), TOPIC_ID);
    ADD(PARTITION, partition, .topic_id = TOPIC_ID, .replicas = IDS(0, 1, 2), .replicas_count = 3, .isr = IDS(0, 1, 2), .isr_count = 3,
        .directories = directories, .directories_count = 3, .leader_epoch = 4, .partition_epoch = 6);
}

static struct partition_change_record no_change(void)
{
    struct partition_change_record change;
    CODEC_INIT(partition_change_record, &change);
    change.topic_id = TOPIC_ID, change.partition_id = 0;
    return change;
}

static void change_isr(int32_t leader, int32_t *isr, int32_t isr_count, int32_t *elr, int32_t elr_count)
{
    struct partition_change_record change = no_change();
    change.leader = leader, change.isr = isr, change.isr_count = isr_count;
    change.eligible_leader_replicas = elr, change.eligible_leader_replicas_count = elr_count;
    kraft_snapshot_add(&written, KMSG_PARTITION_CHANGE_RECORD, 2, &change);
}

static void set_up(void)
{
    arena_init(&arena, SIZE_MAX);
    findings_init(&findings);
    image_init(&image, 1);
    kraft_snapshot_begin(&written, 100, 0, NULL);
    ADD(FEATURE_LEVEL, feature_level, S(FEATURE_METADATA), 21);
    for (int32_t id = 0; id < 3; id++) add_broker(id, 1);
    add_topic();
}

static void tear_down(void)
{
    (void)kraft_snapshot_end(&written, &arena); /* frees a batch that the test has left open */
    writer_deinit(&written.bytes);
    image_deinit(&image);
    findings_deinit(&findings);
    arena_deinit(&arena);
}

static bool adopt_bytes(const char *name, struct slice bytes, struct image *into)
{
    const struct adoption_defaults defaults = {"any text", "2", "fsync"};
    struct kraft_log log;
    bool has_used_min_isr = false;
    kraft_log_init(&log);
    bool is_adopted =
        kraft_log_add_snapshot(&log, name, bytes, &findings) && translate_from_kafka(&log, &defaults, into, &has_used_min_isr, &findings);
    kraft_log_deinit(&log);
    if (is_adopted) image_check(into);
    ck_assert(is_adopted == (findings.refusals.count == 0));
    return is_adopted;
}

static bool adopt_written(void)
{
    const char *name = kraft_snapshot_end(&written, &arena);
    ck_assert_int_eq(written.err, ERR_OK);
    return adopt_bytes(name, writer_slice(&written.bytes), &image);
}

static const char *refusals(void)
{
    return (const char *)arena_printf(&arena, "%.*s", SLICE_ARG(writer_slice(&findings.refusals.lines))).p;
}
static const struct image_partition *the_partition(void) { return image_partition_get(&image, TOPIC_ID, 0); }

/* ---- partitions ---- */

START_TEST(only_complete_replicas_may_lead)
{
    change_isr(1, IDS(1), 1, IDS(2), 1);
    ck_assert(adopt_written());
    ck_assert_int_eq(the_partition()->leader, NO_LEADER);
    ck_assert_int_eq(the_partition()->last_known_leader, 1);
    ck_assert_int_eq(the_partition()->leader_epoch, 6);
    ck_assert_int_eq(the_partition()->partition_epoch, 8);
    ck_assert(node_ids_equal(image_elr(the_partition()), NODES(1, 2)));
    ck_assert(image_broker_get(&image, 1)->fenced);
    ck_assert_int_eq(image_broker_get(&image, 1)->unfenced_epoch, 11);
}
END_TEST

START_TEST(a_cleared_elr_stays_empty)
{
    change_isr(1, IDS(1), 1, IDS(2), 1);
    ADD(CLEAR_ELR, clear_elr, _i ? S("t") : S(""));
    ck_assert(adopt_written());
    ck_assert(node_ids_equal(image_elr(the_partition()), NODES(1)));
}
END_TEST

START_TEST(an_unregistered_broker_cannot_prove_its_replica)
{
    change_isr(NO_LEADER, IDS(2), 1, NULL, 0);
    ADD(UNREGISTER_BROKER, unregister_broker, 2, 12);
    ck_assert(adopt_written());
    ck_assert_uint_eq(the_partition()->elr_count, 0);
    ck_assert_int_eq(the_partition()->last_known_leader, NO_BROKER);
    ck_assert_uint_eq(findings.remarks.count, 1);
}
END_TEST

START_TEST(a_replica_in_a_failed_directory_is_not_complete)
{
    const struct uuid lost = {{[15] = 2}}, unassigned = {{[15] = 1}}, unregistered = {{9}};
    struct uuid directories[] = {_i ? lost : unregistered, {{2}}, unassigned};
    struct partition_change_record change = no_change();
    change.directories = directories, change.directories_count = 3;
    kraft_snapshot_add(&written, KMSG_PARTITION_CHANGE_RECORD, 2, &change);
    ck_assert(adopt_written());
    ck_assert(node_ids_equal(image_elr(the_partition()), NODES(1, 2)));
    ck_assert_int_eq(the_partition()->last_known_leader, NO_BROKER);
}
END_TEST

START_TEST(a_metadata_transaction_counts_only_when_it_has_ended)
{
    enum { OPEN, ABORTED, ENDED };
    ADD(BEGIN_TRANSACTION, begin_transaction, SLICE_NULL);
    ADD(TOPIC, topic, S("inside"), {{8}});
    if (_i == ABORTED) ADD(ABORT_TRANSACTION, abort_transaction, SLICE_NULL);
    if (_i == ENDED) ADD(END_TRANSACTION, end_transaction, 0);
    if (_i != OPEN) ADD(TOPIC, topic, S("after"), {{9}});
    ck_assert(adopt_written());
    ck_assert((image_topic_by_name(&image, S("inside")) != NULL) == (_i == ENDED));
    ck_assert((image_topic_by_name(&image, S("after")) != NULL) == (_i != OPEN));
}
END_TEST

/* ---- settings ---- */

START_TEST(a_topic_that_is_made_again_has_no_old_settings)
{
    ADD(CONFIG, config, CONFIG_RESOURCE_TOPIC, S("t"), S("retention.ms"), S("1"));
    ADD(REMOVE_TOPIC, remove_topic, TOPIC_ID);
    add_topic();
    ADD(CONFIG, config, CONFIG_RESOURCE_TOPIC, S("t"), S("segment.ms"), S(" +700000"));
    ck_assert(adopt_written());
    const struct image_configs *configs = &image_topic_by_id(&image, TOPIC_ID)->configs;
    ck_assert_uint_eq(configs->count, 1);
    ck_assert_str_eq(image_configs_get(configs, "segment.ms"), "700000");
}
END_TEST

START_TEST(a_stored_min_isr_wins_over_the_file)
{
    if (_i) ADD(CONFIG, config, CONFIG_RESOURCE_BROKER, S(""), S("min.insync.replicas"), S("3"));
    ck_assert(adopt_written());
    ck_assert_int_eq(image_min_isr_configured(&image, image_topic_by_id(&image, TOPIC_ID)), _i ? 3 : 2);
}
END_TEST

START_TEST(a_quota_is_removed_with_its_parts_in_any_order)
{
    struct client_quota_record_entity parts[] = {{S("user"), S("a")}, {S("client-id"), SLICE_NULL}, {S("user"), S("a")}};
    ADD(CLIENT_QUOTA, client_quota, parts, 2, S("producer_byte_rate"), 5, false);
    ADD(CLIENT_QUOTA, client_quota, parts, 1, S("producer_byte_rate"), 6, false);
    ADD(CLIENT_QUOTA, client_quota, parts + 1, 2, S("producer_byte_rate"), 0, true);
    ck_assert(adopt_written());
    ck_assert_uint_eq(map_count(&image.quotas), 1);
}
END_TEST

START_TEST(the_levels_of_kafka_4_4_become_that_of_4_3)
{
    ADD(FEATURE_LEVEL, feature_level, S(FEATURE_METADATA), (int16_t)_i);
    ck_assert(adopt_written());
    ck_assert_uint_eq(image_feature_level(&image, FEATURE_METADATA), 30);
}
END_TEST

/* ---- refusals ---- */

static const char *add_what_is_refused(int which)
{
    struct partition_change_record change = no_change();
    change.adding_replicas = IDS(2), change.adding_replicas_count = 1;
    switch (which) {
    case 0: return ADD(FEATURE_LEVEL, feature_level, S(FEATURE_METADATA), 16), "below 3.7-IV2";
    case 1: return ADD(FEATURE_LEVEL, feature_level, S(FEATURE_METADATA), 34), "metadata.version at level 34";
    case 2: return ADD(FEATURE_LEVEL, feature_level, S("future.version"), 1), "future.version at level 1";
    case 3:
        return ADD(CONFIG, config, CONFIG_RESOURCE_TOPIC, S("t"), S("remote.storage.enable"), S("true")),
               "remote.storage.enable of topic t";
    case 4: return ADD(CONFIG, config, CONFIG_RESOURCE_BROKER, S(""), S("of.a.plugin"), S("1")), "of.a.plugin of all brokers";
    case 5: return ADD(CONFIG, config, CONFIG_RESOURCE_BROKER, S("1"), S("min.insync.replicas"), S("1")), "only for all brokers";
    case 6: return ADD(DELEGATION_TOKEN, delegation_token, S("User:a"), S("User:a"), .token_id = S("id")), "1 delegation tokens";
    case 7: return ADD(ZK_MIGRATION_STATE, zk_migration_state, 1), "from ZooKeeper has not ended";
    case 8: return kraft_snapshot_add(&written, KMSG_PARTITION_CHANGE_RECORD, 2, &change), "t-0 is being reassigned";
    case 9: return add_broker(3, 0), "broker 3 has not registered its log directories";
    case 10: return ADD(REMOVE_TOPIC, remove_topic, {{99}}), "RemoveTopicRecord that does not fit";
    case 11:
        ADD(FEATURE_LEVEL, feature_level, S(FEATURE_METADATA), 32);
        ADD(ACCESS_CONTROL_ENTRY, access_control_entry, {{1}}, 2, S("t"), 3, S("User:a"), S("10.0.0.0/8"), ACL_READ, ACL_DENY);
        return "10.0.0.0/8 is a subnet";
    default: return ADD(TOPIC, topic, slice_make("a\0b", 3), {{8}}), "has a zero byte";
    }
}

START_TEST(what_is_not_understood_is_refused)
{
    const char *expected = add_what_is_refused(_i);
    ck_assert(!adopt_written());
    ck_assert_msg(strstr(refusals(), expected), "%s", refusals());
}
END_TEST

static void add_one_of_each(void)
{
    struct client_quota_record_entity anybody = {S("user"), SLICE_NULL};
    change_isr(1, IDS(1), 1, IDS(2), 1);
    ADD(CONFIG, config, CONFIG_RESOURCE_GROUP, S("g"), S("consumer.session.timeout.ms"), S("50000"));
    ADD(CLIENT_QUOTA, client_quota, &anybody, 1, S("producer_byte_rate"), 5, false);
    ADD(ACCESS_CONTROL_ENTRY, access_control_entry, {{1}}, 2, S("t"), 3, S("User:a"), S("*"), ACL_READ, ACL_DENY);
    ADD(USER_SCRAM_CREDENTIAL, user_scram_credential, S("a"), 2, S("salt"), S("stored"), S("server"), 4096);
    ADD(PRODUCER_IDS, producer_ids, 0, 10, 5000);
}

START_TEST(a_snapshot_that_is_cut_anywhere_is_refused)
{
    const char *name = kraft_snapshot_end(&written, &arena);
    for (size_t size = 0; size < writer_size(&written.bytes); size++)
        ck_assert(!adopt_bytes(name, slice_make(written.bytes.buf->data, size), &image));
}
END_TEST

/* With the right checksum, so that the records are read. */
START_TEST(changed_bytes_give_a_refusal_or_a_sound_image)
{
    struct prng prng;
    struct record_batch header, batch;
    size_t adopted = 0;
    add_one_of_each();
    const char *name = kraft_snapshot_end(&written, &arena);
    struct slice bytes = writer_slice(&written.bytes);
    ck_assert_int_eq(record_batch_parse(bytes, &header), ERR_OK);
    ck_assert_int_eq(record_batch_parse(slice_make(bytes.p + header.bytes.n, bytes.n - header.bytes.n), &batch), ERR_OK);
    prng_init(&prng, 1);
    for (int round = 0; round < 5000; round++) {
        struct buf *copy = buf_copy(bytes);
        uint8_t *changed = copy->data + header.bytes.n;
        changed[RECORD_BATCH_HEADER + prng_below(&prng, batch.bytes.n - RECORD_BATCH_HEADER)] = (uint8_t)prng_below(&prng, 256);
        record_batch_set_crc(changed, batch.bytes.n);
        findings.refusals.count = 0;
        image_deinit(&image);
        image_init(&image, 1);
        adopted += adopt_bytes(name, buf_slice(copy), &image);
        buf_unref(copy);
    }
    ck_assert(adopted > 0 && adopted < 5000);
}
END_TEST

START_TEST(a_hole_between_snapshot_and_segment_is_refused)
{
    struct kraft_log log;
    const char *name = kraft_snapshot_end(&written, &arena);
    struct buf *segment = record_batch_make_gap(1);
    kraft_log_init(&log);
    ck_assert(kraft_log_add_snapshot(&log, name, writer_slice(&written.bytes), &findings));
    for (int64_t offset = 99; offset <= 102; offset += offset == 100 ? 2 : 1) {
        record_batch_stamp(segment->data, offset, 3);
        ck_assert(kraft_log_add_segment(&log, "segment", buf_slice(segment), &findings) == (offset < 102));
    }
    ck_assert_int_eq(log.end_offset, 101);
    ck_assert_int_eq(log.epoch, 3);
    ck_assert_ptr_nonnull(strstr(refusals(), "offset 102 where 101 is due"));
    buf_unref(segment);
    kraft_log_deinit(&log);
}
END_TEST

/* ---- the way back ---- */

START_TEST(an_export_is_adopted_as_it_was)
{
    struct kraft_snapshot exported;
    struct image again;
    add_one_of_each();
    ck_assert(adopt_written());
    kraft_snapshot_begin(&exported, 13, 0, NULL);
    translate_to_kafka(&image, &exported, &findings);
    const char *name = kraft_snapshot_end(&exported, &arena);
    ck_assert_str_eq(name, "00000000000000000013-0000000001.checkpoint");
    image_init(&again, 1);
    ck_assert(adopt_bytes(name, writer_slice(&exported.bytes), &again));
    struct image_partition *partition = image_topic_by_id(&again, TOPIC_ID)->partitions;
    partition->leader_epoch -= 2, partition->partition_epoch -= 2;
    ck_assert_uint_eq(image_hash(&again), image_hash(&image));
    ck_assert_int_eq(again.next_producer_id, 5000);
    image_deinit(&again);
    writer_deinit(&exported.bytes);
}
END_TEST

START_TEST(an_export_is_refused_while_a_deleted_topic_is_kept)
{
    struct kraft_snapshot exported;
    struct image_delta delta;
    Skiff__DeletedTopicRecord deletion;
    struct uuid id = TOPIC_ID;
    skiff__deleted_topic_record__init(&deletion);
    deletion.topic_id = pb_uuid_data(&id);
    deletion.step = SKIFF__DELETION_STEP__DELETION_STEP_KEEP;
    add_one_of_each();
    ck_assert(adopt_written());
    image_delta_init(&delta, &image);
    ck_assert_ptr_null(replay_deleted_topic(&image, &delta, &deletion));
    image_delta_deinit(&delta);
    kraft_snapshot_begin(&exported, 13, 0, NULL);
    translate_to_kafka(&image, &exported, &findings);
    (void)kraft_snapshot_end(&exported, &arena);
    ck_assert_ptr_nonnull(strstr(refusals(), "skiff topic purge"));
    writer_deinit(&exported.bytes);
}
END_TEST

START_TEST(an_export_is_refused_until_crashed_replicas_have_compared_their_logs)
{
    struct kraft_snapshot exported;
    ck_assert(adopt_written());
    image_topic_by_id(&image, TOPIC_ID)->partitions->has_crashed_elr = true;
    kraft_snapshot_begin(&exported, 13, 0, NULL);
    translate_to_kafka(&image, &exported, &findings);
    (void)kraft_snapshot_end(&exported, &arena);
    ck_assert_ptr_nonnull(strstr(refusals(), "t-0 may have lost unflushed records"));
    writer_deinit(&exported.bytes);
}
END_TEST

/* ---- the files of controllers ---- */

static const Skiff__Handover *handover_of(int32_t id, uint8_t directory, int64_t term, int64_t index)
{
    Skiff__Handover *handover = handover_create(&arena, true);
    handover->self = handover_voter(&arena, id, (struct uuid){{directory}});
    handover->term = term, handover->index = index;
    for (int32_t i = 0; i < 3; i++) handover->voters[handover->n_voters++] = handover_voter(&arena, i, (struct uuid){{1}});
    return handover;
}

START_TEST(a_later_term_wins_over_a_longer_log)
{
    const Skiff__Handover *all[] = {handover_of(0, 1, 4, 900), handover_of(1, 1, 5, 801), handover_of(2, 1, 5, 800)};
    struct handovers handovers = {0};
    for (int i = 0; i < 3; i++) ck_assert(handovers_add(&handovers, all[(_i + i) % 3], &findings));
    ck_assert_ptr_eq(handovers.newest, all[1]);
    ck_assert_mem_eq(handovers.each, all, sizeof all);
}
END_TEST

START_TEST(a_controller_with_a_new_disk_is_no_voter)
{
    struct handovers handovers = {0};
    ck_assert(handovers_add(&handovers, handover_of(0, 1, 4, 900), &findings));
    ck_assert(handovers_add(&handovers, handover_of(1, 2, 4, 900), &findings));
    ck_assert(!handovers_are_majority(&handovers));
    ck_assert(handovers_add(&handovers, handover_of(2, 1, 4, 900), &findings));
    ck_assert(handovers_are_majority(&handovers));
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(only_complete_replicas_may_lead),
        TEST_LOOP(a_cleared_elr_stays_empty, 0, 2),
        TEST(an_unregistered_broker_cannot_prove_its_replica),
        TEST_LOOP(a_replica_in_a_failed_directory_is_not_complete, 0, 2),
        TEST_LOOP(a_metadata_transaction_counts_only_when_it_has_ended, 0, 3),
        TEST(a_topic_that_is_made_again_has_no_old_settings),
        TEST_LOOP(a_stored_min_isr_wins_over_the_file, 0, 2),
        TEST(a_quota_is_removed_with_its_parts_in_any_order),
        TEST_LOOP(what_is_not_understood_is_refused, 0, 13),
        TEST_LOOP(the_levels_of_kafka_4_4_become_that_of_4_3, 31, 34),
        TEST(a_snapshot_that_is_cut_anywhere_is_refused),
        TEST(changed_bytes_give_a_refusal_or_a_sound_image),
        TEST(a_hole_between_snapshot_and_segment_is_refused),
        TEST(an_export_is_adopted_as_it_was),
        TEST(an_export_is_refused_while_a_deleted_topic_is_kept),
        TEST(an_export_is_refused_until_crashed_replicas_have_compared_their_logs),
        TEST_LOOP(a_later_term_wins_over_a_longer_log, 0, 3),
        TEST(a_controller_with_a_new_disk_is_no_voter),
    };
    return check_main("migrate", tests, COUNT_OF(tests), set_up, tear_down);
}
