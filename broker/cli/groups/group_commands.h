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

/* The two halves of a reset of the options' one group. The rows have their old offsets, too. False: stderr says why. */
struct group_reset_plan {
    struct group_rows rows; /* those of a share group also have `end` and `share_lag` */
    bool is_share;
};
NODISCARD bool group_reset_make_plan(struct client *client, const struct group_options *options, struct group_reset_plan *plan);
NODISCARD bool group_reset_commit_plan(struct client *client, const struct group_options *options, const struct group_reset_plan *plan);

/* The groups that the options name, or with --all-groups all groups of consumers. False: some are missing, and stderr says why. */
bool group_command_groups(struct client *client, const struct group_options *options, struct slice **groups, size_t *count);
/* Writes "NAME: what is wrong (ERROR_NAME)", and client_reason(). Returns 1. */
int group_command_complain_of(const struct group_options *options, struct client *client, struct slice name, enum kafka_error error);

#endif
