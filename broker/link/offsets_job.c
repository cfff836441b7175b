/* X-OFFSETS. A round reads the source's group offsets, then its log ends. It commits those offsets here only when every linked partition
 * is stable up to these ends. So no input counts as done whose output is missing. Log starts follow at the same moment, because
 * Kafka Streams deletes input that it has committed. */
#include "broker/link/link_groups_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"
#include "controller/metadata/features.h"
#include "proto/private_api.h"

#include <stdio.h>

#define OFFSETS_INTERVAL_US 1000000
#define STALL_US            5000000 /* then the round begins again: the source may have cut its log */

struct awaited_partition {
    int64_t start, end; /* at the source; end -1: not listed */
    int64_t own_start, stable_end;
    bool is_reached;
};

struct awaited_topic {
    char *name;
    struct uuid id;
    int32_t count;
    struct awaited_partition partitions[];
};

struct offsets_job {
    struct link_job job;
    struct link_groups groups;
    int64_t copied_us; /* when the last complete round began, or the job */
    bool has_copied, is_copy_exact;
    /* Of this round. */
    struct map awaited;
    int64_t read_us, polled_us, progress_us;
};

static struct offsets_job *offsets_of(struct link_job *job) { return CONTAINER_OF(job, struct offsets_job, job); }
static bool is_still_linked(const struct link_topic *topic) { return !topic->linked->has_ended; }

static bool follows_log_start(const struct link_topic *topic)
{
    return is_still_linked(topic) && (topic->link->options->follows_start || str_ends_with(topic->name, "-repartition"));
}

static bool has_work(const struct link *link)
{
    MAP_FOR_EACH (&link->topics, const struct link_topic, topic)
        if (is_still_linked(topic)) return true;
    return false;
}

static struct awaited_partition *find_awaited(struct link_job *job, struct slice name, int32_t index)
{
    struct awaited_topic *topic = map_get(&offsets_of(job)->awaited, name);
    return topic && index >= 0 && index < topic->count ? &topic->partitions[index] : NULL;
}

/* ---- the source ---- */

static void await_linked_topics(struct link_job *job)
{
    if (has_work(job->link)) return;
    offsets_of(job)->copied_us = link_now_us(job->link);
    offsets_of(job)->has_copied = false;
    link_job_publish(job);
    link_job_repeat(job);
}

static void take_source_offsets(struct link_job *job, const struct list_offsets_response *response, bool is_start)
{
    CODEC_EACH (topic, response, topics)
        CODEC_EACH (listed, topic, partitions) {
            struct awaited_partition *awaited = find_awaited(job, topic->name, listed->partition_index);
            if (awaited && link_job_check(job, listed->error_code, "the source's topic ", topic->name))
                *(is_start ? &awaited->start : &awaited->end) = listed->offset;
        }
}

static void on_source_starts(struct link_job *job, void *context, const void *response)
{
    (void)context;
    take_source_offsets(job, response, true);
}

static void on_source_ends(struct link_job *job, void *context, const void *response)
{
    (void)context;
    take_source_offsets(job, response, false);
}

static void list_starts_and_groups(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    map_deinit(&offsets->awaited);
    map_init(&offsets->awaited, env_random64(job->link->links->env));
    MAP_FOR_EACH (&job->link->topics, const struct link_topic, topic) {
        if (!is_still_linked(topic)) continue;
        struct awaited_topic *awaited =
            arena_alloc(&job->arena, sizeof *awaited + (size_t)topic->partition_count * sizeof *awaited->partitions);
        awaited->name = arena_text(&job->arena, slice_str(topic->name));
        awaited->id = topic->id;
        awaited->count = topic->partition_count;
        map_put(&offsets->awaited, slice_str(awaited->name), awaited);
    }
    offsets->groups.is_exact = link_now_us(job->link) < job->hurry_until_us;
    offsets->read_us = link_now_us(job->link);
    link_job_list_offsets(job, follows_log_start, LIST_OFFSETS_EARLIEST, on_source_starts);
    link_groups_list(&offsets->groups);
}

static void read_source_groups(struct link_job *job) { link_groups_read(&offsets_of(job)->groups); }

