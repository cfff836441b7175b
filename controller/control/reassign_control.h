/* Operators move replicas and leaders with AlterPartitionReassignments and ElectLeaders, which have Kafka's
 * codes and texts. The controller itself gives internal topics more replicas when brokers join. Answers live in the arena. */
#ifndef SKIFF_CONTROLLER_CONTROL_REASSIGN_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_REASSIGN_CONTROL_H

#include "controller/control/control.h"
#include "gen/kmsg.h"

/* A partition that is refused does not affect the others. */
void reassign_partitions(struct control *control, const struct alter_partition_reassignments_request *request,
                         struct alter_partition_reassignments_response *response);

enum election_type { ELECTION_PREFERRED = 0, ELECTION_UNCLEAN = 1 };
void elect_leaders(struct control *control, const struct elect_leaders_request *request, struct elect_leaders_response *response);
/* Whether the request is for an unclean election, and a running replica has yet to report its log. elect_leaders() would refuse that
 * partition (E12 of partition_edit.h). */
bool elect_leaders_awaits_report(const struct control *control, const struct elect_leaders_request *request);

/* Gives internal topics with fewer than `factor` replicas more of them, on active brokers. So a cluster that began with one node keeps its
 * offsets safe once there are three. `_schemas` grows alike; the other two have their own factors in the file. Changes at most `count_max`
 * partitions at a time, and returns how many. */
uint32_t reassign_grow_internal_topics(struct control *control, uint32_t factor, uint32_t count_max);

#endif
