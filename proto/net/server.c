/* What the connections of a server share: listeners, turns, and the search for idle and slow connections. */
#include "proto/net/connection_internal.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/mem.h"

#define SWEEP_US_MAX 10000000 /* the longest time between two searches for idle and slow connections */
#define SMALL_INPUT_BYTES 1024
#define SWEEP_US_MIN 1000
/* Strangers have a deadline, so nobody needs to be closed to free this memory. */
#define STRANGERS_MEMORY_BYTES (4 << 20)
/* A frame that takes longer than SLOW_FRAME_US must come at this speed at least. Otherwise a client could hold request memory by sending a
 * byte now and then. */
#define SLOW_FRAME_US          10000000
#define SLOW_FRAME_BYTES_PER_S 1024
#define WANTED_FRAME_BYTES_PER_S (1 << 20) /* if another shard waits for its memory, which relief.c does not see */

/* ---- what admission.c and connection.c share ------------------------------------------------------------------------- */

const char *server_cause_text(enum server_cause cause)
{
    static const char *const texts[SERVER_CAUSE_COUNT] = {
        [SERVER_BAD_FRAME] = "connections closed for invalid frames",
        [SERVER_BAD_REQUEST] = "connections closed for refused requests",
        [SERVER_OVERLOADED] = "connections closed that held memory others waited for",
        [SERVER_FULL] = "connections refused (max.connections)",
        [SERVER_ADDRESS_FULL] = "connections refused (max.connections.per.ip)",
        [SERVER_ADDRESS_FAST] = "connections refused (connection_creation_rate)",
        [SERVER_STRANGER] = "connections closed that did not authenticate",
    };
    ASSERT((unsigned)cause < SERVER_CAUSE_COUNT);
    return texts[cause];
}

void server_forget(struct connection *connection)
{
    list_remove(&connection->node);
    if (list_is_linked(&connection->ready_node)) list_remove(&connection->ready_node);
    connection->server->own_count--;
    admission_uncount(connection->listener, connection->address);
    connection->address = NULL;
    if (connection->seat) seat_give_back(connection->seat);
}

/* ---- going on ------------------------------------------------------------------------------------------------------ */

void server_make_ready(struct connection *connection)
{
    struct server *server = connection->server;
    if (list_is_linked(&connection->ready_node)) return;
    /* A small request that has only come at a bad moment does not wait for all the costly ones. */
    bool is_first = server->long_turn_us == env_now_us(server->env) && !connection->had_long_turn && connection->held &&
                    connection->held->size <= SMALL_INPUT_BYTES && assembler_is_idle(&connection->assembler);
    (is_first ? list_push_front : list_push_back)(&server->ready, &connection->ready_node);
    env_timer_set(server->env, &server->ready_timer, env_now_us(server->env));
}

static void on_ready(struct env_timer *timer, int64_t now_us)
{
    struct server *server = CONTAINER_OF(timer, struct server, ready_timer);
    struct list_node *node = NULL;
    struct list now;
    list_init(&now);
    while ((node = list_pop_front(&server->ready))) list_push_back(&now, node);
    server->turn_bytes = 0;
    server->long_turn_us = -1; /* or new connections could keep these waiting for ever */
    while (server->turn_bytes < TURN_ANSWER_BYTES && server->long_turn_us != now_us && (node = list_pop_front(&now)))
        connection_continue(CONTAINER_OF(node, struct connection, ready_node));
    /* The rest comes first when the timer fires again. Before that, connections that have sent something meanwhile are served. */
    while ((node = list_last(&now))) {
        list_remove(node);
        ASSERT(server->ready.head.next->prev); /* clang's analyzer loses track of that */
        list_push_front(&server->ready, node);
    }
    if (!list_is_empty(&server->ready)) env_timer_set(server->env, timer, now_us + 1);
}

/* ---- idle and slow ------------------------------------------------------------------------------------------------- */

/* Connections between nodes never count as idle. Even a silent one is useful: when it breaks, the node knows that the other process is
 * gone. */
static bool is_idle(const struct connection *connection, int64_t now_us)
{
    int64_t limit_us = connection->server->limits.idle_timeout_us;
    return limit_us > 0 && !connection->listener->is_protected && list_is_empty(&connection->requests) &&
           now_us - connection->last_active_us >= limit_us;
}

static int least_frame_speed(const struct connection *connection)
{
    return memory_keeps_shards_waiting(connection) ? WANTED_FRAME_BYTES_PER_S : SLOW_FRAME_BYTES_PER_S;
}

static bool is_slow(const struct connection *connection, int64_t now_us)
{
    int64_t since_us = now_us - connection->frame_started_us;
    if (assembler_is_idle(&connection->assembler) || connection->held || since_us < SLOW_FRAME_US) return false;
    const struct buf *unfinished = connection->assembler.unfinished;
    int64_t came = unfinished ? (int64_t)unfinished->size : 0;
    return came / least_frame_speed(connection) < since_us / 1000000;
}

static int64_t sweep_period_us(const struct server *server)
{
    int64_t idle_us = server->limits.idle_timeout_us;
    return idle_us > 0 ? max_i64(SWEEP_US_MIN, min_i64(SWEEP_US_MAX, idle_us / 8)) : SWEEP_US_MAX;
}

