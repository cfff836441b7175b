/* Whole nodes with a tiered topic, and who may write and delete in their store. The seeds of `sim store` draw clones, and nodes that see
 * another store. */
#include "tests/node/storage/tier/tier_client.h"

static const char *owner_key(void)
{
    static char key[STORE_KEY_MAX];
    tier_owner_key(asked_image()->cluster_id, key);
    return key;
}

static int64_t generation(void) { return asked_image()->store_owner.generation; }
static uint64_t changes_by(const struct fixture_node *node) { return sim_store_change_count(f->sim, node->host.node); }

static void forge_owner(uint64_t owner_id, int64_t at_generation)
{
    Skiff__TierOwner message = SKIFF__TIER_OWNER__INIT;
    message.owner_id = owner_id;
    message.generation = at_generation;
    message.token = 2;
    struct buf *bytes = tier_encode(&message.base);
    sim_store_put(f->sim, owner_key(), buf_slice(bytes));
    buf_unref(bytes);
}

static void delete_topic(void)
{
    struct slice name = SLICE_LITERAL(TOPIC);
    struct delete_topics_request request = {.topic_names = &name, .topic_names_count = 1, .timeout_ms = 10000};
    const struct delete_topics_response *response = fixture_ask(f, API_DELETE_TOPICS, 5, &request);
    ck_assert_int_eq(response->responses[0].error_code, KAFKA_NONE);
}

START_TEST(a_cluster_without_tiered_topics_leaves_its_store_alone)
{
    f = fixture_create(settings);
    fixture_create_topic_on(f, TOPIC, (int32_t[]){0}, 1);
    sim_run_for(f->sim, 5L * SIM_SECOND);
    for (enum store_verb verb = STORE_PUT; verb <= STORE_LIST; verb++) ck_assert_uint_eq(sim_store_call_count(f->sim, verb), 0);
    ck_assert_int_eq(store_access_on(&f->nodes[0]), STORE_ACCESS_UNCLAIMED);
    fixture_end(f);
}
END_TEST

/* The other cluster has an owner object, or with `_i` is too old for that, and has a topic. */
START_TEST(o_owner_a_second_cluster_with_the_same_id_keeps_out)
{
    char key[STORE_KEY_MAX];
    f = fixture_create(settings);
    asked = 0;
    tier_object_key((struct tier_place){asked_image()->cluster_id, {{1}}, 0}, (struct tier_object){{0, 0, 1}, TIER_LOG}, key);
    if (_i)
        sim_store_put(f->sim, key, SLICE_LITERAL("records"));
    else
        forge_owner(2, 5);
    create_tiered((int32_t[]){0}, 1);
    produce_more(10);
    AWAIT(store_access_on(&f->nodes[0]) == STORE_ACCESS_OTHER_CLUSTER);
    sim_run_for(f->sim, 5L * SIM_SECOND);
    ck_assert(changes_by(&f->nodes[0]) == 0 && replica_on(0).local_start == 0);
    take_store_over();
    produce_and_offload(10);
    read_all_from(0);
    fixture_end(f);
}
END_TEST

enum { OWNER_IS_LATER, OWNER_IS_LOST, OWNER_IS_DAMAGED, OWNER_TROUBLES };

START_TEST(o_owner_a_cluster_that_keeps_out_does_not_delete_the_objects_of_a_deleted_topic)
{
    static const enum store_access expected[] = {STORE_ACCESS_BEHIND, STORE_ACCESS_MISSING, STORE_ACCESS_DAMAGED};
    begin_tiered(1, (int32_t[]){0}, 1);
    produce_and_offload(10);
    AWAIT(asked_image()->store_owner.next_generation == 0);
    if (_i == OWNER_IS_LATER) forge_owner(asked_image()->store_owner.owner_id, generation() + 5);
    if (_i == OWNER_IS_LOST) sim_store_delete(f->sim, owner_key());
    if (_i == OWNER_IS_DAMAGED) sim_store_put(f->sim, owner_key(), SLICE_LITERAL("damaged"));
    AWAIT(store_access_on(&f->nodes[0]) == expected[_i]);
    read_all_from(0);
    uint64_t changes = changes_by(&f->nodes[0]);
    delete_topic();
    sim_run_for(f->sim, 10L * SIM_SECOND);
    ck_assert_uint_eq(changes_by(&f->nodes[0]), changes);
    take_store_over();
    AWAIT(object_count() == 0);
    fixture_end(f);
}
END_TEST

