/* `skiff metadata-quorum`: Kafka's kafka-metadata-quorum. */
#include "broker/cli/admin/tool.h"
#include "broker/cli/command/cli.h"
#include "common/checked.h"
#include "common/str.h"
#include "proto/codec.h"

#include <strings.h>

#define REPLICATION_TITLES  "NodeId DirectoryId LogEndOffset Lag LastFetchTimestamp LastCaughtUpTimestamp Status"
#define REPLICATION_COLUMNS 7

struct quorum_report {
    struct tool *tool;
    const struct describe_quorum_response *answer;
    const struct describe_quorum_response_partitions *log;
    const struct describe_quorum_response_replica_state *leader, *slowest; /* of the voters */
};

static void add_endpoint_text(struct names *to, struct slice name, struct slice host, uint16_t port)
{
    NAMES_ADD(to, "%.*s://%s", SLICE_ARG(name), client_address_text(to->arena, host, port));
}

/* ---- describe ---- */

static struct names endpoints_of_member(const struct quorum_report *report, int32_t id)
{
    struct names endpoints = {.arena = report->tool->arena};
    for (int32_t n = 0; n < report->answer->nodes_count; n++) {
        const struct describe_quorum_response_nodes *node = &report->answer->nodes[n];
        for (int32_t i = 0; node->node_id == id && i < node->listeners_count; i++)
            add_endpoint_text(&endpoints, node->listeners[i].name, node->listeners[i].host, node->listeners[i].port);
    }
    return endpoints;
}

static void print_quorum_members(const struct quorum_report *report, const char *title,
                                 const struct describe_quorum_response_replica_state *members, int32_t count)
{
    (void)printf("%-24s[", title);
    for (int32_t i = 0; i < count; i++) {
        struct names endpoints = endpoints_of_member(report, members[i].replica_id);
        (void)printf("%s{\"id\": %d", i ? ", " : "", members[i].replica_id);
        if (!uuid_is_zero(members[i].replica_directory_id))
            (void)printf(", \"directoryId\": \"%s\"", id_text_of(endpoints.arena, members[i].replica_directory_id));
        if (endpoints.count) (void)printf(", \"endpoints\": [\"%s\"]", names_join(&endpoints, "\", \""));
        (void)printf("}");
    }
    (void)printf("]\n");
}

static void print_quorum_status(const struct quorum_report *report)
{
    const struct describe_quorum_response_replica_state *leader = report->leader, *slowest = report->slowest;
    struct slice cluster_id = client_cluster_id(report->tool->client);
    bool are_times_known = leader->last_caught_up_timestamp >= 0 && slowest->last_caught_up_timestamp >= 0;
    long long lag_ms = are_times_known ? leader->last_caught_up_timestamp - slowest->last_caught_up_timestamp : -1;
    (void)printf("ClusterId:              %.*s\n", SLICE_ARG(cluster_id));
    (void)printf("LeaderId:               %d\n", report->log->leader_id);
    (void)printf("LeaderEpoch:            %d\n", report->log->leader_epoch);
    (void)printf("HighWatermark:          %lld\n", (long long)report->log->high_watermark);
    (void)printf("MaxFollowerLag:         %lld\n", (long long)(leader->log_end_offset - slowest->log_end_offset));
    (void)printf("MaxFollowerLagTimeMs:   %lld\n", leader == slowest ? 0 : lag_ms);
    print_quorum_members(report, "CurrentVoters:", report->log->current_voters, report->log->current_voters_count);
    print_quorum_members(report, "CurrentObservers:", report->log->observers, report->log->observers_count);
}

static const char *member_time_text(struct tool *tool, int64_t time_ms)
{
    if (time_ms < 0 || !tool_has(tool, "--human-readable")) return TEXT_OF(tool->arena, "%lld", (long long)time_ms);
    return TEXT_OF(tool->arena, "%lld ms ago", (long long)max_i64(env_wall_ms(client_env(tool->client)) - time_ms, 0));
}

