/* Topics that only producers and consumers use. Nothing else depends on them, so they may allow unclean elections, have any
 * min.insync.replicas, and be deleted and created again. workload.h has the invariants. */
#include "tests/sim/cluster/cluster.h"

#include "common/checked.h"

static void draw_producers(struct cluster *cluster, struct prng *prng)
{
    struct workload *workload = &cluster->workload;
    const uint32_t brokers = workload->node_count - workload->first_broker;
    const bool is_alone = workload->topic_count == 0, wants_unclean = cluster->options->faults & FAULT_BIT(FAULT_UNCLEAN);
    for (int64_t left = is_alone ? prng_range(prng, 1, 2) : 1; left > 0; left--) {
        struct workload_topic *topic = workload_add_topic(workload, (int32_t)prng_range(prng, 1, 3));
        topic->is_expendable = topic->is_tailed = true;
        topic->replication_factor = (int16_t)(brokers >= 5 && prng_chance(prng, 1, 4) ? 5 : min_i64(brokers, 3));
        if (prng_chance(prng, 1, 4)) topic->min_insync = (int16_t)prng_range(prng, 1, topic->replication_factor);
        topic->is_unclean = prng_chance(prng, wants_unclean ? 7 : cluster->is_enabled[FAULT_UNCLEAN] ? 2 : 1, 8);
        if (topic->is_unclean) topic->min_insync = (int16_t)prng_range(prng, 1, 2);
        /* Enough for some seconds; for the whole run where a plot wants to see logs grow. */
        topic->records_max = wants_unclean || prng_chance(prng, 1, 4) ? 2000 : 400;
        topic->think_us = prng_range(prng, 5, 60) * SIM_MS * (is_alone ? workload->client_count : 6);
    }
}

const struct sim_feature with_producers = {"producers", 50, .draw = draw_producers};
