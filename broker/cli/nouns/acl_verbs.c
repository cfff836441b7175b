/* `skiff acl`. Unlike kafka-acls it grants no operation that is not named, and removes exactly the ACLs that it has shown. */
#include "broker/cli/admin/listing.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/nouns/access.h"

#include <stdlib.h>

#define OPERATION_OPTIONS "--operation --producer --consumer"

struct acl_options {
    struct cli_texts names[ACL_RESOURCE_END], hosts, operations;
};

static int compare_shown_acls(const void *left, const void *right)
{
    const struct acl *a = left, *b = right;
    int order = slice_compare(a->principal, b->principal);
    if (!order) order = a->resource - b->resource;
    if (!order) order = slice_compare(a->name, b->name);
    if (!order) order = a->pattern - b->pattern;
    if (!order) order = a->permission - b->permission;
    if (!order) order = a->operation - b->operation;
    return order ? order : slice_compare(a->host, b->host);
}

/* Also drops repetitions. */
static void sort_shown_acls(struct acl_list *list)
{
    size_t kept = 0;
    if (list->count) qsort(list->at, list->count, sizeof *list->at, compare_shown_acls);
    for (size_t i = 0; i < list->count; i++)
        if (kept == 0 || compare_shown_acls(&list->at[kept - 1], &list->at[i]) != 0) list->at[kept++] = list->at[i];
    list->count = kept;
}

void access_print_acls(struct tool *tool, const struct acl_list *list, const char *if_empty)
{
    struct listing listing;
    for (size_t i = 0; tool->is_json && i < list->count; i++) acl_put_json(tool, &list->at[i]);
    listing_begin(&listing, tool, "principal,permission,operation,resource,name,pattern,host");
    for (size_t i = 0; !tool->is_json && i < list->count; i++) {
        const struct acl *acl = &list->at[i];
        listing_text(&listing, acl->principal);
        listing_text(&listing, slice_str(acl->permission == ACL_ALLOW ? "allow" : "deny"));
        listing_text(&listing, slice_str(acl_operation_name((enum acl_operation)acl->operation)));
        listing_text(&listing, slice_str(acl_resource_name((enum acl_resource)acl->resource)));
        listing_text(&listing, acl->name);
        listing_text(&listing, slice_str(acl->pattern == ACL_PREFIXED ? "prefix" : "literal"));
        listing_text(&listing, acl->host);
    }
    listing_end(&listing, if_empty);
}

/* ---- from options to ACLs or filters ---- */

static struct slice principal_of_word(struct arena *arena, const char *word)
{
    return strchr(word, ':') ? slice_str(word) : arena_printf(arena, "User:%s", word);
}

static bool prepare_acl_options(struct tool *tool, struct acl_options *options)
{
    struct names operations = {.arena = tool->arena};
    for (size_t i = 0; i < options->operations.count; i++) {
        struct names parts = names_split(tool->arena, options->operations.at[i], ',');
        if (parts.count == 0) return TOOL_MISUSED(tool, "--operation is empty");
        for (size_t k = 0; k < parts.count; k++) names_add(&operations, parts.at[k]);
    }
    options->operations = (struct cli_texts){operations.at, operations.count};
    if (tool_has(tool, "--cluster")) options->names[ACL_CLUSTER].at[0] = ACL_CLUSTER_NAME;
    options->names[ACL_CLUSTER].count = tool_has(tool, "--cluster");
    for (size_t i = 0; i < tool->command.word_count; i++)
        if (!*tool->command.words[i]) return TOOL_MISUSED(tool, "a user's name is empty");
    return true;
}

/* One for each user and host. Where none is given, it is what `acl` has. */
static void add_for_users_and_hosts(struct tool *tool, struct acl acl, struct acl_list *list)
{
    const struct acl_options *options = tool->user;
    for (size_t u = 0; u == 0 || u < tool->command.word_count; u++)
        for (size_t h = 0; h == 0 || h < options->hosts.count; h++) {
            if (tool->command.word_count) acl.principal = principal_of_word(tool->arena, tool->command.words[u]);
            if (options->hosts.count) acl.host = slice_str(options->hosts.at[h]);
            acl_list_add(tool, list, acl);
        }
}

