/* Copies partitions from their leaders into the files of a backup. */
#include "broker/backup/backup_internal.h"
#include "broker/backup/repack.h"
#include "common/checked.h"

#define FETCH_BYTES       (1 << 20)
#define FETCH_WAIT_MS     500
#define TRIMMED_BYTES_MAX ((size_t)256 << 20)
#define OFFSET_LATEST     (-1)
#define OFFSET_EARLIEST   (-2)

struct download {
    const Skiff__BackupTopic *topic;
    struct topic_route *route;
    int32_t partition;
    struct archive_file out;
    int64_t next_offset;
    int32_t last_epoch; /* of the last batch in the file; -1: it is empty */
};

static enum attempt ask_log_offset(struct job *job, struct download *d, int64_t which, int64_t *offset)
{
    if (!job_find_leader(job, d->route, d->partition)) return ATTEMPT_AGAIN;
    struct route_leader leader = d->route->leaders[d->partition];
    struct list_offsets_request_partitions partition = {
        .partition_index = d->partition, .current_leader_epoch = leader.epoch, .timestamp = which};
    struct list_offsets_request_topics topic = {.name = slice_str(d->topic->name), .partitions = &partition, .partitions_count = 1};
    struct list_offsets_request request = {.replica_id = -1, .topics = &topic, .topics_count = 1};
    const struct list_offsets_response *answer = job_ask(job, leader.id, API_LIST_OFFSETS, &request);
    if (!answer) return ATTEMPT_AGAIN;
    if (answer->topics_count != 1 || answer->topics->partitions_count != 1) return job_misfit(job, API_LIST_OFFSETS);
    *offset = answer->topics->partitions->offset;
    return job_judge(job, answer->topics->partitions->error_code, SLICE_NULL);
}

/* A new leader does not tell the end until its high watermark is at least that of the leader before (KIP-207). */
static enum attempt step_save_range(struct job *job, void *context)
{
    struct download *d = context;
    Skiff__BackupPartition *saved = d->topic->partitions[d->partition];
    enum attempt attempt = ask_log_offset(job, d, OFFSET_EARLIEST, &saved->start_offset);
    saved->leader_epoch = d->route->leaders[d->partition].epoch;
    return attempt == ATTEMPT_DONE ? ask_log_offset(job, d, OFFSET_LATEST, &saved->end_offset) : attempt;
}

bool save_ranges(struct job *job, const Skiff__BackupTopic *topic, struct topic_route *route)
{
    for (int32_t p = 0; p < route->count; p++) {
        struct download d = {.topic = topic, .route = route, .partition = p};
        if (!job_run(job, step_save_range, &d)) return job_fail(job, "the end of %s-%d: %s", topic->name, p, job->reason);
    }
    return true;
}

/* ---- records ------------------------------------------------------------------------------------------------------- */

static bool begin_download(struct job *job, struct download *d)
{
    archive_file_deinit(&d->out);
    d->next_offset = d->topic->partitions[d->partition]->start_offset;
    d->last_epoch = -1;
    return archive_file_init(job, &d->out, d->topic, d->partition);
}

static enum attempt give_up_on_lost_records(struct job *job, const struct download *d)
{
    return JOB_GIVE_UP(job, "the partition has lost records below offset %lld meanwhile, as after an unclean election",
                       (long long)d->out.saved->end_offset);
}

/* Retention or DeleteRecords has overtaken the copy. The file begins anew at the new start, so that it has no hole. */
static enum attempt follow_log_start(struct job *job, struct download *d)
{
    Skiff__BackupPartition *saved = d->out.saved;
    int64_t start = 0;
    enum attempt attempt = ask_log_offset(job, d, OFFSET_EARLIEST, &start);
    if (attempt != ATTEMPT_DONE) return attempt;
    if (start <= d->next_offset) return give_up_on_lost_records(job, d);
    start = min_i64(start, saved->end_offset);
    (void)fprintf(stderr, "note: %s-%d: the cluster has deleted offsets %lld to %lld meanwhile; the backup does not have them\n",
                  d->topic->name, d->partition, (long long)saved->start_offset, (long long)start - 1);
    saved->start_offset = start;
    return begin_download(job, d) ? ATTEMPT_DONE : ATTEMPT_FAILED;
}

/* The log starts inside this batch. The records before the start are deleted, and must not come back with a restore. */
static bool save_trimmed(struct job *job, struct download *d, const struct record_batch *batch)
{
    struct repack repack = {0};
    struct record_batch trimmed;
    if (!repack_add(&repack, batch, d->next_offset, TRIMMED_BYTES_MAX))
        return job_fail(job,
                        "cannot open the batch at offset %lld: it is malformed, expands beyond %zu MiB, or its codec's library is missing",
                        (long long)batch->base_offset, TRIMMED_BYTES_MAX >> 20);
    struct buf *bytes = repack_take(&repack);
    bool ok = record_batch_parse(buf_slice(bytes), &trimmed) == ERR_OK && archive_file_add(job, &d->out, &trimmed);
    buf_unref(bytes);
    return ok;
}

