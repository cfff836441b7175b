/* One request to one node: the connection, and the choice of the version. */
#include "broker/client/client_internal.h"
#include "broker/client/credentials.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/io/io.h"
#include "proto/net/channel.h"

#include <stdio.h>

#define FRAME_BYTES_MAX   (100 << 20)
#define TOOL_API_BIT(key) (1u << ((key) - PRIVATE_API_TOOLS_FIRST))

/* A request under way, on the stack of the function that waits for it. */
struct question {
    struct channel_call call;
    struct client_core *core;
    size_t *unanswered; /* of those that were sent together; NULL: it is the only one */
    enum err err;
    struct slice body;
};

/* ---- failures ---- */

enum kafka_error client_misfit(struct client *client, struct request_versions kind)
{
    client_complain(client, "the response to %s does not match the request", api_name(kind.api_key));
    return client_fail(client, ERR_INVALID, KAFKA_UNKNOWN_SERVER_ERROR);
}

static void explain_silence(struct client *client, const struct client_node *node, const char *api, enum err err)
{
    const char *refusal = client->core->dialer.failure;
    enum kafka_error error = KAFKA_NETWORK_EXCEPTION;
    if (err == ERR_TIMEOUT) error = KAFKA_REQUEST_TIMED_OUT;
    if (err == ERR_LOGIN) error = KAFKA_SASL_AUTHENTICATION_FAILED;
    (void)client_fail(client, err, error);
    if ((err == ERR_TLS || err == ERR_LOGIN) && *refusal)
        client_complain(client, "%s", refusal);
    else if (err == ERR_RESET && !credentials_get() && client->node_count == 0)
        client_complain(client, "%s:%u has closed the connection: if it requires TLS or SASL, give the settings with --command-config",
                        node->host, node->port);
    else if (err == ERR_REFUSED || err == ERR_UNRESOLVED || err == ERR_TIMEOUT)
        client_complain(client, "nobody answers at %s:%u: %s: is the node running, and is that its address?", node->host, node->port,
                        err_text(err));
    else
        client_complain(client, "%s was not answered by %s:%u: %s", api, node->host, node->port, err_text(err));
}

static void *refuse_as_unserved(struct client *client, const struct client_node *node, int16_t api_key, int16_t version)
{
    if (node->id >= 0)
        client_complain(client, "node %d does not serve %s (version %d)", node->id, api_name(api_key), version);
    else
        client_complain(client, "%s:%u does not serve %s (version %d)", node->host, node->port, api_name(api_key), version);
    (void)client_fail(client, ERR_INVALID, KAFKA_UNSUPPORTED_VERSION);
    return NULL;
}

/* ---- the exchange of bytes ---- */

static void on_client_answered(struct channel_call *call, enum err err, struct buf *, struct slice body, int64_t)
{
    struct question *question = call->user;
    question->err = err;
    if (!err) question->body = arena_copy(&question->core->arena, body);
    if (!question->unanswered || --*question->unanswered == 0) io_stop(question->core->io);
}

void client_lend_dialer(struct client *client, struct lent_dialer lent) { client->core->lent = lent; }

static client_connector *process_connector;

void client_set_connector(client_connector *connector) { process_connector = connector; }
client_connector *client_get_connector(void) { return process_connector; }

static enum err adopt_connection(struct client_core *core, struct client_node *node, const struct channel_handler *handler)
{
    enum err err = ERR_OK;
    struct dialer *dialer = &core->dialer;
    int socket = process_connector(node->host, node->port, false, core->timeout_us / 1000, &err, dialer->failure, sizeof dialer->failure);
    io_catch_up(core->io);
    if (!err)
        node->channel = channel_adopt(dialer->env, io_adopt_socket(core->io, socket, NULL, NULL), CLIENT_NAME, FRAME_BYTES_MAX, handler);
    return err;
}

