/* X-OFFSETS. A round takes a snapshot of the source's group offsets and log ends, asks the leaders here how far the copy is, and commits
 * the newest snapshot that it fits. So no input counts as done whose output is missing. Log starts follow only when no failover can go
 * back behind them, because Kafka Streams deletes input that it has committed. */
#include "broker/link/offsets_internal.h"
#include "common/mem.h"
#include "proto/private_api.h"

#include <stdio.h>

#define OFFSETS_INTERVAL_US   1000000
#define AWAIT_US              1000000 /* a round waits so long for its own snapshot */
#define AWAIT_URGENT_US       5000000
#define LATE_US               5000000 /* offsets that are older than this get a reason in the status */
#define DELETE_TOPICS_VERSION 6

static const struct snapshot *newest_snapshot(const struct offsets_job *offsets)
{
    ASSERT(offsets->snapshots.count > 0);
    return offsets->snapshots.queue[offsets->snapshots.count - 1];
}

/* ---- the beginning ---- */

static bool has_work(const struct link *link)
{
    MAP_FOR_EACH (&link->topics, const struct link_topic, topic)
        if (!topic->linked->has_ended) return true;
    return false;
}

static void await_linked_topics(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    if (has_work(job->link)) return;
    snapshots_clear(&offsets->snapshots);
    offsets->began_us = link_now_us(job->link);
    offsets->has_copied = false;
    link_job_publish(job);
    link_job_repeat(job);
}

/* A link without a moment and without a cut has not run at skiff.version 9 yet. */
static void find_old_offsets(struct offsets_job *offsets)
{
    struct link_job *job = &offsets->job;
    if (offsets->old_offsets != OLD_OFFSETS_UNKNOWN) return;
    bool has_run = offsets->generation > 0 || link_newest_moment(job->link->links->options.image, job->link->options->name, &job->arena);
    offsets->old_offsets = has_run ? OLD_OFFSETS_MARKED : OLD_OFFSETS_UNMARKED;
}

static void begin_offsets_round(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    uint64_t generation = link_ahead_read(job->link->links->options.image, job->link->options->name, &job->arena)->generation;
    if (generation != offsets->generation) {
        snapshots_clear(&offsets->snapshots);
        /* A cut lowers the offsets here, even if the source's have not changed. */
        MAP_FOR_EACH (&offsets->groups, struct link_group, group) group->compared_us = 0;
    }
    offsets->generation = generation;
    find_old_offsets(offsets);
    offsets->is_urgent = link_now_us(job->link) < job->hurry_until_us;
    offsets->seeks_exact = !offsets->is_too_large && link_now_us(job->link) - offsets->exact_read_us >= offsets_moment_interval_us(offsets);
    map_deinit(&offsets->progress);
    map_init(&offsets->progress, env_random64(job->link->links->env));
    offsets_begin_snapshot(job);
}

/* ---- the copy ---- */

/* A cut has leader epochs of its own, so a leader that has not heard of one is not believed. */
static void take_copy_progress(struct link_job *job, const struct image_topic *own, const Skiff__LinkProgress *row)
{
    struct offsets_job *offsets = offsets_of(job);
    struct topic_progress *topic = map_get(&offsets->progress, slice_str(own->name));
    if (!topic) {
        topic = arena_calloc(&job->arena, 1, sizeof *topic + (size_t)own->partition_count * sizeof *topic->partitions);
        topic->id = own->id;
        topic->count = own->partition_count;
        map_put(&offsets->progress, arena_copy(&job->arena, slice_str(own->name)), topic);
    }
    if (!uuid_equal(topic->id, own->id) || row->index < 0 || row->index >= topic->count) return;
    if (row->leader_epoch != own->partitions[row->index].leader_epoch) return;
    topic->partitions[row->index] =
        (struct partition_progress){.is_known = true,
                                    .state = (enum link_state)row->state,
                                    .fault = (enum link_fault)row->fault,
                                    .start = row->log_start,
                                    .end = row->log_end,
                                    .high_watermark = row->high_watermark,
                                    .stable_end = row->stable_end,
                                    .bytes = row->whole_bytes,
                                    .confirmed_us = row->confirmed_ms < 0 ? -1 : offsets->polled_us - row->confirmed_ms * 1000};
}

