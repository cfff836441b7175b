/* Writes JSON in Avro's binary encoding. A union's value may be plain, or wrapped in an object that names its branch. */
#include "broker/registry/formats/avro_internal.h"
#include "broker/registry/formats/value_internal.h"

#include <inttypes.h>

struct avro_writer {
    struct value_codec *codec;
    bool in_default; /* the JSON is a default from the schema, where no union is wrapped */
};

static bool avro_write_datum(struct avro_writer w, const struct avro_type *type, const struct tree *json);

static void avro_put_long(struct value_codec *codec, int64_t number) { value_put_varint(codec, value_zigzag(number)); }

static void avro_put_string_bytes(struct value_codec *codec, struct slice text)
{
    avro_put_long(codec, (int64_t)text.n);
    value_put(codec, text);
}

/* The unscaled number in two's complement, as short as the type allows. Null if it does not fit. */
static struct slice avro_bytes_of_decimal(struct value_codec *codec, const struct avro_type *type, struct avro_decimal decimal,
                                          const struct tree *json)
{
    struct decimal number;
    if (!decimal_parse(json->text, &number) || number.exponent + decimal.scale < 0) return SLICE_NULL;
    int64_t digits = decimal_digit_count(&number) ? (int64_t)decimal_digit_count(&number) + number.exponent + decimal.scale : 0;
    if (digits > decimal.precision) return SLICE_NULL;
    uint8_t *bytes = work_alloc(&codec->work, AVRO_DECIMAL_BYTES_MAX);
    work_spend(&codec->work, 4 * (size_t)digits);
    for (size_t digit = 0; digit < (size_t)digits; digit++) {
        unsigned carry = decimal_digit(&number, digit);
        for (size_t i = AVRO_DECIMAL_BYTES_MAX; i > 0; i--, carry >>= 8) {
            carry += 10u * bytes[i - 1];
            bytes[i - 1] = (uint8_t)carry;
        }
    }
    if (number.is_negative) avro_negate(bytes, AVRO_DECIMAL_BYTES_MAX);
    size_t size = AVRO_DECIMAL_BYTES_MAX;
    for (; size > 1 && size > (size_t)type->size && bytes[0] == (bytes[1] & 0x80 ? 0xff : 0); size--) bytes++;
    return type->kind == AVRO_FIXED && size != (size_t)type->size ? SLICE_NULL : slice_make(bytes, size);
}

/* One byte for each character. Null if one is above U+00FF. */
static struct slice avro_bytes_of_string(struct work *work, struct slice text)
{
    uint8_t *bytes = work_alloc(work, text.n);
    size_t size = 0;
    work_spend(work, text.n / 8);
    for (size_t i = 0; i < text.n; i++) {
        uint8_t first = text.p[i];
        if (first > 0xc3) return SLICE_NULL;
        bytes[size++] = (uint8_t)(first < 0x80 ? first : first << 6 | (text.p[++i] & 0x3f));
    }
    return slice_make(bytes, size);
}

/* The content of a bytes or a fixed. Null after a refusal. */
static struct slice avro_bytes_of(struct avro_writer w, const struct avro_type *type, const struct tree *json)
{
    struct value_codec *codec = w.codec;
    struct avro_decimal decimal;
    bool is_decimal = avro_decimal_of(&codec->work, type, &decimal);
    if (is_decimal && tree_is_number(json)) {
        struct slice bytes = avro_bytes_of_decimal(codec, type, decimal, json);
        if (!bytes.p) {
            (void)value_refuse(codec, "%.*s does not fit a decimal with the precision %" PRId64 " and the scale %" PRId64,
                               BRIEF(json->text), decimal.precision, decimal.scale);
        }
        return bytes;
    }
    struct slice bytes = json->kind == TREE_STRING ? avro_bytes_of_string(&codec->work, json->text) : SLICE_NULL;
    if (is_decimal && !w.in_default && bytes.p && avro_is_typed_by_person(bytes)) {
        (void)value_expected(codec, "a decimal without quotes", json);
        return SLICE_NULL;
    }
    if (!bytes.p) (void)value_expected(codec, is_decimal ? "a decimal" : "bytes as a string of the characters U+0000 to U+00FF", json);
    if (!bytes.p || type->kind == AVRO_BYTES || bytes.n == (size_t)type->size) return bytes;
    (void)value_refuse(codec, "expected %" PRId64 " bytes, but found %zu", type->size, bytes.n);
    return SLICE_NULL;
}

