/* Changing the voters: one change at a time, each in two entries (joint consensus, 4.3).
 *
 * The first entry holds the new voters and, as `outgoing`, the old ones. From then on every decision needs a majority of both sets. When
 * that entry is committed, the leader appends the second one, without `outgoing`. So any two majorities have a voter in common, whatever
 * the sets are.
 *
 * The owner asks for most changes (RAFT_CHANGE). The leader makes one kind by itself: a voter whose disk was replaced follows as a learner,
 * and takes the place of its old directory when it has caught up.
 *
 * A change cannot be taken back, and nothing is committed until a majority of the new voters answers. So it is refused unless they do. */
#include "common/mutant.h"
#include "controller/raft/raft_state.h"

const char *raft_change_text(enum raft_change_verdict verdict)
{
    switch (verdict) {
    case RAFT_CHANGE_NOT_LEADER: return "this controller is not the active one";
    case RAFT_CHANGE_BEGUN: break;
    case RAFT_CHANGE_BUSY: return "another change of the voters or of their leader is under way, or the disk of the leader is full";
    case RAFT_CHANGE_BEHIND: return "the new voter has not caught up with the metadata log";
    case RAFT_CHANGE_UNREACHED: return "the new voter does not answer at its address: check its advertised.listeners and the firewall";
    case RAFT_CHANGE_NO_MAJORITY: return "too few of the voters that would remain answer: start them first";
    }
    return "the change has begun and is not committed yet";
}

static void append_membership(struct raft *raft, const struct raft_membership *membership, struct slice addresses)
{
    struct buf *bytes = raft_membership_encode_with(raft->hard.cluster_id, membership, addresses);
    (void)raft_append(raft, raft->hard.term, RAFT_ENTRY_VOTERS, bytes);
    buf_unref(bytes);
    raft_leader_sync_peers(raft);
    raft_leader_replicate(raft);
}

bool raft_membership_is_settled(const struct raft *raft)
{
    const struct raft_history_item *last = raft_history_last(&raft->history);
    return last->index <= raft->commit_index && !raft_membership_is_joint(&last->membership);
}

/* 4.1: no other change is under way, and an entry of this leader's own term is committed (the correction of 2015). */
static bool may_change(const struct raft *raft)
{
    bool has_own_commit = raft->commit_index >= raft->state.leader.term_first_index || MUTANT("change_before_own_commit");
    bool is_settled = raft_membership_is_settled(raft) || MUTANT("two_changes_at_once");
    return has_own_commit && is_settled && raft->state.leader.transfer_to == RAFT_NOBODY;
}

/* ---- changes that the owner asks for --------------------------------------------------------------------------------- */

static bool is_recent(const struct raft *raft, int64_t then_us) { return then_us > raft->now_us - raft->config.fetch_timeout_us / 2; }

/* A learner connects to the leader, but the leader connects to a voter. A probe shows whether that works. */
static enum raft_change_verdict judge_newcomer(struct raft *raft, struct raft_member member)
{
    struct raft_progress *peer = raft_leader_peer(raft, member);
    if (!peer || (!is_recent(raft, peer->last_caught_up_us) && !MUTANT("voter_added_behind"))) return RAFT_CHANGE_BEHIND;
    if (is_recent(raft, peer->reached_us) || MUTANT("voter_added_unreached")) return RAFT_CHANGE_BEGUN;
    raft_send_probe(raft, member.id);
    return RAFT_CHANGE_UNREACHED;
}

static enum raft_change_verdict judge_change(struct raft *raft, const struct raft_voters *wanted)
{
    enum raft_change_verdict verdict = RAFT_CHANGE_BEGUN;
    uint32_t answering = 0;
    if (!may_change(raft) || raft->is_full) return RAFT_CHANGE_BUSY;
    for (uint32_t i = 0; i < wanted->count; i++) {
        struct raft_member member = wanted->voters[i];
        const struct raft_progress *peer = raft_leader_peer(raft, member);
        bool is_self = raft_member_equal(member, raft->config.self);
        answering += is_self || (peer && !peer->is_unreachable && is_recent(raft, peer->last_contact_us));
        if (raft_membership_contains(raft_membership_now(raft), member)) continue;
        enum raft_change_verdict of_member = judge_newcomer(raft, member);
        if (verdict == RAFT_CHANGE_BEGUN) verdict = of_member;
    }
    bool has_majority = answering >= raft_majority(wanted->count) || MUTANT("change_without_majority");
    return verdict == RAFT_CHANGE_BEGUN && !has_majority ? RAFT_CHANGE_NO_MAJORITY : verdict;
}

