#include "proto/net/channel.h"

#include "common/assert.h"
#include "common/limits.h"
#include "common/log_limit.h"
#include "common/mem.h"
#include "common/reader.h"
#include "common/writer.h"
#include "proto/api.h"
#include "proto/codec.h"
#include "proto/errors.h"
#include "proto/net/assembler.h"
#include "proto/net/login_internal.h"
#include "proto/pb.h"

#include <stdio.h>

#define LOGIN_US          20000000
#define DOUBT_US          3000000
#define HELLO_US          INT64_C(86400000000) /* longer than any call behind it waits */
#define HELLO_VERSION     3
#define CORRELATION_BYTES 4
#define API_VERSIONS_KEY  18 /* the header of its answer never has tagged fields (KIP-511) */
/* This node chose the peer, so it trusts the announced length of answers up to this size: they get their whole buffer at once, and are read
 * into it without a copy. */
#define WHOLE_BYTES_MAX (16 << 20)

enum peer_identity { PEER_ASSUMED, PEER_DOUBTED, PEER_CONFIRMED, PEER_WRONG };

struct channel {
    struct env *env;
    struct env_stream *stream; /* NULL: broken or closed */
    struct channel_handler handler;
    struct dialer *dialer;        /* NULL: neither TLS nor SASL */
    struct dialer *failed_dialer; /* the one that it had before it fell back, or NULL */
    struct login *login;          /* under way; meanwhile calls are held back */
    struct channel_call step;     /* the login's request; only its header fields are used */
    struct env_timer login_timer; /* the deadline of the login, or the time for the next one */
    char *peer;                   /* "HOST:PORT", only with a dialer */
    uint16_t port;
    int64_t connect_timeout_us;
    char *client_id;
    struct assembler assembler;
    struct list calls;       /* unanswered, oldest first */
    struct env_piece *early; /* sent before the connection was established, or during a login */
    size_t early_count;
    int32_t next_correlation_id;
    struct typed_call hello; /* of channel_expect_broker(), like the next two */
    int32_t expected_broker_id;
    struct log_limit *wrong_broker_lines;
    enum peer_identity identity;
    int64_t doubted_us;           /* since when the identity is PEER_DOUBTED */
    struct env_timer doubt_timer; /* breaks the channel outside its owner's calls */
    bool is_connected;
    bool is_closed; /* by the owner: no more callbacks */
    bool is_busy;   /* a callback runs: the channel may be freed only afterwards */
};

static void channel_free(struct channel *channel)
{
    ASSERT(list_is_empty(&channel->calls));
    for (size_t i = 0; i < channel->early_count; i++) {
        buf_unref(channel->early[i].buf);
        env_file_unref(channel->early[i].file);
    }
    mem_free(channel->early);
    env_timer_clear(channel->env, &channel->login_timer);
    env_timer_clear(channel->env, &channel->doubt_timer);
    login_destroy(channel->login);
    if (channel->failed_dialer) channel->failed_dialer->fallen_back_count--;
    mem_free(channel->peer);
    assembler_deinit(&channel->assembler);
    mem_free(channel->client_id);
    mem_free(channel);
}

static void forget_channel(struct channel_call *call)
{
    ASSERT(call->channel != NULL);
    env_timer_clear(call->channel->env, &call->timer);
    list_remove(&call->node);
    call->channel = NULL;
}

void channel_cancel(struct channel_call *call)
{
    if (call->channel) forget_channel(call);
}

void channel_close(struct channel *channel)
{
    for (struct list_node *node; (node = list_first(&channel->calls));) forget_channel(CONTAINER_OF(node, struct channel_call, node));
    if (channel->stream) env_stream_close(channel->env, channel->stream);
    channel->stream = NULL;
    channel->is_closed = true;
    if (!channel->is_busy) channel_free(channel);
}

void channel_clear_pointer(void *user, struct channel *channel, enum err, int64_t)
{
    (void)channel;
    *(struct channel **)user = NULL;
}

