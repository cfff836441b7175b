#include "broker/handlers/peer_probe.h"

#include "broker/cluster/peers.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/map.h"
#include "common/mem.h"
#include "proto/api.h"

#define TRIES_MAX              3 /* connections for one probe: a broker that has too many accepts a connection and closes it at once */
#define ANSWER_FRAME_BYTES_MAX (1 << 16)

struct peer {
    struct peer_probes *probes;
    int32_t broker_id;       /* key in the map */
    int64_t broker_epoch;    /* the registration that the channel leads to */
    struct channel *channel; /* NULL: not open */
    struct channel_call call;
    int64_t asked_us;   /* when the latest probe was asked for */
    int64_t settled_us; /* the same for the latest probe that has its result */
    uint32_t tries;
    bool is_asking;       /* a probe is under way */
    bool is_wanted_again; /* a caller asked after that probe had left */
    bool is_silent;
};

struct peer_probes {
    const struct peer_network *network;
    peer_sign_fn *on_sign;
    void *user;
    struct map peers;
};

static void put_question(struct peer *peer, int64_t now_us);

static void settle_peer(struct peer *peer, enum peer_sign sign, int64_t now_us)
{
    struct peer_probes *probes = peer->probes;
    bool is_wanted_again = peer->is_wanted_again;
    int64_t asked_us = peer->asked_us;
    ASSERT(peer->is_asking);
    peer->is_asking = peer->is_wanted_again = false;
    peer->is_silent = sign == PEER_SILENT;
    peer->settled_us = asked_us;
    if (is_wanted_again) put_question(peer, now_us);
    probes->on_sign(probes->user, peer->broker_id, sign, asked_us, now_us);
}

/* ---- the connection ------------------------------------------------------------------------------------------------ */

static void on_probe_answer(struct channel_call *call, enum err err, struct buf *, struct slice, int64_t now_us)
{
    if (err == ERR_OK) settle_peer(call->user, PEER_ALIVE, now_us);
    if (err == ERR_TIMEOUT) settle_peer(call->user, PEER_SILENT, now_us);
    /* After any other error on_probe_closed() follows. */
}

static void send_question(struct peer *peer, int64_t now_us);

static void on_probe_closed(void *user, struct channel *channel, enum err err, int64_t now_us)
{
    struct peer *peer = user;
    ASSERT(peer->channel == channel);
    peer->channel = NULL;
    if (!peer->is_asking)
        put_question(peer, now_us);
    else if (err == ERR_REFUSED)
        settle_peer(peer, PEER_LOST, now_us);
    else if (err == ERR_RESET && peer->tries < TRIES_MAX && now_us < peer->asked_us + PEER_PATIENCE_US)
        send_question(peer, now_us);
    else
        settle_peer(peer, PEER_SILENT, now_us);
}

static bool open_channel(struct peer *peer)
{
    struct peer_probes *probes = peer->probes;
    int64_t epoch = -1;
    const struct image_listener *endpoint = peer_endpoint(probes->network, peer->broker_id, &epoch);
    if (peer->channel && (!endpoint || epoch != peer->broker_epoch)) {
        channel_close(peer->channel);
        peer->channel = NULL;
    }
    if (!endpoint) return false;
    if (peer->channel) return true;
    struct channel_handler handler = {.on_closed = on_probe_closed, .user = peer};
    peer->broker_epoch = epoch;
    const struct peer_options options = {
        .purpose = "probe", .connect_timeout_us = PEER_PATIENCE_US, .response_bytes_max = ANSWER_FRAME_BYTES_MAX};
    peer->channel = peer_connect(probes->network, peer->broker_id, &options, &handler);
    return true;
}

static void send_question(struct peer *peer, int64_t now_us)
{
    int64_t left_us = peer->asked_us + PEER_PATIENCE_US - now_us;
    ASSERT(left_us > 0);
    peer->tries++;
    peer->is_asking = open_channel(peer);
    if (!peer->is_asking) { /* the broker is not registered any more */
        peer->settled_us = peer->asked_us;
        peer->is_wanted_again = false;
        return;
    }
    peer->call = (struct channel_call){.api_key = API_API_VERSIONS, .done = on_probe_answer, .user = peer};
    channel_send(peer->channel, &peer->call, NULL, 0, left_us);
}

static void put_question(struct peer *peer, int64_t now_us)
{
    ASSERT(!peer->is_asking);
    peer->asked_us = now_us;
    peer->tries = 0;
    send_question(peer, now_us);
}

/* ---- watch and ask ----------------------------------------------------------------------------------------------- */

static struct peer *find_peer(struct peer_probes *probes, int32_t broker_id)
{
    struct peer *peer = map_get(&probes->peers, MAP_KEY(&broker_id));
    if (peer) return peer;
    peer = mem_alloc(sizeof *peer);
    *peer = (struct peer){.probes = probes, .broker_id = broker_id, .broker_epoch = -1, .settled_us = INT64_MIN};
    map_put(&probes->peers, MAP_KEY(&peer->broker_id), peer);
    return peer;
}

void peer_probes_watch(struct peer_probes *probes, int32_t broker_id)
{
    struct peer *peer = find_peer(probes, broker_id);
    int64_t epoch = -1;
    /* One probe for each registration is enough: it opens the connection. A broker that restarts registers again. */
    bool is_registered = peer_endpoint(probes->network, broker_id, &epoch) != NULL;
    if (is_registered && epoch != peer->broker_epoch && !peer->is_asking) put_question(peer, env_now_us(probes->network->env));
}

void peer_probes_ask(struct peer_probes *probes, int32_t broker_id)
{
    struct peer *peer = find_peer(probes, broker_id);
    int64_t now_us = env_now_us(probes->network->env);
    if (!peer->is_asking)
        put_question(peer, now_us);
    else if (peer->asked_us < now_us)
        peer->is_wanted_again = true;
}

bool peer_probes_is_settled(const struct peer_probes *probes, int32_t broker_id, int64_t since_us)
{
    const struct peer *peer = map_get(&probes->peers, MAP_KEY(&broker_id));
    return !peer || peer->is_silent || peer->settled_us >= since_us;
}

struct peer_probes *peer_probes_create(const struct peer_network *network, peer_sign_fn *on_sign, void *user)
{
    struct peer_probes *probes = mem_alloc(sizeof *probes);
    *probes = (struct peer_probes){.network = network, .on_sign = on_sign, .user = user};
    map_init(&probes->peers, 0);
    return probes;
}

void peer_probes_destroy(struct peer_probes *probes)
{
    MAP_FOR_EACH (&probes->peers, struct peer, peer) {
        if (peer->channel) channel_close(peer->channel);
        mem_free(peer);
    }
    map_deinit(&probes->peers);
    mem_free(probes);
}