enum raft_change_verdict raft_change_begin(struct raft *raft, const struct raft_voters *wanted, struct slice addresses)
{
    ASSERT(wanted->count > 0 && raft_voters_are_valid(wanted));
    if (raft->role != RAFT_LEADER) return RAFT_CHANGE_NOT_LEADER;
    enum raft_change_verdict verdict = judge_change(raft, wanted);
    if (verdict != RAFT_CHANGE_BEGUN) return verdict;
    if (!raft_voters_contain(wanted, raft->config.self)) { /* see raft_change_committed() */
        raft_leader_transfer(raft, RAFT_NOBODY);
        return RAFT_CHANGE_BUSY;
    }
    struct raft_membership joint = {.current = *wanted, .outgoing = raft_membership_now(raft)->current};
    /* If only addresses change, one entry is enough. */
    if (raft_voters_equal(&joint.current, &joint.outgoing) || MUTANT("change_without_joint")) joint.outgoing.count = 0;
    append_membership(raft, &joint, addresses);
    return RAFT_CHANGE_BEGUN;
}

/* ---- a replaced disk ------------------------------------------------------------------------------------------------- */

/* Whether this learner may take the place of the voter with its node id: it has every committed entry, and the old directory is silent. */
static bool has_replaced(struct raft *raft, const struct raft_progress *learner)
{
    const struct raft_membership *membership = raft_membership_now(raft);
    const struct raft_member *old = raft_voters_find(&membership->current, learner->member.id);
    if (learner->is_voter || learner->is_broker_only || !old || raft_member_equal(*old, raft->config.self)) return false;
    if (learner->match_index < raft->commit_index) return false;
    const struct raft_progress *voter = raft_leader_peer(raft, *old);
    ASSERT(voter);
    return voter->last_contact_us == INT64_MIN || raft->now_us - voter->last_contact_us > 2 * raft->config.heartbeat_us;
}

void raft_change_consider(struct raft *raft)
{
    ASSERT(raft->role == RAFT_LEADER);
    if (!may_change(raft)) return;
    for (size_t i = 0; i < raft->state.leader.peer_count; i++) {
        const struct raft_progress *peer = &raft->state.leader.peers[i];
        if (!has_replaced(raft, peer) || judge_newcomer(raft, peer->member) != RAFT_CHANGE_BEGUN) continue;
        struct raft_membership joint = {.outgoing = raft_membership_now(raft)->current};
        joint.current = joint.outgoing;
        raft_voters_put(&joint.current, peer->member);
        if (MUTANT("replaced_at_once")) joint.outgoing.count = 0;
        append_membership(raft, &joint, SLICE_NULL);
        return; /* one change at a time; and the array of peers has moved */
    }
}

/* ---- the end of a change --------------------------------------------------------------------------------------------- */

void raft_change_committed(struct raft *raft)
{
    ASSERT(raft->role == RAFT_LEADER);
    const struct raft_history_item *last = raft_history_last(&raft->history);
    struct raft_voters *outgoing = &raft->state.leader.outgoing;
    if (last->index > raft->commit_index || raft->commit_index < raft->state.leader.term_first_index) return;
    if (!raft_membership_is_joint(&last->membership)) {
        /* Voters that were removed get no heartbeat any more. The probe tells them why (raft_probe.c). */
        for (uint32_t i = 0; i < outgoing->count; i++)
            if (!raft_voters_find(&last->membership.current, outgoing->voters[i].id)) raft_send_probe(raft, outgoing->voters[i].id);
        outgoing->count = 0;
    } else if (raft_voters_contain(&last->membership.current, raft->config.self) || MUTANT("leader_removes_itself")) {
        struct raft_membership final = {.current = last->membership.current};
        *outgoing = last->membership.outgoing;
        append_membership(raft, &final, SLICE_NULL);
    } else {
        /* A leader never appends its own removal. After a crash it could be the only node with that entry. It would not campaign, and
         * would refuse its vote to the others, who may still need it. */
        raft_leader_transfer(raft, RAFT_NOBODY);
    }
}
