/* A whole log that was set aside usually begins with records that its partition has never lost. This finds where they end, by comparing
 * the batches with those of the leader. See set_aside_files.h. */
#include "broker/cli/backup/set_aside_files.h"

#define COMPARED_FETCH_BYTES   (1 << 20)
#define COMPARED_FETCH_WAIT_MS 500

struct aside_comparison {
    struct topic_route *route;
    int32_t partition;
    int64_t start, end; /* of the partition */
    int64_t wanted;     /* the offset of the next fetch */
    struct buf *fetched;
    struct slice left; /* of those bytes */
    int64_t shared_end;
    bool has_passed_deleted, is_over;
};

static enum attempt step_ask_compared_range(struct job *job, void *context)
{
    struct aside_comparison *c = context;
    enum attempt attempt = job_ask_offset(job, c->route, c->partition, OFFSETS_EARLIEST, &c->start);
    return attempt == ATTEMPT_DONE ? job_ask_offset(job, c->route, c->partition, OFFSETS_LATEST, &c->end) : attempt;
}

/* Leaves no bytes if the leader will not show the records. */
static enum attempt step_fetch_compared(struct job *job, void *context)
{
    struct aside_comparison *c = context;
    if (!job_find_leader(job, c->route, c->partition)) return ATTEMPT_AGAIN;
    struct partition_leader leader = c->route->leaders[c->partition];
    struct admin_fetch fetch = {.partition = {.topic_id = c->route->id, .index = c->partition},
                                .leader_epoch = leader.epoch,
                                .last_fetched_epoch = -1,
                                .offset = c->wanted,
                                .bytes = COMPARED_FETCH_BYTES,
                                .wait_ms = COMPARED_FETCH_WAIT_MS};
    struct fetch_response_partitions *got;
    enum kafka_error error = admin_fetch(job->client, leader.id, fetch, &got);
    c->left = SLICE_NULL;
    if (!got) return job_outcome(job, error);
    if (got->error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED || got->error_code == KAFKA_CORRUPT_MESSAGE) {
        (void)fprintf(stderr, "note: %s-%d cannot be read from offset %lld on (%s). Records that it still has there will appear twice.\n",
                      c->route->name, c->partition, (long long)c->wanted, kafka_error_name(got->error_code));
        return ATTEMPT_DONE;
    }
    if (got->error_code) return job_judge(job, got->error_code, SLICE_NULL);
    if (got->records.n == 0) return JOB_AGAIN(job, "the leader has sent no record for offset %lld", (long long)c->wanted);
    buf_unref(c->fetched);
    c->fetched = buf_copy(got->records);
    c->left = buf_slice(c->fetched);
    return ATTEMPT_DONE;
}

/* Equal bytes include the offset and the leader epoch. So the batches before them were equal, too, even if they are deleted by now. */
static bool compare_aside_batch(struct job *job, void *context, const struct record_batch *batch)
{
    struct aside_comparison *c = context;
    struct record_batch theirs;
    int64_t next = record_batch_next_offset(batch);
    c->has_passed_deleted |= next <= c->start;
    c->is_over |= next > c->end;
    if (c->is_over || next <= c->start) return true;
    c->wanted = next - 1;
    bool is_fetched = record_batch_parse(c->left, &theirs) == ERR_OK && theirs.base_offset == batch->base_offset;
    if (!is_fetched && !job_run(job, step_fetch_compared, c)) return false;
    c->is_over = record_batch_parse(c->left, &theirs) != ERR_OK || !slice_equal(theirs.bytes, batch->bytes);
    if (c->is_over) return true;
    c->left = slice_make(c->left.p + theirs.bytes.n, c->left.n - theirs.bytes.n);
    c->shared_end = next;
    return true;
}

bool set_aside_find_shared_end(struct job *job, struct set_aside *aside, struct topic_route *route, int64_t *end)
{
    struct aside_comparison c = {.route = route, .partition = aside->partition};
    bool ok = !uuid_equal(route->id, aside->topic_id) ||
              (job_run(job, step_ask_compared_range, &c) && set_aside_read(job, aside, compare_aside_batch, &c));
    if (ok && c.has_passed_deleted && c.shared_end == 0)
        (void)fprintf(stderr, "note: %s-%d starts at offset %lld, so it cannot show whether consumers have had the records below that.\n",
                      route->name, c.partition, (long long)c.start);
    buf_unref(c.fetched);
    *end = c.shared_end;
    return ok;
}
