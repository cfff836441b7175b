/* Raft consensus as a pure state machine (Ongaro's dissertation; section numbers in the code refer to it).
 *
 * It performs no I/O, reads no clock and draws no random number: the caller turns the world into events, and the actions of each
 * step into effects, in this order:
 *     1. write what actions->persist says; writes are numbered, and become durable in the order of their numbers;
 *     2. actions->send_now may leave at once;
 *     3. when write number actions->write is durable, feed RAFT_PERSISTED and send actions->send_after_persist;
 *     4. apply the committed entries, in order;
 *     5. compact, if asked to;
 *     6. call again, with RAFT_TICK, no later than actions->deadline_us.
 * While the disk is full (RAFT_DISK_FULL) writes wait: this member takes no proposal, does not campaign, and hands leadership over.
 * So a vote is durable before the candidate hears of it, and an entry before the leader does. The answer to a heartbeat is always in
 * send_now.
 *
 * Terms
 *     member       A node id with a directory id. A node that lost its disk comes back with another directory id, and is another member.
 *     voter        A member that votes, and whose disk counts when entries are committed.
 *     learner      Follows the log without a vote: a broker that is no controller, or a controller whose disk was replaced.
 *     unborn       A node with an empty directory, which has not found or founded a cluster yet.
 *     founders     The members that the first voters have agreed on before there was a log.
 *     seed         An address in controller.quorum.bootstrap.servers. Nobody has said which node is there.
 *     generation   Counts how often `skiff recover` has made a new quorum for this cluster. Messages of other generations have no effect.
 * Indexes and terms (of leaders) start at 1; 0 means "before the first".
 *
 * Pointers in actions are valid until the next raft_step(). One owner thread. */
#ifndef SKIFF_CONTROLLER_RAFT_RAFT_H
#define SKIFF_CONTROLLER_RAFT_RAFT_H

#include "common/attr.h"
#include "common/buf.h"
#include "common/err.h"
#include "common/limits.h"
#include "common/node_bits.h"
#include "common/term_history.h"
#include "common/uuid.h"

#define RAFT_NOBODY (-1)
/* Probes for a seed are addressed to a number that no node can have. */
static inline int32_t raft_seed_id(uint32_t place) { return -2 - (int32_t)place; }
static inline bool raft_is_seed_id(int32_t id) { return id < RAFT_NOBODY; }

/* ---- members --------------------------------------------------------------------------------------------------------- */

struct raft_member {
    int32_t id;
    struct uuid directory_id;
};
#define RAFT_NO_MEMBER ((struct raft_member){.id = RAFT_NOBODY})
static inline bool raft_member_equal(struct raft_member a, struct raft_member b)
{
    return a.id == b.id && uuid_equal(a.directory_id, b.directory_id);
}

/* Sorted by id, no id twice. */
struct raft_voters {
    uint32_t count;
    struct raft_member voters[VOTERS_MAX];
};

/* While a change is on its way, decisions need a majority of both sets (joint consensus, 4.3): `outgoing` is empty otherwise. */
struct raft_membership {
    struct raft_voters current;
    struct raft_voters outgoing;
};

/* ---- the log --------------------------------------------------------------------------------------------------------- */

enum raft_entry_type {
    RAFT_ENTRY_DATA = 1,   /* the state machine's */
    RAFT_ENTRY_LEADER = 2, /* a new leader's first entry: commits what its predecessors left (3.6.2, 6.4); the term's id */
    RAFT_ENTRY_VOTERS = 3, /* cluster id and membership; entry 1 of every log */
};

struct raft_entry {
    int64_t term;
    enum raft_entry_type type;
    uint64_t write; /* number of the write that makes it durable; 0: it is durable already */
    struct buf *bytes;
};

/* What a snapshot replaces: all entries up to and including `index`. */
struct raft_snapshot {
    int64_t index; /* 0: there is none */
    int64_t term;
    int64_t size; /* bytes of the state machine's part */
    struct raft_membership membership;
};

/* ---- what must survive ----------------------------------------------------------------------------------------------- */

#define RAFT_GENERATIONS_MAX 100 /* their terms fit the 32 bits that Kafka's tools show */
#define RAFT_GENERATION_INDEXES INT64_C(1000000000000) /* room for a thousand entries a second for 30 years */
struct raft_generation {
    uint32_t number; /* 0: the quorum that the founders began */
    uint32_t tag;    /* random: tells two quorums apart that were made from two disks of the same generation */
};

