/* A server that shares its new connections with *colleagues*: servers on other loops of the process, which have no sockets of their own.
 *
 * It admits each connection itself, so that the limits hold for all together. A connection that it hands over keeps its *seat* in these
 * counts until the colleague gives that back. */
#include "proto/net/connection_internal.h"

#include "common/assert.h"
#include "common/mem.h"

struct seat {
    struct env_handover handover;
    struct env_message release;
    struct server_listener *listener; /* of the server that has admitted it; its name, flags and server never change */
    struct server_address *address;
    struct server_colleague *colleague;
};

void server_add_colleague(struct server *server, struct server *colleague)
{
    ASSERT(server->colleague_count < SHARDS_MAX - 1);
    server->colleagues[server->colleague_count++] = (struct server_colleague){.server = colleague};
}

/* ---- at the colleague ---- */

static struct server_listener *listener_like(struct server *server, const struct server_listener *original)
{
    LIST_FOR_EACH (&server->listeners, node) {
        struct server_listener *listener = CONTAINER_OF(node, struct server_listener, node);
        if (strcmp(listener->name, original->name) == 0) return listener;
    }
    return server_add_listener(server, original->name, original->is_protected);
}

static void on_seat_arrived(struct env_handover *handover, struct env_stream *stream, int64_t now_us)
{
    struct seat *seat = CONTAINER_OF(handover, struct seat, handover);
    admission_open(listener_like(seat->colleague->server, seat->listener), stream, seat, now_us);
}

void seat_give_back(struct seat *seat) { env_post(seat->listener->server->env, &seat->release); }

/* ---- at the server that listens ---- */

static void on_seat_released(struct env_message *message, int64_t)
{
    struct seat *seat = CONTAINER_OF(message, struct seat, release);
    seat->colleague->connection_count--;
    admission_uncount(seat->listener, seat->address);
    mem_free(seat);
}

static void drop_handed_seat(struct env_handover *handover) { mem_free(CONTAINER_OF(handover, struct seat, handover)); }
static void drop_released_seat(struct env_message *message) { mem_free(CONTAINER_OF(message, struct seat, release)); }

/* NULL: this server itself has the fewest connections. */
static struct server_colleague *find_idlest_colleague(struct server *server)
{
    struct server_colleague *idlest = NULL;
    uint32_t fewest = server->own_count;
    for (struct server_colleague *each = server->colleagues; each < server->colleagues + server->colleague_count; each++) {
        if (each->connection_count >= fewest) continue;
        fewest = each->connection_count;
        idlest = each;
    }
    return idlest;
}

bool colleagues_take(struct server_listener *listener, struct server_address *address, struct env_stream *stream)
{
    struct server_colleague *colleague = find_idlest_colleague(listener->server);
    if (!colleague) return false;
    struct seat *seat = mem_alloc(sizeof *seat);
    *seat = (struct seat){.handover = {.arrived = on_seat_arrived, .dropped = drop_handed_seat},
                          .release = {.deliver = on_seat_released, .dropped = drop_released_seat},
                          .listener = listener,
                          .address = address,
                          .colleague = colleague};
    colleague->connection_count++;
    env_stream_hand_over(stream, colleague->server->env, &seat->handover);
    return true;
}
