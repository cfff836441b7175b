#include "broker/cli/admin/acl_forms.h"

#include <ctype.h>

#define OPERATION_BIT(name) (1u << ACL_##name)
static const uint32_t OPERATIONS_OF_RESOURCE[ACL_RESOURCE_END] = {
    [ACL_TOPIC] = OPERATION_BIT(READ) | OPERATION_BIT(WRITE) | OPERATION_BIT(CREATE) | OPERATION_BIT(DESCRIBE) | OPERATION_BIT(DELETE) |
                  OPERATION_BIT(ALTER) | OPERATION_BIT(DESCRIBE_CONFIGS) | OPERATION_BIT(ALTER_CONFIGS),
    [ACL_GROUP] = OPERATION_BIT(READ) | OPERATION_BIT(DESCRIBE) | OPERATION_BIT(DELETE) | OPERATION_BIT(DESCRIBE_CONFIGS) |
                  OPERATION_BIT(ALTER_CONFIGS),
    [ACL_CLUSTER] = OPERATION_BIT(CREATE) | OPERATION_BIT(CLUSTER_ACTION) | OPERATION_BIT(DESCRIBE_CONFIGS) | OPERATION_BIT(ALTER_CONFIGS) |
                    OPERATION_BIT(IDEMPOTENT_WRITE) | OPERATION_BIT(ALTER) | OPERATION_BIT(DESCRIBE),
    [ACL_TRANSACTIONAL_ID] = OPERATION_BIT(DESCRIBE) | OPERATION_BIT(WRITE) | OPERATION_BIT(TWO_PHASE_COMMIT),
    [ACL_DELEGATION_TOKEN] = OPERATION_BIT(DESCRIBE),
    [ACL_USER] = OPERATION_BIT(CREATE_TOKENS) | OPERATION_BIT(DESCRIBE_TOKENS),
};

static bool is_operation_spelling(const char *text, const char *name)
{
    for (; *name; name++, text++) {
        if (isupper((unsigned char)*name) && (*text == '_' || *text == '-')) text++;
        if (tolower((unsigned char)*text) != tolower((unsigned char)*name)) return false;
    }
    return !*text;
}

int acl_operation_parse(enum acl_resource resource, const char *text, struct names *possible)
{
    int found = 0;
    for (enum acl_operation operation = ACL_ALL; operation < ACL_OPERATION_END; operation++) {
        if (operation != ACL_ALL && !(OPERATIONS_OF_RESOURCE[resource] >> operation & 1)) continue;
        names_add(possible, acl_operation_name(operation));
        if (is_operation_spelling(text, acl_operation_name(operation))) found = (int)operation;
    }
    return found;
}

struct create_acls_request_creations acl_as_creation(const struct acl *acl)
{
    return (struct create_acls_request_creations){.resource_type = acl->resource,
                                                  .resource_name = acl->name,
                                                  .resource_pattern_type = acl->pattern,
                                                  .principal = acl->principal,
                                                  .host = acl->host,
                                                  .operation = acl->operation,
                                                  .permission_type = acl->permission};
}

struct delete_acls_request_filters acl_as_filter(const struct acl *acl)
{
    return (struct delete_acls_request_filters){.resource_type_filter = acl->resource,
                                                .resource_name_filter = acl->name,
                                                .pattern_type_filter = acl->pattern,
                                                .principal_filter = acl->principal,
                                                .host_filter = acl->host,
                                                .operation = acl->operation,
                                                .permission_type = acl->permission};
}
