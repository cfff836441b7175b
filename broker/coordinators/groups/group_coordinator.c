#include "broker/coordinators/groups/group_coordinator.h"

#include "broker/coordinators/groups/group_image.h"
#include "broker/coordinators/groups/log_ranges.h"
#include "broker/coordinators/groups/overdue_groups.h"
#include "broker/coordinators/runtime/snapshot_policy.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/mem.h"
#include "controller/metadata/cluster_settings.h"
#include "controller/metadata/image_losses.h"
#include "controller/metadata/safe_defaults.h"

#define NO_OFFSET (-1)

#define EVICTION_PAUSE_US 1000000 /* the memory is free only when the tombstones are committed */
#define EVICTION_PARTS    16      /* of the pool, one is freed at a time */

struct group_coordinator {
    struct coordinator_shell shell;
    struct group_config config;
    struct group_image image;
    struct pool pool;
    uint64_t closed_epochs[GROUP_KINDS]; /* what shards have counted that are gone */
    int64_t snapshot_bytes_min;
    struct log_ranges *ranges; /* NULL until an offset is overdue */
    struct env_timer eviction;
    int64_t evicted_us;
};

/* What an office holds. */
struct group_core {
    struct group_shard shard;
    struct snapshot_policy log;
};

static struct group_coordinator *groups_of(const struct office *office)
{
    return CONTAINER_OF(office->shell, struct group_coordinator, shell);
}
static struct group_shard *shard_in(const struct office *office) { return &((struct group_core *)office->core)->shard; }
static struct snapshot_policy *log_in(const struct office *office) { return &((struct group_core *)office->core)->log; }

/* ---- steps --------------------------------------------------------------------------------------------------------- */

/* A JoinGroup is answered from memory, and may have waited for longer than the lease lasts. So the lease is checked again. Other requests
 * are answered in the turn in which they came, or when their record is committed. */
static void doubt_join(const struct group_coordinator *c, struct group_request *request)
{
    if (request->type != GROUP_JOIN || request->out.join.error_code || shell_holds_lease(&c->shell)) return;
    CODEC_INIT(join_group_response, &request->out.join);
    group_request_fail(request, KAFKA_NOT_COORDINATOR);
}

static void append_group_records(struct office *office, const struct group_append *append)
{
    if (append->transactional)
        office_append_in_txn(office, append->token, &CONTAINER_OF(append->transactional, struct group_call, request)->txn);
    else
        office_append(office, append->token, append->bytes);
    for (size_t i = 0; i < append->count; i++) office_add_record(office, append->records[i].key, append->records[i].value);
}

static void take_actions(struct office *office, struct group_actions *actions, int64_t now_us)
{
    for (struct list_node *node; (node = list_pop_front(&actions->appends));)
        append_group_records(office, CONTAINER_OF(node, struct group_append, node));
    office_wake_at(office, actions->deadline_ms);
    for (struct list_node *node; (node = list_pop_front(&actions->completed));) {
        struct group_call *call = CONTAINER_OF(CONTAINER_OF(node, struct group_request, node), struct group_call, request);
        doubt_join(groups_of(office), &call->request);
        call->done(call, now_us);
    }
}

static void tell_group_lacks_memory(const struct office *office, struct slice group_id)
{
    const struct pool *pool = &groups_of(office)->pool;
    const struct group *group = map_get(&shard_in(office)->groups, group_id);
    budget_reached(env_budgets(office->shell->env), BUDGET_GROUP_BYTES,
                   "group %.*s gets no more members or offsets. It has %zu bytes of memory, and all groups %zu of %zu; one group may have "
                   "half, and one user three quarters. Delete groups, or raise the node's memory limit",
                   (int)min_size(group_id.n, CLIENT_ID_MAX), (const char *)group_id.p, group ? group->accounted.used : 0, pool->used,
                   pool->size);
}

static void step(struct office *office, struct group_event *event, int64_t now_us)
{
    struct group_actions actions;
    event->now_ms = now_us / 1000;
    event->wall_ms = env_wall_ms(office->shell->env);
    group_shard_step(shard_in(office), event, &actions);
    if (actions.lacks_memory && event->type == GROUP_EVENT_REQUEST) tell_group_lacks_memory(office, event->request->group_id);
    if (actions.wants_memory && groups_of(office)->config.may_have_record)
        env_timer_set(office->shell->env, &groups_of(office)->eviction, max_i64(now_us, groups_of(office)->evicted_us + EVICTION_PAUSE_US));
    take_actions(office, &actions, now_us);
}

