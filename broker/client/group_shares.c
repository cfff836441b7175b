/* A share group in the terms of a consumer group (group_questions.h): its start offsets are the committed ones. */
#include "broker/client/client_internal.h"
#include "broker/client/group_questions.h"
#include "proto/codec_build.h"
#include "proto/errors.h"

const struct consumer_group_describe_response_groups *group_convert_shares(struct arena *arena,
                                                                           const struct share_group_describe_response_groups *from)
{
    struct consumer_group_describe_response_groups *to = arena_alloc(arena, sizeof *to);
    *to = (struct consumer_group_describe_response_groups){.group_state = from->group_state,
                                                           .group_epoch = from->group_epoch,
                                                           .assignment_epoch = from->assignment_epoch,
                                                           .assignor_name = from->assignor_name,
                                                           .members = arena_calloc(arena, (size_t)from->members_count, sizeof *to->members),
                                                           .members_count = from->members_count};
    for (int32_t i = 0; i < from->members_count; i++) {
        const struct share_group_describe_response_members *member = &from->members[i];
        int32_t count = member->assignment.topic_partitions_count;
        struct consumer_group_describe_response_topic_partitions *topics = arena_calloc(arena, (size_t)count, sizeof *topics);
        for (int32_t t = 0; t < count; t++) {
            const struct share_group_describe_response_topic_partitions *of = &member->assignment.topic_partitions[t];
            topics[t] = (struct consumer_group_describe_response_topic_partitions){.topic_id = of->topic_id,
                                                                                   .topic_name = of->topic_name,
                                                                                   .partitions = of->partitions,
                                                                                   .partitions_count = of->partitions_count};
        }
        to->members[i] = (struct consumer_group_describe_response_members){.member_id = member->member_id,
                                                                           .member_epoch = member->member_epoch,
                                                                           .client_id = member->client_id,
                                                                           .client_host = member->client_host,
                                                                           .assignment = {topics, count},
                                                                           .target_assignment = {topics, count}};
    }
    return to;
}

enum kafka_error admin_fetch_share_offsets(struct client *client, int32_t node, struct slice group,
                                           struct describe_share_group_offsets_response_groups **out)
{
    struct describe_share_group_offsets_request_groups asked = {.group_id = group, .topics_count = -1};
    struct describe_share_group_offsets_request request = {.groups = &asked, .groups_count = 1};
    const struct describe_share_group_offsets_response *response =
        client_ask_group(client, node, group, REQUEST_DESCRIBE_SHARE_OFFSETS, &request);
    *out = client_error(client) ? NULL : response->groups;
    return client_error(client);
}

/* Such a partition may well have an offset. The errors that are left out mean that it has no state. */
static bool is_share_state_unread(enum kafka_error error)
{
    return error && error != KAFKA_UNKNOWN_TOPIC_OR_PARTITION && error != KAFKA_INVALID_REQUEST;
}

enum kafka_error group_fetch_share_offsets(struct client *client, struct slice group, struct group_rows *rows)
{
    struct describe_share_group_offsets_response_groups *of;
    enum kafka_error error = admin_fetch_share_offsets(client, CLIENT_COORDINATOR, group, &of);
    if (!of) return error;
    for (int32_t t = 0; t < of->topics_count; t++)
        for (int32_t p = 0; p < of->topics[t].partitions_count; p++) {
            const struct describe_share_group_offsets_response_partitions *partition = &of->topics[t].partitions[p];
            if (is_share_state_unread(partition->error_code)) {
                (void)client_judge(client, partition->error_code, SLICE_NULL);
                client_complain(client, "its state for %.*s-%d cannot be read from __share_group_state",
                                SLICE_ARG(of->topics[t].topic_name), partition->partition_index);
                return partition->error_code;
            }
            struct group_row *row = group_rows_add(rows, of->topics[t].topic_name, partition->partition_index);
            if (partition->error_code || partition->start_offset < 0) continue;
            row->committed = partition->start_offset;
            row->share_lag = partition->lag < 0 ? ROW_UNKNOWN : partition->lag;
        }
    return KAFKA_NONE;
}

enum kafka_error admin_send_share_commit(struct client *client, int32_t node, const struct alter_share_group_offsets_request *request)
{
    const struct alter_share_group_offsets_response *altered =
        client_ask_group(client, node, request->group_id, REQUEST_ALTER_SHARE_OFFSETS, request);
    for (int32_t t = 0; altered && t < altered->responses_count; t++)
        CODEC_EACH (partition, &altered->responses[t], partitions)
            if (!client_error(client)) (void)client_judge(client, partition->error_code, partition->error_message);
    return client_error(client);
}

enum kafka_error group_commit_shares(struct client *client, struct slice group, struct group_rows *rows)
{
    struct alter_share_group_offsets_request request = {.group_id = group};
    for (size_t i = 0; i < rows->count; i++)
        *CODEC_ADD_PARTITION(client_arena(client), &request, alter_share_group_offsets_request, topic_name, rows->at[i].topic) =
            (struct alter_share_group_offsets_request_partitions){rows->at[i].partition, rows->at[i].target};
    const struct alter_share_group_offsets_response *altered =
        client_ask_group(client, CLIENT_COORDINATOR, group, REQUEST_ALTER_SHARE_OFFSETS, &request);
    for (int32_t t = 0; altered && t < altered->responses_count; t++)
        for (int32_t p = 0; p < altered->responses[t].partitions_count; p++) {
            const struct alter_share_group_offsets_response_partitions *of = &altered->responses[t].partitions[p];
            struct group_row *row = group_rows_find(rows, altered->responses[t].topic_name, of->partition_index);
            if (row) row->error = of->error_code;
            if (!client_error(client)) (void)client_judge(client, of->error_code, of->error_message);
        }
    return client_error(client);
}

enum kafka_error group_delete_share_offsets(struct client *client, struct slice group, struct group_rows *rows)
{
    struct delete_share_group_offsets_request request = {.group_id = group};
    for (size_t i = 0; i < rows->count; i = group_rows_topic_end(rows, i))
        CODEC_ADD(client_arena(client), &request, topics, delete_share_group_offsets_request_topics)->topic_name = rows->at[i].topic;
    const struct delete_share_group_offsets_response *deleted =
        client_ask_group(client, CLIENT_COORDINATOR, group, REQUEST_DELETE_SHARE_OFFSETS, &request);
    for (int32_t t = 0; deleted && t < deleted->responses_count; t++)
        for (size_t i = 0; i < rows->count; i++)
            if (slice_equal(rows->at[i].topic, deleted->responses[t].topic_name)) rows->at[i].error = deleted->responses[t].error_code;
    return client_error(client);
}
