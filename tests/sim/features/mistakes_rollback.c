/* MISTAKE_ROLLBACK of mistakes.h: several nodes return from old copies, with their metadata.
 *
 *   R-ROLLBACK  If the quorum then decides otherwise than before, and a node has outlasted that with what it applied, all nodes halt. They
 *               acknowledge nothing, stay halted across restarts, and name one node. `skiff recover` there makes the cluster whole.
 *
 * Two histories break the rules of Raft and of leader epochs by the operator's fault. So the checkers of single events end with this
 * mistake, which is the last of a run. K-KEPT, K-LOG and L-MATCH then judge the result. */
#include "tests/sim/cluster/faults_internal.h"

#include "common/checked.h"
#include "controller/metadata/snapshot.h"
#include "controller/node/controller_node.h"
#include "controller/quorum/raft_recovery.h"
#include "tests/sim/workloads/client.h"

#include <stdio.h>

#define COPY_DIRECTORY "/copy"
#define SETTLE_US      (60L * SIM_SECOND)

/* ---- the mistake ---- */

void rollback_keep_copies(struct cluster *cluster)
{
    struct cluster_rollback *rollback = &cluster->mistakes.rollback;
    struct prng *prng = &cluster->mistakes.prng;
    const uint64_t percent = (uint64_t)prng_range(prng, 30, 100), first = prng_below(prng, cluster->workload.voter_count);
    for (struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (node->index != first && !prng_chance(prng, percent, 100)) continue;
        rollback->copied |= 1u << node->index;
        sim_disk_keep_copy(node->node);
    }
}

void rollback_note_witnesses(struct cluster *cluster)
{
    for (const struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++)
        if (node->controller) cluster->mistakes.rollback.applied[node->index] = controller_node_image(node->controller)->index;
}

static void put_copies_back(struct cluster *cluster)
{
    struct cluster_rollback *rollback = &cluster->mistakes.rollback;
    for (struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        const bool is_copied = rollback->copied >> node->index & 1, is_whole = is_copied && prng_chance(&cluster->mistakes.prng, 1, 2);
        if (is_copied) {
            node->is_held_down = true;
            faults_crash(node, SIM_CRASH_PROCESS);
            copies_before_fault(cluster);
            (is_whole ? sim_disk_put_back_beside : sim_disk_put_back_only)(node->node, is_whole ? "/nowhere" : METADATA_DIRECTORY);
            copies_after_fault(cluster);
        }
        /* Log directories learn of changes with their checkpoints, and a power cut may take what the metadata directory has noted. */
        const bool has_checkpoint = cluster->mistakes.is_calm && cluster_is_broker(node) && !is_whole;
        if (has_checkpoint || (!is_copied && !node->is_held_down && cluster->mistakes.is_calm))
            rollback->witnessed = max_i64(rollback->witnessed, rollback->applied[node->index]);
        node->may_end = true;
    }
}

void rollback_look(struct cluster *cluster, const struct image *image)
{
    struct cluster_rollback *rollback = &cluster->mistakes.rollback;
    const struct checker *checker = &cluster->checker;
    const int64_t index = image->index;
    if (index > rollback->witnessed || index >= checker->image_count || !checker->image_hashes[index]) return;
    rollback->has_forked |= checker->image_hashes[index] != (image_hash(image) | 1);
}

/* ---- the halt ---- */

static const struct raft_rollback *proof_of(const struct cluster_node *node)
{
    return node->controller ? raft_rollback(raft_node_raft(controller_node_raft(node->controller))) : NULL;
}

static struct raft_keeper keeper_named_by(const struct cluster_node *node)
{
    const struct raft_rollback *proof = proof_of(node);
    return proof ? proof->keeper : (struct raft_keeper){.id = RAFT_NOBODY};
}

static bool have_all_halted(struct cluster *cluster)
{
    for (const struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++)
        if (keeper_named_by(node).id != keeper_named_by(cluster->nodes).id) return false;
    return keeper_named_by(cluster->nodes).id != RAFT_NOBODY;
}

