/* Produces records that were set aside again, at the end of their partition. Keys, values, headers and timestamps stay; offsets are new.
 *
 * The files are read first for damage and for the markers of transactions, then for what the partition still has, and then for the records.
 * After each request a file in the directory gets the offset up to which they are restored, so that a second run does not repeat them.
 *
 * While a request is under way, that file also has its producer, sequence number and size limit. After an interruption the next run makes
 * the same batch, and sends it with these. The leader then takes it for a retry. */
#include "broker/cli/backup/set_aside.h"

#include "broker/cli/backup/repack.h"
#include "broker/cli/backup/set_aside_files.h"
#include "common/checked.h"
#include "common/json.h"
#include "common/map.h"
#include "common/os/os.h"
#include "common/os/terminal.h"
#include "common/str.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#define ASIDE_MERGED_MAX    ((size_t)256 << 10) /* each batch costs a flush on every replica */
#define ASIDE_PROGRESS_SIZE 105                 /* five lines of 20 characters */

/* The markers of one producer that the last reading has not passed yet. */
struct aside_markers {
    int64_t producer_id;
    struct aside_marker {
        struct aside_marker *next;
        bool is_abort;
        int64_t offset;
        int64_t bad_bytes; /* that were skipped before it */
    } *first, *last;
};

struct aside_restore {
    struct set_aside aside;
    struct map markers; /* struct aside_markers by producer id */
    struct topic_route route;
    int progress_fd;
    int64_t read_end;   /* of the first reading */
    int64_t shared_end; /* the partition has not lost the old offsets below it */
    int64_t done_end;   /* the old offsets below it are restored */
    int64_t merged_end; /* the same, once `merged` is sent */
    struct repack merged;
    size_t merged_max;
    int64_t producer_id;
    int16_t producer_epoch;
    int64_t first_sequence; /* of this run */
    bool is_resumed;        /* the producer is that of a run that ended during a request */
    struct buf *sending;
    int64_t first_offset; /* the new one of the first record */
    int64_t restored, aborted, undecided, earlier, not_lost;
};

/* ---- transactions ---- */

static bool note_aside_marker(struct job *job, void *context, const struct record_batch *batch)
{
    struct aside_restore *r = context;
    struct txn_marker marker;
    if (batch->base_offset < r->read_end)
        return job_fail(job, "offset %lld comes after %lld: the files overlap. Put each into a copy of the directory, and restore those",
                        (long long)batch->base_offset, (long long)r->read_end - 1);
    r->read_end = record_batch_next_offset(batch);
    if (!record_batch_read_marker(batch, &marker)) return true;
    struct aside_markers *markers = map_get(&r->markers, MAP_KEY(&batch->producer_id));
    if (!markers) {
        markers = arena_alloc(&job->arena, sizeof *markers);
        markers->producer_id = batch->producer_id;
        map_put(&r->markers, MAP_KEY(&markers->producer_id), markers);
    }
    struct aside_marker *added = arena_alloc(&job->arena, sizeof *added);
    added->is_abort = marker.is_abort;
    added->offset = batch->base_offset;
    added->bad_bytes = r->aside.bad_bytes;
    *(markers->last ? &markers->last->next : &markers->first) = added;
    markers->last = added;
    return true;
}

/* Whether a read_committed consumer would have got the batch. Counts the records of the others. */
static bool is_aside_batch_visible(struct aside_restore *r, const struct record_batch *batch)
{
    struct aside_markers *markers = map_get(&r->markers, MAP_KEY(&batch->producer_id));
    const struct aside_marker *next = markers ? markers->first : NULL;
    struct txn_marker marker;
    if (next && record_batch_read_marker(batch, &marker)) markers->first = next->next;
    if (record_batch_is_control(batch)) return false;
    if (next && next->bad_bytes != r->aside.bad_bytes) next = NULL; /* its own marker may be among the bad bytes */
    /* The partition has the records but has lost their commit, so it may have aborted them. */
    if (next && !next->is_abort && batch->base_offset < r->shared_end && next->offset >= r->shared_end) next = NULL;
    if (!record_batch_is_transactional(batch) || (next && !next->is_abort)) return true;
    *(next ? &r->aborted : &r->undecided) += batch->count;
    return false;
}

/* ---- the topic ---- */

