/* `skiff server-start`, Kafka's kafka-server-start.sh. Old init scripts look for "kafka.Kafka" in the list of processes, so the program
 * starts itself again as `skiff server-start kafka.Kafka CONFIG ...`, which is the node. */
#include "broker/cli/command/cli.h"
#include "broker/cli/command/options.h"
#include "broker/cli/kafka_tree.h"
#include "broker/process/advertised_names.h"
#include "broker/process/data_place.h"
#include "broker/process/node_status.h"
#include "broker/process/service_manager.h"
#include "common/array.h"
#include "common/os/os.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#define NODE_MARK "kafka.Kafka"
#define LOOK_MS   10
#define SLOW_MS   1000

static const char USAGE[] =
    "usage: skiff server-start [-daemon] FILE [--override NAME=VALUE]...\n\n"
    "Starts a node. With -daemon the command returns when the node serves, has waited 5 s for others, or has failed.\n";

struct launch {
    const struct cli_command *command;
    struct kafka_tree tree;
    struct cli_texts overrides;
    const char *log_path;
    off_t log_start; /* where the lines of this start begin */
    struct node_status status;
};

static char *node_argument(struct launch *launch, const char *text)
{
    return memcpy(arena_alloc(&launch->tree.arena, strlen(text) + 1), text, strlen(text) + 1);
}

/* Returns only after a failure. */
static int become_node(struct launch *launch)
{
    char **argv = arena_calloc(&launch->tree.arena, 2 * launch->overrides.count + 5, sizeof *argv), **next = argv;
    *next++ = kafka_tree_join(&launch->tree, launch->tree.folder, "bin/skiff");
    *next++ = node_argument(launch, "server-start");
    *next++ = node_argument(launch, NODE_MARK);
    *next++ = node_argument(launch, launch->command->words[0]);
    for (size_t i = 0; i < launch->overrides.count; i++) {
        *next++ = node_argument(launch, "--override");
        *next++ = node_argument(launch, launch->overrides.at[i]);
    }
    (void)execv(launch->tree.program, argv);
    return cli_failed(launch->command, "cannot run %s: %s", launch->tree.program, strerror(errno));
}

/* The node keeps no descriptor of its caller, or ssh and pipes would wait for its end. */
static int become_daemon(struct launch *launch)
{
    if (setsid() < 0 || !freopen("/dev/null", "r", stdin) || !freopen(launch->log_path, "a", stdout) ||
        !freopen(launch->log_path, "a", stderr))
        return cli_failed(launch->command, "cannot detach from the terminal: %s", strerror(errno));
    os_close_from(STDERR_FILENO + 1);
    return become_node(launch);
}

static bool is_line_of_doctor(const char *line) { return strstr(line, " [" ADVERTISED_LOG_COMPONENT "] ") != NULL; }
static bool is_line_of_trouble(const char *line) { return !strstr(line, "] INFO ["); }
static bool is_line_of_advice(const char *line)
{
    return is_line_of_trouble(line) && (strstr(line, " [config] ") || is_line_of_doctor(line));
}

/* Returns whether the log has such lines since this start, and copies them to `out` unless that is NULL. */
static bool search_log_of_start(const struct launch *launch, bool (*is_wanted)(const char *line), FILE *out)
{
    char line[2 * LOG_LINE_MAX];
    bool is_found = false;
    FILE *log = fopen(launch->log_path, "re");
    if (!log) return false;
    (void)fseeko(log, launch->log_start, SEEK_SET);
    while (fgets(line, sizeof line, log)) {
        if (!is_wanted(line)) continue;
        is_found = true;
        if (out) (void)fputs(line, out);
    }
    (void)fclose(log);
    return is_found;
}

/* Nobody watches the log of a daemon, so what it says of the config, or why it does not serve, is repeated on stderr. A broker tries its
 * advertised address only when it serves. */
static void repeat_log_of_start(const struct launch *launch, bool is_serving)
{
    int left_ms = is_serving && launch->status.is_broker ? SLOW_MS : 0;
    for (; left_ms > 0 && !search_log_of_start(launch, is_line_of_doctor, NULL); left_ms -= LOOK_MS) (void)usleep(LOOK_MS * 1000);
    (void)search_log_of_start(launch, is_serving ? is_line_of_advice : is_line_of_trouble, stderr);
}

