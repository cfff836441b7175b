/* One replica of one partition, as a state machine: leader or follower, in-sync set, high watermark.
 *
 * The state machine knows the log only as numbers. The caller (broker/replication/replica_manager.h) reads and writes the log, and talks to
 * other brokers and to the controller. It turns what happens into events, and carries out the actions of each step:
 *     1. complete the waiters of actions.completed: their answers may leave;
 *     2. when actions.propose is set, send actions.proposal to the controller and feed its answer as ISR_ANSWERED;
 *     3. wake those who watch the partition when actions.changed is not 0.
 * Time comes inside each event. Only a new assignment allocates memory. One owner thread. Invariants and the table of transitions stand at
 * the top of partition.c.
 *
 * Terms
 *
 *   durable      On disk: it survives a power cut.
 *
 *   held         Counted as stored by a replica: what is durable or, with the flush policy os, also what is in the page cache.
 *
 *   assignment   What the metadata says of this partition: its replicas, leader, committed ISR and epochs.
 *
 *   proposal     A new ISR that the leader has asked the controller for. Only newer metadata tells whether it holds.
 *
 *   maximal ISR  The committed ISR and the proposed one together. The high watermark waits for all of its members, because the
 *                controller may elect the next leader from either.
 *
 *   eligible     The broker of a replica is registered, unfenced and not shutting down, so the replica may join the ISR.
 *
 *   electable    The replica is in the ELR: it may be elected without having fetched from anybody.
 *
 *   leader acks  The leader acknowledges acks=1 before its followers have the records. It needs the controller's consent for that, which
 *                it proposes and gives up like an ISR. Without the consent such a batch waits for the followers.
 *
 * Which fields may be trusted, by role
 *
 *   all but OFFLINE  log_start, log_end, durable_end, min_insync, and the two epochs: an older assignment is ignored.
 *
 *   IDLE             Nothing else: there is no leader, or no assignment yet.
 *
 *   FOLLOWER         Also leader_id, isr and who the replicas are, as of the newest metadata that this node has applied. The high
 *                    watermark is at most the leader's. The progress in replicas[] means nothing.
 *
 *   LEADER           Everything, with three limits. `isr` alone does not say who is in sync while there is a proposal: ask
 *                    partition_maximal_isr(). A replica's progress is known only after its first fetch in this leader epoch. The high
 *                    watermark may be lower than an earlier leader's until it reaches epoch_start: ask partition_is_end_known().
 *
 *   OFFLINE          Only topic_id and index. The log directory has failed, and events change nothing any more. */
#ifndef SKIFF_BROKER_REPLICATION_CORE_PARTITION_H
#define SKIFF_BROKER_REPLICATION_CORE_PARTITION_H

#include "broker/replication/core/isr.h"
#include "broker/replication/core/purgatory.h"
#include "common/uuid.h"

enum partition_role {
    PARTITION_IDLE, /* the partition has no leader, or no assignment has come yet */
    PARTITION_LEADER,
    PARTITION_FOLLOWER,
    PARTITION_OFFLINE, /* its log directory failed; final until the process restarts */
};
const char *partition_role_name(enum partition_role role);

/* What the leader knows of one replica (the entry of the leader itself is used for its id only). */
struct partition_replica {
    int32_t id;
    bool is_eligible;
    bool is_ousted; /* the controller took it out of the ISR though it is eligible: its disk has failed, unless it fetches again */
    bool is_electable;
    bool is_stalled;      /* its broker is demoted: it joins only an ISR below demotion_isr_floor() */
    bool is_full;         /* it takes no records, because its log directory is full, as its last counted fetch said */
    int64_t broker_epoch; /* of the broker's registration; -1: the broker is not registered */
    /* Progress: what the last fetch said that counted (on_fetched_by() decides). */
    int64_t end_offset;      /* the replica holds everything before this offset; ISR_OFFSET_UNKNOWN before the first fetch */
    int64_t fetched_epoch;   /* the broker epoch that the fetch carried (KIP-903) */
    int64_t caught_up_us;    /* when the replica last held everything that the leader held */
    int64_t fetched_us;      /* when the fetch came ... */
    int64_t leader_end_then; /* ... and where the leader's log ended then */
    int64_t log_start;       /* the replica's log starts here, durably; -1 before the first fetch */
    int64_t kept_offsets;    /* Q-MISSING: it still has so many offsets below that */
    int64_t copied_end;      /* like end_offset, but also from an incarnation whose registration this broker has not applied */
};

