#include "broker/server/broker_metrics.h"

#include "common/hidden_name.h"
#include "common/str.h"

#include <stdio.h>

/* ---- connections --------------------------------------------------------------------------------------------------- */

void measure_connections(const struct server *server, struct metrics *metrics)
{
    struct server_traffic traffic;
    server_traffic(server, &traffic);
    for (size_t i = 0; i < traffic.listener_count; i++)
        metrics_put_one(metrics, METRIC_CONNECTIONS, traffic.listeners[i].name, traffic.listeners[i].connections);
    metrics_put(metrics, METRIC_CONNECTIONS_ACCEPTED, (double)traffic.accepted);
    metrics_put(metrics, METRIC_CONNECTIONS_REFUSED, (double)traffic.refused);
    metrics_put(metrics, METRIC_CONNECTIONS_DELAYED, (double)traffic.delayed);
}

void measure_request_memory(const struct server *server, struct metrics *metrics)
{
    metrics_put_one(metrics, METRIC_REQUEST_MEMORY, "clients", (double)server->memory.used);
    metrics_put_one(metrics, METRIC_REQUEST_MEMORY, "nodes", (double)server->reserve.used);
}

/* ---- groups -------------------------------------------------------------------------------------------------------- */

struct group_page {
    struct metrics *metrics;
    const struct group_shard *shard;
    struct slice group;
    uint32_t in_state[GROUP_KINDS][CONSUMER_GROUP_STATES];
};

/* An overdue offset is left out, so that nobody is alerted about the lag of a group that has been gone for so long. */
static void put_topic(const struct group_page *page, const struct group *group, const struct group_topic *topic)
{
    for (uint32_t i = 0; i < group_topic_count(topic); i++) {
        char partition[16];
        struct committed_offset offset = group_topic_at(topic, i);
        if (group_offset_is_overdue(page->shard, group, topic, &offset, page->shard->wall_ms)) continue;
        (void)snprintf(partition, sizeof partition, "%d", offset.partition);
        struct slice labels[] = {page->group, group_topic_name(topic), slice_str(partition)};
        metrics_put_labelled(page->metrics, METRIC_GROUP_OFFSET, labels, (double)offset.offset);
    }
}

static void put_group(struct group_page *page, const struct group *group)
{
    if (group->consumer) page->in_state[group->consumer->kind][consumer_group_state(group->consumer)]++;
    if (metrics_is_full(page->metrics, METRIC_GROUP_MEMBERS)) {
        metrics_leave_out(page->metrics, 1 + group->offsets.count);
        return;
    }
    page->group = group->id;
    metrics_put_labelled(page->metrics, METRIC_GROUP_MEMBERS, &group->id, group_size(group));
    if (metrics_is_full(page->metrics, METRIC_GROUP_OFFSET)) {
        metrics_leave_out(page->metrics, group->offsets.count);
        return;
    }
    MAP_FOR_EACH (&group->offsets.topics, const struct group_topic, topic)
        if (!hidden_name_is(group_topic_name(topic))) put_topic(page, group, topic);
}

void measure_groups(const struct group_coordinator *groups, struct metrics *metrics)
{
    struct group_page page = {.metrics = metrics};
    uint64_t group_count = 0, offset_count = 0;
    uint32_t shard_at = 0;
    for (const struct group_shard *shard; (shard = group_coordinator_next(groups, &shard_at)) != NULL;) {
        uint32_t group_at = 0;
        page.shard = shard;
        offset_count += shard->offset_count;
        for (const struct group *group; (group = group_shard_next(shard, &group_at)) != NULL; group_count++) put_group(&page, group);
    }
    metrics_put(metrics, METRIC_GROUPS, (double)group_count);
    metrics_put(metrics, METRIC_GROUP_OFFSETS, (double)offset_count);
    metrics_put(metrics, METRIC_CONSUMER_GROUP_REBALANCES, (double)group_coordinator_epochs(groups, GROUP_KIND_CONSUMER));
    metrics_put(metrics, METRIC_STREAMS_GROUP_REBALANCES, (double)group_coordinator_epochs(groups, GROUP_KIND_STREAMS));
    for (enum consumer_group_state state = 0; state < CONSUMER_GROUP_STATES; state++) {
        struct slice name = slice_str(consumer_group_state_name(state));
        if (state != CONSUMER_GROUP_NOT_READY)
            metrics_put_labelled(metrics, METRIC_CONSUMER_GROUPS, &name, page.in_state[GROUP_KIND_CONSUMER][state]);
        metrics_put_labelled(metrics, METRIC_STREAMS_GROUPS, &name, page.in_state[GROUP_KIND_STREAMS][state]);
    }
}

void measure_lags(const struct image *image, const struct replica_manager *replicas, struct metrics *metrics)
{
    for (const struct metric_sample *offset = metrics->series[METRIC_GROUP_OFFSET].first; offset; offset = offset->next) {
        const struct image_topic *topic = image_topic_by_name(image, offset->labels[1]);
        struct replica_info info;
        int64_t partition = 0;
        if (!topic || !str_parse_i64(offset->labels[2], &partition) ||
            !replica_manager_info(replicas, topic->id, (int32_t)partition, &info) || info.role == PARTITION_OFFLINE)
            continue;
        double lag = (double)info.visible_end - offset->value;
        metrics_put_labelled(metrics, METRIC_GROUP_LAG, offset->labels, lag > 0 ? lag : 0);
    }
}
