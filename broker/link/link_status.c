/* What a shard knows of its links, for `skiff link` and for the metrics. */
#include "broker/link/link_internal.h"
#include "common/checked.h"
#include "common/metrics.h"
#include "proto/pb_build.h"

#define CURRENT_US 2000000 /* a copy that was complete so recently has no lag */

/* NULL: this shard does not lead the partition. */
static Skiff__LinkProgress *progress_of_log(const struct links *links, struct uuid topic_id, int32_t index, struct arena *arena)
{
    struct replica_info info;
    if (!replica_manager_info(links->options.replicas, topic_id, index, &info) || info.role != PARTITION_LEADER) return NULL;
    Skiff__LinkProgress *row = PB_NEW(arena, link_progress);
    row->index = index;
    row->leader_epoch = info.leader_epoch;
    row->log_start = info.log_start;
    row->log_end = info.log_end;
    row->high_watermark = info.high_watermark;
    row->stable_end = info.last_stable_offset;
    /* Commands take a value above the log's start for compaction. The start of a tiered log's local part is no sign of that. */
    row->lowest_cut = info.lowest_cut > info.local_start ? info.lowest_cut : min_i64(info.lowest_cut, info.log_start);
    struct replica_whole_size whole = replica_manager_whole_size(links->options.replicas, topic_id, index);
    row->whole_bytes = whole.bytes;
    row->whole_start = whole.start;
    row->uncounted_start = whole.uncounted_start;
    row->uncounted_end = whole.uncounted_end;
    row->source_end = row->lag_ms = row->confirmed_ms = -1;
    row->state = LINK_OWN;
    if (info.is_under_min_isr) row->problem = pb_lend("it has too few replicas in sync here");
    if (replica_manager_lacks_space(links->options.replicas, topic_id, index)) row->problem = pb_lend("its disk here is full");
    return row;
}

/* NULL: it has none. */
static const char *problem_of_copy(const struct link_partition *part, struct arena *arena)
{
    const struct link *link = part->topic->link;
    int32_t awaited = part->state == LINK_CUTTING ? linked_log_awaited_broker(&part->leader) : NO_BROKER;
    if (part->copy.wanted_gap_end > 0) awaited = linked_log_unmatched_broker(&part->leader);
    if (awaited != NO_BROKER) return ARENA_TEXT(arena, "it waits for its replica on broker %d", awaited);
    if (part->state != LINK_COPYING || part->confirmed_us >= 0) return NULL;
    if (!link->note) return "its link was deleted; `failover` makes it writable";
    if (part->fetcher && link_fetcher_problem(part->fetcher)) return link_fetcher_problem(part->fetcher);
    return *link->source.problem ? link->source.problem : part->problem;
}

/* A time on the wall clock before which the copy has all records, judged by what is stored. 0 or less: nothing shows one. */
static int64_t guess_complete_time(const struct link_partition *part)
{
    if (part->copy.has_last) return part->copy.last.max_timestamp;
    return link_partition_empty_at(part) >= 0 ? link_partition_began_ms(part) : 0;
}

static void describe_copy_lag(const struct link_partition *part, Skiff__LinkProgress *row, int64_t now_us)
{
    const struct copy *copy = &part->copy;
    if (copy->complete_us >= 0) {
        int64_t lag_us = now_us - copy->complete_us;
        row->lag_ms = part->confirmed_us >= 0 && copy->end >= copy->source_end && lag_us < CURRENT_US ? 0 : lag_us / 1000;
        return;
    }
    /* A producer's clock may be ahead, so the lag is at least the time for which this leader has not seen the copy complete. */
    int64_t least_ms = (now_us - part->created_us) / 1000, complete_ms = guess_complete_time(part);
    if (complete_ms > 0)
        row->lag_ms = max_i64(env_wall_ms(part->topic->link->links->env) - complete_ms, least_ms);
    else
        row->least_lag_ms = least_ms;
}

static void describe_copy(const struct link_partition *part, Skiff__LinkProgress *row, struct arena *arena)
{
    const struct copy *copy = &part->copy;
    const Skiff__LinkedPartition *stored = row->state == LINK_STUCK ? part->topic->linked->partitions[row->index] : NULL;
    int64_t now_us = link_now_us(part->topic->link);
    const char *problem = problem_of_copy(part, arena);
    row->idle_ms = (now_us - part->appended_us) / 1000;
    if (part->has_read_last) describe_copy_lag(part, row, now_us);
    row->source_end = copy->source_end;
    if (part->confirmed_us >= 0) row->confirmed_ms = (now_us - part->confirmed_us + 999) / 1000;
    row->fault = stored ? stored->fault : copy->fault ? copy->fault : part->passing_fault;
    if (row->fault) {
        row->state = LINK_STUCK;
        problem = link_fault_text(arena, part->topic->link->options->name, part->topic->name, (enum link_fault)row->fault, copy->end,
                                  stored ? stored->source_offset : copy->fault_offset);
    }
    if (problem) row->problem = pb_lend(problem);
}

static Skiff__LinkProgress *progress_of_partition(const struct link_topic *topic, int32_t index, struct arena *arena)
{
    const struct link_partition *part = index < topic->partition_count ? topic->partitions[index] : NULL;
    Skiff__LinkProgress *row = progress_of_log(topic->link->links, topic->id, index, arena);
    if (!row) return NULL;
    row->state = linked_state(topic->linked, index);
    if (part && part->state == row->state && part->leader.leader_epoch == row->leader_epoch) describe_copy(part, row, arena);
    return row;
}