/* For how long this node has lacked committed metadata. */
enum metadata_lag {
    METADATA_CURRENT,
    METADATA_BEHIND,
    METADATA_LATE,  /* the controller may soon replace this node's leaders, and they would not hear of it */
    METADATA_STUCK, /* the controller replaces those that it can */
};

struct partition_settings {
    int32_t local_id;
    bool counts_unflushed; /* log.flush.policy=os: a record counts as held when it is in the page cache */
    enum metadata_lag metadata_lag; /* a tick follows each change */
    int64_t lag_max_us;    /* replica.lag.time.max.ms */
};

struct partition {
    const struct partition_settings *settings; /* the caller's; outlives the partition */
    struct uuid topic_id;
    int32_t index;

    enum partition_role role;
    int32_t leader_id; /* -1: none */
    int32_t leader_epoch, partition_epoch;
    int32_t min_insync;     /* as configured */
    int64_t flush_messages; /* flush.messages: fewer records than this may count before they are durable */

    struct partition_replica *replicas; /* owned */
    size_t replica_count;
    size_t local; /* this node's place in replicas[] */
    isr_set isr;  /* the committed one */
    /* Leader: a proposal that the controller may have committed. IN_DOUBT: the controller has answered, but the answer does not tell which
     * ISR holds, because an earlier copy of the proposal may have been committed. The proposal stays in the maximal ISR until newer
     * metadata arrives. */
    struct isr_proposal proposal;
    enum { PROPOSAL_NONE, PROPOSAL_SENT, PROPOSAL_IN_DOUBT } proposal_state;
    int64_t propose_after_us; /* no replica is proposed to join before this time: the controller, whose metadata is newer, refused one */

    int64_t log_start, log_end; /* first offset, one past the last */
    int64_t durable_end;        /* <= log_end */
    int64_t allowed_end;        /* the log end when flush.messages was last met, and at least durable_end */
    uint32_t truncations;       /* counts them: a flush that began before the last truncation does not move durable_end */
    bool is_truncation_durable; /* the last one */
    int64_t high_watermark;
    int64_t epoch_start; /* leader: log_end when this leader epoch began */

    enum leader_acks leader_acks; /* the committed state */
    bool is_disk_late;            /* this node may soon be replaced for its disk, so it lets its followers catch up */
    bool is_reported;             /* this node's heartbeats ask for another replica to take its place */
    bool was_reported;            /* they did so since its metadata was last current */
    bool are_successors_close;    /* leader: as of the last tick, they keep up well enough for it to resign */
    int64_t ticked_end;           /* leader: log_end at the last tick */
    int64_t acked_end;            /* leader: records below it may have been acknowledged with acks=1 */
    int64_t acks_wanted_us;       /* leader: when the last batch with acks=1 came */

    enum flush_rule flush_rule;        /* the committed one */
    enum flush_rule wanted_flush_rule; /* by the topic's setting */
    int64_t promised_end;              /* under FLUSH_OS, records below it count only when they are durable */
    int64_t joins_until_us;            /* follower outside the ISR: it has caught up and flushed so recently; INT64_MAX: it is flushing */
    int64_t cached_end;                /* the log end when all those were last durable, and at least durable_end */

    struct purgatory produce; /* leader: produce requests that wait for the high watermark */
    struct purgatory flushes; /* leader: those with acks=1 that wait for partition_local_ack_end() */
};

