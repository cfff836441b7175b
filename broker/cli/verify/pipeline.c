/* After any error the pipeline starts again as a crashed application would: a new producer fences the old one, and the committed offsets
 * say where to go on. */
#include "broker/cli/verify/workloads.h"
#include "common/checked.h"

#define TRANSACTION_MS          500
#define TRANSACTION_BYTES_MAX   (16 << 20)
#define TRANSACTION_RECORDS_MAX 50000
#define ABORT_EVERY             8     /* transactions */
#define ABANDON_AFTER           60    /* transactions: the next one stays open, for the next producer to abort */
#define STALE_OFFSETS_MS        30000 /* how long a replaced coordinator may still respond */

struct pipeline {
    struct verifier *v;
    rd_kafka_t *consumer, *producer;
    int64_t consumer_opened_ms;
    int64_t positions[VERIFY_PARTITIONS_MAX], committed[VERIFY_PARTITIONS_MAX];
};

static bool check_transaction_step(struct verifier *v, rd_kafka_error_t *error)
{
    if (!error) return true;
    (void)verifier_check(v, "transaction", v->rd->error_code(error), v->rd->error_string(error));
    v->rd->error_destroy(error);
    return false;
}

static bool fetch_positions(struct pipeline *pipeline)
{
    struct verifier *v = pipeline->v;
    rd_kafka_topic_partition_list_t *list = verifier_partitions(v, JUDGE_INPUT, JUDGE_INPUT);
    rd_kafka_resp_err_t error = v->rd->committed(pipeline->consumer, list, VERIFY_REQUEST_MS);
    for (int i = 0; i < list->cnt && !error; i++) {
        error = list->elems[i].err;
        pipeline->positions[list->elems[i].partition] = max_i64(0, list->elems[i].offset);
    }
    v->rd->topic_partition_list_destroy(list);
    return verifier_check(v, "fetch offsets", error, NULL);
}

static rd_kafka_topic_partition_list_t *list_positions(const struct pipeline *pipeline)
{
    rd_kafka_topic_partition_list_t *list = verifier_partitions(pipeline->v, JUDGE_INPUT, JUDGE_INPUT);
    for (int i = 0; i < list->cnt; i++) list->elems[i].offset = pipeline->positions[i];
    return list;
}

static bool seek_to_committed(struct pipeline *pipeline)
{
    struct verifier *v = pipeline->v;
    if (!fetch_positions(pipeline)) return false;
    int64_t deadline_ms = verifier_now_ms() + STALE_OFFSETS_MS;
    for (int32_t i = 0; i < v->options.partitions; i++) {
        while (pipeline->positions[i] < pipeline->committed[i] && verifier_now_ms() < deadline_ms) {
            verifier_sleep(v, VERIFY_POLL_MS);
            if (v->phase == VERIFY_ENDED || !fetch_positions(pipeline)) return false;
        }
        if (pipeline->positions[i] >= pipeline->committed[i]) continue;
        judge_commit_rewound(verifier_lock(v), i, pipeline->committed[i]);
        verifier_unlock(v);
        pipeline->committed[i] = pipeline->positions[i]; /* or each new consumer would wait again, until it is replaced */
    }
    rd_kafka_topic_partition_list_t *list = list_positions(pipeline);
    rd_kafka_resp_err_t error = v->rd->assign(pipeline->consumer, list);
    v->rd->topic_partition_list_destroy(list);
    return verifier_check(v, "assign", error, NULL);
}

/* Passes over what librdkafka delivers again after an offset reset, and over corrupt records, which the other readers report. */
static bool copy_to_output(struct pipeline *pipeline, const rd_kafka_message_t *message, bool is_aborted)
{
    struct verifier *v = pipeline->v;
    struct stamp stamp;
    int64_t *position = &pipeline->positions[message->partition];
    if (message->offset < *position || !verifier_decode(v, message, &stamp)) return true;
    if (message->offset > *position && verifier_log_start(v, pipeline->consumer, verifier_place(v, message)) > *position) {
        judge_uncopied(verifier_lock(v), &stamp);
        verifier_unlock(v);
    }
    *position = message->offset + 1;
    stamp.is_aborted = is_aborted;
    return verifier_produce(v, pipeline->producer, JUDGE_OUTPUT, &stamp, slice_make(message->payload, message->len));
}

