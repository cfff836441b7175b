#include "broker/link/source_client.h"

#include "broker/link/core/allowed.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/map.h"
#include "common/mem.h"
#include "proto/api.h"
#include "proto/codec.h"

#include <stdio.h>

#define SOURCE_CONNECT_US      5000000
#define SOURCE_CALL_US         15000000
#define SOURCE_FRAME_BYTES_MAX (256 << 20)
#define HELLO_VERSION          7       /* of Metadata, which Kafka 2.1 and 4 both have */
#define RELOAD_US              1000000 /* at least, between two readings of the file */
#define AUDITED_MAX            256     /* uses that a client remembers, so that its retries do not fill the audit log */

struct source_connection {
    struct list_node node;
    struct source_client *client;
    char host[HOST_MAX + 1];
    uint16_t port;
    bool is_fetcher, is_admitted;
    struct typed_call hello; /* asks for the cluster's id; meanwhile no call leaves */
    char *cluster_id;        /* its answer; NULL: there is none yet */
    int32_t broker_id;       /* the broker that has proved to be there; -1: none has */
    uint64_t serial;
    struct channel *channel; /* NULL: its calls wait for the login's settings */
    struct list calls;
};

/* All but `client` belongs to another thread until done(). */
struct source_login {
    struct env_op op;
    struct source_client *client; /* NULL: it was destroyed meanwhile */
    credentials_reader *read;
    struct arena arena;
    const char *path, *host, *wrong;
    struct slice folders;
    struct credentials credentials;
};

struct source_client {
    struct env *env;
    const struct source_rules *rules;
    char *link, *config_path;
    struct source_cluster cluster;
    uint64_t audited[AUDITED_MAX]; /* hashes; the oldest is overwritten */
    size_t audited_count;
    struct source_login *login, *loading;
    int64_t reload_at_us;
    struct dialer dialer;
    struct list connections;
    uint64_t connection_count;
    struct list failed; /* calls whose done() is due */
    struct env_timer timer;
    char problem[LINK_PROBLEM_MAX];
};

const char *source_client_problem(const struct source_client *client) { return client->problem; }
const char *source_client_config_path(const struct source_client *client) { return client->config_path; }

/* ---- the audit log ---- */

static void audit_source_use(struct source_client *client, const struct access *asker, const char *address, const char *refusal)
{
    uint64_t hash = map_hash(map_hash(map_hash(0, slice_str(address)), slice_str(refusal)), slice_str(asker ? asker->principal : ""));
    for (size_t i = 0; i < min_size(client->audited_count, AUDITED_MAX); i++)
        if (client->audited[i] == hash) return;
    client->audited[client->audited_count++ % AUDITED_MAX] = hash;
    audit_link(client->rules->audit, &(struct audit_link_use){asker, client->link, address, client->config_path, refusal});
}

/* ---- failures ---- */

void source_cancel(struct source_call *call)
{
    if (!source_call_is_pending(call)) return;
    list_remove(&call->node);
    channel_cancel(&call->raw);
    buf_unref(call->unsent);
    call->unsent = NULL;
}

static void fail_source_call(struct source_client *client, struct source_call *call)
{
    source_cancel(call);
    list_push_back(&client->failed, &call->node);
    env_timer_set(client->env, &client->timer, env_now_us(client->env));
}

static void on_source_failures(struct env_timer *timer, int64_t)
{
    struct source_client *client = CONTAINER_OF(timer, struct source_client, timer);
    for (struct list_node *node; (node = list_pop_front(&client->failed));) {
        struct source_call *call = CONTAINER_OF(node, struct source_call, node);
        call->done(call, NULL, SLICE_NULL);
    }
}

static void close_source_connection(struct source_connection *connection)
{
    LIST_FOR_EACH (&connection->calls, node) fail_source_call(connection->client, CONTAINER_OF(node, struct source_call, node));
    if (connection->channel) channel_close(connection->channel);
    list_remove(&connection->node);
    mem_free(connection->cluster_id);
    mem_free(connection);
}

static void on_source_closed(void *user, struct channel *, enum err err, int64_t now_us)
{
    struct source_connection *connection = user;
    struct source_client *client = connection->client;
    bool may_need_login = !connection->is_admitted && !*client->link && !*client->config_path && err != ERR_REFUSED &&
                          err != ERR_UNRESOLVED && err != ERR_TIMEOUT;
    if (err == ERR_TLS || err == ERR_LOGIN)
        (void)snprintf(client->problem, sizeof client->problem, "%.500s", client->dialer.failure);
    else if (err == ERR_WRONG_PEER)
        (void)snprintf(client->problem, sizeof client->problem, "%s:%u seems to lead to another broker", connection->host,
                       connection->port);
    else
        (void)snprintf(client->problem, sizeof client->problem, "%s:%u does not answer: %s%s", connection->host, connection->port,
                       err_text(err), may_need_login ? "; without --source-config the link uses no TLS and no login" : "");
    bool is_only_one = list_first(&client->connections) == list_last(&client->connections);
    if (*client->config_path && (err == ERR_TLS || err == ERR_LOGIN || is_only_one))
        client->reload_at_us = min_i64(client->reload_at_us, now_us + RELOAD_US);
    close_source_connection(connection);
}

