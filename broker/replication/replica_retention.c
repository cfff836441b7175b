/* Deletes old records: by age and size, and below log starts that were moved up. Also forgets old producers. */
#include "broker/replication/replica_front.h"
#include "broker/replication/replica_tier_internal.h"
#include "broker/storage/log/damage.h"
#include "broker/storage/log/log_export.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define DESCRIPTORS_AGAIN_US 10000

static struct retention_part *retention_part(const struct replica *replica) { return REPLICA_PART(replica, retention); }

struct retention {
    struct replica_manager *manager;
    struct env_timer retention, producers, descriptors;
    struct list to_retain; /* replicas whose log start was moved up, or that lacked descriptors */
    /* One replica at a time reads the age of a segment from the disk. */
    struct plog_care care;
    struct topic_id_partition confirming;
    struct list to_confirm; /* the others, also by retention_part.to_retain */
    struct front_cuts *cuts;
};

/* Tells the state machine of the partition where the log starts now. A roll may also have left files to flush. */
static void tell_start(const struct replica *replica)
{
    replica_flush_idle_files(replica);
    if (plog_is_failed(replica->log))
        disk_log_on_error(replica->disk, "deleting old segments", ERR_IO);
    else if (plog_start(replica->log) > replica->partition.log_start)
        replica_feed_log(replica, PARTITION_TRIMMED, plog_start(replica->log));
}

/* `stored_end`: up to where the store is known to have the records. */
static int64_t limit_by_tier(const struct plog *log, const struct image_tier *tier, int64_t stored_end, int64_t limit)
{
    int64_t end = max_i64(min_i64(stored_end, tier->end), plog_start(log));
    return tier->is_on && !MUTANT("tier_deletes_uncopied") ? min_i64(limit, end) : limit;
}

struct local_retention {
    int64_t ms, bytes;
};

/* With tiered storage only the local limits count here: the leader applies retention.ms and retention.bytes to the start in the metadata.
 * A compacted log stays whole, because the cleaner must see every key. */
static struct local_retention local_retention_of(const struct topic_settings *settings, const struct image_tier *tier)
{
    int64_t retention_ms = settings->is_deleted_by_age ? settings->retention_ms : -1;
    int64_t retention_bytes = settings->is_deleted_by_age ? settings->retention_bytes : -1;
    if (tier->is_on) {
        bool stays_whole = settings->log.is_compacted || !settings->is_tiered;
        retention_ms = stays_whole ? -1 : settings->local_retention_ms == -2 ? retention_ms : settings->local_retention_ms;
        retention_bytes = stays_whole ? -1 : settings->local_retention_bytes == -2 ? retention_bytes : settings->local_retention_bytes;
    }
    return (struct local_retention){retention_ms, retention_bytes};
}

int64_t replica_deletable_end(const struct replica *replica)
{
    const struct partition *p = &replica->partition;
    return min_i64(p->high_watermark,
                   p->flush_rule == FLUSH_OS && !MUTANT("os_deletes_unflushed") ? p->durable_end : partition_held_end(p));
}

int64_t replica_retained_from(const struct replica *replica)
{
    if (MUTANT("tier_follower_drops_before_first_copy") && !partition_is_leader(&replica->partition) &&
        replica_tier_state(replica)->end == 0)
        return replica_deletable_end(replica);
    const struct image_tier *tier = replica_tier_state(replica);
    int64_t end = replica_deletable_end(replica);
    /* X-ENDING: after a restart only the local log could tell that the store ends in such batches. */
    if (tier->is_on && tier->start < end) end = max_i64(plog_before_ending(replica->log, end), min_i64(plog_start(replica->log), end));
    return limit_by_tier(replica->log, tier, replica_tier_found_end(replica), end);
}

int64_t replica_table_offset(const struct replica *replica)
{
    bool holds = replica->settings->table_hold_bytes > 0 && !log_dir_is_full(replica->dir) && !MUTANT("table_holds_nothing");
    return holds ? retention_part(replica)->table_offset : INT64_MAX;
}

int64_t replica_held_from(const struct replica *replica)
{
    int64_t offset = replica_table_offset(replica);
    return offset == INT64_MAX ? offset : max_i64(offset, plog_start_of_newest(replica->log, replica->settings->table_hold_bytes));
}

void replica_manager_note_table_offset(struct replica_manager *m, struct uuid topic_id, int32_t partition, int64_t offset)
{
    const struct replica *replica = replica_find(m, topic_id, partition);
    if (replica) retention_part(replica)->table_offset = offset;
}

int64_t replica_manager_table_lag(const struct replica_manager *m, struct uuid topic_id, int32_t partition)
{
    const struct replica *replica = replica_find(m, topic_id, partition);
    if (!replica || !replica->log) return -1;
    int64_t start = replica_tier_state(replica)->is_on ? replica_tier_state(replica)->start : replica->partition.log_start;
    return max_i64(replica_visible_end(replica, true) - max_i64(retention_part(replica)->table_offset, start), 0);
}

