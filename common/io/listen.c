/* Listening sockets. */
#include "common/io/io_internal.h"
#include "common/io/listen_sockets.h"
#include "common/log_limit.h"
#include "common/os/os.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#define ACCEPTS_PER_TURN 64   /* so that a storm of new connections does not starve the old ones */
#define BACKLOG          4096 /* the kernel cuts it to net.core.somaxconn */

struct io_listener {
    struct env_listener listener;
    struct io *io;
    struct list_node io_link;
    struct listen_sockets sockets;
    struct log_limit log_limit; /* for connections that were turned away */
    env_accept_fn accepted;
    void *user;
    bool is_closed, is_paused;
    size_t open_poll_count;
    uv_poll_t polls[]; /* one for each socket; `data` is the listener */
};

static struct io_listener *listener_of(const struct env_listener *listener)
{
    return CONTAINER_OF((struct env_listener *)(uintptr_t)listener, struct io_listener, listener);
}

/* ---- accepting ----------------------------------------------------------------------------------------------------- */

static int open_spare(void) { return open("/dev/null", O_RDONLY | O_CLOEXEC); }

static void log_lack_of_descriptors(struct io_listener *listener)
{
    struct io *io = listener->io;
    log_line_limited(io->env.logger, &listener->log_limit, env_now_us(&io->env), "connections refused for lack of file descriptors", "io",
                     "out of file descriptors: a new connection on port %u is refused (raise the limit, ulimit -n)",
                     listener->sockets.port);
}

/* Accepts and closes one connection when there are no descriptors left. Without this it would stay in the system's queue and wake the loop
 * again and again. */
static void turn_one_away(struct io_listener *listener, int listening_fd)
{
    struct io *io = listener->io;
    log_lack_of_descriptors(listener);
    if (io->spare_fd >= 0) close(io->spare_fd);
    int fd = os_accept(listening_fd, NULL, NULL);
    if (fd >= 0) close(fd);
    io->spare_fd = open_spare();
}

static void on_accepted(struct io_listener *listener, int fd, const struct sockaddr *peer)
{
    /* A log that cannot open a file takes its directory offline, and a crowd of connections must not cause that. */
    if (io_is_reserved_descriptor(fd)) {
        log_lack_of_descriptors(listener);
        close(fd);
        return;
    }
    struct io_stream *stream = io_stream_create(listener->io, NULL, NULL);
    io_stream_set_peer(stream, peer);
    io_stream_attach(stream, fd);
    listener->accepted(listener->user, &stream->stream, listener->io->env.now_us);
    if (!stream->stream.handler) io_stream_release(stream);
}

static void on_acceptable(uv_poll_t *poll, int, int)
{
    struct io_listener *listener = poll->data;
    int listening_fd = listener->sockets.fds[poll - listener->polls];
    io_enter(listener->io);
    for (int i = 0; i < ACCEPTS_PER_TURN && !listener->is_closed && !listener->is_paused; i++) {
        struct sockaddr_storage peer = {0};
        socklen_t size = sizeof peer;
        int fd = os_accept(listening_fd, (struct sockaddr *)&peer, &size);
        if (fd >= 0)
            on_accepted(listener, fd, (const struct sockaddr *)&peer);
        else if (errno == EMFILE || errno == ENFILE)
            turn_one_away(listener, listening_fd);
        else if (errno != EINTR && errno != ECONNABORTED)
            return;
    }
}

/* ---- to another loop ---- */

struct handed_socket {
    struct env_message message;
    struct io *target;
    struct env_handover *handover;
    int fd;
    char peer[sizeof((struct io_stream *)NULL)->peer];
};

static void on_socket_handed(struct env_message *message, int64_t now_us)
{
    struct handed_socket *handed = CONTAINER_OF(message, struct handed_socket, message);
    struct io_stream *stream = io_stream_create(handed->target, NULL, NULL);
    memcpy(stream->peer, handed->peer, sizeof stream->peer);
    io_stream_attach(stream, handed->fd);
    handed->handover->arrived(handed->handover, &stream->stream, now_us);
    if (!stream->stream.handler) io_stream_release(stream);
    mem_free(handed);
}

