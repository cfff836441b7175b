/* Requests about producers and their transactions. See admin.h. */
#include "broker/client/client_internal.h"

enum kafka_error admin_init_producer(struct client *client, int32_t node, struct slice transactional_id, int64_t *id, int16_t *epoch)
{
    struct init_producer_id_request request = {.transactional_id = transactional_id,
                                               .transaction_timeout_ms = client_request_timeout_ms(client),
                                               .producer_id = -1,
                                               .producer_epoch = -1};
    const struct init_producer_id_response *response = client_ask(client, node, as_change(REQUEST_INIT_PRODUCER), &request);
    if (response) *id = response->producer_id, *epoch = response->producer_epoch;
    return ERROR_OF(client, response);
}

enum kafka_error admin_list_transactions(struct client *client, int32_t node, int64_t producer_id, int64_t min_duration_ms,
                                         struct slice id_pattern, struct list_transactions_response **out)
{
    struct list_transactions_request request = {.producer_id_filters = &producer_id,
                                                .producer_id_filters_count = producer_id >= 0,
                                                .duration_filter = min_duration_ms,
                                                .transactional_id_pattern = id_pattern};
    *out = client_ask(client, node, REQUEST_LIST_TRANSACTIONS, &request);
    return ERROR_OF(client, *out);
}

enum kafka_error admin_describe_transaction(struct client *client, int32_t node, struct slice id,
                                            struct describe_transactions_response_transaction_states **out)
{
    struct describe_transactions_request request = {.transactional_ids = &id, .transactional_ids_count = 1};
    const struct describe_transactions_response *response = client_ask(client, node, REQUEST_DESCRIBE_TRANSACTIONS, &request);
    *out = NULL;
    REQUIRE_FIT(client, REQUEST_DESCRIBE_TRANSACTIONS, response, response->transaction_states_count == 1);
    *out = response->transaction_states;
    return client_judge(client, (*out)->error_code, SLICE_NULL);
}

enum kafka_error admin_describe_producers(struct client *client, int32_t node, struct admin_partition partition,
                                          struct describe_producers_response_partitions **out)
{
    struct describe_producers_request_topics topic = {
        .name = partition.topic, .partition_indexes = &partition.index, .partition_indexes_count = 1};
    const struct describe_producers_response *response =
        client_ask(client, node, REQUEST_DESCRIBE_PRODUCERS, &(struct describe_producers_request){.topics = &topic, .topics_count = 1});
    *out = NULL;
    REQUIRE_FIT(client, REQUEST_DESCRIBE_PRODUCERS, response, response->topics_count == 1 && response->topics->partitions_count == 1);
    *out = response->topics->partitions;
    RETURN_FIRST_ERROR(client, response->topics, partitions);
}

enum kafka_error admin_abort_transaction(struct client *client, int32_t node, struct admin_partition partition, int64_t producer_id,
                                         int16_t producer_epoch, int32_t coordinator_epoch)
{
    struct write_txn_markers_request_topics topic = {
        .name = partition.topic, .partition_indexes = &partition.index, .partition_indexes_count = 1};
    struct write_txn_markers_request_markers marker = {.producer_id = producer_id,
                                                       .producer_epoch = producer_epoch,
                                                       .coordinator_epoch = coordinator_epoch,
                                                       .topics = &topic,
                                                       .topics_count = 1};
    const struct write_txn_markers_response *response = client_ask(
        client, node, as_change(REQUEST_WRITE_MARKERS), &(struct write_txn_markers_request){.markers = &marker, .markers_count = 1});
    REQUIRE_FIT(client, REQUEST_WRITE_MARKERS, response,
                response->markers_count == 1 && response->markers->topics_count == 1 && response->markers->topics->partitions_count == 1);
    return client_judge(client, response->markers->topics->partitions->error_code, SLICE_NULL);
}
