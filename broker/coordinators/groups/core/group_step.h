/* The entry to the group coordinator's core. group_shard.h describes its events and actions. One owner thread. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_GROUP_STEP_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_GROUP_STEP_H

#include "broker/coordinators/groups/core/share/share_group.h"
#include "broker/coordinators/groups/core/streams/streams_group.h"

/* The seed is for hash tables (common/map.h). */
void group_shard_init(struct group_shard *shard, const struct group_config *config, uint64_t seed);
/* Asserts that the shard was unloaded, or never had a group. */
void group_shard_deinit(struct group_shard *shard);
/* *actions is overwritten. */
void group_shard_step(struct group_shard *shard, const struct group_event *event, struct group_actions *actions);
void group_shard_invariants(const struct group_shard *shard);
/* Whether a snapshot may begin: the shard is active, none is under way, and the log has no record that this coordinator does not
 * understand. A snapshot would lose such a record. */
bool group_shard_can_snapshot(const struct group_shard *shard);

#endif
