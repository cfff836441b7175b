#include "broker/cli/command/cli.h"

#include "broker/cli/command/catalog.h"
#include "broker/cli/command/options.h"
#include "broker/cli/help.h"
#include "broker/client/secret_sources.h"
#include "common/array.h"
#include "common/assert.h"
#include "common/version.h"
#include "proto/errors.h"

#include <stdio.h>
#include <string.h>

#define NAME_BYTES_MAX 64

struct command {
    const char *name;
    int (*run)(int argc, char **argv);
};
static const struct command commands[] = {
#define COMMAND(name, function, section, summary) {(name), (function)},
#include "broker/cli/command/commands.def"
#undef COMMAND
#define NOUN(name, summary)
#define VERB(noun, verb, function, summary) {noun " " verb, (function)},
#include "broker/cli/command/verbs.def"
#undef NOUN
#undef VERB
    {"cluster", command_cluster}, /* kafka-cluster finds its verb itself */
};

/* A script that asks for JSON gets the cause of a failure as a code, so that it need not read the sentence before it. */
static void print_error_code(int argc, char **argv)
{
    bool is_json = false;
    for (int at = 1; at < argc && strcmp(argv[at], "--") != 0; at++) is_json |= strcmp(argv[at], "--json") == 0;
    if (is_json && cli_error()) (void)fprintf(stderr, "{\"error\":\"%s\"}\n", kafka_error_name(cli_error()));
}

static int run_named_command(const char *name, int argc, char **argv)
{
    size_t i = 0;
    while (strcmp(name, commands[i].name) != 0) {
        i++;
        ASSERT(i < ARRAY_COUNT(commands));
    }
    int status = commands[i].run(argc, argv);
    if (status == CLI_FAILED) print_error_code(argc, argv);
    return status;
}

static bool is_either_argument(const char *argument, const char *first, const char *second)
{
    return strcmp(argument, first) == 0 || strcmp(argument, second) == 0;
}

static int print_version(void)
{
    (void)printf("skiff %s\n", SKIFF_VERSION);
    return CLI_OK;
}

/* ---- skiff NOUN VERB ---- */

/* Which options take a value is not known before the verb is. */
static bool may_be_option_value(char **argv, int at)
{
    return argv[at - 1][0] == '-' && !strchr(argv[at - 1], '=') && !is_either_argument(argv[at - 1], "--json", "--dry-run");
}

/* Options may come before the verb. It is the first argument that can be no option's value, or else the only one that is a verb. Returns
 * its index, that of a word that is no verb, or 0. */
static int find_verb_argument(const char *noun, int argc, char **argv)
{
    int found = 0, count = 0;
    for (int at = 1; at < argc; at++) {
        bool is_verb = catalog_find_verb(noun, argv[at]) != NULL;
        if (argv[at][0] != '-' && !may_be_option_value(argv, at) && (is_verb || !count) && (is_verb || !strchr(argv[at], ':'))) return at;
        count += is_verb;
        if (is_verb) found = at;
    }
    return count == 1 ? found : 0;
}

static int run_noun(const char *noun, int argc, char **argv)
{
    static char name[NAME_BYTES_MAX];
    int at = find_verb_argument(noun, argc, argv);
    const struct catalog_entry *verb = at ? catalog_find_verb(noun, argv[at]) : NULL;
    if (!verb && argc == 2 && strcmp(argv[1], "--version") == 0) return print_version();
    if (!verb) return help_without_verb(noun, at ? argv[at] : NULL, argc, argv);
    (void)snprintf(name, sizeof name, "%s", verb->name);
    memmove(argv + 2, argv + 1, (size_t)(at - 1) * sizeof *argv);
    argv[1] = name;
    return run_named_command(name, argc - 1, argv + 1);
}

static int run_first_word(int argc, char **argv)
{
    const struct catalog_entry *entry = catalog_find(argv[0]);
    if (!entry || entry->section == SECTION_VERB) return help_unknown_command(argv[0]);
    return entry->section == SECTION_NOUN ? run_noun(entry->name, argc, argv) : run_named_command(entry->name, argc, argv);
}

/* `skiff --profile prod topic list` is `skiff topic --profile prod list`. */
static void put_command_before_cluster_options(int argc, char **argv)
{
    int at = 1;
    while (at + 2 < argc && (is_either_argument(argv[at], "-b", "--bootstrap-server") ||
                             is_either_argument(argv[at], "-c", "--command-config") || strcmp(argv[at], "--profile") == 0))
        at += 2;
    char *command = argv[at];
    memmove(argv + 2, argv + 1, (size_t)(at - 1) * sizeof *argv);
    argv[1] = command;
}

/* `skiff help topic list` is `skiff topic list --help`. */
static int run_help(int argc, char **argv)
{
    static char option[] = "--help";
    if (argc < 2 || argv[1][0] == '-') return help_overview();
    if (strcmp(argv[1], "all") == 0) return help_all();
    memmove(argv, argv + 1, (size_t)(argc - 1) * sizeof *argv);
    argv[argc - 1] = option;
    return run_first_word(argc, argv);
}

const char *cli_command_of_program(const char *path)
{
    const char *slash = strrchr(path, '/'), *program = slash ? slash + 1 : path;
#define KAFKA_NAME(name, command)                                                                                                          \
    if (strcmp(program, name) == 0 || strcmp(program, name ".sh") == 0) return command;
#include "broker/cli/kafka_names.def"
#undef KAFKA_NAME
    return NULL;
}

int cli_main(int argc, char **argv)
{
    const char *linked = argc > 0 ? cli_command_of_program(argv[0]) : NULL;
    java_options_export_kerberos();
    if (linked) return run_named_command(linked, argc, argv);
    if (argc < 2 || is_either_argument(argv[1], "--help", "-h")) return help_overview();
    if (is_either_argument(argv[1], "--version", "version")) return print_version();
    put_command_before_cluster_options(argc, argv);
    return (strcmp(argv[1], "help") == 0 ? run_help : run_first_word)(argc - 1, argv + 1);
}
