/* The operator of mistakes.h: stops nodes, changes their files, starts them again, and does what their logs ask for. */
#include "tests/sim/cluster/faults_internal.h"

#include "broker/server/broker_node.h"

#define SETTLE_US        (60L * SIM_SECOND)
#define CHECKPOINTED_US  (1500L * SIM_MS) /* a fetch waits for 500 ms, and so does the checkpoint */
#define SCRUB_PASSES_MAX 4
#define PATIENCE_US      (3L * SIM_SECOND)

static void draw_mistakes(struct cluster *cluster, struct prng *prng)
{
    struct workload *workload = &cluster->workload;
    cluster->mistakes.is_calm = prng_chance(prng, 1, 2);
    cluster->has_lost_disk = true; /* the other faults lose none */
    workload->may_lose_records = true;
    workload->on_any_ack = copies_on_acked;
    for (struct workload_topic *topic = workload->topics; topic < workload->topics + workload->topic_count; topic++) {
        topic->is_unclean = true;
        topic->loses_only_unflushed = false;
        topic->records_max = MISTAKE_RECORDS_MAX / 2;
        topic->think_us = prng_range(prng, 60, 200) * SIM_MS;
    }
    cluster->mistakes.prng = *prng;
}

static void configure_scrubber(const struct cluster_node *, struct config *config)
{
    config->values[CONFIG_LOG_SCRUB_INTERVAL_MS].number = MISTAKE_SCRUB_MS;
}

static bool has_verdict(void *cluster) { return ((struct cluster *)cluster)->verdict.id != NULL; }

static void pass_ms(struct cluster *cluster, int64_t least_ms, int64_t most_ms)
{
    (void)sim_wait(cluster->sim, has_verdict, cluster, prng_range(&cluster->mistakes.prng, least_ms, most_ms) * SIM_MS);
}

static bool is_at_rest(void *context)
{
    struct cluster *cluster = context;
    return has_verdict(cluster) || (workload_is_quiet(&cluster->workload) && cluster_is_converged(cluster));
}

/* ---- stopping and starting ---- */

static void shuffle_nodes(struct cluster *cluster, struct cluster_node *order[static WORKLOAD_NODES_MAX])
{
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        uint64_t place = prng_below(&cluster->mistakes.prng, i + 1);
        order[i] = order[place];
        order[place] = &cluster->nodes[i];
    }
}

static bool is_down(void *node) { return !sim_node_is_running(((struct cluster_node *)node)->node); }

static void cut_power_of(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    if (is_down(node)) return;
    if (cluster->is_flushed_later) copies_before_fault(cluster);
    faults_crash(node, SIM_CRASH_POWER);
    if (!cluster->is_flushed_later) return;
    copies_after_fault(cluster);
    checker_on_lost_records(&cluster->checker, node->index);
}

static void take_down(struct cluster_node *node, enum mistake mistake)
{
    struct cluster *cluster = node->cluster;
    uint64_t how = prng_below(&cluster->mistakes.prng, mistake == MISTAKE_OS_POWER ? 2 : 3);
    node->is_held_down = true;
    if (how == 0 && (mistake == MISTAKE_OS_POWER || !cluster->is_flushed_later)) cut_power_of(node);
    if (how == 2 && !is_down(node) && !node->undo_pause_at) {
        cluster_stop_node(node);
        if (sim_wait(cluster->sim, is_down, node, PATIENCE_US)) pass_ms(cluster, 2L * TICK_MS, 2L * TICK_MS); /* the supervisor sees it */
    }
    faults_crash(node, SIM_CRASH_PROCESS);
}

