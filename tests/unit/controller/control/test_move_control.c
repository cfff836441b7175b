/* Drains and the balancer, decided on an image. move_step() keeps nothing between two calls, so each step might be another controller's. */
#include "tests/unit/controller/control/metadata_fixture.h"

#include "controller/control/config_control.h"
#include "controller/control/move_control.h"
#include "controller/control/note_control.h"
#include "controller/control/reassign_control.h"
#include "controller/metadata/cordon.h"
#include "tests/support/suite.h"

#define BROKERS    5
#define PARTITIONS 12 /* of the topic "t" */

static struct meta meta;
static struct move_input input;
static int64_t partition_bytes;
static char said[LOG_LINE_MAX];

static void setup(void)
{
    meta_init(&meta, 5);
    cluster_bootstrap(&meta.control, "cluster", &(struct cluster_defaults){.min_insync_replicas = 1, .is_flushing = true});
    meta_commit(&meta);
    meta_start_brokers(&meta, 3);
    ck_assert_int_eq(meta_create_topic(&meta, "t", PARTITIONS, 3, 2), 0);
    input = (struct move_input){.calm_ms = 60000};
    partition_bytes = 1 << 20;
}
static void teardown(void) { meta_deinit(&meta); }

static const struct image_topic *topic(void) { return image_topic_by_name(&meta.image, SLICE_LITERAL("t")); }
static uint32_t moving(void) { return map_count(&meta.image.reassignments); }
static int32_t first_moving(void)
{
    return ((struct image_reassignment *)map_next(&meta.image.reassignments, &(uint32_t){0}))->key.partition;
}

static int replicas_on(int32_t id)
{
    int count = 0;
    for (int32_t p = 0; p < topic()->partition_count; p++) count += node_ids_contain(image_replicas(meta_partition(&meta, "t", p)), id);
    return count;
}

static enum kafka_error try_to_join(int32_t id, uint64_t directory)
{
    struct claim claim = {.id = id, .incarnation = 2, .directory = directory, .written_epoch = -1, .is_flushing = true};
    enum kafka_error error = meta_register(&meta, &claim, PREVIOUS_IS_GONE).error;
    if (!error) meta_heartbeat(&meta, id, false, false);
    return error;
}

static void join(int32_t id, uint64_t directory) { ck_assert_int_eq(try_to_join(id, directory), KAFKA_NONE); }

/* Of a topic, or with "" of all brokers. */
static int16_t set(const char *resource_name, const char *name, const char *value)
{
    struct incremental_alter_configs_request_configs config = {.name = slice_str(name), .value = slice_str(value)};
    struct incremental_alter_configs_request_resources resource = {.resource_type =
                                                                       *resource_name ? CONFIG_RESOURCE_TOPIC : CONFIG_RESOURCE_BROKER,
                                                                   .resource_name = slice_str(resource_name),
                                                                   .configs = &config,
                                                                   .configs_count = 1};
    struct incremental_alter_configs_response response = {0};
    config_incremental_alter(&meta.control, &(struct incremental_alter_configs_request){.resources = &resource, .resources_count = 1},
                             &response);
    int16_t error = response.responses[0].error_code;
    meta_commit(&meta);
    return error;
}

static int16_t reassign(const char *name, int32_t partition, int32_t a, int32_t b, int32_t c)
{
    struct alter_partition_reassignments_request_partitions wish = {
        .partition_index = partition, .replicas = (int32_t[]){a, b, c}, .replicas_count = 3};
    struct alter_partition_reassignments_request_topics of = {.name = slice_str(name), .partitions = &wish, .partitions_count = 1};
    struct alter_partition_reassignments_response response = {0};
    reassign_partitions(&meta.control, &(struct alter_partition_reassignments_request){.topics = &of, .topics_count = 1}, &response);
    int16_t error = response.responses[0].partitions[0].error_code;
    meta_commit(&meta);
    return error;
}

static int16_t unregister(int32_t id)
{
    struct unregister_broker_response response = {0};
    cluster_unregister_broker(&meta.control, id, &response);
    meta_commit(&meta);
    return response.error_code;
}

/* Replicas in sync have `partition_bytes`, the others nothing. */
static struct survey_answer answer_of(int32_t id)
{
    struct describe_log_dirs_response_results *dir = arena_alloc(&meta.arena, sizeof *dir);
    struct describe_log_dirs_response_topics *logs = arena_alloc(&meta.arena, sizeof *logs);
    *dir = (struct describe_log_dirs_response_results){.topics = logs, .topics_count = 1, .usable_bytes = INT64_C(1) << 40};
    logs->name = SLICE_LITERAL("t");
    logs->partitions = arena_calloc(&meta.arena, PARTITIONS, sizeof *logs->partitions);
    for (int32_t p = 0; p < PARTITIONS; p++) {
        const struct image_partition *now = meta_partition(&meta, "t", p);
        if (!node_ids_contain(image_replicas(now), id)) continue;
        logs->partitions[logs->partitions_count++] = (struct describe_log_dirs_response_partitions){
            .partition_index = p, .partition_size = node_ids_contain(image_isr(now), id) ? partition_bytes : 0};
    }
    return (struct survey_answer){id, {.results = dir, .results_count = 1}};
}

