/* `skiff cluster connections`: who is connected to the brokers, and whether they are secured. */
#include "broker/cli/admin/tool.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/table.h"
#include "broker/cli/command/units.h"
#include "proto/private_api.h"

struct connection_report {
    struct table table;
    int64_t count, unsecured_count;
};

static bool is_connection_secured(const struct api_versions_response_skiff_connections *connection)
{
    return connection->is_encrypted && connection->authentication.n > 0;
}

static bool is_connection_wanted(const struct tool *tool, const struct api_versions_response_skiff_connections *connection)
{
    const char *user = tool_value(tool, "--user");
    if (slice_equal_str(connection->software, PRIVATE_SOFTWARE_NAME " " PRIVATE_CONNECTIONS_VERSION)) return false; /* this request's */
    if (tool_has(tool, "--unsecured") && is_connection_secured(connection)) return false;
    return !user || slice_equal_str(connection->principal, user) ||
           slice_equal(connection->principal, arena_printf(tool->arena, "User:%s", user));
}

static struct slice null_if_empty(struct slice text) { return text.n ? text : SLICE_NULL; }

static void put_connection(struct json *json, int32_t node, const struct api_versions_response_skiff_connections *connection)
{
    json_begin_object(json, NULL);
    json_put_number(json, "node", node);
    json_put_text(json, "listener", connection->listener);
    json_put_text(json, "address", connection->address);
    json_put_text(json, "principal", connection->principal);
    json_put_text(json, "client_id", null_if_empty(connection->client_id));
    json_put_text(json, "software", null_if_empty(connection->software));
    json_put_flag(json, "tls", connection->is_encrypted);
    json_put_text(json, "authentication", null_if_empty(connection->authentication));
    json_put_flag(json, "secured", is_connection_secured(connection));
    json_put_number(json, "age_ms", connection->age_ms);
    json_put_number(json, "idle_ms", connection->idle_ms);
    json_end(json);
}

static void add_connection_row(struct table *table, int32_t node, const struct api_versions_response_skiff_connections *connection)
{
    table_put_number(table, node);
    table_put(table, connection->listener);
    table_put(table, connection->address);
    table_put(table, connection->principal);
    table_put(table, slice_str(connection->is_encrypted ? "yes" : "no"));
    table_put(table, connection->authentication.n ? connection->authentication : SLICE_LITERAL("none"));
    table_put(table, slice_str(units_duration_text(table->arena, connection->age_ms / 1000 * 1000)));
    table_put(table, table_or_dash(connection->software));
    table_put(table, table_or_dash(connection->client_id));
}

/* Returns false if the list of this node is missing or incomplete. */
static bool report_connections_of(struct tool *tool, int32_t node, struct connection_report *report)
{
    struct api_versions_response *response;
    enum kafka_error error = admin_list_connections(tool->client, node, &response);
    if (!response) return TOOL_FAIL(tool, "the connections of node %d are missing: %s", node, client_reason(tool->client));
    if (error == KAFKA_CLUSTER_AUTHORIZATION_FAILED) return TOOL_FAIL(tool, "node %d: this needs Describe on the cluster", node);
    if (!response->skiff_connection_count) return TOOL_FAIL(tool, "node %d does not list its connections: it is older, or not Skiff", node);
    for (int32_t i = 0; i < response->skiff_connections_count; i++) {
        const struct api_versions_response_skiff_connections *connection = &response->skiff_connections[i];
        if (!is_connection_wanted(tool, connection)) continue;
        report->count++;
        report->unsecured_count += !is_connection_secured(connection);
        if (tool->is_json)
            put_connection(&tool->json, node, connection);
        else
            add_connection_row(&report->table, node, connection);
    }
    return response->skiff_connections_count >= response->skiff_connection_count ||
           TOOL_FAIL(tool, "node %d lists only the oldest %d of its %d connections", node, response->skiff_connections_count,
                     response->skiff_connection_count);
}

static bool list_connections(struct tool *tool)
{
    const int64_t *only = tool->user;
    struct connection_report report = {0};
    bool is_complete = true;
    if (!tool_connect(tool)) return false;
    struct ids nodes = tool_node_ids(tool);
    if (*only >= 0 && !ids_contain(nodes, (int32_t)*only))
        return TOOL_FAIL_AS(tool, KAFKA_RESOURCE_NOT_FOUND, "node %lld is no broker that serves; these are %s", (long long)*only,
                            ids_text(tool->arena, nodes));
    table_begin(&report.table, tool->arena, "NODE,LISTENER,ADDRESS,PRINCIPAL,TLS,LOGIN,AGE,SOFTWARE,CLIENT-ID");
    for (int32_t i = 0; i < nodes.count; i++)
        if (*only < 0 || *only == nodes.at[i]) is_complete &= report_connections_of(tool, nodes.at[i], &report);
    if (report.count && !tool->is_json) table_print(&report.table);
    if (report.count || is_complete)
        tool_print(tool, "Connections: %lld, of which %lld lack TLS or a login.\n", (long long)report.count,
                   (long long)report.unsecured_count);
    return is_complete;
}

int verb_cluster_connections(int argc, char **argv)
{
    int64_t node = -1;
    struct tool tool = {.user = &node, .bootstrap.start_wait_ms = BOOTSTRAP_NO_WAIT};
    const struct cli_option options[] = {
        {"--unsecured", .help = "only those without TLS or without a login"},
        {"--user", "USER", .help = "only those of this user"},
        {"--node", "NODE", "only those to this broker", .integer = &node, .max = INT32_MAX},
        VERB_OPTIONS(tool),
    };
    tool.command = (struct cli_command){.name = argv[0],
                                        .arguments = "",
                                        .usage = "Other brokers are listed, too, but not the connections to controllers and HTTP ports.\n",
                                        .example = "--unsecured\n--user billing",
                                        TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, list_connections);
}
