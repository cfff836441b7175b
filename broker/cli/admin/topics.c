/* `skiff topics`: Kafka's kafka-topics. */
#include "broker/cli/admin/config_loss.h"
#include "broker/cli/admin/topic_change.h"
#include "broker/cli/admin/topic_describe.h"
#include "broker/cli/admin/topic_lookup.h"
#include "broker/cli/command/cli.h"

#define PAGE_SIZE_DEFAULT  2000
#define PARTITIONS_OPTIONS "--partitions --partition"

struct topics_options {
    const char *topic;
    int64_t page_size;
    struct cli_texts configs, deleted_configs;
    struct topic_shape shape;
};

static bool parse_topic_configs(struct tool *tool, struct topics_options *options)
{
    options->shape.edit = config_edit_begin(tool);
    for (size_t i = 0; i < options->deleted_configs.count; i++) config_edit_put(&options->shape.edit, options->deleted_configs.at[i], NULL);
    for (size_t i = 0; i < options->configs.count; i++)
        if (!config_edit_parse(&options->shape.edit, options->configs.at[i]))
            return TOOL_FAIL(tool, "requirement failed: Invalid topic config: all configs to be added must be in the format \"key=val\".");
    return true;
}

/* ---- --create ---- */

static bool create_named_topic(struct tool *tool, const struct topics_options *options)
{
    bool has_partitions = cli_count(&tool->command, PARTITIONS_OPTIONS) > 0, has_factor = tool_has(tool, "--replication-factor");
    if (options->shape.assignment_count && (has_partitions || has_factor))
        return TOOL_MISUSED(tool, "--replica-assignment takes the place of --partitions and --replication-factor");
    if (strpbrk(options->topic, "._"))
        tool_print(tool, "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To "
                         "avoid issues it is best to use either, but not both.\n");
    if (has_factor && (options->shape.factor < 1 || options->shape.factor > INT16_MAX))
        return TOOL_FAIL(tool, "The replication factor must be between 1 and %d inclusive", INT16_MAX);
    if (has_partitions && options->shape.partitions < 1) return TOOL_FAIL(tool, "The partitions must be greater than 0");
    bool is_new = false;
    if (!config_loss_check_new(tool, &options->topic, 1, &options->shape.edit)) return false;
    if (!topic_send_create(tool, options->topic, &options->shape, &is_new)) return false;
    if (is_new) tool_print(tool, "Created topic %s.\n", options->topic);
    tool_put_result(tool, "topic", options->topic, is_new ? "created" : "exists");
    return true;
}

/* ---- --alter, --delete, --list ---- */

static bool alter_chosen_topic(struct tool *tool, const struct topics_options *options, const struct metadata_response_topics *topic)
{
    const char *name = TEXT_OF_SLICE(tool->arena, topic->name);
    if (options->shape.edit.keys.count) {
        if (!config_loss_check(tool, CONFIG_RESOURCE_TOPIC, name, &options->shape.edit, NULL)) return false;
        if (!config_edit_apply(tool, CONFIG_RESOURCE_TOPIC, name, &options->shape.edit)) return false;
        tool_print(tool, "Updated config for topic %s.\n", name);
    }
    if (cli_count(&tool->command, PARTITIONS_OPTIONS) && !topic_send_grow(tool, topic, &options->shape)) return false;
    tool_put_result(tool, "topic", name, "altered");
    return true;
}

static bool delete_chosen_topic(struct tool *tool, struct slice name)
{
    if (!topic_send_delete(tool, name)) return false;
    if (!tool->command.kafka_name) tool_print(tool, "Deleted topic %.*s.\n", SLICE_ARG(name));
    tool_put_result(tool, "topic", TEXT_OF_SLICE(tool->arena, name), "deleted");
    return true;
}

static void list_chosen_topic(struct tool *tool, const struct metadata_response_topics *topic)
{
    tool_print(tool, "%.*s\n", SLICE_ARG(topic->name));
    if (!tool->is_json) return;
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "topic", topic->name);
    json_put_flag(&tool->json, "internal", topic->is_internal);
    json_end(&tool->json);
}

/* ---- the command ---- */

/* Kafka takes every name as a pattern, so that orders.eu also means orders-eu. Under `skiff`, text that can be a name is one, also if that
 * topic is gone: the second run of a deletion must not take the neighbour. Other text is a pattern, which changes no internal topic. */
