#include "broker/cli/command/local_cluster.h"

#include "broker/client/client.h"
#include "common/os/os.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define READY_TIMEOUT_MS   60000
#define TICK_MS            100
#define LOG_LINE_BYTES_MAX 8192
#define OPEN_FOLDERS_MAX   16
#define STATUS_EXEC_FAILED 127

static const char *explain_errno(struct local_cluster *cluster, const char *action)
{
    return ARENA_TEXT(&cluster->arena, "cannot %s for the local cluster: %s", action, strerror(errno));
}

/* ---- the directory ---- */

static int remove_visited_path(const char *path, const struct stat *, int, struct FTW *)
{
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
    bool has_pipe = pipe(ends) == 0;
    cluster->cleanup_pid = has_pipe ? fork() : -1;
    if (cluster->cleanup_pid < 0) {
        const char *failure = explain_errno(cluster, "start a process");
        if (has_pipe) (void)close(ends[0]), (void)close(ends[1]);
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

/* A given port needs SO_REUSEADDR, because connections of an earlier cluster may linger. 0 is a free port. A failure sets errno. */
static bool bind_local_port(struct local_cluster *cluster, struct local_port *port, const char *host, uint16_t number)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(number), .sin_addr.s_addr = inet_addr(host)};
    port->fd = os_socket(AF_INET, SOCK_STREAM, OS_BLOCKING);
    if (port->fd >= 0 && setsockopt(port->fd, SOL_SOCKET, SO_REUSEADDR, &(int){number != 0}, sizeof(int)) == 0 &&
        bind(port->fd, (struct sockaddr *)&address, sizeof address) == 0 &&
        getsockname(port->fd, (struct sockaddr *)&address, &(socklen_t){sizeof address}) == 0 && os_share_port(port->fd) == 0) {
        port->address = ARENA_TEXT(&cluster->arena, "%s:%u", host, ntohs(address.sin_port));
        return true;
    }
    int reason = errno;
    if (port->fd >= 0) (void)close(port->fd);
    errno = reason;
    return false;
}

static const char *reserve_local_port(struct local_cluster *cluster, int32_t id, enum local_port_use use)
{
    struct local_ports planned = cluster->plan.ports[use];
    struct local_port *port = &cluster->nodes[id].ports[use];
    const char *host = cluster->plan.host && (use == LOCAL_CLIENT || use == LOCAL_REGISTRY) ? cluster->plan.host : "127.0.0.1";
    /* The ports after the usual one of a registry are the defaults of Kafka Connect and of the REST proxy. */
    bool is_planned = planned.first && (planned.option || use != LOCAL_REGISTRY || id == 0);
    uint16_t number = (uint16_t)(is_planned ? planned.first + id : 0);
    if (bind_local_port(cluster, port, host, number)) return NULL;
    if (errno == EADDRNOTAVAIL) return ARENA_TEXT(&cluster->arena, "%s is no address of this host: give another --host", host);
    const char *failure = explain_errno(cluster, number ? ARENA_TEXT(&cluster->arena, "use port %u", number) : "reserve a port");
    if (!number) return failure;
    if (planned.option) return ARENA_TEXT(&cluster->arena, "%s: give another %s, or 0 for free ports", failure, planned.option);
    if (!bind_local_port(cluster, port, host, 0)) return explain_errno(cluster, "reserve a port");
    (void)fprintf(stderr, "skiff: %s; node %d uses %s instead\n", failure, id, port->address);
    return NULL;
}

/* The ports with a planned number come first, so that the system gives none of them away as a free one. */
static const char *reserve_local_ports(struct local_cluster *cluster)
{
    const struct local_plan *plan = &cluster->plan;
    const bool is_used[LOCAL_PORT_COUNT] = {[LOCAL_CLIENT] = true,
                                            [LOCAL_INTER_BROKER] = plan->has_client_listener,
                                            [LOCAL_CONTROLLER] = true,
                                            [LOCAL_ADMIN] = plan->has_http,
                                            [LOCAL_REGISTRY] = plan->has_http};
    const char *failure = NULL;
    for (int is_free = 0; is_free <= 1; is_free++)
        for (enum local_port_use use = LOCAL_CLIENT; use < LOCAL_PORT_COUNT; use++)
            for (int32_t i = 0; is_used[use] && (plan->ports[use].first == 0) == is_free && i < cluster->node_count && !failure; i++)
                failure = reserve_local_port(cluster, i, use);
    return failure;
}

const char *local_cluster_plaintext_address(const struct local_cluster *cluster, int32_t id)
{
    return cluster->nodes[id].ports[cluster->plan.has_client_listener ? LOCAL_INTER_BROKER : LOCAL_CLIENT].address;
}

