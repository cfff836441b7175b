/* Builds types and values, for all formats. */
#include "broker/registry/formats/value_type_internal.h"

#include "broker/registry/formats/protobuf_value_internal.h"
#include "common/array.h"
#include "common/checked.h"

#include <inttypes.h>

#define SECOND_US 1000000

/* ---- types ---- */

struct root_type {
    const void *root;
    const struct value_type *type;
    uint64_t fingerprint;
};

static uint64_t fingerprint_type(uint64_t hash, const struct value_type *type)
{
    const int64_t facts[] = {type->kind, type->precision, type->scale, type->field_count};
    hash = map_hash(hash, slice_make(facts, sizeof facts));
    for (const struct type_field *field = type->fields; field && field < type->fields + type->field_count; field++) {
        hash = fingerprint_type(map_hash(map_hash(hash, field->name), field->identity), field->type);
        for (uint32_t i = 0; i < field->alias_count; i++) hash = map_hash(hash, field->aliases[i]);
    }
    return hash;
}

/* A type that is too large is derived again with fewer levels. With none it is one text. */
static const struct value_type *derive_within_limits(struct value_codec *codec, const void *root, type_deriver *derive)
{
    for (unsigned depth_max = TYPE_DEPTH_MAX;; depth_max--) {
        struct type_builder builder = {.codec = codec, .work = &codec->lasting, .depth_max = depth_max};
        const struct value_type *type = derive(&builder, root);
        /* cppcheck-suppress returnDanglingLifetime ; The type is in the codec's memory, not in `builder`. */
        if (builder.field_count <= TYPE_FIELDS_MAX) return type;
        ASSERT(depth_max > 0);
    }
}

bool type_of_root(struct value_codec *codec, const void *root, type_deriver *derive, struct typed_value *out)
{
    if (!codec->types) codec->types = work_map(&codec->lasting);
    struct root_type *kept = map_get(codec->types, MAP_KEY(&root));
    if (!kept) {
        const struct value_type *type = derive_within_limits(codec, root, derive);
        if (!value_pay_for_plans(codec)) return false;
        kept = WORK_NEW(&codec->lasting, struct root_type);
        *kept = (struct root_type){root, type, fingerprint_type(0, type)};
        map_put(codec->types, MAP_KEY(&kept->root), kept);
    }
    *out = (struct typed_value){.type = kept->type, .fingerprint = kept->fingerprint};
    return true;
}

const struct value_type *type_simple(struct type_builder *builder, enum type_kind kind, enum type_conversion conversion)
{
    struct value_type *type = WORK_NEW(builder->work, struct value_type);
    *type = (struct value_type){.kind = kind, .conversion = conversion};
    return type;
}

const struct value_type *type_decimal(struct type_builder *builder, int32_t precision, int32_t scale)
{
    if (precision > TYPE_DIGITS_MAX) return type_json(builder);
    struct value_type *type = WORK_NEW(builder->work, struct value_type);
    *type = (struct value_type){.kind = TYPE_DECIMAL, .precision = precision, .scale = scale};
    return type;
}

