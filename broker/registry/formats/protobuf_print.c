/* From the tree to the text that Confluent's registry stores: without comments, and with the declarations of a block in sections by kind.
 * The normalized text also sorts the sections, writes full names, and turns entry messages back into maps. */
#include "broker/registry/formats/protobuf_internal.h"

struct pb_printer {
    struct work *work;
    struct text out;
    bool normalize;
    unsigned indent, nesting;
};

/* Empty lines are indented, too, as in the registry. */
static void pb_put(struct pb_printer *p, const char *text)
{
    if (p->out.n > 0 && p->out.p[p->out.n - 1] == '\n') {
        for (unsigned i = 0; i < p->indent; i++) text_put(&p->out, "  ");
    }
    text_put(&p->out, text);
}

static void pb_put_name(struct pb_printer *p, const char *before, struct slice name, const char *after)
{
    pb_put(p, before);
    text_add(&p->out, name);
    text_put(&p->out, after);
}

static void pb_put_number(struct pb_printer *p, const char *before, int64_t number)
{
    pb_put(p, before);
    text_number(&p->out, number);
}

static void pb_put_string(struct pb_printer *p, struct slice bytes)
{
    pb_put(p, "\"");
    pb_escape(&p->out, bytes, false);
    pb_put(p, "\"");
}

/* Counts like the parser, which must take this text again. */
static void pb_open(struct pb_printer *p, unsigned indent)
{
    p->indent += indent;
    if (++p->nesting > NESTING_MAX) work_fail(p->work, "The schema is nested more than %u levels deep", NESTING_MAX);
}

static void pb_close(struct pb_printer *p, unsigned indent, const char *sign)
{
    p->indent -= indent;
    p->nesting--;
    pb_put(p, sign);
}

static struct pb_option *pb_unwrapped(const struct pb_printer *p, struct pb_option *value)
{
    while (p->normalize && value->kind == PB_LIST && value->items.count == 1) value = value->items.at[0];
    return value;
}

static struct items pb_entries(struct pb_printer *p, const struct pb_option *map)
{
    if (!p->normalize) return map->items;
    struct items kept = {0};
    ITEMS_FOR_EACH (p->work, map->items, struct pb_option, entry) {
        const struct pb_option *value = pb_unwrapped(p, entry);
        if (value->kind != PB_LIST || value->items.count > 0) items_add(p->work, &kept, entry);
    }
    return items_by_name(p->work, kept);
}

static void pb_put_value(struct pb_printer *p, const struct pb_option *value, bool is_outermost)
{
    if (value->kind == PB_STRING) pb_put_string(p, value->text);
    if (value->kind == PB_WORD) pb_put_name(p, "", p->normalize ? pb_normal_word(p->work, value->text) : value->text, "");
    if (value->kind == PB_STRING || value->kind == PB_WORD) return;
    bool is_map = value->kind == PB_MAP, in_lines = is_map || !is_outermost || value->items.count != 1;
    struct items items = is_map ? pb_entries(p, value) : value->items;
    pb_put(p, is_map ? "{\n" : in_lines ? "[\n" : "[");
    pb_open(p, in_lines);
    ITEMS_FOR_EACH (p->work, items, struct pb_option, item) {
        if (is_map) pb_put_name(p, "", item->name, ": ");
        pb_put_value(p, pb_unwrapped(p, item), false);
        if (in_lines) pb_put(p, item_at + 1 < items.count ? ",\n" : "\n");
    }
    pb_close(p, in_lines, is_map ? "}" : "]");
}

static void pb_put_option(struct pb_printer *p, const struct pb_option *option)
{
    pb_put_name(p, option->in_parentheses ? "(" : "", option->name, option->in_parentheses ? ")" : "");
    pb_put(p, option->kind == PB_PATH ? "." : " = ");
    if (option->kind != PB_PATH) {
        pb_put_value(p, option, true);
        return;
    }
    pb_open(p, 0);
    pb_put_option(p, option->items.at[0]);
    pb_close(p, 0, "");
}