static void add_replication_row(const struct quorum_report *report, const struct describe_quorum_response_replica_state *member,
                                const char *role, struct names *cells)
{
    NAMES_ADD(cells, "%d", member->replica_id);
    names_add(cells, id_text_of(cells->arena, member->replica_directory_id));
    NAMES_ADD(cells, "%lld", (long long)member->log_end_offset);
    NAMES_ADD(cells, "%lld", (long long)(report->leader->log_end_offset - member->log_end_offset));
    names_add(cells, member_time_text(report->tool, member->last_fetch_timestamp));
    names_add(cells, member_time_text(report->tool, member->last_caught_up_timestamp));
    names_add(cells, role);
}

static void print_quorum_replication(const struct quorum_report *report)
{
    const struct describe_quorum_response_partitions *log = report->log;
    struct names cells = names_split(report->tool->arena, REPLICATION_TITLES, ' ');
    size_t widths[REPLICATION_COLUMNS] = {0};
    add_replication_row(report, report->leader, "Leader", &cells);
    for (int32_t i = 0; i < log->current_voters_count; i++)
        if (&log->current_voters[i] != report->leader) add_replication_row(report, &log->current_voters[i], "Follower", &cells);
    for (int32_t i = 0; i < log->observers_count; i++) add_replication_row(report, &log->observers[i], "Observer", &cells);
    for (size_t i = 0; i < cells.count; i++)
        widths[i % REPLICATION_COLUMNS] = max_size(widths[i % REPLICATION_COLUMNS], strlen(cells.at[i]));
    for (size_t i = 0; i < cells.count; i++)
        (void)printf("%-*s\t%s", (int)widths[i % REPLICATION_COLUMNS], cells.at[i], (i + 1) % REPLICATION_COLUMNS ? "" : "\n");
}

static void put_quorum_members(const struct quorum_report *report, const char *key,
                               const struct describe_quorum_response_replica_state *members, int32_t count)
{
    struct json *json = &report->tool->json;
    json_begin_array(json, key);
    for (int32_t i = 0; i < count; i++) {
        struct names endpoints = endpoints_of_member(report, members[i].replica_id);
        json_begin_object(json, NULL);
        json_put_number(json, "id", members[i].replica_id);
        json_put_text(json, "directory_id", slice_str(id_text_of(endpoints.arena, members[i].replica_directory_id)));
        json_put_known(json, "log_end_offset", members[i].log_end_offset);
        json_put_known(json, "lag", report->leader->log_end_offset - members[i].log_end_offset);
        json_put_known(json, "last_fetch_ms", members[i].last_fetch_timestamp);
        json_put_known(json, "last_caught_up_ms", members[i].last_caught_up_timestamp);
        json_put_texts(json, "endpoints", endpoints.at, endpoints.count);
        json_end(json);
    }
    json_end(json);
}

static void put_quorum_report(const struct quorum_report *report)
{
    struct json *json = &report->tool->json;
    json_begin_object(json, NULL);
    json_put_text(json, "cluster_id", client_cluster_id(report->tool->client));
    json_put_number(json, "leader", report->log->leader_id);
    json_put_number(json, "leader_epoch", report->log->leader_epoch);
    json_put_number(json, "high_watermark", report->log->high_watermark);
    put_quorum_members(report, "voters", report->log->current_voters, report->log->current_voters_count);
    put_quorum_members(report, "observers", report->log->observers, report->log->observers_count);
    json_end(json);
}

