/* The TLS handshake of a stream. Each of its steps runs in a lane, so that signatures never hold up the loop.
 *
 * OpenSSL takes some 50 KB for a handshake under way. Two rules keep strangers from multiplying that:
 *
 *  1. Nothing is allocated until the peer's first record has come whole. Its bytes wait in the kernel.
 *
 *  2. A server has at most HANDSHAKES_MAX under way. Further ones wait, and meanwhile handshakes that dawdle are ended. */
#include "common/io/tls_internal.h"

#include <arpa/inet.h>
#include <errno.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define HANDSHAKE_US        10000000
#define HANDSHAKES_MAX      256
#define CROWDED_US          1000000 /* how long a handshake may take while others wait */
#define RECORD_HEADER_BYTES 5
#define HANDSHAKE_RECORD    0x16

/* ---- the end ---- */

static void free_tls_link(struct tls_link *link)
{
    openssl()->SSL_free(link->ssl);
    if (link->orphan_fd >= 0) close(link->orphan_fd);
    tls_unref(link->tls);
    buf_unref(link->sealed);
    buf_unref(link->received);
    mem_free(link->subject);
    mem_free(link->reason);
    mem_free(link);
}

static void leave_handshake_lists(struct tls_link *link)
{
    struct env_tls *tls = link->tls;
    if (!list_is_linked(&link->node)) return;
    list_remove(&link->node);
    if (link->phase != TLS_QUEUED) tls->shaking_count--;
    if (!list_is_empty(&tls->queued)) env_timer_set(&tls->io->env, &tls->crowd_timer, tls->io->env.now_us);
}

void tls_release(struct io_stream *stream)
{
    struct tls_link *link = stream->tls;
    stream->tls = NULL;
    leave_handshake_lists(link);
    if (link->phase != TLS_IN_LANE) {
        free_tls_link(link);
        return;
    }
    /* If the socket were closed now, the lane could write to the next one that gets its number. */
    link->stream = NULL;
    link->orphan_fd = io_stream_take_fd(stream);
}

char *tls_explain_failure(const struct tls_link *link, int error)
{
    const struct openssl *ssl = openssl();
    long verdict = ssl->SSL_get_verify_result(link->ssl);
    const char *text = openssl_take_error();
    char reason[TLS_REASON_MAX];
    if (verdict != X509_V_OK)
        (void)snprintf(reason, sizeof reason, "its certificate is refused: %s", ssl->X509_verify_cert_error_string(verdict));
    else if (error == SSL_ERROR_SSL)
        (void)snprintf(reason, sizeof reason, "%s", text);
    else
        return NULL;
    return mem_strdup(reason);
}

/* ---- steps ---- */

static void run_handshake_step(struct lane_job *job)
{
    const struct openssl *ssl = openssl();
    struct tls_link *link = CONTAINER_OF(job, struct tls_link, job);
    link->step_error = ssl->SSL_get_error(link->ssl, ssl->SSL_do_handshake(link->ssl));
    if (link->step_error == SSL_ERROR_WANT_READ || link->step_error == SSL_ERROR_WANT_WRITE) return;
    if (link->step_error != SSL_ERROR_NONE) {
        link->reason = tls_explain_failure(link, link->step_error);
        return;
    }
    const X509 *peer = ssl->SSL_get0_peer_certificate(link->ssl);
    if (peer) link->subject = tls_subject_of(peer);
    if (!peer || link->subject) return;
    link->step_error = SSL_ERROR_SSL;
    link->reason = mem_strdup("the subject of its certificate is too long");
}

static void finish_handshake_step(struct lane_job *job, bool tells)
{
    struct tls_link *link = CONTAINER_OF(job, struct tls_link, job);
    struct io_stream *stream = link->stream;
    link->phase = TLS_SHAKING;
    if (!stream) free_tls_link(link);
    if (!stream || !tells) return;
    if (link->step_error == SSL_ERROR_WANT_READ || link->step_error == SSL_ERROR_WANT_WRITE) {
        link->mask = link->step_error == SSL_ERROR_WANT_READ ? UV_READABLE : UV_WRITABLE;
        io_stream_watch(stream);
    } else if (link->subject && link->tls->lacks_truststore) {
        io_stream_fail_tls(stream, "its certificate cannot be checked, because this node cannot load the listener's truststore");
    } else if (link->step_error == SSL_ERROR_NONE) {
        leave_handshake_lists(link);
        tls_open_link(link);
        io_stream_established(stream);
    } else {
        io_stream_fail_tls(stream, link->reason);
    }
}

static void submit_handshake_step(struct tls_link *link)
{
    link->phase = TLS_IN_LANE;
    link->mask = 0;
    io_stream_watch(link->stream);
    link->job = (struct lane_job){.run = run_handshake_step, .finish = finish_handshake_step};
    lane_submit(&link->stream->io->handshake_lane, &link->job);
}

/* ---- a server ---- */

static void begin_accepting(struct tls_link *link)
{
    const struct openssl *ssl = openssl();
    link->ssl = ssl->SSL_new(link->tls->context);
    ASSERT(link->ssl != NULL);
    (void)ssl->SSL_set_fd(link->ssl, link->stream->fd);
    ssl->SSL_set_accept_state(link->ssl);
    link->began_us = link->stream->io->env.now_us;
    list_push_back(&link->tls->shaking, &link->node);
    link->tls->shaking_count++;
    link->tls->has_accepted = true;
    submit_handshake_step(link);
}

