/* See txn_markers.h. */
#include "broker/coordinators/transactions/txn_markers.h"

#include "broker/cluster/peers.h"
#include "broker/coordinators/transactions/txn_internal.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/metadata/image_deleted.h"

#define MARKERS_VERSION   2
#define MARKER_TIMEOUT_MS 15000
#define MARKER_RETRY_US   100000 /* unless the metadata changes before */
#define MARKER_WARN_US    10000000
#define ROUND_SHARD_SHIFT 48
#define FLIGHT_PARTS_MAX  1000

/* The marker of one transaction for one partition. Until it is written, it is ready, delayed or in a flight. */
struct marker_part {
    struct list_node node;
    struct marker_job *job;
    const struct txn_partition *to;
    int32_t leader_epoch;
    int32_t marker_at, topic_at, partition_at; /* its place in the request, and so in the answer */
};

struct marker_job {
    struct list_node node;
    struct office *office;
    struct txn_entry *entry;
    int64_t warn_us;
    size_t count, left;
    struct marker_part parts[];
};

/* A request to another broker, or one append here. It outlives parts whose office closes. */
struct marker_flight {
    struct list_node node;
    struct txn_markers *markers;
    struct list parts;
    size_t count;
    int32_t broker_id;
    union {
        struct peer_call call;
        struct replica_marker append;
    };
};

/* Each shard of a broker counts its own rounds, and has its number in their high bits. */
struct marker_round {
    struct {
        int32_t broker_id, shard;
    } sender;
    int64_t broker_epoch, round;
};

static struct marker_part *marker_part_of(struct list_node *node) { return CONTAINER_OF(node, struct marker_part, node); }
static struct marker_flight *marker_flight_of(struct list_node *node) { return CONTAINER_OF(node, struct marker_flight, node); }

/* ---- outcomes ---- */

static void finish_marker_part(struct txn_markers *m, struct marker_part *part)
{
    m->pending_count--;
    if (--part->job->left > 0) return;
    list_remove(&part->job->node);
    list_push_back(&m->finished, &part->job->node);
    env_at_turn_end(m->shell->env, &m->turn_end);
}

static void warn_of_marker(struct txn_markers *m, const struct marker_part *part, enum kafka_error error, const char *consequence)
{
    struct env *env = m->shell->env;
    part->job->warn_us = INT64_MAX;
    log_line_limited(env_logger(env), &m->warnings, env_now_us(env), "markers that were not written", "transactions",
                     "%.*s-%d does not take the marker of producer %lld (%s): %s; transactional id %.*s", SLICE_ARG(part->to->topic),
                     part->to->partition, (long long)part->job->entry->value.producer.id, kafka_error_name(error), consequence,
                     SLICE_ARG(part->job->entry->id));
}

/* TRANSACTION_COORDINATOR_FENCED is tried again like the rest: the office closes as soon as this broker learns of its successor. */
static void settle_marker_part(struct txn_markers *m, struct marker_part *part, enum kafka_error error)
{
    int64_t now_us = env_now_us(m->shell->env);
    list_remove(&part->node);
    if (error == KAFKA_INVALID_PRODUCER_EPOCH) warn_of_marker(m, part, error, "it is left out, since the partition has seen a later epoch");
    if (error == KAFKA_NONE || error == KAFKA_INVALID_PRODUCER_EPOCH || MUTANT("txn_marker_not_repeated")) {
        finish_marker_part(m, part);
        return;
    }
    if (now_us >= part->job->warn_us) warn_of_marker(m, part, error, "the producer waits until the partition takes writes with acks=all");
    env_mark(m->shell->env, "transactions: a marker is repeated");
    m->retry_count++;
    if (list_is_empty(&m->delayed)) env_timer_set(m->shell->env, &m->retry, now_us + MARKER_RETRY_US);
    list_push_back(&m->delayed, &part->node);
}

static void end_marker_flight(struct marker_flight *flight, enum kafka_error error)
{
    LIST_FOR_EACH (&flight->parts, node) settle_marker_part(flight->markers, marker_part_of(node), error);
    list_remove(&flight->node);
    mem_free(flight);
}

