/* Following: APPEND and HEARTBEAT (3.5), which the leader sends to voters, and FOLLOW, with which learners ask for entries. */
#include "common/mutant.h"
#include "controller/raft/raft_state.h"

/* ---- answers --------------------------------------------------------------------------------------------------------- */

/* Whether the message came as the answer to our FOLLOW. Then the next FOLLOW acknowledges it. */
static bool is_answer_to_follow(const struct raft_message *message) { return message->request == 0; }

static void send_follow(struct raft *raft, struct raft_message *follow)
{
    ASSERT(raft->role == RAFT_LEARNER);
    raft->state.learner.asked_us = raft->now_us;
    raft_send_after_persist(raft, follow);
}

static void answer_match(struct raft *raft, const struct raft_message *message, int64_t index)
{
    if (is_answer_to_follow(message)) {
        if (raft->role != RAFT_LEARNER) return; /* this node is a voter now: the leader will send by itself */
        struct raft_message follow = raft_message_make(raft, RAFT_FOLLOW, message->from);
        follow.follow.index = index;
        send_follow(raft, &follow);
        return;
    }
    struct raft_message answer = raft_answer_make(raft, RAFT_APPEND_ANSWER, message);
    answer.append_answer.index = index;
    raft_send_after_persist(raft, &answer); /* R2 */
}

/* The logs differ at prev_index: tells the leader the last place where they can still agree (5.3, with etcd's term hint). */
static void answer_mismatch(struct raft *raft, const struct raft_message *message)
{
    int64_t hint = raft_log_last_with_term(&raft->log, message->append.prev_index, message->append.prev_term);
    int64_t hint_term = 0;
    bool is_known = raft_log_term(&raft->log, hint, &hint_term);
    ASSERT(is_known);
    if (is_answer_to_follow(message)) {
        if (raft->role != RAFT_LEARNER) return;
        struct raft_message follow = raft_message_make(raft, RAFT_FOLLOW, message->from);
        follow.follow.is_rejected = true;
        follow.follow.index = message->append.prev_index;
        follow.follow.hint_index = hint;
        follow.follow.hint_term = hint_term;
        send_follow(raft, &follow);
        return;
    }
    struct raft_message answer = raft_answer_make(raft, RAFT_APPEND_ANSWER, message);
    answer.append_answer.is_rejected = true;
    answer.append_answer.index = message->append.prev_index;
    answer.append_answer.hint_index = hint;
    answer.append_answer.hint_term = hint_term;
    raft_send_after_persist(raft, &answer);
}

/* ---- lost entries ---------------------------------------------------------------------------------------------------- */

/* True if an entry is missing that this very directory has confirmed to the leader. Either the directory was replaced by an older copy of
 * itself, or the disk lost a write that it had called durable. */
static bool has_lost_confirmed(const struct raft *raft, const struct raft_message *message)
{
    int64_t index = message->heartbeat.confirmed_index, term = message->heartbeat.confirmed_term;
    if (index <= raft->commit_index || raft->incoming.is_installing || MUTANT("old_copy_keeps_vote")) return false;
    return index > raft_log_last_index(&raft->log) || (term > 0 && !raft_log_matches(&raft->log, index, term));
}

/* The same for leaders whose heartbeats do not tell what this directory has confirmed. After a refusal a leader tries an earlier entry,
 * unless this directory has confirmed the refused one. So the same prev_index for the third time means that it has. */
static bool is_refused_for_ever(struct raft *raft, const struct raft_message *message)
{
    bool is_same = raft->refused.index == message->append.prev_index && raft->refused.term == message->term;
    raft->refused.count = is_same ? raft->refused.count + 1 : 1;
    raft->refused.index = message->append.prev_index;
    raft->refused.term = message->term;
    return raft->refused.count == 3 && !MUTANT("old_copy_keeps_vote");
}

/* A directory that has lost entries may have lost votes, too, and must not vote any more. So it takes a new directory id, as if the disk
 * had been replaced: it follows as a learner, and becomes a voter again when it has caught up (raft_change.c). */
static void give_up_vote(struct raft *raft, int64_t lost_index)
{
    raft->actions->lost_index = lost_index;
    raft_become_another(raft);
    raft_learner_follow(raft);
}

/* ---- APPEND ---------------------------------------------------------------------------------------------------------- */