/* ---- overdue offsets ----------------------------------------------------------------------------------------------- */

static void on_log_ranges(void *user, int64_t now_us)
{
    struct group_coordinator *c = user;
    uint32_t at = 0;
    for (struct office *office; (office = shell_next_office(&c->shell, &at));)
        step(office, &(struct group_event){.type = GROUP_EVENT_LOGS_KNOWN}, now_us);
}

static bool may_have_record(void *user, const struct known_topic *topic, int32_t partition, int64_t offset)
{
    struct group_coordinator *c = user;
    if (!c->ranges) c->ranges = log_ranges_create(replica_manager_network(c->shell.replicas), on_log_ranges, c);
    return log_ranges_may_contain(c->ranges, topic->id, partition, offset);
}

static void follow_offsets_retention(struct group_coordinator *c)
{
    struct offsets_retention retention = offsets_retention_in_force(c->shell.image, c->image.config);
    c->config.offsets_retention_ms = retention.ms;
    c->config.may_have_record = retention.keeps_unread ? may_have_record : NULL;
}

static void on_eviction_timer(struct env_timer *timer, int64_t now_us)
{
    struct group_coordinator *c = CONTAINER_OF(timer, struct group_coordinator, eviction);
    struct overdue_groups overdue = {.wall_ms = env_wall_ms(c->shell.env)};
    uint32_t at = 0;
    c->evicted_us = now_us;
    for (struct office *office; (office = shell_next_office(&c->shell, &at));) overdue_groups_add(&overdue, shard_in(office), office);
    overdue_groups_keep_oldest(&overdue, c->pool.size / EVICTION_PARTS);
    if (overdue.count > 0)
        log_line(env_logger(c->shell.env), LOG_WARN, "groups",
                 "memory for groups is short, so %zu groups lose their offsets, though they have unread records. None has been used for "
                 "offsets.retention.minutes, and the oldest is %.*s. To keep such groups, raise the node's memory limit",
                 overdue.count, (int)min_size(overdue.items[0].group->id.n, CLIENT_ID_MAX), (const char *)overdue.items[0].group->id.p);
    for (size_t i = 0; i < overdue.count; i++)
        step(overdue.items[i].user, &(struct group_event){.type = GROUP_EVENT_EVICT, .group_id = overdue.items[i].group->id}, now_us);
    mem_free(overdue.items);
}

/* ---- what the shell calls ------------------------------------------------------------------------------------------ */

static void open_groups(struct office *office)
{
    group_shard_init(shard_in(office), &groups_of(office)->config, env_random64(office->shell->env));
}

static void replay_group_record(struct office *office, const struct record_batch *batch, const struct record *record, int64_t now_us)
{
    struct group_event event = {.type = record_batch_is_transactional(batch) ? GROUP_EVENT_TXN_RECORD : GROUP_EVENT_RECORD,
                                .producer_id = batch->producer_id,
                                .record = {.key = record->key, .value = record->value}};
    step(office, &event, now_us);
}

static void replay_group_marker(struct office *office, int64_t producer_id, bool is_abort, int64_t now_us)
{
    step(office, &(struct group_event){.type = GROUP_EVENT_MARKER, .producer_id = producer_id, .is_abort = is_abort}, now_us);
}

static void on_groups_loaded(struct office *office, int64_t now_us)
{
    struct group_event event = {.type = GROUP_EVENT_LOADED};
    const struct group_counters *counters = &shard_in(office)->counters;
    step(office, &event, now_us);
    *log_in(office) = (struct snapshot_policy){
        .bytes_min = groups_of(office)->snapshot_bytes_min, .applied_end = office->end_offset, .grown_bytes = office->log_bytes};
    if (office->end_offset > 0)
        log_line(env_logger(office->shell->env), LOG_INFO, "groups",
                 "coordinator of " OFFSETS_TOPIC "-%d (leader epoch %d) serves: %u groups, %llu offsets from %llu records, %lld ms",
                 office->partition, office->leader_epoch, map_count(&shard_in(office)->groups),
                 (unsigned long long)shard_in(office)->offset_count, (unsigned long long)counters->records_loaded,
                 (long long)(env_now_us(office->shell->env) - office->began_us) / 1000);
    if (counters->records_skipped + counters->records_malformed + office->unreadable_count > 0)
        log_line(env_logger(office->shell->env), LOG_WARN, "groups",
                 OFFSETS_TOPIC
                 "-%d holds %llu records of kinds that are not served, %llu that are malformed and %llu batches that cannot be"
                 " opened: they stay in the log, which only compaction can keep small",
                 office->partition, (unsigned long long)counters->records_skipped, (unsigned long long)counters->records_malformed,
                 (unsigned long long)office->unreadable_count);
}

