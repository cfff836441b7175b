/* A call to the coordinator of a key, on this shard or elsewhere. It follows the leader of the key's partition, because a leader that was
 * cut off would never answer. The user encodes the request, and decides whether to retry. One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_RUNTIME_COORDINATOR_CALL_H
#define SKIFF_BROKER_COORDINATORS_RUNTIME_COORDINATOR_CALL_H

#include "broker/coordinators/runtime/coordinator_shell.h"

/* A part of the user's state, which must live until done() or coordinator_call_cancel(). */
struct coordinator_call {
    struct peer_call remote;           /* for peer_send() */
    bool is_pinned;                    /* never rerouted: the local coordinator answers it, also when it resigns */
    struct coordinator_caller *caller; /* NULL: not under way */
    struct list_node node;
    int32_t key_hash;
    int32_t partition, broker_id; /* of the last route; -1 and NO_LEADER if the topic does not exist */
};

/* The calls to one kind of coordinator. The user sets the first three fields. */
struct coordinator_caller {
    struct coordinator_shell *shell;
    /* The leader has changed, or the shell has stopped. Must route the call again, or finish it. */
    void (*on_moved)(struct coordinator_call *call);
    void (*done)(struct coordinator_call *call, int64_t now_us);
    struct peers *peers;
    struct list running, finished;
};

/* `purpose` is a word for the client id. */
void coordinator_caller_init(struct coordinator_caller *caller, const char *purpose);
/* To be called when the image has changed. */
void coordinator_caller_reroute(struct coordinator_caller *caller);
/* Calls done() for the calls that have finished so far. Returns true if more have finished meanwhile. */
bool coordinator_caller_deliver(struct coordinator_caller *caller, int64_t now_us);
/* To be called after shell_stop(). Ends all calls, also those that a done() begins. */
void coordinator_caller_stop(struct coordinator_caller *caller, int64_t now_us);
void coordinator_caller_deinit(struct coordinator_caller *caller);

void coordinator_call_start(struct coordinator_caller *caller, struct coordinator_call *call);
/* Sets partition and broker_id from the key's java_string_hash(). Returns true if this shard is the coordinator. */
bool coordinator_call_route(struct coordinator_call *call, int32_t key_hash);
/* Queues the call for coordinator_caller_deliver(), which the user schedules: done() must not run inside a coordinator's step. */
void coordinator_call_finish(struct coordinator_call *call);
/* Ends a call that is under way, without done(). */
void coordinator_call_cancel(struct coordinator_call *call);

#endif
