/* `skiff quota`. */
#include "broker/cli/admin/config_quotas.h"
#include "broker/cli/admin/listing.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/nouns/access.h"
#include "broker/cli/nouns/settings.h"
#include "common/str.h"

#define SHOWN_BYTES_MAX 1e18

static const struct {
    const char *type, *option, *default_option;
} QUOTA_PARTS[] = {
    {"user", "--user", "--default-user"}, {"client-id", "--client-id", "--default-client-id"}, {"ip", "--ip", "--default-ip"}};

static struct slice quota_part_name(const struct describe_client_quotas_response_entries *entry, const char *type)
{
    for (int32_t i = 0; i < entry->entity_count; i++)
        if (slice_equal_str(entry->entity[i].entity_type, type))
            return slice_is_null(entry->entity[i].entity_name) ? SLICE_LITERAL("(default)") : entry->entity[i].entity_name;
    return SLICE_NULL;
}

static struct slice quota_value_text(struct arena *arena, const struct describe_client_quotas_response_values *quota)
{
    if (!str_ends_with(TEXT_OF_SLICE(arena, quota->key), "_byte_rate") || !(quota->value >= 1024 && quota->value < SHOWN_BYTES_MAX))
        return arena_printf(arena, "%.15g", quota->value);
    struct slice size = table_bytes(arena, (int64_t)quota->value);
    return arena_printf(arena, "%.15g (%.*s/s)", quota->value, SLICE_ARG(size));
}

void access_print_quotas(struct tool *tool, const struct describe_client_quotas_response *quotas, const char *if_empty)
{
    struct listing listing;
    listing_begin(&listing, tool, "user,client_id,ip,quota,value");
    for (int32_t e = 0; e < quotas->entries_count; e++) {
        const struct describe_client_quotas_response_entries *entry = &quotas->entries[e];
        if (tool->is_json) config_quotas_put_json(tool, entry);
        for (int32_t v = 0; !tool->is_json && v < entry->values_count; v++) {
            for (size_t i = 0; i < ARRAY_COUNT(QUOTA_PARTS); i++) listing_text(&listing, quota_part_name(entry, QUOTA_PARTS[i].type));
            listing_text(&listing, entry->values[v].key);
            listing_text(&listing, quota_value_text(tool->arena, &entry->values[v]));
        }
    }
    listing_end(&listing, if_empty);
}

/* *label is "user alice, default client-id". */
static bool take_quota_subject(struct tool *tool, struct quota_subject *subject, const char **label)
{
    struct names parts = {.arena = tool->arena};
    *subject = (struct quota_subject){.is_partial = tool_has(tool, "list")};
    if (cli_count(&tool->command, "--ip --default-ip") &&
        cli_count(&tool->command, "--user --default-user --client-id --default-client-id"))
        return TOOL_MISUSED(tool, "an address has quotas of its own, without a user or a client id");
    for (size_t i = 0; i < ARRAY_COUNT(QUOTA_PARTS); i++) {
        const char *name = tool_value(tool, QUOTA_PARTS[i].option), *type = QUOTA_PARTS[i].type;
        /* An unset shell variable must not change the default of the whole cluster. */
        if (name && !*name)
            return TOOL_MISUSED(tool, "%s is empty; the default is %s", QUOTA_PARTS[i].option, QUOTA_PARTS[i].default_option);
        if (!name && !tool_has(tool, QUOTA_PARTS[i].default_option)) continue;
        subject->types[subject->count] = type;
        subject->names[subject->count++] = name ? name : "";
        NAMES_ADD(&parts, "%s %s", name ? type : "default", name ? name : type);
    }
    *label = names_join(&parts, ", ");
    return subject->count || subject->is_partial || TOOL_MISUSED(tool, "say whose: --user, --client-id, --ip, or one of their defaults");
}

static bool run_quota_list(struct tool *tool)
{
    struct quota_subject subject;
    const char *label = NULL;
    const struct describe_client_quotas_response *quotas =
        take_quota_subject(tool, &subject, &label) ? config_quotas_read(tool, &subject) : NULL;
    if (quotas) access_print_quotas(tool, quotas, "No quota is set.");
    return quotas != NULL;
}

static bool run_quota_set(struct tool *tool)
{
    struct quota_subject subject;
    struct config_edit edit;
    const char *label = NULL;
    if (!take_quota_subject(tool, &subject, &label) || !settings_parse(tool, 0, NULL, &edit)) return false;
    if (!config_quotas_alter(tool, &subject, &edit)) return false;
    const char *doubt = config_quotas_doubt(&subject);
    if (doubt) cli_note(&tool->command, "%s", doubt);
    for (size_t i = 0; i < edit.keys.count; i++) {
        tool_print(tool, "%s: %s=%s\n", label, edit.keys.at[i], config_edit_value(tool, &edit, i));
        tool_put_result(tool, "quota", edit.keys.at[i], "set");
    }
    return true;
}

static bool run_quota_delete(struct tool *tool)
{
    struct quota_subject subject;
    struct config_edit edit = config_edit_begin(tool);
    const char *label = NULL;
    const struct describe_client_quotas_response *now =
        take_quota_subject(tool, &subject, &label) ? config_quotas_read(tool, &subject) : NULL;
    if (!now) return false;
    if (now->entries_count == 0) return TOOL_FAIL_AS(tool, KAFKA_RESOURCE_NOT_FOUND, "no quota is set for %s", label);
    for (size_t i = 0; i < tool->command.word_count; i++) config_edit_put(&edit, tool->command.words[i], NULL);
    for (int32_t i = 0; tool->command.word_count == 0 && i < now->entries->values_count; i++)
        config_edit_put(&edit, TEXT_OF_SLICE(tool->arena, now->entries->values[i].key), NULL);
    if (!confirm(&tool->command, tool->client, "remove %s of %s", names_join(&edit.keys, " and "), label)) return false;
    if (!config_quotas_alter(tool, &subject, &edit)) return false;
    for (size_t i = 0; i < edit.keys.count; i++) {
        tool_print(tool, "%s: %s is removed\n", label, edit.keys.at[i]);
        tool_put_result(tool, "quota", edit.keys.at[i], "deleted");
    }
    return true;
}

int verb_quota(int argc, char **argv)
{
    static const struct tool_verb VERBS[] = {
        {{"quota list", "", "--user alice", NULL}, run_quota_list},
        {{"quota set", "QUOTA=VALUE...", "--user alice producer_byte_rate=10MB\n--default-client-id request_percentage=50",
          "Users and client ids have " CLIENT_QUOTA_KEYS ".\nAddresses have " ADDRESS_QUOTA_KEYS ".\n"},
         run_quota_set},
        {{"quota delete", "[QUOTA]...", "--user alice producer_byte_rate", "Without a QUOTA it removes all of them.\n"}, run_quota_delete},
    };
    struct tool tool = {0};
    const struct cli_option options[] = {
        {"--user", "USER", "of this user", .not_with = "--default-user"},
        {"--client-id", "ID", "of this client id", .not_with = "--default-client-id"},
        {"--ip", "ADDRESS", "of this IP address", .not_with = "--default-ip"},
        {"--default-user", .help = "of each user without a quota of its own"},
        {"--default-client-id", .help = "of each client id without one"},
        {"--default-ip", .help = "of each address without one"},
        CLI_OPTION_YES_FOR("delete"),
        VERB_OPTIONS(tool),
    };
    return TOOL_RUN_VERB(&tool, VERBS, options, argc, argv);
}
