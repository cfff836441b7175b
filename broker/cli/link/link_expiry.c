/* Each cluster deletes whole segments, and theirs end at other offsets. So with the same retention a copy often begins later than its
 * source. This finds out whether the source is free to delete the records in between. */
#include "broker/cli/link/batch_reader_internal.h"
#include "broker/cli/link/link_run_internal.h"
#include "broker/link/core/settings.h"
#include "common/checked.h"
#include "common/str.h"

#define NO_LIMIT INT64_MAX

struct link_retention link_retention_in(Skiff__LinkSetting *const *settings, size_t count)
{
    return (struct link_retention){link_setting_find(settings, count, "cleanup.policy"), link_setting_find(settings, count, "retention.ms"),
                                   link_setting_find(settings, count, "retention.bytes")};
}

struct link_retention link_stored_retention(const struct linked_view *topic)
{
    return (struct link_retention){link_source_setting(topic->linked, "cleanup.policy"), link_source_setting(topic->linked, "retention.ms"),
                                   link_source_setting(topic->linked, "retention.bytes")};
}

struct link_retention link_intended_retention(const struct link_run *run, struct link_retention at_source)
{
    struct link_retention given = link_retention_in(run->view.link->settings, run->view.link->n_settings);
    return (struct link_retention){given.policy ? given.policy : at_source.policy, given.ms ? given.ms : at_source.ms,
                                   given.bytes ? given.bytes : at_source.bytes};
}

/* `text` is one of the retention's two limits. */
static int64_t retention_limit(struct link_retention retention, const char *text)
{
    int64_t limit = -1;
    bool is_set = retention.policy && strstr(retention.policy, "delete") && text && str_parse_i64(slice_str(text), &limit);
    return is_set && limit >= 0 ? limit : NO_LIMIT;
}

static bool has_records(const struct record_batch *batch) { return batch->count > 0 && !record_batch_is_control(batch); }

/* ---- by age ---- */

struct age_question {
    struct link_cluster *cluster;
    struct link_kept_offsets *kept; /* remembers the response for the topic's other partitions */
    int64_t since_ms;               /* or OFFSETS_EARLIEST, OFFSETS_LATEST or NO_LIMIT */
};

/* Returns the first offset whose record has that time or a later one, INT64_MAX if there is none, or -1 if that is unknown. */
static int64_t first_offset_since(struct link_run *run, struct link_expiry *expiry, int32_t partition, struct age_question question)
{
    struct link_kept_offsets *kept = question.kept;
    if (question.since_ms == NO_LIMIT) return 0;
    if (!kept->offsets.name) {
        kept->offsets.name = expiry->topic->name;
        if (!link_cluster_offsets(question.cluster, &kept->offsets, 1, question.since_ms))
            kept->doubt = ARENA_TEXT(run->arena, "%s", client_reason(run->client));
    }
    expiry->doubt = kept->doubt;
    if (kept->doubt || partition >= kept->offsets.count) return -1;
    return kept->offsets.of[partition] < 0 ? INT64_MAX : kept->offsets.of[partition];
}

static int64_t oldest_kept_ms(const struct link_run *run, struct link_retention retention)
{
    int64_t oldest_ms = env_wall_ms(client_env(run->client)) - retention_limit(retention, retention.ms);
    return oldest_ms < 0 ? NO_LIMIT : oldest_ms;
}

/* Returns whether the batch's records in the range are all beyond the retention. One that cannot be opened counts as young. */
static bool has_batch_expired(struct link_expiry *expiry, const struct record_batch *batch, struct link_range range, int64_t oldest_ms)
{
    struct record_iterator iterator = {0};
    struct record record;
    enum err err = record_iterator_init(&iterator, batch, OPENED_BYTES_MAX);
    bool is_expired = !err;
    if (err == ERR_NO_SNAPPY) expiry->doubt = SNAPPY_MISSING;
    while (is_expired && record_iterator_next(&iterator, &record)) {
        if (record.offset < range.start || record.offset >= range.end) continue;
        expiry->lacks_timestamps = oldest_ms != NO_LIMIT && record.timestamp < 0;
        is_expired = oldest_ms != NO_LIMIT && record.timestamp >= 0 && record.timestamp < oldest_ms;
    }
    is_expired = is_expired && record_iterator_is_whole(&iterator);
    record_iterator_deinit(&iterator);
    return is_expired;
}

