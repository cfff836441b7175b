/* The invariants of nodes.h that the committed metadata and the disks show. */
#include "tests/sim/features/operator/nodes.h"

#include "controller/metadata/cordon.h"
#include "controller/metadata/image_deleted.h"
#include "controller/node/controller_node.h"

#include <stdio.h>

#define LOGS_GONE_US (60L * SIM_SECOND)

struct replica_census {
    uint32_t all, live, behind; /* `all` includes those of deleted topics, which do not move */
};

static struct replica_census count_replicas_on(const struct image *image, int32_t id)
{
    struct replica_census census = {0};
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic_or_deleted(image, &at)) != NULL;) {
        const bool is_live = image_topic_by_id(image, topic->id) != NULL;
        for (int32_t i = 0; i < topic->partition_count; i++) {
            if (!node_ids_contain(image_replicas(&topic->partitions[i]), id)) continue;
            census.all++;
            census.live += is_live;
            census.behind += is_live && !node_ids_contain(image_isr(&topic->partitions[i]), id);
        }
    }
    return census;
}

static void put_node(uint32_t *set, uint32_t id, bool is_in) { *set = (*set & ~(1u << id)) | (uint32_t)is_in << id; }

static void look_at_broker(struct cluster *cluster, const struct image *image, uint32_t id)
{
    struct node_changes *changes = node_changes_of(cluster);
    const struct image_broker *broker = image_broker_get(image, (int32_t)id);
    const struct replica_census census = count_replicas_on(image, (int32_t)id);
    const bool is_drained = cordon_is_drained(image, (int32_t)id), was_drained = changes->drained >> id & 1;
    const bool has_gained = census.all > changes->replica_counts[id];
    if (was_drained && is_drained && has_gained) verdict_fail(&cluster->verdict, "M-DRAINED", "the drained broker %u gets a replica", id);
    if (broker && (changes->removed >> id & 1)) verdict_fail(&cluster->verdict, "M-REMOVED", "the removed broker %u is back", id);
    if (!broker && was_drained && (changes->registered >> id & 1)) changes->removed |= 1u << id;
    changes->balanced += has_gained && !changes->drained && move_throttle_rate(image) > 0;
    changes->replica_counts[id] = census.all;
    put_node(&changes->registered, id, broker != NULL);
    put_node(&changes->drained, id, is_drained);
    put_node(&changes->facts[FACT_OPEN], id, !is_drained);
    put_node(&changes->facts[FACT_EMPTIED], id, (is_drained || !broker) && census.live == 0);
    put_node(&changes->facts[FACT_GONE], id, !broker && census.live == 0);
    put_node(&changes->facts[FACT_REFILLED], id, broker && broker->epoch > cluster->checker.nodes[id].lost_epoch && census.behind == 0);
}

static void check_replication_factors(struct cluster *cluster, const struct image *image)
{
    for (uint32_t p = 0; p < cluster->workload.partition_count; p++) {
        const struct workload_topic *topic = workload_topic_of(&cluster->workload, p);
        const int32_t index = (int32_t)(p - topic->first);
        const struct image_partition *state = image_partition_get(image, topic->id, index);
        if (state && !image_reassignment_get(image, topic->id, index) && state->replica_count != topic->replication_factor)
            verdict_fail(&cluster->verdict, "M-FACTOR", "partition %u has %d replicas instead of %d", p, state->replica_count,
                         topic->replication_factor);
    }
}

static void look_at_voters(struct cluster *cluster, const struct raft_status *raft)
{
    struct node_changes *changes = node_changes_of(cluster);
    struct raft_node *node = controller_node_raft(cluster->nodes[cluster->checker.current_node].controller);
    const uint32_t voters = checker_set_of(&raft->membership.current);
    if (raft->commit_index <= changes->voters_index || raft->membership.outgoing.count > 0) return;
    /* The first entry of the change is committed, so nobody can undo it. */
    changes->facts_seen[FACT_VOTER] |= voters;
    changes->facts_seen[FACT_NO_VOTER] |= ~voters;
    if (!raft_membership_is_settled(raft_node_raft(node))) return;
    changes->voters_index = raft->commit_index;
    changes->facts[FACT_VOTER] = voters;
    changes->facts[FACT_NO_VOTER] = ~voters;
}

void nodes_look(struct cluster *cluster, const struct checker_view *view, const struct image *newest)
{
    struct node_changes *changes = node_changes_of(cluster);
    if (view->raft) look_at_voters(cluster, view->raft);
    if (newest && newest->index > changes->image_index) {
        changes->image_index = newest->index;
        for (uint32_t id = 0; id < cluster->node_count; id++) look_at_broker(cluster, newest, id);
        if (!cluster_has(cluster, WITH(MOVES))) check_replication_factors(cluster, newest);
    }
    for (int fact = 0; fact < FACT_COUNT; fact++) changes->facts_seen[fact] |= changes->facts[fact];
}

bool nodes_run(const struct cluster_node *node, enum node_fact claim, const char *verb, const char *options)
{
    struct cluster *cluster = node->cluster;
    struct node_changes *changes = node_changes_of(cluster);
    memcpy(changes->facts_seen, changes->facts, sizeof changes->facts);
    if (!operator_run(cluster, "%s %u%s", verb, node->index, options)) return false;
    if (!(changes->facts_seen[claim] >> node->index & 1))
        verdict_fail(&cluster->verdict, "M-DONE", "skiff %s reports success, but the committed metadata disagrees", cluster->ops.command);
    changes->done[claim]++;
    return true;
}

static bool are_leavers_logs_gone(struct cluster *cluster)
{
    const struct node_changes *changes = node_changes_of(cluster);
    /* A late request has undone the drain, or removed the broker. */
    if (!((changes->drained & changes->registered) >> changes->leaver->index & 1)) return true;
    for (uint32_t p = 0; p < cluster->workload.partition_count; p++) {
        const struct workload_topic *topic = workload_topic_of(&cluster->workload, p);
        char name[64], path[CLUSTER_PATH_MAX];
        (void)snprintf(name, sizeof name, "%s-%u", topic->name, p - topic->first);
        for (uint32_t d = 0; d < cluster->directory_count && !topic->is_undeletable; d++)
            if (cluster_find_log(changes->leaver->node, d, name, path)) return false;
    }
    return true;
}

void nodes_check_logs_go(struct cluster *cluster)
{
    if (!cluster_await(cluster, are_leavers_logs_gone, LOGS_GONE_US))
        verdict_fail(&cluster->verdict, "M-DRAINED", "the drained broker %u keeps a log", node_changes_of(cluster)->leaver->index);
}
