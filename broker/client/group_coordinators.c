/* Questions to coordinators (group_questions.h). */
#include "broker/client/client_internal.h"
#include "broker/client/group_questions.h"
#include "common/array.h"
#include "common/assert.h"
#include "proto/codec.h"
#include "proto/errors.h"

#include <stdlib.h>

/* ---- which groups there are ---------------------------------------------------------------------------------------- */

ORDER_BY(compare_listings, group_listing, group)

enum kafka_error admin_list_groups(struct client *client, int32_t node, struct list_groups_response **out)
{
    *out = client_ask(client, node, REQUEST_LIST_GROUPS, &(struct list_groups_request){0});
    return ERROR_OF(client, *out);
}

enum kafka_error group_list_of(struct client *client, int32_t broker, struct group_listing **listings, size_t *count)
{
    struct list_groups_response *response;
    enum kafka_error error = admin_list_groups(client, broker, &response);
    if (error && response) client_complain(client, "broker %d: %s", broker, kafka_error_message(error));
    if (error || !response) return error;
    struct group_listing *all = arena_calloc(client_arena(client), *count + (size_t)response->groups_count, sizeof *all);
    if (*count) memcpy(all, *listings, *count * sizeof *all);
    CODEC_EACH (of, response, groups)
        all[(*count)++] = (struct group_listing){of->group_id, of->protocol_type, of->group_state, of->group_type, broker};
    *listings = all;
    return KAFKA_NONE;
}

bool group_list(struct client *client, struct group_listing **listings, size_t *count)
{
    size_t node_count = 0;
    const struct client_node *nodes = client_nodes(client, &node_count);
    bool is_whole = true;
    *count = 0;
    for (size_t n = 0; n < node_count; n++) {
        int64_t began_us = client_now_us(client);
        enum kafka_error error = group_list_of(client, nodes[n].id, listings, count);
        while (client_is_coordinator_moving(error) && client_may_try_again(client, began_us))
            error = group_list_of(client, nodes[n].id, listings, count);
        is_whole &= !error;
    }
    if (*count) qsort(*listings, *count, sizeof **listings, compare_listings);
    return is_whole;
}

/* ---- one group ----------------------------------------------------------------------------------------------------- */

ORDER_BY(compare_assigned_topics, consumer_protocol_assignment_assigned_partitions, topic)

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
    LOCAL_WRITER(w, 128);
    writer_i16(&w, 0);
    if (codec_encode(KMSG_CONSUMER_PROTOCOL_ASSIGNMENT, 0, group_convert_assignment(arena, &from->assignment), &w) == ERR_OK)
        to.member_assignment = arena_copy(arena, writer_slice(&w));
    return to;
}

/* Returns `otherwise` if it is no streams group either. */
static enum kafka_error describe_as_streams_group(struct client *client, struct slice name, int16_t otherwise,
                                                  struct group_description *out)
{
    struct streams_group_describe_request request = {.group_ids = &name, .group_ids_count = 1};
    const struct streams_group_describe_response *response =
        client_ask_group(client, CLIENT_COORDINATOR, name, REQUEST_DESCRIBE_STREAMS, &request);
    enum kafka_error error = client_error(client);
    if (error == KAFKA_UNSUPPORTED_VERSION || error == KAFKA_GROUP_ID_NOT_FOUND) return otherwise;
    if (error) return error;
    out->coordinator = client->last_node;
    out->streams = response->groups;
    out->consumer = group_convert_streams(client, out->streams);
    return KAFKA_NONE;
}

/* The answer to DescribeGroups has brought the reasons of the group's rebalances, which stay. */
static void describe_in_classic_terms(struct arena *arena, const char *protocol_type, struct group_description *out)
{
    ASSERT(out->consumer != NULL);
    struct describe_groups_response_groups *group = arena_alloc(arena, sizeof *group);
    *group = *out->group;
    group->group_state = out->consumer->group_state;
    group->protocol_type = slice_str(protocol_type);
    group->protocol_data = out->consumer->assignor_name;
    group->members_count = out->consumer->members_count;
    group->members = arena_calloc(arena, (size_t)group->members_count, sizeof *group->members);
    for (int32_t i = 0; i < group->members_count; i++) group->members[i] = as_classic_member(arena, &out->consumer->members[i]);
    out->group = group;
}

