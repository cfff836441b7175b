#include "broker/cli/apply/spared.h"

#include "broker/client/credentials.h"
#include "common/mutant.h"

#include <fnmatch.h>

#define EVERYBODY "User:*"

/* ---- what other owners manage ---- */

static bool is_name_kept(const struct names *patterns, const char *name)
{
    for (size_t i = 0; i < patterns->count; i++)
        if (fnmatch(patterns->at[i], name, 0) == 0) return true;
    return false;
}

static bool is_entry_kept(struct arena *arena, const struct names *patterns, const struct state_entry *entry)
{
    if (entry->kind == STATE_ACL) {
        const char *principal = arena_text(arena, entry->acl.principal), *colon = strchr(principal, ':');
        return is_name_kept(patterns, principal) || (colon && is_name_kept(patterns, colon + 1)) ||
               is_name_kept(patterns, arena_text(arena, entry->acl.name));
    }
    if (entry->kind != STATE_QUOTA) return is_name_kept(patterns, entry->title);
    for (int32_t i = 0; i < entry->quota.count; i++)
        if (is_name_kept(patterns, entry->quota.names[i])) return true;
    return false;
}

bool spared_by_file(struct arena *arena, const struct cluster_state *wanted, const struct state_entry *entry)
{
    return is_entry_kept(arena, &wanted->sections[entry->kind].kept, entry) && !MUTANT("cli_prune_ignores_keep");
}

void spared_note_unused_patterns(struct tool *tool, const struct names *patterns, const struct state_section *found)
{
    for (size_t p = 0; p < patterns->count; p++) {
        struct names one = {.at = &patterns->at[p], .count = 1};
        struct arena_mark mark = arena_mark(tool->arena);
        bool is_used = false;
        for (size_t i = 0; !is_used && i < found->count; i++) is_used = is_entry_kept(tool->arena, &one, &found->at[i]);
        arena_rewind(tool->arena, mark);
        if (!is_used) cli_note(&tool->command, "'%s' under keep matches nothing; it is read as a shell pattern, such as 'team-*'", *one.at);
    }
}

/* ---- what the caller needs ---- */

static bool allows(const struct acl *acl, enum acl_resource resource, enum acl_operation operation)
{
    return acl->permission == ACL_ALLOW && acl->resource == (int8_t)resource &&
           (acl->operation == ACL_ALL || acl->operation == (int8_t)operation);
}

static void find_callers(struct arena *arena, struct spared *spared)
{
    const struct credentials *own = credentials_get();
    const struct state_section *acls = &spared->found->sections[STATE_ACL];
    spared->user = own ? own->login.user : NULL;
    bool has_password = spared->user && own->login.mechanism <= SASL_SCRAM_SHA_512 && !own->login.is_token;
    spared->mechanism = has_password ? sasl_mechanism_name(own->login.mechanism) : NULL;
    spared->is_caller_known = has_password || !own;
    if (spared->is_caller_known) NAMES_ADD(&spared->callers, "User:%s", own ? spared->user : "ANONYMOUS");
    for (size_t i = 0; !spared->is_caller_known && i < acls->count; i++)
        if (allows(&acls->at[i].acl, ACL_CLUSTER, ACL_ALTER)) names_add(&spared->callers, arena_text(arena, acls->at[i].acl.principal));
}

/* Without the super users the nodes may not reach each other. For ACLs, not knowing them only spares more. */
bool spared_find(struct tool *tool, const struct cluster_state *found, struct spared *spared)
{
    int32_t node = client_any_node(tool->client);
    bool has_users = found->sections[STATE_USER].count > 0;
    struct slice id = arena_printf(tool->arena, "%d", node);
    struct admin_configs_query query = {.type = CONFIG_RESOURCE_BROKER, .names = &id, .count = 1, .key = "super.users"};
    struct describe_configs_response *response;
    *spared = (struct spared){.found = found, .callers.arena = tool->arena};
    find_callers(tool->arena, spared);
    if (!has_users && !found->sections[STATE_ACL].count) return true;
    if (admin_describe_configs(tool->client, node, query, &response))
        return !has_users ||
               TOOL_FAIL(tool, "--prune spares the super users, but cannot read who they are: %s", client_reason(tool->client));
    spared->super_users = names_split(tool->arena, arena_text(tool->arena, admin_setting_value(response->results, query.key)), ';');
    spared->hides_super_users = response->results->configs_count > 0 && response->results->configs->is_sensitive;
    return true;
}

/* Whether the caller has the right that an ACL gives everybody in another way, too. */
static bool has_own_right(const struct spared *spared, const struct acl *common)
{
    const struct state_section *acls = &spared->found->sections[STATE_ACL];
    if (!spared->is_caller_known) return false;
    for (size_t i = 0; i < acls->count; i++) {
        const struct acl *own = &acls->at[i].acl;
        bool is_as_wide = (own->pattern == ACL_LITERAL && slice_equal_str(own->name, "*")) ||
                          (own->pattern == common->pattern && slice_equal(own->name, common->name));
        if (slice_equal_str(own->principal, spared->callers.at[0]) && is_as_wide && slice_equal_str(own->host, "*") &&
            allows(own, (enum acl_resource)common->resource, (enum acl_operation)common->operation))
            return true;
    }
    return names_contain(&spared->super_users, spared->callers.at[0]);
}

/* Returns why the ACL stays, or NULL. Removing a denial takes no right away. */
static const char *reason_to_keep_acl(struct arena *arena, const struct spared *spared, const struct acl *acl)
{
    if (acl->permission != ACL_ALLOW || MUTANT("cli_prune_removes_own_acl")) return NULL;
    if (!slice_equal_str(acl->principal, EVERYBODY)) {
        if (!names_contain(&spared->callers, arena_text(arena, acl->principal))) return NULL;
        return spared->is_caller_known ? "it is your own" : "its principal may change ACLs, so it may be you";
    }
    bool is_for_clients = acl->operation == ACL_READ || acl->operation == ACL_WRITE || acl->operation == ACL_IDEMPOTENT_WRITE;
    bool is_for_apply = (acl->resource == ACL_TOPIC || acl->resource == ACL_CLUSTER) && !is_for_clients;
    return is_for_apply && !has_own_right(spared, acl) ? "you may need it to run again" : NULL;
}

bool spared_keeps_entry(struct tool *tool, const struct spared *spared, const struct state_entry *entry)
{
    const char *reason = entry->kind == STATE_ACL ? reason_to_keep_acl(tool->arena, spared, &entry->acl) : NULL;
    if (entry->kind == STATE_USER) {
        bool is_own = spared->user && strcmp(entry->title, spared->user) == 0;
        if (is_own || names_contain(&spared->super_users, TEXT_OF(tool->arena, "User:%s", entry->title)))
            reason = "it is you, or a super user";
        else if (spared->hides_super_users)
            reason = "the cluster hides who its super users are; skiff user delete removes a user";
    }
    if (reason) cli_note(&tool->command, "%s %s is not in the file, but stays: %s", state_kind_name(entry->kind), entry->title, reason);
    return reason != NULL;
}

bool spared_keeps_setting(struct tool *tool, const struct spared *spared, const struct state_entry *entry, const char *name)
{
    bool is_in_use =
        entry->kind == STATE_USER && spared->mechanism && strcmp(entry->title, spared->user) == 0 && strcmp(name, spared->mechanism) == 0;
    if (is_in_use) cli_note(&tool->command, "%s of user %s is not in the file, but stays: you log in with it", name, entry->title);
    return is_in_use;
}
