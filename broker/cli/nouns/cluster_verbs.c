/* `skiff cluster info`, `wait`, `features` and `upgrade`. */
#include "broker/cli/admin/feature_survey.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/command/list_gaps.h"
#include "broker/cli/command/node_json.h"
#include "broker/cli/command/progress.h"
#include "broker/cli/command/table.h"
#include "broker/cli/nouns/view.h"
#include "broker/client/views/deleted_names.h"

#include <time.h>
#include <uv.h>

#define WAIT_PAUSE_NS 250000000
#define REASON_BYTES  512

struct wait_options {
    int64_t node, timeout_ms; /* -1: not given */
};

/* ---- info ---- */

struct cluster_totals {
    int64_t brokers, brokers_up, voters, topics, bytes;
    struct names versions;
};

static struct cluster_totals total_cluster(struct tool *tool, const struct cluster_view *view)
{
    struct cluster_totals totals = {.versions = {.arena = tool->arena}};
    for (const struct view_node *node = view->nodes; node < view->nodes + view->node_count; node++) {
        totals.brokers += node->is_broker;
        totals.brokers_up += node->is_broker && node->is_up;
        totals.voters += node->is_voter;
        if (node->is_broker) totals.bytes = node->bytes < 0 || totals.bytes < 0 ? VIEW_UNKNOWN : totals.bytes + node->bytes;
        if (node->version.n) NAMES_ADD(&totals.versions, "%.*s", SLICE_ARG(node->version));
    }
    for (size_t i = 0; i < view->partition_count; i++) totals.topics += view->partitions[i].index == 0;
    if (view->active_controller == VIEW_UNKNOWN) totals.voters = VIEW_UNKNOWN;
    names_sort(&totals.versions);
    return totals;
}

static void put_cluster_info(struct tool *tool, const struct cluster_view *view, const struct cluster_totals *totals)
{
    struct json *json = &tool->json;
    json_begin_object(json, NULL);
    json_put_text(json, "cluster_id", view->cluster_id);
    json_put_known(json, "active_controller", view->active_controller);
    json_put_known(json, "voters", totals->voters);
    json_put_number(json, "brokers", totals->brokers);
    json_put_number(json, "brokers_up", totals->brokers_up);
    json_put_number(json, "topics", totals->topics);
    json_put_number(json, "partitions", (int64_t)view->partition_count);
    json_put_number(json, "under_replicated_partitions", view->under_replicated);
    json_put_number(json, "offline_partitions", view->offline);
    json_put_known(json, "bytes", totals->bytes);
    json_put_texts(json, "versions", totals->versions.at, totals->versions.count);
    json_end(json);
}

static bool run_cluster_info(struct tool *tool)
{
    struct cluster_view view;
    if (!noun_view_load(tool, &view)) return false;
    view_load_quorum(&view);
    view_load_versions(&view);
    struct cluster_totals totals = total_cluster(tool, &view);
    struct slice size = totals.bytes < 0 ? SLICE_LITERAL("unknown") : table_bytes(tool->arena, totals.bytes);
    const char *profile = *tool->command.profile ? TEXT_OF(tool->arena, " (profile %s)", tool->command.profile) : "";
    if (tool->is_json) put_cluster_info(tool, &view, &totals);
    tool_print(tool, "Cluster:     %.*s at %s%s\n", SLICE_ARG(view.cluster_id), tool->bootstrap.addresses, profile);
    tool_print(tool, "Version:     %s\n", totals.versions.count ? names_join(&totals.versions, ", ") : "unknown");
    if (view.active_controller != VIEW_UNKNOWN)
        tool_print(tool, "Controller:  node %d, of %lld voter(s)\n", view.active_controller, (long long)totals.voters);
    else
        tool_print(tool, "Controller:  %s\n", view.is_denied ? "not checked: " VIEW_DENIED_TEXT : "none responds");
    tool_print(tool, "Brokers:     %lld of %lld up\n", (long long)totals.brokers_up, (long long)totals.brokers);
    tool_print(tool, "Topics:      %lld, with the internal ones\n", (long long)totals.topics);
    tool_print(tool, "Partitions:  %zu, under-replicated: %lld, offline: %lld\n", view.partition_count, (long long)view.under_replicated,
               (long long)view.offline);
    tool_print(tool, "All copies:  %.*s\n", SLICE_ARG(size));
    return true;
}

/* ---- wait ---- */

/* A controller without a vote and without a broker is in no view. */
static bool is_following_quorum(struct client *client, const struct cluster_view *view, int32_t id)
{
    struct describe_quorum_response *answer;
    if (admin_describe_quorum(client, view->source, &answer)) return false;
    const struct describe_quorum_response_partitions *log = answer->topics->partitions;
    bool has_listener = false, is_observer = false;
    for (int32_t i = 0; i < answer->nodes_count; i++)
        has_listener |= answer->nodes[i].node_id == id && answer->nodes[i].listeners_count > 0;
    for (int32_t i = 0; i < log->observers_count; i++) is_observer |= log->observers[i].replica_id == id;
    return has_listener && is_observer;
}

static const char *find_reason_in_node(struct client *client, const struct cluster_view *view, int32_t id, bool needs_vote)
{
    struct arena *arena = client_arena(client);
    const struct view_node *node = view_node(view, id);
    if (!node) return is_following_quorum(client, view, id) ? NULL : TEXT_OF(arena, "node %d has not joined the cluster", id);
    if (!node->is_up || (node->is_broker && !node->has_answered)) return TEXT_OF(arena, "node %d is %s", id, view_node_state(node));
    return needs_vote && node->is_voter && !node->is_voting ? TEXT_OF(arena, "node %d does not vote yet", id) : NULL;
}