/* Reads what the source has between `from` and the copy's start, up to the first record that it has to keep. Compaction may have left none
 * there. */
static bool has_expired_by_records(struct link_run *run, struct link_expiry *expiry, int32_t partition, int64_t from, int64_t oldest_ms)
{
    int64_t start = first_offset_since(run, expiry, partition, (struct age_question){&run->source, &expiry->starts, OFFSETS_EARLIEST});
    if (start < 0 || start == INT64_MAX) return false;
    int64_t end = first_offset_since(run, expiry, partition, (struct age_question){&run->source, &expiry->ends, OFFSETS_LATEST});
    if (end < 0) return false;
    struct link_range lacking = {max_i64(start, from), min_i64(end, expiry->topic->rows[partition]->log_start)};
    struct batch_reader reader = {&run->source, {expiry->topic->name, partition, lacking.start}, .end = lacking.end, .skips_deleted = true};
    bool is_expired = true;
    while (is_expired && batch_reader_next(&reader))
        is_expired = !has_records(&reader.batch) || has_batch_expired(expiry, &reader.batch, lacking, oldest_ms);
    if (expiry->lacks_timestamps) expiry->doubt = "they have no timestamps";
    /* The reader stops at the high watermark, which after a restart can be below acknowledged records. */
    if (is_expired && reader.place.offset < lacking.end) expiry->doubt = "the source's high watermark is still below them, so try again";
    if (reader.has_failed) expiry->doubt = ARENA_TEXT(run->arena, "the source cannot be read: %s", client_reason(run->client));
    batch_reader_deinit(&reader);
    return is_expired && !expiry->doubt;
}

static bool has_expired_by_age(struct link_run *run, struct link_expiry *expiry, int32_t partition)
{
    struct age_question young = {&run->source, &expiry->at_source, oldest_kept_ms(run, expiry->retention)};
    int64_t first = first_offset_since(run, expiry, partition, young);
    int64_t start = expiry->topic->rows[partition]->log_start;
    if (first < start && (first < 0 || young.since_ms == NO_LIMIT)) return false;
    /* A log knows late arrivals only by their offsets, so compaction may have removed the record at `first`. */
    if (first < start && !has_expired_by_records(run, expiry, partition, first, NO_LIMIT)) return false;
    /* A lookup passes over records without a timestamp, however young they are. */
    first = first_offset_since(run, expiry, partition, (struct age_question){&run->source, &expiry->with_timestamp, 0});
    return first < start ? first >= 0 : has_expired_by_records(run, expiry, partition, 0, young.since_ms);
}

/* ---- by size ---- */

struct byte_count {
    struct link_run *run;
    const char *topic;
    int32_t partition;
    const char *problem; /* why a read has failed, or NULL */
};

/* Reads the copy's batches between two offsets, and returns their size. It stops when that is more than `enough`. */
static int64_t count_copy_bytes(struct byte_count *count, int64_t first, int64_t end, int64_t enough)
{
    struct link_run *run = count->run;
    struct batch_reader reader = {&run->own, {count->topic, count->partition, first}, .end = end};
    int64_t bytes = 0;
    while (!count->problem && bytes <= enough && batch_reader_next(&reader)) bytes += (int64_t)reader.batch.bytes.n;
    if (reader.has_failed) count->problem = ARENA_TEXT(run->arena, "the copy cannot be read: %s", client_reason(run->client));
    batch_reader_deinit(&reader);
    return bytes;
}

/* Whether the batches in the range have at least `limit` bytes. The size of the files cannot tell: the first segment may hold deleted
 * records, and a drill has written the last ones. Retention leaves less than a segment above the limit, so this reads a few segments at
 * most. Only a leader that reports no size, as in older releases, makes it read `limit` bytes. */
