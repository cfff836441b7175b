/* One loop of a broker, put together. See server_internal.h. */
#include "broker/cluster/dynamic_config.h"
#include "broker/coordinators/transactions/hanging_watch.h"
#include "broker/coordinators/transactions/txn_coordinator.h"
#include "broker/handlers/faults.h"
#include "broker/handlers/share_calls.h"
#include "broker/handlers/topic_creation.h"
#include "broker/history/history.h"
#include "broker/link/links.h"
#include "broker/registry/check/schema_finder.h"
#include "broker/server/broker_metrics.h"
#include "broker/server/catalog.h"
#include "broker/server/server_internal.h"
#include "broker/server/table_watch.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/config/table_order.h"
#include "common/mem.h"
#include "controller/metadata/dynamic_rules.h"
#include "controller/metadata/replay.h"
#include "controller/metadata/snapshot.h"
#include "controller/security/node_security.h"
#include "proto/api.h"
#include "proto/private_api.h"

#include <stdio.h>

#define MANY_PARTITIONS 1000    /* in one metadata change: memory is given back after it */
#define CALM_US         1000000 /* the delay until then, since no client should wait for that */
#define OPEN_FILES_MIN  16

static bool is_first_shard(const struct broker_shard *shard) { return shard->index == 0; }

/* ---- failure ------------------------------------------------------------------------------------------------------- */

struct shard_failure {
    struct env_message message;
    struct broker_shard *first;
    char reason[CONFIG_LINE_MAX];
};

static void drop_shard_failure(struct env_message *message) { mem_free(CONTAINER_OF(message, struct shard_failure, message)); }

static void on_shard_failure(struct env_message *message, int64_t)
{
    struct shard_failure *failure = CONTAINER_OF(message, struct shard_failure, message);
    broker_shard_fail(failure->first, failure->reason);
    mem_free(failure);
}

void broker_shard_fail(struct broker_shard *shard, const char *reason)
{
    if (is_first_shard(shard)) {
        shard->node->options.on_failed(shard->node->options.user, reason);
        return;
    }
    struct shard_failure *failure = mem_alloc(sizeof *failure);
    failure->message = (struct env_message){.deliver = on_shard_failure, .dropped = drop_shard_failure};
    failure->first = shard->node->shards[0];
    (void)snprintf(failure->reason, sizeof failure->reason, "%s", reason);
    shard->state = BROKER_STOPPED;
    env_post(failure->first->env, &failure->message);
}

/* ---- requests before the broker is active ------------------------------------------------------------------------ */

struct early_request {
    struct list_node node;
    struct request *request;
};

static void forget_early(struct early_request *early)
{
    list_remove(&early->node);
    mem_free(early);
}

static void on_early_abandoned(struct request *request)
{
    forget_early(request->user);
    request_finish(request);
}

static enum request_progress keep_early(struct broker_shard *shard, struct request *request)
{
    struct early_request *early = mem_alloc(sizeof *early);
    early->request = request;
    request->user = early;
    request->on_abandoned = on_early_abandoned;
    list_push_back(&shard->early, &early->node);
    return REQUEST_BLOCKED;
}

static void serve_early(struct broker_shard *shard)
{
    for (struct list_node *at; (at = list_first(&shard->early));) {
        struct early_request *early = CONTAINER_OF(at, struct early_request, node);
        struct request *request = early->request;
        forget_early(early);
        request->user = NULL;
        request->on_abandoned = NULL;
        if (dispatch_request(&shard->dispatch, request) == REQUEST_PARKED) request_unblock(request);
    }
}

static enum request_progress on_broker_request(void *user, struct request *request)
{
    struct broker_shard *shard = user;
    if (shard->rollback && request->connection && !request->stand_in) {
        if (request->api_key == API_SASL_HANDSHAKE || request->api_key == API_SASL_AUTHENTICATE) return request_serve_sasl(request);
        broker_answer_halted(shard, request);
        return REQUEST_DONE;
    }
    bool is_ping = request->api_key == PRIVATE_API_PING;
    bool is_unanswerable = is_ping ? shard->state == BROKER_STARTING : shard->has_stale_metadata && request->api_key == API_METADATA;
    if (shard->state == BROKER_STOPPED || is_unanswerable || fence_check_is_outdated(&shard->fence)) {
        if (request->stand_in) {
            request_close(request, "the broker stops, or is fenced");
        } else if (is_unanswerable && !is_ping &&
                   (shard->makes_progress || (shard->may_be_slow && connection_has_unsafe_request(request->connection)))) {
            request_end_connection(request);
        } else {
            connection_close(request->connection);
            request_finish(request);
        }
        return REQUEST_DONE;
    }
    if (is_ping) return health_check_on_ping(shard, request);
    return shard->state == BROKER_STARTING ? keep_early(shard, request) : dispatch_request(&shard->dispatch, request);
}

