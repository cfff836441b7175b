/* Half of the voters or more are lost with their disks. The operator makes a new quorum from one survivor, as `skiff recover` does, starts
 * empty nodes in the place of the lost, and gives them votes.
 *
 *   M-RECOVER  nothing is lost if that survivor had all committed metadata, and each partition had a surviving replica in sync
 *
 * The loss waits for such a moment. So no checker forgives anything: all invariants of all features hold across the recovery. */
#include "tests/sim/cluster/faults_internal.h"

#include "controller/metadata/image_deleted.h"
#include "controller/metadata/salvage.h"
#include "controller/metadata/snapshot.h"
#include "controller/quorum/raft_recovery.h"

#define MOMENT_US (8L * SIM_SECOND) /* how long the loss waits */

struct quorum_loss {
    struct cluster_node *survivor;
    int32_t lost[WORKLOAD_NODES_MAX];
    uint32_t lost_count;
    bool is_due; /* at the survivor's next start */
    uint64_t recoveries;
};
static struct quorum_loss *quorum_loss_of(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_RECOVERY); }
static struct node_ids lost_nodes(const struct quorum_loss *loss) { return (struct node_ids){loss->lost, loss->lost_count}; }

static void draw_recovery(struct cluster *cluster, struct prng *)
{
    cluster->has_lost_disk = true; /* no other one may be lost */
    cluster->workload.do_voters_change = true;
}

/* ---- the loss ---- */

static bool has_survivor_in_sync(const struct cluster *cluster, const struct image_partition *partition)
{
    const struct node_ids isr = image_isr(partition);
    for (uint32_t i = 0; i < isr.count; i++) {
        const struct checker_node *known = &cluster->checker.nodes[isr.ids[i]];
        if (!node_ids_contain(lost_nodes(quorum_loss_of(cluster)), isr.ids[i]) && known->broker_epoch > known->lost_epoch) return true;
    }
    return false;
}

/* Draws who is lost, and returns whether all would be kept. */
static bool draw_bearable_loss(struct cluster *cluster)
{
    struct quorum_loss *loss = quorum_loss_of(cluster);
    const uint32_t voters = cluster->workload.voter_count;
    const struct image_topic *topic = NULL;
    struct checker_view view;
    struct raft_status raft;
    loss->survivor = &cluster->nodes[prng_below(&cluster->ops.prng, voters)];
    loss->lost_count = (uint32_t)prng_range(&cluster->ops.prng, (voters + 1) / 2, voters - 1);
    for (uint32_t i = 0; i < loss->lost_count; i++) loss->lost[i] = (int32_t)((loss->survivor->index + 1 + i) % voters);
    cluster_view(loss->survivor, &view, &raft);
    if (!view.raft || loss->survivor->undo_full_at || loss->survivor->has_bad_disk) return false;
    if (view.image->index < cluster->checker.committed || view.image->index != raft.last_index || raft.durable_index != raft.last_index)
        return false;
    for (uint32_t at = 0; (topic = image_next_topic_or_deleted(view.image, &at)) != NULL;)
        for (int32_t i = 0; i < topic->partition_count; i++)
            if (!has_survivor_in_sync(cluster, &topic->partitions[i])) return false;
    return true;
}

/* The operator should stop all survivors, but may forget a broker. That one ends when it meets the new quorum. */
static void lose_quorum(struct cluster *cluster)
{
    const struct quorum_loss *loss = quorum_loss_of(cluster);
    bool is_one_forgotten = false;
    for (struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        const bool is_lost = node_ids_contain(lost_nodes(loss), (int32_t)node->index);
        node->may_end = !cluster_is_voter(node) && prng_chance(&cluster->ops.prng, 1, 3);
        if (!node->may_end) operator_switch_off(node, is_lost ? SIM_CRASH_POWER : SIM_CRASH_PROCESS);
        /* One may turn up again with its disk, if the old voters are no majority even then. */
        const bool may_turn_up = (int32_t)node->index == loss->lost[0];
        if (is_lost && !(may_turn_up && operator_decides(cluster, 30, "turns-up", node))) operator_replace_disk(node);
        is_one_forgotten |= node->may_end;
    }
    /* Nothing can take its lease away, which is why the manual has all survivors stopped. No person recovers within a session. */
    if (is_one_forgotten) cluster_pass(cluster, cluster->session_timeout_ms * SIM_MS);
}

/* ---- the recovery ---- */

static void recover_if_due(const struct cluster_node *node, struct raft_node_config *raft)
{
    struct quorum_loss *loss = quorum_loss_of(node->cluster);
    struct raft_recovery recovery;
    if (!loss->is_due || node != loss->survivor) return;
    enum err err = raft_recovery_open(&recovery, node->controller_env, raft);
    if (err == ERR_OK) {
        err = recover_write_generation(&recovery, &recovery, lost_nodes(loss));
        raft_recovery_close(&recovery);
    }
    if (err != ERR_OK) verdict_fail(&node->cluster->verdict, "M-RECOVER", "node %u cannot be recovered: %s", node->index, err_text(err));
    loss->is_due = false;
    loss->recoveries++;
}

/* The others start in any order. */
static void rebuild_cluster(struct cluster *cluster)
{
    struct quorum_loss *loss = quorum_loss_of(cluster);
    const uint64_t first = prng_below(&cluster->ops.prng, cluster->node_count);
    loss->is_due = true;
    operator_switch_on(loss->survivor);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        operator_rest(cluster, 500);
        operator_switch_on(&cluster->nodes[(first + i) % cluster->node_count]);
    }
    operator_give_votes(cluster);
    (void)operator_await(cluster, cluster_is_converged, "the recovered cluster");
    for (uint32_t i = 0; i < cluster->node_count; i++) cluster->nodes[i].may_end = false;
}

static void lose_and_recover(struct cluster *cluster)
{
    if (cluster->workload.voter_count == 1) return;
    operator_begin(cluster, "loss of the quorum");
    operator_rest(cluster, 4000);
    if (cluster_await(cluster, draw_bearable_loss, MOMENT_US) &&
        operator_decides(cluster, 100, "recover", quorum_loss_of(cluster)->survivor)) {
        lose_quorum(cluster);
        rebuild_cluster(cluster);
    }
    operator_end(cluster);
}

static void report_recovery(struct cluster *cluster, struct seed_run *run)
{
    seed_count_work(run, "quorums recovered", quorum_loss_of(cluster)->recoveries, 8);
}

/* With log.flush.policy=os a survivor cannot prove what it holds, and its election is unclean. The faults could hit the last copy. */
const struct sim_feature with_recovery = {
    "recovery",
    10,
    .excluded = WITH(OS_FLUSH),
    .excluded_faults =
        FAULT_BIT(FAULT_WIPE) | FAULT_BIT(FAULT_AMNESIA) | FAULT_BIT(FAULT_RESTORE) | FAULT_BIT(FAULT_UNREGISTER) | FAULT_BIT(FAULT_ROT),
    .state_size = sizeof(struct quorum_loss),
    .draw = draw_recovery,
    .before_quorum = recover_if_due,
    .operate = lose_and_recover,
    .report = report_recovery,
};
