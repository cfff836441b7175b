#include "broker/server/table_watch.h"

#include "broker/cluster/peers.h"
#include "broker/cluster/topic_settings.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/metrics.h"
#include "common/mutant.h"
#include "proto/api.h"

#include <stdio.h>

#define INTERVAL_MS_MAX      5000
#define OFFSET_FETCH_VERSION 8
#define CALL_MS              10000

struct watched_table {
    struct table_watch *watch;
    struct uuid topic_id;
    struct peer_call call;
    struct table_status status; /* without its texts */
    int64_t since_ms;           /* when this broker began to ask */
    int32_t partitions_behind;
    bool was_denied;
};

struct table_watch {
    struct env *env;
    const struct image *image;
    struct replica_manager *replicas;
    const struct group_coordinator *groups;
    int64_t interval_us;
    struct peers *peers; /* NULL before the first table */
    struct map tables;   /* by topic id */
    struct env_timer timer;
    int32_t partitions_behind; /* of all tables */
    bool is_stopped;
};

static int32_t own_node_id(const struct table_watch *watch) { return replica_manager_network(watch->replicas)->node_id; }

static bool has_replica_here(const struct table_watch *watch, const struct image_topic *topic)
{
    struct replica_info info;
    for (int32_t p = 0; p < topic->partition_count; p++)
        if (replica_manager_info(watch->replicas, topic->id, p, &info)) return true;
    return false;
}

/* ---- asking ---- */

/* A writer that was paused may commit the offsets of a topic that has since been created again. */
static void take_table_offsets(struct watched_table *table, const struct image_topic *topic,
                               const struct offset_fetch_response_groups_topics *offsets)
{
    char id[UUID_TEXT_SIZE];
    struct table_status status = TABLE_STATUS_UNKNOWN;
    uuid_text(topic->id, id);
    for (int32_t i = 0; i < offsets->partitions_count; i++) {
        if (offsets->partitions[i].error_code) return;
        if (offsets->partitions[i].partition_index == 0) status = table_status_decode(offsets->partitions[i].metadata);
    }
    if (status.topic_id.p && !slice_equal_str(status.topic_id, id) && !MUTANT("table_offsets_of_other_topic")) return;
    for (int32_t i = 0; i < offsets->partitions_count; i++) {
        replica_manager_note_table_offset(table->watch->replicas, topic->id, offsets->partitions[i].partition_index,
                                          max_i64(offsets->partitions[i].committed_offset, 0));
    }
    status.name = status.location = status.reason = status.topic_id = status.table_id = SLICE_NULL;
    if (status.condition != TABLE_UNKNOWN) table->status = status;
}

static void on_table_offsets(struct peer_call *call, const void *message, int64_t)
{
    struct watched_table *table = CONTAINER_OF(call, struct watched_table, call);
    const struct offset_fetch_response *response = message;
    const struct image_topic *topic = image_topic_by_id(table->watch->image, table->topic_id);
    if (!topic || !response || response->groups_count != 1) return;
    const struct offset_fetch_response_groups *group = response->groups;
    if (group->error_code == KAFKA_GROUP_AUTHORIZATION_FAILED && !table->was_denied) {
        log_line(env_logger(table->watch->env), LOG_WARN, "tables",
                 "this broker cannot learn how far the table of %s is, and so keeps up to iceberg.hold.bytes of each partition: allow the "
                 "brokers to Describe the topic and the group " TABLE_GROUP_PREFIX "%s",
                 topic->name, topic->name);
    }
    table->was_denied = group->error_code == KAFKA_GROUP_AUTHORIZATION_FAILED;
    for (int32_t i = 0; !group->error_code && i < group->topics_count; i++)
        if (slice_equal_str(group->topics[i].name, topic->name)) take_table_offsets(table, topic, &group->topics[i]);
}

static void ask_table_offsets(struct watched_table *table, const struct image_topic *topic)
{
    struct table_watch *watch = table->watch;
    const struct image_topic *offsets = image_topic_by_name(watch->image, SLICE_LITERAL(OFFSETS_TOPIC));
    char name[sizeof TABLE_GROUP_PREFIX + TOPIC_NAME_MAX];
    int32_t partition = 0;
    (void)snprintf(name, sizeof name, TABLE_GROUP_PREFIX "%s", topic->name);
    if (peer_call_is_pending(&table->call) || !offsets || group_coordinator_partition(watch->groups, slice_str(name), &partition)) return;
    struct offset_fetch_request_groups group = {.group_id = slice_str(name), .member_epoch = -1, .topics_count = -1};
    table->call = (struct peer_call){
        .api_key = API_OFFSET_FETCH, .api_version = OFFSET_FETCH_VERSION, .timeout_ms = CALL_MS, .done = on_table_offsets};
    if (!watch->peers) watch->peers = peers_create(replica_manager_network(watch->replicas), (struct peer_options){.purpose = "tables"});
    struct offset_fetch_request request;
    CODEC_INIT(offset_fetch_request, &request);
    request.groups = &group;
    request.groups_count = 1;
    (void)!peer_send(watch->peers, &table->call, offsets->partitions[partition].leader, &request);
}

static void forget_table(struct table_watch *watch, struct watched_table *table)
{
    peer_cancel(&table->call);
    mem_free(map_remove(&watch->tables, MAP_KEY(&table->topic_id)));
}

