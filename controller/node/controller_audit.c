/* The audit log's lines for changes that no client has asked for. Their words come from the records, so no kind of operation is missed. */
#include "controller/node/controller_internal.h"
#include "controller/raft/raft_membership.h"

#include <stdio.h>

void own_change_on_decided(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    struct slice summary = operation->change.summary;
    if ((operation->access && !operation->is_told_by_records) || !node->authorizer->audit.sink.write) return;
    const char *verb = summary.n ? ARENA_TEXT(&operation->arena, "%.*s, with", SLICE_ARG(summary)) : "made";
    operation->unaudited = operation->change.parts;
    if (!operation->unaudited)
        operation->unaudited = change_of_records(&operation->arena, &node->image, verb, operation->batches, operation->batch_count).parts;
}

void own_change_on_committed(struct operation *operation)
{
    struct audit *audit = &operation->controller->authorizer->audit;
    for (const struct change_part *part = operation->unaudited; part; part = part->next) {
        if (operation->access)
            audit_change(audit, operation->access, part->text);
        else
            audit_own_change(audit, operation->sender_id, operation->kind->name, part->text);
    }
    operation->unaudited = NULL;
}

void own_change_of_voters(struct controller_node *node)
{
    char text[sizeof "the voters are" + (VOTERS_MAX * sizeof " 2147483647,")] = "the voters are";
    if (!node->raft || !node->authorizer->audit.sink.write) return;
    const struct raft_voters *voters = &raft_membership_now(raft_node_raft(node->raft))->current;
    for (uint32_t i = 0; i < voters->count; i++)
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), "%s %d", i ? "," : "", voters->voters[i].id);
    uint64_t hash = 0, before = node->voters_hash;
    for (uint32_t i = 0; i < voters->count; i++) hash = map_hash(hash, MAP_KEY(&voters->voters[i].directory_id));
    node->voters_hash = hash;
    if (before && hash != before && controller_is_active(node) && !node->voter_request)
        audit_own_change(&node->authorizer->audit, node->config.raft.node_id, "change voters", slice_str(text));
}
