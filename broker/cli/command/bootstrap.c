#include "broker/cli/command/bootstrap.h"

#include "broker/cli/command/progress.h"
#include "broker/cli/command/table.h"
#include "broker/client/credentials.h"
#include "broker/client/local_brokers.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/str.h"
#include "gen/kmsg.h"

#include <ctype.h>
#include <stdio.h>

#define TIMEOUT_MS               30000
#define START_WAIT_MS            60000 /* as long as Kafka's tools wait */
#define FIRST_ROUND_MS           2000  /* for each address, so that a silent host does not hide those behind it */
#define BROKER_PORT              9092
#define ZOOKEEPER_PORT           2181
#define MISSPELLING_MAX          2 /* letters */
#define ADDRESSES_MAX            256

#define TEXT(client, ...) ((const char *)arena_printf(client_arena(client), __VA_ARGS__).p)

static const char *append_address(struct client *client, const char *list, struct slice host, int32_t port)
{
    if (host.n == 0) host = SLICE_LITERAL("localhost");
    return TEXT(client, "%s%s%s", list, *list ? "," : "", client_address_text(client_arena(client), host, port));
}

/* Takes "PLAINTEXT://host:9092" and ":9092" as Kafka's clients do. Returns NULL after it has printed why. */
static const char *normalize_addresses(const struct cli_command *command, struct client *client, const char *given)
{
    const char *list = "";
    struct slice rest = slice_str(given), address, host;
    for (int count = 0; count < ADDRESSES_MAX && str_split(&rest, ',', &address); count++) {
        const char *text = TEXT(client, "%.*s", SLICE_ARG(str_trim(address))), *scheme_end = strstr(text, "://");
        uint16_t port = 0;
        if (!*text) continue;
        if (!str_parse_host_port(slice_str(scheme_end ? scheme_end + strlen("://") : text), &host, &port)) {
            cli_note(command, "%s is not HOST:PORT, such as " CLI_DEFAULT_BOOTSTRAP, text);
            return NULL;
        }
        list = append_address(client, list, host, port);
    }
    return list;
}

static bool read_client_timeout(const struct cli_command *command, const struct bootstrap *bootstrap, struct arena *arena, const char *key,
                                int64_t *ms)
{
    const char *text = property_list_find(&bootstrap->config, arena, key);
    if (!text || *ms || (str_parse_i64(slice_str(text + (*text == '+')), ms) && *ms >= 0 && *ms <= INT32_MAX)) return true;
    cli_note(command, "%s: a timeout is 1 to %d milliseconds, not '%s'", bootstrap->config_path, INT32_MAX, text);
    return false;
}

static bool read_client_config(const struct cli_command *command, struct bootstrap *bootstrap, struct arena *arena)
{
    if (bootstrap->has_read_config || !(bootstrap->config_path = client_config_path(bootstrap->config_path))) return true;
    return client_config_read(command, bootstrap->config_path, arena, &bootstrap->config) &&
           read_client_timeout(command, bootstrap, arena, "default.api.timeout.ms", &bootstrap->start_wait_ms) &&
           read_client_timeout(command, bootstrap, arena, "default.api.timeout.ms", &bootstrap->timeout_ms) &&
           read_client_timeout(command, bootstrap, arena, "request.timeout.ms", &bootstrap->timeout_ms);
}

/* ---- --zookeeper ---- */

/* A node with zookeeper.connect in its config has its controller listener at that address. Returns "" if no brokers are named there. */
static const char *brokers_named_at(struct client *client, struct slice host, uint16_t port)
{
    struct describe_cluster_response *answer;
    (void)admin_describe_cluster(client, client_node_at(client, host, port), CLIENT_BROKERS, false, &answer);
    const char *list = "";
    for (int32_t i = 0; answer && i < min_i32(answer->brokers_count, ADDRESSES_MAX); i++)
        list = append_address(client, list, answer->brokers[i].host, answer->brokers[i].port);
    return list;
}

/* Without this check a guess could delete a topic of the wrong cluster. */
static bool are_of_one_cluster(struct client *client, const char *addresses)
{
    struct slice first = SLICE_NULL;
    for (struct slice rest = slice_str(addresses), address; str_split(&rest, ',', &address);) {
        if (!client_connect(client, TEXT(client, "%.*s", SLICE_ARG(address)), CLIENT_BROKERS)) continue;
        if (first.n && !slice_equal(first, client_cluster_id(client))) return false;
        first = client_cluster_id(client);
    }
    return true;
}

/* Returns NULL if that would be a guess between several clusters. */
static const char *brokers_behind_zookeeper(struct client *client, const char *connect)
{
    const char *usual = "", *local = "";
    struct slice rest = slice_make(connect, strcspn(connect, "/")), address, host;
    for (int count = 0; count < ADDRESSES_MAX && str_split(&rest, ',', &address); count++) {
        uint16_t port = 0;
        if (!str_parse_host_port(str_trim(address), &host, &port)) host = str_trim(address), port = ZOOKEEPER_PORT;
        const char *named = brokers_named_at(client, host.n ? host : SLICE_LITERAL("localhost"), port);
        if (*named) return named;
        usual = append_address(client, usual, host, BROKER_PORT);
        /* Any user of this machine can announce an address, and must not get the password. */
        if (!credentials_get() && local_brokers_is_here(TEXT(client, "%.*s", SLICE_ARG(host))))
            local = local_brokers_list(client_arena(client));
    }
    const char *guess = *local ? local : usual;
    return are_of_one_cluster(client, guess) ? guess : NULL;
}

