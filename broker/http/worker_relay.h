/* Serves one worker's socket (page_order.h): connects to nodes and registries for it, and passes the bytes on. It has an event loop of its
 * own, which runs on the visit's thread. */
#ifndef SKIFF_BROKER_HTTP_WORKER_RELAY_H
#define SKIFF_BROKER_HTTP_WORKER_RELAY_H

#include "broker/http/login_check.h"

struct worker_relay;

/* `user` is NULL without a login, and `address` is the visitor's. All three outlive the relay. NULL: there are too many open files. */
struct worker_relay *worker_relay_create(const struct site_node *node, const struct console_user *user, const char *address);
/* Fills in what the order says of admin.http.command.config. */
void worker_relay_describe(struct worker_relay *relay, struct page_order *order);
/* Takes the socket. Returns the worker's status, or 0 if it has ended without one or PAGE_SECONDS_MAX are over. In that
 * case the source counts as read. */
unsigned worker_relay_run(struct worker_relay *relay, int socket, enum page_source *source);
/* Closes all connections. NULL is a no-op. */
void worker_relay_destroy(struct worker_relay *relay);

#endif
