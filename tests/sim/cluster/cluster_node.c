/* One node of a simulated cluster: the same assembly as the real process (broker/cli), with two loops over the simulator. */
#include "tests/sim/cluster/cluster.h"

#include "broker/server/broker_node.h"
#include "broker/server/broker_options.h"
#include "broker/storage/log/checkpoint.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "controller/node/controller_node.h"
#include "tests/sim/kernel/sim_internal.h"

#include <stdarg.h>
#include <stdio.h>

#define STOP_TIMEOUT_MS 10000
#define RESIGN_US       SIM_SECOND
#define RESIGN_LOOK_US  (2L * SIM_MS)
#define OPEN_FILES_MAX  16 /* few, so that closing and opening again happens */

const char *const cluster_directories[CLUSTER_DIRECTORIES_MAX] = {"/data", "/data1", "/data2"};

/* Memory of the process: goes with it. */
struct process {
    struct config config;
    struct config file; /* without the values that no user may set: the controller checks changes against it */
    struct listeners listeners;
    struct cluster_node *node;
    struct env_message stop, resign;
    struct env_timer resigning;
    int64_t resign_until_us;
};

struct inode *cluster_find_log(struct sim_node *node, uint32_t directory, const char *name, char path[static CLUSTER_PATH_MAX])
{
    struct inode *found = NULL;
    for (uint32_t shard = CLUSTER_SHARDS_MAX; !found && shard-- > 0;) {
        char folder[PATH_BYTES_MAX];
        (void)snprintf(path, CLUSTER_PATH_MAX, "%.32s/%s", shard_folder(cluster_directories[directory], shard, folder), name);
        found = disk_find(&node->disk, path);
    }
    return found;
}

/* ---- settings ------------------------------------------------------------------------------------------------------ */

static void print_config(const struct cluster_node *node, char *text, size_t size)
{
    const struct cluster *cluster = node->cluster;
    bool is_voter = cluster_is_voter(node), is_broker = cluster_is_broker(node);
    char for_clients[64] = "", for_controllers[64] = "";
    if (is_broker)
        (void)snprintf(for_clients, sizeof for_clients, "PLAINTEXT://%s:%d%s", sim_node_host(node->node), CLIENT_PORT, is_voter ? "," : "");
    if (is_voter) (void)snprintf(for_controllers, sizeof for_controllers, "CONTROLLER://%s:%d", sim_node_host(node->node), CONTROLLER_PORT);
    int used = snprintf(text, size,
                        "process.roles=%s%s%s\n"
                        "node.id=%u\n"
                        "listeners=%s%s\n"
                        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n"
                        "controller.listener.names=CONTROLLER\n"
                        "log.dirs=%s,%s,%s\n"
                        "log.flush.policy=%s\n"
                        "auto.create.topics.enable=false\n"
                        "broker.session.timeout.ms=%lld\n"
                        "broker.heartbeat.interval.ms=%lld\n"
                        "replica.lag.time.max.ms=%lld\n"
                        "unclean.recovery.timeout.ms=5000\n"
                        "replica.socket.timeout.ms=3000\n"
                        "replica.fetch.backoff.ms=100\n"
                        "controller.socket.timeout.ms=3000\n"
                        "replica.high.watermark.checkpoint.interval.ms=500\n"
                        "log.index.interval.bytes=64\n"
                        "log.cleaner.backoff.ms=200\n"
                        "log.cleaner.threads=2\n"
                        "log.cleaner.io.buffer.size=8192\n"
                        "log.cleaner.min.cleanable.ratio=0.2\n"
                        "log.cleaner.delete.retention.ms=1000\n"
                        /* What is too old goes at once. */
                        "log.retention.check.interval.ms=300\n"
                        "producer.id.expiration.check.interval.ms=300\n"
                        "offsets.retention.check.interval.ms=300\n"
                        "log.message.timestamp.after.max.ms=9223372036854775807\n"
                        "offsets.topic.num.partitions=2\n"
                        "offsets.topic.snapshot.min.bytes=1000\n"
                        "offsets.commit.timeout.ms=1000\n"
                        "group.initial.rebalance.delay.ms=50\n"
                        "group.min.session.timeout.ms=1000\n"
                        "controller.quorum.voters=",
                        is_broker ? "broker" : "", is_broker && is_voter ? "," : "", is_voter ? "controller" : "", node->index, for_clients,
                        for_controllers, cluster_directories[0], cluster_directories[1 % cluster->directory_count],
                        cluster_directories[2 % cluster->directory_count], cluster->is_flushed_later ? "os" : "fsync",
                        (long long)cluster->session_timeout_ms, (long long)cluster->session_timeout_ms / 4, (long long)cluster->lag_max_ms);
    for (uint32_t i = 0; i < cluster->workload.voter_count; i++) {
        ASSERT(used > 0 && (size_t)used < size);
        used += snprintf(text + used, size - (size_t)used, "%s%u@%s:%d", i ? "," : "", i, cluster->workload.hosts[i], CONTROLLER_PORT);
    }
}

