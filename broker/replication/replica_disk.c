/* Connects the replicas with their disks (disks.h): handles the events of the disks, and passes on requests of the replicas. */
#include "broker/replication/replica_cleaner_internal.h"
#include "broker/replication/replica_damage_internal.h"
#include "broker/replication/replica_deleted.h"
#include "broker/replication/replica_fetcher_internal.h"
#include "broker/replication/replica_internal.h"
#include "broker/replication/replica_tier_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdio.h>

/* ---- what is durable ---- */

static int64_t high_watermark_of(const void *owner) { return ((const struct replica *)owner)->partition.high_watermark; }

static void on_log_durable(void *owner, int64_t end, uint32_t truncations, int64_t now_us)
{
    struct partition_event event = {.type = PARTITION_FLUSHED, .now_us = now_us, .log = {.offset = end, .truncations = truncations}};
    replica_feed(owner, &event);
}

/* Exists while a replica with flush.ms has records that no flush has been asked for. */
struct planned_flush {
    struct env_timer timer;
    const struct replica *replica;
};
static struct flush_part *flush_part(const struct replica *replica) { return REPLICA_PART(replica, flush); }

void replica_flush_cancel(const struct replica *replica)
{
    struct planned_flush *planned = flush_part(replica)->planned;
    if (planned) env_timer_clear(replica->manager->env, &planned->timer);
    mem_free(planned);
    flush_part(replica)->planned = NULL;
}

/* If a flush is under way, this one does not begin. The end of that one plans it again. */
static void on_flush_due(struct env_timer *timer, int64_t)
{
    const struct replica *replica = CONTAINER_OF(timer, struct planned_flush, timer)->replica;
    replica_flush_cancel(replica);
    if (partition_needs_flush(&replica->partition) && !replica->manager->is_closing) disk_log_flush(replica->disk);
}

void replica_flush_when_due(const struct replica *replica)
{
    struct env *env = replica->manager->env;
    int64_t flush_ms = replica->settings->flush_ms;
    if (partition_wants_flush(&replica->partition)) {
        disk_log_flush(replica->disk);
        return;
    }
    if (!partition_needs_flush(&replica->partition)) return;
    if (replica->partition.flush_rule == FLUSH_OS) disk_log_flush_in_background(replica->disk);
    if (flush_ms < INT64_MAX / 1000 && !flush_part(replica)->planned) {
        struct planned_flush *planned = flush_part(replica)->planned = mem_alloc(sizeof *planned);
        planned->replica = replica;
        env_timer_init(&planned->timer, on_flush_due);
        env_timer_set(env, &planned->timer, saturating_add_i64(env_now_us(env), flush_ms * 1000));
    }
}

void replica_flush_idle_files(const struct replica *replica)
{
    if (plog_holds_idle_files(replica->log)) disk_log_flush_in_background(replica->disk);
}

static void on_flush_end(void *owner)
{
    replica_produce_on_flush(owner);
    replica_flush_when_due(owner);
}

void replica_truncate(const struct replica *replica, int64_t offset)
{
    if (offset < replica->partition.high_watermark) {
        log_line(env_logger(replica->manager->env), LOG_WARN, "replica", "%s: the leader's log ends below our high watermark: %lld < %lld",
                 REPLICA_NAME(replica), (long long)offset, (long long)replica->partition.high_watermark);
        env_mark(replica->manager->env, "a follower truncated below its high watermark");
    }
    env_mark(replica->manager->env, "a follower truncated");
    ASSERT(!partition_is_leader(&replica->partition));
    (void)replica_use_log(replica);
    disk_log_truncate(replica->disk, offset, replica_take_drop_cause(replica));
    replica_feed_log(replica, PARTITION_TRUNCATED, plog_end(replica->log));
}

void replica_restart_log(const struct replica *replica, int64_t offset)
{
    env_mark(replica->manager->env, "a follower fell behind its leader's log start");
    ASSERT(!partition_is_leader(&replica->partition) || plog_size(replica->log) == 0);
    (void)replica_use_log(replica);
    disk_log_restart(replica->disk, offset, replica_take_drop_cause(replica));
    replica_agreement_on_restart(replica);
    replica_feed_log(replica, PARTITION_RESET, offset);
}

/* ---- failure ---- */

