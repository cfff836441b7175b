/* Connected sockets. What is written during a turn is queued. When the turn ends, as much leaves as the socket takes, and the rest when it
 * is writable again. Reads go into the memory that the owner offers (env_stream_read_into()) or into the loop's one buffer, so an idle
 * connection has no buffer. */
#include "common/checked.h"
#include "common/io/io_internal.h"
#include "common/os/os.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#define READS_PER_TURN       4         /* of one stream, before others have their turn */
#define WRITE_BYTES_PER_TURN (4 << 20) /* the same */
#define PARTS_PER_CALL       64
#define PIECES_KEPT          4     /* a queue of this size stays allocated for the next response */
#define SEAL_IN_PLACE_BYTES  16384 /* shorter pieces are copied together, so that they share a TLS record */
#define FINISH_US            5000000

/* ---- life ---------------------------------------------------------------------------------------------------------- */

static void on_stream_deadline(struct env_timer *timer, int64_t)
{
    struct io_stream *stream = CONTAINER_OF(timer, struct io_stream, timer);
    if (stream->is_finishing)
        io_stream_release(stream);
    else
        io_stream_fail(stream, ERR_TIMEOUT);
}

struct io_stream *io_stream_create(struct io *io, env_stream_fn handler, void *user)
{
    struct io_stream *stream = mem_alloc(sizeof *stream);
    stream->stream = (struct env_stream){.ops = io_ops(), .handler = handler, .user = user};
    stream->io = io;
    stream->fd = -1;
    env_timer_init(&stream->timer, on_stream_deadline);
    list_push_back(&io->streams, &stream->io_link);
    return stream;
}

static void release_stream_pieces(struct io_stream *stream)
{
    for (; stream->count > 0; stream->count--) {
        const struct env_piece *piece = &stream->pieces[stream->first++ % stream->capacity];
        buf_unref(piece->buf);
        env_file_unref(piece->file);
    }
    mem_free(stream->pieces);
    stream->pieces = NULL;
    stream->first = stream->capacity = 0;
    stream->queued = 0;
}

static void on_poll_closed(uv_handle_t *handle) { mem_free(CONTAINER_OF((uv_poll_t *)handle, struct io_poll, poll)); }

/* The watcher lives until libuv has released it. */
int io_stream_take_fd(struct io_stream *stream)
{
    int fd = stream->fd;
    uv_close((uv_handle_t *)&stream->watch->poll, on_poll_closed);
    stream->watch->stream = NULL;
    stream->watch = NULL;
    stream->fd = -1;
    stream->mask = 0;
    return fd;
}

void io_stream_detach_fd(struct io_stream *stream)
{
    if (stream->fd >= 0) close(io_stream_take_fd(stream));
}

void io_stream_release(struct io_stream *stream)
{
    if (stream->is_closed) return;
    stream->is_closed = true;
    env_timer_clear(&stream->io->env, &stream->timer);
    io_connect_cancel(stream);
    release_stream_pieces(stream);
    if (stream->tls) tls_release(stream);
    io_stream_detach_fd(stream);
    if (list_is_linked(&stream->unsent_link)) list_remove(&stream->unsent_link);
    list_remove(&stream->io_link);
    /* A callback of this stream may be running, so the struct is freed when the turn is over. */
    list_push_back(&stream->io->dead, &stream->io_link);
}

void io_free_dead_streams(struct io *io)
{
    for (struct list_node *node; (node = list_pop_front(&io->dead));) mem_free(CONTAINER_OF(node, struct io_stream, io_link));
}

static void end_stream(struct io_stream *stream, enum err err, struct slice reason)
{
    if (stream->is_closed) return;
    env_stream_fn handler = stream->is_finishing ? NULL : stream->stream.handler;
    io_stream_release(stream);
    if (!handler) return;
    struct env_stream_event event = {.type = ENV_STREAM_CLOSED, .now_us = stream->io->env.now_us, .bytes = reason, .err = err};
    handler(stream->stream.user, &stream->stream, &event);
}

