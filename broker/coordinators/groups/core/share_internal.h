/* What the files of this folder know about share groups (consumer_group.h). Only they include it. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_SHARE_INTERNAL_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_SHARE_INTERNAL_H

#include "broker/coordinators/groups/core/consumer_steps.h"

/* ---- members (share_members.c) ---- */

void on_share_heartbeat(struct group_shard *shard, struct group_request *request);
/* Returns true if the request cannot be handled now, or never by this group, which may be NULL. Then it has been refused, or waits. */
bool share_turns_away(struct group_shard *shard, struct group *group, struct group_request *request, struct slice *message);
/* Asserts that there is no group of this name. A record must follow. */
struct group *share_create(struct group_shard *shard, struct slice id);

/* ---- the ledger (share_ledger.c) ---- */

/* `value` is NULL for a tombstone. */
void share_apply_ledger(struct consumer_group *consumer, const struct share_group_state_partition_metadata_value *value);
/* How many partitions of the topic are ready, from 0 on without a gap. 0 for a group of another kind. */
int32_t share_ready_count(const struct consumer_group *consumer, const struct known_topic *topic);
/* Gives the request an order if subscribed partitions lack their states. Returns whether any are not ready. */
bool share_make_states(struct group_shard *shard, struct group *group, struct group_request *request);
/* For a GROUP_DELETE of an empty group. Returns true if states are left: then the request is answered, with an order or an error. */
bool share_erases_states_first(struct group_shard *shard, struct group *group, struct group_request *request);
void on_share_alter(struct group_shard *shard, struct group_request *request);
void on_share_erase(struct group_shard *shard, struct group_request *request);
void on_share_report(struct group_shard *shard, struct group_request *request);

#endif
