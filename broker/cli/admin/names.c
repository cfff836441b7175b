#include "broker/cli/admin/names.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/str.h"

#include <stdlib.h>

#define FIRST_CAPACITY 4
#define SLIP_MAX       2

void names_add(struct names *names, const char *name)
{
    ARRAY_GROW_IN(names->arena, names->at, names->count, names->capacity, FIRST_CAPACITY);
    names->at[names->count++] = name;
}

void names_sort(struct names *names)
{
    size_t kept = 0;
    if (names->count) qsort(names->at, names->count, sizeof *names->at, compare_strings);
    for (size_t i = 0; i < names->count; i++)
        if (kept == 0 || strcmp(names->at[kept - 1], names->at[i]) != 0) names->at[kept++] = names->at[i];
    names->count = kept;
}

bool names_contain(const struct names *names, const char *name)
{
    for (size_t i = 0; i < names->count; i++)
        if (strcmp(names->at[i], name) == 0) return true;
    return false;
}

const char *names_join(const struct names *names, const char *separator)
{
    size_t size = 1;
    for (size_t i = 0; i < names->count; i++) size += strlen(separator) + strlen(names->at[i]);
    char *text = arena_alloc(names->arena, size), *end = text;
    for (size_t i = 0; i < names->count; i++) end = stpcpy(stpcpy(end, i ? separator : ""), names->at[i]);
    return text;
}

struct names names_split(struct arena *arena, const char *text, char separator)
{
    struct names names = {.arena = arena};
    for (struct slice rest = slice_str(text), part; str_split(&rest, separator, &part);) {
        part = str_trim(part);
        if (part.n) names_add(&names, TEXT_OF_SLICE(arena, part));
    }
    return names;
}

const char *names_nearest(const struct names *names, const char *name)
{
    const char *nearest = NULL;
    unsigned least = SLIP_MAX + 1;
    for (size_t i = 0; i < names->count; i++) {
        unsigned distance = str_distance(slice_str(name), slice_str(names->at[i]));
        if (distance < least) least = distance, nearest = names->at[i];
    }
    return nearest;
}

bool ids_parse(struct arena *arena, const char *text, char separator, struct ids *ids)
{
    struct names parts = names_split(arena, text, separator);
    *ids = (struct ids){.at = arena_calloc(arena, parts.count, sizeof *ids->at)};
    for (size_t i = 0; i < parts.count; i++) {
        int64_t id = 0;
        if (!str_parse_i64(slice_str(parts.at[i]), &id) || id < 0 || !checked_narrow_i32(id, &ids->at[ids->count++])) return false;
    }
    return true;
}

bool ids_contain(struct ids ids, int32_t id)
{
    for (int32_t i = 0; i < ids.count; i++)
        if (ids.at[i] == id) return true;
    return false;
}

bool ids_repeat(struct ids ids)
{
    for (int32_t i = 1; i < ids.count; i++)
        if (ids_contain((struct ids){ids.at, i}, ids.at[i])) return true;
    return false;
}

void ids_sort(struct ids ids)
{
    if (ids.count > 0) qsort(ids.at, (size_t)ids.count, sizeof *ids.at, compare_i32);
}

const char *ids_text(struct arena *arena, struct ids ids)
{
    struct names names = {.arena = arena};
    for (int32_t i = 0; i < ids.count; i++) NAMES_ADD(&names, "%d", ids.at[i]);
    return names_join(&names, ",");
}

const char *id_text_of(struct arena *arena, struct uuid id)
{
    char *text = arena_alloc(arena, UUID_TEXT_SIZE);
    uuid_text(id, text);
    return text;
}
