/* OffsetCommit and TxnOffsetCommit. The coordinator gets only the partitions that exist, and the answer has all of them in the order of the
 * client's request. A TxnOffsetCommit becomes an OffsetCommit with a producer, once the transaction's coordinator has confirmed that it
 * will send a marker to the group's partition (broker/replication/replica_txn.h). */
#include "broker/handlers/group_call.h"

#include "broker/cluster/dynamic_config.h"
#include "broker/coordinators/transactions/txn_verify.h"
#include "broker/handlers/faults.h"
#include "common/assert.h"
#include "common/mutant.h"
#include "proto/offset_origin.h"

#define TOPIC_IDS_FROM 10 /* OffsetCommit */
#define LOADING_FROM   2  /* TxnOffsetCommit: earlier clients give up on COORDINATOR_LOAD_IN_PROGRESS (KAFKA-7296) */
#define TXN_V2_FROM    5  /* TxnOffsetCommit: no AddOffsetsToTxn has come before */

/* ---- OffsetCommit -------------------------------------------------------------------------------------------------- */

struct commit_context {
    const struct offset_commit_request *request;
    struct offset_commit_request known; /* topics and partitions that exist */
    struct offset_place *places;        /* of each topic of the request */
};

/* Merges the coordinator's results with errors for the partitions that it was not asked about. */
static struct offset_commit_response_topics answer_topic(struct call *call, const struct offset_commit_request_topics *from,
                                                         const struct offset_place *place, const struct offset_commit_response *answer)
{
    struct offset_commit_response_topics to = {.name = from->name, .topic_id = from->topic_id, .partitions_count = from->partitions_count};
    const struct offset_commit_response_partitions *next = place->known >= 0 ? answer->topics[place->known].partitions : NULL;
    to.partitions = arena_calloc(&call->arena, (size_t)from->partitions_count, sizeof *to.partitions);
    for (int32_t i = 0; i < from->partitions_count; i++) {
        if (place->exists[i]) {
            ASSERT(next != NULL);
            to.partitions[i] = *next++;
            continue;
        }
        to.partitions[i] =
            (struct offset_commit_response_partitions){.partition_index = from->partitions[i].partition_index, .error_code = place->error};
    }
    return to;
}

static void answer_commit(struct group_fan *fan)
{
    struct call *call = fan->call;
    const struct commit_context *context = fan->context;
    const struct offset_commit_request *request = context->request;
    const struct offset_commit_response *answer = &fan->items[0].group.request.out.commit;
    struct offset_commit_response response = {.topics_count = request->topics_count};
    response.topics = arena_calloc(&call->arena, (size_t)request->topics_count, sizeof *response.topics);
    for (int32_t i = 0; i < request->topics_count; i++)
        response.topics[i] = answer_topic(call, &request->topics[i], &context->places[i], answer);
    call_respond(call, &response);
}

static void find_known_partitions(struct call *call, struct commit_context *context, const struct offset_commit_request_topics *from,
                                  struct offset_place *place)
{
    const struct image_topic *topic = call->api_version >= TOPIC_IDS_FROM ? image_topic_by_id(call_image(call), from->topic_id)
                                                                          : image_topic_by_name(call_image(call), from->name);
    size_t count = (size_t)from->partitions_count;
    struct offset_commit_request_topics to = *from;
    *place = (struct offset_place){.known = -1, .exists = arena_calloc(&call->arena, count, sizeof(bool))};
    if (!topic && call->api_version >= TOPIC_IDS_FROM)
        place->error = KAFKA_UNKNOWN_TOPIC_ID;
    else if (access_allows(&call->access, ACL_READ, ACL_TOPIC, topic ? slice_make(topic->name, topic->name_size) : from->name))
        place->error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    else
        place->error = KAFKA_TOPIC_AUTHORIZATION_FAILED;
    if (!topic || place->error == KAFKA_TOPIC_AUTHORIZATION_FAILED) return;
    enum kafka_error injected = call_injected_error(call, slice_make(topic->name, topic->name_size));
    if (injected) {
        place->error = injected;
        return;
    }
    to.name = arena_copy(&call->arena, slice_make(topic->name, topic->name_size)); /* the image may change before the answer */
    to.topic_id = topic->id;
    to.partitions = arena_calloc(&call->arena, count, sizeof *to.partitions);
    to.partitions_count = 0;
    for (size_t i = 0; i < count; i++) {
        int32_t index = from->partitions[i].partition_index;
        place->exists[i] = index >= 0 && index < topic->partition_count;
        if (place->exists[i]) to.partitions[to.partitions_count++] = from->partitions[i];
    }
    if (to.partitions_count == 0) return;
    place->known = context->known.topics_count++;
    context->known.topics[place->known] = to;
}

