/* What a node tells systemd, or another service manager that sets NOTIFY_SOCKET.
 *
 * READY=1: the node serves, or it has done all that it can do alone and has waited SERVICE_PEERS_WAIT_MS for other nodes. It cannot mean
 * only the first: the first of three nodes has no quorum, and whoever starts them one after the other would never get to the second.
 *
 * STATUS=: whether the node serves, and if not, why.
 *
 * WATCHDOG=1: every running loop has had a turn since the last such message. It does not depend on the quorum, since restarting this node
 * would not bring the others back.
 *
 * A thread of its own sends the messages, so that the log can name a loop that stands still, whichever it is. The
 * functions are for the main thread, and do nothing with a NULL manager. */
#ifndef SKIFF_BROKER_PROCESS_SERVICE_MANAGER_H
#define SKIFF_BROKER_PROCESS_SERVICE_MANAGER_H

#include "common/env.h"

#define SERVICE_PEERS_WAIT_MS 5000
#define SERVICE_REASON_MAX    256

enum service_phase {
    SERVICE_RECOVERING, /* reads its own disks, for as long as that takes */
    SERVICE_RUNNING,
    SERVICE_STOPPING,
};

struct service_manager;
/* Called on the thread of a loop. False: `reason` says why the node does not serve. */
typedef bool service_serves_fn(void *user, char reason[static SERVICE_REASON_MAX]);

/* NULL if no service manager listens. Begins in SERVICE_RECOVERING. */
struct service_manager *service_manager_create(void);
void service_manager_enter(struct service_manager *manager, enum service_phase phase);
/* Call it just before the loop of `env` starts to run. One of the loops has a `serves`, the others NULL. */
void service_manager_watch(struct service_manager *manager, const char *name, struct env *env, service_serves_fn *serves, void *user);
/* After the loops have stopped, and before they are destroyed. */
void service_manager_destroy(struct service_manager *manager);

#endif
