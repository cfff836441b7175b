#include "broker/cli/groups/group_report.h"

#include "broker/cli/command/table.h"
#include "broker/cli/command/units.h"
#include "common/array.h"
#include "common/os/terminal.h"

#include <stdio.h>
#include <stdlib.h>

#define UNKNOWN SLICE_LITERAL("-")

/* ---- offsets ------------------------------------------------------------------------------------------------------- */

static int64_t lag_of(const struct group_row *row)
{
    if (row->committed == ROW_UNKNOWN || row->end == ROW_UNKNOWN) return ROW_UNKNOWN;
    return row->end > row->committed ? row->end - row->committed : 0;
}

static void put_owner(struct table *table, const struct describe_groups_response_members *owner)
{
    table_put(table, owner ? owner->member_id : UNKNOWN);
    table_put(table, owner ? table_or_dash(owner->client_host) : UNKNOWN);
    table_put(table, owner ? table_or_dash(owner->client_id) : UNKNOWN);
}

static struct slice seconds_of(struct arena *arena, int64_t ms)
{
    return ms == ROW_UNKNOWN ? UNKNOWN : arena_printf(arena, "%lld.%lld", (long long)ms / 1000, (long long)ms % 1000 / 100);
}

static void print_offsets(const struct group_report *report, bool is_verbose)
{
    /* The lag in time comes last, so that scripts find Kafka's columns in their places. */
    bool is_json = report->style == GROUP_STYLE_JSON, is_wide = is_verbose && report->style != GROUP_STYLE_SKIFF;
    struct table table;
    table_begin(&table, report->arena,
                ARENA_TEXT(report->arena, "GROUP,TOPIC,PARTITION,%sCURRENT-OFFSET,LOG-END-OFFSET,LAG,%sCONSUMER-ID,HOST,CLIENT-ID%s",
                           is_wide ? "LEADER-EPOCH," : "", is_verbose && !is_wide ? "LAG-SECONDS," : "",
                           !is_wide  ? ""
                           : is_json ? ",LAG-MS"
                                     : ",LAG-SECONDS"));
    for (size_t i = 0; i < report->rows.count; i++) {
        const struct group_row *row = &report->rows.at[i];
        table_put(&table, report->group->group_id);
        table_put(&table, row->topic);
        table_put_number(&table, row->partition);
        if (is_wide) table_put_number(&table, row->committed_epoch);
        table_put_number(&table, row->committed);
        table_put_number(&table, row->end);
        table_put_number(&table, lag_of(row));
        if (is_verbose && !is_wide) table_put(&table, seconds_of(report->arena, row->lag_ms));
        put_owner(&table, row->owner);
        if (is_wide && is_json) table_put_number(&table, row->lag_ms);
        if (is_wide && !is_json) table_put(&table, seconds_of(report->arena, row->lag_ms));
    }
    group_table_print(&table, GROUP_TABLE_OFFSETS, report->style);
}

/* ---- members ------------------------------------------------------------------------------------------------------- */

struct slice group_report_assignment(struct arena *arena, const struct consumer_protocol_assignment *assignment)
{
    struct slice text = SLICE_NULL;
    for (int32_t t = 0; assignment && t < assignment->assigned_partitions_count; t++) {
        const struct consumer_protocol_assignment_assigned_partitions *of = &assignment->assigned_partitions[t];
        if (of->partitions_count) qsort(of->partitions, (size_t)of->partitions_count, sizeof *of->partitions, compare_i32);
        for (int32_t p = 0; p < of->partitions_count; p++) {
            const char *separator = p > 0 ? "," : text.n > 0 ? ";" : "";
            text = arena_printf(arena, "%.*s%s%.*s%s%d", SLICE_ARG(text), separator, p ? 0 : (int)of->topic.n, (const char *)of->topic.p,
                                p ? "" : ":", of->partitions[p]);
        }
    }
    return table_or_dash(text);
}

static int64_t partition_count(const struct consumer_protocol_assignment *assignment)
{
    int64_t count = 0;
    for (int32_t t = 0; assignment && t < assignment->assigned_partitions_count; t++)
        count += assignment->assigned_partitions[t].partitions_count;
    return count;
}

static bool has_instances(const struct group_report *report)
{
    for (size_t i = 0; i < report->member_count; i++)
        if (report->members[i].member->group_instance_id.n > 0) return true;
    return false;
}

/* Whether members of both protocols are there. */
static bool is_group_migrating(const struct consumer_group_describe_response_groups *consumer)
{
    for (int32_t i = 1; consumer && i < consumer->members_count; i++)
        if (consumer->members[i].member_type != consumer->members[0].member_type) return true;
    return false;
}

static struct slice epoch_text(const struct group_report *report, int32_t epoch) { return arena_printf(report->arena, "%d", epoch); }

