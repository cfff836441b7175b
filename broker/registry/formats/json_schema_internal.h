/* JSON Schema, drafts 4 to 2020-12. Confluent's registry sorts the keywords of a schema into nodes of one kind each, and compares nodes. So
 * do these files: {"type": "string", "enum": [...]} is "all of" a string node and an enum node. */
#ifndef SKIFF_BROKER_REGISTRY_FORMATS_JSON_SCHEMA_INTERNAL_H
#define SKIFF_BROKER_REGISTRY_FORMATS_JSON_SCHEMA_INTERNAL_H

#include "broker/registry/formats/tree_internal.h"

/* The kinds up to JS_INTEGER are the values of "type". */
enum js_kind {
    JS_ARRAY,
    JS_OBJECT,
    JS_NUMBER,
    JS_STRING,
    JS_BOOLEAN,
    JS_NULL,
    JS_INTEGER,
    JS_ANYTHING,
    JS_NOTHING,
    JS_ENUM,
    JS_CONST,
    JS_CONDITION,
    JS_NOT,
    JS_ALL_OF,
    JS_ANY_OF,
    JS_ONE_OF,
    JS_REFERENCE,
};
extern const char *const js_kind_names[];

enum js_draft { JS_DRAFT_4, JS_DRAFT_6, JS_DRAFT_7, JS_DRAFT_2019 };
/* From the value of "$schema", which may be null. 2020-12 counts as 2019-09. */
enum js_draft js_draft_of(struct slice url);
/* What follows "json-schema.org/", or null for another site. */
struct slice js_standard_path(struct slice url);
/* The metaschema at this address, written for a schema of the draft `user`. NULL if there is none. */
struct tree *js_standard_document(struct work *work, struct slice address, enum js_draft user);
#define JS_BUILT_IN_NAME "(metaschema)" /* the name of such a document, which has none otherwise */
static inline bool js_is_built_in(const struct tree *json) { return json->target && slice_equal_str(json->target->name, JS_BUILT_IN_NAME); }

/* What the value of a keyword is, in any draft. */
enum js_holding { JS_HOLDS_DATA, JS_HOLDS_SCHEMA /* or an array of them */, JS_HOLDS_NAMED_SCHEMAS };
enum js_holding js_holding_of(struct slice keyword);

/* A "$dynamicAnchor", or with an empty name a "$recursiveAnchor". */
struct js_anchor {
    struct slice name;
    const struct tree *json;
};

/* A property, a pattern or a dependency. */
struct js_member {
    struct slice name;
    struct js_node *schema; /* NULL for a dependency on names */
    struct items names;     /* sorted */
};

struct js_node {
    enum js_kind kind;
    const struct tree *json; /* single values, such as limits, are read from here */
    bool has_default, is_bytes;
    bool is_closed;  /* further properties or items are not allowed */
    bool is_implied; /* an "all of" that the text does not spell out */
    bool counts_contained;
    struct items parts;   /* what is combined; the leading items of an array; an enum's values as sorted texts */
    struct js_node *only; /* what is negated; all items of an array; the target of a reference, if it is known */
    struct js_node *additional, *unevaluated;
    struct items properties, required, needed_names, needed_schemas; /* sorted */
    struct items patterns;
    const struct items *dynamic_anchors; /* in the root: those of all documents */
};

/* A keyword with a number that limits values of one kind. */
struct js_limit {
    const char *keyword; /* NULL ends the list */
    const char *label;   /* in Confluent's names of findings */
    enum js_kind kind;
    bool is_upper;
};
extern const struct js_limit js_limits[];

/* What a "$ref" can point to: the schema, its references, and the parts of them that have an id or an anchor. */
struct js_documents {
    struct work *work;
    enum js_draft draft;
    const char *id_keyword;
    struct map *by_url;           /* struct tree */
    struct map *names_in_data;    /* the same for ids outside the keywords of the standard, which count only if no schema has them */
    struct items references;      /* of struct js_reference */
    struct items dynamic_anchors; /* of struct js_anchor */
};
void js_add_document(struct js_documents *documents, struct slice url, struct tree *json);
/* Sets the target of each "$ref", "$dynamicRef" and "$recursiveRef" that has one. Nothing is ever fetched. */
void js_link_documents(struct js_documents *documents);
struct slice js_resolve_url(struct work *work, struct slice base, struct slice url);

/* A pattern of the schema. All that it holds is in the work that has prepared and compiled it. */
struct js_pattern {
    struct work *owner;
    struct slice source;
    struct slice expression; /* in PCRE2's syntax */
    uint64_t compile_steps;  /* which the caller pays before js_pattern_compile() */
    size_t failed_run_max;   /* the characters that one item can read before it fails */
    void *code;              /* NULL: PCRE2 has not compiled it */
    struct pattern *linear;  /* NULL: it was not needed, or cannot be had */
    bool has_tried_linear;
};
struct js_pattern js_pattern_prepare(struct work *work, struct slice source);
/* Returns NULL, or why the pattern cannot be used. */
const char *js_pattern_compile(struct js_pattern *pattern);
static inline bool js_pattern_is_compiled(const struct js_pattern *pattern) { return pattern->code || pattern->linear; }
/* Whether the pattern occurs in the text. `work` may be another one than its owner. */
bool js_pattern_search(struct work *work, struct js_pattern *pattern, struct slice text);

void *json_schema_parse(struct work *work, const struct schema_source *source);
struct slice json_schema_print(struct work *work, const void *schema, enum schema_form form);
void json_schema_compare(struct work *work, const void *reader, const void *writer, struct sides sides);
struct items json_schema_fields(struct work *work, const void *schema);

#endif
