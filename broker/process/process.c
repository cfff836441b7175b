/* `skiff server`: reads the config, puts a controller and a broker together, and ends them in order.
 *
 *   main thread: the broker's loop, signals          controller thread: the controller's loop
 *
 * process.roles=controller: there is no broker, and the main thread waits for signals. process.roles=broker: the controller has no
 * listener and no vote. It follows the quorum's log for the broker of its process.
 *
 * Each further shard of the broker has a thread of its own (shard_loops.h), and the schema registry has two. A node with one disk and one
 * core does its work in these two threads and in the lanes of common/io, which wait for the disk.
 *
 * SIGTERM, SIGINT or SIGHUP: leaderships move away, logs are flushed and marked clean, another controller takes over the leadership of
 * Raft, and the process ends. A second signal ends it at once. */
#include "broker/process/process.h"
#include "broker/client/credentials.h"
#include "broker/client/local_brokers.h"
#include "broker/http/admin.h"
#include "broker/http/outlook.h"
#include "broker/http/process_metrics.h"
#include "broker/http/quorum_json.h"
#include "broker/process/addresses_json.h"
#include "broker/process/advertised_names.h"
#include "broker/process/audit_file.h"
#include "broker/process/busy_port.h"
#include "broker/process/cluster_id_file.h"
#include "broker/process/config_check.h"
#include "broker/process/default_shards.h"
#include "broker/process/leaderships.h"
#include "broker/process/legacy_cluster.h"
#include "broker/process/memory_limit.h"
#include "broker/process/node_dirs.h"
#include "broker/process/node_status.h"
#include "broker/process/own_address.h"
#include "broker/process/parent_watch.h"
#include "broker/process/quorum_config.h"
#include "broker/process/refuse.h"
#include "broker/process/secrets.h"
#include "broker/process/service_manager.h"
#include "broker/process/shard_loops.h"
#include "broker/process/table_workers.h"
#include "broker/registry/rest.h"
#include "broker/server/broker_node.h"
#include "broker/server/broker_options.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/config/config.h"
#include "common/config/console_door.h"
#include "common/config/listeners.h"
#include "common/config/review.h"
#include "common/crc32c.h"
#include "common/io/io.h"
#include "common/library.h"
#include "common/mem.h"
#include "common/os/os.h"
#include "common/str.h"
#include "common/version.h"
#include "controller/node/controller_node.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>
#include <uv.h>

#define CONTROLLED_SHUTDOWN_MS 10000
#define RESIGN_US              1000000 /* another controller takes over within a round trip, or none does */
#define RESIGN_LOOK_US         2000

/* A log line of the start, held back so that a person with a wrong config sees only one line, the error. */
struct held_line {
    struct list_node node;
    enum log_level level;
    char *component, *text;
};

struct process {
    struct logger logger; /* of both loops; holds lines back until the listeners are open, then writes to stderr */
    struct list held;
    struct config config;
    struct server_options options;
    struct service_manager *service; /* NULL: not started by systemd */
    struct listeners listeners;
    struct io *main_io, *controller_io;
    struct controller_node *controller;
    struct broker_node *broker;
    struct shard_loops shards;
    struct admin *admin; /* NULL: no HTTP */
    struct rest *rest;   /* NULL: no schema registry */
    struct table_workers *tables;
    struct audit_sink audit;
    struct node_dirs dirs;
    struct uuid noted_cluster_id; /* what cluster.id.file had at the start */
    struct login_key login_key;
    struct legacy_cluster *legacy; /* NULL: it meets nobody at zookeeper.connect */
    int waiting_fd;                /* tells tools that this broker does not serve yet; otherwise -1 */
    struct node_status told;       /* to other processes, through told_fd */
    int told_fd;
    struct leaderships *led; /* NULL until the broker stops */
    uint16_t controller_port;
    bool is_controller, is_broker; /* process.roles */
    bool has_controller_thread;
    bool awaits_upgrade; /* the broker opens its logs only when `upgraded` is posted */
    uv_sem_t upgraded;
    bool is_stopping;
    bool is_halted; /* by NODE_HALT_SIGNAL */
    struct env_timer halt_end;
    int status;
    struct env_message resign;  /* main thread -> controller thread */
    struct env_timer resigning; /* controller thread */
    int64_t resigned_us;
};

/* ---- messages to people -------------------------------------------------------------------------------------------- */

static int fail_process(const char *reason)
{
    (void)fprintf(stderr, "skiff: %s\n", reason);
    return 1;
}

static void hold_line(void *context, enum log_level level, const char *component, const char *text)
{
    struct process *process = context;
    struct held_line *line = mem_alloc(sizeof *line);
    line->level = level;
    line->component = mem_strdup(component);
    line->text = mem_strdup(text);
    list_push_back(&process->held, &line->node);
}

