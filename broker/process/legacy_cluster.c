#include "broker/process/legacy_cluster.h"

#include "broker/process/legacy_survey.h"
#include "broker/process/own_address.h"
#include "broker/process/quorum_config.h"
#include "broker/process/refuse.h"
#include "broker/server/broker_options.h"
#include "common/crc32c.h"
#include "common/mem.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define CONTROLLER_PORT_OFFSET 3000 /* not 1 or 10000: tutorials give 9093 and 19092 to further brokers and listeners */
#define LISTEN_HERE_MS         400  /* for knocks, before a cluster is founded */
#define LISTEN_IN_NETWORK_MS   2000
#define USUAL_BROKER_PORT      9092
#define VERSION_MARK           "heeds-zookeeper-connect"

struct legacy_cluster {
    struct zookeeper_connect connect;
    struct raft_meeting meeting;
    char seeds[VOTERS_MAX * (HOST_MAX + sizeof "[]:65535,")];
};

/* ---- data of older versions ------------------------------------------------------------------------------------------ */

/* Older versions ignored zookeeper.connect, and each node was a cluster of its own. Such data must open whatever is at that address now.
 * Newer directories get an empty file before their first metadata. If it is lost, the node warns where it would have refused. */
static void write_version_mark(const struct node_dirs *dirs)
{
    char path[PATH_BYTES_MAX + sizeof VERSION_MARK];
    (void)snprintf(path, sizeof path, "%s/" VERSION_MARK, dirs->controller);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0640);
    if (fd >= 0) (void)close(fd);
}

static bool is_of_older_version(const struct node_dirs *dirs)
{
    char path[PATH_BYTES_MAX + sizeof VERSION_MARK];
    (void)snprintf(path, sizeof path, "%s/" VERSION_MARK, dirs->controller);
    return quorum_has_metadata(dirs->controller) && access(path, F_OK) != 0;
}

static bool may_start_apart(const struct legacy_start *start, const char *reason)
{
    if (!is_of_older_version(start->dirs)) return refuse_start("%s", reason);
    log_line(env_logger(start->env), LOG_WARN, "config",
             "%s. This node stays in a cluster of its own, because its data is from a version that ignored the setting", reason);
    return true;
}

/* ---- addresses ------------------------------------------------------------------------------------------------------- */

static bool is_port_of_listener(const struct listeners *listeners, uint16_t port)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listeners->items[i].port == port) return true;
    return false;
}

static bool read_meeting_addresses(const struct legacy_start *start, struct zookeeper_connect *connect, char reason[static CONFIG_LINE_MAX])
{
    uint16_t usual = 0;
    if (!zookeeper_connect_parse(connect, start->config, reason)) return false;
    const struct voter_config *odd = zookeeper_connect_odd_port(connect, &usual);
    if (odd)
        log_line(env_logger(start->env), LOG_WARN, "config", "zookeeper.connect: is the port of %s:%u mistyped? The others have %u",
                 odd->host, odd->port, usual);
    for (uint32_t i = 0; i < connect->count; i++) {
        uint16_t port = connect->addresses[i].port;
        if (!is_port_of_listener(start->listeners, port)) continue;
        (void)snprintf(reason, CONFIG_LINE_MAX, "zookeeper.connect: port %u is that of a listener: name another one, such as 2181", port);
        return false;
    }
    return true;
}

static void accept_nobody(void *, struct env_stream *, int64_t) {}

/* Returns the port, or 0 if it is not free. The system chooses one for port 0. */
static uint16_t try_controller_port(struct env *env, const char *host, uint16_t port)
{
    struct env_listener *listener = NULL;
    if (env_listen(env, host, port, accept_nobody, NULL, &listener) != ERR_OK) return 0;
    port = env_listener_port(listener);
    env_listener_close(env, listener);
    return port;
}

static bool is_meeting_port(const struct zookeeper_connect *connect, uint16_t port)
{
    for (uint32_t i = 0; i < connect->count; i++)
        if (connect->addresses[i].port == port) return true;
    return false;
}

/* The port follows from the config, so that firewalls can name it and voters find each other after a restart. A port of zookeeper.connect
 * counts as taken, because no node could found the cluster while a controller has it for itself. */
static uint16_t choose_controller_port(const struct legacy_start *start, const struct zookeeper_connect *connect,
                                       const struct listener_config *broker)
{
    int offset = broker->port <= UINT16_MAX - CONTROLLER_PORT_OFFSET ? CONTROLLER_PORT_OFFSET : -CONTROLLER_PORT_OFFSET;
    uint16_t wanted = (uint16_t)(broker->port ? broker->port + offset : 0);
    bool is_taken = is_port_of_listener(start->listeners, wanted) || is_meeting_port(connect, wanted);
    if (!is_taken && try_controller_port(start->env, broker->host, wanted)) return wanted;
    uint16_t port = try_controller_port(start->env, broker->host, 0);
    if (wanted)
        log_line(env_logger(start->env), LOG_WARN, "config",
                 "port %u is in use, so the controller of this node listens on %u: to choose one, write "
                 "controller.listener.names=CONTROLLER, and CONTROLLER://:PORT in listeners",
                 wanted, port);
    return port;
}

/* Other nodes reach the controller on the host on which they reach the broker, unless the config has a listener for it. */
static const struct listener_config *open_controller_to_others(const struct legacy_start *start, const struct zookeeper_connect *connect)
{
    struct listeners *listeners = start->listeners;
    const struct listener_config *broker = &listeners->items[listeners->inter_broker];
    struct listener_config *own = listeners->items;
    while (!own->is_controller) own++;
    if (own->port == 0) {
        own->port = own->advertised_port = choose_controller_port(start, connect, broker);
        memcpy(own->host, broker->host, sizeof own->host);
        memcpy(own->advertised_host, broker->advertised_host, sizeof own->advertised_host);
    }
    listeners->voters[0].port = own->port;
    const char *inner_host = is_any_address(own->host) ? "127.0.0.1" : own->host;
    memmove(listeners->voters[0].host, inner_host, strlen(inner_host) + 1);
    return own;
}

