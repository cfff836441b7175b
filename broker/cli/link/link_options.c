/* A link's options: from the command line, and back into its words. */
#include "broker/cli/link/link_run_internal.h"
#include "broker/link/core/shell_word.h"
#include "common/array.h"
#include "common/config/topic_config.h"
#include "common/limits.h"
#include "common/str.h"

#include <unistd.h>

/* ---- lists ---- */

static const char *const LIST_OPTIONS[LINK_LIST_COUNT] = {"--topic", "--exclude-topic", "--group", "--exclude-group", "--config"};

/* A setting is NAME=VALUE. */
static struct cli_texts list_of_link(struct arena *arena, const Skiff__Link *link, enum link_option_list list)
{
    char **const patterns[] = {link->topics, link->excluded_topics, link->groups, link->excluded_groups};
    const size_t counts[] = {link->n_topics, link->n_excluded_topics, link->n_groups, link->n_excluded_groups, link->n_settings};
    struct cli_texts items = {arena_calloc(arena, counts[list], sizeof *items.at), counts[list]};
    for (size_t i = 0; i < items.count; i++)
        items.at[i] =
            list == LINK_SETTINGS ? ARENA_TEXT(arena, "%s=%s", link->settings[i]->name, link->settings[i]->value) : patterns[list][i];
    return items;
}

/* Settings are the same item if they have the same name. Returns the count if the list lacks it. */
static size_t find_list_item(const struct cli_texts *items, enum link_option_list list, const char *item)
{
    const char *ends = list == LINK_SETTINGS ? "=" : "";
    for (size_t i = 0; i < items->count; i++)
        if (slice_equal(slice_make(item, strcspn(item, ends)), slice_make(items->at[i], strcspn(items->at[i], ends)))) return i;
    return items->count;
}

static bool edit_link_list(const struct link_run *run, const Skiff__Link *link, enum link_option_list list, struct cli_texts *items)
{
    const struct link_list_edit *edit = &run->lists[list];
    struct cli_texts base = edit->given.count > 0 ? edit->given : list_of_link(run->arena, link, list);
    *items = (struct cli_texts){arena_calloc(run->arena, base.count + edit->added.count, sizeof *items->at), 0};
    for (size_t i = 0; i < edit->removed.count; i++) {
        if (find_list_item(&base, list, edit->removed.at[i]) < base.count) continue;
        cli_note(run->command, "link %s has no %s %s; `skiff link status %s` shows its options", link->name, LIST_OPTIONS[list],
                 edit->removed.at[i], link->name);
        return false;
    }
    for (size_t i = 0; i < base.count; i++)
        if (find_list_item(&edit->removed, list, base.at[i]) == edit->removed.count &&
            find_list_item(items, list, base.at[i]) == items->count)
            items->at[items->count++] = base.at[i];
    for (size_t i = 0; i < edit->added.count; i++) {
        size_t at = find_list_item(items, list, edit->added.at[i]);
        items->at[at] = edit->added.at[i];
        if (at == items->count) items->count++;
    }
    return true;
}

/* ---- from the command line ---- */

bool link_take_source_options(struct link_run *run, Skiff__Link *link)
{
    const char *source = cli_value(run->command, "--source"), *path = cli_value(run->command, "--source-config");
    char directory[PATH_BYTES_MAX];
    struct slice host;
    uint16_t port = 0;
    for (struct slice rest = slice_str(source), address; str_split(&rest, ',', &address);) {
        if (str_parse_host_port(str_trim(address), &host, &port) && host.n > 0 && port > 0) continue;
        cli_note(run->command, "--source takes HOST:PORT,..., not '%.*s'", SLICE_ARG(address));
        return false;
    }
    if (source) link->source = pb_lend(source);
    if (path && *path && *path != '/' && getcwd(directory, sizeof directory)) path = ARENA_TEXT(run->arena, "%s/%s", directory, path);
    if (path) link->config_path = pb_lend(path);
    return true;
}

