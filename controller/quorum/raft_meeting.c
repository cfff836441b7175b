/* How nodes that share only a zookeeper.connect become one cluster. Its addresses are their seeds. They belong to no node: each node
 * listens, besides its own port, at those of its machine that are free. A *knock* is a probe to the first address.
 *
 * Nobody knows how many nodes there will be, so one founds the cluster alone. These rules keep it from founding a second one:
 *
 *  1. Only the node that listens at the first address founds. The kernel gives a port to one process.
 *
 *  2. When that node ends, another one of its machine takes the address over.
 *
 *  3. All members of a cluster knock for as long as they run, and a founder first listens for two such periods or more. So a founder that
 *     has lost its disk hears of its cluster, even if it knows no other address.
 *
 *  4. A node that has heard of a cluster founds none.
 *
 *  5. If the lists have different orders, several nodes are first. They probe each other, and the lowest directory id founds.
 *
 * Members that are all stopped or cut off cannot knock. broker/process/legacy_cluster.c looks for their data on this machine. If a second
 * cluster begins all the same, it has another id, and Raft lets no message pass between the two. */
#include "controller/quorum/raft_node_internal.h"
#include "controller/raft/raft_membership.h"

#define TICK_MS       200
#define KNOCK_REST_US 600000 /* after a name that is not known, or a program that is no controller */

static bool is_in_no_cluster(const struct raft_node *node) { return uuid_is_zero(raft_cluster_id(node->raft)); }

static void probe_for_meeting(struct raft_node *node, int32_t node_id)
{
    struct raft_event event = raft_node_event(node, RAFT_ASK);
    event.node_id = node_id;
    raft_node_process(node, &event);
}

/* Returns whether this node now has all places of its machine. */
static bool take_free_places(struct raft_node *node)
{
    const struct raft_meeting *meeting = node->config.meeting;
    bool has_all = true;
    for (uint32_t i = 0; i < meeting->place_count; i++) {
        bool *has = &node->meeting.has_place[i];
        if (meeting->places[i].port == 0 || *has) continue;
        *has = node->callbacks.listen(node->callbacks.user, &meeting->places[i]);
        has_all &= *has;
    }
    return has_all;
}

/* Counts ticks, not time: a process that stood still has not listened. */
static void found_when_quiet(struct raft_node *node)
{
    struct raft_voters self = {0};
    node->config.is_founding = node->meeting.has_place[0] && node->config.meeting->may_found && !node->meeting.has_heard_cluster;
    if (!node->config.is_founding || node->meeting.quiet_ticks++ != node->config.meeting->listen_ms / TICK_MS) return;
    log_line(env_logger(node->env), LOG_INFO, "raft",
             "node %d is at the first address of zookeeper.connect and discovers no cluster: it bootstraps one", node->config.node_id);
    raft_voters_put(&self, (struct raft_member){.id = node->config.node_id});
    struct raft_event event = raft_node_event(node, RAFT_LISTED);
    event.listed = &self;
    raft_node_process(node, &event);
    event = raft_node_event(node, RAFT_TICK); /* founds before any other message is looked at */
    raft_node_process(node, &event);
}

void raft_meeting_on_timer(struct env_timer *timer, int64_t now_us)
{
    struct raft_node *node = CONTAINER_OF(timer, struct raft_node, meeting.timer);
    if (node->has_failed) return;
    bool has_all = take_free_places(node), is_first = node->meeting.has_place[0];
    if (is_in_no_cluster(node))
        found_when_quiet(node);
    else if (!is_first && now_us >= node->meeting.knock_us)
        probe_for_meeting(node, raft_seed_id(0));
    if (is_in_no_cluster(node) || !is_first || !has_all) env_timer_set(node->env, timer, now_us + (int64_t)TICK_MS * 1000);
}

void raft_meeting_on_failure(struct raft_node *node, int32_t node_id, enum err err)
{
    if (node_id != raft_seed_id(0) || node->has_failed) return;
    if (err == ERR_RESET) (void)take_free_places(node); /* tools with --zookeeper ask there right after a node was killed */
    bool has_failed_so_before = err == node->meeting.failure;
    node->meeting.failure = err;
    if (err != ERR_REFUSED && has_failed_so_before) node->meeting.knock_us = env_now_us(node->env) + KNOCK_REST_US;
}

const char *raft_meeting_hear(struct raft_node *node, const struct raft_message *message, const struct raft_card *card)
{
    if (message->type == RAFT_PROBE_ANSWER) node->meeting.failure = ERR_OK;
    if (!is_in_no_cluster(node)) return NULL;
    if (uuid_is_zero(message->cluster_id)) {
        bool is_before = memcmp(&message->from.directory_id, &node->identity.directory_id, sizeof(struct uuid)) < 0;
        if (card->is_founding && is_before) node->meeting.quiet_ticks = 0;
        return NULL;
    }
    if (card->meeting_path != node->config.meeting->path)
        return "a cluster with another /path is already at zookeeper.connect: make the paths the same, or give each cluster its own port "
               "there";
    node->meeting.has_heard_cluster = true;
    if (message->type == RAFT_PROBE) probe_for_meeting(node, message->from.id); /* only an answer names the voters */
    return NULL;
}