/* The output of a pipeline may be in a topic or partition that is newer than our copy. */
static void list_source_ends(struct link_job *job)
{
    const struct link *link = job->link;
    MAP_FOR_EACH (&link_job_view(job)->by_name, const struct metadata_response_topics, source) {
        struct awaited_topic *awaited = map_get(&offsets_of(job)->awaited, source->name);
        const struct link_topic *topic = map_get(&link->topics, source->name);
        if (topic ? !is_still_linked(topic) : !link_wants_topic(link->options, source->name)) continue;
        if (!topic && image_topic_by_name(link->links->options.image, source->name))
            link_job_fail(job, "topic %.*s exists here, and is not a copy: delete it, or use `alter --exclude-topic`",
                          SLICE_ARG(source->name));
        else if (!topic || !awaited || awaited->count < source->partitions_count)
            link_job_fail(job, "they wait until topic %.*s has all its partitions here", SLICE_ARG(source->name));
        else if (!linked_has_source(topic->linked, source->topic_id))
            link_job_fail(job, "they wait for topic %s, which is stuck", topic->name);
        else
            for (int32_t i = 0; i < source->partitions_count; i++) awaited->partitions[i].end = -1;
    }
    MAP_FOR_EACH (&offsets_of(job)->awaited, const struct awaited_topic, awaited)
        if (!source_topic(link_job_view(job), slice_str(awaited->name)))
            link_job_fail(job, "they wait for topic %s, which the source does not list", awaited->name);
    link_job_list_offsets(job, is_still_linked, LIST_OFFSETS_LATEST, on_source_ends);
}

/* ---- the copy ---- */

/* An offset counts only if the source has confirmed the copy's history since the ends were read. */
static void take_copy_progress(struct link_job *job, const char *topic, const Skiff__LinkProgress *row)
{
    struct offsets_job *offsets = offsets_of(job);
    struct awaited_partition *awaited = find_awaited(job, slice_str(topic), row->index);
    if (!awaited || awaited->is_reached) return;
    if (row->state != LINK_COPYING)
        link_job_fail(job, "they wait for %s-%d, which is %s", topic, row->index, link_state_name((enum link_state)row->state));
    if (row->stable_end > awaited->stable_end) offsets->progress_us = link_now_us(job->link);
    bool is_confirmed = row->confirmed_ms >= 0 && row->confirmed_ms * 1000 <= offsets->polled_us - job->step_us;
    awaited->stable_end = row->stable_end;
    awaited->own_start = row->log_start;
    awaited->is_reached = awaited->end >= 0 && row->stable_end >= awaited->end && is_confirmed;
}

static void request_copy_progress(struct link_job *job, int32_t broker_id, uint32_t shard);

static void on_copy_progress(struct link_job *job, void *context, const void *message)
{
    const struct describe_cluster_response *response = message;
    const int32_t *first_of = context; /* the broker, if this is its first shard */
    struct arena arena;
    if (!link_job_check(job, response->error_code, "a request to another broker here", SLICE_NULL)) return;
    arena_init(&arena, SIZE_MAX);
    const Skiff__LinkAnswer *answer = pb_unpack_in(&arena, &skiff__link_answer__descriptor, response->skiff_link);
    for (size_t t = 0; answer && t < answer->n_topics; t++)
        for (size_t p = 0; p < answer->topics[t]->n_partitions; p++)
            take_copy_progress(job, answer->topics[t]->name, answer->topics[t]->partitions[p]);
    for (uint32_t shard = 1; answer && first_of && shard < answer->shard_count; shard++) request_copy_progress(job, *first_of, shard);
    arena_deinit(&arena);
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
    int16_t key = feature_key_between_nodes(job->link->links->options.image, PRIVATE_API_QUERY_LINKS);
    link_job_call_own(job, broker_id, key, 0, &request, on_copy_progress, first_of);
}

/* Returns whether all are reached. Otherwise `text` names one that is not. */
static bool are_ends_reached(const struct offsets_job *offsets, char text[static LINK_PROBLEM_MAX])
{
    MAP_FOR_EACH (&offsets->awaited, const struct awaited_topic, topic)
        for (int32_t i = 0; i < topic->count; i++) {
            if (topic->partitions[i].is_reached) continue;
            (void)snprintf(text, LINK_PROBLEM_MAX, "they wait until %s-%d is copied and stable up to offset %lld", topic->name, i,
                           (long long)topic->partitions[i].end);
            return false;
        }
    return true;
}

