#include "broker/cli/apply/state.h"

#include "common/str.h"
#include "controller/metadata/image.h"

#include <stdlib.h>

const struct state_quota_key STATE_QUOTA_KEYS[STATE_QUOTA_KEY_COUNT] = {
    {"user", "user", "defaultUser"}, {"client-id", "clientId", "defaultClientId"}, {"ip", "ip", "defaultIp"}};

const char *state_section_name(enum state_kind kind)
{
    static const char *const NAMES[STATE_KINDS] = {"topics", "quotas", "users", "acls"};
    return NAMES[kind];
}

const char *state_kind_name(enum state_kind kind)
{
    static const char *const NAMES[STATE_KINDS] = {"topic", "quota", "user", "acl"};
    return NAMES[kind];
}

const char *state_acl_resource_key(enum acl_resource resource)
{
    static const char *const KEYS[ACL_RESOURCE_END] = {[ACL_TOPIC] = "topic",
                                                       [ACL_GROUP] = "group",
                                                       [ACL_CLUSTER] = "cluster",
                                                       [ACL_TRANSACTIONAL_ID] = "transactionalId",
                                                       [ACL_DELEGATION_TOKEN] = "delegationToken",
                                                       [ACL_USER] = "user"};
    return KEYS[resource];
}

const char *state_quota_text(struct arena *arena, double value)
{
    const char *text = TEXT_OF(arena, "%.15g", value);
    return strtod(text, NULL) == value ? text : TEXT_OF(arena, "%.17g", value);
}

bool state_is_internal_topic(const char *name)
{
    return strncmp(name, "__", 2) == 0 || strcmp(name, SCHEMAS_TOPIC) == 0 || strcmp(name, DEAD_LETTER_TOPIC) == 0;
}
bool state_is_internal_setting(const char *name) { return str_ends_with(name, ".replication.throttled.replicas"); }

/* The fields are separated by NULs, which no name has. The operation is last, so that sorting puts those of one ACL in a row. */
static void name_acl_entry(struct arena *arena, struct state_entry *entry)
{
    const struct acl *acl = &entry->acl;
    const char *resource = state_acl_resource_key((enum acl_resource)acl->resource);
    bool has_host = !slice_equal_str(acl->host, "*");
    entry->key = arena_printf(arena, "%.*s%c%c%.*s%c%c%c%.*s%c%c", SLICE_ARG(acl->principal), 0, acl->resource, SLICE_ARG(acl->name), 0,
                              acl->pattern, acl->permission, SLICE_ARG(acl->host), 0, acl->operation);
    entry->title =
        TEXT_OF(arena, "%s %.*s%s%.*s to %s %s%s%s%.*s", acl->permission == ACL_ALLOW ? "allow" : "deny", SLICE_ARG(acl->principal),
                has_host ? " from " : "", has_host ? (int)acl->host.n : 0, (const char *)acl->host.p,
                acl_operation_name((enum acl_operation)acl->operation), resource, acl->pattern == ACL_PREFIXED ? " prefix" : "",
                acl->resource == ACL_CLUSTER ? "" : " ", acl->resource == ACL_CLUSTER ? 0 : (int)acl->name.n, (const char *)acl->name.p);
}

static void name_quota_entry(struct arena *arena, struct state_entry *entry)
{
    const char *names[STATE_QUOTA_KEY_COUNT] = {"", "", ""};
    struct names parts = {.arena = arena};
    for (size_t k = 0; k < STATE_QUOTA_KEY_COUNT; k++)
        for (int32_t i = 0; i < entry->quota.count; i++) {
            const char *type = entry->quota.types[i], *name = entry->quota.names[i];
            if (strcmp(type, STATE_QUOTA_KEYS[k].type) != 0) continue;
            names[k] = TEXT_OF(arena, "=%s", name);
            names_add(&parts, *name ? TEXT_OF(arena, "%s %s", type, name) : TEXT_OF(arena, "default %s", type));
        }
    entry->key = arena_printf(arena, "%s%c%s%c%s", names[0], 0, names[1], 0, names[2]);
    entry->title = names_join(&parts, ", ");
}

void state_add(struct cluster_state *state, struct state_entry entry)
{
    struct state_section *section = &state->sections[entry.kind];
    if (entry.kind == STATE_ACL)
        name_acl_entry(state->arena, &entry);
    else if (entry.kind == STATE_QUOTA)
        name_quota_entry(state->arena, &entry);
    else
        entry.key = slice_str(entry.title);
    ARRAY_GROW_IN(state->arena, section->at, section->count, section->capacity, 16);
    section->at[section->count++] = entry;
}

ORDER_BY(compare_state_entries, state_entry, key)

void state_sort(struct cluster_state *state)
{
    for (struct state_section *section = state->sections; section < state->sections + STATE_KINDS; section++) {
        if (section->count) qsort(section->at, section->count, sizeof *section->at, compare_state_entries);
        for (size_t i = 0; i < section->count; i++) {
            struct state_entry *entry = &section->at[i];
            if (entry->setting_count) qsort(entry->settings, entry->setting_count, sizeof *entry->settings, compare_strings);
        }
    }
}

struct state_entry *state_find(const struct cluster_state *state, enum state_kind kind, struct slice key)
{
    const struct state_section *section = &state->sections[kind];
    if (!section->count) return NULL;
    return bsearch(&(struct state_entry){.key = key}, section->at, section->count, sizeof *section->at, compare_state_entries);
}

const char *state_find_setting(const struct state_entry *entry, const char *name)
{
    if (!entry->setting_count) return NULL;
    const struct state_setting *found =
        bsearch((const void *)&name, entry->settings, entry->setting_count, sizeof *entry->settings, compare_strings);
    return found ? found->value : NULL;
}
