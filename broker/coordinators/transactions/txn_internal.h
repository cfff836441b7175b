/* What txn_coordinator.c, txn_markers.c and txn_verify.c share. */
#ifndef SKIFF_BROKER_COORDINATORS_TRANSACTIONS_TXN_INTERNAL_H
#define SKIFF_BROKER_COORDINATORS_TRANSACTIONS_TXN_INTERNAL_H

#include "broker/coordinators/runtime/coordinator_call.h"
#include "broker/coordinators/transactions/txn_coordinator.h"
#include "broker/coordinators/transactions/txn_markers.h"

#define TXN_NEXT_TURN 0 /* a time in the past: the timer fires in the next turn of the loop, without any wait */

struct txn_verifier {
    struct coordinator_caller calls;
    struct env_timer deliver;
    uint64_t failure_count;
};

struct txn_coordinator {
    struct coordinator_shell shell;
    struct txn_config config;
    int64_t expiration_ms; /* that of the metadata, or else that of `config` */
    struct clock_trust trust;
    struct txn_markers markers;
    struct txn_verifier verifier;
    uint64_t ended_counts[TXN_BY_EARLIER_COORDINATOR + 1];
    struct pool pool;
    struct log_limit timeout_log, refusal_log;
    int64_t undelete_index; /* no topic was undeleted, and no broker unfenced, after this index of the metadata */
};

/* NULL: there is no such partition. */
const struct image_partition *txn_find_partition(const struct image *image, struct slice topic, int32_t partition);

void txn_verifier_init(struct txn_coordinator *coordinator);
void txn_verifier_deinit(struct txn_coordinator *coordinator);

#endif
