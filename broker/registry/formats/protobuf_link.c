/* Reads a schema and its references, and resolves the names in them. As in Confluent's registry, every file sees all the others and the
 * built-in ones, whatever it imports. A stored schema may use names that nothing defines. */
#include "broker/registry/formats/protobuf_internal.h"

#include "common/base64.h"
#include "common/str.h"

struct pb_linker {
    struct work *work;
    struct map *types, *extensions; /* by full name */
    struct items files;
    bool has_built_ins;
    const struct pb_node *checked; /* the file that must be free of faults, or NULL */
    struct text candidate;
};

static void pb_index_message(struct work *work, struct pb_node *message)
{
    struct items fields = pb_children(work, message, PB_FIELD);
    message->oneofs = items_by_name(work, pb_children(work, message, PB_ONEOF));
    const struct pb_option *entry = pb_option_named(work, message->options, "map_entry");
    if (entry && slice_equal_str(entry->text, "true") && !message->group) {
        struct items by_name = items_by_name(work, fields);
        const struct pb_node *key = items_find(work, by_name, SLICE_LITERAL("key")),
                             *value = items_find(work, by_name, SLICE_LITERAL("value"));
        if (key && value && !key->other.name.p && !value->other.name.p) {
            message->key = key;
            message->value = value;
        }
    }
    ITEMS_FOR_EACH (work, message->oneofs, const struct pb_node, oneof) {
        ITEMS_FOR_EACH (work, oneof->children, struct pb_node, field) items_add(work, &fields, field);
    }
    message->fields = items_sorted(work, fields, pb_order_of_numbers);
}

/* No client could load a message that fails here. */
static void pb_check_fields(struct work *work, const struct pb_node *message)
{
    const struct pb_node *before = NULL, *twice = items_repeated(items_by_name(work, message->fields));
    if (twice) work_fail(work, "The message %.*s has two fields named %.*s", BRIEF(message->full_name), BRIEF(twice->name));
    ITEMS_FOR_EACH (work, message->fields, const struct pb_node, field) {
        if (field->number < 1 || field->number > PB_NUMBER_MAX) {
            work_fail(work, "The field %.*s of %.*s needs a number from 1 to %d", BRIEF(field->name), BRIEF(message->full_name),
                      PB_NUMBER_MAX);
        }
        if (before && before->number == field->number) {
            work_fail(work, "The fields %.*s and %.*s of %.*s have the same number %d", BRIEF(before->name), BRIEF(field->name),
                      BRIEF(message->full_name), (int)field->number);
        }
        before = field;
    }
}

/* Of two declarations of a name the first counts. `scope` is a full name. */
static void pb_declare(struct pb_linker *l, struct pb_node *node, const struct pb_node *file, struct slice scope)
{
    struct work *work = l->work;
    node->file = file;
    bool is_type = node->kind == PB_MESSAGE || node->kind == PB_ENUM,
         is_extension = node->kind == PB_FIELD && node->parent->kind == PB_EXTEND;
    if (is_type || is_extension) {
        node->full_name = work_qualified(work, scope, node->name);
        struct map *names = is_type ? l->types : l->extensions;
        if (!map_get(names, node->full_name)) {
            map_put(names, node->full_name, node);
        } else if (file == l->checked) {
            work_fail(work, "%.*s is defined twice", BRIEF(node->full_name));
        }
    }
    ITEMS_FOR_EACH (work, node->children, struct pb_node, child) {
        child->parent = node;
        pb_declare(l, child, file, is_type ? node->full_name : scope);
    }
    if (node->kind == PB_MESSAGE || node->kind == PB_FILE) node->messages = items_by_name(work, pb_children(work, node, PB_MESSAGE));
    if (node->kind == PB_MESSAGE) pb_index_message(work, node);
    if (node->kind == PB_MESSAGE && file == l->checked) pb_check_fields(work, node);
}

static void pb_add_file(struct pb_linker *l, struct pb_node *file)
{
    items_add(l->work, &l->files, file);
    pb_declare(l, file, file, file->name);
}

/* Most schemas use no built-in file, so those are read only when a name may be in one. */
static struct pb_node *pb_find_full_name(struct pb_linker *l, const struct map *names, struct slice name)
{
    work_spend(l->work, 4 + name.n / 8);
    struct pb_node *node = map_get(names, name);
    if (node || l->has_built_ins || !(str_begins_with(name, "google.") || str_begins_with(name, "confluent."))) return node;
    l->has_built_ins = true;
    struct items files = pb_built_in_files(l->work);
    ITEMS_FOR_EACH (l->work, files, struct pb_node, file) pb_add_file(l, file);
    return map_get(names, name);
}

/* From the innermost scope outwards. */
static struct pb_node *pb_find_name(struct pb_linker *l, const struct map *names, struct slice scope, struct slice name)
{
    if (str_begins_with(name, ".")) return pb_find_full_name(l, names, slice_make(name.p + 1, name.n - 1));
    for (; scope.n > 0 && !l->work->failed; scope = name_scope(scope)) {
        l->candidate.n = 0;
        text_add(&l->candidate, scope);
        text_put(&l->candidate, ".");
        text_add(&l->candidate, name);
        struct pb_node *node = pb_find_full_name(l, names, text_slice(&l->candidate));
        if (node) return node;
    }
    return pb_find_full_name(l, names, name);
}

static void pb_resolve_type(struct pb_linker *l, const struct pb_node *node, struct pb_type *type, struct slice scope)
{
    if (!type->name.p || type->scalar) return;
    type->target = node->group ? node->group : pb_find_name(l, l->types, scope, type->name);
    if (!type->target && node->file == l->checked) {
        work_fail(l->work, "The type %.*s, which %.*s uses, is not defined in the schema or in its references", BRIEF(type->name),
                  BRIEF(node->name));
    }
    if (type->target && type->target->file->is_hidden && node->file == l->checked)
        work_fail(l->work, "The type %.*s is defined in a reference that the schema does not import: add the import", BRIEF(type->name));
}

