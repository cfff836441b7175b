/* The life of a client, its failures, and the nodes that it knows. See client.h. */
#include "broker/client/client_internal.h"
#include "common/assert.h"
#include "common/io/io.h"
#include "common/mem.h"
#include "common/str.h"
#include "proto/net/channel.h"

#include <stdio.h>

#define TRY_PAUSE_US    100000
#define ARENA_BYTES_MAX (1ull << 30)

const char *client_reason(const struct client *client) { return client->core->reason; }
struct slice client_rollback(const struct client *client) { return client->rollback; }
struct slice client_cluster_id(const struct client *client) { return client->cluster_id; }
size_t client_seed_index(const struct client *client) { return client->seed_index; }
enum kafka_error client_error(const struct client *client) { return client->core->error; }
struct refusal client_refusal(const struct client *client)
{
    return (struct refusal){client_error(client), slice_str(client_reason(client))};
}
enum err client_failure(const struct client *client) { return client->core->failure; }
int64_t client_timeout_ms(const struct client *client) { return client->core->timeout_us / 1000; }
void client_set_timeout(struct client *client, int64_t timeout_ms) { client->core->timeout_us = timeout_ms * 1000; }
struct arena *client_arena(struct client *client) { return &client->core->arena; }
struct env *client_env(struct client *client) { return io_env(client->core->io); }

const struct client_node *client_nodes(const struct client *client, size_t *count)
{
    *count = client->node_count;
    return client->nodes;
}

const char *client_address_text(struct arena *arena, struct slice host, int32_t port)
{
    return ARENA_TEXT(arena, host.n && memchr(host.p, ':', host.n) ? "[%.*s]:%d" : "%.*s:%d", SLICE_ARG(host), port);
}

const char *client_list_addresses(const struct client *client, struct arena *arena, size_t count_max)
{
    const char *list = "";
    for (size_t i = 0; i < client->node_count && i < count_max; i++)
        list = ARENA_TEXT(arena, "%s%s%s", list, i ? "," : "",
                          client_address_text(arena, slice_str(client->nodes[i].host), client->nodes[i].port));
    return list;
}

struct client_node *client_find_node(struct client *client, int32_t id)
{
    for (size_t i = 0; i < client->node_count; i++)
        if (client->nodes[i].id == id) return &client->nodes[i];
    return NULL;
}

void client_complain(struct client *client, const char *format, ...)
{
    char reason[CLIENT_REASON_BYTES]; /* the old one may be among the arguments */
    STR_FORMAT_ARGUMENTS(reason, format);
    memcpy(client->core->reason, reason, strlen(reason) + 1);
}

enum kafka_error client_fail(struct client *client, enum err failure, enum kafka_error error)
{
    client->core->failure = failure;
    client->core->error = error;
    return error;
}

enum kafka_error client_judge(struct client *client, enum kafka_error error, struct slice message)
{
    if (error) client_complain(client, "%.*s", SLICE_ARG(message.n ? message : slice_str(kafka_error_message(error))));
    return client_fail(client, ERR_OK, error);
}

/* ---- waiting ------------------------------------------------------------------------------------------------------- */

static void on_pause(struct env_timer *timer, int64_t) { io_stop(CONTAINER_OF(timer, struct client_core, pause)->io); }

int64_t client_now_us(struct client *client)
{
    io_catch_up(client->core->io);
    return env_now_us(client_env(client));
}

bool client_may_try_again(struct client *client, int64_t began_us)
{
    struct client_core *core = client->core;
    if (client_now_us(client) - began_us + TRY_PAUSE_US > core->timeout_us) return false;
    env_timer_init(&core->pause, on_pause);
    env_timer_set(client_env(client), &core->pause, client_now_us(client) + TRY_PAUSE_US);
    io_run(core->io);
    return true;
}

void client_watch_waits(struct client *client, void *(*begin)(int32_t node, const char *api), void (*end)(void *wait))
{
    client->core->begin_wait = begin;
    client->core->end_wait = end;
}

/* ---- the cluster --------------------------------------------------------------------------------------------------- */

void client_disconnect(struct client_node *node)
{
    if (node->channel) channel_close(node->channel);
    node->channel = NULL;
    node->has_versions = false;
}

void client_add_node(struct client *client, int32_t id, struct slice host, int32_t port)
{
    struct client_node *node = &client->nodes[client->node_count++];
    *node = (struct client_node){.id = id, .port = (uint16_t)port};
    (void)snprintf(node->host, sizeof node->host, "%.*s", SLICE_ARG(host));
}

