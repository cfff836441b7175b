/* ShareFetch and ShareAcknowledge. Both become one struct share_call (broker/coordinators/share/queues.h), with a part for each partition
 * that is acknowledged or fetched. */
#include "broker/handlers/share_calls.h"

#include "broker/cluster/group_settings.h"
#include "broker/handlers/faults.h"
#include "common/checked.h"
#include "proto/api.h"

#define ACQUIRE_EXACTLY  1 /* share_acquire_mode: record limit (KIP-1206) */
#define CROWDED_PAUSE_MS 1000

struct share_exchange {
    struct share_call share;
    struct call *call;
    struct slice group, client_id; /* in the arena */
    struct map by_target;          /* -> an element of share.parts, while they are collected */
    bool *must_tell;               /* for each part */
    bool may_renew;
    struct endpoints endpoints;
    struct uuid checked_topic; /* the last one whose right was checked, and what came of that */
    enum kafka_error topic_error;
};

/* ---- the answer ---- */

static int32_t share_lock_ms(const struct share_exchange *x)
{
    return group_settings_number(call_image(x->call), x->call->dispatch->config, x->group, GROUP_CONFIG_SHARE_RECORD_LOCK_DURATION_MS);
}

/* Tells the client whom to ask instead (KIP-951). */
static void name_share_leader(struct share_exchange *x, const struct share_part *part, int32_t *id, int32_t *epoch)
{
    const struct image_partition *partition = image_partition_get(call_image(x->call), part->target.topic_id, part->target.partition);
    if (!partition || (part->error != KAFKA_NOT_LEADER_OR_FOLLOWER && part->ack_error != KAFKA_NOT_LEADER_OR_FOLLOWER)) return;
    *id = partition->leader;
    *epoch = partition->leader_epoch;
    endpoints_add(&x->endpoints, partition->leader);
}

#define FILL_SHARE_ENDPOINTS(x, response, type)                                                                                            \
    do {                                                                                                                                   \
        (response)->node_endpoints = arena_calloc(&(x)->call->arena, (x)->endpoints.count, sizeof(struct type));                           \
        for (size_t at = 0; at < (x)->endpoints.count; at++) {                                                                             \
            const struct image_broker *broker = image_broker_get(call_image((x)->call), (x)->endpoints.ids[at]);                           \
            const struct image_listener *listener = call_endpoint((x)->call, broker);                                                      \
            if (listener)                                                                                                                  \
                (response)->node_endpoints[(response)->node_endpoints_count++] = (struct type){                                            \
                    broker->id, slice_str(listener->host), listener->port, *broker->rack ? slice_str(broker->rack) : SLICE_NULL};          \
        }                                                                                                                                  \
    } while (0)

static struct slice share_ack_text(const struct share_part *part)
{
    return part->ack_message && part->ack_error ? slice_str(part->ack_message) : error_text(part->ack_error);
}

static void fill_share_partition(struct share_exchange *x, const struct share_part *part, struct share_fetch_response_partitions *to)
{
    const struct share_progress *acquired = &part->grant.acquired;
    *to = (struct share_fetch_response_partitions){
        .partition_index = part->target.partition,
        .error_code = part->error,
        .error_message = error_text(part->error),
        .acknowledge_error_code = part->ack_error,
        .acknowledge_error_message = share_ack_text(part),
        /* The encoder does not copy the records. This slice only marks their place: on_share_records() returns the real pieces. */
        .records = part->bytes > 0 ? slice_make(part, (size_t)part->bytes) : SLICE_LITERAL(""),
        .acquired_records = arena_calloc(&x->call->arena, acquired->count, sizeof *to->acquired_records),
        .acquired_records_count = (int32_t)acquired->count,
    };
    for (uint32_t i = 0; i < acquired->count; i++)
        to->acquired_records[i] = (struct share_fetch_response_acquired_records){
            acquired->ranges[i].first_offset, acquired->ranges[i].last_offset, acquired->ranges[i].delivery_count};
    name_share_leader(x, part, &to->current_leader.leader_id, &to->current_leader.leader_epoch);
}

