/* Q-ACKS1: producers of one topic use acks=1, and no demotion loses what they were told.
 *
 * The checker forgives a loss at a change of the leader only if the metadata said before that the leader acknowledges alone. During the
 * timed fault of demotion.c, after which Kafka would have the same leader, it forgives nothing. */
#include "tests/sim/cluster/cluster.h"

static void draw_acks_one(struct cluster *cluster, struct prng *prng)
{
    struct workload *workload = &cluster->workload;
    for (struct workload_topic *topic = workload->topics; topic < workload->topics + workload->topic_count; topic++) {
        if (!topic->is_expendable) continue;
        topic->has_acks_one = topic->is_unclean = true;
        topic->records_max = 2000;
        topic->think_us = prng_range(prng, 10, 100) * SIM_MS;
        return;
    }
}

static void report_acks_one(struct cluster *cluster, struct seed_run *run)
{
    seed_count(run, "changes of the leader that had to keep acks=1", cluster->checker.lossless_changes, 100);
}

const struct sim_feature with_acks_one = {"acks-one", 35, .draw = draw_acks_one, .report = report_acks_one};
