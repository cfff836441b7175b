/* Inside struct raft, for the files of controller/raft/ only. raft.c has the state diagram and the invariants.
 *
 * Terms (those of raft.h and of Raft itself hold here, too)
 *
 *   hard state     What must survive a crash besides the log: term, vote, cluster id, founders.
 *
 *   membership     The voters, by node id and directory id. It holds as soon as its entry is in the log, and no longer if that entry is
 *                  truncated. While it changes it is joint: decisions need a majority of the old and of the new voters.
 *
 *   own seat       This node's place among the voters.
 *
 *   succession     The order in which followers campaign when the leader is lost. The leader tells each follower its rank.
 *
 *   birth          How empty nodes agree on the founders of a cluster before there is a first term (raft_birth.c).
 *
 * Which fields of struct raft may be trusted, by role
 *
 *   every role     hard, log, history, snapshot and commit_index. Entries above commit_index may be replaced by a leader. What is above
 *                  log.durable_index may be gone after a crash. commit_index may be lower than the cluster's.
 *
 *   UNBORN         Only config and state.unborn. There is no term, no log and no leader; hard.founders is at most a promise.
 *
 *   LEARNER        `leader`, unless it is RAFT_NO_MEMBER: the node that it asks for entries, perhaps deposed meanwhile. rank and
 *                  election_deadline_us mean nothing.
 *
 *   FOLLOWER       `leader`, unless it is RAFT_NO_MEMBER: the leader of hard.term, as of leader_contact_us. It may have been deposed
 *                  since. `rank` is what the last heartbeat told, of this or of an earlier leader.
 *
 *   PRE_CANDIDATE  state.candidate. `leader` is RAFT_NO_MEMBER. The votes are only opinions: nobody has promised anything.
 *
 *   CANDIDATE      state.candidate, with votes of hard.term. This node's own vote counts when it is durable.
 *
 *   LEADER         state.leader. Another node may lead a later term already: raft_confirmed_us() tells until when that was impossible. What
 *                  earlier leaders committed is known to be committed only when commit_index has reached term_first_index. */
#ifndef SKIFF_CONTROLLER_RAFT_RAFT_STATE_H
#define SKIFF_CONTROLLER_RAFT_RAFT_STATE_H

#include "common/assert.h"
#include "common/checked.h"
#include "controller/raft/raft.h"
#include "controller/raft/raft_log.h"
#include "controller/raft/raft_membership.h"
#include "controller/raft/raft_progress.h"
#include "controller/raft/raft_quorum.h"

#define RAFT_NEVER     INT64_MAX
#define RAFT_PEERS_MAX (VOTERS_MAX * 2 + BROKERS_MAX) /* both sets of a joint membership, and every broker as a learner */

/* The leader gives each follower a rank in its succession. A follower whose connection to the leader breaks campaigns after this time
 * multiplied by its rank, so that followers do not split the votes ... */
#define RAFT_RANK_DELAY_US 15000
/* ... plus a random part, up to this: two followers that believe to have the same rank would otherwise split the votes again and again. */
#define RAFT_RANK_JITTER_US 5000
/* After a lost round of votes the next one begins in 10-50 ms, then in twice that, up to the election timeout. */
#define RAFT_RETRY_LEAST_US 10000
#define RAFT_RETRY_MOST_US  50000
/* The first round of votes waits this long for the answers, the next ones longer, up to the election timeout. */
#define RAFT_FIRST_ROUND_US 100000
/* A node that looks for founders or for a leader probes again after this time, then after twice that, up to the heartbeat interval. */
#define RAFT_FIRST_PROBE_US 5000

struct raft_messages {
    struct raft_message *items;
    size_t count, capacity;
};

