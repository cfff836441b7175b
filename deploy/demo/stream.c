#include "deploy/demo/stream.h"

#include "common/assert.h"
#include "common/crc32c.h"

#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { ADMIN_TIMEOUT_MS = 30000, METADATA_TIMEOUT_MS = 3000, DRAIN_TIMEOUT_MS = 60000, CHECK_EVERY_US = 5000 };
enum { PACE_MS = 5, BATCH_LINES_MAX = 5000, BATCH_BYTES_MAX = 512 << 10 }; /* a batch of librdkafka holds twice as much */

int64_t stream_now_us(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

/* ---- acknowledgements ---- */

static void note_ack(struct stream *s, int64_t sequence, int32_t partition, int64_t offset)
{
    struct stream_gap *gap = &s->gaps[partition];
    int64_t now_us = stream_now_us();
    judge_acked(&s->judge, partition, sequence, offset);
    if (sequence >= s->awaited[partition]) gap->acked_awaited = true;
    if (now_us - gap->last_ack_us > gap->longest_us) gap->longest_us = now_us - gap->last_ack_us;
    gap->last_ack_us = now_us;
}

static void on_delivery(rd_kafka_t *, const rd_kafka_message_t *message, void *opaque)
{
    struct stream *s = opaque;
    s->unanswered[message->partition]--;
    (void)pthread_mutex_lock(&s->lock);
    int64_t sequence = (int64_t)(uintptr_t)message->_private;
    if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
        note_ack(s, sequence, message->partition, message->offset);
    } else {
        judge_failed(&s->judge, message->partition, sequence);
        if (s->judge.totals.unknown == 1) (void)fprintf(stderr, "\na record was refused: %s\n", rd_kafka_err2str(message->err));
    }
    (void)pthread_mutex_unlock(&s->lock);
}

rd_kafka_conf_t *stream_conf(const struct stream_options *options, const char *const settings[][2], size_t count)
{
    char why[256];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    for (size_t i = 0; i < count; i++) ASSERT(rd_kafka_conf_set(conf, settings[i][0], settings[i][1], why, sizeof why) == RD_KAFKA_CONF_OK);
    for (size_t i = 0; i < options->setting_count; i++)
        if (rd_kafka_conf_set(conf, options->settings[i][0], options->settings[i][1], why, sizeof why) != RD_KAFKA_CONF_OK)
            (void)fprintf(stderr, "--set is ignored: %s\n", why);
    return conf;
}

static rd_kafka_t *producer_create(struct stream *s)
{
    char why[256];
    const char *const settings[][2] = {
        {"bootstrap.servers", s->options.bootstrap},
        {"enable.idempotence", "true"},
        {"acks", "all"},
        {"linger.ms", "5"},
        {"message.timeout.ms", "300000"},
        {"queue.buffering.max.messages", "1000000"},
        {"request.timeout.ms", s->options.request_timeout_ms},
        {"socket.timeout.ms", s->options.request_timeout_ms},
        {"log_level", "0"},
    };
    rd_kafka_conf_t *conf = stream_conf(&s->options, settings, sizeof settings / sizeof *settings);
    rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    rd_kafka_conf_set_opaque(conf, s);
    rd_kafka_t *producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, why, sizeof why);
    if (!producer) (void)fprintf(stderr, "no producer: %s\n", why);
    return producer;
}

/* ---- the topic ---- */

static rd_kafka_resp_err_t created(rd_kafka_event_t *event, const char **text)
{
    size_t count = 0;
    rd_kafka_resp_err_t error = rd_kafka_event_error(event);
    *text = rd_kafka_event_error_string(event);
    if (error) return error;
    const rd_kafka_topic_result_t **results = rd_kafka_CreateTopics_result_topics(rd_kafka_event_CreateTopics_result(event), &count);
    *text = rd_kafka_topic_result_error_string(results[0]);
    return rd_kafka_topic_result_error(results[0]);
}

