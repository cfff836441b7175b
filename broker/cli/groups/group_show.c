#include "broker/cli/groups/group_show.h"

#include "broker/cli/admin/listing.h"
#include "broker/cli/command/list_gaps.h"
#include "broker/cli/command/progress.h"
#include "broker/cli/command/units.h"
#include "broker/cli/groups/group_options.h"
#include "broker/cli/groups/group_report.h"
#include "broker/cli/groups/group_trend.h"
#include "broker/client/views/diagnosis.h"
#include "common/checked.h"
#include "common/str.h"
#include "proto/rebalance_cause.h"

#include <math.h>

#define AGES_US       5000000 /* for all groups of a command */
#define REASONS_SHOWN 5
#define GROUP_TYPES   "classic,consumer,share,streams"

bool group_fail(struct tool *tool, struct slice name, enum kafka_error error)
{
    bool is_unanswered = error == KAFKA_COORDINATOR_NOT_AVAILABLE || error == KAFKA_REQUEST_TIMED_OUT;
    if (error == KAFKA_NON_EMPTY_GROUP) return TOOL_FAIL(tool, "group %.*s has members: stop them first", SLICE_ARG(name));
    return TOOL_FAIL_AS(tool, error, "%.*s: %s (%s)%s%s", SLICE_ARG(name), kafka_error_message(error), kafka_error_name(error),
                        is_unanswered ? "; " : "", is_unanswered ? client_reason(tool->client) : "");
}

bool group_look_up(struct tool *tool, const char *name, struct group_description *described)
{
    struct names all = {.arena = tool->arena};
    struct group_listing *listings = NULL;
    size_t count = 0;
    if (!tool_connect(tool)) return false;
    struct progress *progress = progress_begin("waiting for the coordinator");
    enum kafka_error error = group_describe_any(tool->client, slice_str(name), described);
    progress_end(progress);
    if (error != KAFKA_GROUP_ID_NOT_FOUND) return !error || group_fail(tool, slice_str(name), error);
    (void)group_list(tool->client, &listings, &count);
    for (size_t i = 0; i < count; i++) NAMES_ADD(&all, "%.*s", SLICE_ARG(listings[i].group));
    const char *nearest = names_nearest(&all, name);
    return TOOL_FAIL_AS(tool, KAFKA_GROUP_ID_NOT_FOUND, "there is no group %s%s", name,
                        nearest ? TEXT_OF(tool->arena, " (did you mean %s?)", nearest) : "");
}

/* ---- list ---- */

static enum kafka_error measure_shown_group(struct tool *tool, const struct group_description *described, const char *topic,
                                            int64_t *ages_left_us, struct group_lag *lag)
{
    enum kafka_error error = group_lag_load(tool->client, described->group, topic, lag);
    int64_t began_us = client_now_us(tool->client);
    if (!error) group_lag_judge(tool->client, lag, &(struct lag_budget){.until_us = began_us + *ages_left_us});
    *ages_left_us -= client_now_us(tool->client) - began_us;
    return error;
}

static bool list_one_group(struct listing *listing, const struct group_listing *group, bool has_lag, int64_t *ages_left_us)
{
    struct tool *tool = listing->tool;
    const char *topic = tool_value(tool, "--topic");
    struct group_description described;
    struct group_lag lag = {.records = ROW_UNKNOWN, .oldest_ms = ROW_UNKNOWN};
    if (!group_options_choose(tool->arena, group->state, tool_value(tool, "--state")) ||
        !group_options_choose(tool->arena, group->type, tool_value(tool, "--type")))
        return true;
    struct arena_mark mark = arena_mark(client_arena(tool->client));
    enum kafka_error error = KAFKA_NONE;
    if (has_lag) error = group_describe_any(tool->client, group->group, &described);
    if (has_lag && !error) error = measure_shown_group(tool, &described, topic, ages_left_us, &lag);
    int64_t members = has_lag && !error ? described.group->members_count : ROW_UNKNOWN;
    arena_rewind(client_arena(tool->client), mark);
    if ((topic && !error && lag.rows.count == 0) || error == KAFKA_GROUP_ID_NOT_FOUND) return true;
    listing_text(listing, group->group);
    listing_text(listing, group->type);
    listing_text(listing, group->state);
    listing_text(listing, group->protocol_type);
    if (!has_lag) return true;
    listing_number(listing, members);
    listing_number(listing, group_lag_total(&lag));
    listing_duration(listing, lag.oldest_ms);
    listing_text(listing, lag_verdict_name(lag.verdict));
    return !error || group_fail(tool, group->group, error);
}

