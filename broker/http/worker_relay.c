/* The steps of a call, of which there is one at a time:
 *
 *   to a node        connect and log in --> ActAs, for a user --> reply
 *   to a registry    the same at its broker --> ApiVersions, for the port --> connect --> reply */
#include "broker/http/worker_relay.h"

#include "broker/http/worker_dialer.h"
#include "common/checked.h"
#include "common/io/io.h"
#include "common/mem.h"
#include "common/os/os.h"
#include "gen/act_as.pb-c.h"
#include "proto/api.h"
#include "proto/codec.h"
#include "proto/net/channel.h"
#include "proto/pb.h"
#include "proto/private_api.h"

#include <stdio.h>
#include <unistd.h>

#define CLIENT_ID         "skiff"
#define FRAME_BYTES_MAX   (1 << 20)
#define QUEUED_BYTES_MAX  65536
#define PAIRS_MAX         (BROKERS_MAX + 64)
#define TICKET_CHARS_MAX  1023
#define VERSIONS_VERSION  3 /* of ApiVersions: the first with a software name */
#define HTTP_STATUS_LIMIT 600
#define WORKER_US         ((int64_t)PAGE_SECONDS_MAX * 1000000)

#define NOT_A_NODE "%s:%u does not let this node act for its users: add the inter-broker user to super.users there, and see its log"

struct relay_pair {
    struct list_node node;
    struct worker_relay *relay;
    struct env_stream *worker, *server;
    const char *authorization; /* goes behind the first line that the worker sends; afterwards NULL */
};

struct worker_relay {
    struct logger logger;
    struct io *io;
    struct env *env;
    struct worker_dialer dialer;
    const char *address;
    int socket;
    struct env_stream *calls; /* of `socket`; NULL: closed */
    struct env_timer deadline;
    unsigned status;
    struct list pairs;
    size_t pair_count;
    /* The call under way. */
    struct page_call call;
    size_t call_bytes;
    struct env_timer timeout;
    struct dial_target target;
    struct channel *channel;
    struct typed_call request;
    struct env_stream *registry;
    struct registry_login registry_login;
    /* What the broker at `target` has said. It serves the next calls for the same registry. */
    char ticket[TICKET_CHARS_MAX + 1];
    uint16_t registry_port;
    enum security_protocol registry_protocol;
};

/* ---- bytes ---- */

static void close_relay_pair(struct relay_pair *pair)
{
    struct worker_relay *relay = pair->relay;
    if (pair->server) env_stream_close(relay->env, pair->server);
    if (pair->worker) env_stream_finish(relay->env, pair->worker);
    list_remove(&pair->node);
    relay->pair_count--;
    mem_free(pair);
}

static void write_to_stream(struct env *env, struct env_stream *stream, struct slice bytes)
{
    if (bytes.n == 0) return;
    struct env_piece piece = env_piece_buf(buf_copy(bytes));
    env_write(env, stream, &piece, 1);
}

/* A request without the header could get the rights of the console's certificate. So the connection has one request, and its first line
 * must come whole and end only once. Returns the bytes behind that line, or null. */
static struct slice add_authorization(struct relay_pair *pair, struct slice bytes)
{
    const uint8_t *end = memchr(bytes.p, '\n', bytes.n);
    if (!end || end < bytes.p + 2 || memchr(bytes.p, '\r', bytes.n) != end - 1) return SLICE_NULL;
    size_t size = (size_t)(end - bytes.p) + 1;
    struct slice parts[] = {slice_make(bytes.p, size), SLICE_LITERAL("Connection: close\r\nAuthorization: "),
                            slice_str(pair->authorization), SLICE_LITERAL("\r\n")};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) write_to_stream(pair->relay->env, pair->server, parts[i]);
    pair->authorization = NULL;
    return slice_make(end + 1, bytes.n - size);
}

static void on_pair_event(void *user, struct env_stream *stream, const struct env_stream_event *event)
{
    struct relay_pair *pair = user;
    struct env *env = pair->relay->env;
    bool is_of_worker = stream == pair->worker;
    struct env_stream *other = is_of_worker ? pair->server : pair->worker;
    if (event->type == ENV_STREAM_CLOSED) {
        *(is_of_worker ? &pair->worker : &pair->server) = NULL;
        close_relay_pair(pair);
    } else if (event->type == ENV_STREAM_BYTES) {
        struct slice bytes = is_of_worker && pair->authorization ? add_authorization(pair, event->bytes) : event->bytes;
        write_to_stream(env, other, bytes);
        if (env_stream_queued(other) > QUEUED_BYTES_MAX) env_stream_pause(env, stream);
        if (slice_is_null(bytes)) close_relay_pair(pair);
    } else {
        env_stream_resume(env, other);
    }
}

