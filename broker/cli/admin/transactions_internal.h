/* What the verbs of `skiff transactions` share.
 *
 * An attempt is one run of a verb. It only collects rows, so that it can be repeated while a coordinator loads or a leader changes. */
#ifndef SKIFF_BROKER_CLI_ADMIN_TRANSACTIONS_INTERNAL_H
#define SKIFF_BROKER_CLI_ADMIN_TRANSACTIONS_INTERNAL_H

#include "broker/cli/admin/tool.h"

struct txn_tool {
    struct tool tool;
    /* The options; NULL or -1 if not given. */
    const char *id, *id_pattern, *topic;
    int64_t partition, broker, duration_ms, timeout_minutes, start_offset, producer_id, producer_epoch, coordinator_epoch;
    int64_t silent_ms; /* in place of timeout_minutes */
    int64_t began_us;
    bool is_confirmed; /* so that the next attempt does not ask again */
    bool has_said_it_waits, has_checked_rights;
    bool wants_retry;   /* the attempt has failed, and has not said why */
    struct names cells; /* row after row */
};

/* 15 minutes are the default of transaction.max.timeout.ms. */
#define TXN_TOOL_DEFAULTS                                                                                                                  \
    {.partition = -1,                                                                                                                      \
     .broker = -1,                                                                                                                         \
     .duration_ms = -1,                                                                                                                    \
     .timeout_minutes = 15,                                                                                                                \
     .start_offset = -1,                                                                                                                   \
     .producer_id = -1,                                                                                                                    \
     .producer_epoch = -1,                                                                                                                 \
     .coordinator_epoch = -1,                                                                                                              \
     .silent_ms = -1}
/* Whether it runs as `skiff txn`. */
static inline bool txn_tool_is_verb(const struct txn_tool *t) { return t->tool.command.arguments != NULL; }

/* transactions.c */
/* Runs the verb that has this name in Kafka's tool, and prints its rows. */
NODISCARD bool txn_tool_run(struct txn_tool *t, const char *kafka_verb);
/* Like tool_accept(), but an error that will pass sets `wants_retry` until the timeout. */
NODISCARD bool txn_tool_check(struct txn_tool *t, const char *subject, enum kafka_error error);
void txn_tool_put(struct txn_tool *t, int64_t number);
void txn_tool_put_optional(struct txn_tool *t, bool is_present, int64_t number);
/* The ids that one broker coordinates; only that of `producer_id`, unless it is -1. */
const struct list_transactions_response *txn_tool_list(struct txn_tool *t, int32_t broker, int64_t producer_id);
const struct describe_transactions_response_transaction_states *txn_tool_describe(struct txn_tool *t, int32_t broker, struct slice id);

/* transactions_repair.c: the verbs that ask partitions. */
NODISCARD bool txn_tool_describe_producers(struct txn_tool *t);
NODISCARD bool txn_tool_find_hanging(struct txn_tool *t);
NODISCARD bool txn_tool_abort(struct txn_tool *t);

#endif
