/* `skiff node`: the command line (docs/NODES.md). */
#include "broker/cli/cli.h"
#include "broker/cli/node_list.h"
#include "broker/cli/options.h"

#define QUESTION_TIMEOUT_MS 5000

static int run_node_list(const struct cli_command *command, const char *bootstrap, bool is_json)
{
    const char *reason = NULL;
    struct cluster_view view;
    struct client *client = client_create(bootstrap, QUESTION_TIMEOUT_MS, &reason);
    if (!client) return cli_failed(command, "%s", reason);
    int status = view_load(&view, client) ? CLI_OK : cli_failed(command, "%s", client_reason(client));
    if (status == CLI_OK) {
        view_load_versions(&view);
        (is_json ? node_list_print_json : node_list_print)(&view);
    }
    client_destroy(client);
    return status;
}

int command_node(int argc, char **argv)
{
    const char *bootstrap = CLI_DEFAULT_BOOTSTRAP;
    bool is_json = false;
    const struct cli_option options[] = {CLI_OPTION_BOOTSTRAP(&bootstrap), CLI_OPTION_JSON(&is_json)};
    struct cli_command command = {
        .name = "node", .usage = "usage: skiff node list\n", .options = options, .option_count = sizeof options / sizeof *options};
    int status = CLI_OK;
    if (!cli_parse(&command, argc, argv, &status)) return status;
    if (command.word_count != 1 || strcmp(command.words[0], "list") != 0) return cli_misused(&command, "say what to do: list");
    return run_node_list(&command, bootstrap, is_json);
}
