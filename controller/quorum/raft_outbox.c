#include "controller/quorum/raft_outbox.h"

#include "common/assert.h"
#include "common/map.h"
#include "common/mem.h"
#include "controller/quorum/raft_wire.h"

/* A message that waits for a write. */
struct waiting_message {
    struct list_node node;
    uint64_t write;
    struct raft_message message;
};

/* A peer's request that has no answer yet. */
struct incoming_request {
    uint64_t token;
    struct raft_outbox *outbox;
    struct request *request;
};

/* A chunk that is being read for a peer. */
struct outgoing_chunk {
    struct list_node list_node;
    struct raft_store_read read;
    struct raft_outbox *outbox; /* NULL: destroyed meanwhile */
    struct raft_message message;
    struct raft_membership membership;
    struct term_history history;
};

struct raft_outbox {
    struct raft_outbox_config config;
    uint64_t durable_write;
    struct list waiting; /* struct waiting_message, by write */
    struct map requests; /* struct incoming_request by token */
    uint64_t next_token;
    struct list chunks; /* struct outgoing_chunk */
};

/* Drops messages that wait for a write and are no longer wanted: answers to a request whose connection broke, or (token 0) an older FOLLOW.
 * On a full disk many of them would gather. */
static void forget_waiting(struct raft_outbox *outbox, uint64_t token)
{
    LIST_FOR_EACH (&outbox->waiting, item) {
        struct waiting_message *waiting = CONTAINER_OF(item, struct waiting_message, node);
        bool is_unwanted = token ? waiting->message.request == token : waiting->message.type == RAFT_FOLLOW;
        if (!is_unwanted) continue;
        list_remove(item);
        mem_free(waiting);
    }
}

/* ---- requests of peers ----------------------------------------------------------------------------------------------- */

static void on_outbox_abandoned(struct request *request)
{
    struct incoming_request *incoming = request->user;
    (void)map_remove(&incoming->outbox->requests, MAP_KEY(&incoming->token));
    forget_waiting(incoming->outbox, incoming->token);
    mem_free(incoming);
    request_finish(request);
}

uint64_t raft_outbox_open(struct raft_outbox *outbox, struct request *request)
{
    struct incoming_request *incoming = mem_alloc(sizeof *incoming);
    *incoming = (struct incoming_request){.token = ++outbox->next_token, .outbox = outbox, .request = request};
    map_put(&outbox->requests, MAP_KEY(&incoming->token), incoming);
    request->user = incoming;
    request->on_abandoned = on_outbox_abandoned;
    return incoming->token;
}

bool raft_outbox_is_open(const struct raft_outbox *outbox, uint64_t token) { return map_get(&outbox->requests, MAP_KEY(&token)) != NULL; }

void raft_outbox_release(struct raft_outbox *outbox, uint64_t token) { mem_free(map_remove(&outbox->requests, MAP_KEY(&token))); }

/* ---- sending --------------------------------------------------------------------------------------------------------- */

static void encode_with_card(const struct raft_outbox *outbox, const struct raft_message *message, struct slice chunk,
                             struct env_piece pieces[static 2])
{
    struct raft_card card;
    raft_addresses_own_card(outbox->config.addresses, message, &card);
    pieces[0] = env_piece_buf(raft_wire_encode(message, chunk));
    pieces[1] = env_piece_buf(raft_wire_encode_card(&card));
}

static void answer_peer(struct raft_outbox *outbox, const struct raft_message *message, struct slice chunk)
{
    struct incoming_request *incoming = map_remove(&outbox->requests, MAP_KEY(&message->request));
    if (!incoming) return; /* its connection broke */
    struct request *request = incoming->request;
    mem_free(incoming);
    struct env_piece pieces[2];
    encode_with_card(outbox, message, chunk, pieces);
    request_respond(request, pieces, 2);
}

static enum raft_lane lane_of(const struct raft_message *message)
{
    bool waits_for_disk = message->type == RAFT_APPEND || message->type == RAFT_SNAPSHOT || message->type == RAFT_FOLLOW ||
                          (message->type == RAFT_VOTE && !message->vote.is_pre_vote);
    return waits_for_disk ? RAFT_LANE_DATA : RAFT_LANE_CONTROL;
}

static void ask_peer(struct raft_outbox *outbox, const struct raft_message *message, struct slice chunk)
{
    enum raft_lane lane = lane_of(message);
    int64_t timeout_us = outbox->config.fetch_timeout_us * (lane == RAFT_LANE_DATA ? 5 : 1); /* a slow disk is not a dead one */
    struct env_piece pieces[2];
    encode_with_card(outbox, message, chunk, pieces);
    raft_peers_send(outbox->config.peers, message->to.id, lane, raft_wire_key(message->type), pieces, 2, timeout_us);
}

