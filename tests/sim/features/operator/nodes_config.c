/* The configs of nodes that come and go. */
#include "tests/sim/features/operator/nodes.h"

#include "common/mem.h"

#include <stdio.h>

#define MEETING_PORT      2181
#define MEETING_LISTEN_MS 600

void nodes_configure(const struct cluster_node *node, struct config *config)
{
    const struct node_changes *changes = node_changes_of(node->cluster);
    char text[160];
    const int used = snprintf(text, sizeof text, "balancer.delay.ms=%lld\nbalancer.bytes.per.second=%lld\n",
                              (long long)changes->balancer_delay_ms, (long long)changes->throttle);
    if (changes->rack_count && !config_is_set(config, CONFIG_BROKER_RACK))
        (void)snprintf(text + used, sizeof text - (size_t)used, "broker.rack=rack%u\n", node->index % changes->rack_count);
    const enum err err = config_load(config, "simulated", slice_str(text));
    ASSERT(err == ERR_OK);
}

/* As broker/process/legacy_cluster.c does it, for one address on each controller's host. */
static const struct raft_meeting *plan_meeting(const struct cluster_node *node, const struct raft_node_config *raft, uint32_t seed_count)
{
    struct raft_meeting *meeting = mem_alloc(sizeof *meeting);
    *meeting = (struct raft_meeting){.place_count = seed_count,
                                     .inner_host = sim_node_host(node->node),
                                     .listen_ms = MEETING_LISTEN_MS,
                                     .may_found = node->cluster->phase == PHASE_BIRTH};
    meeting->places[node->index] = raft->advertised;
    meeting->places[node->index].port = MEETING_PORT;
    return meeting;
}

/* Seeds take the place of the list of voters. After the founding the operator keeps them current, as docs/operate/scaling.md demands. */
void nodes_configure_quorum(const struct cluster_node *node, struct raft_node_config *raft)
{
    const struct cluster *cluster = node->cluster;
    const enum discovery discovery = node_changes_of(cluster)->discovery;
    const bool meets = discovery == DISCOVERY_MEETING && cluster_is_voter(node);
    uint32_t count = raft->voter_count;
    if (cluster->phase == PHASE_BIRTH) count = discovery == DISCOVERY_AUTO_JOIN ? 1 : count - cluster_is_absent(&cluster->nodes[count - 1]);
    if (cluster_is_voter(node)) raft->advertised = raft->voters[node->index];
    raft->wants_vote = cluster_is_voter(node) && discovery != DISCOVERY_SEEDS;
    raft->voter_count = count == 1 && node->index == 0 && !meets;
    if (raft->voter_count) return;
    const size_t size = (size_t)count * 24;
    char *seeds = mem_alloc(size);
    for (size_t i = 0, used = 0; i < count; i++)
        used += (size_t)snprintf(seeds + used, size - used, "%s%s:%d", i ? "," : "", raft->voters[i].host,
                                 meets ? MEETING_PORT : raft->voters[i].port);
    raft->seeds = seeds;
    raft->only_joins = count == 1 || meets;
    if (meets) raft->meeting = plan_meeting(node, raft, count);
}