/* Records of a log that was gone have their topic's id in place of its name. */
static enum attempt step_name_aside_topic(struct job *job, void *context)
{
    struct set_aside *aside = context;
    char id[UUID_TEXT_SIZE];
    uuid_text(aside->topic_id, id);
    if (strcmp(aside->topic, id) != 0) return ATTEMPT_DONE;
    struct metadata_response *answer;
    enum kafka_error error = admin_metadata(job->client, CLIENT_ANY_NODE, NULL, ADMIN_ALL, &answer);
    for (int32_t i = 0; answer && i < answer->topics_count; i++)
        if (uuid_equal(answer->topics[i].topic_id, aside->topic_id)) aside->topic = arena_text(&job->arena, answer->topics[i].name);
    return job_outcome(job, error);
}

static enum attempt step_find_aside_topic(struct job *job, void *context)
{
    struct aside_restore *r = context;
    bool is_own = job->options->topic_count == 0;
    const char *name = is_own ? r->aside.topic : job->options->topics[0];
    struct metadata_response_topics *topic;
    enum kafka_error error = admin_describe_topic(job->client, CLIENT_ANY_NODE, slice_str(name), &topic);
    if (error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION)
        return JOB_GIVE_UP(job, "cluster %s has no topic %s: check --bootstrap-server, or create a topic and name it with --topic",
                           job->cluster_id, job_printable(job, slice_str(name)));
    if (error) return job_outcome(job, error);
    if (is_own && !uuid_equal(topic->topic_id, r->aside.topic_id))
        return JOB_GIVE_UP(job,
                           "the records are of another topic than %s of cluster %s, which has a different id. --topic %s puts them there",
                           name, job->cluster_id, name);
    if (r->aside.partition >= topic->partitions_count)
        return JOB_GIVE_UP(job, "the records are of partition %d, and %s has only %d partitions", r->aside.partition, name,
                           topic->partitions_count);
    r->route = topic_route_make(&job->arena, name, topic->topic_id, topic->partitions_count);
    return ATTEMPT_DONE;
}

static enum attempt step_refuse_compacted(struct job *job, void *context)
{
    const char *name = ((const struct aside_restore *)context)->route.name;
    struct slice policy;
    enum kafka_error error =
        admin_read_setting(job->client, CLIENT_ANY_NODE, CONFIG_RESOURCE_TOPIC, slice_str(name), "cleanup.policy", &policy);
    if (error) return job_outcome(job, error);
    if (!policy.p) return JOB_GIVE_UP(job, "the broker does not tell the cleanup.policy of %s", name);
    if (!strstr(arena_text(&job->arena, policy), "compact")) return ATTEMPT_DONE;
    return JOB_GIVE_UP(job,
                       "%s is compacted: these records would replace newer values of their keys, and bring deleted keys back. Restore "
                       "them to a new topic with --topic and compare, or accept that with --topic %s",
                       name, name);
}

/* Half of the limit leaves room for a codec that makes a batch larger. A user who may not read the limit can still restore. */
static enum attempt step_limit_merging(struct job *job, void *context)
{
    struct aside_restore *r = context;
    struct slice name = slice_str(r->route.name), value;
    int64_t limit = 0;
    enum kafka_error error = admin_read_setting(job->client, CLIENT_ANY_NODE, CONFIG_RESOURCE_TOPIC, name, "max.message.bytes", &value);
    r->merged_max = str_parse_i64(value, &limit) ? min_size((size_t)limit / 2, ASIDE_MERGED_MAX) : ASIDE_MERGED_MAX;
    return error == KAFKA_TOPIC_AUTHORIZATION_FAILED ? ATTEMPT_DONE : job_outcome(job, error);
}

static enum attempt step_get_producer_id(struct job *job, void *context)
{
    struct aside_restore *r = context;
    return job_outcome(job, admin_init_producer(job->client, CLIENT_ANY_NODE, SLICE_NULL, &r->producer_id, &r->producer_epoch));
}

/* ---- how far it got ---- */

static int32_t next_aside_sequence(const struct aside_restore *r) { return (int32_t)((r->first_sequence + r->restored) & INT32_MAX); }

/* The second line repeats the first while a request is under way. Earlier releases rewrite only the first, which voids the others. */
static bool save_aside_progress(struct job *job, const struct aside_restore *r, bool is_sending)
{
    char text[ASIDE_PROGRESS_SIZE + 1];
    (void)snprintf(text, sizeof text, "%020lld\n%020lld\n%020lld\n%09d %010d\n%020zu\n", (long long)r->done_end,
                   is_sending ? (long long)r->done_end : -1, (long long)r->producer_id, r->producer_epoch, next_aside_sequence(r),
                   r->merged_max);
    if (pwrite(r->progress_fd, text, ASIDE_PROGRESS_SIZE, 0) == ASIDE_PROGRESS_SIZE && os_sync(r->progress_fd) == 0) return true;
    return job_fail(job, "cannot note the progress in %s: %s", job->options->directory, strerror(errno));
}

