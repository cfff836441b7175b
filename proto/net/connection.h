/* Server side of Kafka-framed connections: listeners, framing, pipelining, limits.
 *
 * A struct server holds the listeners and connections of one role of the node, broker or controller, and lives on one env thread. The
 * handler gets the requests of a connection in the order of their arrival, and may finish them in any order. Their answers leave in the
 * order of the requests.
 *
 * Limits of each connection (reasons in common/limits.h):
 *
 *  - A frame has a maximum size. Its buffer grows with the bytes that came, not with the length that was announced.
 *
 *  - Reading stops while UNANSWERED_REQUESTS_MAX requests are unanswered, while much output is queued, and while its frame waits for
 *    request memory (request_memory.h).
 *
 *  - Its turn ends with the request after which it has taken TURN_TIME_NS. Others are served before it goes on.
 *
 *  - An idle connection holds no buffer.
 *
 * Limits of all connections together: request memory for incoming frames, and ANSWERS_BYTES_MAX for answers that wait to leave. A
 * connection that holds much of either, makes no progress and keeps others waiting is closed (proto/net/relief.c).
 *
 * The handler owns a request from on_request() until it calls request_respond(), request_finish() or request_close(). That holds even if
 * the connection breaks meanwhile: then the answer is dropped. */
#ifndef SKIFF_PROTO_NET_CONNECTION_H
#define SKIFF_PROTO_NET_CONNECTION_H

#include "common/env.h"
#include "common/limits.h"
#include "common/log_limit.h"
#include "common/map.h"
#include "common/pool.h"
#include "common/token_bucket.h"
#include "proto/net/address_limits.h"
#include "proto/net/assembler.h"
#include "proto/net/request_memory.h"

struct connection;
struct gate;
struct stand_in;

/* ---- requests ------------------------------------------------------------------------------------------------------ */

enum request_progress {
    REQUEST_DONE,    /* the request is finished: the pointer is no longer valid */
    REQUEST_PARKED,  /* the handler will finish it later; the connection's next requests may start now */
    REQUEST_BLOCKED, /* the handler will finish it later; the next requests start only then, or after request_unblock() */
};

struct request {
    struct list_node node;         /* in connection->requests, or in server->abandoned_requests */
    struct connection *connection; /* NULL: the connection broke, or this is a stand-in */
    struct stand_in *stand_in;     /* stand_in.h; mostly NULL */
    int16_t api_key;
    int16_t api_version;
    int32_t correlation_id;
    struct slice client_id; /* in the frame; may be null. Bytes that are not UTF-8 have been replaced. */
    struct slice body;      /* in the frame: all that follows the client id. A flexible header's tagged fields come first. */
    struct buf *frame;      /* the whole frame without the length; NULL after request_release_frame() */
    int64_t received_us;
    /* Called when the connection breaks, and may finish the request. Optional; a handler sets it when it parks the request. */
    void (*on_abandoned)(struct request *request);
    void *user; /* for the handler */
    /* Only for the connection: */
    struct env_piece *answer; /* waits until the answers before it have left */
    size_t answer_count;
    struct memory_account *account; /* to which `charged` bytes go back */
    int64_t charged;
    struct server *abandoned_at; /* while it keeps its frame after its connection has closed */
    struct pool_holding abandoned;
    int64_t pending_bytes; /* its share of connection->pending_bytes */
    bool is_finished, is_silent, ends_connection, has_header_room;
    bool is_unsafe_to_repeat; /* set by its handler: without an answer the client sends it again, and it takes effect twice */
};

/* Answers with `pieces`, and takes over their references. They follow the correlation id, so with a flexible response header the tagged
 * fields come first. */
void request_respond(struct request *request, const struct env_piece *pieces, size_t count);
/* The same for one buffer. */
void request_respond_buf(struct request *request, struct buf *body);
/* Like request_respond(), but the first piece begins its buffer with request_header_room() unused bytes. The frame's length and the
 * correlation id go there, and need no buffer of their own. */
void request_respond_with_room(struct request *request, struct env_piece *pieces, size_t count);
size_t request_header_room(const struct request *request);
/* Ends the request without an answer (Produce with acks=0). */
void request_finish(struct request *request);
/* Gives no answer, and closes the connection when the earlier ones have left. */
void request_end_connection(struct request *request);
/* Logs the reason, and closes the connection after the answers to earlier requests have left. */
void request_close(struct request *request, const char *format, ...) PRINTF_LIKE(2, 3);
/* Serves SaslHandshake and SaslAuthenticate. A handler passes them on as soon as it can look users up. */
enum request_progress request_serve_sasl(struct request *request);
/* Whether its user's closed connections have left as many Produce requests waiting as BUDGET_ABANDONED_BYTES allows. */
bool request_user_has_abandoned_too_much(const struct request *request);
/* Tells what the handler keeps in memory while the request waits. */
void request_hold_memory(struct request *request, int64_t bytes);
/* Lets the connection's next requests start, though this one is not finished. */
void request_unblock(struct request *request);
/* Gives the frame's request memory back before the answer, for example when the records are appended. Slices into the frame become invalid,
 * unless the caller has its own reference to it. */