/* ---- calls ---- */

static void on_source_response(struct channel_call *raw, enum err err, struct buf *frame, struct slice body, int64_t now_us)
{
    struct source_call *call = CONTAINER_OF(raw, struct source_call, raw);
    struct source_connection *connection = raw->user;
    if (err == ERR_TIMEOUT) on_source_closed(connection, NULL, err, now_us);
    if (err) return;                                              /* after any other error the channel calls on_source_closed() */
    connection->is_admitted |= call->api_key != API_API_VERSIONS; /* which a broker serves before the login */
    list_remove(&call->node);
    call->done(call, frame, body);
}

void source_client_expect_cluster(struct source_client *client, struct source_cluster cluster) { client->cluster = cluster; }

/* Metadata says itself whose it is, and so tells the operator which cluster is there. */
static struct source_cluster cluster_of_call(const struct source_client *client, const struct source_call *call)
{
    if (call->api_key == API_API_VERSIONS || call->api_key == API_METADATA) return (struct source_cluster){0};
    return call->cluster.id ? call->cluster : client->cluster;
}

static void transmit_source_call(struct source_connection *connection, struct source_call *call)
{
    struct env_piece piece = env_piece_buf(call->unsent);
    call->unsent = NULL;
    call->connection_serial = connection->serial;
    call->raw = (struct channel_call){.api_key = call->api_key,
                                      .api_version = call->api_version,
                                      .is_flexible = call->api_version >= api_flexible_min(call->api_key),
                                      .done = on_source_response,
                                      .user = connection};
    channel_send(connection->channel, &call->raw, &piece, 1, SOURCE_CALL_US);
}

static void on_source_hello(struct typed_call *call, enum err err, const void *message, int64_t now_us);

/* Old Kafka lacks DescribeCluster. A demoted broker of Skiff refuses Metadata, although it may have the only replica of a partition. */
static void ask_for_cluster_id(struct source_connection *connection, bool is_skiff)
{
    struct describe_cluster_request cluster;
    const struct metadata_request metadata = {0};
    CODEC_INIT(describe_cluster_request, &cluster);
    connection->hello = (struct typed_call){
        .api_key = is_skiff ? API_DESCRIBE_CLUSTER : API_METADATA, .api_version = is_skiff ? 0 : HELLO_VERSION, .done = on_source_hello};
    enum err err = channel_request(connection->channel, &connection->hello, is_skiff ? (const void *)&cluster : &metadata, SOURCE_CALL_US);
    ASSERT(err == ERR_OK);
}

/* Some calls change the source, so none leaves before the cluster has said who it is. False: the connection is closed. */
static bool offer_source_call(struct source_connection *connection, struct source_call *call)
{
    struct source_client *client = connection->client;
    struct source_cluster wanted = cluster_of_call(client, call);
    if (!connection->channel) {
        struct channel_handler handler = {.on_closed = on_source_closed, .user = connection};
        connection->channel = channel_open(client->env, &client->dialer, connection->host, connection->port, "skiff-link",
                                           SOURCE_CONNECT_US, SOURCE_FRAME_BYTES_MAX, &handler);
    }
    if (channel_call_is_pending(&connection->hello.call)) return true;
    if (wanted.id && !connection->cluster_id) {
        ask_for_cluster_id(connection, wanted.is_skiff);
    } else if (wanted.id && strcmp(wanted.id, connection->cluster_id) != 0) {
        on_source_closed(connection, NULL, ERR_WRONG_PEER, env_now_us(client->env));
        return false;
    } else {
        transmit_source_call(connection, call);
    }
    return true;
}

static void offer_waiting_calls(struct source_connection *connection)
{
    LIST_FOR_EACH (&connection->calls, node) {
        struct source_call *call = CONTAINER_OF(node, struct source_call, node);
        if (call->unsent && !offer_source_call(connection, call)) return;
    }
}

