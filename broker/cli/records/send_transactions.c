#include "broker/cli/records/send_transactions.h"

#define CALL_MS       2000 /* of one call to the library, which notices no signal meanwhile */
#define JAVA_BLOCK_MS 60000

/* Takes the error, which may be NULL. */
static bool check_transaction_call(const struct send_transactions *transactions, const char *action, rd_kafka_error_t *error)
{
    struct console *console = transactions->sender->console;
    if (!error) return true;
    cli_note(console->command, "cannot %s: %s; %lld records were committed before", action, console->rd.error_string(error),
             (long long)transactions->committed);
    console->rd.error_destroy(error);
    console->is_broken = true;
    return false;
}

/* A call that has timed out goes on where it was when it is made again. */
static bool await_transaction_call(const struct send_transactions *transactions, const char *action,
                                   rd_kafka_error_t *(*call)(rd_kafka_t *handle, int timeout_ms))
{
    struct console *console = transactions->sender->console;
    int64_t began_us = console_now_us(), limit_ms = pairs_number(&console->settings, "max.block.ms", JAVA_BLOCK_MS);
    for (;;) {
        rd_kafka_error_t *error = call(transactions->sender->handle, CALL_MS);
        if (!error || !console->rd.error_is_retriable(error) || console_signal() || (console_now_us() - began_us) / 1000 >= limit_ms)
            return check_transaction_call(transactions, action, error);
        console_warn(console, console->rd.error_string(error));
        console->rd.error_destroy(error);
        sender_poll(transactions->sender, CONSOLE_POLL_MS);
    }
}

void send_transactions_start(struct send_transactions *transactions)
{
    const struct sender *sender = transactions->sender;
    if (sender->is_transactional)
        (void)await_transaction_call(transactions, "start with transactions", sender->console->rd.init_transactions);
}

bool send_transactions_enter(struct send_transactions *transactions)
{
    const struct sender *sender = transactions->sender;
    if (!sender->is_transactional || transactions->began_us) return true;
    if (!check_transaction_call(transactions, "begin a transaction", sender->console->rd.begin_transaction(sender->handle))) return false;
    transactions->began_us = console_now_us();
    return true;
}

void send_transactions_settle(struct send_transactions *transactions, bool is_last)
{
    struct sender *sender = transactions->sender;
    struct console *console = sender->console;
    if (!transactions->began_us) return;
    if (!is_last && !sender->failed && console_now_us() - transactions->began_us < transactions->duration_ms * 1000) return;
    transactions->began_us = 0;
    sender_flush(sender);
    if (!sender->failed && await_transaction_call(transactions, "commit the transaction", console->rd.commit_transaction)) {
        transactions->committed = sender->written;
        return;
    }
    /* An open transaction would hold up read_committed consumers until its timeout. */
    console->is_broken = true;
    if (await_transaction_call(transactions, "abort the transaction", console->rd.abort_transaction))
        cli_note(console->command, "the transaction is aborted; %lld records were committed before", (long long)transactions->committed);
}
