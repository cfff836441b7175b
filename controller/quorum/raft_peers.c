#include "controller/quorum/raft_peers.h"

#include "common/assert.h"
#include "common/mem.h"
#include "proto/net/channel.h"
#include "proto/private_api.h"

#include <stdio.h>

#define CONNECT_TIMEOUT_US 1000000
#define REDIAL_US          20000                             /* a watched peer: how soon its restart, or its end, is noticed */
#define PEERS_MAX          (4 * VOTERS_MAX + RAFT_CARDS_MAX) /* seeds, listed nodes, both sets of voters, and all that have sent a card */

struct peer_call {
    struct channel_call call;
    struct list_node node; /* the lane's */
    struct peer_lane *lane;
};

struct peer_lane {
    struct peer *peer;
    struct channel *channel; /* NULL: not connected, nor connecting */
    struct list calls;
};

struct peer {
    struct list_node node;
    struct raft_peers *peers;
    struct raft_node_voter address; /* port 0: not known */
    struct peer_lane lanes[RAFT_LANES];
    struct env_timer redial;
    struct env_timer lost; /* tells the owner of requests that were dropped inside one of its calls */
};

struct raft_peers {
    struct env *env;
    struct dialer *dialer, *seed_dialer;
    struct raft_peers_handler handler;
    char client_id[32];
    int32_t own_id, watched;
    const struct raft_addresses *addresses;
    uint32_t count;
    struct list list; /* the one that was used last stands last */
};

static void free_peer_call(struct peer_call *call)
{
    list_remove(&call->node);
    mem_free(call);
}

static void close_lane(struct peer_lane *lane)
{
    if (lane->channel) channel_close(lane->channel);
    lane->channel = NULL;
    LIST_FOR_EACH (&lane->calls, node) free_peer_call(CONTAINER_OF(node, struct peer_call, node));
}

/* ---- what the channel tells ------------------------------------------------------------------------------------------ */

static void on_raft_closed(void *user, struct channel *channel, enum err err, int64_t now_us)
{
    struct peer_lane *lane = user;
    struct peer *peer = lane->peer;
    struct raft_peers *peers = peer->peers;
    ASSERT(lane->channel == channel);
    ASSERT(list_is_empty(&lane->calls));
    lane->channel = NULL;
    if (peers->watched == peer->address.id) env_timer_set(peers->env, &peer->redial, now_us + REDIAL_US);
    int32_t node_id = peer->address.id;
    peers->handler.send_failed(peers->handler.user, node_id, err, now_us);
    if (err == ERR_RESET || err == ERR_REFUSED) peers->handler.broken(peers->handler.user, node_id, now_us);
}

static void on_raft_answer(struct channel_call *channel_call, enum err err, struct buf *, struct slice body, int64_t now_us)
{
    struct peer_call *call = CONTAINER_OF(channel_call, struct peer_call, call);
    struct peer *peer = call->lane->peer;
    struct raft_peers *peers = peer->peers;
    free_peer_call(call);
    if (err == ERR_OK) {
        peers->handler.answered(peers->handler.user, peer->address.id, body, now_us);
    } else if (err == ERR_TIMEOUT) {
        /* The connection is half open, or the peer overloaded. Other requests on either lane are not worth waiting for. */
        for (int i = 0; i < RAFT_LANES; i++) close_lane(&peer->lanes[i]);
        if (peers->watched == peer->address.id) env_timer_set(peers->env, &peer->redial, now_us + REDIAL_US);
        peers->handler.send_failed(peers->handler.user, peer->address.id, err, now_us);
    } /* any other: on_raft_closed() follows */
}

static void open_lane(struct peer_lane *lane)
{
    struct raft_peers *peers = lane->peer->peers;
    struct channel_handler handler = {.on_closed = on_raft_closed, .user = lane};
    struct dialer *dialer = raft_is_seed_id(lane->peer->address.id) ? peers->seed_dialer : peers->dialer;
    lane->channel = channel_open(peers->env, dialer, lane->peer->address.host, lane->peer->address.port, peers->client_id,
                                 CONNECT_TIMEOUT_US, RAFT_FRAME_BYTES_MAX, &handler);
}

static void on_redial(struct env_timer *timer, int64_t)
{
    struct peer *peer = CONTAINER_OF(timer, struct peer, redial);
    if (peer->peers->watched != peer->address.id) return;
    if (!peer->lanes[RAFT_LANE_CONTROL].channel) open_lane(&peer->lanes[RAFT_LANE_CONTROL]);
}

static void on_requests_lost(struct env_timer *timer, int64_t now_us)
{
    const struct peer *peer = CONTAINER_OF(timer, struct peer, lost);
    peer->peers->handler.send_failed(peer->peers->handler.user, peer->address.id, ERR_UNRESOLVED, now_us);
}

/* ---- peers come, move and go ----------------------------------------------------------------------------------------- */

