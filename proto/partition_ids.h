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

/* A proposed ISR. The controller takes it only if both epochs are still the partition's. */
struct isr_proposal {
    int32_t leader_epoch, partition_epoch;
    isr_set isr;
};

#endif