static void on_share_records(void *, struct slice token, const struct env_piece **pieces, size_t *count)
{
    const struct share_part *part = (const void *)token.p;
    *pieces = part->pieces;
    *count = part->piece_count;
}

/* Clients keep only one entry for each topic, so its partitions must stand together. Returns the parts that have news, in such an order. */
static const struct share_part **share_parts_by_topic(struct share_exchange *x, size_t *count)
{
    struct topic_parts {
        size_t count, next;
    };
    struct arena *arena = &x->call->arena;
    const struct share_part **sorted = arena_calloc(arena, x->share.part_count, sizeof(struct share_part *));
    LOCAL_MAP(topics, image_seed(call_image(x->call)));
    for (size_t i = 0; i < x->share.part_count; i++) {
        const struct share_part *part = &x->share.parts[i];
        x->must_tell[i] |= part->bytes > 0 || part->error;
        if (!x->must_tell[i]) continue;
        struct topic_parts *topic = map_get(&topics, MAP_KEY(&part->target.topic_id));
        if (!topic) map_put(&topics, MAP_KEY(&part->target.topic_id), topic = arena_calloc(arena, 1, sizeof *topic));
        topic->count++;
    }
    *count = 0;
    MAP_FOR_EACH (&topics, struct topic_parts, topic) {
        topic->next = *count;
        *count += topic->count;
    }
    for (size_t i = 0; i < x->share.part_count; i++)
        if (x->must_tell[i])
            sorted[((struct topic_parts *)map_get(&topics, MAP_KEY(&x->share.parts[i].target.topic_id)))->next++] = &x->share.parts[i];
    return sorted;
}

static void answer_share_fetch(struct share_call *share, int64_t)
{
    struct share_exchange *x = CONTAINER_OF(share, struct share_exchange, share);
    struct call *call = x->call;
    size_t count = 0;
    call_resume(call);
    const struct share_part **parts = share_parts_by_topic(x, &count);
    struct share_fetch_response response = {.acquisition_lock_timeout_ms = share_lock_ms(x),
                                            .responses = arena_calloc(&call->arena, count, sizeof *response.responses)};
    struct share_fetch_response_partitions *partitions = arena_calloc(&call->arena, count, sizeof *partitions);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !uuid_equal(parts[i]->target.topic_id, parts[i - 1]->target.topic_id))
            response.responses[response.responses_count++] =
                (struct share_fetch_response_responses){parts[i]->target.topic_id, &partitions[i], 0};
        response.responses[response.responses_count - 1].partitions_count++;
        fill_share_partition(x, parts[i], &partitions[i]);
    }
    FILL_SHARE_ENDPOINTS(x, &response, share_fetch_response_node_endpoints);
    if (!slice_is_null(x->client_id)) response.throttle_time_ms = call_charge(call, QUOTA_FETCH, x->client_id, share->bytes);
    if (call->watch) fault_watch_review(call, NULL);
    response.throttle_time_ms = max_i32(response.throttle_time_ms, call_throttle(call));
    call_send_pieces(call, &response, on_share_records, NULL);
    share_call_end(share);
    call_end(call);
}