/* A classic group has no epochs and no target. Kafka shows them as unknown, too. */
static void print_members(const struct group_report *report, bool is_verbose)
{
    const struct consumer_group_describe_response_groups *consumer = report->consumer;
    bool has_instance = has_instances(report), is_migrating = is_group_migrating(consumer);
    struct table table;
    table_begin(&table, report->arena,
                ARENA_TEXT(report->arena, "GROUP,CONSUMER-ID,%sHOST,CLIENT-ID,#PARTITIONS%s%s", has_instance ? "GROUP-INSTANCE-ID," : "",
                           is_verbose ? ",CURRENT-EPOCH,CURRENT-ASSIGNMENT,TARGET-EPOCH,TARGET-ASSIGNMENT" : "",
                           is_verbose && is_migrating ? ",UPGRADED" : ""));
    for (size_t i = 0; i < report->member_count; i++) {
        const struct describe_groups_response_members *member = report->members[i].member;
        table_put(&table, report->group->group_id);
        table_put(&table, member->member_id);
        if (has_instance) table_put(&table, table_or_dash(member->group_instance_id));
        table_put(&table, table_or_dash(member->client_host));
        table_put(&table, table_or_dash(member->client_id));
        table_put(&table, arena_printf(report->arena, "%lld", (long long)partition_count(report->members[i].assignment)));
        if (!is_verbose) continue;
        table_put(&table, consumer ? epoch_text(report, consumer->members[i].member_epoch) : UNKNOWN);
        table_put(&table, group_report_assignment(report->arena, report->members[i].assignment));
        table_put(&table, consumer ? epoch_text(report, consumer->assignment_epoch) : UNKNOWN);
        table_put(&table, group_report_assignment(report->arena, report->members[i].target));
        if (consumer && is_migrating) table_put(&table, slice_str(consumer->members[i].member_type ? "true" : "false"));
    }
    group_table_print(&table, GROUP_TABLE_MEMBERS, report->style);
}

/* ---- the group ----------------------------------------------------------------------------------------------------- */

static void print_reason(struct arena *arena, const struct describe_groups_response_rebalance_reasons *reason)
{
    terminal_printf(stdout, "  %s  generation %d: %.*s", units_time_text(arena, reason->wall_ms), reason->generation,
                    SLICE_ARG(reason->cause));
    if (reason->member.n) terminal_printf(stdout, " (%.*s)", SLICE_ARG(table_printable(arena, reason->member)));
    if (reason->gap_ms > 0) (void)printf(", not heard of for %lld ms", (long long)reason->gap_ms);
    if (reason->told.n) terminal_printf(stdout, "; it said: %.*s", SLICE_ARG(table_printable(arena, reason->told)));
    (void)printf("\n");
}

static void print_reasons(const struct group_report *report)
{
    const struct describe_groups_response_groups *group = report->group;
    terminal_printf(stdout, "\nWhy the last rebalances happened, the newest first%s\n",
                    group->rebalance_reasons_count ? ":" : ": the coordinator knows of none since it took office.");
    for (int32_t i = 0; i < group->rebalance_reasons_count; i++) print_reason(report->arena, &group->rebalance_reasons[i]);
}

/* Remarks for people go to stderr, so that programs can read the tables. */
static void remark(const struct describe_groups_response_groups *group)
{
    (void)fflush(stdout);
    if (group->members_count == 0)
        terminal_printf(stderr, "Consumer group '%.*s' has no active members.\n", SLICE_ARG(group->group_id));
    else if (!slice_equal_str(group->group_state, "Stable"))
        terminal_printf(stderr, "Consumer group '%.*s' is rebalancing.\n", SLICE_ARG(group->group_id));
}

static void print_summary(const struct group_report *report)
{
    const struct describe_groups_response_groups *group = report->group;
    terminal_printf(stdout, "%.*s: %.*s, %zu members, protocol %.*s (%.*s), coordinator %d\n\n", SLICE_ARG(group->group_id),
                    SLICE_ARG(group->group_state), report->member_count, SLICE_ARG(table_or_dash(group->protocol_data)),
                    SLICE_ARG(table_or_dash(group->protocol_type)), report->coordinator->id);
}

void group_report_print_offsets(const struct group_report *report, bool is_verbose)
{
    remark(report->group);
    bool has_extras = is_verbose && report->style == GROUP_STYLE_SKIFF;
    if (has_extras) print_summary(report);
    print_offsets(report, is_verbose);
    if (!has_extras) return;
    if (report->member_count) {
        (void)printf("\n");
        print_members(report, true);
    }
    print_reasons(report);
}

void group_report_print_members(const struct group_report *report, bool is_verbose)
{
    remark(report->group);
    print_members(report, is_verbose);
}

void group_report_print_state(const struct group_report *report, bool is_verbose)
{
    bool is_kafkas = report->style == GROUP_STYLE_KAFKA, has_epochs = (is_kafkas || report->consumer) && is_verbose;
    const struct describe_groups_response_groups *group = report->group;
    const struct client_node *node = report->coordinator;
    struct table table;
    remark(group);
    table_begin(&table, report->arena,
                ARENA_TEXT(report->arena, "GROUP,COORDINATOR (ID),ASSIGNMENT-STRATEGY,STATE,%s#MEMBERS",
                           has_epochs ? "GROUP-EPOCH,TARGET-ASSIGNMENT-EPOCH," : ""));
    table_put(&table, group->group_id);
    table_put(&table, arena_printf(report->arena, is_kafkas ? "%s:%u  (%d)" : "%s:%u (%d)", node->host, node->port, node->id));
    table_put(&table, table_or_dash(group->protocol_data));
    table_put(&table, group->group_state);
    if (has_epochs) {
        table_put(&table, report->consumer ? epoch_text(report, report->consumer->group_epoch) : UNKNOWN);
        table_put(&table, report->consumer ? epoch_text(report, report->consumer->assignment_epoch) : UNKNOWN);
    }
    table_put(&table, arena_printf(report->arena, "%d", group->members_count));
    group_table_print(&table, GROUP_TABLE_STATE, report->style);
    if (is_verbose && report->style == GROUP_STYLE_SKIFF) print_reasons(report);
}
