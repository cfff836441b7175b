/* `skiff group`, for groups of all four kinds. A reset is planned and committed by the functions of `skiff consumer-groups`. */
#include "broker/cli/admin/listing.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/command/units.h"
#include "broker/cli/groups/group_commands.h"
#include "broker/cli/groups/group_show.h"
#include "common/checked.h"
#include "common/str.h"

#include <time.h>

#define WINDOW_MS 11000 /* two commits of a consumer with the default auto.commit.interval.ms */

struct group_verb_options {
    struct cli_texts topics;
    int64_t window_ms, shift;
};

static bool run_group_describe(struct tool *tool)
{
    const struct group_verb_options *options = tool->user;
    bool is_whole = true;
    for (size_t i = 0; i < tool->command.word_count; i++) {
        if (i) tool_print(tool, "\n");
        is_whole &= group_show_one(tool, tool->command.words[i], options->window_ms);
    }
    return is_whole;
}

static bool parse_topic_scopes(struct tool *tool, const char *const *texts, size_t count, struct group_options *to)
{
    to->topics = arena_calloc(tool->arena, count, sizeof *to->topics);
    for (; to->topic_count < count; to->topic_count++)
        if (!group_text_parse_scope(slice_str(texts[to->topic_count]), tool->arena, &to->topics[to->topic_count]))
            return TOOL_MISUSED(tool, "'%s' is not TOPIC or TOPIC:PARTITION,...", texts[to->topic_count]);
    return true;
}

/* ---- reset ---- */

#define RESET_COLUMNS "group:,topic,partition,offset,new_offset"

static bool parse_reset_target(struct tool *tool, const char *text, struct group_options *to)
{
    static const struct {
        const char *word;
        enum group_option reset;
    } WORDS[] = {{"earliest", GROUP_OPTION_TO_EARLIEST},
                 {"start", GROUP_OPTION_TO_EARLIEST},
                 {"latest", GROUP_OPTION_TO_LATEST},
                 {"end", GROUP_OPTION_TO_LATEST},
                 {"current", GROUP_OPTION_TO_CURRENT}};
    for (size_t i = 0; i < ARRAY_COUNT(WORDS); i++) {
        to->reset = WORDS[i].reset;
        if (strcmp(text, WORDS[i].word) == 0) return true;
    }
    to->reset = GROUP_OPTION_TO_OFFSET;
    to->is_offset_or_time = true;
    if (str_parse_i64(slice_str(text), &to->number) && to->number >= 0) return true;
    to->reset = GROUP_OPTION_TO_DATETIME;
    return units_parse_time(slice_str(text), (int64_t)time(NULL) * 1000, &to->number) ||
           TOOL_MISUSED(tool, "--to takes earliest, latest, current, an offset, or " UNITS_TIME_HINT ", not '%s'", text);
}

static bool translate_reset_options(struct tool *tool, struct slice *group, struct group_options *to)
{
    const struct group_verb_options *options = tool->user;
    *to = (struct group_options){
        .command = {.name = tool->command.name}, .groups = group, .group_count = 1, .takes_share_groups = true, .refuses_future = true};
    if (!tool_needs_one_of(tool, "--to --shift-by --from-file") || !parse_topic_scopes(tool, options->topics.at, options->topics.count, to))
        return false;
    to->value[GROUP_OPTION_FROM_FILE] = tool_value(tool, "--from-file");
    to->reset = tool_has(tool, "--from-file") ? GROUP_OPTION_FROM_FILE : GROUP_OPTION_SHIFT_BY;
    to->number = options->shift;
    return !tool_has(tool, "--to") || parse_reset_target(tool, tool_value(tool, "--to"), to);
}

/* A reset makes a share group forget which records after its start it has finished. The brokers tell how many there are, but not where,
 * so this is the most that can be delivered again. */
