#include "broker/cli/records/json_edit.h"

#include "broker/cli/reader/json_text.h"
#include "broker/registry/formats/decimal.h"
#include "common/array.h"

#include <float.h>
#include <stdio.h>
#include <stdlib.h>

#define DOUBLE_TEXT_MAX 40

struct edit_member {
    struct slice name, value;
    bool is_met;
};

struct edit_number {
    struct decimal value;
    struct slice text;
};

struct edit_numbers {
    struct edit_number *at;
    size_t count, capacity;
};

/* ---- corrections ---- */

static bool differ_as_arrays(struct slice original, struct slice given, struct arena *arena)
{
    struct json_items old = json_items_of(original), new = json_items_of(given);
    struct slice name, before, after;
    while (json_items_next(&old, &name, &before))
        if (!json_items_next(&new, &name, &after) || json_edit_differs(before, after, arena)) return true;
    return json_items_next(&new, &name, &after);
}

static bool differ_as_objects(struct slice original, struct slice given, struct arena *arena)
{
    struct edit_member *members = NULL;
    size_t count = 0, capacity = 0, met = 0;
    struct slice name, value;
    for (struct json_items items = json_items_of(original); json_items_next(&items, &name, &value);) {
        ARRAY_GROW_IN(arena, members, count, capacity, 8);
        members[count++] = (struct edit_member){json_text_unescaped(arena, name), value, false};
    }
    if (count > 0) qsort(members, count, sizeof *members, compare_slices);
    for (struct json_items items = json_items_of(given); json_items_next(&items, &name, &value);) {
        struct slice wanted = json_text_unescaped(arena, name);
        struct edit_member *member = count > 0 ? bsearch(&wanted, members, count, sizeof *members, compare_slices) : NULL;
        if (!member || json_edit_differs(member->value, value, arena)) return true;
        met += !member->is_met;
        member->is_met = true;
    }
    return met < count;
}

bool json_edit_differs(struct slice original, struct slice given, struct arena *arena)
{
    struct decimal before, after;
    if (slice_equal(original, given)) return false;
    if (decimal_parse(original, &before) && decimal_parse(given, &after)) return decimal_compare(&before, &after) != 0;
    if (original.p[0] != given.p[0]) return true;
    if (given.p[0] == '[') return differ_as_arrays(original, given, arena);
    if (given.p[0] == '{') return differ_as_objects(original, given, arena);
    return !slice_equal(json_text_unescaped(arena, original), json_text_unescaped(arena, given));
}

/* ---- rounded numbers ---- */

static void collect_edit_numbers(struct slice json, struct arena *arena, struct edit_numbers *numbers)
{
    struct edit_number number = {.text = json};
    struct slice name, value;
    if (json.p[0] == '{' || json.p[0] == '[') {
        for (struct json_items items = json_items_of(json); json_items_next(&items, &name, &value);)
            collect_edit_numbers(value, arena, numbers);
    } else if (decimal_parse(json, &number.value)) {
        ARRAY_GROW_IN(arena, numbers->at, numbers->count, numbers->capacity, 8);
        numbers->at[numbers->count++] = number;
    }
}

static int order_edit_numbers(const void *one, const void *other)
{
    return decimal_compare(&((const struct edit_number *)one)->value, &((const struct edit_number *)other)->value);
}

static struct slice find_equal_number(const struct edit_numbers *sorted, struct slice text)
{
    struct edit_number wanted = {0};
    const struct edit_number *found =
        decimal_parse(text, &wanted.value) ? bsearch(&wanted, sorted->at, sorted->count, sizeof wanted, order_edit_numbers) : NULL;
    return found ? found->text : SLICE_NULL;
}

/* A tool prints a double with the fewest digits that read back, or with 17. jq puts the largest double in place of a larger number. */
static struct slice find_rounded_number(const struct edit_numbers *sorted, const char *exact)
{
    double real = strtod(exact, NULL);
    struct slice found = SLICE_NULL;
    real = real > DBL_MAX ? DBL_MAX : real < -DBL_MAX ? -DBL_MAX : real;
    for (int digits = DBL_DIG; !found.p && digits <= DBL_DECIMAL_DIG; digits++) {
        char text[DOUBLE_TEXT_MAX];
        (void)snprintf(text, sizeof text, "%.*g", digits, real);
        if (strtod(text, NULL) == real) found = find_equal_number(sorted, slice_str(text));
    }
    return found;
}

struct json_rounding json_edit_find_rounding(struct slice original, struct slice given, struct arena *arena)
{
    struct edit_numbers before = {0}, after = {0};
    collect_edit_numbers(given, arena, &after);
    if (after.count == 0) return (struct json_rounding){0};
    qsort(after.at, after.count, sizeof *after.at, order_edit_numbers);
    collect_edit_numbers(original, arena, &before);
    for (size_t i = 0; i < before.count; i++) {
        struct slice exact = before.at[i].text;
        struct slice rounded = find_equal_number(&after, exact).p ? SLICE_NULL : find_rounded_number(&after, arena_text(arena, exact));
        if (rounded.p) return (struct json_rounding){exact, rounded};
    }
    return (struct json_rounding){0};
}
