/* What goes wrong, and when: kinds, frequency and targets are drawn from the seed, a different mixture for each (swarm). */
#include "tests/sim/cluster/faults_internal.h"

#include "broker/server/broker_node.h"
#include "common/assert.h"
#include "common/checked.h"
#include "controller/node/controller_node.h"

#define DAY_MS         (24 * 3600 * (int64_t)1000)
#define FLUSH_STALL_MS 10000  /* log.flush.stall.ms: time in which a process stood still must not count */
#define DRIFT_MAX      100000 /* microseconds in a second: a tenth, far more than a real clock */

const char *fault_name(enum fault fault)
{
    static const char *const names[] = {"kill",  "power",   "power-all",  "stop",     "pause",     "isolate", "split",   "cut",
                                        "slow",  "stall",   "eio",        "eio-read", "eio-write", "full",    "clock",   "calendar",
                                        "drift", "wipe",    "recreate",   "vote",     "amnesia",   "depose",  "restore", "unclean",
                                        "trim",  "setting", "unregister", "rot",      "usurp",     "ambush"};
    _Static_assert(sizeof names / sizeof *names == FAULT_COUNT, "a name for each");
    ASSERT((size_t)fault < FAULT_COUNT);
    return names[fault];
}

static int64_t now_us(const struct cluster *cluster) { return sim_now_us(cluster->sim); }
int64_t faults_later(struct cluster *cluster, int64_t least_ms, int64_t most_ms)
{
    return now_us(cluster) + prng_range(&cluster->faults, least_ms, most_ms) * SIM_MS;
}

const uint64_t faults_of_media = FAULT_BIT(FAULT_POWER) | FAULT_BIT(FAULT_POWER_ALL) | FAULT_BIT(FAULT_EIO) | FAULT_BIT(FAULT_EIO_READ) |
                                 FAULT_BIT(FAULT_EIO_WRITE) | FAULT_BIT(FAULT_WIPE) | FAULT_BIT(FAULT_VOTE) | FAULT_BIT(FAULT_AMNESIA) |
                                 FAULT_BIT(FAULT_DEPOSE);

/* With log.flush.policy=os nobody can tell a killed node from one that lost power. If all were one or the other, the election is unclean:
 * mistakes.c draws that. */
static const uint64_t faults_that_kill = FAULT_BIT(FAULT_KILL) | FAULT_BIT(FAULT_RESTORE) | FAULT_BIT(FAULT_UNCLEAN) |
                                         FAULT_BIT(FAULT_ROT) | FAULT_BIT(FAULT_AMBUSH) | FAULT_BIT(FAULT_CALENDAR);

static uint64_t excluded_faults(const struct cluster *cluster)
{
    uint64_t excluded = cluster->is_flushed_later ? faults_of_media & ~FAULT_BIT(FAULT_POWER) : 0;
    FEATURE_FOR_EACH (cluster, feature, excluded_faults) excluded |= feature->excluded_faults;
    if (!cluster->has_coordinator) excluded |= FAULT_BIT(FAULT_USURP);
    if (!cluster_has(cluster, WITH(TRANSACTIONS) | WITH(SHARES))) excluded |= FAULT_BIT(FAULT_AMBUSH);
    if (!cluster_has(cluster, WITH(PRODUCERS))) excluded |= FAULT_BIT(FAULT_RECREATE) | FAULT_BIT(FAULT_UNCLEAN);
    return excluded;
}

/* A seed has a half, a quarter or an eighth of the kinds: with few, the same ones meet often. */
void faults_draw(struct cluster *cluster)
{
    struct prng *prng = &cluster->fault_schedule;
    uint64_t enabled = cluster->options->faults;
    *prng = sim_prng(cluster->sim, "fault schedule");
    cluster->faults = sim_prng(cluster->sim, "faults");
    cluster->is_flushed_later = cluster_has(cluster, WITH(OS_FLUSH)) && !(enabled & faults_of_media);
    cluster->workload.may_lower_counters = cluster->is_flushed_later;
    for (const uint64_t one_in = UINT64_C(2) << prng_below(prng, 3); enabled == 0;) {
        for (int fault = 0; fault < FAULT_COUNT; fault++)
            enabled |= prng_chance(prng, 1, fault == FAULT_AMBUSH ? 2 : one_in) ? FAULT_BIT(fault) : 0;
        enabled &= ~excluded_faults(cluster);
        if (cluster->is_flushed_later && enabled & FAULT_BIT(FAULT_POWER)) enabled &= ~faults_that_kill;
    }
    for (int fault = 0; fault < FAULT_COUNT; fault++) cluster->is_enabled[fault] = enabled >> fault & 1;
    cluster->fault_mean_us = prng_range(prng, 100, 1500) * SIM_MS;
    cluster->next_fault_at = faults_later(cluster, 500, 3000);
}

