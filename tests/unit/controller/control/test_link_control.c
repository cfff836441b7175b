/* Changes of a link that reach the controller late, because the command that sent them had timed out. */
#include "controller/control/link_control.h"
#include "controller/metadata/features.h"
#include "controller/metadata/links.h"
#include "proto/pb_build.h"
#include "tests/support/suite.h"
#include "tests/unit/controller/control/metadata_fixture.h"

static struct meta meta;

static enum kafka_error send_change(Skiff__LinkChange *change)
{
    struct slice summary = SLICE_NULL;
    change->name = pb_lend("east");
    struct buf *bytes = pb_pack(&change->base);
    enum kafka_error error = link_change(&meta.control, buf_slice(bytes), &summary).error;
    meta_commit(&meta);
    buf_unref(bytes);
    return error;
}

static void cut_topic(enum link_action action)
{
    Skiff__LinkChange *change = PB_NEW(&meta.arena, link_change);
    Skiff__LinkTopicChange *topic = PB_NEW(&meta.arena, link_topic_change);
    Skiff__LinkPartitionChange *cut = PB_NEW(&meta.arena, link_partition_change);
    change->action = action;
    change->link = PB_NEW(&meta.arena, link);
    change->link->name = change->link->cluster_id = pb_lend("east");
    change->link->source = pb_lend("east:9092");
    topic->name = pb_lend("t");
    cut->leader_epoch = meta_partition(&meta, "t", 0)->leader_epoch;
    cut->to = PB_NEW(&meta.arena, linked_partition);
    PB_ADD(&meta.arena, topic, partitions, cut);
    PB_ADD(&meta.arena, change, topics, topic);
    ck_assert_int_eq(send_change(change), KAFKA_NONE);
}

static uint64_t generation(void) { return link_ahead_read(&meta.image, "east", &meta.arena)->generation; }
static bool has_ended(void) { return linked_topic_read(image_topic_by_name(&meta.image, SLICE_LITERAL("t")), &meta.arena)->has_ended; }

static enum kafka_error end_link(const uint64_t *seen)
{
    Skiff__LinkChange *change = PB_NEW(&meta.arena, link_change);
    change->action = LINK_END;
    if (seen) {
        change->ahead = PB_NEW(&meta.arena, link_ahead);
        change->ahead->generation = *seen;
    }
    return send_change(change);
}

/* The tools of 0.2.0 name no generation. */
START_TEST(an_end_that_was_sent_before_a_cut_is_refused)
{
    meta_init(&meta, 1);
    records_add_feature(&meta.records, FEATURE_SKIFF, SKIFF_LEVEL_STANDBY);
    meta_commit(&meta);
    meta_start_brokers(&meta, 1);
    ck_assert_int_eq(meta_create_topic(&meta, "t", 1, 1, 1), KAFKA_NONE);
    cut_topic(LINK_CREATE);
    uint64_t seen = generation();
    cut_topic(LINK_RESYNC);
    ck_assert_int_eq(end_link(&seen), KAFKA_FENCED_LEADER_EPOCH);
    ck_assert(!has_ended());
    seen = generation();
    ck_assert_int_eq(end_link(_i ? &seen : NULL), KAFKA_NONE);
    ck_assert(has_ended());
    meta_deinit(&meta);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST_LOOP(an_end_that_was_sent_before_a_cut_is_refused, 0, 2)};
    return check_main("link_control", tests, COUNT_OF(tests), NULL, NULL);
}
