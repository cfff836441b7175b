/* Each client is a member of one consumer group. member.h has the invariants. */
#include "tests/sim/cluster/cluster.h"

static void draw_group(struct cluster *cluster, struct prng *prng)
{
    struct workload_topic *topic = workload_add_topic(&cluster->workload, GROUP_PARTITIONS);
    topic->records_max = 100;
    topic->think_us = prng_range(prng, 400, 2000) * SIM_MS;
    group_history_init(&cluster->groups, &cluster->verdict, (enum member_protocols)prng_range(prng, MEMBERS_CLASSIC, MEMBERS_MIXED));
    cluster->groups.topic = topic;
    cluster->workload.groups = &cluster->groups;
    cluster->workload.client_count = 3;
    cluster->rebalance_interval_ms = prng_range(prng, 100, 2000);
    cluster->groups.static_clients = prng_chance(prng, 1, 2) ? (uint32_t)prng_below(prng, 8) : 0;
    cluster->groups.has_second_topic = prng_chance(prng, 1, 2);
    cluster->groups.has_racks = prng_chance(prng, 1, 2) && !cluster_has(cluster, WITH(ADMIN) | WITH(NODES)); /* those have their own */
}

static void configure_rack(const struct cluster_node *node, struct config *config)
{
    if (node->cluster->groups.has_racks) cluster_set_config(config, "broker.rack=%s", sim_node_host(node->node));
}

/* Times of seconds, so that they pass within a run. */
static void configure_group(const struct cluster_node *, struct config *config)
{
    config->values[CONFIG_GROUP_CONSUMER_SESSION_TIMEOUT_MS].number = MEMBER_SESSION_MS;
    config->values[CONFIG_GROUP_CONSUMER_MIN_SESSION_TIMEOUT_MS].number = MEMBER_SESSION_MS;
    config->values[CONFIG_GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS].number = 100;
}

static void begin_member(struct cluster *, struct client *client) { member_begin(&client->member); }

static bool has_group_committed(struct cluster *cluster, int64_t since_us)
{
    return group_history_has_commits(&cluster->groups, GROUP_PARTITIONS, since_us);
}

static bool is_group_stable(struct cluster *cluster) { return members_are_stable(&cluster->workload); }

static void report_group(struct cluster *cluster, struct seed_run *run)
{
    const struct group_history *history = &cluster->groups;
    run->is_vacuous |= history->acked == 0 || history->rebalances < 2;
    seed_count_work(run, "offsets committed", history->acked, 1);
    seed_count(run, "offsets read", history->read, 1);
    seed_count_work(run, "rebalances", history->rebalances, 1);
    if (history->static_clients) seed_count(run, "former static members fenced", history->fencings, 10);
    if (history->protocols != MEMBERS_CLASSIC) seed_count(run, "heartbeats of KIP-848", history->heartbeats, 3);
    if (!cluster_has(cluster, WITH(COMPACTION)))
        seed_count(run, "logs of coordinators compacted", sim_mark_count(cluster->sim, "a log was compacted"), 10);
}

const struct sim_feature with_group = {
    "group",
    25,
    .has_coordinator = true,
    .draw = draw_group,
    .configure = configure_rack,
    .override = configure_group,
    .begin_client = begin_member,
    .has_progressed = has_group_committed,
    .is_settled = is_group_stable,
    .report = report_group,
};