static struct items pb_options_of(struct pb_printer *p, const struct pb_node *node)
{
    return p->normalize ? pb_normal_options(p->work, node->options) : node->options;
}

/* The options in brackets, and the end of the line. */
static void pb_put_end(struct pb_printer *p, const struct pb_node *node)
{
    struct items options = pb_options_of(p, node);
    bool in_lines = options.count > 1;
    if (options.count) pb_put(p, in_lines ? " [\n" : " [");
    p->indent += in_lines;
    ITEMS_FOR_EACH (p->work, options, const struct pb_option, option) {
        pb_put_option(p, option);
        if (in_lines) pb_put(p, option_at + 1 < options.count ? ",\n" : "\n");
    }
    p->indent -= in_lines;
    pb_put(p, options.count ? "];\n" : ";\n");
}

/* A section begins with a line break. Behind "{" that only ends the line; elsewhere it leaves an empty one. */
static void pb_begin_section(struct pb_printer *p)
{
    bool is_empty_line = p->out.n > 0 && p->out.p[p->out.n - 1] == '\n';
    p->indent -= is_empty_line && p->indent > 0;
    pb_put(p, "\n");
    p->indent = p->nesting;
}

static void pb_put_options(struct pb_printer *p, const struct pb_node *node, bool as_section)
{
    struct items options = pb_options_of(p, node);
    if (as_section && options.count) pb_begin_section(p);
    ITEMS_FOR_EACH (p->work, options, const struct pb_option, option) {
        pb_put(p, "option ");
        pb_put_option(p, option);
        pb_put(p, ";\n");
    }
}

static void pb_put_type(struct pb_printer *p, const char *before, const struct pb_type *type, const char *after)
{
    bool in_full = p->normalize && type->target;
    pb_put(p, before);
    pb_put_name(p, in_full ? "." : "", in_full ? type->target->full_name : type->name, after);
}

static void pb_put_node(struct pb_printer *p, const struct pb_node *node);

static void pb_put_nodes(struct pb_printer *p, struct items nodes)
{
    ITEMS_FOR_EACH (p->work, nodes, const struct pb_node, node) pb_put_node(p, node);
}

static void pb_put_section(struct pb_printer *p, struct items nodes)
{
    if (nodes.count) pb_begin_section(p);
    pb_put_nodes(p, nodes);
}

static struct items pb_by_number(struct pb_printer *p, struct items nodes)
{
    return p->normalize ? items_sorted(p->work, nodes, pb_order_of_numbers) : nodes;
}

static struct items pb_fields_of(struct pb_printer *p, const struct pb_node *node, bool groups)
{
    struct items fields = {0};
    ITEMS_FOR_EACH (p->work, node->children, struct pb_node, child) {
        if (child->kind == PB_FIELD && (child->group != NULL) == groups) items_add(p->work, &fields, child);
    }
    return pb_by_number(p, fields);
}

/* Normalized: a statement for each range. */
static struct items pb_ranges_of(struct pb_printer *p, const struct pb_node *node, enum pb_kind kind)
{
    struct items statements = pb_children(p->work, node, kind), single = {0};
    if (!p->normalize) return statements;
    ITEMS_FOR_EACH (p->work, statements, const struct pb_node, statement) {
        ITEMS_FOR_EACH (p->work, statement->children, struct pb_node, range) {
            struct pb_node *own = pb_add_node(p->work, NULL, kind, range->name);
            own->number = range->number;
            own->options = statement->options;
            items_add(p->work, &own->children, range);
            items_add(p->work, &single, own);
        }
    }
    return pb_by_number(p, single);
}