/* A segment is held until the later ones have iceberg.hold.bytes, so only those count. */
bool replica_manager_is_table_behind(const struct replica_manager *m, struct uuid topic_id, int32_t partition, bool needs_every_record)
{
    const struct replica *replica = replica_find(m, topic_id, partition);
    if (!replica || !replica->log || !partition_is_leader(&replica->partition)) return false;
    const struct topic_settings *settings = replica->settings;
    bool expires = settings->is_deleted_by_age && (settings->retention_ms >= 0 || settings->retention_bytes >= 0);
    if (settings->table_hold_bytes == 0 || !(expires || (needs_every_record && settings->log.is_compacted))) return false;
    int64_t offset = max_i64(retention_part(replica)->table_offset, replica_first_offset(replica));
    return replica_bytes_after_segment(replica, offset) > settings->table_hold_bytes / 2;
}

enum kafka_error replica_check_new_start(const struct replica *replica, int64_t offset)
{
    if (offset < 0 || offset > replica->partition.high_watermark) return KAFKA_OFFSET_OUT_OF_RANGE;
    return offset > replica_deletable_end(replica) ? KAFKA_NOT_LEADER_OR_FOLLOWER : KAFKA_NONE;
}

static void confirm_oldest_age(struct retention *r, const struct replica *replica)
{
    struct list_node *node = &retention_part(replica)->to_retain;
    if (r->care.job && !list_is_linked(node)) list_push_back(&r->to_confirm, node);
    if (!r->care.job && plog_confirm_age(replica_use_log(replica), &r->care) == ERR_OK) r->confirming = replica->target;
}

/* Records may expire before they are copied, for example while the store is down. If each replica deleted them by itself, a copy that is
 * under way would bring older records back, and leave a hole behind them. */
static void expire_uncopied(const struct replica *replica, struct plog *log)
{
    const struct topic_settings *settings = replica->settings;
    const struct image_tier *tier = replica_tier_state(replica);
    bool is_store_empty = tier->is_on && tier->start == tier->end && plog_start(log) <= tier->end;
    if (!is_store_empty || !settings->is_deleted_by_age || !partition_is_leader(&replica->partition)) return;
    int64_t limit = min_i64(replica_deletable_end(replica), MUTANT("uncopied_ignores_table") ? INT64_MAX : replica_held_from(replica));
    (void)replica_tier_raise_start(replica, plog_expired_end(log, settings->retention_ms, settings->retention_bytes, limit));
}

static void retain(const struct replica *replica)
{
    const struct replica_manager *m = replica->manager;
    struct plog *log = replica_used_log(replica);
    if (!log || m->is_closing || replica->partition.role == PARTITION_OFFLINE || plog_is_busy(log)) return;
    if (!disks_may_append(m->disks)) replica_retain_soon(replica); /* not all may go now */
    const struct image_tier *tier = replica_tier_state(replica);
    if (tier->is_on && plog_advance_start(log, min_i64(tier->start, replica_deletable_end(replica))))
        disk_log_want_durable_start(replica->disk);
    struct local_retention local = local_retention_of(replica->settings, tier);
    struct removal_cause cause = {.reason = REMOVE_RETENTION, .offset = replica->partition.high_watermark};
    if (tier->is_on) cause = (struct removal_cause){.reason = REMOVE_IN_STORE, .offset = replica_tier_found_end(replica)};
    int64_t limit = min_i64(replica_retained_from(replica), tier->is_on ? INT64_MAX : replica_held_from(replica));
    (void)plog_delete_segments_for(log, cause, local.ms, local.bytes, env_wall_ms(m->env), limit);
    int64_t copied_end = limit_by_tier(log, tier, tier->end, replica_deletable_end(replica));
    if (tier->is_on) (void)replica_tier_look_for(replica, plog_expired_end(log, local.ms, local.bytes, copied_end));
    expire_uncopied(replica, log);
    if (plog_awaits_age(replica->log)) confirm_oldest_age(m->retention, replica);
    tell_start(replica);
}

/* After an error the next check tries again. */
static void on_age_confirmed(struct plog_care *care, enum err err, int64_t)
{
    struct retention *r = CONTAINER_OF(care, struct retention, care);
    const struct replica *replica = replica_find(r->manager, r->confirming.topic_id, r->confirming.partition);
    if (replica && !err) retain(replica);
    while (!care->job && !list_is_empty(&r->to_confirm))
        retain(CONTAINER_OF(list_pop_front(&r->to_confirm), struct replica, parts.retention.to_retain));
}

void replica_retain_bytes(const struct replica *replica, int64_t bytes)
{
    struct removal_cause cause = {.reason = REMOVE_EXPENDABLE, .offset = replica->partition.high_watermark, .has_own_line = true};
    (void)plog_delete_segments_for(replica_use_log(replica), cause, -1, bytes, env_wall_ms(replica->manager->env),
                                   replica_retained_from(replica));
    tell_start(replica);
}

/* Whether the image contains the registration of this process. Its topic settings are then recent enough to delete records by them. */
static bool is_image_current(const struct replica_manager *m)
{
    const struct image_broker *self = image_broker_get(m->image, m->options.node_id);
    return self && self->epoch >= disks_epoch_under_way(m->disks);
}

