/* `skiff server-stop`, Kafka's kafka-server-stop.sh: finds running nodes by their status, ends them in order, and waits for that. */
#include "broker/cli/command/cli.h"
#include "broker/cli/command/options.h"
#include "broker/cli/kafka_tree.h"
#include "broker/process/node_status.h"
#include "common/array.h"
#include "common/str.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define LOOK_MS     10
#define SLOW_MS     1000
#define PATIENCE_MS 120000

static const char USAGE[] =
    "usage: skiff server-stop [FILE] [--node-id ID] [--process-role ROLE]\n\n"
    "Stops the node that runs with this config, or all that server-start has started from this folder, and waits.\n";

struct stopped_node {
    struct stopped_node *next; /* by node id */
    int pid, fd;
    bool is_halted;
    struct node_status status;
};

struct stop_order {
    struct kafka_tree tree;
    char config[PATH_BYTES_MAX]; /* "": any */
    int32_t node_id;             /* -1: any */
    const char *role;            /* NULL: any */
    struct stopped_node *nodes;
};

static bool is_meant_to_stop(const struct stop_order *order, const struct node_status *status)
{
    if (order->node_id >= 0 && order->node_id != status->node_id) return false;
    if (order->role &&
        (status->is_broker != !!strstr(order->role, "broker") || status->is_controller != !!strstr(order->role, "controller")))
        return false;
    return *order->config ? strcmp(order->config, status->config) == 0 : strcmp(order->tree.folder, status->tree) == 0;
}

static void consider_for_stop(struct stop_order *order, int pid)
{
    int fd = node_status_open(pid);
    if (fd < 0) return;
    struct stopped_node *node = arena_alloc(&order->tree.arena, sizeof *node), **place = &order->nodes;
    if (!node_status_read(fd, pid, &node->status) || !is_meant_to_stop(order, &node->status)) {
        (void)close(fd);
        return;
    }
    while (*place && (*place)->status.node_id < node->status.node_id) place = &(*place)->next;
    node->pid = pid;
    node->fd = fd;
    node->next = *place;
    *place = node;
}

static void find_nodes_to_stop(struct stop_order *order)
{
    int64_t pid = 0;
    DIR *dir = opendir("/proc");
    if (!dir) return;
    for (const struct dirent *entry; (entry = readdir(dir));)
        if (str_parse_i64(slice_str(entry->d_name), &pid)) consider_for_stop(order, (int)pid);
    (void)closedir(dir);
}

/* A process that its parent has not waited for stays in the list. Its ports and locks are free when its last thread has ended. */
static bool has_process_ended(int pid)
{
    char line[128];
    bool is_zombie = false, has_one_thread = false;
    (void)snprintf(line, sizeof line, "/proc/%d/status", pid);
    FILE *file = fopen(line, "re");
    if (!file) return true;
    while (fgets(line, sizeof line, file)) {
        is_zombie |= strcmp(line, "State:\tZ (zombie)\n") == 0;
        has_one_thread |= strcmp(line, "Threads:\t1\n") == 0;
    }
    (void)fclose(file);
    return is_zombie && has_one_thread;
}

static void remove_pid_file(const char *path, int pid)
{
    if (kafka_tree_read_pid(path) == pid) (void)unlink(path);
}

static int await_end_of_node(const struct cli_command *command, struct kafka_tree *tree, struct stopped_node *node)
{
    int32_t id = node->status.node_id;
    for (int waited_ms = 0; !has_process_ended(node->pid); waited_ms += LOOK_MS) {
        if (waited_ms == SLOW_MS) (void)fprintf(stderr, "Waiting for node %d to hand over its partitions and flush its logs.\n", id);
        if (waited_ms == PATIENCE_MS)
            return cli_failed(command, "node %d still runs after %d s: see its log; kill -9 %d kills it", id, PATIENCE_MS / 1000,
                              node->pid);
        (void)usleep(LOOK_MS * 1000);
    }
    remove_pid_file(kafka_tree_pid_file(tree, node->status.config, -1), node->pid);
    remove_pid_file(kafka_tree_pid_file(tree, node->status.config, id), node->pid);
    (void)node_status_read(node->fd, node->pid, &node->status);
    if (node->status.phase == NODE_STOPPING || node->status.phase == NODE_FAILED)
        return cli_failed(command, "node %d has exited without a graceful shutdown: see its log. Its next start checks the data", id);
    (void)printf("Stopped node %d (pid %d): %u of %u leaders moved to other nodes.\n", id, node->pid, node->status.moved_count,
                 node->status.led_count);
    return CLI_OK;
}

