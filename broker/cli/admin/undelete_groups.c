/* See undelete_groups.h. */
#include "broker/cli/admin/undelete_groups.h"

#include "broker/cli/admin/topic_lookup.h"
#include "broker/cli/command/list_gaps.h"
#include "broker/cli/command/table.h"
#include "broker/client/group_questions.h"
#include "common/checked.h"
#include "common/reader.h"
#include "common/str.h"
#include "proto/codec.h"

static size_t list_groups(struct tool *tool, struct group_listing **groups)
{
    size_t count = 0;
    if (!group_list(tool->client, groups, &count))
        cli_note(&tool->command, "some groups cannot be checked, and may skip records: %s", client_reason(tool->client));
    else
        (void)list_gaps_note_coordinator(&tool->command, tool->client, COORDINATORS_OF_GROUPS);
    return count;
}

/* ---- running consumers ---- */

static bool has_topic_name(const struct slice *names, int32_t count, const char *topic)
{
    for (int32_t i = 0; i < count; i++)
        if (slice_equal_str(names[i], topic)) return true;
    return false;
}

/* Later versions of a subscription only add to version 0. */
static bool is_member_subscribed(struct client *client, const struct group_description *described, int32_t index, const char *topic)
{
    const struct consumer_group_describe_response_members *member = described->consumer ? &described->consumer->members[index] : NULL;
    if (member) return has_topic_name(member->subscribed_topic_names, member->subscribed_topic_names_count, topic);
    struct consumer_protocol_subscription subscription = {0};
    struct reader r = reader_make(described->group->members[index].member_metadata);
    (void)reader_i16(&r);
    bool is_read = reader_ok(&r) && codec_decode(KMSG_CONSUMER_PROTOCOL_SUBSCRIPTION, 0, &r, client_arena(client), &subscription) == ERR_OK;
    return is_read && has_topic_name(subscription.topics, subscription.topics_count, topic);
}

static bool is_member_assigned(struct client *client, const struct describe_groups_response_members *member, const char *topic)
{
    const struct consumer_protocol_assignment *assignment = group_parse_assignment(client, member->member_assignment);
    for (int32_t i = 0; assignment && i < assignment->assigned_partitions_count; i++)
        if (slice_equal_str(assignment->assigned_partitions[i].topic, topic) && assignment->assigned_partitions[i].partitions_count > 0)
            return true;
    return false;
}

/* A classic group shows neither subscriptions nor assignments while it rebalances, so that is waited for. */
static bool does_group_read(struct tool *tool, struct slice group, const char *topic, int64_t began_us)
{
    struct client *client = tool->client;
    enum kafka_error error = KAFKA_NONE;
    struct group_description described = {0};
    bool is_rebalancing = false;
    do {
        error = group_describe_any(client, group, &described);
        is_rebalancing =
            !error && !described.consumer && str_ends_with(TEXT_OF_SLICE(client_arena(client), described.group->group_state), "Rebalance");
    } while (is_rebalancing && client_may_try_again(client, began_us));
    if (is_rebalancing || (error && error != KAFKA_GROUP_ID_NOT_FOUND))
        cli_note(&tool->command, "group %.*s cannot be checked, and may skip records: %s", SLICE_ARG(table_printable(tool->arena, group)),
                 error ? kafka_error_name(error) : "it is still rebalancing");
    if (error) return false;
    for (int32_t i = 0; i < described.group->members_count; i++)
        if (is_member_assigned(client, &described.group->members[i], topic) || is_member_subscribed(client, &described, i, topic))
            return true;
    return false;
}

bool undelete_check_no_consumer_runs(struct tool *tool, const char *topic)
{
    struct group_listing *groups = NULL;
    size_t count = list_groups(tool, &groups);
    int64_t began_us = client_now_us(tool->client);
    bool is_clear = true;
    for (size_t i = 0; i < count; i++)
        if (!slice_equal_str(groups[i].state, "Empty") && does_group_read(tool, groups[i].group, topic, began_us))
            is_clear = TOOL_FAIL(tool, "%s: the running consumers of group %.*s could skip records. Stop them, and try again", topic,
                                 SLICE_ARG(table_printable(tool->arena, groups[i].group)));
    return is_clear;
}

