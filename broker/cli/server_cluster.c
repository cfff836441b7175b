#include "broker/cli/server_cluster.h"

#include "broker/cli/fixture/cluster_commands.h"
#include "broker/process/addresses_json.h"
#include "broker/process/refuse.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/str.h"
#include "common/version.h"
#include "controller/metadata/safe_defaults.h"

#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#define DEFAULT_PORT 9092
#define TICK_MS      100
/* The journal and direct writes would wait for the disk. Each partition of an internal topic is a folder to create and to remove. */
#define TEMPORARY_SETTINGS                                                                                                                 \
    "log.journal.bytes=0\nlog.flush.direct.min.bytes=0\n"                                                                                  \
    "group.initial.rebalance.delay.ms=0\ngroup.streams.initial.rebalance.delay.ms=0\n"                                                     \
    "offsets.topic.num.partitions=3\ntransaction.state.log.num.partitions=3\nshare.coordinator.state.topic.num.partitions=3\n"
/* The console may do what the clients' port allows everybody anyway. */
#define OPEN_CONSOLE_SETTINGS "admin.http.records=write\nadmin.http.changes=true\n"
/* Whoever debugs a test may read its records there, also with TLS or SASL. The nodes' own port allows everybody that, too. */
#define FIXTURE_CONSOLE_SETTINGS "admin.http.records=read\n"

static const int STOP_SIGNALS[] = {SIGTERM, SIGINT, SIGHUP};
static const enum config_key CHOSEN_KEYS[] = {
    CONFIG_NODE_ID,
    CONFIG_BROKER_ID,
    CONFIG_PROCESS_ROLES,
    CONFIG_LOG_DIRS,
    CONFIG_LOG_DIR,
    CONFIG_METADATA_LOG_DIR,
    CONFIG_LISTENERS,
    CONFIG_ADVERTISED_LISTENERS,
    CONFIG_CONTROLLER_QUORUM_VOTERS,
    CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS,
    CONFIG_ADMIN_HTTP_LISTENER,
    CONFIG_ADMIN_HTTP_TLS,
    CONFIG_ADMIN_HTTP_CONSOLE_LISTENER,
    CONFIG_SCHEMA_REGISTRY_LISTENER,
    CONFIG_SCHEMA_REGISTRY_SECURITY_PROTOCOL,
};

struct supervisor {
    struct local_cluster cluster;
    const struct server_options *options;
    struct arena arena;
    pid_t parent;
    bool has_authorizer, allows_everyone, has_client_logins;
    struct slice super_users;
};

/* ---- the plan ---- */

/* Returns the override as the nodes get it. NULL: stderr says why they cannot. */
static const char *adapt_override(struct supervisor *supervisor, const char *assignment, struct local_plan *plan)
{
    struct slice value = slice_str(assignment), name;
    (void)str_split(&value, '=', &name);
    name = str_trim(name);
    for (size_t i = 0; i < ARRAY_COUNT(CHOSEN_KEYS); i++) {
        if (!slice_equal_str(name, config_table[CHOSEN_KEYS[i]].name)) continue;
        (void)refuse_start("--nodes chooses %.*s itself: leave that setting out, or start each node with a config", SLICE_ARG(name));
        return NULL;
    }
    supervisor->has_authorizer |= slice_equal_str(name, config_table[CONFIG_AUTHORIZER_CLASS_NAME].name);
    if (slice_equal_str(name, config_table[CONFIG_SUPER_USERS].name)) supervisor->super_users = str_trim(value);
    if (slice_equal_str(name, config_table[CONFIG_ALLOW_EVERYONE_IF_NO_ACL_FOUND].name))
        supervisor->allows_everyone = strcasecmp(arena_text(&supervisor->arena, str_trim(value)), "true") == 0;
    if (!value.p || !slice_equal_str(name, config_table[CONFIG_LISTENER_SECURITY_PROTOCOL_MAP].name)) return assignment;
    if (!str_begins_with(str_trim(value), "CLIENT:") || strchr(assignment, ',')) {
        (void)refuse_start("with --nodes, %.*s names only the listener CLIENT, as in CLIENT:SASL_SSL", SLICE_ARG(name));
        return NULL;
    }
    plan->has_client_listener = true;
    supervisor->has_client_logins = str_begins_with(str_trim(value), "CLIENT:SASL");
    return ARENA_TEXT(&supervisor->arena, "%s,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT", assignment);
}

