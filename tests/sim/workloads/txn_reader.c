/* The read_committed consumers of a model client, and its readers of offsets. A consumer jumps to any offset now and then, also asks
 * followers, and drops aborted records as the Java client does: by the list in each answer. */
#include "tests/sim/workloads/txn_client.h"

#include "common/checked.h"
#include "tests/sim/features/undeletes.h"
#include "tests/sim/workloads/counted_offsets.h"

#define READ_COMMITTED   1
#define LATEST_TIMESTAMP (-1)

static struct workload *workload_of(const struct txn_reader *reader) { return txn_client_of(&reader->call)->workload; }
static bool is_final_read(const struct txn_reader *reader) { return reader->final_node >= 0; }

/* ---- asking -------------------------------------------------------------------------------------------------------- */

static void ask_for_records(struct txn_reader *reader, int32_t node)
{
    struct client *client = txn_client_of(&reader->call);
    const struct workload_topic *topic = workload_topic_of(client->workload, reader->partition);
    struct fetch_request_partitions partition;
    CODEC_INIT(fetch_request_partitions, &partition);
    partition.partition = (int32_t)(reader->partition - topic->first);
    partition.current_leader_epoch = reader->asked_epoch;
    partition.fetch_offset = reader->offset;
    partition.partition_max_bytes = 1 << (8 + prng_below(&client->prng, 10));
    struct fetch_request_topics topics = {
        .topic = slice_str(topic->name), .topic_id = topic->id, .partitions = &partition, .partitions_count = 1};
    struct fetch_request request;
    codec_set_defaults(KMSG_FETCH_REQUEST, &request);
    request.max_wait_ms = 5; /* the producers' requests wait behind this one on the connection */
    request.min_bytes = 1;
    request.isolation_level = READ_COMMITTED;
    request.session_epoch = -1;
    request.topics = &topics;
    request.topics_count = 1;
    txn_call_node(&reader->call, node, API_FETCH, client->workload->fetch_version, &request);
}

static void ask_for_stable_end(struct txn_reader *reader, int32_t node)
{
    const struct workload_topic *topic = workload_topic_of(workload_of(reader), reader->partition);
    struct list_offsets_request_partitions partition = {.partition_index = (int32_t)(reader->partition - topic->first),
                                                        .current_leader_epoch = reader->asked_epoch,
                                                        .timestamp = LATEST_TIMESTAMP};
    struct list_offsets_request_topics topics = {slice_str(topic->name), &partition, 1};
    struct list_offsets_request request = {.replica_id = -1, .isolation_level = READ_COMMITTED, .topics = &topics, .topics_count = 1};
    txn_call_node(&reader->call, node, API_LIST_OFFSETS, 7, &request);
}

static void reader_ask(struct txn_call *call)
{
    struct txn_reader *reader = CONTAINER_OF(call, struct txn_reader, call);
    struct client_partition known = txn_client_of(call)->partitions[reader->partition];
    bool asks_leader = !is_final_read(reader) && known.leader >= 0 && txn_chance(call, 80);
    reader->asked_epoch = asks_leader ? known.leader_epoch : -1;
    if (known.leader_epoch < 0) /* the topic is being created */
        txn_call_later(call, 100 * SIM_MS);
    else if (asks_leader && txn_chance(call, 15))
        ask_for_stable_end(reader, known.leader);
    else
        ask_for_records(reader, asks_leader ? known.leader : reader->final_node);
}

/* ---- records ------------------------------------------------------------------------------------------------------- */

static void read_record(struct txn_reader *reader, const struct record *record, bool is_aborted)
{
    struct txn_history *history = txn_history_of(&reader->call);
    struct model_record name;
    ASSERT(record->value.n >= sizeof name);
    memcpy(&name, record->value.p, sizeof name);
    ASSERT(name.txn < history->count && name.write < TXN_WRITES_MAX);
    struct model_txn *txn = &history->txns[name.txn];
    struct model_write *write = &txn->writes[name.write];
    ASSERT(write->target == reader->partition && name.index < write->record_count);
    txn_history_place(history, txn, name.write, record->offset - name.index);
    txn_history_learn(history, txn, is_aborted ? MODEL_ABORTED : MODEL_COMMITTED, "a Fetch");
    history->counts.records_skipped += is_aborted;
    history->counts.records_read += !is_aborted;
    if (is_final_read(reader)) write->final_readers[name.index] |= (uint8_t)(1u << txn_client_of(&reader->call)->index);
}

