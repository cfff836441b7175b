#include "broker/cli/tables/table_tool.h"

static const char *find_table_tool_setting(const void *user, const char *name)
{
    const struct tool *tool = user;
    return property_list_find(&tool->bootstrap.config, tool->arena, name);
}

bool table_tool_connect(struct tool *tool)
{
    struct table_tool *own = table_tool_of(tool);
    if (!jansson()) return TOOL_FAIL(tool, JANSSON_MISSING);
    if (!tool_connect(tool)) return false;
    table_source_init(&own->source, &(struct registry_options){tool->client, own->registry_urls, find_table_tool_setting, .user = tool});
    return true;
}

bool table_tool_read_settings(struct tool *tool, const char *topic, struct table_settings *out)
{
    const struct table_tool *own = table_tool_of(tool);
    struct describe_configs_response_results *settings = NULL;
    *out = table_settings_make(topic);
    enum kafka_error error = admin_topic_configs(tool->client, CLIENT_ANY_NODE, slice_str(topic), &settings);
    if (error == KAFKA_TOPIC_AUTHORIZATION_FAILED)
        return TOOL_FAIL(tool, "the settings of %s cannot be read: this login needs DescribeConfigs on the topic", topic);
    if (!tool_accept(tool, error)) return false;
    for (int32_t i = 0; i < settings->configs_count; i++)
        table_settings_set(out, settings->configs[i].name, settings->configs[i].value, tool->arena);
    out->leaves_group = out->options.mode != TABLE_OFF;
    if (own->mode) out->options.mode = table_mode_parse(slice_str(own->mode));
    if (out->options.mode == TABLE_OFF) out->options.mode = TABLE_APPEND;
    if (own->value_field) out->options.value_field = own->value_field;
    if (tool_has(tool, "--commit")) out->commit_ms = own->commit_ms;
    if (tool_has(tool, "--retention")) out->options.retention_ms = own->retention_ms;
    return true;
}
