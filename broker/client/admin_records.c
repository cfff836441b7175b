/* Requests to the leaders of partitions, about their records and offsets. See admin.h. */
#include "broker/client/client_internal.h"

#define REPLICA_CONSUMER  (-1)
#define REPLICA_DEBUGGING (-2)
#define ACKS_ALL          (-1)

enum kafka_error admin_list_offsets(struct client *client, int32_t node, struct list_offsets_request_topics *topics, int32_t count,
                                    enum admin_reader reader, struct list_offsets_response **out)
{
    struct list_offsets_request request = {.replica_id = reader == ADMIN_READ_AS_REPLICA ? REPLICA_DEBUGGING : REPLICA_CONSUMER,
                                           .isolation_level = (int8_t)(reader == ADMIN_READ_COMMITTED),
                                           .topics = topics,
                                           .topics_count = count,
                                           .skiff_counts_arrival = reader == ADMIN_READ_AS_REPLICA};
    bool is_special = false;
    CODEC_EACH (topic, &request, topics)
        CODEC_EACH (partition, topic, partitions) is_special |= partition->timestamp < OFFSETS_EARLIEST;
    *out = client_ask(client, node, is_special ? REQUEST_LIST_SPECIAL_OFFSETS : REQUEST_LIST_OFFSETS, &request);
    return client_error(client);
}

enum kafka_error admin_fetch_several(struct client *client, int32_t node, const struct admin_fetch *fetches, int32_t count,
                                     struct fetch_response_responses **out)
{
    struct admin_partition first = fetches->partition;
    struct request_versions kind = uuid_is_zero(first.topic_id) ? REQUEST_FETCH_BY_NAME : REQUEST_FETCH_BY_ID;
    struct fetch_request_topics topic = {.topic = first.topic, .topic_id = first.topic_id};
    struct fetch_request request;
    CODEC_INIT(fetch_request, &request);
    request.max_bytes = 0;
    for (int32_t i = 0; i < count; i++) {
        struct fetch_request_partitions *partition = CODEC_ADD(client_arena(client), &topic, partitions, fetch_request_partitions);
        partition->partition = fetches[i].partition.index;
        partition->current_leader_epoch = fetches[i].leader_epoch;
        partition->last_fetched_epoch = fetches[i].last_fetched_epoch;
        partition->fetch_offset = fetches[i].offset;
        partition->partition_max_bytes = fetches[i].bytes;
        request.max_bytes += fetches[i].bytes;
    }
    request.replica_id = fetches->is_replica ? REPLICA_DEBUGGING : REPLICA_CONSUMER;
    request.isolation_level = (int8_t)fetches->is_read_committed;
    request.max_wait_ms = fetches->wait_ms;
    request.min_bytes = fetches->wait_ms > 0;
    request.topics = &topic;
    request.topics_count = 1;
    const struct fetch_response *response = client_ask(client, node, kind, &request);
    *out = NULL;
    if (!response || response->error_code) return ERROR_OF(client, response);
    if (response->responses_count == 0) return client_judge(client, KAFKA_THROTTLING_QUOTA_EXCEEDED, SLICE_NULL);
    REQUIRE_FIT(client, kind, response, response->responses_count == 1 && response->responses->partitions_count == count);
    *out = response->responses;
    return KAFKA_NONE;
}

enum kafka_error admin_fetch(struct client *client, int32_t node, struct admin_fetch fetch, struct fetch_response_partitions **out)
{
    struct fetch_response_responses *topic;
    enum kafka_error error = admin_fetch_several(client, node, &fetch, 1, &topic);
    *out = topic ? topic->partitions : NULL;
    if (!topic) return error;
    return client_judge(client, (*out)->error_code, SLICE_NULL);
}

enum kafka_error admin_produce(struct client *client, int32_t node, struct admin_partition partition, const struct slice *batches,
                               int32_t count, bool is_restore, struct produce_response_partition_responses **out)
{
    struct request_versions kind = uuid_is_zero(partition.topic_id) ? REQUEST_PRODUCE_BY_NAME : REQUEST_PRODUCE_BY_ID;
    struct produce_request_topic_data topic = {.name = partition.topic, .topic_id = partition.topic_id};
    struct produce_request request = {.acks = ACKS_ALL,
                                      .timeout_ms = client_request_timeout_ms(client),
                                      .topic_data = &topic,
                                      .topic_data_count = 1,
                                      .is_restore = is_restore};
    for (int32_t i = 0; i < count; i++)
        *CODEC_ADD(client_arena(client), &topic, partition_data, produce_request_partition_data) =
            (struct produce_request_partition_data){.index = partition.index, .records = batches[i]};
    const struct produce_response *response = client_ask(client, node, as_change(kind), &request);
    *out = NULL;
    REQUIRE_FIT(client, kind, response, response->responses_count == 1 && response->responses->partition_responses_count == count);
    *out = response->responses->partition_responses;
    RETURN_FIRST_ERROR(client, response->responses, partition_responses);
}

enum kafka_error admin_delete_records(struct client *client, int32_t node, struct delete_records_request_topics *topic,
                                      struct delete_records_response_partitions **out)
{
    struct delete_records_request request = {.topics = topic, .topics_count = 1, .timeout_ms = client_request_timeout_ms(client)};
    const struct delete_records_response *response = client_ask(client, node, as_change(REQUEST_DELETE_RECORDS), &request);
    *out = NULL;
    REQUIRE_FIT(client, REQUEST_DELETE_RECORDS, response,
                response->topics_count == 1 && response->topics->partitions_count == topic->partitions_count);
    *out = response->topics->partitions;
    CODEC_EACH (partition, response->topics, partitions)
        if (partition->error_code) return client_judge(client, partition->error_code, SLICE_NULL);
    return KAFKA_NONE;
}

enum kafka_error admin_epoch_end(struct client *client, int32_t node, struct admin_partition partition, int32_t leader_epoch, int32_t epoch,
                                 int64_t *end)
{
    struct offset_for_leader_epoch_request_partitions asked = {
        .partition = partition.index, .current_leader_epoch = leader_epoch, .leader_epoch = epoch};
    struct offset_for_leader_epoch_request_topics topic = {.topic = partition.topic, .partitions = &asked, .partitions_count = 1};
    struct offset_for_leader_epoch_request request = {.replica_id = REPLICA_CONSUMER, .topics = &topic, .topics_count = 1};
    const struct offset_for_leader_epoch_response *response = client_ask(client, node, REQUEST_EPOCH_END, &request);
    *end = -1;
    REQUIRE_FIT(client, REQUEST_EPOCH_END, response, response->topics_count == 1 && response->topics->partitions_count == 1);
    *end = response->topics->partitions->end_offset;
    return client_judge(client, response->topics->partitions->error_code, SLICE_NULL);
}
