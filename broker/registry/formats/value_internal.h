/* What the formats share to read and write values.
 *
 * A walk can end in two ways. A value that does not fit makes a function return false through value_refuse(), and the caller may try an
 * alternative. A limit fails the codec's work, which is sticky and ends the whole call. */
#ifndef SKIFF_BROKER_REGISTRY_FORMATS_VALUE_INTERNAL_H
#define SKIFF_BROKER_REGISTRY_FORMATS_VALUE_INTERNAL_H

#include "broker/registry/formats/decimal.h"
#include "broker/registry/formats/tree_internal.h"
#include "broker/registry/formats/value.h"
#include "common/reader.h"
#include "common/writer.h"

/* One level of the path to a field: a name, or an index if the name is null and the index is not negative. */
struct value_level {
    struct slice name;
    int64_t index;
};

struct value_codec {
    const struct schema *schema;
    enum schema_type type;
    const void *parsed;
    struct work work;    /* of the current call */
    struct work lasting; /* holds `plans` */
    struct map *plans;   /* what a format has derived from a part of the schema, by the address of that part */
    struct map *types;   /* likewise, for value_type.h; NULL before the first one */
    uint64_t plan_steps; /* those of `lasting` that a call has paid for */
    uint64_t budget;     /* the steps that the caller allows, with those for plans */
    size_t memory_max;   /* of both works */
    uint64_t js_guesses; /* JSON Schema: json_schema_value.c describes these two */
    const struct js_scope *js_scope;
    uint64_t avro_rounding;     /* Avro: grows with each number that a branch of a union rounds */
    struct pb_value *pb_values; /* Protobuf: a stack */
    size_t pb_value_count, pb_value_capacity;
    unsigned pb_replaced_depth; /* above 0 within a value that no longer counts */
    char pb_omission[80];       /* for value_omission() */
    struct writer out;
    struct value_notes notes; /* on `out` */
    size_t note_capacity;
    bool prints; /* false while a value is only checked */
    bool prints_defaults;
    unsigned example_values; /* that the current example has tried */
    unsigned unchecked_parts;
    unsigned trials; /* above 0 while an alternative is tried, whose errors nobody reads */
    struct value_error *error;
    unsigned depth;
    struct value_level path[VALUE_DEPTH_MAX + 1]; /* path[0] is not used */
};

/* Sets the limit of the current call, but not above the caller's budget. */
void value_allow_steps(struct value_codec *codec, uint64_t steps);
/* Gives the current call the memory that the plans leave. */
void value_allow_memory(struct value_codec *codec);
/* Counts the steps that plans have taken against the caller's budget. They do not count against the record's own limit, or its verdict
 * would depend on the records before it. False if the work has failed. */
NODISCARD bool value_pay_for_plans(struct value_codec *codec);

/* Names and values in an error come from a record, and may have been cut within a character. */
void value_make_legible(char *text);
/* Sets the error, with the current path. Returns false. */
bool value_refuse(struct value_codec *codec, const char *format, ...) PRINTF_LIKE(2, 3);
/* Refuses with "expected `wanted`, but found" and the JSON value. */
bool value_expected(struct value_codec *codec, const char *wanted, const struct tree *found);

#define UNCHECKED_NAMED_MAX 3u
/* For value_unchecked(): adds `what` and the text in quotes to the output, and why it cannot be checked. */
void value_note_unchecked(struct value_codec *codec, const char *what, struct slice text, const char *why);

/* Around each record, message, object, array and map. If value_enter() returns false, the work has failed. */
NODISCARD bool value_enter(struct value_codec *codec);
/* Returns `fits`. */
static inline bool value_leave(struct value_codec *codec, bool fits)
{
    codec->depth--;
    return fits;
}
static inline void value_at_name(struct value_codec *codec, struct slice name) { codec->path[codec->depth].name = name; }
static inline void value_at_index(struct value_codec *codec, int64_t index)
{
    codec->path[codec->depth] = (struct value_level){.index = index};
}
static inline void value_at_container(struct value_codec *codec) { value_at_index(codec, -1); }

