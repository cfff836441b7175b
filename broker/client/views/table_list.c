#include "broker/client/views/table_list.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/map.h"
#include "common/str.h"

#include <stdlib.h>
#include <time.h>

#define TOPICS_PER_REQUEST 1000
#define STUCK_MS           300000

ORDER_BY(compare_listed_tables, listed_table, topic)

/* ---- which topics have one ---- */

bool table_list_has_warehouse(struct client *client)
{
    static const char *const PLACES[] = {"iceberg.warehouse", "iceberg.catalog.uri"};
    int32_t node = client_any_node(client);
    struct slice value = SLICE_NULL, id = arena_printf(client_arena(client), "%d", node);
    for (size_t i = 0; i < ARRAY_COUNT(PLACES) && value.n == 0; i++) {
        if (admin_read_setting(client, node, CONFIG_RESOURCE_BROKER, id, PLACES[i], &value)) return false;
    }
    return value.n > 0;
}

/* A topic whose settings may not be read counts as having none. */
static enum kafka_error read_table_modes(struct client *client, struct listed_table *all, int32_t count, struct map *by_name)
{
    struct slice *names = arena_calloc(client_arena(client), (size_t)count, sizeof *names);
    for (int32_t i = 0; i < count; i++) names[i] = all[i].topic;
    for (int32_t first = 0; first < count; first += TOPICS_PER_REQUEST) {
        struct admin_configs_query query = {CONFIG_RESOURCE_TOPIC, names + first, min_i32(count - first, TOPICS_PER_REQUEST),
                                            "iceberg.mode", false};
        struct describe_configs_response *response = NULL;
        enum kafka_error error = admin_describe_configs(client, CLIENT_ANY_NODE, query, &response);
        if (!response) return error;
        for (const struct describe_configs_response_results *result = response->results; result < response->results + query.count;
             result++) {
            struct listed_table *table = map_get(by_name, result->resource_name);
            if (table) table->is_mode_known = !result->error_code;
            if (table && result->configs_count == 1 && result->configs->value.p)
                table->mode = table_mode_parse(str_trim(result->configs->value));
        }
    }
    return KAFKA_NONE;
}

/* A group marks its topic by a lag of 0. A broker that does not answer only hides tables that no node writes. */
static void find_table_groups(struct client *client, struct map *by_name)
{
    size_t node_count = 0, skipped = strlen(TABLE_GROUP_PREFIX);
    for (size_t i = 0; client_nodes(client, &node_count) && i < node_count; i++) {
        struct list_groups_response *response = NULL;
        if (admin_list_groups(client, client_nodes(client, &node_count)[i].id, &response)) continue;
        for (int32_t at = 0; at < response->groups_count; at++) {
            struct slice id = response->groups[at].group_id;
            struct listed_table *table =
                str_begins_with(id, TABLE_GROUP_PREFIX) ? map_get(by_name, slice_make(id.p + skipped, id.n - skipped)) : NULL;
            if (table) table->lag = 0;
        }
    }
}

/* ---- one table ---- */

static int64_t measure_lag(struct client *client, const struct metadata_response_topics *topic, const int64_t *offsets)
{
    struct list_offsets_request_partitions *asked = arena_calloc(client_arena(client), (size_t)topic->partitions_count, sizeof *asked);
    int64_t lag = 0;
    int32_t answered = 0;
    size_t node_count = 0;
    for (size_t i = 0; client_nodes(client, &node_count) && i < node_count; i++) {
        int32_t node = client_nodes(client, &node_count)[i].id;
        struct list_offsets_request_topics request = {.name = topic->name, .partitions = asked};
        struct list_offsets_response *response = NULL;
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            if (topic->partitions[p].leader_id != node) continue;
            asked[request.partitions_count++] = (struct list_offsets_request_partitions){
                .partition_index = topic->partitions[p].partition_index, .current_leader_epoch = -1, .timestamp = OFFSETS_LATEST};
        }
        if (request.partitions_count == 0) continue;
        if (admin_list_offsets(client, node, &request, 1, ADMIN_READ_COMMITTED, &response) || response->topics_count != 1) return -1;
        for (int32_t p = 0; p < response->topics->partitions_count; p++, answered++) {
            const struct list_offsets_response_partitions *end = &response->topics->partitions[p];
            if (end->error_code || end->partition_index < 0 || end->partition_index >= topic->partitions_count) return -1;
            lag = saturating_add_i64(lag, max_i64(end->offset, offsets[end->partition_index]) - offsets[end->partition_index]);
        }
    }
    return answered == topic->partitions_count ? lag : -1;
}

