/* `skiff delete-records`: Kafka's kafka-delete-records. */
#include "broker/cli/admin/partition_file.h"
#include "broker/cli/admin/topic_change.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/progress.h"
#include "broker/client/group_questions.h"

/* Returns a Kafka error. Sets `start` in the row. */
static enum kafka_error ask_leader_to_delete(struct tool *tool, struct group_row *row)
{
    struct delete_records_request_partitions partition = {.partition_index = row->partition, .offset = row->target};
    struct delete_records_request_topics topic = {.name = row->topic, .partitions = &partition, .partitions_count = 1};
    struct delete_records_response_partitions *answer;
    if (row->leader == LEADER_ABSENT) return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    enum kafka_error error = admin_delete_records(tool->client, row->leader, &topic, &answer);
    if (!answer) return KAFKA_LEADER_NOT_AVAILABLE;
    row->start = answer->low_watermark;
    return error;
}

void topic_delete_records(struct tool *tool, struct group_rows *rows)
{
    struct progress *progress = progress_begin("deleting records, partitions done");
    int64_t began_us = client_now_us(tool->client);
    for (size_t i = 0; i < rows->count; i++) {
        struct group_row *row = &rows->at[i];
        struct group_rows only = {.at = row, .count = 1};
        progress_update(progress, (int64_t)i, (int64_t)rows->count);
        do row->error = ask_leader_to_delete(tool, row);
        while (row->leader != LEADER_ABSENT && group_reroute(tool->client, &only, row->error, began_us));
    }
    progress_end(progress);
}

static void print_deletion_result(struct tool *tool, const struct group_row *row)
{
    if (tool->is_json) {
        tool_begin_partition(tool, row->topic, row->partition);
        json_put_known(&tool->json, "low_watermark", row->start);
        json_put_text(&tool->json, "error", row->error ? slice_str(kafka_error_name(row->error)) : SLICE_NULL);
        json_end(&tool->json);
    } else if (row->error) {
        (void)printf("partition: %.*s-%d\terror: %s\n", SLICE_ARG(row->topic), row->partition, kafka_error_message(row->error));
    } else {
        (void)printf("partition: %.*s-%d\tlow_watermark: %lld\n", SLICE_ARG(row->topic), row->partition, (long long)row->start);
    }
}

static bool run_delete_records_tool(struct tool *tool)
{
    struct partition_entries entries;
    struct group_rows rows = {.arena = tool->arena};
    bool is_whole = true;
    if (!tool_needs_one_of(tool, "--offset-json-file")) return false;
    if (!partition_file_read(tool, tool_value(tool, "--offset-json-file"), FILE_OF_OFFSETS, &entries) || !tool_connect(tool)) return false;
    for (size_t i = 0; i < entries.count; i++)
        group_rows_add(&rows, entries.at[i].topic, entries.at[i].partition)->target = entries.at[i].offset;
    if (group_find_leaders(tool->client, &rows)) return TOOL_FAIL(tool, "%s", client_reason(tool->client));
    tool_print(tool, "Executing records delete operation\n");
    topic_delete_records(tool, &rows);
    tool_print(tool, "Records delete operation completed:\n");
    for (size_t i = 0; i < rows.count; i++) {
        print_deletion_result(tool, &rows.at[i]);
        is_whole &= !rows.at[i].error;
    }
    /* Kafka's tool ends with 0 whatever became of the partitions. */
    return is_whole || tool->command.kafka_name;
}

int command_delete_records(int argc, char **argv)
{
    struct tool tool = {0};
    const struct cli_option options[] = {
        {"--offset-json-file", "FILE", .help = "{\"partitions\":[{\"topic\":\"orders\",\"partition\":0,\"offset\":100}]}"},
        TOOL_OPTIONS(tool),
    };
    tool.command = (struct cli_command){.name = "delete-records",
                                        .usage = "usage: skiff delete-records --offset-json-file FILE\n"
                                                 "Deletes the records before each offset; -1 stands for all that are committed.\n",
                                        .example = "--bootstrap-server localhost:9092 --offset-json-file offsets.json",
                                        .dialect = CLI_KAFKA,
                                        TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_delete_records_tool);
}