void cluster_set_config(struct config *config, const char *format, ...)
{
    char line[CONFIG_LINE_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    enum err err = config_override(config, line);
    ASSERT(err == ERR_OK);
}

static void read_config(const struct cluster_node *node, struct config *config)
{
    char text[2048];
    print_config(node, text, sizeof text);
    config_init(config, NULL, NULL);
    enum err err = config_load(config, "simulated", slice_str(text));
    ASSERT(err == ERR_OK);
    if (node->cluster->has_coordinator && !cluster_has(node->cluster, WITH(NO_SETTINGS)))
        cluster_set_config(config, "min.insync.replicas=2"); /* to outlast a lost disk */
    FEATURE_FOR_EACH (node->cluster, feature, configure) feature->configure(node, config);
    err = config_finish(config);
    ASSERT(err == ERR_OK);
}

static void load_config(struct process *process)
{
    char reason[CONFIG_LINE_MAX];
    struct cluster_node *node = process->node;
    read_config(node, &process->file);
    read_config(node, &process->config);
    /* Smaller than a person may set: rolling segments must be frequent here. */
    process->config.values[CONFIG_LOG_SEGMENT_BYTES].number = node->cluster->segment_bytes;
    process->config.values[CONFIG_LOG_JOURNAL_BYTES].number = node->cluster->journal_bytes;
    process->config.values[CONFIG_LOG_JOURNAL_APPEND_MAX_BYTES].number = node->cluster->journal_append_max;
    process->config.values[CONFIG_LOG_CLEANER_DEDUPE_BUFFER_SIZE].number = node->cluster->cleaner_bytes;
    process->config.values[CONFIG_LOG_CLEANER_ENABLE].number = !(node->cluster->without_cleaner >> node->index & 1);
    if (node->cluster->is_enabled[FAULT_ROT]) process->config.values[CONFIG_LOG_SCRUB_INTERVAL_MS].number = 3000;
    FEATURE_FOR_EACH (node->cluster, feature, override) feature->override(node, &process->config);
    enum err err = listeners_parse(&process->listeners, &process->config, sim_node_host(node->node), reason);
    ASSERT(err == ERR_OK);
}

/* ---- start --------------------------------------------------------------------------------------------------------- */

static void on_failed(void *user, const char *reason)
{
    struct cluster_node *node = user;
    log_line(env_logger(node->controller_env), LOG_WARN, "process", "ends: %s", reason);
    (void)snprintf(node->ended_by, sizeof node->ended_by, "%s", reason);
    sim_node_exit(node->node);
}

static struct env *create_shard_loop(void *user)
{
    struct cluster_node *node = user;
    return node->shard_envs[node->shard_count++] = sim_env_create(node->node);
}

static void start_broker(struct process *process)
{
    struct cluster_node *node = process->node;
    char reason[CONFIG_LINE_MAX] = "";
    struct broker_node_options options = {.config = &process->config,
                                          .listeners = &process->listeners,
                                          .audit = node->cluster->audit,
                                          .open_files_max = OPEN_FILES_MAX,
                                          .first_producer_epoch = node->cluster->txns.first_epoch,
                                          .create_loop = create_shard_loop,
                                          .on_failed = on_failed,
                                          .user = node};
    enum err err = broker_node_create(node->broker_env, &options, &node->broker, reason);
    if (err == ERR_OK) err = broker_node_open(node->broker, reason);
    if (err != ERR_OK) on_failed(node, reason);
}

static void start_controller(struct process *process)
{
    struct cluster_node *node = process->node;
    const struct config *config = &process->config;
    const struct listeners *listeners = &process->listeners;
    struct controller_node_config options;
    controller_node_configure(&options, &process->file, listeners);
    options.limits = broker_server_limits(config);
    options.audit = node->cluster->audit;
    options.rebalance_interval_ms = node->cluster->rebalance_interval_ms; /* the setting has whole seconds */
    options.broker_env = cluster_is_broker(node) ? node->broker_env : NULL;
    options.on_update = broker_node_on_update;
    options.receiver = node->broker;
    options.on_failed = on_failed;
    options.user = node;
    options.raft = (struct raft_node_config){.node_id = (int32_t)node->index,
                                             .directory = "/data/controller",
                                             .voter_count = (uint32_t)listeners->voter_count,
                                             .expected_cluster_id = broker_cluster_id(node->controller_env, config),
                                             .snapshot_log_bytes = node->cluster->snapshot_log_bytes};
    for (size_t i = 0; i < listeners->voter_count; i++) {
        struct raft_node_voter *voter = &options.raft.voters[i];
        voter->id = listeners->voters[i].id;
        voter->port = listeners->voters[i].port;
        (void)snprintf(voter->host, sizeof voter->host, "%s", listeners->voters[i].host);
    }
    broker_read_history(node->controller_env, config, &options.raft.witnessed);
    FEATURE_FOR_EACH (node->cluster, feature, before_quorum) feature->before_quorum(node, &options.raft);
    if (controller_node_create(node->controller_env, &options, &node->controller) != ERR_OK) on_failed(node, "the controller cannot start");
}

static void on_stop(struct env_message *message, int64_t now_us);

static void start_process(void *user, struct sim_node *sim_node)
{
    struct cluster_node *node = user;
    struct process *process = mem_alloc(sizeof *process);
    process->node = node;
    process->stop.deliver = on_stop;
    node->process = process;
    node->shard_count = 0;
    node->broker_env = create_shard_loop(node);
    node->controller_env = sim_env_create(sim_node);
    node->has_stopped_in_order = node->is_stopping;
    node->is_stopping = false;
    node->started_us = sim_now_us(node->cluster->sim);
    node->start_index = cluster_leaders_index(node->cluster);
    /* A heartbeat that has waited for its connection tells an older commit index. A follower that had kept running would lag as much. */
    node->controller_start_index = sim_net_is_dialed(sim_node) ? 0 : node->start_index;
    load_config(process);
    if (cluster_is_broker(node)) start_broker(process);
    if (sim_node_is_running(sim_node)) start_controller(process);
}

static void end_process(void *user, struct sim_node *)
{
    struct cluster_node *node = user;
    node->controller = NULL;
    node->broker = NULL;
    node->process = NULL;
}

void cluster_add_node(struct cluster *cluster, uint32_t index)
{
    struct cluster_node *node = &cluster->nodes[index];
    const struct sim_process process = {.start = start_process, .destroy = end_process, .user = node};
    node->cluster = cluster;
    node->index = index;
    node->node = sim_node_add(cluster->sim, cluster->workload.hosts[index], &process);
}

/* ---- stop ---------------------------------------------------------------------------------------------------------- */

static void on_resigning(struct env_timer *timer, int64_t now_us)
{
    const struct process *process = CONTAINER_OF(timer, struct process, resigning);
    if (controller_node_is_leader(process->node->controller) && now_us < process->resign_until_us)
        env_timer_set(process->node->controller_env, timer, now_us + RESIGN_LOOK_US);
    else
        sim_node_exit(process->node->node);
}

static void on_resign(struct env_message *message, int64_t now_us)
{
    struct process *process = CONTAINER_OF(message, struct process, resign);
    process->resign_until_us = controller_node_resign(process->node->controller) ? now_us + RESIGN_US : now_us;
    env_timer_init(&process->resigning, on_resigning);
    on_resigning(&process->resigning, now_us);
}

static void on_stopped(void *user, bool)
{
    const struct cluster_node *node = user;
    node->process->resign.deliver = on_resign;
    env_post(node->controller_env, &node->process->resign);
}

static void on_stop(struct env_message *message, int64_t)
{
    struct cluster_node *node = CONTAINER_OF(message, struct process, stop)->node;
    if (node->broker)
        broker_node_stop(node->broker, STOP_TIMEOUT_MS, on_stopped, node);
    else
        on_stopped(node, true);
}

void cluster_stop_node(struct cluster_node *node)
{
    if (node->is_stopping || !node->controller || (cluster_is_broker(node) && !node->broker)) return;
    node->is_stopping = true;
    env_post(node->broker ? node->broker_env : node->controller_env, &node->process->stop);
}

/* ---- looking at it ------------------------------------------------------------------------------------------------- */

int64_t cluster_leaders_index(const struct cluster *cluster)
{
    int64_t index = cluster->checker.truth_index;
    for (const struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++)
        if (node->controller && controller_node_is_leader(node->controller))
            index = min_i64(index, controller_node_image(node->controller)->index);
    return index;
}

void cluster_view(struct cluster_node *node, struct checker_view *view, struct raft_status *raft)
{
    *view = (struct checker_view){0};
    if (!sim_node_is_running(node->node)) return;
    if (node->controller && raft) {
        view->image = controller_node_image(node->controller);
        raft_node_status(controller_node_raft(node->controller), raft);
        view->raft = raft;
    }
    for (const struct broker_shard *shard; node->broker && (shard = broker_node_shard(node->broker, view->shard_count));) {
        if (!broker_shard_replicas(shard)) break;
        view->replicas[view->shard_count++] = broker_shard_replicas(shard);
    }
}

static bool is_topic_whole(const struct image *image, const struct workload_topic *wanted)
{
    const struct image_topic *topic = uuid_is_zero(wanted->id) ? NULL : image_topic_by_id(image, wanted->id);
    if (wanted->is_deleted) return topic == NULL;
    for (int32_t i = 0; topic && i < topic->partition_count; i++) {
        const struct image_partition *partition = &topic->partitions[i];
        if (partition->leader == NO_LEADER || partition->isr_count != partition->replica_count) return false;
    }
    return topic != NULL;
}

static bool is_whole(const struct cluster *cluster, const struct image *image)
{
    uint32_t active = 0;
    MAP_FOR_EACH (&image->brokers, struct image_broker, broker) active += image_broker_is_active(broker);
    for (uint32_t t = 0; t < cluster->workload.topic_count; t++) {
        if (!is_topic_whole(image, &cluster->workload.topics[t])) return false;
    }
    const uint32_t absent = (uint32_t)__builtin_popcount(cluster->workload.absent >> cluster->workload.first_broker);
    return map_count(&image->reassignments) == 0 && active + absent == cluster->node_count - cluster->workload.first_broker;
}

/* All know the same, and it is what was wanted. */
bool cluster_is_converged(struct cluster *cluster)
{
    int64_t index = -1;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        if (cluster_is_absent(node)) continue;
        if (!sim_node_is_running(node->node) || node->is_stopping || !node->controller) return false;
        if (!is_whole(cluster, controller_node_image(node->controller))) return false;
        if (index < 0) index = controller_node_image(node->controller)->index;
        if (controller_node_image(node->controller)->index != index) return false;
        if (!cluster_is_broker(node)) continue;
        if (!node->broker || !broker_node_is_active(node->broker) || !is_whole(cluster, broker_node_image(node->broker))) return false;
        if (broker_node_image(node->broker)->index != index) return false;
    }
    return true;
}