static void destroy_raft_peer(struct peer *peer)
{
    for (int lane = 0; lane < RAFT_LANES; lane++) close_lane(&peer->lanes[lane]);
    env_timer_clear(peer->peers->env, &peer->redial);
    env_timer_clear(peer->peers->env, &peer->lost);
    list_remove(&peer->node);
    peer->peers->count--;
    mem_free(peer);
}

static struct peer *find_or_add_peer(struct raft_peers *peers, int32_t node_id)
{
    LIST_FOR_EACH (&peers->list, node) {
        struct peer *peer = CONTAINER_OF(node, struct peer, node);
        if (peer->address.id == node_id) return peer;
    }
    LIST_FOR_EACH (&peers->list, node)
        if (peers->count == PEERS_MAX) destroy_raft_peer(CONTAINER_OF(node, struct peer, node));
    struct peer *peer = mem_alloc(sizeof *peer);
    peer->peers = peers;
    peer->address.id = node_id;
    env_timer_init(&peer->redial, on_redial);
    env_timer_init(&peer->lost, on_requests_lost);
    for (int lane = 0; lane < RAFT_LANES; lane++) {
        peer->lanes[lane].peer = peer;
        list_init(&peer->lanes[lane].calls);
    }
    list_push_back(&peers->list, &peer->node);
    peers->count++;
    return peer;
}

/* The peer at the address that it has now. NULL: none is known. */
static struct peer *locate_peer(struct raft_peers *peers, int32_t node_id)
{
    const struct raft_node_voter *address = raft_addresses_find(peers->addresses, node_id);
    struct peer *peer = find_or_add_peer(peers, node_id);
    list_remove(&peer->node);
    list_push_back(&peers->list, &peer->node);
    if (address && raft_address_equal(address, &peer->address)) return peer;
    for (int lane = 0; lane < RAFT_LANES; lane++) close_lane(&peer->lanes[lane]);
    if (!address || peer->address.port != 0) env_timer_set(peers->env, &peer->lost, env_now_us(peers->env) + REDIAL_US);
    if (!address) return NULL;
    peer->address = *address;
    return peer;
}

/* ---- the owner's side ------------------------------------------------------------------------------------------------ */

struct raft_peers *raft_peers_create(struct env *env, const struct raft_node_config *config, const struct raft_addresses *addresses,
                                     const struct raft_peers_handler *handler)
{
    struct raft_peers *peers = mem_alloc(sizeof *peers);
    peers->env = env;
    peers->dialer = config->dialer;
    peers->seed_dialer = config->seed_dialer ? config->seed_dialer : config->dialer;
    peers->handler = *handler;
    peers->addresses = addresses;
    peers->own_id = config->node_id;
    peers->watched = RAFT_NOBODY;
    list_init(&peers->list);
    (void)snprintf(peers->client_id, sizeof peers->client_id, "controller-%d", config->node_id);
    return peers;
}

void raft_peers_destroy(struct raft_peers *peers)
{
    LIST_FOR_EACH (&peers->list, node) destroy_raft_peer(CONTAINER_OF(node, struct peer, node));
    mem_free(peers);
}

void raft_peers_send(struct raft_peers *peers, int32_t node_id, enum raft_lane lane_index, int16_t api_key, struct env_piece *pieces,
                     size_t count, int64_t timeout_us)
{
    /* An earlier directory of this node can be a voter in an old part of the log. */
    struct peer *peer = node_id == peers->own_id ? NULL : locate_peer(peers, node_id);
    if (!peer) {
        for (size_t i = 0; i < count; i++) buf_unref(pieces[i].buf);
        return;
    }
    struct peer_lane *lane = &peer->lanes[lane_index];
    if (!lane->channel) open_lane(lane);
    struct peer_call *call = mem_alloc(sizeof *call);
    call->lane = lane;
    call->call.api_key = api_key;
    call->call.api_version = PRIVATE_API_VERSION;
    call->call.done = on_raft_answer;
    list_push_back(&lane->calls, &call->node);
    channel_send(lane->channel, &call->call, pieces, count, timeout_us);
}

void raft_peers_doubt(struct raft_peers *peers, int32_t node_id)
{
    LIST_FOR_EACH (&peers->list, node) {
        const struct peer *peer = CONTAINER_OF(node, struct peer, node);
        for (int lane = 0; peer->address.id == node_id && lane < RAFT_LANES; lane++)
            if (peer->lanes[lane].channel) channel_doubt_peer(peer->lanes[lane].channel);
    }
}

void raft_peers_watch(struct raft_peers *peers, int32_t node_id)
{
    if (peers->watched == node_id) return;
    peers->watched = node_id;
    struct peer *peer = node_id == RAFT_NOBODY ? NULL : locate_peer(peers, node_id);
    if (peer && !peer->lanes[RAFT_LANE_CONTROL].channel) open_lane(&peer->lanes[RAFT_LANE_CONTROL]);
}
