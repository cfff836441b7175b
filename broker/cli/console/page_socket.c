/* The worker's end of PAGE_NODE_FD (page_order.h). */
#include "broker/cli/console/page_internal.h"
#include "common/os/os.h"

#include <poll.h>
#include <unistd.h>

static bool send_page_call(const struct page_call *call) { return write(PAGE_NODE_FD, call, sizeof *call) == (ssize_t)sizeof *call; }

bool page_send_status(const struct page_job *job)
{
    return send_page_call(&(struct page_call){.kind = PAGE_CALL_DONE, .status = job->status, .source = job->source});
}

/* The node keeps the time. Returns the socket that comes with the reply, or -1. */
static int receive_page_reply(struct page_reply *reply)
{
    union page_socket_space space;
    struct msghdr message = {
        .msg_iov = &(struct iovec){reply, sizeof *reply}, .msg_iovlen = 1, .msg_control = &space, .msg_controllen = sizeof space};
    int socket = -1;
    (void)OS_RETRY(poll(&(struct pollfd){.fd = PAGE_NODE_FD, .events = POLLIN}, 1, -1));
    if (recvmsg(PAGE_NODE_FD, &message, 0) != (ssize_t)sizeof *reply)
        *reply = (struct page_reply){.err = ERR_RESET};
    else if (CMSG_FIRSTHDR(&message))
        memcpy(&socket, CMSG_DATA(&space.header), sizeof socket);
    return socket;
}

int page_ask_for_socket(const char *host, uint16_t port, bool is_for_registry, int64_t timeout_ms, enum err *err, char *reason,
                        size_t reason_size)
{
    struct page_call call = {.kind = is_for_registry ? PAGE_CALL_REGISTRY : PAGE_CALL_NODE, .timeout_ms = timeout_ms, .port = port};
    struct page_reply reply = {.err = ERR_RESET};
    (void)snprintf(call.host, sizeof call.host, "%s", host);
    int socket = send_page_call(&call) ? receive_page_reply(&reply) : -1;
    *err = socket < 0 && !reply.err ? ERR_LIMIT : reply.err;
    (void)snprintf(reason, reason_size, "%s", reply.reason);
    return socket;
}
