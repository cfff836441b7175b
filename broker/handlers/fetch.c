/* Fetch, for consumers and for followers (KIP-227 sessions, KIP-516 topic ids, KIP-951 leader hints).
 *
 *   handle_fetch ---- names to ids ----> replica_manager_fetch ---- enough bytes, or the wait is over ----> on_fetched -> the answer
 *
 * Records are not copied. The answer consists of encoded fields and, between them, the ranges of files or buffers that the replica manager
 * chose.
 *
 * Requests before version 13 name topics instead of their ids, and this file answers for the unknown topics. Their sessions hold ids, too.
 * When a topic of such a session is deleted, the client is told that the session is gone, and names its topics again.
 *
 * A session holds only topics that its client may read, so its later fetches need no check. It belongs to one principal under one set of
 * ACLs, and a fetch with a topic that is refused gets none. */
#include "broker/handlers/faults.h"
#include "broker/handlers/handler.h"
#include "broker/handlers/shards.h"
#include "broker/replication/core/fetch_session.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mutant.h"

#define TOPIC_IDS_FROM     13
#define REPLICA_STATE_FROM 15
#define LEADER_FROM        12
#define RACK_FROM          11
#define ZSTD_FROM          10
#define ENDPOINTS_FROM     16

/* The memory that each partition of a request takes until the answer. */
#define PARTITION_BYTES                                                                                                                    \
    (sizeof(struct fetch_position) + sizeof(struct fetch_entry) + sizeof(struct fetch_result) + sizeof(struct fetch_response_partitions))

struct fetch_call {
    struct replica_fetch fetch;
    struct shard_fetch *at_shards; /* NULL: this shard's own manager has it */
    struct call *call;
    struct slice client_id; /* null if no client has a quota */
    bool is_impostor;       /* it fetches in the name of a broker, and may not */
    size_t held_bytes;      /* its share of dispatch->waiting_fetch_bytes */
    struct endpoints endpoints;
    struct fetch_response_responses *unknown; /* the finished answers for topics that do not exist, or are denied */
    int32_t unknown_count;
    /* Copies of the topic names in the request, because the frame is released before the answer. Only before version 13. */
    struct named_topic *names;
    size_t name_count, name_at;
};
struct named_topic {
    struct uuid id;
    struct slice name;
};

/* ---- the answer ---------------------------------------------------------------------------------------------------- */

static void fill_aborted_txns(struct call *call, const struct plog_aborted *from, struct fetch_response_partitions *to)
{
    to->aborted_transactions_count = (int32_t)from->count;
    to->aborted_transactions = arena_calloc(&call->arena, from->count, sizeof *to->aborted_transactions);
    for (size_t i = 0; i < from->count; i++)
        to->aborted_transactions[i] = (struct fetch_response_aborted_transactions){.producer_id = from->txns[i].producer_id,
                                                                                   .first_offset = from->txns[i].first_offset};
}

static void fill_fetch_partition(struct fetch_call *f, const struct fetch_result *from, struct fetch_response_partitions *to)
{
    *to = (struct fetch_response_partitions){.partition_index = from->partition,
                                             .error_code = from->error,
                                             .high_watermark = from->high_watermark,
                                             .last_stable_offset = from->last_stable_offset,
                                             .log_start_offset = from->log_start_offset,
                                             .skiff_missing_from = from->missing_from,
                                             .skiff_arrived_ms = from->arrived_ms,
                                             .diverging_epoch = {.epoch = -1, .end_offset = -1},
                                             .current_leader = {.leader_id = -1, .leader_epoch = -1},
                                             .snapshot_id = {.end_offset = -1, .epoch = -1},
                                             .aborted_transactions_count = -1,
                                             .preferred_read_replica = f->call->api_version >= RACK_FROM ? from->preferred_replica : -1,
                                             .records = SLICE_LITERAL("")};
    if (f->fetch.is_read_committed && !from->error) fill_aborted_txns(f->call, &from->aborted, to);
    if (from->is_diverging)
        to->diverging_epoch =
            (struct fetch_response_diverging_epoch){.epoch = from->diverging_epoch, .end_offset = from->diverging_end_offset};
    /* The encoder does not copy the records. This slice only marks their place: on_fetch_records() returns the real pieces. */
    if (from->bytes > 0) to->records = slice_make(from, (size_t)from->bytes);
    if (f->call->api_version < LEADER_FROM || (from->error != KAFKA_NOT_LEADER_OR_FOLLOWER && from->error != KAFKA_FENCED_LEADER_EPOCH))
        return;
    to->current_leader = (struct fetch_response_current_leader){.leader_id = from->leader_id, .leader_epoch = from->leader_epoch};
    endpoints_add(&f->endpoints, from->leader_id);
}

