#include "broker/http/quorum_json.h"

#include "controller/quorum/raft_node.h"

#include <stdio.h>

/* Nothing needs an escape: hosts were checked when they were read, and the rest are texts of this program. */
void quorum_describe(const struct raft_node *node, struct writer *json)
{
    struct raft_quorum_view view;
    char text[HOST_MAX + RAFT_CONTROLLER_TEXT_MAX + 128];
    raft_node_quorum_view(node, &view);
    (void)snprintf(text, sizeof text, "%d", view.leader_id);
    writer_bytes(json, SLICE_LITERAL("\"controller\":"));
    writer_bytes(json, view.leader_id == RAFT_NOBODY ? SLICE_LITERAL("null") : slice_str(text));
    writer_bytes(json, SLICE_LITERAL(",\"unreachable_controllers\":["));
    for (size_t i = 0, count = 0; i < view.count; i++) {
        const struct raft_controller_view *controller = &view.controllers[i];
        if (controller->state != RAFT_CONTROLLER_FAILS) continue;
        (void)snprintf(text, sizeof text, "%s{\"id\":%d,\"address\":\"%s:%u\",\"reason\":\"%s\"}", count++ ? "," : "", controller->id,
                       controller->host, controller->port, controller->text);
        writer_bytes(json, slice_str(text));
    }
    writer_u8(json, ']');
}
