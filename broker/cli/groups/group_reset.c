/* `skiff consumer-groups --reset-offsets`: makes a plan for each group and shows it. With --execute it also commits the plan. It does not
 * change a group that has members, or one for which a part of the plan cannot be found out. */
#include "broker/cli/command/progress.h"
#include "broker/cli/command/table.h"
#include "broker/cli/command/text_file.h"
#include "broker/cli/command/units.h"
#include "broker/cli/groups/group_commands.h"
#include "broker/client/group_questions.h"
#include "broker/client/group_text.h"
#include "common/checked.h"
#include "common/mutant.h"
#include "common/os/terminal.h"
#include "common/str.h"
#include "proto/errors.h"

#include <errno.h>
#include <stdckdint.h>
#include <stdio.h>
#include <unistd.h>

#define FILE_BYTES_MAX (64 << 20)

struct reset {
    struct client *client;
    const struct group_options *options;
    struct group_plan_line *lines; /* of --from-file */
    size_t line_count;
    bool has_group; /* the lines name a group */
    struct slice group;
    struct group_rows rows;
    bool is_share;
    bool is_excused; /* the group has members, which is no failure for Kafka's tool */
};

/* ---- a plan from a file -------------------------------------------------------------------------------------------- */

/* The file may come from a spreadsheet or a shell. */
static bool read_reset_file(const struct reset *reset, struct arena *arena, const char *path, struct slice *text)
{
    int error = text_file_load(path, FILE_BYTES_MAX, true, arena, text);
    if (error == EFBIG || error == EISDIR || error == EIO)
        return !cli_failed(&reset->options->command, "%s cannot be read, or is too large", path);
    return !error || !cli_failed(&reset->options->command, "%s cannot be read: %s", path, strerror(error));
}

/* A line ends with LF, CR LF or CR. */
static struct slice next_reset_line(struct slice *rest)
{
    size_t n = 0;
    while (n < rest->n && rest->p[n] != '\n' && rest->p[n] != '\r') n++;
    struct slice line = slice_make(rest->p, n);
    if (n + 1 < rest->n && rest->p[n] == '\r' && rest->p[n + 1] == '\n') n++;
    *rest = n < rest->n ? slice_make(rest->p + n + 1, rest->n - n - 1) : SLICE_NULL;
    return line;
}

/* With one --group the lines may leave the group out. The first line shows whether they do. */
static bool read_plan(struct reset *reset)
{
    struct arena *arena = client_arena(reset->client);
    const char *path = reset->options->value[GROUP_OPTION_FROM_FILE];
    struct slice text = SLICE_NULL, first, rest;
    size_t lines = 1, number = 0;
    bool lacks_group = reset->options->group_count == 1;
    struct group_plan_line line;
    if (!read_reset_file(reset, arena, path, &text)) return false;
    for (size_t i = 0; i < text.n; i++) lines += text.p[i] == '\n' || text.p[i] == '\r';
    rest = text;
    do first = str_trim(next_reset_line(&rest));
    while (first.n == 0 && !slice_is_null(rest));
    reset->has_group =
        !lacks_group || (!group_text_parse_line(first, false, arena, &line) && group_text_parse_line(first, true, arena, &line));
    reset->lines = arena_calloc(arena, lines, sizeof *reset->lines);
    for (rest = text; !slice_is_null(rest); number++) {
        struct slice at = next_reset_line(&rest);
        if (str_trim(at).n == 0) continue;
        if (!group_text_parse_line(at, reset->has_group, arena, &reset->lines[reset->line_count++]))
            return !cli_failed(&reset->options->command, "%s:%zu: not %sTOPIC,PARTITION,OFFSET", path, number + 1,
                               reset->has_group ? "GROUP," : "");
    }
    return true;
}

static bool take_plan(struct reset *reset)
{
    for (size_t i = 0; i < reset->line_count; i++)
        if (!reset->has_group || slice_equal(reset->lines[i].group, reset->group))
            group_rows_add(&reset->rows, reset->lines[i].topic, reset->lines[i].partition)->target = reset->lines[i].offset;
    return reset->rows.count > 0 ||
           !cli_failed(&reset->options->command, "the file has no offsets for group %.*s", SLICE_ARG(reset->group));
}

/* ---- which partitions ---------------------------------------------------------------------------------------------- */

static bool take_committed(struct reset *reset, struct group_rows *rows)
{
    enum kafka_error error = (reset->is_share ? group_fetch_share_offsets : group_fetch_offsets)(reset->client, reset->group, rows);
    if (error == KAFKA_GROUP_ID_NOT_FOUND && reset->is_share) error = KAFKA_NONE;
    group_rows_sort(rows);
    return !error || !group_command_complain_of(reset->options, reset->client, reset->group, error);
}

