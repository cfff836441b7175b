/* Decides which replicas are compacted, and when. Leaders and followers each clean their own log. See docs/use/topics.md. */
#include "broker/replication/replica_cleaner_internal.h"

#include "broker/replication/replica_link_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/metrics.h"
#include "common/mutant.h"
#include "common/token_bucket.h"
#include "proto/pb.h"

#include <stdlib.h>

#define CLEANINGS_MAX        16 /* at a time, whatever log.cleaner.threads says */
#define DESCRIPTORS_AGAIN_US 100000
#define EXACT_MOMENT_KEPT_MS 3600000
#define LOOK_MS_MIN          10
#define LOOKS_AFTER_ERROR    20 /* a log that could not be cleaned is left alone for so many times log.cleaner.backoff.ms */
#define THROTTLE_BURST_S     0.3
#define MEBIBYTES(bytes)     ((double)(bytes) / (1 << 20))

static struct cleaner_part *cleaner_part(const struct replica *replica) { return REPLICA_PART(replica, cleaner); }

struct running_cleaning {
    struct plog_cleaning cleaning;
    struct list_node node;
    struct cleaner *cleaner;
    const struct replica *replica; /* NULL: it is gone */
    int64_t began_us, cleaned_before;
};

struct due_replica {
    struct topic_id_partition target;
    double urgency;
    size_t rank; /* makes the order unique */
};

struct cleaner {
    struct replica_manager *manager;
    struct cleaner_settings settings;
    struct env_timer look;
    struct due_replica *due; /* from the last look; the most urgent one last */
    size_t due_count;
    bool has_progressed; /* since the last look */
    struct list running;
    size_t running_count;
    struct token_bucket throttle;
    /* For metrics. */
    uint64_t cleanings, read_bytes, removed_bytes, busy_us;
    double dirtiest;
    int64_t most_overdue_ms;
    size_t uncleanable, unagreed;
};

/* ---- whether a replica is due ---- */

bool replica_is_cleanable(const struct replica *replica)
{
    const struct replica_manager *m = replica->manager;
    return replica->settings->log.is_compacted && replica->partition.role != PARTITION_OFFLINE && !m->is_closing &&
           m->cleaner->settings.is_enabled;
}

/* Whether a cleaning would remove tombstones. Answers of the other replicas are awaited for one look, which saves a second cleaning. */
static bool can_purge(const struct replica *replica, const struct plog_dirt *dirt)
{
    const struct cleaner_part *part = cleaner_part(replica);
    int64_t agreed_end = replica_agreed_end(replica);
    if (!dirt->is_past_horizon || agreed_end == 0) return false;
    if (agreed_end >= plog_cleaned_end(replica->log)) return true;
    bool has_asked = part->asked_us != 0 && part->asked_us < env_now_us(replica->manager->env);
    return has_asked && (part->coming_horizon_ms <= dirt->expired_ms || agreed_end >= part->awaited_end);
}

/* 0: it is not due. Overdue logs come first, then the dirtiest. */
static double cleaning_urgency(const struct replica *replica, const struct plog_dirt *dirt)
{
    const struct cleaner_part *part = cleaner_part(replica);
    int64_t cleaned_end = plog_cleaned_end(replica->log);
    if (env_now_us(replica->manager->env) < part->retry_at_us || replica_may_get_link_cut(replica)) return 0;
    if (dirt->dirty_end > cleaned_end && dirt->stable_end != part->stuck_end) {
        if (dirt->overdue_ms > 0) return 2 + dirt->ratio;
        if (dirt->ratio > replica->settings->cleaning.dirty_ratio || replica_wanted_end(replica) > cleaned_end) return 1 + dirt->ratio;
    }
    return can_purge(replica, dirt) ? 1 : 0;
}

/* A copy is compacted only below this offset, so that `failover --exact` can still cut it there. A link that stores no new exact moment
 * must not hold it back for good. */