/* Each role has its own part. Only the raft_become_...() functions change the role, and they begin with an empty part. */
union raft_role_state {
    struct {
        /* What each node of config.listed has answered, in that order. */
        struct raft_member founders[VOTERS_MAX]; /* who it is; id RAFT_NOBODY: no answer yet */
        struct uuid proposed[VOTERS_MAX];        /* the cluster id that it would choose */
        bool has_same_promise[VOTERS_MAX];       /* it has promised the same founders as this node (hard.founders) */
        uint64_t promise_write;                  /* this node tells its own promise when this write is durable */
        int64_t probed_us, probe_deadline_us;
        int64_t probe_delay_us;
    } unborn;
    struct {
        int64_t probe_deadline_us;
        int64_t probe_delay_us;
        int64_t asked_us; /* when the FOLLOW that has no answer yet was sent; RAFT_NEVER: none is under way */
    } learner;
    struct {
        uint32_t voter_count; /* of a joint membership: the old and the new ones */
        struct raft_member voters[2 * VOTERS_MAX];
        enum raft_vote_state votes[2 * VOTERS_MAX];
        bool has_abstained[2 * VOTERS_MAX]; /* the node has answered, but cannot vote: its disk is empty, or another one */
        uint64_t own_vote_write;            /* candidate: its own vote counts when this write is durable */
        bool is_transfer;
        int64_t deadline_us;
    } candidate; /* and pre-candidate */
    struct {
        size_t peer_count, peer_capacity;
        struct raft_progress *peers;
        int64_t term_first_index;
        int64_t heartbeat_deadline_us;
        int64_t since_us;    /* when this node became leader */
        int32_t transfer_to; /* RAFT_NOBODY: not handing over */
        bool is_transfer_sent;
        int64_t transfer_deadline_us;
        struct raft_voters outgoing; /* the old voters, while the second entry of a change is not committed */
    } leader;
};

struct raft {
    struct raft_config config;
    struct raft_hard_state hard;
    struct raft_log log;
    struct raft_history history;
    struct raft_snapshot snapshot;
    int64_t commit_index;
    int64_t leader_commit; /* as last heard; 0: unknown */

    /* raft_rollback.c */
    struct term_history committed, witnessed; /* see struct raft_recovered */
    struct term_history leading;              /* of the whole log, while this node leads */
    int64_t halted_tell_us;                   /* when a halted node tells the others again */
    int64_t halted_start_us;                  /* RAFT_NEVER: it had no proof when it started, or has waited since */
    struct {
        int64_t term;
        int32_t leader_id;
    } compared; /* the last leader that has sent its history */

    enum raft_role role;
    union raft_role_state state;

    /* What is known of the leader of hard.term. */
    struct raft_member leader;
    int64_t leader_contact_us; /* when it was last heard of */
    bool is_leader_connected;  /* the leader itself was heard, and its connection has not broken since */
    int32_t rank;              /* this node's place in the succession: 0 campaigns first */
    /* True after a leader addressed another directory id under our node id: our disk was replaced, or is an old copy. We must not vote
     * then, though our own log may still name us as a voter. That part of our log was never committed. Also true after another node told us
     * that we were removed. */
    bool is_disowned;
    bool is_full; /* the disk is full: nothing becomes durable */
    /* The last APPEND whose prev_index did not match our log, and how often in a row it came. */
    struct {
        int64_t term, index;
        int count;
    } refused;
    int64_t seat_term; /* the last term whose leader has addressed this very directory as a voter */

    int64_t election_deadline_us; /* follower: campaign then */
    uint32_t election_attempts;   /* rounds of votes since a leader was known */
    bool is_in_first_turn;        /* the clock has not moved since raft_create() */
    int64_t hear_all_until_us;    /* after a start, a pre-vote waits for every voter until then (raft_election.c) */
    int64_t leader_probe_us;      /* no probe for a leader that we only heard of before then */

    /* A snapshot that is coming in; index 0: none. */
    struct {
        struct raft_snapshot snapshot;
        int64_t offset;
        bool is_installing; /* all bytes have come, and are not durable yet */
        uint64_t request;   /* the request to be answered when they are */
        struct raft_member leader;
    } incoming;

    uint64_t last_write, durable_write; /* numbers of writes: the last one asked for, and the last one that is durable */

    /* Of the step under way. */
    int64_t now_us, wall_ms;
    uint64_t random;
    struct raft_actions *actions;
    bool is_write_open;    /* this step has asked for write last_write */
    uint64_t open_request; /* the received request that has no answer yet */
    struct raft_messages now, after_persist;
    struct raft_hard_state hard_to_persist;
    struct raft_snapshot_chunk chunk;

    /* At the end of the last step, for the delta invariants. */
    struct {
        enum raft_role role;
        int64_t term, commit_index, last_index;
        struct raft_member vote, leader;
    } before;
};

