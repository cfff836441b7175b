/* `skiff cluster` and `skiff broker-api-versions`: Kafka's tools that list the nodes. */
#include "broker/cli/admin/tool.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "common/array.h"
#include "common/checked.h"
#include "proto/api.h"

#include <stdlib.h>

#define RACK_WIDTH_DEFAULT       10

ORDER_BY(compare_cluster_endpoints, describe_cluster_response_brokers, broker_id)

static const struct describe_cluster_response *ask_cluster_endpoints(struct tool *tool)
{
    enum client_endpoint endpoint = tool->bootstrap.controllers ? CLIENT_CONTROLLERS : CLIENT_BROKERS;
    struct describe_cluster_response *answer;
    if (!TOOL_ASK(tool,
                  admin_describe_cluster(tool->client, CLIENT_ANY_NODE, endpoint, tool_has(tool, "--include-fenced-brokers"), &answer)))
        return NULL;
    if (answer->brokers_count) qsort(answer->brokers, (size_t)answer->brokers_count, sizeof *answer->brokers, compare_cluster_endpoints);
    return answer;
}

static struct slice rack_or_null(const struct describe_cluster_response_brokers *node)
{
    return slice_is_null(node->rack) ? SLICE_LITERAL("null") : node->rack;
}

static void begin_endpoint_object(struct json *json, const struct describe_cluster_response_brokers *node)
{
    json_begin_object(json, NULL);
    json_put_number(json, "id", node->broker_id);
    json_put_text(json, "host", node->host);
    json_put_number(json, "port", node->port);
    json_put_text(json, "rack", node->rack);
    json_put_flag(json, "fenced", node->is_fenced);
}

/* ---- skiff cluster ---- */

static bool list_cluster_endpoints(struct tool *tool)
{
    const struct describe_cluster_response *cluster = ask_cluster_endpoints(tool);
    bool is_of_brokers = !tool->bootstrap.controllers;
    int host_width = 0, rack_width = 0;
    if (!cluster) return false;
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        host_width = max_i32(host_width, (int32_t)cluster->brokers[i].host.n);
        rack_width = max_i32(rack_width, (int32_t)cluster->brokers[i].rack.n);
    }
    if (rack_width == 0) rack_width = RACK_WIDTH_DEFAULT;
    tool_print(tool, "%-10s %-*s %-10s %-*s %s%-15s\n", "ID", host_width, "HOST", "PORT", rack_width, "RACK",
               is_of_brokers ? "STATE      " : "", "ENDPOINT_TYPE");
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        const struct describe_cluster_response_brokers *node = &cluster->brokers[i];
        tool_print(tool, "%-10d %-*.*s %-10d %-*.*s ", node->broker_id, host_width, SLICE_ARG(node->host), node->port, rack_width,
                   SLICE_ARG(rack_or_null(node)));
        if (is_of_brokers) tool_print(tool, "%-10s ", node->is_fenced ? "fenced" : "unfenced");
        tool_print(tool, "%-15s\n", is_of_brokers ? "broker" : "controller");
        if (!tool->is_json) continue;
        begin_endpoint_object(&tool->json, node);
        json_end(&tool->json);
    }
    return true;
}

static bool unregister_named_broker(struct tool *tool)
{
    int32_t id = (int32_t)*(const int64_t *)tool->user;
    if (!tool_needs_one_of(tool, "--id")) return false;
    if (!tool->command.kafka_name && !(tool_connect(tool) && confirm(&tool->command, tool->client, "unregister broker %d", id)))
        return false;
    if (!TOOL_ASK(tool, admin_unregister_broker(tool->client, CLIENT_ANY_NODE, id))) return false;
    tool_print(tool, "Broker %d is no longer registered.\n", id);
    tool_put_result(tool, "broker", tool_value(tool, "--id"), "unregistered");
    return true;
}

static bool run_cluster_tool(struct tool *tool)
{
    if (tool_has(tool, "--config")) tool_print(tool, TOOL_OLD_CONFIG_OPTION("--config"));
    if (tool_has(tool, "unregister")) return unregister_named_broker(tool);
    if (tool_has(tool, "list-endpoints")) return list_cluster_endpoints(tool);
    if (!tool_connect(tool)) return false;
    struct slice id = client_cluster_id(tool->client);
    tool_print(tool, "Cluster ID: %.*s\n", SLICE_ARG(id));
    if (!tool->is_json) return true;
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "cluster_id", id);
    json_end(&tool->json);
    return true;
}