static enum kafka_error describe_as_consumer_group(struct client *client, struct slice name, struct group_description *out)
{
    struct consumer_group_describe_request request = {.group_ids = &name, .group_ids_count = 1};
    const struct consumer_group_describe_response *response =
        client_ask_group(client, CLIENT_COORDINATOR, name, REQUEST_DESCRIBE_CONSUMERS, &request);
    enum kafka_error error = client_error(client);
    if (!error) out->coordinator = client->last_node, out->consumer = response->groups;
    bool is_streams = error == KAFKA_GROUP_ID_NOT_FOUND || error == KAFKA_UNSUPPORTED_VERSION;
    if (is_streams) error = describe_as_streams_group(client, name, error, out);
    if (!error) describe_in_classic_terms(client_arena(client), is_streams ? "streams" : "consumer", out);
    return error;
}

/* Only the message tells such a group from a missing one. A broker that says this also serves ConsumerGroupDescribe. */
static bool is_of_other_kind(const struct describe_groups_response_groups *group)
{
    struct slice end = SLICE_LITERAL("is not a classic group."), message = group->error_message;
    return message.n >= end.n && slice_equal(slice_make(message.p + message.n - end.n, end.n), end);
}

enum kafka_error group_describe(struct client *client, struct slice group, struct group_description *out)
{
    struct describe_groups_request request;
    codec_set_defaults(KMSG_DESCRIBE_GROUPS_REQUEST, &request);
    request.groups = &group;
    request.groups_count = 1;
    request.include_rebalance_reasons = true;
    const struct describe_groups_response *response =
        client_ask_group(client, CLIENT_COORDINATOR, group, REQUEST_DESCRIBE_GROUPS, &request);
    enum kafka_error error = client_error(client);
    *out = (struct group_description){.coordinator = response ? client->last_node : -1};
    if (!response || (error && error != KAFKA_GROUP_ID_NOT_FOUND)) return error;
    out->group = response->groups;
    if (error && is_of_other_kind(out->group)) return describe_as_consumer_group(client, group, out);
    return error || slice_equal_str(out->group->group_state, "Dead") ? KAFKA_GROUP_ID_NOT_FOUND : KAFKA_NONE;
}

enum kafka_error group_describe_any(struct client *client, struct slice group, struct group_description *out)
{
    struct share_group_describe_request request = {.group_ids = &group, .group_ids_count = 1};
    enum kafka_error error = group_describe(client, group, out);
    if (!error || !out->group || !is_of_other_kind(out->group)) return error;
    const struct share_group_describe_response *response =
        client_ask_group(client, CLIENT_COORDINATOR, group, REQUEST_DESCRIBE_SHARES, &request);
    if (client_error(client)) return error;
    out->coordinator = client->last_node;
    out->consumer = group_convert_shares(client_arena(client), response->groups);
    describe_in_classic_terms(client_arena(client), "share", out);
    return KAFKA_NONE;
}

/* ---- its offsets --------------------------------------------------------------------------------------------------- */

