#include "broker/cli/admin/tool.h"

#include "broker/cli/command/progress.h"
#include "common/checked.h"
#include "common/os/terminal.h"
#include "common/str.h"

#include <errno.h>
#include <stdarg.h>

#define ARENA_BYTES_MAX         (4ull << 30)

/* ---- output ---- */

void tool_print(const struct tool *tool, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (!tool->is_json && !tool->is_quiet) terminal_vprintf(stdout, format, arguments);
    va_end(arguments);
}

void tool_put_result(struct tool *tool, const char *key, const char *name, const char *result)
{
    if (tool->is_json) json_put_pair(&tool->json, key, slice_str(name), "result", result);
}

void tool_begin_partition(struct tool *tool, struct slice topic, int32_t partition)
{
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "topic", topic);
    json_put_number(&tool->json, "partition", partition);
}

void tool_put_ids(struct tool *tool, const char *key, struct ids ids)
{
    json_put_ids(&tool->json, key, ids.at, (size_t)max_i32(ids.count, 0));
}

void tool_report_failure(const struct tool *tool, const char *format, ...)
{
    char text[4096];
    STR_FORMAT_ARGUMENTS(text, format);
    if (tool->client) cli_set_error(client_error(tool->client));
    if (tool->error_prefix && !tool->is_json)
        terminal_printf(stdout, "%s%s\n", tool->error_prefix, text);
    else
        cli_note(&tool->command, "%s", text);
}

const char *tool_error_text(const struct tool *tool, enum kafka_error error, struct slice message)
{
    return message.n ? TEXT_OF_SLICE(tool->arena, message) : kafka_error_message(error);
}

bool tool_check(const struct tool *tool, enum kafka_error error, struct slice message)
{
    return !error || TOOL_FAIL_AS(tool, error, "%s", tool_error_text(tool, error, message));
}

/* ---- questions ---- */

static void *show_wait(int32_t node, const char *api) { return progress_begin("waiting for node %d to answer %s", node, api); }
static void end_shown_wait(void *progress) { progress_end(progress); }

bool tool_connect(struct tool *tool)
{
    if (tool->client) return true;
    if (tool->command.dialect == CLI_SKIFF && tool->command.arguments) tool->bootstrap.start_wait_ms = BOOTSTRAP_NO_WAIT;
    tool->client = bootstrap_connect(&tool->command, &tool->bootstrap);
    if (tool->client) client_watch_waits(tool->client, show_wait, end_shown_wait);
    return tool->client != NULL;
}

struct ids tool_node_ids(struct tool *tool)
{
    size_t count = 0;
    const struct client_node *nodes = client_nodes(tool->client, &count);
    struct ids ids = {arena_calloc(tool->arena, count, sizeof *ids.at), (int32_t)count};
    for (size_t i = 0; i < count; i++) ids.at[i] = nodes[i].id;
    ids_sort(ids);
    return ids;
}

void tool_report_reason(const struct tool *tool)
{
    bool needs_broker =
        tool->bootstrap.controllers && client_error(tool->client) == KAFKA_UNSUPPORTED_VERSION && client_failure(tool->client);
    tool_report_failure(tool, "%s%s", client_reason(tool->client), needs_broker ? ": ask a broker, with --bootstrap-server" : "");
}

bool tool_accept(const struct tool *tool, enum kafka_error error)
{
    if (error) tool_report_reason(tool);
    return !error;
}

/* ---- the run ---- */

bool tool_needs_one_of(struct tool *tool, const char *options)
{
    return cli_count(&tool->command, options) == 1 ||
           TOOL_MISUSED(tool, "give %s%s", strchr(options, ' ') ? "exactly one of " : "", options);
}

bool tool_parse_node_id(struct tool *tool, size_t word, int32_t *id)
{
    if (cli_parse_node_id(&tool->command, tool->command.words[word], id)) return true;
    tool->failure_status = CLI_MISUSED;
    return false;
}

int tool_run(struct tool *tool, int argc, char **argv, bool (*act)(struct tool *tool))
{
    int status = CLI_OK;
    LOCAL_ARENA(arena, ARENA_BYTES_MAX);
    tool->arena = &arena;
    tool->failure_status = CLI_FAILED;
    tool->json.print = terminal_print_json;
    for (size_t i = 0; i < tool->command.option_count; i++) {
        struct cli_texts *texts = tool->command.options[i].texts;
        if (texts) texts->at = arena_calloc(&arena, (size_t)argc, sizeof *texts->at);
    }
    if (cli_parse(&tool->command, argc, argv, &status) && !act(tool)) status = tool->failure_status;
    /* Scripts for Kafka rely on the second that a JVM takes to start: by then every broker knows what the command before has changed. */
    if (status == CLI_OK && tool->client) admin_await_changes(tool->client);
    if (fflush(stdout) != 0 || ferror(stdout)) status = cli_failed(&tool->command, "cannot write the output: %s", strerror(errno));
    if (tool->client) client_destroy(tool->client);
    tool->arena = NULL;
    return status;
}

int tool_run_verb(struct tool *tool, const struct tool_verb *verbs, size_t count, const struct cli_option *options, size_t option_count,
                  int argc, char **argv)
{
    const struct tool_verb *verb = verbs;
    while (verb + 1 < verbs + count && strcmp(verb->help.name, argv[0]) != 0) verb++;
    tool->command = cli_command_of_verb(&verb->help, 1, argv[0], options, option_count);
    return tool_run(tool, argc, argv, verb->act);
}