/* Writes the lines that were held back. Call it before there is a second thread. */
static void release_lines(struct process *process, enum log_level least)
{
    process->logger = io_stderr_logger(LOG_INFO);
    for (struct list_node *node; (node = list_pop_front(&process->held));) {
        struct held_line *line = CONTAINER_OF(node, struct held_line, node);
        if (line->level >= least) log_line(&process->logger, line->level, line->component, "%s", line->text);
        mem_free(line->component);
        mem_free(line->text);
        mem_free(line);
    }
}

static void log_missing_library(const char *file, const char *reason)
{
    struct logger logger = io_stderr_logger(LOG_WARN);
    log_line(&logger, LOG_WARN, "node", "%s cannot be loaded (%s), so what needs it is refused. Install it, and restart the node", file,
             reason);
}

static void on_warning(void *user, const char *line)
{
    struct process *process = user;
    log_line(&process->logger, LOG_WARN, "config", "%s", line);
}

static void tell_phase(struct process *process, enum node_phase phase)
{
    const struct listener_config *listener = &process->listeners.items[process->is_broker ? process->listeners.inter_broker : 0];
    if (process->told.phase == NODE_WAITING && process->waiting_fd >= 0) (void)close(process->waiting_fd);
    process->waiting_fd = phase == NODE_WAITING && process->is_broker ? local_brokers_announce_waiting(listener->host, listener->port) : -1;
    process->told.phase = phase;
    node_status_write(process->told_fd, &process->told);
}

static void tell_broker_count(struct process *process)
{
    const struct image *image = broker_node_image(process->broker);
    const struct image_broker *broker = NULL;
    uint32_t count = 0;
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));) count += !broker->fenced;
    if (count == process->told.broker_count) return;
    process->told.broker_count = count;
    (void)snprintf(process->told.cluster_id, sizeof process->told.cluster_id, "%s", image->cluster_id);
    node_status_write(process->told_fd, &process->told);
}

static void open_status(struct process *process)
{
    struct node_status *told = &process->told;
    told->pid = getpid();
    told->node_id = config_node_id(&process->config);
    told->is_broker = process->is_broker;
    told->is_controller = process->is_controller;
    if (process->options.file && !realpath(process->options.file, told->config)) told->config[0] = '\0';
    process->told_fd = node_status_create();
    tell_phase(process, NODE_RECOVERING);
}

/* ---- config -------------------------------------------------------------------------------------------------------- */

static int resolve_listeners(struct process *process)
{
    char host[HOST_MAX + 1] = "localhost", reason[CONFIG_LINE_MAX];
    if (gethostname(host, sizeof host - 1) != 0) (void)snprintf(host, sizeof host, "localhost");
    if (strcmp(config_text(&process->config, CONFIG_ADVERTISE), "auto") == 0) find_network_address(host);
    if (listeners_parse(&process->listeners, &process->config, host, reason)) return fail_process(reason);
    process->is_controller = config_has_role(&process->config, "controller");
    process->is_broker = config_has_role(&process->config, "broker");
    return 0;
}

/* ---- start --------------------------------------------------------------------------------------------------------- */

/* Gets as many descriptors as the system allows. Segments may keep half of them open. */
static uint32_t raise_file_limit(void)
{
    struct rlimit limit;
    os_raise_file_limit();
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 512;
    if (limit.rlim_cur > 1000000) return 500000;
    return (uint32_t)(limit.rlim_cur / 2);
}

/* Passes the controller's metadata on to the broker, which may not exist yet while its logs are recovered. */
static void on_update(struct env_message *message, int64_t now_us)
{
    struct metadata_update *update = metadata_update_of(message);
    struct process *process = update->receiver;
    /* A node that is its own only controller learns its port from the system. */
    if (update->type == METADATA_UPDATE_LEADER && update->port == 0) update->port = process->controller_port;
    if (process->rest) rest_take_update(process->rest, update);
    update->receiver = process->broker;
    broker_node_on_update(message, now_us);
    tell_broker_count(process);
}

static void end_process(struct process *process, int status)
{
    process->status = status;
    io_stop(process->main_io);
}

static void on_broker_failed(void *user, const char *reason)
{
    struct process *process = user;
    log_line(&process->logger, LOG_ERROR, "server", "this node exits: %s", reason);
    end_process(process, 1);
}

static void on_controller_failed(void *user, const char *reason)
{
    struct process *process = user;
    if (!process->has_controller_thread) release_lines(process, LOG_ERROR);
    log_line(&process->logger, LOG_ERROR, "controller", "this node exits: %s", reason);
    (void)fflush(NULL);
    _exit(1); /* on the controller's thread: nothing may be acknowledged from now on */
}