static void give_up_marker_flight(struct marker_flight *flight)
{
    flight->markers->round++;
    peer_cancel(&flight->call);
    end_marker_flight(flight, KAFKA_NETWORK_EXCEPTION);
}

static enum kafka_error answer_for_marker(const struct write_txn_markers_response *response, const struct marker_part *part)
{
    if (part->marker_at >= response->markers_count) return KAFKA_UNKNOWN_SERVER_ERROR;
    const struct write_txn_markers_response_markers *marker = &response->markers[part->marker_at];
    if (marker->producer_id != part->job->entry->value.producer.id || part->topic_at >= marker->topics_count)
        return KAFKA_UNKNOWN_SERVER_ERROR;
    const struct write_txn_markers_response_topics *topic = &marker->topics[part->topic_at];
    if (!slice_equal(topic->name, part->to->topic) || part->partition_at >= topic->partitions_count) return KAFKA_UNKNOWN_SERVER_ERROR;
    const struct write_txn_markers_response_partitions *row = &topic->partitions[part->partition_at];
    return row->partition_index == part->to->partition ? (enum kafka_error)row->error_code : KAFKA_UNKNOWN_SERVER_ERROR;
}

static void on_markers_answered(struct peer_call *call, const void *response, int64_t)
{
    struct marker_flight *flight = CONTAINER_OF(call, struct marker_flight, call);
    if (!response) {
        give_up_marker_flight(flight);
        return;
    }
    LIST_FOR_EACH (&flight->parts, node)
        settle_marker_part(flight->markers, marker_part_of(node), answer_for_marker(response, marker_part_of(node)));
    end_marker_flight(flight, KAFKA_NONE);
}

static void on_own_marker_written(struct replica_marker *append, int64_t)
{
    end_marker_flight(CONTAINER_OF(append, struct marker_flight, append), append->error);
}

/* ---- sending ---- */

static struct marker_flight *create_marker_flight(struct txn_markers *m, struct list *list, int32_t broker_id)
{
    struct marker_flight *flight = mem_alloc(sizeof *flight);
    flight->markers = m;
    flight->broker_id = broker_id;
    list_init(&flight->parts);
    list_push_front(list, &flight->node);
    return flight;
}

static void board_marker_flight(struct marker_flight *flight, struct marker_part *part)
{
    list_remove(&part->node);
    list_push_back(&flight->parts, &part->node);
    flight->count++;
}

static void write_own_marker(struct txn_markers *m, struct marker_part *part)
{
    const struct txn_value *value = &part->job->entry->value;
    struct marker_flight *flight = create_marker_flight(m, &m->local, m->shell->node_id);
    board_marker_flight(flight, part);
    flight->append = (struct replica_marker){.topic_id = image_topic_by_name(m->shell->image, part->to->topic)->id,
                                             .partition = part->to->partition,
                                             .producer_id = value->producer.id,
                                             .producer_epoch = value->producer.epoch,
                                             .coordinator_epoch = part->job->office->leader_epoch,
                                             .is_abort = value->state == TXN_PREPARE_ABORT,
                                             .transaction_version = (int8_t)value->version,
                                             .timeout_ms = MARKER_TIMEOUT_MS,
                                             .done = on_own_marker_written};
    enum kafka_error error = group_coordinator_write_marker(m->groups, &flight->append);
    if (error) end_marker_flight(flight, error);
}

static struct write_txn_markers_request_markers describe_marker_job(const struct marker_job *job,
                                                                    struct write_txn_markers_request_topics *topics)
{
    const struct txn_value *value = &job->entry->value;
    return (struct write_txn_markers_request_markers){.producer_id = value->producer.id,
                                                      .producer_epoch = value->producer.epoch,
                                                      .transaction_result = value->state == TXN_PREPARE_COMMIT,
                                                      .topics = topics,
                                                      .coordinator_epoch = job->office->leader_epoch,
                                                      .transaction_version = (int8_t)value->version};
}

static void add_marker_topic_ids(const struct image *image, struct write_txn_markers_request_markers *marker, struct arena *arena)
{
    marker->skiff_topic_ids = arena_calloc(arena, (size_t)marker->topics_count, sizeof *marker->skiff_topic_ids);
    marker->skiff_topic_ids_count = marker->topics_count;
    for (int32_t t = 0; t < marker->topics_count; t++) marker->skiff_topic_ids[t] = image_topic_by_name(image, marker->topics[t].name)->id;
}

