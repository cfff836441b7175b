/* `skiff profile`: the verbs that keep the files of command/profile.h. */
#include "broker/cli/admin/config_edit.h"
#include "broker/cli/admin/listing.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/command/table.h"
#include "common/mutant.h"
#include "common/str.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define ADDRESS_KEY "bootstrap.servers"

struct profile_options {
    struct cli_texts unset;
};

/* ---- files ---- */

static const char *profile_file(struct tool *tool, const char *name, const char *suffix)
{
    char *path = arena_alloc(tool->arena, PATH_BYTES_MAX);
    if (profile_path(name, suffix, path)) return path;
    tool_report_failure(tool, "profiles are kept in ~/.config/skiff: set HOME or XDG_CONFIG_HOME");
    return NULL;
}

static bool make_profile_folders(struct tool *tool, const char *path)
{
    for (const char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        const char *folder = TEXT_OF(tool->arena, "%.*s", (int)(slash - path), path);
        if (access(folder, F_OK) != 0 && mkdir(folder, S_IRWXU) != 0 && errno != EEXIST)
            return TOOL_FAIL(tool, "cannot create %s: %s", folder, strerror(errno));
    }
    return true;
}

/* mkstemp() lets only the owner read the file, and the rename leaves either the old text or the new one. */
static bool write_profile_file(struct tool *tool, const char *path, const char *text)
{
    char *temporary = arena_text(tool->arena, arena_printf(tool->arena, "%s.XXXXXX", path));
    if (!make_profile_folders(tool, path)) return false;
    int fd = mkstemp(temporary);
    bool is_written = fd >= 0 && dprintf(fd, "%s", text) == (int)strlen(text) && fsync(fd) == 0 && rename(temporary, path) == 0;
    if (!is_written) tool_report_failure(tool, "cannot write %s: %s", path, strerror(errno));
    if (fd >= 0 && !is_written) (void)unlink(temporary);
    if (fd >= 0) (void)close(fd);
    return is_written;
}

static bool add_settings_of_file(struct tool *tool, const char *path, struct config_edit *settings)
{
    struct property_list list;
    if (!text_file_read_properties(&tool->command, path, tool->arena, &list)) return false;
    for (size_t i = 0; i < list.count; i++)
        config_edit_put(settings, TEXT_OF_SLICE(tool->arena, list.at[i].key), TEXT_OF_SLICE(tool->arena, list.at[i].value));
    return true;
}

static struct names saved_profiles(struct tool *tool)
{
    char path[PATH_BYTES_MAX];
    struct names names = {.arena = tool->arena};
    DIR *folder = profile_path("", "", path) ? opendir(path) : NULL;
    if (!folder) return names;
    for (const struct dirent *entry; (entry = readdir(folder));)
        if (str_ends_with(entry->d_name, PROFILE_SUFFIX))
            NAMES_ADD(&names, "%.*s", (int)(strlen(entry->d_name) - strlen(PROFILE_SUFFIX)), entry->d_name);
    (void)closedir(folder);
    names_sort(&names);
    return names;
}

static const char *find_saved_profile(struct tool *tool, const char *name)
{
    struct names saved = saved_profiles(tool);
    if (names_contain(&saved, name)) return profile_file(tool, name, PROFILE_SUFFIX);
    const char *nearest = names_nearest(&saved, name);
    tool_report_failure(tool, "there is no profile %s%s", name, nearest ? TEXT_OF(tool->arena, " (did you mean %s?)", nearest) : "");
    return NULL;
}

static const char *profile_setting(const struct config_edit *settings, const char *key)
{
    for (size_t i = 0; i < settings->keys.count; i++)
        if (strcmp(settings->keys.at[i], key) == 0) return settings->values.at[i];
    return NULL;
}

/* ---- list, describe ---- */

static bool run_profile_list(struct tool *tool)
{
    char current[PROFILE_NAME_MAX + 2];
    struct names saved = saved_profiles(tool);
    struct listing listing;
    bool is_whole = true;
    profile_current(current);
    listing_begin(&listing, tool, "profile,current:,:CURRENT,bootstrap_servers");
    for (size_t i = 0; i < saved.count; i++) {
        struct config_edit settings = config_edit_begin(tool);
        bool is_current = strcmp(saved.at[i], current) == 0;
        is_whole &= add_settings_of_file(tool, profile_file(tool, saved.at[i], PROFILE_SUFFIX), &settings);
        listing_text(&listing, slice_str(saved.at[i]));
        listing_flag(&listing, is_current);
        listing_text(&listing, slice_str(is_current ? "*" : NULL));
        listing_text(&listing, slice_str(profile_setting(&settings, ADDRESS_KEY)));
    }
    if (!tool->is_json) table_print(&listing.table); /* also without a row */
    return is_whole;
}

