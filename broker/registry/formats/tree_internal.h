/* JSON as a tree in a work's arena. It reads and writes like Jackson, the library of Confluent's registry, because the registry's texts are
 * compared byte for byte. README.md says why this is not jansson. */
#ifndef SKIFF_BROKER_REGISTRY_FORMATS_TREE_INTERNAL_H
#define SKIFF_BROKER_REGISTRY_FORMATS_TREE_INTERNAL_H

#include "broker/registry/formats/work_internal.h"

enum tree_kind { TREE_NULL, TREE_BOOLEAN, TREE_INTEGER, TREE_REAL, TREE_STRING, TREE_ARRAY, TREE_OBJECT };

struct tree {
    struct slice name; /* of a member of an object */
    enum tree_kind kind;
    struct slice text;    /* a string's bytes; any other single value as it is printed */
    struct items items;   /* elements or members, in the order of the text */
    struct items by_name; /* the members of a parsed object */
    /* In a JSON Schema. Of a "$ref" or the like: what it points to, if that is known. Of an object: its resource, which is the nearest
     * object with an id around it, or else its document. */
    struct tree *target;
};

enum tree_dialect {
    TREE_AVRO,        /* comments are allowed; a real number is a double */
    TREE_JSON_SCHEMA, /* a real number keeps all its digits */
    TREE_VALUE,       /* a number keeps its spelling */
    TREE_JSON_VALUE,  /* the same, and a string may have half of a surrogate pair, in the three bytes that UTF-8 would give it */
};

/* Points into `text`. Of two members with one name, the later value stands in the earlier place. */
struct tree *tree_parse(struct work *work, struct slice text, enum tree_dialect dialect);
/* Without blanks. Refuses a nesting that tree_parse() would refuse. */
struct slice tree_print(struct work *work, const struct tree *tree);

/* NULL if `object` is NULL, is no parsed object or has no such member. */
struct tree *tree_get(struct work *work, const struct tree *object, const char *name);
static inline bool tree_is(const struct tree *tree, enum tree_kind kind) { return tree && tree->kind == kind; }
static inline bool tree_is_number(const struct tree *tree) { return tree_is(tree, TREE_INTEGER) || tree_is(tree, TREE_REAL); }
/* Null unless the member is a string. */
struct slice tree_get_string(struct work *work, const struct tree *object, const char *name);
/* False unless it is an integer from `least` to `most`. */
bool tree_integer(const struct tree *tree, int64_t least, int64_t most, int64_t *value);
double tree_double(struct work *work, const struct tree *number);
/* The order of members does not count. Both may be NULL. */
bool tree_equal(struct work *work, const struct tree *a, const struct tree *b);

struct tree *tree_new(struct work *work, enum tree_kind kind, struct slice text);
/* As Java prints a double, or a float. What is not finite becomes a string, as in Jackson. */
struct tree *tree_new_real(struct work *work, double value, bool is_float);
/* Adds a copy of `value` to an object; `name` is borrowed. */
void tree_put(struct work *work, struct tree *object, struct slice name, const struct tree *value);
/* A copy in which the members of every object are in the order of their names. */
struct tree *tree_sorted(struct work *work, const struct tree *tree);

#endif
