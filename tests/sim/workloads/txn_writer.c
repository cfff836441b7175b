/* One write of a transaction. All writes of a transaction are under way at the same time. In version 1 of the protocol each first adds its
 * partition or group at the coordinator. */
#include "tests/sim/workloads/txn_client.h"

#include "tests/sim/workloads/counted_offsets.h"

#define PADDING_MAX 120

static uint32_t index_of(const struct txn_writer *writer) { return (uint32_t)(writer - writer->call.producer->writers); }
static struct model_write *write_of(const struct txn_writer *writer) { return &writer->call.producer->txn->writes[index_of(writer)]; }

/* ---- offsets ------------------------------------------------------------------------------------------------------- */

static void add_group(struct txn_writer *writer)
{
    const struct txn_producer *producer = writer->call.producer;
    struct add_offsets_to_txn_request request = {.transactional_id = txn_key_name(producer->id),
                                                 .producer_id = producer->producer_id,
                                                 .producer_epoch = producer->epoch,
                                                 .group_id = txn_key_name(TXN_IDS + write_of(writer)->target)};
    txn_call_coordinator(&writer->call, producer->id, API_ADD_OFFSETS_TO_TXN, 4, &request);
}

static void send_offset(struct txn_writer *writer)
{
    const struct txn_producer *producer = writer->call.producer;
    uint32_t key = TXN_IDS + write_of(writer)->target;
    char text[COUNTER_TEXT_SIZE];
    struct slice metadata = counter_metadata(txn_client_of(&writer->call)->workload, producer->txn->number, text, SLICE_LITERAL(""));
    struct txn_offset_commit_request_partitions partition = {.partition_index = (int32_t)producer->id,
                                                             .committed_offset = producer->txn->number,
                                                             .committed_leader_epoch = -1,
                                                             .committed_metadata = metadata};
    struct txn_offset_commit_request_topics topic = {
        .name = slice_str(txn_client_of(&writer->call)->workload->topics[0].name), .partitions = &partition, .partitions_count = 1};
    struct txn_offset_commit_request request = {.transactional_id = txn_key_name(producer->id),
                                                .group_id = txn_key_name(key),
                                                .producer_id = producer->producer_id,
                                                .producer_epoch = producer->epoch,
                                                .generation_id_or_member_epoch = -1,
                                                .member_id = SLICE_LITERAL(""),
                                                .group_instance_id = SLICE_NULL,
                                                .topics = &topic,
                                                .topics_count = 1};
    txn_call_coordinator(&writer->call, key, API_TXN_OFFSET_COMMIT, producer->is_v2 ? 5 : 4, &request);
}

/* ---- records ------------------------------------------------------------------------------------------------------- */

static struct buf *build_write(struct txn_writer *writer)
{
    struct txn_producer *producer = writer->call.producer;
    struct client *client = txn_client_of(&writer->call);
    const struct model_write *write = write_of(writer);
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    record_batch_spec_init(&spec);
    spec.is_transactional = true;
    spec.producer_id = producer->producer_id;
    spec.producer_epoch = producer->epoch;
    spec.base_sequence = producer->sequences[write->target];
    producer->sequences[write->target] += (int32_t)write->record_count;
    record_batch_builder_init(&builder, &spec);
    for (uint32_t i = 0; i < write->record_count; i++) {
        const struct model_record record = {(uint16_t)producer->txn->number, (uint8_t)index_of(writer), (uint8_t)i};
        uint32_t key = txn_history_key(client->workload->txns, record);
        uint8_t value[sizeof record + PADDING_MAX] = {0};
        memcpy(value, &record, sizeof record);
        record_batch_builder_add(&builder, env_wall_ms(client->env), slice_make(&key, sizeof key),
                                 slice_make(value, sizeof record + prng_below(&client->prng, PADDING_MAX)), NULL, 0);
    }
    return record_batch_builder_finish(&builder);
}

static void add_partition(struct txn_writer *writer)
{
    const struct txn_producer *producer = writer->call.producer;
    const struct workload_topic *topic = workload_topic_of(txn_client_of(&writer->call)->workload, write_of(writer)->target);
    int32_t index = (int32_t)(write_of(writer)->target - topic->first);
    struct add_partitions_to_txn_request_add_partitions_to_txn_topic wanted = {slice_str(topic->name), &index, 1};
    struct add_partitions_to_txn_request request = {.v3_and_below_transactional_id = txn_key_name(producer->id),
                                                    .v3_and_below_producer_id = producer->producer_id,
                                                    .v3_and_below_producer_epoch = producer->epoch,
                                                    .v3_and_below_topics = &wanted,
                                                    .v3_and_below_topics_count = 1};
    txn_call_coordinator(&writer->call, producer->id, API_ADD_PARTITIONS_TO_TXN, 3, &request);
}

static bool follows_unacked(const struct txn_writer *writer)
{
    for (const struct txn_writer *earlier = writer->call.producer->writers; earlier < writer; earlier++)
        if (earlier->records && !earlier->is_acked && write_of(earlier)->target == write_of(writer)->target) return true;
    return false;
}