static void refuse_fetch_partition(struct fetch_call *f, int32_t partition, enum kafka_error error, struct fetch_response_partitions *to)
{
    struct fetch_result refused = {.partition = partition};
    fetch_result_refuse(&refused, error);
    fill_fetch_partition(f, &refused, to);
    to->aborted_transactions_count = 0; /* as Kafka has it here */
}

static void on_fetch_records(void *, struct slice token, const struct env_piece **pieces, size_t *count)
{
    const struct fetch_result *result = (const void *)token.p;
    *pieces = result->pieces;
    *count = result->piece_count;
}

/* Null if the topic is deleted, and only the session has it. Results mostly come in the order of the request, so the search goes on where
 * the last one ended. */
static struct slice topic_name(struct fetch_call *f, struct uuid id)
{
    const struct image_topic *topic = image_topic_by_id(call_image(f->call), id);
    if (topic) return slice_make(topic->name, topic->name_size);
    for (size_t tries = 0; tries < f->name_count; tries++) {
        const struct named_topic *named = &f->names[f->name_at];
        if (uuid_equal(named->id, id)) return named->name;
        f->name_at = (f->name_at + 1) % f->name_count;
    }
    return SLICE_NULL;
}

static bool can_name_results(struct fetch_call *f)
{
    for (size_t i = 0; f->call->api_version < TOPIC_IDS_FROM && i < f->fetch.result_count; i++)
        if (slice_is_null(topic_name(f, f->fetch.results[i].topic_id))) return false;
    return true;
}

/* Makes one entry of the answer from the results of one topic that follow each other. */
static void group_results(struct fetch_call *f, struct fetch_response *response)
{
    struct call *call = f->call;
    const struct replica_fetch *fetch = &f->fetch;
    struct fetch_response_partitions *partitions = arena_calloc(&call->arena, fetch->result_count, sizeof *partitions);
    struct fetch_response_responses *topics = arena_calloc(&call->arena, fetch->result_count + (size_t)f->unknown_count, sizeof *topics),
                                    *topic = NULL;
    for (size_t i = 0; i < fetch->result_count; i++) {
        fill_fetch_partition(f, &fetch->results[i], &partitions[i]);
        if (!topic || !uuid_equal(topic->topic_id, fetch->results[i].topic_id)) {
            topic = &topics[response->responses_count++];
            topic->topic_id = fetch->results[i].topic_id;
            topic->topic = call->api_version < TOPIC_IDS_FROM ? topic_name(f, topic->topic_id) : SLICE_LITERAL("");
            topic->partitions = &partitions[i];
        }
        topic->partitions_count++;
    }
    for (int32_t i = 0; i < f->unknown_count; i++) topics[response->responses_count++] = f->unknown[i];
    response->responses = topics;
}

static void add_fetch_endpoints(struct fetch_call *f, struct fetch_response *response)
{
    struct call *call = f->call;
    if (call->api_version < ENDPOINTS_FROM) return;
    response->node_endpoints = arena_calloc(&call->arena, f->endpoints.count, sizeof *response->node_endpoints);
    for (size_t i = 0; i < f->endpoints.count; i++) {
        const struct image_broker *broker = image_broker_get(call_image(call), f->endpoints.ids[i]);
        const struct image_listener *listener = call_endpoint(call, broker);
        if (!listener) continue;
        response->node_endpoints[response->node_endpoints_count++] =
            (struct fetch_response_node_endpoints){.node_id = broker->id,
                                                   .host = slice_str(listener->host),
                                                   .port = listener->port,
                                                   .rack = *broker->rack ? slice_str(broker->rack) : SLICE_NULL};
    }
}

