/* HTTP for people and their monitoring: /metrics (Prometheus text), /health, /ready. All other paths are those of site.h,
 * which may have a port of its own.
 *
 *   GET --> libmicrohttpd's thread --question--> broker's loop, controller's loop --> one page of text
 *
 * /health is 200 while the loops answer, which a stuck process does not. /ready is 200 if clients can be served, otherwise
 * 503 with the reason, as JSON that also names the controllers that do not answer. /ready?in-sync also waits until the node has
 * caught up once.
 *
 * Requests are served one after the other, and all requests within ADMIN_FRESH_MS get the same answer. So even a client that asks all the
 * time does not keep the loops from their work. A loop that does not answer costs ADMIN_PATIENCE_MS.
 *
 * These three have no authentication but that of TLS certificates (https_relay.h). Without them the listener belongs on the loopback
 * interface or in a network of operators.
 *
 * Owned by the thread that starts the node; close it before the loops are destroyed. */
#ifndef SKIFF_BROKER_HTTP_ADMIN_H
#define SKIFF_BROKER_HTTP_ADMIN_H

#include "broker/http/site_node.h"
#include "controller/security/audit.h"

#define ADMIN_LOOPS_MAX   (SHARDS_MAX + 1)
#define ADMIN_FRESH_MS    100

struct admin;
struct admin_loop {
    struct env *env;
    report_fn *fill;
    report_fn *add_lags; /* only for a shard of the broker: see broker_shard_measure_lags() */
    void *user;
};
struct admin_options {
    const char *version;
    struct audit_sink audit;
    struct site_node node; /* without its gate */
    int32_t node_id;
    uint32_t series_max;
    bool allows_faults;
    /* Nobody has asked for the listener. So a busy port gives way to a free one, and libmicrohttpd is loaded only for a visitor. */
    bool is_implicit;
    struct admin_loop loops[ADMIN_LOOPS_MAX];
    size_t loop_count;
};

/* Listens and answers at once. On an error `reason` says what, where and what to do. */
enum err admin_open(const struct admin_options *options, struct admin **out, char reason[static CONFIG_LINE_MAX]);
/* The ports of admin.http.listener and admin.http.console.listener, which the system may have chosen. 0: there is none. */
uint16_t admin_port(const struct admin *admin);
uint16_t admin_console_port(const struct admin *admin);
/* The loop runs, and is asked from now on. Before that the node counts as starting. */
void admin_loop_runs(struct admin *admin, size_t loop);
/* One more loop, which runs already. */
void admin_add_loop(struct admin *admin, struct admin_loop loop);
/* NULL is a no-op. */
void admin_close(struct admin *admin);

#endif