static bool send_positions(struct pipeline *pipeline)
{
    const struct rdkafka *rd = pipeline->v->rd;
    rd_kafka_topic_partition_list_t *list = list_positions(pipeline);
    rd_kafka_consumer_group_metadata_t *group = rd->consumer_group_metadata(pipeline->consumer);
    rd_kafka_error_t *error = rd->send_offsets_to_transaction(pipeline->producer, list, group, VERIFY_REQUEST_MS);
    rd->consumer_group_metadata_destroy(group);
    rd->topic_partition_list_destroy(list);
    return check_transaction_step(pipeline->v, error);
}

/* Leaves the transaction open, with its records and offsets on the brokers. */
static bool fill_transaction(struct pipeline *pipeline, bool is_aborted)
{
    struct verifier *v = pipeline->v;
    int64_t end_ms = INT64_MAX, room = min_i64(TRANSACTION_RECORDS_MAX, TRANSACTION_BYTES_MAX / v->options.record_size);
    bool is_good = check_transaction_step(v, v->rd->begin_transaction(pipeline->producer));
    while (is_good && room > 0 && verifier_now_ms() < end_ms) {
        if (v->phase == VERIFY_ENDED || verifier_is_stalled(v, JUDGE_PIPELINE, pipeline->consumer_opened_ms)) return false;
        (void)v->rd->poll(pipeline->producer, 0);
        rd_kafka_message_t *message = verifier_poll(v, pipeline->consumer);
        if (!message) continue;
        end_ms = min_i64(end_ms, verifier_now_ms() + TRANSACTION_MS);
        is_good = copy_to_output(pipeline, message, is_aborted);
        v->rd->message_destroy(message);
        room--;
    }
    return is_good && verifier_check(v, "produce in a transaction", v->rd->flush(pipeline->producer, VERIFY_REQUEST_MS), NULL) &&
           send_positions(pipeline);
}

static void run_transactions(struct pipeline *pipeline)
{
    struct verifier *v = pipeline->v;
    if (!check_transaction_step(v, v->rd->init_transactions(pipeline->producer, VERIFY_REQUEST_MS)) || !seek_to_committed(pipeline)) return;
    for (int i = 0; i < ABANDON_AFTER; i++) {
        bool is_aborted = (v->committed_transactions + v->aborted_transactions) % ABORT_EVERY == 0;
        if (!fill_transaction(pipeline, is_aborted)) return;
        if (is_aborted) {
            v->aborted_transactions++;
            if (!check_transaction_step(v, v->rd->abort_transaction(pipeline->producer, VERIFY_REQUEST_MS)) || !seek_to_committed(pipeline))
                return;
        } else {
            if (!check_transaction_step(v, v->rd->commit_transaction(pipeline->producer, VERIFY_REQUEST_MS))) return;
            v->committed_transactions++;
            memcpy(pipeline->committed, pipeline->positions, sizeof pipeline->committed);
        }
    }
    v->aborted_transactions += fill_transaction(pipeline, true);
}

void workload_pipeline(struct verifier *v, int32_t)
{
    /* The flush sends the batches: see take_due_records() for why there should be few.
     * After three failed lookups of the group coordinator, send_offsets_to_transaction() ignores its timeout and waits until any connection
     * opens or closes. Closing idle connections makes it try again. */
    const char *const settings[] = {
        "transactional.id", v->pipeline, "transaction.timeout.ms", "60000", "linger.ms", "600", "connections.max.idle.ms", "15000", NULL};
    struct pipeline pipeline = {.v = v};
    while (v->phase != VERIFY_ENDED) {
        if (!pipeline.consumer || verifier_is_stalled(v, JUDGE_PIPELINE, pipeline.consumer_opened_ms)) {
            if (pipeline.consumer) {
                v->rd->destroy(pipeline.consumer);
                v->replaced_consumers++;
            }
            pipeline.consumer = verifier_open_consumer(v, v->pipeline, false);
            pipeline.consumer_opened_ms = verifier_now_ms();
            if (!pipeline.consumer) return;
        }
        pipeline.producer = verifier_open_producer(v, settings, NULL);
        if (!pipeline.producer) continue;
        run_transactions(&pipeline);
        if (v->phase == VERIFY_ENDED) v->rd->error_destroy(v->rd->abort_transaction(pipeline.producer, TRANSACTION_MS));
        v->rd->destroy(pipeline.producer);
        verifier_sleep(v, VERIFY_POLL_MS);
    }
    if (pipeline.consumer) v->rd->destroy(pipeline.consumer);
}
