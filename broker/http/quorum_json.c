#include "broker/http/quorum_json.h"

#include "common/json.h"
#include "controller/quorum/raft_node.h"

#include <stdio.h>

void quorum_describe(const struct raft_node *node, struct writer *members)
{
    struct raft_quorum_view view;
    struct json json = json_members(members);
    raft_node_quorum_view(node, &view);
    json_put_known(&json, "controller", view.leader_id);
    json_begin_array(&json, "unreachable_controllers");
    for (size_t i = 0; i < view.count; i++) {
        const struct raft_controller_view *controller = &view.controllers[i];
        if (controller->state != RAFT_CONTROLLER_FAILS) continue;
        char address[HOST_MAX + sizeof ":65535"];
        (void)snprintf(address, sizeof address, "%s:%u", controller->host, controller->port);
        json_begin_object(&json, NULL);
        json_put_number(&json, "id", controller->id);
        json_put_text(&json, "address", slice_str(address));
        json_put_text(&json, "reason", slice_str(controller->text));
        json_end(&json);
    }
    json_end(&json);
}