/* Before the writer's first report, the replicas take the table for empty. */
static int32_t count_partitions_behind(const struct watched_table *table, const struct image_topic *topic)
{
    bool needs_every_record = topic_table_mode(topic) == TABLE_APPEND;
    int32_t count = 0;
    for (int32_t p = 0; table->status.condition != TABLE_UNKNOWN && p < topic->partition_count; p++)
        count += replica_manager_is_table_behind(table->watch->replicas, topic->id, p, needs_every_record);
    return count;
}

static void on_table_timer(struct env_timer *timer, int64_t now_us)
{
    struct table_watch *watch = CONTAINER_OF(timer, struct table_watch, timer);
    watch->partitions_behind = 0;
    MAP_FOR_EACH (&watch->tables, struct watched_table, table) {
        const struct image_topic *topic = image_topic_by_id(watch->image, table->topic_id);
        if (!topic || topic_table_mode(topic) == TABLE_OFF) {
            forget_table(watch, table);
            continue;
        }
        if (has_replica_here(watch, topic)) ask_table_offsets(table, topic);
        table->partitions_behind = count_partitions_behind(table, topic);
        watch->partitions_behind += table->partitions_behind;
    }
    if (map_count(&watch->tables) > 0) env_timer_set(watch->env, timer, now_us + watch->interval_us);
}

static void watch_tables_of(struct table_watch *watch, const struct topic_list *topics)
{
    for (uint32_t i = 0; i < topics->count && !watch->is_stopped; i++) {
        const struct image_topic *topic = topics->items[i];
        if (topic_table_mode(topic) == TABLE_OFF || map_get(&watch->tables, MAP_KEY(&topic->id))) continue;
        struct watched_table *table = mem_alloc(sizeof *table);
        *table = (struct watched_table){watch, topic->id, .status = TABLE_STATUS_UNKNOWN, .since_ms = env_wall_ms(watch->env)};
        map_put(&watch->tables, MAP_KEY(&table->topic_id), table);
        if (map_count(&watch->tables) == 1) env_timer_set(watch->env, &watch->timer, env_now_us(watch->env) + watch->interval_us);
    }
}

void table_watch_apply(struct table_watch *watch, const struct image_delta *delta)
{
    watch_tables_of(watch, &delta->topics_created);
    watch_tables_of(watch, &delta->topics_configured);
}

/* ---- metrics ---- */

static void put_known_metric(struct metrics *metrics, enum metric_id id, const struct image_topic *topic, int64_t value)
{
    if (value >= 0) metrics_put_one(metrics, id, topic->name, (double)value);
}

void table_watch_measure(const struct table_watch *watch, struct metrics *metrics)
{
    MAP_FOR_EACH (&watch->tables, const struct watched_table, table) {
        const struct image_topic *topic = image_topic_by_id(watch->image, table->topic_id);
        int64_t lag = -1;
        for (int32_t p = 0; topic && p < topic->partition_count; p++) {
            int64_t own = topic->partitions[p].leader == own_node_id(watch) ? replica_manager_table_lag(watch->replicas, topic->id, p) : -1;
            if (own < 0) continue;
            lag = max_i64(lag, 0) + own;
            if (p > 0) continue;
            put_known_metric(metrics, METRIC_TABLE_ROWS, topic, table->status.rows);
            put_known_metric(metrics, METRIC_TABLE_BAD_ROWS, topic, table->status.bad_rows);
            put_known_metric(metrics, METRIC_TABLE_MISSED, topic, table->status.missed_offsets);
            put_known_metric(metrics, METRIC_TABLE_GAP, topic, table_status_has_recent_gap(&table->status, env_wall_ms(watch->env)));
            put_known_metric(metrics, METRIC_TABLE_STUCK, topic,
                             table_status_stuck_ms(&table->status, table->since_ms, env_wall_ms(watch->env)) / 1000);
        }
        put_known_metric(metrics, METRIC_TABLE_LAG, topic, lag);
        if (lag >= 0) put_known_metric(metrics, METRIC_TABLE_BEHIND, topic, table->partitions_behind);
    }
}

const int32_t *table_watch_partitions_behind(const struct table_watch *watch) { return &watch->partitions_behind; }

/* ---- life ---- */

struct table_watch *table_watch_create(struct env *env, const struct image *image, struct replica_manager *replicas,
                                       const struct group_coordinator *groups, int64_t interval_ms)
{
    struct table_watch *watch = mem_alloc(sizeof *watch);
    *watch = (struct table_watch){env, image, replicas, groups, .interval_us = min_i64(interval_ms, INTERVAL_MS_MAX) * 1000};
    map_init(&watch->tables, 0);
    env_timer_init(&watch->timer, on_table_timer);
    return watch;
}

void table_watch_stop(struct table_watch *watch)
{
    if (!watch) return;
    watch->is_stopped = true;
    env_timer_clear(watch->env, &watch->timer);
    MAP_FOR_EACH (&watch->tables, struct watched_table, table) forget_table(watch, table);
    if (watch->peers) peers_destroy(watch->peers);
    watch->peers = NULL;
}

void table_watch_destroy(struct table_watch *watch)
{
    table_watch_stop(watch);
    if (watch) map_deinit(&watch->tables);
    mem_free(watch);
}
