/* The checks of the quorum, partitions, groups, tables and links. See problems.h. */
#include "broker/client/views/problems.h"

#include "broker/client/views/diagnosis.h"
#include "broker/client/views/group_lag.h"
#include "broker/client/views/link_health.h"
#include "broker/client/views/table_list.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/str.h"

#define ORDERED_GROUPS_MAX 50 /* with more, the time may not suffice, so each check begins elsewhere */
#define VOTERS_WANTED      3
#define NAME_BYTES_MAX     200

/* ---- nodes ---- */

static bool has_error_about(const struct findings *findings, int32_t node)
{
    for (const struct finding *each = findings->first; each; each = each->next)
        if (each->node == node && each->kind.level == FINDING_ERROR) return true;
    return false;
}

/* Returns whether each broker that counts as up answers. Otherwise requests about groups and links would wait for their timeouts. */
static bool check_node_states(struct findings *findings, const struct cluster_view *view)
{
    struct view_node *reached = arena_calloc(client_arena(findings->client), view->node_count, sizeof *reached);
    size_t count = 0;
    bool do_all_answer = true;
    for (const struct view_node *node = view->nodes; node < view->nodes + view->node_count; node++) {
        bool is_astray = has_error_about(findings, node->id), is_silent = node->is_up && node->is_broker && !node->has_answered;
        do_all_answer &= !is_astray && !is_silent;
        if (!node->is_up && (node->is_broker || node->is_voter))
            findings_add(findings, node->is_broker ? PROBLEM_FENCED : PROBLEM_VOTER_DOWN, node->id, "node %d is down", node->id);
        else if (is_silent && !is_astray)
            findings_add(findings, PROBLEM_NODE_SILENT, node->id, "node %d does not answer at %.*s:%d", node->id, SLICE_ARG(node->host),
                         node->port);
        if (node->is_up && node->is_voter && !node->is_voting)
            findings_add(findings, PROBLEM_NOT_VOTING, node->id, "node %d runs, but takes no part in the quorum", node->id);
        if (node->has_answered && !node->facts)
            findings_note(findings, "not-checked", node->id, "node %d does not report on its machine", node->id);
        if (node->facts && !is_astray) reached[count++] = *node;
    }
    findings_check_machines(findings, reached, count);
    return do_all_answer;
}

static void check_voter_count(struct findings *findings, const struct cluster_view *view)
{
    size_t voters = 0, brokers = 0, controllers = view->idle_controllers, nodes = view->idle_controllers;
    for (const struct view_node *node = view->nodes; node < view->nodes + view->node_count; node++) {
        voters += node->is_voter;
        brokers += node->is_broker;
        controllers += node->is_controller;
        nodes += node->is_voter || node->is_broker;
    }
    if (voters > 0 && voters < VOTERS_WANTED && nodes >= VOTERS_WANTED)
        findings_add(findings, controllers >= VOTERS_WANTED ? PROBLEM_IDLE_CONTROLLERS : PROBLEM_FEW_CONTROLLERS, FINDING_NO_NODE,
                     "only %zu of %zu nodes can vote, so the quorum stops if one voter fails", voters, nodes);
    else if (voters > 0 && nodes == 2 && brokers == 2)
        findings_add(findings, PROBLEM_FEW_CONTROLLERS, FINDING_NO_NODE,
                     "two brokers do not fail over: without %s, no partition gets a new leader",
                     voters == 1 ? "the one that votes" : "either of them");
}

static void check_upgrade(struct findings *findings, const struct cluster_view *view)
{
    int level = 0, supported = INT16_MAX;
    for (const struct view_node *node = view->nodes; node < view->nodes + view->node_count; node++) {
        const struct api_versions_response *facts = node->facts;
        for (int32_t i = 0; facts && i < facts->finalized_features_count; i++)
            if (slice_equal_str(facts->finalized_features[i].name, "skiff.version"))
                level = max_i32(level, facts->finalized_features[i].max_version_level);
        for (int32_t i = 0; facts && i < facts->supported_features_count; i++)
            if (slice_equal_str(facts->supported_features[i].name, "skiff.version"))
                supported = min_i32(supported, facts->supported_features[i].max_version);
        if (!facts && node->is_broker) return;
    }
    if (level > 0 && level < supported)
        findings_add(findings, PROBLEM_UNFINISHED_UPGRADE, FINDING_NO_NODE,
                     "the upgrade is not finished: skiff.version is %d, and the nodes support %d, so newer features are off", level,
                     supported);
}

