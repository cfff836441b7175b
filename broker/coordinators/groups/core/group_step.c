/* The step function: hands each event to the code that serves it. See group_shard.h; the states of a group are in classic_group.c.
 *
 * Invariants (group_shard_invariants() checks them after every step)
 *  S1  A request is in exactly one place: parked at a member, waiting for a group's deletion, waiting for a batch, or completed. It is
 *      completed once.
 *  S2  Batches on their way to the log are in the order of their tokens, which is the order of the log. They take effect in that order.
 *  S3  batch_count of a group is the number of its batches that are on their way. If the group is being deleted, the last of them is a
 *      DELETE.
 *  S4  bytes and offset_count are the sums over the groups.
 *  S5  An unloaded shard has no groups, no batches, no timers.
 *
 *   event           LOADING                  ACTIVE                              UNLOADED            function
 *   RECORD          state                    asserts                             -                   apply_record
 *   TXN_RECORD      staged offsets           asserts                             -                   apply_record
 *   MARKER          offsets                  offsets                             -                   staged_end
 *   LOADED          timers, ACTIVE           asserts                             -                   on_loaded
 *   REQUEST         LOAD_IN_PROGRESS;        the group's                         NOT_COORDINATOR     on_request
 *                   Heartbeat: NONE
 *   APPENDED        asserts                  effects, answers                    -                   on_appended
 *   TICK            -                        sessions, rebalances, expiry        -                   on_tick
 *   TOPIC_DELETED   -                        tombstones, or offsets move         -                   on_topic_deleted
 *   DELETED_CHANGED -                        offsets move                        -                   move_deleted_offsets
 *   LOG_LOSS        -                        offsets are lowered                 -                   lower_lost_offsets
 *   LOGS_KNOWN      -                        expiry                              -                   on_expiry
 *   EVICT           -                        tombstones                          -                   on_evict
 *   SNAPSHOT        asserts                  its state again, in batches         asserts             on_snapshot
 *   UNLOADED        UNLOADED                 all who wait: NOT_COORDINATOR       -                   on_unloaded */
#include "broker/coordinators/groups/core/group_internal.h"

#include "common/assert.h"
#include "common/mutant.h"

/* ---- requests ---- */

/* As in Kafka, the group with the empty id may hold offsets but no members. */
static bool is_group_id_valid(const struct group_request *request)
{
    if (request->group_id.n > 0) return true;
    return request->type == GROUP_OFFSET_COMMIT || request->type == GROUP_OFFSET_FETCH || request->type == GROUP_DELETE;
}

static enum kafka_error check_shard_request(const struct group_shard *shard, const struct group_request *request)
{
    if (!is_group_id_valid(request)) return KAFKA_INVALID_GROUP_ID;
    if (request->type != GROUP_JOIN) return KAFKA_NONE;
    int32_t timeout_ms = request->in.join->session_timeout_ms;
    bool is_allowed =
        timeout_ms >= shard->config->group_min_session_timeout_ms && timeout_ms <= shard->config->group_max_session_timeout_ms;
    return is_allowed ? KAFKA_NONE : KAFKA_INVALID_SESSION_TIMEOUT;
}

/* Whether the answer comes from memory, and so needs the broker's lease (is_unsure). Other answers wait for a record to be committed.
 * Heartbeats look at the lease themselves: they are refused, but renew the member's session. An OffsetDelete that finds
 * nothing succeeds without a record. */
static bool is_from_memory(enum group_request_type type)
{
    if (type == GROUP_OFFSET_DELETE) return !MUTANT("deletion_without_lease");
    return type == GROUP_JOIN || type == GROUP_SYNC || type == GROUP_LEAVE || type == GROUP_OFFSET_FETCH;
}

