/* `skiff topic move`: makes the plan that kafka-reassign-partitions reads from a file, executes it, waits, and lifts the throttle. */
#include "broker/cli/admin/config_edit.h"
#include "broker/cli/admin/listing.h"
#include "broker/cli/admin/reassign_internal.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/command/progress.h"
#include "broker/client/views/cluster_view.h"
#include "common/checked.h"
#include "common/mutant.h"
#include "common/str.h"

#include <time.h>

#define PAUSE_MIN_US 250000
#define PAUSE_MAX_US 5000000

struct move_options {
    int64_t factor, node, throttle;
    struct ids replicas;
};

/* ---- the plan ---- */

static bool plan_chosen_partitions(struct reassign_run *run)
{
    struct tool *tool = run->tool;
    const struct metadata_response_topics *topic = topic_lookup_named(tool, run->metadata, tool->command.words[0]);
    struct ids chosen;
    if (!topic || !topic_lookup_chosen_partitions(tool, topic, &chosen)) return false;
    run->plan.at = arena_calloc(tool->arena, (size_t)chosen.count, sizeof *run->plan.at);
    for (int32_t i = 0; i < chosen.count; i++)
        run->plan.at[run->plan.count++] = partition_entry_make(tool->arena, topic->name, chosen.at[i]);
    return reassign_load_current(run);
}

/* The replicas that the partition has once its move is over. */
static struct ids settled_replicas(const struct reassign_run *run, const struct partition_entry *now)
{
    const struct list_partition_reassignments_response_partitions *move = topic_lookup_move(run->moves, now->topic, now->partition);
    struct ids settled = {arena_calloc(run->tool->arena, (size_t)now->replicas.count, sizeof(int32_t)), 0};
    for (int32_t r = 0; r < now->replicas.count; r++)
        if (!move || !ids_contain(IDS_OF(move->removing_replicas), now->replicas.at[r])) settled.at[settled.count++] = now->replicas.at[r];
    return settled;
}

/* Keeps only the partitions that the broker has. */
static bool plan_dir_moves(struct reassign_run *run, int32_t node, const char *dir)
{
    size_t kept = 0;
    for (size_t i = 0; i < run->plan.count; i++) {
        struct partition_entry entry = run->plan.at[i];
        entry.replicas = settled_replicas(run, &run->current.at[i]);
        if (!ids_contain(entry.replicas, node)) continue;
        for (int32_t r = 0; r < entry.replicas.count; r++)
            names_add(&entry.log_dirs, entry.replicas.at[r] == node ? dir : REASSIGN_ANY_DIR);
        run->current.at[kept] = run->current.at[i];
        run->plan.at[kept++] = entry;
    }
    run->plan.count = run->current.count = kept;
    return kept > 0 || TOOL_FAIL(run->tool, "broker %d has no replica of these partitions", node);
}

/* A partition that is moving to this factor already keeps its target, so that the same command resumes. */
static bool plan_new_factor(struct reassign_run *run, int32_t factor)
{
    struct tool *tool = run->tool;
    struct cluster_view view;
    if (!view_load_without_quorum(&view, tool->client)) return TOOL_FAIL(tool, "%s", client_reason(tool->client));
    struct ids open = {arena_calloc(tool->arena, view.node_count, sizeof(int32_t)), 0};
    for (const struct view_node *node = view.nodes; node < view.nodes + view.node_count; node++)
        if (node->is_broker && node->is_up && !node->is_drained && !node->is_cordoned) open.at[open.count++] = node->id;
    if (!reassign_plan_factor(run, open, factor)) return false;
    for (size_t i = 0; i < run->plan.count; i++) {
        struct ids settled = settled_replicas(run, &run->current.at[i]);
        if (settled.count == factor) run->plan.at[i].replicas = settled;
    }
    return true;
}

static bool plan_moves(struct reassign_run *run, const struct move_options *options)
{
    const char *dir = tool_value(run->tool, "--dir");
    if (dir) return plan_dir_moves(run, (int32_t)options->node, dir);
    if (options->factor) return plan_new_factor(run, (int32_t)options->factor);
    for (size_t i = 0; i < run->plan.count; i++) run->plan.at[i].replicas = options->replicas;
    return true;
}