static void on_broker_connection_closed(void *shard, struct connection *connection)
{
    share_on_closed(&((struct broker_shard *)shard)->dispatch, connection);
}

/* Kafka's connection_creation_rate (KIP-612). */
static int64_t on_connecting(void *user, const char *address, int64_t now_us)
{
    struct broker_shard *shard = user;
    return quotas_connect(&shard->dispatch.quotas, &shard->image, slice_str(address), now_us);
}

/* ---- metadata ------------------------------------------------------------------------------------------------------ */

static bool take_overrides(struct broker_shard *shard, char reason[static SETTING_REASON_MAX])
{
    const char *text =
        dynamic_config_text(&shard->image, config_node_id(shard->config), config_table[CONFIG_MAX_CONNECTIONS_PER_IP_OVERRIDES].name);
    if (!text) text = config_text(shard->config, CONFIG_MAX_CONNECTIONS_PER_IP_OVERRIDES);
    return address_limits_set(&shard->server.overrides, shard->env, slice_str(text), reason);
}

/* Applies the dynamic limits of connections. Other dynamic settings are looked up where they are used, or applied by the replica manager.
 */
static void take_connection_limits(struct broker_shard *shard)
{
    struct server_limits *limits = &shard->server.limits;
    char reason[SETTING_REASON_MAX];
    limits->connections_max = (uint32_t)dynamic_config_number(&shard->image, shard->config, CONFIG_MAX_CONNECTIONS);
    limits->connections_per_ip_max = (uint32_t)dynamic_config_number(&shard->image, shard->config, CONFIG_MAX_CONNECTIONS_PER_IP);
    limits->connections_per_s_max = (uint32_t)dynamic_config_number(&shard->image, shard->config, CONFIG_MAX_CONNECTION_CREATION_RATE);
    (void)take_overrides(shard, reason); /* the text was checked when it was set */
}

/* A change of thousands of partitions needs megabytes for its records, frames and answers. Gives them back to the system. */
static void on_calm(struct env_timer *, int64_t) { mem_give_back(); }

/* Only where transactions are in use, and not for the history that a start replays. */
static void note_late_brokers(struct broker_shard *shard, int64_t now_us)
{
    if (shard->delta.brokers.count == 0 || shard->state == BROKER_STARTING) return;
    if (!image_topic_by_name(&shard->image, SLICE_LITERAL(TRANSACTIONS_TOPIC))) return;
    int64_t session_us = config_number(shard->config, CONFIG_BROKER_SESSION_TIMEOUT_MS) * 1000;
    late_brokers_apply(&shard->dispatch.late_brokers, &shard->image, &shard->delta, now_us + session_us);
}

static void warn_of_unwritten_tables(const struct broker_shard *shard)
{
    for (uint32_t i = 0; i < shard->delta.topics_configured.count; i++) {
        const struct image_topic *topic = shard->delta.topics_configured.items[i];
        if (topic_table_mode(topic) == TABLE_OFF) continue;
        log_line(env_logger(shard->env), LOG_WARN, "tables",
                 "topic %s has a table, which nobody writes while this node leads its partition 0: set iceberg.warehouse here, too",
                 topic->name);
    }
}