static int64_t count_finished_repeats(const struct group_reset_plan *plan, const struct group_row *row)
{
    if (!plan->is_share || row->committed == ROW_UNKNOWN) return 0;
    return max_i64(min_i64(row->end - row->committed - max_i64(row->share_lag, 0), row->end - row->target), 0);
}

static void note_finished_repeats(struct tool *tool, const struct group_reset_plan *plan)
{
    long long count = 0;
    for (size_t i = 0; i < plan->rows.count; i++) count += count_finished_repeats(plan, &plan->rows.at[i]);
    if (count)
        cli_note(&tool->command,
                 "a reset forgets the acknowledgements after the group's start, so up to %lld finished record(s) are delivered again",
                 count);
}

static void print_reset_plan(struct tool *tool, struct slice group, const struct group_reset_plan *plan)
{
    const struct group_rows *rows = &plan->rows;
    struct listing listing;
    listing_begin(&listing, tool, plan->is_share ? RESET_COLUMNS ",repeats_finished:" : RESET_COLUMNS);
    for (const struct group_row *row = rows->at; row < rows->at + rows->count; row++) {
        if (tool_has(tool, "--export")) {
            struct group_plan_line line = {.topic = row->topic, .partition = row->partition, .offset = row->target};
            tool_print(tool, "%.*s\n", SLICE_ARG(group_text_print_line(&line, tool->arena)));
            continue;
        }
        listing_text(&listing, group);
        listing_text(&listing, row->topic);
        listing_number(&listing, row->partition);
        listing_number(&listing, row->committed);
        listing_number(&listing, row->target);
        if (plan->is_share) listing_number(&listing, count_finished_repeats(plan, row));
    }
    listing_end(&listing, NULL);
}

static bool is_reset_confirmed(struct tool *tool, struct slice group, const struct group_reset_plan *plan)
{
    const struct group_rows *rows = &plan->rows;
    const char *bound = plan->is_share ? "up to " : "";
    long long skipped = 0, repeated = 0;
    size_t unknown = 0;
    for (const struct group_row *row = rows->at; row < rows->at + rows->count; row++) {
        unknown += row->committed == ROW_UNKNOWN;
        if (row->committed == ROW_UNKNOWN) continue;
        if (row->target > row->committed) skipped += row->target - row->committed;
        if (row->target < row->committed) repeated += row->committed - row->target;
        repeated += count_finished_repeats(plan, row);
    }
    return confirm(&tool->command, tool->client, "set %zu offset(s) of group %.*s, which skips %s%lld record(s) and reads %s%lld again%s",
                   rows->count, SLICE_ARG(group), bound, skipped, bound, repeated,
                   unknown ? TEXT_OF(tool->arena, ", not counting %zu partition(s) without an offset", unknown) : "");
}

static void note_partitions_left_out(struct tool *tool, const struct group_rows *rows)
{
    struct group_rows others = group_find_other_partitions(tool->client, rows);
    for (size_t i = 0; i < others.count; i = group_rows_topic_end(&others, i))
        cli_note(&tool->command, "%zu partition(s) of %.*s have no offset and get none; to reset them too, add --topic %.*s",
                 group_rows_topic_end(&others, i) - i, SLICE_ARG(others.at[i].topic), SLICE_ARG(others.at[i].topic));
}