static bool create_topic(struct stream *s)
{
    char why[256] = "";
    rd_kafka_NewTopic_t *topic = rd_kafka_NewTopic_new(s->options.topic, s->options.partitions, s->options.replicas, why, sizeof why);
    if (!topic) {
        (void)fprintf(stderr, "topic %s: %s\n", s->options.topic, why);
        return false;
    }
    (void)rd_kafka_NewTopic_set_config(topic, "min.insync.replicas", s->options.min_insync);
    rd_kafka_queue_t *queue = rd_kafka_queue_new(s->producer);
    rd_kafka_CreateTopics(s->producer, &topic, 1, NULL, queue);
    rd_kafka_event_t *event = rd_kafka_queue_poll(queue, ADMIN_TIMEOUT_MS);
    const char *text = "no answer";
    rd_kafka_resp_err_t error = event ? created(event, &text) : RD_KAFKA_RESP_ERR__TIMED_OUT;
    if (error) (void)fprintf(stderr, "topic %s: %s\n", s->options.topic, text ? text : rd_kafka_err2str(error));
    if (event) rd_kafka_event_destroy(event);
    rd_kafka_queue_destroy(queue);
    rd_kafka_NewTopic_destroy(topic);
    return error == RD_KAFKA_RESP_ERR_NO_ERROR;
}

static void print_ids(FILE *out, const char *name, const int32_t *ids, int count)
{
    (void)fprintf(out, "  %s: ", name);
    for (int i = 0; i < count; i++) (void)fprintf(out, "%s%d", i ? "," : "", ids[i]);
}

static const struct rd_kafka_metadata *ask_metadata(struct stream *s)
{
    const struct rd_kafka_metadata *answer = NULL;
    rd_kafka_topic_t *topic = rd_kafka_topic_new(s->producer, s->options.topic, NULL);
    rd_kafka_resp_err_t error = rd_kafka_metadata(s->producer, 0, topic, &answer, METADATA_TIMEOUT_MS);
    rd_kafka_topic_destroy(topic);
    if (error) return NULL;
    if (answer->topic_cnt == 1 && answer->topics[0].partition_cnt == s->options.partitions) return answer;
    rd_kafka_metadata_destroy(answer);
    return NULL;
}

bool stream_describe(struct stream *s, FILE *out)
{
    const struct rd_kafka_metadata *answer = ask_metadata(s);
    if (!answer) return false;
    const struct rd_kafka_metadata_topic *topic = &answer->topics[0];
    for (int i = 0; i < topic->partition_cnt; i++) {
        const struct rd_kafka_metadata_partition *p = &topic->partitions[i];
        (void)fprintf(out, "Topic: %s  Partition: %d  Leader: ", topic->topic, p->id);
        if (p->leader < 0)
            (void)fprintf(out, "none");
        else
            (void)fprintf(out, "%d", p->leader);
        print_ids(out, "Replicas", p->replicas, p->replica_cnt);
        print_ids(out, "Isr", p->isrs, p->isr_cnt);
        (void)fprintf(out, "\n");
    }
    rd_kafka_metadata_destroy(answer);
    return true;
}

static bool is_in_sync(struct stream *s, int members)
{
    const struct rd_kafka_metadata *answer = ask_metadata(s);
    bool all = answer != NULL;
    for (int i = 0; all && i < answer->topics[0].partition_cnt; i++) {
        const struct rd_kafka_metadata_partition *p = &answer->topics[0].partitions[i];
        all = p->leader >= 0 && p->isr_cnt == members;
    }
    if (answer) rd_kafka_metadata_destroy(answer);
    return all;
}

bool stream_await_isr(struct stream *s, int members, int timeout_ms)
{
    int64_t deadline_us = stream_now_us() + (int64_t)timeout_ms * 1000;
    while (!is_in_sync(s, members)) {
        if (stream_now_us() > deadline_us) return false;
        (void)usleep(10 * CHECK_EVERY_US);
    }
    return true;
}

/* ---- producing ---- */

