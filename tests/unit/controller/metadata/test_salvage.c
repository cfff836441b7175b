/* controller/metadata/salvage: who leads after `skiff recover`. One partition has three replicas, and only its last one survives. */
#include "controller/control/partition_edit.h"
#include "controller/metadata/salvage.h"
#include "tests/support/suite.h"
#include "tests/unit/controller/control/metadata_fixture.h"

static struct meta meta;
static const struct image_partition *partition;
static int32_t lost[2], survivor;

static void setup(void)
{
    meta_init(&meta, 3);
    meta_start_brokers(&meta, 3);
    ck_assert_int_eq(meta_create_topic(&meta, "t", 1, 3, 2), 0);
    partition = meta_partition(&meta, "t", 0);
    memcpy(lost, image_replicas(partition).ids, sizeof lost);
    survivor = image_replicas(partition).ids[2];
}

static void teardown(void) { meta_deinit(&meta); }
static void salvage(void) { image_salvage(&meta.image, 1, (struct node_ids){lost, 2}, NULL); }

/* The lost ones have empty disks. */
static void start_broker(int32_t id, bool is_flushing)
{
    struct claim claim = {.id = id,
                          .incarnation = 2,
                          .directory = (uint64_t)id + (id == survivor ? 1 : 100),
                          .written_epoch = image_broker_get(&meta.image, id)->epoch,
                          .is_flushing = is_flushing};
    ck_assert_int_eq(meta_register(&meta, &claim, PREVIOUS_IS_GONE).error, KAFKA_NONE);
    ck_assert_int_eq(meta_heartbeat(&meta, id, false, false), HEARTBEAT_UNFENCE);
    meta_report_log(&meta, "t", id, id == survivor ? 10 : 0);
}

START_TEST(a_survivor_in_sync_is_waited_for_even_where_unclean_elections_were_allowed)
{
    records_add_config(meta.control.records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_BROKER, "", "unclean.leader.election.enable", "true");
    meta_commit(&meta);
    salvage();
    for (int i = 0; i < 2; i++) start_broker(lost[i], true);
    ck_assert_int_eq(partition->leader, NO_LEADER);
    start_broker(survivor, true);
    ck_assert_int_eq(partition->leader, survivor);
    ck_assert(!partition->recovering);
    ck_assert_int_gt(partition->leader_epoch, 1000000);
    ck_assert_int_gt(meta.image.next_producer_id, 1000000);
}
END_TEST

/* 0: log.flush.policy=os, which elects by itself; 1: the operator asks for the election. */
START_TEST(an_unclean_election_prefers_the_survivor_to_empty_disks)
{
    struct partition_edit edit;
    cluster_fence_broker(&meta.control, survivor);
    meta_commit(&meta);
    salvage();
    for (int i = 0; i < 2; i++) start_broker(lost[i], _i);
    ck_assert_int_eq(partition->leader, NO_LEADER);
    start_broker(survivor, _i);
    ck_assert_int_eq(partition->leader, _i ? NO_LEADER : survivor);
    partition_edit_begin(&edit, &meta.control, image_topic_by_name(&meta.image, SLICE_LITERAL("t")), 0);
    edit.is_unclean_allowed = true;
    (void)partition_edit_finish(&edit);
    ck_assert_int_eq(edit.after.leader, survivor);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_survivor_in_sync_is_waited_for_even_where_unclean_elections_were_allowed),
        TEST_LOOP(an_unclean_election_prefers_the_survivor_to_empty_disks, 0, 2),
    };
    return check_main("salvage", tests, COUNT_OF(tests), setup, teardown);
}
