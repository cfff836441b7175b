/* A controller's Raft replica over env: the loop event -> raft_step() -> persist -> send -> apply, with the store on disk
 * (raft_store.h) and the peers on the network (raft_peers.h).
 *
 * One owner thread: the env's. Callbacks come from inside the env's callbacks, never from inside a call of this header except
 * where it says so; they may call raft_node_propose(). */
#ifndef SKIFF_CONTROLLER_QUORUM_RAFT_NODE_H
#define SKIFF_CONTROLLER_QUORUM_RAFT_NODE_H

#include "common/env.h"
#include "controller/raft/raft.h"
#include "proto/net/connection.h"

struct raft_node;

struct raft_node_voter {
    int32_t id;
    uint16_t port;
    char host[HOST_MAX + 1];
};

/* What a node says of itself with each message: RaftCard in proto/raft.proto. */
struct raft_card {
    uint32_t level, level_min;
    bool agrees_to_upgrade;
    bool wants_vote;
    struct uuid formatted_id;
    struct raft_node_voter address, leader; /* port 0: none */
    bool is_founding;
    uint32_t meeting_path;
};

/* For a node whose seeds are the addresses of zookeeper.connect: raft_meeting.c. */
#define RAFT_MEETING_VOTERS 3 /* further nodes get a vote only from an operator */
struct raft_meeting {
    uint32_t place_count;
    struct raft_node_voter places[VOTERS_MAX]; /* where to listen for each seed; port 0: it is on another machine */
    uint32_t path;                             /* the checksum of the /path: nodes with another one mean another cluster */
    const char *inner_host;                    /* where this process reaches its own controller, even if the advertised host is wrong */
    int64_t listen_ms;                         /* for an existing cluster, before it founds one */
    bool may_found;
    bool tolerates_strangers; /* it starts although another cluster answers at a seed */
};

struct raft_node_config {
    int32_t node_id;
    const char *directory; /* of the metadata log; created when missing; copied */
    uint32_t voter_count;  /* controller.quorum.voters */
    struct raft_node_voter voters[VOTERS_MAX];
    const char *seeds;                  /* controller.quorum.bootstrap.servers, in place of the voters; must stay; NULL: none */
    struct raft_node_voter advertised;  /* where other controllers reach this one; port 0: see `voters`, or nowhere */
    struct dialer *dialer;              /* towards other controllers; must stay; NULL: neither TLS nor SASL */
    struct dialer *seed_dialer;         /* in its place towards the seeds; NULL: the same */
    const uint64_t *refused_logins;     /* counts those at this controller's port; must stay; NULL: it demands none */
    const struct raft_meeting *meeting; /* must stay; NULL: the seeds are ordinary ones */
    bool is_founding;                   /* set by raft_meeting.c, for the card */
    bool only_joins;                    /* founds no cluster, even if it finds itself behind the seeds */
    bool wants_vote;                    /* controller.quorum.auto.join.enable */
    uint32_t level, level_min;          /* the highest and the lowest skiff.version of this build */
    bool agrees_to_upgrade;             /* set by raft_node_agree_to_upgrade(), for the card */
    struct uuid formatted_id;           /* the directory.id in meta.properties, or zero */
    struct uuid expected_cluster_id;    /* of the records on this node, or zero; an empty directory then joins no other cluster */
    struct uuid proposed_cluster_id;    /* from `storage format`, or zero: a random one */
    struct term_history witnessed;      /* what the log directories say was committed */
    int64_t heartbeat_ms;               /* 0 in one of these three: its default */
    int64_t election_timeout_ms;
    int64_t fetch_timeout_ms;
    int64_t snapshot_log_bytes; /* the next snapshot is taken after so many committed bytes at the earliest */
};

struct raft_node_leader {
    int32_t id; /* RAFT_NOBODY: none known */
    int64_t term;
    bool is_self; /* this node leads, and has applied everything before its term: it may serve */
};

/* Why a quorum does not form, or which controllers do not answer. For log lines and /ready. */
enum raft_controller_state {
    RAFT_CONTROLLER_UNKNOWN, /* not asked in the last 10 s: a follower that has a leader asks nobody else */
    RAFT_CONTROLLER_ANSWERS,
    RAFT_CONTROLLER_FAILS, /* no answer, or one with which no cluster can form: `text` says why */
};
#define RAFT_CONTROLLER_TEXT_MAX 320
struct raft_quorum_view {
    int32_t leader_id; /* RAFT_NOBODY: none known */
    size_t count;
    struct raft_controller_view { /* the other controllers that are listed, or were asked */
        int32_t id;               /* RAFT_NOBODY: only an address is known */
        uint16_t port;
        char host[HOST_MAX + 1];
        enum raft_controller_state state;
        char text[RAFT_CONTROLLER_TEXT_MAX]; /* "nothing listens there: the connection is refused"; may be empty unless it fails */
    } controllers[VOTERS_MAX];
};