static rd_kafka_resp_err_t produce(struct stream *s, const struct stamp *stamp, struct slice key, struct slice line)
{
    uint8_t header[STAMP_SIZE];
    stamp_encode(stamp, crc32c(key), line, header);
    rd_kafka_vu_t parts[] = {
        {.vtype = RD_KAFKA_VTYPE_TOPIC, .u.cstr = s->options.topic},
        {.vtype = RD_KAFKA_VTYPE_PARTITION, .u.i32 = stamp->partition},
        {.vtype = RD_KAFKA_VTYPE_KEY, .u.mem = {(void *)(uintptr_t)key.p, key.n}},
        {.vtype = RD_KAFKA_VTYPE_VALUE, .u.mem = {(void *)(uintptr_t)line.p, line.n}},
        {.vtype = RD_KAFKA_VTYPE_HEADER, .u.header = {STREAM_STAMP_HEADER, header, sizeof header}},
        {.vtype = RD_KAFKA_VTYPE_MSGFLAGS, .u.i = RD_KAFKA_MSG_F_COPY},
        {.vtype = RD_KAFKA_VTYPE_OPAQUE, .u.ptr = (void *)(uintptr_t)stamp->sequence},
    };
    rd_kafka_error_t *error = rd_kafka_produceva(s->producer, parts, sizeof parts / sizeof *parts);
    rd_kafka_resp_err_t code = error ? rd_kafka_error_code(error) : RD_KAFKA_RESP_ERR_NO_ERROR;
    rd_kafka_error_destroy(error);
    return code;
}

static bool send_line(struct stream *s, int32_t partition, size_t *size)
{
    struct slice key, line;
    lines_next(&s->lines, (uint32_t)partition, (uint32_t)s->options.partitions, &key, &line);
    *size = key.n + line.n;
    (void)pthread_mutex_lock(&s->lock);
    struct stamp stamp = judge_send(&s->judge, partition);
    (void)pthread_mutex_unlock(&s->lock);
    rd_kafka_resp_err_t error = produce(s, &stamp, key, line);
    if (error) {
        char why[512] = "";
        bool is_fatal = rd_kafka_fatal_error(s->producer, why, sizeof why) != RD_KAFKA_RESP_ERR_NO_ERROR;
        (void)fprintf(stderr, "\ncannot produce: %s\n", is_fatal ? why : rd_kafka_err2str(error));
        (void)pthread_mutex_lock(&s->lock);
        judge_failed(&s->judge, partition, stamp.sequence);
        s->aborted = true;
        (void)pthread_mutex_unlock(&s->lock);
    }
    return !error;
}

/* A partition gets its next lines when the last ones are answered, so librdkafka holds one batch of it. With a second one waiting it spins
 * until the first is answered. And before 2.3.0 it gives up for good if, after a disconnection, the second gets the
 * OUT_OF_ORDER_SEQUENCE_NUMBER that a refusal of the first must cause. Returns how many lines were sent. */
static uint64_t send_batch(struct stream *s, int32_t partition, uint64_t lines_max)
{
    uint64_t count = 0;
    if (s->unanswered[partition] > 0) return 0;
    for (size_t bytes = 0; count < lines_max && count < BATCH_LINES_MAX && bytes < BATCH_BYTES_MAX; count++) {
        size_t size = 0;
        if (!send_line(s, partition, &size)) break;
        bytes += size;
    }
    s->unanswered[partition] = count;
    s->sent[partition] += count;
    return count;
}

/* How many lines the partition is behind the rate. */
static uint64_t lines_due(const struct stream *s, int32_t partition)
{
    if (s->options.lines_per_s == 0) return UINT64_MAX;
    uint64_t total = (uint64_t)(stream_now_us() - s->started_us) * s->options.lines_per_s / 1000000;
    return total / (uint64_t)s->options.partitions + 1 - s->sent[partition];
}

static void *produce_run(void *argument)
{
    struct stream *s = argument;
    int64_t progress_us = stream_now_us();
    for (uint64_t sent = 0;; (void)rd_kafka_poll(s->producer, PACE_MS)) {
        (void)pthread_mutex_lock(&s->lock);
        bool aborted = s->aborted, finishing = s->finishing;
        (void)pthread_mutex_unlock(&s->lock);
        if (aborted || (finishing && sent >= s->options.lines_min)) break;
        uint64_t before = sent;
        for (int32_t p = 0; p < s->options.partitions; p++)
            sent += send_batch(s, p, finishing ? s->options.lines_min - sent : lines_due(s, p));
        if (sent > before || !finishing) progress_us = stream_now_us();
        if (stream_now_us() - progress_us > (int64_t)DRAIN_TIMEOUT_MS * 1000) return NULL;
    }
    rd_kafka_resp_err_t error = rd_kafka_flush(s->producer, DRAIN_TIMEOUT_MS);
    (void)pthread_mutex_lock(&s->lock);
    s->flushed = error == RD_KAFKA_RESP_ERR_NO_ERROR;
    (void)pthread_mutex_unlock(&s->lock);
    return NULL;
}

