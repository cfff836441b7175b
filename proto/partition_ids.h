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
};

#endif