/* Behind NAT no interface has the advertised address. Several machines or containers may share it, and only one may found the cluster.
 * Only one can have a given port there, so the address belongs to the node with the usual one. */
static bool is_own_host_behind_nat(const struct listeners *listeners, const char *host)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listeners->items[i].advertised_port == USUAL_BROKER_PORT && strcmp(listeners->items[i].advertised_host, host) == 0) return true;
    return false;
}

/* Places are on all interfaces, as ZooKeeper's are: people write localhost in one config and the machine's name in another, and both must
 * mean one port. Only a node that keeps to loopback opens no more than the address says. */
static void add_meeting_place(struct legacy_cluster *cluster, const struct voter_config *address, const struct listeners *listeners,
                              const struct listener_config *own)
{
    struct raft_node_voter *place = &cluster->meeting.places[cluster->meeting.place_count++];
    size_t size = strlen(cluster->seeds);
    char ip[HOST_MAX + 1], own_ip[HOST_MAX + 1];
    (void)snprintf(cluster->seeds + size, sizeof cluster->seeds - size, strchr(address->host, ':') ? "[%s]:%u," : "%s:%u,", address->host,
                   address->port);
    if (!is_loopback_host(address->host)) cluster->meeting.listen_ms = LISTEN_IN_NETWORK_MS;
    bool is_here = find_ip_of_host(address->host, ip) && (is_loopback_host(ip) || leads_only_to_listener(slice_str(address->host), ""));
    if (!is_here && !is_own_host_behind_nat(listeners, address->host)) return;
    place->port = address->port;
    if (!is_any_address(own->host) && find_ip_of_host(own->host, own_ip) && is_loopback_host(own_ip))
        memcpy(place->host, is_here ? ip : own_ip, sizeof ip);
}

/* ---- founding -------------------------------------------------------------------------------------------------------- */

/* For an empty node that has found no cluster. If it may not found one, it says what it waits for. */
static bool may_found_cluster(const struct legacy_start *start, const struct legacy_cluster *cluster, struct uuid cluster_id)
{
    const struct voter_config *first = cluster->connect.addresses;
    const char *advice = "start the nodes of that cluster. To begin a new one instead, stop this node and move that data away";
    char reason[CONFIG_LINE_MAX];
    if (cluster->meeting.places[0].port == 0) {
        (void)snprintf(reason, sizeof reason, "only the node at %s:%u bootstraps it, the first address of zookeeper.connect", first->host,
                       first->port);
        advice = "start that node. If that machine was only for ZooKeeper, put a broker's machine first in all configs; "
                 "for one node, write localhost:2181 or remove the line";
    } else if (!uuid_equal(cluster_id, start->dirs->given_cluster_id) && !uuid_is_zero(cluster_id)) {
        (void)snprintf(reason, sizeof reason, "its log.dirs have data of a cluster, but no metadata");
    } else if (!start->file || !legacy_survey_sibling(start->env, start->file, start->config, reason)) {
        return true;
    }
    log_line(env_logger(start->env), LOG_WARN, "config", "node %d waits for its cluster: %s: %s", config_node_id(start->config), reason,
             advice);
    return false;
}

bool legacy_cluster_prepare(const struct legacy_start *start, struct legacy_cluster **out)
{
    struct legacy_identity self = {start->config, start->listeners, .node_id = config_node_id(start->config),
                                   .is_new = !quorum_has_metadata(start->dirs->controller)};
    char reason[CONFIG_LINE_MAX];
    *out = NULL;
    if (self.is_new) write_version_mark(start->dirs);
    if (!start->config->is_legacy) return true;
    self.cluster_id = broker_cluster_id(start->env, start->config);
    struct legacy_cluster *cluster = mem_alloc(sizeof *cluster);
    bool can_meet = read_meeting_addresses(start, &cluster->connect, reason) && !legacy_survey_conflict(&cluster->connect, &self, reason);
    if (!can_meet) {
        mem_free(cluster);
        return may_start_apart(start, reason);
    }
    const struct listener_config *own = open_controller_to_others(start, &cluster->connect);
    cluster->meeting.listen_ms = LISTEN_HERE_MS;
    cluster->meeting.path = crc32c(cluster->connect.path);
    cluster->meeting.inner_host = start->listeners->voters[0].host;
    cluster->meeting.tolerates_strangers = is_of_older_version(start->dirs);
    for (uint32_t i = 0; i < cluster->connect.count; i++) add_meeting_place(cluster, &cluster->connect.addresses[i], start->listeners, own);
    cluster->meeting.may_found = self.is_new && !self.has_seen_cluster && may_found_cluster(start, cluster, self.cluster_id);
    log_line(env_logger(start->env), LOG_INFO, "config", "other nodes reach the controller of node %d at %s:%u", self.node_id,
             own->advertised_host, own->advertised_port);
    *out = cluster;
    return true;
}

bool legacy_cluster_check(const struct legacy_start *start)
{
    struct zookeeper_connect connect;
    char reason[CONFIG_LINE_MAX];
    return !start->config->is_legacy || read_meeting_addresses(start, &connect, reason) || may_start_apart(start, reason);
}

void legacy_cluster_fill(const struct legacy_cluster *cluster, struct raft_node_config *raft)
{
    raft->meeting = &cluster->meeting;
    raft->seeds = cluster->seeds;
    raft->voter_count = 0;
    raft->only_joins = raft->wants_vote = true;
}
