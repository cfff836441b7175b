/* N-DEMOTE: within two seconds, no partition waits for an unhealthy broker if it can do without it. That broker is not fenced, and no other
 * is demoted.
 *
 * The bound is checked once, before the random faults begin. The same kinds then come among those, where the checks of all other features
 * meet leaders that are replaced and not fenced. Sessions are long here, so that they do not end first. */
#include "tests/sim/cluster/faults_internal.h"

#include "broker/replication/replica_manager.h"
#include "broker/server/broker_node.h"
#include "controller/metadata/demotion.h"
#include "proto/partition_ids.h"

#define DEMOTION_BOUND_US (2L * SIM_SECOND)
#define RETURN_US         (9L * SIM_SECOND) /* by then the fault has ended, and the broker has its leaderships back */
#define BEHIND_MS         (2L * 3600 * 1000)

enum ailment { STOPPED, LOOP_HANGS, DISK_HANGS, PROXY_HANGS, INBOUND_HANGS, OUTBOUND_HANGS, CLOCK_BEHIND, AILMENT_COUNT };
static const char *const ailment_names[AILMENT_COUNT] = {"stopped process",    "hung loop",           "hung disk",   "hung proxy",
                                                         "hung inbound proxy", "hung outbound proxy", "clock behind"};

struct demotion_run {
    struct prng schedule;
    struct cluster_node *node; /* of the timed fault */
    enum ailment ailment;
    uint64_t timed[AILMENT_COUNT];
};
static struct demotion_run *demotion_run_of(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_DEMOTION); }

static void draw_demotion(struct cluster *cluster, struct prng *prng)
{
    cluster->session_timeout_ms = prng_range(prng, 5000, 9000);
    cluster->lag_max_ms = prng_range(prng, 4000, 8000);
    demotion_run_of(cluster)->schedule = *prng;
}

/* Clients go on reaching the node. */
static void afflict(struct cluster_node *node, enum ailment ailment, int64_t until_us)
{
    struct cluster *cluster = node->cluster;
    const uint64_t self = UINT64_C(1) << node->index, nodes = (UINT64_C(1) << cluster->node_count) - 1;
    faults_tell(cluster, ailment_names[ailment], node);
    switch (ailment) {
    case STOPPED:
        sim_node_pause(node->node);
        node->undo_pause_at = until_us;
        break;
    case LOOP_HANGS:
        sim_env_hold_up(node->shard_envs[prng_below(&cluster->faults, node->shard_count)], until_us - sim_now_us(cluster->sim));
        break;
    case DISK_HANGS: sim_disk_stall_commits(node->node, until_us); break;
    case PROXY_HANGS:
    case INBOUND_HANGS:
    case OUTBOUND_HANGS:
        if (ailment != OUTBOUND_HANGS) sim_net_hold(cluster->sim, nodes, self);
        if (ailment != INBOUND_HANGS) sim_net_hold(cluster->sim, self, nodes);
        cluster->undo_network_at = until_us;
        break;
    case CLOCK_BEHIND:
        sim_node_shift_wall_clock(node->node, -BEHIND_MS);
        node->clock_error_ms -= BEHIND_MS;
        node->undo_clock_at = until_us;
        cluster->txns.has_clock_jumped = true;
        break;
    case AILMENT_COUNT: UNREACHABLE();
    }
}

static enum ailment draw_ailment(struct cluster *cluster)
{
    uint64_t excluded = 0;
    FEATURE_FOR_EACH (cluster, feature, excluded_faults) excluded |= feature->excluded_faults;
    return (enum ailment)prng_below(&cluster->faults, excluded & FAULT_BIT(FAULT_CALENDAR) ? CLOCK_BEHIND : AILMENT_COUNT);
}

static void afflict_at_random(struct cluster *cluster)
{
    const bool is_due = prng_chance(&demotion_run_of(cluster)->schedule, TICK_MS, 4000);
    if (!is_due || !cluster->injects || sim_now_us(cluster->sim) < cluster->quiet_until || !faults_allow(cluster, "unhealthy")) return;
    struct cluster_node *node = faults_draw_target(cluster);
    const enum ailment ailment = draw_ailment(cluster);
    if (sim_node_is_running(node->node) && node->broker && !node->undo_pause_at) afflict(node, ailment, faults_later(cluster, 800, 4000));
}

/* ---- the bound ---- */

