#include "broker/cli/nouns/settings.h"

#include "broker/cli/admin/config_loss.h"
#include "broker/cli/admin/listing.h"
#include "broker/cli/admin/topic_lookup.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/command/units.h"
#include "broker/cli/schemas/unchecked_notes.h"
#include "common/str.h"

struct settings_options {
    struct cli_texts unset;
};

/* ---- showing ---- */

static const char *setting_source_name(int8_t origin)
{
    static const char *const NAMES[] = {[0] = "unknown",
                                        [CONFIG_SOURCE_TOPIC] = "topic",
                                        [CONFIG_SOURCE_BROKER] = "node",
                                        [CONFIG_SOURCE_BROKER_DEFAULT] = "cluster",
                                        [CONFIG_SOURCE_STATIC] = "file",
                                        [CONFIG_SOURCE_DEFAULT] = "default",
                                        [CONFIG_SOURCE_LOGGER] = "node",
                                        [CONFIG_SOURCE_GROUP] = "group",
                                        [CONFIG_SOURCE_CLIENT_METRICS] = "subscription"};
    return NAMES[origin > 0 && (size_t)origin < ARRAY_COUNT(NAMES) ? origin : 0];
}

/* "604800000 (7d)" */
static struct slice setting_for_people(struct arena *arena, const char *key, struct slice value)
{
    const char *short_form = units_setting_text(arena, key, value);
    return short_form ? arena_printf(arena, "%.*s (%s)", SLICE_ARG(value), short_form) : value;
}

static void list_setting(struct listing *listing, const struct describe_configs_response_configs *config)
{
    struct tool *tool = listing->tool;
    struct slice shown = setting_for_people(tool->arena, TEXT_OF_SLICE(tool->arena, config->name), config->value);
    if (config->is_sensitive) shown = SLICE_LITERAL("(hidden)");
    listing_text(listing, config->name);
    listing_text(listing, slice_str(setting_source_name(config->config_source)));
    listing_text(listing, tool->is_json ? config->value : shown);
    listing_flag(listing, config->is_sensitive);
}

#define SETTING_COLUMNS "setting,source,value,sensitive:"

void settings_print(struct tool *tool, const struct describe_configs_response_results *all, bool wants_all)
{
    struct listing listing;
    listing_begin(&listing, tool, SETTING_COLUMNS);
    for (int32_t i = 0; i < all->configs_count; i++)
        if (wants_all || all->configs[i].config_source != CONFIG_SOURCE_DEFAULT) list_setting(&listing, &all->configs[i]);
    listing_end(&listing, "All settings have their defaults.");
}

static const struct describe_configs_response_configs *find_listed_setting(const struct describe_configs_response_results *all,
                                                                           const char *key)
{
    for (int32_t i = 0; i < all->configs_count; i++)
        if (slice_equal_str(all->configs[i].name, key)) return &all->configs[i];
    return NULL;
}

static bool fail_on_unknown_setting(struct tool *tool, const struct describe_configs_response_results *all, const char *key)
{
    struct names names = {.arena = tool->arena};
    for (int32_t i = 0; i < all->configs_count; i++) NAMES_ADD(&names, "%.*s", SLICE_ARG(all->configs[i].name));
    const char *nearest = names_nearest(&names, key);
    return TOOL_FAIL(tool, "there is no setting %s%s", key, nearest ? TEXT_OF(tool->arena, " (did you mean %s?)", nearest) : "");
}

static bool print_named_settings(struct tool *tool, const struct describe_configs_response_results *all, size_t first)
{
    struct listing listing;
    for (size_t i = first; i < tool->command.word_count; i++)
        if (!find_listed_setting(all, tool->command.words[i])) return fail_on_unknown_setting(tool, all, tool->command.words[i]);
    listing_begin(&listing, tool, SETTING_COLUMNS);
    for (size_t i = first; i < tool->command.word_count; i++) list_setting(&listing, find_listed_setting(all, tool->command.words[i]));
    listing_end(&listing, NULL);
    return true;
}