/* ---- partitions ---- */

/* Without a controller the metadata goes on naming dead brokers as leaders and as in sync. */
static bool is_broker_lost(const struct cluster_view *view, int32_t id, bool lacks_controller)
{
    const struct view_node *node = view_node(view, id);
    return !node || (lacks_controller && !node->has_answered);
}

/* Only the worst. acks=all waits for every member of the ISR, and a topic never needs more replicas in sync than it has. */
static enum problem_id problem_of_partition(const struct cluster_view *view, const struct view_partition *partition, bool lacks_controller)
{
    if (is_broker_lost(view, partition->leader, lacks_controller)) return PROBLEM_OFFLINE;
    for (uint32_t i = 0; i < partition->isr.count; i++)
        if (is_broker_lost(view, partition->isr.ids[i], lacks_controller)) return PROBLEM_UNDER_MIN_ISR;
    if (!view_is_under_replicated(partition)) return PROBLEM_NONE;
    return (int64_t)partition->isr.count < partition->min_isr ? PROBLEM_UNDER_MIN_ISR : PROBLEM_UNDER_REPLICATED;
}

/* Returns how many have this problem for this cause. A full disk is a finding of its own, which says all. */
static size_t check_partitions_for(struct findings *findings, const struct cluster_view *view, enum problem_id id,
                                   enum partition_cause cause, bool lacks_controller)
{
    const struct view_partition *example = NULL;
    size_t count = 0;
    for (const struct view_partition *each = view->partitions; each < view->partitions + view->partition_count; each++) {
        if (problem_of_partition(view, each, lacks_controller) != id || diagnose_partition(view, each) != cause) continue;
        if (!example || (example->is_internal && !each->is_internal)) example = each;
        count++;
    }
    if (!example || cause == CAUSE_DISK_FULL) return count;
    const char *what = id == PROBLEM_OFFLINE         ? "have no leader"
                       : id == PROBLEM_UNDER_MIN_ISR ? "refuse acks=all for lack of replicas"
                                                     : "lack an in-sync replica";
    struct finding *finding =
        findings_add(findings, id, FINDING_NO_NODE, "%zu of %zu partitions %s, such as %.*s-%d%s", count, view->partition_count, what,
                     SLICE_ARG(example->topic), example->index, cause == CAUSE_RECORDS_LOST ? ": their last whole copy seems lost" : "");
    finding->topic = example->topic;
    finding->partition = example->index;
    if (cause != CAUSE_BROKER_DOWN) finding->kind.advice = partition_cause_advice(cause);
    return count;
}

static void check_partitions(struct findings *findings, const struct cluster_view *view, bool lacks_controller)
{
    static const enum problem_id IDS[] = {PROBLEM_OFFLINE, PROBLEM_UNDER_MIN_ISR, PROBLEM_UNDER_REPLICATED};
    size_t count = 0;
    for (size_t i = 0; i < ARRAY_COUNT(IDS); i++)
        for (enum partition_cause cause = 0; cause < CAUSE_COUNT; cause++)
            count += check_partitions_for(findings, view, IDS[i], cause, lacks_controller);
    if (count == 0 && !lacks_controller)
        findings_note(findings, "partitions", FINDING_NO_NODE, "every partition %shas a leader, and all replicas are in sync",
                      view->is_denied ? "that this user sees " : "");
}

/* ---- groups ---- */

struct group_survey {
    struct lag_budget budget;
    bool is_cluster_failing; /* then rebalances are a consequence, and a share group's offsets may be on a broker that is down */
    size_t checked, behind;
    struct slice worst_name;
    struct group_lag worst; /* without its rows */
};

static int shown_length(struct slice name) { return (int)min_size(name.n, NAME_BYTES_MAX); }

