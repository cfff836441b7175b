/* A member of the streams group. It takes new tasks at once, and gives tasks up a few heartbeats later. See streams.h. */
#include "tests/sim/features/streams.h"

#include "common/checked.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/workloads/counted_offsets.h"

#include <stdio.h>

#define PAUSE_US     (120L * SIM_MS)
#define REBALANCE_MS 1500
#define LEAVE_EPOCH  (-1)

static const char *const subtopology_ids[SUBTOPOLOGIES] = {"0", "1"};
static const char *const committed_topics[SUBTOPOLOGIES] = {CLICKS_TOPIC, REPARTITION_TOPIC};

static uint32_t process_of(uint32_t index) { return index ? index - 1 : 0; }
static struct verdict *verdict_of(const struct stream_thread *thread) { return &thread->app->cluster->verdict; }
static bool has_mishaps(const struct stream_thread *thread) { return thread->app->cluster->phase == PHASE_FAULTS; }

/* ---- tasks ---- */

static void hold_tasks(struct stream_thread *thread, struct task_sets next)
{
    const struct task_sets *owned = &thread->owned;
    const int64_t now_us = poller_now_us(&thread->poller);
    for (uint32_t s = 0; s < SUBTOPOLOGIES; s++) {
        const uint32_t opened = (next.active[s] | next.standby[s]) & ~(owned->active[s] | owned->standby[s]);
        group_history_taken(&thread->app->active[s], thread->index, next.active[s] & ~owned->active[s], now_us);
        group_history_taken(&thread->app->in_process[s], thread->index, opened, now_us);
        thread->app->standbys += (uint64_t)__builtin_popcount(next.standby[s] & ~owned->standby[s]);
    }
    thread->owned = next;
}

static void confirm_tasks(const struct stream_thread *thread)
{
    const struct task_sets *owned = &thread->owned;
    for (uint32_t s = 0; s < SUBTOPOLOGIES; s++) {
        group_history_confirmed(&thread->app->active[s], thread->index, owned->active[s], thread->poller.sent_us);
        if (process_of(thread->index) == 0)
            group_history_confirmed(&thread->app->in_process[s], thread->index, owned->active[s] | owned->standby[s],
                                    thread->poller.sent_us);
    }
}

static void rejoin(struct stream_thread *thread)
{
    thread->epoch = 0;
    thread->assigned = thread->owned = (struct task_sets){0};
    thread->is_slow = false;
}

static void begin_life(struct stream_thread *thread)
{
    (void)snprintf(thread->id, sizeof thread->id, "thread%u-%u", thread->index, ++thread->lives);
    thread->may_linger = thread->is_leaving = false;
    rejoin(thread);
}

/* ---- requests ---- */

static struct streams_group_heartbeat_request bare_heartbeat(const char *group_id, const char *member_id, int32_t epoch)
{
    struct streams_group_heartbeat_request request;
    CODEC_INIT(streams_group_heartbeat_request, &request);
    request.group_id = slice_str(group_id);
    request.member_id = slice_str(member_id);
    request.member_epoch = epoch;
    return request;
}

void streams_join_init(struct streams_join *join, const char *group_id, const char *member_id)
{
    *join = (struct streams_join){
        .request = bare_heartbeat(group_id, member_id, 0),
        .topology = {1, join->parts, SUBTOPOLOGIES},
        .parts = {{.repartition_sink_topics = &join->repartition.name, .repartition_sink_topics_count = 1},
                  {.state_changelog_topics = &join->changelog,
                   .state_changelog_topics_count = 1,
                   .repartition_source_topics = &join->repartition,
                   .repartition_source_topics_count = 1,
                   .copartition_groups = &join->copartition,
                   .copartition_groups_count = 1}},
        .repartition = {.name = SLICE_LITERAL(REPARTITION_TOPIC), .replication_factor = 3},
        .changelog = {SLICE_LITERAL(CHANGELOG_TOPIC), .replication_factor = 3, .topic_configs = &join->policy, .topic_configs_count = 1},
        .policy = {SLICE_LITERAL("cleanup.policy"), SLICE_LITERAL("compact")},
        .copartition = {.source_topics = join->indexes,
                        .source_topics_count = 1,
                        .repartition_source_topics = join->indexes,
                        .repartition_source_topics_count = 1},
        .sources = {SLICE_LITERAL(CLICKS_TOPIC), SLICE_LITERAL(USERS_TOPIC)},
        .indexes = {0, 1},
    };
    for (uint32_t s = 0; s < SUBTOPOLOGIES; s++) {
        join->parts[s].subtopology_id = slice_str(subtopology_ids[s]);
        join->parts[s].source_topics = &join->sources[s];
        join->parts[s].source_topics_count = 1;
    }
    join->request.topology = &join->topology;
    join->request.process_id = join->request.member_id;
    join->request.rebalance_timeout_ms = MEMBER_REBALANCE_MS;
    join->request.active_tasks_count = join->request.standby_tasks_count = join->request.warmup_tasks_count = 0;
}

