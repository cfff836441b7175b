/* A work is one call into this library: a parse, a print or a comparison. It holds the bounds on memory, steps and depth.
 *
 * Failure is sticky, as in common/reader.h. After the first work_fail() every ITEMS_FOR_EACH ends, work_descend() refuses, texts stop
 * growing and the parsers see the end of their input. So a work runs out quickly, and only its starter checks the outcome. Allocation still
 * succeeds then, and everything is in one arena: there is nothing to undo. */
#ifndef SKIFF_BROKER_REGISTRY_FORMATS_WORK_INTERNAL_H
#define SKIFF_BROKER_REGISTRY_FORMATS_WORK_INTERNAL_H

#include "broker/registry/formats/schema.h"
#include "common/map.h"

#define WORK_MEMORY_MAX (64u << 20)
#define WORK_STEPS_MAX  30000000u /* a step is about one comparison of two short names */
#define WORK_DEPTH_MAX  2000u     /* of a walk that follows references */
#define NESTING_MAX     200u      /* of brackets in a text */

/* A list that grows in the arena. Functions "by name" need elements that begin with a struct slice. */
struct items {
    void **at;
    uint32_t count, capacity;
};
/* Each round costs a step, so no nesting of these loops escapes the bound. */
#define ITEMS_FOR_EACH(work, items, type, name)                                                                                            \
    for (uint32_t name##_at = 0, name##_on = 1; name##_on; name##_on = 0)                                                                  \
        for (type * name; name##_at < (items).count && work_goes_on(work) && (name = (items).at[name##_at], true); name##_at++)

struct work {
    struct arena arena;
    uint64_t seed;
    const char *subject; /* what a message about a limit calls the input: "schema" or "record" */
    uint64_t steps, steps_max;
    size_t memory_max;          /* up to WORK_MEMORY_MAX */
    bool lacks_memory;          /* that is why it has failed */
    struct js_matcher *matcher; /* for patterns; in the arena, from its first use on */
    unsigned depth;
    struct items maps, patterns; /* these are on the heap, and end with the work */
    size_t pattern_bytes;
    struct slice reference; /* the name of the reference that is being read, for the error; null for the schema itself */
    struct items findings;  /* of struct slice */
    bool failed;
    char error[SCHEMA_MESSAGE_MAX];
};

void work_init(struct work *work, uint64_t seed);
/* Frees the maps and the arena. */
void work_deinit(struct work *work);
/* Frees the maps and hands the arena over. */
struct arena work_take_arena(struct work *work);
/* Only the first failure is kept. */
void work_fail(struct work *work, const char *format, ...) PRINTF_LIKE(2, 3);

/* printf("%.*s", BRIEF(name)): a stranger's name in a message, cut at a character so that the rest of the message fits. */
#define BRIEF(s) work_brief_size(s), (s).p ? (const char *)(s).p : ""
int work_brief_size(struct slice text);

void work_run_out(struct work *work);
static inline void work_spend(struct work *work, size_t steps)
{
    work->steps += steps;
    if (work->steps > work->steps_max) work_run_out(work);
}
/* Spends one step. False once the work has failed. */
static inline bool work_goes_on(struct work *work)
{
    work_spend(work, 1);
    return !work->failed;
}
/* Around each level of a recursion. If work_descend() returns false, the work has failed and work_ascend() is not called. */
NODISCARD bool work_descend(struct work *work);
void work_ascend(struct work *work);
/* Compares two texts, and pays for their length. */
bool work_same(struct work *work, struct slice a, struct slice b);

/* Fails the work if `size` more bytes would exceed its memory. */
bool work_has_room(struct work *work, size_t size);
void *work_alloc(struct work *work, size_t size);
#define WORK_NEW(work, type) ((type *)work_alloc((work), sizeof(type)))
struct slice work_copy(struct work *work, struct slice bytes);
struct slice *work_boxed(struct work *work, struct slice text);
struct slice work_printf(struct work *work, const char *format, ...) PRINTF_LIKE(2, 3);
/* "scope.name", or the name alone in an empty scope. */
struct slice work_qualified(struct work *work, struct slice scope, struct slice name);
/* What stands before the last dot (empty without one), and what stands behind it. */
struct slice name_scope(struct slice name);
struct slice name_last_part(struct slice name);
/* The index of `word` in a list that ends with NULL, or -1. */
int word_index(const char *const *words, struct slice word);

/* A map that lives until the work ends. */
struct map *work_map(struct work *work);
/* The state that a comparison keeps for a pair of types; 0 at first. */
int *work_pair_state(struct work *work, struct map *pairs, const void *a, const void *b);

void items_add(struct work *work, struct items *items, void *item);
/* A sorted copy. Equal elements keep their order. */
struct items items_sorted(struct work *work, struct items items, int (*compare)(const void *a, const void *b));
struct items items_by_name(struct work *work, struct items items);
/* These two need the result of items_by_name(). They return NULL if there is no such element. */
void *items_find(struct work *work, struct items sorted, struct slice name);
void *items_repeated(struct items sorted);

/* Output that grows in the arena. */
struct text {
    struct work *work;
    uint8_t *p;
    size_t n, capacity;
};
void text_add(struct text *text, struct slice bytes);
void text_put(struct text *text, const char *string);
void text_byte(struct text *text, uint8_t byte);
void text_number(struct text *text, int64_t number);
void text_code_point(struct text *text, uint32_t code);
struct slice text_slice(const struct text *text);
bool text_is_utf8(struct slice bytes);
struct text_position {
    size_t line, column;
};
struct text_position text_position(struct slice text, size_t offset);
/* The value of a hexadecimal digit, or -1. */
int text_hex_digit(int c);

/* Where a comparison is. Each level of the recursion keeps its part on the stack. */
struct place {
    const struct place *parent;
    struct slice name;
};
/* Notes why the reader cannot read the writer. `type` is Confluent's name for the reason. */
void work_report(struct work *work, const char *type, const struct place *place, const char *format, ...) PRINTF_LIKE(4, 5);

/* What messages call the two sides: "new" or "old". And how strictly they are compared. */
struct sides {
    const char *reader, *writer;
    bool is_lenient;
};

struct schema {
    struct arena arena;
    enum schema_type type;
    uint64_t seed;
    size_t reference_bytes, memory_max;
    const void *parsed;
};

/* After a failure of the work, what these return has no meaning. */
struct schema_format {
    const char *name;
    void *(*parse)(struct work *work, const struct schema_source *source);
    struct slice (*print)(struct work *work, const void *schema, enum schema_form form);
    void (*compare)(struct work *work, const void *reader, const void *writer, struct sides sides);
    struct items (*fields)(struct work *work, const void *schema);                    /* each begins with its name */
    void (*tag)(struct work *work, void *schema, const struct schema_tag_edit *edit); /* NULL: tags cannot be edited */
};
const struct schema_format *schema_format(enum schema_type type);

#endif
