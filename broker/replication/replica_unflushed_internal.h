/* Batches with acks=1 that a leader which commits alone has acknowledged before their flush (Q-READ1).
 *
 * Consumers see only flushed records, but a producer expects to find what was acknowledged. So a request that comes after such an
 * acknowledgement, and that would show the end of the log, waits until the high watermark has passed the batch. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_UNFLUSHED_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_REPLICA_UNFLUSHED_INTERNAL_H

#include "broker/replication/replica_internal.h"

/* Whether a batch of this size that ends at `end` may be acknowledged now. If so, it is noted. */
bool replica_unflushed_admit(const struct replica *replica, int64_t end, int64_t bytes);
/* Call it when the high watermark or the role has changed. It returns whether requests may have been waiting for that. */
bool replica_unflushed_on_change(const struct replica *replica);
void replica_unflushed_forget(const struct replica *replica);
/* Whether a request that came at `arrived_us` must still wait. It waits no longer than log.flush.stall.ms. */
bool replica_unflushed_hides(const struct replica *replica, int64_t arrived_us);

#endif
