/* `skiff topic apply`: makes a topic what the command line says, and prints a line for each change. For configuration management. */
#include "broker/cli/admin/tool.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/units.h"
#include "broker/client/client.h"
#include "common/array.h"
#include "controller/metadata/config_resource.h"
#include "proto/codec.h"
#include "proto/errors.h"

#define BROKER_DEFAULT            (-1)
#define SOURCE_IS_TOPIC           1 /* ConfigSource of a value that the topic sets itself */

struct wanted_topic {
    struct client *client;
    struct slice name;
    int64_t partitions, replication_factor;
    struct create_topics_request_configs settings[CLI_WORDS_MAX];
    int32_t setting_count;
    bool is_dry_run;
    struct tool *tool;
};

static void report_topic_change(const struct wanted_topic *topic, const char *change)
{
    tool_print(topic->tool, "%.*s: %s\n", SLICE_ARG(topic->name), change);
    tool_put_result(topic->tool, "topic", TEXT_OF_SLICE(topic->tool->arena, topic->name), change);
}

/* Like all functions below: after false, client_reason() says why. */
static bool accept_topic_result(const struct wanted_topic *topic, int16_t error)
{
    if (error && !client_failure(topic->client))
        client_complain(topic->client, "%s: %s", kafka_error_name(error), client_reason(topic->client));
    return error == KAFKA_NONE;
}

static bool create_wanted_topic(struct wanted_topic *topic)
{
    struct create_topics_request_topics entry = {.name = topic->name,
                                                 .num_partitions = (int32_t)topic->partitions,
                                                 .replication_factor = (int16_t)topic->replication_factor,
                                                 .configs = topic->settings,
                                                 .configs_count = topic->setting_count};
    struct create_topics_response *response;
    if (!accept_topic_result(topic, admin_create_topics(topic->client, CLIENT_ANY_NODE, &entry, 1, topic->is_dry_run, &response)))
        return false;
    const struct create_topics_response_topics *result = response->topics;
    report_topic_change(topic, TEXT_OF(topic->tool->arena, "new, partitions %d, replication factor %d", result->num_partitions,
                                       result->replication_factor));
    return true;
}

static bool check_topic_shape(const struct wanted_topic *topic, const struct metadata_response_topics *found)
{
    if (topic->partitions != BROKER_DEFAULT && topic->partitions < found->partitions_count) {
        client_complain(topic->client, "it has %d partitions and cannot shrink to %lld", found->partitions_count,
                        (long long)topic->partitions);
        return false;
    }
    /* Only too few replicas are an error: a partition has more than its share while it moves. */
    for (int32_t i = 0; i < found->partitions_count; i++) {
        const struct metadata_response_partitions *partition = &found->partitions[i];
        if (partition->replica_nodes_count >= topic->replication_factor) continue;
        client_complain(topic->client, "partition %d has %d of %lld replicas: add the others with skiff topic move",
                        partition->partition_index, partition->replica_nodes_count, (long long)topic->replication_factor);
        return false;
    }
    return true;
}

static bool topic_has_setting(const struct describe_configs_response_results *found, const struct create_topics_request_configs *setting)
{
    for (int32_t i = 0; i < found->configs_count; i++)
        if (slice_equal(found->configs[i].name, setting->name))
            return found->configs[i].config_source == SOURCE_IS_TOPIC && slice_equal(found->configs[i].value, setting->value);
    return false;
}

static bool apply_topic_settings(const struct wanted_topic *topic)
{
    struct describe_configs_response_results *found;
    if (!accept_topic_result(topic, admin_topic_configs(topic->client, CLIENT_ANY_NODE, topic->name, &found))) return false;

    struct incremental_alter_configs_request_configs changes[CLI_WORDS_MAX];
    int32_t count = 0;
    for (int32_t i = 0; i < topic->setting_count; i++)
        if (!topic_has_setting(found, &topic->settings[i]))
            changes[count++] =
                (struct incremental_alter_configs_request_configs){.name = topic->settings[i].name, .value = topic->settings[i].value};
    if (count == 0) return true;

    struct incremental_alter_configs_request_resources resource = {
        .resource_type = CONFIG_RESOURCE_TOPIC, .resource_name = topic->name, .configs = changes, .configs_count = count};
    struct incremental_alter_configs_response *response;
    if (!accept_topic_result(topic, admin_alter_configs(topic->client, CLIENT_ANY_NODE, &resource, 1, topic->is_dry_run, &response)))
        return false;
    for (int32_t i = 0; i < count; i++)
        report_topic_change(topic, TEXT_OF(topic->tool->arena, "%.*s=%.*s", SLICE_ARG(changes[i].name), SLICE_ARG(changes[i].value)));
    return true;
}