static void on_upgraded(void *user)
{
    struct process *process = user;
    if (process->awaits_upgrade) uv_sem_post(&process->upgraded);
}

/* NULL for a node that is only a broker. */
static const struct listener_config *controller_listener(const struct process *process)
{
    for (size_t i = 0; i < process->listeners.count; i++)
        if (process->listeners.items[i].is_controller) return &process->listeners.items[i];
    ASSERT(!process->is_controller); /* listeners_parse() gives every controller one */
    return NULL;
}

/* On the heap, because it has room for all voters. */
/* Runs on the controller's thread. Voters that all lack their volumes have founded another cluster by now, but it has no records yet. */
static void on_cluster_known(void *user, struct uuid cluster_id)
{
    struct process *process = user;
    char reason[CLUSTER_ID_REASON_MAX];
    if (uuid_is_zero(process->noted_cluster_id)) {
        cluster_id_file_write(io_env(process->controller_io), &process->config, cluster_id);
    } else if (!uuid_equal(process->noted_cluster_id, cluster_id)) {
        cluster_id_file_explain(&process->config, process->noted_cluster_id, process->dirs.controller, reason);
        on_controller_failed(process, reason);
    }
}

static struct controller_node_config *controller_config(struct process *process)
{
    const struct config *config = &process->config;
    struct controller_node_config *c = mem_alloc(sizeof *c);
    controller_node_configure(c, config, &process->listeners);
    c->limits = broker_server_limits(config);
    c->limits.spare_bytes = memory_limit_spare_bytes;
    c->audit = process->audit;
    c->defaults.cluster_name = process->dirs.given_cluster_name;
    c->broker_env = process->is_broker ? io_env(process->main_io) : NULL;
    c->on_update = on_update;
    c->on_failed = on_controller_failed;
    c->on_upgraded = on_upgraded;
    c->on_cluster = on_cluster_known;
    c->receiver = c->user = process;
    quorum_config_fill(&c->raft, config, &process->listeners, &process->dirs);
    if (process->legacy) legacy_cluster_fill(process->legacy, &c->raft);
    if (process->is_broker) c->raft.expected_cluster_id = broker_cluster_id(io_env(process->main_io), config);
    if (uuid_is_zero(c->raft.expected_cluster_id)) c->raft.expected_cluster_id = process->noted_cluster_id;
    if (process->is_broker) broker_read_history(io_env(process->main_io), config, &c->raft.witnessed);
    return c;
}

static int explain_controller(struct process *process, const struct listener_config *listener, enum err err)
{
    char reason[CONFIG_LINE_MAX];
    release_lines(process, LOG_ERROR);
    if (err == ERR_LOGIN) return 1; /* the log line has said which setting of security is wrong */
    if (err == ERR_NO_SPACE)
        return !refuse_start("there is no space left for the metadata in %s: free some, or choose other log.dirs",
                             process->dirs.controller);
    if (!listener || (err != ERR_IN_USE && err != ERR_UNRESOLVED && err != ERR_UNREACHABLE_HOST))
        return !refuse_start("the controller cannot start with the metadata in %s: %s", process->dirs.controller, err_text(err));
    broker_explain_listen(listener, err, reason);
    if (err == ERR_IN_USE) busy_port_explain(&process->listeners, !*process->options.place.path, reason);
    return fail_process(reason);
}

static bool controller_serves(void *controller, char reason[static SERVICE_REASON_MAX])
{
    return controller_node_is_ready(controller, reason);
}
static bool broker_serves(void *broker, char reason[static SERVICE_REASON_MAX])
{
    size_t lagging_count = 0;
    return broker_shard_is_ready(broker_node_shard(broker, 0), reason, &lagging_count);
}

static int start_controller(struct process *process)
{
    struct legacy_start start = {io_env(process->controller_io), process->options.file, &process->config, &process->dirs,
                                 &process->listeners};
    if (!legacy_cluster_prepare(&start, &process->legacy)) return 1;
    const struct listener_config *listener = controller_listener(process);
    struct controller_node_config *config = controller_config(process);
    enum err err = controller_node_create(io_env(process->controller_io), config, &process->controller);
    mem_free(config);
    if (err) return explain_controller(process, listener, err);
    release_lines(process, LOG_INFO);
    process->controller_port = controller_node_port(process->controller);
    process->has_controller_thread = true;
    process->awaits_upgrade = process->is_broker && controller_node_awaits_upgrade(process->controller);
    int failed = process->awaits_upgrade ? uv_sem_init(&process->upgraded, 0) : 0;
    ASSERT(!failed);
    service_manager_watch(process->service, "controller", io_env(process->controller_io), process->is_broker ? NULL : controller_serves,
                          process->controller);
    io_start_thread(process->controller_io, "controller");
    return 0;
}

