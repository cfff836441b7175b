#include "broker/replication/replica_group_commit_internal.h"

#include "broker/storage/disks/group_commit.h"
#include "common/mem.h"

struct append_delay {
    struct commit_group commit;
    struct env_timer deadline;
    const struct replica *replica;
    void (*resume)(const struct replica *replica);
};

static struct group_commit_part *group_commit_part(const struct replica *replica) { return REPLICA_PART(replica, group_commit); }

static void on_append_deadline(struct env_timer *timer, int64_t)
{
    const struct append_delay *delay = CONTAINER_OF(timer, struct append_delay, deadline);
    delay->resume(delay->replica);
}

void replica_group_commit_on_append(const struct replica *replica, uint32_t batches)
{
    struct group_commit_part *part = group_commit_part(replica);
    if (!plog_is_direct(replica->log)) return;
    if (!part->delay) {
        part->delay = mem_alloc(sizeof *part->delay);
        part->delay->replica = replica;
        env_timer_init(&part->delay->deadline, on_append_deadline);
    }
    group_commit_on_append(&part->delay->commit, batches, env_now_us(replica->manager->env));
}

void replica_group_commit_on_flush(const struct replica *replica, uint32_t queued)
{
    struct append_delay *delay = group_commit_part(replica)->delay;
    if (delay) group_commit_on_flush(&delay->commit, queued, env_now_us(replica->manager->env));
}

bool replica_group_commit_waits(const struct replica *replica, uint32_t queued, void (*resume)(const struct replica *replica))
{
    struct append_delay *delay = group_commit_part(replica)->delay;
    struct env *env = replica->manager->env;
    if (!delay) return false;
    delay->resume = resume;
    bool waits = group_commit_waits(&delay->commit, queued, env_now_us(env));
    if (waits)
        env_timer_set(env, &delay->deadline, delay->commit.deadline_us);
    else
        env_timer_clear(env, &delay->deadline);
    return waits;
}

void replica_group_commit_forget(const struct replica *replica)
{
    struct group_commit_part *part = group_commit_part(replica);
    if (part->delay) env_timer_clear(replica->manager->env, &part->delay->deadline);
    mem_free(part->delay);
    part->delay = NULL;
}