static bool describe_metadata_quorum(struct tool *tool)
{
    if (!tool_needs_one_of(tool, "--status --replication")) return false;
    struct describe_quorum_response *answer;
    if (!TOOL_ASK(tool, admin_describe_quorum(tool->client, CLIENT_ANY_NODE, &answer))) return false;
    struct quorum_report report = {.tool = tool, .answer = answer};
    report.log = report.answer->topics->partitions;
    for (int32_t i = 0; i < report.log->current_voters_count; i++) {
        const struct describe_quorum_response_replica_state *voter = &report.log->current_voters[i];
        if (voter->replica_id == report.log->leader_id) report.leader = voter;
        if (!report.slowest || voter->log_end_offset < report.slowest->log_end_offset) report.slowest = voter;
    }
    if (!report.leader) return TOOL_FAIL(tool, "the leader, node %d, is leaving the quorum: ask again in a moment", report.log->leader_id);
    if (tool->is_json)
        put_quorum_report(&report);
    else if (tool_has(tool, "--status"))
        print_quorum_status(&report);
    else
        print_quorum_replication(&report);
    return true;
}

/* ---- add-controller, remove-controller ---- */

/* A list from the new controller's own config, which --command-config names. */
static struct names new_voter_setting(struct tool *tool, const char *key)
{
    return names_split(tool->arena, property_list_find(&tool->bootstrap.config, tool->arena, key), ',');
}

static bool read_new_voter_identity(struct tool *tool, int32_t *voter_id, struct uuid *directory)
{
    const char *config = tool->bootstrap.config_path;
    struct names roles = new_voter_setting(tool, "process.roles"), dirs = new_voter_setting(tool, "metadata.log.dir");
    struct property_list meta;
    struct ids id;
    if (!ids_parse(tool->arena, property_list_find(&tool->bootstrap.config, tool->arena, "node.id"), ',', &id) || id.count != 1)
        return TOOL_FAIL(tool, "%s has no node.id: give the config of the new controller", config);
    *voter_id = id.at[0];
    if (!names_contain(&roles, "controller")) return TOOL_FAIL(tool, "%s: process.roles lacks 'controller'", config);
    if (dirs.count == 0) dirs = new_voter_setting(tool, "log.dirs");
    if (dirs.count == 0) return TOOL_FAIL(tool, "%s has neither metadata.log.dir nor log.dirs", config);
    const char *path = TEXT_OF(tool->arena, "%s/meta.properties", dirs.at[0]);
    if (!text_file_read_properties(&tool->command, path, tool->arena, &meta))
        return TOOL_FAIL(tool, "start the new controller first, and run this on its host");
    return uuid_parse(slice_str(property_list_find(&meta, tool->arena, "directory.id")), directory) ||
           TOOL_FAIL(tool, "%s has no directory.id", path);
}

/* Says nothing if the setting has no listener of that name. */
static bool find_new_voter_listener(struct tool *tool, const char *key, struct add_raft_voter_request_listeners *listener)
{
    struct names all = new_voter_setting(tool, key);
    const char *prefix = TEXT_OF(tool->arena, "%.*s://", SLICE_ARG(listener->name));
    for (size_t i = 0; i < all.count; i++)
        if (strncasecmp(all.at[i], prefix, strlen(prefix)) == 0)
            return str_parse_host_port(slice_str(all.at[i] + strlen(prefix)), &listener->host, &listener->port);
    return false;
}

static bool add_quorum_controller(struct tool *tool, bool is_dry_run)
{
    int32_t id = 0;
    struct uuid directory;
    if (!tool_needs_one_of(tool, "--command-config") || !tool_connect(tool) || !read_new_voter_identity(tool, &id, &directory))
        return false;
    struct names names = new_voter_setting(tool, "controller.listener.names"), endpoints = {.arena = tool->arena};
    if (names.count == 0) return TOOL_FAIL(tool, "%s has no controller.listener.names", tool->bootstrap.config_path);
    struct add_raft_voter_request_listeners *listeners = CODEC_NEW(tool->arena, add_raft_voter_request_listeners, names.count);
    for (size_t i = 0; i < names.count; i++) {
        struct add_raft_voter_request_listeners *listener = &listeners[i];
        listener->name = slice_str(names.at[i]);
        if (!find_new_voter_listener(tool, "advertised.listeners", listener) && !find_new_voter_listener(tool, "listeners", listener))
            return TOOL_FAIL(tool, "%s has no listener %s://HOST:PORT", tool->bootstrap.config_path, names.at[i]);
        if (listener->host.n == 0) listener->host = SLICE_LITERAL("localhost");
        add_endpoint_text(&endpoints, listener->name, listener->host, listener->port);
    }
    if (!is_dry_run && !tool_accept(tool, admin_add_voter(tool->client, CLIENT_ANY_NODE, id, directory, listeners, (int32_t)names.count)))
        return false;
    tool_print(tool, "%s controller %d with directory id %s and endpoints: %s\n", is_dry_run ? "DRY RUN of adding" : "Added", id,
               id_text_of(tool->arena, directory), names_join(&endpoints, ", "));
    tool_put_result(tool, "controller", TEXT_OF(tool->arena, "%d", id), is_dry_run ? "dry-run" : "added");
    return true;
}