/* Steps until one changes nothing. No replica catches up meanwhile. */
static void decide(void)
{
    for (int steps = 0; move_has_work(&meta.image, NULL); steps++) {
        struct survey_answer answers[BROKERS];
        struct survey survey = {.answers = answers};
        struct move_input surveyed = input;
        for (int32_t id = 0; id < BROKERS; id++)
            if (image_is_active(&meta.image, id)) answers[survey.count++] = answer_of(id);
        surveyed.survey = &survey;
        struct move_outcome outcome = move_step(&meta.control, &surveyed);
        (void)snprintf(said, sizeof said, "%.*s%.*s", SLICE_ARG(outcome.news), SLICE_ARG(outcome.obstacle));
        if (meta_commit(&meta) == 0) return;
        ck_assert_int_lt(steps, 50);
    }
}

static void catch_up(void)
{
    for (int32_t p = 0; p < topic()->partition_count; p++) {
        const struct image_partition *now = meta_partition(&meta, "t", p);
        struct alter alter = {.broker_id = now->leader, .leader_epoch = -1, .partition_epoch = -1};
        for (uint32_t i = 0; i < now->replica_count; i++)
            if (image_is_active(&meta.image, image_replicas(now).ids[i])) alter.isr[alter.isr_count++] = image_replicas(now).ids[i];
        if (alter.isr_count > now->isr_count) (void)meta_alter(&meta, "t", p, &alter);
    }
}

/* Lets everything happen. Nothing may be left of it but the new places. */
static void finish(void)
{
    for (int rounds = 0; move_has_work(&meta.image, NULL); rounds++) {
        ck_assert_msg(rounds < 50, "%s", said);
        catch_up();
        decide();
    }
    ck_assert_int_eq(move_throttle_rate(&meta.image), 0);
    for (int32_t p = 0; p < topic()->partition_count; p++) {
        ck_assert_ptr_null(note_of_move(topic(), p));
        ck_assert_uint_eq(meta_partition(&meta, "t", p)->replica_count, 3);
    }
}

/* ---- the balancer ---------------------------------------------------------------------------------------------------- */

START_TEST(a_new_broker_gets_its_share_slowly_and_once)
{
    ck_assert(!move_has_work(&meta.image, NULL));
    join(3, 4);
    partition_bytes = 1 << 30;
    input.calm_ms--;
    decide();
    ck_assert_uint_eq(moving(), 0);
    input.calm_ms++;
    decide();
    ck_assert_uint_eq(moving(), 1);
    ck_assert_int_eq(move_throttle_rate(&meta.image), 10 << 20);
    for (int32_t id = 0; id < 4; id++) ck_assert(move_is_throttled(&meta.image, topic(), first_moving(), id) == (id == 3));
    finish();
    ck_assert_int_eq(replicas_on(3), 9);
    join(3, 4); /* a restart */
    ck_assert(!move_has_work(&meta.image, NULL));
}
END_TEST

START_TEST(an_upgraded_cluster_waits_for_the_switch)
{
    join(3, 4);
    note_put_broker(&meta.control, NO_BROKER, NOTE_BALANCER, NULL);
    if (_i) note_put_broker(&meta.control, 3, NOTE_SHARE_DUE, NULL); /* it joined before the upgrade */
    meta_commit(&meta);
    ck_assert(!move_has_work(&meta.image, NULL));
    set("", "balancer.enable", "true");
    finish();
    ck_assert_int_eq(replicas_on(3), 9);
}
END_TEST

START_TEST(the_balancer_waits_for_brokers_and_for_operators)
{
    meta_create_topic(&meta, "other", 1, 3, 2);
    join(3, 4);
    meta_fence(&meta, 1);
    decide();
    ck_assert_ptr_nonnull(strstr(said, "waits for broker 1"));
    meta_heartbeat(&meta, 1, false, false);
    catch_up();
    ck_assert_int_eq(reassign("other", 0, 0, 2, 3), 0);
    decide();
    ck_assert_ptr_nonnull(strstr(said, "other reassignments"));
    ck_assert_int_eq(replicas_on(3), 0);
}
END_TEST

