/* The REST API of the schema registry (docs/use/schema-registry.md) as a function: a request and a catalog go in, an answer comes out, and
 * with it the records that make the answer true. The catalog does not change here. The caller appends the records, and answers when they
 * are stored. One owner thread: the catalog's. */
#ifndef SKIFF_BROKER_REGISTRY_CORE_REGISTRY_H
#define SKIFF_BROKER_REGISTRY_CORE_REGISTRY_H

#include "broker/registry/core/catalog.h"
#include "controller/metadata/access.h"

#define REGISTRY_MEDIA_TYPE       "application/vnd.schemaregistry.v1+json"
#define REGISTRY_ANSWER_BYTES_MAX (32u << 20)
#define REGISTRY_NO_CONTENT       204 /* the only status without a body */

/* Confluent's numbers. The first three digits are the status of HTTP. */
enum registry_error {
    REGISTRY_BAD_REQUEST = 400,
    REGISTRY_NOT_LOGGED_IN = 401,
    REGISTRY_FOREIGN_SITE = 403,
    REGISTRY_DENIED = 40301,
    REGISTRY_NO_ROUTE = 404,
    REGISTRY_NO_SUBJECT = 40401,
    REGISTRY_NO_VERSION = 40402,
    REGISTRY_NO_SCHEMA = 40403,
    REGISTRY_SUBJECT_IS_DELETED = 40404,
    REGISTRY_SUBJECT_IS_NOT_DELETED = 40405,
    REGISTRY_VERSION_IS_DELETED = 40406,
    REGISTRY_VERSION_IS_NOT_DELETED = 40407,
    REGISTRY_NO_CONFIG = 40408,
    REGISTRY_NO_MODE = 40409,
    REGISTRY_WRONG_METHOD = 405,
    REGISTRY_INCOMPATIBLE = 409,
    REGISTRY_REQUEST_TOO_LARGE = 413,
    REGISTRY_WRONG_MEDIA_TYPE = 415,
    REGISTRY_UNPROCESSABLE = 422,
    REGISTRY_INVALID_SCHEMA = 42201,
    REGISTRY_INVALID_VERSION = 42202,
    REGISTRY_INVALID_LEVEL = 42203,
    REGISTRY_INVALID_MODE = 42204,
    REGISTRY_NOT_PERMITTED = 42205,
    REGISTRY_IS_REFERENCED = 42206,
    REGISTRY_INVALID_SUBJECT = 42208,
    REGISTRY_SCHEMA_TOO_LARGE = 42209,
    REGISTRY_INVALID_RULES = 42210,
    REGISTRY_CONTEXT_NOT_EMPTY = 42211,
    REGISTRY_STORE_FAILED = 50001,
    REGISTRY_TIMED_OUT = 50002,
    REGISTRY_BUSY = 503,
};

struct registry_request {
    const char *method;
    const char *target;       /* path and query, as they were sent */
    const char *content_type; /* NULL: none */
    struct slice body;
    bool takes_new_members;      /* the client ignores members that it does not know: it has sent Confluent-Accept-Unknown-Properties */
    const struct access *access; /* NULL: it may do everything */
    const char *cluster_id;
    size_t catalog_bytes_max;
    int64_t wall_ms;
    /* Asked before each stored schema but the first, so a slow machine still checks against the latest version. True ends the request.
     * Optional. */
    bool (*is_late)(void *user);
    void *user;
};

struct registry_answer {
    unsigned status;
    struct writer body;
    /* NULL: nothing changes. Otherwise the answer holds only if this batch is appended at the catalog's next_offset. */
    struct buf *batch;
    struct writer warning; /* for the log, once the batch is stored; usually empty */
    bool has_more;   /* the batch is only a part of the change: when it is stored, serve the request again, but keep this answer */
    bool lacks_room; /* it is a refusal because of catalog_bytes_max */
    bool is_lasting; /* it says which schema an id has. That never changes, so the answer is right even if the catalog is behind. */
};

void registry_serve(struct catalog *catalog, const struct registry_request *request, struct registry_answer *answer);
/* Makes an error of `answer`, which is zeroed or has been used. Needs no jansson value of another thread: any thread. */
void registry_refuse(struct registry_answer *answer, enum registry_error error, const char *format, ...) PRINTF_LIKE(3, 4);
void registry_answer_deinit(struct registry_answer *answer);

#endif
