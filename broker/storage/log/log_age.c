/* How old a segment is. A start takes its largest timestamp from the time index, which has no checksum. So retention believes that time
 * only if the file is old enough, too, or the batches confirm it. */
#include "broker/storage/log/damage_internal.h"

#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define AGE_READS_MAX 32 /* then the page cache keeps nothing, and the next check tries again */

/* The age of the segment's newest record (L-CLOCK). It depends on the record's timestamp, as in Kafka, or on the time of the file if no
 * record has one. But the wall clock may be wrong now, or may have been wrong when the records came. So a record that this process appended
 * is old only if it is also old by the monotonic clock. For other records see common/clock_trust.h. */
static int64_t age_by_stamp_ms(const struct plog *log, const struct segment *segment, bool is_doubted)
{
    const struct clock_trust *clock = &log->shared->clock;
    int64_t stamp_ms = segment->max_timestamp_ms >= 0 ? segment->max_timestamp_ms : segment->file_ms;
    if (is_doubted) stamp_ms = max_i64(stamp_ms, segment->file_ms);
    if (MUTANT("age_by_wall_clock")) return clock->offset_ms + clock->looked_us / 1000 - stamp_ms;
    /* A follower may have fetched nothing but empty batches. Without a timestamp or a file time they would count as those of 1970. */
    if (stamp_ms < 0 && segment->newest_us != SEGMENT_NO_APPEND) return clock_age_ms(segment->appended_us, clock->looked_us);
    int64_t by_stamp_ms = clock_trust_age_ms(clock, stamp_ms, segment->appended_us);
    if (segment->newest_us == SEGMENT_NO_APPEND) return by_stamp_ms;
    return min_i64(by_stamp_ms, clock_age_ms(segment->newest_us, clock->looked_us));
}

int64_t plog_segment_age_ms(const struct plog *log, const struct segment *segment)
{
    return age_by_stamp_ms(log, segment, segment_health_is_damaged(&segment->health));
}

/* L-ARRIVAL. Two times are known that no record of the segment arrived after: that of the last write to this copy, and that which its
 * timestamps and the arrival marks give. The earlier one counts, so that a new copy does not keep the records anew. */
static int64_t age_by_arrival_ms(const struct plog *log, const struct segment *segment)
{
    const struct clock_trust *clock = &log->shared->clock;
    int64_t marked_ms = max_i64(plog_arrival_ms(log, segment->next_offset),
                                saturating_add_i64(segment->max_timestamp_ms, plog_arrival_slack_ms(&log->config)));
    bool is_written_here = segment->newest_us != SEGMENT_NO_APPEND || segment->file_ms < 0;
    int64_t by_write_ms = is_written_here ? clock_age_ms(segment->appended_us, clock->looked_us)
                                          : clock_trust_age_ms(clock, segment->file_ms, segment->appended_us);
    return max_i64(by_write_ms, clock_trust_age_ms(clock, marked_ms, segment->appended_us));
}

static enum err read_head_for_age(struct segment *segment, int64_t offset, struct plog_want *want, struct record_batch *head)
{
    struct segment_cursor cursor;
    int64_t position = 0;
    size_t size = 0;
    segment_cursor_init(&cursor, segment, SEGMENT_CHUNK_LOOKUP, false);
    cursor.want = want;
    cursor.want_size = SEGMENT_CHUNK_SCAN;
    enum err err = segment_load_index_at(segment, offset, 0, want);
    if (!err) err = segment_cursor_seek(&cursor, offset, &position, head, &size);
    segment_cursor_deinit(&cursor);
    return err;
}

/* With ERR_OK the time is confirmed, or the segment is suspect. The last batch shows whether the index has lost its end. */
static enum err confirm_segment_time(struct plog *log, struct segment *segment, struct plog_want *want)
{
    struct record_batch named = {0}, last = {0};
    enum err err = read_head_for_age(segment, segment->max_timestamp_last, want, &named);
    if (!err) err = read_head_for_age(segment, segment->next_offset - 1, want, &last);
    if (err && err != ERR_CORRUPT && err != ERR_NOT_FOUND) return err;
    if (!err && named.max_timestamp == segment->max_timestamp_ms && (last.count == 0 || last.max_timestamp <= named.max_timestamp))
        segment->is_time_unconfirmed = false;
    else
        plog_suspect(log, segment->base_offset);
    return ERR_OK;
}

bool plog_is_segment_expired(struct plog *log, struct segment *segment, int64_t retention_ms)
{
    struct plog_want want = {0};
    if (MUTANT("retention_comes_early")) retention_ms /= 2;
    if (plog_segment_age_ms(log, segment) <= retention_ms) return false;
    if (log->config.arrival_step_ms > 0 && age_by_arrival_ms(log, segment) <= retention_ms && !MUTANT("retention_ignores_arrival"))
        return false;
    if (!segment->is_time_unconfirmed || age_by_stamp_ms(log, segment, true) > retention_ms) return true;
    log->awaits_age = confirm_segment_time(log, segment, &want) == ERR_AGAIN;
    env_file_unref(want.file);
    return !segment->is_time_unconfirmed;
}

/* ---- when the headers are not in memory ---- */

struct age_job {
    struct care_job job;
    struct plog_want want;
    struct buf *scratch;
    uint32_t reads;
};

static void release_age_read(struct age_job *age)
{
    env_file_unref(age->want.file);
    buf_unref(age->scratch);
    age->want.file = NULL;
    age->scratch = NULL;
}

static void destroy_age_job(struct care_job *job)
{
    struct age_job *age = CONTAINER_OF(job, struct age_job, job);
    release_age_read(age);
    mem_free(age);
}

static void continue_age_job(struct care_job *job)
{
    struct age_job *age = CONTAINER_OF(job, struct age_job, job);
    release_age_read(age);
    enum err err = confirm_segment_time(job->log, job->segment, &age->want);
    if (err != ERR_AGAIN || age->reads++ == AGE_READS_MAX) {
        care_job_end(job, err);
        return;
    }
    age->scratch = buf_create(age->want.size);
    env_pread(job->env, care_job_then(job, continue_age_job), age->want.file, age->scratch->data, age->want.size, age->want.position,
              &age->scratch->size);
}

bool plog_awaits_age(const struct plog *log)
{
    return log->awaits_age && log->segments[0]->is_time_unconfirmed && !segment_health_is_damaged(&log->segments[0]->health);
}

enum err plog_confirm_age(struct plog *log, struct plog_care *care)
{
    struct age_job *age = mem_alloc(sizeof *age);
    age->job.destroy = destroy_age_job;
    enum err err = care_job_begin(&age->job, log, log->segments[0], ENV_OPEN_READ, care);
    if (!err) care_job_pause(&age->job, 0, continue_age_job);
    return err;
}
