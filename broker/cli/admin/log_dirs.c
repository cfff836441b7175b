/* `skiff log-dirs`: Kafka's kafka-log-dirs. */
#include "broker/cli/admin/topic_lookup.h"
#include "broker/cli/command/cli.h"

static void put_log_dir(struct tool *tool, const struct describe_log_dirs_response_results *dir, const struct names *topics)
{
    struct json *json = &tool->json;
    json_begin_object(json, NULL);
    json_begin_array(json, "partitions");
    for (int32_t t = 0; t < dir->topics_count; t++) {
        const char *topic = TEXT_OF_SLICE(tool->arena, dir->topics[t].name);
        if (topics->count && !names_contain(topics, topic)) continue;
        for (int32_t p = 0; p < dir->topics[t].partitions_count; p++) {
            const struct describe_log_dirs_response_partitions *partition = &dir->topics[t].partitions[p];
            json_begin_object(json, NULL);
            json_put_text(json, "partition", arena_printf(tool->arena, "%s-%d", topic, partition->partition_index));
            json_put_number(json, "size", partition->partition_size);
            json_put_number(json, "offsetLag", partition->offset_lag);
            json_put_flag(json, "isFuture", partition->is_future_key);
            json_end(json);
        }
    }
    json_end(json);
    json_put_text(json, "error", dir->error_code ? slice_str(kafka_error_name(dir->error_code)) : SLICE_NULL);
    json_put_text(json, "logDir", dir->log_dir);
    json_end(json);
}

static void put_brokers_log_dirs(struct tool *tool, struct ids brokers, const struct describe_log_dirs_response *answers)
{
    struct names topics = names_split(tool->arena, tool_value(tool, "--topic-list"), ',');
    struct json *json = &tool->json;
    json_begin_object(json, NULL);
    json_begin_array(json, "brokers");
    for (int32_t b = 0; b < brokers.count; b++) {
        json_begin_object(json, NULL);
        json_put_number(json, "broker", brokers.at[b]);
        json_begin_array(json, "logDirs");
        for (int32_t d = 0; d < answers[b].results_count; d++) put_log_dir(tool, &answers[b].results[d], &topics);
        json_end(json);
        json_end(json);
    }
    json_end(json);
    json_put_number(json, "version", 1);
    json_end(json);
}

static bool run_log_dirs_tool(struct tool *tool)
{
    struct ids brokers;
    if (!ids_parse(tool->arena, tool_value(tool, "--broker-list"), ',', &brokers) || ids_repeat(brokers))
        return TOOL_MISUSED(tool, "--broker-list takes different ids, such as 0,1,2");
    if (!tool_needs_one_of(tool, "--describe") || !tool_connect(tool)) return false;
    struct ids all = tool_node_ids(tool);
    if (brokers.count == 0) brokers = all;
    ids_sort(brokers);
    for (int32_t b = 0; b < brokers.count; b++)
        if (!ids_contain(all, brokers.at[b]))
            return TOOL_FAIL(tool, "broker %d is not running; these are: %s", brokers.at[b], ids_text(tool->arena, all));
    tool_print(tool, "Querying brokers for log directories information\n");
    struct describe_log_dirs_response *answers = arena_calloc(tool->arena, (size_t)brokers.count, sizeof *answers);
    for (int32_t b = 0; b < brokers.count; b++) {
        const struct describe_log_dirs_response *answer = topic_lookup_log_dirs(tool, brokers.at[b]);
        if (!answer) return false;
        answers[b] = *answer;
    }
    tool_print(tool, "Received log directory information from brokers %s\n", ids_text(tool->arena, brokers));
    put_brokers_log_dirs(tool, brokers, answers);
    return true;
}

int command_log_dirs(int argc, char **argv)
{
    struct tool tool = {0};
    const struct cli_option options[] = {
        {"--describe", .help = "show each directory with the sizes of its partitions"},
        {"--topic-list", "TOPIC,...", .help = "only these topics"},
        {"--broker-list", "ID,...", .help = "only these brokers"},
        BOOTSTRAP_OPTIONS_BUT_BROKER_LIST(&tool.bootstrap),
        CLI_OPTION_JSON(&tool.is_json),
    };
    tool.command = (struct cli_command){.name = "log-dirs",
                                        .usage = "usage: skiff log-dirs --describe [OPTION]...\n",
                                        .example = "--bootstrap-server localhost:9092 --describe --topic-list orders",
                                        .dialect = CLI_KAFKA,
                                        TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_log_dirs_tool);
}