static void answer_share_acknowledge(struct share_call *share, int64_t)
{
    struct share_exchange *x = CONTAINER_OF(share, struct share_exchange, share);
    struct call *call = x->call;
    size_t count = 0;
    const struct share_part **parts = share_parts_by_topic(x, &count);
    struct share_acknowledge_response response = {.acquisition_lock_timeout_ms = share_lock_ms(x),
                                                  .responses = arena_calloc(&call->arena, count, sizeof *response.responses)};
    struct share_acknowledge_response_partitions *to = arena_calloc(&call->arena, count, sizeof *to);
    for (size_t i = 0; i < count; i++, to++) {
        if (i == 0 || !uuid_equal(parts[i]->target.topic_id, parts[i - 1]->target.topic_id))
            response.responses[response.responses_count++] =
                (struct share_acknowledge_response_responses){parts[i]->target.topic_id, to, 0};
        response.responses[response.responses_count - 1].partitions_count++;
        *to = (struct share_acknowledge_response_partitions){
            .partition_index = parts[i]->target.partition, .error_code = parts[i]->ack_error, .error_message = share_ack_text(parts[i])};
        name_share_leader(x, parts[i], &to->current_leader.leader_id, &to->current_leader.leader_epoch);
    }
    FILL_SHARE_ENDPOINTS(x, &response, share_acknowledge_response_node_endpoints);
    share_call_end(share);
    call_respond(call, &response);
}

static void on_share_abandoned(struct request *request)
{
    struct share_exchange *x = request->user;
    share_call_end(&x->share);
    call_finish(x->call);
}

/* ---- the request ---- */

static struct share_exchange *begin_share_exchange(struct call *call, struct slice group, size_t parts_max, bool may_renew)
{
    struct share_exchange *x = arena_alloc(&call->arena, sizeof *x);
    *x = (struct share_exchange){
        .call = call, .group = arena_copy(&call->arena, group), .may_renew = may_renew, .topic_error = KAFKA_UNKNOWN_TOPIC_ID};
    x->share.parts = arena_calloc(&call->arena, parts_max, sizeof *x->share.parts);
    x->must_tell = arena_calloc(&call->arena, parts_max, sizeof *x->must_tell);
    map_init(&x->by_target, image_seed(call_image(call)));
    return x;
}

static enum kafka_error check_share_topic(struct share_exchange *x, struct uuid id)
{
    if (uuid_equal(id, x->checked_topic)) return x->topic_error;
    const struct image_topic *topic = image_topic_by_id(call_image(x->call), id);
    x->checked_topic = id;
    if (!topic) return x->topic_error = KAFKA_UNKNOWN_TOPIC_ID;
    bool is_allowed = access_allows(&x->call->access, ACL_READ, ACL_TOPIC, slice_make(topic->name, topic->name_size));
    return x->topic_error = is_allowed ? KAFKA_NONE : KAFKA_TOPIC_AUTHORIZATION_FAILED;
}

static struct share_part *share_part_for(struct share_exchange *x, struct share_target target, bool must_tell)
{
    struct share_part *part = map_get(&x->by_target, share_target_key(&target));
    if (!part) {
        part = &x->share.parts[x->share.part_count++];
        part->target = target;
        map_put(&x->by_target, share_target_key(&part->target), part);
    }
    x->must_tell[part - x->share.parts] |= must_tell;
    return part;
}

static void take_share_acks(struct share_exchange *x, struct share_target target, const struct share_ack *acks, int32_t count)
{
    struct share_part *part = share_part_for(x, target, true);
    bool is_twice = part->ack_count > 0 || part->ack_error;
    part->ack_error =
        is_twice || !share_acks_are_sound(acks, count, x->may_renew) ? KAFKA_INVALID_REQUEST : check_share_topic(x, target.topic_id);
    if (part->ack_error == KAFKA_INVALID_REQUEST)
        part->ack_message = "A partition is named once. Its batches rise and do not overlap. Each has one type, or one for each offset: "
                            "0 to 3, or with isRenewAck also 4.";
    part->acks = acks;
    part->ack_count = part->ack_error ? 0 : count;
}

/* The two requests have the same fields here, in structs of their own. The body sees the indexes t and p. */
#define EACH_SHARE_PARTITION(request)                                                                                                      \
    for (int32_t t = 0; t < (request)->topics_count; t++)                                                                                  \
        for (int32_t p = 0; p < (request)->topics[t].partitions_count; p++)