/* The node whose metadata `skiff recover` should keep after a rollback. */
struct raft_keeper {
    int32_t id;        /* RAFT_NOBODY: none has offered its log yet */
    bool has_original; /* its log has the entries that were lost */
    bool is_broker_only;
    int64_t last_term, last_index;
};

/* Proof that a leader lacked committed entries (raft_rollback.c). */
struct raft_rollback {
    int64_t fork_index;                 /* the first entry that was written twice; 0: there is no proof */
    int64_t original_term, original_id; /* of the leader that wrote it first; 0: not known */
    int64_t highest_index;              /* that a witness has seen committed, perhaps in a later generation */
    int32_t witness_id;
    struct raft_keeper keeper;
    struct node_bits diverged; /* the nodes that have applied entries of the old copy's leaders */
};

struct raft_hard_state {
    int64_t term;
    struct raft_member vote; /* given in `term`; RAFT_NO_MEMBER: none */
    struct uuid cluster_id;  /* zero until a cluster is promised, founded or found */
    /* The membership before entry 1. In term 0 only a promise, which may change. Empty if this node took no part in the founding. */
    struct raft_voters founders;
    struct raft_generation generation;
    struct raft_rollback rollback;
};

struct raft_config {
    struct raft_member self;
    bool is_broker_only;
    uint32_t listed_count; /* controller.quorum.voters, sorted. They found the cluster, and are asked for its leader. */
    int32_t listed[VOTERS_MAX];
    uint32_t seed_count;
    struct uuid expected_cluster_id; /* zero: an empty directory may join any */
    struct uuid proposed_cluster_id; /* used if this node has the lowest id among the founders */
    int64_t heartbeat_us;            /* between two heartbeats of a leader */
    int64_t election_timeout_us;     /* controller.quorum.election.timeout.ms: the longest round of votes */
    int64_t fetch_timeout_us;        /* silence after which a follower campaigns and a leader resigns */
    size_t message_bytes_max;        /* entries or snapshot bytes of one message; a larger entry travels alone */
    int64_t trailing_entries;        /* entries kept behind a snapshot, for followers that are a little behind */
};

/* What the store found at start. Takes over the references of the entries. */
struct raft_recovered {
    struct raft_hard_state hard_state;
    struct raft_snapshot snapshot;
    int64_t first_index; /* of entries[0]; <= snapshot.index + 1 */
    int64_t count;
    struct raft_entry *entries;
    struct term_history committed; /* raft_committed_terms(), as last stored */
    struct term_history witnessed; /* the same from the log directories, which may have survived a rollback of the metadata */
};

/* ---- messages -------------------------------------------------------------------------------------------------------- */

/* What the transport must keep: the answers of a node come in the order of the requests, and a request has at most one answer. So an answer
 * from a directory that was replaced never comes after one from its successor, which raft_birth.c needs.
 *
 * The leader sends to voters. Learners ask it instead (FOLLOW) and get APPEND, SNAPSHOT or PROBE_ANSWER as the answer, so that nobody has
 * to be able to connect to a learner. */
enum raft_message_type {
    RAFT_PROBE, /* "who are you, and whom do you follow?": from nodes that look for a cluster or for its leader */
    RAFT_PROBE_ANSWER,
    RAFT_VOTE, /* pre-vote and vote */
    RAFT_VOTE_ANSWER,
    RAFT_APPEND,
    RAFT_APPEND_ANSWER,
    RAFT_HEARTBEAT,
    RAFT_HEARTBEAT_ANSWER,
    RAFT_SNAPSHOT, /* one chunk */
    RAFT_SNAPSHOT_ANSWER,
    RAFT_TIMEOUT_NOW, /* leadership transfer (3.10) */
    RAFT_TIMEOUT_NOW_ANSWER,
    RAFT_FOLLOW,
    RAFT_MESSAGE_TYPES
};

