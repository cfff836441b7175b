/* `skiff consumer-groups --describe`: the offsets and the lag of a group, its members, its state. */
#include "broker/cli/command/progress.h"
#include "broker/cli/groups/group_commands.h"
#include "broker/cli/groups/group_report.h"
#include "broker/client/group_questions.h"
#include "proto/errors.h"

#include <stdio.h>

/* ---- members ------------------------------------------------------------------------------------------------------- */

static void take_members(struct client *client, struct group_report *report)
{
    const struct describe_groups_response_groups *group = report->group;
    report->member_count = (size_t)group->members_count;
    report->members = arena_calloc(client_arena(client), report->member_count, sizeof *report->members);
    for (size_t i = 0; i < report->member_count; i++) {
        struct group_report_member *to = &report->members[i];
        to->member = &group->members[i];
        if (group_has_readers(group->protocol_type)) to->assignment = group_parse_assignment(client, to->member->member_assignment);
        if (report->consumer) to->target = group_convert_assignment(report->arena, &report->consumer->members[i].target_assignment);
    }
}

/* ---- offsets ------------------------------------------------------------------------------------------------------- */

/* Finds ends and lags. What cannot be found out stays unknown. */
static void measure_group(struct client *client, struct group_rows *rows, bool is_verbose)
{
    if (group_find_leaders(client, rows)) return;
    (void)group_ask_offsets(client, rows, OFFSETS_LATEST);
    for (size_t i = 0; i < rows->count; i++) {
        struct group_row *row = &rows->at[i];
        row->end = row->found;
        if (row->end == ROW_UNKNOWN || row->committed == ROW_UNKNOWN) continue;
        if (row->committed >= row->end)
            row->lag_ms = 0;
        else if (is_verbose)
            group_find_next_record(client, row);
    }
}

/* ---- putting it together ------------------------------------------------------------------------------------------- */

static int describe_offsets(struct client *client, const struct group_options *options, struct group_report *report, bool is_verbose)
{
    enum kafka_error error = group_fetch_offsets(client, report->group->group_id, &report->rows);
    if (error) return group_command_complain_of(options, client, report->group->group_id, error);
    group_add_assigned(client, report->group, &report->rows);
    group_rows_sort(&report->rows);
    struct progress *progress = progress_begin("measuring the lag of %zu partitions", report->rows.count);
    measure_group(client, &report->rows, is_verbose);
    progress_end(progress);
    group_report_print_offsets(report, is_verbose);
    return 0;
}

static int describe_group(struct client *client, const struct group_options *options, struct slice group)
{
    struct arena *arena = client_arena(client);
    struct group_report report = {.arena = arena, .style = options->style, .rows = {.arena = arena}};
    bool is_verbose = options->has[GROUP_OPTION_VERBOSE];
    struct group_description described;
    struct progress *progress = progress_begin("waiting for the coordinator");
    enum kafka_error error = group_describe(client, group, &described);
    progress_end(progress);
    if (error == KAFKA_GROUP_ID_NOT_FOUND && options->style == GROUP_STYLE_KAFKA) {
        (void)printf("\nError: Consumer group '%.*s' does not exist.\n", SLICE_ARG(table_printable(arena, group)));
        return 0;
    }
    if (error) return group_command_complain_of(options, client, group, error);
    report.group = described.group;
    report.consumer = described.consumer;
    report.coordinator = client_find_node(client, described.coordinator);
    take_members(client, &report);
    if (options->has[GROUP_OPTION_STATE])
        group_report_print_state(&report, is_verbose);
    else if (options->has[GROUP_OPTION_MEMBERS])
        group_report_print_members(&report, is_verbose);
    else
        return describe_offsets(client, options, &report, is_verbose);
    return 0;
}

int group_command_describe(struct client *client, const struct group_options *options)
{
    struct slice *groups = NULL;
    size_t count = 0;
    int status = !group_command_groups(client, options, &groups, &count);
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && options->style == GROUP_STYLE_SKIFF) (void)printf("\n");
        status |= describe_group(client, options, groups[i]);
    }
    return status;
}
