/* `skiff acls`: Kafka's kafka-acls. */
#include "broker/cli/admin/tool.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/table.h"
#include "common/str.h"
#include "controller/metadata/acl.h"
#include "proto/api.h"
#include "proto/codec.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

#define ACLS_VERSION 3

struct acls_options {
    struct cli_texts names[ACL_RESOURCE_END], principals[ACL_ALLOW + 1], hosts[ACL_ALLOW + 1], operations, listed_principals;
    int8_t pattern;
};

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

struct acl_list {
    struct acl *at;
    size_t count;
};

/* ---- printing ---- */

/* "DescribeConfigs" becomes "DESCRIBE_CONFIGS". */
static const char *as_java_constant(struct arena *arena, const char *name)
{
    char *text = arena_alloc(arena, 2 * strlen(name) + 1), *end = text;
    for (const char *at = name; *at; at++) {
        if (at > name && isupper((unsigned char)*at)) *end++ = '_';
        *end++ = (char)toupper((unsigned char)*at);
    }
    return text;
}

static const char *acl_resource_words(struct tool *tool, const struct acl *acl)
{
    return (const char *)arena_printf(tool->arena, "ResourcePattern(resourceType=%s, name=%.*s, patternType=%s)",
                                      as_java_constant(tool->arena, acl_resource_name((enum acl_resource)acl->resource)),
                                      SLICE_ARG(table_printable(tool->arena, acl->name)), PATTERN_NAMES[acl->pattern])
        .p;
}

static void print_acl(struct tool *tool, const struct acl *acl)
{
    const char *operation = as_java_constant(tool->arena, acl_operation_name((enum acl_operation)acl->operation));
    const char *permission = acl->permission == ACL_ALLOW ? "ALLOW" : "DENY";
    tool_print(tool, "\t(principal=%.*s, host=%.*s, operation=%s, permissionType=%s)\n",
               SLICE_ARG(table_printable(tool->arena, acl->principal)), SLICE_ARG(table_printable(tool->arena, acl->host)), operation,
               permission);
    if (!tool->is_json) return;
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "resource_type",
                  slice_str(as_java_constant(tool->arena, acl_resource_name((enum acl_resource)acl->resource))));
    json_put_text(&tool->json, "name", acl->name);
    json_put_text(&tool->json, "pattern_type", slice_str(PATTERN_NAMES[acl->pattern]));
    json_put_text(&tool->json, "principal", acl->principal);
    json_put_text(&tool->json, "host", acl->host);
    json_put_text(&tool->json, "operation", slice_str(operation));
    json_put_text(&tool->json, "permission", slice_str(permission));
    json_end(&tool->json);
}

/* ---- what the options mean ---- */

/* As bits. */
static bool choose_acl_operations(struct tool *tool, enum acl_resource resource, uint32_t *chosen)
{
    const struct acls_options *options = tool->user;
    const uint32_t write = OPERATION_BIT(WRITE) | OPERATION_BIT(DESCRIBE);
    *chosen = 0;
    if (tool_has(tool, "--producer") && resource == ACL_TOPIC) *chosen |= write | OPERATION_BIT(CREATE);
    if (tool_has(tool, "--producer") && resource == ACL_TRANSACTIONAL_ID) *chosen |= write;
    if (tool_has(tool, "--idempotent") && resource == ACL_CLUSTER) *chosen |= OPERATION_BIT(IDEMPOTENT_WRITE);
    if (tool_has(tool, "--consumer") && resource == ACL_TOPIC) *chosen |= OPERATION_BIT(READ) | OPERATION_BIT(DESCRIBE);
    if (tool_has(tool, "--consumer") && resource == ACL_GROUP) *chosen |= OPERATION_BIT(READ);
    if (!cli_count(&tool->command, "--producer --consumer --operation")) *chosen = OPERATION_BIT(ALL);
    for (size_t i = 0; i < options->operations.count; i++) {
        struct names possible = {.arena = tool->arena};
        const char *given = options->operations.at[i];
        uint32_t found = 0;
        for (enum acl_operation operation = ACL_ALL; operation < ACL_OPERATION_END; operation++) {
            const char *name = acl_operation_name(operation);
            if (operation != ACL_ALL && !(OPERATIONS_OF_RESOURCE[resource] >> operation & 1)) continue;
            names_add(&possible, name);
            if (strcasecmp(given, name) == 0 || strcasecmp(given, as_java_constant(tool->arena, name)) == 0) found = 1u << operation;
        }
        if (!found)
            return TOOL_MISUSED(tool, "--operation of a %s is one of %s, not '%s'", acl_resource_name(resource),
                                names_join(&possible, ", "), given);
        *chosen |= found;
    }
    return true;
}