static bool fills_size_limit(struct byte_count *count, const Skiff__LinkProgress *row, struct link_range range, int64_t limit)
{
    if (row->whole_bytes == 0 || row->whole_start >= range.end) return count_copy_bytes(count, range.start, range.end, limit) >= limit;
    int64_t surplus = row->whole_bytes - limit;
    if (surplus < 0 || range.start > row->whole_start || range.end < row->log_end) {
        surplus += count_copy_bytes(count, range.start, row->whole_start, INT64_MAX);
        surplus += count_copy_bytes(count, row->uncounted_start, row->uncounted_end, INT64_MAX);
    }
    surplus -= count_copy_bytes(count, row->whole_start, range.start, surplus);
    surplus -= count_copy_bytes(count, range.end, row->log_end, surplus);
    return surplus >= 0;
}

/* False if a read fails, too. */
static bool is_copy_full(struct link_run *run, struct link_expiry *expiry, int32_t partition, struct link_range range, int64_t limit)
{
    struct byte_count count = {run, expiry->topic->name, partition, NULL};
    bool is_full = limit != NO_LIMIT && fills_size_limit(&count, expiry->topic->rows[partition], range, limit);
    if (!expiry->doubt) expiry->doubt = count.problem;
    return is_full && !count.problem;
}

/* The failover's own batches do not count: the one that ends the link, and the markers of the transactions that it aborts. */
static bool has_records_from(struct link_run *run, const struct linked_view *topic, int32_t partition, int64_t offset)
{
    const Skiff__LinkProgress *row = topic->rows[partition];
    if (row->log_end <= offset + 1) return false;
    struct batch_reader reader = {&run->own, {topic->name, partition, offset}, .end = row->log_end};
    bool is_found = false;
    while (!is_found && batch_reader_next(&reader)) is_found = has_records(&reader.batch);
    batch_reader_deinit(&reader);
    return is_found || reader.place.offset < row->log_end;
}

/* ---- the questions ---- */

static bool is_retention_known(struct link_expiry *expiry)
{
    bool is_known = expiry->retention.policy && expiry->retention.ms && expiry->retention.bytes;
    expiry->lacks_timestamps = false;
    expiry->doubt =
        is_known ? NULL : "the source has not reported the topic's retention: try again, or allow the link's user DescribeConfigs";
    return is_known;
}

bool link_has_expired(struct link_run *run, struct link_expiry *expiry, int32_t partition, int64_t end)
{
    const struct link_retention retention = expiry->retention;
    const Skiff__LinkProgress *row = expiry->topic->rows[partition];
    if (!is_retention_known(expiry) || !row) return false;
    struct link_range copied = {row->log_start, min_i64(end, row->log_end)};
    bool is_expired = has_expired_by_age(run, expiry, partition) ||
                      is_copy_full(run, expiry, partition, copied, retention_limit(retention, retention.bytes));
    /* Without a limit by age no record expires, but the source may have none in that range. */
    if (!is_expired && !expiry->doubt && oldest_kept_ms(run, retention) == NO_LIMIT)
        is_expired = has_expired_by_records(run, expiry, partition, 0, NO_LIMIT);
    if (is_expired) expiry->doubt = NULL;
    return is_expired;
}

bool link_may_expire_early(struct link_run *run, struct link_expiry *expiry, int32_t partition, struct link_range needed)
{
    const struct link_retention retention = expiry->retention, own = expiry->own;
    const Skiff__LinkProgress *row = expiry->topic->rows[partition];
    int64_t own_bytes = retention_limit(own, own.bytes);
    if (!is_retention_known(expiry) || !row) return true;
    struct age_question young = {&run->own, &expiry->here, oldest_kept_ms(run, own)};
    bool is_shorter = retention_limit(own, own.ms) < retention_limit(retention, retention.ms);
    if (is_shorter && first_offset_since(run, expiry, partition, young) > needed.start) return true;
    if (expiry->doubt || own_bytes == NO_LIMIT) return expiry->doubt;
    if (own_bytes >= retention_limit(retention, retention.bytes) && !has_records_from(run, expiry->topic, partition, needed.end))
        return false;
    return is_copy_full(run, expiry, partition, (struct link_range){needed.start, row->log_end}, own_bytes) || expiry->doubt;
}
