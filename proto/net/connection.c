/* One connection: bytes -> frames -> requests -> answers in order. Reading stops while no request may start. The connection then holds the
 * bytes that the last read brought too many. */
#include "proto/net/connection_internal.h"

#include "common/assert.h"
#include "common/big_endian.h"
#include "common/charset.h"
#include "common/limits.h"
#include "common/mem.h"
#include "common/reader.h"
#include "proto/api.h"
#include "proto/net/stand_in.h"

#include <stdarg.h>
#include <stdio.h>

#define FRAME_HEADER_BYTES 8         /* length, correlation id */
#define OUTPUT_BYTES_MAX   (4 << 20) /* queued output; above it the connection's next requests must wait */
#define LARGE_FRAME_BYTES  (8 << 20)

/* ---- the end ------------------------------------------------------------------------------------------------------- */

void request_end_charge(struct request *request)
{
    memory_release(request->account, request->charged);
    request->charged = 0;
    if (!request->abandoned_at) return;
    list_remove(&request->node);
    pool_release(&request->abandoned_at->abandoned, &request->abandoned);
    request->abandoned_at = NULL;
}

static void request_free(struct request *request)
{
    request_end_charge(request);
    for (size_t i = 0; i < request->answer_count; i++) {
        buf_unref(request->answer[i].buf);
        env_file_unref(request->answer[i].file);
    }
    mem_free(request->answer);
    buf_unref(request->frame);
    mem_free(request);
}

/* Otherwise a client could fill the node by sending requests and closing their connections. */
static void count_abandoned_frame(struct request *request)
{
    ASSERT(request->connection);
    struct server *server = request->abandoned_at = request->connection->server;
    list_push_back(&server->abandoned_requests, &request->node);
    if (request->charged > 0 || request->api_key != API_PRODUCE) return;
    pool_assign(&server->abandoned, &request->abandoned, pool_user_of(slice_str(connection_principal(request->connection))));
    pool_set(&server->abandoned, &request->abandoned, request->frame->size + (size_t)request->pending_bytes);
}

bool request_user_has_abandoned_too_much(const struct request *request)
{
    const struct pool *pool = request->connection ? &request->connection->server->abandoned : NULL;
    if (!pool || pool->used == 0 || pool->size == 0) return false;
    uint64_t user = pool_user_of(slice_str(connection_principal(request->connection)));
    return map_get(&pool->users, MAP_KEY(&user)) && pool_percent_used(pool, NULL, user, 0) >= 100;
}

static void abandon(struct request *request)
{
    if (request->is_finished) {
        request_free(request);
        return;
    }
    if (request->frame) count_abandoned_frame(request);
    request->connection = NULL;
    if (request->on_abandoned) request->on_abandoned(request);
}

static void maybe_free(struct connection *connection)
{
    if (connection->stream || connection->is_pumping) return;
    ASSERT(list_is_empty(&connection->requests));
    assembler_deinit(&connection->assembler);
    buf_unref(connection->held);
    mem_free(connection->client_id);
    mem_free(connection->software);
    mem_free(connection->acts_as.principal);
    mem_free(connection->acts_as.peer);
    mem_free(connection->acts_as.listener);
    mem_free(connection->acts_as.via);
    mem_free(connection);
}

/* Called when the stream is gone. */
static void end_connection(struct connection *connection)
{
    connection->stream = NULL;
    connection->is_ending = true;
    connection->starting = connection->blocking = NULL;
    memory_abandon(connection);
    env_timer_clear(connection->server->env, &connection->unmute);
    relief_on_drained(connection);
    relief_add_pending(connection, -connection->pending_bytes, 0);
    for (struct list_node *node; (node = list_pop_front(&connection->requests));) abandon(CONTAINER_OF(node, struct request, node));
    connection->request_count = 0;
    const struct server_handler *handler = &connection->server->handler;
    if (handler->on_closed) handler->on_closed(handler->user, connection);
    if (connection->passage) passage_close(connection);
    server_forget(connection);
    maybe_free(connection);
}