static const char *join_host_and_port(struct arena *arena, const char *prefix, struct slice host, uint16_t port)
{
    return ARENA_TEXT(arena, memchr(host.p, ':', host.n) ? "%s[%.*s]:%u" : "%s%.*s:%u", prefix, SLICE_ARG(host), port);
}

/* `own_host` stands for a listener on all interfaces. */
static const char *listener_url(struct arena *arena, const char *listener, bool has_tls, const char *own_host, uint16_t port)
{
    struct slice host = SLICE_NULL;
    bool has_host = str_parse_host_port(slice_str(listener), &host, &(uint16_t){0}) && host.n && !slice_equal_str(host, "0.0.0.0") &&
                    !slice_equal_str(host, "::");
    return join_host_and_port(arena, has_tls ? "https://" : "http://", has_host ? host : slice_str(own_host), port);
}

static void greet_with_json(const struct process *process, const char *host, uint16_t port)
{
    const struct config *config = &process->config;
    struct node_addresses node = {.id = config_node_id(config), .pid = getpid()};
    LOCAL_ARENA(arena, SIZE_MAX);
    node.address = join_host_and_port(&arena, "", slice_str(host), port);
    if (process->admin && admin_port(process->admin))
        node.admin_url = listener_url(&arena, config_text(config, CONFIG_ADMIN_HTTP_LISTENER), config_flag(config, CONFIG_ADMIN_HTTP_TLS),
                                      host, admin_port(process->admin));
    if (process->rest) {
        const struct listener_config *registry = rest_listener(process->rest);
        node.registry_url = listener_url(&arena, config_text(config, CONFIG_SCHEMA_REGISTRY_LISTENER), protocol_has_tls(registry->protocol),
                                         host, registry->port);
    }
    addresses_print_json(node.address, &node, 1);
}

static void print_implicit_ports(const struct process *process)
{
    if (process->options.has_implicit_console) (void)printf("console: http://127.0.0.1:%u/\n", admin_port(process->admin));
    if (process->options.has_implicit_registry && process->rest)
        (void)printf("schema registry: http://localhost:%u\n", rest_listener(process->rest)->port);
}

/* Writes the greeting to stdout when the port takes connections, because people and scripts connect when they read it. */
static void greet(const struct process *process)
{
    /* A node that is only a controller has just its own listener. */
    const struct listener_config *listener = &process->listeners.items[process->is_broker ? process->listeners.inter_broker : 0];
    uint16_t port = listener->advertised_port;
    if (port == 0)
        port = process->is_broker ? broker_node_port(process->broker, process->listeners.inter_broker) : process->controller_port;
    if (process->options.prints_json)
        greet_with_json(process, listener->advertised_host, port);
    else if (process->options.prints_bootstrap)
        (void)printf(strchr(listener->advertised_host, ':') ? "[%s]:%u\n" : "%s:%u\n", listener->advertised_host, port);
    else
        (void)printf("skiff %s: %s %d on %s:%u, data in %.*s\n", SKIFF_VERSION, process->is_broker ? "broker" : "controller",
                     config_node_id(&process->config), listener->advertised_host, port, SLICE_ARG(config_log_dirs(&process->config)));
    if (!process->options.prints_json && !process->options.prints_bootstrap) print_implicit_ports(process);
    /* A parent that ended before this process could look at it shows only here: nobody reads the pipe. musl writes the first line at
     * once, so that only ferror() knows. */
    bool is_unread = (fflush(stdout) != 0 || ferror(stdout)) && errno == EPIPE;
    if (is_unread && process->options.exits_with_parent) (void)raise(PARENT_GONE_SIGNAL);
}

static void check_what_clients_are_told(const struct process *process)
{
    for (size_t i = 0; i < process->listeners.count; i++) {
        struct listener_config listener = process->listeners.items[i];
        if (listener.is_controller) continue;
        listener.port = broker_node_port(process->broker, i);
        if (listener.advertised_port == 0) listener.advertised_port = listener.port;
        advertised_names_check(&listener);
    }
}

static void on_process_active(void *user, int64_t)
{
    struct process *process = user;
    size_t listener = process->listeners.inter_broker;
    if (process->is_broker)
        (void)local_brokers_announce(process->listeners.items[listener].host, broker_node_port(process->broker, listener));
    if (process->rest) rest_activate(process->rest);
    greet(process);
    check_what_clients_are_told(process);
    tell_phase(process, NODE_SERVING);
}

static struct env *create_shard_loop(void *user)
{
    struct process *process = user;
    return shard_loops_add(&process->shards, &process->logger);
}

