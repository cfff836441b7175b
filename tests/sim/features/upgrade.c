/* M-UPGRADE: all nodes crash under load, and come back one by one with metadata of a lower skiff.version. Faults go on while the cluster
 * raises itself. No controller may be active below the level, and the level must wait for the last node. All other promises hold. */
#include "common/mem.h"
#include "controller/control/upgrade_control.h"
#include "controller/node/controller_node.h"
#include "tests/sim/cluster/faults_internal.h"

#define SETTLE_US (60L * SIM_SECOND)

struct upgrade_run {
    struct prng prng;
    int64_t lowered_index; /* 0: the nodes have not come back with the lower level yet */
    const struct cluster_node *late;
    uint64_t raised_count;
};
static struct upgrade_run *upgrade_run_of(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_UPGRADE); }

static void draw_upgrade(struct cluster *cluster, struct prng *prng) { upgrade_run_of(cluster)->prng = *prng; }

static void look_at_upgrade(struct cluster *cluster, const struct checker_view *, const struct image *newest)
{
    const struct upgrade_run *run = upgrade_run_of(cluster);
    if (run->lowered_index == 0) return;
    for (const struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++)
        if (node->controller && controller_node_is_leader(node->controller) && upgrade_is_needed(controller_node_image(node->controller)))
            verdict_fail(&cluster->verdict, "M-UPGRADE", "node %u is the active controller below the lowest level", node->index);
    if (run->late && newest && newest->index >= run->lowered_index && !upgrade_is_needed(newest))
        verdict_fail(&cluster->verdict, "M-UPGRADE", "the level has risen without node %u", run->late->index);
}

static struct controller_node *find_active_controller(struct cluster *cluster)
{
    for (const struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++)
        if (node->controller && controller_node_is_leader(node->controller)) return node->controller;
    return NULL;
}

static bool is_lowered(struct cluster *cluster) { return upgrade_is_needed(cluster_newest_image(cluster)); }

/* Stands for an earlier release. Below 7 the raise would also change features that the clients have chosen. */
static bool lower_level(struct cluster *cluster)
{
    struct controller_node *active = find_active_controller(cluster);
    struct records records;
    uint32_t count = 0;
    int64_t index = 0, term = 0;
    if (!active) return false;
    records_init(&records);
    records_add_feature(&records, FEATURE_SKIFF, (uint32_t)prng_range(&upgrade_run_of(cluster)->prng, 7, 8));
    struct buf **batches = records_take(&records, &count);
    enum err err = raft_node_propose(controller_node_raft(active), batches[0], &index, &term);
    buf_unref(batches[0]);
    mem_free((void *)batches);
    records_deinit(&records);
    return err == ERR_OK && cluster_await(cluster, is_lowered, SETTLE_US);
}

static void crash_all_nodes(struct cluster *cluster, enum sim_crash how)
{
    for (struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) faults_crash(node, how);
}

static void upgrade_cluster(struct cluster *cluster)
{
    struct upgrade_run *run = upgrade_run_of(cluster);
    const bool injects = cluster->injects;
    cluster_pass(cluster, prng_range(&run->prng, 100, 3000) * SIM_MS);
    faults_heal(cluster);
    if (!cluster_await(cluster, cluster_is_converged, SETTLE_US) || !lower_level(cluster)) {
        cluster->injects = injects;
        return;
    }
    struct cluster_node *late = &cluster->nodes[prng_below(&run->prng, cluster->node_count)];
    run->lowered_index = cluster_newest_image(cluster)->index;
    run->late = late;
    late->is_held_down = true;
    crash_all_nodes(cluster, SIM_CRASH_PROCESS);
    faults_tell(cluster, "upgrade, with a late", late);
    cluster->injects = injects;
    cluster_pass(cluster, prng_range(&run->prng, 0, 6000) * SIM_MS);
    run->late = NULL;
    late->is_held_down = false;
    late->restart_at = 0;
    cluster_pass(cluster, prng_range(&run->prng, 10, 400) * SIM_MS);
    if (prng_chance(&run->prng, 1, 2)) crash_all_nodes(cluster, SIM_CRASH_PROCESS);
    cluster_pass(cluster, prng_range(&run->prng, 0, 2000) * SIM_MS);
    faults_heal(cluster);
    if (!cluster_await(cluster, cluster_is_converged, SETTLE_US)) verdict_fail(&cluster->verdict, "N-STUCK", "after the upgrade");
    run->raised_count++;
    cluster->injects = injects;
}

static void report_upgrade(struct cluster *cluster, struct seed_run *run)
{
    seed_count(run, "upgrades from a lower level", upgrade_run_of(cluster)->raised_count, 20);
}

const struct sim_feature with_upgrade = {
    "upgrade",
    6,
    .excluded = WITH(OS_FLUSH) | WITH(LEVELS) | WITH(NODES) | WITH(RECOVERY) | WITH(BACKUP) | WITH(MISTAKES) | WITH(OLD_LOGS),
    .state_size = sizeof(struct upgrade_run),
    .draw = draw_upgrade,
    .look = look_at_upgrade,
    .operate = upgrade_cluster,
    .report = report_upgrade,
};
