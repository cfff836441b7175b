#include "broker/client/client.h"

#include "broker/client/credentials.h"
#include "common/assert.h"
#include "common/io/io.h"
#include "common/mem.h"
#include "common/str.h"
#include "gen/kmsg.h"
#include "proto/api.h"
#include "proto/codec.h"
#include "proto/errors.h"
#include "proto/net/channel.h"
#include "proto/pb.h"
#include "proto/private_api.h"

#include <stdarg.h>
#include <stdio.h>

#define CLIENT_NAME              "skiff"
#define TRY_PAUSE_US             100000
#define FRAME_BYTES_MAX          (100 << 20)
#define ARENA_BYTES_MAX          (1ull << 30)
#define REASON_BYTES             1024
#define DESCRIBE_CLUSTER_VERSION 1
#define API_VERSIONS_VERSION     3
#define METADATA_VERSION         9

struct client {
    struct logger logger;
    struct io *io;
    struct dialer dialer;
    struct arena arena;
    struct client_node *nodes;
    size_t node_count, seed_index;
    struct env_timer pause;
    int64_t timeout_us;
    struct slice cluster_id, rollback;
    enum err failure;
    char reason[REASON_BYTES];
};
/* A question under way: on the stack of client_ask(). */
struct question {
    struct channel_call call;
    struct client *client;
    enum err err;
    struct slice body;
};

const char *client_reason(const struct client *client) { return client->reason; }
struct slice client_rollback(const struct client *client) { return client->rollback; }
struct slice client_cluster_id(const struct client *client) { return client->cluster_id; }
size_t client_seed_index(const struct client *client) { return client->seed_index; }
enum err client_failure(const struct client *client) { return client->failure; }
void client_set_timeout(struct client *client, int64_t timeout_ms) { client->timeout_us = timeout_ms * 1000; }
struct arena *client_arena(struct client *client) { return &client->arena; }
struct env *client_env(struct client *client) { return io_env(client->io); }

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
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(client->reason, sizeof client->reason, format, arguments);
    va_end(arguments);
}

/* ---- one question -------------------------------------------------------------------------------------------------- */

static void on_client_answered(struct channel_call *call, enum err err, struct buf *frame, struct slice body, int64_t now_us)
{
    struct question *question = call->user;
    (void)frame, (void)now_us;
    question->err = err;
    if (!err) question->body = arena_copy(&question->client->arena, body);
    io_stop(question->client->io);
}

static enum err exchange(struct client *client, struct client_node *node, struct question *question, struct buf *body)
{
    struct channel_handler handler = {.on_closed = channel_clear_pointer, .user = &node->channel};
    struct env_piece piece = env_piece_buf(body);
    const struct credentials *credentials = credentials_get();
    struct dialer *dialer = &client->dialer;
    *dialer->failure = '\0';
    if (credentials && !dialer->login.user) dialer->login = credentials->login;
    if (credentials && !credentials_renew()) dialer->login.password = credentials->login.password;
    if (credentials && credentials->has_tls && !dialer->tls &&
        env_tls_create(dialer->env, &credentials->tls, &dialer->tls, dialer->failure)) {
        buf_unref(body);
        return ERR_TLS;
    }
    if (!node->channel)
        node->channel = channel_open(client_env(client), credentials ? dialer : NULL, node->host, node->port, CLIENT_NAME,
                                     client->timeout_us, FRAME_BYTES_MAX, &handler);
    channel_send(node->channel, &question->call, &piece, 1, client->timeout_us);
    io_run(client->io);
    return question->err;
}