static int32_t charge(struct fetch_call *f)
{
    int64_t bytes = 0;
    if (slice_is_null(f->client_id)) return 0;
    for (size_t i = 0; i < f->fetch.result_count; i++) bytes += f->fetch.results[i].bytes;
    return call_charge(f->call, QUOTA_FETCH, f->client_id, bytes);
}

/* A fetch may wait for records, but need not. If the waiting ones hold too much memory, this one is answered at once with the
 * records that there are. */
static void begin_wait(struct fetch_call *f)
{
    struct dispatch *dispatch = f->call->dispatch;
    f->held_bytes = f->call->arena.used + f->fetch.partition_count * sizeof(struct fetch_entry);
    if (dispatch->waiting_fetch_bytes + f->held_bytes > config_budget(dispatch->config, BUDGET_WAITING_FETCH_BYTES)) {
        f->fetch.max_wait_ms = 0;
        budget_reached(env_budgets(dispatch->env), BUDGET_WAITING_FETCH_BYTES,
                       "fetches that wait take %zu bytes, so one of %zu bytes is answered at once", dispatch->waiting_fetch_bytes,
                       f->held_bytes);
    }
    dispatch->waiting_fetch_bytes += f->held_bytes;
}

static void end_wait(struct fetch_call *f)
{
    struct dispatch *dispatch = f->call->dispatch;
    ASSERT(dispatch->waiting_fetch_bytes >= f->held_bytes);
    dispatch->waiting_fetch_bytes -= f->held_bytes;
}

/* A rule that was added while the fetch waited puts its error in the place of the records. */
static void review_fetch_faults(struct fetch_call *f, struct fetch_response *response)
{
    fault_watch_review(f->call, response);
    for (int32_t t = 0; response->responses && t < response->responses_count - f->unknown_count; t++) {
        struct fetch_response_responses *topic = &response->responses[t];
        enum kafka_error error = call_injected_error(f->call, topic_name(f, topic->topic_id));
        for (int32_t i = 0; error && i < topic->partitions_count; i++)
            refuse_fetch_partition(f, topic->partitions[i].partition_index, error, &topic->partitions[i]);
    }
}

static void on_fetched(struct replica_fetch *fetch, int64_t)
{
    struct fetch_call *f = CONTAINER_OF(fetch, struct fetch_call, fetch);
    struct fetch_response response = {.error_code = fetch->error, .session_id = fetch->answer_session_id};
    end_wait(f);
    call_resume(f->call);
    if (!can_name_results(f)) response = (struct fetch_response){.error_code = KAFKA_FETCH_SESSION_ID_NOT_FOUND};
    if (!response.error_code) {
        response.throttle_time_ms = charge(f);
        group_results(f, &response);
        add_fetch_endpoints(f, &response);
    }
    if (f->call->watch) review_fetch_faults(f, &response);
    response.throttle_time_ms = max_i32(response.throttle_time_ms, call_throttle(f->call));
    call_send_pieces(f->call, &response, on_fetch_records, f);
    replica_manager_release_fetch(fetch);
    call_end(f->call);
}

static void on_fetch_abandoned(struct request *request)
{
    struct call *call = request->user;
    struct fetch_call *f = call->state;
    end_wait(f);
    if (f->at_shards)
        shard_fetch_abandon(f->at_shards);
    else
        replica_manager_abandon_fetch(&f->fetch);
    call_finish(call);
}

/* ---- the request --------------------------------------------------------------------------------------------------- */

