/* Protobuf schemas. A file arrives as text or as a descriptor (a FileDescriptorProto), and becomes a tree of declarations that keeps the
 * order and the spelling of the text: Confluent's registry prints that tree, not the descriptor.
 *
 *     descriptor --protobuf_decode.c--> text --protobuf_parse.c--> tree --protobuf_link.c--> tree with resolved names
 *     protobuf_print.c, protobuf_encode.c and protobuf_compare.c read the last. */
#ifndef SKIFF_BROKER_REGISTRY_FORMATS_PROTOBUF_INTERNAL_H
#define SKIFF_BROKER_REGISTRY_FORMATS_PROTOBUF_INTERNAL_H

#include "broker/registry/formats/work_internal.h"

#define PB_NUMBER_MAX 536870911 /* of a field: "max" in a range */

enum pb_kind {
    PB_FILE,
    PB_IMPORT,
    PB_MESSAGE,
    PB_FIELD,
    PB_ONEOF,
    PB_ENUM,
    PB_CONSTANT,
    PB_RESERVED,
    PB_EXTENSIONS,
    PB_RANGE, /* one number, range or name in the two kinds above */
    PB_EXTEND,
    PB_SERVICE,
    PB_RPC,
};

/* Labels and types have the numbers of descriptor.proto. */
enum pb_label { PB_NO_LABEL, PB_OPTIONAL, PB_REQUIRED, PB_REPEATED };
enum {
    PB_TYPE_DOUBLE = 1,
    PB_TYPE_FLOAT,
    PB_TYPE_INT64,
    PB_TYPE_UINT64,
    PB_TYPE_INT32,
    PB_TYPE_FIXED64,
    PB_TYPE_FIXED32,
    PB_TYPE_BOOL,
    PB_TYPE_STRING,
    PB_TYPE_GROUP,
    PB_TYPE_MESSAGE,
    PB_TYPE_BYTES,
    PB_TYPE_UINT32,
    PB_TYPE_ENUM,
    PB_TYPE_SFIXED32,
    PB_TYPE_SFIXED64,
    PB_TYPE_SINT32,
    PB_TYPE_SINT64,
    PB_TYPE_LAST = PB_TYPE_SINT64,
};
extern const char *const pb_label_names[], *const pb_scalar_names[];

enum pb_import { PB_PLAIN_IMPORT, PB_PUBLIC_IMPORT, PB_WEAK_IMPORT };

enum pb_value_kind {
    PB_STRING,
    PB_WORD, /* a number, a boolean or an enum's constant */
    PB_MAP,
    PB_LIST,
    PB_PATH, /* in "(a).b = 1" the option a is a path whose one item is b */
};

/* An option, an entry of a map or an element of a list. */
struct pb_option {
    struct slice name;
    enum pb_value_kind kind;
    bool in_parentheses;
    struct slice text;
    struct items items;
    const struct pb_node *extension; /* the field that declares a custom option, if it is known */
};

/* The use of a type. */
struct pb_type {
    struct slice name;      /* as written */
    int scalar;             /* the number of a scalar type, or 0 */
    struct pb_node *target; /* NULL for a scalar, and for a name that nothing defines */
};

struct pb_node {
    struct slice name; /* a file's package, an import's path */
    enum pb_kind kind;
    struct items children, options;

    enum pb_import import;
    enum pb_label label;
    int64_t number, last; /* `last` is part of a range */
    bool is_span;         /* a range that was written with "to" */
    struct pb_type type;  /* of a field, or of a map's values; what is extended; a request */
    struct pb_type other; /* of a map's keys; a response */
    bool streams[2];      /* request, response */
    int syntax;           /* of a file: 2, 3, or 0 if it does not say */

    /* A group is a field and a message, which is declared beside it. Each points to the other. */
    struct pb_node *group;

    /* Set by protobuf_link.c. */
    struct slice full_name;
    const struct pb_node *file, *parent;
    const struct pb_node *key, *value; /* the fields of a message with the option map_entry */
    struct items fields;               /* a message's, with those of its oneofs, by number */
    struct items messages, oneofs;     /* by name */
    struct items files;                /* in the schema's own file: all files, itself included */
    bool is_missing;                   /* an import that is neither a reference nor built in */
    bool is_hidden;                    /* a file that the schema would have to import */
    bool is_built_in;                  /* a file that needs no reference; of some of its types only the names are known */
};

/* The number of a scalar type, or 0. */
int pb_scalar(struct slice name);
/* Whether the parser would read the text as one word. */
bool pb_is_word(struct slice text);
struct pb_node *pb_add_node(struct work *work, struct pb_node *parent, enum pb_kind kind, struct slice name);
struct pb_option *pb_add_option(struct work *work, struct items *options, struct slice name, enum pb_value_kind kind, struct slice text);
struct items pb_children(struct work *work, const struct pb_node *node, enum pb_kind kind);
/* The last option of that name that is not in parentheses, or NULL. */
const struct pb_option *pb_option_named(struct work *work, struct items options, const char *name);
int pb_order_of_numbers(const void *a, const void *b);
/* The types of a map's keys and values, whether it is written as map<> or with an entry message. False for another field. */
bool pb_map_types(const struct pb_node *field, const struct pb_type **key, const struct pb_type **value);

struct pb_node *pb_parse_text(struct work *work, struct slice text);
/* The bytes that the inside of a string literal stands for. */
struct slice pb_unescape(struct work *work, struct slice literal);
/* The reverse. With `ascii_only`, as a descriptor holds the default of bytes. */
void pb_escape(struct text *out, struct slice bytes, bool ascii_only);
struct slice pb_print_file(struct work *work, const struct pb_node *file, bool normalize);
/* Sorted, with the parts of one custom option merged. */
struct items pb_normal_options(struct work *work, struct items options);
struct slice pb_normal_word(struct work *work, struct slice word);
/* Its names are not linked. */
struct pb_node *pb_decode_file(struct work *work, struct slice descriptor);
struct slice pb_encode_file(struct work *work, const struct pb_node *file);

/* An option that a descriptor can carry, or a field of such an option. */
struct pb_known_option {
    const char *name; /* NULL ends a list */
    unsigned number;
    enum { PB_AS_BOOL, PB_AS_STRING, PB_AS_ENUM, PB_AS_MESSAGE } as;
    bool is_repeated;
    const char *const *constants; /* by number */
    const struct pb_known_option *fields;
};
#define PB_FEATURES    "features" /* the option in which an edition has what proto2 and proto3 say by their syntax */
#define PB_META_NUMBER 1088u /* Confluent's extension of the options */
/* In the order in which Confluent's registry prints them. */
const struct pb_known_option *pb_known_options(enum pb_kind kind);

/* The files that need no reference: Google's well-known and common types, and Confluent's. */
struct items pb_built_in_files(struct work *work);

void *protobuf_parse(struct work *work, const struct schema_source *source);
struct slice protobuf_print(struct work *work, const void *schema, enum schema_form form);
void protobuf_compare(struct work *work, const void *reader, const void *writer, struct sides sides);
struct items protobuf_fields(struct work *work, const void *schema);
void protobuf_tag(struct work *work, void *schema, const struct schema_tag_edit *edit);

#endif