/* A node that loses its vote may lose its way to the controller for a moment. Its broker then sends the request again, and the second
 * answer is an error, though the change is made. */
static bool ask_other_than(struct tool *tool, int32_t id)
{
    if (!tool_connect(tool)) return false;
    if (!tool->bootstrap.controllers) client_pass_over(tool->client, id);
    return true;
}

static bool remove_quorum_controller(struct tool *tool, bool is_dry_run)
{
    int32_t id = (int32_t)*(const int64_t *)tool->user;
    const char *directory = tool_value(tool, "--controller-directory-id");
    struct uuid directory_id;
    if (!tool_needs_one_of(tool, "--controller-id")) return false;
    if (!directory || !uuid_parse(slice_str(directory), &directory_id))
        return TOOL_MISUSED(tool, "--controller-directory-id takes the id that `describe --replication` shows");
    if (!is_dry_run &&
        !(ask_other_than(tool, id) && tool_accept(tool, admin_remove_voter(tool->client, CLIENT_ANY_NODE, id, directory_id))))
        return false;
    tool_print(tool, "%s  KRaft controller %d with directory id %s\n", is_dry_run ? "DRY RUN of removing" : "Removed", id, directory);
    tool_put_result(tool, "controller", tool_value(tool, "--controller-id"), is_dry_run ? "dry-run" : "removed");
    return true;
}

static bool run_metadata_quorum_tool(struct tool *tool)
{
    bool is_dry_run = tool_has(tool, "--dry-run");
    if (tool_has(tool, "describe")) return describe_metadata_quorum(tool);
    return tool_has(tool, "add-controller") ? add_quorum_controller(tool, is_dry_run) : remove_quorum_controller(tool, is_dry_run);
}

int command_metadata_quorum(int argc, char **argv)
{
    int64_t id = 0;
    struct tool tool = {.user = &id};
    const struct cli_option options[] = {
        {"--status", NULL, "the leader, the voters and the largest lag", .only_with = "describe"},
        {"--replication", NULL, "the replication progress of each node", .only_with = "describe"},
        {"--human-readable", NULL, "show timestamps as time elapsed", .only_with = "--replication"},
        {"--controller-id", "ID", "the voter to remove", .integer = &id, .max = INT32_MAX, .only_with = "remove-controller", .letter = 'i'},
        {"--controller-directory-id", "ID", "the id of its directory", .only_with = "remove-controller", .letter = 'd'},
        {"--dry-run", NULL, "only say what would be done", .not_with = "describe"},
        TOOL_OPTIONS(tool),
        BOOTSTRAP_OPTION_CONTROLLER(&tool.bootstrap),
    };
    tool.command = (struct cli_command){.name = "metadata-quorum",
                                        .usage = "usage: skiff metadata-quorum describe --status|--replication\n"
                                                 "       skiff metadata-quorum --command-config ITS-CONFIG add-controller\n"
                                                 "       skiff metadata-quorum remove-controller -i ID -d DIRECTORY-ID\n",
                                        .verbs = "describe add-controller remove-controller",
                                        .example = "--bootstrap-server localhost:9092 describe --status",
                                        .dialect = CLI_KAFKA_ARGPARSE,
                                        TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_metadata_quorum_tool);
}