void connection_close(struct connection *connection)
{
    if (!connection->stream) return;
    env_stream_close(connection->server->env, connection->stream);
    end_connection(connection);
}

void connection_end_in_order(struct connection *connection)
{
    struct list_node *last = list_last(&connection->requests);
    if (!connection->stream || connection->is_ending) return;
    connection->is_ending = true;
    if (last) {
        CONTAINER_OF(last, struct request, node)->ends_connection = true;
        return;
    }
    env_stream_finish(connection->server->env, connection->stream);
    end_connection(connection);
}

static void log_closing(struct connection *connection, enum server_cause cause, const char *reason)
{
    struct server *server = connection->server;
    log_line_limited(env_logger(server->env), &server->log_limits[cause], env_now_us(server->env), server_cause_text(cause), "connection",
                     "closed %s on listener %s: %s", connection_peer(connection), connection->listener->name, reason);
}

void connection_refuse(struct connection *connection, enum server_cause cause, const char *format, ...)
{
    char reason[LOG_LINE_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    log_closing(connection, cause, reason);
    connection_close(connection);
}

/* ---- answers ------------------------------------------------------------------------------------------------------- */

static bool counts_as_pending(const struct request *request)
{
    return api_is_known(request->api_key) && request->api_key != API_FETCH && request->api_key != API_SHARE_FETCH;
}

void request_hold_memory(struct request *request, int64_t bytes)
{
    if (!request->connection || !counts_as_pending(request)) return;
    relief_add_pending(request->connection, bytes - request->pending_bytes, 0);
    request->pending_bytes = bytes;
}

static void write_answer(struct connection *connection, const struct request *request, const struct env_piece *pieces, size_t count)
{
    int64_t size = 4, in_memory = FRAME_HEADER_BYTES;
    for (size_t i = 0; i < count; i++) {
        size += pieces[i].length;
        if (pieces[i].buf) in_memory += pieces[i].length;
    }
    ASSERT(size <= INT32_MAX);
    struct env_piece first = {.length = FRAME_HEADER_BYTES};
    if (request->has_header_room) {
        ASSERT(count > 0 && pieces->position == FRAME_HEADER_BYTES);
        first.buf = pieces->buf;
        first.length += pieces->length;
        pieces++;
        count--;
    } else {
        first.buf = buf_create(FRAME_HEADER_BYTES);
        first.buf->size = FRAME_HEADER_BYTES;
    }
    big_endian_store(first.buf->data, (uint32_t)size, 4);
    big_endian_store(first.buf->data + 4, (uint32_t)request->correlation_id, 4);
    env_write(connection->server->env, connection->stream, &first, 1);
    if (count) env_write(connection->server->env, connection->stream, pieces, count);
    if (counts_as_pending(request)) relief_add_pending(connection, 0, in_memory);
    connection->turn_bytes += in_memory;
    connection->server->turn_bytes += in_memory;
    bool is_too_much = relief_on_answer(connection, in_memory);
    if (is_too_much || env_stream_queued(connection->stream) > OUTPUT_BYTES_MAX) connection->is_output_full = true;
}

static void forget_request(struct connection *connection, struct request *request)
{
    list_remove(&request->node);
    ASSERT(connection->request_count > 0);
    connection->request_count--;
    if (request->pending_bytes > 0) request_hold_memory(request, 0);
    request_end_charge(request);
}

/* Sends the finished answers at the front of the queue. */
static void flush(struct connection *connection)
{
    for (struct list_node *node; (node = list_first(&connection->requests));) {
        struct request *request = CONTAINER_OF(node, struct request, node);
        if (!request->is_finished) return;
        if (request->ends_connection) {
            if (request->answer_count) write_answer(connection, request, request->answer, request->answer_count);
            request->answer_count = 0;
            env_stream_finish(connection->server->env, connection->stream);
            end_connection(connection);
            return;
        }
        forget_request(connection, request);
        if (!request->is_silent) write_answer(connection, request, request->answer, request->answer_count);
        request->answer_count = 0; /* the stream has the references */
        request_free(request);
    }
}

static bool may_start(const struct connection *connection)
{
    return connection->stream && !connection->is_ending && !connection->blocking && !connection->is_output_full &&
           connection->muted_until_us == 0 && connection->request_count < UNANSWERED_REQUESTS_MAX &&
           connection->pending_bytes <= OUTPUT_BYTES_MAX && !list_is_linked(&connection->waiting_node);
}

static void finish_connection(struct request *request, const struct env_piece *pieces, size_t count)
{
    struct connection *connection = request->connection;
    ASSERT(!request->is_finished);
    request->is_finished = true;
    if (request->stand_in) {
        stand_in_finish(request->stand_in, pieces, count);
        return;
    }
    if (connection && connection->starting == request) connection->starting = NULL;
    if (connection && connection->blocking == request) connection->blocking = NULL;
    if (connection && list_first(&connection->requests) == &request->node && !request->is_silent && !request->ends_connection) {
        forget_request(connection, request);
        write_answer(connection, request, pieces, count);
        request_free(request);
    } else {
        request->answer = mem_calloc(count, sizeof *pieces);
        if (count) memcpy(request->answer, pieces, count * sizeof *pieces);
        request->answer_count = count;
        if (!connection) {
            request_free(request);
            return;
        }
        int64_t bytes = 0;
        for (size_t i = 0; i < count; i++) bytes += pieces[i].length;
        request_hold_memory(request, bytes);
        request_release_frame(request); /* a Fetch before it may wait for days */
    }
    flush(connection);
}

/* Called after a change that may allow the connection to start its next request. */
static void after_finish(struct connection *connection)
{
    if (connection->held && !connection->is_pumping && may_start(connection)) server_make_ready(connection);
}

void request_respond(struct request *request, const struct env_piece *pieces, size_t count)
{
    struct connection *connection = request->connection;
    bool goes_on = connection && !connection->is_ending; /* an ending one may be freed below */
    finish_connection(request, pieces, count);
    if (goes_on) after_finish(connection);
}

size_t request_header_room(const struct request *request) { return request->stand_in ? 0 : FRAME_HEADER_BYTES; }

void request_respond_with_room(struct request *request, struct env_piece *pieces, size_t count)
{
    int64_t room = (int64_t)request_header_room(request);
    ASSERT(count > 0 && pieces->buf && pieces->position == 0 && pieces->length >= room);
    pieces->position = room;
    pieces->length -= room;
    request->has_header_room = room > 0;
    request_respond(request, pieces, count);
}

void request_respond_buf(struct request *request, struct buf *body)
{
    struct env_piece piece = env_piece_buf(body);
    request_respond(request, &piece, 1);
}

void request_finish(struct request *request)
{
    request->is_silent = true;
    request_respond(request, NULL, 0);
}

void request_close(struct request *request, const char *format, ...)
{
    char reason[LOG_LINE_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    if (request->connection) log_closing(request->connection, SERVER_BAD_REQUEST, reason);
    if (request->stand_in) request->stand_in->refusal = mem_strdup(reason);
    request_respond_last(request, NULL);
}

void request_respond_last(struct request *request, struct buf *body)
{
    struct env_piece piece = body ? env_piece_buf(body) : (struct env_piece){0};
    if (request->connection) request->connection->is_ending = true;
    request->ends_connection = true;
    finish_connection(request, &piece, body != NULL);
}

void request_end_connection(struct request *request) { request_respond_last(request, NULL); }

void request_unblock(struct request *request)
{
    struct connection *connection = request->connection;
    if (request->stand_in) request->stand_in->on_unblocked(request->stand_in);
    if (!connection || connection->blocking != request) return;
    connection->blocking = NULL;
    after_finish(connection);
}

void request_release_frame(struct request *request)
{
    request->body = request->client_id = SLICE_NULL;
    buf_unref(request->frame);
    request->frame = NULL;
    request_end_charge(request);
    if (request->stand_in) request->stand_in->on_frame_released(request->stand_in);
}

/* ---- requests ------------------------------------------------------------------------------------------------------ */

static struct request *parse_request(struct connection *connection, struct buf *frame, int64_t now_us)
{
    struct request *request = mem_alloc(sizeof *request);
    struct reader r = reader_make(buf_slice(frame));
    request->frame = frame;
    request->connection = connection;
    request->received_us = now_us;
    request->api_key = reader_i16(&r);
    request->api_version = reader_i16(&r);
    request->correlation_id = reader_i32(&r);
    int16_t client_id_bytes = reader_i16(&r);
    if (client_id_bytes < -1) reader_fail(&r);
    if (client_id_bytes >= 0) request->client_id = reader_bytes(&r, (size_t)client_id_bytes);
    /* The client id becomes a part of member ids, which other clients get. Some of them fail on text that is not UTF-8. */
    if (request->client_id.n) charset_mend_utf8(frame->data + (request->client_id.p - frame->data), request->client_id.n);
    request->body = slice_make(r.p, r.left);
    if (reader_ok(&r)) return request;
    request_free(request);
    return NULL;
}

static void keep_client_id(struct connection *connection, struct slice client_id)
{
    connection->client_id = mem_alloc(client_id.n + 1);
    if (client_id.n) memcpy(connection->client_id, client_id.p, client_id.n);
}

static void start_request(struct connection *connection, struct buf *frame)
{
    struct server *server = connection->server;
    if (connection->passage && passage_takes_frame(connection, buf_slice(frame))) {
        buf_unref(frame);
        return;
    }
    struct request *request = parse_request(connection, frame, env_now_us(server->env));
    if (!request) {
        connection_refuse(connection, SERVER_BAD_FRAME, "the header of a request is cut short");
        return;
    }
    if (!connection->client_id) keep_client_id(connection, cut_client_text(request->client_id));
    request->account = connection->account;
    request->charged = connection->charged;
    connection->account = NULL;
    connection->charged = 0;
    list_push_back(&connection->requests, &request->node);
    connection->request_count++;
    if (connection->passage && passage_stops_request(request)) return;
    connection->starting = request;
    enum request_progress progress = server->handler.on_request(server->handler.user, request);
    if (!connection->starting) return; /* finished inside, or the connection is gone */
    connection->starting = NULL;
    ASSERT(progress != REQUEST_DONE);
    if (progress == REQUEST_BLOCKED) connection->blocking = request;
}

/* ---- bytes --------------------------------------------------------------------------------------------------------- */

static bool may_grow(struct assembler *assembler, size_t capacity)
{
    struct connection *connection = CONTAINER_OF(assembler, struct connection, assembler);
    if (assembler->frame_size <= FRAME_CHARGE_MIN) return true;
    if (!memory_charge(connection, connection_sender(connection), (int64_t)capacity)) {
        relief_on_waiting(connection);
        return false;
    }
    int64_t (*spare_bytes)(int64_t) = connection->server->limits.spare_bytes;
    int64_t wanted = (int64_t)(capacity - (assembler->unfinished ? assembler->unfinished->size : 0));
    return capacity <= LARGE_FRAME_BYTES || !spare_bytes || wanted <= spare_bytes(wanted);
}

static void refuse_for_lack_of_memory(struct connection *connection)
{
    budget_reached(
        env_budgets(connection->server->env), BUDGET_REQUEST_BYTES,
        "the node has too little memory left for a request of %d bytes from %.200s at %s, and closes its connection: send smaller "
        "requests, or give the node more memory",
        connection->assembler.frame_size, connection_principal(connection), connection_peer(connection));
    connection_close(connection);
}

static void refuse_size(struct connection *connection)
{
    const struct assembler *assembler = &connection->assembler;
    const char *guess = assembler_guess(assembler->length);
    env_budgets(connection->server->env)->counts[BUDGET_REQUEST_BYTES] += !guess && assembler->frame_size > assembler->frame_bytes_max;
    connection_refuse(connection, SERVER_BAD_FRAME, "a frame of %d bytes is not between %d and %d (%s)%s%s", assembler->frame_size,
                      assembler->frame_bytes_min, assembler->frame_bytes_max,
                      connection_proof(connection) == PROOF_PENDING ? "sasl.server.max.receive.size"
                                                                    : "socket.request.max.bytes, or a third of the memory limit",
                      guess ? ": this looks like " : "", guess ? guess : "");
}

/* After one long turn the loop's timers come first, or a crowd could have the broker fenced. */
static bool must_queue(const struct connection *connection)
{
    const struct server *server = connection->server;
    return server->long_turn_us == env_now_us(server->env) || (connection->had_long_turn && !list_is_empty(&server->ready));
}

/* Starts the requests in *input. Stops when no request may start, or when this turn has taken TURN_TIME_NS or its answers have
 * TURN_ANSWER_BYTES: then other connections come first. */
static void pump_connection(struct connection *connection, struct slice *input)
{
    struct server *server = connection->server;
    int64_t end_ns = env_clock_ns(server->env) + TURN_TIME_NS;
    bool is_long = false;
    ASSERT(!connection->is_pumping);
    connection->is_pumping = true;
    connection->turn_bytes = 0;
    while (input->n > 0 && may_start(connection) && connection->turn_bytes < TURN_ANSWER_BYTES && !is_long) {
        if (assembler_is_idle(&connection->assembler)) connection->frame_started_us = env_now_us(connection->server->env);
        struct buf *frame = NULL;
        switch (assembler_feed(&connection->assembler, input, &frame)) {
        case ASSEMBLER_FRAME: start_request(connection, frame); break;
        case ASSEMBLER_MORE: break;
        case ASSEMBLER_NO_SPACE:
            if (!list_is_linked(&connection->waiting_node)) refuse_for_lack_of_memory(connection);
            break;
        case ASSEMBLER_BAD_SIZE: refuse_size(connection); break;
        }
        if (frame) connection->had_long_turn = is_long = env_clock_ns(server->env) > end_ns;
    }
    if (is_long) server->long_turn_us = env_now_us(server->env);
    connection->is_pumping = false;
}

static void hold_connection(struct connection *connection, struct slice rest)
{
    size_t before = connection->held ? connection->held->size - connection->held_at : 0;
    struct buf *held = buf_create(before + rest.n);
    if (before) memcpy(held->data, connection->held->data + connection->held_at, before);
    memcpy(held->data + before, rest.p, rest.n);
    held->size = before + rest.n;
    buf_unref(connection->held);
    connection->held = held;
    connection->held_at = 0;
    env_stream_pause(connection->server->env, connection->stream);
}

/* Lets the stream read the rest of an unfinished frame directly into the frame's buffer, unless held bytes come first. */
static void offer_room(struct connection *connection)
{
    uint8_t *room = NULL;
    size_t size = connection->held ? 0 : assembler_room(&connection->assembler, &room);
    env_stream_read_into(connection->stream, room, size);
}

static void on_connection_bytes(struct connection *connection, struct slice input)
{
    if (!connection->held && !must_queue(connection)) pump_connection(connection, &input);
    if (!connection->stream) {
        maybe_free(connection);
        return;
    }
    if (connection->is_ending) return;
    if (input.n > 0) hold_connection(connection, input);
    offer_room(connection);
    if (connection->held) after_finish(connection);
}

void connection_continue(struct connection *connection)
{
    if (!connection->held || !may_start(connection)) return;
    struct buf *held = connection->held;
    struct slice input = slice_make(held->data + connection->held_at, held->size - connection->held_at);
    connection->frame_started_us = env_now_us(connection->server->env);
    pump_connection(connection, &input);
    if (!connection->stream) {
        maybe_free(connection);
        return;
    }
    connection->held_at = held->size - input.n;
    if (input.n > 0) {
        after_finish(connection);
        return;
    }
    buf_unref(held);
    connection->held = NULL;
    if (connection->is_ending) return;
    offer_room(connection);
    env_stream_resume(connection->server->env, connection->stream);
}

static void on_connection_event(void *user, struct env_stream *stream, const struct env_stream_event *event)
{
    struct connection *connection = user;
    ASSERT(connection->stream == stream);
    connection->last_active_us = event->now_us;
    switch (event->type) {
    case ENV_STREAM_CONNECTED: passage_on_connected(connection); break;
    case ENV_STREAM_BYTES: on_connection_bytes(connection, event->bytes); break;
    case ENV_STREAM_DRAINED:
        connection->is_output_full = false;
        relief_on_drained(connection);
        after_finish(connection);
        break;
    case ENV_STREAM_CLOSED:
        if (event->err == ERR_TLS) passage_on_tls_failure(connection, event->bytes);
        end_connection(connection);
        break;
    }
}

static void on_unmute(struct env_timer *timer, int64_t)
{
    struct connection *connection = CONTAINER_OF(timer, struct connection, unmute);
    connection->muted_until_us = 0;
    after_finish(connection);
}

void connection_open(struct server *server, struct server_listener *listener, struct server_address *address, struct env_stream *stream,
                     struct seat *seat, bool is_own, int64_t now_us)
{
    struct connection *connection = mem_alloc(sizeof *connection);
    connection->server = server;
    connection->serial = ++server->opened_count;
    connection->listener = listener;
    connection->address = address;
    connection->stream = stream;
    connection->seat = seat;
    connection->is_own = is_own;
    connection->memory = &server->memory;
    connection->opened_us = connection->last_active_us = now_us;
    connection->notes.asked_us = now_us;
    list_init(&connection->requests);
    env_timer_init(&connection->unmute, on_unmute);
    assembler_init(&connection->assembler, FRAME_BYTES_MIN, server->limits.frame_bytes_max);
    connection->assembler.may_grow = may_grow;
    list_push_back(&server->connections, &connection->node);
    server->own_count++;
    env_stream_handle(stream, on_connection_event, connection);
    if (listener->gate && !is_own) passage_open(connection);
}

/* ---- functions for handlers -------------------------------------------------------------------------------------- */

const char *connection_peer(const struct connection *connection)
{
    return connection->acts_as.peer ? connection->acts_as.peer : connection->address->text;
}

const char *connection_listener(const struct connection *connection)
{
    return connection->acts_as.listener ? connection->acts_as.listener : connection->listener->name;
}

bool connection_is_own(const struct connection *connection) { return connection->is_own; }

bool connection_act_as(struct connection *connection, const char *principal, const char *peer, const char *listener, const char *via)
{
    if (connection->acts_as.principal) return false;
    connection->acts_as.principal = mem_strdup(principal);
    connection->acts_as.peer = mem_strdup(peer);
    connection->acts_as.listener = mem_strdup(listener);
    connection->acts_as.via = mem_strdup(via);
    return true;
}

void *connection_user(const struct connection *connection) { return connection->user; }
void connection_set_user(struct connection *connection, void *user) { connection->user = user; }
struct connection_notes *connection_notes(struct connection *connection) { return &connection->notes; }

void connection_use_reserve(struct connection *connection)
{
    ASSERT(!list_is_linked(&connection->waiting_node));
    if (connection->charged == 0) connection->memory = &connection->server->reserve;
}

void connection_mute(struct connection *connection, int64_t until_us)
{
    if (!connection->stream || until_us <= connection->muted_until_us) return;
    connection->muted_until_us = until_us;
    env_timer_set(connection->server->env, &connection->unmute, until_us);
}