static const char *translate_zookeeper(const struct cli_command *command, struct client *client, const char *connect)
{
    struct progress *progress = progress_begin("asking %s for the brokers", connect);
    const char *brokers = brokers_behind_zookeeper(client, connect);
    progress_end(progress);
    if (brokers)
        cli_note(command, "--zookeeper is outdated, there is no ZooKeeper: taken as --bootstrap-server %s", brokers);
    else
        cli_note(command, "--zookeeper %s names no brokers, and several clusters run there: choose one with --bootstrap-server HOST:PORT",
                 connect);
    return brokers;
}

/* ---- naming the cluster ---- */

/* The command whose next change must name its cluster. NULL: it has done so, or its command line does. */
static const struct cli_command *unnamed;

const char *bootstrap_name_cluster(const struct cli_command *command, struct client *client)
{
    size_t count = 0;
    const struct client_node *nodes = client_nodes(client, &count), *seed = count ? &nodes[client_seed_index(client)] : NULL;
    unnamed = NULL;
    return TEXT(client, "%.*s%s%s", SLICE_ARG(client_cluster_id(client)), seed ? TEXT(client, " at %s:%u", seed->host, seed->port) : "",
                *command->profile ? TEXT(client, " (profile %s)", command->profile) : "");
}

static void note_changed_cluster(struct client *client)
{
    const struct cli_command *command = unnamed;
    if (command) cli_note(command, "changing cluster %s", bootstrap_name_cluster(command, client));
}

/* ---- connecting ---- */

/* Such as bootstrap.server, BOOTSTRAP_SERVERS or spring.kafka.bootstrap-servers. */
static bool resembles_address_key(struct arena *arena, struct slice key)
{
    char *letters = arena_alloc(arena, key.n + 1), *end = letters;
    for (size_t i = 0; i < key.n; i++)
        if (isalpha(key.p[i])) *end++ = (char)tolower(key.p[i]);
    return str_ends_with(letters, "bootstrapservers") || str_ends_with(letters, "bootstrapserver") ||
           str_ends_with(letters, "brokerlist") || str_list_has(SLICE_LITERAL("bootstrap,brokers,servers"), slice_str(letters)) ||
           str_distance(slice_str(letters), SLICE_LITERAL("bootstrapservers")) <= MISSPELLING_MAX;
}

/* Whoever has written an address does not mean the default one. Returns NULL after it has printed why. */
static const char *default_address(const struct cli_command *command, const struct bootstrap *bootstrap, struct arena *arena)
{
    const char *path = bootstrap->config_path ? bootstrap->config_path : "the client's settings";
    for (size_t i = 0; i < bootstrap->config.count; i++) {
        const struct property *line = &bootstrap->config.at[i];
        if (slice_equal_str(line->key, "bootstrap.controllers")) {
            cli_note(command, "%s names only controllers: add bootstrap.servers, or give the address as an option", path);
            return NULL;
        }
        if (!resembles_address_key(arena, line->key) || slice_equal_str(str_trim(line->value), CLI_DEFAULT_BOOTSTRAP)) continue;
        cli_note(command, "%s: there is no setting %.*s, and so no address: write bootstrap.servers; nothing was sent", path,
                 SLICE_ARG(line->key));
        return NULL;
    }
    return CLI_DEFAULT_BOOTSTRAP;
}

static const char *choose_addresses(const struct cli_command *command, struct bootstrap *bootstrap, struct client *client)
{
    const char *given = bootstrap->controllers ? bootstrap->controllers : bootstrap->servers;
    if (!given) given = bootstrap->broker_list;
    if (bootstrap->broker_list) cli_note(command, "--broker-list is outdated: write --bootstrap-server %s", given);
    if (bootstrap->zookeeper && !given) return translate_zookeeper(command, client, bootstrap->zookeeper);
    if (bootstrap->zookeeper) cli_note(command, "--zookeeper is outdated, there is no ZooKeeper: leave it out");
    if (!bootstrap->addresses) unnamed = given || cli_count(command, "--profile") ? NULL : command;
    client_watch_changes(note_changed_cluster);
    if (!given) given = property_list_find(&bootstrap->config, client_arena(client), "bootstrap.servers");
    if (!given) given = property_list_find(&bootstrap->config, client_arena(client), "metadata.broker.list");
    if (given) return normalize_addresses(command, client, given);
    bootstrap->start_wait_ms = BOOTSTRAP_NO_WAIT; /* no script for Kafka leaves the address out */
    return default_address(command, bootstrap, client_arena(client));
}

