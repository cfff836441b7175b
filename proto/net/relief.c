/* Closes connections that hold shared memory, make no progress and keep others waiting.
 *
 * Request memory is given in turns, and answers wait until clients read them. But a client may announce a large frame and
 * then send a byte now and then, or send requests and never read the answers. It would keep its memory for as long as it likes.
 *
 * So while a connection waits for request memory, others whose frames come too slowly are closed. The longer the wait, the faster a frame
 * must come, up to SPEED_ENOUGH: only clients on slow lines are slower than that. And while the node's answers take too much memory, the
 * connection with the most unread answers is closed, among those that have read nothing for a while. Without such pressure slow clients are
 * left alone.
 *
 * These checks are called looks. If the node stood still (SIGSTOP, a paused virtual machine, a write that blocks), a look may be due before
 * the node has seen the bytes that came meanwhile. So the time of standing still does not count against any connection. */
#include "proto/net/connection_internal.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/limits.h"

#define WAIT_US        2000000    /* a connection waits so long before others are closed: far below any client's request timeout */
#define AGE_US         1000000    /* the speed of a younger frame is not judged */
#define SPEED_PER_WAIT (16 << 10) /* for each second of the wait, frames must come so many bytes/s faster ... */
#define SPEED_ENOUGH   (1 << 20)  /* ... up to this speed, since connections also wait when all clients behave well */
#define STALL_US       1000000    /* a client that has read nothing for so long may be closed */
#define LOOK_US        200000     /* between two looks */
#define LATE_US        200000     /* if a look comes so much too late, the node stood still */

/* ---- a node that stood still ---------------------------------------------------------------------------------------- */

void look_later(struct server *server, struct look *look, int64_t at_us)
{
    look->due_us = at_us;
    env_timer_set(server->env, &look->timer, at_us);
}

void look_begins(struct server *server, const struct look *look, int64_t now_us)
{
    int64_t late_us = now_us - look->due_us;
    if (late_us < LATE_US) return;
    LIST_FOR_EACH (&server->connections, node) {
        struct connection *connection = CONTAINER_OF(node, struct connection, node);
        int64_t *const since[] = {&connection->last_active_us, &connection->frame_started_us, &connection->waiting_since_us,
                                  &connection->answers_stalled_us};
        for (size_t i = 0; i < ARRAY_COUNT(since); i++)
            if (*since[i] > 0) *since[i] = min_i64(now_us, *since[i] + late_us);
    }
}

/* ---- request memory ------------------------------------------------------------------------------------------------ */

static int64_t bytes_per_second(const struct connection *connection, int64_t now_us)
{
    const struct buf *unfinished = connection->assembler.unfinished;
    int64_t came = unfinished ? (int64_t)unfinished->size : 0;
    return came * 1000000 / max_i64(1, now_us - connection->frame_started_us);
}

/* Returns the connection with the slowest frame, if that comes too slowly for the time that `waiting` has waited; otherwise NULL. */
static struct connection *slowest_holder(const struct connection *waiting, int64_t now_us)
{
    int64_t waited_us = now_us - waiting->waiting_since_us, speed = min_i64(SPEED_ENOUGH, waited_us / 1000000 * SPEED_PER_WAIT);
    struct connection *slowest = NULL;
    if (waited_us < WAIT_US) return NULL;
    LIST_FOR_EACH (&waiting->server->connections, node) {
        struct connection *connection = CONTAINER_OF(node, struct connection, node);
        if (!memory_is_in_the_way(connection, waiting)) continue;
        if (now_us - connection->frame_started_us < AGE_US || bytes_per_second(connection, now_us) >= speed) continue;
        slowest = connection;
        speed = bytes_per_second(connection, now_us);
    }
    return slowest;
}

static void relieve(struct server *server, struct request_memory *memory, int64_t now_us)
{
    for (;;) {
        struct connection *next[MEMORY_SENDERS_PASSED_MAX], *slowest = NULL;
        for (size_t i = 0, count = memory_next_waiting(memory, next); i < count && !slowest; i++) slowest = slowest_holder(next[i], now_us);
        if (!slowest) return;
        env_mark(server->env, "connection: a slow frame gives way");
        connection_refuse(slowest, SERVER_OVERLOADED,
                          "a frame of %d bytes came at %lld bytes/s, and others wait for its request memory (queued.max.request.bytes)",
                          slowest->assembler.frame_size, (long long)bytes_per_second(slowest, now_us));
    }
}

static void on_request_relief(struct env_timer *timer, int64_t now_us)
{
    struct server *server = CONTAINER_OF(timer, struct server, request_relief.timer);
    look_begins(server, &server->request_relief, now_us);
    relieve(server, &server->memory, now_us);
    relieve(server, &server->reserve, now_us);
    relieve(server, &server->of_strangers, now_us);
    if (!list_is_empty(&server->memory.turns) || !list_is_empty(&server->reserve.turns) || !list_is_empty(&server->of_strangers.turns))
        look_later(server, &server->request_relief, now_us + LOOK_US);
}

void relief_on_waiting(struct connection *connection)
{
    struct server *server = connection->server;
    ASSERT(list_is_linked(&connection->waiting_node));
    connection->waiting_since_us = env_now_us(server->env);
    if (!heap_is_linked(&server->request_relief.timer.node))
        look_later(server, &server->request_relief, connection->waiting_since_us + WAIT_US);
}

