#include "broker/cli/command/local_cluster.h"

#include "broker/client/client.h"
#include "common/os/os.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define READY_TIMEOUT_MS   60000
#define OPEN_FOLDERS_MAX   16
#define STATUS_EXEC_FAILED 127

static const char *explain_errno(struct local_cluster *cluster, const char *action)
{
    return ARENA_TEXT(&cluster->arena, "cannot %s for the local cluster: %s", action, strerror(errno));
}

/* ---- the directory ---- */

static int remove_visited_path(const char *path, const struct stat *status, int type, struct FTW *walk)
{
    (void)status, (void)type, (void)walk;
    (void)remove(path);
    return 0;
}

/* The caller and all nodes hold the other end of the pipe, so it closes when the last of them is gone. A byte means "keep". */
static void run_cleanup_process(const char *directory, int fd)
{
    sigset_t all;
    char byte = 0;
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_SETMASK, &all, NULL);
    (void)setsid();
    os_name_thread("cluster-cleanup"); /* survives `killall -9 skiff` */
    if (read(fd, &byte, 1) == 0) (void)nftw(directory, remove_visited_path, OPEN_FOLDERS_MAX, FTW_DEPTH | FTW_PHYS);
    _exit(0);
}

static const char *make_cluster_directory(struct local_cluster *cluster)
{
    const char *parent = getenv("TMPDIR");
    int ends[2];
    if (!parent || !*parent) parent = "/tmp";
    if (strpbrk(parent, ",\\\n")) return "TMPDIR has a comma, a backslash or a line end, which log.dirs cannot hold: choose another";
    char *directory = arena_text(&cluster->arena, arena_printf(&cluster->arena, "%s/skiff-cluster-XXXXXX", parent));
    if (!mkdtemp(directory)) return explain_errno(cluster, ARENA_TEXT(&cluster->arena, "create a directory in %s (TMPDIR)", parent));
    cluster->cleanup_pid = pipe(ends) == 0 ? fork() : -1;
    if (cluster->cleanup_pid < 0) {
        const char *failure = explain_errno(cluster, "start a process");
        (void)rmdir(directory);
        return failure;
    }
    if (cluster->cleanup_pid == 0) {
        (void)close(ends[1]);
        run_cleanup_process(directory, ends[0]);
    }
    (void)close(ends[0]);
    cluster->cleanup_fd = ends[1];
    cluster->directory = directory;
    return NULL;
}

/* ---- configs ---- */

static bool reserve_local_port(struct local_port *port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    port->fd = os_socket(AF_INET, SOCK_STREAM, OS_BLOCKING);
    if (port->fd < 0 || bind(port->fd, (struct sockaddr *)&address, sizeof address) != 0 ||
        getsockname(port->fd, (struct sockaddr *)&address, &(socklen_t){sizeof address}) != 0 || os_share_port(port->fd) != 0)
        return false;
    port->number = ntohs(address.sin_port);
    return true;
}

static bool write_local_config(struct local_cluster *cluster, int32_t id, const char *settings)
{
    struct local_node *node = &cluster->nodes[id];
    node->config_path = ARENA_TEXT(&cluster->arena, "%s/%d.properties", cluster->directory, id);
    node->log_path = ARENA_TEXT(&cluster->arena, "%s/%d.log", cluster->directory, id);
    FILE *file = fopen(node->config_path, "we");
    if (!file) return false;
    (void)fprintf(file, "node.id=%d\nprocess.roles=broker,controller\nnum.shards=1\nlog.dirs=%s/%d\n", id, cluster->directory, id);
    (void)fprintf(file, "listeners=PLAINTEXT://127.0.0.1:%u,CONTROLLER://127.0.0.1:%u\n", node->client.number, node->controller.number);
    (void)fputs("controller.listener.names=CONTROLLER\ncontroller.quorum.voters=", file);
    for (int32_t i = 0; i < cluster->node_count; i++)
        (void)fprintf(file, "%s%d@127.0.0.1:%u", i ? "," : "", i, cluster->nodes[i].controller.number);
    (void)fprintf(file, "\n%s", settings);
    return fclose(file) == 0;
}

/* ---- nodes ---- */