void client_renew_nodes(struct client *client, struct slice cluster_id, int32_t count)
{
    for (size_t i = 0; i < client->node_count; i++) client_disconnect(&client->nodes[i]);
    if (!client->via) mem_free(client->nodes);
    client->nodes = client->via ? arena_calloc(client_arena(client), (size_t)count, sizeof *client->nodes)
                                : mem_calloc((size_t)count, sizeof *client->nodes);
    client->node_count = client->seed_index = client->route = 0;
    if (cluster_id.n > 0 && !slice_equal(cluster_id, client->last_cluster_id))
        client->last_cluster_id = arena_copy(&client->core->lasting, cluster_id);
    client->cluster_id = cluster_id.n > 0 ? client->last_cluster_id : cluster_id;
}

void client_learn_brokers(struct client *client, const struct metadata_response *metadata)
{
    client_renew_nodes(client, metadata->cluster_id, metadata->brokers_count);
    CODEC_EACH (broker, metadata, brokers) client_add_node(client, broker->node_id, broker->host, broker->port);
}

/* A connection points to its node, so a node that moves in the list loses it. */
void client_forget_silent_nodes(struct client *client)
{
    size_t kept = 0;
    for (size_t i = 0; i < client->node_count; i++) {
        if (client->nodes[i].is_silent || kept < i) client_disconnect(&client->nodes[i]);
        if (!client->nodes[i].is_silent) client->nodes[kept++] = client->nodes[i];
    }
    if (kept < client->node_count) client->seed_index = client->route = 0;
    client->node_count = kept;
}

void client_disconnect_addresses(struct client *client)
{
    for (size_t i = 0; i < CLIENT_ADDRESSES; i++) client_disconnect(&client->addresses[i]);
}

int32_t client_any_node(const struct client *client)
{
    return client->node_count ? client->nodes[client->route % client->node_count].id : -1;
}

int32_t client_node_at(struct client *client, struct slice host, int32_t port)
{
    for (size_t i = 0; i < CLIENT_ADDRESSES && i < client->addresses_used; i++)
        if (client->addresses[i].port == port && slice_equal_str(host, client->addresses[i].host)) return client->addresses[i].id;
    size_t at = client->addresses_used++ % CLIENT_ADDRESSES;
    struct client_node *node = &client->addresses[at];
    client_disconnect(node);
    *node = (struct client_node){.id = CLIENT_FIRST_ADDRESS + (int32_t)at, .port = (uint16_t)port};
    (void)snprintf(node->host, sizeof node->host, "%.*s", SLICE_ARG(host));
    return node->id;
}

struct client_node *client_resolve(struct client *client, int32_t node)
{
    ASSERT(node != CLIENT_COORDINATOR);
    if (node == CLIENT_ANY_NODE) node = client_any_node(client);
    if (node < CLIENT_FIRST_ADDRESS + CLIENT_ADDRESSES) return &client->addresses[node - CLIENT_FIRST_ADDRESS];
    struct client_node *known = client_find_node(client, node);
    if (known && !(client->tries_once && known->is_silent)) return known;
    client_complain(client, known ? "broker %d does not answer" : "broker %d is not available", node);
    (void)client_fail(client, ERR_NOT_FOUND, KAFKA_BROKER_NOT_AVAILABLE);
    return NULL;
}

/* ---- beginning and end --------------------------------------------------------------------------------------------- */

struct client *client_create_unconnected(int64_t timeout_ms)
{
    struct client *client = mem_alloc(sizeof *client);
    struct client_core *core = client->core = mem_alloc(sizeof *core);
    core->timeout_us = timeout_ms * 1000;
    core->logger = io_stderr_logger(LOG_ERROR);
    core->io = io_create(&core->logger);
    core->dialer.env = client_env(client);
    arena_init(&core->arena, ARENA_BYTES_MAX);
    arena_init(&core->lasting, SIZE_MAX);
    return client;
}

void client_destroy(struct client *client)
{
    struct client_core *core = client->core;
    for (size_t i = 0; i < client->node_count; i++) client_disconnect(&client->nodes[i]);
    client_disconnect_addresses(client);
    io_drop_operations(core->io);
    if (core->dialer.tls) env_tls_destroy(client_env(client), core->dialer.tls);
    if (core->lent.release) core->lent.release(core->lent.user);
    io_destroy(core->io);
    arena_deinit(&core->arena);
    arena_deinit(&core->lasting);
    mem_free(client->nodes);
    mem_free(core);
    mem_free(client);
}
