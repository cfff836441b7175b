/* Generated code must give what the interpreter gives: the same bytes, fields, errors and use of limits. */
#include "proto/api.h"
#include "proto/codec_hot.h"
#include "tests/support/codec_text.h"
#include "tests/support/suite.h"

#define ROUNDS 150

static bool is_hot_off;

const struct hot_codec *__real_hot_codec_of(enum kmsg kmsg);
const struct hot_codec *__wrap_hot_codec_of(enum kmsg kmsg);
const struct hot_codec *__wrap_hot_codec_of(enum kmsg kmsg) { return is_hot_off ? NULL : __real_hot_codec_of(kmsg); }

struct sample {
    enum kmsg kmsg;
    int16_t version;
    struct arena arena;
    struct prng prng;
    const void *message;
    struct slice bytes;
    struct decode_limits limits;
    size_t arena_cap;
};

/* Writes every field, also those that the version lacks. */
static void dump_struct(struct writer *out, uint16_t of, const uint8_t *base)
{
    const struct schema_field *first = &schema_fields[schema_structs[of].field_first];
    for (const struct schema_field *field = first; field < first + schema_structs[of].field_count; field++) {
        const void *at = base + field->offset;
        const int32_t count = field->flags & SCHEMA_ARRAY ? *array_count_const(at) : 1;
        const uint8_t *element = field->flags & SCHEMA_ARRAY ? *(const uint8_t *const *)at : at;
        const size_t size =
            field->type == SCHEMA_STRUCT ? schema_structs[field->of].size : op_element_size(&(struct schema_op){.type = field->type});
        writer_i32(out, count);
        for (int32_t i = 0; i < count; i++, element += size) {
            if (field->type == SCHEMA_STRUCT) {
                dump_struct(out, field->of, element);
                continue;
            }
            struct slice value = wire_sizes[field->type] ? slice_make(element, size) : *(const struct slice *)(const void *)element;
            writer_i64(out, slice_is_null(value) ? -1 : (int64_t)value.n);
            writer_bytes(out, value);
        }
    }
}

static void trace_decoding(struct sample *s, struct writer *out)
{
    struct decode_limits limits = s->limits;
    struct reader r = reader_make(s->bytes);
    void *message = arena_alloc(&s->arena, codec_struct_size(s->kmsg));
    for (int is_limited = 0; is_limited < 2; is_limited++) {
        struct arena arena;
        arena_init(&arena, s->arena_cap);
        writer_uvarint(out, is_limited ? codec_decode_limited(s->kmsg, s->version, s->bytes, &limits, &arena, message)
                                       : codec_decode(s->kmsg, s->version, &r, &arena, message));
        const size_t counts[] = {
            arena.used, r.left, limits.entries, limits.field_bytes, limits.has_too_many_entries, limits.has_too_many_bytes};
        writer_bytes(out, slice_make(counts, sizeof counts));
        dump_struct(out, schema_messages[s->kmsg].root, message);
        arena_deinit(&arena);
    }
}

static void note_records(void *context, size_t position, struct slice records)
{
    writer_uvarint(context, position);
    writer_bytes(context, records);
}

static void trace_encoding(struct sample *s, struct writer *out)
{
    struct writer left_out = {0};
    size_t records = 0;
    writer_uvarint(out, codec_encode(s->kmsg, s->version, s->message, out));
    writer_uvarint(out, codec_encode_pieces(s->kmsg, s->version, s->message, out, note_records, &left_out, &records));
    writer_uvarint(out, records);
    writer_bytes(out, writer_slice(&left_out));
    if (schema_messages[s->kmsg].kind == SCHEMA_RESPONSE)
        writer_uvarint(out, codec_encode_answer(schema_messages[s->kmsg].key, s->version, s->message, out));
    writer_deinit(&left_out);
}

