/* Reads Avro's binary encoding, and prints it as JSON. */
#include "broker/registry/formats/avro_internal.h"
#include "broker/registry/formats/value_internal.h"
#include "common/array.h"
#include "common/charset.h"
#include "common/str.h"

#include <inttypes.h>

bool avro_decimal_of(struct work *work, const struct avro_type *type, struct avro_decimal *decimal)
{
    bool is_decimal = false, has_scale = true;
    *decimal = (struct avro_decimal){0};
    ITEMS_FOR_EACH (work, type->properties, const struct tree, property) {
        if (slice_equal_str(property->name, "logicalType")) is_decimal = slice_equal_str(property->text, "decimal");
        if (slice_equal_str(property->name, "scale")) has_scale = tree_integer(property, 0, AVRO_DECIMAL_DIGITS_MAX, &decimal->scale);
        if (slice_equal_str(property->name, "precision") && !tree_integer(property, 1, INT32_MAX, &decimal->precision)) return false;
    }
    if (decimal->precision > AVRO_DECIMAL_DIGITS_MAX) decimal->precision = AVRO_DECIMAL_DIGITS_MAX;
    return is_decimal && has_scale && decimal->precision > 0 && decimal->scale <= decimal->precision &&
           type->size <= AVRO_DECIMAL_BYTES_MAX;
}

bool avro_is_typed_by_person(struct slice text)
{
    struct decimal number;
    size_t digits = 0, letters = 0, joiners = 0, currencies = 0;
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        bool is_currency = c == '$' || c == 0xa3 || c == 0xa5; /* pound and yen */
        if ((c < ' ' || c > '~') && !is_currency) return false;
        digits += c >= '0' && c <= '9';
        letters += (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
        joiners += c == ' ' || c == '/' || c == '.' || c == '-';
        currencies += is_currency;
    }
    bool is_word = text.n >= 3 ? digits + letters + joiners == text.n : str_list_has(SLICE_LITERAL("-,--,?,NA"), text);
    if (is_word || (digits && currencies)) return true;
    return text.n == 0 || text.n >= 6 || digits >= 2 || decimal_parse(text, &number);
}

struct slice avro_logical_type(struct work *work, const struct avro_type *type)
{
    ITEMS_FOR_EACH (work, type->properties, const struct tree, property) {
        if (slice_equal_str(property->name, "logicalType")) return property->text;
    }
    return SLICE_NULL;
}

const struct avro_time *avro_time_of(struct work *work, const struct avro_type *type)
{
    static const struct avro_time times[] = {{"date", AVRO_INT, VALUE_TIME_DATE, 1, 86400000},
                                             {"timestamp-millis", AVRO_LONG, VALUE_TIME_INSTANT, 1, 1},
                                             {"timestamp-micros", AVRO_LONG, VALUE_TIME_INSTANT, 1000, 1},
                                             {"timestamp-nanos", AVRO_LONG, VALUE_TIME_INSTANT, 1000000, 1},
                                             {"local-timestamp-millis", AVRO_LONG, VALUE_TIME_LOCAL, 1, 1},
                                             {"local-timestamp-micros", AVRO_LONG, VALUE_TIME_LOCAL, 1000, 1},
                                             {"local-timestamp-nanos", AVRO_LONG, VALUE_TIME_LOCAL, 1000000, 1}};
    struct slice name = avro_logical_type(work, type);
    for (size_t i = 0; name.p && i < ARRAY_COUNT(times); i++) {
        if (type->kind == times[i].kind && slice_equal_str(name, times[i].name)) return &times[i];
    }
    return NULL;
}

const struct avro_type *avro_only_branch(const struct avro_type *type)
{
    if (type->members.count != 2) return type->members.count == 1 ? type->members.at[0] : NULL;
    const struct avro_type *first = type->members.at[0], *second = type->members.at[1];
    return first->kind == AVRO_NULL ? second : second->kind == AVRO_NULL ? first : NULL;
}