void replica_fail(const struct replica *replica)
{
    replica_refuse_queued(replica, KAFKA_KAFKA_STORAGE_ERROR);
    replica_fetcher_forget(replica);
    replica_cleaner_forget(replica);
    replica_tier_forget(replica);
    replica_aside_forget(replica);
    struct partition_event event = {.type = PARTITION_FAILED, .now_us = env_now_us(replica->manager->env)};
    replica_feed(replica, &event);
}

static void report_offline(struct replica_manager *m, const struct log_dir *dir)
{
    struct topic_id_partition *targets = mem_calloc(replica_manager_count(m) + 1, sizeof *targets);
    size_t count = 0;
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;)
        if (replica->dir == dir) targets[count++] = replica->target;
    if (m->channel) controller_channel_on_offline(m->channel, targets, count);
    mem_free(targets);
}

static void on_dir_failed(void *manager, const struct log_dir *dir, const char *reason)
{
    struct replica_manager *m = manager;
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;)
        if (replica->dir == dir) replica_fail(replica);
    report_offline(m, dir);
    if (!disks_is_any_online(m->disks) && m->options.on_failed) m->options.on_failed(m->options.user, reason);
}

static void on_log_stranded(void *owner)
{
    const struct replica *replica = owner;
    replica_fail(replica);
    controller_channel_on_offline(replica->manager->channel, &replica->target, 1);
}

void replica_on_read_error(struct replica_manager *m, struct topic_id_partition target, enum err err)
{
    const struct replica *replica = replica_find(m, target.topic_id, target.partition);
    if (!replica || replica->partition.role == PARTITION_OFFLINE) return;
    log_line(env_logger(m->env), LOG_ERROR, "log", "%s cannot be read: %s", REPLICA_NAME(replica), err_text(err));
    /* After a read error the directory goes offline. A damaged batch says nothing about its other logs. */
    if (err == ERR_IO) disk_log_on_error(replica->disk, "a read", err);
}

/* ---- late flushes ---- */

void replica_update_lateness(const struct replica *replica)
{
    bool is_late = replica->manager->are_flushes_late || disk_log_is_stalled(replica->disk);
    if (is_late == replica->partition.is_disk_late) return;
    struct partition_event event = {.type = PARTITION_DISK_LATE, .now_us = env_now_us(replica->manager->env), .is_disk_late = is_late};
    replica_feed(replica, &event);
}

void replica_manager_set_flushes_late(struct replica_manager *m, bool are_late)
{
    if (m->are_flushes_late == are_late) return;
    m->are_flushes_late = are_late;
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;) replica_update_lateness(replica);
}

static void on_stall(void *manager, const struct log_dir *dir)
{
    struct replica_manager *m = manager;
    (void)dir; /* a log that is moving there stalls, too */
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;) {
        replica_update_lateness(replica);
        replica_fetcher_on_space(replica);
    }
    replica_tell_full_soon(m);
}

static bool gives_way_for_stall(const struct replica *replica)
{
    if (partition_resigns_as_stuck(&replica->partition)) return true;
    if (!disk_log_is_stalled(replica->disk)) return false;
    return !partition_has_unreplicated_acks(&replica->partition) || MUTANT("stall_ignores_leader_acks");
}

/* ---- space ---- */

static bool is_in_full_dir(const struct replica *replica) { return log_dir_is_online(replica->dir) && replica_lacks_space(replica); }

void replica_tell_full(struct replica_manager *m)
{
    struct topic_id_partition *targets = mem_calloc(replica_manager_count(m) + 1, sizeof *targets);
    size_t count = 0;
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;) {
        bool is_reported = is_in_full_dir(replica) || replica_is_resigning(replica) || gives_way_for_stall(replica);
        struct partition_event event = {.type = PARTITION_REPORTED, .now_us = env_now_us(m->env), .is_reported = is_reported};
        if (is_reported != replica->partition.is_reported) replica_feed(replica, &event);
        if (is_reported) targets[count++] = replica->target;
    }
    if (m->channel) controller_channel_set_full(m->channel, targets, count);
    mem_free(targets);
}

static void on_space(void *manager, const struct log_dir *dir)
{
    struct replica_manager *m = manager;
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;)
        if (replica->dir == dir) replica_fetcher_on_space(replica);
    replica_tell_full_soon(m);
}