static void check_group(struct findings *findings, struct slice name, struct group_survey *survey)
{
    struct client *client = findings->client;
    struct group_description described;
    struct group_lag lag;
    struct arena_mark mark = arena_mark(client_arena(client));
    if (str_begins_with(name, TABLE_GROUP_PREFIX)) { /* it never has members, and check_tables() judges it */
        survey->checked++;
        return;
    }
    enum kafka_error error = (survey->is_cluster_failing ? group_describe : group_describe_any)(client, name, &described);
    const char *text = error || survey->is_cluster_failing ? NULL : diagnose_rebalances(client, described.group, NULL);
    if (text) findings_add(findings, PROBLEM_REBALANCES, FINDING_NO_NODE, "group %.*s %s", shown_length(name), name.p, text)->group = name;
    if (text) mark = arena_mark(client_arena(client));
    if (!error && !group_lag_load(client, described.group, NULL, &lag)) {
        group_lag_leave_out_overdue(&lag);
        group_lag_judge(client, &lag, &survey->budget);
        survey->checked += lag.unjudged == 0 || lag.verdict == VERDICT_BEHIND;
        if (lag.verdict == VERDICT_BEHIND && (survey->behind++ == 0 || lag.records > survey->worst.records)) {
            survey->worst_name = name;
            survey->worst = lag;
        }
    }
    arena_rewind(client_arena(client), mark);
}

static void add_lagging_group(struct findings *findings, const struct group_survey *survey)
{
    struct arena *arena = client_arena(findings->client);
    const struct group_lag *lag = &survey->worst;
    findings_add(
        findings, PROBLEM_GROUP_LAG, FINDING_NO_NODE, "group %.*s %sis %s%lld record%s behind%s%s%s", shown_length(survey->worst_name),
        survey->worst_name.p, lag->has_members ? "" : "has no members, and ", lag->unknown ? "at least " : "", (long long)lag->records,
        lag->records == 1 ? "" : "s", lag->uncommitted ? ", counting all of the partitions in which it has committed nothing" : "",
        lag->waited_ms < LAG_BEHIND_MS ? "" : ARENA_TEXT(arena, "; the oldest has waited %lld min", (long long)lag->waited_ms / 60000),
        survey->behind > 1 ? ARENA_TEXT(arena, "; %zu groups are behind in all", survey->behind) : "")
        ->group = survey->worst_name;
}

static void check_groups(struct findings *findings, int64_t time_ms)
{
    struct client *client = findings->client;
    struct group_listing *listings = NULL;
    size_t count = 0;
    bool is_whole = group_list(client, &listings, &count);
    struct group_survey survey = {.budget = {.until_us = client_now_us(client) + time_ms * 1000, .seeks_only_behind = true},
                                  .is_cluster_failing = findings_level(findings) == FINDING_ERROR};
    size_t seen = 0, first = count > ORDERED_GROUPS_MAX ? env_random64(client_env(client)) % count : 0;
    while (seen < count && client_now_us(client) < survey.budget.until_us)
        check_group(findings, listings[(first + seen++) % count].group, &survey);
    findings->skipped_groups = count - seen;
    if (survey.behind) add_lagging_group(findings, &survey);
    if (!is_whole || survey.checked < count)
        findings_note(findings, "not-checked", FINDING_NO_NODE,
                      "groups are not checked beyond %zu of them, for lack of a response, a commit, permission or time", survey.checked);
}

static void check_dead_letters(struct findings *findings, const struct cluster_view *view)
{
    struct group_rows rows = {.arena = client_arena(findings->client)};
    int64_t count = 0;
    for (const struct view_partition *partition = view->partitions; partition < view->partitions + view->partition_count; partition++)
        if (slice_equal_str(partition->topic, DEAD_LETTER_TOPIC) && partition->leader != NO_LEADER)
            group_rows_add(&rows, partition->topic, partition->index)->leader = partition->leader;
    if (rows.count > 0) group_measure_logs(findings->client, &rows);
    for (size_t i = 0; i < rows.count; i++) count += max_i64(group_lag_of_row(&rows.at[i]), 0);
    if (count > 0)
        findings_add(findings, PROBLEM_DEAD_LETTERS, FINDING_NO_NODE, "share groups have given up on %lld record%s", (long long)count,
                     count == 1 ? "" : "s")
            ->topic = SLICE_LITERAL(DEAD_LETTER_TOPIC);
}

