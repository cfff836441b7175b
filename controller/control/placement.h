/* Which brokers get the replicas of new partitions. Closed brokers (cordon.h) get none.
 *
 * 1. No rack gets a second replica of a partition before every rack has one. A fenced broker counts for its rack, too, and may get a
 *    replica, but never leads.
 *
 * 2. Each replica goes to the broker with the fewest replicas so far. Of equal brokers the one is chosen that shares the fewest partitions
 *    with the brokers chosen before, so that all others share the work of a lost broker.
 *
 * 3. Leaders are chosen when the replicas of all partitions are known. An earlier partition gives its leadership to another of its replicas
 *    if that makes the numbers more even.
 *
 * "So far" means in this request, and in the topic if it exists. If brokers are still equal, a random starting point decides. */
#ifndef SKIFF_CONTROLLER_CONTROL_PLACEMENT_H
#define SKIFF_CONTROLLER_CONTROL_PLACEMENT_H

#include "common/prng.h"
#include "controller/metadata/image.h"

struct placement_broker {
    int32_t id;
    uint32_t rack; /* in placement.racks */
    bool is_active;
    uint32_t replicas, leaderships;
    /* Of the partition at hand. */
    bool is_chosen;
    uint32_t met; /* how many partitions it shares with those that are chosen, summed */
};
struct placement_pair {
    uint16_t together; /* partitions that both have */
    uint16_t led;      /* those of them that the first leads */
    uint16_t next;     /* and that the second leads next */
};
struct placement_rack {
    uint32_t brokers, replicas;
    uint32_t chosen; /* of the partition at hand */
};

struct placement {
    struct placement_broker *brokers;
    struct placement_rack *racks;
    struct placement_pair *pairs; /* of each broker with each */
    uint32_t active_count, count, rack_count;
    uint32_t start;
};

void placement_init(struct placement *placement, const struct image *image, struct prng *prng);
void placement_deinit(struct placement *placement);
/* Counts a partition that the topic already has. The first replica is the preferred leader. */
void placement_note(struct placement *placement, struct node_ids replicas);
/* Chooses the replicas of `partitions` new partitions, and writes them one partition after the other, each with its leader first.
 * 1 <= replica_count <= placement->count, and active_count > 0. */
void placement_assign(struct placement *placement, uint32_t partitions, uint32_t replica_count, int32_t *replicas);

#endif
