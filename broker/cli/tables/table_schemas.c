/* `skiff table columns` and `skiff table infer`. */
#include "broker/cli/command/table.h"
#include "broker/cli/tables/json_inference.h"
#include "broker/cli/tables/table_tool.h"
#include "broker/tables/format/columns.h"
#include "broker/tables/row_type.h"
#include "common/checked.h"
#include "common/os/terminal.h"
#include "proto/records/aborted.h"

#define STATUS_INCOMPATIBLE 409
#define SAMPLES_USUAL       1000
#define EXPANDED_BYTES_MAX  ((size_t)32 << 20)
#define IDLE_FETCHES_MAX    10

/* ---- columns ---- */

static void list_columns(struct tool *tool, struct table *table, const struct column *parent, const char *path)
{
    for (size_t i = 0; i < parent->count; i++) {
        const struct column *column = parent->children[i];
        const char *name = ARENA_TEXT(tool->arena, "%s%s%s", path, *path ? "." : "", column->name),
                   *type = column_type_name(column, tool->arena);
        if (tool->is_json) json_put_pair(&tool->json, "column", slice_str(name), "type", type);
        table_put(table, slice_str(name));
        table_put(table, slice_str(type));
        list_columns(tool, table, column, name);
    }
}

static bool find_latest_type(struct tool *tool, const struct table_options *options, struct typed_value *value)
{
    struct table_tool *own = table_tool_of(tool);
    const struct schema_supplier *schemas = &own->source.warehouse.world.schemas;
    const char *subject = ARENA_TEXT(tool->arena, "%s-value", options->topic);
    struct schema_match match = schemas->latest(schemas->user, subject, true);
    struct value_error error;
    if (match.relation == RELATION_MISSING) {
        cli_note(&tool->command,
                 "there is no subject %s, so values stay text in _kafka_value. For JSON, `skiff table infer %s` proposes a schema", subject,
                 options->topic);
        return true;
    }
    if (match.relation != RELATION_OWN) return TOOL_FAIL(tool, "%s: %s", subject, match.reason);
    struct value_frame frame = {.indexes =
                                    arena_copy(tool->arena, value_message_indexes(match.schema->values, slice_str(own->message), &error))};
    if (!frame.indexes.p || !value_read_type(match.schema->values, &frame, value, &error))
        return TOOL_FAIL(tool, "%s: %s", subject, error.message);
    return row_select_field(value, options->value_field) ||
           TOOL_FAIL(tool, "the schema of %s has no field %s", subject, options->value_field);
}

bool table_verb_columns(struct tool *tool)
{
    struct table_settings settings;
    struct typed_value value = {0};
    struct columns columns = {0};
    struct table table;
    bool is_found = table_tool_connect(tool) && table_tool_read_settings(tool, tool->command.words[0], &settings) &&
                    find_latest_type(tool, &settings.options, &value) && columns_init(&columns, tool->arena, NULL, 0, NULL);
    if (is_found) {
        (void)columns_bind(&columns, row_type_make(value.type, tool->arena), -1);
        table_begin(&table, tool->arena, "COLUMN,TYPE");
        list_columns(tool, &table, &columns.root, "");
        if (!tool->is_json) table_print(&table);
    }
    columns_deinit(&columns);
    table_source_end_round(&table_tool_of(tool)->source);
    return is_found;
}

/* ---- infer ---- */

struct sampling {
    struct json_inference inference;
    struct log_position position;
    int64_t end, objects, others;
    bool lacks_snappy;
};

static void sample_batch(struct sampling *sampling, const struct record_batch *batch)
{
    struct record_iterator records;
    struct record record;
    enum err err = record_iterator_init(&records, batch, EXPANDED_BYTES_MAX);
    sampling->lacks_snappy |= err == ERR_NO_SNAPPY;
    while (!err && record_iterator_next(&records, &record)) {
        if (record.offset < sampling->position.offset || record.offset >= sampling->end || !record.value.p) continue;
        ++*(json_inference_add(&sampling->inference, record.value) ? &sampling->objects : &sampling->others);
    }
    record_iterator_deinit(&records);
}

static void sample_response(void *user, struct fetch_response_partitions *response)
{
    struct sampling *sampling = user;
    struct aborted_filter aborted;
    struct record_batch batch;
    aborted_filter_init(&aborted, response);
    for (struct slice rest = response->records; !response->error_code && record_batch_parse(rest, &batch) == ERR_OK;
         rest = slice_make(rest.p + batch.bytes.n, rest.n - batch.bytes.n)) {
        if (aborted_filter_passes(&aborted, &batch)) sample_batch(sampling, &batch);
        sampling->position.offset = max_i64(sampling->position.offset, record_batch_next_offset(&batch));
    }
    aborted_filter_deinit(&aborted);
}