static void send_heartbeat(struct stream_thread *thread, struct streams_group_heartbeat_request *request)
{
    request->endpoint_information_epoch = thread->endpoints_epoch;
    thread->epoch_floor = thread->app->epoch_floor;
    thread->reported = thread->owned;
    thread->is_ack_due = false;
    thread->unanswered++;
    poller_send(&thread->poller, &thread->group, API_STREAMS_GROUP_HEARTBEAT, 0, request);
}

/* The port of an endpoint is the number of its process. Some members have an older topology epoch, as in a rolling upgrade. */
static void send_join(struct stream_thread *thread)
{
    struct streams_join join;
    char process[24];
    (void)snprintf(process, sizeof process, "process%u", process_of(thread->index));
    struct streams_group_heartbeat_request_user_endpoint endpoint = {SLICE_LITERAL("host"), (uint16_t)process_of(thread->index)};
    struct streams_group_heartbeat_request_key_value tag = {SLICE_LITERAL("zone"), slice_str(process)};
    streams_join_init(&join, STREAMS_GROUP, thread->id);
    join.topology.epoch -= thread->app->epoch_floor > 0 && thread->lives % 3 == 0;
    join.request.process_id = slice_str(process);
    join.request.rebalance_timeout_ms = REBALANCE_MS;
    join.request.user_endpoint = &endpoint;
    join.request.client_tags = &tag;
    join.request.client_tags_count = 1;
    send_heartbeat(thread, &join.request);
}

struct task_lists {
    struct streams_group_heartbeat_request_task_ids ids[SUBTOPOLOGIES];
    int32_t partitions[SUBTOPOLOGIES][GROUP_PARTITIONS];
};

static int32_t list_tasks(const uint32_t sets[static SUBTOPOLOGIES], struct task_lists *lists)
{
    int32_t count = 0;
    for (uint32_t s = 0; s < SUBTOPOLOGIES; s++)
        if (sets[s])
            lists->ids[count++] = (struct streams_group_heartbeat_request_task_ids){slice_str(subtopology_ids[s]), lists->partitions[s],
                                                                                    member_list_partitions(sets[s], lists->partitions[s])};
    return count;
}

/* As the Java client, it reports its tasks after a change or a failure only. */
static void send_report(struct stream_thread *thread)
{
    struct streams_group_heartbeat_request request = bare_heartbeat(STREAMS_GROUP, thread->id, thread->epoch);
    struct task_lists active, standby;
    if (!has_mishaps(thread) || (!thread->is_slow && poller_draw(&thread->poller, 2))) hold_tasks(thread, thread->assigned);
    if (thread->unanswered > 0 || thread->is_ack_due || memcmp(&thread->owned, &thread->reported, sizeof thread->owned) != 0) {
        request.active_tasks = active.ids;
        request.active_tasks_count = list_tasks(thread->owned.active, &active);
        request.standby_tasks = standby.ids;
        request.standby_tasks_count = list_tasks(thread->owned.standby, &standby);
        request.warmup_tasks_count = 0;
    }
    send_heartbeat(thread, &request);
}

static void send_leave(struct stream_thread *thread)
{
    struct streams_group_heartbeat_request request = bare_heartbeat(STREAMS_GROUP, thread->id, LEAVE_EPOCH);
    thread->is_leaving = true;
    send_heartbeat(thread, &request);
}

