#include "broker/link/link_job_internal.h"

#include "common/checked.h"
#include "common/mem.h"
#include "proto/codec_build.h"

#include <stdarg.h>
#include <stdio.h>

#define REPEAT_US_MIN       10000
#define REPEAT_US_MAX       1000000
#define REST_FACTOR         5 /* a round with many topics or groups rests so many times as long as its requests took */
#define REST_US_MAX         30000000
#define HURRY_US            1000000
#define METADATA_WAIT_US    3000000
#define PROOF_TOPICS_MAX    16 /* several, so that one offline or deleted partition does not hold up a round */
#define SURE_LEADER_VERSION 10 /* of ListOffsets */

struct link_job_call {
    struct list_node node;
    struct link_job *job;
    link_response_fn *handle;
    void *context;
    int32_t broker_id;
    struct source_call source;
    struct peer_call own;
};

struct checked_broker {
    int32_t id;
    struct checked_broker *next;
};

static void wake_link_job(struct link_job *job, int64_t after_us)
{
    env_timer_set(job->link->links->env, &job->timer, link_now_us(job->link) + after_us);
}

/* ---- failures and notes ---- */

void link_job_fail(struct link_job *job, const char *format, ...)
{
    va_list arguments;
    if (job->has_failed) return;
    job->has_failed = true;
    va_start(arguments, format);
    (void)vsnprintf(job->problem, sizeof job->problem, format, arguments);
    va_end(arguments);
}

bool link_job_check(struct link_job *job, enum kafka_error error, const char *what, struct slice name)
{
    if (error) link_job_fail(job, "%s%.*s: %s", what, SLICE_ARG(name), kafka_error_name(error));
    return !error;
}

void link_job_add_problem(struct link_job *job, struct slice text)
{
    if (job->findings.n_problems < JOB_NOTES_MAX) PB_ADD(&job->arena, &job->findings, problems, arena_text(&job->arena, text));
}

void link_job_note(struct link_job *job, struct slice text)
{
    if (job->findings.n_notes < JOB_NOTES_MAX) PB_ADD(&job->arena, &job->findings, notes, arena_text(&job->arena, text));
}

void link_job_note_error(struct link_job *job, const char *what, enum kafka_error error, struct slice message)
{
    if (error) link_job_note(job, arena_explain(&job->arena, "%s: %s %.*s", what, kafka_error_name(error), QUOTE_ARG(message)));
}

void link_job_publish(struct link_job *job)
{
    *job->problem = '\0';
    pb_free(job->shown);
    job->shown = pb_clone(&job->findings.base);
}

void link_job_describe(const struct link_job *job, struct arena *arena, Skiff__LinkSyncStatus *status)
{
    if (*job->problem) PB_ADD(arena, status, problems, pb_lend(ARENA_TEXT(arena, "%s: %s", job->subject, job->problem)));
    if (!job->shown) return;
    for (size_t i = 0; i < job->shown->n_problems; i++) PB_ADD(arena, status, problems, job->shown->problems[i]);
    for (size_t i = 0; i < job->shown->n_notes; i++) PB_ADD(arena, status, notes, job->shown->notes[i]);
    for (size_t i = 0; i < job->shown->n_active_groups; i++) PB_ADD(arena, status, active_groups, job->shown->active_groups[i]);
    status->source_growth += job->shown->source_growth;
}

/* ---- calls ---- */

static void go_on_with_job(struct link_job *job)
{
    if (job->has_failed || list_is_empty(&job->calls)) wake_link_job(job, job->has_failed ? 0 : job->repeat_us);
}

static void end_job_call(struct link_job_call *call, const void *response)
{
    struct link_job *job = call->job;
    list_remove(&call->node);
    if (!job->has_failed) call->handle(job, call->context, response);
    mem_free(call);
    go_on_with_job(job);
}

static void on_job_source_response(struct source_call *source, struct buf *frame, struct slice body)
{
    struct link_job_call *call = CONTAINER_OF(source, struct link_job_call, source);
    struct link_job *job = call->job;
    const void *response =
        frame ? codec_decode_response(&job->arena, source->api_key, source->api_version, arena_copy(&job->arena, body)) : NULL;
    if (!response) link_job_fail(job, "%s", frame ? "the source's response is malformed" : source_client_problem(job->link->source.client));
    end_job_call(call, response);
}

static void on_job_own_response(struct peer_call *own, const void *response, int64_t)
{
    struct link_job_call *call = CONTAINER_OF(own, struct link_job_call, own);
    if (!response) link_job_fail(call->job, "broker %d here does not answer %s", call->broker_id, api_name(own->api_key));
    end_job_call(call, response);
}

