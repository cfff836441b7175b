/* Puts the records of a sender into transactions of a given length. */
#ifndef SKIFF_BROKER_CLI_RECORDS_SEND_TRANSACTIONS_H
#define SKIFF_BROKER_CLI_RECORDS_SEND_TRANSACTIONS_H

#include "broker/cli/records/sender.h"

/* Set the first two members. The functions do nothing for a sender that is not transactional. After a failure the console is broken. */
struct send_transactions {
    struct sender *sender;
    int64_t duration_ms;
    int64_t began_us;  /* 0: none is open */
    int64_t committed; /* records */
};

/* After sender_open(). Fences earlier producers with the same id. */
void send_transactions_start(struct send_transactions *transactions);
/* Before each record: begins a transaction unless one is open. */
NODISCARD bool send_transactions_enter(struct send_transactions *transactions);
/* Ends the open transaction if its time is over, or `is_last`. It is aborted if one of its records has failed. */
void send_transactions_settle(struct send_transactions *transactions, bool is_last);

#endif
