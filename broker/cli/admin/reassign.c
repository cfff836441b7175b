/* `skiff reassign-partitions`: Kafka's kafka-reassign-partitions. */
#include "broker/cli/admin/reassign_internal.h"
#include "broker/cli/command/cli.h"
#include "proto/codec_build.h"

#define PLAN_OPTION                 "--reassignment-json-file"

/* In bytes a second; -1: not given. */
struct move_rates {
    int64_t brokers, dirs;
};

static void put_move_state(struct tool *tool, const struct partition_entry *entry, const char *state)
{
    if (!tool->is_json || tool->is_quiet) return;
    tool_begin_partition(tool, entry->topic, entry->partition);
    json_put_text(&tool->json, "result", slice_str(state));
    json_end(&tool->json);
}

/* ---- --execute, --cancel ---- */

static bool check_move_results(struct tool *tool, const struct alter_partition_reassignments_response *answer)
{
    bool is_whole = tool_check(tool, answer->error_code, answer->error_message);
    for (int32_t t = 0; t < answer->responses_count; t++)
        for (int32_t p = 0; p < answer->responses[t].partitions_count; p++) {
            const struct alter_partition_reassignments_response_partitions *result = &answer->responses[t].partitions[p];
            if (result->error_code)
                is_whole = TOOL_FAIL(tool, "%.*s-%d: %s", SLICE_ARG(answer->responses[t].name), result->partition_index,
                                     tool_error_text(tool, result->error_code, result->error_message));
        }
    return is_whole;
}

bool reassign_send_moves(struct tool *tool, const struct partition_entries *entries, bool is_cancel)
{
    bool may_change_factor = !tool_has(tool, "--disallow-replication-factor-change");
    struct alter_partition_reassignments_response *answer;
    struct alter_partition_reassignments_request request = {0};
    struct names labels = {.arena = tool->arena};
    const char *result = is_cancel ? "cancelled" : "started";
    for (size_t i = 0; i < entries->count; i++) {
        const struct partition_entry *entry = &entries->at[i];
        *CODEC_ADD_PARTITION(tool->arena, &request, alter_partition_reassignments_request, name,
                             entry->topic) = (struct alter_partition_reassignments_request_partitions){
            .partition_index = entry->partition, .replicas = entry->replicas.at, .replicas_count = is_cancel ? -1 : entry->replicas.count};
        names_add(&labels, entry->label);
    }
    if (!TOOL_ASK_FOR(
            tool, answer,
            admin_alter_reassignments(tool->client, CLIENT_ANY_NODE, request.topics, request.topics_count, may_change_factor, &answer)) ||
        !check_move_results(tool, answer))
        return false;
    tool_print(tool, "Successfully %s partition reassignment%s for%s %s\n", result, plural_ending(labels.count), is_cancel ? ":" : "",
               names_join(&labels, ","));
    for (size_t i = 0; i < entries->count; i++) put_move_state(tool, &entries->at[i], result);
    return true;
}

static bool execute_move_plan(struct reassign_run *run)
{
    struct tool *tool = run->tool;
    const struct move_rates *rates = tool->user;
    if (run->moves->topics_count && !tool_has(tool, "--additional"))
        return TOOL_FAIL(tool, "partitions are being moved already (--list shows them): wait, or add --additional");
    if (!reassign_load_current(run) || !reassign_check_plan(run)) return false;
    tool_print(tool, "Current partition replica assignment\n\n");
    reassign_put_plan(tool, NULL, &run->current);
    tool_print(tool, "\nSave this to use as the " PLAN_OPTION " option during rollback\n");
    if (rates->brokers >= 0 || rates->dirs >= 0)
        tool_print(tool,
                   "Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.\n");
    if (rates->brokers >= 0 && !reassign_set_throttle(run, rates->brokers)) return false;
    if (rates->dirs >= 0 && !reassign_set_dir_throttle(run, rates->dirs)) return false;
    return reassign_send_moves(tool, &run->plan, false) && reassign_start_dirs(run);
}

