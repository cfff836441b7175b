/* See replica_unflushed_internal.h. */
#include "broker/replication/replica_unflushed_internal.h"

#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define UNFLUSHED_BYTES_MAX ((int64_t)32 << 20)

/* A log has one flush at a time. So when one ends, all is durable that was acknowledged before the end of the previous one. */
struct unflushed_acks {
    int64_t end, high_watermark;
    int64_t since_us, bytes;            /* all that was acknowledged earlier can be read */
    int64_t last_move_us, newest_bytes; /* of the high watermark, and since then */
};

static struct unflushed_part *unflushed_part(const struct replica *replica) { return REPLICA_PART(replica, unflushed); }

bool replica_unflushed_admit(const struct replica *replica, int64_t end, int64_t bytes)
{
    const struct partition *p = &replica->partition;
    struct unflushed_acks *acks = unflushed_part(replica)->acks;
    if (!partition_may_ack_unflushed(p, end) || (acks && acks->bytes + bytes > UNFLUSHED_BYTES_MAX)) return false;
    if (!acks) {
        acks = unflushed_part(replica)->acks = mem_alloc(sizeof *acks);
        acks->high_watermark = p->high_watermark;
        acks->since_us = acks->last_move_us = env_now_us(replica->manager->env);
    }
    acks->end = max_i64(acks->end, end);
    acks->bytes += bytes;
    acks->newest_bytes += bytes;
    return true;
}

void replica_unflushed_forget(const struct replica *replica)
{
    mem_free(unflushed_part(replica)->acks);
    unflushed_part(replica)->acks = NULL;
}

bool replica_unflushed_on_change(const struct replica *replica)
{
    struct unflushed_acks *acks = unflushed_part(replica)->acks;
    if (!acks) return false;
    if (!partition_is_leader(&replica->partition) || replica->partition.high_watermark >= acks->end) {
        replica_unflushed_forget(replica);
        return true;
    }
    if (replica->partition.high_watermark == acks->high_watermark) return true;
    acks->high_watermark = replica->partition.high_watermark;
    acks->since_us = acks->last_move_us;
    acks->bytes = acks->newest_bytes;
    acks->last_move_us = env_now_us(replica->manager->env);
    acks->newest_bytes = 0;
    return true;
}

bool replica_unflushed_hides(const struct replica *replica, int64_t arrived_us)
{
    const struct unflushed_acks *acks = unflushed_part(replica)->acks;
    const struct replica_manager *m = replica->manager;
    if (!acks || acks->since_us > arrived_us || MUTANT("reader_misses_acks_one")) return false;
    return (env_now_us(m->env) - arrived_us) / 1000 < m->options.flush_stall_ms;
}
