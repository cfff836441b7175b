/* Client side of a Kafka-framed connection: one connection to one peer, with any number of requests under way.
 *
 * A channel never connects again by itself. The caller learns that the connection broke and why, and may open another one when it likes.
 * ERR_REFUSED is evidence that the peer's process is gone. Calls may be sent right after channel_open(): they leave when the connection is
 * established. Lives on one env thread. */
#ifndef SKIFF_PROTO_NET_CHANNEL_H
#define SKIFF_PROTO_NET_CHANNEL_H

#include "common/env.h"

struct ProtobufCMessageDescriptor;
struct arena;
struct channel;
struct dialer;
struct log_limit;

/* One request. It is a part of the caller's own state, which must live until done(). */
struct channel_call {
    int16_t api_key;
    int16_t api_version;
    /* The headers have tagged fields (request header v2, response header v1). False for private keys and old versions. */
    bool is_flexible;
    /* Called exactly once, never inside channel_send(). It may close the channel.
     *
     * ERR_OK: `body` is the answer without its header, and lies in `frame`. Take a reference to the frame to keep it.
     *
     * ERR_TIMEOUT: the channel stays open.
     *
     * Any other error has closed the channel (ERR_CORRUPT: a bad answer). Send nothing on it any more; on_closed() follows. */
    void (*done)(struct channel_call *call, enum err err, struct buf *frame, struct slice body, int64_t now_us);
    void *user;
    /* Only for the channel: */
    struct channel *channel; /* NULL: the call is not under way */
    struct list_node node;
    struct env_timer timer;
    int32_t correlation_id;
};

struct channel_handler {
    /* Optional. */
    void (*on_connected)(void *user, struct channel *channel, int64_t now_us);
    /* The connection broke. All calls have had their done(err) before. The channel is freed when this returns. */
    void (*on_closed)(void *user, struct channel *channel, enum err err, int64_t now_us);
    void *user;
};
/* An on_closed() for an owner that only has to forget the channel. `user` is the address of its pointer, which becomes NULL. */
void channel_clear_pointer(void *user, struct channel *channel, enum err err, int64_t now_us);

/* Always returns a channel: a failure is reported by on_closed() later. Copies `client_id`. An answer larger than `frame_bytes_max` closes
 * the channel. With a dialer (dialer.h), which must outlive the channel, calls leave only after TLS and SASL; their failures are ERR_TLS
 * and ERR_LOGIN. */
struct channel *channel_open(struct env *env, struct dialer *dialer, const char *host, uint16_t port, const char *client_id,
                             int64_t connect_timeout_us, int32_t frame_bytes_max, const struct channel_handler *handler);
/* The same on a stream that is connected, and needs no login. */
struct channel *channel_adopt(struct env *env, struct env_stream *stream, const char *client_id, int32_t frame_bytes_max,
                              const struct channel_handler *handler);
/* Ends a connected channel like channel_close(), but returns its stream, which needs a new handler at once. */
struct env_stream *channel_release(struct channel *channel);
/* Closes without any callback: neither on_closed() nor done() of its calls, which may be sent again elsewhere. */
void channel_close(struct channel *channel);

/* A stale DNS answer can lead to another node, and only a new connection looks the name up again. So a channel to the wrong node must
 * break, with ERR_WRONG_PEER. No other channel may, because a connection that works is irreplaceable while DNS is down.
 *
 * For a broker of this cluster, call this right after channel_open(). Its question leaves ahead of all calls, and another broker
 * serves nothing behind it. A broker of a release before 0.3.0 does not understand the question, and passes. `lines` limits the warnings
 * about wrong brokers, and must outlive the channel. */
void channel_expect_broker(struct channel *channel, const char *cluster_id, int32_t node_id, struct log_limit *lines);
/* Other peers are judged by their answers. The channel breaks if the doubt is repeated three seconds later, so the owner must retry. */
void channel_doubt_peer(struct channel *channel);
/* Takes the error code of a request to a leader or to the controller. A code that denies this role is a doubt, and a success ends the
 * doubt. A success proves nothing for later, because the wrong node may have held the role just then. */
void channel_note_error_code(struct channel *channel, int32_t error_code);
/* The same for a request that names a leader epoch. Only one broker of a cluster leads in an epoch, so after a success no error code counts
 * as a doubt any more. */
void channel_note_leaders_answer(struct channel *channel, int32_t error_code);

/* Sends a request whose body is `pieces`, and takes over their references. Requests leave in the order of the calls. A late answer to a
 * call that timed out is dropped. */
void channel_send(struct channel *channel, struct channel_call *call, const struct env_piece *pieces, size_t count, int64_t timeout_us);
/* Forgets the call without done(). Does nothing if it is not under way. */
void channel_cancel(struct channel_call *call);
static inline bool channel_call_is_pending(const struct channel_call *call) { return call->channel != NULL; }

/* A call whose request and response are structs. It must live until done(), or until `call` is cancelled. */
struct typed_call {
    int16_t api_key, api_version;
    const struct ProtobufCMessageDescriptor *protobuf; /* of the response, for a private API; NULL: the API is Kafka's */
    struct arena *arena;                               /* keeps the response; NULL: the response lives only during done() */
    /* Called like channel_call.done(). With an error `response` is NULL. A response that cannot be decoded leaves the channel open. */
    void (*done)(struct typed_call *call, enum err err, const void *response, int64_t now_us);
    struct channel_call call;
};
/* Encodes `request` at once and sends it. With an error it could not be encoded: nothing was sent, and done() is not called. */
enum err channel_request(struct channel *channel, struct typed_call *call, const void *request, int64_t timeout_us);

#endif
