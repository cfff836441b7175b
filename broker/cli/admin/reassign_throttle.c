/* The settings that limit how fast replicas are copied (KIP-73): topics list the replicas, brokers have the rate. */
#include "broker/cli/admin/config_edit.h"
#include "broker/cli/admin/reassign_internal.h"

#define LEADER_REPLICAS   "leader.replication.throttled.replicas"
#define FOLLOWER_REPLICAS "follower.replication.throttled.replicas"
#define LEADER_RATE       "leader.replication.throttled.rate"
#define FOLLOWER_RATE     "follower.replication.throttled.rate"
#define LOG_DIR_RATE      "replica.alter.log.dirs.io.max.bytes.per.second"

static void add_throttled_replica(struct names *replicas, struct names *brokers, int32_t partition, int32_t broker)
{
    NAMES_ADD(replicas, "%d:%d", partition, broker);
    NAMES_ADD(brokers, "%d", broker);
}

/* Adds the brokers that take part to `brokers`. */
static bool throttle_moving_topic(const struct reassign_run *run, const struct metadata_response_topics *topic, struct names *brokers)
{
    struct names sources = {.arena = run->tool->arena}, destinations = sources;
    struct config_edit edit = config_edit_begin(run->tool);
    for (int32_t p = 0; p < topic->partitions_count; p++) {
        const struct partition_entry *planned = partition_entries_find(&run->plan, topic->name, p);
        const struct list_partition_reassignments_response_partitions *move = topic_lookup_move(run->moves, topic->name, p);
        if (!planned && !move) continue;
        struct ids now = IDS_OF(topic->partitions[p].replica_nodes), adding = move ? IDS_OF(move->adding_replicas) : (struct ids){0};
        struct ids wanted = planned ? planned->replicas : adding;
        for (int32_t r = 0; r < now.count; r++)
            if (!ids_contain(adding, now.at[r])) add_throttled_replica(&sources, brokers, p, now.at[r]);
        for (int32_t r = 0; r < wanted.count; r++)
            if (!ids_contain(now, wanted.at[r]) || ids_contain(adding, wanted.at[r]))
                add_throttled_replica(&destinations, brokers, p, wanted.at[r]);
    }
    if (sources.count == 0) return true;
    names_sort(&sources);
    names_sort(&destinations);
    config_edit_put(&edit, LEADER_REPLICAS, names_join(&sources, ","));
    config_edit_put(&edit, FOLLOWER_REPLICAS, names_join(&destinations, ","));
    return config_edit_apply(run->tool, CONFIG_RESOURCE_TOPIC, TEXT_OF_SLICE(run->tool->arena, topic->name), &edit);
}

/* Leaves out brokers that are down: replicas are often moved for that very reason. */
static struct names running_broker_names(struct tool *tool)
{
    return names_split(tool->arena, ids_text(tool->arena, tool_node_ids(tool)), ',');
}

bool reassign_set_throttle(const struct reassign_run *run, int64_t rate)
{
    struct tool *tool = run->tool;
    struct names involved = {.arena = tool->arena}, running = running_broker_names(tool);
    struct config_edit edit = config_edit_begin(tool);
    const char *text = TEXT_OF(tool->arena, "%lld", (long long)rate);
    for (int32_t t = 0; t < run->metadata->topics_count; t++)
        if (!throttle_moving_topic(run, &run->metadata->topics[t], &involved)) return false;
    config_edit_put(&edit, LEADER_RATE, text);
    config_edit_put(&edit, FOLLOWER_RATE, text);
    for (size_t i = 0; i < running.count; i++)
        if (names_contain(&involved, running.at[i]) && !config_edit_apply(tool, CONFIG_RESOURCE_BROKER, running.at[i], &edit)) return false;
    tool_print(tool, "The inter-broker throttle limit was set to %s B/s\n", text);
    return true;
}

bool reassign_set_dir_throttle(const struct reassign_run *run, int64_t rate)
{
    struct names brokers = reassign_dir_brokers(run);
    struct config_edit edit = config_edit_begin(run->tool);
    config_edit_put(&edit, LOG_DIR_RATE, TEXT_OF(run->tool->arena, "%lld", (long long)rate));
    for (size_t i = 0; i < brokers.count; i++)
        if (!config_edit_apply(run->tool, CONFIG_RESOURCE_BROKER, brokers.at[i], &edit)) return false;
    tool_print(run->tool, "The replica-alter-dir throttle limit was set to %lld B/s\n", (long long)rate);
    return true;
}

static bool clear_throttle_keys(struct tool *tool, enum config_resource owner, const struct names *names, const char *key_list)
{
    const char *kind = owner == CONFIG_RESOURCE_TOPIC ? "topic" : "broker";
    struct names keys = names_split(tool->arena, key_list, ' ');
    struct config_edit edit = config_edit_begin(tool);
    for (size_t i = 0; i < keys.count; i++) config_edit_put(&edit, keys.at[i], NULL);
    tool_print(tool, "Clearing %s-level throttles on %s%s %s\n", kind, kind, plural_ending(names->count), names_join(names, ","));
    for (size_t i = 0; i < names->count; i++)
        if (!config_edit_apply(tool, owner, names->at[i], &edit)) return false;
    return true;
}

bool reassign_clear_throttle(const struct reassign_run *run)
{
    struct names brokers = running_broker_names(run->tool), topics = {.arena = run->tool->arena};
    if (tool_has(run->tool, "--preserve-throttles")) return true;
    for (size_t i = 0; i < run->plan.count; i++)
        if (partition_entries_begin_topic(&run->plan, i) && topic_lookup(run->metadata, run->plan.at[i].topic))
            NAMES_ADD(&topics, "%.*s", SLICE_ARG(run->plan.at[i].topic));
    return clear_throttle_keys(run->tool, CONFIG_RESOURCE_BROKER, &brokers, LEADER_RATE " " FOLLOWER_RATE " " LOG_DIR_RATE) &&
           clear_throttle_keys(run->tool, CONFIG_RESOURCE_TOPIC, &topics, LEADER_REPLICAS " " FOLLOWER_REPLICAS);
}