bool faults_allow(struct cluster *cluster, const char *name) { return seed_allows(cluster->run, name, &cluster->faults); }

void faults_tell(struct cluster *cluster, const char *what, const struct cluster_node *node)
{
    seed_tell(cluster->run, "%s%s%s at %lld ms", what, node ? " " : "", node ? sim_node_host(node->node) : "",
              (long long)now_us(cluster) / SIM_MS);
}

void faults_count(enum fault fault, const struct cluster_node *node)
{
    const uint64_t without_target = FAULT_BIT(FAULT_POWER_ALL) | FAULT_BIT(FAULT_SPLIT) | FAULT_BIT(FAULT_SLOW) |
                                    FAULT_BIT(FAULT_RECREATE) | FAULT_BIT(FAULT_AMNESIA) | FAULT_BIT(FAULT_UNCLEAN) |
                                    FAULT_BIT(FAULT_TRIM) | FAULT_BIT(FAULT_SETTING) | FAULT_BIT(FAULT_USURP);
    node->cluster->fault_counts[fault]++;
    faults_tell(node->cluster, fault_name(fault), without_target >> fault & 1 ? NULL : node);
}

/* Some kinds need a rare state, so that only many seeds are sure to have them. */
static uint64_t seeds_for_fault(enum fault fault)
{
    if (fault == FAULT_RESTORE || fault == FAULT_UNCLEAN) return 300;
    return fault == FAULT_ROT || fault == FAULT_AMNESIA || fault == FAULT_POWER_ALL ? 60 : 20;
}

/* Each kind that seeds draw must happen. A forced mix may lack the state that a kind needs, but it must have some fault. */
void faults_report(const struct cluster *cluster)
{
    uint64_t total = 0, total_seeds_min = UINT64_MAX;
    if (cluster->options->is_calm) return;
    for (int fault = 0; fault < FAULT_COUNT; fault++) {
        const uint64_t seeds_min = seeds_for_fault((enum fault)fault);
        if (!cluster->is_enabled[fault]) continue;
        seed_count(cluster->run, fault_name((enum fault)fault), cluster->fault_counts[fault], seeds_min);
        total += cluster->fault_counts[fault];
        if (seeds_min < total_seeds_min) total_seeds_min = seeds_min;
    }
    seed_count_work(cluster->run, "faults", total, total_seeds_min);
}

/* ---- targets ------------------------------------------------------------------------------------------------------- */

/* The leader of the quorum more often than its share: what happens to it matters most. */
struct cluster_node *faults_draw_target(struct cluster *cluster)
{
    struct cluster_node *any = &cluster->nodes[prng_below(&cluster->faults, cluster->node_count)];
    if (!prng_chance(&cluster->faults, 1, 3)) return any;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        if (sim_node_is_running(node->node) && node->controller && controller_node_is_leader(node->controller)) return node;
    }
    return any;
}

static uint64_t everybody(const struct cluster *cluster)
{
    return (UINT64_C(1) << (cluster->node_count + cluster->workload.client_count)) - 1;
}

/* ---- kinds --------------------------------------------------------------------------------------------------------- */

void faults_crash(struct cluster_node *node, enum sim_crash how)
{
    if (!sim_node_is_running(node->node)) return;
    sim_node_crash(node->node, how);
    if (node->cluster->is_enabled[FAULT_RESTORE] && !sim_disk_has_copy(node->node)) sim_disk_keep_copy(node->node);
    checker_on_crash(&node->cluster->checker, node->index, how == SIM_CRASH_POWER);
    node->was_running = false;
    node->controller = NULL;
    node->broker = NULL;
    node->restart_at = faults_later(node->cluster, 20, 3000);
}

