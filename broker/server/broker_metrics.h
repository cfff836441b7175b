/* The broker's metrics that are not about replicas. One owner thread: the broker's. */
#ifndef SKIFF_BROKER_SERVER_BROKER_METRICS_H
#define SKIFF_BROKER_SERVER_BROKER_METRICS_H

#include "broker/coordinators/groups/group_coordinator.h"
#include "common/metrics.h"
#include "proto/net/connection.h"

void measure_connections(const struct server *server, struct metrics *metrics);
void measure_request_memory(const struct server *server, struct metrics *metrics);
/* Groups and their committed offsets. */
void measure_groups(const struct group_coordinator *groups, struct metrics *metrics);
/* Adds the lag of the committed offsets on the page, for partitions of which the manager has a replica. */
void measure_lags(const struct image *image, const struct replica_manager *replicas, struct metrics *metrics);

#endif