static void apply_broker(struct broker_shard *shard, const struct metadata_update *update, int64_t now_us)
{
    char why[REPLAY_ERROR_MAX] = "";
    bool is_snapshot = update->type == METADATA_UPDATE_SNAPSHOT;
    struct slice bytes = update->bytes ? buf_slice(update->bytes) : slice_make("", 0);
    enum err err = is_snapshot ? snapshot_load(&shard->image, bytes, update->index, &shard->delta, why)
                               : image_replay(&shard->image, bytes, update->index, &shard->delta, why);
    if (err) {
        char reason[CONFIG_LINE_MAX];
        (void)snprintf(reason, sizeof reason, "metadata at index %lld cannot be applied: %s", (long long)update->index, why);
        broker_shard_fail(shard, reason);
        return;
    }
    bool announce = shard->delta.announce;
    if (shard->delta.broker_configs.count) take_connection_limits(shard);
    if (shard->delta.broker_configs.count) node_security_on_configs(shard->security);
    if (shard->delta.features_changed || shard->delta.brokers.count) node_security_on_cluster(shard->security);
    if (is_first_shard(shard)) dynamic_config_report(&shard->image, &shard->delta, config_node_id(shard->config), env_logger(shard->env));
    replica_manager_apply(shard->replicas, &shard->delta);
    if (is_first_shard(shard) && shard->delta.partition_count >= MANY_PARTITIONS) env_timer_set(shard->env, &shard->calm, now_us + CALM_US);
    group_coordinator_apply(shard->groups, &shard->delta, now_us);
    txn_coordinator_apply(shard->transactions, &shard->delta, now_us);
    queues_apply(shard->queues, &shard->delta, now_us);
    links_apply(shard->links, &shard->delta);
    table_watch_apply(shard->tables, &shard->delta);
    if (is_first_shard(shard) && !config_has_tables(shard->config)) warn_of_unwritten_tables(shard);
    note_late_brokers(shard, now_us);
    if (is_first_shard(shard)) health_check_on_metadata(shard->node->health);
    if (is_first_shard(shard)) schema_finder_on_image(shard->node->schemas);
    image_delta_clear(&shard->delta, &shard->image);
    controller_channel_on_applied(shard->controller, announce);
    leader_hold_on_image(&shard->dispatch.hold, now_us);
}

/* The image may lack the newest users. That is enough for logins which only get to hear of the rollback. */
static void take_rollback(struct broker_shard *shard, struct buf *text)
{
    bool is_new = !shard->rollback;
    buf_unref(shard->rollback);
    shard->rollback = buf_ref(text);
    node_security_authorizer(shard->security)->is_loaded = true;
    if (is_new) server_close_connections(&shard->server);
}

void broker_shard_take_update(struct broker_shard *shard, const struct metadata_update *update, int64_t now_us)
{
    if (shard->state == BROKER_STOPPED && update->type != METADATA_UPDATE_ROLLBACK) return;
    switch (update->type) {
    case METADATA_UPDATE_ROLLBACK: take_rollback(shard, update->bytes); break;
    case METADATA_UPDATE_TERMS: break;
    case METADATA_UPDATE_SNAPSHOT:
    case METADATA_UPDATE_RECORDS: apply_broker(shard, update, now_us); break;
    case METADATA_UPDATE_SILENCE: controller_channel_on_silence(shard->controller); break;
    case METADATA_UPDATE_LEADER:
        shard->image.controller_id = update->leader_id;
        controller_channel_on_leader(shard->controller, update->leader_id, update->host, update->port, update->term);
        break;
    }
}

/* ---- reports of the controller channel and the replicas ---------------------------------------------------------- */

/* Requests that wait here would only time out. */
static void on_broker_outdated(struct fence_check *check)
{
    server_close_connections(&CONTAINER_OF(check, struct broker_shard, fence)->server);
}

static void start_fence_check(struct broker_shard *shard)
{
    shard->fence = (struct fence_check){.env = shard->env,
                                        .image = &shard->image,
                                        .controller = shard->controller,
                                        .network = replica_manager_network(shard->replicas),
                                        .node_id = config_node_id(shard->config),
                                        .interval_us = config_number(shard->config, CONFIG_BROKER_HEARTBEAT_INTERVAL_MS) * 1000,
                                        .on_outdated = on_broker_outdated};
    fence_check_start(&shard->fence);
}

static void on_broker_active(void *user, bool is_active, int64_t now_us)
{
    struct broker_shard *shard = user;
    if (!is_active || shard->state != BROKER_STARTING) return;
    shard->state = BROKER_RUNNING;
    node_security_authorizer(shard->security)->is_loaded = true;
    start_fence_check(shard);
    links_start(shard->links);
    if (is_first_shard(shard)) broker_node_on_active(shard->node, now_us);
    serve_early(shard);
}

