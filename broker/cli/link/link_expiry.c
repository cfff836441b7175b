/* Each cluster deletes whole segments, and theirs end at other offsets. So with the same retention a copy often begins later than its
 * source. This finds out whether the source is free to delete the records in between. */
#include "broker/cli/link/batch_reader_internal.h"
#include "broker/cli/link/link_run_internal.h"
#include "broker/link/core/settings.h"
#include "common/checked.h"
#include "common/str.h"

static const char *intended_setting(const struct link_run *run, const struct linked_view *topic, const char *name)
{
    const char *given = link_setting_find(run->view.link->settings, run->view.link->n_settings, name);
    return given ? given : link_source_setting(topic->linked, name);
}

struct link_retention link_intended_retention(const struct link_run *run, const struct linked_view *topic)
{
    return (struct link_retention){intended_setting(run, topic, "cleanup.policy"), intended_setting(run, topic, "retention.ms"),
                                   intended_setting(run, topic, "retention.bytes")};
}

static bool has_expired_by_age(struct link_run *run, struct link_expiry *expiry, int32_t partition)
{
    int64_t now_ms = env_wall_ms(client_env(run->client)), ms = -1;
    struct topic_offsets *kept = &expiry->kept;
    if (!str_parse_i64(slice_str(expiry->retention.ms), &ms) || ms < 0 || ms > now_ms) return false;
    if (!kept->name) {
        kept->name = expiry->topic->name;
        if (!link_cluster_offsets(&run->source, kept, 1, now_ms - ms))
            expiry->kept_doubt = ARENA_TEXT(run->arena, "%s", client_reason(run->client));
    }
    expiry->doubt = expiry->kept_doubt;
    if (expiry->doubt || partition >= kept->count) return false;
    return kept->of[partition] < 0 || kept->of[partition] >= expiry->topic->rows[partition]->log_start;
}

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

/* Whether the batches from the log start to `end` have at least `limit` bytes. The size of the files cannot tell: the first segment may
 * hold deleted records, and a drill has written those from `end` on. Retention leaves less than a segment above the limit, so this reads
 * about two segments at most. Only a broker of an older release, which reports no size, makes it read `limit` bytes. */
static bool fills_size_limit(struct byte_count *count, const Skiff__LinkProgress *row, int64_t end, int64_t limit)
{
    if (row->whole_bytes == 0 || row->whole_start >= end) return count_copy_bytes(count, row->log_start, end, limit) >= limit;
    int64_t surplus = row->whole_bytes - limit;
    if (surplus < 0 || end < row->log_end) surplus += count_copy_bytes(count, row->log_start, row->whole_start, INT64_MAX);
    return surplus >= 0 && count_copy_bytes(count, end, row->log_end, surplus) <= surplus;
}

static bool has_expired_by_size(struct link_run *run, struct link_expiry *expiry, int32_t partition, int64_t end)
{
    const Skiff__LinkProgress *row = expiry->topic->rows[partition];
    struct byte_count count = {run, expiry->topic->name, partition, NULL};
    int64_t limit = -1;
    if (!str_parse_i64(slice_str(expiry->retention.bytes), &limit) || limit < 0) return false;
    bool is_full = fills_size_limit(&count, row, min_i64(end, row->log_end), limit);
    if (!expiry->doubt) expiry->doubt = count.problem;
    return is_full && !count.problem;
}

bool link_has_expired(struct link_run *run, struct link_expiry *expiry, int32_t partition, int64_t end)
{
    const char *policy = expiry->retention.policy;
    expiry->doubt = policy ? NULL : "the source has not reported the topic's retention: try again";
    if (!policy || !strstr(policy, "delete") || !expiry->topic->rows[partition]) return false;
    if (!has_expired_by_age(run, expiry, partition) && !has_expired_by_size(run, expiry, partition, end)) return false;
    expiry->doubt = NULL;
    return true;
}
