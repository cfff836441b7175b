/* What a seed draws before its cluster starts. Each part has a stream of random numbers of its own, so leaving one out shifts no other. */
#include "tests/sim/cluster/cluster.h"

#include "common/checked.h"
#include "tests/sim/kernel/sim_internal.h"

#include <stdio.h>

#define FEATURE_PERCENT_MAX 80

const struct sim_feature *const SIM_FEATURES[SIM_FEATURE_COUNT] = {
#define SIM_FEATURE(id, variable) &(variable),
#include "tests/sim/features/features.def"
#undef SIM_FEATURE
};

static uint64_t draw_feature_set(const struct cluster *cluster)
{
    const struct cluster_options *options = cluster->options;
    uint64_t set = options->with;
    for (int i = 0; i < SIM_FEATURE_COUNT; i++) {
        const struct sim_feature *feature = SIM_FEATURES[i];
        struct prng prng = sim_prng(cluster->sim, feature->name);
        const int64_t percent = min_i64(feature->percent * options->feature_percent / 100, FEATURE_PERCENT_MAX);
        const bool is_possible =
            !(options->without >> i & 1) && !(feature->excluded & options->with) && !(feature->excluded_faults & options->faults);
        if (is_possible && prng_chance(&prng, (uint64_t)percent, 100)) set |= UINT64_C(1) << i;
    }
    for (int i = 0; i < SIM_FEATURE_COUNT; i++)
        if (set >> i & 1) set &= ~SIM_FEATURES[i]->excluded;
    if (options->shape.node_count && options->shape.node_count - options->shape.first_broker < 4) set &= ~WITH(NODES);
    return options->is_calm ? set & ~WITH(LIVENESS) : set;
}

static void draw_shape(struct cluster *cluster, bool needs_three_brokers, bool needs_four)
{
    static const struct cluster_shape with_four_brokers[] = {{4, 3, 0}, {4, 4, 0}, {4, 3, 0}, {4, 4, 0}, {5, 5, 0}, {4, 1, 0}, {6, 3, 2}};
    static const struct cluster_shape shapes[] = {{5, 5, 0}, {5, 3, 0}, {6, 3, 3}, {3, 1, 0}, {5, 5, 0}, {5, 3, 3}};
    struct workload *workload = &cluster->workload;
    struct prng prng = sim_prng(cluster->sim, "shape");
    struct cluster_shape shape = shapes[prng_below(&prng, sizeof shapes / sizeof *shapes)];
    if (prng_chance(&prng, 3, 5) || (needs_three_brokers && shape.node_count - shape.first_broker < 3))
        shape = (struct cluster_shape){3, 3, 0};
    if (needs_four) shape = with_four_brokers[prng_below(&prng, sizeof with_four_brokers / sizeof *with_four_brokers)];
    if (cluster->options->shape.node_count) shape = cluster->options->shape;
    workload->node_count = cluster->node_count = shape.node_count;
    workload->voter_count = shape.voter_count;
    workload->first_broker = shape.first_broker;
    for (uint32_t i = 0; i < WORKLOAD_NODES_MAX; i++) (void)snprintf(workload->hosts[i], sizeof workload->hosts[i], "node%u", i);
    seed_tell(cluster->run, "%u nodes (%u voters, %u brokers)", shape.node_count, shape.voter_count, shape.node_count - shape.first_broker);
}

static void draw_features_and_shape(struct cluster *cluster)
{
    const uint64_t drawn = draw_feature_set(cluster);
    bool needs_three_brokers = false;
    for (int i = 0, count = 0; i < SIM_FEATURE_COUNT; i++) {
        const struct sim_feature *feature = SIM_FEATURES[i];
        const bool is_drawn = drawn >> i & 1;
        const bool is_only_load = i == SIM_FEATURE_PRODUCERS && !cluster_has(cluster, WITH(TRANSACTIONS) | WITH(GROUP) | WITH(SHARES));
        needs_three_brokers |= is_drawn && feature->has_coordinator;
        if (!is_only_load && (!is_drawn || !seed_allows(cluster->run, feature->name, NULL))) continue;
        seed_tell(cluster->run, "%s", feature->name);
        cluster->features |= UINT64_C(1) << i;
        cluster->active[count++] = feature;
        cluster->states[i] = sim_alloc(feature->state_size);
        cluster->has_coordinator |= feature->has_coordinator;
    }
    draw_shape(cluster, needs_three_brokers, drawn & WITH(NODES));
}