static int64_t find_exact_moment_end(const struct replica *replica)
{
    const struct replica_manager *manager = replica->manager;
    int64_t end = INT64_MAX;
    if (replica_link_state(replica) != LINK_COPYING) return end;
    LOCAL_ARENA(arena, SIZE_MAX);
    const Skiff__LinkMoment *moment = link_moment_read(manager->image, NOTE_LINK_EXACT, replica->settings->linked->link, &arena);
    bool is_recent = moment && env_wall_ms(manager->env) - moment->wall_ms < EXACT_MOMENT_KEPT_MS;
    for (size_t t = 0; is_recent && t < moment->n_topics; t++) {
        const Skiff__LinkMomentTopic *topic = moment->topics[t];
        if (slice_equal(pb_slice(topic->id), MAP_KEY(&replica->target.topic_id)) && (size_t)replica->target.partition < topic->n_ends)
            end = topic->ends[replica->target.partition];
    }
    return end;
}

static struct plog_dirt dirt_of(const struct replica *replica)
{
    struct plog_clean_policy policy = replica->settings->cleaning;
    policy.wanted_end = replica_wanted_end(replica);
    /* A record that was promised a flush must not give way to one that a power cut can take. */
    bool needs_durable = replica->partition.flush_rule != FLUSH_BY_NODE && !MUTANT("cleaner_trusts_unflushed");
    int64_t end = needs_durable ? replica_deletable_end(replica) : replica->partition.high_watermark;
    if (!MUTANT("cleaner_ignores_table")) end = min_i64(end, replica_held_from(replica));
    struct plog_dirt dirt = plog_look_for_dirt(replica_use_log(replica), &policy, end);
    int64_t moment_end = cleaning_urgency(replica, &dirt) > 0 ? find_exact_moment_end(replica) : end;
    if (moment_end < end) dirt = plog_look_for_dirt(replica_use_log(replica), &policy, moment_end);
    replica_flush_idle_files(replica);
    if (plog_is_failed(replica->log)) disk_log_on_error(replica->disk, "compaction", ERR_IO);
    if (dirt.needs_flush) disk_log_flush(replica->disk);
    return dirt;
}

/* ---- a cleaning ---- */

static void tell_cleaned(const struct running_cleaning *run, int64_t now_us)
{
    const struct plog_cleaning *cleaning = &run->cleaning;
    const struct logger *logger = env_logger(run->cleaner->manager->env);
    const char *name = REPLICA_NAME(run->replica);
    log_line(logger, LOG_INFO, "cleaner", "%s: compacted up to offset %lld: %.1f MiB became %.1f MiB in %.3f s", name,
             (long long)plog_cleaned_end(run->replica->log), MEBIBYTES(cleaning->bytes_before), MEBIBYTES(cleaning->bytes_after),
             (double)(now_us - run->began_us) / 1e6);
    if (cleaning->keyless > 0)
        log_line(logger, LOG_WARN, "cleaner", "%s: removed %lld records without a key, which are older than cleanup.policy=compact", name,
                 (long long)cleaning->keyless);
}

static void tell_uncleanable(const struct running_cleaning *run, enum err err)
{
    const struct logger *logger = env_logger(run->cleaner->manager->env);
    const char *name = REPLICA_NAME(run->replica);
    if (err == ERR_NO_SPACE)
        log_line(logger, LOG_WARN, "cleaner",
                 "%s cannot be compacted now: %s needs free space for twice a cleaned segment (segment.bytes=%lld at most) for each of "
                 "log.cleaner.threads. Free space there",
                 name, log_dir_path(run->replica->dir), (long long)run->replica->settings->log.segment_bytes);
    else
        log_line(logger, LOG_ERROR, "cleaner",
                 "%s cannot be compacted and will grow: its batch at offset %lld cannot be read: %s. See docs/use/topics.md#when-it-stops",
                 name, (long long)run->cleaning.bad_offset, err_text(err));
}

