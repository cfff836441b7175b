/* A temporary cluster on loopback, whose nodes are child processes of this program. However the caller ends, the kernel kills the nodes,
 * and a cleanup process then removes their directory. Main thread. */
#ifndef SKIFF_BROKER_CLI_COMMAND_LOCAL_CLUSTER_H
#define SKIFF_BROKER_CLI_COMMAND_LOCAL_CLUSTER_H

#include "common/arena.h"

#include <sys/types.h>

struct local_node {
    pid_t pid;       /* 0: it does not run */
    int wait_status; /* of its last exit */
    const char *config_path, *log_path;
    struct local_port {
        int fd; /* bound, so that the system gives the port to nobody else while the node is down */
        uint16_t number;
    } client, controller;
};

/* Zero at the start. */
struct local_cluster {
    struct arena arena;
    const char *directory, *addresses;
    struct local_node *nodes; /* by id */
    int32_t node_count;
    pid_t cleanup_pid;
    int cleanup_fd;
};

/* Call it before there are threads. `settings` has further config lines for each node. Returns NULL when all nodes serve, or else what
 * went wrong. local_cluster_destroy() follows in both cases. */
const char *local_cluster_create(struct local_cluster *cluster, int32_t node_count, const char *const *settings);
void local_cluster_destroy(struct local_cluster *cluster, bool keeps_directory);
/* Does not wait until the node serves. Returns NULL, or what went wrong. */
const char *local_cluster_start_node(struct local_cluster *cluster, int32_t id);
void local_cluster_signal(const struct local_cluster *cluster, int32_t id, int signal_number);
/* Also collects the node's exit. */
bool local_cluster_is_running(struct local_cluster *cluster, int32_t id);
const char *local_cluster_explain_exit(struct local_cluster *cluster, int32_t id);

#endif