static void on_shard_request(struct group_shard *shard, struct group_request *request)
{
    enum kafka_error error = check_shard_request(shard, request);
    if (error != KAFKA_NONE && request->type == GROUP_JOIN) request->out.join.member_id = request->in.join->member_id;
    if (error == KAFKA_NONE && shard->state == GROUP_SHARD_UNLOADED) error = KAFKA_NOT_COORDINATOR;
    if (error == KAFKA_NONE && shard->state == GROUP_SHARD_LOADING) {
        if (request->type == GROUP_HEARTBEAT) { /* whether the member is still one shows when the log is loaded */
            request_complete(shard, request);
            return;
        }
        error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    }
    if (error == KAFKA_NONE && request->is_unsure && is_from_memory(request->type)) error = KAFKA_NOT_COORDINATOR;
    if (error != KAFKA_NONE) {
        request_fail(shard, request, error);
        return;
    }
    shard->request = request;
    request_route(shard, request);
    shard->request = NULL;
    struct group *group = request->type == GROUP_OFFSET_FETCH ? NULL : map_get(&shard->groups, request->group_id);
    if (group) pool_assign(shard->config->pool, &group->accounted, request->user);
}

static void route_classic_request(struct group_shard *shard, struct group_request *request)
{
    struct group *group = group_get(shard, request->group_id);
    const struct group_type *type = group ? group->type : &classic_group_type;
    type->on_classic_request(shard, group, request);
}

static void route_forced_change(struct group_shard *shard, struct group_request *request)
{
    struct group *group = group_get(shard, request->group_id);
    if (request->is_unsure)
        request_fail(shard, request, KAFKA_NOT_COORDINATOR);
    else if (!group || group_size(group) == 0)
        request_fail(shard, request, KAFKA_GROUP_ID_NOT_FOUND);
    else
        group->type->on_forced_change(shard, group, request);
}

void request_route(struct group_shard *shard, struct group_request *request)
{
    switch (request->type) {
    case GROUP_JOIN:
    case GROUP_SYNC:
    case GROUP_HEARTBEAT:
    case GROUP_LEAVE: route_classic_request(shard, request); break;
    case GROUP_OFFSET_COMMIT: on_offset_commit(shard, request); break;
    case GROUP_OFFSET_FETCH: on_offset_fetch(shard, request); break;
    case GROUP_OFFSET_DELETE: on_offset_delete(shard, request); break;
    case GROUP_DELETE: on_delete(shard, request); break;
    case GROUP_CONSUMER_HEARTBEAT: on_consumer_heartbeat(shard, request); break;
    case GROUP_SHARE_HEARTBEAT: on_share_heartbeat(shard, request); break;
    case GROUP_SHARE_ALTER: on_share_alter(shard, request); break;
    case GROUP_SHARE_ERASE: on_share_erase(shard, request); break;
    case GROUP_SHARE_REPORT: on_share_report(shard, request); break;
    case GROUP_STREAMS_HEARTBEAT: on_streams_heartbeat(shard, request); break;
    case GROUP_REBALANCE:
    case GROUP_EVICT: route_forced_change(shard, request); break;
    }
}

/* ---- life ---- */

static void on_moves_timer(struct group_shard *shard, struct group_timer *) { move_deleted_offsets(shard, NULL); }

static void on_losses_timer(struct group_shard *shard, struct group_timer *) { lower_lost_offsets(shard); }

void group_shard_init(struct group_shard *shard, const struct group_config *config, uint64_t seed)
{
    *shard = (struct group_shard){.config = config, .seed = seed, .expiry.on_timeout = on_expiry};
    shard->moves.timer.on_timeout = on_moves_timer;
    shard->losses.timer.on_timeout = on_losses_timer;
    shard->scans.timer.on_timeout = on_regex_timer;
    map_init(&shard->groups, seed);
    map_init(&shard->transactions, seed);
    topic_names_init(&shard->names, seed);
    heap_init(&shard->timers);
    list_init(&shard->batches);
    list_init(&shard->scans.line);
    list_init(&shard->snapshot.groups);
    list_init(&shard->snapshot.put_off);
    list_init(&shard->snapshot.due);
}

