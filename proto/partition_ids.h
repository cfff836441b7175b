/* How messages between nodes name a partition and a change of its ISR. */
#ifndef SKIFF_PROTO_PARTITION_IDS_H
#define SKIFF_PROTO_PARTITION_IDS_H

#include "common/uuid.h"

struct topic_id_partition {
    struct uuid topic_id;
    int32_t partition;
};

/* One bit for each replica, by its position in the assignment. */
typedef uint64_t isr_set;

/* Demotion takes no ISR below so many members. With one, a hiccup would leave new records on a single disk. */
static inline int32_t demotion_isr_floor(int32_t min_insync) { return min_insync > 2 ? min_insync : 2; }

/* Whether the leader may acknowledge records with acks=1 before its followers have them. Unless this is OFF, the controller replaces it no
 * sooner than Kafka's would (rule E9 in controller/control/partition_edit.h). The numbers are stored. */
enum leader_acks {
    LEADER_ACKS_OFF = 0,
    LEADER_ACKS_ON = 1,
    LEADER_ACKS_ENDING = 2, /* the controller wants another leader, and waits until this one has proposed OFF */
};

/* What the replicas of a partition flush before they count a record. The leader proposes each change, to follow flush.policy of the topic
 * (broker/replication/DESIGN.md). The numbers are stored. */
enum flush_rule {
    FLUSH_BY_NODE = 0, /* each follows its own log.flush.policy */
    FLUSH_OS = 1,      /* only transactions, and what a replica has copied before it joins the ISR */
    FLUSH_PENDING = 2, /* everything, but records from before may still be only in the page cache */
    FLUSH_FSYNC = 3,   /* everything */
};

/* Whether a replica that crashes may lose committed records under this rule, whatever its node's policy is. */
static inline bool flush_rule_risks_records(enum flush_rule rule) { return rule == FLUSH_OS || rule == FLUSH_PENDING; }

/* The next rule on the way to `wanted`. */
static inline enum flush_rule flush_rule_next(enum flush_rule rule, enum flush_rule wanted)
{
    bool must_flush_first = rule == FLUSH_OS ? wanted != FLUSH_OS : rule == FLUSH_BY_NODE && wanted == FLUSH_FSYNC;
    return must_flush_first ? FLUSH_PENDING : wanted;
}

/* The last elections of a partition in which the leader may have lacked committed records, the oldest first. Their ends rise. */
#define LOG_LOSSES_MAX 4
struct log_losses {
    struct log_loss {
        int32_t leader_epoch;
        int64_t end_offset; /* the new leader went on here, so other records may have had these offsets before */
        int64_t wall_ms;
    } items[LOG_LOSSES_MAX];
    uint32_t count;
};

/* Where the newest leader epochs of a log end, the newest first. */
#define LOG_EPOCHS_MAX 4
struct log_epochs {
    int64_t ends[LOG_EPOCHS_MAX];
    int32_t epochs[LOG_EPOCHS_MAX];
    uint32_t count;
};

/* A proposed ISR. The controller takes it only if both epochs are still the partition's. */
struct isr_proposal {
    int32_t leader_epoch, partition_epoch;
    isr_set isr;
    bool wants_leader_acks;
    enum flush_rule flush_rule;
};

#endif