static bool open_aside_progress(struct job *job, struct aside_restore *r)
{
    char id[UUID_TEXT_SIZE], text[ASIDE_PROGRESS_SIZE + 1] = "";
    uuid_text(r->route.id, id);
    const char *path = (const char *)arena_printf(&job->arena, "%s/restored-to-%s", job->options->directory, id).p;
    r->progress_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0640);
    if (r->progress_fd < 0) return job_fail(job, "cannot write %s: %s. Run this as the node's user", path, strerror(errno));
    if (flock(r->progress_fd, LOCK_EX | LOCK_NB) != 0) return job_fail(job, "another process restores these records: %s is locked", path);
    if (pread(r->progress_fd, text, ASIDE_PROGRESS_SIZE, 0) < 0) return job_fail(job, "cannot read %s: %s", path, strerror(errno));
    char *rest = text;
    r->done_end = strtoll(rest, &rest, 10);
    r->is_resumed = strlen(text) == ASIDE_PROGRESS_SIZE && strtoll(rest, &rest, 10) == r->done_end;
    if (!r->is_resumed) return save_aside_progress(job, r, false);
    r->producer_id = strtoll(rest, &rest, 10);
    r->producer_epoch = (int16_t)strtol(rest, &rest, 10);
    r->first_sequence = strtoll(rest, &rest, 10) & INT32_MAX;
    r->merged_max = min_size(strtoul(rest, NULL, 10), ASIDE_MERGED_MAX);
    (void)fprintf(stderr, "note: an earlier run ended during a request, which is sent again. If the partition has forgotten that run's "
                          "producer (producer.id.expiration.ms, one day by default), the request's records may appear twice.\n");
    return true;
}

/* A request that is sent again must begin with the same record as before. */
static bool pass_shared_records(struct job *job, struct aside_restore *r)
{
    if (!set_aside_find_shared_end(job, &r->aside, &r->route, &r->shared_end)) return false;
    if (r->is_resumed) r->shared_end = min_i64(r->shared_end, r->done_end);
    r->done_end = max_i64(r->done_end, r->shared_end);
    return true;
}

/* ---- producing ---- */

static enum attempt step_produce_aside(struct job *job, void *context)
{
    struct aside_restore *r = context;
    struct admin_partition partition = {.topic_id = r->route.id, .index = r->aside.partition};
    struct slice batch = buf_slice(r->sending);
    struct produce_response_partition_responses *got;
    if (!job_find_leader(job, &r->route, partition.index)) return ATTEMPT_AGAIN;
    enum kafka_error error = admin_produce(job->client, r->route.leaders[partition.index].id, partition, &batch, 1, true, &got);
    if (error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER)
        return JOB_GIVE_UP(job,
                           "%s-%d has lost records that were restored. To restore all of them again, remove the file restored-to-* in %s",
                           r->route.name, partition.index, job->options->directory);
    if (got && r->restored == 0) r->first_offset = got->base_offset;
    return job_outcome(job, error);
}

/* Takes over the reference, which may be NULL. `end`: the old offset behind the batch. */
static bool produce_aside_batch(struct job *job, struct aside_restore *r, struct buf *bytes, int64_t end)
{
    struct record_batch batch;
    if (!bytes) return true;
    record_batch_stamp(bytes->data, 0, -1);
    record_batch_set_producer(bytes->data, bytes->size, r->producer_id, r->producer_epoch, next_aside_sequence(r));
    r->sending = bytes;
    bool ok =
        record_batch_parse(buf_slice(bytes), &batch) == ERR_OK && save_aside_progress(job, r, true) && job_run(job, step_produce_aside, r);
    if (ok) {
        r->restored += batch.count;
        r->done_end = end;
    }
    buf_unref(bytes);
    return ok && save_aside_progress(job, r, false);
}

static bool produce_merged(struct job *job, struct aside_restore *r)
{
    return produce_aside_batch(job, r, repack_take(&r->merged), r->merged_end);
}

static bool take_plain_aside(struct job *job, void *context, const struct record_batch *batch)
{
    struct aside_restore *r = context;
    if (!repack_add(&r->merged, batch, r->merged_max)) {
        if (!produce_merged(job, r)) return false;
        if (!repack_add(&r->merged, batch, r->merged_max))
            return produce_aside_batch(job, r, buf_copy(batch->bytes), record_batch_next_offset(batch));
    }
    r->merged_end = record_batch_next_offset(batch);
    return true;
}

