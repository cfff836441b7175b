/* Batches with acks=1 that a leader which commits alone has acknowledged before their flush (Q-READ1).
 *
 * Consumers see only flushed records, but a producer expects to find what was acknowledged. So a request that comes after such an
 * acknowledgement, and that would show the end of the log, waits until the batch is flushed. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_UNFLUSHED_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_REPLICA_UNFLUSHED_INTERNAL_H

#include "broker/replication/replica_internal.h"

/* Whether a batch of this size that ends at `end` may be acknowledged now. If so, it is noted. */
bool replica_unflushed_admit(const struct replica *replica, int64_t end, int64_t bytes);
/* Call it after each event of the partition. It returns whether requests may have been waiting for that. */
bool replica_unflushed_on_change(const struct replica *replica);
void replica_unflushed_forget(const struct replica *replica);
/* Whether a request that came at `arrived_us` cannot see records yet that were acknowledged before. */
bool replica_unflushed_hides(const struct replica *replica, int64_t arrived_us);

/* These three are for a replica that hides some. */
int64_t replica_unflushed_end(const struct replica *replica);
/* All that was acknowledged earlier is flushed. */
int64_t replica_unflushed_since_us(const struct replica *replica);
/* From then on the flush counts as stalled, and no request waits for it. */
int64_t replica_unflushed_deadline_us(const struct replica *replica);

#endif
