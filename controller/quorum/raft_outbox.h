/* Messages that leave a Raft node: answers to peers, and requests of its own. Some leave at once, some when a write is durable, and a chunk
 * of a snapshot when it has been read.
 *
 * One owner thread. The functions may close connections. Their only callback is `failed`. */
#ifndef SKIFF_CONTROLLER_QUORUM_RAFT_OUTBOX_H
#define SKIFF_CONTROLLER_QUORUM_RAFT_OUTBOX_H

#include "controller/quorum/raft_peers.h"
#include "controller/quorum/raft_store.h"
#include "proto/net/connection.h"

struct raft_outbox;

struct raft_outbox_config {
    struct env *env;
    struct raft_store *store;
    struct raft_peers *peers;
    const struct raft_addresses *addresses;
    int64_t fetch_timeout_us;
    void (*failed)(void *user, enum err err, const char *what, int64_t now_us); /* a snapshot cannot be read */
    void *user;
};

/* `config` is copied; store and peers must stay until no function is called any more. */
struct raft_outbox *raft_outbox_create(const struct raft_outbox_config *config);
/* Requests without an answer get none. */
void raft_outbox_destroy(struct raft_outbox *outbox);

/* A peer's request has come in. Returns its token, which raft_message.request has in the message and in its answer. */
uint64_t raft_outbox_open(struct raft_outbox *outbox, struct request *request);
/* Whether the request has no answer yet. */
bool raft_outbox_is_open(const struct raft_outbox *outbox, uint64_t token);
/* The request belongs to the caller again. */
void raft_outbox_release(struct raft_outbox *outbox, uint64_t token);

void raft_outbox_send(struct raft_outbox *outbox, const struct raft_message *message);
void raft_outbox_send_after(struct raft_outbox *outbox, uint64_t write, const struct raft_message *message);
/* All writes up to this one are durable: sends the messages that waited for them. */
void raft_outbox_durable(struct raft_outbox *outbox, uint64_t write);

#endif