static bool write_local_config(struct local_cluster *cluster, int32_t id)
{
    const struct local_port *ports = cluster->nodes[id].ports;
    FILE *file = fopen(cluster->nodes[id].config_path, "we");
    if (!file) return false;
    (void)fprintf(file, "node.id=%d\nprocess.roles=broker,controller\nnum.shards=1\nlog.dirs=%s/%d\n", id, cluster->directory, id);
    (void)fprintf(file, "listeners=PLAINTEXT://%s,CONTROLLER://%s", local_cluster_plaintext_address(cluster, id),
                  ports[LOCAL_CONTROLLER].address);
    if (cluster->plan.has_client_listener) (void)fprintf(file, ",CLIENT://%s", ports[LOCAL_CLIENT].address);
    if (cluster->plan.has_http)
        (void)fprintf(file, "\nadmin.http.listener=%s\nschema.registry.listener=%s", ports[LOCAL_ADMIN].address,
                      ports[LOCAL_REGISTRY].address);
    /* Without this line, a registry beside logins gives the test's own requests no rights. It stays so where other hosts can reach it. */
    if (cluster->plan.has_http && !cluster->plan.host) (void)fputs("\nschema.registry.security.protocol=PLAINTEXT", file);
    (void)fputs("\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.voters=", file);
    for (int32_t i = 0; i < cluster->node_count; i++)
        (void)fprintf(file, "%s%d@%s", i ? "," : "", i, cluster->nodes[i].ports[LOCAL_CONTROLLER].address);
    (void)fprintf(file, "\n%s", cluster->plan.settings[id]);
    return fclose(file) == 0;
}

static void init_local_node(struct local_cluster *cluster, int32_t id)
{
    struct local_node *node = &cluster->nodes[id];
    size_t count = 0;
    while (cluster->plan.arguments[count]) count++;
    node->stdout_fd = -1;
    node->config_path = ARENA_TEXT(&cluster->arena, "%s/%d.properties", cluster->directory, id);
    node->log_path = ARENA_TEXT(&cluster->arena, "%s/%d.log", cluster->directory, id);
    node->argv = (const char **)arena_calloc(&cluster->arena, count + 4, sizeof *node->argv);
    node->argv[0] = "skiff";
    for (size_t i = 0; i < count; i++) node->argv[i + 1] = cluster->plan.arguments[i];
    node->argv[count + 1] = "--config";
    node->argv[count + 2] = node->config_path;
}

/* ---- nodes ---- */

