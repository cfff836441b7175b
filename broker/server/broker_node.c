/* See broker_node.h. */
#include "broker/server/server_internal.h"
#include "common/assert.h"
#include "common/mem.h"
#include "common/metrics.h"
#include "common/mutant.h"
#include "common/str.h"
#include "controller/metadata/config_describe.h"
#include "controller/metadata/cordon.h"
#include "controller/security/node_security.h"
#include "gen/metadata.pb-c.h"

#include <stdio.h>

#define SCRAM_USERS_LOGGED_MAX 20

static struct broker_shard *first_shard(const struct broker_node *node) { return node->shards[0]; }
static const struct logger *broker_logger_of(const struct broker_node *node) { return env_logger(first_shard(node)->env); }

/* ---- listeners ----------------------------------------------------------------------------------------------------- */

static void on_probe_accepted(void *, struct env_stream *, int64_t) {}

/* Checks that the ports are free, and notes their numbers where the system chooses them. Closes them again: a controller that wants to know
 * whether this broker's earlier process still runs tries to connect, and must find the port closed. */
static enum err try_listeners(struct broker_node *node, char *reason)
{
    for (size_t i = 0; i < node->listeners.count; i++) {
        const struct listener_config *listener = &node->listeners.items[i];
        struct env_listener *probe = NULL;
        if (listener->is_controller) continue;
        enum err err = env_listen(first_shard(node)->env, listener->host, listener->port, on_probe_accepted, node, &probe);
        if (err) {
            broker_explain_listen(listener, err, reason);
            return err;
        }
        node->ports[i] = env_listener_port(probe);
        env_listener_close(first_shard(node)->env, probe);
    }
    return ERR_OK;
}

/* Whether clients have a listener of their own. Then the brokers' listener is free of connection limits, so that many clients cannot keep
 * replicas out. */
static bool has_client_listener(const struct broker_node *node)
{
    for (size_t i = 0; i < node->listeners.count; i++)
        if (!node->listeners.items[i].is_controller && i != node->listeners.inter_broker) return true;
    return false;
}

static void open_listeners(struct broker_node *node)
{
    char reason[CONFIG_LINE_MAX];
    if (node->is_listening) return;
    node->is_listening = true;
    for (size_t i = 0; i < node->listeners.count; i++) {
        const struct listener_config *listener = &node->listeners.items[i];
        if (listener->is_controller) continue;
        bool is_protected = i == node->listeners.inter_broker && has_client_listener(node);
        enum err err =
            server_listen(&first_shard(node)->server, listener->name, listener->host, node->ports[i], is_protected, &node->ports[i]);
        if (!err) continue;
        broker_explain_listen(listener, err, reason);
        node->options.on_failed(node->options.user, reason);
        return;
    }
}

/* ---- metadata ------------------------------------------------------------------------------------------------------ */

static void on_shard_update(struct env_message *message, int64_t now_us)
{
    struct metadata_update *update = metadata_update_of(message);
    broker_shard_take_update(update->receiver, update, now_us);
    metadata_update_destroy(update);
}

static void pass_update_on(const struct metadata_update *update, struct broker_shard *shard)
{
    struct metadata_update *copy = update->type == METADATA_UPDATE_LEADER
                                       ? metadata_update_create_leader(update->leader_id, update->term, update->host, update->port)
                                       : metadata_update_create(update->type, update->bytes ? buf_ref(update->bytes) : NULL, update->index);
    copy->message.deliver = on_shard_update;
    copy->receiver = shard;
    env_post(shard->env, &copy->message);
}

static void begin_stop(struct broker_node *node);

/* R-ROLLBACK. The broker stops as for the end of the process, so it writes and deletes nothing more. Only its listeners stay. */
static void halt_for_rollback(struct broker_node *node)
{
    if (node->stop.has_begun || MUTANT("rollback_does_not_stop_brokers")) return;
    open_listeners(node);
    begin_stop(node);
}