static void request_copy_progress(struct link_job *job, int32_t broker_id, uint32_t shard);

static void on_copy_progress(struct link_job *job, void *context, const void *message)
{
    const struct describe_cluster_response *response = message;
    const int32_t *first_of = context; /* the broker, if this is its first shard */
    if (!link_job_check(job, response->error_code, "a request to another broker here", SLICE_NULL)) return;
    LOCAL_ARENA(arena, SIZE_MAX);
    const Skiff__LinkAnswer *answer = pb_unpack_in(&arena, &skiff__link_answer__descriptor, response->skiff_link);
    for (size_t t = 0; answer && t < answer->n_topics; t++) {
        const struct image_topic *own = image_topic_by_name(job->link->links->options.image, slice_str(answer->topics[t]->name));
        for (size_t p = 0; own && p < answer->topics[t]->n_partitions; p++) take_copy_progress(job, own, answer->topics[t]->partitions[p]);
    }
    for (uint32_t shard = 1; answer && first_of && shard < answer->shard_count; shard++) request_copy_progress(job, *first_of, shard);
}

static void request_copy_progress(struct link_job *job, int32_t broker_id, uint32_t shard)
{
    Skiff__LinkQuery query;
    skiff__link_query__init(&query);
    struct describe_cluster_request request;
    int32_t *first_of = shard == 0 ? arena_alloc(&job->arena, sizeof *first_of) : NULL;
    if (first_of) *first_of = broker_id;
    query.name = job->link->options->name;
    CODEC_INIT(describe_cluster_request, &request);
    request.skiff_link = pb_pack_in(&job->arena, &query.base);
    request.skiff_shard = (int32_t)shard;
    link_job_call_own(job, broker_id, PRIVATE_API_QUERY_LINKS, 0, &request, on_copy_progress, first_of);
}

/* Offsets may pass a slow topic over only if a failover will know that, and can set them back. */
static void choose_snapshot(struct offsets_job *offsets)
{
    const struct link *link = offsets->job.link;
    struct snapshot_rules rules = {link_now_us(link), !offsets->is_too_large, .is_urgent = offsets->is_urgent};
    if (offsets->hurry) {
        rules.patterns = offsets->hurry->patterns;
        rules.pattern_count = offsets->hurry->n_patterns;
    }
    offsets->choice = snapshots_choose(&offsets->snapshots, &offsets->progress, &rules);
}

static void list_passed_topics(struct offsets_job *offsets)
{
    const struct snapshot *chosen = offsets->choice.offsets;
    offsets->ahead = PB_NEW(&offsets->job.arena, link_ahead);
    offsets->ahead->generation = offsets->generation;
    if (!chosen) return;
    MAP_FOR_EACH (&chosen->topics, const struct snapshot_topic, topic)
        if (snapshot_find_unfit(chosen, topic, &offsets->progress) >= 0) PB_ADD(&offsets->job.arena, offsets->ahead, topics, topic->name);
}

static void await_source_ends(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    const struct image *image = job->link->links->options.image;
    const struct image_broker *broker = NULL;
    int64_t waited_us = link_now_us(job->link) - job->step_us;
    offsets->is_too_large = newest_snapshot(offsets)->moment.n > LINK_MOMENT_BYTES_MAX;
    if (waited_us > 0) choose_snapshot(offsets);
    if (waited_us > 0 &&
        (offsets->choice.offsets == newest_snapshot(offsets) || waited_us > (offsets->is_urgent ? AWAIT_URGENT_US : AWAIT_US))) {
        list_passed_topics(offsets);
        return;
    }
    offsets->polled_us = link_now_us(job->link);
    link_job_repeat(job);
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));)
        if (!broker->fenced) request_copy_progress(job, broker->id, 0);
}

/* ---- deletions ---- */

/* A later round repeats what has failed. */
static void ignore_deletion(struct link_job *, void *, const void *) {}