/* Neighbours share the row of their transaction and topic. */
static void fill_markers_request(struct marker_flight *flight, struct arena *arena, struct write_txn_markers_request *request)
{
    struct write_txn_markers_request_topics *topics = arena_calloc(arena, flight->count, sizeof *topics);
    int32_t *numbers = arena_calloc(arena, flight->count, sizeof *numbers), *epochs = arena_calloc(arena, flight->count, sizeof *epochs);
    const struct marker_part *before = NULL;
    request->markers = arena_calloc(arena, flight->count, sizeof *request->markers);
    LIST_FOR_EACH (&flight->parts, node) {
        struct marker_part *part = marker_part_of(node);
        bool is_first = !before || before->job != part->job;
        if (is_first) request->markers[request->markers_count++] = describe_marker_job(part->job, topics);
        part->marker_at = request->markers_count - 1;
        struct write_txn_markers_request_markers *marker = &request->markers[part->marker_at];
        if (is_first || !slice_equal(before->to->topic, part->to->topic)) {
            *topics++ = (struct write_txn_markers_request_topics){
                .name = part->to->topic, .partition_indexes = numbers, .skiff_leader_epochs = epochs};
            marker->topics_count++;
        }
        part->topic_at = marker->topics_count - 1;
        part->partition_at = marker->topics[part->topic_at].partition_indexes_count++;
        marker->topics[part->topic_at].skiff_leader_epochs_count++;
        *numbers++ = part->to->partition;
        *epochs++ = part->leader_epoch;
        before = part;
    }
}

static void launch_marker_flight(struct txn_markers *m, struct marker_flight *flight)
{
    struct write_txn_markers_request request = {.skiff_broker_id = m->shell->node_id,
                                                .skiff_broker_epoch = controller_channel_broker_epoch(m->shell->controller),
                                                .skiff_round = m->round};
    LOCAL_ARENA(arena, SIZE_MAX);
    fill_markers_request(flight, &arena, &request);
    for (int32_t i = 0; i < request.markers_count; i++) add_marker_topic_ids(m->shell->image, &request.markers[i], &arena);
    list_push_back(&m->remote, &flight->node);
    flight->call = (struct peer_call){
        .api_key = API_WRITE_TXN_MARKERS, .api_version = MARKERS_VERSION, .timeout_ms = MARKER_TIMEOUT_MS, .done = on_markers_answered};
    if (!peer_send(m->peers, &flight->call, flight->broker_id, &request)) end_marker_flight(flight, KAFKA_BROKER_NOT_AVAILABLE);
}

static struct marker_flight *marker_flight_to(struct txn_markers *m, struct list *boarding, int32_t broker_id)
{
    LIST_FOR_EACH (boarding, node) {
        struct marker_flight *flight = marker_flight_of(node);
        if (flight->broker_id == broker_id && flight->count < FLIGHT_PARTS_MAX) return flight;
    }
    return create_marker_flight(m, boarding, broker_id);
}

/* The producer may have written to any deleted topic of this name that is kept. The metadata must have the marker for each of them. Returns
 * whether it has. */
static bool leave_marker_for_deleted(struct txn_markers *m, const struct marker_part *part)
{
    const struct txn_value *value = &part->job->entry->value;
    int32_t partition = part->to->partition;
    bool is_left = true;
    MAP_FOR_EACH (&m->shell->image->deleted, const struct image_deleted_topic, deleted) {
        const struct image_topic *topic = deleted->topic;
        if (value->producer.id >= deleted->next_producer_id || partition >= topic->partition_count) continue;
        if (!slice_equal_str(part->to->topic, deleted->name) || MUTANT("deleted_partition_gets_no_marker")) continue;
        struct image_marker marker = {.key = {topic->id, partition, topic->partitions[partition].leader_epoch, value->producer.id},
                                      .producer_epoch = value->producer.epoch,
                                      .coordinator_epoch = part->job->office->leader_epoch,
                                      .is_abort = value->state == TXN_PREPARE_ABORT};
        if (image_marker_get(m->shell->image, &marker.key)) continue;
        controller_channel_report_marker(m->shell->controller, &marker, false);
        is_left = false;
    }
    return is_left;
}