/* Kafka before 3.0 has other structs for the same fields. */
static enum kafka_error fetch_offsets_in_old_form(struct client *client, int32_t node, struct slice group,
                                                  struct offset_fetch_response_groups **out)
{
    struct arena *arena = client_arena(client);
    const struct offset_fetch_response *response = client_ask_group(client, node, group, REQUEST_FETCH_OFFSETS_OLD,
                                                                    &(struct offset_fetch_request){.group_id = group, .topics_count = -1});
    if (client_error(client)) return client_error(client);
    *out = CODEC_NEW(arena, offset_fetch_response_groups, 1);
    CODEC_EACH (from, response, topics) {
        struct offset_fetch_response_groups_topics *topic = CODEC_ADD(arena, *out, topics, offset_fetch_response_groups_topics);
        topic->name = from->name;
        CODEC_EACH (partition, from, partitions)
            *CODEC_ADD(arena, topic, partitions, offset_fetch_response_groups_topics_partitions) =
                (struct offset_fetch_response_groups_topics_partitions){.partition_index = partition->partition_index,
                                                                        .committed_offset = partition->committed_offset,
                                                                        .committed_leader_epoch = partition->committed_leader_epoch,
                                                                        .metadata = partition->metadata,
                                                                        .error_code = partition->error_code};
    }
    return KAFKA_NONE;
}

enum kafka_error admin_fetch_offsets(struct client *client, int32_t node, struct slice group, struct offset_fetch_response_groups **out)
{
    struct offset_fetch_request request;
    struct offset_fetch_request_groups asked = {.group_id = group, .member_epoch = -1, .topics_count = -1};
    codec_set_defaults(KMSG_OFFSET_FETCH_REQUEST, &request);
    request.groups = &asked;
    request.groups_count = 1;
    request.skiff_wants_origin = true;
    const struct offset_fetch_response *response = client_ask_group(client, node, group, REQUEST_FETCH_OFFSETS, &request);
    *out = response && response->groups_count == 1 ? response->groups : NULL;
    if (!response && client_error(client) == KAFKA_UNSUPPORTED_VERSION) return fetch_offsets_in_old_form(client, node, group, out);
    if (!*out && !client_error(client)) return client_misfit(client, REQUEST_FETCH_OFFSETS);
    return client_error(client);
}

static enum kafka_error fetch_offsets_one_by_one(struct client *client, int32_t node, const struct slice *groups, int32_t count,
                                                 struct offset_fetch_response_groups **out)
{
    struct offset_fetch_response_groups *all = CODEC_NEW(client_arena(client), offset_fetch_response_groups, (size_t)count);
    for (int32_t i = 0; i < count; i++) {
        struct offset_fetch_response_groups *one = NULL;
        enum kafka_error error = fetch_offsets_in_old_form(client, node, groups[i], &one);
        if (client_failure(client)) return error;
        if (one) all[i] = *one;
        all[i].group_id = groups[i];
        all[i].error_code = error;
    }
    *out = all;
    return KAFKA_NONE;
}

enum kafka_error admin_fetch_group_offsets(struct client *client, int32_t node, const struct slice *groups, int32_t count,
                                           bool requires_stable, struct offset_fetch_response_groups **out)
{
    struct offset_fetch_request request;
    CODEC_INIT(offset_fetch_request, &request);
    request.skiff_wants_origin = true;
    request.require_stable = requires_stable;
    for (int32_t i = 0; i < count; i++)
        *CODEC_ADD(client_arena(client), &request, groups, offset_fetch_request_groups) =
            (struct offset_fetch_request_groups){.group_id = groups[i], .member_epoch = -1, .topics_count = -1};
    struct offset_fetch_response *response = client_ask(client, node, REQUEST_FETCH_OFFSETS, &request);
    *out = NULL;
    if (!response && client_error(client) == KAFKA_UNSUPPORTED_VERSION) return fetch_offsets_one_by_one(client, node, groups, count, out);
    REQUIRE_FIT(client, REQUEST_FETCH_OFFSETS, response, response->groups_count == count);
    *out = response->groups;
    return KAFKA_NONE;
}

enum kafka_error group_fetch_offsets(struct client *client, struct slice group, struct group_rows *rows)
{
    struct offset_fetch_response_groups *fetched;
    enum kafka_error error = admin_fetch_offsets(client, CLIENT_COORDINATOR, group, &fetched);
    if (error || !fetched) return error;
    CODEC_EACH (of, fetched, topics) {
        for (int32_t p = 0; p < of->partitions_count; p++) {
            if (of->partitions[p].committed_offset < 0) continue;
            struct group_row *row = group_rows_add(rows, of->name, of->partitions[p].partition_index);
            row->committed = of->partitions[p].committed_offset;
            row->committed_epoch = of->partitions[p].committed_leader_epoch;
            row->is_overdue = of->partitions[p].skiff_is_overdue;
        }
    }
    return KAFKA_NONE;
}