static bool waits_for_disk(struct cluster *cluster)
{
    const struct cluster_node *node = demotion_run_of(cluster)->node;
    for (uint32_t i = 0; i < node->shard_count; i++)
        if (replica_manager_flush_wait_us(broker_shard_replicas(broker_node_shard(node->broker, i))) > 20L * SIM_MS) return true;
    return false;
}

static bool does_without(const struct demotion_run *run, const struct image *image)
{
    const struct workload *workload = &run->node->cluster->workload;
    const int32_t id = (int32_t)run->node->index;
    for (uint32_t t = 0; t < workload->topic_count; t++) {
        const struct image_topic *topic = image_topic_by_id(image, workload->topics[t].id);
        for (int32_t i = 0; topic && i < topic->partition_count; i++) {
            const struct image_partition *partition = &topic->partitions[i];
            if (partition->leader == id && partition->leader_acks != LEADER_ACKS_OFF && run->ailment != CLOCK_BEHIND) continue;
            const bool must_leave =
                run->ailment != CLOCK_BEHIND && partition->isr_count > demotion_isr_floor(image_min_isr_configured(image, topic));
            if (must_leave ? node_ids_contain(image_isr(partition), id) : partition->leader == id && partition->isr_count > 1) return false;
        }
    }
    return demotion_of(image, id).level != DEMOTION_NONE && image_is_active(image, id);
}

static bool do_all_without(struct cluster *cluster)
{
    struct demotion_run *run = demotion_run_of(cluster);
    for (const struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++)
        if (node != run->node && node->broker && !does_without(run, broker_node_image(node->broker))) return false;
    return true;
}

static bool can_be_demoted(const struct cluster_node *node)
{
    int32_t neighbours[NEIGHBOURS_MAX];
    const struct image *image = cluster_newest_image(node->cluster);
    const bool is_only_voter = cluster_is_voter(node) && node->cluster->workload.voter_count < 3;
    return !is_only_voter && demotion_timeout_us(image, 1) > 0 && demotion_neighbours(image, (int32_t)node->index, neighbours) >= 2;
}

static void time_one_demotion(struct cluster *cluster)
{
    struct demotion_run *run = demotion_run_of(cluster);
    run->node = faults_draw_target(cluster);
    run->ailment = draw_ailment(cluster);
    if (!can_be_demoted(run->node)) return;
    cluster_pass(cluster, prng_range(&cluster->faults, 1000, 1500) * SIM_MS);
    /* With acks=1 the fault must end before the shortest session does. */
    cluster->workload.keeps_leaders = cluster_has(cluster, WITH(ACKS_ONE));
    afflict(run->node, run->ailment, faults_later(cluster, 2600, cluster->workload.keeps_leaders ? 3000 : 4500));
    if (run->ailment == DISK_HANGS && !cluster_await(cluster, waits_for_disk, 500L * SIM_MS)) return;
    run->timed[run->ailment]++;
    if (!cluster_await(cluster, do_all_without, DEMOTION_BOUND_US))
        verdict_fail(&cluster->verdict, "N-DEMOTE", "partitions still wait for node %u (%s)", run->node->index,
                     ailment_names[run->ailment]);
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (i != run->node->index && demotion_of(cluster_newest_image(cluster), (int32_t)i).count > 0)
            verdict_fail(&cluster->verdict, "N-DEMOTE", "node %u is healthy, and was demoted", i);
}

static void operate_demotion(struct cluster *cluster)
{
    const int64_t began_us = sim_now_us(cluster->sim);
    if (!cluster->injects || !faults_allow(cluster, "timed-demotion")) return;
    cluster->injects = false;
    time_one_demotion(cluster);
    if (cluster->workload.keeps_leaders) cluster_pass(cluster, RETURN_US);
    cluster->workload.keeps_leaders = false;
    cluster->injects = true;
    cluster->faults_end_us += sim_now_us(cluster->sim) - began_us;
}

static void report_demotion(struct cluster *cluster, struct seed_run *run)
{
    if (cluster->options->is_calm) return;
    for (int i = 0; i < AILMENT_COUNT; i++) seed_count(run, ailment_names[i], demotion_run_of(cluster)->timed[i], 200);
    seed_count_work(run, "demotions", sim_mark_count(cluster->sim, "a broker was demoted"), 10);
}

const struct sim_feature with_demotion = {"demotion",
                                          20,
                                          .state_size = sizeof(struct demotion_run),
                                          .draw = draw_demotion,
                                          .tick = afflict_at_random,
                                          .operate = operate_demotion,
                                          .report = report_demotion};