static int listen_for_clients(struct process *process)
{
    char reason[CONFIG_LINE_MAX] = "";
    struct broker_node_options options = {.config = &process->config,
                                          .listeners = &process->listeners,
                                          .audit = process->audit,
                                          .open_files_max = raise_file_limit(),
                                          .allows_faults = process->options.allows_faults,
                                          .count_descriptors = process_count_descriptors,
                                          .keeps_history = true,
                                          .busy_percent = io_busy_percent,
                                          .read_credentials = secrets_read_link_file,
                                          .spare_bytes = memory_limit_spare_bytes,
                                          .create_loop = create_shard_loop,
                                          .on_active = on_process_active,
                                          .on_failed = on_broker_failed,
                                          .user = process};
    enum err err = broker_node_create(io_env(process->main_io), &options, &process->broker, reason);
    if (err == ERR_IN_USE) busy_port_explain(&process->listeners, !*process->options.place.path, reason);
    if (!err) process->tables = table_workers_start(io_env(process->main_io), &process->config, &process->listeners, process->broker);
    return err ? fail_process(reason) : 0;
}

static int choose_shards(struct process *process)
{
    const struct data_place *place = &process->options.place;
    int64_t cores = usable_cores();
    if (cores == 0) return 1;
    if (place->is_throwaway) cores = 1;
    default_shards_apply(&process->config, io_env(process->main_io), cores);
    return 0;
}

static void exit_at_once(int) { _exit(0); }

/* The main loop must not run yet, because it would hand metadata to a broker without logs. So a signal ends the process directly, which
 * needs a handler where the node is the first process of a container. Whoever starts the nodes one after the other is told that this one
 * waits for its peers. */
static void await_upgrade(struct process *process)
{
    struct sigaction leave = {.sa_handler = exit_at_once}, terminate, interrupt;
    (void)sigaction(SIGTERM, &leave, &terminate);
    (void)sigaction(SIGINT, &leave, &interrupt);
    tell_phase(process, NODE_WAITING);
    service_manager_enter(process->service, SERVICE_RUNNING);
    uv_sem_wait(&process->upgraded);
    service_manager_enter(process->service, SERVICE_RECOVERING);
    tell_phase(process, NODE_RECOVERING);
    (void)sigaction(SIGTERM, &terminate, NULL);
    (void)sigaction(SIGINT, &interrupt, NULL);
}

static int start_broker(struct process *process)
{
    char reason[CONFIG_LINE_MAX] = "";
    if (process->awaits_upgrade) await_upgrade(process);
    return broker_node_open(process->broker, reason) ? fail_process(reason) : 0;
}

/* ---- HTTP ---------------------------------------------------------------------------------------------------------- */

enum { MAIN_LOOP, CONTROLLER_LOOP, LOOP_COUNT };

static void report_without_broker(void *, struct report *report) { report->is_ready = true; }

/* Whether clients can be served is the broker's answer, if there is one. Recovery is reported here, because it holds up the broker's loop.
 */
static void report_controller(void *user, struct report *report)
{
    const struct process *process = user;
    if (report->wants_metrics)
        controller_node_measure(process->controller, &report->metrics);
    else
        quorum_describe(controller_node_raft(process->controller), &report->quorum);
    if (report->wants_metrics && process->is_broker) broker_node_measure_recovery(process->broker, &report->metrics);
    if (report->wants_metrics && process->rest) rest_measure(process->rest, &report->metrics);
    if (process->rest) report->limits_reached[BUDGET_HTTP_CONNECTIONS] += rest_closed_connections(process->rest);
    if (process->rest) report->limits_reached[BUDGET_SCHEMA_BYTES] += rest_full_count(process->rest);
    if (!report->wants_metrics) outlook_describe(process->controller, &report->outlook);
    report->is_ready = controller_node_is_ready(process->controller, report->reason) || process->is_broker;
    report->awaits_upgrade = controller_node_awaits_upgrade(process->controller);
    report->awaits_vote = process->is_controller && raft_node_awaits_vote(controller_node_raft(process->controller));
}

static void log_http_port(const struct process *process, struct http_port_config http, uint16_t port, const char *what)
{
    if (port)
        log_line(&process->logger, LOG_INFO, "admin", "%s on %.*s:%u: %s", http.has_tls ? "HTTPS" : "HTTP",
                 (int)(strrchr(http.address, ':') - http.address), http.address, port, what);
}

static void remark_on_busy_port(const struct process *process, enum config_key key, const char *what, uint16_t port)
{
    struct slice host;
    uint16_t wanted = 0;
    if (str_parse_host_port(process->config.values[key].text, &host, &wanted) && wanted != 0 && wanted != port)
        log_line(&process->logger, LOG_WARN, "config", "port %u is in use, so %s is on port %u; %s chooses another", wanted, what, port,
                 config_table[key].name);
}