static void print_move_plan(const struct reassign_run *run, const struct move_options *options)
{
    struct listing listing;
    const char *dir = tool_value(run->tool, "--dir");
    listing_begin(&listing, run->tool, "topic,partition,from,to");
    for (size_t i = 0; i < run->plan.count; i++) {
        const struct partition_entry *entry = &run->plan.at[i];
        listing_text(&listing, entry->topic);
        listing_number(&listing, entry->partition);
        if (dir) {
            listing_text(&listing, slice_str(reassign_replica_dir(run, entry, (int32_t)options->node)));
            listing_text(&listing, slice_str(dir));
        } else {
            listing_ids(&listing, run->current.at[i].replicas);
            listing_ids(&listing, entry->replicas);
        }
    }
    listing_end(&listing, NULL);
    (void)fflush(stdout);
}

static bool confirm_fewer_replicas(const struct reassign_run *run)
{
    struct tool *tool = run->tool;
    size_t count = 0;
    for (size_t i = 0; i < run->plan.count; i++) count += run->plan.at[i].replicas.count < settled_replicas(run, &run->current.at[i]).count;
    return count == 0 || MUTANT("cli_move_drops_replicas_unasked") ||
           confirm(&tool->command, tool->client, "leave %zu partition(s) of %s with fewer replicas, and delete the other copies", count,
                   tool->command.words[0]);
}

/* ---- moving ---- */

static bool reload_move_state(struct reassign_run *run)
{
    run->moves = topic_lookup_moves(run->tool, false);
    run->metadata = run->moves ? topic_lookup_all(run->tool) : NULL;
    return run->metadata && reassign_load_current(run);
}

static enum plan_state state_of_planned(const struct reassign_run *run, size_t index)
{
    const struct partition_entry *entry = &run->plan.at[index];
    struct names lines = {.arena = run->tool->arena};
    struct ids now = run->current.at[index].replicas;
    if (topic_lookup_move(run->moves, entry->topic, entry->partition)) return PLAN_MOVING;
    if (now.count != entry->replicas.count || memcmp(now.at, entry->replicas.at, (size_t)now.count * sizeof *now.at) != 0)
        return PLAN_DIFFERENT;
    return reassign_verify_dirs(run, entry, &lines);
}

/* A broker may show a move's start or end a moment later than the controller, so a difference counts only when it has lasted. */
static bool await_planned_moves(struct reassign_run *run, size_t *different)
{
    struct tool *tool = run->tool;
    struct progress *progress = progress_begin("moving; Ctrl-C leaves it to the cluster. Partitions done");
    struct arena_mark own = arena_mark(tool->arena), answers = arena_mark(client_arena(tool->client));
    int64_t moving_us = client_now_us(tool->client);
    bool is_loaded = false;
    for (int64_t began_us = moving_us; (is_loaded = reload_move_state(run)); began_us = client_now_us(tool->client)) {
        int64_t pause_us = min_i64(PAUSE_MIN_US + 4 * (client_now_us(tool->client) - began_us), PAUSE_MAX_US); /* spares a large cluster */
        size_t counts[PLAN_MOVING + 1] = {0};
        for (size_t i = 0; i < run->plan.count; i++) counts[state_of_planned(run, i)]++;
        progress_update(progress, (int64_t)counts[PLAN_COMPLETED], (int64_t)run->plan.count);
        *different = counts[PLAN_DIFFERENT];
        if (counts[PLAN_MOVING]) moving_us = client_now_us(tool->client);
        if (counts[PLAN_COMPLETED] == run->plan.count || !client_may_try_again(tool->client, moving_us)) break;
        (void)nanosleep(&(struct timespec){.tv_sec = pause_us / 1000000, .tv_nsec = pause_us % 1000000 * 1000}, NULL);
        arena_rewind(tool->arena, own);
        arena_rewind(client_arena(tool->client), answers);
    }
    progress_end(progress);
    return is_loaded;
}

/* The rates are settings of the brokers, which all reassignments share. */
static bool lift_own_throttle(const struct reassign_run *run)
{
    bool is_busy = run->moves->topics_count > 0;
    for (int32_t b = 0; b < run->metadata->brokers_count; b++) is_busy |= run->futures[b].count > 0;
    if (!is_busy) return reassign_clear_throttle(run);
    cli_note(&run->tool->command, "other replicas are moving, so the throttle stays: repeat this command afterwards to lift it");
    return true;
}

static bool execute_planned_moves(struct reassign_run *run, const struct move_options *options)
{
    struct tool *tool = run->tool;
    bool is_between_dirs = tool_has(tool, "--dir");
    size_t different = 0;
    if (options->throttle && !(is_between_dirs ? reassign_set_dir_throttle : reassign_set_throttle)(run, options->throttle)) return false;
    if (!(is_between_dirs ? reassign_start_dirs(run) : reassign_send_moves(tool, &run->plan, false))) return false;
    if (!await_planned_moves(run, &different)) return TOOL_FAIL(tool, "the cluster goes on; the same command resumes");
    if (options->throttle && !lift_own_throttle(run)) return false;
    return different == 0 ||
           TOOL_FAIL(tool, "%zu partition(s) are not where they should be: their moves were cancelled or have failed", different);
}

