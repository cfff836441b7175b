/* What the cluster knows about itself: its nodes, its controller and its partitions. */
#include "broker/cli/doctor/exam_internal.h"
#include "broker/client/group_questions.h"
#include "broker/client/views/diagnosis.h"
#include "common/array.h"
#include "proto/errors.h"

#define GROUPS_US 3000000

static bool has_no_leader(const struct view_partition *partition) { return partition->leader == NO_LEADER; }

/* A topic never needs more replicas in sync than it has. */
static bool refuses_safe_writes(const struct view_partition *partition)
{
    return (int64_t)partition->isr.count < partition->min_isr && view_is_under_replicated(partition);
}

/* A partition counts for the first of these that it has. */
static const struct partition_ailment {
    bool (*is_had_by)(const struct view_partition *partition);
    enum finding_level level;
    const char *check, *text, *cure;
} AILMENTS[] = {
    {has_no_leader, FINDING_ERROR, "offline", "have no leader", "start the brokers that hold them: skiff topic partitions --offline"},
    {refuses_safe_writes, FINDING_ERROR, "under-min-isr", "refuse acks=all for lack of replicas",
     "start the missing brokers: skiff topic partitions --under-min-isr"},
    {view_is_under_replicated, FINDING_DEGRADED, "under-replicated", "lack an in-sync replica",
     "start the missing brokers, or let them catch up: skiff topic partitions --under-replicated"},
};
#define AILMENT_COUNT ARRAY_COUNT(AILMENTS)

/* Those that have the ailment for this cause. A full disk is a finding of its own, which says all. */
static size_t examine_ailment(struct exam *exam, const struct cluster_view *view, const struct partition_ailment *ailment,
                              enum partition_cause cause)
{
    const struct view_partition *example = NULL;
    size_t count = 0;
    for (const struct view_partition *each = view->partitions; each < view->partitions + view->partition_count; each++) {
        const struct partition_ailment *first = AILMENTS;
        while (first <= ailment && !first->is_had_by(each)) first++;
        if (first == ailment && diagnose_partition(view, each) == cause && count++ == 0) example = each;
    }
    if (example && cause != CAUSE_DISK_FULL)
        exam_add(exam, ailment->level, ailment->check, EXAM_NO_NODE,
                 EXAM_TEXT(exam, "%zu of %zu partitions %s, such as %.*s-%d%s", count, view->partition_count, ailment->text,
                           SLICE_ARG(example->topic), example->index,
                           cause == CAUSE_RECORDS_LOST ? ": their last whole copy seems lost" : ""),
                 cause == CAUSE_BROKER_DOWN ? ailment->cure : partition_cause_advice(cause));
    return count;
}

static void examine_partitions(struct exam *exam, const struct cluster_view *view)
{
    size_t count = 0;
    for (size_t kind = 0; kind < AILMENT_COUNT; kind++)
        for (enum partition_cause cause = 0; cause < CAUSE_COUNT; cause++) count += examine_ailment(exam, view, &AILMENTS[kind], cause);
    if (count == 0)
        exam_add(
            exam, FINDING_OK, "partitions", EXAM_NO_NODE,
            EXAM_TEXT(exam, "every partition %shas a leader, and all replicas are in sync", view->is_denied ? "that this user sees " : ""),
            NULL);
    exam->partition_count = view->partition_count;
}

static void examine_groups(struct exam *exam)
{
    struct group_listing *listings = NULL;
    struct group_description described;
    size_t count = 0, checked = 0;
    bool is_whole = group_list(exam->client, &listings, &count);
    int64_t end_us = client_now_us(exam->client) + GROUPS_US;
    for (size_t i = 0; i < count && client_now_us(exam->client) < end_us; i++) {
        int16_t error = group_describe(exam->client, listings[i].group, &described);
        const char *text = error ? NULL : diagnose_rebalances(exam->client, described.group);
        checked += !error || error == KAFKA_GROUP_ID_NOT_FOUND;
        if (text)
            exam_add(exam, FINDING_WARNING, "rebalances", EXAM_NO_NODE,
                     EXAM_TEXT(exam, "group %.*s %s", SLICE_ARG(listings[i].group), text), REBALANCES_ADVICE ": skiff group describe NAME");
    }
    if (!is_whole || checked < count)
        exam_add(exam, FINDING_OK, "not-checked", EXAM_NO_NODE,
                 EXAM_TEXT(exam, "groups are not checked beyond %zu of them, for lack of a response, permission or time", checked), NULL);
}