static void send_commit(struct stream_thread *thread)
{
    const uint32_t s = thread->subtopology;
    do thread->partition = poller_draw(&thread->poller, GROUP_PARTITIONS);
    while (!(thread->owned.active[s] >> thread->partition & 1));
    thread->offset = group_history_begin(&thread->app->active[s], thread->partition, poller_now_us(&thread->poller));
    char text[COUNTER_TEXT_SIZE];
    struct slice metadata = counter_metadata(&thread->app->cluster->workload, thread->offset, text, SLICE_NULL);
    struct offset_commit_request_partitions partition = {.partition_index = (int32_t)thread->partition,
                                                         .committed_offset = thread->offset,
                                                         .committed_leader_epoch = -1,
                                                         .committed_metadata = metadata};
    struct offset_commit_request_topics topic = {slice_str(committed_topics[s]), .partitions = &partition, .partitions_count = 1};
    const struct offset_commit_request request = {
        SLICE_LITERAL(STREAMS_GROUP), thread->epoch, slice_str(thread->id), SLICE_NULL, -1, &topic, .topics_count = 1};
    if (thread->offset >= 0) poller_send(&thread->poller, &thread->group, API_OFFSET_COMMIT, 9, &request);
}

static void send_fetch(struct stream_thread *thread)
{
    int32_t indexes[GROUP_PARTITIONS];
    struct offset_fetch_request_groups_topics topic = {slice_str(committed_topics[thread->subtopology]), .partition_indexes = indexes,
                                                       .partition_indexes_count = member_list_partitions(UINT32_MAX, indexes)};
    struct offset_fetch_request_groups group = {SLICE_LITERAL(STREAMS_GROUP), slice_str(thread->id), thread->epoch, &topic, 1};
    const struct offset_fetch_request request = {
        .group_id = SLICE_LITERAL(""), .groups = &group, .groups_count = 1, .require_stable = true};
    poller_send(&thread->poller, &thread->group, API_OFFSET_FETCH, 9, &request);
}

static void step_thread(struct poller *poller)
{
    struct stream_thread *thread = CONTAINER_OF(poller, struct stream_thread, poller);
    const uint32_t mishap = has_mishaps(thread) ? poller_draw(poller, 200) : UINT32_MAX, what = poller_draw(poller, 10);
    if (!poller_find(poller, &thread->group)) return;
    if (mishap == 0) begin_life(thread); /* it has died */
    thread->is_slow |= mishap == 1;
    thread->subtopology = poller_draw(poller, SUBTOPOLOGIES);
    if (thread->epoch == 0)
        send_join(thread);
    else if (mishap > 1 && mishap < 7)
        send_leave(thread);
    else if (what == 0)
        send_fetch(thread);
    else if (what < 4 && thread->owned.active[thread->subtopology])
        send_commit(thread);
    else
        send_report(thread);
}

/* ---- responses ---- */

/* Does what the error asks for. Returns whether there is none. */
static bool take_error(struct stream_thread *thread, int16_t error)
{
    if (poller_must_retry(&thread->poller, error) || error == KAFKA_STALE_MEMBER_EPOCH) return false;
    thread->app->removals += error == KAFKA_UNKNOWN_MEMBER_ID;
    if (error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_FENCED_MEMBER_EPOCH ||
        (error == KAFKA_GROUP_ID_NOT_FOUND && !thread->epoch_floor))
        rejoin(thread);
    else if (error)
        verdict_fail(verdict_of(thread), "G-ERROR", "%s is told %s", thread->id, kafka_error_name(error));
    return !error;
}

static void read_tasks(const struct streams_group_heartbeat_response_task_ids *ids, int32_t count, uint32_t sets[static SUBTOPOLOGIES])
{
    for (int32_t i = 0; i < count; i++)
        sets[subtopology_number(ids[i].subtopology_id)] |= member_set_of(ids[i].partitions, ids[i].partitions_count);
}

static void check_endpoints(const struct stream_thread *thread, const struct streams_group_heartbeat_response *response)
{
    uint32_t served = 0;
    for (int32_t e = 0; e < response->partitions_by_user_endpoint_count; e++) {
        const struct streams_group_heartbeat_response_partitions_by_user_endpoint *entry = &response->partitions_by_user_endpoint[e];
        for (int32_t i = 0; entry->user_endpoint.port == process_of(thread->index) && i < entry->active_partitions_count; i++)
            if (slice_equal_str(entry->active_partitions[i].topic, USERS_TOPIC))
                served |= member_set_of(entry->active_partitions[i].partitions, entry->active_partitions[i].partitions_count);
    }
    if (response->partitions_by_user_endpoint_count >= 0 && (thread->assigned.active[1] & ~served))
        verdict_fail(verdict_of(thread), "G-VIEW", "%s has the tasks %#x, and its endpoint only %#x", thread->id,
                     thread->assigned.active[1], served);
}

