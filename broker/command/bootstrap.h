/* The way from a tool's options to its cluster, in the spellings of every Kafka version. */
#ifndef SKIFF_BROKER_COMMAND_BOOTSTRAP_H
#define SKIFF_BROKER_COMMAND_BOOTSTRAP_H

#include "broker/client/client.h"
#include "broker/command/client_config.h"

/* Zero at the start. */
struct bootstrap {
    const char *servers, *broker_list, *zookeeper, *controllers, *config_path; /* from the options */
    int64_t timeout_ms;                                                        /* 0: from the file, or 30 s */
    bool has_read_config;                                                      /* the caller has done that itself */
    /* Set by bootstrap_connect(); they live as long as the client. */
    const char *addresses;       /* "HOST:PORT,...", of which one has answered */
    struct property_list config; /* what the file at `config_path` says */
};

/* clang-format off */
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
 * listens it fails at once, and names the brokers of this host. An outdated option costs one line on stderr. */
struct client *bootstrap_connect(const struct cli_command *command, struct bootstrap *bootstrap);

#endif
