/* A feature is one thing that a seed can switch on: a kind of client, a setting, or something that an operator does. It brings its own
 * checks, which hold beside those of all other features. To add one, define it and list it in features.def. */
#ifndef SKIFF_TESTS_SIM_FEATURES_FEATURE_H
#define SKIFF_TESTS_SIM_FEATURES_FEATURE_H

#include "common/config/config.h"
#include "controller/metadata/features.h"
#include "tests/sim/checkers/checker.h"

struct client;
struct cluster;
struct cluster_node;
struct raft_node_config;

enum sim_feature_id {
#define SIM_FEATURE(id, variable) SIM_FEATURE_##id,
#include "tests/sim/features/features.def"
#undef SIM_FEATURE
    SIM_FEATURE_COUNT
};
#define WITH(id) (UINT64_C(1) << SIM_FEATURE_##id)

/* Each hook is optional. */
struct sim_feature {
    const char *name;
    uint32_t percent;         /* of the seeds have it */
    uint64_t excluded;        /* the features, and ... */
    uint64_t excluded_faults; /* ... the faults, with which the product does not promise what it checks */
    bool has_coordinator;     /* it needs an internal topic, and so three brokers and min.insync.replicas=2 */
    size_t state_size;        /* of cluster_state() */

    /* Before any node starts. The features and the kinds of faults are known. */
    void (*draw)(struct cluster *cluster, struct prng *prng);
    /* At each start of a node: before its config is checked, and afterwards, for values that no user may set. */
    void (*configure)(const struct cluster_node *node, struct config *config);
    void (*override)(const struct cluster_node *node, struct config *config);
    /* And just before it opens its metadata log. */
    void (*before_quorum)(const struct cluster_node *node, struct raft_node_config *raft);
    /* In the process of each client, when it has connected. */
    void (*begin_client)(struct cluster *cluster, struct client *client);
    /* Whether the faults may begin. */
    bool (*is_ready)(struct cluster *cluster);

    /* Every TICK_MS, and after each event of a node. `newest` is cluster_newest_image(). */
    void (*tick)(struct cluster *cluster);
    void (*look)(struct cluster *cluster, const struct checker_view *view, const struct image *newest);
    /* An operator's work, while faults are injected. It runs the simulation until it is over. */
    void (*operate)(struct cluster *cluster);
    /* Whether its clients have finished work that they began after `since_us`. N-LIVE demands that while a fault lasts. */
    bool (*has_progressed)(struct cluster *cluster, int64_t since_us);

    /* When the faults are over. The last two may run the simulation: first all read, then the logs are compared, then all finish. */
    bool (*is_settled)(struct cluster *cluster);
    void (*read)(struct cluster *cluster);
    void (*finish)(struct cluster *cluster);
    /* Also after a failure: calls seed_count(), and frees its memory. */
    void (*report)(struct cluster *cluster, struct seed_run *run);
};

#define SIM_FEATURE(id, variable) extern const struct sim_feature variable;
#include "tests/sim/features/features.def"
#undef SIM_FEATURE
extern const struct sim_feature *const SIM_FEATURES[SIM_FEATURE_COUNT];

/* Goes through the features of a cluster that have the hook. */
#define FEATURE_FOR_EACH(cluster, feature, hook)                                                                                           \
    for (const struct sim_feature *const *at_ = (cluster)->active, *(feature) = NULL; ((feature) = *at_) != NULL; at_++)                   \
        if ((feature)->hook)

#endif
