/* Shared by the files of a Raft node. No other file includes it.
 *
 *   raft_node.c    the loop around raft_step(), messages from the network, what the owner is told
 *   raft_meeting.c how nodes that share only a zookeeper.connect become one cluster
 *   raft_voters.c  changes of the voters: those that the owner asks for, and those that the leader makes by itself */
#ifndef SKIFF_CONTROLLER_QUORUM_RAFT_NODE_INTERNAL_H
#define SKIFF_CONTROLLER_QUORUM_RAFT_NODE_INTERNAL_H

#include "common/log_limit.h"
#include "controller/quorum/raft_addresses.h"
#include "controller/quorum/raft_store.h"
#include "controller/quorum/rollback_proof.h"

struct raft_node {
    struct env *env;
    struct raft_node_config config;
    struct raft_node_callbacks callbacks;
    struct raft *raft;
    struct raft_store *store;
    struct raft_peers *peers;
    struct raft_outbox *outbox;
    struct raft_contacts *contacts;
    struct raft_addresses *addresses;
    struct raft_store_identity identity;

    struct env_timer timer;
    struct env_turn_end turn_end;

    int64_t applied_index;
    int64_t bytes_since_snapshot;
    int64_t snapshot_at_us, snapshot_delay_us; /* after a snapshot that could not be written: when to try again, and the wait */
    int64_t burst_ends_us;                     /* until then, more large entries are likely to follow */
    struct raft_node_leader told_leader;
    int64_t told_term; /* the last one that callbacks.terms() had */
    char told_rollback[ROLLBACK_TEXT_MAX];
    struct log_limit refusals;
    int64_t foundings_told_us; /* 0: never */
    bool has_told_cluster;
    bool has_found_leader; /* since the start */
    bool is_started;
    bool is_applying;
    bool must_load;    /* an installed snapshot must be loaded before anything else is applied */
    bool has_proposed; /* RAFT_REPLICATE is due */
    bool has_failed;
    enum err failure;
    const char *failure_text;
    uint64_t last_write; /* the node ends when this write is durable; 0: it goes on */

    struct { /* raft_voters.c */
        bool may_change;
        enum raft_change_verdict verdict; /* of the last RAFT_CHANGE */
        struct raft_voters idle;          /* controllers without a vote, at the last look */
        int64_t advice_us;                /* when the next log line names them */
        uint32_t checked_count;           /* of the voters, when the config was last compared with them */
    } voters;

    struct { /* raft_meeting.c */
        struct env_timer timer;
        bool has_place[VOTERS_MAX];
        bool has_heard_cluster;
        int64_t quiet_ticks; /* at the first address, without a sign of another founder */
        int64_t knock_us;    /* no knock before this time */
        enum err failure;    /* of the last knock */
    } meeting;
};

/* raft_node.c */
struct raft_event raft_node_event(struct raft_node *node, enum raft_event_type type);
void raft_node_process(struct raft_node *node, const struct raft_event *event);

/* raft_meeting.c; only for a node with config.meeting */
void raft_meeting_on_timer(struct env_timer *timer, int64_t now_us);
void raft_meeting_on_failure(struct raft_node *node, int32_t node_id, enum err err);
/* Before Raft gets the message. Returns why the node must end, or NULL. */
const char *raft_meeting_hear(struct raft_node *node, const struct raft_message *message, const struct raft_card *card);

/* raft_voters.c */
/* To be called after each tick. */
void raft_voters_tend(struct raft_node *node);
/* Warns if the config does not fit the voters. To be called after entries were applied. */
void raft_voters_check_config(struct raft_node *node);
void raft_voters_log(const struct raft_node *node, const struct raft_entry *entry);

#endif