static enum attempt save_batch(struct job *job, struct download *d, const struct record_batch *batch)
{
    if (!archive_can_hold(batch) || batch->base_offset > d->next_offset)
        return JOB_GIVE_UP(job,
                           "a backup cannot hold what is at offset %lld: a transaction, or a gap of compaction or of an unfinished restore",
                           (long long)d->next_offset);
    int64_t next = record_batch_next_offset(batch);
    if (next <= d->next_offset) return job_misfit(job, API_FETCH);
    /* The end was between two batches when it was noted, and only an unclean leader writes below it later. */
    if (next > d->out.saved->end_offset || batch->partition_leader_epoch > d->out.saved->leader_epoch)
        return give_up_on_lost_records(job, d);
    if (!(batch->base_offset < d->next_offset ? save_trimmed(job, d, batch) : archive_file_add(job, &d->out, batch))) return ATTEMPT_FAILED;
    d->next_offset = next;
    d->last_epoch = batch->partition_leader_epoch;
    return ATTEMPT_DONE;
}

static enum attempt save_batches(struct job *job, struct download *d, struct slice records)
{
    enum attempt attempt = JOB_AGAIN(job, "the leader has no committed record at offset %lld", (long long)d->next_offset);
    while (attempt != ATTEMPT_FAILED && d->next_offset < d->out.saved->end_offset) {
        struct record_batch batch;
        enum err err = record_batch_parse(records, &batch);
        if (err == ERR_AGAIN) break;
        if (err || !record_batch_is_crc_valid(&batch))
            return JOB_GIVE_UP(job, "broker %d has sent a damaged batch for offset %lld", d->route->leaders[d->partition].id,
                               (long long)d->next_offset);
        attempt = save_batch(job, d, &batch);
        records = slice_make(records.p + batch.bytes.n, records.n - batch.bytes.n);
    }
    return attempt;
}

/* With last_fetched_epoch a new leader checks that the file is a part of its own history (KIP-595). */
static enum attempt step_download(struct job *job, void *context)
{
    struct download *d = context;
    if (!job_find_leader(job, d->route, d->partition)) return ATTEMPT_AGAIN;
    struct route_leader leader = d->route->leaders[d->partition];
    struct fetch_request_partitions partition;
    struct fetch_request_topics topic = {.topic_id = d->route->id, .partitions = &partition, .partitions_count = 1};
    struct fetch_request request;
    CODEC_INIT(fetch_request_partitions, &partition);
    partition.partition = d->partition;
    partition.current_leader_epoch = leader.epoch;
    partition.fetch_offset = d->next_offset;
    partition.last_fetched_epoch = d->last_epoch;
    partition.partition_max_bytes = FETCH_BYTES;
    CODEC_INIT(fetch_request, &request);
    request.max_wait_ms = FETCH_WAIT_MS;
    request.min_bytes = 1;
    request.topics = &topic;
    request.topics_count = 1;
    const struct fetch_response *answer = job_ask(job, leader.id, API_FETCH, &request);
    if (!answer) return ATTEMPT_AGAIN;
    if (answer->error_code) return job_judge(job, answer->error_code, SLICE_NULL);
    if (answer->responses_count == 0) return JOB_AGAIN(job, "a quota holds the backup back");
    if (answer->responses_count != 1 || answer->responses->partitions_count != 1) return job_misfit(job, API_FETCH);
    const struct fetch_response_partitions *got = answer->responses->partitions;
    if (got->error_code == KAFKA_OFFSET_OUT_OF_RANGE || got->diverging_epoch.end_offset >= 0) return follow_log_start(job, d);
    return got->error_code ? job_judge(job, got->error_code, SLICE_NULL) : save_batches(job, d, got->records);
}

bool save_records(struct job *job, const Skiff__BackupTopic *topic, struct topic_route *route)
{
    for (int32_t p = 0; p < route->count; p++) {
        struct download d = {.topic = topic, .route = route, .partition = p};
        bool ok = begin_download(job, &d);
        while (ok && d.next_offset < topic->partitions[p]->end_offset) ok = job_run(job, step_download, &d);
        ok = ok && archive_file_sync(job, &d.out);
        archive_file_deinit(&d.out);
        if (!ok) return job_fail(job, "%s-%d: %s", topic->name, p, job->reason);
    }
    return true;
}
