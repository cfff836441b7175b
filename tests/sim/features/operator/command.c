/* Runs a command of `skiff` as a process of the operator's host. The linker replaces the calls in which it waits (sim.mk), and these run
 * the simulation meanwhile. */
#include "tests/sim/cluster/cluster.h"

#include "broker/cli/command/cli.h"
#include "broker/cli/command/options.h"
#include "broker/client/client.h"
#include "broker/client/credentials.h"
#include "common/checked.h"
#include "common/mem.h"
#include "tests/sim/kernel/sim_internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define WORDS_MAX      32
#define ASK_TIMEOUT_MS 1000
#define LIFE_MAX_US    (60L * SIM_SECOND) /* then the operator presses Ctrl-C */
#define STATUS_KILLED  (-1)

/* The one process. The replaced calls have no argument that could lead to it. */
static struct tool_process {
    struct cluster *cluster; /* NULL: none runs */
    struct env *env;
    FILE *other_stdout, *other_stderr; /* the command's while the simulation runs, and the other way round */
    char *output, *errors;
    size_t output_size, errors_size;
    char brokers[WORKLOAD_NODES_MAX * 24];
    struct credentials credentials;
    bool is_woken;
    int64_t waits_left, killed_at_us;
    jmp_buf killed;
} tool;

static void switch_to(struct sim_node *owner)
{
    FILE *out = stdout, *errors = stderr;
    stdout = tool.other_stdout, stderr = tool.other_stderr;
    tool.other_stdout = out, tool.other_stderr = errors;
    (void)sim_memory_enter(owner);
}

static bool is_tool_woken(void *cluster) { return tool.is_woken || ((struct cluster *)cluster)->verdict.id; }

static void wait_in_tool(void)
{
    struct cluster *cluster = tool.cluster;
    const int64_t now_us = sim_now_us(cluster->sim), lag_us = prng_range(&cluster->ops.prng, 0, cluster->ops.lag_us);
    if (--tool.waits_left == 0) tool.killed_at_us = now_us + lag_us + prng_range(&cluster->ops.prng, 0, SIM_MS);
    switch_to(NULL);
    sim_env_hold_up(tool.env, lag_us);
    if (!sim_wait(cluster->sim, is_tool_woken, cluster, tool.killed_at_us - now_us) || cluster->verdict.id) {
        sim_node_crash(cluster->ops.host, SIM_CRASH_PROCESS);
        longjmp(tool.killed, 1);
    }
    tool.is_woken = false;
    switch_to(cluster->ops.host);
}

/* ---- what the linker puts in the place of the system ---- */

struct io *__wrap_io_create(const struct logger *logger);
struct env *__wrap_io_env(struct io *io);
void __wrap_io_run(struct io *io);
void __wrap_io_stop(struct io *io);
void __wrap_io_drop_operations(struct io *io);
void __wrap_io_destroy(struct io *io);
int __wrap_nanosleep(const struct timespec *duration, struct timespec *left);
int __real_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_fsync(int descriptor);
const struct credentials *__wrap_credentials_get(void);
bool __wrap_bootstrap_resolve(const struct cli_command *command, const char *config_path, const char **servers);

/* All clients of a command share one loop, which goes with the process. */
struct io *__wrap_io_create(const struct logger *logger) { return (void)logger, (struct io *)tool.env; }
struct env *__wrap_io_env(struct io *io) { return (struct env *)io; }
void __wrap_io_run(struct io *io) { (void)io, wait_in_tool(); }
void __wrap_io_stop(struct io *io) { (void)io, tool.is_woken = true; }
void __wrap_io_drop_operations(struct io *io) { (void)io; }
void __wrap_io_destroy(struct io *io) { (void)io; }

static void wake_tool(struct env_timer *timer, int64_t now_us)
{
    (void)timer, (void)now_us;
    tool.is_woken = true;
}

int __wrap_nanosleep(const struct timespec *duration, struct timespec *left)
{
    struct env_timer timer;
    (void)left;
    ASSERT(tool.cluster);
    env_timer_init(&timer, wake_tool);
    env_timer_set(tool.env, &timer, env_now_us(tool.env) + duration->tv_sec * SIM_SECOND + duration->tv_nsec / 1000);
    wait_in_tool();
    return 0;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    if (!tool.cluster) return __real_clock_gettime(clock, now);
    const int64_t now_us = sim_now_us(tool.cluster->sim);
    *now = (struct timespec){.tv_sec = now_us / SIM_SECOND, .tv_nsec = now_us % SIM_SECOND * 1000};
    return 0;
}

/* A command's files are real, and their host never loses power. */
int __wrap_fsync(int descriptor) { return (void)descriptor, 0; }

bool __wrap_bootstrap_resolve(const struct cli_command *command, const char *config_path, const char **servers)
{
    (void)command, (void)config_path;
    *servers = tool.brokers;
    return true;
}

