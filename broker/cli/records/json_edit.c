#include "broker/cli/records/json_edit.h"

#include "broker/cli/reader/json_text.h"
#include "broker/registry/formats/decimal.h"
#include "common/array.h"

#include <float.h>
#include <stdio.h>
#include <stdlib.h>

#define DOUBLE_TEXT_MAX 40

struct long_number {
    struct slice text;
    double real;
};

struct edit_walk {
    struct arena *arena;
    struct slice original;
    struct long_number *long_numbers; /* of the original: those with more digits than every double keeps */
    size_t long_count, long_capacity;
    bool has_long_numbers;
    struct writer out;
    struct json_edit edit;
};

struct edit_member {
    struct slice name, value;
    bool is_met;
};

static bool is_json_number(struct slice json) { return json.p && (json.p[0] == '-' || (json.p[0] >= '0' && json.p[0] <= '9')); }

/* ---- numbers ---- */

static bool are_equal_numbers(struct slice one, struct slice other)
{
    struct decimal a, b;
    return decimal_parse(one, &a) && decimal_parse(other, &b) && decimal_compare(&a, &b) == 0;
}

/* jq puts the largest double in place of a larger number. */
static double double_of_number(struct arena *arena, struct slice number)
{
    double real = strtod(arena_text(arena, number), NULL);
    return real > DBL_MAX ? DBL_MAX : real < -DBL_MAX ? -DBL_MAX : real;
}

/* Whether a tool would print the double like this: with the fewest digits that read back, or with 17. */
static bool is_printed_double(struct slice number, double real)
{
    char text[DOUBLE_TEXT_MAX];
    for (int digits = DBL_DIG; digits <= DBL_DECIMAL_DIG; digits++) {
        (void)snprintf(text, sizeof text, "%.*g", digits, real);
        if (are_equal_numbers(number, slice_str(text))) return true;
    }
    return false;
}

static void collect_long_numbers(struct edit_walk *walk, struct slice json)
{
    struct slice name, value;
    if (is_json_number(json) && json.n > DBL_DIG) {
        ARRAY_GROW_IN(walk->arena, walk->long_numbers, walk->long_count, walk->long_capacity, 4);
        walk->long_numbers[walk->long_count++] = (struct long_number){json, double_of_number(walk->arena, json)};
    }
    if (json.p[0] != '{' && json.p[0] != '[') return;
    for (struct json_items items = json_items_of(json); json_items_next(&items, &name, &value);) collect_long_numbers(walk, value);
}

/* The number of the original that rounds to `real`, wherever it stood: the user may have renamed its field, or removed an item. */
static struct slice find_moved_number(struct edit_walk *walk, double real, bool *is_ambiguous)
{
    struct slice found = SLICE_NULL;
    if (!walk->has_long_numbers) collect_long_numbers(walk, walk->original);
    walk->has_long_numbers = true;
    for (size_t i = 0; i < walk->long_count; i++) {
        if (walk->long_numbers[i].real != real) continue;
        *is_ambiguous |= found.p && !are_equal_numbers(found, walk->long_numbers[i].text);
        found = walk->long_numbers[i].text;
    }
    return found;
}

static struct slice restore_number(struct edit_walk *walk, struct slice original, struct slice given)
{
    if (is_json_number(original) && are_equal_numbers(original, given)) return original;
    double real = double_of_number(walk->arena, given);
    bool is_rounded = is_printed_double(given, real), is_ambiguous = false;
    if (!is_rounded || !is_json_number(original) || double_of_number(walk->arena, original) != real) {
        walk->edit.is_changed = true;
        original = is_rounded ? find_moved_number(walk, real, &is_ambiguous) : SLICE_NULL;
        if (!original.p || (!is_ambiguous && are_equal_numbers(original, given))) return given;
    }
    if (!walk->edit.rounded.p || is_ambiguous) {
        walk->edit.rounded = given;
        walk->edit.exact = original;
        walk->edit.is_ambiguous = is_ambiguous;
    }
    return original;
}

/* ---- the walk; `original` is null where the original has nothing ---- */

static void walk_edited_value(struct edit_walk *walk, struct slice original, struct slice given);

static void walk_edited_array(struct edit_walk *walk, struct slice original, struct slice given)
{
    struct json_items old = json_items_of(original), new = json_items_of(given);
    struct slice name, before, after;
    bool has_old = json_items_next(&old, &name, &before);
    for (uint8_t sign = 0; json_items_next(&new, &name, &after); sign = ',') {
        if (sign) writer_u8(&walk->out, sign);
        walk_edited_value(walk, has_old ? before : SLICE_NULL, after);
        has_old = has_old && json_items_next(&old, &name, &before);
    }
    walk->edit.is_changed |= has_old;
}

static void walk_edited_object(struct edit_walk *walk, struct slice original, struct slice given)
{
    struct edit_member *members = NULL;
    size_t count = 0, capacity = 0, met = 0;
    struct slice name, value;
    for (struct json_items items = json_items_of(original); json_items_next(&items, &name, &value);) {
        ARRAY_GROW_IN(walk->arena, members, count, capacity, 8);
        members[count++] = (struct edit_member){json_text_unescaped(walk->arena, name), value, false};
    }
    if (count > 0) qsort(members, count, sizeof *members, compare_slices);
    uint8_t sign = 0;
    for (struct json_items items = json_items_of(given); json_items_next(&items, &name, &value); sign = ',') {
        struct slice wanted = json_text_unescaped(walk->arena, name);
        struct edit_member *member = count > 0 ? bsearch(&wanted, members, count, sizeof *members, compare_slices) : NULL;
        met += member && !member->is_met;
        if (member) member->is_met = true;
        if (sign) writer_u8(&walk->out, sign);
        writer_bytes(&walk->out, slice_make(name.p - 1, name.n + 2));
        writer_u8(&walk->out, ':');
        walk_edited_value(walk, member ? member->value : SLICE_NULL, value);
    }
    walk->edit.is_changed |= met < count;
}

static void walk_edited_value(struct edit_walk *walk, struct slice original, struct slice given)
{
    uint8_t first = given.p[0];
    bool is_same_kind = original.p && original.p[0] == first;
    if (slice_equal(original, given) || is_json_number(given)) {
        writer_bytes(&walk->out, slice_equal(original, given) ? given : restore_number(walk, original, given));
    } else if (first == '{' || first == '[') {
        walk->edit.is_changed |= !is_same_kind;
        if (!is_same_kind) original = slice_str(first == '{' ? "{}" : "[]");
        writer_u8(&walk->out, first);
        (first == '{' ? walk_edited_object : walk_edited_array)(walk, original, given);
        writer_u8(&walk->out, first == '{' ? '}' : ']');
    } else {
        walk->edit.is_changed |=
            !is_same_kind || !slice_equal(json_text_unescaped(walk->arena, original), json_text_unescaped(walk->arena, given));
        writer_bytes(&walk->out, given);
    }
}

struct json_edit json_edit_find(struct slice original, struct slice given, struct arena *arena)
{
    if (slice_equal(original, given)) return (struct json_edit){.json = given};
    struct edit_walk walk = {.arena = arena, .original = original};
    walk_edited_value(&walk, original, given);
    walk.edit.json = arena_copy(arena, writer_slice(&walk.out));
    writer_deinit(&walk.out);
    return walk.edit;
}
