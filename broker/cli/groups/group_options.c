#include "broker/cli/groups/group_options.h"

#include "broker/cli/admin/names.h"
#include "broker/cli/command/units.h"
#include "broker/client/group_text.h"
#include "common/array.h"
#include "common/str.h"

#include <strings.h>
#include <time.h>

#define TIMEOUT_MS     10000
#define TIMEOUT_MS_MAX 3600000

struct parsing {
    const struct cli_option *rows; /* by enum group_option */
    struct cli_texts groups, topics;
    struct arena *arena;
    struct group_options *options;
    bool takes_units; /* 1h and 2026-12-27, which Kafka's tool refuses */
};

/* ---- what goes together -------------------------------------------------------------------------------------------- */

/* How many of these options are given. *last becomes the last of them. */
static int count_given(const struct group_options *options, enum group_option from, enum group_option to, enum group_option *last)
{
    int n = 0;
    for (enum group_option id = from; id <= to; id++)
        if (options->has[id]) n++, *last = id;
    return n;
}

static const char *check_action(struct parsing *p)
{
    struct group_options *options = p->options;
    if (count_given(options, GROUP_OPTION_LIST, GROUP_OPTION_VALIDATE_REGEX, &options->action) != 1)
        return "one of --list, --describe, --reset-offsets, --delete and --delete-offsets must be given";
    return NULL;
}

static const char *check_option_groups(struct parsing *p)
{
    const struct group_options *options = p->options;
    const char *action = p->rows[options->action].name;
    if (options->action == GROUP_OPTION_LIST || options->action == GROUP_OPTION_VALIDATE_REGEX) return NULL;
    if (options->has[GROUP_OPTION_GROUP] && options->has[GROUP_OPTION_ALL_GROUPS])
        return "--group and --all-groups cannot be used together";
    if (options->action == GROUP_OPTION_DELETE_OFFSETS && options->group_count != 1) return "--delete-offsets needs one --group";
    if (options->group_count == 0 && !options->has[GROUP_OPTION_ALL_GROUPS])
        return ARENA_TEXT(p->arena, "%s needs --group or --all-groups", action);
    return NULL;
}

/* Whether each item of "a,b" is one of the names, in any letter case. */
static bool are_names(const char *text, const char *const *names, size_t count)
{
    struct slice rest = slice_str(text), part;
    while (str_split(&rest, ',', &part)) {
        bool is_name = false;
        part = str_trim(part);
        for (size_t i = 0; i < count; i++)
            is_name |= part.n == strlen(names[i]) && strncasecmp((const char *)part.p, names[i], part.n) == 0;
        if (!is_name) return false;
    }
    return true;
}

bool group_options_choose(struct arena *arena, struct slice name, const char *list)
{
    struct names items = names_split(arena, list, ',');
    return items.count == 0 || are_names(arena_text(arena, name), items.at, items.count);
}

bool group_options_are_states(const char *text)
{
    static const char *const states[] = {"PreparingRebalance", "CompletingRebalance", "Stable",  "Dead", "Empty",
                                         "Assigning",          "Reconciling",         "NotReady"};
    return are_names(text, states, ARRAY_COUNT(states));
}

static const char *check_list(const struct group_options *options)
{
    static const char *const types[] = {"classic", "consumer", "streams"};
    if (!group_options_are_states(options->value[GROUP_OPTION_STATE])) return "--state takes any of " GROUP_STATE_NAMES;
    if (!are_names(options->value[GROUP_OPTION_TYPE], types, ARRAY_COUNT(types)))
        return "--type takes any of classic, consumer and streams";
    return NULL;
}

static const char *check_describe(const struct group_options *options)
{
    if (options->has[GROUP_OPTION_STATE] + options->has[GROUP_OPTION_OFFSETS] + options->has[GROUP_OPTION_MEMBERS] > 1)
        return "--offsets, --members and --state cannot be used together";
    return options->value[GROUP_OPTION_STATE] ? "--state takes no value with --describe" : NULL;
}

static const char *check_topics(const struct group_options *options)
{
    if (options->action == GROUP_OPTION_DELETE_OFFSETS) return options->topic_count ? NULL : "--delete-offsets needs --topic";
    if (options->topic_count && options->has[GROUP_OPTION_ALL_TOPICS]) return "--topic and --all-topics cannot be used together";
    if (options->topic_count || options->has[GROUP_OPTION_ALL_TOPICS] || options->reset == GROUP_OPTION_FROM_FILE) return NULL;
    return "--reset-offsets needs --topic or --all-topics";
}

