/* The phases of a run. */
#include "tests/sim/cluster/cluster.h"

#include "broker/server/broker_node.h"
#include "controller/node/controller_node.h"
#include "tests/sim/kernel/sim_internal.h"

#define TICK_US           (TICK_MS * SIM_MS)
#define CONVERGE_US       (120 * (int64_t)SIM_SECOND)
#define FINAL_READ_US     (60 * (int64_t)SIM_SECOND)
#define STANDSTILL_MAX_US (100 * SIM_MS) /* a small part of a session */
#define ACKED_MIN         20             /* with fewer acknowledged records a run has shown nothing */

/* ---- what the clients call ---- */

static void on_acked(void *context, uint32_t partition, int64_t offset)
{
    struct cluster *cluster = context;
    checker_acked(&cluster->checker, partition, offset);
}

static bool leads(void *context, uint32_t partition, int32_t node, int32_t leader_epoch)
{
    const struct cluster *cluster = context;
    return checker_is_leader(&cluster->checker, partition, node, leader_epoch);
}

static void on_client_ready(void *context, struct client *client)
{
    struct cluster *cluster = context;
    FEATURE_FOR_EACH (cluster, feature, begin_client) feature->begin_client(cluster, client);
}

/* ---- looking, ticking ---- */

const struct image *cluster_newest_image(struct cluster *cluster)
{
    const struct image *newest = NULL;
    for (const struct cluster_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        const struct image *image = node->controller && !sim_node_is_dead(node->node) ? controller_node_image(node->controller) : NULL;
        if (image && (!newest || image->index > newest->index)) newest = image;
    }
    return newest;
}

static void learn_topics(struct cluster *cluster, const struct image *newest)
{
    const struct image_topic *topic = NULL;
    if (!newest || newest->index <= cluster->learned_index) return;
    cluster->learned_index = newest->index;
    for (uint32_t at = 0; (topic = image_next_topic(newest, &at)) != NULL;)
        workload_learn(&cluster->workload, slice_str(topic->name), topic->id);
}

/* Starting and stopping wait for disks; what serves others must not. */
static void look_at_standstill(struct cluster *cluster, const struct cluster_node *node)
{
    const struct sim_standstill *standstill = sim_last_standstill(cluster->sim);
    if (standstill->duration_us == 0) return;
    bool is_serving = !node->is_stopping && (!node->broker || broker_node_is_active(node->broker));
    if (!is_serving) return;
    if (standstill->duration_us > cluster->run->standstill.duration_us) cluster->run->standstill = *standstill;
    if (standstill->duration_us > STANDSTILL_MAX_US)
        verdict_fail(&cluster->verdict, "N-STILL", "node %u served, and stood still for %lld ms: %s", node->index,
                     (long long)standstill->duration_us / SIM_MS, standstill->call);
}

/* A turn of one loop changes either the controller or the broker, so only that one is looked at. */
static void look_at_node(struct cluster *cluster, struct cluster_node *node)
{
    const struct env *loop = sim_last_loop(cluster->sim);
    struct checker_view view;
    struct raft_status raft;
    look_at_standstill(cluster, node);
    cluster_view(node, &view, !loop || loop == node->controller_env ? &raft : NULL);
    if (loop == node->controller_env) view.shard_count = 0;
    if (cluster->mistakes.rollback.has_begun) {
        if (view.image) rollback_look(cluster, view.image);
        return;
    }
    const struct image *newest = cluster_newest_image(cluster);
    learn_topics(cluster, newest);
    checker_look(&cluster->checker, node->index, &view, newest);
    FEATURE_FOR_EACH (cluster, feature, look) feature->look(cluster, &view, newest);
    if (view.raft) cluster_check_members(cluster);
    if (view.raft) faults_on_event(node, view.raft);
}

static void after_event(void *context)
{
    struct cluster *cluster = context;
    const struct sim_node *last = sim_last_node(cluster->sim);
    for (uint32_t i = 0; last && i < cluster->node_count; i++)
        if (cluster->nodes[i].node == last) look_at_node(cluster, &cluster->nodes[i]);
}

