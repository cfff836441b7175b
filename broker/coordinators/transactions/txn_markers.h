/* Brings the markers of decided transactions to the leaders of their partitions, and repeats each until it is answered. The markers of one
 * turn of the loop share one WriteTxnMarkers request for each broker. Those for this broker take no request.
 *
 * A request that was given up may still arrive, after its repetition. With transactions v1 its marker would then end the producer's next
 * transaction, which has the same epoch. So the receiver refuses a *late* request:
 *
 *  1. If the repetition went to another leader, the partition has a later leader epoch than the request names.
 *
 *  2. If it went to the same broker, that has seen a later *round*: the sender begins one whenever it gives a request up.
 *
 *  3. If another coordinator sent it, the partition itself refuses the older coordinator epoch.
 *
 * One owner thread: the broker's. */
#ifndef SKIFF_BROKER_COORDINATORS_TRANSACTIONS_TXN_MARKERS_H
#define SKIFF_BROKER_COORDINATORS_TRANSACTIONS_TXN_MARKERS_H

#include "broker/coordinators/groups/group_coordinator.h"
#include "broker/coordinators/transactions/core/txn_shard.h"
#include "common/log_limit.h"

struct txn_markers {
    /* To be set before txn_markers_init(). */
    const struct coordinator_shell *shell;
    struct group_coordinator *groups;
    /* All markers of the entry are written. Never called inside txn_markers_send(). */
    void (*done)(struct office *office, struct txn_entry *entry, int64_t now_us);
    /* For metrics. */
    uint64_t pending_count, retry_count;
    /* For txn_markers.c. */
    struct peers *peers;
    struct list jobs, finished; /* struct marker_job */
    struct list ready, delayed; /* struct marker_part */
    struct list local, remote;  /* struct marker_flight */
    int64_t round;
    struct map rounds; /* struct marker_round by broker: the latest that came from it */
    struct env_turn_end turn_end;
    struct env_timer retry;
    struct log_limit warnings;
};

void txn_markers_init(struct txn_markers *markers);
/* To be called when no office is left, and the replica manager is gone. */
void txn_markers_deinit(struct txn_markers *markers);
/* The entry must stay as it is until done() or txn_markers_forget(). */
void txn_markers_send(struct txn_markers *markers, struct office *office, struct txn_entry *entry);
/* The office closes: its successor will send its markers again. */
void txn_markers_forget(struct txn_markers *markers, const struct office *office);
/* To be called when leaders have changed or topics were deleted. */
void txn_markers_reroute(struct txn_markers *markers);
/* The receiver's side: false if the request is late. Requests of tools never are. */
bool txn_markers_admit(struct txn_markers *markers, const struct write_txn_markers_request *request);

#endif
