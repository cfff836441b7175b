/* Plots: chance alone rarely puts these together.
 *
 *   vote     power fails at about the time when a vote becomes durable: was it told before?
 *   amnesia  a minority sleeps; of the majority that goes on without it one disk is lost and the others die while the sleepers wake:
 *            a lost disk that votes would make them a majority
 *   depose   a node that clients still reach is cut off from its peers, and its disk stalls: it has a tail to cut, and a flush of it
 *            on its way, when it comes back; soon after that flush has ended its power fails
 *   restore  a node finds an older copy of its disk, from before its last registration, while the cluster is well: the leader of the quorum
 *            knows what the node had confirmed. Nobody promises anything about other copies
 *   unclean  of a topic whose leaders may have lost records one replica is away for a while; its records are deleted, perhaps all; then the
 *            others die, and the late one leads until they are back
 *   usurp    a node that clients still reach is cut off from its peers, in peace, for so long that others take its place: as the leader of
 * the quorum it believes in itself, as a coordinator it hears of no successor. Best when it is about to hand over anyway
 *
 *   ambush   a node fails within milliseconds of a transactional request: before or after the coordinator stores a state, between
 *            verification and append, among the markers, or before their answers arrive */
#include "tests/sim/cluster/faults_internal.h"

#include "broker/server/broker_node.h"
#include "common/assert.h"
#include "common/checked.h"
#include "controller/node/controller_node.h"
#include "controller/raft/raft.h"
#include "proto/codec.h"

/* ---- a node's appointments ----------------------------------------------------------------------------------------- */

static void cut_power(void *context)
{
    struct cluster_node *node = context;
    bool is_wanted = node->cluster->injects && sim_now_us(node->cluster->sim) >= node->cluster->quiet_until;
    if (is_wanted) faults_crash(node, SIM_CRASH_POWER);
}

void faults_on_event(struct cluster_node *node, const struct raft_status *raft)
{
    struct cluster *cluster = node->cluster;
    bool is_new = raft->vote.id != RAFT_NOBODY && raft->term > node->voted_term;
    if (!is_new) return;
    node->voted_term = raft->term;
    if (!cluster->injects || !cluster->is_enabled[FAULT_VOTE] || raft->vote.id == (int32_t)node->index) return;
    if (!prng_chance(&cluster->faults, 1, 3) || !faults_allow(cluster, "vote")) return;
    faults_count(FAULT_VOTE, node);
    sim_at(cluster->sim, sim_now_us(cluster->sim) + prng_range(&cluster->faults, 0, 1500), cut_power, node);
}

/* ---- amnesia ------------------------------------------------------------------------------------------------------- */

static bool is_sleeping(const struct cluster_node *node) { return node->undo_pause_at != 0; }

/* The majority is gone but for one empty disk; the sleepers wake up beside it. */
static void spring_amnesia(void *context)
{
    struct cluster *cluster = context;
    uint32_t voters = cluster->workload.voter_count, victim = (uint32_t)prng_below(&cluster->faults, voters);
    for (uint32_t i = 0; i < voters && is_sleeping(&cluster->nodes[victim]); i++) victim = (victim + 1) % voters;
    if (!cluster->injects || is_sleeping(&cluster->nodes[victim]) || !faults_may_lose_disk(&cluster->nodes[victim])) return;
    for (uint32_t i = 0; i < voters; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        if (is_sleeping(node)) {
            node->undo_pause_at = sim_now_us(cluster->sim);
        } else if (i != victim) {
            faults_crash(node, SIM_CRASH_PROCESS);
            node->restart_at = faults_later(cluster, 3000, 8000);
        }
    }
    faults_wipe(&cluster->nodes[victim]);
    cluster->nodes[victim].restart_at = faults_later(cluster, 10, 200);
}

bool plot_amnesia(struct cluster *cluster)
{
    uint32_t voters = cluster->workload.voter_count;
    if (voters < 3 || cluster->has_lost_disk || cluster->is_plotting_amnesia) return false;
    for (uint32_t i = 0; i < voters; i++) {
        if (!sim_node_is_running(cluster->nodes[i].node) || is_sleeping(&cluster->nodes[i])) return false;
    }
    cluster->is_plotting_amnesia = true;
    uint32_t first = (uint32_t)prng_below(&cluster->faults, voters);
    int64_t until = faults_later(cluster, 300, 2 * cluster->session_timeout_ms);
    for (uint32_t i = 0; i < (voters - 1) / 2; i++) {
        struct cluster_node *node = &cluster->nodes[(first + i) % voters];
        sim_node_pause(node->node);
        node->undo_pause_at = until + SIM_SECOND;
    }
    sim_at(cluster->sim, until, spring_amnesia, cluster);
    return true;
}