/* Logs how many lines were left out. When a flood has ended, no further line would tell. */
static void tell_left_out(struct server *server, int64_t now_us, bool is_last)
{
    for (unsigned cause = 0; cause < SERVER_CAUSE_COUNT; cause++)
        log_limit_tell(env_logger(server->env), &server->log_limits[cause], now_us, server_cause_text((enum server_cause)cause),
                       "connection", is_last);
}

static void on_sweep(struct env_timer *timer, int64_t now_us)
{
    struct server *server = CONTAINER_OF(timer, struct server, sweep.timer);
    look_begins(server, &server->sweep, now_us);
    LIST_FOR_EACH (&server->connections, node) {
        struct connection *connection = CONTAINER_OF(node, struct connection, node);
        if (is_slow(connection, now_us))
            connection_refuse(connection, SERVER_BAD_FRAME, "a frame of %d bytes came slower than %d bytes/s",
                              connection->assembler.frame_size, least_frame_speed(connection));
        else if (is_idle(connection, now_us))
            connection_close(connection);
    }
    bool is_last = list_is_empty(&server->connections);
    tell_left_out(server, now_us, is_last);
    if (!is_last) look_later(server, &server->sweep, now_us + sweep_period_us(server));
}

/* ---- life ---------------------------------------------------------------------------------------------------------- */

void server_init(struct server *server, struct env *env, const struct server_limits *limits, const struct server_handler *handler)
{
    ASSERT(handler->on_request != NULL);
    ASSERT(limits->frame_bytes_max > 0);
    *server = (struct server){.env = env, .limits = *limits, .handler = *handler, .long_turn_us = -1};
    memory_init(&server->memory, limits->memory_bytes_max, server_make_ready);
    memory_init(&server->reserve, limits->frame_bytes_max, server_make_ready);
    memory_init(&server->of_strangers, STRANGERS_MEMORY_BYTES, server_make_ready);
    list_init(&server->connections);
    list_init(&server->ready);
    list_init(&server->abandoned_requests);
    list_init(&server->listeners);
    admission_init(server);
    env_timer_init(&server->ready_timer, on_ready);
    env_timer_init(&server->sweep.timer, on_sweep);
    relief_init(server);
}

struct server_listener *server_add_listener(struct server *server, const char *name, bool is_protected)
{
    struct server_listener *listener = mem_alloc(sizeof *listener);
    listener->server = server;
    listener->is_protected = is_protected;
    listener->name = mem_strdup(name);
    listener->gate = server->handler.gate_of ? server->handler.gate_of(server->handler.user, name) : NULL;
    list_init(&listener->strangers);
    list_push_back(&server->listeners, &listener->node);
    return listener;
}

static void free_server_listener(struct server_listener *listener)
{
    list_remove(&listener->node);
    mem_free(listener->name);
    mem_free(listener);
}

enum err server_listen(struct server *server, const char *name, const char *host, uint16_t port, bool is_protected, uint16_t *bound)
{
    struct server_listener *listener = server_add_listener(server, name, is_protected);
    enum err err = env_listen(server->env, host, port, admission_on_accepted, listener, &listener->socket);
    if (err)
        free_server_listener(listener);
    else
        *bound = env_listener_port(listener->socket);
    return err;
}

void server_stop_listening(struct server *server)
{
    LIST_FOR_EACH (&server->listeners, node) {
        struct server_listener *listener = CONTAINER_OF(node, struct server_listener, node);
        if (listener->socket) env_listener_close(server->env, listener->socket);
        listener->socket = NULL;
    }
}

void server_traffic(const struct server *server, struct server_traffic *traffic)
{
    *traffic =
        (struct server_traffic){.accepted = server->accepted_count, .refused = server->refused_count, .delayed = server->delayed_count};
    LIST_FOR_EACH (&server->listeners, node) {
        const struct server_listener *listener = CONTAINER_OF(node, struct server_listener, node);
        if (traffic->listener_count == LISTENERS_MAX) break;
        traffic->listeners[traffic->listener_count].name = listener->name;
        traffic->listeners[traffic->listener_count++].connections = listener->connection_count;
    }
}

void server_close_connections(struct server *server)
{
    for (struct list_node *node; (node = list_first(&server->connections));) connection_close(CONTAINER_OF(node, struct connection, node));
}

void server_end_connections(struct server *server)
{
    LIST_FOR_EACH (&server->connections, node) connection_end_in_order(CONTAINER_OF(node, struct connection, node));
}

bool connection_has_unsafe_request(const struct connection *connection)
{
    LIST_FOR_EACH (&connection->requests, node)
        if (CONTAINER_OF(node, struct request, node)->is_unsafe_to_repeat) return true;
    return false;
}

void server_close_safe_connections(struct server *server)
{
    LIST_FOR_EACH (&server->connections, node) {
        struct connection *connection = CONTAINER_OF(node, struct connection, node);
        (connection_has_unsafe_request(connection) ? connection_end_in_order : connection_close)(connection);
    }
}

void server_deinit(struct server *server)
{
    server_stop_listening(server);
    server_close_connections(server);
    LIST_FOR_EACH (&server->abandoned_requests, node) request_end_charge(CONTAINER_OF(node, struct request, node));
    LIST_FOR_EACH (&server->listeners, node) free_server_listener(CONTAINER_OF(node, struct server_listener, node));
    env_timer_clear(server->env, &server->ready_timer);
    env_timer_clear(server->env, &server->sweep.timer);
    relief_deinit(server);
    admission_deinit(server);
    memory_deinit(&server->memory);
    memory_deinit(&server->reserve);
    memory_deinit(&server->of_strangers);
}
