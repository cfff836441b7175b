/* The features that only change settings. The clients and checks of all others must hold with them. */
#include "tests/sim/cluster/cluster.h"

static void draw_disks(struct cluster *cluster, struct prng *prng)
{
    cluster->directory_count = (uint32_t)prng_range(prng, 2, CLUSTER_DIRECTORIES_MAX);
}
const struct sim_feature with_disks = {"disks", 33, .draw = draw_disks};

static void look_for_recorded_losses(struct cluster *cluster, const struct checker_view *, const struct image *newest)
{
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; newest && cluster->workload.may_lower_counters && (topic = image_next_topic(newest, &at));)
        cluster->workload.has_lowered_counters |= topic->losses != NULL;
}
/* faults_draw() leaves out the faults that this policy does not survive. */
const struct sim_feature with_os_flush = {"os-flush", .percent = 12, .look = look_for_recorded_losses};

/* Flushes are small here. With a limit of a few batches, logs go back and forth between direct writes and the journal. */
static void override_direct(const struct cluster_node *node, struct config *config)
{
    sim_disk_keep_reservations(node->node);
    config->values[CONFIG_LOG_FLUSH_DIRECT_MIN_BYTES].number = node->cluster->session_timeout_ms % 3 == 0 ? 150 : 1;
}
const struct sim_feature with_direct = {"direct", 33, .override = override_direct};

/* New journals are prepared, frames wait for more batches, and the journal's limit follows the disk. A slow-down ends with a fast disk. */
static void slow_down_disk(const struct cluster_node *node, struct config *)
{
    sim_disk_keep_reservations(node->node);
    sim_disk_set_commit_latency(node->node, 1000, 1500);
}
const struct sim_feature with_slow_disks = {"slow-disks", 15, .override = slow_down_disk};

static void reserve_descriptors(const struct cluster_node *node, struct config *)
{
    sim_disk_reserve_descriptors(node->node, 8 + (uint32_t)(node->cluster->session_timeout_ms % 13));
}
const struct sim_feature with_few_descriptors = {"few-descriptors", 10, .override = reserve_descriptors};

/* Some seeds move a replica there and back before its broker knows of it. */
static void draw_moves(struct cluster *cluster, struct prng *prng)
{
    const bool is_restless = prng_chance(prng, 1, cluster->is_enabled[FAULT_RECREATE] || cluster_has(cluster, WITH(GROUP)) ? 2 : 8);
    cluster->workload.move_us = prng_range(prng, 300, 3000) * SIM_MS / (is_restless ? 15 : 1);
}
const struct sim_feature with_moves = {"moves", 50, .draw = draw_moves};

static void draw_compaction(struct cluster *cluster, struct prng *prng)
{
    struct workload *workload = &cluster->workload;
    workload->topics[prng_chance(prng, 1, 3) ? 0 : prng_below(prng, workload->topic_count)].is_compacted = true;
    cluster->without_cleaner = 0;
    cluster->segment_bytes = prng_range(prng, 1200, 8000);
}

static void report_compaction(struct cluster *cluster, struct seed_run *run)
{
    seed_count_work(run, "logs compacted", sim_mark_count(cluster->sim, "a log was compacted"), 4);
}
const struct sim_feature with_compaction = {"compaction", 33, .draw = draw_compaction, .report = report_compaction};

static void draw_retention(struct cluster *cluster, struct prng *prng)
{
    struct workload_topic *topic = &cluster->workload.topics[prng_below(prng, cluster->workload.topic_count)];
    if (topic->is_unclean) return;
    topic->retention_ms = (int32_t)prng_range(prng, 1000, 5000);
    cluster->segment_bytes = prng_range(prng, 1200, 8000);
}
const struct sim_feature with_retention = {"retention", 20, .draw = draw_retention};

/* disk.priority. To the clients and checkers, what a full disk trims has expired. */
static void draw_priorities(struct cluster *cluster, struct prng *prng)
{
    struct workload_topic *topic = &cluster->workload.topics[prng_below(prng, cluster->workload.topic_count)];
    topic->is_trimmable = !topic->is_unclean && !topic->is_compacted && prng_chance(prng, 2, 3);
    topic->has_low_priority = !topic->is_trimmable;
    if (topic->is_trimmable && topic->retention_ms == 0) topic->retention_ms = 3600 * 1000;
    cluster->segment_bytes = prng_range(prng, 1200, 8000);
}

static void report_priorities(struct cluster *cluster, struct seed_run *run)
{
    if (cluster->fault_counts[FAULT_FULL] > 0) seed_count(run, "logs trimmed for lack of space", cluster->checker.trims, 50);
}
const struct sim_feature with_priorities = {"priorities", 20, .draw = draw_priorities, .report = report_priorities};

/* A large batch must fit into a segment, which it would not if a setting made the broker use another codec. */
static void draw_compression(struct cluster *cluster, struct prng *prng)
{
    cluster->workload.compresses = true;
    cluster->workload.has_large_batches = !cluster->is_enabled[FAULT_SETTING] && !cluster->workload.shares && prng_chance(prng, 1, 2);
}
const struct sim_feature with_compression = {"compression", 12, .draw = draw_compression};
