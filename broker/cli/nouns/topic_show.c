/* `skiff topic list`, `describe` and `partitions`. */
#include "broker/cli/admin/listing.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/progress.h"
#include "broker/cli/nouns/settings.h"
#include "broker/cli/nouns/view.h"
#include "broker/client/group_questions.h"

#include <fnmatch.h>
#include <stdlib.h>

#define OFFSETS_EARLIEST_LOCAL (-4)
#define OFFSETS_LATEST_TIERED  (-5)
#define PARTITION_COLUMNS      "partition,leader,replicas,isr,state,bytes:SIZE"
#define PARTITION_FILTERS      "--offline --under-replicated --under-min-isr --moving"

static struct ids ids_of_nodes(struct arena *arena, struct node_ids nodes)
{
    struct ids ids = {arena_calloc(arena, nodes.count, sizeof(int32_t)), (int32_t)nodes.count};
    for (uint32_t i = 0; i < nodes.count; i++) ids.at[i] = nodes.ids[i];
    return ids;
}

/* ---- list ---- */

static int compare_topic_sizes(const void *left, const void *right)
{
    const struct topic_span *a = left, *b = right;
    return a->bytes != b->bytes ? (a->bytes < b->bytes) - (a->bytes > b->bytes) : slice_compare(a->at->topic, b->at->topic);
}

static struct slice topic_state_text(struct arena *arena, const struct topic_span *topic)
{
    if (topic->offline) return arena_printf(arena, "%d offline", topic->offline);
    return topic->under_replicated ? arena_printf(arena, "%d under-replicated", topic->under_replicated) : SLICE_LITERAL("ok");
}

static bool is_topic_listed(struct tool *tool, const struct topic_span *topic)
{
    if (topic->at->is_internal && !tool_has(tool, "--all")) return false;
    return !tool->command.word_count || fnmatch(tool->command.words[0], TEXT_OF_SLICE(tool->arena, topic->at->topic), 0) == 0;
}

static bool run_topic_list(struct tool *tool)
{
    const char *order = tool_value(tool, "--sort");
    struct cluster_view view;
    struct listing listing;
    size_t count = 0;
    if (order && strcmp(order, "name") != 0 && strcmp(order, "size") != 0) return TOOL_MISUSED(tool, "--sort takes name or size");
    if (!noun_view_load(tool, &view)) return false;
    struct topic_span *topics = arena_calloc(tool->arena, view.partition_count + 1, sizeof *topics);
    for (size_t i = 0; i < view.partition_count;) {
        topics[count] = view_topic_at(&view, i);
        i += (size_t)topics[count].count;
        count += is_topic_listed(tool, &topics[count]);
    }
    if (order && strcmp(order, "size") == 0) qsort(topics, count, sizeof *topics, compare_topic_sizes);
    listing_begin(&listing, tool,
                  "topic,partition_count:PARTITIONS,replication_factor:REPLICAS,bytes:SIZE,state,offline:,under_replicated:,internal:");
    for (const struct topic_span *topic = topics; topic < topics + count; topic++) {
        listing_text(&listing, topic->at->topic);
        listing_number(&listing, topic->count);
        listing_number(&listing, topic->factor);
        listing_bytes(&listing, topic->bytes);
        listing_text(&listing, topic_state_text(tool->arena, topic));
        listing_number(&listing, topic->offline);
        listing_number(&listing, topic->under_replicated);
        listing_flag(&listing, topic->at->is_internal);
    }
    listing_end(&listing, tool->command.word_count ? "No topic matches." : "There is no topic that you may see.");
    return true;
}

/* ---- partitions ---- */

static bool is_partition_moving(const struct view_partition *partition) { return partition->adding.count + partition->removing.count > 0; }

static struct slice partition_state_text(struct arena *arena, const struct view_partition *partition)
{
    struct names lacking = {.arena = arena};
    if (partition->leader == NO_LEADER) return SLICE_LITERAL("offline");
    for (uint32_t i = 0; i < partition->replicas.count; i++) {
        int32_t id = partition->replicas.ids[i];
        if (!node_ids_contain(partition->isr, id) && !node_ids_contain(partition->adding, id)) NAMES_ADD(&lacking, "%d", id);
    }
    if (lacking.count) return arena_printf(arena, "lacks %s", names_join(&lacking, ","));
    return slice_str(is_partition_moving(partition) ? "moving" : "ok");
}