int command_cluster(int argc, char **argv)
{
    int64_t id = 0;
    struct tool tool = {.user = &id};
    const struct cli_option options[] = {
        {"--id", "ID", "the broker to unregister", .integer = &id, .max = INT32_MAX, .only_with = "unregister", .letter = 'i'},
        {"--include-fenced-brokers", NULL, "also list brokers that are down", .only_with = "list-endpoints",
         .not_with = "--bootstrap-controller"},
        TOOL_OPTIONS(tool),
        BOOTSTRAP_OPTION_CONTROLLER(&tool.bootstrap),
        {"--config", "FILE", "the old name of --command-config", .text = &tool.bootstrap.config_path, .not_with = "--command-config"},
        CLI_OPTION_YES_FOR("unregister"),
    };
    static const struct cli_verb VERBS[] = {{"cluster cluster-id", "", "-b localhost:9092", NULL},
                                            {"cluster list-endpoints", "", "--include-fenced-brokers", NULL},
                                            {"cluster unregister", "", "--id 3", NULL}};
    tool.command = (struct cli_command){.name = "cluster",
                                        .usage = "usage: skiff cluster cluster-id          print the id of the cluster\n"
                                                 "       skiff cluster list-endpoints      list the brokers, or the controllers\n"
                                                 "       skiff cluster unregister --id ID  forget a broker that is permanently lost\n",
                                        .verbs = "cluster-id list-endpoints unregister",
                                        .example = "cluster-id --bootstrap-server localhost:9092",
                                        TOOL_OPTION_TABLE(options)};
    if (!cli_kafka_name(argv[0])) tool.command = CLI_COMMAND_OF_VERB(VERBS, argv[0], options);
    tool.command.dialect = CLI_KAFKA; /* its --help ends with 1 in Kafka */
    return tool_run(&tool, argc, argv, run_cluster_tool);
}

/* ---- skiff broker-api-versions ---- */

/* Kafka's tool says UNSUPPORTED only of the APIs that a Kafka 4.3 broker has. */
static bool is_expected_of_brokers(int16_t key)
{
    static const int16_t OF_CONTROLLERS[] = {API_VOTE,
                                             API_BEGIN_QUORUM_EPOCH,
                                             API_END_QUORUM_EPOCH,
                                             API_ALTER_PARTITION,
                                             API_ENVELOPE,
                                             API_FETCH_SNAPSHOT,
                                             API_BROKER_REGISTRATION,
                                             API_BROKER_HEARTBEAT,
                                             API_ALLOCATE_PRODUCER_IDS,
                                             API_CONTROLLER_REGISTRATION,
                                             API_ASSIGN_REPLICAS_TO_DIRS,
                                             API_UPDATE_RAFT_VOTER};
    for (size_t i = 0; i < ARRAY_COUNT(OF_CONTROLLERS); i++)
        if (key == OF_CONTROLLERS[i]) return false;
    return api_is_known(key) && key <= API_DELETE_SHARE_GROUP_OFFSETS;
}

static const char *api_range_text(struct arena *arena, const struct api_versions_response_api_keys *api)
{
    const char *range = api->min_version == api->max_version ? TEXT_OF(arena, "%d", api->min_version)
                                                             : TEXT_OF(arena, "%d to %d", api->min_version, api->max_version);
    return api_is_known(api->api_key) ? TEXT_OF(arena, "%s [usable: %d]", range, min_i32(api->max_version, api_version_max(api->api_key)))
                                      : range;
}

static void print_broker_apis(struct arena *arena, const struct describe_cluster_response_brokers *node,
                              const struct api_versions_response *answer)
{
    struct names lines = {.arena = arena};
    for (int16_t key = 0; key < API_PRIVATE_FIRST; key++) {
        const char *text = is_expected_of_brokers(key) ? "UNSUPPORTED" : NULL;
        for (int32_t i = 0; i < answer->api_keys_count; i++)
            if (answer->api_keys[i].api_key == key) text = api_range_text(arena, &answer->api_keys[i]);
        if (text) NAMES_ADD(&lines, "\t%s(%d): %s", api_name(key), key, text);
    }
    (void)printf("%.*s:%d (id: %d rack: %.*s isFenced: false) -> (\n%s\n)\n", SLICE_ARG(node->host), node->port, node->broker_id,
                 SLICE_ARG(rack_or_null(node)), names_join(&lines, ",\n"));
}

static void put_broker_apis(struct json *json, const struct describe_cluster_response_brokers *node,
                            const struct api_versions_response *answer)
{
    begin_endpoint_object(json, node);
    json_begin_array(json, "apis");
    for (int32_t i = 0; i < answer->api_keys_count; i++) {
        json_begin_object(json, NULL);
        json_put_number(json, "key", answer->api_keys[i].api_key);
        json_put_text(json, "name", slice_str(api_name(answer->api_keys[i].api_key)));
        json_put_number(json, "min", answer->api_keys[i].min_version);
        json_put_number(json, "max", answer->api_keys[i].max_version);
        json_end(json);
    }
    json_end(json);
    json_end(json);
}

static bool run_api_versions_tool(struct tool *tool)
{
    const struct describe_cluster_response *cluster = ask_cluster_endpoints(tool);
    bool is_whole = true;
    if (!cluster) return false;
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        struct api_versions_response *answer;
        if (!tool_accept(tool, admin_api_versions(tool->client, cluster->brokers[i].broker_id, &answer)))
            is_whole = false;
        else if (tool->is_json)
            put_broker_apis(&tool->json, &cluster->brokers[i], answer);
        else
            print_broker_apis(tool->arena, &cluster->brokers[i], answer);
    }
    /* Kafka's tool ends with 0 if one broker answers; health checks count on that. */
    return is_whole || tool->command.kafka_name;
}

int command_broker_api_versions(int argc, char **argv)
{
    struct tool tool = {0};
    const struct cli_option options[] = {TOOL_OPTIONS(tool)};
    tool.command = (struct cli_command){.name = "broker-api-versions",
                                        .usage = "usage: skiff broker-api-versions --bootstrap-server HOST:PORT\n",
                                        .example = "--bootstrap-server localhost:9092",
                                        .dialect = CLI_KAFKA,
                                        TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_api_versions_tool);
}
