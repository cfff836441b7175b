/* What the verbs of `skiff table` share. */
#ifndef SKIFF_BROKER_CLI_TABLES_TABLE_TOOL_H
#define SKIFF_BROKER_CLI_TABLES_TABLE_TOOL_H

#include "broker/cli/admin/tool.h"
#include "broker/cli/tables/table_source.h"

struct table_tool {
    struct tool tool;
    const char *registry_urls, *warehouse, *config_path, *mode, *value_field, *message;
    struct cli_texts topics;
    int64_t commit_ms, retention_ms, samples;
    bool runs_once, registers, resumes, keeps_offsets;
    struct table_source source;
    int64_t printed_gap_ms; /* when the newest gap that `run` has printed was noticed */
};
static inline struct table_tool *table_tool_of(struct tool *tool) { return CONTAINER_OF(tool, struct table_tool, tool); }

/* Connects, and prepares the source without a warehouse. */
NODISCARD bool table_tool_connect(struct tool *tool);
/* The topic's own settings, and then those of the options. */
NODISCARD bool table_tool_read_settings(struct tool *tool, const char *topic, struct table_settings *out);

bool table_verb_status(struct tool *tool);
bool table_verb_resume(struct tool *tool);
bool table_verb_columns(struct tool *tool);
bool table_verb_infer(struct tool *tool);

#endif