bool group_show_list(struct tool *tool)
{
    struct names types = names_split(tool->arena, tool_value(tool, "--type"), ',');
    struct group_listing *groups = NULL;
    struct listing listing;
    size_t count = 0;
    int64_t ages_left_us = AGES_US;
    bool has_lag = cli_count(&tool->command, "--lag --topic") > 0;
    for (size_t i = 0; i < types.count; i++)
        if (!str_list_has(SLICE_LITERAL(GROUP_TYPES), slice_str(types.at[i])))
            return TOOL_MISUSED(tool, "--type takes any of " GROUP_TYPES);
    if (!group_options_are_states(tool_value(tool, "--state"))) return TOOL_MISUSED(tool, "--state takes any of " GROUP_STATE_NAMES);
    if (!tool_connect(tool)) return false;
    struct progress *progress = progress_begin("asking for groups");
    bool is_whole = group_list(tool->client, &groups, &count) ||
                    TOOL_FAIL(tool, "not every broker said which groups it coordinates: %s", client_reason(tool->client));
    listing_begin(&listing, tool,
                  has_lag ? "group,type,state,protocol_type:,members,lag,lag_ms:AGE,verdict" : "group,type,state,protocol_type:");
    for (size_t i = 0; i < count; i++) {
        progress_update(progress, (int64_t)i, (int64_t)count);
        is_whole &= list_one_group(&listing, &groups[i], has_lag, &ages_left_us);
    }
    progress_end(progress);
    bool has_gap = !is_whole || list_gaps_note_coordinator(&tool->command, tool->client, COORDINATORS_OF_GROUPS);
    listing_end(&listing, has_gap ? NULL : "No group matches.");
    if (ages_left_us < 0)
        cli_note(&tool->command, "there was no time for the ages of all groups: `skiff group describe` gives that of one");
    return is_whole;
}

/* ---- describe: partitions and members ---- */

static void begin_group_section(struct tool *tool, const char *key)
{
    if (tool->is_json) json_begin_array(&tool->json, key);
}

static void end_group_section(struct listing *listing)
{
    if (listing->cell_count) tool_print(listing->tool, "\n");
    listing_end(listing, NULL);
    if (listing->tool->is_json) json_end(&listing->tool->json);
}

static void print_group_partitions(struct tool *tool, const struct group_lag *lag, bool is_share)
{
    struct listing listing;
    begin_group_section(tool, "partitions");
    listing_begin(&listing, tool,
                  is_share ? "topic,partition,offset:START,end_offset:END,lag,lag_ms:AGE,member_id:,client_id:"
                           : "topic,partition,offset,end_offset:END,lag,lag_ms:AGE,member_id:,client_id");
    for (size_t i = 0; i < lag->rows.count; i++) {
        struct group_row row = lag->rows.at[i];
        listing_text(&listing, row.topic);
        listing_number(&listing, row.partition);
        listing_number(&listing, row.committed);
        listing_number(&listing, row.end);
        listing_number(&listing, group_lag_of_row(&row));
        listing_duration(&listing, row.lag_ms);
        listing_text(&listing, row.owner && !is_share ? row.owner->member_id : SLICE_NULL);
        listing_text(&listing, row.owner && !is_share ? row.owner->client_id : SLICE_NULL);
    }
    end_group_section(&listing);
}

