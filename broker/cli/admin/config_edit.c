#include "broker/cli/admin/config_edit.h"

#include "broker/cli/command/units.h"
#include "common/str.h"
#include "proto/codec.h"

#include <stdlib.h>

struct config_edit config_edit_begin(struct tool *tool) { return (struct config_edit){{.arena = tool->arena}, {.arena = tool->arena}}; }

void config_edit_put(struct config_edit *edit, const char *key, const char *value)
{
    for (size_t i = 0; i < edit->keys.count; i++) {
        if (strcmp(edit->keys.at[i], key) != 0) continue;
        edit->values.at[i] = value;
        return;
    }
    names_add(&edit->keys, key);
    names_add(&edit->values, value);
}

bool config_edit_parse(struct config_edit *edit, const char *assignment)
{
    struct slice value = slice_str(assignment), key;
    if (!str_split(&value, '=', &key) || slice_is_null(value)) return false;
    key = str_trim(key);
    value = str_trim(value);
    config_edit_put(edit, TEXT_OF_SLICE(edit->keys.arena, key), TEXT_OF_SLICE(edit->keys.arena, value));
    return key.n > 0;
}

const char *config_edit_value(const struct tool *tool, const struct config_edit *edit, size_t index)
{
    const char *value = edit->values.at[index];
    return tool->command.kafka_name ? value : units_setting_value(tool->arena, edit->keys.at[index], value);
}

void config_edit_suggest(struct tool *tool, enum config_resource owner, const struct config_edit *edit)
{
    struct setting_table table = config_resource_table((int8_t)owner);
    for (size_t i = 0; i < edit->keys.count; i++) {
        struct slice key = slice_str(edit->keys.at[i]);
        const struct setting *nearest = setting_nearest(table.settings, table.count, key);
        if (nearest && !slice_equal_str(key, nearest->name))
            cli_note(&tool->command, "there is no setting %s; did you mean %s?", edit->keys.at[i], nearest->name);
    }
}

/* A broker alone knows its own settings. */
static int32_t node_for_config_owner(enum config_resource owner, const char *name)
{
    int64_t id = -1;
    return (owner == CONFIG_RESOURCE_BROKER || owner == CONFIG_RESOURCE_LOGGER) && str_parse_i64(slice_str(name), &id) && id >= 0
               ? (int32_t)id
               : CLIENT_ANY_NODE;
}

struct incremental_alter_configs_request_resources config_edit_request(struct tool *tool, enum config_resource owner, const char *name,
                                                                       const struct config_edit *edit)
{
    struct incremental_alter_configs_request_resources resource = {.resource_type = (int8_t)owner, .resource_name = slice_str(name)};
    resource.configs = CODEC_NEW(tool->arena, incremental_alter_configs_request_configs, edit->keys.count);
    for (size_t i = 0; i < edit->keys.count; i++)
        resource.configs[resource.configs_count++] =
            (struct incremental_alter_configs_request_configs){.name = slice_str(edit->keys.at[i]),
                                                               .config_operation = edit->values.at[i] ? CONFIG_SET : CONFIG_DELETE,
                                                               .value = slice_str(config_edit_value(tool, edit, i))};
    return resource;
}

static bool send_config_edit(struct tool *tool, enum config_resource owner, const char *name, const struct config_edit *edit,
                             bool only_validates)
{
    struct incremental_alter_configs_request_resources resource = config_edit_request(tool, owner, name, edit);
    struct incremental_alter_configs_response *answer;
    int32_t node =
        tool->bootstrap.controllers ? CLIENT_ANY_NODE : node_for_config_owner(owner, name); /* only the active controller changes */
    if (!TOOL_ASK_FOR(tool, answer, admin_alter_configs(tool->client, node, &resource, 1, only_validates, &answer))) return false;
    bool is_done = tool_accept(tool, client_error(tool->client));
    /* Also after a success: brokers take unknown keys, and deleting one is no error. */
    if (!is_done || !only_validates) config_edit_suggest(tool, owner, edit);
    return is_done;
}

bool config_edit_validate(struct tool *tool, enum config_resource owner, const char *name, const struct config_edit *edit)
{
    return send_config_edit(tool, owner, name, edit, true);
}

bool config_edit_apply(struct tool *tool, enum config_resource owner, const char *name, const struct config_edit *edit)
{
    bool sets_truststore = false;
    if (!send_config_edit(tool, owner, name, edit, false)) return false;
    for (size_t i = 0; i < edit->keys.count; i++) sets_truststore |= edit->values.at[i] && strstr(edit->keys.at[i], ".ssl.truststore.");
    if (!sets_truststore) return true;
    cli_note(&tool->command, "put this truststore into the node's config file too: on an empty disk, the node trusts the one in that "
                             "file until it has loaded this one");
    cli_note(&tool->command, "it applies only to new connections of the named listeners; the schema registry is the listener `registry`");
    return true;
}

ORDER_BY(compare_described_configs, describe_configs_response_configs, name)

const struct describe_configs_response_results *config_edit_try_read(struct tool *tool, enum config_resource owner, const char *name)
{
    struct slice named = slice_str(name);
    struct admin_configs_query query = {.type = owner, .names = &named, .count = 1, .has_synonyms = true};
    struct describe_configs_response *answer;
    if (!TOOL_ASK_FOR(tool, answer, admin_describe_configs(tool->client, node_for_config_owner(owner, name), query, &answer))) return NULL;
    struct describe_configs_response_results *result = answer->results;
    if (result->configs_count) qsort(result->configs, (size_t)result->configs_count, sizeof *result->configs, compare_described_configs);
    return result;
}

const struct describe_configs_response_results *config_edit_read(struct tool *tool, enum config_resource owner, const char *name)
{
    const struct describe_configs_response_results *result = config_edit_try_read(tool, owner, name);
    return result && tool_check(tool, result->error_code, result->error_message) ? result : NULL;
}
