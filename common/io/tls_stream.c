/* The bytes of a stream after its handshake.
 *
 * Where the kernel has taken over the encryption, stream.c writes to the socket as without TLS, and sendfile stays. Otherwise OpenSSL
 * *seals* bytes into a buffer of ours, several records at a time, and they leave in one call. Left to itself it would make a call for each
 * record of 16 KB. It also reads from a buffer of ours: its own read-ahead moves all that is left to the front after each record. */
#include "common/checked.h"
#include "common/io/tls_internal.h"

#include <errno.h>
#include <sys/socket.h>

#define RECORD_BYTES          16384
#define RECORD_OVERHEAD_BYTES 64
#define RECEIVED_BYTES_MAX    (128 << 10)
#define GATHERED_BYTES        (128 << 10)
#define QUICK_US              5000
#define CONTROL_MESSAGES_MAX  32 /* after the handshake; and one more for each second since */

/* ---- OpenSSL's way to the socket ---- */

static void reserve_sealed(struct tls_link *link, size_t size)
{
    struct buf *old = link->sealed;
    if (old && old->capacity - old->size >= size) return;
    link->sealed = buf_create((old ? 2 * old->size : 0) + size);
    if (!old) return;
    memcpy(link->sealed->data, old->data, old->size);
    link->sealed->size = old->size;
    buf_unref(old);
}

static int take_sealed(BIO *bio, const char *bytes, int size)
{
    struct tls_link *link = openssl()->BIO_get_data(bio);
    reserve_sealed(link, (size_t)size);
    memcpy(link->sealed->data + link->sealed->size, bytes, (size_t)size);
    link->sealed->size += (size_t)size;
    return size;
}

static size_t received_left(const struct tls_link *link) { return link->received ? link->received->size - link->received_at : 0; }

/* Returns what recv() does. */
static ssize_t receive_encrypted(struct tls_link *link)
{
    struct buf *buf = buf_create(RECEIVED_BYTES_MAX);
    ssize_t got = recv(link->stream->fd, buf->data, RECEIVED_BYTES_MAX, 0);
    link->has_ended = got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR);
    if (got <= 0) {
        buf_unref(buf);
        return got;
    }
    buf->size = (size_t)got;
    link->received = buf;
    link->received_at = 0;
    return got;
}

static int give_received(BIO *bio, char *into, int size)
{
    const struct openssl *ssl = openssl();
    struct tls_link *link = ssl->BIO_get_data(bio);
    if (!link->received && receive_encrypted(link) <= 0) {
        if (link->has_ended) ssl->BIO_clear_flags(bio, BIO_FLAGS_SHOULD_RETRY);
        return link->has_ended ? 0 : -1;
    }
    size_t given = min_size(received_left(link), (size_t)size);
    memcpy(into, link->received->data + link->received_at, given);
    link->received_at += given;
    link->begun_bytes += given;
    if (received_left(link) > 0) return (int)given;
    buf_unref(link->received);
    link->received = NULL;
    return (int)given;
}

static long control_link_bio(BIO *bio, int command, long, void *)
{
    const struct tls_link *link = openssl()->BIO_get_data(bio);
    return command == BIO_CTRL_FLUSH || (command == BIO_CTRL_EOF && link->has_ended);
}

BIO_METHOD *tls_bio_method_create(void)
{
    const struct openssl *ssl = openssl();
    BIO_METHOD *method = ssl->BIO_meth_new(BIO_TYPE_SOURCE_SINK, "the buffers of a link");
    int is_made = method && ssl->BIO_meth_set_write(method, take_sealed) && ssl->BIO_meth_set_read(method, give_received) &&
                  ssl->BIO_meth_set_ctrl(method, control_link_bio);
    ASSERT(is_made);
    return method;
}

static BIO *create_link_bio(struct tls_link *link, int flags)
{
    const struct openssl *ssl = openssl();
    BIO *bio = ssl->BIO_new(link->tls->bio_method);
    ASSERT(bio != NULL);
    ssl->BIO_set_data(bio, link);
    ssl->BIO_set_init(bio, 1);
    ssl->BIO_set_flags(bio, flags);
    return bio;
}

/* SSL_read() does not return while key updates or requests to renegotiate keep coming, so a peer could hold up the loop with them. The mark
 * of a shutdown makes it return at the next record. */
