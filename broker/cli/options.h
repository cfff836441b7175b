/* The command line of Skiff's own commands: `--name VALUE`, `--name=VALUE`, flags and plain words, in any order. A command lists its
 * options once, and the help is made from that list. */
#ifndef SKIFF_BROKER_CLI_OPTIONS_H
#define SKIFF_BROKER_CLI_OPTIONS_H

#include "common/attr.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum cli_status { CLI_OK = 0, CLI_FAILED = 1, CLI_MISUSED = 2 };

#define CLI_WORDS_MAX         64
#define CLI_DEFAULT_BOOTSTRAP "localhost:9092"

/* The values of an option that may be repeated. `at` has room for argc of them. */
struct cli_texts {
    const char **at;
    size_t count;
};

/* Exactly one of the last five members is set. What it points to keeps its value if the option is not given. */
struct cli_option {
    const char *name;     /* with the dashes */
    const char *argument; /* name of the value in the help; NULL for a flag */
    const char *help;
    bool *flag;
    const char **text;
    struct cli_texts *texts;
    int64_t *number; /* 1 to INT32_MAX */
    int64_t *bytes;  /* 1 or more; K, M and G behind the number are powers of 1024 */
};
#define CLI_OPTION_BOOTSTRAP(to)                                                                                                           \
    {                                                                                                                                      \
        "--bootstrap-server", "HOST:PORT,...", "brokers to ask first (" CLI_DEFAULT_BOOTSTRAP ")", .text = (to)                            \
    }
#define CLI_OPTION_JSON(to)                                                                                                                \
    {                                                                                                                                      \
        "--json", NULL, "print JSON, one object a line", .flag = (to)                                                                      \
    }

struct cli_command {
    const char *name;  /* "node" */
    const char *usage; /* the help above the options */
    const struct cli_option *options;
    size_t option_count;
    /* Set by cli_parse(): the arguments that are no options. */
    const char *words[CLI_WORDS_MAX];
    size_t word_count;
};

/* argv[0] is the command's name. Returns false if the command is to end with *status: the help or an error has been printed. */
NODISCARD bool cli_parse(struct cli_command *command, int argc, char **argv, int *status);
/* Returns false, and prints why, if the word is no node id. */
NODISCARD bool cli_parse_node_id(const struct cli_command *command, const char *word, int32_t *id);
/* These print "skiff NAME: ..." to stderr, and return the exit status. */
int cli_misused(const struct cli_command *command, const char *format, ...) PRINTF_LIKE(2, 3);
int cli_failed(const struct cli_command *command, const char *format, ...) PRINTF_LIKE(2, 3);

#endif