/* ---- raft.c ---------------------------------------------------------------------------------------------------------- */

/* The number of the write that this step asks for. */
uint64_t raft_write(struct raft *raft);
void raft_persist_hard_state(struct raft *raft);
/* Appends to the log and to what this step persists. */
int64_t raft_append(struct raft *raft, int64_t term, enum raft_entry_type type, struct buf *bytes);
void raft_truncate(struct raft *raft, int64_t from);
/* No-op when not beyond the commit index. */
void raft_commit_to(struct raft *raft, int64_t index);

struct raft_message raft_message_make(const struct raft *raft, enum raft_message_type type, struct raft_member to);
/* An answer to a request received in this step. */
struct raft_message raft_answer_make(const struct raft *raft, enum raft_message_type type, const struct raft_message *request);
void raft_send_now(struct raft *raft, const struct raft_message *message);
/* Leaves when everything asked for so far, this step included, is durable. */
void raft_send_after_persist(struct raft *raft, const struct raft_message *message);
/* Says that the request which this step received will be answered by a later step. */
void raft_keep_request(struct raft *raft);

/* Uniform in [0, bound). */
int64_t raft_random_below(struct raft *raft, int64_t bound);
/* least << attempts, at most `most`, plus up to the same again at random. */
int64_t raft_backoff(struct raft *raft, int64_t least_us, uint32_t attempts, int64_t most_us);
/* This node's place in the succession until a leader tells it. */
int32_t raft_rank_by_id(const struct raft *raft);
void raft_set_leader(struct raft *raft, struct raft_member leader);

void raft_become_unborn(struct raft *raft);
void raft_become_learner(struct raft *raft);
/* Takes a new directory id, which is among the voters of no membership, and becomes a learner. */
void raft_become_another(struct raft *raft);
/* Takes over `term`; if it is higher than hard.term the vote is forgotten. A node that is no voter becomes, or stays, a learner. */
void raft_become_follower(struct raft *raft, int64_t term, struct raft_member leader);
void raft_become_pre_candidate(struct raft *raft);
void raft_become_candidate(struct raft *raft, bool is_transfer);
void raft_become_leader(struct raft *raft);

/* ---- raft_probe.c ---------------------------------------------------------------------------------------------------- */

/* No-op for this node's own id. */
void raft_send_probe(struct raft *raft, int32_t node_id);
void raft_send_probe_answer(struct raft *raft, struct raft_member to, uint64_t request);
/* Probes the seeds, and the listed nodes that are no voters. */
void raft_probe_others(struct raft *raft);
/* The same, and the voters. */
void raft_probe_all(struct raft *raft);
/* Takes a PROBE or a PROBE_ANSWER from a node of this cluster. */
void raft_probe_hear(struct raft *raft, const struct raft_message *message);
/* Whether this node id has no vote, and no change is under way, as far as this node knows. */
bool raft_is_outsider(const struct raft *raft, int32_t node_id);

/* ---- raft_birth.c ---------------------------------------------------------------------------------------------------- */

void raft_birth_begin(struct raft *raft);
void raft_birth_set_listed(struct raft *raft, const struct raft_voters *listed);
void raft_birth_tick(struct raft *raft);
void raft_birth_persisted(struct raft *raft);
void raft_birth_probe_soon(struct raft *raft);
/* The voters that a probe or its answer names: the promised founders, or the listed node ids without directory ids. */
void raft_birth_describe(const struct raft *raft, struct raft_voters *voters);
void raft_birth_hear(struct raft *raft, const struct raft_message *message);

/* ---- raft_election.c ------------------------------------------------------------------------------------------------- */

void raft_election_arm(struct raft *raft, int64_t delay_us);
/* The leader was heard of: campaign after the fetch timeout and up to half as much again. */
void raft_election_rearm(struct raft *raft);
/* No leader is known: campaign soon, and later after each lost round. */
void raft_election_arm_retry(struct raft *raft);
void raft_election_campaign(struct raft *raft);
void raft_election_begin_round(struct raft *raft, bool is_pre_vote, bool is_transfer);
void raft_election_tick(struct raft *raft);
void raft_election_persisted(struct raft *raft);
void raft_election_on_vote(struct raft *raft, const struct raft_message *message);
void raft_election_on_vote_answer(struct raft *raft, const struct raft_message *message);
void raft_election_on_probe_answer(struct raft *raft, int32_t node_id);
void raft_election_on_timeout_now(struct raft *raft, const struct raft_message *message);
void raft_election_on_connection_broken(struct raft *raft, int32_t node_id);
void raft_election_on_send_failed(struct raft *raft, int32_t node_id);
void raft_election_on_disk_full(struct raft *raft, bool is_full);

