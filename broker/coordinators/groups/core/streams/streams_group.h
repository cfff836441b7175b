/* A streams group (KIP-1071): a consumer group whose members hold tasks (streams_topology.h). One owner thread: the shard's. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_STREAMS_STREAMS_GROUP_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_STREAMS_STREAMS_GROUP_H

#include "broker/coordinators/groups/core/consumer/consumer_group.h"

extern const struct consumer_type streams_group_type;

/* StreamsGroupDescribe and the check of a heartbeat by itself, as in consumer_group.h. */
void group_shard_describe_streams(const struct group_shard *shard, struct slice group_id, struct arena *arena,
                                  struct streams_group_describe_response_groups *out);
enum kafka_error group_check_streams_heartbeat(struct group_request *request);
/* For the step function. */
void on_streams_heartbeat(struct group_shard *shard, struct group_request *request);

#endif