static void count_cleaning(const struct running_cleaning *run, int64_t now_us)
{
    const struct plog_cleaning *cleaning = &run->cleaning;
    struct cleaner *cleaner = run->cleaner;
    bool has_progressed = plog_cleaned_end(run->replica->log) > run->cleaned_before;
    bool is_stuck = !has_progressed && cleaning->dirt.dirty_end > run->cleaned_before;
    *cleaner_part(run->replica) = (struct cleaner_part){.stuck_end = is_stuck ? cleaning->dirt.stable_end : 0,
                                                        .coming_horizon_ms = cleaning->coming_horizon_ms,
                                                        .awaited_end = cleaning->awaited_end};
    cleaner->has_progressed |= has_progressed;
    cleaner->cleanings++;
    cleaner->removed_bytes += (uint64_t)max_i64(cleaning->bytes_before - cleaning->bytes_after, 0);
    env_mark(cleaner->manager->env, "a log was compacted");
    if (is_stuck)
        log_line(env_logger(cleaner->manager->env), LOG_WARN, "cleaner",
                 "%s: compaction waits for the end of the transaction at offset %lld", REPLICA_NAME(run->replica),
                 (long long)run->cleaned_before);
    else
        tell_cleaned(run, now_us);
}

static int64_t look_interval_us(const struct cleaner *cleaner)
{
    return min_i64(max_i64(cleaner->settings.backoff_ms, LOOK_MS_MIN), INT32_MAX) * 1000;
}

static void judge_cleaning(const struct running_cleaning *run, enum err err, int64_t now_us)
{
    struct cleaner_part *part = cleaner_part(run->replica);
    if (err == ERR_OK) {
        count_cleaning(run, now_us);
    } else if (err == ERR_IO) {
        disk_log_on_error(run->replica->disk, "compaction", err);
    } else if (err != ERR_AGAIN) {
        if (part->retry_at_us == 0) tell_uncleanable(run, err);
        part->retry_at_us = now_us + LOOKS_AFTER_ERROR * look_interval_us(run->cleaner);
    }
}

static void start_due_cleanings(struct cleaner *cleaner);

static void on_cleaning_done(struct plog_cleaning *cleaning, enum err err, int64_t now_us)
{
    struct running_cleaning *run = CONTAINER_OF(cleaning, struct running_cleaning, cleaning);
    struct cleaner *cleaner = run->cleaner;
    list_remove(&run->node);
    cleaner->running_count--;
    cleaner->read_bytes += (uint64_t)cleaning->read_bytes;
    cleaner->busy_us += (uint64_t)(now_us - run->began_us);
    if (run->replica) judge_cleaning(run, err, now_us);
    bool was_large = cleaning->read_bytes > 1 << 20;
    mem_free(run);
    if (cleaner->manager->is_closing) return;
    start_due_cleanings(cleaner);
    if (cleaner->running_count == 0 && was_large) mem_give_back();
    /* A log with more keys than the memory holds needs several cleanings in a row. */
    if (cleaner->due_count == 0 && cleaner->has_progressed) env_timer_set(cleaner->manager->env, &cleaner->look, now_us);
}

static int64_t throttle_cleaning(struct plog_cleaning *cleaning, int64_t bytes, int64_t now_us)
{
    struct cleaner *cleaner = CONTAINER_OF(cleaning, struct running_cleaning, cleaning)->cleaner;
    double rate = cleaner->settings.bytes_per_second / cleaner->manager->options.share.count;
    if (rate <= 0 || rate > 1e15) return 0;
    token_bucket_take(&cleaner->throttle, rate, bytes, now_us);
    return token_bucket_wait_us(&cleaner->throttle, rate, now_us);
}

static int64_t cleanings_max(const struct cleaner *cleaner) { return min_i64(max_i64(cleaner->settings.threads, 1), CLEANINGS_MAX); }