/* The message comes from the network: all that is certain is that it could be decoded. */
static bool is_follower_well_formed(const struct raft_message *message)
{
    int64_t term = message->append.prev_term;
    for (uint32_t i = 0; i < message->append.count; i++) {
        const struct raft_entry *entry = &message->append.entries[i];
        if (entry->term < term || entry->term < 1 || entry->term > message->term) return false;
        term = entry->term;
        struct uuid cluster_id;
        struct raft_membership membership;
        if (entry->type == RAFT_ENTRY_VOTERS && raft_membership_decode(buf_slice(entry->bytes), &cluster_id, &membership) != ERR_OK)
            return false;
    }
    return message->append.prev_index >= 0 && message->append.prev_term >= 0 && message->append.commit >= 0;
}

/* The index of the message's first entry that the log does not have yet. */
static int64_t first_new(const struct raft *raft, const struct raft_message *message)
{
    int64_t index = message->append.prev_index + 1;
    if (MUTANT("truncate_without_conflict")) return index;
    for (uint32_t i = 0; i < message->append.count; i++, index++) {
        if (index <= raft->commit_index) continue; /* the same in every log, and perhaps compacted away here */
        if (!raft_log_matches(&raft->log, index, message->append.entries[i].term)) break;
    }
    return index;
}

/* Returns false if the new entries have an earlier term than the committed entry before them: no leader sends that. */
static bool append_entries(struct raft *raft, const struct raft_message *message)
{
    raft->leader_commit = message->append.commit;
    int64_t prev = message->append.prev_index, last = prev + message->append.count, from = first_new(raft, message);
    if (from > last) return true;
    int64_t term_before = 0;
    bool is_known = raft_log_term(&raft->log, from - 1, &term_before);
    if (is_known && message->append.entries[from - prev - 1].term < term_before) return false;
    if (from <= raft_log_last_index(&raft->log)) raft_truncate(raft, from);
    ASSERT(from == raft_log_last_index(&raft->log) + 1);
    for (int64_t index = from; index <= last; index++) {
        const struct raft_entry *entry = &message->append.entries[index - prev - 1];
        (void)raft_append(raft, entry->term, entry->type, entry->bytes);
    }
    return true;
}

/* This node may have become a voter or a learner by what was appended or truncated. */
static void take_membership(struct raft *raft, struct raft_member leader)
{
    if (raft_is_voter(raft) != (raft->role == RAFT_LEARNER)) return;
    raft_become_follower(raft, raft->hard.term, leader);
}

void raft_follower_on_append(struct raft *raft, const struct raft_message *message)
{
    ASSERT(raft->role == RAFT_FOLLOWER || raft->role == RAFT_LEARNER);
    if (!is_follower_well_formed(message) || raft->incoming.is_installing) return;
    int64_t prev = message->append.prev_index, last = prev + message->append.count;
    bool is_joined = prev <= raft->commit_index || raft_log_matches(&raft->log, prev, message->append.prev_term);
    if (!is_joined) {
        if (!is_answer_to_follow(message) && is_refused_for_ever(raft, message))
            give_up_vote(raft, prev);
        else
            answer_mismatch(raft, message);
        return;
    }
    if (!append_entries(raft, message)) return;
    raft_commit_to(raft, min_i64(message->append.commit, max_i64(last, raft->commit_index)));
    take_membership(raft, message->from);
    answer_match(raft, message, max_i64(last, raft->commit_index));
}

/* The log is known to be equal to the leader's up to this index. */
static int64_t shared_index(const struct raft *raft, const struct raft_message *message)
{
    int64_t index = message->heartbeat.confirmed_index, term = message->heartbeat.confirmed_term;
    if (index == 0) return raft_log_last_index(&raft->log); /* the leader's version does not tell, or `commit` is 0, too */
    return term > 0 && raft_log_matches(&raft->log, index, term) ? index : 0;
}

void raft_follower_on_heartbeat(struct raft *raft, const struct raft_message *message)
{
    ASSERT(raft->role == RAFT_FOLLOWER || raft->role == RAFT_LEARNER);
    raft->rank = message->heartbeat.rank;
    raft->leader_commit = max_i64(message->heartbeat.leader_commit, message->heartbeat.commit);
    if (has_lost_confirmed(raft, message)) {
        give_up_vote(raft, message->heartbeat.confirmed_index);
        return;
    }
    /* The snapshot will replace the state, so the commit index must not pass it. A later heartbeat commits the rest. */
    if (!raft->incoming.is_installing) raft_commit_to(raft, min_i64(message->heartbeat.commit, shared_index(raft, message)));
    struct raft_message answer = raft_answer_make(raft, RAFT_HEARTBEAT_ANSWER, message);
    answer.heartbeat_answer.sent_us = message->heartbeat.sent_us;
    raft_send_now(raft, &answer); /* without waiting for the disk */
}

