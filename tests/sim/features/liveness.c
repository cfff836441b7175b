/* N-LIVE: while a fault lasts, writes go on as long as a majority of the voters and enough replicas are sound.
 *
 * When the random faults end, a minority of the nodes gets a fault that does not end. All clients must then finish new work within a bound.
 * In half of the seeds the cluster has no time to recover in between. A partition is excused only if it has fewer sound replicas than
 * min.insync.replicas, or if none of them is known to have all committed records. */
#include "tests/sim/cluster/faults_internal.h"

#include "common/checked.h"
#include "controller/control/demotion_control.h"

#include <stdio.h>

#define PROGRESS_US (60L * SIM_SECOND) /* many timeouts of the clients, which also ask the faulty nodes for metadata */

enum lasting_fault {
    LASTING_KILL,
    LASTING_POWER,
    LASTING_PAUSE,
    LASTING_ISOLATE,
    LASTING_DEAF,
    LASTING_MUTE,
    LASTING_LINK,
    LASTING_STALL,
    LASTING_METADATA_STALL,
    LASTING_FULL,
    LASTING_RESTARTS,
    LASTING_COUNT
};
static const char *const lasting_names[LASTING_COUNT] = {"lasting kill",
                                                         "lasting power cut",
                                                         "lasting pause",
                                                         "lasting isolation",
                                                         "lasting loss of input",
                                                         "lasting loss of output",
                                                         "lasting loss of one link",
                                                         "lasting stall",
                                                         "lasting stall of the metadata log",
                                                         "lasting full disk",
                                                         "lasting restarts"};

struct liveness {
    uint32_t faulty, restarting, stalled; /* sets of nodes */
    uint32_t far_end;                     /* of the link that is cut, as a set */
    bool has_recovered;
    int64_t since_us;
    char stuck[96]; /* who has not progressed */
    uint64_t fault_counts[LASTING_COUNT], checked, excused;
};
static struct liveness *liveness_of(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_LIVENESS); }

/* ---- the fault ---- */

static void begin_lasting_fault(struct cluster_node *node, enum lasting_fault fault)
{
    struct cluster *cluster = node->cluster;
    const uint32_t bit = 1u << node->index;
    const uint64_t other = (node->index + 1 + prng_below(&cluster->faults, cluster->node_count - 1)) % cluster->node_count;
    faults_tell(cluster, lasting_names[fault], node);
    liveness_of(cluster)->fault_counts[fault]++;
    liveness_of(cluster)->faulty |= bit;
    node->is_held_down = fault != LASTING_RESTARTS;
    switch (fault) {
    case LASTING_KILL: faults_crash(node, SIM_CRASH_PROCESS); break;
    case LASTING_POWER: faults_crash(node, cluster->is_flushed_later ? SIM_CRASH_PROCESS : SIM_CRASH_POWER); break;
    case LASTING_PAUSE:
        sim_node_pause(node->node);
        node->undo_pause_at = INT64_MAX;
        break;
    case LASTING_ISOLATE:
    case LASTING_DEAF:
    case LASTING_MUTE: faults_isolate(node, fault != LASTING_MUTE, fault != LASTING_DEAF, prng_chance(&cluster->faults, 1, 2)); break;
    case LASTING_LINK:
        sim_net_partition(cluster->sim, bit, UINT64_C(1) << other);
        liveness_of(cluster)->far_end |= 1u << other;
        break;
    case LASTING_STALL:
        sim_disk_stall_commits(node->node, sim_now_us(cluster->sim) + 10 * PROGRESS_US);
        liveness_of(cluster)->stalled |= bit;
        break;
    case LASTING_METADATA_STALL:
        if (sim_node_is_running(node->node)) sim_env_stall_commits(node->controller_env, sim_now_us(cluster->sim) + 10 * PROGRESS_US);
        liveness_of(cluster)->stalled |= bit;
        break;
    case LASTING_FULL: faults_fill_disk(node, INT64_MAX); break;
    case LASTING_RESTARTS: liveness_of(cluster)->restarting |= bit; break;
    case LASTING_COUNT: UNREACHABLE();
    }
}

static void kill_again(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if ((liveness_of(cluster)->restarting >> i & 1) && prng_chance(&cluster->faults, 1, 100))
            faults_crash(&cluster->nodes[i], SIM_CRASH_PROCESS);
}

