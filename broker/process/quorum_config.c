#include "broker/process/quorum_config.h"

#include "broker/process/cluster_id_file.h"
#include "broker/process/own_address.h"
#include "broker/process/refuse.h"
#include "common/str.h"
#include "controller/control/upgrade_control.h"
#include "controller/quorum/raft_addresses.h"

#include <dirent.h>
#include <stdio.h>
#include <unistd.h>

/* NULL for a node that is only a broker. */
static const struct listener_config *find_own_controller(const struct listeners *listeners)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listeners->items[i].is_controller) return &listeners->items[i];
    return NULL;
}

static bool is_own_seed(struct slice seed, const struct listener_config *own)
{
    struct slice host;
    uint16_t port = 0;
    if (!own || !str_parse_host_port(seed, &host, &port)) return false;
    return (port == own->advertised_port && slice_equal_str(host, own->advertised_host)) ||
           (port == own->port && leads_only_to_listener(host, own->host));
}

/* The first seed that is not this node's own controller; null if there is none, or the seeds do not count. */
static struct slice find_other_seed(const struct config *config, const struct listeners *listeners)
{
    struct slice rest = config->values[CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS].text, part;
    if (str_trim(config->values[CONFIG_CONTROLLER_QUORUM_VOTERS].text).n > 0) return SLICE_NULL;
    while (str_split(&rest, ',', &part))
        if (str_trim(part).n > 0 && !is_own_seed(str_trim(part), find_own_controller(listeners))) return str_trim(part);
    return SLICE_NULL;
}

static bool can_use_seeds(const struct config *config, const struct listeners *listeners, char reason[static CONFIG_LINE_MAX])
{
    const struct listener_config *own = find_own_controller(listeners);
    if (listeners_check_seeds(config, reason) != ERR_OK) return false;
    if (!own || own->advertised_port != 0) return true;
    struct slice other = find_other_seed(config, listeners);
    (void)snprintf(reason, CONFIG_LINE_MAX,
                   "controller.quorum.bootstrap.servers names another controller, %.*s, which could not connect to this one: write "
                   "controller.listener.names=CONTROLLER, and CONTROLLER://HOST:PORT in listeners and advertised.listeners",
                   SLICE_ARG(other));
    return false;
}

/* Whether the node has founded a cluster: only then is there a log or a snapshot. A failed start leaves only the votes and the lock. */
bool quorum_has_metadata(const char *directory)
{
    DIR *dir = opendir(directory);
    bool has = false;
    for (struct dirent *entry; dir && (entry = readdir(dir));) {
        const char *suffix = strrchr(entry->d_name, '.');
        has |= entry->d_name[0] != '.' && suffix && strcmp(suffix, ".tmp") != 0;
    }
    if (dir) (void)closedir(dir);
    return has;
}

/* A new order of log.dirs, or a new metadata.log.dir, leaves the metadata behind. Other nodes can send it again, but an only voter would
 * found a second cluster. */
static bool check_metadata_place(const struct config *config, bool is_alone, const char *directory, const struct logger *logger)
{
    char other[PATH_BYTES_MAX + 16];
    if (!config_has_role(config, "broker")) return true; /* it may share its config, and so log.dirs, with another node */
    for (struct slice rest = config_log_dirs(config), dir; !quorum_has_metadata(directory) && str_split(&rest, ',', &dir);) {
        (void)snprintf(other, sizeof other, "%.*s/controller", SLICE_ARG(str_trim(dir)));
        if (str_trim(dir).n == 0 || !quorum_has_metadata(other)) continue;
        if (is_alone)
            return refuse_start("the cluster's metadata is in %s, but this config expects it in %s, which has none: move the files there, "
                                "or undo the change of log.dirs or metadata.log.dir",
                                other, directory);
        log_line(logger, LOG_WARN, "config",
                 "this node's metadata is in %s, but this config expects it in %s, so the node starts as if it had lost it. Before you "
                 "change log.dirs or metadata.log.dir on another node, move those files while that node is stopped",
                 other, directory);
    }
    return true;
}

