/* See replica_front.h. */
#include "broker/replication/replica_front.h"

#include "broker/replication/replica_peers_internal.h"
#include "broker/replication/replica_tier_internal.h"
#include "common/checked.h"
#include "common/mem.h"

#define LOOK_AGAIN_US 20000
#define LOOKS_MAX     250 /* then the next replica has its turn */
#define CUT_IO_BYTES  ((size_t)1 << 20)

struct front_cuts {
    struct replica_manager *manager;
    struct topic_id_partition *due; /* the last one has its turn */
    size_t due_count;
    int looks;
    struct env_timer timer;
    struct plog_disk_read index_read;
    struct plog_cleaning cleaning;
};

static const struct replica *replica_in_turn(const struct front_cuts *cuts)
{
    struct topic_id_partition target = cuts->due[cuts->due_count - 1];
    return replica_find(cuts->manager, target.topic_id, target.partition);
}

static void look_at_front_soon(struct front_cuts *cuts, int64_t after_us)
{
    struct env *env = cuts->manager->env;
    if (cuts->due_count > 0 && !cuts->manager->is_closing) env_timer_set(env, &cuts->timer, env_now_us(env) + after_us);
}

static void end_front_turn(struct front_cuts *cuts)
{
    cuts->due_count--;
    cuts->looks = 0;
    look_at_front_soon(cuts, 0);
}

/* A compacted log has its cleaner, and a tiered one must keep its segments as the store will get them. */
static bool may_cut_replica(const struct replica *replica)
{
    return replica && replica_used_log(replica) && replica->partition.role != PARTITION_OFFLINE && log_dir_is_filling(replica->dir) &&
           !replica->settings->log.is_compacted && !replica->settings->is_tiered && !replica_tier_state(replica)->is_on;
}

static void on_front_cut(struct plog_cleaning *cleaning, enum err err, int64_t)
{
    struct front_cuts *cuts = CONTAINER_OF(cleaning, struct front_cuts, cleaning);
    const struct replica *replica = replica_in_turn(cuts);
    if (replica && err == ERR_OK) {
        env_mark(cuts->manager->env, "the front of a segment was cut off");
        log_line(env_logger(cuts->manager->env), LOG_INFO, "log", "%s: freed %lld bytes below offset %lld, because its directory was full",
                 REPLICA_NAME(replica), (long long)(cleaning->bytes_before - cleaning->bytes_after), (long long)plog_start(replica->log));
    }
    if (replica && plog_is_failed(replica->log)) disk_log_on_error(replica->disk, "cutting a segment", ERR_IO);
    end_front_turn(cuts);
}

static void on_front_index_read(struct plog_disk_read *read, enum err, int64_t)
{
    look_at_front_soon(CONTAINER_OF(read, struct front_cuts, index_read), 0);
}

/* If the start were not durable, a crash would leave a gap behind it. */
static void cut_when_durable(struct front_cuts *cuts, const struct replica *replica)
{
    int64_t start = plog_start(replica->log);
    if (start > replica->partition.log_start) replica_feed_log(replica, PARTITION_TRIMMED, start);
    if (replica->durable_start >= start && plog_may_cut_front(replica->log)) {
        cuts->cleaning = (struct plog_cleaning){.io_bytes = CUT_IO_BYTES, .done = on_front_cut};
        plog_cut_front(replica_use_log(replica), &cuts->cleaning);
        return;
    }
    disk_log_want_durable_start(replica->disk);
    disk_log_flush(replica->disk);
    look_at_front_soon(cuts, LOOK_AGAIN_US);
}

static void on_front_timer(struct env_timer *timer, int64_t)
{
    struct front_cuts *cuts = CONTAINER_OF(timer, struct front_cuts, timer);
    const struct replica *replica = replica_in_turn(cuts);
    struct plog_want want = {0};
    enum err err = ERR_NOT_FOUND;
    if (may_cut_replica(replica) && cuts->looks++ < LOOKS_MAX) {
        int64_t bytes = replica->settings->is_deleted_by_age ? replica->settings->retention_bytes : -1;
        int64_t limit = min_i64(replica_deletable_end(replica), replica_held_from(replica));
        err = plog_prepare_front_cut(replica_use_log(replica), bytes, limit, &want);
    }
    if (err == ERR_IO) disk_log_on_error(replica->disk, "cutting a segment", err);
    if (err == ERR_OK)
        cut_when_durable(cuts, replica);
    else if (err == ERR_AGAIN && want.file)
        plog_fetch_from_disk(cuts->manager->env, &cuts->index_read, &want);
    else
        end_front_turn(cuts);
}

void front_cuts_begin(struct front_cuts *cuts)
{
    struct replica_manager *m = cuts->manager;
    if (cuts->due_count > 0) return;
    cuts->due = mem_realloc(cuts->due, replica_manager_count(m) + 1, sizeof *cuts->due);
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;)
        if (may_cut_replica(replica) && log_dir_is_full(replica->dir)) cuts->due[cuts->due_count++] = replica->target;
    look_at_front_soon(cuts, 0);
}

struct front_cuts *front_cuts_create(struct replica_manager *m)
{
    struct front_cuts *cuts = mem_alloc(sizeof *cuts);
    cuts->manager = m;
    cuts->index_read.done = on_front_index_read;
    env_timer_init(&cuts->timer, on_front_timer);
    return cuts;
}

void front_cuts_stop(struct front_cuts *cuts)
{
    const struct replica *replica = cuts->cleaning.job ? replica_in_turn(cuts) : NULL;
    env_timer_clear(cuts->manager->env, &cuts->timer);
    if (replica && replica_used_log(replica)) plog_stop_cleaning(replica_used_log(replica));
}

void front_cuts_destroy(struct front_cuts *cuts)
{
    plog_abandon_cleaning(&cuts->cleaning);
    env_file_unref(cuts->index_read.file);
    mem_free(cuts->due);
    mem_free(cuts);
}