/* Mostly all of them. Controllers without a broker often stay, and then see each broker go. */
static void take_nodes_down(struct cluster *cluster, enum mistake mistake, const struct cluster_node *victim)
{
    struct prng *prng = &cluster->mistakes.prng;
    struct cluster_node *order[WORKLOAD_NODES_MAX] = {0};
    int64_t gap_ms = prng_chance(prng, 1, 2) ? 0 : 300;
    shuffle_nodes(cluster, order);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (order[i] != victim && prng_chance(prng, 1, cluster_is_broker(order[i]) ? 10 : 2)) continue;
        take_down(order[i], mistake);
        if (gap_ms) pass_ms(cluster, 0, gap_ms);
    }
}

/* The election among crashed replicas gives up on the others, so that the victim leads with what it has left. */
static void bring_victim_up_early(struct cluster_node *victim)
{
    struct cluster *cluster = victim->cluster;
    for (struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (!node->is_held_down || (node != victim && cluster_is_broker(node))) continue;
        node->is_held_down = false;
        node->restart_at = 0;
    }
    pass_ms(cluster, 6500, 8000);
}

/* All are back within unclean.recovery.timeout.ms, unless K-LOG need not hold. */
static void bring_nodes_up(struct cluster *cluster)
{
    struct prng *prng = &cluster->mistakes.prng;
    struct cluster_node *order[WORKLOAD_NODES_MAX] = {0};
    shuffle_nodes(cluster, order);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (!order[i]->is_held_down) continue;
        order[i]->is_held_down = false;
        order[i]->restart_at = 0;
        pass_ms(cluster, 0, !cluster->mistakes.is_calm && prng_chance(prng, 1, 6) ? 8000 : 600);
    }
}

/* ---- the mistakes ---- */

struct file_removal {
    struct prng *prng;
    uint64_t percent;
};

static bool is_file_removed(void *context, const char *path)
{
    const struct file_removal *removal = context;
    return strstr(path, METADATA_DIRECTORY) != path && prng_chance(removal->prng, removal->percent, 100);
}

static void change_files(struct cluster_node *victim, enum mistake mistake)
{
    static const uint64_t percents[] = {10, 50, 90, 100};
    struct cluster *cluster = victim->cluster;
    struct file_removal removal = {.prng = &cluster->mistakes.prng};
    removal.percent = percents[prng_below(removal.prng, sizeof percents / sizeof *percents)];
    copies_before_fault(cluster);
    if (mistake == MISTAKE_OLD_COPY)
        sim_disk_put_back_beside(victim->node, METADATA_DIRECTORY);
    else
        sim_disk_remove_files(victim->node, is_file_removed, &removal);
    copies_after_fault(cluster);
    checker_on_lost_records(&cluster->checker, victim->index);
    victim->has_changed_files = cluster->checker.nodes[victim->index].has_rot = true;
    victim->ended_by[0] = '\0';
}

/* ---- what the operator does afterwards ---- */

/* Whether a partition has no leader though all brokers serve. */
static bool awaits_election(struct cluster *cluster)
{
    const struct image *image = cluster_newest_image(cluster);
    bool is_leaderless = false;
    for (uint32_t i = cluster->workload.first_broker; i < cluster->node_count; i++)
        if (!image || is_down(&cluster->nodes[i]) || !image_is_active(image, (int32_t)i)) return false;
    MAP_FOR_EACH (&image->topics, const struct image_topic, topic)
        for (int32_t i = 0; i < topic->partition_count; i++) is_leaderless |= topic->partitions[i].leader == NO_LEADER;
    return is_leaderless;
}

/* A node that does not start gets a new disk. */
static void replace_disk(struct cluster_node *victim)
{
    struct cluster *cluster = victim->cluster;
    faults_crash(victim, SIM_CRASH_PROCESS);
    copies_before_fault(cluster);
    sim_disk_wipe(victim->node);
    copies_after_fault(cluster);
    checker_on_wipe(&cluster->checker, victim->index);
    victim->has_changed_files = false;
    cluster->mistakes.counts.replaced_disks++;
}

static bool is_whole_again(void *cluster) { return has_verdict(cluster) || cluster_is_converged(cluster); }

