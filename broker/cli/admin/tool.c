#include "broker/cli/admin/tool.h"

#include "broker/cli/command/progress.h"
#include "broker/client/views/cluster_view.h"
#include "common/os/terminal.h"
#include "proto/api.h"
#include "proto/codec.h"

#include <errno.h>
#include <stdarg.h>

#define ARENA_BYTES_MAX         (4ull << 30)
#define SETTLE_MS               2000
#define API_VERSIONS_VERSION    4
#define DESCRIBE_QUORUM_VERSION 2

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
    if (!tool->is_json) return;
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, key, slice_str(name));
    json_put_text(&tool->json, "result", slice_str(result));
    json_end(&tool->json);
}

void tool_begin_partition(struct tool *tool, struct slice topic, int32_t partition)
{
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "topic", topic);
    json_put_number(&tool->json, "partition", partition);
}

void tool_put_ids(struct tool *tool, const char *key, struct ids ids)
{
    json_begin_array(&tool->json, key);
    for (int32_t i = 0; i < ids.count; i++) json_put_number(&tool->json, NULL, ids.at[i]);
    json_end(&tool->json);
}

void tool_report_failure(const struct tool *tool, const char *format, ...)
{
    char text[4096];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (tool->error_prefix && !tool->is_json)
        terminal_printf(stdout, "%s%s\n", tool->error_prefix, text);
    else
        cli_note(&tool->command, "%s", text);
}

const char *tool_error_text(const struct tool *tool, int16_t error, struct slice message)
{
    return message.n ? TEXT_OF_SLICE(tool->arena, message) : kafka_error_message(error);
}

bool tool_check(const struct tool *tool, int16_t error, struct slice message)
{
    return !error || TOOL_FAIL(tool, "%s", tool_error_text(tool, error, message));
}

bool tool_check_single(const struct tool *tool, int32_t count)
{
    return count == 1 || TOOL_FAIL(tool, "the node has answered one request with %d results", count);
}

/* ---- questions ---- */

/* Says nothing of a failure. */
static void *ask_with_progress(struct client *client, int32_t node, int16_t api_key, int16_t version, const void *request)
{
    struct progress *progress = progress_begin("waiting for node %d to answer %s", node, api_name(api_key));
    void *answer = client_ask(client, node, api_key, version, request);
    progress_end(progress);
    return answer;
}