/* ---- depose -------------------------------------------------------------------------------------------------------- */

/* It hears of its successor, cuts its tail and fetches, while a flush from before is still on its way; the next ones take long. */
static void end_reign(void *context)
{
    struct cluster_node *node = context;
    struct cluster *cluster = node->cluster;
    sim_disk_stall_commits(node->node, 0);
    if (!cluster->injects) return;
    sim_disk_set_commit_latency(node->node, 100, prng_range(&cluster->faults, 5, 200) * SIM_MS);
    node->undo_slow_disk_at = faults_later(cluster, 1000, 3000);
}

bool plot_depose(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    if (!sim_node_is_running(node->node) || cluster->undo_network_at || node->undo_slow_disk_at) return false;
    const int64_t longest_ms = 8000; /* the flush must end within log.flush.stall.ms */
    int64_t healed_at = faults_later(cluster, cluster->session_timeout_ms / 2, min_i64(2 * cluster->session_timeout_ms, longest_ms));
    int64_t flushed_at = healed_at + prng_range(&cluster->faults, 0, 1000) * SIM_MS;
    faults_isolate(node, true, true, false);
    cluster->undo_network_at = healed_at;
    sim_disk_stall_commits(node->node, flushed_at);
    sim_at(cluster->sim, healed_at, end_reign, node);
    if (prng_chance(&cluster->faults, 3, 4))
        sim_at(cluster->sim, flushed_at + prng_range(&cluster->faults, 0, 200) * SIM_MS, cut_power, node);
    return true;
}

/* ---- restore ------------------------------------------------------------------------------------------------------- */

static bool is_well(const struct cluster_node *node)
{
    bool is_spoilt = node->has_bad_disk || node->is_stopping || is_sleeping(node) || node->undo_full_at || node->undo_slow_disk_at;
    return !is_spoilt && sim_node_is_running(node->node) && (!node->broker || broker_node_is_active(node->broker));
}

/* It has told the leader of an entry of its term. */
static bool has_confirmed(struct cluster_node *node)
{
    struct checker_view view;
    struct raft_status raft;
    cluster_view(node, &view, &raft);
    return view.raft && raft.role != RAFT_LEADER && raft.last_term == raft.term && raft.commit_index == raft.last_index;
}

bool plot_restore(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    if (!faults_may_lose_disk(node) || !sim_disk_has_copy(node->node) || cluster->undo_network_at) return false;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (!is_well(&cluster->nodes[i])) return false;
    }
    if (!has_confirmed(node)) return false;
    faults_crash(node, SIM_CRASH_PROCESS);
    sim_disk_put_back(node->node);
    checker_on_wipe(&cluster->checker, node->index);
    cluster->has_lost_disk = true;
    node->restart_at = faults_later(cluster, 10, 500);
    cluster->quiet_until = faults_later(cluster, cluster->session_timeout_ms, 2 * cluster->session_timeout_ms);
    return true;
}

/* ---- unclean ------------------------------------------------------------------------------------------------------- */

/* A partition that may be led uncleanly, and has replicas in sync; -1: none now. */
static int64_t choose_unclean(struct cluster *cluster, const struct image_partition **state)
{
    struct workload *workload = &cluster->workload;
    const struct image *image = cluster_newest_image(cluster);
    uint32_t first = (uint32_t)prng_below(&cluster->faults, workload->partition_count);
    for (uint32_t i = 0; image && i < workload->partition_count; i++) {
        uint32_t partition = (first + i) % workload->partition_count;
        const struct workload_topic *topic = workload_topic_of(workload, partition);
        const struct image_topic *found =
            topic->is_unclean && !topic->loses_only_unflushed && !topic->is_deleted ? image_topic_by_id(image, topic->id) : NULL;
        if (!found) continue;
        *state = &found->partitions[partition - topic->first];
        if ((*state)->isr_count >= 2 && (*state)->isr_count == (*state)->replica_count) return partition;
    }
    return -1;
}

/* The late one is about to come back: it finds nobody. */
static void leave_alone(void *context)
{
    struct cluster *cluster = context;
    int64_t back_at = faults_later(cluster, cluster->session_timeout_ms + 1000, cluster->session_timeout_ms + 4000);
    for (uint32_t i = 0; cluster->injects && i < cluster->node_count; i++) {
        if (!(cluster->left_behind >> i & 1)) continue;
        faults_crash(&cluster->nodes[i], SIM_CRASH_PROCESS);
        cluster->nodes[i].restart_at = back_at + prng_range(&cluster->faults, 0, 1000) * SIM_MS;
    }
}