static void start_cleaning(struct cleaner *cleaner, const struct replica *replica)
{
    const struct cleaner_settings *settings = &cleaner->settings;
    struct plog_dirt dirt = dirt_of(replica);
    if (cleaning_urgency(replica, &dirt) <= 0) return;
    struct running_cleaning *run = mem_alloc(sizeof *run);
    *run = (struct running_cleaning){.cleaner = cleaner,
                                     .replica = replica,
                                     .began_us = env_now_us(cleaner->manager->env),
                                     .cleaned_before = plog_cleaned_end(replica->log)};
    run->cleaning =
        (struct plog_cleaning){.dirt = dirt,
                               .delete_retention_ms = replica->settings->cleaning.delete_retention_ms,
                               .agreed_end = replica_agreed_end(replica),
                               .memory_bytes = (size_t)(max_i64(settings->memory_bytes, 0) / cleanings_max(cleaner)),
                               .io_bytes = (size_t)(settings->io_bytes / cleanings_max(cleaner) / 2), /* to read, and to write */
                               .load_factor = settings->load_factor,
                               .others_max = cleanings_max(cleaner) - 1,
                               .throttle_us = throttle_cleaning,
                               .done = on_cleaning_done};
    list_push_back(&cleaner->running, &run->node);
    cleaner->running_count++;
    plog_clean(replica_use_log(replica), &run->cleaning);
}

static void start_due_cleanings(struct cleaner *cleaner)
{
    while (cleaner->due_count > 0 && (int64_t)cleaner->running_count < cleanings_max(cleaner)) {
        struct topic_id_partition target = cleaner->due[--cleaner->due_count].target;
        const struct replica *replica = replica_find(cleaner->manager, target.topic_id, target.partition);
        if (replica && replica_is_cleanable(replica)) start_cleaning(cleaner, replica);
    }
}

/* ---- looking at all replicas ---- */

static double look_at_dirt(struct cleaner *cleaner, const struct replica *replica)
{
    struct plog_dirt dirt = dirt_of(replica);
    bool is_unagreed = dirt.is_past_horizon && replica_agreed_end(replica) < plog_cleaned_end(replica->log);
    struct cleaner_part *part = cleaner_part(replica);
    if (is_unagreed) replica_seek_agreement(replica, part->awaited_end == INT64_MAX ? 0 : part->awaited_end);
    if (is_unagreed && part->asked_us == 0) part->asked_us = env_now_us(cleaner->manager->env);
    cleaner->unagreed += is_unagreed;
    cleaner->uncleanable += part->retry_at_us != 0 || part->stuck_end != 0;
    cleaner->dirtiest = dirt.ratio > cleaner->dirtiest ? dirt.ratio : cleaner->dirtiest;
    cleaner->most_overdue_ms = max_i64(cleaner->most_overdue_ms, dirt.overdue_ms);
    return cleaning_urgency(replica, &dirt);
}

static int compare_due(const void *left, const void *right)
{
    const struct due_replica *a = left, *b = right;
    return a->urgency < b->urgency ? -1 : a->urgency > b->urgency ? 1 : a->rank > b->rank ? -1 : a->rank < b->rank;
}

/* A new list is made only when the last one is worked off. So a busy log cannot keep the others waiting for ever. */
static void on_cleaner_look(struct env_timer *timer, int64_t now_us)
{
    struct cleaner *cleaner = CONTAINER_OF(timer, struct cleaner, look);
    bool makes_list = cleaner->due_count == 0, lacks_descriptors = false;
    cleaner->has_progressed = false;
    cleaner->dirtiest = 0;
    cleaner->most_overdue_ms = 0;
    cleaner->uncleanable = cleaner->unagreed = 0;
    for (const struct replica *replica = NULL; (replica = replica_next(cleaner->manager, replica)) != NULL;) {
        if (!replica_is_cleanable(replica)) continue;
        lacks_descriptors |= !disks_may_append(cleaner->manager->disks);
        double urgency = look_at_dirt(cleaner, replica);
        if (urgency <= 0 || !makes_list) continue;
        if (cleaner->due_count == 0)
            cleaner->due = mem_realloc(cleaner->due, replica_manager_count(cleaner->manager), sizeof *cleaner->due);
        cleaner->due[cleaner->due_count] = (struct due_replica){replica->target, urgency, cleaner->due_count};
        cleaner->due_count++;
    }
    if (cleaner->due_count > 1) qsort(cleaner->due, cleaner->due_count, sizeof *cleaner->due, compare_due);
    int64_t wait_us = min_i64(look_interval_us(cleaner), lacks_descriptors ? DESCRIPTORS_AGAIN_US : INT64_MAX);
    env_timer_set(cleaner->manager->env, timer, now_us + wait_us);
    start_due_cleanings(cleaner);
}