int64_t avro_branch_named(struct work *work, const struct avro_type *type, struct slice name)
{
    int64_t found = -1;
    ITEMS_FOR_EACH (work, type->members, const struct avro_type, branch) {
        if (work_same(work, branch->name, name)) return branch_at;
        if (found < 0 && work_same(work, branch->simple_name, name)) found = branch_at;
    }
    return found;
}

static bool avro_refuse_end(struct value_codec *codec, const char *what)
{
    return value_refuse(codec, "the data ends within this %s, or a number in it is too long", what);
}

static bool avro_read_sized(struct value_codec *codec, struct reader *in, const char *what, struct slice *bytes)
{
    int64_t size = reader_varint64(in);
    if (!reader_ok(in)) return avro_refuse_end(codec, what);
    if (size < 0 || (uint64_t)size > in->left)
        return value_refuse(codec, "this %s has the length %" PRId64 ", but %zu bytes are left", what, size, in->left);
    *bytes = reader_bytes(in, (size_t)size);
    return true;
}

static bool avro_read_string(struct value_codec *codec, struct reader *in, const char *what, struct slice *text)
{
    return avro_read_sized(codec, in, what, text) && (text_is_utf8(*text) || value_refuse(codec, "this %s is not valid UTF-8", what));
}

/* Divides a big-endian number by 10 in place, and returns the remainder. Sets *is_zero if nothing is left. */
static unsigned divide_by_ten(uint8_t *magnitude, size_t size, bool *is_zero)
{
    unsigned rest = 0;
    *is_zero = true;
    for (size_t i = 0; i < size; i++) {
        rest = rest << 8 | magnitude[i];
        magnitude[i] = (uint8_t)(rest / 10);
        rest %= 10;
        *is_zero &= magnitude[i] == 0;
    }
    return rest;
}

void avro_negate(uint8_t *number, size_t size)
{
    unsigned carry = 1;
    for (size_t i = size; i > 0; i--, carry >>= 8) {
        carry += (uint8_t)~number[i - 1];
        number[i - 1] = (uint8_t)carry;
    }
}

/* Prints nothing and returns false if the number has more digits than its type allows. */
static bool avro_print_decimal(struct value_codec *codec, struct slice bytes, struct avro_decimal decimal)
{
    uint8_t magnitude[AVRO_DECIMAL_BYTES_MAX];
    char text[3 * AVRO_DECIMAL_BYTES_MAX], *end = text + sizeof text, *start = end;
    if (bytes.n == 0 || bytes.n > sizeof magnitude) return false;
    memcpy(magnitude, bytes.p, bytes.n);
    bool is_negative = bytes.p[0] & 0x80, is_zero = false;
    if (is_negative) avro_negate(magnitude, bytes.n);
    for (int64_t digits = 0; !is_zero || digits <= decimal.scale; digits++) {
        if (!is_zero && digits == decimal.precision) return false;
        if (digits == decimal.scale && digits > 0) *--start = '.';
        *--start = (char)('0' + divide_by_ten(magnitude, bytes.n, &is_zero));
    }
    if (is_negative) *--start = '-';
    value_put(codec, slice_make(start, (size_t)(end - start)));
    return true;
}

/* Avro's JSON has each byte as the character of that number. */
static bool avro_print_bytes(struct value_codec *codec, const struct avro_type *type, struct slice bytes)
{
    struct avro_decimal decimal;
    if (!codec->prints) return true;
    if (avro_decimal_of(&codec->work, type, &decimal)) {
        if (avro_print_decimal(codec, bytes, decimal)) return true;
        if (avro_is_typed_by_person(bytes))
            return value_refuse(codec, "this decimal is empty or was written as text, not as an unscaled integer");
    }
    LOCAL_WRITER(text, 0);
    for (size_t i = 0; i < bytes.n && i <= VALUE_OUTPUT_MAX; i++) {
        uint8_t character[4];
        writer_bytes(&text, slice_make(character, charset_put_utf8(character, bytes.p[i])));
    }
    value_put_string(codec, writer_slice(&text));
    return true;
}

