/* How the nodes of a stopped cluster agree on its metadata.
 *
 * The logs of the controllers end at different places. Among those of a majority, the newest has all that was committed: Raft elects by
 * the same rule. So each controller saves a *handover* file, and every node gets the same files and takes the newest. The controllers that
 * gave one are the voters of the new quorum. Pure. */
#ifndef SKIFF_BROKER_CLI_MIGRATE_HANDOVER_H
#define SKIFF_BROKER_CLI_MIGRATE_HANDOVER_H

#include "broker/cli/migrate/findings.h"
#include "common/arena.h"
#include "common/limits.h"
#include "common/uuid.h"
#include "gen/handover.pb-c.h"

struct handovers {
    const Skiff__Handover *each[VOTERS_MAX]; /* by node id */
    size_t count;
    const Skiff__Handover *newest;
};

/* These live in the arena. */
Skiff__Handover *handover_create(struct arena *arena, bool is_from_kafka);
Skiff__HandoverVoter *handover_voter(struct arena *arena, int32_t node_id, struct uuid directory_id);
ProtobufCBinaryData handover_bytes(struct arena *arena, struct slice bytes);
struct uuid handover_id(ProtobufCBinaryData bytes);

/* A file is "SKHO", the message, and the CRC-32C of both. */
struct buf *handover_encode(const Skiff__Handover *handover);
/* NULL: it is damaged, or no such file. */
const Skiff__Handover *handover_parse(struct slice file, struct arena *arena);

/* NULL: that node has given none. */
const Skiff__Handover *handovers_find(const struct handovers *handovers, int32_t node_id);
NODISCARD bool handovers_add(struct handovers *handovers, const Skiff__Handover *handover, struct findings *findings);
/* Whether they are from a majority of the voters that the newest one names. */
bool handovers_are_majority(const struct handovers *handovers);

#endif
