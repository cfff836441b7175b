/* `skiff acls`: Kafka's kafka-acls. */
#include "broker/cli/admin/acl_change.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/table.h"
#include "common/str.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

struct acls_options {
    struct cli_texts names[ACL_RESOURCE_END], principals[ACL_ALLOW + 1], hosts[ACL_ALLOW + 1], operations, listed_principals;
    int8_t pattern;
};

/* ---- printing ---- */

static const char *acl_resource_words(struct tool *tool, const struct acl *acl)
{
    return (const char *)arena_printf(tool->arena, "ResourcePattern(resourceType=%s, name=%.*s, patternType=%s)",
                                      acl_java_constant(tool->arena, acl_resource_name((enum acl_resource)acl->resource)),
                                      SLICE_ARG(table_printable(tool->arena, acl->name)), acl_pattern_name(acl->pattern))
        .p;
}

static void print_acl(struct tool *tool, const struct acl *acl)
{
    const char *operation = acl_java_constant(tool->arena, acl_operation_name((enum acl_operation)acl->operation));
    const char *permission = acl->permission == ACL_ALLOW ? "ALLOW" : "DENY";
    tool_print(tool, "\t(principal=%.*s, host=%.*s, operation=%s, permissionType=%s)\n",
               SLICE_ARG(table_printable(tool->arena, acl->principal)), SLICE_ARG(table_printable(tool->arena, acl->host)), operation,
               permission);
    if (tool->is_json) acl_put_json(tool, acl);
}

/* ---- what the options mean ---- */

/* Every principal, host and operation of the options, for the resource that `acl` names. */
static bool expand_acls(struct tool *tool, struct acl acl, struct acl_list *list)
{
    const struct acls_options *options = tool->user;
    uint32_t operations = 0;
    size_t most = 0;
    if (!acl_choose_operations(tool, (enum acl_resource)acl.resource, &options->operations, &operations)) return false;
    for (int p = ACL_DENY; p <= ACL_ALLOW; p++) most += options->principals[p].count * (options->hosts[p].count + 1) * ACL_OPERATION_END;
    *list = (struct acl_list){.at = arena_calloc(tool->arena, most + 1, sizeof acl)};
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
    struct acl_list list = {0};
    const struct acl *last = NULL;
    filter.operation = filter.permission = ACL_ANY;
    if (!acl_send_describe(tool, &filter, &list)) return false;
    for (size_t i = 0; i < list.count; i++) {
        const struct acl *acl = &list.at[i];
        if (!is_listed_principal(tool->user, acl->principal)) continue;
        if (!last || last->resource != acl->resource || last->pattern != acl->pattern || !slice_equal(last->name, acl->name))
            tool_print(tool, last ? "\nCurrent ACLs for resource `%s`:\n" : "Current ACLs for resource `%s`:\n",
                       acl_resource_words(tool, acl));
        print_acl(tool, acl);
        last = acl;
    }
    if (last) tool_print(tool, "\n");
    return true;
}

static bool add_acls_of(struct tool *tool, struct acl resource)
{
    struct acl_list list;
    if (!expand_acls(tool, resource, &list)) return false;
    if (!acl_send_create(tool, &list)) return false;
    if (!list.count) return true;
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
    int32_t removed = 0;
    if (!acl_send_delete(tool, &list, &removed)) return false;
    if (!removed) cli_note(&tool->command, "no ACL of `%s` has matched: --list shows them", acl_resource_words(tool, &resource));
    return true;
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
        if (strcasecmp(pattern ? pattern : "literal", acl_pattern_name((int8_t)i)) == 0) options->pattern = (int8_t)i;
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
        if (options->names[resource].count && !acl_choose_operations(tool, resource, &options->operations, &operations)) return false;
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