static bool match_names_first(struct tool *tool, const struct metadata_response *metadata, const char *text, bool **matches)
{
    bool is_change = cli_count(&tool->command, "--delete --alter") > 0;
    struct names items = topic_lookup_alternatives(tool->arena, text), patterns = {.arena = tool->arena};
    bool *is_named = arena_calloc(tool->arena, (size_t)metadata->topics_count, sizeof *is_named);
    for (size_t i = 0; i < items.count; i++) {
        int32_t t = 0;
        bool is_pattern = !is_change || items.at[i][strspn(items.at[i], TOPIC_NAME_CHARACTERS)];
        while (t < metadata->topics_count && !slice_equal_str(metadata->topics[t].name, items.at[i])) t++;
        if (t < metadata->topics_count)
            is_named[t] = true;
        else if (is_pattern)
            names_add(&patterns, items.at[i]);
        else if (items.count > 1 && !tool_has(tool, "--if-exists"))
            cli_note(&tool->command, "there is no topic %s", items.at[i]);
    }
    if (!topic_lookup_match(tool, metadata, names_join(&patterns, "|"), matches)) return false;
    for (int32_t t = 0; t < metadata->topics_count; t++) {
        struct slice name = metadata->topics[t].name;
        bool is_spared =
            is_change && (*matches)[t] && !is_named[t] && (metadata->topics[t].is_internal || slice_equal_str(name, "_schemas"));
        if (is_spared) cli_note(&tool->command, "the internal topic %.*s stays as it is, unless it is named", SLICE_ARG(name));
        (*matches)[t] = is_named[t] || ((*matches)[t] && !is_spared);
    }
    return true;
}

/* Leaves in `metadata` only the topics that the options choose. */
static bool keep_chosen_topics(struct tool *tool, const char *pattern, struct metadata_response *metadata)
{
    const char *id_text = tool_value(tool, "--topic-id");
    struct uuid id = UUID_ZERO;
    bool *matches = NULL;
    int32_t kept = 0;
    if (id_text && !uuid_parse(slice_str(id_text), &id)) return TOOL_FAIL(tool, "'%s' is not a topic id: --describe shows them", id_text);
    if (id_text && pattern)
        tool_print(tool, "Only topic id will be used when both --topic and --topic-id are specified and topicId is not Uuid.ZERO_UUID\n");
    if (!(pattern && !tool->command.kafka_name ? match_names_first : topic_lookup_match)(tool, metadata, pattern, &matches)) return false;
    for (int32_t t = 0; t < metadata->topics_count; t++) {
        if (metadata->topics[t].is_internal && tool_has(tool, "--exclude-internal")) continue;
        if (uuid_is_zero(id) ? matches[t] : uuid_equal(id, metadata->topics[t].topic_id)) metadata->topics[kept++] = metadata->topics[t];
    }
    bool is_missing = kept == 0 && cli_count(&tool->command, "--list --if-exists") == 0;
    if (is_missing && id_text && !uuid_is_zero(id)) return TOOL_FAIL(tool, "TopicId '%s' does not exist as expected", id_text);
    if (is_missing && pattern) {
        tool_report_failure(tool, "Topic '%s' does not exist as expected", pattern);
        topic_lookup_suggest(tool, metadata, pattern);
        return false;
    }
    metadata->topics_count = kept;
    return true;
}

static bool act_on_chosen_topics(struct tool *tool, const struct topics_options *options)
{
    struct metadata_response *metadata = topic_lookup_all(tool);
    if (!metadata || !keep_chosen_topics(tool, options->topic, metadata)) return false;
    const struct list_partition_reassignments_response *moves = tool_has(tool, "--describe") ? topic_lookup_moves(tool, true) : NULL;
    bool is_done = moves || !tool_has(tool, "--describe");
    if (metadata->topics_count == 0 && tool_has(tool, "--list")) tool_print(tool, "\n");
    for (int32_t t = 0; t < metadata->topics_count; t++) {
        const struct metadata_response_topics *topic = &metadata->topics[t];
        struct arena_mark answers = arena_mark(client_arena(tool->client));
        if (moves) is_done &= topic_describe(tool, topic, moves, (int32_t)options->page_size);
        if (tool_has(tool, "--alter")) is_done &= alter_chosen_topic(tool, options, topic);
        if (tool_has(tool, "--delete")) is_done &= delete_chosen_topic(tool, topic->name);
        if (tool_has(tool, "--list")) list_chosen_topic(tool, topic);
        arena_rewind(client_arena(tool->client), answers);
    }
    return is_done;
}