const struct value_type *type_of_logical_name(struct type_builder *builder, struct slice name, enum type_kind plain)
{
    static const struct {
        const char *name;
        enum type_kind kind; /* a string that is converted from a number is a time of day */
        enum type_conversion conversion;
    } known[] = {
        {"date", TYPE_DATE, CONVERT_NOTHING},
        {"time-millis", TYPE_STRING, CONVERT_MILLIS},
        {"time-micros", TYPE_STRING, CONVERT_MICROS},
        {"timestamp-millis", TYPE_TIMESTAMPTZ, CONVERT_MILLIS},
        {"timestamp-micros", TYPE_TIMESTAMPTZ, CONVERT_MICROS},
        {"timestamp-nanos", TYPE_TIMESTAMPTZ, CONVERT_NANOS},
        {"local-timestamp-millis", TYPE_TIMESTAMP, CONVERT_MILLIS},
        {"local-timestamp-micros", TYPE_TIMESTAMP, CONVERT_MICROS},
        {"local-timestamp-nanos", TYPE_TIMESTAMP, CONVERT_NANOS},
        {"date-time", TYPE_TIMESTAMPTZ, CONVERT_TIME_TEXT},
        {"org.apache.kafka.connect.data.Date", TYPE_DATE, CONVERT_NOTHING},
        {"org.apache.kafka.connect.data.Time", TYPE_STRING, CONVERT_MILLIS},
        {"org.apache.kafka.connect.data.Timestamp", TYPE_TIMESTAMPTZ, CONVERT_MILLIS},
        {"io.debezium.time.Date", TYPE_DATE, CONVERT_NOTHING},
        {"io.debezium.time.Time", TYPE_STRING, CONVERT_MILLIS},
        {"io.debezium.time.MicroTime", TYPE_STRING, CONVERT_MICROS},
        {"io.debezium.time.NanoTime", TYPE_STRING, CONVERT_NANOS},
        {"io.debezium.time.Timestamp", TYPE_TIMESTAMP, CONVERT_MILLIS},
        {"io.debezium.time.MicroTimestamp", TYPE_TIMESTAMP, CONVERT_MICROS},
        {"io.debezium.time.NanoTimestamp", TYPE_TIMESTAMP, CONVERT_NANOS},
        {"io.debezium.time.ZonedTimestamp", TYPE_TIMESTAMPTZ, CONVERT_TIME_TEXT},
    };
    for (size_t i = 0; name.p && i < ARRAY_COUNT(known); i++) {
        bool fits = known[i].conversion == CONVERT_TIME_TEXT ? plain == TYPE_STRING : plain == TYPE_INT || plain == TYPE_LONG;
        if (fits && slice_equal_str(name, known[i].name)) return type_simple(builder, known[i].kind, known[i].conversion);
    }
    return NULL;
}

struct value_type *type_open(struct type_builder *builder, const void *part, enum type_kind kind, size_t field_count)
{
    if (field_count == 0 || builder->depth == builder->depth_max || builder->work->failed) return NULL;
    for (unsigned i = 0; i < builder->depth; i++) {
        if (builder->open[i] == part) return NULL;
    }
    builder->field_count += field_count;
    if (builder->field_count > TYPE_FIELDS_MAX) return NULL;
    struct value_type *type = WORK_NEW(builder->work, struct value_type);
    *type = (struct value_type){
        .kind = kind, .fields = work_alloc(builder->work, field_count * sizeof *type->fields), .field_count = (uint32_t)field_count};
    if (kind == TYPE_LIST) type->fields[0].name = SLICE_LITERAL("element");
    if (kind == TYPE_MAP) {
        type->fields[0] = (struct type_field){.name = SLICE_LITERAL("key"), .type = type_simple(builder, TYPE_STRING, CONVERT_NOTHING)};
        type->fields[1].name = SLICE_LITERAL("value");
    }
    builder->open[builder->depth++] = part;
    return type;
}

const struct value_type *type_close(struct type_builder *builder, const struct value_type *type)
{
    builder->depth--;
    return type;
}

const struct type_field *type_field_named(const struct value_type *type, struct slice name)
{
    for (uint32_t i = 0; type->kind == TYPE_STRUCT && i < type->field_count; i++) {
        if (slice_equal(type->fields[i].name, name)) return &type->fields[i];
    }
    return NULL;
}

/* ---- values ---- */

void datum_begin_struct(struct value_codec *codec, const struct value_type *type, struct datum *datum)
{
    *datum = (struct datum){.is_present = true, .items = work_alloc(&codec->work, type->field_count * sizeof *datum)};
}

/* The room doubles whenever the count is a power of two. */
struct datum *datum_add_item(struct value_codec *codec, const struct value_type *type, struct datum *datum)
{
    size_t count = datum->count, size = type->field_count * sizeof *datum;
    if ((count & (count - 1)) == 0) {
        struct datum *larger = work_alloc(&codec->work, max_size(2 * count, 1) * size);
        datum->items = count ? memcpy(larger, datum->items, count * size) : larger;
    }
    return &datum->items[(size_t)datum->count++ * type->field_count];
}

