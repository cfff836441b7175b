/* Avro schemas, as Apache Avro's Java library 1.12 reads, prints and compares them. */
#ifndef SKIFF_BROKER_REGISTRY_FORMATS_AVRO_INTERNAL_H
#define SKIFF_BROKER_REGISTRY_FORMATS_AVRO_INTERNAL_H

#include "broker/registry/formats/tree_internal.h"
#include "broker/registry/formats/value.h"
#include "common/reader.h"

/* Primitive kinds come first, named ones last. A number can be read as any later number. */
enum avro_kind {
    AVRO_NULL,
    AVRO_BOOLEAN,
    AVRO_INT,
    AVRO_LONG,
    AVRO_FLOAT,
    AVRO_DOUBLE,
    AVRO_BYTES,
    AVRO_STRING,
    AVRO_ARRAY,
    AVRO_MAP,
    AVRO_UNION,
    AVRO_RECORD,
    AVRO_ENUM,
    AVRO_FIXED,
};
extern const char *const avro_kind_names[];

struct avro_field {
    struct slice name;
    struct avro_type *type;
    struct slice doc;
    const char *order;          /* NULL: ascending */
    const struct tree *initial; /* the default; NULL without one */
    struct items aliases;       /* of struct slice */
    struct items properties;    /* of struct tree: the members that Avro gives no meaning */
};

struct avro_type {
    struct slice name; /* with the namespace; that of its kind if it has none */
    enum avro_kind kind;
    bool is_error;
    struct slice space, simple_name, doc;
    struct items aliases; /* of struct slice: full names; ".name" for one outside all namespaces */
    struct items properties;
    struct avro_type *element;   /* of an array or a map */
    struct items members;        /* a union's types, a record's fields, an enum's symbols (struct slice) */
    struct items by_name;        /* the same fields or symbols */
    struct slice default_symbol; /* of an enum */
    int64_t size;                /* of a fixed */
};

struct avro_schema {
    struct avro_type *root;
    struct items referenced;  /* the root of each reference, by name */
    struct items own_records; /* that no reference defines */
};

static inline bool avro_is_named(const struct avro_type *type) { return type->kind >= AVRO_RECORD; }

/* A decimal within these limits is a number in JSON. Any other is bytes. */
#define AVRO_DECIMAL_BYTES_MAX  64
#define AVRO_DECIMAL_DIGITS_MAX 150
struct avro_decimal {
    int64_t precision, scale;
};
NODISCARD bool avro_decimal_of(struct work *work, const struct avro_type *type, struct avro_decimal *decimal);
/* "12,50" and "N/A" are also Avro's JSON for the bytes of a decimal, which nobody means. Few real decimals look like them. */
bool avro_is_typed_by_person(struct slice text);
/* Null if the type has none. */
struct slice avro_logical_type(struct work *work, const struct avro_type *type);
/* A logical type of which `units` make `ms` milliseconds. */
struct avro_time {
    const char *name;
    enum avro_kind kind;
    enum value_note_kind meaning;
    int64_t units, ms;
};
/* NULL if the type is no timestamp or date. */
const struct avro_time *avro_time_of(struct work *work, const struct avro_type *type);
/* Negates a big-endian number in two's complement. */
void avro_negate(uint8_t *number, size_t size);
/* The only branch of a union, beside null. NULL if it has several. */
const struct avro_type *avro_only_branch(const struct avro_type *type);
/* The index of the union's branch with this full or simple name, or -1. */
int64_t avro_branch_named(struct work *work, const struct avro_type *type, struct slice name);
/* Checks one value, and prints it if the codec prints. */
bool avro_read_datum(struct value_codec *codec, struct reader *in, const struct avro_type *type);

void *avro_parse(struct work *work, const struct schema_source *source);
struct slice avro_print(struct work *work, const void *schema, enum schema_form form);
void avro_compare(struct work *work, const void *reader, const void *writer, struct sides sides);
struct items avro_fields(struct work *work, const void *schema);
void avro_tag(struct work *work, void *schema, const struct schema_tag_edit *edit);

#endif
