/* The interface between the dispatcher and the handlers. A handler gets a call with its decoded request. It checks the request, finds
 * the owner, acts and answers. Every failure is one Kafka error code. The
 * decoded request points into the call's arena and the request's frame.
 *
 * One owner thread: the broker's. A call lives from dispatch until call_respond(), call_finish() or call_close(). */
#ifndef SKIFF_BROKER_HANDLERS_HANDLER_H
#define SKIFF_BROKER_HANDLERS_HANDLER_H

#include "broker/cluster/controller_channel.h"
#include "broker/handlers/dispatch.h"
#include "broker/replication/replica_manager.h"
#include "common/arena.h"
#include "common/config/config.h"
#include "common/limits.h"
#include "common/mem.h"
#include "common/str.h"
#include "controller/metadata/access.h"
#include "controller/metadata/image.h"
#include "gen/kmsg.h"
#include "proto/codec.h"
#include "proto/errors.h"
#include "proto/net/connection.h"
#include "proto/private_api.h"
#include "proto/request_cost.h"

/* Indexes of dispatch.times: one for each API, then one for the fetches of followers. */
enum {
#define HANDLER(api_key, ...) TIMED_AS_##api_key,
#include "broker/handlers/handlers.def"
#undef HANDLER
    TIMED_AS_FOLLOWER,
};
#define NOT_TIMED SIZE_MAX /* the shard with the connection counts the request */

struct call {
    struct dispatch *dispatch;
    struct request *request;
    const struct handler *handler;
    struct access access;
    int16_t api_key, api_version;
    struct slice body; /* the encoded request without its header; in the frame */
    int64_t received_us;
    size_t timed_as; /* index in dispatch.times */
    struct arena arena; /* its cap is the budget of the response */
    struct request_cost cost;
    void *state; /* for a handler that waits; in the arena */
    /* Metered: the client has a quota of time (call_quota.c). Throttled: it must be silent for a while after the answer. */
    bool is_metered, is_throttled;
    struct slice user, client_id; /* only if the call is metered; in the arena */
    int64_t working_since_ns;     /* 0: the thread does not work on this call now, or it is not metered */
    /* Only with --allow-faults (faults.h): */
    struct fault_rule *fault;   /* that has taken the request; a reference */
    struct fault_watch *watch;  /* NULL if no rule can take the request on this shard; in the arena */
    struct slice fault_refusal; /* sent in place of the answer; in the arena */
    bool needs_full_fetch;
};

/* Answers and ends the call. `response` is the API's response struct. */
void call_respond(struct call *call, const void *response);
/* For Fetch: answers without ending the call, and without copying records. A records field of `response` is only a token. `on_records` gets
 * it and returns the real pieces, of which the answer takes its own references. */
typedef void call_records_fn(void *context, struct slice token, const struct env_piece **pieces, size_t *count);
void call_send_pieces(struct call *call, const void *response, call_records_fn *on_records, void *context);
/* Frees the call; only after call_send_pieces(). */
void call_end(struct call *call);
/* Answers with a body that is encoded already and lies inside `frame`. The caller keeps its reference to the frame. */
void call_respond_encoded(struct call *call, struct buf *frame, struct slice body);
/* Ends the call without an answer. */
void call_finish(struct call *call);
/* Ends the call, closes the connection and logs the reason. */
void call_close(struct call *call, const char *format, ...) PRINTF_LIKE(2, 3);
/* Whether the call's arena, which holds mostly the answer, has outgrown its budget. A handler whose answer is not bounded by the
 * request's size checks this from time to time, and ends the call with call_refuse_too_much(). */