/* With log.flush.policy=os no election needs the operator. */
static bool attend_until_whole(struct cluster *cluster, struct cluster_node *victim)
{
    bool has_waited = false;
    for (int64_t waited_us = 0; waited_us < SETTLE_US; waited_us += PATIENCE_US) {
        if (sim_wait(cluster->sim, is_whole_again, cluster, PATIENCE_US)) return true;
        cluster->injects = false;
        if (victim->has_changed_files && victim->ended_by[0] && is_down(victim)) replace_disk(victim);
        bool is_due = !cluster->is_flushed_later && awaits_election(cluster);
        cluster->workload.wants_election = is_due && has_waited;
        cluster->mistakes.counts.operator_elections += cluster->workload.wants_election;
        has_waited = is_due;
    }
    return false;
}

/* Returns false if the cluster is not whole afterwards. */
static bool make_mistake(struct cluster *cluster, enum mistake mistake)
{
    static const char *const names[MISTAKE_COUNT] = {"removed files", "old copy", "power cuts", "rollback"};
    struct cluster_mistakes *mistakes = &cluster->mistakes;
    struct workload *workload = &cluster->workload;
    struct cluster_node *victim = &cluster->nodes[prng_range(&mistakes->prng, workload->first_broker, cluster->node_count - 1)];
    cluster->injects = !mistakes->is_calm;
    pass_ms(cluster, 100, 2000);
    if (mistake == MISTAKE_OLD_COPY) {
        sim_disk_keep_copy(victim->node);
        pass_ms(cluster, 100, 3000);
    }
    if (mistake == MISTAKE_ROLLBACK) {
        rollback_keep_copies(cluster);
        pass_ms(cluster, 100, 1000);
        faults_crash(victim, SIM_CRASH_PROCESS); /* so that the controller decides something */
        pass_ms(cluster, 100, 4000);
    }
    if (mistakes->is_calm) {
        workload->rests_until_us = INT64_MAX;
        if (!sim_wait(cluster->sim, is_at_rest, cluster, SETTLE_US)) return false;
        (void)sim_wait(cluster->sim, has_verdict, cluster, CHECKPOINTED_US);
    }
    const bool changes_files = mistake == MISTAKE_OLD_COPY || mistake == MISTAKE_REMOVED_FILES;
    rollback_note_witnesses(cluster);
    take_nodes_down(cluster, mistake, victim);
    if (changes_files) change_files(victim, mistake);
    mistakes->counts.made[mistake]++;
    faults_tell(cluster, names[mistake], victim);
    if (changes_files && prng_chance(&mistakes->prng, 1, 2)) bring_victim_up_early(victim);
    if (mistake == MISTAKE_ROLLBACK) rollback_begin(cluster);
    bring_nodes_up(cluster);
    if (mistake == MISTAKE_ROLLBACK) rollback_attend(cluster);
    if (!attend_until_whole(cluster, victim)) return false;
    if (mistake == MISTAKE_ROLLBACK && !has_verdict(cluster)) rollback_end(cluster);
    if (mistakes->is_calm) copies_check(cluster, true);
    victim->has_changed_files = false;
    workload->rests_until_us = 0;
    return true;
}

/* The checker of the quorum allows one new disk in a run. */
static void make_mistakes(struct cluster *cluster)
{
    struct prng *prng = &cluster->mistakes.prng, rollbacks = sim_prng(cluster->sim, "rollbacks");
    for (int64_t left = prng_range(prng, 1, 2); left > 0 && !has_verdict(cluster) && !cluster->mistakes.counts.replaced_disks; left--) {
        if (!seed_allows(cluster->run, "mistake", prng)) continue;
        bool is_power = cluster->is_flushed_later && prng_chance(prng, 3, 4);
        enum mistake mistake = is_power ? MISTAKE_OS_POWER : (enum mistake)prng_below(prng, MISTAKE_OS_POWER);
        bool may_roll_back = !cluster->is_flushed_later && !cluster_has(cluster, WITH(TLS) | WITH(ACLS));
        if (left == 1 && may_roll_back && prng_chance(&rollbacks, 1, 3)) mistake = MISTAKE_ROLLBACK;
        if (make_mistake(cluster, mistake)) continue;
        char why[256];
        cluster_explain(cluster, why, sizeof why);
        verdict_fail(&cluster->verdict, "N-STUCK", "after the mistake: %s", why);
    }
    pass_ms(cluster, 300, 1000);
    cluster->faults_end_us = 0;
}

