/* `skiff get-offsets`: Kafka's kafka-get-offsets. */
#include "broker/cli/admin/topic_lookup.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/progress.h"
#include "broker/client/group_questions.h"
#include "common/str.h"

#include <stdlib.h>

/* They stand for -1, -2 and so on. */
#define TIME_NAMES "latest|earliest|max-timestamp|earliest-local|latest-tiered|earliest-pending-upload"

struct partition_choice {
    const char *pattern; /* NULL: all topics */
    int64_t from, before;
    struct ids listed; /* none: all in that range */
};

static bool parse_offset_time(struct tool *tool, int64_t *timestamp)
{
    const char *text = tool_value(tool, "--time");
    struct names names = names_split(tool->arena, TIME_NAMES, '|');
    for (size_t i = 0; i < names.count; i++) {
        *timestamp = -1 - (int64_t)i;
        if (!text || strcmp(text, names.at[i]) == 0) return true;
    }
    if (str_parse_i64(slice_str(text), timestamp) && *timestamp >= -(int64_t)names.count) return true;
    if (!tool->command.kafka_name && cli_parse_time(&tool->command, text, timestamp)) return true;
    return TOOL_MISUSED(tool, "--time takes milliseconds since 1970 or one of " TIME_NAMES ", not '%s'", text);
}

/* "PATTERN", "PATTERN:3" or "PATTERN:0-3"; the pattern and each bound may be left out. */
static bool parse_partition_choice(struct tool *tool, const char *text, struct partition_choice *choice)
{
    struct slice rest = slice_str(text), pattern, first = SLICE_NULL;
    (void)str_split(&rest, ':', &pattern);
    (void)str_split(&rest, '-', &first);
    *choice = (struct partition_choice){.pattern = pattern.n ? TEXT_OF_SLICE(tool->arena, pattern) : NULL, .before = INT32_MAX};
    if ((first.n && !str_parse_i64(first, &choice->from)) || (rest.n && !str_parse_i64(rest, &choice->before)) || choice->from > INT32_MAX)
        return TOOL_MISUSED(tool, "'%s' is not TOPIC, TOPIC:PARTITION or TOPIC:FROM-BEFORE", text);
    if (first.n && slice_is_null(rest)) choice->before = choice->from + 1;
    return true;
}

static bool add_chosen_partitions(struct tool *tool, const struct metadata_response *metadata, const struct partition_choice *choice,
                                  struct group_rows *rows)
{
    bool *matches = NULL;
    if (!topic_lookup_match(tool, metadata, choice->pattern, &matches)) return false;
    for (int32_t t = 0; t < metadata->topics_count; t++) {
        const struct metadata_response_topics *topic = &metadata->topics[t];
        if (!matches[t] || (topic->is_internal && tool_has(tool, "--exclude-internal-topics"))) continue;
        for (int32_t p = 0; p < topic->partitions_count; p++)
            if (p >= choice->from && p < choice->before && (choice->listed.count == 0 || ids_contain(choice->listed, p)))
                group_rows_add(rows, topic->name, p)->leader = topic->partitions[p].leader_id;
    }
    return true;
}

static bool choose_offset_rows(struct tool *tool, struct group_rows *rows)
{
    struct partition_choice choice = {.pattern = tool_value(tool, "--topic"), .before = INT32_MAX};
    struct names rules = names_split(tool->arena, tool_value(tool, "--topic-partitions"), ',');
    if (!ids_parse(tool->arena, tool_value(tool, "--partitions"), ',', &choice.listed))
        return TOOL_MISUSED(tool, "--partitions takes numbers such as 0,1,2");
    const struct metadata_response *metadata = topic_lookup_all(tool);
    if (!metadata || (rules.count == 0 && !add_chosen_partitions(tool, metadata, &choice, rows))) return false;
    for (size_t i = 0; i < rules.count; i++)
        if (!parse_partition_choice(tool, rules.at[i], &choice) || !add_chosen_partitions(tool, metadata, &choice, rows)) return false;
    group_rows_sort(rows);
    if (rows->count) return true;
    tool_report_failure(tool, "no partition matches");
    if (choice.pattern) topic_lookup_suggest(tool, metadata, choice.pattern);
    return false;
}

/* Kafka's order: "t-10" comes before "t-2". */
static int compare_rows_as_text(const void *a, const void *b)
{
    const struct group_row *x = a, *y = b;
    char first[300], second[300];
    (void)snprintf(first, sizeof first, "%.*s-%d", SLICE_ARG(x->topic), x->partition);
    (void)snprintf(second, sizeof second, "%.*s-%d", SLICE_ARG(y->topic), y->partition);
    return strcmp(first, second);
}

static bool print_found_offset(struct tool *tool, const struct group_row *row)
{
    enum kafka_error error = row->leader < 0 ? KAFKA_LEADER_NOT_AVAILABLE : row->error;
    if (error) return TOOL_FAIL(tool, "%.*s-%d is left out: %s", SLICE_ARG(row->topic), row->partition, kafka_error_message(error));
    if (row->found != ROW_UNKNOWN) tool_print(tool, "%.*s:%d:%lld\n", SLICE_ARG(row->topic), row->partition, (long long)row->found);
    if (!tool->is_json) return true;
    tool_begin_partition(tool, row->topic, row->partition);
    json_put_known(&tool->json, "offset", row->found);
    json_end(&tool->json);
    return true;
}

static bool run_get_offsets_tool(struct tool *tool)
{
    struct group_rows rows = {.arena = tool->arena};
    int64_t timestamp = 0;
    bool is_whole = true;
    if (!parse_offset_time(tool, &timestamp) || !choose_offset_rows(tool, &rows)) return false;
    struct progress *progress = progress_begin("asking the leaders of %zu partitions", rows.count);
    (void)group_ask_offsets(tool->client, &rows, timestamp);
    progress_end(progress);
    qsort(rows.at, rows.count, sizeof *rows.at, compare_rows_as_text);
    for (size_t i = 0; i < rows.count; i++) is_whole &= print_found_offset(tool, &rows.at[i]);
    /* Kafka's tool ends with 0 when it leaves partitions out. */
    return is_whole || tool->command.kafka_name;
}

int command_get_offsets(int argc, char **argv)
{
    struct tool tool = {0};
    const struct cli_option options[] = {
        {"--topic", "TOPIC", .help = "a name or a regular expression (all topics)"},
        {"--partitions", "N,...", .help = "only these partitions"},
        {"--topic-partitions", "TOPIC:RANGE,...", "such as a:1,b:0-3,c:5- (a range stops before its end)",
         .not_with = "--topic --partitions"},
        {"--time", "WHEN", .help = "milliseconds since 1970, or " TIME_NAMES},
        {"--exclude-internal-topics", .help = "leave out topics such as __consumer_offsets"},
        {"--offsets", "N", .help = "for old scripts; there is always one offset for each partition"},
        TOOL_OPTIONS(tool),
    };
    tool.command =
        (struct cli_command){.name = "get-offsets",
                             .usage = "usage: skiff get-offsets [OPTION]...\nPrints TOPIC:PARTITION:OFFSET, by default the latest.\n",
                             .example = "--bootstrap-server localhost:9092 --topic orders --time earliest",
                             .dialect = CLI_KAFKA,
                             TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_get_offsets_tool);
}