/* ---- answers ------------------------------------------------------------------------------------------------------- */

static void set_answers(struct connection *connection, int64_t bytes)
{
    connection->server->answers_bytes += bytes - connection->answers_bytes;
    connection->answers_bytes = bytes;
    ASSERT(connection->server->answers_bytes >= 0);
}

static void look_at_connection(struct connection *connection, int64_t now_us)
{
    int64_t queued = env_stream_queued(connection->stream);
    if (connection->answers_stalled_us == 0 || queued < connection->answers_left) connection->answers_stalled_us = now_us;
    connection->answers_left = queued;
    set_answers(connection, min_i64(connection->answers_bytes, queued));
}

/* Returns the connection with the most unread answers, among those that have read nothing for STALL_US; otherwise NULL. */
static struct connection *look_at_all(struct server *server, int64_t now_us)
{
    struct connection *worst = NULL;
    LIST_FOR_EACH (&server->connections, node) {
        struct connection *connection = CONTAINER_OF(node, struct connection, node);
        if (connection->answers_bytes == 0) continue;
        look_at_connection(connection, now_us);
        if (now_us - connection->answers_stalled_us < STALL_US) continue;
        if (!worst || connection->answers_bytes > worst->answers_bytes) worst = connection;
    }
    return worst;
}

static void on_answer_relief(struct env_timer *timer, int64_t now_us)
{
    struct server *server = CONTAINER_OF(timer, struct server, answer_relief.timer);
    look_begins(server, &server->answer_relief, now_us);
    for (struct connection *worst; (worst = look_at_all(server, now_us)) && server->answers_bytes > ANSWERS_BYTES_MAX;) {
        env_mark(server->env, "connection: an unread queue gives way");
        connection_refuse(worst, SERVER_OVERLOADED, "it does not read its responses: %lld of the %lld bytes that wait are its own",
                          (long long)worst->answers_bytes, (long long)server->answers_bytes);
    }
    if (server->answers_bytes > ANSWERS_BYTES_MAX) look_later(server, &server->answer_relief, now_us + LOOK_US);
}

bool relief_on_answer(struct connection *connection, int64_t bytes)
{
    struct server *server = connection->server;
    if (connection->answers_bytes == 0) connection->answers_stalled_us = 0;
    set_answers(connection, connection->answers_bytes + bytes);
    if (server->answers_bytes <= ANSWERS_BYTES_MAX) return false;
    if (!heap_is_linked(&server->answer_relief.timer.node)) look_later(server, &server->answer_relief, env_now_us(server->env) + LOOK_US);
    return true;
}

void relief_on_drained(struct connection *connection)
{
    set_answers(connection, 0);
    relief_add_pending(connection, 0, -connection->unread_bytes);
}

/* ---- pending memory ------------------------------------------------------------------------------------------------ */

static int64_t all_pending_of(const struct connection *connection) { return connection->pending_bytes + connection->unread_bytes; }

static struct connection *find_most_pending(struct server *server)
{
    struct connection *most = NULL;
    LIST_FOR_EACH (&server->connections, node) {
        struct connection *connection = CONTAINER_OF(node, struct connection, node);
        relief_add_pending(connection, 0, min_i64(0, env_stream_queued(connection->stream) - connection->unread_bytes));
        if (!most || all_pending_of(connection) > all_pending_of(most)) most = connection;
    }
    return most;
}

/* Does not wait to see who reads: in a second the loop can make a gigabyte of answers. */
static void on_pending_relief(struct env_timer *timer, int64_t)
{
    struct server *server = CONTAINER_OF(timer, struct server, pending_timer);
    for (struct connection *most; (most = find_most_pending(server)) && server->pending_bytes > server->limits.pending_bytes_max;) {
        if (all_pending_of(most) > server->pending_bytes / 8 * 7) return; /* one request has its own limits */
        budget_reached(
            env_budgets(server->env), BUDGET_PENDING_BYTES,
            "requests that wait and unread responses take %lld of %lld bytes. The connection of %.200s at %s has %lld, and is closed",
            (long long)server->pending_bytes, (long long)server->limits.pending_bytes_max, connection_principal(most),
            connection_peer(most), (long long)all_pending_of(most));
        connection_close(most);
    }
}

void relief_add_pending(struct connection *connection, int64_t pending, int64_t unread)
{
    struct server *server = connection->server;
    connection->pending_bytes += pending;
    connection->unread_bytes += unread;
    server->pending_bytes += pending + unread;
    if (pending + unread > 0 && server->limits.pending_bytes_max > 0 && server->pending_bytes > server->limits.pending_bytes_max)
        env_timer_set(server->env, &server->pending_timer, env_now_us(server->env));
}

/* ---- life ---------------------------------------------------------------------------------------------------------- */

void relief_init(struct server *server)
{
    env_timer_init(&server->request_relief.timer, on_request_relief);
    env_timer_init(&server->answer_relief.timer, on_answer_relief);
    env_timer_init(&server->pending_timer, on_pending_relief);
}

void relief_deinit(struct server *server)
{
    env_timer_clear(server->env, &server->request_relief.timer);
    env_timer_clear(server->env, &server->answer_relief.timer);
    env_timer_clear(server->env, &server->pending_timer);
}