static void make_space(struct cluster_node *node)
{
    sim_disk_set_capacity(node->node, INT64_MAX);
    node->undo_full_at = 0;
}

/* A partition that is created while its other brokers are fenced has one replica that counts, as in Kafka. If that one is lost, waiting for
 * an unclean election is right. */
static bool was_alone_at_a_creation(const struct cluster_node *node)
{
    const struct image *image = cluster_newest_image(node->cluster);
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; image && (topic = image_next_topic(image, &at)) != NULL;)
        for (const struct image_partition *p = topic->partitions; p < topic->partitions + topic->partition_count; p++)
            if (p->partition_epoch == 0 && p->replica_count > 1 && image_isr(p).count == 1 && p->leader == (int32_t)node->index)
                return true;
    return false;
}

bool faults_may_lose_disk(const struct cluster_node *node)
{
    bool is_only_voter = cluster_is_voter(node) && node->cluster->workload.voter_count == 1;
    /* A topic may have been undeleted with one copy. Without that one, staying offline is right. */
    if (sim_mark_count(node->cluster->sim, "a broker dropped the logs of a deleted topic") > 0 || was_alone_at_a_creation(node))
        return false;
    return !node->cluster->has_lost_disk && !is_only_voter && !node->may_end;
}

void faults_empty_disk(struct cluster_node *node)
{
    sim_disk_wipe(node->node);
    make_space(node);
    checker_on_wipe(&node->cluster->checker, node->index);
}

void faults_wipe(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    ASSERT(faults_may_lose_disk(node));
    faults_crash(node, SIM_CRASH_POWER);
    faults_empty_disk(node);
    cluster->has_lost_disk = true;
}

/* With log.flush.policy=os a power cut may take acknowledged records from the node. So it counts as the run's one lost disk. */
static bool cut_power(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    if (!sim_node_is_running(node->node) || (cluster->is_flushed_later && !faults_may_lose_disk(node))) return false;
    faults_crash(node, SIM_CRASH_POWER);
    if (!cluster->is_flushed_later) return true;
    checker_on_lost_records(&cluster->checker, node->index);
    return cluster->has_lost_disk = true;
}

void faults_isolate(const struct cluster_node *node, bool in, bool out, bool from_clients)
{
    struct cluster *cluster = node->cluster;
    uint64_t others = everybody(cluster) & ~(UINT64_C(1) << node->index);
    if (!from_clients) others &= (UINT64_C(1) << cluster->node_count) - 1;
    for (uint32_t i = 0; i < cluster->node_count + cluster->workload.client_count; i++) {
        if (!(others >> i & 1)) continue;
        const struct sim_node *other =
            i < cluster->node_count ? cluster->nodes[i].node : cluster->workload.client_nodes[i - cluster->node_count];
        if (in) sim_net_block(cluster->sim, other, node->node);
        if (out) sim_net_block(cluster->sim, node->node, other);
    }
}

static void isolate(const struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    bool in = prng_chance(&cluster->faults, 2, 3), out = !in || prng_chance(&cluster->faults, 2, 3);
    /* Sometimes the clients still reach it: it must not acknowledge what the others do not have. */
    faults_isolate(node, in, out, prng_chance(&cluster->faults, 1, 2));
    cluster->undo_network_at = faults_later(cluster, 50, 2 * cluster->session_timeout_ms);
}

static void split(struct cluster *cluster)
{
    uint64_t side = prng_next(&cluster->faults) & everybody(cluster);
    sim_net_partition(cluster->sim, side, everybody(cluster) & ~side);
    cluster->undo_network_at = faults_later(cluster, 50, 2 * cluster->session_timeout_ms);
}

/* A node that has moved loses its connections. For a while, some DNS caches may still give its old address, where another node is now. */
static void cut_connections(const struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    sim_net_cut(cluster->sim, node->node, NULL);
    if (!prng_chance(&cluster->faults, 1, 4)) return;
    struct sim_node *reached = cluster->nodes[prng_below(&cluster->faults, cluster->node_count)].node;
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (prng_chance(&cluster->faults, 1, 2)) sim_net_misdirect(cluster->nodes[i].node, node->node, reached);
    cluster->undo_network_at = faults_later(cluster, 50, 2 * cluster->session_timeout_ms);
}