static bool has_halted_or_converged(struct cluster *cluster)
{
    return sim_mark_count(cluster->sim, "a node halted for a rollback") > 0 ? have_all_halted(cluster) : cluster_is_converged(cluster);
}

static void check_halt(struct cluster *cluster)
{
    cluster_pass(cluster, 2L * SIM_SECOND);
    const uint64_t acked = cluster->mistakes.acked_count;
    const int64_t rests_until_us = cluster->workload.rests_until_us;
    if (!cluster->mistakes.is_calm) cluster->workload.rests_until_us = 0;
    for (struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++)
        if (prng_chance(&cluster->mistakes.prng, 1, 2)) faults_crash(node, SIM_CRASH_POWER);
    cluster_pass(cluster, 3L * SIM_SECOND);
    if (!cluster_await(cluster, have_all_halted, SETTLE_US))
        verdict_fail(&cluster->verdict, "R-ROLLBACK", "after restarts not all nodes are halted and name the same one");
    if (cluster->mistakes.acked_count > acked) verdict_fail(&cluster->verdict, "R-ROLLBACK", "a halted cluster has acknowledged records");
    cluster->workload.rests_until_us = rests_until_us;
}

/* ---- the recovery ---- */

static void copy_metadata_file(void *to, const char *path, struct slice bytes)
{
    char copy[CLUSTER_PATH_MAX];
    if (strstr(path, METADATA_DIRECTORY "/") != path) return;
    (void)snprintf(copy, sizeof copy, COPY_DIRECTORY "%s", path + strlen(METADATA_DIRECTORY));
    sim_disk_write(to, copy, bytes.p, bytes.n);
}

enum err recover_write_generation(struct raft_recovery *recovery, const struct raft_recovery *source, struct node_ids lost)
{
    struct image image;
    struct writer state = {0};
    char why[REPLAY_ERROR_MAX];
    image_init(&image, 1);
    enum err err = raft_recovery_replay(source, &image, why);
    if (err == ERR_OK) {
        raft_recovery_salvage(recovery, source, &image, lost, NULL);
        snapshot_write(&image, &state);
        err = raft_recovery_commit(recovery, writer_slice(&state));
    }
    writer_deinit(&state);
    image_deinit(&image);
    return err;
}

void rollback_recover_if_due(const struct cluster_node *node, struct raft_node_config *raft)
{
    struct cluster_rollback *rollback = &node->cluster->mistakes.rollback;
    static struct raft_recovery recovery, copy; /* too large for the stack, and so is the config */
    static struct raft_node_config copy_config;
    if (node != rollback->recovers) return;
    rollback->recovers = NULL;
    copy_config = *raft;
    copy_config.node_id = RAFT_NOBODY;
    copy_config.directory = COPY_DIRECTORY;
    enum err err = raft_recovery_open(&recovery, node->controller_env, raft);
    if (err == ERR_OK) {
        if (rollback->source) err = env_mkdir_durable(node->controller_env, COPY_DIRECTORY);
        if (rollback->source && err == ERR_OK) {
            sim_disk_each_file(rollback->source->node, copy_metadata_file, node->node);
            err = raft_recovery_open(&copy, node->controller_env, &copy_config);
        }
        const bool has_copy = rollback->source && err == ERR_OK;
        if (err == ERR_OK) err = recover_write_generation(&recovery, has_copy ? &copy : &recovery, (struct node_ids){0});
        if (has_copy) raft_recovery_close(&copy);
        raft_recovery_close(&recovery);
    }
    if (err != ERR_OK) verdict_fail(&node->cluster->verdict, "R-ROLLBACK", "node %u cannot be recovered: %s", node->index, err_text(err));
}

static void recover_on(struct cluster_node *node, struct cluster_node *source)
{
    struct cluster *cluster = node->cluster;
    cluster->mistakes.rollback.recovers = node;
    cluster->mistakes.rollback.source = source;
    faults_crash(node, SIM_CRASH_PROCESS);
    faults_tell(cluster, "recover", node);
    operator_begin(cluster, "rollback");
    operator_rest(cluster, 2000);
    operator_give_votes(cluster);
    operator_end(cluster);
}