static bool take_topics(struct reset *reset)
{
    for (size_t i = 0; i < reset->options->topic_count; i++) {
        const struct group_scope *scope = &reset->options->topics[i];
        enum kafka_error error = group_add_scope(reset->client, scope, &reset->rows);
        if (error) return !group_command_complain_of(reset->options, reset->client, scope->topic, error);
    }
    return true;
}

static bool take_partitions(struct reset *reset)
{
    bool is_fine = reset->options->reset == GROUP_OPTION_FROM_FILE ? take_plan(reset)
                   : reset->options->topic_count                   ? take_topics(reset)
                                                                   : take_committed(reset, &reset->rows);
    if (!is_fine) return false;
    group_rows_sort(&reset->rows);
    enum kafka_error error = group_find_leaders(reset->client, &reset->rows);
    if (error) return !group_command_complain_of(reset->options, reset->client, reset->group, error);
    for (size_t i = 0; i < reset->rows.count; i++) {
        const struct group_row *row = &reset->rows.at[i];
        if (row->leader >= 0) continue;
        cli_set_error(row->leader == LEADER_NONE ? KAFKA_LEADER_NOT_AVAILABLE : KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        is_fine = !cli_failed(&reset->options->command, "group %.*s: partition %.*s-%d %s", SLICE_ARG(reset->group), SLICE_ARG(row->topic),
                              row->partition, row->leader == LEADER_NONE ? "has no leader" : "does not exist");
    }
    return is_fine;
}

/* ---- which offsets ------------------------------------------------------------------------------------------------- */

static bool ask_offsets(struct reset *reset, int64_t timestamp)
{
    struct progress *progress = progress_begin("asking the leaders of %zu partitions", reset->rows.count);
    enum kafka_error error = group_ask_offsets(reset->client, &reset->rows, timestamp);
    progress_end(progress);
    return !error || !group_command_complain_of(reset->options, reset->client, reset->group, error);
}

static bool aim_at(struct reset *reset, int64_t timestamp)
{
    if (!ask_offsets(reset, timestamp)) return false;
    for (size_t i = 0; i < reset->rows.count; i++) reset->rows.at[i].target = reset->rows.at[i].found;
    return true;
}

/* Times below 0 become 0, because ListOffsets gives them another meaning. If no record is that new, the target is the end of the log. */
static bool aim_at_time(struct reset *reset, int64_t time_ms)
{
    const char *note = units_future_note(reset->rows.arena, time_ms, env_wall_ms(client_env(reset->client)));
    if (note && reset->options->refuses_future && !MUTANT("reset_accepts_future"))
        return !cli_failed(&reset->options->command, "%s. The group would skip all records; if you want that, use --to latest", note);
    if (note) cli_note(&reset->options->command, "%s", note);
    if (!aim_at(reset, max_i64(time_ms, 0)) || !ask_offsets(reset, OFFSETS_LATEST)) return false;
    for (size_t i = 0; i < reset->rows.count; i++)
        if (reset->rows.at[i].target == ROW_UNKNOWN) reset->rows.at[i].target = reset->rows.at[i].found;
    return true;
}

static bool take_current(struct reset *reset)
{
    struct group_rows committed = {.arena = client_arena(reset->client)};
    if (!take_committed(reset, &committed)) return false;
    for (size_t i = 0; i < reset->rows.count; i++) {
        struct group_row *row = &reset->rows.at[i];
        const struct group_row *is = group_rows_find(&committed, row->topic, row->partition);
        row->committed = is ? is->committed : ROW_UNKNOWN;
        row->share_lag = is ? is->share_lag : ROW_UNKNOWN;
    }
    return true;
}

/* Like Kafka's tool this does not clamp the offset to the log: it is committed already, and may be committed again. */
static bool aim_at_current(struct reset *reset)
{
    if (!take_current(reset) || !aim_at(reset, OFFSETS_LATEST)) return false;
    for (size_t i = 0; i < reset->rows.count; i++)
        if (reset->rows.at[i].committed != ROW_UNKNOWN) reset->rows.at[i].target = reset->rows.at[i].committed;
    return true;
}

static bool shift(struct reset *reset)
{
    bool is_fine = take_current(reset);
    for (size_t i = 0; is_fine && i < reset->rows.count; i++) {
        struct group_row *row = &reset->rows.at[i];
        row->target = saturating_add_i64(row->committed, reset->options->number);
        if (row->committed == ROW_UNKNOWN)
            is_fine = !cli_failed(&reset->options->command, "group %.*s: partition %.*s-%d has no offset that could be shifted",
                                  SLICE_ARG(reset->group), SLICE_ARG(row->topic), row->partition);
    }
    return is_fine;
}

/* Replaces targets that are not in the log by the nearest offset that is. */
static bool clamp(struct reset *reset)
{
    if (!ask_offsets(reset, OFFSETS_EARLIEST)) return false;
    for (size_t i = 0; i < reset->rows.count; i++) reset->rows.at[i].start = reset->rows.at[i].found;
    if (!ask_offsets(reset, OFFSETS_LATEST)) return false;
    for (size_t i = 0; i < reset->rows.count; i++) {
        struct group_row *row = &reset->rows.at[i];
        int64_t wanted = row->target;
        if (!MUTANT("cli_reset_leaves_the_log")) row->target = max_i64(min_i64(wanted, row->found), row->start);
        if (row->target != wanted)
            (void)cli_failed(&reset->options->command, "%.*s-%d has no offset %lld: using %lld instead", SLICE_ARG(row->topic),
                             row->partition, (long long)wanted, (long long)row->target);
    }
    return true;
}

/* Whether an offset could be as large as a time in milliseconds, which is how JSON has it. The rows have the ends of their logs. */
static bool has_long_log(const struct reset *reset)
{
    for (size_t i = 0; i < reset->rows.count; i++)
        if (reset->rows.at[i].found >= UNITS_BARE_TIME_MIN) return true;
    return false;
}

static bool aim(struct reset *reset)
{
    const struct group_options *options = reset->options;
    enum group_option how = options->reset;
    int64_t now_ms = env_wall_ms(client_env(reset->client));
    if (how == GROUP_OPTION_TO_EARLIEST) return aim_at(reset, OFFSETS_EARLIEST);
    if (how == GROUP_OPTION_TO_LATEST) return aim_at(reset, OFFSETS_LATEST);
    if (how == GROUP_OPTION_TO_CURRENT) return aim_at_current(reset);
    if (how == GROUP_OPTION_TO_DATETIME) return aim_at_time(reset, options->number);
    if (how == GROUP_OPTION_BY_DURATION) {
        int64_t then_ms = 0;
        return aim_at_time(reset, ckd_sub(&then_ms, now_ms, options->number) ? INT64_MAX : then_ms);
    }
    if (how == GROUP_OPTION_TO_OFFSET && options->is_offset_or_time && options->number >= UNITS_BARE_TIME_MIN &&
        options->number < UNITS_BARE_TIME_MAX) {
        if (!ask_offsets(reset, OFFSETS_LATEST)) return false;
        if (!has_long_log(reset)) {
            cli_note(&options->command, "no log is that long, so %lld is taken as the time %s", (long long)options->number,
                     units_time_text(reset->rows.arena, options->number));
            return aim_at_time(reset, options->number);
        }
    }
    if (how == GROUP_OPTION_TO_OFFSET)
        for (size_t i = 0; i < reset->rows.count; i++) reset->rows.at[i].target = options->number;
    return (how != GROUP_OPTION_SHIFT_BY || shift(reset)) && clamp(reset);
}

/* ---- doing it ------------------------------------------------------------------------------------------------------ */

/* A group that does not exist counts as one without members: the first commit creates it. */
static bool is_inactive(struct reset *reset)
{
    struct group_description described = {0};
    struct progress *progress = progress_begin("waiting for the coordinator");
    enum kafka_error error =
        (reset->options->takes_share_groups ? group_describe_any : group_describe)(reset->client, reset->group, &described);
    const struct describe_groups_response_groups *group = described.group;
    progress_end(progress);
    reset->is_share = error ? reset->options->is_new_share_group : group_is_share(group);
    if (error == KAFKA_GROUP_ID_NOT_FOUND) return true;
    if (!error && reset->options->is_new_share_group && !reset->is_share)
        return !cli_failed(&reset->options->command, "group %.*s exists, and is no share group", SLICE_ARG(reset->group));
    if (error) return !group_command_complain_of(reset->options, reset->client, reset->group, error);
    if (slice_equal_str(group->group_state, "Empty")) return true;
    reset->is_excused = reset->options->style == GROUP_STYLE_KAFKA;
    if (reset->is_excused)
        terminal_printf(stdout, "\nError: Assignments can only be reset if the group '%.*s' is inactive, but the current state is %.*s.\n",
                        SLICE_ARG(table_printable(reset->rows.arena, reset->group)), SLICE_ARG(group->group_state));
    return !cli_failed(&reset->options->command, "group %.*s is %.*s (members: %d): its offsets can be reset only while it has none",
                       SLICE_ARG(reset->group), SLICE_ARG(group->group_state), group->members_count);
}

static bool commit_reset(struct reset *reset)
{
    if (reset->rows.count == 0) return true;
    struct progress *progress = progress_begin("waiting for the coordinator");
    enum kafka_error error = (reset->is_share ? group_commit_shares : group_commit)(reset->client, reset->group, &reset->rows);
    progress_end(progress);
    if (!error) return true;
    if (error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_NON_EMPTY_GROUP)
        return !cli_failed(&reset->options->command, "group %.*s has members again: its offsets can be reset only while it has none",
                           SLICE_ARG(reset->group));
    for (size_t i = 0; i < reset->rows.count; i++) {
        const struct group_row *row = &reset->rows.at[i];
        if (row->error)
            (void)cli_failed(&reset->options->command, "group %.*s: partition %.*s-%d: %s", SLICE_ARG(reset->group), SLICE_ARG(row->topic),
                             row->partition, kafka_error_message(row->error));
    }
    return !group_command_complain_of(reset->options, reset->client, reset->group, error);
}

bool group_reset_make_plan(struct client *client, const struct group_options *options, struct group_reset_plan *plan)
{
    struct reset reset = {.client = client, .options = options, .group = options->groups[0], .rows = {.arena = client_arena(client)}};
    bool is_planned = (options->reset != GROUP_OPTION_FROM_FILE || read_plan(&reset)) && is_inactive(&reset) && take_partitions(&reset) &&
                      aim(&reset) && take_current(&reset);
    if (is_planned && reset.is_share) is_planned = ask_offsets(&reset, OFFSETS_LATEST);
    for (size_t i = 0; reset.is_share && i < reset.rows.count; i++) reset.rows.at[i].end = reset.rows.at[i].found;
    *plan = (struct group_reset_plan){reset.rows, reset.is_share};
    return is_planned;
}

bool group_reset_commit_plan(struct client *client, const struct group_options *options, const struct group_reset_plan *plan)
{
    return commit_reset(
        &(struct reset){.client = client, .options = options, .group = options->groups[0], .rows = plan->rows, .is_share = plan->is_share});
}

/* A file must have the group's very name, to be read again. */
static void print_exported_line(struct slice line, struct arena *arena)
{
    if (isatty(STDOUT_FILENO)) line = table_printable(arena, line);
    (void)printf("%.*s\n", SLICE_ARG(line));
}

static void show(struct reset *reset, struct table *table)
{
    struct arena *arena = client_arena(reset->client);
    for (size_t i = 0; i < reset->rows.count; i++) {
        const struct group_row *row = &reset->rows.at[i];
        struct group_plan_line line = {.topic = row->topic, .partition = row->partition, .offset = row->target};
        if (reset->options->group_count != 1) line.group = reset->group;
        if (reset->options->has[GROUP_OPTION_EXPORT]) {
            print_exported_line(group_text_print_line(&line, arena), arena);
            continue;
        }
        table_put(table, reset->group);
        table_put(table, row->topic);
        table_put_number(table, row->partition);
        table_put_number(table, row->target);
    }
}

int group_command_reset(struct client *client, const struct group_options *options)
{
    struct arena *arena = client_arena(client);
    struct reset reset = {.client = client, .options = options};
    struct slice *groups = NULL;
    struct table table;
    size_t count = 0;
    if (options->reset == GROUP_OPTION_FROM_FILE && !read_plan(&reset)) return 1;
    int status = !group_command_groups(client, options, &groups, &count);
    table_begin(&table, arena, "GROUP,TOPIC,PARTITION,NEW-OFFSET");
    for (size_t i = 0; i < count; i++) {
        reset.group = groups[i];
        reset.is_excused = false;
        reset.rows = (struct group_rows){.arena = arena};
        bool is_done = is_inactive(&reset) && take_partitions(&reset) && aim(&reset);
        if (is_done && (options->has[GROUP_OPTION_EXECUTE] || MUTANT("cli_reset_needs_no_execute"))) is_done = commit_reset(&reset);
        if (is_done) show(&reset, &table);
        status |= !is_done && !reset.is_excused;
    }
    if (!options->has[GROUP_OPTION_EXPORT])
        group_table_print(&table, GROUP_TABLE_RESULTS, options->style);
    else if (options->style == GROUP_STYLE_KAFKA)
        (void)printf("\n");
    if (!options->has[GROUP_OPTION_EXECUTE]) (void)fprintf(stderr, "Nothing was changed: that takes --execute.\n");
    return status;
}