bool tool_connect(struct tool *tool)
{
    if (tool->client) return true;
    if (tool->command.dialect == CLI_SKIFF && tool->command.arguments) tool->bootstrap.start_wait_ms = BOOTSTRAP_NO_WAIT;
    tool->client = bootstrap_connect(&tool->command, &tool->bootstrap);
    if (tool->client)
        tool->router = (struct router){.client = tool->client, .index = client_seed_index(tool->client), .ask = ask_with_progress};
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

int32_t tool_request_timeout_ms(const struct tool *tool) { return (int32_t)(tool->bootstrap.timeout_ms * 5 / 6); }

static struct api_versions_request make_versions_request(void)
{
    return (struct api_versions_request){
        .client_software_name = SLICE_LITERAL("skiff-tools"), .client_software_version = SLICE_LITERAL("1"), .node_id = -1};
}

/* A node closes the connection on a request that it does not serve. */
static bool is_api_lacking(struct tool *tool, int32_t node, int16_t api_key, int16_t version)
{
    struct api_versions_request request = make_versions_request();
    if (client_failure(tool->client) == ERR_TIMEOUT) return false;
    const struct api_versions_response *answer = ask_with_progress(tool->client, node, API_API_VERSIONS, API_VERSIONS_VERSION, &request);
    for (int32_t i = 0; answer && i < answer->api_keys_count; i++)
        if (answer->api_keys[i].api_key == api_key) return version > answer->api_keys[i].max_version;
    return answer != NULL;
}

void tool_explain_no_answer(struct tool *tool, int32_t node, int16_t api_key, int16_t version)
{
    const char *reason = TEXT_OF(tool->arena, "%s", client_reason(tool->client));
    if (is_api_lacking(tool, node, api_key, version))
        tool_report_failure(tool, "node %d does not serve %s (version %d)%s", node, api_name(api_key), version,
                            tool->bootstrap.controllers ? ": ask a broker, with --bootstrap-server" : "");
    else
        tool_report_failure(tool, "%s", reason);
}

void *tool_ask_node(struct tool *tool, int32_t node, int16_t api_key, int16_t version, const void *request)
{
    if (!tool_connect(tool)) return NULL;
    void *answer = ask_with_progress(tool->client, node, api_key, version, request);
    if (!answer) tool_explain_no_answer(tool, node, api_key, version);
    return answer;
}

void *tool_ask(struct tool *tool, int16_t api_key, int16_t version, const void *request)
{
    if (!tool_connect(tool)) return NULL;
    void *response = router_ask_any(&tool->router, api_key, version, request);
    if (!response) tool_explain_no_answer(tool, router_node(&tool->router), api_key, version);
    return response;
}

void *tool_change(struct tool *tool, int16_t api_key, int16_t version, void *request)
{
    if (!tool_connect(tool)) return NULL;
    int32_t *timeout_ms = codec_find_i32(api_request(api_key), version, request, "timeout_ms");
    if (timeout_ms) *timeout_ms = tool_request_timeout_ms(tool);
    tool->has_changed = true;
    return tool_ask(tool, api_key, version, request);
}

const struct api_versions_response *tool_ask_versions(struct tool *tool, int32_t node)
{
    struct api_versions_request request = make_versions_request();
    const struct api_versions_response *answer = tool_ask_node(tool, node, API_API_VERSIONS, API_VERSIONS_VERSION, &request);
    return answer && tool_check(tool, answer->error_code, SLICE_NULL) ? answer : NULL;
}

const struct describe_quorum_response *tool_ask_quorum(struct tool *tool)
{
    struct describe_quorum_request request = view_quorum_request(tool->arena);
    const struct describe_quorum_response *answer = tool_ask(tool, API_DESCRIBE_QUORUM, DESCRIBE_QUORUM_VERSION, &request);
    if (!answer || !tool_check(tool, answer->error_code, answer->error_message)) return NULL;
    if (!tool_check_single(tool, answer->topics_count) || !tool_check_single(tool, answer->topics->partitions_count)) return NULL;
    return tool_check(tool, answer->topics->partitions->error_code, answer->topics->partitions->error_message) ? answer : NULL;
}

/* ---- the run ---- */

/* Scripts for Kafka rely on the second that a JVM takes to start: by then every broker knows what the command before has changed. So this
 * waits until each has applied what is committed. The features epoch of a node is the offset of its metadata. The change is made either
 * way, so a node that does not answer is no failure. */
static void await_change_everywhere(struct tool *tool)
{
    struct describe_quorum_request quorum_request = view_quorum_request(tool->arena);
    struct api_versions_request request = make_versions_request();
    size_t count = 0;
    const struct client_node *nodes = client_nodes(tool->client, &count);
    int64_t began_us = client_now_us(tool->client);
    client_set_timeout(tool->client, SETTLE_MS);
    const struct describe_quorum_response *quorum =
        ask_with_progress(tool->client, router_node(&tool->router), API_DESCRIBE_QUORUM, DESCRIBE_QUORUM_VERSION, &quorum_request);
    if (!quorum || quorum->topics_count != 1 || quorum->topics->partitions_count != 1) return;
    for (size_t i = 0; i < count;) {
        const struct api_versions_response *answer =
            ask_with_progress(tool->client, nodes[i].id, API_API_VERSIONS, API_VERSIONS_VERSION, &request);
        bool is_behind = answer && answer->finalized_features_epoch < quorum->topics->partitions->high_watermark - 1;
        if (!is_behind || !client_may_try_again(tool->client, began_us)) i++;
    }
}

bool tool_needs_one_of(struct tool *tool, const char *options)
{
    return cli_count(&tool->command, options) == 1 ||
           TOOL_MISUSED(tool, "give %s%s", strchr(options, ' ') ? "exactly one of " : "", options);
}

int tool_run(struct tool *tool, int argc, char **argv, bool (*act)(struct tool *tool))
{
    struct arena arena;
    int status = CLI_OK;
    arena_init(&arena, ARENA_BYTES_MAX);
    tool->arena = &arena;
    tool->failure_status = CLI_FAILED;
    tool->json.print = terminal_print_json;
    for (size_t i = 0; i < tool->command.option_count; i++) {
        struct cli_texts *texts = tool->command.options[i].texts;
        if (texts) texts->at = arena_calloc(&arena, (size_t)argc, sizeof *texts->at);
    }
    if (cli_parse(&tool->command, argc, argv, &status) && !act(tool)) status = tool->failure_status;
    if (status == CLI_OK && tool->has_changed) await_change_everywhere(tool);
    if (fflush(stdout) != 0 || ferror(stdout)) status = cli_failed(&tool->command, "cannot write the output: %s", strerror(errno));
    if (tool->client) client_destroy(tool->client);
    arena_deinit(&arena);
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