static void draw_node_settings(struct cluster *cluster, struct prng *prng)
{
    cluster->session_timeout_ms = prng_range(prng, 1000, 4000);
    cluster->lag_max_ms = prng_range(prng, 500, 3000);
    cluster->segment_bytes = prng_chance(prng, 1, 2) ? prng_range(prng, 1000, 20000) : 1 << 20;
    cluster->snapshot_log_bytes = prng_chance(prng, 1, 2) ? 2000 : 1 << 20;
    cluster->rebalance_interval_ms = 2000;
    cluster->directory_count = 1;
    /* The journal is small, so that it wraps and fills, and that some appends go past it. */
    cluster->journal_bytes = prng_chance(prng, 1, 8) ? 0 : INT64_C(32768) << prng_below(prng, 4);
    cluster->journal_append_max = prng_chance(prng, 1, 2) ? prng_range(prng, 100, 1000) : 65536;
    cluster->cleaner_bytes = INT64_C(1024) << prng_below(prng, 4);
    if (prng_chance(prng, 2, 3)) cluster->without_cleaner = prng_below(prng, 256);
}

static void draw_client_settings(struct cluster *cluster, struct prng *prng)
{
    struct workload *workload = &cluster->workload;
    /* A request that names a topic may come late, and hit the next one of that name: Kafka's own weakness, not ours to find. */
    const bool needs_ids = cluster->is_enabled[FAULT_RECREATE];
    workload->port = CLIENT_PORT;
    workload->unregisters = WORKLOAD_NOBODY;
    workload->client_count = (uint32_t)prng_range(prng, 1, 2);
    workload->window = (uint32_t)prng_range(prng, 1, PRODUCER_WINDOW_MAX);
    workload->produce_version = (int16_t)prng_range(prng, needs_ids ? 13 : 9, 13);
    workload->fetch_version = (int16_t)prng_range(prng, needs_ids ? 13 : 11, 17);
    workload->metadata_version = (int16_t)prng_range(prng, 10, 13);
    workload->fetches_beside_writes = prng_chance(prng, 1, 2) && !cluster->has_coordinator;
}

void cluster_draw(struct cluster *cluster)
{
    struct workload *workload = &cluster->workload;
    struct prng prng = sim_prng(cluster->sim, "cluster");
    draw_features_and_shape(cluster);
    faults_draw(cluster);
    draw_node_settings(cluster, &prng);
    draw_client_settings(cluster, &prng);
    FEATURE_FOR_EACH (cluster, feature, draw) {
        struct prng own = sim_prng(cluster->sim, feature->name);
        (void)prng_next(&own); /* has decided that the feature is on */
        feature->draw(cluster, &own);
    }
    if (cluster->is_enabled[FAULT_ROT] && (cluster->options->faults || prng_chance(&prng, 1, 2)))
        cluster->segment_bytes = prng_range(&prng, 1200, 4000);
    workload->directories = cluster_directories;
    workload->directory_count = cluster->directory_count;
    for (struct workload_topic *topic = workload->topics; topic < workload->topics + workload->topic_count; topic++) {
        /* The delay ends within the run, so that purges and the removal of delayed segments meet faults, too. */
        if (!topic->is_undeletable && prng_chance(&prng, 2, 3)) topic->delete_delay_ms = (int32_t)prng_range(&prng, 10, 3000);
        topic->is_tailed |= prng_chance(&prng, 1, 3);
        cluster->has_lost_disk |= topic->min_insync < 2; /* one replica may be all that there is */
    }
}
