/* Requests about settings. See admin.h. */
#include "broker/client/client_internal.h"

enum kafka_error admin_describe_configs(struct client *client, int32_t node, struct admin_configs_query query,
                                        struct describe_configs_response **out)
{
    struct slice key = slice_str(query.key);
    struct describe_configs_request request = {.resources_count = query.count, .include_synonyms = query.has_synonyms};
    request.resources = arena_calloc(client_arena(client), (size_t)query.count, sizeof *request.resources);
    for (int32_t i = 0; i < query.count; i++)
        request.resources[i] = (struct describe_configs_request_resources){.resource_type = (int8_t)query.type,
                                                                           .resource_name = query.names[i],
                                                                           .configuration_keys = &key,
                                                                           .configuration_keys_count = query.key ? 1 : -1};
    *out = client_ask(client, node, REQUEST_DESCRIBE_CONFIGS, &request);
    REQUIRE_FIT(client, REQUEST_DESCRIBE_CONFIGS, *out, (*out)->results_count == query.count);
    RETURN_FIRST_ERROR(client, *out, results);
}

enum kafka_error admin_topic_configs(struct client *client, int32_t node, struct slice topic,
                                     struct describe_configs_response_results **out)
{
    struct admin_configs_query query = {.type = CONFIG_RESOURCE_TOPIC, .names = &topic, .count = 1};
    struct describe_configs_response *response;
    enum kafka_error error = admin_describe_configs(client, node, query, &response);
    *out = response ? response->results : NULL;
    return error;
}

struct slice admin_setting_value(const struct describe_configs_response_results *described, const char *key)
{
    for (int32_t i = 0; described && i < described->configs_count; i++)
        if (slice_equal_str(described->configs[i].name, key)) return described->configs[i].value;
    return SLICE_NULL;
}

enum kafka_error admin_read_setting(struct client *client, int32_t node, enum config_resource type, struct slice name, const char *key,
                                    struct slice *value)
{
    struct admin_configs_query query = {.type = type, .names = &name, .count = 1, .key = key};
    struct describe_configs_response *response;
    enum kafka_error error = admin_describe_configs(client, node, query, &response);
    *value = !error && response && response->results->configs_count == 1 ? response->results->configs->value : SLICE_NULL;
    return error;
}

bool admin_retains_by_arrival(struct client *client, struct slice topic)
{
    struct slice value;
    (void)admin_read_setting(client, CLIENT_ANY_NODE, CONFIG_RESOURCE_TOPIC, topic, "retention.by.arrival", &value);
    return slice_equal_str(value, "true");
}

enum kafka_error admin_alter_configs(struct client *client, int32_t node, struct incremental_alter_configs_request_resources *resources,
                                     int32_t count, bool only_validates, struct incremental_alter_configs_response **out)
{
    struct incremental_alter_configs_request request = {.resources = resources, .resources_count = count, .validate_only = only_validates};
    *out = (only_validates ? client_ask : client_change)(client, node, REQUEST_ALTER_CONFIGS, &request);
    REQUIRE_FIT(client, REQUEST_ALTER_CONFIGS, *out, (*out)->responses_count == count);
    RETURN_FIRST_ERROR(client, *out, responses);
}

enum kafka_error admin_alter_cluster_setting(struct client *client, int32_t node, const char *key, enum config_operation operation,
                                             struct slice value)
{
    struct incremental_alter_configs_request_configs config = {
        .name = slice_str(key), .config_operation = (int8_t)operation, .value = value};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = CONFIG_RESOURCE_BROKER, .resource_name = SLICE_LITERAL(""), .configs = &config, .configs_count = 1};
    struct incremental_alter_configs_response *response;
    return admin_alter_configs(client, node, &resource, 1, false, &response);
}

enum kafka_error admin_replace_topic_configs(struct client *client, int32_t node, const struct create_topics_request_topics *topic)
{
    struct alter_configs_request_resources resource = {.resource_type = CONFIG_RESOURCE_TOPIC, .resource_name = topic->name};
    CODEC_EACH (config, topic, configs)
        *CODEC_ADD(client_arena(client), &resource, configs, alter_configs_request_configs) =
            (struct alter_configs_request_configs){.name = config->name, .value = config->value};
    const struct alter_configs_response *response =
        client_change(client, node, REQUEST_REPLACE_CONFIGS, &(struct alter_configs_request){.resources = &resource, .resources_count = 1});
    REQUIRE_FIT(client, REQUEST_REPLACE_CONFIGS, response, response->responses_count == 1);
    RETURN_FIRST_ERROR(client, response, responses);
}

enum kafka_error admin_list_config_resources(struct client *client, int32_t node, enum config_resource type,
                                             struct list_config_resources_response **out)
{
    struct list_config_resources_request request = {.resource_types = &(int8_t){(int8_t)type}, .resource_types_count = 1};
    *out = client_ask(client, node, REQUEST_LIST_CONFIG_RESOURCES, &request);
    return ERROR_OF(client, *out);
}