/* ---- life ---- */

bool stream_init(struct stream *s, const struct stream_options *options)
{
    *s = (struct stream){.options = *options};
    ASSERT(options->partitions > 0 && options->partitions <= STREAM_PARTITIONS_MAX);
    (void)pthread_mutex_init(&s->lock, NULL);
    judge_init(&s->judge, options->partitions, INT64_MAX);
    if (!lines_init(&s->lines)) {
        (void)fprintf(stderr, "this machine has no text files to stream\n");
        return false;
    }
    s->producer = producer_create(s);
    return s->producer && create_topic(s);
}

void stream_deinit(struct stream *s)
{
    if (s->producer) rd_kafka_destroy(s->producer);
    lines_deinit(&s->lines);
    judge_deinit(&s->judge);
    (void)pthread_mutex_destroy(&s->lock);
}

static void reader_start(struct stream *s, struct stream_reader *reader, enum judge_pass pass, int32_t partition, int64_t end)
{
    *reader = (struct stream_reader){.stream = s, .pass = pass, .partition = partition, .end = end};
    ASSERT(pthread_create(&reader->thread, NULL, stream_reader_run, reader) == 0);
}

void stream_start(struct stream *s)
{
    s->started_us = stream_now_us();
    stream_mark(s);
    ASSERT(pthread_create(&s->thread, NULL, produce_run, s) == 0);
    for (int32_t p = 0; p < s->options.partitions; p++) reader_start(s, &s->live[p], JUDGE_TAIL, p, -1);
}

void stream_mark(struct stream *s)
{
    int64_t now_us = stream_now_us();
    (void)pthread_mutex_lock(&s->lock);
    for (int32_t p = 0; p < s->options.partitions; p++) s->gaps[p] = (struct stream_gap){.last_ack_us = now_us};
    (void)pthread_mutex_unlock(&s->lock);
}

bool stream_await_acks(struct stream *s, int timeout_ms)
{
    int64_t deadline_us = stream_now_us() + (int64_t)timeout_ms * 1000;
    (void)pthread_mutex_lock(&s->lock);
    for (int32_t p = 0; p < s->options.partitions; p++) {
        s->awaited[p] = s->judge.partitions[p].sent;
        s->gaps[p].acked_awaited = false;
    }
    (void)pthread_mutex_unlock(&s->lock);
    for (bool all = false; !all;) {
        if (stream_now_us() > deadline_us) return false;
        (void)usleep(CHECK_EVERY_US);
        all = true;
        (void)pthread_mutex_lock(&s->lock);
        for (int32_t p = 0; p < s->options.partitions; p++) all = all && s->gaps[p].acked_awaited;
        bool aborted = s->aborted;
        (void)pthread_mutex_unlock(&s->lock);
        if (aborted) return false;
    }
    return true;
}

void stream_print_state(struct stream *s, FILE *out)
{
    rd_kafka_dump(out, s->producer);
    if (!stream_describe(s, out)) (void)fprintf(out, "no broker describes the topic\n");
}

void stream_print_gaps(struct stream *s, FILE *out)
{
    (void)pthread_mutex_lock(&s->lock);
    (void)fprintf(out, "longest gap between acks:");
    for (int32_t p = 0; p < s->options.partitions; p++)
        (void)fprintf(out, "%s partition %d %.0f ms", p ? "," : "", p, (double)s->gaps[p].longest_us / 1000);
    (void)fprintf(out, "\n");
    (void)pthread_mutex_unlock(&s->lock);
}

/* ---- the end ---- */

/* Waits for the readers; those that are not through in time are stopped. */
static bool readers_join(struct stream *s, struct stream_reader *readers, int64_t deadline_us)
{
    bool all = false;
    while (!all) {
        (void)pthread_mutex_lock(&s->lock);
        all = true;
        for (int32_t p = 0; p < s->options.partitions; p++) all = all && readers[p].complete;
        if (!all && stream_now_us() > deadline_us) s->aborted = true;
        bool aborted = s->aborted;
        (void)pthread_mutex_unlock(&s->lock);
        if (aborted) break;
        if (!all) (void)usleep(CHECK_EVERY_US);
    }
    for (int32_t p = 0; p < s->options.partitions; p++) (void)pthread_join(readers[p].thread, NULL);
    return all;
}

