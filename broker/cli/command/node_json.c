#include "broker/cli/command/node_json.h"
#include "broker/client/views/diagnosis.h"

const char *view_node_state(const struct view_node *node)
{
    if (!node->is_broker && !node->is_voter) return "unregistered";
    if (!node->is_up) return "down";
    if (node->is_broker && node->bytes == VIEW_UNKNOWN && !node->has_answered) return "unreachable";
    if (node->is_drained) return node->replicas ? "draining" : "drained";
    return node->is_cordoned ? "cordoned" : "up";
}

void view_put_node(struct json *json, const struct view_node *node)
{
    json_put_number(json, "id", node->id);
    json_begin_array(json, "roles");
    if (node->is_broker) json_put_text(json, NULL, SLICE_LITERAL("broker"));
    if (node->is_controller) json_put_text(json, NULL, SLICE_LITERAL("controller"));
    json_end(json);
    json_put_text(json, "state", slice_str(view_node_state(node)));
    json_put_text(json, "host", node->host);
    json_put_known(json, "port", node->port);
    json_put_text(json, "rack", node->rack);
    json_put_text(json, "version", node->version);
    json_put_flag(json, "voter", node->is_voter);
    json_put_number(json, "replicas", node->replicas);
    json_put_number(json, "leaders", node->leaders);
    json_put_known(json, "bytes", node->bytes);
    if (view_node_is_full(node)) json_put_flag(json, "disk_full", true);
}