/* Every principal, host and operation of the options, for the resource that `acl` names. */
static bool expand_acls(struct tool *tool, struct acl acl, struct acl_list *list)
{
    const struct acls_options *options = tool->user;
    uint32_t operations = 0;
    size_t most = 0;
    if (!choose_acl_operations(tool, (enum acl_resource)acl.resource, &operations)) return false;
    for (int p = ACL_DENY; p <= ACL_ALLOW; p++) most += options->principals[p].count * (options->hosts[p].count + 1) * ACL_OPERATION_END;
    *list = (struct acl_list){arena_calloc(tool->arena, most + 1, sizeof acl), 0};
    for (acl.permission = ACL_DENY; acl.permission <= ACL_ALLOW; acl.permission++) {
        const struct cli_texts *principals = &options->principals[acl.permission], *hosts = &options->hosts[acl.permission];
        size_t host_count = hosts->count ? hosts->count : 1;
        for (size_t i = 0; i < principals->count * host_count; i++) {
            acl.principal = str_trim(slice_str(principals->at[i / host_count]));
            acl.host = str_trim(slice_str(hosts->count ? hosts->at[i % host_count] : "*"));
            if (!acl.principal.n || !memchr(acl.principal.p, ':', acl.principal.n))
                return TOOL_MISUSED(tool, "a principal has its type in front: User:%.*s", SLICE_ARG(acl.principal));
            for (acl.operation = ACL_ALL; acl.operation < ACL_OPERATION_END; acl.operation++)
                if (operations >> acl.operation & 1) list->at[list->count++] = acl;
        }
    }
    return true;
}

/* ---- the three actions, each for one resource ---- */

static bool is_listed_principal(const struct acls_options *options, struct slice principal)
{
    for (size_t i = 0; i < options->listed_principals.count; i++)
        if (slice_equal_str(principal, options->listed_principals.at[i])) return true;
    return options->listed_principals.count == 0;
}

static bool list_acls_of(struct tool *tool, struct acl filter)
{
    struct describe_acls_request request = {.resource_type_filter = filter.resource,
                                            .resource_name_filter = filter.name,
                                            .pattern_type_filter = filter.pattern,
                                            .operation = ACL_ANY,
                                            .permission_type = ACL_ANY};
    const struct describe_acls_response *answer = tool_ask(tool, API_DESCRIBE_ACLS, ACLS_VERSION, &request);
    if (!answer || !tool_check(tool, answer->error_code, answer->error_message)) return false;
    for (int32_t r = 0; r < answer->resources_count; r++) {
        const struct describe_acls_response_resources *of = &answer->resources[r];
        size_t shown = 0;
        for (int32_t i = 0; i < of->acls_count; i++) {
            struct acl acl = {of->resource_type, of->pattern_type,      of->acls[i].operation, of->acls[i].permission_type,
                              of->resource_name, of->acls[i].principal, of->acls[i].host};
            if (acl_check(&acl) || !is_listed_principal(tool->user, acl.principal)) continue;
            if (!shown++) tool_print(tool, "Current ACLs for resource `%s`:\n", acl_resource_words(tool, &acl));
            print_acl(tool, &acl);
        }
        if (shown) tool_print(tool, "\n");
    }
    return true;
}

static bool add_acls_of(struct tool *tool, struct acl resource)
{
    struct acl_list list;
    if (!expand_acls(tool, resource, &list)) return false;
    struct create_acls_request request = {.creations = CODEC_NEW(tool->arena, create_acls_request_creations, list.count)};
    for (const struct acl *acl = list.at; acl < list.at + list.count; acl++)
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
    if (!answer || !list.count) return answer != NULL;
    tool_print(tool, "Adding ACLs for resource `%s`: \n ", acl_resource_words(tool, &resource));
    for (size_t i = 0; i < list.count; i++) print_acl(tool, &list.at[i]);
    tool_print(tool, "\n");
    return true;
}

static bool is_acl_removal_confirmed(struct tool *tool, const struct acl *resource, size_t count)
{
    char answer[16] = "";
    if (tool_has(tool, "--force")) return true;
    (void)fprintf(stderr, "Are you sure you want to %s ACLs for resource filter `%s`? (y/n)\n", count ? "remove these" : "delete all",
                  acl_resource_words(tool, resource));
    return (fgets(answer, sizeof answer, stdin) && tolower((unsigned char)*answer) == 'y') ||
           TOOL_FAIL(tool, "nothing was removed; --force does not ask");
}