/* "0_1", as Kafka Streams names a task. */
static void list_streams_tasks(struct listing *listing, const struct streams_group_describe_response_task_ids *tasks, int32_t count)
{
    struct names names = {.arena = listing->tool->arena};
    for (int32_t i = 0; i < count; i++)
        for (int32_t p = 0; p < tasks[i].partitions_count; p++)
            NAMES_ADD(&names, "%.*s_%d", SLICE_ARG(tasks[i].subtopology_id), tasks[i].partitions[p]);
    listing_names(listing, &names);
}

static void print_group_members(struct tool *tool, const struct group_description *described)
{
    const struct describe_groups_response_groups *group = described->group;
    bool has_partitions = group_has_readers(group->protocol_type) || group_is_share(group);
    struct listing listing;
    begin_group_section(tool, "members");
    listing_begin(&listing, tool,
                  described->streams ? "member_id:MEMBER,instance_id:,client_id,host,assignment:,tasks,standby_tasks"
                                     : "member_id:MEMBER,instance_id:INSTANCE,client_id,host,assignment");
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct describe_groups_response_members *member = &group->members[i];
        struct slice assignment =
            group_report_assignment(tool->arena, has_partitions ? group_parse_assignment(tool->client, member->member_assignment) : NULL);
        listing_text(&listing, member->member_id);
        listing_text(&listing, member->group_instance_id);
        listing_text(&listing, member->client_id);
        listing_text(&listing, member->client_host);
        listing_text(&listing, slice_equal_str(assignment, "-") ? SLICE_NULL : assignment);
        if (!described->streams) continue;
        const struct streams_group_describe_response_assignment *tasks = &described->streams->members[i].assignment;
        list_streams_tasks(&listing, tasks->active_tasks, tasks->active_tasks_count);
        list_streams_tasks(&listing, tasks->standby_tasks, tasks->standby_tasks_count);
    }
    end_group_section(&listing);
}

/* ---- describe: rebalances ---- */

static const char *advise_on_rebalances(struct slice cause)
{
    if (rebalance_cause_is(cause, REBALANCE_MEMBER_TIMED_OUT))
        return "A member has crashed, paused or lost its network for longer than its session timeout.";
    if (rebalance_cause_is(cause, REBALANCE_MEMBER_LEFT) || rebalance_cause_is(cause, REBALANCE_NOT_REJOINED) ||
        rebalance_cause_is(cause, REBALANCE_NOT_SYNCED) || rebalance_cause_is(cause, REBALANCE_NOT_REVOKED))
        return "Unless members are being restarted, one needs longer than max.poll.interval.ms for the records of a poll: raise that, or "
               "lower max.poll.records.";
    return rebalance_cause_is(cause, REBALANCE_STATIC_REPLACED) ? "Two processes may have the same group.instance.id."
                                                                : "See what its members log.";
}

static void print_group_rebalances(struct tool *tool, const struct describe_groups_response_groups *group)
{
    struct slice cause = SLICE_NULL;
    const char *diagnosis = diagnose_rebalances(tool->client, group, &cause);
    int32_t count =
        tool->is_json || tool_has(tool, "--all") ? group->rebalance_reasons_count : min_i32(group->rebalance_reasons_count, REASONS_SHOWN);
    struct listing listing;
    begin_group_section(tool, "rebalances");
    listing_begin(&listing, tool, "time_ms:REBALANCE,generation,member_id:MEMBER,cause,silent_ms:,told:");
    for (int32_t i = 0; i < count; i++) {
        const struct describe_groups_response_rebalance_reasons *reason = &group->rebalance_reasons[i];
        struct slice in_full =
            arena_printf(tool->arena, "%.*s%s%.*s", SLICE_ARG(reason->cause), reason->told.n ? ": " : "", SLICE_ARG(reason->told));
        listing_time(&listing, reason->wall_ms);
        listing_number(&listing, reason->generation);
        listing_text(&listing, reason->member);
        listing_text(&listing, tool->is_json ? reason->cause : in_full);
        listing_duration(&listing, reason->gap_ms);
        listing_text(&listing, reason->told);
    }
    end_group_section(&listing);
    const char *text = diagnosis ? TEXT_OF(tool->arena, "The group %s. %s", diagnosis, advise_on_rebalances(cause)) : NULL;
    if (text) tool_print(tool, "\n%s\n", text);
    if (tool->is_json) json_put_text(&tool->json, "rebalance_problem", slice_str(text));
}