static bool run_group_reset(struct tool *tool)
{
    struct slice group = slice_str(tool->command.words[0]);
    struct group_options options;
    struct group_reset_plan plan;
    bool is_dry_run = cli_count(&tool->command, "--dry-run --export") > 0;
    if (group.n == 0) return TOOL_MISUSED(tool, "the group's name is empty");
    if (!translate_reset_options(tool, &group, &options) || !tool_connect(tool)) return false;
    options.is_new_share_group = tool_has(tool, "--share");
    if (!group_reset_make_plan(tool->client, &options, &plan)) return false;
    if (plan.rows.count == 0)
        return TOOL_FAIL_AS(tool, KAFKA_RESOURCE_NOT_FOUND, "group %.*s has no offsets: name its topics with --topic", SLICE_ARG(group));
    if (tool_has(tool, "--to") && !options.topic_count) note_partitions_left_out(tool, &plan.rows);
    note_finished_repeats(tool, &plan);
    if (is_dry_run || !tool->is_json) print_reset_plan(tool, group, &plan);
    if (is_dry_run) return true;
    if (!is_reset_confirmed(tool, group, &plan) || !group_reset_commit_plan(tool->client, &options, &plan)) return false;
    if (tool->is_json) print_reset_plan(tool, group, &plan);
    tool_print(tool, "Reset group %.*s.\n", SLICE_ARG(group));
    return true;
}

/* ---- delete, delete-offsets ---- */

static bool run_group_delete(struct tool *tool)
{
    struct names groups = {.arena = tool->arena};
    struct group_description described;
    bool is_whole = true;
    for (size_t i = 0; i < tool->command.word_count; i++) names_add(&groups, tool->command.words[i]);
    names_sort(&groups);
    for (size_t i = 0; i < groups.count; i++) {
        if (!group_look_up(tool, groups.at[i], &described)) return false;
        if (described.group->members_count) return group_fail(tool, slice_str(groups.at[i]), KAFKA_NON_EMPTY_GROUP);
    }
    if (!confirm(&tool->command, tool->client, "delete %zu group(s) with their offsets: %s", groups.count, names_join(&groups, ", ")))
        return false;
    for (size_t i = 0; i < groups.count; i++) {
        enum kafka_error error = group_delete_described(tool->client, slice_str(groups.at[i]));
        if (error) is_whole = group_fail(tool, slice_str(groups.at[i]), error);
        if (!error) tool_print(tool, "Deleted group %s.\n", groups.at[i]);
        if (!error) tool_put_result(tool, "group", groups.at[i], "deleted");
    }
    return is_whole;
}

/* Takes the rows from the group's offsets, so that the prompt counts what is there. */
static bool choose_deleted_offsets(struct tool *tool, const struct describe_groups_response_groups *group, struct group_rows *chosen)
{
    struct group_options scopes = {0};
    struct group_rows all = {.arena = tool->arena};
    if (!parse_topic_scopes(tool, tool->command.words + 1, tool->command.word_count - 1, &scopes)) return false;
    enum kafka_error error = (group_is_share(group) ? group_fetch_share_offsets : group_fetch_offsets)(tool->client, group->group_id, &all);
    if (error) return group_fail(tool, group->group_id, error);
    for (const struct group_scope *scope = scopes.topics; scope < scopes.topics + scopes.topic_count; scope++) {
        size_t count = chosen->count;
        if (scope->count && group_is_share(group)) return TOOL_FAIL(tool, "a share group's offsets are deleted for whole topics");
        for (size_t i = 0; i < all.count; i++)
            if (slice_equal(all.at[i].topic, scope->topic) &&
                (!scope->count || ids_contain((struct ids){scope->partitions, (int32_t)scope->count}, all.at[i].partition)))
                (void)group_rows_add(chosen, scope->topic, all.at[i].partition);
        if (chosen->count == count)
            return TOOL_FAIL_AS(tool, KAFKA_RESOURCE_NOT_FOUND, "group %.*s has no such offsets of %.*s; nothing was changed",
                                SLICE_ARG(group->group_id), SLICE_ARG(scope->topic));
    }
    group_rows_sort(chosen);
    return true;
}

