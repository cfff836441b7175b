#include "broker/cli/admin/undelete_transactions.h"

#include "broker/cli/command/table.h"
#include "common/str.h"
#include "proto/codec_build.h"

static bool includes_topic(const struct describe_transactions_response_transaction_states *state, const char *name)
{
    CODEC_EACH (topic, state, topics)
        if (slice_equal_str(topic->topic, name)) return true;
    return false;
}

static bool await_transaction(struct tool *tool, int32_t broker, struct slice id, const char *topic, int64_t began_us)
{
    struct describe_transactions_response_transaction_states *first = NULL, *state = NULL;
    do {
        enum kafka_error error = admin_describe_transaction(tool->client, broker, id, &state);
        if (error == KAFKA_TRANSACTIONAL_ID_NOT_FOUND) return true;
        if (error) continue;
        if (!first) first = state;
        if (!includes_topic(state, topic) || state->transaction_start_time_ms != first->transaction_start_time_ms) return true;
    } while (client_may_try_again(tool->client, began_us));
    return TOOL_FAIL(tool,
                     "%s: the transaction of %.*s may have written to it. Try again when that has ended, or use `skiff txn terminate`",
                     topic, SLICE_ARG(table_printable(tool->arena, id)));
}

bool undelete_await_transactions(struct tool *tool, const char *topic)
{
    struct ids brokers = tool_node_ids(tool);
    int64_t began_us = client_now_us(tool->client);
    for (int32_t i = 0; i < brokers.count; i++) {
        struct list_transactions_response *list = NULL;
        if (!TOOL_ASK(tool, admin_list_transactions(tool->client, brokers.at[i], -1, -1, SLICE_NULL, &list))) return false;
        CODEC_EACH (listed, list, transaction_states) {
            bool is_unfinished =
                slice_equal_str(listed->transaction_state, "Ongoing") || str_begins_with(listed->transaction_state, "Prepare");
            if (is_unfinished && !await_transaction(tool, brokers.at[i], listed->transactional_id, topic, began_us)) return false;
        }
    }
    return true;
}
