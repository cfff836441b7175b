/* The part of `skiff configs` for the SCRAM passwords of users. */
#ifndef SKIFF_BROKER_CLI_ADMIN_CONFIG_USERS_H
#define SKIFF_BROKER_CLI_ADMIN_CONFIG_USERS_H

#include "broker/cli/admin/config_quotas.h"

/* Whether the subject is a named user, and the edit has nothing but passwords. */
bool config_users_can_alter(const struct quota_subject *subject, const struct config_edit *edit);
NODISCARD bool config_users_alter(struct tool *tool, const char *name, const struct config_edit *edit);
/* As in Kafka, delegation tokens outlive the password of their owner. Call this after a password was changed or removed. It says how
 * many tokens stay valid. With `expires`, it first expires those that the client may. */
void config_users_settle_tokens(struct tool *tool, const char *name, bool expires);
/* The credentials of one user, or with NULL of all. A user without any is a result with an error. */
const struct describe_user_scram_credentials_response *config_users_read(struct tool *tool, const char *name);
/* Does nothing unless the subject is one user, or all of them. */
NODISCARD bool config_users_describe(struct tool *tool, const struct quota_subject *subject);

#endif