static void on_source_hello(struct typed_call *call, enum err err, const void *message, int64_t now_us)
{
    struct source_connection *connection = CONTAINER_OF(call, struct source_connection, hello);
    if (err && err != ERR_RESET) on_source_closed(connection, NULL, err, now_us);
    if (err) return; /* after ERR_RESET the channel calls on_source_closed() with the cause, which may be a timeout */
    connection->is_admitted = true;
    struct slice id = call->api_key == API_METADATA ? ((const struct metadata_response *)message)->cluster_id
                                                    : ((const struct describe_cluster_response *)message)->cluster_id;
    connection->cluster_id = mem_strndup((const char *)id.p, id.n);
    offer_waiting_calls(connection);
}

/* ---- the login ---- */

static void free_source_login(struct env_op *op)
{
    struct source_login *login = CONTAINER_OF(op, struct source_login, op);
    if (login->client && login->client->loading == login) login->client->loading = NULL;
    arena_deinit(&login->arena);
    mem_free(login);
}

/* Open channels use the dialer's texts, so they end, too. */
static void drop_source_login(struct source_client *client)
{
    LIST_FOR_EACH (&client->connections, node) {
        struct source_connection *connection = CONTAINER_OF(node, struct source_connection, node);
        if (connection->channel) close_source_connection(connection);
    }
    if (client->dialer.tls) env_tls_destroy(client->env, client->dialer.tls);
    if (client->login) free_source_login(&client->login->op);
    client->dialer.tls = NULL;
    client->login = NULL;
}

static const char *take_source_login(struct source_client *client, struct source_login *login, int64_t now_us)
{
    const struct credentials *credentials = &login->credentials;
    struct env_tls *tls = NULL;
    if (login->wrong) return login->wrong;
    if (credentials->has_tls && env_tls_create(client->env, &credentials->tls, &tls, client->dialer.failure)) return client->dialer.failure;
    (void)snprintf(client->problem, sizeof client->problem, "the login is being renewed");
    drop_source_login(client);
    client->login = login;
    client->dialer.tls = tls;
    client->dialer.login = credentials->login;
    int64_t token_us = (credentials->token_expiry_s * 1000 - env_wall_ms(client->env)) * 1000;
    client->reload_at_us = credentials->token_expiry_s ? now_us + max_i64(token_us / 2, RELOAD_US) : INT64_MAX;
    return NULL;
}

static void on_source_login(struct env_op *op, enum err, int64_t now_us)
{
    struct source_login *login = CONTAINER_OF(op, struct source_login, op);
    struct source_client *client = login->client;
    if (!client) {
        free_source_login(op);
        return;
    }
    client->loading = NULL;
    client->reload_at_us = now_us + RELOAD_US;
    const char *wrong = take_source_login(client, login, now_us);
    if (wrong) {
        (void)snprintf(client->problem, sizeof client->problem, "%.200s: %.300s", client->config_path, wrong);
        audit_source_use(client, NULL, "", wrong);
        free_source_login(op);
    }
    LIST_FOR_EACH (&client->connections, node) {
        struct source_connection *connection = CONTAINER_OF(node, struct source_connection, node);
        if (!client->login)
            close_source_connection(connection);
        else if (!connection->channel)
            offer_waiting_calls(connection);
    }
}

static void read_source_login(void *arg)
{
    struct source_login *login = arg;
    login->wrong = login->read ? login->read(login->path, login->folders, login->host, &login->arena, &login->credentials)
                               : "this node reads no such files";
}

static void load_source_login(struct source_client *client, struct slice host)
{
    struct source_login *login = client->loading = mem_alloc(sizeof *login);
    *login =
        (struct source_login){.op = {.done = on_source_login, .dropped = free_source_login}, .client = client, .read = client->rules->read};
    arena_init(&login->arena, SIZE_MAX);
    login->path = arena_text(&login->arena, slice_str(client->config_path));
    login->host = arena_text(&login->arena, host);
    login->folders = arena_copy(&login->arena, client->rules->config->values[CONFIG_LINK_ALLOWED_PATHS].text);
    client->env->ops->network_work(client->env, &login->op, read_source_login, login);
}

void source_client_forget_login(struct source_client *client)
{
    client->audited_count = 0;
    LIST_FOR_EACH (&client->connections, node)
        if (!list_is_empty(&CONTAINER_OF(node, struct source_connection, node)->calls)) return;
    drop_source_login(client);
}

/* ---- the owner's side ---- */

static struct source_connection *find_connection(const struct source_client *client, struct slice host, uint16_t port, bool is_fetcher)
{
    LIST_FOR_EACH (&client->connections, node) {
        struct source_connection *known = CONTAINER_OF(node, struct source_connection, node);
        if (known->port == port && known->is_fetcher == is_fetcher && slice_equal_str(host, known->host)) return known;
    }
    return NULL;
}