void request_release_frame(struct request *request);

/* ---- connections --------------------------------------------------------------------------------------------------- */

/* "127.0.0.1" */
const char *connection_peer(const struct connection *connection);
const char *connection_listener(const struct connection *connection);
/* "User:ANONYMOUS" until the client authenticates. */
const char *connection_principal(const struct connection *connection);
/* Who takes turns with others for what they share: its user. Clients without a login are all one user, so then it is the connection. */
uint64_t connection_sender(const struct connection *connection);
/* Of its SASL login; empty without one. */
const char *connection_mechanism(const struct connection *connection);
/* How the client has proved that. With PROOF_PENDING only ApiVersions and the requests of SASL reach the handler. */
enum connection_proof { PROOF_NONE, PROOF_PENDING, PROOF_CREDENTIAL, PROOF_DELEGATION_TOKEN };
enum connection_proof connection_proof(const struct connection *connection);
/* The same of a request's connection, also for a stand-in. The texts are empty if the connection broke. */
struct request_origin {
    const char *principal, *peer;
    const char *via; /* who acts for the principal; mostly NULL */
    enum connection_proof proof;
    uint64_t sender;
    uint64_t tag;   /* of its notes */
    bool is_repeat; /* another stand-in for the same request tells the logs about it */
};
struct request_origin request_origin(const struct request *request);
/* Whether it has come through server_adopt_own(). */
bool connection_is_own(const struct connection *connection);
/* From now on the functions above return copies of these texts, and the proof is that of a delegation token. Returns false if the
 * connection already acts for somebody. */
NODISCARD bool connection_act_as(struct connection *connection, const char *principal, const char *peer, const char *listener,
                                 const char *via);
/* A pointer for the handler's own use. NULL at first. */
void *connection_user(const struct connection *connection);
void connection_set_user(struct connection *connection, void *user);
/* What a broker's handlers remember of the client between its requests. */
struct connection_notes {
    int64_t asked_us; /* when it last asked who leads; at first, when the connection was opened */
    bool needs_late_brokers;
    bool hides_topic_ids;    /* proto/without_topic_ids.h */
    uint32_t fetched_shards; /* a bit for each shard whose partitions it has wanted in a fetch session */
    uint64_t tag;            /* names it to other shards; 0: it needs no name */
};
struct connection_notes *connection_notes(struct connection *connection);
/* Marks the connection as another node's. Its frames are charged to a reserve, so that clients cannot starve replication. */
void connection_use_reserve(struct connection *connection);
/* Starts no further request of this connection before that time (KIP-219). Answers still leave. If a later time is set already, that
 * stays. */
void connection_mute(struct connection *connection, int64_t until_us);
/* Closes at once. Abandons the requests, then calls on_closed(). */
void connection_close(struct connection *connection);
/* Starts no further request, and closes when those that it has are answered. */
void connection_end_in_order(struct connection *connection);

/* ---- the server ---------------------------------------------------------------------------------------------------- */

struct server_limits {
    int32_t frame_bytes_max;         /* socket.request.max.bytes */
    int64_t memory_bytes_max;        /* queued.max.request.bytes */
    int64_t pending_bytes_max;       /* BUDGET_PENDING_BYTES; 0: no limit */
    int64_t idle_timeout_us;         /* connections.max.idle.ms; 0: never */
    uint32_t connections_max;        /* max.connections */
    uint32_t connections_per_ip_max; /* max.connections.per.ip, for addresses that server->overrides does not name */
    uint32_t connections_per_s_max;  /* max.connection.creation.rate */
    /* Optional. The memory that the process can still take. The budgets together exceed the node's memory, so a large frame asks. */
    int64_t (*spare_bytes)(int64_t wanted);
};
#define CONNECTION_RATE_UNLIMITED INT32_MAX

/* What one listener allows, beside the limits of the server. These hold on a protected listener, too. */
struct listener_limits {
    uint32_t connections_max, connections_per_s_max;
};

struct server_handler {
    enum request_progress (*on_request)(void *user, struct request *request);
    /* Optional. The requests have been abandoned before. The connection is gone when this returns. */
    void (*on_closed)(void *user, struct connection *connection);
    /* Optional. Called for each new connection. Returns 0, or for how long (in microseconds) this address should not connect again because
     * it does so too often. */
    int64_t (*on_connecting)(void *user, const char *address, int64_t now_us);
    /* Optional. What the listener demands of its clients (gate.h), or NULL. The gate must outlive the server. */
    struct gate *(*gate_of)(void *user, const char *listener);
    /* Optional. Called for each new connection. */
    struct listener_limits (*limits_of)(void *user, const char *listener);
    void *user;
};