static void on_groups_appended(struct office *office, uint64_t token, enum kafka_error error, int64_t now_us)
{
    step(office, &(struct group_event){.type = GROUP_EVENT_APPENDED, .appended = {.token = token, .error = error}}, now_us);
}

/* Keeps the log small where the cleaner does not: begins a snapshot, and lets the log begin there when the snapshot is committed. */
static void look_after_log(struct office *office, int64_t now_us)
{
    struct group_event event = {.type = GROUP_EVENT_SNAPSHOT};
    if (shard_in(office)->snapshot.state == GROUP_SNAPSHOT_RUNNING) return;
    int64_t start = snapshot_policy_end(log_in(office), shard_in(office)->snapshot.state == GROUP_SNAPSHOT_DONE);
    if (start != NO_OFFSET) {
        env_mark(office->shell->env, "groups: the log was written again");
        log_line(env_logger(office->shell->env), LOG_INFO, "groups",
                 OFFSETS_TOPIC "-%d is written again in %llu records and begins at offset %lld now", office->partition,
                 (unsigned long long)shard_in(office)->snapshot.records, (long long)start);
        (void)replica_manager_advance_start(office->shell->replicas, office->topic_id, office->partition, start);
    }
    struct replica_info info;
    if (replica_manager_info(office->shell->replicas, office->topic_id, office->partition, &info))
        snapshot_policy_measured(log_in(office), info.is_cleanable, info.size_bytes);
    bool is_due = snapshot_policy_is_due(log_in(office), group_shard_bytes(shard_in(office)), shard_in(office)->snapshot.bytes);
    if (!is_due || office->unreadable_count > 0 || !group_shard_can_snapshot(shard_in(office))) return;
    snapshot_policy_begin(log_in(office));
    step(office, &event, now_us);
}

static void on_group_log_grown(struct office *office, int64_t bytes, int64_t end, int64_t now_us)
{
    snapshot_policy_grown(log_in(office), bytes, end);
    look_after_log(office, now_us);
}

static void tick_groups(struct office *office, int64_t now_us) { step(office, &(struct group_event){.type = GROUP_EVENT_TICK}, now_us); }

static void close_groups(struct office *office, int64_t now_us)
{
    step(office, &(struct group_event){.type = GROUP_EVENT_UNLOADED}, now_us);
    for (enum group_kind kind = 0; kind < GROUP_KINDS; kind++)
        groups_of(office)->closed_epochs[kind] += shard_in(office)->counters.epochs[kind];
    group_shard_deinit(shard_in(office));
}

static const struct shell_binding group_binding = {
    .topic = OFFSETS_TOPIC,
    .core_size = sizeof(struct group_core),
    .open = open_groups,
    .replay = replay_group_record,
    .replay_marker = replay_group_marker,
    .loaded = on_groups_loaded,
    .appended = on_groups_appended,
    .grown = on_group_log_grown,
    .tick = tick_groups,
    .close = close_groups,
};

/* ---- life ---------------------------------------------------------------------------------------------------------- */

static struct group_config config_of(const struct config *config)
{
    return (struct group_config){
        .group_initial_rebalance_delay_ms = (int32_t)config_number(config, CONFIG_GROUP_INITIAL_REBALANCE_DELAY_MS),
        .group_max_size = (int32_t)config_number(config, CONFIG_GROUP_MAX_SIZE),
        .group_min_session_timeout_ms = (int32_t)config_number(config, CONFIG_GROUP_MIN_SESSION_TIMEOUT_MS),
        .group_max_session_timeout_ms = (int32_t)config_number(config, CONFIG_GROUP_MAX_SESSION_TIMEOUT_MS),
        .offset_metadata_max_bytes = (int32_t)config_number(config, CONFIG_OFFSET_METADATA_MAX_BYTES),
        .offsets_commit_timeout_ms = (int32_t)config_number(config, CONFIG_OFFSETS_COMMIT_TIMEOUT_MS),
        .offsets_retention_check_interval_ms = config_number(config, CONFIG_OFFSETS_RETENTION_CHECK_INTERVAL_MS),
    };
}