static bool reach_cluster(const struct bootstrap *bootstrap, struct client *client)
{
    enum client_endpoint endpoint = bootstrap->controllers ? CLIENT_CONTROLLERS : CLIENT_BROKERS;
    int64_t began_us = client_now_us(client);
    size_t count = 0;
    bool has_answered = strchr(bootstrap->addresses, ',') && client_connect(client, bootstrap->addresses, endpoint);
    client_set_timeout(client, bootstrap->timeout_ms);
    /* A node that has just started names no broker yet. */
    while (has_answered || client_connect(client, bootstrap->addresses, endpoint)) {
        (void)client_nodes(client, &count);
        if (count) return true;
        has_answered = false;
        client_complain(client, "the node answers, but its cluster has none that serves: see its log");
        if (!client_may_try_again(client, began_us)) break;
    }
    return false;
}

static void explain_unreached(const struct cli_command *command, struct bootstrap *bootstrap, struct client *client)
{
    (void)snprintf(bootstrap->rollback, sizeof bootstrap->rollback, "%.*s",
                   SLICE_ARG(table_printable(client_arena(client), client_rollback(client))));
    const char *local = local_brokers_list(client_arena(client));
    const char *waiting = local_brokers_list_waiting(client_arena(client));
    const char *why = client_failure(client) == ERR_REFUSED ? "" : TEXT(client, " (%s)", client_reason(client));
    if (client_rollback(client).p)
        cli_note(command, "%s", bootstrap->rollback);
    else if (client_failure(client) == ERR_TLS || client_failure(client) == ERR_LOGIN)
        cli_note(command, "%s", client_reason(client));
    else if (bootstrap->controllers)
        cli_note(command, "no controller at %s: %s", bootstrap->addresses, client_reason(client));
    else if (*waiting)
        cli_note(command, "no broker at %s%s; the Skiff node for %s runs, but waits for its cluster: its log says why%s%s",
                 bootstrap->addresses, why, waiting, *local ? ". Another one listens on " : "", local);
    else if (*local)
        cli_note(command, "no broker at %s%s; a Skiff node here listens on %s", bootstrap->addresses, why, local);
    else
        cli_note(command, "no broker at %s%s; no Skiff node listens on this host: `skiff server` starts one", bootstrap->addresses, why);
}

/* In a compose file even the broker's name does not resolve before it has started. */
static bool may_be_starting(const struct client *client)
{
    enum err err = client_failure(client);
    return !client_rollback(client).p && (err == ERR_REFUSED || err == ERR_UNRESOLVED || err == ERR_UNREACHABLE_HOST);
}

/* Init containers rely on this. A person has been told already what is wrong. */
static bool await_cluster(const struct bootstrap *bootstrap, struct client *client)
{
    int64_t wait_ms = bootstrap->start_wait_ms ? bootstrap->start_wait_ms : START_WAIT_MS, began_us = client_now_us(client);
    struct progress *progress = progress_begin("waiting up to %lld s for %s to start", (long long)wait_ms / 1000, bootstrap->addresses);
    bool is_reached = false;
    while (!is_reached && may_be_starting(client)) {
        client_set_timeout(client, wait_ms);
        if (!client_may_try_again(client, began_us)) break;
        client_set_timeout(client, FIRST_ROUND_MS);
        is_reached = reach_cluster(bootstrap, client);
    }
    progress_end(progress);
    return is_reached;
}

static bool connect_bootstrap_client(const struct cli_command *command, struct bootstrap *bootstrap, struct client *client)
{
    if (!read_client_config(command, bootstrap, client_arena(client))) return false;
    if (!bootstrap->timeout_ms) bootstrap->timeout_ms = TIMEOUT_MS;
    bootstrap->addresses = choose_addresses(command, bootstrap, client);
    if (!bootstrap->addresses) return false;
    struct progress *progress = progress_begin("waiting for %s", bootstrap->addresses);
    bool is_reached = reach_cluster(bootstrap, client);
    progress_end(progress);
    if (is_reached) return true;
    explain_unreached(command, bootstrap, client);
    if (bootstrap->start_wait_ms == BOOTSTRAP_NO_WAIT || !may_be_starting(client)) return false;
    is_reached = await_cluster(bootstrap, client);
    if (is_reached)
        cli_note(command, "%s answers now", bootstrap->addresses);
    else if (!may_be_starting(client))
        explain_unreached(command, bootstrap, client);
    return is_reached;
}

bool bootstrap_resolve(const struct cli_command *command, const char *config_path, const char **servers)
{
    static char *kept;
    struct bootstrap bootstrap = {.servers = *servers, .config_path = config_path};
    struct client *client = client_create_unconnected(FIRST_ROUND_MS);
    const char *addresses =
        read_client_config(command, &bootstrap, client_arena(client)) ? choose_addresses(command, &bootstrap, client) : NULL;
    mem_free(kept);
    *servers = kept = addresses ? mem_strdup(addresses) : NULL;
    client_destroy(client);
    return kept != NULL;
}

struct client *bootstrap_connect(const struct cli_command *command, struct bootstrap *bootstrap)
{
    struct client *client = client_create_unconnected(FIRST_ROUND_MS);
    if (connect_bootstrap_client(command, bootstrap, client)) return client;
    cli_set_error(client_error(client));
    client_destroy(client);
    return NULL;
}
