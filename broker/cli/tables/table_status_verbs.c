/* `skiff table status` and `skiff table resume`. */
#include "broker/cli/command/table.h"
#include "broker/cli/command/units.h"
#include "broker/cli/tables/table_tool.h"
#include "broker/client/views/table_list.h"
#include "common/os/terminal.h"
#include "common/str.h"

#define RESUME_WAIT_MS 60000

/* ---- status ---- */

static void put_table_json(struct tool *tool, const struct listed_table *table, const char *catalog)
{
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "topic", table->topic);
    json_put_text(&tool->json, "mode", table->mode == TABLE_OFF ? SLICE_NULL : slice_str(table_mode_names[table->mode]));
    table_status_put_json(&table->status, &tool->json);
    json_put_known(&tool->json, "lag", table->lag);
    json_put_text(&tool->json, "trouble", slice_str(table->trouble));
    json_put_text(&tool->json, "gap", slice_str(table->gap));
    json_put_text(&tool->json, "catalog", slice_str(catalog));
    json_end(&tool->json);
}

static void print_table_rows(struct tool *tool, const struct listed_table *tables, size_t count)
{
    int64_t now_ms = units_clock_us(CLOCK_REALTIME) / 1000;
    struct table rows;
    table_begin(&rows, tool->arena, "TOPIC,MODE,STATE,ROWS,BAD-ROWS,LAG,FILES,COMMITTED");
    for (const struct listed_table *table = tables; table < tables + count; table++) {
        const struct table_status *status = &table->status;
        table_put(&rows, table->topic);
        table_put(&rows, slice_str(table->mode == TABLE_OFF ? "-" : table_mode_names[table->mode]));
        table_put(&rows, slice_str(table_condition_names[status->condition]));
        table_put_number(&rows, status->rows);
        table_put_number(&rows, status->bad_rows);
        table_put_number(&rows, table->lag);
        table_put_number(&rows, status->files);
        int64_t age_ms = now_ms > status->committed_ms ? (now_ms - status->committed_ms) / 1000 * 1000 : 0;
        table_put(&rows, status->committed_ms < 0 ? SLICE_LITERAL("-")
                                                  : arena_printf(tool->arena, "%s ago", units_duration_text(tool->arena, age_ms)));
    }
    table_print(&rows);
    for (const struct listed_table *table = tables; table < tables + count; table++) {
        if (table->trouble) terminal_printf(stdout, "\n%.*s: %s\n", SLICE_ARG(table->topic), table->trouble);
        if (table->gap) terminal_printf(stdout, "\n%.*s: %s\n", SLICE_ARG(table->topic), table->gap);
    }
}

/* The address of the catalog that a broker serves, or that its tables are in. NULL if that is not known. */
static const char *find_catalog_url(struct tool *tool)
{
    struct describe_configs_response *response = NULL;
    size_t node_count = 0;
    const struct client_node *node = client_nodes(tool->client, &node_count);
    struct slice id = arena_printf(tool->arena, "%d", node->id), values[CONFIG_COUNT] = {0}, host;
    uint16_t port = 0;
    struct admin_configs_query query = {.type = CONFIG_RESOURCE_BROKER, .names = &id, .count = 1};
    if (admin_describe_configs(tool->client, node->id, query, &response)) return NULL;
    for (int32_t i = 0; i < response->results->configs_count; i++) {
        const struct setting *setting = setting_find(config_table, CONFIG_COUNT, response->results->configs[i].name);
        if (setting) values[setting - config_table] = response->results->configs[i].value;
    }
    if (values[CONFIG_ICEBERG_CATALOG_URI].n > 0) return arena_text(tool->arena, values[CONFIG_ICEBERG_CATALOG_URI]);
    bool has_own_port = values[CONFIG_ADMIN_HTTP_CONSOLE_LISTENER].n > 0;
    bool has_tls = slice_equal_str(values[has_own_port ? CONFIG_ADMIN_HTTP_CONSOLE_TLS : CONFIG_ADMIN_HTTP_TLS], "true");
    struct slice address = values[has_own_port ? CONFIG_ADMIN_HTTP_CONSOLE_LISTENER : CONFIG_ADMIN_HTTP_LISTENER];
    if (values[CONFIG_ICEBERG_WAREHOUSE].n == 0 || address.n == 0 || !str_parse_host_port(address, &host, &port) || port == 0) return NULL;
    if (host.n == 0 || slice_equal_str(host, "0.0.0.0") || slice_equal_str(host, "::")) host = slice_str(node->host);
    return ARENA_TEXT(tool->arena, "%s://%s/iceberg", has_tls ? "https" : "http", client_address_text(tool->arena, host, port));
}

