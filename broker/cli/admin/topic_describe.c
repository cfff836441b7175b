#include "broker/cli/admin/topic_describe.h"

#include "broker/cli/admin/config_edit.h"
#include "broker/cli/admin/topic_lookup.h"
#include "common/os/terminal.h"
#include "common/str.h"

struct topic_description {
    struct tool *tool;
    const struct metadata_response_topics *topic;
    const struct list_partition_reassignments_response *moves;
    struct config_edit overrides; /* the settings that do not have their default */
    int64_t min_isr;
    struct describe_topic_partitions_response_partitions *partitions; /* those to show */
    int32_t partition_count;
};

/* Replicas that a reassignment is adding do not count. */
static int32_t settled_replica_count(const struct topic_description *of, int32_t index, int32_t replica_count)
{
    const struct list_partition_reassignments_response_partitions *move = topic_lookup_move(of->moves, of->topic->name, index);
    return move ? move->replicas_count - move->adding_replicas_count : replica_count;
}

static bool is_partition_shown(const struct topic_description *of, const struct describe_topic_partitions_response_partitions *partition)
{
    const struct tool *tool = of->tool;
    int32_t in_sync = partition->isr_nodes_count;
    return cli_count(&tool->command, PARTITION_FILTERS) == 0 ||
           (tool_has(tool, "--under-replicated-partitions") &&
            in_sync < settled_replica_count(of, partition->partition_index, partition->replica_nodes_count)) ||
           (tool_has(tool, "--unavailable-partitions") && partition->leader_id < 0) ||
           (tool_has(tool, "--under-min-isr-partitions") && (partition->leader_id < 0 || in_sync < of->min_isr)) ||
           (tool_has(tool, "--at-min-isr-partitions") && in_sync == of->min_isr);
}

static bool load_topic_overrides(struct topic_description *of)
{
    struct arena *arena = of->tool->arena;
    const struct describe_configs_response_results *all =
        config_edit_read(of->tool, CONFIG_RESOURCE_TOPIC, TEXT_OF_SLICE(arena, of->topic->name));
    for (int32_t i = 0; all && i < all->configs_count; i++) {
        const struct describe_configs_response_configs *config = &all->configs[i];
        if (slice_equal_str(config->name, "min.insync.replicas")) (void)str_parse_i64(config->value, &of->min_isr);
        if (config->config_source != CONFIG_SOURCE_DEFAULT)
            config_edit_put(&of->overrides, TEXT_OF_SLICE(arena, config->name), TEXT_OF_SLICE(arena, config->value));
    }
    return all != NULL;
}

static bool load_shown_partitions(struct topic_description *of, int32_t page_size)
{
    of->partitions = arena_calloc(of->tool->arena, (size_t)of->topic->partitions_count, sizeof *of->partitions);
    for (int32_t first = 0;;) {
        struct describe_topic_partitions_response *page;
        if (!tool_accept(of->tool, admin_describe_partitions(of->tool->client, CLIENT_ANY_NODE, of->topic->name, first, page_size, &page)))
            return false;
        for (int32_t p = 0; p < page->topics->partitions_count && of->partition_count < of->topic->partitions_count; p++)
            if (is_partition_shown(of, &page->topics->partitions[p])) of->partitions[of->partition_count++] = page->topics->partitions[p];
        if (!page->next_cursor || page->next_cursor->partition_index <= first) return true;
        first = page->next_cursor->partition_index;
    }
}

static void print_partition_line(const struct topic_description *of, const struct describe_topic_partitions_response_partitions *partition)
{
    struct arena *arena = of->tool->arena;
    const struct list_partition_reassignments_response_partitions *move =
        topic_lookup_move(of->moves, of->topic->name, partition->partition_index);
    terminal_printf(stdout, "\tTopic: %.*s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s", SLICE_ARG(of->topic->name),
                    partition->partition_index, partition->leader_id < 0 ? "none" : TEXT_OF(arena, "%d", partition->leader_id),
                    ids_text(arena, IDS_OF(partition->replica_nodes)), ids_text(arena, IDS_OF(partition->isr_nodes)));
    if (move)
        terminal_printf(stdout, "\tAdding Replicas: %s\tRemoving Replicas: %s", ids_text(arena, IDS_OF(move->adding_replicas)),
                        ids_text(arena, IDS_OF(move->removing_replicas)));
    terminal_printf(stdout, "\tElr: %s\tLastKnownElr: %s\n", ids_text(arena, IDS_OF(partition->eligible_leader_replicas)),
                    ids_text(arena, IDS_OF(partition->last_known_elr)));
}

