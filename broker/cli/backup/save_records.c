/* Copies partitions from their leaders into the files of a backup.
 *
 * It reads as a consumer with read_committed does, but up to the high watermark. So it waits for the transactions that are open below that.
 *
 * The cleaner may work on a partition meanwhile. A hole is an offset without a record. Two rules keep the map of the copy right:
 *
 * 1. The record of a hole may have gone for a newer one beyond the noted end. So a fetch with a hole moves the end to the log's present
 * one.
 *
 * 2. A hole may have been the tombstone of a value that is copied already, if the copy takes about delete.retention.ms. Such a copy is
 *    doubtful, and is made again. The value would be gone by then, so a copy that comes out the same is right. */
#include "broker/cli/backup/backup_internal.h"
#include "broker/cli/backup/repack.h"
#include "common/checked.h"
#include "common/mutant.h"
#include "common/str.h"
#include "proto/records/aborted.h"

#define FETCH_BYTES   (1 << 20)
#define FETCH_WAIT_MS 500
#define COPIES_MAX    4

struct download {
    const Skiff__BackupTopic *topic;
    struct topic_route *route;
    int32_t partition;
    struct archive_file out;
    struct aborted_filter aborted; /* of the answer that is being saved */
    int64_t next_offset;
    int32_t last_epoch; /* of the last batch that was read; -1: none */
    int64_t began_us;
    bool is_doubtful;
    Skiff__BackupPartition doubted; /* the copy before this one; no bytes: there is none */
};

/* A new leader does not tell the end until its high watermark is at least that of the leader before (KIP-207). */
static enum attempt step_save_range(struct job *job, void *context)
{
    struct download *d = context;
    Skiff__BackupPartition *saved = d->topic->partitions[d->partition];
    enum attempt attempt = job_ask_offset(job, d->route, d->partition, OFFSETS_EARLIEST, &saved->start_offset);
    saved->leader_epoch = d->route->leaders[d->partition].epoch;
    return attempt == ATTEMPT_DONE ? job_ask_offset(job, d->route, d->partition, OFFSETS_LATEST, &saved->end_offset) : attempt;
}

bool save_ranges(struct job *job, const Skiff__BackupTopic *topic, struct topic_route *route)
{
    for (int32_t p = 0; p < route->count; p++) {
        struct download d = {.topic = topic, .route = route, .partition = p};
        if (!job_run(job, step_save_range, &d)) return job_fail(job, "the end of %s-%d: %s", topic->name, p, job->reason);
    }
    return true;
}

static enum attempt step_ask_current_end(struct job *job, void *context)
{
    struct download *d = context;
    return job_ask_offset(job, d->route, d->partition, OFFSETS_LATEST, &d->next_offset);
}

bool save_has_current_ends(struct job *job, const Skiff__BackupTopic *topic, struct topic_route *route)
{
    for (int32_t p = 0; p < route->count; p++) {
        struct download d = {.topic = topic, .route = route, .partition = p};
        if (!job_run(job, step_ask_current_end, &d) || d.next_offset != topic->partitions[p]->end_offset) return false;
    }
    return true;
}

/* ---- records ------------------------------------------------------------------------------------------------------- */

static bool begin_download(struct job *job, struct download *d)
{
    archive_file_deinit(&d->out);
    d->next_offset = d->topic->partitions[d->partition]->start_offset;
    d->last_epoch = -1;
    d->began_us = client_now_us(job->client);
    d->is_doubtful = false;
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
    enum attempt attempt = job_ask_offset(job, d->route, d->partition, OFFSETS_EARLIEST, &start);
    if (attempt != ATTEMPT_DONE) return attempt;
    if (start <= d->next_offset) return give_up_on_lost_records(job, d);
    start = min_i64(start, saved->end_offset);
    (void)fprintf(stderr, "note: %s-%d: the cluster has deleted offsets %lld to %lld meanwhile; the backup does not have them\n",
                  d->topic->name, d->partition, (long long)saved->start_offset, (long long)start - 1);
    saved->start_offset = start;
    return begin_download(job, d) ? ATTEMPT_DONE : ATTEMPT_FAILED;
}

/* Half of delete.retention.ms, since that counts from the beginning of a cleaning, which may lie before that of the copy. */
static int64_t safe_copy_ms(const Skiff__BackupTopic *topic)
{
    int64_t ms = 0;
    for (size_t i = 0; i < topic->n_settings; i++)
        if (strcmp(topic->settings[i]->name, "delete.retention.ms") == 0 && str_parse_i64(slice_str(topic->settings[i]->value), &ms)) break;
    return ms / 2;
}

static bool has_hole(struct slice records, int64_t offset)
{
    struct record_batch batch;
    for (; record_batch_parse(records, &batch) == ERR_OK; offset = record_batch_next_offset(&batch)) {
        if (batch.base_offset > offset || batch.count <= batch.last_offset_delta) return true;
        records = slice_make(records.p + batch.bytes.n, records.n - batch.bytes.n);
    }
    return false;
}

