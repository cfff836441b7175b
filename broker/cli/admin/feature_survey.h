/* What `skiff features` does unless levels are named: shows the feature levels of a cluster, and raises them after an upgrade (KIP-584,
 * docs/operate/upgrade.md). */
#ifndef SKIFF_BROKER_CLI_ADMIN_FEATURE_SURVEY_H
#define SKIFF_BROKER_CLI_ADMIN_FEATURE_SURVEY_H

#include "broker/cli/admin/tool.h"

/* The level in force; 0 if the feature is off. */
int16_t feature_survey_level(const struct api_versions_response *answer, struct slice name);
NODISCARD bool feature_survey_run(struct tool *tool);

#endif