static bool remove_acls_of(struct tool *tool, struct acl resource)
{
    struct acl_list list;
    if (!expand_acls(tool, resource, &list) || !is_acl_removal_confirmed(tool, &resource, list.count)) return false;
    if (!cli_count(&tool->command, "--allow-principal --deny-principal")) list.at[list.count++] = resource;
    struct delete_acls_request request = {.filters = CODEC_NEW(tool->arena, delete_acls_request_filters, list.count)};
    for (const struct acl *acl = list.at; acl < list.at + list.count; acl++)
        request.filters[request.filters_count++] = (struct delete_acls_request_filters){.resource_type_filter = acl->resource,
                                                                                        .resource_name_filter = acl->name,
                                                                                        .pattern_type_filter = acl->pattern,
                                                                                        .principal_filter = acl->principal,
                                                                                        .host_filter = acl->host,
                                                                                        .operation = acl->operation,
                                                                                        .permission_type = acl->permission};
    const struct delete_acls_response *answer = tool_change(tool, API_DELETE_ACLS, ACLS_VERSION, &request);
    int32_t removed = 0;
    for (int32_t i = 0; answer && i < answer->filter_results_count; i++) {
        if (!tool_check(tool, answer->filter_results[i].error_code, answer->filter_results[i].error_message)) return false;
        removed += answer->filter_results[i].matching_acls_count;
    }
    if (answer && !removed) cli_note(&tool->command, "no ACL of `%s` has matched: --list shows them", acl_resource_words(tool, &resource));
    return answer != NULL;
}

/* ---- the command ---- */

/* Kafka's tool leaves some resources out, and scripts that were written for it must not grant or remove more here. */
static bool choose_acl_resources(struct tool *tool, struct acls_options *options)
{
    const struct cli_command *command = &tool->command;
    bool has_role = cli_count(command, "--producer --consumer") > 0, has_cluster = tool_has(tool, "--cluster");
    if (command->word_count > has_cluster) /* scripts write --cluster NAME, though the name means nothing */
        return TOOL_MISUSED(tool, "'%s' belongs to no option: repeat the option for each value", command->words[has_cluster]);
    if (tool_has(tool, "--idempotent") || (has_cluster && !has_role && options->pattern == ACL_LITERAL)) {
        options->names[ACL_CLUSTER] = (struct cli_texts){arena_alloc(tool->arena, sizeof(char *)), 1};
        options->names[ACL_CLUSTER].at[0] = ACL_CLUSTER_NAME;
    } else if (has_cluster) {
        cli_note(command, "--cluster is left out beside %s, as by Kafka's tool: give it a command of its own",
                 has_role ? "--producer and --consumer" : "a pattern type other than literal");
    }
    if (!has_role) return true;
    options->names[ACL_DELEGATION_TOKEN].count = options->names[ACL_USER].count = 0;
    if (!tool_has(tool, "--consumer")) options->names[ACL_GROUP].count = 0;
    if (!tool_has(tool, "--producer")) options->names[ACL_TRANSACTIONAL_ID].count = 0;
    return true;
}

static bool check_acls_options(struct tool *tool, struct acls_options *options)
{
    const char *pattern = tool_value(tool, "--resource-pattern-type");
    if (!tool_needs_one_of(tool, "--add --remove --list")) return false;
    for (int i = ACL_ANY; i <= ACL_PREFIXED; i++)
        if (strcasecmp(pattern ? pattern : "literal", PATTERN_NAMES[i]) == 0) options->pattern = (int8_t)i;
    if (!options->pattern || (tool_has(tool, "--add") && options->pattern < ACL_LITERAL))
        return TOOL_MISUSED(tool, "--resource-pattern-type takes literal or prefixed; --list and --remove also take any and match");
    if (tool_has(tool, "--add") && !cli_count(&tool->command, "--allow-principal --deny-principal"))
        return TOOL_MISUSED(tool, "--add needs --allow-principal or --deny-principal");
    if (tool_has(tool, "--consumer") && cli_count(&tool->command, "--topic --group") < 2)
        return TOOL_MISUSED(tool, "--consumer needs --topic and --group");
    if (!choose_acl_resources(tool, options)) return false;
    /* So that a wrong operation for the last resource does not leave the first one changed. */
    uint32_t operations = 0;
    for (enum acl_resource resource = ACL_TOPIC; resource < ACL_RESOURCE_END; resource++)
        if (options->names[resource].count && !choose_acl_operations(tool, resource, &operations)) return false;
    return true;
}

