/* `skiff completion`: completion for bash, zsh and fish. The scripts only pass on the words typed so far; the candidates come from each
 * command's own table of options, and the names of topics, groups and nodes from the cluster. */
#include "broker/cli/admin/config_quotas.h"
#include "broker/cli/command/catalog.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/options.h"
#include "broker/cli/command/subcommand.h"
#include "common/array.h"
#include "common/config/config.h"
#include "common/config/group_config.h"
#include "common/config/topic_config.h"
#include "common/str.h"

#include <stdio.h>

#define OUTPUT_BYTES_MAX (4 << 20)
#define ARENA_BYTES_MAX  (128 << 20)
#define PATIENCE_S       3
#define WANTS_FILES      3 /* exit status: the shell is to offer file names */
/* Clients choose the names of groups, and bash puts a candidate on the line unquoted. */
#define HARMLESS_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-="
#define CLUSTER_OPTIONS     "-b --bootstrap-server -c --command-config --profile"

static const char PROGRAMS[] = "skiff"
#define KAFKA_NAME(name, command) " " name " " name ".sh"
#include "broker/cli/kafka_names.def"
#undef KAFKA_NAME
    ;

/* All scripts run skiff and never the typed program, which may be Apache Kafka's own. */
static const char BASH_FUNCTION[] = "_skiff() {\n"
                                    "  local words found skiff=${1%/*}/skiff line=${COMP_LINE:0:COMP_POINT}\n"
                                    "  [[ $1 == */* && -x $skiff ]] || skiff=skiff\n"
                                    "  read -ra words <<<\"$line\"\n"
                                    "  [[ $line != *' ' ]] || words+=('')\n"
                                    "  found=$(\"$skiff\" completion candidates \"${words[@]}\" 2>/dev/null) || compopt -o default\n"
                                    "  [[ $found != *= ]] || compopt -o nospace\n"
                                    "  COMPREPLY=()\n"
                                    "  [[ -z $found ]] || mapfile -t COMPREPLY <<<\"$found\"\n"
                                    "}\n";
static const char ZSH_FUNCTION[] = "_skiff() {\n"
                                   "  local found skiff=${words[1]:h}/skiff\n"
                                   "  [[ $words[1] == */* && -x $skiff ]] || skiff=skiff\n"
                                   "  found=$($skiff completion candidates \"${(@Q)words[1,CURRENT]}\" 2>/dev/null) || { _files; return }\n"
                                   "  if [[ $found == *= ]]; then compadd -Q -S '' -- ${(f)found}; else compadd -- ${(f)found}; fi\n"
                                   "}\n";
static const char FISH_FUNCTION[] =
    "function __skiff\n"
    "  set -l typed (commandline -ct)\n"
    "  skiff completion candidates (commandline -opc) \"$typed\" 2>/dev/null; or __fish_complete_path \"$typed\"\n"
    "end\n";

/* The names of arguments whose values a command lists. The first member of each JSON object is the value. */
static const struct {
    const char *argument, *lister;
} LISTERS[] = {
    {"TOPIC", "topics --list"},
    {"DELETED-TOPIC", "topic deleted"},
    {"GROUP", "group list"},
    {"NODE", "cluster list-endpoints --include-fenced-brokers"},
    {"NEW-NODE", "cluster list-endpoints"},
    {"USER", "user list"},
    {"LINK", "link list"},
    {"TRANSACTIONAL-ID", "txn list"},
    {"SUBJECT", "schema list"},
    {"PROFILE", "profile list"},
};

struct typed_line {
    struct arena *arena;
    char **words; /* the first is the program, the last is the one to complete */
    int count;
    const char *command; /* "topics", "topic list" */
    const char *typed;
};

/* ---- asking other commands ---- */

/* The lines that `skiff ARGUMENT...` prints in time. */
static struct names lines_of_command(struct names arguments)
{
    struct subcommand child = {arguments.at, arguments.count, PATIENCE_S, OUTPUT_BYTES_MAX, .takes_errors = false};
    subcommand_run(&child, arguments.arena);
    return names_split(arguments.arena, child.output, '\n');
}

