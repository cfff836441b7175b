/* Clusters that nobody has configured, and nodes whose files differ. The checks of all other features must hold with them. */
#include "tests/sim/cluster/cluster.h"

#include "common/array.h"
#include "controller/metadata/cluster_settings.h"
#include "controller/metadata/safe_defaults.h"
#include "tests/sim/cluster/faults_internal.h"

/* ---- no settings ---- */

/* A topic that is created while a broker is down needs only one replica at first, so it may not outlast a lost disk. */
static void draw_no_settings(struct cluster *cluster, struct prng *)
{
    struct workload *workload = &cluster->workload;
    for (struct workload_topic *topic = workload->topics; topic < workload->topics + workload->topic_count; topic++)
        topic->has_defaults = topic->replication_factor == SAFE_REPLICAS && topic->min_insync == SAFE_MIN_ISR;
    cluster->has_lost_disk |= cluster->has_coordinator || cluster->is_enabled[FAULT_RECREATE];
}

/* Clients do not wait for all brokers, so some topics begin with one or two replicas, and must grow. */
static bool have_topics_grown(struct cluster *cluster)
{
    const struct image *image = cluster_newest_image(cluster);
    const struct workload *workload = &cluster->workload;
    for (const struct workload_topic *topic = workload->topics; topic < workload->topics + workload->topic_count; topic++) {
        const struct image_topic *known = image ? image_topic_by_id(image, topic->id) : NULL;
        if (topic->has_defaults && (!known || image_min_isr_configured(image, known) != SAFE_MIN_ISR)) return false;
    }
    return true;
}

const struct sim_feature with_no_settings = {"no-settings", 20, .excluded = WITH(UPGRADE) | WITH(OLD_LOGS), .draw = draw_no_settings,
                                             .is_ready = have_topics_grown};

/* ---- files that differ ---- */

#define ALONE_US (4L * SIM_SECOND) /* well below the time after which the running brokers decide by themselves */

struct own_files {
    uint32_t odd_node;   /* its file would delete records */
    bool is_odd_running; /* with that file */
    bool is_corrected;
    int64_t accompanied_us; /* when another broker was last seen running */
    uint64_t odd_starts;
};
static struct own_files *own_files_of(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_OWN_FILES); }

static void draw_own_files(struct cluster *cluster, struct prng *prng)
{
    struct own_files *files = own_files_of(cluster);
    files->odd_node = (uint32_t)prng_range(prng, cluster->workload.first_broker, cluster->node_count - 1);
    files->is_corrected = cluster->node_count - cluster->workload.first_broker < 3;
    cluster->segment_bytes = prng_range(prng, 1200, 8000);
}

static void configure_own_file(const struct cluster_node *node, struct config *config)
{
    static const char *const LINES[] = {"log.retention.bytes=1", "log.retention.ms=1", "log.cleanup.policy=compact"};
    struct own_files *files = own_files_of(node->cluster);
    if (node->index != files->odd_node) return;
    files->is_odd_running = node->cluster->phase != PHASE_BIRTH && !files->is_corrected;
    for (size_t i = 0; files->is_odd_running && i < ARRAY_COUNT(LINES); i++) cluster_set_config(config, "%s", LINES[i]);
    files->odd_starts += files->is_odd_running;
}

static bool are_settings_stored(struct cluster *cluster)
{
    const struct image *image = cluster_newest_image(cluster);
    return image && cluster_settings_are_stored(image);
}

/* A broker that runs alone for long may decide, so its operator corrects the file before that. */
static void watch_odd_node(struct cluster *cluster)
{
    struct own_files *files = own_files_of(cluster);
    const struct image *image = cluster_newest_image(cluster);
    bool is_alone = image != NULL;
    for (uint32_t id = cluster->workload.first_broker; image && id < cluster->node_count; id++)
        is_alone &= id == files->odd_node || !image_is_active(image, (int32_t)id);
    if (!is_alone) files->accompanied_us = sim_now_us(cluster->sim);
    if (sim_now_us(cluster->sim) - files->accompanied_us < ALONE_US || files->is_corrected) return;
    files->is_corrected = true;
    if (files->is_odd_running) faults_crash(&cluster->nodes[files->odd_node], SIM_CRASH_PROCESS);
}

static void report_own_files(struct cluster *cluster, struct seed_run *run)
{
    seed_count(run, "starts with a file that would delete records", own_files_of(cluster)->odd_starts, 50);
}

/* Below skiff.version 10 each node obeys its own file, and older metadata may lack the cluster's values. */
const struct sim_feature with_own_files = {
    "own-files",
    20,
    .excluded = WITH(UPGRADE) | WITH(MISTAKES),
    .state_size = sizeof(struct own_files),
    .draw = draw_own_files,
    .configure = configure_own_file,
    .is_ready = are_settings_stored,
    .tick = watch_odd_node,
    .report = report_own_files,
};