static void follow_log_starts(struct link_job *job)
{
    const struct offsets_job *offsets = offsets_of(job);
    if (!offsets->stored) return;
    MAP_FOR_EACH (&offsets->stored->topics, const struct snapshot_topic, topic) {
        const struct topic_progress *copy = map_get(&offsets->progress, slice_str(topic->name));
        const struct link_topic *linked = map_get(&job->link->topics, slice_str(topic->name));
        for (int32_t i = 0; copy && linked && !linked->linked->has_ended && i < min_i32(topic->count, copy->count); i++) {
            if (topic->starts[i] <= copy->partitions[i].start) continue;
            const struct image_partition *own = image_partition_get(job->link->links->options.image, topic->id, i);
            struct delete_records_request_partitions partition = {.partition_index = i, .offset = topic->starts[i]};
            struct delete_records_request_topics entry = {.name = slice_str(topic->name), .partitions = &partition, .partitions_count = 1};
            struct delete_records_request request = {.topics = &entry, .topics_count = 1};
            if (own && own->leader != NO_LEADER)
                link_job_call_own(job, own->leader, API_DELETE_RECORDS, 0, &request, ignore_deletion, NULL);
        }
    }
}

static bool is_empty_and_replaced(const struct link_topic *topic, const struct topic_progress *copy)
{
    if (!copy || !uuid_equal(copy->id, topic->id) || copy->count < topic->partition_count || topic->linked->has_ended) return false;
    for (const struct partition_progress *part = copy->partitions; part < copy->partitions + copy->count; part++)
        if (!part->is_known || part->fault != LINK_TOPIC_REPLACED || part->start < part->end) return false;
    return true;
}

/* A copy without records has nothing to protect, so it makes room for the source's new topic, which may have fewer partitions. Its
 * deletion also removes the groups' offsets in it. It waits until no moment needs the copy. */
static void drop_replaced_copies(struct link_job *job)
{
    const struct link *link = job->link;
    const struct offsets_job *offsets = offsets_of(job);
    if (!offsets->stored) return;
    MAP_FOR_EACH (&offsets->stored->topics, const struct snapshot_topic, taken) {
        const struct link_topic *topic = taken->role == SNAPSHOT_DELETED ? map_get(&link->topics, slice_str(taken->name)) : NULL;
        if (!topic || !is_empty_and_replaced(topic, map_get(&offsets->progress, slice_str(taken->name)))) continue;
        env_mark(link->links->env, "a link deleted an empty copy");
        log_line(env_logger(link->links->env), LOG_INFO, "link", "%s: the source has made topic %s again, so its empty copy is replaced",
                 link->options->name, topic->name);
        struct delete_topics_request request = {
            .topics = &(struct delete_topics_request_topics){.topic_id = topic->id}, .topics_count = 1, .timeout_ms = LINK_OWN_CALL_MS};
        link_job_call_own(job, link->links->node_id, API_DELETE_TOPICS, DELETE_TOPICS_VERSION, &request, ignore_deletion, NULL);
    }
}

/* ---- the end ---- */

/* Names a topic that holds the newest snapshot back. */
static void explain_wait(struct offsets_job *offsets)
{
    const struct snapshot *newest = newest_snapshot(offsets);
    char *text = offsets->job.problem;
    MAP_FOR_EACH (&newest->topics, const struct snapshot_topic, topic) {
        const struct topic_progress *copy = map_get(&offsets->progress, slice_str(topic->name));
        int32_t i = snapshot_find_unfit(newest, topic, &offsets->progress);
        const struct partition_progress *part = copy && i >= 0 && i < copy->count ? &copy->partitions[i] : NULL;
        if (i < 0) continue;
        if (topic->role == SNAPSHOT_LACKING)
            (void)snprintf(text, LINK_PROBLEM_MAX, "they wait until topic %s has all its partitions here", topic->name);
        else if (topic->role == SNAPSHOT_DELETED)
            (void)snprintf(text, LINK_PROBLEM_MAX, "they wait for topic %s, which the source does not list", topic->name);
        else if (part && part->state != LINK_COPYING)
            (void)snprintf(text, LINK_PROBLEM_MAX, "they wait for %s-%d, which is %s", topic->name, i, link_state_name(part->state));
        else if (topic->ends[i] < 0)
            (void)snprintf(text, LINK_PROBLEM_MAX, "they wait for %s-%d, whose end the source does not tell", topic->name, i);
        else
            (void)snprintf(text, LINK_PROBLEM_MAX, "they wait until %s-%d is copied and stable up to offset %lld", topic->name, i,
                           (long long)topic->ends[i]);
        return;
    }
}