void io_stream_fail(struct io_stream *stream, enum err err) { end_stream(stream, err, SLICE_NULL); }

void io_stream_fail_tls(struct io_stream *stream, const char *reason)
{
    char copy[TLS_REASON_MAX]; /* the reason ends with the stream's TLS */
    (void)snprintf(copy, sizeof copy, "%s", reason ? reason : "");
    end_stream(stream, reason ? ERR_TLS : ERR_RESET, slice_str(copy));
}

static void mark_unsent(struct io_stream *stream)
{
    if (!list_is_linked(&stream->unsent_link)) list_push_back(&stream->io->unsent, &stream->unsent_link);
}

void io_stream_fail_later(struct io_stream *stream, enum err err)
{
    stream->pending_err = err;
    mark_unsent(stream);
}

/* ---- watching and reading ------------------------------------------------------------------------------------------ */

static void tell_stream(struct io_stream *stream, enum env_stream_event_type type, struct slice bytes)
{
    struct env_stream_event event = {.type = type, .now_us = stream->io->env.now_us, .bytes = bytes};
    stream->stream.handler(stream->stream.user, &stream->stream, &event);
}

/* Hands over the bytes that came, in the order of the parts. After the first part the owner may have closed the stream: then the second one
 * is dropped. If the owner has paused it, the second part comes all the same. */
static void tell_bytes(struct io_stream *stream, const struct iovec parts[static 2], size_t got)
{
    for (int i = 0; i < 2 && got > 0 && !stream->is_closed && !stream->is_finishing; i++) {
        size_t size = min_size(got, parts[i].iov_len);
        got -= size;
        if (size == 0) continue;
        env_stream_read_into(&stream->stream, NULL, 0);
        tell_stream(stream, ENV_STREAM_BYTES, slice_make(parts[i].iov_base, size));
    }
}

/* Reads once. Returns false if there is nothing more to read now. */
static bool read_once(struct io_stream *stream)
{
    struct io *io = stream->io;
    size_t room = stream->stream.room_size;
    /* After a pause read only a little. The owner keeps what it cannot use yet, and a large frame may have to wait for memory. */
    bool is_small = room >= sizeof io->read_buffer - CONNECTION_SPILL_BYTES || (room == 0 && !stream->is_flowing);
    size_t spill = is_small ? CONNECTION_SPILL_BYTES : sizeof io->read_buffer - room;
    struct iovec parts[] = {{stream->stream.room, room}, {io->read_buffer, spill}};
    ssize_t got = room ? readv(stream->fd, parts, 2) : recv(stream->fd, io->read_buffer, spill, 0); /* a shorter way in the kernel */
    if (got < 0) {
        if (errno == EINTR) return true;
        if (errno != EAGAIN) io_stream_fail(stream, err_of_errno(errno) == ERR_TIMEOUT ? ERR_TIMEOUT : ERR_RESET);
        return false;
    }
    if (got == 0) {
        io_stream_fail(stream, ERR_RESET);
        return false;
    }
    stream->is_flowing = (size_t)got == room + spill;
    tell_bytes(stream, parts, (size_t)got);
    return (size_t)got == room + spill;
}

static bool read_once_with_tls(struct io_stream *stream)
{
    uint8_t *room = stream->stream.room;
    size_t size = stream->stream.room_size;
    struct iovec parts[2] = {{size ? room : stream->io->read_buffer, size ? size : CONNECTION_SPILL_BYTES}};
    ssize_t got = tls_read(stream, parts[0].iov_base, parts[0].iov_len);
    if (got < 0) io_stream_fail_tls(stream, tls_failure(stream));
    if (got <= 0) return false;
    tell_bytes(stream, parts, (size_t)got);
    return tls_has_unread(stream) || stream->stream.room_size > 0;
}

