/* Whether a list from the brokers can lack something. Kafka's protocol leaves two things out of a list without any error: what the user may
 * not describe, and what belongs to a coordinator that is down. A command must ask here before it concludes anything from an absence. */
#ifndef SKIFF_BROKER_CLI_COMMAND_LIST_GAPS_H
#define SKIFF_BROKER_CLI_COMMAND_LIST_GAPS_H

#include "broker/cli/command/options.h"
#include "broker/client/admin.h"

#define COORDINATORS_OF_GROUPS       "__consumer_offsets"
#define COORDINATORS_OF_TRANSACTIONS "__transaction_state"

/* Returns KAFKA_NONE if the user may describe every topic (ACL_TOPIC) or every transactional id (ACL_TRANSACTIONAL_ID). After an error,
 * client_reason() says what the user lacks, or which request has failed. A denial appears in the audit log, so do not poll this. */
enum kafka_error list_gaps_check_rights(struct client *client, int32_t node, enum acl_resource resource);
/* Whether a partition of the coordinators' topic has no leader among the client's nodes. False if the user may not see that topic. */
bool list_gaps_lacks_coordinator(struct client *client, const char *topic);
/* The same, and says so on stderr. */
bool list_gaps_note_coordinator(const struct cli_command *command, struct client *client, const char *topic);

#endif
