/* Bounds what one request of a client costs, for brokers and controllers and for every API.
 *
 *  1. Decoding stops at a number of list entries and of bytes. That bounds the work that is the same for each entry.
 *
 *  2. Where Kafka takes a list as a set, repeats are dropped while it is decoded.
 *
 *  3. An entry may stand for something large, which the response then contains. So a handler ends when the response passes its budget. If
 *     the request names something twice, that budget is small.
 *
 *  4. Handlers copy a request's fields. A large request is refused if the process has no memory left for those copies.
 *
 * No state: any thread. */
#ifndef SKIFF_PROTO_REQUEST_COST_H
#define SKIFF_PROTO_REQUEST_COST_H

#include "common/arena.h"
#include "common/budget.h"
#include "common/err.h"
#include "common/writer.h"

struct request_cost {
    int16_t api_key, api_version;
    int64_t memory_limit_bytes; /* 0: none */
    int64_t partition_count;    /* of the cluster */
    uint64_t seed;
    int64_t (*spare_bytes)(int64_t wanted); /* see struct server_limits */
    bool is_forwarded;                      /* by a broker to this controller */
    /* Out: the limit that the request has passed, or that its response has. */
    enum budget budget;
    size_t size;
    bool is_short_of_memory; /* so that the limit is lower than usual */
};

/* *message is the API's request struct, in the arena. ERR_LIMIT: see request_refuse_cost(). */
enum err request_decode(struct request_cost *cost, struct slice body, struct arena *arena, void **message);
/* The bytes that the response may take. Walks all lists of the request, unless `message` is NULL. */
size_t request_response_budget(struct request_cost *cost, const void *message);
/* Logs and counts the limit, and appends the body of a response with INVALID_REQUEST. If the API has its errors in lists, the response has
 * the first thousand entries. False: the connection must be closed instead, as for a `body` that is null. */
NODISCARD bool request_refuse_cost(const struct request_cost *cost, struct slice body, struct budget_watch *watch, const char *principal,
                                   const char *address, struct writer *response);

#endif