static bool is_stream_reading(const struct io_stream *stream) { return !stream->is_closed && (!stream->is_paused || stream->is_finishing); }

static void read_socket(struct io_stream *stream)
{
    for (int i = 0; i < READS_PER_TURN && is_stream_reading(stream); i++)
        if (!(stream->tls && !stream->is_finishing ? read_once_with_tls(stream) : read_once(stream))) break;
    /* TCP would acknowledge only with the response. Under Nagle's algorithm a client's next request would wait for that, and miss the
     * flush. */
    if (stream->io->env.has_slow_disk && !stream->is_closed) os_acknowledge_now(stream->fd);
    if (!stream->tls || stream->is_finishing) return;
    if (!stream->is_closed) tls_expect(stream, stream->stream.room_size);
    if ((tls_has_unread(stream) && !stream->is_paused) || tls_sealed_bytes(stream) > 0) mark_unsent(stream);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct io_stream *stream = CONTAINER_OF(poll, struct io_poll, poll)->stream;
    if (!stream) return;
    io_enter(stream->io);
    if (stream->is_connecting) {
        io_connect_on_writable(stream);
        return;
    }
    if (tls_is_shaking(stream)) {
        if (status < 0) stream->mask = 0;
        tls_on_handshake_poll(stream);
        if (!stream->is_closed) io_stream_watch(stream);
        return;
    }
    if (events & UV_WRITABLE) {
        stream->is_write_blocked = false;
        mark_unsent(stream);
    }
    if (status < 0) {
        /* The socket has an error, and libuv has stopped the watcher. Reading gives the bytes that are left, and then the error. */
        stream->mask = 0;
        if (stream->is_paused && !stream->is_finishing) io_stream_fail(stream, ERR_RESET);
    }
    if (status < 0 || (events & UV_READABLE)) read_socket(stream);
    if (!stream->is_closed) io_stream_watch(stream);
}

void io_stream_watch(struct io_stream *stream)
{
    bool reads = !stream->is_connecting && (!stream->is_paused || stream->is_finishing);
    bool writes = stream->is_connecting || stream->is_write_blocked;
    int mask = tls_is_shaking(stream) ? tls_handshake_mask(stream) : (reads ? UV_READABLE : 0) | (writes ? UV_WRITABLE : 0);
    if (stream->fd < 0 || mask == stream->mask) return;
    stream->mask = mask;
    if (mask)
        uv_poll_start(&stream->watch->poll, mask, on_poll);
    else
        uv_poll_stop(&stream->watch->poll);
}

void io_stream_attach(struct io_stream *stream, int fd)
{
    ASSERT(stream->fd < 0 && fd >= 0);
    stream->fd = fd;
    stream->watch = mem_alloc(sizeof *stream->watch);
    stream->watch->stream = stream;
    int failed = uv_poll_init(&stream->io->loop, &stream->watch->poll, fd);
    ASSERT(!failed);
    io_stream_watch(stream);
}

void io_stream_set_peer(struct io_stream *stream, const struct sockaddr *address)
{
    const void *bytes = NULL;
    struct in6_addr v6;
    if (address->sa_family == AF_INET) {
        bytes = &((const struct sockaddr_in *)(const void *)address)->sin_addr;
    } else {
        memcpy(&v6, &((const struct sockaddr_in6 *)(const void *)address)->sin6_addr, sizeof v6);
        bytes = &v6;
    }
    /* ::ffff:10.0.0.1 is 10.0.0.1 that came through a socket for both families. */
    bool is_mapped = address->sa_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&v6);
    if (is_mapped) bytes = v6.s6_addr + 12;
    if (!inet_ntop(is_mapped ? AF_INET : address->sa_family, bytes, stream->peer, sizeof stream->peer)) stream->peer[0] = 0;
}