static bool avro_write_fields(struct avro_writer w, const struct avro_type *type, const struct tree *json)
{
    struct value_codec *codec = w.codec;
    ITEMS_FOR_EACH (&codec->work, json->items, const struct tree, member) {
        value_at_name(codec, member->name);
        if (!w.in_default && !items_find(&codec->work, type->by_name, member->name))
            return value_refuse(codec, "the record %.*s has no such field", BRIEF(type->name));
    }
    ITEMS_FOR_EACH (&codec->work, type->members, const struct avro_field, field) {
        const struct tree *given = items_find(&codec->work, json->by_name, field->name);
        value_at_name(codec, field->name);
        if (!given && !field->initial) return value_refuse(codec, "it is missing, and has no default");
        if (!avro_write_datum((struct avro_writer){codec, w.in_default || !given}, field->type, given ? given : field->initial))
            return false;
    }
    return true;
}

static bool avro_write_items(struct avro_writer w, const struct avro_type *type, const struct tree *json)
{
    if (json->items.count > 0) avro_put_long(w.codec, json->items.count);
    ITEMS_FOR_EACH (&w.codec->work, json->items, const struct tree, item) {
        value_at_index(w.codec, item_at);
        if (type->kind == AVRO_MAP) {
            value_at_name(w.codec, item->name);
            avro_put_string_bytes(w.codec, item->name);
        }
        if (!avro_write_datum(w, type->element, item)) return false;
    }
    avro_put_long(w.codec, 0);
    return true;
}

static bool avro_write_nested(struct avro_writer w, const struct avro_type *type, const struct tree *json)
{
    bool is_array = type->kind == AVRO_ARRAY;
    if (json->kind != (is_array ? TREE_ARRAY : TREE_OBJECT)) return value_expected(w.codec, is_array ? "an array" : "an object", json);
    if (!value_enter(w.codec)) return false;
    return value_leave(w.codec, type->kind == AVRO_RECORD ? avro_write_fields(w, type, json) : avro_write_items(w, type, json));
}

static bool avro_write_branch(struct avro_writer w, const struct avro_type *type, int64_t index, const struct tree *json)
{
    avro_put_long(w.codec, index);
    return avro_write_datum(w, type->members.at[index], json);
}

static bool avro_try_branch(struct avro_writer w, const struct avro_type *type, int64_t index, const struct tree *json)
{
    size_t size = writer_size(&w.codec->out);
    w.codec->trials++;
    bool fits = avro_write_branch(w, type, index, json);
    w.codec->trials--;
    if (!fits) value_truncate(w.codec, size);
    return fits;
}

static bool avro_refuse_union(struct value_codec *codec, const struct avro_type *type, const struct tree *json)
{
    struct text names = {.work = &codec->work};
    ITEMS_FOR_EACH (&codec->work, type->members, const struct avro_type, branch) {
        text_put(&names, branch_at > 0 ? ", " : "");
        text_add(&names, branch->name);
    }
    return value_expected(codec, (const char *)work_printf(&codec->work, "one of [%.*s]", BRIEF(text_slice(&names))).p, json);
}

/* The first of the branches that round least, so that a long or a decimal keeps the digits that a double before it would lose. A default
 * has the first branch that fits, as in Avro. */
static bool avro_write_best_branch(struct avro_writer w, const struct avro_type *type, const struct tree *json)
{
    struct value_codec *codec = w.codec;
    size_t start = writer_size(&codec->out);
    uint64_t before = codec->avro_rounding, least = UINT64_MAX;
    struct slice best = SLICE_NULL;
    for (uint32_t i = 0; i < type->members.count; i++) {
        codec->avro_rounding = before;
        if (!avro_try_branch(w, type, i, json)) continue;
        if (codec->avro_rounding == before || w.in_default || codec->work.failed) return true;
        if (codec->avro_rounding < least) {
            least = codec->avro_rounding;
            best = work_copy(&codec->work, slice_make(codec->out.buf->data + start, writer_size(&codec->out) - start));
        }
        value_truncate(codec, start);
    }
    codec->avro_rounding = best.p ? least : before;
    value_put(codec, best);
    return best.p != NULL;
}