/* The lister must ask the cluster that the line names. */
static void add_cluster_options(const struct typed_line *line, struct names *arguments)
{
    struct names options = names_split(line->arena, CLUSTER_OPTIONS, ' ');
    for (int i = 1; i + 1 < line->count; i++) {
        const char *word = line->words[i], *name = TEXT_OF(line->arena, "%.*s", (int)strcspn(word, "="), word);
        bool has_value = strchr(word, '=') != NULL;
        if (!has_value && strcmp(word, "--broker-list") == 0 && strchr(line->words[i + 1], ':')) name = word = "-b";
        if (!names_contain(&options, name) || (!has_value && i + 2 >= line->count)) continue;
        names_add(arguments, word);
        if (!has_value) names_add(arguments, line->words[i + 1]);
    }
}

static struct names listed_values(const struct typed_line *line, const char *lister)
{
    struct names arguments = names_split(line->arena, lister, ' ');
    if (strcmp(arguments.at[0], "profile") != 0) add_cluster_options(line, &arguments);
    names_add(&arguments, "--json");
    struct names values = lines_of_command(arguments);
    for (size_t i = 0; i < values.count; i++) {
        const char *value = values.at[i] + strcspn(values.at[i], ":");
        value += *value ? 1 + (value[1] == '"') : 0;
        values.at[i] = TEXT_OF(line->arena, "%.*s", (int)strcspn(value, value[-1] == '"' ? "\"" : ",}"), value);
    }
    return values;
}

/* ---- candidates ---- */

/* Of a line with a tab, the part before it counts. */
static int offer_candidates(struct names candidates, const char *typed)
{
    for (size_t i = 0; i < candidates.count; i++) {
        const char *name = candidates.at[i];
        size_t size = strcspn(name, "\t");
        if (strncmp(name, typed, strlen(typed)) == 0 && strspn(name, HARMLESS_CHARACTERS) == size) (void)printf("%.*s\n", (int)size, name);
    }
    return CLI_OK;
}

static struct names setting_candidates(const struct typed_line *line, const char *suffix)
{
    struct names names = {.arena = line->arena};
    bool is_topic = str_begins_with(slice_str(line->command), "topic"), is_group = str_begins_with(slice_str(line->command), "group");
    const struct setting *table = is_topic ? topic_config_table : is_group ? group_config_table : config_table;
    size_t count = is_topic ? (size_t)TOPIC_CONFIG_COUNT : is_group ? (size_t)GROUP_CONFIG_COUNT : (size_t)CONFIG_COUNT;
    for (size_t i = 0; i < count; i++)
        if (table[i].use != SETTING_WITHOUT_EFFECT) NAMES_ADD(&names, "%s%s", table[i].name, suffix);
    return names;
}

static struct names quota_candidates(const struct typed_line *line, const char *suffix)
{
    struct names names = names_split(line->arena, CLIENT_QUOTA_KEYS " " ADDRESS_QUOTA_KEYS, ' ');
    for (size_t i = 0; i < names.count; i++) names.at[i] = TEXT_OF(line->arena, "%s%s", names.at[i], suffix);
    return names;
}

/* `argument` is the name of a value in the help, such as "[TOPIC]...". */
static int offer_values(const struct typed_line *line, const char *argument)
{
    argument += *argument == '[';
    const char *name = TEXT_OF(line->arena, "%.*s", (int)strcspn(argument, "[],.="), argument);
    if (strcmp(name, "FILE") == 0 || strcmp(name, "DIR") == 0) return WANTS_FILES;
    if (strcmp(name, "SETTING") == 0) return offer_candidates(setting_candidates(line, strchr(argument, '=') ? "=" : ""), line->typed);
    if (strcmp(name, "QUOTA") == 0) return offer_candidates(quota_candidates(line, strchr(argument, '=') ? "=" : ""), line->typed);
    for (size_t i = 0; i < ARRAY_COUNT(LISTERS); i++)
        if (strcmp(name, LISTERS[i].argument) == 0) return offer_candidates(listed_values(line, LISTERS[i].lister), line->typed);
    return strchr(name, '|') ? offer_candidates(names_split(line->arena, name, '|'), line->typed) : CLI_OK;
}