static void *ask(struct client *client, struct client_node *node, int16_t api_key, int16_t version, const void *request)
{
    struct question question = {.client = client};
    struct writer w;
    writer_init(&w, 256);
    enum err err = codec_encode(api_request(api_key), version, request, &w);
    ASSERT(err == ERR_OK || err == ERR_LIMIT);
    if (err) {
        writer_deinit(&w);
        client->failure = err;
        client_complain(client, "the %s request is too large: a name or value may have %d bytes at most", api_name(api_key), INT16_MAX);
        return NULL;
    }
    question.call = (struct channel_call){.api_key = api_key,
                                          .api_version = version,
                                          .is_flexible = api_request_header_version(api_key, version) == 2,
                                          .done = on_client_answered,
                                          .user = &question};
    err = exchange(client, node, &question, writer_take(&w));
    void *response = err ? NULL : arena_alloc(&client->arena, codec_struct_size(api_response(api_key)));
    if (!err) err = codec_decode_exact(api_response(api_key), version, question.body, &client->arena, response);
    client->failure = err;
    if (!err) return response;
    if ((err == ERR_TLS || err == ERR_LOGIN) && *client->dialer.failure)
        client_complain(client, "%s", client->dialer.failure);
    else if (err == ERR_RESET && !credentials_get() && client->node_count == 0)
        client_complain(client, "%s:%u has closed the connection: if it requires TLS or SASL, give the settings with --command-config",
                        node->host, node->port);
    else if (err == ERR_REFUSED || err == ERR_UNRESOLVED || err == ERR_TIMEOUT)
        client_complain(client, "nobody answers at %s:%u: %s: is the node running, and is that its address?", node->host, node->port,
                        err_text(err));
    else
        client_complain(client, "%s version %d was not answered by %s:%u: %s", api_name(api_key), version, node->host, node->port,
                        err_text(err));
    return NULL;
}

void *client_ask(struct client *client, int32_t node, int16_t api_key, int16_t version, const void *request)
{
    struct client_node *known = client_find_node(client, node);
    if (!known) {
        client_complain(client, "broker %d is not available", node);
        return NULL;
    }
    void *response = ask(client, known, api_key, version, request);
    known->is_silent = !response;
    return response;
}

void *client_ask_address(struct client *client, struct slice host, uint16_t port, int16_t api_key, int16_t version, const void *request)
{
    struct client_node node = {.id = -1, .port = port, .client = client};
    (void)snprintf(node.host, sizeof node.host, "%.*s", SLICE_ARG(host));
    void *response = ask(client, &node, api_key, version, request);
    if (node.channel) channel_close(node.channel);
    return response;
}

void *client_ask_private(struct client *client, int32_t node, int16_t api_key, const ProtobufCMessage *request,
                         const ProtobufCMessageDescriptor *response_type)
{
    struct client_node *known = client_find_node(client, node);
    struct question question = {
        .call = {.api_key = api_key, .api_version = PRIVATE_API_VERSION, .done = on_client_answered, .user = &question}, .client = client};
    ASSERT(known != NULL);
    enum err err = exchange(client, known, &question, pb_pack(request));
    void *response = err ? NULL : pb_unpack(response_type, question.body, &client->arena);
    client->failure = err || response ? err : ERR_CORRUPT;
    known->is_silent = !response;
    if (!response)
        client_complain(client, "%s:%u has not answered: %s: is it running, with this version of Skiff?", known->host, known->port,
                        err_text(client->failure));
    return response;
}

const struct api_versions_response *client_ask_facts(struct client *client, struct slice host, uint16_t port)
{
    struct api_versions_request request;
    CODEC_INIT(api_versions_request, &request);
    request.client_software_name = SLICE_LITERAL(PRIVATE_SOFTWARE_NAME);
    request.client_software_version = SLICE_LITERAL(PRIVATE_DOCTOR_VERSION);
    return client_ask_address(client, host, port, API_API_VERSIONS, API_VERSIONS_VERSION, &request);
}

static void on_pause(struct env_timer *timer, int64_t now_us)
{
    (void)now_us;
    io_stop(CONTAINER_OF(timer, struct client, pause)->io);
}

int64_t client_now_us(struct client *client) { return env_now_us(client_env(client)); }

bool client_may_try_again(struct client *client, int64_t began_us)
{
    if (client_now_us(client) - began_us + TRY_PAUSE_US > client->timeout_us) return false;
    env_timer_init(&client->pause, on_pause);
    env_timer_set(client_env(client), &client->pause, client_now_us(client) + TRY_PAUSE_US);
    io_run(client->io);
    return true;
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
    *node = (struct client_node){.id = id, .port = (uint16_t)port, .client = client};
    (void)snprintf(node->host, sizeof node->host, "%.*s", SLICE_ARG(host));
}

static void forget_client_nodes(struct client *client)
{
    for (size_t i = 0; i < client->node_count; i++)
        if (client->nodes[i].channel) channel_close(client->nodes[i].channel);
    mem_free(client->nodes);
    client->nodes = NULL;
    client->node_count = client->seed_index = 0;
}

