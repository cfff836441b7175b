/* DescribeShareGroupOffsets. The group's coordinator lists the partitions, the coordinators of their states say where the group stands, and
 * their leaders where the logs end. */
#include "broker/handlers/share_calls.h"

#include "broker/coordinators/share/state_batch.h"
#include "common/checked.h"
#include "proto/api.h"

#define STATES_TIMEOUT_MS    10000
#define ENDS_TIMEOUT_MS      5000
#define LIST_OFFSETS_VERSION 7

/* One ListOffsets, with a topic for each partition. */
struct end_question {
    struct peer_call link;
    struct offsets_exchange *exchange;
    int32_t broker_id;
    size_t *asked, count; /* indexes into the batch */
    struct end_question *next;
};

struct offsets_exchange {
    struct state_batch batch;
    struct call *call;
    struct describe_share_group_offsets_response response;             /* with copies of the request's texts */
    struct describe_share_group_offsets_response_partitions **answers; /* one for each request of the batch */
    size_t capacity, pending;
    struct end_question *questions;
};

/* ---- lags ---- */

static void set_share_lag(struct offsets_exchange *x, size_t i, int64_t end)
{
    const struct share_progress *progress = &x->batch.requests[i].progress;
    x->answers[i]->lag = end > progress->start ? max_i64(end - progress->start - progress->over_count, 0) : 0;
}

/* A leader that does not answer leaves the lag unknown. */
static void on_log_ends(struct peer_call *link, const void *message, int64_t)
{
    const struct end_question *question = CONTAINER_OF(link, struct end_question, link);
    const struct list_offsets_response *response = message;
    struct offsets_exchange *x = question->exchange;
    for (size_t k = 0; response && (size_t)response->topics_count == question->count && k < question->count; k++)
        if (response->topics[k].partitions_count == 1 && !response->topics[k].partitions->error_code)
            set_share_lag(x, question->asked[k], response->topics[k].partitions->offset);
    if (--x->pending == 0) call_respond(x->call, &x->response);
}

static void ask_for_log_ends(struct offsets_exchange *x, struct end_question *question)
{
    struct arena *arena = &x->call->arena;
    struct list_offsets_request request = {
        .replica_id = -1, .topics = arena_calloc(arena, question->count, sizeof *request.topics), .topics_count = (int32_t)question->count};
    struct list_offsets_request_partitions *partitions = arena_calloc(arena, question->count, sizeof *partitions);
    for (size_t k = 0; k < question->count; k++) {
        const struct state_key *key = &x->batch.requests[question->asked[k]].key;
        partitions[k] = (struct list_offsets_request_partitions){
            .partition_index = key->partition, .current_leader_epoch = -1, .timestamp = LIST_OFFSETS_LATEST};
        request.topics[k] =
            (struct list_offsets_request_topics){slice_str(image_topic_by_id(call_image(x->call), key->topic_id)->name), &partitions[k], 1};
    }
    question->link = (struct peer_call){
        .api_key = API_LIST_OFFSETS, .api_version = LIST_OFFSETS_VERSION, .timeout_ms = ENDS_TIMEOUT_MS, .done = on_log_ends};
    x->pending += peer_send(queues_peers(x->call->dispatch->queues), &question->link, question->broker_id, &request);
}

/* This broker asks itself, too, because ListOffsets waits for the flush of records that acks=1 has acknowledged. */
static void find_log_end(struct offsets_exchange *x, size_t i)
{
    const struct state_key *key = &x->batch.requests[i].key;
    const struct image_partition *partition = image_partition_get(call_image(x->call), key->topic_id, key->partition);
    struct end_question *question = x->questions;
    if (!partition) return;
    while (question && question->broker_id != partition->leader) question = question->next;
    if (!question) {
        question = arena_alloc(&x->call->arena, sizeof *question);
        *question = (struct end_question){.exchange = x,
                                          .broker_id = partition->leader,
                                          .asked = arena_calloc(&x->call->arena, x->batch.count, sizeof(size_t)),
                                          .next = x->questions};
        x->questions = question;
    }
    question->asked[question->count++] = i;
}

static void on_log_ends_abandoned(struct request *request)
{
    struct offsets_exchange *x = request->user;
    for (struct end_question *question = x->questions; question; question = question->next) peer_cancel(&question->link);
    call_finish(x->call);
}

/* Until its first acknowledgement a group has no offset to show, as in Kafka. */
static void on_share_summaries(struct state_batch *batch, int64_t)
{
    struct offsets_exchange *x = CONTAINER_OF(batch, struct offsets_exchange, batch);
    struct request *request = x->call->request;
    for (size_t i = 0; i < batch->count; i++) {
        const struct state_request *state = &batch->requests[i];
        bool is_missing = state->error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION || state->error == KAFKA_INVALID_REQUEST;
        x->answers[i]->error_code = is_missing ? KAFKA_NONE : state->error;
        x->answers[i]->error_message = error_text((enum kafka_error)x->answers[i]->error_code);
        if (state->error || state->progress.start == SHARE_UNKNOWN || state->progress.over_count == SHARE_UNKNOWN) continue;
        x->answers[i]->start_offset = state->progress.start;
        x->answers[i]->leader_epoch = state->leader_epoch;
        if (request->user) find_log_end(x, i);
    }
    request->on_abandoned = on_log_ends_abandoned;
    for (struct end_question *question = x->questions; question; question = question->next) ask_for_log_ends(x, question);
    if (x->pending == 0) call_respond(x->call, &x->response);
}

