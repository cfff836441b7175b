/* `skiff export`, `skiff plan` and `skiff apply`: topics, users, ACLs and quotas in one file. */
#include "broker/cli/apply/plan.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "common/checked.h"
#include "common/mutant.h"

#define REMOVALS_NAMED_MAX 5

/* ---- export ---- */

static bool run_export(struct tool *tool)
{
    const char *only = tool_value(tool, "--only");
    struct names sections = names_split(tool->arena, only, ',');
    struct cluster_state state = {.arena = tool->arena};
    size_t known = 0;
    names_sort(&sections);
    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) {
        state.sections[kind].is_present = !only || names_contain(&sections, state_section_name(kind));
        known += state.sections[kind].is_present;
    }
    if (only && (!known || known < sections.count)) return TOOL_MISUSED(tool, "--only takes topics, users, acls or quotas, not '%s'", only);
    if (!state_fetch(tool, NULL, &state)) {
        /* A file without what is denied would look whole, and --prune would then remove that. */
        if (cli_error() == KAFKA_TOPIC_AUTHORIZATION_FAILED || cli_error() == KAFKA_CLUSTER_AUTHORIZATION_FAILED)
            cli_note(&tool->command, "topics need DescribeConfigs on each, users and ACLs Describe on the cluster, and quotas "
                                     "DescribeConfigs on the cluster; --only leaves sections out");
        return false;
    }
    state_print(tool, &state);
    return true;
}

int command_export(int argc, char **argv)
{
    struct tool tool = {.bootstrap.start_wait_ms = BOOTSTRAP_NO_WAIT};
    const struct cli_option options[] = {
        {"--only", "SECTION,...", .help = "only these of topics, users, acls and quotas"},
        VERB_OPTIONS(tool),
    };
    tool.command =
        (struct cli_command){.name = "export",
                             .arguments = "",
                             .usage = "The file has no passwords and no internal topics, and only the topics that you may describe.\n",
                             .example = ">cluster.yaml\n--only topics,acls",
                             TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_export);
}

/* ---- plan and apply ---- */

static bool make_valid_plan(struct tool *tool, struct plan *plan)
{
    struct cluster_state wanted, found = {.arena = tool->arena};
    struct spared spared;
    bool prunes = tool_has(tool, "--prune");
    if (!state_read_file(tool, tool->command.words[0], &wanted)) return false;
    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) found.sections[kind].is_present = wanted.sections[kind].is_present;
    if (!state_fetch(tool, &wanted, &found)) return false;
    if (prunes && !spared_find(tool, &found, &spared)) return false;
    if (!plan_make(tool, &wanted, &found, prunes ? &spared : NULL, plan) || !plan_validate(tool, plan, NULL))
        return TOOL_FAIL(tool, "nothing was changed");
    plan_estimate_losses(tool, plan);
    return true;
}

static const char *summarize_removals(const struct plan *plan)
{
    struct names first = plan->removals;
    first.count = min_size(first.count, REMOVALS_NAMED_MAX);
    const char *text = names_join(&first, ", ");
    return first.count == plan->removals.count ? text : TEXT_OF(first.arena, "%s and %zu more", text, plan->removals.count - first.count);
}

static void print_plan_sum(struct tool *tool, const struct plan *plan, bool is_applied)
{
    size_t counts[PLAN_ACTIONS] = {0};
    for (enum plan_action action = 0; action < PLAN_ACTIONS; action++)
        for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) counts[action] += plan->steps[action][kind].count;
    if (plan->removals.count && !tool_has(tool, "--prune"))
        tool_print(tool, "Not in the file, and kept without --prune: %s.\n", summarize_removals(plan));
    if (!plan->change_count) {
        tool_print(tool, "No changes.\n");
        return;
    }
    tool_print(tool, is_applied ? "%zu created, %zu changed" : "%zu to create, %zu to change", counts[PLAN_CREATE],
               counts[PLAN_ALTER] + counts[PLAN_GROW]);
    if (counts[PLAN_DELETE] || !plan->losses.count) tool_print(tool, is_applied ? ", %zu deleted" : ", %zu to delete", counts[PLAN_DELETE]);
    if (plan->losses.count) tool_print(tool, ". The new settings delete %s", config_loss_text(tool->arena, &plan->losses));
    tool_print(tool, ".\n");
}

static void print_whole_plan(struct tool *tool, const struct plan *plan)
{
    for (enum plan_action action = 0; action < PLAN_ACTIONS; action++)
        for (enum state_kind kind = 0; kind < STATE_KINDS; kind++)
            for (size_t i = 0; i < plan->steps[action][kind].count; i++) plan_print_change(tool, &plan->steps[action][kind].at[i]);
    print_plan_sum(tool, plan, false);
}

static bool run_plan(struct tool *tool)
{
    struct plan plan;
    if (!make_valid_plan(tool, &plan)) return false;
    print_whole_plan(tool, &plan);
    return !plan.change_count || !tool_has(tool, "--check") || MUTANT("cli_plan_check_passes_changes") ||
           TOOL_FAIL(tool, "the cluster differs from %s", plan.path);
}

static bool run_apply(struct tool *tool)
{
    struct plan plan;
    if (!make_valid_plan(tool, &plan)) return false;
    bool removes = plan.removals.count && tool_has(tool, "--prune");
    bool asks = (removes || plan.losses.count) && confirm_has_terminal() && !tool_has(tool, "--yes");
    if (asks && !tool->is_json) print_whole_plan(tool, &plan);
    (void)fflush(stdout);
    if (!config_loss_accept(tool, &plan.losses, !removes)) return false; /* one prompt is enough for both */
    if (removes && !confirm(&tool->command, tool->client, "delete %s", summarize_removals(&plan))) return false;
    if (!plan_apply(tool, &plan, plan_print_change)) return TOOL_FAIL(tool, "not all changes are made; skiff plan lists the others");
    print_plan_sum(tool, &plan, true);
    return true;
}

/* clang-format off */
#define OPTION_PRUNE {"--prune", .help = "also delete what the file lacks, in the sections that it has"}
/* clang-format on */

int command_plan(int argc, char **argv)
{
    struct tool tool = {.bootstrap.start_wait_ms = BOOTSTRAP_NO_WAIT};
    const struct cli_option options[] = {OPTION_PRUNE, {"--check", .help = "exit with status 1 if there are changes"}, VERB_OPTIONS(tool)};
    tool.command = (struct cli_command){.name = "plan",
                                        .arguments = "FILE",
                                        .usage = "FILE is YAML or JSON, as skiff export prints it; - is stdin.\n",
                                        .example = "cluster.yaml\ncluster.yaml --prune --check",
                                        TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_plan);
}

int command_apply(int argc, char **argv)
{
    struct tool tool = {.bootstrap.start_wait_ms = BOOTSTRAP_NO_WAIT};
    const struct cli_option options[] = {OPTION_PRUNE, OPTION_KEEP_RECORDS_FOR(NULL), CLI_OPTION_YES, VERB_OPTIONS(tool)};
    tool.command =
        (struct cli_command){.name = "apply",
                             .arguments = "FILE",
                             .usage = "FILE is YAML or JSON, as skiff export prints it; - is stdin. No entry is deleted without --prune.\n"
                                      "If new settings delete records, it says how many, and asks on a terminal.\n",
                             .example = "cluster.yaml\ncluster.yaml --prune",
                             TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_apply);
}