/* ---- links ---- */

void findings_check_link(struct findings *findings, const struct link_view *view)
{
    const Skiff__LinkSyncStatus *sync = view->sync;
    struct link_lag lag = link_view_lag(view);
    if (lag.state == LINK_STUCK)
        findings_add(findings, PROBLEM_LINK_STUCK, FINDING_NO_NODE, "link %s is stuck", view->link->name);
    else if (lag.least_ms > LINK_LAG_ALERT_MS || (sync && sync->offsets_age_ms > LINK_OFFSETS_ALERT_MS))
        findings_add(findings, PROBLEM_LINK_BEHIND, FINDING_NO_NODE, "link %s is behind", view->link->name);
    else if (sync && sync->n_problems + sync->n_lacks > 0 && !link_has_ended(view->link))
        findings_add(findings, PROBLEM_LINK_BEHIND, FINDING_NO_NODE, "link %s does not copy everything: %s", view->link->name,
                     sync->n_problems ? sync->problems[0] : sync->lacks[0]);
    if (sync && sync->source_growth > 0)
        findings_add(findings, PROBLEM_LINK_SOURCE_GROWS, FINDING_NO_NODE,
                     "link %s has ended, but the source has grown by %lld offsets that are not here", view->link->name,
                     (long long)sync->source_growth);
}

static void check_links(struct findings *findings)
{
    size_t count = 0;
    const struct link_view *views = link_view_load_all(findings->client, &count);
    for (size_t i = 0; i < count; i++) findings_check_link(findings, &views[i]);
    if (!views && client_error(findings->client) != KAFKA_UNSUPPORTED_VERSION)
        findings_note(findings, "not-checked", FINDING_NO_NODE, "links are not checked: %s", client_reason(findings->client));
}

/* ---- tables ---- */

static void check_tables(struct findings *findings)
{
    struct listed_table *tables = NULL;
    size_t count = 0;
    if (table_list_has_warehouse(findings->client) && table_list_load(findings->client, SLICE_NULL, false, &tables, &count))
        findings_note(findings, "not-checked", FINDING_NO_NODE, "tables are not checked: %s", client_reason(findings->client));
    for (const struct listed_table *table = tables; count > 0 && table < tables + count; table++) {
        if (table->gap)
            findings_add(findings, PROBLEM_TABLE_GAP, FINDING_NO_NODE, "the table of %.*s: %s", SLICE_ARG(table->topic), table->gap);
        if (table->is_stuck || (table->status.condition == TABLE_UNKNOWN && !table->is_denied))
            findings_add(findings, PROBLEM_TABLE_STUCK, FINDING_NO_NODE, "the table of %.*s: %s", SLICE_ARG(table->topic), table->trouble);
    }
}

/* ---- all of them ---- */

void findings_check_cluster(struct findings *findings, const struct cluster_view *view, bool lacks_controller, int64_t groups_ms)
{
    if (view->is_denied)
        findings_add(findings, PROBLEM_DENIED, FINDING_NO_NODE, "controllers, disks, clocks and links are not checked: " VIEW_DENIED_TEXT);
    if (lacks_controller)
        findings_add(findings, PROBLEM_NO_CONTROLLER, FINDING_NO_NODE,
                     "no controller is active, so no leader is replaced, and groups stop");
    else if (!view->is_denied)
        findings_note(findings, "controller", view->active_controller, "node %d is the active controller", view->active_controller);
    bool do_all_answer = check_node_states(findings, view);
    check_partitions(findings, view, lacks_controller);
    check_voter_count(findings, view);
    check_upgrade(findings, view);
    if (lacks_controller || !do_all_answer) {
        findings_note(findings, "not-checked", FINDING_NO_NODE, "groups and links are not checked while %s",
                      lacks_controller ? "no controller is active" : "a broker is not reached");
        return;
    }
    check_groups(findings, groups_ms);
    check_dead_letters(findings, view);
    if (!view->is_denied) check_tables(findings);
    if (!view->is_denied) check_links(findings); /* last, because it changes the client's timeout */
}
