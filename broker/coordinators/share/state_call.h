/* A request to the coordinator of a state, on this broker or on another one. It is tried again until it has an answer or its time is up:
 * each of them may be repeated. One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_SHARE_STATE_CALL_H
#define SKIFF_BROKER_COORDINATORS_SHARE_STATE_CALL_H

#include "broker/coordinators/runtime/coordinator_call.h"
#include "broker/coordinators/share/soon.h"
#include "broker/coordinators/share/state_coordinator.h"

struct state_caller {
    struct state_coordinator *coordinator;
    void (*create_topic)(void *user, struct slice name);
    void *user;
    struct coordinator_caller calls; /* the owner reroutes and stops them */
    struct soon deliver;
};

/* A part of the caller's state, which must live until done() or state_call_cancel(). */
struct state_call {
    struct state_request request;
    int64_t timeout_ms;
    bool is_relayed; /* another broker has asked this one: it gets one try, here */
    /* For a group coordinator's order: whether it is still the last one of its group (core/order_fence.h). Otherwise it is NULL. */
    bool (*is_current)(struct state_call *call);
    /* Never called inside state_call_start(). With COORDINATOR_NOT_AVAILABLE the request may have had its effect. */
    void (*done)(struct state_call *call, int64_t now_us);
    /* Only for the calls: */
    struct coordinator_call route;
    struct state_visit here;
    struct env_timer timer;
    int64_t deadline_us, pause_us;
};

/* The caller has set the first three fields. */
void state_caller_init(struct state_caller *caller);
void state_caller_deinit(struct state_caller *caller);

/* For partition_of_hash() with __share_group_state. */
int32_t state_key_hash(const struct state_key *key);
void state_call_start(struct state_caller *caller, struct state_call *call);
static inline bool state_call_is_running(const struct state_call *call) { return call->route.caller != NULL; }
/* Does nothing if the call is not under way. */
void state_call_cancel(struct state_call *call);

#endif
