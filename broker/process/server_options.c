#include "broker/process/server_options.h"

#include "broker/process/config_file.h"
#include "broker/process/parent_watch.h"
#include "broker/process/refuse.h"
#include "broker/process/secrets.h"
#include "common/config/review.h"
#include "common/os/os.h"
#include "common/str.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static bool set_default(struct config *config, enum config_key key, const char *value)
{
    char assignment[PATH_BYTES_MAX + 64];
    (void)snprintf(assignment, sizeof assignment, "%s=%s", config_table[key].name, value);
    return config_is_set(config, key) || config_file_override(config, assignment);
}

/* Returns a free port of 127.0.0.1, or 0. A broker listens only after it has registered, and the system could give its port to another
 * program meanwhile. This socket prevents that: it stays bound until the process ends, and never listens. */
static uint16_t reserve_free_port(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int fd = os_socket(AF_INET, SOCK_STREAM, OS_BLOCKING);
    if (fd < 0) return 0;
    if (bind(fd, (struct sockaddr *)&address, size) == 0 && getsockname(fd, (struct sockaddr *)&address, &size) == 0 &&
        os_share_port(fd) == 0)
        return ntohs(address.sin_port);
    (void)close(fd);
    return 0;
}

static bool take_port_option(struct config *config, const char *text, bool *is_any_port)
{
    char listener[64];
    int64_t port = 0;
    if (!str_parse_i64(slice_str(text), &port) || port < 0 || port > UINT16_MAX)
        return refuse_start("--port %s: give a number up to 65535, or 0 for a free port", text);
    if (config_is_set(config, CONFIG_LISTENERS) || config_is_set(config, CONFIG_PORT) || config_is_set(config, CONFIG_HOST_NAME))
        return refuse_start("--port and an override of listeners, port or host.name both say where to listen: leave one out");
    *is_any_port = port == 0;
    if (*is_any_port) port = reserve_free_port();
    if (port == 0) return refuse_start("--port 0: cannot get a port on 127.0.0.1: %s", strerror(errno));
    (void)snprintf(listener, sizeof listener, "PLAINTEXT://127.0.0.1:%d", (int)port);
    if (*is_any_port) return set_default(config, CONFIG_LISTENERS, listener);
    /* People dial a port that they know as localhost:PORT. Clients are still told 127.0.0.1, which needs no hosts file. */
    bool has_old_names = config_is_set(config, CONFIG_ADVERTISED_HOST_NAME) || config_is_set(config, CONFIG_ADVERTISED_PORT);
    if (!has_old_names && !set_default(config, CONFIG_ADVERTISED_LISTENERS, listener)) return false;
    (void)snprintf(listener, sizeof listener, "PLAINTEXT://localhost:%d", (int)port);
    return set_default(config, CONFIG_LISTENERS, listener);
}

static bool set_default_port(struct config *config, enum config_key key, const char *host, int port)
{
    char listener[32];
    (void)snprintf(listener, sizeof listener, "%s:%d", host, port);
    return set_default(config, key, listener);
}

/* The console and the registry may do all that the broker's port on loopback allows anyway. Only the node on 9092 gets their usual ports,
 * so that a second node does not take them from one that starts later. */
static bool choose_http_defaults(struct config *config, struct server_options *options)
{
    bool has_own_listeners = config_is_set(config, CONFIG_LISTENERS) || config_is_set(config, CONFIG_HOST_NAME);
    bool is_usual = !has_own_listeners && !options->port && !config_is_set(config, CONFIG_PORT);
    bool is_open = !has_own_listeners && !config_is_set(config, CONFIG_AUTHORIZER_CLASS_NAME) &&
                   !config_is_set(config, CONFIG_LISTENER_SECURITY_PROTOCOL_MAP);
    options->has_implicit_registry = is_open && !config_is_set(config, CONFIG_SCHEMA_REGISTRY_LISTENER);
    if (options->has_implicit_registry &&
        !set_default_port(config, CONFIG_SCHEMA_REGISTRY_LISTENER, "localhost", is_usual ? USUAL_REGISTRY_PORT : 0))
        return false;
    options->has_implicit_console = !config_is_set(config, CONFIG_ADMIN_HTTP_LISTENER) && !config_is_set(config, CONFIG_ADMIN_HTTP_TLS) &&
                                    !config_is_set(config, CONFIG_ADMIN_HTTP_CONSOLE_LISTENER);
    if (!options->has_implicit_console) return true;
    return set_default_port(config, CONFIG_ADMIN_HTTP_LISTENER, "127.0.0.1", is_usual ? USUAL_CONSOLE_PORT : 0) &&
           (!is_open ||
            (set_default(config, CONFIG_ADMIN_HTTP_RECORDS, "write") && set_default(config, CONFIG_ADMIN_HTTP_CHANGES, "true")));
}

/* Makes a single node that only this machine reaches. A consumer group on it does not wait for a second member. */
static bool choose_defaults(struct config *config, struct server_options *options)
{
    const char *host = config_text(config, CONFIG_HOST_NAME), *port = config_text(config, CONFIG_PORT);
    char listener[512];
    bool is_any_port = false;
    if (!choose_http_defaults(config, options)) return false;
    if (options->port && !take_port_option(config, options->port, &is_any_port)) return false;
    (void)snprintf(listener, sizeof listener, "PLAINTEXT://%s:%s", host ? host : "localhost", port ? port : "9092");
    if (!set_default(config, CONFIG_LISTENERS, listener) || !set_default(config, CONFIG_GROUP_INITIAL_REBALANCE_DELAY_MS, "0"))
        return false;
    if (config_is_set(config, CONFIG_LOG_DIRS) || config_is_set(config, CONFIG_LOG_DIR)) return true;
    bool has_place =
        is_any_port ? data_place_choose_throwaway(&options->place) : data_place_choose(&options->place, config_file_node_id(config));
    return has_place && set_default(config, CONFIG_LOG_DIRS, options->place.path);
}

bool server_options_read(struct config *config, struct server_options *options)
{
    const char *file = options->file;
    if (options->exits_with_parent) parent_watch_start(); /* early: a parent that has ended before cannot be noticed */
    if (file && !config_file_load(config, file, options->is_check)) return false;
    for (size_t i = 0; i < options->override_count; i++)
        if (!config_file_override(config, options->overrides[i])) return false;
    if (!config_file_fill(config) || !(file ? config_file_place_data(config, !options->is_check) : choose_defaults(config, options)))
        return false;
    const char *id_file = getenv("SKIFF_CLUSTER_ID_FILE"); /* the package's service sets it, also for a config of an earlier release */
    if (id_file && !set_default(config, CONFIG_CLUSTER_ID_FILE, id_file)) return false;
    if (!config_file_check_dirs(config)) return false;
    if (config_finish(config)) {
        (void)fprintf(stderr, "skiff: %s\n", config->error);
        return false;
    }
    char here[PATH_BYTES_MAX];
    if (getcwd(here, sizeof here)) config_resolve_paths(config, here);
    config_file_unite_dirs(config);
    if (options->allows_faults)
        config_add_finding(config, CONFIG_ALLOWS_FAULTS, "--allow-faults lets `skiff fault` and /faults make the requests of clients fail",
                           "use it only for tests");
    return secrets_read(config);
}
