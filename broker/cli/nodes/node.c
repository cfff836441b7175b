/* `skiff node`: the command line (docs/operate/scaling.md). */
#include "broker/cli/command/bootstrap.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/nodes/node_job.h"
#include "broker/cli/nodes/node_list.h"
#include "common/array.h"

static const char USAGE[] = "usage: skiff node list             the nodes, their states, versions and loads\n"
                            "       skiff node drain ID         move all replicas off a broker, and give it no new ones\n"
                            "       skiff node undrain ID       stop that, and let it have replicas again\n"
                            "       skiff node remove ID        drain it, take its vote, and unregister it\n"
                            "       skiff node replace OLD NEW  remove OLD, with its replicas going to NEW\n"
                            "       skiff node replace ID       wait until a node that starts empty under its old id is refilled\n";

static const struct {
    const char *word;
    enum node_action action;
    size_t ids_max;
} VERBS[] = {{"drain", NODE_DRAIN, 1}, {"undrain", NODE_UNDRAIN, 1}, {"remove", NODE_REMOVE, 1}, {"replace", NODE_REFILL, 2}};

static int run_node_list(const struct cli_command *command, const char *bootstrap, bool is_json)
{
    const char *reason = NULL;
    struct cluster_view view;
    struct client *client = client_create(bootstrap, NODE_QUESTION_TIMEOUT_MS, &reason);
    if (!client) return cli_failed(command, "%s", reason);
    int status = view_load(&view, client) ? CLI_OK : cli_failed(command, "%s", client_reason(client));
    if (status == CLI_OK) {
        view_load_versions(&view);
        (is_json ? node_list_print_json : node_list_print)(&view);
    }
    client_destroy(client);
    return status;
}

static int run_node_verb(const struct cli_command *command, struct node_job *job, size_t ids_max)
{
    size_t ids = command->word_count - 1;
    if (ids < 1 || ids > ids_max)
        return cli_misused(command, "%s takes %s", command->words[0], ids_max == 1 ? "one node id" : "one or two node ids");
    if (!cli_parse_node_id(command, command->words[1], &job->id)) return CLI_MISUSED;
    if (job->action == NODE_REFILL && !cli_parse_node_id(command, command->words[ids], &job->successor)) return CLI_MISUSED;
    if (job->action == NODE_REFILL && job->successor != job->id) job->action = NODE_REMOVE;
    if (job->action == NODE_UNDRAIN && job->throttle) return cli_misused(command, "undrain takes no --throttle: the balancer has its own");
    return node_job_run(command, job);
}

int command_node(int argc, char **argv)
{
    struct node_job job = {.successor = NO_BROKER};
    const char *client_config = NULL;
    const struct cli_option options[] = {
        CLI_OPTION_BOOTSTRAP(&job.bootstrap),
        CLI_OPTION_CLIENT_CONFIG(&client_config),
        CLI_OPTION_JSON(&job.is_json),
        {"--throttle", "BYTES", "what each receiving broker copies in a second (50M; a refill: no limit)", .bytes = &job.throttle},
        {"--timeout", "SECONDS", "stop waiting after this long; the cluster continues", .number = &job.timeout_s},
        {"--dry-run", NULL, "only check, and say how much there is to copy", .flag = &job.is_dry_run},
        {"--allow-fewer-racks", NULL, "drain the last broker of a rack", .flag = &job.allows_fewer_racks},
    };
    struct cli_command command = {.name = "node",
                                  .usage = USAGE,
                                  .verbs = "list drain undrain remove replace",
                                  .options = options,
                                  .option_count = ARRAY_COUNT(options)};
    int status = CLI_OK;
    if (!cli_parse(&command, argc, argv, &status)) return status;
    if (!bootstrap_resolve(&command, client_config, &job.bootstrap)) return CLI_FAILED;
    const char *verb = command.word_count ? command.words[0] : "";
    for (size_t i = 0; i < ARRAY_COUNT(VERBS); i++) {
        job.action = VERBS[i].action;
        if (strcmp(verb, VERBS[i].word) == 0) return run_node_verb(&command, &job, VERBS[i].ids_max);
    }
    if (strcmp(verb, "list") != 0) return cli_misused(&command, "say what to do: list, drain, undrain, remove or replace");
    if (command.word_count > 1 || job.throttle || job.timeout_s || job.is_dry_run || job.allows_fewer_racks)
        return cli_misused(&command, "list takes only --bootstrap-server, --command-config and --json");
    return run_node_list(&command, job.bootstrap, job.is_json);
}