static void list_partition_cells(struct listing *listing, const struct cluster_view *view, const struct view_partition *partition)
{
    struct arena *arena = listing->tool->arena;
    listing_number(listing, partition->index);
    listing_number(listing, partition->leader);
    listing_ids(listing, ids_of_nodes(arena, partition->replicas));
    listing_ids(listing, ids_of_nodes(arena, partition->isr));
    listing_text(listing, partition_state_text(arena, partition));
    listing_bytes(listing, view_partition_bytes(view, partition));
}

static bool is_partition_wanted(const struct tool *tool, const struct view_partition *partition)
{
    const int64_t *node = tool->user;
    bool is_named = tool->command.word_count == 0;
    for (size_t i = 0; i < tool->command.word_count; i++) is_named |= slice_equal_str(partition->topic, tool->command.words[i]);
    if (!is_named || (*node >= 0 && !node_ids_contain(partition->replicas, (int32_t)*node))) return false;
    return cli_count(&tool->command, PARTITION_FILTERS) == 0 || (tool_has(tool, "--offline") && partition->leader == NO_LEADER) ||
           (tool_has(tool, "--under-replicated") && view_is_under_replicated(partition)) ||
           (tool_has(tool, "--under-min-isr") && (partition->leader == NO_LEADER || (int32_t)partition->isr.count < partition->min_isr)) ||
           (tool_has(tool, "--moving") && is_partition_moving(partition));
}

static bool run_topic_partitions(struct tool *tool)
{
    struct cluster_view view;
    struct listing listing;
    struct topic_span topic;
    if (!noun_view_load(tool, &view)) return false;
    if (tool_has(tool, "--under-min-isr") && !view_load_min_isr(&view)) return TOOL_FAIL(tool, "%s", client_reason(tool->client));
    for (size_t i = 0; i < tool->command.word_count; i++)
        if (!noun_view_find_topic(tool, &view, tool->command.words[i], &topic)) return false;
    listing_begin(&listing, tool, "topic," PARTITION_COLUMNS);
    for (size_t i = 0; i < view.partition_count; i++) {
        if (!is_partition_wanted(tool, &view.partitions[i])) continue;
        listing_text(&listing, view.partitions[i].topic);
        list_partition_cells(&listing, &view, &view.partitions[i]);
    }
    listing_end(&listing, "No partition matches.");
    return true;
}

/* ---- describe ---- */

/* By partition. What a leader does not report stays unknown. */
static const struct group_row *ask_topic_offsets(struct tool *tool, const struct topic_span *topic, int64_t timestamp)
{
    struct group_rows rows = {.arena = tool->arena};
    for (int32_t p = 0; p < topic->count; p++) group_rows_add(&rows, topic->at->topic, topic->at[p].index)->leader = topic->at[p].leader;
    struct progress *progress = progress_begin("asking the leaders of %d partitions", topic->count);
    (void)group_ask_offsets(tool->client, &rows, timestamp);
    progress_end(progress);
    return rows.at;
}

static void print_topic_partitions(struct tool *tool, const struct cluster_view *view, const struct topic_span *topic, bool is_tiered)
{
    static const int64_t TIMESTAMPS[] = {OFFSETS_EARLIEST, OFFSETS_LATEST, OFFSETS_EARLIEST_LOCAL, OFFSETS_LATEST_TIERED};
    const struct group_row *offsets[ARRAY_COUNT(TIMESTAMPS)];
    size_t count = is_tiered ? ARRAY_COUNT(TIMESTAMPS) : 2;
    struct listing listing;
    for (size_t i = 0; i < count; i++) offsets[i] = ask_topic_offsets(tool, topic, TIMESTAMPS[i]);
    listing_begin(&listing, tool,
                  TEXT_OF(tool->arena, PARTITION_COLUMNS ",start_offset:START,end_offset:END%s",
                          is_tiered ? ",local_start_offset:LOCAL-START,last_tiered_offset:LAST-TIERED" : ""));
    for (int32_t p = 0; p < topic->count; p++) {
        list_partition_cells(&listing, view, &topic->at[p]);
        for (size_t i = 0; i < count; i++) listing_number(&listing, offsets[i][p].found);
    }
    listing_end(&listing, NULL);
}