static Skiff__LinkSyncStatus *describe_link_jobs(const struct link *link, const Skiff__LinkQuery *query, struct arena *arena)
{
    if (!link || !link->offsets_job) return NULL;
    Skiff__LinkSyncStatus *status = PB_NEW(arena, link_sync_status);
    topics_job_describe(link->topics_job, arena, status);
    offsets_job_describe(link->offsets_job, query, arena, status);
    return status;
}

/* `topic` is NULL for one that is read-only for a link of another cluster. */
static Skiff__LinkTopicStatus *describe_link_topic(const struct links *links, const struct image_topic *own, const struct link_topic *topic,
                                                   struct arena *arena)
{
    Skiff__LinkTopicStatus *status = PB_NEW(arena, link_topic_status);
    status->name = own->name;
    status->partition_count = own->partition_count;
    for (int32_t i = 0; i < own->partition_count; i++) {
        Skiff__LinkProgress *row = topic ? progress_of_partition(topic, i, arena) : progress_of_log(links, own->id, i, arena);
        if (row) PB_ADD(arena, status, partitions, row);
    }
    return status;
}

Skiff__LinkAnswer *links_answer(struct links *links, const Skiff__LinkQuery *query, struct arena *arena)
{
    Skiff__LinkAnswer *answer = PB_NEW(arena, link_answer);
    struct link *link = query->wants_read_only ? NULL : map_get(&links->by_name, slice_str(query->name));
    const struct image_topic *own = NULL;
    answer->shard_count = replica_manager_share(links->options.replicas).count;
    MAP_FOR_EACH (&links->by_name, const struct link, each) PB_ADD(arena, answer, links, each->options);
    for (uint32_t at = 0; links->is_running && (own = image_next_topic(links->options.image, &at));) {
        const struct link_topic *topic = link ? map_get(&link->topics, slice_str(own->name)) : NULL;
        bool is_read_only =
            query->wants_read_only && slice_equal_str(slice_str(query->name), image_configs_get(&own->configs, NOTE_READ_ONLY));
        if (!topic && !is_read_only) continue;
        Skiff__LinkTopicStatus *status = describe_link_topic(links, own, topic, arena);
        if (topic && query->wants_topics) status->linked = topic->linked;
        if (status->n_partitions > 0 || query->wants_topics) PB_ADD(arena, answer, topics, status);
    }
    if (link && query->is_urgent) link->urgent_until_us = link_now_us(link) + CURRENT_US;
    if (link && link->offsets_job && query->is_urgent) offsets_job_hurry(link->offsets_job, query);
    answer->sync = describe_link_jobs(link, query, arena);
    const char *noted = ARENA_TEXT(arena, "%s%s", query->name, query->wants_last_failover ? NOTE_AT_FAILOVER : "");
    if (link) answer->ahead = link_ahead_read(links->options.image, noted, arena);
    if (link && query->wants_moments) {
        answer->exact_moment = link_moment_read(links->options.image, NOTE_LINK_EXACT, noted, arena);
        answer->later_moment = link_moment_read(links->options.image, NOTE_LINK_LATER, noted, arena);
    }
    return answer;
}

static bool has_source_any_topic(const struct link *link)
{
    MAP_FOR_EACH (&link->topics, const struct link_topic, topic)
        if (!topic->linked->has_ended && !map_get(&link->source.deleted, slice_str(topic->name))) return true;
    return false;
}

/* As in link_view_lag(), the topics that the source has deleted count only if there are no others. */
static void measure_link(const struct link *link, struct metrics *metrics, struct arena *arena)
{
    struct slice name = slice_str(link->options->name);
    int64_t lag = 0, lag_ms = 0, stuck = 0;
    bool has_others = has_source_any_topic(link);
    MAP_FOR_EACH (&link->topics, const struct link_topic, topic)
        for (int32_t i = 0; i < topic->partition_count; i++) {
            const Skiff__LinkProgress *row = topic->partitions[i] ? progress_of_partition(topic, i, arena) : NULL;
            if (!row || (has_others && map_get(&link->source.deleted, slice_str(topic->name)))) continue;
            lag = saturating_add_i64(lag, max_i64(topic->partitions[i]->copy.source_end, row->high_watermark) - row->high_watermark);
            lag_ms = max_i64(lag_ms, max_i64(row->lag_ms, row->least_lag_ms));
            stuck += row->state == LINK_STUCK;
        }
    metrics_put_labelled(metrics, METRIC_LINK_LAG_RECORDS, &name, (double)lag);
    metrics_put_labelled(metrics, METRIC_LINK_LAG_SECONDS, &name, (double)lag_ms / 1e3);
    metrics_put_labelled(metrics, METRIC_LINK_STUCK, &name, (double)stuck);
    metrics_put_labelled(metrics, METRIC_LINK_BYTES, &name, (double)link->copied_bytes);
    const Skiff__LinkSyncStatus *jobs = describe_link_jobs(link, PB_NEW(arena, link_query), arena);
    if (!jobs) return;
    metrics_put_labelled(metrics, METRIC_LINK_OFFSETS_AGE, &name, (double)offsets_job_age_us(link->offsets_job) / 1e6);
    metrics_put_labelled(metrics, METRIC_LINK_PROBLEMS, &name,
                         link_has_ended(link->options) ? 0 : (double)(jobs->n_problems + jobs->n_lacks));
    metrics_put_labelled(metrics, METRIC_LINK_SOURCE_GROWTH, &name, (double)jobs->source_growth);
}

void links_measure(const struct links *links, struct metrics *metrics)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    MAP_FOR_EACH (&links->by_name, const struct link, link) measure_link(link, metrics, &arena);
}