static void on_channel_event(void *user, struct env_stream *stream, const struct env_stream_event *event);

/* No call has left yet, so they all wait for the new stream. A peer without TLS may answer a handshake by closing. */
static bool fall_back(struct channel *channel, enum err err)
{
    if (!channel->dialer || !channel->dialer->may_fall_back || channel->is_connected) return false;
    if (err != ERR_TLS && err != ERR_LOGIN && err != ERR_RESET) return false;
    char *host = mem_strndup(channel->peer, (size_t)(strrchr(channel->peer, ':') - channel->peer));
    int32_t frame_bytes_max = channel->assembler.frame_bytes_max;
    env_timer_clear(channel->env, &channel->login_timer);
    login_destroy(channel->login);
    channel->login = NULL;
    channel->failed_dialer = channel->dialer;
    channel->failed_dialer->fallen_back_count++;
    channel->dialer = NULL;
    assembler_deinit(&channel->assembler);
    assembler_init(&channel->assembler, CORRELATION_BYTES, frame_bytes_max);
    channel->assembler.whole_max = WHOLE_BYTES_MAX;
    channel->stream = env_connect(channel->env, host, channel->port, channel->connect_timeout_us, on_channel_event, channel);
    mem_free(host);
    return true;
}

/* The stream is gone. Ends all calls, then reports on_closed(). */
static void break_off(struct channel *channel, enum err err, int64_t now_us)
{
    if (fall_back(channel, err)) return;
    enum err told = err == ERR_TIMEOUT ? ERR_RESET : err; /* to a call, ERR_TIMEOUT means an open channel */
    channel->stream = NULL;
    channel->is_connected = false;
    channel->is_busy = true;
    for (struct list_node *node; (node = list_first(&channel->calls));) {
        struct channel_call *call = CONTAINER_OF(node, struct channel_call, node);
        forget_channel(call);
        call->done(call, told, NULL, SLICE_NULL, now_us);
    }
    if (!channel->is_closed) channel->handler.on_closed(channel->handler.user, channel, err, now_us);
    channel_free(channel);
}

/* ---- the peer's identity ------------------------------------------------------------------------------------------- */

static void on_doubt_timer(struct env_timer *timer, int64_t now_us)
{
    struct channel *channel = CONTAINER_OF(timer, struct channel, doubt_timer);
    env_mark(channel->env, "a connection to a doubtful peer was closed");
    env_stream_close(channel->env, channel->stream);
    break_off(channel, ERR_WRONG_PEER, now_us);
}

void channel_doubt_peer(struct channel *channel)
{
    int64_t now_us = env_now_us(channel->env);
    if (channel->identity != PEER_DOUBTED) channel->doubted_us = now_us;
    channel->identity = PEER_DOUBTED;
    if (now_us - channel->doubted_us >= DOUBT_US) env_timer_set(channel->env, &channel->doubt_timer, now_us);
}

static void end_doubt(struct channel *channel, enum peer_identity identity)
{
    channel->identity = identity;
    env_timer_clear(channel->env, &channel->doubt_timer);
}