void tls_on_crowd_timer(struct env_timer *timer, int64_t now_us)
{
    struct env_tls *tls = CONTAINER_OF(timer, struct env_tls, crowd_timer);
    tls->references++;
    for (struct list_node *next; (next = list_first(&tls->queued));) {
        if (tls->shaking_count < HANDSHAKES_MAX) {
            list_remove(next);
            begin_accepting(CONTAINER_OF(next, struct tls_link, node));
            continue;
        }
        struct list_node *first = list_first(&tls->shaking);
        ASSERT(first != NULL);
        const struct tls_link *oldest = CONTAINER_OF(first, struct tls_link, node);
        if (now_us - oldest->began_us < CROWDED_US) {
            env_timer_set(&tls->io->env, timer, oldest->began_us + CROWDED_US);
            break;
        }
        io_stream_fail_tls(oldest->stream, "its handshake took over a second while others waited");
    }
    tls_unref(tls);
}

void tls_set_low_water(struct tls_link *link, int bytes)
{
    link->low_water = bytes;
    (void)setsockopt(link->stream->fd, SOL_SOCKET, SO_RCVLOWAT, &bytes, sizeof bytes);
}

static void go_on_without_tls(struct io_stream *stream)
{
    if (!stream->tls->is_optional) {
        io_stream_fail_tls(stream, "it does not begin with TLS: the client's security.protocol must be SSL or SASL_SSL");
        return;
    }
    tls_release(stream);
    io_stream_established(stream);
}

/* No Kafka frame begins like a handshake record: it would have 369 MB. */
static void look_at_hello(struct tls_link *link)
{
    struct io_stream *stream = link->stream;
    uint8_t header[RECORD_HEADER_BYTES];
    int available = 0;
    ssize_t got = recv(stream->fd, header, sizeof header, MSG_PEEK);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (got > 0 && header[0] != HANDSHAKE_RECORD) {
        go_on_without_tls(stream);
        return;
    }
    int needed = RECORD_HEADER_BYTES + (got == RECORD_HEADER_BYTES ? header[3] << 8 | header[4] : 0);
    /* The socket is readable below its low-water mark only if the peer has gone. */
    if (got <= 0 || ioctl(stream->fd, FIONREAD, &available) != 0 || available < link->low_water) {
        io_stream_fail(stream, ERR_RESET);
    } else if (available < needed) {
        tls_set_low_water(link, needed);
    } else {
        if (link->low_water > 1) tls_set_low_water(link, 1);
        link->phase = TLS_QUEUED;
        link->mask = 0;
        io_stream_watch(stream);
        list_push_back(&link->tls->queued, &link->node);
        tls_on_crowd_timer(&link->tls->crowd_timer, stream->io->env.now_us);
    }
}

/* ---- a client ---- */

static SSL *prepare_connecting(const struct env_tls *tls, const char *host)
{
    const struct openssl *ssl = openssl();
    struct in6_addr address;
    char name[HOST_MAX + 1];
    SSL *client = ssl->SSL_new(tls->context);
    ASSERT(client != NULL);
    ssl->SSL_set_connect_state(client);
    (void)snprintf(name, sizeof name, "%s", host);
    if (inet_pton(AF_INET, name, &address) != 1 && inet_pton(AF_INET6, name, &address) != 1)
        (void)ssl->SSL_ctrl(client, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name);
    /* An empty name would switch the check off. */
    int is_set = !tls->options.checks_host || ssl->SSL_set1_host(client, *name ? name : "-");
    ASSERT(is_set);
    ssl->ERR_clear_error();
    return client;
}

void tls_on_connected(struct io_stream *stream)
{
    env_timer_set(&stream->io->env, &stream->timer, stream->io->env.now_us + HANDSHAKE_US);
    (void)openssl()->SSL_set_fd(stream->tls->ssl, stream->fd);
    submit_handshake_step(stream->tls);
}

/* ---- both ---- */

void io_tls_start(struct env_stream *handle, struct env_tls *tls, const char *host, bool is_optional)
{
    struct io_stream *stream = io_stream_of(handle);
    struct tls_link *link = mem_alloc(sizeof *link);
    ASSERT(!stream->tls && tls->options.is_server == !host);
    *link = (struct tls_link){.stream = stream, .tls = tls, .mask = UV_READABLE, .orphan_fd = -1, .is_optional = is_optional};
    link->phase = host ? TLS_CONNECTING : TLS_AWAITING_HELLO;
    tls->references++;
    stream->tls = link;
    if (host)
        link->ssl = prepare_connecting(tls, host);
    else
        env_timer_set(&stream->io->env, &stream->timer, stream->io->env.now_us + HANDSHAKE_US);
}

bool tls_is_shaking(const struct io_stream *stream)
{
    return stream->tls && stream->tls->phase != TLS_OPEN && stream->tls->phase != TLS_CONNECTING;
}
int tls_handshake_mask(const struct io_stream *stream) { return stream->tls->mask; }

void tls_on_handshake_poll(struct io_stream *stream)
{
    if (stream->tls->phase == TLS_AWAITING_HELLO)
        look_at_hello(stream->tls);
    else if (stream->tls->phase == TLS_SHAKING)
        submit_handshake_step(stream->tls);
}