static void renew_client_nodes(struct client *client, struct slice cluster_id, int32_t count)
{
    forget_client_nodes(client);
    client->cluster_id = cluster_id;
    client->nodes = mem_calloc((size_t)count, sizeof *client->nodes);
}

void client_set_nodes(struct client *client, const struct client_node *nodes, size_t count)
{
    renew_client_nodes(client, client->cluster_id, (int32_t)count);
    for (size_t i = 0; i < count; i++) add_node(client, nodes[i].id, slice_str(nodes[i].host), nodes[i].port);
}

static bool find_client_controllers(struct client *client, struct client_node *seed)
{
    struct describe_cluster_request request = {.endpoint_type = CLIENT_CONTROLLERS};
    const struct describe_cluster_response *answer = ask(client, seed, API_DESCRIBE_CLUSTER, DESCRIBE_CLUSTER_VERSION, &request);
    if (answer && answer->error_code) client_complain(client, "%s:%u says: %.*s", seed->host, seed->port, SLICE_ARG(answer->error_message));
    if (!answer || answer->error_code) return false;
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

static bool find_brokers(struct client *client, struct client_node *seed)
{
    struct metadata_request request;
    codec_set_defaults(KMSG_METADATA_REQUEST, &request);
    request.allow_auto_topic_creation = false;
    const struct metadata_response *answer = ask(client, seed, API_METADATA, METADATA_VERSION, &request);
    if (!answer) return false;
    if (answer->skiff_rollback.p) {
        client->rollback = answer->skiff_rollback;
        client_complain(client, "%.*s", SLICE_ARG(client->rollback));
        return false;
    }
    renew_client_nodes(client, answer->cluster_id, answer->brokers_count);
    for (const struct metadata_response_brokers *at = answer->brokers; client->node_count < (size_t)answer->brokers_count; at++) {
        bool is_redirected = redirected.host && at->node_id == redirected.id;
        add_node(client, at->node_id, is_redirected ? slice_str(redirected.host) : at->host, is_redirected ? redirected.port : at->port);
    }
    for (size_t i = 0; i < client->node_count; i++) {
        if (client->nodes[i].port != seed->port) continue;
        client->seed_index = i;
        if (strcmp(client->nodes[i].host, seed->host) == 0) break;
    }
    return true;
}

/* Asks one address of the list for the nodes of the cluster. */
static bool try_client_address(struct client *client, struct slice address, enum client_endpoint endpoint)
{
    struct client_node seed = {.id = -1, .client = client};
    struct slice host;
    if (!str_parse_host_port(address, &host, &seed.port)) {
        client_complain(client, "%.*s is not HOST:PORT", SLICE_ARG(address));
        return false;
    }
    (void)snprintf(seed.host, sizeof seed.host, "%.*s", SLICE_ARG(host));
    bool is_known = endpoint == CLIENT_BROKERS ? find_brokers(client, &seed) : find_client_controllers(client, &seed);
    if (seed.channel) channel_close(seed.channel);
    return is_known;
}

bool client_connect(struct client *client, const char *addresses, enum client_endpoint endpoint)
{
    client_complain(client, "no address is given");
    for (struct slice rest = slice_str(addresses), address; str_split(&rest, ',', &address);)
        if (address.n && try_client_address(client, str_trim(address), endpoint)) return true;
    return false;
}

struct client *client_create_unconnected(int64_t timeout_ms)
{
    struct client *client = mem_alloc(sizeof *client);
    client->timeout_us = timeout_ms * 1000;
    client->logger = io_stderr_logger(LOG_ERROR);
    client->io = io_create(&client->logger);
    client->dialer.env = client_env(client);
    arena_init(&client->arena, ARENA_BYTES_MAX);
    return client;
}

struct client *client_create(const char *bootstrap, int64_t timeout_ms, const char **reason)
{
    static char why[REASON_BYTES];
    struct client *client = client_create_unconnected(timeout_ms);
    if (client_connect(client, bootstrap, CLIENT_BROKERS)) return client;
    (void)snprintf(why, sizeof why, "%s", client->reason);
    *reason = why;
    client_destroy(client);
    return NULL;
}

void client_destroy(struct client *client)
{
    forget_client_nodes(client);
    io_drop_operations(client->io);
    if (client->dialer.tls) env_tls_destroy(client_env(client), client->dialer.tls);
    io_destroy(client->io);
    arena_deinit(&client->arena);
    mem_free(client);
}