/* Whether the answer lists a transaction of the batch's producer that has begun and has not ended. An abort marker ends all of these. */
static bool is_listed(const struct fetch_response_partitions *answer, const struct record_batch *batch, bool *has_ended)
{
    struct txn_marker marker;
    bool is_found = false, is_abort = record_batch_is_control(batch) && record_batch_read_marker(batch, &marker) && marker.is_abort;
    for (int32_t i = 0; i < answer->aborted_transactions_count; i++) {
        const struct fetch_response_aborted_transactions *aborted = &answer->aborted_transactions[i];
        if (has_ended[i] || aborted->producer_id != batch->producer_id || aborted->first_offset > record_batch_last_offset(batch)) continue;
        has_ended[i] = is_abort;
        is_found = true;
    }
    return is_found;
}

static void read_batch(struct txn_reader *reader, const struct record_batch *batch, bool is_aborted)
{
    struct record_iterator it;
    struct record record;
    enum err err = record_iterator_init(&it, batch, 1 << 20);
    ASSERT(err == ERR_OK);
    while (record_iterator_next(&it, &record))
        if (record.offset >= reader->offset) read_record(reader, &record, is_aborted);
    record_iterator_deinit(&it);
}

static void check_fetched_batch(const struct txn_reader *reader, const struct record_batch *batch, int64_t stable)
{
    struct workload *workload = workload_of(reader);
    long long offset = batch->base_offset;
    if (!record_batch_is_crc_valid(batch))
        verdict_fail(workload->verdict, "L-BYTES", "partition %u: the batch at %lld has a wrong checksum", reader->partition, offset);
    if (offset >= stable)
        verdict_fail(workload->verdict, "T-DIRTY", "partition %u: offset %lld was handed out with the last stable offset %lld",
                     reader->partition, offset, (long long)stable);
    if (offset > reader->offset && !workload_topic_of(workload, reader->partition)->is_compacted)
        verdict_fail(workload->verdict, "Q-LOST", "partition %u: offset %lld is followed by %lld", reader->partition,
                     (long long)reader->offset - 1, offset);
}

static void read_batches(struct txn_reader *reader, const struct fetch_response_partitions *answer)
{
    bool *has_ended = mem_calloc((size_t)max_i64(answer->aborted_transactions_count, 1), sizeof *has_ended);
    struct slice left = answer->records;
    struct record_batch batch;
    while (left.n > 0 && record_batch_parse(left, &batch) == ERR_OK) {
        check_fetched_batch(reader, &batch, answer->last_stable_offset);
        if (workload_of(reader)->verdict->id) break;
        bool is_aborted = is_listed(answer, &batch, has_ended);
        if (!record_batch_is_control(&batch)) read_batch(reader, &batch, is_aborted);
        reader->offset = max_i64(reader->offset, record_batch_next_offset(&batch));
        left = slice_make(left.p + record_batch_size(&batch), left.n - record_batch_size(&batch));
    }
    mem_free(has_ended);
}

/* ---- answers ------------------------------------------------------------------------------------------------------- */

static void see_stable_end(struct txn_reader *reader, int64_t stable, int64_t high_watermark)
{
    bool has_gone_back = reader->asked_epoch >= 0 && reader->asked_epoch == reader->stable_epoch && stable < reader->stable;
    if (stable > high_watermark || has_gone_back)
        verdict_fail(workload_of(reader)->verdict, "T-LSO",
                     "partition %u: the last stable offset is %lld after %lld, with the high watermark %lld", reader->partition,
                     (long long)stable, (long long)reader->stable, (long long)high_watermark);
    txn_history_stable(txn_history_of(&reader->call), reader->partition, stable);
    reader->stable_epoch = reader->asked_epoch;
    reader->stable = stable;
    reader->high_watermark = high_watermark;
}

static void on_committed_fetch(struct txn_reader *reader, const struct fetch_response_partitions *answer)
{
    struct client *client = txn_client_of(&reader->call);
    log_line(env_logger(client->env), LOG_INFO, "txn",
             "partition %u from offset %lld in epoch %d: %zu bytes, %d aborted, stable %lld of %lld", reader->partition,
             (long long)reader->offset, reader->asked_epoch, answer->records.n, answer->aborted_transactions_count,
             (long long)answer->last_stable_offset, (long long)answer->high_watermark);
    read_batches(reader, answer);
    see_stable_end(reader, answer->last_stable_offset, answer->high_watermark);
    if (is_final_read(reader))
        reader->is_done = reader->offset >= max_i64(answer->high_watermark, txn_history_end(client->workload->txns, reader->partition));
    else if (!client->workload->is_stopping && txn_chance(&reader->call, 15))
        reader->offset = prng_range(&client->prng, 0, answer->high_watermark);
}

