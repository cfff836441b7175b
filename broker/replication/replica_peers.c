/* See replica_peers_internal.h. */
#include "broker/replication/replica_peers_internal.h"

#include "broker/replication/replica_cleaner_internal.h"
#include "proto/net/connection.h"
#include "proto/pb.h"
#include "proto/private_api.h"

#define PEER_REQUEST_BYTES_MAX 1024
#define PEER_ANSWER_BYTES_MAX  (1 << 30) /* as for a fetch: other brokers are trusted */

/* ---- asking ---- */

struct peers *replica_peers_create(const struct peer_network *network)
{
    return peers_create(network,
                        (struct peer_options){.purpose = "peer", .response_bytes_max = PEER_ANSWER_BYTES_MAX, .is_transient = true});
}

bool replica_send_peer_request(struct peer_call *call, const struct replica *replica, int32_t broker_id, const Skiff__ReplicaRequest *body)
{
    struct replica_manager *m = replica->manager;
    struct uuid topic_id = replica->target.topic_id;
    Skiff__ReplicaRequest request = *body;
    request.topic_id = pb_uuid_data(&topic_id);
    request.partition = replica->target.partition;
    call->api_key = PRIVATE_API_REPLICA;
    call->api_version = PRIVATE_API_VERSION;
    call->protobuf = &skiff__replica_response__descriptor;
    call->timeout_ms = m->options.socket_timeout_ms;
    return peer_send(m->peers, call, broker_id, &request);
}

bool replica_send_cleaner_request(struct peer_call *call, const struct replica *replica, int32_t broker_id, int64_t wanted_end)
{
    Skiff__CleanerRequest cleaner = SKIFF__CLEANER_REQUEST__INIT;
    Skiff__ReplicaRequest request = SKIFF__REPLICA_REQUEST__INIT;
    cleaner.wanted_end = wanted_end;
    request.body_case = SKIFF__REPLICA_REQUEST__BODY_CLEANER;
    request.cleaner = &cleaner;
    return replica_send_peer_request(call, replica, broker_id, &request);
}

const Skiff__CleanerResponse *replica_cleaner_response(const void *response)
{
    const Skiff__ReplicaResponse *message = response;
    return message && message->error == KAFKA_NONE && message->body_case == SKIFF__REPLICA_RESPONSE__BODY_CLEANER ? message->cleaner : NULL;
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
    if (question->body_case == SKIFF__REPLICA_REQUEST__BODY_BATCH) {
        replica_answer_batch(replica, request, question->batch);
        return true;
    }
    return refuse_peer(request, KAFKA_UNSUPPORTED_VERSION);
}

bool replica_peer_target(const struct request *request, struct topic_id_partition *target)
{
    if (request->body.n > PEER_REQUEST_BYTES_MAX) return false;
    LOCAL_ARENA(arena, pb_unpack_budget(request->body.n));
    const Skiff__ReplicaRequest *question = pb_unpack(&skiff__replica_request__descriptor, request->body, &arena);
    bool is_read = question && pb_uuid(question->topic_id, &target->topic_id);
    if (is_read) target->partition = question->partition;
    return is_read;
}

bool replica_manager_answer_peer(struct replica_manager *m, struct request *request)
{
    if (request->api_version != PRIVATE_API_VERSION || request->body.n > PEER_REQUEST_BYTES_MAX)
        return refuse_peer(request, KAFKA_INVALID_REQUEST);
    LOCAL_ARENA(arena, pb_unpack_budget(request->body.n));
    return route_peer_question(m, request, pb_unpack(&skiff__replica_request__descriptor, request->body, &arena));
}
