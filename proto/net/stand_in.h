/* A *stand-in* is a copy of a request that has no connection, so that another loop can serve it. Handlers treat it like any request. What
 * they do with it goes to these callbacks. One owner thread: the one that serves it. */
#ifndef SKIFF_PROTO_NET_STAND_IN_H
#define SKIFF_PROTO_NET_STAND_IN_H

#include "proto/net/connection.h"

struct stand_in {
    struct request_origin origin;
    bool is_local; /* this node has made the request for itself: it has all rights */
    bool is_copy;  /* of a request that has been routed to its shards already */
    void (*on_unblocked)(struct stand_in *stand_in);
    void (*on_frame_released)(struct stand_in *stand_in);
    /* The request is gone, and these are set. */
    void (*on_finished)(struct stand_in *stand_in);
    bool is_of_broker;  /* the handler has found that another broker sent it */
    struct buf *answer; /* what follows the correlation id; NULL: there is none */
    char *refusal;      /* why the connection must be closed; NULL: it need not */

    struct request *request; /* NULL when it is finished */
};

/* On the thread of `original`, which must still have its frame. The caller sets the callbacks. */
void stand_in_init(struct stand_in *stand_in, const struct request *original);
/* For a request of this node to itself. Takes over `frame`, which has no length in front. */
void stand_in_init_local(struct stand_in *stand_in, struct buf *frame, int64_t now_us);
/* The `answer` to one of Kafka's APIs, without the rest of its header. */
struct slice stand_in_response_body(const struct buf *answer, int16_t api_key, int16_t api_version);
/* The connection of the original broke. */
void stand_in_abandon(struct stand_in *stand_in);
/* Any thread, when no handler runs on the request any more. */
void stand_in_deinit(struct stand_in *stand_in);

#endif