static void reader_answered(struct txn_call *call, int16_t error, const void *response)
{
    struct txn_reader *reader = CONTAINER_OF(call, struct txn_reader, call);
    struct workload *workload = workload_of(reader);
    int64_t before = reader->offset;
    if (error == KAFKA_OFFSET_OUT_OF_RANGE) { /* or a follower is behind */
        reader->offset = max_i64(reader->offset, workload->history.partitions[reader->partition].trim_asked);
    } else if (error != KAFKA_NONE) {
        verdict_fail(workload->verdict, "W-ANSWER", "partition %u: a consumer gets %s", reader->partition, kafka_error_name(error));
    } else if (call->call.call.api_key == API_FETCH) {
        on_committed_fetch(reader, ((const struct fetch_response *)response)->responses->partitions);
    } else {
        reader->offset = ((const struct list_offsets_response *)response)->topics->partitions->offset;
        see_stable_end(reader, reader->offset, reader->offset);
    }
    if (!reader->is_done) txn_call_later(call, is_final_read(reader) && reader->offset > before ? 0 : 200 * SIM_MS);
}

void txn_reader_begin_final(struct txn_reader *reader, int32_t node)
{
    txn_call_cancel(&reader->call);
    reader->final_node = node;
    reader->offset = 0;
    txn_call_later(&reader->call, 0);
}

/* ---- offsets ------------------------------------------------------------------------------------------------------- */

static void offset_reader_ask(struct txn_call *call)
{
    struct txn_offset_reader *reader = CONTAINER_OF(call, struct txn_offset_reader, call);
    int32_t indexes[TXN_IDS];
    for (int32_t id = 0; id < TXN_IDS; id++) indexes[id] = id;
    reader->wants_stable = reader->is_final || txn_chance(call, 70);
    struct offset_fetch_request_topics topic = {slice_str(txn_client_of(call)->workload->topics[0].name), indexes, TXN_IDS};
    struct offset_fetch_request request = {
        .group_id = txn_key_name(TXN_IDS + reader->group), .topics = &topic, .topics_count = 1, .require_stable = reader->wants_stable};
    txn_call_coordinator(call, TXN_IDS + reader->group, API_OFFSET_FETCH, 7, &request);
}

static void read_offset(struct txn_offset_reader *reader, uint32_t id, int64_t offset)
{
    struct txn_history *history = txn_history_of(&reader->call);
    if (undeletes_hide_offset(history->workload, offset, reader->call.asked_us)) return;
    if (offset < reader->offsets[id])
        verdict_fail(history->workload->verdict, "T-OFF", "the offset of group%u for id%u goes back from %lld to %lld", reader->group, id,
                     (long long)reader->offsets[id], (long long)offset);
    reader->offsets[id] = offset;
    txn_history_offset(history, reader->group, id, offset, reader->wants_stable, reader->call.asked_us);
}

static void offset_reader_answered(struct txn_call *call, int16_t error, const void *response)
{
    struct txn_offset_reader *reader = CONTAINER_OF(call, struct txn_offset_reader, call);
    const struct offset_fetch_response *answer = response;
    ASSERT(error == KAFKA_NONE && answer->topics_count == 1 && answer->topics->partitions_count == TXN_IDS);
    reader->is_done = reader->is_final;
    for (uint32_t id = 0; id < TXN_IDS; id++) {
        const struct offset_fetch_response_topics_partitions *found = &answer->topics->partitions[id];
        bool is_unstable = found->error_code == KAFKA_UNSTABLE_OFFSET_COMMIT && reader->wants_stable;
        ASSERT(is_unstable || found->error_code == KAFKA_NONE);
        txn_history_of(call)->counts.offsets_unstable += is_unstable;
        reader->is_done &= !is_unstable;
        if (!is_unstable)
            read_offset(reader, id, counter_of_offset(txn_client_of(call)->workload, found->committed_offset, found->metadata));
    }
    if (!reader->is_done) txn_call_later(call, 150 * SIM_MS);
}

void txn_offset_reader_begin_final(struct txn_offset_reader *reader)
{
    txn_call_cancel(&reader->call);
    reader->is_final = true;
    txn_call_later(&reader->call, SIM_MS);
}

void txn_readers_begin(struct client *client)
{
    for (uint32_t p = 0; p < TXN_PARTITIONS; p++) {
        struct txn_reader *reader = &client->txns->readers[p];
        *reader = (struct txn_reader){.call = {.ask = reader_ask, .answered = reader_answered}, .partition = p, .final_node = -1};
        txn_call_init(&reader->call, client);
        txn_call_later(&reader->call, 100 * SIM_MS);
    }
    for (uint32_t group = 0; group < TXN_GROUPS; group++) {
        struct txn_offset_reader *reader = &client->txns->offset_readers[group];
        *reader = (struct txn_offset_reader){.call = {.ask = offset_reader_ask, .answered = offset_reader_answered}, .group = group};
        for (uint32_t id = 0; id < TXN_IDS; id++) reader->offsets[id] = -1;
        txn_call_init(&reader->call, client);
        txn_call_later(&reader->call, 100 * SIM_MS);
    }
}
