/* What disk.priority does to the replicas in a log directory that runs out of space. disk_space.c says when.
 *
 * In a scarce directory a replica of low priority behaves as every replica does in a full one, as a leader and as a follower. So it cannot
 * use up the space of the others, whichever broker leads it.
 *
 * To trim is to delete acknowledged records before retention would (D-TRIM). Each replica does so for itself, as with retention. */
#include "broker/replication/replica_fetcher_internal.h"
#include "broker/replication/replica_internal.h"
#include "broker/replication/replica_tier_internal.h"
#include "common/mem.h"

#define TRIM_SEGMENTS_MAX 256 /* in one call, which holds the loop */

/* ---- refusing ---- */

static bool has_low_priority(const struct replica *replica) { return replica->settings->disk_priority != DISK_PRIORITY_NORMAL; }

bool replica_lacks_space(const struct replica *replica)
{
    if (replica->settings->is_of_groups) return log_dir_is_exhausted(replica->dir);
    return log_dir_is_full(replica->dir) || (has_low_priority(replica) && log_dir_is_scarce(replica->dir));
}

bool replica_manager_lacks_space(const struct replica_manager *m, struct uuid topic_id, int32_t partition)
{
    const struct replica *replica = replica_find(m, topic_id, partition);
    return replica && replica_lacks_space(replica);
}

void replica_on_space_change(const struct replica *replica)
{
    replica_fetcher_on_space(replica);
    replica_tell_full_soon(replica->manager);
}

void replica_on_scarcity(void *manager, const struct log_dir *dir)
{
    const struct replica_manager *m = manager;
    size_t count = 0;
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;) {
        if (replica->dir != dir || !has_low_priority(replica)) continue;
        replica_on_space_change(replica);
        count++;
    }
    if (count == 0) return;
    if (log_dir_is_scarce(dir))
        log_line(env_logger(m->env), LOG_WARN, "log",
                 "log directory %s keeps its last space for topics with disk.priority=normal (log.dir.priority.bytes): %zu of its "
                 "replicas take no records. Free space, or enlarge the file system",
                 log_dir_path(dir), count);
    else
        log_line(env_logger(m->env), LOG_INFO, "log", "log directory %s has space for topics of every disk.priority", log_dir_path(dir));
}

/* ---- trimming ---- */

struct trim {
    const struct replica *replica;
    int64_t start, size; /* of the log before it is trimmed */
    bool is_over;        /* the log has nothing more to give */
};

/* The size of the segment that would be trimmed next; 0: none. */
static int64_t trimmable_bytes(const struct replica *replica)
{
    if (replica->settings->disk_priority != DISK_PRIORITY_EXPENDABLE || replica->partition.role == PARTITION_OFFLINE) return 0;
    return plog_oldest_bytes(replica->log, replica_retained_from(replica));
}

/* Returns their number. `trims` may be NULL. */
static size_t list_trimmable(const struct replica_manager *m, const struct log_dir *dir, struct trim *trims)
{
    size_t count = 0;
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;) {
        if (replica->dir != dir || trimmable_bytes(replica) == 0) continue;
        if (trims) trims[count] = (struct trim){.replica = replica, .start = plog_start(replica->log), .size = plog_size(replica->log)};
        count++;
    }
    return count;
}

static struct trim *largest_trimmable(struct trim *trims, size_t count)
{
    struct trim *largest = NULL;
    for (size_t i = 0; i < count; i++)
        if (!trims[i].is_over && (!largest || plog_size(trims[i].replica->log) > plog_size(largest->replica->log))) largest = &trims[i];
    return largest;
}

static int64_t trim_one_segment(struct trim *trim)
{
    const struct replica *replica = trim->replica;
    int64_t size = plog_size(replica->log), oldest = trimmable_bytes(replica);
    if (oldest > 0) replica_retain_bytes(replica, size - oldest);
    int64_t trimmed = size - plog_size(replica->log);
    trim->is_over = trimmed == 0 || trimmable_bytes(replica) == 0;
    return trimmed;
}

static void report_trim(const struct trim *trim)
{
    const struct replica *replica = trim->replica;
    int64_t bytes = trim->size - plog_size(replica->log);
    if (bytes == 0) return;
    replica->manager->counters.trimmed_bytes += (uint64_t)bytes;
    log_line(env_logger(replica->manager->env), LOG_WARN, "log",
             "%s: trimmed offsets %lld to %lld (%lld bytes), because log directory %s is short of space and the topic has "
             "disk.priority=expendable",
             REPLICA_NAME(replica), (long long)trim->start, (long long)plog_start(replica->log) - 1, (long long)bytes,
             log_dir_path(replica->dir));
}

static int64_t replica_bytes_in(const struct replica_manager *m, const struct log_dir *dir)
{
    int64_t bytes = 0;
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;)
        if (replica->dir == dir) bytes += plog_size(replica->log);
    return bytes;
}

/* The next attempt to trim finds the answers. */
static void look_for_expendable_in_store(const struct replica_manager *m, const struct log_dir *dir)
{
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;)
        if (replica->dir == dir && replica->settings->disk_priority == DISK_PRIORITY_EXPENDABLE)
            (void)replica_tier_look_for(replica, replica_tier_state(replica)->end);
}

int64_t replica_trim_dir(void *manager, struct log_dir *dir, int64_t wanted_bytes)
{
    struct replica_manager *m = manager;
    if (!m->is_closing) look_for_expendable_in_store(m, dir);
    if (m->is_closing || list_trimmable(m, dir, NULL) == 0) return 0;
    /* What retention would delete at its next check goes first. */
    int64_t before = replica_bytes_in(m, dir);
    replica_retain_dir(m, dir);
    int64_t freed = before - replica_bytes_in(m, dir);

    struct trim *trims = mem_calloc(replica_manager_count(m), sizeof *trims), *next = NULL;
    size_t count = list_trimmable(m, dir, trims);
    for (int i = 0; i < TRIM_SEGMENTS_MAX && freed < wanted_bytes && (next = largest_trimmable(trims, count)) != NULL; i++)
        freed += trim_one_segment(next);
    for (size_t i = 0; i < count; i++) report_trim(&trims[i]);
    mem_free(trims);
    return freed;
}