static void avro_print_integer(struct value_codec *codec, const struct avro_type *type, int64_t number)
{
    const struct avro_time *time = avro_time_of(&codec->work, type);
    if (time) value_note_time(codec, (number / time->units - (number % time->units < 0)) * time->ms, time->meaning);
    value_put_format(codec, "%" PRId64, number);
}

static bool avro_read_record(struct value_codec *codec, struct reader *in, const struct avro_type *type)
{
    if (!value_enter(codec)) return false;
    value_put_word(codec, "{");
    for (uint32_t i = 0; i < type->members.count; i++) {
        const struct avro_field *field = type->members.at[i];
        value_at_name(codec, field->name);
        if (codec->prints) value_put_name(codec, field->name);
        if (!avro_read_datum(codec, in, field->type)) return value_leave(codec, false);
    }
    value_put_word(codec, "}");
    return value_leave(codec, true);
}

static bool avro_read_item(struct value_codec *codec, struct reader *in, const struct avro_type *container, int64_t index)
{
    value_at_index(codec, index);
    if (container->kind == AVRO_MAP) {
        struct slice key = SLICE_NULL;
        if (!avro_read_string(codec, in, "key", &key)) return false;
        value_at_name(codec, key);
        value_put_name(codec, key);
    } else {
        value_put_comma(codec);
    }
    return avro_read_datum(codec, in, container->element);
}

/* A negative count is followed by the size of the block. Readers that skip the block rely on it, so it must be right. */
static bool avro_read_blocks(struct value_codec *codec, struct reader *in, const struct avro_type *type, struct items *entries)
{
    for (int64_t index = 0;;) {
        value_at_container(codec);
        int64_t count = reader_varint64(in), size = count < 0 ? reader_varint64(in) : 0;
        if (!reader_ok(in)) return avro_refuse_end(codec, avro_kind_names[type->kind]);
        if (count == 0) return true;
        size_t before = in->left;
        for (uint64_t left = count < 0 ? 0 - (uint64_t)count : (uint64_t)count; left > 0; left--) {
            if (type->kind == AVRO_MAP) value_begin_entry(codec, entries);
            if (!avro_read_item(codec, in, type, index++)) return false;
        }
        value_at_container(codec);
        if (count < 0 && (uint64_t)size != before - in->left)
            return value_refuse(codec, "a block claims %" PRId64 " bytes, but its items have %zu", size, before - in->left);
    }
}

static bool avro_read_container(struct value_codec *codec, struct reader *in, const struct avro_type *type)
{
    if (!value_enter(codec)) return false;
    value_put_word(codec, type->kind == AVRO_MAP ? "{" : "[");
    struct items entries = {0};
    bool fits = avro_read_blocks(codec, in, type, &entries);
    if (fits) value_end_entries(codec, entries);
    value_put_word(codec, type->kind == AVRO_MAP ? "}" : "]");
    return value_leave(codec, fits);
}

/* The symbol of an enum or the branch of a union, or NULL. */
static const void *avro_read_choice(struct value_codec *codec, struct reader *in, const struct avro_type *type)
{
    int32_t index = reader_varint32(in);
    const char *kind = avro_kind_names[type->kind];
    if (reader_ok(in) && index >= 0 && (uint32_t)index < type->members.count) return type->members.at[index];
    if (!reader_ok(in)) (void)avro_refuse_end(codec, kind);
    if (reader_ok(in)) {
        (void)value_refuse(codec, "the index is %d, but the %s has %u %s", index, kind, type->members.count,
                           type->kind == AVRO_ENUM ? "symbols" : "branches");
    }
    return NULL;
}

/* The name of the first member of a record or a map, if that may be its only one. Otherwise null. */
static struct slice avro_peek_only_name(struct reader in, const struct avro_type *type)
{
    if (type->kind == AVRO_RECORD && type->members.count == 1) return ((const struct avro_field *)type->members.at[0])->name;
    int64_t count = type->kind == AVRO_MAP ? reader_varint64(&in) : 0;
    if (count < 0) (void)reader_varint64(&in);
    return count == 0 ? SLICE_NULL : reader_bytes(&in, (size_t)reader_varint64(&in));
}