static bool take_topic_setting(struct link_run *run, Skiff__Link *link, const char *text)
{
    struct slice value = slice_str(text), name;
    char reason[SETTING_REASON_MAX] = "give the name of a topic setting, = and its value";
    int64_t number = 0;
    (void)str_split(&value, '=', &name);
    const struct setting *known = setting_find(topic_config_table, TOPIC_CONFIG_COUNT, name);
    if (!known || slice_is_null(value) || !setting_parse(known, value, &number, reason)) {
        cli_note(run->command, "--config %s: %s", text, reason);
        return false;
    }
    Skiff__LinkSetting *setting = PB_NEW(run->arena, link_setting);
    setting->name = pb_lend(known->name);
    setting->value = arena_text(run->arena, setting_canonical(known, value, run->arena));
    PB_ADD(run->arena, link, settings, setting);
    return true;
}

/* A list with commas or a regular expression would select nothing, or not what was meant. */
static bool are_topic_patterns(const struct link_run *run, char *const *patterns, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!strpbrk(patterns[i], ", |^$()[]?+\\") && strcmp(patterns[i], ".*") != 0) continue;
        cli_note(run->command, "'%s' is not a topic's name: only * has a special meaning, and each name needs its own option", patterns[i]);
        return false;
    }
    return true;
}

static bool take_link_lists(struct link_run *run, Skiff__Link *link)
{
    char ***const patterns[] = {&link->topics, &link->excluded_topics, &link->groups, &link->excluded_groups};
    size_t *const counts[] = {&link->n_topics, &link->n_excluded_topics, &link->n_groups, &link->n_excluded_groups};
    struct cli_texts items;
    for (enum link_option_list list = 0; list < LINK_SETTINGS; list++) {
        if (!edit_link_list(run, link, list, &items)) return false;
        *patterns[list] = link_texts_of(run->arena, &items);
        *counts[list] = items.count;
    }
    if (!edit_link_list(run, link, LINK_SETTINGS, &items)) return false;
    link->n_settings = 0;
    for (size_t i = 0; i < items.count; i++)
        if (!take_topic_setting(run, link, items.at[i])) return false;
    return are_topic_patterns(run, link->topics, link->n_topics) && are_topic_patterns(run, link->excluded_topics, link->n_excluded_topics);
}

bool link_take_options(struct link_run *run, Skiff__Link *link)
{
    if (cli_count(run->command, "--rate --no-rate")) link->rate = run->rate;
    if (run->replication_factor) link->replication_factor = (int32_t)run->replication_factor;
    if (cli_count(run->command, "--acls --no-acls")) link->copies_acls = cli_has(run->command, "--acls");
    if (cli_count(run->command, "--quotas --no-quotas")) link->copies_quotas = cli_has(run->command, "--quotas");
    if (cli_count(run->command, "--follow-start --no-follow-start")) link->follows_start = cli_has(run->command, "--follow-start");
    return take_link_lists(run, link) && link_take_source_options(run, link);
}

/* ---- back into words ---- */

static const char *option_with_value(struct arena *arena, const char *option, const char *value)
{
    return ARENA_TEXT(arena, "%s %s", option, link_shell_word(arena, slice_str(value)));
}

struct cli_texts link_option_words(struct arena *arena, const Skiff__Link *link)
{
    const char *singles[] = {
        option_with_value(arena, "--source", link->source),
        *link->config_path ? option_with_value(arena, "--source-config", link->config_path) : NULL,
        link->rate ? ARENA_TEXT(arena, "--rate %lld", (long long)link->rate) : NULL,
        link->replication_factor ? ARENA_TEXT(arena, "--replication-factor %d", link->replication_factor) : NULL,
        link->copies_acls ? "--acls" : NULL,
        link->copies_quotas ? "--quotas" : NULL,
        link->follows_start ? "--follow-start" : NULL,
    };
    size_t room =
        ARRAY_COUNT(singles) + link->n_topics + link->n_excluded_topics + link->n_groups + link->n_excluded_groups + link->n_settings;
    struct cli_texts words = {arena_calloc(arena, room, sizeof *words.at), 0};
    for (size_t i = 0; i < ARRAY_COUNT(singles); i++)
        if (singles[i]) words.at[words.count++] = singles[i];
    for (enum link_option_list list = 0; list < LINK_LIST_COUNT; list++) {
        struct cli_texts items = list_of_link(arena, link, list);
        for (size_t i = 0; i < items.count; i++) words.at[words.count++] = option_with_value(arena, LIST_OPTIONS[list], items.at[i]);
    }
    return words;
}