static void begin_lasting_faults(struct cluster *cluster)
{
    uint32_t voters = 0;
    for (int left = cluster->node_count >= 5 && prng_chance(&cluster->faults, 1, 3) ? 2 : 1; left > 0; left--) {
        struct cluster_node *node = faults_draw_target(cluster);
        if ((liveness_of(cluster)->faulty >> node->index & 1) || (voters + cluster_is_voter(node)) * 2 >= cluster->workload.voter_count)
            continue;
        voters += cluster_is_voter(node);
        const enum lasting_fault fault = (enum lasting_fault)prng_below(&cluster->faults, LASTING_COUNT);
        const bool is_alone = left == 1 && liveness_of(cluster)->faulty == 0;
        begin_lasting_fault(node, fault == LASTING_LINK && !is_alone ? LASTING_ISOLATE : fault);
    }
    /* A replica that is far behind needs the store to catch up, and so does a share group. */
    if (!liveness_of(cluster)->has_recovered) return;
    if (!cluster_has(cluster, WITH(TIERS)) || cluster_has(cluster, WITH(SHARES)) || !prng_chance(&cluster->faults, 1, 3)) return;
    faults_tell(cluster, "lasting outage of the store", NULL);
    sim_store_faults(cluster->sim)->unanswered = SIM_STORE_EVERYBODY;
}

static void end_lasting_faults(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (liveness_of(cluster)->stalled >> i & 1) sim_disk_end_stall(cluster->nodes[i].node);
        if (liveness_of(cluster)->faulty >> i & 1) cluster->nodes[i].is_held_down = false;
    }
    liveness_of(cluster)->restarting = 0;
    sim_store_faults(cluster->sim)->unanswered = 0;
    faults_heal(cluster);
}

/* ---- progress ---- */

static int32_t count_sound(uint32_t faulty, struct node_ids nodes)
{
    int32_t count = 0;
    for (uint32_t i = 0; i < nodes.count; i++) count += !(faulty >> nodes.ids[i] & 1);
    return count;
}

static bool can_do_without(uint32_t faulty, const struct image_partition *state, int32_t min_insync)
{
    return count_sound(faulty, image_replicas(state)) >= min_i64(min_insync, state->replica_count) &&
           count_sound(faulty, image_isr(state)) + count_sound(faulty, image_elr(state)) > 0;
}

static uint32_t added_replicas(struct cluster *cluster, const struct image_partition *state)
{
    const struct image *image = cluster_newest_image(cluster);
    uint32_t added = 0;
    for (uint32_t p = 0; p < cluster->workload.partition_count; p++) {
        const struct workload_topic *topic = workload_topic_of(&cluster->workload, p);
        const int32_t index = (int32_t)(p - topic->first);
        if (!topic->is_tiered || image_partition_get(image, topic->id, index) != state) continue;
        const struct node_ids adding = image_adding(image_reassignment_get(image, topic->id, index));
        for (uint32_t i = 0; i < adding.count; i++) added |= 1u << adding.ids[i];
    }
    return added;
}

/* Nobody can tell which end of a cut link is the faulty one, so the cluster may give up either. */
static bool can_take_writes(struct cluster *cluster, const struct image_partition *state, int32_t min_insync)
{
    const struct liveness *liveness = liveness_of(cluster);
    /* A late reassignment may have added replicas, which need the store to catch up. */
    const uint32_t waiting = sim_store_faults(cluster->sim)->unanswered ? added_replicas(cluster, state) : 0;
    return can_do_without(liveness->faulty | waiting, state, min_insync) && can_do_without(liveness->far_end, state, min_insync);
}

static bool is_expendable(const struct workload *workload, struct uuid id)
{
    for (uint32_t t = 0; t < workload->topic_count; t++)
        if (uuid_equal(workload->topics[t].id, id)) return workload->topics[t].is_expendable;
    return false;
}

/* The clients of coordinators need several topics each, so one partition that cannot take writes excuses them all. */
static bool can_coordinators_work(struct cluster *cluster, const struct image *image)
{
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic(image, &at)) != NULL;)
        for (int32_t i = 0; i < topic->partition_count && !is_expendable(&cluster->workload, topic->id); i++)
            if (!can_take_writes(cluster, &topic->partitions[i], 2)) return false;
    return true;
}

static bool have_producers_progressed(struct cluster *cluster, const struct image *image)
{
    struct liveness *liveness = liveness_of(cluster);
    const struct workload *workload = &cluster->workload;
    for (uint32_t p = 0; p < workload->partition_count; p++) {
        const struct workload_topic *topic = workload_topic_of(workload, p);
        const struct image_partition *state = image_partition_get(image, topic->id, (int32_t)(p - topic->first));
        if (topic->is_deleted || topic->is_transactional) continue;
        /* Producers use each new schema at once, and a leader that cannot read it must postpone their batches. */
        const struct image_topic *schemas = topic->checks_schemas ? image_topic_by_name(image, SLICE_LITERAL(SCHEMAS_TOPIC)) : NULL;
        const bool is_owed = state && can_take_writes(cluster, state, topic->min_insync) &&
                             (!schemas || (!liveness->far_end && can_take_writes(cluster, schemas->partitions, 2)));
        ++*(is_owed ? &liveness->checked : &liveness->excused);
        for (uint32_t i = 0; is_owed && i < workload->client_count; i++) {
            if (workload->clients[i]->producers[p].acked_made_us >= liveness->since_us) continue;
            (void)snprintf(liveness->stuck, sizeof liveness->stuck, "partition %u (leader %d, %d of %d replicas in sync)", p, state->leader,
                           state->isr_count, state->replica_count);
            return false;
        }
    }
    return true;
}