static void rest(void *context)
{
    struct cluster *cluster = context;
    if (cluster->injects) cluster->workload.rests_until_us = sim_now_us(cluster->sim) + SIM_SECOND;
}

static void delete_records(void *context)
{
    struct cluster *cluster = context;
    if (cluster->injects) (void)workload_trim(&cluster->workload, cluster->unclean_partition, &cluster->faults);
}

bool plot_unclean(struct cluster *cluster)
{
    const struct image_partition *state = NULL;
    int64_t partition = choose_unclean(cluster, &state);
    if (partition < 0) return false;
    struct node_ids replicas = image_replicas(state);
    int32_t late = replicas.ids[prng_below(&cluster->faults, replicas.count)];
    uint32_t voters = 0;
    cluster->left_behind = 0;
    for (uint32_t i = 0; i < replicas.count; i++) {
        if (!sim_node_is_running(cluster->nodes[replicas.ids[i]].node)) return false;
        if (replicas.ids[i] == late) continue;
        cluster->left_behind |= 1u << replicas.ids[i];
        voters += cluster_is_voter(&cluster->nodes[replicas.ids[i]]);
    }
    if (voters * 2 >= cluster->workload.voter_count) return false; /* nobody could elect */
    int64_t alone_at = faults_later(cluster, 1000, cluster->session_timeout_ms + 2000);
    cluster->unclean_partition = (uint32_t)partition;
    faults_crash(&cluster->nodes[late], SIM_CRASH_PROCESS);
    cluster->nodes[late].restart_at = alone_at + SIM_MS;
    sim_at(cluster->sim, alone_at - 800 * SIM_MS, rest, cluster);
    sim_at(cluster->sim, alone_at - 500 * SIM_MS, delete_records, cluster);
    sim_at(cluster->sim, alone_at, leave_alone, cluster);
    cluster->quiet_until = alone_at;
    return true;
}

/* ---- usurp --------------------------------------------------------------------------------------------------------- */

static const struct image_topic *offsets_topic(struct cluster *cluster)
{
    const struct image *image = cluster_newest_image(cluster);
    return image ? image_topic_by_name(image, SLICE_LITERAL("__consumer_offsets")) : NULL;
}

/* A coordinator, when there is one. */
static struct cluster_node *choose_victim(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    const struct image_topic *topic = offsets_topic(cluster);
    if (topic && cluster->workload.txns && prng_chance(&cluster->faults, 2, 3))
        topic = image_topic_by_name(cluster_newest_image(cluster), SLICE_LITERAL("__transaction_state"));
    if (topic && cluster->workload.shares && prng_chance(&cluster->faults, 1, 2))
        topic = image_topic_by_name(cluster_newest_image(cluster), SLICE_LITERAL("__share_group_state"));
    if (!topic || prng_chance(&cluster->faults, 1, 3)) return node;
    int32_t leader = topic->partitions[prng_below(&cluster->faults, (uint64_t)topic->partition_count)].leader;
    return leader == NO_LEADER ? node : &cluster->nodes[leader];
}

static void shut_out(void *context)
{
    const struct cluster_node *node = context;
    if (node->cluster->injects) faults_isolate(node, true, true, false);
}

static bool usurp(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    if (!sim_node_is_running(node->node) || cluster->undo_network_at) return false;
    int64_t from_us = sim_now_us(cluster->sim);
    if (prng_chance(&cluster->faults, 1, 2)) { /* connections that break make the others hurry, if they see it */
        sim_net_cut(cluster->sim, node->node, NULL);
        from_us += SIM_MS;
    }
    sim_at(cluster->sim, from_us, shut_out, node);
    cluster->undo_network_at = faults_later(cluster, cluster->session_timeout_ms / 2, 3 * cluster->session_timeout_ms);
    cluster->next_fault_at = cluster->undo_network_at;
    return true;
}

bool plot_usurp(struct cluster_node *node) { return usurp(choose_victim(node)); }

