/* Questions about partitions (group_questions.h). */
#include "broker/client/group_questions.h"
#include "proto/codec_build.h"
#include "proto/errors.h"

enum kafka_error group_add_scope(struct client *client, const struct group_scope *scope, struct group_rows *rows)
{
    struct metadata_response_topics *topic;
    for (size_t i = 0; i < scope->count; i++) group_rows_add(rows, scope->topic, scope->partitions[i]);
    if (scope->count) return KAFKA_NONE;
    enum kafka_error error = admin_describe_topic(client, CLIENT_ANY_NODE, scope->topic, &topic);
    if (!topic) return KAFKA_REQUEST_TIMED_OUT;
    for (int32_t p = 0; !error && p < topic->partitions_count; p++)
        group_rows_add(rows, scope->topic, topic->partitions[p].partition_index);
    return error;
}

/* NULL without a response. */
static const struct metadata_response *describe_topics_of_rows(struct client *client, const struct group_rows *rows)
{
    int32_t count = 0;
    struct slice *names = arena_calloc(client_arena(client), rows->count, sizeof *names);
    struct metadata_response *response;
    for (size_t i = 0; i < rows->count; i = group_rows_topic_end(rows, i)) names[count++] = rows->at[i].topic;
    return admin_metadata(client, CLIENT_ANY_NODE, names, count, &response) ? NULL : response;
}

struct group_rows group_find_other_partitions(struct client *client, const struct group_rows *rows)
{
    struct group_rows others = {.arena = client_arena(client)};
    const struct metadata_response *response = rows->count ? describe_topics_of_rows(client, rows) : NULL;
    for (int32_t t = 0; response && t < response->topics_count; t++)
        for (int32_t p = 0; p < response->topics[t].partitions_count; p++) {
            const struct metadata_response_partitions *of = &response->topics[t].partitions[p];
            if (group_rows_find(rows, response->topics[t].name, of->partition_index)) continue;
            group_rows_add(&others, response->topics[t].name, of->partition_index)->leader =
                of->leader_id >= 0 ? of->leader_id : LEADER_NONE;
        }
    group_rows_sort(&others);
    return others;
}

enum kafka_error group_find_leaders(struct client *client, struct group_rows *rows)
{
    for (size_t i = 0; i < rows->count; i++) rows->at[i].leader = LEADER_ABSENT;
    if (rows->count == 0) return KAFKA_NONE;
    const struct metadata_response *response = describe_topics_of_rows(client, rows);
    if (!response) return KAFKA_REQUEST_TIMED_OUT;
    for (int32_t t = 0; t < response->topics_count; t++)
        for (int32_t p = 0; p < response->topics[t].partitions_count; p++) {
            const struct metadata_response_partitions *of = &response->topics[t].partitions[p];
            struct group_row *row = group_rows_find(rows, response->topics[t].name, of->partition_index);
            if (row) row->leader = of->leader_id >= 0 ? of->leader_id : LEADER_NONE;
        }
    return KAFKA_NONE;
}

bool group_reroute(struct client *client, struct group_rows *rows, enum kafka_error error, int64_t began_us)
{
    return kafka_error_is_retriable(error) && client_may_try_again(client, began_us) && !group_find_leaders(client, rows);
}

/* ---- offsets ------------------------------------------------------------------------------------------------------- */

static void take_answers(struct group_rows *rows, const struct list_offsets_response *response)
{
    for (int32_t t = 0; t < response->topics_count; t++)
        for (int32_t p = 0; p < response->topics[t].partitions_count; p++) {
            const struct list_offsets_response_partitions *of = &response->topics[t].partitions[p];
            struct group_row *row = group_rows_find(rows, response->topics[t].name, of->partition_index);
            if (!row) continue;
            row->error = of->error_code;
            row->found = of->error_code ? ROW_UNKNOWN : of->offset;
        }
}

/* Asks about the partitions that this leader still has to answer. */
static void ask_leader(struct client *client, struct group_rows *rows, int32_t leader, int64_t timestamp)
{
    struct list_offsets_request request = {0};
    struct list_offsets_response *response;
    for (size_t i = 0; i < rows->count; i++)
        if (rows->at[i].leader == leader && rows->at[i].error)
            *CODEC_ADD_PARTITION(client_arena(client), &request, list_offsets_request, name, rows->at[i].topic) =
                (struct list_offsets_request_partitions){
                    .partition_index = rows->at[i].partition, .current_leader_epoch = -1, .timestamp = timestamp};
    enum admin_reader reader = rows->is_read_committed ? ADMIN_READ_COMMITTED : ADMIN_READ_UNCOMMITTED;
    if (request.topics_count && !admin_list_offsets(client, leader, request.topics, request.topics_count, reader, &response))
        take_answers(rows, response);
}

enum kafka_error group_ask_offsets(struct client *client, struct group_rows *rows, int64_t timestamp)
{
    size_t node_count = 0;
    const struct client_node *nodes = client_nodes(client, &node_count);
    int64_t began_us = client_now_us(client);
    enum kafka_error error = KAFKA_NONE;
    for (size_t i = 0; i < rows->count; i++) {
        rows->at[i].found = ROW_UNKNOWN;
        rows->at[i].error = KAFKA_NONE;
        if (rows->at[i].leader >= 0) rows->at[i].error = KAFKA_REQUEST_TIMED_OUT;
    }
    do {
        error = KAFKA_NONE;
        for (size_t n = 0; n < node_count; n++) ask_leader(client, rows, nodes[n].id, timestamp);
        for (size_t i = 0; i < rows->count && !error; i++) error = rows->at[i].error;
    } while (group_reroute(client, rows, error, began_us));
    return error;
}

void group_skip_silent_leaders(struct client *client, struct group_rows *rows)
{
    for (size_t i = 0; i < rows->count; i++)
        if (rows->at[i].leader >= 0 && !client_find_node(client, rows->at[i].leader)) rows->at[i].leader = LEADER_NONE;
}

void group_measure_logs(struct client *client, struct group_rows *rows)
{
    group_skip_silent_leaders(client, rows);
    (void)group_ask_offsets(client, rows, OFFSETS_EARLIEST);
    for (size_t i = 0; i < rows->count; i++) {
        rows->at[i].start = rows->at[i].found;
        if (rows->at[i].error) rows->at[i].leader = LEADER_NONE;
    }
    (void)group_ask_offsets(client, rows, OFFSETS_LATEST);
    for (size_t i = 0; i < rows->count; i++) rows->at[i].end = rows->at[i].start == ROW_UNKNOWN ? ROW_UNKNOWN : rows->at[i].found;
}