static struct link_job_call *begin_job_call(struct link_job *job, int32_t broker_id, link_response_fn *handle, void *context)
{
    struct link_job_call *call = mem_alloc(sizeof *call);
    *call = (struct link_job_call){.job = job, .handle = handle, .context = context, .broker_id = broker_id};
    list_push_back(&job->calls, &call->node);
    return call;
}

static void send_job_call(struct link_job_call *call, const struct metadata_response_brokers *broker, int16_t api_key, int16_t version_max,
                          const void *request)
{
    const struct link_job *job = call->job;
    call->source =
        (struct source_call){api_key, source_version(link_job_view(job)->versions, api_key, version_max), .done = on_job_source_response};
    source_send(job->link->source.client, &call->source, broker->host, broker->port, request);
}

static void on_broker_proof(struct link_job *job, void *context, const void *message)
{
    const struct list_offsets_response *response = message;
    const struct link_job_call *call = context;
    bool is_proved = false;
    CODEC_EACH (topic, response, topics)
        CODEC_EACH (partition, topic, partitions) is_proved |= partition->error_code == KAFKA_NONE;
    if (is_proved) {
        source_confirm(&call->source, call->broker_id);
        return;
    }
    channel_doubt_peer(source_channel_of(&call->source));
    link_job_fail(job, "broker %d of the source does not serve its partitions: if this lasts, check its advertised address and DNS",
                  call->broker_id);
    (void)source_metadata_is_since(&job->link->source, link_now_us(job->link));
}

/* Returns false if that broker is on the list already. The list begins anew whenever no call is under way. */
static bool add_checked_broker(struct link_job *job, int32_t broker_id)
{
    if (list_is_empty(&job->calls)) job->checked = NULL;
    for (const struct checked_broker *known = job->checked; known; known = known->next)
        if (known->id == broker_id) return false;
    struct checked_broker *added = arena_alloc(&job->arena, sizeof *added);
    *added = (struct checked_broker){.id = broker_id, .next = job->checked};
    job->checked = added;
    return true;
}

/* A list of groups or transactions does not say whose it is, and the wrong broker's would let a promotion leave groups behind. So a new
 * connection first gets a question that only the wanted broker of the source can answer. If that fails, the round ends before it reads
 * other answers. There is no such question for a broker that leads no partition which the link's login may see. */
static void ask_for_broker_proof(struct link_job *job, const struct metadata_response_brokers *broker)
{
    struct list_offsets_request request = {.replica_id = -1};
    if (source_is_confirmed(job->link->source.client, broker->host, broker->port, broker->node_id)) return;
    if (!add_checked_broker(job, broker->node_id)) return;
    CODEC_EACH (topic, link_job_view(job)->metadata, topics)
        CODEC_EACH (partition, topic, partitions) {
            if (partition->leader_id != broker->node_id || request.topics_count == PROOF_TOPICS_MAX) continue;
            list_offsets_add(&job->arena, &request, topic->name, partition->partition_index, partition->leader_epoch,
                             LIST_OFFSETS_EARLIEST);
            break;
        }
    if (request.topics_count == 0) return;
    struct link_job_call *call = begin_job_call(job, broker->node_id, on_broker_proof, NULL);
    call->context = call;
    send_job_call(call, broker, API_LIST_OFFSETS, LINK_LIST_OFFSETS_VERSION, &request);
}

void link_job_call_source(struct link_job *job, int32_t broker_id, int16_t api_key, int16_t version_max, const void *request,
                          link_response_fn *handle, void *context)
{
    const struct metadata_response_brokers *broker = source_broker(link_job_view(job), broker_id);
    if (!broker) {
        link_job_fail(job, "broker %d of the source is down", broker_id);
        return;
    }
    ask_for_broker_proof(job, broker);
    send_job_call(begin_job_call(job, broker_id, handle, context), broker, api_key, version_max, request);
}

void link_job_call_own(struct link_job *job, int32_t broker_id, int16_t api_key, int16_t version, const void *request,
                       link_response_fn *handle, void *context)
{
    struct link_job_call *call = begin_job_call(job, broker_id, handle, context);
    call->own = (struct peer_call){api_key, version, .timeout_ms = LINK_OWN_CALL_MS, .done = on_job_own_response};
    if (!peer_send(job->link->links->peers, &call->own, broker_id, request)) on_job_own_response(&call->own, NULL, 0);
}

