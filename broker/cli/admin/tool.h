/* One run of an admin tool: its options, its way to the cluster, its output.
 *
 * Throughout this room, a function that returns false or NULL has already said why. The tool then fails. */
#ifndef SKIFF_BROKER_CLI_ADMIN_TOOL_H
#define SKIFF_BROKER_CLI_ADMIN_TOOL_H

#include "broker/cli/admin/names.h"
#include "broker/cli/command/bootstrap.h"
#include "common/array.h"
#include "common/os/terminal.h"
#include "gen/kmsg.h"
#include "proto/errors.h"

struct tool {
    struct cli_command command;
    const char *error_prefix; /* set where Kafka's tool prints failures to stdout, behind these words */
    void *user;               /* where the tool's options keep their values */
    struct bootstrap bootstrap;
    bool is_json;
    bool is_quiet; /* tool_print() prints nothing: a verb uses the steps of one of Kafka's tools, and reports in its own words */
    struct json json;
    struct arena *arena;
    struct client *client; /* NULL until the first question, so that bad input is refused without a cluster */
    int failure_status;
};
#define TOOL_OPTIONS(tool) BOOTSTRAP_OPTIONS(&(tool).bootstrap), CLI_OPTION_JSON(&(tool).is_json)
/* For Skiff's own commands. */
#define VERB_OPTIONS(tool) CONNECTION_OPTIONS(&(tool).bootstrap), CLI_OPTION_JSON(&(tool).is_json)
#define TOOL_OLD_CONFIG_OPTION(name)                                                                                                       \
    "Option " name " has been deprecated and will be removed in a future version. Use --command-config instead.\n"
#define TOOL_OPTION_TABLE(table) .options = (table), .option_count = ARRAY_COUNT(table)

/* Parses the arguments, calls `act` and returns the exit status. */
int tool_run(struct tool *tool, int argc, char **argv, bool (*act)(struct tool *tool));
/* One of several verbs that share a table of options. */
struct tool_verb {
    struct cli_verb help;
    bool (*act)(struct tool *tool);
};
/* tool_run() for the verb that argv[0] names. */
int tool_run_verb(struct tool *tool, const struct tool_verb *verbs, size_t count, const struct cli_option *options, size_t option_count,
                  int argc, char **argv);
#define TOOL_RUN_VERB(tool, verbs, options, argc, argv)                                                                                    \
    tool_run_verb((tool), (verbs), ARRAY_COUNT(verbs), (options), ARRAY_COUNT(options), (argc), (argv))
static inline bool tool_has(const struct tool *tool, const char *option) { return cli_has(&tool->command, option); }
static inline const char *tool_value(const struct tool *tool, const char *option) { return cli_value(&tool->command, option); }
/* Whether exactly one of "--list --describe" is given. */
NODISCARD bool tool_needs_one_of(struct tool *tool, const char *options);

/* Reads the command's word of that index. */
NODISCARD bool tool_parse_node_id(struct tool *tool, size_t word, int32_t *id);
NODISCARD bool tool_connect(struct tool *tool);
/* The sorted ids of the nodes that serve. The tool must be connected. */
struct ids tool_node_ids(struct tool *tool);
/* For the result of a function of admin.h: whether it is no error. */
NODISCARD bool tool_accept(const struct tool *tool, enum kafka_error error);
/* Connects, and then makes the call. If that changes the metadata, the tool will not end before the brokers show the change. */
#define TOOL_ASK(tool, call) (tool_connect(tool) && tool_accept((tool), (call)))
/* The same for a caller that looks at the errors in the response itself: only fails if there is none. */
#define TOOL_ASK_FOR(tool, response, call) (tool_connect(tool) && ((void)(call), (response) || (tool_report_reason(tool), false)))
/* Reports why the last request has failed. */
void tool_report_reason(const struct tool *tool);

/* printf() unless --json is given. */
void tool_print(const struct tool *tool, const char *format, ...) PRINTF_LIKE(2, 3);
/* With --json: prints {"KEY":"NAME","result":"RESULT"}. */
void tool_put_result(struct tool *tool, const char *key, const char *name, const char *result);
/* Opens a JSON object with the members "topic" and "partition". */
void tool_begin_partition(struct tool *tool, struct slice topic, int32_t partition);
void tool_put_ids(struct tool *tool, const char *key, struct ids ids);

void tool_report_failure(const struct tool *tool, const char *format, ...) PRINTF_LIKE(2, 3);
/* These say what is wrong, and are false. */
#define TOOL_FAIL(tool, ...)    (tool_report_failure((tool), __VA_ARGS__), false)
#define TOOL_MISUSED(tool, ...) ((tool)->failure_status = cli_misused(&(tool)->command, __VA_ARGS__), false)
/* TOOL_FAIL() leaves the error of the last request as the command's (cli_error()). This leaves another. */
#define TOOL_FAIL_AS(tool, error, ...) (cli_set_error(error), TOOL_FAIL((tool), __VA_ARGS__))
/* The broker's message, or the usual one for the error. */
const char *tool_error_text(const struct tool *tool, enum kafka_error error, struct slice message);
/* Whether `error` is none. */
bool tool_check(const struct tool *tool, enum kafka_error error, struct slice message);

#endif
