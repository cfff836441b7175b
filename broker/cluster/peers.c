/* See peers.h. */
#include "broker/cluster/peers.h"

#include "broker/cluster/local_calls.h"
#include "common/assert.h"
#include "common/limits.h"
#include "common/mem.h"

#include <stdio.h>

#define LINK_CONNECT_US  3000000
#define LINKS_PER_BROKER 4
#define CLIENT_ID_BYTES  64

struct peers {
    struct peer_network network;
    struct peer_options options;
    struct list usable; /* struct peer_link */
};

/* A link that has left `usable` is retired: it takes no more calls, and ends with its last one. */
struct peer_link {
    struct list_node node;
    struct peers *peers;
    int32_t broker_id;
    int64_t broker_epoch;
    struct channel *channel;
    size_t call_count;
    int64_t moved_us; /* when it last answered, or got a call while it had none */
};

const struct image_listener *peer_endpoint(const struct peer_network *network, int32_t broker_id, int64_t *broker_epoch)
{
    const struct image_broker *broker = image_broker_get(network->image, broker_id);
    if (!broker || broker->listener_count == 0) return NULL;
    *broker_epoch = broker->epoch;
    const char *name = network->listener_name;
    const struct image_listener *listener = name ? image_broker_listener(broker, slice_str(name)) : NULL;
    return listener ? listener : &broker->listeners[0];
}

static void format_peer_client_id(const struct peer_network *network, const struct peer_options *options, char out[static CLIENT_ID_BYTES])
{
    (void)snprintf(out, CLIENT_ID_BYTES, "broker-%d-%s", network->node_id, options->purpose);
}

struct channel *peer_connect(const struct peer_network *network, int32_t broker_id, const struct peer_options *options,
                             const struct channel_handler *handler)
{
    int64_t epoch = -1;
    const struct image_listener *endpoint = peer_endpoint(network, broker_id, &epoch);
    ASSERT(endpoint != NULL);
    char client_id[CLIENT_ID_BYTES];
    format_peer_client_id(network, options, client_id);
    int64_t timeout_us = options->connect_timeout_us ? options->connect_timeout_us : LINK_CONNECT_US;
    int32_t bytes_max = options->response_bytes_max ? options->response_bytes_max : (int32_t)ANSWER_BYTES_MAX;
    struct channel *channel =
        channel_open(network->env, network->dialer, endpoint->host, endpoint->port, client_id, timeout_us, bytes_max, handler);
    channel_expect_broker(channel, network->image->cluster_id, broker_id, network->wrong_broker_lines);
    return channel;
}

static void retire_peer_link(struct peer_link *link)
{
    if (list_is_linked(&link->node)) list_remove(&link->node);
    if (link->call_count > 0) return;
    channel_close(link->channel);
    mem_free(link);
}

/* Only a link without calls hears this: the last call of another one has closed the channel. */
static void on_peer_link_closed(void *user, struct channel *, enum err, int64_t) { retire_peer_link(user); }

/* Later calls would wait behind one that is not answered, so that retires the link. */
static void leave_peer_link(struct peer_call *call, bool is_link_usable)
{
    struct peer_link *link = call->link;
    call->link = NULL;
    link->call_count--;
    link->moved_us = env_now_us(link->peers->network.env);
    bool is_unused = link->peers->options.is_transient && link->call_count == 0;
    if (!is_link_usable || is_unused || !list_is_linked(&link->node)) retire_peer_link(link);
}

static void on_peer_link_response(struct typed_call *typed, enum err err, const void *response, int64_t now_us)
{
    struct peer_call *call = CONTAINER_OF(typed, struct peer_call, typed);
    leave_peer_link(call, !err);
    call->done(call, response, now_us);
}

static struct peer_link *open_peer_link(struct peers *peers, int32_t broker_id, int64_t epoch)
{
    struct peer_link *link = mem_alloc(sizeof *link);
    const struct channel_handler handler = {.on_closed = on_peer_link_closed, .user = link};
    *link = (struct peer_link){.peers = peers, .broker_id = broker_id, .broker_epoch = epoch};
    link->channel = peer_connect(&peers->network, broker_id, &peers->options, &handler);
    list_push_back(&peers->usable, &link->node);
    return link;
}

/* An idle link, or a new one, or the one that is least likely to be stuck. */
static struct peer_link *choose_peer_link(struct peers *peers, int32_t broker_id)
{
    int64_t epoch = -1;
    const struct image_listener *listener = peer_endpoint(&peers->network, broker_id, &epoch);
    struct peer_link *best = NULL;
    size_t count = 0;
    if (!listener) return NULL;
    LIST_FOR_EACH (&peers->usable, node) {
        struct peer_link *link = CONTAINER_OF(node, struct peer_link, node);
        if (link->broker_id != broker_id) continue;
        if (link->broker_epoch != epoch) {
            retire_peer_link(link);
            continue;
        }
        if (link->call_count == 0 || peers->options.is_transient) return link;
        if (!best || link->moved_us > best->moved_us) best = link;
        count++;
    }
    return count < LINKS_PER_BROKER ? open_peer_link(peers, broker_id, epoch) : best;
}

bool peer_send(struct peers *peers, struct peer_call *call, int32_t broker_id, const void *request)
{
    ASSERT(call->done && !peer_call_is_pending(call));
    if (broker_id == peers->network.node_id && peers->network.local && !call->protobuf && !call->needs_principal) {
        char client_id[CLIENT_ID_BYTES];
        format_peer_client_id(&peers->network, &peers->options, client_id);
        return local_call_send(peers->network.local, call, client_id, request);
    }
    call->link = choose_peer_link(peers, broker_id);
    if (!call->link) return false;
    if (call->link->call_count++ == 0) call->link->moved_us = env_now_us(peers->network.env);
    call->typed = (struct typed_call){
        .api_key = call->api_key, .api_version = call->api_version, .protobuf = call->protobuf, .done = on_peer_link_response};
    enum err err = channel_request(call->link->channel, &call->typed, request, call->timeout_ms * 1000);
    if (err) leave_peer_link(call, true);
    return !err;
}

void peer_cancel(struct peer_call *call)
{
    if (call->local) local_call_cancel(call->local);
    if (!call->link) return;
    channel_cancel(&call->typed.call);
    leave_peer_link(call, false);
}

struct peers *peers_create(const struct peer_network *network, struct peer_options options)
{
    struct peers *peers = mem_alloc(sizeof *peers);
    *peers = (struct peers){.network = *network, .options = options};
    list_init(&peers->usable);
    return peers;
}

void peers_destroy(struct peers *peers)
{
    LIST_FOR_EACH (&peers->usable, node) {
        struct peer_link *link = CONTAINER_OF(node, struct peer_link, node);
        ASSERT(link->call_count == 0);
        retire_peer_link(link);
    }
    mem_free(peers);
}