static void slow_down(struct cluster *cluster)
{
    sim_net_set_delay(cluster->sim, prng_range(&cluster->faults, 0, 20) * SIM_MS, prng_range(&cluster->faults, 1, 20) * SIM_MS);
    cluster->undo_network_at = faults_later(cluster, 100, 3000);
}

/* One that does not run may have an empty disk, and nobody can begin without space. */
void faults_fill_disk(struct cluster_node *node, int64_t until_us)
{
    if (!sim_node_is_running(node->node)) return;
    int64_t room = prng_range(&node->cluster->faults, 0, 4000);
    sim_disk_copy_on_write(node->node, room % 2);
    sim_disk_set_capacity(node->node, sim_disk_used(node->node) + room);
    node->undo_full_at = until_us;
    node->cluster->checker.has_full_disk = true;
}

/* Equal nodes fill up together, and nobody is there to tidy up. */
static void fill_disks(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    int64_t until_us = prng_chance(&cluster->faults, 1, 3) ? INT64_MAX : faults_later(cluster, 100, 3000);
    bool is_one = prng_chance(&cluster->faults, 2, 3);
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (!is_one || &cluster->nodes[i] == node) faults_fill_disk(&cluster->nodes[i], until_us);
}

static void pause_node(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    sim_node_pause(node->node);
    int64_t most_ms = prng_chance(&cluster->faults, 1, 3) ? 3 * cluster->session_timeout_ms : 500;
    bool is_long = prng_chance(&cluster->faults, 1, 10);
    node->undo_pause_at = is_long ? faults_later(cluster, FLUSH_STALL_MS, FLUSH_STALL_MS + 5000) : faults_later(cluster, 10, most_ms);
}

/* A long stall outlasts log.flush.stall.ms. Half of those hit all nodes, as shared storage does. */
static void stall_disks(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    const bool is_long = prng_chance(&cluster->faults, 1, 6), is_shared = is_long && prng_chance(&cluster->faults, 1, 2);
    const int64_t until_us = is_long ? faults_later(cluster, FLUSH_STALL_MS + 500, FLUSH_STALL_MS + 4000) : faults_later(cluster, 10, 2000);
    for (struct cluster_node *each = cluster->nodes; each < cluster->nodes + cluster->node_count; each++)
        if (each == node || is_shared) sim_disk_stall_commits(each->node, until_us);
}

static bool spoil_clock(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    if (node->undo_clock_at) return false;
    node->is_clock_stopped = prng_chance(&cluster->faults, 1, 5);
    if (!node->is_clock_stopped) {
        if (prng_chance(&cluster->faults, 1, 2)) faults_crash(node, SIM_CRASH_PROCESS);
        node->clock_error_ms = prng_range(&cluster->faults, -60, 60) * DAY_MS;
        sim_node_shift_wall_clock(node->node, node->clock_error_ms);
    }
    node->undo_clock_at = faults_later(cluster, 100, 8000);
    return true;
}

static void mend_clock(struct cluster_node *node)
{
    sim_node_shift_wall_clock(node->node, -node->clock_error_ms);
    node->clock_error_ms = node->undo_clock_at = 0;
    node->is_clock_stopped = false;
}

/* It goes on, and nobody counts on what it holds until it has registered anew: one copy may be all that is left meanwhile. */
static bool unregister(const struct cluster_node *node)
{
    if (!faults_may_lose_disk(node) || !cluster_is_broker(node)) return false;
    node->cluster->has_lost_disk = true;
    node->cluster->workload.unregisters = (int32_t)node->index;
    return true;
}

/* A broker that goes on with its other directories proves at its next start what the failed one holds. One that has to begin without it
 * proves nothing, and may have had the last copy. Until then the others alone hold what it held: no disk may be lost any more. */
static bool may_fail_disk(const struct cluster_node *node)
{
    bool has_begun = !node->broker || broker_node_is_active(node->broker);
    if (!sim_node_is_running(node->node) || (!has_begun && node->cluster->directory_count > 1)) return false;
    node->cluster->has_lost_disk |= node->cluster->directory_count > 1;
    return true;
}

