#include "broker/cli/admin/config_quotas.h"

#include "common/checked.h"
#include "common/os/terminal.h"
#include "common/str.h"
#include "proto/codec.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

enum quota_match { MATCH_NAME, MATCH_DEFAULT, MATCH_ANY };

/* As Java prints it: the fewest digits that read back, "1024.0", and from ten million on "1.048576E7". */
static const char *java_double_text(struct arena *arena, double value)
{
    char text[32];
    int decimals = 0;
    do (void)snprintf(text, sizeof text, "%.*e", decimals, value);
    while (strtod(text, NULL) != value && ++decimals < DBL_DECIMAL_DIG);
    int size = (int)strcspn(text, "e"), exponent = text[size] ? (int)strtol(text + size + 1, NULL, 10) : 0;
    if (exponent >= -3 && exponent < 7) return TEXT_OF(arena, "%.*f", max_i32(decimals - exponent, 1), value);
    return TEXT_OF(arena, "%.*s%sE%d", size, text, decimals ? "" : ".0", exponent);
}

const struct describe_client_quotas_response *config_quotas_read(struct tool *tool, const struct quota_subject *subject)
{
    struct describe_client_quotas_request_components parts[QUOTA_PARTS_MAX] = {0};
    struct describe_client_quotas_response *answer;
    for (int32_t i = 0; i < subject->count; i++) {
        const char *name = subject->names[i];
        parts[i].entity_type = slice_str(subject->types[i]);
        parts[i].match_type = (int8_t)(!name ? MATCH_ANY : *name ? MATCH_NAME : MATCH_DEFAULT);
        if (parts[i].match_type == MATCH_NAME) parts[i].match = slice_str(name);
    }
    return TOOL_ASK(tool, admin_describe_quotas(tool->client, CLIENT_ANY_NODE, parts, subject->count, !subject->is_partial, &answer))
               ? answer
               : NULL;
}

static void add_quota_holder(struct names *holders, const struct describe_client_quotas_response_entries *entry, const char *type,
                             const char *title)
{
    for (int32_t i = 0; i < entry->entity_count; i++) {
        if (!slice_equal_str(entry->entity[i].entity_type, type)) continue;
        if (slice_is_null(entry->entity[i].entity_name))
            NAMES_ADD(holders, "the default %s", title);
        else
            NAMES_ADD(holders, "%s '%.*s'", title, SLICE_ARG(entry->entity[i].entity_name));
    }
}

static void print_quota_entry(struct arena *arena, const struct describe_client_quotas_response_entries *entry)
{
    struct names holders = {.arena = arena}, values = {.arena = arena};
    add_quota_holder(&holders, entry, "user", "user-principal");
    add_quota_holder(&holders, entry, "client-id", "client-id");
    add_quota_holder(&holders, entry, "ip", "ip");
    for (int32_t i = 0; i < entry->values_count; i++)
        NAMES_ADD(&values, "%.*s=%s", SLICE_ARG(entry->values[i].key), java_double_text(arena, entry->values[i].value));
    names_sort(&values);
    terminal_printf(stdout, "Quota configs for %s are %s\n", names_join(&holders, ", "), names_join(&values, ", "));
}

void config_quotas_put_json(struct tool *tool, const struct describe_client_quotas_response_entries *entry)
{
    struct json *json = &tool->json;
    json_begin_object(json, NULL);
    for (int32_t i = 0; i < entry->entity_count; i++)
        json_put_text(json, TEXT_OF_SLICE(tool->arena, entry->entity[i].entity_type), entry->entity[i].entity_name);
    json_begin_object(json, "configs");
    for (int32_t i = 0; i < entry->values_count; i++)
        json_put_text(json, TEXT_OF_SLICE(tool->arena, entry->values[i].key), arena_printf(tool->arena, "%.15g", entry->values[i].value));
    json_end(json);
    json_end(json);
}