static void examine_setup(struct exam *exam, const struct cluster_view *view)
{
    struct quorum_size size;
    int level = 0, supported = 0;
    if (diagnose_few_voters(view, &size))
        exam_add(exam, size.controllers > 2 ? FINDING_DEGRADED : FINDING_WARNING, "few-voters", EXAM_NO_NODE,
                 EXAM_TEXT(exam, "only %zu of %zu nodes can vote, so the quorum stops if one voter fails", size.voters, size.nodes),
                 size.controllers > 2 ? "give the other controllers a vote: skiff quorum add ID" : "run three controllers");
    if (diagnose_unfinished_upgrade(view, &level, &supported))
        exam_add(exam, FINDING_WARNING, "upgrade", EXAM_NO_NODE,
                 EXAM_TEXT(exam, "the upgrade is not finished: skiff.version is %d, and the nodes support %d, so newer features are off",
                           level, supported),
                 "run skiff cluster upgrade when you no longer need to downgrade to the old version");
}

static void examine_members(struct exam *exam, const struct cluster_view *view)
{
    if (view->is_denied)
        exam_add(exam, FINDING_WARNING, "not-checked", EXAM_NO_NODE, "controllers, disks and clocks are not checked: " VIEW_DENIED_TEXT,
                 "ask as another user, or: skiff acl add USER --cluster --operation Describe");
    else if (view->active_controller == VIEW_UNKNOWN)
        exam_add(exam, FINDING_ERROR, "controller", EXAM_NO_NODE, "no controller is active, so no leader is replaced and no topic created",
                 "start a majority of the voters, or fix the network between them; do not empty any disk");
    else
        exam_add(exam, FINDING_OK, "controller", view->active_controller,
                 EXAM_TEXT(exam, "node %d is the active controller", view->active_controller), NULL);
    for (size_t i = 0; i < view->node_count; i++) {
        const struct view_node *node = &view->nodes[i];
        if (node->is_up && !node->is_broker) exam_config(exam, node->id, node->facts);
        if (node->is_up && node->is_voter && !node->is_voting)
            exam_add(exam, FINDING_DEGRADED, "node-down", node->id,
                     EXAM_TEXT(exam, "node %d runs, but takes no part in the quorum", node->id),
                     "see skiff quorum status, and stop no other voter; a node with a new disk gets its vote back when it has caught up");
        if (node->is_up || (!node->is_broker && !node->is_voter)) continue;
        exam_add(exam, FINDING_DEGRADED, "node-down", node->id, EXAM_TEXT(exam, "node %d is down", node->id),
                 "start it, or see its log; for one that is permanently lost, see skiff node --help");
    }
}

void exam_cluster(struct exam *exam)
{
    struct cluster_view view;
    if (exam->reached_count == 0) return;
    if (!view_load(&view, exam->client) || ((view.active_controller != VIEW_UNKNOWN || view.is_denied) && !view_load_min_isr(&view))) {
        exam_add(exam, FINDING_ERROR, "not-checked", EXAM_NO_NODE,
                 EXAM_TEXT(exam, "no broker describes the cluster: %s", client_reason(exam->client)),
                 "see their logs, or allow more time with --timeout-ms");
        return;
    }
    if (!slice_equal(view.cluster_id, client_cluster_id(exam->client)))
        return; /* an advertised address has led astray, which is a finding */
    view_load_versions(&view);
    examine_members(exam, &view);
    /* Without a controller the metadata stands still, and shows dead leaders as alive. */
    if (view.active_controller == VIEW_UNKNOWN && !view.is_denied) return;
    examine_partitions(exam, &view);
    examine_setup(exam, &view);
    if (exam->level < FINDING_ERROR) examine_groups(exam); /* otherwise rebalances are a consequence */
}
