/* The direct codec of partition records, compared with protobuf-c. */
#include "common/mem.h"
#include "common/prng.h"
#include "controller/metadata/partition_codec.h"
#include "proto/pb.h"
#include "tests/support/suite.h"

#define ROUNDS 3000

static struct uuid topic_id = {{1, 2, 3}};

/* Of any length, and often 0. */
static int32_t draw_number(struct prng *prng, bool is_any)
{
    return is_any ? (int32_t)prng_range(prng, INT32_MIN, INT32_MAX) : (int32_t)(prng_below(prng, 1 << 30) >> prng_below(prng, 40));
}

static uint32_t draw_ids(struct prng *prng, bool is_any, int32_t *ids)
{
    uint32_t count = prng_chance(prng, 1, is_any ? 2 : 30) ? REPLICAS_MAX : (uint32_t)prng_below(prng, 3);
    for (uint32_t i = 0; i < count; i++) ids[i] = draw_number(prng, is_any);
    return count;
}

static void draw_state(struct prng *prng, bool is_any, struct partition_state *s, Skiff__PartitionState *pb)
{
    skiff__partition_state__init(pb);
    pb->leader = s->leader = draw_number(prng, is_any) - !is_any;
    pb->last_known_leader = s->last_known_leader = draw_number(prng, is_any) - !is_any;
    pb->leader_epoch = s->leader_epoch = draw_number(prng, is_any);
    pb->partition_epoch = s->partition_epoch = draw_number(prng, is_any);
    pb->unclean_epoch = s->unclean_epoch = draw_number(prng, is_any);
    pb->elr_epoch = s->elr_epoch = draw_number(prng, is_any);
    pb->recovering = s->recovering = prng_chance(prng, 1, 2);
    pb->leader_acks = s->leader_acks = (enum leader_acks)prng_below(prng, LEADER_ACKS_ENDING + 1);
    pb->flush_rule = s->flush_rule = (enum flush_rule)prng_below(prng, FLUSH_FSYNC + 1);
    pb->has_crashed_elr = s->has_crashed_elr = prng_chance(prng, 1, 2);
    pb->n_isr = s->isr_count = draw_ids(prng, is_any, pb->isr = s->isr);
    pb->n_elr = s->elr_count = draw_ids(prng, is_any, pb->elr = s->elr);
    pb->n_adding = s->adding_count = draw_ids(prng, is_any, pb->adding = s->adding);
    pb->n_removing = s->removing_count = draw_ids(prng, is_any, pb->removing = s->removing);
    s->replica_count = draw_ids(prng, is_any, s->replicas);
    s->has_new_replicas = prng_chance(prng, 1, 2);
}

START_TEST(it_writes_the_bytes_of_protobuf_c)
{
    struct prng prng;
    prng_init(&prng, 1);
    ck_assert_msg(skiff__partition_state__descriptor.n_fields == 14 && skiff__partition_record__descriptor.n_fields == 4 &&
                      skiff__partition_change_record__descriptor.n_fields == 4,
                  "partition_codec.c and this test must get the new field");
    for (int round = 0; round < ROUNDS; round++) {
        struct partition_state state;
        struct records ours = {0}, theirs = {0};
        Skiff__PartitionState pb;
        Skiff__PartitionRecord created = SKIFF__PARTITION_RECORD__INIT;
        Skiff__PartitionChangeRecord change = SKIFF__PARTITION_CHANGE_RECORD__INIT;
        draw_state(&prng, round % 10 == 0, &state, &pb);
        created.topic_id = change.topic_id = pb_uuid_data(&topic_id);
        created.partition = change.partition = draw_number(&prng, false);
        created.state = change.state = &pb;
        created.replicas = change.replicas = state.replicas;
        created.n_replicas = state.replica_count;
        change.n_replicas = state.has_new_replicas ? state.replica_count : 0;
        RECORDS_ADD(&theirs, PARTITION, partition, &created);
        RECORDS_ADD(&theirs, PARTITION_CHANGE, partition_change, &change);
        records_add_partition(&ours, topic_id, created.partition, (struct node_ids){state.replicas, state.replica_count}, &state);
        records_add_partition_change(&ours, topic_id, change.partition, &state);
        ck_assert(slice_equal(writer_slice(&ours.open), writer_slice(&theirs.open)));
        records_deinit(&ours);
        records_deinit(&theirs);
    }
}
END_TEST

/* Returns whether the codec reads the bytes. If so, protobuf-c must read the same record. */
static bool read_and_compare(struct slice bytes)
{
    struct decoded_change change = {.record = SKIFF__PARTITION_CHANGE_RECORD__INIT, .state = SKIFF__PARTITION_STATE__INIT};
    struct slice rest = bytes;
    struct arena arena;
    if (!partition_codec_read_change(&rest, &change)) return false;
    arena_init(&arena, SIZE_MAX);
    const Skiff__MetadataBatch *batch = pb_unpack(&skiff__metadata_batch__descriptor, slice_make(bytes.p, bytes.n - rest.n), &arena);
    ck_assert(batch && batch->n_records == 1 && !pb_has_unknown(&batch->base) && batch->records[0]->version == 0);
    ck_assert(batch->records[0]->body_case == SKIFF__METADATA_RECORD__BODY_PARTITION_CHANGE);
    struct buf *ours = pb_pack(&change.record.base), *theirs = pb_pack(&batch->records[0]->partition_change->base);
    ck_assert(slice_equal(buf_slice(ours), buf_slice(theirs)));
    buf_unref(ours);
    buf_unref(theirs);
    arena_deinit(&arena);
    return true;
}

START_TEST(it_reads_what_protobuf_c_reads_or_declines)
{
    struct prng prng;
    prng_init(&prng, 2);
    for (int round = 0; round < ROUNDS; round++) {
        struct partition_state state;
        struct writer w = {0};
        Skiff__PartitionState pb;
        bool is_any = round % 10 == 0;
        draw_state(&prng, is_any, &state, &pb);
        partition_codec_write_change(&w, topic_id, draw_number(&prng, false), &state);
        struct buf *bytes = buf_copy(writer_slice(&w));
        ck_assert(read_and_compare(buf_slice(bytes)) || is_any);
        ck_assert(!read_and_compare(slice_make(bytes->data, prng_below(&prng, bytes->size))));
        for (int flips = 0; flips < 5; flips++) {
            bytes->data[prng_below(&prng, bytes->size)] ^= (uint8_t)(1 << prng_below(&prng, 8));
            (void)read_and_compare(buf_slice(bytes));
        }
        buf_unref(bytes);
        writer_deinit(&w);
    }
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(it_writes_the_bytes_of_protobuf_c),
        TEST(it_reads_what_protobuf_c_reads_or_declines),
    };
    return check_main("partition_codec", tests, COUNT_OF(tests), NULL, NULL);
}
