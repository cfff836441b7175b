/* Finds the column of each field, and decides which columns are added, widened or renamed. */
#include "broker/tables/format/columns_internal.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/str.h"

/* One walk over a type. Unless it `applies` the changes, it only counts them. */
struct binder {
    struct columns *columns;
    int32_t version;
    bool applies;
    size_t added;
    bool must_change;
};

/* The ways in which a field matches a column, from the best one on. */
enum field_match { MATCH_IDENTITY, MATCH_NAME, MATCH_ALIAS, MATCH_KINDS };

/* The fields of one struct, and the origins that they have found. */
struct struct_match {
    const struct column *parent;
    const struct value_type *type;
    struct column_origin *origins; /* those below the parent */
    size_t origin_count;
    int32_t *ids; /* for each field; 0: none yet */
};

/* ---- types ---- */

static bool is_type_promotion(enum type_kind from, enum type_kind to)
{
    return (from == TYPE_INT && to == TYPE_LONG) || (from == TYPE_FLOAT && to == TYPE_DOUBLE);
}

static bool needs_widening(const struct column *column, const struct value_type *type)
{
    return is_type_promotion(column->kind, type->kind) || (column->kind == TYPE_DECIMAL && column->precision < type->precision);
}

/* Whether the column holds values of the type, if need be after a promotion that Iceberg allows. */
static bool can_hold(const struct column *column, const struct value_type *type)
{
    if (column->is_foreign) return false;
    if (column->kind != type->kind) return is_type_promotion(column->kind, type->kind) || is_type_promotion(type->kind, column->kind);
    if (type->kind == TYPE_MAP && column->children[0]->kind != type->fields[0].type->kind) return false;
    if (type->kind == TYPE_LIST || type->kind == TYPE_MAP)
        return can_hold(column->children[column->count - 1], type->fields[column->count - 1].type);
    return column->scale == type->scale;
}

static size_t count_columns_of_type(const struct value_type *type)
{
    size_t count = 1;
    for (uint32_t i = 0; i < type->field_count; i++) count += count_columns_of_type(type->fields[i].type);
    return count;
}

/* ---- names ---- */

/* As the schema's JSON can hold it. */
static const char *storable_name(struct arena *arena, struct slice name)
{
    json_t *json = doc_string(name);
    const char *text = arena_text(arena, slice_str(jansson()->json_string_value(json)));
    doc_unref(json);
    return text;
}

static const char *name_of_field(struct arena *arena, const struct type_field *field) { return storable_name(arena, field->name); }

/* Whether Skiff has chosen this name of a column for that field: the field's own, or that with a number. */
static bool is_named_after(const char *column, const char *field)
{
    if (!str_begins_with(slice_str(column), field)) return false;
    const char *suffix = column + strlen(field);
    return !*suffix || (*suffix == '_' && suffix[1] && !suffix[1 + strspn(suffix + 1, "0123456789")]);
}

/* Two fields of one Protobuf message with other numbers are other fields, whatever their names. */
static bool are_of_one_owner(const char *identity, const char *other)
{
    const char *dot = strrchr(identity, '.'), *other_dot = strrchr(other, '.');
    return dot && other_dot && dot - identity == other_dot - other && memcmp(identity, other, (size_t)(dot - identity)) == 0;
}

/* The origin after which the column was last named, as of this version of the subject. */
static const struct column_origin *naming_origin(const struct struct_match *match, int32_t id, int32_t version)
{
    const struct column_origin *found = NULL;
    for (const struct column_origin *origin = match->origins; origin < match->origins + match->origin_count; origin++) {
        if (origin->id == id && (!found || origin->version <= version)) found = origin;
    }
    return found;
}

/* ---- matching ---- */

static bool matches_origin(const struct column_origin *origin, enum field_match how, const struct type_field *field, const char *name,
                           const char *identity)
{
    if (how == MATCH_IDENTITY) return *identity && strcmp(origin->identity, identity) == 0;
    if (how == MATCH_NAME) return strcmp(origin->name, name) == 0 && !are_of_one_owner(origin->identity, identity);
    for (uint32_t i = 0; i < field->alias_count; i++) {
        if (slice_equal_str(field->aliases[i], origin->name)) return true;
    }
    return false;
}