bool config_quotas_describe(struct tool *tool, const struct quota_subject *subject)
{
    const struct describe_client_quotas_response *answer = config_quotas_read(tool, subject);
    for (int32_t i = 0; answer && i < answer->entries_count; i++) {
        if (tool->is_json)
            config_quotas_put_json(tool, &answer->entries[i]);
        else
            print_quota_entry(tool->arena, &answer->entries[i]);
    }
    return answer != NULL;
}

static bool check_quota_key(struct tool *tool, const struct quota_subject *subject, const char *key)
{
    struct names keys = names_split(tool->arena, strcmp(subject->types[0], "ip") == 0 ? ADDRESS_QUOTA_KEYS : CLIENT_QUOTA_KEYS, ' ');
    if (strncmp(key, "SCRAM-", strlen("SCRAM-")) == 0)
        return TOOL_FAIL(tool, "a password is for one named user, and is not changed together with quotas; nothing was changed");
    return names_contain(&keys, key) || TOOL_FAIL(tool, "there is no quota %s; there are: %s", key, names_join(&keys, ", "));
}

static bool check_quota_is_set(struct tool *tool, const struct quota_subject *subject, const char *key)
{
    const struct describe_client_quotas_response *now = config_quotas_read(tool, subject);
    if (!now) return false;
    for (int32_t i = 0; now->entries_count > 0 && i < now->entries->values_count; i++)
        if (slice_equal_str(now->entries->values[i].key, key)) return true;
    return TOOL_FAIL_AS(tool, KAFKA_RESOURCE_NOT_FOUND, "%s cannot be deleted: it is not set", key);
}

enum kafka_error config_quotas_send(struct tool *tool, const struct quota_subject *subject, const struct config_edit *edit,
                                    bool only_validates)
{
    struct alter_client_quotas_request_entity parts[QUOTA_PARTS_MAX] = {0};
    struct alter_client_quotas_request_entries entry = {.entity = parts, .entity_count = subject->count};
    for (int32_t i = 0; i < subject->count; i++) {
        parts[i].entity_type = slice_str(subject->types[i]);
        if (*subject->names[i]) parts[i].entity_name = slice_str(subject->names[i]);
    }
    entry.ops = CODEC_NEW(tool->arena, alter_client_quotas_request_ops, edit->keys.count);
    for (size_t i = 0; i < edit->keys.count; i++) {
        const char *text = config_edit_value(tool, edit, i);
        entry.ops[entry.ops_count++] = (struct alter_client_quotas_request_ops){
            .key = slice_str(edit->keys.at[i]), .value = text ? strtod(text, NULL) : 0, .remove = !text};
    }
    return admin_alter_quota(tool->client, CLIENT_ANY_NODE, &entry, only_validates);
}

bool config_quotas_alter(struct tool *tool, const struct quota_subject *subject, const struct config_edit *edit)
{
    for (size_t i = 0; i < edit->keys.count; i++) {
        const char *key = edit->keys.at[i], *text = config_edit_value(tool, edit, i);
        char *end = NULL;
        double value = text ? strtod(text, &end) : 0;
        if (!check_quota_key(tool, subject, key) || (!text && !check_quota_is_set(tool, subject, key))) return false;
        if (text && (end == text || *end || !isfinite(value))) return TOOL_FAIL(tool, "%s takes a number, not '%s'", key, text);
    }
    return TOOL_ASK(tool, config_quotas_send(tool, subject, edit, false));
}

const char *config_quotas_doubt(const struct quota_subject *subject)
{
    for (int32_t i = 0; i < subject->count; i++) {
        const char *name = subject->names[i] ? subject->names[i] : "";
        if (strcmp(subject->types[i], "user") == 0 && str_begins_with(slice_str(name), "User:"))
            return "unlike an ACL, a quota names its user without User: in front";
        if (strchr(name, '*') || strcmp(name, "<default>") == 0)
            return "a quota's name is no wildcard; to limit everybody, set the quota of the default user or client id";
    }
    return NULL;
}