static int open_admin(struct process *process)
{
    char reason[CONFIG_LINE_MAX] = "";
    if (!*config_console_port(&process->config).address) return 0;
    struct admin_options options = {
        .version = SKIFF_VERSION,
        .audit = process->audit,
        .node = {.config = &process->config,
                 .listeners = &process->listeners,
                 .read_credentials = credentials_read_file,
                 .broker_loop = io_env(process->main_io),
                 .controller_loop = io_env(process->controller_io),
                 .broker_io = process->main_io,
                 .controller_io = process->controller_io,
                 .login_key = &process->login_key,
                 .controller = &process->controller},
        .node_id = config_node_id(&process->config),
        .allows_faults = process->options.allows_faults,
        .is_implicit = process->options.has_implicit_console,
        .series_max = (uint32_t)config_number(&process->config, CONFIG_ADMIN_METRICS_SERIES_MAX),
        .loops = {[MAIN_LOOP] = {.env = io_env(process->main_io), .fill = report_without_broker},
                  [CONTROLLER_LOOP] = {.env = io_env(process->controller_io), .fill = report_controller, .user = process}},
        .loop_count = LOOP_COUNT};
    if (process->is_broker) {
        for (size_t i = 0; i < process->listeners.count; i++) options.node.ports[i] = broker_node_port(process->broker, i);
        options.node.broker_server = broker_node_server(process->broker);
        options.node.broker_security = broker_node_security(process->broker);
        options.loops[MAIN_LOOP] = shard_admin_loop(io_env(process->main_io), broker_node_shard(process->broker, 0));
    }
    if (admin_open(&options, &process->admin, reason)) return fail_process(reason);
    if (options.is_implicit) remark_on_busy_port(process, CONFIG_ADMIN_HTTP_LISTENER, "the console", admin_port(process->admin));
    uint16_t console_port = admin_console_port(process->admin);
    log_http_port(process, config_monitoring_port(&process->config), admin_port(process->admin),
                  console_port ? "/metrics, /health, /ready" : "the console, /metrics, /health, /ready");
    log_http_port(process, config_console_port(&process->config), console_port, "the console");
    return 0;
}

static int open_registry(struct process *process)
{
    char reason[CONFIG_LINE_MAX] = "";
    if (!rest_is_wanted(&process->config)) return 0;
    struct rest_options options = {
        &process->config, &process->listeners, broker_node_port(process->broker, process->listeners.inter_broker),
        process->audit,   &process->logger,    process->options.has_implicit_registry};
    if (rest_open(&options, &process->rest, reason)) return fail_process(reason);
    remark_on_busy_port(process, CONFIG_SCHEMA_REGISTRY_LISTENER, "the schema registry", rest_listener(process->rest)->port);
    broker_node_set_registry(process->broker, rest_listener(process->rest), rest_percent_used(process->rest),
                             rest_fault_sink(process->rest));
    return 0;
}

/* A port that the user has named comes before one that the node has chosen. */
static int open_http_ports(struct process *process)
{
    if (process->options.has_implicit_registry) return open_admin(process) || open_registry(process);
    return open_registry(process) || open_admin(process);
}

static void set_login_key(struct process *process)
{
    if (!process->admin) return;
    process->login_key.secret =
        secrets_login_key(&process->config, &process->listeners, io_env(process->controller_io), process->dirs.controller);
    process->login_key.is_set = true;
}

static void admin_runs(struct process *process, size_t loop)
{
    if (process->admin) admin_loop_runs(process->admin, loop);
}

/* ---- end ----------------------------------------------------------------------------------------------------------- */

static void on_resigning(struct env_timer *timer, int64_t now_us)
{
    struct process *process = CONTAINER_OF(timer, struct process, resigning);
    if (controller_node_is_leader(process->controller) && now_us - process->resigned_us < RESIGN_US)
        env_timer_set(io_env(process->controller_io), timer, now_us + RESIGN_LOOK_US);
    else
        io_stop(process->main_io);
}

static void on_resign(struct env_message *message, int64_t now_us)
{
    struct process *process = CONTAINER_OF(message, struct process, resign);
    process->resigned_us = now_us;
    if (!controller_node_resign(process->controller)) {
        io_stop(process->main_io);
        return;
    }
    env_timer_init(&process->resigning, on_resigning);
    env_timer_set(io_env(process->controller_io), &process->resigning, now_us);
}

static void resign(struct process *process)
{
    if (!process->is_controller || process->is_halted) {
        io_stop(process->main_io);
        return;
    }
    process->resign.deliver = on_resign;
    env_post(io_env(process->controller_io), &process->resign);
}