static void judge_table(struct arena *arena, struct listed_table *table, int64_t now_ms)
{
    struct table_status *status = &table->status;
    int64_t stuck_ms = table_status_stuck_ms(status, now_ms, now_ms);
    table->is_stuck = status->condition == TABLE_STOPPED || stuck_ms >= STUCK_MS;
    if (status->condition > TABLE_RUNNING) {
        table->trouble = ARENA_TEXT(arena, "the table is %s: %.*s", table_condition_names[status->condition], SLICE_ARG(status->reason));
    } else if (status->condition == TABLE_UNKNOWN) {
        table->trouble = "no writer has reported yet. If that stays so, see the log of the node that leads partition 0";
    } else if (stuck_ms > 0) {
        status->condition = TABLE_UNKNOWN;
        table->trouble =
            ARENA_TEXT(arena, "its writer has not reported for %lld minutes: %s", (long long)stuck_ms / 60000,
                       table->mode == TABLE_OFF ? "start it again, or delete its group" : "see the log of the node that leads partition 0");
    }
    if (table_status_has_recent_gap(status, now_ms)) table->gap = table_status_explain_gap(status, arena);
}

static enum kafka_error read_table_report(struct client *client, const struct metadata_response_topics *topic, bool is_thorough,
                                          struct listed_table *table)
{
    struct arena *arena = client_arena(client);
    struct offset_fetch_response_groups *group = NULL;
    int64_t *offsets = arena_calloc(arena, (size_t)topic->partitions_count, sizeof *offsets);
    enum kafka_error error =
        admin_fetch_offsets(client, CLIENT_COORDINATOR, arena_printf(arena, TABLE_GROUP_PREFIX "%.*s", SLICE_ARG(topic->name)), &group);
    table->lag = -1;
    table->is_denied = error == KAFKA_GROUP_AUTHORIZATION_FAILED;
    if (table->is_denied) table->trouble = "its status needs Describe on the group " TABLE_GROUP_PREFIX "TOPIC";
    if (table->is_denied) return KAFKA_NONE;
    if (error) return error;
    for (int32_t i = 0; i < group->topics_count; i++) {
        for (int32_t p = 0; slice_equal(group->topics[i].name, topic->name) && p < group->topics[i].partitions_count; p++) {
            const struct offset_fetch_response_groups_topics_partitions *own = &group->topics[i].partitions[p];
            if (own->partition_index >= 0 && own->partition_index < topic->partitions_count)
                offsets[own->partition_index] = max_i64(own->committed_offset, 0);
            if (own->partition_index == 0) table->status = table_status_decode(own->metadata);
        }
    }
    if (is_thorough && table->status.rows >= 0 && table->status.condition != TABLE_STOPPED)
        table->lag = measure_lag(client, topic, offsets);
    judge_table(arena, table, (int64_t)time(NULL) * 1000);
    return KAFKA_NONE;
}

enum kafka_error table_list_load(struct client *client, struct slice topic, bool is_thorough, struct listed_table **tables, size_t *count)
{
    struct metadata_response *metadata = NULL;
    enum kafka_error error = admin_metadata(client, CLIENT_ANY_NODE, topic.p ? &topic : NULL, topic.p ? 1 : ADMIN_ALL, &metadata);
    *count = 0;
    if (!error && topic.p && metadata->topics_count == 1) error = client_judge(client, metadata->topics->error_code, SLICE_NULL);
    if (error) return error;
    struct listed_table *all = *tables = arena_calloc(client_arena(client), (size_t)metadata->topics_count, sizeof *all);
    LOCAL_MAP(by_name, 0);
    for (int32_t i = 0; i < metadata->topics_count; i++) {
        all[i] = (struct listed_table){metadata->topics[i].name, TABLE_OFF, TABLE_STATUS_UNKNOWN, .lag = -1};
        if (!map_get(&by_name, all[i].topic)) map_put(&by_name, all[i].topic, &all[i]);
    }
    error = read_table_modes(client, all, metadata->topics_count, &by_name);
    if (!error && is_thorough) find_table_groups(client, &by_name);
    for (int32_t i = 0; !error && i < metadata->topics_count; i++) {
        if (all[i].mode == TABLE_OFF && all[i].lag < 0) continue;
        error = read_table_report(client, &metadata->topics[i], is_thorough, &all[i]);
        bool is_switched_off = all[i].is_mode_known && all[i].mode == TABLE_OFF && all[i].status.writer_node >= 0;
        if (!is_switched_off) all[(*count)++] = all[i];
    }
    qsort(all, *count, sizeof *all, compare_listed_tables);
    if (error) return error;
    return client_judge(client, KAFKA_NONE, SLICE_NULL);
}