/* The batch cannot be cancelled, so the call ends with it. */
static void on_summaries_abandoned(struct request *request) { request->user = NULL; }

/* ---- the partitions ---- */

/* Returns false if the request names too many. */
static bool add_offsets_topic(struct offsets_exchange *x, struct describe_share_group_offsets_response_groups *group,
                              const struct describe_share_group_offsets_request_topics *asked, bool is_allowed)
{
    struct arena *arena = &x->call->arena;
    const struct image_topic *topic = is_allowed ? image_topic_by_name(call_image(x->call), asked->topic_name) : NULL;
    struct describe_share_group_offsets_response_partitions *to = arena_calloc(arena, (size_t)asked->partitions_count, sizeof *to);
    group->topics[group->topics_count++] = (struct describe_share_group_offsets_response_topics){
        arena_copy(arena, asked->topic_name), topic ? topic->id : (struct uuid){{0}}, to, asked->partitions_count};
    for (int32_t p = 0; p < asked->partitions_count; p++) {
        enum kafka_error error = is_allowed ? KAFKA_NONE : KAFKA_TOPIC_AUTHORIZATION_FAILED;
        to[p] = (struct describe_share_group_offsets_response_partitions){.partition_index = asked->partitions[p],
                                                                          .start_offset = -1,
                                                                          .lag = -1,
                                                                          .error_code = error,
                                                                          .error_message = error_text(error)};
        if (!topic) continue;
        if (x->batch.count == STATE_BATCH_MAX) return false;
        if (x->batch.count == x->capacity) {
            x->capacity = 2 * x->capacity + 16;
            x->batch.requests = call_grow(x->call, x->batch.requests, x->batch.count, x->capacity, sizeof *x->batch.requests);
            x->answers = call_grow(x->call, x->answers, x->batch.count, x->capacity, sizeof(void *));
        }
        x->answers[x->batch.count] = &to[p];
        x->batch.requests[x->batch.count++] =
            (struct state_request){.op = STATE_SUMMARY, .key = {group->group_id, topic->id, asked->partitions[p]}};
    }
    return !call_is_too_much(x->call);
}

static bool add_offsets_group(struct offsets_exchange *x, struct describe_share_group_offsets_request_groups asked,
                              struct describe_share_group_offsets_response_groups *group)
{
    struct call *call = x->call;
    enum kafka_error error = !call_may(call, asked.group_id) ? KAFKA_GROUP_AUTHORIZATION_FAILED
                             : asked.group_id.n == 0         ? KAFKA_INVALID_GROUP_ID
                                                             : KAFKA_NONE;
    const struct group_shard *shard = error ? NULL : group_coordinator_shard(call->dispatch->groups, asked.group_id, &error);
    bool is_all = asked.topics_count < 0;
    *group = (struct describe_share_group_offsets_response_groups){
        .group_id = arena_copy(&call->arena, asked.group_id), .error_code = error, .error_message = error_text(error)};
    if (!shard) return true;
    if (is_all) group_shard_share_topics(shard, &call->arena, &asked);
    group->topics = arena_calloc(&call->arena, (size_t)asked.topics_count, sizeof *group->topics);
    for (int32_t t = 0; t < asked.topics_count; t++) {
        const struct describe_share_group_offsets_request_topics *topic = &asked.topics[t];
        bool is_allowed = (is_all ? access_would_allow : access_allows)(&call->access, ACL_DESCRIBE, ACL_TOPIC, topic->topic_name);
        if ((is_allowed || !is_all) && !add_offsets_topic(x, group, topic, is_allowed)) return false;
    }
    return true;
}

enum request_progress handle_describe_share_group_offsets(struct call *call, const void *message)
{
    const struct describe_share_group_offsets_request *request = message;
    if (!has_share_groups(call)) return refuse_without_share_groups(call, message);
    if (request->groups_count > GROUPS_PER_REQUEST_MAX) return call_refuse_entries(call, GROUPS_PER_REQUEST_MAX);
    struct offsets_exchange *x = arena_alloc(&call->arena, sizeof *x);
    *x = (struct offsets_exchange){.batch = {.timeout_ms = STATES_TIMEOUT_MS, .done = on_share_summaries},
                                   .call = call,
                                   .response.groups_count = request->groups_count};
    x->response.groups = arena_calloc(&call->arena, (size_t)request->groups_count, sizeof *x->response.groups);
    for (int32_t i = 0; i < request->groups_count; i++)
        if (!add_offsets_group(x, request->groups[i], &x->response.groups[i])) return call_refuse_too_much(call);
    if (x->batch.count == 0) {
        call_respond(call, &x->response);
        return REQUEST_DONE;
    }
    call->request->user = x;
    call->request->on_abandoned = on_summaries_abandoned;
    state_batch_start(queues_states(call->dispatch->queues), &x->batch);
    return REQUEST_BLOCKED;
}