/* The other shards get it first. So they have it before any request that the first one sends them because of it. */
void broker_node_on_update(struct env_message *message, int64_t now_us)
{
    struct metadata_update *update = metadata_update_of(message);
    struct broker_node *node = update->receiver;
    struct broker_shard *first = first_shard(node);
    for (uint32_t i = 1; i < node->layout.count; i++) pass_update_on(update, node->shards[i]);
    broker_shard_take_update(first, update, now_us);
    broker_history_on_update(node, update);
    if (update->type == METADATA_UPDATE_ROLLBACK) halt_for_rollback(node);
    bool has_changed = update->type == METADATA_UPDATE_SNAPSHOT || update->type == METADATA_UPDATE_RECORDS;
    if (has_changed && first->state != BROKER_STOPPED && controller_channel_broker_epoch(first->controller) >= 0) open_listeners(node);
    metadata_update_destroy(update);
}

/* ---- what the controller says of the node -------------------------------------------------------------------------- */

static size_t count_own_partitions(const struct broker_node *node, int32_t id)
{
    const struct image_topic *topic = NULL;
    size_t count = 0;
    for (uint32_t at = 0; (topic = image_next_topic(broker_node_image(node), &at));)
        for (int32_t i = 0; i < topic->partition_count; i++) count += node_ids_contain(image_replicas(&topic->partitions[i]), id);
    return count;
}

/* The controllers must all count with the same minimum, so the cluster stores it when it is founded. */
static void check_min_insync(struct broker_node *node)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    struct config_finding found = config_review_min_insync(node->options.config, broker_node_image(node), &arena);
    if (found.text) log_line(broker_logger_of(node), LOG_WARN, "config", "%s. To change that, %s", found.text, found.advice);
}

/* Test fixtures wait for Kafka's line about the user that they have given to `kafka-storage format`. */
static void log_scram_users(const struct broker_node *node)
{
    for (int i = 0; i < 2; i++) {
        const struct map *users = &broker_node_image(node)->scram_users[i];
        if (map_count(users) > SCRAM_USERS_LOGGED_MAX) continue;
        MAP_FOR_EACH (users, Skiff__ScramRecord, user)
            log_line(broker_logger_of(node), LOG_INFO, "server",
                     "Replayed UserScramCredentialRecord creating new entry for %s with mechanism SCRAM_SHA_%d.", user->name, 256 << i);
    }
}

void broker_node_on_active(struct broker_node *node, int64_t now_us)
{
    int32_t id = config_node_id(node->options.config);
    check_min_insync(node);
    authorizer_warn_if_off(node_security_authorizer(node->shards[0]->security), "broker");
    log_scram_users(node);
    node->health = health_check_create(node);
    open_listeners(node);
    /* Scripts that drive Kafka wait for these words. Both spellings of "started" share a line, because some count the lines. */
    log_line(broker_logger_of(node), LOG_INFO, "server", "[BrokerLifecycleManager id=%d] Transitioning from RECOVERY to RUNNING", id);
    log_line(broker_logger_of(node), LOG_INFO, "server",
             "[KafkaServer id=%d] started: Kafka Server started after %lld ms, %zu partitions here. "
             "[KafkaRaftServer nodeId=%d] Kafka Server started",
             id, (long long)(now_us - node->started_us) / 1000, count_own_partitions(node, id), id);
    if (node->options.on_active) node->options.on_active(node->options.user, now_us);
}

static void take_refusal(struct broker_shard *shard, struct shard_turn *turn)
{
    replica_manager_on_refused(shard->replicas);
    shard_turn_end(turn, true);
}

static void end_after_refusal(struct broker_node *node, bool) { node->options.on_failed(node->options.user, node->refusal); }

/* A node without metadata learns the cluster's level only now. */
#define LOWER_LEVEL_STEPS                                                                                                                  \
    ": if the cluster runs an earlier release, upgrade its nodes to 0.3.0 and run `skiff cluster upgrade`, or stop all nodes and start "   \
    "them on this release (docs/operate/upgrade.md#from-a-lower-level)"

void broker_node_on_refused(struct broker_node *node, enum kafka_error error, const char *message)
{
    const char *way_out =
        error == KAFKA_INCONSISTENT_CLUSTER_ID
            ? ": its log.dirs were made for another cluster than the controllers' metadata: name that cluster's controllers in "
              "controller.quorum.voters, or choose other log.dirs"
        : error == KAFKA_UNSUPPORTED_VERSION ? LOWER_LEVEL_STEPS
                                             : "";
    (void)snprintf(node->refusal, sizeof node->refusal, "the controller refuses broker %d: %s (%s)%s", config_node_id(node->options.config),
                   message && *message ? message : kafka_error_message(error), kafka_error_name(error), way_out);
    shard_round(node, take_refusal, end_after_refusal);
}