enum partition_event_type {
    PARTITION_ASSIGNED,     /* new metadata: an assignment, or other brokers are eligible */
    PARTITION_CONFIGURED,   /* min.insync.replicas, flush.messages or flush.policy has changed */
    PARTITION_APPENDED,     /* leader or follower: the log has grown and ends at `offset` */
    PARTITION_FLUSHED,      /* a flush that began when `truncations` was as given has made the log durable up to `offset` */
    PARTITION_TRUNCATED,    /* the log now ends at `offset`; that is not durable yet */
    PARTITION_TRIMMED,      /* the log now starts at `offset` */
    PARTITION_RESET,        /* follower: the log was emptied and starts at `offset`, because the leader's log starts above our end */
    PARTITION_FETCHED_BY,   /* leader: a follower fetches from `offset`, which says that it holds everything before */
    PARTITION_FETCHED,      /* follower: the leader's answer came, with its high watermark */
    PARTITION_WAITING,      /* leader: a produce was appended, and waits for the high watermark or a flush */
    PARTITION_ISR_ANSWERED, /* leader: the controller has answered a proposal */
    PARTITION_TICK,         /* leader: look for lagging followers. To be fed several times in lag_max_us. */
    PARTITION_DISK_LATE,    /* this node's flushes have become late, or are in time again */
    PARTITION_REPORTED,     /* the heartbeats begin or cease to ask for another replica to take the place of this one */
    PARTITION_REMOVED,      /* this node no longer has the replica, or has no role until the next assignment: waiters fail */
    PARTITION_FAILED,       /* the log directory has failed */
};

struct partition_member {
    int32_t id;
    bool is_eligible;
    bool is_electable;
    bool is_stalled; /* as in struct partition_replica */
    int64_t broker_epoch;
};
struct partition_assignment {
    int32_t leader_id, leader_epoch, partition_epoch;
    const struct partition_member *members; /* the replicas, in the order of preference */
    size_t member_count;
    const int32_t *isr;
    size_t isr_count;
    enum leader_acks leader_acks;
    enum flush_rule flush_rule;
};

struct partition_event {
    enum partition_event_type type;
    int64_t now_us;
    union {
        struct partition_assignment assigned;
        struct {
            int32_t min_insync;
            int64_t flush_messages; /* 0: no limit */
            enum flush_rule flush_rule;
        } configured;
        struct {
            int64_t offset;
            uint32_t truncations; /* FLUSHED */
            bool has_transaction, has_older_epoch; /* APPENDED: among the new batches */
        } log;
        struct {
            int32_t replica_id;
            int64_t broker_epoch;
            int64_t offset;
            int64_t log_start; /* the follower's log starts here, durably; -1: the request does not say */
            int64_t kept_offsets; /* Q-MISSING: it still has so many offsets below that */
            bool is_full;      /* the follower's log directory takes no records */
            bool is_matching;  /* the leader's log holds the follower's last epoch up to `offset` (Q-MATCH) */
        } fetched_by;
        struct {
            int64_t leader_high_watermark;
        } fetched;
        isr_set live_followers; /* TICK, from METADATA_LATE on: those that still fetch the partition */
        bool is_disk_late;
        bool is_reported;
        struct produce_waiter *waiting; /* required_offset and leader_epoch set */
        struct {
            struct isr_proposal proposal; /* the one that was sent */
            enum kafka_error error;       /* NONE: committed; it counts when the metadata brings it */
        } isr_answered;
    };
};

enum partition_moved {
    PARTITION_END_MOVED = 1,
    PARTITION_WATERMARK_MOVED = 2,
    PARTITION_START_MOVED = 4,
    PARTITION_ROLE_CHANGED = 8, /* role, leader or leader epoch */
    PARTITION_ISR_CHANGED = 16,
};
struct partition_actions {
    struct list completed; /* struct produce_waiter, in offset order */
    bool propose;
    struct isr_proposal proposal;
    unsigned changed; /* enum partition_moved */
};

/* Whether records in the page cache can count as held. */
bool partition_counts_unflushed(const struct partition *partition);
/* Whether a flush must begin now. With the flush policy os, most appends need none. */
bool partition_wants_flush(const struct partition *partition);