static enum err open_connection(struct client_core *core, struct client_node *node)
{
    struct channel_handler handler = {.on_closed = channel_clear_pointer, .user = &node->channel};
    const struct credentials *credentials = credentials_get();
    struct dialer *dialer = &core->dialer;
    *dialer->failure = '\0';
    if (credentials && !dialer->login.user) dialer->login = credentials->login;
    const char *no_token = credentials ? credentials_renew_for(node->host) : NULL;
    if (credentials && !no_token) dialer->login.password = credentials->login.password;
    if (no_token && !dialer->login.password) {
        (void)snprintf(dialer->failure, sizeof dialer->failure, "%s", no_token);
        return ERR_LOGIN;
    }
    if (credentials && credentials->has_tls && !dialer->tls &&
        env_tls_create(dialer->env, &credentials->tls, &dialer->tls, dialer->failure))
        return ERR_TLS;
    io_catch_up(core->io); /* a token may have taken long */
    if (!node->channel && process_connector) return adopt_connection(core, node, &handler);
    if (!node->channel)
        node->channel = channel_open(dialer->env, credentials ? dialer : core->lent.dialer, node->host, node->port, CLIENT_NAME,
                                     core->timeout_us, FRAME_BYTES_MAX, &handler);
    return ERR_OK;
}

/* Takes the reference to `request`. False: the failure is set. */
static bool exchange(struct client *client, struct client_node *node, struct channel_call call, struct buf *request, struct slice *response)
{
    struct client_core *core = client->core;
    struct question question = {.call = call, .core = core, .body = buf_slice(request)};
    const char *api = api_is_known(call.api_key) ? api_name(call.api_key) : "A request of Skiff's own";
    void *wait = core->begin_wait && node->id >= 0 ? core->begin_wait(node->id, api) : NULL;
    question.call.done = on_client_answered;
    question.call.user = &question;
    if (!client->via) question.err = open_connection(core, node);
    if (client->via) {
        node->is_silent = !client->relay(client, node, call.api_key, call.api_version, &question.body);
        if (node->is_silent) node->has_versions = false; /* it may come back as another release */
        buf_unref(request);
    } else if (question.err == ERR_OK) {
        struct env_piece piece = env_piece_buf(request);
        channel_send(node->channel, &question.call, &piece, 1, core->timeout_us);
        io_run(core->io);
        node->is_silent = question.err != ERR_OK;
    } else {
        node->is_silent = true;
        buf_unref(request);
    }
    if (wait) core->end_wait(wait);
    if (question.err) explain_silence(client, node, api, question.err);
    if (!node->is_silent) (void)client_fail(client, ERR_OK, KAFKA_NONE);
    *response = question.body;
    return !node->is_silent;
}

/* ---- requests ---- */

static struct channel_call call_in_version(int16_t api_key, int16_t version)
{
    return (struct channel_call){
        .api_key = api_key, .api_version = version, .is_flexible = api_request_header_version(api_key, version) == 2};
}

static void *ask_in_version(struct client *client, struct client_node *node, struct request_versions kind, int16_t version,
                            const void *request)
{
    int16_t api_key = kind.api_key;
    struct slice body;
    struct writer w;
    writer_init(&w, 256);
    enum err err = codec_encode(api_request(api_key), version, request, &w);
    ASSERT(err != ERR_INVALID || version < kind.max);
    if (err) writer_deinit(&w);
    if (err == ERR_INVALID) return refuse_as_unserved(client, node, api_key, kind.max);
    if (err) {
        client_complain(client, "the %s request is too large: a name or value may have %d bytes at most", api_name(api_key), INT16_MAX);
        (void)client_fail(client, err, KAFKA_INVALID_REQUEST);
        return NULL;
    }
    client->has_sent_change = kind.is_change;
    if (!exchange(client, node, call_in_version(api_key, version), writer_take(&w), &body)) return NULL;
    void *response = codec_decode_response(client_arena(client), api_key, version, body);
    node->is_silent = !response;
    if (!response) explain_silence(client, node, api_name(api_key), ERR_CORRUPT);
    return response;
}

