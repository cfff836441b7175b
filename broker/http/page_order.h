/* The contract between a node's HTTP port (broker/http) and the worker that answers one request about the cluster.
 *
 * A worker is a short-lived process of the node's own binary, and an ordinary client of the cluster. So whatever a request costs, the node
 * keeps none of that memory, cannot fail with it, and can end it at any moment.
 *
 *   stdin            a file with the order: a struct page_order, TLS settings, parameters, and the body of the request up to the end
 *   stdout           a file for the answer, which is JSON
 *   PAGE_NODE_FD     a socket for a struct page_result, once the answer is whole
 *
 * A text is an int32 size followed by the bytes. The TLS settings are TLS_TEXT_COUNT texts, and a parameter is two: name and value. */
#ifndef SKIFF_BROKER_HTTP_PAGE_ORDER_H
#define SKIFF_BROKER_HTTP_PAGE_ORDER_H

#include "common/limits.h"

#include <stdbool.h>
#include <stdint.h>

#define PAGE_WORKER_COMMAND "http-worker" /* skiff internal ... */
#define PAGE_NODE_FD        3
#define PAGE_SECONDS_MAX    20 /* then a worker is ended */
#define PAGE_PARAMETERS_MAX 64
#define PAGE_USER_MAX       255
#define PAGE_PASSWORD_MAX   511
#define PAGE_MAY_BE_WRITTEN "the record may or may not have been written, so read the topic before you send it again"

enum http_status {
    HTTP_OK = 200,
    HTTP_BAD_REQUEST = 400,
    HTTP_UNAUTHORIZED = 401,
    HTTP_FORBIDDEN = 403,
    HTTP_NOT_FOUND = 404,
    HTTP_NOT_ALLOWED = 405,
    HTTP_CONFLICT = 409,
    HTTP_TOO_LARGE = 413,
    HTTP_TOO_MANY = 429,
    HTTP_UNAVAILABLE = 503,
    HTTP_TIMED_OUT = 504,
};

/* admin.http.records */
enum page_access { PAGE_ACCESS_OFF, PAGE_ACCESS_READ, PAGE_ACCESS_WRITE };
static inline const char *page_access_name(enum page_access access)
{
    return access == PAGE_ACCESS_WRITE ? "write" : access == PAGE_ACCESS_READ ? "read" : "off";
}

/* What a route asks of a visitor (site_access.h). */
enum page_need { PAGE_NEEDS_NOTHING, PAGE_NEEDS_DETAILS, PAGE_NEEDS_READ, PAGE_NEEDS_WRITE, PAGE_NEEDS_CHANGE, PAGE_NEEDS_PASSWORD };

struct page_login {
    char user[PAGE_USER_MAX + 1]; /* empty: none */
    char password[PAGE_PASSWORD_MAX + 1];
    uint32_t mechanisms; /* a bit for each enum sasl_mechanism: those to try, or after a login the one that has worked */
};

/* What a node knows of the cluster without asking anybody. */
struct page_outlook {
    int32_t controller;            /* the active one; negative: none */
    bool is_rolled_back;           /* this node has halted, because the metadata has gone back in time */
    char silent_controllers[1024]; /* sentences about those that do not answer */
    char brokers[1024];            /* "HOST:PORT,..." of some that count as alive */
    char login_brokers[1024];      /* those brokers' listeners for logins */
};

struct page_order {
    uint32_t route; /* the place in routes.def */
    uint32_t parameter_count;
    enum page_access access;
    int32_t node_id;
    char host[HOST_MAX + 1];            /* where the broker of this node listens */
    uint16_t port;                      /* 0: the node has no broker */
    char not_ready[256];                /* why the node does not serve; empty: it does */
    char client_config[PATH_BYTES_MAX]; /* admin.http.command.config */
    struct page_outlook outlook;
    /* With mechanisms in `login`, the address above is that of the listener for logins, which these two describe. */
    struct page_login login;
    bool has_tls, checks_host;
};

struct page_result {
    unsigned status;
    struct page_login login; /* of POST /session; also of one that has failed, for the audit log */
};

/* The main function of a worker. `run_verb` runs the command whose "NOUN VERB" is argv[0]. */
int page_worker_main(int (*run_verb)(int argc, char **argv));

#endif