/* Why a connection is closed or refused. Each cause has its own limit of log lines. */
enum server_cause {
    SERVER_BAD_FRAME,
    SERVER_BAD_REQUEST,
    SERVER_OVERLOADED,   /* the connection held memory that others waited for */
    SERVER_FULL,         /* max.connections */
    SERVER_ADDRESS_FULL, /* max.connections.per.ip */
    SERVER_ADDRESS_FAST, /* on_connecting() */
    SERVER_STRANGER,     /* TLS or SASL has failed */
    SERVER_CAUSE_COUNT
};

struct accept_rate {
    struct token_bucket bucket; /* of new connections */
    int64_t resume_us;          /* none is accepted before this time */
};

struct server {
    struct env *env;
    struct server_limits limits;
    struct server_handler handler;
    struct request_memory memory;
    struct request_memory reserve;      /* for connections between nodes: one frame at least */
    struct request_memory of_strangers; /* for connections that have not authenticated yet */
    struct list abandoned_requests;
    struct pool abandoned; /* the Produce requests among them that are too small for a charge; size 0: no limit */
    uint64_t opened_count;
    struct list connections;
    struct list ready; /* connections that hold bytes and may go on with them */
    struct list listeners;
    struct map addresses;            /* connections by peer address */
    struct address_limits overrides; /* max.connections.per.ip.overrides */
    uint32_t connection_count;       /* without connections of protected listeners */
    uint32_t own_count;              /* all in `connections` */
    struct server_colleague {
        struct server *server;
        uint32_t connection_count;
    } colleagues[SHARDS_MAX - 1];
    size_t colleague_count;
    uint64_t accepted_count, refused_count, delayed_count;
    struct accept_rate creation;
    struct env_timer accept_timer; /* ends the next pause of a listener */
    struct list lingering;         /* connections that were refused, but are not closed yet (admission.c) */
    uint32_t lingering_count;
    struct env_timer linger_timer;
    int64_t turn_bytes;    /* of answers, since the server last went through `ready` */
    int64_t answers_bytes; /* answers in memory that clients have not read yet; never too low, but perhaps too high */
    int64_t pending_bytes; /* of all connections, with their unread_bytes */
    int64_t long_turn_us;  /* the last turn of the loop in which a connection took TURN_TIME_NS */
    struct env_timer ready_timer, pending_timer;
    /* A look is a check of all connections that runs on a timer (relief.c). */
    struct look {
        struct env_timer timer;
        int64_t due_us;
    } sweep,            /* idle and slow connections */
        request_relief, /* while a connection waits for request memory */
        answer_relief;  /* while answers_bytes is above its limit */
    struct log_limit log_limits[SERVER_CAUSE_COUNT];
};

void server_init(struct server *server, struct env *env, const struct server_limits *limits, const struct server_handler *handler);
/* `name` is the listener's name in the config. A protected listener is for other nodes: only its own limits on connections apply. With port
 * 0 the system chooses one. *bound is the port. */
enum err server_listen(struct server *server, const char *name, const char *host, uint16_t port, bool is_protected, uint16_t *bound);
/* Takes over a stream whose other end is in this process. It counts as a connection of the first listener, but passes neither its gate
 * nor its limits. False: the server does not listen, and the stream is closed. */
bool server_adopt_own(struct server *server, struct env_stream *stream);
/* From now on each new connection goes to the one of these servers that has the fewest. The colleague runs on another loop, and does not
 * listen. All loops must have ended before one of the servers does, and the colleagues must end first. */
void server_add_colleague(struct server *server, struct server *colleague);
/* Accepts no new connections any more. The others go on. */
void server_stop_listening(struct server *server);
void server_close_connections(struct server *server);
/* Starts no further request on the present connections, and closes each when those that it has are answered. */
void server_end_connections(struct server *server);
/* Does that only where connection_has_unsafe_request() holds, and closes the other connections at once. */
void server_close_safe_connections(struct server *server);
bool connection_has_unsafe_request(const struct connection *connection);
/* For /metrics. */
struct server_traffic {
    struct {
        const char *name; /* lives as long as the server */
        uint32_t connections;
    } listeners[LISTENERS_MAX];
    size_t listener_count;
    uint64_t accepted, refused; /* since the start */
    uint64_t delayed;           /* how often new connections had to wait */
};
void server_traffic(const struct server *server, struct server_traffic *traffic);
/* Closes all connections. Unfinished requests still belong to their handlers, which may finish them afterwards. */
void server_deinit(struct server *server);

#endif
