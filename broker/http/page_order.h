/* The contract between a node's HTTP port (broker/http) and the worker that answers one request about the cluster.
 *
 * A worker is a short-lived process of the node's own binary, and an ordinary client of the cluster. So whatever a request costs, the node
 * keeps none of that memory, cannot fail with it, and can end it at any moment.
 *
 *   stdin            a file with the order: a struct page_order, its parameters, and the body of the request up to the end
 *   stdout           a file for the answer, which is JSON
 *   PAGE_STATUS_FD   a pipe for the HTTP status, an unsigned, once the answer is whole
 *
 * A parameter is a name and a value, each an int32 size followed by the bytes. */
#ifndef SKIFF_BROKER_HTTP_PAGE_ORDER_H
#define SKIFF_BROKER_HTTP_PAGE_ORDER_H

#include "common/limits.h"

#include <stdint.h>

#define PAGE_WORKER_COMMAND "http-worker" /* skiff internal ... */
#define PAGE_STATUS_FD      3
#define PAGE_SECONDS_MAX    20 /* then a worker is ended */
#define PAGE_PARAMETERS_MAX 64
#define PAGE_MAY_BE_WRITTEN "the record may or may not have been written, so read the topic before you send it again"

enum http_status {
    HTTP_OK = 200,
    HTTP_BAD_REQUEST = 400,
    HTTP_FORBIDDEN = 403,
    HTTP_NOT_FOUND = 404,
    HTTP_NOT_ALLOWED = 405,
    HTTP_TOO_LARGE = 413,
    HTTP_UNAVAILABLE = 503,
    HTTP_TIMED_OUT = 504,
};

/* admin.http.records */
enum page_access { PAGE_ACCESS_OFF, PAGE_ACCESS_READ, PAGE_ACCESS_WRITE };
static inline const char *page_access_name(enum page_access access)
{
    return access == PAGE_ACCESS_WRITE ? "write" : access == PAGE_ACCESS_READ ? "read" : "off";
}

/* What a node knows of the cluster without asking anybody. */
struct page_outlook {
    int32_t controller;            /* the active one; negative: none */
    char silent_controllers[1024]; /* sentences about those that do not answer */
    char brokers[1024];            /* "HOST:PORT,..." of some that count as alive */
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
};

/* The main function of a worker. */
int page_worker_main(void);

#endif
