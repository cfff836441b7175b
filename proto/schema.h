/* Constant tables that kmsgc makes from the schema files (proto/schema) when the project is built. codec.c interprets them.
 *
 * Terms
 *
 *   field    A field of a C struct. The C struct of a message has the fields of all versions.
 *
 *   op       A field at one version.
 *
 *   layout   The list of a struct's ops at one version. So decoding compares no versions. Versions that look alike share a layout.
 *
 * The tables have indices instead of pointers. So they need no relocation, and their pages stay shared with the file. Everything here is
 * immutable: any thread. */
#ifndef SKIFF_PROTO_SCHEMA_H
#define SKIFF_PROTO_SCHEMA_H

#include "gen/kmsg.h"

enum schema_type {
    SCHEMA_BOOL,
    SCHEMA_INT8,
    SCHEMA_INT16,
    SCHEMA_UINT16,
    SCHEMA_INT32,
    SCHEMA_INT64,
    SCHEMA_FLOAT64,
    SCHEMA_UUID,
    SCHEMA_STRING,
    SCHEMA_BYTES,
    SCHEMA_RECORDS,
    SCHEMA_STRUCT,
};

enum schema_flag {
    SCHEMA_ARRAY = 1,   /* T *name; int32_t name_count */
    SCHEMA_POINTER = 2, /* a struct that may be null in some version */
    SCHEMA_NULL_DEFAULT = 4,
    SCHEMA_SECRET = 8,     /* never printed */
    SCHEMA_NULLABLE = 16,  /* may be null in this version; this flag and the next two are only in ops */
    SCHEMA_COMPACT = 32,   /* lengths are unsigned varints of n + 1 */
    SCHEMA_FORBIDDEN = 64, /* this version does not have the field; encoding fails if it is not the default */
    SCHEMA_ERROR = 128,    /* an error code */
};

enum schema_kind {
    SCHEMA_REQUEST,
    SCHEMA_RESPONSE,
    SCHEMA_HEADER,
    SCHEMA_DATA,
    SCHEMA_METADATA,
    SCHEMA_COORDINATOR_KEY,
    SCHEMA_COORDINATOR_VALUE,
};

#define SCHEMA_FLEXIBLE_NEVER INT16_MAX

struct schema_field {
    int64_t value;   /* the default of numbers and bools */
    uint32_t name;   /* offset in schema_names */
    uint16_t offset; /* in the C struct; an array's count follows its pointer */
    uint16_t of;     /* SCHEMA_STRUCT: index in schema_structs */
    uint8_t type;
    uint8_t flags;
};

struct schema_struct {
    uint32_t size; /* sizeof */
    uint16_t field_first, field_count;
};

struct schema_op {
    uint16_t field;
    uint16_t offset;
    uint16_t layout; /* SCHEMA_STRUCT: layout of the inner struct at this version */
    uint16_t tag;
    uint8_t type;
    uint8_t flags;
};

/* First `present` ops in the order on the wire, then `tagged` ops in the order of their tags, then `absent` ops for fields that this
 * version does not have. */
struct schema_layout {
    uint32_t op_first;
    uint16_t of;
    uint16_t size_min; /* the least size on the wire */
    uint8_t present, tagged, absent;
    bool is_flexible;
};

struct schema_message {
    uint32_t name;
    uint16_t root;                    /* index in schema_structs */
    uint16_t version_layouts;         /* index in schema_version_layouts of version_min's layout */
    int16_t key;                      /* API key or record type; -1: none */
    int16_t version_min, version_max; /* max < min: Kafka has removed all versions */
    int16_t flexible_min;             /* SCHEMA_FLEXIBLE_NEVER: no version is flexible */
    uint8_t kind;
    bool is_latest_unstable;
};

struct schema_api {
    uint32_t name;              /* "Produce"; 0 for an unused key */
    uint16_t request, response; /* enum kmsg */
};

extern const char schema_names[];
extern const struct schema_struct schema_structs[];
extern const struct schema_field schema_fields[];
extern const struct schema_op schema_ops[];
extern const struct schema_layout schema_layouts[];
extern const uint16_t schema_version_layouts[];
extern const struct schema_message schema_messages[KMSG_COUNT];
extern const struct schema_api schema_apis[API_KEY_COUNT];

#endif
