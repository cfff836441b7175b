/* Shared by the files of the server's side. No other file includes it. */
#ifndef SKIFF_PROTO_NET_CONNECTION_INTERNAL_H
#define SKIFF_PROTO_NET_CONNECTION_INTERNAL_H

#include "proto/net/connection.h"

struct server_listener {
    struct list_node node;
    struct server *server;
    struct env_listener *socket; /* NULL: closed */
    char *name;
    bool is_protected;
    uint32_t connection_count;
    struct accept_rate creation;
    struct gate *gate;     /* NULL: it demands nothing */
    struct list strangers; /* connections that have not passed the gate yet, oldest first */
    uint32_t stranger_count;
};

struct server_address {
    uint32_t connection_count;
    struct slice key; /* text */
    char text[];
};

struct connection {
    struct list_node node;
    struct list_node ready_node;
    struct list_node waiting_node; /* in account->waiting */
    struct server *server;
    uint64_t serial; /* among the server's connections */
    struct server_listener *listener;
    struct server_address *address;
    struct env_stream *stream; /* NULL: closed; the connection is freed as soon as no function works on it */
    struct passage *passage;   /* through the listener's gate; NULL without one */
    struct seat *seat;         /* at the server that has handed it over; mostly NULL */
    struct assembler assembler;
    struct request_memory *memory;
    struct memory_account *account; /* NULL unless its frame is charged, or waits */
    int64_t charged;                /* for the unfinished frame */
    int64_t wanted;                 /* while it waits for request memory: how many bytes more */
    int64_t waiting_since_us;
    struct list requests; /* in order of arrival; the first is not finished */
    uint32_t request_count;
    struct request *starting; /* the request whose on_request() runs */
    struct request *blocking; /* no later request starts before this one is finished or unblocked */
    struct buf *held;         /* bytes that came when no request could start; while there are any, reading is paused */
    size_t held_at;
    int64_t opened_us, last_active_us;
    int64_t frame_started_us;
    struct env_timer unmute;
    int64_t muted_until_us;     /* 0: not muted */
    int64_t turn_bytes;         /* of answers, since pump_connection() last began */
    int64_t answers_bytes;      /* its share of server->answers_bytes */
    int64_t answers_left;       /* bytes that were queued when relief.c last looked */
    int64_t answers_stalled_us; /* since when relief.c has seen no byte leave; 0: it has not looked yet */
    /* These two leave out fetches, which have limits of their own. */
    int64_t pending_bytes; /* of its requests that wait, and of answers that wait for earlier ones */
    int64_t unread_bytes;  /* of answers in the stream; never too low */
    bool had_long_turn;
    bool is_output_full;
    bool is_ending; /* the connection closes when the answers have left; no request starts any more */
    bool is_pumping;
    bool is_own;                /* see server_adopt_own() */
    char *client_id, *software; /* for connection_list.h: the first that the client has sent, or NULL */
    struct {
        char *principal, *peer, *listener, *via;
    } acts_as; /* mostly NULL */
    void *user;
    struct connection_notes notes;
};

#define CONNECTION_TEXT_MAX 128 /* longer texts of a client are cut */
/* Does not cut through a character of UTF-8. */
static inline struct slice cut_client_text(struct slice text)
{
    if (text.n <= CONNECTION_TEXT_MAX) return text;
    text.n = CONNECTION_TEXT_MAX;
    while (text.n > 0 && (text.p[text.n] & 0xC0) == 0x80) text.n--;
    return text;
}

void connection_open(struct server *server, struct server_listener *listener, struct server_address *address, struct env_stream *stream,
                     struct seat *seat, bool is_own, int64_t now_us);
/* Goes on with the bytes that the connection holds. */
void connection_continue(struct connection *connection);
/* Logs the reason, then closes the connection. */
void connection_refuse(struct connection *connection, enum server_cause cause, const char *format, ...) PRINTF_LIKE(3, 4);

/* Gives back what is counted for the request's frame. */
void request_end_charge(struct request *request);
/* Answers, and closes the connection when the answer has left. `body` may be NULL. */
void request_respond_last(struct request *request, struct buf *body);

/* gate.c: TLS and SASL. The functions behind the first are only for connections with a passage. */
void passage_open(struct connection *connection);
void passage_close(struct connection *connection);
/* The stream's handshake is done. */
void passage_on_connected(struct connection *connection);
/* Counts and logs a failed handshake. */
void passage_on_tls_failure(struct connection *connection, struct slice reason);
/* Returns true if the frame is a SASL message without a header, and has been served. */
bool passage_takes_frame(struct connection *connection, struct slice frame);
/* Returns true if the request may not reach the handler, and has been finished. */
bool passage_stops_request(struct request *request);

/* admission.c: accepts or refuses new connections. */
void admission_init(struct server *server);
void admission_deinit(struct server *server);
/* An env_accept_fn; `user` is the listener. */
void admission_on_accepted(void *user, struct env_stream *stream, int64_t now_us);
/* Opens a connection that another server has admitted. */
void admission_open(struct server_listener *listener, struct env_stream *stream, struct seat *seat, int64_t now_us);
/* Takes a closed connection out of the counts. */
void admission_uncount(struct server_listener *listener, struct server_address *address);

/* colleagues.c. Returns true if it has handed the admitted connection over. */
bool colleagues_take(struct server_listener *listener, struct server_address *address, struct env_stream *stream);
void seat_give_back(struct seat *seat);

/* stand_in.c. Takes over the references of the pieces, which are in memory. */
void stand_in_finish(struct stand_in *stand_in, const struct env_piece *pieces, size_t count);

/* Without a socket. */
struct server_listener *server_add_listener(struct server *server, const char *name, bool is_protected);

/* For log lines. */
const char *server_cause_text(enum server_cause cause);
/* Removes a closed connection from the server. */
void server_forget(struct connection *connection);
/* Calls connection_continue() in the next turn, never inside this call. */
void server_make_ready(struct connection *connection);

/* relief.c: closes connections that hold memory which others need, and make no progress. */
void relief_init(struct server *server);
void relief_deinit(struct server *server);
void look_later(struct server *server, struct look *look, int64_t at_us);
/* Each look calls this first. If the look comes late because the node stood still, this moves the connections' times forward by the delay,
 * so that no connection is judged by it. */
void look_begins(struct server *server, const struct look *look, int64_t now_us);
/* Tells that the connection has begun to wait for request memory. */
void relief_on_waiting(struct connection *connection);
/* Tells that `bytes` of answers in memory were queued. Returns whether the node now has too many. */
NODISCARD bool relief_on_answer(struct connection *connection, int64_t bytes);
/* Tells that all answers have left, or that the connection is gone. */
void relief_on_drained(struct connection *connection);
/* Adds to the connection's pending_bytes and unread_bytes. */
void relief_add_pending(struct connection *connection, int64_t pending, int64_t unread);

#endif