/* ---- describe: the lag ---- */

static const char *rate_text(struct arena *arena, double rate) { return TEXT_OF(arena, rate < 10 ? "%.1f" : "%.0f", rate); }

static void print_lag_trend(struct tool *tool, const struct lag_trend *trend, bool has_members)
{
    struct arena *arena = tool->arena;
    const char *window = units_duration_text(arena, trend->window_ms);
    const char *rates =
        TEXT_OF(arena, "read %s/s, written %s/s, over %s", rate_text(arena, trend->read_rate), rate_text(arena, trend->write_rate), window);
    if (trend->direction == LAG_NONE && trend->window_ms) tool_print(tool, "It has caught up since.\n");
    if (trend->direction == LAG_STALLED) tool_print(tool, "It does not change: nothing was committed or written in %s.\n", window);
    if (trend->direction == LAG_STEADY) tool_print(tool, "It is steady (%s).\n", rates);
    if (trend->direction == LAG_GROWS)
        tool_print(tool, "It grows by %s records a second (%s).\n", rate_text(arena, trend->write_rate - trend->read_rate), rates);
    if (trend->direction == LAG_SHRINKS)
        tool_print(tool, "It shrinks by %s records a second (%s), %s%s.\n", rate_text(arena, trend->read_rate - trend->write_rate), rates,
                   trend->gone_in_ms < 0 ? "but some partitions do not catch up" : "and will be gone in about ",
                   trend->gone_in_ms < 0 ? "" : units_duration_text(arena, max_i64(trend->gone_in_ms, 1000)));
    if (trend->stalled && !has_members) tool_print(tool, "The group has no members.\n");
    if (trend->stalled && has_members) tool_print(tool, "%zu partition(s) with a lag had no commit in that time.\n", trend->stalled);
}

static void put_lag_trend(struct json *json, const struct lag_trend *trend)
{
    static const char *const NAMES[] = {[LAG_NOT_MEASURED] = NULL, [LAG_NONE] = "none",     [LAG_SHRINKS] = "shrinking",
                                        [LAG_STEADY] = "steady",   [LAG_GROWS] = "growing", [LAG_STALLED] = "stalled"};
    json_put_text(json, "trend", slice_str(NAMES[trend->direction]));
    json_put_known(json, "gone_in_ms", trend->gone_in_ms);
    json_put_number(json, "window_ms", trend->window_ms);
    json_put_real(json, "read_per_second", trend->window_ms ? trend->read_rate : (double)NAN);
    json_put_real(json, "written_per_second", trend->window_ms ? trend->write_rate : (double)NAN);
    json_put_known(json, "stalled_partitions", trend->window_ms ? (int64_t)trend->stalled : -1);
}

static void print_lag_verdict(struct tool *tool, const struct group_lag *lag)
{
    const char *waited = units_duration_text(tool->arena, lag->waited_ms);
    if (lag->verdict == VERDICT_CAUGHT_UP && lag->records > 0)
        tool_print(tool, "The group has read everything: the rest are transaction markers, aborted records or gaps.\n");
    if (lag->verdict == VERDICT_OPEN_TRANSACTION)
        tool_print(tool, "The group stands at an open transaction, where consumers with isolation.level=read_committed wait.\n");
    if (lag->verdict == VERDICT_KEEPING_UP) tool_print(tool, "The group keeps up: no record has waited longer than %s.\n", waited);
    if (lag->verdict == VERDICT_BEHIND && lag->waited_ms >= LAG_BEHIND_MS)
        tool_print(tool, "The group is behind: a record has waited for %s.\n", waited);
    else if (lag->verdict == VERDICT_BEHIND)
        tool_print(tool, "The group is behind by more than %d records.\n", LAG_RECORDS_MAX);
    if (lag->rows.count == 0) tool_print(tool, "The group has no offset and no partition in a topic that you may see.\n");
}

