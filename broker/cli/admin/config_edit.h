/* Reads and changes the settings of a topic, a broker or another resource. */
#ifndef SKIFF_BROKER_CLI_ADMIN_CONFIG_EDIT_H
#define SKIFF_BROKER_CLI_ADMIN_CONFIG_EDIT_H

#include "broker/cli/admin/tool.h"
#include "controller/metadata/config_resource.h"

struct config_edit {
    struct names keys, values; /* a value of NULL deletes its key */
};

struct config_edit config_edit_begin(struct tool *tool);
/* Replaces an earlier value of the key. */
void config_edit_put(struct config_edit *edit, const char *key, const char *value);
/* Takes "KEY=VALUE". Returns false, and says nothing, if it is not that. */
NODISCARD bool config_edit_parse(struct config_edit *edit, const char *assignment);
/* The value as a broker takes it. Except under Kafka's names it may have been written as 7d or 10MB. */
const char *config_edit_value(const struct tool *tool, const struct config_edit *edit, size_t index);
/* The edit as an item of IncrementalAlterConfigs. */
struct incremental_alter_configs_request_resources config_edit_request(struct tool *tool, enum config_resource owner, const char *name,
                                                                       const struct config_edit *edit);
/* Whether config_edit_apply() would succeed. */
NODISCARD bool config_edit_validate(struct tool *tool, enum config_resource owner, const char *name, const struct config_edit *edit);
/* All or nothing. The name "" stands for all brokers. */
NODISCARD bool config_edit_apply(struct tool *tool, enum config_resource owner, const char *name, const struct config_edit *edit);
/* Prints "did you mean" for each key that is nearly a setting. */
void config_edit_suggest(struct tool *tool, enum config_resource owner, const struct config_edit *edit);
/* All settings with their synonyms, sorted by name. */
const struct describe_configs_response_results *config_edit_read(struct tool *tool, enum config_resource owner, const char *name);
/* Like config_edit_read(), but a refusal is returned, and not reported. */
const struct describe_configs_response_results *config_edit_try_read(struct tool *tool, enum config_resource owner, const char *name);

#endif