/* Runs between fork() and exec(), so it makes only system calls. */
static void exec_local_node(const struct local_node *node, pid_t parent, int stdout_fd)
{
    sigset_t none;
    int log = open(node->log_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    (void)setsid(); /* Ctrl-C is for the caller alone */
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    os_die_with_parent();
    if (getppid() == parent && log >= 0 && dup2(stdout_fd, STDOUT_FILENO) >= 0 && dup2(log, STDERR_FILENO) >= 0)
        (void)execv(os_program_path(), (char *const *)(uintptr_t)node->argv);
    _exit(STATUS_EXEC_FAILED);
}

static void close_node_stdout(struct local_node *node)
{
    if (node->stdout_fd >= 0) (void)close(node->stdout_fd);
    node->stdout_fd = -1;
}

const char *local_cluster_start_node(struct local_cluster *cluster, int32_t id)
{
    struct local_node *node = &cluster->nodes[id];
    int ends[2];
    close_node_stdout(node);
    if (os_pipe(ends) != 0) return explain_errno(cluster, "start a process");
    pid_t parent = getpid(), pid = fork();
    if (pid == 0) exec_local_node(node, parent, ends[1]);
    const char *failure = pid < 0 ? explain_errno(cluster, "start a process") : NULL;
    (void)close(ends[1]);
    node->stdout_fd = ends[0];
    node->pid = failure ? 0 : pid;
    node->was_killed = node->is_paused = false;
    return failure;
}

void local_cluster_kill_node(struct local_cluster *cluster, int32_t id)
{
    struct local_node *node = &cluster->nodes[id];
    local_cluster_signal(cluster, id, SIGKILL);
    if (node->pid) (void)waitpid(node->pid, &node->wait_status, 0);
    close_node_stdout(node);
    node->pid = 0;
    node->was_killed = true;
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
    return ARENA_TEXT(&cluster->arena, "node %d exited unexpectedly with %s %d", id, WIFSIGNALED(status) ? "signal" : "status",
                      WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
}

/* Each node that allows faults warns of that, which is no news to the caller. */
static bool is_warning_line(const char *line) { return !strstr(line, "] INFO [") && !strstr(line, "--allow-faults"); }

void local_cluster_list_warnings(struct local_cluster *cluster, struct writer *text)
{
    char line[LOG_LINE_BYTES_MAX];
    struct arena_mark mark = arena_mark(&cluster->arena);
    for (int32_t i = 0; i < cluster->node_count; i++) {
        FILE *log = fopen(cluster->nodes[i].log_path, "re");
        if (!log) continue;
        while (fgets(line, sizeof line, log))
            if (is_warning_line(line)) writer_bytes(text, arena_printf(&cluster->arena, "node %d: %s", i, line));
        (void)fclose(log);
        if (!local_cluster_is_running(cluster, i) && !cluster->nodes[i].was_killed && WIFSIGNALED(cluster->nodes[i].wait_status))
            writer_bytes(text, arena_printf(&cluster->arena, "%s\n", local_cluster_explain_exit(cluster, i)));
    }
    arena_rewind(&cluster->arena, mark);
}

/* ---- waiting ---- */

bool local_cluster_is_cancelled(const struct local_cluster *cluster)
{
    return cluster->plan.is_cancelled && cluster->plan.is_cancelled(cluster->plan.user);
}

/* Waits for at most a tick. False: the node has exited. */
static bool read_node_stdout(struct local_node *node)
{
    char byte = 0;
    if (poll(&(struct pollfd){.fd = node->stdout_fd, .events = POLLIN}, 1, TICK_MS) <= 0) return true;
    if (read(node->stdout_fd, &byte, 1) != 1) {
        (void)waitpid(node->pid, &node->wait_status, 0);
        node->pid = 0;
    }
    close_node_stdout(node);
    return node->pid != 0;
}

const char *local_cluster_await_nodes(struct local_cluster *cluster)
{
    for (int32_t waited_ms = 0; waited_ms < READY_TIMEOUT_MS && !local_cluster_is_cancelled(cluster);) {
        int32_t starting = 0;
        for (int32_t i = 0; i < cluster->node_count; i++) {
            struct local_node *node = &cluster->nodes[i];
            if (!node->pid || node->is_paused || node->stdout_fd < 0) continue;
            if (!read_node_stdout(node)) return local_cluster_explain_exit(cluster, i);
            starting += node->stdout_fd >= 0;
        }
        if (starting == 0) return NULL;
        waited_ms += starting * TICK_MS;
    }
    return local_cluster_is_cancelled(cluster) ? "the cluster is stopping" : "the local cluster was not ready within a minute";
}

/* A node serves as soon as it is unfenced itself, which may be a moment before its metadata has the others. */
static const char *await_complete_metadata(struct local_cluster *cluster)
{
    struct client *client = client_create_unconnected(READY_TIMEOUT_MS);
    const char *failure = NULL;
    int64_t deadline_us = client_now_us(client) + (int64_t)READY_TIMEOUT_MS * 1000;
    for (int32_t i = 0; i < cluster->node_count && !failure;) {
        size_t count = 0;
        if (client_connect(client, local_cluster_plaintext_address(cluster, i), CLIENT_BROKERS)) (void)client_nodes(client, &count);
        if (count == (size_t)cluster->node_count)
            i++;
        else if (client_now_us(client) > deadline_us || local_cluster_is_cancelled(cluster))
            failure = ARENA_TEXT(&cluster->arena, "node %d knows only %zu of %d brokers", i, count, cluster->node_count);
        else
            (void)poll(NULL, 0, 2);
    }
    client_destroy(client);
    return failure;
}

/* ---- the cluster ---- */

const char *local_cluster_create(struct local_cluster *cluster, const struct local_plan *plan)
{
    arena_init(&cluster->arena, SIZE_MAX);
    cluster->plan = *plan;
    const char *failure = make_cluster_directory(cluster);
    if (failure) return failure;
    cluster->nodes = arena_calloc(&cluster->arena, (size_t)plan->node_count, sizeof *cluster->nodes);
    cluster->node_count = plan->node_count;
    for (int32_t i = 0; i < plan->node_count; i++) init_local_node(cluster, i);
    failure = reserve_local_ports(cluster);
    for (int32_t i = 0; i < plan->node_count && !failure; i++) {
        const char *address = cluster->nodes[i].ports[LOCAL_CLIENT].address;
        cluster->addresses = i ? ARENA_TEXT(&cluster->arena, "%s,%s", cluster->addresses, address) : address;
        failure = write_local_config(cluster, i) ? local_cluster_start_node(cluster, i) : explain_errno(cluster, "write a config");
    }
    if (!failure) failure = local_cluster_await_nodes(cluster);
    return failure || plan->node_count == 1 ? failure : await_complete_metadata(cluster);
}

void local_cluster_destroy(struct local_cluster *cluster, bool keeps_directory)
{
    for (int32_t i = 0; i < cluster->node_count; i++) local_cluster_signal(cluster, i, SIGKILL); /* at once, so that none fails over */
    for (int32_t i = 0; i < cluster->node_count; i++) {
        local_cluster_kill_node(cluster, i);
        for (size_t use = 0; use < LOCAL_PORT_COUNT; use++)
            if (cluster->nodes[i].ports[use].address) (void)close(cluster->nodes[i].ports[use].fd);
    }
    if (cluster->directory) {
        if (keeps_directory) (void)!write(cluster->cleanup_fd, "", 1);
        (void)close(cluster->cleanup_fd);
        (void)waitpid(cluster->cleanup_pid, NULL, 0);
    }
    arena_deinit(&cluster->arena);
}
