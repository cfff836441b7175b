#include "broker/cli/cluster_commands.h"

#include "common/array.h"
#include "common/json.h"
#include "common/os/terminal.h"
#include "common/str.h"

#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#define TICK_MS        100
#define LINE_BYTES_MAX 128

static bool is_node_responsive(struct local_cluster *cluster, int32_t id)
{
    return local_cluster_is_running(cluster, id) && !cluster->nodes[id].is_paused;
}

/* No node can start to serve without a majority. So the command that restores the majority waits for the earlier ones, too. */
static const char *await_nodes_with_quorum(struct local_cluster *cluster)
{
    int32_t count = 0;
    for (int32_t i = 0; i < cluster->node_count; i++) count += cluster->nodes[i].pid && !cluster->nodes[i].is_paused;
    return count > cluster->node_count / 2 ? local_cluster_await_nodes(cluster) : NULL;
}

static const char *on_kill_command(struct local_cluster *cluster, int32_t id)
{
    local_cluster_kill_node(cluster, id);
    return NULL;
}

static const char *on_pause_command(struct local_cluster *cluster, int32_t id)
{
    struct local_node *node = &cluster->nodes[id];
    siginfo_t event;
    local_cluster_signal(cluster, id, SIGSTOP);
    (void)waitid(P_PID, (id_t)node->pid, &event, WSTOPPED | WEXITED | WNOWAIT);
    node->is_paused = true;
    return NULL;
}

static const char *on_resume_command(struct local_cluster *cluster, int32_t id)
{
    local_cluster_signal(cluster, id, SIGCONT);
    cluster->nodes[id].is_paused = false;
    return await_nodes_with_quorum(cluster);
}

static const char *on_restart_command(struct local_cluster *cluster, int32_t id)
{
    local_cluster_signal(cluster, id, SIGTERM);
    local_cluster_signal(cluster, id, SIGCONT);
    while (local_cluster_is_running(cluster, id)) {
        if (local_cluster_is_cancelled(cluster)) return "the cluster is stopping";
        (void)poll(NULL, 0, 1);
    }
    const char *failure = local_cluster_start_node(cluster, id);
    return failure ? failure : await_nodes_with_quorum(cluster);
}

static const struct {
    const char *verb;
    const char *(*run)(struct local_cluster *cluster, int32_t id);
    bool needs_process;
} NODE_COMMANDS[] = {
    {"kill", on_kill_command, true},
    {"pause", on_pause_command, true},
    {"resume", on_resume_command, true},
    {"restart", on_restart_command, false},
};

/* Returns NULL, or what went wrong. */
static const char *run_line_on_node(struct local_cluster *cluster, struct slice line)
{
    struct slice rest = line, verb;
    int64_t id = 0;
    (void)str_split(&rest, ' ', &verb);
    for (size_t i = 0; i < ARRAY_COUNT(NODE_COMMANDS); i++) {
        if (!slice_equal_str(verb, NODE_COMMANDS[i].verb)) continue;
        if (!rest.p || !str_parse_i64(str_trim(rest), &id) || id < 0 || id >= cluster->node_count)
            return ARENA_TEXT(&cluster->arena, "%.*s: give a node id from 0 to %d", SLICE_ARG(line), cluster->node_count - 1);
        if (NODE_COMMANDS[i].needs_process && !local_cluster_is_running(cluster, (int32_t)id))
            return ARENA_TEXT(&cluster->arena, "node %d is not running: restart it first", (int)id);
        return NODE_COMMANDS[i].run(cluster, (int32_t)id);
    }
    return ARENA_TEXT(&cluster->arena, "%.*s: the commands are kill ID, pause ID, resume ID, restart ID, warnings and stop",
                      SLICE_ARG(line));
}

static void answer_cluster_command(struct local_cluster *cluster, struct slice line)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_put_text(&json, "command", line);
    if (slice_equal_str(line, "warnings")) {
        struct writer text = {0};
        local_cluster_list_warnings(cluster, &text);
        json_put_text(&json, "warnings", writer_slice(&text));
        writer_deinit(&text);
    } else {
        const char *failure = run_line_on_node(cluster, line);
        if (failure) json_put_text(&json, "error", slice_str(failure));
    }
    json_begin_array(&json, "running");
    for (int32_t i = 0; i < cluster->node_count; i++)
        if (is_node_responsive(cluster, i)) json_put_number(&json, NULL, i);
    json_end(&json);
    json_end(&json);
}

/* Cuts off a line that is too long for any command. Returns a null slice at the end. */
static struct slice read_cluster_command(const struct local_cluster *cluster, char line[static LINE_BYTES_MAX])
{
    size_t size = 0;
    char byte = 0;
    while (!local_cluster_is_cancelled(cluster)) {
        if (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, TICK_MS) <= 0) continue;
        bool is_end = read(STDIN_FILENO, &byte, 1) != 1;
        if (is_end && size == 0) break;
        if (is_end || byte == '\n') return str_trim(slice_make(line, size));
        if (size < LINE_BYTES_MAX) line[size++] = byte;
    }
    return SLICE_NULL;
}

void cluster_commands_serve(struct local_cluster *cluster)
{
    char bytes[LINE_BYTES_MAX] = "";
    for (struct slice line; (line = read_cluster_command(cluster, bytes)).p && !slice_equal_str(line, "stop");)
        if (line.n) answer_cluster_command(cluster, line);
}