bool io_address(const char *text, char *address)
{
    struct in6_addr v6;
    struct in_addr v4;
    bool is_v4 = inet_pton(AF_INET, text, &v4) == 1;
    if (!is_v4 && inet_pton(AF_INET6, text, &v6) != 1) return false;
    if (!is_v4 && IN6_IS_ADDR_V4MAPPED(&v6)) {
        memcpy(&v4, v6.s6_addr + 12, sizeof v4);
        is_v4 = true;
    }
    return inet_ntop(is_v4 ? AF_INET : AF_INET6, is_v4 ? (const void *)&v4 : &v6, address, ENV_ADDRESS_MAX) != NULL;
}

void io_stream_connected(struct io_stream *stream)
{
    stream->is_connecting = false;
    if (stream->tls)
        tls_on_connected(stream);
    else
        io_stream_established(stream);
}

struct env_stream *io_adopt_socket(struct io *io, int fd, env_stream_fn handler, void *user)
{
    struct io_stream *stream = io_stream_create(io, handler, user);
    io_stream_attach(stream, fd);
    return &stream->stream;
}

void io_stream_established(struct io_stream *stream)
{
    env_timer_clear(&stream->io->env, &stream->timer);
    io_stream_watch(stream);
    if (stream->count > 0) mark_unsent(stream);
    if (stream->is_finishing)
        mark_unsent(stream);
    else
        tell_stream(stream, ENV_STREAM_CONNECTED, SLICE_NULL);
}

/* ---- writing ------------------------------------------------------------------------------------------------------- */

static struct env_piece *first_piece(struct io_stream *stream) { return &stream->pieces[stream->first % stream->capacity]; }

/* Removes `size` bytes, which have left, from the beginning of the queue. */
static void advance(struct io_stream *stream, int64_t size)
{
    stream->queued -= size;
    while (size > 0) {
        struct env_piece *piece = first_piece(stream);
        int64_t taken = size < piece->length ? size : piece->length;
        piece->position += taken;
        piece->length -= taken;
        size -= taken;
        if (piece->length > 0) return;
        buf_unref(piece->buf);
        env_file_unref(piece->file);
        stream->first++;
        stream->count--;
    }
}

static ssize_t send_bufs(struct io_stream *stream)
{
    struct iovec parts[PARTS_PER_CALL] NOT_ZEROED;
    uint32_t count = 0;
    for (; count < stream->count && count < PARTS_PER_CALL; count++) {
        const struct env_piece *piece = &stream->pieces[(stream->first + count) % stream->capacity];
        if (!piece->buf) break;
        parts[count] = (struct iovec){piece->buf->data + piece->position, (size_t)piece->length};
    }
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = (uint16_t)count};
    /* More follows at once: let the kernel fill the packet. */
    int flags = MSG_NOSIGNAL | (count < stream->count ? OS_MSG_MORE : 0);
    return count == 1 ? send(stream->fd, parts[0].iov_base, parts[0].iov_len, flags) : sendmsg(stream->fd, &message, flags);
}

static ssize_t send_file(struct io_stream *stream)
{
    const struct env_piece *piece = first_piece(stream);
    size_t size = piece->length < WRITE_BYTES_PER_TURN ? (size_t)piece->length : WRITE_BYTES_PER_TURN;
    return os_sendfile(stream->fd, io_fd(piece->file), piece->position, size);
}

/* A file range of the answer could not be read. The peer only sees that the connection breaks, and will ask for the same again, so log the
 * reason. */
static void say_unreadable(struct io_stream *stream, const char *why)
{
    char path[PATH_BYTES_MAX];
    bool has_path = os_path_of(io_fd(first_piece(stream)->file), path);
    log_line(env_logger(&stream->io->env), LOG_ERROR, "io", "%s cannot be read at %lld (%s): the response to %s is aborted",
             has_path ? path : "a file", (long long)first_piece(stream)->position, why, stream->peer);
}

