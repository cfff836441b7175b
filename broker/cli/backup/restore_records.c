/* Produces the records of a backup into a new topic, each at its old offset.
 *
 * 1. Gaps take up the offsets below the start of a partition, and those that compaction has removed: batches without records. They are
 *    replicated like any batch, so no failure needs a rule of its own. DeleteRecords removes the first kind at the end.
 *
 * 2. One request is under way at a time, with acks=all. The sequence number of a batch is its offset, so a leader takes it only once, and
 *    only after all batches before it. Therefore the answer for the last batch of a request speaks for all of them.
 *
 * 3. That answer must name the offset that the batch had. So the records of another producer are noticed, and never deleted. */
#include "broker/cli/backup/backup_internal.h"
#include "broker/cli/backup/repack.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mutant.h"

/* Not a power of two: sequence numbers wrap at 2^31, and a gap would be taken for a repetition of one shortly before it. */
#define GAP_SPAN 2000000000
/* Each batch costs a flush on every replica, so small ones are merged. The result fits the least segment.bytes. */
#define SMALL_BATCH_BYTES ((size_t)128 << 10)
#define MERGED_BYTES_MAX  ((size_t)512 << 10)
/* A compacted partition may need two batches for each record. Skiff, unlike Kafka, takes many for one partition in a request. */
#define REQUEST_BATCHES_MAX 1000
/* A request ends after so many offsets, so that no sequence number occurs twice in it. */
#define REQUEST_SPAN (INT32_MAX - GAP_SPAN)

struct upload {
    const Skiff__BackupPartition *saved;
    struct topic_route *route;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t partition;
    int64_t next_offset;  /* behind the request */
    struct repack merged; /* begins at next_offset */
    /* The next request. */
    struct buf *batches[REQUEST_BATCHES_MAX];
    int32_t count, count_max;
    size_t bytes;
    int64_t span, last_base_offset;
};

static enum attempt step_become_producer(struct job *job, void *context)
{
    struct upload *u = context;
    return job_outcome(job, admin_init_producer(job->client, CLIENT_ANY_NODE, SLICE_NULL, &u->producer_id, &u->producer_epoch));
}

/* A batch is out of order if it is stored already, or if one before it was refused. So another error tells more. */
static enum attempt judge_uploaded(struct job *job, const struct upload *u, const struct produce_response_partition_responses *got)
{
    const struct produce_response_partition_responses *last = &got[u->count - 1];
    if (last->error_code) {
        while (got < last && (!got->error_code || got->error_code == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER)) got++;
        return job_judge(job, got->error_code, got->error_message);
    }
    if (last->base_offset == u->last_base_offset) return ATTEMPT_DONE;
    return JOB_GIVE_UP(job, "the batch for offset %lld got offset %lld: stop other producers of the topic until the restore is done",
                       (long long)u->last_base_offset, (long long)last->base_offset);
}

static enum attempt step_upload(struct job *job, void *context)
{
    struct upload *u = context;
    struct slice *batches = arena_calloc(job_scratch(job), (size_t)u->count, sizeof *batches);
    struct admin_partition partition = {.topic_id = u->route->id, .index = u->partition};
    struct produce_response_partition_responses *got;
    for (int32_t i = 0; i < u->count; i++) batches[i] = buf_slice(u->batches[i]);
    if (!job_find_leader(job, u->route, u->partition)) return ATTEMPT_AGAIN;
    enum kafka_error error = admin_produce(job->client, u->route->leaders[u->partition].id, partition, batches, u->count, true, &got);
    return got ? judge_uploaded(job, u, got) : job_outcome(job, error);
}

static void clear_upload(struct upload *u)
{
    while (u->count > 0) buf_unref(u->batches[--u->count]);
    u->bytes = 0;
    u->span = 0;
}

static bool send_upload(struct job *job, struct upload *u)
{
    bool ok = u->count == 0 || job_run(job, step_upload, u);
    clear_upload(u);
    return ok;
}

