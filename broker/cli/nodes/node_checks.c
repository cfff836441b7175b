#include "broker/cli/nodes/node_checks.h"

#include "common/checked.h"
#include "common/config/drain_order.h"
#include "common/mutant.h"
#include "controller/control/move_plan.h"

/* ---- nodes ----------------------------------------------------------------------------------------------------------- */

static bool takes_replicas(const struct view_node *node) { return node->is_broker && !node->is_drained && !node->is_cordoned; }

static struct slice check_receivers(const struct cluster_view *view, const struct node_job *job)
{
    struct arena *arena = client_arena(view->client);
    const struct view_node *successor = view_node(view, job->successor);
    if (job->successor != NO_BROKER && (!successor || !successor->is_broker || !successor->is_up))
        return arena_printf(arena, "no broker %d runs in this cluster: start it first", job->successor);
    if (successor && !takes_replicas(successor))
        return arena_printf(arena, "broker %d is drained or cordoned, and takes no replicas: undo that first", job->successor);
    for (size_t i = 0; i < view->node_count; i++)
        if (view->nodes[i].id != job->id && takes_replicas(&view->nodes[i])) return SLICE_NULL;
    return arena_printf(arena, "without node %d no broker would take replicas: add a broker first", job->id);
}

struct slice node_check_quorum(const struct cluster_view *view, const struct view_node *node)
{
    struct arena *arena = client_arena(view->client);
    int32_t voters = 0, voting = 0;
    for (size_t i = 0; i < view->node_count; i++) {
        if (&view->nodes[i] == node) continue;
        voters += view->nodes[i].is_voter;
        voting += view->nodes[i].is_voting;
    }
    if (!node->is_voter || voting > voters / 2 || MUTANT("cli_removal_leaves_minority")) return SLICE_NULL;
    if (voters == 0)
        return arena_printf(arena, "node %d is the only voter: give another controller a vote first (skiff quorum add)", node->id);
    return arena_printf(arena, "without node %d only %d of %d voters would run, which is no majority: start or remove those that are down",
                        node->id, voting, voters);
}

struct slice node_warn_of_vote(const struct cluster_view *view, const struct view_node *node)
{
    int32_t voters = 0;
    for (size_t i = 0; i < view->node_count; i++) voters += view->nodes[i].is_voter;
    if (!node->is_voter || voters != 3) return SLICE_NULL;
    return arena_printf(client_arena(view->client),
                        "Without node %d the quorum has 2 voters, and stops when either fails. To avoid that, first give another "
                        "controller a vote with skiff quorum add.",
                        node->id);
}

struct slice node_check_job(const struct cluster_view *view, const struct node_job *job)
{
    struct arena *arena = client_arena(view->client);
    const struct view_node *node = view_node(view, job->id);
    if (!node) return arena_printf(arena, "the cluster has no node %d (skiff node list shows its nodes)", job->id);
    if (job->action == NODE_UNDRAIN) return SLICE_NULL;
    if (job->action == NODE_REFILL && node->is_drained)
        return arena_printf(arena, "broker %d is drained and is not refilled: run skiff node undrain %d first", job->id, job->id);
    if (job->action == NODE_REFILL) return SLICE_NULL;
    struct slice refusal = check_receivers(view, job);
    if (!refusal.n && job->action == NODE_REMOVE) refusal = node_check_quorum(view, node);
    return refusal;
}

/* ---- a drain --------------------------------------------------------------------------------------------------------- */

static int64_t missing_bytes(const struct view_partition *partition, int32_t broker_id)
{
    return max_i64(view_replica_bytes(partition, partition->leader) - view_replica_bytes(partition, broker_id), 0);
}

static struct plan_broker plan_viewed_broker(const struct cluster_view *view, const struct view_node *node, const struct node_job *job)
{
    struct drain_order order = {.successor = NO_BROKER};
    (void)drain_order_find(view->drain_orders, node->id, &order);
    bool is_the_one = node->id == job->id;
    return (struct plan_broker){.id = node->id,
                                .rack = node->rack,
                                .is_active = node->bytes != VIEW_UNKNOWN,
                                .is_closed = is_the_one || !takes_replicas(node),
                                .is_drained = is_the_one || node->is_drained,
                                .successor = is_the_one && job->successor != NO_BROKER ? job->successor : order.successor,
                                .free_bytes = node->free_bytes};
}

static struct plan_partition plan_viewed_partition(struct arena *arena, const struct view_partition *partition)
{
    struct plan_partition planned = {.topic = partition->topic,
                                     .index = partition->index,
                                     .replicas = arena_calloc(arena, partition->replicas.count, sizeof(int32_t)),
                                     .min_isr = partition->min_isr,
                                     .bytes = view_replica_bytes(partition, partition->leader),
                                     .has_leader = partition->leader != NO_LEADER,
                                     .is_moving = partition->adding.count + partition->removing.count > 0};
    for (uint32_t i = 0; i < partition->replicas.count; i++)
        if (!node_ids_contain(partition->removing, partition->replicas.ids[i]))
            planned.replicas[planned.replica_count++] = partition->replicas.ids[i];
    return planned;
}