static void empty_store_and_give_it_up(void)
{
    size_t count = 0;
    for (struct sim_object *first; (first = sim_store_list(f->sim, "", &count)) && count > 0;) {
        char key[STORE_KEY_MAX];
        (void)snprintf(key, sizeof key, "%s", first->key);
        sim_store_delete(f->sim, key);
    }
    AWAIT(store_access_on(&f->nodes[0]) == STORE_ACCESS_MISSING);
    sim_run_for(f->sim, 10L * SIM_SECOND);
    ck_assert_int_eq(store_access_on(&f->nodes[0]), STORE_ACCESS_MISSING);
    set_topic("remote.log.delete.on.disable", "true");
    set_topic("remote.storage.enable", "false");
    sim_run_for(f->sim, 100L * SIM_MS);
    set_topic("remote.storage.enable", "true");
}

START_TEST(o_owner_an_emptied_store_needs_no_command_once_it_is_given_up)
{
    begin_tiered(1, (int32_t[]){0}, 1);
    produce_and_offload(10);
    empty_store_and_give_it_up();
    produce_and_offload(10);
    fixture_end(f);
}
END_TEST

START_TEST(o_owner_a_clone_does_not_claim_the_emptied_store_of_its_original)
{
    begin_tiered(1, (int32_t[]){0}, 1);
    produce_and_offload(10);
    AWAIT(asked_image()->store_owner.next_generation == 0);
    forge_owner(asked_image()->store_owner.owner_id, generation() + 5);
    AWAIT(store_access_on(&f->nodes[0]) == STORE_ACCESS_BEHIND);
    uint64_t changes = changes_by(&f->nodes[0]);
    empty_store_and_give_it_up();
    produce_more(10);
    sim_run_for(f->sim, 10L * SIM_SECOND);
    ck_assert_uint_eq(changes_by(&f->nodes[0]), changes);
    take_store_over();
    produce_and_offload(10);
    fixture_end(f);
}
END_TEST

START_TEST(o_owner_an_order_to_take_over_counts_once)
{
    begin_tiered(1, (int32_t[]){0}, 1);
    produce_and_offload(1);
    for (int round = 0; round < 2; round++) {
        forge_owner(2, 5);
        AWAIT(store_access_on(&f->nodes[0]) == STORE_ACCESS_OTHER_CLUSTER);
        if (round == 0) take_store_over();
        sim_run_for(f->sim, 3L * SIM_SECOND);
    }
    ck_assert_int_eq(store_access_on(&f->nodes[0]), STORE_ACCESS_OTHER_CLUSTER);
    fixture_end(f);
}
END_TEST

/* A late write, or with `_i` a store that was moved by a copy from before the stop. */
START_TEST(o_owner_an_older_owner_object_needs_no_command)
{
    begin_tiered(1, (int32_t[]){0}, 1);
    produce_and_offload(10);
    AWAIT(generation() > 3);
    uint64_t owner_id = asked_image()->store_owner.owner_id;
    if (_i) sim_store_faults(f->sim)->refused = SIM_STORE_EVERYBODY;
    if (_i) restart_asked_node();
    forge_owner(owner_id, 1);
    sim_store_faults(f->sim)->refused = 0;
    int64_t before = generation();
    AWAIT(generation() > before + 1);
    produce_and_offload(10);
    fixture_end(f);
}
END_TEST

