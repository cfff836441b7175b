/* Raft's messages as bytes (proto/raft.proto). Pure; any thread. */
#ifndef SKIFF_CONTROLLER_QUORUM_RAFT_WIRE_H
#define SKIFF_CONTROLLER_QUORUM_RAFT_WIRE_H

#include "common/arena.h"
#include "controller/quorum/raft_node.h"

/* Returns one reference. `chunk`: the bytes of a SNAPSHOT, otherwise SLICE_NULL. */
struct buf *raft_wire_encode(const struct raft_message *message, struct slice chunk);
/* The bytes that follow those of a message. Protobuf reads both as one. Returns one reference. */
struct buf *raft_wire_encode_card(const struct raft_card *card);

/* A decoded message borrows from the bytes, the arena and `parts`. */
struct raft_wire_parts {
    struct raft_membership membership;
    struct term_history history;
    struct raft_entry *entries; /* each with a reference of its bytes */
    uint32_t count;
    struct raft_card card; /* all zero: the message has none */
};
/* False: the bytes are no message, or one of a later version. `message->request` is left 0. */
bool raft_wire_decode(struct slice bytes, struct arena *arena, struct raft_message *message, struct raft_wire_parts *parts);
void raft_wire_release(struct raft_wire_parts *parts);

/* The api key of a request. */
int16_t raft_wire_key(enum raft_message_type type);

#endif