static void await_source_ends(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    const struct image *image = job->link->links->options.image;
    const struct image_broker *broker = NULL;
    char why[LINK_PROBLEM_MAX];
    if (are_ends_reached(offsets, why) || MUTANT("link_commits_offsets_early")) return;
    offsets->polled_us = link_now_us(job->link);
    if (offsets->polled_us - job->step_us > STALL_US) memcpy(job->problem, why, sizeof why);
    if (offsets->polled_us - max_i64(offsets->progress_us, job->step_us) > STALL_US) link_job_fail(job, "%s", why);
    link_job_repeat(job);
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));)
        if (!broker->fenced) request_copy_progress(job, broker->id, 0);
}

static void commit_source_groups(struct link_job *job)
{
    MAP_FOR_EACH (&job->link->topics, const struct link_topic, topic) {
        const struct awaited_topic *awaited = map_get(&offsets_of(job)->awaited, slice_str(topic->name));
        if (is_still_linked(topic) && (!awaited || !uuid_equal(awaited->id, topic->id))) link_job_fail(job, "topic %s is new", topic->name);
    }
    if (!job->has_failed) link_groups_commit(&offsets_of(job)->groups);
}

/* The next round repeats what has failed. */
static void ignore_deletion(struct link_job *job, void *context, const void *response) { (void)job, (void)context, (void)response; }

static void follow_log_starts(struct link_job *job)
{
    MAP_FOR_EACH (&offsets_of(job)->awaited, const struct awaited_topic, topic)
        for (int32_t i = 0; i < topic->count; i++) {
            if (topic->partitions[i].start <= topic->partitions[i].own_start) continue;
            const struct image_partition *own = image_partition_get(job->link->links->options.image, topic->id, i);
            struct delete_records_request_partitions partition = {.partition_index = i, .offset = topic->partitions[i].start};
            struct delete_records_request_topics entry = {.name = slice_str(topic->name), .partitions = &partition, .partitions_count = 1};
            struct delete_records_request request = {.topics = &entry, .topics_count = 1};
            if (own && own->leader != NO_LEADER)
                link_job_call_own(job, own->leader, API_DELETE_RECORDS, 0, &request, ignore_deletion, NULL);
        }
}

static void end_offsets_round(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    offsets->copied_us = offsets->read_us;
    offsets->has_copied = true;
    offsets->is_copy_exact = offsets->groups.is_exact;
    link_job_publish(job);
}

/* ---- life ---- */

struct offsets_job *offsets_job_create(struct link *link)
{
    static link_step_fn *const steps[] = {await_linked_topics,
                                          link_job_await_metadata,
                                          list_starts_and_groups,
                                          read_source_groups,
                                          link_job_await_metadata,
                                          list_source_ends,
                                          await_source_ends,
                                          commit_source_groups,
                                          follow_log_starts,
                                          end_offsets_round,
                                          NULL};
    struct offsets_job *offsets = mem_alloc(sizeof *offsets);
    offsets->job = (struct link_job){.link = link, .subject = "group offsets", .steps = steps, .interval_us = OFFSETS_INTERVAL_US};
    offsets->groups.job = &offsets->job;
    offsets->copied_us = link_now_us(link);
    map_init(&offsets->groups.known, env_random64(link->links->env));
    link_job_start(&offsets->job);
    return offsets;
}

void offsets_job_destroy(struct offsets_job *job)
{
    link_job_stop(&job->job);
    link_groups_deinit(&job->groups);
    map_deinit(&job->awaited);
    mem_free(job);
}

void offsets_job_hurry(struct offsets_job *job) { link_job_hurry(&job->job); }
int64_t offsets_job_age_us(const struct offsets_job *job) { return link_now_us(job->job.link) - job->copied_us; }

void offsets_job_describe(const struct offsets_job *job, struct arena *arena, Skiff__LinkSyncStatus *status)
{
    link_job_describe(&job->job, arena, status);
    status->offsets_age_ms = job->has_copied ? offsets_job_age_us(job) / 1000 + 1 : -1;
    status->are_offsets_exact = job->is_copy_exact;
}