static bool take_aside_batch(struct job *job, void *context, const struct record_batch *batch)
{
    struct aside_restore *r = context;
    if (!is_aside_batch_visible(r, batch) || batch->count == 0) return true;
    if (record_batch_next_offset(batch) <= r->done_end) {
        *(batch->base_offset < r->shared_end ? &r->not_lost : &r->earlier) += batch->count;
        return true;
    }
    if (record_batch_is_thinned(batch) || (batch->attributes & RECORD_BATCH_DELETE_HORIZON))
        return repack_split(job, batch, r->done_end, take_plain_aside, r);
    return record_batch_is_transactional(batch) ? repack_without_txn(job, batch, take_plain_aside, r) : take_plain_aside(job, r, batch);
}

static void put_aside_result(const struct aside_restore *r)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_put_text(&json, "topic", slice_str(r->route.name));
    json_put_number(&json, "partition", r->aside.partition);
    json_put_number(&json, "restored", r->restored);
    json_put_known(&json, "first_offset", r->restored > 0 ? r->first_offset : -1);
    json_put_number(&json, "restored_earlier", r->earlier);
    json_put_number(&json, "aborted", r->aborted);
    json_put_number(&json, "undecided", r->undecided);
    json_put_number(&json, "damaged_bytes", (int64_t)r->aside.bad_bytes);
    json_put_number(&json, "not_lost", r->not_lost);
    json_end(&json);
}

static void print_aside_result(const struct aside_restore *r)
{
    (void)printf("Restored %lld records to %s-%d", (long long)r->restored, r->route.name, r->aside.partition);
    if (r->restored > 0) (void)printf(", from offset %lld on", (long long)r->first_offset);
    (void)printf(".\n");
    if (r->earlier > 0) (void)printf("An earlier run has restored %lld.\n", (long long)r->earlier);
    if (r->not_lost > 0) (void)printf("Left out %lld that the partition still has, or that lie below its start.\n", (long long)r->not_lost);
    if (r->aborted > 0) (void)printf("Left out %lld of aborted transactions.\n", (long long)r->aborted);
    if (r->undecided > 0) (void)printf("Left out %lld of transactions that had not ended.\n", (long long)r->undecided);
    if (r->aside.bad_bytes > 0) (void)printf("Left out %lld damaged bytes.\n", (long long)r->aside.bad_bytes);
}

bool set_aside_restore(const struct backup_options *options)
{
    struct aside_restore r = {.progress_fd = -1};
    struct job job;
    job_init(&job, options);
    map_init(&r.markers, 0);
    bool is_ready = set_aside_open(&job, &r.aside) && set_aside_read(&job, &r.aside, note_aside_marker, &r) && job_connect(&job) &&
                    job_run(&job, step_name_aside_topic, &r.aside) && job_run(&job, step_find_aside_topic, &r) &&
                    (options->topic_count > 0 || job_run(&job, step_refuse_compacted, &r)) && open_aside_progress(&job, &r) &&
                    pass_shared_records(&job, &r) &&
                    (r.is_resumed || (job_run(&job, step_limit_merging, &r) && job_run(&job, step_get_producer_id, &r)));
    bool ok = is_ready && set_aside_read(&job, &r.aside, take_aside_batch, &r) && produce_merged(&job, &r);
    if (is_ready) (options->is_json ? put_aside_result : print_aside_result)(&r);
    FILE *advice = options->is_json ? stderr : stdout;
    bool is_whole = r.aside.bad_bytes == 0;
    if (ok && !is_whole)
        (void)fprintf(advice, "Keep the directory until you can do without what was left out. Another replica may have a whole copy.\n");
    else if (ok && r.undecided > 0)
        (void)fprintf(advice,
                      "Keep the directory: those transactions may have been committed later, and this may be the only copy of their "
                      "records. `skiff set-aside print` shows them.\n");
    else if (ok)
        (void)fprintf(advice, "Remove the directory now. Other nodes may have set the same records aside: restore them only once.\n");
    else
        (void)fprintf(stderr, "skiff set-aside: %s\n%s\n", job.reason,
                      is_ready ? "The same command resumes after the last request that was answered." : "Nothing was restored.");
    if (r.progress_fd >= 0) (void)close(r.progress_fd);
    buf_unref(repack_take(&r.merged));
    map_deinit(&r.markers);
    job_deinit(&job);
    return ok && is_whole;
}
