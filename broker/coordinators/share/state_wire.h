/* Between struct state_request and Kafka's five requests about states, at both of their ends. No state: any thread. */
#ifndef SKIFF_BROKER_COORDINATORS_SHARE_STATE_WIRE_H
#define SKIFF_BROKER_COORDINATORS_SHARE_STATE_WIRE_H

#include "broker/cluster/peers.h"
#include "broker/coordinators/share/core/state_table.h"

/* ---- asking: one partition at a time ---- */

/* peer_send(), which it gives the API and the version. */
NODISCARD bool state_wire_send(struct peers *peers, struct peer_call *call, int32_t broker_id, const struct state_request *request);
/* Fills in the answer. */
void state_wire_take(const void *response, struct state_request *request);

/* ---- being asked ---- */

/* Calls take() for each partition of the message, in its order. take() owns the progress. */
void state_wire_each(int16_t api_key, const void *message, void (*take)(void *context, struct state_request request), void *context);
/* The response to the message, in the arena. next() gives the requests in that order, with their answers. */
void *state_wire_respond(int16_t api_key, const void *message, const struct state_request *(*next)(void *context), void *context,
                         struct arena *arena);

#endif