/* ---- raft_leader.c --------------------------------------------------------------------------------------------------- */

void raft_leader_begin(struct raft *raft);
/* This node ceases to lead: answers the learners that still wait for entries. */
void raft_leader_end(struct raft *raft);
void raft_leader_tick(struct raft *raft);
void raft_leader_persisted(struct raft *raft);
int64_t raft_leader_propose(struct raft *raft, struct buf *bytes);
void raft_leader_replicate(struct raft *raft);
void raft_leader_confirm(struct raft *raft);
void raft_leader_on_append_answer(struct raft *raft, const struct raft_message *message);
void raft_leader_on_heartbeat_answer(struct raft *raft, const struct raft_message *message);
void raft_leader_on_snapshot_answer(struct raft *raft, const struct raft_message *message);
void raft_leader_on_follow(struct raft *raft, const struct raft_message *message);
void raft_leader_on_send_failed(struct raft *raft, int32_t node_id);
void raft_leader_transfer(struct raft *raft, int32_t node_id);
struct raft_progress *raft_leader_peer(struct raft *raft, struct raft_member member);
/* Makes the voters among the peers those of the current membership. */
void raft_leader_sync_peers(struct raft *raft);
int64_t raft_leader_deadline(const struct raft *raft);

/* ---- raft_change.c --------------------------------------------------------------------------------------------------- */

enum raft_change_verdict raft_change_begin(struct raft *raft, const struct raft_voters *wanted, struct slice addresses);
/* Changes the voters if a replaced disk has caught up and no other change is under way (4.1). */
void raft_change_consider(struct raft *raft);
/* After the commit index moved, and with each heartbeat: finishes a joint membership. */
void raft_change_committed(struct raft *raft);

/* ---- raft_follower.c, raft_install.c --------------------------------------------------------------------------------- */

void raft_follower_on_append(struct raft *raft, const struct raft_message *message);
void raft_follower_on_heartbeat(struct raft *raft, const struct raft_message *message);
/* Learner: asks the leader for entries, and says where its own log ends. */
void raft_learner_follow(struct raft *raft);
void raft_learner_tick(struct raft *raft);
void raft_learner_hear(struct raft *raft, const struct raft_message *message);
void raft_learner_on_send_failed(struct raft *raft, int32_t node_id);
void raft_learner_lost_leader(struct raft *raft);
void raft_install_on_chunk(struct raft *raft, const struct raft_message *message);
void raft_install_done(struct raft *raft, int64_t index, bool is_failed);
void raft_install_taken(struct raft *raft, int64_t index, int64_t size);

/* ---- raft_rollback.c ------------------------------------------------------------------------------------------------- */

static inline bool raft_is_halted(const struct raft *raft) { return raft->hard.rollback.fork_index != 0; }
/* The bytes of a RAFT_ENTRY_LEADER. */
struct buf *raft_leader_entry_make(const struct raft *raft);
uint32_t raft_founding(const struct raft *raft);
void raft_note_committed(struct raft *raft, int64_t from, int64_t to);
void raft_note_snapshot(struct raft *raft);
void raft_restore_history(struct raft *raft);
/* Raises the term to the last one that is known to have committed entries. */
void raft_reach_known_terms(struct raft *raft);
void raft_truncate_other_leaders_entries(struct raft *raft, const struct raft_message *message);
/* Each of these two returns false if the leader lacks committed entries. This node has then halted. */
bool raft_admit_leader(struct raft *raft, const struct raft_message *message);
bool raft_admit_own_log(struct raft *raft);
void raft_rollback_take(struct raft *raft, const struct raft_rollback *told);
void raft_halted_tick(struct raft *raft);

/* ---- raft_invariants.c ----------------------------------------------------------------------------------------------- */

void raft_invariants(const struct raft *raft);
/* O(log): simulator and test builds. */
void raft_invariants_full(const struct raft *raft);

#endif