/* ---- learners -------------------------------------------------------------------------------------------------------- */

void raft_learner_follow(struct raft *raft)
{
    ASSERT(raft->role == RAFT_LEARNER);
    ASSERT(raft->leader.id != RAFT_NOBODY);
    struct raft_message follow = raft_message_make(raft, RAFT_FOLLOW, raft->leader);
    follow.follow.is_rejected = true; /* so the leader looks for the place where the logs agree */
    follow.follow.index = follow.follow.hint_index = raft_log_last_index(&raft->log);
    follow.follow.hint_term = raft_log_last_term(&raft->log);
    send_follow(raft, &follow);
    raft->state.learner.probe_deadline_us = raft->now_us + raft->config.fetch_timeout_us;
}

static void look_for_leader(struct raft *raft, int64_t delay_us)
{
    raft_set_leader(raft, RAFT_NO_MEMBER);
    raft->state.learner.asked_us = RAFT_NEVER;
    raft->state.learner.probe_deadline_us = saturating_add_i64(raft->now_us, delay_us);
}

/* Looks for the next leader within RAFT_RETRY_MOST_US: about the time in which the voters elect one. */
void raft_learner_lost_leader(struct raft *raft)
{
    ASSERT(raft->role == RAFT_LEARNER);
    look_for_leader(raft, raft_random_below(raft, RAFT_RETRY_MOST_US));
}

void raft_learner_tick(struct raft *raft)
{
    ASSERT(raft->role == RAFT_LEARNER);
    if (raft->now_us < raft->state.learner.probe_deadline_us) return;
    if (raft->leader.id != RAFT_NOBODY && raft->now_us - raft->leader_contact_us < raft->config.fetch_timeout_us) {
        raft->state.learner.probe_deadline_us = raft->leader_contact_us + raft->config.fetch_timeout_us;
        return;
    }
    int64_t delay = raft->state.learner.probe_delay_us;
    raft->state.learner.probe_delay_us = min_i64(2 * delay, raft->config.heartbeat_us);
    look_for_leader(raft, delay + raft_random_below(raft, delay));
    raft_probe_all(raft);
}

/* Whether this PROBE_ANSWER may be the answer to our FOLLOW. Then no FOLLOW is under way any more. */
static bool is_refused_by_leader(const struct raft *raft, const struct raft_message *message)
{
    return message->type == RAFT_PROBE_ANSWER && raft_member_equal(message->from, raft->leader) &&
           raft->state.learner.asked_us != RAFT_NEVER;
}

void raft_learner_hear(struct raft *raft, const struct raft_message *message)
{
    ASSERT(raft->role == RAFT_LEARNER);
    struct raft_member leader = message->type == RAFT_PROBE_ANSWER ? message->probe.leader : message->from;
    bool is_known = leader.id != RAFT_NOBODY && leader.id != raft->config.self.id && message->term >= raft->hard.term;
    if (is_refused_by_leader(raft, message) && !is_known) {
        raft_learner_lost_leader(raft);
        return;
    }
    if (!is_known) return;
    bool is_asking = raft->state.learner.asked_us != RAFT_NEVER && raft_member_equal(raft->leader, leader);
    /* The answer to an older FOLLOW must not cause another one while one is under way: two would become four. */
    bool is_fresh = is_asking && raft->now_us - raft->state.learner.asked_us < raft->config.heartbeat_us;
    if (is_asking && (is_fresh || !is_refused_by_leader(raft, message))) return;
    raft_become_follower(raft, message->term, leader); /* takes the term; a learner stays one */
    raft->is_leader_connected = raft_member_equal(message->from, leader) || MUTANT("leader_alive_by_hearsay");
    raft->state.learner.probe_delay_us = RAFT_FIRST_PROBE_US;
    raft_learner_follow(raft);
}

void raft_learner_on_send_failed(struct raft *raft, int32_t node_id)
{
    if (raft->role == RAFT_LEARNER && raft->leader.id == node_id) raft_learner_lost_leader(raft);
}
