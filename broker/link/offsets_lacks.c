/* Counts the records that the source has below the start of their copy. Fetching never gets those, so no lag shows them. A copy lacks them
 * if it was emptied or trimmed before it became one, as at the old site of a reversed link. Those that the copy's retention has deleted do
 * not count: the two clusters delete them at different moments. */
#include "broker/link/offsets_internal.h"
#include "common/checked.h"
#include "common/mutant.h"

#define COUNT_EVERY_US         10000000
#define COUNTS_ARRIVAL_VERSION 6     /* of ListOffsets */
#define CLOCK_SLACK_MS         60000 /* the clocks of the two clusters may differ */

struct lacking_range {
    const char *topic;
    int32_t partition;
    int64_t start, end;
};

static void add_lack(struct link_job *job, const struct lacking_range *range)
{
    Skiff__LinkSyncStatus *counting = offsets_of(job)->counting;
    counting->lacking_records += range->end - range->start;
    if (counting->n_lacks >= JOB_NOTES_MAX) return;
    struct slice line =
        arena_printf(&job->arena,
                     "%s-%d lacks offsets %lld to %lld, which the source still has. After `skiff topic delete %s` here, the link "
                     "copies the whole topic again",
                     range->topic, range->partition, (long long)range->start, (long long)range->end - 1, range->topic);
    PB_ADD(&job->arena, counting, lacks, pb_lend((const char *)line.p));
}

static void on_first_unexpired(struct link_job *job, void *context, const void *message)
{
    const struct list_offsets_response *response = message;
    struct lacking_range *range = context;
    CODEC_EACH (topic, response, topics)
        CODEC_EACH (found, topic, partitions) {
            if (!found->error_code && (found->offset < 0 || found->offset >= range->end)) return;
            if (!found->error_code) range->start = max_i64(range->start, found->offset);
        }
    add_lack(job, range);
}

static void judge_lacking_range(struct link_job *job, const struct lacking_range *range, const struct partition_progress *copy)
{
    const struct links_options *options = &job->link->links->options;
    const struct image_topic *own = image_topic_by_name(options->image, slice_str(range->topic));
    const struct metadata_response_topics *source = source_topic(link_job_view(job), slice_str(range->topic));
    struct topic_settings settings;
    if (!own || !source) return;
    replica_manager_topic_settings(options->replicas, own, &settings);
    /* Retention leaves at least retention.bytes, but the size lacks a segment that is partly in the object store. */
    bool may_be_full = settings.is_deleted_by_age && settings.retention_bytes >= 0 && copy->bytes >= settings.retention_bytes / 2;
    if (may_be_full) return;
    if (!settings.is_deleted_by_age || settings.retention_ms < 0) {
        add_lack(job, range);
        return;
    }
    int64_t since_ms = max_i64(saturating_add_i64(env_wall_ms(options->env) + CLOCK_SLACK_MS, -settings.retention_ms), 0);
    /* A copy that is older than the retention has had every record that the source keeps for its late arrival. */
    const struct link_topic *linked = map_get(&job->link->topics, slice_str(range->topic));
    int64_t began_ms = linked ? linked->linked->began_ms : 0; /* a reversed copy has 0, and may be young */
    bool is_young = job->link->options->is_skiff && (began_ms == 0 || began_ms >= since_ms - CLOCK_SLACK_MS);
    CODEC_EACH (partition, source, partitions) {
        if (partition->partition_index != range->partition || !source_broker(link_job_view(job), partition->leader_id)) continue;
        struct list_offsets_request *request = CODEC_NEW(&job->arena, list_offsets_request, 1);
        struct lacking_range *asked = memcpy(arena_alloc(&job->arena, sizeof *asked), range, sizeof *asked);
        request->replica_id = -1;
        request->skiff_counts_arrival = is_young;
        list_offsets_add(&job->arena, request, source->name, range->partition, partition->leader_epoch, since_ms);
        link_job_call_source(job, partition->leader_id, API_LIST_OFFSETS, is_young ? COUNTS_ARRIVAL_VERSION : LINK_LIST_OFFSETS_VERSION,
                             request, on_first_unexpired, asked);
    }
}

/* The starts of the copies were read before these, so a source that has deleted records meanwhile raises no alarm. */
static void on_starts_for_lacks(struct link_job *job, void *, const void *message)
{
    const struct list_offsets_response *response = message;
    CODEC_EACH (listed, response, topics) {
        const struct topic_progress *copies = map_get(&offsets_of(job)->progress, listed->name);
        CODEC_EACH (first, listed, partitions) {
            if (!copies || first->error_code || first->partition_index < 0 || first->partition_index >= copies->count) continue;
            const struct partition_progress *copy = &copies->partitions[first->partition_index];
            if (!copy->is_known || copy->state != LINK_COPYING || first->offset < 0 || first->offset >= copy->start) continue;
            judge_lacking_range(
                job, &(struct lacking_range){arena_text(&job->arena, listed->name), first->partition_index, first->offset, copy->start},
                copy);
        }
    }
}

static bool may_lack_records(const struct link_topic *topic) { return !topic->linked->has_ended && !MUTANT("link_ignores_lacking_start"); }

/* The start of such a partition is not final, so the next round counts again. */
static bool is_any_partition_cutting(const struct offsets_job *offsets)
{
    MAP_FOR_EACH (&offsets->progress, const struct topic_progress, topic)
        for (int32_t i = 0; i < topic->count; i++)
            if (topic->partitions[i].state == LINK_CUTTING) return true;
    return false;
}

void offsets_count_lacks(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    offsets->counting = NULL;
    if (link_now_us(job->link) < offsets->lacks_due_us) return;
    if (!is_any_partition_cutting(offsets)) offsets->lacks_due_us = link_now_us(job->link) + COUNT_EVERY_US;
    offsets->counting = PB_NEW(&job->arena, link_sync_status);
    link_job_list_offsets(job, may_lack_records, LIST_OFFSETS_EARLIEST, on_starts_for_lacks);
}

void offsets_keep_lacks(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    if (!offsets->counting) return;
    pb_free(offsets->lacks);
    offsets->lacks = pb_clone(&offsets->counting->base);
}
