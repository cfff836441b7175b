/* `skiff txn`: the verbs of kafka-transactions in Skiff's grammar. */
#include "broker/cli/admin/transactions_internal.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"

static struct txn_tool *txn_tool_of(struct tool *tool) { return CONTAINER_OF(tool, struct txn_tool, tool); }

static bool run_on_transactional_id(struct tool *tool, const char *kafka_verb)
{
    txn_tool_of(tool)->id = tool->command.words[0];
    if (!*tool->command.words[0]) return TOOL_MISUSED(tool, "the transactional id is empty");
    return txn_tool_run(txn_tool_of(tool), kafka_verb);
}

static bool run_on_txn_partition(struct tool *tool, const char *kafka_verb)
{
    txn_tool_of(tool)->topic = tool->command.words[0];
    return tool_needs_one_of(tool, "--partition") && txn_tool_run(txn_tool_of(tool), kafka_verb);
}

static bool run_txn_list(struct tool *tool) { return txn_tool_run(txn_tool_of(tool), "list"); }
static bool run_txn_describe(struct tool *tool) { return run_on_transactional_id(tool, "describe"); }
static bool run_txn_terminate(struct tool *tool) { return run_on_transactional_id(tool, "forceTerminateTransaction"); }
static bool run_txn_producers(struct tool *tool) { return run_on_txn_partition(tool, "describe-producers"); }
static bool run_txn_abort(struct tool *tool) { return tool_needs_one_of(tool, "--start-offset") && run_on_txn_partition(tool, "abort"); }

static bool run_txn_hanging(struct tool *tool)
{
    struct txn_tool *t = txn_tool_of(tool);
    t->topic = tool->command.word_count ? tool->command.words[0] : NULL;
    return t->partition < 0 || t->topic ? txn_tool_run(t, "find-hanging") : TOOL_MISUSED(tool, "--partition needs a topic");
}

int verb_txn(int argc, char **argv)
{
    static const struct tool_verb VERBS[] = {
        {{"txn list", "", "--open-for 5m", NULL}, run_txn_list},
        {{"txn describe", "TRANSACTIONAL-ID", "payments-1", NULL}, run_txn_describe},
        {{"txn producers", "TOPIC", "orders --partition 0", NULL}, run_txn_producers},
        {{"txn hanging", "[TOPIC]", "orders --silent-for 5m", NULL}, run_txn_hanging},
        {{"txn abort", "TOPIC", "orders --partition 0 --start-offset 550", "It refuses a transaction that a coordinator still knows.\n"},
         run_txn_abort},
        {{"txn terminate", "TRANSACTIONAL-ID", "payments-1", NULL}, run_txn_terminate},
    };
    struct txn_tool t = TXN_TOOL_DEFAULTS;
    const struct cli_option options[] = {
        {"--open-for", "DURATION", "only transactions that began longer ago", .duration_ms = &t.duration_ms, .only_with = "list"},
        {"--regex", "REGEX", "only ids that match as a whole", .text = &t.id_pattern, .only_with = "list"},
        {"--partition", "N", "the topic's partition", .integer = &t.partition, .max = INT32_MAX, .letter = 'p',
         .only_with = "producers hanging abort"},
        {"--node", "NODE", "ask this broker's replicas, not the leaders", .integer = &t.broker, .max = INT32_MAX,
         .only_with = "producers hanging"},
        {"--silent-for", "DURATION", "skip producers that wrote within this time (15m)", .duration_ms = &t.silent_ms,
         .only_with = "hanging"},
        {"--start-offset", "OFFSET", "where it begins, as skiff txn hanging shows", .integer = &t.start_offset, .max = INT64_MAX,
         .only_with = "abort"},
        CLI_OPTION_YES_FOR("abort terminate"),
        VERB_OPTIONS(t.tool),
    };
    return TOOL_RUN_VERB(&t.tool, VERBS, options, argc, argv);
}
