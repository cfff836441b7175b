/* What the files of this folder know about share groups (share_group.h). Only they include it. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_SHARE_SHARE_INTERNAL_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_SHARE_SHARE_INTERNAL_H

#include "broker/coordinators/groups/core/consumer/consumer_steps.h"
#include "broker/coordinators/groups/core/share/share_group.h"

/* ---- members (share_members.c) ---- */

/* Returns true if the request cannot be handled now, or never by this group, which may be NULL. Then it has been refused, or waits. */
bool share_turns_away(struct group_shard *shard, struct group *group, struct group_request *request, struct slice *message);
/* Asserts that there is no group of this name. A record must follow. */
struct group *share_create(struct group_shard *shard, struct slice id);

/* ---- the ledger (share_ledger.c) ---- */

/* `value` is NULL for a tombstone. */
void share_apply_ledger(struct group *group, const struct share_group_state_partition_metadata_value *value);
/* How many partitions of the topic are ready, from 0 on without a gap. */
int32_t share_ready_count(const struct group *group, const struct known_topic *topic);
/* Gives the request an order if subscribed partitions lack their states. Returns whether any are not ready. */
bool share_make_states(struct group_shard *shard, struct group *group, struct group_request *request);
/* For struct group_type. While states are left, the request is answered with an order or an error. */
bool share_defers_delete(struct group_shard *shard, struct group *group, struct group_request *request);

#endif