#define TAKE_SHARE_ACKS(x, topic, from)                                                                                                    \
    do {                                                                                                                                   \
        struct share_ack *acks = arena_calloc(&(x)->call->arena, (size_t)(from).acknowledgement_batches_count, sizeof *acks);              \
        for (int32_t i = 0; i < (from).acknowledgement_batches_count; i++)                                                                 \
            acks[i] = (struct share_ack){(from).acknowledgement_batches[i].first_offset, (from).acknowledgement_batches[i].last_offset,    \
                                         (from).acknowledgement_batches[i].acknowledge_types,                                              \
                                         (from).acknowledgement_batches[i].acknowledge_types_count};                                       \
        take_share_acks(x, (struct share_target){(topic).topic_id, (from).partition_index}, acks, (from).acknowledgement_batches_count);   \
    } while (0)

static enum request_progress start_share_exchange(struct share_exchange *x, struct share_session *session, int32_t epoch)
{
    struct call *call = x->call;
    map_deinit(&x->by_target);
    call->request->user = x;
    call->request->on_abandoned = on_share_abandoned;
    share_call_start(session, &x->share);
    if (epoch == SHARE_EPOCH_CLOSE) share_session_close(session);
    call_release_frame(call);
    return REQUEST_PARKED;
}

static const char *share_ids_flaw(struct slice group, struct slice member)
{
    if (group.n == 0 || group.n > INT16_MAX) return "Invalid group id in the request.";
    return member.n == 0 || member.n > SHARE_MEMBER_ID_MAX ? "Invalid member id in the request." : NULL;
}

/* Clients ask again at once. */
static enum request_progress refuse_share_session(struct call *call, const void *message, enum kafka_error error, int32_t wait_ms)
{
    if (error == KAFKA_SHARE_SESSION_LIMIT_REACHED && call->request->connection)
        connection_mute(call->request->connection, env_now_us(call->dispatch->env) + min_i64(wait_ms, CROWDED_PAUSE_MS) * 1000);
    return refuse_share_call(call, message, error, SLICE_NULL);
}

static const char *share_fetch_flaw(const struct share_fetch_request *request)
{
    bool has_acks = false;
    EACH_SHARE_PARTITION(request) has_acks |= request->topics[t].partitions[p].acknowledgement_batches_count > 0;
    if (has_acks && request->share_session_epoch == SHARE_EPOCH_OPEN) return "The request that opens a session cannot acknowledge records.";
    if (request->is_renew_ack && (request->max_bytes || request->min_bytes || request->max_records || request->max_wait_ms))
        return "maxBytes, minBytes, maxRecords and maxWaitMs must be 0 if isRenewAck is true.";
    return share_ids_flaw(request->group_id, request->member_id);
}

static bool update_share_session(struct share_session *session, const struct share_fetch_request *request)
{
    EACH_SHARE_PARTITION(request)
    if (!share_session_add(session, (struct share_target){request->topics[t].topic_id, request->topics[t].partitions[p].partition_index}))
        return false;
    for (int32_t t = 0; t < request->forgotten_topics_data_count; t++) {
        const struct share_fetch_request_forgotten_topics_data *topic = &request->forgotten_topics_data[t];
        for (int32_t p = 0; p < topic->partitions_count; p++)
            share_session_forget(session, (struct share_target){topic->topic_id, topic->partitions[p]});
    }
    return true;
}

