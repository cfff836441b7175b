/* The end of a link meets a cut of its logs. */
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

static void change_topic(enum link_action action, enum link_state state, int64_t offset)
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
    cut->to->state = state;
    cut->to->offset = offset;
    topic->topic_id = pb_uuid_data(&image_topic_by_name(&meta.image, SLICE_LITERAL("t"))->id);
    PB_ADD(&meta.arena, topic, partitions, cut);
    PB_ADD(&meta.arena, change, topics, topic);
    ck_assert_int_eq(send_change(change), KAFKA_NONE);
}

static uint64_t generation(void) { return link_ahead_read(&meta.image, "east", &meta.arena)->generation; }
static const Skiff__LinkedTopic *linked(void)
{
    return linked_topic_read(image_topic_by_name(&meta.image, SLICE_LITERAL("t")), &meta.arena);
}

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

static void begin_link(void)
{
    meta_init(&meta, 1);
    meta_start_brokers(&meta, 1);
    ck_assert_int_eq(meta_create_topic(&meta, "t", 1, 1, 1), KAFKA_NONE);
    change_topic(LINK_CREATE, LINK_CUTTING, 55);
}

/* The tools of 0.2.0 name no generation. */
START_TEST(an_end_that_was_sent_before_a_cut_is_refused)
{
    begin_link();
    uint64_t seen = generation();
    change_topic(LINK_RESYNC, LINK_CUTTING, 55);
    ck_assert_int_eq(end_link(&seen), KAFKA_FENCED_LEADER_EPOCH);
    ck_assert(!linked()->has_ended);
    seen = generation();
    ck_assert_int_eq(end_link(_i ? &seen : NULL), KAFKA_NONE);
    ck_assert(linked()->has_ended);
    meta_deinit(&meta);
}
END_TEST

START_TEST(a_copy_ends_at_the_cut_that_its_leader_has_not_made)
{
    begin_link();
    ck_assert_int_eq(end_link(NULL), KAFKA_NONE);
    change_topic(LINK_REPORT, LINK_OWN, 57);
    ck_assert_uint_eq(linked()->partitions[0]->state, LINK_OWN);
    ck_assert_int_eq(linked()->partitions[0]->offset, 55);
    meta_deinit(&meta);
}
END_TEST

START_TEST(a_copy_without_id_that_a_change_of_source_leaves_out_fits_no_topic)
{
    begin_link();
    Skiff__LinkChange *change = PB_NEW(&meta.arena, link_change);
    change->action = LINK_RESYNC;
    change->link = PB_NEW(&meta.arena, link);
    change->link->name = pb_lend("east");
    change->link->source = pb_lend("east:9092");
    change->link->cluster_id = pb_lend(_i ? "rebuilt" : "east");
    ck_assert_int_eq(send_change(change), KAFKA_NONE);
    ck_assert_int_eq(linked_has_source(linked(), UUID_ZERO), !_i);
    ck_assert_int_eq(linked_has_source(linked(), (struct uuid){{7}}), !_i);
    meta_deinit(&meta);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST_LOOP(an_end_that_was_sent_before_a_cut_is_refused, 0, 2),
                                 TEST_LOOP(a_copy_without_id_that_a_change_of_source_leaves_out_fits_no_topic, 0, 2),
                                 TEST(a_copy_ends_at_the_cut_that_its_leader_has_not_made)};
    return check_main("link_control", tests, COUNT_OF(tests), NULL, NULL);
}
