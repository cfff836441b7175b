/* Q-REFUSE. Tells the controller where logs end: those of partitions without a leader, and those that a follower refuses to truncate
 * because its leader lacks committed records. The controller elects by these reports (controller/control/log_reports.h). */
#include "broker/replication/replica_internal.h"
#include "broker/replication/replica_link_internal.h"
#include "common/mem.h"
#include "common/mutant.h"

#define REPORT_SOON_US  20000 /* one request then has all partitions of a change */
#define REPORT_AGAIN_US 1000000

struct log_reporter {
    struct replica_manager *manager;
    struct env_timer timer;
    bool is_due_soon;
};
static struct report_part *report_part(const struct replica *replica) { return REPLICA_PART(replica, report); }

bool replica_is_refusing(const struct replica *replica)
{
    const struct partition *p = &replica->partition;
    const struct log_refusal *refusal = &report_part(replica)->refusal;
    if (refusal->is_about_start && !partition_is_vouched_for(p)) return false;
    return refusal->has_refused && refusal->refused_epoch == p->leader_epoch && p->role == PARTITION_FOLLOWER;
}

/* A replica that stands by has not taken the newest leader epoch, so that comes from the metadata. Returns -1 if there is nothing to
 * report. */
static int32_t epoch_to_report(const struct replica *replica)
{
    const struct image_partition *now = image_partition_get(replica->manager->image, replica->target.topic_id, replica->target.partition);
    if (replica_is_refusing(replica)) return replica->partition.leader_epoch;
    return now && now->leader == NO_LEADER && replica->partition.role == PARTITION_IDLE ? now->leader_epoch : -1;
}

static struct log_epochs list_newest_epochs(const struct plog *log)
{
    struct log_epochs list = {0};
    for (int32_t epoch = plog_last_epoch(log); epoch >= 0 && list.count < LOG_EPOCHS_MAX; epoch--) {
        plog_epoch_end(log, epoch, &epoch, &list.ends[list.count]);
        if (list.ends[list.count] <= plog_start(log)) break;
        list.epochs[list.count++] = epoch;
    }
    return list;
}

static bool has_crashed(const struct replica *replica)
{
    return !log_dir_was_clean(replica->dir) && !report_part(replica)->has_been_in_sync;
}

static struct replica_log_report describe_log(const struct replica *replica, int32_t leader_epoch)
{
    return (struct replica_log_report){.target = replica->target,
                                       .leader_epoch = leader_epoch,
                                       .last_epoch = plog_last_epoch(replica->log),
                                       .start_offset = replica->partition.log_start,
                                       .end_offset = replica->partition.log_end,
                                       .epochs = list_newest_epochs(replica->log),
                                       .refuses_truncation = replica_is_refusing(replica),
                                       .lacks_only_oldest = report_part(replica)->refusal.is_about_start,
                                       .has_crashed = has_crashed(replica),
                                       .is_complete = replica_missing_from(replica) < 0 && !replica_is_linked(replica)};
}

void replica_report_on_assigned(const struct replica *replica, const struct image_partition *now)
{
    report_part(replica)->has_been_in_sync |= node_ids_contain(image_isr(now), replica->manager->options.node_id);
    if (now->leader == NO_LEADER) replica_report_soon(replica->manager);
}

/* Q-LONGEST. After a clean stop the log would be trusted, though no election has compared it since its crash. */
void replica_report_on_stop(const struct replica *replica)
{
    const struct image_partition *now = image_partition_get(replica->manager->image, replica->target.topic_id, replica->target.partition);
    bool is_candidate =
        now && now->leader == NO_LEADER && now->replica_count > 1 && node_ids_contain(image_elr(now), replica->manager->options.node_id);
    if (is_candidate && has_crashed(replica) && !MUTANT("clean_stop_hides_crash")) disk_log_keep_crash_known(replica->disk);
}

