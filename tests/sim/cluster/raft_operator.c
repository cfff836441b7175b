/* The operator of a simulated Raft cluster: asks every node that believes it leads to add or remove voters, at any moment, and lets a fault
 * follow within the few milliseconds that the steps of a change take. Some controllers join by themselves. The last one comes back at
 * another port now and then. */
#include "controller/raft/raft_membership.h"
#include "tests/sim/cluster/raft_cluster_internal.h"

#include <stdio.h>

static int count_controllers(const struct cluster *cluster) { return cluster->options->voters + cluster->options->spares; }

void raft_operator_configure(struct replica *replica, struct raft_node_config *config)
{
    struct cluster *cluster = replica->cluster;
    int mover = count_controllers(cluster) - 1;
    /* Until the cluster is founded the seeds are the founders. Then the operator names all controllers that stay in their place. */
    int seeds = raft_checker_committed(cluster->checker) > 0 ? mover : cluster->options->voters;
    size_t used = 0;
    for (int i = 0; i < seeds; i++) used += (size_t)snprintf(replica->seeds + used, sizeof replica->seeds - used, "node%d:%d,", i, PORT);
    config->voter_count = 0;
    config->seeds = replica->seeds;
    if (replica->number > mover) return;
    if (replica->number == mover) replica->port = (uint16_t)(PORT + prng_below(&cluster->faults, 3));
    config->wants_vote = prng_chance(&cluster->faults, 1, 2);
    config->advertised = (struct raft_node_voter){.id = replica->number, .port = replica->port};
    snprintf(config->advertised.host, sizeof config->advertised.host, "node%d", replica->number);
}

static void toggle_any_voter(struct cluster *cluster, struct raft_voters *voters)
{
    const struct replica *replica = &cluster->replicas[prng_below(&cluster->faults, (uint64_t)count_controllers(cluster))];
    if (raft_voters_find(voters, replica->number))
        raft_voters_remove(voters, replica->number);
    else if (replica->raft)
        raft_voters_put(voters, (struct raft_member){replica->number, raft_node_directory_id(replica->raft)});
}

static bool ask_for_change(struct cluster *cluster, struct replica *leader)
{
    const struct raft_voters *now = &raft_membership_now(raft_node_raft(leader->raft))->current;
    struct raft_voters wanted = *now;
    for (int64_t count = prng_range(&cluster->faults, 1, 3); count > 0; count--) toggle_any_voter(cluster, &wanted);
    if (wanted.count < cluster->options->voters_least || raft_voters_equal(&wanted, now)) return false;
    if (wanted.count == 1 && wanted.voters[0].id == count_controllers(cluster) - 1) return false; /* nobody would find it after a move */
    return raft_node_change_voters(leader->raft, &wanted) == RAFT_CHANGE_BEGUN;
}

void raft_operator_act(void *context)
{
    struct cluster *cluster = context;
    int64_t now_us = sim_now_us(cluster->sim);
    if (cluster->is_peaceful) return;
    for (int i = 0; i < cluster->count; i++) {
        struct replica *replica = &cluster->replicas[i];
        if (!replica->raft || !sim_node_is_running(replica->node) || !raft_is_leader(raft_node_raft(replica->raft))) continue;
        if (!ask_for_change(cluster, replica)) continue;
        cluster->result->changes++;
        if (cluster->options->has_faults && prng_chance(&cluster->faults, 1, 2))
            sim_at(cluster->sim, now_us + prng_range(&cluster->faults, 0, 8 * SIM_MS), raft_cluster_fault, cluster);
    }
    int64_t most_us = prng_chance(&cluster->faults, 2, 3) ? 3 * SIM_MS : 500 * SIM_MS;
    sim_at(cluster->sim, now_us + prng_range(&cluster->faults, 1, most_us), raft_operator_act, cluster);
}
