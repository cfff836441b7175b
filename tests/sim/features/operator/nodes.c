/* The operator of nodes.h. */
#include "tests/sim/features/operator/nodes.h"

#include "common/checked.h"
#include "controller/control/move_control.h"

#include <stdio.h>

static uint32_t count_brokers(const struct cluster *cluster) { return cluster->node_count - cluster->workload.first_broker; }
static struct cluster_node *newcomer_of(struct cluster *cluster) { return &cluster->nodes[cluster->node_count - 1]; }

static void draw_nodes(struct cluster *cluster, struct prng *prng)
{
    struct node_changes *changes = node_changes_of(cluster);
    struct workload *workload = &cluster->workload;
    changes->discovery = prng_chance(prng, 1, 2) ? DISCOVERY_SEEDS : prng_chance(prng, 1, 2) ? DISCOVERY_AUTO_JOIN : DISCOVERY_MEETING;
    changes->rack_count = prng_chance(prng, 1, 2) ? 0 : (uint32_t)prng_range(prng, 2, 3);
    changes->balancer_delay_ms = prng_range(prng, 0, 1000);
    changes->throttle = INT64_C(50000) << prng_below(prng, 6);
    if (cluster_has(cluster, WITH(SHARDS))) changes->throttle *= 4; /* one partition moves at its shard's part of the rate */
    changes->leaver = &cluster->nodes[prng_below(prng, cluster->node_count - 1)];
    workload->absent = 1u << (cluster->node_count - 1);
    workload->do_voters_change = true;
    for (struct workload_topic *topic = workload->topics; topic < workload->topics + workload->topic_count; topic++) {
        topic->replication_factor = (int16_t)min_i64(topic->replication_factor, count_brokers(cluster) - 1);
        topic->min_insync = (int16_t)min_i64(topic->min_insync, topic->replication_factor);
    }
}

/* With fewer than three voters no disk could be lost. */
static bool is_quorum_founded(struct cluster *cluster)
{
    return __builtin_popcount(node_changes_of(cluster)->facts[FACT_VOTER]) >= min_i64(cluster->workload.voter_count, 3);
}

/* ---- steps ---- */

static void insist_on(const struct cluster_node *node, enum node_fact claim, const char *verb, const char *options)
{
    while (!nodes_run(node, claim, verb, options) && operator_may_retry(node->cluster)) continue;
}

/* So the node's vote is appended, and the request for it times out before it is committed. */
static void stall_other_disks(const struct cluster_node *node)
{
    const struct cluster *cluster = node->cluster;
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (i != node->index) sim_disk_stall_commits(cluster->nodes[i].node, sim_now_us(cluster->sim) + 7L * SIM_SECOND);
}

static void add_to_cluster(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    faults_tell(cluster, "add", node);
    if (cluster_is_voter(node) && cluster->injects && operator_decides(cluster, 15, "slow-vote", node)) stall_other_disks(node);
    operator_switch_on(node);
    operator_rest(cluster, 1000);
    if (cluster_is_voter(node)) insist_on(node, FACT_VOTER, "quorum add", "");
}

/* The quorum that stays may be too small to outlast a lost disk. */
static void prepare_to_take_vote(struct cluster *cluster)
{
    cluster->has_lost_disk |= cluster->workload.voter_count < 5;
    operator_give_votes(cluster);
}

/* Whether some partition has a replica on every broker, so that none can be drained. */
static bool is_each_broker_needed(struct cluster *cluster)
{
    const struct image *image = cluster_newest_image(cluster);
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; image && (topic = image_next_topic(image, &at)) != NULL;)
        for (int32_t i = 0; i < topic->partition_count; i++)
            if (topic->partitions[i].replica_count - image_removing(image_reassignment_get(image, topic->id, i)).count >=
                count_brokers(cluster))
                return true;
    return false;
}

static bool try_to_empty(struct cluster_node *node, enum node_fact claim, const char *verb, int timeout_s)
{
    char successor[16] = "", options[96];
    if (strcmp(verb, "node replace") == 0) (void)snprintf(successor, sizeof successor, " %u", newcomer_of(node->cluster)->index);
    (void)snprintf(options, sizeof options, "%s --allow-fewer-racks --timeout %d --throttle %lld", successor, timeout_s,
                   (long long)node_changes_of(node->cluster)->throttle << prng_below(&node->cluster->ops.prng, 2));
    return nodes_run(node, claim, verb, options);
}

/* Brokers with full disks drop the logs of a deleted topic. After an undelete, the only copy may then be on the node that is off. */
static bool has_last_copy(const struct cluster_node *node)
{
    const struct cluster *cluster = node->cluster;
    return cluster->ops.is_calm && sim_mark_count(cluster->sim, "a broker dropped the logs of a deleted topic") > 0 &&
           strstr(cluster->ops.complaint, "start the broker that has them");
}

static bool empty_node(struct cluster_node *node, enum node_fact claim, const char *verb)
{
    while (!try_to_empty(node, claim, verb, 5)) {
        if (is_each_broker_needed(node->cluster) || !operator_may_retry(node->cluster)) return false;
        if (has_last_copy(node)) operator_switch_on(node);
        if (node->cluster->workload.absent >> node->index & 1) operator_ask(node->cluster, nodes_cancel_blocked_reassignments);
    }
    return true;
}

static bool is_removed_for_good(const struct cluster_node *node) { return node_changes_of(node->cluster)->removed >> node->index & 1; }

static void undrain_node(const struct cluster_node *node)
{
    while (!is_removed_for_good(node) && !nodes_run(node, FACT_OPEN, "node undrain", "") && operator_may_retry(node->cluster)) continue;
}

