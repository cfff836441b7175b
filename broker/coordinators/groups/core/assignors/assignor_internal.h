/* What the assignors share. Both first decide how many partitions each member gets, and then which ones.
 *
 * A pool is a set of topics with the same subscribers. Most groups have a single one.
 * A stake is one member's part in one pool. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_ASSIGNORS_ASSIGNOR_INTERNAL_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_ASSIGNORS_ASSIGNOR_INTERNAL_H

#include "broker/coordinators/groups/core/assignors/assignor.h"
#include "common/arena.h"

struct stake {
    uint32_t member, pool;
    int32_t held;  /* partitions in the last target */
    int32_t share; /* partitions in the new one */
};
struct topic_pool {
    uint32_t *topics;
    struct stake *stakes; /* in the order of the members */
    uint32_t topic_count, stake_count;
    int32_t partition_count;
};
struct assignor_job {
    const struct assignor_spec *spec;
    struct arena arena;
    struct topic_pool *pools;
    uint32_t pool_count;
};

/* Sets the shares of all stakes from what they hold, so that the members' sums are as even as possible. */
void assignor_balance(struct assignor_job *job);

/* A partition that is to get an owner. */
struct dealt_partition {
    uint64_t racks;
    int32_t stake; /* index in the pool. In: the last owner's, or ASSIGNOR_NOBODY. Out: the new owner's. */
};
/* Gives each stake of the pool its share of the partitions, with as many local ones as possible. The shares add up to `count`. */
void assignor_deal(struct assignor_job *job, const struct topic_pool *pool, struct dealt_partition *partitions, int32_t count);

#endif
