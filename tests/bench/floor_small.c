/* The least CPU time that a small request can take on this machine: receive it, append it to one file, send an answer.
 *
 *   floor-small DIRECTORY      a line `NAME MICROSECONDS` for each of
 *
 *     small-8, small-1000      so many clients, which each wait for their answer; epoll, and one write for all requests of a turn
 *     ring-8, ring-1000        the same with io_uring, where the kernel allows it: one call for all receives and sends of a turn
 *     small-trips, ring-trips  not CPU time: two round trips of a single client, as a replicated produce needs them
 *
 * CPU time is this process's; the clients are another one. */
#include "common/assert.h"
#include "tests/bench/raw.h"
#include "tests/bench/ring.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { CLIENTS_MAX = 1000, REQUESTS = 200000, REQUEST_BYTES = 220, ANSWER_BYTES = 50, PATIENCE_S = 120 };

struct small_floor {
    int sockets[CLIENTS_MAX];
    int count, file;
    int64_t served, wanted;
};
static uint8_t bytes[CLIENTS_MAX][REQUEST_BYTES];

static void demand(bool is_true, const char *what)
{
    if (is_true) return;
    perror(what);
    exit(1);
}

static int watch_sockets(const struct small_floor *f)
{
    int poller = epoll_create1(EPOLL_CLOEXEC);
    for (int i = 0; i < f->count; i++) {
        struct epoll_event event = {.events = EPOLLIN, .data.fd = f->sockets[i]};
        demand(epoll_ctl(poller, EPOLL_CTL_ADD, f->sockets[i], &event) == 0, "epoll_ctl");
    }
    return poller;
}

static void append_requests(struct small_floor *f, int count)
{
    ssize_t size = (ssize_t)count * REQUEST_BYTES;
    if (count > 0) demand(pwrite(f->file, bytes, (size_t)size, f->served * REQUEST_BYTES) == size, "pwrite");
    f->served += count;
}

/* ---- with epoll ---- */

static bool serve_with_epoll(struct small_floor *f)
{
    static struct epoll_event ready[CLIENTS_MAX];
    int poller = watch_sockets(f);
    while (f->served < f->wanted) {
        int count = epoll_wait(poller, ready, CLIENTS_MAX, -1);
        for (int i = 0; i < count; i++) demand(recv(ready[i].data.fd, bytes[i], REQUEST_BYTES, 0) == REQUEST_BYTES, "recv");
        append_requests(f, count < 0 ? 0 : count);
        for (int i = 0; i < count; i++) demand(send(ready[i].data.fd, bytes[0], ANSWER_BYTES, 0) == ANSWER_BYTES, "send");
    }
    close(poller);
    return true;
}

/* ---- with io_uring ---- */

/* Only a receive completes, unless a send fails. */
static void queue_in_ring(struct ring *ring, const struct small_floor *f, uint64_t client, bool is_send)
{
    ring_queue(ring, (struct io_uring_sqe){.opcode = is_send ? IORING_OP_SEND : IORING_OP_RECV,
                                           .flags = is_send ? IOSQE_CQE_SKIP_SUCCESS : 0,
                                           .ioprio = is_send ? 0 : IORING_RECVSEND_POLL_FIRST,
                                           .fd = f->sockets[client],
                                           .addr = (uintptr_t)bytes[client],
                                           .len = is_send ? ANSWER_BYTES : REQUEST_BYTES,
                                           .user_data = client});
}

static bool serve_with_ring(struct small_floor *f)
{
    struct ring ring;
    if (!ring_open(&ring)) return false;
    for (uint64_t client = 0; client < (uint64_t)f->count; client++) queue_in_ring(&ring, f, client, false);
    while (f->served < f->wanted) {
        int count = 0;
        int32_t received = 0;
        ring_submit(&ring, 1);
        for (uint64_t client = 0; ring_take(&ring, &received, &client); count++) {
            ASSERT(received == REQUEST_BYTES);
            queue_in_ring(&ring, f, client, true);
            queue_in_ring(&ring, f, client, false);
        }
        append_requests(f, count);
    }
    return true;
}

/* ---- the clients, and the measurement ---- */

static int open_socket(void)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
    demand(fd >= 0 && setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0, "socket");
    (void)setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, "cubic", 5);
    return fd;
}

/* Ends when the server does. */
static NORETURN void run_clients(struct small_floor *f, const struct sockaddr *address, socklen_t size)
{
    static struct epoll_event ready[CLIENTS_MAX];
    for (int i = 0; i < f->count; i++) {
        f->sockets[i] = open_socket();
        demand(connect(f->sockets[i], address, size) == 0 && send(f->sockets[i], bytes[0], REQUEST_BYTES, 0) > 0, "connect");
    }
    for (int poller = watch_sockets(f);;)
        for (int count = epoll_wait(poller, ready, CLIENTS_MAX, -1), i = 0; i < count; i++)
            if (recv(ready[i].data.fd, bytes[0], ANSWER_BYTES, 0) <= 0 ||
                send(ready[i].data.fd, bytes[0], REQUEST_BYTES, MSG_NOSIGNAL) <= 0)
                _exit(0);
}

static NORETURN void run_server(const char *directory, const char *name, int count, bool (*serve)(struct small_floor *f))
{
    static struct small_floor f;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct sockaddr *any = (struct sockaddr *)(void *)&address;
    socklen_t size = sizeof address;
    int listener = open_socket();
    f.count = count;
    demand(bind(listener, any, size) == 0 && listen(listener, CLIENTS_MAX) == 0 && getsockname(listener, any, &size) == 0, "listen");
    pid_t clients = fork();
    demand(clients >= 0, "fork");
    (void)alarm(PATIENCE_S);
    if (clients == 0) run_clients(&f, any, size);
    for (int i = 0; i < count; i++) demand((f.sockets[i] = accept(listener, NULL, NULL)) >= 0, "accept");
    demand((f.file = open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600)) >= 0, directory);
    clock_t before = clock();
    int64_t began_us = raw_now_us();
    f.wanted = count == 1 ? REQUESTS / 10 : REQUESTS;
    if (!serve(&f)) exit(0);
    if (count == 1)
        (void)printf("%s-trips %.2f\n", name, 2 * (double)(raw_now_us() - began_us) / (double)f.served);
    else
        (void)printf("%s-%d %.2f\n", name, count, (double)(clock() - before) * 1e6 / CLOCKS_PER_SEC / (double)f.served);
    exit(0);
}

/* In a process of its own, whose end gives everything back. */
static void measure_small(const char *directory, const char *name, int count, bool (*serve)(struct small_floor *f))
{
    int status = 0;
    pid_t server = fork();
    if (server == 0) run_server(directory, name, count, serve);
    demand(server > 0 && waitpid(server, &status, 0) == server && status == 0, name);
}

int main(int argc, char **argv)
{
    if (argc != 2) {
        (void)fprintf(stderr, "usage: floor-small DIRECTORY\n");
        return 2;
    }
    measure_small(argv[1], "small", 1, serve_with_epoll);
    measure_small(argv[1], "ring", 1, serve_with_ring);
    measure_small(argv[1], "small", 8, serve_with_epoll);
    measure_small(argv[1], "ring", 8, serve_with_ring);
    measure_small(argv[1], "small", CLIENTS_MAX, serve_with_epoll);
    measure_small(argv[1], "ring", CLIENTS_MAX, serve_with_ring);
    return 0;
}