/* The throttle keeps the moves from ending first. */
static void cancel_a_drain(struct cluster_node *node)
{
    (void)nodes_run(node, FACT_EMPTIED, "node drain", " --allow-fewer-racks --timeout 1 --throttle 1000");
    undrain_node(node);
}

static void remove_from_cluster(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    const bool has_all_disks = !cluster->has_lost_disk && !cluster->is_flushed_later;
    const char *verb = prng_chance(&cluster->ops.prng, 1, 3) ? "node replace" : "node remove";
    if (cluster_is_voter(node) && cluster->workload.voter_count == 1) {
        if (try_to_empty(node, FACT_GONE, verb, 1) || operator_run(cluster, "quorum remove %u", node->index))
            verdict_fail(&cluster->verdict, "M-REFUSED", "the only voter is removed");
        return;
    }
    const bool is_too_early = has_all_disks && operator_decides(cluster, 40, "off-too-early", node);
    cluster->has_lost_disk |= is_too_early;
    if (cluster_is_voter(node)) prepare_to_take_vote(cluster);
    if (is_too_early && prng_chance(&cluster->ops.prng, 1, 2)) (void)try_to_empty(node, FACT_GONE, verb, 1);
    if (is_too_early) operator_switch_off(node, SIM_CRASH_POWER);
    const bool is_gone = empty_node(node, FACT_GONE, verb);
    operator_switch_on(node); /* with its old disk */
    if (is_gone) operator_rest(cluster, 1500);
}

static bool is_leaver_without_vote(struct cluster *cluster)
{
    return node_changes_of(cluster)->facts[FACT_NO_VOTER] >> node_changes_of(cluster)->leaver->index & 1;
}

/* A removed broker comes back empty. */
static void take_back(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    if (cluster_is_broker(node)) undrain_node(node);
    if (!is_removed_for_good(node)) return;
    if (!is_leaver_without_vote(cluster)) (void)empty_node(node, FACT_GONE, "node remove");
    operator_switch_off(node, SIM_CRASH_PROCESS);
    operator_rest(cluster, 500);
    operator_replace_disk(node);
    node_changes_of(cluster)->removed &= ~(1u << node->index);
    node->may_end = false;
    add_to_cluster(node);
}

static void let_leave(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    node->may_end = true;
    if (cluster_is_broker(node) && operator_decides(cluster, 30, "cancel-drain", node)) cancel_a_drain(node);
    if (cluster_is_broker(node) && operator_decides(cluster, 40, "drain", node) && empty_node(node, FACT_EMPTIED, "node drain"))
        nodes_check_logs_go(cluster);
    if (operator_decides(cluster, 60, "remove", node)) remove_from_cluster(node);
    take_back(node);
    node->may_end = false;
}

static void refill_node(struct cluster_node *node)
{
    faults_wipe(node);
    node_changes_of(node->cluster)->facts[FACT_REFILLED] &= ~(1u << node->index);
    insist_on(node, FACT_REFILLED, "node replace", " --throttle 200K");
}

static bool are_moves_over(struct cluster *cluster)
{
    const struct image *image = cluster_newest_image(cluster);
    const struct image_topic *offsets = image ? image_topic_by_name(image, SLICE_LITERAL("__consumer_offsets")) : NULL;
    return image && !move_has_work(image, NULL) && (!offsets || offsets->partitions[0].replica_count >= 3);
}

static void change_nodes(struct cluster *cluster)
{
    struct cluster_node *leaver = node_changes_of(cluster)->leaver;
    operator_begin(cluster, "changes of nodes");
    operator_rest(cluster, 1500);
    add_to_cluster(newcomer_of(cluster));
    if (operator_decides(cluster, 30, "wrong-requests", NULL)) operator_ask(cluster, nodes_send_wrong_requests);
    if (cluster->has_coordinator && operator_decides(cluster, 30, "shrink-offsets", NULL))
        operator_ask(cluster, nodes_shrink_offsets_topic);
    if (cluster_is_broker(leaver) && faults_may_lose_disk(leaver) && operator_decides(cluster, 20, "refill", leaver)) refill_node(leaver);
    if (cluster_is_voter(leaver) && cluster->workload.voter_count > 1 && operator_decides(cluster, 25, "take-vote", leaver)) {
        prepare_to_take_vote(cluster);
        insist_on(leaver, FACT_NO_VOTER, "quorum remove", "");
    }
    if (operator_decides(cluster, 50, "elect-preferred", NULL)) operator_ask(cluster, nodes_elect_preferred_leaders);
    let_leave(leaver);
    operator_give_votes(cluster);
    /* N-LIVE judges by replicas that stay where they are. */
    if (cluster_has(cluster, WITH(LIVENESS))) (void)operator_await(cluster, are_moves_over, "the balancer");
    operator_end(cluster);
}

static void report_nodes(struct cluster *cluster, struct seed_run *run)
{
    const struct node_changes *changes = node_changes_of(cluster);
    seed_count(run, "brokers drained", changes->done[FACT_EMPTIED], 30);
    seed_count(run, "nodes removed", changes->done[FACT_GONE], 20);
    seed_count(run, "brokers refilled", changes->done[FACT_REFILLED], 100);
    seed_count(run, "votes given", changes->done[FACT_VOTER], 20);
    seed_count(run, "votes taken", changes->done[FACT_NO_VOTER], 60);
    seed_count_work(run, "rounds of the balancer", changes->balanced, 20);
    seed_count(run, "wrong changes refused", changes->refusals, 40);
}

const struct sim_feature with_nodes = {
    "nodes",
    12,
    .state_size = sizeof(struct node_changes),
    .draw = draw_nodes,
    .configure = nodes_configure,
    .before_quorum = nodes_configure_quorum,
    .is_ready = is_quorum_founded,
    .look = nodes_look,
    .operate = change_nodes,
    .is_settled = are_moves_over,
    .report = report_nodes,
};