static bool inject(struct cluster_node *node, enum fault fault)
{
    struct cluster *cluster = node->cluster;
    bool is_running = sim_node_is_running(node->node);
    switch (fault) {
    case FAULT_KILL: faults_crash(node, SIM_CRASH_PROCESS); return is_running;
    case FAULT_POWER: return cut_power(node);
    case FAULT_POWER_ALL:
        for (uint32_t i = 0; i < cluster->node_count; i++) faults_crash(&cluster->nodes[i], SIM_CRASH_POWER);
        return true;
    case FAULT_STOP:
        if (is_running) cluster_stop_node(node);
        return is_running;
    case FAULT_PAUSE:
        if (!is_running || node->undo_pause_at) return false;
        pause_node(node);
        return true;
    case FAULT_ISOLATE: isolate(node); return true;
    case FAULT_SPLIT: split(cluster); return true;
    case FAULT_CUT: cut_connections(node); return is_running;
    case FAULT_SLOW: slow_down(cluster); return true;
    case FAULT_STALL: stall_disks(node); return is_running;
    case FAULT_EIO:
        if (!may_fail_disk(node)) return false;
        sim_disk_fail_commits(node->node, 1);
        checker_on_lost_cache(&cluster->checker, node->index); /* recovery does not trust the pages of a failed flush */
        return node->has_bad_disk = true;
    case FAULT_EIO_READ:
        if (!may_fail_disk(node)) return false;
        sim_disk_fail_reads(node->node, prng_chance(&cluster->faults, 1, 3) ? UINT32_MAX : (uint32_t)prng_range(&cluster->faults, 1, 5));
        return node->has_bad_disk = true;
    case FAULT_EIO_WRITE:
        if (!may_fail_disk(node)) return false;
        sim_disk_fail_writes(node->node, (uint32_t)prng_range(&cluster->faults, 1, 5));
        return node->has_bad_disk = true;
    case FAULT_FULL: fill_disks(node); return true;
    case FAULT_CLOCK: sim_node_shift_wall_clock(node->node, prng_range(&cluster->faults, -300000, 300000)); return true;
    case FAULT_CALENDAR: return spoil_clock(node);
    case FAULT_DRIFT: sim_node_set_clock_drift(node->node, prng_range(&cluster->faults, -DRIFT_MAX, DRIFT_MAX)); return true;
    case FAULT_WIPE:
        if (!faults_may_lose_disk(node) || !is_running) return false;
        faults_wipe(node);
        return true;
    case FAULT_RECREATE:
        return workload_recreate(&cluster->workload, (uint32_t)prng_below(&cluster->faults, cluster->workload.topic_count));
    case FAULT_VOTE: return false; /* faults_on_event() sees its moment */
    case FAULT_AMNESIA: return plot_amnesia(cluster);
    case FAULT_DEPOSE: return plot_depose(node);
    case FAULT_UNCLEAN: return plot_unclean(cluster);
    case FAULT_RESTORE: return plot_restore(node);
    case FAULT_USURP: return plot_usurp(node);
    case FAULT_AMBUSH: return false; /* plot_on_request() sees its moment */
    case FAULT_TRIM:
        return workload_trim(&cluster->workload, (uint32_t)prng_below(&cluster->faults, cluster->workload.partition_count),
                             &cluster->faults);
    case FAULT_SETTING: cluster->workload.wants_change = true; return true;
    case FAULT_UNREGISTER: return unregister(node);
    case FAULT_ROT: return rot_inject(node);
    case FAULT_COUNT: break;
    }
    UNREACHABLE();
}

/* ---- in time ------------------------------------------------------------------------------------------------------- */

static void undo_slow_disk(struct cluster_node *node)
{
    sim_disk_set_commit_latency(node->node, 100, 300);
    node->undo_slow_disk_at = 0;
}

static void repair_disk(struct cluster_node *node)
{
    sim_disk_fail_commits(node->node, 0);
    sim_disk_fail_reads(node->node, 0);
    sim_disk_fail_writes(node->node, 0);
}

