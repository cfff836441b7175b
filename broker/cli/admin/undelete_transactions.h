/* A coordinator sends the marker of a transaction to a topic's name. So a topic must not get another name while a transaction that may
 * have written to it is unfinished. */
#ifndef SKIFF_BROKER_CLI_ADMIN_UNDELETE_TRANSACTIONS_H
#define SKIFF_BROKER_CLI_ADMIN_UNDELETE_TRANSACTIONS_H

#include "broker/cli/admin/tool.h"

/* Waits for the end of the transactions that now include this name. Later ones write to the newer topic. */
NODISCARD bool undelete_await_transactions(struct tool *tool, const char *topic);

#endif