bool cluster_has_all_voters(struct cluster *cluster)
{
    for (struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        struct checker_view view;
        struct raft_status raft;
        cluster_view(node, &view, &raft);
        if (!cluster_is_voter(node)) continue;
        if (view.raft && raft.membership.current.count < cluster->workload.voter_count) return false;
        if (!view.raft || raft.role == RAFT_LEARNER || raft.membership.outgoing.count > 0 || raft.commit_index < raft.last_index)
            return false;
    }
    return true;
}

static bool explain_image(const struct cluster *cluster, const struct image *image, const char *whose, char *text, size_t size)
{
    MAP_FOR_EACH (&image->brokers, struct image_broker, broker) {
        if (image_broker_is_active(broker)) continue;
        (void)snprintf(text, size, "%s: broker %d is not active", whose, broker->id);
        return true;
    }
    for (uint32_t t = 0; t < cluster->workload.topic_count; t++) {
        const struct workload_topic *topic = &cluster->workload.topics[t];
        if (is_topic_whole(image, topic)) continue;
        (void)snprintf(text, size, "%s: %s, life %u, is %s", whose, topic->name, t, topic->is_deleted ? "still there" : "not whole");
        return true;
    }
    if (map_count(&image->reassignments) == 0) return false;
    (void)snprintf(text, size, "%s: replicas still move", whose);
    return true;
}

