/* Replicas of new partitions: checks whether they can be placed as the request wants, and gives the first state of a partition. */
#ifndef SKIFF_CONTROLLER_CONTROL_ASSIGNMENT_H
#define SKIFF_CONTROLLER_CONTROL_ASSIGNMENT_H

#include "controller/control/control.h"

/* Checks a replica list that a request gives. A later list must be as long as the first (`replica_count`; 0: this is the first). */
struct refusal assignment_check(struct control *control, int32_t partition, struct node_ids replicas, uint32_t replica_count);
/* The same for a partition that exists: all its replicas may be fenced. */
struct refusal assignment_check_ids(struct control *control, struct node_ids replicas, uint32_t replica_count);
/* Checks that there are enough brokers to choose `replica_count` replicas from, and that one of them is active. */
struct refusal assignment_check_automatic(struct control *control, uint32_t replica_count);
/* The first state of a partition: its active replicas are in sync, the first of them leads. If they are too few to commit anything, the
 * others lack nothing and form the ELR. */
void assignment_first_state(const struct image *image, struct node_ids replicas, int32_t min_isr, struct partition_state *state);
/* Refuses a closed broker (cordon.h), unless it has a replica already, which `before` says. */
struct refusal assignment_check_open(struct control *control, struct node_ids replicas, struct node_ids before);

#endif
