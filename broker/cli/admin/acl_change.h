/* The requests about ACLs, for `skiff acls`, `skiff acl`, `skiff user` and `skiff apply`. */
#ifndef SKIFF_BROKER_CLI_ADMIN_ACL_CHANGE_H
#define SKIFF_BROKER_CLI_ADMIN_ACL_CHANGE_H

#include "broker/cli/admin/tool.h"
#include "controller/metadata/acl.h"

struct acl_list {
    struct acl *at;
    size_t count, capacity;
    bool may_lack_authorizer, lacks_authorizer; /* for acl_send_describe(): the first makes the second no failure */
};

/* "DescribeConfigs" becomes "DESCRIBE_CONFIGS". */
const char *acl_java_constant(struct arena *arena, const char *name);
/* "LITERAL" */
const char *acl_pattern_name(int8_t pattern);
/* One object, in Kafka's words. */
void acl_put_json(struct tool *tool, const struct acl *acl);

/* Takes "DescribeConfigs" or "DESCRIBE_CONFIGS", in any case. Returns 0 if the resource has no such operation. Adds those that it has to
 * `possible`. */
int acl_operation_parse(enum acl_resource resource, const char *text, struct names *possible);
/* The operations on this resource that the tool's --producer, --consumer and --idempotent, and these names stand for, as bits. Without any
 * of them it is All. */
NODISCARD bool acl_choose_operations(struct tool *tool, enum acl_resource resource, const struct cli_texts *names, uint32_t *chosen);

/* Brokers store any ACL. Returns why this one can match no request, or NULL. */
const char *acl_why_futile(const struct acl *acl);

void acl_list_add(struct tool *tool, struct acl_list *list, struct acl acl);
/* Adds the ACLs that match to the list. Those of one resource are in a row. */
NODISCARD bool acl_send_describe(struct tool *tool, const struct acl *filter, struct acl_list *list);
NODISCARD bool acl_send_create(struct tool *tool, const struct acl_list *list);
NODISCARD bool acl_send_delete(struct tool *tool, const struct acl_list *filters, int32_t *removed_count);

#endif
