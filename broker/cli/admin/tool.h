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
    struct router router;
    int failure_status;
    bool has_changed; /* the cluster's metadata */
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

NODISCARD bool tool_connect(struct tool *tool);
/* The sorted ids of the nodes that serve. The tool must be connected. */
struct ids tool_node_ids(struct tool *tool);
/* The answer of the first node that gives one. */
void *tool_ask(struct tool *tool, int16_t api_key, int16_t version, const void *request);
/* The same for a request that changes the metadata. The tool will not end before the brokers show the change. */
void *tool_change(struct tool *tool, int16_t api_key, int16_t version, void *request);
void *tool_ask_node(struct tool *tool, int32_t node, int16_t api_key, int16_t version, const void *request);
void tool_explain_no_answer(struct tool *tool, int32_t node, int16_t api_key, int16_t version);
const struct api_versions_response *tool_ask_versions(struct tool *tool, int32_t node);
/* The answer has one topic with one partition. */
const struct describe_quorum_response *tool_ask_quorum(struct tool *tool);
/* For the TimeoutMs of a request: shorter than the client's, so that the broker's own explanation arrives. */
int32_t tool_request_timeout_ms(const struct tool *tool);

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
/* The broker's message, or the usual one for the error. */
const char *tool_error_text(const struct tool *tool, int16_t error, struct slice message);
/* Whether `error` is none. */
bool tool_check(const struct tool *tool, int16_t error, struct slice message);
/* For the answer to a request about one thing: whether it has one result. */
NODISCARD bool tool_check_single(const struct tool *tool, int32_t count);

#endif