struct group_coordinator *group_coordinator_create(struct env *env, const struct config *config, const struct image *image,
                                                   struct replica_manager *replicas, struct controller_channel *controller, int32_t node_id)
{
    struct group_coordinator *c = mem_alloc(sizeof *c);
    c->shell = (struct coordinator_shell){
        .binding = &group_binding, .env = env, .image = image, .replicas = replicas, .controller = controller, .node_id = node_id};
    shell_init(&c->shell);
    c->config = config_of(config);
    c->config.pool = &c->pool;
    c->pool.size = config_budget(config, BUDGET_GROUP_BYTES);
    env_budgets(c->shell.env)->pools[BUDGET_GROUP_BYTES] = &c->pool;
    group_image_init(&c->image, image, config, &c->config);
    c->config.user = c;
    follow_offsets_retention(c);
    env_timer_init(&c->eviction, on_eviction_timer);
    c->snapshot_bytes_min = config_number(config, CONFIG_OFFSETS_TOPIC_SNAPSHOT_MIN_BYTES);
    return c;
}

static void tell_topic_deleted(struct group_coordinator *c, const struct image_topic *topic, int64_t now_us)
{
    struct group_event event = {.type = GROUP_EVENT_TOPIC_DELETED,
                                .topic = {.name = slice_make(topic->name, topic->name_size), .id = topic->id}};
    uint32_t at = 0;
    if (image_topic_by_id(c->shell.image, topic->id)) return; /* it has been brought back already */
    for (struct office *office; (office = shell_next_office(&c->shell, &at));) step(office, &event, now_us);
}

void group_coordinator_apply(struct group_coordinator *c, const struct image_delta *delta, int64_t now_us)
{
    group_image_apply(&c->image, delta);
    follow_offsets_retention(c);
    shell_apply(&c->shell, delta, now_us);
    for (uint32_t i = 0; i < delta->topics_removed.count; i++) tell_topic_deleted(c, delta->topics_removed.items[i], now_us);
    uint32_t at = 0;
    for (struct office *office; delta->deleted_changed && (office = shell_next_office(&c->shell, &at));)
        step(office, &(struct group_event){.type = GROUP_EVENT_DELETED_CHANGED}, now_us);
    if (!image_delta_has_loss(delta)) return;
    at = 0;
    for (struct office *office; (office = shell_next_office(&c->shell, &at));)
        step(office, &(struct group_event){.type = GROUP_EVENT_LOG_LOSS}, now_us);
}

void group_coordinator_stop(struct group_coordinator *c, int64_t now_us)
{
    shell_stop(&c->shell, now_us);
    env_timer_clear(c->shell.env, &c->eviction);
    log_ranges_destroy(c->ranges);
    c->ranges = NULL;
}

void group_coordinator_destroy(struct group_coordinator *c)
{
    if (!c) return;
    shell_deinit(&c->shell);
    if (c->pool.partner) c->pool.partner->partner = NULL;
    mem_free(c);
}

/* ---- requests ------------------------------------------------------------------------------------------------------ */

enum kafka_error group_coordinator_partition(const struct group_coordinator *c, struct slice group_id, int32_t *partition)
{
    return shell_partition_of(&c->shell, group_id, partition);
}

/* What members are told while their group is being loaded, as in Kafka. A Heartbeat succeeds. A SyncGroup must join again, because a
 * rebalance that was under way is lost. */
static enum kafka_error soften(enum group_request_type type, enum kafka_error error)
{
    if (error != KAFKA_COORDINATOR_LOAD_IN_PROGRESS) return error;
    if (type == GROUP_HEARTBEAT) return KAFKA_NONE;
    return type == GROUP_SYNC ? KAFKA_REBALANCE_IN_PROGRESS : error;
}

