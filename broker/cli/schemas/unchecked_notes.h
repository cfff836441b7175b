/* Tells a user which parts of a schema the brokers' check of records lets pass. If the schema cannot be fetched, nothing is said: the
 * change has been made anyway, and the broker logs the same. Main thread. */
#ifndef SKIFF_BROKER_CLI_SCHEMAS_UNCHECKED_NOTES_H
#define SKIFF_BROKER_CLI_SCHEMAS_UNCHECKED_NOTES_H

#include "broker/cli/admin/config_edit.h"
#include "broker/cli/schemas/registry_client.h"

/* `version` is a number or "latest". */
void note_unchecked_version(struct tool *tool, struct registry_client *registry, const char *subject, const char *version);
/* For the latest schemas of the topic's keys and values, if the edit turns their check of contents on. */
void note_unchecked_topic(struct tool *tool, const char *topic, const struct config_edit *edit);

#endif
