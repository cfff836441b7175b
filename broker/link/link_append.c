/* Between the copy of a partition (core/copy.h) and its log. */
#include "broker/link/link_internal.h"
#include "common/checked.h"
#include "common/mem.h"

#define WINDOW_BYTES (4 << 20) /* the leader is at most twice this ahead of its followers, so that they stay in sync */

struct last_batch_read {
    struct plog_disk_read disk;
    struct link_partition *part; /* NULL: it has ended */
};

void link_partition_cancel_read(struct link_partition *part)
{
    if (part->read) part->read->part = NULL;
}

static void on_last_batch_read(struct plog_disk_read *disk, enum err, int64_t)
{
    struct last_batch_read *read = CONTAINER_OF(disk, struct last_batch_read, disk);
    if (read->part) read->part->read = NULL;
    mem_free(read);
}

/* An earlier leader's progress is not stored. The time of the last record stands in for it. */
static void guess_caught_up_time(struct link_partition *part)
{
    struct env *env = part->topic->link->links->env;
    int64_t wall_ms = link_partition_began_ms(part);
    if (part->copy.has_last) wall_ms = max_i64(wall_ms, part->copy.last.max_timestamp);
    part->copy.caught_up_us = env_now_us(env) - max_i64(env_wall_ms(env) - wall_ms, 0) * 1000;
    part->copy.doubts_time = wall_ms > env_wall_ms(env);
}

static bool read_last_batch(struct link_partition *part)
{
    struct plog_want want = {0};
    if (part->read) return false;
    enum err err = linked_log_last_batch(&part->leader, &part->copy.last, &want);
    if (err == ERR_AGAIN) {
        part->read = mem_alloc(sizeof *part->read);
        *part->read = (struct last_batch_read){.disk.done = on_last_batch_read, .part = part};
        plog_fetch_from_disk(part->topic->link->links->env, &part->read->disk, &want);
    }
    if (err == ERR_CORRUPT || err == ERR_IO) part->problem = "the last batch here cannot be read";
    if (err && err != ERR_NOT_FOUND) return false;
    part->copy.has_last = !err;
    guess_caught_up_time(part);
    return true;
}

static bool has_window(struct link_partition *part, const struct linked_log *log)
{
    if (part->window_bytes < WINDOW_BYTES) return true;
    if (log->high_watermark < part->window_end) return false;
    part->window_end = log->end;
    part->window_bytes = 0;
    return true;
}

bool link_partition_prepare(struct link_partition *part)
{
    struct linked_log log;
    if (!linked_log_describe(&part->leader, &log)) return false;
    part->copy.end = log.end;
    part->copy.last_epoch = log.last_epoch;
    part->copy.delete_retention_ms = min_i64(log.delete_retention_ms, part->source_delete_retention_ms);
    if (!part->has_read_last) part->has_read_last = read_last_batch(part);
    return part->has_read_last && log.takes_batches && has_window(part, &log);
}

static enum err append_copied(struct link_partition *part, struct buf *buf, struct slice batches, size_t *bytes)
{
    struct link *link = part->topic->link;
    enum err err = linked_log_append(&part->leader, buf, batches, part->copy.source_end, bytes);
    copy_on_appended(&part->copy, slice_make(batches.p, *bytes), link_now_us(link));
    part->appended_us = link_now_us(link);
    part->window_bytes += (int64_t)*bytes;
    link->copied_bytes += *bytes;
    return err;
}

/* Takes the reference to a batch that the source does not have. */
static enum err append_filler(struct link_partition *part, struct buf *filler)
{
    size_t bytes = 0;
    record_batch_stamp(filler->data, part->copy.end, max_i32(part->copy.last_epoch, 0));
    enum err err = append_copied(part, filler, buf_slice(filler), &bytes);
    buf_unref(filler);
    return err;
}

void link_partition_fill_gap(struct link_partition *part)
{
    struct link *link = part->topic->link;
    struct copy *copy = &part->copy;
    enum err err = ERR_OK;
    while (!err && link_partition_prepare(part) && copy_is_in_gap(copy)) {
        if (copy->last_epoch < 0) {
            linked_log_begin_at(&part->leader, copy->gap_end);
            copy->end = copy->gap_end;
        } else {
            err = append_filler(part, linked_log_make_filler(&part->leader, copy_gap_span(copy)));
        }
    }
    if (err) part->problem = err_text(err);
    if (copy_is_in_gap(copy)) return;
    env_mark(link->links->env, "a link went on after a gap");
    log_line_limited(env_logger(link->links->env), &link->log_limit, link_now_us(link), "gaps", "link",
                     "%s: %s-%d lacks offsets %lld to %lld, which the source deleted before they were copied. Copying goes on after them",
                     link->options->name, part->topic->name, part->leader.target.partition, (long long)copy->gap_start,
                     (long long)copy->gap_end - 1);
}

enum link_append link_partition_append(struct link_partition *part, struct buf *frame)
{
    enum err err = ERR_OK;
    while (!err && part->records.n > 0) {
        uint8_t *records = frame->data + (part->records.p - frame->data);
        struct copy_step step = copy_plan(&part->copy, records, part->records.n, link_now_us(part->topic->link));
        size_t bytes = 0;
        if (copy_is_halted(&part->copy)) return LINK_APPEND_FAILED;
        if (step.is_corrupt) err = ERR_CORRUPT;
        if (step.size == 0 && step.gap == 0) break;
        if (!link_partition_prepare(part)) return LINK_APPEND_LATER;
        err = step.gap ? append_filler(part, record_batch_make_gap(step.gap))
                       : append_copied(part, frame, slice_make(records + step.skip, step.size), &bytes);
        part->records = slice_make(records + step.skip + bytes, part->records.n - step.skip - bytes);
    }
    if (err == ERR_AGAIN) return LINK_APPEND_LATER;
    part->records = SLICE_NULL;
    if (err) part->problem = err == ERR_CORRUPT ? "the source's next batch is corrupt" : err_text(err);
    return err ? LINK_APPEND_FAILED : LINK_APPEND_DONE;
}
