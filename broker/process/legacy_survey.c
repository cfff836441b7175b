#include "broker/process/legacy_survey.h"

#include "broker/client/admin.h"
#include "broker/process/config_file.h"
#include "broker/process/dial.h"
#include "broker/process/node_dirs.h"
#include "common/mem.h"
#include "common/str.h"
#include "controller/security/node_security.h"
#include "gen/kmsg.h"
#include "proto/net/dialer.h"

#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>

#define QUESTION_TIMEOUT_MS      2000

/* ---- the addresses ------------------------------------------------------------------------------------------------- */

/* ZooKeeper answers words of four letters. It names itself, or says that the word is not on its whitelist. */
static bool is_zookeeper_at(const struct voter_config *address)
{
    char answer[128];
    dial_ask(address->host, address->port, "srvr", answer, sizeof answer);
    if (strcasestr(answer, "zookeeper") || strstr(answer, "srvr is not executed")) return true;
    dial_ask(address->host, address->port, "ruok", answer, sizeof answer);
    return strncmp(answer, "imok", 4) == 0;
}

static const struct describe_cluster_response *describe_controllers_at(struct client *client, struct slice host, uint16_t port)
{
    struct describe_cluster_response *response;
    (void)admin_describe_cluster(client, client_node_at(client, host, port), CLIENT_CONTROLLERS, false, &response);
    return response;
}

/* This node does not listen yet, so a controller that answers at the address of its id is another one. */
static bool find_namesake(struct client *client, const struct describe_cluster_response *cluster, int32_t node_id, char *found)
{
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        const struct describe_cluster_response_brokers *node = &cluster->brokers[i];
        if (node->broker_id != node_id) continue;
        (void)snprintf(found, CONFIG_LINE_MAX,
                       "a node with the id %d runs in this cluster already, on %.*s: give each config its own broker.id", node_id,
                       SLICE_ARG(node->host));
        return describe_controllers_at(client, node->host, (uint16_t)node->port) != NULL;
    }
    return false;
}

static bool find_conflict_at(struct client *client, const struct voter_config *address, struct legacy_identity *self, char *found)
{
    const struct describe_cluster_response *cluster = describe_controllers_at(client, slice_str(address->host), address->port);
    char own[UUID_TEXT_SIZE];
    if (!cluster) {
        (void)snprintf(found, CONFIG_LINE_MAX,
                       "zookeeper.connect: a real ZooKeeper answers at %s:%u. Skiff cannot join a Kafka cluster there, and needs the "
                       "address itself: stop ZooKeeper, or name a free port of a Skiff node's machine",
                       address->host, address->port);
        return is_zookeeper_at(address);
    }
    uuid_text(self->cluster_id, own);
    self->has_seen_cluster |= cluster->cluster_id.n > 0;
    if (uuid_is_zero(self->cluster_id) || cluster->cluster_id.n == 0 || uuid_equal(uuid_of_name(cluster->cluster_id), self->cluster_id))
        return self->is_new && find_namesake(client, cluster, self->node_id, found);
    (void)snprintf(
        found, CONFIG_LINE_MAX,
        "zookeeper.connect: cluster %.*s is already at %s:%u, but this node's data belongs to cluster %s: give each cluster its own "
        "port there, or join with other, empty log.dirs",
        SLICE_ARG(cluster->cluster_id), address->host, address->port, own);
    return true;
}

static void release_security(void *security) { node_security_destroy(security); }

/* What is wrong with the settings is reported when the controller starts. */
static void log_in_as_node(struct client *client, const struct legacy_identity *self)
{
    char ignored[CONFIG_LINE_MAX];
    struct node_security_options options = {.config = self->config, .listeners = self->listeners, .is_of_controller = true};
    struct node_security *security = node_security_create(client_env(client), &options, ignored);
    if (!security) return;
    struct dialer *dialer = node_security_to_seeds(security);
    if (dialer) dialer->may_fall_back = true; /* the question gives nothing away */
    client_lend_dialer(client, (struct lent_dialer){dialer, release_security, security});
}

bool legacy_survey_conflict(const struct zookeeper_connect *connect, struct legacy_identity *self, char found[static CONFIG_LINE_MAX])
{
    bool is_found = false;
    for (uint32_t i = 0; i < connect->count && !is_found; i++) {
        if (!dial_connects(connect->addresses[i].host, connect->addresses[i].port)) continue;
        struct client *client = client_create_unconnected(QUESTION_TIMEOUT_MS);
        log_in_as_node(client, self);
        is_found = find_conflict_at(client, &connect->addresses[i], self, found);
        client_destroy(client);
    }
    return is_found;
}

/* ---- other configs ------------------------------------------------------------------------------------------------- */

/* A directory that was only formatted has no broker epoch. */
static bool has_data_of_sibling(struct env *env, const struct config *own, const struct config *other, char *found)
{
    struct slice dirs = config_log_dirs(other), first;
    struct log_dir_meta meta;
    char path[PATH_BYTES_MAX];
    bool is_sibling =
        other->is_legacy && slice_equal(other->values[CONFIG_ZOOKEEPER_CONNECT].text, own->values[CONFIG_ZOOKEEPER_CONNECT].text);
    if (!is_sibling || !str_split(&dirs, ',', &first)) return false;
    (void)snprintf(path, sizeof path, "%.*s", SLICE_ARG(str_trim(first)));
    if (!node_dirs_read_meta(env, path, &meta) || meta.broker_epoch < 0 || meta.node_id == config_node_id(own)) return false;
    (void)snprintf(found, CONFIG_LINE_MAX, "node %d has the same zookeeper.connect, and data of cluster %s in %.250s", meta.node_id,
                   meta.cluster_id, path);
    return true;
}

bool legacy_survey_sibling(struct env *env, const char *file, const struct config *config, char found[static CONFIG_LINE_MAX])
{
    char path[PATH_BYTES_MAX];
    const char *slash = strrchr(file, '/');
    int folder_size = slash ? (int)(slash + 1 - file) : 0;
    bool is_found = false;
    (void)snprintf(path, sizeof path, "%.*s.", folder_size, file);
    DIR *dir = opendir(path);
    if (!dir) return false;
    struct config *other = mem_alloc(sizeof *other);
    for (const struct dirent *entry; !is_found && (entry = readdir(dir));) {
        if (fnmatch("*.properties", entry->d_name, 0) != 0) continue;
        (void)snprintf(path, sizeof path, "%.*s%s", folder_size, file, entry->d_name);
        config_init(other, NULL, NULL);
        is_found = config_file_peek(other, path) && config_finish(other) == ERR_OK && has_data_of_sibling(env, config, other, found);
        config_deinit(other);
    }
    mem_free(other);
    (void)closedir(dir);
    return is_found;
}
