/* What the cluster knows about itself: its nodes, its controller and its partitions. */
#include "broker/doctor/exam_internal.h"
#include "broker/survey/cluster_view.h"

static bool has_no_leader(const struct view_partition *partition) { return partition->leader == NO_LEADER; }

static bool misses_a_replica(const struct view_partition *partition)
{
    for (uint32_t i = 0; i < partition->replicas.count; i++) {
        int32_t id = partition->replicas.ids[i];
        if (!node_ids_contain(partition->isr, id) && !node_ids_contain(partition->adding, id)) return true;
    }
    return false;
}

/* A topic never needs more replicas in sync than it has. */
static bool refuses_safe_writes(const struct view_partition *partition)
{
    return (int64_t)partition->isr.count < partition->min_isr && misses_a_replica(partition);
}

/* A partition counts for the first of these that it has. */
static const struct partition_ailment {
    bool (*is_had_by)(const struct view_partition *partition);
    enum finding_level level;
    const char *check, *text, *cure;
} AILMENTS[] = {
    {has_no_leader, FINDING_ERROR, "offline", "have no leader",
     "start the brokers that hold them: skiff topics --describe --unavailable-partitions"},
    {refuses_safe_writes, FINDING_ERROR, "under-min-isr", "refuse acks=all for want of replicas",
     "start the missing brokers: skiff topics --describe --under-min-isr-partitions"},
    {misses_a_replica, FINDING_DEGRADED, "under-replicated", "lack an in-sync replica",
     "start the missing brokers, or let them catch up: skiff topics --describe --under-replicated-partitions"},
};
#define AILMENT_COUNT (sizeof AILMENTS / sizeof *AILMENTS)

static void examine_partitions(struct exam *exam, const struct cluster_view *view)
{
    size_t counts[AILMENT_COUNT + 1] = {0}, examples[AILMENT_COUNT + 1] = {0}; /* the last is for the sound ones */
    for (size_t i = 0; i < view->partition_count; i++) {
        size_t kind = 0;
        while (kind < AILMENT_COUNT && !AILMENTS[kind].is_had_by(&view->partitions[i])) kind++;
        if (counts[kind]++ == 0) examples[kind] = i;
    }
    for (size_t kind = 0; kind < AILMENT_COUNT; kind++) {
        if (counts[kind] == 0) continue;
        const struct partition_ailment *ailment = &AILMENTS[kind];
        const struct view_partition *example = &view->partitions[examples[kind]];
        exam_add(exam, ailment->level, ailment->check, EXAM_NO_NODE,
                 EXAM_TEXT(exam, "%zu of %zu partitions %s, such as %.*s-%d", counts[kind], view->partition_count, ailment->text,
                           SLICE_ARG(example->topic), example->index),
                 ailment->cure);
    }
    if (counts[AILMENT_COUNT] == view->partition_count)
        exam_add(exam, FINDING_OK, "partitions", EXAM_NO_NODE, "every partition has a leader, and all replicas are in sync", NULL);
    exam->partition_count = view->partition_count;
}

static void examine_members(struct exam *exam, const struct cluster_view *view)
{
    if (view->active_controller == VIEW_UNKNOWN)
        exam_add(exam, FINDING_ERROR, "controller", EXAM_NO_NODE, "no controller is active, so no leader is replaced and no topic created",
                 "start a majority of the voters, or mend the network between them; do not empty any disk");
    else
        exam_add(exam, FINDING_OK, "controller", view->active_controller,
                 EXAM_TEXT(exam, "node %d is the active controller", view->active_controller), NULL);
    for (size_t i = 0; i < view->node_count; i++) {
        const struct view_node *node = &view->nodes[i];
        if (node->is_up && !node->is_broker) exam_controller(exam, node->id, node->host, (uint16_t)node->port);
        if (node->is_up || (!node->is_broker && !node->is_voter)) continue;
        exam_add(exam, FINDING_DEGRADED, "node-down", node->id, EXAM_TEXT(exam, "node %d is down", node->id),
                 "start it, or see its log; for one that is gone for good, see skiff node --help");
    }
}

void exam_cluster(struct exam *exam)
{
    struct cluster_view view;
    if (exam->reached_count == 0) return;
    if (!view_load(&view, exam->client) || (view.active_controller != VIEW_UNKNOWN && !view_load_min_isr(&view))) {
        exam_add(exam, FINDING_ERROR, "not-checked", EXAM_NO_NODE,
                 EXAM_TEXT(exam, "no broker describes the cluster: %s", client_reason(exam->client)),
                 "see their logs, or allow more time with --timeout-ms");
        return;
    }
    if (!slice_equal(view.cluster_id, client_cluster_id(exam->client)))
        return; /* an advertised address has led astray, which is a finding */
    examine_members(exam, &view);
    /* Without a controller the metadata stands still, and shows dead leaders as alive. */
    if (view.active_controller != VIEW_UNKNOWN) examine_partitions(exam, &view);
}
