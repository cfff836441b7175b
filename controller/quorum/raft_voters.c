/* Changes of the voters, above Raft: which controllers could get a vote, which get one by themselves (controller.quorum.auto.join.enable),
 * when addresses go into the log, and what an operator is told. controller/raft/raft_change.c decides whether a change is safe. */
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/quorum/raft_contacts.h"
#include "controller/quorum/raft_node_internal.h"
#include "controller/raft/raft_membership.h"

#include <stdio.h>

#define ADVICE_FIRST_US 3000000    /* a controller that joins by itself has its vote sooner */
#define ADVICE_AGAIN_US 3600000000 /* nothing is broken yet, but a lost disk would be the end of the cluster */

void raft_node_allow_changes(struct raft_node *node) { node->voters.may_change = true; }

enum raft_change_verdict raft_node_change_voters(struct raft_node *node, const struct raft_voters *wanted)
{
    ASSERT(node->voters.may_change);
    struct buf *addresses = raft_addresses_encode(node->addresses, wanted);
    struct raft_event event = raft_node_event(node, RAFT_CHANGE);
    event.change.voters = wanted;
    event.change.addresses = buf_slice(addresses);
    node->voters.verdict = RAFT_CHANGE_NOT_LEADER;
    raft_node_process(node, &event);
    buf_unref(addresses);
    return node->voters.verdict;
}

void raft_node_move_voter(struct raft_node *node, struct raft_member voter, const struct raft_node_voter *to)
{
    raft_addresses_move(node->addresses, voter, to, env_now_us(node->env));
}

const struct raft_node_voter *raft_node_address(const struct raft_node *node, int32_t id)
{
    return raft_addresses_find(node->addresses, id);
}

const struct raft_card *raft_node_card(const struct raft_node *node, struct raft_member member)
{
    return raft_addresses_card(node->addresses, member);
}

/* With zookeeper.connect every node is a controller, and nobody has asked for all of them to vote. */
static bool has_enough_voters(const struct raft_node *node)
{
    return node->config.meeting && raft_membership_now(node->raft)->current.count >= RAFT_MEETING_VOTERS;
}

/* The controllers that follow this leader and whose node ids have no vote, as many as there is room for among the voters. */
static struct raft_voters find_aspirants(const struct raft_node *node, bool must_want_vote)
{
    const struct raft_voters *voters = &raft_membership_now(node->raft)->current;
    struct raft_voters found = {0};
    size_t count = raft_peers_status(node->raft, NULL, 0);
    if (count <= voters->count || has_enough_voters(node)) return found;
    struct raft_peer_status *peers = mem_calloc(count, sizeof *peers);
    (void)raft_peers_status(node->raft, peers, count);
    for (size_t i = 0; i < count && voters->count + found.count < VOTERS_MAX; i++) {
        const struct raft_card *card = raft_node_card(node, peers[i].member);
        if (must_want_vote && node->callbacks.is_removed && node->callbacks.is_removed(node->callbacks.user, peers[i].member.id)) continue;
        if (card && (card->wants_vote || !must_want_vote) && !raft_voters_find(voters, peers[i].member.id))
            raft_voters_put(&found, peers[i].member);
    }
    mem_free(peers);
    return found;
}

/* Two voters are worse than one: each of them can stop the cluster. So a lone voter waits for two more, and takes both in one change. They
 * are drawn at random, so that a controller which cannot join keeps no other one out. Returns why they have no vote yet, or NULL. */
static const char *let_aspirants_join(struct raft_node *node)
{
    struct raft_voters wanted = raft_membership_now(node->raft)->current, aspirants = find_aspirants(node, true);
    uint32_t needed = wanted.count == 1 && !MUTANT("join_rests_at_two") ? 2 : 1;
    if (aspirants.count == 0) return NULL;
    if (aspirants.count < needed)
        return "two nodes do not fail over, and a third controller must start first, because two voters are no safer than one";
    uint64_t first = env_random64(node->env) % aspirants.count;
    for (uint32_t i = 0; i < needed; i++) raft_voters_put(&wanted, aspirants.voters[(first + i) % aspirants.count]);
    return raft_change_text(raft_node_change_voters(node, &wanted));
}

