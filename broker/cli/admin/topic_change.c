#include "broker/cli/admin/topic_change.h"

#include "common/charset.h"
#include "common/checked.h"
#include "proto/codec.h"

bool topic_parse_assignment(struct tool *tool, struct topic_shape *shape)
{
    struct names lists = names_split(tool->arena, tool_value(tool, "--replica-assignment"), ',');
    shape->assignment = arena_calloc(tool->arena, lists.count, sizeof *shape->assignment);
    shape->assignment_count = (int32_t)lists.count;
    for (size_t i = 0; i < lists.count; i++) {
        struct ids *replicas = &shape->assignment[i];
        if (!ids_parse(tool->arena, lists.at[i], ':', replicas))
            return TOOL_FAIL(tool, "'%s' is not a list of broker ids such as 0:1:2", lists.at[i]);
        if (ids_repeat(*replicas)) return TOOL_FAIL(tool, "Partition replica lists may not contain duplicate entries: %s", lists.at[i]);
        if (replicas->count != shape->assignment[0].count)
            return TOOL_FAIL(tool, "Partition %zu has different replication factor: %s", i, lists.at[i]);
    }
    return true;
}

static void advise_on_creation(struct tool *tool, const char *name, const struct topic_shape *shape, enum kafka_error error)
{
    struct slice illegal = slice_str(name + strspn(name, TOPIC_NAME_CHARACTERS));
    int32_t brokers = tool_node_ids(tool).count;
    if (error == KAFKA_INVALID_CONFIG) config_edit_suggest(tool, CONFIG_RESOURCE_TOPIC, &shape->edit);
    if (error == KAFKA_INVALID_REPLICATION_FACTOR && shape->factor > brokers)
        cli_note(&tool->command, "each replica needs a broker of its own: use --replication-factor %d, or start %lld more", brokers,
                 (long long)shape->factor - brokers);
    if (error != KAFKA_INVALID_TOPIC_EXCEPTION || illegal.n == 0) return;
    illegal.n = max_size(charset_utf8_size(illegal.p, illegal.n), 1);
    cli_note(&tool->command, "'%.*s' (character %zu) cannot be in a topic's name: use a-z, A-Z, 0-9, '.', '_' and '-'", SLICE_ARG(illegal),
             strspn(name, TOPIC_NAME_CHARACTERS) + 1);
}

struct create_topics_request_topics topic_make_creation(struct tool *tool, const char *name, const struct topic_shape *shape)
{
    struct arena *arena = tool->arena;
    struct create_topics_request_topics topic = {
        .name = slice_make(name, strlen(name)), .num_partitions = (int32_t)shape->partitions, .replication_factor = (int16_t)shape->factor};
    topic.assignments = CODEC_NEW(arena, create_topics_request_assignments, (size_t)shape->assignment_count);
    for (int32_t p = 0; p < shape->assignment_count; p++)
        topic.assignments[topic.assignments_count++] = (struct create_topics_request_assignments){
            .partition_index = p, .broker_ids = shape->assignment[p].at, .broker_ids_count = shape->assignment[p].count};
    topic.configs = CODEC_NEW(arena, create_topics_request_configs, shape->edit.keys.count);
    for (size_t i = 0; i < shape->edit.keys.count; i++)
        topic.configs[topic.configs_count++] = (struct create_topics_request_configs){
            .name = slice_str(shape->edit.keys.at[i]), .value = slice_str(config_edit_value(tool, &shape->edit, i))};
    return topic;
}

bool topic_send_create(struct tool *tool, const char *name, const struct topic_shape *shape, bool *is_new)
{
    struct create_topics_request_topics topic = topic_make_creation(tool, name, shape);
    struct create_topics_response *answer;
    if (!TOOL_ASK_FOR(tool, answer, admin_create_topics(tool->client, CLIENT_ANY_NODE, &topic, 1, false, &answer))) return false;
    enum kafka_error error = answer->topics->error_code;
    *is_new = !error;
    if (error == KAFKA_TOPIC_ALREADY_EXISTS && tool_has(tool, "--if-not-exists")) return true;
    if (tool_accept(tool, error)) return true;
    advise_on_creation(tool, name, shape, error);
    return false;
}

bool topic_send_grow(struct tool *tool, const struct metadata_response_topics *topic, const struct topic_shape *shape)
{
    struct create_partitions_request_topics grown = {
        .name = topic->name, .count = (int32_t)shape->partitions, .assignments_count = shape->assignment_count ? 0 : -1};
    struct create_partitions_response *answer = NULL;
    grown.assignments = CODEC_NEW(tool->arena, create_partitions_request_assignments, (size_t)shape->assignment_count);
    for (int32_t p = topic->partitions_count; p < shape->assignment_count; p++)
        grown.assignments[grown.assignments_count++] = (struct create_partitions_request_assignments){
            .broker_ids = shape->assignment[p].at, .broker_ids_count = shape->assignment[p].count};
    if (topic->is_internal) cli_note(&tool->command, "%.*s " TOPIC_MUST_NOT_GROW, SLICE_ARG(topic->name));
    if (TOOL_ASK(tool, admin_grow_topics(tool->client, CLIENT_ANY_NODE, &grown, 1, false, &answer))) return true;
    if (answer && grown.count < topic->partitions_count)
        cli_note(&tool->command, "partitions can only be added: give more than %d, or create a new topic and copy the records",
                 topic->partitions_count);
    return false;
}

bool topic_send_delete(struct tool *tool, struct slice name)
{
    struct delete_topics_response *answer;
    return TOOL_ASK(tool, admin_delete_topics(tool->client, CLIENT_ANY_NODE, &name, 1, &answer));
}