START_TEST(a_topic_that_an_operator_has_placed_stays)
{
    ck_assert_int_eq(reassign("t", 0, 2, 1, 0), 0);
    /* Neither request for settings reaches the note. */
    ck_assert_int_eq(set("", NOTE_BALANCER, "x"), KAFKA_INVALID_CONFIG);
    struct alter_configs_request_configs one = {.name = SLICE_LITERAL("retention.ms"), .value = SLICE_LITERAL("1000")};
    struct alter_configs_request_resources all = {
        .configs = &one, .configs_count = 1, .resource_type = CONFIG_RESOURCE_TOPIC, .resource_name = SLICE_LITERAL("t")};
    struct alter_configs_response response = {0};
    config_alter(&meta.control, &(struct alter_configs_request){.resources = &all, .resources_count = 1}, &response);
    ck_assert_int_eq(response.responses[0].error_code, 0);
    meta_commit(&meta);
    join(3, 4);
    finish();
    ck_assert_int_eq(replicas_on(3), 0);
    ck_assert_int_eq(set("t", "balancer.enable", "true"), 0);
    join(4, 5);
    finish();
    ck_assert_int_gt(replicas_on(4), 0);
}
END_TEST

START_TEST(switching_off_cancels_all_but_what_an_operator_took_over)
{
    join(3, 4);
    decide();
    ck_assert_uint_gt(moving(), 1);
    int32_t taken = first_moving();
    ck_assert_int_eq(reassign("t", taken, 3, 1, 0), 0);
    ck_assert(!move_is_throttled(&meta.image, topic(), taken, 3));
    set("", "balancer.enable", "false");
    decide();
    ck_assert_uint_eq(moving(), 1);
    ck_assert_int_eq(first_moving(), taken);
    ck_assert(!move_has_work(&meta.image, NULL));
}
END_TEST

START_TEST(partitions_added_during_a_move_have_the_topics_factor)
{
    join(3, 4);
    ck_assert_int_eq(reassign("t", 0, 3, 1, 0), 0);
    struct create_partitions_request_topics more = {.name = SLICE_LITERAL("t"), .count = PARTITIONS + 1, .assignments_count = -1};
    struct create_partitions_response response = {0};
    topic_create_partitions(&meta.control, &(struct create_partitions_request){.topics = &more, .topics_count = 1}, &response);
    meta_commit(&meta);
    ck_assert_uint_eq(meta_partition(&meta, "t", PARTITIONS)->replica_count, 3);
}
END_TEST

/* ---- drains ---------------------------------------------------------------------------------------------------------- */

START_TEST(a_drained_broker_is_emptied_and_stays_removed)
{
    ck_assert_int_eq(set("", "drained.brokers", "2@5,2@1000"), 0);
    decide();
    ck_assert_ptr_nonnull(strstr(said, "replication factor 3"));
    ck_assert_int_eq(meta_create_topic(&meta, "new", 1, 3, 1), KAFKA_INVALID_REPLICATION_FACTOR);
    ck_assert_int_eq(unregister(2), KAFKA_POLICY_VIOLATION);
    join(3, 4);
    decide();
    ck_assert_uint_eq(moving(), 3);
    ck_assert_int_eq(move_throttle_rate(&meta.image), 1000);
    finish();
    ck_assert_int_eq(replicas_on(2), 0);
    ck_assert_int_eq(reassign("t", 0, 0, 1, 2), KAFKA_INVALID_REPLICA_ASSIGNMENT);
    ck_assert_int_eq(unregister(2), 0);
    ck_assert(slice_is_null(cordon_drain_orders(&meta.image)));
    ck_assert_int_eq(try_to_join(2, 3), KAFKA_INVALID_REGISTRATION);
    struct claim second_directory = {.id = 2, .incarnation = 2, .directory = 98, .written_epoch = 1, .has_offline_directory = true};
    ck_assert_int_eq(meta_register(&meta, &second_directory, PREVIOUS_IS_GONE).error, KAFKA_INVALID_REGISTRATION);
    ck_assert_int_eq(try_to_join(2, 99), KAFKA_NONE);
    finish();
    ck_assert_int_eq(replicas_on(2), 9);
}
END_TEST

START_TEST(an_undrained_broker_gets_its_share_back)
{
    join(3, 4);
    finish();
    set("", "drained.brokers", "0");
    (_i ? finish : decide)();
    set("", "drained.brokers", "");
    decide();
    if (_i == 0) ck_assert_uint_eq(moving(), 0);
    finish();
    ck_assert_int_eq(replicas_on(0), 9);
}
END_TEST