static void on_broker_stopped(void *user, bool is_clean)
{
    struct process *process = user;
    if (!is_clean) log_line(&process->logger, LOG_WARN, "server", "not everything could be flushed: the next start recovers the logs");
    process->told.led_count = process->led->count;
    process->told.moved_count = leaderships_count_moved(process->led, broker_node_image(process->broker));
    process->status = is_clean ? 0 : 1;
    resign(process);
}

static void stop_process(struct process *process, const char *remark)
{
    process->is_stopping = true;
    log_line(&process->logger, LOG_INFO, "server", "stopping: %s", remark);
    service_manager_enter(process->service, SERVICE_STOPPING);
    tell_phase(process, NODE_STOPPING);
    if (!process->broker) {
        resign(process);
        return;
    }
    table_workers_stop(process->tables);
    process->tables = NULL;
    process->led = leaderships_note(broker_node_image(process->broker), config_node_id(&process->config));
    broker_node_stop(process->broker, process->is_halted ? 0 : CONTROLLED_SHUTDOWN_MS, on_broker_stopped, process);
}

static void on_process_signal(void *user, int signal_number)
{
    struct process *process = user;
    if (process->is_stopping) {
        data_place_leave(&process->options.place);
        _exit(128 + signal_number);
    }
    stop_process(process, "a second signal exits at once");
}

static void on_parent_gone(void *user, int)
{
    struct process *process = user;
    if (!process->is_stopping) stop_process(process, "the parent process has exited (--exit-with-parent)");
}

static void on_halt_end(struct env_timer *timer, int64_t)
{
    struct process *process = CONTAINER_OF(timer, struct process, halt_end);
    if (!process->is_stopping) stop_process(process, "no SIGTERM has followed the SIGUSR1 that halted the controller");
}

static void on_halt_signal(void *user, int)
{
    struct process *process = user;
    struct env *env = io_env(process->main_io);
    if (process->is_stopping || process->is_halted) return;
    process->is_halted = true;
    io_stop(process->controller_io);
    env_timer_init(&process->halt_end, on_halt_end);
    env_timer_set(env, &process->halt_end, env_now_us(env) + (int64_t)NODE_HALT_MS * 1000);
    tell_phase(process, NODE_HALTED);
}

/* SIGHUP comes when the terminal of a node is closed. nohup makes a process ignore it, and then it stays ignored. */
static void watch_signals(struct process *process)
{
    struct sigaction hangup;
    io_on_signal(process->main_io, SIGTERM, on_process_signal, process);
    io_on_signal(process->main_io, SIGINT, on_process_signal, process);
    io_on_signal(process->main_io, NODE_HALT_SIGNAL, on_halt_signal, process);
    if (process->options.exits_with_parent) io_on_signal(process->main_io, PARENT_GONE_SIGNAL, on_parent_gone, process);
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
        io_on_signal(process->main_io, SIGHUP, on_process_signal, process);
}

static void remark_on_data(const struct process *process)
{
    struct slice rest = config_log_dirs(&process->config), dir;
    while (str_split(&rest, ',', &dir))
        if (!*process->options.place.path && dir.n > 5 && memcmp(dir.p, "/tmp/", 5) == 0)
            log_line(&process->logger, LOG_WARN, "config", "%.*s is under /tmp: the system may delete it", SLICE_ARG(dir));
}

static void remark_on_processor(const struct process *process)
{
    if (crc32c_best_method() == CRC32C_TABLES)
        log_line(&process->logger, LOG_WARN, "server",
                 "this processor has no CRC-32C instruction (SSE4.2 on x86-64), so records cost more CPU. If it is a virtual one, choose a "
                 "newer model, such as x86-64-v2 or host");
}