static void refuse_fetch_topic(struct fetch_call *f, const struct fetch_request_topics *from, enum kafka_error error)
{
    struct call *call = f->call;
    struct fetch_response_responses *to = &f->unknown[f->unknown_count++];
    to->topic = arena_copy(&call->arena, from->topic);
    to->topic_id = from->topic_id;
    to->partitions = arena_calloc(&call->arena, (size_t)from->partitions_count, sizeof *to->partitions);
    to->partitions_count = from->partitions_count;
    for (int32_t i = 0; i < from->partitions_count; i++)
        refuse_fetch_partition(f, from->partitions[i].partition, error, &to->partitions[i]);
}

/* `known` may be NULL. Without an authorizer an unknown id goes on to the partitions, since the topic may be about to arrive. */
static enum kafka_error check_fetch_topic(const struct fetch_call *f, const struct fetch_request_topics *asked,
                                          const struct image_topic *known)
{
    const struct call *call = f->call;
    bool has_ids = call->api_version >= TOPIC_IDS_FROM, is_trusted = f->fetch.replica_id >= 0 || access_is_unlimited(&call->access);
    if (has_ids && !known) return is_trusted ? KAFKA_NONE : KAFKA_UNKNOWN_TOPIC_ID;
    if (f->is_impostor || (!is_trusted && !call_may(call, known ? slice_make(known->name, known->name_size) : asked->topic)))
        return KAFKA_TOPIC_AUTHORIZATION_FAILED;
    return known ? call_injected_error(call, slice_make(known->name, known->name_size)) : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

static uint64_t fetch_session_owner(const struct access *access)
{
    if (access_is_unlimited(access)) return 0;
    uint64_t acls = access->acls && !MUTANT("session_outlives_right") ? access->acls->fingerprint : 0;
    return map_hash(map_hash(acls, slice_str(access->principal)), slice_str(access->address)) | 1;
}

/* A client whose session is not found begins again with a full fetch. */
static void keep_out_of_sessions(struct fetch_call *f)
{
    f->fetch.max_wait_ms = 0; /* the client must learn of the error at once */
    f->fetch.has_sessions = false;
}

static void take_fetch_positions(struct fetch_call *f, const struct fetch_request *request, struct fetch_position *positions)
{
    struct call *call = f->call;
    bool has_ids = call->api_version >= TOPIC_IDS_FROM;
    for (int32_t t = 0; t < request->topics_count; t++) {
        const struct fetch_request_topics *topic = &request->topics[t];
        struct uuid id = topic->topic_id;
        const struct image_topic *known =
            has_ids ? image_topic_by_id(call_image(call), id) : image_topic_by_name(call_image(call), topic->topic);
        enum kafka_error error = check_fetch_topic(f, topic, known);
        if (error) {
            refuse_fetch_topic(f, topic, error);
            continue;
        }
        if (!has_ids) {
            ASSERT(known != NULL);
            id = known->id;
            f->names[f->name_count++] = (struct named_topic){.id = id, .name = arena_copy(&call->arena, topic->topic)};
        }
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            const struct fetch_request_partitions *from = &topic->partitions[i];
            positions[f->fetch.partition_count++] =
                (struct fetch_position){.target = {.topic_id = id, .partition = from->partition},
                                        .current_leader_epoch = from->current_leader_epoch < 0 ? -1 : from->current_leader_epoch,
                                        .offset = from->fetch_offset,
                                        .last_fetched_epoch = from->last_fetched_epoch,
                                        .log_start = from->log_start_offset,
                                        .kept_offsets = from->skiff_kept_offsets,
                                        .bytes_max = from->partition_max_bytes};
        }
    }
}

/* Takes the partitions that the client gives up in its session. */
static void take_forgotten(struct fetch_call *f, const struct fetch_request *request)
{
    size_t count = 0;
    for (int32_t t = 0; t < request->forgotten_topics_data_count; t++) count += (size_t)request->forgotten_topics_data[t].partitions_count;
    struct topic_id_partition *targets = arena_calloc(&f->call->arena, count, sizeof *targets);
    f->fetch.forgotten = targets;
    for (int32_t t = 0; t < request->forgotten_topics_data_count; t++) {
        const struct fetch_request_forgotten_topics_data *topic = &request->forgotten_topics_data[t];
        const struct image_topic *named =
            f->call->api_version < TOPIC_IDS_FROM ? image_topic_by_name(call_image(f->call), topic->topic) : NULL;
        struct uuid id = named ? named->id : topic->topic_id;
        for (int32_t i = 0; i < topic->partitions_count; i++)
            targets[f->fetch.forgotten_count++] = (struct topic_id_partition){.topic_id = id, .partition = topic->partitions[i]};
    }
}

