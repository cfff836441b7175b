/* Requests to a web service that may want Amazon's signature, such as a catalog of tables. Each one blocks. One owner thread. */
#ifndef SKIFF_COMMON_STORE_SERVICE_HTTP_H
#define SKIFF_COMMON_STORE_SERVICE_HTTP_H

#include "common/arena.h"
#include "common/store.h"

struct service_http_options {
    const char *signing_name;                        /* of the service, such as "glue"; NULL or empty: requests are not signed */
    const char *region, *access_key_id, *secret_key; /* as in struct store_options */
};

struct service_request {
    const char *url;                        /* its query is encoded, and sorted by name */
    const char *body;                       /* of a POST; NULL: it is a GET */
    const char *content_type;               /* of the body */
    const char *bearer_token;               /* may be NULL */
    const char *header_name, *header_value; /* one more header, with its name in lower case; may be NULL */
    size_t response_bytes_max;
};

struct service_response {
    long status;
    struct slice body;         /* in the arena */
    const char *session_token; /* that was sent, or NULL. Amazon repeats it when it refuses a signature, so do not show such a body */
};

struct service_http;

/* NULL: see `reason`. */
struct service_http *service_http_create(const struct service_http_options *options, char reason[static STORE_REASON_MAX]);
/* Takes NULL. */
void service_http_destroy(struct service_http *http);
/* ERR_OK: there is a response, of any status. Redirects are not followed. */
enum err service_http_send(struct service_http *http, const struct service_request *request, struct arena *arena,
                           struct service_response *response, char reason[static STORE_REASON_MAX]);
/* Whether it has the form http(s)://HOST[:PORT][/PATH]. */
bool service_http_is_url(const char *url);
/* For a part of a path, a query or a form. */
const char *service_http_encode(struct arena *arena, const char *text);

#endif