/* Output. Unless the codec prints, these do nothing. */
void value_put(struct value_codec *codec, struct slice bytes);
static inline void value_put_word(struct value_codec *codec, const char *word)
{
    if (codec->prints) value_put(codec, slice_str(word));
}
void value_put_format(struct value_codec *codec, const char *format, ...) PRINTF_LIKE(2, 3); /* up to 63 bytes */
void value_put_string(struct value_codec *codec, struct slice text);
void value_put_base64(struct value_codec *codec, struct slice bytes);
/* A comma, unless this is the first item of its array or object. */
void value_put_comma(struct value_codec *codec);
/* The comma, the name and the colon of a member. */
void value_put_name(struct value_codec *codec, struct slice name);
/* The same, for a field that may have another name in JSON. */
void value_put_field_name(struct value_codec *codec, struct slice json_name, struct slice name);
/* Before the comma of each entry of a map, and behind the last one. Of the entries with one key, only the last stays in the output. */
void value_begin_entry(struct value_codec *codec, struct items *entries);
void value_end_entries(struct value_codec *codec, struct items entries);
void value_put_varint(struct value_codec *codec, uint64_t number);
void value_put_little_endian(struct value_codec *codec, uint64_t bits, size_t size);
/* The value that is printed next is this time. */
void value_note_time(struct value_codec *codec, int64_t ms, enum value_note_kind kind);
/* The object that is printed next is a union's wrapper. */
void value_note_union(struct value_codec *codec);
/* Drops the output behind its first `size` bytes. */
void value_truncate(struct value_codec *codec, size_t size);

static inline uint64_t value_zigzag(int64_t number) { return (uint64_t)number << 1 ^ (0u - ((uint64_t)number >> 63)); }
uint64_t value_little_endian(struct slice bytes);

/* The types around a value of an example, from the inside out. */
struct example_scope {
    const void *type;
    const struct example_scope *outer;
};
#define EXAMPLE_STRING "string"
#define EXAMPLE_UUID   "123e4567-e89b-12d3-a456-426614174000"
bool example_is_within(const struct example_scope *scope, const void *type);
/* Counts a value. False once the example is so large or so deep that it gets only what is required. */
bool example_has_room(struct value_codec *codec);

double value_real_from_bits(uint64_t bits, size_t size);
/* Prints the IEEE 754 number of `size` bytes with the fewest digits that read back. NaN and the infinities become strings. */
void value_put_real(struct value_codec *codec, uint64_t bits, size_t size);
/* The reverse. False if `json` is no such number, or too large. With `may_be_quoted`, any number may be in a string. */
NODISCARD bool value_parse_real(struct value_codec *codec, const struct tree *json, size_t size, bool may_be_quoted, uint64_t *bits);
/* Whether those bits are the integer that `json` is, or are printed as its fraction. */
bool value_real_keeps_digits(struct work *work, const struct tree *json, uint64_t bits, size_t size);

/* Each format reads a frame, and prints it if the codec prints. It writes all that follows the id, also for an example, and names the
 * type. */
bool avro_read_value(struct value_codec *codec, const struct value_frame *frame);
bool avro_write_value(struct value_codec *codec, struct slice message, const struct tree *json);
bool avro_write_example(struct value_codec *codec, struct slice message);
struct slice avro_type_name(struct value_codec *codec, const struct value_frame *frame);
bool json_schema_read_value(struct value_codec *codec, const struct value_frame *frame);
bool json_schema_write_value(struct value_codec *codec, struct slice message, const struct tree *json);
bool json_schema_write_example(struct value_codec *codec, struct slice message);
struct slice json_schema_type_name(struct value_codec *codec, const struct value_frame *frame);
void json_schema_list_unchecked(struct value_codec *codec);
bool protobuf_read_value(struct value_codec *codec, const struct value_frame *frame);
bool protobuf_write_value(struct value_codec *codec, struct slice message, const struct tree *json);
bool protobuf_write_example(struct value_codec *codec, struct slice message);
struct slice protobuf_type_name(struct value_codec *codec, const struct value_frame *frame);
void protobuf_list_unchecked(struct value_codec *codec);

#endif
