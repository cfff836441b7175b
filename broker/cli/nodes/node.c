/* `skiff node`: the command line (docs/operate/scaling.md). */
#include "broker/cli/command/bootstrap.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/nodes/node_checks.h"
#include "broker/cli/nodes/node_job.h"
#include "broker/cli/nodes/node_list.h"
#include "broker/client/views/deleted_names.h"
#include "common/array.h"

static const struct cli_verb NODE_VERBS[] = {
    {"node list", "", "-b localhost:9092", NULL},
    {"node drain", "NODE", "3 --throttle 100MB", NULL},
    {"node undrain", "NODE", "3", NULL},
    {"node remove", "NODE", "3 --dry-run\n3 --yes", NULL},
    {"node replace", "NODE [NEW-NODE]", "3 4\n3",
     "With NEW-NODE, it removes NODE, whose replicas go to NEW-NODE. Without, it waits until a node\n"
     "that starts empty under its old id is refilled.\n"},
};

static int run_node_list(const struct cli_command *command, const char *bootstrap, bool is_json)
{
    struct refusal why;
    struct cluster_view view;
    struct client *client = client_create(bootstrap, NODE_QUESTION_TIMEOUT_MS, &why);
    if (!client) return cli_refused(command, why);
    int status = view_load(&view, client) ? CLI_OK : cli_refused(command, client_refusal(client));
    if (status == CLI_OK) {
        view_load_versions(&view);
        (is_json ? node_list_print_json : node_list_print)(&view);
    }
    client_destroy(client);
    return status;
}

/* The job reports a cluster that cannot be reached, or that lacks the node. */
static bool is_node_removal_confirmed(const struct cli_command *command, const struct node_job *job)
{
    struct refusal why;
    struct cluster_view view;
    if (job->action != NODE_REMOVE || job->is_dry_run || cli_has(command, "--yes")) return true;
    struct client *client = client_create(job->bootstrap, NODE_QUESTION_TIMEOUT_MS, &why);
    if (!client) return !cli_refused(command, why);
    bool is_confirmed = view_load(&view, client) || !cli_refused(command, client_refusal(client));
    const struct view_node *node = is_confirmed ? view_node(&view, job->id) : NULL;
    struct slice needing = node ? deleted_names_ask(client, node->id).only_on_broker : SLICE_NULL;
    if (needing.n) cli_note(command, "these deleted topics can then no longer be undeleted: %.*s", SLICE_ARG(needing));
    struct slice warning = node ? node_warn_of_vote(&view, node) : SLICE_NULL;
    if (warning.n) cli_note(command, "%.*s", SLICE_ARG(warning));
    if (node)
        is_confirmed = confirm(command, client, "move %lld replica(s) off node %d%s, and remove it from the cluster",
                               (long long)node->replicas, node->id, node->is_voter ? ", take its vote" : "");
    client_destroy(client);
    return is_confirmed;
}

static int run_node_verb(const struct cli_command *command, struct node_job *job)
{
    if (!cli_parse_node_id(command, command->words[0], &job->id)) return CLI_MISUSED;
    if (job->action == NODE_REFILL && !cli_parse_node_id(command, command->words[command->word_count - 1], &job->successor))
        return CLI_MISUSED;
    if (job->action == NODE_REFILL && job->successor != job->id) job->action = NODE_REMOVE;
    if (job->action == NODE_UNDRAIN && job->throttle) return cli_misused(command, "undrain takes no --throttle: the balancer has its own");
    return is_node_removal_confirmed(command, job) ? node_job_run(command, job) : CLI_FAILED;
}

int command_node(int argc, char **argv)
{
    struct node_job job = {.successor = NO_BROKER};
    const char *client_config = NULL;
    const struct cli_option options[] = {
        CLI_OPTION_BOOTSTRAP(&job.bootstrap),
        CLI_OPTION_CLIENT_CONFIG(&client_config),
        CLI_OPTION_JSON(&job.is_json),
        {"--throttle", "BYTES", "what each receiving broker copies in a second (50MB; a refill: no limit)", .bytes = &job.throttle,
         .not_with = "list"},
        {"--timeout", "SECONDS", "stop waiting after this long; the cluster continues", .number = &job.timeout_s, .not_with = "list"},
        {"--dry-run", NULL, "only check, and say how much there is to copy", .flag = &job.is_dry_run, .not_with = "list"},
        {"--allow-fewer-racks", NULL, "drain the last broker of a rack", .flag = &job.allows_fewer_racks, .not_with = "list"},
        CLI_OPTION_YES_FOR("remove replace"),
    };
    struct cli_command command = CLI_COMMAND_OF_VERB(NODE_VERBS, argv[0], options);
    int status = CLI_OK;
    if (!cli_parse(&command, argc, argv, &status)) return status;
    if (!bootstrap_resolve(&command, client_config, &job.bootstrap)) return CLI_FAILED;
    if (cli_has(&command, "list")) return run_node_list(&command, job.bootstrap, job.is_json);
    job.action = cli_has(&command, "drain")     ? NODE_DRAIN
                 : cli_has(&command, "undrain") ? NODE_UNDRAIN
                 : cli_has(&command, "remove")  ? NODE_REMOVE
                                                : NODE_REFILL;
    return run_node_verb(&command, &job);
}
