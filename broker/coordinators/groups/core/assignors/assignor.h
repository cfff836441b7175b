/* The assignors of the consumer protocol (KIP-848): which member of a group is to have which partition.
 *
 * Members and topics are indexes into the arrays of the spec. A partition is local to a member if it has a replica in the member's rack.
 * The same spec gives the same result. No state: any thread. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_ASSIGNORS_ASSIGNOR_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_ASSIGNORS_ASSIGNOR_H

#include "common/slice.h"

#define ASSIGNOR_NOBODY    (-1)
#define ASSIGNOR_RACKS_MAX 64 /* the caller gives each rack one bit; further racks count as none */

enum assignor {
    /* As even over all topics as the subscriptions allow; then local partitions; then few moves. */
    ASSIGNOR_UNIFORM,
    /* Each topic by itself, in the order of the members. Topics with the same subscribers and partition count are divided alike. */
    ASSIGNOR_RANGE,
    ASSIGNOR_COUNT
};

struct assignor_topic {
    int32_t partition_count;
    const uint64_t *racks; /* for each partition the racks of its replicas; NULL: none is known */
    /* For each partition a member or ASSIGNOR_NOBODY. In: the last target, whose owners need not subscribe any more. Out: the new one. */
    int32_t *owners;
};
struct assignor_member {
    const uint32_t *topics; /* those that it subscribes to, each once, in any order */
    uint32_t topic_count;
    uint64_t rack; /* one bit; 0: none */
};
struct assignor_spec {
    const struct assignor_topic *topics;
    /* For ASSIGNOR_RANGE in an order that lasts: static members by instance id, then the others by member id. */
    const struct assignor_member *members;
    uint32_t topic_count, member_count;
};

/* "uniform" or "range". */
const char *assignor_name(enum assignor assignor);
/* Returns ASSIGNOR_COUNT for another name. */
enum assignor assignor_find(struct slice name);
/* The assignors of a value of group.consumer.assignors, in its order; returns how many. Kafka's two classes count as their names. Other
 * classes are left out, and a list of only such stands for all assignors. */
uint32_t assignor_list(struct slice setting, enum assignor out[static ASSIGNOR_COUNT]);
/* Writes the owners. A partition has none only if nobody subscribes to its topic. */
void assignor_assign(enum assignor assignor, const struct assignor_spec *spec);

#endif
