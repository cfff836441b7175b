#include "broker/cli/verify/workloads.h"
#include "common/mem.h"

#define COMMIT_PERIOD_MS 1000
#define COMMITS_MAX      4 /* in one period: the member reads nothing meanwhile */
#define MEMBER_STAYS_MS  15000
#define MEMBER_AWAY_MS   5000
#define HISTORY_REST_MS  10000
#define HISTORY_STEP_MS  100
#define HISTORY_SPEEDUP  10 /* times --rate, for both topics together */

/* Returns whether a record came. */
static bool read_and_judge(struct verifier *v, rd_kafka_t *consumer, enum judge_pass pass)
{
    struct stamp stamp;
    rd_kafka_message_t *message = verifier_poll(v, consumer);
    if (!message) return false;
    struct judge_record record = {pass, verifier_place(v, message), verifier_decode(v, message, &stamp) ? &stamp : NULL, 0};
    v->rd->message_destroy(message);
    if (judge_needs_log_start(verifier_lock(v), &record)) {
        verifier_unlock(v);
        record.log_start = verifier_log_start(v, consumer, record.place);
        (void)verifier_lock(v);
    }
    judge_read(&v->judge, &record);
    verifier_unlock(v);
    return true;
}

/* ---- the group ---- */

static void fetch_and_commit(struct verifier *v, rd_kafka_t *consumer, rd_kafka_topic_partition_list_t *list)
{
    int64_t fetched[VERIFY_PARTITIONS_MAX] = {0};
    int count = list->cnt;
    if (!verifier_check(v, "fetch offsets", v->rd->committed(consumer, list, VERIFY_REQUEST_MS), NULL)) return;
    for (int i = 0; i < count; i++) {
        rd_kafka_topic_partition_t *entry = &list->elems[i];
        if (!verifier_check(v, "fetch offsets", entry->err, NULL) || entry->partition >= v->options.partitions) return;
        fetched[entry->partition] = entry->offset;
        entry->offset = verifier_lock(v)->partitions[entry->partition].cursors[JUDGE_TAIL][JUDGE_INPUT].offset;
        verifier_unlock(v);
    }
    /* One request for each partition: librdkafka reports success if any partition of a request succeeds. */
    bool is_acked = true;
    int first = (int)(console_random() % VERIFY_PARTITIONS_MAX);
    for (int i = 0; i < count && i < COMMITS_MAX && is_acked; i++) {
        rd_kafka_topic_partition_t *entry = &list->elems[(first + i) % count];
        is_acked =
            verifier_check(v, "commit offsets", v->rd->commit(consumer, &(rd_kafka_topic_partition_list_t){1, 1, entry}, false), NULL);
        judge_commit(verifier_lock(v), entry->partition, fetched[entry->partition], entry->offset, is_acked);
        verifier_unlock(v);
    }
}

static void commit_assignment(struct verifier *v, rd_kafka_t *consumer)
{
    rd_kafka_topic_partition_list_t *list = NULL;
    if (v->rd->assignment(consumer, &list)) return;
    if (list->cnt > 0) fetch_and_commit(v, consumer, list);
    v->rd->topic_partition_list_destroy(list);
}

void workload_consume(struct verifier *v, int32_t index)
{
    if (index > 0) verifier_sleep(v, MEMBER_AWAY_MS);
    if (index > 0 && v->phase != VERIFY_RUNNING) return;
    rd_kafka_t *consumer = verifier_open_consumer(v, v->group, false);
    if (!consumer) return;
    rd_kafka_topic_partition_list_t *topics = v->rd->topic_partition_list_new(1);
    (void)v->rd->topic_partition_list_add(topics, v->topics[JUDGE_INPUT], RD_KAFKA_PARTITION_UA);
    bool is_subscribed = verifier_check(v, "subscribe", v->rd->subscribe(consumer, topics), NULL);
    v->rd->topic_partition_list_destroy(topics);
    int64_t opened_ms = verifier_now_ms(), leave_ms = index > 0 ? opened_ms + MEMBER_STAYS_MS : INT64_MAX, commit_ms = 0;
    while (is_subscribed && v->phase != VERIFY_ENDED && verifier_now_ms() < leave_ms) {
        if (verifier_is_stalled(v, JUDGE_CONSUME, opened_ms)) {
            v->replaced_consumers++;
            break;
        }
        if (!read_and_judge(v, consumer, JUDGE_TAIL) || verifier_now_ms() < commit_ms || atomic_exchange(&v->is_committing, true)) continue;
        commit_assignment(v, consumer);
        v->is_committing = false;
        commit_ms = verifier_now_ms() + COMMIT_PERIOD_MS;
    }
    (void)v->rd->consumer_close(consumer);
    v->rd->destroy(consumer);
}

/* ---- readers outside the group ---- */

