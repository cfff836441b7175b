/* The share groups of a simulated cluster, and what their members did with each record.
 *
 * A record is *finished* when a member's acceptance or rejection of it was answered with success. A leader is *informed* of an answer if it
 * knows the leader epoch in which that answer was given. A leader that was cut off is not, and may hand out what it has in memory.
 *
 *   S-ONCE    a record is finished once, and an informed leader does not hand it out afterwards
 *   S-KEEP    in the end each record was accepted, rejected or delivered as often as its group allows, unless the log has lost it
 *   S-COUNT   a delivery's number is within the limit, and higher than that of a release that was answered
 *   S-LOCK    without faults a record stays with its member until the lock runs out, and the member can acknowledge it
 *   S-DUE     a record is not handed out before it is due
 *   S-START   a group that begins at the latest offset gets nothing that was there before its first member joined
 *   S-LETTER  the records that were rejected or have used up their deliveries, and no others, are in the dead-letter topic
 *   S-RESET   after its offsets were set back, a group gets the records from there on again, and no earlier ones
 *   S-HANG    when the faults are over, every partition is assigned, and each group gets to its end
 *
 * With read_committed, a record that is handed out counts as committed for T-ATOM and T-G1A (txn_history.h). */
#ifndef SKIFF_TESTS_SIM_CHECKERS_SHARE_HISTORY_H
#define SKIFF_TESTS_SIM_CHECKERS_SHARE_HISTORY_H

#include "tests/sim/workloads/workload.h"

#define SHARE_GROUPS       2
#define SHARE_PARTITIONS   8 /* at most, of all topics */
#define SHARE_OFFSETS      8192
#define SHARE_SESSION_MS   2000
#define SHARE_WAY_US       (50 * SIM_MS) /* longer than a request or an answer takes without faults */
#define SHARE_LETTER_TOPIC "dlq.all"

enum model_ack { MODEL_GAP, MODEL_ACCEPT, MODEL_RELEASE, MODEL_REJECT, MODEL_RENEW };

struct share_place {
    uint32_t group, partition;
    int64_t offset;
};
/* The state of the cluster when a request left. */
struct share_asking {
    uint32_t member;
    int64_t at_us;
    int32_t epoch;       /* the partition's leader epoch, as the node that is asked knows it */
    uint32_t lost_count; /* of the partition */
};
/* A success, which informed leaders must respect. */
struct share_answer {
    int64_t at_us; /* 0: there was none */
    int32_t epoch;
};

struct shared_record {
    int16_t deliveries;       /* the highest number that a member was told */
    uint32_t lost_before;     /* lost_count when that delivery was asked for */
    int32_t accepts, rejects; /* that were sent, and not clearly refused */
    struct share_answer finished, released;
    int16_t released_delivery;
    bool is_accepted, has_letter;
    uint32_t holder;
    int64_t held_until_us; /* 0: nobody is sure to have it */
};
struct shared_partition {
    struct shared_record *records; /* [SHARE_OFFSETS] */
    int64_t lowest_delivered;      /* INT64_MAX: none */
    int64_t old_end;               /* the records below it were there before the group, or lie before a reset */
    /* Fetches without an answer, each of which may have been a delivery. A lingering one may still arrive at any time. */
    uint32_t lost_count, lingering_count;
    int64_t start; /* as DescribeShareGroupOffsets last told it */
};
struct shared_group {
    char name[16];
    int32_t delivery_limit;
    int32_t backoff_ms;
    bool is_committed, begins_at_latest, has_letters, copies_records;
    bool has_joined, is_described, wants_reset;
    int64_t accepted_us; /* when the last acceptance that succeeded was sent */
    struct shared_partition partitions[SHARE_PARTITIONS];
};

struct share_counts {
    uint64_t delivered, accepted, released, rejected, renewed, refused, exhausted, letters, delayed, markers, deaths, stale;
};
struct share_history {
    struct workload *workload;
    struct shared_group groups[SHARE_GROUPS];
    struct share_counts counts;
    /* Drawn from the seed. */
    uint32_t topic_count, partition_count; /* the groups read the first ones of the workload */
    int32_t lock_ms, locks_max, delay_ms;
    bool heeds_headers, is_calm;
    bool requires_letters;   /* a group without a dead-letter topic of its own writes to the cluster's */
    bool has_backlog;        /* members are slower than producers, until the faults end */
    uint32_t mishap_percent; /* of a member's steps it dies, dawdles, or acknowledges what it does not have */
    /* The admin has made the settings; members may be in their groups; the admin watches the groups' offsets. */
    bool is_set_up, is_open, is_watched;
    int64_t forgotten_us; /* when the records' pasts were forgotten for S-RESET */
    /* The context of these is the workload's. `node` -1: the newest committed epoch. */
    int32_t (*epoch_on)(void *context, int32_t node, uint32_t partition);
    void (*on_request)(void *context, int16_t api_key, int32_t node);
};

static inline struct shared_partition *share_history_partition(struct share_history *history, struct share_place place)
{
    return &history->groups[place.group].partitions[place.partition];
}
struct shared_record *share_history_record(struct share_history *history, struct share_place place);

/* The first heartbeat of the group is about to leave. */
void share_history_join(struct share_history *history, uint32_t group);
/* An answer names the offset as acquired. */
void share_history_deliver(struct share_history *history, struct share_place place, int16_t delivery, const struct share_asking *asking);
/* The same answer has a record at that offset. */
void share_history_read(struct share_history *history, struct share_place place, const struct record_batch *batch, struct record record);
void share_history_send_ack(struct share_history *history, struct share_place place, enum model_ack type, uint32_t member);
/* `error` is NETWORK_EXCEPTION if there was no answer. */
void share_history_end_ack(struct share_history *history, struct share_place place, enum model_ack type, int16_t delivery, int16_t error,
                           const struct share_asking *asking);
/* The member closes a session, and so gives back what it has. */
void share_history_let_go(struct share_history *history, uint32_t group, uint32_t member);

/* ---- the end: first all letters, then all records ---- */

void share_history_check_letter(struct share_history *history, struct share_place place, int64_t deliveries, bool says_rejected);
/* The log has a record there that the group must get. */
void share_history_check_record(struct share_history *history, struct share_place place);

#endif
