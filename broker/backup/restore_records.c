/* Produces the records of a backup into a new topic, each at its old offset.
 *
 * 1. If a partition started above 0, gaps take up the offsets below: batches without records. They are replicated like any batch, so no
 *    failure needs a rule of its own. DeleteRecords removes them at the end.
 *
 * 2. One batch is under way at a time, with acks=all and a sequence number. A leader recognizes a batch that is sent again.
 *
 * 3. Each answer must name the offset that the batch had. So the records of another producer are noticed, and never deleted. */
#include "broker/backup/backup_internal.h"
#include "broker/backup/repack.h"
#include "common/assert.h"
#include "common/checked.h"

/* Not a power of two: sequence numbers wrap at 2^31, and a gap would be taken for a repetition of one shortly before it. */
#define GAP_SPAN 2000000000
/* Each batch costs a flush on every replica, so small ones are merged. The result fits the least segment.bytes. */
#define SMALL_BATCH_BYTES ((size_t)128 << 10)
#define MERGED_BYTES_MAX  ((size_t)512 << 10)

struct upload {
    struct topic_route *route;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t partition;
    int64_t next_offset;
    struct repack merged; /* not sent yet */
    struct slice batch;   /* under way */
};

static enum attempt step_become_producer(struct job *job, void *context)
{
    struct upload *u = context;
    struct init_producer_id_request request = {.producer_id = NO_PRODUCER_ID, .producer_epoch = NO_PRODUCER_EPOCH};
    const struct init_producer_id_response *answer = job_ask(job, JOB_ANY_BROKER, API_INIT_PRODUCER_ID, &request);
    if (!answer) return ATTEMPT_AGAIN;
    u->producer_id = answer->producer_id;
    u->producer_epoch = answer->producer_epoch;
    return job_judge(job, answer->error_code, SLICE_NULL);
}

static enum attempt step_upload(struct job *job, void *context)
{
    struct upload *u = context;
    struct produce_request_partition_data partition = {.index = u->partition, .records = u->batch};
    struct produce_request_topic_data topic = {.topic_id = u->route->id, .partition_data = &partition, .partition_data_count = 1};
    struct produce_request request = {
        .acks = -1, .timeout_ms = JOB_BROKER_WAIT_MS, .topic_data = &topic, .topic_data_count = 1, .is_restore = true};
    if (!job_find_leader(job, u->route, u->partition)) return ATTEMPT_AGAIN;
    const struct produce_response *answer = job_ask(job, u->route->leaders[u->partition].id, API_PRODUCE, &request);
    if (!answer) return ATTEMPT_AGAIN;
    if (answer->responses_count != 1 || answer->responses->partition_responses_count != 1) return job_misfit(job, API_PRODUCE);
    const struct produce_response_partition_responses *got = answer->responses->partition_responses;
    if (got->error_code) return job_judge(job, got->error_code, got->error_message);
    if (got->base_offset == u->next_offset) return ATTEMPT_DONE;
    return JOB_GIVE_UP(job, "the batch for offset %lld got offset %lld: stop other producers of the topic until the restore is done",
                       (long long)u->next_offset, (long long)got->base_offset);
}

/* Takes over the reference, which may be NULL. The old producer id is replaced: the cluster may give it to a live producer. */
static bool upload_batch(struct job *job, struct upload *u, struct buf *bytes)
{
    struct record_batch batch;
    if (!bytes) return true;
    record_batch_stamp(bytes->data, 0, -1);
    record_batch_set_producer(bytes->data, bytes->size, u->producer_id, u->producer_epoch, (int32_t)(u->next_offset & INT32_MAX));
    u->batch = buf_slice(bytes);
    enum err err = record_batch_parse(u->batch, &batch);
    ASSERT(err == ERR_OK);
    bool ok = job_run(job, step_upload, u);
    u->next_offset += record_batch_next_offset(&batch);
    buf_unref(bytes);
    return ok;
}

static bool merge_if_small(struct upload *u, const struct record_batch *batch)
{
    return batch->bytes.n < SMALL_BATCH_BYTES && repack_add(&u->merged, batch, batch->base_offset, MERGED_BYTES_MAX);
}