struct raft_message {
    enum raft_message_type type;
    struct raft_member from;
    struct raft_member to;  /* directory id zero: any directory of that node id */
    struct uuid cluster_id; /* zero: the sender is in none yet */
    struct raft_generation generation;
    int64_t term;     /* the sender's; of a pre-vote request: the term it would campaign in */
    uint64_t request; /* received: the transport's number for this request; sent: the request that this answers, 0 if none */
    uint32_t founding;                  /* the sender's; see struct term_history */
    const struct term_history *history; /* APPEND and SNAPSHOT: of the leader's log, until the receiver's matches it; borrowed, or NULL */
    union {
        struct {
            bool is_born; /* false: the sender's directory is empty and in no cluster */
            struct uuid proposed_cluster_id;
            struct raft_member leader; /* the one that the sender knows, or RAFT_NO_MEMBER */
            struct raft_voters voters; /* born: the sender's membership; unborn: the founders it promised, or else the listed ids alone */
            /* A committed entry after which the receiver's node id is not among the voters; 0: the sender knows none. */
            int64_t outside_index, outside_term;
            struct raft_rollback rollback;
        } probe; /* PROBE and PROBE_ANSWER */
        struct {
            bool is_pre_vote;
            bool is_transfer; /* the leader itself asked for this election, so a voter does not refuse because the leader is alive */
            int64_t last_index, last_term;
        } vote;
        struct {
            bool is_pre_vote;
            bool is_granted;
        } vote_answer;
        struct {
            int64_t commit; /* at most the last entry that the receiver is known to share with the leader */
            int32_t rank;   /* the receiver's place in the succession: 0 campaigns first */
            int64_t sent_us;
            /* The last entry that the receiver has confirmed to this leader. Term 0: the leader has compacted it away, or its version does
             * not send these fields. */
            int64_t confirmed_index, confirmed_term;
            int64_t leader_commit; /* 0: the leader's version does not send it */
        } heartbeat;
        struct {
            int64_t sent_us; /* of the heartbeat that is answered */
        } heartbeat_answer;
        struct {
            int64_t prev_index, prev_term, commit;
            uint32_t count;
            const struct raft_entry *entries; /* term, type, bytes; borrowed */
        } append;
        struct {
            bool is_rejected;
            int64_t index;                 /* the log is durable and equal to the leader's up to here; rejected: the refused prev_index */
            int64_t hint_index, hint_term; /* rejected: where the leader should try next */
        } append_answer;                   /* FOLLOW carries the same */
        struct {
            int64_t index, term, size;
            const struct raft_membership *membership; /* borrowed */
            int64_t offset;
            int64_t length;
            struct slice bytes; /* received: the chunk; sent: empty, the transport reads `length` bytes at `offset` */
        } snapshot;
        struct {
            int64_t index;
            int64_t offset; /* the next byte that is wanted; equal to the size: the snapshot is installed */
        } snapshot_answer;  /* also in FOLLOW while is_snapshot */
        struct {
            bool is_snapshot; /* snapshot_index and snapshot_offset count, not the fields above them */
            bool is_rejected;
            int64_t index, hint_index, hint_term;
            int64_t snapshot_index, snapshot_offset;
            bool is_broker_only; /* the sender has no listener for controllers, and can never be a voter */
        } follow;
    };
};

/* ---- events ---------------------------------------------------------------------------------------------------------- */

enum raft_event_type {
    RAFT_TICK,               /* time has passed */
    RAFT_RECEIVE,            /* a message came */
    RAFT_PERSISTED,          /* all writes up to number `write` are durable */
    RAFT_PROPOSE,            /* the leader shall append `entry`; actions->proposed_index says where */
    RAFT_REPLICATE,          /* end of turn: what was proposed since leaves in one message a peer */
    RAFT_SNAPSHOT_TAKEN,     /* the state up to `snapshot` is durable */
    RAFT_SNAPSHOT_INSTALLED, /* the received snapshot is durable (or is_failed: its bytes were bad; it is asked for again) */
    RAFT_TRANSFER,           /* hand leadership to `node_id`; RAFT_NOBODY: to the best follower */
    RAFT_CONNECTION_BROKEN,  /* the connection to `node_id` is gone */
    RAFT_SEND_FAILED,        /* a request to `node_id` has no answer and will get none */
    RAFT_DISK_FULL,          /* is_full true: writes wait for space; false: they become durable again */
    RAFT_CHANGE,             /* the leader shall make these the voters; actions->change says what came of it */
    RAFT_LISTED,             /* the node ids behind all seeds are known: an unborn node takes them for config.listed */
    RAFT_ASK,                /* a probe shall go to `node_id`, which may be a seed */
    RAFT_ROLLED_BACK,        /* the owner has found proof of a rollback */
    RAFT_CONFIRM,            /* the owner waits for raft_confirmed_us() to reach this time: the next heartbeats leave early */
};

