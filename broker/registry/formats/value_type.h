/* Reads values with their types, for the columns of a table. The types are the same for all formats; docs/reference/table-columns.md says
 * what each part of a schema becomes. One owner thread: the codec's. */
#ifndef SKIFF_BROKER_REGISTRY_FORMATS_VALUE_TYPE_H
#define SKIFF_BROKER_REGISTRY_FORMATS_VALUE_TYPE_H

#include "broker/registry/formats/value.h"

/* What lies deeper than this, or makes a type larger, is read as JSON text. */
#define TYPE_DEPTH_MAX  16u
#define TYPE_FIELDS_MAX 900u
#define TYPE_DIGITS_MAX 38

enum type_kind {
    TYPE_BOOLEAN,
    TYPE_INT,
    TYPE_LONG,
    TYPE_FLOAT,
    TYPE_DOUBLE,
    TYPE_DATE,        /* days since 1970 */
    TYPE_TIMESTAMP,   /* microseconds since 1970, in no time zone */
    TYPE_TIMESTAMPTZ, /* the same in UTC */
    TYPE_STRING,      /* always valid UTF-8 */
    TYPE_BINARY,
    TYPE_DECIMAL,
    TYPE_STRUCT, /* has at least one field */
    TYPE_LIST,   /* its one field is the element */
    TYPE_MAP,    /* its two fields are the key and the value */
};
static inline bool type_is_nested(enum type_kind kind) { return kind >= TYPE_STRUCT; }

/* How a value of the schema becomes one of its type. */
enum type_conversion {
    CONVERT_NOTHING,
    CONVERT_TO_JSON,
    CONVERT_MILLIS,
    CONVERT_MICROS,
    CONVERT_NANOS,
    CONVERT_TIME_TEXT, /* from RFC 3339 */
    CONVERT_UUID,      /* from 16 bytes */
};

struct type_field {
    struct slice name;
    struct slice identity; /* what stays when the field is renamed: Protobuf's message and number, as in "Order.3". May be null */
    const struct slice *aliases;
    uint32_t alias_count;
    bool is_fixed; /* it is of no schema, so a schema's field with the same name is another one */
    const struct value_type *type;
};

struct value_type {
    enum type_kind kind;
    enum type_conversion conversion;
    int32_t precision, scale;
    struct type_field *fields;
    uint32_t field_count;
};

__extension__ typedef __int128 decimal_units;

/* A value of some type. All zero is null. */
struct datum {
    bool is_present;
    uint32_t count; /* of a list's elements, or of a map's entries */
    union {
        int64_t integer; /* also a boolean, a date or a timestamp */
        double real;
        struct slice bytes;
        decimal_units units;
        struct datum *items; /* one for each field or element; a key and a value for each entry, and no key twice */
    };
};
static inline struct datum datum_of_integer(int64_t integer) { return (struct datum){.is_present = true, .integer = integer}; }
static inline struct datum datum_of_bytes(struct slice bytes) { return (struct datum){.is_present = bytes.p != NULL, .bytes = bytes}; }

struct typed_value {
    const struct value_type *type; /* lives as long as the codec */
    uint64_t fingerprint;          /* equal for equal types, also of other codecs */
    struct datum datum;
    struct slice rest; /* JSON Schema: an object with the members that the type has no place for; null if there are none */
    struct slice json; /* JSON Schema: the whole text, which tells a member that is null from one that is missing or in the rest */
};

/* Checks the data as value_check() does. The result points into the data, into the schema and into `arena`. */
NODISCARD bool value_read_typed(struct value_codec *codec, const struct value_frame *frame, struct arena *arena, struct typed_value *out,
                                struct value_error *error);
/* Only the type and its fingerprint. Of the frame, only Protobuf's message indexes count. */
NODISCARD bool value_read_type(struct value_codec *codec, const struct value_frame *frame, struct typed_value *out,
                               struct value_error *error);

/* Reads a time of RFC 3339 as microseconds since 1970. */
NODISCARD bool datum_convert_time_text(struct slice text, struct datum *datum);
/* NULL unless the type is a struct with that field. */
const struct type_field *type_field_named(const struct value_type *type, struct slice name);

#endif