/* ---- changing ---- */

bool settings_parse(struct tool *tool, size_t first, const struct cli_texts *unset, struct config_edit *edit)
{
    *edit = config_edit_begin(tool);
    for (size_t i = first; i < tool->command.word_count; i++) {
        const char *word = tool->command.words[i];
        size_t count = edit->keys.count;
        if (!config_edit_parse(edit, word)) return TOOL_MISUSED(tool, "'%s' is not SETTING=VALUE", word);
        if (edit->keys.count == count) return TOOL_MISUSED(tool, "%.*s is given twice", (int)strcspn(word, "="), word);
    }
    for (size_t i = 0; unset && i < unset->count; i++) {
        if (names_contain(&edit->keys, unset->at[i])) return TOOL_MISUSED(tool, "%s is given twice", unset->at[i]);
        config_edit_put(edit, unset->at[i], NULL);
    }
    return true;
}

/* Brokers store any name for themselves, and remove any, so a typo would pass for a success. A name that is stored can be removed. */
static bool check_setting_names(struct tool *tool, enum config_resource owner, const char *name, const struct config_edit *edit)
{
    struct setting_table table = config_resource_table((int8_t)owner);
    for (size_t i = 0; i < edit->keys.count; i++) {
        struct slice key = slice_str(edit->keys.at[i]);
        const struct setting *nearest = setting_nearest(table.settings, table.count, key);
        if (setting_find(table.settings, table.count, key) || str_begins_with(key, "listener.name.")) continue;
        if (edit->values.at[i] && owner != CONFIG_RESOURCE_BROKER) continue; /* the broker refuses it, and may be newer than this program */
        const struct describe_configs_response_results *all = config_edit_read(tool, owner, name);
        if (!all) return false;
        if (find_listed_setting(all, edit->keys.at[i])) continue;
        return TOOL_FAIL(tool, "there is no setting %s%s; nothing was changed", edit->keys.at[i],
                         nearest ? TEXT_OF(tool->arena, " (did you mean %s?)", nearest->name) : "");
    }
    return true;
}

static bool is_secret_setting(const char *key) { return strstr(key, "password") || strstr(key, "jaas") || str_ends_with(key, ".key"); }

bool settings_change(struct tool *tool, enum config_resource owner, const char *name, const struct config_edit *edit)
{
    struct listing listing;
    const char *label = !*name                                                             ? "cluster"
                        : owner == CONFIG_RESOURCE_TOPIC || owner == CONFIG_RESOURCE_GROUP ? name
                                                                                           : TEXT_OF(tool->arena, "node %s", name);
    int64_t lost = 0;
    if (!check_setting_names(tool, owner, name, edit) || !config_loss_check(tool, owner, name, edit, &lost)) return false;
    if (!config_edit_apply(tool, owner, name, edit)) return false;
    if (owner == CONFIG_RESOURCE_TOPIC) note_unchecked_topic(tool, name, edit);
    listing_begin(&listing, tool, "setting,value,result," LOSS_JSON_KEY);
    for (size_t i = 0; i < edit->keys.count; i++) {
        const char *key = edit->keys.at[i], *value = config_edit_value(tool, edit, i);
        bool is_secret = is_secret_setting(key);
        struct slice shown = is_secret ? SLICE_LITERAL("(hidden)") : setting_for_people(tool->arena, key, slice_str(value));
        if (value)
            tool_print(tool, "%s: %s=%.*s\n", label, key, SLICE_ARG(shown));
        else
            tool_print(tool, "%s: %s is unset\n", label, key);
        listing_text(&listing, slice_str(key));
        listing_text(&listing, slice_str(is_secret ? NULL : value));
        listing_text(&listing, slice_str(value ? "set" : "unset"));
        listing_number(&listing, lost);
    }
    return true;
}

/* ---- the verbs ---- */