struct raft_event {
    enum raft_event_type type;
    int64_t now_us;  /* monotonic */
    int64_t wall_ms; /* only for the id of a term */
    uint64_t random; /* fresh bits */
    union {
        const struct raft_rollback *rollback; /* ROLLED_BACK */
        const struct raft_message *message; /* RECEIVE */
        uint64_t write;                     /* PERSISTED */
        struct buf *entry;                  /* PROPOSE; the log takes its own reference */
        struct {
            int64_t index, size;
        } snapshot_taken;
        struct {
            int64_t index;
            bool is_failed;
        } snapshot_installed;
        struct {
            const struct raft_voters *voters;
            struct slice addresses; /* go into the entry unread: raft_membership_addresses() */
        } change;
        const struct raft_voters *listed; /* LISTED */
        int32_t node_id;                  /* TRANSFER, CONNECTION_BROKEN, SEND_FAILED */
        bool is_full;                     /* DISK_FULL */
    };
};

/* ---- actions --------------------------------------------------------------------------------------------------------- */

/* A chunk of a snapshot from the leader. Chunks come in order; offset 0 starts over. */
struct raft_snapshot_chunk {
    struct raft_snapshot snapshot;
    int64_t offset;
    struct slice bytes; /* borrowed from the message */
    bool is_last;       /* make it durable, then feed SNAPSHOT_INSTALLED */
};

/* Why this node has refused its vote, so that an election that never ends can be understood from the log. */
enum raft_refusal {
    RAFT_REFUSES_NOTHING,
    RAFT_REFUSES_OLD_TERM,      /* the candidate's term is over */
    RAFT_REFUSES_LIVE_LEADER,   /* this node hears the leader */
    RAFT_REFUSES_SECOND_VOTE,   /* its vote of this term belongs to another candidate */
    RAFT_REFUSES_DIRECTORY,     /* the candidate's directory is not the one that is registered for its node id */
    RAFT_REFUSES_SHORTER_LOG,   /* the candidate's log ends before this node's */
    RAFT_REFUSES_WHILE_LOADING, /* a snapshot is on its way into this node's log */
    RAFT_REFUSES_FULL_DISK,     /* a vote would not become durable */
};

/* After any but the first two the same change may be asked for again a little later. */
enum raft_change_verdict {
    RAFT_CHANGE_NOT_LEADER,
    RAFT_CHANGE_BEGUN, /* it is over when raft_membership_is_settled() */
    RAFT_CHANGE_BUSY,  /* also if the leader itself is to be removed: it hands over, and its successor must be asked */
    RAFT_CHANGE_BEHIND,
    RAFT_CHANGE_UNREACHED,
    RAFT_CHANGE_NO_MAJORITY,
};

struct raft_actions {
    struct {
        const struct raft_hard_state *hard_state; /* NULL: unchanged */
        int64_t truncate_from;                    /* remove the entries from here on, before appending; 0: none */
        int64_t append_from, append_to;           /* raft_entry_at() of each; empty when append_to < append_from */
        int64_t restart_after;                    /* drop the whole log; the next entry has the index after this; 0: no */
        const struct raft_snapshot_chunk *chunk;  /* NULL: none; not part of the write, durable with SNAPSHOT_INSTALLED */
        const struct uuid *directory_id;          /* NULL: unchanged; it belongs to the hard state, which is there, too */
    } persist;
    uint64_t write; /* the number of the last write asked for, by this step or an earlier one */
    size_t send_now_count, send_after_persist_count;
    const struct raft_message *send_now;
    const struct raft_message *send_after_persist;
    int64_t committed_from, committed_to; /* newly committed; empty when committed_to < committed_from */
    bool snapshot_installed;              /* load the installed snapshot before applying anything */
    int64_t compact_to;                   /* entries up to here are no longer needed on disk; 0: no change */
    bool leader_changed;                  /* look at raft_status() */
    int64_t lost_index; /* this directory has lost entries up to here that it had confirmed, and so gave up its vote; 0: no */
    bool is_superseded; /* this node has heard of a later generation, and has left its own */
    enum raft_change_verdict change;
    enum raft_refusal refusal; /* of a vote, in this step */
    int32_t refused_id;        /* the candidate */
    int32_t forgetful_id;      /* leader: this voter has lost entries that it had confirmed; RAFT_NOBODY: none */
    int64_t
        proposed_index; /* PROPOSE: the index of the entry; 0: refused, because this node does not lead, hands over, or has a full disk */
    int64_t deadline_us;
};

struct raft;

/* `recovered` may be all zero with the vote RAFT_NO_MEMBER: an empty directory. */
struct raft *raft_create(const struct raft_config *config, const struct raft_recovered *recovered, int64_t now_us, uint64_t random);
void raft_destroy(struct raft *raft);
void raft_step(struct raft *raft, const struct raft_event *event, struct raft_actions *actions);

