/* Replicas that cannot serve now: those without disk space, and those in a log directory that is offline. Brokers report them in
 * heartbeats. A new controller learns them from the next heartbeats, or from offline_notes.h.
 * Pure; one owner thread: the controller's. */
#ifndef SKIFF_CONTROLLER_CONTROL_TOLD_REPLICAS_H
#define SKIFF_CONTROLLER_CONTROL_TOLD_REPLICAS_H

#include "common/map.h"
#include "common/uuid.h"
#include "gen/controller_rpc.pb-c.h"

struct told_replicas {
    struct map brokers; /* broker id -> struct told_broker; only brokers that have such replicas */
};

void told_replicas_init(struct told_replicas *told);
void told_replicas_deinit(struct told_replicas *told);
void told_replicas_clear(struct told_replicas *told);
/* Replaces all that the broker said before. Returns whether anything changed. */
bool told_replicas_tell(struct told_replicas *told, int32_t broker_id, Skiff__PartitionList *const *lists, size_t list_count);
/* Adds replicas to what the broker said before. */
void told_replicas_add(struct told_replicas *told, int32_t broker_id, Skiff__PartitionList *const *lists, size_t list_count);
uint32_t told_replicas_count(const struct told_replicas *told, int32_t broker_id);
/* `told` may be NULL: then no replica is in it. */
bool told_replicas_has(const struct told_replicas *told, int32_t broker_id, struct uuid topic_id, int32_t partition);
bool told_replicas_is_empty(const struct told_replicas *told);

#endif
