/* Questions to coordinators (group_questions.h). */
#include "broker/client/group_questions.h"
#include "common/assert.h"
#include "proto/api.h"
#include "proto/codec.h"
#include "proto/errors.h"

#include <stdlib.h>

#define FIND_VERSION           3
#define LIST_VERSION           5
#define DESCRIBE_VERSION       6
#define CONSUMER_VERSION       1 /* ConsumerGroupDescribe */
#define FETCH_OFFSETS_VERSION  9
#define COMMIT_VERSION         9
#define DELETE_VERSION         2
#define DELETE_OFFSETS_VERSION 0

/* A question to the coordinator of a group: its request, and what to do with the answer. The result is the error of the group. */
struct group_question {
    int16_t api_key, version;
    const void *request;
    int16_t (*take)(void *context, const void *response);
    void *context;
};

static bool is_passing(int16_t error)
{
    return error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS || error == KAFKA_COORDINATOR_NOT_AVAILABLE || error == KAFKA_NOT_COORDINATOR;
}

static int16_t find_coordinator(struct client *client, struct slice group, int try_number, int32_t *coordinator)
{
    size_t count = 0;
    const struct client_node *nodes = client_nodes(client, &count);
    struct find_coordinator_request request;
    codec_set_defaults(KMSG_FIND_COORDINATOR_REQUEST, &request);
    request.key = group;
    if (count == 0) return KAFKA_COORDINATOR_NOT_AVAILABLE;
    const struct find_coordinator_response *response =
        client_ask(client, nodes[(size_t)try_number % count].id, API_FIND_COORDINATOR, FIND_VERSION, &request);
    if (response && response->error_code == KAFKA_GROUP_AUTHORIZATION_FAILED) return response->error_code;
    if (response && response->error_code)
        client_complain(client, "nobody coordinates the group: %s", kafka_error_message(response->error_code));
    if (!response || response->error_code) return KAFKA_COORDINATOR_NOT_AVAILABLE;
    *coordinator = response->node_id;
    return KAFKA_NONE;
}

static int16_t ask_coordinator(struct client *client, struct slice group, const struct group_question *question, int32_t *coordinator)
{
    int64_t began_us = client_now_us(client);
    int16_t error = KAFKA_COORDINATOR_NOT_AVAILABLE;
    for (int i = 0; is_passing(error) && (i == 0 || client_may_try_again(client, began_us)); i++) {
        if ((error = find_coordinator(client, group, i, coordinator))) continue;
        const void *response = client_ask(client, *coordinator, question->api_key, question->version, question->request);
        error = KAFKA_COORDINATOR_NOT_AVAILABLE;
        if (response) error = question->take(question->context, response);
    }
    return error;
}

/* ---- which groups there are ---------------------------------------------------------------------------------------- */

static int compare_listings(const void *a, const void *b)
{
    return slice_compare(((const struct group_listing *)a)->group, ((const struct group_listing *)b)->group);
}

static const struct list_groups_response *ask_groups(struct client *client, int32_t node)
{
    struct list_groups_request request = {0};
    int64_t began_us = client_now_us(client);
    const struct list_groups_response *response = client_ask(client, node, API_LIST_GROUPS, LIST_VERSION, &request);
    while (response && is_passing(response->error_code) && client_may_try_again(client, began_us))
        response = client_ask(client, node, API_LIST_GROUPS, LIST_VERSION, &request);
    if (response && response->error_code) client_complain(client, "broker %d: %s", node, kafka_error_message(response->error_code));
    return response && !response->error_code ? response : NULL;
}

static void add_listings(struct client *client, const struct list_groups_response *response, struct group_listing **listings, size_t *count)
{
    size_t added = (size_t)response->groups_count;
    struct group_listing *all = arena_calloc(client_arena(client), *count + added, sizeof *all);
    if (*count) memcpy(all, *listings, *count * sizeof *all);
    for (size_t i = 0; i < added; i++) {
        const struct list_groups_response_groups *of = &response->groups[i];
        all[*count + i] = (struct group_listing){of->group_id, of->protocol_type, of->group_state, of->group_type};
    }
    *listings = all;
    *count += added;
}