/* `first` is the index of the first word behind the owner's name. */
static bool show_or_change_settings(struct tool *tool, enum config_resource owner, const char *name, size_t first)
{
    const struct settings_options *options = tool->user;
    struct config_edit edit;
    bool is_change = options->unset.count > 0;
    for (size_t i = first; i < tool->command.word_count; i++) is_change |= strchr(tool->command.words[i], '=') != NULL;
    if (is_change && tool_has(tool, "--all")) return TOOL_MISUSED(tool, "--all is for showing settings");
    if (is_change && !settings_parse(tool, first, &options->unset, &edit)) return false;
    if (!tool_connect(tool)) return false;
    if (owner == CONFIG_RESOURCE_TOPIC) {
        const struct metadata_response *metadata = topic_lookup_all(tool);
        if (!metadata || !topic_lookup_named(tool, metadata, name)) return false;
    }
    if (is_change) return settings_change(tool, owner, name, &edit);
    bool is_named = tool->command.word_count > first;
    /* Only a broker knows the values that are not set for the cluster. */
    if (!*name && (is_named || tool_has(tool, "--all"))) name = TEXT_OF(tool->arena, "%d", client_any_node(tool->client));
    const struct describe_configs_response_results *all = config_edit_read(tool, owner, name);
    if (all && !is_named) settings_print(tool, all, tool_has(tool, "--all"));
    return all && (!is_named || print_named_settings(tool, all, first));
}

static bool run_topic_config(struct tool *tool) { return show_or_change_settings(tool, CONFIG_RESOURCE_TOPIC, tool->command.words[0], 1); }
static bool run_cluster_config(struct tool *tool) { return show_or_change_settings(tool, CONFIG_RESOURCE_BROKER, "", 0); }

static bool run_group_config(struct tool *tool)
{
    if (!*tool->command.words[0]) return TOOL_MISUSED(tool, "the group's name is empty");
    return show_or_change_settings(tool, CONFIG_RESOURCE_GROUP, tool->command.words[0], 1);
}

static bool run_node_config(struct tool *tool)
{
    int32_t id = 0;
    if (!tool_parse_node_id(tool, 0, &id) || !tool_connect(tool)) return false;
    if (!client_find_node(tool->client, id))
        return TOOL_FAIL_AS(tool, KAFKA_RESOURCE_NOT_FOUND, "no broker %d is running; these are: %s", id,
                            ids_text(tool->arena, tool_node_ids(tool)));
    return show_or_change_settings(tool, CONFIG_RESOURCE_BROKER, TEXT_OF(tool->arena, "%d", id), 1);
}

#define SETTINGS_USAGE "A setting without =VALUE is shown. Times and sizes may be written as 7d and 10MB.\n"

int verb_settings(int argc, char **argv)
{
    static const struct tool_verb VERBS[] = {
        {{"topic config", "TOPIC [SETTING=VALUE]...", "orders --all\norders retention.ms=7d --unset retention.bytes", SETTINGS_USAGE},
         run_topic_config},
        {{"group config", "GROUP [SETTING=VALUE]...", "workers share.record.lock.duration.ms=1m", SETTINGS_USAGE}, run_group_config},
        {{"node config", "NODE [SETTING=VALUE]...", "1 log.dirs\n1 cordoned.log.dirs=/mnt/disk2", SETTINGS_USAGE}, run_node_config},
        {{"cluster config", "[SETTING=VALUE]...", "log.retention.ms=3d\n--all",
          SETTINGS_USAGE "Named settings and --all are shown as one of the brokers has them.\n"},
         run_cluster_config},
    };
    struct settings_options to = {0};
    struct tool tool = {.user = &to};
    const struct cli_option options[] = {
        {"--all", NULL, "also show the settings that have their default", .letter = 'a'},
        {"--unset", "SETTING", "put this back to its default; may be repeated", .texts = &to.unset},
        OPTION_KEEP_RECORDS_FOR(NULL),
        CLI_OPTION_YES,
        VERB_OPTIONS(tool),
    };
    return TOOL_RUN_VERB(&tool, VERBS, options, argc, argv);
}