static void take_share_wish(struct share_exchange *x, const struct share_session *session, const struct share_fetch_request *request)
{
    struct call *call = x->call;
    int64_t bytes = min_i64(request->max_bytes, config_number(call->dispatch->config, CONFIG_FETCH_MAX_BYTES));
    if (call_has_quotas(call)) {
        x->client_id = arena_copy(&call->arena, slice_is_null(call->request->client_id) ? SLICE_LITERAL("") : call->request->client_id);
        bytes = min_i64(bytes, call_quota(call, QUOTA_FETCH, x->client_id));
    }
    x->share.wish = (struct share_wish){.records = request->max_records,
                                        .bytes = bytes,
                                        .lot_size = request->batch_size,
                                        .is_exact = request->share_acquire_mode == ACQUIRE_EXACTLY};
    x->share.min_bytes = min_i64(request->min_bytes, bytes);
    x->share.max_wait_ms = request->max_wait_ms;
    MAP_FOR_EACH (share_session_entries(session), struct session_entry, entry) {
        struct share_part *part = share_part_for(x, entry->target, entry->must_tell);
        entry->must_tell = false;
        part->error = check_share_topic(x, entry->target.topic_id);
        if (!part->error) part->entry = entry;
    }
}

enum request_progress handle_share_fetch(struct call *call, const void *message)
{
    const struct share_fetch_request *request = message;
    const char *flaw = share_fetch_flaw(request);
    int32_t epoch = request->share_session_epoch;
    enum kafka_error error = KAFKA_NONE;
    size_t count = 0;
    if (!has_share_groups(call)) return refuse_without_share_groups(call, message);
    if (flaw) return refuse_share_call(call, message, KAFKA_INVALID_REQUEST, slice_str(flaw));
    EACH_SHARE_PARTITION(request) count++;
    if (!call_has_room(call, count, 2 * sizeof(struct share_part))) return call_refuse_too_much(call);
    struct share_session *session = share_session_enter(call->dispatch->queues, request->group_id, request->member_id, epoch,
                                                        request_origin(call->request).tag, request_origin(call->request).principal, &error);
    if (session && epoch != SHARE_EPOCH_CLOSE && !update_share_session(session, request)) {
        share_session_close(session);
        error = KAFKA_SHARE_SESSION_LIMIT_REACHED;
    }
    if (error) return refuse_share_session(call, message, error, request->max_wait_ms);
    struct share_exchange *x =
        begin_share_exchange(call, request->group_id, count + map_count(share_session_entries(session)), request->is_renew_ack);
    EACH_SHARE_PARTITION(request)
    if (request->topics[t].partitions[p].acknowledgement_batches_count > 0)
        TAKE_SHARE_ACKS(x, request->topics[t], request->topics[t].partitions[p]);
    if (epoch != SHARE_EPOCH_CLOSE && request->max_records > 0 && request->max_bytes > 0) take_share_wish(x, session, request);
    x->share.done = answer_share_fetch;
    return start_share_exchange(x, session, epoch);
}

enum request_progress handle_share_acknowledge(struct call *call, const void *message)
{
    const struct share_acknowledge_request *request = message;
    const char *flaw = share_ids_flaw(request->group_id, request->member_id);
    int32_t epoch = request->share_session_epoch;
    enum kafka_error error = KAFKA_INVALID_SHARE_SESSION_EPOCH;
    size_t count = 0;
    if (!has_share_groups(call)) return refuse_without_share_groups(call, message);
    if (flaw) return refuse_share_call(call, message, KAFKA_INVALID_REQUEST, slice_str(flaw));
    EACH_SHARE_PARTITION(request) count++;
    if (!call_has_room(call, count, 2 * sizeof(struct share_part))) return call_refuse_too_much(call);
    struct share_session *session = epoch == SHARE_EPOCH_OPEN ? NULL
                                                              : share_session_enter(call->dispatch->queues, request->group_id,
                                                                                    request->member_id, epoch, 0, "", &error);
    if (!session) return refuse_share_call(call, message, error, SLICE_NULL);
    struct share_exchange *x = begin_share_exchange(call, request->group_id, count, request->is_renew_ack);
    EACH_SHARE_PARTITION(request) TAKE_SHARE_ACKS(x, request->topics[t], request->topics[t].partitions[p]);
    x->share.done = answer_share_acknowledge;
    return start_share_exchange(x, session, epoch);
}