bool group_list(struct client *client, struct group_listing **listings, size_t *count)
{
    size_t node_count = 0;
    const struct client_node *nodes = client_nodes(client, &node_count);
    bool is_whole = true;
    *count = 0;
    for (size_t n = 0; n < node_count; n++) {
        const struct list_groups_response *response = ask_groups(client, nodes[n].id);
        is_whole &= response != NULL;
        if (response) add_listings(client, response, listings, count);
    }
    if (*count) qsort(*listings, *count, sizeof **listings, compare_listings);
    return is_whole;
}

/* ---- one group ----------------------------------------------------------------------------------------------------- */

static int16_t take_description(void *context, const void *response)
{
    const struct describe_groups_response *described = response;
    if (described->groups_count != 1) return KAFKA_UNKNOWN_SERVER_ERROR;
    *(const struct describe_groups_response_groups **)context = &described->groups[0];
    return described->groups[0].error_code;
}

static int16_t take_consumer_description(void *context, const void *response)
{
    const struct consumer_group_describe_response *described = response;
    if (described->groups_count != 1) return KAFKA_UNKNOWN_SERVER_ERROR;
    *(const struct consumer_group_describe_response_groups **)context = &described->groups[0];
    return described->groups[0].error_code;
}

static int16_t take_streams_description(void *context, const void *response)
{
    const struct streams_group_describe_response *described = response;
    if (described->groups_count != 1) return KAFKA_UNKNOWN_SERVER_ERROR;
    *(const struct streams_group_describe_response_groups **)context = &described->groups[0];
    return described->groups[0].error_code;
}

static int compare_assigned_topics(const void *left, const void *right)
{
    const struct consumer_protocol_assignment_assigned_partitions *a = left, *b = right;
    return slice_compare(a->topic, b->topic);
}

const struct consumer_protocol_assignment *group_convert_assignment(struct arena *arena,
                                                                    const struct consumer_group_describe_response_assignment *from)
{
    struct consumer_protocol_assignment *to = arena_alloc(arena, sizeof *to);
    size_t count = (size_t)from->topic_partitions_count;
    to->assigned_partitions = arena_calloc(arena, count, sizeof *to->assigned_partitions);
    to->assigned_partitions_count = from->topic_partitions_count;
    for (size_t i = 0; i < count; i++) {
        const struct consumer_group_describe_response_topic_partitions *of = &from->topic_partitions[i];
        to->assigned_partitions[i] =
            (struct consumer_protocol_assignment_assigned_partitions){of->topic_name, of->partitions, of->partitions_count};
    }
    qsort(to->assigned_partitions, count, sizeof *to->assigned_partitions, compare_assigned_topics);
    return to;
}

static struct describe_groups_response_members as_classic_member(struct arena *arena,
                                                                 const struct consumer_group_describe_response_members *from)
{
    struct describe_groups_response_members to = {.member_id = from->member_id,
                                                  .group_instance_id = from->instance_id,
                                                  .client_id = from->client_id,
                                                  .client_host = from->client_host};
    struct writer w;
    writer_init(&w, 128);
    writer_i16(&w, 0);
    if (codec_encode(KMSG_CONSUMER_PROTOCOL_ASSIGNMENT, 0, group_convert_assignment(arena, &from->assignment), &w) == ERR_OK)
        to.member_assignment = arena_copy(arena, writer_slice(&w));
    writer_deinit(&w);
    return to;
}

/* Returns `otherwise` if it is no streams group either. */
static int16_t describe_as_streams_group(struct client *client, struct slice name, int16_t otherwise, struct group_description *out)
{
    const struct streams_group_describe_response_groups *streams = NULL;
    struct streams_group_describe_request request = {.group_ids = &name, .group_ids_count = 1};
    struct group_question question = {API_STREAMS_GROUP_DESCRIBE, 0, &request, take_streams_description, &streams};
    int16_t error = ask_coordinator(client, name, &question, &out->coordinator);
    if (error == KAFKA_UNSUPPORTED_VERSION || error == KAFKA_GROUP_ID_NOT_FOUND) return otherwise;
    if (error) return error;
    ASSERT(streams != NULL);
    out->consumer = group_convert_streams(client, streams);
    return KAFKA_NONE;
}

