/* Lists of short texts, as tools collect, sort and print them. Everything lives in the arena. Begin with `{.arena = arena}`. */
#ifndef SKIFF_BROKER_CLI_ADMIN_NAMES_H
#define SKIFF_BROKER_CLI_ADMIN_NAMES_H

#include "common/arena.h"
#include "common/attr.h"
#include "common/uuid.h"

#define TEXT_OF(arena, ...)         ((const char *)arena_printf((arena), __VA_ARGS__).p)
#define TEXT_OF_SLICE(arena, slice) TEXT_OF((arena), "%.*s", SLICE_ARG(slice))
#define NAMES_ADD(names, ...)       names_add((names), TEXT_OF((names)->arena, __VA_ARGS__))

struct names {
    struct arena *arena;
    const char **at;
    size_t count, capacity;
};
/* Of brokers or partitions. */
struct ids {
    int32_t *at;
    int32_t count;
};
/* An array field of a message. */
#define IDS_OF(field) ((struct ids){(field), field##_count})

/* Keeps the pointer. */
void names_add(struct names *names, const char *name);
/* Also drops repetitions. */
void names_sort(struct names *names);
bool names_contain(const struct names *names, const char *name);
const char *names_join(const struct names *names, const char *separator);
/* The trimmed parts that are not empty. Takes NULL. */
struct names names_split(struct arena *arena, const char *text, char separator);
/* For "did you mean". NULL if none is near. */
const char *names_nearest(const struct names *names, const char *name);

/* Returns false unless all parts are numbers from 0 to INT32_MAX. */
NODISCARD bool ids_parse(struct arena *arena, const char *text, char separator, struct ids *ids);
bool ids_contain(struct ids ids, int32_t id);
bool ids_repeat(struct ids ids);
void ids_sort(struct ids ids);
/* "2,0,1" */
const char *ids_text(struct arena *arena, struct ids ids);
/* The id of a topic or a directory. */
const char *id_text_of(struct arena *arena, struct uuid id);

#endif
