/* Rules for several settings together: one number must be at most another, the retention must not delete everything.
 *
 * The rules hold for the file when a node starts and for settings that are changed while it runs; config.def says what each value may
 * be by itself. No state: any thread. */
#ifndef SKIFF_COMMON_CONFIG_CONFIG_RULES_H
#define SKIFF_COMMON_CONFIG_CONFIG_RULES_H

#include "common/config/topic_config.h"

/* If a rule is broken, returns false, and `reason` names the settings, their values, the rule and what to do. `changed` is an array of
 * CONFIG_COUNT: only rules about one of those settings are checked; NULL: all rules. */
NODISCARD bool config_rules_check(const struct config *config, const bool *changed, char reason[static CONFIG_LINE_MAX]);
/* The same for a topic. `values` are the topic's own ones or, where it has none, the defaults. */
NODISCARD bool topic_rules_check(const struct slice values[static TOPIC_CONFIG_COUNT], char reason[static CONFIG_LINE_MAX]);
/* For the value of a BOOLEAN setting of topics. Null is off. */
bool topic_flag_is_on(struct slice value);

#endif