/* ---- start --------------------------------------------------------------------------------------------------------- */

/* Kafka refuses to start with this. Release 0.1.0 took any value, and its files must keep working. */
static void warn_of_unknown_cordon(struct env *env, const struct config *config)
{
    struct slice log_dirs = config_log_dirs(config), unknown = cordon_find_unknown(config->values[CONFIG_CORDONED_LOG_DIRS].text, log_dirs);
    if (slice_is_null(unknown)) return;
    log_line(env_logger(env), LOG_WARN, "config", "%.*s in cordoned.log.dirs has no effect: write *, or some of %.*s", SLICE_ARG(unknown),
             SLICE_ARG(log_dirs));
}

enum err broker_node_create(struct env *env, const struct broker_node_options *options, struct broker_node **out,
                            char reason[static CONFIG_LINE_MAX])
{
    struct broker_node *node = mem_alloc(sizeof *node);
    ASSERT(options->on_failed != NULL);
    *out = NULL;
    node->options = *options;
    node->listeners = *options->listeners;
    node->started_us = env_now_us(env);
    node->layout.count = 1;
    node->noted_producer_id = -1;
    warn_of_unknown_cordon(env, options->config);
    enum err err = broker_shard_create(node, env, 0, reason);
    if (!err) err = try_listeners(node, reason);
    if (err)
        broker_node_destroy(node);
    else
        *out = node;
    return err;
}

static enum err open_shards(struct broker_node *node, const struct log_dir_names *dirs, char *reason)
{
    const struct config *config = node->options.config;
    uint32_t wanted = (uint32_t)config_number(config, CONFIG_NUM_SHARDS);
    enum err err = ERR_OK;
    if (wanted * dirs->count <= LOG_DIRS_MAX)
        node->layout =
            shard_layout_settle(first_shard(node)->env, (const char *const *)dirs->names, dirs->count, config_node_id(config), wanted);
    else
        node->layout.count = wanted;
    if (node->layout.count * dirs->count > LOG_DIRS_MAX) {
        (void)snprintf(reason, CONFIG_LINE_MAX,
                       "%u shards in %zu log.dirs make more than %d folders: lower num.shards, or name fewer directories",
                       node->layout.count, dirs->count, LOG_DIRS_MAX);
        return ERR_INVALID;
    }
    for (uint32_t i = 0; !err && i < node->layout.count; i++) {
        if (i > 0) err = broker_shard_create(node, node->options.create_loop(node->options.user), i, reason);
        if (!err) err = broker_shard_open(node->shards[i], dirs, reason);
    }
    return err;
}

enum err broker_node_open(struct broker_node *node, char reason[static CONFIG_LINE_MAX])
{
    struct log_dir_names dirs;
    log_dir_names_init(&dirs, node->options.config);
    enum err err = open_shards(node, &dirs, reason);
    log_dir_names_deinit(&dirs);
    return err;
}

/* ---- stop ---------------------------------------------------------------------------------------------------------- */

/* A stop is three rounds, so that no shard is asked for what it has ended:
 *
 *   1. All give up their leases. Then the controller moves the leaderships.
 *   2. None takes requests any more. Those that one has sent to another arrive before the next round.
 *   3. All end their coordinators and partitions. */

static void on_last_turn(struct env_timer *timer, int64_t)
{
    struct broker_node *node = CONTAINER_OF(timer, struct broker_node, stop.last_turn);
    node->stop.done(node->stop.user, node->stop.is_clean);
}

static void on_shards_stopped(struct broker_node *node, bool is_clean)
{
    struct env *env = first_shard(node)->env;
    node->stop.is_clean = is_clean;
    node->stop.has_ended = true;
    if (!node->stop.done) return;
    env_timer_init(&node->stop.last_turn, on_last_turn);
    env_timer_set(env, &node->stop.last_turn, env_now_us(env) + 1);
}

static void on_replicas_stopped(void *turn, bool is_clean) { shard_turn_end(turn, is_clean); }

static void stop_shard(struct broker_shard *shard, struct shard_turn *turn)
{
    broker_shard_stop_coordinators(shard);
    replica_manager_stop(shard->replicas, on_replicas_stopped, turn);
}

