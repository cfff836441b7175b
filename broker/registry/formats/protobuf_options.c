/* Options in the normalized form. One custom option can be spelled in many ways: "(a).b = 1, (a).c = 2" is "(p.a) = {b: 1, c: 2}". */
#include "broker/registry/formats/protobuf_internal.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>

static struct pb_option *pb_copy_option(struct work *work, const struct pb_option *option)
{
    struct pb_option *copy = WORK_NEW(work, struct pb_option);
    *copy = *option;
    copy->items.capacity = 0; /* the first items_add() moves the list, so the original stays as it is */
    return copy;
}

static struct pb_option *pb_path_as_map(struct work *work, const struct pb_option *option)
{
    struct pb_option *copy = pb_copy_option(work, option);
    if (option->kind != PB_PATH) return copy;
    struct pb_option *part = pb_path_as_map(work, option->items.at[0]);
    if (part->in_parentheses) part->name = work_printf(work, "[%.*s]", SLICE_ARG(part->name));
    copy->kind = PB_MAP;
    copy->items = (struct items){0};
    items_add(work, &copy->items, part);
    return copy;
}

static bool pb_same_value(struct work *work, const struct pb_option *a, const struct pb_option *b)
{
    if (!work_same(work, a->text, b->text) || a->kind != b->kind || a->items.count != b->items.count) return false;
    ITEMS_FOR_EACH (work, a->items, const struct pb_option, one) {
        const struct pb_option *other = b->items.at[one_at];
        if ((a->kind == PB_MAP && !work_same(work, one->name, other->name)) || !pb_same_value(work, one, other)) return false;
    }
    return true;
}

static void pb_add_distinct(struct work *work, struct pb_option *list, struct pb_option *value)
{
    struct items values = value->kind == PB_LIST ? value->items : (struct items){(void *[]){value}, 1, 0};
    ITEMS_FOR_EACH (work, values, struct pb_option, candidate) {
        bool known = false;
        ITEMS_FOR_EACH (work, list->items, const struct pb_option, element) known = known || pb_same_value(work, element, candidate);
        if (!known) items_add(work, &list->items, candidate);
    }
}

static const struct pb_node *pb_field_of_option(struct work *work, const struct pb_node *declared, struct slice name)
{
    if (!declared || !declared->type.target) return NULL;
    ITEMS_FOR_EACH (work, declared->type.target->fields, const struct pb_node, field) {
        if (work_same(work, field->name, name)) return field;
    }
    return NULL;
}

/* Protobuf's own rule: maps are merged, single values are replaced, repeated ones add up. A field that is not known counts as repeated. */
static struct pb_option *pb_merged(struct work *work, const struct pb_node *declared, struct pb_option *earlier, struct pb_option *later)
{
    if (!declared || declared->label == PB_REPEATED || declared->other.name.p) {
        struct pb_option *list = pb_add_option(work, NULL, earlier->name, PB_LIST, SLICE_NULL);
        pb_add_distinct(work, list, earlier);
        pb_add_distinct(work, list, later);
        return list;
    }
    if (earlier->kind != PB_MAP || later->kind != PB_MAP) return later;
    struct pb_option *map = pb_copy_option(work, later);
    map->items = (struct items){0};
    ITEMS_FOR_EACH (work, earlier->items, struct pb_option, entry) items_add(work, &map->items, entry);
    ITEMS_FOR_EACH (work, later->items, struct pb_option, entry) {
        bool known = false;
        ITEMS_FOR_EACH (work, map->items, struct pb_option, same) {
            if (!work_same(work, same->name, entry->name)) continue;
            map->items.at[same_at] = pb_merged(work, pb_field_of_option(work, declared, entry->name), same, entry);
            known = true;
        }
        if (!known) items_add(work, &map->items, entry);
    }
    return map;
}

struct items pb_normal_options(struct work *work, struct items options)
{
    struct items named = {0}, merged = {0};
    ITEMS_FOR_EACH (work, options, struct pb_option, option) {
        struct pb_option *normal = option->extension ? pb_path_as_map(work, option) : option;
        if (option->extension) normal->name = option->extension->full_name;
        items_add(work, &named, normal);
    }
    named = items_by_name(work, named);
    struct pb_option *before = NULL;
    ITEMS_FOR_EACH (work, named, struct pb_option, option) {
        const struct pb_node *declared = option->extension;
        if (before && declared && before->extension == declared && declared->label != PB_REPEATED && !declared->other.name.p) {
            *before = *pb_merged(work, declared, before, option);
        } else {
            items_add(work, &merged, option);
            before = option;
        }
    }
    return merged;
}

/* Numbers become plain decimals. Confluent's registry also rounds to three places; a number that this would change stays as it is. */
struct slice pb_normal_word(struct work *work, struct slice word)
{
    const char *text = (const char *)work_copy(work, word).p;
    if (!strchr("-0123456789", text[0]) || word.n > 32) return word;
    char *end;
    work_spend(work, 40);
    errno = 0;
    long long integer = strtoll(text, &end, 0);
    if (!*end) return errno ? word : work_printf(work, "%lld", integer);
    double real = strtod(text, &end);
    if (*end || !(fabs(real) < 1e15)) return word;
    struct slice plain = work_printf(work, "%.3f", real);
    if (strtod((const char *)plain.p, NULL) != real) return word;
    while (plain.p[plain.n - 1] == '0') plain.n--;
    if (plain.p[plain.n - 1] == '.') plain.n--;
    return real == 0 ? SLICE_LITERAL("0") : plain;
}
