/* The library's door: checks the bounds of the input, runs one work, and copies its result to the caller's arena. */
#include "broker/registry/formats/schema.h"

#include "broker/registry/formats/avro_internal.h"
#include "broker/registry/formats/json_schema_internal.h"
#include "broker/registry/formats/protobuf_internal.h"
#include "common/array.h"
#include "common/mem.h"
#include "common/str.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf" /* scripts copy it from a file into the request */

static const struct schema_format schema_formats[] = {
    [SCHEMA_AVRO] = {"AVRO", avro_parse, avro_print, avro_compare, avro_fields, avro_tag},
    [SCHEMA_JSON] = {"JSON", json_schema_parse, json_schema_print, json_schema_compare, json_schema_fields, NULL},
    [SCHEMA_PROTOBUF] = {"PROTOBUF", protobuf_parse, protobuf_print, protobuf_compare, protobuf_fields, protobuf_tag},
};

const struct schema_format *schema_format(enum schema_type type) { return &schema_formats[type]; }
const char *schema_type_name(enum schema_type type) { return schema_formats[type].name; }

bool schema_type_parse(struct slice name, enum schema_type *type)
{
    for (size_t i = 0; i < ARRAY_COUNT(schema_formats); i++) {
        if (!slice_equal_str(name, schema_formats[i].name)) continue;
        *type = (enum schema_type)i;
        return true;
    }
    return false;
}

/* With a NUL behind it. Null if the arena is full. */
static struct slice schema_hand_over(struct arena *arena, struct slice text)
{
    uint8_t *copy = arena_try_alloc(arena, text.n + 1);
    if (copy && text.n) memcpy(copy, text.p, text.n);
    return copy ? slice_make(copy, text.n) : SLICE_NULL;
}

static struct slice schema_message(struct arena *arena, struct slice text)
{
    struct slice copy = schema_hand_over(arena, text);
    return copy.p ? copy : SLICE_LITERAL("The response is too large for the memory of a request");
}

static struct slice schema_own_text(struct work *work, struct slice text)
{
    if (!text_is_utf8(text)) work_fail(work, "The schema is not valid UTF-8");
    if (str_begins_with(text, BYTE_ORDER_MARK)) text = slice_make(text.p + strlen(BYTE_ORDER_MARK), text.n - strlen(BYTE_ORDER_MARK));
    return work_copy(work, text);
}

static void schema_read(struct work *work, struct schema_source source, struct schema *schema)
{
    if (source.reference_count > SCHEMA_REFERENCES_MAX) {
        work_fail(work, "The schema has %zu references; the limit is %u", source.reference_count, SCHEMA_REFERENCES_MAX);
    }
    for (size_t i = 0; i < source.reference_count; i++)
        schema->reference_bytes += source.references[i].name.n + source.references[i].text.n;
    size_t bytes = source.text.n + schema->reference_bytes;
    if (bytes > SCHEMA_BYTES_MAX) work_fail(work, "The schema and its references have %zu bytes; the limit is %u", bytes, SCHEMA_BYTES_MAX);
    if (work->failed) return;
    struct schema_reference *references = work_alloc(work, source.reference_count * sizeof *references);
    for (size_t i = 0; i < source.reference_count; i++) {
        references[i].name = schema_own_text(work, source.references[i].name);
        references[i].text = schema_own_text(work, source.references[i].text);
    }
    source.references = references;
    source.text = schema_own_text(work, source.text);
    const struct schema_format *format = &schema_formats[source.type];
    if (source.tag_edits.count > 0 && !format->tag)
        work_fail(work, "This registry does not edit the tags of a JSON Schema: write \"confluent:tags\" into the schema");
    void *parsed = work->failed ? NULL : format->parse(work, &source);
    for (size_t i = 0; format->tag && i < source.tag_edits.count && !work->failed; i++) format->tag(work, parsed, &source.tag_edits.at[i]);
    schema->parsed = parsed;
}

static void begin_schema_work(struct work *work, const struct schema *schema)
{
    work_init(work, schema->seed);
    if (schema->memory_max > 0 && schema->memory_max < work->memory_max) work->memory_max = schema->memory_max;
}