/* Takes over the reference, which may be NULL. The old producer id is replaced: the cluster may give it to a live producer. */
static bool upload_batch(struct job *job, struct upload *u, struct buf *bytes)
{
    struct record_batch batch;
    if (!bytes) return true;
    record_batch_stamp(bytes->data, 0, -1);
    record_batch_set_producer(bytes->data, bytes->size, u->producer_id, u->producer_epoch, (int32_t)(u->next_offset & INT32_MAX));
    enum err err = record_batch_parse(buf_slice(bytes), &batch);
    ASSERT(err == ERR_OK);
    u->batches[u->count++] = bytes;
    u->bytes += bytes->size;
    u->span += record_batch_next_offset(&batch);
    u->last_base_offset = u->next_offset;
    u->next_offset += record_batch_next_offset(&batch);
    /* The first batch goes alone, because a leader takes any sequence number from a producer that it does not know. */
    bool has_room = u->last_base_offset > 0 && u->count < u->count_max && u->bytes < MERGED_BYTES_MAX && u->span < REQUEST_SPAN;
    return has_room || send_upload(job, u);
}

/* Ends the merged batch, and adds gaps up to `offset`. */
static bool upload_up_to(struct job *job, struct upload *u, int64_t offset)
{
    bool ok = upload_batch(job, u, repack_take(&u->merged));
    while (ok && u->next_offset < offset)
        ok = upload_batch(job, u, record_batch_make_gap((int32_t)min_i64(offset - u->next_offset, GAP_SPAN)));
    return ok;
}

static bool merge_if_small(struct upload *u, const struct record_batch *batch)
{
    return batch->bytes.n < SMALL_BATCH_BYTES && repack_add(&u->merged, batch, MERGED_BYTES_MAX);
}

static bool take_dense_batch(struct job *job, void *context, const struct record_batch *batch)
{
    struct upload *u = context;
    if (batch->base_offset == u->next_offset + u->merged.builder.count && merge_if_small(u, batch)) return true;
    return upload_up_to(job, u, batch->base_offset) && (merge_if_small(u, batch) || upload_batch(job, u, buf_copy(batch->bytes)));
}

static bool take_saved_batch(struct job *job, void *context, const struct record_batch *batch)
{
    const struct upload *u = context;
    manifest_show_progress(job, u->saved, u->next_offset);
    if (record_batch_is_thinned(batch) || (batch->attributes & RECORD_BATCH_DELETE_HORIZON))
        return repack_split(job, batch, batch->base_offset, take_dense_batch, context);
    return take_dense_batch(job, context, batch);
}

static bool upload_partition(struct job *job, struct upload *u, const Skiff__BackupTopic *topic)
{
    const Skiff__BackupPartition *saved = topic->partitions[u->partition];
    u->saved = saved;
    u->next_offset = 0;
    u->count_max = saved->removed > 0 ? REQUEST_BATCHES_MAX : 1;
    bool ok = upload_up_to(job, u, saved->start_offset) && source_read(job, topic, u->partition, take_saved_batch, u) &&
              upload_up_to(job, u, saved->end_offset) && send_upload(job, u);
    buf_unref(repack_take(&u->merged));
    clear_upload(u);
    manifest_count_partition(job, saved);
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
    struct delete_records_response_partitions *answer;
    topic.partitions = CODEC_NEW(job_scratch(job), delete_records_request_partitions, (size_t)route->count);
    for (int32_t p = 0; p < route->count; p++) {
        int64_t start = removal->topic->partitions[p]->start_offset;
        if (route->leaders[p].id != leader || start == 0) continue;
        topic.partitions[topic.partitions_count++] = (struct delete_records_request_partitions){.partition_index = p, .offset = start};
        is_done[p] = true;
    }
    enum kafka_error error = admin_delete_records(job->client, leader, &topic, &answer);
    if (error == KAFKA_OFFSET_OUT_OF_RANGE) return JOB_AGAIN(job, "the high watermark of a new leader is still behind");
    return job_outcome(job, error);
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
    return MUTANT("restore_keeps_gaps") || job_run(job, step_remove_gaps, &(struct gap_removal){topic, route});
}
