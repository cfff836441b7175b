/* See txn_links.h. */
#include "broker/cluster/peers.h"

#include "common/limits.h"
#include "common/mem.h"
#include "proto/api.h"
#include "proto/codec.h"

#include <stdio.h>

#define LINK_CONNECT_US 3000000

struct txn_links {
    struct env *env;
    const struct replica_manager *replicas;
    struct list usable; /* struct txn_link */
    char client_id[64];
};

/* A link that has left `usable` is retired: it takes no more calls, and ends with its last one. */
struct txn_link {
    struct list_node node;
    struct txn_links *links;
    int32_t broker_id;
    int64_t broker_epoch;
    struct channel *channel;
    size_t call_count;
    int64_t moved_us; /* when it last answered, or got a call while it had none */
};

static void retire_txn_link(struct txn_link *link)
{
    if (list_is_linked(&link->node)) list_remove(&link->node);
    if (link->call_count > 0) return;
    channel_close(link->channel);
    mem_free(link);
}

/* Only a link without calls hears this: the last call of another one has closed the channel. */
static void on_txn_link_closed(void *user, struct channel *channel, enum err err, int64_t now_us)
{
    (void)channel, (void)err, (void)now_us;
    retire_txn_link(user);
}

/* Later calls would wait behind one that is not answered, so that retires the link. */
static void leave_txn_link(struct txn_link_call *call, bool is_answered)
{
    struct txn_link *link = call->link;
    call->link = NULL;
    link->call_count--;
    link->moved_us = env_now_us(link->links->env);
    if (!is_answered || !list_is_linked(&link->node)) retire_txn_link(link);
}

static void on_txn_link_answer(struct channel_call *channel_call, enum err err, struct buf *frame, struct slice body, int64_t now_us)
{
    struct txn_link_call *call = CONTAINER_OF(channel_call, struct txn_link_call, call);
    enum kmsg kmsg = api_response(call->api_key);
    struct arena arena;
    (void)frame;
    arena_init(&arena, codec_decode_budget(body.n));
    void *response = arena_alloc(&arena, codec_struct_size(kmsg));
    if (!err) err = codec_decode_exact(kmsg, call->api_version, body, &arena, response);
    leave_txn_link(call, !err);
    call->done(call, err ? NULL : response, now_us);
    arena_deinit(&arena);
}

static struct txn_link *open_txn_link(struct txn_links *links, int32_t broker_id, int64_t epoch, const struct image_listener *listener)
{
    struct txn_link *link = mem_alloc(sizeof *link);
    const struct channel_handler handler = {.on_closed = on_txn_link_closed, .user = link};
    *link = (struct txn_link){.links = links, .broker_id = broker_id, .broker_epoch = epoch};
    link->channel = channel_open(links->env, replica_manager_dialer(links->replicas), listener->host, listener->port, links->client_id,
                                 LINK_CONNECT_US, ANSWER_BYTES_MAX, &handler);
    list_push_back(&links->usable, &link->node);
    return link;
}

/* An idle link, or a new one, or the one that is least likely to be stuck. */
static struct txn_link *choose_txn_link(struct txn_links *links, int32_t broker_id)
{
    int64_t epoch = -1;
    const struct image_listener *listener = replica_manager_endpoint(links->replicas, broker_id, &epoch);
    struct txn_link *best = NULL;
    size_t count = 0;
    if (!listener) return NULL;
    LIST_FOR_EACH (&links->usable, node) {
        struct txn_link *link = CONTAINER_OF(node, struct txn_link, node);
        if (link->broker_id != broker_id) continue;
        if (link->broker_epoch != epoch) {
            retire_txn_link(link);
            continue;
        }
        if (link->call_count == 0) return link;
        if (!best || link->moved_us > best->moved_us) best = link;
        count++;
    }
    return count < TXN_LINKS_PER_BROKER ? open_txn_link(links, broker_id, epoch, listener) : best;
}

bool txn_link_send(struct txn_links *links, struct txn_link_call *call, int32_t broker_id, const void *request)
{
    enum kmsg kmsg = api_request(call->api_key);
    struct writer w;
    ASSERT(call->done && !call->link);
    writer_init(&w, 256);
    if (codec_encode(kmsg, call->api_version, request, &w) == ERR_OK) call->link = choose_txn_link(links, broker_id);
    if (!call->link) {
        writer_deinit(&w);
        return false;
    }
    if (call->link->call_count++ == 0) call->link->moved_us = env_now_us(links->env);
    call->call = (struct channel_call){.api_key = call->api_key,
                                       .api_version = call->api_version,
                                       .is_flexible = codec_is_flexible(kmsg, call->api_version),
                                       .done = on_txn_link_answer};
    struct env_piece piece = env_piece_buf(writer_take(&w));
    channel_send(call->link->channel, &call->call, &piece, 1, call->timeout_ms * 1000);
    return true;
}

void txn_link_cancel(struct txn_link_call *call)
{
    if (!call->link) return;
    channel_cancel(&call->call);
    leave_txn_link(call, false);
}

struct txn_links *txn_links_create(struct env *env, const struct replica_manager *replicas, int32_t node_id, const char *purpose)
{
    struct txn_links *links = mem_alloc(sizeof *links);
    links->env = env;
    links->replicas = replicas;
    list_init(&links->usable);
    (void)snprintf(links->client_id, sizeof links->client_id, "broker-%d-%s", node_id, purpose);
    return links;
}

void txn_links_destroy(struct txn_links *links)
{
    LIST_FOR_EACH (&links->usable, node) {
        struct txn_link *link = CONTAINER_OF(node, struct txn_link, node);
        ASSERT(link->call_count == 0);
        retire_txn_link(link);
    }
    mem_free(links);
}
