/* The state that single files keep about each replica. struct NAME_part belongs to the file that defines NAME_part(), and no other file
 * uses it. All parts begin as zeros. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_PARTS_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_REPLICA_PARTS_INTERNAL_H

#include "broker/storage/log/removal.h"
#include "common/list.h"

struct manager_part {
    struct list_node in_manager;
    struct alter_partition *alter; /* the ISR proposal under way, or NULL */
};

struct produce_part {
    struct list produced; /* struct produce_partition: to be appended at the end of this turn */
    struct list_node to_append;
    uint32_t produced_count;
};

struct group_commit_part {
    struct append_delay *delay; /* NULL: its log has had no direct write from producers */
};

struct fetch_part {
    struct list watchers; /* fetch_entry.watch */
    /* A follower has asked twice for this offset; -1: none has. That is how it tells that it found a batch wrong, in every release. */
    int64_t repeated_offset;
};

/* The state of a follower's fetches from its leader (replica_fetcher_internal.h). */
enum replica_fetch_state {
    REPLICA_FETCH_NONE,    /* no fetcher: not a follower, or its leader is not registered */
    REPLICA_FETCH_READY,   /* the next request will name the replica */
    REPLICA_FETCH_ASKED,   /* a request has named the replica, and the leader answers when it has news */
    REPLICA_FETCH_BUSY,    /* flushing or truncating */
    REPLICA_FETCH_DELAYED, /* after an error, or held back by a throttle */
};
struct fetcher_part {
    struct replica_fetcher *fetcher;
    enum replica_fetch_state state;
    struct list_node in_fetcher;
    struct list_node in_state; /* in the fetcher's list of the ready, or of the delayed */
    int32_t asked_leader_epoch;
    int64_t asked_offset;
    int64_t leader_start;  /* the start of the leader's log, from an answer in this leader epoch; 0: none yet */
    uint64_t asked_serial; /* number of the request that named the replica. Answers to earlier requests no longer count. */
    int64_t delayed_until_us;
    bool is_left_out;       /* our directory is full: between two requests, the leader's fetch session does not contain the partition */
    uint32_t failures;      /* in a row */
    int64_t empty_in_epoch; /* 1 + the leader epoch in which the empty log has got its first records from a leader; 0: unknown */
    bool is_log_trusted;    /* it has been named in a fetch as a log that need not be copied anew (X-RECOPY) */
};

struct admin_part {
    struct list deletions; /* struct replica_delete_records that wait for all replicas */
};

struct retention_part {
    struct list_node to_retain;
    int64_t table_offset; /* the topic's table has all records below it; 0 until that is known */
};

struct cleaner_part {
    int64_t retry_at_us;                    /* after an error; 0: the last cleaning had none */
    int64_t stuck_end;                      /* with this stable end the last cleaning got no further, because of an open transaction */
    int64_t coming_horizon_ms, awaited_end; /* from the last cleaning; 0: there was none */
    int64_t asked_us;                       /* when the other replicas were first asked since then; 0: not yet */
};

struct agreement_part {
    struct agreement *agreement;
};

struct tier_part {
    struct replica_tier *tier;
};

struct aside_part {
    struct replica_aside *aside;
    struct removal_cause cause; /* for replica_take_drop_cause() */
};

struct flush_part {
    struct planned_flush *planned;
};

struct unflushed_part {
    struct unflushed_acks *acks; /* NULL: all that this leader has acknowledged alone can be read */
};

struct report_part {
    struct log_refusal {
        bool has_refused, is_about_start;
        int32_t refused_epoch;
    } refusal;
    bool has_been_in_sync; /* since this process began */
};

struct missing_part {
    int64_t from, end; /* the offsets that the leader of `leader_epoch` lacks; end is 0 if there are none */
    int32_t leader_epoch;
    bool is_saved;        /* ours of them are set aside */
    bool has_tried_isr;   /* a fetch may have made the leader propose this replica for the ISR, so its log must stay */
    bool is_only_looking; /* the last fetch cannot have done that */
};

struct compare_part {
    struct comparison *comparison;
};

struct replica_parts {
    struct manager_part manager;
    struct produce_part produce;
    struct group_commit_part group_commit;
    struct fetch_part fetch;
    struct fetcher_part fetcher;
    struct admin_part admin;
    struct retention_part retention;
    struct cleaner_part cleaner;
    struct agreement_part agreement;
    struct tier_part tier;
    struct aside_part aside;
    struct flush_part flush;
    struct unflushed_part unflushed;
    struct report_part report;
    struct missing_part missing;
    struct compare_part compare;
};

#endif