static bool run_topics_tool(struct tool *tool)
{
    struct topics_options *options = tool->user;
    if (!tool_needs_one_of(tool, "--list --describe --create --alter --delete")) return false;
    if (!topic_parse_assignment(tool, &options->shape) || !parse_topic_configs(tool, options)) return false;
    if (tool_has(tool, "--create")) return create_named_topic(tool, options);
    if (options->shape.edit.keys.count)
        cli_note(&tool->command, "changing settings here is outdated: use kafka-configs --alter --topic %s --add-config or --delete-config",
                 options->topic);
    else if (tool_has(tool, "--alter") && cli_count(&tool->command, PARTITIONS_OPTIONS) == 0)
        return TOOL_MISUSED(tool, "--alter needs --partitions");
    return act_on_chosen_topics(tool, options);
}

int command_topics(int argc, char **argv)
{
    struct topics_options to = {.shape = {.partitions = -1, .factor = -1}, .page_size = PAGE_SIZE_DEFAULT};
    struct tool tool = {.user = &to, .error_prefix = "Error while executing topic command : "};
    const struct cli_option options[] = {
        {"--list", .help = "print the names of topics"},
        {"--describe", .help = "show partitions, leaders, replicas and settings"},
        {"--create", NULL, "create a topic", .only_with = "--topic"},
        {"--alter", NULL, "add partitions", .only_with = "--topic"},
        {"--delete", NULL, "delete topics with their records", .only_with = "--topic"},
        {"--topic", "TOPIC", "a name; except with --create also a regular expression", .text = &to.topic},
        {"--topic-id", "ID", "describe the topic with this id", .only_with = "--describe"},
        {"--partitions", "N", "how many partitions (num.partitions)", .integer = &to.shape.partitions, .min = INT32_MIN, .max = INT32_MAX,
         .only_with = "--create --alter"},
        {"--partition", "N", "short for --partitions, as in old tutorials", .number = &to.shape.partitions,
         .only_with = "--create --alter"},
        {"--replication-factor", "N", "copies of each partition (default.replication.factor)", .integer = &to.shape.factor,
         .only_with = "--create"},
        {"--replica-assignment", "ID:ID,...", "the brokers of each partition, the preferred leader first", .only_with = "--create --alter"},
        {"--config", "KEY=VALUE", "a setting of the topic; may be repeated", .texts = &to.configs, .only_with = "--create --alter"},
        {"--delete-config", "KEY", "for old scripts: back to the default", .texts = &to.deleted_configs, .only_with = "--alter"},
        {"--deleteConfig", "KEY", "Kafka 0.8's spelling of --delete-config", .texts = &to.deleted_configs, .only_with = "--alter"},
        {"--if-exists", NULL, "a missing topic is not an error", .only_with = "--topic --topic-id", .not_with = "--create --list"},
        {"--if-not-exists", NULL, "an existing topic is not an error", .only_with = "--create"},
        {"--exclude-internal", NULL, "leave out topics such as __consumer_offsets", .only_with = "--list --describe"},
        {"--under-replicated-partitions", NULL, "only partitions with a replica out of sync", .only_with = "--describe"},
        {"--unavailable-partitions", NULL, "only partitions without a leader", .only_with = "--describe"},
        {"--under-min-isr-partitions", NULL, "only those with fewer in sync than min.insync.replicas", .only_with = "--describe"},
        {"--at-min-isr-partitions", NULL, "only partitions with exactly min.insync.replicas in sync", .only_with = "--describe"},
        {"--topics-with-overrides", NULL, "only topics with settings other than the defaults", .only_with = "--describe",
         .not_with = PARTITION_FILTERS},
        {"--partition-size-limit-per-response", "N", "request this many partitions at a time (2000)", .number = &to.page_size},
        TOOL_OPTIONS(tool),
    };
    tool.command = (struct cli_command){.name = "topics",
                                        .usage = "usage: skiff topics --list|--describe|--create|--alter|--delete [OPTION]...\n",
                                        .example = "--bootstrap-server localhost:9092 --create --topic orders --partitions 3\n"
                                                   "--bootstrap-server localhost:9092 --describe --topic orders",
                                        .dialect = CLI_KAFKA,
                                        TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_topics_tool);
}