static const char *check_reset(struct parsing *p)
{
    struct group_options *options = p->options;
    if (count_given(options, GROUP_OPTION_TO_EARLIEST, GROUP_OPTION_FROM_FILE, &options->reset) != 1)
        return "--reset-offsets needs one of --to-earliest, --to-latest, --to-current, --to-offset, --shift-by, --to-datetime, "
               "--by-duration and --from-file";
    if (options->has[GROUP_OPTION_DRY_RUN] && options->has[GROUP_OPTION_EXECUTE]) return "--dry-run and --execute cannot be used together";
    const char *text = options->value[options->reset];
    struct slice value = slice_str(text);
    bool is_fine = true;
    if (options->reset == GROUP_OPTION_TO_OFFSET || options->reset == GROUP_OPTION_SHIFT_BY)
        is_fine = str_parse_i64(value, &options->number);
    else if (options->reset == GROUP_OPTION_TO_DATETIME)
        is_fine = group_text_parse_time(value, &options->number) ||
                  (p->takes_units && units_parse_time(value, (int64_t)time(NULL) * 1000, &options->number));
    else if (options->reset == GROUP_OPTION_BY_DURATION)
        is_fine = group_text_parse_duration(value, &options->number) || (p->takes_units && units_parse_duration(value, &options->number));
    if (!is_fine)
        return ARENA_TEXT(p->arena, "%s cannot be \"%s\"; it takes %s", p->rows[options->reset].name, text, p->rows[options->reset].help);
    return check_topics(options);
}

static const char *check_option(struct parsing *p)
{
    struct group_options *options = p->options;
    const char *problem = check_action(p);
    if (!problem) problem = check_option_groups(p);
    if (problem) return problem;
    if (options->action == GROUP_OPTION_LIST) return check_list(options);
    if (options->action == GROUP_OPTION_DESCRIBE) return check_describe(options);
    if (options->action == GROUP_OPTION_RESET_OFFSETS) return check_reset(p);
    return options->action == GROUP_OPTION_DELETE_OFFSETS ? check_topics(options) : NULL;
}

/* ---- reading ---- */

static const char *take_group_options(struct parsing *p, const struct cli_command *command)
{
    struct group_options *options = p->options;
    for (enum group_option id = 0; id < GROUP_OPTION_COUNT; id++) {
        const char *value = command->values[id];
        bool is_optional = id == GROUP_OPTION_STATE || id == GROUP_OPTION_TYPE;
        options->has[id] = value != NULL;
        options->value[id] = value && !*value && is_optional ? NULL : value;
    }
    options->groups = arena_calloc(p->arena, p->groups.count, sizeof *options->groups);
    options->topics = arena_calloc(p->arena, p->topics.count, sizeof *options->topics);
    for (size_t i = 0; i < p->groups.count; i++) options->groups[options->group_count++] = slice_str(p->groups.at[i]);
    for (size_t i = 0; i < p->topics.count; i++)
        if (!group_text_parse_scope(slice_str(p->topics.at[i]), p->arena, &options->topics[options->topic_count++]))
            return ARENA_TEXT(p->arena, "%s is not TOPIC or TOPIC:PARTITION,...", p->topics.at[i]);
    return options->bootstrap.timeout_ms > TIMEOUT_MS_MAX ? "--timeout takes milliseconds, an hour at most" : check_option(p);
}

bool group_options_parse(int argc, char **argv, struct arena *arena, struct group_options *options, int *status)
{
    bool is_json = false;
    *options = (struct group_options){.bootstrap = {.timeout_ms = TIMEOUT_MS}};
    struct cli_option rows[] = {
#define GROUP_OPTION(name, id, argument, goes_with, help) {"--" name, (argument), (help), .only_with = (goes_with)},
#include "broker/cli/groups/group_options.def"
#undef GROUP_OPTION
        BOOTSTRAP_OPTIONS(&options->bootstrap),
        CLI_OPTION_JSON(&is_json),
    };
    struct cli_command command = {
        .name = "consumer-groups",
        .usage = "usage: skiff consumer-groups --list|--describe|--reset-offsets|--delete|--delete-offsets [OPTION]...\n",
        .example = "--bootstrap-server localhost:9092 --describe --group billing\n"
                   "--bootstrap-server localhost:9092 --reset-offsets --group billing --topic orders --to-earliest --execute",
        .dialect = CLI_KAFKA,
        .options = rows,
        .option_count = ARRAY_COUNT(rows)};
    struct parsing p = {.rows = rows, .arena = arena, .options = options, .takes_units = !cli_kafka_name(argv[0])};
    p.groups.at = arena_calloc(arena, (size_t)argc, sizeof *p.groups.at);
    p.topics.at = arena_calloc(arena, (size_t)argc, sizeof *p.topics.at);
    rows[GROUP_OPTION_GROUP].texts = &p.groups;
    rows[GROUP_OPTION_TOPIC].texts = &p.topics;
    rows[GROUP_OPTION_TIMEOUT].number = &options->bootstrap.timeout_ms;
    rows[GROUP_OPTION_EXPORT].not_with = "--json";
    bool is_parsed = cli_parse(&command, argc, argv, status);
    const char *problem = is_parsed ? take_group_options(&p, &command) : NULL;
    if (problem) *status = cli_misused(&command, "%s", problem);
    if (*status != CLI_OK && !command.kafka_name) *status = CLI_MISUSED;
    options->command.name = command.name;
    options->style = is_json ? GROUP_STYLE_JSON : command.kafka_name ? GROUP_STYLE_KAFKA : GROUP_STYLE_SKIFF;
    return is_parsed && !problem;
}
