#include "broker/cli/migrate/handover.h"

#include "proto/pb.h"

#define HANDOVER_MAGIC SLICE_LITERAL("SKHO")

Skiff__Handover *handover_create(struct arena *arena, bool is_from_kafka)
{
    Skiff__Handover *handover = arena_alloc(arena, sizeof *handover);
    skiff__handover__init(handover);
    handover->is_from_kafka = is_from_kafka;
    handover->voters = arena_calloc(arena, VOTERS_MAX, sizeof(void *));
    return handover;
}

ProtobufCBinaryData handover_bytes(struct arena *arena, struct slice bytes) { return pb_lend_bytes(arena_copy(arena, bytes)); }

Skiff__HandoverVoter *handover_voter(struct arena *arena, int32_t node_id, struct uuid directory_id)
{
    Skiff__HandoverVoter *voter = arena_alloc(arena, sizeof *voter);
    skiff__handover_voter__init(voter);
    voter->node_id = node_id;
    voter->directory_id = handover_bytes(arena, slice_make(directory_id.bytes, sizeof directory_id.bytes));
    return voter;
}

struct uuid handover_id(ProtobufCBinaryData bytes)
{
    struct uuid id;
    return pb_uuid(bytes, &id) ? id : UUID_ZERO;
}

struct buf *handover_encode(const Skiff__Handover *handover) { return pb_pack_file(HANDOVER_MAGIC, &handover->base); }

const Skiff__Handover *handover_parse(struct slice file, struct arena *arena)
{
    const Skiff__Handover *handover = pb_unpack_file(HANDOVER_MAGIC, &skiff__handover__descriptor, file, arena);
    bool is_whole = handover && handover->self && handover->self->node_id >= 0;
    return is_whole && !uuid_is_zero(handover_id(handover->directory_id)) ? handover : NULL;
}

const Skiff__Handover *handovers_find(const struct handovers *handovers, int32_t node_id)
{
    for (size_t i = 0; i < handovers->count; i++)
        if (handovers->each[i]->self->node_id == node_id) return handovers->each[i];
    return NULL;
}

/* The lower node id decides a tie, so that the order of the files does not matter. */
static bool is_handover_newer(const Skiff__Handover *a, const Skiff__Handover *b)
{
    if (a->term != b->term) return a->term > b->term;
    return a->index != b->index ? a->index > b->index : a->self->node_id < b->self->node_id;
}

bool handovers_add(struct handovers *handovers, const Skiff__Handover *handover, struct findings *findings)
{
    int32_t id = handover->self->node_id;
    if (handovers_find(handovers, id)) return findings_refuse(findings, "two of the files are from node %d", id);
    if (handovers->count == VOTERS_MAX) return findings_refuse(findings, "a quorum has at most %d voters: give fewer files", VOTERS_MAX);
    if (handovers->newest && strcmp(handovers->newest->cluster_id, handover->cluster_id) != 0)
        return findings_refuse(findings, "the files are from two clusters, %s and %s", handovers->newest->cluster_id, handover->cluster_id);
    size_t at = handovers->count++;
    for (; at > 0 && handovers->each[at - 1]->self->node_id > id; at--) handovers->each[at] = handovers->each[at - 1];
    handovers->each[at] = handover;
    if (!handovers->newest || is_handover_newer(handover, handovers->newest)) handovers->newest = handover;
    return true;
}

bool handovers_are_majority(const struct handovers *handovers)
{
    size_t count = 0;
    for (size_t i = 0; i < handovers->newest->n_voters; i++) {
        const Skiff__HandoverVoter *voter = handovers->newest->voters[i];
        const Skiff__Handover *given = handovers_find(handovers, voter->node_id);
        struct uuid directory = handover_id(voter->directory_id);
        count += given && (uuid_is_zero(directory) || uuid_equal(directory, handover_id(given->self->directory_id)));
    }
    return 2 * count > handovers->newest->n_voters;
}
