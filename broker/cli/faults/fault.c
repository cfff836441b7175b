/* `skiff fault`: the command line (docs/use/faults.md). */
#include "broker/cli/command/bootstrap.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/table.h"
#include "broker/cli/faults/fault_json.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/os/terminal.h"
#include "common/str.h"
#include "proto/pb.h"

#include <stdlib.h>

#define TIMEOUT_MS 10000

static const char USAGE[] = "usage: skiff fault add [--api NAME] [--topic TOPIC] EFFECT [--times N]\n"
                            "       skiff fault list\n"
                            "       skiff fault clear [ID]\n"
                            "       skiff fault do rebalance|evict-member --group GROUP\n"
                            "       skiff fault do fence-producer|expire-transaction --transactional-id ID\n";
static const char EXAMPLE[] = "add --api Produce --topic orders --lose-answer --times 1\n"
                              "add --api Fetch --client-id 'shipping-*' --delay 2s --rate 0.1 --seed 7\n";

/* ---- arguments ---- */

static char *fault_option(const struct cli_command *command, const char *name)
{
    const char *value = cli_value(command, name);
    return pb_lend(value ? value : "");
}

static bool read_fault_time(const struct cli_command *command, const char *name, int64_t *ms)
{
    const char *text = cli_value(command, name);
    if (!text) return true;
    size_t digits = strspn(text, "0123456789");
    int64_t count = 0, unit_ms = strcmp(text + digits, "ms") == 0 ? 1 : strcmp(text + digits, "s") == 0 ? 1000 : 0;
    if (str_parse_i64(slice_make(text, digits), &count) && checked_mul_i64(count, unit_ms, ms) && *ms > 0) return true;
    (void)cli_misused(command, "%s takes a time such as 250ms or 2s, not '%s'", name, text);
    return false;
}

static int read_rule_options(const struct cli_command *command, Skiff__FaultRule *rule)
{
    char *rate = fault_option(command, "--rate"), *end = NULL;
    rule->api = fault_option(command, "--api");
    rule->topic = fault_option(command, "--topic");
    rule->group = fault_option(command, "--group");
    rule->client_id = fault_option(command, "--client-id");
    rule->error = fault_option(command, "--error");
    rule->error_after = fault_option(command, "--error-after");
    rule->lose_answer = cli_has(command, "--lose-answer");
    rule->close = cli_has(command, "--close");
    rule->hang = cli_has(command, "--hang");
    rule->any_error = cli_has(command, "--any-error");
    rule->rate = strtod(rate, &end);
    if (*rate && (*end || rule->rate <= 0)) return cli_misused(command, "--rate takes a number above 0 and at most 1, not '%s'", rate);
    if (cli_count(command, "--error --error-after --lose-answer --close --hang --delay --throttle") != 1)
        return cli_misused(command, "give one effect: --error, --error-after, --lose-answer, --close, --hang, --delay or --throttle");
    bool has_times = read_fault_time(command, "--delay", &rule->delay_ms) && read_fault_time(command, "--throttle", &rule->throttle_ms);
    return has_times ? CLI_OK : CLI_MISUSED;
}

static int read_fault_verb(const struct cli_command *command, Skiff__FaultRequest *request, Skiff__FaultRule *rule,
                           Skiff__FaultAction *action)
{
    size_t words = command->word_count;
    if (cli_has(command, "list") && words == 1) return CLI_OK;
    if (cli_has(command, "add") && words == 1) {
        request->body_case = SKIFF__FAULT_REQUEST__BODY_ADD;
        request->add = rule;
        return read_rule_options(command, rule);
    }
    if (cli_has(command, "clear") && words <= 2) {
        request->body_case = SKIFF__FAULT_REQUEST__BODY_REMOVE;
        if (words == 1 || (str_parse_i64(slice_str(command->words[1]), &request->id) && request->id > 0)) return CLI_OK;
        return cli_misused(command, "clear takes an id from `skiff fault list`, not '%s'", command->words[1]);
    }
    if (!cli_has(command, "do") || words != 2) return cli_misused(command, "say what to do: add, list, clear [ID] or do ACTION");
    request->body_case = SKIFF__FAULT_REQUEST__BODY_ACTION;
    request->action = action;
    action->action = pb_lend(command->words[1]);
    action->group = fault_option(command, "--group");
    action->member = fault_option(command, "--member");
    action->transactional_id = fault_option(command, "--transactional-id");
    return CLI_OK;
}

/* ---- output ---- */