int32_t link_job_any_broker(const struct link_job *job)
{
    const struct metadata_response *metadata = link_job_view(job)->metadata;
    return metadata->brokers[env_random64(job->link->links->env) % (uint64_t)metadata->brokers_count].node_id;
}

/* ---- shared steps ---- */

void link_job_repeat(struct link_job *job)
{
    job->repeat_us = min_i64(max_i64((link_now_us(job->link) - job->step_us) / 4, REPEAT_US_MIN), REPEAT_US_MAX);
}

void link_job_await_metadata(struct link_job *job)
{
    struct source_metadata *source = &job->link->source;
    if (source_metadata_is_since(source, job->step_us)) return;
    if (*source->problem && link_now_us(job->link) - job->step_us > METADATA_WAIT_US) link_job_fail(job, "%s", source->problem);
    link_job_repeat(job);
}

void link_job_list_offsets(struct link_job *job, bool (*is_wanted)(const struct link_topic *topic), int64_t timestamp,
                           link_response_fn *handle)
{
    const struct source_view *view = link_job_view(job);
    const struct metadata_response_brokers *brokers = view->metadata->brokers;
    struct list_offsets_request *requests = CODEC_NEW(&job->arena, list_offsets_request, (size_t)view->metadata->brokers_count);
    MAP_FOR_EACH (&job->link->topics, const struct link_topic, topic) {
        const struct metadata_response_topics *source = source_topic(view, slice_str(topic->name));
        if (!source || !is_wanted(topic)) continue;
        CODEC_EACH (partition, source, partitions) {
            const struct metadata_response_brokers *leader = source_broker(view, partition->leader_id);
            if (leader)
                list_offsets_add(&job->arena, &requests[leader - brokers], source->name, partition->partition_index,
                                 partition->leader_epoch, timestamp);
        }
    }
    for (int32_t i = 0; i < view->metadata->brokers_count; i++) {
        requests[i].replica_id = DEBUGGING_CONSUMER; /* gets the log end, which includes what was acknowledged with acks=1 */
        requests[i].needs_sure_leader = true;
        int16_t version = job->link->options->is_skiff ? SURE_LEADER_VERSION : LINK_LIST_OFFSETS_VERSION;
        if (requests[i].topics_count > 0)
            link_job_call_source(job, brokers[i].node_id, API_LIST_OFFSETS, version, &requests[i], handle, NULL);
    }
}

/* ---- rounds ---- */

static void clear_job_round(struct link_job *job)
{
    for (struct list_node *node; (node = list_pop_front(&job->calls));) {
        struct link_job_call *call = CONTAINER_OF(node, struct link_job_call, node);
        source_cancel(&call->source);
        peer_cancel(&call->own);
        mem_free(call);
    }
    job->checked = NULL;
    arena_deinit(&job->arena);
    arena_init(&job->arena, SIZE_MAX);
    skiff__link_sync_status__init(&job->findings);
    job->is_resting = true;
    job->has_failed = false;
}

static void end_job_round(struct link_job *job, int64_t now_us)
{
    int64_t rest_us = job->interval_us;
    if (!job->has_failed) rest_us = min_i64(max_i64(rest_us, REST_FACTOR * (now_us - job->round_us - job->waited_us)), REST_US_MAX);
    clear_job_round(job);
    wake_link_job(job, now_us < job->hurry_until_us ? REPEAT_US_MIN : rest_us);
}

static void on_link_job_timer(struct env_timer *timer, int64_t now_us)
{
    struct link_job *job = CONTAINER_OF(timer, struct link_job, timer);
    job->waited_us += job->repeat_us;
    if (job->is_resting) {
        job->is_resting = false;
        job->step = 0;
        job->waited_us = 0;
        job->round_us = job->step_us = now_us;
    } else if (!job->repeat_us) {
        job->step++;
        job->step_us = now_us;
    }
    job->repeat_us = 0;
    if (job->has_failed || !job->steps[job->step]) {
        end_job_round(job, now_us);
        return;
    }
    job->steps[job->step](job);
    go_on_with_job(job);
}

void link_job_hurry(struct link_job *job)
{
    if (job->is_resting && link_now_us(job->link) >= job->hurry_until_us) wake_link_job(job, 0);
    job->hurry_until_us = link_now_us(job->link) + HURRY_US;
}

void link_job_start(struct link_job *job)
{
    list_init(&job->calls);
    clear_job_round(job);
    env_timer_init(&job->timer, on_link_job_timer);
    wake_link_job(job, 0);
}

void link_job_stop(struct link_job *job)
{
    clear_job_round(job);
    pb_free(job->shown);
    env_timer_clear(job->link->links->env, &job->timer);
}