static bool have_all_progressed(struct cluster *cluster)
{
    struct liveness *liveness = liveness_of(cluster);
    const struct image *image = cluster_newest_image(cluster);
    liveness->checked = liveness->excused = 0;
    (void)snprintf(liveness->stuck, sizeof liveness->stuck, "the quorum");
    if (!image || image->index < cluster->checker.truth_index || !have_producers_progressed(cluster, image)) return false;
    FEATURE_FOR_EACH (cluster, feature, has_progressed) {
        /* As in Kafka, these two wait while a coordinator and a leader cannot reach each other, and the controller reaches both. */
        const bool needs_link = liveness->far_end && (feature == &with_transactions || feature == &with_shares);
        const bool is_owed = !needs_link && (!feature->has_coordinator || can_coordinators_work(cluster, image));
        ++*(is_owed ? &liveness->checked : &liveness->excused);
        if (!is_owed || feature->has_progressed(cluster, liveness->since_us)) continue;
        (void)snprintf(liveness->stuck, sizeof liveness->stuck, "the feature %s", feature->name);
        return false;
    }
    return true;
}

/* ---- the phase ---- */

static bool has_recovered(struct cluster *cluster)
{
    return cluster_is_converged(cluster) && cluster_has_all_voters(cluster) && rot_is_healed(cluster);
}

/* Internal topics are created only while all their brokers run, and a broker that is full may drop a deleted topic. */
static bool have_all_begun(struct cluster *cluster)
{
    FEATURE_FOR_EACH (cluster, feature, has_progressed) {
        if (!feature->has_progressed(cluster, 1)) return false;
    }
    return undeletes_are_over(&cluster->workload);
}

/* A node that has lost records is not sound before it has them again. */
static bool make_nodes_sound(struct cluster *cluster)
{
    bool must_recover = prng_chance(&cluster->faults, 1, 2) || cluster->is_flushed_later;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        must_recover |= cluster->checker.nodes[i].is_replaced || cluster->checker.nodes[i].has_rot;
        if (cluster->nodes[i].has_bad_disk) faults_crash(&cluster->nodes[i], SIM_CRASH_PROCESS);
    }
    liveness_of(cluster)->has_recovered = must_recover;
    workload_resume_producers(&cluster->workload);
    cluster_pass(cluster, 2L * TICK_MS * SIM_MS);
    /* The reports of a fault that has just ended may still demote its node, so full ISRs do not yet mean that the cluster has recovered. */
    if (must_recover && cluster_has(cluster, WITH(DEMOTION))) cluster_pass(cluster, DEMOTION_REPORT_US);
    return cluster_demand(cluster, have_all_begun) && (!must_recover || cluster_demand(cluster, has_recovered));
}

void liveness_check(struct cluster *cluster)
{
    struct liveness *liveness = liveness_of(cluster);
    cluster->workload.move_us = 0;
    cluster->faults = sim_prng(cluster->sim, "recovery");
    if (!make_nodes_sound(cluster) || !faults_allow(cluster, "lasting")) return;
    begin_lasting_faults(cluster);
    cluster_pass(cluster, prng_range(&cluster->faults, 0, cluster->session_timeout_ms + cluster->lag_max_ms) * SIM_MS);
    liveness->since_us = sim_now_us(cluster->sim);
    workload_resume_producers(&cluster->workload);
    if (!cluster_await(cluster, have_all_progressed, PROGRESS_US))
        verdict_fail(&cluster->verdict, "N-LIVE", "%s makes no progress while a fault lasts", liveness->stuck);
    end_lasting_faults(cluster);
}

static void report_liveness(struct cluster *cluster, struct seed_run *run)
{
    const struct liveness *liveness = liveness_of(cluster);
    for (int fault = 0; fault < LASTING_COUNT; fault++) seed_count(run, lasting_names[fault], liveness->fault_counts[fault], 200);
    seed_count_work(run, "partitions and features that progressed under a lasting fault", liveness->checked, 5);
    seed_count(run, "that were excused", liveness->excused, 0);
}

const struct sim_feature with_liveness = {"liveness", 40, .state_size = sizeof(struct liveness), .tick = kill_again,
                                          .report = report_liveness};
