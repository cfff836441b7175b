/* Finds out quickly whether other brokers are alive.
 *
 * This node has one connection to each broker that it watches, and sends a *probe* (an ApiVersions request) on it, one at a time. An answer
 * proves only that the broker was alive after the probe had left. So a caller that asks while a probe is under way waits for the next one.
 *
 * When the connection breaks, the node connects again and sends a probe, since the other side also closes idle connections. Only a refused
 * connection proves that the broker's process is gone.
 *
 *   watch, ask, a break --> probe sent --answer--------------------------> ALIVE
 *                                      --refused-------------------------> LOST
 *                                      --PEER_PATIENCE_US or many breaks-> SILENT: no caller waits for this broker until it has answered
 *
 * One owner thread: the broker's. */
#ifndef SKIFF_BROKER_HANDLERS_PEER_PROBE_H
#define SKIFF_BROKER_HANDLERS_PEER_PROBE_H

#include "common/env.h"

#define PEER_PATIENCE_US 10000 /* brokers answer within a millisecond or two; a dying process closes its sockets in less than that */

struct peer_probes;
struct peer_network;

enum peer_sign { PEER_ALIVE, PEER_LOST, PEER_SILENT };

/* `asked_us` is when the probe was asked for. */
typedef void peer_sign_fn(void *user, int32_t broker_id, enum peer_sign sign, int64_t asked_us, int64_t now_us);

struct peer_probes *peer_probes_create(const struct peer_network *network, peer_sign_fn *on_sign, void *user);
void peer_probes_destroy(struct peer_probes *probes);
/* Keeps a connection to this broker open from now on. When it breaks and the broker refuses the next one, `on_sign` reports PEER_LOST. */
void peer_probes_watch(struct peer_probes *probes, int32_t broker_id);
/* Sends a probe to the broker. `on_sign` reports the result, never inside this call. */
void peer_probes_ask(struct peer_probes *probes, int32_t broker_id);
/* Whether a probe that was asked for at `since_us` or later has its result, or none is to be expected. */
bool peer_probes_is_settled(const struct peer_probes *probes, int32_t broker_id, int64_t since_us);

#endif
