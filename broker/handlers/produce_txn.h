/* The step that a Produce with a transactional id takes before the replica manager: guards and verification (replica_txn.h). */
#ifndef SKIFF_BROKER_HANDLERS_PRODUCE_TXN_H
#define SKIFF_BROKER_HANDLERS_PRODUCE_TXN_H

#include "broker/handlers/handler.h"

/* In place of replica_manager_produce(). While the coordinator is asked, the connection is blocked, so that later batches stay behind
 * these. The caller unblocks it in on_dequeued(). If the connection breaks or the broker stops meanwhile, the call ends without done(). */
enum request_progress produce_in_txn(struct call *call, struct slice transactional_id, struct replica_produce *produce);

#endif
