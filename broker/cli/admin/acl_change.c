#include "broker/cli/admin/acl_change.h"

#include "common/ip_text.h"
#include "common/str.h"

#include <ctype.h>
#include <strings.h>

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

const char *acl_why_futile(const struct acl *acl)
{
    char address[IP_TEXT_MAX];
    struct slice principal = acl->principal;
    bool is_user = principal.n >= strlen("User:") && strncasecmp((const char *)principal.p, "User:", strlen("User:")) == 0;
    if (is_user && !str_begins_with(principal, "User:")) return "a principal begins with User: in exactly this spelling";
    if (!is_user) return "every client's principal begins with User:, so write that in front of a name that has a colon";
    if (principal.n > strlen("User:*") && principal.p[principal.n - 1] == '*')
        return "a star stands for all users only if it is the whole name";
    if (str_begins_with(principal, "User: ") || str_trim(principal).n < principal.n) return "the user's name begins or ends with a blank";
    if (!slice_equal_str(acl->host, "*") && !ip_text_canonical(acl->host, address))
        return "its host must be one IP address, not a name or a network";
    if (slice_equal_str(acl->name, "*")) return acl->pattern == ACL_PREFIXED ? "a star stands for all names only if it is no prefix" : NULL;
    for (size_t i = 0; acl->resource == ACL_TOPIC && i < acl->name.n; i++)
        if (!isalnum(acl->name.p[i]) && !strchr("._-", acl->name.p[i])) return "it must name one topic or prefix, not a list or a pattern";
    return NULL;
}

void acl_list_add(struct tool *tool, struct acl_list *list, struct acl acl)
{
    ARRAY_GROW_IN(tool->arena, list->at, list->count, list->capacity, FIRST_CAPACITY);
    list->at[list->count++] = acl;
}

bool acl_send_describe(struct tool *tool, const struct acl *filter, struct acl_list *list)
{
    struct acl *acls;
    size_t count = 0;
    if (!tool_connect(tool)) return false;
    enum kafka_error error = admin_describe_acls(tool->client, CLIENT_ANY_NODE, filter, &acls, &count);
    list->lacks_authorizer = error == KAFKA_SECURITY_DISABLED;
    for (size_t i = 0; i < count; i++)
        if (!acl_check(&acls[i])) acl_list_add(tool, list, acls[i]);
    return (list->lacks_authorizer && list->may_lack_authorizer) || tool_accept(tool, error);
}

bool acl_send_create(struct tool *tool, const struct acl_list *list)
{
    return TOOL_ASK(tool, admin_create_acls(tool->client, CLIENT_ANY_NODE, list->at, list->count));
}

bool acl_send_delete(struct tool *tool, const struct acl_list *filters, int32_t *removed_count)
{
    return TOOL_ASK(tool, admin_delete_acls(tool->client, CLIENT_ANY_NODE, filters->at, filters->count, removed_count));
}
