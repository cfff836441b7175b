/* See diagnosis.h. */
#include "broker/client/views/diagnosis.h"

#include "proto/rebalance_cause.h"

#define DISTURBANCES_MIN    4
#define REBALANCE_WINDOW_MS 1800000 /* several times the default of max.poll.interval.ms */
#define REBALANCE_APART_MS  1000
#define REBALANCE_QUIET_MS  10000

/* ---- partitions ---- */

static bool has_failed_disk(const struct view_node *node)
{
    for (int32_t i = 0; i < node->log_dirs->results_count; i++)
        if (node->log_dirs->results[i].error_code) return true;
    return false;
}

static enum partition_cause diagnose_replica(const struct view_node *node, const struct view_partition *partition)
{
    if (!node || !node->is_up || !node->facts || node->facts->skiff_is_stopping) return CAUSE_BROKER_DOWN;
    if (partition->leader != NO_LEADER && node_ids_contain(partition->isr, node->id)) return CAUSE_REPLICA_BEHIND;
    if (!node->log_dirs) return CAUSE_NOT_CHECKED;
    if (has_failed_disk(node)) return CAUSE_DISK_FAILED;
    if (partition->leader == NO_LEADER) return CAUSE_RECORDS_LOST;
    return view_node_is_full(node) ? CAUSE_DISK_FULL : CAUSE_REPLICA_BEHIND;
}

enum partition_cause diagnose_partition(const struct cluster_view *view, const struct view_partition *partition)
{
    enum partition_cause first = CAUSE_REPLICA_BEHIND;
    for (uint32_t i = 0; i < partition->replicas.count; i++) {
        enum partition_cause cause = diagnose_replica(view_node(view, partition->replicas.ids[i]), partition);
        if (cause < first) first = cause;
    }
    return first;
}

const char *partition_cause_advice(enum partition_cause cause)
{
    static const char *const advice[CAUSE_COUNT] = {
        [CAUSE_BROKER_DOWN] = "start the missing brokers",
        [CAUSE_DISK_FAILED] = "their brokers run, but a disk has failed: repair or replace it",
        [CAUSE_DISK_FULL] = "their brokers run, but a disk is full: free space",
        [CAUSE_NOT_CHECKED] = "their brokers run, and the disks are not checked: ask again as a user with Describe on the cluster",
        [CAUSE_RECORDS_LOST] = ("their brokers run, but none is known to have all records, as after a disk was lost, emptied or damaged. "
                                "The active controller's log says why. "
                                "Bring that disk back. If its node has run without it, also run `skiff topic elect TOPIC --unclean` "
                                "once all disks are back. Only if it is permanently lost, see \"Give up lost records\" in the runbook"),
        [CAUSE_REPLICA_BEHIND] = "their brokers run: let the replicas catch up. If they do not, read the logs of those brokers"};
    return advice[cause];
}

/* ---- groups ---- */

/* Members that only join, or that leave together, are a start or a stop. A group is quiet again after twice its usual pause. */
const char *diagnose_rebalances(struct client *client, const struct describe_groups_response_groups *group, struct slice *cause)
{
    const struct describe_groups_response_rebalance_reasons *reasons = group->rebalance_reasons, *newest = NULL;
    int64_t now_ms = env_wall_ms(client_env(client)), span_ms = 0;
    int count = 0;
    for (int32_t i = 0; i < group->rebalance_reasons_count && now_ms - reasons[i].wall_ms < REBALANCE_WINDOW_MS; i++) {
        if (rebalance_cause_is(reasons[i].cause, REBALANCE_MEMBER_JOINED)) continue;
        if (i > 0 && !rebalance_cause_is(reasons[i - 1].cause, REBALANCE_MEMBER_JOINED) &&
            reasons[i - 1].wall_ms - reasons[i].wall_ms < REBALANCE_APART_MS)
            continue;
        if (!newest) newest = &reasons[i];
        span_ms = newest->wall_ms - reasons[i].wall_ms;
        count++;
    }
    if (!newest || count < DISTURBANCES_MIN || now_ms - newest->wall_ms > REBALANCE_QUIET_MS + 2 * span_ms / (count - 1)) return NULL;
    if (cause) *cause = newest->cause;
    return ARENA_TEXT(client_arena(client), "has rebalanced at least %d times in %lld s, last because %.*s%s%.*s", count,
                      (long long)span_ms / 1000 + 1, SLICE_ARG(newest->cause), newest->told.n ? ": " : "", SLICE_ARG(newest->told));
}