static void begin_described_topic(struct tool *tool, const char *name, const struct topic_span *topic)
{
    struct json *json = &tool->json;
    struct slice size = topic->bytes == VIEW_UNKNOWN ? SLICE_LITERAL("size unknown") : table_bytes(tool->arena, topic->bytes);
    tool_print(tool, "%s: %d partition(s), %d replica(s), %.*s, %.*s\n\n", name, topic->count, topic->factor, SLICE_ARG(size),
               SLICE_ARG(topic_state_text(tool->arena, topic)));
    if (!tool->is_json) return;
    json_begin_object(json, NULL);
    json_put_text(json, "topic", slice_str(name));
    json_put_number(json, "partition_count", topic->count);
    json_put_number(json, "replication_factor", topic->factor);
    json_put_known(json, "bytes", topic->bytes);
    json_put_flag(json, "internal", topic->at->is_internal);
}

/* A user who may only read a topic may not see its settings, and gets the rest. */
static bool describe_named_topic(struct tool *tool, const struct cluster_view *view, const char *name)
{
    struct topic_span topic;
    if (!noun_view_find_topic(tool, view, name, &topic)) return false;
    const struct describe_configs_response_results *settings = config_edit_try_read(tool, CONFIG_RESOURCE_TOPIC, name);
    if (!settings) return false;
    begin_described_topic(tool, name, &topic);
    if (settings->error_code) {
        tool_print(tool, "The settings are not shown: %s\n", tool_error_text(tool, settings->error_code, settings->error_message));
        if (tool->is_json) json_put_text(&tool->json, "settings", SLICE_NULL);
    } else {
        if (tool->is_json) json_begin_array(&tool->json, "settings");
        settings_print(tool, settings, tool_has(tool, "--all"));
        if (tool->is_json) json_end(&tool->json);
    }
    tool_print(tool, "\n");
    if (tool->is_json) json_begin_array(&tool->json, "partitions");
    print_topic_partitions(tool, view, &topic, slice_equal_str(admin_setting_value(settings, "remote.storage.enable"), "true"));
    while (tool->json.depth) json_end(&tool->json);
    return true;
}

static bool run_topic_describe(struct tool *tool)
{
    struct cluster_view view;
    bool is_whole = true;
    if (!noun_view_load(tool, &view)) return false;
    for (size_t i = 0; i < tool->command.word_count; i++) {
        if (i) tool_print(tool, "\n");
        is_whole &= describe_named_topic(tool, &view, tool->command.words[i]);
    }
    return is_whole;
}

int verb_topic_show(int argc, char **argv)
{
    static const struct tool_verb VERBS[] = {
        {{"topic list", "[PATTERN]", "--sort size\n'orders-*' --json",
          "SIZE is that of one replica of each partition, without the object store.\n"},
         run_topic_list},
        {{"topic describe", "TOPIC...", "orders", NULL}, run_topic_describe},
        {{"topic partitions", "[TOPIC]...", "--under-replicated\norders --node 2", NULL}, run_topic_partitions},
    };
    int64_t node = -1;
    struct tool tool = {.user = &node};
    const struct cli_option options[] = {
        {"--all", NULL, "also internal topics; for describe, also default settings", .letter = 'a', .only_with = "list describe"},
        {"--sort", "name|size", "the order; by size the largest comes first", .only_with = "list"},
        {"--offline", NULL, "those without a leader", .only_with = "partitions"},
        {"--under-replicated", NULL, "those with a replica out of sync", .only_with = "partitions"},
        {"--under-min-isr", NULL, "those with fewer in sync than min.insync.replicas", .only_with = "partitions"},
        {"--moving", NULL, "those that are being reassigned", .only_with = "partitions"},
        {"--node", "NODE", "only those with a replica on this broker", .integer = &node, .max = INT32_MAX, .only_with = "partitions"},
        VERB_OPTIONS(tool),
    };
    return TOOL_RUN_VERB(&tool, VERBS, options, argc, argv);
}