static void retain_unclaimed(void *manager, struct plog *log, int64_t high_watermark)
{
    const struct replica_manager *m = manager;
    const struct image_topic *topic = image_topic_by_id(m->image, plog_topic_id(log));
    struct topic_settings settings;
    if (!topic || plog_is_busy(log)) return;
    topic_settings_resolve(&m->options.topic_defaults, m->image, m->options.node_id, topic, &settings);
    const struct image_tier *tier = image_tier_get(m->image, topic->id, plog_partition(log));
    struct local_retention local = local_retention_of(&settings, tier);
    int64_t limit = limit_by_tier(log, tier, tier->start, min_i64(high_watermark, plog_flushed_end(log)));
    (void)plog_delete_old_segments(log, local.ms, local.bytes, env_wall_ms(m->env), limit);
}

void replica_retain_dir(void *manager, struct log_dir *dir)
{
    struct replica_manager *m = manager;
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;)
        if (replica->dir == dir) retain(replica);
    if (is_image_current(m)) log_dir_each_unclaimed(dir, retain_unclaimed, m);
    front_cuts_begin(m->retention->cuts);
}

static void on_producer_check(struct env_timer *timer, int64_t now_us)
{
    struct replica_manager *m = CONTAINER_OF(timer, struct retention, producers)->manager;
    replica_producers_sweep(m);
    replica_produce_expire_gaps(m);
    env_timer_set(m->env, timer, saturating_add_i64(now_us, m->options.producer_check_ms * 1000));
}

static void on_retention(struct env_timer *timer, int64_t now_us)
{
    struct replica_manager *m = CONTAINER_OF(timer, struct retention, retention)->manager;
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;) {
        retain(replica);
        if (m->options.counts_unflushed && partition_needs_flush(&replica->partition)) disk_log_flush(replica->disk);
    }
    replica_discard_expired_tails(m);
    env_timer_set(m->env, timer, saturating_add_i64(now_us, m->options.retention_check_ms * 1000));
}

void replica_retain_soon(const struct replica *replica)
{
    if (!list_is_linked(&retention_part(replica)->to_retain))
        list_push_back(&replica->manager->retention->to_retain, &retention_part(replica)->to_retain);
    replica_manager_schedule(replica->manager);
}

void replica_retain_cancel(const struct replica *replica)
{
    if (list_is_linked(&retention_part(replica)->to_retain)) list_remove(&retention_part(replica)->to_retain);
}

static void on_descriptors_timer(struct env_timer *timer, int64_t)
{
    replica_manager_schedule(CONTAINER_OF(timer, struct retention, descriptors)->manager);
}

void replica_retain_queued(struct replica_manager *m)
{
    struct list *queue = &m->retention->to_retain;
    while (!list_is_empty(queue) && disks_may_append(m->disks))
        retain(CONTAINER_OF(list_pop_front(queue), struct replica, parts.retention.to_retain));
    if (!list_is_empty(queue) && !m->is_closing)
        env_timer_set(m->env, &m->retention->descriptors, env_now_us(m->env) + DESCRIPTORS_AGAIN_US);
}

enum kafka_error replica_manager_advance_start(struct replica_manager *m, struct uuid topic_id, int32_t partition, int64_t offset)
{
    const struct replica *replica = replica_find(m, topic_id, partition);
    if (!replica) return replica_absent_error(m, topic_id, partition);
    enum kafka_error error = partition_check_leader(&replica->partition, -1);
    if (error == KAFKA_NONE) error = replica_check_new_start(replica, offset);
    if (error == KAFKA_NONE && plog_is_busy(replica->log)) error = KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (error == KAFKA_NONE && plog_advance_start(replica_use_log(replica), offset)) tell_start(replica);
    return error;
}

struct retention *retention_create(struct replica_manager *m)
{
    struct retention *retention = mem_alloc(sizeof *retention);
    int64_t now_us = env_now_us(m->env);
    retention->manager = m;
    retention->cuts = front_cuts_create(m);
    list_init(&retention->to_retain);
    list_init(&retention->to_confirm);
    retention->care.done = on_age_confirmed;
    env_timer_init(&retention->retention, on_retention);
    env_timer_init(&retention->producers, on_producer_check);
    env_timer_init(&retention->descriptors, on_descriptors_timer);
    env_timer_set(m->env, &retention->retention, saturating_add_i64(now_us, m->options.retention_check_ms * 1000));
    env_timer_set(m->env, &retention->producers, saturating_add_i64(now_us, m->options.producer_check_ms * 1000));
    return retention;
}

void retention_stop(struct retention *retention)
{
    env_timer_clear(retention->manager->env, &retention->retention);
    env_timer_clear(retention->manager->env, &retention->producers);
    env_timer_clear(retention->manager->env, &retention->descriptors);
    plog_care_cancel(&retention->care);
    front_cuts_stop(retention->cuts);
}

void retention_destroy(struct retention *retention)
{
    retention_stop(retention);
    front_cuts_destroy(retention->cuts);
    mem_free(retention);
}
