/* Probes: "this is who I am, and whom I follow; and you?" Nodes send them when they look for a cluster or for its leader. The answer to a
 * probe is also the answer to every request that cannot be served.
 *
 * A probe is also how a voter learns that it was removed. The leader sends entries only to voters, so the removed one does not get the
 * entry that removes it. It would campaign for ever, and its broker would get no more metadata. */
#include "common/mutant.h"
#include "controller/raft/raft_state.h"

/* ---- sending --------------------------------------------------------------------------------------------------------- */

bool raft_is_outsider(const struct raft *raft, int32_t node_id)
{
    return node_id >= 0 && raft->commit_index > 0 && raft_membership_is_settled(raft) &&
           !raft_voters_find(&raft_membership_now(raft)->current, node_id);
}

static struct raft_message make_probe(const struct raft *raft, enum raft_message_type type, struct raft_member to)
{
    struct raft_message message = raft_message_make(raft, type, to);
    const struct raft_membership *membership = raft_membership_now(raft);
    /* Learners that passed on what they were told would keep a dead leader alive for each other. */
    message.probe.leader = raft->role == RAFT_LEARNER && !raft->is_leader_connected ? RAFT_NO_MEMBER : raft->leader;
    message.probe.proposed_cluster_id = raft->config.proposed_cluster_id;
    message.probe.rollback = raft->hard.rollback;
    message.probe.is_born = raft->role != RAFT_UNBORN;
    if (!message.probe.is_born) {
        raft_birth_describe(raft, &message.probe.voters);
        return message;
    }
    /* Of a joint membership the old voters. A founder that has not heard of the founding may be needed to commit the new membership, so it
     * must learn that it is a voter. It cannot be elected with its empty log: a majority of the old voters has the first entry. */
    if (type == RAFT_PROBE_ANSWER) message.probe.voters = raft_membership_is_joint(membership) ? membership->outgoing : membership->current;
    if (raft_is_outsider(raft, to.id) && raft_log_term(&raft->log, raft->commit_index, &message.probe.outside_term))
        message.probe.outside_index = raft->commit_index;
    return message;
}

void raft_send_probe(struct raft *raft, int32_t node_id)
{
    if (node_id == raft->config.self.id) return;
    struct raft_message probe = make_probe(raft, RAFT_PROBE, (struct raft_member){.id = node_id});
    raft_send_now(raft, &probe);
}

void raft_send_probe_answer(struct raft *raft, struct raft_member to, uint64_t request)
{
    struct raft_message answer = make_probe(raft, RAFT_PROBE_ANSWER, to);
    answer.request = request;
    raft_send_now(raft, &answer);
}

void raft_probe_others(struct raft *raft)
{
    for (uint32_t i = 0; i < raft->config.listed_count; i++)
        if (!raft_voters_find(&raft_membership_now(raft)->current, raft->config.listed[i])) raft_send_probe(raft, raft->config.listed[i]);
    for (uint32_t i = 0; i < raft->config.seed_count; i++) raft_send_probe(raft, raft_seed_id(i));
}

void raft_probe_all(struct raft *raft)
{
    const struct raft_voters *voters = &raft_membership_now(raft)->current;
    for (uint32_t i = 0; i < voters->count; i++) raft_send_probe(raft, voters->voters[i].id);
    raft_probe_others(raft);
}

/* ---- hearing --------------------------------------------------------------------------------------------------------- */

/* The sender may be behind, and know only a time before this node got its vote. So its committed entry must be later than the entry that
 * makes this node a voter. */
static bool is_told_of_removal(const struct raft *raft, const struct raft_message *message)
{
    int64_t index = raft_history_last(&raft->history)->index, term = 0;
    if (message->probe.outside_index <= 0 || message->to.id != raft->config.self.id || MUTANT("removed_voter_is_not_told")) return false;
    bool is_of_other_term = raft_log_term(&raft->log, index, &term) && term != message->probe.outside_term;
    return is_of_other_term ? message->probe.outside_term > term : message->probe.outside_index > index;
}

/* A learner refuses a leader whose term is before its own, which a former voter can have from a campaign. And a voter that was away may
 * not know the node that leads now, nor that node its address. Both are mended when the leader gets a probe. */
static bool must_probe_leader(const struct raft *raft, const struct raft_message *answer)
{
    int32_t id = answer->probe.leader.id;
    return raft->leader.id == RAFT_NOBODY && id >= 0 && id != answer->from.id && raft->now_us >= raft->leader_probe_us &&
           !raft_voters_find(&raft_membership_now(raft)->current, id);
}

void raft_probe_hear(struct raft *raft, const struct raft_message *message)
{
    ASSERT(raft->role != RAFT_UNBORN && message->probe.is_born);
    bool is_answer = message->type == RAFT_PROBE_ANSWER;
    bool is_removed = raft->role != RAFT_LEARNER && is_told_of_removal(raft, message);
    struct raft_progress *peer = raft->role == RAFT_LEADER && is_answer ? raft_leader_peer(raft, message->from) : NULL;
    if (peer && !peer->is_voter) {
        peer->reached_us = raft->now_us;
        raft_change_consider(raft);
    }
    if (is_removed) {
        raft->is_disowned = true;
        raft_become_follower(raft, raft->hard.term, RAFT_NO_MEMBER);
    }
    /* A learner takes over a term only from its leader. The term of a candidate may never have a leader, and the learner would then refuse
     * the leader of a lower term, which nobody has deposed. */
    if (raft->role == RAFT_LEARNER) {
        if (is_answer) raft_learner_hear(raft, message);
    } else if (message->term > raft->hard.term && (is_answer || raft->role == RAFT_LEADER)) {
        raft_become_follower(raft, message->term, RAFT_NO_MEMBER);
    }
    if (!is_answer || !must_probe_leader(raft, message)) return;
    raft->leader_probe_us = raft->now_us + raft->config.heartbeat_us;
    raft_send_probe(raft, message->probe.leader.id);
}