static void on_broker_refused(void *shard, enum kafka_error error, const char *message)
{
    broker_node_on_refused(((struct broker_shard *)shard)->node, error, message);
}

struct leader_loss {
    struct env_message message;
    struct broker_shard *to;
    int32_t broker_id;
};

static void drop_leader_loss(struct env_message *message) { mem_free(CONTAINER_OF(message, struct leader_loss, message)); }

static void on_leader_loss(struct env_message *message, int64_t now_us)
{
    struct leader_loss *loss = CONTAINER_OF(message, struct leader_loss, message);
    leader_hold_on_lost(&loss->to->dispatch.hold, loss->broker_id, now_us);
    mem_free(loss);
}

/* Clients may ask for the next leader at a shard that has fetched nothing from this one. */
static void on_leader_lost(void *user, int32_t broker_id, int64_t now_us)
{
    struct broker_shard *shard = user;
    leader_hold_on_lost(&shard->dispatch.hold, broker_id, now_us);
    for (uint32_t i = 0; i < shard->node->layout.count; i++) {
        if (i == shard->index) continue;
        struct leader_loss *loss = mem_alloc(sizeof *loss);
        *loss = (struct leader_loss){{.deliver = on_leader_loss, .dropped = drop_leader_loss}, shard->node->shards[i], broker_id};
        env_post(loss->to->env, &loss->message);
    }
}

static void on_disks_failed(void *shard, const char *reason) { broker_shard_fail(shard, reason); }

/* ---- start --------------------------------------------------------------------------------------------------------- */

static void open_controller_channel(struct broker_shard *shard)
{
    struct broker_node *node = shard->node;
    struct controller_channel_listener advertised[LISTENERS_MAX];
    struct controller_channel_options options = broker_channel_options(shard->config, &node->listeners, node->ports, advertised);
    options.dialer = node_security_to_controllers(shard->security);
    options.own_dialer = node_security_to_own_controller(shard->security);
    options.incarnation = is_first_shard(shard) ? env_random_uuid(shard->env) : node->incarnation;
    options.on_active = on_broker_active;
    options.on_refused = on_broker_refused;
    options.user = shard;
    bool speaks_for_others = is_first_shard(shard) && node->layout.count > 1;
    const struct controller_channel_disks disks = speaks_for_others ? node_disks_create(node) : replica_manager_disks(shard->replicas);
    shard->controller = controller_channel_create(shard->env, &options, &disks, &shard->image);
    replica_manager_set_channel(shard->replicas, shard->controller);
    if (is_first_shard(shard))
        node->incarnation = options.incarnation;
    else
        controller_channel_add_follower(node->shards[0]->controller, shard->controller);
}

/* Each shard gets its part of what is limited for the node. */
static enum err open_replicas(struct broker_shard *shard, const struct log_dir_names *dirs, char *reason)
{
    struct broker_node *node = shard->node;
    uint32_t count = node->layout.count, files = node->options.open_files_max;
    struct replica_manager_options options = broker_replica_options(shard->config, &node->listeners, files);
    char why[REPLICA_REASON_MAX] = "";
    options.share = (struct replica_share){shard->index, count};
    options.long_checks = &node->long_checks;
    options.locked_dirs = is_first_shard(shard) ? node->layout.locked_dirs : 0;
    options.open_files_max = (uint32_t)max_i64(files / count, min_i64(files, OPEN_FILES_MIN));
    options.tail_bytes_max /= count;
    options.scrub_bytes_per_second = max_i64(options.scrub_bytes_per_second / count, options.scrub_bytes_per_second > 0);
    options.dialer = node_security_to_brokers(shard->security);
    options.local = &shard->local;
    options.schema_finder = node->schemas;
    options.on_failed = on_disks_failed;
    options.recovery_progress = &node->recovery;
    options.on_leader_lost = on_leader_lost;
    options.user = shard;
    options.log_dirs = (const char *const *)dirs->names;
    options.log_dir_count = dirs->count;
    enum err err = replica_manager_create(shard->env, &options, &shard->image, &shard->replicas, why);
    if (err) (void)snprintf(reason, CONFIG_LINE_MAX, "%s", why);
    return err;
}

