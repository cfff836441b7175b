#include "broker/http/outlook.h"

#include "controller/node/controller_node.h"

#include <stdio.h>

#define LISTED_BROKERS_MAX 4 /* each that is silent costs the worker a timeout */

static void append_if_it_fits(char *text, size_t capacity, const char *piece)
{
    size_t size = strlen(text), added = strlen(piece);
    if (size + added < capacity) memcpy(text + size, piece, added + 1);
}

static void append_broker_address(char *text, size_t capacity, const struct image_listener *listener)
{
    char piece[HOST_MAX + 16];
    (void)snprintf(piece, sizeof piece, strchr(listener->host, ':') ? "%s[%s]:%u" : "%s%s:%u", *text ? "," : "", listener->host,
                   listener->port);
    append_if_it_fits(text, capacity, piece);
}

void outlook_describe(struct controller_node *node, struct page_outlook *outlook)
{
    char piece[HOST_MAX + RAFT_CONTROLLER_TEXT_MAX + 64];
    struct raft_quorum_view view;
    const struct image_broker *broker = NULL;
    raft_node_quorum_view(controller_node_raft(node), &view);
    outlook->controller = view.leader_id == RAFT_NOBODY ? -1 : view.leader_id;
    outlook->is_rolled_back = raft_rollback(raft_node_raft(controller_node_raft(node))) != NULL;
    for (size_t i = 0; i < view.count; i++) {
        const struct raft_controller_view *other = &view.controllers[i];
        if (other->state != RAFT_CONTROLLER_FAILS) continue;
        (void)snprintf(piece, sizeof piece, "\nController at %s:%u: %s.", other->host, other->port, other->text);
        append_if_it_fits(outlook->silent_controllers, sizeof outlook->silent_controllers, piece);
    }
    for (uint32_t at = 0, listed = 0; listed < LISTED_BROKERS_MAX && (broker = image_next_broker(controller_node_image(node), &at));) {
        if (broker->fenced || broker->listener_count == 0) continue;
        listed++;
        append_broker_address(outlook->brokers, sizeof outlook->brokers, &broker->listeners[0]);
    }
}