static bool take_saved_batch(struct job *job, void *context, const struct record_batch *batch)
{
    struct upload *u = context;
    if (merge_if_small(u, batch)) return true;
    if (!upload_batch(job, u, repack_take(&u->merged))) return false;
    return merge_if_small(u, batch) || upload_batch(job, u, buf_copy(batch->bytes));
}

static bool upload_partition(struct job *job, struct upload *u, const Skiff__BackupTopic *topic)
{
    const Skiff__BackupPartition *saved = topic->partitions[u->partition];
    for (u->next_offset = 0; u->next_offset < saved->start_offset;)
        if (!upload_batch(job, u, record_batch_make_gap((int32_t)min_i64(saved->start_offset - u->next_offset, GAP_SPAN)))) return false;
    bool ok = archive_read(job, topic, u->partition, take_saved_batch, u) && upload_batch(job, u, repack_take(&u->merged));
    buf_unref(repack_take(&u->merged));
    ASSERT(!ok || u->next_offset == saved->end_offset);
    return ok;
}

/* ---- the log start ------------------------------------------------------------------------------------------------- */

struct gap_removal {
    const Skiff__BackupTopic *topic;
    struct topic_route *route;
};

/* For all partitions of one leader in one request, since the answer waits for a checkpoint on each replica. */
static enum attempt remove_gaps_at(struct job *job, const struct gap_removal *removal, int32_t leader, bool *is_done)
{
    const struct topic_route *route = removal->route;
    struct delete_records_request_topics topic = {.name = slice_str(route->name)};
    struct delete_records_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = JOB_BROKER_WAIT_MS};
    topic.partitions = CODEC_NEW(job_scratch(job), delete_records_request_partitions, (size_t)route->count);
    for (int32_t p = 0; p < route->count; p++) {
        int64_t start = removal->topic->partitions[p]->start_offset;
        if (route->leaders[p].id != leader || start == 0) continue;
        topic.partitions[topic.partitions_count++] = (struct delete_records_request_partitions){.partition_index = p, .offset = start};
        is_done[p] = true;
    }
    const struct delete_records_response *answer = job_ask(job, leader, API_DELETE_RECORDS, &request);
    if (!answer) return ATTEMPT_AGAIN;
    if (answer->topics_count != 1 || answer->topics->partitions_count != topic.partitions_count) return job_misfit(job, API_DELETE_RECORDS);
    for (int32_t i = 0; i < topic.partitions_count; i++) {
        int16_t error = answer->topics->partitions[i].error_code;
        if (error == KAFKA_OFFSET_OUT_OF_RANGE) return JOB_AGAIN(job, "the high watermark of a new leader is still behind");
        if (error) return job_judge(job, error, SLICE_NULL);
    }
    return ATTEMPT_DONE;
}

static enum attempt step_remove_gaps(struct job *job, void *context)
{
    const struct gap_removal *removal = context;
    struct topic_route *route = removal->route;
    bool *is_done = arena_calloc(job_scratch(job), (size_t)route->count, sizeof *is_done);
    enum attempt attempt = ATTEMPT_DONE;
    for (int32_t p = 0; attempt == ATTEMPT_DONE && p < route->count; p++) {
        if (is_done[p] || removal->topic->partitions[p]->start_offset == 0) continue;
        attempt = job_find_leader(job, route, p) ? remove_gaps_at(job, removal, route->leaders[p].id, is_done) : ATTEMPT_AGAIN;
    }
    return attempt;
}

bool restore_records(struct job *job, const Skiff__BackupTopic *topic, struct topic_route *route)
{
    struct upload u = {.route = route};
    if (!job_run(job, step_become_producer, &u)) return false;
    for (; u.partition < route->count; u.partition++)
        if (!upload_partition(job, &u, topic)) return job_fail(job, "partition %d: %s", u.partition, job->reason);
    /* DeleteRecords names the topic by its name. Looking the leaders up again checks that this is still our topic. */
    route->connects = 0;
    return job_run(job, step_remove_gaps, &(struct gap_removal){topic, route});
}
