/* The logs of deleted topics. The metadata decides about them: a broker that wants to drop some only asks for that, and deletes them when
 * it is no longer counted on (D-UNDELETE). See replica_deleted.h. */
#include "broker/replication/replica_deleted.h"

#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/metadata/image_deleted.h"

#define LOOK_SOON_US 100000 /* many changes share one look at the delays */
#define ASK_AGAIN_US 1000000

struct deleted_logs {
    struct replica_manager *manager;
    struct env_timer timer;
    bool is_planned;
};

static bool is_replica_here(const struct replica_manager *m, const struct image_topic *topic, int32_t partition)
{
    return topic && partition < topic->partition_count &&
           node_ids_contain(image_replicas(&topic->partitions[partition]), m->options.node_id) &&
           replica_share_has(m->options.share, topic->id, partition);
}

bool deleted_log_is_kept(void *manager, struct slice name, struct topic_id_partition target)
{
    const struct replica_manager *m = manager;
    const struct image_topic *topic = image_topic_or_deleted(m->image, target.topic_id);
    if (!is_replica_here(m, topic, target.partition)) return false;
    return image_deleted_get(m->image, target.topic_id) || (!slice_equal_str(name, topic->name) && !MUTANT("renamed_log_is_stray"));
}

/* ---- asking ---- */

static void ask_to_drop(struct replica_manager *m, const struct image_deleted_topic *deleted)
{
    for (int32_t i = 0; MUTANT("kept_log_dropped_unasked") && i < deleted->topic->partition_count; i++) {
        struct disk_log *log = disks_find_kept(m->disks, deleted->topic->id, i);
        if (log) disk_log_delete(log, (struct removal_cause){.reason = REMOVE_TOPIC_DELETED});
    }
    if (!MUTANT("kept_log_dropped_unasked")) controller_channel_report_deleted(m->channel, deleted->topic->id, true, 0);
}

/* The oldest topics go first. */
int64_t deleted_logs_drop(void *manager, const struct log_dir *dir, int64_t wanted_bytes)
{
    struct replica_manager *m = manager;
    int64_t bytes = 0;
    MAP_FOR_EACH (&m->image->deleted, const struct image_deleted_topic, deleted) {
        int64_t before = bytes;
        for (int32_t i = 0; i < deleted->topic->partition_count; i++) {
            const struct disk_log *log = disks_find_kept(m->disks, deleted->topic->id, i);
            if (log && disk_log_dir(log) == dir) bytes += plog_size(disk_log_view(log)) + plog_delayed_bytes(disk_log_view(log));
        }
        if (bytes > before) ask_to_drop(m, deleted);
        if (bytes >= wanted_bytes) break;
    }
    return bytes;
}

/* Returns whether it has asked for something. A stranded log cannot give up its name, which a new topic may need. */
static bool look_at_own_delay(struct replica_manager *m, const struct image_deleted_topic *deleted)
{
    bool has_logs = false, is_stranded = false;
    for (int32_t i = 0; i < deleted->topic->partition_count; i++) {
        const struct disk_log *log = disks_find_kept(m->disks, deleted->topic->id, i);
        has_logs |= log != NULL;
        is_stranded |= log && disk_log_is_stranded(log);
    }
    if (!has_logs) return false;
    struct topic_settings settings;
    topic_settings_resolve(&m->options.topic_defaults, m->image, m->options.node_id, deleted->topic, &settings);
    int64_t own_ms = settings.set_delete_delay_ms;
    bool is_over = own_ms >= 0 && own_ms < deleted->delay_ms && own_ms <= max_i64(deleted->delay_ms - deleted->left_ms, 0);
    bool is_in_the_way = is_stranded && image_topic_by_name(m->image, slice_str(deleted->name));
    if (is_over || is_in_the_way) ask_to_drop(m, deleted);
    if (own_ms > deleted->delay_ms) controller_channel_report_deleted(m->channel, deleted->topic->id, false, own_ms);
    return is_over || is_in_the_way || own_ms > deleted->delay_ms;
}

static void plan_look_at_delays(struct deleted_logs *logs, int64_t after_us)
{
    struct env *env = logs->manager->env;
    if (!logs->is_planned) env_timer_set(env, &logs->timer, env_now_us(env) + after_us);
    logs->is_planned = true;
}

static void on_look_at_delays(struct env_timer *timer, int64_t)
{
    struct deleted_logs *logs = CONTAINER_OF(timer, struct deleted_logs, timer);
    struct replica_manager *m = logs->manager;
    logs->is_planned = false;
    if (m->is_closing) return;
    MAP_FOR_EACH (&m->image->deleted, const struct image_deleted_topic, deleted)
        if (look_at_own_delay(m, deleted)) plan_look_at_delays(logs, ASK_AGAIN_US);
}

/* ---- what the metadata says ---- */

static void tell_of_drop(const struct replica_manager *m, const struct image_deleted_topic *deleted)
{
    env_mark(m->env, "a broker dropped the logs of a deleted topic");
    log_line(env_logger(m->env), LOG_INFO, "log",
             "this broker no longer keeps deleted topic %s: a log directory needs the space, or its log.segment.delete.delay.ms is over",
             deleted->name);
}

void deleted_logs_apply(struct replica_manager *m)
{
    const struct image_deleted_topic *told = NULL;
    struct disk_log *log = NULL;
    for (uint32_t at = 0; (log = disks_next_kept(m->disks, &at)) != NULL;) {
        struct uuid id = plog_topic_id(disk_log_view(log));
        const struct image_topic *topic = image_topic_or_deleted(m->image, id);
        const struct image_deleted_topic *deleted = image_deleted_get(m->image, id);
        bool is_dropped = deleted && node_ids_contain(image_dropped_by(deleted), m->options.node_id);
        if (is_dropped && told != deleted) tell_of_drop(m, deleted);
        if (is_dropped) told = deleted;
        if (is_dropped || !is_replica_here(m, topic, plog_partition(disk_log_view(log)))) {
            disk_log_delete(log, (struct removal_cause){.reason = topic && !deleted ? REMOVE_REASSIGNED : REMOVE_TOPIC_DELETED});
            continue;
        }
        disk_log_rename(log, topic->name);
        plan_look_at_delays(m->deleted, LOOK_SOON_US);
    }
}

struct deleted_logs *deleted_logs_create(struct replica_manager *m)
{
    struct deleted_logs *logs = mem_alloc(sizeof *logs);
    logs->manager = m;
    env_timer_init(&logs->timer, on_look_at_delays);
    return logs;
}

void deleted_logs_destroy(struct deleted_logs *logs)
{
    env_timer_clear(logs->manager->env, &logs->timer);
    mem_free(logs);
}
