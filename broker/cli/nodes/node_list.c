#include "broker/cli/nodes/node_list.h"

#include "broker/cli/command/node_json.h"
#include "broker/cli/command/table.h"
#include "broker/client/views/diagnosis.h"
#include "common/os/terminal.h"

static const char *listed_roles(const struct view_node *node)
{
    if (node->is_controller) return node->is_broker ? "broker,controller" : "controller";
    return node->is_broker ? "broker" : "-";
}

static void put_node_row(struct table *table, const struct cluster_view *view, const struct view_node *node)
{
    table_put_number(table, node->id);
    table_put(table, slice_str(listed_roles(node)));
    table_put(table, slice_str(view_node_state(node)));
    table_put(table, slice_str(node->id == view->active_controller ? "leader" : node->is_voter ? "voter" : "-"));
    table_put(table, node->host.n ? arena_printf(table->arena, "%.*s:%d", SLICE_ARG(node->host), node->port) : SLICE_LITERAL("-"));
    table_put(table, table_or_dash(node->rack));
    table_put(table, table_or_dash(node->version));
    table_put_number(table, node->replicas);
    table_put_number(table, node->leaders);
    table_put(table, table_bytes(table->arena, node->bytes));
}

void node_list_print(const struct cluster_view *view)
{
    struct table table;
    table_begin(&table, client_arena(view->client), "ID,ROLES,STATE,QUORUM,ADDRESS,RACK,VERSION,REPLICAS,LEADERS,SIZE");
    for (size_t i = 0; i < view->node_count; i++) put_node_row(&table, view, &view->nodes[i]);
    table_print(&table);
    (void)printf("\nPartitions: %zu, under-replicated: %lld, offline: %lld.\n", view->partition_count, (long long)view->under_replicated,
                 (long long)view->offline);
    for (size_t i = 0; i < view->node_count; i++)
        if (view_node_is_full(&view->nodes[i])) (void)printf("A disk of node %d is full, and takes no records.\n", view->nodes[i].id);
    if (view->is_denied)
        (void)printf("Controllers and disks are not checked: " VIEW_DENIED_TEXT ".\n");
    else if (view->active_controller == VIEW_UNKNOWN)
        (void)printf("No active controller answers: this is what broker %d knew last, and the voters are not known.\n", view->source);
}

void node_list_print_json(const struct cluster_view *view)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_put_text(&json, "cluster_id", view->cluster_id);
    json_put_known(&json, "active_controller", view->active_controller);
    if (view->is_denied) json_put_text(&json, "not_checked", SLICE_LITERAL(VIEW_DENIED_TEXT));
    json_put_number(&json, "under_replicated_partitions", view->under_replicated);
    json_put_number(&json, "offline_partitions", view->offline);
    json_begin_array(&json, "nodes");
    for (size_t i = 0; i < view->node_count; i++) {
        json_begin_object(&json, NULL);
        view_put_node(&json, &view->nodes[i]);
        json_end(&json);
    }
    json_end(&json);
    json_end(&json);
}