/* A partition that the image lacks was deleted: a coordinator adds only partitions that it knows, and its successor knows at least as much.
 * A new topic of the same name gets the marker, because the producer may have written to it. */
static void route_marker_part(struct txn_markers *m, struct list *boarding, struct marker_part *part)
{
    const struct image_partition *partition = txn_find_partition(m->shell->image, part->to->topic, part->to->partition);
    bool is_left = leave_marker_for_deleted(m, part);
    if (!is_left || !partition || partition->leader == NO_LEADER) {
        settle_marker_part(m, part, !is_left || partition ? KAFKA_LEADER_NOT_AVAILABLE : KAFKA_NONE);
        return;
    }
    part->leader_epoch = partition->leader_epoch;
    if (shell_leads(m->shell, image_topic_by_name(m->shell->image, part->to->topic), part->to->partition))
        write_own_marker(m, part);
    else
        board_marker_flight(marker_flight_to(m, boarding, partition->leader), part);
}

static void on_markers_turn_end(struct env_turn_end *turn_end, int64_t now_us)
{
    struct txn_markers *m = CONTAINER_OF(turn_end, struct txn_markers, turn_end);
    struct list boarding;
    list_init(&boarding);
    for (struct list_node *node; (node = list_first(&m->ready));) route_marker_part(m, &boarding, marker_part_of(node));
    for (struct list_node *node; (node = list_pop_front(&boarding));) launch_marker_flight(m, marker_flight_of(node));
    for (struct list_node *node; (node = list_pop_front(&m->finished));) {
        struct marker_job *job = CONTAINER_OF(node, struct marker_job, node);
        m->done(job->office, job->entry, now_us);
        mem_free(job);
    }
}

void txn_markers_send(struct txn_markers *m, struct office *office, struct txn_entry *entry)
{
    size_t count = entry->value.partition_count;
    struct marker_job *job = mem_alloc(sizeof *job + count * sizeof *job->parts);
    *job = (struct marker_job){
        .office = office, .entry = entry, .warn_us = env_now_us(m->shell->env) + MARKER_WARN_US, .count = count, .left = count};
    for (size_t i = 0; i < count; i++) {
        job->parts[i] = (struct marker_part){.job = job, .to = &entry->value.partitions[i]};
        list_push_back(&m->ready, &job->parts[i].node);
    }
    m->pending_count += count;
    list_push_back(count > 0 ? &m->jobs : &m->finished, &job->node);
    env_at_turn_end(m->shell->env, &m->turn_end);
}

/* ---- repeating ---- */

static void on_markers_retry(struct env_timer *timer, int64_t)
{
    struct txn_markers *m = CONTAINER_OF(timer, struct txn_markers, retry);
    for (struct list_node *node; (node = list_pop_front(&m->delayed));) list_push_back(&m->ready, node);
    env_at_turn_end(m->shell->env, &m->turn_end);
}

static bool is_flight_astray(const struct marker_flight *flight)
{
    LIST_FOR_EACH (&flight->parts, node) {
        const struct txn_partition *to = marker_part_of(node)->to;
        const struct image_partition *partition = txn_find_partition(flight->markers->shell->image, to->topic, to->partition);
        if (!partition || partition->leader != flight->broker_id) return true;
    }
    return false;
}

/* A leader that was replaced because it is cut off would never answer. */
void txn_markers_reroute(struct txn_markers *m)
{
    LIST_FOR_EACH (&m->remote, node)
        if (is_flight_astray(marker_flight_of(node))) give_up_marker_flight(marker_flight_of(node));
    if (!list_is_empty(&m->delayed)) env_timer_set(m->shell->env, &m->retry, TXN_NEXT_TURN);
}

/* ---- late requests ---- */