/* Takes the offsets of the log as it was opened, and the high watermark of the checkpoint, which is limited to what the log holds. */
void partition_init(struct partition *partition, const struct partition_settings *settings, struct uuid topic_id, int32_t index,
                    int64_t log_start, int64_t log_end, int64_t durable_end, int64_t high_watermark);
/* Asserts that no produce waits: feed PARTITION_REMOVED or PARTITION_FAILED first. */
void partition_deinit(struct partition *partition);
void partition_step(struct partition *partition, const struct partition_event *event, struct partition_actions *actions);
void partition_invariants(const struct partition *partition);

/* ---- questions: no effect ---- */

static inline bool partition_is_leader(const struct partition *p) { return p->role == PARTITION_LEADER; }
#define EPOCH_UNSAID (-1) /* the request names no leader epoch */
/* May this node answer a request for the leader? NONE, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER or
 * KAFKA_STORAGE_ERROR. */
enum kafka_error partition_check_leader(const struct partition *p, int32_t leader_epoch);
/* May this node answer a consumer? As above, but a follower may answer, too (KIP-392). */
enum kafka_error partition_check_reader(const struct partition *p, int32_t leader_epoch);
/* May a batch with these acks be appended? As partition_check_leader(), or NOT_ENOUGH_REPLICAS. */
enum kafka_error partition_check_produce(const struct partition *p, int16_t acks);
/* May this follower fetch? As partition_check_leader(). A broker that is no replica in our metadata gets UNKNOWN_LEADER_EPOCH, or
 * NOT_LEADER_OR_FOLLOWER if it names no epoch. A broker epoch other than the registered one gets NOT_LEADER_OR_FOLLOWER (KIP-903): it is
 * an earlier incarnation, one that our metadata does not show yet, or a stranger. */
enum kafka_error partition_check_follower(const struct partition *p, int32_t replica_id, int64_t broker_epoch, int32_t leader_epoch);
/* Whether clients may be told the end of the log. Before the high watermark has reached the start of this leader epoch, it may be lower
 * than what an earlier leader told them. */
static inline bool partition_is_end_known(const struct partition *p) { return p->high_watermark >= p->epoch_start; }
/* Follower: may the next fetch leave? It asks from log_end and thereby claims that everything before is held, so appends and truncations
 * must be durable first. With the flush policy os, most appends need not be. */
bool partition_can_fetch(const struct partition *p);
/* This replica is in the ISR or the ELR: its history is that of the partition, as far as it is committed. */
bool partition_is_vouched_for(const struct partition *p);
/* Where a follower's log parts from its leader's (KIP-101, KIP-279): the leader says where its largest epoch up to ours ends, the own
 * log where that epoch, or the largest below it, ends here. Below log_end, or the leader contradicts itself. */
int64_t partition_cut_offset(const struct partition *p, int64_t leader_epoch_end, int64_t own_epoch_end);
/* Whether appended records or a truncation are not durable yet. */
bool partition_needs_flush(const struct partition *p);
/* One past the last offset that this node holds. */
int64_t partition_held_end(const struct partition *p);
/* Records below it are acknowledged with acks=1. A leader that commits alone waits until they can be read, or asks the next function. */
int64_t partition_local_ack_end(const struct partition *p);
/* Whether only this leader's own flush keeps the records below `end` from being committed, and acks=1 need not wait for it. */
bool partition_may_ack_unflushed(const struct partition *p, int64_t end);
/* Whether this replica leads, and has acknowledged records that its successor could lack, or may do so at any time. */
bool partition_has_unreplicated_acks(const struct partition *p);
/* Whether this leader's metadata is stuck, and the controller may be keeping it for acknowledged records that its followers have by now. */
bool partition_resigns_as_stuck(const struct partition *p);
isr_set partition_maximal_isr(const struct partition *p);
/* Leader: the least log start of all replicas that are eligible or electable; this node's is `own_start`. Records below it are deleted
 * on all of them. */
int64_t partition_low_watermark(const struct partition *p, int64_t own_start);
/* The place of a broker in replicas[], or -1. */
int32_t partition_find(const struct partition *p, int32_t broker_id);

#endif
