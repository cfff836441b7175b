#include "broker/cli/admin/acl_change.h"

#include "proto/api.h"
#include "proto/codec.h"

#include <ctype.h>
#include <strings.h>

#define ACLS_VERSION   3
#define FIRST_CAPACITY 16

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
static const char *const PATTERN_NAMES[] = {
    [ACL_ANY] = "ANY", [ACL_MATCH] = "MATCH", [ACL_LITERAL] = "LITERAL", [ACL_PREFIXED] = "PREFIXED"};

const char *acl_java_constant(struct arena *arena, const char *name)
{
    char *text = arena_alloc(arena, 2 * strlen(name) + 1), *end = text;
    for (const char *at = name; *at; at++) {
        if (at > name && isupper((unsigned char)*at)) *end++ = '_';
        *end++ = (char)toupper((unsigned char)*at);
    }
    return text;
}

const char *acl_pattern_name(int8_t pattern) { return PATTERN_NAMES[pattern]; }

void acl_put_json(struct tool *tool, const struct acl *acl)
{
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "resource_type",
                  slice_str(acl_java_constant(tool->arena, acl_resource_name((enum acl_resource)acl->resource))));
    json_put_text(&tool->json, "name", acl->name);
    json_put_text(&tool->json, "pattern_type", slice_str(PATTERN_NAMES[acl->pattern]));
    json_put_text(&tool->json, "principal", acl->principal);
    json_put_text(&tool->json, "host", acl->host);
    json_put_text(&tool->json, "operation",
                  slice_str(acl_java_constant(tool->arena, acl_operation_name((enum acl_operation)acl->operation))));
    json_put_text(&tool->json, "permission", slice_str(acl->permission == ACL_ALLOW ? "ALLOW" : "DENY"));
    json_end(&tool->json);
}

int acl_operation_parse(enum acl_resource resource, const char *text, struct names *possible)
{
    int found = 0;
    for (enum acl_operation operation = ACL_ALL; operation < ACL_OPERATION_END; operation++) {
        const char *name = acl_operation_name(operation);
        if (operation != ACL_ALL && !(OPERATIONS_OF_RESOURCE[resource] >> operation & 1)) continue;
        names_add(possible, name);
        if (strcasecmp(text, name) == 0 || strcasecmp(text, acl_java_constant(possible->arena, name)) == 0) found = (int)operation;
    }
    return found;
}

bool acl_choose_operations(struct tool *tool, enum acl_resource resource, const struct cli_texts *names, uint32_t *chosen)
{
    const uint32_t write = OPERATION_BIT(WRITE) | OPERATION_BIT(DESCRIBE);
    *chosen = 0;
    if (tool_has(tool, "--producer") && resource == ACL_TOPIC) *chosen |= write | OPERATION_BIT(CREATE);
    if (tool_has(tool, "--producer") && resource == ACL_TRANSACTIONAL_ID) *chosen |= write;
    if (tool_has(tool, "--idempotent") && resource == ACL_CLUSTER) *chosen |= OPERATION_BIT(IDEMPOTENT_WRITE);
    if (tool_has(tool, "--consumer") && resource == ACL_TOPIC) *chosen |= OPERATION_BIT(READ) | OPERATION_BIT(DESCRIBE);
    if (tool_has(tool, "--consumer") && resource == ACL_GROUP) *chosen |= OPERATION_BIT(READ);
    if (!cli_count(&tool->command, "--producer --consumer --operation")) *chosen = OPERATION_BIT(ALL);
    for (size_t i = 0; i < names->count; i++) {
        struct names possible = {.arena = tool->arena};
        const char *given = names->at[i];
        int found = acl_operation_parse(resource, given, &possible);
        if (!found)
            return TOOL_MISUSED(tool, "--operation of a %s is one of %s, not '%s'", acl_resource_name(resource),
                                names_join(&possible, ", "), given);
        *chosen |= 1u << found;
    }
    return true;
}

void acl_list_add(struct tool *tool, struct acl_list *list, struct acl acl)
{
    ARRAY_GROW_IN(tool->arena, list->at, list->count, list->capacity, FIRST_CAPACITY);
    list->at[list->count++] = acl;
}

bool acl_send_describe(struct tool *tool, const struct acl *filter, struct acl_list *list)
{
    struct describe_acls_request request = {.resource_type_filter = filter->resource,
                                            .resource_name_filter = filter->name,
                                            .pattern_type_filter = filter->pattern,
                                            .principal_filter = filter->principal,
                                            .host_filter = filter->host,
                                            .operation = filter->operation,
                                            .permission_type = filter->permission};
    const struct describe_acls_response *answer = tool_ask(tool, API_DESCRIBE_ACLS, ACLS_VERSION, &request);
    list->lacks_authorizer = answer && answer->error_code == KAFKA_SECURITY_DISABLED;
    if (list->lacks_authorizer && list->may_lack_authorizer) return true;
    if (!answer || !tool_check(tool, answer->error_code, answer->error_message)) return false;
    for (int32_t r = 0; r < answer->resources_count; r++) {
        const struct describe_acls_response_resources *of = &answer->resources[r];
        for (int32_t i = 0; i < of->acls_count; i++) {
            struct acl acl = {of->resource_type, of->pattern_type,      of->acls[i].operation, of->acls[i].permission_type,
                              of->resource_name, of->acls[i].principal, of->acls[i].host};
            if (!acl_check(&acl)) acl_list_add(tool, list, acl);
        }
    }
    return true;
}

bool acl_send_create(struct tool *tool, const struct acl_list *list)
{
    struct create_acls_request request = {.creations = CODEC_NEW(tool->arena, create_acls_request_creations, list->count)};
    for (const struct acl *acl = list->at; acl < list->at + list->count; acl++)
        request.creations[request.creations_count++] = (struct create_acls_request_creations){.resource_type = acl->resource,
                                                                                              .resource_name = acl->name,
                                                                                              .resource_pattern_type = acl->pattern,
                                                                                              .principal = acl->principal,
                                                                                              .host = acl->host,
                                                                                              .operation = acl->operation,
                                                                                              .permission_type = acl->permission};
    const struct create_acls_response *answer = tool_change(tool, API_CREATE_ACLS, ACLS_VERSION, &request);
    for (int32_t i = 0; answer && i < answer->results_count; i++)
        if (!tool_check(tool, answer->results[i].error_code, answer->results[i].error_message)) return false;
    return answer != NULL;
}

bool acl_send_delete(struct tool *tool, const struct acl_list *filters, int32_t *removed_count)
{
    struct delete_acls_request request = {.filters = CODEC_NEW(tool->arena, delete_acls_request_filters, filters->count)};
    for (const struct acl *acl = filters->at; acl < filters->at + filters->count; acl++)
        request.filters[request.filters_count++] = (struct delete_acls_request_filters){.resource_type_filter = acl->resource,
                                                                                        .resource_name_filter = acl->name,
                                                                                        .pattern_type_filter = acl->pattern,
                                                                                        .principal_filter = acl->principal,
                                                                                        .host_filter = acl->host,
                                                                                        .operation = acl->operation,
                                                                                        .permission_type = acl->permission};
    const struct delete_acls_response *answer = tool_change(tool, API_DELETE_ACLS, ACLS_VERSION, &request);
    *removed_count = 0;
    for (int32_t i = 0; answer && i < answer->filter_results_count; i++) {
        if (!tool_check(tool, answer->filter_results[i].error_code, answer->filter_results[i].error_message)) return false;
        *removed_count += answer->filter_results[i].matching_acls_count;
    }
    return answer != NULL;
}