static void pb_resolve(struct pb_linker *l, struct pb_node *node, struct slice scope)
{
    if (node->kind == PB_MESSAGE || node->kind == PB_ENUM) scope = node->full_name;
    pb_resolve_type(l, node, &node->type, scope);
    pb_resolve_type(l, node, &node->other, scope);
    ITEMS_FOR_EACH (l->work, node->options, struct pb_option, option) {
        if (option->in_parentheses) option->extension = pb_find_name(l, l->extensions, scope, option->name);
    }
    ITEMS_FOR_EACH (l->work, node->children, struct pb_node, child) pb_resolve(l, child, scope);
}

/* Every declaration has a ';' or a '{', which base64 has not. A comment begins with '/', which a descriptor in base64 does not. */
static bool pb_is_base64(struct slice text)
{
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=";
    size_t n = 0;
    while (n < text.n && memchr(alphabet, text.p[n], sizeof alphabet - 1)) n++;
    return n > 0 && n == text.n && text.p[0] != '/';
}

static void pb_drop_features(struct work *work, struct pb_node *node)
{
    struct items kept = {0};
    ITEMS_FOR_EACH (work, node->options, struct pb_option, option) {
        if (!slice_equal_str(option->name, PB_FEATURES)) items_add(work, &kept, option);
    }
    node->options = kept;
    ITEMS_FOR_EACH (work, node->children, struct pb_node, child) pb_drop_features(work, child);
}

/* A descriptor takes the way through its text. So what is accepted is what will be stored, and there is one set of checks. */
static struct pb_node *pb_read_file(struct work *work, struct slice text)
{
    if (!pb_is_base64(text)) return pb_parse_text(work, text);
    struct slice padded = work_printf(work, "%.*s%.*s", SLICE_ARG(text), (int)((4 - text.n % 4) % 4), "===");
    struct slice descriptor = base64_decode(&work->arena, BASE64_PADDED, padded);
    if (!descriptor.p) work_fail(work, "The schema is neither the text of a .proto file nor a descriptor in base64");
    return pb_parse_text(work, pb_print_file(work, pb_decode_file(work, descriptor), false));
}

static void pb_mark_missing_imports(struct work *work, const struct pb_node *file, const struct schema_source *source)
{
    struct items imports = pb_children(work, file, PB_IMPORT);
    ITEMS_FOR_EACH (work, imports, struct pb_node, import) {
        struct slice path = import->name;
        bool found =
            str_begins_with(path, "google/protobuf/") || str_begins_with(path, "google/type/") || str_begins_with(path, "confluent/");
        for (size_t i = 0; !found && i < source->reference_count; i++) found = work_same(work, path, source->references[i].name);
        import->is_missing = !found;
    }
}

static void pb_note_imports(struct work *work, const struct pb_node *file, bool public_only, struct map *paths)
{
    struct items imports = pb_children(work, file, PB_IMPORT);
    ITEMS_FOR_EACH (work, imports, struct pb_node, import) {
        if ((!public_only || import->import == PB_PUBLIC_IMPORT) && !map_get(paths, import->name)) map_put(paths, import->name, import);
    }
}

/* Backwards, because each reference stands behind those that it imports. The schema itself is the first file. */
static void pb_hide_unimported(const struct pb_linker *l, const struct schema_source *source)
{
    struct map *paths = work_map(l->work);
    pb_note_imports(l->work, l->files.at[0], false, paths);
    for (size_t i = source->reference_count; i > 0 && !l->work->failed; i--) {
        struct pb_node *file = l->files.at[i];
        file->is_hidden = !map_get(paths, source->references[i - 1].name);
        if (!file->is_hidden) pb_note_imports(l->work, file, true, paths);
    }
}

void *protobuf_parse(struct work *work, const struct schema_source *source)
{
    struct pb_linker l = {.work = work, .types = work_map(work), .extensions = work_map(work), .candidate = {.work = work}};
    struct pb_node *file = pb_read_file(work, source->text);
    if (source->drops_features) pb_drop_features(work, file);
    if (source->is_new) l.checked = file;
    if (source->is_new && !file->syntax && !file->name.p && !file->children.count && !file->options.count)
        work_fail(work, "The schema is empty");
    pb_add_file(&l, file);
    for (size_t i = 0; i < source->reference_count && !work->failed; i++) {
        work->reference = source->references[i].name;
        pb_add_file(&l, pb_read_file(work, source->references[i].text));
    }
    work->reference = SLICE_NULL;
    pb_mark_missing_imports(work, file, source);
    if (source->needs_imports) pb_hide_unimported(&l, source);
    ITEMS_FOR_EACH (work, l.files, struct pb_node, each) pb_resolve(&l, each, each->name);
    file->files = l.files;
    return file;
}

struct slice protobuf_print(struct work *work, const void *schema, enum schema_form form)
{
    if (form != SCHEMA_SERIALIZED) return pb_print_file(work, schema, form == SCHEMA_NORMALIZED);
    struct slice descriptor = pb_encode_file(work, schema);
    return work->failed ? SLICE_NULL : base64_encode(&work->arena, BASE64_PADDED, descriptor);
}

struct items protobuf_fields(struct work *work, const void *schema)
{
    struct items messages = pb_children(work, schema, PB_MESSAGE), fields = {0};
    ITEMS_FOR_EACH (work, messages, const struct pb_node, message) {
        ITEMS_FOR_EACH (work, message->children, struct pb_node, child) {
            if (child->kind == PB_FIELD) items_add(work, &fields, child);
        }
    }
    return fields;
}