static void on_report_due(struct env_timer *timer, int64_t now_us)
{
    struct log_reporter *reporter = CONTAINER_OF(timer, struct log_reporter, timer);
    struct replica_manager *m = reporter->manager;
    struct replica_log_report *reports = mem_calloc(replica_manager_count(m) + 1, sizeof *reports);
    size_t count = 0;
    reporter->is_due_soon = false;
    for (const struct replica *replica = replica_next(m, NULL); replica; replica = replica_next(m, replica)) {
        int32_t leader_epoch = epoch_to_report(replica);
        if (leader_epoch >= 0) reports[count++] = describe_log(replica, leader_epoch);
    }
    if (count > 0) env_timer_set(m->env, timer, now_us + REPORT_AGAIN_US);
    if (count == 0) {
        mem_free(reports);
        reports = NULL;
    }
    controller_channel_report_logs(m->channel, reports, count);
}

void replica_report_soon(struct replica_manager *m)
{
    if (m->reporter->is_due_soon || m->is_closing || !m->channel) return;
    m->reporter->is_due_soon = true;
    env_timer_set(m->env, &m->reporter->timer, env_now_us(m->env) + REPORT_SOON_US);
}

bool replica_refuses_truncation(const struct replica *replica, int64_t offset, int64_t leader_high_watermark)
{
    const struct partition *p = &replica->partition;
    struct replica_manager *m = replica->manager;
    if (offset >= p->high_watermark || replica_follows_unclean_election(replica)) return false;
    if (replica_is_linked(replica) && p->high_watermark == p->log_start) return false; /* it has only begun at the source's start */
    /* The leader has committed at least as many records of its own since. Then fewer are set aside if its history stays. */
    if (leader_high_watermark >= p->high_watermark || MUTANT("follower_never_refuses")) return false;
    report_part(replica)->refusal = (struct log_refusal){.has_refused = true, .refused_epoch = p->leader_epoch};
    replica_report_soon(m);
    /* A link's cut empties a replica whose retention or compaction has passed that offset, and replicas differ in those. */
    if (replica_link_state(replica) == LINK_CUTTING && leader_high_watermark == 0) {
        log_line(env_logger(m->env), LOG_INFO, "replica",
                 "%s: leader %d has emptied its log for the link's cut. This replica still has offsets %lld to %lld, and asks to lead",
                 REPLICA_NAME(replica), p->leader_id, (long long)p->log_start, (long long)p->high_watermark - 1);
        return true;
    }
    env_mark(m->env, "a follower refused a truncation");
    log_line(env_logger(m->env), LOG_ERROR, "replica",
             "%s: leader %d lacks offsets %lld to %lld, which were committed. This replica keeps them, and asks the controller for another "
             "leader. Was broker %d started from an old copy of its disk?",
             REPLICA_NAME(replica), p->leader_id, (long long)offset, (long long)p->high_watermark - 1, p->leader_id);
    return true;
}

void replica_refuse_start(const struct replica *replica, int64_t from, int64_t end)
{
    const struct partition *p = &replica->partition;
    struct replica_manager *m = replica->manager;
    if (!partition_is_vouched_for(p) || MUTANT("follower_never_refuses")) return;
    report_part(replica)->refusal = (struct log_refusal){.has_refused = true, .is_about_start = true, .refused_epoch = p->leader_epoch};
    env_mark(m->env, "a follower refused a log start");
    log_line(
        env_logger(m->env), LOG_ERROR, "replica",
        "%s: leader %d lacks offsets %lld to %lld, though it has not deleted them. This replica keeps them, and asks the controller for "
        "another leader. Were segment files removed from broker %d?",
        REPLICA_NAME(replica), p->leader_id, (long long)from, (long long)end - 1, p->leader_id);
    replica_report_soon(m);
}

struct log_reporter *log_reporter_create(struct replica_manager *m)
{
    struct log_reporter *reporter = mem_alloc(sizeof *reporter);
    reporter->manager = m;
    env_timer_init(&reporter->timer, on_report_due);
    return reporter;
}

void log_reporter_stop(struct log_reporter *reporter) { env_timer_clear(reporter->manager->env, &reporter->timer); }

void log_reporter_destroy(struct log_reporter *reporter) { mem_free(reporter); }
