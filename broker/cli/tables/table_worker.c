#include "broker/cli/tables/table_worker.h"

#include "broker/cli/command/client_config.h"
#include "broker/cli/tables/table_runner.h"
#include "broker/client/credentials.h"
#include "common/checked.h"
#include "common/os/os.h"
#include "common/os/terminal.h"
#include "common/str.h"

#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define NICENESS    10
#define REQUEST_MS  15000
#define PATIENCE_MS 300000 /* a new process reads its login and its certificates again */

struct worker_login {
    struct property_list settings;
    struct arena *arena;
};

static const char *find_login_setting(const void *user, const char *name)
{
    const struct worker_login *login = user;
    return property_list_find(&login->settings, login->arena, name);
}

/* The folder of a file:// warehouse, as it was when the worker confined itself. */
struct allowed_folder {
    const char *path; /* may be NULL */
    struct stat facts;
};

/* The confinement allows one folder, and not its name. So after a mount, or a new folder, only a new process can write there. */
static void end_if_folder_is_new(const struct allowed_folder *folder)
{
    struct stat now;
    if (!folder->path || stat(folder->path, &now) != 0 || (now.st_dev == folder->facts.st_dev && now.st_ino == folder->facts.st_ino))
        return;
    terminal_printf(stderr, TABLE_WORKER_NEWS "the folder %s is new, so the worker for tables starts again\n", folder->path);
    _exit(0);
}

static void tell_node(void *user, const char *topic, const struct table_status *status, bool has_changed)
{
    if (status->condition != TABLE_RUNNING) end_if_folder_is_new(user);
    if (!has_changed) return;
    if (status->condition == TABLE_RUNNING)
        terminal_printf(stderr, TABLE_WORKER_NEWS "the table of %s is running, at %.*s\n", topic, SLICE_ARG(status->location));
    else
        terminal_printf(stderr, "the table of %s is %s: %.*s\n", topic, table_condition_names[status->condition],
                        SLICE_ARG(status->reason));
}

/* The values of the login that are paths, such as that of a keystore, stay readable. */
static void limit_table_worker(struct table_order *order, const struct worker_login *login)
{
    const char **paths = (const char **)arena_calloc(login->arena, login->settings.count + 2, sizeof *paths);
    int64_t memory_bytes = 0;
    paths[0] = credentials_login_file();
    for (size_t i = 0, count = paths[0] != NULL; i < login->settings.count; i++) {
        bool is_path = str_ends_with(arena_text(login->arena, login->settings.at[i].key), ".location");
        if (is_path) paths[count++] = arena_text(login->arena, login->settings.at[i].value);
    }
    (void)str_parse_i64(slice_str(warehouse_setting(&order->warehouse, CONFIG_ICEBERG_WORKER_BYTES)), &memory_bytes);
    for (size_t i = 0; i < order->table_count; i++) {
        order->tables[i].options.round_bytes = min_size(ROUND_BYTES_DEFAULT, (size_t)memory_bytes / 8);
        order->tables[i].options.key_bytes = (size_t)memory_bytes / 2;
        order->tables[i].options.maintains = strcmp(warehouse_setting(&order->warehouse, CONFIG_ICEBERG_MAINTENANCE), "true") == 0;
    }
    (void)setpriority(PRIO_PROCESS, 0, NICENESS);
    os_become_expendable("skiff-table", STDERR_FILENO + 1);
    bool writes_files = warehouse_folder(&order->warehouse) != NULL;
    if (os_lacks_landlock(writes_files))
        terminal_printf(stderr,
                        "the writer of tables can %s every file of this node's user, because Landlock is missing. Use Linux %s or later, "
                        "and allow the landlock_* system calls\n",
                        writes_files ? "read and change" : "read", writes_files ? "5.19" : "5.13");
#ifndef SKIFF_VERIFY /* sanitizers reserve terabytes and read /proc, and coverage writes files */
    (void)setrlimit(RLIMIT_DATA, &(struct rlimit){(rlim_t)memory_bytes, (rlim_t)memory_bytes});
    warehouse_confine(&order->warehouse, true, paths);
#endif
}

static int run_ordered_tables(const struct table_order *order, struct worker_login *login, struct allowed_folder *folder)
{
    const char *own_brokers = find_login_setting(login, "bootstrap.servers"), *brokers = own_brokers ? own_brokers : order->brokers;
    struct table_source source = {0};
    struct refusal why;
    struct client *client = client_create(brokers, REQUEST_MS, &why);
    if (!client) {
        terminal_printf(stderr,
                        "the worker for tables cannot connect to %s: %.*s. Its login is the file that iceberg.command.config names\n",
                        brokers, SLICE_ARG(why.message));
        return 1;
    }
    bool is_open = warehouse_open(&source.warehouse, &order->warehouse, true);
    if (is_open) {
        table_source_init(&source, &(struct registry_options){client, .find = find_login_setting, .user = login});
        (void)table_runner_run(&(struct table_runner){&source, order->tables, order->table_count, .patience_ms = PATIENCE_MS,
                                                      .tell = tell_node, .user = folder, .node_id = order->node_id});
    } else {
        terminal_printf(stderr, "the worker for tables cannot start: %s\n", source.warehouse.world.reason);
    }
    warehouse_close(&source.warehouse);
    client_destroy(client);
    return !is_open;
}

int table_worker_main(void)
{
    struct cli_command command = {.name = "internal " TABLE_WORKER_COMMAND};
    off_t size = lseek(STDIN_FILENO, 0, SEEK_END);
    const void *text = size > 0 ? mmap(NULL, (size_t)size, PROT_READ, MAP_PRIVATE, STDIN_FILENO, 0) : MAP_FAILED;
    if (text == MAP_FAILED) return cli_failed(&command, "only a node starts this; `skiff table run` is for people");
    LOCAL_ARENA(arena, SIZE_MAX);
    struct table_order order = table_order_parse(slice_make(text, (size_t)size), &arena);
    struct worker_login login = {.arena = &arena};
    const char *path = warehouse_setting(&order.warehouse, CONFIG_ICEBERG_COMMAND_CONFIG);
    int status = 1;
    if (!*path || client_config_read(&command, path, &arena, &login.settings)) {
        struct allowed_folder folder = {.path = warehouse_folder(&order.warehouse)};
        if (folder.path) (void)stat(folder.path, &folder.facts);
        limit_table_worker(&order, &login);
        status = run_ordered_tables(&order, &login, &folder);
    }
    return status;
}