static bool run_group_delete_offsets(struct tool *tool)
{
    const char *name = tool->command.words[0];
    struct names topics = {.arena = tool->arena, .at = tool->command.words + 1, .count = tool->command.word_count - 1};
    struct group_rows rows = {.arena = tool->arena};
    struct group_description described;
    struct listing listing;
    bool is_whole = true;
    if (!group_look_up(tool, name, &described) || !choose_deleted_offsets(tool, described.group, &rows)) return false;
    if (!confirm(&tool->command, tool->client, "delete %zu offset(s) of group %s, in %s", rows.count, name, names_join(&topics, ", ")))
        return false;
    enum kafka_error error =
        (group_is_share(described.group) ? group_delete_share_offsets : group_delete_offsets)(tool->client, slice_str(name), &rows);
    if (error) return group_fail(tool, slice_str(name), error);
    listing_begin(&listing, tool, "topic,partition,result");
    for (const struct group_row *row = rows.at; row < rows.at + rows.count; row++) {
        if (row->error) {
            is_whole =
                TOOL_FAIL_AS(tool, row->error, "%.*s-%d: %s", SLICE_ARG(row->topic), row->partition, kafka_error_message(row->error));
            continue;
        }
        listing_text(&listing, row->topic);
        listing_number(&listing, row->partition);
        listing_text(&listing, SLICE_LITERAL("deleted"));
    }
    listing_end(&listing, NULL);
    return is_whole;
}

int verb_group(int argc, char **argv)
{
    static const struct tool_verb VERBS[] = {
        {{"group list", "", "--lag\n--topic orders", NULL}, group_show_list},
        {{"group describe", "GROUP...", "billing\nbilling --window 1m --json",
          "AGE is that of the oldest record that a consumer would get. If there is a lag, it watches the group\n"
          "until each partition has had two commits, to say whether the lag grows and when it will be gone.\n"},
         run_group_describe},
        {{"group reset", "GROUP", "billing --to earliest\nbilling --topic orders:0,1 --to 2026-12-27T09:30\nbilling --to 1h --dry-run",
          "It shows the new offsets, and asks. A group that does not exist is created.\n"},
         run_group_reset},
        {{"group delete-offsets", "GROUP TOPIC[:PARTITION,...]...", "billing returns", NULL}, run_group_delete_offsets},
        {{"group delete", "GROUP...", "billing", NULL}, run_group_delete},
    };
    struct group_verb_options to = {.window_ms = WINDOW_MS};
    struct tool tool = {.user = &to};
    const struct cli_option options[] = {
        {"--type", "classic|consumer|share|streams", "only groups of these kinds", .only_with = "list"},
        {"--state", "STATE,...", "only groups in these states, such as Stable or Empty", .only_with = "list"},
        {"--lag", NULL, "also the members and the lag of each", .only_with = "list"},
        {"--topic", "TOPIC", "only groups that read it, with their lag there", .only_with = "list"},
        {"--window", "DURATION", "watch the lag for at most this long; 0: not at all (11s)", .duration_ms = &to.window_ms,
         .only_with = "describe"},
        {"--all", NULL, "all rebalances that the coordinator remembers", .letter = 'a', .only_with = "describe"},
        {"--topic", "TOPIC[:PARTITION,...]", "may be repeated (all for which it has offsets)", .texts = &to.topics, .only_with = "reset",
         .not_with = "--from-file"},
        {"--to", "earliest|latest|current", "or an offset, a date, or a duration ago such as 1h", .only_with = "reset"},
        {"--shift-by", "N", "records forward, or back if it is negative", .integer = &to.shift, .only_with = "reset"},
        {"--from-file", "FILE", "to the offsets in a file written by --export", .only_with = "reset"},
        {"--share", NULL, "if the group does not exist, create a share group", .only_with = "reset"},
        {"--dry-run", NULL, "only show the new offsets", .only_with = "reset"},
        {"--export", NULL, "only print them, as TOPIC,PARTITION,OFFSET", .only_with = "reset", .not_with = "--json"},
        CLI_OPTION_YES_FOR("reset delete delete-offsets"),
        VERB_OPTIONS(tool),
    };
    return TOOL_RUN_VERB(&tool, VERBS, options, argc, argv);
}