static bool plan_node_arguments(struct supervisor *supervisor, struct local_plan *plan)
{
    const struct server_options *options = supervisor->options;
    const char **next = (const char **)arena_calloc(&supervisor->arena, 2 * options->override_count + 6, sizeof *next);
    plan->arguments = next;
    *next++ = "internal";
    *next++ = TEMPORARY_NODE_COMMAND;
    if (options->allows_faults) *next++ = "--allow-faults";
    for (size_t i = 0; i < options->override_count; i++) {
        const char *assignment = adapt_override(supervisor, options->overrides[i], plan);
        if (!assignment) return false;
        *next++ = "--override";
        *next++ = assignment;
    }
    /* The nodes do not log in to each other. A single one can do without this, so that ACLs apply to clients without a login. */
    if (supervisor->has_authorizer && (supervisor->has_client_logins || !supervisor->allows_everyone || plan->node_count > 1)) {
        struct slice users = supervisor->super_users;
        *next++ = "--override";
        *next++ = ARENA_TEXT(&supervisor->arena, "super.users=User:ANONYMOUS%s%.*s", users.n ? ";" : "", SLICE_ARG(users));
    }
    return true;
}

/* `given` is the value of the option, or NULL. */
static bool plan_given_ports(struct local_plan *plan, enum local_port_use use, const char *option, const char *given)
{
    int64_t port = 0;
    int port_max = UINT16_MAX + 1 - plan->node_count;
    if (!given) return true;
    if (!str_parse_i64(slice_str(given), &port) || port < 0 || port > port_max)
        return refuse_start("%s %s: give the first node's port, up to %d, or 0 for free ports", option, given, port_max);
    plan->ports[use] = (struct local_ports){(uint16_t)port, option};
    return true;
}

/* Only the cluster on 9092 gets the other usual ports, so that a test does not take them from a developer's cluster that starts later. */
static bool plan_addresses(const struct supervisor *supervisor, const struct cluster_options *wanted, struct local_plan *plan)
{
    const char *given = supervisor->options->port;
    struct in_addr address;
    plan->ports[LOCAL_CLIENT] = (struct local_ports){DEFAULT_PORT, "--port"};
    plan->ports[LOCAL_REGISTRY].first = given ? 0 : USUAL_REGISTRY_PORT;
    plan->ports[LOCAL_ADMIN].first = given ? 0 : USUAL_CONSOLE_PORT;
    plan->host = wanted->host;
    if (wanted->host && (inet_pton(AF_INET, wanted->host, &address) != 1 || address.s_addr == htonl(INADDR_ANY)))
        return refuse_start("--host %s: give the IPv4 address of this host that clients connect to, such as 172.17.0.1", wanted->host);
    if (!plan_given_ports(plan, LOCAL_CLIENT, "--port", given) ||
        !plan_given_ports(plan, LOCAL_REGISTRY, "--registry-port", wanted->registry_port))
        return false;
    int client = plan->ports[LOCAL_CLIENT].first, registry = plan->ports[LOCAL_REGISTRY].first;
    if (!client || !registry || abs(client - registry) >= plan->node_count) return true;
    return refuse_start("the ports from %d on and the registry's from %d on overlap: give a --registry-port at least %d away", client,
                        registry, plan->node_count);
}

/* The test packages stand in for Kafka, so they act as it does. Only their replication is Skiff's, so that a test can stop a node. */
static const char *list_fixture_defaults(struct arena *arena)
{
    const char *lines = "";
    for (const struct safe_default *each = SAFE_DEFAULTS; each < SAFE_DEFAULTS + SAFE_DEFAULT_COUNT; each++)
        if (each->key != CONFIG_DEFAULT_REPLICATION_FACTOR && each->key != CONFIG_MIN_INSYNC_REPLICAS)
            lines = ARENA_TEXT(arena, "%s%s=%s\n", lines, config_table[each->key].name, each->kafka_text);
    return lines;
}

static bool plan_cluster(struct supervisor *supervisor, bool reads_commands, struct local_plan *plan)
{
    if (!plan_node_arguments(supervisor, plan)) return false;
    const char *console = OPEN_CONSOLE_SETTINGS;
    if (plan->has_client_listener || supervisor->has_authorizer) console = reads_commands ? FIXTURE_CONSOLE_SETTINGS : "";
    const char *defaults = reads_commands ? list_fixture_defaults(&supervisor->arena) : "";
    const char **settings = (const char **)arena_calloc(&supervisor->arena, (size_t)plan->node_count, sizeof *settings);
    for (int32_t i = 0; i < plan->node_count; i++)
        settings[i] = ARENA_TEXT(&supervisor->arena, TEMPORARY_SETTINGS "%s%s", console, defaults);
    plan->settings = settings;
    return true;
}

/* ---- running ---- */