static bool denies_role(int32_t code)
{
    return code == KAFKA_NOT_CONTROLLER || code == KAFKA_INCONSISTENT_CLUSTER_ID || code == KAFKA_NOT_LEADER_OR_FOLLOWER ||
           code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

void channel_note_error_code(struct channel *channel, int32_t error_code)
{
    if (channel->identity == PEER_CONFIRMED) return;
    if (denies_role(error_code)) channel_doubt_peer(channel);
    if (error_code == KAFKA_NONE) end_doubt(channel, PEER_ASSUMED);
}

void channel_note_leaders_answer(struct channel *channel, int32_t error_code)
{
    if (error_code == KAFKA_NONE)
        end_doubt(channel, PEER_CONFIRMED);
    else
        channel_note_error_code(channel, error_code);
}

static void on_hello_answer(struct typed_call *call, enum err err, const void *message, int64_t now_us)
{
    struct channel *channel = CONTAINER_OF(call, struct channel, hello);
    const struct api_versions_response *response = message;
    if (err || response->error_code != KAFKA_REBOOTSTRAP_REQUIRED) return;
    channel->identity = PEER_WRONG;
    log_line_limited(env_logger(channel->env), channel->wrong_broker_lines, now_us, "connections that reached the wrong broker", "channel",
                     "closed the connection to %s, because the node there is not broker %d of this cluster; if this goes on, check that "
                     "broker's advertised.listeners and the DNS record of its name",
                     env_stream_peer(channel->stream), channel->expected_broker_id);
}

void channel_expect_broker(struct channel *channel, const char *cluster_id, int32_t node_id, struct log_limit *lines)
{
    const struct api_versions_request request = {.client_software_name = SLICE_LITERAL("skiff-broker"),
                                                 .client_software_version = SLICE_LITERAL("1"),
                                                 .skiff_cluster_id = slice_str(cluster_id),
                                                 .skiff_node_id = node_id};
    ASSERT(list_is_empty(&channel->calls));
    channel->expected_broker_id = node_id;
    channel->wrong_broker_lines = lines;
    channel->hello = (struct typed_call){.api_key = API_VERSIONS_KEY, .api_version = HELLO_VERSION, .done = on_hello_answer};
    enum err err = channel_request(channel, &channel->hello, &request, HELLO_US);
    ASSERT(err == ERR_OK);
}

/* ---- becoming ready ------------------------------------------------------------------------------------------------ */

static struct buf *request_header(const struct channel *channel, const struct channel_call *call, int64_t body_bytes)
{
    struct slice client_id = slice_str(channel->client_id);
    struct writer w;
    writer_init(&w, 4 + 10 + client_id.n + 1);
    int64_t size = 10 + (int64_t)client_id.n + (call->is_flexible ? 1 : 0) + body_bytes;
    ASSERT(size <= INT32_MAX);
    writer_i32(&w, (int32_t)size);
    writer_i16(&w, call->api_key);
    writer_i16(&w, call->api_version);
    writer_i32(&w, call->correlation_id);
    writer_i16(&w, (int16_t)client_id.n);
    writer_bytes(&w, client_id);
    if (call->is_flexible) writer_u8(&w, 0); /* no tagged fields */
    return writer_take(&w);
}

/* Lets the calls leave that were held back. To be called while the channel is busy. */
static void on_channel_ready(struct channel *channel, int64_t now_us)
{
    bool is_first = !channel->is_connected;
    channel->is_connected = true;
    if (channel->early_count) env_write(channel->env, channel->stream, channel->early, channel->early_count);
    mem_free(channel->early);
    channel->early = NULL;
    channel->early_count = 0;
    if (is_first && channel->handler.on_connected) channel->handler.on_connected(channel->handler.user, channel, now_us);
}

static void send_login_step(struct channel *channel)
{
    struct buf *body = login_take_request(channel->login, &channel->step);
    struct env_piece pieces[] = {env_piece_buf(request_header(channel, &channel->step, (int64_t)body->size)), env_piece_buf(body)};
    env_write(channel->env, channel->stream, pieces, 2);
}

static void on_login_ticket(void *user, const struct kerberos_step *ticket)
{
    struct channel *channel = user;
    if (login_take_ticket(channel->login, ticket, channel->peer)) {
        send_login_step(channel);
        return;
    }
    env_stream_close(channel->env, channel->stream);
    break_off(channel, ERR_LOGIN, env_now_us(channel->env));
}

/* The login's requests overtake calls that have their ids already, so they get an id far from all of those. */
static void begin_channel_login(struct channel *channel, int64_t now_us)
{
    channel->login = login_create(channel->dialer);
    channel->step.correlation_id = (int32_t)((uint32_t)channel->next_correlation_id + (1u << 30));
    env_timer_set(channel->env, &channel->login_timer, now_us + LOGIN_US);
    if (!login_requests_ticket(channel->login, channel->peer, on_login_ticket, channel)) send_login_step(channel);
}

static void on_login_timer(struct env_timer *timer, int64_t now_us)
{
    struct channel *channel = CONTAINER_OF(timer, struct channel, login_timer);
    if (!channel->login) {
        begin_channel_login(channel, now_us);
        return;
    }
    env_stream_close(channel->env, channel->stream);
    break_off(channel, ERR_TIMEOUT, now_us);
}

/* A session with a lifetime is renewed when most of that has passed (KIP-368). */
static enum err on_login_answer(struct channel *channel, struct slice body, int64_t now_us)
{
    int64_t lifetime_ms = 0;
    enum sasl_verdict verdict = login_on_answer(channel->login, body, channel->peer, &lifetime_ms);
    if (verdict == SASL_GOES_ON) send_login_step(channel);
    if (verdict != SASL_ACCEPTED) return verdict == SASL_GOES_ON ? ERR_OK : ERR_LOGIN;
    login_destroy(channel->login);
    channel->login = NULL;
    env_timer_clear(channel->env, &channel->login_timer);
    if (lifetime_ms > 0 && lifetime_ms < INT32_MAX) env_timer_set(channel->env, &channel->login_timer, now_us + lifetime_ms * 750);
    on_channel_ready(channel, now_us);
    return ERR_OK;
}

static void on_channel_connected(struct channel *channel, int64_t now_us)
{
    if (dialer_has_login(channel->dialer)) {
        begin_channel_login(channel, now_us);
        return;
    }
    channel->is_busy = true;
    on_channel_ready(channel, now_us);
    channel->is_busy = false;
    if (channel->is_closed) channel_free(channel);
}

/* ---- answers ------------------------------------------------------------------------------------------------------- */

static void skip_tagged_fields(struct reader *r)
{
    uint32_t count = reader_uvarint32(r);
    if (count > TAG_COUNT_MAX) reader_fail(r);
    for (uint32_t i = 0; i < count && reader_ok(r); i++) {
        (void)reader_uvarint32(r);
        (void)reader_bytes(r, reader_uvarint32(r));
    }
}

/* ERR_CORRUPT: the frame is not the answer to any call. */
static enum err on_frame(struct channel *channel, struct buf *frame, int64_t now_us)
{
    struct reader r = reader_make(buf_slice(frame));
    int32_t correlation_id = reader_i32(&r);
    if (channel->login && correlation_id == channel->step.correlation_id) return on_login_answer(channel, slice_make(r.p, r.left), now_us);
    struct list_node *node = list_first(&channel->calls);
    struct channel_call *call = node ? CONTAINER_OF(node, struct channel_call, node) : NULL;
    int32_t oldest = call ? call->correlation_id : channel->next_correlation_id;
    /* Answers come in the order of the calls. An id that is older than the oldest call's belongs to a call that timed out or was cancelled.
     * The sign of the difference is right even when ids wrap. */
    if ((int32_t)((uint32_t)correlation_id - (uint32_t)oldest) < 0) return ERR_OK;
    if (!call || correlation_id != oldest) return ERR_CORRUPT;
    if (call->is_flexible && call->api_key != API_VERSIONS_KEY) skip_tagged_fields(&r);
    if (!reader_ok(&r)) return ERR_CORRUPT;
    forget_channel(call);
    call->done(call, ERR_OK, frame, slice_make(r.p, r.left), now_us);
    return channel->identity == PEER_WRONG ? ERR_WRONG_PEER : ERR_OK;
}

static void on_channel_bytes(struct channel *channel, struct slice input, int64_t now_us)
{
    enum err err = ERR_OK;
    channel->is_busy = true;
    while (!err && channel->stream && input.n > 0) {
        struct buf *frame = NULL;
        enum assembler_result result = assembler_feed(&channel->assembler, &input, &frame);
        if (result != ASSEMBLER_MORE) err = result == ASSEMBLER_FRAME ? on_frame(channel, frame, now_us) : ERR_CORRUPT;
        buf_unref(frame);
    }
    channel->is_busy = false;
    if (channel->is_closed) {
        channel_free(channel);
    } else if (!err) {
        uint8_t *room = NULL;
        size_t size = assembler_room(&channel->assembler, &room);
        env_stream_read_into(channel->stream, room, size);
    } else {
        if (err == ERR_CORRUPT)
            log_line(env_logger(channel->env), LOG_WARN, "channel", "closed the connection to %s: its response is malformed",
                     env_stream_peer(channel->stream));
        env_stream_close(channel->env, channel->stream);
        break_off(channel, err, now_us);
    }
}

static void on_channel_event(void *user, struct env_stream *stream, const struct env_stream_event *event)
{
    struct channel *channel = user;
    ASSERT(channel->stream == stream);
    switch (event->type) {
    case ENV_STREAM_CONNECTED: on_channel_connected(channel, event->now_us); break;
    case ENV_STREAM_BYTES: on_channel_bytes(channel, event->bytes, event->now_us); break;
    case ENV_STREAM_DRAINED: break;
    case ENV_STREAM_CLOSED:
        if (event->err == ERR_TLS) dialer_complain(channel->dialer, "TLS with %s has failed: %.*s", channel->peer, SLICE_ARG(event->bytes));
        break_off(channel, event->err, event->now_us);
        break;
    }
}

static struct channel *create_channel(struct env *env, const char *client_id, int32_t frame_bytes_max,
                                      const struct channel_handler *handler)
{
    ASSERT(handler->on_closed != NULL);
    struct channel *channel = mem_alloc(sizeof *channel);
    channel->env = env;
    channel->handler = *handler;
    channel->client_id = mem_strdup(client_id);
    ASSERT(strlen(client_id) <= CLIENT_ID_MAX);
    list_init(&channel->calls);
    assembler_init(&channel->assembler, CORRELATION_BYTES, frame_bytes_max);
    channel->assembler.whole_max = WHOLE_BYTES_MAX;
    env_timer_init(&channel->login_timer, on_login_timer);
    env_timer_init(&channel->doubt_timer, on_doubt_timer);
    return channel;
}

struct channel *channel_adopt(struct env *env, struct env_stream *stream, const char *client_id, int32_t frame_bytes_max,
                              const struct channel_handler *handler)
{
    struct channel *channel = create_channel(env, client_id, frame_bytes_max, handler);
    channel->stream = stream;
    channel->is_connected = true;
    env_stream_handle(stream, on_channel_event, channel);
    return channel;
}

struct env_stream *channel_release(struct channel *channel)
{
    struct env_stream *stream = channel->stream;
    env_stream_read_into(stream, NULL, 0);
    channel->stream = NULL;
    channel_close(channel);
    return stream;
}

struct channel *channel_open(struct env *env, struct dialer *dialer, const char *host, uint16_t port, const char *client_id,
                             int64_t connect_timeout_us, int32_t frame_bytes_max, const struct channel_handler *handler)
{
    struct channel *channel = create_channel(env, client_id, frame_bytes_max, handler);
    channel->stream = env_connect(env, host, port, connect_timeout_us, on_channel_event, channel);
    if (!dialer) return channel;
    char peer[HOST_MAX + 8];
    (void)snprintf(peer, sizeof peer, "%s:%u", host, port);
    channel->dialer = dialer;
    channel->peer = mem_strdup(peer);
    channel->port = port;
    channel->connect_timeout_us = connect_timeout_us;
    if (dialer->tls) env_stream_start_tls(channel->stream, dialer->tls, dialer->tls_name ? dialer->tls_name : host, false);
    return channel;
}

/* ---- requests ------------------------------------------------------------------------------------------------------ */

static void write_pieces(struct channel *channel, const struct env_piece *pieces, size_t count)
{
    if (channel->is_connected && !channel->login) {
        env_write(channel->env, channel->stream, pieces, count);
        return;
    }
    channel->early = mem_realloc(channel->early, channel->early_count + count, sizeof *pieces);
    memcpy(channel->early + channel->early_count, pieces, count * sizeof *pieces);
    channel->early_count += count;
}

static void on_channel_timeout(struct env_timer *timer, int64_t now_us)
{
    struct channel_call *call = CONTAINER_OF(timer, struct channel_call, timer);
    forget_channel(call);
    call->done(call, ERR_TIMEOUT, NULL, SLICE_NULL, now_us);
}

void channel_send(struct channel *channel, struct channel_call *call, const struct env_piece *pieces, size_t count, int64_t timeout_us)
{
    ASSERT(channel->stream != NULL);
    ASSERT(call->channel == NULL);
    ASSERT(call->done != NULL);
    call->channel = channel;
    call->correlation_id = channel->next_correlation_id;
    channel->next_correlation_id = (int32_t)((uint32_t)channel->next_correlation_id + 1);
    list_push_back(&channel->calls, &call->node);
    env_timer_init(&call->timer, on_channel_timeout);
    env_timer_set(channel->env, &call->timer, env_now_us(channel->env) + timeout_us);
    int64_t body_bytes = 0;
    for (size_t i = 0; i < count; i++) body_bytes += pieces[i].length;
    struct env_piece header = env_piece_buf(request_header(channel, call, body_bytes));
    write_pieces(channel, &header, 1);
    if (count) write_pieces(channel, pieces, count);
}

/* ---- typed calls ---- */

static enum err decode_typed_response(const struct typed_call *call, struct slice body, struct arena *arena, void **response)
{
    if (call->protobuf) {
        arena->cap = arena->used + pb_unpack_budget(body.n);
        *response = pb_unpack(call->protobuf, body, arena);
        return *response ? ERR_OK : ERR_CORRUPT;
    }
    enum kmsg kmsg = api_response(call->api_key);
    *response = arena_alloc(arena, codec_struct_size(kmsg));
    arena->cap = arena->used + codec_decode_budget(body.n);
    return codec_decode_exact(kmsg, call->api_version, body, arena, *response);
}

static void on_typed_response(struct channel_call *raw, enum err err, struct buf *, struct slice body, int64_t now_us)
{
    struct typed_call *call = CONTAINER_OF(raw, struct typed_call, call);
    LOCAL_ARENA(scratch, SIZE_MAX);
    struct arena *arena = call->arena ? call->arena : &scratch;
    size_t cap = arena->cap;
    void *response = NULL;
    if (!err) err = decode_typed_response(call, call->arena ? arena_copy(arena, body) : body, arena, &response);
    arena->cap = cap;
    call->done(call, err, err ? NULL : response, now_us);
}

enum err channel_request(struct channel *channel, struct typed_call *call, const void *request, int64_t timeout_us)
{
    struct writer w = {0};
    call->call = (struct channel_call){.api_key = call->api_key, .api_version = call->api_version, .done = on_typed_response};
    if (!call->protobuf) {
        enum kmsg kmsg = api_request(call->api_key);
        writer_init(&w, 256);
        enum err err = codec_encode(kmsg, call->api_version, request, &w);
        if (err) {
            writer_deinit(&w);
            return err;
        }
        call->call.is_flexible = codec_is_flexible(kmsg, call->api_version);
    }
    struct env_piece piece = env_piece_buf(call->protobuf ? pb_pack(request) : writer_take(&w));
    channel_send(channel, &call->call, &piece, 1, timeout_us);
    return ERR_OK;
}