/* Versions of different subjects cannot be compared. But a type that has a column's former and present names has not renamed anything. */
static bool is_left_to_present_name(const struct binder *binder, const struct struct_match *match, const struct column_origin *origin)
{
    const struct column_origin *present = naming_origin(match, origin->id, INT32_MAX);
    size_t at = column_child_index(match->parent, origin->id);
    ASSERT(present);
    if (at == match->parent->count || strcmp(present->name, origin->name) == 0) return false;
    for (uint32_t i = 0; i < match->type->field_count; i++) {
        const struct type_field *field = &match->type->fields[i];
        if (!match->ids[i] && strcmp(name_of_field(binder->columns->arena, field), present->name) == 0)
            return can_hold(match->parent->children[at], field->type);
    }
    return false;
}

static bool is_origin_usable(const struct binder *binder, const struct struct_match *match, const struct column_origin *origin,
                             const struct type_field *field)
{
    size_t at = column_child_index(match->parent, origin->id);
    for (uint32_t i = 0; i < match->type->field_count; i++) {
        if (match->ids[i] == origin->id) return false;
    }
    if (!field->identity.p && is_left_to_present_name(binder, match, origin)) return false;
    /* A name that the column had given up by this version is free for another field. */
    bool is_outdated = binder->version >= 0 && !field->identity.p && naming_origin(match, origin->id, binder->version) > origin;
    return !is_outdated && (at == match->parent->count || can_hold(match->parent->children[at], field->type));
}

/* Of several columns, the one that was made last up to this version is the field's. A fixed field keeps its first one. */
static int32_t find_column_of_field(const struct binder *binder, const struct struct_match *match, enum field_match how,
                                    const struct type_field *field)
{
    const char *name = name_of_field(binder->columns->arena, field), *identity = storable_name(binder->columns->arena, field->identity);
    const struct column_origin *best = NULL;
    for (const struct column_origin *origin = match->origins; origin < match->origins + match->origin_count; origin++) {
        if (!matches_origin(origin, how, field, name, identity) || !is_origin_usable(binder, match, origin, field)) continue;
        if (field->is_fixed) return origin->id;
        if (!best || (origin->version <= binder->version && (origin->version > best->version || best->version > binder->version)))
            best = origin;
    }
    return best ? best->id : 0;
}

static struct struct_match match_fields(const struct binder *binder, const struct column *parent, const struct value_type *type)
{
    const struct columns *columns = binder->columns;
    struct struct_match match = {parent, type, .ids = arena_calloc(columns->arena, type->field_count, sizeof *match.ids)};
    for (size_t i = 0; i < columns->origin_count; i++) match.origin_count += columns->origins[i].parent_id == parent->id;
    match.origins = arena_calloc(columns->arena, match.origin_count, sizeof *match.origins);
    for (size_t i = 0, count = 0; i < columns->origin_count; i++) {
        if (columns->origins[i].parent_id == parent->id) match.origins[count++] = columns->origins[i];
    }
    struct arena_mark mark = arena_mark(columns->arena);
    for (enum field_match how = MATCH_IDENTITY; how < MATCH_KINDS; how++) {
        for (uint32_t i = 0; i < type->field_count; i++) {
            if (!match.ids[i]) match.ids[i] = find_column_of_field(binder, &match, how, &type->fields[i]);
        }
    }
    arena_rewind(columns->arena, mark);
    return match;
}

/* ---- binding ---- */

static void bind_column(struct binder *binder, struct column *column, const struct value_type *type, struct binding *binding);

static void note_origin(const struct binder *binder, const struct column *parent, int32_t id, const struct type_field *field)
{
    struct arena *arena = binder->columns->arena;
    columns_add_origin(binder->columns, (struct column_origin){id, parent->id, name_of_field(arena, field),
                                                               storable_name(arena, field->identity), binder->version});
}

