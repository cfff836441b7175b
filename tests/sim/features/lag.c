/* The controller's thread of a node falls behind, so that its broker serves and fetches by old metadata. */
#include "tests/sim/cluster/faults_internal.h"

static void draw_lag(struct cluster *cluster, struct prng *prng) { *(struct prng *)cluster_state(cluster, SIM_FEATURE_LAG) = *prng; }

static void hold_up_a_controller(struct cluster *cluster)
{
    const bool is_due = prng_chance(cluster_state(cluster, SIM_FEATURE_LAG), TICK_MS, 1000);
    if (!is_due || !cluster->injects || sim_now_us(cluster->sim) < cluster->quiet_until || !faults_allow(cluster, "old-metadata")) return;
    const struct cluster_node *node = &cluster->nodes[prng_below(&cluster->faults, cluster->node_count)];
    if (!sim_node_is_running(node->node)) return;
    faults_tell(cluster, "old-metadata", node);
    sim_env_hold_up(node->controller_env, prng_range(&cluster->faults, 10, 1500) * SIM_MS);
}

const struct sim_feature with_lag = {"lag", 15, .state_size = sizeof(struct prng), .draw = draw_lag, .tick = hold_up_a_controller};
