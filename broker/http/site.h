/* The console and its JSON routes (docs/reference/http-api.md): everything on the HTTP port but /metrics, /health and /ready.
 *
 * libmicrohttpd's thread checks a request and serves files, but never waits. A request for JSON becomes a visit: its connection is put
 * aside while a thread of its own waits for a worker. Bodies and answers lie in memory files, so the node's heap does not grow. */
#ifndef SKIFF_BROKER_HTTP_SITE_H
#define SKIFF_BROKER_HTTP_SITE_H

#include "broker/http/server.h"
#include "broker/http/site_node.h"
#include "controller/security/audit.h"

struct site;
struct site_options {
    struct site_node node;
    struct audit_sink audit;
    bool allows_faults;
    /* Fills in what the loops know now. Called on the thread of a visit, and may wait. */
    void (*describe)(void *user, struct page_order *order);
    void *user;
};

struct site *site_create(const struct site_options *options);
/* How often a client has reached this limit. Any thread. */
uint64_t site_limit_count(const struct site *site, enum budget budget);
/* Responds with {"error": ...}. */
enum MHD_Result site_refuse(struct MHD_Connection *connection, unsigned status, const char *error);
/* libmicrohttpd's callbacks: for the head of a request, for each later call with *request set, and for the end. */
enum MHD_Result site_begin(struct site *site, struct MHD_Connection *connection, const char *method, const char *path, void **request);
enum MHD_Result site_continue(void *request, struct slice upload);
void site_on_completed(void *user, struct MHD_Connection *connection, void **request, enum MHD_RequestTerminationCode code);
/* Ends all workers and gives their connections back, which libmicrohttpd needs before it stops. */
void site_stop(struct site *site);
/* After libmicrohttpd has stopped. */
void site_destroy(struct site *site);

#endif
