/* `skiff topic apply`: a plan for the one topic of the command line, with a line for each change. For configuration management. */
#include "broker/cli/apply/plan.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/command/units.h"

struct topic_apply_options {
    int64_t partitions, replication_factor;
};

static void print_topic_line(struct tool *tool, const struct plan_change *change, const char *line)
{
    tool_print(tool, "%s: %s\n", change->entry->title, line);
    if (!tool->is_json) return;
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "topic", change->entry->key);
    json_put_text(&tool->json, "result", slice_str(line));
    json_put_known(&tool->json, LOSS_JSON_KEY, record_loss_sum(&change->losses));
    json_end(&tool->json);
}

static void print_topic_change(struct tool *tool, const struct plan_change *change)
{
    struct arena *arena = tool->arena;
    if (change->action == PLAN_CREATE)
        print_topic_line(tool, change,
                         TEXT_OF(arena, "new, partitions %d, replication factor %d", change->partitions, change->replication_factor));
    for (size_t i = 0; change->action == PLAN_ALTER && i < change->edit.keys.count; i++)
        print_topic_line(tool, change, TEXT_OF(arena, "%s=%s", change->edit.keys.at[i], change->edit.values.at[i]));
    if (change->action == PLAN_GROW)
        print_topic_line(tool, change,
                         TEXT_OF(arena, "partitions from %d to %d", change->before->topic.partitions, change->entry->topic.partitions));
}

/* The settings stay in the order of the command line. A plan without a file never searches them. */
static bool read_wanted_topic(struct tool *tool, struct cluster_state *wanted)
{
    const struct topic_apply_options *options = tool->user;
    const struct cli_command *command = &tool->command;
    struct state_entry entry = {
        .kind = STATE_TOPIC,
        .title = command->words[0],
        .settings = arena_calloc(tool->arena, command->word_count, sizeof *entry.settings),
        .topic = {.partitions = (int32_t)options->partitions, .replication_factor = (int32_t)options->replication_factor}};
    if (options->replication_factor > INT16_MAX) return TOOL_MISUSED(tool, "--replication-factor is at most %d", INT16_MAX);
    for (size_t i = 0; i < command->word_count; i++)
        if (strlen(command->words[i]) > INT16_MAX) return TOOL_MISUSED(tool, "an argument is longer than %d bytes", INT16_MAX);
    for (size_t i = 1; i < command->word_count; i++) {
        const char *word = command->words[i], *equals = strchr(word, '=');
        if (!equals || equals == word) return TOOL_MISUSED(tool, "'%s' is not of the form SETTING=VALUE", word);
        const char *name = TEXT_OF(tool->arena, "%.*s", (int)(equals - word), word);
        for (size_t other = 0; other < entry.setting_count; other++)
            if (strcmp(entry.settings[other].name, name) == 0) return TOOL_MISUSED(tool, "%s is given twice", name);
        entry.settings[entry.setting_count++] = (struct state_setting){name, units_setting_value(tool->arena, name, equals + 1)};
    }
    state_add(wanted, entry);
    return true;
}

static bool run_topic_apply(struct tool *tool)
{
    struct cluster_state wanted = {.arena = tool->arena}, found = {.arena = tool->arena, .sections[STATE_TOPIC].is_present = true};
    struct plan plan;
    if (!read_wanted_topic(tool, &wanted) || !state_fetch(tool, &wanted, &found)) return false;
    if (!plan_make(tool, &wanted, &found, NULL, &plan)) return false;
    plan_estimate_losses(tool, &plan);
    if (tool_has(tool, "--dry-run")) return plan_validate(tool, &plan, print_topic_change) && config_loss_accept(tool, &plan.losses, false);
    if (plan.losses.count && !plan_validate(tool, &plan, NULL)) return false;
    return config_loss_accept(tool, &plan.losses, true) && plan_apply(tool, &plan, print_topic_change);
}

int verb_topic_apply(int argc, char **argv)
{
    struct topic_apply_options topic = {.partitions = STATE_UNSET, .replication_factor = STATE_UNSET};
    struct tool tool = {.user = &topic};
    const struct cli_option options[] = {
        {"--partitions", "N", "the number of partitions; it can only grow", .number = &topic.partitions, .letter = 'p'},
        {"--replication-factor", "N", "replicas of a new topic; an existing one must have at least N", .number = &topic.replication_factor,
         .letter = 'r'},
        {"--dry-run", .help = "check and print the changes, but do not make them"},
        OPTION_KEEP_RECORDS_FOR(NULL),
        CLI_OPTION_YES,
        VERB_OPTIONS(tool),
    };
    tool.command = (struct cli_command){.name = "topic apply",
                                        .arguments = "TOPIC [SETTING=VALUE]...",
                                        .usage = "Prints a line for each change, and nothing if there is none. It removes no setting.\n"
                                                 "If new settings delete records, it says how many, and asks. A script needs --yes.\n",
                                        .example = "orders --partitions 6 retention.ms=7d",
                                        TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_topic_apply);
}