struct raft_node_callbacks {
    void *user;
    /* Called once for every committed entry, in order and without gaps. `bytes` is NULL for Raft's own entries. The buffer is borrowed:
     * take a reference to keep it. */
    void (*committed)(void *user, int64_t index, int64_t term, struct buf *bytes, int64_t now_us);
    /* Returns the state after the last `committed` or `load_snapshot`, as one reference. NULL: no snapshot may be taken now. */
    struct buf *(*take_snapshot)(void *user);
    /* Replaces the whole state. An error ends the node (on_failed). */
    enum err (*load_snapshot)(void *user, int64_t index, int64_t term, struct slice bytes, int64_t now_us);
    /* Leadership has changed, or what this node knows of it. If this node has lost it, entries that were proposed and are not committed may
     * still be committed, or not. The owner must forget them. */
    void (*leader)(void *user, const struct raft_node_leader *leader, int64_t now_us);
    /* Optional. Called before the first entry of each term is applied. The history is borrowed. */
    void (*terms)(void *user, const struct term_history *committed);
    /* Optional. This node has halted for a rollback of the metadata. Called again if the advice changes. */
    void (*rolled_back)(void *user, const char *text);
    /* The cluster's id is known. Called once per start. */
    void (*cluster)(void *user, struct uuid cluster_id, struct uuid directory_id, int64_t now_us);
    /* Optional. Called for each message that is not of another cluster. With false, Raft does not get the message. */
    bool (*admits)(void *user, int32_t node_id, const struct raft_card *card);
    /* Optional. Whether an operator has removed this node from the cluster. Then only an operator gives it a vote. */
    bool (*is_removed)(void *user, int32_t node_id);
    /* Only with a meeting: takes requests at this address, too. False: it is not free. */
    bool (*listen)(void *user, const struct raft_node_voter *place);
    /* The disk has failed, or has lost what it confirmed. No callback follows; destroy the node. */
    void (*failed)(void *user, enum err err, const char *reason, int64_t now_us);
};

/* Recovers what the directory holds (waits for the disk), and calls load_snapshot from inside. Fails with ERR_CORRUPT, ERR_IO ..., and a
 * log line that says what and where; *out is then NULL. */
enum err raft_node_create(struct env *env, const struct raft_node_config *config, const struct raft_node_callbacks *callbacks,
                          struct raft_node **out);
/* Starts probing and campaigning; call once the listener is open. */
void raft_node_start(struct raft_node *node);
/* Drops what is not durable yet. No callback follows. */
void raft_node_destroy(struct raft_node *node);

/* Appends one entry to the leader's log. It is committed when `committed` is called with *index and *term. Another term at that index means
 * that the entry was lost. All proposals of one loop turn share one write, and one message to each peer.
 * ERR_CLOSED: this node does not lead, or hands the leadership over. ERR_LIMIT: the entry is too large, or too much is uncommitted.
 * Takes its own reference. */
enum err raft_node_propose(struct raft_node *node, struct buf *bytes, int64_t *index, int64_t *term);
/* Entries larger than this are refused before they are appended. */
#define RAFT_ENTRY_BYTES_MAX (16 << 20)
/* A listener for peers must accept frames of this size: the largest entry with what is around it. */
#define RAFT_FRAME_BYTES_MAX (32 << 20)

/* Takes a request with one of the keys 20000-20019 from the controller's listener. Return the result from on_request(). */
enum request_progress raft_node_on_request(struct raft_node *node, struct request *request);
/* Makes raft_node_confirmed_us() reach the present time soon, if a majority still follows this node. A single voter's does at once. */
void raft_node_confirm(struct raft_node *node);
/* Hands leadership to the best follower, if this node leads; otherwise does nothing. */
void raft_node_transfer(struct raft_node *node);
/* That node or its kernel no longer answers. This counts as a broken connection: a follower campaigns, and gets no vote from controllers
 * that still hear the leader. */
void raft_node_on_silence(struct raft_node *node, int32_t node_id);
/* That broker was given something which the metadata does not know, although entry `index` was committed later. The node halts. */
void raft_node_on_rollback(struct raft_node *node, int32_t broker_id, int64_t index, int32_t generation);
/* What the cards of this node say from now on. */
void raft_node_agree_to_upgrade(struct raft_node *node, bool agrees);
/* Until this call only the disk of a voter can be replaced. */
void raft_node_allow_changes(struct raft_node *node);
/* Begins to make these the voters. New ones must be learners. */
enum raft_change_verdict raft_node_change_voters(struct raft_node *node, const struct raft_voters *wanted);
/* The next change writes this address into the log. */
void raft_node_move_voter(struct raft_node *node, struct raft_member voter, const struct raft_node_voter *to);
/* NULL: not known, or no controller. Both are valid until the next event. */
const struct raft_node_voter *raft_node_address(const struct raft_node *node, int32_t id);
const struct raft_card *raft_node_card(const struct raft_node *node, struct raft_member member);
/* Whether the quorum counts on this node, but cannot yet: the vote is that of a lost disk, or the voters are changing. */
bool raft_node_awaits_vote(const struct raft_node *node);
/* For DescribeQuorum. */
void raft_node_status(const struct raft_node *node, struct raft_status *status);
size_t raft_node_peers_status(const struct raft_node *node, struct raft_peer_status *peers, size_t capacity);
/* Reads only; on the node's own thread, at any time after raft_node_create(). The view takes 9 KB. */
void raft_node_quorum_view(const struct raft_node *node, struct raft_quorum_view *view);
/* See raft_confirmed_us(). */
int64_t raft_node_confirmed_us(const struct raft_node *node);
int64_t raft_node_applied_index(const struct raft_node *node);
struct uuid raft_node_directory_id(const struct raft_node *node);
/* For reading. */
const struct raft *raft_node_raft(const struct raft_node *node);

#endif
