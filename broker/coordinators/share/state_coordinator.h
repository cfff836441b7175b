/* The share coordinators of this broker: one struct state_table for each partition of __share_group_state that it leads, bound to the shell
 * (broker/coordinators/runtime/coordinator_shell.h). One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_SHARE_STATE_COORDINATOR_H
#define SKIFF_BROKER_COORDINATORS_SHARE_STATE_COORDINATOR_H

#include "broker/coordinators/runtime/coordinator_shell.h"
#include "broker/coordinators/share/core/state_table.h"

#define SHARE_STATE_TOPIC "__share_group_state"

struct state_coordinator {
    struct coordinator_shell shell;
    struct pool pool;
    struct order_fence fence;
    int64_t rewrite_bytes_min; /* a log is written again when it has grown by this, and by four times its states */
};

/* A part of the caller's state, which must live until done() or state_coordinator_cancel(). */
struct state_visit {
    struct state_request *request;
    /* The request has its answer. It may come from inside any function here, and must call none of them. */
    void (*done)(struct state_visit *visit);
    struct state_job *job; /* NULL: not under way */
};

/* The caller has set the shell's fields, but for the binding. shell_stop() and state_coordinator_deinit() end it. */
void state_coordinator_init(struct state_coordinator *coordinator);
void state_coordinator_deinit(struct state_coordinator *coordinator);
void state_coordinator_apply(struct state_coordinator *coordinator, const struct image_delta *delta, int64_t now_us);
/* `partition` is the one that has the key. It has no time limit of its own. */
void state_coordinator_send(struct state_coordinator *coordinator, int32_t partition, struct state_visit *visit);
/* The request may still have its effect. Does nothing if it is not under way. */
void state_coordinator_cancel(struct state_visit *visit);

#endif