static void compare(struct sample *s, void (*trace)(struct sample *s, struct writer *out))
{
    struct writer interpreted = {0}, generated = {0};
    is_hot_off = true;
    trace(s, &interpreted);
    is_hot_off = false;
    trace(s, &generated);
    if (!slice_equal(writer_slice(&interpreted), writer_slice(&generated))) ck_abort_msg("%s v%d differs", codec_name(s->kmsg), s->version);
    writer_deinit(&interpreted);
    writer_deinit(&generated);
}

static void for_each_sample(void (*check)(struct sample *s, struct buf *encoded))
{
    for (enum kmsg kmsg = 0; kmsg < KMSG_COUNT; kmsg++) {
        const struct schema_message *schema = &schema_messages[kmsg];
        for (int i = schema->version_min * ROUNDS; hot_codec_of(kmsg) && i / ROUNDS <= schema->version_max; i++) {
            struct sample s = {kmsg, (int16_t)(i / ROUNDS), .limits = {.entries = SIZE_MAX, .field_bytes = SIZE_MAX},
                               .arena_cap = SIZE_MAX};
            struct writer w = {0};
            arena_init(&s.arena, SIZE_MAX);
            prng_init(&s.prng, (uint64_t)i);
            void *message = arena_alloc(&s.arena, codec_struct_size(kmsg));
            codec_randomize(kmsg, s.version, &s.prng, &s.arena, message);
            ASSERT(codec_encode(kmsg, s.version, message, &w) == ERR_OK);
            s.message = message;
            s.bytes = writer_slice(&w);
            check(&s, w.buf);
            writer_deinit(&w);
            arena_deinit(&s.arena);
        }
    }
}

/* The comparisons would also pass if generated code always gave up. */
static void check_valid(struct sample *s, struct buf *encoded)
{
    struct hot_reader in = {encoded->data, encoded->data + encoded->size, &s->arena, .entries = SIZE_MAX};
    ck_assert(hot_codec_of(s->kmsg)->decode(s->version, &in, arena_alloc(&s->arena, codec_struct_size(s->kmsg))) && in.at == in.end);
    ck_assert(hot_codec_of(s->kmsg)->measure(s->version, &(struct hot_writer){0}, s->message) || encoded->size > 0x80);
    compare(s, trace_decoding);
    compare(s, trace_encoding);
    s->version = (int16_t)prng_range(&s->prng, schema_messages[s->kmsg].version_min, schema_messages[s->kmsg].version_max);
    compare(s, trace_encoding);
}

static void check_damaged(struct sample *s, struct buf *encoded)
{
    static const uint8_t edges[] = {0, 1, 2, 0x7f, 0x80, 0x81, 0xff};
    for (int i = 0; i < 4; i++) {
        encoded->data[prng_below(&s->prng, encoded->size)] = edges[prng_below(&s->prng, sizeof edges)];
        compare(s, trace_decoding);
    }
    struct buf *cut = buf_copy(slice_make(encoded->data, prng_below(&s->prng, encoded->size)));
    s->bytes = buf_slice(cut);
    compare(s, trace_decoding);
    buf_unref(cut);
}

static void check_limited(struct sample *s, struct buf *encoded)
{
    s->limits.entries = prng_below(&s->prng, 12);
    s->limits.field_bytes = encoded->size + 1 - prng_below(&s->prng, 4);
    s->arena_cap = prng_below(&s->prng, 2000);
    compare(s, trace_decoding);
}

START_TEST(valid_messages_give_the_same_bytes_and_fields) { for_each_sample(check_valid); }
END_TEST

START_TEST(damaged_messages_give_the_same_errors) { for_each_sample(check_damaged); }
END_TEST

START_TEST(limits_are_used_up_alike) { for_each_sample(check_limited); }
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(valid_messages_give_the_same_bytes_and_fields),
        TEST(damaged_messages_give_the_same_errors),
        TEST(limits_are_used_up_alike),
    };
    return check_main("codec_hot", tests, COUNT_OF(tests), NULL, NULL);
}