bool client_negotiate(struct client *client, struct client_node *node)
{
    io_catch_up(client->core->io);
    /* A node that has closed the connection may have come back as another release. */
    if (node->has_versions && (node->channel || client->via)) return true;
    struct api_versions_request request;
    CODEC_INIT(api_versions_request, &request);
    struct arena_mark mark = arena_mark(client_arena(client));
    const struct api_versions_response *response = ask_in_version(client, node, REQUEST_API_VERSIONS, REQUEST_API_VERSIONS.min, &request);
    node->has_versions = response != NULL;
    node->has_tool_apis = node->is_of_cluster = false;
    for (size_t key = 0; key < CLIENT_API_KEYS; key++) node->versions[key].max = -1;
    for (int32_t i = 0; response && i < response->api_keys_count; i++) {
        const struct api_versions_response_api_keys *api = &response->api_keys[i];
        if (api->api_key < 0 || api->api_key >= CLIENT_API_KEYS) continue;
        node->versions[api->api_key].min = (int8_t)min_i32(api->min_version, INT8_MAX);
        node->versions[api->api_key].max = (int8_t)min_i32(api->max_version, INT8_MAX);
    }
    arena_rewind(client_arena(client), mark);
    return node->has_versions;
}

static void (*change_watcher)(struct client *client);

void client_watch_changes(void (*watch)(struct client *client)) { change_watcher = watch; }

void client_announce_change(struct client *client)
{
    if (change_watcher && !client->via) change_watcher(client);
}

bool client_check_cluster(struct client *client, const struct client_node *node, const struct metadata_response *response)
{
    if (!client->cluster_id.n || !response->cluster_id.n || slice_equal(response->cluster_id, client->cluster_id)) return true;
    client_complain(client, "a broker of cluster %.*s answers at %s:%u instead of one of %.*s", SLICE_ARG(response->cluster_id), node->host,
                    node->port, SLICE_ARG(client->cluster_id));
    (void)client_fail(client, ERR_NOT_FOUND, KAFKA_BROKER_NOT_AVAILABLE);
    return false;
}

/* A broker may advertise another cluster's address, and a forwarded port may lead elsewhere after a prompt. A controller serves no
 * Metadata. False: the failure is set. */
static bool confirm_cluster(struct client *client, struct client_node *node)
{
    if (!client_negotiate(client, node)) return false;
    if (node->is_of_cluster || node->versions[API_METADATA].max < REQUEST_BROKERS.max) return true;
    const struct metadata_response *response =
        ask_in_version(client, node, REQUEST_BROKERS, REQUEST_BROKERS.max, &(struct metadata_request){0});
    node->is_of_cluster = response && client_check_cluster(client, node, response);
    return node->is_of_cluster;
}

/* NOLINTBEGIN(misc-no-recursion): a request passes through two clusters at most, and ApiVersions is no private API */
/* Only later versions of ApiVersions have room for the private keys, so this takes a request of its own. False: the failure is set. */
static bool learn_tool_apis(struct client *client, struct client_node *node, int16_t wanted)
{
    if (!client_negotiate(client, node)) return false;
    if (node->has_tool_apis) return true;
    struct api_versions_request request = {.client_software_name = SLICE_LITERAL(PRIVATE_SOFTWARE_NAME),
                                           .client_software_version = slice_str(api_name(wanted)),
                                           .node_id = -1};
    const struct api_versions_response *response = client_ask_node(client, node, REQUEST_API_VERSIONS, &request);
    node->has_tool_apis = response != NULL;
    node->tool_apis = 0;
    for (int32_t i = 0; response && i < response->skiff_api_keys_count; i++)
        if (private_api_is_of_tools(response->skiff_api_keys[i])) node->tool_apis |= TOOL_API_BIT(response->skiff_api_keys[i]);
    return node->has_tool_apis;
}

/* Sets *is_served to whether the node serves the private key, and the broker that relays to it, if there is one, knows that key. False:
 * the failure is set. */
static bool check_tool_api(struct client *client, struct client_node *node, int16_t key, bool *is_served)
{
    if (!learn_tool_apis(client, node, key)) return false;
    *is_served = node->tool_apis & TOOL_API_BIT(key);
    if (!*is_served || !client->via) return true;
    struct client_node *relaying = client_resolve(client->via, client->via_node);
    return relaying && check_tool_api(client->via, relaying, key, is_served);
}