bool replica_explain_full_followers(const struct replica *replica, char reason[static REPLICA_REASON_MAX])
{
    const struct partition *p = &replica->partition;
    char full[REPLICA_REASON_MAX / 4] = "";
    size_t used = 0;
    for (size_t i = 0; i < p->replica_count && used < sizeof full; i++)
        if (p->replicas[i].is_full) used += (size_t)snprintf(full + used, sizeof full - used, "%s%d", used ? ", " : "", p->replicas[i].id);
    (void)snprintf(reason, REPLICA_REASON_MAX,
                   "Node %d has not taken these records: %d of %zu replicas are in sync, min.insync.replicas asks for %d, and the log "
                   "directories of these brokers are full%s: %s. Delete topics or records, lower retention, or enlarge the file systems.",
                   replica->manager->options.node_id, (int)isr_count(p->isr), p->replica_count, p->min_insync,
                   replica->settings->disk_priority == DISK_PRIORITY_NORMAL ? "" : " for a topic of this disk.priority", full);
    return used > 0;
}

/* ---- life ---- */

static void on_names_free(void *manager) { replica_manager_apply_all(manager); }

static const struct disk_events disk_events = {
    .high_watermark = high_watermark_of,
    .on_durable = on_log_durable,
    .on_flush_end = on_flush_end,
    .on_start_durable = replica_on_start_durable,
    .on_moved = replica_on_moved,
    .on_stranded = on_log_stranded,
    .on_failed = on_dir_failed,
    .on_stall = on_stall,
    .on_space = on_space,
    .on_space_wanted = replica_retain_dir,
    .on_scarcity = replica_on_scarcity,
    .trim = replica_trim_dir,
    .drop_kept = deleted_logs_drop,
    .on_names_free = on_names_free,
    .may_be_last_copy = replica_may_be_last_copy,
};

struct disks *replica_create_disks(struct replica_manager *m)
{
    const struct replica_manager_options *options = &m->options;
    struct disks_options disks = {
        .node_id = options->node_id,
        .paths = options->log_dirs,
        .path_count = options->log_dir_count,
        .shard = options->share.index,
        .more_shards = options->share.count - 1,
        .locked_dirs = options->locked_dirs,
        .log_defaults = &options->topic_defaults.log,
        .flush_stall_ms = options->flush_stall_ms,
        .checkpoint_interval_ms = options->checkpoint_interval_ms,
        .reserved_bytes = options->reserved_bytes,
        .priority_bytes = options->priority_bytes,
        .full_warning_ms = options->full_warning_ms,
        .journal_bytes = options->counts_unflushed ? 0 : options->journal_bytes,
        .direct_bytes_min = options->counts_unflushed ? 0 : options->direct_bytes_min,
        .journal_append_max = options->journal_append_max,
        .adapts_journal = options->adapts_journal,
        .keeps_direct_min = options->keeps_direct_min,
        .open_files_max = options->open_files_max,
        .recovery_threads = options->recovery_threads,
        .recovery_progress = options->recovery_progress,
        .tail_bytes_max = options->tail_bytes_max,
        .turn_end = &m->turn_end,
        .events = &disk_events,
        .user = m,
    };
    return disks_create(m->env, &disks);
}

/* ---- for the controller channel ---- */

struct disk_claims replica_manager_claims(const struct replica_manager *m)
{
    struct disk_claims claims = disks_claims(m->disks);
    claims.is_flushing = !m->options.counts_unflushed;
    return claims;
}

void replica_manager_write_epoch(struct replica_manager *m, int64_t broker_epoch, const char *cluster_id,
                                 void (*done)(void *user, enum err err, int64_t now_us), void *user)
{
    disks_write_epoch(m->disks, broker_epoch, cluster_id, done, user);
}

void replica_manager_note_history(struct replica_manager *m, const struct term_history *history, bool is_urgent)
{
    disks_note_history(m->disks, history, is_urgent);
}

void replica_manager_on_refused(struct replica_manager *m) { disks_put_marks_back(m->disks); }

static struct disk_claims claims_of(const void *manager) { return replica_manager_claims(manager); }
static void write_epoch_of(void *manager, int64_t broker_epoch, const char *cluster_id,
                           void (*done)(void *user, enum err err, int64_t now_us), void *user)
{
    replica_manager_write_epoch(manager, broker_epoch, cluster_id, done, user);
}
static void start_of(void *manager, int64_t broker_epoch) { replica_manager_start(manager, broker_epoch); }

struct controller_channel_disks replica_manager_disks(struct replica_manager *m)
{
    return (struct controller_channel_disks){.claims = claims_of, .write_epoch = write_epoch_of, .start = start_of, .user = m};
}

int64_t replica_manager_flush_wait_us(const struct replica_manager *m)
{
    return m->options.counts_unflushed ? 0 : disks_flush_wait_us(m->disks);
}
