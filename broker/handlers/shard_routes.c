/* Which shards a request needs, and how their answers become one. See shards.h. Requests that are not named here need only the image or the
 * controller, which every shard has. */
#include "broker/coordinators/share/state_call.h"
#include "broker/coordinators/share/state_wire.h"
#include "broker/coordinators/transactions/txn_coordinator.h"
#include "broker/handlers/shards.h"
#include "common/checked.h"
#include "proto/answer_merge.h"
#include "proto/api.h"

#include <stdlib.h>

/* ---- who has what ---- */

/* These return no shard for what does not exist: any can say that. */

static shard_set owner_of_key(const struct call *call, struct slice topic_name, struct slice key)
{
    const struct image_topic *topic = slice_is_null(key) ? NULL : image_topic_by_name(call_image(call), topic_name);
    return topic ? shard_set_of_owner(call->dispatch, topic->id, partition_of_key(topic, key)) : 0;
}

static shard_set owner_of_group(const struct call *call, struct slice id) { return owner_of_key(call, SLICE_LITERAL(OFFSETS_TOPIC), id); }
static shard_set owner_of_txn(const struct call *call, struct slice id)
{
    return owner_of_key(call, SLICE_LITERAL(TRANSACTIONS_TOPIC), id);
}

/* The partitions of one topic in a request: `count` numbers that lie `stride` bytes apart. */
static shard_set owners_of_partitions(const struct call *call, struct slice name, const void *first, size_t stride, int32_t count)
{
    const struct image_topic *topic = image_topic_by_name(call_image(call), name);
    shard_set owners = 0;
    for (int32_t i = 0; topic && i < count; i++) {
        int32_t partition;
        memcpy(&partition, (const uint8_t *)first + (size_t)i * stride, sizeof partition);
        owners |= shard_set_of_owner(call->dispatch, topic->id, partition);
    }
    return owners;
}

