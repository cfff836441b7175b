/* The command line of a command: `--name VALUE`, `--name=VALUE`, flags and plain words, in any order. A command lists its options once;
 * help and shell completion are made from that list. So cli_parse() must come before anything else that the command does. */
#ifndef SKIFF_BROKER_CLI_COMMAND_OPTIONS_H
#define SKIFF_BROKER_CLI_COMMAND_OPTIONS_H

#include "broker/cli/command/profile.h"
#include "common/attr.h"
#include "proto/errors.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum cli_status { CLI_OK = 0, CLI_FAILED = 1, CLI_MISUSED = 2 };

/* Kafka's tools use two parsers. In both of their dialects one dash is as good as two, an option may be cut short while it stays unique,
 * --version is known, no arguments at all print the help, and misuse ends with status 1. */
enum cli_dialect {
    CLI_SKIFF,
    CLI_SERVER,        /* `skiff server`: only `--name VALUE`, where VALUE may begin with dashes; misuse ends with status 1 */
    CLI_KAFKA,         /* jopt-simple: under Kafka's name --help ends with status 1 */
    CLI_KAFKA_ARGPARSE /* argparse4j: --help ends with status 0 */
};

/* With this as its argument, cli_parse() prints the verbs and options, a line each: NAME, tab, ARGUMENT. A line with the
 * name CLI_LISTED_ARGUMENTS has the command's `arguments`. */
#define CLI_LISTED_ARGUMENTS  "(arguments)"
#define CLI_LIST_OPTIONS      "--list-options"
#define CLI_OPTIONS_MAX       64
#define CLI_WORDS_MAX         64
#define CLI_DEFAULT_BOOTSTRAP "localhost:9092"

/* The values of an option that may be repeated. `at` has room for argc of them. A flag adds NULL. */
struct cli_texts {
    const char **at;
    size_t count;
};

/* At most one of the pointers from `flag` to `integer` is set. What it points to keeps its value if the option is not given. An option
 * without any is read with cli_has() and cli_value(). */
struct cli_option {
    const char *name; /* with the dashes */
    /* Name of the value in the help; NULL for a flag; "[NAME]" if optional. completion.c lists the names that are completed, such as FILE,
     * TOPIC and a|b. A `number` or `integer` that is called MS, SECONDS, MINUTES or BYTES also takes 5m or 10MB. */
    const char *argument;
    const char *help;
    bool *flag;
    const char **text;
    struct cli_texts *texts;
    int64_t *number;  /* 1 to INT32_MAX */
    int64_t *bytes;   /* 1 or more: 500000, 10MB (units.h) */
    int64_t *duration_ms; /* 0 or more: 30s, 7d */
    int64_t *time_ms;     /* since 1970: 2026-12-27T09:30, or 1h for an hour ago */
    int64_t *integer; /* from `min` to `max`; any 64-bit number if both are 0 */
    int64_t min, max;
    char letter;           /* 'c': -c stands for this option */
    const char *only_with; /* "--create --alter": one of these options or verbs must be given, too */
    const char *not_with;  /* none of these may be given */
};
#define CLI_OPTION_BOOTSTRAP(to)                                                                                                           \
    {                                                                                                                                      \
        "--bootstrap-server", "HOST:PORT,...", "brokers to ask first (" CLI_DEFAULT_BOOTSTRAP ")", .text = (to), .letter = 'b'             \
    }
#define CLI_OPTION_JSON(to)                                                                                                                \
    {                                                                                                                                      \
        "--json", NULL, "print JSON, one object a line", .flag = (to)                                                                      \
    }

/* The help of one of several verbs that share a function. */
struct cli_verb {
    const char *name, *arguments, *example, *usage;
};

struct cli_command {
    const char *name;  /* "backup", "node drain" */
    const char *usage; /* the help above the options; with `arguments` only what follows the summary, or NULL */
    const struct cli_option *options;
    size_t option_count;
    enum cli_dialect dialect;
    const char *example; /* the help below the options: arguments without the command's name, one call a line */
    const char *epilogue; /* the end of the help */
    const char *verbs;   /* "list drain": what the first word may be. Kafka's dialects insist on one */
    bool takes_words;    /* Kafka's dialects refuse words other than the verb without this */
    /* "TOPIC [SETTING=VALUE]...", or "" for none. The usage line, the allowed number of words and their completion follow from it. */
    const char *arguments;
    /* Set by cli_parse(). */
    char profile[PROFILE_NAME_MAX + 2];  /* the one whose file has become the value of --command-config; empty: none */
    const char *kafka_name;              /* "kafka-topics.sh"; NULL if it was started as `skiff NAME` */
    const char *values[CLI_OPTIONS_MAX]; /* by option */
    const char *words[CLI_WORDS_MAX];    /* the arguments that are no options */
    size_t word_count;
};

/* The command for the verb that is called `name`, which must be one of them. */
struct cli_command cli_command_of_verb(const struct cli_verb *verbs, size_t count, const char *name, const struct cli_option *options,
                                       size_t option_count);
#define CLI_COMMAND_OF_VERB(verbs, name, options) cli_command_of_verb((verbs), ARRAY_COUNT(verbs), (name), (options), ARRAY_COUNT(options))
/* argv[0] is the command's name. Returns false if the command is to end with *status: the help or an error has been printed. */
NODISCARD bool cli_parse(struct cli_command *command, int argc, char **argv, int *status);
/* Whether that option ("--list") or verb was given. The verb may be the last word of the command's name. */
bool cli_has(const struct cli_command *command, const char *name);
/* Reads a time as units_parse_time() does, and points out one in the future. */
NODISCARD bool cli_parse_time(const struct cli_command *command, const char *text, int64_t *ms);
/* How many of "--list --describe" were given. */
size_t cli_count(const struct cli_command *command, const char *names);
/* The option's last value; "" if it was given without one, NULL if it was not given. */
const char *cli_value(const struct cli_command *command, const char *name);
/* The file name in argv[0] if it is that of one of Kafka's tools, otherwise NULL. */
const char *cli_kafka_name(const char *program);
/* Returns false, and prints why, if the word is no node id. */
NODISCARD bool cli_parse_node_id(const struct cli_command *command, const char *word, int32_t *id);
/* These print "skiff NAME: ..." to stderr, and return the exit status. */
int cli_misused(const struct cli_command *command, const char *format, ...) PRINTF_LIKE(2, 3);
int cli_failed(const struct cli_command *command, const char *format, ...) PRINTF_LIKE(2, 3);
/* The same for a remark after which the command goes on. */
#define cli_note(...) ((void)cli_failed(__VA_ARGS__))
/* The Kafka error for which this process's command has failed, for --json and the console. The first one that is set stays.
 * 0: none is. */
void cli_set_error(enum kafka_error error);
enum kafka_error cli_error(void);
/* cli_failed() with the message, and cli_set_error(). */
int cli_refused(const struct cli_command *command, struct refusal refusal);

#endif