void *client_ask_node(struct client *client, struct client_node *node, struct request_versions kind, const void *request)
{
    bool is_private = private_api_is_of_tools(kind.api_key);
    client->last_node = node->id;
    client->has_sent_change = false;
    if (kind.is_change && !confirm_cluster(client, node)) return NULL;
    if (kind.is_change) client_announce_change(client);
    if (is_private && !check_tool_api(client, node, kind.api_key, &is_private)) return NULL;
    if (is_private) return ask_in_version(client, node, kind, kind.max, request);
    if (api_kafka_key(kind.api_key) == API_API_VERSIONS) kind.api_key = API_API_VERSIONS;
    if (private_api_is_of_tools(kind.api_key)) return refuse_as_unserved(client, node, kind.api_key, kind.max);
    ASSERT(kind.api_key < CLIENT_API_KEYS && kind.min <= kind.max);
    if (kind.is_unnegotiated) return ask_in_version(client, node, kind, kind.max, request);
    if (!client_negotiate(client, node)) return NULL;
    int16_t version = (int16_t)min_i32(kind.max, node->versions[kind.api_key].max);
    if (version < max_i32(kind.min, node->versions[kind.api_key].min)) return refuse_as_unserved(client, node, kind.api_key, kind.max);
    return ask_in_version(client, node, kind, version, request);
}
/* NOLINTEND(misc-no-recursion) */

/* `node` has been asked before on this connection. */
static void send_without_waiting(struct client_node *node, struct request_versions kind, const void *request, struct question *question)
{
    int16_t version = (int16_t)min_i32(kind.max, node->versions[kind.api_key].max);
    if (!node->channel || version < max_i32(kind.min, node->versions[kind.api_key].min)) return;
    struct writer w;
    writer_init(&w, 256);
    if (codec_encode(api_request(kind.api_key), version, request, &w)) {
        writer_deinit(&w);
        return;
    }
    struct env_piece piece = env_piece_buf(writer_take(&w));
    question->call = call_in_version(kind.api_key, version);
    question->call.done = on_client_answered;
    question->call.user = question;
    ASSERT(question->unanswered);
    ++*question->unanswered;
    channel_send(node->channel, &question->call, &piece, 1, question->core->timeout_us);
}

void client_ask_together(struct client *client, struct request_versions kind, const int32_t *nodes, const void *const *requests,
                         size_t count, void **responses)
{
    struct question *questions = arena_calloc(client_arena(client), count, sizeof *questions);
    struct client_node **ready = arena_calloc(client_arena(client), count, sizeof(void *));
    size_t unanswered = 0;
    /* These may wait for a response, and so they come before the first request leaves. */
    for (size_t i = 0; !client->via && i < count; i++) {
        struct client_node *node = client_find_node(client, nodes[i]);
        if (node && !node->is_silent && confirm_cluster(client, node)) ready[i] = node;
        if (ready[i]) client_announce_change(client);
    }
    for (size_t i = 0; i < count; i++) {
        questions[i] = (struct question){.core = client->core, .unanswered = &unanswered, .err = ERR_NOT_FOUND};
        if (ready[i]) send_without_waiting(ready[i], kind, requests[i], &questions[i]);
    }
    if (unanswered > 0) io_run(client->core->io);
    for (size_t i = 0; i < count; i++) {
        const struct question *question = &questions[i];
        responses[i] =
            question->err ? NULL : codec_decode_response(client_arena(client), kind.api_key, question->call.api_version, question->body);
    }
}

void *client_ask_private(struct client *client, int32_t node, int16_t api_key, const ProtobufCMessage *request,
                         const ProtobufCMessageDescriptor *response_type)
{
    struct client_node *known = client_resolve(client, node);
    struct slice body;
    if (!known) return NULL;
    bool has_come =
        exchange(client, known, (struct channel_call){.api_key = api_key, .api_version = PRIVATE_API_VERSION}, pb_pack(request), &body);
    void *response = has_come ? pb_unpack(response_type, body, client_arena(client)) : NULL;
    if (has_come && !response) (void)client_fail(client, ERR_CORRUPT, KAFKA_NETWORK_EXCEPTION);
    known->is_silent = !response;
    if (!response)
        client_complain(client, "%s:%u has not answered: %s: is it running, with this version of Skiff?", known->host, known->port,
                        err_text(client_failure(client)));
    return response;
}