/* ---- looking inside -------------------------------------------------------------------------------------------------- */

enum raft_role {
    RAFT_UNBORN,  /* empty directory: looking for founders or for a cluster */
    RAFT_LEARNER, /* follows without a vote */
    RAFT_FOLLOWER,
    RAFT_PRE_CANDIDATE,
    RAFT_CANDIDATE,
    RAFT_LEADER,
};

struct raft_peer_status {
    struct raft_member member;
    bool is_voter;
    int64_t match_index;
    int64_t last_contact_us;   /* the last answer; INT64_MIN: none in this term */
    int64_t last_caught_up_us; /* when it last had all that the leader had */
    bool is_broker_only;
};

struct raft_status {
    enum raft_role role;
    int64_t term;
    struct raft_member leader; /* RAFT_NO_MEMBER: unknown */
    struct uuid cluster_id;    /* zero before birth */
    int64_t commit_index;
    int64_t last_index, last_term;
    int64_t durable_index;
    int64_t first_index;      /* of the log in memory */
    int64_t term_first_index; /* leader: its first entry in this term; it serves when that is applied */
    struct raft_snapshot snapshot;
    struct raft_membership membership;
    struct raft_member vote;
};

void raft_status(const struct raft *raft, struct raft_status *status);
/* The parts of the status that are asked for often. */
bool raft_is_leader(const struct raft *raft);
bool raft_is_voter(const struct raft *raft);
int64_t raft_commit_index(const struct raft *raft);
/* When the leader was last heard. */
int64_t raft_leader_contact_us(const struct raft *raft);
/* The commit index of the leader, as last heard. INT64_MAX: none has told it since the start. */
int64_t raft_leader_commit(const struct raft *raft);
int64_t raft_last_index(const struct raft *raft);
int64_t raft_term(const struct raft *raft);
struct uuid raft_cluster_id(const struct raft *raft);
struct raft_generation raft_generation(const struct raft *raft);
/* NULL: there is no proof of one. Otherwise this node has halted. */
const struct raft_rollback *raft_rollback(const struct raft *raft);
/* A node that starts with a proof first asks the others. If one is recovered already, it can join that one without another restart. */
bool raft_stays_halted(const struct raft *raft);
/* Whether the sender's cluster has this one's id, but was founded at another time. Its messages have no effect. */
bool raft_is_of_other_founding(const struct raft *raft, const struct raft_message *message);
/* After a rollback: whether this node's log has the entries that were written first. */
bool raft_has_original(const struct raft *raft);
/* Of all entries that this node knows to be committed. They may reach beyond its log. */
const struct term_history *raft_committed_terms(const struct raft *raft);
struct raft_member raft_known_leader(const struct raft *raft);
/* The last one in the log, committed or not. Valid until the next raft_step(). */
const struct raft_membership *raft_membership_now(const struct raft *raft);
/* Whether that membership is committed and not joint. */
bool raft_membership_is_settled(const struct raft *raft);
/* Leader: a majority followed this node at this time, so no other leader had been elected by then. INT64_MIN: unknown, or no leader. */
int64_t raft_confirmed_us(const struct raft *raft);
/* Leader: fills at most `capacity` places, this node included. Returns how many there are. */
size_t raft_peers_status(const struct raft *raft, struct raft_peer_status *peers, size_t capacity);
/* Asserts first_index <= index <= last_index. */
const struct raft_entry *raft_entry_at(const struct raft *raft, int64_t index);
/* Describes a snapshot of the state after entry `index`, which is committed and not compacted away. The caller fills in the size. */
void raft_describe_snapshot(const struct raft *raft, int64_t index, struct raft_snapshot *snapshot);
const char *raft_role_name(enum raft_role role);
const char *raft_refusal_text(enum raft_refusal refusal);
const char *raft_change_text(enum raft_change_verdict verdict);
/* Whether messages of this type are requests, which want an answer. An APPEND or SNAPSHOT that answers a FOLLOW wants none. */
bool raft_message_is_request(enum raft_message_type type);

/* Entry 1 and every later change of the voters, as RAFT_ENTRY_VOTERS carries it. */
struct buf *raft_membership_encode(struct uuid cluster_id, const struct raft_membership *membership);
struct buf *raft_membership_encode_with(struct uuid cluster_id, const struct raft_membership *membership, struct slice addresses);
/* Empty if the entry has none. */
struct slice raft_membership_addresses(struct slice bytes);
enum err raft_membership_decode(struct slice bytes, struct uuid *cluster_id, struct raft_membership *membership);

#endif