/* ---- the end of a call ---- */

static void abandon_call(struct worker_relay *relay)
{
    if (relay->channel) channel_close(relay->channel);
    if (relay->registry) env_stream_close(relay->env, relay->registry);
    relay->channel = NULL;
    relay->registry = NULL;
    relay->call_bytes = 0;
    env_timer_clear(relay->env, &relay->timeout);
}

/* `socket` is -1 after a failure. */
static void reply_to_call(struct worker_relay *relay, enum err err, struct slice reason, int socket)
{
    struct page_reply reply = {.err = err};
    union page_socket_space space = {.header = {.cmsg_len = CMSG_LEN(sizeof socket), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
    struct msghdr message = {.msg_iov = &(struct iovec){&reply, sizeof reply}, .msg_iovlen = 1};
    (void)snprintf(reply.reason, sizeof reply.reason, "%.*s", SLICE_ARG(reason));
    memcpy(CMSG_DATA(&space.header), &socket, sizeof socket);
    if (socket >= 0) message.msg_control = &space, message.msg_controllen = sizeof space;
    abandon_call(relay);
    if (!relay->calls || sendmsg(relay->socket, &message, 0) != (ssize_t)sizeof reply) io_stop(relay->io);
}

static void fail_call(struct worker_relay *relay, enum err err, const char *reason) { reply_to_call(relay, err, slice_str(reason), -1); }

static void give_stream_to_worker(struct worker_relay *relay, struct env_stream *stream, const char *authorization)
{
    int ends[2];
    if (relay->pair_count >= PAIRS_MAX || os_socket_pair(ends) != 0) {
        env_stream_close(relay->env, stream);
        fail_call(relay, ERR_LIMIT, "");
        return;
    }
    struct relay_pair *pair = mem_alloc(sizeof *pair);
    *pair = (struct relay_pair){.relay = relay, .server = stream, .authorization = authorization};
    pair->worker = io_adopt_socket(relay->io, ends[0], on_pair_event, pair);
    env_stream_handle(stream, on_pair_event, pair);
    list_push_back(&relay->pairs, &pair->node);
    relay->pair_count++;
    reply_to_call(relay, ERR_OK, SLICE_LITERAL(""), ends[1]);
    (void)close(ends[1]);
}

/* ---- a registry ---- */

static void on_registry_event(void *user, struct env_stream *stream, const struct env_stream_event *event)
{
    struct worker_relay *relay = user;
    if (event->type != ENV_STREAM_CONNECTED && event->type != ENV_STREAM_CLOSED) return;
    relay->registry = NULL;
    if (event->type == ENV_STREAM_CONNECTED)
        give_stream_to_worker(relay, stream, relay->registry_login.authorization);
    else
        reply_to_call(relay, event->err ? event->err : ERR_RESET, event->err == ERR_TLS ? event->bytes : SLICE_LITERAL(""), -1);
}

static void connect_to_registry(struct worker_relay *relay)
{
    const char *host = relay->target.advertised_host;
    if (!worker_dialer_for_registry(&relay->dialer, relay->registry_protocol, relay->ticket, &relay->registry_login)) {
        fail_call(relay, ERR_TLS, relay->dialer.failure);
        return;
    }
    relay->registry = env_connect(relay->env, relay->target.registry_host, relay->registry_port, WORKER_US, on_registry_event, relay);
    if (relay->registry_login.tls) env_stream_start_tls(relay->registry, relay->registry_login.tls, host, false);
}

static void on_registry_named(struct typed_call *call, enum err err, const void *response, int64_t)
{
    struct worker_relay *relay = CONTAINER_OF(call, struct worker_relay, request);
    const struct api_versions_response *versions = response;
    if (err || versions->skiff_registry_port == 0) {
        fail_call(relay, err ? err : ERR_NOT_FOUND, "");
        return;
    }
    relay->registry_port = (uint16_t)versions->skiff_registry_port;
    relay->registry_protocol = (enum security_protocol)versions->skiff_registry_protocol;
    channel_close(relay->channel);
    relay->channel = NULL;
    connect_to_registry(relay);
}

/* ---- a node ---- */

static void send_relay_request(struct worker_relay *relay, struct typed_call call, const void *request)
{
    relay->request = call;
    enum err err = channel_request(relay->channel, &relay->request, request, WORKER_US);
    if (err) fail_call(relay, err, "");
}

static void go_on_as_visitor(struct worker_relay *relay)
{
    if (relay->call.kind == PAGE_CALL_NODE) {
        struct env_stream *stream = channel_release(relay->channel);
        relay->channel = NULL;
        give_stream_to_worker(relay, stream, NULL);
        return;
    }
    struct api_versions_request request = {
        .client_software_name = SLICE_LITERAL(PRIVATE_SOFTWARE_NAME), .client_software_version = SLICE_LITERAL("console"), .node_id = -1};
    send_relay_request(relay, (struct typed_call){API_API_VERSIONS, VERSIONS_VERSION, .done = on_registry_named}, &request);
}

static void on_acting_for_user(struct typed_call *call, enum err err, const void *response, int64_t)
{
    struct worker_relay *relay = CONTAINER_OF(call, struct worker_relay, request);
    if (err == ERR_RESET && !relay->target.is_own) {
        char reason[sizeof NOT_A_NODE + HOST_MAX + sizeof "65535"];
        (void)snprintf(reason, sizeof reason, NOT_A_NODE, relay->target.host, relay->target.port);
        fail_call(relay, ERR_LOGIN, reason);
        return;
    }
    if (err) {
        fail_call(relay, err, "");
        return;
    }
    (void)snprintf(relay->ticket, sizeof relay->ticket, "%s", ((const Skiff__ActAsResponse *)response)->ticket);
    go_on_as_visitor(relay);
}

static void on_node_connected(void *user, struct channel *, int64_t)
{
    struct worker_relay *relay = user;
    char principal[sizeof "User:" + PAGE_USER_MAX];
    if (!relay->dialer.user) {
        go_on_as_visitor(relay);
        return;
    }
    Skiff__ActAsRequest request;
    skiff__act_as_request__init(&request);
    (void)snprintf(principal, sizeof principal, "User:%s", relay->dialer.user->name);
    request.principal = principal;
    request.address = pb_lend(relay->address);
    if (relay->dialer.user->method != CONSOLE_CERTIFICATE) request.mechanism = pb_lend(sasl_mechanism_name(relay->dialer.user->mechanism));
    request.listener = pb_lend(relay->target.is_controller ? "" : relay->dialer.user->listener->name);
    send_relay_request(
        relay,
        (struct typed_call){PRIVATE_API_ACT_AS, PRIVATE_API_VERSION, &skiff__act_as_response__descriptor, .done = on_acting_for_user},
        &request);
}

static void on_node_closed(void *user, struct channel *, enum err err, int64_t)
{
    struct worker_relay *relay = user;
    relay->channel = NULL;
    fail_call(relay, err ? err : ERR_RESET, relay->dialer.dialers[relay->target.is_controller].failure);
}

static void connect_to_own_node(struct worker_relay *relay)
{
    struct channel_handler handler = {.on_closed = on_node_closed, .user = relay};
    int socket = worker_dialer_open_own(&relay->dialer, &relay->target);
    if (socket < 0) {
        fail_call(relay, ERR_REFUSED, "");
        return;
    }
    relay->channel = channel_adopt(relay->env, io_adopt_socket(relay->io, socket, NULL, NULL), CLIENT_ID, FRAME_BYTES_MAX, &handler);
    on_node_connected(relay, relay->channel, 0);
}

static void connect_to_node(struct worker_relay *relay)
{
    struct channel_handler handler = {on_node_connected, on_node_closed, relay};
    const char *host = relay->target.host;
    struct dialer *dialer = worker_dialer_for(&relay->dialer, &relay->target);
    if (dialer && dialer->login.mechanism == SASL_GSSAPI) host = relay->target.advertised_host; /* the ticket is for the dialed name */
    if (dialer)
        relay->channel = channel_open(relay->env, dialer, host, relay->target.port, CLIENT_ID, WORKER_US, FRAME_BYTES_MAX, &handler);
    else
        fail_call(relay, ERR_TLS, relay->dialer.failure);
}

/* ---- calls ---- */

static void on_call_timeout(struct env_timer *timer, int64_t)
{
    fail_call(CONTAINER_OF(timer, struct worker_relay, timeout), ERR_TIMEOUT, "");
}

static void begin_call(struct worker_relay *relay)
{
    const struct page_call *call = &relay->call;
    struct dial_target target = {.port = call->port};
    memcpy(target.host, call->host, HOST_MAX);
    enum err err = worker_dialer_find(&relay->dialer, &target);
    if (err) {
        fail_call(relay, err, "");
        return;
    }
    bool is_same = target.port == relay->target.port && strcmp(target.host, relay->target.host) == 0;
    relay->target = target;
    env_timer_set(relay->env, &relay->timeout, env_now_us(relay->env) + (min_i64(max_i64(call->timeout_ms, 1), WORKER_US / 1000) * 1000));
    if (call->kind != PAGE_CALL_REGISTRY || !is_same) relay->registry_port = 0;
    if (relay->registry_port)
        connect_to_registry(relay);
    else if (target.is_own && relay->dialer.user)
        connect_to_own_node(relay);
    else
        connect_to_node(relay);
}

/* A worker that sends more than one call at a time is ended. */
static void on_calls_event(void *user, struct env_stream *, const struct env_stream_event *event)
{
    struct worker_relay *relay = user;
    const struct page_call *call = &relay->call;
    if (event->type == ENV_STREAM_CLOSED) relay->calls = NULL;
    if (event->type != ENV_STREAM_BYTES || event->bytes.n > sizeof *call - relay->call_bytes) {
        io_stop(relay->io);
        return;
    }
    memcpy((uint8_t *)&relay->call + relay->call_bytes, event->bytes.p, event->bytes.n);
    relay->call_bytes += event->bytes.n;
    if (relay->call_bytes < sizeof *call) return;
    if (call->kind == PAGE_CALL_NODE || call->kind == PAGE_CALL_REGISTRY)
        begin_call(relay);
    else if (call->status >= HTTP_OK && call->status < HTTP_STATUS_LIMIT)
        relay->status = call->status;
}

/* ---- life ---- */

static void on_worker_deadline(struct env_timer *timer, int64_t) { io_stop(CONTAINER_OF(timer, struct worker_relay, deadline)->io); }

struct worker_relay *worker_relay_create(const struct site_node *node, const struct console_user *user, const char *address)
{
    struct worker_relay *relay = mem_alloc(sizeof *relay);
    relay->logger = io_stderr_logger(LOG_ERROR);
    relay->io = io_try_create(&relay->logger);
    if (!relay->io) {
        mem_free(relay);
        return NULL;
    }
    relay->env = io_env(relay->io);
    relay->address = address;
    list_init(&relay->pairs);
    env_timer_init(&relay->deadline, on_worker_deadline);
    env_timer_init(&relay->timeout, on_call_timeout);
    worker_dialer_init(&relay->dialer, node, user, relay->env);
    return relay;
}

void worker_relay_describe(struct worker_relay *relay, struct page_order *order)
{
    order->has_client_config = relay->dialer.node->config->values[CONFIG_ADMIN_HTTP_COMMAND_CONFIG].text.n > 0;
    order->is_client_config_wrong = !relay->dialer.user && !worker_dialer_read_client_config(&relay->dialer);
}

unsigned worker_relay_run(struct worker_relay *relay, int socket, enum page_source *source)
{
    io_catch_up(relay->io);
    relay->socket = socket;
    relay->calls = io_adopt_socket(relay->io, socket, on_calls_event, relay);
    env_timer_set(relay->env, &relay->deadline, env_now_us(relay->env) + WORKER_US);
    io_run(relay->io);
    *source = relay->status ? relay->call.source : PAGE_SOURCE_READ;
    return relay->status;
}

void worker_relay_destroy(struct worker_relay *relay)
{
    if (!relay) return;
    abandon_call(relay);
    env_timer_clear(relay->env, &relay->deadline);
    LIST_FOR_EACH (&relay->pairs, node) close_relay_pair(CONTAINER_OF(node, struct relay_pair, node));
    io_drop_operations(relay->io);
    worker_dialer_deinit(&relay->dialer);
    io_destroy(relay->io);
    mem_free(relay);
}
