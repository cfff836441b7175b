/* Where the logs of partitions begin and end, as their leaders say. An overdue offset expires only if no record is left at it.
 *
 * A question that cannot be answered yet is sent at the end of the loop's turn, together with the others for the same leader. All answers
 * are forgotten a minute after the last of them. One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_LOG_RANGES_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_LOG_RANGES_H

#include "broker/cluster/peers.h"

struct log_ranges;

/* on_learned() is called when all questions so far have an answer, or have failed. */
struct log_ranges *log_ranges_create(const struct peer_network *network, void (*on_learned)(void *user, int64_t now_us), void *user);
void log_ranges_destroy(struct log_ranges *ranges);
/* False only if the leader has said that the offset lies outside its log. */
bool log_ranges_may_contain(struct log_ranges *ranges, struct uuid topic_id, int32_t partition, int64_t offset);

#endif