static bool names_earlier_leader(const struct image *image, const struct write_txn_markers_request_topics *topic)
{
    for (int32_t p = 0; p < min_i32(topic->partition_indexes_count, topic->skiff_leader_epochs_count); p++) {
        const struct image_partition *partition = txn_find_partition(image, topic->name, topic->partition_indexes[p]);
        if (partition && partition->leader_epoch > topic->skiff_leader_epochs[p]) return true;
    }
    return false;
}

/* The sender or this broker has not heard of a deletion or an undelete yet. */
static bool names_other_topic(const struct image *image, const struct write_txn_markers_request_markers *marker, int32_t t)
{
    const struct image_topic *known = image_topic_by_name(image, marker->topics[t].name);
    return known && t < marker->skiff_topic_ids_count && !uuid_equal(known->id, marker->skiff_topic_ids[t]);
}

static bool admit_marker_round(struct txn_markers *m, const struct image_broker *sender, int64_t round)
{
    if (round < 0 || round >> ROUND_SHARD_SHIFT >= SHARDS_MAX) return false;
    const struct marker_round first = {.sender = {sender->id, (int32_t)(round >> ROUND_SHARD_SHIFT)}};
    struct marker_round *seen = map_get(&m->rounds, MAP_KEY(&first.sender));
    if (!seen) {
        seen = mem_alloc(sizeof *seen);
        *seen = first;
        map_put(&m->rounds, MAP_KEY(&seen->sender), seen);
    }
    if (seen->broker_epoch == sender->epoch && round < seen->round) return false;
    seen->broker_epoch = sender->epoch;
    seen->round = round;
    return true;
}

bool txn_markers_admit(struct txn_markers *m, const struct write_txn_markers_request *request)
{
    if (request->skiff_round == 0 || MUTANT("txn_late_marker")) return true;
    const struct image_broker *sender = image_broker_get(m->shell->image, request->skiff_broker_id);
    if (!sender || sender->epoch != request->skiff_broker_epoch || !admit_marker_round(m, sender, request->skiff_round)) return false;
    for (int32_t i = 0; i < request->markers_count; i++)
        for (int32_t t = 0; t < request->markers[i].topics_count; t++)
            if (names_earlier_leader(m->shell->image, &request->markers[i].topics[t]) ||
                names_other_topic(m->shell->image, &request->markers[i], t))
                return false;
    return true;
}

/* ---- life ---- */

static void forget_marker_jobs(struct txn_markers *m, struct list *jobs, const struct office *office)
{
    LIST_FOR_EACH (jobs, node) {
        struct marker_job *job = CONTAINER_OF(node, struct marker_job, node);
        if (job->office != office) continue;
        for (size_t i = 0; i < job->count; i++)
            if (list_is_linked(&job->parts[i].node)) list_remove(&job->parts[i].node);
        m->pending_count -= job->left;
        list_remove(node);
        mem_free(job);
    }
}

void txn_markers_forget(struct txn_markers *m, const struct office *office)
{
    forget_marker_jobs(m, &m->jobs, office);
    forget_marker_jobs(m, &m->finished, office);
}

void txn_markers_init(struct txn_markers *m)
{
    struct list *lists[] = {&m->jobs, &m->finished, &m->ready, &m->delayed, &m->local, &m->remote};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) list_init(lists[i]);
    m->peers = peers_create(replica_manager_network(m->shell->replicas), (struct peer_options){.purpose = "txn-markers"});
    m->round = ((int64_t)replica_manager_share(m->shell->replicas).index << ROUND_SHARD_SHIFT) + 1;
    m->turn_end.run = on_markers_turn_end;
    map_init(&m->rounds, 0); /* no client chooses its keys */
    env_timer_init(&m->retry, on_markers_retry);
}

void txn_markers_deinit(struct txn_markers *m)
{
    ASSERT(m->pending_count == 0);
    LIST_FOR_EACH (&m->remote, node) give_up_marker_flight(marker_flight_of(node));
    LIST_FOR_EACH (&m->local, node) end_marker_flight(marker_flight_of(node), KAFKA_NONE);
    MAP_FOR_EACH (&m->rounds, struct marker_round, seen) mem_free(seen);
    map_deinit(&m->rounds);
    peers_destroy(m->peers);
    env_timer_clear(m->shell->env, &m->retry);
    env_cancel_turn_end(m->shell->env, &m->turn_end);
}