/* The answer to DescribeGroups has brought the reasons of the group's rebalances, which stay. */
static int16_t describe_as_consumer_group(struct client *client, struct slice name, struct group_description *out)
{
    struct arena *arena = client_arena(client);
    struct consumer_group_describe_request request = {.group_ids = &name, .group_ids_count = 1};
    struct group_question question = {API_CONSUMER_GROUP_DESCRIBE, CONSUMER_VERSION, &request, take_consumer_description, &out->consumer};
    int16_t error = ask_coordinator(client, name, &question, &out->coordinator);
    bool is_streams = error == KAFKA_GROUP_ID_NOT_FOUND || error == KAFKA_UNSUPPORTED_VERSION;
    if (is_streams) error = describe_as_streams_group(client, name, error, out);
    if (error) return error;
    ASSERT(out->consumer != NULL);
    struct describe_groups_response_groups *group = arena_alloc(arena, sizeof *group);
    *group = *out->group;
    group->group_state = out->consumer->group_state;
    group->protocol_type = slice_str(is_streams ? "streams" : "consumer");
    group->protocol_data = out->consumer->assignor_name;
    group->members_count = out->consumer->members_count;
    group->members = arena_calloc(arena, (size_t)group->members_count, sizeof *group->members);
    for (int32_t i = 0; i < group->members_count; i++) group->members[i] = as_classic_member(arena, &out->consumer->members[i]);
    out->group = group;
    return KAFKA_NONE;
}

/* Only the message tells such a group from a missing one. A broker that says this also serves ConsumerGroupDescribe. */
static bool is_of_other_kind(const struct describe_groups_response_groups *group)
{
    struct slice end = SLICE_LITERAL("is not a classic group."), message = group->error_message;
    return message.n >= end.n && slice_equal(slice_make(message.p + message.n - end.n, end.n), end);
}

int16_t group_describe(struct client *client, struct slice group, struct group_description *out)
{
    struct describe_groups_request request;
    struct group_question question = {API_DESCRIBE_GROUPS, DESCRIBE_VERSION, &request, take_description, &out->group};
    codec_set_defaults(KMSG_DESCRIBE_GROUPS_REQUEST, &request);
    request.groups = &group;
    request.groups_count = 1;
    request.include_rebalance_reasons = true;
    *out = (struct group_description){.coordinator = -1};
    int16_t error = ask_coordinator(client, group, &question, &out->coordinator);
    if (error && error != KAFKA_GROUP_ID_NOT_FOUND) return error;
    ASSERT(out->group != NULL);
    if (error && is_of_other_kind(out->group)) return describe_as_consumer_group(client, group, out);
    return error || slice_equal_str(out->group->group_state, "Dead") ? KAFKA_GROUP_ID_NOT_FOUND : KAFKA_NONE;
}

static int16_t take_offsets(void *context, const void *response)
{
    const struct offset_fetch_response *fetched = response;
    if (fetched->groups_count != 1) return KAFKA_UNKNOWN_SERVER_ERROR;
    if (fetched->groups[0].error_code) return fetched->groups[0].error_code;
    for (int32_t t = 0; t < fetched->groups[0].topics_count; t++) {
        const struct offset_fetch_response_groups_topics *of = &fetched->groups[0].topics[t];
        for (int32_t p = 0; p < of->partitions_count; p++) {
            if (of->partitions[p].committed_offset < 0) continue;
            struct group_row *row = group_rows_add(context, of->name, of->partitions[p].partition_index);
            row->committed = of->partitions[p].committed_offset;
            row->committed_epoch = of->partitions[p].committed_leader_epoch;
        }
    }
    return KAFKA_NONE;
}

int16_t group_fetch_offsets(struct client *client, struct slice group, struct group_rows *rows)
{
    struct offset_fetch_request request;
    struct offset_fetch_request_groups asked = {.group_id = group, .member_epoch = -1, .topics_count = -1};
    struct group_question question = {API_OFFSET_FETCH, FETCH_OFFSETS_VERSION, &request, take_offsets, rows};
    int32_t coordinator = -1;
    codec_set_defaults(KMSG_OFFSET_FETCH_REQUEST, &request);
    request.groups = &asked;
    request.groups_count = 1;
    return ask_coordinator(client, group, &question, &coordinator);
}

/* ---- changing it --------------------------------------------------------------------------------------------------- */