/* Only the scrubber finds that a segment is missing between two others, if nobody reads it. */
static void await_repairs(struct cluster *cluster)
{
    cluster_settle(cluster);
    for (int passes = 0; passes < SCRUB_PASSES_MAX && !has_verdict(cluster); passes++) {
        cluster_check_logs(cluster);
        if (!has_verdict(cluster)) return;
        cluster->verdict.id = NULL;
        pass_ms(cluster, MISTAKE_SCRUB_MS, MISTAKE_SCRUB_MS);
    }
}

static void check_copies(struct cluster *cluster) { copies_check(cluster, false); }

static void report_mistakes(struct cluster *cluster, struct seed_run *run)
{
    const struct mistake_counts *counts = &cluster->mistakes.counts;
    uint64_t made = 0;
    for (int mistake = 0; mistake < MISTAKE_COUNT; mistake++) made += counts->made[mistake];
    seed_count_work(run, "mistakes made", made, 5);
    seed_count(run, "removals of files", counts->made[MISTAKE_REMOVED_FILES], 20);
    seed_count(run, "old copies put back", counts->made[MISTAKE_OLD_COPY], 20);
    seed_count(run, "kills and power cuts without flushes", counts->made[MISTAKE_OS_POWER], 60);
    seed_count(run, "rollbacks", counts->made[MISTAKE_ROLLBACK], 40);
    seed_count(run, "recoveries from the original metadata", counts->recovered_originals, 200);
    seed_count(run, "recoveries from an old copy", counts->recovered_old_copies, 200);
    seed_count(run, "truncations refused", sim_mark_count(cluster->sim, "a follower refused a truncation"), 60);
    seed_count(run, "tails set aside", sim_mark_count(cluster->sim, "a replica set records aside"), 400);
    seed_count(run, "acknowledged records only set aside", counts->saved, 400);
    seed_count(run, "acknowledged records taken by a mistake", counts->lost, 2000);
    seed_count(run, "unconfirmed tails kept", sim_mark_count(cluster->sim, "a replica kept an unconfirmed tail"), 60);
    seed_count(run, "elections by the operator", counts->operator_elections, 0);
    seed_count(run, "disks replaced", counts->replaced_disks, 0);
}

/* Any partition may lose records here, so no coordinator keeps its promises. And K-KEPT counts on nothing else deleting a record. */
const struct sim_feature with_mistakes = {
    "mistakes",
    6,
    .excluded = ~(WITH(MISTAKES) | WITH(PRODUCERS) | WITH(DISKS) | WITH(SHARDS) | WITH(OS_FLUSH) | WITH(DIRECT) | WITH(TLS) | WITH(ACLS) |
                  WITH(LINK_SOURCE)),
    .excluded_faults =
        ~(FAULT_BIT(FAULT_KILL) | FAULT_BIT(FAULT_POWER) | FAULT_BIT(FAULT_STOP) | FAULT_BIT(FAULT_PAUSE) | FAULT_BIT(FAULT_ISOLATE) |
          FAULT_BIT(FAULT_SPLIT) | FAULT_BIT(FAULT_CUT) | FAULT_BIT(FAULT_SLOW) | FAULT_BIT(FAULT_STALL)),
    .draw = draw_mistakes,
    .override = configure_scrubber,
    .before_quorum = rollback_recover_if_due,
    .operate = make_mistakes,
    .read = await_repairs,
    .finish = check_copies,
    .report = report_mistakes,
};