bool plot_estrange(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    for (const struct cluster_node *active = cluster->nodes; active < cluster->nodes + cluster->node_count; active++) {
        if (cluster->undo_network_at || active == node || !active->controller || !controller_node_is_leader(active->controller)) continue;
        sim_net_partition(cluster->sim, UINT64_C(1) << node->index, UINT64_C(1) << active->index);
        cluster->undo_network_at = faults_later(cluster, cluster->session_timeout_ms + 500, cluster->session_timeout_ms + 2000);
        cluster->quiet_until = cluster->undo_network_at;
        return true;
    }
    return false;
}

/* A leader that lives while the preferred one is in sync again. */
static const struct image_partition *find_leaving(struct cluster *cluster)
{
    const struct image_topic *topic = offsets_topic(cluster);
    for (int32_t i = 0; topic && i < topic->partition_count; i++) {
        const struct image_partition *partition = &topic->partitions[i];
        int32_t preferred = image_replicas(partition).ids[0];
        bool is_leaving = partition->leader != NO_LEADER && partition->leader != preferred;
        if (is_leaving && node_ids_contain(image_isr(partition), preferred)) return partition;
    }
    return NULL;
}

void plot_handover(struct cluster *cluster)
{
    const struct image_partition *leaving = find_leaving(cluster);
    if (!leaving || leaving->leader_epoch == cluster->usurped_epoch) return;
    cluster->usurped_epoch = leaving->leader_epoch;
    struct cluster_node *node = &cluster->nodes[leaving->leader];
    if (prng_chance(&cluster->faults, 1, 2) && faults_allow(cluster, "handover") && usurp(node)) faults_count(FAULT_USURP, node);
}

/* ---- ambush -------------------------------------------------------------------------------------------------------- */

static void spring_ambush(void *context)
{
    struct cluster_node *node = context;
    struct cluster *cluster = node->cluster;
    if (!cluster->injects || sim_now_us(cluster->sim) < cluster->quiet_until || !sim_node_is_running(node->node) || is_sleeping(node))
        return;
    faults_count(FAULT_AMBUSH, node);
    uint64_t how = prng_below(&cluster->faults, 12);
    if (how < 5) {
        faults_crash(node, how == 0 && !cluster->is_flushed_later ? SIM_CRASH_POWER : SIM_CRASH_PROCESS);
        node->restart_at = faults_later(cluster, 20, 500);
    } else if (how < 8) {
        sim_net_cut(cluster->sim, node->node, NULL);
    } else if (how < 10) {
        sim_node_pause(node->node);
        node->undo_pause_at = faults_later(cluster, 10, how == 8 ? 200 : 2 * cluster->session_timeout_ms);
    } else if (how == 10 || prng_chance(&cluster->faults, 1, 2)) {
        sim_disk_stall_commits(node->node, faults_later(cluster, 10, 1000));
    } else {
        (void)usurp(node);
    }
}

/* What is on its way from one broker to another arrives late, all at once: markers, verifications, or their answers. */
static void hold_link(struct cluster *cluster, int32_t from, int32_t to)
{
    faults_count(FAULT_AMBUSH, &cluster->nodes[from]);
    sim_net_block(cluster->sim, cluster->nodes[from].node, cluster->nodes[to].node);
    cluster->undo_network_at = faults_later(cluster, 10, prng_chance(&cluster->faults, 1, 4) ? 2 * cluster->session_timeout_ms : 200);
}

/* The victim is the coordinator, the node that was asked, or any node, which may be about to get a marker. */
void plot_on_request(void *context, int16_t api_key, int32_t node, int32_t coordinator)
{
    struct cluster *cluster = context;
    struct prng *prng = &cluster->faults;
    int64_t now_us = sim_now_us(cluster->sim);
    bool is_due =
        cluster->injects && cluster->is_enabled[FAULT_AMBUSH] && now_us >= cluster->next_ambush_at && now_us >= cluster->quiet_until;
    if (!is_due || coordinator < 0 || !prng_chance(prng, 1, api_key == API_END_TXN ? 4 : 20)) return;
    cluster->next_ambush_at = now_us + prng_range(prng, 0, cluster->fault_mean_us);
    if (!faults_allow(cluster, "ambush")) return;
    if (node == coordinator) node = (int32_t)prng_below(prng, cluster->node_count);
    int32_t victim = prng_chance(prng, 1, 2) ? coordinator : node;
    int64_t within_us = INT64_C(1000) << prng_below(prng, 5);
    if (node != coordinator && !cluster->undo_network_at && prng_chance(prng, 1, 3))
        hold_link(cluster, victim, victim == node ? coordinator : node);
    else
        sim_at(cluster->sim, now_us + prng_range(prng, 0, within_us), spring_ambush, &cluster->nodes[victim]);
}