static void follow_advice(struct cluster *cluster)
{
    const struct raft_keeper keeper = keeper_named_by(cluster->nodes);
    ASSERT(keeper.id != RAFT_NOBODY);
    struct cluster_node *named = &cluster->nodes[keeper.id];
    cluster->mistakes.counts.recovered_originals += keeper.has_original;
    cluster->mistakes.counts.recovered_old_copies += !keeper.has_original;
    recover_on(keeper.is_broker_only ? cluster->nodes : named, keeper.is_broker_only ? named : NULL);
}

/* Old copies that meet the leader give up their votes. If they were a majority, the quorum is lost without a fork. */
static void recover_lost_quorum(struct cluster *cluster)
{
    struct cluster_node *best = NULL;
    uint32_t copied = 0;
    for (struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->workload.voter_count; node++) {
        copied += cluster->mistakes.rollback.copied >> node->index & 1;
        if (!node->controller) continue;
        if (raft_known_leader(raft_node_raft(controller_node_raft(node->controller))).id == (int32_t)node->index) return;
        if (!best || controller_node_image(node->controller)->index > controller_node_image(best->controller)->index) best = node;
    }
    if (best && copied * 2 >= cluster->workload.voter_count) recover_on(best, NULL);
}

/* If no node is a witness, only clients know of later leader epochs, and they refuse the earlier ones. The manual says to restart them. */
static void restart_clients(struct workload *workload)
{
    for (uint32_t c = 0; c < workload->client_count; c++)
        for (uint32_t p = 0; p < workload->partition_count; p++) workload->clients[c]->partitions[p] = (struct client_partition){-1, -1};
}

/* ---- the whole ---- */

void rollback_begin(struct cluster *cluster)
{
    struct cluster_rollback *rollback = &cluster->mistakes.rollback;
    rollback->has_begun = true;
    for (uint32_t p = 0; p < cluster->workload.partition_count; p++) history_forget(&cluster->workload.history, p, INT32_MAX, 0);
    put_copies_back(cluster);
    if (prng_chance(&cluster->mistakes.prng, 1, 3)) return;
    /* The old copies get a head start, and may serve clients meanwhile. */
    for (struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        node->is_held_down = !(rollback->copied >> node->index & 1);
        if (node->is_held_down) faults_crash(node, SIM_CRASH_PROCESS);
        node->restart_at = 0;
    }
    cluster_pass(cluster, prng_range(&cluster->mistakes.prng, 500, 15000) * SIM_MS);
}

void rollback_attend(struct cluster *cluster)
{
    cluster->injects = false;
    faults_heal(cluster);
    const bool has_ended = cluster_await(cluster, has_halted_or_converged, SETTLE_US);
    if (sim_mark_count(cluster->sim, "a node halted for a rollback") == 0) {
        if (cluster->mistakes.rollback.has_forked)
            verdict_fail(&cluster->verdict, "R-ROLLBACK", "the metadata has gone back below entry %lld, and no node has noticed",
                         (long long)cluster->mistakes.rollback.witnessed);
        if (!has_ended && !cluster->verdict.id) recover_lost_quorum(cluster);
        restart_clients(&cluster->workload);
        return;
    }
    if (!has_ended) verdict_fail(&cluster->verdict, "R-ROLLBACK", "not all nodes have halted and name the same one");
    if (!cluster->verdict.id) check_halt(cluster);
    if (!cluster->verdict.id) follow_advice(cluster);
}

void rollback_end(struct cluster *cluster)
{
    const struct image *image = cluster_newest_image(cluster);
    for (uint32_t p = 0; p < cluster->workload.partition_count; p++) {
        const struct workload_topic *topic = workload_topic_of(&cluster->workload, p);
        const struct image_partition *state = image_partition_get(image, topic->id, (int32_t)(p - topic->first));
        history_forget(&cluster->workload.history, p, state ? state->leader_epoch : 0, 0);
    }
    for (struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) node->may_end = false;
}