/* ---- for the manager ---- */

void replica_cleaner_forget(const struct replica *replica)
{
    replica_agreement_forget(replica);
    LIST_FOR_EACH (&replica->manager->cleaner->running, node) {
        struct running_cleaning *run = CONTAINER_OF(node, struct running_cleaning, node);
        if (run->replica != replica) continue;
        plog_stop_cleaning(replica_use_log(replica));
        run->replica = NULL;
    }
}

void cleaner_configure(struct cleaner *cleaner)
{
    struct replica_manager *m = cleaner->manager;
    struct cleaner_settings old = cleaner->settings;
    cleaner->settings = cleaner_settings_resolve(&m->options.cleaner, m->image, m->options.node_id);
    if (cleaner_settings_equal(&old, &cleaner->settings)) return;
    /* Cleanings under way would keep their memory and their pauses. They begin again. */
    LIST_FOR_EACH (&cleaner->running, node) {
        const struct running_cleaning *run = CONTAINER_OF(node, struct running_cleaning, node);
        if (run->replica) plog_stop_cleaning(replica_use_log(run->replica));
    }
    env_timer_set(m->env, &cleaner->look, env_now_us(m->env) + look_interval_us(cleaner));
}

struct cleaner *cleaner_create(struct replica_manager *m)
{
    struct cleaner *cleaner = mem_alloc(sizeof *cleaner);
    *cleaner = (struct cleaner){.manager = m, .settings = m->options.cleaner, .throttle.seconds = THROTTLE_BURST_S};
    list_init(&cleaner->running);
    env_timer_init(&cleaner->look, on_cleaner_look);
    if (cleaner->settings.is_enabled) env_timer_set(m->env, &cleaner->look, env_now_us(m->env) + look_interval_us(cleaner));
    return cleaner;
}

void cleaner_destroy(struct cleaner *cleaner)
{
    env_timer_clear(cleaner->manager->env, &cleaner->look);
    for (const struct replica *replica = NULL; (replica = replica_next(cleaner->manager, replica)) != NULL;)
        replica_agreement_forget(replica);
    for (struct list_node *node; (node = list_pop_front(&cleaner->running)) != NULL;) {
        struct running_cleaning *run = CONTAINER_OF(node, struct running_cleaning, node);
        plog_abandon_cleaning(&run->cleaning);
        mem_free(run);
    }
    mem_free(cleaner->due);
    mem_free(cleaner);
}

void cleaner_measure(const struct cleaner *cleaner, struct metrics *metrics)
{
    metrics_put(metrics, METRIC_CLEANER_RUNS, (double)cleaner->cleanings);
    metrics_put(metrics, METRIC_CLEANER_SECONDS, (double)cleaner->busy_us / 1e6);
    metrics_put(metrics, METRIC_CLEANER_READ_BYTES, (double)cleaner->read_bytes);
    metrics_put(metrics, METRIC_CLEANER_REMOVED_BYTES, (double)cleaner->removed_bytes);
    metrics_put(metrics, METRIC_CLEANER_DIRTY_RATIO, cleaner->dirtiest);
    metrics_put(metrics, METRIC_CLEANER_OVERDUE_SECONDS, (double)cleaner->most_overdue_ms / 1e3);
    metrics_put(metrics, METRIC_CLEANER_UNCLEANABLE, (double)cleaner->uncleanable);
    metrics_put(metrics, METRIC_CLEANER_WAITING, (double)cleaner->unagreed);
}