void cluster_explain(struct cluster *cluster, char *text, size_t size)
{
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        const char *host = sim_node_host(node->node);
        if (cluster_is_absent(node)) continue;
        if (!sim_node_is_running(node->node) || !node->controller) {
            (void)snprintf(text, size, "%s does not run: %s", host, node->ended_by);
            return;
        }
        if (explain_image(cluster, controller_node_image(node->controller), host, text, size)) return;
        if (!node->broker) continue;
        if (explain_image(cluster, broker_node_image(node->broker), host, text, size)) return;
        if (broker_node_is_active(node->broker)) continue;
        (void)snprintf(text, size, "the broker of %s is not active", host);
        return;
    }
    const char *why = !cluster_is_converged(cluster)       ? "the nodes know different metadata"
                      : !admin_is_done(&cluster->workload) ? "the admin still waits"
                      : !cluster_is_trimmed(cluster)       ? "a replica starts at another offset"
                      : cluster_has_twins(cluster)         ? "a log is in two directories"
                                                           : "clients still wait";
    (void)snprintf(text, size, "%s", why);
    FEATURE_FOR_EACH (cluster, feature, is_settled) {
        if (!feature->is_settled(cluster)) (void)snprintf(text, size, "%s; the feature %s has not settled", why, feature->name);
    }
}

static bool is_topic_trimmed(struct cluster *cluster, const struct workload_topic *topic, const struct image_topic *found)
{
    for (int32_t i = 0; i < found->partition_count; i++) {
        struct node_ids replicas = image_replicas(&found->partitions[i]);
        int64_t wanted = cluster->workload.history.partitions[topic->first + (uint32_t)i].trim_asked;
        for (uint32_t r = 0; r < replicas.count; r++) {
            struct replica_info info;
            if (!broker_node_replica_info(cluster->nodes[replicas.ids[r]].broker, found->id, i, &info)) return false;
            if (info.log_start != wanted && !topic->is_unclean) return false;
        }
    }
    return true;
}

bool cluster_is_trimmed(struct cluster *cluster)
{
    const struct image *image = broker_node_image(cluster->nodes[cluster->workload.first_broker].broker);
    for (uint32_t t = 0; t < cluster->workload.topic_count; t++) {
        const struct workload_topic *topic = &cluster->workload.topics[t];
        const struct image_topic *found = topic->is_deleted ? NULL : image_topic_by_id(image, topic->id);
        if (found && !is_topic_trimmed(cluster, topic, found)) return false;
    }
    return true;
}