/* The owner object changes once after the recovery, as by a write that the lost cluster had begun. With `_i` it changes twice. */
START_TEST(o_owner_after_recover_one_late_write_is_no_sign_of_life)
{
    begin_tiered(1, (int32_t[]){0}, 1);
    produce_and_offload(10);
    uint64_t owner_id = asked_image()->store_owner.owner_id;
    int64_t later = generation() + 5;
    f->nodes[0].before_start = fixture_recover_node;
    forge_owner(owner_id, later);
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_POWER);
    sim_node_start(f->nodes[0].host.node);
    AWAIT(fixture_is_active(f));
    for (int changes = 0; changes <= _i; changes++) {
        sim_run_for(f->sim, 700L * SIM_MS);
        forge_owner(owner_id, ++later);
    }
    sim_run_for(f->sim, 10L * SIM_SECOND);
    ck_assert_int_eq(store_access_on(&f->nodes[0]), _i ? STORE_ACCESS_BEHIND : STORE_ACCESS_OWNER);
    fixture_end(f);
}
END_TEST

/* The copy is of this very moment, so its metadata matches the store. It has a segment to copy at once. */
START_TEST(o_owner_a_clone_does_not_get_ahead_of_its_living_original)
{
    begin_tiered(1, (int32_t[]){0}, 1);
    produce_and_offload(10);
    struct fixture *clone = fixture_add_nodes(f->sim, "clone", settings, 1);
    sim_net_partition(f->sim, 1, 4);
    int64_t before = generation();
    AWAIT(generation() > before);
    produce_more(10);
    sim_disk_keep_copy(f->nodes[0].host.node);
    sim_disk_put_copy_of(clone->nodes[0].host.node, f->nodes[0].host.node);
    sim_store_faults(f->sim)->refused = 1; /* the original is late with its next generation */
    sim_node_start(clone->nodes[0].host.node);
    sim_run_for(f->sim, 700L * SIM_MS);
    sim_store_faults(f->sim)->refused = 0;
    AWAIT(store_access_on(&clone->nodes[0]) == STORE_ACCESS_BEHIND);
    ck_assert_uint_eq(changes_by(&clone->nodes[0]), 0);
    produce_and_offload(10);
    read_all_from(0);
    fixture_end(f);
    mem_free(clone);
}
END_TEST

START_TEST(a_clone_of_a_stopped_cluster_says_that_it_takes_the_store_and_the_original_keeps_out)
{
    begin_tiered(1, (int32_t[]){0}, 1);
    produce_and_offload(10);
    struct fixture *clone = fixture_add_nodes(f->sim, "clone", settings, 1);
    sim_net_partition(f->sim, 1, 4);
    AWAIT(asked_image()->store_owner.next_generation == 0);
    sim_node_crash(f->nodes[0].host.node, SIM_CRASH_PROCESS);
    sim_disk_keep_copy(f->nodes[0].host.node);
    sim_disk_put_copy_of(clone->nodes[0].host.node, f->nodes[0].host.node);
    ck_assert_uint_eq(sim_mark_count(f->sim, "a cluster resumed an idle object store"), 0);
    sim_node_start(clone->nodes[0].host.node);
    AWAIT(changes_by(&clone->nodes[0]) > 0);
    sim_node_start(f->nodes[0].host.node);
    AWAIT(sim_mark_count(f->sim, "a broker kept out of the object store") > 0);
    ck_assert_uint_eq(sim_mark_count(f->sim, "a cluster resumed an idle object store"), 1);
    fixture_end(f);
    mem_free(clone);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_cluster_without_tiered_topics_leaves_its_store_alone),
        TEST_LOOP(o_owner_a_second_cluster_with_the_same_id_keeps_out, 0, 2),
        TEST_LOOP(o_owner_a_cluster_that_keeps_out_does_not_delete_the_objects_of_a_deleted_topic, 0, OWNER_TROUBLES),
        TEST(o_owner_an_emptied_store_needs_no_command_once_it_is_given_up),
        TEST(o_owner_a_clone_does_not_claim_the_emptied_store_of_its_original),
        TEST(o_owner_an_order_to_take_over_counts_once),
        TEST_LOOP(o_owner_an_older_owner_object_needs_no_command, 0, 2),
        TEST_LOOP(o_owner_after_recover_one_late_write_is_no_sign_of_life, 0, 2),
        TEST(o_owner_a_clone_does_not_get_ahead_of_its_living_original),
        TEST(a_clone_of_a_stopped_cluster_says_that_it_takes_the_store_and_the_original_keeps_out),
    };
    return check_main("tier_owner", tests, COUNT_OF(tests), NULL, NULL);
}