static void send_records(struct txn_writer *writer)
{
    const struct txn_producer *producer = writer->call.producer;
    struct client *client = txn_client_of(&writer->call);
    uint32_t partition = write_of(writer)->target;
    const struct workload_topic *topic = workload_topic_of(client->workload, partition);
    writer->asked = client->partitions[partition];
    writer->may_overtake = follows_unacked(writer);
    /* In version 1 a broker takes any first sequence from a producer that it does not know. */
    if (writer->asked.leader < 0 || (writer->may_overtake && !producer->is_v2)) {
        if (writer->asked.leader < 0) client_refresh(client);
        txn_call_later(&writer->call, 10 * SIM_MS);
        return;
    }
    struct produce_request_partition_data data = {.index = (int32_t)(partition - topic->first), .records = buf_slice(writer->records)};
    struct produce_request_topic_data topic_data = {.name = slice_str(topic->name), .partition_data = &data, .partition_data_count = 1};
    struct produce_request request;
    codec_set_defaults(KMSG_PRODUCE_REQUEST, &request);
    request.transactional_id = txn_key_name(producer->id);
    request.acks = -1;
    request.timeout_ms = 1500;
    request.topic_data = &topic_data;
    request.topic_data_count = 1;
    txn_call_node(&writer->call, writer->asked.leader, API_PRODUCE, producer->is_v2 ? 12 : 11, &request);
}

static void on_out_of_order(struct txn_writer *writer)
{
    const struct workload *workload = txn_client_of(&writer->call)->workload;
    uint32_t partition = write_of(writer)->target;
    if (writer->may_overtake || !workload->leads(workload->context, partition, writer->asked.leader, writer->asked.leader_epoch))
        txn_call_later(&writer->call, 10 * SIM_MS);
    else if (workload->history.partitions[partition].trim_asked > 0) /* the batch before it may have been deleted */
        txn_producer_abort(writer->call.producer);
    else
        verdict_fail(workload->verdict, "I-GAP",
                     "partition %u: write %u of transaction %u is out of order, though all before it are acknowledged", partition,
                     index_of(writer), writer->call.producer->txn->number);
}

static void on_records_acked(struct txn_writer *writer, const struct produce_response *answer)
{
    const struct txn_producer *producer = writer->call.producer;
    struct client *client = txn_client_of(&writer->call);
    int64_t offset = answer->responses->partition_responses->base_offset;
    log_line(env_logger(client->env), LOG_INFO, "txn", "id%u, transaction %u: write %u is in partition %u at offset %lld", producer->id,
             producer->txn->number, index_of(writer), write_of(writer)->target, (long long)offset);
    txn_history_place(client->workload->txns, producer->txn, index_of(writer), offset);
    client->workload->history.on_acked(client->workload->history.context, write_of(writer)->target, offset);
}

/* ---- life ---------------------------------------------------------------------------------------------------------- */

static void writer_ask(struct txn_call *call)
{
    struct txn_writer *writer = CONTAINER_OF(call, struct txn_writer, call);
    if (writer->records)
        (writer->is_added ? send_records : add_partition)(writer);
    else
        (writer->is_added ? send_offset : add_group)(writer);
}

static void writer_answered(struct txn_call *call, int16_t error, const void *response)
{
    struct txn_writer *writer = CONTAINER_OF(call, struct txn_writer, call);
    if (error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER && writer->records) {
        on_out_of_order(writer);
    } else if (error != KAFKA_NONE) {
        txn_producer_on_refused(call->producer, call->call.call.api_key, error);
    } else if (!writer->is_added) {
        writer->is_added = true;
        writer_ask(call);
    } else {
        if (writer->records) on_records_acked(writer, response);
        writer->is_acked = true;
        txn_producer_on_written(call->producer);
    }
}

void txn_writer_init(struct txn_writer *writer, struct txn_producer *producer)
{
    writer->call = (struct txn_call){.ask = writer_ask, .answered = writer_answered, .producer = producer};
    txn_call_init(&writer->call, txn_client_of(&producer->call));
}

void txn_writer_begin(struct txn_writer *writer)
{
    struct client *client = txn_client_of(&writer->call);
    struct model_write *write = write_of(writer);
    bool is_offset = txn_chance(&writer->call, 25);
    write->target = (uint32_t)prng_below(&client->prng, is_offset ? TXN_GROUPS : TXN_PARTITIONS);
    write->record_count = is_offset ? 0 : (uint32_t)prng_range(&client->prng, 1, TXN_RECORDS_MAX);
    write->base_offset = -1;
    if (writer->records) buf_unref(writer->records);
    writer->records = is_offset ? NULL : build_write(writer);
    writer->is_added = writer->call.producer->is_v2;
    writer->is_acked = false;
    txn_call_later(&writer->call, txn_chance(&writer->call, 80) ? 0 : client->workload->think_us);
}