/* A name that a user has given stays. Returns whether the column was renamed. */
static bool follow_rename(struct binder *binder, const struct struct_match *match, struct column *column, const struct type_field *field)
{
    const struct column_origin *last = naming_origin(match, column->id, INT32_MAX);
    const char *name = name_of_field(binder->columns->arena, field);
    if (!last || binder->version <= last->version || strcmp(last->name, name) == 0) return false;
    binder->must_change = true;
    if (!binder->applies) return false;
    note_origin(binder, match->parent, column->id, field);
    bool follows = is_named_after(column->name, last->name);
    binder->columns->has_changed = true;
    if (follows) columns_rename(binder->columns, match->parent, column, name);
    return follows;
}

/* Two fields may swap their names. The first one finds its new name taken, so each renamed column tries its name once more. */
static void follow_renames(struct binder *binder, const struct struct_match *match)
{
    const struct column *parent = match->parent;
    const struct type_field *fields = match->type->fields;
    struct arena *arena = binder->columns->arena;
    bool *is_renamed = arena_calloc(arena, match->type->field_count, sizeof *is_renamed);
    for (uint32_t i = 0; i < match->type->field_count; i++) {
        size_t at = column_child_index(parent, match->ids[i]);
        if (at < parent->count) is_renamed[i] = follow_rename(binder, match, parent->children[at], &fields[i]);
    }
    for (uint32_t i = 0; i < match->type->field_count; i++) {
        if (!is_renamed[i]) continue;
        struct column *column = parent->children[column_child_index(parent, match->ids[i])];
        columns_rename(binder->columns, parent, column, name_of_field(arena, &fields[i]));
    }
}

static void bind_struct(struct binder *binder, struct column *parent, const struct value_type *type, struct binding *binding)
{
    struct columns *columns = binder->columns;
    struct struct_match match = match_fields(binder, parent, type);
    size_t room = parent->count + type->field_count;
    binding->children = arena_calloc(columns->arena, room, sizeof *binding->children);
    for (size_t i = 0; i < room; i++) binding->children[i].field = -1;
    follow_renames(binder, &match);
    for (uint32_t i = 0; i < type->field_count; i++) {
        const struct type_field *field = &type->fields[i];
        if (!match.ids[i]) binder->added += count_columns_of_type(field->type);
        if (!match.ids[i] && binder->applies) {
            match.ids[i] = columns_add(columns, parent, name_of_field(columns->arena, field), field->type)->id;
            note_origin(binder, parent, match.ids[i], field);
        }
        size_t at = column_child_index(parent, match.ids[i]);
        if (at == parent->count) continue; /* a user has dropped it */
        binding->children[at].field = (int32_t)i;
        bind_column(binder, parent->children[at], field->type, &binding->children[at]);
    }
}

static void bind_column(struct binder *binder, struct column *column, const struct value_type *type, struct binding *binding)
{
    if (type->kind == TYPE_STRUCT) {
        bind_struct(binder, column, type, binding);
    } else if (type_is_nested(type->kind)) {
        binding->children = arena_calloc(binder->columns->arena, column->count, sizeof *binding->children);
        for (size_t i = 0; i < column->count; i++) {
            binding->children[i].field = (int32_t)i;
            bind_column(binder, column->children[i], type->fields[i].type, &binding->children[i]);
        }
    } else if (needs_widening(column, type)) {
        binder->must_change = true;
        if (binder->applies) columns_widen(binder->columns, column, type);
    }
}

enum column_need columns_need(struct columns *columns, const struct value_type *row, int32_t version)
{
    struct arena_mark mark = arena_mark(columns->arena);
    struct binder binder = {columns, version, .applies = false};
    bind_column(&binder, &columns->root, row, &(struct binding){0});
    arena_rewind(columns->arena, mark);
    if (binder.added > 0 && columns->count + binder.added > COLUMNS_MAX) return COLUMNS_TOO_MANY;
    return binder.added > 0 || binder.must_change ? COLUMNS_MUST_CHANGE : COLUMNS_SUFFICE;
}

const struct binding *columns_bind(struct columns *columns, const struct value_type *row, int32_t version)
{
    struct binding *binding = arena_alloc(columns->arena, sizeof *binding);
    size_t count_before = columns->count;
    ASSERT(row->kind == TYPE_STRUCT);
    bind_column(&(struct binder){columns, version, .applies = true}, &columns->root, row, binding);
    ASSERT(columns->count <= max_size(count_before, COLUMNS_MAX));
    return binding;
}