/* Whether all brokers of this node's cluster are to stop, and have their controllers with them. */
static bool is_of_ending_cluster(const struct stop_order *order, const struct node_status *status)
{
    uint32_t count = 0;
    for (const struct stopped_node *node = order->nodes; node; node = node->next)
        count +=
            node->status.phase == NODE_SERVING && node->status.is_controller && strcmp(node->status.cluster_id, status->cluster_id) == 0;
    return status->phase == NODE_SERVING && status->broker_count > 1 && count >= status->broker_count;
}

static void halt_ending_clusters(struct stop_order *order)
{
    int left_ms = NODE_HALT_MS / 2;
    for (struct stopped_node *node = order->nodes; node; node = node->next)
        node->is_halted = is_of_ending_cluster(order, &node->status) && kill(node->pid, NODE_HALT_SIGNAL) == 0;
    for (struct stopped_node *node = order->nodes; node; node = node->next)
        while (node->is_halted && node_status_read(node->fd, node->pid, &node->status) && node->status.phase == NODE_SERVING &&
               left_ms-- > 0)
            (void)usleep(1000);
}

/* Brokers need a quorum to stop in order. So they all stop at once, and before the nodes that are only controllers. */
static int stop_nodes_of_kind(const struct cli_command *command, struct stop_order *order, bool is_broker)
{
    int status = CLI_OK;
    for (const struct stopped_node *node = order->nodes; node; node = node->next) /* a second signal would end a node without a flush */
        if (node->status.is_broker == is_broker && node->status.phase < NODE_STOPPING) (void)kill(node->pid, SIGTERM);
    for (struct stopped_node *node = order->nodes; node; node = node->next) {
        if (node->status.is_broker != is_broker) continue;
        status |= await_end_of_node(command, &order->tree, node);
        (void)close(node->fd);
    }
    return status;
}

static int stop_as_ordered(const struct cli_command *command, struct stop_order *order)
{
    find_nodes_to_stop(order);
    if (!order->nodes) {
        (void)puts("No kafka server to stop");
        if (order->role)
            cli_note(command,
                     "--process-role %s means nodes with exactly these roles, and one without process.roles is broker,controller: leave "
                     "the option out to stop all",
                     order->role);
        return cli_failed(command, "no such node of this user runs %s %s", *order->config ? "with" : "that server-start has started from",
                          *order->config ? order->config : order->tree.folder);
    }
    halt_ending_clusters(order);
    int status = stop_nodes_of_kind(command, order, true);
    return status | stop_nodes_of_kind(command, order, false);
}

int command_server_stop(int argc, char **argv)
{
    struct stop_order order = {.node_id = -1};
    const char *id = NULL;
    int status = CLI_OK;
    const struct cli_option options[] = {
        {"--node-id", "ID", "only the node with this id", .text = &id},
        {"--process-role", "ROLE", "only nodes with these process.roles: broker, controller or broker,controller", .text = &order.role},
        {"--daemon", NULL, "no effect; accepted because tutorials use it", .flag = NULL},
    };
    struct cli_command command = {.name = "server-stop",
                                  .usage = USAGE,
                                  .options = options,
                                  .option_count = ARRAY_COUNT(options),
                                  .dialect = CLI_KAFKA,
                                  .takes_words = true,
                                  .example = "config/server-1.properties"};
    if (argc > 1 && !cli_parse(&command, argc, argv, &status)) return status;
    if (id && !cli_parse_node_id(&command, id, &order.node_id)) return CLI_FAILED;
    /* Kafka's script ignores words, and widely copied scripts give it this one. */
    if (command.word_count == 1 && strcmp(command.words[0], "stop") == 0) command.word_count = 0;
    if (command.word_count > 1) return cli_misused(&command, "name one config, or none for all nodes");
    if (command.word_count == 1 && !realpath(command.words[0], order.config))
        return cli_failed(&command, "%s: %s: name the config that the node was started with, or its --node-id", command.words[0],
                          strerror(errno));
    if (!kafka_tree_init(&order.tree)) return CLI_FAILED;
    status = stop_as_ordered(&command, &order);
    kafka_tree_deinit(&order.tree);
    return status;
}