static struct source_connection *connection_to_source(struct source_client *client, struct slice host, uint16_t port, bool is_fetcher)
{
    struct source_connection *known = find_connection(client, host, port, is_fetcher);
    if (known) return known;
    struct source_connection *connection = mem_alloc(sizeof *connection);
    *connection = (struct source_connection){
        .client = client, .port = port, .is_fetcher = is_fetcher, .broker_id = -1, .serial = ++client->connection_count};
    (void)snprintf(connection->host, sizeof connection->host, "%.*s", SLICE_ARG(host));
    list_init(&connection->calls);
    list_push_back(&client->connections, &connection->node);
    return connection;
}

/* This also covers the brokers that a source advertises. */
static bool may_use_connection(const struct source_connection *connection, const struct access *asker)
{
    struct source_client *client = connection->client;
    const struct config_value *values = client->rules->config->values;
    char address[HOST_MAX + sizeof "[]:65535"];
    (void)snprintf(address, sizeof address, strchr(connection->host, ':') ? "[%s]:%u" : "%s:%u", connection->host, connection->port);
    bool has_path = link_allows_path(values[CONFIG_LINK_ALLOWED_PATHS].text, client->config_path);
    bool has_address = link_allows_address(values[CONFIG_LINK_ALLOWED_ADDRESSES].text, address);
    if (!has_path || !has_address)
        (void)snprintf(client->problem, sizeof client->problem, "%.300s is not allowed by link.allowed.%s in the config of broker %d",
                       has_path ? address : client->config_path, has_path ? "addresses" : "paths", config_node_id(client->rules->config));
    audit_source_use(client, asker, address, has_path && has_address ? NULL : client->problem);
    return has_path && has_address;
}

void source_send_encoded(struct source_client *client, struct source_call *call, struct slice host, int32_t port, struct buf *body)
{
    struct source_connection *connection = connection_to_source(client, host, (uint16_t)port, call->is_fetcher);
    call->unsent = body;
    list_push_back(&connection->calls, &call->node);
    if ((!connection->channel || call->asker) && !may_use_connection(connection, call->asker)) {
        close_source_connection(connection);
        return;
    }
    if (*client->config_path && !client->loading && (!client->login || env_now_us(client->env) >= client->reload_at_us))
        load_source_login(client, host);
    if (connection->channel || !client->loading) (void)offer_source_call(connection, call);
}

struct channel *source_channel_of(const struct source_call *call) { return ((const struct source_connection *)call->raw.user)->channel; }

void source_confirm(const struct source_call *call, int32_t broker_id)
{
    ((struct source_connection *)call->raw.user)->broker_id = broker_id;
}

bool source_is_confirmed(const struct source_client *client, struct slice host, int32_t port, int32_t broker_id)
{
    const struct source_connection *connection = find_connection(client, host, (uint16_t)port, false);
    return connection && connection->broker_id == broker_id;
}

void source_doubt_unconfirmed(struct source_client *client)
{
    LIST_FOR_EACH (&client->connections, node) {
        const struct source_connection *connection = CONTAINER_OF(node, struct source_connection, node);
        if (connection->channel && !connection->is_fetcher && connection->broker_id < 0) channel_doubt_peer(connection->channel);
    }
}

void source_send(struct source_client *client, struct source_call *call, struct slice host, int32_t port, const void *request)
{
    struct writer w;
    writer_init(&w, 256);
    if (api_has_version(call->api_key, call->api_version) &&
        codec_encode(api_request(call->api_key), call->api_version, request, &w) == ERR_OK) {
        source_send_encoded(client, call, host, port, writer_take(&w));
        return;
    }
    writer_deinit(&w);
    (void)snprintf(client->problem, sizeof client->problem, "the source does not support %s", api_name(call->api_key));
    fail_source_call(client, call);
}

struct source_client *source_client_create(struct env *env, const struct source_rules *rules, const char *link, const char *config_path)
{
    struct source_client *client = mem_alloc(sizeof *client);
    client->env = client->dialer.env = env;
    client->config_path = mem_strdup(config_path);
    client->link = mem_strdup(link);
    client->rules = rules;
    list_init(&client->connections);
    list_init(&client->failed);
    env_timer_init(&client->timer, on_source_failures);
    return client;
}

void source_client_destroy(struct source_client *client)
{
    LIST_FOR_EACH (&client->connections, node) close_source_connection(CONTAINER_OF(node, struct source_connection, node));
    on_source_failures(&client->timer, 0);
    drop_source_login(client);
    if (client->loading) client->loading->client = NULL;
    env_timer_clear(client->env, &client->timer);
    mem_free(client->config_path);
    mem_free(client->link);
    mem_free(client);
}