static bool run_acls_tool(struct tool *tool)
{
    struct acls_options *options = tool->user;
    bool (*act)(struct tool *, struct acl) = tool_has(tool, "--add")    ? add_acls_of
                                             : tool_has(tool, "--list") ? list_acls_of
                                                                        : remove_acls_of;
    struct acl acl = {.operation = ACL_ANY, .permission = ACL_ANY};
    if (!check_acls_options(tool, options)) return false;
    for (acl.resource = ACL_TOPIC; acl.resource < ACL_RESOURCE_END; acl.resource++)
        for (size_t i = 0; i < options->names[acl.resource].count; i++) {
            acl.name = str_trim(slice_str(options->names[acl.resource].at[i]));
            acl.pattern = (int8_t)(acl.resource == ACL_CLUSTER ? ACL_LITERAL : options->pattern);
            if (!act(tool, acl)) return false;
        }
    if (acl.pattern) return true;
    if (act == list_acls_of) return list_acls_of(tool, (struct acl){.resource = ACL_ANY, .pattern = ACL_ANY});
    return TOOL_MISUSED(tool, "name a resource: --topic, --group, --cluster, --transactional-id, --delegation-token or --user-principal");
}

int command_acls(int argc, char **argv)
{
    struct acls_options to = {0};
    struct tool tool = {.user = &to};
    const struct cli_option options[] = {
        {"--list", .help = "show the ACLs of the named resources, or all"},
        {"--add", .help = "add ACLs"},
        {"--remove", .help = "remove ACLs; without a principal, all of the resource"},
        {"--topic", "TOPIC", "a resource; '*' is all of its type", .texts = &to.names[ACL_TOPIC]},
        {"--group", "GROUP", "a group as the resource", .texts = &to.names[ACL_GROUP]},
        {"--transactional-id", "ID", "a transactional id as the resource", .texts = &to.names[ACL_TRANSACTIONAL_ID]},
        {"--delegation-token", "ID", "a delegation token as the resource", .texts = &to.names[ACL_DELEGATION_TOKEN]},
        {"--user-principal", "PRINCIPAL", "an owner of delegation tokens as the resource", .texts = &to.names[ACL_USER]},
        {"--cluster", .help = "the cluster as the resource"},
        {"--resource-pattern-type", "literal|prefixed|any|match", .help = "how the name is matched (literal)"},
        {"--allow-principal", "PRINCIPAL", "such as User:alice, or User:*", .texts = &to.principals[ACL_ALLOW], .not_with = "--list"},
        {"--deny-principal", "PRINCIPAL", "deny this principal; overrides any ACL that allows", .texts = &to.principals[ACL_DENY],
         .not_with = "--list --producer --consumer"},
        {"--allow-host", "ADDRESS", "only from this IP address (*)", .texts = &to.hosts[ACL_ALLOW], .only_with = "--allow-principal"},
        {"--deny-host", "ADDRESS", "deny only from this IP address (*)", .texts = &to.hosts[ACL_DENY], .only_with = "--deny-principal"},
        {"--operation", "NAME", "Read, Write, Create, Delete, Alter, Describe, ... (All)", .texts = &to.operations,
         .not_with = "--producer --consumer"},
        {"--producer", NULL, "the permissions that a producer needs", .only_with = "--topic"},
        {"--idempotent", NULL, "also IdempotentWrite, needed before Kafka 2.8", .only_with = "--producer"},
        {"--consumer", .help = "the permissions that a consumer needs"},
        {"--principal", "PRINCIPAL", "list only the ACLs of this principal", .texts = &to.listed_principals, .only_with = "--list"},
        {"--force", .help = "do not ask before removing"},
        TOOL_OPTIONS(tool),
        BOOTSTRAP_OPTION_CONTROLLER(&tool.bootstrap),
    };
    tool.command = (struct cli_command){.name = "acls",
                                        .usage = "usage: skiff acls --list | --add | --remove\n"
                                                 "Manages permissions. Resources, principals, hosts and operations may be repeated.\n",
                                        .example = "--add --allow-principal User:alice --producer --topic orders\n"
                                                   "--add --allow-principal User:bob --consumer --topic orders --group billing\n--list",
                                        .dialect = CLI_KAFKA,
                                        .takes_words = true,
                                        TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_acls_tool);
}
