/* `skiff server`: the command line. */
#include "broker/cli/command/cli.h"
#include "broker/cli/command/options.h"
#include "broker/cli/server_cluster.h"
#include "broker/process/process.h"
#include "common/array.h"

static const char USAGE[] = "usage: skiff server [--config FILE] [--override NAME=VALUE]...\n"
                            "       skiff server --check-config FILE\n"
                            "       skiff server --port 0 --print-bootstrap --exit-with-parent\n"
                            "       skiff server --nodes 3 [--print-json]\n";
static const char EPILOGUE[] =
    "Without a config it is a single node on localhost:9092, with a schema registry on port 8081 and the web console on 9644. It "
    "keeps its data, and prints where that is. "
    "Another port, another place:\n"
    "  skiff server --override port=9192 --override log.dirs=/var/lib/skiff\n\n"
    "`skiff internal config-table` lists all settings with their defaults; docs/reference/settings.md describes them.\n"
    "SIGTERM, SIGINT and SIGHUP start a graceful shutdown; a second signal exits at once.\n";

/* Prints `argument` only up to a "=", because a password may follow. */
static int refuse_server_argument(const struct cli_command *command, const char *what, const char *argument)
{
    return cli_misused(command, "%s %.*s", what, (int)strcspn(argument, "="), argument);
}

static int run_server_command(const char *tree, bool is_temporary, int argc, char **argv, struct cli_texts files,
                              struct cli_texts overrides)
{
    struct server_options server = {.overrides = overrides.at, .is_temporary = is_temporary};
    struct cluster_options cluster = {0};
    int status = CLI_OK;
    const struct cli_option options[] = {
        {"--config", "FILE", "a server.properties with Kafka's names", .texts = &files},
        {"--override", "NAME=VALUE", "this setting, whatever the file says; may be given several times", .texts = &overrides},
        {"--check-config", "FILE", "say whether a node could start here with FILE; writes nothing, opens no port", .texts = &files},
        {"--strict", NULL, "with --check-config: fail if a setting does not exist", .flag = &server.is_strict,
         .only_with = "--check-config"},
        {"--port", "PORT", "of a node without a config; 0: a free port, and data that is removed on exit", .text = &server.port},
        {"--nodes", "N", "a cluster with registry and console, from --port (9092) on; its data is removed on exit",
         .integer = &cluster.node_count, .min = 1, .max = VOTERS_MAX},
        {"--registry-port", "PORT", "with --nodes: the first node's registry; 0: free ports", .text = &cluster.registry_port,
         .only_with = "--nodes"},
        {"--host", "ADDRESS", "with --nodes: where brokers and registries listen (127.0.0.1)", .text = &cluster.host,
         .only_with = "--nodes"},
        {"--stdin-commands", NULL, "with --nodes: read commands such as `kill ID` from stdin, until its end",
         .flag = &cluster.reads_commands, .only_with = "--nodes"},
        {"--print-json", NULL, "print all addresses as one line of JSON on stdout, when clients can connect", .flag = &server.prints_json,
         .not_with = "--print-bootstrap --check-config"},
        {"--print-bootstrap", NULL, "print only HOST:PORT on stdout, when clients can connect", .flag = &server.prints_bootstrap},
        {"--exit-with-parent", NULL, "stop when the process that started this one has exited", .flag = &server.exits_with_parent},
        {"--allow-faults", NULL, "for tests: let `skiff fault` make requests fail", .flag = &server.allows_faults},
    };
    struct cli_command command = {"server", USAGE, options, ARRAY_COUNT(options), CLI_SERVER, .epilogue = EPILOGUE};
    if (!cli_parse(&command, argc, argv, &status)) return status;
    for (size_t i = 0; i < command.word_count; i++) files.at[files.count++] = command.words[i];
    if (files.count > 1) return refuse_server_argument(&command, "one config is enough, there is also", files.at[1]);
    server.file = files.at[0];
    if (server.file && cluster.node_count)
        return refuse_server_argument(&command, "--nodes takes settings from --override, not from", server.file);
    if (server.file && server.port)
        return refuse_server_argument(&command, "--port is for a node without a config: set listeners in", server.file);
    server.override_count = overrides.count;
    server.is_check = cli_has(&command, "--check-config");
    if (cluster.node_count) return server_cluster_run(&server, &cluster);
    return process_run(&server, tree);
}

static int enter_server_command(const char *tree, bool is_temporary, int argc, char **argv)
{
    const char **values = mem_calloc(2 * (size_t)argc, sizeof *values);
    struct cli_texts files = {.at = values}, overrides = {.at = values + argc};
    int status = run_server_command(tree, is_temporary, argc, argv, files, overrides);
    mem_free(values);
    return status;
}

int temporary_node_main(int argc, char **argv) { return enter_server_command("", true, argc, argv); }
int command_server_in_tree(const char *tree, int argc, char **argv) { return enter_server_command(tree, false, argc, argv); }
int command_server(int argc, char **argv) { return command_server_in_tree("", argc, argv); }
