/* `skiff leader-election`: Kafka's kafka-leader-election. */
#include "broker/cli/admin/partition_file.h"
#include "broker/cli/admin/topic_change.h"
#include "broker/cli/command/cli.h"

#include <strings.h>

static struct elect_leaders_request_topic_partitions *list_election_partitions(struct tool *tool, struct partition_entries entries,
                                                                               int32_t *count)
{
    int32_t *indexes = arena_calloc(tool->arena, entries.count, sizeof *indexes);
    struct elect_leaders_request_topic_partitions *topics = arena_calloc(tool->arena, entries.count, sizeof *topics);
    *count = 0;
    for (size_t i = 0; i < entries.count; i++) {
        indexes[i] = entries.at[i].partition;
        if (partition_entries_begin_topic(&entries, i))
            topics[(*count)++] = (struct elect_leaders_request_topic_partitions){.topic = entries.at[i].topic, .partitions = &indexes[i]};
        topics[*count - 1].partitions_count++;
    }
    return topics;
}

static bool print_election_results(struct tool *tool, const struct elect_leaders_response *answer, const char *type)
{
    struct names elected = {.arena = tool->arena}, unchanged = {.arena = tool->arena};
    bool is_whole = true;
    for (int32_t t = 0; t < answer->replica_election_results_count; t++) {
        const struct elect_leaders_response_replica_election_results *topic = &answer->replica_election_results[t];
        for (int32_t p = 0; p < topic->partition_result_count; p++) {
            const struct elect_leaders_response_partition_result *result = &topic->partition_result[p];
            const char *label = TEXT_OF(tool->arena, "%.*s-%d", SLICE_ARG(topic->topic), result->partition_id);
            if (result->error_code == KAFKA_NONE || result->error_code == KAFKA_ELECTION_NOT_NEEDED)
                names_add(result->error_code ? &unchanged : &elected, label);
            else
                is_whole = TOOL_FAIL(tool, "no leader was elected for %s: %s", label,
                                     tool_error_text(tool, result->error_code, result->error_message));
            if (!tool->is_json) continue;
            tool_begin_partition(tool, topic->topic, result->partition_id);
            json_put_text(&tool->json, "error", result->error_code ? slice_str(kafka_error_name(result->error_code)) : SLICE_NULL);
            json_end(&tool->json);
        }
    }
    if (elected.count)
        tool_print(tool, "Successfully completed leader election (%s) for partitions %s\n", type, names_join(&elected, ", "));
    if (unchanged.count) tool_print(tool, "Valid replica already elected for partitions %s\n", names_join(&unchanged, ", "));
    if (elected.count && strcmp(type, "UNCLEAN") == 0)
        cli_note(&tool->command, "a consumer that had read the lost records may skip new ones. The committed "
                                 "offsets are lowered, but a running consumer can keep its position. To be sure, stop such groups, and "
                                 "use `skiff group reset` with a time before the outage");
    return is_whole;
}

bool topic_elect_leaders(struct tool *tool, const struct partition_entries *entries, bool is_unclean)
{
    int32_t count = ADMIN_ALL;
    struct elect_leaders_request_topic_partitions *topics = entries ? list_election_partitions(tool, *entries, &count) : NULL;
    struct elect_leaders_response *answer;
    return TOOL_ASK(tool, admin_elect_leaders(tool->client, CLIENT_ANY_NODE, topics, count, is_unclean, &answer)) &&
           print_election_results(tool, answer, is_unclean ? "UNCLEAN" : "PREFERRED");
}

static bool run_leader_election_tool(struct tool *tool)
{
    const int64_t *partition = tool->user;
    const char *type = tool_value(tool, "--election-type");
    if (!type || (strcasecmp(type, "preferred") != 0 && strcasecmp(type, "unclean") != 0))
        return TOOL_MISUSED(tool, "--election-type must be preferred or unclean");
    if (!tool_needs_one_of(tool, "--topic --all-topic-partitions --path-to-json-file")) return false;
    if (tool_has(tool, "--admin.config")) tool_print(tool, TOOL_OLD_CONFIG_OPTION("--admin.config"));
    const char *path = tool_value(tool, "--path-to-json-file");
    struct partition_entry single = partition_entry_make(tool->arena, slice_str(tool_value(tool, "--topic")), (int32_t)*partition);
    struct partition_entries entries = {&single, 1};
    if (path && !partition_file_read(tool, path, FILE_OF_PARTITIONS, &entries)) return false;
    return topic_elect_leaders(tool, tool_has(tool, "--all-topic-partitions") ? NULL : &entries, strcasecmp(type, "unclean") == 0);
}

int command_leader_election(int argc, char **argv)
{
    int64_t partition = 0;
    struct tool tool = {.user = &partition};
    const struct cli_option options[] = {
        {"--election-type", "preferred|unclean", .help = "the first replica; or, without a leader, any: that can lose records"},
        {"--topic", "TOPIC", "for one partition of this topic", .only_with = "--partition"},
        {"--partition", "N", "which one", .integer = &partition, .max = INT32_MAX, .only_with = "--topic"},
        {"--all-topic-partitions", .help = "for every partition that needs it"},
        {"--path-to-json-file", "FILE", .help = "for these: {\"partitions\":[{\"topic\":\"orders\",\"partition\":0}]}"},
        TOOL_OPTIONS(tool),
        {"--admin.config", "FILE", "the old name of --command-config", .text = &tool.bootstrap.config_path, .not_with = "--command-config"},
    };
    tool.command = (struct cli_command){.name = "leader-election",
                                        .usage = "usage: skiff leader-election --election-type TYPE [OPTION]...\n",
                                        .example = "--bootstrap-server localhost:9092 --election-type preferred --all-topic-partitions",
                                        .dialect = CLI_KAFKA,
                                        TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_leader_election_tool);
}