static struct plan plan_viewed_cluster(const struct cluster_view *view, const struct node_job *job)
{
    struct arena *arena = client_arena(view->client);
    struct plan plan = {.brokers = arena_calloc(arena, view->node_count, sizeof *plan.brokers),
                        .partitions = arena_calloc(arena, view->partition_count, sizeof *plan.partitions),
                        .partition_count = view->partition_count};
    for (size_t i = 0; i < view->node_count; i++)
        if (view->nodes[i].is_broker || view->nodes[i].replicas > 0)
            plan.brokers[plan.broker_count++] = plan_viewed_broker(view, &view->nodes[i], job);
    for (size_t i = 0; i < view->partition_count; i++) plan.partitions[i] = plan_viewed_partition(arena, &view->partitions[i]);
    plan_begin(&plan);
    return plan;
}

static void note_obstacle(struct node_work *work, struct arena *arena, const struct plan_partition *partition, enum plan_obstacle obstacle)
{
    if (obstacle != PLAN_NO_OBSTACLE && work->blocked++ == 0) work->obstacle = plan_explain(arena, partition, obstacle);
}

/* Counts the replicas that are on their way already. */
static void count_leaving_replicas(const struct cluster_view *view, int32_t broker_id, struct plan *plan, struct node_work *work)
{
    for (size_t i = 0; i < view->partition_count; i++) {
        const struct view_partition *partition = &view->partitions[i];
        bool is_leaving = node_ids_contain(partition->removing, broker_id);
        work->replicas += is_leaving;
        if (is_leaving && partition->leader == NO_LEADER)
            note_obstacle(work, client_arena(view->client), &(struct plan_partition){.topic = partition->topic, .index = partition->index},
                          PLAN_NO_LEADER);
        for (uint32_t k = 0; k < partition->adding.count; k++) {
            struct plan_broker *receiver = plan_broker(plan, partition->adding.ids[k]);
            int64_t bytes = missing_bytes(partition, partition->adding.ids[k]);
            if (receiver) receiver->free_bytes -= bytes;
            if (is_leaving) work->bytes += bytes;
        }
    }
}

struct node_work node_drain_work(const struct cluster_view *view, const struct node_job *job)
{
    struct arena *arena = client_arena(view->client);
    struct plan plan = plan_viewed_cluster(view, job);
    struct node_work work = {0};
    count_leaving_replicas(view, job->id, &plan, &work);
    for (size_t i = 0; i < plan.partition_count; i++) {
        struct plan_partition *partition = &plan.partitions[i];
        bool is_concerned = node_ids_contain(plan_replicas(partition), job->id);
        bool had_successor = node_ids_contain(plan_replicas(partition), job->successor);
        /* Other drains are planned, too, because they take space. */
        enum plan_obstacle obstacle = plan_drain(&plan, partition);
        if (!is_concerned) continue;
        work.replicas++;
        work.bytes += partition->bytes;
        if (job->successor != NO_BROKER && partition->is_changed)
            work.diverted += had_successor || !node_ids_contain(plan_replicas(partition), job->successor);
        note_obstacle(&work, arena, partition, obstacle);
        if (partition->loses_rack && !work.rack_loss.n)
            work.rack_loss = arena_printf(arena, "%.*s-%d", SLICE_ARG(partition->topic), partition->index);
    }
    for (size_t i = 0; i < view->node_count; i++) {
        const struct plan_broker *broker = plan_broker(&plan, view->nodes[i].id);
        if (broker) work.busiest_bytes = max_i64(work.busiest_bytes, view->nodes[i].free_bytes - broker->free_bytes);
    }
    return work;
}

/* ---- a refill -------------------------------------------------------------------------------------------------------- */

struct node_work node_refill_work(const struct cluster_view *view, int32_t broker_id)
{
    struct node_work work = {0};
    for (size_t i = 0; i < view->partition_count; i++) {
        const struct view_partition *partition = &view->partitions[i];
        if (!node_ids_contain(partition->replicas, broker_id) || node_ids_contain(partition->isr, broker_id)) continue;
        work.replicas++;
        work.bytes += missing_bytes(partition, broker_id);
        work.busiest_bytes = work.bytes;
        if (partition->leader != NO_LEADER || work.blocked++ > 0) continue;
        work.obstacle =
            arena_printf(client_arena(view->client),
                         "%.*s-%d has no leader to copy from: start a broker that has its records; if they are lost, delete the "
                         "topic, or go on without them with skiff topic elect --unclean",
                         SLICE_ARG(partition->topic), partition->index);
    }
    return work;
}