/* Blocked signals stay pending for should_stop_cluster(). One that is ignored, as under nohup, stays ignored. */
static void block_cluster_signals(void)
{
    sigset_t blocked;
    struct sigaction action;
    (void)sigemptyset(&blocked);
    for (size_t i = 0; i < ARRAY_COUNT(STOP_SIGNALS); i++)
        if (sigaction(STOP_SIGNALS[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN) (void)sigaddset(&blocked, STOP_SIGNALS[i]);
    (void)sigprocmask(SIG_BLOCK, &blocked, NULL);
    (void)signal(SIGPIPE, SIG_IGN);
}

static bool should_stop_cluster(void *user)
{
    const struct supervisor *supervisor = user;
    sigset_t pending;
    (void)sigpending(&pending);
    for (size_t i = 0; i < ARRAY_COUNT(STOP_SIGNALS); i++)
        if (sigismember(&pending, STOP_SIGNALS[i]) == 1) return true;
    return supervisor->options->exits_with_parent && getppid() != supervisor->parent;
}

static void print_cluster_addresses(struct supervisor *supervisor)
{
    const struct local_cluster *cluster = &supervisor->cluster;
    struct arena *arena = &supervisor->arena;
    struct node_addresses *nodes = arena_calloc(arena, (size_t)cluster->node_count, sizeof *nodes);
    for (int32_t i = 0; i < cluster->node_count; i++) {
        const struct local_node *node = &cluster->nodes[i];
        nodes[i] = (struct node_addresses){.id = i,
                                           .pid = node->pid,
                                           .address = node->ports[LOCAL_CLIENT].address,
                                           .registry_url = ARENA_TEXT(arena, "http://%s", node->ports[LOCAL_REGISTRY].address),
                                           .admin_url = ARENA_TEXT(arena, "http://%s", node->ports[LOCAL_ADMIN].address),
                                           .log_path = node->log_path};
    }
    if (supervisor->options->prints_json) {
        addresses_print_json(cluster->addresses, nodes, (size_t)cluster->node_count);
    } else if (supervisor->options->prints_bootstrap) {
        (void)puts(cluster->addresses);
    } else {
        (void)printf("skiff %s: a temporary cluster on %s\n", SKIFF_VERSION, cluster->addresses);
        for (int32_t i = 0; i < cluster->node_count; i++)
            (void)printf("node %d: pid %d, console %s, registry %s\n", i, (int)nodes[i].pid, nodes[i].admin_url, nodes[i].registry_url);
        (void)printf("Data and logs are in %s, and are removed on exit.\n", cluster->directory);
    }
}

static void print_cluster_warnings(struct local_cluster *cluster)
{
    LOCAL_WRITER(text, 0);
    local_cluster_list_warnings(cluster, &text);
    (void)fprintf(stderr, "%.*s", SLICE_ARG(writer_slice(&text)));
}

/* People kill nodes to watch a failover, so the cluster goes on while it has one. */
static const char *watch_cluster_nodes(struct supervisor *supervisor)
{
    struct local_cluster *cluster = &supervisor->cluster;
    print_cluster_warnings(cluster);
    for (; !should_stop_cluster(supervisor); (void)poll(NULL, 0, TICK_MS)) {
        bool has_node = false;
        for (int32_t i = 0; i < cluster->node_count; i++) {
            if (cluster->nodes[i].pid && !local_cluster_is_running(cluster, i))
                (void)fprintf(stderr, "skiff: %s\n", local_cluster_explain_exit(cluster, i));
            has_node |= cluster->nodes[i].pid != 0;
        }
        if (!has_node) return "all nodes have exited";
    }
    return NULL;
}

static const char *supervise_cluster(struct supervisor *supervisor, bool reads_commands)
{
    print_cluster_addresses(supervisor);
    /* A parent that ended before getppid() was first called shows only here: nobody reads the pipe. */
    if ((fflush(stdout) != 0 || ferror(stdout)) && supervisor->options->exits_with_parent) return NULL;
    if (!reads_commands) return watch_cluster_nodes(supervisor);
    cluster_commands_serve(&supervisor->cluster);
    return NULL;
}

int server_cluster_run(const struct server_options *options, const struct cluster_options *wanted)
{
    struct supervisor supervisor = {.options = options, .parent = getppid()};
    struct local_plan plan = {
        .node_count = (int32_t)wanted->node_count, .has_http = true, .is_cancelled = should_stop_cluster, .user = &supervisor};
    arena_init(&supervisor.arena, SIZE_MAX);
    bool is_good = plan_addresses(&supervisor, wanted, &plan) && plan_cluster(&supervisor, wanted->reads_commands, &plan);
    if (is_good) {
        block_cluster_signals();
        const char *failure = local_cluster_create(&supervisor.cluster, &plan);
        if (!failure) failure = supervise_cluster(&supervisor, wanted->reads_commands);
        if (failure && !should_stop_cluster(&supervisor)) {
            is_good = refuse_start("%s", failure);
            print_cluster_warnings(&supervisor.cluster);
        }
        local_cluster_destroy(&supervisor.cluster, false);
    }
    arena_deinit(&supervisor.arena);
    return is_good ? 0 : 1;
}