/* What the cluster still lacks, in the client's arena; NULL: nothing. */
static const char *find_reason_to_wait(const struct tool *tool, struct client *client, bool *is_final)
{
    const struct wait_options *options = tool->user;
    struct arena *arena = client_arena(client);
    struct cluster_view view;
    if (!view_load(&view, client)) return client_reason(client);
    *is_final = view.is_denied;
    if (view.is_denied) return VIEW_DENIED_TEXT;
    if (view.active_controller == VIEW_UNKNOWN) return "no active controller responds";
    const char *reason = options->node >= 0 ? find_reason_in_node(client, &view, (int32_t)options->node, !tool_has(tool, "--up")) : NULL;
    if (reason) return reason;
    if (view.offline && !tool_has(tool, "--up")) return TEXT_OF(arena, "%lld partition(s) are offline", (long long)view.offline);
    if (cli_count(&tool->command, "--up --online")) return NULL;
    if (view.under_replicated) return TEXT_OF(arena, "%lld partition(s) are under-replicated", (long long)view.under_replicated);
    /* The controller takes some seconds to notice that a broker has died. */
    for (const struct view_node *node = view.nodes; node < view.nodes + view.node_count; node++)
        if (node->is_broker && node->is_up && !node->has_answered) return TEXT_OF(arena, "node %d is unreachable", node->id);
    return NULL;
}

/* An operator takes the end of the wait to mean that the disks of a stopped node are not needed. */
static void warn_of_offline_deleted_topics(const struct tool *tool, struct client *client)
{
    struct slice names = deleted_names_ask(client, NO_BROKER).offline;
    if (names.n)
        cli_note(&tool->command,
                 "some deleted topics have records only on brokers or disks that are down, so keep those disks if you may undelete: %.*s",
                 SLICE_ARG(names));
}

/* Connects anew, since any broker may be restarting. Returns true if the wait is over; `reason` is then empty unless it has failed. */
static bool check_awaited_cluster(const struct tool *tool, const char *servers, char reason[static REASON_BYTES])
{
    struct client *client = client_create_unconnected(NOUN_VIEW_TIMEOUT_MS);
    bool is_connected = client_connect(client, servers, CLIENT_BROKERS);
    bool is_final = !is_connected && (client_failure(client) == ERR_TLS || client_failure(client) == ERR_LOGIN);
    const char *text = is_connected ? find_reason_to_wait(tool, client, &is_final) : client_reason(client);
    /* A restarted broker responds once it has registered, which takes it out of the ISRs. The first view may be from just before. */
    if (!text) admin_await_metadata(client);
    if (!text) text = find_reason_to_wait(tool, client, &is_final);
    (void)snprintf(reason, REASON_BYTES, "%s", text ? text : "");
    if (!text && !tool_has(tool, "--up")) warn_of_offline_deleted_topics(tool, client);
    if (!text && !tool_has(tool, "--up") && list_gaps_check_rights(client, CLIENT_ANY_NODE, ACL_TOPIC) == KAFKA_TOPIC_AUTHORIZATION_FAILED)
        cli_note(&tool->command, "some partitions may not be checked: %s", client_reason(client));
    client_destroy(client);
    return !text || is_final;
}

static bool run_cluster_wait(struct tool *tool)
{
    const struct wait_options *options = tool->user;
    const char *servers = tool->bootstrap.servers;
    char reason[REASON_BYTES];
    uint64_t began_ns = uv_hrtime();
    if (!bootstrap_resolve(&tool->command, tool->bootstrap.config_path, &servers)) return false;
    struct progress *progress = progress_begin("waiting for %s", servers);
    while (!check_awaited_cluster(tool, servers, reason)) {
        if (options->timeout_ms >= 0 && (int64_t)((uv_hrtime() - began_ns) / 1000000) >= options->timeout_ms) break;
        progress_say(progress, "waiting: %s", reason);
        (void)nanosleep(&(struct timespec){.tv_nsec = WAIT_PAUSE_NS}, NULL);
    }
    progress_end(progress);
    if (*reason) return TOOL_FAIL(tool, "%s", reason);
    const char *state = tool_has(tool, "--up")       ? "the node is up"
                        : tool_has(tool, "--online") ? "each partition has a leader"
                                                     : "all replicas are in sync";
    tool_print(tool, "A controller is active, and %s.\n", state);
    tool_put_result(tool, "state", state, "ready");
    return true;
}

int verb_cluster(int argc, char **argv)
{
    static const struct tool_verb VERBS[] = {
        {{"cluster info", "", "--profile prod", NULL}, run_cluster_info},
        {{"cluster wait", "", "--online --timeout 0\n--node 2 --timeout 10m", "Use it before and after each node of a rolling restart.\n"},
         run_cluster_wait},
        {{"cluster features", "", "--json", NULL}, feature_survey_run},
        {{"cluster upgrade", "", "--dry-run", "Afterwards no node can go back to an older release.\n"}, feature_survey_run},
    };
    struct wait_options to = {-1, -1};
    struct tool tool = {.user = &to};
    const struct cli_option options[] = {
        {"--node", "NODE", "also until this node is up", .integer = &to.node, .max = INT32_MAX, .only_with = "wait"},
        {"--online", NULL, "only until each partition has a leader", .only_with = "wait"},
        {"--up", NULL, "only for the controller and --node, not for partitions", .only_with = "wait", .not_with = "--online"},
        {"--timeout", "DURATION", "give up after this long; 0 checks once (never)", .duration_ms = &to.timeout_ms, .only_with = "wait"},
        {"--dry-run", NULL, "only ask whether the controller would agree", .only_with = "upgrade"},
        CLI_OPTION_YES_FOR("upgrade"),
        VERB_OPTIONS(tool),
    };
    return TOOL_RUN_VERB(&tool, VERBS, options, argc, argv);
}
