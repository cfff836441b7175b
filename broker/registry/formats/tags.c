/* Tags of records and fields, such as PII, by which clients choose what a rule applies to. They are part of the schema: a property in Avro,
 * an option in Protobuf. These functions change a schema that has just been parsed. */
#include "broker/registry/formats/avro_internal.h"
#include "broker/registry/formats/protobuf_internal.h"
#include "common/str.h"

#define AVRO_TAGS "confluent:tags"

/* Both lists are of struct slice. The result has each tag once, the old ones first. */
static struct items tags_after_edit(struct work *work, struct items tags, const struct schema_tag_edit *edit)
{
    struct items kept = {0};
    for (size_t i = 0; i < edit->tag_count && !edit->is_removal; i++)
        items_add(work, &tags, work_boxed(work, work_copy(work, edit->tags[i])));
    ITEMS_FOR_EACH (work, tags, struct slice, tag) {
        bool is_dropped = false;
        for (size_t i = 0; i < edit->tag_count && edit->is_removal; i++) is_dropped |= work_same(work, *tag, edit->tags[i]);
        ITEMS_FOR_EACH (work, kept, const struct slice, earlier) is_dropped |= work_same(work, *tag, *earlier);
        if (!is_dropped) items_add(work, &kept, tag);
    }
    return kept;
}

static struct slice tags_path(const struct schema_tag_edit *edit)
{
    return str_begins_with(edit->path, ".") ? slice_make(edit->path.p + 1, edit->path.n - 1) : edit->path;
}

static void tags_refuse_path(struct work *work, const struct schema_tag_edit *edit)
{
    work_fail(work, "The schema defines no %s \"%.*s\" to tag: a path is like Order%s", edit->is_field ? "field" : "record",
              BRIEF(edit->path), edit->is_field ? ".price" : "");
}

/* ---- Avro ---- */

static struct avro_type *avro_record_named(struct work *work, const struct avro_schema *schema, struct slice name)
{
    struct avro_type *found = NULL;
    size_t count = 0;
    ITEMS_FOR_EACH (work, schema->own_records, struct avro_type, record) {
        if (work_same(work, record->name, name)) return record;
        if (!work_same(work, record->simple_name, name)) continue;
        found = record;
        count++;
    }
    if (count > 1) work_fail(work, "%zu records are named %.*s: add the namespace to the path of the tag", count, BRIEF(name));
    return found;
}

static struct items avro_tagged_properties(struct work *work, struct items properties, const struct schema_tag_edit *edit)
{
    struct tree *list = NULL;
    struct items tags = {0}, others = {0};
    ITEMS_FOR_EACH (work, properties, struct tree, property) {
        if (slice_equal_str(property->name, AVRO_TAGS))
            list = property;
        else
            items_add(work, &others, property);
    }
    if (!list) {
        list = tree_new(work, TREE_ARRAY, SLICE_NULL);
        items_add(work, &properties, list);
    }
    ITEMS_FOR_EACH (work, list->items, struct tree, tag) {
        if (tag->kind == TREE_STRING) items_add(work, &tags, &tag->text);
    }
    if (list->kind != TREE_ARRAY || tags.count != list->items.count)
        work_fail(work, "The " AVRO_TAGS " of %.*s must be an array of strings", BRIEF(edit->path));
    tags = tags_after_edit(work, tags, edit);
    *list = (struct tree){.name = SLICE_LITERAL(AVRO_TAGS), .kind = TREE_ARRAY};
    ITEMS_FOR_EACH (work, tags, const struct slice, tag) items_add(work, &list->items, tree_new(work, TREE_STRING, *tag));
    return tags.count > 0 ? properties : others;
}

void avro_tag(struct work *work, void *schema, const struct schema_tag_edit *edit)
{
    struct slice path = tags_path(edit);
    struct avro_type *record = avro_record_named(work, schema, edit->is_field ? name_scope(path) : path);
    struct avro_field *field = record && edit->is_field ? items_find(work, record->by_name, name_last_part(path)) : NULL;
    if (field)
        field->properties = avro_tagged_properties(work, field->properties, edit);
    else if (record && !edit->is_field)
        record->properties = avro_tagged_properties(work, record->properties, edit);
    else
        tags_refuse_path(work, edit);
}

/* ---- Protobuf ---- */

/* The path has no package. A field of a oneof may have the oneof's name in front. */
static struct pb_node *pb_node_at(struct work *work, struct pb_node *file, const struct schema_tag_edit *edit)
{
    struct slice path = tags_path(edit);
    struct pb_node *node = file;
    for (struct slice rest = edit->is_field ? name_scope(path) : path, name; node && str_split(&rest, '.', &name);) {
        struct pb_node *message = items_find(work, node->messages, name);
        node = message || !edit->is_field ? message : items_find(work, node->oneofs, name);
    }
    if (!node || !edit->is_field) return node;
    struct items fields = node->kind == PB_ONEOF ? node->children : node->fields;
    ITEMS_FOR_EACH (work, fields, struct pb_node, field) {
        if (work_same(work, field->name, name_last_part(path))) return field;
    }
    return NULL;
}

/* Takes all spellings of the option out of the node, and returns them as one map. */
static struct pb_option *pb_take_meta(struct work *work, struct pb_node *node, struct slice name)
{
    struct items parts = {0}, others = {0};
    ITEMS_FOR_EACH (work, node->options, struct pb_option, option) {
        bool is_meta = work_same(work, option->extension ? option->extension->full_name : option->name, name);
        items_add(work, is_meta ? &parts : &others, option);
    }
    node->options = others;
    parts = pb_normal_options(work, parts);
    struct pb_option *meta = parts.count > 0 ? parts.at[0] : pb_add_option(work, NULL, name, PB_MAP, SLICE_NULL);
    if (parts.count > 1 || meta->kind != PB_MAP)
        work_fail(work, "The option %.*s of %.*s must be one value in braces", BRIEF(name), BRIEF(node->name));
    meta->in_parentheses = true;
    return meta;
}

void protobuf_tag(struct work *work, void *schema, const struct schema_tag_edit *edit)
{
    struct pb_node *node = pb_node_at(work, schema, edit);
    if (!node) {
        tags_refuse_path(work, edit);
        return;
    }
    struct pb_option *meta = pb_take_meta(work, node, slice_str(edit->is_field ? "confluent.field_meta" : "confluent.message_meta"));
    struct items tags = {0}, entries = {0};
    ITEMS_FOR_EACH (work, meta->items, struct pb_option, entry) {
        if (!slice_equal_str(entry->name, "tags"))
            items_add(work, &entries, entry);
        else if (entry->kind == PB_STRING)
            items_add(work, &tags, &entry->text);
        else
            ITEMS_FOR_EACH (work, entry->items, struct pb_option, tag) items_add(work, &tags, &tag->text);
    }
    tags = tags_after_edit(work, tags, edit);
    struct pb_option *list = pb_add_option(work, tags.count > 0 ? &entries : NULL, SLICE_LITERAL("tags"), PB_LIST, SLICE_NULL);
    ITEMS_FOR_EACH (work, tags, const struct slice, tag) (void)pb_add_option(work, &list->items, SLICE_NULL, PB_STRING, *tag);
    meta->items = entries;
    if (entries.count > 0) items_add(work, &node->options, meta);
}