static struct commit_context *find_known_topics(struct call *call, const struct offset_commit_request *request)
{
    struct commit_context *context = arena_alloc(&call->arena, sizeof *context);
    size_t count = (size_t)request->topics_count;
    context->request = request;
    context->known = *request;
    context->known.topics = arena_calloc(&call->arena, count, sizeof *context->known.topics);
    context->known.topics_count = 0;
    context->places = arena_calloc(&call->arena, count, sizeof *context->places);
    for (size_t i = 0; i < count; i++) find_known_partitions(call, context, &request->topics[i], &context->places[i]);
    return context;
}

static enum request_progress refuse_unknown_origin(struct call *call, const struct offset_commit_request *request)
{
    const void *response = call_make_refusal(call, request, KAFKA_INVALID_REQUEST);
    if (!response) return call_refuse_too_much(call);
    call_respond(call, response);
    return REQUEST_DONE;
}

enum request_progress handle_offset_commit(struct call *call, const void *message)
{
    const struct offset_commit_request *request = message;
    int8_t origin = request->skiff_origin;
    /* Without this check, anybody who may read a group could write its offsets while it has members. */
    if (origin && !access_allows_cluster(&call->access, ACL_ALTER)) return call_deny(call, message, ACL_CLUSTER);
    if (origin < OFFSET_FROM_CONSUMER || origin > OFFSET_FROM_OLD_LINK) return refuse_unknown_origin(call, request);
    struct commit_context *context = find_known_topics(call, request);
    context->known.skiff_origin = origin;
    struct group_fan *fan = group_fan_create(call, 1, answer_commit);
    fan->context = context;
    if (context->known.topics_count > 0 || context->request->topics_count == 0)
        group_fan_ask(fan, 0, GROUP_OFFSET_COMMIT, context->request->group_id)->in.commit = &context->known;
    return group_fan_send(fan);
}

/* ---- TxnOffsetCommit ----------------------------------------------------------------------------------------------- */

/* In the call's arena. */
struct txn_commit {
    struct call *call;
    struct offset_commit_request plain;
    struct commit_context *context;
    struct group_call group;
    struct txn_verify verify;
    struct txn_verify_partition verified;
};

static struct offset_commit_request_topics plain_commit_topic(struct call *call, const struct txn_offset_commit_request_topics *from)
{
    struct offset_commit_request_topics to = {.name = from->name, .partitions_count = from->partitions_count};
    to.partitions = arena_calloc(&call->arena, (size_t)from->partitions_count, sizeof *to.partitions);
    for (int32_t i = 0; i < from->partitions_count; i++)
        to.partitions[i] = (struct offset_commit_request_partitions){.partition_index = from->partitions[i].partition_index,
                                                                     .committed_offset = from->partitions[i].committed_offset,
                                                                     .committed_leader_epoch = from->partitions[i].committed_leader_epoch,
                                                                     .committed_metadata = from->partitions[i].committed_metadata};
    return to;
}

static struct offset_commit_request plain_commit_request(struct call *call, const struct txn_offset_commit_request *from)
{
    struct offset_commit_request to = {.group_id = from->group_id,
                                       .generation_id_or_member_epoch = from->generation_id_or_member_epoch,
                                       .member_id = from->member_id,
                                       .group_instance_id = from->group_instance_id,
                                       .retention_time_ms = -1,
                                       .topics_count = from->topics_count};
    to.topics = arena_calloc(&call->arena, (size_t)from->topics_count, sizeof *to.topics);
    for (int32_t i = 0; i < from->topics_count; i++) to.topics[i] = plain_commit_topic(call, &from->topics[i]);
    return to;
}

/* Clients of each version get an error after which they try again. */
static enum kafka_error txn_commit_error(const struct call *call, enum kafka_error error)
{
    if (error == KAFKA_CONCURRENT_TRANSACTIONS && call->api_version < TXN_V2_FROM) error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    if (error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS && call->api_version < LOADING_FROM) error = KAFKA_COORDINATOR_NOT_AVAILABLE;
    return error;
}

static struct txn_offset_commit_response_topics txn_committed_topic(struct call *call, struct offset_commit_response_topics from)
{
    struct txn_offset_commit_response_topics to = {.name = from.name, .partitions_count = from.partitions_count};
    to.partitions = arena_calloc(&call->arena, (size_t)from.partitions_count, sizeof *to.partitions);
    for (int32_t i = 0; i < from.partitions_count; i++) {
        to.partitions[i].partition_index = from.partitions[i].partition_index;
        to.partitions[i].error_code = txn_commit_error(call, from.partitions[i].error_code);
    }
    return to;
}