/* False: the node has ended. Recovery has no time limit. The wait for other nodes has one, because the caller may start them next. */
static bool await_daemon(struct launch *launch, pid_t pid)
{
    int64_t recovering_ms = 0, waiting_ms = 0;
    while (waitpid(pid, NULL, WNOHANG) == 0) {
        enum node_phase phase = node_status_of(pid, &launch->status) ? launch->status.phase : NODE_RECOVERING;
        if (phase == NODE_SERVING || (phase == NODE_WAITING && (waiting_ms += LOOK_MS) > SERVICE_PEERS_WAIT_MS)) return true;
        if (phase == NODE_RECOVERING && (recovering_ms += LOOK_MS) == SLOW_MS && isatty(STDERR_FILENO))
            (void)fprintf(stderr, "The node (pid %d) opens its data; it goes on if you press Ctrl-C.\n", pid);
        (void)usleep(LOOK_MS * 1000);
    }
    return false;
}

/* With --override several nodes can have one config. */
static const char *choose_pid_file(struct launch *launch)
{
    struct node_status *other = arena_alloc(&launch->tree.arena, sizeof *other);
    const char *plain = kafka_tree_pid_file(&launch->tree, launch->status.config, -1);
    bool is_shared = node_status_of(kafka_tree_read_pid(plain), other) && other->pid != launch->status.pid;
    for (size_t i = 0; i < launch->overrides.count; i++) {
        struct slice name = slice_make(launch->overrides.at[i], strcspn(launch->overrides.at[i], "= "));
        is_shared |= slice_equal_str(name, "node.id") || slice_equal_str(name, "broker.id");
    }
    return is_shared ? kafka_tree_pid_file(&launch->tree, launch->status.config, launch->status.node_id) : plain;
}

/* Written only for a node that has started: a second start with the same config must not replace the file of the first. */
static void write_pid_file(struct launch *launch)
{
    const char *path = choose_pid_file(launch);
    FILE *file = fopen(path, "we");
    if (file) (void)fprintf(file, "%d\n", launch->status.pid);
    if (!file || fclose(file) != 0) cli_note(launch->command, "the node runs, but has no pid file %s: %s", path, strerror(errno));
}

static int start_daemon(struct launch *launch)
{
    launch->log_path = kafka_tree_join(&launch->tree, launch->tree.logs, "server.log");
    int log = data_place_make_directory(launch->tree.logs) ? open(launch->log_path, O_WRONLY | O_CREAT | O_CLOEXEC, 0640) : -1;
    if (log < 0)
        return cli_failed(launch->command, "cannot write %s: %s: name another directory in LOG_DIR", launch->log_path, strerror(errno));
    launch->log_start = lseek(log, 0, SEEK_END);
    (void)close(log);
    pid_t pid = fork();
    if (pid < 0) return cli_failed(launch->command, "cannot start a process: %s", strerror(errno));
    if (pid == 0) return become_daemon(launch);
    bool is_alive = await_daemon(launch, pid), is_serving = is_alive && launch->status.phase == NODE_SERVING;
    repeat_log_of_start(launch, is_serving);
    if (!is_alive) return cli_failed(launch->command, "the node has not started; its log is %s", launch->log_path);
    write_pid_file(launch);
    if (!is_serving)
        (void)fprintf(stderr, "Node %d (pid %d) runs, and waits for its cluster: start the other nodes. Its log is %s\n",
                      launch->status.node_id, pid, launch->log_path);
    return CLI_OK;
}

static int launch_as_asked(struct launch *launch, int argc, char **argv)
{
    bool is_daemon = false;
    int status = CLI_OK;
    const struct cli_option options[] = {
        {"--daemon", NULL, "run in the background, with the log in logs/server.log", .flag = &is_daemon},
        {"--override", "NAME=VALUE", "this setting, whatever the file says; may be repeated", .texts = &launch->overrides},
    };
    struct cli_command command = {.name = "server-start",
                                  .usage = USAGE,
                                  .options = options,
                                  .option_count = ARRAY_COUNT(options),
                                  .dialect = CLI_KAFKA,
                                  .takes_words = true,
                                  .example = "-daemon config/server.properties"};
    launch->overrides.at = arena_calloc(&launch->tree.arena, (size_t)argc, sizeof *launch->overrides.at);
    if (!cli_parse(&command, argc, argv, &status)) return status;
    if (command.word_count != 1) return cli_misused(&command, "name one config, such as config/server.properties");
    launch->command = &command;
    status = is_daemon ? start_daemon(launch) : become_node(launch);
    launch->command = NULL;
    return status;
}

int command_server_start(int argc, char **argv)
{
    struct launch launch = {0};
    if (!kafka_tree_init(&launch.tree)) return CLI_FAILED;
    bool is_node = argc > 2 && strcmp(argv[1], NODE_MARK) == 0;
    int status = is_node ? command_server_in_tree(launch.tree.folder, argc - 1, argv + 1) : launch_as_asked(&launch, argc, argv);
    kafka_tree_deinit(&launch.tree);
    return status;
}
