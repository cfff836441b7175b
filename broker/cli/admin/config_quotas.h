/* The part of `skiff configs` for users, clients and addresses, whose settings are quotas. */
#ifndef SKIFF_BROKER_CLI_ADMIN_CONFIG_QUOTAS_H
#define SKIFF_BROKER_CLI_ADMIN_CONFIG_QUOTAS_H

#include "broker/cli/admin/config_edit.h"

#define QUOTA_PARTS_MAX 2

/* A user, a client id, both, or an address. */
struct quota_subject {
    const char *types[QUOTA_PARTS_MAX]; /* "user", "client-id", "ip" */
    const char *names[QUOTA_PARTS_MAX]; /* "": the default; NULL: any */
    int32_t count;
};

NODISCARD bool config_quotas_describe(struct tool *tool, const struct quota_subject *subject);
NODISCARD bool config_quotas_alter(struct tool *tool, const struct quota_subject *subject, const struct config_edit *edit);

#endif