static struct gate *gate_of_broker(void *user, const char *listener)
{
    return node_security_gate(((struct broker_shard *)user)->security, listener);
}

static struct listener_limits limits_of_broker(void *user, const char *listener)
{
    const struct broker_shard *shard = user;
    return (struct listener_limits){dynamic_limit_of_listener(&shard->image, shard->config, listener, CONFIG_MAX_CONNECTIONS),
                                    dynamic_limit_of_listener(&shard->image, shard->config, listener, CONFIG_MAX_CONNECTION_CREATION_RATE)};
}

static enum err open_broker_security(struct broker_shard *shard, char *reason)
{
    struct node_security_options options = {shard->config, &shard->node->listeners, &shard->image, false, shard->node->options.audit};
    shard->security = node_security_create(shard->env, &options, reason);
    return shard->security ? ERR_OK : ERR_INVALID;
}

static enum err open_server(struct broker_shard *shard, char *reason)
{
    struct server_limits limits = broker_server_limits(shard->config);
    limits.spare_bytes = shard->node->options.spare_bytes;
    struct server_handler handler = {.on_request = on_broker_request,
                                     .on_closed = on_broker_connection_closed,
                                     .on_connecting = on_connecting,
                                     .gate_of = gate_of_broker,
                                     .limits_of = limits_of_broker,
                                     .user = shard};
    char why[SETTING_REASON_MAX];
    server_init(&shard->server, shard->env, &limits, &handler);
    if (take_overrides(shard, why)) return ERR_OK;
    (void)snprintf(reason, CONFIG_LINE_MAX, "%s: it %s", config_table[CONFIG_MAX_CONNECTIONS_PER_IP_OVERRIDES].name, why);
    return ERR_INVALID;
}

enum err broker_shard_create(struct broker_node *node, struct env *env, uint32_t index, char reason[static CONFIG_LINE_MAX])
{
    struct broker_shard *shard = node->shards[index] = mem_alloc(sizeof *shard);
    node->dispatches[index] = &shard->dispatch;
    shard->env = env;
    shard->node = node;
    shard->config = node->options.config;
    shard->index = index;
    list_init(&shard->early);
    shard->local = (struct local_calls){.env = env, .serve = on_broker_request, .user = shard};
    list_init(&shard->local.serving);
    image_init(&shard->image, env_random64(env));
    image_delta_init(&shard->delta, &shard->image);
    env_timer_init(&shard->calm, on_calm);
    enum err err = open_server(shard, reason);
    return err ? err : open_broker_security(shard, reason);
}

static struct replica_manager *replicas_of_shard(void *user, uint32_t index, struct env **env)
{
    const struct broker_shard *other = ((struct broker_shard *)user)->node->shards[index];
    *env = other->env;
    return other->replicas;
}

static void create_topic_of_queues(void *shard, struct slice name)
{
    topic_creation_for_queues(&((struct broker_shard *)shard)->dispatch, name);
}

static void measure_for_history(void *user, struct metrics *page)
{
    const struct broker_shard *shard = user;
    replica_manager_measure(shard->replicas, page);
    measure_groups(shard->groups, page);
}

static void open_dispatch(struct broker_shard *shard)
{
    struct dispatch *dispatch = &shard->dispatch;
    dispatch_init(dispatch, shard->env, shard->config, &shard->image, shard->replicas, shard->controller, shard->groups,
                  config_node_id(shard->config));
    dispatch->transactions = shard->transactions;
    dispatch->queues = shard->queues;
    dispatch->hanging = shard->hanging;
    dispatch->table_partitions_behind = table_watch_partitions_behind(shard->tables);
    dispatch->links = shard->links;
    dispatch->security = shard->security;
    dispatch->authorizer = node_security_authorizer(shard->security);
    dispatch->faults = shard->node->options.allows_faults ? shard_faults_create(shard->node->registry_faults) : NULL;
    dispatch->descriptors.count = shard->node->options.count_descriptors;
    dispatch->busy_percent = shard->node->options.busy_percent;
    dispatch->server = &shard->server;
    dispatch->registry = shard->node->registry;
    dispatch->registry_percent = shard->node->registry_percent;
    dispatch->history = shard->node->options.keeps_history ? history_create(shard->env, measure_for_history, shard) : NULL;
    dispatch->shard = shard->index;
    dispatch->shard_count = shard->node->layout.count;
    dispatch->shards = shard->node->dispatches;
    dispatch->admit = on_broker_request;
    dispatch->admit_user = shard;
}