static void print_fault_rules(struct arena *arena, const struct fault_result *result)
{
    struct table table;
    table_begin(&table, arena, "ID,HITS,RULE");
    for (size_t i = 0; i < result->rule_count; i++) {
        LOCAL_WRITER(text, 0);
        struct json json = json_members(&text);
        fault_json_put_fields(&json, &result->rules[i].rule->base);
        table_put_number(&table, result->rules[i].id);
        table_put_number(&table, result->rules[i].hits);
        table_put(&table, arena_printf(arena, "{%.*s}", SLICE_ARG(writer_slice(&text))));
    }
    table_print(&table);
}

static int run_fault_request(const struct cli_command *command, struct client *client, const Skiff__FaultRequest *request)
{
    struct fault_result result = fault_client_send(client, request);
    if (result.error) return cli_failed(command, "%s", client_reason(client));
    if (cli_has(command, "--json"))
        fault_json_put_result(&(struct json){.print = terminal_print_json}, request, &result);
    else if (request->body_case == SKIFF__FAULT_REQUEST__BODY_ACTION)
        terminal_printf(stdout, "%s%s.\n", *result.member ? "Evicted " : "Done", result.member);
    else
        print_fault_rules(client_arena(client), &result);
    if (result.is_partial) cli_note(command, "a broker has not answered, and was left out: `skiff node list` shows which");
    return CLI_OK;
}

int command_fault(int argc, char **argv)
{
    struct bootstrap bootstrap = {.timeout_ms = TIMEOUT_MS, .start_wait_ms = BOOTSTRAP_NO_WAIT};
    Skiff__FaultRequest request = SKIFF__FAULT_REQUEST__INIT;
    Skiff__FaultRule rule;
    skiff__fault_rule__init(&rule);
    Skiff__FaultAction action;
    skiff__fault_action__init(&action);
    const struct cli_option options[] = {
        CLI_OPTION_BOOTSTRAP(&bootstrap.servers),
        CLI_OPTION_CLIENT_CONFIG(&bootstrap.config_path),
        CLI_OPTION_JSON(NULL),
        {"--api", "NAME", "only this API, such as Produce or OffsetCommit", .only_with = "add"},
        {"--topic", "TOPIC", "only this topic; in a rule's names, * stands for any text", .only_with = "add"},
        {"--group", "GROUP", "only this group", .only_with = "add do"},
        {"--client-id", "ID", "only this client", .only_with = "add"},
        {"--error", "NAME", "effect: refuse the request with this error", .only_with = "add"},
        {"--close", NULL, "effect: drop the request, and close the connection", .only_with = "add"},
        {"--hang", NULL, "effect: drop the request, and never answer", .only_with = "add"},
        {"--error-after", "NAME", "effect: carry the request out, then answer with this error", .only_with = "add"},
        {"--lose-answer", NULL, "effect: carry the request out, then close the connection", .only_with = "add"},
        {"--delay", "TIME", "effect: answer this much later, such as 250ms or 2s", .only_with = "add"},
        {"--throttle", "TIME", "effect: throttle the client, as a quota does", .only_with = "add"},
        {"--times", "N", "hit at most N requests on each broker", .number = &rule.times, .only_with = "add"},
        {"--after", "N", "let N matching requests pass first", .integer = &rule.after, .max = INT32_MAX, .only_with = "add"},
        {"--rate", "FRACTION", "hit only this part of the requests, such as 0.1", .only_with = "add"},
        {"--seed", "N", "chooses which requests --rate hits (0)", .integer = &rule.seed, .only_with = "--rate"},
        {"--any-error", NULL, "allow an error that Kafka would not return there", .only_with = "--error --error-after"},
        {"--member", "ID", "the member id, instance id or client id to evict (any one member)", .only_with = "do"},
        {"--transactional-id", "ID", "the producer to fence, or whose transaction expires", .only_with = "do"},
    };
    struct cli_command command = {"fault", USAGE, options, ARRAY_COUNT(options), .example = EXAMPLE, .verbs = "add list clear do"};
    int status = CLI_OK;
    if (!cli_parse(&command, argc, argv, &status)) return status;
    /* An unset shell variable must not turn a rule for one topic into one for all. */
    for (size_t i = 0; i < ARRAY_COUNT(options); i++)
        if (options[i].argument && command.values[i] && !*command.values[i]) return cli_misused(&command, "%s is empty", options[i].name);
    status = read_fault_verb(&command, &request, &rule, &action);
    if (status != CLI_OK) return status;
    struct client *client = bootstrap_connect(&command, &bootstrap);
    if (!client) return CLI_FAILED;
    status = run_fault_request(&command, client, &request);
    client_destroy(client);
    return status;
}