static bool has_pending_reassignment(const struct reassign_run *run, const struct partition_entry *now)
{
    for (int32_t r = 0; r < now->replicas.count; r++)
        if (reassign_future(run, now, now->replicas.at[r])) return true;
    return topic_lookup_move(run->moves, now->topic, now->partition) != NULL;
}

/* If the topic neither moves nor is throttled, the brokers' rates are somebody else's, and stay. */
static bool cancel_planned_moves(struct reassign_run *run)
{
    const struct describe_configs_response_results *all = config_edit_read(run->tool, CONFIG_RESOURCE_TOPIC, run->tool->command.words[0]);
    bool has_work = !all;
    for (int32_t i = 0; all && i < all->configs_count; i++)
        has_work |= all->configs[i].value.n && str_ends_with(TEXT_OF_SLICE(run->tool->arena, all->configs[i].name), ".throttled.replicas");
    for (size_t i = 0; i < run->plan.count; i++) {
        run->plan.at[i] = run->current.at[i];
        has_work |= has_pending_reassignment(run, &run->current.at[i]);
    }
    return !has_work || (reassign_cancel_moves(run) && reload_move_state(run) && lift_own_throttle(run));
}

static bool run_topic_move(struct tool *tool)
{
    struct move_options *options = tool->user;
    struct reassign_run run = {.tool = tool};
    const char *topic = tool->command.words[0];
    bool is_cancel = tool_has(tool, "--cancel");
    if (!tool_needs_one_of(tool, "--replicas --replication-factor --dir --cancel")) return false;
    if (!ids_parse(tool->arena, tool_value(tool, "--replicas"), ',', &options->replicas) || ids_repeat(options->replicas) ||
        (tool_has(tool, "--replicas") && options->replicas.count == 0))
        return TOOL_MISUSED(tool, "--replicas takes different broker ids, such as 3,1,2");
    if (!reload_move_state(&run) || !plan_chosen_partitions(&run)) return false;
    if (!is_cancel) {
        if (!plan_moves(&run, options) || !reassign_check_plan(&run)) return false;
        print_move_plan(&run, options);
        if (tool_has(tool, "--dry-run")) return true;
        if (!confirm_fewer_replicas(&run)) return false;
    }
    tool->is_quiet = true;
    bool is_done = is_cancel ? cancel_planned_moves(&run) : execute_planned_moves(&run, options);
    tool->is_quiet = false;
    if (!is_done) return false;
    tool_print(tool, is_cancel ? "None of these partitions of %s is moving now.\n" : "The replicas of %s are in place.\n", topic);
    tool_put_result(tool, "topic", topic, is_cancel ? "cancelled" : "moved");
    return true;
}

int verb_topic_move(int argc, char **argv)
{
    struct move_options to = {0};
    struct tool tool = {.user = &to};
    const struct cli_option options[] = {
        {"--partition", "N,...", "only these partitions", .letter = 'p'},
        {"--replicas", "NODE,...", .help = "the brokers, the preferred leader first"},
        {"--replication-factor", "N", "add or remove replicas to have this many", .integer = &to.factor, .min = 1, .max = INT16_MAX,
         .letter = 'r'},
        {"--node", "NODE", "the broker whose replicas go to --dir", .integer = &to.node, .max = INT32_MAX, .only_with = "--dir"},
        {"--dir", "PATH", "one of that broker's log.dirs", .only_with = "--node"},
        {"--throttle", "BYTES", "copy at most this much a second on each broker", .bytes = &to.throttle, .not_with = "--cancel"},
        {"--dry-run", NULL, "only print the plan", .not_with = "--cancel"},
        {"--cancel", .help = "stop the moves, and lift their throttle"},
        CLI_OPTION_YES,
        VERB_OPTIONS(tool),
    };
    tool.command =
        (struct cli_command){.name = "topic move",
                             .arguments = "TOPIC",
                             .usage = "It waits for the moves, and then lifts the throttle. After Ctrl-C the same command resumes.\n",
                             .example = "orders --partition 0 --replicas 3,1,2 --throttle 50MB\n"
                                        "orders --replication-factor 3\n"
                                        "orders --node 1 --dir /mnt/disk2",
                             TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_topic_move);
}