static struct schema_finder *create_schema_finder(struct broker_shard *shard)
{
    size_t own = shard->node->listeners.inter_broker;
    return schema_finder_create(&(struct schema_finder_options){shard->env, shard->config, &shard->image,
                                                                node_security_to_brokers(shard->security),
                                                                shard->node->listeners.items[own].host, shard->node->ports[own]});
}

enum err broker_shard_open(struct broker_shard *shard, const struct log_dir_names *dirs, char reason[static CONFIG_LINE_MAX])
{
    struct broker_node *node = shard->node;
    ASSERT(shard->state == BROKER_STARTING && shard->replicas == NULL);
    if (is_first_shard(shard)) node->schemas = create_schema_finder(shard);
    enum err err = open_replicas(shard, dirs, reason);
    if (err) return err;
    open_controller_channel(shard);
    shard->groups = group_coordinator_create(shard->env, shard->config, &shard->image, shard->replicas, shard->controller,
                                             config_node_id(shard->config));
    shard->transactions = txn_coordinator_create(shard->env, shard->config, &shard->image, shard->replicas, shard->controller,
                                                 shard->groups, node->options.first_producer_epoch);
    shard->hanging = hanging_watch_create(shard->env, shard->config, &shard->image, shard->replicas, shard->groups);
    shard->tables = table_watch_create(shard->env, &shard->image, shard->replicas, shard->groups,
                                       config_number(shard->config, CONFIG_LOG_RETENTION_CHECK_INTERVAL_MS));
    shard->queues =
        queues_create(&(struct queues_options){shard->env, shard->config, &shard->image, shard->replicas, shard->controller,
                                               config_node_id(shard->config), replicas_of_shard, create_topic_of_queues, shard});
    shard->catalog = catalog_create(
        &(struct catalog_sources){shard->env, shard->config, &shard->image, shard->replicas, shard->controller, shard->groups});
    shard->links = links_create(&(struct links_options){shard->env, shard->config, &shard->image, shard->replicas,
                                                        node->options.read_credentials, &node_security_authorizer(shard->security)->audit});
    open_dispatch(shard);
    group_coordinator_set_authorizer(shard->groups, shard->dispatch.authorizer);
    /* The first shard is created before the default of num.shards is known. */
    shard->server.limits.pending_bytes_max = (int64_t)config_budget(shard->config, BUDGET_PENDING_BYTES);
    shard->server.abandoned.size = config_budget(shard->config, BUDGET_ABANDONED_BYTES);
    memory_divide(&shard->server.memory, node->layout.count, &node->large_frames, (size_t)shard->server.limits.frame_bytes_max, shard->env);
    if (!is_first_shard(shard)) server_add_colleague(&node->shards[0]->server, &shard->server);
    return ERR_OK;
}

/* ---- stop ---------------------------------------------------------------------------------------------------------- */

void broker_shard_stop_coordinators(struct broker_shard *shard)
{
    catalog_destroy(shard->catalog);
    shard->catalog = NULL;
    links_stop(shard->links);
    table_watch_stop(shard->tables);
    hanging_watch_stop(shard->hanging);
    txn_coordinator_stop(shard->transactions, env_now_us(shard->env));
    group_coordinator_stop(shard->groups, env_now_us(shard->env));
    queues_stop(shard->queues, env_now_us(shard->env));
}

void broker_shard_close_connections(struct broker_shard *shard)
{
    server_deinit(&shard->server);
    local_calls_abandon(&shard->local);
    if (shard->controller) dispatch_dismiss_visitors(&shard->dispatch);
}

