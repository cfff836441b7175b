/* The quick walk over records accepts what the iterator accepts, and nothing else: consumers read as the iterator does. */
#include "common/prng.h"
#include "proto/records/record_walk.h"
#include "tests/support/suite.h"

#define OPENED_MAX ((size_t)16 << 20)

static struct slice random_bytes(struct prng *prng, uint8_t *space, size_t max)
{
    if (prng_chance(prng, 1, 8)) return SLICE_NULL;
    size_t n = prng_below(prng, 1 + prng_below(prng, max));
    memset(space, (int)prng_below(prng, 256), n);
    return slice_make(space, n);
}

/* Few records are large enough to pass several windows. */
static struct buf *random_batch(struct prng *prng)
{
    static uint8_t key[300], value[300000], text[40];
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    record_batch_spec_init(&spec);
    record_batch_builder_init(&builder, &spec);
    for (uint64_t i = 0, count = 1 + prng_below(prng, 300); i < count; i++) {
        struct record_header headers[3] = {{SLICE_LITERAL("id"), random_bytes(prng, text, sizeof text)}, {SLICE_LITERAL(""), SLICE_NULL}};
        headers[2] = headers[0];
        size_t value_max = prng_chance(prng, 1, 100) ? sizeof value : 200;
        record_batch_builder_add(&builder, (int64_t)(prng_next(prng) >> (1 + prng_below(prng, 63))), random_bytes(prng, key, sizeof key),
                                 random_bytes(prng, value, value_max), headers, (int32_t)prng_below(prng, 4));
    }
    return record_batch_builder_finish(&builder);
}

static void damage(struct prng *prng, struct buf *plain)
{
    size_t size = plain->size - RECORD_BATCH_HEADER;
    for (uint64_t n = prng_below(prng, 4); n > 0; n--) {
        /* Numbers stand at the front more often than anywhere else. */
        size_t at = RECORD_BATCH_HEADER + prng_below(prng, prng_chance(prng, 1, 2) ? size : size < 64 ? size : 64);
        plain->data[at] = (uint8_t)(prng_chance(prng, 1, 2) ? plain->data[at] ^ 1 << prng_below(prng, 8) : (int)prng_below(prng, 256));
    }
    if (prng_chance(prng, 1, 8)) plain->size -= prng_below(prng, size);
}

static void compare(struct record_walker *walker, const struct record_batch *batch)
{
    const struct record_batch_rules rules = {.decompressed_max = OPENED_MAX, .timestamp_min = INT64_MIN, .timestamp_max = INT64_MAX};
    struct record_iterator it;
    struct record_fault fault;
    int64_t max_timestamp = NO_TIMESTAMP;
    bool is_misnumbered = false;
    ck_assert_int_eq(record_iterator_init(&it, batch, OPENED_MAX), ERR_OK);
    for (struct record record; record_iterator_next(&it, &record);) {
        if (record.timestamp > max_timestamp) max_timestamp = record.timestamp;
        is_misnumbered |= record.offset_delta != it.index - 1;
    }
    struct record_walk walk = record_walk(walker, batch, record_batch_payload(batch), false, &rules, &fault, 1);
    ck_assert_int_eq(walk.err, ERR_OK);
    ck_assert_int_eq(walk.index, it.index);
    ck_assert_int_eq(walk.is_whole, record_iterator_is_whole(&it));
    ck_assert_int_eq(walk.max_timestamp, max_timestamp);
    ck_assert_int_eq(walk.is_misnumbered, is_misnumbered);
    record_iterator_deinit(&it);
}

START_TEST(the_quick_walk_agrees_with_the_iterator)
{
    static const enum compression codecs[] = {COMPRESSION_NONE, COMPRESSION_LZ4, COMPRESSION_ZSTD, COMPRESSION_SNAPPY, COMPRESSION_GZIP};
    struct record_walker *walker = record_walker_create();
    struct prng prng;
    prng_init(&prng, (uint64_t)_i);
    for (int round = 0; round < 80; round++) {
        struct record_batch head, batch;
        struct buf *plain = random_batch(&prng), *packed = NULL;
        ck_assert_int_eq(record_batch_parse(buf_slice(plain), &head), ERR_OK);
        damage(&prng, plain);
        struct slice records = slice_make(plain->data + RECORD_BATCH_HEADER, plain->size - RECORD_BATCH_HEADER);
        enum compression codec = codecs[prng_below(&prng, sizeof codecs / sizeof *codecs)];
        ck_assert_int_eq(record_batch_convert(&head, records, codec, compression_default_level(codec), &packed), ERR_OK);
        ck_assert_int_eq(record_batch_parse(buf_slice(packed), &batch), ERR_OK);
        compare(walker, &batch);
        buf_unref(plain);
        buf_unref(packed);
    }
    record_walker_destroy(walker);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(the_quick_walk_agrees_with_the_iterator, 0, 10),
    };
    return check_main("record_walk", tests, COUNT_OF(tests), NULL, NULL);
}