bool call_is_too_much(const struct call *call);
/* Whether the arena could take `count` more items of `size` bytes without outgrowing that limit. */
bool call_has_room(const struct call *call, size_t count, size_t size);
enum request_progress call_refuse_too_much(struct call *call);
/* A copy of `count` items with room for `capacity`, in the call's arena. */
void *call_grow(struct call *call, const void *items, size_t count, size_t capacity, size_t size);
/* For an API that takes fewer entries than BUDGET_REQUEST_ENTRIES. */
enum request_progress call_refuse_entries(struct call *call, size_t entries_max);
/* Marks the call as another broker's: it has no quota of time. */
void call_is_of_broker(struct call *call);
/* Marks the call as a follower's fetch: these have a histogram of their own, and no quota of time. */
void call_is_of_follower(struct call *call);
/* Whether the client has the right of handlers.def on the resource of this name. Check it before anything else is said about that. */
bool call_may(const struct call *call, struct slice name);
/* The same for leaving something out of a list: a denial is not logged. */
bool call_may_see(const struct call *call, struct slice name);
/* Answers the whole request with the error of a missing right on such a resource, and ends the call. */
enum request_progress call_deny(struct call *call, const void *message, enum acl_resource resource);
/* Puts `error` wherever the API's response has room for one. False: the answer would be too large. */
NODISCARD bool call_fill_refusal(struct call *call, const void *message, enum kafka_error error, struct slice text, void *response);
/* The same with the error's own text and Kafka's values in the other fields. NULL: the answer would be too large. */
const void *call_make_refusal(struct call *call, const void *message, enum kafka_error error);
/* These two are for dispatch.c. The second checks a right of the scope WHOLE. */
void call_find_access(struct call *call);
bool call_may_begin(const struct call *call, const void *message);
/* The client's quota in bytes a second; INT64_MAX: it has none. */
int64_t call_quota(const struct call *call, enum quota_kind kind, struct slice client_id);
/* Charges `bytes` to the client's quota. Returns for how many milliseconds the client must be silent, which the answer has to say. The
 * connection is muted for that time. */
int32_t call_charge(struct call *call, enum quota_kind kind, struct slice client_id, int64_t bytes);
/* Goes on measuring the time of a call that waited. A handler calls this before more work than call_respond(), which does it itself. */
void call_resume(struct call *call);
/* Charges the call's time to the client's quota. Returns for how many milliseconds the client must be silent, and mutes the connection for
 * that time. call_respond() does this itself. */
int32_t call_throttle(struct call *call);
/* The next five are for dispatch.c and call.c. This one begins to measure the call's time if the client has a quota of time. */
void call_meter(struct call *call);
/* Charges the time so far, and stops measuring while the call waits. */
void call_pause(struct call *call);
/* Charges the time since the last charge. Returns for how many microseconds the client must be silent. */
int64_t call_count_time(struct call *call);
/* Returns `response`, or a copy whose throttle_time_ms is at least `throttle_ms`. */
const void *call_with_throttle(struct call *call, const void *response, int32_t throttle_ms);
/* For an encoded answer of the controller: mutes the client for as long as the answer says. Returns true if `throttle_ms` is longer, and
 * must replace the first four bytes of the answer. */
bool call_heed_throttle(struct call *call, struct slice body, int32_t throttle_ms);
/* Gives the request's frame back to the request memory. The call must not use slices of it any more. */
void call_release_frame(struct call *call);
/* Whether to release the frame before a long wait, though the answer then needs copies of `repeated` bytes of it. Returns true if that is a
 * small part of the frame: request memory is limited. */
bool call_should_release_frame(const struct call *call, size_t repeated);

/* The ids of the brokers whose addresses an answer has to give (KIP-951). */
struct endpoints {
    int32_t ids[REPLICAS_MAX];
    size_t count;
};
void endpoints_add(struct endpoints *endpoints, int32_t id);
/* The broker's address on the listener that this call came in on. NULL if the broker does not have that listener. */
const struct image_listener *call_endpoint(const struct call *call, const struct image_broker *broker);

static inline const struct image *call_image(const struct call *call) { return dispatch_image(call->dispatch); }
/* Whether any client has a quota. Otherwise nothing needs to be charged. */
static inline bool call_has_quotas(const struct call *call) { return map_count(&call_image(call)->quotas) > 0; }
/* The part of a client's text that an error message may repeat. A longer text could make the message too long to be sent. */
static inline struct slice shown(struct slice text) { return slice_make(text.p, text.n < CLIENT_ID_MAX ? text.n : CLIENT_ID_MAX); }
/* The text of an error code; null for NONE. */
static inline struct slice error_text(enum kafka_error error) { return error ? slice_str(kafka_error_message(error)) : SLICE_NULL; }

/* Several lines of handlers.def may name the same function. C allows the repeated declarations. */
#define HANDLER(api_key, version_min, version_max, function, operation, resource, scope)                                                   \
    enum request_progress function(struct call *call, const void *message);
#include "broker/handlers/handlers.def"
#undef HANDLER

#endif