/* Takes the branch that a wrapper names, or else the best that fits. If none does, the one that was meant explains why. */
static bool avro_write_union(struct avro_writer w, const struct avro_type *type, const struct tree *json)
{
    struct value_codec *codec = w.codec;
    const struct tree *wrapped = !w.in_default && json->kind == TREE_OBJECT && json->items.count == 1 ? json->items.at[0] : NULL;
    int64_t named = wrapped ? avro_branch_named(&codec->work, type, wrapped->name) : -1;
    const struct avro_type *only = avro_only_branch(type);
    if (named < 0 && only && json->kind != TREE_NULL) return avro_write_branch(w, type, only != type->members.at[0], json);
    if (named >= 0 && avro_try_branch(w, type, named, wrapped)) return true;
    /* Avro's own JSON has a decimal's bytes in a string. One that we do not take must not become the entry of a map instead. */
    if (named >= 0 && wrapped->kind == TREE_STRING && avro_decimal_of(&codec->work, type->members.at[named], &(struct avro_decimal){0}))
        return avro_write_branch(w, type, named, wrapped);
    if (avro_write_best_branch(w, type, json)) return true;
    if (codec->trials > 0) return false;
    return named >= 0 ? avro_write_branch(w, type, named, wrapped) : avro_refuse_union(codec, type, json);
}

static bool avro_write_symbol(struct value_codec *codec, const struct avro_type *type, const struct tree *json)
{
    ITEMS_FOR_EACH (&codec->work, type->members, const struct slice, symbol) {
        if (json->kind != TREE_STRING || !work_same(&codec->work, *symbol, json->text)) continue;
        avro_put_long(codec, symbol_at);
        return true;
    }
    return codec->trials == 0 &&
           value_expected(codec, (const char *)work_printf(&codec->work, "a symbol of %.*s", BRIEF(type->name)).p, json);
}

static bool avro_write_datum(struct avro_writer w, const struct avro_type *type, const struct tree *json)
{
    struct value_codec *codec = w.codec;
    struct decimal number;
    uint64_t bits = 0;
    if (!work_goes_on(&codec->work)) return false;
    switch (type->kind) {
    case AVRO_NULL: return json->kind == TREE_NULL || value_expected(codec, "null", json);
    case AVRO_BOOLEAN:
        if (json->kind != TREE_BOOLEAN) return value_expected(codec, "true or false", json);
        value_put_varint(codec, slice_equal_str(json->text, "true"));
        return true;
    case AVRO_INT:
    case AVRO_LONG:
        if (!tree_is_number(json) || !decimal_parse(json->text, &number) ||
            !decimal_to_integer(&number, type->kind == AVRO_INT ? 32 : 64, true, &bits))
            return value_expected(codec, type->kind == AVRO_INT ? "an int (32 bits)" : "a long (64 bits)", json);
        avro_put_long(codec, (int64_t)bits);
        return true;
    case AVRO_FLOAT:
    case AVRO_DOUBLE: {
        size_t size = type->kind == AVRO_FLOAT ? sizeof(float) : sizeof(double);
        if (!value_parse_real(codec, json, size, false, &bits))
            return value_expected(codec, size == sizeof(float) ? "a float" : "a double", json);
        if (codec->trials > 0 && !w.in_default && !value_real_keeps_digits(&codec->work, json, bits, size))
            codec->avro_rounding += sizeof(double) / size;
        value_put_little_endian(codec, bits, size);
        return true;
    }
    case AVRO_STRING:
        if (json->kind != TREE_STRING) return value_expected(codec, "a string", json);
        avro_put_string_bytes(codec, json->text);
        return true;
    case AVRO_BYTES:
    case AVRO_FIXED: {
        struct slice bytes = avro_bytes_of(w, type, json);
        bool is_root = type == ((const struct avro_schema *)codec->parsed)->root; /* see avro_read_value() */
        if (type->kind == AVRO_BYTES && !is_root) avro_put_long(codec, (int64_t)bytes.n);
        value_put(codec, bytes);
        return bytes.p != NULL;
    }
    case AVRO_ENUM: return avro_write_symbol(codec, type, json);
    case AVRO_UNION: return avro_write_union(w, type, json);
    case AVRO_ARRAY:
    case AVRO_MAP:
    case AVRO_RECORD: break;
    }
    return avro_write_nested(w, type, json);
}

bool avro_write_value(struct value_codec *codec, struct slice, const struct tree *json)
{
    return avro_write_datum((struct avro_writer){.codec = codec}, ((const struct avro_schema *)codec->parsed)->root, json);
}