/* `idle`: controllers without a vote. The leader names all of them, each of them names itself. */
static void advise_operator(struct raft_node *node, const struct raft_voters *idle, const char *obstacle, int64_t now_us)
{
    char idle_text[200], voters_text[200];
    if (!raft_voters_equal(idle, &node->voters.idle)) node->voters.advice_us = now_us + ADVICE_FIRST_US;
    node->voters.idle = *idle;
    if (idle->count == 0 || now_us < node->voters.advice_us) return;
    node->voters.advice_us = now_us + ADVICE_AGAIN_US;
    raft_voter_ids_text(idle, idle_text, sizeof idle_text);
    raft_voter_ids_text(&raft_membership_now(node->raft)->current, voters_text, sizeof voters_text);
    if (!obstacle)
        obstacle = "run `skiff quorum add ID --bootstrap-server HOST:PORT` or `kafka-metadata-quorum add-controller`, or start them with "
                   "controller.quorum.auto.join.enable=true";
    log_line(env_logger(node->env), LOG_WARN, "raft",
             "controllers without a vote: %s. They cannot take over when the voters (%s) are lost: %s", idle_text, voters_text, obstacle);
}

static void tend_as_leader(struct raft_node *node, int64_t now_us)
{
    struct raft_voters voters = raft_membership_now(node->raft)->current, idle = find_aspirants(node, false);
    const char *obstacle = NULL;
    if (!raft_addresses_are_logged(node->addresses))
        (void)raft_node_change_voters(node, &voters);
    else
        obstacle = let_aspirants_join(node);
    advise_operator(node, &idle, obstacle, now_us);
}

void raft_voters_check_config(struct raft_node *node)
{
    const struct raft_node_config *config = &node->config;
    uint32_t count = raft_membership_now(node->raft)->current.count;
    if (count == node->voters.checked_count || !raft_is_voter(node->raft) || !raft_membership_is_settled(node->raft)) return;
    node->voters.checked_count = count;
    if (count > 1 && config->voter_count == 1)
        log_line(env_logger(node->env), LOG_WARN, "raft",
                 "the quorum has %u voters, but the config of this node names only itself. With an empty disk it would bootstrap another "
                 "cluster: name all controllers in controller.quorum.bootstrap.servers, or in controller.quorum.voters if that is set",
                 count);
    if (count == 1 && !config->meeting && raft_count_seeds(config->seeds) > 1)
        log_line(env_logger(node->env), LOG_WARN, "raft",
                 "this node is the only voter, although controller.quorum.bootstrap.servers names others. If they run and `skiff quorum "
                 "status` does not list them, they are clusters of their own");
}

void raft_voters_tend(struct raft_node *node)
{
    int64_t now_us = env_now_us(node->env);
    int32_t id = node->config.node_id;
    if (node->has_failed || node->applied_index == 0 || !node->voters.may_change) return;
    if (raft_known_leader(node->raft).id == RAFT_NOBODY || !raft_membership_is_settled(node->raft)) return;
    if (raft_is_leader(node->raft)) {
        tend_as_leader(node, now_us);
        return;
    }
    struct raft_voters idle = {0};
    if (!has_enough_voters(node) && raft_node_address(node, id) && !raft_voters_find(&raft_membership_now(node->raft)->current, id))
        raft_voters_put(&idle, (struct raft_member){.id = id});
    advise_operator(node, &idle, node->config.wants_vote ? "see the log of the active controller" : NULL, now_us);
}

void raft_voters_log(const struct raft_node *node, const struct raft_entry *entry)
{
    struct uuid cluster_id;
    struct raft_membership membership;
    char text[VOTERS_MAX * 40] = "";
    size_t n = 0;
    if (raft_membership_decode(buf_slice(entry->bytes), &cluster_id, &membership) != ERR_OK) return; /* checked when it was appended */
    for (uint32_t i = 0; i < membership.current.count && n < sizeof text; i++) {
        char directory_id[UUID_TEXT_SIZE];
        uuid_text(membership.current.voters[i].directory_id, directory_id);
        n += (size_t)snprintf(text + n, sizeof text - n, "%s%d (%s)", i ? ", " : "", membership.current.voters[i].id, directory_id);
    }
    log_line(env_logger(node->env), LOG_INFO, "raft", "voters: %s%s", text, membership.outgoing.count ? "; a change is in progress" : "");
}

bool raft_node_awaits_vote(const struct raft_node *node)
{
    return raft_voters_find(&raft_membership_now(node->raft)->current, node->config.node_id) &&
           !(raft_is_voter(node->raft) && raft_membership_is_settled(node->raft));
}