static void drop_handed_socket(struct env_message *message)
{
    struct handed_socket *handed = CONTAINER_OF(message, struct handed_socket, message);
    close(handed->fd);
    handed->handover->dropped(handed->handover);
    mem_free(handed);
}

void io_hand_over(struct env_stream *base, struct env *target, struct env_handover *handover)
{
    struct io_stream *stream = io_stream_of(base);
    struct handed_socket *handed = mem_alloc(sizeof *handed);
    ASSERT(!base->handler);
    *handed = (struct handed_socket){.message = {.deliver = on_socket_handed, .dropped = drop_handed_socket},
                                     .target = io_of(target),
                                     .handover = handover,
                                     .fd = io_stream_take_fd(stream)};
    memcpy(handed->peer, stream->peer, sizeof handed->peer);
    env_post(target, &handed->message);
}

/* ---- listening ----------------------------------------------------------------------------------------------------- */

static void watch(struct io_listener *listener)
{
    for (size_t i = 0; i < listener->sockets.count; i++) {
        int failed = uv_poll_start(&listener->polls[i], UV_READABLE, on_acceptable);
        ASSERT(!failed);
    }
}

enum err io_listen(struct env *env, const char *host, uint16_t port, env_accept_fn accepted, void *user, struct env_listener **out)
{
    struct io *io = io_of(env);
    struct listen_sockets sockets;
    *out = NULL;
    /* Accepted sockets inherit the tuning, which saves the calls for each connection. */
    enum err err = listen_sockets_open(&sockets, host, port, BACKLOG, io_tune_socket);
    if (err != ERR_OK) return err;
    if (io->spare_fd < 0) io->spare_fd = open_spare();
    struct io_listener *listener = mem_alloc(sizeof *listener + sockets.count * sizeof *listener->polls);
    listener->listener.ops = io_ops();
    listener->io = io;
    listener->sockets = sockets;
    listener->accepted = accepted;
    listener->user = user;
    listener->open_poll_count = sockets.count;
    list_push_back(&io->listeners, &listener->io_link);
    for (size_t i = 0; i < sockets.count; i++) {
        int failed = uv_poll_init(&io->loop, &listener->polls[i], sockets.fds[i]);
        ASSERT(!failed);
        listener->polls[i].data = listener;
    }
    watch(listener);
    *out = &listener->listener;
    return ERR_OK;
}

uint16_t io_listener_port(const struct env_listener *listener) { return listener_of(listener)->sockets.port; }

void io_listener_pause(struct env_listener *base, bool is_paused)
{
    struct io_listener *listener = listener_of(base);
    ASSERT(!listener->is_closed);
    if (listener->is_paused == is_paused) return;
    listener->is_paused = is_paused;
    if (is_paused)
        for (size_t i = 0; i < listener->sockets.count; i++) (void)uv_poll_stop(&listener->polls[i]);
    else
        watch(listener);
}

static void on_listener_closed(uv_handle_t *handle)
{
    struct io_listener *listener = handle->data;
    if (--listener->open_poll_count == 0) mem_free(listener);
}

static void close_listener(struct io_listener *listener)
{
    listener->is_closed = true;
    list_remove(&listener->io_link);
    for (size_t i = 0; i < listener->sockets.count; i++) uv_close((uv_handle_t *)&listener->polls[i], on_listener_closed);
    listen_sockets_close(&listener->sockets);
}

void io_listener_close(struct env *, struct env_listener *listener) { close_listener(listener_of(listener)); }

void io_listeners_close_all(struct io *io)
{
    LIST_FOR_EACH (&io->listeners, node) close_listener(CONTAINER_OF(node, struct io_listener, io_link));
}