static void answer_txn_commit(struct group_call *group, int64_t)
{
    const struct txn_commit *commit = CONTAINER_OF(group, struct txn_commit, group);
    struct call *call = commit->call;
    struct txn_offset_commit_response response = {.topics_count = commit->plain.topics_count};
    response.topics = arena_calloc(&call->arena, (size_t)response.topics_count, sizeof *response.topics);
    for (int32_t i = 0; i < response.topics_count; i++)
        response.topics[i] = txn_committed_topic(
            call, answer_topic(call, &commit->plain.topics[i], &commit->context->places[i], &group->request.out.commit));
    group_request_deinit(&group->request);
    call_respond(call, &response);
}

/* Asks the group's coordinator, or answers with `error`. The call may have ended when this returns. */
static void pass_txn_commit_on(struct txn_commit *commit, enum kafka_error error, int64_t now_us)
{
    struct group_request *request = &commit->group.request;
    group_request_init(request, GROUP_OFFSET_COMMIT, commit->call->api_version, commit->plain.group_id);
    request->in.commit = &commit->context->known;
    request->is_transactional = true;
    request->producer_id = commit->group.txn.producer_id;
    commit->group.done = answer_txn_commit;
    if (error) group_request_fail(request, error);
    if (error || commit->context->known.topics_count == 0)
        answer_txn_commit(&commit->group, now_us);
    else
        group_coordinator_send(commit->call->dispatch->groups, &commit->group, now_us);
}

static void on_txn_commit_verified(struct txn_verify *verify, int64_t now_us)
{
    struct txn_commit *commit = CONTAINER_OF(verify, struct txn_commit, verify);
    commit->call->request->on_abandoned = NULL;
    commit->context = find_known_topics(commit->call, &commit->plain); /* a topic may have been deleted meanwhile */
    pass_txn_commit_on(commit, commit->verified.error, now_us);
}

/* The client repeats the commit on a new connection, and may send a newer offset after it. Written later, this one would replace that. */
static void on_txn_commit_abandoned(struct request *request)
{
    struct txn_commit *commit = request->user;
    txn_verify_cancel(&commit->verify);
    call_finish(commit->call);
}

static void verify_txn_commit(struct txn_commit *commit, const struct txn_offset_commit_request *request)
{
    commit->verified.topic = SLICE_LITERAL(OFFSETS_TOPIC);
    commit->verify = (struct txn_verify){.transactional_id = request->transactional_id,
                                         .producer_id = request->producer_id,
                                         .producer_epoch = request->producer_epoch,
                                         .is_adding = commit->call->api_version >= TXN_V2_FROM,
                                         .partitions = &commit->verified,
                                         .partition_count = 1,
                                         .done = on_txn_commit_verified};
    commit->call->request->user = commit;
    commit->call->request->on_abandoned = on_txn_commit_abandoned;
    txn_verify_start(commit->call->dispatch->transactions, &commit->verify);
}

static enum kafka_error guard_txn_commit(struct txn_commit *commit, const struct txn_offset_commit_request *request)
{
    const struct dispatch *dispatch = commit->call->dispatch;
    bool is_v2 = commit->call->api_version >= TXN_V2_FROM;
    struct office_txn *txn = &commit->group.txn;
    *txn = (struct office_txn){
        .producer_id = request->producer_id, .producer_epoch = request->producer_epoch, .transaction_version = is_v2 ? 2 : 0};
    if (request->group_id.n == 0) return KAFKA_INVALID_GROUP_ID;
    if (request->producer_id < 0) return KAFKA_INVALID_PRODUCER_ID_MAPPING;
    if (request->producer_epoch < 0) return KAFKA_INVALID_PRODUCER_EPOCH;
    if (!is_v2 && !dynamic_config_number(dispatch->image, dispatch->config, CONFIG_TRANSACTION_PARTITION_VERIFICATION_ENABLE))
        return KAFKA_NONE;
    return group_coordinator_guard(dispatch->groups, request->group_id, txn, &commit->verified.partition);
}

enum request_progress handle_txn_offset_commit(struct call *call, const void *message)
{
    const struct dispatch *dispatch = call->dispatch;
    const struct txn_offset_commit_request *request = message;
    if (!access_allows(&call->access, ACL_READ, ACL_GROUP, request->group_id)) return call_deny(call, message, ACL_GROUP);
    struct txn_commit *commit = arena_calloc(&call->arena, 1, sizeof *commit);
    commit->call = call;
    commit->plain = plain_commit_request(call, message);
    commit->context = find_known_topics(call, &commit->plain);
    enum kafka_error error = guard_txn_commit(commit, message);
    if (!error && commit->context->known.topics_count > 0 && commit->group.txn.guard.needs_verification && !MUTANT("offsets_unverified"))
        verify_txn_commit(commit, message);
    else
        pass_txn_commit_on(commit, error, env_now_us(dispatch->env));
    /* Blocked, so that no later commit or EndTxn of this connection overtakes it. */
    return dispatch->running ? REQUEST_BLOCKED : REQUEST_DONE;
}
