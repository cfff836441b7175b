/* The life of a client, its failures, and the nodes that it knows. See client.h. */
#include "broker/client/client_internal.h"
#include "common/io/io.h"
#include "common/mem.h"
#include "common/str.h"

#include <stdarg.h>
#include <stdio.h>

#define TRY_PAUSE_US    100000
#define ARENA_BYTES_MAX (1ull << 30)

const char *client_reason(const struct client *client) { return client->core->reason; }
struct slice client_rollback(const struct client *client) { return client->rollback; }
struct slice client_cluster_id(const struct client *client) { return client->cluster_id; }
size_t client_seed_index(const struct client *client) { return client->seed_index; }
int16_t client_error(const struct client *client) { return client->core->error; }
enum err client_failure(const struct client *client) { return client->core->failure; }
void client_set_timeout(struct client *client, int64_t timeout_ms) { client->core->timeout_us = timeout_ms * 1000; }
struct arena *client_arena(struct client *client) { return &client->core->arena; }
struct env *client_env(struct client *client) { return io_env(client->core->io); }

const struct client_node *client_nodes(const struct client *client, size_t *count)
{
    *count = client->node_count;
    return client->nodes;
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
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    memcpy(client->core->reason, reason, strlen(reason) + 1);
}

int16_t client_judge(struct client *client, int16_t error, struct slice message)
{
    if (error) client_complain(client, "%.*s", SLICE_ARG(message.n ? message : slice_str(kafka_error_message(error))));
    return client_fail(client, ERR_OK, error);
}

/* ---- waiting ------------------------------------------------------------------------------------------------------- */

static void on_pause(struct env_timer *timer, int64_t now_us)
{
    (void)now_us;
    io_stop(CONTAINER_OF(timer, struct client_core, pause)->io);
}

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

static struct {
    int32_t id;
    const char *host; /* NULL: no broker is redirected */
    uint16_t port;
} redirected;

void client_redirect_broker(int32_t id, const char *host, uint16_t port)
{
    redirected.id = id;
    redirected.host = host;
    redirected.port = port;
}

static void add_node(struct client *client, int32_t id, struct slice host, int32_t port)
{
    struct client_node *node = &client->nodes[client->node_count++];
    *node = (struct client_node){.id = id, .port = (uint16_t)port};
    (void)snprintf(node->host, sizeof node->host, "%.*s", SLICE_ARG(host));
}

static void renew_client_nodes(struct client *client, struct slice cluster_id, int32_t count)
{
    for (size_t i = 0; i < client->node_count; i++) client_disconnect(&client->nodes[i]);
    if (!client->via) mem_free(client->nodes);
    client->nodes = client->via ? arena_calloc(client_arena(client), (size_t)count, sizeof *client->nodes)
                                : mem_calloc((size_t)count, sizeof *client->nodes);
    client->node_count = client->seed_index = client->route = 0;
    client->cluster_id = cluster_id;
}

void client_learn_brokers(struct client *client, const struct metadata_response *metadata)
{
    renew_client_nodes(client, metadata->cluster_id, metadata->brokers_count);
    CODEC_EACH (broker, metadata, brokers) {
        bool is_redirected = !client->via && redirected.host && broker->node_id == redirected.id;
        add_node(client, broker->node_id, is_redirected ? slice_str(redirected.host) : broker->host,
                 is_redirected ? redirected.port : broker->port);
    }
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

static bool find_client_controllers(struct client *client, struct slice host, uint16_t port)
{
    struct describe_cluster_response *answer;
    if (admin_describe_cluster(client, client_node_at(client, host, port), CLIENT_CONTROLLERS, false, &answer)) {
        if (answer) client_complain(client, "%.*s:%u says: %s", SLICE_ARG(host), port, client_reason(client));
        return false;
    }
    renew_client_nodes(client, answer->cluster_id, answer->brokers_count);
    for (int32_t i = 0; i < answer->brokers_count; i++) {
        add_node(client, answer->brokers[i].broker_id, answer->brokers[i].host, answer->brokers[i].port);
        if (answer->brokers[i].broker_id != answer->controller_id) continue;
        struct client_node active = client->nodes[i];
        client->nodes[i] = client->nodes[0];
        client->nodes[0] = active;
    }
    return true;
}

static bool find_brokers(struct client *client, struct slice host, uint16_t port)
{
    struct metadata_response *answer;
    if (admin_metadata(client, client_node_at(client, host, port), NULL, 0, &answer)) return false;
    if (answer->skiff_rollback.p) {
        client->rollback = answer->skiff_rollback;
        client_judge(client, KAFKA_BROKER_NOT_AVAILABLE, client->rollback);
        return false;
    }
    client_learn_brokers(client, answer);
    for (size_t i = 0; i < client->node_count; i++) {
        if (client->nodes[i].port != port) continue;
        client->seed_index = client->route = i;
        if (slice_equal_str(host, client->nodes[i].host)) break;
    }
    return true;
}

static void disconnect_addresses(struct client *client)
{
    for (size_t i = 0; i < CLIENT_ADDRESSES; i++) client_disconnect(&client->addresses[i]);
}

/* Asks one address of the list for the nodes of the cluster. */
static bool try_client_address(struct client *client, struct slice address, enum client_endpoint endpoint)
{
    struct slice host;
    uint16_t port = 0;
    if (!str_parse_host_port(address, &host, &port)) {
        client_complain(client, "%.*s is not HOST:PORT", SLICE_ARG(address));
        return false;
    }
    client->cluster_id = SLICE_NULL;
    bool is_known = endpoint == CLIENT_BROKERS ? find_brokers(client, host, port) : find_client_controllers(client, host, port);
    disconnect_addresses(client);
    return is_known;
}

bool client_connect(struct client *client, const char *addresses, enum client_endpoint endpoint)
{
    client_complain(client, "no address is given");
    for (struct slice rest = slice_str(addresses), address; str_split(&rest, ',', &address);)
        if (address.n && try_client_address(client, str_trim(address), endpoint)) return true;
    return false;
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
    return client;
}

struct client *client_create(const char *bootstrap, int64_t timeout_ms, const char **reason)
{
    static char why[CLIENT_REASON_BYTES];
    struct client *client = client_create_unconnected(timeout_ms);
    if (client_connect(client, bootstrap, CLIENT_BROKERS)) return client;
    (void)snprintf(why, sizeof why, "%s", client_reason(client));
    *reason = why;
    client_destroy(client);
    return NULL;
}

struct client *client_create_relayed(struct client *via)
{
    struct client *client = arena_alloc(client_arena(via), sizeof *client);
    client->core = via->core;
    client->via = via;
    return client;
}

void client_relay_through(struct client *relayed, int32_t node, const char *config_path)
{
    relayed->via_node = node;
    relayed->via_config_path = config_path;
}

void client_destroy(struct client *client)
{
    struct client_core *core = client->core;
    for (size_t i = 0; i < client->node_count; i++) client_disconnect(&client->nodes[i]);
    disconnect_addresses(client);
    io_drop_operations(core->io);
    if (core->dialer.tls) env_tls_destroy(client_env(client), core->dialer.tls);
    io_destroy(core->io);
    arena_deinit(&core->arena);
    mem_free(client->nodes);
    mem_free(core);
    mem_free(client);
}