bool reassign_cancel_moves(const struct reassign_run *run)
{
    struct partition_entries active = {.at = arena_calloc(run->tool->arena, run->plan.count, sizeof *active.at)};
    for (size_t i = 0; i < run->plan.count; i++)
        if (topic_lookup_move(run->moves, run->plan.at[i].topic, run->plan.at[i].partition)) active.at[active.count++] = run->plan.at[i];
    if (active.count == 0)
        tool_print(run->tool, "None of the specified partition reassignments are active.\n");
    else if (!reassign_send_moves(run->tool, &active, true))
        return false;
    return reassign_cancel_dirs(run);
}

/* ---- --verify, --list ---- */

static void verify_planned_partition(const struct reassign_run *run, const struct partition_entry *entry, struct ids replicas,
                                     enum plan_state of_dirs)
{
    static const char *const results[] = {[PLAN_COMPLETED] = "completed", [PLAN_DIFFERENT] = "different", [PLAN_MOVING] = "moving"};
    struct tool *tool = run->tool;
    const char *now = ids_text(tool->arena, replicas), *wanted = ids_text(tool->arena, entry->replicas);
    if (topic_lookup_move(run->moves, entry->topic, entry->partition)) {
        tool_print(tool, "Reassignment of partition %s is still in progress.\n", entry->label);
        put_move_state(tool, entry, results[PLAN_MOVING]);
    } else if (strcmp(now, wanted) == 0) {
        tool_print(tool, "Reassignment of partition %s is completed.\n", entry->label);
        put_move_state(tool, entry, results[of_dirs]);
    } else {
        tool_print(tool, "There is no active reassignment of partition %s, but replica set is %s rather than %s.\n", entry->label, now,
                   wanted);
        put_move_state(tool, entry, results[PLAN_DIFFERENT]);
    }
}

static bool verify_move_plan(struct reassign_run *run)
{
    bool is_moving = run->moves->topics_count > 0;
    struct names dir_lines = {.arena = run->tool->arena};
    if (!reassign_load_current(run)) return false;
    tool_print(run->tool, "Status of partition reassignment:\n");
    for (size_t i = 0; i < run->plan.count; i++) {
        enum plan_state of_dirs = reassign_verify_dirs(run, &run->plan.at[i], &dir_lines);
        verify_planned_partition(run, &run->plan.at[i], run->current.at[i].replicas, of_dirs);
        is_moving |= of_dirs == PLAN_MOVING;
    }
    for (size_t i = 0; i < dir_lines.count; i++) tool_print(run->tool, "%s\n", dir_lines.at[i]);
    if (dir_lines.count == 0) tool_print(run->tool, "\n");
    return is_moving || reassign_clear_throttle(run);
}

static void print_listed_move(struct tool *tool, struct slice topic, const struct list_partition_reassignments_response_partitions *move)
{
    struct ids adding = IDS_OF(move->adding_replicas), removing = IDS_OF(move->removing_replicas);
    tool_print(tool, "%.*s-%d: replicas: %s.", SLICE_ARG(topic), move->partition_index, ids_text(tool->arena, IDS_OF(move->replicas)));
    if (adding.count) tool_print(tool, " adding: %s.", ids_text(tool->arena, adding));
    if (removing.count) tool_print(tool, " removing: %s.", ids_text(tool->arena, removing));
    tool_print(tool, "\n");
    if (!tool->is_json) return;
    tool_begin_partition(tool, topic, move->partition_index);
    tool_put_ids(tool, "replicas", IDS_OF(move->replicas));
    tool_put_ids(tool, "adding", adding);
    tool_put_ids(tool, "removing", removing);
    json_end(&tool->json);
}

static bool list_moves(struct tool *tool, const struct list_partition_reassignments_response *moves)
{
    tool_print(tool, moves->topics_count ? "Current partition reassignments:\n" : "No partition reassignments found.\n");
    for (int32_t t = 0; t < moves->topics_count; t++)
        for (int32_t p = 0; p < moves->topics[t].partitions_count; p++)
            print_listed_move(tool, moves->topics[t].name, &moves->topics[t].partitions[p]);
    return true;
}

/* ---- the command ---- */