/* The session of each loaded member begins now, because members could not reach their coordinator before. */
static void on_loaded(struct group_shard *shard)
{
    ASSERT(shard->state == GROUP_SHARD_LOADING);
    shard->state = GROUP_SHARD_ACTIVE;
    timer_set(shard, &shard->expiry, shard->config->offsets_retention_check_interval_ms);
    MAP_FOR_EACH (&shard->groups, struct group, group) group->type->resume(shard, group);
    move_deleted_offsets(shard, NULL);
    lower_lost_offsets(shard);
}

static void unload_batch(struct group_shard *shard, struct group_batch *batch)
{
    list_remove(&batch->node);
    timer_cancel(shard, &batch->timer);
    batch->group->batch_count--;
    request_fail_all(shard, &batch->readers, KAFKA_NOT_COORDINATOR);
    if (batch->request) request_fail(shard, batch->request, KAFKA_NOT_COORDINATOR);
    batch_destroy(batch);
}

static void unload_group(struct group_shard *shard, struct group *group)
{
    group->type->fail_requests(shard, group, KAFKA_NOT_COORDINATOR);
    request_fail_all(shard, &group->waiting, KAFKA_NOT_COORDINATOR);
    shard->offset_count -= group->offsets.count;
    group_destroy(shard, group);
}

static void on_unloaded(struct group_shard *shard)
{
    struct list_node *node = NULL;
    while ((node = list_first(&shard->batches))) unload_batch(shard, CONTAINER_OF(node, struct group_batch, node));
    MAP_FOR_EACH (&shard->groups, struct group, group) unload_group(shard, group);
    timer_cancel(shard, &shard->expiry);
    timer_cancel(shard, &shard->moves.timer);
    timer_cancel(shard, &shard->losses.timer);
    shard->waiting_count = 0;
    shard->snapshot.pending = 0;
    shard->snapshot.state = GROUP_SNAPSHOT_NONE;
    shard->state = GROUP_SHARD_UNLOADED;
}

void group_shard_deinit(struct group_shard *shard)
{
    ASSERT(map_count(&shard->groups) == 0);
    ASSERT(list_is_empty(&shard->batches));
    ASSERT(map_count(&shard->transactions) == 0);
    map_deinit(&shard->transactions);
    map_deinit(&shard->groups);
    topic_names_deinit(&shard->names);
    heap_deinit(&shard->timers);
}

/* ---- the step ---- */

static void on_shard_tick(struct group_shard *shard)
{
    struct heap_node *node = NULL;
    while ((node = heap_first(&shard->timers)) && node->key <= shard->now_ms) {
        heap_remove(&shard->timers, node);
        struct group_timer *timer = CONTAINER_OF(node, struct group_timer, node);
        timer->on_timeout(shard, timer);
    }
}

static void dispatch_shard(struct group_shard *shard, const struct group_event *event)
{
    bool is_active = shard->state == GROUP_SHARD_ACTIVE;
    switch (event->type) {
    case GROUP_EVENT_RECORD:
    case GROUP_EVENT_TXN_RECORD:
        if (shard->state == GROUP_SHARD_UNLOADED) break;
        ASSERT(shard->state == GROUP_SHARD_LOADING);
        shard->counters.records_loaded++;
        apply_record(shard, &event->record, event->type == GROUP_EVENT_TXN_RECORD ? event->producer_id : -1);
        break;
    case GROUP_EVENT_MARKER:
        staged_end(shard, event->producer_id, event->is_abort);
        snapshot_go_on(shard);
        break;
    case GROUP_EVENT_LOADED:
        if (shard->state != GROUP_SHARD_UNLOADED) on_loaded(shard);
        break;
    case GROUP_EVENT_REQUEST:
        event->request->random[0] = event->random[0];
        event->request->random[1] = event->random[1];
        on_shard_request(shard, event->request);
        break;
    case GROUP_EVENT_APPENDED:
        if (is_active) on_appended(shard, event->appended.token, event->appended.error);
        break;
    case GROUP_EVENT_TICK: on_shard_tick(shard); break;
    case GROUP_EVENT_TOPIC_DELETED:
        if (is_active) on_topic_deleted(shard, event->topic.name, event->topic.id);
        break;
    case GROUP_EVENT_DELETED_CHANGED:
        if (is_active && map_count(&shard->groups) > 0) timer_set(shard, &shard->moves.timer, 0);
        break;
    case GROUP_EVENT_LOG_LOSS:
        if (is_active) lower_lost_offsets_soon(shard);
        break;
    case GROUP_EVENT_LOGS_KNOWN:
        if (is_active) timer_set(shard, &shard->expiry, 0);
        break;
    case GROUP_EVENT_EVICT:
        if (is_active) on_evict(shard, event->group_id);
        break;
    case GROUP_EVENT_SNAPSHOT: on_snapshot(shard); break;
    case GROUP_EVENT_UNLOADED:
        if (shard->state != GROUP_SHARD_UNLOADED) on_unloaded(shard);
        break;
    }
}