/* An optional value is printed plain, unless it would look like a wrapped one. Other unions must say which branch they hold. */
static bool avro_needs_wrapper(struct value_codec *codec, const struct reader *in, const struct avro_type *type,
                               const struct avro_type *branch)
{
    if (branch->kind == AVRO_NULL) return false;
    return avro_only_branch(type) != branch || avro_branch_named(&codec->work, type, avro_peek_only_name(*in, branch)) >= 0;
}

static bool avro_read_branch(struct value_codec *codec, struct reader *in, const struct avro_type *type)
{
    const struct avro_type *branch = avro_read_choice(codec, in, type);
    if (!branch) return false;
    if (!codec->prints || !avro_needs_wrapper(codec, in, type, branch)) return avro_read_datum(codec, in, branch);
    if (!value_enter(codec)) return false;
    if (branch->kind != AVRO_RECORD && branch->kind != AVRO_MAP && branch->kind != AVRO_ARRAY) value_note_union(codec);
    value_put_word(codec, "{");
    value_put_name(codec, branch->name);
    bool fits = avro_read_datum(codec, in, branch);
    value_put_word(codec, "}");
    return value_leave(codec, fits);
}

bool avro_read_datum(struct value_codec *codec, struct reader *in, const struct avro_type *type)
{
    if (!work_goes_on(&codec->work)) return false;
    struct slice bytes = SLICE_NULL;
    switch (type->kind) {
    case AVRO_NULL: value_put_word(codec, "null"); break;
    case AVRO_BOOLEAN: {
        uint8_t byte = reader_u8(in);
        if (byte > 1) return value_refuse(codec, "a boolean is 0 or 1, but this is %u", byte);
        value_put_word(codec, byte ? "true" : "false");
        break;
    }
    case AVRO_INT:
    case AVRO_LONG: {
        int64_t number = type->kind == AVRO_INT ? reader_varint32(in) : reader_varint64(in);
        if (codec->prints) avro_print_integer(codec, type, number);
        break;
    }
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        bytes = reader_bytes(in, type->kind == AVRO_FLOAT ? sizeof(float) : sizeof(double));
        if (codec->prints) value_put_real(codec, value_little_endian(bytes), bytes.n);
        break;
    case AVRO_STRING:
        if (!avro_read_string(codec, in, "string", &bytes)) return false;
        value_put_string(codec, bytes);
        break;
    case AVRO_BYTES: return avro_read_sized(codec, in, "value", &bytes) && avro_print_bytes(codec, type, bytes);
    case AVRO_FIXED:
        if (!avro_print_bytes(codec, type, reader_bytes(in, (size_t)type->size))) return false;
        break;
    case AVRO_ENUM: {
        const struct slice *symbol = avro_read_choice(codec, in, type);
        if (symbol) value_put_string(codec, *symbol);
        return symbol != NULL;
    }
    case AVRO_ARRAY:
    case AVRO_MAP: return avro_read_container(codec, in, type);
    case AVRO_UNION: return avro_read_branch(codec, in, type);
    case AVRO_RECORD: return avro_read_record(codec, in, type);
    }
    return reader_ok(in) || avro_refuse_end(codec, avro_kind_names[type->kind]);
}

bool avro_read_value(struct value_codec *codec, const struct value_frame *frame)
{
    const struct avro_type *root = ((const struct avro_schema *)codec->parsed)->root;
    if (root->kind == AVRO_BYTES) return avro_print_bytes(codec, root, frame->data); /* Confluent's serializers leave the length out */
    struct reader in = reader_make(frame->data);
    return avro_read_datum(codec, &in, root) && (in.left == 0 || value_refuse(codec, "%zu bytes follow the end of the value", in.left));
}

struct slice avro_type_name(struct value_codec *codec, const struct value_frame *)
{
    return ((const struct avro_schema *)codec->parsed)->root->name;
}
