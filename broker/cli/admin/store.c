/* `skiff store take-over`: makes this cluster the owner of its object store (docs/operate/tiered-storage.md). The brokers do the work when
 * they find remote.log.storage.take.over set to their generation. That rises with the takeover, so an order counts once. */
#include "broker/cli/command/bootstrap.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/options.h"
#include "common/array.h"
#include "common/config/config.h"
#include "common/json.h"
#include "common/os/terminal.h"
#include "common/str.h"
#include "controller/metadata/config_resource.h"
#include "gen/kmsg.h"
#include "proto/errors.h"
#include "proto/store_access.h"

#include <stdio.h>

static const char USAGE[] =
    "usage: skiff store take-over [OPTION]...\n\n"
    "Makes this cluster the owner of the object store that its brokers refuse to write to. The previous owner stops writing\n"
    "and deleting there. Run it only when `skiff doctor` names it.\n";

struct store_view {
    size_t count, owner_count;
    enum store_access access; /* of the first broker */
    bool is_split;            /* another one sees something else */
    int64_t generation;       /* the highest */
};

static void print_store_of_node(const struct cli_command *command, int32_t node, enum store_access access)
{
    struct json json = {.print = terminal_print_json};
    if (!cli_has(command, "--json")) {
        (void)printf("The object store of node %d %s.\n", node, store_access_text(access));
        return;
    }
    json_begin_object(&json, NULL);
    json_put_number(&json, "node", node);
    json_put_text(&json, "store", slice_str(store_access_text(access)));
    json_end(&json);
}

static int print_store_result(const struct cli_command *command, const char *result, const char *sentence)
{
    if (cli_has(command, "--json"))
        (void)printf("{\"result\":\"%s\"}\n", result);
    else
        (void)printf("%s\n", sentence);
    return CLI_OK;
}

/* Prints what each broker sees, unless `command` is NULL. */
static bool ask_for_store_view(struct client *client, const struct cli_command *command, struct store_view *view)
{
    *view = (struct store_view){0};
    const struct client_node *nodes = client_nodes(client, &view->count);
    for (size_t i = 0; i < view->count; i++) {
        struct api_versions_response *facts;
        if (admin_node_facts(client, nodes[i].id, &facts)) return false;
        enum store_access access = store_access_of(facts->skiff_store_access);
        if (command) print_store_of_node(command, nodes[i].id, access);
        if (i == 0) view->access = access;
        view->is_split |= access != view->access;
        view->owner_count += access == STORE_ACCESS_OWNER;
        if (facts->skiff_store_generation > view->generation) view->generation = facts->skiff_store_generation;
    }
    return true;
}

/* A null `generation` takes the order back. */
static bool order_takeover(struct client *client, struct slice generation)
{
    enum kafka_error error = admin_alter_cluster_setting(client, CLIENT_ANY_NODE, config_table[CONFIG_REMOTE_LOG_STORAGE_TAKE_OVER].name,
                                                         slice_is_null(generation) ? CONFIG_DELETE : CONFIG_SET, generation);
    if (error == KAFKA_CLUSTER_AUTHORIZATION_FAILED)
        client_complain(client, "the cluster refuses: this needs the ALTER_CONFIGS permission on the cluster");
    return !error;
}

static bool ask_to_take_over(FILE *out, enum store_access access, bool is_confirmed)
{
    char line[64];
    if (access == STORE_ACCESS_OTHER_CLUSTER || access == STORE_ACCESS_BEHIND)
        (void)fputs("The other cluster can then no longer copy or delete there, and its groups' offsets in the store are overwritten.\n"
                    "Restore what you need of it first.\n",
                    out);
    if (is_confirmed) return true;
    (void)fputs("Type \"take over\" to go on: ", out);
    (void)fflush(out);
    return fgets(line, sizeof line, stdin) && slice_equal_str(str_trim(slice_str(line)), "take over");
}

static int await_takeover(const struct cli_command *command, struct client *client)
{
    struct store_view view;
    int64_t began_us = client_now_us(client);
    bool is_done = false;
    do is_done = ask_for_store_view(client, NULL, &view) && view.owner_count == view.count;
    while (!is_done && client_may_try_again(client, began_us));
    if (!order_takeover(client, SLICE_NULL))
        cli_note(command, "remote.log.storage.take.over is still set for all brokers: %s", client_reason(client));
    if (!is_done)
        return cli_failed(command, "only %zu of %zu brokers see the store as this cluster's: ask skiff doctor", view.owner_count,
                          view.count);
    return print_store_result(command, "taken", "The object store is this cluster's now.");
}

static int take_store_over(const struct cli_command *command, struct client *client, bool is_confirmed)
{
    struct store_view view;
    if (!ask_for_store_view(client, command, &view)) return cli_failed(command, "%s", client_reason(client));
    if (view.is_split)
        return cli_failed(command, "the brokers do not see the same store. Nothing was changed: give all one remote.log.storage.url");
    if (view.access == STORE_ACCESS_NONE) return cli_failed(command, "the brokers have no remote.log.storage.url, or are too old");
    if (view.access == STORE_ACCESS_OWNER || view.access == STORE_ACCESS_UNCLAIMED)
        return print_store_result(command, "unchanged", "There is nothing to take over.");
    if (!ask_to_take_over(cli_has(command, "--json") ? stderr : stdout, view.access, is_confirmed))
        return cli_failed(command, "not confirmed: nothing was changed (scripts use --yes)");
    if (!order_takeover(client, arena_printf(client_arena(client), "%lld", (long long)view.generation)))
        return cli_failed(command, "%s", client_reason(client));
    return await_takeover(command, client);
}

int command_store(int argc, char **argv)
{
    struct bootstrap bootstrap = {0};
    bool is_confirmed = false;
    const struct cli_option options[] = {
        BOOTSTRAP_OPTIONS(&bootstrap),
        {"--timeout-ms", "MS", "how long to wait for the brokers (30000)", .number = &bootstrap.timeout_ms},
        {"--yes", NULL, "do not ask", .flag = &is_confirmed, .letter = 'y'},
        CLI_OPTION_JSON(NULL),
    };
    struct cli_command command = {.name = "store",
                                  .usage = USAGE,
                                  .verbs = "take-over",
                                  .example = "take-over -b localhost:9092",
                                  .options = options,
                                  .option_count = ARRAY_COUNT(options)};
    int status = CLI_OK;
    if (!cli_parse(&command, argc, argv, &status)) return status;
    if (command.word_count != 1 || strcmp(command.words[0], "take-over") != 0) return cli_misused(&command, "say what to do: take-over");
    struct client *client = bootstrap_connect(&command, &bootstrap);
    if (!client) return CLI_FAILED;
    status = take_store_over(&command, client, is_confirmed);
    client_destroy(client);
    return status;
}