/* ---- changing it --------------------------------------------------------------------------------------------------- */

enum kafka_error admin_commit_offsets(struct client *client, int32_t node, struct slice group, struct offset_commit_request_topics *topics,
                                      int32_t count, struct offset_commit_response **out)
{
    struct offset_commit_request request;
    codec_set_defaults(KMSG_OFFSET_COMMIT_REQUEST, &request);
    request.group_id = group;
    request.topics = topics;
    request.topics_count = count;
    *out = client_ask_group(client, node, group, REQUEST_COMMIT_OFFSETS, &request);
    return client_error(client);
}

enum kafka_error admin_send_commit(struct client *client, int32_t node, const struct offset_commit_request *request)
{
    (void)client_ask_group(client, node, request->group_id, REQUEST_COMMIT_OFFSETS, request);
    return client_error(client);
}

enum kafka_error group_commit(struct client *client, struct slice group, struct group_rows *rows)
{
    struct offset_commit_request request = {0};
    struct offset_commit_response *committed;
    for (size_t i = 0; i < rows->count; i++) {
        struct offset_commit_request_partitions *partition =
            CODEC_ADD_PARTITION(client_arena(client), &request, offset_commit_request, name, rows->at[i].topic);
        partition->partition_index = rows->at[i].partition;
        partition->committed_offset = rows->at[i].target;
        partition->committed_metadata = SLICE_LITERAL("");
    }
    enum kafka_error error = admin_commit_offsets(client, CLIENT_COORDINATOR, group, request.topics, request.topics_count, &committed);
    for (int32_t t = 0; committed && t < committed->topics_count; t++)
        for (int32_t p = 0; p < committed->topics[t].partitions_count; p++) {
            struct group_row *row = group_rows_find(rows, committed->topics[t].name, committed->topics[t].partitions[p].partition_index);
            if (row) row->error = committed->topics[t].partitions[p].error_code;
        }
    return error;
}

enum kafka_error group_delete(struct client *client, struct slice group)
{
    struct group_description before;
    enum kafka_error error = group_describe(client, group, &before);
    if (error) return error;
    return group_delete_described(client, group);
}

enum kafka_error group_delete_described(struct client *client, struct slice group)
{
    struct delete_groups_request request = {.groups_names = &group, .groups_names_count = 1};
    (void)client_ask_group(client, CLIENT_COORDINATOR, group, REQUEST_DELETE_GROUPS, &request);
    enum kafka_error error = client_error(client);
    /* A coordinator that is moving reports an error even if the deletion was committed. The next one then finds nothing to delete. */
    if (error == KAFKA_GROUP_ID_NOT_FOUND) return KAFKA_NONE;
    return error;
}

enum kafka_error group_delete_offsets(struct client *client, struct slice group, struct group_rows *rows)
{
    struct offset_delete_request request = {.group_id = group};
    for (size_t i = 0; i < rows->count; i++)
        CODEC_ADD_PARTITION(client_arena(client), &request, offset_delete_request, name, rows->at[i].topic)->partition_index =
            rows->at[i].partition;
    const struct offset_delete_response *deleted = client_ask_group(client, CLIENT_COORDINATOR, group, REQUEST_DELETE_OFFSETS, &request);
    for (int32_t t = 0; deleted && t < deleted->topics_count; t++)
        for (int32_t p = 0; p < deleted->topics[t].partitions_count; p++) {
            struct group_row *row = group_rows_find(rows, deleted->topics[t].name, deleted->topics[t].partitions[p].partition_index);
            if (row) row->error = deleted->topics[t].partitions[p].error_code;
        }
    return client_error(client);
}