struct schema *schema_parse(const struct schema_source *source, struct arena *arena, struct slice *error)
{
    struct schema *schema = mem_alloc(sizeof *schema);
    *schema = (struct schema){.type = source->type, .seed = source->seed, .memory_max = source->memory_max};
    struct work work;
    begin_schema_work(&work, schema);
    schema_read(&work, *source, schema);
    schema->arena = work_take_arena(&work);
    if (!work.failed) return schema;
    *error = schema_message(arena, slice_str(work.error));
    schema_destroy(schema);
    return NULL;
}

void schema_destroy(struct schema *schema)
{
    if (!schema) return;
    arena_deinit(&schema->arena);
    mem_free(schema);
}

size_t schema_memory(const struct schema *schema) { return schema->arena.used; }

struct slice schema_text(const struct schema *schema, enum schema_form form, struct arena *arena, struct slice *error)
{
    struct work work;
    begin_schema_work(&work, schema);
    struct slice text = schema_formats[schema->type].print(&work, schema->parsed, form);
    /* A text can grow when it is printed, and what the registry stores must be parsed again. */
    size_t bytes = text.n + schema->reference_bytes;
    if ((form == SCHEMA_CANONICAL || form == SCHEMA_NORMALIZED) && bytes > SCHEMA_BYTES_MAX) {
        work_fail(&work, "In the form that is stored, the schema and its references have %zu bytes; the limit is %u", bytes,
                  SCHEMA_BYTES_MAX);
    }
    struct slice copy = work.failed ? SLICE_NULL : schema_hand_over(arena, text);
    if (!copy.p) {
        work_fail(&work, "The schema has %zu bytes, too many for the memory of a request", text.n);
        *error = schema_message(arena, slice_str(work.error));
    }
    work_deinit(&work);
    return copy;
}

/* The parse has paid for each field, so this meets no bound. */
void schema_visit_fields(const struct schema *schema, void (*visit)(void *user, struct slice name), void *user)
{
    struct work work;
    begin_schema_work(&work, schema);
    struct items fields = schema_formats[schema->type].fields(&work, schema->parsed);
    ITEMS_FOR_EACH (&work, fields, const struct slice, name) visit(user, *name);
    work_deinit(&work);
}

static void visit_nested_messages(const struct pb_node *scope, void (*visit)(void *user, struct slice name), void *user)
{
    for (uint32_t i = 0; i < scope->children.count; i++) {
        const struct pb_node *child = scope->children.at[i];
        if (child->kind != PB_MESSAGE || child->group || child->key) continue;
        visit(user, child->full_name);
        visit_nested_messages(child, visit, user);
    }
}

void schema_visit_messages(const struct schema *schema, void (*visit)(void *user, struct slice name), void *user)
{
    if (schema->type == SCHEMA_PROTOBUF) visit_nested_messages(schema->parsed, visit, user);
}

bool schema_can_read(const struct schema *reader, const struct schema *writer, struct schema_question question, struct arena *arena,
                     struct schema_findings *findings)
{
    struct work work;
    begin_schema_work(&work, reader);
    struct sides sides = {question.reader_is_new ? "new" : "old", question.reader_is_new ? "old" : "new", question.is_lenient};
    if (reader->type == writer->type) {
        schema_formats[reader->type].compare(&work, reader->parsed, writer->parsed, sides);
    } else {
        work_report(&work, "SCHEMA_TYPE_CHANGED", NULL, "the %s schema is of the type %s, the %s schema of the type %s", sides.reader,
                    schema_type_name(reader->type), sides.writer, schema_type_name(writer->type));
    }
    for (findings->count = 0; findings->count < work.findings.count; findings->count++) {
        findings->messages[findings->count] = schema_message(arena, *(struct slice *)work.findings.at[findings->count]);
    }
    if (work.failed && findings->count < SCHEMA_MESSAGES_MAX) {
        findings->messages[findings->count++] =
            schema_message(arena, work_printf(&work, "{errorType:'NOT_COMPARED', description:'%.900s'}", work.error));
    }
    work_deinit(&work);
    return findings->count == 0;
}