struct entry_key {
    struct slice name;
    struct datum *key;
};

void datum_drop_replaced_entries(struct value_codec *codec, const struct value_type *type, struct datum *datum)
{
    if (datum->count < 2 || codec->work.failed) return;
    struct entry_key *keys = work_alloc(&codec->work, datum->count * sizeof *keys);
    struct items all = {0};
    for (size_t i = 0; i < datum->count; i++) {
        struct datum *key = &datum->items[2 * i];
        keys[i] = (struct entry_key){type->fields[0].type->kind == TYPE_STRING ? key->bytes : MAP_KEY(&key->integer), key};
        items_add(&codec->work, &all, &keys[i]);
    }
    struct items sorted = items_by_name(&codec->work, all);
    for (uint32_t i = 1; i < sorted.count && !codec->work.failed; i++) {
        const struct entry_key *earlier = sorted.at[i - 1], *later = sorted.at[i];
        earlier->key->is_present = !slice_equal(earlier->name, later->name);
    }
    size_t kept = 0;
    for (size_t i = 0; i < datum->count; i++) {
        if (datum->items[2 * i].is_present) memmove(&datum->items[2 * kept++], &datum->items[2 * i], 2 * sizeof *datum);
    }
    datum->count = (uint32_t)kept;
}

/* MySQL's times may be negative, and longer than a day. */
static struct slice print_time_of_day(struct work *work, int64_t us, enum type_conversion unit)
{
    uint64_t magnitude = us < 0 ? 0 - (uint64_t)us : (uint64_t)us, seconds = magnitude / SECOND_US, fraction = magnitude % SECOND_US;
    return work_printf(work, "%s%02" PRIu64 ":%02" PRIu64 ":%02" PRIu64 ".%0*" PRIu64, us < 0 ? "-" : "", seconds / 3600, seconds / 60 % 60,
                       seconds % 60, unit == CONVERT_MILLIS ? 3 : 6, unit == CONVERT_MILLIS ? fraction / 1000 : fraction);
}

bool datum_convert_integer(struct value_codec *codec, const struct value_type *type, int64_t number, struct datum *datum)
{
    if (type->conversion == CONVERT_MILLIS && !checked_mul_i64(number, 1000, &number)) return false;
    if (type->conversion == CONVERT_NANOS) number = number / 1000 - (number % 1000 < 0);
    if ((type->kind == TYPE_INT || type->kind == TYPE_DATE) && number != (int32_t)number) return false;
    *datum =
        type->kind == TYPE_STRING ? datum_of_bytes(print_time_of_day(&codec->work, number, type->conversion)) : datum_of_integer(number);
    return true;
}

/* Unlike Protobuf, RFC 3339 allows "t" and "z" in lower case. */
bool datum_convert_time_text(struct slice text, struct datum *datum)
{
    uint8_t upper[sizeof "2000-01-01T00:00:00.000000000+00:00"];
    struct pb_time time;
    if (text.n > sizeof upper) return false;
    for (size_t i = 0; i < text.n; i++) upper[i] = text.p[i] == 't' ? 'T' : text.p[i] == 'z' ? 'Z' : text.p[i];
    if (!pb_parse_timestamp(slice_make(upper, text.n), &time)) return false;
    *datum = datum_of_integer(time.seconds * SECOND_US + time.nanos / 1000);
    return true;
}

struct datum datum_of_real_bits(uint64_t bits, size_t size)
{
    return (struct datum){.is_present = true, .real = value_real_from_bits(bits, size)};
}

void datum_begin_printing(struct value_codec *codec)
{
    codec->prints = true;
    value_truncate(codec, 0);
}

struct datum datum_end_printing(struct value_codec *codec)
{
    codec->prints = false;
    return datum_of_bytes(work_copy(&codec->work, writer_slice(&codec->out)));
}