void group_shard_step(struct group_shard *shard, const struct group_event *event, struct group_actions *actions)
{
    ASSERT(event->now_ms >= shard->now_ms);
    list_init(&actions->appends);
    list_init(&actions->completed);
    actions->lacks_memory = actions->wants_memory = false;
    shard->now_ms = event->now_ms;
    shard->wall_ms = event->wall_ms;
    stamp_clock_look(&shard->clock, event->wall_ms, event->now_ms);
    shard->actions = actions;
    dispatch_shard(shard, event);
    const struct heap_node *first = heap_first(&shard->timers);
    actions->deadline_ms = first ? first->key : INT64_MAX;
    shard->actions = NULL;
    if (shard->state != GROUP_SHARD_LOADING) group_shard_invariants(shard);
}

/* ---- invariants ---- */

static void check_batches(const struct group_shard *shard)
{
    uint64_t last = 0;
    LIST_FOR_EACH (&shard->batches, node) {
        const struct group_batch *batch = CONTAINER_OF(node, struct group_batch, node);
        ASSERT(batch->append.token > last);
        ASSERT(group_get(shard, batch->group->id) == batch->group);
        ASSERT_IMPLIES(batch->kind == BATCH_DELETE, batch->group->is_deleting);
        last = batch->append.token;
    }
    ASSERT(last <= shard->last_token);
}

static void check_shard_groups(const struct group_shard *shard)
{
    uint64_t offsets = 0;
    size_t bytes = 0;
    uint32_t waiting = 0;
    MAP_FOR_EACH (&shard->groups, const struct group, group) {
        group->type->invariants(group);
        group_offsets_invariants(&group->offsets);
        staged_invariants(group);
        uint32_t batches = 0;
        LIST_FOR_EACH (&shard->batches, node) batches += CONTAINER_OF(node, struct group_batch, node)->group == group;
        LIST_FOR_EACH (&group->waiting, node) waiting++;
        ASSERT(batches == group->batch_count);
        ASSERT_IMPLIES(group->is_deleting, batches > 0);
        ASSERT(group->accounted.used == group_bytes(group));
        offsets += group->offsets.count;
        bytes += group->accounted.used;
    }
    ASSERT(offsets == shard->offset_count);
    ASSERT(bytes == shard->bytes);
    ASSERT(waiting == shard->waiting_count);
}

#ifdef SKIFF_VERIFY
#define FULL_SCAN true
#else
#define FULL_SCAN false
#endif

void group_shard_invariants(const struct group_shard *shard)
{
    ASSERT_IMPLIES(shard->state != GROUP_SHARD_ACTIVE, list_is_empty(&shard->batches));
    ASSERT_IMPLIES(shard->state != GROUP_SHARD_ACTIVE, heap_first(&shard->timers) == NULL);
    ASSERT_IMPLIES(shard->state == GROUP_SHARD_UNLOADED, map_count(&shard->groups) == 0);
    ASSERT_IMPLIES(shard->snapshot.state != GROUP_SNAPSHOT_RUNNING, list_is_empty(&shard->snapshot.groups));
    if (!FULL_SCAN) return;
    check_batches(shard);
    check_shard_groups(shard);
}
