/* See replica_peers_internal.h. */
#include "broker/replication/replica_peers_internal.h"

#include "broker/replication/replica_cleaner_internal.h"
#include "common/mem.h"
#include "controller/metadata/features.h"
#include "proto/net/connection.h"
#include "proto/pb.h"
#include "proto/private_api.h"

#include <stdio.h>

#define PEER_CONNECT_US        3000000
#define PEER_REQUEST_BYTES_MAX 1024
#define PEER_ANSWER_BYTES_MAX  (1 << 30) /* as for a fetch: other brokers are trusted */

struct replica_peers {
    struct map by_id;
};

struct replica_peer {
    struct replica_peers *peers;
    int32_t id;
    struct channel *channel; /* NULL: it broke, and the peer has left the map */
    size_t call_count;
};

/* ---- asking ---- */

static void leave_peer(struct replica_call *call, bool is_broken)
{
    struct replica_peer *peer = call->peer;
    call->peer = NULL;
    peer->call_count--;
    if (peer->channel && (is_broken || peer->call_count == 0)) {
        if (!is_broken) channel_close(peer->channel);
        peer->channel = NULL;
        map_remove(&peer->peers->by_id, MAP_KEY(&peer->id));
    }
    if (peer->call_count == 0) mem_free(peer);
}

/* The calls have been told before. */
static void on_replica_peer_closed(void *user, struct channel *channel, enum err err, int64_t now_us)
{
    (void)user, (void)channel, (void)err, (void)now_us;
}

static void on_replica_peer_answer(struct channel_call *channel_call, enum err err, struct buf *frame, struct slice body, int64_t now_us)
{
    (void)frame;
    struct replica_call *call = CONTAINER_OF(channel_call, struct replica_call, call);
    struct arena arena;
    arena_init(&arena, pb_unpack_budget(body.n));
    const Skiff__ReplicaResponse *response = err ? NULL : pb_unpack(&skiff__replica_response__descriptor, body, &arena);
    leave_peer(call, err && err != ERR_TIMEOUT);
    call->done(call, response && response->error == KAFKA_NONE ? response : NULL, now_us);
    arena_deinit(&arena);
}

static struct replica_peer *reach_replica_peer(struct replica_manager *m, int32_t id)
{
    int64_t epoch = -1;
    struct replica_peer *peer = map_get(&m->peers->by_id, MAP_KEY(&id));
    const struct image_listener *listener = peer_endpoint(&m->network, id, &epoch);
    if (peer || !listener) return peer;
    char client_id[64];
    (void)snprintf(client_id, sizeof client_id, "broker-%d-peer", m->options.node_id);
    const struct channel_handler handler = {.on_closed = on_replica_peer_closed};
    peer = mem_alloc(sizeof *peer);
    *peer = (struct replica_peer){.peers = m->peers, .id = id};
    peer->channel = channel_open(m->env, m->options.dialer, listener->host, listener->port, client_id, PEER_CONNECT_US,
                                 PEER_ANSWER_BYTES_MAX, &handler);
    map_put(&m->peers->by_id, MAP_KEY(&peer->id), peer);
    return peer;
}

bool replica_peers_may_ask(const struct replica_manager *m)
{
    return image_feature_level(m->image, "skiff.version") >= SKIFF_LEVEL_STORAGE;
}

bool replica_call_send(struct replica_call *call, const struct replica *replica, int32_t broker_id, Skiff__ReplicaRequest request)
{
    struct replica_manager *m = replica->manager;
    struct uuid topic_id = replica->target.topic_id;
    ASSERT(call->done && !call->peer);
    call->peer = replica_peers_may_ask(m) ? reach_replica_peer(m, broker_id) : NULL;
    if (!call->peer) return false;
    call->peer->call_count++;
    call->call = (struct channel_call){.api_key = PRIVATE_API_REPLICA, .api_version = PRIVATE_API_VERSION, .done = on_replica_peer_answer};
    request.topic_id = pb_uuid_data(&topic_id);
    request.partition = replica->target.partition;
    struct env_piece piece = env_piece_buf(pb_pack(&request.base));
    channel_send(call->peer->channel, &call->call, &piece, 1, m->options.socket_timeout_ms * 1000);
    return true;
}

void replica_call_cancel(struct replica_call *call)
{
    if (!call->peer) return;
    channel_cancel(&call->call);
    leave_peer(call, false);
}

/* ---- answering ---- */

void peer_respond(struct request *request, const Skiff__ReplicaResponse *response)
{
    request_respond_buf(request, pb_pack(&response->base));
}

static bool refuse_peer(struct request *request, enum kafka_error error)
{
    Skiff__ReplicaResponse response = SKIFF__REPLICA_RESPONSE__INIT;
    response.error = error;
    peer_respond(request, &response);
    return true;
}

static bool route_peer_question(struct replica_manager *m, struct request *request, const Skiff__ReplicaRequest *question)
{
    struct uuid topic_id;
    if (!question || !pb_uuid(question->topic_id, &topic_id)) return refuse_peer(request, KAFKA_INVALID_REQUEST);
    const struct replica *replica = replica_find(m, topic_id, question->partition);
    if (!replica || m->is_closing || replica->partition.role == PARTITION_OFFLINE) return refuse_peer(request, KAFKA_REPLICA_NOT_AVAILABLE);
    if (question->body_case == SKIFF__REPLICA_REQUEST__BODY_CLEANER) {
        replica_answer_cleaner(replica, request, question->cleaner);
        return true;
    }
    return refuse_peer(request, KAFKA_UNSUPPORTED_VERSION);
}

bool replica_peer_target(const struct request *request, struct topic_id_partition *target)
{
    struct arena arena;
    if (request->body.n > PEER_REQUEST_BYTES_MAX) return false;
    arena_init(&arena, pb_unpack_budget(request->body.n));
    const Skiff__ReplicaRequest *question = pb_unpack(&skiff__replica_request__descriptor, request->body, &arena);
    bool is_read = question && pb_uuid(question->topic_id, &target->topic_id);
    if (is_read) target->partition = question->partition;
    arena_deinit(&arena);
    return is_read;
}

bool replica_manager_answer_peer(struct replica_manager *m, struct request *request)
{
    struct arena arena;
    if (request->api_version != PRIVATE_API_VERSION || request->body.n > PEER_REQUEST_BYTES_MAX)
        return refuse_peer(request, KAFKA_INVALID_REQUEST);
    arena_init(&arena, pb_unpack_budget(request->body.n));
    bool is_answered = route_peer_question(m, request, pb_unpack(&skiff__replica_request__descriptor, request->body, &arena));
    arena_deinit(&arena);
    return is_answered;
}

/* ---- life ---- */

struct replica_peers *replica_peers_create(struct env *env)
{
    struct replica_peers *peers = mem_alloc(sizeof *peers);
    map_init(&peers->by_id, env_random64(env));
    return peers;
}

void replica_peers_destroy(struct replica_peers *peers)
{
    ASSERT(map_count(&peers->by_id) == 0);
    map_deinit(&peers->by_id);
    mem_free(peers);
}
