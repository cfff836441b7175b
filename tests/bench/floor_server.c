/* The floor of the rows on slow disks: it makes all that has arrived durable with one direct write to blocks that were written before,
 * and then answers. For acks=1 it writes to the page cache.
 *
 *   floor-server FILE NODES PARTITIONS LEAST MOST      prints its address when it serves
 *
 * After its answers it waits for LEAST percent of the last write's time, and for up to MOST percent until as many requests have come as
 * it has answered. It plays all the NODES, with one file. With more than one, a round trip over loopback follows each durable write. */
#include "common/checked.h"
#include "common/mem.h"
#include "common/str.h"
#include "tests/bench/floor_answers.h"
#include "tests/bench/raw.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { BLOCK = 4096, RING_BYTES = 16 << 20, INPUT_BYTES = 2 << 20, SOCKETS_MAX = 128 };

struct floor_client {
    uint8_t *input;
    size_t input_size;
    struct writer answers; /* to the requests that have arrived */
    struct buf *released;  /* the answers that the last write has allowed */
};

/* Owned by the main thread. */
struct floor_server {
    struct floor_cluster cluster;
    int32_t least_percent, most_percent;
    /* The listeners come first. A client has the index of its socket, which is -1 once it is closed. */
    struct pollfd sockets[SOCKETS_MAX];
    struct floor_client clients[SOCKETS_MAX];
    int count;
    int direct, cached;
    size_t position;
    struct wire follower;
    /* What the next write takes. */
    uint8_t *arrived;
    size_t arrived_size, arrived_count;
    enum floor_promise promise;
    /* What it waits for. */
    size_t expected_count;
    int64_t least_until_us, most_until_us;
};

static void floor_needs(bool is_true, const char *what)
{
    if (is_true) return;
    perror(what);
    exit(1);
}

/* ---- the network ---- */

/* The receive buffer takes what arrives during a write. Only root gets one of that size. */
static int listen_on_any_port(int32_t *port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct sockaddr *any = (struct sockaddr *)(void *)&address;
    socklen_t size = sizeof address;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1, bytes = RING_BYTES;
    floor_needs(fd >= 0 && setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0, "socket");
    (void)setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, "cubic", 5);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof bytes);
    floor_needs(bind(fd, any, size) == 0 && listen(fd, SOCKETS_MAX) == 0 && getsockname(fd, any, &size) == 0, "listen");
    *port = ntohs(address.sin_port);
    return fd;
}

static void accept_floor_client(struct floor_server *f, int listener)
{
    int fd = accept(listener, NULL, NULL);
    floor_needs(fd >= 0 && f->count < SOCKETS_MAX, "one more connection");
    f->clients[f->count].input = mem_alloc(INPUT_BYTES);
    f->sockets[f->count++] = (struct pollfd){.fd = fd, .events = POLLIN};
}

static void take_floor_request(struct floor_server *f, struct floor_client *client, struct slice frame)
{
    enum floor_promise promise = floor_answer(&f->cluster, frame, &client->answers);
    if (promise == FLOOR_NOTHING) return;
    if (promise > f->promise) f->promise = promise;
    memcpy(f->arrived + f->arrived_size, frame.p, frame.n);
    f->arrived_size += frame.n;
    f->arrived_count++;
}

static void take_whole_frames(struct floor_server *f, struct floor_client *client)
{
    struct reader r = reader_make(slice_make(client->input, client->input_size)), rest = r;
    for (;; rest = r) {
        struct slice frame = reader_bytes(&r, reader_u32(&r));
        if (!reader_ok(&r)) break;
        take_floor_request(f, client, frame);
    }
    memmove(client->input, rest.p, rest.left);
    client->input_size = rest.left;
}

/* librdkafka leaves Nagle's algorithm on, and so holds a request back until TCP has acknowledged the one before. Linux would send that
 * acknowledgement only with the answer, after the write. */
static void acknowledge_at_once(int fd)
{
    int on = 1;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &on, sizeof on);
}

static void read_floor_client(struct floor_server *f, struct pollfd *socket, struct floor_client *client)
{
    while (socket->fd >= 0 && f->arrived_size + INPUT_BYTES <= RING_BYTES) {
        ssize_t got = recv(socket->fd, client->input + client->input_size, INPUT_BYTES - client->input_size, MSG_DONTWAIT);
        if (got < 0 && errno == EAGAIN) return;
        if (got > 0) {
            acknowledge_at_once(socket->fd);
            client->input_size += (size_t)got;
            take_whole_frames(f, client);
        } else {
            (void)close(socket->fd);
            socket->fd = -1;
        }
    }
}

static void receive_for(struct floor_server *f, int64_t wait_us)
{
    floor_needs(ppoll(f->sockets, (nfds_t)f->count, &(struct timespec){wait_us / 1000000, wait_us % 1000000 * 1000}, NULL) >= 0, "ppoll");
    for (int i = 0; i < f->count; i++) {
        if (!f->sockets[i].revents) continue;
        if (i < f->cluster.nodes)
            accept_floor_client(f, f->sockets[i].fd);
        else
            read_floor_client(f, &f->sockets[i], &f->clients[i]);
    }
}

static void release_answers(struct floor_server *f)
{
    for (int i = 0; i < f->count; i++)
        if (writer_size(&f->clients[i].answers) > 0) f->clients[i].released = writer_take(&f->clients[i].answers);
}