static bool run_reassign_tool(struct tool *tool)
{
    struct reassign_run run = {.tool = tool};
    const char *path = tool_value(tool, PLAN_OPTION);
    if (!tool_needs_one_of(tool, "--generate --execute --verify --cancel --list")) return false;
    if (path && !partition_file_read(tool, path, FILE_OF_REPLICAS, &run.plan)) return false;
    run.moves = topic_lookup_moves(tool, false);
    if (!run.moves) return false;
    if (tool_has(tool, "--list")) return list_moves(tool, run.moves);
    bool has_dirs = reassign_dir_brokers(&run).count > 0 && !tool_has(tool, "--bootstrap-controller");
    if (tool_has(tool, "--cancel") && !has_dirs && tool_has(tool, "--preserve-throttles"))
        return reassign_cancel_moves(&run); /* controllers can do that */
    run.metadata = topic_lookup_all(tool);
    if (!run.metadata) return false;
    if (tool_has(tool, "--generate")) return reassign_generate(&run);
    if (tool_has(tool, "--execute")) return execute_move_plan(&run);
    if (tool_has(tool, "--verify")) return verify_move_plan(&run);
    return (!has_dirs || reassign_load_current(&run)) && reassign_cancel_moves(&run) && reassign_clear_throttle(&run);
}

int command_reassign_partitions(int argc, char **argv)
{
    struct move_rates rates = {-1, -1};
    struct tool tool = {.user = &rates, .error_prefix = "Error: "};
    const struct cli_option options[] = {
        {"--generate", NULL, "propose a plan; changes nothing", .only_with = "--topics-to-move-json-file"},
        {"--execute", NULL, "begin to move the replicas of a plan", .only_with = PLAN_OPTION},
        {"--verify", NULL, "say how far a plan is; lift the throttle when nothing moves", .only_with = PLAN_OPTION},
        {"--cancel", NULL, "stop the moves of a plan", .only_with = PLAN_OPTION},
        {"--list", .help = "show the moves in progress"},
        {PLAN_OPTION, "FILE", "{\"partitions\":[{\"topic\":\"orders\",\"partition\":0,\"replicas\":[1,2]}]}",
         .not_with = "--generate --list"},
        {"--topics-to-move-json-file", "FILE", "{\"topics\":[{\"topic\":\"orders\"}]}", .only_with = "--generate"},
        {"--broker-list", "ID,...", "the brokers to spread them over", .only_with = "--generate"},
        {"--disable-rack-aware", NULL, "ignore broker.rack", .only_with = "--generate"},
        {"--throttle", "BYTES", "copy at most this much a second on each broker", .integer = &rates.brokers, .only_with = "--execute"},
        {"--additional", NULL, "although moves are in progress; also to change their throttle", .only_with = "--execute"},
        {"--disallow-replication-factor-change", NULL, "refuse to change the number of replicas", .only_with = "--execute"},
        {"--preserve-throttles", NULL, "leave the throttle in place", .only_with = "--verify --cancel"},
        {"--replica-alter-log-dirs-throttle", "BYTES", "copy at most this much a second between a broker's directories",
         .integer = &rates.dirs, .only_with = "--execute"},
        {"--timeout", "MS", "without effect: a broker remembers the directory for a replica that is yet to come",
         .only_with = "--execute --cancel"},
        BOOTSTRAP_OPTIONS_BUT_BROKER_LIST(&tool.bootstrap),
        BOOTSTRAP_OPTION_CONTROLLER(&tool.bootstrap),
        CLI_OPTION_JSON(&tool.is_json),
    };
    tool.command =
        (struct cli_command){.name = "reassign-partitions",
                             .usage = "usage: skiff reassign-partitions --generate|--execute|--verify|--cancel|--list [OPTION]...\n",
                             .example = "--bootstrap-server localhost:9092 --execute " PLAN_OPTION " plan.json --throttle 50000000\n"
                                        "--bootstrap-server localhost:9092 --verify " PLAN_OPTION " plan.json",
                             .dialect = CLI_KAFKA,
                             TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_reassign_tool);
}
