/* Runs a command of `skiff` as a process of the operator's host. The linker replaces the calls in which it waits (sim.mk), and these run
 * the simulation meanwhile. */
#include "tests/sim/cluster/cluster.h"

#include "broker/cli/command/cli.h"
#include "broker/cli/command/options.h"
#include "broker/client/client.h"
#include "broker/client/credentials.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/str.h"
#include "tests/sim/features/operator/command.h"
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
    struct command_host host; /* host.sim NULL: none runs */
    struct env *env;
    FILE *other_stdout, *other_stderr; /* the command's while the simulation runs, and the other way round */
    char *output, *errors;
    size_t output_size, errors_size;
    bool is_woken;
    int64_t killed_at_us;
    jmp_buf killed;
} tool;

static void switch_to(struct sim_node *owner)
{
    FILE *out = stdout, *errors = stderr;
    stdout = tool.other_stdout, stderr = tool.other_stderr;
    tool.other_stdout = out, tool.other_stderr = errors;
    (void)sim_memory_enter(owner);
}

static bool is_tool_woken(void *verdict) { return tool.is_woken || ((struct verdict *)verdict)->id; }

static void wait_in_tool(void)
{
    struct command_host *host = &tool.host;
    const int64_t now_us = sim_now_us(host->sim), lag_us = prng_range(host->prng, 0, host->lag_us);
    if (--host->waits_left == 0) tool.killed_at_us = now_us + lag_us + prng_range(host->prng, 0, SIM_MS);
    switch_to(NULL);
    sim_env_hold_up(tool.env, lag_us);
    if (!sim_wait(host->sim, is_tool_woken, host->verdict, tool.killed_at_us - now_us) || host->verdict->id) {
        sim_node_crash(host->node, SIM_CRASH_PROCESS);
        longjmp(tool.killed, 1);
    }
    tool.is_woken = false;
    switch_to(host->node);
}

/* ---- what the linker puts in the place of the system ---- */

struct io *__wrap_io_create(const struct logger *logger);
struct env *__wrap_io_env(struct io *io);
void __wrap_io_run(struct io *io);
void __wrap_io_catch_up(struct io *io);
void __wrap_io_stop(struct io *io);
void __wrap_io_drop_operations(struct io *io);
void __wrap_io_destroy(struct io *io);
int __wrap_nanosleep(const struct timespec *duration, struct timespec *left);
int __real_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_fsync(int descriptor);
struct progress *__wrap_progress_begin(const char *format, ...);
int __wrap_isatty(int descriptor);
void __wrap_profile_current(char *name);
const struct credentials *__wrap_credentials_get(void);
bool __wrap_bootstrap_resolve(const struct cli_command *command, const char *config_path, const char **servers);

/* All clients of a command share one loop, which goes with the process. */
struct io *__wrap_io_create(const struct logger *) { return (struct io *)tool.env; }
struct env *__wrap_io_env(struct io *io) { return (struct env *)io; }
void __wrap_io_run(struct io *) { wait_in_tool(); }
void __wrap_io_catch_up(struct io *) {}
void __wrap_io_stop(struct io *) { tool.is_woken = true; }
void __wrap_io_drop_operations(struct io *) {}
void __wrap_io_destroy(struct io *) {}

static void wake_tool(struct env_timer *, int64_t) { tool.is_woken = true; }

int __wrap_nanosleep(const struct timespec *duration, struct timespec *)
{
    struct env_timer timer;
    ASSERT(tool.host.sim);
    env_timer_init(&timer, wake_tool);
    env_timer_set(tool.env, &timer, env_now_us(tool.env) + duration->tv_sec * SIM_SECOND + duration->tv_nsec / 1000);
    wait_in_tool();
    return 0;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    if (!tool.host.sim) return __real_clock_gettime(clock, now);
    const int64_t now_us = sim_now_us(tool.host.sim);
    *now = (struct timespec){.tv_sec = now_us / SIM_SECOND, .tv_nsec = now_us % SIM_SECOND * 1000};
    return 0;
}

/* A command's files are real, and their host never loses power. */
int __wrap_fsync(int) { return 0; }

/* Its thread would run on the real clock. */
struct progress *__wrap_progress_begin(const char *, ...) { return NULL; }

/* The operator is a script, whatever terminal and profiles the simulator's user has. */
int __wrap_isatty(int) { return 0; }
void __wrap_profile_current(char *name) { *name = '\0'; }

bool __wrap_bootstrap_resolve(const struct cli_command *, const char *, const char **servers)
{
    *servers = tool.host.brokers;
    return true;
}

const struct credentials *__wrap_credentials_get(void) { return tool.host.credentials.protocol ? &tool.host.credentials : NULL; }

/* ---- the process ---- */