static void on_tick(void *context)
{
    struct cluster *cluster = context;
    faults_tick(cluster);
    rot_tick(cluster);
    FEATURE_FOR_EACH (cluster, feature, tick) feature->tick(cluster);
    sim_at(cluster->sim, sim_now_us(cluster->sim) + TICK_US, on_tick, cluster);
}

/* ---- waiting ---- */

static bool has_failed(void *context) { return ((struct cluster *)context)->verdict.id != NULL; }

void cluster_pass(struct cluster *cluster, int64_t duration_us) { (void)sim_wait(cluster->sim, has_failed, cluster, duration_us); }

bool cluster_await(struct cluster *cluster, bool (*holds)(struct cluster *cluster), int64_t timeout_us)
{
    for (int64_t waited_us = 0; !has_failed(cluster) && waited_us <= timeout_us; waited_us += TICK_US) {
        if (holds(cluster)) return true;
        cluster_pass(cluster, TICK_US);
    }
    return false;
}

static void fail_as_stuck(struct cluster *cluster)
{
    char why[256];
    cluster_explain(cluster, why, sizeof why);
    if (!rot_is_healed(cluster)) verdict_fail(&cluster->verdict, "L-ROT", "a flipped bit was not repaired");
    verdict_fail(&cluster->verdict, "N-STUCK", "%s%s", cluster->phase == PHASE_BIRTH ? "before any fault: " : "", why);
}

bool cluster_demand(struct cluster *cluster, bool (*holds)(struct cluster *cluster))
{
    if (!cluster_await(cluster, holds, CONVERGE_US) && !has_failed(cluster)) fail_as_stuck(cluster);
    return !has_failed(cluster);
}

static bool is_born(struct cluster *cluster)
{
    FEATURE_FOR_EACH (cluster, feature, is_ready) {
        if (!feature->is_ready(cluster)) return false;
    }
    return cluster_is_converged(cluster);
}

static bool is_settled(struct cluster *cluster)
{
    FEATURE_FOR_EACH (cluster, feature, is_settled) {
        if (!feature->is_settled(cluster)) return false;
    }
    return workload_is_quiet(&cluster->workload) && cluster_is_converged(cluster) && cluster_is_trimmed(cluster) &&
           rot_is_healed(cluster) && !cluster_has_twins(cluster);
}

bool cluster_settle(struct cluster *cluster) { return cluster_demand(cluster, is_settled); }

/* ---- phases ---- */

static void run_faults(struct cluster *cluster)
{
    struct prng prng = sim_prng(cluster->sim, "phases");
    cluster->phase = PHASE_FAULTS;
    cluster->injects = !cluster->options->is_calm;
    cluster->faults_end_us = sim_now_us(cluster->sim) + prng_range(&prng, 5, 20) * SIM_SECOND;
    FEATURE_FOR_EACH (cluster, feature, operate) {
        if (!has_failed(cluster)) feature->operate(cluster);
    }
    cluster_pass(cluster, cluster->faults_end_us - sim_now_us(cluster->sim));
    faults_heal(cluster);
    cluster->phase = PHASE_LASTING;
    if (!has_failed(cluster) && cluster_has(cluster, WITH(LIVENESS))) liveness_check(cluster);
}

static void run_end(struct cluster *cluster)
{
    cluster->phase = PHASE_END;
    cluster->workload.is_stopping = true;
    if (!has_failed(cluster)) seed_tell(cluster->run, "healed at %lld ms", (long long)sim_now_us(cluster->sim) / SIM_MS);
    if (cluster_settle(cluster)) workload_final_read(&cluster->workload, FINAL_READ_US);
    FEATURE_FOR_EACH (cluster, feature, read) {
        if (!has_failed(cluster)) feature->read(cluster);
    }
    if (cluster_settle(cluster)) cluster_check_logs(cluster);
    FEATURE_FOR_EACH (cluster, feature, finish) {
        if (!has_failed(cluster)) feature->finish(cluster);
    }
}