static void on_ended(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    /* A start that finds a flipped bit must write that down before it goes on. */
    bool is_rotten_and_full = cluster->checker.nodes[node->index].has_rot && node->undo_full_at;
    /* A start must also write the records that only the journal has, to their log or aside (broker/storage/disks/DESIGN.md). */
    bool cannot_replay = node->undo_full_at && (strstr(node->ended_by, "lacks records that the journal has, and there is no space") ||
                                                strstr(node->ended_by, "cannot be set aside: no space"));
    if (!node->is_stopping && !node->may_end && !node->has_bad_disk && !node->has_changed_files && !is_rotten_and_full && !cannot_replay)
        verdict_fail(&cluster->verdict, "N-END", "node %u ended, and its disk was well: %s", node->index, node->ended_by);
    checker_on_crash(&cluster->checker, node->index, false);
    node->controller = NULL;
    node->broker = NULL;
    node->restart_at = faults_later(cluster, 20, 1000);
}

static void supervise(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    int64_t now = now_us(cluster);
    bool is_running = sim_node_is_running(node->node);
    if (!is_running && node->was_running) on_ended(node);
    node->was_running = is_running;
    if (!is_running && now >= node->restart_at && !node->is_held_down && !cluster_is_absent(node)) {
        repair_disk(node);
        node->has_bad_disk = false;
        sim_node_start(node->node);
        node->was_running = true;
    }
    if (node->undo_pause_at && now >= node->undo_pause_at) {
        sim_node_resume(node->node);
        node->undo_pause_at = 0;
    }
    if (node->undo_full_at && now >= node->undo_full_at) make_space(node);
    if (node->is_clock_stopped) {
        sim_node_shift_wall_clock(node->node, -TICK_MS);
        node->clock_error_ms -= TICK_MS;
    }
    if (node->undo_clock_at && now >= node->undo_clock_at) mend_clock(node);
    if (node->undo_slow_disk_at && now >= node->undo_slow_disk_at) undo_slow_disk(node);
}

static void undo_network(struct cluster *cluster)
{
    sim_net_heal(cluster->sim);
    sim_net_set_delay(cluster->sim, 50, 100);
    cluster->undo_network_at = 0;
}

void faults_tick(struct cluster *cluster)
{
    int64_t now = now_us(cluster);
    for (uint32_t i = 0; i < cluster->node_count; i++) supervise(&cluster->nodes[i]);
    if (cluster->undo_network_at && now >= cluster->undo_network_at) undo_network(cluster);
    if (cluster->injects && cluster->is_enabled[FAULT_USURP]) plot_handover(cluster);
    if (!cluster->injects || now < cluster->next_fault_at || now < cluster->quiet_until) return;
    struct prng *schedule = &cluster->fault_schedule;
    enum fault fault = (enum fault)prng_below(schedule, FAULT_COUNT);
    while (!cluster->is_enabled[fault]) fault = (enum fault)prng_below(schedule, FAULT_COUNT);
    if (fault == FAULT_POWER_ALL && !prng_chance(schedule, 1, 4)) return;
    cluster->next_fault_at = now + prng_range(schedule, 0, 2 * cluster->fault_mean_us);
    if (fault == FAULT_VOTE || fault == FAULT_AMBUSH || !faults_allow(cluster, fault_name(fault))) return;
    struct cluster_node *node = faults_draw_target(cluster);
    cluster->txns.has_clock_jumped |= fault == FAULT_CLOCK || fault == FAULT_CALENDAR;
    if (inject(node, fault)) faults_count(fault, node);
}

void faults_heal(struct cluster *cluster)
{
    cluster->injects = false;
    undo_network(cluster);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        sim_disk_stall_commits(node->node, 0);
        make_space(node);
        undo_slow_disk(node);
        if (node->undo_clock_at) mend_clock(node);
        if (node->undo_pause_at) node->undo_pause_at = now_us(cluster);
        /* Sectors that cannot be read stay so for this process: it must say so itself. */
        sim_disk_fail_commits(node->node, 0);
        sim_disk_fail_writes(node->node, 0);
        /* A directory that has failed comes back with its process. So does a disk that reads nothing, on which no flip can be found. */
        if (node->has_bad_disk && (cluster->directory_count > 1 || cluster->checker.nodes[i].has_rot))
            faults_crash(node, SIM_CRASH_PROCESS);
        node->restart_at = now_us(cluster);
    }
}
