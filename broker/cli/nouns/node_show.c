/* `skiff node disks`, and `ready` and `metrics`, which ask a node's admin.http.listener. */
#include "broker/cli/admin/config_edit.h"
#include "broker/cli/admin/listing.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/nouns/view.h"
#include "broker/cli/schemas/registry_client.h"
#include "broker/client/local_brokers.h"
#include "broker/client/views/deleted_names.h"
#include "broker/registry/core/document.h"
#include "common/ip_text.h"
#include "common/str.h"

#include <stdlib.h>

#define HTTP_OK          200
#define HTTP_UNAVAILABLE 503

#define DELETED_NOTE_TIMEOUT_MS 2000 /* the disks are also listed while no controller is active */

/* ---- disks ---- */

static void list_log_dir(struct listing *listing, int32_t node, const struct describe_log_dirs_response_results *dir)
{
    int64_t replicas = 0, arriving = 0, bytes = 0;
    for (int32_t t = 0; t < dir->topics_count; t++)
        for (int32_t p = 0; p < dir->topics[t].partitions_count; p++) {
            *(dir->topics[t].partitions[p].is_future_key ? &arriving : &replicas) += 1;
            bytes += dir->topics[t].partitions[p].partition_size;
        }
    listing_number(listing, node);
    listing_text(listing, dir->log_dir);
    listing_text(listing, slice_str(dir->error_code ? "offline" : dir->is_cordoned ? "cordoned" : "online"));
    listing_number(listing, dir->error_code ? -1 : replicas);
    listing_number(listing, dir->error_code ? -1 : arriving);
    listing_bytes(listing, dir->error_code ? -1 : bytes);
    listing_bytes(listing, dir->usable_bytes);
    listing_bytes(listing, dir->total_bytes);
}

static bool run_node_disks(struct tool *tool)
{
    struct cluster_view view;
    struct listing listing;
    int32_t only = -1;
    bool is_whole = true;
    if ((tool->command.word_count && !tool_parse_node_id(tool, 0, &only)) || !noun_view_load(tool, &view)) return false;
    if (view.is_denied) return TOOL_FAIL_AS(tool, KAFKA_CLUSTER_AUTHORIZATION_FAILED, VIEW_DENIED_TEXT);
    if (only >= 0 && !view_node(&view, only)) return TOOL_FAIL_AS(tool, KAFKA_RESOURCE_NOT_FOUND, "the cluster has no broker %d", only);
    listing_begin(&listing, tool, "node,dir,state,replicas,arriving,bytes:SIZE,free_bytes:FREE,total_bytes:TOTAL");
    for (const struct view_node *node = view.nodes; node < view.nodes + view.node_count; node++) {
        if (only >= 0 && node->id != only) continue;
        for (int32_t d = 0; node->log_dirs && d < node->log_dirs->results_count; d++)
            list_log_dir(&listing, node->id, &node->log_dirs->results[d]);
        if (!node->log_dirs) is_whole = TOOL_FAIL(tool, "broker %d is down or does not respond, so its disks are unknown", node->id);
    }
    listing_end(&listing, NULL);
    client_set_timeout(tool->client, DELETED_NOTE_TIMEOUT_MS);
    struct slice deleted = deleted_names_ask(tool->client, NO_BROKER).all;
    if (deleted.n) cli_note(&tool->command, "deleted topics are not counted here, and " DELETED_TOPICS_STAY ": %.*s", SLICE_ARG(deleted));
    return is_whole;
}

/* ---- HTTP ---- */

/* A listener on the loopback interface of another host must not be taken for one of this host. */
static const char *find_node_url(struct tool *tool, int32_t id)
{
    if (!tool_connect(tool)) return NULL;
    const struct client_node *node = client_find_node(tool->client, id);
    const struct describe_configs_response_results *all =
        node ? config_edit_read(tool, CONFIG_RESOURCE_BROKER, TEXT_OF(tool->arena, "%d", id)) : NULL;
    struct slice host = SLICE_NULL;
    uint16_t port = 0;
    if (!node) tool_report_failure(tool, "no broker %d is running: give the node's admin.http.listener with --http", id);
    if (!all) return NULL;
    bool has_port = str_parse_host_port(admin_setting_value(all, "admin.http.listener"), &host, &port) && port != 0;
    if (!has_port || (is_loopback_host(arena_text(tool->arena, host)) && !local_brokers_is_here(node->host))) {
        tool_report_failure(tool,
                            has_port ? "node %d serves HTTP only on its own host: run this there"
                                     : "node %d has no admin.http.listener with a fixed port: set one, or give --http",
                            id);
        return NULL;
    }
    if (host.n == 0 || slice_equal_str(host, "0.0.0.0") || slice_equal_str(host, "::")) host = slice_str(node->host);
    return TEXT_OF(tool->arena, "%s://%s", slice_equal_str(admin_setting_value(all, "admin.http.tls"), "true") ? "https" : "http",
                   client_address_text(tool->arena, host, port));
}

