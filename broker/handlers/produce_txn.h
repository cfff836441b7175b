/* The batches of a Produce with a transactional id: guards, and verification where these ask for it (broker/replication/replica_txn.h). */
#ifndef SKIFF_BROKER_HANDLERS_PRODUCE_TXN_H
#define SKIFF_BROKER_HANDLERS_PRODUCE_TXN_H

#include "broker/coordinators/transactions/txn_verify.h"
#include "broker/handlers/handler.h"

/* Must live as long as the request. */
struct produce_txn {
    struct txn_verify verify;
    struct dispatch *dispatch;
    struct replica_produce *produce;
};

/* In place of replica_manager_produce(). Returns true if the batches wait for a coordinator first: then the producer's next request must
 * wait for on_dequeued(). */
bool produce_in_txn(struct produce_txn *txn, struct dispatch *dispatch, struct slice transactional_id, struct replica_produce *produce);
/* Returns true if the batches were still waiting. Then they are dropped, and done() does not come. Also takes a zeroed struct. */
bool produce_txn_cancel(struct produce_txn *txn);

#endif
