/* The replicas of a node: how they come, live and go. See replica_manager.h. */
#include "broker/replication/replica_cleaner_internal.h"
#include "broker/replication/replica_damage_internal.h"
#include "broker/replication/replica_deleted.h"
#include "broker/replication/replica_fetcher_internal.h"
#include "broker/replication/replica_internal.h"
#include "broker/replication/replica_link_internal.h"
#include "broker/replication/replica_peers_internal.h"
#include "broker/replication/replica_tier_internal.h"
#include "broker/replication/replica_unflushed_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/metadata/cordon.h"
#include "controller/metadata/demotion.h"

#include <stdio.h>

#define TICKS_PER_LAG 4 /* checks within replica.lag.time.max.ms: a lagging follower is noticed at most a quarter of that time late */

/* With a heartbeat's interval, these two leave restarted followers some seconds to copy before the controller replaces a full leader. */
#define TICK_MS_MAX      7500
#define METADATA_LATE_US (HEARTBEAT_STUCK_US / 4)

#define STOP_AGAIN_US    2000
#define STOP_PATIENCE_US 3000000 /* if the disks need longer to stop, there is no clean mark, and the next start recovers */

static struct manager_part *manager_part(const struct replica *replica) { return REPLICA_PART(replica, manager); }

/* The replicas of the node, and the timers for all of them. */
struct replica_set {
    struct replica_manager *manager;
    struct partition_settings settings;
    struct list all;
    bool is_full_stale; /* the controller must be told again which replicas have no space */
    struct env_timer tick;
    int64_t tick_late_us; /* a tick after this time is too late */
    struct {
        void (*done)(void *user, bool is_clean);
        void *user;
        struct env_timer timer;
        int64_t deadline_us;
        size_t operations; /* of the disks, at the last try */
    } stop;
};

const struct replica_manager_options replica_manager_options_default = {
    .node_id = -1,
    .share = {0, 1},
    .flush_stall_ms = 10000,
    .replica_lag_max_ms = 30000,
    .fetch_wait_max_ms = 500,
    .fetch_partition_bytes = 1 << 20,
    .fetch_response_bytes = 10 << 20,
    .fetch_backoff_ms = 1000,
    .socket_timeout_ms = 30000,
    .checkpoint_interval_ms = 5000,
    .retention_check_ms = 300000,
    .producer_check_ms = 600000,
    .reserved_bytes = -1,
    .priority_bytes = -1,
    .full_warning_ms = 21600000,
    .journal_bytes = -1,
    .journal_append_max = 65536,
    .scrub_bytes_per_second = 8 << 20,
    .scrub_interval_ms = 604800000,
    .fetch_sessions_max = FETCH_SESSIONS_MAX,
    .open_files_max = 512,
    .tail_bytes_max = 16 << 20,
    .dir_move_rate = INT64_MAX,
    .throttled_rates = {INT64_MAX, INT64_MAX},
};

/* This file allocates the replicas, and is the only one that may change them. */
static struct replica *writable(const struct replica *replica) { return (struct replica *)(uintptr_t)replica; }

/* ---- finding ---- */

static const struct replica *replica_in_set(struct list_node *node) { return CONTAINER_OF(node, struct replica, parts.manager.in_manager); }

const struct replica *replica_next(const struct replica_manager *m, const struct replica *previous)
{
    struct list_node *node = previous ? list_next(&m->set->all, &manager_part(previous)->in_manager) : list_first(&m->set->all);
    return node ? replica_in_set(node) : NULL;
}