static void on_requests_refused(struct broker_node *node, bool) { shard_round(node, stop_shard, on_shards_stopped); }

static void refuse_requests(struct broker_shard *shard, struct shard_turn *turn)
{
    shard->state = BROKER_STOPPED;
    shard->dispatch.is_stopping = true;
    if (!shard->rollback) server_stop_listening(&shard->server);
    shard_turn_end(turn, true);
}

static void on_moved(void *user, bool is_moved)
{
    struct broker_node *node = user;
    if (!is_moved)
        log_line(broker_logger_of(node), LOG_WARN, "server",
                 "leaderships could not be moved in time: clients will look for new leaders by themselves");
    shard_round(node, refuse_requests, on_requests_refused);
}

static void on_shards_leaving(struct broker_node *node, bool)
{
    if (node->stop.timeout_ms > 0)
        controller_channel_shut_down(first_shard(node)->controller, node->stop.timeout_ms, on_moved, node);
    else
        on_moved(node, true);
}

static void begin_leaving(struct broker_shard *shard, struct shard_turn *turn)
{
    if (shard->state != BROKER_STOPPED) shard->state = BROKER_LEAVING;
    fence_check_stop(&shard->fence);
    if (shard->index > 0) controller_channel_resign(shard->controller);
    shard_turn_end(turn, true);
}

static void begin_stop(struct broker_node *node)
{
    node->stop.has_begun = true;
    shard_round(node, begin_leaving, on_shards_leaving);
}

void broker_node_stop(struct broker_node *node, int64_t timeout_ms, void (*stopped)(void *user, bool is_clean), void *user)
{
    bool is_controlled = first_shard(node)->state == BROKER_RUNNING && config_flag(node->options.config, CONFIG_CONTROLLED_SHUTDOWN_ENABLE);
    ASSERT(node->stop.done == NULL);
    node->stop.done = stopped;
    node->stop.user = user;
    if (node->stop.has_ended) on_shards_stopped(node, node->stop.is_clean);
    if (node->stop.has_begun) return;
    node->stop.timeout_ms = is_controlled ? timeout_ms : 0;
    begin_stop(node);
}

void broker_node_destroy(struct broker_node *node)
{
    if (!node) return;
    env_timer_clear(first_shard(node)->env, &node->stop.last_turn);
    health_check_destroy(node->health);
    for (size_t i = SHARDS_MAX; i-- > 0;)
        if (node->shards[i]) broker_shard_close_connections(node->shards[i]);
    for (size_t i = SHARDS_MAX; i-- > 0;)
        if (node->shards[i]) broker_shard_destroy(node->shards[i]);
    node_disks_destroy(node->disks);
    mem_free(node);
}

/* ---- questions ----------------------------------------------------------------------------------------------------- */

uint16_t broker_node_port(const struct broker_node *node, size_t listener)
{
    ASSERT(listener < node->listeners.count);
    return node->ports[listener];
}
void broker_node_set_registry(struct broker_node *node, const struct listener_config *listener, const _Atomic int32_t *percent_used,
                              struct fault_sink faults)
{
    node->registry = listener;
    node->registry_percent = percent_used;
    node->registry_faults = faults;
}

struct node_security *broker_node_security(const struct broker_node *node) { return node->shards[0]->security; }
struct server *broker_node_server(const struct broker_node *node) { return &node->shards[0]->server; }
bool broker_node_is_active(const struct broker_node *node) { return broker_shard_is_active(first_shard(node)); }
const struct image *broker_node_image(const struct broker_node *node) { return &first_shard(node)->image; }
struct broker_shard *broker_node_shard(const struct broker_node *node, uint32_t index)
{
    return index < SHARDS_MAX ? node->shards[index] : NULL;
}

bool broker_node_replica_info(const struct broker_node *node, struct uuid topic_id, int32_t partition, struct replica_info *info)
{
    return replica_manager_info(node->shards[replica_share_of(topic_id, partition, node->layout.count)]->replicas, topic_id, partition,
                                info);
}

void broker_node_measure_recovery(const struct broker_node *node, struct metrics *metrics)
{
    metrics_put(metrics, METRIC_RECOVERY_REMAINING_LOGS, (double)node->recovery.remaining_logs);
    metrics_put(metrics, METRIC_RECOVERY_READ_BYTES, (double)node->recovery.read_bytes);
}