/* Moves the front of the queue into the loop's buffer, which no read uses now. Like pread() if the first piece cannot be read. */
static ssize_t gather_pieces(struct io_stream *stream)
{
    uint8_t *into = stream->io->read_buffer;
    size_t size = 0;
    while (stream->count > 0 && size < sizeof stream->io->read_buffer) {
        const struct env_piece *piece = first_piece(stream);
        size_t wanted = min_size((size_t)piece->length, sizeof stream->io->read_buffer - size);
        ssize_t got = piece->file ? pread(io_fd(piece->file), into + size, wanted, piece->position) : (ssize_t)wanted;
        if (got <= 0) return size > 0 ? (ssize_t)size : got;
        if (piece->buf) memcpy(into + size, piece->buf->data + piece->position, wanted);
        size += (size_t)got;
        advance(stream, got);
    }
    return (ssize_t)size;
}

/* Encrypts the front of the queue. Returns how many bytes that were, or fails like send_file(). */
static ssize_t seal_pieces(struct io_stream *stream)
{
    const struct env_piece *piece = first_piece(stream);
    bool is_in_place = piece->buf && piece->length >= SEAL_IN_PLACE_BYTES;
    ssize_t size = is_in_place ? (ssize_t)min_size((size_t)piece->length, sizeof stream->io->read_buffer) : gather_pieces(stream);
    if (size <= 0) return size;
    if (!tls_seal(stream, slice_make(is_in_place ? piece->buf->data + piece->position : stream->io->read_buffer, (size_t)size))) {
        errno = EPIPE;
        return -1;
    }
    if (is_in_place) advance(stream, size);
    return size;
}

static bool has_output(const struct io_stream *stream) { return stream->count > 0 || tls_sealed_bytes(stream) > 0; }

/* Takes one step towards an empty queue. Returns how many bytes it has moved, or fails like send_file(). */
static ssize_t send_some(struct io_stream *stream, bool is_file)
{
    if (tls_sealed_bytes(stream) > 0) return tls_send_sealed(stream);
    if (tls_needs_sealing(stream)) return seal_pieces(stream);
    ssize_t result = is_file ? send_file(stream) : send_bufs(stream);
    if (result > 0) advance(stream, result);
    return result;
}

/* Writes what the socket takes. Returns false if the stream has failed. */
static bool write_socket(struct io_stream *stream)
{
    for (int64_t sent = 0; has_output(stream) && sent < WRITE_BYTES_PER_TURN;) {
        bool is_file = tls_sealed_bytes(stream) == 0 && first_piece(stream)->file != NULL;
        ssize_t result = send_some(stream, is_file);
        if (result > 0) {
            sent += result;
        } else if (result == 0 && is_file) {
            say_unreadable(stream, "it ends there");
            io_stream_fail(stream, ERR_IO);
            return false;
        } else if (result < 0 && errno == EAGAIN) {
            break;
        } else if (result < 0 && errno == EIO && is_file) {
            say_unreadable(stream, "input/output error");
            io_stream_fail(stream, ERR_IO);
            return false;
        } else if (result < 0 && errno != EINTR) {
            io_stream_fail(stream, err_of_errno(errno) == ERR_TIMEOUT ? ERR_TIMEOUT : ERR_RESET);
            return false;
        }
    }
    stream->is_write_blocked = has_output(stream);
    return true;
}

static void on_drained(struct io_stream *stream)
{
    stream->first = 0;
    if (stream->capacity > PIECES_KEPT) {
        mem_free(stream->pieces);
        stream->pieces = NULL;
        stream->capacity = 0;
    }
    if (!stream->is_finishing) {
        if (stream->tells_drained) {
            stream->tells_drained = false;
            tell_stream(stream, ENV_STREAM_DRAINED, SLICE_NULL);
        }
    } else if (!stream->is_shut_down) {
        /* If the socket were closed with unread input, the system would reset the connection, and the peer might lose our last answer. So
         * go on reading until the peer closes. */
        stream->is_shut_down = true;
        if (stream->tls) tls_say_goodbye(stream);
        shutdown(stream->fd, SHUT_WR);
    }
}