enum kafka_error replica_absent_error(const struct replica_manager *m, struct uuid topic_id, int32_t partition)
{
    if (!image_topic_by_id(m->image, topic_id)) return KAFKA_UNKNOWN_TOPIC_ID;
    return image_partition_get(m->image, topic_id, partition) ? KAFKA_NOT_LEADER_OR_FOLLOWER : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

bool replica_awaits_schemas_handover(const struct replica_manager *m)
{
    if (lease_is_handed_over(controller_channel_lease(m->channel), &m->schemas_handover, env_now_us(m->env))) return false;
    controller_channel_ask(m->channel);
    return !MUTANT("registry_skips_handover");
}

uint64_t replica_manager_replicated_commits(const struct replica_manager *m) { return m->counters.replicated_commits; }

bool replica_may_be_replaced(const struct replica *replica)
{
    return replica->partition.replica_count > 1 && !controller_channel_is_in_touch(replica->manager->channel);
}

void replica_leader_hint(const struct replica_manager *m, struct uuid topic_id, int32_t partition, enum kafka_error error,
                         int32_t *leader_id, int32_t *leader_epoch)
{
    *leader_id = *leader_epoch = -1;
    if (error != KAFKA_NOT_LEADER_OR_FOLLOWER && error != KAFKA_FENCED_LEADER_EPOCH) return;
    const struct image_partition *p = image_partition_get(m->image, topic_id, partition);
    if (!p) return;
    *leader_id = p->leader;
    *leader_epoch = p->leader_epoch;
}

int64_t replica_committed_end(const struct replica *replica, bool is_read_committed)
{
    int64_t high_watermark = replica->partition.high_watermark;
    return is_read_committed ? plog_stable_end(replica->log, high_watermark) : high_watermark;
}

int64_t replica_visible_end(const struct replica *replica, bool is_read_committed)
{
    int64_t end = replica_committed_end(replica, is_read_committed), shown = plog_before_ending(replica->log, end);
    if (shown == end || MUTANT("link_shows_ending")) return end;
    /* The registry must read up to the true end, because it appends only at the offset that it expects. */
    if (replica->settings->is_of_schemas) return end;
    return min_i64(max_i64(shown, replica_first_offset(replica)), end);
}

/* ---- effects of a step ---- */

static void on_isr_answer(struct alter_partition *item, int64_t now_us)
{
    const struct replica *replica = item->user;
    struct partition_event event = {
        .type = PARTITION_ISR_ANSWERED,
        .now_us = now_us,
        .isr_answered = {.proposal = item->proposal, .error = item->error},
    };
    manager_part(replica)->alter = NULL;
    mem_free(item);
    replica_feed(replica, &event);
}

static void cancel_proposal(const struct replica *replica)
{
    if (!manager_part(replica)->alter) return;
    controller_channel_cancel_alter(replica->manager->channel, manager_part(replica)->alter);
    mem_free(manager_part(replica)->alter);
    manager_part(replica)->alter = NULL;
}

static void send_proposal(const struct replica *replica, const struct isr_proposal *proposal)
{
    struct replica_manager *m = replica->manager;
    cancel_proposal(replica); /* an older proposal, which newer metadata has made useless */
    struct alter_partition *item = mem_alloc(sizeof *item);
    item->topic_id = replica->target.topic_id;
    item->partition = replica->target.partition;
    item->proposal = *proposal;
    item->done = on_isr_answer;
    item->user = writable(replica);
    const struct partition *p = &replica->partition;
    for (size_t i = 0; i < p->replica_count; i++) {
        if (!isr_has(proposal->isr, i)) continue;
        int64_t epoch = i == p->local ? m->broker_epoch : p->replicas[i].broker_epoch;
        item->members[item->member_count++] = (struct alter_partition_member){p->replicas[i].id, epoch};
    }
    manager_part(replica)->alter = item;
    controller_channel_alter_partition(m->channel, item);
}

static void list_isr(const struct partition *p, char *text, size_t size)
{
    size_t used = 0;
    text[0] = '\0';
    for (size_t i = 0; i < p->replica_count && used < size; i++)
        if (isr_has(p->isr, i)) used += (size_t)snprintf(text + used, size - used, "%s%d", used ? "," : "", p->replicas[i].id);
}

static void log_changes(const struct replica *replica, unsigned changed)
{
    const struct partition *p = &replica->partition;
    const struct logger *logger = env_logger(replica->manager->env);
    if (!(changed & (PARTITION_ISR_CHANGED | PARTITION_ROLE_CHANGED)) || logger->level > LOG_DEBUG) return;
    char isr[256];
    list_isr(p, isr, sizeof isr);
    log_line(logger, LOG_DEBUG, "replica",
             "%s: %s, leader %d, epoch %d/%d, in sync %s, offsets %lld to %lld, high watermark %lld, durable %lld", REPLICA_NAME(replica),
             partition_role_name(p->role), p->leader_id, p->leader_epoch, p->partition_epoch, isr, (long long)p->log_start,
             (long long)p->log_end, (long long)p->high_watermark, (long long)p->durable_end);
}

void replica_feed(const struct replica *replica, const struct partition_event *event)
{
    struct partition_actions actions;
    bool could_fetch = partition_can_fetch(&replica->partition);
    bool was_truncating = !replica->partition.is_truncation_durable; /* its end may raise the last stable offset */
    isr_set old_isr = replica->partition.isr;
    partition_step(&writable(replica)->partition, event, &actions);
    LIST_FOR_EACH (&actions.completed, node) {
        list_remove(node);
        replica_produce_complete(CONTAINER_OF(node, struct produce_waiter, node));
    }
    log_changes(replica, actions.changed);
    if (replica_unflushed_on_change(replica)) {
        replica_offsets_wake(replica->manager);
        replica_fetch_wake(replica);
    }
    if (actions.changed & PARTITION_ISR_CHANGED) replica_count_isr(replica, isr_count(old_isr));
    if (actions.changed & PARTITION_WATERMARK_MOVED && event->type == PARTITION_FETCHED_BY) replica->manager->counters.replicated_commits++;
    if (actions.propose) send_proposal(replica, &actions.proposal);
    if (actions.changed && replica_used_log(replica)) plog_note_watermark(replica_used_log(replica), replica->partition.high_watermark);
    /* A smaller ISR by itself is no news to any fetch, and a failover shrinks the ISRs of all partitions. */
    bool has_only_shrunk =
        actions.changed == PARTITION_ISR_CHANGED && old_isr != replica->partition.isr && isr_contains(old_isr, replica->partition.isr);
    if ((actions.changed && !has_only_shrunk) || (was_truncating && replica->partition.is_truncation_durable)) replica_fetch_wake(replica);
    if (actions.changed & PARTITION_START_MOVED) replica_retain_soon(replica);
    /* DeleteRecords waits at the leader until the start is durable on every replica. And by it recovery tells retention from a loss. */
    if (actions.changed & PARTITION_START_MOVED) disk_log_want_durable_start(replica->disk);
    replica_check_deletions(replica);
    replica_flush_when_due(replica);
    bool may_follow_start = event->type == PARTITION_FLUSHED && replica->partition.flush_rule == FLUSH_OS;
    if ((!could_fetch || may_follow_start) && partition_can_fetch(&replica->partition)) replica_fetcher_on_durable(replica);
}

void replica_feed_log(const struct replica *replica, enum partition_event_type type, int64_t offset)
{
    const struct partition *p = &replica->partition;
    struct partition_event event = {
        .type = type,
        .now_us = env_now_us(replica->manager->env),
        .log = {.offset = offset, .truncations = p->truncations},
    };
    if (type == PARTITION_APPENDED && p->flush_rule == FLUSH_OS) {
        event.log.has_transaction = plog_transactional_end(replica->log) > p->log_end;
        event.log.has_older_epoch = p->role == PARTITION_FOLLOWER && plog_epoch_at(replica->log, p->log_end) < p->leader_epoch;
    }
    replica_feed(replica, &event);
}

/* ---- replicas come and go ---- */

/* Takes the log that was found at the start, or a new one. */
static void attach_log(struct replica *replica, const struct image_topic *topic)
{
    replica->disk =
        disks_attach(replica->manager->disks, topic->name, replica->target.partition, topic->id, &replica->settings->log, replica);
    replica->log = disk_log_view(replica->disk);
    replica->dir = disk_log_dir(replica->disk);
}

struct plog *replica_use_log(const struct replica *replica)
{
    struct plog *log = disk_log_use(replica->disk, replica->traffic->topic_name, &replica->settings->log);
    writable(replica)->log = log;
    plog_expect_late_flushes(log, replica->partition.flush_rule == FLUSH_OS);
    return log;
}

const char *replica_write_name(const struct replica *replica, char name[static REPLICA_NAME_SIZE])
{
    (void)snprintf(name, REPLICA_NAME_SIZE, "%s-%d", replica->traffic->topic_name, replica->target.partition);
    return name;
}

/* What a link reports as copied must be on the disk, because the source may be given up then. */
static enum flush_rule wanted_flush_rule(const struct replica *replica)
{
    return replica->settings->flush_rule == FLUSH_OS && replica_is_linked(replica) ? FLUSH_BY_NODE : replica->settings->flush_rule;
}

static void configure(const struct replica *replica)
{
    struct partition_event event = {.type = PARTITION_CONFIGURED,
                                    .now_us = env_now_us(replica->manager->env),
                                    .configured = {.min_insync = (int32_t)min_i64(replica->settings->min_insync, REPLICAS_MAX),
                                                   .flush_messages = replica->settings->flush_messages,
                                                   .flush_rule = wanted_flush_rule(replica)}};
    replica_feed(replica, &event);
}

static void take_throttles(struct replica *replica, const struct image_topic *topic)
{
    for (int side = 0; side < THROTTLE_SIDES; side++)
        replica->is_throttled[side] =
            replica_throttle_names(topic, replica->target.partition, replica->manager->options.node_id, (enum throttle_side)side);
    replica->is_moved_here =
        move_is_throttled(replica->manager->image, topic, replica->target.partition, replica->manager->options.node_id);
}

void replica_reconfigure(const struct replica *replica, const struct image_topic *topic)
{
    bool lacked_space = replica_lacks_space(replica);
    int64_t flush_ms = replica->settings->flush_ms;
    replica_settings_unref(replica->settings);
    writable(replica)->settings = replica_settings_ref(replica->manager, topic);
    if (flush_ms != replica->settings->flush_ms) replica_flush_cancel(replica);
    if (replica_used_log(replica)) plog_configure(replica_used_log(replica), &replica->settings->log);
    if (replica_used_log(replica) && replica_may_get_link_cut(replica)) plog_stop_cleaning(replica_used_log(replica));
    take_throttles(writable(replica), topic);
    replica_fetcher_end_delay(replica);
    if (lacked_space != replica_lacks_space(replica)) replica_on_space_change(replica);
    configure(replica);
    replica_tier_update(replica);
}

void replica_on_start_durable(void *owner, int64_t log_start)
{
    struct replica *replica = owner;
    if (log_start <= replica->durable_start) return;
    replica->durable_start = log_start;
    replica_fetcher_on_start_durable(replica);
    replica_check_deletions(replica);
}

void replica_on_moved(void *owner)
{
    struct replica *replica = owner;
    bool lacked_space = replica_lacks_space(replica);
    replica->dir = disk_log_dir(replica->disk);
    replica_produce_resume(replica);
    replica_retain_soon(replica);
    if (lacked_space != replica_lacks_space(replica)) replica_on_space_change(replica);
}

const struct replica *replica_create(struct replica_manager *m, const struct image_topic *topic, int32_t partition)
{
    if (!disks_may_attach(m->disks, topic->name, partition, topic->id)) return NULL;
    struct replica *replica = mem_alloc(sizeof *replica);
    replica->manager = m;
    replica->target = (struct topic_id_partition){topic->id, partition};
    replica_produce_init(replica);
    replica_fetch_init(replica);
    replica_admin_init(replica);
    replica->settings = replica_settings_ref(m, topic);
    take_throttles(replica, topic);
    replica->traffic = topic_traffic_ref(&m->counters, topic->id, topic->name);
    attach_log(replica, topic);
    const struct plog *log = replica->log;
    replica->durable_start = plog_recorded_start(log);
    partition_init(&replica->partition, &m->set->settings, topic->id, partition, plog_start(log), plog_end(log), plog_flushed_end(log),
                   max_i64(disk_log_high_watermark(replica->disk), plog_committed_end(log)));
    replica_table_add(m->table, replica);
    list_push_back(&m->set->all, &manager_part(replica)->in_manager);
    m->set->is_full_stale |= replica_lacks_space(replica);
    replica_repair_init(replica);
    configure(replica);
    if (!log_dir_is_online(replica->dir) || disk_log_is_stranded(replica->disk)) replica_fail(replica);
    return replica;
}

void replica_stand_by(const struct replica *replica)
{
    struct partition_event event = {.type = PARTITION_REMOVED, .now_us = env_now_us(replica->manager->env)};
    replica_refuse_queued(replica, KAFKA_NOT_LEADER_OR_FOLLOWER);
    replica_fetcher_forget(replica);
    replica_feed(replica, &event);
    cancel_proposal(replica);
}

/* Ends everything that the replica does, but keeps the log. */
static void retire(const struct replica *replica)
{
    replica_cleaner_forget(replica);
    replica_tier_forget(replica);
    replica_aside_forget(replica);
    replica_stand_by(replica);
    disk_log_release(replica->disk);
}

static void free_replica(struct replica *replica)
{
    replica_fetch_unwatch(replica);
    replica_flush_cancel(replica);
    replica_unflushed_forget(replica);
    replica_retain_cancel(replica);
    replica_table_remove(replica->manager->table, replica);
    list_remove(&manager_part(replica)->in_manager);
    partition_deinit(&replica->partition);
    topic_traffic_unref(&replica->manager->counters, replica->traffic);
    replica_settings_unref(replica->settings);
    mem_free(replica);
}

/* `cause` NULL: the log is kept. */
static void end_replica(const struct replica *replica, const struct removal_cause *cause)
{
    retire(replica);
    replica->manager->set->is_full_stale |= replica_lacks_space(replica);
    (void)replica_use_log(replica);
    if (cause)
        disk_log_delete(replica->disk, *cause);
    else
        disk_log_keep(replica->disk);
    free_replica(writable(replica));
}

void replica_delete(const struct replica *replica, struct removal_cause cause) { end_replica(replica, &cause); }

void replica_delete_but_keep_log(const struct replica *replica)
{
    end_replica(replica, plog_is_blank(replica->log) ? &(struct removal_cause){.reason = REMOVE_TOPIC_DELETED} : NULL);
}

/* ---- time ---- */

static void set_replica_timer(struct replica_manager *m, struct env_timer *timer, int64_t after_ms)
{
    env_timer_set(m->env, timer, saturating_add_i64(env_now_us(m->env), after_ms * 1000));
}

static enum metadata_lag metadata_lag_after(int64_t behind_us)
{
    if (behind_us > HEARTBEAT_STUCK_US) return METADATA_STUCK;
    if (behind_us > METADATA_LATE_US) return METADATA_LATE;
    return behind_us > 0 ? METADATA_BEHIND : METADATA_CURRENT;
}

/* Only a new lease shows that the metadata is current again, and that this broker was not replaced meanwhile. */
static void look_at_metadata_lag(struct replica_manager *m, int64_t now_us)
{
    if (!m->channel) return;
    enum metadata_lag *lag = &m->set->settings.metadata_lag;
    enum metadata_lag now = metadata_lag_after(lease_behind_us(controller_channel_lease(m->channel), now_us));
    if (*lag == METADATA_STUCK || now == METADATA_STUCK) replica_tell_full_soon(m);
    if (now > *lag || controller_channel_holds_lease(m->channel)) *lag = now;
}

static void look_at_isrs(struct replica_manager *m, int64_t now_us)
{
    look_at_metadata_lag(m, now_us);
    LIST_FOR_EACH (&m->set->all, node) {
        const struct replica *replica = replica_in_set(node);
        struct partition_event event = {.type = PARTITION_TICK, .now_us = now_us};
        if (m->set->settings.metadata_lag >= METADATA_LATE) event.live_followers = replica_fetch_live_followers(replica, now_us);
        if (partition_is_leader(&replica->partition))
            replica_feed(replica, &event);
        else
            replica_fetcher_remind(replica);
    }
}

static void set_tick(struct replica_manager *m)
{
    int64_t period_ms = max_i64(1, min_i64(m->options.replica_lag_max_ms / TICKS_PER_LAG, TICK_MS_MAX));
    set_replica_timer(m, &m->set->tick, period_ms);
    m->set->tick_late_us = saturating_add_i64(env_now_us(m->env), period_ms * 1500);
}

/* If the tick is late, this process stood still, and has not yet read the fetches that followers sent meanwhile. So it must not remove them
 * from the ISR now. */
static void on_replica_tick(struct env_timer *timer, int64_t now_us)
{
    struct replica_manager *m = CONTAINER_OF(timer, struct replica_set, tick)->manager;
    if (now_us < m->set->tick_late_us) look_at_isrs(m, now_us);
    set_tick(m);
}

void replica_tell_full_soon(struct replica_manager *m)
{
    m->set->is_full_stale = true;
    replica_manager_schedule(m);
}

/* The order is: appends, the commits that make them durable, fetches, answers. If an answer causes new work, this runs again in the same
 * turn. */
static void on_replica_turn_end(struct env_turn_end *turn_end, int64_t now_us)
{
    struct replica_manager *m = CONTAINER_OF(turn_end, struct replica_manager, turn_end);
    replica_produce_append(m, now_us);
    replica_retain_queued(m);
    if (m->set->is_full_stale) replica_tell_full(m);
    m->set->is_full_stale = false;
    disks_run_turn_end(m->disks);
    replica_fetch_run_woken(m, now_us);
    replica_produce_answer(m, now_us);
    replica_fetch_answer(m, now_us);
    replica_deletions_answer(m, now_us);
    replica_offsets_answer(m, now_us);
}

/* ---- life ---- */

static void on_stop(struct env_timer *timer, int64_t now_us);

static struct replica_set *create_set(struct replica_manager *m)
{
    struct replica_set *set = mem_alloc(sizeof *set);
    set->manager = m;
    set->settings = (struct partition_settings){.local_id = m->options.node_id,
                                                .counts_unflushed = m->options.counts_unflushed,
                                                .lag_max_us = m->options.replica_lag_max_ms * 1000};
    list_init(&set->all);
    env_timer_init(&set->tick, on_replica_tick);
    env_timer_init(&set->stop.timer, on_stop);
    return set;
}

enum err replica_manager_create(struct env *env, const struct replica_manager_options *options, const struct image *image,
                                struct replica_manager **out, char reason[REPLICA_REASON_MAX])
{
    ASSERT(options->node_id >= 0);
    ASSERT(options->log_dir_count > 0 && options->log_dir_count <= LOG_DIRS_MAX);
    *out = NULL;
    struct replica_manager *m = mem_alloc(sizeof *m);
    m->env = env;
    m->options = *options;
    m->image = image;
    m->network = (struct peer_network){
        env, image, options->dialer, options->listener_name, options->node_id, options->local, &m->wrong_broker_lines};
    m->broker_epoch = -1;
    m->turn_end.run = on_replica_turn_end;
    m->set = create_set(m);
    m->table = replica_table_create(env_random64(env));
    set_tick(m);
    m->settings = settings_cache_create();
    m->disks = replica_create_disks(m);
    m->repairs = repairs_create(m);
    list_init(&m->asides.copying);
    list_init(&m->asides.waiting);
    m->scrubber = scrubber_create(m);
    m->fetchers = replica_fetchers_create(env);
    m->peers = replica_peers_create(&m->network);
    replica_counters_init(&m->counters, env_random64(env));
    m->produces = produce_queue_create(m);
    m->fetches = fetch_queue_create(m);
    m->offsets = offset_queue_create(m);
    m->deletions = deletion_queue_create();
    m->cleaner = cleaner_create(m);
    m->retention = retention_create(m);
    m->reporter = log_reporter_create(m);
    m->deleted = deleted_logs_create(m);
    m->markers = pending_markers_create(m);
    m->tiers = tiers_create(m);
    enum err err = tiers_open(m->tiers, reason);
    if (!err) err = disks_recover(m->disks, reason, REPLICA_REASON_MAX);
    if (err != ERR_OK) {
        replica_manager_destroy(m);
        return err;
    }
    scrubber_load(m->scrubber);
    *out = m;
    return ERR_OK;
}

void replica_manager_set_channel(struct replica_manager *m, struct controller_channel *channel) { m->channel = channel; }

static void stop_timers(struct replica_manager *m)
{
    env_timer_clear(m->env, &m->set->tick);
    env_timer_clear(m->env, &m->set->stop.timer);
    repairs_stop(m->repairs);
    scrubber_stop(m->scrubber);
    retention_stop(m->retention);
    log_reporter_stop(m->reporter);
    tiers_stop(m->tiers);
    disks_stop(m->disks);
}

static void on_stop(struct env_timer *timer, int64_t now_us)
{
    struct replica_manager *m = CONTAINER_OF(timer, struct replica_set, stop.timer)->manager;
    int64_t began_ns = env_clock_ns(m->env);
    enum err err = disks_close(m->disks);
    /* While that call wrote thousands of logs, the operations of the others could not end. */
    int64_t took_us = (env_clock_ns(m->env) - began_ns) / 1000;
    if (took_us > STOP_PATIENCE_US / 10) m->set->stop.deadline_us += took_us;
    /* A disk that works through a long queue of truncations does not hang. */
    size_t operations = disks_count_operations(m->disks);
    if (operations < m->set->stop.operations) m->set->stop.deadline_us = max_i64(m->set->stop.deadline_us, now_us + STOP_PATIENCE_US);
    m->set->stop.operations = operations;
    if (err == ERR_AGAIN && now_us < m->set->stop.deadline_us) {
        env_timer_set(m->env, timer, now_us + STOP_AGAIN_US);
        return;
    }
    m->set->stop.done(m->set->stop.user, err == ERR_OK && disks_mark_clean(m->disks));
}

void replica_manager_stop(struct replica_manager *m, void (*done)(void *user, bool is_clean), void *user)
{
    ASSERT(!m->is_closing);
    m->is_closing = true;
    stop_timers(m);
    LIST_FOR_EACH (&m->set->all, node) {
        const struct replica *replica = replica_in_set(node);
        replica_report_on_stop(replica);
        if (replica->partition.role != PARTITION_OFFLINE) retire(replica);
    }
    replica_produce_stop(m);
    replica_fetch_finish_all(m);
    replica_manager_schedule(m);
    m->set->stop.done = done;
    m->set->stop.user = user;
    m->set->stop.deadline_us = saturating_add_i64(env_now_us(m->env), STOP_PATIENCE_US);
    env_timer_set(m->env, &m->set->stop.timer, env_now_us(m->env) + 1);
}

static void destroy_replica(const struct replica *replica)
{
    LIST_FOR_EACH (&replica->partition.produce.waiters, node) list_remove(node);
    cancel_proposal(replica);
    replica_drop_deletions(replica);
    replica_tier_forget(replica);
    replica_aside_forget(replica);
    free_replica(writable(replica));
}

void replica_manager_destroy(struct replica_manager *m)
{
    m->is_closing = true;
    stop_timers(m);
    cleaner_destroy(m->cleaner);
    replica_fetchers_destroy(m);
    replica_fetch_finish_all(m);
    LIST_FOR_EACH (&m->set->all, node) replica_refuse_queued(replica_in_set(node), KAFKA_NOT_LEADER_OR_FOLLOWER);
    LIST_FOR_EACH (&m->set->all, node) destroy_replica(replica_in_set(node));
    produce_queue_destroy(m->produces, m->env);
    fetch_queue_destroy(m->fetches);
    offset_queue_destroy(m->offsets);
    repairs_destroy(m->repairs);
    scrubber_destroy(m->scrubber);
    deletion_queue_destroy(m->deletions);
    retention_destroy(m->retention);
    log_reporter_destroy(m->reporter);
    deleted_logs_destroy(m->deleted);
    pending_markers_destroy(m->markers);
    tiers_destroy(m->tiers);
    env_cancel_turn_end(m->env, &m->turn_end);
    disks_destroy(m->disks);
    peers_destroy(m->peers);
    replica_counters_deinit(&m->counters);
    settings_cache_destroy(m->settings);
    replica_table_destroy(m->table);
    mem_free(m->set);
    mem_free(m);
}

/* ---- looking at it ---- */

const struct peer_network *replica_manager_network(const struct replica_manager *m) { return &m->network; }

static struct replica_info info_of(const struct replica *replica)
{
    const struct partition *p = &replica->partition;
    return (struct replica_info){
        .role = p->role,
        .leader_id = p->leader_id,
        .leader_epoch = p->leader_epoch,
        .partition_epoch = p->partition_epoch,
        .local_start = p->log_start,
        .log_start = replica_first_offset(replica),
        .log_end = p->log_end,
        .durable_end = p->durable_end,
        .high_watermark = p->high_watermark,
        .last_stable_offset = replica_committed_end(replica, true),
        .visible_end = replica_visible_end(replica, false),
        .size_bytes = plog_size(replica->log),
        .replica_count = p->replica_count,
        .isr_count = (size_t)isr_count(p->isr),
        .is_under_min_isr = p->replica_count > 0 && isr_count(p->isr) < isr_effective_minimum(p->min_insync, p->replica_count),
        .is_cleanable = replica_is_cleanable(replica),
        .cleaned_end = plog_cleaned_end(replica->log),
        .lowest_cut = replica_lowest_cut(replica),
        .directory_id = log_dir_id(replica->dir),
    };
}

bool replica_manager_info(const struct replica_manager *m, struct uuid topic_id, int32_t partition, struct replica_info *info)
{
    const struct replica *replica = replica_find(m, topic_id, partition);
    if (!replica) return false;
    *info = info_of(replica);
    return true;
}

void replica_manager_each(const struct replica_manager *m,
                          void (*each)(void *context, struct uuid topic_id, int32_t partition, const struct replica_info *info),
                          void *context)
{
    LIST_FOR_EACH (&m->set->all, node) {
        const struct replica *replica = replica_in_set(node);
        struct replica_info info = info_of(replica);
        each(context, replica->target.topic_id, replica->target.partition, &info);
    }
}
