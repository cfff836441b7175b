/* The actions of `skiff consumer-groups`, one function each. They return the exit status: 0, or 1 if something was refused or failed. Then
 * they have already said what. */
#ifndef SKIFF_BROKER_CLI_GROUPS_GROUP_COMMANDS_H
#define SKIFF_BROKER_CLI_GROUPS_GROUP_COMMANDS_H

#include "broker/cli/groups/group_options.h"
#include "broker/client/client.h"
#include "broker/client/group_rows.h"

int group_command_list(struct client *client, const struct group_options *options);
int group_command_describe(struct client *client, const struct group_options *options);
int group_command_reset(struct client *client, const struct group_options *options);
int group_command_delete(struct client *client, const struct group_options *options);
int group_command_delete_offsets(struct client *client, const struct group_options *options);

/* The groups that the options name, or with --all-groups all groups of consumers. False: some are missing, and stderr says why. */
bool group_command_groups(struct client *client, const struct group_options *options, struct slice **groups, size_t *count);
/* Writes to stderr, behind the name of the command. Returns 1. */
int group_command_complain(const char *format, ...) PRINTF_LIKE(1, 2);
/* Writes "NAME: what is wrong (ERROR_NAME)", and client_reason(). Returns 1. */
int group_command_complain_of(struct client *client, struct slice name, int16_t error);

#endif