/* Normalized: by their lowest number, without empty ones. */
static struct items pb_oneofs_of(struct pb_printer *p, const struct pb_node *message)
{
    struct items oneofs = pb_children(p->work, message, PB_ONEOF), numbered = {0};
    if (!p->normalize) return oneofs;
    ITEMS_FOR_EACH (p->work, oneofs, const struct pb_node, oneof) {
        struct items fields = pb_by_number(p, oneof->children);
        if (fields.count == 0) continue;
        struct pb_node *copy = WORK_NEW(p->work, struct pb_node);
        *copy = *oneof;
        copy->number = ((const struct pb_node *)fields.at[0])->number;
        items_add(p->work, &numbered, copy);
    }
    return pb_by_number(p, numbered);
}

/* Normalized: one block for each extended message. */
static struct items pb_extends_of(struct pb_printer *p, const struct pb_node *node)
{
    struct items extends = pb_children(p->work, node, PB_EXTEND), joined = {0};
    if (!p->normalize) return extends;
    ITEMS_FOR_EACH (p->work, extends, const struct pb_node, extend) {
        struct pb_node *block = NULL;
        ITEMS_FOR_EACH (p->work, joined, struct pb_node, earlier) {
            if (extend->type.target && earlier->type.target == extend->type.target) block = earlier;
        }
        if (!block && extend->children.count) {
            block = pb_add_node(p->work, NULL, PB_EXTEND, extend->name);
            block->type = extend->type;
            items_add(p->work, &joined, block);
        }
        if (block)
            ITEMS_FOR_EACH (p->work, extend->children, struct pb_node, field) items_add(p->work, &block->children, field);
    }
    return joined;
}

/* Messages, then enums. */
static struct items pb_types_of(struct pb_printer *p, const struct pb_node *node)
{
    struct items types = {0}, enums = pb_children(p->work, node, PB_ENUM);
    ITEMS_FOR_EACH (p->work, node->children, struct pb_node, child) {
        if (child->kind == PB_MESSAGE && !child->group && !(p->normalize && child->key)) items_add(p->work, &types, child);
    }
    ITEMS_FOR_EACH (p->work, enums, struct pb_node, each) items_add(p->work, &types, each);
    return types;
}

static void pb_put_enum_body(struct pb_printer *p, const struct pb_node *node)
{
    struct items reserved = pb_ranges_of(p, node, PB_RESERVED);
    if (node->children.count || node->options.count) pb_begin_section(p);
    pb_put_nodes(p, reserved);
    pb_put_options(p, node, false);
    pb_put_nodes(p, pb_by_number(p, pb_children(p->work, node, PB_CONSTANT)));
}

/* Each kind of block has some of these sections. */
static void pb_put_block(struct pb_printer *p, const struct pb_node *node)
{
    pb_put(p, " {");
    pb_open(p, 1);
    if (node->kind == PB_ENUM) {
        pb_put_enum_body(p, node);
    } else {
        pb_put_section(p, pb_ranges_of(p, node, PB_RESERVED));
        pb_put_options(p, node, true);
        pb_put_section(p, pb_fields_of(p, node, false));
        pb_put_section(p, pb_oneofs_of(p, node));
        pb_put_section(p, pb_fields_of(p, node, true));
        pb_put_section(p, pb_ranges_of(p, node, PB_EXTENSIONS));
        pb_put_section(p, pb_extends_of(p, node));
        pb_put_section(p, pb_types_of(p, node));
        pb_put_section(p, pb_children(p->work, node, PB_RPC));
    }
    pb_close(p, 1, node->kind == PB_RPC ? "};\n" : "}\n");
}

static void pb_put_field(struct pb_printer *p, const struct pb_node *field)
{
    const struct pb_type *key, *value;
    if (pb_map_types(field, &key, &value) && (p->normalize || field->other.name.p)) {
        pb_put_type(p, "map<", key, ", ");
        pb_put_type(p, "", value, ">");
    } else {
        if (field->label) pb_put_name(p, pb_label_names[field->label], SLICE_NULL, " ");
        if (field->group) pb_put(p, "group");
        if (!field->group) pb_put_type(p, "", &field->type, "");
    }
    pb_put_name(p, " ", field->group ? field->group->name : field->name, "");
    pb_put_number(p, " = ", field->number);
    if (field->group) {
        pb_put_block(p, field->group);
    } else {
        pb_put_end(p, field);
    }
}