static void take_assignment(struct stream_thread *thread, const struct streams_group_heartbeat_response *response)
{
    struct task_sets both = thread->owned;
    thread->assigned = (struct task_sets){0};
    thread->is_ack_due = true;
    read_tasks(response->active_tasks, response->active_tasks_count, thread->assigned.active);
    read_tasks(response->standby_tasks, response->standby_tasks_count, thread->assigned.standby);
    for (uint32_t s = 0; s < SUBTOPOLOGIES; s++) {
        both.active[s] |= thread->assigned.active[s];
        both.standby[s] |= thread->assigned.standby[s];
        if (thread->assigned.active[s] & thread->assigned.standby[s])
            verdict_fail(verdict_of(thread), "G-OWN", "%s is the standby of its own active task", thread->id);
        if (thread->epoch_floor) group_history_synced(&thread->app->active[s], thread->index, thread->epoch, thread->assigned.active[s]);
    }
    hold_tasks(thread, both);
    check_endpoints(thread, response);
}

static void on_heartbeat(struct stream_thread *thread, const struct streams_group_heartbeat_response *response)
{
    const int32_t floor = thread->epoch ? thread->epoch : thread->epoch_floor;
    if (has_mishaps(thread) && poller_draw(&thread->poller, 8) == 0) return; /* the response is lost */
    /* The coordinator accepts the previous epoch, so one lost response must do no harm. */
    if (response->error_code == KAFKA_FENCED_MEMBER_EPOCH && thread->unanswered <= 2 && !thread->may_linger)
        verdict_fail(verdict_of(thread), "G-ERROR", "%s is fenced in epoch %d: %.*s", thread->id, thread->epoch,
                     SLICE_ARG(response->error_message));
    if (!take_error(thread, response->error_code)) return;
    if (response->member_epoch < floor)
        verdict_fail(verdict_of(thread), "G-GEN", "%s gets epoch %d after %d", thread->id, response->member_epoch, floor);
    confirm_tasks(thread);
    thread->unanswered = 0;
    thread->epoch = response->member_epoch;
    thread->endpoints_epoch = response->endpoint_information_epoch;
    thread->app->heartbeats++;
    if (thread->epoch_floor) thread->app->epoch_floor = max_i32(thread->app->epoch_floor, thread->epoch);
    if (response->active_tasks_count >= 0) take_assignment(thread, response);
}

static void on_committed(struct stream_thread *thread, const struct offset_commit_response *response)
{
    struct group_history *history = &thread->app->active[thread->subtopology];
    /* As in Kafka, a broker checks the partition first, and one with old metadata lacks those that were added. */
    if (response->topics->partitions->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) return;
    if (!take_error(thread, response->topics->partitions->error_code)) return;
    group_history_acked(history, thread->partition, thread->offset, poller_now_us(&thread->poller));
    group_history_confirmed(history, thread->index, 1u << thread->partition, thread->poller.sent_us);
    thread->app->epoch_floor = max_i32(thread->app->epoch_floor, thread->epoch);
}

static void on_fetched(struct stream_thread *thread, const struct offset_fetch_response *response)
{
    if (!take_error(thread, response->groups->error_code)) return;
    for (uint32_t p = 0; p < GROUP_PARTITIONS; p++) {
        const struct offset_fetch_response_groups_topics_partitions *found = &response->groups->topics->partitions[p];
        int64_t offset = counter_of_offset(&thread->app->cluster->workload, found->committed_offset, found->metadata);
        group_history_read(&thread->app->active[thread->subtopology], p, offset, thread->poller.sent_us);
    }
}

static void on_thread_response(struct poller *poller, int16_t api_key, const void *response)
{
    struct stream_thread *thread = CONTAINER_OF(poller, struct stream_thread, poller);
    if (thread->is_leaving)
        begin_life(thread);
    else if (!response)
        thread->may_linger |= api_key == API_STREAMS_GROUP_HEARTBEAT;
    else if (api_key == API_STREAMS_GROUP_HEARTBEAT)
        on_heartbeat(thread, response);
    else if (api_key == API_OFFSET_COMMIT)
        on_committed(thread, response);
    else
        on_fetched(thread, response);
}

void streams_start_threads(struct streams_app *app, struct client *client)
{
    for (uint32_t i = 0; i < STREAMS_MEMBERS; i++) {
        if (process_of(i) % client->workload->client_count != client->index) continue;
        app->threads[i] =
            (struct stream_thread){{step_thread, on_thread_response, .pause_us = PAUSE_US}, app, {.name = STREAMS_GROUP}, .index = i};
        begin_life(&app->threads[i]);
        poller_start(&app->threads[i].poller, client, CONNECTION_STREAMS);
    }
}
