/* Nodes with several shards. Each start may ask for another number, and the shards of a node fall behind each other. */
#include "common/array.h"
#include "tests/sim/cluster/faults_internal.h"

/* Mostly few, because each shard costs the run as much as a broker. */
static const int64_t COUNTS[] = {1, 1, 2, 2, 2, 3, 3, CLUSTER_SHARDS_MAX};

static void draw_shards(struct cluster *cluster, struct prng *prng) { cluster->shard_draws = *prng; }

/* After a change a node can vouch only for the partitions that it knew. While it counts as active, a new topic may get it as the only
 * replica in sync, and then rightly waits for an unclean election (broker/server/DESIGN.md). */
static void configure_shards(const struct cluster_node *node, struct config *config)
{
    struct cluster *cluster = node->cluster;
    const struct image *image = node->has_stopped_in_order ? cluster_newest_image(cluster) : NULL;
    const int64_t drawn = COUNTS[prng_below(&cluster->shard_draws, ARRAY_COUNT(COUNTS))];
    const struct image_broker *broker =
        image && image->index >= cluster->checker.truth_index ? image_broker_get(image, (int32_t)node->index) : NULL;
    if (!node->has_stopped_in_order || (broker && !image_broker_is_active(broker))) cluster->nodes[node->index].configured_shards = drawn;
    config->values[CONFIG_NUM_SHARDS].number = node->configured_shards;
}

/* Mostly for as long as a scheduler would hold a thread up. */
static void hold_up_a_shard(struct cluster *cluster)
{
    struct prng *prng = &cluster->shard_draws;
    const struct cluster_node *node = &cluster->nodes[prng_below(prng, cluster->node_count)];
    if (!cluster->injects || !sim_node_is_running(node->node) || node->shard_count < 2 || !prng_chance(prng, 1, 5)) return;
    const bool is_long = cluster->is_enabled[FAULT_PAUSE] && prng_chance(prng, 1, 50) && faults_allow(cluster, "pause-shard");
    if (is_long) faults_tell(cluster, "pause-shard", node);
    const int64_t duration_us = prng_range(prng, 0, (is_long ? 2 * cluster->session_timeout_ms : 10) * SIM_MS);
    sim_env_hold_up(node->shard_envs[prng_below(prng, node->shard_count)], duration_us);
}

const struct sim_feature with_shards = {"shards", 33, .draw = draw_shards, .override = configure_shards, .tick = hold_up_a_shard};