static const char *choose_node_url(struct tool *tool)
{
    const char *given = tool_value(tool, "--http");
    int32_t id = 0;
    if (!tool_parse_node_id(tool, 0, &id)) return NULL;
    if (!given) return find_node_url(tool, id);
    if (!client_config_use(&tool->command, tool->bootstrap.config_path)) return NULL;
    return strstr(given, "://") ? given : TEXT_OF(tool->arena, "http://%s", given);
}

/* The client of the schema registry is the commands' HTTP client: it has their truststore and certificate. */
static bool get_from_node(struct tool *tool, const char *path, long *status, struct slice *body)
{
    const char *url = choose_node_url(tool);
    if (!url) return false;
    struct registry_client *http = registry_client_create(&(struct registry_options){.urls = url});
    const struct registry_response *response = registry_request(http, "GET", path, SLICE_NULL);
    const char *reason = registry_reason(http), *detail = strstr(reason, url);
    *status = response->status;
    *body = arena_copy(tool->arena, response->body);
    if (*status == 0) tool_report_failure(tool, "no response from %s", detail ? detail : TEXT_OF(tool->arena, "%s: %s", url, reason));
    registry_client_destroy(http);
    if (*status == 0) return false;
    return *status == HTTP_OK || *status == HTTP_UNAVAILABLE || TOOL_FAIL(tool, "%s%s responds with status %ld", url, path, *status);
}

static const char *member_text(const json_t *object, const char *key)
{
    const char *text = jansson()->json_string_value(jansson()->json_object_get(object, key));
    return text ? text : "";
}

static void print_readiness(struct tool *tool, const json_t *report)
{
    const json_t *controller = jansson()->json_object_get(report, "controller");
    const json_t *unreachable = jansson()->json_object_get(report, "unreachable_controllers");
    const char *reason = member_text(report, "reason");
    tool_print(tool, "%s%s%s\n", member_text(report, "status"), *reason ? ": " : "", reason);
    if (json_is_integer(controller))
        tool_print(tool, "The active controller is node %lld.\n", (long long)jansson()->json_integer_value(controller));
    else
        tool_print(tool, "It knows of no active controller.\n");
    for (size_t i = 0; i < jansson()->json_array_size(unreachable); i++) {
        const json_t *peer = jansson()->json_array_get(unreachable, i);
        tool_print(tool, "It cannot reach controller %lld at %s: %s\n",
                   (long long)jansson()->json_integer_value(jansson()->json_object_get(peer, "id")), member_text(peer, "address"),
                   member_text(peer, "reason"));
    }
}

static bool run_node_ready(struct tool *tool)
{
    long status = 0;
    struct slice body;
    if (!get_from_node(tool, "/ready", &status, &body)) return false;
    json_t *report = doc_parse_object(body);
    if (!report) return TOOL_FAIL(tool, "the response is not that of a Skiff node");
    print_readiness(tool, report);
    if (tool->is_json) terminal_printf(stdout, "%.*s\n", SLICE_ARG(str_trim(body)));
    doc_unref(report);
    return status == HTTP_OK;
}

static void print_metric_line(struct tool *tool, const char *line)
{
    const char *value = strrchr(line, ' ');
    size_t name_size = strcspn(line, "{ ");
    tool_print(tool, "%s\n", line);
    if (!tool->is_json || !value) return;
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "metric", slice_make(line, name_size));
    json_put_text(&tool->json, "labels", slice_make(line + name_size, (size_t)(value - line) - name_size));
    json_put_real(&tool->json, "value", strtod(value, NULL));
    json_end(&tool->json);
}

static bool run_node_metrics(struct tool *tool)
{
    long status = 0;
    struct slice body, line;
    size_t count = 0;
    if (!get_from_node(tool, "/metrics", &status, &body)) return false;
    if (status != HTTP_OK) return TOOL_FAIL(tool, "the node responds with status %ld", status);
    while (str_split(&body, '\n', &line)) {
        bool is_wanted = tool->command.word_count == 1;
        for (size_t i = 1; i < tool->command.word_count; i++) is_wanted |= str_begins_with(line, tool->command.words[i]);
        if (!is_wanted || line.n == 0 || line.p[0] == '#') continue;
        print_metric_line(tool, TEXT_OF_SLICE(tool->arena, line));
        count++;
    }
    return count > 0 || TOOL_FAIL(tool, "no metric of the node begins like that");
}

int verb_node_show(int argc, char **argv)
{
    static const struct tool_verb VERBS[] = {
        {{"node disks", "[NODE]", "1", "ARRIVING counts replicas that are being copied from another directory.\n"}, run_node_disks},
        {{"node ready", "NODE", "1\n4 --http localhost:9644", "The exit status is 0 if it is ready.\n"}, run_node_ready},
        {{"node metrics", "NODE [PREFIX]...", "1 skiff_flush_seconds", NULL}, run_node_metrics},
    };
    struct tool tool = {0};
    const struct cli_option options[] = {
        {"--http", "URL", "its admin.http.listener, if it is no running broker", .only_with = "ready metrics"},
        VERB_OPTIONS(tool),
    };
    return TOOL_RUN_VERB(&tool, VERBS, options, argc, argv);
}
