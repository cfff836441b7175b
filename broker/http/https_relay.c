#include "broker/http/https_relay.h"

#include "common/limits.h"
#include "common/mem.h"
#include "common/os/os.h"
#include "common/str.h"
#include "controller/security/node_security.h"

#include <stdio.h>
#include <sys/socket.h>

#define RELAY_QUEUED_MAX 65536
#define RELAY_STALL_US   60000000

struct https_relay {
    struct https_relay_options options;
    struct logger logger;
    struct io *io;
    struct env_tls *tls;
    bool is_tls_optional;
    struct env_listener *listener;
    struct list pairs;
    uint32_t pair_count;
    struct audit audit;
    const char *name; /* of the port, for the audit log; NULL on a loop of the caller */
};

struct relayed_pair {
    struct list_node node;
    struct https_relay *relay;
    struct env_stream *outer, *inner; /* inner is NULL during the handshake */
    /* While the client does not read, inner is paused, and so does not report that the HTTP server has given the connection up. */
    bool is_stalled;
    struct env_timer stall;
};

static void forget_relayed_pair(struct relayed_pair *pair)
{
    list_remove(&pair->node);
    pair->relay->pair_count--;
    env_timer_clear(io_env(pair->relay->io), &pair->stall);
    mem_free(pair);
}

static void close_relayed_pair(struct relayed_pair *pair)
{
    struct env *env = io_env(pair->relay->io);
    env_stream_close(env, pair->outer);
    if (pair->inner) env_stream_close(env, pair->inner);
    forget_relayed_pair(pair);
}

static void on_relayed_stall(struct env_timer *timer, int64_t) { close_relayed_pair(CONTAINER_OF(timer, struct relayed_pair, stall)); }

static void pause_relayed_stream(struct relayed_pair *pair, struct env_stream *stream)
{
    struct env *env = io_env(pair->relay->io);
    env_stream_pause(env, stream);
    if (stream != pair->inner) return;
    pair->is_stalled = true;
    env_timer_set(env, &pair->stall, env_now_us(env) + RELAY_STALL_US);
}

static void resume_relayed_stream(struct relayed_pair *pair, struct env_stream *stream)
{
    struct env *env = io_env(pair->relay->io);
    env_stream_resume(env, stream);
    if (stream != pair->inner) return;
    pair->is_stalled = false;
    env_timer_clear(env, &pair->stall);
}

static void on_relayed_event(void *user, struct env_stream *stream, const struct env_stream_event *event);

static void note_failed_handshake(struct https_relay *relay, const char *peer, struct slice reason)
{
    char text[TLS_REASON_MAX + 32];
    (void)snprintf(text, sizeof text, "TLS has failed: %.*s", SLICE_ARG(reason));
    if (relay->name) audit_stranger(&relay->audit, peer, relay->name, SLICE_NULL, text);
    if (relay->options.on_refused) relay->options.on_refused(relay->options.user, peer, reason);
}

static void connect_relayed_pair(struct relayed_pair *pair)
{
    struct https_relay *relay = pair->relay;
    int ends[2];
    if (os_socket_pair(ends) != 0) {
        close_relayed_pair(pair);
        return;
    }
    pair->inner = io_adopt_socket(relay->io, ends[0], on_relayed_event, pair);
    relay->options.serve(relay->options.user, ends[1], pair->outer);
}

static void on_relayed_event(void *user, struct env_stream *stream, const struct env_stream_event *event)
{
    struct relayed_pair *pair = user;
    struct env *env = io_env(pair->relay->io);
    struct env_stream *other = stream == pair->outer ? pair->inner : pair->outer;
    if (event->type == ENV_STREAM_CONNECTED) {
        connect_relayed_pair(pair);
    } else if (event->type == ENV_STREAM_CLOSED) {
        if (event->err == ERR_TLS && !other) note_failed_handshake(pair->relay, env_stream_peer(stream), event->bytes);
        if (other) env_stream_finish(env, other);
        forget_relayed_pair(pair);
    } else if (event->type == ENV_STREAM_BYTES) {
        struct env_piece piece = env_piece_buf(buf_copy(event->bytes));
        env_write(env, other, &piece, 1);
        if (env_stream_queued(other) > RELAY_QUEUED_MAX) pause_relayed_stream(pair, stream);
    } else if (other) {
        resume_relayed_stream(pair, other);
    }
}

/* Clients that do not finish their handshake, or do not read, must not lock the probes out. The oldest of the larger of these two groups
 * is closed, because good clients also belong to each for a moment. */
static bool make_room_in_relay(struct https_relay *relay)
{
    struct relayed_pair *shaking = NULL, *stalled = NULL;
    size_t shaking_count = 0, stalled_count = 0;
    LIST_FOR_EACH (&relay->pairs, node) {
        struct relayed_pair *pair = CONTAINER_OF(node, struct relayed_pair, node);
        if (!pair->inner && shaking_count++ == 0) shaking = pair;
        if (pair->is_stalled && stalled_count++ == 0) stalled = pair;
    }
    struct relayed_pair *oldest = stalled_count > shaking_count ? stalled : shaking;
    if (!oldest) return false;
    close_relayed_pair(oldest);
    return true;
}