/* Runs between fork() and exec(), so it makes only system calls. */
static void exec_local_node(const struct local_node *node, pid_t parent)
{
    sigset_t none;
    int log = open(node->log_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    (void)setsid(); /* Ctrl-C is for the caller alone */
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    os_die_with_parent();
    if (getppid() == parent && log >= 0 && dup2(log, STDOUT_FILENO) >= 0 && dup2(log, STDERR_FILENO) >= 0)
        (void)execl(os_program_path(), "skiff", "server", "--config", node->config_path, (char *)NULL);
    _exit(STATUS_EXEC_FAILED);
}

const char *local_cluster_start_node(struct local_cluster *cluster, int32_t id)
{
    pid_t parent = getpid(), pid = fork();
    if (pid < 0) return explain_errno(cluster, "start a process");
    if (pid == 0) exec_local_node(&cluster->nodes[id], parent);
    cluster->nodes[id].pid = pid;
    return NULL;
}

void local_cluster_signal(const struct local_cluster *cluster, int32_t id, int signal_number)
{
    if (cluster->nodes[id].pid) (void)kill(cluster->nodes[id].pid, signal_number);
}

bool local_cluster_is_running(struct local_cluster *cluster, int32_t id)
{
    struct local_node *node = &cluster->nodes[id];
    if (node->pid && waitpid(node->pid, &node->wait_status, WNOHANG) != 0) node->pid = 0;
    return node->pid != 0;
}

const char *local_cluster_explain_exit(struct local_cluster *cluster, int32_t id)
{
    int status = cluster->nodes[id].wait_status;
    return ARENA_TEXT(&cluster->arena, "node %d exited unexpectedly with %s %d: see %s", id, WIFSIGNALED(status) ? "signal" : "status",
                      WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status), cluster->nodes[id].log_path);
}

static const char *await_local_nodes(struct local_cluster *cluster)
{
    struct client *client = client_create_unconnected(READY_TIMEOUT_MS);
    const char *failure = NULL;
    size_t count = 0;
    for (int64_t began_us = client_now_us(client); !failure && count < (size_t)cluster->node_count;) {
        if (!client_may_try_again(client, began_us)) failure = "the local cluster was not ready within a minute";
        if (client_connect(client, cluster->addresses, CLIENT_BROKERS)) (void)client_nodes(client, &count);
        for (int32_t i = 0; i < cluster->node_count; i++)
            if (!local_cluster_is_running(cluster, i)) failure = local_cluster_explain_exit(cluster, i);
    }
    client_destroy(client);
    return failure;
}

const char *local_cluster_create(struct local_cluster *cluster, int32_t node_count, const char *const *settings)
{
    arena_init(&cluster->arena, SIZE_MAX);
    const char *failure = make_cluster_directory(cluster);
    if (failure) return failure;
    cluster->nodes = arena_calloc(&cluster->arena, (size_t)node_count, sizeof *cluster->nodes);
    cluster->addresses = "";
    for (int32_t i = 0; i < node_count; i++) {
        struct local_node *node = &cluster->nodes[cluster->node_count++];
        node->controller.fd = -1;
        if (!reserve_local_port(&node->client) || !reserve_local_port(&node->controller)) return explain_errno(cluster, "reserve a port");
        cluster->addresses = ARENA_TEXT(&cluster->arena, "%s%s127.0.0.1:%u", cluster->addresses, i ? "," : "", node->client.number);
    }
    for (int32_t i = 0; i < node_count && !failure; i++)
        failure =
            write_local_config(cluster, i, settings[i]) ? local_cluster_start_node(cluster, i) : explain_errno(cluster, "write a config");
    return failure ? failure : await_local_nodes(cluster);
}

void local_cluster_destroy(struct local_cluster *cluster, bool keeps_directory)
{
    for (int32_t i = 0; i < cluster->node_count; i++) {
        const struct local_node *node = &cluster->nodes[i];
        local_cluster_signal(cluster, i, SIGKILL);
        if (node->pid) (void)waitpid(node->pid, NULL, 0);
        if (node->client.fd >= 0) (void)close(node->client.fd);
        if (node->controller.fd >= 0) (void)close(node->controller.fd);
    }
    if (cluster->directory) {
        if (keeps_directory) (void)!write(cluster->cleanup_fd, "", 1);
        (void)close(cluster->cleanup_fd);
        (void)waitpid(cluster->cleanup_pid, NULL, 0);
    }
    arena_deinit(&cluster->arena);
}