static bool add_for_operations(struct tool *tool, struct acl acl, struct acl_list *list)
{
    const struct acl_options *options = tool->user;
    enum acl_resource resource = (enum acl_resource)acl.resource;
    uint32_t operations = 1U << ACL_ANY;
    if (cli_count(&tool->command, OPERATION_OPTIONS) && !acl_choose_operations(tool, resource, &options->operations, &operations))
        return false;
    if (!operations)
        return TOOL_MISUSED(tool, "a %s needs no permission on a %s", tool_has(tool, "--producer") ? "producer" : "consumer",
                            acl_resource_name(resource));
    for (int operation = ACL_ANY; operation < ACL_OPERATION_END; operation++) {
        acl.operation = (int8_t)operation;
        if (operations >> operation & 1) add_for_users_and_hosts(tool, acl, list);
    }
    return true;
}

/* `model` has what the options leave open. Adds nothing if no resource is named. */
static bool expand_acl_options(struct tool *tool, struct acl model, struct acl_list *list)
{
    struct acl_options *options = tool->user;
    if (!prepare_acl_options(tool, options)) return false;
    for (struct acl acl = model; ++acl.resource < ACL_RESOURCE_END;)
        for (size_t i = 0; i < options->names[acl.resource].count; i++) {
            acl.name = slice_str(options->names[acl.resource].at[i]);
            acl.pattern = (int8_t)(tool_has(tool, "--prefix") && acl.resource != ACL_CLUSTER ? ACL_PREFIXED : model.pattern);
            if (!add_for_operations(tool, acl, list)) return false;
        }
    return true;
}

static bool find_matching_acls(struct tool *tool, int8_t pattern, struct acl_list *found)
{
    int8_t permission = (int8_t)(tool_has(tool, "--deny") ? ACL_DENY : tool_has(tool, "--allow") ? ACL_ALLOW : ACL_ANY);
    struct acl any = {.resource = ACL_ANY, .pattern = pattern, .operation = ACL_ANY, .permission = permission};
    struct acl_list filters = {0};
    if (!expand_acl_options(tool, any, &filters)) return false;
    if (filters.count == 0 && cli_count(&tool->command, OPERATION_OPTIONS))
        return TOOL_MISUSED(tool, "operations need a resource, such as --topic");
    any.pattern = (int8_t)(tool_has(tool, "--prefix") ? ACL_PREFIXED : ACL_ANY);
    if (filters.count == 0) add_for_users_and_hosts(tool, any, &filters);
    for (size_t i = 0; i < filters.count; i++)
        if (!acl_send_describe(tool, &filters.at[i], found)) return false;
    sort_shown_acls(found);
    return true;
}

/* ---- the verbs ---- */

static bool run_acl_list(struct tool *tool)
{
    struct acl_list found = {0};
    if (!find_matching_acls(tool, ACL_MATCH, &found)) return false;
    access_print_acls(tool, &found, "No ACL matches.");
    return true;
}

static bool run_acl_add(struct tool *tool)
{
    struct acl model = {.resource = ACL_ANY,
                        .pattern = ACL_LITERAL,
                        .permission = (int8_t)(tool_has(tool, "--deny") ? ACL_DENY : ACL_ALLOW),
                        .host = SLICE_LITERAL("*")};
    struct acl_list list = {0};
    if (!cli_count(&tool->command, OPERATION_OPTIONS)) return TOOL_MISUSED(tool, "say what for: --producer, --consumer or --operation");
    if (!expand_acl_options(tool, model, &list)) return false;
    if (list.count == 0) return TOOL_MISUSED(tool, "name a resource: --topic, --group, --transactional-id or --cluster");
    const char *futility = NULL;
    for (const struct acl *acl = list.at; acl < list.at + list.count; acl++) {
        if (!futility) futility = acl_why_futile(acl);
        if (acl_check(acl)) return TOOL_MISUSED(tool, "%s", acl_check(acl));
        if (acl->name.n > 1 && acl->name.p[acl->name.n - 1] == '*')
            return TOOL_MISUSED(tool, "a star stands only alone for all names: write %.*s with --prefix", (int)acl->name.n - 1,
                                acl->name.p);
    }
    if (futility && model.permission == ACL_DENY) return TOOL_MISUSED(tool, "an ACL would deny nothing: %s", futility);
    if (futility) cli_note(&tool->command, "an ACL has no effect: %s", futility);
    sort_shown_acls(&list);
    if (!acl_send_create(tool, &list)) return false;
    access_print_acls(tool, &list, NULL);
    if (tool_has(tool, "--consumer") && !tool_has(tool, "--group"))
        cli_note(&tool->command, "a consumer in a group also needs Read on it: add --group");
    return true;
}

