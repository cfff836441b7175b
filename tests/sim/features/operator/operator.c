/* See operator.h. */
#include "tests/sim/cluster/faults_internal.h"

#include "common/checked.h"

#define PATIENCE_US (120L * SIM_SECOND)

static void begin_calm(void *context)
{
    struct cluster *cluster = context;
    if (cluster->ops.calm_at_us != sim_now_us(cluster->sim)) return;
    faults_tell(cluster, "calm", NULL);
    faults_heal(cluster);
    cluster->ops.is_calm = true;
    cluster->ops.lag_us = cluster->workload.move_us = 0;
}

void operator_begin(struct cluster *cluster, const char *purpose)
{
    struct cluster_operator *ops = &cluster->ops;
    if (!ops->host) ops->host = sim_node_add(cluster->sim, "operator", NULL);
    ops->prng = sim_prng(cluster->sim, purpose);
    ops->move_us = cluster->workload.move_us;
    ops->lag_us = prng_range(&ops->prng, 0, 10) * SIM_MS;
    ops->calm_at_us = sim_now_us(cluster->sim) + prng_range(&ops->prng, 6, 16) * SIM_SECOND;
    sim_at(cluster->sim, ops->calm_at_us, begin_calm, cluster);
}

void operator_end(struct cluster *cluster)
{
    cluster->ops.calm_at_us = 0;
    cluster->ops.is_calm = false;
    cluster->workload.move_us = cluster->ops.move_us;
    cluster->injects = !cluster->options->is_calm;
}

bool operator_decides(struct cluster *cluster, uint32_t percent, const char *step, const struct cluster_node *node)
{
    struct prng prng = sim_prng(cluster->sim, step);
    if (cluster->verdict.id || !prng_chance(&prng, percent, 100) || !seed_allows(cluster->run, step, &cluster->ops.prng)) return false;
    faults_tell(cluster, step, node);
    return true;
}

void operator_rest(struct cluster *cluster, int64_t most_ms)
{
    cluster_pass(cluster, prng_range(&cluster->ops.prng, TICK_MS, most_ms) * SIM_MS);
}

bool operator_may_retry(struct cluster *cluster)
{
    const struct cluster_operator *ops = &cluster->ops;
    if (sim_now_us(cluster->sim) > ops->calm_at_us + PATIENCE_US)
        verdict_fail(&cluster->verdict, "N-STUCK", "skiff %s does not succeed: %s", ops->command, ops->complaint);
    operator_rest(cluster, 1000 + max_i64(sim_now_us(cluster->sim) - ops->calm_at_us, 0) / SIM_MS);
    return !cluster->verdict.id;
}

bool operator_await(struct cluster *cluster, bool (*holds)(struct cluster *cluster), const char *what)
{
    if (!cluster_await(cluster, holds, PATIENCE_US)) verdict_fail(&cluster->verdict, "N-STUCK", "the operator waits in vain for %s", what);
    return !cluster->verdict.id;
}

void operator_switch_off(struct cluster_node *node, enum sim_crash how)
{
    faults_crash(node, how);
    node->cluster->workload.absent |= 1u << node->index;
}

void operator_switch_on(struct cluster_node *node)
{
    node->cluster->workload.absent &= ~(1u << node->index);
    node->restart_at = 0;
}

void operator_replace_disk(struct cluster_node *node)
{
    faults_empty_disk(node);
    if (sim_disk_has_copy(node->node)) sim_disk_keep_copy(node->node); /* no copy of the old disk comes back */
}

void operator_give_votes(struct cluster *cluster)
{
    while (!cluster_await(cluster, cluster_has_all_voters, 100L * SIM_MS) && operator_may_retry(cluster))
        for (uint32_t i = 0; i < cluster->workload.voter_count; i++) (void)operator_run(cluster, "quorum add %u", i);
}