void broker_shard_destroy(struct broker_shard *shard)
{
    env_timer_clear(shard->env, &shard->calm);
    fence_check_stop(&shard->fence);
    if (shard->controller) {
        broker_shard_stop_coordinators(shard);
        links_destroy(shard->links);
        history_destroy(shard->dispatch.history);
        dispatch_deinit(&shard->dispatch);
        controller_channel_destroy(shard->controller);
    }
    if (shard->replicas) replica_manager_destroy(shard->replicas);
    if (is_first_shard(shard)) schema_finder_destroy(shard->node->schemas);
    group_coordinator_destroy(shard->groups);
    queues_destroy(shard->queues);
    table_watch_destroy(shard->tables);
    hanging_watch_destroy(shard->hanging);
    txn_coordinator_destroy(shard->transactions);
    shard_faults_destroy(shard->dispatch.faults);
    node_security_destroy(shard->security);
    buf_unref(shard->rollback);
    image_delta_deinit(&shard->delta);
    image_deinit(&shard->image);
    mem_free(shard);
}

/* ---- questions ----------------------------------------------------------------------------------------------------- */

bool broker_shard_is_active(const struct broker_shard *shard)
{
    return shard->controller && !shard->rollback && controller_channel_is_active(shard->controller) &&
           !fence_check_is_outdated(&shard->fence);
}

struct replica_manager *broker_shard_replicas(const struct broker_shard *shard) { return shard->replicas; }
const struct image *broker_shard_image(const struct broker_shard *shard) { return &shard->image; }

bool broker_shard_is_ready(const struct broker_shard *shard, char reason[static BROKER_REASON_MAX], size_t *lagging_count)
{
    struct replica_readiness readiness = {0};
    const char *why = NULL;
    if (shard->rollback)
        why = ROLLBACK_REASON;
    else if (shard->state == BROKER_STARTING)
        why = "the broker has not joined the cluster yet";
    else if (shard->state != BROKER_RUNNING)
        why = "the broker is stopping";
    else if (!broker_shard_is_active(shard))
        why = "the controller has fenced this broker";
    (void)snprintf(reason, BROKER_REASON_MAX, "%s", why ? why : "");
    if (why) return false;
    readiness = replica_manager_readiness(shard->replicas);
    *lagging_count = readiness.lagging_count;
    if (readiness.offline_count > 0)
        (void)snprintf(reason, BROKER_REASON_MAX, "%zu replicas are in log directories that failed", readiness.offline_count);
    else if (readiness.idle_count > 0)
        (void)snprintf(reason, BROKER_REASON_MAX, "%zu replicas neither lead nor follow yet", readiness.idle_count);
    return readiness.offline_count == 0 && readiness.idle_count == 0;
}

static void measure_whole_broker(const struct broker_shard *shard, struct metrics *metrics)
{
    /* Kafka's BrokerState. */
    static const int states[] = {[BROKER_STARTING] = 1, [BROKER_RUNNING] = 3, [BROKER_LEAVING] = 6, [BROKER_STOPPED] = 7};
    metrics_put(metrics, METRIC_BROKER_STATE, states[shard->state]);
    metrics_put(metrics, METRIC_BROKER_UNFENCED, broker_shard_is_active(shard));
    metrics_put(metrics, METRIC_SHARDS, shard->node->layout.count);
    measure_connections(&shard->server, metrics);
}

void broker_shard_measure(const struct broker_shard *shard, struct metrics *metrics)
{
    metrics->now_us = env_now_us(shard->env);
    if (is_first_shard(shard)) measure_whole_broker(shard, metrics);
    metrics_put(metrics, METRIC_METADATA_INDEX, (double)shard->image.index);
    measure_request_memory(&shard->server, metrics);
    node_security_measure(shard->security, metrics);
    if (!shard->controller) return; /* not open yet */
    dispatch_measure(&shard->dispatch, metrics);
    replica_manager_measure(shard->replicas, metrics);
    hanging_watch_measure(shard->hanging, metrics);
    table_watch_measure(shard->tables, metrics);
    txn_coordinator_measure(shard->transactions, metrics);
    measure_groups(shard->groups, metrics);
    queues_measure(shard->queues, metrics);
    links_measure(shard->links, metrics);
    if (shard->node->layout.count == 1) broker_shard_measure_lags(shard, metrics);
}

void broker_shard_measure_lags(const struct broker_shard *shard, struct metrics *metrics)
{
    measure_lags(&shard->image, shard->replicas, metrics);
}