const struct credentials *__wrap_credentials_get(void)
{
    const struct workload *workload = &tool.cluster->workload;
    tool.credentials = (struct credentials){
        .protocol = workload_protocol(workload),
        .has_tls = workload->has_tls,
        .tls = {.texts = {[TLS_KEYSTORE_LOCATION] = (CLIENT_KEYSTORES SUPER_USER), [TLS_TRUSTSTORE_LOCATION] = CLIENT_TRUSTSTORE},
                .checks_host = true},
        .login = {.mechanism = SASL_PLAIN, .user = workload->has_sasl ? SUPER_USER : NULL, .password = PLAIN_PASSWORD}};
    return workload->has_tls || workload->has_sasl ? &tool.credentials : NULL;
}

/* ---- the process ---- */

static void start_tool(struct cluster *cluster)
{
    struct cluster_operator *ops = &cluster->ops;
    const struct workload *workload = &cluster->workload;
    const uint64_t count = workload->node_count - workload->first_broker, first = prng_below(&ops->prng, count);
    sim_node_start(ops->host);
    tool = (struct tool_process){.cluster = cluster, .killed_at_us = sim_now_us(cluster->sim) + LIFE_MAX_US};
    if (cluster->injects && prng_chance(&ops->prng, 1, 4)) tool.waits_left = prng_range(&ops->prng, 2, 16 << prng_below(&ops->prng, 3));
    for (uint64_t i = 0, used = 0; i < count; i++) {
        const uint64_t id = workload->first_broker + (first + i) % count;
        if (workload->absent >> id & 1) continue;
        used += (size_t)snprintf(tool.brokers + used, sizeof tool.brokers - used, "%s:%u,", workload->hosts[id], workload->port);
    }
    tool.other_stdout = open_memstream(&tool.output, &tool.output_size);
    tool.other_stderr = open_memstream(&tool.errors, &tool.errors_size);
    ASSERT(tool.other_stdout && tool.other_stderr);
    switch_to(ops->host);
    tool.env = sim_env_create(ops->host);
}

static void exit_tool(void)
{
    switch_to(NULL);
    sim_node_crash(tool.cluster->ops.host, SIM_CRASH_PROCESS);
}

static void close_tool_output(void)
{
    ASSERT(fclose(tool.other_stdout) == 0 && fclose(tool.other_stderr) == 0);
    if (getenv("SIM_LOG")) (void)fprintf(stderr, "%s%s", tool.output, tool.errors);
    free(tool.output);
    free(tool.errors);
    tool.cluster = NULL;
}

static int call_command(const char *line)
{
    char *words[WORDS_MAX] = {0}, *rest = mem_strdup(line);
    int count = 0;
    while ((words[count] = strsep(&rest, " ")) != NULL) ASSERT(++count < WORDS_MAX);
    ASSERT(count > 0);
    if (strcmp(words[0], "node") == 0) return command_node(count, words);
    if (strcmp(words[0], "quorum") == 0) return command_quorum(count, words);
    if (strcmp(words[0], "backup") == 0) return command_backup(count, words);
    ASSERT(strcmp(words[0], "restore") == 0);
    return command_restore(count, words);
}

static int run_until_killed(const char *line)
{
    if (setjmp(tool.killed)) return STATUS_KILLED;
    log_line(env_logger(tool.env), LOG_INFO, "sim", "skiff %s", line);
    const int status = call_command(line);
    exit_tool();
    return status;
}

bool operator_run(struct cluster *cluster, const char *format, ...)
{
    struct cluster_operator *ops = &cluster->ops;
    va_list arguments;
    va_start(arguments, format);
    const int length = vsnprintf(ops->command, sizeof ops->command, format, arguments);
    va_end(arguments);
    ASSERT(length < (int)sizeof ops->command);
    start_tool(cluster);
    const int status = run_until_killed(ops->command);
    (void)fflush(tool.other_stderr);
    (void)snprintf(ops->complaint, sizeof ops->complaint, "%s",
                   tool.errors + tool.errors_size - min_size(tool.errors_size, sizeof ops->complaint - 1));
    for (char *at; (at = strchr(ops->complaint, '\n')) != NULL;) *at = ' ';
    if (status > CLI_OK && (status != CLI_FAILED || !strstr(tool.errors, "skiff ")))
        verdict_fail(&cluster->verdict, "N-SAYS", "skiff %s ends with status %d and '%s'", ops->command, status, ops->complaint);
    close_tool_output();
    return status == CLI_OK && !cluster->verdict.id;
}

void operator_ask(struct cluster *cluster, void (*ask)(struct cluster *cluster, struct client *client))
{
    start_tool(cluster);
    if (!setjmp(tool.killed)) {
        const char *reason = NULL;
        struct client *client = client_create(tool.brokers, ASK_TIMEOUT_MS, &reason);
        if (client) ask(cluster, client);
        if (client) client_destroy(client);
        exit_tool();
    }
    close_tool_output();
}