START_TEST(moves_to_a_dead_broker_go_elsewhere_after_the_delay)
{
    join(3, 4), join(4, 5);
    set("", "balancer.enable", "false");
    set("", "drained.brokers", "0");
    decide();
    meta_fence(&meta, 4);
    input.calm_ms = 0;
    decide();
    ck_assert_int_eq(replicas_on(4), 6);
    input.calm_ms = 60000;
    finish();
    ck_assert_int_eq(replicas_on(3), PARTITIONS);
}
END_TEST

/* The first moves cannot end without broker 1, so its drain must not wait for them. */
START_TEST(a_broker_that_dies_during_moves_can_be_drained)
{
    join(3, 4), join(4, 5);
    set("t", "min.insync.replicas", "3");
    set("", "drained.brokers", "0");
    decide();
    meta_fence(&meta, 1);
    catch_up();
    set("", "drained.brokers", "0,1");
    finish();
    ck_assert_int_eq(replicas_on(0) + replicas_on(1), 0);
}
END_TEST

START_TEST(a_drain_names_the_reassignment_that_waits_for_a_dead_broker)
{
    join(3, 4), join(4, 5);
    ck_assert_int_eq(reassign("t", 0, 3, 1, 0), 0);
    meta_fence(&meta, 3);
    set("", "drained.brokers", "3");
    decide();
    ck_assert_ptr_nonnull(strstr(said, "reassignment of t-0 waits for broker 3"));
}
END_TEST

START_TEST(an_unregistered_broker_can_be_drained)
{
    join(3, 4);
    ck_assert_int_eq(unregister(1), 0);
    set("", "drained.brokers", "1");
    finish();
    ck_assert_int_eq(replicas_on(1), 0);
}
END_TEST

START_TEST(nothing_moves_without_the_sizes)
{
    join(3, 4);
    ck_assert(move_step(&meta.control, &input).needs_survey);
    input.survey = &(struct survey){0};
    ck_assert_uint_gt(move_step(&meta.control, &input).obstacle.n, 0);
    ck_assert_uint_eq(meta_commit(&meta), 0);
}
END_TEST

START_TEST(the_throttle_of_a_refill_ends_with_it)
{
    join(1, 99);
    set("", "drained.brokers", "1:1@777");
    decide();
    ck_assert_int_eq(move_throttle_rate(&meta.image), 777);
    ck_assert(move_is_throttled(&meta.image, topic(), 0, 1) && !cordon_is_closed(&meta.image, 1));
    finish();
    ck_assert(slice_is_null(cordon_drain_orders(&meta.image)));
}
END_TEST

START_TEST(malformed_orders_are_refused)
{
    static const char *const WRONG[] = {"x", "-1", "1:", "1:2:3", "1@", "1@0", "1@2@3", "@5", "2147483648", "1,,2"};
    for (size_t i = 0; i < COUNT_OF(WRONG); i++)
        ck_assert_msg(set("", "drained.brokers", WRONG[i]) == KAFKA_INVALID_CONFIG, "%s", WRONG[i]);
}
END_TEST

START_TEST(a_broker_is_cordoned_only_with_all_its_directories)
{
    struct slice dirs = SLICE_LITERAL("/a,/b/");
    ck_assert(cordon_has_all(SLICE_LITERAL("*"), dirs) && cordon_has_all(SLICE_LITERAL("/b, /a"), dirs));
    ck_assert(!cordon_has_all(SLICE_LITERAL("/a,/gone"), dirs) && !cordon_has_all(SLICE_LITERAL(""), dirs));
    ck_assert(slice_equal_str(cordon_find_unknown(SLICE_LITERAL("/a,/gone"), dirs), "/gone"));
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_new_broker_gets_its_share_slowly_and_once),
        TEST_LOOP(an_upgraded_cluster_waits_for_the_switch, 0, 2),
        TEST(the_balancer_waits_for_brokers_and_for_operators),
        TEST(a_topic_that_an_operator_has_placed_stays),
        TEST(switching_off_cancels_all_but_what_an_operator_took_over),
        TEST(partitions_added_during_a_move_have_the_topics_factor),
        TEST(a_drained_broker_is_emptied_and_stays_removed),
        TEST_LOOP(an_undrained_broker_gets_its_share_back, 0, 2),
        TEST(moves_to_a_dead_broker_go_elsewhere_after_the_delay),
        TEST(a_broker_that_dies_during_moves_can_be_drained),
        TEST(a_drain_names_the_reassignment_that_waits_for_a_dead_broker),
        TEST(an_unregistered_broker_can_be_drained),
        TEST(nothing_moves_without_the_sizes),
        TEST(the_throttle_of_a_refill_ends_with_it),
        TEST(malformed_orders_are_refused),
        TEST(a_broker_is_cordoned_only_with_all_its_directories),
    };
    return check_main("move_control", tests, COUNT_OF(tests), setup, teardown);
}
