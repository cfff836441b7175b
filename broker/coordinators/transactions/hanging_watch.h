/* Finds and aborts hanging transactions in the partitions that this broker leads (T-HANG). A transaction *hangs* if it is open and no
 * coordinator knows its producer: no marker will come, and read_committed consumers and the cleaner would wait for ever.
 *
 * The abort cannot hit a transaction that may still commit:
 *
 *  1. A producer gets its id only after the coordinator's record of it is committed. So that record is older than the transaction.
 *
 *  2. A coordinator keeps the producer id until all markers of its transaction are committed. Only then can the transactional id expire or
 *     get another producer id. A producer id that is gone never comes back.
 *
 *  3. A complete search (producer_search.h) that began after the transaction was seen has not found the id. By 1 and 2 the transaction has
 *     got its marker by then, or never will.
 *
 *  4. After the search the transaction with that first offset is still open. The abort is queued in the same turn of the loop.
 *
 * A transaction without this proof is *late* when it is older than any timeout allows. It is only reported.
 *
 * One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_TRANSACTIONS_HANGING_WATCH_H
#define SKIFF_BROKER_COORDINATORS_TRANSACTIONS_HANGING_WATCH_H

#include "broker/coordinators/groups/group_coordinator.h"

struct hanging_watch;

struct hanging_watch *hanging_watch_create(struct env *env, const struct config *config, const struct image *image,
                                           struct replica_manager *replicas, struct group_coordinator *groups);
/* To be called before replica_manager_stop() or replica_manager_destroy(). */
void hanging_watch_stop(struct hanging_watch *watch);
/* To be called when the groups are stopped and the replica manager is gone. Does nothing with NULL. */
void hanging_watch_destroy(struct hanging_watch *watch);
/* The transactions that hang or are late. */
uint32_t hanging_watch_count(const struct hanging_watch *watch);
void hanging_watch_measure(const struct hanging_watch *watch, struct metrics *metrics);

#endif