/* A coordinator that is moving reports that for each partition, so the first error counts for the group. */
static int16_t take_commit(void *context, const void *response)
{
    const struct offset_commit_response *committed = response;
    int16_t first = KAFKA_NONE;
    for (int32_t t = 0; t < committed->topics_count; t++)
        for (int32_t p = 0; p < committed->topics[t].partitions_count; p++) {
            int16_t error = committed->topics[t].partitions[p].error_code;
            struct group_row *row = group_rows_find(context, committed->topics[t].name, committed->topics[t].partitions[p].partition_index);
            if (row) row->error = error;
            if (!first) first = error;
        }
    return first;
}

int16_t group_commit(struct client *client, struct slice group, struct group_rows *rows)
{
    struct arena *arena = client_arena(client);
    struct offset_commit_request request;
    struct group_question question = {API_OFFSET_COMMIT, COMMIT_VERSION, &request, take_commit, rows};
    int32_t coordinator = -1;
    codec_set_defaults(KMSG_OFFSET_COMMIT_REQUEST, &request);
    request.group_id = group;
    request.topics = CODEC_NEW(arena, offset_commit_request_topics, group_rows_topic_count(rows));
    for (size_t i = 0, end = 0; i < rows->count; i = end) {
        end = group_rows_topic_end(rows, i);
        struct offset_commit_request_topics *topic = &request.topics[request.topics_count++];
        topic->name = rows->at[i].topic;
        topic->partitions = CODEC_NEW(arena, offset_commit_request_partitions, end - i);
        for (size_t k = i; k < end; k++) {
            struct offset_commit_request_partitions *partition = &topic->partitions[topic->partitions_count++];
            partition->partition_index = rows->at[k].partition;
            partition->committed_offset = rows->at[k].target;
            partition->committed_metadata = SLICE_LITERAL("");
        }
    }
    return ask_coordinator(client, group, &question, &coordinator);
}

static int16_t take_deletion(void *context, const void *response)
{
    const struct delete_groups_response *deleted = response;
    (void)context;
    if (deleted->results_count != 1) return KAFKA_UNKNOWN_SERVER_ERROR;
    return deleted->results[0].error_code;
}

int16_t group_delete(struct client *client, struct slice group)
{
    struct delete_groups_request request = {.groups_names = &group, .groups_names_count = 1};
    struct group_question question = {API_DELETE_GROUPS, DELETE_VERSION, &request, take_deletion, NULL};
    struct group_description before;
    int16_t error = group_describe(client, group, &before);
    if (error) return error;
    error = ask_coordinator(client, group, &question, &before.coordinator);
    /* A coordinator that is moving reports an error even if the deletion was committed. The next one then finds nothing to delete. */
    if (error == KAFKA_GROUP_ID_NOT_FOUND) return KAFKA_NONE;
    return error;
}

static int16_t take_deleted_offsets(void *context, const void *response)
{
    const struct offset_delete_response *deleted = response;
    for (int32_t t = 0; t < deleted->topics_count; t++)
        for (int32_t p = 0; p < deleted->topics[t].partitions_count; p++) {
            struct group_row *row = group_rows_find(context, deleted->topics[t].name, deleted->topics[t].partitions[p].partition_index);
            if (row) row->error = deleted->topics[t].partitions[p].error_code;
        }
    return deleted->error_code;
}

int16_t group_delete_offsets(struct client *client, struct slice group, struct group_rows *rows)
{
    struct arena *arena = client_arena(client);
    struct offset_delete_request request;
    struct group_question question = {API_OFFSET_DELETE, DELETE_OFFSETS_VERSION, &request, take_deleted_offsets, rows};
    int32_t coordinator = -1;
    codec_set_defaults(KMSG_OFFSET_DELETE_REQUEST, &request);
    request.group_id = group;
    request.topics = CODEC_NEW(arena, offset_delete_request_topics, group_rows_topic_count(rows));
    for (size_t i = 0, end = 0; i < rows->count; i = end) {
        end = group_rows_topic_end(rows, i);
        struct offset_delete_request_topics *topic = &request.topics[request.topics_count++];
        topic->name = rows->at[i].topic;
        topic->partitions = CODEC_NEW(arena, offset_delete_request_partitions, end - i);
        for (size_t k = i; k < end; k++) topic->partitions[topic->partitions_count++].partition_index = rows->at[k].partition;
    }
    return ask_coordinator(client, group, &question, &coordinator);
}