/* Only what is known to be harmless is shown, since any other setting may hold a secret. */
static bool is_shown_setting(const char *key, const char *value)
{
    static const char *const ENDINGS[] = {".servers", ".protocol", ".mechanism", ".location", ".type", ".ms", ".id", ".username", ".url"};
    for (size_t i = 0; i < ARRAY_COUNT(ENDINGS); i++)
        if (str_ends_with(key, ENDINGS[i]))
            return !str_ends_with(key, ".url") || !strpbrk(value, "@?") || MUTANT("cli_profile_shows_url_login");
    return false;
}

static bool run_profile_describe(struct tool *tool)
{
    char current[PROFILE_NAME_MAX + 2];
    struct config_edit settings = config_edit_begin(tool);
    profile_current(current);
    const char *name = tool->command.word_count ? tool->command.words[0] : current;
    if (!*name) return TOOL_FAIL(tool, "no profile is current: name one, or choose it with skiff profile use");
    const char *path = find_saved_profile(tool, name);
    if (!path || !add_settings_of_file(tool, path, &settings)) return false;
    tool_print(tool, "# %s\n", path);
    if (tool->is_json) {
        json_begin_object(&tool->json, NULL);
        json_put_text(&tool->json, "profile", slice_str(name));
        json_put_text(&tool->json, "file", slice_str(path));
        json_begin_object(&tool->json, "configs");
    }
    for (size_t i = 0; i < settings.keys.count; i++) {
        const char *key = settings.keys.at[i], *value = is_shown_setting(key, settings.values.at[i]) ? settings.values.at[i] : NULL;
        tool_print(tool, "%s=%s\n", key, value ? value : "(hidden)");
        if (tool->is_json) json_put_text(&tool->json, key, slice_str(value));
    }
    while (tool->json.depth) json_end(&tool->json);
    return true;
}

/* ---- set, use, delete ---- */

/* As Java's Properties.store() does, so that Kafka's own tools read the file, too. */
static const char *escape_property(struct arena *arena, const char *text, bool is_key)
{
    char *escaped = arena_alloc(arena, 2 * strlen(text) + 1), *end = escaped;
    for (const char *at = text; *at; at++) {
        const char *control = strchr("\nn\rr\tt\ff", *at);
        bool is_control = control && *at < ' ';
        if (is_control || *at == '\\' || (*at == ' ' && (at == text || !at[1])) || (is_key && strchr(" =:#!", *at))) *end++ = '\\';
        *end++ = *(is_control ? control + 1 : at);
    }
    return escaped;
}

/* A profile is used from any directory. */
static const char *with_absolute_path(struct tool *tool, const char *key, const char *value)
{
    char *folder = arena_alloc(tool->arena, PATH_BYTES_MAX);
    bool is_relative = str_ends_with(key, ".location") && *value != '/' && access(value, F_OK) == 0;
    return is_relative && getcwd(folder, PATH_BYTES_MAX) ? TEXT_OF(tool->arena, "%s/%s", folder, value) : value;
}

static bool collect_profile_settings(struct tool *tool, struct config_edit *settings)
{
    const struct profile_options *options = tool->user;
    const char *from = tool_value(tool, "--from"), *servers = tool_value(tool, "--bootstrap-server");
    if (from && !add_settings_of_file(tool, from, settings)) return false;
    if (servers) config_edit_put(settings, ADDRESS_KEY, servers);
    for (size_t i = 1; i < tool->command.word_count; i++)
        if (!config_edit_parse(settings, tool->command.words[i])) return TOOL_MISUSED(tool, "argument %zu is not KEY=VALUE", i + 1);
    for (size_t i = 0; i < options->unset.count; i++) {
        if (!profile_setting(settings, options->unset.at[i])) return TOOL_FAIL(tool, "the profile has no setting %s", options->unset.at[i]);
        config_edit_put(settings, options->unset.at[i], NULL);
    }
    servers = profile_setting(settings, ADDRESS_KEY);
    return (servers && *servers) || TOOL_MISUSED(tool, "a profile needs the address of its cluster: add -b HOST:PORT");
}

static bool choose_current_profile(struct tool *tool, const char *name)
{
    const char *path = profile_file(tool, PROFILE_CURRENT_FILE, "");
    if (!path || !write_profile_file(tool, path, TEXT_OF(tool->arena, "%s\n", name))) return false;
    if (getenv("SKIFF_PROFILE")) cli_note(&tool->command, "$SKIFF_PROFILE is set, and wins in this shell");
    const char *file = client_config_path(NULL);
    if (file) cli_note(&tool->command, "$SKIFF_COMMAND_CONFIG names %s, which wins in this shell", file);
    return true;
}