static enum kafka_error check_heartbeat_alone(const struct group_coordinator *c, struct group_request *request)
{
    if (request->type == GROUP_CONSUMER_HEARTBEAT) return group_check_consumer_heartbeat(&c->config, request);
    if (request->type == GROUP_STREAMS_HEARTBEAT) return group_check_streams_heartbeat(request);
    return request->type == GROUP_SHARE_HEARTBEAT ? group_check_share_heartbeat(request) : KAFKA_NONE;
}

void group_coordinator_send(struct group_coordinator *c, struct group_call *call, int64_t now_us)
{
    enum kafka_error error = check_heartbeat_alone(c, &call->request);
    struct office *office = error ? NULL : shell_office_of(&c->shell, call->request.group_id, &error);
    if (!office) {
        error = soften(call->request.type, error);
        if (error) group_request_fail(&call->request, error); /* without an error the answer is a success already */
        call->done(call, now_us);
        return;
    }
    struct group_event event = {.type = GROUP_EVENT_REQUEST, .request = &call->request};
    event.random[0] = env_random64(c->shell.env);
    event.random[1] = env_random64(c->shell.env);
    call->request.is_unsure = !shell_holds_lease(&c->shell);
    if (call->request.is_unsure) {
        env_mark(c->shell.env, "groups: no lease");
        controller_channel_renew_lease(c->shell.controller);
    }
    step(office, &event, now_us);
}

enum kafka_error group_coordinator_guard(const struct group_coordinator *c, struct slice group_id, struct office_txn *txn,
                                         int32_t *partition)
{
    enum kafka_error error;
    const struct office *office = shell_office_of(&c->shell, group_id, &error);
    if (!office) return error;
    *partition = office->partition;
    error =
        replica_manager_guard(c->shell.replicas, office->topic_id, office->partition, txn->producer_id, txn->producer_epoch, &txn->guard);
    return error == KAFKA_NONE || error == KAFKA_INVALID_PRODUCER_EPOCH ? error : KAFKA_NOT_COORDINATOR;
}

enum kafka_error group_coordinator_write_marker(struct group_coordinator *c, struct replica_marker *marker)
{
    const struct image_topic *topic = image_topic_by_id(c->shell.image, marker->topic_id);
    enum kafka_error error;
    if (c->shell.is_stopped) return KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (!topic || strcmp(topic->name, OFFSETS_TOPIC) != 0 || marker->partition < 0 || marker->partition >= topic->partition_count) {
        replica_manager_write_marker(c->shell.replicas, marker);
        return KAFKA_NONE;
    }
    struct office *office = shell_office_at(&c->shell, marker->partition, &error);
    if (!office) return KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (marker->producer_id < 0 || marker->producer_epoch < 0) return KAFKA_INVALID_PRODUCER_EPOCH;
    office_write_marker(office, marker);
    return KAFKA_NONE;
}

const struct group_shard *group_coordinator_shard(const struct group_coordinator *c, struct slice group_id, enum kafka_error *error)
{
    const struct office *office = shell_office_of(&c->shell, group_id, error);
    if (office && !shell_holds_lease(&c->shell)) *error = KAFKA_NOT_COORDINATOR;
    return !office || *error ? NULL : shard_in(office);
}

const struct group_shard *group_coordinator_shard_at(const struct group_coordinator *c, int32_t partition)
{
    enum kafka_error error;
    const struct office *office = shell_office_at(&c->shell, partition, &error);
    return office ? shard_in(office) : NULL;
}

const struct group_shard *group_coordinator_next(const struct group_coordinator *c, uint32_t *position)
{
    const struct office *office = shell_next_office(&c->shell, position);
    return office ? shard_in(office) : NULL;
}

void group_coordinator_set_authorizer(struct group_coordinator *c, struct authorizer *authorizer) { c->image.authorizer = authorizer; }

bool group_coordinator_serves_consumers(const struct group_coordinator *c) { return group_image_has_consumer_protocol(&c->image); }

bool group_coordinator_serves_streams(const struct group_coordinator *c) { return group_image_has_streams_protocol(&c->image); }

uint64_t group_coordinator_epochs(const struct group_coordinator *c, enum group_kind kind)
{
    uint64_t count = c->closed_epochs[kind];
    uint32_t at = 0;
    for (const struct group_shard *shard; (shard = group_coordinator_next(c, &at));) count += shard->counters.epochs[kind];
    return count;
}

enum kafka_error group_coordinator_check_all(const struct group_coordinator *c) { return shell_check_all(&c->shell); }