static void on_https_accepted(void *user, struct env_stream *stream, int64_t)
{
    struct https_relay *relay = user;
    if (relay->pair_count >= relay->options.connections_max && !make_room_in_relay(relay)) return;
    struct relayed_pair *pair = mem_alloc(sizeof *pair);
    *pair = (struct relayed_pair){.relay = relay, .outer = stream};
    env_timer_init(&pair->stall, on_relayed_stall);
    list_push_back(&relay->pairs, &pair->node);
    relay->pair_count++;
    env_stream_handle(stream, on_relayed_event, pair);
    if (relay->tls)
        env_stream_start_tls(stream, relay->tls, NULL, relay->is_tls_optional);
    else
        connect_relayed_pair(pair);
}

static struct https_relay *create_https_relay(const struct https_relay_options *options)
{
    struct https_relay *relay = mem_alloc(sizeof *relay);
    relay->options = *options;
    list_init(&relay->pairs);
    return relay;
}

static enum err listen_for_relay(struct https_relay *relay, uint16_t *port)
{
    char host[HOST_MAX + 1];
    struct slice name;
    if (!str_parse_host_port(slice_str(relay->options.listener), &name, port)) return ERR_INVALID;
    (void)snprintf(host, sizeof host, "%.*s", SLICE_ARG(name));
    enum err err = env_listen(io_env(relay->io), host, *port, on_https_accepted, relay, &relay->listener);
    if (!err) *port = env_listener_port(relay->listener);
    return err;
}

static void close_relay_streams(struct https_relay *relay)
{
    struct env *env = io_env(relay->io);
    io_drop_operations(relay->io);
    https_relay_close_connections(relay);
    if (relay->listener) env_listener_close(env, relay->listener);
}

enum err https_relay_attach(const struct https_relay_options *options, struct io *io, struct env_tls *tls, bool is_tls_optional,
                            struct https_relay **out, uint16_t *port)
{
    struct https_relay *relay = create_https_relay(options);
    relay->io = io;
    relay->tls = tls;
    relay->is_tls_optional = is_tls_optional;
    enum err err = listen_for_relay(relay, port);
    if (err) mem_free(relay);
    *out = err ? NULL : relay;
    return err;
}

void https_relay_close_connections(struct https_relay *relay)
{
    LIST_FOR_EACH (&relay->pairs, node) close_relayed_pair(CONTAINER_OF(node, struct relayed_pair, node));
}

void https_relay_detach(struct https_relay *relay)
{
    if (relay) close_relay_streams(relay);
    mem_free(relay);
}

static enum err listen_for_https(struct https_relay *relay, const struct http_port_config *http, uint16_t *port,
                                 char reason[static CONFIG_LINE_MAX])
{
    struct tls_options tls = node_security_server_options(relay->options.config, http->name);
    char why[TLS_REASON_MAX] = "give HOST:PORT, e.g. 127.0.0.1:9644";
    struct slice name;
    enum err err = str_parse_host_port(slice_str(relay->options.listener), &name, port) ? ERR_OK : ERR_INVALID;
    if (!err) err = env_tls_create(io_env(relay->io), &tls, &relay->tls, why);
    if (!err) {
        err = listen_for_relay(relay, port);
        (void)snprintf(why, sizeof why, "%s: choose another address", err_text(err));
    }
    if (err) (void)snprintf(reason, CONFIG_LINE_MAX, "%s=%s with %s: %s", http->setting, http->address, http->tls_setting, why);
    return err;
}

static void destroy_https_relay(struct https_relay *relay)
{
    close_relay_streams(relay);
    if (relay->tls) env_tls_destroy(io_env(relay->io), relay->tls);
    io_destroy(relay->io);
    mem_free(relay);
}

enum err https_relay_open(const struct https_relay_options *options, const struct http_port_config *http, struct https_relay **out,
                          uint16_t *port, char reason[static CONFIG_LINE_MAX])
{
    struct https_relay *relay = create_https_relay(options);
    relay->logger = io_stderr_logger(LOG_INFO);
    relay->io = io_create(&relay->logger);
    relay->audit = (struct audit){.env = io_env(relay->io), .sink = options->audit, .node_id = config_node_id(options->config)};
    relay->name = http->name;
    enum err err = listen_for_https(relay, http, port, reason);
    if (err) {
        destroy_https_relay(relay);
        return err;
    }
    *out = relay;
    io_start_thread(relay->io, "https");
    return ERR_OK;
}

void https_relay_close(struct https_relay *relay)
{
    if (!relay) return;
    io_stop(relay->io);
    io_join_thread(relay->io);
    destroy_https_relay(relay);
}
