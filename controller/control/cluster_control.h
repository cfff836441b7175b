/* Brokers as members of the cluster: registration, fencing, unfencing, controlled shutdown.
 *
 *                  register                       heartbeat, caught up
 *   (unknown) ---------------->  FENCED  ------------------------------>  ACTIVE
 *                                  ^  ^        fence: evidence, session       |
 *                      new         |  +----------------- timeout -------------+
 *                  registration    |                                          | heartbeat: want_shutdown
 *                                  +---------- SHUTTING DOWN <----------------+
 *                                     others have applied it: fence
 *
 * A broker that is not ACTIVE is in no ISR and leads nothing (P-ISR). So the records that change its state are committed with the records
 * that take it out of the ISRs, or after them. A registration gets a greater epoch than any before (B-EPOCH). */
#ifndef SKIFF_CONTROLLER_CONTROL_CLUSTER_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_CLUSTER_CONTROL_H

#include "controller/control/control.h"
#include "gen/controller_rpc.pb-c.h"
#include "gen/kmsg.h"

/* What the sessions (heartbeat.h) know about the process that registered before with the same broker id. */
enum previous_session { PREVIOUS_IS_GONE, PREVIOUS_MAY_LIVE };

void cluster_register_broker(struct control *control, const Skiff__RegisterBrokerRequest *request, enum previous_session previous,
                             Skiff__RegisterBrokerResponse *response);

/* Whether the new process has every log directory of the previous one. A process locks its directories before it registers. So if the
 * previous connection has ended, too, this is evidence that the previous process is gone. */
bool cluster_has_directories(const struct image_broker *before, const Skiff__RegisterBrokerRequest *request);
/* R-ROLLBACK. A broker epoch in the directories that the image has not given to this broker; 0: there is none. Those that `skiff recover`
 * has jumped over do not count. */
int64_t cluster_forgotten_epoch(const struct image *image, const Skiff__RegisterBrokerRequest *request);
/* Whether the new process advertises the endpoint of the previous one, and so listens there itself. */
bool cluster_has_endpoint(const struct image_broker *before, const Skiff__RegisterBrokerRequest *request);

/* What a heartbeat asks for, seen from the image. */
enum heartbeat_wish {
    HEARTBEAT_NOTHING,
    HEARTBEAT_STALE, /* unknown registration: STALE_BROKER_EPOCH */
    HEARTBEAT_UNFENCE,
    HEARTBEAT_FENCE,
    HEARTBEAT_SHUT_DOWN,     /* start to move its leaderships */
    HEARTBEAT_LEAVE,         /* they have moved, and the other brokers know it */
    HEARTBEAT_LOSE_REPLICAS, /* directories went offline */
};
/* `others_applied`: the lowest index that the other active brokers have applied; `shutdown_index`: that of the records of SHUT_DOWN. */
enum heartbeat_wish cluster_heartbeat_wish(const struct image *image, const Skiff__BrokerHeartbeatRequest *request, int64_t others_applied,
                                           int64_t shutdown_index);
/* Writes the records of the wish (NOTHING and STALE have none), and the answer for the time when they are committed. */
void cluster_heartbeat(struct control *control, const Skiff__BrokerHeartbeatRequest *request, enum heartbeat_wish wish,
                       Skiff__BrokerHeartbeatResponse *response);
/* For a broker that is gone, or was silent for too long. No-op if it is fenced. */
void cluster_fence_broker(struct control *control, int32_t broker_id);
/* No-op unless it is fenced. */
void cluster_unfence_broker(struct control *control, int32_t broker_id);
/* UnregisterBroker: removes the broker from every ISR and ELR, and from the cluster. If it still runs it registers again. */
void cluster_unregister_broker(struct control *control, int32_t broker_id, struct unregister_broker_response *response);

/* The first records of a new cluster: its id, the feature levels, and the defaults that must be alike on all controllers.
 * No-op if the image has them. */
struct cluster_defaults {
    int32_t min_insync_replicas; /* min.insync.replicas; 0: it is not set */
    bool is_flushing;            /* log.flush.policy */
    bool is_unclean_allowed;     /* unclean.leader.election.enable */
    const char *cluster_name;    /* the id as it was given when the node was formatted; may be NULL */
};
void cluster_bootstrap(struct control *control, const char *cluster_id, const struct cluster_defaults *defaults);

#endif
