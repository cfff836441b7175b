/* The part of `skiff configs` for users, clients and addresses, whose settings are quotas. */
#ifndef SKIFF_BROKER_CLI_ADMIN_CONFIG_QUOTAS_H
#define SKIFF_BROKER_CLI_ADMIN_CONFIG_QUOTAS_H

#include "broker/cli/admin/config_edit.h"

#define QUOTA_PARTS_MAX 2
#define CLIENT_QUOTA_KEYS  "producer_byte_rate consumer_byte_rate request_percentage controller_mutation_rate"
#define ADDRESS_QUOTA_KEYS "connection_creation_rate"

/* A user, a client id, both, or an address. */
struct quota_subject {
    const char *types[QUOTA_PARTS_MAX]; /* "user", "client-id", "ip" */
    const char *names[QUOTA_PARTS_MAX]; /* "": the default; NULL: any */
    int32_t count;
    bool is_partial; /* in a read: entries with further parts match, too */
};
/* Returns why the quota will hardly limit those who are meant, or NULL. */
const char *config_quotas_doubt(const struct quota_subject *subject);

const struct describe_client_quotas_response *config_quotas_read(struct tool *tool, const struct quota_subject *subject);
void config_quotas_put_json(struct tool *tool, const struct describe_client_quotas_response_entries *entry);
NODISCARD bool config_quotas_describe(struct tool *tool, const struct quota_subject *subject);
/* Sends an edit whose values are numbers. Returns the Kafka error, and prints nothing. The tool must be connected. */
enum kafka_error config_quotas_send(struct tool *tool, const struct quota_subject *subject, const struct config_edit *edit,
                                    bool only_validates);
NODISCARD bool config_quotas_alter(struct tool *tool, const struct quota_subject *subject, const struct config_edit *edit);

#endif
