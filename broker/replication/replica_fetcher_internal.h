/* The follower side of replication: one fetcher for each broker that leads something this node follows.
 *
 * A fetcher keeps one connection and one incremental fetch session (KIP-227). A fetch names only partitions that have changed. After
 * records were appended and flushed, the next fetch names the partition with its new end, which tells the leader that everything below is
 * durable here. One long poll is under way at a time. If a partition becomes ready meanwhile, a second request is sent, and the leader
 * answers the first one at once. So a partition that waits for its disk does not delay others.
 *
 *   READY --named in a request--> ASKED --records--> BUSY (append, flush) --durable--> READY
 *                                   |----divergence--> BUSY (truncate)    --durable--> READY
 *                                   |----error-------> DELAYED            --backoff--> READY   (also before READY, under a throttle)
 *                                   |----nothing new-> ASKED
 *                                   |----any, when our log directory is full--> DELAYED: the leader is asked for its offsets each second
 *
 * An answer counts only if the replica is still in the leader epoch and at the offset with which the fetch left.
 * Owner: the replica manager's thread. */
#ifndef SKIFF_BROKER_REPLICATION_REPLICA_FETCHER_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_REPLICA_FETCHER_INTERNAL_H

#include "broker/replication/replica_internal.h"

/* To be called when role, leader or leader epoch of the replica may have changed. Moves it to the fetcher of its leader, or to none. */
void replica_fetcher_assign(const struct replica *replica);
/* To be called when the records of the replica are durable. It may then fetch again. */
void replica_fetcher_on_durable(const struct replica *replica);
/* To be called when the replica's log start is durable. Tells the leader. */
void replica_fetcher_on_start_durable(const struct replica *replica);
void replica_fetcher_forget(const struct replica *replica);
/* To be called periodically. Names a replica again that is not in the ISR, even if its partition is idle. The leader takes it back into the
 * ISR only after a fetch, and may have counted the last one before it learned that the controller had removed the replica. */
void replica_fetcher_remind(const struct replica *replica);
/* To be called when the replica's log directory has become full, or has space again. */
void replica_fetcher_on_space(const struct replica *replica);
/* To be called when the replica may no longer have to wait: its throttle has changed, or its seed has come (replica_tier_internal.h). */
void replica_fetcher_end_delay(const struct replica *replica);
/* To be called when a broker has registered again, has another address, or is gone. */
void replica_fetchers_on_broker(struct replica_manager *manager, int32_t broker_id);
/* follower.replication.throttled.rate, and the rate of the controller's own moves, in bytes a second; 0: no limit. */
void replica_fetchers_set_rates(struct replica_manager *manager, double rate, double move_rate);
struct replica_fetchers *replica_fetchers_create(struct env *env);
void replica_fetchers_destroy(struct replica_manager *manager);

#endif