static bool run_acl_remove(struct tool *tool)
{
    struct acl_list found = {0};
    int32_t removed = 0;
    size_t denials = 0;
    if (!tool->command.word_count && !cli_count(&tool->command, "--topic --group --transactional-id --cluster"))
        return TOOL_MISUSED(tool, "name a user or a resource");
    if (!find_matching_acls(tool, ACL_LITERAL, &found)) return false;
    if (found.count == 0)
        return TOOL_FAIL_AS(tool, KAFKA_RESOURCE_NOT_FOUND, "no ACL matches; skiff acl list shows them, and a prefix needs --prefix");
    for (size_t i = 0; i < found.count; i++) denials += found.at[i].permission == ACL_DENY;
    if (!tool->is_json) access_print_acls(tool, &found, NULL);
    if (!confirm(&tool->command, tool->client, "remove these %zu ACL(s), of which %zu deny", found.count, denials)) return false;
    if (!acl_send_delete(tool, &found, &removed)) return false;
    if (tool->is_json) access_print_acls(tool, &found, NULL);
    tool_print(tool, "Removed %d ACL(s).\n", removed);
    return true;
}

#define USER_USAGE "A USER without a colon is the principal User:USER, and '*' is every user. Resources may be repeated.\n"

int verb_acl(int argc, char **argv)
{
    static const struct tool_verb VERBS[] = {
        {{"acl list", "[USER]...", "alice\n--topic orders",
          USER_USAGE "For a resource it also lists the prefixes and stars that cover it.\n"},
         run_acl_list},
        {{"acl add", "USER...",
          "alice --producer --topic orders\nbob --consumer --topic orders- --group billing- --prefix\nops --operation Describe,Alter "
          "--cluster",
          USER_USAGE},
         run_acl_add},
        {{"acl remove", "[USER]...", "alice\nbob --operation Read --topic orders", USER_USAGE}, run_acl_remove},
    };
    struct acl_options to = {0};
    struct tool tool = {.user = &to};
    const struct cli_option options[] = {
        {"--topic", "TOPIC", "a topic; '*' is all of them", .texts = &to.names[ACL_TOPIC]},
        {"--group", "GROUP", "a group", .texts = &to.names[ACL_GROUP]},
        {"--transactional-id", "TRANSACTIONAL-ID", "a transactional id", .texts = &to.names[ACL_TRANSACTIONAL_ID]},
        {"--cluster", NULL, "the cluster", .texts = &to.names[ACL_CLUSTER]},
        {"--prefix", .help = "the names are prefixes"},
        {"--operation", "NAME,...", "Read, Write, Create, Delete, Alter, Describe, ... or All", .texts = &to.operations},
        {"--producer", NULL, "the operations that a producer needs", .not_with = "--deny"},
        {"--consumer", NULL, "the operations that a consumer needs", .not_with = "--deny"},
        {"--host", "ADDRESS", "only from this IP address; may be repeated", .texts = &to.hosts},
        {"--deny", .help = "a denial, which overrides any ACL that allows"},
        {"--allow", NULL, "only ACLs that allow", .only_with = "list remove", .not_with = "--deny"},
        CLI_OPTION_YES_FOR("remove"),
        VERB_OPTIONS(tool),
    };
    return TOOL_RUN_VERB(&tool, VERBS, options, argc, argv);
}