static int run_process(struct process *process)
{
    process->main_io = io_create(&process->logger);
    process->controller_io = io_create(&process->logger);
    uuid_text(env_random_uuid(io_env(process->main_io)), process->listeners.own_password);
    /* A signal ends other nodes at once while they recover their logs. A throwaway node has none, and must get to remove its data. */
    if (process->options.place.is_throwaway) watch_signals(process);
    /* Ports and directories come first, so that mistakes in them are reported before anything is done. Then comes the controller: its
     * quorum need not wait for the logs of the broker. */
    if ((process->is_broker && listen_for_clients(process)) || open_http_ports(process) ||
        !node_dirs_prepare(&process->dirs, io_env(process->controller_io), &process->config) ||
        !config_check_findings(&process->config, process->dirs.controller, &process->logger) ||
        !quorum_config_check(&process->config, &process->listeners, process->dirs.controller, &process->logger) ||
        !cluster_id_file_read(&process->config, &process->noted_cluster_id) ||
        !quorum_config_check_founding(&process->config, &process->listeners, process->dirs.controller, process->noted_cluster_id) ||
        (process->is_broker && choose_shards(process)))
        return 1;
    set_login_key(process);
    if (start_controller(process)) return 1;
    admin_runs(process, CONTROLLER_LOOP);
    if (!process->options.is_temporary) remark_on_data(process);
    if (process->is_broker && start_broker(process)) return 1;
    if (!process->options.place.is_throwaway) watch_signals(process);
    /* Scripts that drive Kafka wait for these words. A broker says them when it takes clients. */
    if (!process->is_broker) {
        log_line(&process->logger, LOG_INFO, "server", "[KafkaRaftServer nodeId=%d] Kafka Server started",
                 config_node_id(&process->config));
        greet(process);
    }
    service_manager_watch(process->service, "main", io_env(process->main_io), process->is_broker ? broker_serves : NULL, process->broker);
    shard_loops_start(&process->shards, process->broker, process->admin, process->service);
    if (process->rest) rest_start(process->rest);
    service_manager_enter(process->service, SERVICE_RUNNING);
    admin_runs(process, MAIN_LOOP);
    tell_phase(process, process->is_broker ? NODE_WAITING : NODE_SERVING);
    io_run(process->main_io);
    shard_loops_stop(&process->shards);
    if (process->is_halted) env_timer_clear(io_env(process->main_io), &process->halt_end);
    tell_phase(process, process->status ? NODE_FAILED : NODE_STOPPED);
    return process->status;
}

/* Ends what run_process() has started. */
static void release_node(struct process *process)
{
    admin_close(process->admin);
    if (process->controller) {
        io_stop(process->controller_io);
        io_join_thread(process->controller_io);
        io_drop_operations(process->controller_io);
        controller_node_destroy(process->controller);
    }
    table_workers_stop(process->tables);
    rest_close(process->rest);
    service_manager_destroy(process->service);
    if (process->main_io) io_drop_operations(process->main_io);
    shard_loops_drop_operations(&process->shards);
    broker_node_destroy(process->broker);
    shard_loops_deinit(&process->shards);
    if (process->main_io) io_destroy(process->main_io);
    if (process->controller_io) io_destroy(process->controller_io);
    mem_free(process->legacy);
    if (process->awaits_upgrade) uv_sem_destroy(&process->upgraded);
}

static void release_process(struct process *process)
{
    release_node(process);
    audit_file_close(&process->audit);
    release_lines(process, LOG_ERROR);
    data_place_leave(&process->options.place);
    config_deinit(&process->config);
    if (process->told_fd >= 0) (void)close(process->told_fd);
    mem_free(process->led);
    mem_free(process);
}

static int start_process(struct process *process)
{
    process->service = service_manager_create();
    if (resolve_listeners(process) || !audit_file_open(&process->config, &process->logger, &process->audit)) return 1;
    config_review_ports(&process->config, &process->listeners);
    config_review_settings(&process->config, &process->listeners);
    secrets_keep_out_of_dumps(&process->config, &process->listeners);
    if (process->options.is_temporary && !config_is_set(&process->config, CONFIG_LOG_FLUSH_POLICY)) io_skip_flushes();
    open_status(process);
    memory_limit_apply(&process->config, &process->logger);
    remark_on_processor(process);
    return run_process(process);
}

static int only_check_config(struct process *process)
{
    if (!config_check(&process->config, &process->logger)) return 1;
    release_lines(process, LOG_WARN);
    if (process->options.is_strict && process->config.has_unknown_name)
        return !refuse_start("%s has settings that do not exist: correct or remove those above", process->options.file);
    (void)printf("%s is good: node %d, %s, data in %.*s\n", process->options.file, config_node_id(&process->config),
                 config_text(&process->config, CONFIG_PROCESS_ROLES), SLICE_ARG(config_log_dirs(&process->config)));
    for (const struct config_finding *each = process->config.findings; each; each = each->next)
        if (each->kind < CONFIG_IGNORED) (void)printf("  %s\n", each->text);
    return 0;
}

int process_run(const struct server_options *options, const char *tree)
{
    mem_keep_freed();
    struct process *process = mem_alloc(sizeof *process);
    process->logger = (struct logger){.level = LOG_INFO, .sink = hold_line, .context = process};
    library_report_failures(log_missing_library);
    process->told_fd = -1;
    (void)snprintf(process->told.tree, sizeof process->told.tree, "%s", tree);
    list_init(&process->held);
    config_init(&process->config, on_warning, process);
    process->options = *options;
    int status = 1;
    if (server_options_read(&process->config, &process->options))
        status = options->is_check ? only_check_config(process) : start_process(process);
    release_process(process);
    return status;
}