static void end_offsets_round(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    const struct snapshot *chosen = offsets->choice.offsets;
    bool is_newest = chosen == newest_snapshot(offsets);
    bool has_advanced = chosen && (!offsets->has_copied || chosen->read_us > offsets->snapshots.committed_us);
    offsets->is_copy_exact = is_newest && offsets->is_urgent;
    if (chosen) {
        offsets->has_copied = true;
        if (offsets->old_offsets == OLD_OFFSETS_UNMARKED) offsets->old_offsets = OLD_OFFSETS_MARKED;
        pb_free(offsets->passed);
        offsets->passed = pb_clone(&offsets->ahead->base);
    }
    if (offsets->is_too_large)
        link_job_note(job, arena_printf(&job->arena,
                                        "offsets and log ends take more than %d bytes, so a slow topic holds all offsets back, and "
                                        "`failover --exact` is not possible",
                                        LINK_MOMENT_BYTES_MAX));
    snapshots_on_committed(&offsets->snapshots, offsets->choice);
    link_job_publish(job);
    if (!has_advanced && offsets_job_age_us(offsets) > LATE_US) explain_wait(offsets);
}

/* ---- life ---- */

struct offsets_job *offsets_job_create(struct link *link)
{
    static link_step_fn *const steps[] = {await_linked_topics,       link_job_await_metadata,   begin_offsets_round,
                                          offsets_read_groups,       offsets_list_transactions, offsets_list_ends,
                                          offsets_read_groups_again, offsets_read_assignments,  link_job_await_metadata,
                                          offsets_end_snapshot,      await_source_ends,         offsets_note_choice,
                                          offsets_commit_chosen,     offsets_commit_starts,     offsets_note_commit,
                                          follow_log_starts,         drop_replaced_copies,      offsets_count_lacks,
                                          offsets_keep_lacks,        end_offsets_round,         NULL};
    struct offsets_job *offsets = mem_alloc(sizeof *offsets);
    offsets->job = (struct link_job){.link = link, .subject = "group offsets", .steps = steps, .interval_us = OFFSETS_INTERVAL_US};
    offsets->began_us = offsets->exact_reached_us = link_now_us(link);
    offsets->exact_read_us = offsets->began_us - MOMENT_INTERVAL_US;
    map_init(&offsets->groups, env_random64(link->links->env));
    link_job_start(&offsets->job);
    return offsets;
}

void offsets_job_destroy(struct offsets_job *job)
{
    link_job_stop(&job->job);
    MAP_FOR_EACH (&job->groups, struct link_group, group) offsets_forget_group(job, group);
    snapshots_clear(&job->snapshots);
    snapshot_destroy(job->taken);
    pb_free(job->hurry);
    pb_free(job->passed);
    pb_free(job->lacks);
    map_deinit(&job->groups);
    map_deinit(&job->places);
    map_deinit(&job->progress);
    mem_free(job);
}

void offsets_job_hurry(struct offsets_job *job, const Skiff__LinkQuery *query)
{
    pb_free(job->hurry);
    job->hurry = pb_clone(&query->base);
    link_job_hurry(&job->job);
}

int64_t offsets_job_age_us(const struct offsets_job *job)
{
    return link_now_us(job->job.link) - (job->has_copied ? job->snapshots.committed_us : job->began_us);
}

void offsets_job_describe(const struct offsets_job *job, const Skiff__LinkQuery *query, struct arena *arena, Skiff__LinkSyncStatus *status)
{
    link_job_describe(&job->job, arena, status);
    status->offsets_age_ms = job->has_copied ? offsets_job_age_us(job) / 1000 + 1 : -1;
    status->are_offsets_exact = job->is_copy_exact;
    if (job->lacks) {
        status->lacking_records = job->lacks->lacking_records;
        status->lacks = job->lacks->lacks;
        status->n_lacks = job->lacks->n_lacks;
    }
    for (size_t i = 0; job->passed && i < job->passed->n_topics; i++)
        if (query->n_patterns == 0 || link_patterns_match(query->patterns, query->n_patterns, slice_str(job->passed->topics[i])))
            status->are_offsets_exact = false;
}