static void print_total_lag(struct tool *tool, const struct group_lag *lag)
{
    int64_t oldest_ms = lag->oldest_ms;
    if (lag->records == ROW_UNKNOWN)
        tool_print(tool, "\nLag: unknown.\n");
    else
        tool_print(tool, "\nLag: %s%lld %s(s)%s.\n", lag->unknown ? "at least " : "", (long long)lag->records,
                   lag->records && lag->verdict == VERDICT_CAUGHT_UP ? "offset" : "record",
                   oldest_ms > 0 ? TEXT_OF(tool->arena, ", the oldest from %s ago", units_duration_text(tool->arena, oldest_ms)) : "");
    print_lag_verdict(tool, lag);
    if (lag->unknown)
        tool_print(tool, "That of %zu partition(s) is unknown: no leader responds, or you may not see the topic.\n", lag->unknown);
    if (lag->beyond_end)
        tool_print(tool, "In %zu partition(s) its offset lies behind the end of the log: auto.offset.reset decides where it goes on.\n",
                   lag->beyond_end);
    if (lag->deleted)
        tool_print(tool, "%s%lld more offset(s) were deleted before the group had read them.\n", lag->share_group.p ? "Up to " : "",
                   (long long)lag->deleted);
    if (lag->unlisted)
        tool_print(tool, "The group has no offset in %zu more partition(s), whose records are not counted.\n", lag->unlisted);
    if (lag->uncommitted) tool_print(tool, "%zu partition(s) have no offset yet, and count from their start.\n", lag->uncommitted);
    (void)fflush(stdout);
    if (!tool->is_json) return;
    json_put_known(&tool->json, "lag", lag->records);
    json_put_known(&tool->json, "lag_ms", oldest_ms);
    json_put_text(&tool->json, "verdict", lag_verdict_name(lag->verdict));
    json_put_number(&tool->json, "unknown_partitions", (int64_t)lag->unknown);
    json_put_number(&tool->json, "uncommitted_partitions", (int64_t)lag->uncommitted);
}

static void begin_shown_group(struct tool *tool, const struct group_description *described)
{
    const struct describe_groups_response_groups *group = described->group;
    struct slice type = described->consumer ? group->protocol_type : SLICE_LITERAL("classic");
    tool_print(tool, "%.*s: %.*s group, %.*s, %d member(s), %s%.*s%scoordinator %d\n", SLICE_ARG(group->group_id), SLICE_ARG(type),
               SLICE_ARG(group->group_state), group->members_count, group->protocol_data.n ? "assignor " : "",
               SLICE_ARG(group->protocol_data), group->protocol_data.n ? ", " : "", described->coordinator);
    if (!tool->is_json) return;
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "group", group->group_id);
    json_put_text(&tool->json, "type", type);
    json_put_text(&tool->json, "state", group->group_state);
    json_put_text(&tool->json, "assignor", group->protocol_data.n ? group->protocol_data : SLICE_NULL);
    json_put_number(&tool->json, "coordinator", described->coordinator);
}

/* The trend comes last, so that a person can read the rest while it is measured. */
bool group_show_one(struct tool *tool, const char *name, int64_t window_ms)
{
    struct group_description described;
    struct group_lag lag;
    if (!group_look_up(tool, name, &described)) return false;
    struct progress *progress = progress_begin("measuring the lag");
    enum kafka_error error = measure_shown_group(tool, &described, NULL, &(int64_t){AGES_US}, &lag);
    progress_end(progress);
    if (error) return group_fail(tool, slice_str(name), error);
    begin_shown_group(tool, &described);
    print_group_partitions(tool, &lag, group_is_share(described.group));
    print_group_members(tool, &described);
    print_group_rebalances(tool, described.group);
    print_total_lag(tool, &lag);
    struct lag_trend trend = group_lag_watch(tool->client, &described, &lag, window_ms);
    print_lag_trend(tool, &trend, described.group->members_count > 0);
    if (tool->is_json) put_lag_trend(&tool->json, &trend);
    if (tool->is_json) json_end(&tool->json);
    return true;
}