static void print_how_to_connect(const struct listed_table *table, const char *catalog)
{
    struct slice name = table->status.name, space;
    if (!table->status.location.p || !str_split(&name, '.', &space) || !name.p) return;
    if (!catalog || !str_ends_with(catalog, "/iceberg")) {
        terminal_printf(stdout, "\nThe table %.*s is at %.*s%s%s\n", SLICE_ARG(table->status.name), SLICE_ARG(table->status.location),
                        catalog ? ", in the catalog " : "", catalog ? catalog : "");
        return;
    }
    terminal_printf(stdout, "\nThe catalog is %s. In DuckDB, without logins:\n", catalog);
    terminal_printf(stdout, "  ATTACH '' AS skiff (TYPE iceberg, ENDPOINT '%s', AUTHORIZATION_TYPE 'none');\n", catalog);
    terminal_printf(stdout, "  SELECT * FROM skiff.%.*s.\"%.*s\" LIMIT 10;\n", SLICE_ARG(space), SLICE_ARG(name));
}

/* Only the topic's settings can show that it has no table. Returns false. */
static bool explain_unlisted_table(struct tool *tool, const char *topic)
{
    struct table_settings settings;
    return table_tool_read_settings(tool, topic, &settings) &&
           TOOL_FAIL(tool, "no table is written for %s: `skiff topic config %s iceberg.mode=append` begins that", topic, topic);
}

bool table_verb_status(struct tool *tool)
{
    const char *topic = tool->command.word_count ? tool->command.words[0] : NULL;
    struct listed_table *tables = NULL;
    size_t count = 0;
    bool are_well = true;
    if (!TOOL_ASK(tool, table_list_load(tool->client, slice_str(topic), true, &tables, &count))) return false;
    if (count == 0 && topic) return explain_unlisted_table(tool, topic);
    if (count == 0) tool_print(tool, "No topic has a table. `skiff topic config TOPIC iceberg.mode=append` begins one.\n");
    const char *catalog = count > 0 ? find_catalog_url(tool) : NULL;
    for (size_t i = 0; i < count; i++) {
        if (tool->is_json) put_table_json(tool, &tables[i], catalog);
        are_well &= !tables[i].is_stuck && !tables[i].gap;
    }
    if (tool->is_json || count == 0) return tool->is_json || are_well;
    print_table_rows(tool, tables, count);
    size_t written = 0;
    while (written + 1 < count && !tables[written].status.location.p) written++;
    print_how_to_connect(&tables[written], catalog);
    return are_well;
}

/* ---- resume ---- */

/* The request goes through the table's group, since only the writer has the warehouse's credentials. */
bool table_verb_resume(struct tool *tool)
{
    struct table_source *source = &table_tool_of(tool)->source;
    const char *topic = tool->command.words[0], *reason = source->warehouse.world.reason;
    struct table_report report;
    if (!table_tool_connect(tool)) return false;
    if (!table_source_read_report(source, topic, &report)) return TOOL_FAIL(tool, "%s", reason);
    if (report.status.condition != TABLE_STOPPED && !report.asks_to_resume)
        return TOOL_FAIL(tool, "the table of %s is not stopped: see `skiff table status %s`", topic, topic);
    if (report.status.reason.p) cli_note(&tool->command, "it is stopped, because %.*s", SLICE_ARG(report.status.reason));
    if (!table_source_commit(source, report.offsets,
                             slice_str(table_tool_of(tool)->keeps_offsets ? TABLE_RESUME_AT_OFFSETS : TABLE_RESUME_REQUEST)))
        return TOOL_FAIL(tool, "%s", reason);
    client_set_timeout(tool->client, RESUME_WAIT_MS);
    for (int64_t began_us = client_now_us(tool->client); client_may_try_again(tool->client, began_us);) {
        if (!table_source_read_report(source, topic, &report) || report.asks_to_resume) continue;
        if (report.status.condition != TABLE_RUNNING)
            return TOOL_FAIL(tool, "the table is still %s: %.*s", table_condition_names[report.status.condition],
                             SLICE_ARG(report.status.reason));
        tool_put_result(tool, "topic", topic, "resumed");
        tool_print(tool, "The table of %s is running again.\n", topic);
        return true;
    }
    return TOOL_FAIL(tool, "no writer has finished a round within a minute. The request stays, and `skiff table status` shows its outcome");
}
