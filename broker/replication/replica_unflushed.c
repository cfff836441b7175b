/* See replica_unflushed_internal.h. */
#include "broker/replication/replica_unflushed_internal.h"

#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define UNFLUSHED_BYTES_MAX ((int64_t)32 << 20)

/* A log has one flush at a time. So when one ends, all is durable that was acknowledged before the end of the previous one. */
struct unflushed_acks {
    int64_t end, durable_end;
    int64_t since_us, bytes;            /* all that was acknowledged earlier can be read */
    int64_t last_move_us, newest_bytes; /* of the durable end, and since then */
};

static struct unflushed_part *unflushed_part(const struct replica *replica) { return REPLICA_PART(replica, unflushed); }

bool replica_unflushed_admit(const struct replica *replica, int64_t end, int64_t bytes)
{
    const struct partition *p = &replica->partition;
    struct unflushed_acks *acks = unflushed_part(replica)->acks;
    if (!partition_may_ack_unflushed(p, end) || (acks ? acks->bytes : 0) + bytes > UNFLUSHED_BYTES_MAX) return false;
    if (!acks) {
        acks = unflushed_part(replica)->acks = mem_alloc(sizeof *acks);
        acks->durable_end = p->durable_end;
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
    /* The high watermark follows at once, unless it has begun to wait for other replicas. Readers then fare as in Kafka. */
    if (!partition_is_leader(&replica->partition) || replica->partition.durable_end >= acks->end) {
        replica_unflushed_forget(replica);
        return true;
    }
    if (replica->partition.durable_end == acks->durable_end) return false;
    acks->durable_end = replica->partition.durable_end;
    acks->since_us = acks->last_move_us;
    acks->bytes = acks->newest_bytes;
    acks->last_move_us = env_now_us(replica->manager->env);
    acks->newest_bytes = 0;
    return true;
}

bool replica_unflushed_hides(const struct replica *replica, int64_t arrived_us)
{
    const struct unflushed_acks *acks = unflushed_part(replica)->acks;
    return acks && acks->since_us <= arrived_us && replica->partition.high_watermark < acks->end && !MUTANT("reader_misses_acks_one");
}

int64_t replica_unflushed_end(const struct replica *replica) { return unflushed_part(replica)->acks->end; }
int64_t replica_unflushed_since_us(const struct replica *replica) { return unflushed_part(replica)->acks->since_us; }

int64_t replica_unflushed_deadline_us(const struct replica *replica)
{
    return saturating_add_i64(unflushed_part(replica)->acks->last_move_us, replica->manager->options.flush_stall_ms * 1000);
}