static enum attempt follow_cleaner(struct job *job, struct download *d)
{
    Skiff__BackupPartition *saved = d->out.saved;
    int64_t end = 0;
    enum attempt attempt = job_ask_offset(job, d->route, d->partition, OFFSETS_LATEST, &end);
    if (attempt != ATTEMPT_DONE) return attempt;
    if (end < saved->end_offset) return give_up_on_lost_records(job, d);
    saved->end_offset = end;
    saved->leader_epoch = d->route->leaders[d->partition].epoch;
    d->is_doubtful |= saved->bytes > 0 && (client_now_us(job->client) - d->began_us) / 1000 >= safe_copy_ms(d->topic);
    return ATTEMPT_DONE;
}

static void end_if_copied_alike(struct download *d)
{
    Skiff__BackupPartition *saved = d->out.saved;
    if (saved->bytes == 0 || saved->bytes != d->doubted.bytes || saved->crc != d->doubted.crc) return;
    d->next_offset = saved->end_offset = d->doubted.end_offset;
    d->is_doubtful = false;
}

static bool save_repacked(struct job *job, void *out, const struct record_batch *batch) { return archive_file_add(job, out, batch); }

/* The log may start inside this batch. The records before the start are deleted, and must not come back with a restore. */
static bool save_live_records(struct job *job, struct download *d, const struct record_batch *batch)
{
    if (!aborted_filter_passes(&d->aborted, batch) || batch->count == 0) return true;
    if (batch->base_offset < d->next_offset && MUTANT("backup_skips_first_batch")) return true;
    if (batch->base_offset < d->next_offset) return repack_split(job, batch, d->next_offset, save_repacked, &d->out);
    return record_batch_is_transactional(batch) ? repack_without_txn(job, batch, save_repacked, &d->out)
                                                : archive_file_add(job, &d->out, batch);
}

static enum attempt save_batch(struct job *job, struct download *d, const struct record_batch *batch)
{
    if (batch->count < 0 || batch->count - 1 > batch->last_offset_delta)
        return JOB_GIVE_UP(job, "the batch at offset %lld has an impossible number of records", (long long)batch->base_offset);
    int64_t next = record_batch_next_offset(batch);
    if (next <= d->next_offset) return JOB_GIVE_UP(job, "the response to Fetch does not match the request");
    /* The end was between two batches when it was noted, and only an unclean leader writes below it later. */
    if (next > d->out.saved->end_offset || batch->partition_leader_epoch > d->out.saved->leader_epoch)
        return give_up_on_lost_records(job, d);
    if (!save_live_records(job, d, batch)) return ATTEMPT_FAILED;
    d->next_offset = next;
    d->last_epoch = batch->partition_leader_epoch;
    end_if_copied_alike(d);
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
    struct partition_leader leader = d->route->leaders[d->partition];
    struct admin_fetch fetch = {.partition = {.topic_id = d->route->id, .index = d->partition},
                                .leader_epoch = leader.epoch,
                                .last_fetched_epoch = d->last_epoch,
                                .offset = d->next_offset,
                                .bytes = FETCH_BYTES,
                                .wait_ms = FETCH_WAIT_MS,
                                .is_read_committed = true};
    struct fetch_response_partitions *got;
    enum kafka_error error = admin_fetch(job->client, leader.id, fetch, &got);
    if (error == KAFKA_THROTTLING_QUOTA_EXCEEDED) return JOB_AGAIN(job, "a quota throttles the backup");
    if (!got) return job_outcome(job, error);
    if (got->error_code == KAFKA_OFFSET_OUT_OF_RANGE || got->diverging_epoch.end_offset >= 0) return follow_log_start(job, d);
    if (got->error_code) return job_judge(job, got->error_code, SLICE_NULL);
    if (got->records.n == 0 && got->last_stable_offset <= d->next_offset && got->high_watermark > d->next_offset)
        return JOB_AGAIN(job, "the transaction at offset %lld is still open", (long long)got->last_stable_offset);
    enum attempt attempt = has_hole(got->records, d->next_offset) ? follow_cleaner(job, d) : ATTEMPT_DONE;
    aborted_filter_init(&d->aborted, got);
    if (attempt == ATTEMPT_DONE) attempt = save_batches(job, d, got->records);
    aborted_filter_deinit(&d->aborted);
    return attempt;
}

static bool download_partition(struct job *job, struct download *d)
{
    Skiff__BackupPartition *saved = d->topic->partitions[d->partition];
    for (int copies = 0; copies < COPIES_MAX; copies++) {
        bool ok = begin_download(job, d);
        while (ok && d->next_offset < saved->end_offset) {
            ok = job_run(job, step_download, d);
            manifest_show_progress(job, saved, d->next_offset);
        }
        saved->removed = saved->end_offset - saved->start_offset - d->out.records;
        if (!ok || !d->is_doubtful) return ok;
        d->doubted = *saved;
    }
    return job_fail(
        job, "compaction has changed it during each of %d copies, which may lack tombstones: raise its delete.retention.ms well above %lld",
        COPIES_MAX, (long long)(client_now_us(job->client) - d->began_us) / 1000 * 2);
}

bool save_records(struct job *job, const Skiff__BackupTopic *topic, struct topic_route *route)
{
    for (int32_t p = 0; p < route->count; p++) {
        struct download d = {.topic = topic, .route = route, .partition = p};
        bool ok = download_partition(job, &d) && archive_file_sync(job, &d.out);
        archive_file_deinit(&d.out);
        manifest_count_partition(job, topic->partitions[p]);
        if (!ok) return job_fail(job, "%s-%d: %s", topic->name, p, job->reason);
    }
    return true;
}