static void flush_stream(struct io_stream *stream)
{
    if (stream->pending_err != ERR_OK) {
        io_stream_fail(stream, stream->pending_err);
        return;
    }
    if (stream->is_connecting || tls_is_shaking(stream)) return;
    if (tls_has_unread(stream) && !stream->is_finishing) read_socket(stream);
    if (stream->is_closed || stream->is_write_blocked || !write_socket(stream)) return;
    if (!has_output(stream)) on_drained(stream);
    if (!stream->is_closed) io_stream_watch(stream);
}

void io_flush(struct io *io)
{
    struct list batch;
    list_init(&batch);
    for (struct list_node *node; (node = list_pop_front(&io->unsent));) list_push_back(&batch, node);
    for (struct list_node *node; (node = list_pop_front(&batch));) flush_stream(CONTAINER_OF(node, struct io_stream, unsent_link));
}

static void grow_stream(struct io_stream *stream)
{
    uint32_t capacity = stream->capacity ? stream->capacity * 2 : PIECES_KEPT;
    struct env_piece *pieces = mem_calloc(capacity, sizeof *pieces);
    for (uint32_t i = 0; i < stream->count; i++) pieces[i] = stream->pieces[(stream->first + i) % stream->capacity];
    mem_free(stream->pieces);
    stream->pieces = pieces;
    stream->first = 0;
    stream->capacity = capacity;
}

void io_stream_write(struct env *, struct env_stream *handle, const struct env_piece *pieces, size_t count)
{
    struct io_stream *stream = io_stream_of(handle);
    for (size_t i = 0; i < count; i++) {
        ASSERT(pieces[i].length >= 0 && pieces[i].position >= 0 && (pieces[i].buf != NULL) != (pieces[i].file != NULL));
        if (stream->is_closed || stream->is_finishing || pieces[i].length == 0) {
            buf_unref(pieces[i].buf);
            env_file_unref(pieces[i].file);
            continue;
        }
        if (stream->count == stream->capacity) grow_stream(stream);
        stream->pieces[(stream->first + stream->count++) % stream->capacity] = pieces[i];
        stream->queued += pieces[i].length;
        stream->tells_drained = true;
        mark_unsent(stream);
    }
}

int64_t io_stream_queued(const struct env_stream *stream)
{
    return io_stream_of(stream)->queued + (int64_t)tls_sealed_bytes(io_stream_of(stream));
}
const char *io_stream_peer(const struct env_stream *stream) { return io_stream_of(stream)->peer; }

void io_stream_pause(struct env *, struct env_stream *handle, bool paused)
{
    struct io_stream *stream = io_stream_of(handle);
    stream->is_paused = paused;
    if (!paused && tls_has_unread(stream)) mark_unsent(stream);
    io_stream_watch(stream);
}

void io_stream_close(struct env *env, struct env_stream *handle, bool after_drain)
{
    struct io_stream *stream = io_stream_of(handle);
    if (stream->is_closed || stream->is_finishing) return;
    bool is_unready = stream->pending_err != ERR_OK || (stream->tls && (stream->is_connecting || tls_is_shaking(stream)));
    if (!after_drain || is_unready) {
        /* Without close_notify, clients with OpenSSL 3 report an error. It must not follow an answer that is cut short. */
        if (stream->tls && !is_unready && !has_output(stream)) tls_say_goodbye(stream);
        io_stream_release(stream);
        return;
    }
    stream->is_finishing = true;
    env_stream_read_into(handle, NULL, 0); /* the owner is gone */
    env_timer_set(env, &stream->timer, env->now_us + FINISH_US);
    mark_unsent(stream);
    io_stream_watch(stream);
}