static bool run_profile_set(struct tool *tool)
{
    const char *name = tool->command.words[0];
    struct config_edit settings = config_edit_begin(tool);
    struct names lines = {.arena = tool->arena};
    if (!profile_is_name(name)) return TOOL_MISUSED(tool, PROFILE_NAME_RULE);
    const char *path = profile_file(tool, name, PROFILE_SUFFIX);
    bool exists = path && access(path, F_OK) == 0;
    if (!path || (exists && !add_settings_of_file(tool, path, &settings)) || !collect_profile_settings(tool, &settings)) return false;
    for (size_t i = 0; i < settings.keys.count; i++) {
        const char *key = settings.keys.at[i], *value = settings.values.at[i];
        if (!value) continue;
        NAMES_ADD(&lines, "%s=%s\n", escape_property(tool->arena, key, true),
                  escape_property(tool->arena, with_absolute_path(tool, key, value), false));
    }
    if (!write_profile_file(tool, path, names_join(&lines, ""))) return false;
    if (tool_has(tool, "--use") && !choose_current_profile(tool, name)) return false;
    tool_print(tool, "%s profile %s%s.\n", exists ? "Changed" : "Created", name, tool_has(tool, "--use") ? ", the current one" : "");
    tool_put_result(tool, "profile", name, exists ? "altered" : "created");
    return true;
}

static bool run_profile_use(struct tool *tool)
{
    const char *name = tool->command.word_count ? tool->command.words[0] : NULL;
    if (!name != tool_has(tool, "--none")) return TOOL_MISUSED(tool, "give either a profile or --none");
    if ((name && !find_saved_profile(tool, name)) || !choose_current_profile(tool, name ? name : "")) return false;
    tool_print(tool, "Commands that name no cluster now go to %s.\n", name ? name : CLI_DEFAULT_BOOTSTRAP);
    tool_put_result(tool, "profile", name, "current");
    return true;
}

/* A deleted profile stays the current one, so that the next command fails rather than going to localhost. */
static bool run_profile_delete(struct tool *tool)
{
    char current[PROFILE_NAME_MAX + 2];
    const char *name = tool->command.words[0], *path = find_saved_profile(tool, name);
    if (!path || !confirm(&tool->command, NULL, "delete the profile %s with its login, %s", name, path)) return false;
    if (unlink(path) != 0) return TOOL_FAIL(tool, "cannot delete %s: %s", path, strerror(errno));
    profile_current(current);
    tool_print(tool, "Deleted profile %s.\n", name);
    tool_put_result(tool, "profile", name, "deleted");
    if (strcmp(current, name) == 0) cli_note(&tool->command, "it was the current one: choose another with skiff profile use, or --none");
    return true;
}

int verb_profile(int argc, char **argv)
{
    static const struct tool_verb VERBS[] = {
        {{"profile list", "", "--json", NULL}, run_profile_list},
        {{"profile describe", "[PROFILE]", "prod", NULL}, run_profile_describe},
        {{"profile set", "PROFILE [KEY=VALUE]...",
          "prod -b kafka1:9093 --from client.properties --use\nprod schema.registry.url=https://kafka1:8081",
          "The settings are those of a Java client. Only you can read the file. Give passwords with --from,\n"
          "since other users see a command's arguments.\n"},
         run_profile_set},
        {{"profile use", "[PROFILE]", "prod\n--none",
          "-b, --profile and --command-config replace it. Kafka's names, such as kafka-topics.sh, ignore it.\n"},
         run_profile_use},
        {{"profile delete", "PROFILE", "staging --yes", NULL}, run_profile_delete},
    };
    struct profile_options to = {0};
    struct tool tool = {.user = &to};
    const struct cli_option options[] = {
        {"--bootstrap-server", "HOST:PORT,...", "the address of the cluster", .letter = 'b', .only_with = "set"},
        {"--from", "FILE", "copy the settings of this properties file", .only_with = "set"},
        {"--unset", "KEY", "remove this setting; may be repeated", .texts = &to.unset, .only_with = "set"},
        {"--use", NULL, "also make it the current profile", .only_with = "set"},
        {"--none", NULL, "use no profile", .only_with = "use"},
        CLI_OPTION_YES_FOR("delete"),
        CLI_OPTION_JSON(&tool.is_json),
    };
    return TOOL_RUN_VERB(&tool, VERBS, options, argc, argv);
}