static bool check_feature_settings(const struct config *config, const char *directory, const struct logger *logger)
{
    char reason[CONFIG_LINE_MAX];
    struct slice initial = config->values[CONFIG_INITIAL_FEATURES].text, lost = config->values[CONFIG_UPGRADE_LOST_NODES].text;
    if (!upgrade_check_lost_nodes(lost))
        return refuse_start("upgrade.lost.nodes=%.*s: write node ids, separated by commas", SLICE_ARG(lost));
    if (!feature_check_initial(initial, reason)) return refuse_start("initial.features: %s", reason);
    uint32_t level = feature_initial_level(initial, feature_find(SLICE_LITERAL(FEATURE_SKIFF)), SKIFF_LEVEL_MIN);
    if (level >= SKIFF_LEVEL_MIN) return true;
    (void)snprintf(reason, sizeof reason, "initial.features: this release serves only from skiff.version %d on: remove skiff.version=%u",
                   SKIFF_LEVEL_MIN, level);
    if (!quorum_has_metadata(directory)) return refuse_start("%s", reason);
    log_line(logger, LOG_WARN, "config", "%s, which has no effect on a cluster that exists", reason);
    return true;
}

static bool is_only_voter(const struct config *config, const struct listeners *listeners)
{
    return slice_is_null(find_other_seed(config, listeners)) && listeners->voter_count == 1 &&
           listeners->voters[0].id == config_node_id(config);
}

bool quorum_config_check_founding(const struct config *config, const struct listeners *listeners, const char *controller_directory,
                                  struct uuid noted)
{
    char reason[CLUSTER_ID_REASON_MAX];
    if (uuid_is_zero(noted) || !is_only_voter(config, listeners) || quorum_has_metadata(controller_directory)) return true;
    cluster_id_file_explain(config, noted, controller_directory, reason);
    return refuse_start("%s", reason);
}

bool quorum_config_check(const struct config *config, const struct listeners *listeners, const char *controller_directory,
                         const struct logger *logger)
{
    char reason[CONFIG_LINE_MAX];
    if (!check_feature_settings(config, controller_directory, logger)) return false;
    bool has_seeds = !slice_is_null(find_other_seed(config, listeners));
    if (!check_metadata_place(config, is_only_voter(config, listeners), controller_directory, logger)) return false;
    if (!has_seeds || can_use_seeds(config, listeners, reason)) return true;
    if (!quorum_has_metadata(controller_directory)) return refuse_start("%s", reason);
    log_line(logger, LOG_WARN, "config", "%s. Until then that setting has no effect", reason);
    return true;
}

static void set_quorum_address(struct raft_node_voter *to, int32_t id, const char *host, uint16_t port)
{
    to->id = id;
    to->port = port;
    (void)snprintf(to->host, sizeof to->host, "%s", host);
}

void quorum_config_fill(struct raft_node_config *raft, const struct config *config, const struct listeners *listeners,
                        const struct node_dirs *dirs)
{
    const struct listener_config *own = find_own_controller(listeners);
    enum config_key timeout = CONFIG_CONTROLLER_QUORUM_ELECTION_TIMEOUT_MS;
    char reason[CONFIG_LINE_MAX];
    *raft = (struct raft_node_config){.node_id = config_node_id(config),
                                      .directory = dirs->controller,
                                      .wants_vote = own && config_flag(config, CONFIG_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE),
                                      .formatted_id = dirs->formatted_id,
                                      .proposed_cluster_id = dirs->given_cluster_id,
                                      .election_timeout_ms = config_is_set(config, timeout) ? config_number(config, timeout) : 0,
                                      .snapshot_log_bytes = config_number(config, CONFIG_METADATA_LOG_MAX_RECORD_BYTES_BETWEEN_SNAPSHOTS)};
    if (own && str_trim(config->values[CONFIG_CONTROLLER_QUORUM_VOTERS].text).n == 0) {
        set_quorum_address(&raft->advertised, raft->node_id, own->advertised_host, own->advertised_port);
        if (is_any_address(own->advertised_host)) (void)gethostname(raft->advertised.host, HOST_MAX);
    }
    if (!slice_is_null(find_other_seed(config, listeners)) && can_use_seeds(config, listeners, reason)) {
        raft->seeds = config_text(config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS);
        raft->only_joins = raft_count_seeds(raft->seeds) == 1; /* a name for several machines can lead each one to itself */
        return;
    }
    for (size_t i = 0; i < listeners->voter_count; i++)
        set_quorum_address(&raft->voters[raft->voter_count++], listeners->voters[i].id, listeners->voters[i].host,
                           listeners->voters[i].port);
}