static void pb_put_ranges(struct pb_printer *p, const struct pb_node *statement)
{
    pb_put(p, statement->kind == PB_RESERVED ? "reserved " : "extensions ");
    ITEMS_FOR_EACH (p->work, statement->children, const struct pb_node, range) {
        if (range_at > 0) pb_put(p, ", ");
        if (range->name.p) pb_put_string(p, range->name);
        if (!range->name.p) pb_put_number(p, "", range->number);
        if (!range->is_span || (p->normalize && range->number == (range->last < PB_NUMBER_MAX ? range->last : PB_NUMBER_MAX))) continue;
        if (range->last < PB_NUMBER_MAX) pb_put_number(p, " to ", range->last);
        if (range->last >= PB_NUMBER_MAX) pb_put(p, " to max");
    }
    pb_put_end(p, statement);
}

static void pb_put_rpc(struct pb_printer *p, const struct pb_node *rpc)
{
    pb_put_name(p, "rpc ", rpc->name, " (");
    pb_put_type(p, rpc->streams[0] ? "stream " : "", &rpc->type, ") returns (");
    pb_put_type(p, rpc->streams[1] ? "stream " : "", &rpc->other, rpc->options.count ? ")" : ");\n");
    if (rpc->options.count) pb_put_block(p, rpc);
}

static void pb_put_node(struct pb_printer *p, const struct pb_node *node)
{
    static const char *const words[PB_RPC] = {
        [PB_MESSAGE] = "message ", [PB_ONEOF] = "oneof ", [PB_ENUM] = "enum ", [PB_SERVICE] = "service "};
    if (node->kind == PB_FIELD) {
        pb_put_field(p, node);
    } else if (node->kind == PB_RESERVED || node->kind == PB_EXTENSIONS) {
        pb_put_ranges(p, node);
    } else if (node->kind == PB_RPC) {
        pb_put_rpc(p, node);
    } else if (node->kind == PB_CONSTANT) {
        pb_put_name(p, "", node->name, "");
        pb_put_number(p, " = ", node->number);
        pb_put_end(p, node);
    } else {
        pb_put_type(p, node->kind == PB_EXTEND ? "extend " : words[node->kind], &(struct pb_type){node->name, 0, node->type.target}, "");
        pb_put_block(p, node);
    }
}

static void pb_put_imports(struct pb_printer *p, const struct pb_node *file)
{
    static const char *const words[] = {"import ", "import public ", "import weak "};
    struct items imports = pb_children(p->work, file, PB_IMPORT);
    if (p->normalize) imports = items_by_name(p->work, imports);
    if (imports.count) pb_begin_section(p);
    for (unsigned how = PB_PLAIN_IMPORT; how <= PB_WEAK_IMPORT; how++) {
        struct slice before = SLICE_NULL;
        ITEMS_FOR_EACH (p->work, imports, const struct pb_node, import) {
            if (import->import != how || (p->normalize && slice_equal(before, import->name))) continue;
            pb_put(p, words[how]);
            pb_put_string(p, import->name);
            pb_put(p, ";\n");
            before = import->name;
        }
    }
}

struct slice pb_print_file(struct work *work, const struct pb_node *file, bool normalize)
{
    struct pb_printer p = {.work = work, .out = {.work = work}, .normalize = normalize};
    if (file->syntax == 3 || (file->syntax && !normalize))
        pb_put(&p, file->syntax == 3 ? "syntax = \"proto3\";\n" : "syntax = \"proto2\";\n");
    if (file->name.p) pb_put_name(&p, "package ", file->name, ";\n");
    pb_put_imports(&p, file);
    pb_put_options(&p, file, true);
    pb_put_section(&p, pb_types_of(&p, file));
    pb_put_section(&p, pb_extends_of(&p, file));
    pb_put_section(&p, pb_children(work, file, PB_SERVICE));
    return text_slice(&p.out);
}