#define OWNERS_OF_ENTRIES(call, name, list, field)                                                                                         \
    (list##_count > 0 ? owners_of_partitions(call, name, &(list)->field, sizeof *(list), list##_count) : 0)
#define OWNERS_OF_NUMBERS(call, name, list) owners_of_partitions(call, name, list, sizeof *(list), list##_count)

static shard_set owners_of_keys(const struct call *call, shard_set (*owner)(const struct call *call, struct slice key),
                                const struct slice *keys, int32_t count)
{
    shard_set owners = 0;
    for (int32_t i = 0; i < count; i++) owners |= owner(call, keys[i]);
    return owners;
}

/* ---- routes ---- */

static shard_set route_by_group(const struct call *call, const void *request)
{
    return owner_of_group(call, codec_find_string(api_request(call->api_key), call->api_version, request, "group_id"));
}

static shard_set route_by_txn(const struct call *call, const void *request)
{
    return owner_of_txn(call, codec_find_string(api_request(call->api_key), call->api_version, request, "transactional_id"));
}

static shard_set route_link_query(const struct call *call, const void *message)
{
    const struct describe_cluster_request *request = message;
    return 1u << (uint32_t)request->skiff_shard % call->dispatch->shard_count;
}

static shard_set route_to_all(const struct call *call, const void *) { return shard_set_of_all(call->dispatch); }

static shard_set route_offset_fetch(const struct call *call, const void *message)
{
    const struct offset_fetch_request *request = message;
    shard_set owners = request->groups_count > 0 ? 0 : owner_of_group(call, request->group_id);
    for (int32_t i = 0; i < request->groups_count; i++) owners |= owner_of_group(call, request->groups[i].group_id);
    return owners;
}

static shard_set route_describe_groups(const struct call *call, const void *message)
{
    const struct describe_groups_request *request = message;
    return owners_of_keys(call, owner_of_group, request->groups, request->groups_count);
}

static shard_set route_consumer_group_describe(const struct call *call, const void *message)
{
    const struct consumer_group_describe_request *request = message;
    return owners_of_keys(call, owner_of_group, request->group_ids, request->group_ids_count);
}

static shard_set route_share_group_describe(const struct call *call, const void *message)
{
    const struct share_group_describe_request *request = message;
    return owners_of_keys(call, owner_of_group, request->group_ids, request->group_ids_count);
}

static shard_set route_streams_group_describe(const struct call *call, const void *message)
{
    const struct streams_group_describe_request *request = message;
    return owners_of_keys(call, owner_of_group, request->group_ids, request->group_ids_count);
}

static shard_set route_share_offsets(const struct call *call, const void *message)
{
    const struct describe_share_group_offsets_request *request = message;
    shard_set owners = 0;
    for (int32_t i = 0; i < request->groups_count; i++) owners |= owner_of_group(call, request->groups[i].group_id);
    return owners;
}

/* One shard has all queues of a group, whichever has their partitions. It must not depend on a topic that may be created meanwhile. */
static shard_set route_to_queues(const struct call *call, const void *request)
{
    struct slice group = codec_find_string(api_request(call->api_key), call->api_version, request, "group_id");
    return group.n > 0 ? 1u << (map_hash(0, group) % call->dispatch->shard_count) : 0;
}

struct state_route {
    const struct call *call;
    const struct image_topic *topic;
    shard_set owners;
};

static void add_state_owner(void *context, struct state_request request)
{
    struct state_route *route = context;
    route->owners |=
        shard_set_of_owner(route->call->dispatch, route->topic->id, partition_of_hash(route->topic, state_key_hash(&request.key)));
    share_progress_deinit(&request.progress);
}

static shard_set route_share_states(const struct call *call, const void *message)
{
    struct state_route route = {call, image_topic_by_name(call_image(call), SLICE_LITERAL(SHARE_STATE_TOPIC)), 0};
    if (route.topic) state_wire_each(call->api_key, message, add_state_owner, &route);
    return route.owners;
}

static shard_set route_delete_groups(const struct call *call, const void *message)
{
    const struct delete_groups_request *request = message;
    return owners_of_keys(call, owner_of_group, request->groups_names, request->groups_names_count);
}

static shard_set route_describe_transactions(const struct call *call, const void *message)
{
    const struct describe_transactions_request *request = message;
    return owners_of_keys(call, owner_of_txn, request->transactional_ids, request->transactional_ids_count);
}

static shard_set route_add_partitions(const struct call *call, const void *message)
{
    const struct add_partitions_to_txn_request *request = message;
    shard_set owners = request->transactions_count > 0 ? 0 : owner_of_txn(call, request->v3_and_below_transactional_id);
    for (int32_t i = 0; i < request->transactions_count; i++) owners |= owner_of_txn(call, request->transactions[i].transactional_id);
    return owners;
}

static shard_set route_list_offsets(const struct call *call, const void *message)
{
    const struct list_offsets_request *request = message;
    shard_set owners = 0;
    for (int32_t t = 0; t < request->topics_count; t++)
        owners |= OWNERS_OF_ENTRIES(call, request->topics[t].name, request->topics[t].partitions, partition_index);
    return owners;
}

static shard_set route_epoch_ends(const struct call *call, const void *message)
{
    const struct offset_for_leader_epoch_request *request = message;
    shard_set owners = 0;
    for (int32_t t = 0; t < request->topics_count; t++)
        owners |= OWNERS_OF_ENTRIES(call, request->topics[t].topic, request->topics[t].partitions, partition);
    return owners;
}

static shard_set route_delete_records(const struct call *call, const void *message)
{
    const struct delete_records_request *request = message;
    shard_set owners = 0;
    for (int32_t t = 0; t < request->topics_count; t++)
        owners |= OWNERS_OF_ENTRIES(call, request->topics[t].name, request->topics[t].partitions, partition_index);
    return owners;
}

static shard_set route_describe_producers(const struct call *call, const void *message)
{
    const struct describe_producers_request *request = message;
    shard_set owners = 0;
    for (int32_t t = 0; t < request->topics_count; t++)
        owners |= OWNERS_OF_NUMBERS(call, request->topics[t].name, request->topics[t].partition_indexes);
    return owners;
}

static shard_set route_markers(const struct call *call, const void *message)
{
    const struct write_txn_markers_request *request = message;
    shard_set owners = 0;
    for (int32_t i = 0; i < request->markers_count; i++)
        for (int32_t t = 0; t < request->markers[i].topics_count; t++)
            owners |= OWNERS_OF_NUMBERS(call, request->markers[i].topics[t].name, request->markers[i].topics[t].partition_indexes);
    return owners;
}

/* ---- answers that are not one entry for each thing in the request ---- */

static void *join_lists(struct call *call, const void *first, int32_t *count, const void *second, int32_t second_count, size_t size)
{
    size_t before = (size_t)*count * size;
    uint8_t *joined = arena_calloc(&call->arena, (size_t)*count + (size_t)second_count, size);
    if (*count > 0) memcpy(joined, first, before);
    if (second_count > 0) memcpy(joined + before, second, (size_t)second_count * size);
    *count += second_count;
    return joined;
}
#define APPEND_LIST(call, into, from) ((into) = join_lists(call, into, &into##_count, from, from##_count, sizeof *(into)))

static void merge_listed_groups(struct call *call, void *ours, const void *theirs)
{
    struct list_groups_response *into = ours;
    const struct list_groups_response *from = theirs;
    if (from->error_code) *into = *from;
    if (!into->error_code) APPEND_LIST(call, into->groups, from->groups);
}

static void merge_listed_transactions(struct call *call, void *ours, const void *theirs)
{
    struct list_transactions_response *into = ours;
    const struct list_transactions_response *from = theirs;
    if (from->error_code) *into = *from;
    if (into->error_code) return;
    APPEND_LIST(call, into->transaction_states, from->transaction_states);
    APPEND_LIST(call, into->skiff_offices, from->skiff_offices);
}

static int compare_stored_logs(const void *left, const void *right)
{
    const struct describe_log_dirs_response_partitions *a = left, *b = right;
    return (a->partition_index > b->partition_index) - (a->partition_index < b->partition_index);
}

static void merge_log_dir(struct call *call, struct describe_log_dirs_response_results *into,
                          const struct describe_log_dirs_response_results *from)
{
    int32_t kept = into->topics_count;
    LOCAL_MAP(by_name, image_seed(call_image(call)));
    APPEND_LIST(call, into->topics, from->topics);
    for (int32_t t = 0; t < kept; t++) map_put(&by_name, into->topics[t].name, &into->topics[t]);
    for (int32_t t = 0; t < from->topics_count; t++) {
        struct describe_log_dirs_response_topics *known = map_get(&by_name, from->topics[t].name);
        if (!known) {
            into->topics[kept++] = from->topics[t];
            continue;
        }
        APPEND_LIST(call, known->partitions, from->topics[t].partitions);
        qsort(known->partitions, (size_t)known->partitions_count, sizeof *known->partitions, compare_stored_logs);
    }
    into->topics_count = kept;
}

/* A directory counts as failed as soon as one shard has found that. */
static void merge_log_dirs(struct call *call, void *ours, const void *theirs)
{
    struct describe_log_dirs_response *into = ours;
    const struct describe_log_dirs_response *from = theirs;
    if (from->results_count < into->results_count) *into = *from; /* a denial */
    for (int32_t d = 0; from->results != into->results && d < into->results_count; d++) {
        if (from->results[d].error_code) into->results[d] = from->results[d];
        if (!into->results[d].error_code) merge_log_dir(call, &into->results[d], &from->results[d]);
    }
}

static void merge_node_reports(struct call *call, void *ours, const void *theirs)
{
    struct api_versions_response *into = ours;
    const struct api_versions_response *from = theirs;
    APPEND_LIST(call, into->skiff_busy_percents, from->skiff_busy_percents);
    APPEND_LIST(call, into->skiff_connections, from->skiff_connections);
    into->skiff_connection_count += from->skiff_connection_count;
    APPEND_LIST(call, into->skiff_history, from->skiff_history);
    into->skiff_history_is_partial |= from->skiff_history_is_partial;
    into->skiff_records_in += from->skiff_records_in;
    into->skiff_bytes_in += from->skiff_bytes_in;
    into->skiff_bytes_out += from->skiff_bytes_out;
    into->skiff_store_failing_seconds = max_i32(into->skiff_store_failing_seconds, from->skiff_store_failing_seconds);
    into->skiff_store_access = max_i32(into->skiff_store_access, from->skiff_store_access);
    into->skiff_store_traits |= from->skiff_store_traits;
    into->skiff_stalled_log_dirs = max_i32(into->skiff_stalled_log_dirs, from->skiff_stalled_log_dirs);
    into->skiff_is_short_of_space |= from->skiff_is_short_of_space;
    into->skiff_damaged_replicas += from->skiff_damaged_replicas;
    into->skiff_set_aside_logs += from->skiff_set_aside_logs;
    into->skiff_unconfirmed_tails += from->skiff_unconfirmed_tails;
    into->skiff_stuck_transactions += from->skiff_stuck_transactions;
    into->skiff_table_partitions_behind += from->skiff_table_partitions_behind;
    into->skiff_waiting_dead_letters += from->skiff_waiting_dead_letters;
    into->skiff_flush_us = max_i64(into->skiff_flush_us, from->skiff_flush_us);
    for (int32_t i = 0; i < min_i32(into->skiff_limits_count, from->skiff_limits_count); i++)
        into->skiff_limits[i].percent_used = max_i32(into->skiff_limits[i].percent_used, from->skiff_limits[i].percent_used);
    /* All shards look at the same file systems, but not at the same moment. */
    if (from->skiff_full_log_dirs_count <= into->skiff_full_log_dirs_count) return;
    into->skiff_full_log_dirs = from->skiff_full_log_dirs;
    into->skiff_full_log_dirs_count = from->skiff_full_log_dirs_count;
}

/* ---- the table ---- */

static const struct {
    shard_set (*route)(const struct call *call, const void *request);
    void (*merge)(struct call *call, void *into, const void *from); /* NULL: answer_merge() */
} SHARD_ROUTES[API_INDEX_COUNT] = {
    [API_OFFSET_COMMIT] = {route_by_group, NULL},
    [API_OFFSET_DELETE] = {route_by_group, NULL},
    [API_TXN_OFFSET_COMMIT] = {route_by_group, NULL},
    [API_JOIN_GROUP] = {route_by_group, NULL},
    [API_SYNC_GROUP] = {route_by_group, NULL},
    [API_HEARTBEAT] = {route_by_group, NULL},
    [API_LEAVE_GROUP] = {route_by_group, NULL},
    [API_CONSUMER_GROUP_HEARTBEAT] = {route_by_group, NULL},
    [API_OFFSET_FETCH] = {route_offset_fetch, NULL},
    [API_DESCRIBE_GROUPS] = {route_describe_groups, NULL},
    [API_CONSUMER_GROUP_DESCRIBE] = {route_consumer_group_describe, NULL},
    [API_DELETE_GROUPS] = {route_delete_groups, NULL},
    [API_LIST_GROUPS] = {route_to_all, merge_listed_groups},
    [API_SHARE_GROUP_HEARTBEAT] = {route_by_group, NULL},
    [API_SHARE_GROUP_DESCRIBE] = {route_share_group_describe, NULL},
    [API_STREAMS_GROUP_HEARTBEAT] = {route_by_group, NULL},
    [API_STREAMS_GROUP_DESCRIBE] = {route_streams_group_describe, NULL},
    [API_DESCRIBE_SHARE_GROUP_OFFSETS] = {route_share_offsets, NULL},
    [API_ALTER_SHARE_GROUP_OFFSETS] = {route_by_group, NULL},
    [API_DELETE_SHARE_GROUP_OFFSETS] = {route_by_group, NULL},
    [API_SHARE_FETCH] = {route_to_queues, NULL},
    [API_SHARE_ACKNOWLEDGE] = {route_to_queues, NULL},
    [API_INITIALIZE_SHARE_GROUP_STATE] = {route_share_states, NULL},
    [API_READ_SHARE_GROUP_STATE] = {route_share_states, NULL},
    [API_WRITE_SHARE_GROUP_STATE] = {route_share_states, NULL},
    [API_DELETE_SHARE_GROUP_STATE] = {route_share_states, NULL},
    [API_READ_SHARE_GROUP_STATE_SUMMARY] = {route_share_states, NULL},
    [API_INIT_PRODUCER_ID] = {route_by_txn, NULL},
    [API_ADD_OFFSETS_TO_TXN] = {route_by_txn, NULL},
    [API_END_TXN] = {route_by_txn, NULL},
    [API_ADD_PARTITIONS_TO_TXN] = {route_add_partitions, NULL},
    [API_DESCRIBE_TRANSACTIONS] = {route_describe_transactions, NULL},
    [API_LIST_TRANSACTIONS] = {route_to_all, merge_listed_transactions},
    [API_WRITE_TXN_MARKERS] = {route_markers, NULL},
    [API_LIST_OFFSETS] = {route_list_offsets, NULL},
    [API_OFFSET_FOR_LEADER_EPOCH] = {route_epoch_ends, NULL},
    [API_DELETE_RECORDS] = {route_delete_records, NULL},
    [API_DESCRIBE_PRODUCERS] = {route_describe_producers, NULL},
    [API_ALTER_REPLICA_LOG_DIRS] = {route_to_all, NULL}, /* it may name a replica that is still to come */
    [API_DESCRIBE_LOG_DIRS] = {route_to_all, merge_log_dirs},
    [API_INDEX(PRIVATE_API_NODE_FACTS)] = {route_to_all, merge_node_reports},
    [API_INDEX(PRIVATE_API_LIST_CONNECTIONS)] = {route_to_all, merge_node_reports},
    [API_INDEX(PRIVATE_API_READ_HISTORY)] = {route_to_all, merge_node_reports},
    [API_INDEX(PRIVATE_API_QUERY_LINKS)] = {route_link_query, NULL},
};

shard_set shard_route(const struct call *call, const void *request)
{
    int row = API_INDEX(call->handler->api_key);
    shard_set shards = SHARD_ROUTES[row].route ? SHARD_ROUTES[row].route(call, request) : 0;
    return shards ? shards : shard_set_of_home(call->dispatch);
}

void shard_merge(struct call *call, void *into, const void *from)
{
    int row = API_INDEX(call->handler->api_key);
    if (SHARD_ROUTES[row].merge)
        SHARD_ROUTES[row].merge(call, into, from);
    else
        answer_merge(call->api_key, call->api_version, into, from);
}