static struct command_host host_of_operator(struct cluster *cluster)
{
    struct cluster_operator *ops = &cluster->ops;
    const struct workload *workload = &cluster->workload;
    const uint64_t count = workload->node_count - workload->first_broker, first = prng_below(&ops->prng, count);
    struct command_host host = {cluster->sim, ops->host, &ops->prng, &cluster->verdict, .lag_us = ops->lag_us};
    if (cluster->injects && prng_chance(&ops->prng, 1, 4)) host.waits_left = prng_range(&ops->prng, 2, 16 << prng_below(&ops->prng, 3));
    for (uint64_t i = 0, used = 0; i < count; i++) {
        const uint64_t id = workload->first_broker + (first + i) % count;
        if (workload->absent >> id & 1) continue;
        used += (size_t)snprintf(host.brokers + used, sizeof host.brokers - used, "%s:%u,", workload->hosts[id], workload->port);
    }
    host.credentials = (struct credentials){
        .protocol = workload->has_tls || workload->has_sasl ? workload_protocol(workload) : NULL,
        .has_tls = workload->has_tls,
        .tls = {.texts = {[TLS_KEYSTORE_LOCATION] = (CLIENT_KEYSTORES SUPER_USER), [TLS_TRUSTSTORE_LOCATION] = CLIENT_TRUSTSTORE},
                .checks_host = true},
        .login = {.mechanism = SASL_PLAIN, .user = workload->has_sasl ? SUPER_USER : NULL, .password = PLAIN_PASSWORD}};
    return host;
}

static void start_tool(const struct command_host *host)
{
    sim_node_start(host->node);
    tool = (struct tool_process){.host = *host, .killed_at_us = sim_now_us(host->sim) + LIFE_MAX_US};
    tool.other_stdout = open_memstream(&tool.output, &tool.output_size);
    tool.other_stderr = open_memstream(&tool.errors, &tool.errors_size);
    ASSERT(tool.other_stdout && tool.other_stderr);
    switch_to(host->node);
    tool.env = sim_env_create(host->node);
}

static void exit_tool(void)
{
    switch_to(NULL);
    sim_node_crash(tool.host.node, SIM_CRASH_PROCESS);
}

static void close_tool_output(void)
{
    ASSERT(fclose(tool.other_stdout) == 0 && fclose(tool.other_stderr) == 0);
    if (getenv("SIM_LOG")) (void)fprintf(stderr, "%s%s", tool.output, tool.errors);
    free(tool.output);
    free(tool.errors);
    tool.host.sim = NULL;
}

static bool asks_for_confirmation(const char *line)
{
    static const char *const COMMANDS[] = {"backup ",        "node remove ", "node replace ", "quorum remove ",
                                           "link failover ", "link follow ", "link resync ",  "link delete "};
    for (size_t i = 0; i < ARRAY_COUNT(COMMANDS); i++)
        if (str_begins_with(slice_str(line), COMMANDS[i])) return true;
    return false;
}

static int call_command(const char *line)
{
    char *words[WORDS_MAX] = {0}, *rest = mem_strdup(line);
    int count = 0;
    while ((words[count] = strsep(&rest, " ")) != NULL) ASSERT(++count < WORDS_MAX);
    ASSERT(count > 0 && count + 1 < WORDS_MAX);
    if (asks_for_confirmation(line)) words[count++] = mem_strdup("--yes");
    if (strcmp(words[0], "backup") == 0) return command_backup(count, words);
    if (strcmp(words[0], "restore") == 0) return command_restore(count, words);
    ASSERT(count > 1);
    words[1][-1] = ' '; /* a verb gets "NOUN VERB" as its first argument */
    words[1] = words[0];
    if (str_begins_with(slice_str(line), "node ")) return command_node(count - 1, words + 1);
    if (str_begins_with(slice_str(line), "quorum ")) return command_quorum(count - 1, words + 1);
    ASSERT(str_begins_with(slice_str(line), "link "));
    return command_link(count - 1, words + 1);
}

static int run_until_killed(const char *line)
{
    if (setjmp(tool.killed)) return STATUS_KILLED;
    log_line(env_logger(tool.env), LOG_INFO, "sim", "skiff %s", line);
    const int status = call_command(line);
    exit_tool();
    return status;
}

bool command_run(const struct command_host *host, const char *line, char complaint[static COMMAND_COMPLAINT_MAX])
{
    start_tool(host);
    const int status = run_until_killed(line);
    (void)fflush(tool.other_stderr);
    (void)fflush(tool.other_stdout);
    if (host->output) (void)snprintf(host->output, COMMAND_OUTPUT_MAX, "%s", tool.output);
    (void)snprintf(complaint, COMMAND_COMPLAINT_MAX, "%s",
                   tool.errors + tool.errors_size - min_size(tool.errors_size, COMMAND_COMPLAINT_MAX - 1));
    for (char *at; (at = strchr(complaint, '\n')) != NULL;) *at = ' ';
    if (status > CLI_OK && (status != CLI_FAILED || !strstr(tool.errors, "skiff ")))
        verdict_fail(host->verdict, "N-SAYS", "skiff %s ends with status %d and '%s'", line, status, complaint);
    close_tool_output();
    return status == CLI_OK && !host->verdict->id;
}

bool operator_run(struct cluster *cluster, const char *format, ...)
{
    struct cluster_operator *ops = &cluster->ops;
    va_list arguments;
    va_start(arguments, format);
    const int length = vsnprintf(ops->command, sizeof ops->command, format, arguments);
    va_end(arguments);
    ASSERT(length < (int)sizeof ops->command);
    const struct command_host host = host_of_operator(cluster);
    return command_run(&host, ops->command, ops->complaint);
}

void operator_ask(struct cluster *cluster, void (*ask)(struct cluster *cluster, struct client *client))
{
    const struct command_host host = host_of_operator(cluster);
    start_tool(&host);
    if (!setjmp(tool.killed)) {
        struct refusal why;
        struct client *client = client_create(tool.host.brokers, ASK_TIMEOUT_MS, &why);
        if (client) ask(cluster, client);
        if (client) client_destroy(client);
        exit_tool();
    }
    close_tool_output();
}
