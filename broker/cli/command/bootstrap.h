/* The way from a tool's options to its cluster, in the spellings of every Kafka version. */
#ifndef SKIFF_BROKER_CLI_COMMAND_BOOTSTRAP_H
#define SKIFF_BROKER_CLI_COMMAND_BOOTSTRAP_H

#include "broker/cli/command/client_config.h"
#include "broker/client/admin.h"

#define BOOTSTRAP_NO_WAIT (-1)

/* Zero at the start. */
struct bootstrap {
    const char *servers, *broker_list, *zookeeper, *controllers, *config_path; /* from the options */
    int64_t timeout_ms;                                                        /* 0: from the file, or 30 s */
    int64_t start_wait_ms;                                                     /* while nothing listens. 0: from the file, or 60 s */
    bool has_read_config;                                                      /* the caller has done that itself */
    /* Set by bootstrap_connect(); they live as long as the client. */
    const char *addresses;       /* "HOST:PORT,...", of which one has answered */
    struct property_list config; /* what the file at `config_path` says */
    char rollback[512];          /* client_rollback() if no cluster was reached, or "" */
};

/* clang-format off */
/* For Skiff's own commands: -b, --command-config and --profile. */
#define CONNECTION_OPTIONS(to) CLI_OPTION_BOOTSTRAP(&(to)->servers), CLI_OPTION_CLIENT_CONFIG(&(to)->config_path)
/* For Kafka's tools. */
#define BOOTSTRAP_OPTIONS(to) \
    BOOTSTRAP_OPTIONS_BUT_BROKER_LIST(to), \
    {"--broker-list", "HOST:PORT,...", "the old name of --bootstrap-server", .text = &(to)->broker_list}
/* For tools in which --broker-list names ids. */
#define BOOTSTRAP_OPTIONS_BUT_BROKER_LIST(to) \
    CLI_OPTION_BOOTSTRAP(&(to)->servers), \
    {"--zookeeper", "HOST:PORT,...", "for old scripts: the cluster with this zookeeper.connect", .text = &(to)->zookeeper}, \
    CLI_OPTION_CLIENT_CONFIG(&(to)->config_path)
#define BOOTSTRAP_OPTION_CONTROLLER(to) \
    {"--bootstrap-controller", "HOST:PORT,...", "ask the controllers, not the brokers", .text = &(to)->controllers, \
     .not_with = "--bootstrap-server --broker-list --zookeeper", .letter = 'C'}
/* clang-format on */

/* Returns a client that knows at least one node, or NULL after it has printed why; the exit status is then CLI_FAILED. Where nothing
 * listens it says so at once, names the brokers of this host, and waits. An outdated option costs one line on stderr. */
struct client *bootstrap_connect(const struct cli_command *command, struct bootstrap *bootstrap);
/* "ID at HOST:PORT (profile NAME)", in the client's arena. Unless the command line has the address or the profile, the command's first
 * change prints this on stderr. It does not if the caller has asked for it here. */
const char *bootstrap_name_cluster(const struct cli_command *command, struct client *client);
/* For a command that makes its own clients. Sets the credentials, and turns *servers from the option's value, or NULL, into the addresses
 * that bootstrap_connect() would use. They are valid until the next call. False: it has printed why. */
NODISCARD bool bootstrap_resolve(const struct cli_command *command, const char *config_path, const char **servers);

#endif