static void count_control_message(int, int, int type, const void *, size_t, SSL *ssl, void *user)
{
    struct tls_link *link = user;
    if (type != SSL3_RT_HANDSHAKE && type != SSL3_RT_ALERT) return;
    int64_t open_s = (env_now_us(io_env(link->tls->io)) - link->opened_us) / 1000000;
    if (++link->control_count > CONTROL_MESSAGES_MAX + open_s) openssl()->SSL_set_shutdown(ssl, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
}

void tls_open_link(struct tls_link *link)
{
    const struct openssl *ssl = openssl();
    link->phase = TLS_OPEN;
    link->opened_us = env_now_us(io_env(link->tls->io));
    ssl->SSL_set_msg_callback(link->ssl, count_control_message);
    (void)ssl->SSL_ctrl(link->ssl, SSL_CTRL_SET_MSG_CALLBACK_ARG, 0, link);
    link->is_sealed_by_kernel = ssl->BIO_ctrl(ssl->SSL_get_wbio(link->ssl), BIO_CTRL_GET_KTLS_SEND, 0, NULL) > 0;
    link->is_opened_by_kernel = ssl->BIO_ctrl(ssl->SSL_get_rbio(link->ssl), BIO_CTRL_GET_KTLS_RECV, 0, NULL) > 0;
    if (!link->is_opened_by_kernel) ssl->SSL_set0_rbio(link->ssl, create_link_bio(link, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY));
    if (!link->is_sealed_by_kernel) ssl->SSL_set0_wbio(link->ssl, create_link_bio(link, 0));
}

/* ---- sealing ---- */

bool tls_needs_sealing(const struct io_stream *stream) { return stream->tls && !stream->tls->is_sealed_by_kernel; }

size_t tls_sealed_bytes(const struct io_stream *stream)
{
    const struct tls_link *link = stream->tls;
    return link && link->sealed ? link->sealed->size - link->sealed_at : 0;
}

bool tls_seal(struct io_stream *stream, struct slice bytes)
{
    const struct openssl *ssl = openssl();
    reserve_sealed(stream->tls, bytes.n + (bytes.n / RECORD_BYTES + 1) * RECORD_OVERHEAD_BYTES);
    if (ssl->SSL_write(stream->tls->ssl, bytes.p, (int)bytes.n) == (int)bytes.n) return true;
    ssl->ERR_clear_error();
    return false;
}

ssize_t tls_send_sealed(struct io_stream *stream)
{
    struct tls_link *link = stream->tls;
    ssize_t sent = send(stream->fd, link->sealed->data + link->sealed_at, tls_sealed_bytes(stream), MSG_NOSIGNAL);
    if (sent > 0) link->sealed_at += (size_t)sent;
    if (link->sealed_at < link->sealed->size) return sent;
    buf_unref(link->sealed);
    link->sealed = NULL;
    link->sealed_at = 0;
    return sent;
}

void tls_say_goodbye(struct io_stream *stream)
{
    (void)openssl()->SSL_shutdown(stream->tls->ssl);
    openssl()->ERR_clear_error();
    if (tls_sealed_bytes(stream) > 0) (void)tls_send_sealed(stream);
}

/* ---- reading ---- */

bool tls_has_unread(const struct io_stream *stream) { return stream->tls && stream->tls->has_unread; }

/* An error behind some bytes is met again by the next call. */
ssize_t tls_read(struct io_stream *stream, uint8_t *into, size_t size)
{
    const struct openssl *ssl = openssl();
    struct tls_link *link = stream->tls;
    size_t got = 0;
    int result = 0;
    if (link->step_error != SSL_ERROR_NONE) return -1;
    do {
        result = ssl->SSL_read(link->ssl, into + got, (int)min_size(size - got, RECORD_BYTES));
        if (result > 0) got += (size_t)result;
        if (result > 0) link->begun_bytes = 0;
        link->has_unread = result > 0 && (link->received || ssl->SSL_has_pending(link->ssl));
    } while (link->has_unread && got < size);
    int error = result > 0 ? SSL_ERROR_NONE : ssl->SSL_get_error(link->ssl, result);
    if (error == SSL_ERROR_NONE || error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return (ssize_t)got;
    link->step_error = error;
    link->reason = tls_explain_failure(link, error);
    link->has_unread = true;
    return got > 0 ? (ssize_t)got : -1;
}

/* A sender that encrypts writes one record at a time, and each would cost a turn of the loop. So while a long message comes quickly, the
 * socket counts as readable only when its rest is there, or a large part of that. OpenSSL may hold some of what is missing. */
void tls_expect(struct io_stream *stream, size_t missing)
{
    struct tls_link *link = stream->tls;
    int64_t now_us = env_now_us(io_env(stream->io));
    bool is_quick = now_us - link->read_us < QUICK_US;
    size_t held = link->is_opened_by_kernel ? RECORD_BYTES + RECORD_OVERHEAD_BYTES : link->begun_bytes;
    bool gathers = is_quick && !link->has_unread && missing > held + RECORD_BYTES;
    int bytes = gathers ? (int)min_size(missing - held, GATHERED_BYTES) : 1;
    link->read_us = now_us;
    if (bytes != max_i32(link->low_water, 1)) tls_set_low_water(link, bytes);
}

const char *tls_failure(const struct io_stream *stream) { return stream->tls->reason; }