/* Nodes must not report damage that no fault has done. */
static void check_no_false_alarm(struct cluster *cluster)
{
    bool has_lost_files = cluster->mistakes.counts.made[MISTAKE_REMOVED_FILES] > 0;
    if (!cluster->mistakes.rollback.has_begun && sim_mark_count(cluster->sim, "a node halted for a rollback") > 0)
        verdict_fail(&cluster->verdict, "R-ROLLBACK", "a node has halted, though no metadata has gone back");
    if (!has_lost_files && sim_mark_count(cluster->sim, "recovery found a damaged journal") > 0)
        verdict_fail(&cluster->verdict, "J-REUSE", "a node calls its journal damaged, though nothing rots here");
    /* A failed commit loses pages, which is damage, too. */
    bool may_have_flaws = cluster->fault_counts[FAULT_ROT] + cluster->fault_counts[FAULT_EIO] > 0 || has_lost_files;
    if (!may_have_flaws && sim_mark_count(cluster->sim, "log: an inspection found a flaw") > 0)
        verdict_fail(&cluster->verdict, "L-ROT", "a node calls a segment damaged, though nothing has rotted");
    if (!cluster_has(cluster, WITH(MISTAKES)) && !may_have_flaws && sim_mark_count(cluster->sim, "a follower refused a truncation") > 0)
        verdict_fail(&cluster->verdict, "Q-REFUSE", "a follower accuses its leader, though no disk has lost records unnoticed");
}

static void start_cluster(struct cluster *cluster)
{
    struct workload *workload = &cluster->workload;
    workload->sim = cluster->sim;
    workload->verdict = &cluster->verdict;
    workload->leads = leads;
    workload->on_client_ready = on_client_ready;
    history_init(&workload->history, &cluster->verdict);
    workload->history.on_acked = on_acked;
    workload->context = workload->history.context = cluster;
    cluster_draw(cluster);
    checker_init(&cluster->checker, &cluster->verdict, workload);
    cluster->checker.counts_memory = cluster->is_flushed_later;
    for (uint32_t i = 0; i < cluster->node_count; i++) cluster_add_node(cluster, i);
    workload_add_clients(workload);
    sim_after_each_event(cluster->sim, after_event, cluster);
    for (uint32_t i = 0; i < workload->client_count; i++) sim_node_start(workload->client_nodes[i]);
    on_tick(cluster); /* starts the nodes */
}

static void report_run(struct cluster *cluster, struct seed_run *run)
{
    const struct history *history = &cluster->workload.history;
    const int64_t now_us = sim_now_us(cluster->sim);
    seed_tell(run, "ended at %lld ms", (long long)now_us / SIM_MS);
    run->verdict = cluster->verdict;
    run->hash = sim_hash(cluster->sim);
    seed_count_work(run, "events", sim_event_count(cluster->sim), 1);
    seed_count(run, "virtual seconds", (uint64_t)now_us / SIM_SECOND, 1);
    seed_count_work(run, "elections", cluster->checker.elections, 1);
    if (cluster_has(cluster, WITH(PRODUCERS))) {
        run->is_vacuous |= history->acked < ACKED_MIN;
        seed_count_work(run, "records acknowledged", history->acked, 1);
        seed_count_work(run, "records read", history->read, 1);
    }
    FEATURE_FOR_EACH (cluster, feature, report) feature->report(cluster, run);
    faults_report(cluster);
}

void cluster_run(const struct cluster_options *options, struct seed_run *run)
{
    struct cluster *cluster = sim_alloc(sizeof *cluster);
    cluster->options = options;
    cluster->run = run;
    cluster->sim = seed_create_sim(run);
    start_cluster(cluster);
    if (cluster_demand(cluster, is_born)) run_faults(cluster);
    run_end(cluster);
    check_no_false_alarm(cluster);
    report_run(cluster, run);
    sim_after_each_event(cluster->sim, NULL, NULL);
    sim_destroy(cluster->sim);
    checker_deinit(&cluster->checker);
    history_deinit(&cluster->workload.history);
    for (int i = 0; i < SIM_FEATURE_COUNT; i++) sim_free(cluster->states[i]);
    sim_free(cluster);
}