static void deliver_outbox(struct raft_outbox *outbox, const struct raft_message *message, struct slice chunk)
{
    if (message->request)
        answer_peer(outbox, message, chunk);
    else
        ask_peer(outbox, message, chunk);
}

static void on_chunk_read(struct raft_store_read *read, enum err err, struct buf *bytes, int64_t now_us)
{
    struct outgoing_chunk *chunk = CONTAINER_OF(read, struct outgoing_chunk, read);
    struct raft_outbox *outbox = chunk->outbox;
    if (outbox) list_remove(&chunk->list_node);
    if (outbox && err != ERR_OK) outbox->config.failed(outbox->config.user, err, "reading a snapshot", now_us);
    if (outbox && err == ERR_OK) deliver_outbox(outbox, &chunk->message, buf_slice(bytes));
    buf_unref(bytes);
    mem_free(chunk);
}

static void on_chunk_dropped(struct raft_store_read *read)
{
    struct outgoing_chunk *chunk = CONTAINER_OF(read, struct outgoing_chunk, read);
    if (chunk->outbox) list_remove(&chunk->list_node);
    mem_free(chunk);
}

static void deliver_chunk(struct raft_outbox *outbox, const struct raft_message *message)
{
    struct outgoing_chunk *chunk = mem_alloc(sizeof *chunk);
    chunk->outbox = outbox;
    chunk->message = *message;
    chunk->membership = *message->snapshot.membership;
    chunk->message.snapshot.membership = &chunk->membership;
    chunk->history = *message->history;
    chunk->message.history = &chunk->history;
    chunk->read.done = on_chunk_read;
    chunk->read.dropped = on_chunk_dropped;
    list_push_back(&outbox->chunks, &chunk->list_node);
    bool is_there = raft_store_read_snapshot(outbox->config.store, &chunk->read, message->snapshot.index, message->snapshot.offset,
                                             message->snapshot.length);
    ASSERT(is_there); /* Raft offers only what SNAPSHOT_TAKEN or SNAPSHOT_INSTALLED said */
}

void raft_outbox_send(struct raft_outbox *outbox, const struct raft_message *message)
{
    if (message->type == RAFT_SNAPSHOT)
        deliver_chunk(outbox, message);
    else
        deliver_outbox(outbox, message, SLICE_NULL);
}

void raft_outbox_send_after(struct raft_outbox *outbox, uint64_t write, const struct raft_message *message)
{
    ASSERT(message->type != RAFT_APPEND && message->type != RAFT_SNAPSHOT); /* those borrow from the log */
    if (write <= outbox->durable_write) {
        raft_outbox_send(outbox, message);
        return;
    }
    if (message->type == RAFT_FOLLOW) forget_waiting(outbox, 0);
    struct waiting_message *waiting = mem_alloc(sizeof *waiting);
    waiting->write = write;
    waiting->message = *message;
    list_push_back(&outbox->waiting, &waiting->node);
}

void raft_outbox_durable(struct raft_outbox *outbox, uint64_t write)
{
    outbox->durable_write = write;
    for (struct list_node *first; (first = list_first(&outbox->waiting));) {
        struct waiting_message *waiting = CONTAINER_OF(first, struct waiting_message, node);
        if (waiting->write > outbox->durable_write) return;
        list_remove(first);
        raft_outbox_send(outbox, &waiting->message);
        mem_free(waiting);
    }
}

/* ---- life ------------------------------------------------------------------------------------------------------------ */

struct raft_outbox *raft_outbox_create(const struct raft_outbox_config *config)
{
    struct raft_outbox *outbox = mem_alloc(sizeof *outbox);
    outbox->config = *config;
    list_init(&outbox->waiting);
    list_init(&outbox->chunks);
    map_init(&outbox->requests, env_random64(config->env));
    return outbox;
}

void raft_outbox_destroy(struct raft_outbox *outbox)
{
    MAP_FOR_EACH (&outbox->requests, struct incoming_request, incoming) {
        incoming->request->on_abandoned = NULL;
        request_finish(incoming->request);
        mem_free(incoming);
    }
    map_deinit(&outbox->requests);
    LIST_FOR_EACH (&outbox->waiting, item) mem_free(CONTAINER_OF(item, struct waiting_message, node));
    LIST_FOR_EACH (&outbox->chunks, item) CONTAINER_OF(item, struct outgoing_chunk, list_node)->outbox = NULL;
    mem_free(outbox);
}