/* ---- offsets ---- */

/* Where the records end that came back. Producers may have appended since, but only in the leader's epoch. */
static int64_t ask_for_undeleted_end(struct tool *tool, struct slice topic, const struct metadata_response_partitions *partition)
{
    struct admin_partition asked = {.topic = topic, .index = partition->partition_index};
    int64_t end = 0;
    enum kafka_error error =
        admin_epoch_end(tool->client, partition->leader_id, asked, partition->leader_epoch, partition->leader_epoch - 1, &end);
    return error ? ROW_UNKNOWN : max_i64(end, 0);
}

/* Fills `ends` with a row for each partition that has answered. Returns false if more than `offline_count` have not. */
static bool ask_for_undeleted_ends(struct tool *tool, const char *name, int32_t offline_count, struct group_rows *ends)
{
    const struct metadata_response *metadata = topic_lookup_all(tool);
    const struct metadata_response_topics *topic = metadata ? topic_lookup(metadata, slice_str(name)) : NULL;
    ends->count = 0;
    for (int32_t i = 0; topic && i < topic->partitions_count; i++) {
        int64_t end = ask_for_undeleted_end(tool, topic->name, &topic->partitions[i]);
        if (end != ROW_UNKNOWN) group_rows_add(ends, topic->name, topic->partitions[i].partition_index)->end = end;
    }
    return topic && (int64_t)ends->count + offline_count >= topic->partitions_count;
}

static bool lower_offsets_of_group(struct tool *tool, const struct group_listing *listing, const struct group_rows *ends)
{
    struct group_rows committed = {.arena = tool->arena}, lowered = {.arena = tool->arena};
    bool is_share = slice_equal_str(listing->protocol_type, "share");
    struct slice shown = table_printable(tool->arena, listing->group);
    enum kafka_error error = (is_share ? group_fetch_share_offsets : group_fetch_offsets)(tool->client, listing->group, &committed);
    for (size_t i = 0; !error && i < committed.count; i++) {
        const struct group_row *row = &committed.at[i], *log = group_rows_find(ends, row->topic, row->partition);
        if (log && row->committed > log->end) group_rows_add(&lowered, row->topic, row->partition)->target = log->end;
    }
    group_rows_sort(&lowered);
    if (lowered.count > 0) error = (is_share ? group_commit_shares : group_commit)(tool->client, listing->group, &lowered);
    if (error && lowered.count == 0)
        return TOOL_FAIL(tool, "cannot check the offsets of group %.*s: %s", SLICE_ARG(shown), kafka_error_name(error));
    for (size_t i = 0; i < lowered.count; i++)
        cli_note(&tool->command, "group %.*s had read more of partition %d than came back: %s %lld", SLICE_ARG(shown),
                 lowered.at[i].partition,
                 error ? "stop its consumers, and use `skiff group reset` to set it to offset" : "its offset is lowered to",
                 (long long)lowered.at[i].target);
    return error == KAFKA_NONE;
}

bool undelete_lower_offsets(struct tool *tool, const char *topic, int32_t offline_count)
{
    struct group_rows ends = {.arena = tool->arena};
    struct group_listing *groups = NULL;
    int64_t began_us = client_now_us(tool->client);
    bool is_done = false;
    do {
        is_done = ask_for_undeleted_ends(tool, topic, offline_count, &ends);
    } while (!is_done && client_may_try_again(tool->client, began_us));
    if (!is_done)
        tool_report_failure(tool,
                            "%s is back, but some partitions have no leader yet. Before consumers start, compare their offsets with the "
                            "ends: skiff group describe",
                            topic);
    for (size_t i = 0, count = list_groups(tool, &groups); i < count; i++) is_done &= lower_offsets_of_group(tool, &groups[i], &ends);
    return is_done;
}