/* librdkafka asks the node that its cache takes for the leader, and does not ask for the leader anew when it is no longer that: for up
 * to topic.metadata.refresh.interval.ms it would repeat NOT_LEADER_OR_FOLLOWER. */
static rd_kafka_resp_err_t query_offsets(struct stream *s, int32_t partition, int64_t deadline_us, int64_t *low, int64_t *high)
{
    for (;;) {
        *low = *high = -1;
        rd_kafka_resp_err_t error =
            rd_kafka_query_watermark_offsets(s->producer, s->options.topic, partition, low, high, METADATA_TIMEOUT_MS);
        if (!error || stream_now_us() > deadline_us) return error;
        const struct rd_kafka_metadata *fresh = ask_metadata(s);
        if (fresh) rd_kafka_metadata_destroy(fresh);
        (void)usleep(CHECK_EVERY_US);
    }
}

static bool read_everything(struct stream *s, FILE *out)
{
    struct stream_reader final[STREAM_PARTITIONS_MAX];
    int64_t deadline_us = stream_now_us() + (int64_t)DRAIN_TIMEOUT_MS * 1000;
    for (int32_t p = 0; p < s->options.partitions; p++) {
        int64_t low, high;
        rd_kafka_resp_err_t error = query_offsets(s, p, deadline_us, &low, &high);
        if (error || low != 0) {
            (void)fprintf(out, "partition %d: offsets %lld to %lld: %s\n", p, (long long)low, (long long)high, rd_kafka_err2str(error));
            s->aborted = true;
            high = 0;
        }
        (void)pthread_mutex_lock(&s->lock);
        s->live[p].end = high;
        (void)pthread_mutex_unlock(&s->lock);
        reader_start(s, &final[p], JUDGE_FINAL, p, high);
    }
    bool live = readers_join(s, s->live, deadline_us);
    return readers_join(s, final, deadline_us) && live;
}

/* Stricter than `skiff verify`: each record must be acknowledged, and read in both passes. */
static bool print_verdict(struct stream *s, FILE *out)
{
    const struct judge_totals *totals = &s->judge.totals;
    (void)pthread_mutex_lock(&s->lock);
    judge_settle(&s->judge);
    (void)pthread_mutex_unlock(&s->lock);
    long long sent = totals->sent, live = totals->read[JUDGE_TAIL][JUDGE_INPUT], final = totals->read[JUDGE_FINAL][JUDGE_INPUT];
    (void)fprintf(out, "%lld sent, %lld acked, %lld read while it ran, %lld read again from offset 0\n", sent, (long long)totals->acked,
                  live, final);
    for (size_t i = 0; i < ANOMALY_COUNT; i++)
        if (i != ANOMALY_ABORTED_READ && i != ANOMALY_COMMIT_REWIND)
            (void)fprintf(out, "%s%s %lld", i ? ", " : "", ANOMALY_NAMES[i], (long long)totals->anomalies[i]);
    (void)fprintf(out, "\n");
    for (const struct judge_finding *f = totals->findings; f < totals->findings + totals->finding_count; f++)
        (void)fprintf(out, "%s: first at offset %lld of partition %d\n", ANOMALY_NAMES[f->anomaly], (long long)f->place.offset,
                      f->place.partition);
    return judge_anomaly_count(totals) == 0 && sent > 0 && totals->acked == sent && live == sent && final == sent;
}

bool stream_finish(struct stream *s, FILE *out)
{
    (void)pthread_mutex_lock(&s->lock);
    s->finishing = true;
    (void)pthread_mutex_unlock(&s->lock);
    (void)pthread_join(s->thread, NULL);
    if (!s->flushed) (void)fprintf(out, "not every record was acknowledged in time\n");
    bool read = read_everything(s, out);
    if (!read) (void)fprintf(out, "not every record could be read within %d s\n", DRAIN_TIMEOUT_MS / 1000);
    return print_verdict(s, out) && read && s->flushed;
}