/* A client that has gone is noticed by the next read. */
static void send_released(struct floor_server *f)
{
    for (int i = 0; i < f->count; i++) {
        struct buf *answers = f->clients[i].released;
        if (answers && f->sockets[i].fd >= 0) (void)send(f->sockets[i].fd, answers->data, answers->size, MSG_NOSIGNAL);
        buf_unref(answers);
        f->clients[i].released = NULL;
    }
}

/* ---- the round trip ---- */

static void *echo_as_follower(void *listener)
{
    char byte = 0;
    int fd = accept(*(const int *)listener, NULL, NULL);
    while (fd >= 0 && read(fd, &byte, 1) == 1 && write(fd, &byte, 1) == 1) continue;
    return NULL;
}

static void start_follower(struct floor_server *f)
{
    static int listener;
    char address[RAW_ADDRESS_MAX];
    pthread_t thread;
    int32_t port = 0;
    listener = listen_on_any_port(&port);
    (void)snprintf(address, sizeof address, FLOOR_HOST ":%d", port);
    floor_needs(pthread_create(&thread, NULL, echo_as_follower, &listener) == 0 && wire_open(&f->follower, address, RAW_TIMEOUT_MS) &&
                    fcntl(f->follower.fd, F_SETFL, 0) == 0,
                "the follower");
}

static void make_round_trip(const struct floor_server *f)
{
    char byte = 0;
    floor_needs(write(f->follower.fd, &byte, 1) == 1 && read(f->follower.fd, &byte, 1) == 1, "the round trip");
}

/* ---- the disk ---- */

static void open_ring(struct floor_server *f, const char *path)
{
    f->arrived = aligned_alloc(BLOCK, RING_BYTES);
    floor_needs(f->arrived != NULL, "aligned_alloc");
    memset(f->arrived, 1, RING_BYTES);
    f->direct = open(path, O_WRONLY | O_CREAT | O_DIRECT | O_DSYNC | O_CLOEXEC, 0600);
    f->cached = open(path, O_WRONLY | O_CLOEXEC);
    floor_needs(f->direct >= 0 && f->cached >= 0 && write(f->direct, f->arrived, RING_BYTES) == RING_BYTES && fsync(f->direct) == 0, path);
}

static void write_arrived(struct floor_server *f)
{
    size_t size = (f->arrived_size + BLOCK - 1) / BLOCK * BLOCK;
    if (f->position + size > RING_BYTES) f->position = 0;
    floor_needs(pwrite(f->promise == FLOOR_DURABLE ? f->direct : f->cached, f->arrived, size, (off_t)f->position) == (ssize_t)size,
                "pwrite");
    if (f->promise == FLOOR_DURABLE && f->cluster.nodes > 1) make_round_trip(f);
    f->position += size;
    f->arrived_size = f->arrived_count = 0;
    f->promise = FLOOR_NOTHING;
}

/* ---- turns ---- */

static void write_and_answer(struct floor_server *f)
{
    size_t answered_count = f->arrived_count;
    int64_t began_us = raw_now_us();
    write_arrived(f);
    int64_t write_us = raw_now_us() - began_us;
    release_answers(f);
    if (f->most_percent > 0) receive_for(f, 0); /* what came during the write is not what the answers will bring */
    f->expected_count = f->arrived_count + answered_count;
    send_released(f);
    f->least_until_us = raw_now_us() + write_us * f->least_percent / 100;
    f->most_until_us = raw_now_us() + write_us * f->most_percent / 100;
}

static int64_t wait_left_us(const struct floor_server *f)
{
    if (f->arrived_count == 0) return (int64_t)RAW_TIMEOUT_MS * 1000;
    return max_i64((f->arrived_count < f->expected_count ? f->most_until_us : f->least_until_us) - raw_now_us(), 0);
}

static void run_floor_turn(struct floor_server *f)
{
    if (f->arrived_count == 0) {
        release_answers(f);
        send_released(f);
    }
    receive_for(f, wait_left_us(f));
    if (wait_left_us(f) == 0) write_and_answer(f);
}

static bool parse_between(const char *text, int32_t least, int32_t most, int32_t *out)
{
    int64_t value = 0;
    return str_parse_i64(slice_str(text), &value) && value >= least && value <= most && checked_narrow_i32(value, out);
}

int main(int argc, char **argv)
{
    static struct floor_server f;
    if (argc != 6 || !parse_between(argv[2], 1, FLOOR_NODES_MAX, &f.cluster.nodes) ||
        !parse_between(argv[3], 1, 1000, &f.cluster.partitions) || !parse_between(argv[4], 0, 100, &f.least_percent) ||
        !parse_between(argv[5], f.least_percent, 100, &f.most_percent)) {
        (void)fprintf(stderr, "usage: floor-server FILE NODES PARTITIONS LEAST-PERCENT MOST-PERCENT\n");
        return 2;
    }
    (void)prctl(PR_SET_TIMERSLACK, 1);
    open_ring(&f, argv[1]);
    if (f.cluster.nodes > 1) start_follower(&f);
    for (; f.count < f.cluster.nodes; f.count++)
        f.sockets[f.count] = (struct pollfd){.fd = listen_on_any_port(&f.cluster.ports[f.count]), .events = POLLIN};
    floor_needs(printf(FLOOR_HOST ":%d\n", f.cluster.ports[0]) > 0 && fflush(stdout) == 0, "stdout");
    for (;;) run_floor_turn(&f);
}
