/* Shared by site.c, site_queue.c and site_responses.c, which run on libmicrohttpd's thread, and visit_thread.c. */
#ifndef SKIFF_BROKER_HTTP_SITE_INTERNAL_H
#define SKIFF_BROKER_HTTP_SITE_INTERNAL_H

#include "broker/http/catalog_token.h"
#include "broker/http/site.h"
#include "broker/http/site_access.h"
#include "broker/http/site_limits.h"
#include "broker/http/site_login.h"
#include "broker/http/visitor_address.h"
#include "broker/http/web_sessions.h"
#include "broker/http/workers.h"

#include <pthread.h>

#define BUSY         "this node is busy with other requests, or is stopping: try again in a moment"
#define NO_RESOURCES "this node cannot start a worker: it needs /proc, and room for a process and a few open files"

struct site {
    struct site_options options;
    struct page_order order; /* what all orders have in common */
    struct site_access access;
    struct oidc *oidc;            /* NULL: nobody logs in that way */
    struct web_sessions sessions; /* libmicrohttpd's thread */
    char *names;
    const char *faults_refusal; /* NULL: /faults is served */
    struct audit audit;         /* libmicrohttpd's thread */
    struct workers workers;
    struct site_limits limits; /* libmicrohttpd's thread */
    pthread_mutex_t mutex;
    pthread_cond_t resumed;
    struct list queue; /* this and the next two: under the mutex */
    size_t suspended;
    bool is_stopping;
};

/* Belongs to its own thread while the connection is suspended, otherwise to libmicrohttpd's. */
struct visit {
    struct site *site;
    struct MHD_Connection *connection;
    enum page_need need; /* of its route */
    struct page_order order;
    int order_file, answer_file;
    size_t body_bytes;
    struct place place;
    struct list_node queue_node;
    bool has_queued;
    int64_t began_ms, wait_us, cpu_us;
    struct console_user user;      /* of the session, or who tries to log in; otherwise its name is empty */
    struct login_attempt *attempt; /* NULL: it is no login */
    struct login_verdict verdict;
    bool has_lacked_memory;
    bool is_charged; /* as a failed login */
    pthread_t thread;
    bool has_thread;
    unsigned status;   /* 0: not decided yet */
    const char *error; /* NULL: the answer is in its file */
    /* For the end of the visit, at which the client may be gone. */
    char session_id[SESSION_SECRET_CHARS + 1];
    struct visitor_address address;
    char *resource, *source; /* the parameters "name" and "source", for the audit log */
    enum page_source source_outcome;
    bool is_recorded;
};

/* `error` NULL: the login is good. */
static inline void settle_visit(struct visit *visit, unsigned status, const char *error)
{
    visit->status = status;
    visit->error = error;
}

/* Suspends the connection until the visit has its status. False: the node stops, or has no thread left. */
bool start_visit_thread(struct visit *visit);

/* ---- site_queue.c ---- */

/* True: there is no place for the visit yet, and its connection is suspended. A visit waits only once. */
bool site_queue_hold(struct visit *visit);
/* After a place was left. */
void site_queue_advance(struct site *site);
/* Any thread, with the mutex. */
void site_queue_stop(struct site *site);

/* ---- site_responses.c ---- */

/* Frees the text. */
struct MHD_Response *site_json_response(struct writer *text);
enum MHD_Result site_send(struct MHD_Connection *connection, unsigned status, const char *type, struct MHD_Response *response);
struct MHD_Response *site_error(const char *error);
bool site_is_catalog_path(const char *path);
/* Clients of the catalog expect Iceberg's errors, and OAuth's when they ask for a token. */
enum MHD_Result site_refuse_at(struct MHD_Connection *connection, const char *path, unsigned status, const char *error);
enum MHD_Result site_send_catalog_token(const struct visit *visit);
/* `session` may be NULL. Only a response that sets the cookie has the token. */
enum MHD_Result site_send_session(struct site *site, struct MHD_Connection *connection, const struct web_session *session,
                                  bool sets_cookie);

#endif
