/* `skiff export`, `skiff plan` and `skiff apply`: topics, users, ACLs and quotas in one file. */
#include "broker/cli/apply/plan.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/client/credentials.h"
#include "common/checked.h"
#include "common/str.h"
#include "controller/metadata/config_resource.h"

#define REMOVALS_NAMED_MAX       5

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
    if (!state_fetch(tool, NULL, &state)) return false;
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

/* Without the caller's own user the run could not go on, and without the super users the nodes may not reach each other. */
static bool list_kept_users(struct tool *tool, struct names *users)
{
    const struct credentials *own = credentials_get();
    int32_t node = client_any_node(tool->client);
    struct slice value;
    if (admin_read_setting(tool->client, node, CONFIG_RESOURCE_BROKER, arena_printf(tool->arena, "%d", node), "super.users", &value))
        return TOOL_FAIL(tool, "--prune spares the super users, but cannot read who they are: %s", client_reason(tool->client));
    struct names principals = names_split(tool->arena, arena_text(tool->arena, value), ';');
    for (size_t i = 0; i < principals.count; i++)
        if (str_begins_with(slice_str(principals.at[i]), "User:")) names_add(users, principals.at[i] + strlen("User:"));
    if (own && own->login.user) names_add(users, own->login.user);
    return true;
}

static bool make_valid_plan(struct tool *tool, struct plan *plan)
{
    struct cluster_state wanted, found = {.arena = tool->arena};
    struct names kept_users = {.arena = tool->arena};
    bool prunes = tool_has(tool, "--prune");
    if (!state_read_file(tool, tool->command.words[0], &wanted)) return false;
    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) found.sections[kind].is_present = wanted.sections[kind].is_present;
    if (!state_fetch(tool, &wanted, &found)) return false;
    if (prunes && found.sections[STATE_USER].count && !list_kept_users(tool, &kept_users)) return false;
    return (plan_make(tool, &wanted, &found, prunes, &kept_users, plan) && plan_validate(tool, plan)) ||
           TOOL_FAIL(tool, "nothing was changed");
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
    if (!plan->change_count)
        tool_print(tool, "No changes.\n");
    else
        tool_print(tool, is_applied ? "%zu created, %zu changed, %zu deleted.\n" : "%zu to create, %zu to change, %zu to delete.\n",
                   counts[PLAN_CREATE], counts[PLAN_ALTER] + counts[PLAN_GROW], counts[PLAN_DELETE]);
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
    return !plan.change_count || !tool_has(tool, "--check") || TOOL_FAIL(tool, "the cluster differs from %s", plan.path);
}

static bool run_apply(struct tool *tool)
{
    struct plan plan;
    if (!make_valid_plan(tool, &plan)) return false;
    if (plan.removals.count && tool_has(tool, "--prune")) {
        if (!tool_has(tool, "--yes") && !tool->is_json && confirm_has_terminal()) print_whole_plan(tool, &plan);
        (void)fflush(stdout);
        if (!confirm(&tool->command, tool->client, "delete %s", summarize_removals(&plan))) return false;
    }
    if (!plan_apply(tool, &plan)) return TOOL_FAIL(tool, "not all changes are made; skiff plan lists the others");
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
    const struct cli_option options[] = {OPTION_PRUNE, CLI_OPTION_YES, VERB_OPTIONS(tool)};
    tool.command =
        (struct cli_command){.name = "apply",
                             .arguments = "FILE",
                             .usage = "FILE is YAML or JSON, as skiff export prints it; - is stdin. Nothing is deleted without --prune.\n",
                             .example = "cluster.yaml\ncluster.yaml --prune",
                             TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_apply);
}
