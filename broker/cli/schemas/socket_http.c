#include "broker/cli/schemas/socket_http.h"

#include "common/os/os.h"
#include "common/str.h"

#include <poll.h>
#include <unistd.h>

#define HEAD_END "\r\n\r\n"

static bool await_socket(int socket, short events, int timeout_ms)
{
    return OS_RETRY(poll(&(struct pollfd){.fd = socket, .events = events}, 1, timeout_ms)) > 0;
}

static enum err send_http_request(int socket, struct slice rest, int timeout_ms)
{
    while (rest.n > 0) {
        if (!await_socket(socket, POLLOUT, timeout_ms)) return ERR_TIMEOUT;
        ssize_t sent = write(socket, rest.p, rest.n);
        if (sent < 0 && errno != EAGAIN) return ERR_RESET;
        if (sent > 0) rest = slice_make(rest.p + sent, rest.n - (size_t)sent);
    }
    return ERR_OK;
}

static enum err receive_http_response(int socket, int timeout_ms, size_t bytes_max, struct writer *response)
{
    uint8_t part[8192];
    for (ssize_t got = -1; got != 0;) {
        if (!await_socket(socket, POLLIN, timeout_ms)) return ERR_TIMEOUT;
        got = read(socket, part, sizeof part);
        if (got < 0 && errno != EAGAIN) return ERR_RESET;
        if (got > 0) writer_bytes(response, slice_make(part, (size_t)got));
        if (writer_size(response) > bytes_max) return ERR_LIMIT;
    }
    return ERR_OK;
}

enum err socket_http_exchange(int socket, struct slice request, int timeout_ms, size_t bytes_max, long *status, struct writer *body)
{
    enum err err = send_http_request(socket, request, timeout_ms);
    if (!err) err = receive_http_response(socket, timeout_ms, bytes_max, body);
    if (err) return err;
    struct slice all = writer_slice(body);
    struct slice rest = all;
    struct slice word;
    int64_t number = 0;
    const uint8_t *end = all.n > 0 ? memmem(all.p, all.n, HEAD_END, strlen(HEAD_END)) : NULL;
    if (!end || !str_split(&rest, ' ', &word) || !str_split(&rest, ' ', &word) || !str_parse_i64(word, &number)) return ERR_RESET;
    *status = (long)number;
    size_t head_size = (size_t)(end - all.p) + strlen(HEAD_END);
    memmove(body->buf->data, all.p + head_size, all.n - head_size);
    body->buf->size -= head_size;
    return ERR_OK;
}