static bool grow_wanted_topic(const struct wanted_topic *topic, int32_t partitions_now)
{
    if (topic->partitions <= partitions_now) return true;
    struct create_partitions_request_topics entry = {.name = topic->name, .count = (int32_t)topic->partitions, .assignments_count = -1};
    struct create_partitions_response *response;
    if (!accept_topic_result(topic, admin_grow_topics(topic->client, CLIENT_ANY_NODE, &entry, 1, topic->is_dry_run, &response)))
        return false;
    report_topic_change(topic, TEXT_OF(topic->tool->arena, "partitions from %d to %d", partitions_now, entry.count));
    return true;
}

static bool apply_wanted_topic(struct wanted_topic *topic)
{
    struct metadata_response_topics *found;
    int16_t error = admin_describe_topic(topic->client, CLIENT_ANY_NODE, topic->name, &found);
    if (!found) return false;
    if (error) return create_wanted_topic(topic); /* which also explains a name that is not allowed */
    /* Partitions come last because they cannot be taken back. */
    return check_topic_shape(topic, found) && apply_topic_settings(topic) && grow_wanted_topic(topic, found->partitions_count);
}

static int read_wanted_topic(struct wanted_topic *topic, const struct cli_command *command)
{
    if (topic->replication_factor > INT16_MAX) return cli_misused(command, "--replication-factor is at most %d", INT16_MAX);
    for (size_t i = 0; i < command->word_count; i++)
        if (strlen(command->words[i]) > INT16_MAX) return cli_misused(command, "an argument is longer than %d bytes", INT16_MAX);
    topic->name = slice_str(command->words[0]);
    for (size_t i = 1; i < command->word_count; i++) {
        const char *word = command->words[i];
        struct slice name = slice_make(word, strcspn(word, "="));
        if (name.n == 0 || !word[name.n]) return cli_misused(command, "'%s' is not of the form SETTING=VALUE", word);
        for (int32_t other = 0; other < topic->setting_count; other++)
            if (slice_equal(topic->settings[other].name, name)) return cli_misused(command, "%.*s is given twice", SLICE_ARG(name));
        const char *value = units_setting_value(topic->tool->arena, TEXT_OF_SLICE(topic->tool->arena, name), &word[name.n + 1]);
        topic->settings[topic->setting_count++] = (struct create_topics_request_configs){.name = name, .value = slice_str(value)};
    }
    return CLI_OK;
}

static bool run_topic_apply(struct tool *tool)
{
    struct wanted_topic *topic = tool->user;
    if (read_wanted_topic(topic, &tool->command) != CLI_OK) {
        tool->failure_status = CLI_MISUSED;
        return false;
    }
    if (!tool_connect(tool)) return false;
    topic->client = tool->client;
    return apply_wanted_topic(topic) || TOOL_FAIL(tool, "%.*s: %s", SLICE_ARG(topic->name), client_reason(topic->client));
}

int verb_topic_apply(int argc, char **argv)
{
    struct wanted_topic topic = {.partitions = BROKER_DEFAULT, .replication_factor = BROKER_DEFAULT};
    struct tool tool = {.user = &topic};
    const struct cli_option options[] = {
        {"--partitions", "N", "the number of partitions; it can only grow", .number = &topic.partitions, .letter = 'p'},
        {"--replication-factor", "N", "replicas of a new topic; an existing one must have at least N", .number = &topic.replication_factor,
         .letter = 'r'},
        {"--dry-run", NULL, "check and print the changes, but do not make them", .flag = &topic.is_dry_run},
        VERB_OPTIONS(tool),
    };
    topic.tool = &tool;
    tool.command = (struct cli_command){.name = "topic apply",
                                        .arguments = "TOPIC [SETTING=VALUE]...",
                                        .is_lenient = true,
                                        .usage = "Prints a line for each change, and nothing if there is none. Deletes nothing.\n",
                                        .example = "orders --partitions 6 retention.ms=7d",
                                        TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_topic_apply);
}
