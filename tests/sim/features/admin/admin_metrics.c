/* N-METRIC: now and then a node's metrics are collected, as for /metrics. */
#include "broker/server/broker_node.h"
#include "common/str.h"
#include "controller/node/controller_node.h"
#include "tests/sim/features/admin/admin_model.h"

#include <math.h>

#define SERIES_MAX   1000
#define SCRAPE_TICKS 80

static void demand_metric(const struct cluster_node *node, enum metric_id id, double value, double least, double most)
{
    if (!(value >= least && value <= most))
        verdict_fail(&node->cluster->verdict, "N-METRIC", "%s of node %u is %g, and not from %g to %g", metric_table[id].name, node->index,
                     value, least, most);
}

static void demand_gauge(const struct cluster_node *node, const struct metrics *page, enum metric_id id, int64_t expected)
{
    demand_metric(node, id, page->series[id].first ? page->series[id].first->value : (double)NAN, (double)expected, (double)expected);
}

static void check_controller_metrics(const struct cluster_node *node, const struct metrics *page)
{
    const struct checker *checker = &node->cluster->checker;
    const struct checker_node *known = &checker->nodes[node->index];
    const struct image *image = controller_node_image(node->controller);
    char reason[CONTROLLER_REASON_MAX];
    int64_t offline = 0;
    demand_gauge(node, page, METRIC_RAFT_TERM, checker->term_base + known->term);
    demand_gauge(node, page, METRIC_RAFT_COMMIT, checker->index_base + known->commit);
    if (page->series[METRIC_ACTIVE_CONTROLLER].first->value < 1) return;
    MAP_FOR_EACH (&image->topics, const struct image_topic, topic)
        for (int32_t i = 0; i < topic->partition_count; i++) offline += topic->partitions[i].leader == NO_LEADER;
    demand_gauge(node, page, METRIC_OFFLINE_PARTITIONS, offline);
    demand_gauge(node, page, METRIC_ACTIVE_CONTROLLER,
                 checker->raft_leaders[known->term] == (int32_t)node->index && controller_node_is_ready(node->controller, reason));
}

static void check_watermarks(const struct cluster_node *node, const struct image *image, const struct metrics *page)
{
    const struct workload *workload = &node->cluster->workload;
    for (const struct metric_sample *sample = page->series[METRIC_HIGH_WATERMARK].first; sample; sample = sample->next) {
        const struct image_topic *named = image_topic_by_name(image, sample->labels[0]);
        int64_t index = 0;
        for (const struct workload_topic *topic = workload->topics; topic < workload->topics + workload->topic_count; topic++) {
            if (topic->is_deleted || !uuid_equal(topic->id, named->id) || !str_parse_i64(sample->labels[1], &index)) continue;
            const struct checker_replica *known = &node->cluster->checker.partitions[topic->first + index].replicas[node->index];
            if (known->is_seen)
                demand_metric(node, METRIC_HIGH_WATERMARK, sample->value, (double)known->high_watermark, (double)known->high_watermark);
        }
    }
}

/* Prometheus rejects a series that a page has twice. */
static bool are_series_distinct(const struct cluster_node *node, const struct metrics *page)
{
    for (enum metric_id id = 0; id < METRIC_COUNT; id++) {
        for (const struct metric_sample *a = page->series[id].first; a; a = a->next)
            for (const struct metric_sample *b = a->next; b; b = b->next)
                if (slice_equal(a->labels[0], b->labels[0]) && slice_equal(a->labels[1], b->labels[1]) &&
                    slice_equal(a->labels[2], b->labels[2]))
                    verdict_fail(&node->cluster->verdict, "N-METRIC", "node %u has a series of %s twice", node->index,
                                 metric_table[id].name);
    }
    return !node->cluster->verdict.id;
}

/* Series with labels come and go, so only their sign is checked. */
static void check_counters(const struct cluster_node *node, const struct metrics *page)
{
    struct scrape *last = &admin_model_of(node->cluster)->scrapes[node->index];
    if (last->started_us != node->started_us) *last = (struct scrape){.started_us = node->started_us};
    for (enum metric_id id = 0; id < METRIC_COUNT; id++) {
        for (const struct metric_sample *sample = page->series[id].first; sample; sample = sample->next) {
            demand_metric(node, id, sample->value, id == METRIC_RAFT_LEADER ? RAFT_NOBODY : last->counters[id], (double)INFINITY);
            if (metric_table[id].type == METRIC_TYPE_COUNTER && !*metric_table[id].labels) last->counters[id] = sample->value;
        }
    }
}

void admin_scrape_metrics(struct cluster *cluster)
{
    struct admin_model *model = admin_model_of(cluster);
    const struct cluster_node *node = &cluster->nodes[prng_below(&model->scrape_draws, cluster->node_count)];
    if (!prng_chance(&model->scrape_draws, 1, SCRAPE_TICKS) || !node->controller || !cluster->checker.nodes[node->index].is_seen) return;
    struct metrics all, page;
    metrics_init(&all, SERIES_MAX);
    controller_node_measure(node->controller, &all);
    check_controller_metrics(node, &all);
    if (node->broker) broker_node_measure_recovery(node->broker, &all);
    for (uint32_t i = 0; node->broker && broker_node_shard(node->broker, i); i++) {
        const struct broker_shard *shard = broker_node_shard(node->broker, i);
        metrics_init(&page, SERIES_MAX);
        broker_shard_measure(shard, &page);
        check_watermarks(node, broker_shard_image(shard), &page);
        if (are_series_distinct(node, &all) && are_series_distinct(node, &page)) metrics_merge(&all, &page);
        metrics_deinit(&page);
    }
    check_counters(node, &all);
    metrics_deinit(&all);
    model->scrape_count++;
}