static void print_topic_lines(const struct topic_description *of, const char *id, int32_t factor)
{
    struct names configs = {.arena = of->tool->arena};
    for (size_t i = 0; i < of->overrides.keys.count; i++)
        NAMES_ADD(&configs, "%s=%s", of->overrides.keys.at[i], of->overrides.values.at[i]);
    if (cli_count(&of->tool->command, PARTITION_FILTERS) == 0)
        terminal_printf(stdout, "Topic: %.*s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n",
                        SLICE_ARG(of->topic->name), id, of->topic->partitions_count, factor, names_join(&configs, ","));
    for (int32_t p = 0; p < of->partition_count; p++) print_partition_line(of, &of->partitions[p]);
}

static void put_described_partition(const struct topic_description *of,
                                    const struct describe_topic_partitions_response_partitions *partition)
{
    struct tool *tool = of->tool;
    const struct list_partition_reassignments_response_partitions *move =
        topic_lookup_move(of->moves, of->topic->name, partition->partition_index);
    json_begin_object(&tool->json, NULL);
    json_put_number(&tool->json, "partition", partition->partition_index);
    json_put_known(&tool->json, "leader", partition->leader_id);
    tool_put_ids(tool, "replicas", IDS_OF(partition->replica_nodes));
    tool_put_ids(tool, "isr", IDS_OF(partition->isr_nodes));
    tool_put_ids(tool, "elr", IDS_OF(partition->eligible_leader_replicas));
    tool_put_ids(tool, "last_known_elr", IDS_OF(partition->last_known_elr));
    if (move) {
        tool_put_ids(tool, "adding", IDS_OF(move->adding_replicas));
        tool_put_ids(tool, "removing", IDS_OF(move->removing_replicas));
    }
    json_end(&tool->json);
}

static void put_described_topic(const struct topic_description *of, const char *id, int32_t factor)
{
    struct json *json = &of->tool->json;
    json_begin_object(json, NULL);
    json_put_text(json, "topic", of->topic->name);
    json_put_text(json, "id", slice_str(id));
    json_put_number(json, "partition_count", of->topic->partitions_count);
    json_put_number(json, "replication_factor", factor);
    json_begin_object(json, "configs");
    for (size_t i = 0; i < of->overrides.keys.count; i++)
        json_put_text(json, of->overrides.keys.at[i], slice_str(of->overrides.values.at[i]));
    json_end(json);
    json_begin_array(json, "partitions");
    for (int32_t p = 0; p < of->partition_count; p++) put_described_partition(of, &of->partitions[p]);
    json_end(json);
    json_end(json);
}

bool topic_describe(struct tool *tool, const struct metadata_response_topics *topic,
                    const struct list_partition_reassignments_response *moves, int32_t page_size)
{
    struct topic_description of = {.tool = tool, .topic = topic, .moves = moves, .overrides = config_edit_begin(tool)};
    bool wants_overrides = tool_has(tool, "--topics-with-overrides");
    if (!load_topic_overrides(&of) || (!wants_overrides && !load_shown_partitions(&of, page_size))) return false;
    if (wants_overrides ? of.overrides.keys.count == 0 : of.partition_count == 0) return true;
    int32_t factor = topic->partitions_count ? settled_replica_count(&of, 0, topic->partitions[0].replica_nodes_count) : 0;
    const char *id = id_text_of(tool->arena, topic->topic_id);
    if (tool->is_json)
        put_described_topic(&of, id, factor);
    else
        print_topic_lines(&of, id, factor);
    return true;
}