static bool sample_newest_values(struct tool *tool, const char *topic, struct sampling *sampling)
{
    struct table_tool *own = table_tool_of(tool);
    struct table_world *world = &own->source.warehouse.world;
    struct topic_facts facts;
    int32_t filled = 0;
    LOCAL_ARENA(arena, SIZE_MAX);
    bool is_read = world->describe(world, topic, &arena, &facts);
    for (int32_t p = 0; is_read && p < facts.partition_count; p++) filled += facts.partitions[p].start < facts.partitions[p].end;
    for (int32_t p = 0; is_read && filled > 0 && p < facts.partition_count; p++) {
        int64_t share = ((own->samples ? own->samples : SAMPLES_USUAL) + filled - 1) / filled;
        sampling->end = facts.partitions[p].end;
        sampling->position = (struct log_position){p, -1, max_i64(facts.partitions[p].start, sampling->end - share)};
        for (int idle = 0; is_read && sampling->position.offset < sampling->end; is_read = idle < IDLE_FETCHES_MAX) {
            int64_t before = sampling->position.offset;
            world->fetch(world, &sampling->position, 1, sample_response, sampling);
            idle = sampling->position.offset == before ? idle + 1 : 0;
        }
    }
    if (!is_read) return TOOL_FAIL(tool, "%s cannot be read: %s", topic, world->reason);
    if (sampling->lacks_snappy) return TOOL_FAIL(tool, "%s cannot be read: " SNAPPY_MISSING, topic);
    if (sampling->objects == 0)
        return TOOL_FAIL(tool, "none of the %lld newest values of %s is a JSON object", (long long)sampling->others, topic);
    if (sampling->others > 0)
        cli_note(&tool->command, "%lld of %lld values are no JSON objects, and would be bad rows", (long long)sampling->others,
                 (long long)(sampling->others + sampling->objects));
    return true;
}

static bool register_inferred_schema(struct tool *tool, const char *topic, const char *schema)
{
    struct registry_client *registry = registry_client_create(&table_tool_of(tool)->source.registry_options);
    const char *path = ARENA_TEXT(tool->arena, "/subjects/%s-value/versions", registry_escape(tool->arena, slice_str(topic)));
    json_t *body = table_json_make("{s:s,s:s}", "schemaType", "JSON", "schema", schema);
    client_announce_change(tool->client);
    const struct registry_response *response = registry_request(registry, "POST", path, slice_str(table_json_print(body, tool->arena)));
    const json_t *answer = response->json;
    bool is_registered = answer || TOOL_FAIL(tool, "%s", registry_reason(registry));
    if (response->status == STATUS_INCOMPATIBLE)
        cli_note(&tool->command,
                 "in JSON Schema even a new member is incompatible, but a table takes any change. To allow it: `skiff schema config "
                 "%s-value --compatibility NONE`",
                 topic);
    if (answer) cli_note(&tool->command, "registered as schema %lld of %s-value", (long long)table_json_number(answer, "id", -1), topic);
    if (answer)
        cli_note(&tool->command, "plain JSON fills the table's columns. But it has no schema id, so produce, consume and the console now "
                                 "call it bad; `skiff consume --decoder json` does not");
    doc_unref(body);
    registry_client_destroy(registry);
    return is_registered;
}

static int print_json_piece(const char *piece, size_t size, void *out)
{
    writer_bytes(out, slice_make(piece, size));
    return 0;
}

bool table_verb_infer(struct tool *tool)
{
    const char *topic = tool->command.words[0];
    struct sampling sampling = {0};
    json_inference_init(&sampling.inference);
    bool is_done = table_tool_connect(tool) && sample_newest_values(tool, topic, &sampling);
    if (is_done) {
        json_t *schema = json_inference_schema(&sampling.inference, topic);
        LOCAL_WRITER(text, 0);
        (void)jansson()->json_dump_callback(schema, print_json_piece, &text,
                                            JSON_ENSURE_ASCII | (tool->is_json ? JSON_COMPACT : JSON_INDENT(2)));
        writer_u8(&text, '\n');
        terminal_print_json(writer_slice(&text), true);
        is_done = !table_tool_of(tool)->registers || register_inferred_schema(tool, topic, table_json_print(schema, tool->arena));
        doc_unref(schema);
    }
    json_inference_deinit(&sampling.inference);
    return is_done;
}