/* librdkafka demands a group id, but these readers neither join nor commit. */
static rd_kafka_t *open_reader(struct verifier *v, enum judge_pass pass, bool resumes)
{
    rd_kafka_t *consumer = verifier_open_consumer(v, v->group, pass == JUDGE_FINAL);
    if (!consumer) return NULL;
    rd_kafka_topic_partition_list_t *list = verifier_partitions(v, pass == JUDGE_TAIL ? JUDGE_OUTPUT : JUDGE_INPUT, JUDGE_OUTPUT);
    for (int i = 0; resumes && i < list->cnt; i++) {
        rd_kafka_topic_partition_t *entry = &list->elems[i];
        enum judge_topic topic = strcmp(entry->topic, v->topics[JUDGE_INPUT]) == 0 ? JUDGE_INPUT : JUDGE_OUTPUT;
        entry->offset = verifier_lock(v)->partitions[entry->partition].cursors[pass][topic].offset;
        verifier_unlock(v);
    }
    (void)verifier_check(v, "assign", v->rd->assign(consumer, list), NULL);
    v->rd->topic_partition_list_destroy(list);
    v->replaced_consumers += resumes;
    return consumer;
}

void workload_read_output(struct verifier *v, int32_t)
{
    for (bool resumes = false; v->phase != VERIFY_ENDED; resumes = true) {
        rd_kafka_t *consumer = open_reader(v, JUDGE_TAIL, resumes);
        int64_t opened_ms = verifier_now_ms();
        if (!consumer) return;
        while (v->phase != VERIFY_ENDED && !verifier_is_stalled(v, JUDGE_PIPELINE, opened_ms))
            (void)read_and_judge(v, consumer, JUDGE_TAIL);
        v->rd->destroy(consumer);
    }
}

/* Reads both topics from the log start to the goal of its pass. */
struct log_reader {
    enum judge_pass pass;
    rd_kafka_t *consumer; /* NULL: it could not be opened */
    int64_t remaining, progress_ms;
    int64_t backlog; /* at the last progress */
};

static struct log_reader open_log_reader(struct verifier *v, enum judge_pass pass)
{
    return (struct log_reader){pass, open_reader(v, pass, false), INT64_MAX, verifier_now_ms(), INT64_MAX};
}

/* Updates `remaining`. The judge measures no pause for these passes, so the consumer is replaced when it comes no nearer to the goal.
 * That is no stall while the goal is not written yet, or while the consumer catches up with partitions that have passed theirs. */
static void watch_log_reader(struct verifier *v, struct log_reader *reader)
{
    const struct judge *judge = verifier_lock(v);
    int64_t remaining = judge_remaining(judge, reader->pass, JUDGE_INPUT) + judge_remaining(judge, reader->pass, JUDGE_OUTPUT);
    struct judge_backlog backlog = judge_backlog(judge, reader->pass);
    verifier_unlock(v);
    if (remaining < reader->remaining || backlog.below_goal == 0 || backlog.all < reader->backlog) {
        reader->progress_ms = verifier_now_ms();
        reader->backlog = backlog.all;
    }
    reader->remaining = remaining;
    if (verifier_now_ms() - reader->progress_ms < VERIFY_STALL_MS) return;
    v->rd->destroy(reader->consumer);
    reader->consumer = open_reader(v, reader->pass, true);
    reader->progress_ms = verifier_now_ms();
}

static void read_finally(struct verifier *v)
{
    struct log_reader reader = open_log_reader(v, JUDGE_FINAL);
    while (reader.consumer && v->phase != VERIFY_ENDED) {
        for (int64_t end_ms = verifier_now_ms() + HISTORY_STEP_MS; verifier_now_ms() < end_ms;)
            (void)read_and_judge(v, reader.consumer, JUDGE_FINAL);
        watch_log_reader(v, &reader);
    }
    if (reader.consumer) v->rd->destroy(reader.consumer);
}

static void read_history_once(struct verifier *v)
{
    struct log_reader reader = open_log_reader(v, JUDGE_HISTORY);
    judge_restart(verifier_lock(v), JUDGE_HISTORY);
    judge_set_goal(&v->judge, JUDGE_HISTORY);
    verifier_unlock(v);
    while (reader.consumer && v->phase == VERIFY_RUNNING && reader.remaining > 0) {
        int64_t allowed = v->options.rate * HISTORY_SPEEDUP * HISTORY_STEP_MS / 1000;
        while (allowed > 0 && v->phase == VERIFY_RUNNING && read_and_judge(v, reader.consumer, JUDGE_HISTORY)) allowed--;
        watch_log_reader(v, &reader);
        verifier_sleep(v, HISTORY_STEP_MS);
    }
    v->history_passes += reader.remaining == 0;
    if (reader.consumer) v->rd->destroy(reader.consumer);
    mem_give_back(); /* the reader's buffers, which malloc would keep */
}

void workload_read_history(struct verifier *v, int32_t)
{
    if (v->phase == VERIFY_RUNNING) verifier_sleep(v, HISTORY_REST_MS);
    if (v->phase == VERIFY_RUNNING) read_history_once(v);
    if (v->phase == VERIFY_DRAINING) read_finally(v);
}
