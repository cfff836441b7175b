/* Questions to other replicas of a partition, and the answers to theirs (proto/replica_rpc.proto). They are rare, so a connection to
 * another broker exists only while a question to it is under way. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_PEERS_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_REPLICA_PEERS_INTERNAL_H

#include "broker/replication/replica_internal.h"
#include "gen/replica_rpc.pb-c.h"

/* Sends `body` with the replica's partition. The caller sets only call->done. False: that broker is not registered. */
bool replica_send_peer_request(struct peer_call *call, const struct replica *replica, int32_t broker_id, const Skiff__ReplicaRequest *body);
/* Asks how far another replica is compacted, and has it compact up to `wanted_end`. The caller sets only call->done. False: nothing was
 * sent, because that broker is not registered. */
NODISCARD bool replica_send_cleaner_request(struct peer_call *call, const struct replica *replica, int32_t broker_id, int64_t wanted_end);
/* Takes the `response` of done(). NULL: the broker did not answer, or answered with an error. */
const Skiff__CleanerResponse *replica_cleaner_response(const void *response);
void peer_respond(struct request *request, const Skiff__ReplicaResponse *response);

struct peers *replica_peers_create(const struct peer_network *network);

/* ---- replica_compare.c ---- */

enum batch_verdict { BATCH_UNKNOWN, BATCH_MAY_FETCH, BATCH_DIFFERS };
/* For a follower that is about to fetch. With BATCH_UNKNOWN the leader is being asked, and its answer ends the fetcher's delay. */
enum batch_verdict replica_compare_last_batch(const struct replica *replica);
void replica_compare_forget(const struct replica *replica);
void replica_answer_batch(const struct replica *replica, struct request *request, const Skiff__BatchRequest *question);

#endif