/* Limits the answer to what the client's quota allows in a second. Only the first batch may be larger. */
static void respect_quota(struct fetch_call *f)
{
    struct call *call = f->call;
    struct slice client_id = call->request->client_id;
    f->client_id = arena_copy(&call->arena, slice_is_null(client_id) ? SLICE_LITERAL("") : client_id);
    int64_t most = call_quota(call, QUOTA_FETCH, client_id);
    if (f->fetch.max_bytes > most) f->fetch.max_bytes = (int32_t)most;
}

enum request_progress handle_fetch(struct call *call, const void *message)
{
    const struct fetch_request *request = message;
    struct fetch_call *f = arena_alloc(&call->arena, sizeof *f);
    size_t partition_count = 0;
    for (int32_t i = 0; i < request->topics_count; i++) partition_count += (size_t)request->topics[i].partitions_count;
    bool has_state = call->api_version >= REPLICA_STATE_FROM;
    int64_t bytes_max = config_number(call->dispatch->config, CONFIG_FETCH_MAX_BYTES);
    int32_t replica_id = has_state ? request->replica_state.replica_id : request->replica_id;
    /* Anybody else could move the high watermark past records that no follower has (CVE-2018-1288). */
    f->is_impostor = replica_id >= 0 && !access_allows_cluster(&call->access, ACL_CLUSTER_ACTION) && !MUTANT("anybody_follows");
    if (f->is_impostor) replica_id = -1;
    /* Followers are exempt: a follower has to name all partitions that it follows. */
    if (replica_id < 0 && !call_has_room(call, partition_count, PARTITION_BYTES)) return call_refuse_too_much(call);
    struct fetch_position *positions = arena_calloc(&call->arena, partition_count, sizeof *positions);
    f->call = call;
    f->unknown = arena_calloc(&call->arena, (size_t)request->topics_count, sizeof *f->unknown);
    f->names = arena_calloc(&call->arena, (size_t)request->topics_count, sizeof *f->names);
    f->fetch = (struct replica_fetch){.replica_id = replica_id,
                                      .replica_epoch = has_state ? request->replica_state.replica_epoch : -1,
                                      .max_wait_ms = request->max_wait_ms,
                                      .min_bytes = request->min_bytes,
                                      .max_bytes = request->max_bytes < bytes_max ? request->max_bytes : (int32_t)bytes_max,
                                      .is_read_committed = request->isolation_level == 1,
                                      .may_read_followers = replica_id < 0 && call->api_version >= RACK_FROM,
                                      .rack = arena_copy(&call->arena, request->rack_id),
                                      .refuses_zstd = call->api_version < ZSTD_FROM,
                                      .has_sessions = !call->needs_full_fetch,
                                      .session_owner = replica_id < 0 ? fetch_session_owner(&call->access) : 0,
                                      .session_id = request->session_id,
                                      .session_epoch = request->session_epoch,
                                      .partitions = positions,
                                      .done = on_fetched};
    if (replica_id < 0 && call_has_quotas(call)) respect_quota(f);
    take_fetch_positions(f, request, positions);
    take_forgotten(f, request);
    if (f->unknown_count > 0) keep_out_of_sessions(f);
    if (replica_id >= 0) {
        connection_use_reserve(call->request->connection);
        call_is_of_follower(call);
    }
    call->state = f;
    call->request->user = call;
    call->request->on_abandoned = on_fetch_abandoned;
    begin_wait(f);
    if (call->dispatch->shard_count > 1)
        f->at_shards = shard_fetch(call, &f->fetch);
    else
        replica_manager_fetch(call->dispatch->replicas, &f->fetch);
    call_release_frame(call);
    return REQUEST_PARKED;
}