/* What follows the name in the output of CLI_LIST_OPTIONS. NULL: there is no such line, or it is that of a flag. */
static const char *argument_of(const struct names *options, const char *name)
{
    for (size_t i = 0; i < options->count; i++)
        if (str_begins_with(slice_str(options->at[i]), name) && options->at[i][strlen(name)] == '\t')
            return options->at[i] + strlen(name) + 1;
    return NULL;
}

static int offer_next_argument(const struct typed_line *line, const struct names *options, int first)
{
    struct names arguments = names_split(line->arena, argument_of(options, CLI_LISTED_ARGUMENTS), ' ');
    size_t place = 0;
    for (int i = first; i + 1 < line->count; i++) place += line->words[i][0] != '-' && !argument_of(options, line->words[i - 1]);
    if (place >= arguments.count && arguments.count && str_ends_with(arguments.at[arguments.count - 1], "...")) place = arguments.count - 1;
    return place < arguments.count ? offer_values(line, arguments.at[place]) : offer_candidates(*options, line->typed);
}

/* `first` is the index of the first word behind the command's name. */
static int complete_in_command(const struct typed_line *line, int first)
{
    struct names arguments = names_split(line->arena, line->command, ' ');
    names_add(&arguments, CLI_LIST_OPTIONS);
    struct names options = lines_of_command(arguments);
    const char *argument = argument_of(&options, line->words[line->count - 2]);
    bool has_match = false;
    if (!*line->typed && strstr(line->command, "server")) return WANTS_FILES; /* a config */
    if (*line->typed != '-' && argument) return offer_values(line, argument);
    if (*line->typed != '-' && argument_of(&options, CLI_LISTED_ARGUMENTS)) return offer_next_argument(line, &options, first);
    for (size_t i = 0; i < options.count; i++) has_match |= str_begins_with(slice_str(options.at[i]), line->typed);
    return has_match ? offer_candidates(options, line->typed) : WANTS_FILES;
}

static int complete_last_word(struct typed_line *line)
{
    line->typed = line->words[line->count - 1];
    line->command = cli_command_of_program(line->words[0]);
    int first = line->command ? 1 : 2 + (line->count > 2 && strcmp(line->words[1], "help") == 0);
    if (!line->command && line->count == first) {
        struct names commands = {.arena = line->arena};
        for (const struct catalog_entry *entry = catalog; entry->name; entry++)
            if (entry->section != SECTION_HIDDEN) names_add(&commands, entry->name);
        return offer_candidates(commands, line->typed);
    }
    if (!line->command) line->command = line->words[first - 1];
    for (int at = first; at + 1 < line->count; at++) {
        const struct catalog_entry *verb = catalog_find_verb(line->command, line->words[at]);
        if (!verb) continue;
        line->command = verb->name;
        return complete_in_command(line, at + 1);
    }
    return complete_in_command(line, first);
}

int command_completion(int argc, char **argv)
{
    struct cli_command command = {.name = "completion",
                                  .usage =
                                      "usage: skiff completion bash|zsh|fish\nPrints a script that completes skiff and the kafka-* tools.",
                                  .verbs = "bash zsh fish",
                                  .example = "bash >~/.skiff.bash && echo '. ~/.skiff.bash' >>~/.bashrc\n"
                                             "fish >~/.config/fish/conf.d/skiff.fish"};
    int status = CLI_OK;
    if (argc > 3 && strcmp(argv[1], "candidates") == 0) {
        LOCAL_ARENA(arena, ARENA_BYTES_MAX);
        return complete_last_word(&(struct typed_line){.arena = &arena, .words = argv + 2, .count = argc - 2});
    }
    if (!cli_parse(&command, argc, argv, &status)) return status;
    if (cli_has(&command, "bash"))
        (void)printf("%scomplete -F _skiff %s\n", BASH_FUNCTION, PROGRAMS);
    else if (cli_has(&command, "zsh"))
        (void)printf("#compdef %s\n%sif [[ -n $CURRENT ]]; then _skiff; else compdef _skiff %s; fi\n", PROGRAMS, ZSH_FUNCTION, PROGRAMS);
    else if (cli_has(&command, "fish"))
        (void)printf("%sfor program in %s\n  complete -c $program -f -a '(__skiff)'\nend\n", FISH_FUNCTION, PROGRAMS);
    else
        status = cli_misused(&command, "name the shell: bash, zsh or fish");
    return status;
}
